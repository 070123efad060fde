/** The Mesos protocol has no field for a task's exit code. As upstream, it is in the message of the final status. */

export const exitStatusMessage = (subject: "Command" | "Container", code: number | undefined): string =>
  `${subject} exited with status ${code ?? "unknown"}`;

export function exitCodeIn(message: string): number | undefined {
  const [, code] = /\bexited with status (\d+)/.exec(message) ?? [];
  return code === undefined ? undefined : Number(code);
}

/** Returns the result of `exitStatusMessage` within a longer message. */
export const exitStatusIn = (message: string): string | undefined =>
  /\b(?:Command|Container) exited with status \d{1,3}\b/.exec(message)?.[0];

/**
 * Evidence that a task still runs. The absence of an exit report is none, because a slow host reports late.
 *
 * For a task with `confirmRunningLabel`, the agent reports a mark with TASK_RUNNING: 0 at the start, and 1 once it has
 * seen the task run after `minUptimeMs`. A framework asks for a higher mark with a MESSAGE, and gets it only if the task
 * runs after the message has arrived. Upstream agents report no mark.
 */
import type { TaskInfo, TaskStatus } from "./task.ts";

/** An instance without health checks counts as working after running this long. */
export const minUptimeMs = 5_000;

export const confirmRunningLabel = "provision.confirm-running";

export const confirmsRunning = ({ labels }: Pick<TaskInfo, "labels">): boolean =>
  labels?.labels?.some(({ key }) => key === confirmRunningLabel) === true;

const key = "running_mark";

export const runningMarkLabels = (mark: number): NonNullable<TaskStatus["labels"]> => ({
  labels: [{ key, value: String(mark) }],
});

const parseMark = (text: string | undefined): number | undefined =>
  /^\d{1,15}$/.test(text ?? "") ? Number(text) : undefined;

export const runningMarkOf = (status: Pick<TaskStatus, "labels"> | undefined): number | undefined =>
  parseMark(status?.labels?.labels.find((label) => label.key === key)?.value);

export const encodeMarkRequest = (mark: number): string => Buffer.from(`${key}=${mark}`).toString("base64");

/** Undefined if the message asks for no mark. */
export function decodeMarkRequest(data: string): number | undefined {
  const [name, value] = Buffer.from(data, "base64").toString("utf8").split("=");
  return name === key ? parseMark(value) : undefined;
}

const openHandleGraceMs = 25;

/**
 * Lets the process end by itself, and forces it only if a handle stays open. Right after heavy work, `process.exit` can
 * deadlock with a compiler thread that waits for garbage collection (nodejs/node#54918).
 */
export async function exitWhenIdle(code: number): Promise<void> {
  await flushOutput();
  process.exitCode = code;
  setTimeout(() => process.exit(code), openHandleGraceMs).unref();
}

/** Waits until stdout and stderr are flushed. Exiting discards output that a pipe has not accepted yet. */
export async function flushOutput(): Promise<void> {
  await Promise.all([process.stdout, process.stderr].map(written));
}

const written = (stream: NodeJS.WriteStream): Promise<void> =>
  new Promise((resolve) => {
    stream.write("", () => resolve());
  });

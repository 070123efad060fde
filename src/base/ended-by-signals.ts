/** The launcher says so: Node sets an ignored signal back before any code can look. */
export const isUnderNohup = (): boolean => process.env["PROVISION_NOHUP"] === "1";

/**
 * For work that holds the one thread for as long as others like. Listeners for signals would not be called meanwhile, so
 * they step aside: SIGINT, SIGTERM and SIGHUP then end the process at once.
 */
export function endedBySignals<T>(work: () => T): T {
  const signals = ["SIGINT", "SIGTERM", ...(isUnderNohup() ? [] : ["SIGHUP"])];
  const aside = signals.map((signal) => ({ signal, listeners: process.rawListeners(signal) }));
  for (const { signal } of aside) process.removeAllListeners(signal);
  try {
    return work();
  } finally {
    for (const { signal, listeners } of aside)
      for (const listener of listeners) process.on(signal, listener as () => void);
  }
}

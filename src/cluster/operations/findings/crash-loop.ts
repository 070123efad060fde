/** Whether a service ends again and again. systemd keeps its count when the cause is gone: times must tell. */
import type { ServiceReport } from "../cluster-report.ts";

const loopRestarts = 3;
/** Ends that are further apart are accidents. */
const longestTurnMs = 30 * 60_000;
const leastRecoveredMs = 60_000;
/** Of one that does not serve. */
const leastStuckMs = 10 * 60_000;

/** It is out of its loop when it has run twice as long as it did between its last ends. */
export function isInLoop(
  { state, restarts, startedAt, restartedAt = [] }: ServiceReport,
  now: number,
): boolean {
  if (restarts < loopRestarts || startedAt === undefined) return false;
  const turnMs = Math.max(0, ...restartedAt.slice(1).map((at, n) => at - (restartedAt[n] ?? at)));
  if (turnMs > longestTurnMs) return false;
  return now - startedAt < Math.max(2 * turnMs, state === "active" ? leastRecoveredMs : leastStuckMs);
}

/** Whether a service ends again and again. systemd keeps its count when the cause is gone: times must tell. */
import type { ServiceReport } from "../cluster-report.ts";

const loopRestarts = 3;
/** Ends that are further apart are accidents. */
const longestTurnMs = 30 * 60_000;
const leastRecoveredMs = 60_000;
/** Of one that does not serve. */
const leastStuckMs = 10 * 60_000;

/** By then a daemon has read its files and taken its ports. */
const startMs = 10_000;

const turnMsOf = (restartedAt: readonly number[]): number =>
  Math.max(0, ...restartedAt.slice(1).map((at, n) => at - (restartedAt[n] ?? at)));

/** It is out of its loop when it has run twice as long as it did between its last ends. */
export function isInLoop(
  { state, restarts, startedAt, restartedAt = [] }: ServiceReport,
  now: number,
): boolean {
  if (restarts < loopRestarts || startedAt === undefined) return false;
  const turnMs = turnMsOf(restartedAt);
  if (turnMs > longestTurnMs) return false;
  return now - startedAt < Math.max(2 * turnMs, state === "active" ? leastRecoveredMs : leastStuckMs);
}

/** Unknown where the first of its ends is too long ago for the loop's pace: that one was an accident. */
export function loopBegan({ restarts, firstRestartAt, restartedAt = [] }: ServiceReport): number | undefined {
  const last = restartedAt.at(-1);
  if (firstRestartAt === undefined || last === undefined) return undefined;
  return last - firstRestartAt <= 2 * restarts * turnMsOf(restartedAt) ? firstRestartAt : undefined;
}

/** Of one in a loop: it has outlasted its turns, as it does in the minute after the cause was mended. */
export function seemsMended({ state, startedAt, restartedAt = [] }: ServiceReport, now: number): boolean {
  if (state !== "active" || startedAt === undefined || restartedAt.length < loopRestarts) return false;
  return now - startedAt >= Math.max(2 * turnMsOf(restartedAt), startMs);
}

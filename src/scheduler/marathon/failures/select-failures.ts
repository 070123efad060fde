/** Decides which failures stay in the history. Pure. */
import { type FailureRecord, isCrash } from "./failure-record.ts";

export const maxFailures = 1_000;
const maxAgeMs = 14 * 24 * 3_600_000;
const maxCrashesPerApp = 10;
/** Lost instances have their own limit, so that a lost host does not displace the crash before it. */
const maxLossesPerApp = 3;
/** This many of an app's newest crashes always stay. The first crashes of earlier series get the other places. */
const newestCrashes = 5;
/** Longer than a launch delay of one hour, so that a slow crash loop stays one series. */
const seriesGapMs = 2 * 3_600_000;

/** Returns the records to keep, newest first. `now` is the date. */
export function selectFailures(records: Iterable<FailureRecord>, now: number): readonly FailureRecord[] {
  const recent = [...records].filter(({ timestamp }) => now - timestamp <= maxAgeMs).sort(newestFirst);
  const byApp = [...Map.groupBy(recent, ({ appId }) => appId).values()];
  const crashes = byApp.map((ofApp) => selectCrashes(ofApp.filter(isCrash)));
  const losses = byApp.flatMap((ofApp) => ofApp.filter((one) => !isCrash(one)).slice(0, maxLossesPerApp));
  // When the history is full, each app's latest crash has priority, so that a few apps cannot displace all others.
  const byPriority = [
    crashes.flatMap((ofApp) => ofApp.slice(0, 1)),
    crashes.flatMap((ofApp) => ofApp.slice(1).filter(({ isFirst }) => isFirst)),
    crashes.flatMap((ofApp) => ofApp.slice(1).filter(({ isFirst }) => !isFirst)),
    losses,
  ];
  return byPriority
    .flatMap((group) => group.toSorted(newestFirst))
    .slice(0, maxFailures)
    .sort(newestFirst);
}

function selectCrashes(crashes: readonly FailureRecord[]): readonly FailureRecord[] {
  const older = crashes.slice(newestCrashes).sort((a, b) => Number(b.isFirst) - Number(a.isFirst));
  return [...crashes.slice(0, newestCrashes), ...older].slice(0, maxCrashesPerApp);
}

const newestFirst = (a: FailureRecord, b: FailureRecord): number => b.timestamp - a.timestamp;

/** True if a crash is the first of its configuration, or follows a quiet period. `earlier` are the app's records. */
export const beginsSeries = (
  { timestamp, configVersion }: Pick<FailureRecord, "timestamp" | "configVersion">,
  earlier: readonly FailureRecord[],
): boolean =>
  !earlier.some(
    (one) => isCrash(one) && one.configVersion === configVersion && timestamp - one.timestamp <= seriesGapMs,
  );

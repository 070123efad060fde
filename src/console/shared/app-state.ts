/** Summarizes an app's status as one word, and what it is waiting for as a sentence. */
import type { App, ExitedTask, QueueEntry, TaskFailure } from "./marathon.ts";
import { plural } from "./text.ts";

export type StatusTone = "good" | "bad" | "wait" | "off";

export interface AppState {
  readonly tone: StatusTone;
  readonly word:
    | "running"
    | "unhealthy"
    | "failing"
    | "deploying"
    | "waiting"
    | "suspended"
    | "completed"
    | "exited";
  /** The reason why the app is failing or waiting. */
  readonly why?: string | undefined;
}

/** The status words in display order, worst first. */
export const appStatusWords: readonly AppState["word"][] = [
  "failing",
  "exited",
  "unhealthy",
  "waiting",
  "deploying",
  "running",
  "completed",
  "suspended",
];

export const isCompleted = ({ state }: ExitedTask): boolean => state === "TASK_FINISHED";

/** The number of instances that should be running: all but those that have completed. */
export const expectedInstances = ({ instances, exitedTasks = [] }: App): number =>
  Math.max(0, instances - exitedTasks.filter(isCompleted).length);

export const lacksInstances = (app: App): boolean => app.tasksRunning < expectedInstances(app);

export function appStateOf(app: App, entry: QueueEntry | undefined): AppState {
  const why = entry === undefined ? app.waitsFor?.join("; ") || undefined : waitReasonText(entry);
  const failedExit = app.exitedTasks?.findLast((one) => !isCompleted(one));
  if (failedExit !== undefined && app.deployments.length === 0) {
    const rule =
      app.restartPolicy === "on-failure" ? "only restart: always replaces it" : "restartPolicy is never";
    return { tone: "bad", word: "exited", why: `${failedExit.message}; ${rule}` };
  }
  const isShort = lacksInstances(app);
  const failure = app.isRestarting ? undefined : currentFailure(app);
  const message = failure && (failure.message || failure.state);
  // Marathon's wait reasons include the last failure only during the launch backoff, so add the failure message at
  // other times.
  const reason = [entry?.tellsFailure === true ? undefined : message, why].filter(Boolean).join("; ");
  if (isShort && failure !== undefined) return { tone: "bad", word: "failing", why: reason };
  if (app.tasksUnhealthy > 0) return { tone: "bad", word: "unhealthy", why: reason || undefined };
  const isUnproven = app.healthChecks.length > 0 && app.tasksHealthy < expectedInstances(app);
  if (isUnproven && failure !== undefined) return { tone: "bad", word: "failing", why: reason };
  if (app.deployments.length > 0) return { tone: "wait", word: "deploying", why };
  if (isShort) return { tone: "wait", word: "waiting", why };
  if (app.instances === 0) return { tone: "off", word: "suspended" };
  // All instances are running, but a health check has never passed or some instances still run an older version.
  if (why !== undefined) return { tone: "wait", word: "waiting", why };
  return { tone: "good", word: expectedInstances(app) === 0 ? "completed" : "running" };
}

/** The last task failure, unless it predates the app's last change. Versions are timestamps. */
export function currentFailure(app: App): TaskFailure | undefined {
  const failure = app.lastTaskFailure;
  const isNew = failure !== undefined && hasCurrentConfig(app, failure) && failure.timestamp >= app.version;
  return isNew ? failure : undefined;
}

/** True if an instance was started with the app's current configuration. Versions are timestamps. */
export const hasCurrentConfig = (app: App, { version }: { readonly version: string }): boolean =>
  version >= app.versionInfo.lastConfigChangeAt;

const rejectionReasons: Readonly<Record<string, string>> = {
  InsufficientCpus: "insufficient CPU",
  InsufficientMemory: "insufficient memory",
  InsufficientDisk: "insufficient disk space",
  InsufficientGpus: "insufficient GPUs",
  InsufficientPorts: "required ports in use",
  UnfulfilledConstraint: "excluded by a constraint",
  NoDocker: "Docker not available",
  UnfulfilledRole: "no resources for the app's role",
  SpreadingOut: "skipped to spread instances across agents",
};

export const offerRejectionText = (reason: string): string => rejectionReasons[reason] ?? reason;

export function waitReasonText({
  delay,
  processedOffersSummary,
  waitsFor: reported = [],
}: QueueEntry): string {
  if (reported.length > 0) return reported.join("; ");
  if (!delay.overdue) return `retrying in ${delay.timeLeftSeconds} s after a failure`;
  const reasons = processedOffersSummary.rejectSummaryLastOffers.filter(({ declined }) => declined > 0);
  if (reasons.length === 0) return "waiting for a resource offer";
  return `no suitable agent: ${reasons.map(({ reason, declined }) => `${offerRejectionText(reason)} (${plural(declined, "offer")})`).join(", ")}`;
}

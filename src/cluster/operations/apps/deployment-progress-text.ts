/** Describes what a deployment is waiting for and how it ended. Pure. */
import {
  currentFailure,
  expectedInstances,
  hasCurrentConfig,
  lacksInstances,
  waitReasonText,
} from "../../../console/shared/app-state.ts";
import { canaryProgress, canaryText, isCanaryReadyAndHolding } from "../../../console/shared/canary.ts";
import type { App, Canary, Task, WaitingApp } from "../../../console/shared/marathon.ts";
import { plural } from "../../../console/shared/text.ts";
import { isBuiltImageFailure } from "../../../scheduler/marathon/model/built-images.ts";
import { unpromotedCanaries } from "../../client/canaries.ts";
import type { Deployment, QueuedApp, StartedDeployment } from "../../client/marathon-client.ts";

const maxShownApps = 5;

export interface WaitingLine {
  /** Undefined if the line is not about one app. */
  readonly app?: string;
  readonly text: string;
  /** The key for deduplicating lines. Unlike `text`, it does not change merely because time passes. */
  readonly gist: string;
}

export const plainLine = (text: string): WaitingLine => ({ text, gist: text });

/** Returns a line for each app in the current step. Apps that have finished remain in the step, so they are listed last. */
export function waitingLines(
  deployment: Deployment,
  apps: readonly App[],
  queue: readonly QueuedApp[],
  now: number = Date.now(),
): readonly WaitingLine[] {
  const current = new Set(deployment.currentActions.map(({ app }) => app));
  const awaited = [...(deployment.waitsFor ?? []).map(({ app }) => app), ...queue.map(({ app }) => app.id)];
  const ids = [...new Set([...awaited.filter((id) => current.has(id)), ...current])];
  const lines = ids.slice(0, maxShownApps).map((id): WaitingLine => {
    const app = apps.find((each) => each.id === id);
    const isStopping = deployment.currentActions.some(
      ({ app: other, action }) => other === id && action === "StopApplication",
    );
    if (app === undefined || isStopping) return { app: id, ...plainLine(`${id}: stopping instances`) };
    const canary = unpromotedCanaries(deployment).find((one) => one.app === id);
    if (canary !== undefined && isCanaryReadyAndHolding(canary)) return holdLine(canary, now);
    const waiting = deployment.waitsFor?.find((one) => one.app === id);
    const entry = queue.find((each) => each.app.id === id);
    const start = [
      `${id}: ${canary !== undefined ? canaryProgress(canary, now) : progressText(app, waiting === undefined, waiting?.outdated)}`,
      ...(isFixedByPush(app, deployment) ? [] : failureBeside(app, waiting)),
    ];
    const reasons = waiting?.reasons ?? (entry === undefined ? [] : [waitReasonText(entry)]);
    const gist = waiting === undefined ? entry && queuedAppDedupKey(entry) : waiting.gist;
    return { app: id, text: [...start, ...reasons].join("; "), gist: [...start, gist ?? reasons].join("; ") };
  });
  return ids.length > maxShownApps
    ? [...lines, plainLine(`and ${ids.length - maxShownApps} more apps`)]
    : lines;
}

const holdReportMs = 30_000;

/**
 * Returns the progress line for a canary that awaits promotion. Its request counters change constantly, so during a
 * countdown to automatic promotion the line is reprinted only every `holdReportMs`.
 */
function holdLine(canary: Canary, now: number): WaitingLine {
  const { app, promoteAt } = canary;
  const leftMs = promoteAt === undefined ? 0 : Math.max(0, Date.parse(promoteAt) - now);
  const gist = `${app}: hold ${promoteAt === undefined} ${Math.floor(leftMs / holdReportMs)}`;
  return { app, text: `${app}: ${canaryText(canary, now)}`, gist };
}

/**
 * Returns the key for deduplicating a queued app's progress line. Upstream Marathon does not supply one, so the wait
 * reason is used, with its launch countdown zeroed because only that changes with time.
 */
export const queuedAppDedupKey = (entry: QueuedApp): string =>
  entry.gist ?? waitReasonText({ ...entry, delay: { ...entry.delay, timeLeftSeconds: 0 } });

/**
 * Describes an app's progress. Old instances that are being replaced do not count. `outdated` lists their versions, if
 * Marathon reports them.
 */
function progressText(app: App, showsFailureCause: boolean, outdated: readonly string[] = []): string {
  const tasks = app.tasks ?? [];
  if (app.instances === 0) return "stopping instances";
  if (expectedInstances(app) === 0) return "completed";
  const fresh = tasks.filter((task) => hasCurrentConfig(app, task) && !outdated.includes(task.version));
  const running = fresh.filter(({ state }) => state === "TASK_RUNNING");
  // Cap the count at the app's `instances`. If Marathon does not report `outdated`, instances that a rollback replaces
  // have a newer version and look current.
  const count = Math.min(running.length, app.instances);
  const old = tasks.length - fresh.length + running.length - count;
  const kind = fresh.length < tasks.length ? "new instance" : "instance";
  const parts = [`${count} of ${plural(app.instances, kind)} running`];
  if (app.healthChecks.length > 0 && running.length > 0) {
    const healthy = running.filter(hasPassed);
    parts.push(
      `${Math.min(healthy.length, count)} healthy${showsFailureCause ? failureCauseText(running) : ""}`,
    );
  }
  if (old > 0) parts.push(`${old} old remaining`);
  return parts.join(", ");
}

function failureCauseText(tasks: NonNullable<App["tasks"]>): string {
  const failing = tasks
    .flatMap(({ healthCheckResults = [] }) => healthCheckResults)
    .find(({ alive, lastFailureCause }) => !alive && lastFailureCause !== null);
  return failing === undefined ? "" : ` (${failing.lastFailureCause})`;
}

/** True if the last failure was for want of an image that the deploy has pushed since. */
const isFixedByPush = ({ lastTaskFailure: failure }: App, { version }: Deployment): boolean =>
  failure !== undefined && failure.timestamp < version && isBuiltImageFailure(failure);

/** Returns the last failure, unless a waiting reason already mentions it. */
function failureBeside(app: App, waiting: WaitingApp | undefined): readonly string[] {
  const failure = failureOf(app);
  return failure === undefined || waiting?.tellsFailure === true ? [] : [`last failure: ${failure}`];
}

export function failureOf(app: App): string | undefined {
  const failure = currentFailure(app);
  return failure && `${failure.message || failure.state} (on ${failure.host})`;
}

export const firstLackingApp = (apps: readonly App[]): App | undefined => apps.find(lacksInstances);

interface Ended {
  readonly ids: readonly string[];
  /** The apps that the deployment changes, if it was ever observed. */
  readonly affected?: readonly string[] | undefined;
  readonly apps: readonly App[];
  readonly isRemoval: boolean;
}

/** Explains why the apps do not match a finished deployment's goal. Returns undefined if they do. */
export function describeUnmetGoal(
  started: StartedDeployment,
  { ids, affected = ids, apps, isRemoval }: Ended,
): string | undefined {
  for (const id of ids) {
    const app = apps.find((each) => each.id === id);
    if (isRemoval) {
      if (app !== undefined) return `${id} still exists: its removal was canceled`;
      continue;
    }
    // Apps that the file leaves unchanged are not locked, so another user may change them meanwhile.
    if (!affected.includes(id) && (app === undefined || app.version > started.version)) continue;
    if (app === undefined) return `${id} was destroyed during the deployment`;
    if (app.version > started.version)
      return `${id} was changed by another deployment, which replaced this one`;
    // Outside a deployment, the autoscaler may ask for more instances at any time.
    const least = affected.includes(id) ? undefined : app.autoscale?.min;
    const goal = { ...app, instances: Math.min(app.instances, least ?? app.instances) };
    if (lacksInstances(goal) && !app.isRestarting) {
      const failure = failureOf(app);
      const reason = failure === undefined ? "" : `; last failure: ${failure}`;
      return `${id}: ${app.tasksRunning} of ${plural(app.instances, "instance")} running${reason}`;
    }
    // The healthy count alone is not enough, because a new leader counts no task as healthy until it has checked it.
    const { tasksHealthy, tasksUnhealthy, instances, waitsFor = [] } = app;
    if (tasksUnhealthy > 0 && tasksHealthy < expectedInstances(goal)) {
      const count = `${tasksUnhealthy} of ${plural(instances, "instance")}`;
      return [`${id}: ${count} ${tasksUnhealthy === 1 ? "is" : "are"} unhealthy`, ...waitsFor].join("; ");
    }
  }
  return undefined;
}

/**
 * Checks whether a deployment's last observed and remaining steps took effect, and returns undefined if so. On upstream
 * Marathon, and after a leader change, a stopped deployment disappears just like a successful one.
 */
export function unfinishedStepsText(last: Deployment | undefined, apps: readonly App[]): string | undefined {
  const stopped = "the deployment was stopped before it finished";
  const later = last?.steps?.slice(last.currentStep).flatMap(({ actions }) => actions) ?? [];
  const open = new Map([...later, ...(last?.currentActions ?? [])].map(({ app, action }) => [app, action]));
  for (const app of apps) {
    const action = open.get(app.id);
    if (action === undefined || action === "StopApplication") continue;
    const running = (app.tasks ?? []).filter(({ state }) => state === "TASK_RUNNING");
    if (action === "RestartApplication" && !running.every((task) => hasCurrentConfig(app, task)))
      return `${stopped}; ${app.id}: ${progressText(app, true)}`;
    const passed = running.filter(hasPassed).length;
    if (app.healthChecks.length > 0 && passed < expectedInstances(app))
      return `${stopped}; ${app.id}: health checks passed for ${passed} of ${plural(app.instances, "instance")}`;
    // Fall back to Marathon's wait reasons where the tasks alone could look finished: tasks do not report readiness,
    // and tasks that a rollback replaces have a newer version and look current.
    const { readinessChecks = [], waitsFor = [] } = app;
    const mayHide = readinessChecks.length > 0 || action === "RestartApplication";
    if (mayHide && waitsFor.length > 0 && running.every((task) => hasCurrentConfig(app, task)))
      return `${stopped}; ${app.id}: ${waitsFor.join("; ")}`;
  }
  return undefined;
}

/**
 * Whether all of a task's health checks have succeeded. `alive` is not enough, because a check that was added to a
 * running task reports it before its first success.
 */
const hasPassed = ({ healthCheckResults: results = [] }: Task): boolean =>
  results.length > 0 && results.every(({ alive, lastSuccess }) => alive && lastSuccess !== null);

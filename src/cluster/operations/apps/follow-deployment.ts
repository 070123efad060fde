/** Follows a deployment until it ends, and reports what it is waiting for. */
import { isErrorOf, type ProvisionError } from "../../../base/errors/errors.ts";
import { pause } from "../../../base/time/timers.ts";
import { isCanaryReadyAndHolding } from "../../../console/shared/canary.ts";
import type { App, Canary } from "../../../console/shared/marathon.ts";
import { minUptimeMs } from "../../../scheduler/marathon/model/instance.ts";
import { commonIdPrefix } from "../../../scheduler/marathon/model/path-id.ts";
import {
  isAwaitingPromotion,
  isWarningDue,
  unpromotedCanaries,
  unseenErrorsWarning,
} from "../../client/canaries.ts";
import {
  type Deployment,
  type FailedDeployment,
  type MarathonClient,
  MarathonRejectedError,
  marathonSchemas,
  type StartedDeployment,
} from "../../client/marathon-client.ts";
import {
  describeUnmetGoal,
  firstLackingApp,
  plainLine,
  unfinishedStepsText,
  type WaitingLine,
  waitingLines,
} from "./deployment-progress-text.ts";
import { preDeployOutput } from "./pre-deploy-output.ts";

export interface FollowedDeployment {
  readonly started: StartedDeployment;
  /** The ids of the deployment's apps. */
  readonly ids: readonly string[];
  /** The deployment destroys the apps. */
  readonly isRemoval?: boolean;
}

export interface FollowOptions {
  readonly timeoutMs: number;
  /**
   * Receives the time spent waiting for canaries' automatic promotion or for a database's initialization. If given, that
   * time does not count toward the timeout.
   */
  readonly onHold?: ((ms: number) => void) | undefined;
  readonly say: (line: string) => void;
  /** Receives the warnings that cannot wait for the outcome. */
  readonly warn?: ((line: string) => void) | undefined;
  readonly signal: AbortSignal;
}

export interface UnfinishedDeployment {
  readonly kind: "failed" | "gaveUp";
  readonly why: string;
  readonly apps: readonly App[];
  /** The last stderr lines of the instance that failed the deployment. */
  readonly stderr?: string | undefined;
  /** Lines to print instead of `stderr` when a pre-deploy job failed. */
  readonly jobOutput?: readonly string[];
  /** The id of the rollback or suspend deployment, if one is still in progress. */
  readonly failureActionId?: string | undefined;
}
interface Done {
  readonly kind: "done";
  /** The apps that are scaled to zero. The deployment could not show whether they work. */
  readonly idle?: readonly string[];
  /** Hosts whose HAProxy may not route to the new instances yet. */
  readonly proxiesBehind?: readonly string[] | undefined;
  readonly warnings?: readonly string[];
}
/** The deployment waits for the manual promotion of these canaries. */
interface Held {
  readonly kind: "held";
  readonly canaries: readonly Canary[];
}
export type DeploymentOutcome = UnfinishedDeployment | Done | Held | { readonly kind: "interrupted" };

const pollMs = 500;
/** An idle agent's confirmation arrives just after the minimum uptime. */
const confirmationPollMs = 100;
/** Minimum interval between progress reports. Shorter-lived states are not worth a line. */
const quietMs = 3_000;

export async function trackDeployment(
  marathon: MarathonClient,
  what: FollowedDeployment,
  how: FollowOptions,
): Promise<DeploymentOutcome> {
  const { isRemoval = false } = what;
  let polledAt = performance.now();
  let until = polledAt + how.timeoutMs;
  let lastProgress = "";
  let isSettled = isRemoval;
  let last: Deployment | undefined;
  const seenRunning = new Set<string>();
  let lastBeganAt = Number.NEGATIVE_INFINITY;
  let provenAt: number | undefined;
  let watched: ReadonlySet<string> | undefined;
  // Report each state only once, because a crash-looping app keeps cycling through the same few states.
  const reported = new Set<string>();
  let quietUntil = 0;
  const reportProgress = (lines: readonly WaitingLine[]): void => {
    lastProgress = lines.map(({ text }) => text).join("\n");
    if (performance.now() < quietUntil) return;
    for (const { text, gist } of lines) {
      if (reported.has(gist)) continue;
      reported.add(gist);
      how.say(text);
      quietUntil = performance.now() + quietMs;
    }
  };
  const reportPreDeploys = preDeployReporter(how.say);
  const reportUnseenErrors = unseenErrorsReporter(how.warn ?? how.say);
  for (;;) {
    const snapshot = await snapshotOf(marathon, what).catch((error: unknown) =>
      snapshotOfError(error, how.signal),
    );
    if (how.signal.aborted) return { kind: "interrupted" };
    last = snapshot.deployment ?? last;
    const { size } = seenRunning;
    for (const id of uncheckedOf(snapshot.apps, what.started)) seenRunning.add(id);
    if (seenRunning.size > size) lastBeganAt = performance.now();
    reportPreDeploys(snapshot);
    const canaries = unpromotedCanaries(snapshot.deployment ?? {});
    reportUnseenErrors(canaries);
    if (snapshot.deployment !== undefined && isAwaitingPromotion(snapshot.deployment))
      return { kind: "held", canaries };
    const elapsedMs = performance.now() - polledAt;
    polledAt += elapsedMs;
    const awaitsInit = snapshot.deployment?.waitsFor?.some(({ isInitializing }) => isInitializing);
    if (how.onHold !== undefined && (awaitsInit || canaries.some(isInTimedHold))) {
      until += elapsedMs;
      how.onHold(elapsedMs);
    }
    if (snapshot.lines !== undefined) reportProgress(snapshot.lines);
    if (snapshot.lines === undefined) {
      const { failed, failureActionId } = snapshot;
      if (failed !== undefined)
        return {
          kind: "failed",
          why: failureText(failed),
          apps: snapshot.apps.filter(({ id }) => id === failed.appId),
          ...(failed.preDeploy === true
            ? { jobOutput: await preDeployOutput(marathon, failed, how.signal) }
            : { stderr: await stderrOf(marathon, failed, how.signal) }),
          failureActionId,
        };
      const why = whyNotDone(what, last, snapshot);
      if (why !== undefined) return { kind: "failed", why, apps: snapshot.apps };
      // Without health checks, an instance counts as deployed as soon as it runs, so keep polling for a minimum uptime.
      // The next poll catches an instance that fails immediately, and later polls catch one that cannot reach its
      // database. Instances that start during this wait do not extend it, or it might never end.
      provenAt ??= lastBeganAt + minUptimeMs;
      watched ??= new Set(seenRunning);
      const isChecked = snapshot.apps.every(({ healthChecks }) => healthChecks.length > 0);
      const leftMs = provenAt - performance.now();
      const isWatchOver = (isSettled || seenRunning.size > 0) && leftMs <= 0;
      // A slow agent reports an exit late, so the watch ends only with the agents' confirmation.
      const silent = snapshot.apps.find((app) => app.unconfirmedTasks?.some((id) => watched?.has(id)));
      if (isChecked || (isWatchOver && silent === undefined)) return done(snapshot);
      if (isWatchOver && silent !== undefined && performance.now() >= until) {
        const why = `${silent.id}: its agent has not confirmed that the new instance still runs`;
        return { kind: "gaveUp", why, apps: snapshot.apps };
      }
      isSettled = true;
      await pause(
        leftMs > 0 ? Math.min(pollMs, Math.ceil(leftMs)) : isWatchOver ? confirmationPollMs : pollMs,
        how.signal,
      );
    } else if (performance.now() >= until) {
      const lacking = firstLackingApp(snapshot.apps);
      const why = (lacking && snapshot.lines.find(({ app }) => app === lacking.id)?.text) ?? lastProgress;
      return { kind: "gaveUp", why, apps: snapshot.apps };
    } else if (snapshot.deployment === undefined) await pause(pollMs, how.signal);
    else await pauseUnlessEnded(marathon, snapshot.deployment.id, how.signal);
  }
}

const endPath = (id: string): string => `/v2/deployments/${encodeURIComponent(id)}/end`;

/** Waits one poll interval, or until the deployment ends. An older Marathon responds at once. The next poll reports errors. */
async function pauseUnlessEnded(marathon: MarathonClient, id: string, signal: AbortSignal): Promise<void> {
  const until = performance.now() + pollMs;
  const end = await marathon
    .ask(`${endPath(id)}?waitMs=${pollMs}`, marathonSchemas.end, { action: "follow the deployment" })
    .catch(() => undefined);
  if (end?.hasSucceeded === undefined) await pause(until - performance.now(), signal);
}

const isInTimedHold = (canary: Canary): boolean =>
  isCanaryReadyAndHolding(canary) && canary.promoteAt !== undefined;

/** Warns once about each canary whose errors cannot be seen. */
function unseenErrorsReporter(warn: FollowOptions["say"]): (canaries: readonly Canary[]) => void {
  const warned = new Set<string>();
  return (canaries) => {
    for (const canary of canaries) {
      const warning = unseenErrorsWarning(canary);
      if (warning === undefined || warned.has(canary.app) || !isWarningDue(canary, Date.now())) continue;
      warned.add(canary.app);
      warn(warning);
    }
  };
}

/** Reports when each pre-deploy job is first seen, and when it has succeeded. */
function preDeployReporter(say: FollowOptions["say"]): (snapshot: Snapshot) => void {
  const running = new Set<string>();
  return ({ deployment, hasSucceeded }) => {
    const waiting = deployment?.waitsFor ?? [];
    for (const { app, preDeploy } of waiting) {
      if (preDeploy !== true || running.has(app)) continue;
      running.add(app);
      say(`${app}: running the pre-deploy job (output: provision job logs ${app})`);
    }
    for (const id of running) {
      // Marathon lists wait reasons for only some of the waiting apps, so a missing entry does not prove that the job
      // has finished.
      const isPastJob = waiting.some(({ app, preDeploy }) => app === id && preDeploy !== true);
      if ((isPastJob || hasSucceeded === true) && running.delete(id)) say(`${id}: pre-deploy job succeeded`);
    }
  };
}

/** Returns the ids of the deployment's running tasks that only their uptime can prove. */
const uncheckedOf = (apps: readonly App[], { version }: StartedDeployment): readonly string[] =>
  apps
    .flatMap(({ healthChecks, runToCompletion, tasks = [] }) =>
      healthChecks.length > 0 || runToCompletion ? [] : tasks,
    )
    .filter((task) => task.state === "TASK_RUNNING" && task.version >= version)
    .map(({ id }) => id);

/** Explains why a deployment that ended without a recorded failure missed its goal. `last` is its last observed state. */
function whyNotDone(
  { started, ids, isRemoval = false }: FollowedDeployment,
  last: Deployment | undefined,
  { apps, hasSucceeded }: Snapshot,
): string | undefined {
  // If the app was scaled during the deployment, the deployment continues under a later version.
  const version = last !== undefined && last.version > started.version ? last.version : started.version;
  const short = (named: readonly string[], affected: readonly string[] | undefined) =>
    describeUnmetGoal({ ...started, version }, { ids: named, affected, apps, isRemoval });
  if (hasSucceeded === true) {
    // A finished deployment holds no locks and is not responsible for later changes. Check only the apps that it did
    // not change or that have no health check.
    const isProven = (app: App): boolean =>
      app.healthChecks.length > 0 &&
      (app.version === version || last?.affectedApps.includes(app.id) === true);
    const proven = new Set(apps.filter(isProven).map(({ id }) => id));
    const unproven = ids.filter((id) => !proven.has(id));
    return isRemoval ? undefined : short(unproven, []);
  }
  const seen = short(ids, last?.affectedApps) ?? unfinishedStepsText(last, apps);
  return seen ?? (hasSucceeded === false ? "the deployment was canceled" : undefined);
}

/** Retries are limited because an instance that never started has no stderr. */
const maxStderrRetries = 3;

/** Polls for the failed instance's stderr. Marathon reports the failure before it has fetched the stderr from the agent. */
async function stderrOf(
  marathon: MarathonClient,
  { id, taskId, stderr }: FailedDeployment,
  signal: AbortSignal,
): Promise<string | undefined> {
  let found = stderr;
  for (let asked = 0; found === undefined && taskId !== undefined && asked < maxStderrRetries; asked++) {
    await pause(pollMs, signal);
    found = (await findFailedDeployment(marathon, id).catch(() => undefined))?.stderr;
  }
  return found;
}

function done({ apps, proxiesBehind }: Snapshot): Done {
  const idle = apps.filter(({ instances }) => instances === 0).map(({ id }) => id);
  const warnings = apps.flatMap(({ routeWarnings = [] }) => routeWarnings);
  return {
    kind: "done",
    proxiesBehind,
    ...(idle.length > 0 && { idle }),
    ...(warnings.length > 0 && { warnings }),
  };
}

interface Snapshot {
  readonly apps: readonly App[];
  /** Progress lines. Undefined once the deployment has ended. */
  readonly lines: readonly WaitingLine[] | undefined;
  readonly deployment?: Deployment;
  readonly failed?: FailedDeployment | undefined;
  readonly failureActionId?: string | undefined;
  /** Undefined if Marathon does not report it. */
  readonly hasSucceeded?: boolean | undefined;
  readonly proxiesBehind?: readonly string[] | undefined;
}

async function snapshotOf(marathon: MarathonClient, { started, ids }: FollowedDeployment): Promise<Snapshot> {
  const action = "follow the deployment";
  const listed = "/v2/deployments?embed=waitsFor&embed=gist&embed=reverts&embed=outdated&embed=preDeploy";
  const deployments = await marathon.ask(listed, marathonSchemas.deployments, { action });
  const deployment = deployments.find(({ id }) => id === started.deploymentId);
  const wanted = new Set([...ids, ...(deployment?.affectedApps ?? [])]);
  // Marathon filters apps by id substring, so one request fetches a whole group without all other apps.
  const query = new URLSearchParams({ id: commonIdPrefix([...wanted]) });
  for (const embed of ["apps.tasks", "apps.lastTaskFailure", "apps.waitsFor", "apps.routeWarnings"])
    query.append("embed", embed);
  const found = await marathon.ask(`/v2/apps?${query}`, marathonSchemas.apps, { action });
  const apps = found.apps.filter(({ id }) => wanted.has(id));
  if (deployment === undefined) {
    const failed = await findFailedDeployment(marathon, started.deploymentId);
    const failureActionId = deployments.find(({ reverts }) => reverts === started.deploymentId)?.id;
    const path = endPath(started.deploymentId);
    const end = await marathon.ask(path, marathonSchemas.end, { action }).catch(ignoreUnsupported);
    return { apps, lines: undefined, failed, failureActionId, ...end };
  }
  const { queue } = await marathon.ask("/v2/queue", marathonSchemas.queue, { action });
  return { apps, deployment, lines: waitingLines(deployment, apps, queue) };
}

/** Waits for a deployment to end, successfully or not. Returns false on timeout. */
export async function waitForDeploymentEnd(
  marathon: MarathonClient,
  id: string,
  how: Omit<FollowOptions, "say">,
): Promise<boolean> {
  const until = performance.now() + how.timeoutMs;
  for (;;) {
    const isOver = await marathon
      .ask("/v2/deployments", marathonSchemas.deployments, { action: "follow the deployment" })
      .then(
        (all) => all.every((one) => one.id !== id),
        (error: unknown) => snapshotOfError(error, how.signal).lines === undefined,
      );
    if (isOver || how.signal.aborted || performance.now() >= until) return isOver;
    await pause(pollMs, how.signal);
  }
}

/** Returns the failed deployments that Marathon recorded. Upstream Marathon has no such endpoint. */
export async function failedDeployments(marathon: MarathonClient): Promise<readonly FailedDeployment[]> {
  const action = "list the failed deployments";
  const asked = marathon.ask("/v2/deployments/failed", marathonSchemas.failedDeployments, { action });
  return (await asked.catch(ignoreUnsupported)) ?? [];
}

/**
 * Ignores the client error from a Marathon that lacks the endpoint. Rethrows errors that indicate an outage or
 * overload.
 */
function ignoreUnsupported(error: unknown): undefined {
  if (error instanceof MarathonRejectedError && error.status < 500 && error.status !== 429) return undefined;
  throw error;
}

/** Returns the deployment's failure record, or undefined if Marathon has none. */
export const findFailedDeployment = async (
  marathon: MarathonClient,
  id: string,
): Promise<FailedDeployment | undefined> => (await failedDeployments(marathon)).find((one) => one.id === id);

const failureActionTexts: Readonly<Record<string, string>> = {
  rollback: "rolling back",
  suspend: "suspending the app",
  hold: "leaving the app as it is",
};

const failureText = ({ reason, onFailure }: FailedDeployment): string =>
  `${reason}. Failure action: ${failureActionTexts[onFailure] ?? onFailure}`;

/**
 * Turns a transient error into a progress line, since a deployment survives a leader change. A proxy may return 404 or
 * 429 meanwhile, which does not mean that the change was rejected.
 */
function snapshotOfError(error: unknown, signal: AbortSignal): Snapshot {
  const isTransient =
    signal.aborted || error instanceof MarathonRejectedError || isErrorOf(error, "connection-failed");
  if (!isTransient) throw error;
  return { apps: [], lines: [plainLine(`Marathon is not responding: ${(error as ProvisionError).state}`)] };
}

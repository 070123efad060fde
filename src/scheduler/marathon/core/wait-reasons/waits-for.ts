/**
 * Explains what an app is waiting for. The text appears in responses, events and deployment failures. The reasons that
 * could end the wait soonest come first.
 */

import { hideUrlPasswords } from "../../../../base/secrets/hide-url-passwords.ts";
import type { Moment } from "../../../../base/time/clock.ts";
import {
  type AppDefinition,
  type AppId,
  type HealthCheck,
  isResident,
  isRunByAgent,
} from "../../model/app.ts";
import { appStepsOf, type Deployment } from "../../model/deployment.ts";
import { type Instance, isMeantToRun, minUptimeMs } from "../../model/instance.ts";
import { blockingFailureOf } from "../deployments/blocked-dependents.ts";
import { isActionDone } from "../deployments/deployments.ts";
import { canaryWaitReasons } from "../deployments/describe-canary.ts";
import { awaitsPreDeploy } from "../deployments/pending-pre-deploy.ts";
import { agentHasCurrentCheck } from "../instances/agent-checks.ts";
import { launchableAt } from "../instances/backoff.ts";
import { failsNewReadiness } from "../instances/changed-checks.ts";
import { isInitializing } from "../instances/database-init.ts";
import { awaitsCompletion } from "../instances/exits.ts";
import { checksOf, effectiveDefinitionOf, isReady } from "../instances/readiness.ts";
import { hasConfigOf } from "../instances/reconcile-app.ts";
import { isAgentSilent } from "../instances/silent-agents.ts";
import { deploymentOf, targetOf } from "../instances/target.ts";
import { knownAgents } from "../placement/match-offers.ts";
import { isKillOverdue, isLaunchStalled } from "../placement/unresponsive-agents.ts";
import { instancesOf, type MarathonState, type TaskFailure } from "../state.ts";
import { awaitingProxiesMessage, isAwaitingProxies } from "../traffic/await-proxies.ts";
import { openRequestsWaitReason } from "../traffic/open-requests.ts";
import { portWaitReason } from "../traffic/published-ports.ts";
import { reachabilityWaitReason } from "../traffic/reachability.ts";
import { reservationsToCreate, unreservedResourcesNeeded } from "../volumes/reservations.ts";
import { orphansOf } from "../volumes/volume-holders.ts";
import { groupVolumeWaitReasons } from "./group-volume-waits.ts";
import { hostPathWaitReasons } from "./host-path-waits.ts";
import { explainAgents, silentHostText } from "./placement-reasons.ts";
import { quotaGuaranteeWaitReasons, quotaLimitWaitReason } from "./quota-waits.ts";
import { formatWaitTime, type ReasonContext, summarizeReasons, truncateList } from "./summarize-reasons.ts";
import { lostHostAdvice, volumeWaitReasons } from "./volume-waits.ts";

/** Returns the reasons as sentences without a final period. Empty if the app waits for nothing. */
export const waitsFor = (state: MarathonState, appId: AppId, { monotonic }: Moment): readonly string[] =>
  reasonsOf(state, appId, { now: monotonic, lasting: formatWaitTime });

/**
 * Returns the reasons without durations. The text does not change with time alone, so a polling client can detect real
 * changes.
 */
export const waitReasonsWithoutDurations = (
  state: MarathonState,
  appId: AppId,
  { monotonic }: Moment,
): string =>
  reasonsOf(state, appId, { now: monotonic, lasting: () => "a while" })
    .toSorted()
    .join("; ");

function reasonsOf(state: MarathonState, appId: AppId, context: ReasonContext): readonly string[] {
  const instances = [...instancesOf(state, appId).values()];
  const reasons = [
    ...preDeployReasons(state, appId),
    ...unreadyReasons(state, instances, context),
    ...launchReasons(state, appId, context),
    ...canaryWaitReasons(state, appId, context),
    ...stoppingReasons(state, instances),
    ...orphansOf(state, appId).map((id) => `the old task ${id} must exit and release its volumes`),
    ...overdueKillReasons(state, instances, context),
    ...proxyReasons(state, appId, instances, context),
    ...dependencyReasons(state, appId),
    ...unfinishedDeploymentReasons(state, appId, instances),
  ];
  // A silent host can be the reason for both an instance and a launch.
  return [...new Set(reasons)];
}

function preDeployReasons(state: MarathonState, appId: AppId): readonly string[] {
  if (!awaitsPreDeploy(state, state.apps.get(appId))) return [];
  if (!state.deploying.has(appId)) return ["the pre-deploy job has not succeeded: deploy again to rerun it"];
  return dependencyReasons(state, appId).length > 0 ? [] : ["waiting for the pre-deploy job to finish"];
}

/** A kill that is postponed by more than this is reported as waiting for HAProxy. Even a slow reload takes less time. */
const lateProxyMs = 5_000;

function stoppingReasons(state: MarathonState, instances: readonly Instance[]): readonly string[] {
  const stopping = instances.filter((instance) => !isMeantToRun(instance));
  if (stopping.length === 0) return [];
  const hosts = truncateList([...new Set(stopping.map(({ host }) => host))].sort()).join(", ");
  const isPostponed = stopping.some(({ id }) => {
    const { since = 0, retiredAt = Number.POSITIVE_INFINITY } = state.kills.get(id) ?? {};
    return since - retiredAt > state.settings.drainMs + lateProxyMs;
  });
  const why =
    openRequestsWaitReason(state, stopping) ??
    (isPostponed ? " (waiting for a slow HAProxy update first)" : "");
  return [
    `${stopping.length} ${stopping.length === 1 ? "instance is" : "instances are"} stopping on ${hosts}${why}`,
  ];
}

/** Reports the wait for the bridges, unless instances are stopping, which `stoppingReasons` reports instead. */
function proxyReasons(
  state: MarathonState,
  appId: AppId,
  instances: readonly Instance[],
  { now }: ReasonContext,
): readonly string[] {
  const deployment = deploymentOf(state, appId);
  const isAwaited = deployment !== undefined && isAwaitingProxies(state, deployment, now);
  return isAwaited && instances.every(isMeantToRun) ? [awaitingProxiesMessage] : [];
}

/**
 * Reports kills that are overdue. If a host is lost together with the leading master, Mesos reports nothing for ten
 * minutes.
 */
function overdueKillReasons(
  state: MarathonState,
  instances: readonly Instance[],
  { now }: ReasonContext,
): readonly string[] {
  const hosts = new Set(instances.filter((one) => isKillOverdue(state, one, now)).map(({ host }) => host));
  const kind = "the agent has not stopped an instance in time and may be down";
  return summarizeReasons([...hosts].map((host) => ({ host, kind, words: () => kind })));
}

/** True if a lost host or an unfinished deployment left something to report. Cheaper than computing the reasons. */
export function hasUnfinishedWork(state: MarathonState, app: AppDefinition): boolean {
  for (const one of instancesOf(state, app.id).values()) {
    if (one.condition === "unreachable" && (one.reservationId ?? one.volumeIds) !== undefined) return true;
    if (isMeantToRun(one) && isAgentSilent(state, one.agentId)) return true;
    const { complaint, health = [] } = checksOf(state, one) ?? {};
    const hasNeverPassed = complaint !== undefined && health[complaint.check]?.firstSuccess === undefined;
    if (isMeantToRun(one) && (hasNeverPassed || failsNewReadiness(state, one) || !hasConfigOf(one, app)))
      return true;
  }
  return (
    blockingFailureOf(state, app) !== undefined || awaitsPreDeploy(state, app) || awaitsCompletion(state, app)
  );
}

/** Reports an app whose deployment is still working on other apps. */
function dependencyReasons(state: MarathonState, appId: AppId): readonly string[] {
  const deployment = deploymentOf(state, appId);
  const first = deployment && appStepsOf(deployment, appId)?.actions[0];
  if (deployment === undefined || first === undefined || first.step <= deployment.currentStep) return [];
  const others = (deployment.steps[deployment.currentStep] ?? []).map(({ app }) => app);
  return [`waiting for ${truncateList(others).join(", ")} to deploy first`];
}

/**
 * Reports an app that a failed or canceled deployment left unstarted or on an older version. Such an app looks fine
 * until an instance exits and is replaced from the abandoned definition.
 */
function unfinishedDeploymentReasons(
  state: MarathonState,
  appId: AppId,
  instances: readonly Instance[],
): readonly string[] {
  const app = state.apps.get(appId);
  if (app === undefined || state.deploying.has(appId)) return [];
  const failed = app.instances > 0 ? blockingFailureOf(state, app) : undefined;
  if (failed?.isStopped === true)
    return [`not started, because the deployment was canceled while waiting for ${failed.app}: deploy again`];
  if (failed !== undefined)
    return [`not started, because ${failed.app} failed to deploy first: deploy again`];
  if (instances.length === 0 && awaitsCompletion(state, app))
    return ["it has not run to completion: deploy again"];
  const old = instances.filter((one) => isMeantToRun(one) && !hasConfigOf(one, app)).length;
  if (old === 0) return [];
  const which = `${old} ${old === 1 ? "instance is" : "instances are"} on an older version`;
  return [`${which} after an unfinished deployment: deploy again or roll back`];
}

/** Limits the apps explained per deployment, because each explanation examines every agent. */
const maxExplainedApps = 5;

export type WaitingApp = {
  readonly app: AppId;
  readonly reasons: readonly string[];
  /** True if one of the reasons is the app's last failure. */
  readonly tellsFailure?: true;
  /** True while an instance initializes a database, which has no time limit. */
  readonly isInitializing?: true;
};

/** Returns the apps of a deployment's current step, each with its wait reasons. */
export function waitingApps(
  state: MarathonState,
  deployment: Deployment,
  now: Moment,
): readonly WaitingApp[] {
  const found: WaitingApp[] = [];
  for (const action of deployment.steps[deployment.currentStep] ?? []) {
    if (found.length >= maxExplainedApps) break;
    const { app } = action;
    if (
      isActionDone(state, deployment, action, now.monotonic) &&
      !isAwaitingProxies(state, deployment, now.monotonic)
    )
      continue;
    const tellsFailure = reasonsIncludeFailure(state, app, now);
    found.push({
      app,
      reasons: waitsFor(state, app, now),
      ...(tellsFailure && { tellsFailure }),
      ...([...instancesOf(state, app).values()].some(isInitializing) && { isInitializing: true }),
    });
  }
  return found;
}

/** True if the wait reasons include the app's last failure. */
export const reasonsIncludeFailure = (state: MarathonState, appId: AppId, { monotonic }: Moment): boolean =>
  retryOf(state, appId, monotonic)?.failure !== undefined;

interface Unready {
  readonly host: string;
  readonly since: number;
  readonly words: (since: string) => string;
}

/** Describes the unready instances. Those on one host with the same reason are reported once, with the longest wait. */
function unreadyReasons(
  state: MarathonState,
  instances: readonly Instance[],
  { now, lasting }: ReasonContext,
): readonly string[] {
  const longest = new Map<string, Unready>();
  for (const instance of instances) {
    if (!isMeantToRun(instance)) continue;
    if (isReady(state, instance, now) && !isAgentSilent(state, instance.agentId)) continue;
    const found = unreadiness(state, instance, now);
    const kind = `${found.host} ${found.words("")}`;
    if (found.since < (longest.get(kind)?.since ?? Number.POSITIVE_INFINITY)) longest.set(kind, found);
  }
  return summarizeReasons(
    [...longest.values()].map(({ host, since, words }) => ({
      host,
      kind: words(""),
      words: () => words(`for ${lasting(now - since)}`),
    })),
  );
}

function unreadiness(state: MarathonState, instance: Instance, now: number): Unready {
  const { host, condition } = instance;
  const reasonWith = (words: Unready["words"], since = instance.since): Unready => ({ host, since, words });
  if (condition === "unreachable" && (instance.reservationId ?? instance.volumeIds) !== undefined)
    return reasonWith(
      (since) =>
        `unreachable ${since}, and the app's volume is on this host: ${lostHostAdvice(instance.appId)}`,
    );
  if (condition === "unreachable") return reasonWith((since) => `agent unreachable ${since}`);
  if (isAgentSilent(state, instance.agentId)) return reasonWith(() => silentHostText);
  if (isLaunchStalled(instance, now))
    return reasonWith(
      (since) => `an instance has waited ${since} for the agent, which is busy or unresponsive`,
    );
  const { complaint, health = [], pullsSince, readiness: answer } = checksOf(state, instance) ?? {};
  if (condition === "starting" && pullsSince !== undefined) {
    const image = effectiveDefinitionOf(state, instance)?.container?.docker?.image ?? "its image";
    return reasonWith((since) => `pulling ${image} ${since}`, pullsSince);
  }
  if (condition !== "running") {
    const fetches = condition === "starting" ? fetchesText(effectiveDefinitionOf(state, instance)) : "";
    return reasonWith((since) => `an instance has been starting ${since}${fetches}`);
  }
  if (isInitializing(instance)) return reasonWith((since) => `the database has been initializing ${since}`);
  if (effectiveDefinitionOf(state, instance)?.runToCompletion)
    return reasonWith((since) => `waiting for the run to complete; it has been running ${since}`);
  const route = reachabilityWaitReason(state, instance, now);
  if (route !== undefined) return reasonWith(() => route);
  const { healthChecks = [], readinessChecks: [readiness] = [] } =
    effectiveDefinitionOf(state, instance) ?? {};
  if (complaint !== undefined) {
    const name = checkName(healthChecks[complaint.check]);
    const cause = complaint.cause === "" ? "" : `: ${complaint.cause}`;
    return reasonWith((since) => `health check ${name} has been failing ${since}${cause}`, complaint.since);
  }
  // A check that was added in place counts as alive before it has ever passed.
  const open = healthChecks.find((_, at) => !health[at]?.alive || health[at].firstSuccess === undefined);
  if (open !== undefined && isRunByAgent(open) && !agentHasCurrentCheck(state, instance))
    return reasonWith(() => `the agent has not applied the new health check ${checkName(open)} yet`);
  const isAsLaunched = instance.checkMark === undefined;
  if (
    open !== undefined &&
    isRunByAgent(open) &&
    isAsLaunched &&
    now - instance.since < open.delaySeconds * 1000
  )
    return reasonWith(
      () =>
        `health check ${checkName(open)} begins ${open.delaySeconds} s after the instance starts (delaySeconds)`,
    );
  if (open !== undefined) return reasonWith(() => `health check ${checkName(open)} has not passed yet`);
  const closedPort = portWaitReason(state, instance, now);
  if (closedPort !== undefined) return reasonWith(() => closedPort);
  const why = answer?.cause === undefined ? "" : `: ${answer.cause}`;
  if (readiness !== undefined)
    return reasonWith((since) => `readiness check ${readiness.path} has not passed ${since}${why}`);
  // An idle agent confirms within a moment, which is not worth a new reason.
  if (now - instance.since >= minUptimeMs + 1_000)
    return reasonWith(() => `waiting for ${instance.host} to confirm that the instance still runs`);
  return reasonWith(
    (since) =>
      `an instance has been running ${since}; without a health check, it is ready after ${minUptimeMs / 1000} s`,
  );
}

/**
 * Lists the app's downloads, which happen between TASK_STARTING and TASK_RUNNING. Query strings are removed from the
 * URLs, because they often contain an access key.
 */
function fetchesText(app: AppDefinition | undefined): string {
  if (app === undefined || app.fetch.length === 0) return "";
  const uris = app.fetch.map(({ uri }) => hideUrlPasswords(uri).replace(/\?.*/s, "").slice(0, 200));
  const image = app.container?.docker === undefined ? "" : ", then the image if needed";
  return `: fetching ${truncateList(uris).join(", ")}${image}`;
}

/** Names a check by its path or else its protocol. Checks other than HTTP ones have a default path that means nothing. */
const checkName = (check: HealthCheck | undefined): string | undefined =>
  check?.protocol.includes("HTTP") === true ? check.path : check?.protocol;

function queuedDefinition(state: MarathonState, appId: AppId): AppDefinition | undefined {
  const { definition, canary } = targetOf(state, appId);
  return canary && canary.definition.version === state.queue.get(appId)?.version
    ? canary.definition
    : definition;
}

/** Reports why the missing instances have not been launched. */
export function launchReasons(state: MarathonState, appId: AppId, context: ReasonContext): readonly string[] {
  const { now, lasting } = context;
  const entry = state.queue.get(appId);
  const definition = queuedDefinition(state, appId);
  if (entry === undefined || definition === undefined) return [];
  if (!state.link.connected) return ["no Mesos master is connected"];
  const retry = retryOf(state, appId, now);
  if (retry !== undefined) return [`retrying in ${lasting(retry.waitMs)}${failureText(retry.failure)}`];
  const onVolumes = volumeWaitReasons(state, definition, now);
  if (isResident(definition) && reservationsToCreate(state, appId) === 0) return onVolumes;
  const need = unreservedResourcesNeeded(definition);
  const atLimit = quotaLimitWaitReason(state.quotas, need);
  if (atLimit !== undefined) return [...onVolumes, atLimit];
  const heldBack = quotaGuaranteeWaitReasons(state.quotas, need);
  const agents = knownAgents(state, now);
  try {
    const explain = (some: typeof agents) => explainAgents(state, definition, some, context, entry.raisedAt);
    const onGroupVolumes = groupVolumeWaitReasons(state, definition, { now, explain });
    const onHostPaths = hostPathWaitReasons(state, definition, onGroupVolumes ? () => [] : explain);
    if (onGroupVolumes !== undefined || onHostPaths !== undefined)
      return [...(onGroupVolumes ?? []), ...(onHostPaths ?? []), ...heldBack];
    if (agents.length === 0) return ["no agent has offered resources yet", ...heldBack];
    return [...onVolumes, ...explain(agents), ...heldBack];
  } catch (error) {
    // A constraint has an invalid pattern, stored before Marathon validated patterns.
    return [`cannot evaluate the constraints: ${error instanceof Error ? error.message : String(error)}`];
  }
}

interface Retry {
  readonly waitMs: number;
  /** The last failure, if it belongs to the current configuration. */
  readonly failure: TaskFailure | undefined;
}

/** Undefined if no launch is delayed by backoff. */
function retryOf(state: MarathonState, appId: AppId, now: number): Retry | undefined {
  const definition = queuedDefinition(state, appId);
  if (!state.queue.has(appId) || definition === undefined || !state.link.connected) return undefined;
  const waitMs = launchableAt(state, definition) - now;
  const failure = state.failures.get(appId);
  const isCurrent = failure !== undefined && failure.version >= definition.lastConfigChangeAt;
  return waitMs > 0 ? { waitMs, failure: isCurrent ? failure : undefined } : undefined;
}

function failureText(failure: TaskFailure | undefined): string {
  // A clean exit is the only event that causes backoff without recording a failure.
  if (failure === undefined)
    return " after an instance exited with status 0: the command must stay in the foreground";
  return ` after an instance failed${failure.host === "" ? "" : ` on ${failure.host}`}: ${failure.message || failure.state}`;
}

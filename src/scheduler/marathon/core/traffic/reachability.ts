/** Keeps an instance from counting as ready until HAProxy reaches it, so that the instances it replaces keep serving. */

import { type AppId, isRunByAgent } from "../../model/app.ts";
import { appStepsOf } from "../../model/deployment.ts";
import { type Instance, type InstanceId, isMeantToRun, isRoutable } from "../../model/instance.ts";
import { grantedVipNamesOf } from "../changes/vip-claims.ts";
import { isCanary, unpromotedCanary } from "../deployments/canary.ts";
import type { Draft } from "../draft.ts";
import { bridgeTimeoutMs } from "../instances/kill.ts";
import {
  effectiveDefinitionOf,
  isHealthy,
  isReady,
  isUncheckedSinceFailover,
} from "../instances/readiness.ts";
import { hasConfigOf } from "../instances/reconcile-app.ts";
import { deploymentOf } from "../instances/target.ts";
import { definitionOf, instancesOf, type MarathonState } from "../state.ts";
import { closedPortWarning } from "./port-reports.ts";
import { requiredProxyPortsOf } from "./required-ports.ts";
import { awaitsRoute, type Reachability, type ReportSummary, type RouteWait } from "./traffic.ts";

/**
 * How long to wait for the bridges to report whether they reach an instance. Longer than a bridge takes to give up on a
 * reload and report that.
 */
const verdictTimeoutMs = 120_000;

/** The apps that bridges report on: those with a deployment, or with an instance that stops or is being replaced. */
export function appsNeedingTrafficReports(state: MarathonState): readonly AppId[] {
  const watched: AppId[] = [];
  for (const [id, instances] of state.instances) {
    const isDeploying = state.deploying.has(id);
    const isChanging = (one: Instance): boolean =>
      isDeploying || !isMeantToRun(one) || one.isToBeReplaced === true || one.replaces !== undefined;
    if ([...instances.values()].some((one) => isChanging(one) && isRoutable(one))) watched.push(id);
  }
  return watched;
}

/** Records which instances HAProxy can reach. Runs on each tick. `reports` is undefined if no bridge reports. */
export function updateReachability(draft: Draft, reports: ReportSummary | undefined): void {
  const { state, monotonic } = draft;
  if (reports === undefined || state.settings.drainMs === 0) {
    if (state.routing === undefined) return;
    draft.patch({ routing: undefined, traffic: new Map() });
    for (const appId of appsNeedingTrafficReports(state)) draft.dirty.add(appId);
    return;
  }
  const waiting = new Map<InstanceId, RouteWait>();
  const reachedApps = new Set<AppId>();
  const unreached = new Map([...(state.routing?.unreached ?? [])].filter(([id]) => state.apps.has(id)));
  for (const appId of appsNeedingTrafficReports(state)) {
    const instances = [...instancesOf(state, appId).values()];
    if (state.routing?.reachedApps.has(appId) || instances.some(({ id }) => reports.reached?.get(id)))
      reachedApps.add(appId);
    const isProtected = reachedApps.has(appId) || instances.some((one) => mayBeReached(state, one, reports));
    const problems = new Map<InstanceId, string>();
    for (const instance of instances) {
      const verdict = reports.reachability.get(instance.id) ?? "pending";
      const isWaived =
        !isProtected && typeof verdict === "object" && mayListenOnLoopback(state, instance, reports);
      if (isWaived && !isOutdated(state, instance)) problems.set(instance.id, verdict.problem);
      const wait = isWaived ? undefined : nextWait(draft, instance, verdict);
      if (wait !== undefined) waiting.set(instance.id, wait);
      if (awaitsRoute(state, instance) !== (wait !== undefined)) draft.dirty.add(appId);
    }
    if (problems.size > 0) unreached.set(appId, problems);
    else if (reachedApps.has(appId)) unreached.delete(appId);
  }
  draft.patch({ routing: { at: monotonic, waiting, reachedApps, unreached, recent: reports.recent } });
}

/**
 * True if the instance may listen only on loopback: no HAProxy reaches it, and its health check is run by the agent,
 * which can reach loopback.
 */
const mayListenOnLoopback = (state: MarathonState, instance: Instance, { reached }: ReportSummary): boolean =>
  reached?.get(instance.id) === false &&
  (effectiveDefinitionOf(state, instance)?.healthChecks.some(isRunByAgent) ?? false);

function isOutdated(state: MarathonState, instance: Instance): boolean {
  const app = state.apps.get(instance.appId);
  return app !== undefined && !hasConfigOf(instance, app);
}

/**
 * True for an instance of an earlier version that may be serving, if the bridges have not yet reported whether they
 * reach it.
 */
function mayBeReached(state: MarathonState, instance: Instance, reports: ReportSummary): boolean {
  if (!isOutdated(state, instance) || !isMeantToRun(instance) || !isRoutable(instance)) return false;
  const isOpen = reports.reachability.get(instance.id) !== "ok" && !reports.reached?.has(instance.id);
  return isOpen && (isHealthy(state, instance) || isUncheckedSinceFailover(state, instance));
}

/** Returns routing problems that the app's last deployment did not wait for. Those from HAProxy are lost in a failover. */
export function routeWarnings(state: MarathonState, appId: AppId): readonly string[] {
  const closedPort = closedPortWarning(state, appId);
  if (closedPort !== undefined) return [closedPort];
  const instances = instancesOf(state, appId);
  const problems = [...(state.routing?.unreached.get(appId) ?? [])].filter(([id]) => instances.has(id));
  return problems
    .slice(0, 1)
    .map(
      ([, problem]) => `${appId} gets no requests through the ingress, its service ports or VIPs: ${problem}`,
    );
}

function nextWait(
  { state, monotonic: now }: Draft,
  instance: Instance,
  verdict: Reachability,
): RouteWait | undefined {
  const stable = isCanary(state, instance) ? undefined : unpromotedCanary(state, instance.appId)?.stable;
  const app = stable ?? state.apps.get(instance.appId);
  if (verdict === "ok" || app === undefined || !hasConfigOf(instance, app)) return undefined;
  if (!isMeantToRun(instance) || instance.condition !== "running" || !isRoutable(instance)) return undefined;
  // A new leader does not know which instances HAProxy had already reached, so it treats all as unconfirmed.
  const isUnconfirmed = state.routing === undefined || awaitsRoute(state, instance);
  if (verdict !== "pending")
    return isUnconfirmed || isRollingOut(state, app.id)
      ? { since: now, problem: verdict.problem }
      : undefined;
  if (!isUnconfirmed) return undefined;
  const before = state.routing?.waiting.get(instance.id);
  if (before === undefined || !passesChecks(state, instance, now)) return { since: now };
  // A VIP does not prove that the app listens, but one that does may be slow to start while its clients need it.
  const isNeeded = requiredProxyPortsOf(app).requiredPorts.length > 0 || grantedVipNamesOf(app).length > 0;
  const limitMs = isNeeded ? verdictTimeoutMs : bridgeTimeoutMs;
  return now - before.since < limitMs ? before : undefined;
}

const passesChecks = (state: MarathonState, instance: Instance, now: number): boolean =>
  isReady({ ...state, routing: undefined }, instance, now);

/**
 * True if the app is in a deployment other than a rollback or a scale-down. Those two must finish even if HAProxy
 * cannot reach the instances that they keep.
 */
function isRollingOut(state: MarathonState, appId: AppId): boolean {
  const deployment = deploymentOf(state, appId);
  if (deployment === undefined || deployment.reverts !== undefined) return false;
  const { from, to } = appStepsOf(deployment, appId)?.change ?? {};
  return (
    (definitionOf(state, appId, to)?.instances ?? 0) >= (definitionOf(state, appId, from)?.instances ?? 0)
  );
}

/** Returns the `waitsFor` text for an instance that passes its checks and waits only for HAProxy. Otherwise undefined. */
export function reachabilityWaitReason(
  state: MarathonState,
  instance: Instance,
  now: number,
): string | undefined {
  if (!awaitsRoute(state, instance) || !passesChecks(state, instance, now)) return undefined;
  return state.routing?.waiting.get(instance.id)?.problem ?? "waiting for HAProxy to reach the instance";
}

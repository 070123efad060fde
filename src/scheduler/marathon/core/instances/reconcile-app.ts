/**
 * Moves one app's instances toward its target: stops surplus ones and queues missing ones. It depends only on the
 * current state, so it can run after every event and any number of times.
 */

import { type AppDefinition, type AppId, isResident, proxyLabelsOf } from "../../model/app.ts";
import { stopFirst } from "../../model/host-volumes.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";
import { isKillOverdue } from "../placement/unresponsive-agents.ts";
import { advanceMove } from "../rebalance/advance-move.ts";
import { instancesOf, isAppUnreadable, type MarathonState } from "../state.ts";
import { recordServedPorts } from "../traffic/port-reports.ts";
import {
  residentStrategy,
  surplusInstancesWithVolumes,
  updateVolumeDemand,
} from "../volumes/reservations.ts";
import { holdsVolume, orphansOf } from "../volumes/volume-holders.ts";
import { launchableAt } from "./backoff.ts";
import { failsOwnReadiness } from "./changed-checks.ts";
import { pruneExits, unreachableStrategyOf, withoutExited } from "./exits.ts";
import { strategyKeepingFiles } from "./kept-files.ts";
import { chooseInstancesToStop, chooseSurplusInstances, drainAndStopInstance, stopInstance } from "./kill.ts";
import { effectiveDefinitionOf, isHealthy, isReady, isUncheckedSinceFailover } from "./readiness.ts";
import { nextRollingUpgradeStep } from "./rolling-counts.ts";
import { isAbandoned } from "./silent-agents.ts";
import { type AppTarget, deploymentOf, targetOf } from "./target.ts";

interface CurrentInstances {
  readonly living: readonly Instance[];
  /**
   * Instances that are being stopped but still run. Each counts against the app's capacity until it exits or Marathon
   * stops waiting for it.
   */
  readonly leaving: readonly Instance[];
}

export function reconcileApp(draft: Draft, appId: AppId): void {
  updateVolumeDemand(draft, appId);
  if (isAppUnreadable(draft.state, appId)) return;
  recordServedPorts(draft, appId);
  for (const instance of surplusInstancesWithVolumes(draft.state, appId))
    drainAndStopInstance(draft, instance);
  const launches = advanceMove(draft, appId);
  if (launches !== undefined) {
    queue(draft, appId, targetOf(draft.state, appId).definition, launches);
    return;
  }
  const target = runningTarget(draft, appId);
  const strategy = target.definition?.unreachableStrategy ?? { inactiveAfterSeconds: 0 };
  // Stop waiting for an instance that ignores its kill after `inactiveAfterSeconds`, as for an unreachable one. An app
  // that must never run twice can raise that setting.
  const isGivenUp = (instance: Instance): boolean =>
    strategy !== "disabled" &&
    isKillOverdue(draft.state, instance, draft.monotonic - strategy.inactiveAfterSeconds * 1000);
  const isLeaving = (instance: Instance): boolean =>
    !isMeantToRun(instance) && !isGivenUp(instance) && !isAbandoned(draft.state, instance);
  const current: CurrentInstances = {
    living: liveInstancesOf(draft.state, appId, target.definition, draft.monotonic),
    leaving: [...instancesOf(draft.state, appId).values()].filter(isLeaving),
  };
  if (target.canary !== undefined) {
    reconcileSideBySide(draft, { ...target, canary: target.canary }, current);
    return;
  }
  const missing = replaceOutdated(draft, target, current);
  const mustWait = missing > 0 && (isVolumeBusy(draft.state, target) || isRunUnderWay(draft.state, target));
  queue(draft, appId, target.definition, mustWait ? 0 : missing);
}

/** Returns the app's target without the instances that have exited and are not replaced. */
function runningTarget(draft: Draft, appId: AppId): AppTarget {
  const target = targetOf(draft.state, appId);
  const { definition } = target;
  if (!draft.state.exits.has(appId) && !definition?.runToCompletion) return target;
  const staying = liveInstancesOf(draft.state, appId, definition, draft.monotonic).filter(
    (one) => definition !== undefined && hasConfigOf(one, definition) && one.isToBeReplaced !== true,
  ).length;
  pruneExits(draft, appId, target, staying);
  return withoutExited(draft.state, target, staying);
}

/** True if an earlier run to completion has not exited yet, even if it ignores its kill. */
const isRunUnderWay = (state: MarathonState, { definition }: AppTarget): boolean =>
  definition?.runToCompletion === true &&
  [...instancesOf(state, definition.id).values()].some(({ condition }) => condition !== "unreachable");

/**
 * The stable and canary versions alternate in the app's launch queue, each for this long. It is longer than an app
 * waits for a better agent (`match-offers.ts`).
 */
const queueTurnMs = 15_000;

/** Maintains the stable instances and the canaries as two pools, each replaced from its own version. */
function reconcileSideBySide(draft: Draft, target: Required<AppTarget>, current: CurrentInstances): void {
  const { state, monotonic } = draft;
  const { definition, instances } = target.canary;
  const pool = (isCanary: boolean): CurrentInstances => ({
    living: current.living.filter((one) => hasConfigOf(one, definition) === isCanary),
    leaving: current.leaving.filter((one) => hasConfigOf(one, definition) === isCanary),
  });
  const [stable, canaries] = [pool(false), pool(true)];
  // After a restore, most instances may run the new version. They stop only as stable ones take over.
  const shortfall = target.instances - stable.living.filter((one) => isReady(state, one, monotonic)).length;
  const staying = canaries.living.filter((one) => one.isToBeReplaced !== true).length;
  const wanted = Math.max(instances, Math.min(staying, instances + shortfall));
  const missingStable = replaceOutdated(draft, target, stable);
  const missingCanaries = replaceOutdated(draft, { definition, instances: wanted, mode: "keep" }, canaries);
  if (missingStable === 0 || (missingCanaries > 0 && isCanaryTurn(draft, definition)))
    queue(draft, definition.id, definition, missingCanaries);
  else queue(draft, definition.id, target.definition, missingStable);
}

/**
 * True if the canary version should be queued now. The launch queue holds one version per app, so the stable and canary
 * versions take turns, and one that cannot launch does not block the other.
 */
function isCanaryTurn({ state, monotonic }: Draft, canary: AppDefinition): boolean {
  const entry = state.queue.get(canary.id);
  if (entry === undefined) return false;
  const isOver = monotonic - entry.raisedAt >= queueTurnMs;
  return entry.version === canary.version ? !isOver : isOver;
}

/**
 * True if a stopping or orphaned task may still hold the app's volume. No timeout applies, because a task that does not
 * respond to its kill may still be writing.
 */
function isVolumeBusy(state: MarathonState, { definition }: AppTarget): boolean {
  if (definition === undefined) return false;
  if (orphansOf(state, definition.id).length > 0) return true;
  return [...instancesOf(state, definition.id).values()].some(
    (instance) => !isMeantToRun(instance) && holdsVolume(state, instance, definition),
  );
}

/**
 * Returns the instances that should keep running. An unreachable one counts until its `unreachableStrategy` makes it
 * inactive.
 */
export function liveInstancesOf(
  state: MarathonState,
  appId: AppId,
  definition: AppDefinition | undefined,
  now: number,
): readonly Instance[] {
  return [...instancesOf(state, appId).values()].filter(
    (instance) => isMeantToRun(instance) && !isInactive(instance, definition, now),
  );
}

export function isInactive(instance: Instance, definition: AppDefinition | undefined, now: number): boolean {
  if (instance.condition !== "unreachable") return false;
  const strategy = definition === undefined ? { inactiveAfterSeconds: 0 } : unreachableStrategyOf(definition);
  if (strategy === "disabled") return false;
  return now >= instance.since + strategy.inactiveAfterSeconds * 1000;
}

/** True if another app may take over the host name when this app is stopped entirely. */
function mayHaveSuccessor(state: MarathonState, instance: Instance): boolean {
  const { labels = {}, dependencies = [] } = effectiveDefinitionOf(state, instance) ?? {};
  return dependencies.length > 0 || Object.keys(proxyLabelsOf(labels)).length > 0;
}

function scaleToTarget(draft: Draft, target: AppTarget, { living, leaving }: CurrentInstances): number {
  const surplus = living.length - target.instances;
  if (surplus > 0) {
    for (const victim of chooseSurplusInstances(draft, target.definition, living, surplus)) {
      if (target.instances > 0 || mayHaveSuccessor(draft.state, victim)) drainAndStopInstance(draft, victim);
      else stopInstance(draft, victim);
    }
  }
  return Math.max(0, -surplus - leaving.length);
}

function replaceOutdated(draft: Draft, target: AppTarget, current: CurrentInstances): number {
  const { definition } = target;
  const { living, leaving } = current;
  const fresh = living.filter((instance) => countsTowardTarget(instance, target));
  const old = living.filter((instance) => !countsTowardTarget(instance, target));
  if (definition === undefined || old.length === 0) return scaleToTarget(draft, target, current);
  const freshReady = fresh.filter((instance) => isReady(draft.state, instance, draft.monotonic)).length;
  const needsRoom = freshReady === fresh.length && findsNoRoom(draft, definition);
  const isRollback = deploymentOf(draft.state, definition.id)?.reverts !== undefined;
  // In a rollback, an instance that is healthy but never became ready must not keep its slot.
  const serves = (one: Instance): boolean =>
    isHealthy(draft.state, one) && !(isRollback && failsOwnReadiness(draft.state, one));
  const strategy = isResident(definition)
    ? residentStrategy(definition, target.instances)
    : strategyKeepingFiles(draft.state, definition, old);
  const move = nextRollingUpgradeStep(
    {
      wanted: target.instances,
      old: old.length,
      oldHealthy: old.filter(serves).length,
      oldUnchecked: old.filter((instance) => isUncheckedSinceFailover(draft.state, instance)).length,
      fresh: fresh.length,
      freshReady,
      leaving: leaving.length,
      isRollingBack: isRollback && !needsRoom,
    },
    definition.runToCompletion || old.some((one) => holdsVolume(draft.state, one, definition))
      ? stopFirst
      : strategy,
  );
  for (const victim of chooseInstancesToStop(draft, definition, old, move.kill))
    drainAndStopInstance(draft, victim);
  return move.start;
}

/** Mesos offers every agent that has free resources within this time. */
const offerWaitMs = 5_000;

/**
 * True if queued instances have waited a while without launching. The instances that they replace may hold the
 * resources.
 */
function findsNoRoom({ state, monotonic }: Draft, definition: AppDefinition): boolean {
  const entry = state.queue.get(definition.id);
  if (entry?.version !== definition.version || !state.link.connected) return false;
  return monotonic - Math.max(entry.raisedAt, launchableAt(state, definition)) >= offerWaitMs;
}

/** True if the instance counts toward the target, rather than only serving until it is replaced. */
export const countsTowardTarget = (instance: Instance, { definition, mode }: AppTarget): boolean =>
  instance.isToBeReplaced !== true &&
  (mode === "keep" || definition === undefined || hasConfigOf(instance, definition));

export const hasConfigOf = (instance: Instance, definition: AppDefinition): boolean =>
  instance.configVersion === definition.lastConfigChangeAt;

function queue(draft: Draft, appId: AppId, definition: AppDefinition | undefined, count: number): void {
  const entry = draft.state.queue.get(appId);
  if (count === 0 || definition === undefined) {
    if (entry !== undefined) draft.set("queue", appId, undefined);
    return;
  }
  if (entry?.version === definition.version) {
    const raisedAt = count > entry.count ? draft.demandTime : entry.raisedAt;
    if (entry.count !== count) draft.set("queue", appId, { ...entry, count, raisedAt });
    return;
  }
  draft.set("queue", appId, {
    count,
    since: draft.date,
    raisedAt: draft.demandTime,
    version: definition.version,
    processedOffers: 0,
    unusedOffers: 0,
    rejections: {},
    lastOffers: { processed: 0, rejections: {}, refused: [], at: draft.date },
  });
}

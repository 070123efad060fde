/** Stops instances. The goal is stored first, then the kill is repeated until Mesos reports that the task is gone. */

import type { AppDefinition } from "../../model/app.ts";
import { appOfInstance, type Instance, isMeantToRun, isRoutable } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";
import { constraintValueOf } from "../placement/constraints.ts";
import { instanceById, instancesOf, type MarathonState } from "../state.ts";
import { drainLimitMs } from "../traffic/open-requests.ts";
import { failsOwnReadiness } from "./changed-checks.ts";
import { emitInstanceChange } from "./instance-events.ts";
import { isCutOff } from "./irreplaceable.ts";
import { healthOf, isReady, isUncheckedSinceFailover } from "./readiness.ts";

const firstKillRetryMs = 5_000;
const maxKillRetryMs = 60_000;

/** Kills the task without draining, or cuts its drain short. An unreachable instance is removed from the state instead. */
export function killInstance(draft: Draft, instance: Instance): void {
  if (!isMeantToRun(instance)) {
    if (draft.state.kills.get(instance.id)?.retiredAt !== undefined) sendKill(draft, instance);
    return;
  }
  if (instance.condition === "unreachable") {
    // No status update follows that would make the bridges drop the instance.
    if (isCutOff(draft.state, instance))
      emitInstanceChange(draft, { ...instance, goal: "stopped" }, instance.condition);
    draft.removeInstance(instance);
    return;
  }
  draft.putInstance({ ...instance, goal: "stopped" });
  sendKill(draft, instance);
}

/** Stops an instance as soon as the bridges report that its requests have finished. Without reports, kills it at once. */
export function stopInstance(draft: Draft, instance: Instance): void {
  if (!isMeantToRun(instance)) return;
  const { state } = draft;
  if (state.routing !== undefined && canDrain(state, instance) && drainLimitMs(state, instance) > 0)
    markDraining(draft, instance, 0);
  else killInstance(draft, instance);
}

/** Like `stopInstance`, but waits at least `drain_time`, for load balancers that do not report. */
export function drainAndStopInstance(draft: Draft, instance: Instance): void {
  if (isMeantToRun(instance) && needsDraining(draft.state, instance))
    markDraining(draft, instance, draft.state.settings.drainMs);
  else stopInstance(draft, instance);
}

const canDrain = (state: MarathonState, instance: Instance): boolean =>
  state.settings.drainMs > 0 && instance.condition === "running" && isRoutable(instance);

const needsDraining = (state: MarathonState, instance: Instance): boolean =>
  canDrain(state, instance) && healthOf(state, instance) !== false;

function markDraining(draft: Draft, instance: Instance, minimumMs: number): void {
  const stopped: Instance = { ...instance, goal: "stopped" };
  draft.putInstance(stopped);
  beginDraining(draft, stopped, minimumMs);
}

function beginDraining(draft: Draft, instance: Instance, minimumMs: number): void {
  const since = draft.monotonic + minimumMs;
  draft.set("kills", instance.id, { since, attempts: 0, nextAt: since, retiredAt: draft.monotonic });
  emitInstanceChange(draft, instance, instance.condition);
}

/** Restarts draining after a failover. Drain progress is not stored, and the bridges may not have been notified yet. */
export function resumeDraining(draft: Draft): void {
  for (const instances of draft.state.instances.values())
    for (const one of instances.values())
      if (!isMeantToRun(one) && !draft.state.kills.has(one.id) && needsDraining(draft.state, one))
        beginDraining(draft, one, draft.state.settings.drainMs);
}

/**
 * How long to wait for the bridges to apply a change. A bridge that takes longer is dead or broken. The time is enough
 * for a bridge to switch from an unresponsive master to another.
 */
export const bridgeTimeoutMs = 20_000;
/** Time for the requests that the last bridge forwarded just before it applied the change. */
const lastRequestsMs = 1_000;

/** True if a bridge has not applied the change made at `decidedAt`, and the wait has not timed out. */
export const isPendingOnProxies = (
  state: MarathonState,
  decidedAt: number | undefined,
  now: number,
): boolean => decidedAt !== undefined && decidedAt > state.servedUntil && now - decidedAt < bridgeTimeoutMs;

/** Postpones the kill of instances that a bridge may still route to. */
export function postponeKillsForProxies(draft: Draft): void {
  const since = draft.monotonic + lastRequestsMs;
  for (const [id, kill] of draft.state.kills)
    if (isPendingOnProxies(draft.state, kill.retiredAt, draft.monotonic) && since > kill.nextAt)
      draft.set("kills", id, { ...kill, since, nextAt: since });
}

/** True if the bridges must confirm each app list that they apply. Each user of `isPendingOnProxies` needs a case here. */
export const awaitsProxies = ({ kills, unserved, deployments }: MarathonState): boolean =>
  unserved.size > 0 ||
  [...kills.values()].some(({ retiredAt }) => retiredAt !== undefined) ||
  [...deployments.values()].some(({ canaries = {} }) =>
    Object.values(canaries).some(({ phase }) => phase === "starting"),
  );

/** Marks an instance for replacement. It runs until its successor serves, and the app's `upgradeStrategy` sets the pace. */
export function replaceInstance(draft: Draft, instance: Instance): void {
  if (isMeantToRun(instance)) setReplacementMark(draft, instance, true);
}

export function cancelReplacement(draft: Draft, instance: Instance): void {
  setReplacementMark(draft, instance, false);
}

/**
 * The type of the event for marking an instance for replacement. It goes only to the app's history: upstream has no
 * such event, and some clients reject unknown ones.
 */
export const replacementEvent = "instance_replacement";

function setReplacementMark(draft: Draft, instance: Instance, isToBeReplaced: boolean): void {
  if ((instance.isToBeReplaced === true) === isToBeReplaced) return;
  draft.putInstance({ ...instance, isToBeReplaced });
  const { id: instanceId, appId, host } = instance;
  draft.tell(replacementEvent, { instanceId, appId, host, isToBeReplaced });
}

function sendKill(draft: Draft, instance: Pick<Instance, "id" | "agentId">): void {
  const { since, attempts: before } = draft.state.kills.get(instance.id) ?? {
    since: draft.monotonic,
    attempts: 0,
  };
  const attempts = before + 1;
  const wait = Math.min(maxKillRetryMs, firstKillRetryMs * 2 ** (attempts - 1));
  draft.set("kills", instance.id, { since, attempts, nextAt: draft.monotonic + wait });
  draft.call(killCall(instance));
}

export const killCall = ({ id, agentId }: Pick<Instance, "id" | "agentId">) =>
  ({
    type: "KILL",
    kill: { task_id: { value: id }, ...(agentId === "" ? {} : { agent_id: { value: agentId } }) },
  }) as const;

/**
 * Resends a kill after a failover, because pending kills are not stored. Waiting for a status update is not enough: a
 * new master reports nothing while it waits for the agent.
 */
export function resumeKill(draft: Draft, instance: Instance): void {
  const { link, kills } = draft.state;
  if (link.connected && !kills.has(instance.id)) sendKill(draft, instance);
}

/** Repeats the kill requests that are due. */
export function retryKills(draft: Draft): void {
  for (const [id, { nextAt }] of draft.state.kills) {
    const instance = instanceById(draft.state, appOfInstance(id), id);
    if (instance === undefined) draft.set("kills", id, undefined);
    else if (nextAt <= draft.monotonic) {
      sendKill(draft, instance);
      // Reconcile the app, because it may have waited long enough to replace the instance.
      draft.dirty.add(instance.appId);
    }
  }
}

interface Candidate {
  readonly instance: Instance;
  readonly usefulness: number;
  readonly group: string;
  /** Set if the instances should stay spread over hosts. */
  readonly host?: string;
}

/**
 * Returns the `count` least useful instances: first those not running, then unhealthy ones, then those that have not
 * passed their checks yet, then those that violate a constraint.
 */
export function chooseInstancesToStop(
  { state, monotonic }: Pick<Draft, "state" | "monotonic">,
  definition: AppDefinition | undefined,
  candidates: readonly Instance[],
  count: number,
): readonly Instance[] {
  if (count === 0) return [];
  const inOrder = leastUsefulFirst({ state, monotonic }, definition, candidates);
  const victims =
    groupFieldOf(definition) === undefined ? inOrder.slice(0, count) : fromFullest(inOrder, count);
  return victims.map(({ instance }) => instance);
}

/** Like `chooseInstancesToStop`, but takes equally useful instances from the fullest host, so that the rest stay spread. */
export function chooseSurplusInstances(
  now: Pick<Draft, "state" | "monotonic">,
  definition: AppDefinition | undefined,
  candidates: readonly Instance[],
  count: number,
): readonly Instance[] {
  if (count >= candidates.length || uniqueViolationsOf(now.state, definition).size > 0)
    return chooseInstancesToStop(now, definition, candidates, count);
  // Without check results, age is the only hint at which instances serve.
  const inOrder = leastUsefulFirst(now, definition, candidates).map((one) =>
    one.usefulness === uncheckedUsefulness ? one : { ...one, host: one.instance.agentId },
  );
  return fromFullest(inOrder, count).map(({ instance }) => instance);
}

const groupFieldOf = (definition: AppDefinition | undefined): string | undefined =>
  definition?.constraints.find(({ operator }) => operator === "GROUP_BY")?.field;

function leastUsefulFirst(
  { state, monotonic }: Pick<Draft, "state" | "monotonic">,
  definition: AppDefinition | undefined,
  candidates: readonly Instance[],
): readonly Candidate[] {
  const field = groupFieldOf(definition);
  const doubled = uniqueViolationsOf(state, definition);
  return candidates
    .map((instance): Candidate => {
      const group = field === undefined ? "" : (constraintValueOf(instance, field) ?? "");
      return { instance, usefulness: usefulness(state, instance, monotonic), group };
    })
    .sort(
      (a, b) =>
        a.usefulness - b.usefulness ||
        (a.usefulness === uncheckedUsefulness ? laterReleaseFirst(a.instance, b.instance) : 0) ||
        Number(doubled.has(b.instance.id)) - Number(doubled.has(a.instance.id)) ||
        byAge(definition, a.instance, b.instance) ||
        (a.instance.id < b.instance.id ? -1 : 1),
    );
}

/** Returns the instances that share a UNIQUE value with a newer one, which happens if a deployment stops halfway. */
function uniqueViolationsOf(
  state: MarathonState,
  definition: AppDefinition | undefined,
): ReadonlySet<string> {
  const field = definition?.constraints.find(({ operator }) => operator === "UNIQUE")?.field;
  if (definition === undefined || field === undefined) return new Set();
  const newestFirst = [...instancesOf(state, definition.id).values()]
    .filter(isMeantToRun)
    .sort((a, b) => b.stagedAt - a.stagedAt);
  const places = Map.groupBy(newestFirst, (instance) => constraintValueOf(instance, field));
  return new Set([...places.values()].flatMap((there) => there.slice(1).map(({ id }) => id)));
}

/** Among equally useful instances, takes each victim from the GROUP_BY group, and then the host, that has the most left. */
function fromFullest(inOrder: readonly Candidate[], count: number): readonly Candidate[] {
  const [inGroup, onHost] = [new Map<string, number>(), new Map<string | undefined, number>()];
  const add = ({ group, host }: Candidate, amount: number): void => {
    inGroup.set(group, (inGroup.get(group) ?? 0) + amount);
    onHost.set(host, (onHost.get(host) ?? 0) + amount);
  };
  for (const candidate of inOrder) add(candidate, 1);
  const victims: Candidate[] = [];
  for (const alike of Map.groupBy(inOrder, (one) => one.usefulness).values()) {
    const order = new Map(alike.map((candidate, index) => [candidate, index]));
    const queues = [...Map.groupBy(alike, ({ group, host }) => `${group} ${host}`).values()].map((queue) =>
      queue.toReversed(),
    );
    const isBefore = (a: Candidate, b: Candidate): boolean =>
      ((inGroup.get(b.group) ?? 0) - (inGroup.get(a.group) ?? 0) ||
        (onHost.get(b.host) ?? 0) - (onHost.get(a.host) ?? 0) ||
        (order.get(a) ?? 0) - (order.get(b) ?? 0)) < 0;
    for (let taken = 0; taken < alike.length && victims.length < count; taken += 1) {
      const heads = queues.flatMap((queue) => queue.at(-1) ?? []);
      const victim = heads.reduce((best, head) => (isBefore(head, best) ? head : best));
      queues.find((queue) => queue.at(-1) === victim)?.pop();
      add(victim, -1);
      victims.push(victim);
    }
  }
  return victims;
}

const uncheckedUsefulness = 4;

/**
 * Orders instances without check results, as under a new leader. Those of the newer version are stopped first, because
 * that version may never have served.
 */
const laterReleaseFirst = (a: Instance, b: Instance): number =>
  Date.parse(b.configVersion) - Date.parse(a.configVersion);

function usefulness(state: MarathonState, instance: Instance, now: number): number {
  if (instance.condition === "unreachable") return 0;
  if (instance.condition !== "running") return 1;
  const healthy = healthOf(state, instance);
  if (healthy === undefined) return isUncheckedSinceFailover(state, instance) ? uncheckedUsefulness : 3;
  if (!healthy) return 2;
  if (failsOwnReadiness(state, instance)) return 3;
  return isReady(state, instance, now) ? 6 : 5;
}

function byAge(definition: AppDefinition | undefined, a: Instance, b: Instance): number {
  const oldestFirst = a.stagedAt - b.stagedAt;
  return definition?.killSelection === "OLDEST_FIRST" ? oldestFirst : -oldestFirst;
}

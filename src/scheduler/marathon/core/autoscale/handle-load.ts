/**
 * Applies autoscaling decisions. A decision changes the count in the app's current version. It creates no version and
 * no deployment, so it neither fills the history nor locks the app.
 */
import type { AppDefinition, AppId } from "../../model/app.ts";
import { clampCount, type Load, type ScalingDecision } from "../../model/autoscale.ts";
import { isMeantToRun } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";
import { launchableAt } from "../instances/backoff.ts";
import { hasConfigOf } from "../instances/reconcile-app.ts";
import { targetOf } from "../instances/target.ts";
import { isolateAppErrors } from "../isolate-app-errors.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { judgeLoad } from "./policy.ts";

const keptDecisions = 20;

export function handleLoad(draft: Draft, loads: ReadonlyMap<AppId, Load>): void {
  for (const [id, load] of loads) isolateAppErrors(draft, id, () => followLoad(draft, id, load));
}

function followLoad(draft: Draft, id: AppId, load: Load): void {
  const { state, monotonic: now } = draft;
  const app = state.apps.get(id);
  if (app?.autoscale === undefined) return;
  if (holdReasonOf(state, app) !== undefined) {
    draft.set("loads", id, undefined);
    return;
  }
  const input = { autoscale: app.autoscale, count: app.instances, load, now };
  const { window, change } = judgeLoad(state.loads.get(id), input);
  draft.set("loads", id, window);
  if (change !== undefined) applyDecision(draft, app, change);
}

/** Drops the instances that wait for room, because a deployment would wait for them too. The load restores them. */
export function dropWaitingInstances(draft: Draft, id: AppId): void {
  const { state } = draft;
  const app = state.apps.get(id);
  if (app?.autoscale === undefined || holdReasonOf(state, app) !== undefined) return;
  if (!state.queue.has(id) || launchableAt(state, app) > 0) return;
  // The queue's count can include the extra instance of a move or a drain.
  const to = clampCount(app.autoscale, [...instancesOf(state, id).values()].filter(isMeantToRun).length);
  if (to < app.instances)
    applyDecision(draft, app, { to, reason: "a deploy began, and the others had no room" });
}

function applyDecision(
  draft: Draft,
  app: AppDefinition,
  change: Pick<ScalingDecision, "to" | "reason">,
): void {
  const { state } = draft;
  const { id } = app;
  const at = new Date(draft.date).toISOString();
  const scaled = { ...app, instances: change.to, lastScalingAt: at };
  const versions = state.versions.get(id)?.map((one) => (one.version === app.version ? scaled : one));
  draft.set("apps", id, scaled);
  draft.set("versions", id, versions);
  draft.writes.push({ kind: "version", id, version: app.version, value: scaled });
  const decisions = [...(state.scalings.get(id) ?? []), { at, from: app.instances, ...change }];
  putDecisions(draft, id, decisions.slice(-keptDecisions));
  draft.dirty.add(id);
}

/** Returns why the app keeps its count whatever its load is. */
export function holdReasonOf(state: MarathonState, app: AppDefinition): string | undefined {
  if (app.instances === 0) return "the app is stopped";
  if (state.deploying.has(app.id)) return "a deployment or canary is in progress";
  if (!state.link.connected) return "no Mesos master is connected";
  const target = targetOf(state, app.id);
  // Growing would start a version that has failed, and shrinking could stop the instances that work.
  const isUnfinished =
    target.definition?.version !== app.version ||
    target.instances !== app.instances ||
    [...instancesOf(state, app.id).values()].some((one) => isMeantToRun(one) && !hasConfigOf(one, app));
  return isUnfinished ? "the last deployment did not finish; deploy again or roll back" : undefined;
}

/** Call it when a request has changed an app. `app` is undefined if it was deleted. */
export function resetAutoscaling(draft: Draft, id: AppId, app: AppDefinition | undefined): void {
  if (draft.state.loads.has(id)) draft.set("loads", id, undefined);
  if (app?.autoscale === undefined && draft.state.scalings.has(id)) putDecisions(draft, id, undefined);
}

function putDecisions(draft: Draft, id: AppId, decisions: readonly ScalingDecision[] | undefined): void {
  draft.set("scalings", id, decisions);
  draft.writes.push({ kind: "scalings", id, value: decisions && { decisions } });
}

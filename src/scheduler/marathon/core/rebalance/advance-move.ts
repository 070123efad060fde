/**
 * Carries out an app's move: starts one extra instance on the chosen agent, and drains the old one once it serves. If
 * anything goes wrong, the old instance stays.
 */

import type { AppDefinition, AppId } from "../../model/app.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";
import { drainAndStopInstance, replacementEvent } from "../instances/kill.ts";
import { checksOf, deploymentLimitsOf, isHealthy, isReady } from "../instances/readiness.ts";
import { isAgentSilent } from "../instances/silent-agents.ts";
import { hasMinUptime } from "../instances/uptime.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { servicePortsOf } from "../traffic/published-ports.ts";
import { disturbanceOf } from "./obstacles.ts";
import type { AppRebalance, RunningMove } from "./rebalance-state.ts";

const offerTimeoutMs = 30_000;
/** The time that a new instance has to become ready, if its app has no deployment deadline. */
const defaultDeadlineSeconds = 600;

/** Returns how many instances the app must launch for its move, or undefined if no move is in progress. */
export function advanceMove(draft: Draft, appId: AppId): number | undefined {
  const { state, monotonic } = draft;
  const instances = instancesOf(state, appId);
  const fresh = [...instances.values()].find((one) => one.replaces !== undefined && isMeantToRun(one));
  const known = state.rebalances.get(appId)?.move;
  const move = known ?? (fresh && resumedMove(draft, fresh));
  if (move === undefined) return undefined;
  const [app, old] = [state.apps.get(appId), instances.get(move.instanceId)];
  if (
    app === undefined ||
    old === undefined ||
    !isMeantToRun(old) ||
    disturbanceOf(state, app) !== undefined
  ) {
    // Deployments and repairs come first. They keep the new instance if they need it.
    if (fresh !== undefined) adopt(draft, fresh);
    updateRebalance(draft, appId, { move: undefined });
    return undefined;
  }
  if (fresh !== undefined && canTakeOver(draft, app, { fresh, old })) {
    adopt(draft, fresh);
    noteMove(draft, old, `moved to ${move.to} to spread the instances`);
    drainAndStopInstance(draft, old);
    updateRebalance(draft, appId, { move: undefined, moved: (state.rebalances.get(appId)?.moved ?? 0) + 1 });
    return undefined;
  }
  const failure = failureOf(state, app, { move, fresh, waitedMs: monotonic - move.since });
  if (failure !== undefined) {
    if (fresh !== undefined) drainAndStopInstance(draft, fresh);
    noteMove(draft, old, `not moved: ${failure}`);
    updateRebalance(draft, appId, { move: undefined, request: undefined, failure });
    return undefined;
  }
  if (known === undefined) updateRebalance(draft, appId, { move });
  return fresh === undefined ? 1 : 0;
}

/** Rebuilds the move that an earlier leader began. */
function resumedMove(
  { state, monotonic }: Draft,
  { appId, replaces = "", host, agentId }: Instance,
): RunningMove {
  const from = instancesOf(state, appId).get(replaces)?.host ?? "";
  return { instanceId: replaces, from, to: host, agentId, since: monotonic, hasLaunched: true };
}

function adopt(draft: Draft, { replaces: _old, ...instance }: Instance): void {
  draft.putInstance(instance);
}

function canTakeOver(
  { state, monotonic }: Draft,
  app: AppDefinition,
  { fresh, old }: { readonly fresh: Instance; readonly old: Instance },
): boolean {
  if (!state.link.connected || fresh.isToBeReplaced || !isReady(state, fresh, monotonic)) return false;
  if (app.healthChecks.length === 0 && !hasMinUptime(fresh, monotonic)) return false;
  // While another instance is unhealthy, the app needs the old one too.
  const others = [...instancesOf(state, app.id).values()].filter((one) => one !== old && isMeantToRun(one));
  if (!others.every((one) => isHealthy(state, one))) return false;
  if (servicePortsOf(app).length === 0) return true;
  const [served, opened] = [old, fresh].map((one) => checksOf(state, one)?.ports);
  return served !== undefined && opened?.closed.some((port) => served.open.includes(port)) === false;
}

interface Progress {
  readonly move: RunningMove;
  readonly fresh: Instance | undefined;
  readonly waitedMs: number;
}

function failureOf(
  state: MarathonState,
  app: AppDefinition,
  { move, fresh, waitedMs }: Progress,
): string | undefined {
  if (fresh === undefined) {
    if (move.hasLaunched) return `the new instance on ${move.to} failed`;
    if (waitedMs < offerTimeoutMs) return undefined;
    return `Mesos offered no room on ${move.to}, because of other tasks or a quota`;
  }
  if (fresh.isToBeReplaced || fresh.condition === "unreachable" || isAgentSilent(state, fresh.agentId))
    return `${move.to} was drained or lost`;
  const seconds = deploymentLimitsOf(state, app).deadlineSeconds || defaultDeadlineSeconds;
  return waitedMs < seconds * 1000
    ? undefined
    : `the new instance on ${move.to} could not take over within ${seconds} seconds`;
}

export function updateRebalance(draft: Draft, appId: AppId, change: Partial<AppRebalance>): void {
  draft.set("rebalances", appId, { moved: 0, ...draft.state.rebalances.get(appId), ...change });
}

/** Adds a line to the app's history. */
function noteMove(draft: Draft, { id: instanceId, appId, host }: Instance, note: string): void {
  draft.tell(replacementEvent, { instanceId, appId, host, note });
}

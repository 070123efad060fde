/**
 * Detects agents that respond to pings but do not carry out commands, because of a hung disk or Docker engine, or an
 * unkillable process. They have the most free resources, and would otherwise get every new instance.
 */
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import { effectiveDefinitionOf } from "../instances/readiness.ts";
import type { MarathonState } from "../state.ts";

/**
 * An agent counts as unresponsive if a launch makes no progress for this long. A working agent reports TASK_STARTING as
 * soon as it begins.
 */
const launchAckTimeoutMs = 10_000;
const killTimeoutMs = 60_000;
/** Mesos's default, used if the app sets no grace period. */
const defaultGraceSeconds = 3;

export function unresponsiveAgents(state: MarathonState, now: number): ReadonlySet<string> {
  const agentIds = new Set(state.silence?.agentIds);
  for (const instances of state.instances.values())
    for (const instance of instances.values())
      if (isLaunchStalled(instance, now) || isKillOverdue(state, instance, now))
        agentIds.add(instance.agentId);
  return agentIds;
}

export const isLaunchStalled = ({ condition, since }: Instance, now: number): boolean =>
  (condition === "launching" || condition === "staging") && now - since >= launchAckTimeoutMs;

/** True if the task still exists well after its kill request and its grace period. */
export function isKillOverdue(state: MarathonState, instance: Instance, now: number): boolean {
  const kill = isMeantToRun(instance) ? undefined : state.kills.get(instance.id);
  if (kill === undefined) return false;
  const graceSeconds =
    effectiveDefinitionOf(state, instance)?.taskKillGracePeriodSeconds ?? defaultGraceSeconds;
  return now - kill.since >= graceSeconds * 1000 + killTimeoutMs;
}

/**
 * Agents that answer pings and do not do what they are told: a disk or an engine that hangs, a process that nothing can end.
 * They have the most room, and would be given every new instance of every app.
 */
import { type Instance, isToLive } from "../model/instance.ts";
import { rulesFor } from "./readiness.ts";
import type { MarathonState } from "./state.ts";

/** An agent says that it starts a task as soon as it is that task's turn. */
const launchPatienceMs = 10_000;
const killPatienceMs = 60_000;
/** Mesos's own, where an app does not say it. */
const usualGraceSeconds = 3;

export function deafAgents(state: MarathonState, now: number): ReadonlySet<string> {
  const agentIds = new Set<string>();
  for (const instances of state.instances.values())
    for (const instance of instances.values())
      if (isLyingThere(instance, now) || isPastItsEnd(state, instance, now)) agentIds.add(instance.agentId);
  return agentIds;
}

export const isLyingThere = ({ condition, since }: Instance, now: number): boolean =>
  (condition === "launching" || condition === "staging") && now - since >= launchPatienceMs;

/** It was told to end, had all the time that its app gives it, and is still there. */
export function isPastItsEnd(state: MarathonState, instance: Instance, now: number): boolean {
  const kill = isToLive(instance) ? undefined : state.kills.get(instance.id);
  if (kill === undefined) return false;
  const graceSeconds = rulesFor(state, instance)?.taskKillGracePeriodSeconds ?? usualGraceSeconds;
  return now - kill.since >= graceSeconds * 1000 + killPatienceMs;
}

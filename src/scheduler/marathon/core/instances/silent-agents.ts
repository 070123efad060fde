/**
 * Replaces the instances of an agent whose host does not respond, before Mesos marks it unreachable. The host may only
 * be partitioned, so this is limited to apps that may run twice. An instance is kept if its host returns in time.
 */
import { type AppDefinition, externalVolumesOf, isResident } from "../../model/app.ts";
import { usesGroupVolumes } from "../../model/group-volumes.ts";
import { writableVolumes } from "../../model/host-volumes.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";
import type { AgentSilence, MarathonState } from "../state.ts";
import { unreachableStrategyOf } from "./exits.ts";
import { cancelReplacement, replaceInstance } from "./kill.ts";
import { checksOf, effectiveDefinitionOf } from "./readiness.ts";

function mayRunTwice(app: AppDefinition | undefined): boolean {
  if (app === undefined || app.runToCompletion) return false;
  const strategy = unreachableStrategyOf(app);
  const hasVolume =
    isResident(app) ||
    usesGroupVolumes(app) ||
    externalVolumesOf(app).length + writableVolumes(app).length > 0;
  const startsFirst = app.instances * app.upgradeStrategy.maximumOverCapacity >= 1;
  return startsFirst && !hasVolume && strategy !== "disabled" && strategy.inactiveAfterSeconds === 0;
}

export const isAgentSilent = ({ silence }: MarathonState, agentId: string): boolean =>
  silence?.agentIds.has(agentId) === true;

/** True if the instance's agent is silent, and its replacement need not wait for it to exit. */
export const isAbandoned = (state: MarathonState, instance: Instance): boolean =>
  isAgentSilent(state, instance.agentId) &&
  mayRunTwice(state.apps.get(instance.appId)) &&
  mayRunTwice(effectiveDefinitionOf(state, instance));

export function handleSilence(draft: Draft, silence: AgentSilence | undefined): void {
  if (silence === draft.state.silence) return;
  draft.patch({ silence });
  for (const instances of draft.state.instances.values())
    for (const instance of instances.values()) {
      const { isOnSilentAgent, ...checks } = checksOf(draft.state, instance) ?? { health: [] };
      if (isAbandoned(draft.state, instance)) {
        draft.dirty.add(instance.appId);
        if (!isMeantToRun(instance) || instance.isToBeReplaced === true) continue;
        draft.putChecks(instance, { ...checks, isOnSilentAgent: true });
        replaceInstance(draft, instance);
      } else if (isOnSilentAgent === true) {
        draft.putChecks(instance, checks);
        cancelReplacement(draft, instance);
      }
    }
}

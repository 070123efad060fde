/** Replaces the containers that started before the cluster had the routed network. */
import { isInNetwork } from "../../../ipv4.ts";
import type { AppId } from "../../model/app.ts";
import { allowsOverlap } from "../../model/host-volumes.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import { applyAppsAndGroupsChange } from "../changes/apply-root-change.ts";
import type { WantedApp } from "../changes/root-change.ts";
import type { Command, CommandResult } from "../command.ts";
import type { Draft } from "../draft.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { appsOfProject } from "./releases.ts";

/** Returns the instances on a group network that have no address in `pool`. A one-shot service ends by itself. */
export const unroutedInstancesOf = (state: MarathonState, pool: string): readonly Instance[] =>
  [...state.apps.values()]
    .filter(({ groupNetwork, runToCompletion }) => groupNetwork && !runToCompletion)
    .flatMap(({ id }) => [...instancesOf(state, id).values()].filter(isMeantToRun))
    .filter(
      ({ ipAddresses = [] }) => ipAddresses.length > 0 && !ipAddresses.some((one) => isInNetwork(one, pool)),
    );

/** Restarts the group's apps in one deployment. It runs no pre-deploy job and no canary, because no definition changes. */
export function moveToRoutedNetwork(
  draft: Draft,
  { id, pool }: Extract<Command, { kind: "moveToRoutedNetwork" }>,
): CommandResult {
  const unrouted = new Set(unroutedInstancesOf(draft.state, pool).map(({ appId }) => appId));
  const apps = new Map<AppId, WantedApp>();
  // To pass its files on, a service would have to stop first, and lose requests that its releases do not lose.
  for (const spec of appsOfProject(draft.state, id))
    if (unrouted.has(spec.id))
      apps.set(spec.id, { spec, restart: "always", discardsFiles: allowsOverlap(spec) });
  return apps.size === 0 ? {} : applyAppsAndGroupsChange(draft, { apps, force: false });
}

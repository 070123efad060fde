/** Finds the apps that a drain cannot move to another agent, with the forecast that `provision reboot` uses. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { fetchVolumes, type Volume } from "../../client/volume-client.ts";
import { forecastDrains, type Outage } from "../reboot/forecast.ts";
import { readWorkload } from "../reboot/workload.ts";
import type { DrainContext } from "./drain-agents.ts";
import { findHostPathData, type HostPathData } from "./host-path-data.ts";

export interface ImmovableApps {
  readonly outages: readonly (Outage & { readonly host: string })[];
  /** The persistent volumes on the hosts, including unused ones. */
  readonly volumes: readonly Volume[];
  readonly hostPaths: readonly HostPathData[];
}

/**
 * Finds the apps and volumes that cannot leave the drained hosts. With `isRolling`, each host accepts tasks again
 * before the next one is drained.
 */
export async function findImmovable(drain: DrainContext, isRolling = false): Promise<ImmovableApps> {
  const { marathon, hosts } = drain;
  const volumes = ((await fetchVolumes(marathon)) ?? []).filter(
    ({ host, state }) => hosts.includes(host) && state !== "deleting",
  );
  const hostPaths = await findHostPathData(drain);
  try {
    const forecast = forecastDrains(await readWorkload(drain), hosts, isRolling);
    const outages = [...forecast].flatMap(([host, found]) => found.map((outage) => ({ ...outage, host })));
    return { outages, volumes, hostPaths };
  } catch (error) {
    // Still return the volumes if Mesos does not respond, because the user must confirm a drain that affects them.
    if (!(error instanceof ProvisionError) || drain.signal.aborted) throw error;
    drain.say(`warning: could not check which apps can move: ${error.state}`);
    return { outages: [], volumes, hostPaths };
  }
}

/** Finds out whose containers each subnet of the routed network holds. Pure. */
import { isInNetwork, subnetOf } from "../../ipv4.ts";
import type { NetworkSet } from "../../network-set.ts";
import { vipOwnerOf } from "../../vip-labels.ts";
import type { ServedApp, ServedCluster } from "../served-app.ts";
import { meshHostOf, type RoutedSettings } from "./routed-settings.ts";

export interface SubnetOwner {
  readonly group: string;
  readonly networkSet: NetworkSet;
}

/** A running or starting container of an app or a job. */
export interface Container extends SubnetOwner {
  readonly address: string;
  /** Addresses outside the pool repeat on each host. */
  readonly isLocal: boolean;
  readonly usesLinkLocal: boolean;
  readonly app?: ServedApp;
}

export function containersOf(
  { apps, jobAddresses = [] }: ServedCluster,
  settings: RoutedSettings,
  hostAddresses: ReadonlyMap<string, string>,
): readonly Container[] {
  const isLocal = (address: string, host: string): boolean =>
    isInNetwork(address, settings.pool)
      ? isInNetwork(address, settings.block)
      : meshHostOf(settings, host, hostAddresses.get(host))?.block === settings.block;
  const jobs = jobAddresses.map(({ host, linkLocal, ...job }) => ({
    ...job,
    isLocal: isLocal(job.address, host),
    usesLinkLocal: linkLocal === true,
  }));
  const instances = apps.flatMap((app) => {
    const running = app.instances.map(({ agent, host, ipAddress, formerNetworkSet }) => ({
      host: agent?.host ?? host,
      address: ipAddress,
      formerNetworkSet,
    }));
    return [...running, ...(app.starting ?? [])].map(({ host, address = "", formerNetworkSet }) => ({
      group: vipOwnerOf(app.id),
      networkSet: formerNetworkSet ?? app.networkSet ?? "",
      address,
      isLocal: isLocal(address, host),
      usesLinkLocal: app.usesLinkLocal === true,
      app,
    }));
  });
  // The addresses become part of the rules.
  return [...jobs, ...instances].filter(({ address }) => isInNetwork(address, "0.0.0.0/0"));
}

/** A subnet stays with its group while the group has apps, so that the next container in it can connect at once. */
export function subnetOwnersOf(
  { apps, containers, pool }: { apps: readonly ServedApp[]; containers: readonly Container[]; pool: string },
  before: readonly (readonly [subnet: string, owner: SubnetOwner])[],
): ReadonlyMap<string, SubnetOwner> {
  const groups = new Set(apps.map(({ id }) => vipOwnerOf(id)));
  const owners = new Map(
    before.filter(([subnet, { group }]) => groups.has(group) && isInNetwork(subnet, pool)),
  );
  for (const { address, group, networkSet } of containers)
    if (isInNetwork(address, pool)) owners.set(subnetOf(address), { group, networkSet });
  return owners;
}

/** Decides where each service's names lead on the routed network. Pure. */
import { isInNetwork } from "../../ipv4.ts";
import { vipOwnerOf } from "../../vip-labels.ts";
import type { ServedApp, ServedInstance } from "../served-app.ts";

/** The address of a single instance. It outlasts the instance, because its successor gets it again. */
export interface KeptAddress {
  readonly app: string;
  readonly address: string;
  /** The address before the service moved to another host. */
  readonly former?: string | undefined;
  /** The masters had lost the instance when it was last listed, so it may still run. */
  readonly isCutOff?: boolean | undefined;
}

export interface Vip {
  readonly group: string;
  readonly address: string;
}

export interface ServicesInput {
  readonly apps: readonly ServedApp[];
  /** By VIP name. */
  readonly vips: ReadonlyMap<string, Vip>;
  readonly pool: string;
  /** The blocks of the hosts whose tunnels do not respond. */
  readonly silentBlocks: readonly string[];
  /** The addresses of all containers that Marathon lists. */
  readonly addressesInUse: ReadonlySet<string>;
  /** The previous plan's `served` and `kept`. */
  readonly served: ReadonlySet<string>;
  readonly kept: readonly KeptAddress[];
}

export interface ServicesPlan {
  /** The containers behind each VIP address. A VIP without an entry leads to HAProxy, and an empty one refuses. */
  readonly backends: ReadonlyMap<string, readonly string[]>;
  /** The VIP names that resolve to containers instead, with their addresses. */
  readonly realAddresses: ReadonlyMap<string, readonly string[]>;
  /** The groups in which a service's real address is about to be known. */
  readonly pendingGroups: ReadonlySet<string>;
  /** The IDs of the instances behind VIPs. */
  readonly served: readonly string[];
  readonly kept: readonly KeptAddress[];
  /**
   * The addresses of instances that Marathon has given up. Behind a partition one may still run, and a connection pool
   * would keep writing to it.
   */
  readonly fenced: readonly string[];
}

type RoutedInstance = ServedInstance & { readonly ipAddress: string };

export function planServices(input: ServicesInput): ServicesPlan {
  const [backends, realAddresses] = [new Map<string, string[]>(), new Map<string, string[]>()];
  const [served, kept, pendingGroups]: [string[], KeptAddress[], Set<string>] = [[], [], new Set()];
  const keptBefore = new Map(input.kept.map((one) => [one.app, one]));
  for (const app of input.apps) {
    // Only HAProxy knows which database host is the primary.
    if (app.service === undefined || app.database !== undefined) continue;
    const group = vipOwnerOf(app.id);
    const routed = app.instances.filter((one): one is RoutedInstance =>
      isInNetwork(one.ipAddress, input.pool),
    );
    const chosen = choose(app, routed, input);
    // While the service switches networks, HAProxy serves the instances that have no routed address.
    if (routed.length < app.instances.length && !chosen.some((one) => isFit(app, one, input))) continue;
    served.push(...chosen.map(({ id }) => id));
    const healthy = chosen.map(({ ipAddress }) => ipAddress);
    let real: readonly string[] = [];
    if (app.service.usesRealAddresses) {
      const all = routedAddressesOf(app, input.pool);
      const own = keep(app, all, keptBefore.get(app.id), input.addressesInUse);
      if (own !== undefined) kept.push(own);
      // The members of a cluster must find each other before any of them is healthy.
      real = [healthy, all, own ? [own.address] : []].find((some) => some.length > 0) ?? [];
      if (app.starting?.some(({ address }) => address === undefined)) pendingGroups.add(group);
    }
    for (const name of app.service.names) {
      const vip = input.vips.get(name);
      if (vip?.group !== group) continue;
      backends.set(vip.address, [...(backends.get(vip.address) ?? []), ...healthy].sort());
      if (real.length > 0) realAddresses.set(name, [...(realAddresses.get(name) ?? []), ...real]);
    }
  }
  const fenced = kept
    .flatMap(({ address, former, isCutOff }) => [former ?? [], isCutOff ? address : []].flat())
    .filter((address) => !input.addressesInUse.has(address));
  return { backends, realAddresses, pendingGroups, served: served.sort(), kept, fenced };
}

/** Lists the addresses of an app's running and starting containers. */
export const addressesOf = ({ instances, starting = [] }: ServedApp): readonly string[] => [
  ...instances.flatMap(({ ipAddress }) => ipAddress ?? []),
  ...starting.flatMap(({ address }) => address ?? []),
];

export const routedAddressesOf = (app: ServedApp, pool: string): readonly string[] =>
  addressesOf(app).filter((address) => isInNetwork(address, pool));

/** A new Marathon leader has run no checks yet, so an unchecked instance that was served before stays served. */
function passesChecks({ id, isHealthy, isUnready }: ServedInstance, { served }: ServicesInput): boolean {
  return (isHealthy ?? served.has(id)) && (isUnready !== true || served.has(id));
}

const isFit = (app: ServedApp, one: ServedInstance, input: ServicesInput): boolean =>
  passesChecks(one, input) && !one.isLeaving && !app.service?.openingTasks.includes(one.id);

/** Returns the best kind of instances that the app has. */
function choose(
  app: ServedApp,
  instances: readonly RoutedInstance[],
  input: ServicesInput,
): readonly RoutedInstance[] {
  const isSilent = ({ ipAddress }: RoutedInstance): boolean =>
    input.silentBlocks.some((block) => isInNetwork(ipAddress, block));
  // Removing the last instances at their first failed check would turn a brief failure into an outage.
  const usable = instances.filter(
    (one) => passesChecks(one, input) || (one.mayRecover === true && input.served.has(one.id)),
  );
  const reachable = usable.filter((one) => !isSilent(one));
  const kinds = [
    reachable.filter((one) => isFit(app, one, input)),
    reachable.filter((one) => passesChecks(one, input) && !app.service?.openingTasks.includes(one.id)),
    reachable,
    usable,
  ];
  return kinds.find((some) => some.length > 0) ?? [];
}

function keep(
  { id, instances }: ServedApp,
  [address, ...others]: readonly string[],
  before: KeptAddress | undefined,
  inUse: ReadonlySet<string>,
): KeptAddress | undefined {
  if (others.length > 0) return undefined;
  const unused = (one: string | undefined): string | undefined => (one && inUse.has(one) ? undefined : one);
  if (address === undefined)
    return before && !inUse.has(before.address) ? { ...before, former: unused(before.former) } : undefined;
  const former = unused(before?.address === address ? before.former : before?.address);
  return { app: id, address, former, isCutOff: instances[0]?.isUnreachable };
}

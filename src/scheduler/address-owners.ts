/** Finds the host names and service ports that an app would take from another. Marathon and `deploy` both check. Pure. */
import { parseBooleanLabel } from "./boolean-label.ts";
import { isComposeService } from "./compose-service-label.ts";
import { requestedVhosts } from "./ingress-host-names.ts";
import { portLabel } from "./port-access.ts";
import { vipOwnerOf } from "./vip-labels.ts";

export interface Claimant {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface PortClaim {
  readonly servicePort: number;
  readonly protocol: string;
  readonly hostPort?: number | undefined;
}

export interface Claims<App> {
  /** The definitions that the request sets. */
  readonly wanted: readonly App[];
  /** The definitions before the request. Their owners keep what they have, even if it is shared. */
  readonly current: readonly App[];
  /** The definitions that stay, or may come back. */
  readonly kept: readonly App[];
}

const hasSameOwner = (a: Claimant, b: Claimant): boolean =>
  a.id === b.id || ((isComposeService(a) || isComposeService(b)) && vipOwnerOf(a.id) === vipOwnerOf(b.id));

/** Outside a project, apps may share a name: by path, or for a blue-green switch. */
const competesForHosts = (a: Claimant, b: Claimant): boolean =>
  (isComposeService(a) || isComposeService(b)) && !hasSameOwner(a, b);

const hostsOf = ({ labels }: Claimant): readonly string[] => requestedVhosts(labels).map(({ host }) => host);

/** Returns the app's host names that another owner also has. */
export function sharedHostsOf(app: Claimant, all: readonly Claimant[]): readonly string[] {
  const taken = new Set(all.filter((other) => competesForHosts(app, other)).flatMap(hostsOf));
  return hostsOf(app).filter((host) => taken.has(host));
}

function firstConflict<App extends Claimant, Address>(
  { wanted, current, kept }: Claims<App>,
  addressesOf: (app: App) => readonly Address[],
  competes: (a: App, b: App) => boolean,
) {
  const claimsOf = (apps: readonly App[]) =>
    apps.flatMap((app) => addressesOf(app).map((address) => ({ app, address })));
  const requested = claimsOf(wanted);
  if (requested.length === 0) return undefined;
  const before = Map.groupBy(claimsOf(current), ({ address }) => address);
  const added = requested.filter(
    ({ app, address }) => !before.get(address)?.some((one) => hasSameOwner(app, one.app)),
  );
  if (added.length === 0) return undefined;
  const after = Map.groupBy([...claimsOf(kept), ...requested], ({ address }) => address);
  for (const { app, address } of added) {
    const holder = after.get(address)?.find((one) => competes(app, one.app))?.app;
    if (holder !== undefined) return { app, address, holder };
  }
  return undefined;
}

/** Describes the first host name that belongs to another owner, with the fix. */
export function hostNameRefusal(claims: Claims<Claimant>): string | undefined {
  if (!claims.wanted.some(isComposeService) && !claims.kept.some(isComposeService)) return undefined;
  const found = firstConflict(claims, hostsOf, competesForHosts);
  if (found === undefined) return undefined;
  const { app, address, holder } = found;
  const fix = isComposeService(app)
    ? 'Remove it from x-provision.hosts; an override file adds to that list, unless it says "hosts: !override [NAME]"'
    : "Choose another in HAPROXY_n_VHOST";
  return `${app.id} cannot have the host name ${address}, which belongs to ${holder.id}. ${fix}. To move the name, first deploy ${holder.id} without it`;
}

/** Describes the first service port that belongs to another owner, with the fix. */
export function servicePortRefusal<App extends Claimant>(
  claims: Claims<App>,
  portsOf: (app: App) => readonly PortClaim[],
): string | undefined {
  const listenersOf = (app: App): readonly number[] =>
    portsOf(app).flatMap((port, index) => listenerOf(app, port, index) || []);
  const found = firstConflict(claims, listenersOf, (a, b) => !hasSameOwner(a, b));
  return (
    found &&
    `${found.app.id} cannot have the service port ${found.address}, which belongs to ${found.holder.id}. Choose another port, or first deploy ${found.holder.id} without it`
  );
}

/** Returns the port on which every HAProxy listens, or 0. One that is limited to an address or a group may be shared. */
function listenerOf(
  { labels }: Claimant,
  { servicePort, protocol, hostPort }: PortClaim,
  index: number,
): number {
  const label = (name: string): string => portLabel(labels, index, name);
  const isLimited = Boolean(label("BIND_ADDR") || label("GROUP") || labels["HAPROXY_GROUP"]);
  if (isLimited || !protocol.includes("tcp") || parseBooleanLabel(label("ENABLED")) === false) return 0;
  // With requirePorts, the number is the instance's own, on its agent only.
  return Number(label("PORT")) || (servicePort === hostPort ? 0 : servicePort);
}

/**
 * Writes the rules that confine bridged containers. They filter on the client's host, because another host sees only
 * this host's address on a connection to one of its ports. Pure.
 *
 * A container on a group network reaches the apps of its group with which it shares a network, the apps that admit it,
 * and public ports. If all its networks are internal, it reaches only the first. Any other bridged container reaches
 * everything but the private addresses and ports of apps on group networks. Link-local addresses need a label.
 *
 * Without `cluster_isolate_projects`, every app admits everyone, except in the groups that have networks.
 */
import { isPort } from "../../../base/http/is-port.ts";
import { internalIdPrefix } from "../../group-network.ts";
import { addressAt, isInNetwork, subnetOf, subnetSize } from "../../ipv4.ts";
import { canReach, isInternalSet } from "../../network-set.ts";
import { everyGroup } from "../../service-network.ts";
import { vipOwnerOf, vipsOf } from "../../vip-labels.ts";
import { readPortSettings } from "../labels/port-labels.ts";
import { isInternalPort, type ServedApp } from "../served-app.ts";
import type { Container, SubnetOwner } from "./containers.ts";
import { routedAddressesOf, type Vip } from "./plan-services.ts";
import { elementsLine } from "./render-services.ts";
import { meshHostOf, type RoutedSettings } from "./routed-settings.ts";

export interface IsolationInput {
  readonly apps: readonly ServedApp[];
  readonly vips: ReadonlyMap<string, Vip>;
  readonly settings: RoutedSettings;
  /** `dns_network`. */
  readonly vipNetwork: string;
  /** Of all hosts. */
  readonly subnets: ReadonlyMap<string, SubnetOwner>;
  readonly containers: readonly Container[];
  /** IP addresses by host name. */
  readonly hostAddresses: ReadonlyMap<string, string>;
  /** The internal service ports that HAProxy still has, which may belong to apps that are gone. */
  readonly closedPorts: readonly number[];
}

const [address, port] = ["ipv4_addr", "inet_service"];
/** A set whose name starts with `own_` is keyed by the client's subnet first. */
const setTypes = {
  hosts: [address],
  agents: [address],
  private_ports: [port],
  open_addresses: [address],
  open_service_ports: [port],
  open_task_ports: [address, port],
  own_subnets: [address, address],
  own_addresses: [address, address],
  own_service_ports: [address, port],
  own_task_ports: [address, address, port],
  /** By the client's address, for those that a release has yet to move to their app's subnet. */
  outdated_clients: [address, address],
  link_local_clients: [address],
  shared_vips: [address],
  project_ports: [port],
  project_service_ports: [port],
  project_task_ports: [address, port],
};
type Sets = Record<keyof typeof setTypes, string[]>;

const table = "inet provision_isolation";
/** The metadata services of EC2 and GCE. */
const ipv6Metadata = "{ fd00:ec2::254, fd20:ce::254 }";

/** The table is emptied instead of deleted, so that it keeps its record of blocked connections. */
export function renderIsolation(input: IsolationInput): string {
  const divided = new Set([
    ...input.apps.flatMap(({ id, networkSet }) => (networkSet ? vipOwnerOf(id) : [])),
    ...input.containers.flatMap(({ group, networkSet }) => (networkSet ? group : [])),
  ]);
  const isolates = input.settings.isolate || divided.size > 0;
  const sets = isolates ? setsOf(input, divided) : emptySets();
  for (const { address, isLocal, usesLinkLocal } of input.containers)
    if (isLocal && usesLinkLocal) sets.link_local_clients.push(address);
  const declarations = (elementsOf: (name: keyof Sets) => string): string =>
    Object.entries(setTypes)
      .map(
        ([name, types]) => `  set ${name} { type ${types.join(" . ")};${elementsOf(name as keyof Sets)} }\n`,
      )
      .join("");
  return `table ${table} {
  set blocked { type ${address} . ${address} . ${port}; flags dynamic, timeout; timeout 1h; size 1024; }
${declarations(() => "")}}
flush table ${table}
${Object.keys(setTypes)
  .map((name) => `flush set ${table} ${name}\n`)
  .join("")}table ${table} {
${declarations((name) => elementsLine(sets[name]))}${chainsOf(input, isolates)}}
`;
}

/** Blocked packets are dropped, not rejected, so that a retransmission succeeds if the rules were a moment late. */
function chainsOf({ settings, vipNetwork }: IsolationInput, isolates: boolean): string {
  const { pool, externalBridges, taskPorts } = settings;
  const mask = `255.255.255.${256 - subnetSize}`;
  const subnet = `ip saddr and ${mask}`;
  const dns = "meta l4proto { tcp, udp } th dport 53 accept";
  const isolation = [
    `ip daddr ${addressAt(vipNetwork, 1)} ${dns}`,
    `ip daddr ${vipNetwork} goto to_address`,
    "fib daddr type local goto to_host",
    "ip daddr @hosts goto to_host",
    `ip daddr ${pool} goto to_address`,
  ];
  const each = <T>(items: readonly T[], rule: (item: T) => string): string =>
    items.map((item) => `    ${rule(item)}\n`).join("");
  return `  chain block {
    meta l4proto { tcp, udp } update @blocked { ip saddr . ip daddr . th dport }
    drop
  }
  chain own_networks {
    ${subnet} . ip daddr @own_addresses accept
    ip daddr and 0.0.0.${subnetSize - 1} != 0.0.0.1 ${subnet} . ip daddr and ${mask} @own_subnets accept
    ip saddr . ip daddr @outdated_clients accept
  }
  chain to_address {
    fib saddr . iif oif missing drop
    ip daddr @open_addresses accept
    jump own_networks
    ip saddr != ${pool} ip daddr @shared_vips accept
    goto block
  }
  chain from_internal {
    meta nfproto ipv6 drop
    fib saddr . iif oif missing drop
    fib daddr . iif type local ${dns}
    jump own_networks
    ip daddr @hosts ${subnet} . th dport @own_service_ports accept
    ${subnet} . ip daddr . th dport @own_task_ports accept
    goto block
  }
  chain to_link_local {
    ${dns}
    fib saddr . iif oif missing drop
    ip saddr @link_local_clients accept
    goto block
  }
  chain to_private_port {
    meta nfproto ipv6 drop
    fib saddr . iif oif missing drop
    th dport @open_service_ports accept
    ip daddr . th dport @open_task_ports accept
    ${subnet} . th dport @own_service_ports accept
    ${subnet} . ip daddr . th dport @own_task_ports accept
    ip saddr ${pool} goto block
    ip daddr . th dport @project_task_ports goto block
    ip daddr @agents th dport != @project_service_ports accept
    th dport @project_ports goto block
  }
  chain to_host {
    meta l4proto != { tcp, udp } accept
    th dport @private_ports goto to_private_port
${each(taskPorts, ([first, last]) => `th dport ${first === last ? first : `${first}-${last}`} goto to_private_port`)}  }
  chain guard {
    type filter hook prerouting priority -160; policy accept;
    iifname != "br-*" iifname != "docker*" accept
${each(externalBridges, (name) => `iifname "${name}" accept`)}    ct state established,related accept
    iifname "br-${internalIdPrefix}*" goto from_internal
    ip daddr 169.254.0.0/16 goto to_link_local
    ip6 daddr ${ipv6Metadata} goto to_link_local
${each(isolates ? isolation : [], String)}  }
`;
}

const emptySets = (): Sets =>
  Object.fromEntries(Object.keys(setTypes).map((name) => [name, [] as string[]])) as Sets;

const pairs = (clients: readonly string[], targets: readonly string[]): readonly string[] =>
  clients.flatMap((client) => targets.map((target) => `${client} . ${target}`));

type Client = SubnetOwner & { readonly address: string };

/** Returns the addresses of the clients that share a network with `app`, and of those that it admits. */
function clientsOf(app: ServedApp, byGroup: ReadonlyMap<string, readonly Client[]>): [string[], string[]] {
  const own = byGroup.get(vipOwnerOf(app.id)) ?? [];
  const guests = (app.admittedGroups ?? []).flatMap((group) => byGroup.get(group) ?? []);
  return [
    own.flatMap((one) => (canReach(one.networkSet, app.networkSet ?? "") ? one.address : [])),
    guests.flatMap((one) => (isInternalSet(one.networkSet) ? [] : one.address)),
  ];
}

/** `divided` has the groups with networks. */
function setsOf(input: IsolationInput, divided: ReadonlySet<string>): Sets {
  const { apps, settings, containers, closedPorts } = input;
  const sets = emptySets();
  const byGroup = (clients: readonly Client[]) => Map.groupBy(clients, ({ group }) => group);
  const subnets = [...input.subnets].map(([address, owner]) => ({ ...owner, address }));
  const local = byGroup(subnets.filter(({ address }) => isInNetwork(address, settings.block)));
  for (const { group, networkSet, address } of subnets)
    for (const client of local.get(group) ?? [])
      if (canReach(client.networkSet, networkSet)) sets.own_subnets.push(`${client.address} . ${address}`);
  const isOutdated = ({ app, networkSet, address }: Container): boolean =>
    app?.hasGroupNetwork === true &&
    (networkSet !== (app.networkSet ?? "") || !isInNetwork(address, settings.pool));
  const outdated = byGroup(
    containers
      .filter((one) => one.isLocal && isOutdated(one))
      .map((one) => ({ ...one, networkSet: one.app?.networkSet ?? "" })),
  );
  // `own_subnets` misses these. In a /24, a container can have an address that would be a gateway's in a /26.
  const unlisted = new Set(
    containers.flatMap((one) =>
      isOutdated(one) || one.address === addressAt(subnetOf(one.address), 1) ? one.address : [],
    ),
  );
  const sharedPorts = new Set<string>();
  for (const app of apps) {
    const { vips, servicePorts, tasks } = targetsOf(app, input);
    const real = routedAddressesOf(app, settings.pool);
    const addresses = [...vips, ...real];
    const privateTasks = tasks.filter(({ isPublic }) => !isPublic);
    const endpoints = privateTasks.map(({ endpoint }) => endpoint);
    const [own, guests] = clientsOf(app, local);
    sets.own_addresses.push(
      ...pairs(own, [...vips, ...real.filter((one) => unlisted.has(one))]),
      ...pairs(guests, addresses),
    );
    sets.outdated_clients.push(...pairs(clientsOf(app, outdated).flat(), addresses));
    sets.own_service_ports.push(...pairs([...own, ...guests], servicePorts));
    sets.own_task_ports.push(...pairs([...own, ...guests], endpoints));
    sets.open_task_ports.push(...tasks.filter(({ isPublic }) => isPublic).map(({ endpoint }) => endpoint));
    sets.private_ports.push(...servicePorts, ...privateTasks.map((task) => task.port));
    sets.agents.push(...tasks.map(({ host }) => host));
    if (app.admittedGroups?.includes(everyGroup) || !(settings.isolate || divided.has(vipOwnerOf(app.id)))) {
      sets.open_addresses.push(...addresses);
      sets.open_service_ports.push(...servicePorts);
      sets.open_task_ports.push(...endpoints);
    }
    if (app.hasGroupNetwork) {
      sets.project_service_ports.push(...servicePorts);
      sets.project_task_ports.push(...endpoints);
      sets.project_ports.push(...privateTasks.map((task) => task.port));
    } else {
      sets.shared_vips.push(...vips);
      for (const one of servicePorts) sharedPorts.add(one);
    }
  }
  const closed = closedPorts.map(String);
  sets.private_ports.push(...closed);
  sets.project_service_ports.push(...closed.filter((one) => !sharedPorts.has(one)));
  sets.project_ports.push(...sets.project_service_ports);
  sets.agents.push(...settings.hosts.flatMap(({ host }) => hostAddressOf(host, input) ?? []));
  sets.hosts.push(...settings.hostAddresses, ...sets.agents);
  return sets;
}

function hostAddressOf(host: string, { settings, hostAddresses }: IsolationInput): string | undefined {
  const found = meshHostOf(settings, host)?.address || hostAddresses.get(host) || host;
  return isInNetwork(found, "0.0.0.0/0") ? found : undefined;
}

/** Lists the ways to reach an app, other than its containers' addresses. */
function targetsOf(app: ServedApp, input: IsolationInput) {
  const names = [
    ...app.ports.flatMap((one) => vipsOf(one).map(({ name }) => name)),
    ...(app.upcomingVips ?? []),
    ...(app.service?.names ?? []),
  ];
  const vips = names.flatMap((name) => {
    const vip = input.vips.get(name);
    return vip?.group === vipOwnerOf(app.id) ? vip.address : [];
  });
  const servicePorts = app.ports.flatMap((one, index) => {
    const number = readPortSettings(app, index, 0, () => undefined).port ?? one.servicePort;
    return isInternalPort(app, one) && isPort(number) ? String(number) : [];
  });
  const published = app.ports.flatMap((one) => (isInternalPort(app, one) ? [] : (one.fixedHostPort ?? [])));
  const placed = [...app.instances.map((one) => one.agent ?? one), ...(app.starting ?? [])];
  const tasks = placed.flatMap((task) => {
    const host = hostAddressOf(task.host, input);
    return task.ports.flatMap((one) =>
      host === undefined || one === undefined || !isPort(one)
        ? []
        : { host, port: String(one), endpoint: `${host} . ${one}`, isPublic: published.includes(one) },
    );
  });
  return { vips, servicePorts, tasks };
}

/** Gives each service its ports and the names by which the others reach it. Pure. */
import { compact } from "../../base/data/compact.ts";
import type { JsonObject } from "../../base/data/json.ts";
import { defaultPorts } from "../../scheduler/default-ports.ts";
import { internalPortLabel } from "../../scheduler/internal-port-label.ts";
import { parentOf } from "../../scheduler/marathon/model/path-id.ts";
import { hasHostName, portLabel } from "../../scheduler/port-access.ts";
import { groupSuffixOf, vipsOf } from "../../scheduler/vip-labels.ts";
import { databasePorts } from "../../scheduler/well-known-ports.ts";
import { assignHosts, mayBeHttp, writtenLabelsOf } from "./assign-hosts.ts";
import { checkRestrictions } from "./check-restrictions.ts";
import type { PlannedMount } from "./plan-storage.ts";
import type { Port } from "./project.ts";
import type { Endpoint, Facts, ServiceContext } from "./translation.ts";

export interface ServicePorts {
  readonly mappings: readonly JsonObject[];
  readonly endpoints: readonly Endpoint[];
}

/** SSH, DNS, the ingress, the registry, the backup stores, VIPs, ZooKeeper's peers, Marathon's HTTPS, and HAProxy's own ports. */
const clusterPorts = [
  22,
  53,
  80,
  443,
  505,
  506,
  507,
  954,
  2888,
  3888,
  8443,
  9090,
  9091,
  ...Object.values(defaultPorts),
];
const taskPorts = [31_000, 32_000] as const;
/** Each port takes one of an agent's 1,001 task ports, and a listener in every HAProxy. */
const maxPorts = 100;

/** Returns the ports by service name. */
export function translatePorts(
  contexts: readonly ServiceContext[],
  storage: ReadonlyMap<string, readonly PlannedMount[]>,
): ReadonlyMap<string, ServicePorts> {
  const text = contexts.map((context) => addressTextOf(context, storage.get(context.name) ?? [])).join("\n");
  const owners = new Map<number, string>();
  for (const { id, ports } of contexts[0]?.facts.apps ?? [])
    if (!contexts.some(({ appId }) => parentOf(appId) === parentOf(id)))
      for (const port of ports) owners.set(port, id);
  return new Map(contexts.map((context) => [context.name, portsOf(context, text, owners)]));
}

/** `owners` has the service ports that are taken, and receives this service's. */
function portsOf(context: ServiceContext, text: string, owners: Map<number, string>): ServicePorts {
  const { name, appId, warn, reject } = context;
  const isBridged = hasBridge(context);
  const open = isBridged ? publishedPorts(context) : [];
  const hostsByIndex = assignHosts(context, open);
  if (!isBridged) return { mappings: [], endpoints: [] };
  const names = namesOf(context);
  const listed = open.map((port, portIndex): Endpoint => {
    const { target: containerPort, protocol = "tcp" } = port;
    const published = Number.parseInt(port.published ?? "", 10) || undefined;
    const hosts = hostsByIndex.get(portIndex) ?? [];
    const endpoint = { service: name, appId, portIndex, protocol, containerPort, published, hosts };
    if (protocol === "udp") return { ...endpoint, port: published ?? containerPort };
    return {
      ...endpoint,
      ...accessTo(context, { ...port, portIndex, number: published }, { hostsByIndex, owners }),
    };
  });
  // A closed port keeps its index, which the HAPROXY_n_ labels count.
  const endpoints = listed.filter(
    ({ isInternal, portIndex }) => !isInternal || isNamed(context, hostsByIndex, portIndex),
  );
  checkRestrictions(context, endpoints);
  const unlisted = [...new Set([...declaredPorts(context), ...mentionedPorts(names, text)])]
    .filter(
      (port) => !listed.some(({ protocol, containerPort }) => protocol === "tcp" && containerPort === port),
    )
    .sort((a, b) => a - b)
    // A port is reachable without a mapping. With one, a new instance gets no traffic until it listens there.
    .slice(0, Math.max(0, maxPorts - listed.length));
  const all = [
    ...listed,
    ...unlisted.map((containerPort) => ({
      containerPort,
      protocol: "tcp",
      port: undefined,
      isInternal: true,
    })),
  ];
  if (all.length > maxPorts) {
    reject(
      "ports",
      `${all.length} ports exceed the limit of ${maxPorts}; list fewer, or use network_mode: host`,
    );
    return { mappings: [], endpoints: [] };
  }
  const suffix = groupSuffixOf(parentOf(appId));
  const mappings = all.map(({ containerPort, protocol, port = 0, isInternal }, index) => {
    const isRepeat = all
      .slice(0, index)
      .some((one) => one.containerPort === containerPort && one.protocol === protocol);
    const isUdp = protocol === "udp";
    const vips =
      isUdp || isRepeat ? [] : names.map((one, at) => [`VIP_${at}`, `/${one}${suffix}:${containerPort}`]);
    const isClosed = endpoints.length > 0 && isInternal;
    const labels = compact<Record<string, string>>({
      ...Object.fromEntries(vips),
      [internalPortLabel]: isClosed ? "true" : undefined,
    });
    vipsOf({ protocol, labels }, (problem) => warn("networks.aliases", problem));
    // Marathon keeps an assigned service port for as long as the port's name stays the same.
    const portName = `${protocol}-${containerPort}${isRepeat ? `-${index}` : ""}`;
    return {
      name: portName,
      containerPort,
      hostPort: isUdp ? port : 0,
      servicePort: isUdp ? 0 : port,
      protocol,
      labels,
    };
  });
  return { mappings, endpoints };
}

export const hasBridge = ({ service }: ServiceContext): boolean =>
  service.network_mode !== "host" && service.network_mode !== "none";

/** Returns the ports that the file publishes on all addresses, TCP first. */
function publishedPorts(context: ServiceContext): readonly Port[] {
  const { service, warn, reject } = context;
  const open = (service.ports ?? []).filter((port) => {
    const { host_ip = "", protocol = "tcp", mode, target, published = target } = port;
    if (protocol !== "tcp" && protocol !== "udp") {
      reject("ports.protocol", `${protocol} is unsupported; use tcp or udp, or network_mode: host`);
      return false;
    }
    if (protocol === "udp" && staysInternal(context, port)) return false;
    const isOpen = ["", "0.0.0.0", "::"].includes(host_ip);
    if (!isOpen)
      warn(
        "ports.host_ip",
        `a ${protocol.toUpperCase()} port that is bound to ${host_ip} is reachable only inside the cluster; to open it to everyone, ${databasePorts.has(target) ? "bind it to 0.0.0.0" : "remove the address"}`,
      );
    else if (protocol === "udp")
      warn(
        "ports.protocol",
        `UDP port ${published} is open only on the agent that runs the service, and updates stop the old instance first; agents must offer this port in mesos_slave_resources (default: ${taskPorts.join("-")})`,
      );
    else if (mode === "host")
      warn(
        "ports.mode",
        `port ${published} still goes through HAProxy, so only plain HTTP carries the client's address, in X-Forwarded-For; for other protocols, use network_mode: host`,
      );
    return isOpen;
  });
  // The same port may be listed for IPv4 and for IPv6.
  const unique = new Map(open.map((port) => [`${port.published}:${port.target}/${port.protocol}`, port]));
  return [...unique.values()].sort((a, b) => Number(a.protocol === "udp") - Number(b.protocol === "udp"));
}

type HostsByIndex = ReturnType<typeof assignHosts>;

const isNamed = (context: ServiceContext, hostsByIndex: HostsByIndex, index: number): boolean =>
  hostsByIndex.has(index) || hasHostName(writtenLabelsOf(context), index);

/** A laptop's Compose file publishes its database for the developer, not for the world. */
function staysInternal(
  { note, facts }: ServiceContext,
  { target, host_ip, published, protocol }: Port,
): boolean {
  if (!databasePorts.has(target) || host_ip) return false;
  const open = `0.0.0.0:${published ?? target}:${target}${protocol === "udp" ? "/udp" : ""}`;
  if (facts.previewId === undefined)
    note(
      "ports",
      `database or broker port ${target} stays inside the cluster; to open it to everyone, write "${open}"`,
    );
  return true;
}

/** Decides on which port of the hosts, if any, outside clients reach a TCP port. `number` is the one that the file names. */
function accessTo(
  context: ServiceContext,
  port: Port & { readonly portIndex: number; readonly number: number | undefined },
  { hostsByIndex, owners }: { readonly hostsByIndex: HostsByIndex; readonly owners: Map<number, string> },
): Pick<Endpoint, "port" | "isInternal"> {
  const { appId, service, facts, note, warn } = context;
  const { target, number, portIndex } = port;
  const [closed, assigned] = [{ port: undefined, isInternal: true }, { port: undefined }];
  if (staysInternal(context, port)) return closed;
  // A preview claims no port, because production may need it. Its app is internal.
  if (facts.previewId !== undefined && number !== undefined) return assigned;
  if (portLabel(writtenLabelsOf(context), portIndex, "PORT") !== "" && number === undefined) return assigned;
  const owner = number && (isReserved(number, facts) ? "the cluster" : owners.get(number));
  if (number !== undefined && owner === undefined) {
    owners.set(number, appId);
    return { port: number };
  }
  const taken = `${owner} uses port ${number}`;
  const isForIngress = number === 80 || number === 443;
  if (isNamed(context, hostsByIndex, portIndex)) {
    if (owner && !isForIngress)
      note("ports.published", `${taken}, so only the service's host names lead to it`);
    return closed;
  }
  const hasHosts = service.ports?.some((_, index) => isNamed(context, hostsByIndex, index));
  if (hasHosts && (mayBeHttp(port) || isForIngress)) {
    const fix = `name a free host port, or add NAME:${target} to x-provision.hosts`;
    note(
      "ports",
      `port ${target} stays inside the cluster${owner ? `, because ${taken}` : ""}; to open it, ${fix}`,
    );
    return closed;
  }
  const hint = isForIngress ? "; to be reached on 80 and 443, set x-provision.hosts" : "";
  if (owner) warn("ports.published", `${taken}, so another is assigned${hint}`);
  return assigned;
}

const isReserved = (port: number, { reservedPorts = [] }: Facts): boolean =>
  [...clusterPorts, ...reservedPorts].includes(port) || (port >= taskPorts[0] && port <= taskPorts[1]);

function declaredPorts({ service, image }: ServiceContext): readonly number[] {
  const mapped = (service.ports ?? []).map(({ target, protocol = "tcp" }) => `${target}/${protocol}`);
  return [...mapped, ...(service.expose ?? []), ...(image?.exposedPorts ?? [])].flatMap((text) => {
    const [, first, last = first] = /^(?:\d+:)?(\d{1,5})(?:-(\d{1,5}))?(?:\/tcp)?$/.exec(text) ?? [];
    return Array.from({ length: Number(last) - Number(first) + 1 }, (_, offset) => Number(first) + offset);
  });
}

/** Returns the names by which the other services reach this one. */
export function namesOf({ name, service, project }: ServiceContext): readonly string[] {
  const links = Object.values(project.model.services).flatMap(({ links = [] }) =>
    links.map((link) => link.split(":")),
  );
  const names = [
    name,
    service.container_name,
    service.hostname,
    ...Object.values(service.networks ?? {}).flatMap((network) => network?.aliases ?? []),
    ...links.map(([target, alias]) => (target === name ? alias : undefined)),
  ];
  return [...new Set(names.flatMap((one) => one?.toLowerCase() ?? []))];
}

/** Returns the text in which a service may name the addresses of others. */
function addressTextOf({ service, facts, project }: ServiceContext, mounts: readonly PlannedMount[]): string {
  const { environment = {}, command, entrypoint, configs = [] } = service;
  const variables = Object.entries(environment).map(([name, value]) => {
    const port = /HOST$/i.test(name)
      ? environment[name.replace(/HOST$/, "PORT").replace(/host$/, "port")]
      : undefined;
    return `=${value}${/^\d+$/.test(port ?? "") ? `:${port}` : ""}`;
  });
  const files = mounts.map(({ source }) =>
    source.kind === "upload" ? facts.paths.get(source.path)?.text : "",
  );
  const granted = configs.map(({ source }) => {
    const { content, file = "" } = project.model.configs?.[source] ?? {};
    return content ?? facts.paths.get(file)?.text;
  });
  return [...variables, ...(command ?? []), ...(entrypoint ?? []), ...files, ...granted].join("\n");
}

const anyOf = (names: readonly string[]): string => `(?:${names.map(RegExp.escape).join("|")})`;

function mentionedPorts(names: readonly string[], text: string): readonly number[] {
  // In postgres://db:1234@host, the number is a password.
  const explicit = new RegExp(`(?<![\\w.-])${anyOf(names)}:(\\d{1,5})(?!\\w|\\.\\d|[^\\s/,;]{0,200}@)`, "gi");
  const implied = new RegExp(`\\bhttp(s?)://${anyOf(names)}(?![\\w.:@-])`, "gi");
  return [
    ...[...text.matchAll(explicit)]
      .map(([, port]) => Number(port))
      .filter((port) => port > 0 && port < 65_536),
    ...[...text.matchAll(implied)].map(([, secure]) => (secure ? 443 : 80)),
  ];
}

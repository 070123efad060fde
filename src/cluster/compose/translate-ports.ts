/** Gives each service its ports and the names by which the others reach it. Pure. */
import { compact } from "../../base/data/compact.ts";
import type { JsonObject } from "../../base/data/json.ts";
import { defaultPorts } from "../../scheduler/default-ports.ts";
import { internalPortLabel } from "../../scheduler/internal-port-label.ts";
import { parentOf } from "../../scheduler/marathon/model/path-id.ts";
import { groupSuffixOf, vipsOf } from "../../scheduler/vip-labels.ts";
import { assignHosts } from "./assign-hosts.ts";
import type { PlannedMount } from "./plan-storage.ts";
import type { Port } from "./project.ts";
import type { Endpoint, ServiceContext } from "./translation.ts";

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
  const endpoints = open.map(({ target, published: range, protocol = "tcp" }, portIndex): Endpoint => {
    const published = Number.parseInt(range ?? "", 10) || undefined;
    const port = protocol === "udp" ? (published ?? target) : published && claim(context, published, owners);
    const hosts = hostsByIndex.get(portIndex) ?? [];
    return { service: name, appId, portIndex, protocol, containerPort: target, published, port, hosts };
  });
  const closed = [...new Set([...declaredPorts(context), ...mentionedPorts(names, text)])]
    .filter(
      (port) =>
        !endpoints.some(({ protocol, containerPort }) => protocol === "tcp" && containerPort === port),
    )
    .sort((a, b) => a - b)
    // A port is reachable without a mapping.
    .slice(0, Math.max(0, maxPorts - endpoints.length));
  const all = [
    ...endpoints,
    ...closed.map((containerPort) => ({ containerPort, protocol: "tcp", port: undefined })),
  ];
  if (all.length > maxPorts) {
    reject(
      "ports",
      `${all.length} ports exceed the limit of ${maxPorts}; list fewer, or use network_mode: host`,
    );
    return { mappings: [], endpoints: [] };
  }
  const suffix = groupSuffixOf(parentOf(appId));
  const mappings = all.map(({ containerPort, protocol, port = 0 }, index) => {
    const isRepeat = all
      .slice(0, index)
      .some((one) => one.containerPort === containerPort && one.protocol === protocol);
    const isUdp = protocol === "udp";
    const vips =
      isUdp || isRepeat ? [] : names.map((one, at) => [`VIP_${at}`, `/${one}${suffix}:${containerPort}`]);
    const isClosed = endpoints.length > 0 && index >= endpoints.length;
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

/** Returns the ports that are open to outside clients, TCP first. */
function publishedPorts({ service, warn, reject }: ServiceContext): readonly Port[] {
  const open = (service.ports ?? []).filter(
    ({ host_ip = "", protocol = "tcp", mode, target, published = target }) => {
      if (protocol !== "tcp" && protocol !== "udp") {
        reject("ports.protocol", `${protocol} is unsupported; use tcp or udp, or network_mode: host`);
        return false;
      }
      const isOpen = ["", "0.0.0.0", "::"].includes(host_ip);
      if (!isOpen)
        warn(
          "ports.host_ip",
          `a ${protocol.toUpperCase()} port that is bound to ${host_ip} is reachable only inside the cluster; to open it to everyone, remove the address`,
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
    },
  );
  // The same port may be listed for IPv4 and for IPv6.
  const unique = new Map(open.map((port) => [`${port.published}:${port.target}/${port.protocol}`, port]));
  return [...unique.values()].sort((a, b) => Number(a.protocol === "udp") - Number(b.protocol === "udp"));
}

/** Returns the port if it is free. A preview claims none, because production may need it. */
function claim(
  { appId, facts, settings, warn }: ServiceContext,
  port: number,
  owners: Map<number, string>,
): number | undefined {
  if (facts.previewId !== undefined) return undefined;
  const isReserved =
    [...clusterPorts, ...(facts.reservedPorts ?? [])].includes(port) ||
    (port >= taskPorts[0] && port <= taskPorts[1]);
  const owner = isReserved ? "the cluster" : owners.get(port);
  if (owner === undefined) owners.set(port, appId);
  else if (port === 80 && settings.hosts === undefined)
    warn(
      "ports.published",
      "the cluster's ingress uses port 80, so another is assigned; to be reached on 80 and 443, set x-provision.hosts",
    );
  else if (port !== 80)
    warn(
      "ports.published",
      `${owner} uses port ${port}, so another is assigned; the ingress also routes HTTP to the service's first published port`,
    );
  return owner === undefined ? port : undefined;
}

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

import { isPort } from "../../../base/http/is-port.ts";
import { defaultPorts } from "../../default-ports.ts";
import { likelySchemeOf } from "../../well-known-ports.ts";
import type { Problem } from "../problem.ts";
import { isInternalPort } from "../served-app.ts";
import { type AppPort, backendSettingsOf, haproxySafeAppId } from "./app-ports.ts";
import { frontendRules, httpBackendRules, tcpBackendRules } from "./connection-rules.ts";
import { detectedHttpRules, httpRouteTo, protocolSwitchRules } from "./detected-http.ts";
import type { HaproxyOptions, PoolView, ServiceView } from "./haproxy-view.ts";
import { httpRules, tcpRules } from "./label-rules.ts";

/** Ports of the services that share a node with the proxy. */
const defaultReservedPorts = [22, 2888, 3888, 8443, ...Object.values(defaultPorts)] as const;
const defaultTaskPorts = [[31_000, 32_000]] as const;
/**
 * The maximum number of service ports across all apps. At a reload, HAProxy passes every listener to its new worker.
 * With ten thousand listeners that fails, and no app is served.
 */
const maxServices = 4_000;

interface Service {
  readonly port: AppPort;
  readonly number: number;
  readonly name: string;
  readonly bind: string;
}

/** Plans each app's service ports, which listen on every node. An app that had a port keeps it. */
export function planServices(
  ports: readonly AppPort[],
  ownPorts: ReadonlySet<number>,
  options: HaproxyOptions,
  problems: Problem[],
): ServiceView[] {
  const reserved = new Set([...ownPorts, ...(options.reservedPorts ?? defaultReservedPorts)]);
  if (options.vips?.assigned.length) reserved.add(options.vips.listenPort);
  const services = ports
    .map((port) => serviceOf(published(withPassword(port), options)))
    .filter(({ number }) => number !== 0);
  const incumbents = services.filter(({ name }) => options.before?.has(`listen ${name}`));
  const holders = new Map<number, Service[]>();
  const served = new Set<Service>();
  for (const service of new Set([...incumbents, ...services])) {
    const others = holders.get(service.number) ?? [];
    const conflict = whyNotServed(service, { reserved, others, options });
    if (conflict === undefined) {
      served.add(service);
      holders.set(service.number, [...others, service]);
    } else {
      const what = `service port ${service.number} is unavailable: ${conflict.why}`;
      problems.push({
        app: service.port.app.id,
        what,
        isOfThisNode: conflict.isOfThisNode,
        port: conflict.port,
      });
    }
  }
  const { kept, dropped } = withinLimit([...served]);
  for (const [app, { length }] of Map.groupBy(dropped, ({ port }) => port.app.id)) {
    const what = `${length} service ports are unavailable: the cluster's limit is ${maxServices}`;
    problems.push({ app, what });
  }
  return services.filter((service) => kept.has(service)).map((service) => viewOf(service, options, problems));
}

/**
 * Applies `maxServices`, keeping every app's first port before any app's second. Ties go to the earlier entries, which
 * are the ports that are already served.
 */
function withinLimit(services: readonly Service[]) {
  const byIndex = services.toSorted((a, b) => a.port.index - b.port.index);
  return { kept: new Set(byIndex.slice(0, maxServices)), dropped: byIndex.slice(maxServices) };
}

/** A password needs HTTP mode. Only the cluster's own clients reach an app file's internal port, and they need none. */
function withPassword(port: AppPort): AppPort {
  const { app, definition, settings } = port;
  if (settings.auth === undefined) return port;
  const isExempt = isInternalPort(app, definition) && app.isComposeService !== true;
  return { ...port, settings: isExempt ? { ...settings, auth: undefined } : { ...settings, mode: "http" } };
}

function published(port: AppPort, { serviceAddress }: HaproxyOptions): AppPort {
  if (serviceAddress === undefined || port.settings.bindAddress !== "*") return port;
  return { ...port, settings: { ...port.settings, bindAddress: serviceAddress } };
}

export const servicePortOf = ({ settings, definition }: AppPort): number =>
  settings.port ?? definition.servicePort;

function serviceOf(port: AppPort): Service {
  const number = servicePortOf(port);
  return {
    port,
    number,
    bind: formatBindAddress(port.settings.bindAddress, number),
    name: `${haproxySafeAppId(port.app)}-${number}`,
  };
}

export const formatBindAddress = (address: string, port: number): string =>
  `${address.includes(":") ? `[${address}]` : address}:${port}`;

/** `transparent` lets HAProxy start even if the address has disappeared by then. */
export const bindOptionsOf = (address: string): string => (address === "*" ? "" : " transparent");

interface PortUsage {
  readonly reserved: ReadonlySet<number>;
  readonly others: readonly Service[];
  readonly options: HaproxyOptions;
}

interface NotServed {
  readonly why: string;
  readonly isOfThisNode?: boolean;
  readonly port?: number | undefined;
}

function whyNotServed({ number, bind, port }: Service, taken: PortUsage): NotServed | undefined {
  if (!isPort(number)) return { why: "invalid port number" };
  if (taken.reserved.has(number)) return { why: "it is reserved for the host's own services" };
  const ranges = taken.options.taskPorts ?? defaultTaskPorts;
  if (ranges.some(([first, last]) => number >= first && number <= last))
    return { why: "it is in the task port range (haproxy_task_ports)" };
  const holder = taken.others.find((other) => overlap(other.port, port));
  if (holder !== undefined) return { why: `app "${holder.port.app.id}" already uses it` };
  const why = taken.options.unbindable?.get(bind);
  const isOfThisNode = port.settings.bindAddress !== "*";
  return why === undefined ? undefined : { why, isOfThisNode, port: isOfThisNode ? undefined : number };
}

const overlap = (a: AppPort, b: AppPort): boolean =>
  a.app === b.app ||
  a.settings.bindAddress === b.settings.bindAddress ||
  [a, b].some(({ settings }) => settings.bindAddress === "*" || settings.bindAddress === "::");

const modeOf = ({ settings, definition }: AppPort): "http" | "tcp" =>
  settings.mode ??
  (settings.hosts.length > 0 || settings.isHttp2 === true || definition.healthPath !== undefined
    ? "http"
    : "tcp");

/** True for a published port of a Compose service that is in TCP mode by default and may speak HTTP. */
export function isHttpCandidate(port: AppPort): boolean {
  const { app, definition, settings } = port;
  if (app.isComposeService !== true || isInternalPort(app, definition) || settings.auth) return false;
  const isDefault =
    settings.mode === undefined && settings.certificate === undefined && modeOf(port) === "tcp";
  return isDefault && likelySchemeOf(definition.containerPort ?? 0) === "http";
}

export const httpBackendNameOf = (port: AppPort): string =>
  `app:${haproxySafeAppId(port.app)}:port-${servicePortOf(port)}`;

/** Before 2.4, HAProxy switches a connection from TCP to HTTP by other rules, so the port stays in TCP mode. */
function httpBackendOf(port: AppPort, options: HaproxyOptions): ServiceView["httpBackend"] {
  if (!isHttpCandidate(port) || !isHaproxyAtLeast(options, 2, 4)) return null;
  const name = httpBackendNameOf(port);
  if (!(options.httpVerdicts?.get(name) ?? options.before?.has(httpRouteTo(name)))) return null;
  return {
    ...withoutCookie(backendSettingsOf(port, name, detectedHttpRules(port.settings))),
    switchRules: protocolSwitchRules(name, port.settings),
  };
}

/** Cookies need HTTP. Over TCP, stickiness uses the client's address. */
const withoutCookie = (pool: PoolView): PoolView =>
  pool.cookie ? { ...pool, balance: "source", cookie: false } : pool;

/**
 * Returns the addresses that may send PROXY protocol headers to a port. In marathon-lb, an `accept-proxy` label lets
 * any client claim any address. Here that label trusts only loopback, and the operator must list other hosts.
 */
function trustedProxies(
  { app, index, settings }: AppPort,
  { proxyProtocolFrom = [] }: HaproxyOptions,
  problems: Problem[],
): readonly string[] {
  if (proxyProtocolFrom.length > 0 || settings.acceptsProxyProtocol !== true) return proxyProtocolFrom;
  const what = `label HAPROXY_${index}_BIND_OPTIONS accepts the PROXY protocol only from loopback; list your load balancers in haproxy_proxy_protocol_from`;
  problems.push({ app: app.id, what });
  return ["127.0.0.1", "::1"];
}

function tlsOptionsOf(port: AppPort): string {
  const { certificate, isHttp2 } = port.settings;
  if (certificate === undefined) return "";
  if (modeOf(port) === "http") return ` ssl crt ${certificate} alpn h2,http/1.1`;
  return ` ssl crt ${certificate}${isHttp2 === true ? " alpn h2" : ""}`;
}

function viewOf(
  { port, number, name, bind }: Service,
  options: HaproxyOptions,
  problems: Problem[],
): ServiceView {
  const mode = modeOf(port);
  const { settings } = port;
  const rules =
    mode === "http"
      ? [...httpBackendRules(settings), ...httpRules(port)]
      : [...tcpBackendRules(settings), ...tcpRules(port)];
  const pool = backendSettingsOf(port, name, rules);
  const bindOptions = `${bindOptionsOf(settings.bindAddress)}${tlsOptionsOf(port)}`;
  return {
    ...(mode === "tcp" ? withoutCookie(pool) : pool),
    port: number,
    bind,
    bindOptions,
    mode,
    frontendRules: frontendRules([settings], trustedProxies(port, options, problems)),
    hasTls: settings.certificate !== undefined,
    isHttp: mode === "http",
    repeatsReads: mode === "http" && canRetryReads(options),
    httpBackend: httpBackendOf(port, options),
  };
}

/** `retry-on` was added in HAProxy 2.0. */
export const canRetryReads = (options: HaproxyOptions): boolean => isHaproxyAtLeast(options, 2, 0);

export function isHaproxyAtLeast({ haproxyVersion }: HaproxyOptions, major: number, minor: number): boolean {
  const [ownMajor = 0, ownMinor = 0] = (haproxyVersion ?? "99.0").split(".").map(Number);
  return ownMajor > major || (ownMajor === major && ownMinor >= minor);
}

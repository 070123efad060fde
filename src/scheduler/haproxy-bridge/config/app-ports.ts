/** Selects the app ports that this node serves, each with its servers. */

import { createHash } from "node:crypto";
import { isPort } from "../../../base/http/is-port.ts";
import { reportIgnoredLabels } from "../labels/ignored-labels.ts";
import { type PortSettings, readPortSettings } from "../labels/port-labels.ts";
import { nodeProblem, type Problem, quoteForLog } from "../problem.ts";
import { isInternalPort, type ServedApp, type ServedInstance, type ServedPort } from "../served-app.ts";
import type { HaproxyOptions, PoolView, ServerView } from "./haproxy-view.ts";
import { haproxyHealthCheckOf, healthCheckHostAndSniOf } from "./health-checks.ts";

export interface AppPort {
  readonly app: ServedApp;
  readonly index: number;
  readonly definition: ServedPort;
  readonly settings: PortSettings;
  readonly servers: readonly ServerView[];
}

const idPattern = /^(\/[a-z0-9]([a-z0-9.-]*[a-z0-9])?)+$/;
const maxIdCharacters = 500;
const namePattern = /^[\w.-]{1,253}$/;
const ipv6Pattern = /^[0-9a-f]*:[0-9a-f:.]+$/i;
const serverNamePattern = /^[\w.:-]{1,200}$/;
const healthPathPattern = /^\/[\w/.~%+@:=&?-]{0,999}$/;
/** The maximum number of ports served per app, because each of them occupies a port on every node. */
const maxPortsOfApp = 100;
/**
 * The maximum number of virtual hosts per app. Each is a rule that HAProxy evaluates for every request to any app; ten
 * thousand took 8 ms per request.
 */
const maxHostsOfApp = 100;

/** Lists the ports that this node serves for `apps`, which must come from `validApps`. */
export function appPorts(
  apps: readonly ServedApp[],
  options: HaproxyOptions,
  problems: Problem[],
): readonly AppPort[] {
  return apps.flatMap((app) =>
    portsOf(app, options, (what, more) => problems.push({ app: app.id, what, ...more })),
  );
}

/** The apps whose ids are safe to write to a configuration file, in order of precedence. */
export function validApps(apps: readonly ServedApp[], problems: Problem[]): readonly ServedApp[] {
  const ids = new Set<string>();
  return apps.filter((app) => hasValidId(app, ids, problems)).sort(byDepthThenId);
}

function hasValidId({ id }: ServedApp, ids: Set<string>, problems: Problem[]): boolean {
  const isValid = idPattern.test(id) && id.length <= maxIdCharacters && !ids.has(id);
  if (isValid) ids.add(id);
  else
    problems.push(
      nodeProblem("an app is excluded from HAProxy", `invalid or duplicate app id: ${quoteForLog(id)}`),
    );
  return isValid;
}

const depth = ({ id }: ServedApp): number => id.split("/").length;
/**
 * Sorts apps with fewer path segments first, so that `/web` claims its DNS label and port before another team's
 * `/web/www` can.
 */
const byDepthThenId = (a: ServedApp, b: ServedApp): number =>
  depth(a) - depth(b) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);

type ReportProblem = (what: string, more?: Pick<Problem, "unknownHost">) => void;

function portsOf(app: ServedApp, options: HaproxyOptions, reportProblem: ReportProblem): AppPort[] {
  if (app.database !== undefined) return [];
  reportIgnoredLabels(app, reportProblem);
  if (app.ports.length > maxPortsOfApp)
    reportProblem(`HAProxy serves only the app's first ${maxPortsOfApp} ports`);
  let hostsLeft = maxHostsOfApp;
  const ports = app.ports.slice(0, maxPortsOfApp).map((definition, index) => {
    const settings = readPortSettings(app, index, hostsLeft, reportProblem);
    hostsLeft -= settings.hosts.length;
    return { app, index, definition, settings };
  });
  const wanted = ports
    .filter(
      ({ definition, settings }) => settings.isEnabled && definition.protocol.split(",").includes("tcp"),
    )
    .filter(({ settings }) => isInGroups(settings.groups, options.groups ?? []));
  if (!ports.some(({ settings }) => settings.isTooOpen))
    return wanted.map((port) => ({ ...port, servers: serversOf({ ...port, options, reportProblem }) }));
  reportProblem("HAProxy does not serve the app because a label that restricts access is invalid");
  // Keep the app's virtual hosts and paths, but with no servers. Otherwise its requests, and the passwords in them,
  // would be routed to another app.
  return wanted
    .filter(({ settings }) => settings.hosts.length > 0)
    .map((port) => ({
      ...port,
      settings: { ...port.settings, port: 0, certificate: undefined },
      servers: [],
    }));
}

const isInGroups = (own: readonly string[], wanted: readonly string[]): boolean =>
  wanted.length === 0 ||
  (wanted.includes("*") && own.length > 0) ||
  own.some((group) => wanted.includes(group));

interface Pool extends Omit<AppPort, "servers"> {
  readonly options: HaproxyOptions;
  readonly reportProblem: ReportProblem;
}

export const serversOf = (pool: Pool): readonly ServerView[] =>
  pool.app.instances
    .flatMap((instance) => serverOf(instance, pool))
    .sort((a, b) => (a.name < b.name ? -1 : 1));

function serverOf(
  instance: ServedInstance,
  { app, index, settings, options, reportProblem }: Pool,
): ServerView[] {
  const { id, host, ports, isHealthy, isLeaving = false } = instance;
  const port = ports[index];
  if (!serverNamePattern.test(id)) {
    reportProblem(`invalid instance id: ${quoteForLog(id)}`);
    return [];
  }
  if (port === undefined || !isPort(port) || !(namePattern.test(host) || ipv6Pattern.test(host))) {
    reportProblem(`instance "${id}" has no address for port ${index}: ${quoteForLog(host)}:${port}`);
    return [];
  }
  const name = `${id}:${port}`;
  // A new Marathon leader has run no health checks yet, so an unchecked instance that was served before stays served.
  const wasServed = options.before?.has(`server ${name}`) ?? false;
  // Removing the last instances at their first failed check would turn a brief failure into an outage.
  const isLastResort = wasServed && instance.mayRecover === true && !app.instances.some(canServe);
  if (app.hasHealthChecks && !(isHealthy ?? wasServed) && !isLastResort) return [];
  if (instance.isUnready === true && !wasServed) return [];
  const found = options.addresses === undefined ? host : options.addresses.get(host);
  if (found === undefined) {
    reportProblem(`instance "${id}" gets no traffic: cannot resolve its host "${host}"`, {
      unknownHost: host,
    });
    return [];
  }
  const address = `${ipv6Pattern.test(found) ? `[${found}]` : found}:${port}`;
  const cookie = createHash("sha256").update(name).digest("hex").slice(0, 16);
  const checkPort = settings.healthPortIndex === undefined ? undefined : ports[settings.healthPortIndex];
  const isChecked = checkPort !== undefined && isPort(checkPort);
  const checked = app.ports[settings.healthPortIndex ?? index] ?? app.ports[index];
  const checkNames = healthCheckHostAndSniOf(checked?.check, instance, isChecked ? checkPort : port);
  return [
    { name, address, cookie, checkPort: isChecked ? checkPort : null, ...checkNames, backup: isLeaving },
  ];
}

const canServe = ({ isHealthy, isUnready }: ServedInstance): boolean =>
  isHealthy === true && isUnready !== true;

export const haproxySafeAppId = ({ id }: ServedApp): string => id.slice(1).replaceAll("/", "_");

export const backendName = ({ app, index }: AppPort): string =>
  index === 0 ? `app:${haproxySafeAppId(app)}` : `app:${haproxySafeAppId(app)}:${index}`;

/** Whether the ingress routes to this port by the app's id: an app's first port, unless it is internal or a Compose service's. */
export const isRoutedById = (port: AppPort, at: number, ports: readonly AppPort[]): boolean =>
  ports[at - 1]?.app !== port.app &&
  port.app.isComposeService !== true &&
  !isInternalPort(port.app, port.definition);

/** Builds the settings that an ingress backend and a service port's `listen` section have in common. */
export function backendSettingsOf(port: AppPort, name: string, rules: readonly string[]): PoolView {
  const { settings, app, index } = port;
  const checked = app.ports[settings.healthPortIndex ?? index] ?? port.definition;
  const { healthPath = "", healthTimeoutS = 0, isHealthUnproven } = checked;
  return {
    name,
    app: app.id,
    balance: settings.balance,
    cookie: settings.isSticky,
    healthPath: isHealthUnproven !== true && healthPathPattern.test(healthPath) ? healthPath : null,
    // Use the timeout of Marathon's health check, so that an app that Marathon considers healthy is served. Cap it at
    // 60 s, because clients do not wait longer than that.
    healthTimeoutS: Math.min(Math.max(healthTimeoutS, 2), 60),
    check: haproxyHealthCheckOf(checked, settings.isHttp2 === true),
    rules,
    servers: port.servers,
  };
}

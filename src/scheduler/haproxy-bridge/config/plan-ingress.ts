import { isIP } from "node:net";
import { appDnsLabel } from "../../ingress-host-names.ts";
import type { AppHost } from "../certificates/certificate-orders.ts";
import type { Problem } from "../problem.ts";
import { apiOwner, apiRoute } from "./api-backend.ts";
import { type AppPort, backendName, isRoutedById } from "./app-ports.ts";
import type { HaproxyOptions, IngressView, Route } from "./haproxy-view.ts";
import { certificateHostCondition, hostCondition } from "./label-rules.ts";
import { isHaproxyAtLeast } from "./plan-services.ts";

interface IngressRequest {
  readonly port: number;
  readonly certificates: string | null;
  readonly certifiedHosts: readonly string[];
  readonly ports: readonly AppPort[];
  readonly options: HaproxyOptions;
}

export interface IngressPlan {
  readonly view: IngressView;
  /** The full host names that route to apps. */
  readonly hosts: readonly AppHost[];
}

/** A route for one host name in a port's VHOST label, with the paths that the port requests. */
interface HostRoute extends Route {
  readonly host: string;
  readonly settings: AppPort["settings"];
  /** The port has a server that is not draining. */
  readonly serves: boolean;
  readonly successors: AppPort["app"]["successors"];
}

export function planIngress(request: IngressRequest, problems: Problem[]): IngressPlan {
  const { port, certificates, certifiedHosts, ports, options } = request;
  const { before, acmeThumbprint, acmeDomain, api } = options;
  // When two apps request the same route, the app that already had it keeps it. The order of the output must not depend
  // on which routes existed before, or haproxy.cfg would change again in the next sync.
  const existedBefore = ({ backend, condition }: Route): boolean =>
    before?.has(`use_backend ${backend} if ${condition}`) === true;
  const incumbentsFirst = <T extends Route>(routes: readonly T[]): readonly T[] => [
    ...new Set([...routes.filter(existedBefore), ...routes]),
  ];
  const { reserved = [], free = [] } = Object.groupBy(ports.flatMap(hostRoutes), ({ host }) =>
    host === api?.host ? "reserved" : "free",
  );
  for (const { app, host } of reserved)
    problems.push({
      app,
      what: `${host} is reserved for Marathon's API (${apiOwner}); choose another host name`,
    });
  const requested = withoutIdle(free, existedBefore).sort(byPrecedence);
  const shadowed = shadowedRoutes(incumbentsFirst(requested).toSorted(byPrecedence), existedBefore, problems);
  const labelled = ports.filter(isRoutedById).map(labelRoute);
  const labels = labelHolders(incumbentsFirst(labelled), problems);
  const hosts = requested.filter(
    (route) => !shadowed.has(route) && !isPrematureOverride(route, labels, existedBefore),
  );
  const isWildcard = ({ host }: HostRoute): boolean => host.startsWith("*.");
  const routes: readonly Route[] = [
    ...(api === undefined ? [] : [apiRoute(api.host)]),
    ...hosts.filter((route) => !isWildcard(route)),
    // Apps' default host names precede wildcards, so a wildcard matches only names that no other app has.
    ...labelled.filter((route) => labels.get(route.condition) === route),
    // The narrower domain comes first regardless of weight, because the wider one would shadow it.
    ...hosts.filter(isWildcard).sort((a, b) => b.host.split(".").length - a.host.split(".").length),
  ];
  const below = (port: AppPort): AppHost[] =>
    acmeDomain === undefined || labels.get(labelRoute(port).condition)?.app !== port.app.id
      ? []
      : [{ host: `${appDnsLabel(port.app.id)}.${acmeDomain}`, app: port.app.id }];
  const named = [
    ...(api === undefined ? [] : [{ host: api.host, app: apiOwner }]),
    ...hosts.map(({ host, app }) => ({ host, app })),
    ...ports.filter(isRoutedById).flatMap(below),
  ];
  return {
    view: {
      port,
      certificates,
      certified: certifiedHosts.map(certificateHostCondition),
      acmeThumbprint: acmeThumbprint !== undefined && isHaproxyAtLeast(options, 2, 2) ? acmeThumbprint : null,
      routes: routes.map(({ condition, backend, app }) => ({ condition, backend, app })),
    },
    // If several apps share a host name with different paths, list the name once, under the first app.
    hosts: [...Map.groupBy(named.filter(isPublicName), ({ host }) => host).values()].flatMap(
      ([first]) => first ?? [],
    ),
  };
}

/** True for names that a CA certifies: no wildcards, IP addresses or names without a domain. */
const isPublicName = ({ host }: AppHost): boolean =>
  /^([a-z0-9-]{1,63}[.])+[a-z0-9-]{2,63}$/.test(host) && isIP(host) === 0;

function hostRoutes(port: AppPort): HostRoute[] {
  const { hosts, paths } = port.settings;
  const flag = paths?.ignoresCase ? "-i " : "";
  const path = paths === undefined ? "" : ` { path_beg ${flag}${paths.prefixes.join(" ")} }`;
  return [...new Set(hosts)].map((host) => ({
    host,
    settings: port.settings,
    serves: port.servers.some(({ backup }) => !backup),
    successors: port.app.successors,
    condition: `${hostCondition(host)}${path}`,
    backend: backendName(port),
    app: port.app.id,
  }));
}

/**
 * Drops two kinds of route that have no servers:
 * - A suspended app's route, if an app that it depends on (directly or by group) requests the same route. This is how a
 *   blue-green deployment hands traffic to the new app.
 * - A new route that would take part of another app's route, until the new route's app has an instance.
 */
function withoutIdle(routes: readonly HostRoute[], existedBefore: (route: Route) => boolean): HostRoute[] {
  const ofHost = Map.groupBy(routes, ({ host }) => host);
  const givesWay = (route: HostRoute, other: HostRoute): boolean =>
    covers(route, other)
      ? other.serves && route.successors?.some((heir) => `${other.app}/`.startsWith(`${heir}/`)) === true
      : !existedBefore(route) && existedBefore(other) && !route.settings.isTooOpen;
  return routes.filter(
    (route) =>
      route.serves ||
      !ofHost
        .get(route.host)
        ?.some((other) => other.app !== route.app && covers(other, route) && givesWay(route, other)),
  );
}

const longestPath = ({ settings }: HostRoute): number =>
  Math.max(0, ...(settings.paths?.prefixes ?? []).map((prefix) => prefix.length));
const byPrecedence = (a: HostRoute, b: HostRoute): number =>
  b.settings.weight - a.settings.weight || longestPath(b) - longestPath(a);

/**
 * Returns the routes that are shadowed. HAProxy uses the first matching route, so one that an earlier route covers has
 * no effect. Also, a new route may not take over all of another app's route, even with a higher weight or the path "/".
 */
function shadowedRoutes(
  routes: readonly HostRoute[],
  existedBefore: (route: Route) => boolean,
  problems: Problem[],
): ReadonlySet<HostRoute> {
  const shadowed = new Set<HostRoute>();
  for (const group of Map.groupBy(routes, ({ host }) => host).values()) {
    for (const [at, route] of group.entries()) {
      const loses = (other: HostRoute): boolean =>
        !existedBefore(route) && existedBefore(other) && other.app !== route.app && covers(route, other);
      const first =
        group.slice(0, at).find((other) => !shadowed.has(other) && covers(other, route)) ??
        group.slice(at + 1).find(loses);
      if (first === undefined) continue;
      shadowed.add(route);
      // In a blue-green deployment, the suspended old app keeps the route unless it declares a dependency on the new
      // app.
      const isInTheWay = first.successors !== undefined && !first.serves && route.serves;
      problems.push(
        isInTheWay
          ? {
              app: first.app,
              what: `the app is suspended but still holds ${route.host}, which app "${route.app}" requests`,
            }
          : {
              app: route.app,
              what: `${route.host} is routed to app "${first.app}" instead, which has precedence`,
            },
      );
    }
  }
  return shadowed;
}

const everyPath = { ignoresCase: true, prefixes: ["/"] };

function covers({ settings: first }: HostRoute, { settings: second }: HostRoute): boolean {
  const { ignoresCase, prefixes } = first.paths ?? everyPath;
  const others = second.paths ?? everyPath;
  if (prefixes.includes("/")) return true;
  if (others.ignoresCase && !ignoresCase) return false;
  const asSeen = (path: string): string => (ignoresCase ? path.toLowerCase() : path);
  return others.prefixes.every((path) => prefixes.some((prefix) => asSeen(path).startsWith(asSeen(prefix))));
}

const labelCondition = (label = ""): string => `{ var(txn.label) -m str ${label} }`;

const labelRoute = (port: AppPort): Route => ({
  condition: labelCondition(appDnsLabel(port.app.id)),
  backend: backendName(port),
  app: port.app.id,
});

function labelHolders(routes: readonly Route[], problems: Problem[]): ReadonlyMap<string, Route> {
  const holders = new Map<string, Route>();
  for (const route of routes) {
    const holder = holders.get(route.condition);
    if (holder === undefined) holders.set(route.condition, route);
    else
      problems.push({
        app: route.app,
        what: `its default host name is already used by app "${holder.app}"; set HAPROXY_0_VHOST or rename the app`,
      });
  }
  return holders;
}

/** True if `route` would take over another app's default host name before it has an instance to serve requests. */
function isPrematureOverride(
  route: HostRoute,
  labels: ReadonlyMap<string, Route>,
  existedBefore: (route: Route) => boolean,
): boolean {
  const own = labels.get(labelCondition(route.host.split(".")[0]));
  if (own === undefined || own.app === route.app || route.serves) return false;
  return (
    (route.settings.paths ?? everyPath).prefixes.includes("/") && existedBefore(own) && !existedBefore(route)
  );
}

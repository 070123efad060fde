/** Gives a preview its own host names in place of production's. Pure. */
import { hash } from "node:crypto";
import { appDnsLabel, requestedVhosts } from "../../../scheduler/ingress-host-names.ts";
import { likelySchemeOf } from "../../../scheduler/well-known-ports.ts";
import type { Endpoint, Translation } from "../translation.ts";
import { labelsOf } from "./app-fields.ts";

export interface PreviewRoute extends Endpoint {
  /** The preview's host name for this port. `hosts` has production's. */
  readonly host: string;
}

/**
 * Returns a route for each published port that has a host name or may speak HTTP. Ports that share a host name in
 * production, under different paths, share one in the preview.
 */
export function previewRoutes({ endpoints, group }: Translation, domain: string): readonly PreviewRoute[] {
  const routed = endpoints.flatMap((endpoint) => {
    const labels = labelsOf(group.apps.find(({ id }) => id === endpoint.appId));
    const own = Object.entries(labels).filter(([name]) => name.startsWith(`HAPROXY_${endpoint.portIndex}_`));
    const requested = requestedVhosts(Object.fromEntries(own));
    if (requested.length === 0 && likelySchemeOf(endpoint.containerPort) !== "http") return [];
    return {
      ...endpoint,
      hosts: requested.map(({ host }) => host),
      hasPath: requested.some(({ path }) => path !== "/"),
    };
  });
  return routed.map(({ hasPath, ...endpoint }) => {
    const root = routed.find(
      (one) => !one.hasPath && one.hosts.some((host) => endpoint.hosts.includes(host)),
    );
    const first = routed.find((one) => one.hosts.some((host) => endpoint.hosts.includes(host)));
    const { appId, containerPort } = (hasPath ? (root ?? first) : undefined) ?? endpoint;
    const isFirstPort = routed.find((one) => one.appId === appId)?.containerPort === containerPort;
    return { ...endpoint, host: `${dnsLabel(isFirstPort ? appId : `${appId}-${containerPort}`)}.${domain}` };
  });
}

/** The label is the app's default one, because any other could be the default of a production app, and would override it. */
function dnsLabel(appId: string): string {
  const label = appDnsLabel(appId);
  return label.length <= 63 ? label : `${label.slice(0, 54)}-${hash("sha256", appId).slice(0, 8)}`;
}

/** Replaces production's host names where `text` uses them as an address, as in a URL or a list of names. */
export const withPreviewHosts = (text: string, routes: readonly PreviewRoute[]): string =>
  routes
    .flatMap(({ hosts, host }) => hosts.filter((one) => one.includes(".")).map((one) => [one, host] as const))
    .reduce(
      (result, [from, to]) =>
        result.replaceAll(new RegExp(`(?<=^|//|[\\s,])${RegExp.escape(from)}(?![\\w.@-])`, "gi"), to),
      text,
    );

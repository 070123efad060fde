/** Lists the URLs at which outside clients reach a deployed app's ports. Pure. */
import { isIPv6 } from "node:net";
import { appDnsLabel, requestedVhosts } from "./ingress-host-names.ts";
import { previewLabel } from "./preview-label.ts";
import type { Ingress } from "./traffic-report.ts";
import { likelySchemeOf } from "./well-known-ports.ts";

export interface RoutedApp {
  readonly id: string;
  readonly labels: Readonly<Record<string, unknown>>;
  readonly ports: readonly number[];
  readonly tasks?: readonly { readonly host: string; readonly ports: readonly number[] }[] | undefined;
}

export interface PublishedPort {
  readonly portIndex: number;
  readonly protocol: string;
  readonly containerPort: number;
}

export interface ClusterEntrance {
  /** Undefined if no ingress runs, as in `provision standalone`. */
  readonly ingress: Ingress | undefined;
  /** The name or address by which this machine reaches a host of the cluster, if known. */
  readonly address: string | undefined;
}

export interface AppUrl {
  readonly url: string;
  readonly note?: string;
}

const schemeOf = ({ protocol, containerPort }: PublishedPort): string =>
  protocol === "udp" ? protocol : likelySchemeOf(containerPort);

/** `app` must include its tasks. Host names come first. */
export function appUrls(
  app: RoutedApp,
  port: PublishedPort,
  { ingress, address }: ClusterEntrance,
): AppUrl[] {
  const at = (host: string, number: number | undefined): AppUrl => ({
    url: `${schemeOf(port)}://${isIPv6(host) ? `[${host}]` : host}:${number}`,
  });
  // A preview's ports are closed, so only its own host names lead to it.
  if (ingress !== undefined && previewLabel in app.labels)
    return hostNamesOf(app, port, { ...ingress, acme: undefined }).map((name) => namedUrl(name, ingress));
  if (ingress === undefined || port.protocol === "udp")
    return (app.tasks ?? []).map(({ host, ports }) => at(host, ports[port.portIndex]));
  return [
    ...hostNamesOf(app, port, ingress).map((name) => namedUrl(name, ingress)),
    at(ingress.serviceAddress ?? address ?? ingress.host, app.ports[port.portIndex]),
  ];
}

type HostName = ReturnType<typeof requestedVhosts>[number];

function hostNamesOf({ id, labels }: RoutedApp, port: PublishedPort, { acme }: Ingress): HostName[] {
  const own = Object.entries(labels).filter(([name]) => name.startsWith(`HAPROXY_${port.portIndex}_`));
  const requested = requestedVhosts(Object.fromEntries(own)).filter(({ host }) => !host.startsWith("*"));
  const hasDefault = acme?.domain !== undefined && port.portIndex === 0 && schemeOf(port) === "http";
  return requested.length === 0 && hasDefault
    ? [{ host: `${appDnsLabel(id)}.${acme.domain}`, path: "/" }]
    : requested;
}

function namedUrl({ host, path }: HostName, { port, certifiedHosts, acme }: Ingress): AppUrl {
  // The label may list several paths.
  const prefix = path.split(/[\s,]+/).find((word) => /^\/./.test(word)) ?? "";
  if (certifiedHosts.includes(host) || certifiedHosts.includes(host.replace(/^[^.]+/, "*")))
    return { url: `https://${host}${prefix}` };
  const url = `http://${host}${port === 80 ? "" : `:${port}`}${prefix}`;
  return acme === undefined ? { url } : { url, note: "redirects to HTTPS once its certificate is issued" };
}

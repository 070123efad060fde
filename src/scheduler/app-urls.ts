/** Lists the URLs at which outside clients reach a Compose service's ports. Pure. */
import { isIPv6 } from "node:net";
import { parseBooleanLabel } from "./boolean-label.ts";
import { requestedVhosts } from "./ingress-host-names.ts";
import { portLabel } from "./port-access.ts";
import { previewLabel } from "./preview-label.ts";
import type { Ingress } from "./traffic-report.ts";
import { likelySchemeOf } from "./well-known-ports.ts";

export interface RoutedApp {
  readonly id: string;
  readonly labels: Readonly<Record<string, unknown>>;
  readonly ports: readonly number[];
  /** The host names that another project also has, and that may lead there. */
  readonly sharedHosts?: readonly string[];
  readonly tasks?: readonly { readonly host: string; readonly ports: readonly number[] }[] | undefined;
}

export interface PublishedPort {
  readonly portIndex: number;
  readonly protocol: string;
  readonly containerPort: number;
  /** Only its host names lead to it. */
  readonly isInternal?: boolean | undefined;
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
  if (ingress === undefined || (port.protocol === "udp" && !(previewLabel in app.labels)))
    return (app.tasks ?? []).map(({ host, ports }) => at(host, ports[port.portIndex]));
  const label = (name: string): string => portLabel(app.labels, port.portIndex, name);
  if (parseBooleanLabel(label("ENABLED")) === false) return [];
  const named = hostNamesOf(app, port).map((name) => namedUrl(name, ingress));
  // A preview's ports are closed, so only its own host names lead to it.
  if (port.isInternal || previewLabel in app.labels) return named;
  const number = Number(label("PORT")) || app.ports[port.portIndex];
  return [...named, at(ingress.serviceAddress ?? address ?? ingress.host, number)];
}

type HostName = ReturnType<typeof requestedVhosts>[number];

function hostNamesOf({ labels, sharedHosts = [] }: RoutedApp, port: PublishedPort): HostName[] {
  const own = Object.entries(labels).filter(([name]) => name.startsWith(`HAPROXY_${port.portIndex}_`));
  return requestedVhosts(Object.fromEntries(own)).filter(
    ({ host }) => !host.startsWith("*") && !sharedHosts.includes(host),
  );
}

function namedUrl({ host, path }: HostName, { port, certifiedHosts, acme }: Ingress): AppUrl {
  // The label may list several paths.
  const prefix = path.split(/[\s,]+/).find((word) => /^\/./.test(word)) ?? "";
  if (certifiedHosts.includes(host) || certifiedHosts.includes(host.replace(/^[^.]+/, "*")))
    return { url: `https://${host}${prefix}` };
  const url = `http://${host}${port === 80 ? "" : `:${port}`}${prefix}`;
  return acme === undefined ? { url } : { url, note: "redirects to HTTPS once its certificate is issued" };
}

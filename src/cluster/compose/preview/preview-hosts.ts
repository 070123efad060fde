/** Gives a preview its own host names in place of production's. Pure. */
import { hash } from "node:crypto";
import { unescape as decodeUrl } from "node:querystring";
import { appDnsLabel, requestedVhosts } from "../../../scheduler/ingress-host-names.ts";
import { groupSuffixOf, vipDomains } from "../../../scheduler/vip-labels.ts";
import { likelySchemeOf } from "../../../scheduler/well-known-ports.ts";
import type { Project } from "../project.ts";
import { idSegment } from "../translate-project.ts";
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

/** A name and its port. Either may be escaped for a URL, a regular expression or JSON. */
const address =
  /(?<=^|%[\da-f]{2}|\\[nrt]|[^\w%-])(?<![\w-]\\{0,2}\.|\\(?=[nrt]))([\w-]{1,63}(?:(?:\\{0,2}\.|%2e)[\w-]{1,63}){0,20})(?![\w@-]|%40)(?:(\.?(?::|%3a)|[;,\s]{1,9}-{0,2}port[= ])(\d{1,5})(?![\w@]))?/gi;

interface Address {
  readonly host: string;
  readonly port: number | undefined;
  /** The text before it, without URL encoding. */
  readonly before: string;
}

/** Calls `change` for each address in `text` that is not a mail address. It returns a new host and port, if any. */
function mapAddresses(
  text: string,
  change: (found: Address) => readonly [string, number | undefined] | undefined,
): string {
  return text.replaceAll(
    address,
    (whole, name: string, separator: string | undefined, port: string | undefined, at: number) => {
      if (port === undefined && !/\.|%2e/i.test(name)) return whole;
      const before = decodeUrl(text.slice(Math.max(0, at - 300), at)).replaceAll("\\/", "/");
      const hasPath = /^(?:\/|:[\w/])/.test(text.slice(at + name.length, at + name.length + 2));
      const isLogin = hasPath || /\/\/[^\s/"',]*@$/.test(before);
      if (before.endsWith("@") && (!isLogin || /^:[^\s/@,;]*@/.test(text.slice(at + name.length, at + 500))))
        return whole;
      const host = decodeUrl(name).replaceAll("\\", "").toLowerCase();
      const [newHost, newPort] =
        change({ host, port: port === undefined ? undefined : Number(port), before }) ?? [];
      return newHost === undefined
        ? whole
        : newHost + (newPort === undefined ? "" : `${separator}${newPort}`);
    },
  );
}

export function addressesIn(text: string): readonly Address[] {
  const found: Address[] = [];
  mapAddresses(text, (one) => void found.push(one));
  return found;
}

export const isServedBy = (hosts: readonly string[], host: string): boolean =>
  host.includes(".") &&
  hosts.some((one) => one === host || (one.startsWith("*.") && host.endsWith(one.slice(1))));

/** Matches the end of the full names of production's services, before the domain. */
export const vipSuffix = ({ model }: Project): RegExp =>
  new RegExp(`\\.${idSegment(model.name)}(?=\\.(?:${vipDomains.map(RegExp.escape).join("|")})$)`);

/** Returns a function that replaces production's addresses with the preview's. */
export function hostReplacer(
  project: Project,
  routes: readonly PreviewRoute[],
  { id, ingressPort }: { readonly id: string; readonly ingressPort: number },
): (text: string) => string {
  const vip = vipSuffix(project);
  const published = Object.entries(project.model.services).flatMap(([service, { ports = [] }]) =>
    ports.map(({ target, published }) => ({ service, target, port: Number(published) })),
  );
  return (text) =>
    mapAddresses(text, ({ host, port, before }) => {
      if (vip.test(host)) return [host.replace(vip, groupSuffixOf(id)), port];
      const route = routes.find(
        ({ hosts }) =>
          (host.includes(".") && hosts.includes(host)) ||
          (before.endsWith("*.") && hosts.includes(`*.${host}`)),
      );
      if (route === undefined) return undefined;
      // A published port is open under every name of the cluster, so it alone selects the service.
      const open = port === 80 || port === 443 ? undefined : published.find((one) => one.port === port);
      if (open === undefined) return [route.host, port];
      const to = routes.find(
        ({ service, containerPort }) => service === open.service && containerPort === open.target,
      );
      if (to === undefined) return [open.service, open.target];
      const [, scheme, secure] = /(http|ws)(s?):\/\/(?:[^\s/]*@)?$/i.exec(before) ?? [];
      return [to.host, secure || (scheme && ingressPort === 80) ? undefined : ingressPort];
    });
}

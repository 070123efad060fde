/** Decides to which published port each name in `x-provision.hosts` leads. Pure. */
import { likelySchemeOf } from "../../scheduler/well-known-ports.ts";
import type { Port } from "./project.ts";
import type { ServiceContext } from "./translation.ts";

const key = "x-provision.hosts";
/** These labels limit what the first port's host names expose, so the names must not move to another port. */
const restrictingLabel = /^HAPROXY_0_(?:AUTH|BACKEND_NETWORK_ALLOWED_ACL|PATH)$/;

/** Returns the host names by index in `published`, which lists the TCP ports first. */
export function assignHosts(
  context: ServiceContext,
  published: readonly Port[],
): ReadonlyMap<number, readonly string[]> {
  const { settings, reject } = context;
  const ports = published.filter(({ protocol }) => protocol !== "udp");
  if (settings.hosts !== undefined && ports.length === 0)
    reject(key, 'needs a published TCP port; add one, as in ports: ["8000"]');
  const assigned = new Map<number, readonly string[]>();
  if (settings.hosts === undefined || ports.length === 0) return assigned;
  const indexes = new Map<string, number>();
  let defaultIndex: number | undefined;
  for (const entry of settings.hosts) {
    const [host = "", port] = entry.split(":");
    if (port === undefined) defaultIndex ??= httpPortIndex(context, ports, host);
    const index =
      port === undefined ? (defaultIndex ?? 0) : ports.findIndex(({ target }) => target === Number(port));
    const targets = [...new Set(ports.map(({ target }) => target))].join(", ");
    if (index === -1) reject(key, `${entry} names no published container port; use one of ${targets}`);
    else if ((indexes.get(host.toLowerCase()) ?? index) !== index)
      reject(key, `${host} leads to two ports; list it once`);
    else assigned.set(index, [...(assigned.get(index) ?? []), host]);
    if (index !== -1) indexes.set(host.toLowerCase(), index);
  }
  return assigned;
}

export const writtenLabelsOf = ({
  service,
  settings,
}: ServiceContext): Readonly<Record<string, unknown>> => ({
  ...service.deploy?.labels,
  ...settings.labels,
});

export const mayBeHttp = ({ target, app_protocol = likelySchemeOf(target) }: Port): boolean =>
  !["ssh", "tcp", "tls", "https"].includes(app_protocol.toLowerCase()) && likelySchemeOf(target) === "http";

function httpPortIndex(context: ServiceContext, ports: readonly Port[], host: string): number {
  const declared = ports.findIndex(({ app_protocol }) => app_protocol?.toLowerCase() === "http");
  const index = declared === -1 ? ports.findIndex(mayBeHttp) : declared;
  const labels = Object.keys(writtenLabelsOf(context));
  const label = labels.find((name) => restrictingLabel.test(name));
  if (index === 0 || (index > 0 && label === undefined)) return index;
  const first = ports[0]?.target;
  context.warn(
    key,
    index === -1
      ? `${host} leads to container port ${first}, which does not usually speak plain HTTP; publish the HTTP port, or write ${host}:${first} if this is it`
      : `${host} leads to container port ${first}, because ${label} applies to that port; for port ${ports[index]?.target}, write ${host}:${ports[index]?.target} and rename the HAPROXY_0_ labels to HAPROXY_${index}_`,
  );
  return 0;
}

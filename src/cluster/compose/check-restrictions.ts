/** Rejects a service whose password or ACL one of its published ports would bypass. Pure. */
import {
  aclLabel,
  everyAddress,
  hasHostName,
  isRestrictedPort,
  portLabel,
} from "../../scheduler/port-access.ts";
import { likelySchemeOf } from "../../scheduler/well-known-ports.ts";
import { writtenLabelsOf } from "./assign-hosts.ts";
import type { Endpoint, ServiceContext } from "./translation.ts";

export function checkRestrictions(context: ServiceContext, endpoints: readonly Endpoint[]): void {
  const labels = writtenLabelsOf(context);
  // The labels may be on a port that stays closed.
  if (!context.service.ports?.some((_, index) => isRestrictedPort(labels, index))) return;
  for (const endpoint of endpoints) {
    const problem = problemOf(labels, endpoint);
    if (problem !== undefined) context.reject("ports", problem);
  }
}

function problemOf(
  labels: ReturnType<typeof writtenLabelsOf>,
  { portIndex, protocol, containerPort, hosts }: Endpoint,
): string | undefined {
  const label = (name: string): string => portLabel(labels, portIndex, name);
  const [auth, acl] = [`HAPROXY_${portIndex}_AUTH`, `HAPROXY_${portIndex}_${aclLabel}`];
  const leaveOpen = `to leave it open to everyone, set ${acl}: ${everyAddress}`;
  const isRestricted = isRestrictedPort(labels, portIndex);
  if (!isRestricted && (label(aclLabel) !== "" || (protocol === "tcp" && label("ENABLED") === "false")))
    return undefined;
  if (protocol === "udp")
    return `UDP port ${containerPort} cannot have the service's password or ACL; remove it from ports, or, ${leaveOpen}`;
  if (!isRestricted)
    return `port ${containerPort} would bypass the service's password or ACL; set ${auth} or ${acl} too, or remove it from ports; ${leaveOpen}`;
  const isHttp =
    hosts.length > 0 || hasHostName(labels, portIndex) || likelySchemeOf(containerPort) === "http";
  const mode = label("MODE").toLowerCase() || (isHttp ? "http" : "tcp");
  return label("AUTH") !== "" && mode === "tcp"
    ? `${auth} needs plain HTTP, and port ${containerPort} is served as TCP; use ${acl}, or set HAPROXY_${portIndex}_MODE: http`
    : undefined;
}

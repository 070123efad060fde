/** Clients that the routed network's rules stop. */

import { isInNetwork } from "../../../scheduler/ipv4.ts";
import { canReach, isInternalSet } from "../../../scheduler/network-set.ts";
import { everyGroup, linkLocalLabel } from "../../../scheduler/service-network.ts";
import { vipOwnerOf } from "../../../scheduler/vip-labels.ts";
import type { AppView } from "../../probe/daemons/marathon-view.ts";
import type { Mesh, StoppedConnection } from "../../probe/host/routed-network.ts";
import { appsOf, type CheckContext, detailedHosts } from "../check-context.ts";
import type { Finding } from "../finding.ts";
import { quoteUntrustedName } from "../untrusted-values.ts";
import { isClientSymptom } from "./unserved-names.ts";

/** A warning that becomes a failure, and the cause, if its client fails for no other known reason. */
type ClientFinding = Finding & { readonly subject: string };

export function withRoutedClientFindings(
  findings: readonly Finding[],
  context: CheckContext,
): readonly Finding[] {
  const apps = appsOf(context);
  const stopped = detailedHosts(context).flatMap(({ host, details: { routed } }) => {
    if (routed === undefined) return [];
    const place = { host, mesh: routed.mesh, apps };
    const blocked = routed.blocked.flatMap((one) => blockedFinding(one, place, context) ?? []);
    return [
      ...new Map(blocked.map((one) => [one.what, one])).values(),
      ...routed.stale.flatMap((one) => staleFinding(one, place, context) ?? []),
    ];
  });
  const blamed = new Set<Finding>();
  const explained = findings.map((finding) => {
    const causes = stopped.filter(({ subject }) => subject === finding.subject);
    if (causes.length === 0 || !isClientSymptom(finding, apps)) return finding;
    for (const cause of causes) blamed.add(cause);
    const after = causes.map(({ kind, subject }) => ({ kind, subject }));
    return { ...finding, after: [...(finding.after ?? []), ...after] };
  });
  return [
    ...explained,
    ...stopped.map((one): Finding => (blamed.has(one) ? { ...one, weight: "failure" } : one)),
  ];
}

/** The host that has recorded a connection. */
interface Place {
  readonly host: string;
  readonly mesh: Mesh;
  readonly apps: readonly AppView[];
}

/** Addresses outside the pool repeat on each host, and an instance may have taken over the address of an earlier one. */
const runningClientOf = ({ source, at }: StoppedConnection, { host, mesh, apps }: Place) =>
  apps.find(({ endpoints }) =>
    endpoints?.tasks.some(
      (task) => task.address === source && task.host === mesh.hosts[host]?.host && (task.stagedAt ?? 0) <= at,
    ),
  );

/** An app in a crash loop no longer has the instance that connected. */
function crashedClientOf({ group, at }: StoppedConnection, { host, mesh, apps }: Place): AppView | undefined {
  const crashed = apps.filter(
    ({ id, lastFailure: failure }) =>
      vipOwnerOf(id) === group && failure?.host === mesh.hosts[host]?.host && (failure?.at ?? 0) >= at,
  );
  return crashed.length === 1 ? crashed[0] : undefined;
}

function serverOf(
  { destination, port = 0, vip = "", owner }: StoppedConnection,
  { mesh, apps }: Place,
): AppView | undefined {
  const hostname = Object.values(mesh.hosts).find(({ address }) => address === destination)?.host;
  return (
    apps.find(({ id, vipNames }) => id === owner || vipNames?.includes(vip)) ??
    apps.find(({ endpoints }) =>
      endpoints?.tasks.some(
        ({ address, host, ports }) => address === destination || (host === hostname && ports.includes(port)),
      ),
    ) ??
    apps.find(({ endpoints }) => endpoints?.servicePorts.includes(port))
  );
}

function blockedFinding(
  connection: StoppedConnection,
  place: Place,
  { type }: CheckContext,
): ClientFinding | undefined {
  const client = runningClientOf(connection, place) ?? crashedClientOf(connection, place);
  const block = blockOf(connection, client, place);
  if (block === undefined) return undefined;
  const subject = client?.id ?? connection.group ?? connection.source;
  const name = client ? `app ${subject}` : `a container ${connection.group ? "of" : "at"} ${subject}`;
  const isPreview = place.apps.some(({ preview }) => preview !== undefined && preview === connection.group);
  return {
    kind: "client-blocked",
    weight: "warning",
    host: place.host,
    subject,
    what: `${block.rule} has blocked connections from ${name} to ${block.target} within the last hour`,
    why: "these connections time out",
    fix:
      isPreview && block.isForbiddenInPreview
        ? `${type("app deploy")}  # for the preview, after you remove its reference to ${block.target}`
        : `${type("app deploy")}  # if they are intended, first ${block.change}`,
  };
}

interface Block {
  readonly rule: string;
  readonly target: string;
  /** What would allow the connection. */
  readonly change: string;
  readonly isForbiddenInPreview?: boolean;
}

/** Returns undefined if the connection is allowed by now, because its record outlasts the block by up to an hour. */
function blockOf(
  connection: StoppedConnection,
  client: AppView | undefined,
  place: Place,
): Block | undefined {
  const { networkSet = "", usesLinkLocal } = client?.endpoints ?? {};
  const isLinkLocal = isInNetwork(connection.destination, "169.254.0.0/16");
  const server = isLinkLocal ? undefined : serverOf(connection, place);
  // Only "*" admits a container that is on no group's network.
  const group = connection.group ?? everyGroup;
  const admitted = server?.endpoints?.admitted ?? [];
  const isAdmitted =
    !isInternalSet(networkSet) && (admitted.includes(group) || admitted.includes(everyGroup));
  if (server !== undefined && vipOwnerOf(server.id) === group) {
    if (isAdmitted || canReach(networkSet, server.endpoints?.networkSet ?? "")) return undefined;
    return { rule: "network isolation", target: server.id, change: "give both services a common network" };
  }
  if (isInternalSet(networkSet))
    return {
      rule: "an internal network",
      target: "addresses outside it",
      change: "give the service a network that is not internal",
    };
  if (isLinkLocal && !usesLinkLocal) {
    const setting =
      client?.composeService === undefined ? `the label ${linkLocalLabel}` : "x-provision.linkLocal";
    return {
      rule: "the link-local rule",
      target: connection.destination,
      change: `set ${setting} to true`,
      isForbiddenInPreview: true,
    };
  }
  if (server === undefined || isAdmitted) return undefined;
  const change =
    server.composeService === undefined
      ? `add ${group} to the label PROVISION_ADMIT of ${server.id}`
      : `add ${JSON.stringify(group)} to x-provision.admit of the service ${server.composeService} in ${vipOwnerOf(server.id)}`;
  return { rule: "project isolation", target: server.id, change, isForbiddenInPreview: true };
}

function staleFinding(
  connection: StoppedConnection,
  place: Place,
  { type }: CheckContext,
): ClientFinding | undefined {
  const { destination, owner, at } = connection;
  const client = runningClientOf(connection, place);
  const tasks = place.apps.find(({ id }) => id === owner)?.endpoints?.tasks ?? [];
  // The rules also refuse the address of a service that is cut off and has not moved.
  if (tasks.some(({ address }) => address === destination)) return undefined;
  // Every client's open connections are reset right after the move.
  const startedAt = Math.min(...tasks.map(({ stagedAt = 0 }) => stagedAt));
  if (client === undefined || at < startedAt + reconnectMs) return undefined;
  return {
    kind: "client-address-stale",
    weight: "warning",
    host: place.host,
    subject: client.id,
    what: `app ${client.id} has connected to ${destination}, the address of ${owner} before it moved, within the last 10 minutes`,
    why: "these connections are refused; the app may have resolved the name only once",
    fix: type(`app restart ${quoteUntrustedName(client.id)}`),
  };
}

/** How long a client may take to look up a moved service again. Java caches a name for this long. */
const reconnectMs = 30_000;

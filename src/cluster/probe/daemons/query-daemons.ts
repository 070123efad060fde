/**
 * Queries a host's daemons through their APIs. Requests come from the host itself, because the ports may be closed to
 * other machines.
 */

import type { Duplex } from "node:stream";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import { NoForwardingError } from "../../../provisioning/transport/dial.ts";
import type { Session } from "../../../provisioning/transport/session.ts";
import { defaultPorts } from "../../../scheduler/default-ports.ts";
import { basicAuthorization, type HostIdentity, upgradeToTls } from "../../client/host-identity.ts";
import type { Service } from "../../services/services.ts";
import type {
  BlockedPort,
  HostReport,
  ProbeFailure,
  ServiceReport,
  ZooKeeperMode,
} from "../cluster-report.ts";
import { daemonUrl } from "../host/addresses.ts";
import type { HostSnapshot } from "../host/parse-snapshot.ts";
import type { ProbeDepth } from "../host/probe-script.ts";
import { queryMarathonView } from "./marathon-view.ts";
import { type MesosView, probedAgents, queryMesosView } from "./mesos-view.ts";
import { detectMtuProblem, detectPacketLoss } from "./packet-loss.ts";

export const defaultResponseTimeoutMs = 3_000;
/** How long a newly started daemon may take to respond. */
const startMs = 20_000;
const maxBodyBytes = 64 * 1024 * 1024;

export interface DaemonQueryContext {
  readonly services: readonly Service[];
  readonly depth: ProbeDepth;
  /** The names by which this host reaches the masters. */
  readonly masters: readonly string[];
  readonly isMaster: boolean;
  readonly withDatabases?: boolean | undefined;
  /** Returns the inventory's value for a port variable. */
  readonly portSetBy?: (variable: string) => number | undefined;
  readonly now: () => number;
  /** The timeout for each response. On a busy host, a healthy daemon may need more than the default. */
  readonly answerMs: number;
  /**
   * True in a large cluster, where the packet loss test is skipped: a dozen connections from each host would overload
   * the masters.
   */
  readonly isOneOfMany?: boolean;
}

type DaemonResults = Pick<HostReport, "trouble" | "services" | "zooKeeper" | "mesos" | "marathon"> & {
  readonly shutPorts: readonly BlockedPort[];
};

export async function queryDaemons(
  session: Session,
  hostSnapshot: HostSnapshot,
  around: DaemonQueryContext,
): Promise<DaemonResults> {
  const isRunning = (name: string): boolean =>
    hostSnapshot.services.some(({ service, state }) => service === name && state === "active");
  const ask = (service: string, port: number) =>
    daemonRequester(session, daemonUrl(hostSnapshot.addresses, service, port), hostSnapshot.identity, {
      credentials: service === "marathon" ? hostSnapshot.credentials : undefined,
      timeoutMs: around.answerMs,
    });
  const isDeep = around.depth !== "services";
  const askingMesos =
    isDeep && isRunning("mesos-master")
      ? queryMesosView(ask("mesos-master", defaultPorts.master), hostSnapshot.toHere, {
          withAllTasks: around.depth === "doctor",
        })
      : undefined;
  const checkPathsTo = async (masters: readonly Master[]): Promise<readonly BlockedPort[]> => {
    const checks = masters.map(async ({ name, address }) => {
      const host = address ?? name;
      const blocked = await Promise.all([
        around.depth === "doctor" ? findBlockedPorts(session, { host, address }, around) : [],
        isDeep && around.depth !== "status" && around.isMaster ? findBlockedPeers(session, host, around) : [],
      ]);
      return blocked.flat().map((each) => ({ ...each, host: name }));
    });
    return (await Promise.all(checks)).flat();
  };
  const masters = around.masters.map((name) => ({
    name,
    address: hostSnapshot.details.nodeNames?.get(name) ?? onlyAddressOf(name, hostSnapshot),
  }));
  const [services, zooKeeper, mesos, marathon, ofMasters, ofAgents = []] = await Promise.all([
    Promise.all(
      hostSnapshot.services.map((service) => withHealth(service, { ask, session, hostSnapshot, around })),
    ),
    around.isMaster ? queryZooKeeper(session, hostSnapshot, around.answerMs) : undefined,
    askingMesos,
    isDeep && isRunning("marathon")
      ? queryMarathonView(ask("marathon", defaultPorts.marathon), {
          toHere: hostSnapshot.toHere,
          hostname: hostSnapshot.addresses.get("marathon-hostname"),
          withWorkloads: around.depth === "doctor",
          withDatabases: around.withDatabases,
        })
      : undefined,
    checkPathsTo(masters.filter(({ address }) => address !== undefined)),
    around.depth === "doctor" ? askingMesos?.then((view) => findBlockedAgents(session, view, around)) : [],
  ]);
  // Check the masters without a resolved address last. sshd blocks during a DNS lookup, so concurrent requests would
  // appear to hang.
  const ofNames = await checkPathsTo(masters.filter(({ address }) => address === undefined));
  const shutPorts = [...ofMasters, ...ofNames, ...ofAgents];
  const isForbidden = around.isMaster && zooKeeper === undefined;
  return { ...(isForbidden && { trouble: noForwarding }), services, zooKeeper, mesos, marathon, shutPorts };
}

interface Master {
  readonly name: string;
  readonly address: string | undefined;
}

/**
 * Returns the master's address as this host just resolved it. Undefined if there are several, since any one might be
 * the right one.
 */
function onlyAddressOf(master: string, { details }: HostSnapshot): string | undefined {
  const [address, other] = details.names.find(({ name }) => name === master)?.addresses ?? [];
  return other === undefined ? address : undefined;
}

const noForwarding: ProbeFailure = {
  kind: "silent",
  said: "querying its daemons needs SSH TCP forwarding or bash, and the host provides neither",
  advice: "in the host's sshd_config, set AllowTcpForwarding local and remove DisableForwarding",
};

/**
 * The fraction of the timeout allowed for connecting within the cluster. A host that is down must not use up the time
 * for other checks.
 */
const connectShare = 1 / 3;

/**
 * Queries another master's daemons from this master, which has the same ports and passwords. Fields are undefined if a
 * daemon does not respond.
 */
export async function queryOtherMaster(
  session: Session,
  snapshot: HostSnapshot,
  {
    host: name,
    timeoutMs,
    depth,
    withDatabases,
  }: { readonly host: string; readonly timeoutMs: number } & Partial<
    Pick<DaemonQueryContext, "depth" | "withDatabases">
  >,
): Promise<Pick<HostReport, "zooKeeper" | "mesos" | "marathon">> {
  const host = snapshot.details.nodeNames?.get(name) ?? name;
  const addresses = new Map([...snapshot.addresses, ["mesos-master-ip", host]]);
  const { failedBy } = await session.tcp({
    host,
    port: zooKeeperPort(snapshot),
    timeoutMs: timeoutMs * connectShare,
  });
  if (failedBy === "timeout") return {};
  const ask = (service: string, port: number, credentials?: string): DaemonRequest =>
    daemonRequester(session, daemonUrl(addresses, service, port), snapshot.identity, {
      credentials,
      timeoutMs,
    });
  const [mode, mesos, marathon] = await Promise.all([
    queryZooKeeper(session, snapshot, timeoutMs, host),
    queryMesosView(ask("mesos-master", defaultPorts.master), snapshot.toHere),
    queryMarathonView(ask("marathon", defaultPorts.marathon, snapshot.credentials), {
      toHere: snapshot.toHere,
      hostname: host,
      withWorkloads: depth === "doctor",
      withDatabases,
    }),
  ]);
  return { zooKeeper: mode === "none" ? undefined : mode, mesos, marathon };
}

export type DaemonRequest = (path: string, body?: string) => Promise<HttpResponse>;

interface RequestOptions {
  readonly credentials?: string | undefined;
  readonly timeoutMs?: number;
}

/** Returns a function that sends requests to a daemon from the session's host. */
export const daemonRequester =
  (
    session: Session,
    url: string,
    tls: HostIdentity | undefined,
    { credentials, timeoutMs = defaultResponseTimeoutMs }: RequestOptions = {},
  ): DaemonRequest =>
  (path, body) =>
    session.http({
      ...(tls && { tls }),
      url: (tls === undefined ? url : url.replace(/^http:/, "https:")) + path,
      method: body === undefined ? "GET" : "POST",
      headers: {
        Accept: "application/json",
        // Ask for an immediate response if there is no leader. A master that waited for one would appear to hang.
        Prefer: "wait=0",
        ...basicAuthorization(credentials),
        ...(body && { "Content-Type": "application/json" }),
      },
      body: body === undefined ? undefined : new TextEncoder().encode(body),
      timeoutMs,
      followRedirects: "none",
      validateCerts: false,
      maxBodyBytes,
    });

interface HealthContext {
  readonly ask: (service: string, port: number) => DaemonRequest;
  readonly session: Session;
  readonly hostSnapshot: HostSnapshot;
  readonly around: DaemonQueryContext;
}

async function withHealth(
  report: ServiceReport,
  { ask, session, hostSnapshot, around }: HealthContext,
): Promise<ServiceReport> {
  const probe = around.services.find(({ name }) => name === report.service)?.health;
  if (probe?.by !== "http" || report.state !== "active") return report;
  const url = daemonUrl(hostSnapshot.addresses, report.service, probe.port);
  const [response, shutPort] = await Promise.all([
    ask(report.service, probe.port)(probe.path),
    around.depth === "doctor" ? blockedPortAt(session, url, around.answerMs) : undefined,
  ]);
  // A 401 shows that the daemon is up and only requires a password.
  if (response.status === 200 || response.status === 401 || response.failedBy === "connection") return report;
  const isYoung = report.startedAt !== undefined && around.now() - report.startedAt < startMs;
  return {
    ...report,
    state: isYoung ? "starting" : "unhealthy",
    shutPort,
    // For a service that has restarted, its own logged error is more informative.
    said: (report.restarts > 0 ? report.said : undefined) ?? response.failure ?? `HTTP ${response.status}`,
  };
}

async function blockedPortAt(
  session: Session,
  url: string,
  timeoutMs: number,
): Promise<ServiceReport["shutPort"]> {
  const address = URL.parse(url);
  if (address === null) return undefined;
  const port = Number(address.port || 80);
  const { open, failedBy } = await session.tcp({ host: address.hostname, port, timeoutMs });
  return open || failedBy === "connection" ? undefined : { port, isSilent: failedBy === "timeout" };
}

const modes: readonly ZooKeeperMode[] = ["leader", "follower", "observer", "standalone"];

const zooKeeperPort = ({ addresses }: HostSnapshot): number =>
  Number(addresses.get("zookeeper") ?? defaultPorts.zookeeper);

/** Gets the server's mode with the `srvr` command. Returns undefined if the host's sshd does not allow the connection. */
async function queryZooKeeper(
  session: Session,
  snapshot: HostSnapshot,
  timeoutMs: number,
  host = "127.0.0.1",
): Promise<ZooKeeperMode | undefined> {
  const { identity } = snapshot;
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const plain = await session.dial(host, zooKeeperPort(snapshot), signal);
    const socket = identity === undefined ? plain : await upgradeToTls(plain, identity, undefined, signal);
    const output = await sendCommand(socket, "srvr", signal);
    return modes.find((mode) => output.includes(`Mode: ${mode}`)) ?? "none";
  } catch (error) {
    return error instanceof NoForwardingError ? undefined : "none";
  }
}

function sendCommand(socket: Duplex, word: string, signal: AbortSignal): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  let output = "";
  const end = (): void => {
    socket.destroy();
    resolve(output);
  };
  signal.addEventListener("abort", end, { once: true });
  socket.on("error", end).on("close", end).on("end", end);
  socket.on("data", (chunk: Buffer) => {
    output += chunk.toString("utf8");
  });
  socket.write(word);
  return promise;
}

/** The master ports that every cluster host must reach. */
const ports = [
  { variable: "zookeeper_client_port", usual: defaultPorts.zookeeper, service: "zookeeper" },
  { variable: "mesos_master_port", usual: defaultPorts.master, service: "mesos-master" },
  { variable: "marathon_http_port", usual: defaultPorts.marathon, service: "marathon" },
];

async function tryPort(
  session: Session,
  { host, port, service }: Omit<BlockedPort, "isSilent">,
  timeoutMs: number,
): Promise<readonly BlockedPort[]> {
  const { open, failedBy } = await session.tcp({ host, port, timeoutMs });
  return open || failedBy === "connection" ? [] : [{ host, port, service, isSilent: failedBy === "timeout" }];
}

async function findBlockedPorts(
  session: Session,
  { host, address }: { readonly host: string; readonly address: string | undefined },
  { portSetBy, answerMs, isOneOfMany }: DaemonQueryContext,
): Promise<readonly BlockedPort[]> {
  const checks = ports.flatMap(({ variable, usual, service }) => {
    const port = portSetBy?.(variable) ?? usual;
    const whole = tryPort(session, { host, port, service }, answerMs);
    return service === "mesos-master"
      ? [
          whole,
          detectMtuProblem(session, { host, port }, answerMs),
          detectPacketLoss(session, { host, port, address: isOneOfMany ? undefined : address }, answerMs),
        ]
      : [whole];
  });
  // A provider's firewall may always drop these ports, so use a short timeout.
  const ingressChecks = [portSetBy?.("haproxy_front_port") ?? 80, 443].map((port) =>
    tryPort(session, { host, port, service: "haproxy" }, Math.round(answerMs * connectShare)),
  );
  return (await Promise.all([...checks, ...ingressChecks])).flat();
}

export const peerPorts = ({
  portSetBy,
}: Pick<DaemonQueryContext, "portSetBy">): { peer: number; election: number } => ({
  peer: portSetBy?.("zookeeper_peer_port") ?? 2888,
  election: portSetBy?.("zookeeper_election_port") ?? 3888,
});

/**
 * Checks the ports between ZooKeeper servers. A blocked port would otherwise go unnoticed until the next election. Each
 * connection attempt leaves a line in the servers' logs.
 */
async function findBlockedPeers(
  session: Session,
  host: string,
  context: DaemonQueryContext,
): Promise<readonly BlockedPort[]> {
  const { answerMs } = context;
  const service = "zookeeper";
  const { peer: port, election } = peerPorts(context);
  const ofLeader = session.tcp({ host, port, timeoutMs: answerMs }).then(({ failedBy, failure = "" }) =>
    // Only the leader listens on this port, so a refusal is normal. A rejecting firewall usually reports "no route to
    // host".
    failedBy === "timeout" || /no route|EHOSTUNREACH/i.test(failure)
      ? [{ host, port, service, isSilent: true }]
      : [],
  );
  return (
    await Promise.all([tryPort(session, { host, port: election, service }, answerMs), ofLeader])
  ).flat();
}

/**
 * Finds agents whose port the master cannot reach. Such an agent still works, because it connects to the master itself,
 * but its logs and files are unavailable.
 */
async function findBlockedAgents(
  session: Session,
  mesos: MesosView | undefined,
  { answerMs }: DaemonQueryContext,
): Promise<readonly BlockedPort[]> {
  const checks = (mesos?.led === undefined ? [] : probedAgents(mesos.led)).map(({ ip, port }) =>
    tryPort(session, { host: ip, port, service: "mesos-slave" }, answerMs),
  );
  return (await Promise.all(checks)).flat();
}

/**
 * Probes all hosts concurrently, with one connection each: first a script, then queries to the daemons. Anything that
 * hangs times out, and partial results are kept.
 */
import { ProvisionError } from "../../base/errors/errors.ts";
import { isPort } from "../../base/http/is-port.ts";
import { waitAtMost } from "../../base/time/timers.ts";
import { isMissingValueError, type ReachableHost } from "../../provisioning/engine/hosts-for-commands.ts";
import type { FrameResult, Session } from "../../provisioning/transport/session.ts";
import type { Service } from "../services/services.ts";
import type { HostReport, ProbeFailure } from "./cluster-report.ts";
import type { MarathonView } from "./daemons/marathon-view.ts";
import {
  type DaemonQueryContext,
  defaultResponseTimeoutMs,
  peerPorts,
  queryDaemons,
  queryOtherMaster,
} from "./daemons/query-daemons.ts";
import { withRejectedPeerPorts } from "./daemons/rejected-peers.ts";
import { type HostSnapshot, parseSnapshot } from "./host/parse-snapshot.ts";
import { type ProbeDepth, probeScript } from "./host/probe-script.ts";
import { measureVolumes, volumesOn } from "./host/volume-usage.ts";
import { recheckUnresponsiveServices } from "./reprobe.ts";

/**
 * The probe script starts no new section after this fraction of its timeout. The remaining time lets the current
 * section finish.
 */
const busyShare = 0.6;
/** The timeout for a daemon's response is this fraction of the per-host timeout, or the default if that is longer. */
const responseShare = 0.25;
/** Masters resolve the names of all agents. Agents resolve only this many, to limit the load on the name servers. */
const maxLookupsPerAgent = 20;
const manyHosts = 100;
const minVolumeProbeMs = 2_000;

export interface ProbeOptions {
  readonly hosts: readonly ReachableHost[];
  readonly services: readonly Service[];
  /** All masters in the inventory, by the names that the hosts use for them. */
  readonly masters: readonly string[];
  readonly slaves?: readonly string[];
  readonly depth: ProbeDepth;
  /** Also asks the leading Marathon about the database hosts. */
  readonly withDatabases?: boolean;
  /** The timeout for each host, including connecting. */
  readonly probeMs: number;
  readonly now: () => number;
  /** Cancels connection attempts that are still pending. */
  readonly signal: AbortSignal;
}

interface ProbeContext extends ProbeOptions {
  readonly deadline: number;
}

interface HostProbe {
  readonly report: HostReport;
  /** Still open; the caller closes it. */
  readonly session?: Session;
  readonly hostSnapshot?: HostSnapshot;
}

export async function probeHosts(given: ProbeOptions): Promise<readonly HostReport[]> {
  const options = { ...given, deadline: performance.now() + given.probeMs };
  const visits = options.hosts.map((host) => ({
    host,
    isMaster: options.masters.includes(host.name),
    visit: probeHost(host, options),
  }));
  const ofMasters = Promise.all(visits.filter(({ isMaster }) => isMaster).map(({ visit }) => visit));
  const indirect = ofMasters.then((masters) => queryUnreachableMasters(masters, options));
  // Resolves as soon as the leader has answered, so that a dead master does not delay the volume probes.
  const leader = Promise.race(
    visits
      .filter(({ isMaster }) => isMaster)
      .map(
        async ({ visit }) =>
          (await visit).report.marathon?.led ??
          leaderIn([...(await ofMasters).map(({ report }) => report), ...(await indirect).values()]),
      ),
  );
  const hasMasters = visits.some(({ isMaster }) => isMaster);
  const reports = visits.map(async ({ host, isMaster, visit }) => {
    const { report: first, session } = await visit;
    try {
      const hasVolumes =
        hasMasters && options.depth === "doctor" && options.slaves?.includes(host.name) === true;
      const report =
        hasVolumes && session !== undefined
          ? await withVolumes(first, await leader, { host, session, deadline: options.deadline })
          : first;
      return isMaster ? { ...report, ...(await indirect).get(report.host) } : report;
    } finally {
      await session?.close();
    }
  });
  const [all] = await Promise.all([Promise.all(reports), indirect, hasMasters && leader]);
  const master = options.hosts.find(({ name }) => options.masters.includes(name));
  if (master === undefined) return all;
  const ports = peerPorts({ portSetBy: (variable) => portSetBy(master, variable) });
  return withRejectedPeerPorts(all, options.masters, ports);
}

const leaderIn = (reports: readonly Partial<HostReport>[]): MarathonView["led"] =>
  reports.find(({ marathon }) => marathon?.led !== undefined)?.marathon?.led;

async function withVolumes(
  report: HostReport,
  leader: MarathonView["led"],
  {
    host,
    session,
    deadline,
  }: { readonly host: ReachableHost; readonly session: Session; readonly deadline: number },
): Promise<HostReport> {
  const { details } = report;
  if (details === undefined || leader === undefined) return report;
  const volumes = volumesOn(details.nodeNames?.get(host.name) ?? host.name, leader);
  if (volumes.length === 0) return report;
  const timeoutMs = Math.max(minVolumeProbeMs, deadline - performance.now());
  const run = async (script: string): Promise<string | undefined> => {
    const stdout = await runProbe(await session.shell(host.become()), script, timeoutMs);
    return stdout && Buffer.from(stdout).toString("utf8");
  };
  const { usages, isComplete } = await measureVolumes(volumes, run, timeoutMs);
  return { ...report, details: { ...details, appVolumes: usages, isWhole: details.isWhole && isComplete } };
}

/** Returns the script's output, or undefined if it timed out. */
async function runProbe(
  shell: Awaited<ReturnType<Session["shell"]>>,
  script: string,
  timeoutMs: number,
): Promise<Uint8Array | undefined> {
  const results: FrameResult[] = [];
  await waitAtMost(
    timeoutMs,
    shell.exchange([{ kind: "ask", script, timeoutMs }]).then((all) => results.push(...all)),
  );
  const [result] = results;
  return result === undefined || result.timedOut ? undefined : result.stdout;
}

/**
 * Queries unreachable masters through a reachable one, because a master that rejects SSH logins may still serve or
 * lead. Restart planning does not rely on such a master.
 */
async function queryUnreachableMasters(
  masters: readonly HostProbe[],
  options: ProbeContext,
): Promise<ReadonlyMap<string, Partial<HostReport>>> {
  const indirect = new Map<string, Partial<HostReport>>();
  const { session, hostSnapshot } = masters.find((each) => each.hostSnapshot !== undefined) ?? {};
  if (session === undefined || hostSnapshot === undefined || options.depth === "services") return indirect;
  const asking = masters
    .filter(({ report }) => report.trouble?.kind === "unreachable")
    .map(async ({ report: { host } }) =>
      indirect.set(
        host,
        await queryOtherMaster(session, hostSnapshot, {
          host,
          timeoutMs: responseTimeoutOf(options),
          depth: options.depth,
          withDatabases: options.withDatabases,
        }),
      ),
    );
  await waitAtMost(Math.max(1_000, options.deadline - performance.now()), Promise.all(asking));
  return indirect;
}

const responseTimeoutOf = ({ probeMs }: ProbeOptions): number =>
  Math.max(defaultResponseTimeoutMs, Math.round(probeMs * responseShare));

async function probeHost(host: ReachableHost, options: ProbeContext): Promise<HostProbe> {
  const silent = { host: host.name, services: [] };
  let session: Session | undefined;
  try {
    session = await host.connect(options.signal);
  } catch (error) {
    return { report: { ...silent, trouble: probeFailureOf("unreachable", error) } };
  }
  try {
    return { session, ...(await probeSession(session, host, options)) };
  } catch (error) {
    await session.close();
    return { report: { ...silent, trouble: probeFailureOf("silent", error) } };
  }
}

async function probeSession(
  session: Session,
  host: ReachableHost,
  options: ProbeContext,
): Promise<HostProbe> {
  const { services, masters, slaves = [], depth, now } = options;
  const isMaster = masters.includes(host.name);
  const slaveNames = slaves
    .filter((name) => name !== host.name && !masters.includes(name))
    .slice(0, isMaster ? undefined : maxLookupsPerAgent);
  const shell = await session.shell(host.become());
  const takeSnapshot = async (wanted: ProbeDepth, ms: number): Promise<HostSnapshot | undefined> => {
    const sentAt = now();
    const script = probeScript({
      services,
      depth: wanted,
      names: masters,
      slaveNames,
      busyMs: ms * busyShare,
    });
    const stdout = await runProbe(shell, script, ms);
    return stdout && parseSnapshot(stdout, services, { sentAt, receivedAt: now() });
  };
  const leftMs = (): number => options.deadline - performance.now();
  const hostSnapshot = await takeSnapshot(depth, Math.max(1_000, leftMs()));
  if (hostSnapshot === undefined)
    return { report: { host: host.name, services: [], trouble: timeoutFailure(options.probeMs) } };
  const context: DaemonQueryContext = {
    services,
    depth,
    masters,
    isMaster,
    withDatabases: options.withDatabases,
    now,
    answerMs: responseTimeoutOf(options),
    isOneOfMany: options.hosts.length > manyHosts,
    portSetBy: (variable) => portSetBy(host, variable),
  };
  const { shutPorts, ...daemons } = await queryDaemons(session, hostSnapshot, context);
  const details = depth !== "services" ? { ...hostSnapshot.details, shutPorts } : undefined;
  const followsNothing = hostSnapshot.details.routing?.find((problem) => problem.followsNothing);
  const report = { host: host.name, ...daemons, details, followsNothing };
  if (depth !== "doctor" || leftMs() <= 0) return { report, hostSnapshot };
  const reprobe = async () => (await takeSnapshot("services", leftMs()))?.services;
  return { report: await recheckUnresponsiveServices(report, reprobe), hostSnapshot };
}

function portSetBy(host: ReachableHost, variable: string): number | undefined {
  try {
    const port = Number(host.variable(variable));
    return isPort(port) ? port : undefined;
  } catch (error) {
    if (isMissingValueError(error)) return undefined;
    throw error;
  }
}

const timeoutFailure = (ms: number): ProbeFailure => ({
  kind: "silent",
  said: `timed out after ${Math.floor(ms / 1000)} s`,
  isLate: true,
});

function probeFailureOf(kind: ProbeFailure["kind"], error: unknown): ProbeFailure {
  if (!(error instanceof ProvisionError)) throw error;
  const isLate = error.code === "host-timeout" || error.code === "connection-timeout";
  return {
    kind,
    said: error.state,
    advice: error.fix,
    isLate,
    isTurnedAway: error.code === "auth-failed" || undefined,
  };
}

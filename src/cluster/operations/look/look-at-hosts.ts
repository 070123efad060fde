/**
 * Asks all hosts at once, each by one connection: a script, then its daemons. Whatever hangs is given up in time, and
 * what was heard until then counts.
 */
import { ProvisionError } from "../../../base/errors.ts";
import { atMost } from "../../../base/timers.ts";
import type { ReachableHost } from "../../../provisioning/engine/hosts-for-commands.ts";
import type { FrameResult, Session } from "../../../provisioning/transport/session.ts";
import type { Service } from "../../services/services.ts";
import type { HostReport, Trouble } from "../cluster-report.ts";
import { type Around, askDaemons, usualAnswerMs } from "./ask-daemons.ts";
import { type Depth, lookScript } from "./look-script.ts";
import { readLook } from "./read-look.ts";

/** Of its time; what it has begun then has the rest. */
const busyShare = 0.6;
/** Who gives hosts more time gives it to their daemons too. */
const answerShare = 0.25;
/** Masters look up all slaves. If each slave did, the name servers would be asked too much. */
const slavesLookedUpBySlaves = 20;

export interface LookOptions {
  readonly hosts: readonly ReachableHost[];
  readonly services: readonly Service[];
  /** Of the whole inventory, by the names that the hosts have for them. */
  readonly masters: readonly string[];
  readonly slaves?: readonly string[];
  readonly depth: Depth;
  /** What a host may take to answer, connecting included. */
  readonly toldMs: number;
  readonly now: () => number;
  /** Ends the wait for hosts that are not connected to yet. */
  readonly signal: AbortSignal;
}

export function lookAtHosts(options: LookOptions): Promise<readonly HostReport[]> {
  const deadline = performance.now() + options.toldMs;
  return Promise.all(options.hosts.map((host) => lookAt(host, options, deadline)));
}

async function lookAt(host: ReachableHost, options: LookOptions, deadline: number): Promise<HostReport> {
  const silent = { host: host.name, services: [] };
  let session: Session | undefined;
  try {
    session = await host.connect(options.signal);
  } catch (error) {
    return { ...silent, trouble: troubleOf("unreachable", error) };
  }
  try {
    return await question(session, host, { ...options, deadline });
  } catch (error) {
    return { ...silent, trouble: troubleOf("silent", error) };
  } finally {
    await session.close();
  }
}

async function question(
  session: Session,
  host: ReachableHost,
  options: LookOptions & { readonly deadline: number },
): Promise<HostReport> {
  const { services, masters, slaves = [], depth, now } = options;
  const isMaster = masters.includes(host.name);
  const slaveNames = slaves
    .filter((name) => name !== host.name && !masters.includes(name))
    .slice(0, isMaster ? undefined : slavesLookedUpBySlaves);
  const shell = await session.shell(host.become());
  const sentAt = now();
  const leftMs = Math.max(1_000, options.deadline - performance.now());
  const script = lookScript({ services, depth, names: masters, slaveNames, busyMs: leftMs * busyShare });
  const answers: FrameResult[] = [];
  await atMost(
    leftMs,
    shell.exchange([{ kind: "ask", script, timeoutMs: leftMs }]).then((all) => answers.push(...all)),
  );
  const [answer] = answers;
  if (answer === undefined || answer.timedOut)
    return { host: host.name, services: [], trouble: slow(options.toldMs) };
  const look = readLook(answer.stdout, services, { sentAt, heardAt: now() });
  const answerMs = Math.max(usualAnswerMs, Math.round(options.toldMs * answerShare));
  const around: Around = { services, depth, masters, isMaster, now, answerMs };
  const { shutPorts, ...daemons } = await askDaemons(session, look, around);
  return {
    host: host.name,
    ...daemons,
    details: depth !== "services" ? { ...look.details, shutPorts } : undefined,
  };
}

const slow = (ms: number): Trouble => ({
  kind: "silent",
  said: `it takes more than ${Math.floor(ms / 1000)} s to answer a few questions`,
  isLate: true,
});

function troubleOf(kind: Trouble["kind"], error: unknown): Trouble {
  if (!(error instanceof ProvisionError)) throw error;
  const isLate = error.code === "host-timeout" || error.code === "connection-timeout";
  return { kind, said: error.state, advice: error.fix, isLate };
}

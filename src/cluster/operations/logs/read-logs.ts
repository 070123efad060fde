/** Reads the logs of all hosts concurrently. Lines are buffered in `sources` until the caller consumes them. */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { pause } from "../../../base/time/timers.ts";
import type { ReachableHost } from "../../../provisioning/engine/hosts-for-commands.ts";
import type { Session } from "../../../provisioning/transport/session.ts";
import { defaultPorts } from "../../../scheduler/default-ports.ts";
import { readHostIdentity } from "../../client/host-identity.ts";
import { daemonRequester } from "../../probe/daemons/query-daemons.ts";
import { addressScript, daemonUrl, parseKeyValues } from "../../probe/host/addresses.ts";
import type { Service } from "../../services/services.ts";
import { AgentUnavailableError, type FileState, streamAppLogs } from "./app-logs.ts";
import { type JournalPosition, streamJournal } from "./journal.ts";
import type { LogLine } from "./log-line.ts";

export interface LogRequest {
  readonly services: readonly Service[];
  /** App ids such as "/shop/www". */
  readonly apps: readonly string[];
  /** The framework that owns the apps. Null matches any. */
  readonly framework: string | null;
  /** The number of last lines per host or file. If undefined, reads everything since `since`. */
  readonly lines: number | undefined;
  /** Overrides `lines` for app log files. */
  readonly appLines?: number | undefined;
  readonly since: string | undefined;
  readonly follow: boolean;
  /** The inventory's agents. */
  readonly slaves: readonly string[];
  /** Cancels connection attempts that are still pending. */
  readonly connecting: AbortSignal;
  readonly signal: AbortSignal;
  /** Without `follow`, a host that sends nothing new for this long is abandoned. */
  readonly silentMs: number;
  /** With `follow`, called when a host or its agent becomes unreachable. It is retried until it returns. */
  readonly onGone: (lost: Pick<LogReadFailure, "host" | "why">) => void;
  /**
   * Called when a host is abandoned, so that a user who follows the logs does not think that its services are just
   * quiet.
   */
  readonly onLost: (lost: LogReadFailure) => void;
}

export interface Logs {
  readonly sources: readonly LogLine[][];
  /** Resolves with the hosts that could not be read completely, and why. */
  readonly done: Promise<readonly LogReadFailure[]>;
}
export interface LogReadFailure {
  readonly host: string;
  readonly why: string;
  readonly isUnreachable: boolean;
}

export function readLogs(hosts: readonly ReachableHost[], request: LogRequest): Logs {
  const sources: LogLine[][] = [];
  const firsts = hosts.map((host) => ({ host, first: host.connect(request.connecting) }));
  const isAnyReachable = Promise.any(firsts.map(({ first }) => first)).then(
    () => true,
    () => false,
  );
  const done = Promise.all(
    firsts.map(({ host, first }) => {
      const reading = { host, request, sources, journal: {}, files: new Map(), isGone: false, received: 0 };
      return readToEnd(reading, first, isAnyReachable);
    }),
  );
  return { sources, done: done.then((lost) => lost.flat()) };
}

/** With `follow`, waits for an unavailable host or agent, even at the start, unless no host is reachable at all. */
async function readToEnd(
  reading: Reading,
  first: Promise<Session>,
  isAnyReachable: Promise<boolean>,
): Promise<readonly LogReadFailure[]> {
  const { host, request } = reading;
  for (let connecting = first; ; connecting = host.connect(request.signal)) {
    let session: Session | undefined;
    try {
      session = await connecting;
      await unlessSilent(readHost(session, reading), reading);
      return [];
    } catch (error) {
      if (request.signal.aborted) return [];
      const why = error instanceof ProvisionError ? error.state : String((error as Error).message);
      const mayComeBack = error instanceof ProvisionError || error instanceof AgentUnavailableError;
      if (!request.follow || !mayComeBack || !(await isAnyReachable)) {
        const lost = { host: host.name, why, isUnreachable: session === undefined };
        request.onLost(lost);
        return [lost];
      }
      if (!reading.isGone) request.onGone({ host: host.name, why });
      reading.isGone = true;
    } finally {
      await session?.close();
    }
    await pause(retryMs, request.signal);
  }
}

const retryMs = 2_000;

interface Reading {
  readonly host: ReachableHost;
  readonly request: LogRequest;
  readonly sources: LogLine[][];
  /** The position reached by an earlier connection. */
  readonly journal: JournalPosition;
  readonly files: Map<string, FileState>;
  /** The host has been unreachable since its last line. This is reported only once. */
  isGone: boolean;
  /** The number of lines received. */
  received: number;
}

/** Rejects if the user interrupts or the host stays silent, so that a hung host does not block the other hosts' lines. */
async function unlessSilent(work: Promise<void>, reading: Reading): Promise<void> {
  const { signal, follow, silentMs } = reading.request;
  const isOver = new AbortController();
  const silence = async (): Promise<void> => {
    for (let received = -1; !isOver.signal.aborted;) {
      if (signal.aborted) throw new Error("reading the logs was interrupted");
      if (!follow && received === reading.received)
        throw new Error(`no response for ${Math.round(silentMs / 1000)} s`);
      received = reading.received;
      await pause(silentMs, AbortSignal.any([signal, isOver.signal]));
    }
  };
  try {
    await Promise.race([work, silence()]);
  } finally {
    isOver.abort();
  }
}

async function readHost(session: Session, reading: Reading): Promise<void> {
  const { host, request, sources, journal, files } = reading;
  const { services, apps, slaves, signal, follow } = request;
  const keep = async (lines: AsyncIterable<LogLine>): Promise<void> => {
    const source: LogLine[] = [];
    sources.push(source);
    for await (const line of lines) {
      source.push(line);
      reading.received += 1;
      reading.isGone = false;
    }
  };
  const become = host.become();
  const isAgent = apps.length > 0 && slaves.includes(host.name);
  const agent = isAgent ? await agentUrl(session, host) : "";
  const identity = isAgent ? await readHostIdentity(session, become) : undefined;
  await Promise.all([
    services.length === 0
      ? undefined
      : keep(streamJournal({ host: host.name, session, become, place: journal }, request)),
    !isAgent
      ? undefined
      : keep(
          streamAppLogs({
            host: host.name,
            ask: daemonRequester(session, agent, identity),
            apps,
            framework: request.framework,
            lines: request.appLines ?? request.lines,
            follow,
            signal,
            files,
          }),
        ),
  ]);
}

async function agentUrl(session: Session, host: ReachableHost): Promise<string> {
  const shell = await session.shell(host.become());
  const [result] = await shell.exchange([
    { kind: "ask", script: `${addressScript}\nexit 0`, timeoutMs: 5_000 },
  ]);
  return daemonUrl(
    parseKeyValues(new TextDecoder().decode(result?.stdout)),
    "mesos-slave",
    defaultPorts.agent,
  );
}

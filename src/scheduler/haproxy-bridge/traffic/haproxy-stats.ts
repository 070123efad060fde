/** Reads server statistics and open streams from HAProxy's sockets. */
import { maxStatisticsCharacters, sendHaproxyCommand } from "../runtime/running-haproxy.ts";

export interface ServerStats {
  /** Identifies one set of counters by worker, section and server. Each worker counts separately. */
  readonly key: string;
  readonly section: string;
  readonly instanceId: string;
  readonly port: number;
  readonly address: string;
  /** "pending" means that the server has not been checked yet, or is disabled. */
  readonly status: "up" | "down" | "pending";
  readonly lastCheck: string;
  readonly open: number;
  readonly counters: ServerCounters;
}

/** A server's response counters. They are zero unless its haproxy.cfg section is in HTTP mode. */
export interface ServerCounters {
  /** `responses` and `serverErrors` count only responses that the server sent, not those that HAProxy generated. */
  readonly responses: number;
  readonly serverErrors: number;
  /** `responseErrors` is HAProxy's `eresp` counter, and `aborts` is its `srv_abrt`. */
  readonly responseErrors: number;
  readonly aborts: number;
  /** The 5xx responses of the whole section, including those that HAProxy generated. */
  readonly sectionErrors: number;
}

export interface Stream {
  readonly instanceId: string;
  readonly ageMs: number;
  readonly isHttp: boolean;
}

/** The current worker's servers. Undefined if HAProxy does not respond. */
export async function readServers(adminSocket: string): Promise<readonly ServerStats[] | undefined> {
  return parseServers(
    await sendHaproxyCommand(adminSocket, "show info;show stat -1 6 -1", maxStatisticsCharacters),
  );
}

const responseColumns = ["1xx", "2xx", "3xx", "4xx", "5xx", "other"].map((kind) => `hrsp_${kind}`);

interface StatsRow {
  text(column: string): string;
  count(column: string): number;
}

/** Parses the output of `show info;show stat`. */
function parseStats(output: string): { pid: string | undefined; rows: readonly StatsRow[] } | undefined {
  const start = output.indexOf("# pxname,");
  if (start === -1) return undefined;
  const pid = /^Pid: (\d+)$/m.exec(output)?.[1];
  const [header = "", ...lines] = output.slice(start + 2).split("\n");
  const columns = new Map(header.split(",").map((name, index) => [name, index]));
  const rows = lines.map((line) => {
    // Only free-text columns are quoted, and none of them is needed.
    const cells = line.replaceAll(/"[^"]*"/g, "").split(",");
    const text = (name: string): string => cells[columns.get(name) ?? -1] ?? "";
    const count = (name: string): number => Number(text(name)) || 0;
    return { text, count };
  });
  return { pid, rows };
}

const responsesIn = ({ count }: StatsRow): number =>
  responseColumns.reduce((sum, name) => sum + count(name), 0);

export interface BackendStats extends Pick<ServerCounters, "responses" | "serverErrors"> {
  /** Identifies one set of counters by worker and section. */
  readonly key: string;
  readonly section: string;
  /** The average of the last 1,024 responses. */
  readonly meanResponseMs: number;
}

/** The current worker's totals for each section, including responses that HAProxy generated. Undefined if it does not respond. */
export async function readBackends(adminSocket: string): Promise<readonly BackendStats[] | undefined> {
  const stats = parseStats(
    await sendHaproxyCommand(adminSocket, "show info;show stat -1 2 -1", maxStatisticsCharacters),
  );
  return stats?.rows.map((row) => ({
    key: `${stats.pid} ${row.text("pxname")}`,
    section: row.text("pxname"),
    responses: responsesIn(row),
    serverErrors: row.count("hrsp_5xx"),
    meanResponseMs: row.count("rtime"),
  }));
}

function parseServers(output: string): readonly ServerStats[] | undefined {
  const { pid, rows } = parseStats(output) ?? {};
  if (rows === undefined) return undefined;
  const sectionErrors = new Map(
    rows
      .filter(({ text }) => text("svname") === "BACKEND")
      .map(({ text, count }) => [text("pxname"), count("hrsp_5xx")]),
  );
  return rows.flatMap(({ text, count }) => {
    const [, instanceId, port] = /^(.+):(\d+)$/.exec(text("svname")) ?? [];
    if (instanceId === undefined) return [];
    return {
      key: `${pid} ${text("pxname")} ${text("svname")}`,
      section: text("pxname"),
      instanceId,
      port: Number(port),
      address: text("addr"),
      status: statusOf(text("status"), text("check_status")),
      lastCheck: `${text("check_desc")} ${count("check_code") || ""}`.trim(),
      open: count("scur") + count("qcur"),
      counters: {
        responses: responsesIn({ text, count }),
        serverErrors: count("hrsp_5xx"),
        responseErrors: text("mode") === "http" ? count("eresp") : 0,
        aborts: text("mode") === "http" ? count("srv_abrt") : 0,
        sectionErrors: sectionErrors.get(text("pxname")) ?? 0,
      },
    };
  });
}

/**
 * Combines HAProxy's status with the last check result, because HAProxy reports a server as UP before its first check
 * and for a while after a failed one.
 */
function statusOf(status: string, check: string): ServerStats["status"] {
  if (status.startsWith("DOWN")) return "down";
  if (status === "no check") return "up";
  if (!status.startsWith("UP") || !/L\d/.test(check)) return "pending";
  return check.includes("OK") ? "up" : "down";
}

export interface WorkerActivity {
  readonly streams: readonly Stream[];
  /** The uptime of the oldest replaced worker that may still accept a request on an idle keep-alive connection. */
  readonly lingeringUptimeMs?: number | undefined;
}

export async function readCurrentWorker(adminSocket: string): Promise<WorkerActivity> {
  return {
    streams: parseStreams(await sendHaproxyCommand(adminSocket, "show sess", maxStatisticsCharacters)),
  };
}

const uptimeResolutionMs = 1_000;

/**
 * Reads the open streams of all HAProxy workers, including those from before a reload. Undefined if HAProxy's master
 * process does not respond.
 */
export async function readAllWorkers(
  masterSocket: string,
  keepAliveMs: number,
): Promise<WorkerActivity | undefined> {
  const processes = await sendHaproxyCommand(masterSocket, "show proc");
  if (processes === "") return undefined;
  const youngestFirst = [...processes.matchAll(/^(\d+)\s+worker\b.*?(\d+d ?\d+h\d+m\d+s)/gm)]
    .map(([, pid, uptime = ""]) => ({ pid, uptimeMs: durationMs(uptime) }))
    .sort((a, b) => a.uptimeMs - b.uptimeMs);
  const streams: (readonly Stream[])[] = [];
  // Query the workers one at a time, because HAProxy's master socket accepts only a few connections.
  for (const { pid } of youngestFirst) {
    const output = await sendHaproxyCommand(masterSocket, `@!${pid} show sess`, maxStatisticsCharacters);
    if (output === "") return undefined;
    streams.push(parseStreams(output));
  }
  const lingering = youngestFirst.findLast(
    (_, at) => (youngestFirst[at - 1]?.uptimeMs ?? Infinity) < keepAliveMs + uptimeResolutionMs,
  );
  return { streams: streams.flat(), lingeringUptimeMs: lingering?.uptimeMs };
}

const unitMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

const durationMs = (text: string): number =>
  [...text.matchAll(/(\d+)([smhd])/g)].reduce(
    (sum, [, count, unit = ""]) => sum + Number(count) * (unitMs[unit] ?? 0),
    0,
  );

function parseStreams(output: string): readonly Stream[] {
  return [...output.matchAll(/ srv=(\S+):\d+ .*?\bage=(\S+)(.*)/g)].map(
    ([, instanceId = "", age = "", rest = ""]) => ({
      instanceId,
      ageMs: durationMs(age),
      // An established TCP stream has no analyzers on either channel.
      isHttp: /\ban=0*[1-9a-f]/.test(rest),
    }),
  );
}

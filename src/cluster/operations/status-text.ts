/** Formats the cluster status: services by host, leaders, agents and apps. Pure. */

import { foldLines } from "../../base/text/fold-lines.ts";
import { joinTruncated } from "../../base/text/join-truncated.ts";
import { stripControls } from "../../base/text/strip-controls.ts";
import { durationParts, formatDuration } from "../../base/time/format-time.ts";
import { canaryProgress } from "../../console/shared/canary.ts";
import { type Palette, palette } from "../../provisioning/reporting/colour.ts";
import { truncateMiddle, visibleWidth, wrapToWidth } from "../../provisioning/reporting/fit-text.ts";
import type { ClusterReport, HostReport } from "../probe/cluster-report.ts";
import { daemonVersionOf, databasesOf } from "../probe/cluster-report.ts";
import type { AppView } from "../probe/daemons/marathon-view.ts";
import type { AgentView } from "../probe/daemons/mesos-view.ts";
import type { Service } from "../services/services.ts";
import { areDatabasesHealthy, databaseSummary } from "./database-status.ts";

export interface StatusView {
  readonly services: readonly Service[];
  /** Also show agents, apps and versions below the services. */
  readonly isWhole: boolean;
  readonly columns: number;
  readonly colour: boolean;
  /** Outside a terminal, each agent and app stays on one line, for grep. */
  readonly isTTY?: boolean;
  /** The terminal's height, if the output is redrawn. Longer output would scroll the hosts off the top. */
  readonly rows?: number | undefined;
}

export function statusText(report: ClusterReport, view: StatusView): string {
  const paint = palette(view.colour);
  const fit = (table: string): string => (view.isTTY === true ? fittedTable(table, view.columns) : table);
  const blocks = [
    hostTable(report, view, paint),
    ...(view.isWhole
      ? [
          ...[databaseLine(report, paint), agentTable(report, paint), appTable(report, paint)].map(fit),
          versionsOf(report, view),
        ]
      : []),
  ];
  const lines = blocks
    .filter((block) => block !== "")
    .join("\n\n")
    .split("\n");
  // Reserve one line of the terminal for the cursor.
  const available = Math.max(2, (view.rows ?? Number.POSITIVE_INFINITY) - 1);
  if (lines.length > available)
    lines.splice(available - 1, lines.length, `… ${lines.length - available + 1} more lines`);
  return `${lines.join("\n")}\n`;
}

/**
 * Fits a table into `columns`. Rows that are too wide lose their column alignment, and wrap if they still do not fit.
 */
export const fittedTable = (table: string, columns: number): string =>
  table.replace(/.+/g, (row) =>
    visibleWidth(row) <= columns ? row : wrapToWidth(row.replace(/ {3,}/g, "  "), columns).join("\n"),
  );

/** Abbreviated column headings, so that all services fit side by side. */
const titles: Readonly<Record<string, string>> = {
  "mesos-master": "master",
  "mesos-slave": "agent",
  "haproxy-bridge": "bridge",
};
/** Even shorter headings, with which a healthy cluster that has every service fits 80 columns. */
const shortTitles: Readonly<Record<string, string>> = {
  ...titles,
  zookeeper: "zk",
  haproxy: "proxy",
  firewall: "fw",
};
const minNameColumns = 8;

/** One row per host and one column per service. A dash means that the host does not have the service. */
function hostTable({ hosts, at }: ClusterReport, { services, columns }: StatusView, paint: Palette): string {
  const names = services
    .map(({ name }) => name)
    .filter((name) => hosts.some((host) => host.services.some(({ service }) => service === name)));
  const cells = (host: HostReport): readonly string[] => [
    ...names.map((name) => painted(statusLabel(host, name), paint)),
    host.details === undefined ? "" : shortDuration(at - host.details.upSince),
  ];
  const layOut = (headings: typeof titles) => {
    const rows = [[...names.map((name) => headings[name] ?? name), "up"], ...hosts.map(cells)];
    return { rows, room: columns - 2 - Math.max(...alignColumns(rows).map(visibleWidth)) };
  };
  const longest = Math.max(...hosts.map(({ host }) => host.length), 4);
  const full = layOut(titles);
  const { rows, room } = full.room >= longest ? full : layOut(shortTitles);
  const width = Math.min(longest, Math.max(minNameColumns, room));
  const part = (cellsOfPart: readonly (readonly string[])[]): string =>
    alignColumns(cellsOfPart)
      .map((line, row) => {
        const host = hosts[row - 1];
        const name = truncateMiddle(host?.host ?? "host", width).padEnd(width);
        if (host?.trouble !== undefined)
          return `${name}  ${paint.red(host.trouble.kind === "silent" ? "not responding" : "unreachable")}`;
        return row === 0 ? paint.bold(`${name}  ${line}`) : `${name}  ${line}`;
      })
      .join("\n");
  return splitColumns(rows, columns - width - 2)
    .map(part)
    .join("\n\n");
}

/** Splits a table by columns into as many parts as a narrow terminal needs. */
function splitColumns(
  rows: readonly (readonly string[])[],
  columns: number,
): readonly (readonly (readonly string[])[])[] {
  const count = rows[0]?.length ?? 0;
  const parts: (readonly (readonly string[])[])[] = [];
  for (let from = 0, to = 1; from < count; from = to, to += 1) {
    const cut = (end: number) => rows.map((row) => row.slice(from, end));
    while (to < count && Math.max(...alignColumns(cut(to + 1)).map(visibleWidth)) <= columns) to += 1;
    parts.push(cut(to));
  }
  return parts;
}

const zooKeeperLabels = {
  leader: "leader",
  follower: "follower",
  observer: "follower",
  standalone: "ok",
  none: "no-quorum",
} as const;
const stateLabels: Readonly<Record<string, string>> = { inactive: "stopped" };

function statusLabel(host: HostReport, name: string): string {
  const service = host.services.find((each) => each.service === name);
  // A busy host may not have reported its services yet.
  if (service === undefined) return host.services.length === 0 && host.details?.isWhole === false ? "?" : "-";
  if (service.state !== "active") return stateLabels[service.state] ?? stripControls(service.state);
  if (name === "zookeeper") return zooKeeperLabels[host.zooKeeper ?? "none"];
  const view = name === "mesos-master" ? host.mesos : name === "marathon" ? host.marathon : undefined;
  return view?.led === undefined ? "ok" : "leader";
}

function painted(word: string, { green, yellow, red, grey }: Palette): string {
  if (word === "-") return grey(word);
  if (/^(?:ok|leader|follower)$/.test(word)) return green(word);
  return /^(?:\?|starting|activating|reloading)$/.test(word) ? yellow(word) : red(word);
}

/** Formats a duration like "3d". */
function shortDuration(ms: number): string {
  const { count, unit } = durationParts(ms);
  return `${count}${unit.charAt(0)}`;
}

/** Matches line breaks with the surrounding whitespace. The lookbehind avoids quadratic time on long runs of whitespace. */
const lineBreaks = /(?<!\s)\s*[\r\n]\s*/g;

/**
 * Pads columns to their widest cell. Line breaks in a cell are removed, so that an app's error output cannot pose as a
 * row.
 */
export function alignColumns(cells: readonly (readonly string[])[]): readonly string[] {
  const rows = cells.map((row) => row.map((cell) => cell.replaceAll(lineBreaks, " ")));
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((row) => visibleWidth(row[column] ?? ""))),
  );
  const pad = (text: string, column: number): string =>
    text + " ".repeat((widths[column] ?? 0) - visibleWidth(text));
  return rows.map((row) => row.map(pad).join("  ").trimEnd());
}

function databaseLine(report: ClusterReport, paint: Palette): string {
  const databases = databasesOf(report);
  if (databases === undefined) return "";
  const line = stripControls(databaseSummary(databases));
  return areDatabasesHealthy(databases) ? line : paint.red(line);
}

function agentTable({ hosts }: ClusterReport, paint: Palette): string {
  const places = new Map(hosts.map(({ host }, index) => [host, index]));
  const placeOf = ({ hostname }: AgentView): number => places.get(hostname) ?? hosts.length;
  const agents = hosts
    .flatMap(({ mesos }) => mesos?.led?.agents ?? [])
    .toSorted((one, other) => placeOf(one) - placeOf(other));
  const row = ({ hostname, isActive, isDeactivated, total, used }: AgentView): readonly string[] => [
    stripControls(hostname),
    `${round(used.cpus)} of ${round(total.cpus)}`,
    `${round(used.memMb)} of ${round(total.memMb)} MB`,
    isDeactivated ? paint.yellow("deactivated") : isActive ? "" : paint.red("disconnected"),
  ];
  return titled(["agent", "CPUs allocated", "memory allocated", ""], agents.map(row), paint);
}
const round = (value: number): string => String(Math.round(value * 100) / 100);

function appTable({ hosts, at }: ClusterReport, paint: Palette): string {
  const apps = hosts.flatMap(({ marathon }) => marathon?.led?.apps ?? []);
  const row = ({
    id,
    running,
    wanted,
    unhealthy,
    waiting,
    canary,
    exits = [],
  }: AppView): readonly string[] => {
    const isWaiting = waiting?.since !== undefined && running < wanted;
    const failed = exits.filter(({ isCompleted }) => !isCompleted).length;
    const notes = [
      ...(failed > 0 ? [`${failed} exited with an error`] : []),
      ...(unhealthy > 0 ? [`${unhealthy} unhealthy`] : []),
      ...(isWaiting ? [`waiting for ${formatDuration(at - (waiting?.since ?? at))}`] : []),
    ];
    const completed = exits.length > failed ? `, ${exits.length - failed} completed` : "";
    const instances = `${running} of ${wanted + exits.length}${completed}`;
    return [
      stripControls(id),
      running < wanted ? paint.red(instances) : instances,
      canary !== undefined && notes.length === 0 ? canaryProgress(canary, at) : paint.red(notes.join(", ")),
    ];
  };
  return titled(["app", "instances", ""], apps.map(row), paint);
}

function titled(head: readonly string[], rows: readonly (readonly string[])[], paint: Palette): string {
  const [title = "", ...lines] = alignColumns([head, ...rows]);
  return lines.length === 0 ? "" : [paint.bold(title), ...lines].join("\n");
}

/** Lists versions on one line if they fit, otherwise one package per line. */
function versionsOf({ hosts }: ClusterReport, { columns }: StatusView): string {
  const found = hosts.flatMap(({ services, details }) => [
    ...services
      .flatMap((service) => daemonVersionOf(service) ?? [])
      .map((version) => ["daemons", version] as const),
    ...Object.entries(details?.packages ?? {}),
  ]);
  const each = [...Map.groupBy(found, ([name]) => name)].map(
    ([name, same]) => `${name} ${joinTruncated([...new Set(same.map(([, version]) => version))])}`,
  );
  const line = each.join(", ");
  return line.length <= columns ? line : foldLines(each.join("\n"), columns);
}

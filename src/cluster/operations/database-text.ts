/** Formats the databases and their hosts for the command line. Pure. */
import { stripControls } from "../../base/text/strip-controls.ts";
import { formatTimeAgo } from "../../base/time/format-time.ts";
import { bytes } from "../../console/shared/text.ts";
import type { Databases } from "../../scheduler/databases.ts";
import type { Primary } from "../client/database-client.ts";
import { databaseGroup } from "./inventory/check-groups.ts";
import { alignColumns } from "./status-text.ts";

/** In the form that `db restore --time` takes. */
export const utcText = (time: number): string =>
  new Date(time)
    .toISOString()
    .replace("T", " ")
    .replace(/(?:\.000)?Z/, " UTC");

export function databasesText({ hosts, primary }: Databases, now: number): string {
  if (hosts.length === 0)
    return `No database hosts. To add them, use the inventory group [${databaseGroup}].`;
  const hostRows = hosts.map(({ name, status, failure }) => {
    if (status === undefined) return [name, "unknown", "-", "-", failure ?? "no response"];
    const replica = primary?.replicas.find(({ host }) => host === name);
    const role = replica?.isSynchronous ? "synchronous replica" : status.role;
    const lag = replica ? bytes(replica.lagBytes) : status.role === "replica" ? "not connected" : "-";
    return [name, role, lag, bytes(status.disk.freeBytes), status.state];
  });
  const hostLines = alignColumns([["HOST", "ROLE", "LAG", "FREE DISK", "STATE"], ...hostRows]);
  const lines =
    primary === undefined
      ? [...hostLines, "", "No host is the primary, so the databases are unavailable. Run provision doctor."]
      : [...databaseLines(primary), "", ...hostLines, "", ...summaryLines(primary, now)];
  return stripControls(lines.join("\n"));
}

function databaseLines({ databases }: Primary): readonly string[] {
  const rows = databases.flatMap(({ id, name, owner, bytes: size, replaced }) => [
    [id, name, owner, bytes(size)],
    ...replaced.map((old) => [id, `${old.name} (replaced)`, owner, bytes(old.bytes)]),
  ]);
  return rows.length === 0 ? ["No databases."] : alignColumns([["ID", "DATABASE", "OWNER", "SIZE"], ...rows]);
}

function summaryLines(
  { majorVersion, replication, backups, operations }: Primary,
  now: number,
): readonly string[] {
  const { disabledBecause, window, archiveFailure, backupFailure, verification } = backups;
  const span = window ? `${utcText(window.from)} to ${utcText(window.to)}` : "none before the first backup";
  return [
    `PostgreSQL ${majorVersion} with ${replication} replication`,
    disabledBecause === undefined ? `Recovery window: ${span}` : `No backups: ${disabledBecause}`,
    archiveFailure && `Archiving fails since ${utcText(archiveFailure.since)}: ${archiveFailure.message}`,
    backupFailure && `The last backup failed: ${backupFailure}`,
    verification && `Verified ${formatTimeAgo(verification.at, now)}: ${verification.failure ?? "passed"}`,
    ...operations.map(({ action, state, message }) => state === "running" && `Running ${action}: ${message}`),
  ].flatMap((line) => line || []);
}

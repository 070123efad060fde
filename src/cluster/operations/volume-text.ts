import { shellQuote } from "../../base/text/shell-quote.ts";
import { stripControls } from "../../base/text/strip-controls.ts";
import { megabytes } from "../../console/shared/text.ts";
import { backupStatusText, setName, volumeStateText } from "../../console/shared/volumes.ts";
import type { HostPathSet, Volume } from "../client/volume-client.ts";
import { alignColumns } from "./status-text.ts";

/** A header and one line per volume. The backup columns appear only if the cluster has a backup repository. */
export function volumeTable(volumes: readonly Volume[], now = Date.now()): string {
  const hasBackups = volumes.some(({ backup }) => backup !== undefined);
  const rows = volumes
    .toSorted((a, b) => a.appId.localeCompare(b.appId) || a.id.localeCompare(b.id))
    .map(({ id, appId, group, apps, host, missing, usedBytes, sizeMb, backup, verification, ...rest }) =>
      [
        id,
        group === undefined ? appId : apps?.join(",") || `(group ${group})`,
        host,
        missing === true ? "missing" : stateCell(rest, now),
        usedBytes === undefined ? "-" : megabytes(Math.ceil(usedBytes / 2 ** 20)),
        group === undefined ? megabytes(sizeMb) : "-",
        ...(hasBackups ? [backupStatusText(backup, now), backupStatusText(verification, now)] : []),
      ].map((cell) => stripControls(cell)),
    );
  const header = [
    "volume",
    "app",
    "host",
    "state",
    "used",
    "size",
    ...(hasBackups ? ["backup", "verified"] : []),
  ];
  return alignColumns([header, ...rows]).join("\n");
}

export function hostPathTable(sets: readonly HostPathSet[], now = Date.now()): string {
  const rows = sets.map(({ set, paths, backup, verification }) =>
    [set, paths.join(), backupStatusText(backup, now), backupStatusText(verification, now)].map((cell) =>
      stripControls(cell),
    ),
  );
  return alignColumns([["app@host", "host paths", "backup", "verified"], ...rows]).join("\n");
}

/** A volume that is out of use keeps its state, because no app is waiting for it. */
function stateCell(
  { isUnavailable, state, replacedAt }: Pick<Volume, "isUnavailable" | "state" | "replacedAt">,
  now: number,
): string {
  const text = volumeStateText({ state, replacedAt }, now);
  if (isUnavailable !== true) return text;
  return ["replaced", "deleting", "orphaned"].includes(state) ? `${text}, unavailable` : "unavailable";
}

/** A line for each volume set whose agent did not respond. Mesos takes over a minute to report a host that has lost power. */
export function unresponsiveHostLines(volumes: readonly Volume[]): string {
  const lines = volumes.flatMap(({ set, host, hostPath, missing, state }) =>
    set === undefined || hostPath !== undefined || missing || state === "creating"
      ? []
      : `Marathon cannot reach the agent on ${host}. If the host is permanently lost, run provision volume restore ${shellQuote(setName(set))}\n`,
  );
  return stripControls([...new Set(lines)].join(""));
}

/** Describes snapshots, and the plans, progress and results of volume operations. Pure. */
import { stripControls } from "../../base/text/strip-controls.ts";
import { bytes, duration } from "../../console/shared/text.ts";
import { checkTexts, phaseText, setName } from "../../console/shared/volumes.ts";
import type { Snapshot, VolumeOperation } from "../client/volume-operations.ts";
import { alignColumns } from "./status-text.ts";

export { describePlan } from "../../console/shared/volumes.ts";
export { setName };

export function snapshotTable(snapshots: readonly Snapshot[], now: number): string {
  const rows = snapshots.map(
    ({ id, time, group, apps, instance, volumes, bytes: size, isOfReplaced, hostPaths, host }) =>
      [
        id,
        `${time.slice(0, 19).replace("T", " ")} UTC`,
        duration(now - Date.parse(time)),
        group ?? setName(host === undefined ? `${apps[0]}#${instance}` : `${apps[0]}@${host}`),
        `${(hostPaths ?? volumes).join()}${isOfReplaced ? " (replaced)" : ""}`,
        bytes(size),
      ].map((cell) => stripControls(cell)),
  );
  return alignColumns([["snapshot", "time", "age", "owner", "volumes", "size"], ...rows]).join("\n");
}

export const progressLine = (operation: VolumeOperation): string =>
  stripControls(`${setName(operation.target)}: ${phaseText(operation)}`);

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

export function resultLine({ action, target, host, hostPaths, to, result = {} }: VolumeOperation): string {
  const { snapshot, pauseMs, check = "files", downtimeMs, replaced = [] } = result;
  const down = downtimeMs === undefined ? "" : ` The switch took ${seconds(downtimeMs)}.`;
  const kept =
    replaced.length === 0
      ? ""
      : ` The previous copy on ${hostPaths ? to : host} is kept as ${replaced.join(", ")}.`;
  const paused = pauseMs ? `The app was paused for ${seconds(pauseMs)}.` : "Nothing was paused.";
  const texts = {
    backup: `saved as snapshot ${snapshot}. ${paused}`,
    verify: `snapshot ${snapshot} is verified: ${checkTexts[check]}.`,
    restore: `restored${snapshot ? ` from snapshot ${snapshot}` : ""} on ${to}.${down}${kept}`,
    move: replaced.length === 0 ? `already on ${to}.` : `moved to ${to}.${down}${kept}`,
  };
  return stripControls(`${setName(target)}: ${texts[action]}`);
}

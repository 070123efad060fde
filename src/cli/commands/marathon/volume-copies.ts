/** Finds the volumes whose data exists nowhere else. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { shellQuote } from "../../../base/text/shell-quote.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchVolumes, type Volume, volumeSelector } from "../../../cluster/client/volume-client.ts";
import {
  fetchSnapshots,
  fetchVolumeOperations,
  type Snapshot,
} from "../../../cluster/client/volume-operations.ts";
import type { DataLoss } from "../../confirm.ts";
import type { VolumeCall } from "./follow-volume-operations.ts";

export const isReadable = ({ missing, isUnavailable }: Volume): boolean => !missing && !isUnavailable;

/** Returns what is lost with these volumes. Reads the repository, because a recorded backup may be gone from it. */
export async function volumeLosses(
  call: VolumeCall,
  volumes: readonly Volume[],
): Promise<readonly DataLoss[]> {
  const { marathon, options, io } = call;
  if (volumes.length === 0 || options.has("allow-data-loss")) return [];
  const snapshots = await fetchSnapshots(marathon, "/").catch((error: unknown) => {
    if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
    io.stderr(`warning: cannot list the snapshots: ${stripControls(error.state)}\n`);
    return [];
  });
  const unsaved = volumes.filter((volume) => !snapshots.some((snapshot) => holds(snapshot, volume)));
  const moved = await movedVolumes(call, unsaved);
  const lost = unsaved.filter((volume) => !moved.includes(volume));
  const [first] = lost;
  if (first === undefined) return [];
  const what = joinTruncated(lost.map((one) => `volume ${one.containerPath} of ${one.appId} on ${one.host}`));
  const remedy = lost.every(isReadable)
    ? `first run provision volume backup ${lost.length === 1 ? shellQuote(first.id) : "ID for each volume"}`
    : "first bring back its host or its data directory";
  return [{ what, remedy }];
}

function holds({ id, volumeIds = [], isOfReplaced }: Snapshot, volume: Volume): boolean {
  // A restore replaces a volume to go back in time, so the earlier snapshots lack exactly what it was kept for.
  if (volume.state === "replaced") return isOfReplaced === true && volumeIds.includes(volume.id);
  // A moved or restored volume has a new ID, and continues the backups of the volume before it.
  return volumeIds.includes(volume.id) || volume.backup?.last?.snapshot?.startsWith(id) === true;
}

/** Returns the old copies that moves left behind, if the new ones are intact. Only the leader that moved them knows. */
async function movedVolumes(
  { marathon }: VolumeCall,
  volumes: readonly Volume[],
): Promise<readonly Volume[]> {
  const replaced = volumes.filter(({ state }) => state === "replaced");
  if (replaced.length === 0) return [];
  const [operations, all = []] = await Promise.all([fetchVolumeOperations(marathon), fetchVolumes(marathon)]);
  const moves = operations.filter(({ action, state }) => action === "move" && state === "succeeded");
  return replaced.filter((old) =>
    moves.some(
      ({ target, result }) =>
        result?.replaced?.includes(old.id) &&
        all.some(
          (one) => one.set === target && volumeSelector(one) === volumeSelector(old) && isReadable(one),
        ),
    ),
  );
}

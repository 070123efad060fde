/** Finds the volumes and host paths whose data exists nowhere else. */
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
import type { HostPathData } from "../../../cluster/operations/maintenance/host-path-data.ts";
import type { DataLoss } from "../../confirm.ts";
import type { VolumeCall } from "./follow-volume-operations.ts";

export const isReadable = ({ missing, isUnavailable }: Volume): boolean => !missing && !isUnavailable;

/** Returns what is lost with this data. Reads the repository, because a recorded backup may be gone from it. */
export async function dataLosses(
  call: VolumeCall,
  volumes: readonly Volume[],
  hostPaths: readonly HostPathData[] = [],
): Promise<readonly DataLoss[]> {
  const { marathon, options, io } = call;
  if (volumes.length + hostPaths.length === 0 || options.has("allow-data-loss")) return [];
  const snapshots = await fetchSnapshots(marathon, "/").catch((error: unknown) => {
    if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
    io.stderr(`warning: cannot list the snapshots: ${stripControls(error.state)}\n`);
    return [];
  });
  const unsaved = volumes.filter((volume) => !snapshots.some((snapshot) => holds(snapshot, volume)));
  const moved = await movedVolumes(call, unsaved);
  return [
    ...volumeLoss(unsaved.filter((volume) => !moved.includes(volume))),
    ...hostPaths.flatMap((data) => hostPathLoss(data, snapshots)),
  ];
}

function hostPathLoss(
  { app, host, paths }: HostPathData,
  snapshots: readonly Snapshot[],
): readonly DataLoss[] {
  const saved = snapshots.flatMap((one) => (one.host === host ? (one.hostPaths ?? []) : []));
  const lost = paths.filter((path) => !saved.some((outer) => `${path}/`.startsWith(`${outer}/`)));
  const remedy = `first run provision volume backup ${shellQuote(app)}, or copy the files and deploy the app on their new host`;
  return lost.length === 0 ? [] : [{ what: `${lost.join(", ")} of ${app} on ${host}`, remedy }];
}

function volumeLoss(lost: readonly Volume[]): readonly DataLoss[] {
  const [first] = lost;
  if (first === undefined) return [];
  const what = joinTruncated(
    lost.map((one) => `the volume "${one.containerPath}" of ${one.appId} on ${one.host}`),
  );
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

/** The second half of `provision backup --repository`. */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchHostPathSets, fetchVolumes } from "../../../cluster/client/volume-client.ts";
import { startVolumeOperations, type VolumeOperation } from "../../../cluster/client/volume-operations.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";
import { followVolumeOperations } from "../marathon/follow-volume-operations.ts";
import { createAgentMaintenance } from "./maintenance.ts";

/** Leaves out the volumes that have opted out of backups, and orphaned ones. Returns the exit code. */
export async function backUpAllVolumes(
  prepared: PreparedRun,
  options: ParsedOptions,
  io: CliIo,
): Promise<number> {
  const { marathon, close } = await createAgentMaintenance(prepared, options, io).openLeaders();
  try {
    const volumes = [...((await fetchVolumes(marathon)) ?? []), ...(await fetchHostPathSets(marathon))];
    const sets = new Set(volumes.flatMap(({ set, backup }) => (set && backup?.schedules?.length ? set : [])));
    for (const set of new Set(volumes.flatMap(({ set }) => (set === undefined || sets.has(set) ? [] : set))))
      io.stderr(
        stripControls(`${set} is left out, because it has no backup schedule; use provision volume backup\n`),
      );
    const started: VolumeOperation[] = [];
    for (const target of sets)
      try {
        started.push(...(await startVolumeOperations(marathon, { action: "backup", target })));
      } catch (error) {
        if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
        io.stderr(`${formatAnyError(error, io)}\n`);
      }
    const code = await followVolumeOperations({ marathon, options, io }, started);
    return started.length < sets.size ? exitCodes.hostFailed : code;
  } finally {
    await close();
  }
}

/** The step of `provision restore --repository` for replicated databases. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { requirePrimary, sendDatabaseCommand } from "../../../cluster/client/database-client.ts";
import type { App } from "../../../cluster/client/marathon-client.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { isComposeService } from "../../../scheduler/compose-service-label.ts";
import { isDatabaseApp } from "../../../scheduler/databases.ts";
import type { VolumeCall } from "../marathon/follow-volume-operations.ts";
import { followOperation } from "./follow-operation.ts";

/** Restores the apps' databases that the hosts lack. Returns the exit code, so that a failure spares the volumes. */
export async function restoreMissingDatabases(call: VolumeCall, apps: readonly App[]): Promise<number> {
  const { marathon, io } = call;
  const action = "restore the databases";
  let ids = apps.filter((app) => isDatabaseApp(app) && isComposeService(app)).map(({ id }) => id);
  if (ids.length === 0) return exitCodes.fine;
  let code: number = exitCodes.hostFailed;
  try {
    const { databases } = await requirePrimary(marathon, action);
    ids = ids.filter((id) => !databases.some((one) => one.id === id));
    if (ids.length === 0) return exitCodes.fine;
    code = await followOperation(call, await sendDatabaseCommand(marathon, "restore", { ids }, action));
  } catch (error) {
    if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
    io.stderr(`${formatAnyError(error, io)}\n`);
  }
  if (code !== exitCodes.fine)
    io.stderr(
      stripControls(
        `Run provision db restore ID --latest for those that provision db list lacks: ${ids.join(", ")}\n`,
      ),
    );
  return code;
}

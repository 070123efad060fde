import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause } from "../../../base/time/timers.ts";
import { fetchDatabases } from "../../../cluster/client/database-client.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import type { DatabaseOperation } from "../../../scheduler/databases.ts";
import type { VolumeCall } from "../marathon/follow-volume-operations.ts";

const pollMs = 500;
/** Marathon lists an operation only after its next poll of the hosts, and not during its own failover. */
const maxUnlistedMs = 60_000;

/** Prints the steps of a restore, a backup or a verification until it ends. Returns the exit code. */
export async function followOperation(
  { marathon, options, io }: VolumeCall,
  started: DatabaseOperation,
): Promise<number> {
  const stop = (text: string, code: number): number => {
    io.stderr(`${stripControls(text)}\n`);
    return code;
  };
  let [operation, listedAt, printed] = [started, performance.now(), ""];
  while (operation.state === "running") {
    const line = `${stripControls(operation.message)}\n`;
    if (line !== printed) io.stderr(line);
    printed = line;
    await pause(pollMs, io.signal);
    const databases = await fetchDatabases(marathon).catch((error: unknown) => {
      if (!(error instanceof ProvisionError) && !io.signal.aborted) throw error;
    });
    if (io.signal.aborted)
      return stop(
        `Interrupted. The ${started.action} continues; see provision db list.`,
        exitCodes.interrupted,
      );
    const listed = databases?.primary?.operations.find(({ id }) => id === started.id);
    if (listed !== undefined) [operation, listedAt] = [listed, performance.now()];
    else if (performance.now() - listedAt > maxUnlistedMs)
      return stop(
        "The result is unknown, because the primary changed, restarted or does not respond. Check provision db list.",
        exitCodes.hostFailed,
      );
  }
  if (options.has("json")) io.stdout(jsonLine(operation));
  if (operation.state === "failed") return stop(`Failed: ${operation.message}`, exitCodes.hostFailed);
  if (!options.has("json")) io.stdout(`${stripControls(operation.message)}\n`);
  return exitCodes.fine;
}

import { z } from "zod";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { clusterPlaybook, withExtraVars } from "../../cluster-access/gather-cluster.ts";
import { groupAsRoot } from "../../cluster-access/registry-access.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import { outputOnFailure } from "../../run/output-on-failure.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";
import { runWithReporter } from "../../run/report-run.ts";
import { runOnAnyMaster } from "./run-backup-program.ts";

/** Copies the built-in backup repository off hosts that are about to be decommissioned. Throws if one must keep its copy. */
export async function moveBackupStoresFrom(
  prepared: PreparedRun,
  leaving: readonly string[],
  { options, io }: { readonly options: ParsedOptions; readonly io: CliIo },
): Promise<void> {
  const action = `decommission ${leaving.join(", ")}`;
  const leavingStores = async (): Promise<readonly string[]> => {
    const run = { action, option: "--show=stores", io: { ...io, stderr: () => undefined } };
    const { bytes } = await runOnAnyMaster(groupAsRoot(prepared, "mesos_masters", io), run);
    const hosts = z.array(z.string()).parse(JSON.parse(bytes.toString("utf8")));
    return hosts.filter((host) => leaving.includes(host));
  };
  // Unreachable masters are reported by the steps that need them.
  const stores = await leavingStores().catch(() => []);
  if (stores.length === 0) return;
  io.stderr(`${prepared.request.check ? "Would move" : "Moving"} the backups off ${stores.join(", ")}\n`);
  if (prepared.request.check) return;
  const playbooks = [prepared.load(clusterPlaybook(io, "backup-store"))];
  const request = withExtraVars(
    { ...prepared.request, limit: undefined, playbooks },
    { backup_store_leaving: [...leaving] },
  );
  const { exitCode } = await outputOnFailure(io, (quiet) =>
    runWithReporter({ prepared: { ...prepared, request }, options, io: quiet }),
  );
  if (exitCode !== exitCodes.hostFailed && (await leavingStores()).length === 0) return;
  throw new ProvisionError({
    code: "still-needed",
    action,
    state: `the backups on ${stores.join(", ")} could not be copied to another host`,
    fix: "fix the failure above, or remove a permanently lost host from the inventory, and run this again",
  });
}

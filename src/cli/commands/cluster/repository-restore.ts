/** The steps of `provision restore --repository` before and after it replaces the cluster state. */

import { z } from "zod";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause } from "../../../base/time/timers.ts";
import { type MarathonClient, marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import { fetchVolumes } from "../../../cluster/client/volume-client.ts";
import { composeServiceLabel } from "../../../cluster/compose/translation.ts";
import { sendAgentCall } from "../../../cluster/operations/maintenance/drain-agents.ts";
import { builtTagsIn } from "../../../cluster/services/registry.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { type Download, downloadSchema } from "../../../scheduler/marathon/backup/cluster-repository.ts";
import { parentOf, rootGroupId } from "../../../scheduler/marathon/model/path-id.ts";
import { mastersAsRoot } from "../../cluster-access/gather-cluster.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";
import { restoreAsPlanned } from "../marathon/volume-data.ts";
import { createAgentMaintenance } from "./maintenance.ts";
import { runOnAnyMaster } from "./run-backup-program.ts";

const agentsTimeoutMs = 90_000;
const pollMs = 500;

const absentAgentsSchema = z.array(z.object({ id: z.string(), hostname: z.string() }));
type AbsentAgents = z.infer<typeof absentAgentsSchema>;

export async function downloadState({ request }: PreparedRun, id: string, io: CliIo): Promise<Download> {
  const run = { action: "fetch the cluster state", option: `--download=${id}`, io };
  const { bytes } = await runOnAnyMaster(mastersAsRoot(request, io), run);
  const download = downloadSchema.parse(JSON.parse(bytes.toString("utf8")));
  const others = download.recent.filter((one) => one.id !== download.snapshot);
  if (others.length > 0)
    io.stderr(
      stripControls(
        `Other recent snapshots, for --snapshot:\n${others.map(({ id, time }) => `  ${id}  ${new Date(time).toISOString()}\n`).join("")}`,
      ),
    );
  return download;
}

/** Restores the volumes whose hosts are gone, and names what must be built again. Returns the exit code. */
export async function restoreWorkloads(
  prepared: PreparedRun,
  options: ParsedOptions,
  io: CliIo,
): Promise<number> {
  const cluster = createAgentMaintenance(prepared, options, io);
  const { marathon, mesosUrl, close } = await cluster.openLeaders();
  try {
    // Mesos would wait 10 minutes for the old cluster's agents before their apps start elsewhere.
    for (const { id, hostname } of await awaitAgents(marathon, cluster.slaves.length, io)) {
      await sendAgentCall({ mesosUrl, hosts: [hostname], advice: "provision doctor" }, "MARK_AGENT_GONE", id);
      io.stderr(stripControls(`Removed the old agent on ${hostname} from Mesos.\n`));
    }
    const built = await projectsWithBuiltImages(marathon);
    const volumes = (await fetchVolumes(marathon)) ?? [];
    const isLost = volumes.some(({ set, hostPath, missing }) => set && (hostPath === undefined || missing));
    const request = { action: "restore", target: rootGroupId } as const;
    const code = isLost
      ? await restoreAsPlanned({ marathon, options, io }, request, async () => true)
      : exitCodes.fine;
    if (built.length > 0)
      io.stderr(
        stripControls(
          `Built images are not in the backup. If the registry's hosts are new, deploy these again from their source: ${built.join(", ")}\n`,
        ),
      );
    return code === exitCodes.fine ? code : exitCodes.hostFailed;
  } catch (error) {
    // The state has been replaced, so the exit code must not say that nothing changed.
    if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
    io.stderr(
      `${formatAnyError(error, io)}\nThe cluster state is restored. For its volumes, run ${cluster.howToType("volume restore /")}\n`,
    );
    return exitCodes.hostFailed;
  } finally {
    await close();
  }
}

/**
 * Agents register again after the masters restart. A volume on one that has not done so yet would count as lost.
 * Returns the agents that only the restored state knows.
 */
async function awaitAgents(marathon: MarathonClient, count: number, io: CliIo): Promise<AbsentAgents> {
  const schema = z.object({
    slaves: z.array(z.unknown()),
    recovered_slaves: absentAgentsSchema,
    lost_slaves: absentAgentsSchema,
  });
  const deadline = performance.now() + agentsTimeoutMs;
  for (;;) {
    const listed = await marathon
      .ask("/ui/mesos/slaves", schema, { action: "list the agents" })
      .catch(() => undefined);
    const registered = listed?.slaves.length ?? 0;
    if (listed !== undefined && registered >= count)
      return [...listed.recovered_slaves, ...listed.lost_slaves];
    if (performance.now() >= deadline)
      throw new ProvisionError({
        code: "connection-timeout",
        action: "restore the volumes",
        state: `only ${registered} of the inventory's ${count} agents have registered`,
        fix: "provision doctor",
      });
    await pause(pollMs, io.signal);
    io.signal.throwIfAborted();
  }
}

async function projectsWithBuiltImages(marathon: MarathonClient): Promise<readonly string[]> {
  const { apps } = await marathon.ask("/v2/apps", marathonSchemas.apps, { action: "list the apps" });
  const built = apps.filter((app) => builtTagsIn(app).length > 0);
  return [...new Set(built.map(({ id, labels }) => (composeServiceLabel in labels ? parentOf(id) : id)))];
}

/** The steps of `provision restore --repository` before and after it replaces the cluster state. */

import { z } from "zod";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause } from "../../../base/time/timers.ts";
import {
  type App,
  type MarathonClient,
  MarathonRejectedError,
  marathonSchemas,
} from "../../../cluster/client/marathon-client.ts";
import { fetchHostPathSets, fetchVolumes } from "../../../cluster/client/volume-client.ts";
import type { VolumeOperation } from "../../../cluster/client/volume-operations.ts";
import { sendAgentCall } from "../../../cluster/operations/maintenance/drain-agents.ts";
import { builtTagsIn } from "../../../cluster/services/registry.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";
import { type Download, downloadSchema } from "../../../scheduler/marathon/backup/cluster-repository.ts";
import { isWithin, parentOf, rootGroupId } from "../../../scheduler/marathon/model/path-id.ts";
import { mastersAsRoot } from "../../cluster-access/gather-cluster.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";
import { restoreMissingDatabases } from "../databases/restore-missing.ts";
import type { VolumeCall } from "../marathon/follow-volume-operations.ts";
import { restoreAsPlanned } from "../marathon/volume-data.ts";
import { createAgentMaintenance } from "./maintenance.ts";
import { runOnAnyMaster } from "./run-backup-program.ts";

const agentsTimeoutMs = 90_000;
const pollMs = 500;

const absentAgentsSchema = z.array(z.object({ id: z.string(), hostname: z.string() }));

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

/** Removes the old cluster's agents, and restores their volumes. Returns the exit code. */
export async function restoreWorkloads(
  prepared: PreparedRun,
  options: ParsedOptions,
  io: CliIo,
): Promise<number> {
  const cluster = createAgentMaintenance(prepared, options, io);
  const { marathon, mesosUrl, close } = await cluster.openLeaders();
  try {
    const { registered, absent } = await awaitAgents(marathon, cluster.slaves.length, io);
    // Mesos would wait 10 minutes for the old cluster's agents before their apps start elsewhere.
    for (const { id, hostname } of absent) {
      await sendAgentCall({ mesosUrl, hosts: [hostname], advice: "provision doctor" }, "MARK_AGENT_GONE", id);
      io.stderr(stripControls(`Removed the old agent on ${hostname} from Mesos.\n`));
    }
    return await restoreLostVolumes(
      { marathon, options, io },
      registered,
      absent.map(({ hostname }) => hostname),
    );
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

/** Restores the missing databases the volumes that no registered agent has and the host paths of `formerHosts`, and names the projects to deploy again. Returns the exit code. */
export async function restoreLostVolumes(
  call: VolumeCall,
  registered: readonly string[],
  formerHosts: readonly string[] = [],
): Promise<number> {
  const { marathon, io } = call;
  const { apps: all } = await marathon.ask("/v2/apps", marathonSchemas.apps, {
    action: "list the apps",
  });
  const databasesCode = await restoreMissingDatabases(call, all);
  const built = projectsWithBuiltImages(all);
  const volumes = (await fetchVolumes(marathon)) ?? [];
  const homes = new Set(volumes.map(({ agentId }) => String(agentId)));
  await writeOff(
    marathon,
    [...homes].filter((id) => !registered.includes(id)),
  );
  const isLost = volumes.some(({ set, hostPath, missing }) => set && (hostPath === undefined || missing));
  const lostPaths = (await fetchHostPathSets(marathon)).filter(
    ({ host, isShared }) => formerHosts.includes(host) && !isShared,
  );
  const expectsWarning = ({ apps }: VolumeOperation): boolean =>
    apps.some((id) => built.some((project) => isWithin(id, project)));
  const planned = new Set<string>();
  const restore = (target: string): Promise<number> =>
    restoreAsPlanned({ ...call, expectsWarning }, { action: "restore", target }, async (plans) => {
      for (const plan of plans) planned.add(plan.target);
      return true;
    });
  const codes = [databasesCode, isLost ? await restore(rootGroupId) : exitCodes.fine];
  // A new host may have an old one's name, so Marathon cannot tell that these are lost.
  for (const { set } of lostPaths.filter(({ set }) => !planned.has(set)))
    codes.push(
      await restore(set).catch((error: unknown) => {
        if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
        io.stderr(`${formatAnyError(error, io)}\n`);
        return exitCodes.hostFailed;
      }),
    );
  if (built.length > 0)
    io.stderr(
      stripControls(
        `Built images are not in the backup. If the registry's hosts are new, run provision app deploy again in the source directory of each of these: ${built.join(", ")}\n`,
      ),
    );
  return codes.every((code) => code === exitCodes.fine) ? exitCodes.fine : exitCodes.hostFailed;
}

async function writeOff(marathon: MarathonClient, agentIds: readonly string[]): Promise<void> {
  if (agentIds.length === 0) return;
  const request = {
    action: "write off the old agents' volumes",
    method: "POST",
    body: { agentIds },
  } as const;
  await marathon.ask("/v2/volumes/write-off", z.unknown(), request).catch((error: unknown) => {
    // Marathon before 0.4.0 lacks the route, and goes on listing those volumes.
    if (!(error instanceof MarathonRejectedError && [404, 405].includes(error.status))) throw error;
  });
}

interface Agents {
  /** The IDs of the agents that run now. */
  readonly registered: readonly string[];
  /** The agents that only the restored state knows. */
  readonly absent: z.infer<typeof absentAgentsSchema>;
}

/** Agents register again after the masters restart. A volume on one that has not done so yet would count as lost. */
async function awaitAgents(marathon: MarathonClient, count: number, io: CliIo): Promise<Agents> {
  const schema = z.object({
    slaves: z.array(z.object({ id: z.string() })),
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
      return {
        registered: listed.slaves.map(({ id }) => id),
        absent: [...listed.recovered_slaves, ...listed.lost_slaves],
      };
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

function projectsWithBuiltImages(apps: readonly App[]): readonly string[] {
  const built = apps.filter((app) => builtTagsIn(app).length > 0);
  return [...new Set(built.map(({ id, labels }) => (composeServiceLabel in labels ? parentOf(id) : id)))];
}

import { z } from "zod";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { shellQuoteArgv } from "../../../base/text/shell-quote.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchDatabases } from "../../../cluster/client/database-client.ts";
import { MarathonRejectedError } from "../../../cluster/client/marathon-client.ts";
import { fetchVolumes, type Volume, volumeSelector } from "../../../cluster/client/volume-client.ts";
import { volumeTable } from "../../../cluster/operations/volume-text.ts";
import { isWithin, parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

/**
 * Reports the volumes, databases and jobs that `app destroy` did not delete. `id` is the destroyed app or, with --group, the
 * group. A failure here does not change the command's result.
 */
export async function reportLeftovers(call: AppCommandContext, id: string): Promise<void> {
  try {
    await reportVolumes(call, id);
    await reportDatabases(call, id);
    if (call.options.has("group")) await reportJobs(call, id);
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    if (error instanceof MarathonRejectedError && error.status === 404) return;
    call.io.stderr(
      `warning: could not check for remaining volumes and jobs: ${stripControls(error.state)}\n`,
    );
  }
}

async function reportVolumes({ marathon, options, io }: AppCommandContext, id: string): Promise<void> {
  const all = (await fetchVolumes(marathon)) ?? [];
  const kept = all.filter(({ appId, group, apps = [], state }) => {
    if (state === "deleting") return false;
    if (options.has("group")) return appId.startsWith(`${id}/`) || group === id;
    // Never suggest deleting a group volume that other apps use.
    return group === undefined ? appId === id : group === parentOf(id) && apps.every((app) => app === id);
  });
  if (kept.length === 0) return;
  // A restore or a move leaves several group volumes under one name, and `volume rm` then needs their ids.
  const isAmbiguous = (volume: Volume): boolean =>
    volume.group !== undefined &&
    all.some((other) => other !== volume && volumeSelector(other) === volumeSelector(volume));
  const words = new Set(kept.map((volume) => (isAmbiguous(volume) ? volume.id : volumeSelector(volume))));
  const selection = stripControls(shellQuoteArgv([...words]));
  io.stdout(
    `These volumes were kept. Deploying the same app id again reuses them.\n${volumeTable(kept)}\nTo delete their data: provision volume rm ${selection}\n`,
  );
}

async function reportDatabases({ marathon, io }: AppCommandContext, destroyed: string): Promise<void> {
  for (const { id, name } of (await fetchDatabases(marathon)).primary?.databases ?? [])
    if (isWithin(id, destroyed))
      io.stdout(
        stripControls(
          `The database ${name} was kept. Deploying ${id} again reuses it. To delete its data: provision db delete ${id}\n`,
        ),
      );
}

const jobsSchema = z.array(z.object({ id: z.string(), preDeployOf: z.string().optional() }));

async function reportJobs({ marathon, io }: AppCommandContext, group: string): Promise<void> {
  const jobs = await marathon.ask("/v1/jobs", jobsSchema, { action: "list the jobs" });
  for (const { id, preDeployOf } of jobs)
    if (preDeployOf === undefined && `/${id.replaceAll(".", "/")}`.startsWith(`${group}/`))
      io.stdout(
        stripControls(`Job ${id} was kept, with its schedules. To delete it: provision job rm ${id}\n`),
      );
}

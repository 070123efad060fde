/** Reports the apps that a deployment leaves running, and what is out of date in them. */
import { z } from "zod";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { type App, MarathonRejectedError, marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import {
  buildsOf,
  describeBuildChange,
  didRollbackReplaceBuild,
  keptBuildWarning,
  mixedBuildsWarning,
} from "../../../cluster/operations/apps/builds.ts";
import { outdatedAppNotices, type SecretStaleness } from "../../../cluster/operations/apps/stale-apps.ts";
import { commonIdPrefix } from "../../../scheduler/marathon/model/path-id.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

const secretsSchema = z.object({
  secrets: z.array(z.object({ name: z.string(), staleApps: z.array(z.string()) })),
});

/**
 * Lists the stored secrets, each with the apps that still run with an old value. Empty if none of `apps` uses a secret,
 * or if this Marathon has no secret store.
 */
export async function secretAges(
  { marathon }: AppCommandContext,
  apps: readonly App[],
): Promise<readonly SecretStaleness[]> {
  if (!apps.some((app) => "secrets" in app)) return [];
  try {
    return (await marathon.ask("/v2/secrets", secretsSchema, { action: "list secrets" })).secrets;
  } catch (error) {
    if (error instanceof MarathonRejectedError && error.status === 404) return [];
    throw error;
  }
}

/**
 * Reports which of the apps `ids` were not restarted, and what is out of date in them. Call it once Marathon has
 * accepted the deployment. `before` holds the apps as they were before it.
 */
export const reportUnchangedApps = (
  call: AppCommandContext,
  ids: readonly string[],
  before: readonly App[],
): Promise<void> =>
  warnIfReportFails(call, async () => {
    const former = new Map(before.map((app) => [app.id, app]));
    const apps = await withTasks(
      call,
      ids.filter((id) => former.has(id)),
    );
    // Exclude apps that are being deployed. That can happen with an unchanged definition if an earlier deployment was
    // left unfinished.
    const unchanged = apps
      .filter(
        ({ id, version, deployments }) => version === former.get(id)?.version && deployments.length === 0,
      )
      .map(({ id }) => id);
    if (unchanged.length > 0)
      call.io.stdout(
        stripControls(`No changes to ${joinTruncated(unchanged, 10)}: no instance was restarted.\n`),
      );
    const kept = apps.filter(
      ({ id, versionInfo }) =>
        versionInfo.lastConfigChangeAt === former.get(id)?.versionInfo.lastConfigChangeAt,
    );
    await printStale(call, kept, unchanged.length === ids.length);
  });

/** Reports what is out of date in the apps `ids`, which a dry run's plan leaves unchanged. */
export const reportOutdatedApps = (
  call: AppCommandContext,
  ids: readonly string[],
  isNoOp: boolean,
): Promise<void> => warnIfReportFails(call, async () => printStale(call, await withTasks(call, ids), isNoOp));

/** Reports whether `app restart --pull` brought a new build. `before` is the app as it was, with its tasks. */
export const reportImagePullResult = (call: AppCommandContext, before: App): Promise<void> =>
  warnIfReportFails(call, async () => {
    for (const app of await withTasks(call, [before.id])) {
      const line = mixedBuildsWarning(app) ?? describeBuildChange(before, app);
      if (line !== undefined) call.io.stdout(stripControls(`${app.id}: ${line}\n`));
    }
  });

/**
 * Warns after `app abort` if the canary ran a newly pulled build of the same image tag. `before` is the app during its
 * canary, with its tasks.
 */
export const reportAbortedPull = (call: AppCommandContext, before: App): Promise<void> =>
  warnIfReportFails(call, async () => {
    for (const app of await withTasks(call, buildsOf(before).length === 0 ? [] : [before.id]))
      if (didRollbackReplaceBuild(before, app))
        call.io.stderr(stripControls(`warning: ${keptBuildWarning(app.id)}\n`));
  });

async function printStale(call: AppCommandContext, apps: readonly App[], isNoOp: boolean): Promise<void> {
  const secrets = await secretAges(call, apps);
  for (const line of apps.flatMap((app) => outdatedAppNotices(app, secrets, isNoOp, call.keptBuilds)))
    call.io.stdout(`${stripControls(line)}\n`);
}

export async function withTasks(
  { marathon }: AppCommandContext,
  ids: readonly string[],
): Promise<readonly App[]> {
  if (ids.length === 0) return [];
  const query = new URLSearchParams({ id: commonIdPrefix(ids), embed: "apps.tasks" });
  const { apps } = await marathon.ask(`/v2/apps?${query}&embed=apps.images`, marathonSchemas.apps, {
    action: "list the apps",
  });
  const wanted = new Set(ids);
  return apps.filter(({ id }) => wanted.has(id));
}

/**
 * Runs `report` and turns its ProvisionError into a warning, because a failed report must not change the command's
 * result.
 */
export async function warnIfReportFails<T>(
  { io }: AppCommandContext,
  report: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await report();
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    if (!io.signal.aborted)
      io.stderr(`warning: could not check for outdated instances: ${stripControls(error.state)}\n`);
    return undefined;
  }
}

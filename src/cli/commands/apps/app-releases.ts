/** `provision app releases /PROJECT` and `provision app rollback /PROJECT`. */
import { z } from "zod";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { type App, marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import { fetchReleases, type ListedRelease, releasesPath } from "../../../cluster/client/releases.ts";
import { planLines } from "../../../cluster/operations/apps/plan-text.ts";
import { alignColumns } from "../../../cluster/operations/status-text.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { isComposeService } from "../../../scheduler/compose-service-label.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { confirmRisks } from "../../confirm.ts";
import { badUsage } from "../../options/parse-options.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { fetchCurrentApps } from "./app-deploy.ts";
import { followDeploymentToExitCode } from "./app-follow.ts";
import { notFoundError, parseMarathonId } from "./app-inspect.ts";
import { rejectRemovedImage } from "./app-rollback-image.ts";
import { forceQuery, warnOfRollback } from "./app-warnings.ts";
import { localUser } from "./release-origin.ts";

interface ListedProject {
  readonly id: string;
  readonly apps: readonly App[];
  readonly releases: readonly ListedRelease[];
}

/** Undefined if `id` is not a Compose project. Throws if Marathon offers no releases for it. */
export async function findProject(call: AppCommandContext, id: string): Promise<ListedProject | undefined> {
  const apps = (await fetchCurrentApps(call, [id])).filter((app) => parentOf(app.id) === id);
  if (!apps.some(isComposeService)) return undefined;
  const { releases } = (await fetchReleases(call.marathon, id)) ?? {};
  if (releases !== undefined) return { id, apps, releases };
  throw notFoundError(
    `list the releases of ${id}`,
    "Marathon has no releases for this project",
    "the cluster is older than Provision 0.4.0, or your user is limited to some of the services",
    `upgrade the cluster with provision INVENTORY, or roll back single services: provision app rollback ${id}/SERVICE`,
  );
}

export async function listReleases(call: AppCommandContext): Promise<number> {
  const id = parseMarathonId(call.words[0] ?? "", "a group");
  const { releases } = (await findProject(call, id)) ?? {};
  if (releases === undefined) {
    const isService = (await fetchCurrentApps(call, [id])).some(
      (app) => app.id === id && isComposeService(app),
    );
    const fix = isService
      ? `provision app releases ${parentOf(id)}`
      : "run provision app list to see the projects' services";
    throw notFoundError(`list the releases of ${id}`, `${id} is not a Compose project`, undefined, fix);
  }
  call.io.stdout(
    call.options.has("json")
      ? jsonLine(releases)
      : `${stripControls(releaseLines(id, releases).join("\n"))}\n`,
  );
  return exitCodes.fine;
}

function releaseLines(project: string, releases: readonly ListedRelease[]): readonly string[] {
  const rows = releases.map(
    ({ id, time, user = "-", commit, isDirty, services, state, restores, changedVariables = [] }) => {
      const names = services.map(
        ({ appId, change }) =>
          `${appId.slice(project.length + 1)}${change === "changed" ? "" : ` (${change})`}`,
      );
      return [
        `${id}`,
        `${time.slice(0, 19)}Z`,
        user,
        commit === undefined ? "-" : `${commit.slice(0, 8)}${isDirty ? "-dirty" : ""}`,
        restores === undefined ? state : `${state}, restores ${restores}`,
        joinTruncated([...changedVariables.map((name) => `$${name}`), ...names], 10) || "-",
      ];
    },
  );
  const problems = releases.flatMap(({ state, problem }) => (state === "superseded" ? (problem ?? []) : []));
  return [...alignColumns([["RELEASE", "TIME", "USER", "COMMIT", "STATE", "CHANGED"], ...rows]), ...problems];
}

const restorationSchema = marathonSchemas.plan.extend({
  restores: z.number(),
  undoes: z.number().optional(),
  apps: z.array(marathonSchemas.definition),
});

export async function rollBackProject(call: AppCommandContext, project: ListedProject): Promise<number> {
  const { marathon, words, options, io } = call;
  const { id, releases } = project;
  const [, to] = words;
  if (to !== undefined && !/^[1-9]\d{0,8}$/.test(to))
    throw badUsage(
      `invalid release "${to}"`,
      "a project is rolled back to a release number",
      `provision app releases ${id}`,
    );
  const action = `roll back ${id}`;
  const query = new URLSearchParams({
    ...(to && { to }),
    localUser: localUser(),
  });
  const path = `${releasesPath(id)}?${query}&${forceQuery(call)}`;
  const printed = new Set<string>();
  const warn = (text: string): void => {
    if (!printed.has(text)) io.stderr(`warning: ${stripControls(text)}\n`);
    printed.add(text);
  };
  const plan = await marathon.ask(`${path}&dryRun=true`, restorationSchema, { action, method: "POST", warn });
  const { changes = [], restores, undoes, apps } = plan;
  await rejectRemovedImage(call, apps, { id, name: `release ${restores}` });
  const risks = apps.flatMap((next) => {
    const app = project.apps.find((one) => one.id === next.id);
    const isChanged = changes.some((one) => one.app === next.id && one.values.length > 0);
    return app === undefined || !isChanged ? [] : warnOfRollback(call, { action, app, next });
  });
  const [latest] = releases;
  const isBack =
    latest?.state === "failed" && undoes !== undefined && ![latest.id, latest.undoes].includes(undoes);
  if (isBack)
    warn(`release ${latest.id} failed and is already rolled back; this also undoes release ${undoes}`);
  const undone = isBack ? [`also undo release ${undoes}`] : [];
  if (!(await confirmRisks(call, action, [...risks, ...undone]))) return exitCodes.nothingRun;
  const print = (how: string): void => {
    const undoing = undoes === undefined ? "" : `, undoing release ${undoes}`;
    const lines = [`${how} back ${id} to release ${restores}${undoing}`, ...planLines(changes)];
    io.stdout(`${stripControls(lines.join("\n"))}\n`);
  };
  if (options.has("dry-run")) {
    print("Would roll");
    return exitCodes.fine;
  }
  const started = await marathon.ask(path, marathonSchemas.started, {
    action,
    method: "POST",
    isChange: true,
    warn,
  });
  print("Rolling");
  return await followDeploymentToExitCode(
    { ...call, project: id },
    { started, ids: apps.map((app) => app.id) },
  );
}

/** `provision app scale | stop | start | restart | rollback | kill | destroy`. */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { type App, marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import { failedDeployments } from "../../../cluster/operations/apps/follow-deployment.ts";
import {
  changedLines,
  failedVersions,
  isRollbackTarget,
  rollbackBody,
} from "../../../cluster/operations/apps/rollback.ts";
import { composeServiceOf } from "../../../scheduler/marathon/model/compose-keys.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { confirmRisks } from "../../confirm.ts";
import { badUsage } from "../../options/parse-options.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { fetchCurrentApps, instanceCountsBeforeFailure } from "./app-deploy.ts";
import { followDeploymentToExitCode } from "./app-follow.ts";
import { fetchExistingApp, notFoundError, parseMarathonId } from "./app-inspect.ts";
import { reportLeftovers } from "./app-leftovers.ts";
import { restartWithPull } from "./app-pull.ts";
import { forceQuery, warnOfRollback, warnOfWriters } from "./app-warnings.ts";

const pathOf = ({ id }: App): string => `/v2/apps${encodeURI(id)}`;

export async function scaleApp(call: AppCommandContext): Promise<number> {
  const { marathon, words } = call;
  const [name, count = ""] = words;
  if (!/^\d{1,9}$/.test(count))
    throw badUsage(`invalid instance count "${count}"`, undefined, `provision app scale ${name} 2`);
  const app = await fetchExistingApp(marathon, name);
  const instances = Number(count);
  return await scaleTo(call, app, { instances, verb: "scale" });
}

export async function stopApp(call: AppCommandContext): Promise<number> {
  const app = await fetchExistingApp(call.marathon, call.words[0]);
  return await scaleTo(call, app, { instances: 0, verb: "stop" });
}

export async function startApp(call: AppCommandContext): Promise<number> {
  const app = await fetchExistingApp(call.marathon, call.words[0]);
  const previous = app.instances > 0 ? app.instances : await countBeforeStop(call, app);
  const print = (text: string): void => call.io.stdout(`${stripControls(app.id)} ${text}\n`);
  if (app.instances > 0) print("is not stopped: its instance count stays the same.");
  if (previous === undefined)
    print("has no previous instance count in its version history: starting 1 instance.");
  return await scaleTo(call, app, { instances: previous ?? 1, verb: "start" });
}

/**
 * Returns the app's last nonzero instance count. It comes from Marathon's version history, so it does not matter which
 * client stopped the app.
 */
async function countBeforeStop(call: AppCommandContext, app: App): Promise<number | undefined> {
  const { versions } = await call.marathon.ask(`${pathOf(app)}/versions`, marathonSchemas.versions, {
    action: `start ${app.id}`,
  });
  for (const version of versions.toSorted().toReversed()) {
    const { instances } = await readVersion(call, app, version);
    if (instances > 0) return instances;
  }
  return undefined;
}

async function scaleTo(
  call: AppCommandContext,
  app: App,
  { instances, verb }: { readonly instances: number; readonly verb: string },
): Promise<number> {
  const change = { action: `${verb} ${app.id}`, app, next: { ...app, instances }, restarts: false };
  const risks = instances > 1 ? warnOfWriters(call, change) : [];
  // A start returns to a count that the app has already had.
  if (verb !== "start" && !(await confirmRisks(call, change.action, risks))) return exitCodes.nothingRun;
  const started = await call.marathon.ask(`${pathOf(app)}?${forceQuery(call)}`, marathonSchemas.started, {
    action: change.action,
    method: "PUT",
    isChange: true,
    body: { instances },
  });
  return await followDeploymentToExitCode(call, { started, ids: [app.id] });
}

export async function restartApp(call: AppCommandContext): Promise<number> {
  const app = await fetchExistingApp(call.marathon, call.words[0]);
  const change = { action: `restart ${app.id}`, app, next: app, restarts: true };
  if (!(await confirmRisks(call, change.action, warnOfWriters(call, change)))) return exitCodes.nothingRun;
  if (call.options.has("pull")) return await restartWithPull(call, app);
  const started = await call.marathon.ask(
    `${pathOf(app)}/restart?${forceQuery(call)}`,
    marathonSchemas.started,
    {
      action: change.action,
      method: "POST",
      isChange: true,
    },
  );
  return await followDeploymentToExitCode(call, { started, ids: [app.id] });
}

export async function destroyApp(call: AppCommandContext): Promise<number> {
  const { id, path, ids } = await resolveDestroyTarget(call);
  const started = await call.marathon.ask(`${path}?${forceQuery(call)}`, marathonSchemas.started, {
    action: `destroy ${id}`,
    method: "DELETE",
    isChange: true,
  });
  const code = await followDeploymentToExitCode(call, { started, ids, isRemoval: true });
  if (code === exitCodes.fine) await reportLeftovers(call, id);
  return code;
}

/**
 * Returns the app or group to destroy. A group requires --group, so that a truncated app id cannot delete all apps in
 * its group.
 */
async function resolveDestroyTarget(
  call: AppCommandContext,
): Promise<{ id: string; path: string; ids: readonly string[] }> {
  const [word = ""] = call.words;
  if (!call.options.has("group")) {
    const app = await fetchExistingApp(call.marathon, word, "use --group to destroy the whole group");
    return { id: app.id, path: pathOf(app), ids: [app.id] };
  }
  const id = parseMarathonId(word, "a group");
  const ids = (await fetchCurrentApps(call, [id]))
    .map((app) => app.id)
    .filter((app) => app.startsWith(`${id}/`));
  return { id, path: `/v2/groups${encodeURI(id)}`, ids };
}

export async function rollBackApp(call: AppCommandContext): Promise<number> {
  const [word = ""] = call.words;
  const id = parseMarathonId(word, "an app");
  let app: App;
  try {
    app = await fetchExistingApp(call.marathon, word);
  } catch (error) {
    if (!(error instanceof ProvisionError) || error.code !== "bad-usage") throw error;
    const { findProject, rollBackProject } = await import("./app-releases.ts");
    const project = await findProject(call, id);
    if (project === undefined) throw error;
    return await rollBackProject(call, project);
  }
  if (composeServiceOf(app) !== undefined)
    call.io.stderr(
      `note: this rolls back only ${id}. To undo a whole release: provision app rollback ${parentOf(id)}\n`,
    );
  return await rollBackVersion(call, app);
}

async function rollBackVersion(call: AppCommandContext, app: App): Promise<number> {
  const { marathon, words, io } = call;
  const action = `roll back ${app.id}`;
  const known = await marathon.ask(`${pathOf(app)}/versions?embed=givenUp`, marathonSchemas.versions, {
    action,
  });
  const { versions } = known;
  const version = words[1];
  if (version !== undefined && !versions.includes(version))
    throw notFoundError(
      action,
      `${app.id} has no version "${version}"`,
      `available versions, newest first: ${versions.join(", ")}`,
    );
  const target =
    version === undefined
      ? await findRollbackVersion(call, app, known)
      : await readVersion(call, app, version);
  // The previous release always has its image.
  if (version !== undefined)
    await (await import("./app-rollback-image.ts")).rejectRemovedImage(call, [target], {
      id: app.id,
      name: `version ${version}`,
    });
  const risks = warnOfRollback(call, { action, app, next: { ...target, instances: app.instances } });
  if (!(await confirmRisks(call, action, risks))) return exitCodes.nothingRun;
  const printRollback = (how: string): void => {
    for (const line of [`${how} back ${app.id} to version ${target.version}`, ...changedLines(app, target)])
      io.stdout(`${stripControls(line)}\n`);
  };
  if (call.options.has("dry-run")) {
    printRollback("Would roll");
    return exitCodes.fine;
  }
  const suspended = await instanceCountsBeforeFailure(call, app.instances === 0 ? [app] : []);
  const counted = { ...app, instances: suspended.get(app.id) ?? app.instances };
  const started = await marathon.ask(
    `${pathOf(app)}?partialUpdate=false&${forceQuery(call)}`,
    marathonSchemas.started,
    {
      action,
      method: "PUT",
      isChange: true,
      body: rollbackBody(counted, target),
    },
  );
  printRollback("Rolling");
  return await followDeploymentToExitCode(call, { started, ids: [app.id] });
}

const readVersion = ({ marathon }: AppCommandContext, app: App, version: string): Promise<App> =>
  marathon.ask(`${pathOf(app)}/versions/${encodeURIComponent(version)}`, marathonSchemas.definition, {
    action: `read version ${version} of ${app.id}`,
  });

/** Finds the newest earlier version that did not fail and has a different configuration. Scaling also creates versions. */
async function findRollbackVersion(
  call: AppCommandContext,
  app: App,
  { versions, givenUp }: Readonly<Record<"versions" | "givenUp", readonly string[]>>,
): Promise<App> {
  const failed = new Set([...failedVersions(app, await failedDeployments(call.marathon)), ...givenUp]);
  let idle: App | undefined;
  for (const version of versions) {
    if (version >= app.version || failed.has(version)) continue;
    const target = await readVersion(call, app, version);
    if (!isRollbackTarget(target, app)) continue;
    if (target.instances > 0) return idle !== undefined && isSameRelease(idle, target) ? idle : target;
    // This version had no instances. It may be a working configuration that was merely stopped, so keep it as a
    // candidate and check whether an older version ran with the same configuration.
    if (app.instances === 0 || isSameRelease(target, app)) return target;
    idle ??= target;
  }
  if (idle !== undefined) return idle;
  throw notFoundError(
    `roll back ${app.id}`,
    `${app.id} has no earlier configuration${failed.size === 0 ? "" : " that deployed successfully"}`,
    "a rollback needs an earlier version with different settings",
    `correct the ${composeServiceOf(app) === undefined ? "app" : "Compose"} file and run provision app deploy FILE`,
  );
}

const isSameRelease = (a: App, b: App): boolean =>
  a.versionInfo.lastConfigChangeAt === b.versionInfo.lastConfigChangeAt;

export async function killInstance({ marathon, words, io }: AppCommandContext): Promise<number> {
  const [name, part = ""] = words;
  const app = await fetchExistingApp(marathon, name);
  const ids = (app.tasks ?? []).map(({ id }) => id);
  const matches = ids.includes(part) ? [part] : ids.filter((id) => part !== "" && id.includes(part));
  const [id] = matches;
  if (id === undefined || matches.length > 1)
    throw notFoundError(
      `kill an instance of ${app.id}`,
      id === undefined
        ? `${app.id} has no instance "${part}"`
        : `"${part}" matches ${matches.length} instances`,
      ids.length === 0 ? "the app has no instances" : `its instances are ${ids.join(", ")}`,
    );
  const path = `${pathOf(app)}/tasks/${encodeURIComponent(id)}`;
  await marathon.ask(path, marathonSchemas.anything, {
    action: `kill ${id}`,
    method: "DELETE",
    isChange: true,
  });
  io.stdout(`Killing ${stripControls(id)}. Marathon will start a replacement.\n`);
  return exitCodes.fine;
}

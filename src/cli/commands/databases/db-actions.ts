/** `provision db list | psql | switchover | restore | backup | verify | delete`. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  fetchDatabases,
  type Primary,
  requirePrimary,
  sendDatabaseCommand,
} from "../../../cluster/client/database-client.ts";
import { databasesText, utcText } from "../../../cluster/operations/database-text.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { isDatabaseApp } from "../../../scheduler/databases.ts";
import { cacheNamesForCompletion } from "../../completion-cache.ts";
import { confirm, type DataLoss } from "../../confirm.ts";
import { fetchCurrentApps } from "../apps/app-deploy.ts";
import { execInApp } from "../apps/app-exec-session.ts";
import { fetchExistingApp, notFoundError, parseMarathonId } from "../apps/app-inspect.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { followOperation } from "./follow-operation.ts";
import { parseRestoreTime } from "./restore-time.ts";

function report({ io, options }: AppCommandContext, result: object, text: string): number {
  io.stdout(options.has("json") ? jsonLine(result) : `${stripControls(text)}\n`);
  return exitCodes.fine;
}

export async function listDatabases(call: AppCommandContext): Promise<number> {
  const all = await fetchDatabases(call.marathon);
  if (all.primary !== undefined)
    cacheNamesForCompletion(
      call,
      "databases",
      all.primary.databases.map(({ id }) => id),
    );
  return report(call, all, databasesText(all, Date.now()));
}

export async function openPsql(call: AppCommandContext): Promise<number> {
  const app = await fetchExistingApp(call.marathon, call.words[0]);
  if (!isDatabaseApp(app))
    throw notFoundError(
      `connect to ${app.id}`,
      "it is not a service with x-provision: {database: postgres}",
      undefined,
      `for PostgreSQL in a container, run provision app exec ${app.id} -- psql -U USER`,
    );
  return await execInApp(call, ["psql", ...(call.options.afterDashes ?? [])]);
}

export async function switchOver(call: AppCommandContext): Promise<number> {
  const request = { to: call.options.value("to") };
  const result = await sendDatabaseCommand(call.marathon, "switchover", request, "switch the primary");
  return report(call, result, `The primary is ${result.primary}.`);
}

export async function restoreDatabase(call: AppCommandContext): Promise<number> {
  const { marathon, options, words, io } = call;
  const id = parseMarathonId(words[0] ?? "", "an app");
  const [given, action] = [options.value("time"), `restore ${id}`];
  const time = given === undefined ? undefined : parseRestoreTime(given);
  await requirePrimary(marathon, action);
  io.stderr(
    time === undefined
      ? `${id} will be restored to the end of its backups.\n`
      : `${id} will go back to ${utcText(time)}, and its clients must reconnect. Its current data is kept as a replaced database.\n`,
  );
  if (
    !(await confirm(call, {
      action,
      effects: ["switch the database to the data of a backup"],
      question: "Restore?",
    }))
  )
    return exitCodes.nothingRun;
  return await followOperation(
    call,
    await sendDatabaseCommand(marathon, "restore", { ids: [id], time }, action),
  );
}

export const backUpDatabases = async (call: AppCommandContext): Promise<number> =>
  await followOperation(
    call,
    await sendDatabaseCommand(call.marathon, "backup", {}, "back up the databases"),
  );

export const verifyBackup = async (call: AppCommandContext): Promise<number> =>
  await followOperation(call, await sendDatabaseCommand(call.marathon, "verify", {}, "verify the backup"));

/** Undefined if `db restore --time` can bring the database back. */
function databaseLoss(id: string, name: string, backups: Primary["backups"]): DataLoss | undefined {
  const { window, archiveFailure, disabledBecause } = backups;
  const stamp = /_replaced_(\d{4})(\d\d)(\d\d)_(\d\d)(\d\d)(\d\d)$/.exec(name);
  const what = `the database ${name}`;
  if (stamp !== null) {
    // A restore finds it only at a time when it was still the service's database.
    const at = Date.parse(`${stamp.slice(1, 4).join("-")}T${stamp.slice(4).join(":")}Z`);
    if (window !== undefined && window.from < at && at < (archiveFailure?.since ?? Infinity))
      return undefined;
    return { what, remedy: `first read what you need with provision db psql ${id} -- -d ${name}` };
  }
  if (window !== undefined && archiveFailure === undefined) return undefined;
  const first =
    disabledBecause === undefined ? "run provision db backup" : `enable backups (${disabledBecause})`;
  return { what, remedy: `first ${first}` };
}

export async function deleteDatabase(call: AppCommandContext): Promise<number> {
  const { marathon, options, words } = call;
  const id = parseMarathonId(words[0] ?? "", "an app");
  const replaced = options.value("replaced");
  const action = `delete ${replaced === undefined ? "the" : "a replaced"} database of ${id}`;
  const { databases, backups } = await requirePrimary(marathon, action);
  const database = databases.find((one) => one.id === id);
  const old = database?.replaced.map(({ name }) => name) ?? [];
  if (database === undefined || (replaced !== undefined && !old.includes(replaced)))
    throw notFoundError(action, "there is no such database", undefined, "provision db list");
  const apps = replaced === undefined ? await fetchCurrentApps(call, [id]) : [];
  if (apps.some((app) => app.id === id && isDatabaseApp(app)))
    throw new ProvisionError({
      code: "still-needed",
      action,
      state: "its service is still deployed",
      fix: "remove the service from its project first; for a replaced database, add --replaced NAME",
    });
  const deleted = replaced === undefined ? [database.name, ...old] : [replaced];
  const question = stripControls(`Permanently delete the data in ${deleted.join(", ")}?`);
  const effects = [`permanently delete ${deleted.join(", ")}`];
  const losses = deleted.flatMap((name) => databaseLoss(id, name, backups) ?? []);
  if (!(await confirm(call, { action, question, effects, losses }))) return exitCodes.nothingRun;
  await sendDatabaseCommand(marathon, "delete", { id, replaced }, action);
  return report(call, { deleted }, `Deleted ${deleted.join(", ")}.`);
}

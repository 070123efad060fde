/** The steps of a Compose deployment for its services with `x-provision: {database: postgres}`. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { requirePrimary, sendDatabaseCommand } from "../../../cluster/client/database-client.ts";
import type { App } from "../../../cluster/client/marathon-client.ts";
import { storageSpecOf } from "../../../cluster/client/volume-overlap.ts";
import type { DatabaseService, Facts, Translation } from "../../../cluster/compose/translation.ts";
import { isDatabaseApp } from "../../../scheduler/databases.ts";
import { dataMountsOf } from "../../../scheduler/marathon/model/host-volumes.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { runScript } from "./database-scripts.ts";
import { importStateScript } from "./import-mark.ts";

export interface DatabasePlan {
  /** They need confirmation. */
  readonly warnings: readonly string[];
  /** Runs just before the group is sent. */
  apply(): Promise<void>;
}

const refusal = ({ id }: DatabaseService, state: string, fix: string): ProvisionError =>
  new ProvisionError({ code: "marathon-refused", action: `deploy the database ${id}`, state, fix });

/** Throws if a database cannot be deployed. Changes nothing. */
export async function planDatabases(
  call: AppCommandContext,
  { databaseServices, group }: Translation,
  { apps = [], volumes = [] }: Facts,
): Promise<DatabasePlan> {
  const warnings = apps
    .filter((app) => isDatabaseApp(app) && group.apps.some(({ id }) => id === app.id))
    .filter((app) => !databaseServices.some(({ id }) => id === app.id))
    .map(
      ({ id }) =>
        `${id} no longer has x-provision.database, so it becomes a container without the database's data. The database is kept.`,
    );
  const steps: (() => Promise<void>)[] = [];
  for (const database of databaseServices) {
    const { id, name } = database;
    await checkVersion(call, database);
    const isNew = await create(call, database, true);
    const app = apps.find((one) => one.id === id);
    if (app !== undefined && isDatabaseApp(app) && isNew)
      throw refusal(
        database,
        "the service is deployed, but the database hosts lack its database",
        `run provision db restore ${id} --latest, or provision db import ${id} --file DUMP; for an empty database, first run provision app destroy ${id}`,
      );
    if (app !== undefined && isContainerWithData(app)) {
      await checkImported(call, database, isNew);
      // Pushing the images may take long.
      steps.push(() => checkImported(call, database, isNew));
    }
    if (!isNew) continue;
    const kept = database.volumes.filter((volume) => volumes.includes(volume));
    if (kept.length > 0)
      warnings.push(
        `${id} gets an empty database, although the volume ${kept.join(", ")} exists. For its data, deploy without x-provision.database, and run provision db import ${id}`,
      );
    const report = (verb: string): void =>
      call.io.stdout(`${stripControls(`${verb} the database ${name} of ${id} on the database hosts`)}\n`);
    if (call.options.has("dry-run")) report("Would create");
    steps.push(() => create(call, database, false).then(() => report("Created")));
  }
  const apply = async (): Promise<void> => {
    for (const step of steps) await step();
  };
  return { warnings, apply };
}

async function create(
  { marathon }: AppCommandContext,
  { id, name, owner, password }: DatabaseService,
  dryRun: boolean,
): Promise<boolean> {
  const request = { id, name, owner, password, dryRun };
  return (await sendDatabaseCommand(marathon, "create", request, `deploy the database ${id}`)).isNew;
}

async function checkVersion({ marathon, io }: AppCommandContext, database: DatabaseService): Promise<void> {
  const { majorVersion } = await requirePrimary(marathon, `deploy the database ${database.id}`);
  const hosts = `the database hosts run PostgreSQL ${majorVersion}`;
  if (database.majorVersion === undefined)
    io.stderr(`warning: the image of ${database.id} names no major version; ${hosts}\n`);
  else if (database.majorVersion !== majorVersion)
    throw refusal(
      database,
      `its image has PostgreSQL ${database.majorVersion}, but ${hosts}`,
      `use an image of that version, such as postgres:${majorVersion}`,
    );
}

function isContainerWithData(app: App): boolean {
  const spec = storageSpecOf(app.id, app);
  return !isDatabaseApp(app) && spec !== undefined && dataMountsOf(spec).length > 0;
}

async function checkImported(
  call: AppCommandContext,
  database: DatabaseService,
  isNew: boolean,
): Promise<void> {
  const { id } = database;
  const action = `check that the data of ${id} has been imported`;
  const state = isNew
    ? "never"
    : (await runScript(call, { appId: id, script: importStateScript, action })).trim();
  if (state === "unchanged") return;
  throw state === "never"
    ? refusal(
        database,
        "it runs as a container, whose data has not been imported",
        `provision db import ${id}`,
      )
    : refusal(
        database,
        "its container may have accepted writes since the import",
        `stop the services that write to it, and run provision db import ${id} again; the present data on the database hosts is then kept as a replaced database`,
      );
}

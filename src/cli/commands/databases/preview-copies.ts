/** Copies a project's replicated databases into the PostgreSQL containers of its preview. */
import { posix } from "node:path";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { mountedVolumes } from "../../../cluster/compose/plan-storage.ts";
import { idOf, serviceOf } from "../../../cluster/compose/preview/app-fields.ts";
import { loaderIdOf } from "../../../cluster/compose/preview/preparation-apps.ts";
import type { PreviewTranslation } from "../../../cluster/compose/preview/translate-preview.ts";
import { isComposeService } from "../../../scheduler/compose-service-label.ts";
import { isDatabaseApp } from "../../../scheduler/databases.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { fetchCurrentApps } from "../apps/app-deploy.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { dumpScript, loadScript, pipeScripts, runScript } from "./database-scripts.ts";

export interface DatabaseCopy {
  /** The IDs of the source's app and of the preview's. */
  readonly from: string;
  readonly to: string;
  /** The preview's volumes that receive the data. */
  readonly volumes: readonly string[];
}

/** Init scripts, or an earlier attempt, have already filled the database. */
const recreateScript = `sql -d template1 -v name="$PGDATABASE" >/dev/null <<'SQL'
DROP DATABASE IF EXISTS :"name";
CREATE DATABASE :"name" TEMPLATE template0;
SQL`;

/** Returns the IDs of a project's database apps. */
export const sourceDatabases = async (call: AppCommandContext, project: string): Promise<readonly string[]> =>
  (await fetchCurrentApps(call, [project]))
    .filter((app) => parentOf(app.id) === project && isDatabaseApp(app) && isComposeService(app))
    .map(({ id }) => id);

/** Matches services by name. Throws if one cannot be copied, and changes nothing. */
export async function planCopies(
  call: AppCommandContext,
  { id, group, databases }: PreviewTranslation,
  sources: readonly string[],
): Promise<readonly DatabaseCopy[]> {
  const copies: DatabaseCopy[] = [];
  for (const from of sources) {
    const app = group.apps.find((one) => idOf(one) === `${id}/${posix.basename(from)}`);
    if (app === undefined) {
      call.io.stderr(`warning: ${from} is not copied, because the preview has no service of that name\n`);
      continue;
    }
    const [action, volumes] = [`copy the data of ${from}`, [...mountedVolumes([app])]];
    if (databases.get(serviceOf(app))?.engine !== "postgres" || volumes.length === 0)
      throw new ProvisionError({
        code: "marathon-refused",
        action,
        state: `the service ${serviceOf(app)} is not a PostgreSQL server with a volume`,
        fix: "give it the official image's command, and x-provision: {database: postgres}",
      });
    await runScript(call, { appId: from, script: "sql -c ''", action });
    copies.push({ from, to: idOf(app), volumes });
  }
  return copies;
}

/** The copy's loader must be running. */
export async function copyDatabase(call: AppCommandContext, { from, to }: DatabaseCopy): Promise<void> {
  const [appId, action] = [loaderIdOf(to), `copy the data of ${from}`];
  call.io.stdout(`Copying the current data of ${from}\n`);
  await runScript(call, { appId, script: recreateScript, action });
  await pipeScripts(call, { appId: from, script: dumpScript, action }, { appId, script: loadScript, action });
}

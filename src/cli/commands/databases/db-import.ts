/** `provision db import`: loads a container's database, or a dump, beside the service's database and then switches. */
import { createReadStream } from "node:fs";
import { resolve } from "node:path";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { requirePrimary, sendDatabaseCommand } from "../../../cluster/client/database-client.ts";
import { MarathonClient, MarathonRejectedError } from "../../../cluster/client/marathon-client.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { isComposeService } from "../../../scheduler/compose-service-label.ts";
import { isDatabaseApp } from "../../../scheduler/databases.ts";
import { confirm } from "../../confirm.ts";
import { fetchExistingApp } from "../apps/app-inspect.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { dumpScript, loadScript, pipeScripts, runScript } from "./database-scripts.ts";
import { importAppId, removeImportApp, startImportApp } from "./import-app.ts";
import { countScript, freezeScript, markScript, thawScript } from "./import-mark.ts";
import { checkContainer, checkDumpFile, importRefusal } from "./import-source.ts";

const cleanupMs = 60_000;
/** The app's name resolves only once HAProxy and DNS on its agent have it. */
const awaitStagedScript = `PGDATABASE=$1
for attempt in $(seq 60); do PGCONNECT_TIMEOUT=5 sql -c '' 2>/dev/null && exit; sleep 1; done
sql -c ''`;

export async function importDatabase(call: AppCommandContext): Promise<number> {
  const { marathon, options, words, io } = call;
  const app = await fetchExistingApp(marathon, words[0]);
  const { id } = app;
  const given = options.value("file");
  const file = given === undefined ? undefined : resolve(io.cwd, given);
  if (!isComposeService(app)) throw importRefusal(id, "it is not a service of a Compose project");
  if (isDatabaseApp(app) && file === undefined)
    throw importRefusal(id, "it is already on the database hosts", "to replace its data, add --file DUMP");
  if (!isDatabaseApp(app) && file !== undefined)
    throw importRefusal(id, "it runs as a container", "omit --file to import the container's data");
  const { majorVersion } = await requirePrimary(marathon, `import ${id}`);
  await (file === undefined ? checkContainer(call, id, majorVersion) : checkDumpFile(id, file));
  io.stderr(
    file === undefined
      ? `${id} will be read-only from now until you deploy it as a database. Its volume is kept.\n`
      : `The dump will replace the data of ${id}. Its current data is kept as a replaced database.\n`,
  );
  if (!(await confirm(call, { action: `import ${id}`, question: "Import?" }))) return exitCodes.nothingRun;
  const progress = { isFrozen: false };
  try {
    await startImportApp(call, app);
    const replaced = await load(call, id, file, progress);
    const next = `Add x-provision: {database: postgres} to the service, use an image of PostgreSQL ${majorVersion}, and deploy the project now.`;
    const kept = replaced === undefined ? [] : [`The replaced database is kept as ${replaced}.`];
    io.stdout(`${stripControls([`Imported ${id}.`, ...kept, ...(file ? [] : [next])].join("\n"))}\n`);
    return exitCodes.fine;
  } catch (error) {
    if (!io.signal.aborted) io.stderr(`${formatAnyError(error, io)}\n`);
    if (progress.isFrozen)
      await cleanUp(
        call,
        `${id} is still read-only; see "Import" in docs/apps/replicated-postgres.md`,
        async (fresh) => {
          await runScript(fresh, { appId: id, script: thawScript, action: `make ${id} writable` });
          io.stderr(`${id} accepts writes again.\n`);
        },
      );
    return io.signal.aborted ? exitCodes.interrupted : exitCodes.hostFailed;
  } finally {
    await cleanUp(call, `run provision app destroy ${importAppId(id)}`, (fresh) =>
      removeImportApp(fresh, id),
    );
  }
}

/** Returns the name of the database that was replaced. */
async function load(
  call: AppCommandContext,
  id: string,
  file: string | undefined,
  progress: { isFrozen: boolean },
): Promise<string | undefined> {
  const { marathon, io } = call;
  const action = `import ${id}`;
  const inSource = (script: string, ...args: string[]) => ({ appId: id, script, args, action });
  const inClient = (script: string, ...args: string[]) => ({ appId: importAppId(id), script, args, action });
  // Only a container can read its secrets.
  const login = await runScript(
    call,
    inClient(String.raw`printf '%s\0' "$PGDATABASE" "$PGUSER" "$PGPASSWORD"`),
  );
  const [name = "", owner = "", password = ""] = login.split("\0");
  if (password === "")
    throw importRefusal(id, "it has no password", "set POSTGRES_PASSWORD, and deploy it first");
  const { staged } = await sendDatabaseCommand(marathon, "stage", { id, name, owner, password }, action);
  await runScript(call, inClient(awaitStagedScript, staged));
  const activate = async (): Promise<string | undefined> =>
    (await sendDatabaseCommand(marathon, "activate", { id, staged }, action)).replaced;
  const loader = inClient(`PGDATABASE=$1\n${loadScript}`, staged);
  io.stderr(`${stripControls(`Copying the data of ${name}`)}\n`);
  if (file !== undefined) {
    await runScript(call, loader, { stdin: createReadStream(file) });
    return await activate();
  }
  progress.isFrozen = true;
  const rows = (await runScript(call, inSource(freezeScript + countScript))).trim();
  await pipeScripts(call, inSource(dumpScript), loader);
  if ((await runScript(call, inSource(countScript))).trim() !== rows)
    throw importRefusal(
      id,
      "a client overrode the read-only setting and wrote to it",
      "stop the services that write to it, and import again",
    );
  const replaced = await activate();
  await runScript(call, inSource(markScript, rows));
  return replaced;
}

/** Runs `work` even after Ctrl-C, and prints `advice` if it fails. */
async function cleanUp(
  call: AppCommandContext,
  advice: string,
  work: (fresh: AppCommandContext) => Promise<void>,
): Promise<void> {
  const { marathon, io } = call;
  const signal = AbortSignal.timeout(cleanupMs);
  try {
    await work({
      ...call,
      io: { ...io, signal },
      marathon: new MarathonClient(marathon.url, signal, marathon.credentials),
    });
  } catch (error) {
    if (error instanceof MarathonRejectedError && error.status === 404) return;
    io.stderr(
      `warning: ${advice} (${stripControls(error instanceof ProvisionError ? error.state : `${error}`)})\n`,
    );
  }
}

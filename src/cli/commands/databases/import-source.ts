/** Checks what `provision db import` is about to load, before anything changes. */
import { open } from "node:fs/promises";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { runScript } from "./database-scripts.ts";

export const importRefusal = (id: string, state: string, fix?: string): ProvisionError =>
  new ProvisionError({ code: "marathon-refused", action: `import ${id}`, state, fix });

/** Prints the server's major version, and then a line for each thing that pg_dump leaves out. */
const surveyScript = `sql <<'SQL'
SELECT current_setting('server_version_num')::int / 10000;
SELECT 'the role ' || rolname FROM pg_roles WHERE rolname <> current_user AND rolname !~ '^pg_' AND oid >= 16384;
SELECT 'the setting ' || split_part(entry, '=', 1) FROM pg_db_role_setting, unnest(setconfig) entry
WHERE entry !~ '^(default_transaction_read_only|provision[.]imported)=';
SQL
others=$(sql -c 'SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND datname <> current_database()')
printf '%s\\n' "$others" | while IFS= read -r PGDATABASE; do
  [ -z "$PGDATABASE" ] || sql -c "SELECT 'the database ' || current_database() FROM pg_stat_user_tables LIMIT 1"
done`;

export async function checkContainer(
  call: AppCommandContext,
  id: string,
  hostsVersion: number,
): Promise<void> {
  const survey = await runScript(call, {
    appId: id,
    script: surveyScript,
    action: `read the database of ${id}`,
  });
  const [version, ...rest] = stripControls(survey.trim()).split("\n");
  if (Number(version) > hostsVersion)
    throw importRefusal(
      id,
      `it runs PostgreSQL ${version}, which is newer than the database hosts' ${hostsVersion}`,
      `keep it in its container, or use database hosts whose distribution has PostgreSQL ${version}`,
    );
  if (rest.length === 0) return;
  const state = `the import leaves these behind: ${rest.join(", ")}`;
  if (!call.options.has("force"))
    throw importRefusal(
      id,
      state,
      "a service gets one database and one role; to import only those, add --force",
    );
  call.io.stderr(`warning: ${state}\n`);
}

/** psql would commit the first half of a truncated dump without an error. */
export async function checkDumpFile(id: string, path: string): Promise<void> {
  const [head, tail] = await endsOf(path).catch((error: unknown) => {
    throw importRefusal(id, `cannot read ${path}: ${systemErrorDescription(error)}`);
  });
  if (head.includes("\0"))
    throw importRefusal(
      id,
      `${path} is not plain SQL`,
      "decompress it, or convert it with pg_restore --no-owner --no-acl --file=dump.sql",
    );
  if (
    head.trim() === "" ||
    (head.includes("PostgreSQL database dump") && !tail.includes("database dump complete"))
  )
    throw importRefusal(id, `${path} is incomplete`, "run pg_dump again, and check its exit code");
}

async function endsOf(path: string): Promise<readonly [string, string]> {
  const length = 4_096;
  await using file = await open(path);
  const textAt = async (position: number): Promise<string> => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
    return buffer.toString("latin1", 0, bytesRead);
  };
  return [await textAt(0), await textAt(Math.max(0, (await file.stat()).size - length))];
}

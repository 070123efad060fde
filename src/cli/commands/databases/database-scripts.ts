/** Runs shell scripts in a PostgreSQL service's container, logged in as the owner of its database. */
import { PassThrough, Readable, Writable } from "node:stream";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { shellHelpers } from "../../../cluster/compose/preview/preparation-scripts.ts";
import { chooseInstance, runInInstance } from "../apps/app-exec-session.ts";
import { fetchExistingApp } from "../apps/app-inspect.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

export interface DatabaseScript {
  readonly appId: string;
  /** Stops at the first error. `sql` is psql with bare output, and may write to a read-only database. */
  readonly script: string;
  readonly args?: readonly string[];
  readonly action: string;
}

const login = `${shellHelpers}
PGUSER=$(setting POSTGRES_USER) PGDATABASE=$(setting POSTGRES_DB) PGPASSWORD=$(setting POSTGRES_PASSWORD)
[ -n "$PGUSER" ] || PGUSER=postgres
[ -n "$PGDATABASE" ] || PGDATABASE=$PGUSER
export PGUSER PGDATABASE PGPASSWORD
sql() { PGOPTIONS='-c default_transaction_read_only=off' psql -XqAtw -v ON_ERROR_STOP=1 "$@"; }
`;

export const dumpScript = "exec pg_dump -w --no-owner --no-acl";
/** Ends with ANALYZE, because a dump has no statistics for the planner. */
export const loadScript = "sql -1 -f - >/dev/null\nsql -c 'SET client_min_messages = error' -c ANALYZE";
const maxErrorLength = 2_000;

const collector = (onChunk: (chunk: Buffer) => void): Writable =>
  new Writable({
    write(chunk: Buffer, _encoding, done) {
      onChunk(chunk);
      done();
    },
  });

/** Returns the script's output, unless `stdout` takes it. Throws with its last errors if it fails. */
export async function runScript(
  call: AppCommandContext,
  { appId, script, args = [], action }: DatabaseScript,
  { stdin = Readable.from([]), stdout }: { readonly stdin?: Readable; readonly stdout?: Writable } = {},
): Promise<string> {
  const output: Buffer[] = [];
  let errors = "";
  const stdio = {
    stdin,
    stdout: stdout ?? collector((chunk) => output.push(chunk)),
    stderr: collector((chunk) => {
      errors = `${errors}${chunk}`.slice(-maxErrorLength);
    }),
  };
  const task = chooseInstance(await fetchExistingApp(call.marathon, appId), undefined, action);
  const argv = ["sh", "-c", login + script, "sh", ...args];
  const code = await runInInstance(
    { ...call, io: { ...call.io, stdio: () => stdio } },
    { task, argv, action },
  );
  if (code === 0) return Buffer.concat(output).toString();
  const state = stripControls(errors.trim()) || `the command in ${appId} exited with code ${code}`;
  throw new ProvisionError({ code: "marathon-refused", action, state });
}

/** Pipes one script into another. Throws the first failure, so the output of `to` counts only if this returns. */
export async function pipeScripts(
  call: AppCommandContext,
  from: DatabaseScript,
  to: DatabaseScript,
): Promise<void> {
  const pipe = new PassThrough().on("error", () => undefined);
  const failure = new AbortController();
  const inner = { ...call, io: { ...call.io, signal: AbortSignal.any([call.io.signal, failure.signal]) } };
  // A session destroys its input when it ends. The writer must not fail before the reader has reported why.
  const stdin = new PassThrough();
  pipe.pipe(stdin);
  const stop = (error: unknown): void => {
    failure.abort(error);
    pipe.unpipe().resume();
  };
  await Promise.all([
    runScript(inner, from, { stdout: pipe }).then(() => void pipe.end(), stop),
    runScript(inner, to, { stdin }).then(() => {
      if (!pipe.writableEnded)
        stop(
          new ProvisionError({
            code: "marathon-refused",
            action: to.action,
            state: "psql stopped before the end of the dump",
          }),
        );
    }, stop),
  ]);
  failure.signal.throwIfAborted();
}

/** `provision secret …`: manages Marathon's secret store. */
import { z } from "zod";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  type App,
  type MarathonClient,
  MarathonRejectedError,
  marathonSchemas,
} from "../../../cluster/client/marathon-client.ts";
import { alignColumns } from "../../../cluster/operations/status-text.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { commonIdPrefix } from "../../../scheduler/marathon/model/path-id.ts";
import {
  isSecretName,
  maxSecretBytes,
  secretName,
  secretNameRule,
} from "../../../scheduler/marathon/secrets/secret-name.ts";
import { cacheNamesForCompletion } from "../../completion-cache.ts";
import { confirm } from "../../confirm.ts";
import type { CliIo, Command } from "../../io.ts";
import { badUsage, type ParsedOptions } from "../../options/parse-options.ts";
import type { AppCommandContext } from "./app-command-context.ts";
import { marathonCommand } from "./marathon-command.ts";
import { byteOrderMarkWarning, storedPasswordWarning } from "./secret-warnings.ts";

export const secretCommand: Command = marathonCommand({
  name: "secret",
  subcommands: {
    set: {
      takes: "NAME",
      summary: "Create or change a secret, with the value from standard input or a prompt",
      specs: [{ long: "raw", help: "keep the newline at the end of a one-line value" }],
      check: checkSetArguments,
      load: async () => setSecret,
    },
    list: {
      takes: "",
      summary: "List secrets and the apps and jobs that use them",
      specs: [
        { long: "all", help: "list each value and file that app deploy uploaded" },
        { long: "json", help: "print JSON" },
      ],
      load: async () => listSecrets,
    },
    rm: {
      takes: "NAME",
      summary: "Delete a secret that no app or job uses",
      specs: [{ long: "yes", short: "y", help: "do not ask for confirmation" }],
      check: checkName,
      load: async () => removeSecret,
    },
  },
  synonyms: { add: "set", create: "set", put: "set", update: "set", ls: "list", delete: "rm", remove: "rm" },
});

const text = z.string().transform(stripControls);
const usageSchema = z.object({ name: text, apps: z.array(text), jobs: z.array(text) });
const secretSchema = usageSchema.extend({
  version: z.number(),
  updatedAt: text,
  readable: z.boolean(),
  staleApps: z.array(text),
  contentAddressed: z.boolean().optional(),
});
const listSchema = z.object({ secrets: z.array(secretSchema), missing: z.array(usageSchema) });
type SecretList = z.infer<typeof listSchema>;

function checkSetArguments(words: readonly string[], { afterDashes = [] }: ParsedOptions): void {
  if (words.length + afterDashes.length > 1 || words[0]?.includes("=") === true)
    throw badUsage(
      "secret set takes a name, but no value",
      "arguments are visible in the process list and the shell history",
      "provision secret set NAME prompts for the value; provision secret set NAME < FILE reads it from a file",
    );
  checkName(words);
}

function checkName([name]: readonly string[]): void {
  if (name !== undefined && !isSecretName(secretName(name)))
    throw badUsage("invalid secret name", secretNameRule);
}

async function setSecret(call: AppCommandContext): Promise<number> {
  const { marathon, options, words, io } = call;
  const name = secretName(words[0] ?? "");
  const action = `set secret ${name}`;
  // Contact Marathon first, so that connection and login problems appear before the user types the value.
  const before = await fetchSecrets(marathon, action);
  const input = await readValue(name, io);
  const value = options.has("raw") ? input : withoutLineEnd(input);
  if (value.length === 0 || value.length > maxSecretBytes)
    throw new ProvisionError({
      code: "bad-usage",
      action,
      state:
        value.length === 0 ? "the value is empty" : `the value is larger than ${maxSecretBytes / 1024} KiB`,
      fix: "check the file or command that supplies standard input",
    });
  const users = await appsUsing(call, before, name);
  const { change, version, staleApps } = await marathon.ask(
    `/v2/secrets/${name}`,
    secretSchema.extend({ change: text }),
    {
      action,
      method: "PUT",
      body: { valueBase64: value.toString("base64") },
      isChange: true,
    },
  );
  io.stdout(`Secret ${name} ${change} (version ${version}).\n`);
  const stored = change === "updated" ? storedPasswordWarning(users) : undefined;
  for (const warning of [byteOrderMarkWarning(name, value), stored])
    if (warning !== undefined) io.stderr(`warning: ${stripControls(warning)}\n`);
  if (staleApps.length > 0) io.stdout("These apps keep the old value until you restart them:\n");
  for (const id of staleApps) io.stdout(`  provision app restart ${id}\n`);
  if (before.secrets.every(({ contentAddressed }) => contentAddressed))
    io.stderr(
      "note: backup files lack the key that encrypts secrets. Without a backup_repository, save it once: provision backup --secrets-key KEYFILE\n",
    );
  return exitCodes.fine;
}

async function appsUsing(
  { marathon }: AppCommandContext,
  { secrets }: SecretList,
  name: string,
): Promise<readonly App[]> {
  const ids = secrets.find((secret) => secret.name === name)?.apps ?? [];
  if (ids.length === 0) return [];
  const query = new URLSearchParams({ id: commonIdPrefix(ids) });
  const { apps } = await marathon.ask(`/v2/apps?${query}`, marathonSchemas.apps, {
    action: `set secret ${name}`,
  });
  return apps.filter(({ id }) => ids.includes(id));
}

async function readValue(name: string, io: CliIo): Promise<Buffer> {
  if (io.stdio?.().stdin.isTTY === true)
    return Buffer.from(await io.prompt(`Value for ${name}: `, { hidden: true, oneLine: true }));
  return Buffer.from(await io.readStdin(maxSecretBytes + "\r\n".length));
}

/**
 * Removes the trailing newline that `echo` adds to a one-line value. Multi-line and binary values are treated as file
 * contents and stay unchanged.
 */
function withoutLineEnd(value: Buffer): Buffer {
  const [, line] = /^([^\p{Cc}\uFFFD]*)\r?\n$/u.exec(value.toString("utf8")) ?? [];
  return line === undefined ? value : Buffer.from(line);
}

async function listSecrets(call: AppCommandContext): Promise<number> {
  const list = await fetchSecrets(call.marathon, "list secrets");
  cacheNamesForCompletion(
    call,
    "secrets",
    list.secrets.filter(({ contentAddressed }) => !contentAddressed).map(({ name }) => name),
  );
  call.io.stdout(call.options.has("json") ? jsonLine(list) : listText(list, call.options.has("all")));
  return exitCodes.fine;
}

function listText({ secrets, missing }: SecretList, showsAll: boolean): string {
  const usedBy = ({ apps, jobs }: z.infer<typeof usageSchema>): string =>
    [...apps, ...jobs.map((id) => `job ${id}`)].join(", ") || "-";
  const uploaded = new Set(secrets.filter((one) => !showsAll && one.contentAddressed && one.readable));
  const byGroup = Map.groupBy(uploaded, ({ name }) => name.replace(/[^/]*$/, "*"));
  const rows = [
    ...secrets
      .filter((secret) => !uploaded.has(secret))
      .map((secret) => [
        secret.name,
        String(secret.version),
        secret.updatedAt.replace(/\.\d+/, ""),
        usedBy(secret),
        statusOf(secret),
      ]),
    ...[...byGroup].map(([pattern, values]) => {
      const all = (key: "apps" | "jobs"): string[] => [...new Set(values.flatMap((one) => one[key]))].sort();
      const count = `${values.length} uploaded ${values.length === 1 ? "value" : "values"}`;
      return [pattern, "-", "-", usedBy({ name: pattern, apps: all("apps"), jobs: all("jobs") }), count];
    }),
    ...missing.map((secret) => [secret.name, "-", "-", usedBy(secret), "missing"]),
  ];
  if (rows.length === 0) return "No secrets. Create one with: provision secret set NAME\n";
  return `${alignColumns([["secret", "version", "updated", "used by", "status"], ...rows]).join("\n")}\n`;
}

function statusOf({ readable, staleApps }: z.infer<typeof secretSchema>): string {
  if (!readable) return "cannot be decrypted";
  return staleApps.length === 0 ? "ok" : `restart needed: ${staleApps.join(", ")}`;
}

/** The masters' hourly backups of the cluster state hold the value, so this needs no `--allow-data-loss`. */
async function removeSecret(call: AppCommandContext): Promise<number> {
  const { marathon, words, io } = call;
  const name = secretName(words[0] ?? "");
  const action = `delete secret ${name}`;
  const secret = (await fetchSecrets(marathon, action)).secrets.find((one) => one.name === name);
  // Marathon refuses to delete any other, and no question should precede that.
  const isUnused = secret !== undefined && secret.apps.length + secret.jobs.length === 0;
  const effects = ["permanently delete its value, which a rollback or a kept volume may need"];
  const question = `Permanently delete the value of ${name}?`;
  if (isUnused && !(await confirm(call, { action, effects, question }))) return exitCodes.nothingRun;
  await marathon.ask(`/v2/secrets/${name}`, z.unknown(), {
    action,
    method: "DELETE",
    isChange: true,
  });
  io.stdout(`Secret ${name} deleted.\n`);
  return exitCodes.fine;
}

async function fetchSecrets(marathon: MarathonClient, action: string): Promise<SecretList> {
  try {
    return await marathon.ask("/v2/secrets", listSchema, { action });
  } catch (error) {
    if (!(error instanceof MarathonRejectedError && error.status === 404)) throw error;
    throw new ProvisionError({
      code: "marathon-refused",
      action,
      state: "this server has no secret store",
      fix: "check that the URL is Marathon's, and upgrade the cluster with: provision INVENTORY",
    });
  }
}

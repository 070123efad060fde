/** `provision env set` and `env unset`: release a change of a project's variables, without its files. */
import { isUtf8 } from "node:buffer";
import { z } from "zod";
import type { JsonObject } from "../../../base/data/json.ts";
import { ownEntry } from "../../../base/data/own-entry.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { closestMatch } from "../../../base/text/closest-match.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { fetchVariables, variablesQuery, variablesValue } from "../../../cluster/client/project-variables.ts";
import { storeSecretValues } from "../../../cluster/client/secret-values.ts";
import { withSecretNames } from "../../../cluster/compose/translation.ts";
import { changeServices } from "../../../cluster/compose/variables/change-services.ts";
import {
  type Changes,
  looksSecret,
  valuesNamed,
  withChanges,
  withOverrides,
} from "../../../cluster/compose/variables/overrides.ts";
import { isComposeService } from "../../../scheduler/compose-service-label.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { previewsGroup } from "../../../scheduler/marathon/model/preview.ts";
import { maxSecretBytes } from "../../../scheduler/marathon/secrets/secret-name.ts";
import { listVariables, type ProjectVariables } from "../../../scheduler/project-variables.ts";
import type { CliIo } from "../../io.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { deployApps, fetchCurrentApps } from "./app-deploy.ts";
import { exitCodeOf } from "./app-follow.ts";
import { warn } from "./app-warnings.ts";
import { namedProject, unstoredError } from "./env-list.ts";
import { localUser } from "./release-origin.ts";
import { releaseTimeoutOf } from "./release-timeout.ts";
import { parseAssignments, parseNames } from "./variable-arguments.ts";

export async function setVariables(call: AppCommandContext): Promise<number> {
  // Contact Marathon first, so that its errors come before the user types a value.
  const project = await namedProject(call);
  const changes = new Map(parseAssignments(call.words.slice(1)));
  for (const [name, value] of changes) changes.set(name, value ?? (await readValue(name, call.io)));
  return await release(call, project, changes);
}

export async function unsetVariables(call: AppCommandContext): Promise<number> {
  const changes = new Map(parseNames(call.words.slice(1)).map((name) => [name, undefined]));
  return await release(call, await namedProject(call), changes);
}

/** Drops the newline that `echo` adds to one line. Several lines, as of a key file, stay as they are. */
async function readValue(name: string, io: CliIo): Promise<string> {
  const bytes = Buffer.from(
    io.stdio?.().stdin.isTTY === true
      ? await io.prompt(`Value for ${name}: `, { hidden: true, oneLine: true })
      : await io.readStdin(maxSecretBytes + 1),
  );
  const value = new TextDecoder().decode(bytes).replace(/^(.*)\r?\n$/, "$1");
  const reject = (state: string, fix: string) =>
    new ProvisionError({ code: "bad-usage", action: `set ${name}`, state, fix });
  if (value === "")
    throw reject(
      "the input is empty",
      `check the command that supplies it; for an empty value, write ${name}=`,
    );
  if (!isUtf8(bytes) || value.includes("\0"))
    throw reject("the input is not UTF-8 text", "save it as UTF-8, or mount it as a secret");
  if (bytes.length > maxSecretBytes)
    throw reject(`the input is larger than ${maxSecretBytes / 1024} KiB`, "mount it as a secret");
  return value;
}

const isPreviews = (id: string): boolean => parentOf(id) === previewsGroup;

const groupSchema = z.object({ apps: z.array(z.custom<JsonObject>()) });

async function release(
  call: AppCommandContext,
  { id, isDeployed }: { readonly id: string; readonly isDeployed: boolean },
  changes: Changes,
): Promise<number> {
  const { marathon, options, io } = call;
  const [startedAt, action] = [Date.now(), `change the variables of ${id}`];
  const stored = await fetchVariables(marathon, id);
  const before = stored.variables;
  if (before === undefined) throw unstoredError(action, id);
  for (const [name, value] of changes) checkChange({ id, isDeployed, variables: before }, name, value);
  const overrides = withChanges(before, changes);
  const after = { ...before, overrides, values: withOverrides(before.values, overrides) };
  // After the variables: Marathon refuses the change if a release has come since then.
  const path = `/v2/groups${encodeURI(id)}?embed=group.apps`;
  const { apps } = isDeployed ? await marathon.ask(path, groupSchema, { action }) : { apps: [] };
  const changed = changeServices(apps, { id, before, after });
  const values = [...changed.values, ...variablesValue(after)];
  const names = await storeSecretValues(marathon, { group: id, values, isDryRun: true });
  const node = { kind: "map", entries: [], span: { file: id, line: 1, column: 1 } } as const;
  const risks = copiesOf(before, changes).flatMap(([other, name]) =>
    warn(
      call,
      `${other} contains the old value of ${name}, and keeps it; to change both, set them in one command`,
      `leave the old value of ${name} in ${other}`,
    ),
  );
  const result = await deployApps(
    { ...call, project: id, defaultSeconds: releaseTimeoutOf(changed) },
    [{ kind: "group", id, json: withSecretNames(changed, names), node }],
    {
      startedAt,
      release: { localUser: localUser(), ...variablesQuery(stored, names.at(-1), [...changes.keys()]) },
      prepare: async () => void (await storeSecretValues(marathon, { group: id, values })),
      risks: [
        ...risks,
        ...(isDeployed || isPreviews(id) || listVariables(before).length > 0
          ? []
          : await warnOfTypo(call, id)),
      ],
    },
  );
  const code = exitCodeOf(result);
  if (code !== exitCodes.fine || options.has("dry-run")) return code;
  for (const { name, services } of listVariables(after))
    if (changes.has(name) && services.length === 0)
      io.stdout(`${unusedText({ id, isDeployed }, name, before)}\n`);
  return code;
}

/** Variables may precede a project's first deploy, so only an ID that resembles another project's is suspect. */
async function warnOfTypo(call: AppCommandContext, id: string): Promise<readonly string[]> {
  const projects = (await fetchCurrentApps(call, ["/"]))
    .filter(isComposeService)
    .map((app) => parentOf(app.id));
  const near = closestMatch(id, projects);
  return warn(
    call,
    near && `there is no project ${id}; did you mean ${near}?`,
    `store variables for a new project ${id}`,
  );
}

function checkChange(
  { id, isDeployed, variables }: { id: string; isDeployed: boolean; variables: ProjectVariables },
  name: string,
  value: string | undefined,
): void {
  const action = `${value === undefined ? "unset" : "set"} ${name} in ${id}`;
  const reject = (state: string, fix: string) =>
    new ProvisionError({ code: "bad-usage", action, state, fix });
  const [old, key] = [valuesNamed(variables.values, name), ownEntry(variables.shaping, name)];
  if (value === undefined && old.length === 0 && ownEntry(variables.overrides, name) === undefined)
    throw reject("the project has no such variable", `provision env list ${id}`);
  if (key !== undefined && isDeployed && !(old.length === 1 && old[0] === value))
    throw reject(
      `${key} uses it, so the change needs the project's files`,
      `provision app deploy compose.yml ${value === undefined ? `--unset ${name}` : `--set ${name}=VALUE`}`,
    );
  if (old.length > 1)
    throw reject(
      "it has different values in the project's env files",
      "change it in the file that you mean, and deploy",
    );
}

/** Shorter values, such as `true` or a user name, appear in others by chance. */
const minCopiedChars = 8;

/** Returns the unchanged variables that contain a replaced value, as a URL contains a password. */
function copiesOf({ values }: ProjectVariables, changes: Changes): readonly (readonly [string, string])[] {
  const others = new Map(
    Object.values(values)
      .flatMap(Object.entries<string>)
      .filter(([name]) => !changes.has(name)),
  );
  return [...changes].flatMap(([name, value]) => {
    const [old = ""] = valuesNamed(values, name);
    if (old.length < minCopiedChars || old === value || !looksSecret(name)) return [];
    return [...others].flatMap(([other, text]) => (text.includes(old) ? [[other, name] as const] : []));
  });
}

function unusedText(
  { id, isDeployed }: { id: string; isDeployed: boolean },
  name: string,
  before: ProjectVariables,
): string {
  if (isPreviews(id)) return `Each preview in ${id} gets the change of ${name} with its next deploy.`;
  if (!isDeployed) return `${name} is stored for the first deploy of ${id}, which has no services yet.`;
  const near = closestMatch(
    name,
    listVariables(before)
      .map((one) => one.name)
      .filter((one) => one !== name),
  );
  const hint = near === undefined ? "" : ` Did you mean ${stripControls(near)}?`;
  return `No service uses ${name} yet. It is stored for a deploy that refers to \${${name}}.${hint}`;
}

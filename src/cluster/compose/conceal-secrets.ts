/** Moves the secrets that Compose substituted into a service out of its app. The agent puts them back. Pure. */
import type { JsonObject, JsonValue } from "../../base/data/json.ts";
import { backupLabels } from "../../scheduler/marathon/model/backup-labels.ts";
import { placeholderOf } from "../../scheduler/mesos/protocol/secret-placeholders.ts";
import type { Substitution } from "./project.ts";
import {
  agentKeys,
  isCredential,
  isPlainSetting,
  piecesOf,
  type Variable,
  valueAt,
} from "./substitutions.ts";
import type { ServiceContext } from "./translation.ts";

/** Declares a secret, and returns its placeholder. */
type Store = (secret: Variable) => string;

const labelKeys = ["deploy.labels", "x-provision.labels"];
const commandLabels: readonly string[] = [backupLabels.command, backupLabels.verifyCommand];
/** The paths in an app that the agent substitutes, with the Compose keys that they come from. */
const agentFields: readonly (readonly [path: RegExp, keys: readonly string[]])[] = [
  [/^\/args\/|^\/container\/docker\/parameters\/entrypoint\/value$/, ["command", "entrypoint"]],
  [/^\/healthChecks\/0\/command\//, ["healthcheck"]],
  [
    /^\/container\/docker\/parameters\/(?:label|annotation|log-opt)\/value$/,
    ["labels", "annotations", "logging"],
  ],
  [new RegExp(`^/labels/(?:${commandLabels.join("|")})$`), labelKeys],
  [/\/external\/options\/dvdi\/(?!driver$)/, []],
];
/** A shorter password, such as `postgres`, may equal other text by chance. */
const minUniqueChars = 12;

export function concealSecrets(context: ServiceContext, app: JsonObject): JsonObject {
  const { origins, variables } = context.project;
  const uses = (origins[context.name]?.substitutions ?? []).filter((one) => !isPlainSetting(one));
  for (const use of uses) reportVisible(context, use);
  const credentials = Object.entries(variables)
    .map(([variable, value]) => ({ variable, value }))
    .filter(isCredential);
  const [names, text] = [new Map<string, string>(), JSON.stringify(app)];
  const env: Record<string, JsonValue> = {};
  const store: Store = ({ variable, value }) => {
    const known = names.get(value);
    if (known !== undefined) return known;
    let name = placeholderOf(variable);
    for (let count = 2; name in env || text.includes(name); count++)
      name = placeholderOf(`${variable}.${count}`);
    names.set(value, name);
    env[name] = { secret: context.secret(variable, Buffer.from(value)) };
    return name;
  };
  const concealed = mapStrings(app, "", (word, path) => {
    const [, keys] = agentFields.find(([pattern]) => pattern.test(path)) ?? [];
    if (keys === undefined) return word;
    // These also arrive where no use is recorded: in a volume's options, a remote file or a preview's commands.
    const unrecorded = credentials.filter(({ value }) => keys.length === 0 || value.length >= minUniqueChars);
    const recorded = uses.filter(({ key }) => keys.includes(key));
    return concealWord({ word, isProgram: path === "/args/0" }, { recorded, unrecorded }, store);
  }) as JsonObject;
  return names.size === 0 ? app : { ...concealed, env: { ...(app["env"] as JsonObject), ...env } };
}

/** In a path, a Docker parameter's key stands for its index. */
function mapStrings(
  value: JsonValue,
  path: string,
  change: (text: string, path: string) => string,
): JsonValue {
  if (typeof value === "string") return change(value, path);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value))
    return value.map((one, at) => mapStrings(one, `${path}/${one?.key ?? at}`, change));
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, mapStrings(one, `${path}/${key}`, change)]),
  );
}

/**
 * Replaces only the values if the rest of the word is written in the file. Otherwise the whole word becomes a secret:
 * Compose may have split or unquoted a value, and a gap in a known word, such as `redis-cli`, would give the value away.
 */
function concealWord(
  { word, isProgram }: { readonly word: string; readonly isProgram: boolean },
  {
    recorded,
    unrecorded,
  }: { readonly recorded: readonly Substitution[]; readonly unrecorded: readonly Variable[] },
  store: Store,
): string {
  const written = recorded.map((one) => one.written).join("\0");
  const suspects = recorded.filter(({ value }) =>
    [...piecesOf(value), ...(value.match(/\w+/g) ?? [])].some((piece) => word.includes(piece)),
  );
  const secrets = [...suspects.filter(({ value }) => !written.includes(value)), ...unrecorded];
  const values = secrets.map(({ value }) => value).toSorted((a, b) => b.length - a.length);
  // The odd parts are the values.
  const parts = word.split(new RegExp(`(${values.map(RegExp.escape).join("|") || "(?!)"})`));
  const isPiece =
    parts.length === 1 && !isProgram && suspects.some(({ value }) => piecesOf(value).includes(word));
  const [suspect] = suspects;
  if (suspect && (isPiece || parts.some((part, at) => at % 2 === 0 && !written.includes(part))))
    return store({ variable: suspect.variable, value: word });
  const secretOf = (part: string): Variable | undefined => secrets.find(({ value }) => value === part);
  return parts
    .map(secretOf)
    .map((secret, at) => (secret ? store(secret) : parts[at]))
    .join("");
}

/** Marathon and HAProxy read the other keys, so their values must stay in the app. */
function reportVisible({ service, warn, reject }: ServiceContext, use: Substitution): void {
  const { key, variable, value } = use;
  // An override file may have replaced the text that used the variable.
  const text = JSON.stringify(valueAt(service, key) ?? "", (name, one) =>
    commandLabels.includes(name) ? undefined : one,
  );
  const isPath = key === "volumes" && /^[./~]/.test(value);
  if (agentKeys.includes(key) || isPath || !piecesOf(value).some((piece) => text.includes(piece))) return;
  const state = `every user who can read the app sees the value of ${variable} here`;
  if (isCredential(use))
    reject(key, `${state}; pass it in environment or secrets, or rename the variable if it is no secret`);
  else warn(key, `${state}; if it is secret, pass it in environment or secrets`);
}

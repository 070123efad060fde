/** Helpers for an app definition: the fields that its owner sets, without those that Marathon adds in responses. */

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json;
}

/** Status fields, and legacy fields that duplicate newer ones. */
const responseOnlyFields = new Set([
  "version",
  "versionInfo",
  "tasks",
  "tasksStaged",
  "tasksRunning",
  "tasksHealthy",
  "tasksUnhealthy",
  "deployments",
  "lastTaskFailure",
  "exitedTasks",
  "autoscaleStatus",
  "waitsFor",
  "uris",
  "ports",
]);

export const withoutResponseOnlyFields = (shown: object): JsonObject =>
  Object.fromEntries(Object.entries(shown).filter(([name]) => !responseOnlyFields.has(name))) as JsonObject;

export const definitionText = (definition: JsonObject): string => `${JSON.stringify(definition, null, 2)}\n`;

export const newAppTemplate: JsonObject = {
  id: "/hello",
  cmd: "sleep 1000",
  cpus: 0.1,
  mem: 32,
  instances: 1,
};

const namesIn = (path: string): readonly string[] => path.split("/").filter(Boolean);

/** `path` has the form `/container/docker/image` or `/networks/0/mode`. */
export function valueAt(definition: JsonObject, path: string): Json | undefined {
  let value: Json | undefined = definition;
  for (const name of namesIn(path)) value = membersOf(value)[name];
  return value;
}

const membersOf = (value: Json | undefined): Readonly<Record<string, Json | undefined>> =>
  typeof value === "object" && value !== null ? (value as Readonly<Record<string, Json>>) : {};

/** Returns a copy with `value` at `path`. Undefined removes the key, along with any objects left empty. */
export const withValue = (definition: JsonObject, path: string, value: Json | undefined): JsonObject =>
  (put(definition, namesIn(path), value) ?? {}) as JsonObject;

function put(within: Json | undefined, names: readonly string[], value: Json | undefined): Json | undefined {
  const [name, ...rest] = names;
  if (name === undefined) return value;
  const next = put(membersOf(within)[name], rest, value);
  if (Array.isArray(within) || (within === undefined && /^\d+$/.test(name)))
    return Object.assign([...(within ?? [])] as Json[], { [name]: next ?? {} });
  const others = Object.entries(membersOf(within)).filter(([other]) => other !== name);
  if (next === undefined) return others.length === 0 ? undefined : (Object.fromEntries(others) as JsonObject);
  // An existing key keeps its position.
  return { ...membersOf(within), [name]: next } as JsonObject;
}

const modes = new Map<Json, Json>([
  ["HOST", [{ mode: "host" }]],
  ["BRIDGE", [{ mode: "container/bridge" }]],
]);

/** Fields that moved in Marathon 1.5: the old path, the new path and a conversion. Most app files use the old form. */
const movedFields: readonly (readonly [string, string, (value: Json) => Json | undefined])[] = [
  ["/container/docker/network", "/networks", (name) => modes.get(name)],
  ["/container/docker/portMappings", "/container/portMappings", (mappings) => mappings],
  [
    "/ports",
    "/portDefinitions",
    (ports) => (Array.isArray(ports) ? ports.map((port) => ({ port })) : undefined),
  ],
];

/** Converts legacy fields to the current ones, which the form edits. */
export function upgradeLegacyFields(definition: JsonObject): JsonObject {
  let newer = definition;
  for (const [from, to, convert] of movedFields) {
    const legacy = valueAt(newer, from);
    const value = legacy === undefined || valueAt(newer, to) !== undefined ? undefined : convert(legacy);
    if (value !== undefined) newer = withValue(withValue(newer, to, value), from, undefined);
  }
  return newer;
}

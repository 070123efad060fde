/** Finds what only the text before interpolation shows: literals, substituted variables and the spelling of mounts. */
import { posix } from "node:path";
import { isJsonObject, type JsonObject, type JsonValue } from "../../base/data/json.ts";
import { variablesIn } from "../../scheduler/project-variables.ts";
import type { Model, Origins, Project, WrittenMount } from "./project.ts";
import {
  evaluate,
  type Layer,
  listOf,
  objectOr,
  replaces,
  type Scope,
  type Sources,
  sinceReplaced,
} from "./read-sources.ts";
import type { Compose } from "./run-compose.ts";
import { exposedKeys, isCredentialName, isPlainSetting, valueAt } from "./substitutions.ts";
import { interpolate } from "./variables/interpolate.ts";

interface Evaluated {
  readonly variables: Readonly<Record<string, string>>;
  /** The interpolated form of each text in a mount. */
  readonly texts: ReadonlyMap<string, string | undefined>;
}

/** Returns the variables whose values may touch a letter, as in `-p${PASSWORD}`. */
const joinedVariablesIn = (value: unknown): string[] =>
  JSON.stringify(value ?? "")
    .split(/[\s",]+/)
    .filter((word) => /[\w}]\$|\}[a-z]/i.test(word))
    .flatMap(variablesIn);

/** These are stored as secrets, or never reach the cluster. */
const privateKey = /^(?:environment|env_file|build|x-provision\.preview|x-(?!provision).*)$/;

/** Returns the variables of a service's definition that may be secrets and end up in its app, with their keys. */
const exposedVariablesIn = (keys: JsonObject): (readonly [key: string, variable: string])[] =>
  Object.keys(keys)
    .flatMap((key) =>
      ["deploy", "x-provision"].includes(key)
        ? Object.keys(objectOr(keys[key])).map((one) => `${key}.${one}`)
        : key,
    )
    .filter((key) => !privateKey.test(key))
    .flatMap((key) =>
      [...new Set(variablesIn(valueAt(keys, key)))]
        .filter((variable) => exposedKeys.includes(key) || isCredentialName(variable))
        .map((variable) => [key, variable] as const),
    );

/** Returns the strings in a value. An entry of a map becomes `NAME=VALUE`, as in a Docker option. */
function stringsIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(stringsIn);
  if (typeof value !== "object" || value === null) return [`${value}`];
  return Object.entries(value).flatMap(([name, one]) => stringsIn(one).map((text) => `${name}=${text}`));
}

function writtenText(value: unknown, variables: Evaluated["variables"]): string {
  const shown = Object.entries(variables).map(([variable, value]) => [
    variable,
    value === "" || isPlainSetting({ variable, value }) ? value : "\0",
  ]);
  return stringsIn(value)
    .map((text) => interpolate(text, Object.fromEntries(shown)))
    .join("\0");
}

export async function findOrigins(
  compose: Compose,
  model: Model,
  sources: Sources,
): Promise<Pick<Project, "origins" | "variables"> | { error: string }> {
  const layers = sources.layers.filter(({ service }) => Object.hasOwn(model.services, service));
  const granted = [model.secrets, model.configs].flatMap((all = {}) =>
    Object.values(all).flatMap((one) => one.environment ?? []),
  );
  const scopes = new Map<Scope, Evaluated>();
  for (const [scope, documents] of Map.groupBy(sources.documents, (one) => one.scope)) {
    const own = layers.filter((layer) => layer.scope === scope).map(({ keys }) => keys);
    const texts = own.flatMap((keys) => listOf(keys["volumes"]).flatMap(textsOf));
    // A remote file may use any variable.
    const known =
      sources.unread.length > 0 ? sources.dotEnvs.flatMap(({ values }) => Object.keys(values)) : [];
    const names = [
      ...known.filter(isCredentialName),
      ...granted,
      ...own.flatMap(exposedVariablesIn).map(([, variable]) => variable),
      ...variablesIn(documents.map(({ content }) => content["volumes"])),
    ];
    const result = await evaluate(compose, scope, { texts, names });
    if ("error" in result) return result;
    const interpolated = new Map(texts.map((text, index) => [text, result.texts[index]]));
    scopes.set(scope, { variables: result.variables, texts: interpolated });
  }
  const origins = Object.keys(model.services).map((name) => {
    const own = layers.filter(({ service }) => service === name);
    return [name, originsOf(sinceReplaced(own), scopes)];
  });
  // The main project is the first scope, and its values win.
  const variables = Object.assign({}, ...[...scopes.values()].reverse().map((one) => one.variables));
  return { origins: Object.fromEntries(origins), variables };
}

function originsOf(layers: readonly Layer[], scopes: ReadonlyMap<Scope, Evaluated>): Origins {
  const mounts = layers.flatMap(({ keys, scope }) =>
    listOf(keys["volumes"]).map((mount) => writtenMount(mount, scopes.get(scope)?.texts)),
  );
  const substitutions = layers.flatMap(({ keys, scope }) =>
    exposedVariablesIn(keys).flatMap(([key, variable]) => {
      const [template, variables] = [valueAt(keys, key), scopes.get(scope)?.variables ?? {}];
      const [value, isJoined] = [variables[variable], joinedVariablesIn(template).includes(variable)];
      return value ? [{ key, variable, value, isJoined, written: writtenText(template, variables) }] : [];
    }),
  );
  return {
    literals: literalsOf(layers),
    substitutions,
    mounts: Object.fromEntries(mounts),
    hasShortPorts: layers.some(({ keys }) => listOf(keys["ports"]).some((port) => !isJsonObject(port))),
  };
}

/** Returns a service's `environment` before interpolation. Null stands for a name without a value. */
export function writtenEnvironmentOf(layers: readonly Layer[]): Record<string, string | null> {
  // The last assignment of a name wins.
  const last = new Map<string, string | null>();
  for (const { environment } of layers.map(({ keys }) => keys)) {
    const assignments = Array.isArray(environment)
      ? environment.map(String)
      : Object.entries(objectOr(environment)).map(([name, value]) =>
          typeof value === "object" ? name : `${name}=${value}`,
        );
    if (assignments.includes(replaces)) last.clear();
    for (const [name = "", ...value] of assignments.map((text) => text.split("=")))
      if (name !== replaces) last.set(name, value.length === 0 ? null : value.join("="));
  }
  return Object.fromEntries(last);
}

const literalsOf = (layers: readonly Layer[]): readonly string[] =>
  Object.entries(writtenEnvironmentOf(layers)).flatMap(([name, text]) =>
    text !== null && variablesIn([name, text]).length === 0 ? [name] : [],
  );

const textsOf = (mount: JsonValue): string[] =>
  isJsonObject(mount) ? [String(mount["source"] ?? ""), String(mount["target"])] : [String(mount)];

function writtenMount(mount: JsonValue, texts: Evaluated["texts"] | undefined): [string, WrittenMount] {
  const parts = textsOf(mount).map((text) => texts?.get(text) ?? text);
  const [source = "", target = source, options] = isJsonObject(mount) ? parts : (parts[0]?.split(":") ?? []);
  const isRequired = objectOr(objectOr(mount)["bind"])["create_host_path"] === false;
  return [
    posix.resolve("/", target),
    { isRelative: /^[^/~]/.test(source), options: options?.split(",") ?? [], isRequired },
  ];
}

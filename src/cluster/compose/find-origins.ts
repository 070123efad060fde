/** Finds what only the text before interpolation shows: literals, substituted variables and the spelling of mounts. */
import { posix } from "node:path";
import { isJsonObject, type JsonValue } from "../../base/data/json.ts";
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
import { exposedKeys, valueAt } from "./substitutions.ts";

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

export async function findOrigins(
  compose: Compose,
  model: Model,
  sources: Pick<Sources, "layers" | "documents">,
): Promise<Pick<Project, "origins" | "variables"> | { error: string }> {
  const layers = sources.layers.filter(({ service }) => Object.hasOwn(model.services, service));
  const granted = [model.secrets, model.configs].flatMap((all = {}) =>
    Object.values(all).flatMap((one) => one.environment ?? []),
  );
  const scopes = new Map<Scope, Evaluated>();
  for (const [scope, documents] of Map.groupBy(sources.documents, (one) => one.scope)) {
    const own = layers.filter((layer) => layer.scope === scope).map(({ keys }) => keys);
    const texts = own.flatMap((keys) => listOf(keys["volumes"]).flatMap(textsOf));
    const names = [
      ...granted,
      ...variablesIn(own.map((keys) => exposedKeys.map((key) => valueAt(keys, key)))),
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
    exposedKeys.flatMap((key) => {
      const joined = joinedVariablesIn(valueAt(keys, key));
      return [...new Set(variablesIn(valueAt(keys, key)))].flatMap((variable) => {
        const value = scopes.get(scope)?.variables[variable];
        return value ? [{ key, variable, value, isJoined: joined.includes(variable) }] : [];
      });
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

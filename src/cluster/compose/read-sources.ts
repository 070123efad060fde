/**
 * Reads a project's files as they are written, following `include` and `extends`. Compose's own uninterpolated output
 * is missing before 2.35, and rejects some valid projects in later versions. Interpolation is still left to Compose.
 */
import { readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { isMap, isSeq, parseAllDocuments, visit } from "yaml";
import { isJsonObject, type JsonObject, type JsonValue } from "../../base/data/json.ts";
import { decodeYaml } from "../../base/text/decode-yaml.ts";
import { type EnvFile, readEnvFile } from "./env-files.ts";
import { type Compose, type Environment, unescaped } from "./run-compose.ts";

/** The main project or an included one. Each has its own variables. */
export interface Scope {
  readonly directory: string;
  /** The files that replace `.env`. */
  readonly envFiles: readonly string[];
  /** The variables of the including project, which take precedence. */
  readonly inherited: Environment;
}

/** One definition of a service. Those of its base, its file and the override files are merged in this order. */
export interface Layer {
  readonly service: string;
  readonly keys: JsonObject;
  readonly scope: Scope;
  /** The base of its relative paths. */
  readonly directory: string;
}

export interface Sources {
  readonly layers: Layer[];
  /** The top level of each file of the main project, in order. */
  readonly roots: Pick<Layer, "keys" | "scope">[];
  readonly documents: { readonly content: JsonObject; readonly scope: Scope }[];
  /** The files that provide variables for interpolation. */
  readonly dotEnvs: EnvFile[];
  /** The files that `env_file` names. */
  readonly serviceEnvs: EnvFile[];
  /** The files that could not be read, such as a remote `include`. */
  readonly unread: string[];
}

/** The first key or item of a value that is tagged `!reset` or `!override`, and so discards the earlier definitions. */
export const replaces = "!replaces";
/** Ends a cycle of `include` or `extends`, which Compose reports. */
const maxDepth = 32;

export const objectOr = (value: JsonValue | undefined): JsonObject => (isJsonObject(value) ? value : {});
export const listOf = (value: JsonValue | undefined): readonly JsonValue[] =>
  (Array.isArray(value) ? value : [value ?? replaces]).filter(
    (item) => item !== replaces && !Object.hasOwn(objectOr(item), replaces),
  );

/** Drops a service's layers before one that replaces the whole service. */
export const sinceReplaced = (layers: readonly Layer[]): readonly Layer[] =>
  layers.slice(
    Math.max(
      0,
      layers.findLastIndex(({ keys }) => Object.hasOwn(keys, replaces)),
    ),
  );

interface Probe {
  readonly texts?: readonly string[];
  readonly names?: readonly string[];
  /** The project's top-level keys. With them, the result has the name that Compose gives it. */
  readonly root?: JsonObject;
}

/** Has Compose interpolate `texts` and look up the variables `names`, by giving it a project that has nothing else. */
export async function evaluate(
  compose: Compose,
  { directory, envFiles, inherited }: Scope,
  { texts = [], names = [], root }: Probe,
): Promise<
  { texts: readonly string[]; variables: Record<string, string>; name?: string } | { error: string }
> {
  if (root === undefined && names.length === 0 && !texts.some((text) => text.includes("$")))
    return { texts, variables: {} };
  const probe = { image: "probe", command: texts, environment: [...new Set(names)] };
  const selection = [`--project-directory=${directory}`, ...envFiles.map((file) => `--env-file=${file}`)];
  const { isSuccess, stdout, stderr } = await compose(["--file=-", ...selection, "config", "--format=json"], {
    input: JSON.stringify({ ...(root ?? { name: "probe" }), services: { probe } }),
    env: inherited,
  });
  if (!isSuccess) return { error: stderr };
  const { name, services } = JSON.parse(unescaped(stdout));
  const { command = [], environment = {} } = services.probe;
  const set = Object.entries<string | null>(environment).filter(([, value]) => value !== null);
  return { name, texts: command ?? [], variables: Object.fromEntries(set) as Record<string, string> };
}

interface Reading {
  readonly compose: Compose;
  readonly sources: Sources;
  readonly scope: Scope;
  /** The files that led here. */
  readonly trail: readonly string[];
}

/** Tolerates a project that Compose rejects, because its messages are reworded with the result. */
export async function readSources(
  compose: Compose,
  files: readonly string[],
  scope: Scope,
): Promise<Sources> {
  const sources: Sources = { layers: [], roots: [], documents: [], dotEnvs: [], serviceEnvs: [], unread: [] };
  await readScope({ compose, sources, scope, trail: [] }, files);
  return sources;
}

async function readScope(reading: Reading, files: readonly string[]): Promise<void> {
  const { sources, scope } = reading;
  const dotEnvPaths = scope.envFiles.length > 0 ? scope.envFiles : [resolve(scope.directory, ".env")];
  sources.dotEnvs.push(...(await Promise.all(dotEnvPaths.map(readEnvFile))));
  const own: Layer[] = [];
  for (const file of files.filter((one) => !reading.trail.includes(one)))
    for (const content of await documentsOf(file, reading)) {
      if (reading.trail.length === 0) sources.roots.push({ keys: content, scope });
      for (const entry of listOf(content["include"]))
        await readInclude({ ...reading, trail: [...reading.trail, file] }, entry);
      for (const service of Object.keys(objectOr(content["services"])))
        own.push(...(await layersOf(reading, { content, service, directory: scope.directory }, 0)));
    }
  sources.layers.push(...own);
  for (const [directory, layers] of Map.groupBy(own, (layer) => layer.directory)) {
    const entries = layers.flatMap(({ keys }) => listOf(keys["env_file"]));
    const named = entries.map((entry) => objectOr(entry)["path"] ?? entry);
    const paths = new Set(await pathsOf(reading, named, directory));
    sources.serviceEnvs.push(...(await Promise.all([...paths].map(readEnvFile))));
  }
}

async function readInclude(reading: Reading, entry: JsonValue): Promise<void> {
  const { compose, sources, scope } = reading;
  const { path = entry, project_directory, env_file } = objectOr(entry);
  const paths = (value: JsonValue | undefined) => pathsOf(reading, listOf(value), scope.directory);
  const files = await paths(path);
  const [directory = dirname(files[0] ?? "")] = await paths(project_directory);
  const names = sources.dotEnvs.flatMap(({ values }) => Object.keys(values));
  const outer = await evaluate(compose, scope, { names });
  const inherited = {
    ...scope.inherited,
    ...("error" in outer ? {} : outer.variables),
    COMPOSE_ENV_FILES: undefined,
  };
  await readScope({ ...reading, scope: { directory, envFiles: await paths(env_file), inherited } }, files);
}

async function layersOf(
  reading: Reading,
  { content, service, directory }: { content: JsonObject; service: string; directory: string },
  depth: number,
): Promise<readonly Layer[]> {
  const keys = objectOr(objectOr(content["services"])[service]);
  const layer = { service, keys, scope: reading.scope, directory };
  const { service: written = keys["extends"], file } = objectOr(keys["extends"]);
  if (typeof written !== "string" || depth > maxDepth) return [layer];
  const [base = ""] = await interpolated(reading, [written]);
  const [path] = await pathsOf(reading, listOf(file), directory);
  const layers: Layer[] = [];
  for (const document of path === undefined ? [content] : await documentsOf(path, reading)) {
    const from = {
      content: document,
      service: base,
      directory: path === undefined ? directory : dirname(path),
    };
    layers.push(...(await layersOf(reading, from, depth + 1)));
  }
  return [...layers.map((one) => ({ ...one, service })), layer];
}

async function interpolated(
  { compose, scope, sources }: Reading,
  texts: string[],
): Promise<readonly string[]> {
  const result = await evaluate(compose, scope, { texts });
  if ("texts" in result) return result.texts;
  sources.unread.push(...texts);
  return [];
}

const pathsOf = async (reading: Reading, values: readonly JsonValue[], base: string): Promise<string[]> =>
  (await interpolated(reading, values.map(String))).map((path) => resolve(base, path));

async function documentsOf(path: string, { sources, scope }: Reading): Promise<readonly JsonObject[]> {
  try {
    const contents = parseDocuments(decodeYaml(await readFile(path)));
    sources.documents.push(...contents.map((content) => ({ content, scope })));
    return contents;
  } catch {
    sources.unread.push(path);
    return [];
  }
}

function parseDocuments(text: string): readonly JsonObject[] {
  return parseAllDocuments(text, { merge: true, uniqueKeys: false, logLevel: "silent" }).map((document) => {
    if (document.errors.length > 0) throw document.errors[0];
    visit(document, {
      Value(_, node) {
        if (node.tag === "!reset") return document.createNode({ [replaces]: null });
        if (node.tag === "!override" && isMap(node)) node.set(replaces, null);
        if (node.tag === "!override" && isSeq(node)) node.items.unshift(replaces);
        return undefined;
      },
    });
    // The default allows only 100 uses of anchors. Serializing rejects an anchor that contains itself.
    return objectOr(JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 100_000 }))));
  });
}

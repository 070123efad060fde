/** Finds where a project's files use variables. Pure. */
import { relative, resolve } from "node:path";
import type { JsonObject, JsonValue } from "../../../base/data/json.ts";
import { type ServiceTemplates, variablesIn } from "../../../scheduler/project-variables.ts";
import { writtenEnvironmentOf } from "../find-origins.ts";
import { grantedPath } from "../granted-files.ts";
import { type Layer, listOf, objectOr, replaces, type Sources, sinceReplaced } from "../read-sources.ts";
import { interpolate, type Values } from "./interpolate.ts";

const fileKinds = ["secrets", "configs"] as const;

export const layersByService = ({ layers }: Sources): ReadonlyMap<string, readonly Layer[]> =>
  new Map(
    [...Map.groupBy(layers, ({ service }) => service)].map(([name, own]) => [name, sinceReplaced(own)]),
  );

/** Returns the names without a value in an `environment` or in build arguments. */
const passedNames = (environment: JsonValue | undefined, layer: Layer): readonly string[] =>
  Object.entries(writtenEnvironmentOf([{ ...layer, keys: { environment: environment ?? null } }])).flatMap(
    ([key, template]) => (template === null ? key : []),
  );

const definitionsOf = (documents: Sources["documents"], kind: string): JsonObject =>
  Object.assign({}, ...documents.map(({ content }) => objectOr(content[kind])));

/** Returns every variable that these files refer to, in any profile. */
export const referencedNames = ({ layers, documents }: Pick<Sources, "layers" | "documents">): string[] => [
  ...variablesIn(documents.map(({ content }) => content)),
  ...layers.flatMap((one) =>
    [one.keys["environment"], objectOr(one.keys["build"])["args"]].flatMap((list) => passedNames(list, one)),
  ),
  ...fileKinds
    .flatMap((kind) => Object.values(definitionsOf(documents, kind)))
    .flatMap((definition) => objectOr(definition)["environment"]?.toString() ?? []),
];

/** Returns a service's `env_file` entries in long form, with absolute paths. */
export function envFilesOf(
  layers: readonly Layer[],
  values: Values,
): readonly (JsonObject & { path: string })[] {
  const since = layers.findLastIndex(({ keys }) => JSON.stringify(keys["env_file"] ?? "").includes(replaces));
  return layers.slice(Math.max(0, since)).flatMap(({ keys, directory }) =>
    listOf(keys["env_file"]).map((entry) => {
      const path = interpolate(String(objectOr(entry)["path"] ?? entry), values) ?? "";
      return { ...objectOr(entry), path: resolve(directory, path) };
    }),
  );
}

/** Returns the templates of each service. `directory` is the project's. */
export function templatesOf(
  sources: Sources,
  directory: string,
  values: Values,
): Record<string, ServiceTemplates> {
  const services = [...layersByService(sources)].map(([name, layers]) => {
    const files = fileKinds.flatMap((kind) =>
      layers
        .flatMap(({ keys }) => listOf(keys[kind]))
        .flatMap((grant) => {
          const { source = grant, target = source } = objectOr(grant);
          const { environment, content } = objectOr(definitionsOf(sources.documents, kind)[`${source}`]);
          const template = environment === undefined ? `${content}` : `\${${environment}}`;
          const path = grantedPath(kind, {
            source: `${source}`,
            target: interpolate(`${target}`, values) ?? "",
          });
          return variablesIn(template).length === 0 ? [] : [[path, { label: `${source}`, template }]];
        }),
    );
    const envFiles = envFilesOf(layers, values).map(({ path }) => relative(directory, path));
    return [name, { environment: writtenEnvironmentOf(layers), envFiles, files: Object.fromEntries(files) }];
  });
  return Object.fromEntries(services);
}

export interface ShapingUse {
  readonly name: string;
  /** Undefined for a top-level key. */
  readonly service?: string;
  /** Such as `services.web.image`. */
  readonly key: string;
  readonly written: unknown;
}

/** Returns the uses of variables in anything other than a value of `environment`, a secret or a config. */
export function shapingUses({ layers, documents }: Sources): readonly ShapingUse[] {
  const usesIn = (written: unknown, place: Omit<ShapingUse, "name" | "written">): ShapingUse[] =>
    variablesIn(written).map((name) => ({ name, written, ...place }));
  const ofServices = layers.flatMap((layer) => {
    const { service, keys } = layer;
    const build = objectOr(keys["build"]);
    const secrets = listOf(build["secrets"]).map((one) => `${objectOr(one)["source"] ?? one}`);
    const passed = [
      ...passedNames(build["args"], layer),
      ...secrets.flatMap((one) => objectOr(definitionsOf(documents, "secrets")[one])["environment"] ?? []),
    ].map((name) => `\${${name}}`);
    const environment = Object.keys(writtenEnvironmentOf([layer]));
    return Object.entries({ ...keys, environment, build: [keys["build"], passed] })
      .filter(([key]) => !isExtension(key))
      .flatMap(([key, written]) => usesIn(written, { service, key: `services.${service}.${key}` }));
  });
  const ofProject = documents.flatMap(({ content }) =>
    Object.entries(content)
      .filter(([key]) => key !== "services" && !isExtension(key))
      .flatMap(([key, written]) => usesIn(key === "configs" ? withoutContent(written) : written, { key })),
  );
  return [...ofServices, ...ofProject];
}

/** An extension only holds anchors, whose uses are seen where they are merged. */
const isExtension = (key: string): boolean => key.startsWith("x-") && key !== "x-provision";

const withoutContent = (configs: JsonValue): unknown =>
  Object.values(objectOr(configs)).map((one) => ({ ...objectOr(one), content: undefined }));

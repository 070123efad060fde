/** The variables of a Compose project, as each of its releases stores them in one secret. Pure. */
import { z } from "zod";

const record = <T extends z.ZodType>(value: T) => z.record(z.string(), value);

const serviceSchema = z.object({
  /** The `environment` key before interpolation. Null takes the variable of the same name. */
  environment: record(z.string().nullable()),
  /** The sources that its `env_file` names, in order. */
  envFiles: z.array(z.string()),
  /** The secrets and configs that are made from variables, by path in the container. */
  files: record(z.object({ label: z.string(), template: z.string() })),
});

export const variablesSchema = z.object({
  format: z.literal(1),
  /** By source: `interpolated`, or the path of an `env_file`, relative to the project. */
  values: record(record(z.string())),
  /** The variables that `env set` or, without a value, `env unset` changed. `replaced` has hashes of earlier values. */
  overrides: record(z.object({ value: z.string().optional(), replaced: z.array(z.string()) })),
  /** For each secret that a deploy supplied, a hash of that machine and directory. */
  suppliers: record(z.string()),
  /** By service name. */
  services: record(serviceSchema),
  /** The variables that shape more than values, each with a key that uses it, such as `services.web.image`. */
  shaping: record(z.string()),
  /** The variables that differ between included projects. One stored value cannot stand for them. */
  scoped: z.array(z.string()),
});

export type ProjectVariables = z.infer<typeof variablesSchema>;
export type ServiceTemplates = z.infer<typeof serviceSchema>;

/** The source of the values for `${NAME}`: the shell and `.env`. */
export const interpolated = "";

export const noVariables: ProjectVariables = {
  format: 1,
  values: {},
  overrides: {},
  suppliers: {},
  services: {},
  shaping: {},
  scoped: [],
};

const reference = /\$\$|\$\{?([a-z_]\w*)/gi;

export const variablesIn = (value: unknown): string[] =>
  [...JSON.stringify(value ?? "").matchAll(reference)].flatMap(([, name]) => name ?? []);

export const variablesOfKey = (key: string, template: string | null): readonly string[] =>
  template === null ? [key] : variablesIn(template);

export interface ListedVariable {
  readonly name: string;
  readonly isEmpty: boolean;
  /** True if `env set` gave it its value. */
  readonly isSet: boolean;
  /** The services whose values or files use it. */
  readonly services: readonly string[];
  /** A key that uses it for more than a value. */
  readonly shapes?: string | undefined;
}

/** Describes each variable without its value. */
export function listVariables({ values, overrides, services, shaping }: ProjectVariables): ListedVariable[] {
  const uses = ({ environment, envFiles, files }: ServiceTemplates): ReadonlySet<string> =>
    new Set([
      ...Object.entries(environment).flatMap(([key, template]) => variablesOfKey(key, template)),
      ...Object.values(files).flatMap(({ template }) => variablesIn(template)),
      ...envFiles.flatMap((file) => Object.keys(values[file] ?? {})).filter((key) => !(key in environment)),
    ]);
  const used = Object.entries(services).map(([service, templates]) => [service, uses(templates)] as const);
  const byName = Map.groupBy(Object.values(values).flatMap(Object.entries<string>), ([name]) => name);
  return [...byName.keys()].sort().map((name) => ({
    name,
    isEmpty: byName.get(name)?.every(([, value]) => value === "") === true,
    isSet: Object.hasOwn(overrides, name),
    services: used.flatMap(([service, names]) => (names.has(name) ? service : [])),
    shapes: shaping[name],
  }));
}

/** A service of a release without stored variables. A value is null if it cannot be decrypted. */
export const deployedServiceSchema = z.object({
  /** The variables that came from outside the Compose file. */
  environment: record(z.string().nullable()),
  /** By path in the container. */
  files: record(z.string().nullable()),
  image: z.string(),
  command: z.string(),
  /** The whole app, as JSON. */
  definition: z.string(),
});

export type DeployedService = z.infer<typeof deployedServiceSchema>;

/** Puts the merged values into a project that Compose has read, and records what a later change of one would affect. */
import { resolve } from "node:path";
import { isJsonObject } from "../../../base/data/json.ts";
import {
  interpolated,
  type ProjectVariables,
  type ServiceTemplates,
  variablesOfKey,
} from "../../../scheduler/project-variables.ts";
import { readEnvFile } from "../env-files.ts";
import type { Project, Service } from "../project.ts";
import type { Sources } from "../read-sources.ts";
import { shapingUses } from "./find-uses.ts";
import { environmentOf, type Values } from "./interpolate.ts";
import { isMachineVariable } from "./overrides.ts";

type Templates = Readonly<Record<string, ServiceTemplates>>;

/** Returns the values of each `env_file`, as Compose read them. A missing file has none. */
export async function envFileValuesIn(
  { model, directory }: Project,
  templates: Templates,
): Promise<ProjectVariables["values"]> {
  const used = new Set(Object.keys(model.services).flatMap((name) => templates[name]?.envFiles ?? []));
  const read = async (file: string) => [file, await readEnvFile(resolve(directory, file))] as const;
  const files = new Map(await Promise.all([...used].map(read)));
  const values: ProjectVariables["values"] = Object.fromEntries([...used].map((file) => [file, {}]));
  for (const [name, service] of Object.entries(model.services)) {
    const { environment = {}, envFiles = [] } = templates[name] ?? {};
    for (const [key, value] of Object.entries(service.environment ?? {})) {
      const file =
        envFiles.findLast((one) => Object.hasOwn(files.get(one)?.values ?? {}, key)) ??
        envFiles.findLast((one) => files.get(one)?.lines.some((line) => line.includes(key)));
      if (file !== undefined && value !== null && !Object.hasOwn(environment, key))
        Object.assign(values[file] ?? {}, { [key]: value });
    }
  }
  return values;
}

interface Application {
  readonly sources: Sources;
  readonly templates: Templates;
  readonly values: ProjectVariables["values"];
  /** The variables with which Compose read the project. */
  readonly seen: Values;
}

export function applyValues(
  project: Project,
  { sources, templates, values, seen }: Application,
): Pick<ProjectVariables, "services" | "shaping"> & { readonly project: Project } {
  const { model } = project;
  const uses = shapingUses(sources).filter(
    ({ service }) => service === undefined || service in model.services,
  );
  const shaping = new Map(uses.map(({ name, key }) => [name, key]));
  const [services, recorded] = [{ ...model.services }, new Map<string, ServiceTemplates>()];
  for (const [name, service] of Object.entries(model.services)) {
    const own = templates[name];
    if (own === undefined) continue;
    const asSeen = environmentOf(own, { [interpolated]: seen });
    const environment: Record<string, string | null> = { ...service.environment };
    for (const key of Object.keys(environment))
      if (own.envFiles.length > 0 && !Object.hasOwn(own.environment, key) && !(key in asSeen))
        delete environment[key];
    for (const [key, value] of Object.entries(environmentOf(own, values))) {
      const template = own.environment[key];
      const names = variablesOfKey(key, template ?? null);
      // Only Compose can compute a value that comes out differently here, or that depends on this machine.
      const isComputable =
        template === undefined ||
        (asSeen[key] === service.environment?.[key] && !names.some(isMachineVariable));
      if (isComputable && value !== undefined) environment[key] = value;
      if (!isComputable || (isDatabase(service) && /^(?:POSTGRES|PG)/.test(key)))
        for (const one of names) shaping.set(one, `services.${name}.environment.${key}`);
    }
    services[name] = { ...service, environment };
    if (!isDatabase(service)) recorded.set(name, own);
  }
  return {
    project: { ...project, model: { ...model, services } },
    services: Object.fromEntries(recorded),
    shaping: Object.fromEntries(shaping),
  };
}

/** Its variables configure the database hosts, and not a container. */
const isDatabase = (service: Service): boolean =>
  isJsonObject(service["x-provision"]) && service["x-provision"]["database"] !== undefined;

/** Visits the texts of a project that its containers and builds get. Pure. */
import { type FileKind, fileTextOf } from "../granted-files.ts";
import { shownPath } from "../plan-storage.ts";
import type { FileSource, Project, Service } from "../project.ts";
import type { Facts, Problem } from "../translation.ts";
import { mapServices } from "./detach-services.ts";

export interface Place extends Pick<Problem, "service" | "key"> {
  /** The name of the variable, label, secret or file, or the option before a command's word. */
  readonly name: string;
}
export type Change = (text: string, place: Place) => string;

/** The others name things, such as images and paths, or are production's host names themselves. */
const textKeys =
  /^(?:environment|command|entrypoint|healthcheck|labels|annotations|logging|hostname|domainname|extra_hosts|links|networks|deploy\.labels|x-provision\.(?:labels|preview)|build\.(?:args|labels|extra_hosts|dockerfile_inline))(?:\.|$)(?!HAPROXY_\d+_VHOST)/;

function mapValue(value: unknown, place: Place, change: Change): unknown {
  if (typeof value === "string") return textKeys.test(place.key) ? change(value, place) : value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value))
    return value.map((one, at) =>
      mapValue(one, { ...place, name: /^-/.test(value[at - 1]) ? value[at - 1] : "" }, change),
    );
  return mapEntries(value as Record<string, unknown>, (one, name) =>
    mapValue(one, { ...place, name, key: place.key ? `${place.key}.${name}` : name }, change),
  );
}

const mapEntries = <T>(all: Readonly<Record<string, T>> | undefined, change: (value: T, key: string) => T) =>
  Object.fromEntries(Object.entries(all ?? {}).map(([key, value]) => [key, change(value, key)]));

const isGranted = ({ model }: Project, kind: FileKind, name: string): boolean =>
  Object.values(model.services)
    .flatMap((service) => [service[kind], service.build?.[kind]].flat() as Service[FileKind])
    .some((grant) => grant?.source === name);

/** A changed environment value is stored as a secret, even if the Compose file had written it out. */
export function mapTexts(project: Project, paths: Facts["paths"], change: Change): Project {
  const ofVariable = (text: string, name: string): string => change(text, { key: "", name });
  const variables = mapEntries(project.variables, ofVariable);
  const sources = (kind: FileKind): Record<string, FileSource> =>
    mapEntries(project.model[kind], (source, name) => {
      const text = isGranted(project, kind, name) ? fileTextOf(project, paths, source) : undefined;
      const content = text && change(text, { key: `${kind}.${name}`, name });
      if (content === undefined || content === text) return source;
      if (kind === "configs") return { content };
      // Compose has no `content` for a secret.
      variables[`secrets.${name}`] = content;
      return { environment: `secrets.${name}` };
    });
  const { model } = mapServices(
    project,
    (one, service) => mapValue(one, { service, key: "", name: "" }, change) as Service,
  );
  const origins = mapEntries(project.origins, (own, name) => {
    const [before, after] = [project.model, model].map(({ services }) => services[name]?.environment);
    return {
      ...own,
      literals: own.literals.filter((key) => before?.[key] === after?.[key]),
      substitutions: own.substitutions?.map((one) => ({
        ...one,
        value: ofVariable(one.value, one.variable),
      })),
    };
  });
  return {
    ...project,
    model: { ...model, secrets: sources("secrets"), configs: sources("configs") },
    origins,
    variables,
  };
}

export type PlacedText = Place & { readonly text: string };

/** Returns the texts of the uploaded files and directories, which cannot be changed. `name` is the path. */
export function uploadedTexts(project: Project, paths: Facts["paths"]): readonly PlacedText[] {
  const mounted = Object.entries(project.model.services).flatMap(([service, { volumes = [] }]) =>
    volumes
      .filter(({ source = "", read_only }) => read_only || paths.get(source)?.kind !== "ignored")
      .map(({ source = "" }) => ({ service, key: "volumes", source })),
  );
  const granted = (["secrets", "configs"] as const).flatMap((kind) =>
    Object.entries(project.model[kind] ?? {})
      .filter(
        ([name, one]) => isGranted(project, kind, name) && fileTextOf(project, paths, one) === undefined,
      )
      .map(([name, { file = "" }]) => ({ key: `${kind}.${name}`, source: file })),
  );
  return [...mounted, ...granted].flatMap(({ source, ...place }) => {
    const text = paths.get(source)?.text;
    return text === undefined ? [] : { ...place, text, name: shownPath(project, source) };
  });
}

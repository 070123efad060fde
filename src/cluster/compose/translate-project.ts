/** Translates a Compose project into a Marathon group, and collects all its problems. Pure. */

import { resolve } from "node:path";
import { compact } from "../../base/data/compact.ts";
import { keepsFiles } from "../../scheduler/marathon/core/instances/kept-files.ts";
import type { AppSpec } from "../../scheduler/marathon/model/app.ts";
import { idErrors } from "../../scheduler/marathon/model/path-id.ts";
import { buildSpecOf } from "../images/build-spec.ts";
import { keyProblems } from "./check-keys.ts";
import { concealSecrets } from "./conceal-secrets.ts";
import { translateDatabase } from "./database/translate-database.ts";
import { isInside, planStorage } from "./plan-storage.ts";
import { type Model, type Project, runsToCompletion, type Service } from "./project.ts";
import { parseSettings, type Settings } from "./settings.ts";
import { tidyWarnings } from "./tidy-warnings.ts";
import { translatePorts } from "./translate-ports.ts";
import { translateService } from "./translate-service.ts";
import type { Facts, Problem, ServiceContext, StoredValue, Translation } from "./translation.ts";
import { validateTranslatedApp } from "./validate-translated-app.ts";

/** Collects the side results of translating the services. */
interface Collected {
  readonly problems: Problem[];
  readonly values: StoredValue[];
  /** Each app's `secrets`, by service name. */
  readonly secrets: Map<string, Map<string, { source: string }>>;
}

export function translateProject(project: Project, facts: Facts): Translation {
  const { model } = project;
  const id = facts.previewId ?? `/${idSegment(model.name)}`;
  const problems: Problem[] = [
    ...project.warnings.map((text) => ({ severity: "warning", key: "", text }) as const),
    ...(project.problems ?? []),
    ...keyProblems(model),
  ];
  const collected: Collected = { problems, values: [], secrets: new Map() };
  const defaults = parseSettings(model["x-provision"], "project", (key, text) =>
    problems.push({ severity: "error", key, text }),
  );
  const written = Object.keys(model.services).map((name) =>
    contextOf({ project, facts, id, defaults }, name, collected),
  );
  problems.push(...projectProblems(project, written));
  const databases = new Map(
    written
      .filter(({ settings }) => settings.database !== undefined && facts.previewId === undefined)
      .map((context) => [context.name, translateDatabase(context)]),
  );
  const contexts = written.map((context) => databases.get(context.name)?.client ?? context);
  const storage = planStorage(contexts);
  const ports = translatePorts(contexts, storage);
  const specs = new Map<string, AppSpec>();
  const apps = contexts.map((context) => {
    const app = concealSecrets(context, translateService(context, { contexts, storage, ports }));
    const secrets = collected.secrets.get(context.name);
    const whole = secrets?.size ? { ...app, secrets: Object.fromEntries(secrets) } : app;
    const spec = validateTranslatedApp(context, whole);
    if (spec !== undefined) specs.set(spec.id, spec);
    return whole;
  });
  return {
    id,
    group: { id, apps },
    values: collected.values,
    builds: buildsOf(model, contexts),
    pulls: contexts
      .filter(({ isBuilt }) => !isBuilt)
      .map(({ appId, service, settings: { pullSecret } }) => ({
        appId,
        image: service.image ?? "",
        ...compact({
          pull: service.pull_policy === "always" || undefined,
          platform: typeof service["platform"] === "string" ? service["platform"] : undefined,
          pullConfig: pullSecret ? { source: pullSecret } : undefined,
        }),
      })),
    endpoints: [...ports.values()].flatMap(({ endpoints }) => endpoints),
    volatile: contexts
      .filter(({ name, service }) => !service["read_only"] && !runsToCompletion(model, name))
      .filter(({ name, appId }) => {
        const spec = specs.get(appId);
        return spec !== undefined && !keepsFiles({ apps: specs }, spec) && !databases.has(name);
      })
      .map(({ name, appId }) => ({ service: name, appId })),
    databaseServices: [...databases.values()].map(({ database }) => database),
    problems: [
      ...new Map(
        tidyWarnings(problems, contexts).map((problem) => [JSON.stringify(problem), problem]),
      ).values(),
    ],
  };
}

/** Compose allows capitals and underscores, and names such as `tasks` that Marathon's routes reserve. */
export function idSegment(name: string): string {
  const segment = name
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, "-")
    .replaceAll(/^-|-$/g, "");
  return idErrors(segment).length === 0 ? segment : `${segment || "app"}-service`;
}

/** Returns the service that builds the image of `service`: itself, or another one whose image it names. */
function builderOf({ name, services }: Model, service: Service): Service | undefined {
  if (service.build !== undefined) return service;
  const untagged = (reference = ""): string => reference.replace(/:latest$/, "");
  return Object.entries(services).find(
    ([key, { build, image = `${name}-${key}` }]) =>
      build !== undefined && untagged(image) === untagged(service.image),
  )?.[1];
}

/** Dependencies come first, because a Dockerfile may start FROM the image of one. */
function buildsOf(model: Model, contexts: readonly ServiceContext[]): Translation["builds"] {
  const ordered = new Set<ServiceContext>();
  const visit = (context: ServiceContext): void => {
    if (ordered.has(context)) return;
    for (const other of contexts)
      if (Object.hasOwn(context.service.depends_on ?? {}, other.name)) visit(other);
    ordered.add(context);
  };
  for (const context of contexts) visit(context);
  return [...ordered].flatMap(({ appId, service }) => {
    const { build, image } = builderOf(model, service) ?? {};
    if (build === undefined) return [];
    const spec = buildSpecOf(build, model);
    return [{ appId, spec: image === undefined ? spec : { ...spec, tags: [image, ...(spec.tags ?? [])] } }];
  });
}

export const secretLabel = (wanted: string): string =>
  wanted
    .replaceAll(/[^\w.-]+/g, "_")
    .replace(/^[\W_]+/, "")
    .slice(0, 60) || "value";

function contextOf(
  { project, facts, id, defaults }: { project: Project; facts: Facts; id: string; defaults: Settings },
  name: string,
  { problems, values, secrets }: Collected,
): ServiceContext {
  const service = project.model.services[name] ?? {};
  const appId = `${id}/${idSegment(name)}`;
  const report = (severity: Problem["severity"]) => (key: string, text: string) =>
    void problems.push({ severity, service: name, key, text });
  const own = parseSettings(service["x-provision"], "service", report("error"));
  const declared = new Map<string, { source: string }>();
  secrets.set(name, declared);
  const store = (label: string, value: Buffer): string => {
    const known = values.find((one) => one.label === label && one.value.equals(value));
    const placeholder = known?.placeholder ?? `${id.slice(1)}/auto/${label}-${values.length + 1}`;
    if (known === undefined) values.push({ placeholder, label, value });
    return placeholder;
  };
  return {
    project,
    facts,
    name,
    appId,
    service,
    settings: { ...defaults, ...own, data: [...(defaults.data ?? []), ...(own.data ?? [])] },
    image: facts.images?.get(appId)?.config,
    isBuilt: builderOf(project.model, service) !== undefined,
    note: report("note"),
    warn: report("warning"),
    reject: report("error"),
    secret(wanted, source) {
      const label = secretLabel(wanted);
      const key = declared.has(label) ? `${label}#${declared.size}` : label;
      declared.set(key, { source: typeof source === "string" ? source : store(label, source) });
      return key;
    },
  };
}

function projectProblems({ directory }: Project, contexts: readonly ServiceContext[]): readonly Problem[] {
  const error = (key: string, text: string): Problem => ({ severity: "error", key, text });
  const sources = contexts
    .flatMap(({ service }) => service.volumes ?? [])
    .filter(({ type }) => type === "bind");
  const unused = contexts
    .flatMap(({ settings }) => settings.data ?? [])
    .filter((path) => !sources.some(({ source = "" }) => isInside(source, resolve(directory, path))));
  const clashes = [...Map.groupBy(contexts, ({ appId }) => appId)].filter(([, same]) => same.length > 1);
  return [
    // Deploying an empty group would destroy all of the project's apps.
    ...(contexts.length === 0
      ? [error("services", "no service is enabled; add one, or select a profile with --profile")]
      : []),
    ...clashes.map(([appId, same]) =>
      error(
        "services",
        `${same.map(({ name }) => name).join(" and ")} would both become ${appId}; rename one`,
      ),
    ),
    ...unused.map(
      (path): Problem => ({
        severity: "warning",
        key: "x-provision.data",
        text: `no enabled service mounts ${path}`,
      }),
    ),
  ];
}

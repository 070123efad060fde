/** Reads a project with the variables that the cluster stores for it, and returns those that its release is to store. */
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { relative, resolve } from "node:path";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { interpolated, noVariables, type ProjectVariables } from "../../../scheduler/project-variables.ts";
import type { StoredVariables } from "../../client/project-variables.ts";
import type { Project } from "../project.ts";
import { composeFor, type ProjectRequest, readProject, readWritten } from "../read-project.ts";
import type { Sources } from "../read-sources.ts";
import type { Compose } from "../run-compose.ts";
import { applyValues, envFileValuesIn } from "./apply-values.ts";
import { envFilesOf, layersByService, templatesOf } from "./find-uses.ts";
import type { Values } from "./interpolate.ts";
import {
  type Changes,
  findReplacements,
  isMachineVariable,
  mergeValues,
  type Replacements,
  withChanges,
} from "./overrides.ts";
import { previewValues, withPreviewValues } from "./preview-values.ts";
import { namesInEnvFiles, type ProjectName, readLocalValues } from "./read-local-values.ts";
import { recoverValues } from "./recover-values.ts";

export interface VariablesRequest {
  fetch(name: ProjectName, directory: string): Promise<StoredVariables>;
  readonly changes: Changes;
  /** The overridden names that take this machine's value again. */
  readonly released: readonly string[];
  /** For a preview, whose stored variables outrank this machine's, except those of `--env-file`. */
  readonly isPreview?: boolean;
}

export interface ProjectWithVariables extends Omit<Replacements, "suppliers"> {
  readonly project: Project;
  readonly variables: ProjectVariables;
  /** The variables that this machine lacks, and for which the cluster has a value. */
  readonly filled: readonly string[];
  /** The variables whose value on this machine was replaced by `env set` or `env unset`. */
  readonly stale: readonly string[];
}

export async function readWithVariables(
  request: ProjectRequest,
  { fetch, changes, released, isPreview }: VariablesRequest,
): Promise<ProjectWithVariables> {
  const compose = await composeFor(request);
  const { scope, sources } = await readWritten(compose, request);
  const { directory } = scope;
  const local = await readLocalValues(compose, { request, scope, sources });
  const stored = await fetch(local, directory);
  const isPresent = (file: string): boolean => existsSync(resolve(directory, file));
  const given = {
    ...local.values,
    ...Object.fromEntries([...changes].map(([name, value]) => [name, value ?? ""])),
  };
  const { values: recovered, lost = [] } = stored.variables
    ? { values: {} }
    : recoverValues({
        sources,
        templates: templatesOf(sources, directory, given),
        ...stored,
        local: given,
        isPresent,
      });
  const before = stored.variables ?? { ...noVariables, values: recovered };
  const lacking = [...lost, ...before.scoped.filter((name) => local.names.has(name) && !(name in given))];
  rejectLacking(
    stored.id,
    lacking.filter((name) => !changes.has(name) && !isMachineVariable(name)),
  );
  const kept = Object.entries(before.overrides).filter(([name]) => !released.includes(name));
  const preferred = isPreview ? await previewValues(compose, { scope, sources }, before) : {};
  const merge = (values: ProjectVariables["values"]) => {
    if (isPreview) return withPreviewValues(values, preferred, isPresent);
    const overrides = withChanges({ ...before, overrides: Object.fromEntries(kept) }, changes, values);
    const merged = mergeValues({ values: before.values, overrides }, values);
    rejectConflicts(stored.id, merged.conflicts);
    return merged;
  };
  const wanted = merge({ [interpolated]: local.values }).values[interpolated] ?? {};
  // The environment outranks .env, but cannot unset a variable of that file.
  const differing = [...local.names].filter((name) => wanted[name] !== local.values[name]);
  const env = Object.fromEntries(differing.map((name) => [name, wanted[name] ?? ""]));
  const withEnv: Compose = (args, extra) => compose(args, { ...extra, env: { ...env, ...extra?.env } });
  const isOptional = (path: string): boolean =>
    !isPresent(path) &&
    (isPreview ? Object.keys(preferred).length > 0 : relative(directory, path) in before.values);
  const [read, derived] = await Promise.all([
    readProject(request, withEnv, optionalEnvFiles(sources, wanted, isOptional)),
    // A line of .env may be made from a variable that the cluster supplies.
    namesInEnvFiles(sources).some((name) => name in env)
      ? readLocalValues(withEnv, { request, scope, sources })
      : local,
  ]);
  const own = Object.entries(local.values).map(([name, value]) => [
    name,
    name in env ? value : derived.values[name],
  ]);
  const templates = templatesOf(sources, directory, wanted);
  const supplied = { [interpolated]: Object.fromEntries(own), ...(await envFileValuesIn(read, templates)) };
  const { values, overrides, stale } = merge(supplied);
  const seen = { ...derived.values, ...env, ...local.machine, COMPOSE_PROJECT_NAME: local.name };
  const { project, ...uses } = applyValues(read, { sources, templates, values, seen });
  const filled = Object.entries(supplied).flatMap(([source, here]: [string, Values]) =>
    Object.entries(values[source] ?? {})
      .filter(
        ([name, value]) => value !== "" && !here[name] && (source !== interpolated || local.names.has(name)),
      )
      .map(([name]) => name),
  );
  const { suppliers, replaced, contested } = findReplacements(before, values, `${hostname()}:${directory}`);
  // The command line and the environment are given for this deploy, but a file may have been lying around.
  const isDeliberate = (name: string) => changes.has(name) || released.includes(name) || name in request.env;
  return {
    project,
    replaced,
    contested: contested.filter((name) => !isDeliberate(name)),
    variables: { format: 1, values, overrides, suppliers, ...uses, scoped: local.scoped },
    filled: [...new Set(filled)].filter((name) => !changes.has(name)).sort(),
    stale: stale.filter((name) => !changes.has(name)),
  };
}

/** Returns a Compose file that lets the project load without the `env_file` files whose values the cluster has. */
function optionalEnvFiles(
  sources: Sources,
  values: Values,
  isOptional: (path: string) => boolean,
): string | undefined {
  const lines = [...layersByService(sources)].flatMap(([name, layers]) => {
    const files = envFilesOf(layers, values);
    if (!files.some(({ path }) => isOptional(path))) return [];
    const relaxed = files.map((one) => (isOptional(one.path) ? { ...one, required: false } : one));
    return `  ${JSON.stringify(name)}: {env_file: !override ${JSON.stringify(relaxed).replaceAll("$", "$$$$")}}`;
  });
  return lines.length === 0 ? undefined : `services:\n${lines.join("\n")}\n`;
}

function rejectLacking(id: string, names: readonly string[]): void {
  if (names.length === 0) return;
  throw new ProvisionError({
    code: "bad-app",
    action: `deploy ${id}`,
    state: `this machine lacks ${names.join(", ")}, and the cluster cannot supply the last release's value`,
    fix: `deploy with that release's .env, or add --set NAME=VALUE; if it had no value, add ${names.map((name) => `--unset ${name}`).join(" ")}`,
  });
}

function rejectConflicts(id: string, names: readonly string[]): void {
  if (names.length === 0) return;
  throw new ProvisionError({
    code: "bad-app",
    action: `deploy ${id}`,
    state: `this machine's value of ${names.join(", ")} differs from the one that was set on the cluster`,
    why: "it may be older than that of provision env set",
    fix: `to keep the cluster's value, remove the variable from your environment and its file; to deploy yours, add ${names.map((name) => `--set ${name}`).join(" ")}`,
  });
}

/** Reads a project with `docker compose config`, and evens out the differences between versions of Compose. */
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { parse as parseYaml } from "yaml";
import type { JsonObject } from "../../base/data/json.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { misplacedSettings } from "./check-keys.ts";
import { altersValues, messagesIn } from "./compose-messages.ts";
import { findOrigins } from "./find-origins.ts";
import { withMergedSettings } from "./merge-settings.ts";
import { withOctalModes } from "./octal-modes.ts";
import type { Model, Project, Service } from "./project.ts";
import { objectOr, readSources, type Scope, type Sources } from "./read-sources.ts";
import { type Compose, type Environment, findCompose, type Output, unescaped } from "./run-compose.ts";

export interface ProjectRequest {
  /** The Compose file and its overrides, in order. */
  readonly files: readonly string[];
  readonly projectName?: string | undefined;
  readonly profiles?: readonly string[] | undefined;
  readonly envFiles?: readonly string[] | undefined;
  readonly cwd: string;
  readonly env: Environment;
  readonly signal?: AbortSignal | undefined;
}

export async function composeFor(request: ProjectRequest): Promise<Compose> {
  if (request.files.includes("-"))
    throw new ProvisionError({
      code: "bad-app",
      action: "read a Compose project from standard input",
      state: "its paths and .env are relative to a file",
      fix: "save it as compose.yml, and name that file",
    });
  return await findCompose(request.files[0] ?? "", request);
}

/** Reads the project's files as they are written. `name` is the project's name, if it is known. */
export async function readWritten(
  compose: Compose,
  request: ProjectRequest,
  name = "unnamed",
): Promise<{ scope: Scope; sources: Sources; warnings: readonly string[] }> {
  const { files, envFiles = [], cwd } = request;
  const absolute = (paths: readonly string[]) => paths.map((path) => resolve(cwd, path));
  const directory = dirname(resolve(cwd, files[0] ?? ""));
  const scope: Scope = { directory, envFiles: absolute(envFiles), inherited: { COMPOSE_PROJECT_NAME: name } };
  const sources = await readSources(compose, absolute(files), scope);
  if (sources.unread.length === 0) return { scope, sources, warnings: [] };
  const printed = await compose([...selectionOf(request), "config", ...uninterpolated]);
  const { written, warnings } = printedSources(printed, { sources, scope, cwd });
  return { scope, sources: { ...sources, ...written }, warnings };
}

/** `override` is the text of one more Compose file. */
export async function readProject(
  request: ProjectRequest,
  given?: Compose,
  override?: string,
): Promise<Project> {
  const { files, cwd } = request;
  const compose = given ?? (await composeFor(request));
  const selection = [...selectionOf(request), ...(override === undefined ? [] : ["--file=-"])];
  const config = (...options: string[]) => compose([...selection, "config", ...options], { input: override });
  // JSON lacks the services' extensions, and fails for an SSH key with a path.
  const [yaml, json] = await Promise.all([config(), config("--format", "json")]);
  const whole: JsonObject = objectOr(parseYaml(unescaped(yaml.stdout)));
  const { scope, sources, warnings } = await readWritten(compose, request, whole["name"]?.toString());
  const failure = (stderr: string): ProvisionError =>
    new ProvisionError({
      code: "bad-app",
      action: `read "${files.join('", "')}"`,
      state: messagesIn(stderr, sources, cwd).join("\n") || "Docker Compose failed without a message",
    });
  if (!yaml.isSuccess || altersValues(yaml.stderr, sources)) throw failure(yaml.stderr);
  const printed = modelOf(json.isSuccess ? JSON.parse(unescaped(json.stdout)) : whole, whole, sources);
  const model = await withOctalModes(compose, printed, sources.layers);
  const found = await findOrigins(compose, model, sources);
  if ("error" in found) throw failure(found.error);
  return {
    file: files[0] ?? "",
    directory: scope.directory,
    model: await withMergedSettings(compose, model, sources),
    ...found,
    warnings: [...messagesIn(yaml.stderr, sources, cwd), ...warnings, ...overrideWarnings(request)],
    problems: misplacedSettings(whole),
  };
}

const selectionOf = ({ files, projectName, profiles = [], envFiles = [] }: ProjectRequest): string[] => [
  ...files.map((file) => `--file=${file}`),
  ...(projectName === undefined ? [] : [`--project-name=${projectName}`]),
  ...profiles.map((profile) => `--profile=${profile}`),
  ...envFiles.map((file) => `--env-file=${file}`),
];

/** A version without --no-env-resolution fails, as it must: it would pass off env_file's values as literals. */
const uninterpolated = [
  "--format",
  "json",
  "--no-interpolate",
  "--no-env-resolution",
  "--no-path-resolution",
];

/** Only Compose can fetch a remote file. If it cannot print the project as written, no value counts as a literal. */
function printedSources(
  { isSuccess, stdout, stderr }: Output,
  { sources, scope, cwd }: { sources: Sources; scope: Scope; cwd: string },
): { written: Pick<Sources, "layers" | "documents">; warnings: readonly string[] } {
  if (!isSuccess) {
    const layers = sources.layers.map((layer) => ({ ...layer, keys: { ...layer.keys, environment: null } }));
    const [reason] = messagesIn(stderr, sources, cwd);
    const warning = `Compose cannot print the project's remote files as written (${reason}), so all environment values are stored as secrets, and the commands in those files are not masked; use local copies`;
    return { written: { layers, documents: sources.documents }, warnings: [warning] };
  }
  const content: JsonObject = JSON.parse(stdout);
  const layers = Object.entries(objectOr(content["services"])).map(([service, keys]) => ({
    service,
    keys: objectOr(keys),
    scope,
    directory: scope.directory,
  }));
  return { written: { layers, documents: [{ content, scope }] }, warnings: [] };
}

/** As with `docker compose -f`, only the named files are read. An override file often opens ports for development. */
function overrideWarnings({ files: [file = "", ...more], cwd }: ProjectRequest): readonly string[] {
  const stem = /^(.*compose)\.ya?ml$/.exec(file)?.[1];
  if (stem === undefined || more.length > 0) return [];
  return [`${stem}.override.yml`, `${stem}.override.yaml`]
    .filter((override) => existsSync(resolve(cwd, override)))
    .map((override) => `${override} is not applied; to apply it, name it after ${file}`);
}

/** Adds the service keys that Compose omits from its JSON. */
function modelOf(printed: Model, yaml: JsonObject, { layers }: Pick<Sources, "layers">): Model {
  const services = Object.entries(printed.services ?? {}).map(([name, service]) => [
    name,
    {
      pull_refresh_after: layers.findLast(
        ({ service, keys }) => service === name && keys["pull_refresh_after"],
      )?.keys["pull_refresh_after"],
      ...inLongForm(service),
      "x-provision": objectOr(objectOr(yaml["services"])[name])["x-provision"],
    },
  ]);
  return { ...printed, services: Object.fromEntries(services) };
}

/** Older versions print a device as it is written. YAML output has `ID: PATH` for an SSH key. */
function inLongForm(service: Service): Service {
  const { build, devices } = service;
  const ssh = build?.["ssh"];
  const deviceOf = (text: string) => {
    const [source = "", target = source, permissions = "rwm"] = text.split(":");
    return { source, target, permissions };
  };
  return {
    ...service,
    ...(devices && { devices: devices.map((one) => (typeof one === "string" ? deviceOf(one) : one)) }),
    ...(Array.isArray(ssh) && { build: { ...build, ssh: ssh.map((key) => `${key}`.replace(": ", "=")) } }),
  };
}

/** Parses a client's JSON into an app update. Legacy forms are converted to the current fields here and nowhere else. */
import { compact } from "../../../../base/data/compact.ts";
import type { JsonObject, JsonValue } from "../../../../base/data/json.ts";
import {
  type FetchUri,
  failureActions,
  type HealthCheck,
  isRunByAgent,
  type PreDeploy,
  restartPolicies,
  type UnreachableStrategy,
  type UpgradeStrategy,
} from "../app.ts";
import type { AppUpdate } from "../app-update.ts";
import { type Autoscale, defaultShrinkAfterSeconds } from "../autoscale.ts";
import { readResourceLimits } from "../resource-limits.ts";
import { JsonReader, type Read } from "./json-reader.ts";
import { normalizeVersion } from "./normalize-version.ts";
import { readConstraints, readHealthCheck, readReadinessCheck } from "./parse-checks.ts";
import { imageOfUrl, type ParsedContainer, readContainer } from "./parse-container.ts";
import { readPorts } from "./parse-ports.ts";
import { readEnvironment, readSecrets } from "./parse-secrets.ts";
import { ignoredAppFields, unsupportedAppFields } from "./unsupported-fields.ts";

/**
 * Parses the body of a POST, PUT or PATCH. Throws ApiError, with status 400 for wrong JSON types. The resulting app
 * must be validated separately. Fields without effect are added to `warnings`. `path` is the app's position in the
 * request.
 */
export function parseAppUpdate(json: JsonValue, warnings: string[], path = ""): AppUpdate {
  const reader = new JsonReader();
  const parsed = readAppUpdate(reader, json, path) ?? {};
  const { version, id: _id, secrets, ...others } = parsed;
  if (version !== undefined && Object.keys({ ...others, ...secrets }).length > 0)
    reader.refuse(path, "The 'version' field may only be combined with the 'id' field.");
  warnings.push(...reader.finish());
  return parsed;
}

/** The status fields that Marathon's responses add to a definition. */
const statusFields = [
  "versionInfo",
  "tasksStaged",
  "tasksRunning",
  "tasksHealthy",
  "tasksUnhealthy",
  "deployments",
  "tasks",
  "lastTaskFailure",
  "exitedTasks",
  "autoscaleStatus",
  "readinessCheckResults",
  "taskStats",
  "waitsFor",
] as const;

export function readAppUpdate(reader: JsonReader, json: JsonValue, path: string): AppUpdate | undefined {
  const object = reader.object(json, path);
  if (object === undefined) return undefined;
  reader.skip(object, path, statusFields);
  reader.refuseEach(object, path, unsupportedAppFields);
  reader.warnEach(object, path, ignoredAppFields);
  const container =
    reader.optional(object, "container", path, (value, at) => readContainer(reader, value, at)) ??
    readLegacyExecutor(reader, object, path);
  const env = reader.optional(object, "env", path, readEnvironment(reader));
  const version = reader.optional(object, "version", path, reader.string);
  return compact<AppUpdate>({
    ...readBasics(reader, object, path),
    ...readRules(reader, object, path),
    ...readPorts(reader, object, path, container),
    ...commandOf(reader, object, path, container),
    env: container?.env === undefined ? env : { ...container.env, ...env },
    version: version === undefined ? undefined : normalizeVersion(version),
  } as AppUpdate);
}

const defaultPreDeployTimeoutSeconds = 600;

const readPreDeploy =
  (reader: JsonReader): Read<PreDeploy | null> =>
  (value, path) => {
    const object = reader.object(value, path);
    if (object === undefined) return undefined;
    if (Object.keys(object).length === 0) return null;
    const args = reader.optional(object, "args", path, reader.array(reader.string));
    return compact<PreDeploy>({
      cmd: reader.optional(object, "cmd", path, reader.string),
      args: args?.length === 0 ? undefined : args,
      timeoutSeconds:
        reader.optional(object, "timeoutSeconds", path, reader.integer) ?? defaultPreDeployTimeoutSeconds,
      cpus: reader.optional(object, "cpus", path, reader.number),
      mem: reader.optional(object, "mem", path, reader.number),
      resourceLimits: reader.optional(
        object,
        "resourceLimits",
        path,
        reader.unlessEmpty(readResourceLimits(reader)),
      ),
    });
  };

const readAutoscale =
  (reader: JsonReader): Read<Autoscale | null> =>
  (value, path) => {
    const object = reader.object(value, path);
    if (object === undefined) return undefined;
    if (Object.keys(object).length === 0) return null;
    return compact<Autoscale>({
      min: reader.optional(object, "min", path, reader.integer) ?? 1,
      max: reader.required(object, "max", path, reader.integer),
      cpus: reader.optional(object, "cpus", path, reader.number),
      requests: reader.optional(object, "requests", path, reader.number),
      shrinkAfterSeconds:
        reader.optional(object, "shrinkAfterSeconds", path, reader.integer) ?? defaultShrinkAfterSeconds,
    });
  };

function readBasics(reader: JsonReader, object: JsonObject, path: string) {
  const text = (key: string) => reader.optional(object, key, path, reader.string);
  const number = (key: string) => reader.optional(object, key, path, reader.number);
  return {
    id: text("id"),
    // Tools send an empty string for no user.
    user: text("user") || undefined,
    role: text("role"),
    instances: reader.optional(object, "instances", path, reader.integer),
    autoscale: reader.optional(object, "autoscale", path, readAutoscale(reader)),
    cpus: number("cpus"),
    mem: number("mem"),
    resourceLimits: reader.optional(object, "resourceLimits", path, readResourceLimits(reader)),
    disk: number("disk"),
    gpus: reader.optional(object, "gpus", path, reader.integer),
    labels: reader.optional(object, "labels", path, reader.record(reader.string)),
    ...readFetch(reader, object, path),
    secrets: reader.optional(object, "secrets", path, readSecrets(reader)),
    internal: reader.optional(object, "internal", path, reader.boolean),
    groupNetwork: reader.optional(object, "groupNetwork", path, reader.boolean),
    preDeploy: reader.optional(object, "preDeploy", path, readPreDeploy(reader)),
    dependencies: reader.optional(object, "dependencies", path, reader.array(reader.string)),
  };
}

function readRules(reader: JsonReader, object: JsonObject, path: string) {
  const seconds = (key: string) => reader.optional(object, key, path, reader.integer);
  const list = <T>(key: string, each: (value: JsonValue, at: string) => T | undefined) =>
    reader.optional(object, key, path, reader.array(each));
  const killSelection = reader.oneOf("YOUNGEST_FIRST", "OLDEST_FIRST");
  const roles = list("acceptedResourceRoles", reader.string);
  return {
    constraints: reader.optional(object, "constraints", path, readConstraints(reader)),
    healthChecks: checksOfTask(reader, list("healthChecks", readHealthCheck(reader)), path),
    readinessChecks: list("readinessChecks", readReadinessCheck(reader)),
    upgradeStrategy: reader.optional(object, "upgradeStrategy", path, readUpgrade(reader)),
    // Web UIs send an empty list for unset.
    acceptedResourceRoles: roles?.length === 0 ? undefined : roles,
    restartPolicy: reader.optional(object, "restartPolicy", path, reader.oneOf(...restartPolicies)),
    runToCompletion: reader.optional(object, "runToCompletion", path, reader.boolean),
    backoffSeconds: seconds("backoffSeconds"),
    backoffFactor: reader.optional(object, "backoffFactor", path, reader.number),
    maxLaunchDelaySeconds: seconds("maxLaunchDelaySeconds"),
    killSelection: reader.optional(object, "killSelection", path, killSelection),
    unreachableStrategy: reader.optional(object, "unreachableStrategy", path, readUnreachable(reader)),
    taskKillGracePeriodSeconds: seconds("taskKillGracePeriodSeconds"),
  };
}

/**
 * An agent runs only one check per task. Extra COMMAND checks are dropped with a warning; two MESOS_* checks are
 * rejected by validation.
 */
function checksOfTask(
  reader: JsonReader,
  checks: readonly HealthCheck[] | undefined,
  path: string,
): readonly HealthCheck[] | undefined {
  const byAgent = checks?.filter(isRunByAgent) ?? [];
  if (byAgent.filter(({ protocol }) => protocol !== "COMMAND").length > 1) return checks;
  return checks?.filter((check, index) => {
    const isKept = check === byAgent[0] || !isRunByAgent(check);
    if (!isKept)
      reader.warn(
        `${path}/healthChecks(${index})`,
        "has no effect: an agent runs only one health check per task",
      );
    return isKept;
  });
}

const readUpgrade = (reader: JsonReader) => (value: JsonValue, path: string) => {
  const strategy = reader.object(value, path);
  if (strategy === undefined) return undefined;
  const share = (key: string) => reader.optional(strategy, key, path, reader.number);
  const count = (key: string) => reader.optional(strategy, key, path, reader.integer);
  return compact<Partial<UpgradeStrategy>>({
    minimumHealthCapacity: share("minimumHealthCapacity"),
    maximumOverCapacity: share("maximumOverCapacity"),
    deadlineSeconds: count("deadlineSeconds"),
    maxFailures: count("maxFailures"),
    onFailure: reader.optional(strategy, "onFailure", path, reader.oneOf(...failureActions)),
    drainSeconds: count("drainSeconds"),
    canary: reader.optional(strategy, "canary", path, readCanary(reader)),
  });
};

const readCanary =
  (reader: JsonReader) =>
  (value: JsonValue, path: string): UpgradeStrategy["canary"] => {
    const canary = reader.object(value, path);
    if (canary === undefined) return undefined;
    const instances = reader.required(canary, "instances", path, reader.integer);
    const holdSeconds = reader.optional(canary, "holdSeconds", path, reader.integer);
    return instances === undefined ? undefined : { instances, ...compact({ holdSeconds }) };
  };

const readUnreachable =
  (reader: JsonReader) =>
  (value: JsonValue, path: string): UnreachableStrategy | undefined => {
    if (value === "disabled") return "disabled";
    const object = reader.object(value, path);
    if (object === undefined) return undefined;
    // Each setting also has a legacy name, from the Marathon release that introduced it.
    const seconds = (key: string, first: string) =>
      reader.optional(object, key, path, reader.integer) ??
      reader.optional(object, first, path, reader.integer) ??
      0;
    return {
      inactiveAfterSeconds: seconds("inactiveAfterSeconds", "unreachableInactiveAfterSeconds"),
      expungeAfterSeconds: seconds("expungeAfterSeconds", "unreachableExpungeAfterSeconds"),
    };
  };

const archive = /\.(?:tgz|tbz2|txz|tar|tar\.gz|tar\.bz2|tar\.xz|zip|gz)$/;
const fetchOf = (uri: string): FetchUri => ({
  uri,
  extract: archive.test(uri),
  executable: false,
  cache: false,
});

function readFetch(reader: JsonReader, object: JsonObject, path: string): Pick<AppUpdate, "fetch" | "uris"> {
  const uris = reader.optional(object, "uris", path, reader.array(reader.string))?.map(fetchOf);
  const fetch = reader.optional(object, "fetch", path, reader.array(readFetchUri(reader)));
  if (uris === undefined || uris.length === 0) return { fetch: fetch ?? uris };
  if (fetch === undefined || fetch.length === 0) return { fetch: uris };
  const [old, current] = [uris, fetch].map((files) => files.map(({ uri }) => uri).join());
  return old === current ? { fetch } : { fetch, uris };
}

const readFetchUri =
  (reader: JsonReader) =>
  (value: JsonValue, path: string): FetchUri | undefined => {
    const item = reader.object(value, path);
    const uri = item === undefined ? undefined : reader.required(item, "uri", path, reader.string);
    if (item === undefined || uri === undefined) return undefined;
    const flag = (key: string) => reader.optional(item, key, path, reader.boolean);
    const cache = flag("cache") ?? false;
    if (cache) reader.warn(`${path}/cache`, "has no effect: the file is downloaded again for each instance");
    return compact<FetchUri>({
      uri,
      extract: flag("extract") ?? true,
      executable: flag("executable") ?? false,
      cache,
      destPath: reader.optional(item, "destPath", path, reader.string),
    });
  };

/** The legacy executor that ran Docker before Mesos supported it. With it, `cmd` holds the image and its arguments. */
const dockerExecutor = "/var/lib/mesos/executors/docker";

function readLegacyExecutor(
  reader: JsonReader,
  object: JsonObject,
  path: string,
): ParsedContainer | undefined {
  if (object.executor !== dockerExecutor || object.container !== undefined) return undefined;
  const cmd = reader.required(object, "cmd", path, reader.string);
  const image = imageOfUrl(cmd?.trim().split(/\s+/)[0] ?? "");
  return readContainer(reader, { image }, path);
}

function commandOf(
  reader: JsonReader,
  object: JsonObject,
  path: string,
  container: ParsedContainer | undefined,
) {
  const cmd = reader.optional(object, "cmd", path, reader.string);
  const parsed = reader.optional(object, "args", path, reader.array(reader.string));
  const args = parsed?.length === 0 ? undefined : parsed;
  const executor = reader.optional(object, "executor", path, reader.string);
  if (executor !== dockerExecutor || container === undefined) return { cmd, args, executor };
  const words = cmd?.trim().split(/\s+/).slice(1) ?? [];
  return { cmd: undefined, args: words.length > 0 ? words : undefined, executor: "" };
}

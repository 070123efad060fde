/**
 * The one reader of the apps and tasks in Marathon's responses, for the command line, the probe and haproxy-bridge.
 *
 * The response may come from an older release or from upstream Marathon. A field that is missing or of another type
 * gets its default, so one malformed app never hides the others. Every host's bridge reads all apps after each change,
 * and a zod schema with these defaults takes four times as long.
 */
import { isJsonObject } from "../base/data/json.ts";

type Reader<T> = (value: unknown) => T;
type Fields = Readonly<Record<string, Reader<unknown>>>;
type Read<F extends Fields> = { readonly [Name in keyof F]: ReturnType<F[Name]> };

const someText = (value: unknown) => (typeof value === "string" ? value : undefined);
const someNumber = (value: unknown) => (typeof value === "number" ? value : undefined);
const integer = (value: unknown) => (Number.isInteger(value) ? someNumber(value) : undefined);
const flag = (value: unknown) => (typeof value === "boolean" ? value : undefined);
const text = (value: unknown) => someText(value) ?? "";
const count = (value: unknown) => someNumber(value) ?? 0;
/** Undefined only if the field is absent. */
const nullableInteger = (value: unknown) => (value === undefined ? undefined : (integer(value) ?? null));
const nullableText = (value: unknown) => someText(value) ?? null;

function optional<T>(read: Reader<T>): Reader<T | undefined> {
  return (value) => (typeof value === "object" && value !== null ? read(value) : undefined);
}

function list<T>(read: Reader<T>): Reader<readonly T[]> {
  return (value) => (Array.isArray(value) ? value.map(read) : []);
}

/** Leaves out the items that are not objects. */
function objects<T>(read: Reader<T>): Reader<readonly T[]> {
  return (value) => (Array.isArray(value) ? value.filter(isJsonObject).map(read) : []);
}

const membersOf = (value: unknown): Readonly<Record<string, unknown>> => (isJsonObject(value) ? value : {});

function record<T>(read: Reader<T>): Reader<Readonly<Record<string, T>>> {
  return (value) =>
    Object.fromEntries(Object.entries(membersOf(value)).map(([name, one]) => [name, read(one)]));
}

function object<F extends Fields>(fields: F): Reader<Read<F>> {
  const entries = Object.entries(fields);
  return (value) => {
    const members = membersOf(value);
    const result: Record<string, unknown> = {};
    for (const [name, read] of entries) {
      const member = read(members[name]);
      if (member !== undefined) result[name] = member;
    }
    return result as Read<F>;
  };
}

/** Also keeps the members that `fields` does not name, unchanged. */
function looseObject<F extends Fields>(fields: F): Reader<Read<F>> {
  const read = object(fields);
  return (value) => ({
    ...read(value),
    ...Object.fromEntries(Object.entries(membersOf(value)).filter(([name]) => !Object.hasOwn(fields, name))),
  });
}

const texts = list(text);

const checkResultFields = {
  alive: (value: unknown) => value === true,
  lastSuccess: (value: unknown) => (value === null ? null : someText(value)),
  lastFailure: nullableText,
  lastFailureCause: nullableText,
};

/** The fields of a task that `provision app` shows, and prints with `--json`. */
const shownTaskFields = {
  id: text,
  appId: text,
  host: text,
  slaveId: text,
  ports: list(count),
  state: text,
  stagedAt: text,
  startedAt: someText,
  canary: flag,
  image: optional(object({ id: text, digest: someText })),
  oomKills: optional(object({ count, lastAt: text })),
  version: text,
  healthCheckResults: optional(objects(object(checkResultFields))),
};

const readTask = object({
  ...shownTaskFields,
  /** Old Marathon versions report no state, and list only running tasks. */
  state: (value) => text(value) || "TASK_RUNNING",
  /** The routing view has null for a port that an older instance lacks. */
  ports: list(integer),
  ipAddresses: objects(object({ ipAddress: text })),
  healthCheckResults: objects(object({ ...checkResultFields, consecutiveFailures: integer })),
});

/** A port definition or a port mapping. */
export const readPort = object({
  port: integer,
  servicePort: integer,
  containerPort: integer,
  hostPort: nullableInteger,
  name: someText,
  protocol: (value) => text(value) || "tcp",
  labels: optional(record(text)),
});

const readHealthCheck = object({
  protocol: text,
  path: text,
  port: nullableInteger,
  portIndex: integer,
  intervalSeconds: integer,
  timeoutSeconds: integer,
  maxConsecutiveFailures: integer,
  isUnproven: flag,
});

const readVolume = object({
  containerPath: text,
  mode: someText,
  hostPath: someText,
  external: optional(object({ name: text })),
  persistent: optional(membersOf),
  groupVolume: optional(membersOf),
});

const readDocker = object({
  image: someText,
  pullConfig: optional(object({ secret: text })),
  parameters: objects(object({ key: text, value: text })),
  /** Before Marathon 1.5. */
  portMappings: objects(readPort),
});

const failureFields = { appId: text, taskId: text, host: text, slaveId: text, message: text, state: text };
const exitFields = { id: text, host: text, slaveId: text, state: text, message: text, exitedAt: text };

/** The fields that `provision app` needs. Their defaults appear in its `--json` output. */
const shownAppFields = {
  id: text,
  instances: (value: unknown) => someNumber(value) ?? 1,
  autoscale: optional(looseObject({ min: count, max: count })),
  cpus: count,
  mem: count,
  version: text,
  versionInfo: object({ lastConfigChangeAt: text }),
  labels: record(text),
  ports: list(count),
  healthChecks: objects(membersOf),
  readinessChecks: optional(objects(membersOf)),
  tasksStaged: count,
  tasksRunning: count,
  tasksHealthy: count,
  tasksUnhealthy: count,
  deployments: list(object({ id: text })),
  lastTaskFailure: optional(object({ ...failureFields, timestamp: text, version: text })),
  tasks: optional(objects(object(shownTaskFields))),
  exitedTasks: optional(objects(looseObject(exitFields))),
  hostPathAgents: optional(texts),
  routeWarnings: optional(texts),
  unconfirmedTasks: optional(texts),
  isRestarting: flag,
};

const readAppFields = object({
  ...shownAppFields,
  tasks: objects(readTask),
  healthChecks: objects(readHealthCheck),
  args: texts,
  env: membersOf,
  secrets: record(object({ source: text })),
  disk: count,
  resourceLimits: object({ mem: (value) => (value === "unlimited" ? value : someNumber(value)) }),
  constraints: list(texts),
  dependencies: texts,
  container: object({
    docker: optional(readDocker),
    portMappings: objects(readPort),
    volumes: optional(objects(readVolume)),
  }),
  networks: optional(objects(object({ mode: text }))),
  portDefinitions: objects(readPort),
  requirePorts: flag,
  internal: flag,
  groupNetwork: flag,
  runToCompletion: flag,
  taskKillGracePeriodSeconds: count,
  upgradeStrategy: object({ minimumHealthCapacity: someNumber, drainSeconds: count }),
  // Only in the routing view (marathon/api/routing-info.ts).
  compose: flag,
  preview: flag,
  database: optional(object({ addresses: texts, port: count, healthPort: count })),
  upcomingVips: optional(texts),
  unreadyTasks: texts,
  irreplaceableTasks: texts,
  admittedGroups: optional(texts),
  networkSet: someText,
  formerNetworkSets: optional(record(text)),
  linkLocal: flag,
  service: optional(
    object({ names: texts, usesRealAddresses: flag, hostName: someText, openingTasks: texts }),
  ),
});

/** Reads an app's status and definition. `json` is the app as Marathon sent it. */
export const readApp = (value: unknown) => Object.assign(readAppFields(value), { json: membersOf(value) });

/** Reads an app's status, and leaves its definition as it is, to be printed or sent back. */
export const readShownApp = looseObject(shownAppFields);
export const readShownTask = object(shownTaskFields);

const readAppListFields = object({
  apps: objects(readApp),
  /** With `embed=unreadable`: the ids of the apps whose stored definition Marathon cannot read. */
  unreadable: optional(texts),
  // Only in the routing view.
  internalTasks: objects(object({ host: text, ports: list(integer) })),
  jobAddresses: optional(
    objects(object({ group: text, address: text, host: text, networkSet: text, linkLocal: flag })),
  ),
  leaders: object({ mesos: someText, marathon: someText }),
});

/** Reads the response of `GET /v2/apps`. Undefined if it has no list of apps. */
export const readAppList = (response: unknown) =>
  Array.isArray(membersOf(response)["apps"]) ? readAppListFields(response) : undefined;

export type ReportedApp = ReturnType<typeof readApp>;
export type ReportedTask = ReturnType<typeof readTask>;
export type ReportedPort = ReturnType<typeof readPort>;
export type ReportedCheck = ReturnType<typeof readHealthCheck>;

/** Whether the app has a persistent volume or a group volume. */
export const hasManagedVolume = ({ container }: ReportedApp): boolean | undefined =>
  container.volumes?.some(({ persistent, groupVolume }) => (persistent ?? groupVolume) !== undefined);

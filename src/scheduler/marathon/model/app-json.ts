/** Formats an app as JSON for clients. */
import type { JsonObject, JsonValue } from "../../../base/data/json.ts";
import type { AppDefinition, AppSpec, Container, HealthCheck } from "./app.ts";
import { portsOf, usesHostNetwork } from "./app.ts";

const plain = (value: unknown): JsonValue => JSON.parse(JSON.stringify(value)) as JsonValue;
const withoutUndefined = (fields: Record<string, unknown>): JsonObject => plain(fields) as JsonObject;

/** Caches the JSON, because clients fetch all apps on every event and few of them change. */
const jsonCache = new WeakMap<AppDefinition, JsonObject>();

export function appJson(app: AppDefinition): JsonObject {
  const known = jsonCache.get(app);
  if (known !== undefined) return known;
  const json = {
    ...specJson(app),
    version: app.version,
    versionInfo: { lastScalingAt: app.lastScalingAt, lastConfigChangeAt: app.lastConfigChangeAt },
  };
  jsonCache.set(app, json);
  return json;
}

export function specJson(app: AppSpec): JsonObject {
  return withoutUndefined({
    id: app.id,
    cmd: app.cmd,
    args: app.args,
    user: app.user,
    env: app.env,
    secrets: app.secrets,
    internal: app.internal,
    groupNetwork: app.groupNetwork,
    preDeploy: app.preDeploy,
    restartPolicy: app.restartPolicy,
    runToCompletion: app.runToCompletion,
    instances: app.instances,
    autoscale: app.autoscale,
    cpus: app.cpus,
    mem: app.mem,
    resourceLimits: app.resourceLimits,
    disk: app.disk,
    gpus: app.gpus,
    executor: app.executor,
    constraints: app.constraints.map(({ field, operator, value }) =>
      value === undefined ? [field, operator] : [field, operator, value],
    ),
    fetch: app.fetch,
    uris: app.fetch.map(({ uri }) => uri),
    ports: portsOf(app).map(({ servicePort }) => servicePort),
    portDefinitions: usesHostNetwork(app) ? app.portDefinitions : undefined,
    requirePorts: app.requirePorts,
    networks: app.networks,
    container: app.container === undefined ? undefined : containerJson(app.container),
    healthChecks: app.healthChecks.map(healthCheckJson),
    readinessChecks: app.readinessChecks,
    upgradeStrategy: app.upgradeStrategy,
    labels: app.labels,
    acceptedResourceRoles: app.acceptedResourceRoles,
    backoffSeconds: app.backoffSeconds,
    backoffFactor: app.backoffFactor,
    maxLaunchDelaySeconds: app.maxLaunchDelaySeconds,
    dependencies: app.dependencies,
    killSelection: app.killSelection,
    unreachableStrategy: app.unreachableStrategy,
    taskKillGracePeriodSeconds: app.taskKillGracePeriodSeconds,
    role: app.role,
  });
}

function containerJson({ type, docker, volumes, portMappings }: Container): JsonObject {
  const { mapsExposedPorts, ...engine } = docker ?? { mapsExposedPorts: false };
  return withoutUndefined({
    type,
    docker: docker === undefined ? undefined : mapsExposedPorts ? { ...engine, mapsExposedPorts } : engine,
    volumes,
    portMappings: portMappings?.map(({ networkNames, ...mapping }) =>
      networkNames.length === 0 ? mapping : { ...mapping, networkNames },
    ),
  });
}

export const healthCheckJson = ({ command, args, ...check }: HealthCheck): JsonObject =>
  withoutUndefined((command ?? args) === undefined ? check : { ...check, command: { value: command, args } });

/** Assembles one service's app. Pure. */

import { compact } from "../../base/data/compact.ts";
import type { JsonObject } from "../../base/data/json.ts";
import { composeServiceLabel } from "../../scheduler/compose-service-label.ts";
import type { PlannedMount } from "./plan-storage.ts";
import { replicasOf, runsToCompletion } from "./project.ts";
import { literalsOf, valueAt } from "./substitutions.ts";
import {
  healthCheckOf,
  ownsData,
  restartFieldsOf,
  secondsOf,
  upgradeStrategyOf,
} from "./translate-lifecycle.ts";
import { requiredPaths, translateMounts } from "./translate-mounts.ts";
import { type ServiceNetwork, translateNetwork } from "./translate-network.ts";
import { translateOptions } from "./translate-options.ts";
import { hasBridge, type ServicePorts } from "./translate-ports.ts";
import type { ServiceContext } from "./translation.ts";

/** The decisions that involve several services. The maps are by service name. */
export interface ProjectPlan {
  readonly contexts: readonly ServiceContext[];
  readonly storage: ReadonlyMap<string, readonly PlannedMount[]>;
  readonly ports: ReadonlyMap<string, ServicePorts>;
}

const defaultReservation = { cpus: 0.1, mem: 64 } as const;
const defaultStopSeconds = 10;

export function translateService(
  context: ServiceContext,
  { contexts, storage, ports }: ProjectPlan,
): JsonObject {
  const { project, name, appId, service } = context;
  const mounts = storage.get(name) ?? [];
  const { mappings = [], endpoints = [] } = ports.get(name) ?? {};
  const usesHost = service.network_mode === "host";
  const udp = endpoints.filter(({ protocol }) => protocol === "udp");
  // A failing check would kill a run that is only slow.
  const check = runsToCompletion(project.model, name) ? undefined : healthCheckOf(context);
  if (check === undefined && service.healthcheck !== undefined && healthCheckOf(context) !== undefined)
    context.warn("healthcheck", "ignored: the deployment waits for this service's exit code");
  const portConflict = usesHost || udp.length > 0 ? "its fixed ports" : undefined;
  const hasData = ownsData(context, storage);
  const network = translateNetwork(
    context,
    hasData && service.deploy?.update_config?.order !== "start-first",
  );
  return withoutEmpty(
    {
      id: appId,
      instances: replicasOf(service),
      autoscale: autoscaleOf(context, endpoints),
      ...resourcesOf(context),
      args: argumentsOf(context),
      env: environmentOf(context),
      container: withoutEmpty(
        {
          type: "DOCKER",
          docker: dockerOf(context, [
            ...translateOptions(context, mounts),
            ...requiredPaths(context, mounts),
            ...network.parameters,
          ]),
          volumes: translateMounts(context, mounts),
        },
        // Without the empty list, Marathon adds a port, and the deployment waits for the service to listen on it.
        hasBridge(context) ? { portMappings: mappings } : {},
      ),
      ...(hasBridge(context)
        ? { networks: [{ mode: "container/bridge" }], groupNetwork: true, internal: endpoints.length === 0 }
        : {
            networks: [usesHost ? { mode: "host" } : { mode: "container", name: "none" }],
            internal: !usesHost,
          }),
      healthChecks: check && [check],
      dependencies: dependenciesOf(context, contexts),
      ...restartFieldsOf(context),
      taskKillGracePeriodSeconds: secondsOf(service.stop_grace_period) ?? defaultStopSeconds,
      upgradeStrategy: withParallelism(
        context,
        upgradeStrategyOf(context, hasData ? "its volume" : portConflict),
      ),
      constraints: constraintsOf(context),
      labels: compact<JsonObject>({
        ...service.deploy?.labels,
        ...hostLabelsOf(context, endpoints),
        ...Object.fromEntries(udp.map(({ portIndex }) => [`HAPROXY_${portIndex}_ENABLED`, "false"])),
        ...network.labels,
        ...context.settings.labels,
        [composeServiceLabel]: name,
      }),
    },
    usesHost ? { portDefinitions: [] } : {},
  );
}

function hostLabelsOf(
  { service, settings, reject }: ServiceContext,
  endpoints: ServicePorts["endpoints"],
): JsonObject {
  const written = { ...service.deploy?.labels, ...settings.labels };
  const labels = endpoints
    .filter(({ hosts }) => hosts.length > 0)
    .map(({ portIndex, hosts }) => [`HAPROXY_${portIndex}_VHOST`, hosts.join()] as const);
  for (const [label, hosts] of labels)
    if ((written[label] ?? hosts) !== hosts)
      reject(
        "x-provision.hosts",
        `the label ${label} names other hosts for the same port; list them all here, and remove the label`,
      );
  return Object.fromEntries(labels);
}

/** Keeps the other replicas of a stop-first service up while `parallelism` of them are replaced. */
function withParallelism({ service, warn }: ServiceContext, strategy: JsonObject): JsonObject {
  const parallelism = Number(valueAt(service, "deploy.update_config.parallelism") ?? 0);
  const replicas = replicasOf(service);
  if (parallelism === 0 || parallelism >= replicas) return strategy;
  // Marathon rounds up, and the half keeps a rounding error from adding an instance.
  if (strategy["minimumHealthCapacity"] === 0)
    return { ...strategy, minimumHealthCapacity: (replicas - parallelism - 0.5) / replicas };
  warn(
    "deploy.update_config.parallelism",
    "ignored: all new instances start together; for a gradual release, use x-provision.canary",
  );
  return strategy;
}

function autoscaleOf(
  { service, settings, warn, reject }: ServiceContext,
  endpoints: ServicePorts["endpoints"],
): JsonObject | undefined {
  if (settings.autoscale === undefined) return undefined;
  const { shrinkAfter, ...rest } = settings.autoscale;
  const replicas = replicasOf(service);
  if (replicas > 1 && (replicas < rest.min || replicas > rest.max))
    warn("deploy.replicas", `ignored: the service autoscales from ${rest.min} to ${rest.max} instances`);
  if (rest.requests === undefined || endpoints.some(({ protocol }) => protocol !== "udp"))
    return compact<JsonObject>({ ...rest, shrinkAfterSeconds: shrinkAfter });
  reject(
    "x-provision.autoscale.requests",
    "only HTTP requests to a published port or a host name count, and the service has neither; use cpus",
  );
  return undefined;
}

/** Drops undefined fields, empty lists and empty maps, except those in `kept`. */
const withoutEmpty = (fields: Partial<JsonObject>, kept: JsonObject = {}): JsonObject => ({
  ...(Object.fromEntries(
    Object.entries(fields).filter(
      ([, value]) =>
        value !== undefined && (typeof value !== "object" || Object.keys(value ?? {}).length > 0),
    ),
  ) as JsonObject),
  ...kept,
});

function dockerOf(context: ServiceContext, parameters: ServiceNetwork["parameters"]): JsonObject {
  const { project, facts, name, appId, service, settings, isBuilt } = context;
  const { pull_policy: policy = "missing" } = service;
  if (
    !(
      isBuilt ? ["missing", "if_not_present", "never", "build"] : ["missing", "if_not_present", "always"]
    ).includes(policy)
  )
    context.warn(
      "pull_policy",
      `${policy} is ignored: ${isBuilt ? "the image is always built" : policy === "never" ? "an agent pulls the image if it lacks it" : "the service keeps its build until you deploy with --pull"}`,
    );
  const reference = facts.images?.get(appId)?.reference;
  return withoutEmpty({
    image: reference ?? service.image ?? `${project.model.name}-${name.toLowerCase()}`,
    // A deploy has pulled already.
    forcePullImage: (policy === "always" && !isBuilt && reference === undefined) || undefined,
    pullConfig:
      settings.pullSecret && !isBuilt ? { secret: context.secret("pull", settings.pullSecret) } : undefined,
    privileged: service.privileged,
    parameters,
  });
}

/** `docker run --entrypoint` takes only the program, and discards the image's command. */
function argumentsOf({ service: { entrypoint, command }, image }: ServiceContext): readonly string[] {
  if (entrypoint?.length === 0 && !command?.length) return image?.cmd ?? [];
  return [...(entrypoint?.slice(1) ?? []), ...(command ?? [])];
}

function resourcesOf({ service }: ServiceContext): JsonObject {
  const { limits, reservations } = service.deploy?.resources ?? {};
  const positive = (amount: number | string | undefined, unit = 1): number | undefined =>
    Number(amount) > 0 ? Number(amount) / unit : undefined;
  const mib = 1024 * 1024;
  const [cpus, mem] = [
    positive(limits?.cpus ?? service.cpus),
    positive(limits?.memory ?? service.mem_limit, mib),
  ];
  return {
    cpus: positive(reservations?.cpus) ?? Math.min(defaultReservation.cpus, cpus ?? Infinity),
    mem:
      positive(reservations?.memory ?? service.mem_reservation, mib) ??
      Math.min(defaultReservation.mem, mem ?? Infinity),
    resourceLimits: { cpus: cpus ?? "unlimited", mem: mem ?? "unlimited" },
  };
}

/** A variable without a value stays unset. */
function environmentOf(context: ServiceContext): JsonObject {
  const { service, secret } = context;
  const literals = literalsOf(context);
  return Object.fromEntries(
    Object.entries(service.environment ?? {}).flatMap(([key, value]) => {
      if (value === null) return [];
      return [
        [key, value === "" || literals.includes(key) ? value : { secret: secret(key, Buffer.from(value)) }],
      ];
    }),
  );
}

function dependenciesOf(
  { service, warn, reject }: ServiceContext,
  contexts: readonly ServiceContext[],
): readonly string[] {
  return Object.entries(service.depends_on ?? {}).flatMap(([name, { condition, restart }]) => {
    // Compose has checked that a missing service is optional.
    const other = contexts.find((one) => one.name === name);
    if (other === undefined) return [];
    if (condition === "service_healthy" && other.image !== undefined && healthCheckOf(other) === undefined)
      reject("depends_on.condition", `${name} has no health check; add one, or use service_started`);
    // Compose sets `restart` by itself for a link.
    if (restart && !service.links?.some((link) => link.split(":")[0] === name))
      warn(
        "depends_on.restart",
        `ignored: the service keeps running when ${name} is replaced, and must reconnect`,
      );
    return [other.appId];
  });
}

function constraintsOf({ service, settings }: ServiceContext): readonly (readonly string[])[] {
  const perHost = service.network_mode === "host" ? 1 : service.deploy?.placement?.max_replicas_per_node;
  return [...(settings.constraints ?? []), ...(perHost ? [["hostname", "MAX_PER", String(perHost)]] : [])];
}

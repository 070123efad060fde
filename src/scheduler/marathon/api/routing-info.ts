/**
 * Builds the response to `/v2/apps?view=routing`: the apps in the form that haproxy-bridge reads
 * (`haproxy-bridge/served-app.ts`).
 */
import { isDeepStrictEqual } from "node:util";
import { parseBooleanLabel } from "../../boolean-label.ts";
import { isComposeService } from "../../compose-service-label.ts";
import { type DatabaseSettings, isDatabaseApp } from "../../databases.ts";
import { JsonList } from "../../http/server/json-text.ts";
import { hasInternalLabel } from "../../internal-port-label.ts";
import { hasHostName, isRestrictedPort } from "../../port-access.ts";
import { isPreviewApp } from "../../preview-label.ts";
import { grantedVipNamesOf, withoutIgnoredVips } from "../core/changes/vip-claims.ts";
import { baseDefinitionOf } from "../core/deployments/preserved-apps.ts";
import { failsNewReadiness, isCheckUnproven } from "../core/instances/changed-checks.ts";
import { isCutOff, isIrreplaceable } from "../core/instances/irreplaceable.ts";
import {
  checksOf,
  effectiveDefinitionOf,
  isHealthy,
  isUncheckedSinceFailover,
} from "../core/instances/readiness.ts";
import { hasConfigOf } from "../core/instances/reconcile-app.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { type AppDefinition, isInternal, portsOf, proxyLabelsOf } from "../model/app.ts";
import { appJson } from "../model/app-json.ts";
import type { Instance } from "../model/instance.ts";
import type { ApiContext } from "./api-context.ts";
import { deploymentsOf } from "./app-info.ts";
import { routedInfo } from "./routed-info.ts";
import { cachedTaskJson, taskJson } from "./task-json.ts";
import { trafficReportRequestOf } from "./traffic-route.ts";

/**
 * Returns only the fields that the bridges need. Every host's bridge fetches all apps on each change, and fields such
 * as `env` may make up most of 64 MB.
 */
export function routingInfo(
  state: MarathonState,
  wanted: AppDefinition,
  databases?: DatabaseSettings,
): object {
  const isDatabase = isDatabaseApp(wanted);
  const routed = isDatabase ? wanted : routingDefinitionOf(state, wanted);
  const app = withoutIgnoredVips(routed);
  const instances = [...instancesOf(state, app.id).values()];
  const irreplaceable = instances.filter((one) =>
    one.condition === "unreachable" ? isCutOff(state, one) : isIrreplaceable(state, one),
  );
  const { id, ports, portDefinitions, networks } = appJson(app);
  return {
    id,
    ports,
    portDefinitions,
    networks,
    requirePorts: app.requirePorts || undefined,
    internal: isInternal(wanted) || undefined,
    compose: isComposeService(wanted) || undefined,
    preview: isPreviewApp(wanted) || undefined,
    database: isDatabase
      ? {
          addresses: Object.values(databases?.hosts ?? {}),
          port: databases?.ports.postgres,
          healthPort: databases?.ports.health,
        }
      : undefined,
    // A new version's names must resolve before its ports are routed, because its own instances may look them up.
    upcomingVips: routed === wanted ? undefined : grantedVipNamesOf(wanted),
    container: { portMappings: app.container?.portMappings },
    healthChecks: app.healthChecks.map((check) => ({
      ...check,
      command: undefined,
      isUnproven: isCheckUnproven(state, app, check) || undefined,
    })),
    instances: wanted.instances,
    // An app that is being scaled to zero keeps its host names until its deployment step runs, because its successor
    // may not be up yet.
    labels: proxyLabelsOf(
      ((wanted.instances === 0 ? baseDefinitionOf(state, app.id) : undefined) ?? app).labels,
    ),
    dependencies: wanted.dependencies,
    deployments: deploymentsOf(state, app.id),
    tasks: new JsonList(instances, (one) =>
      hasConfigOf(one, app)
        ? cachedTaskJson(state, one)
        : { ...taskJson(state, one), ports: remapPorts(app, one, state) },
    ),
    unreadyTasks: instances.filter((one) => isUnready(state, one)).map((one) => one.id),
    irreplaceableTasks: irreplaceable.length === 0 ? undefined : irreplaceable.map(({ id }) => id),
    ...routedInfo(state, wanted, instances),
  };
}

/** Returns the fields of the routing view other than `apps`. */
export function clusterRoutingInfo(
  context: Pick<ApiContext, "state" | "leader" | "masterUrl" | "jobAddresses">,
): object {
  const state = context.state();
  const internalTasks = [...state.instances].flatMap(([id, instances]) => {
    const latest = state.apps.get(id) ?? state.versions.get(id)?.at(-1);
    if (latest === undefined) return [];
    if (isInternal(latest))
      return [...instances.values()].map(({ host, hostPorts }) => ({ host, ports: hostPorts }));
    return [...instances.values()].flatMap((one) => {
      const ports = labelledHostPortsOf(state, one);
      return ports.length === 0 ? [] : [{ host: one.host, ports }];
    });
  });
  const hostOf = (url = ""): string | undefined => URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, "$1");
  const leaders = {
    mesos: hostOf(context.masterUrl()),
    marathon: hostOf(`http://${context.leader() ?? ""}`),
  };
  const jobAddresses = context.jobAddresses?.();
  return { internalTasks, jobAddresses, leaders, traffic: trafficReportRequestOf(state, context.leader()) };
}

/** Returns the host ports that the instance's own version labels as internal, and those that only HAProxy may serve. */
function labelledHostPortsOf(state: MarathonState, instance: Instance): readonly number[] {
  const definition = effectiveDefinitionOf(state, instance);
  if (definition === undefined) return [];
  return portsOf(definition).flatMap((port, index) =>
    hasInternalLabel(port) || isRestrictedPort(definition.labels, index)
      ? (instance.hostPorts[index] ?? [])
      : [],
  );
}

/** Returns the app's HAProxy labels, ignoring their port indexes. */
const proxySettingsOf = ({ labels }: AppDefinition): readonly string[] =>
  Object.entries(proxyLabelsOf(labels))
    .map(([name, value]) => `${name.replace(/_\d+_/, "_n_")}=${value}`)
    .sort();

/**
 * Returns the app definition that the bridges should route by. Labels and checks refer to ports by index, so a new
 * version with different ports takes effect only once one of its instances can serve. The exception is a version whose
 * HAProxy labels also differ: it takes effect at once, because the labels may restrict access.
 */
function routingDefinitionOf(state: MarathonState, app: AppDefinition): AppDefinition {
  const all = [...instancesOf(state, app.id).values()];
  if (all.every((one) => hasConfigOf(one, app))) return app;
  const serving = all.filter(
    (one) => isUncheckedSinceFailover(state, one) || (isHealthy(state, one) && !isUnready(state, one)),
  );
  const old = serving.at(-1);
  const before =
    old === undefined || serving.some((one) => hasConfigOf(one, app))
      ? undefined
      : effectiveDefinitionOf(state, old);
  if (before === undefined || isDeepStrictEqual(portKeysOf(before), portKeysOf(app))) return app;
  return isDeepStrictEqual(proxySettingsOf(before), proxySettingsOf(app)) ? before : app;
}

/**
 * True if the instance has not passed its readiness check. A check that was added without a restart does not make a
 * running instance unready, because the check may be wrong.
 */
const isUnready = (state: MarathonState, instance: Instance): boolean =>
  (effectiveDefinitionOf(state, instance)?.readinessChecks.length ?? 0) > 0 &&
  checksOf(state, instance)?.readiness?.ready !== true &&
  !failsNewReadiness(state, instance);

const hostsAt = ({ labels }: AppDefinition, index: number): readonly string[] =>
  labels[`HAPROXY_${index}_VHOST`]?.match(/[^,\s]+/g) ?? [];

/** Returns the index of the first port that HAProxy serves. The app's default host name routes to it. */
const firstServedOf = (app: AppDefinition): number =>
  portsOf(app).findIndex(
    (_, index) => parseBooleanLabel(app.labels[`HAPROXY_${index}_ENABLED`] ?? "") ?? true,
  );

const isPrivate = (app: AppDefinition, index: number): boolean =>
  hasInternalLabel(portsOf(app)[index] ?? {}) && !hasHostName(app.labels, index);

const portKeysOf = (app: AppDefinition) =>
  portsOf(app).map(({ name, containerPort }) => name ?? containerPort);

/**
 * Returns an older instance's host ports, reordered to match the ports of `app`. Bridges route by index, and would
 * otherwise send public traffic to the wrong port.
 *
 * Ports are matched by their host names, their name or their container port. If the instance has only one port, it maps
 * to the first port that HAProxy serves.
 */
function remapPorts(
  app: AppDefinition,
  instance: Instance,
  state: MarathonState,
): readonly (number | null)[] {
  const before = effectiveDefinitionOf(state, instance) ?? app;
  const [then, now] = [portKeysOf(before), portKeysOf(app)];
  const remapped = now.map((key, index) => {
    const hosts = hostsAt(app, index);
    const hadHost = (at: number): boolean => hostsAt(before, at).some((host) => hosts.includes(host));
    const byHost = hadHost(index) ? -1 : then.findIndex((_, at) => hadHost(at));
    if (byHost !== -1) return instance.hostPorts[byHost] ?? null;
    if (key !== undefined && key !== then[index] && then.includes(key))
      return instance.hostPorts[then.indexOf(key)] ?? null;
    const isOnly = then.length === 1 && !now.includes(then[0] ?? "");
    if (isOnly && firstServedOf(before) === 0 && index === firstServedOf(app))
      return instance.hostPorts[0] ?? null;
    const hasMoved = then[index] !== undefined && then[index] !== key && now.includes(then[index]);
    return hasMoved ? null : (instance.hostPorts[index] ?? null);
  });
  // A public port must not lead to a different port that the instance keeps internal.
  return remapped.map((hostPort, index) => {
    const at = instance.hostPorts.indexOf(hostPort);
    const isExposed = isPrivate(before, at) && !isPrivate(app, index);
    return isExposed && then[at] !== now[index] ? null : hostPort;
  });
}

/** Builds the Mesos TaskInfo for an instance of an app. */

import { exposedPortsLabel, formatExposedPorts } from "../../../mesos/protocol/exposed-ports.ts";
import { internalLabel } from "../../../mesos/protocol/internal-label.ts";
import { filesKeyLabel } from "../../../mesos/protocol/kept-files.ts";
import { ownExitLabel } from "../../../mesos/protocol/own-exit-label.ts";
import type { Resource } from "../../../mesos/protocol/resource.ts";
import { secretArchiveType } from "../../../mesos/protocol/secret-archive.ts";
import type {
  CommandInfo,
  ContainerInfo,
  DiscoveryInfo,
  HealthCheck,
  Secret,
  SecretFile,
  TaskInfo,
} from "../../../mesos/protocol/task.ts";
import { oomOrderLabel } from "../../../mesos/protocol/task-limits.ts";
import { vipOwnerOf } from "../../../vip-labels.ts";
import {
  type AppDefinition,
  driverOf,
  driverOption,
  isInternal,
  isRunByAgent,
  type Network,
  noNetwork,
  portsOf,
  restartPolicyOf,
  type SecretUse,
  type SecretVolume,
  usesHostNetwork,
  type Volume,
} from "../../model/app.ts";
import type { Instance } from "../../model/instance.ts";
import { segmentsOf } from "../../model/path-id.ts";
import { mayExceedMemory, mesosLimitsOf } from "../../model/resource-limits.ts";
import { stableHostNameOf } from "./host-name.ts";
import { taskEnvironmentOf } from "./task-environment.ts";

export function taskInfoOf(app: AppDefinition, instance: Instance, resources: readonly Resource[]): TaskInfo {
  const container = containerOf(app, instance);
  const check = healthCheckOf(app, instance);
  const grace = app.taskKillGracePeriodSeconds;
  const labels = labelsOf(app, instance);
  return {
    name: nameOf(app),
    task_id: { value: instance.id },
    agent_id: { value: instance.agentId },
    resources: [...resources],
    limits: mesosLimitsOf(app),
    command: commandOf(app, instance),
    discovery: discoveryOf(app, instance),
    container,
    health_check: check,
    kill_policy: grace === undefined ? undefined : { grace_period: { nanoseconds: Math.round(grace * 1e9) } },
    labels: labels.length === 0 ? undefined : { labels },
  };
}

/** Returns a DNS-compatible name: "b.a" for "/a/b". */
const nameOf = (app: AppDefinition): string => segmentsOf(app.id).reverse().join(".");

function commandOf(app: AppDefinition, instance: Instance): CommandInfo {
  const variables = Object.entries(taskEnvironmentOf(app, instance)).map(([name, value]) =>
    typeof value === "string"
      ? { name, value }
      : { name, type: "SECRET" as const, secret: referenceTo(app, value) },
  );
  const uris = app.fetch.map(({ uri, extract, executable, cache, destPath }) => ({
    value: uri,
    extract,
    executable,
    cache,
    output_file: destPath,
  }));
  const base = { environment: { variables }, uris, user: app.user };
  if (app.cmd !== undefined) return { ...base, shell: true, value: app.cmd };
  const [program] = app.args ?? [];
  if (app.args === undefined) return { ...base, shell: false };
  if (app.container?.docker !== undefined) return { ...base, shell: false, arguments: [...app.args] };
  return { ...base, shell: false, value: program ?? "", arguments: [...app.args] };
}

function containerOf(app: AppDefinition, instance: Instance): ContainerInfo | undefined {
  const container = app.container;
  if (container === undefined) return undefined;
  const volumes = container.volumes.flatMap((volume) => mountOf(app, volume) ?? []);
  const docker = container.docker;
  if (docker === undefined) return { type: "MESOS", volumes };
  const network = app.networks.find(({ mode }) => mode === "container");
  // Agents run every image through the Docker engine. The `mesos` field selects the Mesos containerizer's rules for the
  // user and working directory.
  return {
    type: "DOCKER",
    ...(container.type === "MESOS" ? { mesos: { image: { docker: { name: docker.image } } } } : {}),
    volumes,
    hostname: stableHostNameOf(app),
    docker: {
      image: docker.image,
      network: networkOf(app, network),
      ...(app.groupNetwork && { group_network: { group: vipOwnerOf(app.id), names: [] } }),
      privileged: docker.privileged,
      force_pull_image: docker.forcePullImage,
      parameters: docker.parameters.map(({ key, value }) => ({ key, value })),
      ...(docker.pullConfig && { config: referenceTo(app, docker.pullConfig) }),
      ...(docker.mapsExposedPorts ? {} : { port_mappings: mappingsOf(app, instance) }),
    },
    network_infos: network === undefined ? undefined : [networkInfoOf(network)],
  };
}

/**
 * Returns a reference to a secret. The secret's value is filled in only when the call is sent to Mesos, so the core
 * never holds it.
 */
function referenceTo({ secrets }: AppDefinition, { secret }: SecretUse): Secret {
  const name = secrets?.[secret]?.source;
  if (name === undefined) throw new Error(`the app does not declare the secret "${secret}"`);
  return { type: "REFERENCE", reference: { name } };
}

type Mount = NonNullable<ContainerInfo["volumes"]>[number];

/** A persistent volume is one of the task's resources instead, and `group-launch.ts` adds the group volumes. */
function mountOf(app: AppDefinition, volume: Volume): Mount | undefined {
  const container_path = volume.containerPath;
  if ("persistent" in volume || "groupVolume" in volume) return undefined;
  if ("hostPath" in volume) return { container_path, host_path: volume.hostPath, mode: volume.mode };
  if ("secret" in volume) {
    const { unpack } = volume;
    const kind = unpack ? { type: secretArchiveType, unpack } : { type: "SECRET", ...secretFileOf(volume) };
    const source = { ...kind, secret: referenceTo(app, volume) };
    return { container_path, mode: "RO", source };
  }
  const { name, options, size } = volume.external;
  const sizeOption: Record<string, string> = size === undefined ? {} : { "dvdi/size": String(size) };
  const parameter = Object.entries({ ...sizeOption, ...options })
    .filter(([key]) => key !== driverOption)
    .map(([key, value]) => ({ key: key.slice("dvdi/".length), value }));
  const docker_volume = {
    name,
    driver: driverOf(volume),
    ...(parameter.length > 0 && { driver_options: { parameter } }),
  };
  return { container_path, mode: volume.mode, source: { type: "DOCKER_VOLUME", docker_volume } };
}

function secretFileOf({ fileMode, owner }: SecretVolume): { secret_file?: SecretFile } {
  if (fileMode === undefined && owner === undefined) return {};
  return { secret_file: { mode: fileMode === undefined ? undefined : Number.parseInt(fileMode, 8), owner } };
}

function networkOf(app: AppDefinition, named: Network | undefined): "HOST" | "BRIDGE" | "NONE" | "USER" {
  if (named?.name === noNetwork.name) return "NONE";
  if (named !== undefined) return "USER";
  return usesHostNetwork(app) ? "HOST" : "BRIDGE";
}

const networkInfoOf = ({ name, labels }: Network) => ({
  name: name ?? "default",
  labels: { labels: Object.entries(labels ?? {}).map(([key, value]) => ({ key, value })) },
});

function mappingsOf(app: AppDefinition, instance: Instance) {
  if (usesHostNetwork(app)) return [];
  return portsOf(app).flatMap(({ containerPort, protocol }, index) => {
    const host = instance.hostPorts[index];
    if (host === undefined || host === null) return [];
    return protocol.split(",").map((one) => ({
      host_port: host,
      container_port: containerPort === undefined || containerPort === 0 ? host : containerPort,
      protocol: one,
    }));
  });
}

function labelsOf(app: AppDefinition, instance: Instance): { key: string; value: string }[] {
  // An app must not name the files of another.
  const labels = Object.entries(app.labels)
    .filter(([key]) => key !== filesKeyLabel)
    .map(([key, value]) => ({ key, value }));
  if (mayExceedMemory(app)) labels.push({ key: oomOrderLabel, value: "true" });
  if (isInternal(app)) labels.push({ key: internalLabel, value: "true" });
  if (restartPolicyOf(app) !== "always") labels.push({ key: ownExitLabel, value: "true" });
  if (app.container?.docker?.mapsExposedPorts !== true) return labels;
  const ports = instance.hostPorts.flatMap((port) => port ?? []);
  return [...labels, { key: exposedPortsLabel, value: formatExposedPorts(ports) }];
}

function discoveryOf(app: AppDefinition, instance: Instance): DiscoveryInfo {
  const ports = portsOf(app).flatMap(({ name, protocol, labels, containerPort }, index) => {
    const hostPort = instance.hostPorts[index] ?? undefined;
    const number = hostPort ?? containerPort;
    if (number === undefined) return [];
    // The label shows Mesos clients whether the port is on the agent's address or the task's own.
    const scope = { "network-scope": hostPort === undefined ? "container" : "host" };
    const all = usesHostNetwork(app) ? labels : { ...labels, ...scope };
    const list = Object.entries(all).map(([key, value]) => ({ key, value }));
    return protocol.split(",").map((one) => ({
      number,
      protocol: one,
      name,
      ...(list.length === 0 ? {} : { labels: { labels: list } }),
    }));
  });
  return { visibility: "FRAMEWORK", name: nameOf(app), ports: { ports } };
}

export function healthCheckOf(app: AppDefinition, instance: Instance): HealthCheck | undefined {
  const check = app.healthChecks.find(isRunByAgent);
  if (check === undefined) return undefined;
  const times = {
    delay_seconds: check.delaySeconds,
    interval_seconds: check.intervalSeconds,
    timeout_seconds: check.timeoutSeconds,
    consecutive_failures: check.maxConsecutiveFailures,
    grace_period_seconds: check.gracePeriodSeconds,
  };
  if (check.protocol === "COMMAND" && check.args !== undefined) {
    // Mesos's arguments start with the program's name, except in a Docker container.
    const [value = "", ...rest] = check.args;
    const words = app.container?.docker === undefined ? [value, ...rest] : rest;
    return { ...times, type: "COMMAND", command: { shell: false, value, arguments: words } };
  }
  if (check.protocol === "COMMAND") {
    return { ...times, type: "COMMAND", command: { shell: true, value: check.command ?? "" } };
  }
  const port = insidePort(app, instance, check.port, check.portIndex);
  if (check.protocol === "MESOS_TCP") return { ...times, type: "TCP", tcp: { port } };
  const scheme = check.protocol === "MESOS_HTTPS" ? "https" : "http";
  return { ...times, type: "HTTP", http: { scheme, port, path: check.path ?? "/" } };
}

/** Returns the port inside the task's network, where the agent runs the check. */
function insidePort(
  app: AppDefinition,
  instance: Instance,
  port: number | undefined,
  portIndex: number | undefined,
): number {
  if (port !== undefined) return port;
  const index = portIndex ?? 0;
  const inside = portsOf(app)[index]?.containerPort;
  return inside === undefined || inside === 0 ? (instance.hostPorts[index] ?? 0) : inside;
}

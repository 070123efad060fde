/** The `docker run` of a task: upstream Mesos's options, plus limits and signal forwarding. */

import { isIP } from "node:net";
import { mayAffectDockerClient } from "../../../../base/process/docker-client-env.ts";
import { isPlainVariableName } from "../../../../base/text/variable-name.ts";
import { windowSizeOf } from "../../protocol/container-support.ts";
import { requiredPathLabel } from "../../protocol/required-path-label.ts";
import type { Resources } from "../../protocol/resources.ts";
import type { CommandInfo, ContainerInfo, TaskInfo, Volume } from "../../protocol/task.ts";
import {
  hasUnlimitedCpus,
  hasUnlimitedMemory,
  overcommitOomScoreAdj,
  taskLimits,
} from "../../protocol/task-limits.ts";
import { containerInitScript } from "../container-init-script.ts";
import { cfsPeriodUs, cfsQuotaMicroseconds, cpuSharesOf } from "../containers/cgroups.ts";
import { sandboxInContainer } from "../containers/task-environment.ts";
import { dockerSeconds } from "../tasks/grace-period.ts";
import type { ContainerNetwork, GroupEndpoint } from "./container-network.ts";
import { logLimitArgs } from "./docker-log-limits.ts";
import type { OpenFileLimit } from "./docker-open-files.ts";

export interface DockerRun extends ContainerNetwork {
  readonly docker: string;
  /** Builds `docker create` instead of `docker run`. */
  readonly createsOnly?: boolean;
  readonly containerId: string;
  /** Replaces the task's image. */
  readonly image?: string | undefined;
  /** The value of `keptLabel`. */
  readonly kept?: string | undefined;
  readonly container: ContainerInfo;
  readonly command: CommandInfo | undefined;
  readonly resources: Resources;
  readonly limits?: TaskInfo["limits"];
  /**
   * The task's environment variables. Only their names go on the command line; the values are passed in the docker
   * client's environment.
   */
  readonly env: Readonly<Record<string, string>>;
  /** The path of the `--env-file`, whose content comes from `envFileContent`. */
  readonly variablesPath: string;
  readonly directory: string;
  readonly cfsQuota: boolean;
  readonly maxProcesses: number;
  /** The container's open-file limit. Undefined keeps Docker's default. */
  readonly openFiles?: OpenFileLimit | undefined;
  /** The grace period when something other than the agent stops the container: `docker stop`, or a shutdown of Docker. */
  readonly stopTimeoutMs?: number | undefined;
  /** Ports to publish in addition to the container's own mappings. They come from the image's EXPOSE. */
  readonly extraPorts: readonly PortMapping[];
  /**
   * The user to run as, set for containers of type MESOS. Other containers use the image's user and working directory.
   */
  readonly user?: string | undefined;
  readonly workingDirectory?: string | undefined;
  /** The size limit of Docker's own copy of the output. Undefined keeps Docker's default. */
  readonly logBytes?: number | undefined;
  /** Docker's default log driver. */
  readonly logDriver?: string;
  readonly agent?: { readonly hostname: string; readonly ip: string } | undefined;
}

export interface PortMapping {
  readonly host_port: number;
  readonly container_port: number;
  readonly protocol?: string | undefined;
}

export const containerName = (containerId: string): string => `mesos-${containerId}`;
/** Returns the name of a helper container, which exists only to give access to the files of a task's image. */
export const helperContainerName = (containerId: string, suffix: string): string =>
  `${containerName(containerId)}.image-${suffix}`;
/** Returns the name of a task's main container, given the name of that container or of one of its helper containers. */
export const mainContainerNameOf = (name: string): string => name.replace(/\.image-.*/, "");
/** The label by which an agent recognizes its own containers. */
export const ownerLabel = "provision.agent";
/** Describes a container whose files outlive its task; see `kept-files/`. It is empty on all others, so that an image cannot set it. */
export const keptLabel = "provision.kept-files";
/** A `--format` for `docker ps` that prints an empty line for a container whose files are kept, and otherwise its name. */
export const nameUnlessKept = `{{if not (.Label "${keptLabel}")}}{{.Names}}{{end}}`;

const minMemBytes = 32 * 1024 * 1024;

const isShellCommand = (command: CommandInfo | undefined): boolean =>
  command?.shell !== false && Boolean(command?.value);

export function dockerRunArgv(run: DockerRun, owner: string): readonly string[] {
  const { container, resources, command } = run;
  if (run.directory.includes(":"))
    throw new Error(
      `docker run cannot mount the sandbox ${run.directory}: work_dir and task IDs must not contain a colon`,
    );
  const docker = container.docker ?? { image: "" };
  const limits = taskLimits(resources, run.limits);
  const quotaUs = hasUnlimitedCpus(limits) ? undefined : cfsQuotaMicroseconds(limits, run.cfsQuota);
  const memBytes = Math.max(minMemBytes, Math.round(limits.memMb * 1024 * 1024));
  return [
    run.docker,
    run.createsOnly ? "create" : "run",
    ...(docker.privileged === true ? ["--privileged"] : []),
    "--cpu-shares",
    String(cpuSharesOf(limits.cpus)),
    ...(quotaUs === undefined ? [] : ["--cpu-period", String(cfsPeriodUs), "--cpu-quota", String(quotaUs)]),
    ...(hasUnlimitedMemory(limits) ? [] : ["--memory", String(memBytes)]),
    ...(limits.memMb > resources.scalar("mem") ? ["--oom-score-adj", String(overcommitOomScoreAdj)] : []),
    "--pids-limit",
    String(run.maxProcesses),
    ...(run.openFiles === undefined
      ? []
      : ["--ulimit", `nofile=${run.openFiles.soft}:${run.openFiles.hard}`]),
    ...terminalArgs(container),
    ...(envFileContent(run.env) === "" ? [] : ["--env-file", run.variablesPath]),
    ...variableArgs(
      Object.fromEntries(Object.entries(run.env).filter((variable) => !needsEnvFile(variable))),
    ),
    ...volumesOf(container, run.directory),
    "-v",
    `${run.directory}:${sandboxInContainer}`,
    ...networkOf(run),
    ...(isShellCommand(command) ? ["--entrypoint", "/bin/sh"] : []),
    ...(run.user === undefined ? [] : ["--user", run.user]),
    ...(run.workingDirectory === undefined ? [] : ["--workdir", run.workingDirectory]),
    ...logLimitArgs(run.logBytes, run.logDriver, docker.parameters),
    ...(run.stopTimeoutMs === undefined ? [] : ["--stop-timeout", dockerSeconds(run.stopTimeoutMs)]),
    ...(docker.parameters ?? [])
      .filter((one) => variableIn(one).length === 0)
      // An empty entrypoint would make "-c" the program.
      .filter(({ key, value }) => !(key === "entrypoint" && value === "" && isShellCommand(command)))
      .map(({ key, value }) => `--${key}=${value}`),
    // The last occurrence of an option wins. These come last because the agent needs them to manage the container.
    "--name",
    containerName(run.containerId),
    "--label",
    `${ownerLabel}=${owner}`,
    `--label=${keptLabel}=${run.kept ?? ""}`,
    ...(run.createsOnly ? [] : ["--sig-proxy=false", "--detach=false"]),
    "--restart=no",
    run.image ?? docker.image,
    ...runCommandArgs(run),
  ];
}

/**
 * Builds the terminal options. `docker run` cannot set a terminal's size, so pass it in LINES and COLUMNS, on which
 * programs fall back.
 */
function terminalArgs(container: ContainerInfo): readonly string[] {
  if (container.tty_info === undefined) return [];
  const size = windowSizeOf(container);
  return size === undefined
    ? ["--tty"]
    : ["--tty", "-e", `LINES=${size.rows}`, "-e", `COLUMNS=${size.columns}`];
}

const initProgram =
  /^\s*(?:[\w/.-]*\/)?(?:init|systemd|s6-svscan|runit|tini|tini-static|catatonit|(?:dumb-|docker-|runit-|openrc-|my_)init)(?:\s|$)/;

/**
 * Builds the arguments after the image name. A shell command runs under Provision's init script, unless it ends with
 * `exec PROGRAM` or an init program, which must be PID 1.
 */
function runCommandArgs({ command, container }: DockerRun): readonly string[] {
  const hasEntrypoint = container.docker?.parameters?.some(
    ({ key, value }) => key === "entrypoint" && value !== "",
  );
  if (command?.shell === false || !command?.value || hasEntrypoint) return commandArgs(command);
  const unquoted = command.value
    .replace(/\\\n/g, "")
    .replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"|\$\([^()]*\)|[<>]&/gs, "_");
  const parts = unquoted.split(/[;&\n]/).filter((part) => part.trim() !== "");
  const last = (parts.at(-1) ?? "").replace(/^\s*(?:\w+=\S*\s+)*/, "");
  if (/[|)]/.test(last) || !(/^exec\s/.test(last) || initProgram.test(last)))
    return ["-c", containerInitScript(), "provision-init", command.value];
  // Unlike BusyBox and bash, Debian's dash does not exec a simple command by itself.
  const isInitAlone = parts.length === 1 && initProgram.test(command.value);
  return ["-c", isInitAlone ? `exec ${command.value.trimStart()}` : command.value];
}

/**
 * True if a variable is passed through `--env-file`. Variables that affect the docker client must stay out of the
 * environment of the client and of the shell that starts it, because both run as the agent's user. A variable that does
 * not fit on one line of the file (64 kB at most) goes into the argument list instead.
 */
export const needsEnvFile = ([name, value]: readonly [string, string]): boolean =>
  mayAffectDockerClient(name) &&
  isPlainVariableName(name) &&
  !/[\r\n]/.test(value) &&
  Buffer.byteLength(name + value) < 60_000;

export const envFileContent = (env: DockerRun["env"]): string =>
  Object.entries(env)
    .filter(needsEnvFile)
    .map(([name, value]) => `${name}=${value}\n`)
    .join("");

/**
 * Returns the variables set by Docker parameters such as `env: A=b`. They may be secret, so they are passed like the
 * task's other variables, which they override.
 */
export const variablesFromParameters = (container: ContainerInfo | undefined): DockerRun["env"] =>
  Object.fromEntries((container?.docker?.parameters ?? []).flatMap(variableIn));

function variableIn({ key, value }: { key: string; value: string }): readonly (readonly [string, string])[] {
  const at = value.indexOf("=");
  return key === "env" && at > 0 ? [[value.slice(0, at), value.slice(at + 1)]] : [];
}

/**
 * Builds the `-e` options. Normally only the name is passed, and the docker client takes the value from its
 * environment, which other users cannot read. A variable that would affect the client is passed as NAME=VALUE instead.
 */
export const variableArgs = (env: Readonly<Record<string, string>>): readonly string[] =>
  Object.entries(env).flatMap(([name, value]) => [
    "-e",
    mayAffectDockerClient(name) ? `${name}=${value}` : name,
  ]);

/** Builds the command for `docker exec`, which has no entrypoint. */
export const dockerExecArgs = (command: CommandInfo): readonly string[] =>
  command.shell === false ? commandArgs(command) : ["/bin/sh", ...commandArgs(command)];

function commandArgs(command: CommandInfo | undefined): readonly string[] {
  const value = command?.value ?? "";
  if (command?.shell !== false && value !== "") return ["-c", value];
  return [...(value === "" ? [] : [value]), ...(command?.arguments ?? [])];
}

export const hostPathOf = ({ host_path, source }: Volume): string | undefined =>
  host_path ?? source?.host_path?.path ?? source?.sandbox_path?.path;

/**
 * Builds the volume options. Relative host and container paths are resolved against the sandbox. With `volume_driver`,
 * a `host_path` without a slash is a named volume.
 */
const volumesOf = ({ volumes = [], docker }: ContainerInfo, directory: string): readonly string[] =>
  volumes.flatMap((volume) => {
    const driver = docker?.volume_driver;
    const isNamed = Boolean(driver) && volume.host_path?.includes("/") === false;
    const named = isNamed ? { name: volume.host_path } : volume.source?.docker_volume;
    // A volume name that starts with "/" is treated as a host path. Upstream passes the name to `-v`, and mesos-compose
    // relies on that.
    if (named !== undefined && !named.name?.startsWith("/"))
      return ["--mount", namedMount({ driver, ...named }, volume)];
    const hostPath = named?.name ?? hostPathOf(volume);
    const target = within(sandboxInContainer, volume.container_path);
    const isRequired = docker?.parameters?.some(({ value }) => value === requiredPathLabel(target));
    // Unlike -v, --mount does not create a missing path.
    if (isRequired && hostPath?.startsWith("/")) {
      const options = volume.mode === "RO" ? ["readonly"] : [];
      return ["--mount", csvLine(["type=bind", `source=${hostPath}`, `target=${target}`, ...options])];
    }
    const inside = target + (volume.mode === "RO" ? ":ro" : "");
    return ["-v", hostPath === undefined ? inside : `${within(directory, hostPath)}:${inside}`];
  });

type NamedVolume = NonNullable<NonNullable<Volume["source"]>["docker_volume"]>;

/**
 * Builds the `--mount` value for a named volume. It is quoted as a CSV line, because options such as NFS's
 * `o=addr=…,rw` contain commas.
 */
const namedMount = (
  { name, driver, driver_options }: NamedVolume,
  { container_path, mode }: Volume,
): string =>
  csvLine([
    "type=volume",
    `source=${name}`,
    `target=${within(sandboxInContainer, container_path)}`,
    ...(mode === "RO" ? ["readonly"] : []),
    ...(driver ? [`volume-driver=${driver}`] : []),
    ...(driver_options?.parameter ?? []).map(({ key, value }) => `volume-opt=${key}=${value}`),
  ]);

export const csvLine = (fields: readonly string[]): string =>
  fields.map((field) => (/[",\r\n]/.test(field) ? `"${field.replaceAll('"', '""')}"` : field)).join(",");

const within = (directory: string, path: string): string =>
  path.startsWith("/") ? path : `${directory}/${path}`;

/** Builds the network options. The default network is `HOST`. Ports are published only on bridge networks. */
function networkOf({
  container,
  extraPorts,
  agent,
  nameServer,
  publishAddress,
  internalPorts,
  groupNetwork,
}: DockerRun): readonly string[] {
  const { docker, network_infos: networks, hostname } = container;
  const network = docker?.network ?? "HOST";
  const name = network === "USER" ? (networks?.[0]?.name ?? "bridge") : network.toLowerCase();
  const hasBridge = network === "BRIDGE" || network === "USER";
  const ports = hasBridge ? [...(docker?.port_mappings ?? []), ...extraPorts] : [];
  const addressOf = (port: number): string =>
    publishAddress === undefined || internalPorts?.includes(port) === false ? "" : `${publishAddress}:`;
  // A repeated `--net` does not override the first: the client would join both networks or fail.
  const isChosen = docker?.parameters?.some(({ key }) => key === "net" || key === "network") === true;
  return [
    ...(isChosen ? [] : ["--net", groupNetwork?.name ?? name]),
    ...(groupNetwork === undefined ? [] : groupEndpointArgs(groupNetwork)),
    ...(hasBridge && !isChosen ? agentHostEntry(agent) : []),
    ...(hostname !== undefined && network !== "HOST" ? ["--hostname", hostname] : []),
    ...(nameServer === undefined ? [] : ["--dns", nameServer]),
    ...ports.flatMap(({ host_port, container_port, protocol }) => [
      "-p",
      `${addressOf(host_port)}${host_port}:${container_port}${protocol === undefined ? "" : `/${protocol.toLowerCase()}`}`,
    ]),
  ];
}

/**
 * A container's own names lead to itself, not to their VIP. A program may bind to such a name, and a health check that
 * went through the VIP could never pass first.
 */
const groupEndpointArgs = ({ ownNames, address }: GroupEndpoint): readonly string[] => [
  ...(address === undefined
    ? ownNames.map((name) => `--network-alias=${name}`)
    : [`--ip=${address}`, ...ownNames.map((name) => `--add-host=${name}:${address}`)]),
  // Docker does not forward bare names if the host's resolv.conf sets `ndots`. Any option replaces all of the host's,
  // and this one is the default.
  "--dns-option",
  "attempts:2",
];

/**
 * Adds the agent's hostname to the container's /etc/hosts, so that apps can reach service ports at $HOST. The name may
 * exist only in the host's /etc/hosts, which a bridged container does not read.
 */
function agentHostEntry(agent: DockerRun["agent"]): readonly string[] {
  if (agent === undefined || agent.hostname === "localhost" || isIP(agent.hostname) !== 0) return [];
  const isReachable = isIP(agent.ip) === 4 && !/^(?:127|0)\./.test(agent.ip);
  return isReachable ? ["--add-host", `${agent.hostname}:${agent.ip}`] : [];
}

/** Maps an image's EXPOSEd ports to host ports; see protocol/exposed-ports.ts. */
export function mapExposedPorts(
  hostPorts: readonly number[],
  exposed: readonly string[],
): readonly PortMapping[] {
  const ports = exposed
    .map((text) => text.split("/"))
    .map(([port, protocol]) => ({ port: Number(port), protocol: protocol ?? "tcp" }))
    .sort((a, b) => a.port - b.port || (a.protocol < b.protocol ? -1 : 1));
  const [first] = hostPorts;
  if (ports.length === 0)
    return first === undefined ? [] : [{ host_port: first, container_port: first, protocol: "tcp" }];
  return hostPorts.slice(0, ports.length).map((host_port, index) => ({
    host_port,
    container_port: ports[index]?.port ?? 0,
    protocol: ports[index]?.protocol ?? "tcp",
  }));
}

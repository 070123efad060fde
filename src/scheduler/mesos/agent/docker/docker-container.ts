/**
 * Runs Docker tasks. `docker create` and attach.pl, or else `docker run`, run under the same supervisor as a command
 * task, so the output reaches the sandbox and the exit status is recorded while the agent is down. If that client dies
 * and the container keeps running, the agent follows it with `docker logs` and `docker wait`.
 */

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { JsonObject } from "../../../../base/data/json.ts";
import { hasCode } from "../../../../base/errors/system-error.ts";
import { makeDirectory } from "../../../../base/files/make-directory.ts";
import { UntrustedDirectory } from "../../../../base/files/untrusted-directory.ts";
import { mayAffectDockerClient } from "../../../../base/process/docker-client-env.ts";
import { pause, startTimer } from "../../../../base/time/timers.ts";
import { filesKeyOf } from "../../protocol/kept-files.ts";
import { Resources } from "../../protocol/resources.ts";
import type { Account } from "../../shared/account-names.ts";
import type { AgentTask } from "../agent-state.ts";
import type { ImageCollector } from "../cleanup/image-collector.ts";
import { type ContainerContext, memoryLimitExceeded, stageSandbox } from "../containers/command-container.ts";
import { taskPidLimit } from "../containers/pid-limits.ts";
import type {
  ContainerDriver,
  PreparedCommand,
  PrepareOptions,
} from "../containers/supervised-containerizer.ts";
import {
  defaultSearchPath,
  sandboxInContainer,
  taskEnvironment,
  variablesOf,
} from "../containers/task-environment.ts";
import type { ContainerOutcome } from "../events.ts";
import type { KeptContainers } from "../kept-files/kept-containers.ts";
import { isAlive, signalGroup } from "../process/process-table.ts";
import { firstLine, lastLine, runTool } from "../process/run-tool.ts";
import { decodeExitCode, type Exit, type SupervisedCommand } from "../process/supervisor.ts";
import { shareSandbox } from "../sandbox/sandbox.ts";
import { dockerSeconds, type GraceDefaults, graceMsOf } from "../tasks/grace-period.ts";
import { attachCommand } from "./attach-command.ts";
import { containerNetwork } from "./container-network.ts";
import { dockerCheck } from "./docker-check.ts";
import { callDocker, type DockerClient } from "./docker-client.ts";
import {
  containerName,
  type DockerRun,
  dockerRunArgv,
  envFileContent,
  hostPathOf,
  variablesFromParameters,
} from "./docker-command.ts";
import {
  awaitContainerExit,
  awaitContainerStart,
  type DockerEngine,
  type InspectedContainer,
} from "./docker-engine.ts";
import { ensureImage, exposedPorts } from "./docker-image.ts";
import { type LogDriverQuery, logDriverQuery } from "./docker-log-limits.ts";
import { type OpenFilesQuery, setsOpenFiles } from "./docker-open-files.ts";
import type { GroupNetworks } from "./group-networks.ts";
import { openImageFiles } from "./image-files.ts";
import { inspectImage, type LocalImage } from "./inspect-image.ts";
import { isContainerRunning } from "./is-container-running.ts";
import { hasExitedByItself } from "./own-exit.ts";

export interface DockerOptions extends DockerClient {
  readonly owner: string;
  readonly agent?: DockerRun["agent"];
  readonly cfsQuota: boolean;
  readonly pullTimeoutMs: number;
  readonly removeDelayMs: number;
  readonly images?: ImageCollector | undefined;
  readonly kept?: KeptContainers | undefined;
  readonly groupNetworks?: GroupNetworks | undefined;
  readonly grace?: Partial<GraceDefaults> | undefined;
  readonly openFiles?: OpenFilesQuery | undefined;
  /** Default registry credentials, for tasks that have none. */
  readonly logins?: JsonObject | undefined;
}

const stopSlackMs = 15_000;
const stopRetryMs = 1_000;
/** A stop waits until the container is this old, because process 1 drops a signal for which it has no handler yet. */
const settleMs = 1_000;
/** Docker's default stop timeout. It still applies if the agent's default grace period is shorter. */
const defaultStopTimeoutMs = 10_000;

export function dockerDriver(around: ContainerContext, options: DockerOptions): ContainerDriver {
  const { docker, findSocket } = options;
  const engine: DockerEngine = { docker, findSocket, around };
  const logDriver = logDriverQuery(engine);
  /** For each container that has just started, resolves when it may be stopped. */
  const settling = new Map<string, Promise<void>>();
  return {
    async prepare(preparation) {
      return await prepare(preparation, engine, { ...options, logDriver });
    },
    confine: () => undefined,
    beside: (task, _framework, command) => ({
      ...dockerCheck(docker, task.containerId, command),
      directory: task.directory,
      env: clientEnvironment(variablesOf(command)),
      account: undefined,
      confine: () => undefined,
    }),
    async awaitStart(task, signal) {
      const started = await awaitContainerStart(task, engine, signal);
      options.kept?.release(task);
      const settled = pause(settleMs, signal).then(() => void settling.delete(task.containerId));
      settling.set(task.containerId, settled);
      return started;
    },
    isRunning: (task, signal) => isContainerRunning(engine, task.containerId, signal),
    async salvage(task, signal) {
      const found = await awaitContainerExit(task, engine, signal);
      return found === undefined
        ? { problem: "The task's Docker container no longer exists" }
        : outcomeOfContainer(found);
    },
    explain: (task, exit, signal) => explain(task, exit, engine, signal),
    hasExitedByItself: (task, signal) => hasExitedByItself(engine, task.containerId, signal),
    stop(task, hard, graceMs) {
      const stop = async (): Promise<void> => {
        const problem = await stopContainer(task, { docker, findSocket, hard, graceMs });
        if (problem !== undefined)
          around.log(`cannot stop the container of task ${task.info.task_id.value}: ${problem}`);
      };
      void ((hard ? undefined : settling.get(task.containerId)?.then(stop)) ?? stop());
    },
    tidy(task) {
      options.kept?.release(task);
      if (filesKeyOf(task.info) !== undefined && options.kept !== undefined) return;
      startTimer(options.removeDelayMs, () => {
        const name = containerName(task.containerId);
        const path = `/containers/${name}?force=1&v=1`;
        void callDocker(engine, { args: ["rm", "-f", "-v", name], method: "DELETE", path });
      }).unref();
    },
    runDirectory: around.runDirectory,
    remark: around.remark,
    log: around.log,
  };
}

async function prepare(
  preparation: PrepareOptions,
  { around, ...client }: DockerEngine,
  {
    pullTimeoutMs,
    logins,
    cfsQuota,
    grace,
    agent,
    owner,
    images,
    logDriver,
    openFiles,
    groupNetworks,
    kept,
  }: DockerOptions & { readonly logDriver: LogDriverQuery },
): Promise<PreparedCommand> {
  const { task, framework, signal } = preparation;
  const { docker } = client;
  const { directory, containerId, info } = task;
  const runDirectory = around.runDirectory(containerId);
  const privateDirectory = preparation.secrets?.directory ?? runDirectory;
  // Before the downloads, because other services may wait for the address.
  const routed = await groupNetworks?.reserve(info, preparation.onAddress);
  const account = await stageSandbox(preparation, around);
  await ensureImage(task, {
    ...client,
    pullTimeoutMs,
    logins,
    images,
    taskLogins: preparation.secrets?.logins,
    runDirectory: privateDirectory,
    signal,
    env: clientEnvironment({}),
    onPull: preparation.onPull,
  });
  for (const volume of info.container?.volumes ?? [])
    await assertVolumeHasNoSymlink(directory, hostPathOf(volume));
  const env = {
    ...taskEnvironment(task, framework, around.environment()),
    ...variablesFromParameters(info.container),
  };
  const variablesPath = join(privateDirectory, "variables");
  const variables = envFileContent(env);
  if (variables !== "") {
    makeDirectory(privateDirectory, 0o700);
    await writeFile(variablesPath, variables, { mode: 0o600 });
  }
  const dockerInfo = info.container?.docker ?? { image: "" };
  const inspected = await inspectImage(client, dockerInfo.image, { signal });
  const defaults = info.container?.mesos === undefined ? undefined : mesosImageDefaults(inspected, account);
  const source = { docker, owner, containerId, info: dockerInfo, user: defaults?.user, signal };
  const [image, groupNetwork, driver, attach] = await Promise.all([
    openImageFiles(inspected, source),
    groupNetworks?.join(info, signal, routed),
    logDriver(signal),
    attachCommand(client, containerId, info.container),
  ]);
  const { label, files } = (await kept?.inherit(task, inspected.id, signal)) ?? {};
  const hidesErrors = preparation.secrets?.isInArguments === true;
  const run = {
    docker,
    createsOnly: attach !== undefined || files !== undefined || hidesErrors,
    kept: label,
    // `docker ps` shows the name that a container was created from.
    image: files?.image === inspected.id ? undefined : files?.image,
    containerId,
    container: info.container ?? { type: "DOCKER" as const },
    command: info.command,
    resources: Resources.fromWire(info.resources),
    limits: info.limits,
    env,
    variablesPath,
    directory,
    cfsQuota,
    agent,
    stopTimeoutMs: graceMsOf(task, {
      ...grace,
      killGraceMs: Math.max(defaultStopTimeoutMs, grace?.killGraceMs ?? 0),
    }),
    maxProcesses: taskPidLimit(around.instancesBeside(task)),
    ...(await containerNetwork(info, around.ip)),
    ...groupNetwork,
    extraPorts: exposedPorts(info, inspected.exposedPorts),
    ...defaults,
    logBytes: around.logLimits.stdout.maxBytes,
    logDriver: driver,
    openFiles: setsOpenFiles(dockerInfo.parameters) ? undefined : await openFiles?.(signal),
  };
  await shareSandbox(directory, account === undefined ? image.user : undefined);
  const command = {
    argv: dockerRunArgv(run, owner),
    afterward: attach,
    directory,
    runDirectory,
    env: clientEnvironment(env),
    account: undefined,
    logLimits: around.logLimits,
  };
  const start = attach ?? [docker, "start", "--attach", containerName(containerId)];
  const steps = {
    copy: files?.copy,
    start: hidesErrors ? withoutErrors(start, attach, info) : start,
    signal,
  };
  return {
    ...command,
    image,
    finish: files || hidesErrors ? () => createWithFiles(command, steps) : undefined,
  };
}

/** Keeps Docker's errors, which quote its arguments, out of the sandbox. The task's status has them, masked. */
function withoutErrors(
  start: readonly string[],
  attach: readonly string[] | undefined,
  { container }: AgentTask["info"],
): readonly string[] {
  if (attach !== undefined)
    return [...attach, "the container did not start; the task's status has the reason"];
  // A terminal's output is all on stdout.
  const hasTerminal = container?.docker?.parameters?.some(
    ({ key, value }) => key === "tty" && value !== "false",
  );
  return hasTerminal ? ["/bin/sh", "-c", 'exec "$@" 2>/dev/null', "sh", ...start] : start;
}

/** Creates the container and fills it. Returns the command that only starts it. */
async function createWithFiles(
  command: SupervisedCommand,
  {
    copy,
    start,
    signal,
  }: {
    readonly copy: (() => Promise<void>) | undefined;
    readonly start: readonly string[];
    readonly signal: AbortSignal;
  },
): Promise<SupervisedCommand> {
  const [docker = "", ...args] = command.argv;
  const { exitCode, stderr } = await runTool(docker, args, {
    env: command.env,
    cwd: command.directory,
    signal,
  });
  // Without an exit code, the message would quote the arguments.
  if (exitCode !== 0)
    throw new Error(`docker create failed: ${exitCode === undefined ? "no result" : dockerErrorIn(stderr)}`);
  await copy?.();
  return { ...command, argv: start, afterward: undefined, env: clientEnvironment({}) };
}

/**
 * Returns the defaults for an image in a MESOS container. As in upstream Mesos, it runs as the task's user, and in the
 * sandbox unless the image sets a working directory.
 */
function mesosImageDefaults(
  image: LocalImage,
  account: Account | undefined,
): Pick<DockerRun, "user" | "workingDirectory"> {
  const { uid, gid } = account ?? { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  return {
    user: `${uid}:${gid}`,
    workingDirectory: image.workingDirectory ?? sandboxInContainer,
  };
}

/**
 * Throws if a volume path inside the sandbox is a symlink. Docker follows symlinks as root, and an extracted archive
 * may contain one that leads out of the sandbox.
 */
export async function assertVolumeHasNoSymlink(
  directory: string,
  hostPath: string | undefined,
): Promise<void> {
  if (hostPath === undefined || hostPath.startsWith("/")) return;
  await using sandbox = await UntrustedDirectory.open(directory);
  const found = await sandbox.stat(hostPath).catch((error: unknown) => {
    if (hasCode(error, "ENOENT")) return undefined;
    throw error;
  });
  if (found?.isSymbolicLink() === true) throw new Error(`cannot mount volume ${hostPath}: it is a symlink`);
}

const clientVariables = [
  "PATH",
  "HOME",
  "DOCKER_HOST",
  "DOCKER_CONFIG",
  "DOCKER_TLS_VERIFY",
  "DOCKER_CERT_PATH",
];

/**
 * Builds the docker client's environment: its own settings, plus the values for `-e NAME`, which stay out of the
 * argument list.
 */
export function clientEnvironment(passed: Readonly<Record<string, string>>): Record<string, string> {
  const env: Record<string, string> = {
    ...Object.fromEntries(Object.entries(passed).filter(([name]) => !mayAffectDockerClient(name))),
    PATH: defaultSearchPath,
  };
  for (const name of clientVariables) {
    const value = process.env[name];
    if (value !== undefined) env[name] = value;
  }
  return env;
}

/** `docker run` exits with this status if it could not run the container. */
const notRunExitCode = 125;

/**
 * Determines how the task ended. The client's exit does not prove that the container exited, because Docker can restart
 * while containers keep running.
 */
async function explain(
  task: AgentTask,
  exit: Exit,
  engine: DockerEngine,
  signal: AbortSignal,
): Promise<ContainerOutcome> {
  if (exit.exitCode === 0) return exit;
  const found = await awaitContainerExit(task, engine, signal);
  if (found?.hasStarted === true) return outcomeOfContainer(found);
  if (found === undefined && exit.exitCode !== notRunExitCode) return exit;
  const stderrText = await readFile(
    join(engine.around.runDirectory(task.containerId), "stderr"),
    "utf8",
  ).catch(() => "");
  return launchFailure(found?.problem || dockerErrorIn(stderrText), exit);
}

export function outcomeOfContainer(found: InspectedContainer): ContainerOutcome {
  const exit = decodeExitCode(found.exitCode);
  if (!found.hasStarted) return launchFailure(found.problem, exit);
  if (found.isOutOfMemory) return { ...exit, ...memoryLimitExceeded };
  // The cause of a SIGKILL is uncertain. Docker may learn of an OOM kill only after recording the exit, and it never
  // reports who sent the signal.
  const guess = "possible causes: out of memory, docker kill, docker rm -f, or a Docker shutdown";
  return exit.signal === "Killed" ? { ...exit, guess } : exit;
}

const lacksShell = /exec: \\?"\/bin\/sh\\?": .*no such file/;
const noShellHint = ". The image has no shell: use args instead of cmd";

const launchFailure = (reason: string, exit: Exit): ContainerOutcome => ({
  ...exit,
  problem: `docker run failed: ${reason}${lacksShell.test(reason) ? noShellHint : ""}`,
  reason: "REASON_CONTAINER_LAUNCH_FAILED",
});

/**
 * Extracts the error from the client's stderr. Daemon errors have the prefix `docker: `; the client's own errors
 * precede its usage text.
 */
export function dockerErrorIn(stderrText: string): string {
  const daemonError = /^docker: (.+)$/m.exec(stderrText)?.[1];
  return daemonError ?? firstLine(stderrText);
}

interface StopOptions extends DockerClient {
  readonly hard: boolean;
  readonly graceMs: number;
}

/**
 * Stops a container and returns the error, if any. A container that is still being created has no name yet, so a hard
 * stop kills its client instead.
 */
export async function stopContainer(
  task: Pick<AgentTask, "containerId" | "process">,
  { hard, graceMs, ...client }: StopOptions,
): Promise<string | undefined> {
  const name = containerName(task.containerId);
  const seconds = dockerSeconds(graceMs);
  const call = hard
    ? { args: ["kill", name], path: `/containers/${name}/kill` }
    : { args: ["stop", "-t", seconds, name], path: `/containers/${name}/stop?t=${seconds}` };
  const { exitCode, stderr } = await callDocker(
    client,
    { ...call, method: "POST", isLong: true },
    { timeoutMs: graceMs + stopSlackMs },
  );
  if (exitCode === 0) return undefined;
  // Retry while Docker is down. With live-restore, the container keeps running during a Docker restart.
  if (!hard && graceMs > stopRetryMs && /(?:cannot|failed to) connect to the docker/i.test(stderr)) {
    await pause(stopRetryMs);
    return await stopContainer(task, { ...client, hard, graceMs: graceMs - stopRetryMs });
  }
  // Kill the docker client only if it is still the same process. Its PID may have been reused, for example by a daemon.
  if (hard && task.process !== undefined && isAlive(task.process)) signalGroup(task.process.pid, "SIGKILL");
  return lastLine(stderr);
}

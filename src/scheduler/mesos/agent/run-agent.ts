import { resolve } from "node:path";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { makeDirectory } from "../../../base/files/make-directory.ts";
import { systemClock } from "../../../base/time/clock.ts";
import { pause, startInterval, type Timer } from "../../../base/time/timers.ts";
import { ownAddress } from "../../console-routes/proxy-helpers.ts";
import { HttpError } from "../../http/http-error.ts";
import { createServer } from "../../http/http-server.ts";
import { originOf } from "../../http/origin.ts";
import { noDockerAttribute, parseAttributes } from "../protocol/attributes.ts";
import { mesosVersion } from "../protocol/master-info.ts";
import type { Attribute } from "../protocol/resource.ts";
import { Resources } from "../protocol/resources.ts";
import { isTerminal } from "../protocol/task.ts";
import { clusterOriginPolicy } from "../shared/cluster-origin-policy.ts";
import type { RunningDaemon } from "../shared/coordination.ts";
import { AgentDaemon } from "./agent-daemon.ts";
import type { AgentOptions } from "./agent-options.ts";
import { checkReconfiguration, detectResources } from "./agent-resources.ts";
import { type AgentTask, containersOf, defaultAgentSettings, recordKeyOf } from "./agent-state.ts";
import { agentRoutes } from "./api/agent-routes.ts";
import { type Cgroups, openCgroups } from "./containers/cgroups.ts";
import { openContainerizers } from "./containers/containerizers.ts";
import { watchOomKills } from "./containers/oom-watch.ts";
import { reclaimPorts } from "./containers/reclaim-ports.ts";
import { oomKillsOfProcess } from "./containers/resource-usage.ts";
import { watchHostOomKills } from "./containers/with-oom-order.ts";
import { type DiskSnapshot, defaultReserveBytes, probeDisk } from "./disk/disk-space.ts";
import { watchDisk } from "./disk/disk-watch.ts";
import { Evictor } from "./disk/eviction.ts";
import { runsOutOfSpace } from "./disk/eviction-grace.ts";
import { collectSandboxes, defaultSandboxGc } from "./disk/sandbox-gc.ts";
import { imageInspectionRoute } from "./docker/image-inspector.ts";
import { execRoute } from "./exec/exec-route.ts";
import { CaFile } from "./executors/ca-file.ts";
import { keptFilesRoute } from "./kept-files/kept-containers.ts";
import { releaseLogs } from "./sandbox/task-logs.ts";
import { type AgentIdentity, Checkpoint, type RecoveredState } from "./tasks/checkpoint.ts";
import { graceMsOf } from "./tasks/grace-period.ts";
import { VolumeMonitor } from "./volumes/volume-monitor.ts";
import { VolumeWorker } from "./volumes/work/volume-worker.ts";

export interface RunningAgent extends RunningDaemon {
  readonly port: number;
  readonly agentId: string | undefined;
  /** Returns the longest grace period among the agent's tasks. */
  longestGraceMs(): number;
  /** Stops the tasks and executors of all frameworks, and starts no more. Resolves to false on timeout. */
  stopContainers(timeoutMs: number): Promise<boolean>;
}

export async function runAgent(options: AgentOptions): Promise<RunningAgent> {
  const { log, tls } = options;
  const startup = await prepare(options);
  const { workDir, resources, attributes, recovered } = startup;
  const cgroups = options.cgroups === undefined ? undefined : openCgroups({ ...options.cgroups, log });
  let daemon: AgentDaemon | undefined;
  let listening = options.port;
  let advertised = options.advertisePort ?? options.port;
  const running = (): AgentDaemon => daemon ?? throwNotRecovered();
  const shown = () => ({
    hostname: options.hostname,
    pid: `slave(1)@${options.ip}:${advertised}`,
    logDir: options.logDir,
    flags: options.flags ?? {},
    resources,
    attributes,
  });
  const volumes = new VolumeMonitor(startup.checkpoint.volumes, log);
  const trials = new Set<AgentTask>();
  const volumeWorker = new VolumeWorker({
    store: startup.checkpoint.volumes,
    state: () => running().state,
    containerizer: (kind) => containerizers[kind],
    trials,
    runDirectory: (containerId) => startup.checkpoint.runDirectory(containerId),
    docker: options.docker?.docker ?? "docker",
    diskReserveBytes: options.diskReserveBytes ?? defaultReserveBytes,
    tls,
    log,
  });
  const server = createServer({
    routes: [
      ...volumeWorker.routes,
      execRoute({
        state: () => running().state,
        commandContainerizer: () => containerizers.command,
        docker: options.docker?.docker ?? "docker",
      }),
      imageInspectionRoute(() => imageInspector),
      keptFilesRoute(() => kept),
      ...agentRoutes({
        daemon: running,
        own: () => ownAddress(options.bindIp, listening),
        shown,
        volumes,
        cgroups,
        workDir,
        logFile: options.logFile,
        flags: options.flags ?? {},
        tls,
      }),
    ],
    admit: options.admit,
    takesLongerPaths: true,
    tls: tls && { host: tls, slavesMay: [] },
    pages: clusterOriginPolicy({
      hostname: options.hostname,
      allowedHosts: options.allowedHosts ?? [],
      leader: () => daemon?.master,
      frameworks: () => daemon?.state.frameworks.values() ?? [],
    }),
    log: (line, error) => log(error === undefined ? line : `${line}: ${String(error)}`),
  });
  /**
   * Maps a container ID to the reason why its task was killed for listening on a port that it was not assigned. The
   * entry stays until the task's final status reports the reason.
   */
  const killReasons = new Map<string, string>();
  const onPortConflict = ({ info, containerId }: AgentTask, why: string): void => {
    log(`killing task ${info.task_id.value}: ${why}`);
    killReasons.set(containerId, why);
  };
  if (options.port !== 0)
    await reclaimPorts(
      [options.port],
      recovered.tasks.filter(({ assignment }) => assignment === undefined),
      onPortConflict,
    );
  const { port } = await server.listen(options.port, options.bindIp);
  listening = port;
  advertised = options.advertisePort ?? port;
  const environment = () => ({
    agentId: daemon?.state.agentId ?? "",
    endpoint: `${options.ip}:${advertised}`,
    given: options.executorEnvironment,
  });
  const caFile = tls && new CaFile(workDir, tls);
  const hostOomKills = watchHostOomKills();
  const { containerizers, dockerCleanup, imageInspector, kept, removeOrphans } = openContainerizers(options, {
    workDir,
    cgroups,
    tasks: () => [...tasksOf(running()), ...trials],
    caFile,
    hasRecentOomKill: hostOomKills.hasRecent,
    kindsLeft: recovered.tasks.map(({ kind }) => kind),
    environment,
    takeBackPorts: (ports) => reclaimPorts(ports, tasksOf(running()), onPortConflict),
    instancesBeside: ({ frameworkId, info }) =>
      tasksOf(running()).filter(
        (task) => task.frameworkId === frameworkId && task.info.name === info.name && !isTerminal(task.state),
      ).length,
    whyEnded: (containerId) => {
      const why = killReasons.get(containerId);
      killReasons.delete(containerId);
      return why;
    },
    runDirectory: (containerId) => startup.checkpoint.runDirectory(containerId),
  });
  daemon = new AgentDaemon({
    containerizers,
    info: {
      hostname: options.hostname,
      ip: options.ip,
      port: advertised,
      resources: resources.toWire(),
      attributes: options.containerizers?.includes("docker")
        ? attributes
        : [...attributes, noDockerAttribute],
      version: mesosVersion,
    },
    workDir,
    settings: { ...defaultAgentSettings, ...options.settings },
    checkpoint: startup.checkpoint,
    identity: startup.identity,
    leaders: options.leaders,
    tls,
    clock: options.clock ?? systemClock,
    log,
    firstBackoffMs: options.registrationBackoffMs ?? 1_000,
  });
  daemon.start(recovered);
  const disk = manageDiskSpace(options, startup, daemon);
  const oomWatch = watchOomKills({
    tasks: () => tasksOf(running()),
    countOf: (task) => oomKillsOf(task, cgroups),
    report: (event) => running().tell(event),
  });
  const caWatch = caFile && followCaRotation(caFile, daemon, log);
  const stopping = new AbortController();
  void volumeWorker
    .recover()
    .catch((error: unknown) =>
      log(`cannot clean up unfinished volume copies: ${systemErrorDescription(error)}`),
    );
  void volumes.run(daemon.state, stopping.signal);
  void dockerCleanup?.run(stopping.signal);
  void removeOrphans(
    (id) => [...tasksOf(running()), ...trials].some(({ containerId }) => containerId === id),
    stopping.signal,
  );
  log(`agent listening on ${options.bindIp}:${port}, offering ${resources}`);
  return {
    port,
    url: originOf({ host: options.ip, port: advertised }, tls?.hosts),
    get agentId() {
      return daemon?.state.agentId;
    },
    longestGraceMs: () =>
      Math.max(0, ...tasksOf(running()).map((task) => graceMsOf(task, running().state.settings))),
    stopContainers: async (timeoutMs) => {
      const areStopped = await stopContainers(running(), timeoutMs);
      await dockerCleanup?.sweepNetworks();
      return areStopped;
    },
    stop: async () => {
      oomWatch.stop();
      hostOomKills.stop();
      imageInspector?.close();
      caWatch?.stop();
      stopping.abort();
      disk.stop();
      await volumeWorker.stop();
      await daemon?.stop();
      await server.close();
    },
  };
}

const stopPollMs = 50;

async function stopContainers(daemon: AgentDaemon, timeoutMs: number): Promise<boolean> {
  daemon.tell({ is: "stop-all" });
  const deadline = performance.now() + timeoutMs;
  while (tasksOf(daemon).some(({ state }) => state !== "TASK_STAGING" && !isTerminal(state))) {
    if (performance.now() >= deadline) return false;
    await pause(stopPollMs);
  }
  return true;
}

const caRefreshMs = 1_000;

const followCaRotation = (caFile: CaFile, { state }: AgentDaemon, log: AgentOptions["log"]): Timer =>
  startInterval(caRefreshMs, () => {
    try {
      if (state.executors.size > 0) caFile.refresh();
    } catch (error) {
      log(`cannot update the executors' CA file: ${systemErrorDescription(error)}`);
    }
  });

const throwNotRecovered = (): never => {
  throw new HttpError({ status: 503, message: "Agent has not finished recovery" });
};

interface StartupState {
  readonly workDir: string;
  readonly checkpoint: Checkpoint;
  readonly disk: DiskSnapshot;
  readonly recovered: RecoveredState;
  readonly resources: Resources;
  readonly attributes: Attribute[];
  readonly identity: Omit<AgentIdentity, "agentId">;
}

/** Recovers the checkpointed state and checks that the current configuration is compatible with it. */
async function prepare(options: AgentOptions): Promise<StartupState> {
  const workDir = resolve(options.workDir);
  makeDirectory(workDir);
  const checkpoint = new Checkpoint(workDir);
  checkpoint.checkWritable();
  const resources = await detectResources(options.resources ?? "", workDir);
  const attributes = parseAttributes(options.attributes ?? "");
  const identity = { resources: resources.toWire(), attributes };
  const recovered = checkpoint.recover(identity, options.log);
  const past = recovered.identity;
  if (past?.agentId !== undefined) {
    const offered = { resources: Resources.fromWire(past.resources), attributes: past.attributes };
    checkReconfiguration(offered, { resources, attributes }, options.reconfigurationPolicy ?? "any");
    const isSame =
      resources.equals(offered.resources) && JSON.stringify(attributes) === JSON.stringify(past.attributes);
    if (!isSame) checkpoint.keepIdentity({ ...identity, agentId: past.agentId });
  }
  return { workDir, checkpoint, disk: await probeDisk(workDir), recovered, resources, attributes, identity };
}

const tasksOf = (daemon: AgentDaemon): readonly AgentTask[] => containersOf(daemon.state);

function oomKillsOf({ kind, containerId, statuses }: AgentTask, cgroups: Cgroups | undefined): number {
  if (kind === "command") return cgroups?.oomKills(containerId) ?? 0;
  const pid = statuses.at(-1)?.container_status?.executor_pid;
  return pid === undefined ? 0 : oomKillsOfProcess(pid);
}

function manageDiskSpace(
  options: AgentOptions,
  { workDir, checkpoint, disk }: StartupState,
  daemon: AgentDaemon,
): Pick<Timer, "stop"> {
  const { log, diskReserveBytes: reserveBytes = defaultReserveBytes } = options;
  const tasks = () => tasksOf(daemon);
  const evicting = new WeakSet<AgentTask>();
  const evict = async (task: AgentTask, why: string): Promise<void> => {
    if (evicting.has(task)) return;
    evicting.add(task);
    const about = { key: recordKeyOf(task), containerId: task.containerId };
    daemon.tell({ is: "evict", ...about, why });
    const isUrgent = await runsOutOfSpace({
      free: async () => (await probeDisk(workDir)).free,
      reserveBytes,
      isOver: () => isTerminal(task.state) || daemon.isStopped,
    }).catch(() => true);
    if (isUrgent) daemon.tell({ is: "out-of-space", ...about });
    evicting.delete(task);
  };
  const evictor = new Evictor(
    {
      workDir,
      reserveBytes,
      tasks,
      directoriesOf: ({ directory, containerId }) => [directory, checkpoint.runDirectory(containerId)],
      evict: ({ task, why }) => void evict(task, why),
    },
    disk,
  );
  // Free a finished task's disk space even if its last update is unacknowledged. If ZooKeeper is waiting for space on
  // this same disk, the acknowledgment would never arrive.
  const collect = async (): Promise<void> => {
    for (const { state, containerId } of tasks())
      if (isTerminal(state)) await releaseLogs(checkpoint.runDirectory(containerId));
    await collectSandboxes({
      workDir,
      gcDelayMs: options.gcDelayMs ?? defaultSandboxGc.gcDelayMs,
      headroom: options.gcDiskHeadroom ?? defaultSandboxGc.headroom,
      reserveBytes,
      inUse: () => new Set(tasks().flatMap(({ state, directory }) => (isTerminal(state) ? [] : [directory]))),
      log,
    });
  };
  return watchDisk({ workDir, reserveBytes, checkpoint, collect, evictor, log });
}

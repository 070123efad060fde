/** Creates the containerizers that the agent's flags enable, and the state that they share. */

import { hostname as osHostname } from "node:os";
import { join } from "node:path";
import { isTerminal } from "../../protocol/task.ts";
import type { AgentDaemonOptions } from "../agent-daemon.ts";
import type { AgentOptions } from "../agent-options.ts";
import { type AgentTask, defaultAgentSettings } from "../agent-state.ts";
import { type DockerCleanup, openDockerCleanup } from "../cleanup/docker-cleanup.ts";
import { defaultReserveBytes, isDiskFull } from "../disk/disk-space.ts";
import { socketQuery } from "../docker/docker-client.ts";
import { type DockerOptions, dockerDriver } from "../docker/docker-container.ts";
import { removeOrphans } from "../docker/docker-engine.ts";
import { openFilesQuery } from "../docker/docker-open-files.ts";
import { GroupNetworks } from "../docker/group-networks.ts";
import { ImageInspector } from "../docker/image-inspector.ts";
import type { CaFile } from "../executors/ca-file.ts";
import { resizeDocker } from "../executors/resize-docker.ts";
import { withExecutors } from "../executors/with-executors.ts";
import { KeptContainers } from "../kept-files/kept-containers.ts";
import { defaultLogLimits } from "../sandbox/task-logs.ts";
import { VolumeFence } from "../volumes/volume-fence.ts";
import { VolumeStore } from "../volumes/volume-store.ts";
import { withSharedVolumes } from "../volumes/with-shared-volumes.ts";
import { withVolumes } from "../volumes/with-volumes.ts";
import type { Cgroups } from "./cgroups.ts";
import { type ContainerContext, commandDriver } from "./command-container.ts";
import { type Containerizer, missingContainerizer } from "./containerizer.ts";
import { SecretDirectories } from "./secret-directories.ts";
import { type ContainerDriver, SupervisedContainerizer } from "./supervised-containerizer.ts";
import { withArchives } from "./with-archives.ts";
import { withOomOrder } from "./with-oom-order.ts";
import { withSecrets } from "./with-secrets.ts";

export interface SharedContainerState
  extends Pick<ContainerContext, "environment" | "runDirectory" | "takeBackPorts" | "instancesBeside"> {
  readonly workDir: string;
  readonly caFile?: CaFile | undefined;
  readonly tasks: () => readonly AgentTask[];
  readonly cgroups: Cgroups | undefined;
  /** The kinds of the tasks recovered from the previous agent process. */
  readonly kindsLeft: readonly AgentTask["kind"][];
  /** Returns the reason if the agent itself killed the container. */
  readonly whyEnded: (containerId: string) => string | undefined;
  readonly hasRecentOomKill: () => boolean;
}

export interface Containerizers extends Pick<AgentDaemonOptions, "containerizers"> {
  readonly dockerCleanup?: DockerCleanup | undefined;
  readonly kept?: KeptContainers | undefined;
  readonly imageInspector?: ImageInspector | undefined;
  /** Removes unknown containers and secrets left by a previous agent process. Waits for Docker if it is not up yet. */
  readonly removeOrphans: (isKnown: (containerId: string) => boolean, signal: AbortSignal) => Promise<void>;
}

export function openContainerizers(options: AgentOptions, shared: SharedContainerState): Containerizers {
  const { workDir, cgroups, kindsLeft, whyEnded, tasks, caFile, hasRecentOomKill, ...own } = shared;
  const around: ContainerContext = {
    ...own,
    ip: options.ip,
    switchUser: options.switchUser ?? true,
    frameworksHome: options.frameworksHome,
    fetchStallTimeoutMs: options.fetchStallTimeoutMs ?? 60_000,
    diskReserveBytes: options.diskReserveBytes ?? defaultReserveBytes,
    logLimits: options.logLimits ?? defaultLogLimits,
    remark: async ({ containerId }) => whyEnded(containerId) ?? (await diskFullNote(workDir)),
    log: options.log,
  };
  const configured = dockerOptions(options, workDir);
  const docker = { findSocket: socketQuery(configured.docker), ...configured };
  const secrets = new SecretDirectories(workDir);
  const archives = SecretDirectories.forArchives(workDir);
  const [store, fence] = [new VolumeStore(workDir), new VolumeFence(docker.docker)];
  const settings = { ...defaultAgentSettings, ...options.settings };
  const currentCa = (): CaFile | undefined => (options.tls?.hosts.isPlainText ? undefined : caFile);
  const extend = (driver: ContainerDriver): ContainerDriver =>
    withArchives(
      withSecrets(
        withVolumes(
          withSharedVolumes(
            withExecutors(withOomOrder(driver, hasRecentOomKill), settings, currentCa),
            store,
            fence,
          ),
          store,
          fence,
        ),
        secrets,
      ),
      archives,
    );
  const kinds = options.containerizers ?? ["mesos"];
  const groupNetworks = new GroupNetworks({
    docker: docker.docker,
    owner: docker.owner,
    agentIp: options.ip,
    leasesFile: join(workDir, "address-leases.json"),
    tasks: () => tasks().flatMap(({ state, info }) => (isTerminal(state) ? [] : [info])),
    log: options.log,
  });
  const dockerCleanup = kinds.includes("docker")
    ? openDockerCleanup({ ...options, docker, workDir, tasks, groupNetworks })
    : undefined;
  const kept = kinds.includes("docker")
    ? new KeptContainers({ ...docker, tasks, log: options.log })
    : undefined;
  const containerizers: Partial<Record<AgentTask["kind"], Containerizer>> = {};
  if (kinds.includes("mesos"))
    containerizers.command = new SupervisedContainerizer(extend(commandDriver(around, cgroups)));
  const openFiles = openFilesQuery(docker.docker, options.log);
  if (kinds.includes("docker"))
    containerizers.docker = new SupervisedContainerizer(
      extend(
        resizableDockerDriver(around, {
          ...docker,
          openFiles,
          groupNetworks,
          kept,
          images: dockerCleanup?.images,
        }),
      ),
    );
  if (kindsLeft.includes("command"))
    containerizers.command ??= recoveryOnlyContainerizer("command", extend(commandDriver(around, cgroups)));
  if (kindsLeft.includes("docker"))
    containerizers.docker ??= recoveryOnlyContainerizer(
      "docker",
      extend(resizableDockerDriver(around, docker)),
    );
  return {
    containerizers,
    dockerCleanup,
    kept,
    imageInspector: kinds.includes("docker")
      ? new ImageInspector({ ...docker, images: dockerCleanup?.images }, secrets)
      : undefined,
    removeOrphans: async (isKnown, signal) => {
      secrets.removeUnknown(isKnown);
      archives.removeUnknown(isKnown);
      if (containerizers.docker !== undefined)
        await removeOrphans({ docker: docker.docker, around }, docker.owner, isKnown, signal);
      // Measure the limit now, so that the first task does not wait for it. The query rejects only when aborted.
      if (kinds.includes("docker")) await openFiles(signal).catch(() => undefined);
    },
  };
}

const resizableDockerDriver = (context: ContainerContext, options: DockerOptions): ContainerDriver => ({
  ...dockerDriver(context, options),
  resize: (task, memMb) => resizeDocker(task, memMb, options),
});

/**
 * Creates a containerizer for a kind that has been disabled. It starts no tasks but still manages the running ones,
 * because nothing else would ever stop them.
 */
function recoveryOnlyContainerizer(kind: AgentTask["kind"], driver: ContainerDriver): Containerizer {
  const left = new SupervisedContainerizer(driver);
  return {
    start: missingContainerizer(kind).start,
    recover: left.recover.bind(left),
    stop: left.stop.bind(left),
    check: left.check.bind(left),
    isRunning: left.isRunning.bind(left),
    beside: left.beside.bind(left),
    resize: left.resize.bind(left),
    close: left.close.bind(left),
  };
}

const diskFullNote = (workDir: string): Promise<string | undefined> =>
  isDiskFull(workDir).then(
    (full) => (full ? "the agent's disk is full" : undefined),
    () => undefined,
  );

/** Hosts that share a Docker daemon must not mistake each other's containers for their own. */
export const dockerOwnerOf = (workDir: string): string => `${osHostname()}:${workDir}`;

const dockerOptions = (options: AgentOptions, workDir: string): DockerOptions => ({
  docker: "docker",
  owner: dockerOwnerOf(workDir),
  cfsQuota: options.cgroups?.cfsQuota ?? false,
  agent: { hostname: options.hostname, ip: options.ip },
  pullTimeoutMs: 1_800_000,
  removeDelayMs: 60_000,
  grace: options.settings,
  ...options.docker,
});

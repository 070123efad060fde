import { join } from "node:path";
import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import { type Clock, systemClock } from "../../../../base/time/clock.ts";
import { pause } from "../../../../base/time/timers.ts";
import { isTerminal } from "../../protocol/task.ts";
import type { Log } from "../../shared/coordination.ts";
import type { AgentTask } from "../agent-state.ts";
import { containerName, mainContainerNameOf, nameUnlessKept, ownerLabel } from "../docker/docker-command.ts";
import type { GroupNetworks } from "../docker/group-networks.ts";
import { ImageCollector } from "./image-collector.ts";
import { defaultImageGc, type ImageGcSettings } from "./image-gc-settings.ts";
import { dockerImageStore, dockerOutputLines } from "./image-store.ts";

export interface DockerCleanupOptions {
  readonly docker: { readonly docker: string; readonly owner: string; readonly removeDelayMs: number };
  readonly workDir: string;
  readonly imageGc?: ImageGcSettings | undefined;
  readonly groupNetworks?: Pick<GroupNetworks, "sweep"> | undefined;
  readonly tasks: () => readonly AgentTask[];
  readonly clock?: Clock | undefined;
  readonly log: Log;
}

export interface DockerCleanup {
  /** Undefined if the record of pulled images cannot be used. */
  readonly images: ImageCollector | undefined;
  /** Removes the group networks that no task needs. Never rejects. */
  sweepNetworks(): Promise<void>;
  /** Periodically removes stopped containers and unused networks and images, until the signal aborts. Never rejects. */
  run(signal: AbortSignal): Promise<void>;
}

export function openDockerCleanup(options: DockerCleanupOptions): DockerCleanup {
  const { imageGc = defaultImageGc, log } = options;
  const images = openCollector(options, imageGc);
  const sweepContainers = containerSweeper(options);
  const sweepNetworks = async (): Promise<void> =>
    await options.groupNetworks
      ?.sweep()
      .catch((error: unknown) => log(`cannot remove unused networks: ${systemErrorDescription(error)}`));
  return {
    images,
    sweepNetworks,
    async run(signal) {
      signal.addEventListener("abort", () => images?.close());
      await pause(imageGc.intervalMs, signal);
      while (!signal.aborted) {
        await sweepContainers().catch((error: unknown) =>
          log(`cannot remove stopped containers: ${systemErrorDescription(error)}`),
        );
        await sweepNetworks();
        await images?.sweep();
        await pause(imageGc.intervalMs, signal);
      }
    },
  };
}

function openCollector(options: DockerCleanupOptions, settings: ImageGcSettings): ImageCollector | undefined {
  const { docker, workDir, tasks, clock = systemClock, log } = options;
  try {
    return new ImageCollector({
      store: dockerImageStore(docker.docker),
      recordPath: join(workDir, "images.json"),
      settings,
      tasks: () => tasks().flatMap(({ state, info }) => (isTerminal(state) ? [] : [info])),
      clock,
      log,
    });
  } catch (error) {
    log(`image garbage collection is off: ${systemErrorDescription(error)}`);
    return undefined;
  }
}

/**
 * Returns a function that removes leftover stopped containers, except those with kept files. The agent normally removes a container after its task
 * ends, but that single attempt fails if Docker or the agent is restarting.
 */
function containerSweeper({
  docker: client,
  tasks,
  clock = systemClock,
  log,
}: DockerCleanupOptions): () => Promise<void> {
  const { docker, owner, removeDelayMs } = client;
  const filters = [`label=${ownerLabel}=${owner}`, "status=created", "status=exited", "status=dead"];
  const args = [
    "ps",
    "--all",
    ...filters.flatMap((filter) => ["--filter", filter]),
    "--format",
    nameUnlessKept,
  ];
  let firstSeen = new Map<string, number>();
  return async () => {
    const stopped = await dockerOutputLines(docker, args);
    const known = new Set(tasks().map(({ containerId }) => containerName(containerId)));
    const leftovers = stopped.filter(
      (name) => name.startsWith(containerName("")) && !known.has(mainContainerNameOf(name)),
    );
    const now = clock.monotonic();
    firstSeen = new Map(leftovers.map((name) => [name, firstSeen.get(name) ?? now]));
    const due = [...firstSeen].flatMap(([name, since]) => (now - since > removeDelayMs ? [name] : []));
    if (due.length === 0) return;
    await dockerOutputLines(docker, ["rm", "--volumes", ...due], /no such container/i);
    log(`removed stopped containers: ${due.join(", ")}`);
  };
}

/** Queries Docker about one container. Queries are retried while the daemon does not respond, as during a restart. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { stat } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { systemClock } from "../../../../base/time/clock.ts";
import { pause, waitAtMost } from "../../../../base/time/timers.ts";
import type { TaskImage } from "../../protocol/task-image.ts";
import type { AgentTask } from "../agent-state.ts";
import { digestOf, imageVersionOf } from "../cleanup/image-name.ts";
import type { ContainerContext } from "../containers/command-container.ts";
import type { StartedContainer } from "../containers/containerizer.ts";
import { parseKeptLabel } from "../kept-files/kept-label.ts";
import { firstLine, runTool } from "../process/run-tool.ts";
import { throttleSpawn } from "../process/spawn-throttle.ts";
import { awaitLogsFlushed, openTaskLogs } from "../sandbox/task-logs.ts";
import { awaitStartEvent, type DockerClient, inspect } from "./docker-client.ts";
import {
  containerName,
  keptLabel,
  mainContainerNameOf,
  nameUnlessKept,
  ownerLabel,
} from "./docker-command.ts";
import { inspectImage } from "./inspect-image.ts";

export interface DockerEngine extends DockerClient {
  readonly around: ContainerContext;
}

export interface InspectedContainer {
  readonly isRunning: boolean;
  /** True if the container's command ever ran. */
  readonly hasStarted: boolean;
  /** For a restarted container, a date between its last two runs. */
  readonly restartedAt: number | undefined;
  readonly pid: number;
  readonly imageId?: string | undefined;
  readonly exitCode: number;
  readonly isOutOfMemory: boolean;
  readonly ips: readonly string[];
  /** The reason why the container could not be started. */
  readonly problem: string;
}

const inspectedSchema = z.object({
  Image: z.string().optional(),
  Config: z.object({ Labels: z.record(z.string(), z.string()).nullish() }).nullish(),
  State: z.object({
    Running: z.boolean(),
    StartedAt: z.string(),
    FinishedAt: z.string(),
    Pid: z.number(),
    ExitCode: z.number(),
    OOMKilled: z.boolean(),
    Error: z.string(),
  }),
  NetworkSettings: z
    .object({ Networks: z.record(z.string(), z.object({ IPAddress: z.string().optional() })).nullish() })
    .nullish(),
});
const zeroTime = "0001-01-01T00:00:00Z";
const pollMs = 200;
const engineRetryMs = 1_000;
const responseTimeoutMs = 10_000;
const dayMs = 86_400_000;
const lastLinesMs = 2_000;

/**
 * Runs `docker inspect`, retrying until Docker responds. Undefined if the container does not exist or the signal
 * aborts.
 */
async function inspectContainer(
  task: AgentTask,
  engine: DockerEngine,
  signal: AbortSignal,
): Promise<InspectedContainer | undefined> {
  const name = containerName(task.containerId);
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const result = await inspect(engine, "container", name, { signal, timeoutMs: responseTimeoutMs });
    try {
      if (result.exitCode === 0) return parseInspected(result.stdout);
    } catch {
      // The error is not logged, because it may quote the container's variables.
    }
    if (signal.aborted || /no such container/i.test(result.stderr)) return undefined;
    if (isFirst)
      engine.around.log(
        `the Docker daemon is not responding; retrying: ${firstLine(result.stderr) || "invalid response"}`,
      );
    await pause(engineRetryMs, signal);
  }
  return undefined;
}

/** Parses the JSON of `docker container inspect`. */
export function parseInspected(json: string): InspectedContainer {
  const { Image, Config, State, NetworkSettings } = inspectedSchema.parse(parseJson(json));
  const [started, finished] = [Date.parse(State.StartedAt), Date.parse(State.FinishedAt)];
  return {
    isRunning: State.Running,
    hasStarted: State.StartedAt !== zeroTime,
    // Use the midpoint between the two runs, because Docker's log timestamps can fall slightly before a run's start or
    // after its end.
    restartedAt: finished > 0 && finished < started ? (finished + started) / 2 : undefined,
    pid: State.Pid,
    imageId: parseKeptLabel(Config?.Labels?.[keptLabel])?.image ?? Image,
    exitCode: State.ExitCode,
    isOutOfMemory: State.OOMKilled,
    ips: Object.values(NetworkSettings?.Networks ?? {})
      .map(({ IPAddress = "" }) => IPAddress)
      .filter((ip) => isIP(ip) !== 0),
    problem: State.Error.replaceAll("\n", " ").trim(),
  };
}

/** Resolves when the container is running. Undefined if the signal aborts first. */
export async function awaitContainerStart(
  task: AgentTask,
  engine: DockerEngine,
  signal: AbortSignal,
): Promise<StartedContainer | undefined> {
  while (!signal.aborted) {
    const since = systemClock.now();
    const found = await inspectContainer(task, engine, signal);
    if (found?.isRunning === true) {
      const ips = found.ips.length === 0 ? [engine.around.ip] : found.ips;
      return {
        container_id: { value: task.containerId },
        network_infos: [{ ip_addresses: ips.map((ip_address) => ({ protocol: "IPv4", ip_address })) }],
        executor_pid: found.pid,
        image: await imageOf(task, found.imageId, engine, signal),
      };
    }
    await awaitStartEvent(engine, containerName(task.containerId), { since, signal });
  }
  return undefined;
}

/**
 * Returns the ID and digest of the task's image. An image has a digest for each repository that it was pulled from or
 * pushed to, so pick the one for the task's repository.
 */
async function imageOf(
  task: AgentTask,
  id: string | undefined,
  client: DockerClient,
  signal: AbortSignal,
): Promise<TaskImage | undefined> {
  if (id === undefined) return undefined;
  const name = task.info.container?.docker?.image ?? "";
  if (name.includes("@")) return { id, digest: imageVersionOf(name)?.slice(1) };
  const image = await inspectImage(client, id, { signal, timeoutMs: responseTimeoutMs }).catch(
    () => undefined,
  );
  return { id, digest: digestOf(name, image?.digests ?? []) };
}

/** Waits for the container to exit and returns its final state. Meanwhile, copies its output to the task's logs. */
export async function awaitContainerExit(
  task: AgentTask,
  engine: DockerEngine,
  signal: AbortSignal,
): Promise<InspectedContainer | undefined> {
  const name = containerName(task.containerId);
  for (;;) {
    const found = await inspectContainer(task, engine, signal);
    if (found?.isRunning !== true || signal.aborted) return found;
    if (task.kill?.hard === true) await runTool(engine.docker, ["kill", name], { signal });
    const logs = await followLogs(task, engine, found.restartedAt);
    await runTool(engine.docker, ["wait", name], { signal, timeoutMs: dayMs });
    if (!signal.aborted && logs.exitCode === null) await waitAtMost(lastLinesMs, once(logs, "exit"));
    logs.kill();
    await pause(pollMs, signal);
  }
}

/**
 * Appends the container's output to the task's logs, starting at the time when the logs were last written. Starts at
 * `restartedAt` if that is later, because file times are coarse and can precede Docker's timestamp of the last line.
 */
async function followLogs(
  task: AgentTask,
  { docker, around }: DockerEngine,
  restartedAt = 0,
): Promise<ChildProcess> {
  const runDirectory = around.runDirectory(task.containerId);
  await awaitLogsFlushed(runDirectory);
  const written = await Promise.all(
    ["stdout", "stderr"].map((name) => lastWritten(join(runDirectory, name))),
  );
  const place = { runDirectory, sandbox: task.directory, account: undefined, limits: around.logLimits };
  const [stdout, stderr] = await openTaskLogs(place);
  await using _stdout = stdout;
  await using _stderr = stderr;
  const since = String(Math.max(restartedAt, ...written) / 1000);
  await throttleSpawn();
  const child = spawn(docker, ["logs", "-f", "--since", since, containerName(task.containerId)], {
    stdio: ["ignore", stdout.fd, stderr.fd],
  });
  // If the client fails, the container keeps running. Only its output from that period is lost.
  child.on("error", () => undefined);
  return child;
}

const lastWritten = (path: string): Promise<number> =>
  stat(path).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0,
  );

/**
 * Stops this agent's containers that belong to no known task, and removes them unless their files are kept. A previous
 * agent process left them behind.
 */
export async function removeOrphans(
  { docker, around }: DockerEngine,
  owner: string,
  isKnown: (containerId: string) => boolean,
  signal: AbortSignal,
): Promise<void> {
  const filter = `label=${ownerLabel}=${owner}`;
  const args = ["ps", "-a", "--no-trunc", "--filter", filter, "--format"];
  let listed = await runTool(docker, [...args, "{{.Names}}"], { signal });
  while (listed.exitCode !== 0 && !signal.aborted) {
    await pause(engineRetryMs, signal);
    listed = await runTool(docker, [...args, "{{.Names}}"], { signal });
  }
  const prefix = containerName("");
  const orphans = listed.stdout
    .split("\n")
    .filter((name) => name.startsWith(prefix) && !isKnown(mainContainerNameOf(name).slice(prefix.length)));
  if (orphans.length === 0 || signal.aborted) return;
  // `docker stop` gives each container its own grace period. If another task needs an orphan's volume, `VolumeFence`
  // removes the orphan without waiting.
  await runTool(docker, ["stop", ...orphans], { signal, timeoutMs: dayMs });
  if (signal.aborted) return;
  const unkept = (await runTool(docker, [...args, nameUnlessKept], { signal })).stdout.split("\n");
  const due = orphans.filter((name) => unkept.includes(name));
  if (due.length === 0) return;
  await runTool(docker, ["rm", "-f", "-v", ...due], { signal });
  around.log(`removed orphaned containers: ${due.join(", ")}`);
}

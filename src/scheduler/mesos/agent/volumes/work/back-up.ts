/** The `backup` step. restic reads a private copy, so that the pause does not depend on the repository's speed. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pause } from "../../../../../base/time/timers.ts";
import { type RequestOf, type ResultOf, sizeTags } from "../../../protocol/volume-work.ts";
import type { AgentTask } from "../../agent-state.ts";
import { type Copy, copyLive, copyRest } from "./copy-volumes.ts";
import { PauseLimitError, whileFrozen } from "./freeze-tasks.ts";
import { hostPathSources } from "./host-paths.ts";
import {
  ErrorWithOutput,
  maxOutputChars,
  measure,
  repositorySetOf,
  type Source,
  sourcesOf,
  tasksOn,
  type WorkContext,
  withRoom,
} from "./work-context.ts";

type Request = RequestOf<"backup">;

const commandTimeoutMs = 6 * 3_600_000;
/** How long to wait for tasks that are starting or stopping. They cannot be frozen. */
const settleTimeoutMs = 60_000;
const settlePollMs = 250;
const withoutPause = "or back up without a copy and a pause with the label PROVISION_BACKUP_PAUSE: off";

export async function backUp(request: Request, context: WorkContext): Promise<ResultOf<"backup">> {
  const { series, tags, maxPauseSeconds } = request;
  const repositories = repositorySetOf(request, context);
  const sources = request.hostPaths
    ? hostPathSources(request.hostPaths.paths, context)
    : sourcesOf(request, context);
  context.report("preparing");
  await repositories.open();
  for (const command of request.commands) await runCommand(command, request, context);
  const size = await measure(
    sources.map(({ path }) => path),
    context,
  );
  const pauseMs =
    maxPauseSeconds === undefined
      ? undefined
      : await withRoom({ bytes: size.bytes, fix: `free some space, ${withoutPause}` }, context, (limited) =>
          copyAtOneInstant({ sources, size, destination: context.directory }, request, limited),
        );
  context.report("uploading");
  const saved = await repositories.backUp({
    cwd: context.directory,
    wrapper: pauseMs === undefined ? mountedUnderTheirNames(sources, context) : undefined,
    mounts: pauseMs === undefined ? new Map(sources.map(({ name, path }) => [name, path])) : undefined,
    paths: sources.map(({ name }) => name),
    series,
    tags: [
      ...tags,
      ...sizeTags(size),
      ...sources.flatMap(({ hostPath }) => (hostPath ? `host-path=${encodeURIComponent(hostPath)}` : [])),
    ],
    onProgress: (fraction) => context.report("uploading", 100 * fraction),
  });
  return { ...saved, pauseMs };
}

async function runCommand(
  { taskId, command }: Request["commands"][number],
  request: Request,
  context: WorkContext,
): Promise<void> {
  const task = tasksOn(request, context).find(({ info }) => info.task_id.value === taskId);
  const framework = task && context.state().frameworks.get(task.frameworkId);
  if (task?.state !== "TASK_RUNNING" || framework === undefined)
    throw new Error(`PROVISION_BACKUP_COMMAND cannot run, because task ${taskId} is not running`);
  let stderr = "";
  const onStderr = (text: string): void => {
    stderr = (stderr + text).slice(-maxOutputChars);
  };
  const limits = { timeoutMs: commandTimeoutMs, signal: context.signal, onStderr };
  const code = await context.containerizer(task.kind)?.check(task, framework, { value: command }, limits);
  context.signal.throwIfAborted();
  if (code === 0) return;
  const ending = code === undefined ? "timed out or was killed" : `exited with status ${code}`;
  throw new ErrorWithOutput(`PROVISION_BACKUP_COMMAND ${ending}`, stderr);
}

const isSteady = ({ state, kill }: AgentTask): boolean => state === "TASK_RUNNING" && kill === undefined;

/** Returns the length of the pause. */
async function copyAtOneInstant(copy: Copy, request: Request, context: WorkContext): Promise<number> {
  const { maxPauseSeconds = 0 } = request;
  context.report("copying");
  const changedSince = await copyLive(copy, context);
  // A task without a process has not touched the volumes yet.
  const writers = (): readonly AgentTask[] => tasksOn(request, context).filter(({ process }) => process);
  const deadline = performance.now() + settleTimeoutMs;
  let pauseMs = 0;
  do {
    const tasks = writers();
    if (tasks.every(isSteady)) {
      const isUndisturbed = (): boolean =>
        tasks.every(isSteady) && writers().every((task) => tasks.includes(task));
      context.report("paused");
      try {
        pauseMs += await whileFrozen({ tasks, limitMs: maxPauseSeconds * 1000 }, context, (frozen) =>
          copyRest(copy, changedSince, frozen),
        );
        if (isUndisturbed()) return tasks.length === 0 ? 0 : Math.round(pauseMs);
      } catch (error) {
        if (error instanceof PauseLimitError)
          throw new Error(
            `copying the last changes took longer than the pause limit of ${maxPauseSeconds} s, so the app was resumed; raise PROVISION_BACKUP_PAUSE, ${withoutPause}`,
          );
        if (isUndisturbed()) throw error;
      }
    }
    await pause(settlePollMs, context.signal);
    context.signal.throwIfAborted();
  } while (performance.now() < deadline);
  throw new Error("the app's tasks keep starting or stopping; check them with provision app show");
}

/** Returns a wrapper that shows each volume under its name, in a private mount namespace. restic cannot rename paths. */
function mountedUnderTheirNames(sources: readonly Source[], { directory }: WorkContext): readonly string[] {
  for (const { name, isFile } of sources)
    if (isFile) writeFileSync(join(directory, name), "");
    else mkdirSync(join(directory, name));
  const script = 'while [ "$1" != -- ]; do mount --bind "$1" "$2"; shift 2; done; shift; exec "$@"';
  const pairs = sources.flatMap(({ name, path }) => [path, join(directory, name)]);
  return ["unshare", "--mount", "sh", "-ec", script, "provision-backup", ...pairs, "--"];
}

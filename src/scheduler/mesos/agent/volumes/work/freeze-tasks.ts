/**
 * Freezes tasks for a limited time. A separate process does it, so that they thaw even if the agent is killed.
 * Containers get SIGSTOP too: if `docker pause` catches a `docker exec` that is starting, such as a health check,
 * `docker unpause` hangs forever.
 */
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { createInterface } from "node:readline";
import { pause } from "../../../../../base/time/timers.ts";
import { freezeGuardName } from "../../../protocol/volume-work.ts";
import type { AgentTask } from "../../agent-state.ts";
import { containerName } from "../../docker/docker-command.ts";
import {
  allPids,
  childrenOf,
  processesWithEnvEntry,
  processGroupOf,
  readProc,
  signalProcess,
  statFields,
} from "../../process/process-table.ts";
import { runTool } from "../../process/run-tool.ts";
import type { WorkContext } from "./work-context.ts";

/** Stops the processes on each line of stdin, and prints a line. It resumes them, last line first, when stdin closes or the time is up. */
const guardScript = `trap '' PIPE TERM INT HUP
timeout -s KILL "$1" cat | {
  pids=
  while read -r ids; do
    pids="$ids $pids"
    kill -STOP $ids
    echo
  done
  [ -z "$pids" ] || kill -CONT $pids || :
}`;

const stopPollMs = 5;

export class PauseLimitError extends Error {}

/** Runs `work` while the tasks are frozen, and returns how long they were. Throws PauseLimitError after `limitMs`. */
export async function whileFrozen(
  { tasks, limitMs }: { readonly tasks: readonly AgentTask[]; readonly limitMs: number },
  context: WorkContext,
  work: (context: WorkContext) => Promise<void>,
): Promise<number> {
  const dockerIds = await dockerIdsOf(tasks, context.docker);
  if (dockerIds.length < tasks.filter(isDocker).length)
    throw new Error("Docker does not report the app's containers");
  const running = (): readonly number[] =>
    processesOf(tasks, dockerIds).filter((pid) =>
      threadsOf(pid).some((thread) => mayWrite(pid, Number(thread))),
    );
  const startedAt = performance.now();
  const args = ["-c", guardScript, freezeGuardName, String(limitMs / 1000)];
  const guard = spawn("/bin/sh", args, { detached: true, stdio: ["pipe", "pipe", "ignore"] });
  const thawed = new AbortController();
  const exit = new Promise<unknown>((resolve) => guard.once("close", resolve).once("error", resolve));
  void exit.then(() => thawed.abort(new Error("the tasks thawed too early")));
  const replies = createInterface(guard.stdout)[Symbol.asyncIterator]();
  guard.stdin.on("error", () => undefined);
  const signal = AbortSignal.any([context.signal, thawed.signal]);
  const checkLimit = (): void => {
    if (performance.now() - startedAt >= limitMs) throw new PauseLimitError();
  };
  for (const task of tasks) task.frozenUntil = Number.POSITIVE_INFINITY;
  try {
    // Each round stops one generation, and the processes that were forked meanwhile.
    for (let pids = running(); pids.length > 0; pids = running()) {
      signal.throwIfAborted();
      guard.stdin.write(`${withoutChildren(pids).join(" ")}\n`);
      await replies.next();
      await pause(stopPollMs);
    }
    await work({ ...context, signal });
    signal.throwIfAborted();
    checkLimit();
  } catch (error) {
    checkLimit();
    throw error;
  } finally {
    guard.stdin.end();
    if ((await exit) !== 0) await thawTasks(tasks, context.docker);
    for (const task of tasks) task.frozenUntil = performance.now();
  }
  return performance.now() - startedAt;
}

/** Thaws tasks whose guard process may have failed. Harmless if they are not frozen. */
export async function thawTasks(tasks: readonly AgentTask[], docker: string): Promise<void> {
  const pids = processesOf(tasks, await dockerIdsOf(tasks, docker));
  for (const pid of pids.toReversed()) signalProcess(pid, "SIGCONT");
}

/** A parent must not see its child stopped: `su` would stop itself afterwards, and a shell would suspend the job. */
function withoutChildren(pids: readonly number[]): readonly number[] {
  const all = new Set(pids);
  return pids.filter((pid) => !all.has(Number(statFields(pid)?.[1])));
}

const isDocker = ({ kind }: AgentTask): boolean => kind === "docker";

/** Returns Docker's IDs of the tasks' containers, which name their cgroups. Leaves out those that Docker does not report. */
async function dockerIdsOf(tasks: readonly AgentTask[], docker: string): Promise<readonly string[]> {
  const names = tasks.filter(isDocker).map(({ containerId }) => containerName(containerId));
  if (names.length === 0) return [];
  const { stdout } = await runTool(docker, ["inspect", "--type=container", "--format={{.Id}}", ...names]);
  return stdout.match(/^[\da-f]{64}$/gm) ?? [];
}

/** Returns the processes in the containers and of the command tasks, including those that have left their process group. */
function processesOf(all: readonly AgentTask[], dockerIds: readonly string[]): readonly number[] {
  const tasks = all.filter(({ kind }) => kind === "command");
  const marks = tasks.map(({ containerId }) => `MESOS_CONTAINER_NAME=${containerName(containerId)}`);
  const found = new Set(processesWithEnvEntry(new Set(marks)));
  for (const pid of allPids().map(Number)) {
    const [group, cgroups] = [processGroupOf(pid), readProc(`/proc/${pid}/cgroup`)];
    if (
      dockerIds.some((id) => cgroups?.includes(id)) ||
      tasks.some((task) => group === (task.process?.pid ?? -1) || cgroups?.includes(`/${task.containerId}\n`))
    )
      found.add(pid);
  }
  // Iterating over a Set also visits the entries added during the loop.
  for (const pid of found) for (const child of childrenOf(pid)) found.add(child);
  return [...found];
}

/** A parent that waits in vfork for a stopped child never stops, but cannot write either. */
function mayWrite(pid: number, thread: number): boolean {
  const state = statFields(thread)?.[0] ?? "X";
  const waitsIn = state === "D" ? readProc(`/proc/${pid}/task/${thread}/wchan`) : undefined;
  return !"TtZX".includes(state) && !/fork|clone/.test(waitsIn ?? "");
}

function threadsOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

/** The `verify` step: restores a snapshot to scratch volumes, and starts a task on them that Mesos does not know. */

import { randomUUID } from "node:crypto";
import { renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { makeDirectory } from "../../../../../base/files/make-directory.ts";
import { pause } from "../../../../../base/time/timers.ts";
import { minUptimeMs } from "../../../protocol/running-mark.ts";
import { withoutSecretValues } from "../../../protocol/task-secrets.ts";
import { type RequestOf, scratchRole } from "../../../protocol/volume-work.ts";
import type { AgentTask } from "../../agent-state.ts";
import type { Containerizer } from "../../containers/containerizer.ts";
import { containerName } from "../../docker/docker-command.ts";
import type { ContainerOutcome } from "../../events.ts";
import { checkTimesOf } from "../../health/health-check.ts";
import { runTool } from "../../process/run-tool.ts";
import { requireCopy } from "../volume-store.ts";
import { fetchSnapshot } from "./fetch-snapshot.ts";
import { ErrorWithOutput, maxOutputChars, type WorkContext } from "./work-context.ts";

type Trial = NonNullable<RequestOf<"verify">["trial"]>;

const firstRetryMs = 250;
const maxRetryMs = 5_000;

export async function verifySnapshot(request: RequestOf<"verify">, context: WorkContext): Promise<void> {
  const { store, directory } = context;
  await fetchSnapshot(request, context);
  const pathOf = (id: string): string => store.dataPath({ role: scratchRole, id });
  try {
    for (const { name, id } of request.volumes) {
      makeDirectory(dirname(pathOf(id)), 0o700);
      renameSync(requireCopy(join(directory, name)), pathOf(id));
    }
    context.report("checking");
    if (request.trial !== undefined) await runTrial(request.trial, context);
  } finally {
    for (const { id } of request.volumes) store.discard(dirname(pathOf(id)));
  }
}

async function runTrial(trial: Trial, context: WorkContext): Promise<void> {
  const containerizer = context.containerizer("docker");
  if (containerizer === undefined) throw new Error("this agent runs no Docker tasks");
  const task = trialTask(trial, context);
  const [started, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<ContainerOutcome>()];
  const exited = new AbortController();
  const signal = AbortSignal.any([context.signal, exited.signal]);
  signal.addEventListener("abort", () => started.resolve());
  context.signal.throwIfAborted();
  context.trials.add(task);
  containerizer.start(task, trial.framework, {
    pulling: () => undefined,
    spawned: (process) => Object.assign(task, { process }),
    started: () => started.resolve(),
    ended: (outcome) => {
      ended.resolve(outcome);
      exited.abort();
    },
  });
  try {
    await started.promise;
    const failure = await checkTrial({ ...trial, containerizer, running: task }, signal);
    context.signal.throwIfAborted();
    const problem = exited.signal.aborted ? describeExit(await ended.promise) : failure;
    if (problem === undefined) return;
    const logs = await runTool(context.docker, ["logs", "--tail=10", containerName(task.containerId)]);
    const output = logs.exitCode === 0 ? `${logs.stdout}${logs.stderr}`.slice(-maxOutputChars) : "";
    throw new ErrorWithOutput(`on the restored data and without a network, ${problem}`, output);
  } finally {
    containerizer.stop(task, true, 0);
    await runTool(context.docker, ["rm", "-f", "-v", containerName(task.containerId)]);
    // A containerizer that has been closed reports no exit.
    await Promise.race([ended.promise, pause(maxRetryMs, exited.signal)]);
    context.trials.delete(task);
    rmSync(context.runDirectory(task.containerId), { recursive: true, force: true });
  }
}

/** Repeats the check until it passes or its grace period is over. Returns the problem, if any. */
async function checkTrial(
  { task, framework, containerizer, running }: Trial & { containerizer: Containerizer; running: AgentTask },
  signal: AbortSignal,
): Promise<string | undefined> {
  const check = task.health_check;
  if (check?.command === undefined) {
    await pause(minUptimeMs, signal);
    if ((await containerizer.isRunning?.(running, signal)) !== false) return undefined;
    // The report of the exit says more.
    await pause(maxRetryMs, signal);
    return "the app stopped running";
  }
  const { graceMs, timeoutMs } = checkTimesOf(check);
  const deadline = performance.now() + graceMs;
  for (let waitMs = firstRetryMs; !signal.aborted; waitMs = Math.min(maxRetryMs, 2 * waitMs)) {
    const code = await containerizer.check(running, framework, check.command, { timeoutMs, signal });
    if (code === 0) break;
    if (performance.now() >= deadline)
      return `the check ${code === undefined ? "timed out" : `exited with status ${code}`}`;
    await pause(waitMs, signal);
  }
  return undefined;
}

const describeExit = ({ problem, exitCode, signal }: ContainerOutcome): string =>
  `the app ${problem === undefined ? `exited (${signal ?? `status ${exitCode}`})` : `failed: ${problem.slice(0, 500)}`}`;

const trialTask = ({ task, framework }: Trial, { temporary }: WorkContext): AgentTask => ({
  frameworkId: framework.id?.value ?? "",
  info: withoutSecretValues(task),
  infoWithSecrets: task,
  kind: "docker",
  containerId: randomUUID(),
  directory: join(temporary, "runs", "sandbox"),
  launchedAt: 0,
  state: "TASK_STARTING",
  statuses: [],
  unacknowledged: [],
  process: undefined,
  retryAt: 0,
  retryMs: 0,
  kill: undefined,
  healthy: undefined,
});

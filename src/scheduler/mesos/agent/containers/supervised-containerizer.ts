/**
 * The lifecycle of every container: prepare, spawn, checkpoint, start and watch. `ContainerDriver` implements the steps
 * that differ between command and Docker tasks.
 */

import type { JsonObject } from "../../../../base/data/json.ts";
import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import { waitAtMost } from "../../../../base/time/timers.ts";
import type { FrameworkInfo } from "../../protocol/framework.ts";
import { reportsOwnExit } from "../../protocol/own-exit-label.ts";
import { agentRestartedReason, type CommandInfo } from "../../protocol/task.ts";
import type { Log } from "../../shared/coordination.ts";
import type { AgentTask } from "../agent-state.ts";
import type { ImageFiles } from "../docker/image-files.ts";
import type { ContainerOutcome } from "../events.ts";
import { type CheckCommand, type CheckLimits, runCheck } from "../health/run-check.ts";
import { FairSemaphore } from "../process/fair-semaphore.ts";
import { isAlive } from "../process/process-table.ts";
import {
  type Exit,
  readExitStatus,
  type Supervised,
  type SupervisedCommand,
  supervise,
  waitUntilGone,
} from "../process/supervisor.ts";
import { awaitLogsFlushed } from "../sandbox/task-logs.ts";
import type { Containerizer, ContainerObserver, StartedContainer } from "./containerizer.ts";

export interface PrepareOptions {
  readonly task: AgentTask;
  readonly framework: FrameworkInfo;
  readonly signal: AbortSignal;
  readonly onPull: ContainerObserver["pulling"];
  readonly onAddress?: ContainerObserver["addressed"];
  /**
   * Set for a task with secrets: a private tmpfs directory for files that contain a secret, and the task's registry
   * credentials.
   */
  readonly secrets?: {
    readonly directory: string;
    readonly logins: JsonObject | undefined;
    /** True if the command or the Docker parameters contain a secret. */
    readonly isInArguments: boolean;
  };
}

export interface PreparedCommand extends SupervisedCommand {
  /** Set for Docker tasks. */
  readonly image?: ImageFiles;
  /** The last step of the preparation, for work that needs the task's mounts to be ready. Returns the command to run. */
  readonly finish?: (() => Promise<SupervisedCommand>) | undefined;
}

export interface ContainerDriver {
  /** Does the work that can be slow or fail: creates the sandbox, fetches URIs and pulls the image. */
  prepare(preparation: PrepareOptions): Promise<PreparedCommand>;
  /** Applies the task's limits. Called after the supervisor is spawned and before it starts the command. */
  confine(task: AgentTask, pid: number): void;
  readonly resize?: Containerizer["resize"];
  /** By default, a task runs as long as its supervisor does. */
  readonly isRunning?: Containerizer["isRunning"];
  /** Resolves when the container is running. Undefined if it exited first. Never rejects. */
  awaitStart(task: AgentTask, signal: AbortSignal): Promise<StartedContainer | undefined>;
  /** Called if the supervisor is gone and left no exit status. Waits for whatever remains of the task to exit. */
  salvage(task: AgentTask, signal: AbortSignal): Promise<ContainerOutcome>;
  stop(task: AgentTask, hard: boolean, graceMs: number): void;
  /** Describes how to run a command in the task's context. */
  beside(task: AgentTask, framework: FrameworkInfo, command: CommandInfo): CheckCommand;
  /** Finds the cause of an exit, such as an OOM kill or a container that could not be created. */
  explain(task: AgentTask, exit: Exit, signal: AbortSignal): Promise<ContainerOutcome>;
  /** True if the task ended without being stopped from outside. Never rejects. */
  hasExitedByItself(task: AgentTask, signal: AbortSignal): Promise<boolean>;
  /** Cleans up after the task, however it ended. */
  tidy(task: AgentTask): void;
  /** Stops background work when the agent stops. */
  close?(): void;
  runDirectory(containerId: string): string;
  /** Returns extra context for a failed task, such as a full disk or the agent's reason for killing it. Never rejects. */
  remark(task: AgentTask): Promise<string | undefined>;
  readonly log: Log;
}

/**
 * Limits concurrent starts, because each start spawns about six processes and an app may request a thousand tasks at
 * once.
 */
const maxConcurrentStarts = 4;
/** A start that hangs, for example on a volume, blocks the others for at most this long. */
const maxStartWaitMs = 5_000;

interface ContainerLifecycle {
  readonly watching: AbortController;
  readonly preparing: AbortController;
  /** Set while the container is being created. */
  isStarting?: boolean;
  deferredStop?: () => void;
}

export class SupervisedContainerizer implements Containerizer {
  readonly #driver: ContainerDriver;
  readonly #lifecycles = new Map<string, ContainerLifecycle>();
  readonly #starts = new FairSemaphore(maxConcurrentStarts);
  #isClosed = false;

  constructor(driver: ContainerDriver) {
    this.#driver = driver;
  }

  start(task: AgentTask, framework: FrameworkInfo, observer: ContainerObserver): void {
    this.#follow(task, observer, (lifecycle) => this.#run(task, framework, observer, lifecycle));
  }

  recover(task: AgentTask, observer: ContainerObserver): void {
    this.#follow(task, observer, (lifecycle) => this.#resume(task, observer, lifecycle));
  }

  stop(task: AgentTask, hard: boolean, graceMs: number): void {
    const lifecycle = this.#lifecycles.get(task.containerId);
    lifecycle?.preparing.abort();
    if (task.process === undefined) return;
    const stop = (): void => this.#driver.stop(task, hard, graceMs);
    // Docker drops a stop signal for a container that does not run yet.
    if (!hard && lifecycle?.isStarting === true) lifecycle.deferredStop = stop;
    else stop();
  }

  async check(
    task: AgentTask,
    framework: FrameworkInfo,
    command: CommandInfo,
    limits: CheckLimits,
  ): Promise<number | undefined> {
    return await runCheck(this.#driver.beside(task, framework, command), limits);
  }

  beside(task: AgentTask, framework: FrameworkInfo, command: CommandInfo): CheckCommand {
    return this.#driver.beside(task, framework, command);
  }

  async isRunning(task: AgentTask, signal: AbortSignal): Promise<boolean> {
    return (
      (await this.#driver.isRunning?.(task, signal)) ?? (task.process !== undefined && isAlive(task.process))
    );
  }

  async resize(task: AgentTask, memMb: number): Promise<void> {
    await this.#driver.resize?.(task, memMb);
  }

  close(): void {
    this.#isClosed = true;
    this.#driver.close?.();
    for (const { watching, preparing } of this.#lifecycles.values()) {
      preparing.abort();
      watching.abort();
    }
  }

  #follow(
    task: AgentTask,
    observer: ContainerObserver,
    run: (lifecycle: ContainerLifecycle) => Promise<ContainerOutcome>,
  ): void {
    const course = { watching: new AbortController(), preparing: new AbortController() };
    this.#lifecycles.set(task.containerId, course);
    void run(course)
      .then((ending) => this.#markInterruption(task, ending, course))
      .catch((error: unknown) => endingOf(error, course))
      .then((ending) => {
        // Stop waiting for the container to start.
        course.watching.abort();
        return this.#end(task, observer, ending);
      });
  }

  async #markInterruption(
    task: AgentTask,
    ending: ContainerOutcome,
    { watching }: ContainerLifecycle,
  ): Promise<ContainerOutcome> {
    // An OOM kill rules nothing out, because Docker also reports one that the task survived.
    const hasRun = ending.reason === undefined || ending.reason === "REASON_CONTAINER_LIMITATION_MEMORY";
    if (!reportsOwnExit(task.info) || !hasRun || task.kill !== undefined || this.#isClosed) return ending;
    return { ...ending, isInterrupted: !(await this.#driver.hasExitedByItself(task, watching.signal)) };
  }

  /** Cleans up and reports the end of the task. A failed cleanup does not prevent the report. */
  async #end(task: AgentTask, observer: ContainerObserver, ending: ContainerOutcome): Promise<void> {
    this.#lifecycles.delete(task.containerId);
    if (this.#isClosed) return;
    try {
      this.#driver.tidy(task);
      await awaitLogsFlushed(this.#driver.runDirectory(task.containerId));
    } catch (error) {
      this.#driver.log(`cleanup of task ${task.info.task_id.value} failed: ${String(error)}`);
    }
    const remark = ending.exitCode === 0 ? undefined : await this.#driver.remark(task);
    if (!this.#isClosed) observer.ended({ ...ending, remark });
  }

  async #run(
    task: AgentTask,
    framework: FrameworkInfo,
    observer: ContainerObserver,
    lifecycle: ContainerLifecycle,
  ): Promise<ContainerOutcome> {
    const { signal } = lifecycle.preparing;
    const { pulling: onPull, addressed: onAddress } = observer;
    const prepared = await this.#driver.prepare({ task, framework, signal, onPull, onAddress });
    const command = prepared.finish === undefined ? prepared : await prepared.finish();
    signal.throwIfAborted();
    const supervised = await this.#starts.pass(task.frameworkId, task.info.name, async () => {
      signal.throwIfAborted();
      const begun = await this.#spawn(task, observer, { command, signal });
      const started = this.#reportStart(task, observer, lifecycle);
      await waitAtMost(maxStartWaitMs, Promise.race([started, begun.gone]));
      return begun;
    });
    await supervised.gone;
    const exit = await readExitStatus(this.#driver.runDirectory(task.containerId));
    return await this.#explain(task, exit ?? { signal: "Killed" }, lifecycle);
  }

  async #spawn(
    task: AgentTask,
    observer: ContainerObserver,
    { command, signal }: { readonly command: SupervisedCommand; readonly signal: AbortSignal },
  ): Promise<Supervised> {
    const supervised = await supervise(command);
    try {
      signal.throwIfAborted();
      observer.spawned(supervised.process);
      this.#driver.confine(task, supervised.process.pid);
    } catch (error) {
      supervised.cancel();
      throw error;
    }
    supervised.go();
    return supervised;
  }

  /**
   * Resumes watching a task after an agent restart. A task without a checkpointed process was never allowed to start,
   * so it fails.
   */
  async #resume(
    task: AgentTask,
    observer: ContainerObserver,
    lifecycle: ContainerLifecycle,
  ): Promise<ContainerOutcome> {
    if (task.process === undefined)
      return { problem: "The agent restarted before the task had started", reason: agentRestartedReason };
    if (task.state !== "TASK_RUNNING" && task.state !== "TASK_KILLING")
      void this.#reportStart(task, observer, lifecycle);
    await waitUntilGone(task.process, lifecycle.watching.signal);
    const exit = await readExitStatus(this.#driver.runDirectory(task.containerId));
    if (exit === undefined) return await this.#driver.salvage(task, lifecycle.watching.signal);
    return await this.#explain(task, exit, lifecycle);
  }

  /**
   * Asks the driver why the task exited. Skipped if the agent has stopped, because the next agent process then
   * determines the outcome.
   */
  async #explain(task: AgentTask, exit: Exit, lifecycle: ContainerLifecycle): Promise<ContainerOutcome> {
    return this.#isClosed ? exit : await this.#driver.explain(task, exit, lifecycle.watching.signal);
  }

  async #reportStart(
    task: AgentTask,
    observer: ContainerObserver,
    lifecycle: ContainerLifecycle,
  ): Promise<void> {
    lifecycle.isStarting = true;
    const status = await this.#driver.awaitStart(task, lifecycle.watching.signal);
    lifecycle.isStarting = false;
    if (status === undefined || this.#lifecycles.get(task.containerId) !== lifecycle) return;
    const { image, ...containerStatus } = status;
    observer.started(containerStatus, image);
    lifecycle.deferredStop?.();
  }
}

function endingOf(error: unknown, lifecycle: ContainerLifecycle): ContainerOutcome {
  if (lifecycle.preparing.signal.aborted) return { problem: "Killed before it was started" };
  return { problem: systemErrorDescription(error), reason: "REASON_CONTAINER_LAUNCH_FAILED" };
}

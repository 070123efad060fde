/** Performs the actions that the agent's `decide` returns: checkpoints, containers, messages and timers. */

import { randomUUID } from "node:crypto";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { type Clock, momentOf } from "../../../base/time/clock.ts";
import { pause, startInterval, type Timer } from "../../../base/time/timers.ts";
import { FairQueue } from "../../fair-queue.ts";
import type { HostTls } from "../../host-tls.ts";
import { probe } from "../../http/client/probe.ts";
import type { AgentInfo } from "../protocol/agent-link.ts";
import { halfMadeText } from "../protocol/database-init.ts";
import type { FrameworkInfo } from "../protocol/framework.ts";
import type { MasterInfo } from "../protocol/master-info.ts";
import { labelledPortStates } from "../protocol/port-states.ts";
import { isTerminal, type TaskStatus } from "../protocol/task.ts";
import { id } from "../protocol/wire.ts";
import { BufferedStream } from "../shared/buffered-stream.ts";
import type { LeaderSource, Log } from "../shared/coordination.ts";
import {
  type AgentSettings,
  type AgentState,
  type AgentTask,
  describeTask,
  isExecutor,
  newAgentState,
  recordKeyOf,
} from "./agent-state.ts";
import {
  type Containerizer,
  type ContainerObserver,
  missingContainerizer,
} from "./containers/containerizer.ts";
import { decide } from "./decide.ts";
import type { AgentAction, AgentEvent, SubscribeCall, TaskStartEvent } from "./events.ts";
import { RunningConfirmer } from "./health/confirm-running.ts";
import { checkHealth, healthCheckOf } from "./health/health-check.ts";
import { watchedPortsOf, watchPorts } from "./health/watch-ports.ts";
import { ioCounters } from "./io-counters.ts";
import { MasterLink } from "./link/master-link.ts";
import { registrationOf } from "./link/registration.ts";
import { sandboxPath } from "./sandbox/sandbox.ts";
import type { AgentIdentity, Checkpoint, RecoveredState } from "./tasks/checkpoint.ts";
import { PendingWrites } from "./tasks/pending-writes.ts";
import { InitWatch } from "./volumes/init-watch.ts";
import { VolumeStore } from "./volumes/volume-store.ts";

export interface AgentDaemonOptions {
  readonly info: AgentInfo;
  readonly workDir: string;
  readonly settings: AgentSettings;
  readonly checkpoint: Checkpoint;
  readonly identity: Omit<AgentIdentity, "agentId">;
  readonly containerizers: Readonly<Partial<Record<AgentTask["kind"], Containerizer>>>;
  readonly leaders: LeaderSource;
  readonly tls?: HostTls | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly firstBackoffMs: number;
}

const tickMs = 500;
/**
 * After starting a task, the agent pauses for this multiple of the time that the start took. The pause lets earlier
 * tasks make progress, and limits how many tasks are starting at once.
 */
const pauseFactorPerStart = 3;
/**
 * Limits the command checks of one app to 50 per second in total. Each check spawns processes, which delays the start
 * of other apps' tasks.
 */
const checkIntervalMsPerTask = 20;

export class AgentDaemon {
  readonly state: AgentState;
  readonly startedAt: number;
  master: MasterInfo | undefined;
  readonly #options: AgentDaemonOptions;
  readonly #link: MasterLink;
  readonly #pending: AgentEvent[] = [];
  readonly #checks = new Map<string, AbortController>();
  readonly #portWatches = new Map<string, AbortController>();
  readonly #inits = new Map<AgentTask, InitWatch>();
  readonly #volumes: VolumeStore;
  readonly #pendingWrites: PendingWrites;
  readonly #startQueue = new FairQueue<TaskStartEvent>();
  readonly #executorStreams = new Map<string, BufferedStream>();
  readonly #confirmer = new RunningConfirmer({
    isRunning: async (task, signal) => (await this.#containerizerOf(task).isRunning?.(task, signal)) ?? true,
    onConfirmed: (task, mark) =>
      this.tell({ is: "running", key: recordKeyOf(task), containerId: task.containerId, mark }),
  });
  #isBusy = false;
  #isStartingTasks = false;
  #isStopped = false;
  #timer: Timer | undefined;

  constructor(options: AgentDaemonOptions) {
    this.#options = options;
    this.#pendingWrites = new PendingWrites(options.log);
    this.#volumes = new VolumeStore(options.workDir);
    this.startedAt = options.clock.now();
    this.state = newAgentState(options.settings);
    this.#link = new MasterLink({
      leaders: options.leaders,
      tls: options.tls?.masters,
      log: options.log,
      firstBackoffMs: options.firstBackoffMs,
      hello: (boot, attempt) => registrationOf(this.state, options.info, boot, attempt),
      onLinked: (session, master) => {
        this.master = master;
        this.tell({ is: "linked", session });
      },
      onUnlinked: (session) => this.tell({ is: "unlinked", session }),
      onCommand: (session, command) => this.tell({ is: "command", session, command }),
    });
  }

  /** Recovers the tasks of the previous agent process, then connects to the leading master. */
  start(recovered: RecoveredState): void {
    const { state } = this;
    state.agentId = recovered.identity?.agentId;
    state.reserved = recovered.reserved ?? state.reserved;
    for (const info of recovered.frameworks) state.frameworks.set(info.id?.value ?? "", info);
    for (const task of recovered.tasks) {
      if (isExecutor(task)) state.executors.set(recordKeyOf(task), task);
      else state.tasks.set(recordKeyOf(task), task);
      if (isTerminal(task.state) || task.assignment !== undefined) continue;
      const init = InitWatch.afterRestart(task, this.#volumes, this.#options.log);
      if (init !== undefined) this.#inits.set(task, init);
      this.#containerizerOf(task).recover(task, this.#observe(task));
      if (task.state !== "TASK_RUNNING") continue;
      this.#startHealthCheck(task, task.statuses.at(-1)?.container_status);
      this.#startPortWatch(task, task.statuses.at(-1)?.container_status);
      this.#confirmer.watchStart(task);
    }
    this.tell({ is: "recovered" });
    ioCounters.recoverySeconds = process.uptime();
    this.#options.log(`recovered ${state.tasks.size} tasks`);
    this.#timer = startInterval(tickMs, () => {
      this.#pendingWrites.retry();
      for (const task of this.#inits.keys()) if (task.state === "TASK_RUNNING") this.#pollInit(task);
      this.tell({ is: "tick" });
    });
    this.#link.start();
  }

  /** Stops the agent. Its tasks keep running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.stop();
    this.#confirmer.stop();
    for (const checking of [...this.#checks.values(), ...this.#portWatches.values()]) checking.abort();
    for (const events of this.#executorStreams.values()) events.end();
    await this.#link.stop();
    for (const containerizer of Object.values(this.#options.containerizers)) containerizer?.close();
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Returns the executor's events, starting with SUBSCRIBED. */
  subscribeExecutor(call: SubscribeCall): BufferedStream {
    const stream = randomUUID();
    const events = new BufferedStream(() => {
      this.#executorStreams.delete(stream);
      this.tell({ is: "executor-disconnected", stream });
    });
    this.#executorStreams.set(stream, events);
    const { hostname, port, resources, attributes } = this.#options.info;
    const agentInfo = { id: id(this.state.agentId ?? ""), hostname, port, resources, attributes };
    this.tell({ is: "executor-subscribe", call, stream, agentInfo });
    return events;
  }

  isBackedUp(frameworkId: string): boolean {
    return this.#link.isBackedUp(frameworkId);
  }

  tell(event: AgentEvent): void {
    this.#pending.push(event);
    if (this.#isBusy) return;
    this.#isBusy = true;
    for (let next = this.#pending.shift(); next !== undefined; next = this.#pending.shift())
      this.#handleEvent(next);
    this.#isBusy = false;
  }

  /** Handles one event. Never throws, so a failure with one task or command does not affect the others. */
  #handleEvent(event: AgentEvent): void {
    const { clock, workDir, log } = this.#options;
    try {
      const actions = decide(this.state, event, {
        ...momentOf(clock),
        newUuid: randomUUID,
        directoryOf: (frameworkId, taskId, containerId) =>
          sandboxPath({ workDir, agentId: this.state.agentId ?? "", frameworkId, taskId, containerId }),
      });
      for (const action of actions) this.#performAction(action);
    } catch (error) {
      log(
        `internal error while handling ${event.is}: ${error instanceof Error ? error.stack : String(error)}`,
      );
      // Register again, so that the master learns the outcome of the command that failed.
      if (event.is === "command") this.#link.relink();
    }
  }

  #performAction(action: AgentAction): void {
    const { checkpoint, identity, log } = this.#options;
    switch (action.do) {
      case "keep-agent-id":
        this.#pendingWrites.attempt("the agent's id", () =>
          checkpoint.keepIdentity({ ...identity, agentId: action.agentId }),
        );
        return;
      case "keep-framework":
        this.#pendingWrites.attempt(frameworkName(action.info.id?.value), () =>
          checkpoint.keepFramework(action.info),
        );
        return;
      case "forget-framework":
        this.#pendingWrites.attempt(frameworkName(action.frameworkId), () =>
          checkpoint.forgetFramework(action.frameworkId),
        );
        return;
      case "keep-task":
        this.#pendingWrites.attempt(describeTask(action.task), () => checkpoint.keepTask(action.task));
        return;
      case "forget-task":
        this.#pendingWrites.attempt(describeTask(action.task), () => checkpoint.forgetTask(action.task));
        return;
      case "line-up": {
        const { frameworkId, info, containerId } = action.task;
        this.#startQueue.push(frameworkId, info.name, {
          is: "turn",
          key: recordKeyOf(action.task),
          containerId,
        });
        if (!this.#isStartingTasks) void this.#startQueuedTasks();
        return;
      }
      case "start":
        this.#start(action.task, action.framework);
        return;
      case "check-anew":
        this.#stopHealthCheck(action.task);
        this.#startHealthCheck(action.task, action.task.statuses.at(-1)?.container_status);
        return;
      case "confirm-running":
        void this.#confirmer.confirm(action.task, action.mark);
        return;
      case "stop":
        this.#stop(action);
        return;
      case "send":
        this.#link.send(action.session, action.message, action.app);
        return;
      case "keep-reservations":
        this.#saveReservations(action);
        return;
      case "drop-link":
        this.#link.drop(action.why);
        return;
      case "resize":
        void this.#resize(action);
        return;
      case "send-event":
        this.#sendEvent(action);
        return;
      case "end-stream":
        this.#executorStreams.get(action.stream)?.end();
        this.#executorStreams.delete(action.stream);
        return;
      case "relink":
        this.#link.relink();
        return;
      case "log":
        log(action.text);
        return;
    }
  }

  async #resize({ task, memMb }: Extract<AgentAction, { do: "resize" }>): Promise<void> {
    let failure = {};
    try {
      await this.#containerizerOf(task).resize?.(task, memMb);
    } catch (error) {
      failure = { problem: systemErrorDescription(error) };
    }
    if (!this.#isStopped)
      this.tell({ is: "resized", key: recordKeyOf(task), containerId: task.containerId, memMb, ...failure });
  }

  #sendEvent({ stream, event, afterCheckpointOf: task }: Extract<AgentAction, { do: "send-event" }>): void {
    const send = (): void => this.#executorStreams.get(stream)?.send(event);
    if (task === undefined) send();
    else this.#pendingWrites.whenWritten(describeTask(task), send);
  }

  #saveReservations({ reserved, sequence }: Extract<AgentAction, { do: "keep-reservations" }>): void {
    try {
      this.#options.checkpoint.keepReservations(reserved);
      this.tell({ is: "reservations-kept", reserved, sequence });
    } catch (error) {
      this.#link.drop(`cannot checkpoint reservations: ${systemErrorDescription(error)}`);
    }
  }

  async #startQueuedTasks(): Promise<void> {
    this.#isStartingTasks = true;
    let workedMs = 0;
    while (this.#startQueue.size > 0) {
      await pause(pauseFactorPerStart * workedMs);
      const next = this.#startQueue.shift();
      const since = performance.now();
      if (next !== undefined && !this.#isStopped) this.tell(next);
      workedMs = performance.now() - since;
    }
    this.#isStartingTasks = false;
  }

  /** Starts a task only if it is checkpointed. Otherwise a restarted agent would not know about it. */
  #start(task: AgentTask, framework: FrameworkInfo): void {
    const observer = this.#observe(task);
    try {
      this.#assertCheckpointed(frameworkName(framework.id?.value));
      this.#assertCheckpointed(describeTask(task));
      const init = InitWatch.beforeStart(task, this.#volumes, this.#options.log);
      if (init !== undefined) this.#inits.set(task, init);
      this.#containerizerOf(task).start(task, framework, observer);
    } catch (error) {
      observer.ended({ problem: systemErrorDescription(error), reason: "REASON_CONTAINER_LAUNCH_FAILED" });
    }
  }

  #stop({ task, hard, graceMs }: Extract<AgentAction, { do: "stop" }>): void {
    try {
      this.#containerizerOf(task).stop(task, hard, graceMs);
    } catch (error) {
      this.#options.log(`${describeTask(task)} could not be stopped: ${systemErrorDescription(error)}`);
    }
  }

  #assertCheckpointed(name: string): void {
    const why = this.#pendingWrites.lastErrorOf(name);
    if (why !== undefined) throw new Error(`The agent cannot checkpoint the task: ${why}`);
  }

  #containerizerOf(task: AgentTask): Containerizer {
    return this.#options.containerizers[task.kind] ?? missingContainerizer(task.kind);
  }

  #observe(task: AgentTask): ContainerObserver {
    const about = { key: recordKeyOf(task), containerId: task.containerId };
    return {
      pulling: (isUnderWay) => this.tell({ is: "pull", ...about, isUnderWay }),
      addressed: (address) => this.tell({ is: "address", ...about, address }),
      spawned: (process) => {
        this.tell({ is: "process", ...about, process });
        this.#assertCheckpointed(describeTask(task));
      },
      started: (containerStatus, image) => {
        this.#pollInit(task, containerStatus);
        this.tell({ is: "started", ...about, containerStatus, image });
        this.#startHealthCheck(task, containerStatus);
        this.#startPortWatch(task, containerStatus);
        this.#confirmer.watchStart(task);
      },
      ended: (ending) => {
        this.#stopHealthCheck(task);
        this.#portWatches.get(task.containerId)?.abort();
        this.#portWatches.delete(task.containerId);
        const isHalfMade = this.#inits.get(task)?.end() === true;
        this.#inits.delete(task);
        const remark = [ending.remark ?? [], halfMadeText].flat().join("; ");
        this.tell({ is: "ended", ...about, ending: isHalfMade ? { ...ending, remark } : ending });
      },
    };
  }

  /** Reports and returns whether the task is initializing a database. */
  #pollInit(task: AgentTask, containerStatus = task.statuses.at(-1)?.container_status): boolean {
    const init = this.#inits.get(task);
    if (init === undefined) return false;
    const isUnderWay = init.poll(containerStatus?.executor_pid);
    this.tell({ is: "init", key: recordKeyOf(task), containerId: task.containerId, isUnderWay });
    return isUnderWay;
  }

  #countTasksOfApp(name: string): number {
    return [...this.state.tasks.values()].filter(({ info }) => info.name === name).length;
  }

  #startPortWatch(task: AgentTask, containerStatus: TaskStatus["container_status"]): void {
    const watched = watchedPortsOf(task.info, containerStatus);
    if (watched === undefined || this.#portWatches.has(task.containerId)) return;
    const watching = new AbortController();
    this.#portWatches.set(task.containerId, watching);
    watchPorts({
      host: watched.host,
      states: labelledPortStates(task.statuses.at(-1) ?? {}) ?? watched.states,
      probe,
      signal: watching.signal,
      onStates: (states) =>
        this.tell({ is: "ports", key: recordKeyOf(task), containerId: task.containerId, states }),
    }).catch((error: unknown) => this.#options.log(`ports of ${describeTask(task)}: ${String(error)}`));
  }

  #stopHealthCheck({ containerId }: AgentTask): void {
    this.#checks.get(containerId)?.abort();
    this.#checks.delete(containerId);
  }

  #startHealthCheck(task: AgentTask, containerStatus: TaskStatus["container_status"]): void {
    const check = healthCheckOf(task);
    const framework = this.state.frameworks.get(task.frameworkId);
    if (check === undefined || framework === undefined || this.#checks.has(task.containerId)) return;
    const checking = new AbortController();
    this.#checks.set(task.containerId, checking);
    checkHealth({
      task,
      check,
      containerStatus,
      signal: checking.signal,
      isHeld: () => this.#pollInit(task),
      leastPauseMs: () =>
        check.command === undefined ? 0 : checkIntervalMsPerTask * this.#countTasksOfApp(task.info.name),
      run: (command, limits) => this.#containerizerOf(task).check(task, framework, command, limits),
      onFault: (error) =>
        this.#options.log(
          `cannot run the health check of ${describeTask(task)}: ${systemErrorDescription(error)}`,
        ),
      onVerdict: (verdict) =>
        this.tell({ is: "health", key: recordKeyOf(task), containerId: task.containerId, ...verdict }),
    }).catch((error: unknown) =>
      this.#options.log(`health check of ${task.info.task_id.value}: ${String(error)}`),
    );
  }
}

const frameworkName = (frameworkId = ""): string => `framework ${frameworkId}`;

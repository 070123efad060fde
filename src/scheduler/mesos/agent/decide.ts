/**
 * Decides which tasks the agent starts, stops and reports. Does no I/O; time and randomness are passed in.
 *
 * The master sends each launch once. As upstream, a task ID can be reused after its last update is acknowledged. A
 * task's updates are checkpointed before they are sent, sent one at a time, and retried until the framework
 * acknowledges them.
 */

import { isDeepStrictEqual } from "node:util";
import { compact } from "../../../base/data/compact.ts";
import type { AgentCommand } from "../protocol/agent-link.ts";
import { decodeCheckChange } from "../protocol/check-change.ts";
import { initializingLabels, reportsInitializing } from "../protocol/database-init.ts";
import { exitStatusMessage } from "../protocol/exit-messages.ts";
import { hasCapability } from "../protocol/framework.ts";
import { oomKillsLabels, oomKillsMessage } from "../protocol/oom-kills.ts";
import { labelledPortStates, type PortStates, portStatesLabels } from "../protocol/port-states.ts";
import { Resources } from "../protocol/resources.ts";
import { confirmsRunning, decodeMarkRequest, runningMarkLabels } from "../protocol/running-mark.ts";
import { isTerminal, pullMessages, taskKey } from "../protocol/task.ts";
import { imageLabels } from "../protocol/task-image.ts";
import { memoryOvercommitOf, taskLimits } from "../protocol/task-limits.ts";
import { withoutSecretValues } from "../protocol/task-secrets.ts";
import { type AgentState, type AgentTask, isExecutorTask } from "./agent-state.ts";
import type { AgentAction, AgentDecisionStep, AgentEvent, ContainerOutcome } from "./events.ts";
import { handleCall, subscribe, unsubscribe } from "./executors/calls.ts";
import {
  handleExecutorCommand,
  killOnExecutor,
  launchOnExecutor,
  releaseUnstartedExecutor,
} from "./executors/commands.ts";
import {
  handleExecutorEvent,
  recoverExecutors,
  requestedShutdown,
  sendExecutorExited,
  shutDownExecutor,
  tickExecutor,
} from "./executors/lifecycle.ts";
import { reportRunningMark } from "./health/confirm-running.ts";
import type { HealthVerdict } from "./health/health-check.ts";
import { watchedPortsOf } from "./health/watch-ports.ts";
import {
  killIfOverdue,
  setCompletionDeadline,
  withDeadlineExceededReason,
} from "./tasks/completion-deadline.ts";
import { graceMsOf, gracePeriodOverrideMs, type KillLimits } from "./tasks/grace-period.ts";
import { newContainerTask } from "./tasks/new-task.ts";
import { validateTaskStart } from "./tasks/start-problem.ts";
import { oldestUnacknowledgedUpdate, reportStatus, sendOldestUpdate } from "./tasks/status-updates.ts";
import { forgetCompletedTask } from "./tasks/task-history.ts";
import { applyOperations, confirmOperations } from "./volumes/reservations.ts";

export type AgentDecisionContext = Omit<AgentDecisionStep, "act" | "state">;

export function decide(
  state: AgentState,
  event: AgentEvent,
  context: AgentDecisionContext,
): readonly AgentAction[] {
  const actions: AgentAction[] = [];
  handle({ ...context, state, act: (action) => actions.push(action) }, event);
  return actions;
}

function handle(turn: AgentDecisionStep, event: AgentEvent): void {
  const { state } = turn;
  switch (event.is) {
    case "linked":
      state.session = event.session;
      return;
    case "unlinked":
      if (state.session === event.session) state.session = undefined;
      return;
    case "command":
      if (event.session === state.session) handleCommand(turn, event.command);
      return;
    case "reservations-kept":
      confirmOperations(turn, event);
      return;
    case "tick":
      tick(turn);
      return;
    case "stop-all":
      state.isStoppingAll = true;
      stopAll(turn);
      return;
    case "recovered":
      recoverExecutors(turn);
      return;
    case "executor-subscribe":
      subscribe(turn, event);
      return;
    case "executor-call":
      handleCall(turn, event.call);
      return;
    case "executor-disconnected":
      unsubscribe(turn, event.stream);
      return;
    default: {
      if (event.is === "turn" && state.isStoppingAll === true) return;
      const executor = state.executors.get(event.key);
      if (executor?.containerId === event.containerId) handleExecutorEvent(turn, executor, event);
      const task = state.tasks.get(event.key);
      if (task !== undefined && task.containerId === event.containerId) handleTaskEvent(turn, task, event);
    }
  }
}

function handleTaskEvent(
  turn: AgentDecisionStep,
  task: AgentTask,
  event: Extract<AgentEvent, { readonly key: string }>,
): void {
  if (isTerminal(task.state) || event.is === "resized") return;
  if (event.is === "turn") startTask(turn, task);
  else if (event.is === "process") {
    task.process = event.process;
    delete task.infoWithSecrets;
    turn.act({ do: "keep-task", task });
  } else if (event.is === "started") {
    if (task.state === "TASK_RUNNING" || task.state === "TASK_KILLING") return;
    setCompletionDeadline(turn, task);
    const ports = watchedPortsOf(task.info, event.containerStatus);
    const labels = [event.image && imageLabels(event.image), ports && portStatesLabels(ports.states)];
    if (confirmsRunning(task.info)) labels.push(runningMarkLabels(0));
    reportStatus(turn, task, {
      state: "TASK_RUNNING",
      container_status: event.containerStatus,
      labels: { labels: labels.flatMap((one) => one?.labels ?? []) },
      source: "SOURCE_EXECUTOR",
    });
  } else if (event.is === "pull") {
    const message = event.isUnderWay ? pullMessages.begun : pullMessages.done;
    reportStatus(turn, task, { state: "TASK_STARTING", message, source: "SOURCE_EXECUTOR" });
  } else if (event.is === "address") {
    if (task.state !== "TASK_STARTING") return;
    const network_infos = [{ ip_addresses: [{ protocol: "IPv4", ip_address: event.address }] }];
    reportStatus(turn, task, {
      state: task.state,
      container_status: { container_id: { value: task.containerId }, network_infos },
      source: "SOURCE_EXECUTOR",
    });
  } else if (event.is === "health") applyHealthVerdict(turn, task, event);
  else if (event.is === "init") reportInitializing(turn, task, event.isUnderWay);
  else if (event.is === "ports") reportPortStates(turn, task, event.states);
  else if (event.is === "running") reportRunningMark(turn, task, event.mark);
  else if (event.is === "evict") evict(turn, task, event.why);
  else if (event.is === "out-of-space") killNow(turn, task);
  else if (event.is === "oom") reportOomKills(turn, task, event.count);
  else if (task.evicted === undefined)
    finishTask(turn, task, withDeadlineExceededReason(turn, task, withoutPastOom(task, event.ending)));
  else finishTask(turn, task, { problem: task.evicted, reason: "REASON_CONTAINER_LIMITATION_DISK" });
}

/**
 * Stops a task because of its disk usage. The task then fails even if it exits with 0, because its work was
 * interrupted. A task that is already stopping counts as killed instead.
 */
function evict(turn: AgentDecisionStep, task: AgentTask, why: string): void {
  if (task.kill !== undefined) return;
  turn.act({ do: "log", text: `killing task ${task.info.task_id.value}: ${why}` });
  task.evicted = why;
  stop(turn, task, undefined);
}

function killNow({ act, monotonic }: AgentDecisionStep, task: AgentTask): void {
  task.kill = { deadline: monotonic, ...task.kill, hard: true };
  act({ do: "stop", task, hard: true, graceMs: 0 });
}

function reportPortStates(turn: AgentDecisionStep, task: AgentTask, states: PortStates): void {
  const last = task.statuses.at(-1);
  if (last?.state !== "TASK_RUNNING" || isDeepStrictEqual(labelledPortStates(last), states)) return;
  reportStatus(turn, task, {
    state: "TASK_RUNNING",
    labels: portStatesLabels(states),
    container_status: last.container_status,
    source: "SOURCE_EXECUTOR",
  });
}

function reportInitializing(turn: AgentDecisionStep, task: AgentTask, isUnderWay: boolean): void {
  const last = task.statuses.at(-1);
  if (reportsInitializing(last) === isUnderWay) return;
  reportStatus(turn, task, {
    state: task.state,
    labels: initializingLabels(isUnderWay),
    container_status: last?.container_status,
    source: "SOURCE_EXECUTOR",
  });
}

function reportOomKills(turn: AgentDecisionStep, task: AgentTask, count: number): void {
  if (task.state !== "TASK_RUNNING") return;
  task.oomKills = count;
  const message = oomKillsMessage(
    count,
    taskLimits(Resources.fromWire(task.info.resources), task.info.limits).memMb,
    memoryOvercommitOf(task.info),
  );
  turn.act({ do: "log", text: `task ${task.info.task_id.value}: ${message}` });
  reportStatus(turn, task, {
    state: "TASK_RUNNING",
    reason: "REASON_CONTAINER_LIMITATION_MEMORY",
    message,
    labels: oomKillsLabels({ count, lastAt: turn.date }),
    container_status: task.statuses.at(-1)?.container_status,
    source: "SOURCE_EXECUTOR",
  });
}

/**
 * Removes the out-of-memory error from the outcome of a requested stop. The kernel and Docker still report an earlier
 * OOM kill that the task survived.
 */
const withoutPastOom = ({ kill, oomKills }: AgentTask, ending: ContainerOutcome): ContainerOutcome =>
  kill !== undefined && oomKills !== undefined && ending.reason === "REASON_CONTAINER_LIMITATION_MEMORY"
    ? { ...ending, problem: undefined }
    : ending;

function applyHealthVerdict(
  turn: AgentDecisionStep,
  task: AgentTask,
  { healthy = task.healthy, killAsUnhealthy, cause }: HealthVerdict,
): void {
  const before = task.healthy;
  task.healthy = healthy;
  if (task.state === "TASK_RUNNING" && (before !== healthy || cause !== undefined))
    reportHealth(turn, task, cause);
  if (killAsUnhealthy && task.kill === undefined) stop(turn, task, undefined);
}

const reportHealth = (turn: AgentDecisionStep, task: AgentTask, cause?: string): void =>
  reportStatus(turn, task, {
    state: "TASK_RUNNING",
    reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED",
    message: cause,
    container_status: task.statuses.at(-1)?.container_status,
    source: "SOURCE_EXECUTOR",
  });

/** Confirms that a task runs, or replaces its health check. The previous check's result is discarded. */
function handleMessage(turn: AgentDecisionStep, command: Extract<AgentCommand, { type: "MESSAGE" }>): void {
  const task = turn.state.tasks.get(taskKey(command.framework_id.value, command.task_id.value));
  if (task?.state !== "TASK_RUNNING" || task.kill !== undefined || task.assignment !== undefined) return;
  const mark = decodeMarkRequest(command.data);
  if (mark !== undefined) {
    turn.act({ do: "confirm-running", task, mark });
    return;
  }
  const change = decodeCheckChange(command.data);
  if (change === undefined) {
    turn.act({
      do: "log",
      text: `MESSAGE to ${command.task_id.value} dropped: the task has no custom executor`,
    });
    return;
  }
  task.checkChange = { ...change, check: withoutSecretValues({ health_check: change.check }).health_check };
  task.healthy = undefined;
  reportHealth(turn, task);
  turn.act({ do: "check-anew", task });
}

function finishTask(turn: AgentDecisionStep, task: AgentTask, ending: ContainerOutcome): void {
  const wasKilled = (task.kill !== undefined && task.evicted === undefined) || ending.isInterrupted === true;
  const { exitCode, signal, problem, guess } = ending;
  const cause = ending.isInterrupted ? "stopped by Docker or the host" : undefined;
  const remark = ending.remark ?? (wasKilled ? cause : guess);
  const subject = task.kind === "docker" ? "Container" : "Command";
  const exitMessage =
    problem ??
    (signal === undefined
      ? exitStatusMessage(subject, exitCode)
      : `${subject} terminated with signal ${signal}`);
  const state = wasKilled
    ? "TASK_KILLED"
    : exitCode === 0 && problem === undefined
      ? "TASK_FINISHED"
      : "TASK_FAILED";
  // A check that failed during the stop must not make it look like a kill for failed checks.
  if (ending.isInterrupted) task.healthy = undefined;
  const { tally } = turn.state;
  tally.ended.set(state, (tally.ended.get(state) ?? 0) + 1);
  if (ending.reason === "REASON_CONTAINER_LAUNCH_FAILED") tally.launchFailures++;
  const defaultReason = state === "TASK_FAILED" ? "REASON_COMMAND_EXECUTOR_FAILED" : undefined;
  const reason = wasKilled ? undefined : (ending.reason ?? defaultReason);
  reportStatus(turn, task, {
    state,
    message: remark === undefined ? exitMessage : `${exitMessage} (${remark})`,
    source: "SOURCE_EXECUTOR",
    reason,
  });
  if (turn.state.isShuttingDown) forgetCompletedTask(turn, task);
}

function handleCommand(turn: AgentDecisionStep, command: AgentCommand): void {
  const { state } = turn;
  switch (command.type) {
    case "REGISTERED":
      state.masterLinkVersion = command.link_version;
      if (state.agentId !== command.agent_id.value) {
        state.agentId = command.agent_id.value;
        turn.act({ do: "keep-agent-id", agentId: state.agentId });
      }
      for (const exited of state.unreportedExits.splice(0)) sendExecutorExited(turn, exited);
      for (const task of state.tasks.values()) sendOldestUpdate(turn, task, true);
      return;
    case "PING":
      if (state.session !== undefined)
        turn.act({ do: "send", session: state.session, message: { type: "PONG" } });
      return;
    case "LAUNCH":
      launch(turn, command);
      return;
    case "APPLY":
      applyOperations(turn, command);
      return;
    case "KILL": {
      const task = state.tasks.get(taskKey(command.framework_id.value, command.task_id.value));
      if (task === undefined) return;
      if (isExecutorTask(task)) killOnExecutor(turn, task, command);
      else stop(turn, task, command);
      return;
    }
    case "MESSAGE":
      handleMessage(turn, command);
      return;
    case "EXECUTOR_MESSAGE":
    case "SHUTDOWN_EXECUTOR":
      handleExecutorCommand(turn, command);
      return;
    case "ACKNOWLEDGE":
      acknowledge(turn, command);
      return;
    case "SHUTDOWN_FRAMEWORK":
      for (const task of state.tasks.values())
        if (task.frameworkId === command.framework_id.value) stop(turn, task, undefined);
      for (const executor of state.executors.values())
        if (executor.frameworkId === command.framework_id.value)
          shutDownExecutor(turn, executor, requestedShutdown("with its framework"));
      return;
    case "SHUTDOWN":
      shutDown(turn, command.message);
      return;
  }
}

function launch(turn: AgentDecisionStep, command: Extract<AgentCommand, { type: "LAUNCH" }>): void {
  const { state, act } = turn;
  const { framework, task: info } = command;
  const frameworkId = framework.id?.value ?? "";
  const taskId = info.task_id.value;
  const key = taskKey(frameworkId, taskId);
  if (state.isShuttingDown || state.tasks.has(key)) {
    act({
      do: "log",
      text: `launch of ${taskId} ignored: the task ID is in use, or the agent is shutting down`,
    });
    releaseUnstartedExecutor(turn, command);
    return;
  }
  state.completed.delete(key);
  if (!isDeepStrictEqual(state.frameworks.get(frameworkId), framework))
    act({ do: "keep-framework", info: framework });
  state.frameworks.set(frameworkId, framework);
  if (info.executor !== undefined) {
    launchOnExecutor(turn, command, info.executor);
    return;
  }
  const task = newContainerTask(turn, frameworkId, info);
  state.tasks.set(key, task);
  act({ do: "line-up", task });
}

function startTask(turn: AgentDecisionStep, task: AgentTask): void {
  const { frameworkId, info } = task;
  const framework = turn.state.frameworks.get(frameworkId);
  if (framework === undefined || task.state !== "TASK_STAGING") return;
  const problem = validateTaskStart(turn.state, task);
  if (problem !== undefined) {
    finishTask(turn, task, { problem, reason: "REASON_CONTAINER_LAUNCH_FAILED" });
    return;
  }
  reportStatus(turn, task, { state: "TASK_STARTING", source: "SOURCE_EXECUTOR" });
  turn.act({ do: "start", task, framework });
  turn.act({ do: "log", text: `task ${info.task_id.value} of ${frameworkId} launched` });
}

/**
 * Returns the time of the SIGKILL. A task that was stopping when the agent restarted gets its full grace period again,
 * but no second stop signal.
 */
function killDeadlineOf(turn: AgentDecisionStep, task: AgentTask): number {
  if (task.kill === undefined) return Number.POSITIVE_INFINITY;
  task.kill.deadline ??= turn.monotonic + (task.kill.graceMs ?? graceMsOf(task, turn.state.settings));
  return task.kill.deadline;
}

/** Starts stopping a task. A repeated call can shorten the grace period, but never sends a second stop signal. */
function stop(turn: AgentDecisionStep, task: AgentTask, limits: KillLimits | undefined): void {
  if (isTerminal(task.state) || task.kill?.hard === true || task.assignment !== undefined) return;
  const { state, monotonic, act } = turn;
  const overrideMs = limits && gracePeriodOverrideMs(limits, graceMsOf(task, state.settings));
  const graceMs = overrideMs ?? graceMsOf(task, state.settings);
  const deadline = monotonic + graceMs;
  if (task.kill !== undefined && killDeadlineOf(turn, task) <= deadline) return;
  const isFirst = task.kill === undefined;
  task.kill = { deadline, hard: false, ...compact({ graceMs: overrideMs }) };
  if (task.state === "TASK_STAGING") {
    finishTask(turn, task, { problem: "Killed before it was started" });
    return;
  }
  const framework = state.frameworks.get(task.frameworkId);
  if (
    isFirst &&
    task.state === "TASK_RUNNING" &&
    framework !== undefined &&
    hasCapability(framework, "TASK_KILLING_STATE")
  )
    reportStatus(turn, task, { state: "TASK_KILLING", source: "SOURCE_EXECUTOR" });
  else act({ do: "keep-task", task });
  if (isFirst) act({ do: "stop", task, hard: false, graceMs });
}

function acknowledge(turn: AgentDecisionStep, command: Extract<AgentCommand, { type: "ACKNOWLEDGE" }>): void {
  const task = turn.state.tasks.get(taskKey(command.framework_id.value, command.task_id.value));
  if (task === undefined || oldestUnacknowledgedUpdate(task)?.uuid !== command.uuid) return;
  task.unacknowledged.shift();
  if (task.unacknowledged.length === 0 && isTerminal(task.state)) {
    forgetCompletedTask(turn, task);
    return;
  }
  turn.act({ do: "keep-task", task });
  sendOldestUpdate(turn, task, true);
}

/**
 * Stops all tasks and registers as a new agent. The master has removed this agent permanently, so replacements of its
 * tasks may already be running.
 */
function shutDown(turn: AgentDecisionStep, message: string): void {
  const { state, act } = turn;
  act({
    do: "log",
    text: `killing all tasks and registering as a new agent, as requested by the master: ${message}`,
  });
  state.isShuttingDown = true;
  for (const task of [...state.tasks.values()]) if (isTerminal(task.state)) forgetCompletedTask(turn, task);
  stopAll(turn);
  reregisterAfterShutdown(turn);
}

function stopAll(turn: AgentDecisionStep): void {
  for (const task of turn.state.tasks.values()) stop(turn, task, undefined);
  for (const executor of turn.state.executors.values())
    shutDownExecutor(turn, executor, requestedShutdown("with its agent"));
}

function reregisterAfterShutdown({ state, act }: AgentDecisionStep): void {
  if (!state.isShuttingDown || state.tasks.size + state.executors.size > 0) return;
  state.isShuttingDown = false;
  state.agentId = undefined;
  state.unreportedExits.length = 0;
  act({ do: "keep-agent-id", agentId: undefined });
  act({ do: "relink" });
}

function tick(turn: AgentDecisionStep): void {
  const { state, monotonic } = turn;
  for (const task of state.tasks.values()) {
    if (
      task.kill !== undefined &&
      !task.kill.hard &&
      task.assignment === undefined &&
      monotonic >= killDeadlineOf(turn, task) &&
      !isTerminal(task.state)
    )
      killNow(turn, task);
    killIfOverdue(turn, task);
    if (monotonic >= task.retryAt) sendOldestUpdate(turn, task, false);
  }
  for (const executor of state.executors.values()) tickExecutor(turn, executor);
  reregisterAfterShutdown(turn);
}

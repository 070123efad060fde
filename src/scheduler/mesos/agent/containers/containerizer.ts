/** The interface for running tasks. A containerizer starts, stops and recovers containers, and reports to an observer. */

import type { FrameworkInfo } from "../../protocol/framework.ts";
import type { CommandInfo, TaskStatus } from "../../protocol/task.ts";
import type { TaskImage } from "../../protocol/task-image.ts";
import type { AgentTask, RunningProcess } from "../agent-state.ts";
import type { ContainerOutcome } from "../events.ts";
import type { CheckCommand, CheckLimits } from "../health/run-check.ts";

export type StartedContainer = NonNullable<TaskStatus["container_status"]> & {
  readonly image?: TaskImage | undefined;
};

export interface ContainerObserver {
  /** Called with true when the image pull starts, and with false when it has succeeded. */
  readonly pulling: (isUnderWay: boolean) => void;
  /** Announces the address that the container will have. */
  readonly addressed?: (address: string) => void;
  /** Checkpoints the process. The task starts once this returns. Throws if the checkpoint cannot be written. */
  spawned(process: RunningProcess): void;
  started(containerStatus: TaskStatus["container_status"], image?: TaskImage): void;
  /** Called exactly once, after all other callbacks. */
  ended(ending: ContainerOutcome): void;
}

export interface Containerizer {
  start(task: AgentTask, framework: FrameworkInfo, observer: ContainerObserver): void;
  /** Resumes watching a task after an agent restart, or reports that it exited in the meantime. */
  recover(task: AgentTask, observer: ContainerObserver): void;
  /** Asks the task to exit, or kills it if `hard` is set. A task that has not started yet is not started. */
  stop(task: AgentTask, hard: boolean, graceMs: number): void;
  /** Runs a command in the task's context and returns its exit code. Undefined if it did not exit in time. */
  check(
    task: AgentTask,
    framework: FrameworkInfo,
    command: CommandInfo,
    limits: CheckLimits,
  ): Promise<number | undefined>;
  /** Checks the task's process now, without waiting for a report of its exit. False in case of doubt. Never rejects. */
  isRunning?(task: AgentTask, signal: AbortSignal): Promise<boolean>;
  /** Describes how to run a command with the task's user, environment and limits. */
  beside?(task: AgentTask, framework: FrameworkInfo, command: CommandInfo): CheckCommand;
  /** Sets a running container's CPU limits to the task's current CPUs, and its memory limit to `memMb`. */
  resize?(task: AgentTask, memMb: number): Promise<void>;
  /** Called when the agent stops. Tasks keep running. */
  close(): void;
}

/** Fallback for a containerizer that is not enabled on this agent. It fails every task. */
export const missingContainerizer = (kind: AgentTask["kind"]): Containerizer => {
  const fail = (observer: ContainerObserver): void =>
    queueMicrotask(() =>
      observer.ended({
        problem: `this agent has no containerizer for ${kind} tasks: see --containerizers`,
        reason: "REASON_CONTAINER_LAUNCH_FAILED",
      }),
    );
  return {
    start: (_task, _framework, observer) => fail(observer),
    recover: (_task, observer) => fail(observer),
    stop: () => undefined,
    check: () => Promise.resolve(undefined),
    close: () => undefined,
  };
};

/** The events and actions of the agent's `decide` function. A "turn" is one call of `decide`. */

import type { Moment } from "../../../base/time/clock.ts";
import type { AgentCommand, AgentMessage } from "../protocol/agent-link.ts";
import type { ExecutorCall, ExecutorEvent } from "../protocol/executor-api.ts";
import type { FrameworkInfo } from "../protocol/framework.ts";
import type { PortStates } from "../protocol/port-states.ts";
import type { Resources } from "../protocol/resources.ts";
import type { TaskStatus } from "../protocol/task.ts";
import type { TaskImage } from "../protocol/task-image.ts";
import type { AgentState, AgentTask, RunningProcess } from "./agent-state.ts";

/** Describes how a container ended. */
export interface ContainerOutcome {
  readonly exitCode?: number | undefined;
  readonly signal?: string | undefined;
  /** An error that prevented the start, or made the outcome unknown. */
  readonly problem?: string | undefined;
  readonly reason?: string | undefined;
  /** Another problem that existed when the container ended, such as a full disk. It may be the cause. */
  readonly remark?: string | undefined;
  /** Possible causes, shown if the agent did not kill the container and nothing else is known. */
  readonly guess?: string;
  /** True if Docker or the host stopped a task that has `ownExitLabel`. */
  readonly isInterrupted?: boolean;
}

/** A queued task may start now. */
export interface TaskStartEvent {
  readonly is: "turn";
  readonly key: string;
  readonly containerId: string;
}

export type SubscribeCall = Extract<ExecutorCall, { type: "SUBSCRIBE" }>;

export type AgentEvent =
  | TaskStartEvent
  | { readonly is: "linked"; readonly session: string }
  | { readonly is: "unlinked"; readonly session: string }
  | { readonly is: "command"; readonly session: string; readonly command: AgentCommand }
  | {
      readonly is: "process";
      readonly key: string;
      readonly containerId: string;
      readonly process: RunningProcess;
    }
  | {
      readonly is: "started";
      readonly key: string;
      readonly containerId: string;
      readonly containerStatus: TaskStatus["container_status"];
      readonly image?: TaskImage | undefined;
    }
  | { readonly is: "pull"; readonly key: string; readonly containerId: string; readonly isUnderWay: boolean }
  | { readonly is: "address"; readonly key: string; readonly containerId: string; readonly address: string }
  | {
      readonly is: "ended";
      readonly key: string;
      readonly containerId: string;
      readonly ending: ContainerOutcome;
    }
  | { readonly is: "evict"; readonly key: string; readonly containerId: string; readonly why: string }
  /** The disk is about to fill up, so an evicted task must be killed before its grace period ends. */
  | { readonly is: "out-of-space"; readonly key: string; readonly containerId: string }
  | { readonly is: "running"; readonly key: string; readonly containerId: string; readonly mark: number }
  | { readonly is: "oom"; readonly key: string; readonly containerId: string; readonly count: number }
  | { readonly is: "init"; readonly key: string; readonly containerId: string; readonly isUnderWay: boolean }
  | { readonly is: "ports"; readonly key: string; readonly containerId: string; readonly states: PortStates }
  | {
      readonly is: "health";
      readonly key: string;
      readonly containerId: string;
      readonly healthy: boolean | undefined;
      readonly killAsUnhealthy: boolean;
      readonly cause?: string | undefined;
    }
  | { readonly is: "reservations-kept"; readonly reserved: Resources; readonly sequence: number }
  | {
      readonly is: "resized";
      readonly key: string;
      readonly containerId: string;
      readonly memMb: number;
      readonly problem?: string;
    }
  | {
      readonly is: "executor-subscribe";
      readonly call: SubscribeCall;
      readonly stream: string;
      readonly agentInfo: object;
    }
  | { readonly is: "executor-call"; readonly call: ExecutorCall }
  | { readonly is: "executor-disconnected"; readonly stream: string }
  /** The checkpoint has been loaded. */
  | { readonly is: "recovered" }
  | { readonly is: "stop-all" }
  | { readonly is: "tick" };

export type AgentAction =
  | { readonly do: "keep-agent-id"; readonly agentId: string | undefined }
  | { readonly do: "keep-framework"; readonly info: FrameworkInfo }
  | { readonly do: "forget-framework"; readonly frameworkId: string }
  /** Checkpoints the task before any later action is performed. */
  | { readonly do: "keep-task"; readonly task: AgentTask }
  | { readonly do: "forget-task"; readonly task: AgentTask }
  /**
   * Queues the task's start. The queue is round-robin by app, because each start writes to disk and thousands may be
   * launched at once.
   */
  | { readonly do: "line-up"; readonly task: AgentTask }
  | { readonly do: "start"; readonly task: AgentTask; readonly framework: FrameworkInfo }
  /** Restarts health checking with the task's new check. */
  | { readonly do: "check-anew"; readonly task: AgentTask }
  | { readonly do: "confirm-running"; readonly task: AgentTask; readonly mark: number }
  | { readonly do: "stop"; readonly task: AgentTask; readonly hard: boolean; readonly graceMs: number }
  | {
      readonly do: "send";
      readonly session: string;
      /** The name of the task that the message concerns. */
      readonly app?: string;
      readonly message: AgentMessage;
    }
  | { readonly do: "keep-reservations"; readonly reserved: Resources; readonly sequence: number }
  /** Reconnects after a backoff. The new registration corrects the master's view of this agent. */
  | { readonly do: "drop-link"; readonly why: string }
  | { readonly do: "resize"; readonly task: AgentTask; readonly memMb: number }
  | {
      readonly do: "send-event";
      readonly stream: string;
      readonly event: ExecutorEvent;
      /** Delays the event while this task cannot be written to disk. */
      readonly afterCheckpointOf?: AgentTask | undefined;
    }
  | { readonly do: "end-stream"; readonly stream: string }
  | { readonly do: "relink" }
  | { readonly do: "log"; readonly text: string };

export interface AgentDecisionStep extends Moment {
  readonly state: AgentState;
  readonly newUuid: () => string;
  readonly directoryOf: (frameworkId: string, taskId: string, containerId: string) => string;
  act(action: AgentAction): void;
}

/** The agent's side of `protocol/running-mark.ts`. */
import { setMaxListeners } from "node:events";
import { pause } from "../../../../base/time/timers.ts";
import { minUptimeMs, runningMarkLabels, runningMarkOf } from "../../protocol/running-mark.ts";
import type { AgentTask } from "../agent-state.ts";
import type { AgentDecisionStep } from "../events.ts";
import { reportStatus } from "../tasks/status-updates.ts";

const retryMs = 1_000;

const lacksMark = ({ state, statuses }: AgentTask, mark: number): boolean =>
  state === "TASK_RUNNING" && (runningMarkOf(statuses.at(-1)) ?? mark) < mark;

export function reportRunningMark(turn: AgentDecisionStep, task: AgentTask, mark: number): void {
  if (!lacksMark(task, mark)) return;
  reportStatus(turn, task, {
    state: "TASK_RUNNING",
    labels: runningMarkLabels(mark),
    container_status: task.statuses.at(-1)?.container_status,
    source: "SOURCE_EXECUTOR",
  });
}

export interface RunningConfirmerOptions {
  /** False in case of doubt. Never rejects. */
  readonly isRunning: (task: AgentTask, signal: AbortSignal) => Promise<boolean>;
  readonly onConfirmed: (task: AgentTask, mark: number) => void;
}

export class RunningConfirmer {
  readonly #options: RunningConfirmerOptions;
  readonly #stopping = new AbortController();
  /** The container IDs with a confirmation in progress. Frameworks repeat their requests, so none is queued. */
  readonly #busy = new Set<string>();

  constructor(options: RunningConfirmerOptions) {
    this.#options = options;
    setMaxListeners(0, this.#stopping.signal);
  }

  /** Confirms the first mark of a task that has just started or been recovered. */
  watchStart(task: AgentTask): void {
    void this.confirm(task, 1, minUptimeMs);
  }

  /** Checks the task until it is seen running or has ended. */
  async confirm(task: AgentTask, mark: number, delayMs = 0): Promise<void> {
    const { signal } = this.#stopping;
    if (!lacksMark(task, mark) || this.#busy.has(task.containerId)) return;
    this.#busy.add(task.containerId);
    await pause(delayMs, signal);
    while (!signal.aborted && lacksMark(task, mark)) {
      if (await this.#options.isRunning(task, signal)) {
        if (!signal.aborted) this.#options.onConfirmed(task, mark);
        break;
      }
      await pause(retryMs, signal);
    }
    this.#busy.delete(task.containerId);
  }

  stop(): void {
    this.#stopping.abort();
  }
}

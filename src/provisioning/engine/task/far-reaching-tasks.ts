/** Tasks after which answers are old, also those of machines on which no step was taken (rule: reaches further). */
import type { Task } from "../../playbook/model.ts";
import type { PlayState } from "../state/play-state.ts";
import { keyword, type StatementContext } from "../state/statement-context.ts";
import type { TaskOutcome } from "./task-outcome.ts";

/** A request may start an installer, and who waits for a port wants what its server has written by then. */
export const meetsServers = ({ module }: Task): boolean => module === "uri" || module === "wait_for";

/** A command that its `creates` has spared has not. */
export const hasRun = (task: Task, { skipped, wouldAct, steps }: TaskOutcome): boolean =>
  !skipped && !wouldAct && (steps.length > 0 || meetsServers(task));

export function expireAfter(
  play: PlayState,
  task: Task,
  around: StatementContext,
  startedAtMs: number,
): void {
  const { run, inStep } = play;
  const module = run.moduleIfLoaded(task.module);
  if (meetsServers(task)) run.machines.expireBefore(run.clock.monotonic());
  // Hosts that go by themselves cannot count on each other's commands, only on those that they delegate.
  const isInOrder = inStep !== undefined || keyword(around, task, "delegateTo") !== undefined;
  // A command may reach other hosts: scp, ceph-deploy. Those that ran it too have asked anew behind it.
  if (isInOrder && module?.kind === "host" && module.alwaysActs === true)
    run.machines.expireBefore(startedAtMs);
}

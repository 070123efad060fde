/** Expires cached results after tasks that can affect other machines (rule: reaches further). */
import type { Task } from "../../../playbook/model.ts";
import { mayShareFiles } from "../../machine/network-mounts.ts";
import type { PlayState } from "../../state/play-state.ts";
import { innermostKeyword, type StatementContext } from "../../state/statement-context.ts";
import type { TaskOutcome } from "../outcomes/task-outcome.ts";

/**
 * Tests whether a task contacts a server, which makes cached results stale. An HTTP request may start an installer, and
 * a task that waits for a port expects the server's files to exist afterwards.
 */
export const contactsServers = ({ module }: Task): boolean => module === "uri" || module === "wait_for";

/** The result of a task on some or all of its hosts. */
export interface FinishedWork {
  readonly startedAtMs: number;
  readonly outcomes: readonly TaskOutcome[];
}

export function expireResultsAfterTask(
  { play, task, around }: { play: PlayState; task: Task; around: StatementContext },
  { startedAtMs, outcomes }: FinishedWork,
): void {
  const { machines, clock } = play.run;
  const ran = outcomes.filter(({ skipped, wouldAct }) => !skipped && !wouldAct);
  // A background job changes its host after the task that started it.
  if (ran.length > 0 && (contactsServers(task) || task.module === "async_status"))
    machines.expireBefore(clock.monotonic());
  const uses = (keyword: "delegateTo" | "runOnce" | "throttle"): boolean =>
    innermostKeyword(around, task, keyword) !== undefined;
  // These keywords suggest shared storage, even of a kind that the mounts do not reveal.
  const isOrdered = uses("runOnce") || uses("throttle");
  // Without lockstep, a host can rely on another host's change only if the task orders them.
  if (play.inStep === undefined && !isOrdered && !uses("delegateTo")) return;
  const module = play.run.moduleIfLoaded(task.module);
  const isProgram = module?.kind !== "host" || module.alwaysActs === true;
  const hasSteps = ran.some(({ steps }) => steps.length > 0);
  const isChanged = ran.some(({ changed, failed, steps }) => changed || (failed && steps.length > 0));
  // `changed_when` may hide a change.
  const mayBeChanged = isChanged || (hasSteps && task.changedWhen !== undefined);
  if (!mayBeChanged && !(isProgram && hasSteps)) return;
  const changed = machines.changedSince(startedAtMs);
  if (changed.length === 0) return;
  // A program may affect any host, as scp and ceph-deploy do. A built-in module does so only through shared storage.
  const isShared = changed.some(mayShareFiles);
  machines.expireBefore(startedAtMs, isProgram || isOrdered || isShared ? undefined : mayShareFiles);
  // A result that came with a machine's own steps may still be older than the steps of another machine.
  if (changed.length > 1 && ((isProgram && isChanged) || (mayBeChanged && (isShared || isOrdered))))
    machines.expireBefore(clock.monotonic());
}

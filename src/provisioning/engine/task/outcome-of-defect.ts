/**
 * A throw that nobody expected fails its task on its host, and the others go on (rule: a defect stays with its host). It is
 * thrown again when the run is over, so that no caller and no test takes it for a failure like any other.
 */
import { defectHeading, stackOf, withoutMessage } from "../../../base/defect-text.ts";
import { settingsOf } from "../state/statement-context.ts";
import type { HostTask } from "./host-task-types.ts";
import { failedOutcome, type TaskOutcome } from "./task-outcome.ts";

export function outcomeOfDefect(work: HostTask, thrown: unknown): TaskOutcome {
  const bare = withoutMessage(thrown);
  const told = mayBeHidden(work) ? bare : thrown;
  work.play.run.defects.atTurn ??= { thrown: told };
  const failureOf = (error: unknown) => ({ message: `${defectHeading}\n${stackOf(error)}` });
  return { ...failedOutcome(failureOf(told)), defect: failureOf(bare) };
}

/** By what is written: to evaluate it might meet the same defect, and it may differ from item to item. */
function mayBeHidden({ play, around, task }: HostTask): boolean {
  const settings = [...settingsOf(around, task, "noLog")];
  if (settings.length === 0) return play.run.request.noLog === true;
  return settings.some((node) => node.kind !== "scalar" || node.value !== false);
}

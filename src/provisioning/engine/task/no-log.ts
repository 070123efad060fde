/** no_log: whether it holds, and what is left to tell of a task then. */
import { ProvisionError } from "../../../base/errors.ts";
import type { JsonObject } from "../../../base/json.ts";
import { omitPlaceholder } from "../../vars/render.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { HostPoint } from "../state/hosts-at-statement.ts";
import { settingsOf } from "../state/statement-context.ts";
import type { TaskOutcome } from "./task-outcome.ts";

/** If no_log itself cannot be evaluated, it holds. Throws MissingFacts. */
export function hasNoLog(point: HostPoint, item: JsonObject = {}): boolean {
  try {
    for (const node of settingsOf(point.around, point.task, "noLog")) {
      const variables = variablesOf(point).withData(item);
      if (variables.value(node) !== omitPlaceholder) return variables.flag(node);
    }
    return point.play.run.request.noLog === true;
  } catch (error) {
    if (error instanceof ProvisionError) return true;
    throw error;
  }
}

/** Does not throw MissingFacts: a no_log that needs facts which are not gathered yet counts as true. */
export function mayHaveNoLog(point: HostPoint, item: JsonObject = {}): boolean {
  try {
    return hasNoLog(point, item);
  } catch (error) {
    if (error instanceof MissingFacts) return true;
    throw error;
  }
}

export const censored = ({
  changed,
  failed,
  failure,
}: TaskOutcome): Pick<TaskOutcome, "result" | "failure"> => ({
  result: { censored: "hidden by no_log", changed, ...(failed ? { failed } : {}) },
  failure: failure && {
    message: "failed; the reason is hidden by no_log",
    fix: "no_log: false on the task, for one run, shows it",
  },
});

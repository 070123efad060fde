/** As in Ansible, only the items of a loop register how their module was called. */
import type { JsonObject } from "../../../base/json.ts";
import { invocationOf } from "../../module-kit/argument-words.ts";
import type { Task } from "../../playbook/model.ts";
import type { PreparedTask } from "./prepare-task.ts";
import type { TaskOutcome } from "./task-outcome.ts";

/** A module of others tells it itself: only it knows its defaults, and which of its arguments are secret. */
export function invocationOfItem(
  task: Task,
  { module, given }: PreparedTask,
  outcome: TaskOutcome,
): JsonObject {
  if (task.register === undefined || module.judgesItself === true) return {};
  return !outcome.skipped || outcome.isMadeUp ? { invocation: invocationOf(module.args, given) } : {};
}

export function withoutIdleInvocation({ loop, register }: Task, result: JsonObject): JsonObject {
  if (!("invocation" in result) || (loop !== undefined && register !== undefined)) return result;
  const { invocation: _invocation, ...rest } = result;
  return rest;
}

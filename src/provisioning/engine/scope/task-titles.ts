/** Names of tasks and handlers, as they are shown and notified. */
import { ProvisionError } from "../../../base/errors.ts";
import type { Task } from "../../playbook/model.ts";
import type { Handler } from "../state/handler-types.ts";
import type { TaskVariables } from "./task-variables.ts";

/** What cannot be rendered yet is shown as written, and so is the module of a task without a name. */
export function taskTitle(
  task: { readonly name: Task["name"]; readonly action?: string },
  variables: TaskVariables,
): string {
  const { name } = task;
  if (name === undefined) return task.action ?? "include";
  try {
    return String(variables.value(name));
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    return name.kind === "scalar" ? String(name.value) : (task.action ?? "include");
  }
}

export const handlerTitle = (handler: Handler, variables: TaskVariables): string =>
  handler.kind === "block" ? handler.name : taskTitle(handler, variables);

/** As it stands in the playbook: what it renders to may differ from run to run. */
export function writtenName(handler: Handler): string {
  if (handler.kind === "block") return handler.name;
  if (handler.name?.kind === "scalar") return String(handler.name.value);
  return handler.kind === "task" ? handler.module : "include_tasks";
}

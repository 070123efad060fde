/** What an action plugin is told of who logs in and who acts. */
import { isErrorOf } from "../../../base/errors.ts";
import type { JsonObject } from "../../../base/json.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import { variablesOfTarget } from "../scope/variable-layers.ts";
import type { HostTask } from "./host-task-types.ts";
import type { PreparedTask } from "./prepare-task.ts";

export function usersOf(
  work: HostTask,
  { target, become }: PreparedTask,
  variables: TaskVariables,
): JsonObject {
  const becomeUser = become?.user ?? null;
  try {
    return { becomeUser, remoteUser: variablesOfTarget(work, variables, target).get("ansible_user") ?? null };
  } catch (error) {
    // Many actions never reach the host. One that does fails of the undefined user when it connects.
    if (isErrorOf(error, "undefined-variable")) return { becomeUser };
    throw error;
  }
}

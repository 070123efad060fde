/** What an action plugin is told of its delegate. The variables of the task's own host must steer nothing there. */
import type { JsonObject } from "../../../base/json.ts";
import type { HostState } from "../state/host-state.ts";
import type { HostPoint } from "../state/hosts-at-statement.ts";
import type { TaskVariables } from "./task-variables.ts";
import { variablesOfTarget } from "./variable-layers.ts";

const setting =
  /^ansible_(host|port|user|connection|\w+_interpreter|interpreter_python_fallback|remote_tmp|python_module_rlimit_nofile)$/;

export function delegateSettings(
  point: HostPoint,
  variables: TaskVariables,
  delegate: HostState,
): JsonObject {
  const own = variablesOfTarget(point, variables, delegate);
  const names = [...own.context.scope.names()].filter((name) => setting.test(name));
  return {
    ...Object.fromEntries(names.map((name) => [name, own.get(name) ?? null])),
    inventory_hostname: delegate.name,
  };
}

/**
 * The Python that an action plugin has looked for on a host, kept for the next one. It becomes a command, so it serves only
 * the connection and user by which it was found, and never comes from facts: those travel to other machines.
 */
import { ProvisionError } from "../../../base/errors.ts";
import type { ControllerOutcome } from "../../module-kit/module.ts";
import { connectionOf } from "../scope/connection-plan.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import type { HostTask } from "./host-task-types.ts";
import { actingUserOfTask, type PreparedTask } from "./prepare-task.ts";

interface KeptPython {
  readonly known: string | undefined;
  ended(outcome: ControllerOutcome): void;
}

export function pythonOf(
  work: HostTask,
  prepared: PreparedTask,
  variables: TaskVariables,
): KeptPython | undefined {
  const { key } = actingUserOfTask(prepared);
  try {
    const plan = connectionOf(work, variables, prepared.target);
    const machine = () => work.play.run.machines.ifEntered(plan);
    const known = machine()?.pythons.get(key);
    const ended = ({ failed, python }: ControllerOutcome): void => {
      // It may have failed as that Python is not there.
      if (failed === true) machine()?.pythons.delete(key);
      else if (python !== undefined) machine()?.pythons.set(key, python);
    };
    return { known, ended };
  } catch (error) {
    // Many actions never reach the host. One that does fails of the same when it connects.
    if (error instanceof ProvisionError) return undefined;
    throw error;
  }
}

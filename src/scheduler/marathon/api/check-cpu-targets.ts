/** Compares `autoscale.cpus` with the agents' sizes, which the core does not know. */
import type { Command } from "../core/command.ts";
import { invalidObject } from "../model/api-error.ts";
import { violation } from "../model/validate/violation.ts";
import type { ApiContext } from "./api-context.ts";
import type { InventoryAgent } from "./warnings/agent-inventory.ts";
import { entriesOf } from "./warnings/requested-apps.ts";

/** Runs a command that may define apps. Throws ApiError 422 if it sets a target that no agent has the cores to exceed. */
export async function runWithReachableTargets(
  context: ApiContext,
  command: Command,
): ReturnType<ApiContext["run"]> {
  const state = context.state();
  const targets = entriesOf(command, state).flatMap(({ id, update, path }) => {
    const cpus = update.autoscale?.cpus;
    // A rollback may restore a target from before the agents shrank.
    const isStored = state.versions.get(id)?.some(({ autoscale }) => autoscale?.cpus === cpus);
    return cpus === undefined || isStored ? [] : { cpus, path };
  });
  if (targets.length > 0 && context.agents !== undefined) {
    const found = await context.agents.check((agents) => {
      const most = agents.reduce((max, agent) => Math.max(max, cpusOf(agent)), 0);
      return targets
        .filter(({ cpus }) => cpus >= most)
        .map(({ cpus, path }) =>
          violation(
            `${path}/autoscale/cpus`,
            `got ${cpus} cores per instance, but the largest agent has ${most}, so the app would never grow; lower the target, such as to 0.7 for 70% of a core`,
          ),
        );
    });
    if (found.length > 0) throw invalidObject(found);
  }
  return await context.run(command);
}

/** An offline agent may have any size. */
const cpusOf = ({ resources }: InventoryAgent): number =>
  resources?.reduce((sum, { name, scalar }) => sum + (name === "cpus" ? (scalar?.value ?? 0) : 0), 0) ??
  Infinity;

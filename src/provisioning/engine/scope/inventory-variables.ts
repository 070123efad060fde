/**
 * Variables of a host from the inventory and its vars files. They are merged once for each inventory and playbook
 * folder, and again when a role brings another source of variables.
 */

import { getOrAdd } from "../../../base/get-or-add.ts";
import { HostLayers } from "../../inventory/host-layers.ts";
import type { Inventory, InventoryHost } from "../../inventory/inventory.ts";
import { hostNamed, isImplicitLocalhost } from "../../inventory/match-pattern.ts";
import type { Variable } from "../../vars/variable.ts";
import type { RunState } from "../state/run-state.ts";
import { localhostPython } from "./default-connection-variables.ts";
import { nameInVariables } from "./name-in-variables.ts";

interface Kept {
  readonly layers: HostLayers;
  readonly merged: Map<string, ReadonlyMap<string, Variable>>;
}
const keptOf = new WeakMap<Inventory, Map<string, Kept>>();

export function inventoryVariables(
  run: RunState,
  name: string,
  playbookDirs: readonly string[],
): ReadonlyMap<string, Variable> {
  const { inventory } = run;
  const byDir = getOrAdd(keptOf, inventory, () => new Map());
  const { plugins } = run.request.environment;
  const key = `${plugins?.rolesWithVariables().length} ${playbookDirs.join("\0")}`;
  const kept = getOrAdd(byDir, key, () => ({
    layers: new HostLayers(inventory, {
      playbookDirs,
      decrypt: run.request.openVault,
      plugins,
      warn: run.tell,
      parse: run.parseVars,
    }),
    merged: new Map<string, ReadonlyMap<string, Variable>>(),
  }));
  const known = kept.merged.get(name);
  if (known !== undefined) return known;
  const host = withOwnPython(name, run);
  const merged = host ? kept.layers.merged(host) : ofUnlisted(name, kept.layers, run);
  kept.merged.set(name, merged);
  return merged;
}

const controllerEpochs = new WeakMap<RunState, number>();

/** For a play's start. Ansible asks sources of variables for each task, so a play may write what they read. Files stay as they were read. */
export function renewPluginVariables(run: RunState): void {
  const epoch = run.machines.controllerEpoch;
  if (epoch === (controllerEpochs.get(run) ?? 0)) return;
  controllerEpochs.set(run, epoch);
  for (const { layers, merged } of keptOf.get(run.inventory)?.values() ?? [])
    if (layers.hasAskedPlugins) merged.clear();
}

export const isAddress = (name: string): boolean => /^ansible_(?:ssh_|docker_|paramiko_)?host$/.test(name);

/**
 * A delegate that no inventory lists has the user, key and jump host of `all`. Not its address: `"{{ private_ip }}"`
 * would be that of the task's own host.
 */
function ofUnlisted(name: string, layers: HostLayers, run: RunState): ReadonlyMap<string, Variable> {
  const host: InventoryHost = { name: nameInVariables(name, run.inventory), groups: [], vars: new Map() };
  const own = layers.ofHostAlone(host, true);
  const counts = (key: string) => !isAddress(key) || own.some((vars) => vars.has(key));
  return new Map([...layers.merged(host)].filter(([key]) => counts(key)));
}

/** The Python that groups name is that of the servers: the implicit localhost has its own, as a variable of the host. */
function withOwnPython(name: string, run: RunState): InventoryHost | undefined {
  const { inventory } = run;
  const host = hostNamed(name, inventory);
  if (host === undefined || !isImplicitLocalhost(name, inventory)) return host;
  return { ...host, vars: new Map(host.vars).set("ansible_python_interpreter", localhostPython(run)) };
}

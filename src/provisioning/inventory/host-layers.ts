/** What the inventory and the vars files say of a host or group, weakest first: Ansible's order, files included. */

import { dirname } from "node:path";
import { ownEntry } from "../../base/own-entry.ts";
import { statPath } from "../../base/stat-path.ts";
import { layInto } from "../vars/merge-maps.ts";
import type { Plugins } from "../vars/plugins.ts";
import type { Variable } from "../vars/variable.ts";
import { groupsOfHost } from "./group-order.ts";
import type { Inventory, InventoryGroup, InventoryHost, VarsFile } from "./inventory.ts";
import { inventoryForPlugins, pluginVariables } from "./plugin-variables.ts";
import { VarsFolder, type VarsReading } from "./vars-files.ts";

/** What one place says; the origins of its variables name the place: `group_vars of group web, beside the inventory`. */
export type Variables = ReadonlyMap<string, Variable>;

export interface HostLayersOptions extends VarsReading {
  /** Folders of the playbooks: their group_vars/ and host_vars/ win over the inventory's. */
  readonly playbookDirs?: readonly string[];
  readonly plugins?: Plugins | undefined;
}

interface VarsHome {
  readonly dir: string;
  readonly folder: VarsFolder;
  readonly where: string;
}

/** Reads each file once, however many hosts there are. */
export class HostLayers {
  hasAskedPlugins = false;
  readonly #inventory: Inventory;
  readonly #inventoryHomes: readonly VarsHome[];
  readonly #playbookHomes: readonly VarsHome[];
  readonly #files = new Map<VarsFile, Variables>();
  readonly #plugins: Plugins | undefined;
  readonly #playbookDirs: readonly string[];
  /** The number of roles with vars plugins when a search last found no plugin. Only a new role can add one. */
  #searchedRoles: number | undefined;
  readonly #described = () => inventoryForPlugins(this.#inventory);

  constructor(inventory: Inventory, { playbookDirs = [], plugins, ...reading }: HostLayersOptions = {}) {
    this.#inventory = inventory;
    this.#plugins = plugins;
    this.#playbookDirs = playbookDirs;
    const own = varsFoldersOf(inventory);
    // What stands beside the inventory alone need not be read again as the playbook's.
    const beside = [...new Set(playbookDirs)].filter(
      (dir) => dir !== own.at(-1) || inventory.varsFiles?.precedence !== undefined,
    );
    const home = (where: string) => (dir: string) => ({
      dir,
      folder: new VarsFolder(dir, reading, inventory.varsFiles?.endings),
      where,
    });
    this.#inventoryHomes = own.map(home("beside the inventory"));
    this.#playbookHomes = beside.map(home("beside the playbook"));
  }

  /** All that a host gets, weakest first. A later layer replaces a variable whole. */
  ofHost(host: InventoryHost): readonly Variables[] {
    const groups = groupsOfHost(this.#inventory, host);
    const all = groups.filter((group) => group.name === "all");
    const others = groups.filter((group) => group.name !== "all");
    const kinds: Readonly<Record<string, readonly Variables[]>> = {
      all_inventory: all.map(({ vars }) => vars),
      groups_inventory: others.map(({ vars }) => vars),
      all_plugins_inventory: this.#groupFiles(all, this.#inventoryHomes),
      all_plugins_play: this.#groupFiles(all, this.#playbookHomes),
      groups_plugins_inventory: this.#groupFiles(others, this.#inventoryHomes),
      groups_plugins_play: this.#groupFiles(others, this.#playbookHomes),
    };
    const order = this.#inventory.varsFiles?.precedence ?? Object.keys(kinds);
    return [
      ...order.flatMap((kind) => ownEntry(kinds, kind) ?? []),
      host.vars,
      ...this.#hostFiles(host, this.#inventoryHomes),
      ...this.#hostFiles(host, this.#playbookHomes),
    ].filter(({ size }) => size > 0);
  }

  /** A host's variables with the winners only. */
  merged(host: InventoryHost): Variables {
    const merged = new Map<string, Variable>();
    for (const vars of this.ofHost(host)) layInto(merged, vars, this.#inventory.mergesMaps);
    return merged;
  }

  /** What a group alone brings: its own vars and the group_vars files, the playbooks' only where they are asked for. */
  ofGroup(group: InventoryGroup, withPlaybooks: boolean): readonly Variables[] {
    return [group.vars, ...this.#groupFiles([group], this.#homes(withPlaybooks))];
  }

  /** What a host alone brings. */
  ofHostAlone(host: InventoryHost, withPlaybooks: boolean): readonly Variables[] {
    return [host.vars, ...this.#hostFiles(host, this.#homes(withPlaybooks))];
  }

  #homes(withPlaybooks: boolean): readonly VarsHome[] {
    return withPlaybooks ? [...this.#inventoryHomes, ...this.#playbookHomes] : this.#inventoryHomes;
  }

  #groupFiles(groups: readonly InventoryGroup[], homes: readonly VarsHome[]): Variables[] {
    // A later inventory wins with any of its groups, also with one that is weaker.
    return homes.flatMap(({ dir, folder, where }) =>
      groups.flatMap(({ name }) => [
        ...this.#found("group", name, dir),
        ...this.#layers(folder.read("group_vars", name), `group_vars of group ${name}, ${where}`),
      ]),
    );
  }

  #hostFiles({ name }: InventoryHost, homes: readonly VarsHome[]): Variables[] {
    return homes.flatMap(({ dir, folder, where }) => [
      ...this.#found("host", name, dir),
      ...this.#layers(folder.read("host_vars", name), `host_vars of host ${name}, ${where}`),
    ]);
  }

  /** Files of variables win over what plugins find by the same folder. */
  #found(of: "group" | "host", name: string, folder: string): Variables[] {
    const roles = this.#plugins?.rolesWithVariables().length;
    if (roles === this.#searchedRoles) return [];
    const found = this.#plugins?.variables({
      of,
      name,
      folder,
      isOfInventory: this.#inventoryHomes.some(({ dir }) => dir === folder),
      near: this.#playbookDirs,
      inventory: this.#described,
    });
    this.hasAskedPlugins ||= found !== undefined;
    if (!this.hasAskedPlugins) this.#searchedRoles = roles;
    return found === undefined ? [] : [pluginVariables(found, `plugins, of ${of} ${name}`, folder)];
  }

  #layers(files: readonly VarsFile[], layer: string): Variables[] {
    return files.map((file) => {
      const known = this.#files.get(file);
      const vars = known ?? variablesOf(file, layer);
      this.#files.set(file, vars);
      return vars;
    });
  }
}

function variablesOf(file: VarsFile, layer: string): Variables {
  return new Map(
    [...file.vars].map(([name, node]): [string, Variable] => [
      name,
      { kind: "template", node, origin: { layer, span: node.span } },
    ]),
  );
}

/**
 * The folders that hold an inventory's group_vars/ and host_vars/, the strongest last: the sources themselves, or where
 * they lie.
 */
function varsFoldersOf(inventory: Inventory): readonly string[] {
  const folders = inventory.sources.flatMap((source) => {
    const found = statPath(source);
    if (found === undefined) return [];
    return [found.isDirectory() ? source : dirname(source)];
  });
  return folders.filter((folder, index) => folders.lastIndexOf(folder) === index);
}

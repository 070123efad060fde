/**
 * The variable layers of a host or group, from the inventory and the vars files, in Ansible's order with the lowest
 * precedence first.
 */

import { dirname } from "node:path";
import { ownEntry } from "../../base/data/own-entry.ts";
import { statPath } from "../../base/files/stat-path.ts";
import { mergeVariablesInto } from "../vars/merge-maps.ts";
import type { Plugins } from "../vars/plugins.ts";
import type { Variable } from "../vars/variable.ts";
import { groupsOfHost } from "./group-order.ts";
import type { Inventory, InventoryGroup, InventoryHost, VarsFile } from "./inventory.ts";
import { inventoryForPlugins, pluginVariables } from "./plugin-variables.ts";
import { VarsDirectory, type VarsReadOptions } from "./vars-files.ts";

/** One layer of variables. Their origins name the layer, such as `group_vars of group web, beside the inventory`. */
export type Variables = ReadonlyMap<string, Variable>;

export interface HostLayersOptions extends VarsReadOptions {
  /** The playbook directories. Their group_vars/ and host_vars/ override the inventory's. */
  readonly playbookDirs?: readonly string[];
  readonly plugins?: Plugins | undefined;
}

interface VarsLocation {
  readonly dir: string;
  readonly folder: VarsDirectory;
  readonly where: string;
}

/** Builds the variable layers of hosts and groups. Each vars file is read once, however many hosts there are. */
export class InventoryVariableLayers {
  hasAskedPlugins = false;
  readonly #inventory: Inventory;
  readonly #inventoryLocations: readonly VarsLocation[];
  readonly #playbookLocations: readonly VarsLocation[];
  readonly #files = new Map<VarsFile, Variables>();
  readonly #plugins: Plugins | undefined;
  readonly #playbookDirs: readonly string[];
  /**
   * Remembers a search that found no vars plugin, as the number of roles with `vars_plugins/` at that time. The search
   * is repeated only if that number changes.
   */
  #searchedRoles: number | undefined;
  readonly #inventoryForPlugins = () => inventoryForPlugins(this.#inventory);

  constructor(inventory: Inventory, { playbookDirs = [], plugins, ...reading }: HostLayersOptions = {}) {
    this.#inventory = inventory;
    this.#plugins = plugins;
    this.#playbookDirs = playbookDirs;
    const own = varsDirectoriesOf(inventory);
    // Skip a playbook directory that is also the last inventory directory, unless a custom precedence is set.
    const beside = [...new Set(playbookDirs)].filter(
      (dir) => dir !== own.at(-1) || inventory.varsFiles?.precedence !== undefined,
    );
    const home = (where: string) => (dir: string) => ({
      dir,
      folder: new VarsDirectory(dir, reading, inventory.varsFiles?.endings),
      where,
    });
    this.#inventoryLocations = own.map(home("beside the inventory"));
    this.#playbookLocations = beside.map(home("beside the playbook"));
  }

  /** All of a host's layers, lowest precedence first. A later layer replaces a variable as a whole. */
  ofHost(host: InventoryHost): readonly Variables[] {
    const groups = groupsOfHost(this.#inventory, host);
    const all = groups.filter((group) => group.name === "all");
    const others = groups.filter((group) => group.name !== "all");
    const kinds: Readonly<Record<string, readonly Variables[]>> = {
      all_inventory: all.map(({ vars }) => vars),
      groups_inventory: others.map(({ vars }) => vars),
      all_plugins_inventory: this.#groupFiles(all, this.#inventoryLocations),
      all_plugins_play: this.#groupFiles(all, this.#playbookLocations),
      groups_plugins_inventory: this.#groupFiles(others, this.#inventoryLocations),
      groups_plugins_play: this.#groupFiles(others, this.#playbookLocations),
    };
    const order = this.#inventory.varsFiles?.precedence ?? Object.keys(kinds);
    return [
      ...order.flatMap((kind) => ownEntry(kinds, kind) ?? []),
      host.vars,
      ...this.#hostFiles(host, this.#inventoryLocations),
      ...this.#hostFiles(host, this.#playbookLocations),
    ].filter(({ size }) => size > 0);
  }

  /** The host's effective variables. */
  merged(host: InventoryHost): Variables {
    const merged = new Map<string, Variable>();
    for (const vars of this.ofHost(host)) mergeVariablesInto(merged, vars, this.#inventory.mergesMaps);
    return merged;
  }

  /** The group's own inventory variables and group_vars files. `withPlaybooks` adds those in the playbook directories. */
  ofGroup(group: InventoryGroup, withPlaybooks: boolean): readonly Variables[] {
    return [group.vars, ...this.#groupFiles([group], this.#locations(withPlaybooks))];
  }

  /** Like `ofGroup`, for a host's own variables without those of its groups. */
  ofHostAlone(host: InventoryHost, withPlaybooks: boolean): readonly Variables[] {
    return [host.vars, ...this.#hostFiles(host, this.#locations(withPlaybooks))];
  }

  #locations(withPlaybooks: boolean): readonly VarsLocation[] {
    return withPlaybooks
      ? [...this.#inventoryLocations, ...this.#playbookLocations]
      : this.#inventoryLocations;
  }

  #groupFiles(groups: readonly InventoryGroup[], locations: readonly VarsLocation[]): Variables[] {
    // Iterate by directory first: any group of a later inventory overrides an earlier inventory, whatever the group's
    // precedence.
    return locations.flatMap(({ dir, folder, where }) =>
      groups.flatMap(({ name }) => [
        ...this.#pluginLayers("group", name, dir),
        ...this.#layers(folder.read("group_vars", name), `group_vars of group ${name}, ${where}`),
      ]),
    );
  }

  #hostFiles({ name }: InventoryHost, locations: readonly VarsLocation[]): Variables[] {
    return locations.flatMap(({ dir, folder, where }) => [
      ...this.#pluginLayers("host", name, dir),
      ...this.#layers(folder.read("host_vars", name), `host_vars of host ${name}, ${where}`),
    ]);
  }

  /** The variables from vars plugins. The vars files of the same directory override them. */
  #pluginLayers(of: "group" | "host", name: string, folder: string): Variables[] {
    const roles = this.#plugins?.rolesWithVariables().length;
    if (roles === this.#searchedRoles) return [];
    const found = this.#plugins?.variables({
      of,
      name,
      folder,
      isOfInventory: this.#inventoryLocations.some(({ dir }) => dir === folder),
      near: this.#playbookDirs,
      inventory: this.#inventoryForPlugins,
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
 * The directories that hold an inventory's group_vars/ and host_vars/, highest precedence last. Each is a source
 * directory, or the parent of a source file.
 */
export function varsDirectoriesOf(inventory: Inventory): readonly string[] {
  const directories = inventory.sources.flatMap((source) => {
    const found = statPath(source);
    if (found === undefined) return [];
    return [found.isDirectory() ? source : dirname(source)];
  });
  return directories.filter((directory, index) => directories.lastIndexOf(directory) === index);
}

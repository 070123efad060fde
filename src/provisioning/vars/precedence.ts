/**
 * Ansible's order of variables, once: the engine's scopes and `--explain` are both laid here. Each source is a layer; a
 * Scope looks from the strongest down and takes the first hit, so making one costs as much as there are layers, however
 * many variables they hold. Layers are shared between hosts and tasks and never changed: what is set during a run comes
 * as a new layer.
 */
import type { MapNode } from "../source/node.ts";
import { keyText } from "../source/to-plain.ts";
import { mergedVariable } from "./merge-maps.ts";
import type { Scope, Variable } from "./variable.ts";

/** A map of variables, or what answers like one. */
export interface Layer {
  get(name: string): Variable | undefined;
  keys(): Iterable<string>;
}
type Layers = readonly Layer[];

/** From the strongest to the weakest; where there are several of one kind, the strongest comes first. */
export interface ScopeParts {
  /** item, index, loop: above everything, also -e. */
  readonly loop?: Layer | undefined;
  /** groups, playbook_dir, …: set by nobody. */
  readonly magic?: Layer | undefined;
  readonly extraVars?: Layer | undefined;
  /** Loop variables and vars of include_tasks and include_role, of the innermost include first. */
  readonly includeParams?: Layers;
  /** Innermost role first. */
  readonly roleParams?: Layers;
  /** set_fact and register of this host. */
  readonly setFacts?: Layer | undefined;
  readonly includeVars?: Layer | undefined;
  /** vars of the task, then of the blocks around it, the innermost first. */
  readonly taskVars?: Layers;
  /** vars/main.yml of the role that runs, of those around it, of other roles of the play, the latest first. */
  readonly roleVars?: Layers;
  /** The last file first. */
  readonly varsFiles?: Layers;
  readonly varsPrompt?: Layer | undefined;
  /** The play's `vars`. A run has one such layer; only `--explain` gives those of several plays. */
  readonly playVars?: Layers;
  /** inventory_hostname, group_names, inventory_file, …: a playbook may use these names for its own ends, a host may not. */
  readonly listing?: Layer | undefined;
  /** `ansible_facts` and its names; facts set with cacheable. */
  readonly facts?: Layer | undefined;
  /** Inventory, group_vars and host_vars, as inventory/host-layers.ts gives them. */
  readonly inventory?: Layers;
  /** In the order of roleVars. */
  readonly roleDefaults?: Layers;
  /** Where the facts stand instead when a setting of a connection is rendered. */
  readonly weakFacts?: Layer | undefined;
  /** How the host is reached, where no variable says it: ansible_user, ansible_host, … */
  readonly implied?: Layer | undefined;
}

/** The order. The types see to it that no kind is forgotten. */
const strongestFirst: readonly (keyof ScopeParts)[] = Object.keys({
  loop: 0,
  magic: 0,
  extraVars: 0,
  includeParams: 0,
  roleParams: 0,
  setFacts: 0,
  includeVars: 0,
  taskVars: 0,
  roleVars: 0,
  varsFiles: 0,
  varsPrompt: 0,
  playVars: 0,
  listing: 0,
  facts: 0,
  inventory: 0,
  roleDefaults: 0,
  weakFacts: 0,
  implied: 0,
} satisfies Record<keyof ScopeParts, 0>) as (keyof ScopeParts)[];

export class LayeredScope implements Scope {
  /** Strongest first. */
  readonly layers: Layers;
  readonly #parts: ScopeParts;
  readonly #missing: ((name: string) => void) | undefined;

  /** Merged variables by name. Undefined unless maps are merged; then a map replaces a weaker one whole. */
  readonly #merged: Map<string, Variable | undefined> | undefined;

  /** `missing` hears of each name that no layer has. */
  constructor(parts: ScopeParts, missing?: (name: string) => void, mergesMaps = false) {
    // Not by flatMap, which takes several times as long: each item of a loop makes a few scopes.
    const layers: Layer[] = [];
    for (const kind of strongestFirst) {
      const part = parts[kind];
      if (part === undefined) continue;
      if ("get" in part) layers.push(part);
      else for (const layer of part) if (layer !== noVariables) layers.push(layer);
    }
    this.layers = layers;
    this.#parts = parts;
    this.#missing = missing;
    this.#merged = mergesMaps ? new Map() : undefined;
  }

  lookup(name: string): Variable | undefined {
    const found = this.#merged === undefined ? this.#strongest(name) : this.#mergedOnce(name, this.#merged);
    if (found === undefined) this.#missing?.(name);
    return found;
  }

  #strongest(name: string): Variable | undefined {
    for (const layer of this.layers) {
      const found = layer.get(name);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #mergedOnce(name: string, known: Map<string, Variable | undefined>): Variable | undefined {
    if (!known.has(name)) known.set(name, this.#parts.loop?.get(name) ?? mergedVariable(this.#toMerge(name)));
    return known.get(name);
  }

  /** Among blocks, and among includes, the innermost replaces the others even where maps are merged. */
  #toMerge(name: string): readonly Variable[] {
    return strongestFirst.flatMap((kind) => {
      const found = [this.#parts[kind] ?? []].flat().flatMap((layer) => layer.get(name) ?? []);
      return kind === "taskVars" || kind === "includeParams" ? found.slice(0, 1) : found;
    });
  }

  /** The weakest first, each where it was first written: in this order playbooks join the lists that `varnames` finds. */
  *names(): Iterable<string> {
    const seen = new Set<string>();
    for (const layer of this.layers.toReversed()) {
      for (const name of layer.keys()) {
        if (seen.has(name)) continue;
        seen.add(name);
        yield name;
      }
    }
  }

  /** All definitions of a name, the one that counts first. */
  definitions(name: string): readonly Variable[] {
    return this.layers.flatMap((layer) => layer.get(name) ?? []);
  }
}

export const noVariables: ReadonlyMap<string, Variable> = new Map();
const made = new WeakMap<MapNode, ReadonlyMap<string, Variable>>();

/** A map as written; made once, and named as it was then. */
export function layerOf(node: MapNode | undefined, layer: string): ReadonlyMap<string, Variable> {
  if (node === undefined || node.entries.length === 0) return noVariables;
  const known = made.get(node);
  if (known !== undefined) return known;
  const variables = new Map<string, Variable>();
  for (const { key, value } of node.entries) {
    variables.set(keyText(key), { kind: "template", node: value, origin: { layer, span: value.span } });
  }
  made.set(node, variables);
  return variables;
}

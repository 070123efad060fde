/** Rendered values of variables, cached for the lifetime of their scope. */
import { getOrAdd } from "../../../../base/data/get-or-add.ts";
import type { SourceNode } from "../../../parsing/node.ts";
import type { Scope } from "../../variable.ts";
import type { Value } from "../values/value.ts";

export type RenderCache = Map<SourceNode, Value>;
let cacheByScope = new WeakMap<Scope, RenderCache>();

export const renderCacheOf = (scope: Scope): RenderCache => getOrAdd(cacheByScope, scope, () => new Map());

/** Tracks whether a rendering used a template file's own variables, such as `template_path`. */
export interface TemplateFileVariableUsage {
  /** True if any of the file's variables was read. */
  isSeen: boolean;
  /** Cached values that do not depend on the file's variables. Later files with the same variable names reuse them. */
  readonly kept: RenderCache;
}
let fileCachesByScope = new WeakMap<Scope, Map<string, RenderCache>>();

/**
 * Returns the cache shared by files with the same `key`, which encodes their variable names and whether types are
 * native.
 */
export function sharedFileCache(scope: Scope, key: string): RenderCache {
  const byKey = fileCachesByScope.getOrInsertComputed(scope, () => new Map<string, RenderCache>());
  const cache = byKey.getOrInsertComputed(key, () => new Map<SourceNode, Value>());
  return cache;
}

let literals: WeakMap<SourceNode, Value> | undefined;
let mayBeMutated = false;

/** Renders a node without templates once for all scopes. */
export function renderLiteralOnce(node: SourceNode, render: () => Value): Value {
  literals ??= new WeakMap();
  return getOrAdd(literals, node, render);
}

/**
 * Records that a template mutated a mapping, so that the caches are dropped before the next rendering. Templates
 * normally mutate copies, but an indirect call can reach a shared literal.
 */
export function recordMutation(): void {
  mayBeMutated = literals !== undefined;
}

/**
 * Drops the cached values if a template may have mutated one. Call before each rendering, so that a mutation never
 * reaches another task or host.
 */
export function dropMutatedValues(): void {
  if (!mayBeMutated) return;
  mayBeMutated = false;
  literals = undefined;
  cacheByScope = new WeakMap();
  fileCachesByScope = new WeakMap();
}

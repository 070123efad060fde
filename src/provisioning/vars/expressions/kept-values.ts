/** What variables have been rendered to, kept as long as their scope lives. */
import type { SourceNode } from "../../source/node.ts";
import type { Scope } from "../variable.ts";
import type { Value } from "./value.ts";

export type Kept = Map<SourceNode, Value>;
export const keptByScope = new WeakMap<Scope, Kept>();

/** Variables of a template file, in front of a scope. */
export interface Front {
  /** Whether any of them was looked at. */
  isSeen: boolean;
  /** Values of the scope that do not depend on them: the next file with variables of these names has them already. */
  readonly kept: Kept;
}
const keptForFiles = new WeakMap<Scope, Map<string, Kept>>();

/** Files share values if they have the same `key`: the names of their variables, and whether types are native. */
export function keptBehind(scope: Scope, key: string): Kept {
  const byKey = keptForFiles.get(scope) ?? new Map<string, Kept>();
  keptForFiles.set(scope, byKey);
  const kept = byKey.get(key) ?? new Map<SourceNode, Value>();
  byKey.set(key, kept);
  return kept;
}

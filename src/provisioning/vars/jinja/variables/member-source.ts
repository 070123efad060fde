/** Resolves `a.b[c]` in the source of a variable, so that only that member needs rendering. */
import type { MapNode, ScalarNode, SourceNode } from "../../../parsing/node.ts";
import type { Scope } from "../../variable.ts";
import { type Evaluation, evaluate } from "../evaluation/evaluate.ts";
import { type VariablePart, variableMemberAt } from "../evaluation/frame.ts";
import type { Expression } from "../syntax/ast.ts";
import { isTemplate } from "../syntax/compile.ts";
import { equals } from "../values/compare.ts";
import { Undefined, type Value } from "../values/value.ts";

interface MemberSource {
  readonly node: SourceNode;
  readonly name: string;
  readonly part: VariablePart;
  /** True if reached through `vars`, where a list or mapping is defined even if one of its members is not. */
  readonly isInVars?: boolean;
}

/**
 * Returns the unrendered source of a member such as `a.b[c]`. Undefined if the expression is not a member of a template
 * variable, or can be resolved only by rendering.
 */
export function memberSource(
  node: Expression,
  evaluation: Evaluation,
  scope: Scope,
): MemberSource | undefined {
  if (node.type === "name") {
    if (evaluation.locals.get(node.name) !== undefined) return undefined;
    return variableSource(node.name, evaluation, scope);
  }
  if (node.type !== "attribute" && node.type !== "item") return undefined;
  const outer = sourceInVars(node.object, evaluation, scope) ?? memberSource(node.object, evaluation, scope);
  if (outer === undefined || outer.node.kind === "scalar") return undefined;
  const key = node.type === "attribute" ? node.name : evaluate(node.key, evaluation);
  const index = indexOfKey(outer.node, key);
  const child = outer.node.kind === "map" ? outer.node.entries[index]?.value : outer.node.items[index];
  return child === undefined
    ? undefined
    : {
        ...outer,
        node: child,
        name: `${outer.name}.${String(key)}`,
        part: variableMemberAt(outer.part, index),
      };
}

function variableSource(name: string, { frame }: Evaluation, scope: Scope): MemberSource | undefined {
  const variable = scope.lookup(name);
  if (variable?.kind !== "template") return undefined;
  return { node: variable.node, name, part: { frame, variable: name, path: "" } };
}

/**
 * Returns the source of `vars[name]`. Ansible does not render the whole variable for that expression, so playbooks use
 * it to let one member of a variable read its sibling members.
 */
function sourceInVars(node: Expression, evaluation: Evaluation, scope: Scope): MemberSource | undefined {
  if (node.type !== "attribute" && node.type !== "item") return undefined;
  if (node.object.type !== "name" || node.object.name !== "vars") return undefined;
  if (evaluation.locals.get("vars") !== undefined || scope.lookup("vars") !== undefined) return undefined;
  const name = node.type === "attribute" ? node.name : evaluate(node.key, evaluation);
  const source = typeof name === "string" ? variableSource(name, evaluation, scope) : undefined;
  return source && { ...source, isInVars: true };
}

/** True if the node is a literal scalar that needs no rendering. */
export const isLiteralScalar = (node: SourceNode): node is ScalarNode =>
  node.kind === "scalar" &&
  node.tag === undefined &&
  node.time === undefined &&
  (typeof node.value !== "string" || !isTemplate(node.value));

/** Mappings with at least this many entries get an index instead of a linear search. */
const longTableEntries = 64;
const indexByMap = new WeakMap<MapNode, ReadonlyMap<Value, number>>();

function keyIndexOf(table: MapNode): ReadonlyMap<Value, number> {
  const keyIndex = indexByMap.getOrInsertComputed(
    table,
    () => new Map(table.entries.map(({ key }, at) => [key.value, at])),
  );
  return keyIndex;
}

function indexOfKey(node: SourceNode, key: Value): number {
  if (node.kind === "map") {
    if (typeof key === "string" && node.entries.length >= longTableEntries)
      return keyIndexOf(node).get(key) ?? -1;
    // Of two equal keys the last wins, as in YAML parsers that allow duplicates.
    return node.entries.findLastIndex((entry) => !(key instanceof Undefined) && equals(entry.key.value, key));
  }
  if (node.kind !== "list" || typeof key !== "number") return -1;
  return key < 0 ? node.items.length + key : key;
}

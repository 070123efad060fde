/** Walks `a.b[c]` through the source of a variable, so that nothing but the member need be rendered. */
import type { ScalarNode, SourceNode } from "../../source/node.ts";
import type { Scope } from "../variable.ts";
import type { Expression } from "./ast.ts";
import { equals } from "./compare.ts";
import { isTemplate } from "./compile.ts";
import { type Evaluation, evaluate } from "./evaluate.ts";
import { Undefined, type Value } from "./value.ts";

interface MemberSource {
  readonly node: SourceNode;
  readonly name: string;
}

/** Undefined if it is no member of a variable of the scope, or only rendering tells. */
export function memberSource(
  node: Expression,
  evaluation: Evaluation,
  scope: Scope,
): MemberSource | undefined {
  if (node.type === "name") {
    if (evaluation.locals.get(node.name) !== undefined) return undefined;
    const variable = scope.lookup(node.name);
    return variable?.kind === "template" ? { node: variable.node, name: node.name } : undefined;
  }
  if (node.type !== "attribute" && node.type !== "item") return undefined;
  const outer = memberSource(node.object, evaluation, scope);
  if (outer === undefined || outer.node.kind === "scalar") return undefined;
  const key = node.type === "attribute" ? node.name : evaluate(node.key, evaluation);
  const child = childOf(outer.node, key);
  return child === undefined ? undefined : { node: child, name: `${outer.name}.${String(key)}` };
}

/** True if the node's value is just what is written, so that it needs no rendering. */
export const isPlain = (node: SourceNode): node is ScalarNode =>
  node.kind === "scalar" &&
  node.tag === undefined &&
  node.time === undefined &&
  (typeof node.value !== "string" || !isTemplate(node.value));

function childOf(node: SourceNode, key: Value): SourceNode | undefined {
  if (node.kind === "map") {
    // The last of two equal keys counts, as in YAML readers that let them pass.
    return node.entries.findLast((entry) => !(key instanceof Undefined) && equals(entry.key.value, key))
      ?.value;
  }
  if (node.kind !== "list" || typeof key !== "number") return undefined;
  return node.items[key < 0 ? node.items.length + key : key];
}

/** Ways in which playbooks ask what kind a value is, by what Python's objects have and ours do not. */
import type { Expression } from "./ast.ts";
import { hasMethod } from "./methods.ts";
import type { Runtime } from "./runtime.ts";
import { isList, isMapping, Undefined, type Value } from "./value.ts";

/** `x.__class__.__name__`, as playbooks that are older than type_debug ask: the `x`. There is no class itself. */
export function askedForClassName(node: Expression): Expression | undefined {
  if (node.type !== "attribute" || node.name !== "__name__") return undefined;
  const { object } = node;
  return object.type === "attribute" && object.name === "__class__" ? object.object : undefined;
}

export const isTypeName = (node: Expression): boolean =>
  (node.type === "filter" && /^(?:ansible\.builtin\.)?type_debug$/.test(node.name)) ||
  askedForClassName(node) !== undefined;

/** Ansible has several classes of text, by where it comes from. Who compares with one of them asks whether it is text. */
export function withOneNameOfText(names: Value): Value {
  if (isList(names)) return names.map(withOneNameOfText);
  return names === "AnsibleUnicode" || names === "AnsibleUnsafeText" ? "str" : names;
}

/**
 * `x.keys is defined` asks whether it is a mapping. Methods that are named like common keys (`update`, `title`, `count`)
 * do not count: who asks for those means the key.
 */
export const tellingMethods: ReadonlyMap<string, (value: Value) => boolean> = new Map([
  ["keys", isMapping],
  ["items", isMapping],
  ["get", isMapping],
  ["append", isList],
  ...["split", "lower", "upper", "strip", "startswith"].map((name): [string, (value: Value) => boolean] => [
    name,
    (value) => typeof value === "string",
  ]),
]);

/** `r.stdout.find != -1`, `lines.count == 0`: Python compares the method itself, which equals no data. */
export function comparesMethod(left: Value, operator: string, right: Value, { context }: Runtime): boolean {
  if (operator !== "==" && operator !== "!=") return false;
  if (!(left instanceof Undefined) || right instanceof Undefined || left.cause !== undefined) return false;
  if (!hasMethod(left.owner, left.name)) return false;
  const always = `".${left.name} ${operator} …" is always ${operator === "!="}`;
  context.warn?.(`${always}: it is a method, so write .${left.name}(…)`, undefined);
  return true;
}

/**
 * Emulates the Python idioms that playbooks use to check a value's type, such as `x.__class__.__name__`. Template
 * values are not Python objects, so these idioms need special handling.
 */

import type { Expression } from "../syntax/ast.ts";
import { hasMethod } from "../values/methods.ts";
import { Fault, isList, isMapping, Undefined, type Value } from "../values/value.ts";

/**
 * Returns the `x` of `x.__class__.__name__`, an idiom of playbooks older than `type_debug`. The class itself is not
 * accessible.
 */
export function classNameOperand(node: Expression): Expression | undefined {
  if (node.type !== "attribute" || node.name !== "__name__") return undefined;
  const { object } = node;
  return object.type === "attribute" && object.name === "__class__" ? object.object : undefined;
}

export const isTypeName = (node: Expression): boolean =>
  (node.type === "filter" && /^(?:ansible\.builtin\.)?type_debug$/.test(node.name)) ||
  classNameOperand(node) !== undefined;

/**
 * Maps Ansible's string class names to "str". Ansible picks the class by a string's origin, but a playbook that
 * compares with one only wants to know whether the value is a string.
 */
export function normalizeStringTypeNames(names: Value): Value {
  if (isList(names)) return names.map(normalizeStringTypeNames);
  return names === "AnsibleUnicode" || names === "AnsibleUnsafeText" ? "str" : names;
}

/**
 * Methods whose presence reveals a value's type: `x.keys is defined` tests for a mapping. Methods named like common
 * keys (`update`, `title`, `count`) are excluded, because `x.title is defined` is meant to test for the key.
 */
export const typeRevealingMethods: ReadonlyMap<string, (value: Value) => boolean> = new Map([
  ["keys", isMapping],
  ["items", isMapping],
  ["get", isMapping],
  ["append", isList],
  ...["split", "lower", "upper", "strip", "startswith"].map((name): [string, (value: Value) => boolean] => [
    name,
    (value) => typeof value === "string",
  ]),
]);

/**
 * Rejects a comparison with a method that is not called, such as `r.stdout.find != -1` or `lines.count
 * == 0`. Python compares the method object itself, which never equals any data.
 */
export function rejectUncalledMethod(left: Value, operator: string, right: Value): void {
  if (operator !== "==" && operator !== "!=") return;
  if (!(left instanceof Undefined) || right instanceof Undefined || left.cause !== undefined) return;
  if (!hasMethod(left.owner, left.name)) return;
  const message = `".${left.name} ${operator} …" compares a method, so it would always be ${operator === "!="}`;
  throw new Fault(message, left.fault().at, { fix: `write .${left.name}(…)` });
}

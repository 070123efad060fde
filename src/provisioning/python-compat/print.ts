import { reprFloat } from "../../base/data/repr-float.ts";
import type { ScalarNode, SourceNode } from "../parsing/node.ts";
import { keyText } from "../parsing/to-plain.ts";
import { reprString } from "./repr.ts";

/**
 * Equivalent to `json.dumps(sort_keys=True, indent=4, ensure_ascii=False)`, byte for byte, because scripts parse the
 * output of `ansible-inventory`. Wraps vault and unsafe strings as Ansible does.
 */
export function pythonJson(value: PrintValue, indent = ""): string {
  if (isScalar(value)) return typeof value === "object" ? scalarJson(value, indent) : JSON.stringify(value);
  const deeper = `${indent}    `;
  const items = itemsOf(value);
  if (items !== undefined) {
    const lines = items.map((item) => deeper + pythonJson(item, deeper));
    return lines.length === 0 ? "[]" : `[\n${lines.join(",\n")}\n${indent}]`;
  }
  const lines = sortedMembers(value).map(
    ([key, item]) => `${deeper}${JSON.stringify(textOfKey(key))}: ${pythonJson(item, deeper)}`,
  );
  return lines.length === 0 ? "{}" : `{\n${lines.join(",\n")}\n${indent}}`;
}

/** A printable value: a plain string, number, list or map, or a parsed source node. */
export type PrintValue =
  string | number | readonly PrintValue[] | ReadonlyMap<string, PrintValue> | SourceNode;

const isNode = (value: PrintValue): value is SourceNode =>
  typeof value === "object" && !Array.isArray(value) && !(value instanceof Map) && "kind" in value;

export const isScalar = (value: PrintValue): value is string | number | ScalarNode =>
  typeof value !== "object" || (isNode(value) && value.kind === "scalar");

/** Returns the items of a list. Undefined if the value is not a list. */
export function itemsOf(value: PrintValue): readonly PrintValue[] | undefined {
  if (Array.isArray(value)) return value;
  return isNode(value) && value.kind === "list" ? value.items : undefined;
}

type Key = string | ScalarNode;

export const textOfKey = (key: Key): string => (typeof key === "string" ? key : keyText(key));

/** Returns a map's entries in source order. Empty if the value is not a map. */
export function membersOf(value: PrintValue): readonly (readonly [Key, PrintValue])[] {
  if (value instanceof Map) return [...value];
  if (!isNode(value) || value.kind !== "map") return [];
  return value.entries.map(({ key, value: member }) => [key, member]);
}

/** Sorts a map's entries like Python's `sorted()`: numerically if all keys are numbers, otherwise by code point. */
export function sortedMembers(value: PrintValue): readonly (readonly [Key, PrintValue])[] {
  const members = membersOf(value);
  const sizes = members.map(([key]) => (typeof key === "string" ? undefined : key.value));
  const areNumbers = sizes.every((size) => typeof size === "number");
  return members.toSorted(([a], [b]) =>
    areNumbers ? Number(textOfKey(a)) - Number(textOfKey(b)) : byCodePoint(textOfKey(a), textOfKey(b)),
  );
}

function scalarJson({ value, float, tag }: ScalarNode, indent: string): string {
  if (tag !== undefined) return pythonJson(new Map([[`__ansible_${tag.slice(1)}`, String(value)]]), indent);
  if (typeof value === "number") return formatJsonNumber(value, float === true);
  return JSON.stringify(value);
}

function byCodePoint(a: string, b: string): number {
  const [left, right] = [[...a], [...b]];
  for (let at = 0; at < Math.min(left.length, right.length); at++) {
    const difference = (left[at]?.codePointAt(0) ?? 0) - (right[at]?.codePointAt(0) ?? 0);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** Formats a number as Python's `json` does. Floats keep their decimal point. */
export function formatJsonNumber(value: number, isFloat: boolean): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity";
  if (isFloat || !Number.isInteger(value)) return reprFloat(value);
  return Object.is(value, -0) ? "-0" : String(value);
}

/** Python's `str(value)`: a string unchanged, anything else as its `repr`. */
export function pythonStr(node: SourceNode): string {
  return node.kind === "scalar" && typeof node.value === "string" ? node.value : pythonRepr(node);
}

export function pythonRepr(node: SourceNode): string {
  if (node.kind === "list") {
    const items = node.items.map(pythonRepr);
    if (node.tuple === true) return items.length === 1 ? `(${items[0]},)` : `(${items.join(", ")})`;
    return `[${items.join(", ")}]`;
  }
  if (node.kind === "map") {
    return `{${node.entries.map(({ key, value }) => `${pythonRepr(key)}: ${pythonRepr(value)}`).join(", ")}}`;
  }
  const { value, float } = node;
  if (value === null) return "None";
  if (typeof value === "boolean") return value ? "True" : "False";
  if (typeof value === "number") {
    return Number.isInteger(value) && float !== true ? formatJsonNumber(value, false) : reprFloat(value);
  }
  if (typeof value === "bigint") return String(value);
  return reprString(value);
}

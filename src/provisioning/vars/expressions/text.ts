/** str() and repr() as Python writes them. */
import { reprFloat } from "../../../base/repr-float.ts";
import { escapeCode, reprString } from "../../python/repr.ts";
import { spendOn } from "./render-budget.ts";
import { blankText, Float, isList, mappingEntries, PyObject, Tuple, Undefined, type Value } from "./value.ts";

/** str(value): what `{{ value }}` prints amid text, except that None prints nothing there. */
export function str(value: Value): string {
  if (typeof value === "string") return value;
  if (value instanceof PyObject && !value.hasKeys) return value.text();
  return value instanceof Undefined ? blankText(value) : repr(value);
}

export function repr(value: Value): string {
  if (typeof value === "string") return reprString(value);
  if (value === null) return "None";
  if (typeof value === "boolean") return value ? "True" : "False";
  if (typeof value === "bigint") return value.toString();
  if (value instanceof Undefined) throw value.fault();
  if (typeof value === "number") return Number.isInteger(value) ? value.toString() : reprFloat(value);
  if (value instanceof Float) return reprFloat(value.value);
  if (isList(value)) return reprList(value);
  if (value instanceof PyObject && !value.hasKeys) return value.repr();
  const members = mappingEntries(value);
  spendOn(members.length);
  const entries = members.map(([key, member]) => `${repr(key)}: ${repr(member)}`);
  return `{${entries.join(", ")}}`;
}

function reprList(value: readonly Value[]): string {
  spendOn(value.length);
  const items = value.map(repr).join(", ");
  if (!(value instanceof Tuple)) return `[${items}]`;
  return value.length === 1 ? `(${items},)` : `(${items})`;
}

/** ascii(value) */
export const asciiRepr = (value: Value): string => withoutWideCharacters(repr(value));
export const withoutWideCharacters = (text: string): string =>
  text.replace(/\P{ASCII}/gu, (char) => escapeCode(char.codePointAt(0) ?? 0));

/** Code points: Python's idea of a character. */
const surrogates = /[\ud800-\udfff]/;
export const characters = (text: string): string[] =>
  surrogates.test(text) ? Array.from(text) : text.split("");
export const textLength = (text: string): number =>
  surrogates.test(text) ? Array.from(text).length : text.length;

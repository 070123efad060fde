/**
 * PyYAML writes a list or mapping that stands twice in a value once, and names it. Ansible copies a variable whenever
 * it is used, and we do not. So only those count that were made for the expression that is written out.
 */
import { isList, isMapping, mappingEntries, PyObject, Tuple, type Value } from "./value.ts";

const fresh = new WeakSet<object>();

const isHolder = (value: Value): value is Value & object =>
  !(value instanceof PyObject || value instanceof Tuple) && (isList(value) || isMapping(value));

/** Nothing else has this value, or any part of it. */
export function asFresh(value: Value): Value {
  if (!isHolder(value) || fresh.has(value)) return value;
  fresh.add(value);
  if (isList(value)) value.forEach(asFresh);
  else if (isMapping(value)) for (const [, member] of mappingEntries(value)) asFresh(member);
  return value;
}

/** Numbered in the order in which a second place is met. `membersOf` gives them as they are written. */
export function anchorsIn(value: Value, membersOf: (holder: Value) => readonly Value[]): Map<Value, string> {
  const seen = new Set<Value>();
  const anchors = new Map<Value, string>();
  const visit = (each: Value): void => {
    if (!isHolder(each) && !isList(each)) return;
    if (!seen.has(each)) {
      seen.add(each);
      membersOf(each).forEach(visit);
    } else if (fresh.has(each) && !anchors.has(each))
      anchors.set(each, `id${String(anchors.size + 1).padStart(3, "0")}`);
  };
  visit(value);
  return anchors;
}

/**
 * PyYAML writes a list or mapping that stands twice in a value once, and names it. Ansible copies a variable whenever
 * it is used, and we do not. So only those count that were made for the expression that is written out.
 */
import { ownCopy } from "./locals.ts";
import { isList, isMapping, mappingEntries, PyObject, Tuple, type Value } from "./value.ts";

interface Made {
  readonly fresh: WeakSet<object>;
  /** By the value of a variable, and its name: two variables may have the very same. */
  readonly copies: WeakMap<object, Map<string, Value>>;
}
let made: Made | undefined;
const madeHere = (): Made => (made ??= { fresh: new WeakSet(), copies: new WeakMap() });

/** What a template comes to is text for a moment in Ansible, so nothing stands twice in it afterwards. */
export function withOwnAnchors<T>(render: () => T): T {
  const outer = made;
  made = undefined;
  try {
    return render();
  } finally {
    made = outer;
  }
}

const isHolder = (value: Value): value is Value & object =>
  !(value instanceof PyObject || value instanceof Tuple) && (isList(value) || isMapping(value));

/** Nothing else has this value, or any part of it. */
export function asFresh(value: Value): Value {
  const { fresh } = madeHere();
  if (!isHolder(value) || fresh.has(value)) return value;
  fresh.add(value);
  if (isList(value)) value.forEach(asFresh);
  else if (isMapping(value)) for (const [, member] of mappingEntries(value)) asFresh(member);
  return value;
}

/** Once for a template, which may write out one member after the other. */
export function freshCopy(value: Value, name: string): Value {
  if (!isHolder(value)) return value;
  const { copies } = madeHere();
  const byName = copies.get(value) ?? new Map<string, Value>();
  const copy = byName.get(name) ?? asFresh(ownCopy(value));
  copies.set(value, byName.set(name, copy));
  return copy;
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
    } else if (made?.fresh.has(each) && !anchors.has(each))
      anchors.set(each, `id${String(anchors.size + 1).padStart(3, "0")}`);
  };
  visit(value);
  return anchors;
}

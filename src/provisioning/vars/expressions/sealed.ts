/**
 * `to_yaml` writes a `!vault` value as its ciphertext, so that a file of variables keeps its secrets. Our texts carry no
 * mark, so the list or mapping that holds one does. As in Ansible, what has gone through a string (`"{{ conf }}"`) is open.
 */
import type { SourceNode } from "../../source/node.ts";
import { Dict, isList, PyObject, Tuple, type Value } from "./value.ts";

/** What stands for such a value while YAML is written. */
export class Sealed extends PyObject {
  override readonly typeName = "AnsibleVaultEncryptedUnicode";
  readonly #ciphertext: string;
  constructor(ciphertext: string) {
    super();
    this.#ciphertext = ciphertext;
  }
  override text(): string {
    return this.#ciphertext;
  }
}

const seals = new WeakMap<object, Map<Value, { readonly open: Value; readonly ciphertext: string }>>();
/** Most runs have none, and need not look through their values. */
let areThereAny = false;

export const ciphertextOf = (node: SourceNode | undefined): string | undefined =>
  node?.kind === "scalar" && node.tag === "!vault" ? String(node.value) : undefined;

export function seal(holder: object, key: Value, open: Value, ciphertext: string | undefined): void {
  if (ciphertext === undefined) {
    if (areThereAny) seals.get(holder)?.delete(key);
    return;
  }
  areThereAny = true;
  seals.set(holder, (seals.get(holder) ?? new Map()).set(key, { open, ciphertext }));
}

/** Undefined also where a template has put another member in its place. */
export function sealAt(holder: object, key: Value, member: Value): string | undefined {
  const found = areThereAny ? seals.get(holder)?.get(key) : undefined;
  return found?.open === member ? found.ciphertext : undefined;
}

const holdsSeal = (value: Value): boolean =>
  value instanceof Dict
    ? seals.has(value) || [...value.entries()].some(([, member]) => holdsSeal(member))
    : isList(value) && (seals.has(value) || value.some(holdsSeal));

export function unsealed(value: Value): Value {
  if (!areThereAny || !holdsSeal(value)) return value;
  if (value instanceof Dict) return Dict.of([...value.entries()].map(([key, one]) => [key, unsealed(one)]));
  if (value instanceof Tuple) return Tuple.from(value, unsealed);
  return isList(value) ? value.map(unsealed) : value;
}

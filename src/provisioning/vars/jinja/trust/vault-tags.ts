/**
 * Vault tags record which strings came from `!vault` values, so that `to_yaml` can write their ciphertext and a
 * variables file keeps its secrets.
 *
 * Strings cannot carry a tag, so it is stored for the list or mapping that contains the string, and track-vault-values.ts
 * propagates it. As in Ansible, a value that passes through a string template (`"{{ conf }}"`) loses its tags.
 */
import type { ScalarNode, SourceNode } from "../../../parsing/node.ts";
import type { Variable } from "../../variable.ts";
import { keyToValue } from "../values/key-to-value.ts";
import { Dict, isList, PyObject, Tuple, type Value } from "../values/value.ts";

/** Represents a vault value by its ciphertext while YAML or JSON is written. */
export class VaultCiphertext extends PyObject {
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

const vaultTags = new WeakMap<object, Map<Value, { readonly open: Value; readonly ciphertext: string }>>();
/** The plaintexts of all decrypted `!vault` values. Most runs have none, and can skip scanning their values. */
const decryptedStrings = new Set<Value>();

export function recordDecrypted(text: string): string {
  decryptedStrings.add(text);
  return text;
}
export const hasDecryptedValues = (): boolean => decryptedStrings.size > 0;
export const mayBeVaultValue = (value: Value): boolean =>
  typeof value === "string" && decryptedStrings.has(value);

export const ciphertextOf = (node: SourceNode | undefined): string | undefined =>
  node?.kind === "scalar" && node.tag === "!vault" ? String(node.value) : undefined;

export const ciphertextOfVariable = (variable: Variable | undefined): string | undefined =>
  variable?.kind === "template" ? ciphertextOf(variable.node) : variable?.ciphertext;

export function setVaultTag(holder: object, key: Value, open: Value, ciphertext: string | undefined): void {
  if (ciphertext === undefined) {
    if (mayBeVaultValue(open)) vaultTags.get(holder)?.delete(key);
    return;
  }
  vaultTags.getOrInsert(holder, new Map()).set(key, { open, ciphertext });
}

/** Returns the ciphertext of a member. Undefined if it is untagged, or a template has replaced it. */
export function ciphertextAt(holder: object, key: Value, member: Value): string | undefined {
  const found = mayBeVaultValue(member) ? vaultTags.get(holder)?.get(key) : undefined;
  return found?.open === member ? found.ciphertext : undefined;
}

/** Returns the ciphertext of a list item. Without `index`, uses the first equal item. */
export const ciphertextOfListItem = (list: Value, item: Value, index?: number): string | undefined =>
  mayBeVaultValue(item) && isList(list) ? ciphertextAt(list, index ?? list.indexOf(item), item) : undefined;

/** Returns a member for serialization: its ciphertext if it is a vault value, otherwise the member itself. */
export function encryptedForm(holder: object, key: Value, member: Value): Value {
  const ciphertext = ciphertextAt(holder, key, member);
  return ciphertext === undefined ? member : new VaultCiphertext(ciphertext);
}

/** Copies the vault tags of `holder` to `copy`, which must have the same members under the same keys. */
export function withVaultTagsOf<T extends object>(holder: object, copy: T): T {
  const found = hasDecryptedValues() ? vaultTags.get(holder) : undefined;
  if (found !== undefined) vaultTags.set(copy, new Map(found));
  return copy;
}

/**
 * Runs `move`, which reorders the list, and updates the index-based vault tags to match. A string that occurs in the
 * list both tagged and untagged is skipped.
 */
export function reorderWithVaultTags<T>(list: readonly Value[], move: () => T): T {
  if (!vaultTags.has(list)) return move();
  const before = Map.groupBy(
    list.map((item, index) => ({ item, ciphertext: ciphertextAt(list, index, item) })),
    ({ item }) => item,
  );
  const made = move();
  for (const [item, places] of Map.groupBy(list.keys(), (index) => list[index] ?? null)) {
    const old = before.get(item) ?? [];
    if (old.length < places.length || old.some(({ ciphertext }) => ciphertext === undefined)) continue;
    for (const [nth, index] of places.entries()) setVaultTag(list, index, item, old[nth]?.ciphertext);
  }
  return made;
}

/** Builds a list or mapping by rendering each member of a node, and tags the vault values. */
export function renderMembers(
  node: Exclude<SourceNode, ScalarNode>,
  render: (member: SourceNode, index: number) => Value,
): Value {
  if (node.kind === "list") {
    const list = node.items.map(render);
    for (const [index, item] of list.entries())
      setVaultTag(list, index, item, ciphertextOf(node.items[index]));
    return list;
  }
  const dict = new Dict();
  for (const [index, { key, value }] of node.entries.entries()) {
    const name = keyToValue(key);
    const member = render(value, index);
    dict.set(name, member);
    setVaultTag(dict, name, member, ciphertextOf(value));
  }
  return dict;
}

export const containsVaultTag = (value: Value): boolean =>
  value instanceof Dict
    ? vaultTags.has(value) || [...value.entries()].some(([, member]) => containsVaultTag(member))
    : isList(value) && (vaultTags.has(value) || value.some(containsVaultTag));

/**
 * Lazy objects such as `hostvars` that have passed through a string template. The members that they create later get no
 * vault tags.
 */
export const untaggedObjects = new WeakSet<PyObject>();

export function withoutVaultTags(value: Value): Value {
  if (value instanceof PyObject) untaggedObjects.add(value);
  if (!hasDecryptedValues() || !containsVaultTag(value)) return value;
  if (value instanceof Dict)
    return Dict.of([...value.entries()].map(([key, one]) => [key, withoutVaultTags(one)]));
  if (value instanceof Tuple) return Tuple.from(value, withoutVaultTags);
  return isList(value) ? value.map(withoutVaultTags) : value;
}

import { asFloat, type JsonValue, objectOfPairs } from "../../base/json.ts";
import type { MapNode, ScalarNode, SourceNode } from "./node.ts";

/** The value alone, places and tags dropped. */
export function toPlain(node: SourceNode): JsonValue {
  if (node.kind === "scalar") return node.value as JsonValue;
  if (node.kind === "list") return node.items.map(toPlain);
  return objectOfPairs(node.entries.map(({ key, value }) => [keyOf(key), toPlain(value)]));
}

/** The same for what becomes a variable: `8.0` keeps its point. */
export function toPlainWithFloats(node: SourceNode): JsonValue {
  if (node.kind === "scalar") return keyOf(node);
  if (node.kind === "list") return node.items.map(toPlainWithFloats);
  return objectOfPairs(node.entries.map(({ key, value }) => [keyOf(key), toPlainWithFloats(value)]));
}

/** A key as Python has it: `8.0` is not written "8". */
export const keyOf = ({ value, float }: ScalarNode): JsonValue =>
  float === true ? asFloat(Number(value)) : (value as JsonValue);

/** A key as text: `1`, `true` and `null` keys as JSON writes them. */
export const keyText = (key: ScalarNode): string => String(key.value);

/** The value under a key of a map, if it is there. */
export function entryOf(map: MapNode, key: string): SourceNode | undefined {
  return map.entries.find((entry) => keyText(entry.key) === key)?.value;
}

import { asFloat, type JsonValue, objectOfPairs } from "../../base/json.ts";
import type { MapNode, ScalarNode, SourceNode } from "./node.ts";

/** The value alone, places and tags dropped. `8.0` keeps its point, unless `ofScalar` is `asInJson`. */
export function toPlain(node: SourceNode, ofScalar = keyOf): JsonValue {
  if (node.kind === "scalar") return ofScalar(node);
  if (node.kind === "list") return node.items.map((item) => toPlain(item, ofScalar));
  return objectOfPairs(node.entries.map(({ key, value }) => [keyOf(key), toPlain(value, ofScalar)]));
}

/** For readers that know only JavaScript's numbers. */
export const asInJson = ({ value }: ScalarNode): JsonValue => value as JsonValue;

/** A key as Python has it: `8.0` is not written "8". */
export const keyOf = ({ value, float }: ScalarNode): JsonValue =>
  float === true ? asFloat(Number(value)) : (value as JsonValue);

/** A key as text: `1`, `true` and `null` keys as JSON writes them. */
export const keyText = (key: ScalarNode): string => String(key.value);

/** The value under a key of a map, if it is there. */
export function entryOf(map: MapNode, key: string): SourceNode | undefined {
  return map.entries.find((entry) => keyText(entry.key) === key)?.value;
}

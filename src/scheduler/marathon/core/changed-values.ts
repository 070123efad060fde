import { isDeepStrictEqual } from "node:util";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../base/json.ts";

export interface ValueChange {
  /** `container.docker.image` */
  readonly field: string;
  /** Absent: it said nothing. */
  readonly before?: JsonValue | undefined;
  readonly after?: JsonValue | undefined;
}

export function changedValues(
  before: JsonValue | undefined,
  after: JsonValue | undefined,
  field = "",
): readonly ValueChange[] {
  if (isDeepStrictEqual(before, after)) return [];
  const [old, fresh] = [before ?? {}, after ?? {}];
  if (isJsonObject(old) && isJsonObject(fresh) && !(isEmpty(old) && isEmpty(fresh)))
    return [...new Set([...Object.keys(old), ...Object.keys(fresh)])].flatMap((key) =>
      changedValues(old[key], fresh[key], field === "" ? key : `${field}.${key}`),
    );
  // Told whole, a list that grows at its end would be cut off before what differs.
  if (Array.isArray(before) && Array.isArray(after) && isToldByItem(before, after))
    return (before.length > after.length ? before : after).flatMap((_, index) =>
      changedValues(before[index], after[index], `${field}[${index}]`),
    );
  return [{ field, before, after }];
}

/** A first check is a mapping of a dozen fields. */
const isToldByItem = (before: readonly JsonValue[], after: readonly JsonValue[]): boolean =>
  (before.length > 0 && after.length > 0) || [...before, ...after].some(isJsonObject);

const isEmpty = (value: JsonObject): boolean => Object.keys(value).length === 0;

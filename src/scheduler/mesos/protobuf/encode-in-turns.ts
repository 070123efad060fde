/** Encodes a response with tens of thousands of tasks without blocking the daemon. Fields may come in any order. */
import protobuf, { type Field, type Type } from "protobufjs";
import { inTimeSlices, JsonList } from "../../http/server/json-text.ts";
import { lengthDelimited } from "./check-structure.ts";
import { fromJson, isObject } from "./from-json.ts";

export async function encodeWithoutBlocking(type: Type, json: unknown): Promise<Uint8Array> {
  const rest = isObject(json) ? { ...json } : {};
  const parts: Uint8Array[] = [];
  for (const field of type.fieldsArray) {
    const { name, resolvedType: inner } = field;
    const value = rest[name];
    if (!(inner instanceof protobuf.Type) || field.required || field.map || !holdsList(value)) continue;
    rest[name] = undefined;
    if (value instanceof JsonList)
      for await (const item of inTimeSlices(value, () => new Promise((resolve) => setImmediate(resolve))))
        parts.push(asField(field, inner.encode(fromJson(inner, item)).finish()));
    else parts.push(asField(field, await encodeWithoutBlocking(inner, value)));
  }
  return Buffer.concat([type.encode(fromJson(type, rest)).finish(), ...parts]);
}

const holdsList = (value: unknown): boolean =>
  value instanceof JsonList ||
  (isObject(value) && !Array.isArray(value) && Object.values(value).some(holdsList));

const asField = ({ id }: Field, bytes: Uint8Array): Uint8Array =>
  protobuf.Writer.create()
    .uint32((id << 3) | lengthDelimited)
    .bytes(bytes)
    .finish();

/** JSON text → values, with 1.0 a float and long whole numbers whole. */
import { randomUUID } from "node:crypto";
import { Dict, float, type Value } from "./value.ts";

/** In valid JSON this finds keys of digits, and nothing else. */
const keyOfDigits = /([{,]\s*")(\d+"\s*:)/g;
/** Objects put keys of digits first, in the order of their numbers. With this before them they keep their places. */
const mark = `key ${randomUUID()} `;

/** Throws SyntaxError as JSON.parse does. */
export function parsePythonJson(text: string): Value {
  const marked = text.replace(keyOfDigits, `$1${mark}$2`);
  // An error must speak of the text as it was given.
  if (marked !== text) JSON.parse(text);
  // The reviver's third argument has the text of a number (ES2025), which tells 1.0 from 1.
  return JSON.parse(marked, (_key, value: unknown, context?: { readonly source?: string }): Value => {
    if (typeof value === "number") return numberOf(value, context?.source);
    if (value !== null && typeof value === "object" && !Array.isArray(value) && needsDict(value))
      return Dict.of(Object.entries(value).map(([key, member]) => [key.replace(mark, ""), member]));
    return value as Value;
  }) as Value;
}
function numberOf(value: number, source: string | undefined): Value {
  if (source !== undefined && /[.eE]/.test(source)) return float(value);
  return source !== undefined && !Number.isSafeInteger(value) ? BigInt(source) : value;
}

const needsDict = (value: object): boolean => Object.keys(value).some((key) => key.startsWith(mark));

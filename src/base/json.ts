import { TooMuchJson, tooMuchIn } from "./json-limits.ts";
import { reprFloat } from "./repr-float.ts";

/** Plain data: what YAML, JSON, facts and results hold. */
export type JsonValue = string | number | boolean | null | readonly JsonValue[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: JsonValue;
}

/**
 * A whole number that Python writes with a point, as 8.0: JavaScript's numbers forget it, and "php8.0" would become "php8".
 * Variables and arguments of tasks may hold one wherever a number may stand.
 */
export class Float {
  readonly value: number;
  constructor(value: number) {
    this.value = value;
  }
  toString(): string {
    return reprFloat(this.value);
  }
  toJSON(): number {
    return this.value;
  }
}

/**
 * Whole numbers beyond 2^53 are bigints, wherever a number may stand: a number would lose digits, and text would be
 * something else to conditions. JSON gets them as the numbers that they are.
 */
export const asWhole = (digits: bigint): JsonValue => {
  const value = Number(digits);
  return (Number.isSafeInteger(value) ? value : digits) as JsonValue;
};
Object.defineProperty(BigInt.prototype, "toJSON", {
  configurable: true,
  value(this: bigint): unknown {
    // ES2026; TypeScript does not know it yet.
    const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => unknown };
    return rawJSON(this.toString());
  },
});

/** Of data that Python would hold as a float. */
export const asFloat = (value: number): JsonValue =>
  (Number.isInteger(value) ? new Float(value) : value) as JsonValue;

export const isJsonObject = (value: unknown): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Float);

/** A key may be any scalar, as in YAML and Python. */
export type Pair = readonly [key: JsonValue, member: JsonValue];

const pairsByObject = new WeakMap<JsonObject, readonly Pair[]>();
const isDigits = (text: string): boolean => text < ":" && /^\d+$/.test(text);

/**
 * An object has only text as keys, and puts those of digits first, ascending. Where that loses something, the pairs are
 * kept beside it, for templates and for JSON that is written. A copy has them only if it is made of `pairsIn`.
 */
export function objectOfPairs(pairs: readonly Pair[]): JsonObject {
  const made: JsonObject = Object.fromEntries(pairs);
  if (pairs.some(([key]) => typeof key !== "string" || isDigits(key))) pairsByObject.set(made, pairs);
  return made;
}
export const keptPairs = (object: JsonObject): readonly Pair[] | undefined => pairsByObject.get(object);
export const pairsIn = (object: JsonObject): readonly Pair[] => keptPairs(object) ?? Object.entries(object);

/** In valid JSON this finds keys of digits, and nothing else. */
const keyOfDigits = /([{,]\s*")(\d+"\s*:)/g;
/** With this before them they keep their places. Unicode has set it aside for such use. */
const mark = "\ufdd0";
const isMarked = (key: string): boolean => key.startsWith(mark) && isDigits(key.slice(1));

/** Also matches inside strings, which only costs time. */
const floatOrLongInteger = /(?:^|[:,[])\s*-?(?:\d+[.eE]|\d{16})/;

/** Much goes through data by recursion, and none of it may come to the end of the stack by what one host says. */
const dataLimits = { maxDepth: 200, maxContainers: 2_000_000, maxFields: 1_000_000 };

export const mostDataDepth = dataLimits.maxDepth;

/** JSON that others wrote: whole floats stay floats, long whole numbers whole, keys in their order. Throws SyntaxError. */
export function parseData(text: string, maxDepth = mostDataDepth): JsonValue {
  const problem = tooMuchIn(text, { ...dataLimits, maxDepth });
  if (problem !== undefined) throw new TooMuchJson(problem);
  const marked = text.replace(keyOfDigits, `$1${mark}$2`);
  const hasMarks = marked.length > text.length;
  // A reviver makes parsing several times slower.
  if (!hasMarks && !floatOrLongInteger.test(text)) return JSON.parse(text) as JsonValue;
  // An error must speak of the text as it was given.
  if (hasMarks) JSON.parse(text);
  // The reviver's third argument has the text of a number (ES2025), which tells 1.0 from 1.
  return JSON.parse(marked, (_name, value: unknown, context?: { readonly source?: string }): unknown => {
    if (hasMarks && isJsonObject(value) && Object.keys(value).some(isMarked))
      return objectOfPairs(pairsIn(value).map(([key, member]) => [unmarked(String(key)), member]));
    if (typeof value !== "number") return value;
    const source = context?.source ?? "";
    if (/[.eE]/.test(source)) return source === noNumberSource ? Number.NaN : asFloat(value);
    return Number.isSafeInteger(value) ? value : BigInt(source);
  }) as JsonValue;
}
const unmarked = (key: string): string => (isMarked(key) ? key.slice(1) : key);

/** A zero that nobody writes so. */
const noNumberSource = "0.0E-0999";

/** The same of what Python wrote or would read: it has NaN and Infinity, which JSON has not. */
export function parsePythonData(text: string, maxDepth = mostDataDepth): JsonValue {
  try {
    return parseData(text, maxDepth);
  } catch (error) {
    if (!(error instanceof SyntaxError && /NaN|Infinity/.test(text))) throw error;
    return parseData(withNumbersOnly(text), maxDepth);
  }
}

/** A pattern for whole strings would run out of stack on a long one. The blank keeps `1NaN` from becoming a number. */
function withNumbersOnly(text: string): string {
  let isInString = false;
  return text.replace(/\\.|"|NaN|-?Infinity/g, (found) => {
    if (found === '"') isInString = !isInString;
    if (isInString || found === '"' || found.startsWith("\\")) return found;
    return ` ${found === "NaN" ? noNumberSource : found.replace("Infinity", "1e999")} `;
  });
}

/** As Python's json.dumps writes it, byte for byte: so that a file which Ansible wrote is right already. */
export function pythonJson(value: JsonValue): string {
  if (Array.isArray(value)) return `[${value.map((item: JsonValue) => pythonJson(item)).join(", ")}]`;
  if (isJsonObject(value)) {
    const entries = pairsIn(value).map(([key, item]) => `${pythonJson(String(key))}: ${pythonJson(item)}`);
    return `{${entries.join(", ")}}`;
  }
  if (value instanceof Float || typeof value === "bigint") return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (typeof value === "number" && !Number.isInteger(value)) return reprFloat(value);
  return JSON.stringify(value).replace(
    /[\x7f-\uffff]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

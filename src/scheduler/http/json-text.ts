import { randomBytes } from "node:crypto";
import { parseJson } from "../../base/parse-json.ts";

/**
 * A list whose items are made and written one by one, with time for all else in between: those of an answer may be tens of
 * thousands, and come to 64 MB. To JSON.stringify it is a list like any other.
 */
export class JsonList<T> {
  readonly #items: Iterable<T>;
  readonly #toJson: (item: T) => unknown;

  constructor(items: Iterable<T>, toJson: (item: T) => unknown = (item) => item) {
    this.#items = items;
    this.#toJson = toJson;
  }

  *[Symbol.iterator](): Generator<unknown> {
    for (const item of this.#items) yield this.#toJson(item);
  }

  toJSON(): unknown[] {
    return [...this];
  }
}

/** What has been written before and has not changed. To JSON.stringify it is what it says. */
export class JsonText {
  readonly text: string;

  constructor(value: unknown) {
    this.text = JSON.stringify(value);
  }

  toJSON(): unknown {
    return parseJson(this.text);
  }
}

/** So deep in an answer lists are looked for, and in each of their items. */
const [answerDepth, itemDepth] = [3, 1];

const holdsList = (value: unknown, depth: number): value is object =>
  typeof value === "object" &&
  value !== null &&
  !Array.isArray(value) &&
  !(value instanceof JsonText) &&
  (value instanceof JsonList || (depth > 0 && Object.values(value).some((one) => holdsList(one, depth - 1))));

const textOf = (value: unknown): string =>
  value instanceof JsonText ? value.text : (JSON.stringify(value) ?? "null");

/**
 * The same text as JSON.stringify gives, in pieces: each item of a JsonList is one or more. What stands between lists is one
 * piece, however many fields it has: thousands of apps have dozens each.
 */
export function* jsonPieces(value: unknown, depth = answerDepth): Generator<string> {
  if (!holdsList(value, depth)) {
    yield textOf(value);
    return;
  }
  yield* value instanceof JsonList ? listPieces(value) : objectPieces(value, depth);
}

function* listPieces(list: JsonList<unknown>): Generator<string> {
  let before = "[";
  for (const item of list) {
    if (holdsList(item, itemDepth)) {
      yield before;
      yield* item instanceof JsonList ? listPieces(item) : objectPieces(item, itemDepth);
    } else yield before + textOf(item);
    before = ",";
  }
  yield before === "[" ? "[]" : "]";
}

/** Stands in a text where a list is to come. It never leaves the process, so no field of somebody's can say the same. */
const hole = randomBytes(16).toString("hex");

/** Of one that holds a list. */
function* objectPieces(object: object, depth: number): Generator<string> {
  const plain: Record<string, unknown> = { ...object };
  const later: unknown[] = [];
  for (const key in plain) {
    const field = plain[key];
    if (!(field instanceof JsonText || holdsList(field, depth - 1))) continue;
    later.push(field);
    plain[key] = hole;
  }
  for (const [at, text] of JSON.stringify(plain).split(`"${hole}"`).entries()) {
    yield text;
    if (at < later.length) yield* jsonPieces(later[at], depth - 1);
  }
}

const turnMs = 10;
const longestTurnMs = 50;

/**
 * Rests, and gives when the next turn ends. It is as long as all else has just taken, within bounds: on a busy daemon an
 * answer would else get a tenth of the time, and take ten times as long.
 */
async function nextTurn(rest: () => Promise<void>): Promise<number> {
  const began = performance.now();
  await rest();
  const now = performance.now();
  return now + Math.min(longestTurnMs, Math.max(turnMs, now - began));
}

/** Items as they come, with a rest whenever they have taken a while. */
export async function* inTurns<T>(items: Iterable<T>, rest: () => Promise<void>): AsyncGenerator<T> {
  let end = performance.now() + turnMs;
  for (const item of items) {
    yield item;
    if (performance.now() >= end) end = await nextTurn(rest);
  }
}

const chunkChars = 64 * 1024;

export interface PieceOptions {
  /** Lets all else have its turn. Rejects when nobody waits for the text any more. */
  readonly rest: () => Promise<void>;
  readonly onBytes: (bytes: number) => void;
}

/** In chunks: to copy 64 MB in one go takes its time, too. */
export async function gatherText(
  pieces: Iterable<string>,
  { rest, onBytes }: PieceOptions,
): Promise<readonly Uint8Array[]> {
  const chunks: Buffer[] = [];
  let text = "";
  const keep = (): void => {
    const chunk = Buffer.from(text);
    chunks.push(chunk);
    onBytes(chunk.length);
    text = "";
  };
  // Most are whole within the first turn, and each rest costs them a whole round of a busy daemon.
  let end = performance.now() + longestTurnMs;
  // Without inTurns: to await each of tens of thousands of pieces takes longer than to make it.
  for (const piece of pieces) {
    text += piece;
    if (text.length >= chunkChars) keep();
    if (performance.now() >= end) end = await nextTurn(rest);
  }
  keep();
  return chunks;
}

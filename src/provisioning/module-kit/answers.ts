/** The text forms of what a host says. */
import { decodeHostText, encodeHostText } from "../../base/host-text.ts";
import { isJsonObject, type JsonObject, type JsonValue, pythonJson } from "../../base/json.ts";
import type { ScriptAnswer } from "../host/question.ts";
import { splitLines } from "../python/split-lines.ts";
import type { Outcome } from "./module.ts";

/** For what we read ourselves. It loses a byte order mark and bytes that are no UTF-8: a user's data need `decodeHostText`. */
export const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
/** What `b64decode` or a lookup made of bytes that are no UTF-8 becomes those bytes again. */
export const bytesOf = (text: string): Uint8Array =>
  text.isWellFormed() ? new TextEncoder().encode(text) : encodeHostText(text);

/** A member of a program's JSON where a word is expected. `String` throws at a map with a member called "toString". */
export const wordOf = (value: JsonValue | undefined): string =>
  isJsonObject(value) || Array.isArray(value) ? pythonJson(value) : String(value);

/** In one pass: a program may print blank lines by the hundred thousand, and each may begin what stands at the end. */
export const withoutLastLineEnds = (text: string): string => text.replace(/(?<![\r\n])[\r\n]+$/, "");

/** The lines of an output; none for an empty one. */
export const linesOf = (text: string): readonly string[] =>
  text === "" ? [] : text.replace(/\r?\n$/, "").split(/\r?\n/);

/** The lines that a question's script printed. */
export const linesSaid = ({ stdout }: ScriptAnswer): readonly string[] => linesOf(textOf(stdout));

/**
 * The lines of a script that prints names of files. Whoever makes a file chooses its name, newlines included, and would
 * so write lines of his own: what stands between two NULs, which no name holds, is one line.
 */
export const recordsSaid = ({ stdout }: Pick<ScriptAnswer, "stdout">): readonly string[] =>
  decodeHostText(stdout)
    .split("\0")
    .flatMap((piece, index) => (index % 2 === 0 ? piece.split("\n") : piece.replace(/\n$/, "")))
    .filter((record) => record !== "");

/**
 * A script that tells several things prints "NAME VALUE" on a line for each, so that a line more or less moves nothing.
 * A name may stand alone, or come several times.
 */
export interface NamedLines {
  has(name: string): boolean;
  /** The first value; empty where there is none. */
  one(name: string): string;
  all(name: string): readonly string[];
}

export function namedLines(answer: Pick<ScriptAnswer, "stdout">): NamedLines {
  // Not linesOf: a carriage return belongs to the value.
  const lines = recordsSaid(answer);
  const all = (name: string) =>
    lines
      .filter((line) => line === name || line.startsWith(`${name} `))
      .map((line) => line.slice(name.length + 1));
  return { has: (name) => all(name).length > 0, one: (name) => all(name)[0] ?? "", all };
}

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** rc, stdout, stderr and their lines, as every task that runs something registers them. */
export const outputResult = ({ code, stdout, stderr }: Output): JsonObject => ({
  rc: code,
  stdout,
  stdout_lines: splitLines(stdout),
  stderr,
  stderr_lines: splitLines(stderr),
});

/** For `failsWith`: all of the program that has failed. */
export const programKeys = ["cmd", "rc", "stdout", "stderr"] as const;

/** The outputs of all steps that ran, joined. */
export function outcomeOutput(outcome: Outcome): Output {
  const results = outcome.steps.map(({ result }) => result);
  return {
    code: results.at(-1)?.code ?? 0,
    stdout: results.map(({ stdout }) => decodeHostText(stdout)).join(""),
    stderr: results.map(({ stderr }) => decodeHostText(stderr)).join(""),
  };
}

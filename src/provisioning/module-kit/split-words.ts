/**
 * Text split into words by quotes and backslashes, as Python's shlex does it for Ansible. Unlike sh it keeps the backslash of
 * "\$": that is how a playbook gets a $ past `sh -c "…"`.
 */
import type { Refusal } from "../../base/refusal.ts";
import { unclosedFix } from "../../base/shell-quote.ts";

export type Words =
  | { readonly words: readonly string[] }
  /** What is wrong with the text. */
  | Refusal;

export function splitWords(text: string): Words {
  const words: string[] = [];
  let current: string | undefined;
  let quote = "";
  for (let at = 0; at < text.length; at++) {
    const char = text[at] as string;
    const next = text[at + 1];
    if (quote !== "" && char === quote) quote = "";
    else if (quote !== "'" && char === "\\" && next !== undefined && (quote === "" || '"\\'.includes(next))) {
      current = (current ?? "") + next;
      at++;
    } else if (quote !== "") current = (current ?? "") + char;
    else if (char === "'" || char === '"') {
      quote = char;
      current = current ?? "";
    } else if (" \t\r\n".includes(char)) {
      if (current !== undefined) words.push(current);
      current = undefined;
    } else current = (current ?? "") + char;
  }
  if (quote !== "") return { refused: `a ${quote} is never closed`, fix: unclosedFix };
  if (current !== undefined) words.push(current);
  return { words };
}

const variable = /\$(?:(\w+)|\{(\w+)\})/g;

/** What sh sets for itself is not of the environment, and is meant for the program that gets the word. */
const isOfEnvironment = (name: string): boolean => !/^(\d.*|IFS|LINENO|OPTIND|PPID|PS\d|RANDOM)$/.test(name);

/** Does the host have to expand this word ($HOME, ~)? As with Ansible, quotes do not keep it from that. */
export const needsExpansion = (word: string): boolean =>
  word.startsWith("~") || word.match(variable) !== null;

/**
 * A word of sh that expands variables and a leading ~, and nothing else; unknown variables stay as written. The slash
 * behind ~ stands free: with a quoted one sh expands nothing.
 */
export function expandingWord(text: string): string {
  const tilde = /^~[\w.-]*(?:\/|$)/.exec(text)?.[0];
  const start = tilde?.length ?? 0;
  let result = tilde ?? "";
  let at = start;
  for (const match of text.matchAll(variable)) {
    if (match.index < start) continue;
    const name = match[1] ?? match[2] ?? "";
    const asWritten = match[0].replace(/[$}]/g, "\\$&");
    result += plain(text.slice(at, match.index));
    result += isOfEnvironment(name) ? `"\${${name}-${asWritten}}"` : plain(match[0]);
    at = match.index + match[0].length;
  }
  result += plain(text.slice(at));
  return result === "" ? "''" : result;
}

const plain = (part: string): string => (part === "" ? "" : `'${part.replaceAll("'", `'\\''`)}'`);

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

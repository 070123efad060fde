/** Ansible's `key=value key2="a b"` argument string, parsed. Spaces inside quotes and Jinja braces do not split words. */
interface KeyValues {
  readonly pairs: readonly KeyValue[];
  /** The words that are not pairs, with their original spacing: `echo "a  b"`. */
  readonly rest: string;
}
export interface KeyValue {
  readonly key: string;
  readonly value: string;
  /** Offset of the key in the text. */
  readonly start: number;
  readonly end: number;
}
export type KeyValueSplit =
  KeyValues | { readonly problem: "open-quote" | "open-braces"; readonly at: number };

/**
 * Matches a key, which may contain expressions. Each expression ends at its first `}}`; otherwise a series of them
 * would cause catastrophic backtracking.
 */
const pairStart = /^((?:[A-Za-z_]|\{\{(?:(?!\}\})[^=])*\}\})(?:[\w.-]|\{\{(?:(?!\}\})[^=])*\}\})*)[ \t]*=/;

/**
 * Splits an argument string. If `only` is given, only those keys form pairs, so `x=1 command` keeps its environment
 * assignment.
 */
export function splitKeyValues(text: string, only?: ReadonlySet<string>): KeyValueSplit {
  const strictly = splitTokens(text, true);
  // Ansible rejects an unpaired apostrophe, as in `it's`. Retry with such apostrophes as ordinary characters.
  const tokens = Array.isArray(strictly) ? strictly : splitTokens(text, false);
  if (!Array.isArray(tokens)) return tokens as Extract<KeyValueSplit, { readonly problem: string }>;
  const pairs: KeyValue[] = [];
  let rest = "";
  const all = tokens as readonly Token[];
  for (const [index, { start, end }] of all.entries()) {
    const token = text.slice(start, end);
    const found = pairStart.exec(token);
    const key = found?.[1];
    if (found === null || key === undefined || (only !== undefined && !only.has(key)))
      rest += freeFormWord(token) + freeFormGap(text.slice(end, all[index + 1]?.start));
    else pairs.push({ key, value: unquote(decodeEscapes(token.slice(found[0].length)).trim()), start, end });
  }
  return { pairs, rest: rest.trim() };
}

/**
 * Returns a word of the free-form text. As in Ansible, `a\=b` is such a word and not a key=value pair: the backslash is
 * removed and the word's escapes are decoded.
 */
function freeFormWord(token: string): string {
  const decoded = decodeEscapes(token);
  return decoded.includes("=") && !/[^\\]=/.test(decoded) ? decoded.replaceAll("\\=", "=") : token;
}

/**
 * Removes the indentation of a free-form line that is indented by exactly one space. Ansible does that too, even in a
 * here-document.
 */
const freeFormGap = (gap: string): string => gap.replace(/\n (?![ \n])/g, "\n");

/**
 * Removes line continuations as Ansible does for an argument string: a lone backslash outside quotes is dropped and its
 * line joins the next. YAML's `>` has usually joined the lines already, and a shell would read `\ ` as an escaped
 * space.
 */
export function withoutLineContinuations(text: string): string {
  let quote: string | undefined;
  const isKept = (word: string): boolean => {
    if (word === "\\" && quote === undefined) return false;
    for (const [char] of word.matchAll(/(?<!\\)["']/g)) quote = quote === char ? undefined : (quote ?? char);
    return true;
  };
  const lines = text.split("\n").map((line, index, all) => {
    const kept = line.split(" ").filter(isKept).join(" ");
    const next = all[index + 1];
    if (next === undefined) return kept;
    return kept + (kept === line ? "\n" : /^\S/.test(next) ? " " : "");
  });
  // Ansible rejects an unclosed quote. Leave such text unchanged, since only the shell can tell what is quoted.
  return quote === undefined ? lines.join("") : text;
}

/** Removes a matching pair of surrounding quotes. */
export function unquote(text: string): string {
  const quote = text[0];
  const isQuoted = text.length > 1 && (quote === '"' || quote === "'") && text.endsWith(quote);
  return isQuoted && text.at(-2) !== "\\" ? text.slice(1, -1) : text;
}

interface Token {
  readonly start: number;
  readonly end: number;
}

const closing: Readonly<Record<string, string>> = { "{{": "}}", "{%": "%}", "{#": "#}" };

function splitTokens(text: string, isStrict: boolean): readonly Token[] | KeyValueSplit {
  const tokens: Token[] = [];
  let start = -1;
  let at = 0;
  while (at < text.length) {
    const char = text[at] as string;
    // Tabs, wide spaces and no-break spaces do not end a word.
    if ((start < 0 ? /\s/ : /[ \n]/).test(char)) {
      if (start >= 0) tokens.push({ start, end: at });
      start = -1;
      at++;
      continue;
    }
    if (start < 0) start = at;
    const end = skipGroup(text, at, start, isStrict);
    if (end === undefined) return { problem: char === "{" ? "open-braces" : "open-quote", at };
    at = end;
  }
  if (start >= 0) tokens.push({ start, end: text.length });
  return tokens;
}

/**
 * Returns the offset after the next quoted part, Jinja tag, escape or plain character. Undefined if a quote or tag is
 * unclosed.
 */
function skipGroup(text: string, at: number, tokenStart: number, isStrict: boolean): number | undefined {
  const char = text[at] as string;
  // In Ansible a backslash does not join words, so a value may end with one.
  if (char === "\\") return /^(?:\n| \w+=)/.test(text.slice(at + 1)) ? at + 1 : Math.min(at + 2, text.length);
  if (closing[text.slice(at, at + 2)] !== undefined) return skipJinja(text, at);
  const opensQuote =
    char === '"' || (char === "'" && (isStrict || at === tokenStart || !/\w/.test(text[at - 1] ?? "")));
  if (!opensQuote) return at + 1;
  for (let end = at + 1; end < text.length;) {
    if (text[end] === char) return end + 1;
    // An expression may contain the same kind of quotes: msg="{{ x["y"] }}".
    end = text[end] === "\\" ? end + 2 : (skipJinja(text, end) ?? end + 1);
  }
  return undefined;
}

/** Returns the offset after the Jinja tag at `at`. Undefined if no tag starts there or it is unclosed. */
function skipJinja(text: string, at: number): number | undefined {
  const close = closing[text.slice(at, at + 2)];
  const end = close === undefined ? -1 : text.indexOf(close, at + 2);
  return end < 0 ? undefined : end + 2;
}

const simpleEscapes: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
  "'": "'",
};

/** Decodes escapes as Ansible does, even where that surprises: `regexp=\bword\b` searches for backspaces. */
export const decodeEscapes = (text: string): string =>
  text.replace(/\\(?:([abfnrtv\\"'])|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4}))/g, (_, simple, hex, unicode) =>
    simple === undefined
      ? String.fromCharCode(Number.parseInt(hex ?? unicode, 16))
      : (simpleEscapes[simple] ?? ""),
  );

/**
 * Parses label selectors: `k`, `k==v`, `k!=v`, `k in (a,b)` and `k notin (a,b)`. A comma between selectors means "and".
 * Every form requires the label to exist. A backslash escapes the next character.
 */
import { apiError } from "../model/api-error.ts";

type Labels = Readonly<Record<string, string>>;
type Selector = (labels: Labels) => boolean;

/** Matches an operator, a punctuation mark, or a word with escapes. Whitespace only separates tokens. */
const token = /\s*(==|!=|=|[(),]|(?:\\.|[^\s=!(),\\])+)/sy;

function tokensOf(text: string): readonly string[] | undefined {
  const tokens: string[] = [];
  const end = text.trimEnd().length;
  token.lastIndex = 0;
  while (token.lastIndex < end) {
    const found = token.exec(text)?.[1];
    if (found === undefined) return undefined;
    tokens.push(found);
  }
  return tokens;
}

export function parseLabelSelector(text: string): Selector {
  const tokens = tokensOf(text);
  const selectors: Selector[] = [];
  for (let at = 0; tokens !== undefined && at < tokens.length;) {
    const read = readSelector(tokens, at);
    if (read === undefined) break;
    selectors.push(read.selector);
    at = read.next + 1;
    if (read.next >= tokens.length) return (labels) => selectors.every((selector) => selector(labels));
    if (tokens[read.next] !== ",") break;
  }
  if (tokens?.length === 0) return () => true;
  throw apiError(400, `Cannot parse label selector '${text}'`);
}

interface ParsedSelector {
  readonly selector: Selector;
  /** The index of the first token after the selector. */
  readonly next: number;
}

const isWord = (text: string | undefined): text is string => text !== undefined && !/^[=!(),]/.test(text);
const unescapeWord = (word: string): string => word.replaceAll(/\\(.)/gs, "$1");

function readSelector(tokens: readonly string[], at: number): ParsedSelector | undefined {
  const [word, operator, first] = tokens.slice(at, at + 3);
  if (!isWord(word)) return undefined;
  const key = unescapeWord(word);
  const valueIn = (values: readonly string[], wanted: boolean): Selector => {
    const set = new Set(values.map(unescapeWord));
    return (labels) => Object.hasOwn(labels, key) && set.has(labels[key] ?? "") === wanted;
  };
  if (operator === "==" || operator === "=" || operator === "!=")
    return isWord(first) ? { selector: valueIn([first], operator !== "!="), next: at + 3 } : undefined;
  if (operator !== "in" && operator !== "notin")
    return { selector: (labels) => Object.hasOwn(labels, key), next: at + 1 };
  const close = tokens.indexOf(")", at);
  const list = tokens.slice(at + 3, close);
  const isList = list.every((item, index) => (index % 2 === 0 ? isWord(item) : item === ","));
  if (first !== "(" || close < 0 || list.length % 2 === 0 || !isList) return undefined;
  return { selector: valueIn(list.filter(isWord), operator === "in"), next: close + 1 };
}

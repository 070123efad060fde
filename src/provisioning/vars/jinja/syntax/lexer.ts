/** Tokenizes template text, with Jinja's whitespace control. A tag's closing delimiter counts only outside brackets. */
import { pythonStringEscapes } from "../../../python-compat/escapes.ts";
import { Fault, float, type Value } from "../values/value.ts";

export interface Syntax {
  readonly trimBlocks: boolean;
  readonly lstripBlocks: boolean;
  /** Line ending for the template's own text. Inserted values keep theirs. */
  readonly newline: "\n" | "\r" | "\r\n";
  /**
   * If true, a backslash in a string literal inside {{ }} is literal. This applies to playbook strings, whose escapes
   * YAML has already decoded. Template files and conditions use Python's escapes.
   */
  readonly plainBackslashes: boolean;
  readonly variable: readonly [string, string];
  readonly block: readonly [string, string];
  readonly comment: readonly [string, string];
  /** Prefix of a line statement. */
  readonly lineStatement?: string;
  /** Prefix of a comment that runs to the end of the line. */
  readonly lineComment?: string;
  /** Keep the final newline of included files. The top-level file always keeps it. */
  readonly keepsLastNewline?: boolean;
}
/** Ansible's settings: the newline after a block tag is removed, and whitespace before it is kept. */
export const ansibleSyntax: Syntax = {
  trimBlocks: true,
  lstripBlocks: false,
  newline: "\n",
  plainBackslashes: true,
  variable: ["{{", "}}"],
  block: ["{%", "%}"],
  comment: ["{#", "#}"],
};

export type Token = { readonly at: number; readonly end: number } & (
  | { readonly type: "text"; readonly value: string }
  | { readonly type: "open" | "close"; readonly tag: "variable" | "block" }
  | { readonly type: "name" | "operator"; readonly value: string }
  | { readonly type: "constant"; readonly value: Value; readonly isString: boolean }
  | { readonly type: "eof" }
);

type Tag = "variable" | "block" | "comment";
interface Opening {
  readonly tag: Tag;
  readonly at: number;
  /** "-" strips the preceding whitespace; "+" disables lstrip_blocks. */
  readonly sign: string;
  readonly inside: number;
  /** True for a line statement or line comment. */
  readonly isLine?: boolean;
}

export function lexTemplate(text: string, syntax: Syntax): Token[] {
  return new Lexer(text, syntax).run();
}
/** Tokenizes a bare expression, as in `when`. */
export function lexExpression(text: string): Token[] {
  const lexer = new Lexer(text, ansibleSyntax);
  lexer.lexTag(0, undefined);
  return lexer.finish();
}

const asciiWordPattern = /[A-Za-z_]\w*/y;
const wordPattern = /[\p{L}_][\p{L}\p{N}_\p{M}]*/uy;
const numberPattern =
  /0[bB](?:_?[01])+|0[oO](?:_?[0-7])+|0[xX](?:_?[\da-fA-F])+|\d(?:_?\d)*(?:\.\d(?:_?\d)*)?(?:[eE][+-]?\d(?:_?\d)*)?/y;
const stringPattern = /'(?:[^'\\]|\\[\s\S])*'|"(?:[^"\\]|\\[\s\S])*"/y;
const operatorPattern = /\/\/|\*\*|==|!=|<=|>=|[-+*/%~<>=.,:|()[\]{};]/y;

/** C and shell operators, with the Jinja keyword to suggest instead. */
const keywordForOperator: Readonly<Record<string, string>> = { "&": "and", "!": "not" };

class Lexer {
  readonly #text: string;
  readonly #syntax: Syntax;
  readonly #tokens: Token[] = [];
  constructor(text: string, syntax: Syntax) {
    this.#text = text;
    this.#syntax = syntax;
  }

  run(): Token[] {
    let at = 0;
    let stripNext = false;
    while (at < this.#text.length) {
      const opening = this.#nextOpening(at);
      this.#pushText(at, opening, stripNext);
      if (opening === undefined) break;
      ({ at, stripNext } = this.#lexOpening(opening));
    }
    return this.finish();
  }

  finish(): Token[] {
    const at = this.#text.length;
    this.#tokens.push({ type: "eof", at, end: at });
    return this.#tokens;
  }

  #nextOpening(from: number): Opening | undefined {
    let best: { tag: Tag; at: number; length: number } | undefined;
    for (const tag of ["comment", "block", "variable"] as const) {
      const mark = this.#syntax[tag][0];
      const at = this.#text.indexOf(mark, from);
      if (at < 0) continue;
      if (best === undefined || at < best.at || (at === best.at && mark.length > best.length))
        best = { tag, at, length: mark.length };
    }
    const line = this.#nextLineOpening(from);
    if (line !== undefined && (best === undefined || line.at <= best.at)) return line;
    if (best === undefined) return undefined;
    const inside = best.at + best.length;
    const sign = /[-+]/.test(this.#text[inside] ?? "") ? (this.#text[inside] ?? "") : "";
    return { tag: best.tag, at: best.at, sign, inside: inside + sign.length };
  }

  #nextLineOpening(from: number): Opening | undefined {
    const { lineStatement, lineComment } = this.#syntax;
    if (!lineStatement && !lineComment) return undefined;
    const find = (tag: Tag, before: string, mark: string | undefined): Opening[] => {
      if (!mark) return [];
      const pattern = new RegExp(`${before}[ \\t]*${RegExp.escape(mark)}`, "gm");
      pattern.lastIndex = from;
      const at = pattern.exec(this.#text)?.index;
      return at === undefined ? [] : [{ tag, at, sign: "", inside: pattern.lastIndex, isLine: true }];
    };
    return [...find("block", "^", lineStatement), ...find("comment", "(?:^|(?<=\\S))", lineComment)].sort(
      (one, other) => one.at - other.at || other.inside - one.inside,
    )[0];
  }

  /**
   * Tokenizes a line statement or skips a line comment. A line statement consumes its newline, and continues on the
   * next line while brackets are open. A line comment leaves the newline.
   */
  #lexLine({ tag, at: start, inside }: Opening): number {
    if (tag === "comment") return inside + (this.#match(/.*/y, inside) ?? "").length;
    this.#tokens.push({ type: "open", tag: "block", at: start, end: inside });
    const brackets: string[] = [];
    for (let at = inside; ;) {
      const isOpen = brackets.length > 0 && at < this.#text.length;
      const ending = isOpen ? undefined : this.#match(/\s*(?:\n|$)/y, at);
      if (ending !== undefined)
        return this.#push({ type: "close", tag: "block", at, end: at + ending.length });
      at = /\s/.test(this.#text[at] ?? "") ? at + 1 : this.#lexOne(at, brackets, false);
    }
  }

  #pushText(from: number, opening: Opening | undefined, stripStart: boolean): void {
    const end = opening?.at ?? this.#text.length;
    let value = this.#text.slice(from, end);
    if (stripStart) value = value.trimStart();
    if (opening?.sign === "-") value = value.trimEnd();
    else if (this.#syntax.lstripBlocks && opening !== undefined && opening.sign !== "+")
      if (opening.tag !== "variable")
        value = this.#lstrip(value, from === 0 || this.#text[from - 1] === "\n");
    if (value === "") return;
    this.#tokens.push({ type: "text", value: this.#withNewlines(value), at: from, end });
  }

  #withNewlines(value: string): string {
    const { newline } = this.#syntax;
    return newline === "\n" ? value : value.replaceAll("\n", newline);
  }

  #lstrip(value: string, beginsLine: boolean): string {
    const blanks = /[ \t]*$/.exec(value)?.[0].length ?? 0;
    const before = value.slice(0, value.length - blanks);
    return before.endsWith("\n") || (before === "" && beginsLine) ? before : value;
  }

  #lexOpening(opening: Opening): { at: number; stripNext: boolean } {
    if (opening.isLine === true) return { at: this.#lexLine(opening), stripNext: false };
    if (opening.tag === "comment") return this.#skipComment(opening);
    const raw = this.#rawBlock(opening);
    if (raw !== undefined) return raw;
    this.#tokens.push({ type: "open", tag: opening.tag, at: opening.at, end: opening.inside });
    return this.lexTag(opening.inside, opening.tag);
  }

  #skipComment(opening: Opening): { at: number; stripNext: boolean } {
    const mark = this.#syntax.comment[1];
    const end = this.#text.indexOf(mark, opening.inside);
    if (end < 0) throw new Fault(`the comment is not closed: "${mark}" is missing`, opening.at);
    return this.#afterTag(end + mark.length, this.#text[end - 1] ?? "", "comment");
  }

  /**
   * Returns where the text resumes after a tag. With `trimBlocks`, one newline is dropped after a block or comment,
   * unless it ends with "+".
   */
  #afterTag(end: number, sign: string, tag: Tag): { at: number; stripNext: boolean } {
    const drops = this.#syntax.trimBlocks && tag !== "variable" && sign !== "+" && sign !== "-";
    return { at: drops && this.#text[end] === "\n" ? end + 1 : end, stripNext: sign === "-" };
  }

  #rawBlock(opening: Opening): { at: number; stripNext: boolean } | undefined {
    if (opening.tag !== "block") return undefined;
    const [open, close] = this.#syntax.block.map(RegExp.escape);
    const start = new RegExp(`\\s*raw\\s*([-+]?)${close}`, "y");
    start.lastIndex = opening.inside;
    const begin = start.exec(this.#text);
    if (begin === null) return undefined;
    const ending = new RegExp(`${open}([-+]?)\\s*endraw\\s*([-+]?)${close}`, "g");
    ending.lastIndex = start.lastIndex;
    const end = ending.exec(this.#text);
    if (end === null) throw new Fault('the raw block is not closed: "endraw" is missing', opening.at);
    const next: Opening = { tag: "block", at: end.index, sign: end[1] ?? "", inside: end.index };
    // As in Jinja, the newline after "raw" is kept, unlike after other block tags.
    this.#pushText(start.lastIndex, next, begin[1] === "-");
    return this.#afterTag(ending.lastIndex, end[2] ?? "", "block");
  }

  /** Tokenizes from `start` to the end of the tag, or to the end of the text if `tag` is undefined. */
  lexTag(start: number, tag: "variable" | "block" | undefined): { at: number; stripNext: boolean } {
    const close = tag === undefined ? undefined : this.#syntax[tag][1];
    const brackets: string[] = [];
    let at = start;
    for (;;) {
      while (/\s/.test(this.#text[at] ?? "")) at++;
      if (at >= this.#text.length) {
        if (close !== undefined)
          throw new Fault(`"${close}" is missing`, start, { fix: `add the closing "${close}"` });
        if (brackets.length > 0)
          throw new Fault(`"${brackets.at(-1)}" is missing`, at, { fix: `write "${brackets.at(-1)}"` });
        return { at, stripNext: false };
      }
      if (close !== undefined && tag !== undefined && brackets.length === 0) {
        const sign = /[-+]/.test(this.#text[at] ?? "") ? (this.#text[at] ?? "") : "";
        if (this.#text.startsWith(close, at + sign.length)) {
          const end = at + sign.length + close.length;
          this.#tokens.push({ type: "close", tag, at, end });
          return this.#afterTag(end, sign, tag);
        }
      }
      at = this.#lexOne(at, brackets, tag === "variable" && this.#syntax.plainBackslashes);
    }
  }

  #lexOne(at: number, brackets: string[], plainBackslashes: boolean): number {
    const word = this.#word(at);
    if (word !== undefined) return this.#push({ type: "name", value: word, at, end: at + word.length });
    const number = this.#match(numberPattern, at);
    if (number !== undefined) return this.#pushNumber(number, at);
    const string = this.#match(stringPattern, at);
    if (string !== undefined) {
      const body = this.#withNewlines(string.slice(1, -1));
      const value = plainBackslashes ? unescapeOwnQuote(body, string[0]) : unescapeString(body);
      return this.#push({ type: "constant", value, isString: true, at, end: at + string.length });
    }
    const operator = this.#match(operatorPattern, at);
    if (operator === undefined) throw this.#unexpectedCharacter(at);
    trackBrackets(operator, brackets, at);
    return this.#push({ type: "operator", value: operator, at, end: at + operator.length });
  }

  /**
   * Matches a name at `at`. Tries ASCII first, because the Unicode pattern takes milliseconds to compile and few names
   * need it.
   */
  #word(at: number): string | undefined {
    const ascii = this.#match(asciiWordPattern, at);
    return this.#text.charCodeAt(at + (ascii?.length ?? 0)) > 127 ? this.#match(wordPattern, at) : ascii;
  }

  #unexpectedCharacter(at: number): Fault {
    const char = this.#text[at] ?? "";
    if (char === "'" || char === '"') return new Fault(`a string is not closed: ${char} is missing`, at);
    const meant = /^\$\{?(\w+)/.exec(this.#text.slice(at, at + 80))?.[1] ?? keywordForOperator[char];
    return new Fault(`unexpected character "${char}"`, at, { fix: meant && `write "${meant}"` });
  }

  #pushNumber(literal: string, at: number): number {
    const last = this.#tokens.at(-1);
    const end = at + literal.length;
    // `list.0.1` is two members, not a fraction.
    const member = last?.type === "operator" && last.value === "." && last.end === at;
    if (member && /\.\d/.test(literal)) {
      const digits = /^\d+/.exec(literal)?.[0] ?? literal;
      const value = Number(digits);
      return this.#push({ type: "constant", value, isString: false, at, end: at + digits.length });
    }
    return this.#push({ type: "constant", value: parseNumberLiteral(literal), isString: false, at, end });
  }

  #push(token: Token): number {
    this.#tokens.push(token);
    return token.end;
  }

  #match(pattern: RegExp, at: number): string | undefined {
    pattern.lastIndex = at;
    return pattern.exec(this.#text)?.[0];
  }
}
const closing: Readonly<Record<string, string>> = { "(": ")", "[": "]", "{": "}" };

function trackBrackets(operator: string, brackets: string[], at: number): void {
  const close = closing[operator];
  if (close !== undefined) brackets.push(close);
  else if (operator === ")" || operator === "]" || operator === "}") {
    const wanted = brackets.pop();
    if (wanted === undefined)
      throw operator === "}"
        ? new Fault('expected "}}", found a single "}"', at, { fix: 'write "}}"' })
        : new Fault(`unmatched "${operator}"`, at);
    if (wanted !== operator)
      throw new Fault(`"${wanted}" is missing before "${operator}"`, at, { fix: `write "${wanted}"` });
  }
}

export function parseNumberLiteral(literal: string): Value {
  const digits = literal.replaceAll("_", "");
  if (/^\d+$/.test(digits)) {
    const whole = Number(digits);
    return Number.isSafeInteger(whole) ? whole : BigInt(digits);
  }
  if (/^0[box]/i.test(digits)) return Number(digits);
  return float(Number(digits));
}

/**
 * Unescapes only the string's own quote. A backslash before the other kind stays, so `replace('"', '\"')` escapes
 * quotes.
 */
const unescapeOwnQuote = (body: string, quote: string | undefined): string =>
  body.replace(/\\([\s\S])/g, (pair, char: string) => (char === quote ? char : pair));

/** Decodes Python's escapes. An unknown escape keeps its backslash, so '\d' works in a regular expression. */
export function unescapeString(body: string): string {
  if (!body.includes("\\")) return body;
  return body.replace(
    /\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([0-7]{1,3})|([\s\S]))/g,
    (whole, x?: string, u?: string, long?: string, octal?: string, char?: string) => {
      const hex = x ?? u ?? long;
      if (hex !== undefined) return String.fromCodePoint(Number.parseInt(hex, 16));
      if (octal !== undefined) return String.fromCodePoint(Number.parseInt(octal, 8));
      return pythonStringEscapes[char ?? ""] ?? whole;
    },
  );
}

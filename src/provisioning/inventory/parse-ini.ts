import { ErrorCollector, type Span } from "../../base/errors/errors.ts";
import { closestMatch } from "../../base/text/closest-match.ts";
import type { SourceNode } from "../parsing/node.ts";
import { SourceText } from "../parsing/source-text.ts";
import { type ShellWord, splitShellWords } from "../parsing/split-shell-words.ts";
import { parseLiteralOrString } from "../python-compat/literal.ts";
import { expandHostEntry } from "./host-names.ts";
import {
  rejectNonHostName,
  suggestAssignmentFix,
  suggestColonPairFix,
  suggestSectionHeaderFix,
} from "./ini-fixes.ts";
import type { InventoryBuilder } from "./inventory-builder.ts";
import { type InventoryErrorDetails, inventoryError } from "./inventory-errors.ts";
import { inventoryLimits } from "./limits.ts";

interface IniOptions {
  /** Called with each variable's value. */
  readonly onValue?: ((value: SourceNode) => void) | undefined;
  /**
   * Warn about an undefined group instead of failing, because the files of a directory refer to each other's groups.
   * Ansible also warns and keeps the rest of the file.
   */
  readonly mayLackGroups?: boolean;
}

/** Parses an INI inventory into `builder`. */
export function parseIni(
  text: string,
  file: string,
  builder: InventoryBuilder,
  options: IniOptions = {},
): void {
  // A lone CR ends a line. Otherwise a leading comment would hide the whole file.
  const normalized = text.includes("\r") ? text.replace(/\r(?!\n)/g, "\n") : text;
  new IniReader(new SourceText(normalized, file), builder, options).read();
}

/**
 * Host lines that start with a bracket: `[::1]:22`, or a range followed by more than a comment, as in
 * `[1:9].example.com`.
 */
const hostInBrackets = /^\[[^\]]*\]:\d+(?:\s|$)|^\[(?:\d*:\d+|[a-z]:[a-z])(?::\d+)?\]\s*[^\s#;]/i;
const kinds = ["hosts", "children", "vars"] as const;
type Kind = (typeof kinds)[number];

/** A trimmed line and its offset in the text. */
interface Line {
  readonly text: string;
  readonly offset: number;
}
/** A group that is referenced but not yet declared by a header. */
interface Pending {
  readonly as: "vars" | "children";
  readonly span: Span;
  readonly parents: { readonly name: string; readonly span: Span }[];
}

const header = /^\[([^:\]\s]+)(?::(\w+))?\]\s*(?:#.*)?$/;
const groupLine = /^([^:\]\s]+)\s*(?:#.*)?$/;

class IniReader {
  readonly #source: SourceText;
  readonly #builder: InventoryBuilder;
  readonly #options: IniOptions;
  readonly #pending = new Map<string, Pending>();
  #group = "ungrouped";
  /** The kind of the current section. Undefined after an invalid header, whose following lines are ignored. */
  #kind: Kind | undefined = "hosts";
  readonly #errors = new ErrorCollector();

  constructor(source: SourceText, builder: InventoryBuilder, options: IniOptions) {
    this.#source = source;
    this.#builder = builder;
    this.#options = options;
  }

  read(): void {
    for (const line of linesOf(this.#source.text)) {
      if (line.text === "" || line.text.startsWith("#") || line.text.startsWith(";")) continue;
      this.#errors.attempt(() => this.#line(line));
      if (this.#errors.errors.length >= inventoryLimits.errors || this.#builder.hasTooManyHosts) break;
    }
    if (this.#errors.errors.length === 0) this.#gatherUndeclared();
    this.#errors.throwIfAny();
  }

  #line(line: Line): void {
    if (line.text.length > inventoryLimits.lineLength) {
      throw inventoryError(this.#source.file, this.#source.span(line.offset), "the line is too long", {
        why: `the line has ${line.text.length} characters; the limit is ${inventoryLimits.lineLength}`,
      });
    }
    if (line.text.startsWith("[") && !hostInBrackets.test(line.text)) {
      this.#kind = undefined;
      this.#header(line);
    } else if (this.#kind === "hosts") this.#host(line);
    else if (this.#kind === "vars") this.#variable(line);
    else if (this.#kind === "children") this.#child(line);
  }

  #header(line: Line): void {
    const found = header.exec(line.text);
    const name = found?.[1];
    if (found === null || name === undefined) throw this.#badHeader(line);
    const kind = this.#checkedKind(found[2] ?? "hosts", line);
    const span = this.#span(line);
    const isNew = !this.#builder.hasGroup(name);
    if (isNew && kind === "vars" && !this.#pending.has(name)) {
      this.#pending.set(name, { as: "vars", span, parents: [] });
    }
    this.#builder.addGroup(name, span);
    if (kind !== "vars") this.#declare(name);
    this.#group = name;
    this.#kind = kind;
  }

  /**
   * Adds a newly declared group to the parents that listed it earlier. Waiting for the declaration gives the children
   * the same order as in Ansible.
   */
  #declare(name: string): void {
    const pending = this.#pending.get(name);
    if (pending === undefined) return;
    for (const parent of pending.parents) this.#builder.addChild(parent.name, name, parent.span);
    this.#pending.delete(name);
  }

  #badHeader(line: Line): Error {
    const comment = /^\[[^\]]*\]\s*;/.test(line.text);
    return this.#error(line, `invalid section header "${line.text}"`, {
      why: "a section header is [group], [group:children] or [group:vars], without spaces",
      fix: comment
        ? "a comment after a section header must start with #"
        : suggestSectionHeaderFix(line.text),
    });
  }

  #checkedKind(kind: string, line: Line): Kind {
    const known = kinds.find((each) => each === kind);
    if (known !== undefined) return known;
    const near = kind.startsWith("child") ? "children" : closestMatch(kind, kinds);
    throw this.#error(line, `unknown section type "${kind}"`, {
      why: "a section is [group], [group:children] or [group:vars]",
      fix: near === undefined ? undefined : `write ":${near}" instead of ":${kind}"`,
    });
  }

  #host(line: Line): void {
    const [first, ...rest] = this.#words(line);
    if (first === undefined) return;
    const span = this.#wordSpan(line, first);
    rejectNonHostName(first.text, span, this.#group);
    const { names, port } = expandHostEntry(
      first.text,
      span,
      rest.map(({ text }) => text.split("=")[0] ?? ""),
    );
    const assignments = rest.map((word) => this.#assignment(line, word));
    this.#builder.addHosts({ names, port, group: this.#group, file: this.#source.file, span });
    for (const name of names) {
      for (const { key, node } of assignments) this.#builder.setHostVar(name, key, node);
    }
  }

  #assignment(line: Line, word: ShellWord) {
    const span = this.#wordSpan(line, word);
    const equals = word.text.indexOf("=");
    if (equals <= 0) {
      const isApart =
        word.text === "" || equals === 0 || line.text.slice(word.end).trimStart().startsWith("=");
      throw inventoryError(this.#source.file, span, `expected key=value, found "${word.text}"`, {
        why: "host variables have the form key=value, with no spaces around =; quote values that contain spaces",
        fix: isApart ? "write key=value without spaces around =" : suggestAssignmentFix(line.text, word),
      });
    }
    const text = word.text.slice(equals + 1);
    return { key: word.text.slice(0, equals), node: this.#value(text, span) };
  }

  #value(text: string, span: Span): SourceNode {
    const node = parseLiteralOrString(text, span);
    this.#options.onValue?.(node);
    return node;
  }

  #words(line: Line): readonly ShellWord[] {
    const split = splitShellWords(line.text);
    if ("words" in split) return split.words;
    const span = this.#source.span(line.offset + split.at);
    const file = this.#source.file;
    if (split.problem === "open-quote")
      throw inventoryError(file, span, "a quote is not closed", {
        why: "a quoted value must end with a matching quote",
        fix: "add the closing quote, or escape the quote with a backslash",
      });
    if (split.problem === "trailing-backslash") {
      throw inventoryError(file, span, "the line ends with a backslash", {
        why: "a backslash makes the next character literal; lines cannot be continued",
      });
    }
    const words = this.#words({ ...line, text: line.text.slice(0, split.at) });
    if (words.length > 1)
      throw inventoryError(file, span, 'a "#" inside a value cuts it off', {
        fix: "quote the value, or add a space before the comment",
      });
    this.#builder.addWarning(
      'everything after this "#" is ignored as a comment: add a space before it',
      span,
    );
    return words;
  }

  #variable(line: Line): void {
    const equals = line.text.indexOf("=");
    const key = line.text.slice(0, Math.max(0, equals)).trim();
    if (key === "") {
      throw this.#error(line, `expected key=value, found "${line.text}"`, {
        why: `[${this.#group}:vars] must contain one key=value per line`,
        fix: suggestColonPairFix(line.text),
      });
    }
    const rest = line.text.slice(equals + 1);
    const value = rest.trim();
    const start = line.offset + equals + 1 + (rest.length - rest.trimStart().length);
    this.#builder.setGroupVar(this.#group, key, this.#value(value, this.#source.span(start, value.length)));
  }

  #child(line: Line): void {
    const child = groupLine.exec(line.text)?.[1];
    const span = this.#span(line);
    if (child === undefined) {
      throw this.#error(line, `invalid group name "${line.text}"`, {
        why: `[${this.#group}:children] must contain one group name per line`,
      });
    }
    if (this.#builder.hasGroup(child)) {
      this.#builder.addChild(this.#group, child, span);
      return;
    }
    const pending = this.#pending.get(child) ?? { as: "children", span, parents: [] };
    pending.parents.push({ name: this.#group, span });
    this.#pending.set(child, pending);
  }

  #gatherUndeclared(): void {
    for (const [name, { as, span, parents }] of this.#pending) {
      if (this.#errors.errors.length >= inventoryLimits.errors) return;
      const state =
        as === "vars"
          ? `[${name}:vars] refers to a group that is not defined`
          : `[${parents[0]?.name}:children] lists group "${name}", which is not defined`;
      const why = "a group is defined by a [name] or [name:children] section";
      if (this.#options.mayLackGroups)
        this.#builder.addWarning(`${state} in this file or an earlier one`, span);
      else
        this.#errors.add(
          inventoryError(this.#source.file, span, state, { why, fix: `add a section [${name}]` }),
        );
    }
  }

  #span(line: Line): Span {
    return this.#source.span(line.offset, line.text.length);
  }

  #wordSpan(line: Line, word: ShellWord): Span {
    return this.#source.span(line.offset + word.start, word.end - word.start);
  }

  #error(line: Line, state: string, details: InventoryErrorDetails): Error {
    return inventoryError(this.#source.file, this.#span(line), state, details);
  }
}

function* linesOf(text: string): Generator<Line> {
  let start = 0;
  while (start <= text.length) {
    const newline = text.indexOf("\n", start);
    const end = newline < 0 ? text.length : newline;
    const raw = text.slice(start, end);
    const trimmed = raw.trimStart();
    yield { text: trimmed.trimEnd(), offset: start + raw.length - trimmed.length };
    start = end + 1;
  }
}

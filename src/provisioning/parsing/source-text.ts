import { ProvisionError, type Span } from "../../base/errors/errors.ts";
import { limits } from "./limits.ts";

interface Line {
  readonly number: number;
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** A source text with an index of its lines. Converts offsets to spans. */
export class SourceText {
  readonly file: string;
  readonly text: string;
  /** Line start offsets. Extended on demand, so an error near the top of a huge file is reported quickly. */
  readonly #starts = [0];
  /** Caches the most recently used line, because consecutive spans are usually on the same line and can share its text. */
  #lastLine: Line = { number: 0, start: 0, end: -1, text: "" };

  constructor(text: string, file: string) {
    this.file = file;
    this.text = text;
  }

  /** Returns the span at `offset`. `length` is truncated at the end of the line. */
  span(offset: number, length = 1): Span {
    if (offset < this.#lastLine.start || offset > this.#lastLine.end) this.#lastLine = this.#lineAt(offset);
    const { number: line, start, text: sourceLine } = this.#lastLine;
    const column = offset - start + 1;
    const remaining = Math.max(1, sourceLine.length - column + 1);
    return {
      file: this.file,
      line,
      column,
      length: Math.max(1, Math.min(length, remaining)),
      sourceLine,
    };
  }

  #lineAt(offset: number): Line {
    this.#indexThrough(offset);
    let low = 0;
    let high = this.#starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#starts[middle] ?? 0) <= offset) low = middle;
      else high = middle - 1;
    }
    const start = this.#starts[low] ?? 0;
    const end = (this.#starts[low + 1] ?? this.text.length + 1) - 1;
    const text = this.text.slice(start, this.text[end - 1] === "\r" ? end - 1 : end);
    return { number: low + 1, start, end, text };
  }

  #indexThrough(offset: number): void {
    for (let start = this.#starts.at(-1) ?? 0; start <= offset;) {
      start = this.text.indexOf("\n", start) + 1;
      if (start === 0) return;
      this.#starts.push(start);
    }
  }
}

/** Rejects a text whose parsing would take more than a gigabyte of memory. */
export function rejectHugeText(text: string, file: string): void {
  if (text.length <= limits.textBytes) return;
  throw new ProvisionError({
    code: "bad-yaml",
    action: `read "${file}"`,
    state: `the file is too large (${text.length} characters)`,
    span: { file, line: 1, column: 1 },
    why: `the limit for a source file is ${limits.textBytes} characters`,
    fix: "split it into smaller files",
  });
}

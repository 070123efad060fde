/** Finds secrets in text by their values, and learns what is made of them. */
import { encodeHostText } from "./host-text.ts";
import { formsOf } from "./secret-forms.ts";
import { stripControls } from "./strip-controls.ts";
import { presentIn, TextTree } from "./text-tree.ts";

const stars = "********";
/** Shorter values would blank out half of every line, and protect nothing. */
const shortestSecret = 4;
/** A line of a secret, or a piece that was cut out of one, is more often an everyday word. */
const shortestPart = 8;

const linesOf = (text: string): string[] => text.split("\n").map((line) => line.trim());

/** Where a quoted text next breaks off, as we or a database server mark it; or -1. */
function cutIn(text: string, from: number): number {
  const mark = /…|\.\.\./g;
  mark.lastIndex = from;
  return mark.exec(text)?.index ?? -1;
}

export class SecretMask {
  readonly #sources: readonly ReadonlySet<string>[];
  #taken = 0;
  readonly #known = new Set<string>();
  readonly #forms = new TextTree();
  #forDebug: SecretMask | undefined;

  /** The sets may grow. */
  constructor(...sources: readonly ReadonlySet<string>[]) {
    this.#sources = sources;
  }

  /** A mask that hides `passwords` too, but not where the playbook asks to see them. The set may grow. */
  withArguments(passwords: ReadonlySet<string>): SecretMask {
    const wider = new SecretMask(...this.#sources, passwords);
    wider.#forDebug = this;
    return wider;
  }

  /** For what debug and pause are told to show: a password that the run has made may exist nowhere else. */
  get forDebug(): SecretMask {
    return this.#forDebug ?? this;
  }

  get isEmpty(): boolean {
    const size = this.#sources.reduce((sum, source) => sum + source.size, 0);
    if (size !== this.#taken)
      for (const source of this.#sources) for (const secret of source) this.#learn(secret);
    this.#taken = size;
    return this.#known.size === 0;
  }

  readonly hide = (text: string): string => {
    let shown = "";
    let from = 0;
    for (const [start, end] of this.#placesIn(text)) {
      shown += text.slice(from, start) + stars;
      from = end;
    }
    return shown + text.slice(from);
  };

  /** The secrets in a text as they stand there, line by line. */
  foundIn(text: string): string[] {
    return this.#placesIn(text)
      .flatMap(([start, end]) => linesOf(text.slice(start, end)))
      .filter((line) => line.length >= shortestSecret);
  }

  /**
   * Texts were made of one with the secrets `found`. If one of these is no longer to be seen, it may be in any line that is
   * new: such lines are secrets now. `given`: all that went in.
   */
  noteMade(found: readonly string[], given: string, made: readonly string[]): void {
    const lost = this.#lostIn(made.join("\n"), found);
    if (lost.length === 0) return;
    const open = this.hide(given);
    const least = lost.reduce((shortest, { length }) => Math.min(shortest, length), shortestPart);
    const lines = new Set(made.flatMap(linesOf).filter(({ length }) => length >= least));
    const shown = new Map([...lines].map((line) => [line, this.hide(line)]));
    const old = presentIn(open, [...shown.values()]);
    for (const [line, hidden] of shown) if (!old.has(hidden)) this.#learn(line);
  }

  /** Data with the secrets `found` was written out. Of one that was folded or escaped on the way, the pieces are secrets now. */
  noteWritten(found: readonly string[], written: string): void {
    const starts = new Set<string>();
    for (const secret of this.#lostIn(written, found))
      for (let at = 0; at + shortestSecret <= secret.length; at++)
        starts.add(secret.slice(at, at + shortestSecret));
    if (starts.size === 0) return;
    const open = this.hide(written);
    for (let at = 0; at < open.length; at++) {
      const start = at;
      while (starts.has(open.slice(at, at + shortestSecret))) at++;
      if (at > start) this.#learn(open.slice(start, at + shortestSecret - 1).trim());
    }
  }

  add(secret: string): void {
    this.#learn(secret);
    this.#forDebug?.add(secret);
  }

  #learn(secret: string): void {
    if (secret.length < shortestSecret || secret.trim() === "" || this.#known.has(secret)) return;
    this.#known.add(secret);
    const parts = linesOf(secret).filter((line) => line !== secret && line.length >= shortestPart);
    // As `raw` and `script` give it back.
    if (secret.includes("\n")) parts.push(secret.replaceAll("\n", "\r\n"));
    for (const form of [secret, ...parts].flatMap(formsOf)) {
      this.#forms.add(form);
      // Reports take control characters out, before a text is quoted or after, and mask only then.
      const shown = stripControls(form);
      if (shown !== form && shown.trim().length >= shortestSecret) this.#forms.add(shown);
    }
    this.#learn(stripControls(secret));
    // Bytes that are no UTF-8 are U+FFFD in messages, and Latin-1 in diffs.
    if (!secret.isWellFormed())
      for (const as of ["utf8", "latin1"] as const) this.#learn(encodeHostText(secret).toString(as));
  }

  /** Those that the text has in no form. The forms that it has are secrets now: what was quoted may be quoted again. */
  #lostIn(text: string, secrets: readonly string[]): string[] {
    const plain = presentIn(text, secrets);
    const others = [...new Set(secrets)].filter((secret) => !plain.has(secret));
    const forms = others.map(formsOf);
    const quoted = presentIn(text, forms.flat());
    for (const form of quoted) this.#learn(form);
    return others.filter((_, index) => !forms[index]?.some((form) => quoted.has(form)));
  }

  /** Secrets that overlap have one place. */
  #placesIn(text: string): [start: number, end: number][] {
    const places: [number, number][] = [];
    if (this.isEmpty) return places;
    let cut = cutIn(text, 0);
    for (let at = 0; at + shortestSecret <= text.length; at++) {
      if (cut >= 0 && cut < at) cut = cutIn(text, at);
      // A message may quote only the beginning of a value.
      const end = this.#forms.endAt(text, at, cut - at >= shortestSecret ? cut : -1);
      if (end === at) continue;
      const last = places.at(-1);
      if (last !== undefined && at < last[1]) last[1] = Math.max(last[1], end);
      else places.push([at, end]);
    }
    return places;
  }
}

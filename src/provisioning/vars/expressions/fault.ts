import type { Span } from "../../../base/errors.ts";
import { nearest } from "../../../base/nearest.ts";

/**
 * What an expression needed and did not find. "member" is one of a value that is no mapping, "demand" is the filter
 * `mandatory`.
 */
export interface Missing {
  readonly of: "variable" | "key" | "member" | "method" | "host" | "demand";
  readonly name: string;
  /** The type of the value that has no such key or member. */
  readonly owner?: string | undefined;
}
interface Help {
  /** What the user can type to mend it. A function is called only if the fault is told. */
  readonly fix?: string | (() => string | undefined) | undefined;
  readonly missing?: Missing | undefined;
  /** What a task registers of it, where conditions of playbooks look for other words than ours. */
  readonly says?: string | undefined;
}

export interface FaultLocation {
  readonly span: Span;
  /** The template that was rendered. */
  readonly text?: string | undefined;
  /** What was being done: `render the variable "x"`. */
  readonly subject: string;
  /** As it was written, where it is an expression without braces, like a condition. */
  readonly expression?: string | undefined;
}

/** A mistake in an expression, before it has a place in a file. */
export class Fault extends Error {
  /** Offset into the template text; absent: where the evaluation stood. */
  readonly at: number | undefined;
  readonly #fix: Help["fix"];
  readonly missing: Missing | undefined;
  readonly says: string | undefined;
  /** Set once the text that it happened in is known. */
  located: FaultLocation | undefined;
  /** The condition that was asked, however deep in its variables the mistake lies. */
  condition: string | undefined;
  /** The lazy variables through which the mistake was reached, innermost first. */
  readonly through: string[] = [];
  constructor(message: string, at?: number, { fix, missing, says }: Help = {}) {
    super(message);
    this.at = at;
    this.#fix = fix;
    this.missing = missing;
    this.says = says;
  }

  get fix(): string | undefined {
    return typeof this.#fix === "function" ? this.#fix() : this.#fix;
  }

  /** The same mistake at another offset. */
  movedTo(at: number | undefined): Fault {
    return new Fault(this.message, at, { fix: this.#fix, missing: this.missing, says: this.says });
  }
}

/** Undefined if there is no name like it. */
export function nameFix(name: string, names: Iterable<string>): string | undefined {
  const near = nearest(name, names);
  return near === undefined || near === name ? undefined : `write "${near}" instead of "${name}"`;
}

export const unknownName = (what: string, name: string, names: readonly string[], at?: number): Fault =>
  new Fault(`there is no ${what} "${name}"`, at, { fix: nameFix(name, names) });

/** It does not say to install by name: at the public server anybody may have taken that of a private collection. */
function collectionFix(name: string): string | undefined {
  const collection = /^(?!ansible\.(?:builtin|legacy)\.)(\w+\.\w+)\./.exec(name)?.[1];
  if (collection === undefined) return undefined;
  return `if the collection ${collection} is missing or too old, name it with its version in requirements.yml, then provision galaxy install`;
}

/** Without Ansible nobody can tell whether others have one of that name. */
export function unknownPlugin(
  what: string,
  name: string,
  names: readonly string[],
  lacksAnsible = false,
  at?: number,
): Fault {
  if (!lacksAnsible)
    return new Fault(`there is no ${what} "${name}"`, at, {
      fix: nameFix(name, names) ?? collectionFix(name),
    });
  const install = `${what}s of collections and of ${what}_plugins/ need Ansible: apt-get install ansible`;
  if (names.includes(name))
    return new Fault(
      `the ${what} "${name}" of ${what}_plugins/ replaces the built-in one, and cannot be called`,
      at,
      { fix: install },
    );
  const near = nameFix(name, names);
  const fix = near === undefined ? install : `${near}; ${install}`;
  return new Fault(`there is no ${what} "${name}"`, at, { fix });
}

export class DivisionByZero extends Fault {
  constructor() {
    super("a division by zero");
  }
}

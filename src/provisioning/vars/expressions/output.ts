/** What a template puts out, kept in pieces: one piece alone keeps its type. */
import { limitText } from "./limit-size.ts";
import { expressionLimits } from "./limits.ts";
import { spend } from "./render-budget.ts";
import { str } from "./text.ts";
import { blankText, Dict, isList, isMapping, Undefined, type Value } from "./value.ts";

/** Pieces that are no text have no length yet. Beyond so many they count as steps. */
const freePieces = 1_000_000;

export class Output {
  readonly #pieces: Value[] = [];
  readonly #isOfString: boolean;
  /** The texts of lists and mappings, by their places. */
  readonly #printed = new Map<number, string>();
  #chars = 0;
  /** Of the one piece that is only handed on, and does not count. */
  #readChars = 0;
  /** Where a list or mapping stands that may still change. */
  #changeable: number | undefined;
  /** A string of a playbook may come to a list or a mapping; a file and a macro come to text. */
  constructor(isOfString = false) {
    this.#isOfString = isOfString;
  }
  push(value: Value): void {
    if (value instanceof Undefined) {
      blankText(value);
      return;
    }
    if (typeof value === "string") {
      if (value === "") return;
      if (this.#readChars === 0 && wasRead(value)) this.#readChars = value.length;
      else this.#chars += value.length;
      limitText(this.#chars);
    } else if (this.#pieces.length > freePieces) spend(1);
    if (value !== null) this.#print();
    if (isList(value) || isMapping(value)) this.#changeable = this.#pieces.length;
    this.#pieces.push(value);
  }
  /**
   * What is printed stays so, whatever a later expression does to it. As in Ansible, the first piece of a string waits
   * for the second: it may be the only one.
   */
  beforeExpression(): void {
    if (this.#changeable !== 0 || !this.#isOfString) this.#print();
  }
  #print(): void {
    if (this.#changeable === undefined) return;
    this.#printed.set(this.#changeable, str(this.#pieces[this.#changeable] ?? null));
    this.#changeable = undefined;
  }
  asPrinted(): readonly Value[] {
    return this.#printed.size === 0
      ? this.#pieces
      : this.#pieces.map((piece, at) => this.#printed.get(at) ?? piece);
  }
  /** `none` is how null is printed. */
  text(none = ""): string {
    const text = this.asPrinted()
      .map((piece) => (piece === null ? none : str(piece)))
      .join("");
    limitText(text.length - this.#readChars);
    return text;
  }
  /** A piece that stands alone keeps its type, several become text. Pieces that print as nothing do not count. */
  value(none = ""): Value {
    const isHidden = none === "" && this.#pieces.length > 1;
    const [first = null, second] = isHidden ? this.#pieces.filter(isSeen) : this.#pieces;
    return second === undefined && this.#pieces.length > 0 ? wholly(first) : this.text(none);
  }
}

/** So long a text is a file's, or what a host said: as it came, or encoded or joined. */
const wasRead = ({ length }: string): boolean =>
  length > expressionLimits.outputChars && length <= expressionLimits.lookupBytes;

const isSeen = (piece: Value): boolean => piece !== null;

const checked = new WeakSet<object>();

/**
 * A list of which `map` found no item is undefined as a whole, and so is the variable that comes to it. What has a
 * cause may be a member of another host's variable, whose siblings stay of use.
 */
function wholly(value: Value): Value {
  if (value instanceof Undefined && value.cause === undefined) blankText(value);
  if ((!isList(value) && !(value instanceof Dict)) || checked.has(value)) return value;
  if (isList(value)) for (const item of value) wholly(item);
  else for (const [, member] of value.entries()) wholly(member);
  checked.add(value);
  return value;
}

/**
 * What a filter has returned and no data can stand for: a version, a network, a path. It stays in Python, which is asked
 * whenever the expression does something with it. Where it leaves the expression it is its text, as in Ansible.
 */
import { type CallArgs, isList, isNumeric, PyObject, toNumber, type Value } from "./value.ts";

/** Undefined: the object has no such member, or the operation no meaning. */
export type Operate = (operation: string, given: CallArgs) => Value | undefined;

export class KeptObject extends PyObject {
  readonly typeName: string;
  readonly handle: string;
  readonly #text: string;
  readonly #operate: Operate;

  constructor([handle, typeName, text]: readonly Value[], operate: Operate) {
    super();
    this.handle = String(handle);
    this.typeName = String(typeName);
    this.#text = String(text);
    this.#operate = operate;
  }
  #ask(operation: string, ...args: readonly Value[]): Value | undefined {
    return this.#operate(operation, { args: [this, ...args], kwargs: new Map() });
  }
  override text(): string {
    return this.#text;
  }
  override keyText(): string {
    return this.#text;
  }
  override attribute(name: string): Value | undefined {
    return this.#ask("attribute", name);
  }
  override item(key: Value): Value | undefined {
    return this.#ask("item", key);
  }
  override call({ args, kwargs }: CallArgs): Value {
    return this.#operate("call", { args: [this, ...args], kwargs }) ?? null;
  }
  override iterate(): Iterable<Value> | undefined {
    const items = this.#ask("iterate") ?? null;
    return isList(items) ? items : undefined;
  }
  override has(item: Value): boolean {
    return this.#ask("in", item) === true;
  }
  override truth(): boolean {
    return this.#ask("truth") === true;
  }
  override equals(other: Value): boolean {
    return this.#ask("==", other) === true;
  }
  override compareTo(other: Value): number | undefined {
    const order = this.#ask("order", other) ?? null;
    return isNumeric(order) ? toNumber(order) : undefined;
  }
  override binary(operator: string, other: Value): Value | undefined {
    return this.#ask(operator, other);
  }
  /** As `int`, `float` or `len` of Python makes it. */
  number(kind: "int" | "float" | "len"): Value | undefined {
    return this.#ask(kind);
  }
}

/** Copies of variables that cost what is read of them: each round of a loop gets its own, also of a large table. */
import { own } from "./locals.ts";
import { withSealsOf } from "./sealed.ts";
import {
  Dict,
  isList,
  isMapping,
  type Mapping,
  mappingEntries,
  mappingGet,
  mappingKeys,
  mappingSize,
  PyObject,
  Tuple,
  type Value,
} from "./value.ts";

/** As `ownCopy`, of a value that nobody changes meanwhile. */
export function lazyCopy(value: Value): Value {
  if (typeof value !== "object" || value instanceof Tuple || value instanceof PyObject) return value;
  if (isList(value)) return own(withSealsOf(value, lazyList(value)));
  return isMapping(value) ? withSealsOf(value, new LazyDict(value)) : value;
}

/** Below this, and for texts and numbers, copying at once is cheaper than reading through a proxy. */
const longListItems = 64;

function lazyList(source: readonly Value[]): Value[] {
  if (source.length < longListItems || !isMapping(source[0] ?? null)) return source.map(lazyCopy);
  const copied = new Set<string | symbol>();
  // Methods that move items do so by reading and writing, so these two see all.
  return new Proxy(source.slice(), {
    get(list, place) {
      if (!copied.has(place) && Object.hasOwn(list, place)) {
        copied.add(place);
        Reflect.set(list, place, lazyCopy(Reflect.get(list, place)));
      }
      return Reflect.get(list, place);
    },
    set(list, place, item) {
      copied.add(place);
      return Reflect.set(list, place, item);
    },
  });
}

/** While it has a source, its own entries are only those that were read. */
class LazyDict extends Dict {
  #source: Mapping | undefined;
  constructor(source: Mapping) {
    super();
    this.#source = source;
  }
  #fill(): void {
    if (this.#source === undefined) return;
    for (const [key, member] of mappingEntries(this.#source)) {
      const copy = super.get(key) ?? lazyCopy(member);
      // The order is that of the source, not that of reading.
      super.delete(key);
      super.set(key, copy);
    }
    this.#source = undefined;
  }
  override get size(): number {
    const source = this.#source;
    if (source === undefined) return super.size;
    return mappingSize(source);
  }
  override get(key: Value): Value | undefined {
    // Plain data would answer to 1 as to "1".
    if (typeof key !== "string" && !(this.#source instanceof Dict)) this.#fill();
    if (this.#source !== undefined && !super.has(key)) {
      const member = mappingGet(this.#source, key);
      if (member !== undefined) super.set(key, lazyCopy(member));
    }
    return super.get(key);
  }
  override has(key: Value): boolean {
    return this.get(key) !== undefined;
  }
  override set(key: Value, value: Value): void {
    this.#fill();
    super.set(key, value);
  }
  override delete(key: Value): void {
    this.#fill();
    super.delete(key);
  }
  override copy(): Dict {
    this.#fill();
    return super.copy();
  }
  override entries(): IterableIterator<[Value, Value]> {
    this.#fill();
    return super.entries();
  }
  override keys(): Value[] {
    return this.#source === undefined ? super.keys() : mappingKeys(this.#source);
  }
}

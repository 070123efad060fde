/**
 * A queue that is round-robin across owners, and across names within each owner. Hundreds of items with one name do not
 * delay other names, and an owner with many names does not delay other owners. Items with the same owner and name stay
 * in order.
 */
export class FairQueue<T> {
  readonly #waiting = new Map<string, Map<string, T[]>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  push(owner: string, name: string, item: T): void {
    const names = this.#waiting.getOrInsertComputed(owner, () => new Map<string, T[]>());
    const row = names.get(name);
    if (row === undefined) names.set(name, [item]);
    else row.push(item);
    this.#size += 1;
  }

  /** Removes and returns the next item, or undefined if the queue is empty. */
  shift(): T | undefined {
    const [[owner, names] = []] = this.#waiting;
    const [[name, row] = []] = names ?? [];
    if (owner === undefined || names === undefined || name === undefined || row === undefined)
      return undefined;
    const item = row.shift();
    this.#size -= 1;
    // Reinserting moves a key to the end, because a Map keeps insertion order.
    names.delete(name);
    if (row.length > 0) names.set(name, row);
    this.#waiting.delete(owner);
    if (names.size > 0) this.#waiting.set(owner, names);
    return item;
  }
}

/**
 * A priority queue whose ranks are re-evaluated lazily. Ranks may only get worse, so the first item is still the best
 * if its rank has not changed.
 */
export class LazyPriorityQueue<T> {
  /** A min-heap, ordered by each item's rank when it was last evaluated. */
  readonly #heap: { readonly item: T; rank: Rank }[];
  readonly #rankOf: (item: T) => Rank;

  constructor(items: readonly T[], rankOf: (item: T) => Rank) {
    this.#rankOf = rankOf;
    this.#heap = items.map((item) => ({ item, rank: rankOf(item) }));
    for (let at = this.#heap.length >> 1; at >= 0; at -= 1) this.#sink(at);
  }

  best(): T | undefined {
    for (let [first] = this.#heap; first !== undefined; [first] = this.#heap) {
      const now = this.#rankOf(first.item);
      if (compareRanks(now, first.rank) === 0) return first.item;
      first.rank = now;
      this.#sink(0);
    }
    return undefined;
  }

  #sink(from: number): void {
    const heap = this.#heap;
    for (let at = from; ;) {
      let least = at;
      for (const below of [2 * at + 1, 2 * at + 2]) {
        const [one, other] = [heap[below], heap[least]];
        if (one !== undefined && other !== undefined && compareRanks(one.rank, other.rank) < 0) least = below;
      }
      const [sinking, rising] = [heap[at], heap[least]];
      if (least === at || sinking === undefined || rising === undefined) return;
      heap[at] = rising;
      heap[least] = sinking;
      at = least;
    }
  }
}

/** Compared lexicographically. The lowest rank is the best. */
export type Rank = readonly [number, number, number];

export const compareRanks = (a: Rank, b: Rank): number => a[0] - b[0] || a[1] - b[1] || a[2] - b[2];

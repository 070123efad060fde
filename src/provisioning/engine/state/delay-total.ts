/** Sums the time during which at least one host was delayed. Overlapping delays count once. */
export class DelayTotal {
  /** Disjoint and in chronological order. */
  readonly #intervals: { readonly startMs: number; readonly endMs: number }[] = [];

  /** Delays must be added in the order in which they end. */
  add(delayMs: number, endMs: number): void {
    let startMs = endMs - delayMs;
    const firstOverlap = this.#intervals.findLastIndex((each) => each.endMs < startMs) + 1;
    for (const each of this.#intervals.splice(firstOverlap)) startMs = Math.min(startMs, each.startMs);
    this.#intervals.push({ startMs, endMs });
  }

  get totalMs(): number {
    return Math.round(this.#intervals.reduce((sum, { startMs, endMs }) => sum + endMs - startMs, 0));
  }
}

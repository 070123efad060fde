/**
 * How far the hosts' proxies have come. An instance that leaves is ended only when they have all served a list of apps
 * that says so, and a deployment likewise: a reload may be slow, and a proxy may listen to a master that has fallen silent.
 */

/** Each asks twice a minute at least. One that is not heard for longer is taken to be off. */
const rememberedMs = 45_000;
/** Within this they have found a new leader: each tries again after two seconds, and may meet a dead host first. */
const findLeaderMs = 5_000;
const mostProxies = 20_000;
const longestName = 253;

interface Proxy {
  readonly askedAt: number;
  /** When it asked for the last list that it has served. */
  readonly servedAt: number;
}

/** Times are of the leader's monotonic clock. */
export class Proxies {
  readonly #known = new Map<string, Proxy>();
  #expectedUntil = Number.NEGATIVE_INFINITY;

  /** The leader before may have waited for some: until they can have come, nothing counts as served. */
  expect(now: number): void {
    this.#expectedUntil = now + findLeaderMs;
  }

  asks(name: string, now: number): void {
    const before = this.#known.get(name);
    if (name.length > longestName || (before === undefined && this.#known.size >= mostProxies)) return;
    this.#known.set(name, { askedAt: now, servedAt: before?.servedAt ?? Number.NEGATIVE_INFINITY });
  }

  /** What it asked for last. */
  serves(name: string): void {
    const askedAt = this.#known.get(name)?.askedAt;
    if (askedAt !== undefined) this.#known.set(name, { askedAt, servedAt: askedAt });
  }

  /** What was decided until then is served by all; Infinity where there are none. */
  servedUntil(now: number): number {
    if (now < this.#expectedUntil) return Number.NEGATIVE_INFINITY;
    let until = Number.POSITIVE_INFINITY;
    for (const [name, { askedAt, servedAt }] of this.#known)
      if (now - askedAt > rememberedMs) this.#known.delete(name);
      else until = Math.min(until, servedAt);
    return until;
  }
}

/**
 * Caches one machine's query results. A result is valid for the same query by the same user, until the machine changes
 * or the result expires (rules: same question, stale after a step, answers age).
 */
import type { Query, QueryResult } from "../../host-scripts/query.ts";
import type { ShellSelector } from "../../transport/session.ts";
import { KeyedMutex } from "./keyed-mutex.ts";
import { queryKey } from "./query-key.ts";

export interface CachedResult {
  readonly answer: QueryResult;
  readonly epoch: number;
  /** Monotonic time at which the result arrived. */
  readonly atMs: number;
}

/** Query types whose results can change without any step. */
const volatile: ReadonlySet<Query["of"]> = new Set(["unit", "script", "tcp", "http"]);

export const queryCacheKey = (query: Query, actingUser: string): string =>
  `${actingUser}\u0000${queryKey(query)}`;

export type OutdatedShellState = ShellSelector | "homes";

/** State of a machine, shared by all inventory hosts that refer to it. */
export class MachineState {
  /** Counts the changes to the machine. A query result that was cached at another count is stale. */
  epoch = 0;
  /** The time of the last change to the machine. */
  changedAtMs = Number.NEGATIVE_INFINITY;
  /** Number of `async` jobs running on the machine. */
  jobs = 0;
  /** Check mode skipped a change, so later results may be wrong (rule: unsure in check mode). */
  isUnsure = false;
  /** Serializes tasks that change the same file (rule: in turn). */
  readonly fileMutex = new KeyedMutex();
  /**
   * One listener per connection to the machine. A listener is called when steps on another connection change how a new
   * shell would start, so that its open shells must be replaced (rule: fresh shells).
   */
  readonly ways = new Set<(outdated: OutdatedShellState) => void>();
  /** The systemd units that this run has started. */
  readonly startedUnits = new Set<string>();
  /** Mount points of network file systems. */
  networkMounts: readonly string[] = [];
  /** Other mount points that another machine may have too, such as a container's volumes. */
  volumes: readonly string[] = [];
}

export interface ResultLifetimes {
  /** Lifetime of results that can change without any step. */
  readonly volatileMs: number;
  /** Lifetime of all other results. They expire because someone else may be changing the machine. */
  readonly steadyMs: number;
}

export class QueryCache {
  readonly #results = new Map<string, CachedResult>();
  readonly #lifetimes: ResultLifetimes;
  #machine = new MachineState();
  /** Results older than this time are expired. */
  #sinceMs = Number.NEGATIVE_INFINITY;

  constructor(ages: ResultLifetimes) {
    this.#lifetimes = ages;
  }

  get epoch(): number {
    return this.#machine.epoch;
  }

  get machine(): MachineState {
    return this.#machine;
  }

  /**
   * Switches to the state of a machine that is already known under another name. Results received since its last change
   * remain valid.
   */
  share(machine: MachineState): void {
    if (machine === this.#machine) return;
    for (const [key, stored] of this.#results) {
      if (stored.atMs > machine.changedAtMs) this.#results.set(key, { ...stored, epoch: machine.epoch });
      else this.#results.delete(key);
    }
    this.#machine = machine;
  }

  /** Invalidates all results because the machine was changed, or may have been. Returns the new change counter. */
  bump(nowMs: number): number {
    this.#results.clear();
    this.#machine.changedAtMs = nowMs;
    return ++this.#machine.epoch;
  }

  /** Expires all results received before `nowMs`, because anything may have happened since. */
  expire(nowMs: number): void {
    this.#sinceMs = Math.max(this.#sinceMs, nowMs);
  }

  /** Stores a result, unless a step has made it stale in the meantime. */
  keep(key: string, stored: CachedResult): void {
    if (stored.epoch === this.#machine.epoch) this.#results.set(key, stored);
  }

  find(key: string, query: Query, nowMs: number): QueryResult | undefined {
    const stored = this.#results.get(key);
    if (stored === undefined || stored.epoch !== this.#machine.epoch) return undefined;
    const ageMs = volatile.has(query.of) ? this.#lifetimes.volatileMs : this.#lifetimes.steadyMs;
    return nowMs - stored.atMs > ageMs || stored.atMs < this.#sinceMs ? undefined : stored.answer;
  }
}

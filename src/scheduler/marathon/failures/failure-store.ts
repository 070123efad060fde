/**
 * The failure history in the store, below /failures:
 *
 *   /leader                              the last writer; see `FencedStore`
 *   /records/<time>-<hash of the task>   one failure
 */
import { createHash } from "node:crypto";
import pLimit from "p-limit";
import { type Store, type StoreOperation, subtree } from "../../store.ts";
import type { AppId } from "../model/app.ts";
import { FencedStore } from "../storage/fenced-store.ts";
import { decodeFailure, encodeFailure, type FailureRecord, maxRecordBytes } from "./failure-record.ts";
import { selectFailures } from "./select-failures.ts";

const recordsKey = "/records";
/** Low, because the engine's commits share the connection. */
const maxConcurrentReads = 16;

const keyOf = ({ timestamp, taskId }: FailureRecord): string =>
  `${recordsKey}/${timestamp}-${createHash("sha256").update(taskId).digest("hex").slice(0, 16)}`;

/** The history during one leader's term. Calls of `save` must not overlap. */
export class FailureStore {
  readonly #store: Store;
  readonly #holder: string;
  /** The history by key, including records that are not stored yet. */
  readonly #records = new Map<string, FailureRecord>();
  /** The keys in the store that this release may delete. */
  readonly #stored = new Set<string>();
  #loading: Promise<void> | undefined;
  #fenced: FencedStore | undefined;

  constructor(root: Store, holder: string) {
    this.#store = subtree(root, "/failures");
    this.#holder = holder;
  }

  /** Reads the stored records, unless an earlier call has. */
  load(): Promise<void> {
    this.#loading ??= this.#readNewNodes().catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    });
    return this.#loading;
  }

  /** Returns an app's records, newest first. */
  of(appId: AppId, now: number): readonly FailureRecord[] {
    return selectFailures(
      [...this.#records.values()].filter((record) => record.appId === appId),
      now,
    );
  }

  add(record: FailureRecord): void {
    // Only an id that is too long for any agent to launch makes a record this large.
    if (encodeFailure(record).length <= maxRecordBytes) this.#records.set(keyOf(record), record);
  }

  /** Applies the limits and stores the changes. After a rejection, the next call stores them. */
  async save(now: number): Promise<void> {
    this.#prune(now);
    await this.load();
    if (this.#changes(now).length === 0) return;
    const fenced = this.#fenced ?? (await this.#takeOver());
    // A failed commit leaves the version of the fence unknown.
    this.#fenced = undefined;
    const changes = this.#changes(now);
    await fenced.commit(changes);
    this.#fenced = fenced;
    for (const { op, key } of changes)
      if (op === "put") this.#stored.add(key);
      else this.#stored.delete(key);
  }

  /** Locks out the previous leader, then reads what it or a failed commit has written since `load`. */
  async #takeOver(): Promise<FencedStore> {
    const fenced = await FencedStore.take(this.#store, this.#holder);
    await this.#readNewNodes();
    return fenced;
  }

  async #readNewNodes(): Promise<void> {
    const keys = (await this.#store.list(recordsKey)).map((name) => `${recordsKey}/${name}`);
    const unread = keys.filter((key) => !this.#stored.has(key));
    await pLimit(maxConcurrentReads).map(unread, async (key) => {
      const node = await this.#store.get(key);
      if (node === undefined || node.isClosed) return;
      const record = decodeFailure(node.value);
      if (record === "later-format") return;
      this.#stored.add(key);
      if (record !== "corrupt") this.#records.set(key, record);
    });
  }

  #prune(now: number): void {
    const kept = new Set(selectFailures(this.#records.values(), now));
    for (const [key, record] of this.#records) if (!kept.has(record)) this.#records.delete(key);
  }

  /** Deletions come first, so that a commit in several parts never exceeds the limits. */
  #changes(now: number): readonly StoreOperation[] {
    this.#prune(now);
    const stale = [...this.#stored].filter((key) => !this.#records.has(key));
    const added = [...this.#records].filter(([key]) => !this.#stored.has(key));
    return [
      ...stale.map((key): StoreOperation => ({ op: "delete", key })),
      ...added.map(([key, record]): StoreOperation => ({ op: "put", key, value: encodeFailure(record) })),
    ];
  }
}

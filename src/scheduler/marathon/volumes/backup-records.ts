/**
 * The outcomes of the latest backups and verifications, stored below `backupRecordsRoot`:
 *
 *   /sets/<hash of the key>   a volume set
 *   /retention                the removal of old snapshots
 *   /cluster                  the upload of the cluster state, which `cluster-backup` writes
 *   /copies                   the copying between the stores, which it writes too
 */
import { createHash } from "node:crypto";
import pLimit from "p-limit";
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { isCopyId } from "../../mesos/protocol/volume-work.ts";
import { type Store, subtree } from "../../store.ts";
import { type VolumeSet, volumeIdsOf } from "../core/volumes/volume-sets.ts";
import { FencedStore } from "../storage/fenced-store.ts";

export const backupRecordsRoot = "/backups";
export const clusterRecordKey = "/cluster";
export const copiesRecordKey = "/copies";

const historySchema = z.object({
  last: z
    .object({
      at: z.number(),
      snapshot: z.string().optional(),
      pauseMs: z.number().optional(),
      /** Why a store did not get the snapshot. */
      copyProblem: z.string().optional(),
      /** How much a verification proved: that the files restore, that the app starts, or that its check passes. */
      check: z.enum(["files", "start", "command"]).optional(),
    })
    .optional(),
  /** Set if the latest attempt failed. */
  failure: z.object({ at: z.number(), message: z.string() }).optional(),
});
export type History = z.infer<typeof historySchema>;

const recordSchema = z.object({
  format: z.literal([1, 2]),
  /** Since format 2, which only volume sets use: the IDs of the volumes that the record is about. */
  volumes: z.array(z.string()).readonly().optional(),
  /** The date from which backups were expected. */
  since: z.number(),
  backup: historySchema.default({}),
  verify: historySchema.default({}),
});
export type BackupRecord = z.infer<typeof recordSchema>;

export const newRecord = (since: number): BackupRecord => ({ format: 1, since, backup: {}, verify: {} });

export const recordFor = (set: VolumeSet, record: BackupRecord): BackupRecord => ({
  ...record,
  format: 2,
  volumes: volumeIdsOf(set),
});

/** False if the set has a volume that started empty since. A copy continues the data of the volume before it. */
export const describesSet = ({ volumes }: BackupRecord, set: VolumeSet): boolean =>
  volumes === undefined || volumeIdsOf(set).every((id) => isCopyId(id) || volumes.includes(id));

export const encodeRecord = (record: BackupRecord): Uint8Array => Buffer.from(JSON.stringify(record));

/** An unreadable record counts as absent. That only makes the next backup start early. */
export async function readRecord(store: Store, key: string): Promise<BackupRecord | undefined> {
  const stored = await store.get(key);
  try {
    return stored && recordSchema.parse(parseJson(new TextDecoder().decode(stored.value)));
  } catch {
    return undefined;
  }
}

/** No volume set has this key, because theirs start with a slash. */
export const retentionKey = "retention";
const nodeOf = (key: string): string =>
  key === retentionKey
    ? "/retention"
    : `/sets/${createHash("sha256").update(key).digest("hex").slice(0, 32)}`;

const maxConcurrentReads = 200;

/** The records during one leader's term. */
export class BackupRecords {
  readonly #store: Store;
  readonly #fenced: FencedStore;
  readonly #byNode = new Map<string, BackupRecord | undefined>();
  readonly #oneAtATime = pLimit(1);

  private constructor(store: Store, fenced: FencedStore) {
    this.#store = store;
    this.#fenced = fenced;
  }

  static async open(root: Store, holder: string): Promise<BackupRecords> {
    const store = subtree(root, backupRecordsRoot);
    const records = new BackupRecords(store, await FencedStore.take(store, holder));
    const nodes = [nodeOf(retentionKey), ...(await store.list("/sets")).map((name) => `/sets/${name}`)];
    await pLimit(maxConcurrentReads).map(nodes, async (node) =>
      records.#byNode.set(node, await readRecord(store, node)),
    );
    return records;
  }

  get(key: string): BackupRecord | undefined {
    return this.#byNode.get(nodeOf(key));
  }

  readCluster(): Promise<BackupRecord | undefined> {
    return readRecord(this.#store, clusterRecordKey);
  }

  /** A backup that a store missed counts as a failure, until the stores have been compared again. */
  async readCopies(): Promise<BackupRecord | undefined> {
    const record = await readRecord(this.#store, copiesRecordKey);
    if (record === undefined || record.backup.failure !== undefined) return record;
    const { last } = record.backup;
    for (const other of this.#byNode.values()) {
      const { at = 0, copyProblem: message } = other?.backup.last ?? {};
      if (message !== undefined && at > (last?.at ?? 0))
        return { ...record, backup: { last, failure: { at, message } } };
    }
    return record;
  }

  put(key: string, record: BackupRecord): Promise<void> {
    this.#byNode.set(nodeOf(key), record);
    const value = encodeRecord(record);
    return this.#oneAtATime(() => this.#fenced.commit([{ op: "put", key: nodeOf(key), value }]));
  }

  /** Deletes the records of all other volume sets. */
  async keepOnly(keys: readonly string[]): Promise<void> {
    const kept = new Set([retentionKey, ...keys].map(nodeOf));
    const stale = [...this.#byNode.keys()].filter((node) => !kept.has(node));
    for (const node of stale) this.#byNode.delete(node);
    if (stale.length > 0)
      await this.#oneAtATime(() => this.#fenced.commit(stale.map((key) => ({ op: "delete", key }))));
  }
}

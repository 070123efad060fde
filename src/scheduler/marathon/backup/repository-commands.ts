/** The options of `cluster-backup` that use the backup repository. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { systemClock } from "../../../base/time/clock.ts";
import { logToStderr } from "../../run-daemon.ts";
import type { Store } from "../../store.ts";
import type { TreeNodes } from "../../zookeeper/tree.ts";
import {
  backupRecordsRoot,
  clusterRecordKey,
  copiesRecordKey,
  encodeRecord,
  type History,
  newRecord,
  readRecord,
} from "../volumes/backup-records.ts";
import { clusterIntervalMs } from "../volumes/backup-status.ts";
import { readValidSettings } from "../volumes/repository-access.ts";
import { type Backup, decodeToRestore, encodeBackup, hasWorkloads } from "./backup-file.ts";
import { ClusterRepository, type Download } from "./cluster-repository.ts";

export interface RepositoryFiles {
  readonly settingsFile: string;
  readonly secretsKeyFile: string;
  /** For restic's cache. */
  readonly home: string;
}

/** Runs `work`, and reports any failure without a stack trace. */
export async function withRepository<T>(
  { settingsFile, home }: Omit<RepositoryFiles, "secretsKeyFile">,
  work: (repository: ClusterRepository) => Promise<T>,
): Promise<T> {
  try {
    const settings = readValidSettings(settingsFile);
    if (settings === undefined) throw new Error("the cluster has none; run provision INVENTORY on all hosts");
    using repository = new ClusterRepository(settings, home);
    return await work(repository);
  } catch (cause) {
    if (cause instanceof ProvisionError) throw cause;
    const state = systemErrorDescription(cause);
    throw new ProvisionError({ code: "bad-backup", action: "use the backup repository", state, cause });
  }
}

export interface Upload extends RepositoryFiles {
  /** Marathon's store, where the outcome is recorded for `doctor` and the metrics. */
  readonly store: Store;
  readonly read: () => Promise<Backup>;
  /** Set by the timer, which runs on every master. Skips the upload if another has just made it. */
  readonly isScheduled: boolean;
}

/** Returns a line for the user. */
export async function uploadState({ store, read, isScheduled, ...files }: Upload): Promise<string> {
  const [key, at] = [backupRecordsRoot + clusterRecordKey, systemClock.now()];
  const record = (await readRecord(store, key)) ?? newRecord(at);
  const { last, failure } = record.backup;
  const ageMs = at - (last?.snapshot === undefined ? 0 : last.at);
  if (isScheduled && failure === undefined && ageMs >= 0 && ageMs < clusterIntervalMs / 2)
    return "The cluster state was uploaded within the last 30 minutes.";
  const save = (backup: History): Promise<void> =>
    store.commit([{ op: "put", key, value: encodeRecord({ ...record, backup }) }]);
  try {
    const backup = await read();
    const snapshot = await withRepository(files, async (repository) => {
      // New masters have no apps. Their state must not become the snapshot that a restore chooses.
      if (!hasWorkloads(backup)) return undefined;
      const id = await repository.upload(encodeBackup(backup), files.secretsKeyFile);
      if (isScheduled) await repository.prune();
      return id;
    });
    await save({ last: { at, snapshot } });
    return snapshot === undefined
      ? "The cluster has no apps, jobs or secrets, so its state was not uploaded."
      : `Cluster state: saved as snapshot ${snapshot}.`;
  } catch (error) {
    await save({ last, failure: { at, message: messageOf(error) } });
    throw error;
  } finally {
    await syncStores({ ...files, store }).catch((error: unknown) =>
      logToStderr(`warning: snapshots have only one copy: ${messageOf(error)}`),
    );
  }
}

const messageOf = (error: unknown): string =>
  error instanceof ProvisionError ? error.state : systemErrorDescription(error);

/** Copies snapshots between the stores, if there are any, and records the outcome for `doctor` and the alerts. */
export async function syncStores(
  { store, ...files }: Pick<Upload, "store" | "settingsFile" | "home">,
  create?: { readonly format: 1 | undefined },
): Promise<void> {
  if (readValidSettings(files.settingsFile)?.stores === undefined) return;
  const [key, at] = [backupRecordsRoot + copiesRecordKey, systemClock.now()];
  const record = (await readRecord(store, key)) ?? newRecord(at);
  const save = (backup: History): Promise<void> =>
    store.commit([{ op: "put", key, value: encodeRecord({ ...record, backup }) }]);
  try {
    await withRepository(files, (repository) => repository.syncStores(create));
    await save({ last: { at } });
  } catch (error) {
    await save({ last: record.backup.last, failure: { at, message: messageOf(error) } });
    throw error;
  }
}

const isAgentNode = ([path]: readonly [string, Uint8Array]): boolean =>
  /^\/registry\/agents(?:\/|$)/.test(path);

/**
 * Returns a snapshot with the agents that Mesos has now added to its own. The old ones must stay, so that they can be
 * marked gone: a master waits ten minutes for an agent that it does not know.
 */
export async function downloadState(
  files: RepositoryFiles,
  id: string,
  mesosNow: TreeNodes | undefined,
): Promise<Download> {
  const download = await withRepository(files, (repository) => repository.download(id));
  const backup = decodeToRestore(Buffer.from(download.backup, "base64"), `snapshot ${download.snapshot}`);
  if (backup.mesos === undefined || mesosNow === undefined || !backup.mesos.has("/registry")) return download;
  const mesos = new Map([...backup.mesos, ...[...mesosNow].filter(isAgentNode)]);
  return { ...download, backup: encodeBackup({ ...backup, mesos }).toString("base64") };
}

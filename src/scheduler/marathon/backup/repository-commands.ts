/** The options of `cluster-backup` that use the backup repository. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { systemClock } from "../../../base/time/clock.ts";
import type { Store } from "../../store.ts";
import type { TreeNodes } from "../../zookeeper/tree.ts";
import {
  backupRecordsRoot,
  clusterRecordKey,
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
    if (settings === undefined)
      throw new Error(
        "the cluster has none; set backup_repository and backup_password, and run provision INVENTORY",
      );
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
    const message = error instanceof ProvisionError ? error.state : systemErrorDescription(error);
    await save({ last, failure: { at, message } });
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

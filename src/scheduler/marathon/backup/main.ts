/**
 * The `cluster-backup` program on a master, which `provision backup` and `provision restore` call. It prints or
 * restores the cluster's ZooKeeper data, at the addresses in Marathon's configuration, or copies it to and from the
 * backup repository.
 */

import { readFileSync } from "node:fs";
import { pipeline } from "node:stream/promises";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { fromSystemError } from "../../../base/errors/system-error.ts";
import { pause } from "../../../base/time/timers.ts";
import { readDaemonConfiguration } from "../../daemon-configuration.ts";
import { HostTls, type TlsPeers } from "../../host-tls.ts";
import { readBackupSettings } from "../../restic/backup-settings.ts";
import { type DaemonEnvironment, logToStderr } from "../../run-daemon.ts";
import { accessDeniedMessage } from "../../store.ts";
import { readTree, type TreeNodes, writeTree } from "../../zookeeper/tree.ts";
import { ZooKeeperClient } from "../../zookeeper/zookeeper-client.ts";
import { isUnavailable } from "../../zookeeper/zookeeper-error.ts";
import { readZooKeeperFlag } from "../../zookeeper/zookeeper-flag.ts";
import { ZooKeeperStore } from "../../zookeeper/zookeeper-store.ts";
import { emptyState } from "../core/state.ts";
import { marathonSpec } from "../flags.ts";
import { jobsBeforeRestore, keepJobProgress } from "../jobs/restore-jobs.ts";
import { statePath } from "../leadership.ts";
import { type Backup, decodeToRestore, encodeBackup, marathonFencePath } from "./backup-file.ts";
import {
  loadStateQuietly,
  preserveRunningInstances,
  withActiveAgents,
} from "./preserve-running-instances.ts";
import { downloadState, syncStores, uploadState, withRepository } from "./repository-commands.ts";

const usage = `Usage: cluster-backup > FILE
       cluster-backup --restore=FILE   (stop every Marathon and mesos-master first)
       cluster-backup --prepare=SETTINGS_FILE [--format=1]
       cluster-backup --stores=prepare [--format=1]
       cluster-backup --show=format|password|stores
       cluster-backup --upload=now|scheduled
       cluster-backup --download=SNAPSHOT|latest
`;

/** Prints the ZooKeeper client's log, such as which servers did not respond, only if the operation fails. */
export async function backupMain(argv: readonly string[], env: DaemonEnvironment): Promise<number> {
  const logLines: string[] = [];
  try {
    return await backUpOrRestore(argv, env, (line) => logLines.push(line));
  } catch (error) {
    for (const line of logLines) logToStderr(line);
    if (!isUnavailable(error)) throw fromSystemError(error) ?? error;
    throw new ProvisionError({ code: "connection-timeout", action: error.action, state: error.state });
  }
}

async function backUpOrRestore(
  argv: readonly string[],
  env: DaemonEnvironment,
  log: TreeOptions["log"],
): Promise<number> {
  const [argument = "", ...others] = argv;
  const [, option, value = ""] =
    /^--(restore|prepare|download|stores(?==prepare$)|show(?==(?:format|password|stores)$)|upload(?==(?:now|scheduled)$))=(.+)$/.exec(
      argument,
    ) ?? [];
  const format =
    (option === "prepare" || option === "stores") && others.join(" ") === "--format=1" ? 1 : undefined;
  if ((others.length > 0 && format === undefined) || (argument !== "" && option === undefined)) {
    process.stderr.write(usage);
    return 1;
  }
  const home = env.STATE_DIRECTORY ?? "/var/lib/provision-backup";
  if (option === "prepare") {
    await withRepository({ settingsFile: value, home }, (repository) => repository.prepare(format));
    return 0;
  }
  const { values } = readDaemonConfiguration(marathonSpec, {
    argv: [],
    env,
    etc: env.PROVISION_ETC ?? "/etc",
  });
  if (option === "show") {
    const settingsFile = values.backup_settings_file;
    const stores = () => readBackupSettings(settingsFile)?.stores;
    const shown =
      value === "format"
        ? await withRepository({ settingsFile, home }, (repository) => repository.format())
        : value === "password"
          ? stores()?.password
          : JSON.stringify(Object.keys(stores()?.hosts ?? {}));
    if (shown !== undefined) process.stdout.write(`${shown}\n`);
    return 0;
  }
  const tls = HostTls.in(values.tls_dir)?.masters;
  const marathon = await openTree({ flag: "zk", address: values.zk, tls, secretPath: statePath, log });
  const mesos = values.master.startsWith("zk://")
    ? await openTree({ flag: "master", address: values.master, tls, log })
    : undefined;
  const read = async (): Promise<Backup> => ({
    mesos: mesos && (await nodesOf(mesos, values.master)),
    marathon: await nodesOf(marathon, values.zk),
    at: new Date(),
  });
  const print = (output: string | Buffer): Promise<void> =>
    pipeline([output], process.stdout, { end: false });
  const files = { settingsFile: values.backup_settings_file, secretsKeyFile: values.secrets_key_file, home };
  try {
    if (option === undefined) await print(encodeBackup(await read()));
    else if (option === "restore") await restore(value, { mesos, marathon });
    else if (option === "download")
      await print(
        JSON.stringify(await downloadState(files, value, mesos && (await nodesOf(mesos, values.master)))),
      );
    else {
      const store = new ZooKeeperStore({ client: marathon, root: statePath });
      if (option === "stores") await syncStores({ ...files, store }, { format });
      else
        await print(`${await uploadState({ ...files, store, read, isScheduled: value === "scheduled" })}\n`);
    }
  } finally {
    await Promise.all([mesos?.close(), marathon.close()]);
  }
  return 0;
}

/** Skips and reports nodes whose ACL denies access, because a partial backup is better than none. */
async function nodesOf(client: ZooKeeperClient, address: string): Promise<TreeNodes> {
  const { nodes, closed } = await readTree(client);
  const top = address.slice(address.lastIndexOf("/"));
  for (const path of closed) logToStderr(`not in this backup: ${top}${path}: ${accessDeniedMessage}`);
  return nodes;
}

interface TreeOptions {
  readonly flag: string;
  readonly address: string;
  readonly tls: TlsPeers | undefined;
  readonly secretPath?: string;
  readonly log: (line: string) => void;
}

async function openTree({ flag, address, tls, secretPath, log }: TreeOptions): Promise<ZooKeeperClient> {
  const { servers, path, auth } = readZooKeeperFlag(flag, address);
  if (path === "/")
    throw new ProvisionError({
      code: "bad-flag",
      action: `locate the cluster state from flag "${flag}"`,
      state: "the ZooKeeper URL has no path, so it would include other applications' data",
      fix: "add a path, as in zk://host1:2181,host2:2181/marathon",
    });
  return await ZooKeeperClient.connect({ servers, chroot: path, auth, tls, secretPath, log });
}

interface Clients {
  readonly mesos: ZooKeeperClient | undefined;
  readonly marathon: ZooKeeperClient;
}

async function restore(file: string, { mesos, marathon }: Clients): Promise<void> {
  const backup = decodeToRestore(readFileSync(file), file);
  const agents = mesos && (await waitForDaemonsToExit(mesos));
  await waitForDaemonsToExit(marathon);
  // A store caches nodes, so create a new one after the tree is written.
  const store = () => new ZooKeeperStore({ client: marathon, root: statePath });
  // Continue if the current state is unreadable, since that may be the reason for the restore.
  const before = await loadStateQuietly(store()).catch((error: unknown) => {
    logToStderr(
      `the current state is unreadable, so only instances in the backup keep running: ${String(error)}`,
    );
    return emptyState();
  });
  const jobs = await jobsBeforeRestore(store());
  // Ignore signals from here on, because writing a tree may take several transactions.
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(signal, () => undefined);
  if (mesos && agents && backup.mesos)
    await writeTree(mesos, withActiveAgents(backup.mesos, agents, before), marathonFencePath);
  await writeTree(marathon, backup.marathon, marathonFencePath);
  await preserveRunningInstances(store(), before);
  await keepJobProgress(store(), jobs);
}

/** The ZooKeeper sessions of killed daemons take time to expire. */
const sessionExpiryTimeoutMs = 30_000;
const pollIntervalMs = 500;

/** Waits until no daemon holds an ephemeral node in the tree, then returns the tree's nodes. */
async function waitForDaemonsToExit(client: ZooKeeperClient): Promise<TreeNodes> {
  const deadline = performance.now() + sessionExpiryTimeoutMs;
  for (;;) {
    const { nodes, held } = await readTree(client);
    const [path] = held;
    if (path === undefined) return nodes;
    if (performance.now() > deadline)
      throw daemonStillRunning((await client.getData(path)).data.toString("utf8"));
    await pause(pollIntervalMs);
  }
}

const daemonStillRunning = (who: string): ProvisionError =>
  new ProvisionError({
    code: "still-needed",
    action: "restore the backup",
    state: `a Marathon or mesos-master is still running: ${who.slice(0, 200)}`,
    why: "it would overwrite the restored state; nothing was changed",
    fix: "stop that daemon, then restore again",
  });

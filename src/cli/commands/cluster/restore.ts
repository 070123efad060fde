/** `provision restore FILE`: replaces the ZooKeeper data of the cluster and its apps with a backup. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { CommandFormatter } from "../../../base/errors/command-formatter.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import type { HostReport } from "../../../cluster/probe/cluster-report.ts";
import { isRecentlyStarted } from "../../../cluster/probe/cluster-report.ts";
import { quorumOf } from "../../../cluster/probe/quorum.ts";
import { services } from "../../../cluster/services/services.ts";
import {
  type Backup,
  decodeToRestore,
  describeBackup,
  secretsInBackup,
} from "../../../scheduler/marathon/backup/backup-file.ts";
import { type Keyring, parseKeyring } from "../../../scheduler/marathon/secrets/keyring.ts";
import {
  clusterPlaybook,
  gatherCluster,
  mastersAsRoot,
  withExtraVars,
} from "../../cluster-access/gather-cluster.ts";
import { hostDeadlinesOf } from "../../cluster-access/host-deadlines.ts";
import { withoutDecommissioned } from "../../cluster-access/skip-decommissioned.ts";
import { withClusterLock } from "../../cluster-access/with-cluster-lock.ts";
import { confirm } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { commandHintFormatter } from "../../options/command-hints.ts";
import { badUsage, type ParsedOptions, parseOptions } from "../../options/parse-options.ts";
import {
  connectionOptions,
  inventoryOptions,
  lockOptions,
  outputOptions,
  variableOptions,
} from "../../options/run-options.ts";
import { showHelp } from "../../options/show-help.ts";
import { type PreparedRun, prepareRun } from "../../run/prepare-run.ts";
import { reportRun } from "../../run/report-run.ts";
import { readFileBytes } from "../ansible/vault-files.ts";
import { keysOnMasters, readKeyFile, secretsWithoutKey } from "./backup-keys.ts";
import { findBackupProgramSh } from "./run-backup-program.ts";

const about =
  "Replace the Mesos and Marathon state with a backup. Apps in the backup keep running; other apps are stopped.";
const specs = [
  {
    long: "repository",
    help: "restore the state, the secrets key and all lost volumes from the backup repository, in place of FILE",
    yieldsPrefix: true,
  },
  {
    long: "snapshot",
    takes: "ID",
    help: "with --repository: the snapshot of the state (default: the newest)",
    yieldsPrefix: true,
  },
  { long: "yes", short: "y", help: "with --repository: do not ask for confirmation", yieldsPrefix: true },
  {
    long: "secrets-key",
    takes: "KEYFILE",
    help: "install this key on the masters, to decrypt the backup's secrets",
    yieldsPrefix: true,
  },
  {
    long: "without-secrets-key",
    help: "restore even if the key is lost; you must then set the secrets again",
    yieldsPrefix: true,
  },
  // No --limit: every master must discard its state.
  ...inventoryOptions.filter(({ long }) => long !== "limit"),
  ...variableOptions,
  ...connectionOptions,
  ...lockOptions,
  ...outputOptions,
];

export async function restoreCommand(argv: readonly string[], io: CliIo): Promise<number> {
  const options = parseOptions(specs, argv);
  if (options.has("help")) {
    showHelp(io, `provision restore FILE [-i INVENTORY]\n\n${about}`, { specs });
    return exitCodes.fine;
  }
  if (options.has("repository")) return await restoreFromRepository(options, io);
  const [file, surplus] = options.rest;
  if (file === undefined || surplus !== undefined)
    throw badUsage(
      file === undefined
        ? "restore needs a backup file"
        : `unexpected argument "${surplus}" after the backup file`,
      "use a file from provision backup, or from /var/backups/provision on a master",
      "provision restore FILE, or provision restore --repository",
    );
  const misplaced = ["snapshot", "yes"].find((name) => options.has(name));
  if (misplaced !== undefined) throw badUsage(`--${misplaced} needs --repository`, undefined, "omit it");
  const backup = decodeToRestore(readFileBytes(file, io.cwd), file);
  const keyFile = options.value("secrets-key");
  const keys = keyFile === undefined ? [] : readKeyFile(keyFile, io);
  const prepared = await prepareRestore(options, io);
  io.stderr(`${file}: ${describeBackup(backup)}\n`);
  return await restoreState(
    prepared,
    { name: file, path: resolve(io.cwd, file), backup, keys },
    { options, io },
  );
}

const prepareRestore = (options: ParsedOptions, io: CliIo): Promise<PreparedRun> =>
  prepareRun({ options, io, playbooks: (load) => [load(clusterPlaybook(io, "restore"))] });

async function restoreFromRepository(options: ParsedOptions, io: CliIo): Promise<number> {
  if (options.rest.length > 0 || options.has("secrets-key"))
    throw badUsage(
      "--repository takes no file and no --secrets-key",
      "the repository has the state and the key",
    );
  const { downloadState, restoreWorkloads } = await import("./repository-restore.ts");
  const prepared = await prepareRestore(options, io);
  const download = await downloadState(prepared, options.value("snapshot") ?? "latest", io);
  const [name, bytes] = [`snapshot ${download.snapshot}`, Buffer.from(download.backup, "base64")];
  const backup = decodeToRestore(bytes, name);
  io.stderr(`${name}: ${describeBackup(backup)}\n`);
  const question = "Replace the cluster's state with it, and restore the volumes whose hosts are gone?";
  if (!(await confirm({ io, options }, { action: `restore ${name}`, question }))) return exitCodes.nothingRun;
  const directory = mkdtempSync(join(tmpdir(), "provision-restore-"));
  try {
    const source = {
      name,
      path: join(directory, "cluster.backup"),
      backup,
      keys: parseKeyring(download.keys),
    };
    writeFileSync(source.path, bytes, { mode: 0o600 });
    const code = await restoreState(prepared, source, { options, io });
    return code === exitCodes.fine ? await restoreWorkloads(prepared, options, io) : code;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

interface BackupSource {
  readonly name: string;
  readonly path: string;
  readonly backup: Backup;
  readonly keys: Keyring;
}

async function restoreState(
  prepared: PreparedRun,
  { name, path, backup, keys: givenKeys }: BackupSource,
  { options, io }: { readonly options: ParsedOptions; readonly io: CliIo },
): Promise<number> {
  const action = `restore ${name}`;
  return await withClusterLock(prepared, { what: action, options, io }, async ({ taken, io }) => {
    await taken;
    const deadlines = hostDeadlinesOf(options);
    const report = await gatherCluster(prepared, {
      hosts: "mesos_masters",
      services,
      depth: "services",
      deadlines,
      io,
    });
    const staying = withoutDecommissioned(prepared, report, { action, io });
    const settled = report.hosts.filter((host) => !isZooKeeperStarting(host, report.at));
    if (quorumOf({ ...report, hosts: settled }).isMet === false)
      throw new ProvisionError({
        code: "zookeeper-refused",
        action,
        state: "ZooKeeper has no quorum",
        why: "restore needs a working ZooKeeper to write to; nothing was changed",
        fix: "repair ZooKeeper as provision doctor advises, then restore again",
      });
    const masters = secretsInBackup(backup).size === 0 ? [] : mastersAsRoot(prepared.request, io);
    const keys = [...givenKeys, ...(await keysOnMasters(masters, io))];
    const locked = secretsWithoutKey(backup, keys);
    if (locked !== undefined) {
      if (!options.has("without-secrets-key")) throw keyMissing(action, locked, options.value("secrets-key"));
      io.stderr(`warning: these secrets cannot be decrypted; set them again after the restore: ${locked}\n`);
    }
    const request = withExtraVars(staying.request, {
      marathon_restored_keys: keys.map(({ line }) => line),
      backup_file: path,
      find_backup_program: findBackupProgramSh,
    });
    const code = await reportRun({ ...staying, request }, options, io);
    if (io.signal.aborted && !request.check) io.stderr(interruptedMessage(commandHintFormatter(options)));
    return code;
  });
}

const keyMissing = (action: string, secrets: string, keyFile: string | undefined): ProvisionError =>
  new ProvisionError({
    code: "bad-backup",
    action,
    state: `the key that decrypts ${secrets} is not on the masters${keyFile === undefined ? "" : ` or in "${keyFile}"`}`,
    why: "tasks that use these secrets could not start; nothing was changed",
    fix: "pass the original cluster's key with --secrets-key KEYFILE; if it is lost, use --without-secrets-key and set the secrets again",
  });

/**
 * Whether the host's ZooKeeper has only just started. Users often restore right after starting an emptied ZooKeeper. A
 * ZooKeeper that systemd keeps restarting does not count.
 */
const isZooKeeperStarting = (host: HostReport, now: number): boolean =>
  host.services.some(
    (one) =>
      one.service === "zookeeper" &&
      one.state === "active" &&
      one.restarts === 0 &&
      isRecentlyStarted(one, now),
  );

const interruptedMessage = (
  type: CommandFormatter,
): string => `The restore was interrupted. Apps keep running, but Marathon and the Mesos masters may be stopped.
  fix: run the restore again, or start them with the current state (which may already be the backup):
       ${type("start mesos-master")} && ${type("start marathon")}
`;

/** `provision backup [FILE]`: saves the ZooKeeper data of the cluster and its apps, read through any reachable master. */

import { resolve } from "node:path";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { statPath } from "../../../base/files/stat-path.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  decodeBackup,
  describeBackup,
  secretsInBackup,
} from "../../../scheduler/marathon/backup/backup-file.ts";
import { mastersAsRoot } from "../../cluster-access/gather-cluster.ts";
import type { CliIo } from "../../io.ts";
import { badUsage, type ParsedOptions, parseOptions } from "../../options/parse-options.ts";
import { connectionOptions, inventoryOptions, variableOptions } from "../../options/run-options.ts";
import { showHelp } from "../../options/show-help.ts";
import { prepareRun } from "../../run/prepare-run.ts";
import { replaceFile } from "../ansible/vault-files.ts";
import { keysOnMasters, keysSavedIn, saveKeys, secretsWithoutKey } from "./backup-keys.ts";
import { runOnAnyMaster } from "./run-backup-program.ts";

const about =
  "Back up the Mesos and Marathon state to FILE, or to a new file in this directory. The file has no volume contents.";
const specs = [
  {
    long: "repository",
    help: "back up the state, the secrets key and all volumes to the backup repository instead",
    yieldsPrefix: true,
  },
  {
    long: "secrets-key",
    takes: "KEYFILE",
    help: "also save the key that encrypts secrets, which new masters need for a restore",
    yieldsPrefix: true,
  },
  {
    long: "password",
    help: "print the password of the built-in backup repository instead",
    yieldsPrefix: true,
  },
  ...inventoryOptions.filter(({ long }) => long !== "limit"),
  ...variableOptions,
  ...connectionOptions,
  { long: "help", short: "h", help: "show this help" },
];

export async function backupCommand(argv: readonly string[], io: CliIo): Promise<number> {
  const options = parseOptions(specs, argv);
  if (options.has("help")) {
    showHelp(io, `provision backup [FILE] [-i INVENTORY]\n\n${about}`, { specs });
    return exitCodes.fine;
  }
  if (options.has("password")) return await printPassword(options, io);
  if (options.has("repository")) return await backUpToRepository(options, io);
  const [file = defaultBackupName(new Date()), surplus] = options.rest;
  if (surplus !== undefined)
    throw badUsage(`unexpected argument "${surplus}" after the backup file`, "backup writes one file");
  if (file === "-")
    throw badUsage(
      'a backup cannot be written to standard output ("-")',
      "it can contain passwords, so it is written to a file that only you can read",
    );
  // Never overwrite a file. It may be the last good backup, or the inventory, which other commands take as their first
  // argument.
  if (statPath(resolve(io.cwd, file))?.isFile() === true)
    throw badUsage(
      `"${file}" already exists`,
      "backup never overwrites a file",
      "choose a new file name or omit it; to select an inventory, use -i",
    );
  const keyFile = options.value("secrets-key");
  if (keyFile !== undefined) checkKeyFile(keyFile, file, io);
  const { request } = await prepareRun({ options, io, playbooks: () => [] });
  const masters = mastersAsRoot(request, io);
  const { bytes, said } = await runOnAnyMaster(masters, { action: "back up the cluster state", io });
  const backup = decodeBackup(bytes, file);
  replaceFile(file, bytes, { cwd: io.cwd, mode: 0o600 });
  io.stderr(said);
  io.stdout(`${file}: ${describeBackup(backup)}\n`);
  if (keyFile !== undefined) {
    saveKeys(keyFile, await keysOnMasters(masters, io), io);
    const locked = secretsWithoutKey(backup, keysSavedIn(keyFile, io));
    if (locked !== undefined)
      throw new ProvisionError({
        code: "missing-file",
        action: "save the secrets key",
        state: `no reachable master has the key for ${locked}; the backup itself was saved`,
        fix: "run the command again with all masters reachable, or set those secrets again",
      });
  } else if (secretsInBackup(backup).size > 0)
    io.stderr(
      "note: restoring the secrets onto new masters needs their key, which is not in the backup. Save it once with --secrets-key KEYFILE\n",
    );
  return exitCodes.fine;
}

function checkKeyFile(keyFile: string, backupFile: string, io: CliIo): void {
  if (keyFile === "-" || resolve(io.cwd, keyFile) === resolve(io.cwd, backupFile))
    throw badUsage("--secrets-key needs a file of its own", undefined, "--secrets-key secrets.key");
  keysSavedIn(keyFile, io);
}

/** For example "provision-2026-01-02-030405.backup". */
const defaultBackupName = (at: Date): string =>
  `provision-${at.toISOString().slice(0, 19).replace("T", "-").replaceAll(":", "")}.backup`;

async function printPassword(options: ParsedOptions, io: CliIo): Promise<number> {
  if (options.rest.length > 0 || options.has("secrets-key") || options.has("repository"))
    throw badUsage("--password takes no file, --secrets-key or --repository", "it makes no backup");
  const { request } = await prepareRun({ options, io, playbooks: () => [] });
  const run = { action: "read the backup password", option: "--show=password", io };
  const { bytes } = await runOnAnyMaster(mastersAsRoot(request, io), run);
  if (bytes.length === 0)
    throw new ProvisionError({
      code: "missing-file",
      action: run.action,
      state: "this cluster has no built-in backup repository",
      fix: "the password of backup_repository is backup_password in your inventory; without that setting, run provision INVENTORY",
    });
  io.stdout(stripControls(bytes.toString("utf8")));
  return exitCodes.fine;
}

/** Backs up the state first, so that it has the record of every volume that follows. */
async function backUpToRepository(options: ParsedOptions, io: CliIo): Promise<number> {
  if (options.rest.length > 0 || options.has("secrets-key"))
    throw badUsage(
      "--repository takes no file and no --secrets-key",
      "it stores the state and the key in the repository",
    );
  const prepared = await prepareRun({ options, io, playbooks: () => [] });
  const run = { action: "back up the cluster state", option: "--upload=now", io };
  const { bytes, said } = await runOnAnyMaster(mastersAsRoot(prepared.request, io), run);
  io.stderr(said);
  io.stdout(stripControls(bytes.toString("utf8")));
  const { backUpAllVolumes } = await import("./repository-backup.ts");
  return await backUpAllVolumes(prepared, options, io);
}

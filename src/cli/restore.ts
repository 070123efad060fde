/** `provision restore FILE`: what a backup holds takes the place of what the cluster and its apps have in ZooKeeper. */
import { resolve } from "node:path";
import { exitCodes } from "../base/exit-codes.ts";
import { decodeBackup, describeBackup } from "../scheduler/marathon/backup/backup-file.ts";
import { findBackupProgram } from "./backup.ts";
import { clusterPlaybook, withVars } from "./gather-cluster.ts";
import type { CliIo } from "./io.ts";
import { badUsage, parseOptions } from "./parse-options.ts";
import { prepareRun } from "./prepare-run.ts";
import { reportRun } from "./report-run.ts";
import {
  connectionOptions,
  inventoryOptions,
  lockOptions,
  outputOptions,
  variableOptions,
} from "./run-options.ts";
import { showHelp } from "./show-help.ts";
import { readFileBytes } from "./vault-files.ts";
import { whileLocked } from "./while-locked.ts";

const about =
  "Puts a backup in the place of what the cluster and its apps have in ZooKeeper. The apps that it has run on.";
const specs = [
  // All masters forget what they know.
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
  const [file, surplus] = options.rest;
  if (file === undefined || surplus !== undefined)
    throw badUsage(
      file === undefined ? "no backup is named" : `"${surplus}" stands after the file`,
      "one file of provision backup, or of a master's /var/backups/provision, is brought back",
      "provision restore FILE",
    );
  const backup = decodeBackup(readFileBytes(file, io.cwd), file);
  const prepared = await prepareRun({
    options,
    io,
    playbooks: (load) => [load(clusterPlaybook(io, "restore"))],
  });
  io.stderr(`${file}: ${describeBackup(backup)}\n`);
  const request = withVars(prepared.request, {
    backup_file: resolve(io.cwd, file),
    find_backup_program: findBackupProgram,
  });
  return await whileLocked(prepared, { what: `restore ${file}`, options, io }, (locked) =>
    reportRun({ ...prepared, request: { ...request, admission: locked.taken } }, options, locked.io),
  );
}

/** The command table. The first argument selects a command, and only that command's file is loaded. */

import { ownEntry } from "../base/data/own-entry.ts";
import { ProvisionError } from "../base/errors/errors.ts";
import { exitCodes } from "../base/errors/exit-codes.ts";
import { foldLines } from "../base/text/fold-lines.ts";
import type { CliIo, Command } from "./io.ts";
import { suggestCommand } from "./options/suggest-command.ts";
import { processIo } from "./process-io.ts";
import { PlaybookParseError } from "./run/parse-error-exit.ts";

interface CommandEntry {
  readonly usage: string;
  readonly summary: string;
  /**
   * If a file or directory has this command's name, the word may mean that inventory instead. Earlier releases lacked
   * the command, and such command lines must keep working.
   */
  readonly yieldsToInventory?: boolean;
  load(): Promise<Command>;
}

const service = (verb: string) => async (): Promise<Command> => {
  const { clusterCommand } = await import("./commands/cluster/service-commands.ts");
  return (argv, io) => clusterCommand([verb, ...argv], io);
};

export const commandTable: Readonly<Record<string, CommandEntry>> = {
  init: {
    usage: "init [DIR]",
    summary: "Create the inventory, variables and site.yml for a new cluster",
    load: async () => (await import("./commands/setup/init.ts")).initCommand,
  },
  run: {
    usage: "[run] INVENTORY [PLAYBOOK…]",
    summary: "Run playbooks (default: site.yml) on the hosts of an inventory",
    load: async () => (await import("./commands/ansible/run.ts")).runCommand,
  },
  plan: {
    usage: "plan INVENTORY [PLAYBOOK…]",
    summary: "Preview a run's changes (same as --check --diff)",
    load: async () => (await import("./commands/ansible/plan.ts")).planCommand,
  },
  inventory: {
    usage: "inventory INVENTORY --list | --graph | --host NAME",
    summary: "Show hosts, groups and their variables",
    load: async () => (await import("./commands/ansible/inventory.ts")).inventoryCommand,
  },
  exec: {
    usage: "exec PATTERN [-i INVENTORY] [-b] -- COMMAND…",
    summary: "Run a command on the matching hosts",
    load: async () => (await import("./commands/ansible/exec.ts")).execCommand,
  },
  task: {
    usage: "task PATTERN [-i INVENTORY] -m MODULE -a ARGS",
    summary: "Run a module on the matching hosts",
    load: async () => (await import("./commands/ansible/task.ts")).taskCommand,
  },
  forget: {
    usage: "forget INVENTORY [HANDLER…]",
    summary: "Discard pending handlers left by earlier runs",
    load: async () => (await import("./commands/ansible/forget.ts")).forgetCommand,
  },
  docs: {
    usage: "docs [MODULE]",
    summary: "Show module arguments and examples",
    load: async () => (await import("./commands/ansible/docs.ts")).docsCommand,
  },
  galaxy: {
    usage: "galaxy install [-r FILE] [NAME…] | list",
    summary: "Install or list third-party roles and collections",
    load: async () => (await import("./commands/ansible/galaxy.ts")).galaxyCommand,
  },
  rehearse: {
    usage: "rehearse [INVENTORY] [--keep]",
    summary: "Test provisioning on local Docker containers",
    load: async () => (await import("./commands/setup/rehearse.ts")).rehearseCommand,
  },
  restart: {
    usage: "restart SERVICE [-i INVENTORY] [-l LIMIT]",
    summary: "Restart a cluster service, one host at a time",
    load: service("restart"),
  },
  start: { usage: "start SERVICE", summary: "Start a cluster service", load: service("start") },
  stop: { usage: "stop SERVICE", summary: "Stop a cluster service", load: service("stop") },
  reboot: {
    usage: "reboot [--upgrade] [-i INVENTORY] [-l LIMIT]",
    summary: "Drain, patch and reboot hosts, one at a time",
    load: async () => (await import("./commands/cluster/reboot.ts")).rebootCommand,
  },
  decommission: {
    usage: "decommission HOST… [-i INVENTORY]",
    summary: "Drain hosts and remove them from the cluster",
    load: async () => (await import("./commands/cluster/decommission.ts")).decommissionCommand,
  },
  backup: {
    usage: "backup [FILE] [-i INVENTORY]",
    summary: "Back up the cluster state in ZooKeeper",
    load: async () => (await import("./commands/cluster/backup.ts")).backupCommand,
  },
  restore: {
    usage: "restore FILE [-i INVENTORY]",
    summary: "Restore the cluster state from a backup",
    load: async () => (await import("./commands/cluster/restore.ts")).restoreCommand,
  },
  status: {
    usage: "status [SERVICE…] [--watch]",
    summary: "Show the status of hosts, services and apps",
    load: service("status"),
  },
  logs: {
    usage: "logs SERVICE|/APP… [-f] [--since TIME]",
    summary: "Show service and app logs from all hosts",
    load: service("logs"),
  },
  doctor: {
    usage: "doctor [-i INVENTORY]",
    summary: "Diagnose cluster problems and suggest fixes",
    load: service("doctor"),
  },
  app: {
    usage: "app list | show | deploy | scale | logs | …",
    summary: "Deploy, inspect and manage apps",
    load: async () => (await import("./commands/apps/app.ts")).appCommand,
  },
  job: {
    usage: "job run | deploy | list | logs | …",
    summary: "Run one-off and scheduled jobs",
    yieldsToInventory: true,
    load: async () => (await import("./commands/marathon/job.ts")).jobCommand,
  },
  env: {
    usage: "env set | unset | list",
    summary: "Manage the variables of a Compose project",
    yieldsToInventory: true,
    load: async () => (await import("./commands/apps/env.ts")).envCommand,
  },
  secret: {
    usage: "secret set | list | rm",
    summary: "Manage secrets for apps and jobs",
    yieldsToInventory: true,
    load: async () => (await import("./commands/marathon/secret.ts")).secretCommand,
  },
  volume: {
    usage: "volume list | backup | restore | move | rm | …",
    summary: "Manage volumes and their backups; also snapshots, verify and cancel",
    yieldsToInventory: true,
    load: async () => (await import("./commands/marathon/volume.ts")).volumeCommand,
  },
  db: {
    usage: "db list | psql | restore | import | …",
    summary: "Manage replicated PostgreSQL; also switchover, backup, verify and delete",
    yieldsToInventory: true,
    load: async () => (await import("./commands/databases/db.ts")).dbCommand,
  },
  alert: {
    usage: "alert list | test | silence",
    summary: "List, test and silence alerts",
    yieldsToInventory: true,
    load: async () => (await import("./commands/marathon/alert.ts")).alertCommand,
  },
  open: {
    usage: "open [marathon|mesos] [-i INVENTORY]",
    summary: "Open SSH tunnels to the web console and the APIs",
    load: async () => (await import("./commands/cluster/open.ts")).openCommand,
  },
  user: {
    usage: "user add | remove | list [NAME]",
    summary: "Manage console and API users",
    load: async () => (await import("./commands/cluster/user.ts")).userCommand,
  },
  renew: {
    usage: "renew [-i INVENTORY]",
    summary: "Rotate the cluster CA and reissue all certificates",
    load: async () => (await import("./commands/cluster/renew.ts")).renewCommand,
  },
  runtime: {
    usage: "runtime CPU",
    summary: "Build the daemon runtime for another CPU architecture",
    load: async () => (await import("./commands/setup/runtime.ts")).runtimeCommand,
  },
  vault: {
    usage: "vault encrypt | view | edit | … FILE",
    summary: "Encrypt and decrypt files and strings in Ansible Vault format",
    load: async () => (await import("./commands/ansible/vault.ts")).vaultCommand,
  },
  standalone: {
    usage: "standalone",
    summary: "Run a single-process cluster on this machine",
    load: async () => (await import("./commands/setup/standalone.ts")).standaloneCommand,
  },
  completion: {
    usage: "completion bash|zsh|fish",
    summary: "Print a shell completion script",
    load: async () => {
      const { completionCommand } = await import("./commands/setup/completion.ts");
      return (argv, io) => completionCommand(argv, io, commandTable);
    },
  },
};

export async function runCommandLine(argv: readonly string[], given?: CliIo): Promise<number> {
  let io = given;
  try {
    // Inside the `try`, because it throws if the working directory no longer exists.
    io ??= processIo();
    return await dispatch(argv, io);
  } catch (error) {
    if (io?.signal.aborted === true) return exitCodes.interrupted;
    const { formatAnyError } = await import("../provisioning/reporting/format-error.ts");
    const text = `${formatAnyError(error, { colour: io?.colour, cwd: io?.cwd })}\n`;
    if (io === undefined) process.stderr.write(text);
    else io.stderr(text);
    return error instanceof PlaybookParseError ? exitCodes.notParsed : exitCodes.nothingRun;
  }
}

async function dispatch(argv: readonly string[], io: CliIo): Promise<number> {
  const [first, ...rest] = argv;
  if (first === undefined) {
    io.stderr(overview(io.columns));
    return exitCodes.nothingRun;
  }
  if (first === "--help" || first === "-h" || first === "help") {
    io.stdout(overview(io.columns));
    return exitCodes.fine;
  }
  // Also accept --version after a command, because scripts run `ansible-playbook --version`.
  if (
    first === "--version" ||
    (Object.hasOwn(commandTable, first) && rest.length === 1 && rest[0] === "--version")
  ) {
    io.stdout(`provision ${await version(io)}\n`);
    return exitCodes.fine;
  }
  const isInventoryDirectory =
    first === "inventory" &&
    (await (await import("./inventory-directory.ts")).isRunWithInventoryDirectory(rest, io));
  const verb = Object.hasOwn(commandTable, first) && !isInventoryDirectory ? commandTable[first] : undefined;
  if (verb !== undefined && !(await isInventoryPath(verb, argv, io))) return (await verb.load())(rest, io);
  await rejectMisspelledCommand(first, argv, io);
  const run = commandTable["run"];
  if (run === undefined) throw new Error("the command run is not registered");
  return (await run.load())(argv, io);
}

/**
 * Whether the first argument means an inventory rather than the command of the same name: the path exists, and neither
 * a subcommand nor --help follows.
 */
async function isInventoryPath(
  verb: CommandEntry,
  [name = "", ...rest]: readonly string[],
  io: CliIo,
): Promise<boolean> {
  if (verb.yieldsToInventory !== true) return false;
  const { existsSync } = await import("node:fs");
  const { resolve } = await import("node:path");
  if (!existsSync(resolve(io.cwd, name))) return false;
  const own = ["help", "--help", "-h"];
  await (await verb.load())(["--help"], {
    ...io,
    stdout: () => {},
    onHelp: ({ words = [] }) => own.push(...words),
  });
  return !rest.some((word) => own.includes(word));
}

/** Throws if the first argument is neither a command, a path nor a host list: it is most likely a misspelled command. */
async function rejectMisspelledCommand(first: string, argv: readonly string[], io: CliIo): Promise<void> {
  if (first.startsWith("-") || /[/.,]/.test(first)) return;
  const { existsSync } = await import("node:fs");
  const { resolve } = await import("node:path");
  if (existsSync(resolve(io.cwd, first))) return;
  const file = [first, `playbooks/${first}`]
    .flatMap((stem) => ["yml", "yaml", "ini"].map((ending) => `${stem}.${ending}`))
    .find((name) => existsSync(resolve(io.cwd, name)));
  const bare = first.replace(/^ansible-/, "");
  const near = argv.some((word) => /^-[ma]/.test(word))
    ? `task ${first}`
    : (file ?? ownEntry(commandSynonyms, bare) ?? suggestCommand(bare, Object.keys(commandTable)));
  throw new ProvisionError({
    code: "bad-usage",
    action: "read the command line",
    state: `unknown command or inventory "${first}"`,
    why: "the first argument must be a command or the path of an inventory",
    fix:
      near === undefined
        ? `run provision --help to list the commands; if this is a host name, add a comma: "${first},"`
        : `provision ${[near, ...argv.slice(1)].join(" ")}`,
  });
}

/** Maps other tools' command names to the Provision commands to suggest. */
const commandSynonyms: Readonly<Record<string, string>> = {
  playbook: "run",
  apply: "run",
  deploy: "run",
  provision: "run",
  check: "plan",
  diff: "plan",
  "dry-run": "plan",
  ping: "task all -m ping",
  adhoc: "task",
  console: "exec",
  doc: "docs",
  install: "galaxy install",
  role: "galaxy role",
  collection: "galaxy collection",
  encrypt: "vault encrypt",
  encrypt_string: "vault encrypt_string",
  decrypt: "vault decrypt",
  rekey: "vault rekey",
  view: "vault view",
  edit: "vault edit",
};

async function version(io: CliIo): Promise<string> {
  const { readFile } = await import("node:fs/promises");
  const { join } = await import("node:path");
  const text: { readonly version?: unknown } = JSON.parse(
    await readFile(join(io.packageRoot, "package.json"), "utf8"),
  );
  return String(text.version);
}

const leftColumns = 48;

/** The top-level help. Each summary appears next to its usage, or below it in a narrow terminal. */
function overview(columns: number): string {
  const all = Object.values(commandTable);
  const beside = all.map(({ usage, summary }) => `  provision ${usage.padEnd(leftColumns)} ${summary}`);
  const lines = beside.every((line) => line.length <= columns)
    ? beside
    : all.map(({ usage, summary }) => `  provision ${usage}\n      ${summary}`);
  const text = [
    "Provision hosts over SSH, and run apps on a Mesos and Marathon cluster.",
    "",
    ...lines,
    "",
    "The ansible-playbook syntax also works: provision [-i INVENTORY] PLAYBOOK…",
    "Default inventory, in order: $PROVISION_INVENTORY, the ansible.cfg setting, inventory.ini, inventory/.",
    "Exit codes: 0 success, 1 nothing was run, 2 host or deployment failed, 4 host unreachable or playbook syntax error, 130 interrupted.",
    "Run provision COMMAND --help for a command's options.",
  ];
  return `${foldLines(text.join("\n"), columns)}\n`;
}

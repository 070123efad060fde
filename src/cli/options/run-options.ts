/** The option tables of the commands that run tasks. */
import { becomeMethodsText } from "../../provisioning/transport/become-methods.ts";
import type { OptionSpec } from "./parse-options.ts";

export const connectionOptions: readonly OptionSpec[] = [
  { long: "user", short: "u", aliases: ["remote-user"], takes: "NAME", help: "connect as this user" },
  { long: "private-key", aliases: ["key-file"], takes: "FILE", help: "SSH private key file" },
  { long: "ask-pass", short: "k", help: "prompt for the SSH password" },
  {
    long: "connection-password-file",
    aliases: ["conn-pass-file"],
    takes: "FILE",
    help: "file or script that supplies the SSH password",
  },
  { long: "connection", short: "c", takes: "KIND", help: "connection type: ssh, local or docker" },
  { long: "timeout", short: "T", takes: "SECONDS", help: "connection timeout (default: 10)" },
  { long: "ssh-config", short: "F", takes: "FILE", help: "SSH configuration file (default: ~/.ssh/config)" },
  {
    long: "accept-new-host-keys",
    help: "trust hosts that are not in known_hosts; changed keys are still rejected",
  },
  { long: "become", short: "b", help: "run tasks with privilege escalation" },
  { long: "become-user", takes: "NAME", help: "user to become (default: root)" },
  { long: "become-method", takes: "METHOD", help: `privilege escalation method: ${becomeMethodsText}` },
  { long: "ask-become-pass", short: "K", help: "prompt for the privilege escalation password" },
  {
    long: "become-password-file",
    aliases: ["become-pass-file"],
    takes: "FILE",
    help: "file or script that supplies the privilege escalation password",
  },
  {
    long: "ssh-common-args",
    takes: "ARGS",
    help: "extra SSH options, such as -J HOST or -o NAME=VALUE",
  },
  { long: "ssh-extra-args", takes: "ARGS", hidden: true, help: "" },
  // Accepted but ignored, because files are transferred through the host's shell.
  ...["sftp-extra-args", "scp-extra-args"].map((long) => ({ long, takes: "ARGS", hidden: true, help: "" })),
];

/**
 * Ansible options that all task-running commands recognize. They are rarely useful here, or rejected with an
 * alternative.
 */
const ansibleCompatOptions: readonly OptionSpec[] = [
  // Has an effect only with `fact_caching` in ansible.cfg.
  { long: "flush-cache", hidden: true, help: "" },
  {
    long: "module-path",
    short: "M",
    takes: "DIR",
    hidden: true,
    help: "",
  },
  {
    long: "version",
    help: "",
    refused: { why: "--version cannot be combined with other arguments", fix: "provision --version" },
  },
];

export const inventoryOptions: readonly OptionSpec[] = [
  {
    long: "inventory",
    short: "i",
    aliases: ["inventory-file"],
    takes: "INVENTORY",
    help: "inventory file, directory, script or comma-separated host list (repeatable)",
  },
  {
    long: "limit",
    short: "l",
    takes: "PATTERN",
    help: "limit to matching hosts (the last -l wins); @failed selects the last run's failed hosts",
  },
];

export const variableOptions: readonly OptionSpec[] = [
  {
    long: "extra-vars",
    short: "e",
    takes: "VARS",
    help: 'set variables with the highest precedence: name=value, {"name": …} or @file',
  },
  {
    long: "vault-password-file",
    aliases: ["vault-pass-file"],
    takes: "FILE",
    help: "file or script that supplies the vault password",
  },
  { long: "vault-id", takes: "ID@SOURCE", help: "vault id and its password source" },
  {
    long: "ask-vault-pass",
    aliases: ["ask-vault-password"],
    short: "J",
    help: "prompt for the vault password",
  },
];

export const outputOptions: readonly OptionSpec[] = [
  { long: "verbose", short: "v", help: "show more detail: -v steps, -vv results, -vvv timings" },
  { long: "json", help: "print JSON, one object per line" },
  { long: "plain", help: "print plain lines instead of live progress" },
  { long: "profile", help: "show the ten slowest tasks and where they spent their time" },
  { long: "no-color", aliases: ["no-colour"], help: "disable colored output" },
  { long: "help", short: "h", help: "show this help" },
];

export const changeOptions: readonly OptionSpec[] = [
  { long: "check", short: "C", help: "show what would change, without changing anything" },
  { long: "diff", short: "D", help: "show diffs of changed files" },
  {
    long: "forks",
    short: "f",
    takes: "N",
    help: "number of hosts to run in parallel (default: 100 per core, within memory and open file limits)",
  },
  { long: "no-ask-ahead", hidden: true, help: "disable query prefetching" },
  ...ansibleCompatOptions,
];

const playbookOptions: readonly OptionSpec[] = [
  { long: "tags", short: "t", takes: "TAGS", help: "run only tasks with these tags" },
  { long: "skip-tags", takes: "TAGS", help: "skip tasks with these tags" },
  { long: "start-at-task", takes: "NAME", help: "start at this task (* and ? are wildcards)" },
  { long: "step", help: "confirm each task before it runs" },
  { long: "force-handlers", help: "run notified handlers on failed hosts too" },
  { long: "list-hosts", help: "list each play's hosts and exit" },
  { long: "list-tasks", help: "list the tasks that would run and exit" },
  { long: "list-tags", help: "list the tags and exit" },
  { long: "syntax-check", help: "validate the playbooks without connecting to hosts" },
];

/** For commands that change a cluster, which take the cluster lock. */
export const lockOptions: readonly OptionSpec[] = [
  { long: "steal-lock", help: "abort the run that holds the cluster lock, and take the lock" },
];

/** The options that `exec` and `task` share. */
export const adHocOptions: readonly OptionSpec[] = [
  ...inventoryOptions,
  ...variableOptions,
  ...changeOptions,
  ...connectionOptions,
  ...outputOptions,
  { long: "list-hosts", help: "list the matching hosts and exit" },
  { long: "one-line", short: "o", help: "print one line per host" },
  { long: "task-timeout", takes: "SECONDS", help: "time limit for the task on each host" },
  {
    long: "playbook-dir",
    takes: "DIR",
    help: "read group_vars/, host_vars/ and files/ here (default: current directory)",
  },
  {
    long: "tree",
    short: "t",
    takes: "DIR",
    help: "",
    refused: {
      why: "provision does not write a result file per host",
      fix: "use --json > FILE to save all results",
    },
  },
];

export const allRunOptions: readonly OptionSpec[] = [
  ...inventoryOptions,
  ...variableOptions,
  ...playbookOptions,
  ...changeOptions,
  ...lockOptions,
  ...connectionOptions,
  { long: "yes", help: "without a terminal, continue at pause prompts" },
  { long: "ansible-output", help: "format the output like ansible-playbook" },
  ...outputOptions,
];

/** For commands that drain agents. */
export const drainOptions: readonly OptionSpec[] = [
  { long: "now", help: "do not drain agents first" },
  {
    long: "yes",
    short: "y",
    help: "do not ask for confirmation when apps keep data on the hosts",
  },
];

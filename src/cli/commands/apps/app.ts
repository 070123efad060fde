/** `provision app …`: manages a cluster's apps, either over SSH using the inventory or through Marathon's URL. */

import type { Command } from "../../io.ts";
import { allowDataLoss } from "../../options/data-loss-option.ts";
import { badUsage, type OptionSpec } from "../../options/parse-options.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { type LocalSubcommand, marathonCommand, type Subcommand } from "../marathon/marathon-command.ts";
import { execSubcommand } from "./app-exec.ts";
import { composeOptions, variableOptions } from "./compose-options.ts";
import { checkPreviewAction, checkPreviewName } from "./preview-name.ts";

const json: OptionSpec = { long: "json", help: "print Marathon's response as JSON" };
const force: OptionSpec = { long: "force", help: "override a deployment that is in progress" };
const allowWriters: OptionSpec = {
  ...allowDataLoss,
  help: "with --force: allow two instances on one database directory",
};
const timeout: OptionSpec = {
  long: "timeout",
  takes: "SECONDS",
  help: "how long to wait for the deployment (default: 600 plus canary holds; deploy adds pre-deploy timeouts)",
};
const yes: OptionSpec = {
  long: "yes",
  short: "y",
  help: "confirm the risks that the command warns of; needed without a terminal",
};
const pull: OptionSpec = {
  long: "pull",
  yieldsPrefix: true,
  help: "pull the image again, and release the build that its tag now names",
};
const deploymentOptions = [timeout, force, allowWriters];
const change = async () => await import("./app-change.ts");
const canary = async () => await import("./app-canary.ts");
const inspect = async () => await import("./app-inspect.ts");

async function deploy(call: AppCommandContext): Promise<number> {
  const { namesComposeProject } = await import("./compose-files.ts");
  const isProject = await namesComposeProject(call);
  if (!isProject && call.options.has("preview"))
    throw badUsage(
      "--preview needs a Docker Compose file",
      undefined,
      "name an existing Compose file, or omit the option",
    );
  return isProject
    ? await (await import("./app-deploy-compose.ts")).deployProject(call)
    : await (await import("./app-deploy.ts")).deployFiles(call);
}

const subcommands: Readonly<Record<string, Subcommand | LocalSubcommand>> = {
  list: {
    takes: "",
    summary: "List all apps and their status",
    specs: [json],
    load: async () => (await inspect()).listApps,
  },
  show: {
    takes: "APP",
    summary: "Show an app's status, image, instances and last failure",
    specs: [json],
    load: async () => (await inspect()).showApp,
  },
  deploy: {
    takes: "FILE…",
    summary:
      "Deploy a Docker Compose project, or apps, groups and jobs from YAML or JSON (- reads standard input)",
    specs: [
      { long: "dry-run", help: "show what would change and restart, without deploying" },
      ...deploymentOptions,
      yes,
      { ...pull, help: "pull the images again, and release the builds that their tags now name" },
      ...composeOptions,
      ...variableOptions,
      {
        long: "builder",
        takes: "HOST",
        yieldsPrefix: true,
        help: "build the images on this agent's Docker instead of this machine's",
      },
      {
        long: "preview",
        takes: "NAME",
        yieldsPrefix: true,
        help: "deploy a disposable copy of the Compose project, as /previews/PROJECT/NAME",
      },
      {
        long: "data-from",
        takes: "PROJECT",
        yieldsPrefix: true,
        help: "fill a new preview from the newest backup of PROJECT, such as /shop",
      },
    ],
    check: (words, options) => {
      // As in docker compose up --pull always.
      if (options.has("pull") && words.includes("always"))
        throw badUsage("--pull takes no value", undefined, 'omit "always"');
      const name = options.value("preview");
      if (name !== undefined) checkPreviewName(name);
      else if (options.has("data-from"))
        throw badUsage("--data-from applies only to a preview", undefined, "add --preview NAME");
    },
    load: async () => deploy,
  },
  preview: {
    takes: "ACTION [PROJECT/NAME]",
    summary: "Manage previews: list them, rm one with its data, or print its password",
    specs: [
      { ...json, help: "print the list as JSON" },
      { ...timeout, help: "how long rm waits for the preview to stop (default: 60)" },
    ],
    check: checkPreviewAction,
    load: async () => (await import("./app-preview.ts")).runPreviewAction,
  },
  convert: {
    takes: "FILE…",
    summary: "Print the group that a Docker Compose file and its overrides become; needs no cluster",
    specs: [...composeOptions, { long: "json", help: "print JSON instead of YAML" }],
    loadLocal: async () => (await import("./app-convert.ts")).convertProject,
  },
  promote: {
    takes: "APP",
    summary: "Promote an app's canary and replace the remaining instances",
    specs: [timeout],
    load: async () => (await canary()).promoteApp,
  },
  abort: {
    takes: "APP",
    summary: "Abort an app's canary release and roll back its deployment",
    specs: [timeout],
    load: async () => (await canary()).abortApp,
  },
  scale: {
    takes: "APP N",
    summary: "Scale an app to N instances",
    specs: [...deploymentOptions, yes],
    load: async () => (await change()).scaleApp,
  },
  stop: {
    takes: "APP",
    summary: "Stop all instances and keep the app's definition",
    specs: [timeout, force],
    load: async () => (await change()).stopApp,
  },
  start: {
    takes: "APP",
    summary: "Start a stopped app with its previous instance count",
    specs: [...deploymentOptions, yes],
    load: async () => (await change()).startApp,
  },
  restart: {
    takes: "APP",
    summary: "Replace all instances of an app",
    specs: [pull, ...deploymentOptions, yes],
    load: async () => (await change()).restartApp,
  },
  rebalance: {
    takes: "[ID]",
    summary: "Spread the instances of an app, a group or all apps over the agents, without downtime",
    specs: [
      { long: "dry-run", help: "show what would move, without moving it" },
      { ...timeout, help: "how long to wait for the moves (default: 600)" },
    ],
    load: async () => (await import("./app-rebalance.ts")).rebalanceCommand,
  },
  releases: {
    takes: "PROJECT",
    summary: "List a Compose project's releases, with time, user, Git commit and changed services",
    specs: [json],
    load: async () => (await import("./app-releases.ts")).listReleases,
  },
  rollback: {
    takes: "APP [VERSION]",
    summary:
      "Roll back to VERSION, or to the previous configuration; for a Compose project, undo the last release or restore release VERSION",
    specs: [
      { long: "dry-run", help: "show what would change, without rolling back" },
      ...deploymentOptions,
      yes,
    ],
    load: async () => (await change()).rollBackApp,
  },
  logs: {
    takes: "APP",
    summary: "Show the stdout and stderr of an app's instances",
    specs: [
      { long: "follow", short: "f", help: "stream new log lines until Ctrl-C" },
      { long: "lines", short: "n", takes: "N", help: "show the last N lines of each file (default: 50)" },
    ],
    load: async () => (await inspect()).appLogs,
  },
  failures: {
    takes: "APP",
    summary: "Show an app's recent failures, with exit code, host and last log lines",
    specs: [json],
    load: async () => (await inspect()).appFailures,
  },
  exec: execSubcommand,
  kill: {
    takes: "APP INSTANCE",
    summary: "Kill and replace one instance (INSTANCE is any unique part of its id)",
    specs: [],
    load: async () => (await change()).killInstance,
  },
  destroy: {
    takes: "APP",
    summary: "Stop all instances and delete the app; persistent volumes are kept",
    specs: [
      { long: "group", help: "treat APP as a group and destroy all its apps and subgroups" },
      timeout,
      force,
      { ...yes, help: "accepted for scripts; destroy never asks, because it deletes no data" },
    ],
    load: async () => (await change()).destroyApp,
  },
};

/** Maps other tools' subcommand names to ours. */
const synonyms: Readonly<Record<string, string>> = {
  apply: "deploy",
  add: "deploy",
  create: "deploy",
  run: "deploy",
  update: "deploy",
  ls: "list",
  status: "show",
  get: "show",
  delete: "destroy",
  remove: "destroy",
  rm: "destroy",
  suspend: "stop",
  pause: "stop",
  halt: "stop",
  down: "stop",
  resume: "start",
  unpause: "start",
  up: "start",
  describe: "show",
  log: "logs",
  crashes: "failures",
  revert: "rollback",
  history: "releases",
  previews: "preview",
  cancel: "abort",
  approve: "promote",
};

export const appCommand: Command = marathonCommand({ name: "app", subcommands, synonyms });

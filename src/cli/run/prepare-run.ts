/** Builds a `RunRequest` from the options, ansible.cfg and the project's files. Used by every command that runs tasks. */

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { ErrorCollector, ProvisionError } from "../../base/errors/errors.ts";
import type { Warn } from "../../base/errors/warn.ts";
import { statPath } from "../../base/files/stat-path.ts";
import { SecretMask } from "../../base/secrets/secret-mask.ts";
import { shellQuoteArgv } from "../../base/text/shell-quote.ts";
import { systemClock } from "../../base/time/clock.ts";
import {
  bundledPlayPredicate,
  isBundledRole,
  isClusterPlaybook,
  isCommandPlaybook,
} from "../../cluster/operations/bundled-role.ts";
import { formerTaskNames } from "../../cluster/operations/former-task-names.ts";
import { agentGroupMismatchWarning, withAgentAlias } from "../../cluster/operations/inventory/agent-alias.ts";
import { hiddenRolePredicate } from "../../cluster/operations/role-overrides.ts";
import { type AnsibleConfig, readAnsibleConfig } from "../../provisioning/config/ansible-config.ts";
import { createFactCache, flushFactCache } from "../../provisioning/config/fact-cache.ts";
import { limits } from "../../provisioning/engine/api/run-limits.ts";
import type { RunRequest } from "../../provisioning/engine/api/run-request.ts";
import { hostsByGroup } from "../../provisioning/inventory/group-order.ts";
import type { Inventory } from "../../provisioning/inventory/inventory.ts";
import {
  loadInventory,
  rejectAmbiguousInventoryDirectory,
} from "../../provisioning/inventory/load-inventory.ts";
import { builtinModuleCatalogue, loadModule } from "../../provisioning/modules/index.ts";
import { createCachingParser } from "../../provisioning/parsing/caching-parser.ts";
import { withDuplicateKeyPolicy } from "../../provisioning/parsing/duplicate-keys.ts";
import { defaultCollectionsPath } from "../../provisioning/playbook/find-role.ts";
import { type LoadOptions, loadPlaybook } from "../../provisioning/playbook/load-playbook.ts";
import type { Playbook } from "../../provisioning/playbook/model.ts";
import { needsPluginKey } from "../../provisioning/third-party/inventory-plugins.ts";
import { ThirdPartyModules } from "../../provisioning/third-party/module-registry.ts";
import { hasPythonPlugins, PythonPlugins } from "../../provisioning/third-party/python-plugins.ts";
import {
  resolveThirdPartyPaths,
  type ThirdPartyPaths,
  withPlaybookDirectories,
} from "../../provisioning/third-party/search-paths.ts";
import { openSession } from "../../provisioning/transport/open-session.ts";
import { installsDaemons } from "../cluster-access/cluster-plays.ts";
import { type CliIo, createWarningPrinter, withPipedPrompts } from "../io.ts";
import { readConnectionDefaults } from "../options/connection-defaults.ts";
import { readExtraVars } from "../options/extra-vars.ts";
import { optionsForPlugins } from "../options/options-for-plugins.ts";
import type { ParsedOptions } from "../options/parse-options.ts";
import { openVaults, type Vaults } from "../options/vault-passwords.ts";
import { defaultInventorySources, firstPlayTargetsLocalhost } from "../project/inventory-source.ts";
import {
  configuredPluginDirectories,
  findUnreadProjectConfig,
  inventoryPluginDirectories,
  isInitialConfig,
  isTrustedDirectory,
  restrictModuleDirectories,
  restrictPluginDirectories,
} from "../project/plugin-paths.ts";
import { rejectUntrustedFiles, rejectUntrustedFilesBeside } from "../project/reject-untrusted-files.ts";
import { hasUserPlays, versionWarning } from "../project/version-warning.ts";
import { withErrorLogging } from "./error-logging.ts";
import { readFailedHosts } from "./failed-hosts.ts";

export interface PreparedRun {
  readonly request: RunRequest;
  readonly inventory: Inventory;
  readonly sources: readonly string[];
  readonly config: AnsibleConfig;
  readonly vaults: Vaults;
  readonly screen: ScreenHold;
  /** Loads another playbook with the same settings as those of the request. */
  readonly load: (file: string) => Playbook;
}

/**
 * Suspends the progress display while a prompt is shown. The reporter sets `hold`, which resolves to a function that
 * resumes it.
 */
interface ScreenHold {
  hold: (() => Promise<() => void>) | undefined;
}

export interface PrepareRunOptions {
  readonly options: ParsedOptions;
  readonly io: CliIo;
  /** The inventory, if given as a positional argument. */
  readonly inventory?: string;
  /**
   * The playbook directories, or their substitute such as `--playbook-dir`. Their plugins apply to the inventory and to
   * all plays.
   */
  readonly folders?: (sources: readonly string[], config: AnsibleConfig) => readonly string[];
  readonly playbooks: (
    load: (file: string) => Playbook,
    inventory: Inventory,
    loading: LoadOptions,
  ) => readonly Playbook[];
  /** Warn about every ignored ansible.cfg key. Set when running the user's playbooks, for which the keys were written. */
  readonly namesUnused?: boolean;
  /** Without `namesUnused`, warn only about ignored keys that match this. Default: inventory and vault keys. */
  readonly about?: RegExp;
  /** Without a terminal, read the passwords for -k, -K and -J from standard input, one per line. */
  readonly takesPipe?: boolean;
  readonly check?: boolean;
  readonly diff?: boolean;
}

export async function prepareRun(fields: PrepareRunOptions): Promise<PreparedRun> {
  const screen: ScreenHold = { hold: undefined };
  const io = withDisplayHeldForPrompts(fields.io, screen);
  const config = readAnsibleConfig(
    io,
    fields.namesUnused === true ? /^/ : (fields.about ?? /inventory|vault/),
  );
  let vaults: Vaults | undefined;
  return withErrorLogging(
    { config, io, mask: () => new SecretMask(vaults?.secrets ?? new Set()) },
    async () => {
      const found = await sourcesOf(fields, config);
      rejectUntrustedFiles(io.cwd, found.sources);
      const piped = fields.takesPipe === true && !io.canAsk ? withPipedPrompts(io) : undefined;
      // Read piped passwords in Ansible's order, the vault password last. Otherwise it would be sent to hosts.
      const connection = piped && (await readConnectionDefaults(fields.options, piped, config));
      vaults = await openVaults(fields.options, piped ?? io, config);
      return loadRun({ ...fields, io }, { ...found, config, vaults, screen, connection });
    },
  );
}

interface RunInputs extends Pick<PreparedRun, "sources" | "config" | "vaults" | "screen"> {
  readonly lack?: ProvisionError;
  /** Inventory sources that do not exist yet. A play on localhost may create them and then refresh the inventory. */
  readonly awaited?: readonly string[];
  /** Set if the connection passwords had to be read before the vault password. */
  readonly connection: RunRequest["connection"] | undefined;
}

async function loadRun(
  fields: PrepareRunOptions,
  { sources, lack: sourcesError, awaited = [], config, vaults, screen, connection }: RunInputs,
): Promise<PreparedRun> {
  const { options, io } = fields;
  const warn = withDuplicateKeyPolicy(config.duplicateKeys, createWarningPrinter(io));
  const directories = fields.folders?.(sources, config) ?? configuredPluginDirectories(config);
  const unread = fields.namesUnused === true ? findUnreadProjectConfig(directories, config, io) : undefined;
  const configFix =
    unread &&
    `run from the directory that contains ${unread}, or set ANSIBLE_CONFIG=${shellQuoteArgv([unread])}`;
  const unreadWarning =
    unread && `${unread} is ignored because it is not in the current directory (${configFix})`;
  // Warn about the unread ansible.cfg now, because loading the playbooks may fail without its settings. The warning can
  // wait only if the file has just the settings that `init` writes.
  const isDeferred = unread !== undefined && isInitialConfig(resolve(io.cwd, unread));
  if (unreadWarning !== undefined && !isDeferred) warn(unreadWarning, undefined);
  const defaults = resolveThirdPartyPaths(config, io.env);
  const pluginDirectories = inventoryPluginDirectories(directories, sources, io.cwd);
  const { mergesMaps } = config;
  const extraVars = readExtraVars(options.all("extra-vars"), io.cwd, { ...vaults.decrypt, warn, mergesMaps });
  let inventoryError = sourcesError;
  const onEmpty = (error: ProvisionError): void => {
    if (config.neededInventory !== undefined) throw error;
    inventoryError = error;
  };
  const readInventory = (
    from: readonly string[],
    isFresh: boolean,
    mayBeEmpty: boolean,
  ): Promise<Inventory> =>
    loadInventory(from, {
      onEmpty: mayBeEmpty ? onEmpty : undefined,
      cwd: io.cwd,
      warn,
      ...config.inventoryOptions,
      ...vaults.decrypt,
      vaultSecrets: vaults.passwords,
      pluginDirectories,
      isFresh,
      extraVars,
      needsPluginKey: (name) => needsPluginKey(name, withPlaybookDirectories(defaults, pluginDirectories)),
    });
  const written = await readInventory(sources, options.has("flush-cache"), true);
  const given = options.all("module-path").flatMap((text) => text.split(":"));
  const library = [...given.map((directory) => resolve(io.cwd, directory)), ...defaults.library];
  const places = withPlaybookDirectories({ ...defaults, library }, directories);
  if (fields.namesUnused === true)
    for (const folder of directories.map((each) => join(each, "callback_plugins")).filter(hasPythonPlugins))
      warn(
        `the callback plugins in ${folder} are not supported: use --json for machine-readable events`,
        undefined,
      );
  const thirdParty = new ThirdPartyModules(places);
  let isCwdAllowed = directories.includes(io.cwd) || isTrustedDirectory(io.cwd);
  const isAllowed = (directory: string): boolean => isCwdAllowed || directory !== io.cwd;
  const chosen = {
    check: fields.check ?? options.has("check"),
    diff: fields.diff ?? (options.has("diff") || config.diff),
    forks: options.number("forks", 1) ?? config.forks ?? limits.forks,
    verbosity: config.verbosity + options.count("verbose"),
  };
  const commandLine = optionsForPlugins(options, written.sources, {
    ...config,
    ...chosen,
    tags: tagsOf(options, config),
  });
  const python = new PythonPlugins({ ...places, commandLine }, thirdParty.usedRoles, vaults.passwords, warn);
  const plugins = restrictPluginDirectories(python, isAllowed);
  const loading: LoadOptions = {
    catalogue: {
      ...builtinModuleCatalogue,
      thirdPartyModules: restrictModuleDirectories(thirdParty, isAllowed),
    },
    extraVars,
    mergesMaps,
    cwd: io.cwd,
    env: io.env,
    plugins,
    groups: () => hostsByGroup(written),
    warn,
    parseVars: createCachingParser(),
    configFix,
    ...roleSearchPaths(io, config, places),
    ...vaults.decrypt,
  };
  const load = (file: string): Playbook => {
    // Allow plugins from the current directory. It is searched only if it contains the playbook or an imported
    // playbook.
    isCwdAllowed = true;
    rejectUntrustedFilesBeside(resolve(io.cwd, file));
    return loadPlaybook(file, loading);
  };
  const playbooks =
    inventoryError === undefined
      ? fields.playbooks(load, written, loading)
      : loadWithoutInventory(() => fields.playbooks(load, written, loading), inventoryError, {
          warn,
          isRead: onlyReadsPlaybooks(fields),
        });
  const isPlaybookRun = fields.namesUnused === true && !listOptions.some((name) => options.has(name));
  const mismatch =
    isPlaybookRun && config.ansibleVersion === undefined ? versionWarning(defaults.ansible) : undefined;
  const warning = isDeferred ? unreadWarning : mismatch;
  if (warning !== undefined && hasUserPlays(playbooks, io.packageRoot)) warn(warning, undefined);
  // Only cluster commands and playbooks treat mesos_agents as an alias of mesos_slaves. Commands without a playbook,
  // such as status, are cluster commands.
  const isCluster =
    playbooks.length === 0 ||
    playbooks.some(
      (playbook) => isClusterPlaybook(playbook, io.packageRoot) || playbook.plays.some(installsDaemons),
    );
  const aliased = (loaded: Inventory): Inventory => (isCluster ? withAgentAlias(loaded) : loaded);
  const inventory = aliased(written);
  const groupWarning = isCluster ? agentGroupMismatchWarning(written) : undefined;
  if (groupWarning !== undefined) warn(groupWarning, written.groups.get("mesos_agents")?.span);
  const limit = limitOf(fields, playbooks, sources);
  // Built-in commands ignore the tags in ansible.cfg. Otherwise `stop` or `exec` would skip their tasks and report
  // success.
  const isCommand = playbooks.some(
    ({ file, plays }) => plays.some((play) => "isAdHoc" in play) || isCommandPlaybook(file, io.packageRoot),
  );
  const defaultTags = isCommand ? { tags: [], skipTags: [] } : config;
  const request: RunRequest = {
    playbooks,
    parseVars: loading.parseVars,
    inventory,
    extraVars,
    limit: limit.length === 0 ? undefined : limit,
    ...chosen,
    tags: tagsOf(options, defaultTags),
    startAtTask: options.value("start-at-task") || undefined,
    formerTaskNames: formerTaskNames(io.packageRoot),
    confirmTask: options.has("step") ? confirmTask(io) : undefined,
    areForksUnset: !options.has("forks") && config.forks === undefined,
    forceHandlers: options.has("force-handlers") || config.forceHandlers,
    anyErrorsFatal: config.anyErrorsFatal,
    noLog: config.noLog,
    taskTimeoutSeconds: config.taskTimeoutSeconds,
    pollSeconds: config.pollSeconds,
    patternMismatch: config.patternMismatch,
    factsModules: config.factsModules,
    gathersExplicitly: config.gathersExplicitly,
    gathersOnce: config.gathersOnce,
    gatherDefaults: config.gatherDefaults,
    isOwnPlay: bundledPlayPredicate(io.packageRoot),
    isOwnRole: (role) => isBundledRole(role, io.packageRoot),
    hidesFactVars: config.hidesFactVars,
    hidesRoleVars: config.hidesRoleVars,
    duplicateKeys: config.duplicateKeys,
    strategy: config.strategy,
    allowsMissingHandlers: config.allowsMissingHandlers,
    skipsStartupDelays: config.skipsStartupDelays,
    ansibleVersion: config.ansibleVersion,
    templates: {
      managed: config.ansibleManaged,
      urlLookup: config.urlLookup,
      native: config.jinja2Native,
      release: config.release,
      allowsUndefined: config.allowsUndefined,
    },
    configFile: config.file,
    controllerPython: places.python,
    playbookDir: config.playbookDir,
    factCache:
      config.factCache &&
      (options.has("flush-cache")
        ? flushFactCache(config.factCache, { inventory, limit, cwd: io.cwd }, warn)
        : createFactCache(config.factCache, false, warn)),
    askAhead: !options.has("no-ask-ahead"),
    connection: connection ?? (await readConnectionDefaults(options, io, config)),
    prompt: io.canAsk ? (question, hidden) => io.prompt(question, { hidden }) : undefined,
    isConfirmed: options.has("yes"),
    watchPause: (wait) => io.watchPause?.(wait, () => screen.hold?.()) ?? wait(),
    openVault: vaults.open,
    openVaultFile: vaults.openFile,
    secrets: new Set(),
    argumentSecrets: new Set(),
    reloadInventory: async () =>
      aliased(
        await readInventory(sourcesIfCreated(awaited, io.cwd) ?? sources, true, inventoryError !== undefined),
      ),
    environment: {
      clock: systemClock,
      openSession,
      loadModule: (name) => thirdParty.load(name) ?? loadModule(name),
      isInGroup: thirdParty.isInGroup,
      hasDefaultsOf: thirdParty.hasDefaultsOf,
      plugins,
      random: Math.random,
      env: io.env,
      cwd: io.cwd,
    },
  };
  return { request, inventory, sources, config, vaults, screen, load };
}

const listOptions = ["syntax-check", "list-hosts", "list-tasks", "list-tags"];

function sourcesIfCreated(awaited: readonly string[], cwd: string): readonly string[] | undefined {
  if (!awaited.some((source) => existsSync(resolve(cwd, source)))) return undefined;
  rejectUntrustedFiles(cwd, awaited);
  return awaited;
}

const withDisplayHeldForPrompts = (io: CliIo, screen: ScreenHold): CliIo => ({
  ...io,
  prompt: async (question, options) => {
    const release = await screen.hold?.();
    try {
      return await io.prompt(question, options);
    } finally {
      release?.();
    }
  },
});

/** Finds the inventory sources. If there are none, the result's `lack` field holds the error that explains why. */
async function sourcesOf(
  { options, inventory, io }: PrepareRunOptions,
  config: AnsibleConfig,
): Promise<Pick<RunInputs, "sources" | "lack" | "awaited">> {
  const given = [...(inventory === undefined ? [] : [inventory]), ...options.all("inventory")];
  let awaited: readonly string[] = [];
  try {
    const sources = given.length > 0 ? given : defaultInventorySources(io, config);
    const isMissing = (source: string) =>
      source === "" || (!source.includes(",") && !existsSync(resolve(io.cwd, source)));
    if (sources.every(isMissing)) {
      awaited = sources;
      await loadInventory(sources, { cwd: io.cwd });
    }
    const directory = resolve(io.cwd, "inventory");
    const isGuessed = given.length === 0 && !io.env["PROVISION_INVENTORY"] && config.inventory.length === 0;
    if (isGuessed && sources[0] === "inventory" && statPath(directory)?.isDirectory())
      await rejectAmbiguousInventoryDirectory(directory, config.inventoryOptions);
    return { sources };
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    if (config.neededInventory === "any") throw error;
    if (config.neededInventory === "named" && error.code === "missing-file") throw error;
    return { sources: [], lack: error, awaited };
  }
}

/**
 * True if the command only reads playbooks, and so needs no inventory. False if an inventory was given as a positional
 * argument: if that file is missing, it may really be a misspelled playbook, which would then appear to have passed the
 * check.
 */
const onlyReadsPlaybooks = ({ options, inventory }: PrepareRunOptions): boolean =>
  inventory === undefined &&
  !options.has("list-hosts") &&
  ["syntax-check", "list-tasks", "list-tags"].some((name) => options.has(name));

function loadWithoutInventory(
  load: () => readonly Playbook[],
  inventoryError: ProvisionError,
  { warn, isRead }: { readonly warn: Warn; readonly isRead: boolean },
): readonly Playbook[] {
  const errors = new ErrorCollector();
  const playbooks = errors.attempt(load);
  // Prefer a playbook's own errors to the missing inventory, because the playbook may not need one.
  if (isRead || (inventoryError.code === "bad-usage" && errors.errors.some(({ span }) => span !== undefined)))
    errors.throwIfAny();
  if (playbooks === undefined || !(isRead || firstPlayTargetsLocalhost(playbooks))) throw inventoryError;
  if (inventoryError.code !== "bad-usage")
    warn(`${inventoryError.message}: localhost is the only host`, undefined);
  return playbooks;
}

/** The directories of installed roles. `galaxy install` writes to the first. */
export const installedRolesPath = (
  io: CliIo,
  { rolesPath }: Pick<AnsibleConfig, "rolesPath">,
): readonly string[] =>
  rolesPath.length > 0
    ? rolesPath
    : [join(io.env["HOME"] ?? homedir(), ".ansible/roles"), "/usr/share/ansible/roles", "/etc/ansible/roles"];

export const installedCollectionsPath = (
  io: CliIo,
  { collectionsPath }: Pick<AnsibleConfig, "collectionsPath">,
): readonly string[] =>
  collectionsPath.length > 0 ? collectionsPath : defaultCollectionsPath(io.env["HOME"] ?? homedir());

/** The search paths for roles and collections, in addition to the directories next to the playbook. */
export const roleSearchPaths = (
  io: CliIo,
  config: AnsibleConfig,
  { collections }: ThirdPartyPaths = resolveThirdPartyPaths(config, io.env),
): Required<Pick<LoadOptions, "rolesPath" | "collectionsPath" | "isRoleHidden">> => ({
  isRoleHidden: hiddenRolePredicate(io.packageRoot),
  rolesPath: [...installedRolesPath(io, config), resolve(io.cwd, "roles"), join(io.packageRoot, "roles")],
  collectionsPath: collections,
});

const tagsOf = (options: ParsedOptions, defaults: Pick<PreparedRun["config"], "tags" | "skipTags">) => ({
  only: [...new Set([...defaults.tags, ...commaSeparatedValues(options, "tags")])],
  skip: [...new Set([...defaults.skipTags, ...commaSeparatedValues(options, "skip-tags")])],
});

/**
 * Splits every occurrence of an option at commas. As in Ansible, the empty string is a tag, so that `--tags "$UNSET"`
 * does not run everything.
 */
const commaSeparatedValues = (options: ParsedOptions, name: string): readonly string[] =>
  options.all(name).flatMap((text) => text.split(",").map((word) => word.trim()));

function limitOf(
  { options, io }: PrepareRunOptions,
  playbooks: readonly Playbook[],
  sources: readonly string[],
): readonly string[] {
  // The last `--limit` wins, as in Ansible, so a user can override a script's own limit.
  const text = options.all("limit").at(-1);
  if (text !== "@failed") return text === undefined ? [] : [text];
  const files = playbooks.map(({ file }) => file);
  return readFailedHosts(io, files, sources);
}

function confirmTask(io: CliIo): (task: string) => Promise<"yes" | "no" | "continue"> {
  return async (task) => {
    for (;;) {
      const answer = (
        await io.prompt(`Run "${task}"? (y)es, (n)o, (c)ontinue without asking: `, {
          otherwise: "omit --step",
        })
      )
        .trim()
        .toLowerCase();
      if (answer === "y" || answer === "yes") return "yes";
      if (answer === "n" || answer === "no") return "no";
      if (answer === "c" || answer === "continue") return "continue";
    }
  };
}

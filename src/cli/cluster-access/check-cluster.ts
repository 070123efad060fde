/** Checks the groups, host names, masters and settings of a cluster's inventory before any host is contacted. */
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { JsonValue } from "../../base/data/json.ts";
import { ErrorCollector, type ProvisionError } from "../../base/errors/errors.ts";
import type { Warn } from "../../base/errors/warn.ts";
import { isBundledRole } from "../../cluster/operations/bundled-role.ts";
import { checkApiHost } from "../../cluster/operations/inventory/check-api-host.ts";
import { checkComment } from "../../cluster/operations/inventory/check-comments.ts";
import {
  checkDatabaseGroup,
  checkGroup,
  checkGroupVarsFiles,
  clusterGroups,
  databaseGroup,
} from "../../cluster/operations/inventory/check-groups.ts";
import { checkHostNames } from "../../cluster/operations/inventory/check-host-names.ts";
import { checkMasters, type FoundVariable } from "../../cluster/operations/inventory/check-masters.ts";
import { checkNetworkMode } from "../../cluster/operations/inventory/check-network.ts";
import {
  checkSettings,
  defaultsInEffect,
  isSwitchedOn,
  type SettingsToCheck,
  settingsWithoutDefault,
} from "../../cluster/operations/inventory/check-settings.ts";
import { checkUnusedVariables, otherSettings } from "../../cluster/operations/inventory/check-unused.ts";
import { ownNamesSetting, readOwnNames } from "../../cluster/operations/inventory/own-names.ts";
import { settings } from "../../cluster/operations/inventory/settings.ts";
import type { RunRequest } from "../../provisioning/engine/api/run-request.ts";
import { InventoryVariableLayers, type Variables } from "../../provisioning/inventory/host-layers.ts";
import { matchPattern } from "../../provisioning/inventory/match-pattern.ts";
import { UndecryptableVarsFileError } from "../../provisioning/inventory/vars-files.ts";
import { keyText, scalarToJson, sourceNodeToPlainData } from "../../provisioning/parsing/to-plain.ts";
import type { Play, Role } from "../../provisioning/playbook/model.ts";
import type { Variable } from "../../provisioning/vars/variable.ts";
import { type CliIo, createWarningPrinter } from "../io.ts";
import { installsDaemons, mayChangeInventory, playsOf, targetedGroups } from "./cluster-plays.ts";
import { findOwnMonitoringRole } from "./own-monitoring.ts";
import { groupVarsFiles, wordsInOwnPlays } from "./project-names.ts";

export function checkCluster(request: RunRequest, io: CliIo): ProvisionError[] {
  const { inventory, playbooks } = request;
  const groupErrors = checkWrittenGroups(request, io);
  if (!inventory.groups.has("mesos_masters")) return groupErrors;
  const { vars, ...given } = givenSettings(request, io);
  const { masters, variable } = given;
  const ownMonitoring = findOwnMonitoringRole(request, io);
  if (ownMonitoring !== undefined && isSwitchedOn("monitoring_enabled", given))
    createWarningPrinter(io)(
      `the bundled monitoring is not set up, because the role in ${ownMonitoring} also uses monitoring_enabled: to have both, rename that role`,
      undefined,
    );
  const isBundled = (name: string): boolean => ownMonitoring === undefined || !name.startsWith("monitoring_");
  const offered = filterByName(given.defaults, isBundled);
  const inEffect = filterByName(defaultsInEffect(given), isBundled);
  const listed = listedOwnNames(vars);
  const isOwn = (name: string): boolean => listed.has(name);
  // The hosts of a group share its variables, so each is converted only once.
  const found = [
    ...new Map([...vars.values()].flatMap((own) => [...own].map(([name, each]) => [each, name] as const))),
  ].map(([each, name]) => [name, plainVariable(each)] as const);
  const comments = found
    .filter(([name]) => (offered.has(name) || otherSettings.includes(name)) && !isOwn(name))
    .flatMap(([name, each]) => checkComment(name, each) ?? []);
  // The other checks would misread these values.
  if (comments.length > 0) return [...groupErrors, ...comments];
  const hosts = { masters, variable, placeOf: (host: string) => inventory.hosts.get(host)?.span };
  // A project that never chose the registry role may use its names. The base role fails if a registry is installed.
  const defersRegistry = playbooks.some(
    ({ file }) => resolve(io.cwd, file) === join(io.packageRoot, "site.yml"),
  );
  const byName = new Map(found);
  const isDeferred = (name: string): boolean =>
    defersRegistry && isRegistrySetting(name) && (isOwn(name) || typeof byName.get(name)?.value === "object");
  const isUsed = usedVariablePredicate(byName, request, io);
  return [
    ...groupErrors,
    ...checkHostNames([...vars.keys()], hosts),
    ...checkMasters(hosts),
    ...checkSettings({ ...given, defaults: filterByName(inEffect, (name) => !isDeferred(name)) }),
    ...checkNetworkMode(given, isOwn),
    ...checkApiHost(given, isOwn),
    ...checkUnusedVariables({
      given: byName,
      offered: [...offered.keys()],
      inEffect: [...inEffect.keys()].filter(
        (name) => given.databases?.length || !name.startsWith("cluster_database_"),
      ),
      isUsed: (name) => isOwn(name) || isUsed(name),
    }),
  ];
}

const listedOwnNames = (vars: ReadonlyMap<string, Variables>): ReadonlySet<string> =>
  new Set([...vars.values()].flatMap((own) => readOwnNames(plainVariable(own.get(ownNamesSetting))?.value)));

/** Checks only the variables of the registry role, which take effect with the first image build. */
export function checkRegistrySettings(request: RunRequest, io: CliIo): ProvisionError[] {
  const given = givenSettings(request, io);
  const variable: SettingsToCheck["variable"] = (host, name) =>
    settingsWithoutDefault.has(name) ? undefined : given.variable(host, name);
  return checkSettings({ ...given, variable, defaults: filterByName(given.defaults, isRegistrySetting) });
}

const isRegistrySetting = (name: string): boolean => name.startsWith("registry_");

type Defaults = SettingsToCheck["defaults"];

const filterByName = (defaults: Defaults, keeps: (name: string) => boolean): Defaults =>
  new Map([...defaults].filter(([name]) => keeps(name)));

function givenSettings(
  request: RunRequest,
  io: CliIo,
): SettingsToCheck & { readonly vars: ReadonlyMap<string, Variables> } {
  const masters = membersOf("mesos_masters", request);
  const slaves = membersOf("mesos_slaves", request);
  const databases = membersOf(databaseGroup, request);
  const vars = variablesByHost([...masters, ...slaves, ...databases], request);
  const variable = (host: string, name: string) => plainVariable(vars.get(host)?.get(name));
  return {
    masters,
    slaves,
    databases,
    vars,
    variable,
    defaults: bundledRoleDefaults(request.playbooks, io.packageRoot),
  };
}

/** The value of a variable that `checkCluster` found to be the same on all hosts. */
export function clusterWideVariable(name: string, request: RunRequest): FoundVariable | undefined {
  const hosts = clusterGroups.flatMap((group) => membersOf(group, request)).slice(0, 1);
  const [vars] = variablesByHost(hosts, request).values();
  return plainVariable(vars?.get(name));
}

/**
 * Runs `checkCluster` for --syntax-check, which must also work with a dummy inventory (`-i localhost,`) and without a
 * vault password.
 */
export function checkClusterSyntax(request: RunRequest, io: CliIo): void {
  const { hosts, sources } = request.inventory;
  if (hosts.size === 0 || sources.every((source) => source.includes(",") && !existsSync(source))) return;
  try {
    throwAll(checkCluster(request, io));
  } catch (error) {
    if (!(error instanceof UndecryptableVarsFileError)) throw error;
    createWarningPrinter(io)(
      "cluster variables were not checked: this file needs its vault password",
      error.span,
    );
    throwAll(checkWrittenGroups(request, io));
  }
}

/** Checks the groups when the first cluster play starts, because earlier plays may create them. */
export function createClusterGroupCheck(request: RunRequest, io: CliIo): RunRequest["beforePlay"] {
  const first = playsOf(request.playbooks).find(targetsCluster);
  // Warn only if the group check was deferred to this play. Otherwise the check before the run has already warned.
  const warn = areGroupsDeferred(request) ? createWarningPrinter(io) : undefined;
  return (play, inventory) => {
    if (play === first) throwAll(checkGroups({ ...request, inventory }, warn));
  };
}

export function throwAll(found: readonly ProvisionError[]): void {
  const errors = new ErrorCollector();
  for (const error of found) errors.add(error);
  errors.throwIfAny();
}

const targetsCluster = (play: Play): boolean => play.roles.length > 0 && targetedGroups(play).length > 0;

function areGroupsDeferred({ playbooks }: RunRequest): boolean {
  const plays = playsOf(playbooks);
  return plays.slice(0, Math.max(0, plays.findIndex(targetsCluster))).some(mayChangeInventory);
}

function checkWrittenGroups(request: RunRequest, io: CliIo): ProvisionError[] {
  // Skip the group check for an empty inventory, which is reported by a separate error.
  return request.inventory.hosts.size === 0 || areGroupsDeferred(request)
    ? []
    : checkGroups(request, createWarningPrinter(io));
}

function checkGroups(request: RunRequest, warn: Warn | undefined): ProvisionError[] {
  const required = new Set(playsOf(request.playbooks).filter(installsDaemons).flatMap(targetedGroups));
  const { inventory } = request;
  const isOwn = (name: string): boolean => isOwnGroup(name, request);
  const problems = [...required].flatMap((group) =>
    checkGroup(inventory, group, {
      mayBeEmpty: group === "mesos_slaves" || usesExternalMasters(request),
      isOwn,
    }),
  );
  const errors = problems.map(({ error }) => error);
  const typos = [
    ...checkDatabaseGroup(inventory, isOwn),
    ...checkGroupVarsFiles(inventory, groupVarsFiles(request), isOwn),
  ];
  if (problems.some(({ isWarning }) => !isWarning)) return [...errors, ...typos];
  for (const { state, fix, span } of errors) warn?.(`${state}, so no app can run: ${fix}`, span);
  return typos;
}

const usesExternalMasters = (request: RunRequest): boolean =>
  membersOf("mesos_masters", request).length === 0 &&
  request.inventory.groups.has("mesos_masters") &&
  [...variablesByHost(membersOf("mesos_slaves", request), request).values()].some((vars) =>
    ["mesos_zk", "mesos_zookeeper_hosts", "mesos_zookeeper_servers"].some((name) => vars.has(name)),
  );

const membersOf = (group: string, { inventory }: RunRequest): readonly string[] =>
  inventory.groups.has(group) ? matchPattern(group, inventory) : [];

function variablesByHost(
  names: readonly string[],
  { inventory, playbooks, extraVars, openVault, environment: { plugins } }: RunRequest,
): ReadonlyMap<string, Variables> {
  const playbookDirs = playbooks.map(({ file }) => dirname(file));
  const layers = new InventoryVariableLayers(inventory, { playbookDirs, decrypt: openVault, plugins });
  return new Map(
    names.map((name) => {
      const host = inventory.hosts.get(name);
      return [name, new Map([...(host ? layers.merged(host) : []), ...extraVars])];
    }),
  );
}

/** A variable is in use if another variable, a role's declarations or the project's own plays name it. */
function usedVariablePredicate(
  given: ReadonlyMap<string, FoundVariable>,
  request: RunRequest,
  io: CliIo,
): (name: string) => boolean {
  const declared = playsOf(request.playbooks)
    .flatMap(({ roles }) => roles.flatMap(({ role }) => [role.defaults, role.vars]))
    .flatMap((vars) => vars?.entries.map(({ key }) => keyText(key)) ?? [])
    .filter((name) => !Object.hasOwn(settings, name));
  const referenced = [...given.values()]
    .map(({ value }) => JSON.stringify(value))
    .flatMap((text) => (text.includes("{{") ? text.split(/\W+/) : []));
  const used = new Set([...declared, ...referenced]);
  let words: ReadonlySet<string> | undefined;
  return (name) => {
    words ??= wordsInOwnPlays(request, io);
    return used.has(name) || words.has(name);
  };
}

/** A group is the project's own if a play names it or `cluster_own_names` lists it. */
function isOwnGroup(name: string, request: RunRequest): boolean {
  const patterns = playsOf(request.playbooks).map(({ hosts }) => String(sourceNodeToPlainData(hosts)));
  if (patterns.some((pattern) => pattern.split(/[\s,:&!]+/).includes(name))) return true;
  try {
    const hosts = clusterGroups.flatMap((group) => membersOf(group, request));
    return listedOwnNames(variablesByHost(hosts, request)).has(name);
  } catch (error) {
    if (error instanceof UndecryptableVarsFileError) return false;
    throw error;
  }
}

/** The role and those that its main task file imports, as the firewall role does with cluster-network. */
const withImportedRoles = (role: Role): readonly Role[] => [
  role,
  ...role.tasks.flatMap((task) => (task.kind === "block" && task.isRole && task.role) || []),
];

function bundledRoleDefaults(playbooks: RunRequest["playbooks"], packageRoot: string): Defaults {
  const defaults = new Map<string, JsonValue>(
    playbooks
      .flatMap(({ plays }) =>
        plays.flatMap(({ roles }) => roles.flatMap(({ role }) => withImportedRoles(role))),
      )
      .filter((role) => isBundledRole(role, packageRoot))
      .flatMap((role) => role.defaults?.entries ?? [])
      .map(({ key, value }) => [keyText(key), sourceNodeToPlainData(value, scalarToJson)]),
  );
  // The role does not define it, so that it stays undefined for a project's own tasks.
  if (defaults.has("cluster_network_pool")) defaults.set("cluster_network", "routed");
  return defaults;
}

function plainVariable(variable: Variable): FoundVariable;
function plainVariable(variable: Variable | undefined): FoundVariable | undefined;
function plainVariable(variable: Variable | undefined): FoundVariable | undefined {
  if (variable === undefined) return undefined;
  const value =
    variable.kind === "data" ? variable.value : sourceNodeToPlainData(variable.node, scalarToJson);
  return { value, span: variable.origin.span, node: variable.kind === "data" ? undefined : variable.node };
}

/** Where a user keeps what others wrote for Ansible: the installed Ansible itself, collections, single modules. */
import { existsSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join } from "node:path";
import { statPath } from "../../base/stat-path.ts";
import { installedAnsible } from "../python/installed-ansible.ts";
import type { PluginKind } from "../vars/plugins.ts";

export interface ForeignPlaces {
  /** Folders named `ansible_collections`, the first one counts most. */
  readonly collections: readonly string[];
  /** The Python package `ansible`, with its modules and what they import. */
  readonly ansible: string | undefined;
  /** Which runs it on the controller. */
  readonly python: string;
  /** Folders with single modules, and with what these import. */
  readonly library: readonly string[];
  readonly moduleUtils: readonly string[];
  /** Folders with plugins that find variables, and those that must be named to count. */
  readonly varsPlugins: readonly string[];
  readonly enabledVarsPlugins: readonly string[];
  readonly actionPlugins: readonly string[];
  /** Folders with filters, tests and lookups in Python. */
  readonly plugins: PluginFolders;
  /** Those of the command line: their `vars_plugins/` count in every play. */
  readonly playbookDirs?: readonly string[];
}

type PluginFolders = Readonly<Record<PluginKind, readonly string[]>>;

export interface ConfiguredPlaces {
  /** Empty ones are not set. */
  readonly collectionsPath: readonly string[];
  readonly library: readonly string[];
  readonly moduleUtils: readonly string[];
  readonly varsPlugins: readonly string[];
  readonly enabledVarsPlugins: readonly string[];
  readonly actionPlugins?: readonly string[];
  readonly plugins: PluginFolders;
}

/** It reads group_vars/ and host_vars/, as we do. */
const readsVarsFiles = /^(?:ansible\.builtin\.)?host_group_vars$/;

export function foreignPlaces(
  {
    collectionsPath,
    library,
    moduleUtils,
    varsPlugins,
    enabledVarsPlugins,
    actionPlugins = [],
    plugins,
  }: ConfiguredPlaces,
  env: Readonly<Record<string, string | undefined>>,
): ForeignPlaces {
  const { ansible, python } = installedAnsible(env);
  const usual = [join(homedir(), ".ansible"), "/usr/share/ansible"];
  const orUsual = (given: readonly string[], folder: string): readonly string[] =>
    given.length > 0 ? given : usual.map((each) => join(each, folder));
  const deep = (given: readonly string[], folder: string) => orUsual(given, folder).flatMap(withInner);
  return {
    ansible,
    python,
    collections: [
      ...orUsual(collectionsPath, "collections").map(collectionsFolder),
      ...(env["PYTHONPATH"] ?? "")
        .split(":")
        .filter(isAbsolute)
        .map(collectionsFolder)
        .filter((each) => existsSync(each)),
      // What comes with the package "ansible" lies beside it.
      ...(ansible === undefined ? [] : [join(dirname(ansible), "ansible_collections")]),
    ],
    library: deep(library, "plugins/modules"),
    moduleUtils: orUsual(moduleUtils, "plugins/module_utils"),
    varsPlugins: deep(varsPlugins, "plugins/vars"),
    enabledVarsPlugins: enabledVarsPlugins.filter((name) => !readsVarsFiles.test(name)),
    actionPlugins: deep(actionPlugins, "plugins/action"),
    plugins: {
      filter: deep(plugins.filter, "plugins/filter"),
      test: deep(plugins.test, "plugins/test"),
      lookup: deep(plugins.lookup, "plugins/lookup"),
    },
  };
}

/** Of a folder that is configured, two levels of inner ones count too, and first. */
const withInner = (folder: string): readonly string[] => [
  ...foldersIn(folder),
  ...foldersIn(folder).flatMap(foldersIn),
  folder,
];

/** The names of its files, without links that lead nowhere (the locks of Emacs). None if it is no folder. */
export function filesIn(folder: string): readonly string[] {
  if (!existsSync(folder) || !statPath(folder)?.isDirectory()) return [];
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => (entry.isSymbolicLink() ? statPath(join(folder, entry.name)) : entry)?.isFile())
    .map(({ name }) => name);
}

export function foldersIn(folder: string): string[] {
  try {
    const entries = readdirSync(folder, { withFileTypes: true });
    return entries
      .filter(
        (entry) =>
          entry.isDirectory() ||
          (entry.isSymbolicLink() && statPath(join(folder, entry.name))?.isDirectory()),
      )
      .filter(({ name }) => name !== "__pycache__" && name !== ".git")
      .map(({ name }) => join(folder, name));
  } catch {
    // It is not there, no folder, or not for us.
    return [];
  }
}

/** The first copy of a collection hides all others, also in what it does not have. */
export const collectionIn = (
  { collections }: ForeignPlaces,
  namespace: string,
  name: string,
): string | undefined =>
  collections.map((folder) => join(folder, namespace, name)).find((folder) => existsSync(folder));

/** What lies beside a playbook of the command line counts in the others too, and in those that it imports. */
export function withFolders(places: ForeignPlaces, folders: readonly string[]): ForeignPlaces {
  const first = (inner: string, others: readonly string[]): readonly string[] => [
    ...folders.map((folder) => join(folder, inner)).filter((folder) => existsSync(folder)),
    ...others,
  ];
  return {
    ...places,
    playbookDirs: folders,
    collections: first("collections/ansible_collections", places.collections),
    library: first("library", places.library),
    moduleUtils: first("module_utils", places.moduleUtils),
    actionPlugins: first("action_plugins", places.actionPlugins),
    plugins: {
      filter: first("filter_plugins", places.plugins.filter),
      test: first("test_plugins", places.plugins.test),
      lookup: first("lookup_plugins", places.plugins.lookup),
    },
  };
}

const collectionsFolder = (folder: string): string =>
  basename(folder) === "ansible_collections" ? folder : join(folder, "ansible_collections");

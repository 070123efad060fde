/** The name of a module that is not built in → its file. */

import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, parse } from "node:path";
import { statPath } from "../../base/stat-path.ts";
import { installedVersion } from "../python/installed-ansible.ts";
import { collectionIn, type ForeignPlaces, filesIn, foldersIn } from "./places.ts";
import { type Route, routeIn } from "./routing.ts";

export interface ModuleSearch {
  /** Folders whose `library/` counts: the role, then the playbook. */
  readonly near: readonly string[];
  /** The roles with code that the run has loaded so far, wherever they lie. */
  readonly used?: readonly string[];
  /** `collections:` of the play or role, for bare names. */
  readonly collections: readonly string[];
}

export interface FoundModule {
  /** As tasks name it, in full. */
  readonly name: string;
  readonly file: string;
  /** By which Python imports it. */
  readonly pythonName: string;
  /** Folders with what it imports, before the usual ones. */
  readonly moduleUtils: readonly string[];
  /** Where what it imports is looked for. */
  readonly places: ForeignPlaces;
  /** A part of it runs on the controller, inside Ansible. */
  readonly companion?: string;
}

export type Search =
  | { readonly found: FoundModule; readonly deprecations?: readonly string[] }
  | { readonly gone: string }
  | undefined;

/** By a folder of roles, those of them that bring code. Kept for a run: to look anew for each task takes seconds. */
export type RolesWithCode = Map<string, readonly string[]>;

export function findModule(
  name: string,
  search: ModuleSearch,
  usual: ForeignPlaces,
  seen: RolesWithCode = new Map(),
): Search {
  const { near, used = [], collections } = search;
  const places = withNear(usual, near);
  if (!/^[\w-]+(\.[\w-]+)*$/.test(name)) return undefined;
  // With one dot it is a file with its ending.
  if (name.split(".").length > 2) return findByFullName(name, places);
  const named = findInNamed(name, search, usual);
  if (named !== undefined) return named;
  const usualOne = firstOf(name, ["ansible.builtin", ...collections], places);
  const usedAction = actionIn([...near, ...used], name, places);
  const usedOwn = findOwn(name, search, usual, { seen, isWide: false });
  // Ansible looks neither into the folders of a library/ nor into roles that are not in use: what lies there replaces nothing.
  const isWide = usualOne === undefined && usedOwn === undefined;
  const own = isWide ? findOwn(name, search, usual, { seen, isWide }) : usedOwn;
  const action = usedAction ?? (isWide ? actionIn(rolesBeside(near, seen), name, places) : undefined);
  const companion = action ?? usualAction(name, places);
  if (own !== undefined) return { found: companion === undefined ? own : { ...own, companion } };
  if (action !== undefined)
    return { found: { name, file: action, pythonName: "", moduleUtils: [], places, companion: action } };
  if (usualOne !== undefined) return usualOne;
  // A file with _ before its name is a module that its author has deprecated.
  const old = findOwn(`_${name}`, search, usual, { seen, isWide });
  return old && { found: { ...old, name } };
}

/** `collections:` count before `library/` and what is built in, unless they name these first. */
export function findInNamed(name: string, { near, collections }: ModuleSearch, usual: ForeignPlaces): Search {
  const first = collections.slice(0, [...collections, "ansible.legacy"].indexOf("ansible.legacy"));
  return firstOf(name, first, withNear(usual, near));
}

function firstOf(name: string, collections: readonly string[], places: ForeignPlaces): Search {
  for (const collection of collections) {
    const search = findByFullName(`${collection}.${name}`, places);
    const isBare = search !== undefined && "found" in search && search.found.companion === undefined;
    // An action of Ansible would be called instead, and they all name their modules in full.
    if (search !== undefined && !(isBare && usualAction(name, places) !== undefined)) return search;
  }
  return undefined;
}

/** An action and its module are looked for each by itself: they need not lie side by side. */
const actionIn = (near: readonly string[], name: string, places: ForeignPlaces): string | undefined =>
  [...near.map((each) => join(each, "action_plugins")), ...places.actionPlugins]
    .map((folder) => join(folder, `${name}.py`))
    .find((file) => existsSync(file));

/** That of `command` does nothing but run the module. */
function usualAction(name: string, { ansible }: ForeignPlaces): string | undefined {
  if (ansible === undefined || name === "command") return undefined;
  const file = join(ansible, "plugins/action", `${name}.py`);
  return existsSync(file) ? file : undefined;
}

const ownPythonName = (name: string): string => `ansible.modules.${parse(name).name}`;

/** Collections may lie beside the playbook. */
export const withNear = (places: ForeignPlaces, near: readonly string[]): ForeignPlaces => ({
  ...places,
  collections: [
    ...near.map((folder) => join(folder, "collections/ansible_collections")),
    ...places.collections,
  ],
});

/** Whether the user has put a module or an action before the built-in one. A role that merely lies beside the others replaces none. */
export const isOwnModule = (
  name: string,
  { near, used = [] }: ModuleSearch,
  places: ForeignPlaces,
): boolean =>
  /^[\w-]+$/.test(name) &&
  ([...near, ...used].some((folder) => fileIn(join(folder, "library"), name, false) !== undefined) ||
    places.library.some((folder) =>
      [`${name}.py`, name].some((file) => statPath(join(folder, file))?.isFile()),
    ) ||
    actionIn([...near, ...used], name, places) !== undefined);

function findOwn(
  name: string,
  { near, used = [] }: ModuleSearch,
  usual: ForeignPlaces,
  { seen, isWide }: { readonly seen: RolesWithCode; readonly isWide: boolean },
): FoundModule | undefined {
  // As in Ansible, the playbook's module replaces a role's, and that of the first role those of later ones.
  const folders = [...new Set([...near.slice(-1), ...used, ...near])];
  const unused = rolesBeside(near, seen).filter((role) => !folders.includes(role));
  const utilsOf = (folder: string): string => join(folder, "module_utils");
  const libraries = [
    ...[...folders, ...(isWide ? unused : [])].map((folder) => ({
      library: join(folder, "library"),
      owners: [folder, ...folders],
    })),
    ...usual.library.map((library) => ({ library, owners: folders })),
  ];
  for (const { library, owners } of libraries) {
    const file = fileIn(library, name, isWide);
    if (file === undefined) continue;
    // Those of ansible.cfg would come last by themselves, but count before those of roles that are not used.
    const moduleUtils = [...owners.map(utilsOf), ...usual.moduleUtils, ...unused.map(utilsOf)];
    return { name, file, pythonName: ownPythonName(name), moduleUtils, places: withNear(usual, near) };
  }
  return undefined;
}

/**
 * A role may bring modules and plugins for others: those of all that lie beside it count as well. Not what lies beside the
 * playbook's folder, the last of `near`: that is another project.
 */
export function rolesBeside(near: readonly string[], seen: RolesWithCode): readonly string[] {
  const parents = new Set([
    ...near.map((folder) => join(folder, "roles")),
    ...near.slice(0, -1).map(dirname),
  ]);
  for (const parent of parents) if (!seen.has(parent)) seen.set(parent, foldersWithCode(parent));
  const found = [...parents].flatMap((parent) => seen.get(parent) ?? []);
  if (found.length === 0) return found;
  // Beside a role in /tmp anybody could put a module that replaces one of Ansible.
  const trusted = new Set([0, process.getuid?.(), ...near.map(ownerOf)]);
  return found.filter((folder) => trusted.has(ownerOf(folder)));
}

const ownerOf = (path: string): number => statPath(path)?.uid ?? 0;

const codeFolder = /^(?:library|module_utils|\w+_plugins)$/;

function foldersWithCode(folder: string): string[] {
  if (parse(folder).root === folder) return [];
  return foldersIn(folder).filter(hasCode);
}

export const hasCode = (role: string): boolean =>
  foldersIn(role).some((inner) => codeFolder.test(basename(inner)));

/** A module needs no ending. Folders of folders count as well, but in a collection they are part of the name. */
function fileIn(folder: string, name: string, isDeep: boolean): string | undefined {
  const direct = [`${name}.py`, name].map((each) => join(folder, each));
  const found = direct.find((file) => existsSync(file) && statPath(file)?.isFile());
  if (found !== undefined || !existsSync(folder)) return found;
  const other = filesIn(folder).find((file) => isModuleFile(file, name));
  if (other !== undefined) return join(folder, other);
  if (!isDeep || !statPath(folder)?.isDirectory()) return undefined;
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== "__pycache__")
    .map((entry) => fileIn(join(folder, entry.name), name, true))
    .find((each) => each !== undefined);
}

const isModuleFile = (file: string, name: string): boolean =>
  parse(file).name === name && !/\.(?:pyc|pyo|md|txt|ya?ml|rst|ini|json|orig|bak|swp|rpm)$|~$/.test(file);

const mostRedirects = 5;

function findByFullName(name: string, places: ForeignPlaces, redirects = 0): Search {
  const [namespace = "", collection = "", ...rest] = name.split(".");
  if (rest.length === 0) return undefined;
  const isCore = namespace === "ansible" && ["builtin", "legacy"].includes(collection);
  const folder = isCore ? places.ansible : collectionIn(places, namespace, collection);
  if (folder === undefined) return undefined;
  const runtime = join(folder, isCore ? "config/ansible_builtin_runtime.yml" : "meta/runtime.yml");
  const route = routeIn(runtime, "modules", rest.join("."));
  if (route.tombstone !== undefined) return { gone: route.tombstone };
  const action = join(folder, "plugins/action", `${rest.join("/")}.py`);
  const routed = isCore ? undefined : (route.action ?? routeIn(runtime, "action", rest.join(".")).redirect);
  if (route.redirect !== undefined && route.redirect !== name && redirects < mostRedirects) {
    const target = route.redirect.includes(".") ? route.redirect : `ansible.builtin.${route.redirect}`;
    // An action does not move with its module: the old name may keep one, or have it elsewhere.
    const own = !isCore && existsSync(action) ? action : undefined;
    const companion = routed === undefined ? own : routed === target ? undefined : routed;
    const moved = findByFullName(target, places, redirects + 1);
    if (moved === undefined || "gone" in moved) return moved;
    const found =
      companion === undefined
        ? moved.found
        : { ...moved.found, name, file: own ?? runtime, pythonName: "", companion };
    return { found, ...deprecated(name, route, moved.deprecations) };
  }
  const file = fileIn(
    join(folder, isCore ? "modules" : "plugins/modules", ...rest.slice(0, -1)),
    rest.at(-1) ?? "",
    false,
  );
  const either = file ?? (!isCore && existsSync(action) ? action : routed && runtime);
  if (either === undefined) return undefined;
  const found = inPackage({ name, file: either, folder, rest, isCore, places });
  return {
    found: routed === undefined ? found : { companion: routed, ...found },
    ...deprecated(name, route),
  };
}

/** `further`: of the names that it leads to. */
function deprecated(name: string, { deprecation }: Route, further?: readonly string[]) {
  if (deprecation === undefined) return further && { deprecations: further };
  const { removal, text } = deprecation;
  const said = `module "${name}" is deprecated${removal && ` (to be removed: ${removal})`}${text && `: ${text}`}`;
  return { deprecations: [said, ...(further ?? [])] };
}

interface InPackage {
  readonly name: string;
  readonly file: string;
  readonly folder: string;
  readonly rest: readonly string[];
  readonly isCore: boolean;
  readonly places: ForeignPlaces;
}

function inPackage({ name, file, folder, rest, isCore, places }: InPackage): FoundModule {
  const [namespace, collection] = name.split(".");
  const pythonName = isCore
    ? `ansible.modules.${rest.join(".")}`
    : `ansible_collections.${namespace}.${collection}.plugins.modules.${rest.join(".")}`;
  const companion = join(folder, "plugins/action", `${rest.join("/")}.py`);
  return {
    name,
    file,
    pythonName,
    moduleUtils: [],
    places,
    ...(existsSync(companion) ? { companion } : {}),
  };
}

/** As it stands in the package, for modules that ask. */
export function ansibleVersion({ ansible }: ForeignPlaces): string {
  return installedVersion(ansible) ?? "2.14.0";
}

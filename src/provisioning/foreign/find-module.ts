/** The name of a module that is not built in → its file. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, parse } from "node:path";
import { statPath } from "../../base/stat-path.ts";
import type { ForeignPlaces } from "./places.ts";
import { routeIn } from "./routing.ts";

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

export type Search = { readonly found: FoundModule } | { readonly gone: string } | undefined;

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
  if (name.includes(".")) return findByFullName(name, places);
  const action = [
    ...[...near, ...used, ...rolesBeside(near, seen)].map((each) => join(each, "action_plugins")),
    ...places.actionPlugins,
  ]
    .map((folder) => join(folder, `${name}.py`))
    .find((file) => existsSync(file));
  const beside = findBeside(name, search, usual, seen);
  if (beside === undefined && action !== undefined)
    return { found: { name, file: action, pythonName: "", moduleUtils: [], places, companion: action } };
  if (beside !== undefined) return { found: beside };
  for (const collection of collections) {
    const found = findByFullName(`${collection}.${name}`, places);
    if (found !== undefined) return found;
  }
  const found = findInLibrary(name, places);
  const usualOne = found === undefined ? findByFullName(`ansible.builtin.${name}`, places) : { found };
  if (usualOne !== undefined) return usualOne;
  // A file with _ before its name is a module that its author has deprecated.
  const old = findBeside(`_${name}`, search, usual, seen) ?? findInLibrary(`_${name}`, places);
  return old && { found: { ...old, name } };
}

function findInLibrary(name: string, places: ForeignPlaces): FoundModule | undefined {
  const file = places.library.map((folder) => fileIn(folder, name)).find((each) => each !== undefined);
  if (file === undefined) return undefined;
  return { name, file, pythonName: `ansible.modules.${name}`, moduleUtils: [], places };
}

/** Collections may lie beside the playbook. */
export const withNear = (places: ForeignPlaces, near: readonly string[]): ForeignPlaces => ({
  ...places,
  collections: [
    ...near.map((folder) => join(folder, "collections/ansible_collections")),
    ...places.collections,
  ],
});

/** Whether the user has put a module before the built-in one. A role that merely lies beside the others replaces none. */
export const isOwnModule = (
  name: string,
  { near, used = [] }: ModuleSearch,
  { library }: ForeignPlaces,
): boolean =>
  /^[\w-]+$/.test(name) &&
  ([...near, ...used].some((folder) => bringsModule(folder, name)) ||
    library.some((folder) => [`${name}.py`, name].some((file) => statPath(join(folder, file))?.isFile())));

const bringsModule = (folder: string, name: string): boolean =>
  fileIn(join(folder, "library"), name) !== undefined ||
  existsSync(join(folder, "action_plugins", `${name}.py`));

function findBeside(
  name: string,
  { near, used = [] }: ModuleSearch,
  usual: ForeignPlaces,
  seen: RolesWithCode,
): FoundModule | undefined {
  // As in Ansible, the playbook's module replaces a role's, and that of the first role those of later ones.
  const folders = [...new Set([...near.slice(-1), ...used, ...near, ...rolesBeside(near, seen)])];
  for (const folder of folders) {
    const file = fileIn(join(folder, "library"), name);
    if (file === undefined) continue;
    const moduleUtils = [folder, ...folders].map((each) => join(each, "module_utils"));
    const found = {
      name,
      file,
      pythonName: `ansible.modules.${name}`,
      moduleUtils,
      places: withNear(usual, near),
    };
    const companion = join(folder, "action_plugins", `${name}.py`);
    return existsSync(companion) ? { ...found, companion } : found;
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

function foldersIn(folder: string): string[] {
  try {
    const entries = readdirSync(folder, { withFileTypes: true });
    return entries
      .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
      .map(({ name }) => join(folder, name));
  } catch {
    // It is not there, no folder, or not for us.
    return [];
  }
}

/** Folders of folders count as well, and a module needs no ending. */
function fileIn(folder: string, name: string): string | undefined {
  const direct = [`${name}.py`, name].map((each) => join(folder, each));
  const found = direct.find((file) => existsSync(file) && statPath(file)?.isFile());
  if (found !== undefined || !existsSync(folder)) return found;
  const entries = readdirSync(folder, { withFileTypes: true });
  const other = entries.find((entry) => !entry.isDirectory() && isModuleFile(entry.name, name));
  if (other !== undefined) return join(folder, other.name);
  return entries
    .filter((entry) => entry.isDirectory() && entry.name !== "__pycache__")
    .map((entry) => fileIn(join(folder, entry.name), name))
    .find((each) => each !== undefined);
}

const isModuleFile = (file: string, name: string): boolean =>
  parse(file).name === name && !/\.(?:pyc|pyo|md|txt|ya?ml|rst|ini|json|orig|bak|swp)$/.test(file);

const mostRedirects = 5;

function findByFullName(name: string, places: ForeignPlaces, redirects = 0): Search {
  const [namespace = "", collection = "", ...rest] = name.split(".");
  if (rest.length === 0) return undefined;
  const isCore = namespace === "ansible" && ["builtin", "legacy"].includes(collection);
  const folders = isCore
    ? places.ansible === undefined
      ? []
      : [places.ansible]
    : places.collections.map((each) => join(each, namespace, collection)).filter((each) => existsSync(each));
  for (const folder of folders) {
    const runtime = join(folder, isCore ? "config/ansible_builtin_runtime.yml" : "meta/runtime.yml");
    const route = routeIn(runtime, "modules", rest.join("."));
    if (route.tombstone !== undefined) return { gone: route.tombstone };
    if (route.redirect !== undefined && route.redirect !== name && redirects < mostRedirects) {
      const target = route.redirect.includes(".") ? route.redirect : `ansible.builtin.${route.redirect}`;
      return findByFullName(target, places, redirects + 1);
    }
    const file = fileIn(
      join(folder, isCore ? "modules" : "plugins/modules", ...rest.slice(0, -1)),
      rest.at(-1) ?? "",
    );
    const action = join(folder, "plugins/action", `${rest.join("/")}.py`);
    const routed = isCore ? undefined : (route.action ?? routeIn(runtime, "action", rest.join(".")).redirect);
    const either = file ?? (!isCore && existsSync(action) ? action : routed && runtime);
    if (either === undefined) continue;
    const found = inPackage({ name, file: either, folder, rest, isCore, places });
    return { found: routed === undefined ? found : { companion: routed, ...found } };
  }
  return undefined;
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
  const companion = join(folder, "plugins/action", `${rest.at(-1)}.py`);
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
  const release = ansible === undefined ? "" : join(ansible, "release.py");
  const text = existsSync(release) ? readFileSync(release, "utf8") : "";
  return /__version__ = ['"]([\w.]+)/.exec(text)?.[1] ?? "2.14.0";
}

/** Installs roles and collections, and what they depend on. What is there already stays, unless it is to be replaced. */
import { existsSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ProvisionError } from "../../base/errors.ts";
import { fnmatch } from "../python/fnmatch.ts";
import type { MapNode, SourceNode } from "../source/node.ts";
import { parseYaml } from "../source/parse-yaml.ts";
import { entryOf, toPlain } from "../source/to-plain.ts";
import { bringTree, failed } from "./bring-tree.ts";
import { fits, type GalaxyServer } from "./galaxy-server.ts";
import {
  collectionNamed,
  locator,
  type Requirement,
  type RequirementsReader,
  readRequirements,
  roleOf,
} from "./requirements.ts";

export interface InstallOptions {
  /** The first is where new ones go; in all of them what is installed is looked for. */
  readonly rolesPath: readonly string[];
  readonly collectionsPath: readonly string[];
  readonly force: boolean;
  readonly withDependencies: boolean;
  /** What cannot be had is told, and the rest installed. */
  readonly ignoreErrors: boolean;
  readonly server: (url?: string) => GalaxyServer;
  readonly reader: RequirementsReader;
  readonly signal: AbortSignal;
  /** Names the proxies. */
  readonly env: NodeJS.ProcessEnv;
  readonly tell: (line: string) => void;
  readonly tellError: (error: ProvisionError) => void;
}

/** Bounds what a circle of versions could make of it. */
const mostRequirements = 1000;

export async function install(wanted: readonly Requirement[], options: InstallOptions): Promise<void> {
  const queue = [...wanted];
  const done = new Set<string>();
  for (const requirement of queue) {
    if (queue.length > mostRequirements)
      throw failed("install all of it", `it is over ${mostRequirements} things`);
    const { kind, name, version = "" } = requirement;
    const key = `${kind} ${name} ${kind === "role" ? "" : version}`;
    if (done.has(key)) continue;
    done.add(key);
    try {
      const further = await (kind === "role" ? installRole : installCollection)(requirement, options);
      if (options.withDependencies) queue.push(...further);
    } catch (error) {
      if (!(error instanceof ProvisionError) || !options.ignoreErrors) throw error;
      options.tellError(error);
    }
  }
}

async function installRole(role: Requirement, options: InstallOptions): Promise<Requirement[]> {
  const { name } = role;
  const present = options.rolesPath.map((folder) => join(folder, name)).find(existsSync);
  if (present !== undefined && !options.force) {
    const version = installedVersion(present);
    const isOther = role.version !== undefined && version !== undefined && version !== role.version;
    const hint = isOther ? `; ${role.version} is wanted: --force replaces it` : "";
    options.tell(`${name}${shown(version)} is there already: ${present}${hint}`);
    return [];
  }
  const [folder = "roles"] = options.rolesPath;
  return inWorkFolder(folder, async (workFolder) => {
    const { origin, version, sha256 } = await located(role, options);
    const tree = await bringTree(origin, {
      workFolder,
      version,
      sha256,
      signal: options.signal,
      env: options.env,
    });
    const root = await roleRoot(tree, name);
    await mkdir(join(root, "meta"), { recursive: true });
    const info = `install_date: ${new Date().toUTCString()}\nversion: ${JSON.stringify(version ?? "")}\n`;
    await writeFile(join(root, installInfo), info);
    const target = join(folder, name);
    await moveTo(target, root, workFolder);
    options.tell(`${name}${shown(version)} is installed: ${target}`);
    return roleDependencies(target, options.reader);
  });
}

async function installCollection(wanted: Requirement, options: InstallOptions): Promise<Requirement[]> {
  const { origin, version = "*" } = wanted;
  if (origin.from === "server" && !options.force) {
    const [namespace = "", name = ""] = wanted.name.split(".");
    const present = presentCollection({ namespace, name }, options);
    if (present !== undefined && fits(present.version, version)) {
      options.tell(`${wanted.name} ${present.version} is there already: ${present.folder}`);
      return [];
    }
  }
  const [folder = "collections"] = options.collectionsPath;
  return inWorkFolder(folder, async (workFolder) => {
    const found = await located(wanted, options);
    const tree = await bringTree(found.origin, {
      ...found,
      workFolder,
      signal: options.signal,
      env: options.env,
    });
    const further: Requirement[] = [];
    for (const root of await collectionRoots(tree, wanted.name)) {
      const collection = readCollection(root);
      const full = `${collection.namespace}.${collection.name}`;
      const present = presentCollection(collection, options);
      if (present?.version === collection.version && !options.force) {
        options.tell(`${full} ${collection.version} is there already: ${present.folder}`);
        continue;
      }
      const target = placeOf(folder, collection);
      await removeIgnored(root, collection.buildIgnore);
      await moveTo(target, root, workFolder);
      options.tell(`${full} ${collection.version} is installed: ${target}`);
      further.push(
        ...Object.entries(collection.dependencies).map(([name, range]) => ({
          ...collectionNamed(name, locator(options.reader, target)),
          version: range,
        })),
      );
    }
    return further;
  });
}

/** A name becomes the address of an archive. */
async function located({ kind, name, origin, version }: Requirement, options: InstallOptions) {
  if (origin.from !== "server") return { origin, version };
  const server = options.server(origin.server);
  const found = await (kind === "role" ? server.role(name, version) : server.collection(name, version));
  return {
    origin: { from: "archive", address: found.address } as const,
    version: found.version,
    sha256: found.sha256,
  };
}

/** Beside the place where things will stay, so that they get there in one move. */
async function inWorkFolder<T>(folder: string, work: (workFolder: string) => Promise<T>): Promise<T> {
  await mkdir(folder, { recursive: true });
  const workFolder = await mkdtemp(join(folder, ".installing-"));
  try {
    return await work(workFolder);
  } finally {
    await rm(workFolder, { recursive: true, force: true });
  }
}

async function moveTo(target: string, root: string, workFolder: string): Promise<void> {
  await mkdir(dirname(target), { recursive: true });
  if (existsSync(target)) await rename(target, await mkdtemp(join(workFolder, "old-")));
  await rename(root, target);
}

const installInfo = "meta/.galaxy_install_info";

function installedVersion(role: string): string | undefined {
  const info = readYaml(join(role, installInfo));
  const version = info?.kind === "map" ? entryOf(info, "version") : undefined;
  return version?.kind === "scalar" && version.value !== null ? String(version.value) : undefined;
}

const shown = (version: string | undefined): string =>
  version === undefined || version === "" ? "" : ` ${version}`;

/** Archives of repositories have a folder around the role; some have other roles within. */
async function roleRoot(tree: string, name: string): Promise<string> {
  const files = await readdir(tree, { recursive: true });
  const roots = files
    .filter((file) => /(?:^|\/)(?:meta|tasks)\/main\.ya?ml$/.test(file))
    .map((file) => dirname(dirname(join(tree, file))));
  const [root] = roots.toSorted((a, b) => a.length - b.length);
  if (root !== undefined) return root;
  throw new ProvisionError({
    code: "bad-role",
    action: `install ${name}`,
    state: "what came has neither meta/main.yml nor tasks/main.yml",
    why: "one of them makes a folder a role",
  });
}

/** Those that a Galaxy server or an address has; the others come with the playbook. */
function roleDependencies(role: string, reader: RequirementsReader): Requirement[] {
  const file = join(role, "meta/requirements.yml");
  const named = existsSync(file) ? readRequirements(file, reader) : [];
  const meta = readYaml(join(role, "meta/main.yml")) ?? readYaml(join(role, "meta/main.yaml"));
  const list = meta?.kind === "map" ? entryOf(meta, "dependencies") : undefined;
  const roles = list?.kind === "list" ? list.items.map((item) => roleOf(item, locator(reader, role))) : [];
  const isElsewhere = ({ kind, name, origin }: Requirement): boolean =>
    kind === "collection" || origin.from !== "server" || /^[^.]+\.[^.]+$/.test(name);
  return [...named, ...roles].filter(isElsewhere);
}

interface CollectionName {
  readonly namespace: string;
  readonly name: string;
}
interface Collection extends CollectionName {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
  /** Paths in its source that are no part of it. */
  readonly buildIgnore: readonly RegExp[];
}

const manifests = ["MANIFEST.json", "galaxy.yml"];
const isCollection = (folder: string): boolean => manifests.some((file) => existsSync(join(folder, file)));

/** galaxy.yml stays in any case: it says who the collection is. */
async function removeIgnored(root: string, patterns: readonly RegExp[], within = ""): Promise<void> {
  if (patterns.length === 0) return;
  for (const entry of await readdir(join(root, within), { withFileTypes: true })) {
    const path = join(within, entry.name);
    if (!manifests.includes(path) && patterns.some((pattern) => pattern.test(path)))
      await rm(join(root, path), { recursive: true });
    else if (entry.isDirectory()) await removeIgnored(root, patterns, path);
  }
}

/** A repository may hold several, side by side. */
async function collectionRoots(tree: string, name: string): Promise<string[]> {
  if (isCollection(tree)) return [tree];
  const inside = existsSync(tree) ? await readdir(tree) : [];
  const roots = inside.map((folder) => join(tree, folder)).filter(isCollection);
  if (roots.length > 0) return roots;
  throw new ProvisionError({
    code: "bad-role",
    action: `install ${name}`,
    state: `what came has neither ${manifests.join(" nor ")}`,
    why: "one of them makes a folder a collection",
  });
}

const placeOf = (folder: string, { namespace, name }: CollectionName): string =>
  join(folder, "ansible_collections", namespace, name);

function presentCollection(wanted: CollectionName, { collectionsPath }: InstallOptions) {
  const folder = collectionsPath.map((path) => placeOf(path, wanted)).find(isCollection);
  return folder === undefined ? undefined : { folder, version: readCollection(folder).version };
}

/** A built one says who it is in MANIFEST.json, its source in galaxy.yml. */
function readCollection(folder: string): Collection {
  const file = manifests.map((name) => join(folder, name)).find(existsSync) ?? folder;
  const node = readYaml(file);
  const info = node?.kind === "map" ? (entryOf(node, "collection_info") ?? node) : undefined;
  if (info?.kind !== "map") throw failed(`read ${file}`, "it says nothing about a collection");
  const [namespace, name] = ["namespace", "name"].map((key) => textAt(info, key));
  if (namespace === undefined || name === undefined || !/^\w+ \w+$/.test(`${namespace} ${name}`))
    throw failed(`read ${file}`, `"${namespace}.${name}" is no name of a collection`);
  const dependencies = entryOf(info, "dependencies");
  const ignored = entryOf(info, "build_ignore");
  return {
    namespace,
    name,
    buildIgnore: [ignored === undefined ? [] : (toPlain(ignored) ?? [])].flat().map(String).map(fnmatch),
    version: textAt(info, "version") ?? "0.0.0",
    dependencies:
      dependencies?.kind === "map"
        ? Object.fromEntries(
            dependencies.entries.map(({ key, value }) => [String(key.value), String(toPlain(value))]),
          )
        : {},
  };
}

function textAt(map: MapNode, key: string): string | undefined {
  const node = entryOf(map, key);
  return node?.kind === "scalar" && node.value !== null ? String(node.value) : undefined;
}

const readYaml = (file: string): SourceNode | undefined =>
  existsSync(file) ? parseYaml(readFileSync(file, "utf8"), file) : undefined;

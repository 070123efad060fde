/**
 * Installs roles and collections with their dependencies. Existing installations are kept unless an option replaces
 * them.
 */
import { existsSync, lstatSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ProvisionError } from "../../base/errors/errors.ts";
import { statPath } from "../../base/files/stat-path.ts";
import { withDefaultSignalHandling } from "../../base/process/termination-signals.ts";
import type { SourceNode } from "../parsing/node.ts";
import { entryOf } from "../parsing/to-plain.ts";
import {
  checkRequirementCount,
  chooseVersions,
  isVersionAcceptable,
  type VersionCandidate,
  type VersionRequest,
} from "./choose-versions.ts";
import {
  checkCollectionIdentity,
  collectionDirectory,
  findCollectionRoots,
  findInstalledCollection,
  readCollection,
  readYamlIfExists,
  removeBuildIgnored,
} from "./collection-files.ts";
import {
  type FetchableOrigin,
  fetchSourceTree,
  isPathOccupied,
  makeSelfContained,
  removeTree,
  transferError,
} from "./fetch-source.ts";
import {
  type GalaxyArtifact,
  type GalaxyServer,
  matchesVersionRange,
  notFoundOnServersError,
} from "./galaxy-server.ts";
import { rejectLocalDependency } from "./local-dependencies.ts";
import {
  parseCollectionSpec,
  parseRoleRequirement,
  pathResolver,
  type Requirement,
  type RequirementsReader,
  readRequirements,
  withRequirementLocation,
} from "./requirements.ts";

export interface InstallOptions {
  /** New installations go into the first path. A collection or dependency found in any of the paths is kept. */
  readonly rolesPath: readonly string[];
  readonly collectionsPath: readonly string[];
  /**
   * Replace only the roles and collections that the user named. Dependencies are chosen by third parties, and are
   * replaced only with `forceWithDependencies`.
   */
  readonly force: boolean;
  readonly forceWithDependencies?: boolean;
  /** Replace an installed collection with a newer version. */
  readonly upgrade: boolean;
  /** Allow pre-releases such as 2.0.0-rc1. */
  readonly pre?: boolean;
  readonly withDependencies: boolean;
  /** Report each failure and continue with the rest. */
  readonly ignoreErrors: boolean;
  /** The servers to query, in order. `source` is the server that a requirement names, if any. */
  readonly servers: (source?: string) => readonly GalaxyServer[];
  readonly reader: RequirementsReader;
  readonly signal: AbortSignal;
  /** Supplies the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
  readonly ignoreCerts?: boolean;
  readonly timeoutMs?: number | undefined;
  /** Keep roles from git as clones, for users who develop them. */
  readonly keepsGit?: boolean;
  readonly logLine: (line: string) => void;
  readonly logError: (error: ProvisionError) => void;
}

interface InstallRun extends InstallOptions {
  replaces(kind: Requirement["kind"], name: string): boolean;
}

/** The collections that this run installed or found already installed. Their versions are final. */
type Settled = Map<string, Choice>;

interface Choice extends VersionCandidate {
  /** `folder` is set for an installed collection, and `artifact` for one to download. */
  readonly folder?: string;
  readonly artifact?: GalaxyArtifact;
}

/**
 * Installs the requirements. Collections from Galaxy servers are resolved last and together, because the other
 * requirements constrain their versions.
 */
export async function installRequirements(
  wanted: readonly Requirement[],
  given: InstallOptions,
): Promise<void> {
  const options: InstallRun = {
    ...given,
    replaces: (kind, name) =>
      given.forceWithDependencies === true ||
      (given.force && wanted.some((each) => each.kind === kind && each.name === name)),
  };
  const queue: VersionRequest[] = [...wanted];
  const done = new Set<string>();
  const neededBy = new Map<Requirement, Requirement>();
  const settled: Settled = new Map();
  for (const requirement of queue) {
    checkRequirementCount(queue.length, neededBy.get(queue.at(-1) ?? requirement)?.name);
    const { kind, name, version = "" } = requirement;
    const key = `${kind} ${name} ${kind === "role" ? "" : version}`;
    if (done.has(key) || isServerCollection(requirement)) continue;
    done.add(key);
    const work = async (): Promise<void> => {
      const isNamed = wanted.includes(requirement);
      const by = neededBy.get(requirement);
      if (!isNamed) await checkLocalDependencyType(requirement);
      if (by !== undefined) rejectLocalDependency(requirement, by, wanted, options.rolesPath[0]);
      const further =
        kind === "role"
          ? await installRole(requirement, isNamed, options)
          : await installCollections(
              name,
              { ...(await resolveSource(requirement, options)), isNamed },
              settled,
              options,
            );
      for (const each of further) neededBy.set(each, requirement);
      if (options.withDependencies) queue.push(...further);
    };
    await attempt(options, () => withRequirementLocation(requirement, work));
  }
  await installChosen(queue.filter(isServerCollection), settled, options);
}

/** Dependencies are untrusted, so a local directory is copied only if it really is a role or collection. */
async function checkLocalDependencyType({ kind, name, origin }: Requirement): Promise<void> {
  if (origin.from !== "folder" || !statPath(origin.path)?.isDirectory()) return;
  if (kind === "collection") await findCollectionRoots(origin.path, name);
  else if (!isRole(origin.path)) throw transferError(`install ${name}`, `${origin.path} is not a role`);
}

const isRole = (path: string): boolean =>
  ["tasks", "meta", "defaults"].some((part) => existsSync(join(path, part)));
const isServerCollection = ({ kind, origin }: Requirement): boolean =>
  kind === "collection" && origin.from === "server";

async function attempt(options: InstallOptions, work: () => Promise<unknown>): Promise<void> {
  options.signal.throwIfAborted();
  try {
    await work();
  } catch (error) {
    options.signal.throwIfAborted();
    if (!(error instanceof ProvisionError) || !options.ignoreErrors) throw error;
    options.logError(error);
  }
}

async function installChosen(
  requests: readonly VersionRequest[],
  settled: Settled,
  options: InstallRun,
): Promise<void> {
  const choose = (some: readonly VersionRequest[]) =>
    chooseVersions(some, (request, range) => choices(request, range, settled, options), options.pre);
  const possible: VersionRequest[] = [];
  for (const wish of requests)
    await attempt(options, async () => {
      if (options.ignoreErrors) await choose([...possible, wish]);
      possible.push(wish);
    });
  // Repeat until nothing is added. A server may omit a collection's dependencies, which are then known only after its
  // download.
  for (let before = -1; settled.size > before;) {
    checkRequirementCount(settled.size);
    before = settled.size;
    await attempt(options, async () => {
      for (const [name, choice] of await choose(possible)) {
        if (settled.has(name)) continue;
        settled.set(name, choice);
        const { artifact, version, folder } = choice;
        if (artifact === undefined) options.logLine(`${name} ${version} is already installed: ${folder}`);
        else
          await attempt(options, () =>
            installCollections(name, { ...downloaded(artifact), isChosen: true }, settled, options),
          );
      }
    });
  }
}

/**
 * Yields the installed version first, then each server's versions in turn, so that later servers are queried only if
 * needed.
 */
async function* choices(
  { name, origin }: VersionRequest,
  range: string,
  settled: Settled,
  options: InstallRun,
): AsyncGenerator<Choice> {
  const fixed = settled.get(name);
  if (fixed !== undefined) {
    if (isVersionAcceptable(fixed.version, range, options.pre)) yield fixed;
    return;
  }
  const needs = ({ dependencies }: Pick<GalaxyArtifact, "dependencies">) =>
    needsOf(name, dependencies, options).filter(isServerCollection);
  const [namespace = "", own = ""] = name.split(".");
  const present = options.replaces("collection", name)
    ? undefined
    : findInstalledCollection({ namespace, name: own }, options.collectionsPath);
  const kept =
    present && isVersionAcceptable(present.version, range, options.pre)
      ? [{ ...present, needs: needs(present) }]
      : [];
  if (!options.upgrade) yield* kept;
  const servers = options.servers(origin.from === "server" ? origin.server : undefined);
  let isKnown = present !== undefined;
  for (const server of servers) {
    const known = await server.versions(name);
    isKnown ||= known.length > 0;
    for (const version of known.filter((each) => matchesVersionRange(each, range, options.pre))) {
      if (version === present?.version) {
        if (options.upgrade) yield* kept;
        continue;
      }
      const artifact = await server.collection(name, version);
      yield { version, artifact, needs: needs(artifact) };
    }
  }
  if (!isKnown) throw notFoundOnServersError(servers, name);
  if (options.upgrade) yield* kept;
}

function needsOf(
  by: string,
  dependencies: GalaxyArtifact["dependencies"],
  options: InstallOptions,
): readonly VersionRequest[] {
  const locate = pathResolver(options.reader, options.reader.cwd);
  return Object.entries((options.withDependencies && dependencies) || {}).map(([name, version]) => ({
    ...parseCollectionSpec(name, locate),
    version,
    by,
  }));
}

async function installRole(role: Requirement, isNamed: boolean, options: InstallRun): Promise<Requirement[]> {
  const { name } = role;
  const [directory = "roles"] = options.rolesPath;
  // Search all paths for a dependency, so that a third party cannot shadow a role in a later directory.
  const present = (isNamed ? [directory] : options.rolesPath)
    .map((each) => join(each, name))
    .find(isPathOccupied);
  if (present !== undefined && !options.replaces("role", name)) {
    const version = installedRoleVersion(present);
    const isOther = role.version !== undefined && version !== undefined && version !== role.version;
    const option = isNamed ? "--force" : "--force-with-deps";
    const hint = isOther ? `; to replace it with the requested ${role.version}, use ${option}` : "";
    const elsewhere =
      present === join(directory, name)
        ? ""
        : `; use ${option} to install a copy next to the role that depends on it`;
    options.logLine(`${name}${versionSuffix(version)} is already installed: ${present}${hint || elsewhere}`);
    return [];
  }
  rejectNestedRolePath(directory, name);
  const target = join(directory, name);
  await withWorkDirectory(directory, async (workDirectory) => {
    const found = await resolveSource(role, options);
    const { version } = found;
    const tree = await fetchLocated(found, workDirectory, options, { keepsGit: options.keepsGit });
    const root = await makeSelfContained(await roleRoot(tree, name), options);
    await mkdir(join(root, "meta"), { recursive: true });
    const info = `install_date: ${new Date().toUTCString()}\nversion: ${JSON.stringify(version ?? "")}\n`;
    // Remove any existing info file first: it may be a symlink, for example to the clone's git configuration.
    await rm(join(root, installInfo), { force: true, recursive: true });
    await writeFile(join(root, installInfo), info);
    await moveTo(target, root, workDirectory);
    options.logLine(`${name}${versionSuffix(version)} was installed: ${target}`);
  });
  return options.withDependencies
    ? withDefaultSignalHandling(() => roleDependencies(target, options.reader))
    : [];
}

/**
 * Throws if the role would be installed inside another role, or below a symlink or file. Dependency names are
 * untrusted: `web/library` would put code into the role `web`, or wherever a symlink of that name leads.
 */
function rejectNestedRolePath(directory: string, name: string): void {
  for (let above = dirname(name); above !== "."; above = dirname(above)) {
    const path = join(directory, above);
    if (isRole(path) || lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === false)
      throw transferError(
        `install ${name}`,
        `${path} is ${isRole(path) ? "another role" : "a link or a file"}`,
      );
  }
}

/** Installs all collections found in one source. */
async function installCollections(
  name: string,
  found: ResolvedSource & { readonly isNamed?: boolean; readonly isChosen?: boolean },
  settled: Settled,
  options: InstallRun,
): Promise<readonly VersionRequest[]> {
  const [directory = "collections"] = options.collectionsPath;
  return withWorkDirectory(directory, async (workDirectory) => {
    const tree = await fetchLocated(found, workDirectory, options, { isAsCheckedOut: true });
    const further: VersionRequest[] = [];
    // Process all roots before moving any, because they may share files.
    const roots = new Set<string>();
    for (const root of await findCollectionRoots(tree, name))
      roots.add(await makeSelfContained(root, options));
    if (found.isChosen)
      for (const root of roots) checkCollectionIdentity(name, found.version, readCollection(root));
    for (const root of roots) {
      const collection = readCollection(root);
      const full = `${collection.namespace}.${collection.name}`;
      if (collection.version.includes("/"))
        throw transferError(`install ${full}`, `"${collection.version}" is not a valid version`);
      const present = findInstalledCollection(collection, options.collectionsPath);
      // Two git revisions can differ even if their galaxy.yml has the same version.
      const isSame = present?.version === collection.version && found.origin.from !== "git";
      // A dependency given by URL must not replace an installed collection, because its metadata can claim any name.
      const mayReplace = (found.isNamed || found.isChosen) && !isSame;
      const kept = mayReplace || options.replaces("collection", name) ? undefined : present;
      const { version, dependencies } = kept ?? collection;
      const needs = needsOf(full, dependencies, options);
      settled.set(full, { version, needs: needs.filter(isServerCollection) });
      further.push(...needs);
      if (kept !== undefined) {
        const hint =
          version === collection.version
            ? ""
            : `; to replace it with the requested ${collection.version}, use --force-with-deps`;
        options.logLine(`${full} ${version} is already installed: ${kept.folder}${hint}`);
        continue;
      }
      const target = collectionDirectory(directory, collection);
      await removeBuildIgnored(root, collection.buildIgnore);
      await moveTo(target, root, workDirectory);
      options.logLine(`${full} ${collection.version} was installed: ${target}`);
    }
    return further;
  });
}

interface ResolvedSource extends Partial<GalaxyArtifact> {
  readonly origin: FetchableOrigin;
}

const fetchLocated = (
  found: ResolvedSource,
  scratchDirectory: string,
  { signal, env, ignoreCerts, timeoutMs, logLine }: InstallOptions,
  ofGit: { readonly keepsGit?: boolean | undefined; readonly isAsCheckedOut?: boolean },
): Promise<string> =>
  fetchSourceTree(found.origin, {
    ...found,
    scratchDirectory,
    signal,
    env,
    ignoreCerts,
    timeoutMs,
    logLine,
    ...ofGit,
  });

const downloaded = (artifact: GalaxyArtifact): ResolvedSource => ({
  ...artifact,
  origin: { from: "archive", address: artifact.address },
});

/** Resolves a role's Galaxy name to the URL of its archive. */
async function resolveSource(
  { origin, version }: Requirement,
  options: InstallOptions,
): Promise<ResolvedSource> {
  if (origin.from !== "server") return { origin, version };
  const servers = options.servers(origin.server);
  for (const server of servers) {
    const found = await server.role(origin.name, version);
    if (found !== undefined) return downloaded(found);
  }
  throw notFoundOnServersError(servers, origin.name);
}

/** Creates the work directory inside the destination, so that one rename installs the result. */
async function withWorkDirectory<T>(
  directory: string,
  work: (workDirectory: string) => Promise<T>,
): Promise<T> {
  await mkdir(directory, { recursive: true });
  const scratchDirectory = await mkdtemp(join(directory, ".installing-"));
  try {
    return await work(scratchDirectory);
  } finally {
    await removeTree(scratchDirectory);
  }
}

async function moveTo(target: string, root: string, workDirectory: string): Promise<void> {
  await mkdir(dirname(target), { recursive: true });
  if (existsSync(target)) await rename(target, await mkdtemp(join(workDirectory, "old-")));
  await rename(root, target);
}

const installInfo = "meta/.galaxy_install_info";

export function installedRoleVersion(role: string): string | undefined {
  const info = readYamlIfExists(join(role, installInfo));
  const version = info?.kind === "map" ? entryOf(info, "version") : undefined;
  return version?.kind === "scalar" && version.value !== null ? String(version.value) : undefined;
}

const versionSuffix = (version: string | undefined): string =>
  version === undefined || version === "" ? "" : ` ${version}`;

/**
 * Yields the relative path of each file and symlink. A recursive `readdir` follows symlinks, and never finishes if two
 * lead back to the role, as some roles have for their tests.
 */
async function* filesBelow(tree: string, directory = ""): AsyncGenerator<string> {
  for (const entry of await readdir(join(tree, directory), { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) yield* filesBelow(tree, path);
    else yield path;
  }
}

/**
 * Finds the role in a fetched tree. Repository archives wrap it in a directory, and some contain nested roles. As in
 * Ansible, meta/ takes precedence.
 */
async function roleRoot(tree: string, name: string): Promise<string> {
  const files = await Array.fromAsync(filesBelow(tree));
  const [root] = [/(?:^|\/)meta\/main\.ya?ml$/, /(?:^|\/)tasks\/main\.ya?ml$/].flatMap((mark) =>
    files
      .filter((file) => mark.test(file))
      .map((file) => join(tree, file, "../.."))
      .toSorted((a, b) => a.length - b.length),
  );
  if (root !== undefined) return root;
  throw new ProvisionError({
    code: "bad-role",
    action: `install ${name}`,
    state: "the source contains neither meta/main.yml nor tasks/main.yml",
    why: "a role must contain one of these files",
  });
}

/** False for names such as `common/users` and `{{ flavour }}`, which refer to the playbook's own roles. */
function mayBeExternalRole(node: SourceNode): boolean {
  if (node.kind === "map" && entryOf(node, "src") !== undefined) return true;
  const name = node.kind === "map" ? (entryOf(node, "role") ?? entryOf(node, "name")) : node;
  return name?.kind !== "scalar" || /^(?!.*\{\{).*[.+]/.test(String(name.value));
}

/** The role's dependencies that come from a Galaxy server or a URL. The others ship with the playbook. */
function roleDependencies(role: string, reader: RequirementsReader): Requirement[] {
  const file = ["yml", "yaml"].map((ending) => join(role, `meta/requirements.${ending}`)).find(existsSync);
  const named = file === undefined ? [] : readRequirements(file, reader, true);
  const meta =
    readYamlIfExists(join(role, "meta/main.yml")) ?? readYamlIfExists(join(role, "meta/main.yaml"));
  const list = meta?.kind === "map" ? entryOf(meta, "dependencies") : undefined;
  const items = list?.kind === "list" ? list.items.filter(mayBeExternalRole) : [];
  const roles = items.map((item) => parseRoleRequirement(item, pathResolver(reader, role)));
  const isExternal = ({ kind, origin }: Requirement): boolean =>
    kind === "collection" || origin.from !== "server" || /^[^.]+\.[^.]+$/.test(origin.name);
  return [...named, ...roles].filter(isExternal);
}

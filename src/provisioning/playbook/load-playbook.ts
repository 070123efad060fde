/** Loads playbook files into plays, including everything that they import. */

import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { ErrorCollector, ProvisionError } from "../../base/errors/errors.ts";
import { expandHome } from "../../base/files/expand-home.ts";
import { statPath } from "../../base/files/stat-path.ts";
import { closestMatch } from "../../base/text/closest-match.ts";
import { withoutBuiltinPrefix } from "../parsing/fqcn.ts";
import type { MapNode, SourceNode } from "../parsing/node.ts";
import { redactIfSecret } from "../parsing/redact-source.ts";
import { splitKeyValues } from "../parsing/split-key-values.ts";
import { checkModuleDefaults } from "./check-arguments.ts";
import {
  collectionInstallHint,
  enclosingCollection,
  findCollectionPlaybook,
  qualifiedRoleNamePattern,
} from "./find-role.ts";
import { renderImportName, withKnownVariables } from "./import-names.ts";
import { playArgumentValidationTasks } from "./load-argument-specs.ts";
import {
  createLoadContext,
  isFile,
  type LoadContext,
  type LoadOptions,
  readYamlFile,
} from "./load-context.ts";
import { loadFactModules } from "./load-fact-modules.ts";
import { loadHandlers } from "./load-handlers.ts";
import { loadPrompts } from "./load-prompts.ts";
import { loadRoleInvocation } from "./load-role.ts";
import { loadStatements } from "./load-statements.ts";
import type { Play, Playbook, Role, RoleInvocation } from "./model.ts";
import { inheritedKeywords, isInheritableKeyword, readInherited } from "./read-inherited.ts";
import {
  checkChoice,
  keyOf,
  keyValuesToMapEntries,
  mergeVarsFileNodes,
  nameAt,
  nodeAt,
  overlayMapNodes,
  readList,
  readNames,
  readText,
  unknownKeywordError,
  valuesAt,
  wrongTypeError,
} from "./read-values.ts";
import { withAllDependencies } from "./role-dependencies.ts";

export type { LoadOptions } from "./load-context.ts";

const playOnly = [
  "name",
  "hosts",
  "gather_facts",
  "gather_subset",
  "gather_timeout",
  "fact_path",
  "strategy",
  "serial",
  "max_fail_percentage",
  "order",
  "force_handlers",
  "validate_argspec",
  "vars_prompt",
  "vars_files",
  "pre_tasks",
  "roles",
  "tasks",
  "post_tasks",
  "handlers",
  "user",
];
export const playKeywords: ReadonlySet<string> = new Set(playOnly);

/** Loads a playbook. Throws the first `ProvisionError`, with all further errors in its `also` property. */
export function loadPlaybook(file: string, options: LoadOptions): Playbook {
  const given = resolve(file);
  const named = isFile(given)
    ? undefined
    : findCollectionPlaybook(basename(given), { playbookDir: dirname(given), options });
  const path = named ?? given;
  const context = createLoadContext(options, path, loadStatements);
  const plays = context.errors.attempt(() => loadPlays(path, context)) ?? [];
  context.errors.throwIfAny();
  return { file, plays };
}

function loadPlays(file: string, context: LoadContext): Play[] {
  // A FIFO is allowed, for `/dev/stdin` or `<(…)`.
  if (!isFile(file) && statPath(file)?.isFIFO() !== true) {
    throw new ProvisionError({
      code: "missing-file",
      action: "read the playbook",
      state: `there is no file "${file}"`,
      ...similarFileHint(file),
    });
  }
  const node = readPlays(file, context.options);
  if (node === undefined || (node.kind === "list" && node.items.length === 0)) {
    throw new ProvisionError({
      code: "bad-play",
      action: "read the playbook",
      state: `"${file}" contains no plays`,
      why: "a playbook is a list of plays, each with hosts and tasks",
      fix: 'start the playbook with "- hosts: all"',
    });
  }
  if (node.kind === "map" && !node.entries.some((entry) => playKeywords.has(keyOf(entry))))
    throw noPlaybook(file, node);
  if (node.kind !== "list") throw wrongTypeError("a playbook", "plays", redactIfSecret(node));
  return node.items.flatMap((item) => context.errors.attempt(() => loadEntry(item, context)) ?? []);
}

function similarFileHint(file: string): { readonly why: string; readonly fix: string } {
  const directory = dirname(file);
  const names =
    statPath(directory)?.isDirectory() === true
      ? readdirSync(directory).filter((name) => /\.ya?ml$/.test(name))
      : [];
  const near = closestMatch(basename(file), names);
  if (near !== undefined)
    return {
      why: `a file with a similar name exists: "${near}"`,
      fix: `write "${near}" instead of "${basename(file)}"`,
    };
  return {
    why:
      names.length === 0
        ? "the directory contains no .yml files"
        : `the directory contains ${names.slice(0, shownFiles).join(", ")}`,
    fix: "provision INVENTORY PLAYBOOK",
  };
}

const shownFiles = 8;

/**
 * Parses a playbook, with a specific error if it is an INI inventory, as in `provision site.yml hosts.ini` or `-i
 * hosts.ini hosts.ini`.
 */
function readPlays(file: string, options: LoadOptions): SourceNode | undefined {
  try {
    return readYamlFile(file, options);
  } catch (error) {
    if (!isFile(file)) throw error;
    // Match only an unindented section header. An indented one may be part of text that a task writes.
    const [, section] = /^(\[[\w:.-]+\])[ \t\r]*$/m.exec(readFileSync(file, "utf8")) ?? [];
    if (!(error instanceof ProvisionError) || section === undefined) throw error;
    throw noPlaybook(file, { kind: "scalar", value: section, span: { file, line: 1, column: 1 } });
  }
}

const noPlaybook = (file: string, { span }: SourceNode): ProvisionError =>
  new ProvisionError({
    code: "bad-play",
    action: "read the playbook",
    state: `"${file}" contains no plays`,
    span,
    why: "a playbook is a list of plays, each with hosts and tasks; this file looks like an inventory or a variables file",
    fix: `to use it as the inventory, pass -i ${basename(file)}`,
  });

function loadEntry(node: SourceNode, context: LoadContext): Play[] {
  if (node.kind !== "map") throw wrongTypeError("a play", "mapping", node, "a mapping with hosts and tasks");
  const imported = node.entries.find((entry) =>
    ["import_playbook", "include"].includes(withoutBuiltinPrefix(keyOf(entry))),
  );
  return imported === undefined ? [loadPlay(node, context)] : importPlaybook(node, imported.value, context);
}

const importKeywords = ["import_playbook", "name", "vars", "tags", "when"];

function importPlaybook(map: MapNode, value: SourceNode, context: LoadContext): Play[] {
  for (const entry of map.entries) {
    const key = withoutBuiltinPrefix(keyOf(entry));
    if (key === "include" || importKeywords.includes(key)) continue;
    // Ignoring these two would change hosts or print secrets.
    if (isInheritableKeyword(key) && key !== "check_mode" && key !== "no_log") {
      context.options.warn?.(
        `"${key}" has no effect on import_playbook: set it on the imported plays`,
        entry.key.span,
      );
      continue;
    }
    context.errors.add(unknownKeywordError("an import_playbook entry", entry, importKeywords));
  }
  const { vars, tags, when } = readInherited(map, context);
  const { path, params } = importedPath(value, context, vars);
  const file = findCollectionPlaybook(path, context) ?? resolve(context.fileDir, path);
  if (!isFile(file) && qualifiedRoleNamePattern.test(path) && !/\.ya?ml$/.test(path)) {
    throw new ProvisionError({
      code: "missing-file",
      action: 'read "import_playbook"',
      state: `playbook "${path}" was not found as a file or in a collection`,
      span: value.span,
      fix: context.options.configFix ?? collectionInstallHint(path, context),
    });
  }
  if (context.importing.includes(file) || !isFile(file)) {
    throw new ProvisionError({
      code: context.importing.includes(file) ? "bad-task" : "missing-file",
      action: 'read "import_playbook"',
      state: context.importing.includes(file) ? `"${file}" imports itself` : `there is no file "${file}"`,
      span: value.span,
    });
  }
  const dir = dirname(file);
  const seen = withKnownVariables(context, { playVars: overlayMapNodes(vars, params) });
  const inner = { ...seen, playbookDir: dir, fileDir: dir, importing: [...context.importing, file] };
  return loadPlays(file, inner).map((play) => ({
    ...play,
    tags: [...tags, ...play.tags],
    when: [...when, ...play.when],
    vars: overlayMapNodes(play.vars, overlayMapNodes(vars, params)),
  }));
}

/** Splits `import_playbook: file.yml a=1` into the path and the variables that follow it. */
function importedPath(
  value: SourceNode,
  context: LoadContext,
  vars: MapNode | undefined,
): { readonly path: string; readonly params: MapNode | undefined } {
  const text = renderImportName("import_playbook", value, context, vars).trim();
  const split = splitKeyValues(text);
  if ("problem" in split || split.pairs.length === 0) return { path: text, params: undefined };
  const entries = keyValuesToMapEntries(split.pairs, value.span);
  return { path: split.rest, params: { kind: "map", entries, span: value.span } };
}

const orders = ["inventory", "reverse_inventory", "sorted", "reverse_sorted", "shuffle"];

const twoUsers = ({ span }: SourceNode): ProvisionError =>
  new ProvisionError({
    code: "bad-task",
    action: "read a play",
    state: 'the play sets both "user" and "remote_user"',
    span,
    why: '"user" is a deprecated alias of "remote_user"',
    fix: 'remove "user"',
  });

function loadPlay(map: MapNode, outer: LoadContext): Play {
  for (const entry of map.entries) {
    if (!playKeywords.has(keyOf(entry)) && !isInheritableKeyword(keyOf(entry))) {
      outer.errors.add(unknownKeywordError("a play", entry, [...playOnly, ...inheritedKeywords]));
    }
  }
  const { errors } = outer;
  errors.attempt(() =>
    checkChoice("strategy", nodeAt(map, "strategy"), ["linear", "free", "host_pinned", "debug"]),
  );
  errors.attempt(() => checkChoice("order", nodeAt(map, "order"), orders));
  const inherited = readInherited(map, outer);
  const named = nodeAt(map, "collections");
  const collections = named === undefined ? [] : readNames("collections", named);
  const around = enclosingCollection(outer.playbookDir);
  const varsFiles = valuesAt(map, "vars_files");
  const rolesOfPlay = new Set<Role>();
  const context: LoadContext = {
    ...withKnownVariables(
      { ...outer, names: { ...outer.names, rolesOfPlay } },
      {
        playVars: inherited.vars,
        varsFiles: knownFiles(varsFiles, withKnownVariables(outer, { playVars: inherited.vars })),
      },
    ),
    isOldPlay: ["sudo", "su"].some((key) => nodeAt(map, key) !== undefined),
    collections:
      around === undefined || collections.includes(around.name) ? collections : [around.name, ...collections],
  };
  const statements = (key: string) => loadStatements(key, nodeAt(map, key), context);
  const name = nameAt(map);
  const hosts = hostsOf(map);
  const user = nodeAt(map, "user");
  if (user !== undefined && nodeAt(map, "remote_user") !== undefined) errors.add(twoUsers(user));
  const varsPrompt = loadPrompts(nodeAt(map, "vars_prompt"), context);
  // Load the roles first, because `module_defaults` and `pre_tasks` may use their modules.
  const roles = expandRoles(map, context);
  checkModuleDefaults(inherited.moduleDefaults, outer);
  return {
    kind: "play",
    remoteUser: user,
    ...inherited,
    name: name === undefined ? plainText(hosts) : readText("name", name),
    span: name?.span ?? map.span,
    hosts,
    gatherFacts: nodeAt(map, "gather_facts"),
    factTasks: (modules) => loadFactModules(modules, map.span, context),
    strategy: nodeAt(map, "strategy"),
    serial: nodeAt(map, "serial"),
    ...optionalOf(map),
    varsPrompt,
    varsFiles,
    roles,
    preTasks: [...playArgumentValidationTasks(map, context), ...statements("pre_tasks")],
    tasks: statements("tasks"),
    postTasks: statements("post_tasks"),
    handlers: loadHandlers("handlers", nodeAt(map, "handlers"), context),
    baseDir: context.playbookDir,
  };
}

/** Reads the `vars_files` whose names are known at load time. Errors in them are reported when the play runs. */
function knownFiles(files: readonly SourceNode[], context: LoadContext): MapNode | undefined {
  const read = (node: SourceNode): MapNode | undefined => {
    if (node.kind === "list") return node.items.map(read).find((found) => found !== undefined);
    // Skip file names that call a lookup. Rendering one here would run the lookup an extra time, before the file is
    // needed.
    if (node.kind !== "scalar" || /\b(?:lookup|query|q)\(/.test(String(node.value))) return undefined;
    const name = new ErrorCollector().attempt(() => renderImportName("vars_files", node, context));
    if (name === undefined) return undefined;
    const file = ["vars", ""]
      .map((part) => resolve(context.playbookDir, part, expandHome(name)))
      .find(isFile);
    const found =
      file === undefined
        ? undefined
        : new ErrorCollector().attempt(() => readYamlFile(file, context.options, context.options.parseVars));
    return found?.kind === "map" ? found : undefined;
  };
  return mergeVarsFileNodes(files.map(read), context.options.mergesMaps);
}

function hostsOf(map: MapNode): SourceNode {
  const node = nodeAt(map, "hosts");
  if (node !== undefined && !(node.kind === "scalar" && node.value === null)) return node;
  throw new ProvisionError({
    code: "bad-play",
    action: "read a play",
    state: 'the play has no "hosts"',
    span: map.span,
    why: 'every play must specify its hosts; a list of tasks belongs under a play\'s "tasks"',
    fix: "hosts: all",
  });
}

const plainText = (node: SourceNode): string =>
  node.kind === "list"
    ? node.items.map(plainText).join(",")
    : node.kind === "scalar"
      ? String(node.value)
      : "";

const optionalKeys = {
  gather_subset: "gatherSubset",
  gather_timeout: "gatherTimeout",
  fact_path: "factPath",
  max_fail_percentage: "maxFailPercentage",
  order: "order",
  force_handlers: "forceHandlers",
} as const;

function optionalOf(
  map: MapNode,
): Partial<Record<(typeof optionalKeys)[keyof typeof optionalKeys], SourceNode>> {
  const found: Partial<Record<(typeof optionalKeys)[keyof typeof optionalKeys], SourceNode>> = {};
  for (const [key, property] of Object.entries(optionalKeys)) {
    const value = nodeAt(map, key);
    if (value !== undefined) found[property] = value;
  }
  return found;
}

/**
 * Returns the play's roles in order, each after its dependencies. A role listed again with the same parameters runs
 * only once per host; see `RoleInvocation.once`.
 */
function expandRoles(map: MapNode, context: LoadContext): RoleInvocation[] {
  const node = nodeAt(map, "roles");
  if (node === undefined) return [];
  const list = context.errors.attempt(() => readList("roles", node));
  const expanded: RoleInvocation[] = [];
  for (const item of list?.items ?? []) {
    const invocation = context.errors.attempt(() => loadRoleInvocation(item, context));
    if (invocation !== undefined) expanded.push(...withAllDependencies(invocation));
  }
  for (const { role } of expanded) context.names.rolesOfPlay.add(role);
  return expanded;
}

/**
 * Loads a list of tasks into statements. `import_tasks` and `import_role` become blocks, so that tags, `when` and vars
 * apply to the imported content. `include_tasks` and `include_role` remain statements and load their content when they
 * run.
 */
import { moduleDisplayName, withoutBuiltinPrefix } from "../parsing/fqcn.ts";
import { isNull, type MapEntry, type MapNode, type SourceNode } from "../parsing/node.ts";
import { checkModuleDefaults, unknownArgumentErrors } from "./check-arguments.ts";
import { withoutInvalidKeywords } from "./deferred-keyword-errors.ts";
import { enclosingCollection } from "./find-role.ts";
import { withKnownVariables } from "./import-names.ts";
import { baseDirOf, type LoadContext } from "./load-context.ts";
import {
  isImportKeyword,
  isIncludeKeyword,
  loadImportStatement,
  loadIncludeStatement,
} from "./load-include.ts";
import { isLoopKeyword, loadLoop } from "./load-loop.ts";
import { loadTemplatedAction } from "./load-templated-action.ts";
import type { Block, Statement, Task } from "./model.ts";
import {
  ansibleModuleForUnknownArguments,
  lazyAnsibleModuleFinder,
  misindentedArgumentError,
  readAction,
} from "./read-action.ts";
import { inheritedKeywords, isInheritableKeyword, readInherited } from "./read-inherited.ts";
import {
  entryOf,
  keyOf,
  nameAt,
  nodeAt,
  readConditions,
  readList,
  readListen,
  readNames,
  readNotifyKeyword,
  readText,
  textNode,
  unknownKeywordError,
  wrongTypeError,
} from "./read-values.ts";
import { blockOnlyKeywords, everyTaskKeyword, taskOnlyKeywords } from "./task-keywords.ts";

const taskKeywords: ReadonlySet<string> = new Set(taskOnlyKeywords);
const blockKeywords: ReadonlySet<string> = new Set(blockOnlyKeywords);

export function loadStatements(
  what: string,
  node: SourceNode | undefined,
  context: LoadContext,
): Statement[] {
  if (node === undefined) return [];
  const list = context.errors.attempt(() => readList(what, node));
  return (list?.items ?? []).flatMap((item) => {
    const made = context.errors.attempt(() => loadStatement(item, context));
    return made === undefined ? [] : [made];
  });
}

function loadStatement(node: SourceNode, outer: LoadContext): Statement | undefined {
  // Ignore an empty list item left by a stray dash.
  if (node.kind === "scalar" && node.value === null) return undefined;
  if (node.kind !== "map") throw wrongTypeError("a task", "mapping", node);
  const context = withCollections(outer, names(node, "collections"));
  if (entryOf(node, "block") !== undefined) return loadBlock(node, context);
  const spelt = withoutAction(node);
  if (spelt !== undefined) return loadStatement(spelt, outer);
  const include = node.entries.find((entry) => isIncludeKeyword(keyOf(entry)));
  checkIncludeKeywords(node, include, context);
  if (include !== undefined) {
    // In Ansible, an included file uses the collections of its play or role, not those of the enclosing tasks.
    const isOfFile = withoutBuiltinPrefix(keyOf(include)) === "include_tasks";
    const collections = (isOfFile ? context.replacedCollections : undefined) ?? context.collections;
    return loadIncludeStatement({ map: node, entry: include, context: { ...context, collections } });
  }
  const imported = node.entries.find((entry) => isImportKeyword(keyOf(entry)));
  checkIncludeKeywords(node, imported, context);
  if (imported !== undefined) return loadImportStatement({ map: node, entry: imported, context });
  return loadTemplatedAction(node, context) ?? loadTask(node, context);
}

/**
 * Applies the `collections` of a block or task. They replace the enclosing ones, except for the playbook's own
 * collection.
 */
function withCollections(outer: LoadContext, named: readonly string[]): LoadContext {
  if (named.length === 0) return outer;
  const around = enclosingCollection(outer.playbookDir)?.name;
  const collections = around === undefined || named.includes(around) ? named : [around, ...named];
  return { ...outer, collections, replacedCollections: outer.replacedCollections ?? outer.collections };
}

/** Rewrites `action: include_tasks x.yml` as `include_tasks: x.yml`. Undefined for all other tasks. */
function withoutAction(map: MapNode): MapNode | undefined {
  const action = map.entries.find((entry) => keyOf(entry) === "action");
  if (action?.value.kind !== "scalar") return undefined;
  const [, name = "", rest = ""] = /^\s*(\S+)\s+(.*)$/s.exec(String(action.value.value)) ?? [];
  if (!isIncludeKeyword(name) && !isImportKeyword(name)) return undefined;
  const own = { key: { ...action.key, value: name }, value: { ...action.value, value: rest } };
  return { ...map, entries: map.entries.map((entry) => (entry === action ? own : entry)) };
}

function checkIncludeKeywords(map: MapNode, include: MapEntry | undefined, context: LoadContext): void {
  for (const entry of include === undefined ? [] : map.entries) {
    // Only warn about `static`. Old projects still have it, and set `invalid_task_attribute_failed = False` so that
    // Ansible accepts it.
    if (keyOf(entry) === "static")
      context.options.warn?.('"static" has no effect (remove it)', entry.key.span);
    else if (entry !== include && !isTaskKeyword(entry)) {
      context.errors.add(
        unknownKeywordError(`a task with "${keyOf(include ?? entry)}"`, entry, everyTaskKeyword),
      );
    }
  }
}

function loadBlock(map: MapNode, outer: LoadContext): Block {
  const inherited = readInherited(map, outer);
  const context = withKnownVariables(outer, { taskVars: inherited.vars });
  for (const entry of map.entries) {
    const key = keyOf(entry);
    if (!blockKeywords.has(key) && !isInheritableKeyword(key)) {
      context.errors.add(unknownKeywordError("a block", entry, [...blockKeywords, ...inheritedKeywords]));
    }
  }
  const name = nameAt(map);
  const rolling = nodeAt(map, "rolling");
  checkModuleDefaults(inherited.moduleDefaults, context);
  const mayFail = context.mayFail || inherited.ignoreErrors !== undefined;
  const rescue = nodeAt(map, "rescue");
  const tolerantContext = { ...context, mayFail };
  return {
    kind: "block",
    ...inherited,
    name: name === undefined ? "" : readText("name", name),
    span: map.span,
    block: loadStatements("block", nodeAt(map, "block"), {
      ...context,
      mayFail: mayFail || rescue !== undefined,
    }),
    rescue: loadStatements("rescue", rescue, tolerantContext),
    always: loadStatements("always", nodeAt(map, "always"), tolerantContext),
    rolling,
    notify: readNotifyKeyword(map),
    listen: names(map, "listen"),
    role: context.role,
  };
}

const names = (map: MapNode, key: string): readonly string[] => {
  const node = nodeAt(map, key);
  return node === undefined ? [] : readNames(key, node);
};

function loadTask(written: MapNode, context: LoadContext): Task {
  const { map, deferredErrors } = withoutInvalidKeywords(written);
  const candidates = map.entries.filter((entry) => !isTaskKeyword(entry));
  const { action, module: named, args, isLocal, deferredError } = readAction(map, candidates, context);
  const module = ansibleModuleForUnknownArguments(named, args, context) ?? named;
  const called = moduleDisplayName(module, action);
  for (const warning of context.options.catalogue.thirdPartyModules?.deprecations(action, named) ?? [])
    context.options.warn?.(warning, map.span);
  for (const entry of candidates) {
    if (keyOf(entry) === action) continue;
    const isArgument = context.options.catalogue.argumentNames(module)?.includes(keyOf(entry)) === true;
    context.errors.add(
      isArgument
        ? misindentedArgumentError(called, entry)
        : unknownKeywordError("a task", entry, everyTaskKeyword),
    );
  }
  const name = nameAt(map);
  const shown = name?.kind === "scalar" && name.value !== null ? String(name.value) : action;
  const inherited = readInherited(map, context);
  const outcome = readOutcome(map, context);
  const mayFail = context.mayFail || inherited.ignoreErrors !== undefined || outcome.failedWhen !== undefined;
  const mistake = deferredError ?? args.deferredError;
  const unknown = [
    ...(mistake === undefined ? unknownArgumentErrors(shown, module, args, context, called) : [mistake]),
    ...deferredErrors,
  ];
  if (!mayFail) for (const error of unknown) context.errors.note(error);
  checkModuleDefaults(inherited.moduleDefaults, context);
  return {
    kind: "task",
    name,
    span: name?.span ?? map.span,
    action,
    module,
    // One built-in module handles both dnf and yum, but Ansible's dnf does not support the old yum.
    findFallback: lazyAnsibleModuleFinder(
      module === "dnf" && action.endsWith("yum") ? "yum" : module,
      context,
    ),
    args: deferredErrors[0] === undefined ? args : { deferredError: deferredErrors[0], ...args },
    loop: loadLoop(map, context),
    unknownArguments: unknown,
    notify: readNotifyKeyword(map),
    listen: readListen(map, context.inHandlers),
    role: context.role,
    baseDir: baseDirOf(context),
    // Keep the spreads last for speed: V8 builds all fields before the first spread in one step.
    ...inherited,
    ...(isLocal
      ? { delegateTo: textNode("localhost", map.span), connection: textNode("local", map.span) }
      : {}),
    ...(context.collections.length === 0 ? {} : { collections: context.collections }),
    ...outcome,
    ...(mayFail ? { mayFail } : {}),
    ...optional(map, ["retries", "delay", "async", "poll", "rolling"]),
  };
}

const isTaskKeyword = (entry: MapEntry): boolean => {
  const key = keyOf(entry);
  return taskKeywords.has(key) || isInheritableKeyword(key) || isLoopKeyword(key);
};

type OptionalKey = "retries" | "delay" | "async" | "poll" | "rolling";

function optional(map: MapNode, keys: readonly OptionalKey[]): Partial<Record<OptionalKey, SourceNode>> {
  const found: Partial<Record<OptionalKey, SourceNode>> = {};
  for (const key of keys) {
    const value = nodeAt(map, key);
    if (value !== undefined) found[key] = value;
  }
  return found;
}

function readOutcome(
  map: MapNode,
  context: LoadContext,
): Pick<Task, "register" | "changedWhen" | "failedWhen" | "until"> {
  const conditions = (key: string) => {
    const node = nodeAt(map, key);
    return node === undefined ? undefined : readConditions(key, node);
  };
  // As in Ansible, an empty list means no condition, while a null value is a condition that always holds.
  const resultConditions = (key: string) => {
    const node = nodeAt(map, key);
    if (node !== undefined && isNull(node)) {
      context.options.warn?.(`"${key}" is empty, so it is always true (remove the line)`, node.span);
      return [{ expression: true, span: node.span }];
    }
    const found = conditions(key);
    return found?.length === 0 ? undefined : found;
  };
  return {
    register: readRegister(map),
    changedWhen: resultConditions("changed_when"),
    failedWhen: resultConditions("failed_when"),
    until: conditions("until"),
  };
}

function readRegister(map: MapNode): string | undefined {
  const node = nodeAt(map, "register");
  if (node === undefined || (node.kind === "scalar" && (node.value ?? "") === "")) return undefined;
  return readText("register", node);
}

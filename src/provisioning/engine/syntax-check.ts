/**
 * Implements --syntax-check. In addition to the checks made during loading, it validates every expression, every
 * template file, and all module arguments that contain no variables.
 */
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import type { JsonObject, JsonValue } from "../../base/data/json.ts";
import type { ErrorCode } from "../../base/errors/error-codes.ts";
import type { ErrorResult } from "../../base/errors/error-result.ts";
import { ErrorCollector, ProvisionError } from "../../base/errors/errors.ts";
import { missingFileHint } from "../../base/errors/missing-file-hint.ts";
import { statPath } from "../../base/files/stat-path.ts";
import { argumentWarnings } from "../module-kit/arguments/argument-warnings.ts";
import type { AnyModule } from "../module-kit/module.ts";
import type { SourceNode } from "../parsing/node.ts";
import { candidateFilePaths } from "../parsing/search-paths.ts";
import { sourceNodeToPlainData } from "../parsing/to-plain.ts";
import { isUndefinedAtImportTimeError } from "../playbook/import-names.ts";
import {
  type Condition,
  handlersOfImport,
  type IncludeRole,
  type IncludeTasks,
  type InheritableKeywords,
  type Play,
  type Role,
  type Statement,
  type Task,
} from "../playbook/model.ts";
import {
  checkCondition,
  checkTemplateFile,
  checkTemplatesInNode,
  type MayHavePlugin,
} from "../vars/check-templates.ts";
import { limits } from "./api/run-limits.ts";
import type { RunRequest } from "./api/run-request.ts";
import type { TagSelection } from "./api/tag-selection.ts";
import { modulesIn, modulesOf, rolesIn } from "./play/modules-in-use.ts";
import { alwaysReachedInSections, alwaysReachedStatements, hasHosts } from "./play/reject-invalid-tasks.ts";
import type { StatementContext } from "./state/statement-context.ts";
import type { UpcomingStatement } from "./state/upcoming-statements.ts";
import { decimalModeIssues } from "./task/decimal-modes.ts";
import { fallbackModuleForRejectedArguments } from "./task/fallback-for-arguments.ts";
import { badArguments } from "./task/prepare-task.ts";

/**
 * Checks the playbooks and throws all errors together. Returns warnings about missing files and roles, and about broken
 * tasks that a run may never reach. Pass an array as `warnings` to receive them even if errors are thrown.
 */
export async function checkPlaybooks(
  request: RunRequest,
  warnings: ProvisionError[] = [],
): Promise<readonly ProvisionError[]> {
  const near = request.playbooks.flatMap(({ plays }) => plays.map(({ baseDir }) => baseDir));
  const { plugins } = request.environment;
  const checker: Checker = new Checker(near, warnings, (kind, name) =>
    plugins?.lacksAnsible === true
      ? "no Ansible"
      : plugins?.mayHave(kind, name, [...checker.roleDirs, ...near]) === true,
  );
  // If Ansible is not installed, a vars plugin that needs it fails here, as it would in a run. This call starts no
  // process.
  if (plugins?.lacksAnsible === true)
    checker.errors.attempt(() =>
      plugins.variables({ of: "group", name: "all", folder: "", near, inventory: () => null }),
    );
  for (const { plays } of request.playbooks) {
    for (const play of plays) {
      for (const name of modulesOf(play))
        checker.modules.set(name, await request.environment.loadModule(name));
      // Without an inventory, assume that every play has hosts.
      checker.play(play, request.inventory.hosts.size === 0 || hasHosts(request, play));
    }
  }
  for (let found = checker.included.shift(); found !== undefined; found = checker.included.shift()) {
    for (const name of modulesIn(found.statements))
      checker.modules.set(name, await request.environment.loadModule(name));
    checker.statements(found.statements, found.way);
  }
  checker.errors.throwIfAny();
  return warnings;
}

const codesFixableAtRunTime: ReadonlySet<ErrorCode> = new Set(["missing-file", "unknown-role"]);

/**
 * Calls `load`, but returns no statements if the included file imports a file or role whose name depends on the loop
 * item. The item is known only during a run.
 */
function unlessNamedByItem(load: () => readonly Statement[]): readonly Statement[] {
  try {
    return load();
  } catch (error) {
    if (isUndefinedAtImportTimeError(error)) return [];
    throw error;
  }
}

const allTags: TagSelection = { only: [], skip: [] };

/** Describes how a run reaches a statement. */
interface Reachability {
  /** The statement is reached unconditionally: it depends on no condition, failure or change. */
  readonly isOpen: boolean;
  /** `module_defaults` may add arguments to the statement. */
  readonly hasDefaults: boolean;
}

const asConditional = (reachability: Reachability): Reachability => ({ ...reachability, isOpen: false });

class Checker {
  /** Directories of the playbooks. Tasks in roles may name files relative to them. */
  readonly #playbookDirs: readonly string[];
  readonly #mayHave: MayHavePlugin;
  readonly errors = new ErrorCollector();
  readonly modules = new Map<string, AnyModule>();
  readonly suspectErrors: ProvisionError[];
  /** Directories of all roles seen so far. Any of them may provide filters and lookups. */
  readonly roleDirs = new Set<string>();
  /** Statements that every run reaches unconditionally. */
  readonly #alwaysReached = new Map<Statement, StatementContext>();
  /**
   * Queue of the statements loaded by includes with a literal name. Each file and role is checked once, even if they
   * include each other.
   */
  readonly included: { readonly statements: readonly Statement[]; readonly way: Reachability }[] = [];
  readonly #seen = new Set<object>();
  readonly #includes = new Set<string>();

  constructor(playbookDirs: readonly string[], warnings: ProvisionError[], mayHave: MayHavePlugin) {
    this.suspectErrors = warnings;
    this.#playbookDirs = playbookDirs;
    this.#mayHave = mayHave;
  }

  play(play: Play, isRun: boolean): void {
    if (isRun) this.#markAlwaysReached(alwaysReachedStatements(play, allTags));
    const reachability = this.#inherited(play, { isOpen: isRun, hasDefaults: false });
    this.#nodes([play.hosts, ...play.varsFiles, play.serial, play.strategy]);
    for (const invocation of play.roles) {
      const hasDefaults = invocation.within?.some((each) => each.moduleDefaults !== undefined) === true;
      const inner = this.#inherited(
        invocation,
        hasDefaults ? { ...reachability, hasDefaults } : reachability,
      );
      this.#variables([invocation.params]);
      this.#role(invocation.role, inner);
    }
    this.statements([...play.preTasks, ...play.tasks, ...play.postTasks], reachability);
    this.statements(play.handlers, asConditional(reachability));
  }

  /** Checks a role once, however often it is used. */
  #role(role: Role, reachability: Reachability): void {
    if (this.#seen.has(role)) return;
    this.#seen.add(role);
    this.roleDirs.add(role.dir);
    this.#variables([role.defaults, role.vars]);
    this.statements(role.tasks, reachability);
    this.statements(role.handlers, asConditional(reachability));
  }

  statements(statements: readonly Statement[], outer: Reachability): void {
    for (const statement of statements) {
      if (this.#seen.has(statement)) continue;
      this.#seen.add(statement);
      if (statement.role !== undefined) this.roleDirs.add(statement.role.dir);
      const reachability = this.#inherited(statement, outer);
      if (statement.kind === "block") {
        this.#variables([statement.invocation?.params, statement.invocation?.vars]);
        this.statements([...statement.block, ...statement.always], reachability);
        this.statements([...statement.rescue, ...handlersOfImport(statement)], asConditional(reachability));
        continue;
      }
      this.#report(outer, this.#errorsIn([statement.name, statement.loop?.over, statement.loop?.label]));
      if (statement.kind === "task") this.#task(statement, reachability);
      else this.#include(statement, reachability);
      if (statement.kind === "include-role")
        this.#report(reachability, this.#errorsIn([statement.public, statement.allowDuplicates]));
    }
  }

  #include(include: IncludeTasks | IncludeRole, reachability: Reachability): void {
    const named = include.kind === "include-tasks" ? include.file : include.roleName;
    const name = staticValue(named);
    const from = include.kind === "include-role" && include.tasksFrom ? staticValue(include.tasksFrom) : "";
    if (typeof name !== "string" || typeof from !== "string") return;
    const key = [include.kind, include.baseDir, include.role?.dir, name, from].join("\0");
    if (this.#includes.has(key) || this.#includes.size >= limits.checkedIncludes) return;
    this.#includes.add(key);
    const applies = (name: string) => include.apply?.entries.some(({ key }) => key.value === name) === true;
    const inner = {
      isOpen: reachability.isOpen && !applies("when") && include.mayFail !== true,
      hasDefaults: reachability.hasDefaults || applies("module_defaults"),
    };
    const load = (): readonly Statement[] => {
      if (include.kind === "include-tasks") return include.load(name);
      const roles = rolesIn(include.load({ role: name, ...(from === "" ? {} : { tasksFrom: from }) }));
      // A role dependency may have its own conditions.
      const conditional = roles.flatMap((role) => [
        ...(role === roles.at(-1) ? [] : role.tasks),
        ...role.handlers,
      ]);
      this.included.push({ statements: conditional, way: asConditional(inner) });
      return roles.at(-1)?.tasks ?? [];
    };
    const found =
      include.mayFail === true
        ? new ErrorCollector().attempt(load)
        : this.#attempt(reachability, () => (include.loop === undefined ? load() : unlessNamedByItem(load)));
    if (found === undefined) return;
    this.included.push({ statements: found, way: inner });
    const around = this.#alwaysReached.get(include);
    if (around !== undefined && include.apply === undefined)
      this.#markAlwaysReached(alwaysReachedInSections([{ statements: found, around }], allTags));
  }

  /**
   * Runs `work` and reports its error. A missing file or role is only a warning, as in Ansible, because it may be
   * created before or during the run.
   */
  #attempt<T>(reachability: Reachability, work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof ProvisionError)) throw error;
      this.#report(codesFixableAtRunTime.has(error.code) ? asConditional(reachability) : reachability, [
        error,
      ]);
      return undefined;
    }
  }

  #markAlwaysReached(reached: readonly UpcomingStatement[]): void {
    for (const { statement, around } of reached) this.#alwaysReached.set(statement, around);
  }

  /**
   * Checks inheritable keywords, and returns the reachability of the statements that inherit them. Of several `when`
   * conditions, only the first is certain to be evaluated.
   */
  #inherited(inherited: InheritableKeywords, outer: Reachability): Reachability {
    const reachability = {
      isOpen: outer.isOpen && inherited.when.length === 0,
      hasDefaults: outer.hasDefaults || inherited.moduleDefaults !== undefined,
    };
    this.#conditions(inherited.when.slice(0, 1), outer);
    this.#conditions(inherited.when.slice(1), reachability);
    this.#variables([inherited.vars]);
    this.#nodes(inherited.tags.filter((tag) => typeof tag !== "string"));
    const keywords = [
      ...(inherited.environment ?? []),
      inherited.become,
      inherited.becomeUser,
      inherited.delegateTo,
      inherited.noLog,
      inherited.ignoreErrors,
      inherited.moduleDefaults,
    ];
    this.#report(reachability, this.#errorsIn(keywords));
    return reachability;
  }

  #task(task: Task, reachability: Reachability): void {
    for (const conditions of [task.changedWhen, task.failedWhen, task.until])
      this.#conditions(conditions ?? [], reachability);
    const { map, freeForm, variable } = task.args;
    for (const error of this.#errorsIn([map, freeForm, variable, ...task.notify, task.retries, task.delay]))
      this.#reportForTask(task, error);
    this.#arguments(task, reachability);
    if (task.module === "template" && task.mayFail !== true) this.#template(task, reachability);
  }

  /** Validates the task's arguments, provided that none of them needs rendering. */
  #arguments(task: Task, reachability: Reachability): void {
    const module = this.modules.get(task.module);
    if (module?.kind === "controller" && module.missing !== undefined)
      this.#reportForTask(task, task.unknownArguments[0] ?? unavailableModuleError(task, module.missing));
    if (module === undefined || task.mayFail === true) return;
    if (task.args.deferredError !== undefined) this.#reportForTask(task, task.args.deferredError);
    const scalars = task.args.map.entries.flatMap(({ key, value }) =>
      value.kind === "scalar" ? [[key.value, value.value]] : [],
    );
    const decimalModes = decimalModeIssues(module, task, Object.fromEntries(scalars));
    if (decimalModes.length > 0) this.#reportForTask(task, badArguments(task, titleOf(task), decimalModes));
    if (task.args.variable !== undefined || task.args.deferredError !== undefined || reachability.hasDefaults)
      return;
    const given = staticValue(task.args.map);
    const free = task.args.freeForm === undefined ? undefined : staticValue(task.args.freeForm);
    if (given === undefined || (task.args.freeForm !== undefined && free === undefined)) return;
    const all = {
      ...(given as object),
      ...(task.args.freeForm && { [module.freeForm ?? "free_form"]: free }),
    };
    const parsed = module.args.safeParse(all);
    if (parsed.success)
      this.suspectErrors.push(
        ...argumentWarnings(module.args, all as JsonObject).map((message) => argumentWarning(task, message)),
      );
    else if (fallbackModuleForRejectedArguments(task, parsed.error.issues) === undefined)
      this.#reportForTask(task, badArguments(task, titleOf(task), parsed.error.issues));
  }

  /** Reports an error that fails the task when it is reached. It is only a warning if the task may never be reached. */
  #reportForTask(task: Task, error: ProvisionError): void {
    if (this.#alwaysReached.has(task)) this.errors.add(error);
    else this.suspectErrors.push(error, ...error.also);
  }

  #report({ isOpen }: Reachability, errors: readonly ProvisionError[]): void {
    for (const error of errors) {
      if (isOpen) this.errors.add(error);
      else this.suspectErrors.push(error, ...error.also);
    }
  }

  #template(task: Task, reachability: Reachability): void {
    const source = task.args.map.entries.find(({ key }) => key.value === "src")?.value;
    const path = source === undefined ? undefined : staticValue(source);
    if (typeof path !== "string") return;
    const ofRole = task.role === undefined ? [] : [task.role.dir];
    const directories = [...new Set([...ofRole, dirname(task.span.file), ...this.#playbookDirs])];
    const places = candidateFilePaths(path, "templates", directories);
    const file = places.find((place) => statPath(place)?.isFile() === true);
    if (file === undefined) {
      this.suspectErrors.push(missingTemplateError(path, places, source));
    } else if (/\.(j2|hbs)$/.test(file) && !reachability.hasDefaults && hasDefaultDelimiters(task)) {
      for (const error of checkTemplateFile(file, readFileSync(file, "utf8"), this.#mayHave))
        this.#reportForTask(task, error);
    }
  }

  #conditions(conditions: readonly Condition[], reachability: Reachability): void {
    for (const { expression, span } of conditions)
      this.#report(reachability, checkCondition(expression, span, this.#mayHave));
  }

  #nodes(nodes: readonly (SourceNode | undefined)[]): void {
    for (const error of this.#errorsIn(nodes)) this.errors.add(error);
  }

  /**
   * Checks variable definitions. Problems are only warnings, because a variable is rendered on use and may never be
   * used.
   */
  #variables(nodes: readonly (SourceNode | undefined)[]): void {
    this.suspectErrors.push(...this.#errorsIn(nodes));
  }

  #errorsIn(nodes: readonly (SourceNode | undefined)[]): readonly ProvisionError[] {
    return nodes.flatMap((node) => (node === undefined ? [] : checkTemplatesInNode(node, this.#mayHave)));
  }
}

/**
 * Returns false if the task may override the Jinja delimiters, for example with `variable_start_string`. Braces in the
 * template are then plain text.
 */
const hasDefaultDelimiters = ({ args }: Task): boolean =>
  args.variable === undefined && !args.map.entries.some(({ key }) => String(key.value).endsWith("_string"));

const argumentWarning = (task: Task, state: string): ProvisionError =>
  new ProvisionError({
    code: "bad-argument",
    action: `validate task "${titleOf(task)}"`,
    state,
    span: task.span,
  });

const missingTemplateError = (
  path: string,
  places: readonly string[],
  source: SourceNode | undefined,
): ProvisionError =>
  new ProvisionError({
    code: "missing-file",
    action: `read template "${path}"`,
    state: "there is no such file",
    span: source?.span,
    why: `looked for ${places.join(", ")}`,
    fix: missingFileHint(path, places),
  });

const unavailableModuleError = (task: Task, { refused, fix }: ErrorResult): ProvisionError =>
  new ProvisionError({
    code: "unknown-module",
    action: `run task "${titleOf(task)}"`,
    state: refused,
    span: task.span,
    fix,
  });

const titleOf = (task: Task): string =>
  task.name?.kind === "scalar" ? String(task.name.value) : task.action;

/** Returns the node's value, or undefined if any part of it is templated or encrypted. */
function staticValue(node: SourceNode): JsonValue | undefined {
  if (node.kind === "scalar") {
    if (node.tag === "!vault") return undefined;
    return typeof node.value === "string" && /\{[{%]/.test(node.value) && node.tag === undefined
      ? undefined
      : sourceNodeToPlainData(node);
  }
  if (node.kind === "list") {
    const items = node.items.map(staticValue);
    return items.some((item) => item === undefined) ? undefined : items.filter((item) => item !== undefined);
  }
  const made: Record<string, JsonValue> = {};
  for (const { key, value } of node.entries) {
    if (String(key.value).includes("{{")) return undefined;
    const each = staticValue(value);
    if (each === undefined) return undefined;
    made[String(key.value)] = each;
  }
  return made;
}

/**
 * Plays, blocks, tasks, handlers and roles as loaded: every keyword checked, every value still a template with its
 * place. Filled in by playbook/load-*.ts, run by engine/.
 */

import type { CollectionAdvice } from "../../base/collection-advice.ts";
import type { ProvisionError, Span } from "../../base/errors.ts";
import type { JsonObject } from "../../base/json.ts";
import type { MapNode, ScalarNode, SourceNode } from "../source/node.ts";
import type { Layer } from "../vars/precedence.ts";

export interface Playbook {
  readonly file: string;
  /** Another playbook, whose next run makes up for handlers that this one leaves behind. */
  readonly owedTo?: string;
  readonly plays: readonly Play[];
}

/** Keywords that plays, roles, blocks and tasks share; the inner one wins. Absent means inherited. */
export interface Inherited {
  readonly vars?: MapNode;
  /** Of an include: those of its `vars` that win over set_fact and register, as role params do. `x=1` behind the file does not. */
  readonly includeParams?: MapNode | undefined;
  readonly environment?: readonly SourceNode[];
  readonly become?: SourceNode;
  readonly becomeUser?: SourceNode;
  readonly becomeMethod?: SourceNode;
  readonly becomeFlags?: SourceNode;
  readonly becomeExe?: SourceNode;
  readonly remoteUser?: SourceNode;
  readonly connection?: SourceNode;
  readonly port?: SourceNode;
  readonly tags: readonly Tag[];
  readonly when: readonly Condition[];
  readonly checkMode?: SourceNode;
  readonly diff?: SourceNode;
  readonly noLog?: SourceNode;
  readonly ignoreErrors?: SourceNode;
  readonly ignoreUnreachable?: SourceNode;
  readonly anyErrorsFatal?: SourceNode;
  readonly throttle?: SourceNode;
  readonly timeout?: SourceNode;
  readonly runOnce?: SourceNode;
  readonly delegateTo?: SourceNode;
  readonly delegateFacts?: SourceNode;
  readonly moduleDefaults?: MapNode;
  readonly debugger?: SourceNode;
}

/** A name, or a template that makes one or several: see engine/scope/render-and-choose-tags.ts. */
export type Tag = string | ScalarNode;

/** Bare Jinja, without braces. */
export interface Condition {
  readonly expression: string | boolean;
  readonly span: Span;
}

export interface Play extends Inherited {
  readonly kind: "play";
  readonly name: string;
  readonly span: Span;
  readonly hosts: SourceNode;
  readonly gatherFacts: SourceNode | undefined;
  /** One task of the command line. It may use facts, and their gathering counts as no task. */
  readonly isAdHoc?: true;
  /** A task for each of these modules that gathers facts besides setup. Throws ProvisionError. */
  readonly factTasks?: (modules: readonly string[]) => readonly Statement[];
  readonly gatherSubset?: SourceNode;
  readonly gatherTimeout?: SourceNode;
  readonly factPath?: SourceNode;
  readonly strategy: SourceNode | undefined;
  readonly serial: SourceNode | undefined;
  readonly maxFailPercentage?: SourceNode;
  readonly order?: SourceNode;
  readonly forceHandlers?: SourceNode;
  readonly varsPrompt: readonly VarsPrompt[];
  readonly varsFiles: readonly SourceNode[];
  readonly preTasks: readonly Statement[];
  readonly roles: readonly RoleInvocation[];
  readonly tasks: readonly Statement[];
  readonly postTasks: readonly Statement[];
  readonly handlers: readonly Statement[];
  /** The folder of the playbook: where files/, templates/ and roles/ are looked for. */
  readonly baseDir: string;
}

/** True or false, or the template that will say which. */
export type Flag = boolean | SourceNode;

export interface VarsPrompt {
  readonly name: string;
  readonly prompt: string;
  readonly private: Flag;
  readonly default?: SourceNode;
  readonly confirm: Flag;
  /** The answer's hash is kept, as for /etc/shadow. */
  readonly encrypt?: {
    readonly scheme: string;
    readonly salt: string | undefined;
    readonly saltSize: number | undefined;
  };
  readonly span: Span;
}

/** A role in its place: dependencies stand before it in `Play.roles`' expansion, done by the loader. */
export interface RoleInvocation extends Inherited {
  readonly kind: "role";
  readonly role: Role;
  readonly params: MapNode | undefined;
  /** Names it with its parameters, unless it allows duplicates: as a dependency it is taken once by each host. */
  readonly once?: string;
  /** The roles that depend on it, outermost first. */
  readonly within?: readonly RoleInvocation[];
  readonly isDependency?: true;
  readonly span: Span;
}

export interface Role {
  readonly name: string;
  readonly dir: string;
  readonly defaults: MapNode | undefined;
  readonly vars: MapNode | undefined;
  readonly tasks: readonly Statement[];
  readonly handlers: readonly Statement[];
  /** Already loaded, outermost first. `allowDuplicates` decides whether a second one runs again. */
  readonly dependencies: readonly RoleInvocation[];
  readonly allowDuplicates: boolean;
}

/** Tasks and includes whose failure is forgiven, rescued or judged: what is wrong with them is told at their turn. */
interface MayFail {
  readonly mayFail?: true;
}

export type Statement = Task | Block | IncludeTasks | IncludeRole;

export interface Block extends Inherited {
  readonly kind: "block";
  readonly name: string;
  readonly span: Span;
  readonly block: readonly Statement[];
  readonly rescue: readonly Statement[];
  readonly always: readonly Statement[];
  /** Ours: taken through its end by N hosts at a time; stops at the first host that does not come back. */
  readonly rolling?: SourceNode;
  readonly notify: readonly SourceNode[];
  /** Only on handlers: a block may be a handler, notified by its name or a topic. */
  readonly listen: readonly string[];
  readonly role: Role | undefined;
  /** Made by import_role: the whole play sees the role's vars and defaults, and has its handlers. */
  readonly isRole?: true;
  /** With `public: false`: the play has the handlers alone. */
  readonly isPrivate?: true;
  /** With `public: true`, which wins over private_role_vars. */
  readonly isSaidPublic?: true;
  /** Names this import of the role: its tasks and its handlers belong together. */
  readonly use?: string;
  /** Of an imported role, `once` alone. Of one that it depends on, also what meta/main.yml says beside its name. */
  readonly invocation?: Partial<Pick<RoleInvocation, "params" | "vars" | "once">>;
  /** This import runs whatever came before it. Its `once` counts for later uses all the same. */
  readonly allowDuplicates?: boolean;
}

/** The handlers that a block brings to the play: those of the role that it imports. */
export const handlersOfImport = ({ isRole, role }: Block): readonly Statement[] =>
  (isRole && role?.handlers) || [];

export interface Task extends Inherited, MayFail {
  readonly kind: "task";
  readonly name: SourceNode | undefined;
  readonly span: Span;
  /** As written, e.g. "ansible.builtin.apt"; `module` is the short name. */
  readonly action: string;
  readonly module: string;
  /** Ansible's own module of that name. To find it reads many files: ask once arguments have turned out to be beyond ours. */
  readonly findStandIn?: (withArguments?: readonly string[]) => string | undefined;
  /** `collections:` around it, if any: an action plugin may name modules of these. */
  readonly collections?: readonly string[];
  readonly args: TaskArgs;
  readonly loop: Loop | undefined;
  readonly register: string | undefined;
  readonly changedWhen: readonly Condition[] | undefined;
  readonly failedWhen: readonly Condition[] | undefined;
  readonly until: readonly Condition[] | undefined;
  readonly retries?: SourceNode;
  readonly delay?: SourceNode;
  readonly notify: readonly SourceNode[];
  /** Only on handlers. */
  readonly listen: readonly string[];
  readonly async?: SourceNode;
  readonly poll?: SourceNode;
  /** Ours, on handlers and blocks: see Block.rolling. */
  readonly rolling?: SourceNode;
  /** Arguments that its module does not know, or a module that is probably misspelt. They matter to a run that comes to the task. */
  readonly unknownArguments: readonly ProvisionError[];
  /** The role it belongs to, for lookups of files and for role vars. */
  readonly role: Role | undefined;
  /** The folder that relative paths start from: role dir, or the playbook's. */
  readonly baseDir: string;
}

/** The action of a `meta` task, as it is written. */
export const metaOf = ({ module, args: { freeForm } }: Task): string | undefined =>
  module === "meta" && freeForm?.kind === "scalar" ? String(freeForm.value).trim() : undefined;

export interface TaskArgs {
  /** `module: {a: 1}` or `key=value` forms, split. */
  readonly map: MapNode;
  /** The free-form text of command, shell, raw, script, meta, … */
  readonly freeForm: SourceNode | undefined;
  /** `args: "{{ dict }}"` or `module: "{{ dict }}"`. */
  readonly variable: SourceNode | undefined;
  /** A mistake of which Ansible takes notice only when it runs the task, so only then the task fails. */
  readonly slip?: ProvisionError;
}

export interface Loop {
  /** "loop", or the name after `with_`: items, dict, fileglob, first_found, sequence, together, nested, … */
  readonly form: string;
  readonly over: SourceNode;
  /** Where `with_first_found` looks first. */
  readonly folder: "files" | "templates" | "vars";
  readonly loopVar: string;
  readonly indexVar: string | undefined;
  readonly label: SourceNode | undefined;
  readonly pause: SourceNode | undefined;
  readonly extended: Flag;
  /** Whether `ansible_loop` holds all items, which each item's result repeats. */
  readonly extendedAllItems: Flag;
  /** After an item these end the loop, if they all hold. */
  readonly breakWhen: readonly Condition[];
  readonly span: Span;
}

/** What `load` gives for a file without a document. Unlike for `[]`, Ansible neither counts nor tells it. */
export const emptyFile: readonly Statement[] = [];

/** include_tasks: loaded at its turn, by `load`. import_tasks is expanded by the loader and never seen here. */
export interface IncludeTasks extends Inherited, MayFail {
  readonly kind: "include-tasks";
  /** As written. */
  readonly action?: string;
  readonly name: SourceNode | undefined;
  readonly span: Span;
  readonly file: SourceNode;
  /** Only on handlers. */
  readonly listen: readonly string[];
  readonly apply: MapNode | undefined;
  /** As written, without the file: what it registers as `include_args`. */
  readonly args?: JsonObject;
  readonly loop: Loop | undefined;
  readonly register: string | undefined;
  readonly role: Role | undefined;
  readonly baseDir: string;
  /** It stands for one task whose module is named by a template, which is `file`: only that task is counted. */
  readonly isAction?: true;
  /**
   * Reads and checks the file; `path` is rendered, `item` holds the variables of the loop. The last place
   * to look in is tasks/ of the `roles` around it. Throws ProvisionError.
   */
  load(path: string, item?: Layer, roles?: readonly Role[]): readonly Statement[];
}
export interface IncludeRole extends Inherited, MayFail {
  readonly kind: "include-role";
  /** As written. */
  readonly action?: string;
  readonly name: SourceNode | undefined;
  readonly span: Span;
  readonly roleName: SourceNode;
  readonly tasksFrom: SourceNode | undefined;
  readonly varsFrom: SourceNode | undefined;
  readonly defaultsFrom: SourceNode | undefined;
  readonly handlersFrom: SourceNode | undefined;
  readonly public: SourceNode | undefined;
  readonly allowDuplicates: SourceNode | undefined;
  readonly apply: MapNode | undefined;
  /** As written, without the file: what it registers as `include_args`. */
  readonly args?: JsonObject;
  readonly loop: Loop | undefined;
  readonly register: string | undefined;
  readonly role: Role | undefined;
  readonly baseDir: string;
  load(
    request: {
      readonly role: string;
      readonly tasksFrom?: string;
      readonly varsFrom?: string;
      readonly defaultsFrom?: string;
      readonly handlersFrom?: string;
    },
    item?: Layer,
  ): RoleInvocation;
}

interface ForeignCatalogue {
  /** From now on the modules and plugins of this role count for every task. */
  useRole(dir: string): void;
  /** Of an `include_role`, as written: the tasks behind it are read before the role is, and may mean its modules. */
  expectRole?(name: string): void;
  /** Of `library/` beside a role in use or the playbook, or of ansible.cfg, which counts before what is built in. */
  beside(name: string, search: ModuleSearch): string | undefined;
  find(name: string, search: ModuleSearch): string | undefined;
  /** Whether a project, a role, a collection or the installed Ansible has a lookup of this name. */
  hasLookup(name: string, search: ModuleSearch): boolean;
  /** Whether the module that `find` has named has all these arguments. */
  takes(name: string, names: readonly string[]): boolean;
  /** Nowhere to be had: the task that reaches it fails. */
  miss(name: string, advice?: CollectionAdvice): string;
  /** What collections say against the name by which `find` has come to the module. */
  deprecations(name: string, module: string): readonly string[];
}

export interface ModuleSearch {
  /** Folders whose `library/` counts, the nearest first. */
  readonly near: readonly string[];
  /** `collections:` of the play or role. */
  readonly collections: readonly string[];
}

/** What the loader must know of modules without importing them. */
export interface ModuleCatalogue {
  /** Short name of a module by any spelling (`copy`, `ansible.builtin.copy`), or undefined. */
  resolve(name: string): string | undefined;
  /** Modules that others wrote, by the names under which they are loaded. Absent: only those that are built in. */
  readonly foreign?: ForeignCatalogue;
  /** All short names, for "did you mean". */
  readonly names: readonly string[];
  takesFreeForm(module: string): boolean;
  /** The argument that free-form text becomes (`cmd`), if it has a name. */
  freeFormArgument(module: string): string | undefined;
  /** Argument names incl. aliases, for checks at load time. */
  argumentNames(module: string): readonly string[] | undefined;
  /** Other names are no error. */
  passesOver(module: string): boolean;
}

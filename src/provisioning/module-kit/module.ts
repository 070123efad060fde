/** What a module is: a few pure functions over data. Nothing here touches a host, a file or a clock. */

import type { z } from "zod";
import type { JsonObject, JsonValue } from "../../base/json.ts";
import type { Refusal } from "../../base/refusal.ts";
import type { HostFacts } from "../host/host-facts.ts";
import type { AnswerOf, Answers, Question } from "../host/question.ts";
import type { Env, Step, StepResult } from "../host/step.ts";
import type { ActionHost, PluginAnswer } from "../vars/plugins.ts";
import type { TemplateOptions } from "../vars/template-options.ts";
import type { Effect } from "./effect.ts";

/** A question, or several with names, or a list of them. What need not be asked is undefined. */
export type Asking = Question | undefined | readonly Asking[] | { readonly [name: string]: Asking };

export type Answered<Asked> = Asking extends Asked
  ? unknown
  : Asked extends Question
    ? AnswerOf[Asked["of"]]
    : Asked extends undefined
      ? undefined
      : { readonly [Name in keyof Asked]: Answered<Asked[Name]> };

/** Members that are undefined are left out. */
export type ModuleResult = { readonly [name: string]: JsonValue | undefined };

export interface HostModule<Args, Asked extends Asking, State, After extends Asking = undefined> {
  readonly kind: "host";
  readonly name: string;
  readonly summary: string;
  /** For the docs, behind the summary: what the host needs for it, and how it works. */
  readonly note?: string;
  /** For the docs: what it does otherwise than Ansible's module of its name ("there"), one difference each. */
  readonly differences?: readonly string[];
  /** What a task may pass. Unknown keys are errors. Descriptions (`.describe`) become the docs. */
  readonly args: z.ZodType<Args>;
  /** Arguments that `ask`, `read`, `plan`, `after` and `result` get with ~ and $NAME expanded. */
  readonly hostPaths?: readonly NoInfer<keyof Args & string>[];
  /** The argument that free-form text goes to (`command: ls` → cmd), if any. */
  readonly freeForm?: string;
  /** YAML of one task, shown in the docs and run by a test. */
  readonly example: string;
  /** "host": the answers change only when this host is changed through us. "world": asked at the task's turn. */
  readonly reads: "host" | "world";
  /** Each of its questions starts a slow program, so they are asked ahead sparingly while the host is being changed. */
  readonly asksDearly?: boolean;
  /** "calls": it is a client of a server. "awaits": it waits for a program by itself (rule: time to start). */
  readonly programs?: "calls" | "awaits";
  /** Acts each time (command, shell, script, raw, …), so the law "a second run has nothing to do" does not hold. */
  readonly alwaysActs?: boolean;
  /** Tells all of its result without acting: what follows from it is sure in check mode, if it never counts as a change. */
  readonly foretellsResult?: boolean;
  /** Another name, under which Ansible has a copy of the module: that has `module_defaults` of its own. */
  readonly twin?: string;
  /** Modules that it may hand a task on to: their `module_defaults` may hold arguments that it requires. */
  readonly heirs?: readonly string[];
  /** Registers its `diff` as a mapping, as Ansible's module does; others register a list. */
  readonly hasOneDiff?: boolean;
  /** Its result says whether it has changed something, failed, or left its work out. */
  readonly judgesItself?: boolean;
  /** Whether only Ansible's module of this name can do the task on such a host. */
  isForAnsible?(args: Args, host: HostFacts["base"]): boolean;
  /** What it registers beside `msg` when its arguments are wrong. */
  readonly whenRefused?: JsonObject;
  /**
   * What a failure registers beside `msg` and the `registers` of a refusal: playbooks tell it from a success by the keys
   * that it lacks. "result": what `result` says, which then minds `failed`. A list: where a step has failed, these keys of
   * `result` and of that step (`programKeys`, `exit_status`). Default: "result" with `alwaysActs` or `judgesItself`, else none.
   */
  readonly failsWith?: "result" | readonly string[];
  /** What it registers in check mode, as Ansible's does; with `alwaysActs`, only where it would act. */
  leftOut?(args: Args): JsonObject;
  /** delegate_to names where its program is started, not the host that is acted on (synchronize). */
  readonly startsOnDelegate?: boolean;
  /** May run in check mode because it changes nothing (stat, slurp, setup, …). */
  readonly readOnly?: boolean;
  /** Which files of the controller the task needs: read by the engine before `ask`. */
  sources?(args: Args, context: SourceContext): Sources<SourceRequest>;
  /** Called once a round; `known` is the last round's state. In check mode it must not ask what changes something (a POST). */
  ask(args: Args, context: ModuleContext, known: State | undefined): Asked;
  read(
    answers: NoInfer<Answered<Asked>>,
    args: Args,
    context: ModuleContext,
    known: State | undefined,
  ): State;
  /** What is missing between `current` and `args`. No steps: the host is already right. */
  plan(args: Args, current: State, context: ModuleContext): Plan;
  /** What to ask after the last steps when the task registers its result: `result` gets the answers. */
  after?(args: Args, current: State, context: ModuleContext): After;
  /** What later tasks see under `register`, beside changed/failed/msg/diff. */
  result?(
    current: State,
    outcome: Outcome<NoInfer<Answered<After>>>,
    args: Args,
    context: ModuleContext,
  ): ModuleResult;
}

/** A module of hosts, as the engine calls it. */
export interface Module<Args = never, State = unknown>
  extends Omit<HostModule<Args, undefined, State>, "ask" | "read" | "after" | "result"> {
  ask(args: Args, context: ModuleContext): readonly Question[];
  /** One answer a question of `ask`. */
  read(answers: Answers, args: Args, context: ModuleContext): State;
  after?(args: Args, current: State, context: ModuleContext): readonly Question[];
  result?(current: State, outcome: Outcome<Answers>, args: Args, context: ModuleContext): JsonObject;
}

export interface SourceContext {
  /** inventory_hostname. */
  readonly host: string;
  /** Where a path of the controller leads: relative ones begin beside the playbook. */
  readonly beside?: (path: string) => string;
  /** What the shell of the user who acts makes of a path with ~, ~user or $NAME in it. */
  readonly expand?: (path: string) => string;
}

/** By the argument that says where it is. */
export interface Sources<T> {
  readonly src?: T | undefined;
  readonly dest?: T | undefined;
  /** The files of a form (uri). */
  readonly parts?: readonly T[] | undefined;
}

/** `copy`, `template`, `script`, … : a file, a rendered template or a whole folder of the controller. */
export type SourceRequest =
  /** A folder of that name is answered as a tree. `keepLinks`: a tree's links are entries, not what they lead to. */
  | {
      readonly from: "file";
      readonly path: string;
      readonly in: "files" | "templates" | "tasks";
      readonly keepLinks?: boolean;
      /** Its bytes are wanted, up to limits.bodyBytes. */
      readonly isBody?: boolean;
      /** The task may turn out not to need it (`creates`): answered "missing" if it is not there. */
      readonly mayLack?: boolean;
      /** A vault file travels as it is. */
      readonly keepVault?: boolean;
    }
  | {
      readonly from: "template";
      readonly path: string;
      readonly syntax?: TemplateOptions;
      /** template_destpath. */
      readonly dest?: string;
    }
  | { readonly from: "tree"; readonly path: string }
  /** The small files that lie in a folder, with what is in them (module assemble). */
  | { readonly from: "fragments"; readonly path: string; readonly keepVault?: boolean }
  /** A path beside the playbook that may not be there yet (module fetch): answered "missing" then, never an error. */
  | { readonly from: "local"; readonly path: string }
  /** Only where that is, whether it is there or not. */
  | { readonly from: "place"; readonly path: string };

export type SourceAnswer =
  | { readonly kind: "file"; readonly bytes: Uint8Array; readonly sha256: string; readonly mode: number }
  /** Above limits.inlineBytes a file is only named: streamed by the transport. */
  | {
      readonly kind: "large";
      readonly file: string;
      readonly sha256: string;
      readonly sha1: string;
      readonly sizeBytes: number;
      readonly mode: number;
    }
  | { readonly kind: "tree"; readonly entries: readonly TreeEntry[] }
  | { readonly kind: "fragments"; readonly files: readonly Fragment[] }
  | { readonly kind: "place"; readonly path: string; readonly exists: boolean }
  | { readonly kind: "missing"; readonly refusal?: Refusal };
export interface Fragment {
  readonly name: string;
  readonly bytes: Uint8Array;
}
export interface TreeEntry {
  /** Relative to the folder asked for, with "/". */
  readonly path: string;
  readonly mode: number;
  readonly entry:
    | { readonly type: "directory" }
    | { readonly type: "link"; readonly target: string }
    | {
        readonly type: "file";
        readonly file: string;
        readonly sha256: string;
        readonly sizeBytes: number;
        /** Of a vault: what is in it. */
        readonly bytes?: Uint8Array;
      };
}

export interface ModuleContext extends SourceContext {
  /** `base` speaks of the user who acts. */
  readonly facts: HostFacts;
  readonly check: boolean;
  /** Check mode has left out changes of earlier tasks on this host. */
  readonly isUnsure?: boolean;
  /** The project says that it is for ansible-core 2.19 or later, and so for the collections that come with it. */
  readonly isNewer?: boolean;
  /** `startup_delays = false`. */
  readonly skipsStartupDelays?: boolean;
  /** Diffs will be shown: only then are old contents asked for. */
  readonly diff: boolean;
  /** Later tasks see the result. Not known yet when questions are asked ahead. */
  readonly registers?: boolean;
  /** What `sources(args)` asked for. */
  readonly sources: Sources<SourceAnswer>;
  /** Milliseconds since the epoch at the start of the run (backup names, apt cache age). */
  readonly now: number;
  /** The same all through a run and known to no host: for names in folders where anybody could take them first. */
  readonly salt?: string;
  /** The round of `again`, from 0. */
  readonly round: number;
  /** What the module made of the answers in the round before. */
  readonly known?: unknown;
  /** Since this module was first asked on this host, for this item. */
  readonly elapsedMs: number;
  /** Of the task, for modules of others: they are told more than their arguments. */
  readonly call?: TaskCall;
}

export interface TaskCall {
  /** The host that is acted on. */
  readonly target: string;
  /** The name that the task calls a module of others by. One file may serve several, and ask which is meant. */
  readonly writtenAs?: string | undefined;
  readonly noLog: boolean;
  readonly verbosity: number;
  readonly environment: Env;
  /** Nobody waits for it (async with poll: 0). */
  readonly isJob: boolean;
  /** The task has `async`, waited for or not. */
  readonly isAsync?: boolean;
  /** Of modules that start their program on a delegate. "host": on the host that is acted on. */
  startsOn(): "host" | "controller" | "other";
  /** The host that is acted on is the controller itself. */
  isLocal(): boolean;
  /** The user who logs in by ssh acts himself: sshd would hand a command to his own shell. */
  hasLoginShell?(): boolean;
  /** Ansible would run `raw` and `script`, or a module, on a terminal, whose type is TERM of the controller. */
  isAsOnTerminal?(what?: "module"): boolean;
  readonly terminalType?: string;
  /** Of the user who logs in, whoever acts. */
  loginHome(): string;
  /** Of the user who runs us. */
  controllerHome(): string;
  /** With `~`, `$HOME` and `$USER` of the user who runs us. */
  onController?(word: string): string;
  readonly becomes?: boolean;
  /** Whom the task becomes, if it does so by sudo. */
  readonly sudoUser?: string | undefined;
  variable(name: string): JsonValue | undefined;
  /** The task's arguments over the `module_defaults` of the module that it is handed on to. Undefined: that has none. */
  overDefaultsOf?(module: string): JsonObject | undefined;
}

export interface Plan {
  readonly steps: readonly Step[];
  readonly diffs: readonly Diff[];
  /** Ask and plan once more after these steps, of which there may be none (at most limits.planRounds times). */
  readonly again?: boolean;
  /** With `again` and no steps: the wait before the next round. The module itself ends such rounds, by `elapsedMs`. */
  readonly waitMs?: number;
  /** With `waitMs`: what for, if it is somebody else's doing. It is told, once, and is no round of the module's own. */
  readonly waitsFor?: string;
  /** Nobody can see whether the steps were taken (a restart): where their answer is lost they are not taken again. */
  readonly leavesNoTrace?: boolean;
  /** The task cannot be done: no step is taken and the task fails with this message. */
  readonly fail?: string | undefined;
  /** With `fail`: what to type. */
  readonly fix?: string | undefined;
  /** With `fail`: see Refusal. */
  readonly registers?: JsonObject | undefined;
  /** With `fail`: see Refusal. */
  readonly isForAnsible?: boolean;
  /** With `fail`: nobody listened for its request, so it does no harm to send that again (rule: time to start). */
  readonly isUnsent?: boolean | undefined;
  /** If it fails, then because the host has no Python for it. */
  readonly lacksPython?: boolean;
  /** The steps of this round only look or prepare (slurp, an upload that is compared): not a change. */
  readonly unchanged?: boolean;
  /**
   * With `again`: a file that these steps create for the next round to inspect. That round's steps must remove it. If none
   * run (nothing to do, check mode, a failure, a timeout, an interrupt), the engine does: it may hold decrypted vault content.
   */
  readonly temporaryFile?: string;
  /** Seen only now: a round before that was told as `unchanged` has changed something (an image was pulled). */
  readonly hasChanged?: boolean;
  /** Skipped with this message (command with `creates`). */
  readonly skip?: string;
}
export interface Diff {
  readonly path: string;
  readonly before: string;
  readonly after: string;
  /** Never shown. */
  readonly secret?: boolean;
}
export interface Outcome<After = unknown> {
  readonly after?: After;
  readonly changed: boolean;
  readonly failed: boolean;
  readonly steps: readonly { readonly step: Step; readonly result: StepResult }[];
}

/** The second, small kind: acts on the controller's own state, through effects that the engine carries out. */
export interface ControllerModule<Args = never> {
  readonly kind: "controller";
  readonly name: string;
  readonly summary: string;
  /** See HostModule. */
  readonly note?: string;
  readonly args: z.ZodType<Args>;
  readonly freeForm?: string;
  readonly example: string;
  /** It is not installed: why it cannot be had. */
  readonly missing?: Refusal;
  /** An action plugin: its result says whether it was skipped, and what it has changed. */
  readonly judgesItself?: boolean;
  /** It runs once for all hosts, and only the first gets its result. */
  readonly isForFirstHost?: boolean;
  run(args: Args, context: ControllerContext): ControllerOutcome;
}
export interface ControllerContext {
  readonly host: string;
  readonly check: boolean;
  readonly verbosity?: number;
  readonly keepsTypes?: boolean;
  isVariable?(name: string): boolean;
  /** Evaluates a bare expression of the module's own in the task's scope. */
  evaluate(expression: string): JsonValue;
  /** The value of an expression among the arguments (debug's `var`). What a host has put into its text stays data. */
  evaluateArgument(expression: string): JsonValue;
  /** Whether a condition among the arguments, at `index` of a list, is true. What a host has put into it stays data. */
  holds(condition: string, index: number): boolean;
  /** An action plugin, with the task's variables. Undefined: there is nobody to call it. */
  callAction?(name: string, args: JsonObject): PluginAnswer | undefined;
}
export interface ControllerOutcome {
  readonly result: JsonObject;
  readonly changed?: boolean;
  readonly failed?: boolean;
  /** Of a failure: what is told instead of the result's msg. */
  readonly why?: string | undefined;
  /** Of a failure: what to type. */
  readonly fix?: string | undefined;
  readonly effects?: readonly Effect[];
  /** Its result is not laid out for people to read. */
  readonly quiet?: boolean;
  /** An action plugin hides its own result. */
  readonly noLog?: boolean;
  /** What an action plugin has found when it looked for Python on the host. */
  readonly python?: string | undefined;
  readonly lacksPython?: Plan["lacksPython"];
  /** An action plugin has no outcome yet: this comes to it. */
  perform?(host: ActionHost<ActionCommand>): Promise<ControllerOutcome>;
}
export interface ActionCommand {
  readonly module: AnyModule;
  readonly isJob?: boolean;
  readonly isAsLogin?: boolean;
  readonly isBare?: boolean;
  /** Removes the files of the action, should that be cut short. */
  readonly clearUp?: AnyModule | undefined;
}

// biome-ignore lint/suspicious/noExplicitAny: the registry holds modules of different Args; each is entered only through its own zod schema.
export type AnyModule = Module<any, any> | ControllerModule<any>;

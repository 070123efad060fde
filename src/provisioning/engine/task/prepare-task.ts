/**
 * Resolves a task for one host: its module, validated arguments, user and files. This runs each time the task is
 * prefetched or executed (rule: same question), so nothing here contacts a host.
 */

import { randomUUID } from "node:crypto";
import { homedir } from "node:os";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../base/data/json.ts";
import { ProvisionError, type Span } from "../../../base/errors/errors.ts";
import type { Env } from "../../host-scripts/step.ts";
import {
  ansibleMessageOfIssues,
  argumentErrorDetails,
} from "../../module-kit/arguments/argument-messages.ts";
import type { ArgumentProblem } from "../../module-kit/arguments/argument-problem.ts";
import { stringArgumentNames } from "../../module-kit/arguments/arguments.ts";
import type { AnyModule, ModuleContext, TaskInvocation } from "../../module-kit/module.ts";
import { moduleDisplayName, unqualifiedName } from "../../parsing/fqcn.ts";
import type { MapNode, SourceNode } from "../../parsing/node.ts";
import type { Task } from "../../playbook/model.ts";
import type { Become } from "../../transport/become-methods.ts";
import { isTrue } from "../../vars/is-true.ts";
import { omitPlaceholder } from "../../vars/jinja/omit-placeholder.ts";
import { dropOmitted } from "../../vars/render.ts";
import { type ActingUser, actingUserOf } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import { becomeOf } from "../scope/become.ts";
import {
  ansibleWouldUseTty,
  connectionOf,
  isDelegateAtHostsOwnAddress,
  isPipelined,
} from "../scope/connection-plan.ts";
import { defaultPythonVariable } from "../scope/default-connection-variables.ts";
import { delegateOf } from "../scope/delegated-variables.ts";
import { environmentOf } from "../scope/environment.ts";
import { keywordValue, timeoutMsOf } from "../scope/keyword-values.ts";
import { taskTitle } from "../scope/task-titles.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import { templateSettings } from "../scope/template-settings.ts";
import { variablesOfTarget } from "../scope/variable-layers.ts";
import type { HostState } from "../state/host-state.ts";
import type { HostAtTask } from "../state/play-position.ts";
import { innermostKeyword } from "../state/statement-context.ts";
import {
  expandOnController,
  fileSearchOf,
  readSources,
  resolveAgainstPlaybookDir,
} from "./controller-files.ts";
import { decimalModeIssues } from "./decimal-modes.ts";
import { fallbackModuleForRejectedArguments } from "./fallback-for-arguments.ts";
import { evaluateNoLog } from "./outcomes/no-log.ts";
import { ErrorWithAnsibleMessage } from "./outcomes/registered-msg.ts";
import { registerArgumentSecrets } from "./register-secrets.ts";

const salt = randomUUID();

export interface PreparedTask {
  readonly module: AnyModule;
  readonly args: unknown;
  /** The arguments as the playbook gives them, before the module's schema parses them. */
  readonly given: JsonObject;
  /** The host that is acted on: the delegate, or the host itself. */
  readonly target: HostState;
  readonly delegatedTo: string | undefined;
  /** The delegate, if the module only starts there and acts on the task's own host (`synchronize`). */
  readonly startsOn: HostState | undefined;
  readonly check: boolean;
  /**
   * The task sets `check_mode: true` itself, in order to query the host. A real run would not make its change either,
   * so later tasks miss nothing and its result is reliable.
   */
  readonly isProbe: boolean;
  readonly diff: boolean;
  readonly noLog: boolean;
  readonly environment: Env;
  readonly become: Become | null;
  /** The `timeout` keyword, if set. */
  readonly timeoutMs: number | undefined;
}

/** Returns true if check mode skips something that a real run would do, which later tasks may miss. */
export const isSimulatingChanges = ({ check, isProbe }: Pick<PreparedTask, "check" | "isProbe">): boolean =>
  check && !isProbe;

export function prepareTask(point: HostAtTask, variables: TaskVariables): PreparedTask {
  const { play, task, host } = point;
  const module = play.run.module(task.module);
  const delegatedTo = delegateOf(point, variables);
  const delegate = delegatedTo === undefined ? undefined : play.run.hostMeant(delegatedTo);
  const onlyStarts = module.kind === "host" && module.startsOnDelegate === true;
  const target =
    onlyStarts && !isDelegateAtHostsOwnAddress(point, variables, delegatedTo) ? host : (delegate ?? host);
  const flag = (name: "checkMode" | "diff", otherwise: boolean): boolean => {
    const value = keywordValue(point, name, variables);
    return value === undefined ? otherwise : isTrue(value);
  };
  const timeoutMs = timeoutMsOf(point, variables);
  const { check: isDryRun } = play.run.request;
  const check =
    flag("checkMode", isDryRun) ||
    host.isPastFailure ||
    (isDryRun && host.pendingHandlers.pendingRun !== undefined);
  // Only a literal `true` counts, because a template may just repeat the run's mode: "{{ ansible_check_mode }}".
  const written = innermostKeyword(point.around, task, "checkMode");
  const isAlways = written?.kind === "scalar" && written.value === true;
  // A `meta` task needs no `become` or environment. Its purpose may be to end the play for a host whose password must
  // not, or cannot, be looked up.
  const isMeta = task.module === "meta";
  return withUnsafeWrites({
    ...argsOf(module, point, variables),
    target,
    delegatedTo: target === host ? undefined : delegatedTo,
    startsOn: onlyStarts ? delegate : undefined,
    check,
    isProbe: isDryRun ? isAlways : check,
    diff: flag("diff", play.run.request.diff),
    noLog: evaluateNoLog(point, variables),
    // As in Ansible, no environment is applied to `raw`.
    environment: module.name === "raw" || isMeta ? {} : environmentOf(point, variables),
    become: isMeta ? null : becomeOf(point, variables, target, delegate),
    timeoutMs,
  });
}

/**
 * Applies ANSIBLE_UNSAFE_WRITES from the environment as the default for `unsafe_writes`, if the module has that
 * argument.
 */
function withUnsafeWrites(prepared: PreparedTask): PreparedTask {
  const { args, given, environment } = prepared;
  if (!isTrue(environment["ANSIBLE_UNSAFE_WRITES"]) || "unsafe_writes" in given) return prepared;
  const takesIt = typeof args === "object" && args !== null && "unsafe_writes" in args;
  return takesIt ? { ...prepared, args: { ...args, unsafe_writes: true } } : prepared;
}

/**
 * Returns every argument node that `argsOf` renders. The list must be complete, or text that a host supplied through a
 * missing node would be trusted as the project's own expression.
 */
export function writtenArguments(module: AnyModule, point: HostAtTask): SourceNode {
  const { map, variable, freeForm } = point.task.args;
  const items = [...moduleDefaults(module, point), variable, map, freeForm];
  return { kind: "list", items: items.filter((node) => node !== undefined), span: point.task.span };
}

/**
 * Renders and validates the arguments. In rising precedence, they come from `module_defaults`, `args: "{{ … }}"` and
 * the task itself. `omit` removes an argument together with its default.
 */
function argsOf(
  module: AnyModule,
  point: HostAtTask,
  variables: TaskVariables,
): Pick<PreparedTask, "module" | "args" | "given"> {
  const { play, task } = point;
  const given: Record<string, JsonValue> = {};
  for (const node of moduleDefaults(module, point))
    Object.assign(given, objectOf(variables.data(node), task));
  if (task.args.deferredError !== undefined) throw task.args.deferredError;
  if (task.args.variable !== undefined)
    Object.assign(given, objectOf(variables.data(task.args.variable), task));
  const texts = stringArgumentNames(module.args);
  const written = variables.object(task.args.map, (name) => texts.has(name));
  for (const { key } of task.args.map.entries)
    if (!Object.hasOwn(written, String(key.value))) delete given[String(key.value)];
  Object.assign(given, withRenderedNames(task.args.map, written, variables));
  if (module.name === "set_stats" && isJsonObject(given["data"])) {
    const data = task.args.map.entries.find(({ key }) => key.value === "data")?.value;
    if (data?.kind === "map") given["data"] = withRenderedNames(data, given["data"], variables);
  }
  if (task.args.freeForm !== undefined)
    given[module.freeForm ?? "free_form"] = variables.value(task.args.freeForm);
  for (const [name, value] of Object.entries(given)) {
    if (value === omitPlaceholder) delete given[name];
    else if (!Object.hasOwn(written, name)) given[name] = dropOmitted(value) ?? null;
  }
  const decimalModes = decimalModeIssues(module, task, given);
  if (decimalModes.length > 0) throw badArguments(task, taskTitle(task, variables), decimalModes);
  const parsed = module.args.safeParse(given);
  if (parsed.success) {
    registerArgumentSecrets(play.run.request, module, parsed.data);
    return { module, args: parsed.data, given };
  }
  for (const heir of (module.kind === "host" && module.dispatchTargets) || []) {
    const whole = module.args.safeParse({ ...defaultsOf(heir, point, variables), ...given });
    if (whole.success) return { module, args: whole.data, given };
  }
  const { issues } = parsed.error;
  const fallback = fallbackModuleForRejectedArguments(task, issues);
  if (fallback !== undefined) {
    registerArgumentSecrets(play.run.request, module, given);
    const loaded = play.run.moduleIfLoaded(fallback);
    if (loaded !== undefined) return { module: loaded, args: given, given };
  }
  throw new (fallback === undefined ? WrongArguments : FallbackNotLoaded)(
    badArguments(task, taskTitle(task, variables), issues),
    ansibleMessageOfIssues(task.action, module.args, issues),
    { ...("whenRefused" in module ? module.whenRefused : undefined), ...argumentErrorDetails(issues) },
  );
}

export class WrongArguments extends ErrorWithAnsibleMessage {}

/** The arguments need the fallback module, which is not loaded yet. Prefetching treats them as invalid. */
class FallbackNotLoaded extends WrongArguments {}

/**
 * Prepares a task that is about to run. Loads Ansible's own module as a fallback if the rendered arguments turn out to
 * need it.
 */
export async function prepareTaskToRun(point: HostAtTask, variables: TaskVariables): Promise<PreparedTask> {
  try {
    return prepareTask(point, variables);
  } catch (error) {
    const fallback = error instanceof FallbackNotLoaded ? point.task.findFallback?.() : undefined;
    if (fallback === undefined) throw error;
    await point.play.run.loadModules([fallback]);
    return prepareTask(point, variables);
  }
}

/**
 * Renders argument names, as in `set_fact: {"{{ name }}_port": 80}`. Only names written in the task are rendered,
 * because others may come from a host.
 */
function withRenderedNames({ entries }: MapNode, args: JsonObject, variables: TaskVariables): JsonObject {
  if (!entries.some(({ key }) => isTemplate(key.value))) return args;
  const keys = new Map(entries.map(({ key }) => [String(key.value), key]));
  return Object.fromEntries(
    Object.entries(args).map(([name, value]) => {
      const key = keys.get(name);
      return [key !== undefined && isTemplate(name) ? variables.text(key) : name, value];
    }),
  );
}

const isTemplate = (name: unknown): boolean => String(name).includes("{{");

/**
 * Returns the `module_defaults` that apply. For each module or group, the innermost entry replaces outer ones entirely.
 * A module's own defaults override a group's.
 */
function moduleDefaults(module: AnyModule, point: HostAtTask): readonly SourceNode[] {
  const { play, task } = point;
  const entries = moduleDefaultsInScope(point);
  if (entries.length === 0) return [];
  const innermost = new Map(entries.map(({ key, value }) => [String(key.value), value]));
  const { isInGroup } = play.run.request.environment;
  const ofGroups = [...innermost]
    .filter(
      ([name]) =>
        name.startsWith("group/") &&
        isInGroup?.(task.module, name.slice("group/".length), play.play.baseDir, task.action),
    )
    .map(([, value]) => value);
  const isTwin = module.kind === "host" && module.twin === unqualifiedName(task.action);
  const of = (...names: string[]) =>
    entries.findLast(({ key }) => namesModule(String(key.value), names, task.module, point))?.value ?? [];
  // In Ansible, `gather_facts` calls `setup`, so the `module_defaults` of `setup` apply too, with lower precedence.
  if (unqualifiedName(task.action) === "gather_facts")
    return [ofGroups, of(task.module), of(task.action)].flat();
  return [ofGroups, isTwin ? of(task.action) : of(task.module, task.action)].flat();
}

export const moduleDefaultsInScope = ({ around, task }: HostAtTask) =>
  [...around.chain, task].flatMap(({ moduleDefaults: node }) => node?.entries ?? []);

function defaultsOf(name: string, point: HostAtTask, variables: TaskVariables): JsonObject | undefined {
  const own = moduleDefaultsInScope(point).findLast(({ key }) =>
    namesModule(String(key.value), [name], name, point),
  );
  if (own === undefined) return undefined;
  const entries = Object.entries(objectOf(variables.data(own.value), point.task));
  return Object.fromEntries(entries.filter(([, value]) => value !== omitPlaceholder));
}

/** Tests whether a `module_defaults` key refers to the module. Either may use the fully qualified or the short name. */
const namesModule = (name: string, names: readonly string[], module: string, { play }: HostAtTask): boolean =>
  play.run.request.environment.hasDefaultsOf?.(module, name, play.play.baseDir) ??
  names.some((own) => own === name || own === unqualifiedName(name) || unqualifiedName(own) === name);

function objectOf(value: JsonValue, task: Task): JsonObject {
  if (isJsonObject(value)) return value;
  throw new ProvisionError({
    code: "bad-argument",
    action: `read the arguments of "${moduleDisplayName(task.module, task.action)}"`,
    state: `the arguments evaluate to ${JSON.stringify(value)}`,
    span: task.span,
    why: "arguments must be a mapping of names to values; in key=value form, quote values that contain spaces",
  });
}

interface Issue {
  readonly code?: string | undefined;
  readonly message: string;
  readonly path: readonly PropertyKey[];
  readonly keys?: readonly string[];
  /** Extra details from a module's schema, such as a fix; see `toZodIssue` in module-kit. */
  readonly params?: Readonly<Record<string, unknown>> | undefined;
}

export function badArguments(task: Task, title: string, issues: readonly Issue[]): ProvisionError {
  // If there are unknown arguments, report only those. A required argument that seems to be missing was most likely
  // misspelled.
  const unknown = issues.some(({ code }) => code === "unrecognized_keys") ? task.unknownArguments : [];
  const called = moduleDisplayName(task.module, task.action);
  const others = issues.map((issue) => {
    const name = String(issue.path[0] ?? issue.keys?.[0] ?? "");
    const { fix } = (issue.params ?? {}) as Pick<ArgumentProblem, "fix">;
    const isUnknown = issue.code === "unrecognized_keys";
    const ofArgument = isUnknown
      ? `module "${called}" has no argument "${name}"`
      : `argument "${name}" of "${called}" ${issue.message}`;
    return new ProvisionError({
      code: isUnknown ? "unknown-argument" : "bad-argument",
      action: `read task "${title}"`,
      state: name === "" ? issue.message : ofArgument,
      fix: typeof fix === "function" ? fix(name) : fix,
      span: spanOfArgument(task, name) ?? task.span,
    });
  });
  const [first, ...also] = unknown.length > 0 ? unknown : others;
  if (first === undefined)
    throw new Error(`the arguments of ${task.module} failed validation without an error message`);
  return new ProvisionError(
    {
      code: first.code,
      action: first.action,
      state: first.state,
      span: first.span,
      why: first.why,
      fix: first.fix,
    },
    also,
  );
}

const spanOfArgument = (task: Task, name: string): Span | undefined =>
  task.args.map.entries.find(({ key }) => key.value === name)?.value.span;

function whereItStarts(
  point: HostAtTask,
  { startsOn, target }: PreparedTask,
  variables: TaskVariables,
): ReturnType<TaskInvocation["startsOn"]> {
  const { host } = point;
  const isLocal = (each: HostState) => connectionOf(point, variables, each).connection === "local";
  if (startsOn === target) return "host";
  if (startsOn !== undefined && !isLocal(startsOn)) return "other";
  return isLocal(host) ? "host" : "controller";
}

export const actingUserOfTask = (prepared: PreparedTask): ActingUser =>
  actingUserOf(prepared.become, prepared.environment);

export function moduleContext(
  point: HostAtTask,
  prepared: PreparedTask,
  machine: Machine,
  variables: TaskVariables,
): Omit<ModuleContext, "round" | "elapsedMs"> {
  const { module, args, check, diff } = prepared;
  const search = fileSearchOf(point);
  const baseContext = {
    host: point.host.name,
    beside: (path: string) => resolveAgainstPlaybookDir(path, search),
    expand: (path: string) => machine.paths.of(actingUserOfTask(prepared), path),
  };
  const requests = module.kind === "host" ? module.sources?.(args as never, baseContext) : undefined;
  return {
    ...baseContext,
    facts: {
      // A getter, because the queries for the start of a play are computed before the host has been contacted.
      get base() {
        return machine.baseOf(actingUserOfTask(prepared));
      },
    },
    check,
    isUnsure: check && prepared.target.isUnsure,
    skipsStartupDelays: point.play.run.request.skipsStartupDelays,
    isNewer: templateSettings(point.play)?.release !== undefined,
    diff,
    sources: readSources(requests ?? {}, search, variables),
    now: point.play.run.startedAtMs,
    salt,
    call: {
      target: prepared.target.name,
      writtenAs: module.judgesItself === true ? point.task.action : undefined,
      noLog: prepared.noLog,
      verbosity: point.play.run.request.verbosity,
      environment: prepared.environment,
      isJob: false,
      startsOn: () => whereItStarts(point, prepared, variables),
      isLocal: () => connectionOf(point, variables, prepared.target).connection === "local",
      hasLoginShell: () =>
        connectionOf(point, variables, prepared.target).connection === "ssh" &&
        (prepared.become === null || prepared.become.user === machine.base.user),
      // Ansible does not use pipelining with su.
      isAsOnTerminal: (what) =>
        ansibleWouldUseTty(point, variables, prepared.target) &&
        (what !== "module" ||
          prepared.become?.method === "su" ||
          !isPipelined(point, variables, prepared.target)),
      terminalType: point.play.run.request.environment.env["TERM"],
      loginHome: () => machine.base.home,
      controllerHome: () => homedir(),
      onController: expandOnController,
      becomes: prepared.become !== null,
      sudoUser: prepared.become?.method === "sudo" ? prepared.become.user : undefined,
      overDefaultsOf: (name) => {
        const defaults = defaultsOf(name, point, variables);
        return defaults && { ...defaults, ...prepared.given };
      },
      variable: (name) => {
        const ofTarget = variablesOfTarget(point, variables, prepared.target);
        return ofTarget.context.scope.lookup(name) === defaultPythonVariable ? undefined : ofTarget.get(name);
      },
    },
  };
}

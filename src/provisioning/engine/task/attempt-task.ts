/** One attempt at a task (or at one item of its loop) on one host. */

import { fileAndLine, ProvisionError } from "../../../base/errors.ts";
import { isJsonObject, type JsonObject } from "../../../base/json.ts";
import { doubtsOf } from "../../module-kit/argument-doubts.ts";
import { lifeSeconds } from "../../module-kit/job-keeper.ts";
import type { ActionCommand, ControllerModule, Module } from "../../module-kit/module.ts";
import { keepsTypes } from "../../vars/render-context.ts";
import { isAssertionInBraces } from "../../vars/written-text.ts";
import { limits } from "../api/run-limits.ts";
import { reachMachine } from "../handlers/owed-handlers.ts";
import { isNeverChanged, notifiedBy, notifiedIfThere } from "../handlers/resolve-notify.ts";
import type { Machine } from "../machine/machine.ts";
import { connectionOf } from "../scope/connection-plan.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import type { Handler } from "../state/handler-types.ts";
import type { TaskPoint } from "../state/hosts-at-statement.ts";
import { forCommand, withItsCommands } from "./action-commands.ts";
import { pythonOf } from "./action-python.ts";
import { otherHostsAt, settingOf } from "./action-setting.ts";
import {
  asJob,
  endedJobOf,
  forgotten,
  jobOf,
  outOfTime,
  startOf,
  type TaskJob,
  timeoutResult,
  withAnswer,
  withCommand,
  withJob,
} from "./async-jobs.ts";
import { asActionSays, asItSays, failureIn, warningsIn, withLostHost } from "./foreign-result.ts";
import type { HostTask, LoopProgress } from "./host-task-types.ts";
import { cutOff, inBackground } from "./in-background.ts";
import { noteSecretsInResult } from "./note-secrets.ts";
import {
  actingUserOfTask,
  isPretending,
  moduleContext,
  type PreparedTask,
  prepareAtItsTurn,
  writtenArguments,
} from "./prepare-task.ts";
import { invocationOfItem, withoutIdleInvocation } from "./registered-invocation.ts";
import { rsyncDelegate } from "./rsync-delegate.ts";
import { type ModuleOutcome, type ModuleRequest, runModule } from "./run-module.ts";
import { HostMessages } from "./send-task-messages.ts";
import { preparedForHost, runOrHandOn } from "./stand-in.ts";
import { emptyOutcome, type TaskOutcome } from "./task-outcome.ts";
import { unsureFailure } from "./unsure-failure.ts";

export async function attemptTask(
  work: HostTask,
  variables: TaskVariables,
  loop?: LoopProgress,
  attempts: Attempts = { count: 1 },
): Promise<TaskOutcome> {
  const own = attempts.prepared ?? (await prepareAtItsTurn(work, variables));
  const prepared = await preparedForHost(work, own, () => machineOf(work, own, variables));
  // set_fact and its kin could only come to the same end again, so they get fresh values.
  if (prepared.module.kind !== "controller") attempts.prepared = prepared;
  const doubts = doubtsOf(prepared.module.args, prepared.given);
  if (!prepared.noLog) for (const doubt of doubts) work.play.run.tell(doubt, work.task.span);
  // A module that only looks never changes anything, so it notifies nobody, unless changed_when says otherwise.
  const { module } = prepared;
  const isHarmless = module.kind === "controller" ? module.judgesItself !== true : module.readOnly === true;
  const onlyLooks = isHarmless && !work.task.changedWhen;
  const unknown: ProvisionError[] = [];
  // In check mode a step only finds out what would change: its note would make a later run owe the handler.
  const notified =
    onlyLooks || prepared.check || isNeverChanged(work.task)
      ? []
      : notifiedIfThere(work, variables, (error) => unknown.push(error));
  const ownJob = jobOf(work, variables, module);
  const run = async (each: PreparedTask) => {
    // Ansible's module, where it stands in, has another kind of job.
    const job = each === prepared ? ownJob : jobOf(work, variables, each.module);
    return each.module.kind === "controller"
      ? runOnController(work, each, each.module, { variables, loop: undefined, notified, job })
      : withLostHost(await runOnMachine(work, each, { variables, loop, notified, job }), each);
  };
  const started = await inBackground(work, prepared, ownJob, run);
  const ended = started ?? (await runOrHandOn(work, prepared, run));
  for (const { message, fix, span } of unknown)
    work.play.run.tell(fix === undefined ? message : `${message} (${fix})`, span);
  const result = withoutIdleInvocation(work.task, ended.result);
  const marked = { ...ended, result, isProbe: prepared.isProbe, noLog: prepared.noLog || ended.noLog };
  noteSecretsInResult(work, prepared, marked);
  const outcome = work.task.register === undefined ? marked : withWarnings(marked, doubts);
  return prepared.delegatedTo === undefined ? outcome : { ...outcome, delegatedTo: prepared.delegatedTo };
}

/** Of a task with `until`. Its arguments are rendered once: a password that they draw is the same in each attempt. */
export interface Attempts {
  count: number;
  prepared?: PreparedTask;
}

function withWarnings(outcome: TaskOutcome, doubts: readonly string[]): TaskOutcome {
  if (doubts.length === 0) return outcome;
  const warnings = [outcome.result["warnings"] ?? [], doubts].flat();
  return { ...outcome, result: { ...outcome.result, warnings } };
}

async function runOnController(
  work: HostTask,
  prepared: PreparedTask,
  // biome-ignore lint/suspicious/noExplicitAny: as in AnyModule, arguments have passed the module's own schema.
  module: ControllerModule<any>,
  attempt: Attempt,
): Promise<TaskOutcome> {
  const { task, host } = work;
  const { variables, job } = attempt;
  const written = writtenArguments(module, work);
  const python = module.judgesItself === true ? pythonOf(work, prepared, variables) : undefined;
  const begun = module.run(prepared.args, {
    host: host.name,
    check: prepared.check,
    keepsTypes: keepsTypes(variables.context.settings),
    isVariable: (name) => variables.context.scope.lookup(name) !== undefined,
    evaluate: (expression) => variables.evaluate(expression, task.span),
    evaluateArgument: (text) => variables.argumentValue(text, written),
    holds: (text, index) =>
      !(text === "" && isAssertionInBraces(written, index)) && variables.argumentHolds(text, written),
    verbosity: work.play.run.request.verbosity,
    callAction(name, given) {
      const setting = settingOf(work, prepared, variables, job);
      const known: JsonObject = python?.known === undefined ? {} : { python: python.known };
      return variables.callAction(name, given, { ...setting, ...known }, written, otherHostsAt(work));
    },
  });
  const run = (command: ActionCommand) =>
    runOnMachine(work, forCommand(prepared, command), { ...attempt, job: command.isJob ? job : undefined });
  const { perform } = begun;
  const done =
    perform === undefined
      ? begun
      : await work.play.run.actions(withItsCommands, work, prepared, perform, run);
  if ("notRun" in done) return done.notRun;
  let ended = done;
  python?.ended(ended);
  const { timeoutMs = Number.POSITIVE_INFINITY } = prepared;
  if (ended.effects?.some((each) => each.effect === "pause" && (each.seconds ?? 0) * 1000 > timeoutMs)) {
    await work.play.run.pause(timeoutMs);
    ended = { failed: true, result: timeoutResult(task.action, timeoutMs / 1000) };
  }
  if (module.judgesItself === true && !prepared.noLog && ended.noLog !== true)
    for (const warning of warningsIn(ended.result)) work.play.run.warn(warning, fileAndLine(task.span));
  if (module.name === "setup" && job?.isForgotten === true)
    ended = { ...ended, changed: true, result: startOf(job.jobId) };
  const changed = ended.changed ?? false;
  const failed = ended.failed ?? false;
  const message = messageOf(ended.result);
  const unsaid = `"${task.module}" failed`;
  const isItsOwn = module.judgesItself === true && ended.why === undefined;
  const said = isItsOwn ? failureIn(ended.result, unsaid) : { message: ended.why ?? message ?? unsaid };
  const failure = { ...said, fix: ended.fix };
  if (ended.lacksPython && prepared.check && prepared.target.isUnsure)
    return unsureFailure(work, prepared, { failure, result: {}, lacksPython: true });
  return {
    ...emptyOutcome,
    changed,
    failed,
    result: { changed, failed, ...ended.result },
    effects: ended.effects ?? [],
    noLog: ended.noLog,
    quiet: ended.quiet,
    lacksPython: ended.lacksPython,
    ...(module.judgesItself === true ? asActionSays(ended.result, prepared) : {}),
    ...(failed ? { failure } : {}),
    message: failed ? undefined : message,
  };
}

interface Attempt {
  readonly variables: TaskVariables;
  readonly loop: LoopProgress | undefined;
  readonly notified: readonly Handler[];
  readonly job: TaskJob | undefined;
}

async function runOnMachine(
  work: HostTask,
  prepared: PreparedTask,
  { variables, loop, notified, job }: Attempt,
): Promise<TaskOutcome> {
  const endedJob = endedJobOf(work.play, prepared);
  if (endedJob !== undefined) return endedJob;
  const machine = await machineOf(work, prepared, variables);
  const expanding = <T>(use: () => Promise<T>) => machine.paths.expanding(actingUserOfTask(prepared), use);
  const context = await expanding(async () => moduleContext(work, prepared, machine, variables));
  const module = prepared.module as Module<unknown, unknown>;
  const isDetached = job?.isDetached === true;
  const { startsOn, timeoutMs } = prepared;
  const stepTimeoutMs =
    job === undefined ? (timeoutMs ?? limits.stepTimeoutMs) : lifeSeconds(job.seconds) * 1000;
  const messages = new HostMessages({
    work,
    machine,
    actingUser: actingUserOfTask(prepared),
    readsHost: module.reads === "host",
    noLog: prepared.noLog,
    notified,
    stepTimeoutMs,
    deadline: job === undefined && timeoutMs !== undefined ? performance.now() + timeoutMs : undefined,
    loop,
    job,
    rsyncFrom: startsOn && (() => rsyncDelegate(work, startsOn, variables)),
  });
  // From the message that starts the job, nothing is asked ahead (rule: not beside a job).
  if (isDetached) machine.jobStarts();
  const request: ModuleRequest = {
    module: isDetached ? asJob(module) : module,
    args: prepared.args,
    context: {
      ...context,
      // A rescue reads the result of a failed command, with its times.
      registers:
        (work.task.register !== undefined || (work.around.rescuable && module.alwaysActs === true)) &&
        !isDetached,
      call: context.call && { ...context.call, isJob: isDetached, isAsync: job !== undefined },
    },
    // Without changed_when a step is a change, whose handler would be missed: that is an error before it is taken.
    beforeChange: work.task.changedWhen === undefined ? () => void notifiedBy(work, variables) : undefined,
    done: job === undefined ? loop?.done.get(loop.index) : undefined,
    mayBeDone: job === undefined ? loop?.mayBeDone.get(loop.index) : undefined,
  };
  // Of some users it takes a message to find out.
  const home =
    job === undefined || job.isForgotten || work.task.register === undefined
      ? "~"
      : await expanding(async () => context.facts.base.home);
  const isForgotten = job?.isForgotten === true && !prepared.check;
  const run = () =>
    expanding(() => runModule(request, messages)).catch((error: unknown) => {
      if (!isForgotten || isDetached || !messages.hasSentSteps) throw error;
      return cutOff(work, prepared, error);
    });
  const changed = changedThing(module, prepared.args);
  const ran = await (changed === undefined ? run() : machine.answers.machine.fileMutex.run(changed, run));
  const ended = isDetached
    ? ran
    : ran.timedOut && ran.failed
      ? outOfTime(ran, work.task.action, job?.seconds ?? stepTimeoutMs / 1000, job !== undefined)
      : module.judgesItself === true
        ? asItSays(ran, isPretending(prepared))
        : withCommand(work.play, withAnswer(ran, prepared));
  // That a module which only looks has found nothing is an answer, and stays in its result.
  const warnings = module.readOnly === true || prepared.noLog ? [] : warningsIn(ended.result);
  for (const warning of warnings) work.play.run.warn(warning, fileAndLine(work.task.span));
  if (isDetached && !ended.acted) machine.jobEnds();
  if (module.name === "async_status" && ended.result["finished"] === 1) machine.jobEnds();
  const whole = outcomeOf(work, prepared, machine, job === undefined ? ended : withJob(ended, job, home));
  const { cmd } = whole.result;
  if (isForgotten && cmd !== undefined && !prepared.noLog) work.play.run.jobCommands.set(job.jobId, cmd);
  const outcome = isForgotten ? forgotten(work, prepared, whole, job, ran) : whole;
  const invocation = loop === undefined ? {} : invocationOfItem(work.task, prepared, outcome);
  const { networkMs, hostMs } = messages;
  const { lack, lacksPython } = ran;
  return { ...outcome, result: { ...outcome.result, ...invocation }, networkMs, hostMs, lack, lacksPython };
}

/**
 * What nobody else may change between the module's questions and its steps (rule: in turn): hosts that delegate to one
 * machine may all write a line into the same file there. Undefined for modules that do not plan from what the host
 * says.
 */
function changedThing(module: Module<unknown, unknown>, args: unknown): string | undefined {
  if (module.reads !== "host" || module.alwaysActs === true || module.readOnly === true) return undefined;
  const { path, dest } = args as { readonly path?: unknown; readonly dest?: unknown };
  return String(path ?? dest ?? module.name);
}

/** wait_for_connection waits for a first connection, too. */
async function machineOf(
  point: TaskPoint,
  prepared: PreparedTask,
  variables: TaskVariables,
): Promise<Machine> {
  const { play, host } = point;
  const plan = connectionOf(point, variables, prepared.target);
  const connect = async (): Promise<Machine> => {
    const machine = await play.run.machines.connected(prepared.target.name, plan);
    // The host may have been out of reach when the play began, and a delegate holds notes too.
    reachMachine(play, host, machine);
    return machine;
  };
  if (prepared.module.name !== "wait_for_connection") return connect();
  const own = (prepared.args as { readonly timeout: number }).timeout;
  const timeout = Math.min(own, (prepared.timeoutMs ?? Number.POSITIVE_INFINITY) / 1000);
  const deadline = play.run.clock.monotonic() + timeout * 1000;
  for (;;) {
    try {
      return await connect();
    } catch (error) {
      if (!(error instanceof ProvisionError) || play.run.isInterrupted) throw error;
      if (play.run.clock.monotonic() > deadline) {
        throw new ProvisionError({
          code: "host-timeout",
          action: `wait for "${prepared.target.name}"`,
          state: `it cannot be reached after ${timeout} seconds`,
          cause: error,
        });
      }
    }
    await play.run.pause(limits.reconnectPauseMs);
  }
}

function outcomeOf(
  point: TaskPoint,
  prepared: PreparedTask,
  machine: Machine,
  ended: ModuleOutcome,
): TaskOutcome {
  const { failed, skipped, failure, result, steps, writes, diffs } = ended;
  const wouldAct = ended.wouldAct && !prepared.isProbe;
  // async_status tells what its job has changed.
  const changed = ended.changed || result["changed"] === true;
  const { host } = point;
  const { module } = prepared;
  const isSkipped = skipped !== undefined;
  const onlyLooks = module.kind === "host" && module.readOnly === true;
  const shared = machine.answers.machine;
  const isUnsure = prepared.check && (host.isUnsure || shared.isUnsure);
  if (wouldAct) {
    prepared.target.isUnsure = true;
    shared.isUnsure = true;
  }
  const leftOut = leftOutOutcome(prepared, ended);
  if (leftOut !== undefined) return leftOut;
  // A package that check mode did not install may be missing here.
  if (isUnsure && failed && !ended.acted) return unsureFailure(point, prepared, ended);
  // A request that was not sent, a port that was not waited for: a real run would have an answer.
  const isUnanswered =
    isSkipped &&
    isPretending(prepared) &&
    prepared.module.kind === "host" &&
    prepared.module.reads === "world";
  const unsure = isUnanswered || (isUnsure && !wouldAct);
  const base: JsonObject = {
    changed,
    failed,
    ...result,
    ...(isSkipped ? { skipped: true, msg: skipped } : {}),
  };
  const diff = diffs.map(({ path, before, after }) => ({
    before_header: path,
    after_header: path,
    before,
    after,
  }));
  const registered = (prepared.module.kind === "host" && prepared.module.hasOneDiff && diff[0]) || diff;
  const message = skipped ?? (failed ? undefined : messageOf(result));
  return {
    ...emptyOutcome,
    changed,
    failed,
    skipped: isSkipped,
    // A change that only the result foretells (fresh package lists) leaves the host's other answers sure.
    wouldAct: wouldAct || (changed && !failed && isPretending(prepared) && !onlyLooks),
    isForetold: prepared.module.kind === "host" && prepared.module.foretellsResult,
    unsure,
    result: prepared.diff && diff.length > 0 && !("diff" in base) ? { ...base, diff: registered } : base,
    steps,
    writes,
    hasStarted: ended.hasStarted,
    isUnsent: ended.isUnsent,
    effects: learntFacts(result),
    diffs: prepared.diff ? diffs : [],
    message,
    failure,
  };
}

/** What Ansible's check mode leaves out registers what it registers there, and is told with the steps that it would take. */
function leftOutOutcome(prepared: PreparedTask, ended: ModuleOutcome): TaskOutcome | undefined {
  const { module, args, check, isProbe } = prepared;
  // Only commands look before they are left out, for `creates` and `removes`.
  if (!check || module.kind !== "host" || (!ended.wouldAct && module.alwaysActs === true)) return undefined;
  const said = ended.isLeftOut === true ? ended.result : module.leftOut?.(args);
  if (said === undefined) return undefined;
  const skipped = said["skipped"] === true;
  const result = { changed: !skipped, failed: false, ...said };
  const outcome = { ...emptyOutcome, changed: !skipped, skipped, result, steps: ended.steps };
  if (isProbe) return { ...outcome, message: messageOf(said) };
  const told = ended.failed ? { isGuessed: true, message: ended.failure?.message } : {};
  return { ...outcome, ...told, wouldAct: ended.wouldAct, isMadeUp: true };
}

const learntFacts = ({ ansible_facts: facts }: JsonObject): TaskOutcome["effects"] =>
  isJsonObject(facts) ? [{ effect: "add-facts", facts }] : [];

function messageOf(result: JsonObject): string | undefined {
  const { msg } = result;
  return typeof msg === "string" && msg !== "" ? msg : undefined;
}

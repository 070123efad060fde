/** One task on one host: once, or for each item of its loop. */

import { isErrorOf, ProvisionError } from "../../../base/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../base/json.ts";
import type { Loop } from "../../playbook/model.ts";
import { DivisionByZero } from "../../vars/expressions/fault.ts";
import { str } from "../../vars/expressions/text.ts";
import { isTrue } from "../../vars/is-true.ts";
import { itemWithTimes } from "../../vars/keeping-times.ts";
import { dataVariable, type Variable } from "../../vars/variable.ts";
import { VariableSnapshot } from "../../vars/variable-store.ts";
import { withFacts } from "../facts/retry-with-facts.ts";
import type { DoneItem } from "../machine/bulk-steps.ts";
import type { LostSteps } from "../machine/steps-after-lost-reply.ts";
import { keywordValue } from "../scope/keyword-values.ts";
import { itemsUnlessSkipped } from "../scope/loop-items.ts";
import { loopVariables } from "../scope/loop-variables.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { templateSettings } from "../scope/template-settings.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { TaskPoint } from "../state/hosts-at-statement.ts";
import { conditionsOf, keyword } from "../state/statement-context.ts";
import { type CurrentVariables, runItem, variablesWithResult } from "./conditions-and-retries.ts";
import type { HostTask } from "./host-task-types.ts";
import { outcomeOfDefect } from "./outcome-of-defect.ts";
import { outcomeOfError, unsureOutcomeOf } from "./outcome-of-error.ts";
import { BadSource, wordsOf } from "./registered-msg.ts";
import {
  type ItemOutcome,
  loopOutcome,
  skippedOutcome,
  type TaskOutcome,
  unmetCondition,
} from "./task-outcome.ts";
import { noteUnmade, UnmadeReads } from "./unmade-results.ts";

export async function runTaskOnHost(work: HostTask): Promise<TaskOutcome> {
  const { task, sharers } = work;
  // As in Ansible, a loop that fails leaves none of the variables that its items have set.
  const setsInLoop = task.loop !== undefined && ["set_fact", "include_vars"].includes(task.module);
  const setters = setsInLoop ? sharers : [];
  const before = setters.map((host) => ({
    host,
    set: host.setVars.snapshot,
    included: task.module === "include_vars" ? [...host.includeVars] : undefined,
  }));
  for (const { host, set } of before) host.setBeforeLoop = set;
  const outcome = await runToOutcome(work).catch((thrown: unknown) => outcomeOfDefect(work, thrown));
  for (const host of setters) host.setBeforeLoop = undefined;
  for (const { host, set, included } of outcome.failed ? before : []) {
    host.setVars.snapshot = set;
    if (included === undefined) continue;
    host.includeVars.clear();
    for (const [name, variable] of included) host.includeVars.set(name, variable);
  }
  await withFacts(work.play, async () => noteUnmade(work, outcome));
  return outcome;
}

async function runToOutcome(work: HostTask): Promise<TaskOutcome> {
  const { loop } = work.task;
  const reads = new UnmadeReads(work);
  try {
    const running =
      loop === undefined ? runItem(work, () => variablesOf(work), reads) : runLoop(work, loop, reads);
    return toldAsInterrupted(work, await running);
  } catch (error) {
    // The run is over: shells were closed under their work, and whatever they say does not matter.
    if (work.play.run.isInterrupted) return { ...skippedOutcome("interrupted"), message: "interrupted" };
    return reads.ofError(error) ?? outcomeOfError(error);
  }
}

/** What is ended for an interrupt looks as if its time had been over. */
function toldAsInterrupted({ play }: HostTask, outcome: TaskOutcome): TaskOutcome {
  if (!play.run.isInterrupted || !outcome.failed) return outcome;
  const message = "interrupted: the task was stopped on the host";
  const { timedout: _period, ...result } = outcome.result;
  return { ...outcome, failure: { message }, result: { ...result, msg: message } };
}

async function runLoop(work: HostTask, loop: Loop, reads: UnmadeReads): Promise<TaskOutcome> {
  const { play, task } = work;
  const outer: CurrentVariables = () => variablesOf(work);
  const items = await withFacts(play, async () =>
    itemsUnlessSkipped(reads.noting(outer()), loop, conditionsOf(work.around, task)),
  );
  if (items === undefined) return reads.told(skippedOutcome(unmetCondition));
  if (items.length === 0) return reads.told(loopOutcome([]));
  const named = await withFacts(play, async () => outer().named(loop));
  const outcomes: ItemOutcome[] = [];
  const done = new Map<number, DoneItem>();
  const mayBeDone = new Map<number, LostSteps>();
  const bulks = { areOff: false };
  /** As in Ansible, an item sees the result of the last one that ran: so `when` can leave out all that follow. */
  let before: JsonObject | undefined;
  /** And what set_fact has set so far: also for a delegate, or below a parameter of the same name. */
  let set = new VariableSnapshot(new Map(groupsBeforeLoop(work)));
  for (const [index, item] of items.entries()) {
    await play.run.yieldBeforeItem(index);
    // After an interrupt, items that were done ahead of their turn are still told.
    if (play.run.isInterrupted && !done.has(index)) break;
    const { pause } = loop;
    if (index > 0 && pause !== undefined)
      await play.run.pause(Number(await withFacts(play, async () => outer().value(pause))) * 1000);
    const vars = loopVariables(named, items, index);
    const own = new Map(vars);
    if (task.register !== undefined && before !== undefined)
      own.set(task.register, dataVariable(before, "register"));
    const seen = new VariableSnapshot(own, set);
    const currentVariables: CurrentVariables = () => variablesOf(work, seen);
    const progress = { items, index, done, mayBeDone, bulks };
    const ran = await runItem(work, currentVariables, new UnmadeReads(work, reads), progress).catch(
      (error: unknown) => {
        if (play.run.isInterrupted) return skippedOutcome("interrupted");
        const unsure = unsureOutcomeOf(work, error);
        if (unsure === undefined && stopsAllItems(work, error)) throw error;
        return unsure ?? outcomeOfError(error);
      },
    );
    const { label, outcome } = labelled(work, item, currentVariables, toldAsInterrupted(work, ran));
    const wholeItem = loop.label === undefined && typeof item !== "string" ? wholeOf(item, label) : undefined;
    const ended = {
      item,
      withTimes: itemWithTimes(items, index),
      label,
      wholeItem,
      vars: valuesOf(vars),
      outcome,
    };
    outcomes.push(ended);
    if (!outcome.skipped || outcome.isMadeUp === true) before = outcome.result;
    set = set.with(new Map(setBy(outcome)));
    work.onItem(ended);
    if (outcome.unreachable && !(await triesNextItem(work, currentVariables))) break;
    if (await withFacts(play, async () => endsLoop(work, currentVariables, outcome))) break;
  }
  return loopOutcome(outcomes);
}

/** Ansible's inventory grows after the last item, so `when: groups.new is undefined` holds for all of them. */
function groupsBeforeLoop(work: HostTask): readonly (readonly [string, Variable])[] {
  if (!["add_host", "group_by"].includes(work.task.module)) return [];
  const { scope } = variablesOf(work).context;
  return ["groups", "group_names"].flatMap((name) => {
    const variable = scope.lookup(name);
    return variable === undefined ? [] : [[name, variable] as const];
  });
}

/** As before Ansible 2.19: arguments or conditions that cannot be evaluated do; a template file and an argument's `1 / 0` do not. */
function stopsAllItems({ play }: HostTask, error: unknown): boolean {
  if (templateSettings(play)?.release !== undefined) return false;
  if (!(isErrorOf(error, "undefined-variable") || isErrorOf(error, "bad-expression"))) return false;
  const { cause } = error;
  return !(error instanceof BadSource || (cause instanceof DivisionByZero && cause.condition === undefined));
}

/** A delegate that cannot be reached says nothing of the next item's. A host that is lost for the run is not waited for again. */
const triesNextItem = (work: HostTask, variables: CurrentVariables): Promise<boolean> =>
  withFacts(
    work.play,
    async () =>
      keyword(work.around, work.task, "delegateTo") !== undefined ||
      isTrue(keywordValue(work, "ignoreUnreachable", variables()) ?? false),
  );

/** Only for the item's own line: what cannot be read now is judged with the whole loop. */
export function isItemIgnored(point: TaskPoint, { outcome, vars }: ItemOutcome): boolean {
  if (!outcome.failed || outcome.unreachable) return false;
  try {
    return isTrue(keywordValue(point, "ignoreErrors", variablesOf(point).withData(vars)) ?? false);
  } catch (error) {
    if (error instanceof ProvisionError || error instanceof MissingFacts) return false;
    throw error;
  }
}

function setBy(outcome: TaskOutcome): readonly (readonly [string, Variable])[] {
  const [effect] = outcome.effects;
  if (effect?.effect !== "set-facts" || outcome.failed) return [];
  const [target] = outcome.setOn ?? [];
  return Object.keys(effect.facts).flatMap((name) => {
    const variable = target?.setVars.snapshot.get(name);
    return variable === undefined ? [] : [[name, variable] as const];
  });
}

/** loop_control's break_when sees the item's result under the name that the task registers. */
function endsLoop(work: HostTask, currentVariables: CurrentVariables, { result }: TaskOutcome): boolean {
  const { breakWhen = [] } = work.task.loop ?? {};
  return (
    breakWhen.length > 0 &&
    variablesWithResult(work, currentVariables(), result).firstUnmet(breakWhen) === undefined
  );
}

const valuesOf = (vars: ReadonlyMap<string, Variable>): JsonObject =>
  Object.fromEntries([...vars].map(([name, made]) => [name, made.kind === "data" ? made.value : null]));

/** As in Ansible, an item whose label cannot be rendered has failed, whatever it did. */
function labelled(work: HostTask, item: JsonValue, currentVariables: CurrentVariables, outcome: TaskOutcome) {
  const { label } = work.task.loop ?? {};
  if (label === undefined) return { label: labelOf(work, item), outcome };
  const variables = currentVariables();
  try {
    const seeing = outcome.skipped ? variables : variablesWithResult(work, variables, outcome.result);
    const value = seeing.value(label);
    return { label: typeof value === "object" ? str(value) : String(value), outcome };
  } catch (error) {
    if (!(error instanceof ProvisionError || error instanceof MissingFacts)) throw error;
    const isOpen = error instanceof MissingFacts || unsureOutcomeOf(work, error) !== undefined;
    if (isOpen || outcome.failed) return { label: labelOf(work, item), outcome };
    const msg = `Failed to template loop_control.label: ${wordsOf(error) ?? error.message}`;
    const failure = { message: error.message, error };
    const result = { ...outcome.result, failed: true, msg };
    // Where failed_when has spoken, only the result tells of it.
    const verdict = "failed_when_result" in result ? {} : { failed: true, failure };
    return { label: labelOf(work, item), outcome: { ...outcome, ...verdict, result } };
  }
}

function wholeOf(item: JsonValue, label: string): string | undefined {
  const whole = str(item);
  return whole === label ? undefined : whole;
}

/** Text is shown as it is, an object by a member that names it, or in short. */
function labelOf({ play }: HostTask, item: JsonValue): string {
  if (typeof item === "string") return item;
  if (!isJsonObject(item)) return JSON.stringify(item);
  const named = ["name", "key", "path", "dest", "src"]
    .map((key) => item[key])
    .find((each) => typeof each === "string");
  if (typeof named === "string") return named;
  const whole = JSON.stringify(item);
  // A secret that is cut would not be known afterwards.
  return (play.run.request.mask?.hide(whole) ?? whole).slice(0, 60);
}

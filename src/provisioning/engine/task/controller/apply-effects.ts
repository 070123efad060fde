/**
 * Applies a task's effects on the run itself: setting variables, adding hosts, groups or facts, pausing, and showing
 * text.
 */

import { isDeepStrictEqual } from "node:util";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../../base/data/json.ts";
import { ProvisionError } from "../../../../base/errors/errors.ts";
import type { Inventory } from "../../../inventory/inventory.ts";
import { isImplicitLocalhost } from "../../../inventory/match-pattern.ts";
import { pluginVariables } from "../../../inventory/plugin-variables.ts";
import { validGroupName } from "../../../inventory/valid-group-name.ts";
import type { Effect } from "../../../module-kit/effect.ts";
import type { MapNode, SourceNode } from "../../../parsing/node.ts";
import { sourceNodeToPlainData } from "../../../parsing/to-plain.ts";
import { isProtectedVariable } from "../../../python-compat/protected-variables.ts";
import { formatPythonTime } from "../../../python-compat/python-time.ts";
import { renderNestedBracesInFacts } from "../../../vars/inner-braces.ts";
import { isTrue } from "../../../vars/is-true.ts";
import { mergedVariable, mergeVariablesInto } from "../../../vars/merge-maps.ts";
import { addHostVariable, setFactVariable } from "../../../vars/preserve-dates.ts";
import { dataVariable, type Variable } from "../../../vars/variable.ts";
import { gatherForTask, markFactsGathered } from "../../facts/gather-facts.ts";
import { taskTimeoutMessage } from "../../machine/task-deadline.ts";
import { keywordValue, timeoutMsOf } from "../../scope/keyword-values.ts";
import { readPlayVarsFiles } from "../../scope/read-vars-files.ts";
import type { TaskVariables } from "../../scope/task-variables.ts";
import { withFactPrefix } from "../../state/fact-names.ts";
import { growInventory, type InventoryAddition } from "../../state/grow-inventory.ts";
import type { HostState } from "../../state/host-state.ts";
import type { RunState } from "../../state/run-state.ts";
import { innermostKeyword } from "../../state/statement-context.ts";
import type { HostTask } from "../host-task-types.ts";
import { timeoutResult, withGatheredFacts } from "../on-machine/async-jobs.ts";
import { skippedOutcome, type TaskOutcome } from "../outcomes/task-outcome.ts";
import { loadVarsFiles } from "./include-vars.ts";

const belowVerbosity: TaskOutcome = {
  ...skippedOutcome("Verbosity threshold not met."),
  // Ansible's `debug` registers the reason under `skipped_reason`, not `skip_reason`.
  result: { changed: false, failed: false, skipped: true, skipped_reason: "Verbosity threshold not met." },
};

const resultProducingEffects: ReadonlySet<Effect["effect"]> = new Set([
  "load-vars",
  "take-vars",
  "gather-facts",
  "add-facts",
  "pause",
]);

/**
 * Tests whether an effect must be applied before `changed_when` and `failed_when`. Such an effect produces variables,
 * facts or user input that they may read, or skips the task.
 */
export const isEffectNeededByResultConditions = ({ play }: HostTask, effect: Effect): boolean =>
  resultProducingEffects.has(effect.effect) ||
  (effect.effect === "show" && effect.verbosity > play.run.request.verbosity);

export const changesInventory = (effect: Effect) =>
  effect.effect === "add-host" || effect.effect === "group-by";

/**
 * Sets `changed` by predicting whether the inventory will change. `changed_when` and `failed_when` need the value in
 * advance, because the inventory is updated only if the task still succeeds after they are evaluated.
 */
export function withPredictedInventoryChange(
  { play, host, task }: HostTask,
  outcome: TaskOutcome,
): TaskOutcome {
  if (task.changedWhen === undefined && task.failedWhen === undefined) return outcome;
  const { inventory } = play.run;
  const [effect] = outcome.effects;
  if (effect === undefined || !changesInventory(effect)) return outcome;
  const changed =
    effect.effect === "add-host"
      ? addsSomething(inventory, effect)
      : growInventory(inventory, groupingOf(inventory, host, effect)) !== inventory;
  return { ...outcome, result: { ...outcome.result, changed }, changed };
}

/** Applies the outcome's effects. `variables` are the task's own, including its loop item. */
export async function applyEffects(
  work: HostTask,
  outcome: TaskOutcome,
  variables: TaskVariables,
): Promise<TaskOutcome> {
  let current = outcome;
  for (const effect of outcome.effects) {
    current = await applyEffect(work, variables, effect, current);
    if (resultProducingEffects.has(effect.effect)) work.play.run.variablesEpoch++;
  }
  return current;
}

async function applyEffect(
  work: HostTask,
  variables: TaskVariables,
  effect: Effect,
  outcome: TaskOutcome,
): Promise<TaskOutcome> {
  const { play, host } = work;
  const targets = targetsOf(work, outcome, variables);
  switch (effect.effect) {
    case "set-facts": {
      const written = work.task.args.map;
      const facts = renderNestedBracesInFacts(effect.facts, written, (node) => textIfAny(node, variables));
      for (const target of targets) setFacts(target, { ...effect, facts }, written);
      return { ...outcome, setOn: targets };
    }
    case "add-facts":
      for (const name of outcome.noLog ? [] : Object.keys(effect.facts).filter(isProtectedVariable))
        play.run.warnOnce(
          `the fact ${name} is not set as a variable: hosts are not allowed to override it`,
          work.task.span,
        );
      for (const target of targets) target.addModuleFacts(effect.facts);
      return outcome;
    case "load-vars":
      return loadVarsFiles(work, targets, effect, outcome);
    case "take-vars": {
      const vars = pluginVariables(effect, "include_vars", work.task.span.file);
      for (const target of targets)
        mergeVariablesInto(target.includeVars, vars, play.run.inventory.mergesMaps);
      return outcome;
    }
    case "add-host": {
      const changed = addsSomething(play.run.inventory, effect);
      addHost(play.run, effect, work.task.args.map);
      return { ...outcome, changed, result: { ...outcome.result, changed } };
    }
    case "group-by": {
      const changed = play.run.growInventory(groupingOf(play.run.inventory, host, effect));
      return { ...outcome, changed: outcome.changed || changed, result: { ...outcome.result, changed } };
    }
    case "gather-facts":
      return gather(work, variables, effect, outcome);
    case "pause":
      return pause(work, effect, outcome);
    case "show":
      if (effect.verbosity <= play.run.request.verbosity) {
        if (!outcome.noLog) play.run.emit({ type: "show", host: host.name, text: effect.text });
        return outcome;
      }
      return belowVerbosity;
    case "meta":
      return outcome;
  }
}

function textIfAny(node: SourceNode, variables: TaskVariables): string | undefined {
  try {
    return variables.text(node);
  } catch (error) {
    if (error instanceof ProvisionError) return undefined;
    throw error;
  }
}

type AddHost = Extract<Effect, { effect: "add-host" }>;

const normalizedGroupNames = (
  { validGroupNames }: Inventory,
  groups: readonly string[],
): readonly string[] => (validGroupNames ? groups.map(validGroupName) : groups);

function addsSomething(inventory: Inventory, { name, groups, vars }: AddHost): boolean {
  const { hosts, groups: known } = inventory;
  const isKnown =
    hosts.has(name) &&
    normalizedGroupNames(inventory, groups).every((group) => known.get(group)?.hosts.includes(name));
  const plain = (variable: Variable | undefined): JsonValue | undefined =>
    variable?.kind === "template" ? sourceNodeToPlainData(variable.node) : variable?.value;
  const changes = ([key, value]: [string, JsonValue]): boolean => {
    const before = hosts.get(name)?.vars.get(key);
    const after =
      before && inventory.mergesMaps
        ? plain(mergedVariable([dataVariable(value, "add_host"), before]))
        : value;
    return !isDeepStrictEqual(plain(before), after);
  };
  return !isKnown || Object.entries(vars).some(changes);
}

function addHost(run: RunState, { name, groups, vars }: AddHost, written: MapNode): void {
  const variables = Object.entries(vars).map(([key, value]): [string, Variable] => [
    key,
    addHostVariable(value, key, written),
  ]);
  run.growInventory({ name, groups: normalizedGroupNames(run.inventory, groups), vars: new Map(variables) });
}

function groupingOf(
  inventory: Inventory,
  { name }: HostState,
  { key, parents }: Extract<Effect, { effect: "group-by" }>,
): InventoryAddition {
  const above = normalizedGroupNames(inventory, parents).filter((parent) => parent !== "all");
  const isImplicit = isImplicitLocalhost(name, inventory);
  const groups = normalizedGroupNames(inventory, [key]);
  return { name, isKnown: true, isImplicit, groups, parents: above, vars: new Map() };
}

/** Returns the hosts that receive a task's facts: the delegate with `delegate_facts`, and all hosts with `run_once`. */
function targetsOf(
  work: HostTask,
  { delegatedTo }: TaskOutcome,
  variables: TaskVariables,
): readonly HostState[] {
  const { play, host, task, around, sharers } = work;
  const delegates = innermostKeyword(around, task, "delegateTo") !== undefined;
  if (!delegates || !isTrue(keywordValue(work, "delegateFacts", variables) ?? false)) return sharers;
  // `delegatedTo` is unset if a host delegates to itself.
  return [delegatedTo === undefined ? host : play.run.hostMeant(delegatedTo)];
}

function setFacts(
  host: HostState,
  { facts, cacheable }: Extract<Effect, { effect: "set-facts" }>,
  written: MapNode,
): void {
  for (const [name, value] of Object.entries(facts))
    host.setVars.set(name, setFactVariable(value, name, written));
  if (cacheable) host.keepFacts(facts);
}

async function gather(
  work: HostTask,
  variables: TaskVariables,
  effect: Extract<Effect, { effect: "gather-facts" }>,
  outcome: TaskOutcome,
): Promise<TaskOutcome> {
  const { play, host } = work;
  const source = outcome.delegatedTo === undefined ? host : play.run.hostMeant(outcome.delegatedTo);
  const taskMs = timeoutMsOf(work, variables);
  const facts = await gatherForTask(work, variables, source, { ...effect, taskMs });
  if (facts === undefined) {
    const result = { changed: false, failed: true, ...timeoutResult(work.task.action, (taskMs ?? 0) / 1000) };
    return { ...outcome, failed: true, failure: { message: taskTimeoutMessage }, result };
  }
  for (const target of targetsOf(work, outcome, variables)) {
    target.facts = { ...(target.facts ?? {}), ...facts };
    const fresh = withFactPrefix(facts);
    target.moduleFacts = Object.fromEntries(
      Object.entries(target.moduleFacts).filter(([name]) => !Object.hasOwn(fresh, name)),
    );
    if (effect.filter.length === 0) markFactsGathered(target, effect.subset);
    if (play.lackVarsFiles.has(target)) readPlayVarsFiles(play, target, true);
  }
  const known = outcome.result["ansible_facts"];
  return {
    ...outcome,
    result: withGatheredFacts(play, outcome.result, {
      ...(isJsonObject(known) ? known : {}),
      ...withFactPrefix(facts),
    }),
  };
}

async function pause(
  work: HostTask,
  effect: Extract<Effect, { effect: "pause" }>,
  outcome: TaskOutcome,
): Promise<TaskOutcome> {
  const { run } = work.play;
  const startedAtMs = run.clock.now();
  const wait = async (): Promise<string> => {
    const { seconds } = effect;
    if (seconds !== null) {
      if (effect.prompt !== "") run.emit({ type: "show", host: work.host.name, text: effect.prompt });
      const timed = (cut?: AbortSignal): Promise<void> => run.pause(seconds * 1000, cut);
      // Watch the terminal during the pause only with the linear strategy. With other strategies, another host may need
      // the terminal meanwhile.
      const watch = work.play.strategy === "linear" ? run.request.watchPause : undefined;
      await (watch?.(timed) ?? timed());
      run.signal.throwIfAborted();
      return "";
    }
    if (run.request.prompt === undefined) {
      // Secrets are masked in the messages below, so also show the prompt: it may be the only place that displays a new
      // password.
      if (run.request.mask?.foundIn(effect.prompt).length)
        run.emit({ type: "show", host: work.host.name, text: effect.prompt });
      // A playbook that registers the answer can see that it is empty. Any other prompt asks for confirmation.
      if (work.task.register === undefined && run.request.isConfirmed !== true && !run.request.check)
        throw new ProvisionError({
          code: "no-terminal",
          action: `ask "${effect.prompt || "Press Enter"}"`,
          state: "there is no terminal",
          fix: "add --yes to continue without an answer",
        });
      run.warn(`cannot show the prompt "${effect.prompt || "Press Enter"}" without a terminal: continuing`);
      return "";
    }
    return run.ask(effect.prompt === "" ? "Press Enter to continue: " : `${effect.prompt}: `, !effect.echo);
  };
  const shared = run.pauses.get(work.task) ?? wait();
  run.pauses.set(work.task, shared);
  const answer = await shared;
  // The next item or attempt gets its own pause.
  run.pauses.delete(work.task);
  run.machines.expire();
  const timing = pauseResult(startedAtMs, run.clock.now(), effect.unit);
  return { ...outcome, result: { ...outcome.result, ...timing, user_input: answer } };
}

function pauseResult(startedAtMs: number, endedAtMs: number, unit: "seconds" | "minutes"): JsonObject {
  const seconds = (endedAtMs - startedAtMs) / 1000;
  const length = (unit === "minutes" ? seconds / 60 : seconds).toFixed(2).replace(/(\.\d)0$/, "$1");
  const start = formatPythonTime(startedAtMs);
  const stop = formatPythonTime(endedAtMs);
  const stdout = `Paused for ${length} ${unit}`;
  return { start, stop, delta: Math.trunc(seconds), rc: 0, stdout, stderr: "" };
}

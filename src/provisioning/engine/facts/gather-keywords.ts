/** gather_subset, gather_timeout and fact_path of a play, and the user who gathers, for facts that no task gathers. */

import { ProvisionError } from "../../../base/errors.ts";
import type { JsonObject, JsonValue } from "../../../base/json.ts";
import { allWanted, leftOutBy } from "../../host/fact-subsets.ts";
import type { Play } from "../../playbook/model.ts";
import { nodeAt } from "../../playbook/read-values.ts";
import type { SourceNode } from "../../source/node.ts";
import { omitPlaceholder } from "../../vars/expressions/omit-placeholder.ts";
import { limits } from "../api/run-limits.ts";
import { type ActingUser, actingAsLogin, actingUserOf } from "../machine/acting-user.ts";
import { becomeOf } from "../scope/become.ts";
import { connectionOf } from "../scope/connection-plan.ts";
import { leavesPythonOpen } from "../scope/default-connection-variables.ts";
import { environmentBeforeFacts } from "../scope/environment.ts";
import { timeoutMsOf } from "../scope/keyword-values.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import { hostVariables } from "../scope/variable-layers.ts";
import type { HostState, PlayFacts } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import { covers, namedPython, refuseUnknown, shorterOf } from "./gather-facts.ts";

export function readGatherKeywords(state: PlayState, batch: readonly HostState[]): void {
  const { play, run } = state;
  const {
    gatherSubset = setupDefault(play, "gather_subset"),
    gatherTimeout = setupDefault(play, "gather_timeout"),
    factPath = setupDefault(play, "fact_path"),
  } = play;
  const { gatherDefaults = {}, isOwnPlay } = run.request;
  const isOwn = isOwnPlay?.(state) === true;
  const usual = isOwn ? { ...gatherDefaults, subset: "" } : gatherDefaults;
  // All is read before a host's facts are marked as old: the keywords of the next host may name them.
  const wishes = batch.map((host) => {
    const variables = hostVariables(state, host);
    const named = namesIn(gatherSubset === undefined ? (usual.subset ?? "") : variables.value(gatherSubset));
    refuseUnknown(named, gatherSubset?.span);
    const subset = withEarlier(named, host);
    const seconds = Number(gatherTimeout === undefined ? usual.timeout : variables.value(gatherTimeout));
    const request: PlayFacts = {
      subset,
      filter: filterOf(play, host, variables),
      actingUser: gathererOf(state, host, variables),
      timeoutMs: shorterOf(seconds > 0 ? seconds * 1000 : undefined, playTimeoutMs(state, host, variables)),
      python: namedPython({ play: state, host, around: state.around, task: undefined }, variables),
      factPath: factPath === undefined ? usual.factPath : variables.text(factPath),
    };
    return { host, request, looksForPython: leavesPythonOpen(variables.context.scope) };
  });
  for (const { host, request, looksForPython } of wishes) {
    const { subset } = request;
    const hasGathered = host.playFacts !== undefined && covers(host.factKinds, subset);
    if (run.request.gathersOnce === true && hasGathered) continue;
    const isElsewhere = host.playFacts?.factPath !== request.factPath;
    const wasFiltered = host.playFacts?.filter !== undefined;
    host.playFacts = request;
    host.looksForPython ||= looksForPython;
    const isByAnother = host.factsBy !== request.actingUser.key;
    if (isByAnother) host.facts = withoutUser(host.facts, subset);
    // Facts that an earlier play did not ask for, or asked as another user, are gathered when they are touched.
    // So are those that may have changed since.
    const { epoch, atMs } = host.factsOf;
    // For a playbook of others that is any: it may read the clock, or what was done by way of another host.
    const isOld =
      !isOwn ||
      run.machines.epochOf(host.name) !== epoch ||
      run.clock.monotonic() - atMs > limits.steadyAnswerAgeMs;
    const hasLearnt = host.yieldLearntFacts();
    if (isByAnother || isElsewhere || wasFiltered || isOld || hasLearnt || !covers(host.factKinds, subset))
      host.factKinds = undefined;
  }
}

/** Facts that an earlier play wanted and never touched would be there in Ansible, also for a play that wants fewer. */
function withEarlier(subset: readonly string[], host: HostState): readonly string[] {
  const earlier = host.gathersOnDemand ? host.playFacts?.subset : undefined;
  const own = allWanted(subset);
  if (earlier === undefined || covers(host.factKinds, earlier) || covers(own, earlier)) return subset;
  return covers(allWanted(earlier), subset) ? earlier : ["!min", ...new Set([...allWanted(earlier), ...own])];
}

/** A filter takes away nothing that the host has, or that an earlier play wanted and never touched. */
function filterOf(play: Play, host: HostState, variables: TaskVariables): readonly string[] | undefined {
  const node = setupDefault(play, "filter");
  const isFirst = host.playFacts === undefined && host.facts === undefined;
  const earlier = isFirst ? [] : host.playFacts?.filter;
  if (node === undefined || earlier === undefined) return undefined;
  const own = namesIn(variables.value(node)).filter((pattern) => pattern !== omitPlaceholder);
  return own.length === 0 || own.includes("*") ? undefined : [...earlier, ...own];
}

/** The play's module_defaults for setup count for the facts that it gathers by itself, too. */
const setupDefault = ({ moduleDefaults }: Play, argument: string): SourceNode | undefined =>
  moduleDefaults?.entries
    .filter(({ key }) => /^(ansible\.(builtin|legacy)\.)?(setup|gather_facts)$/.test(String(key.value)))
    .flatMap(({ value }) => (value.kind === "map" ? (nodeAt(value, argument) ?? []) : []))
    .at(-1);

const ofUser = /^(user_\w+|(real|effective)_(user|group)_id|env)$/;

function withoutUser(facts: JsonObject | undefined, subset: readonly string[]): JsonObject | undefined {
  const stays = leftOutBy(subset);
  return (
    facts && Object.fromEntries(Object.entries(facts).filter(([name]) => !ofUser.test(name) || stays(name)))
  );
}

function gathererOf(play: PlayState, host: HostState, variables: TaskVariables): ActingUser {
  const point = { play, host, around: play.around, task: undefined };
  try {
    const become = becomeOf(point, variables);
    const { user } = connectionOf(point, variables);
    const isNeedless = become?.user === user && become?.isAlsoForSelf !== true;
    return actingUserOf(isNeedless ? null : become, environmentBeforeFacts(point, variables));
  } catch (error) {
    // This is no error yet: the first task that becomes this user tells what is wrong.
    if (error instanceof ProvisionError || error instanceof MissingFacts) return actingAsLogin;
    throw error;
  }
}

function playTimeoutMs(play: PlayState, host: HostState, variables: TaskVariables): number | undefined {
  try {
    return timeoutMsOf({ play, host, around: play.around, task: undefined }, variables);
  } catch (error) {
    // It may name what only a task sets. If not, the first task tells what is wrong.
    if (error instanceof ProvisionError || error instanceof MissingFacts) return undefined;
    throw error;
  }
}

export const namesIn = (value: JsonValue): readonly string[] =>
  (Array.isArray(value) ? value.map(String) : String(value ?? "").split(","))
    .map((name) => name.trim())
    .filter((name) => name !== "");

/**
 * Runs a play: splits its hosts into batches, and takes each batch through `pre_tasks`, `roles`, `tasks` and
 * `post_tasks`.
 */

import pLimit from "p-limit";
import { ErrorCollector, ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { forEachConcurrently } from "../../../base/time/for-each-concurrently.ts";
import { matchPattern } from "../../inventory/match-pattern.ts";
import { sourceNodeToPlainData } from "../../parsing/to-plain.ts";
import type { Play } from "../../playbook/model.ts";
import { withoutCollectionPrefix } from "../../playbook/read-values.ts";
import { gatheringRecapStatuses } from "../facts/count-gathering.ts";
import { retryWithFacts } from "../facts/retry-with-facts.ts";
import { gathersFacts, wantsFacts } from "../facts/wants-facts.ts";
import { handlersOf } from "../handlers/play-handlers.ts";
import { refreshPluginVariables } from "../scope/inventory-variables.ts";
import { playBeforeHosts, variablesOfPlay } from "../scope/play-scope.ts";
import { readPlayVarsFiles } from "../scope/read-vars-files.ts";
import { checkTags } from "../scope/render-and-select-tags.ts";
import { hostVariables } from "../scope/variable-layers.ts";
import { PendingHandlers } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import { importedRolesOf } from "../state/imported-role-vars.ts";
import { type PlayState, startPlayState } from "../state/play-state.ts";
import type { RunState } from "../state/run-state.ts";
import { playStatementContext } from "../state/statement-context.ts";
import { askVarsPrompt } from "./ask-vars-prompt.ts";
import { applyFailureLimits } from "./failure-limits.ts";
import { contactAll, waitForContacts } from "./first-contact.ts";
import { modulesOf } from "./modules-in-use.ts";
import { runFactModules } from "./run-fact-modules.ts";
import { runSections, type Section, sectionsOf, upcomingStatementsOfSections } from "./run-sections.ts";
import { batchesOf } from "./serial-batches.ts";

export interface PlaybookPlay {
  readonly play: Play;
  readonly playbookFile: string;
}

/** Runs the play. Returns the reason if the whole run must stop. */
export async function runPlay(
  run: RunState,
  { play, playbookFile }: PlaybookPlay,
): Promise<string | undefined> {
  const startedAt = run.clock.monotonic();
  refreshPluginVariables(run);
  // If `hosts` is a template, prompt first, because it may use a prompted variable. Otherwise prompt after selecting
  // the hosts, so that a play without hosts shows no prompts.
  const promptsFirst =
    play.varsPrompt.length > 0 && JSON.stringify(sourceNodeToPlainData(play.hosts)).includes("{{");
  const early = promptsFirst ? await askVarsPrompt(playBeforeHosts(run, play)) : undefined;
  const allHosts = await retryWithFacts(playBeforeHosts(run, play), async () =>
    hostsOfPlay(run, play, early),
  );
  const hosts = allHosts.filter(({ isLost }) => !isLost);
  const [first] = hosts;
  if (allHosts.length === 0)
    run.emit({ type: "play-skipped", play: renderedPlayName(playBeforeHosts(run, play, early)) });
  if (first === undefined) return undefined;
  const playVars = early ?? (await askVarsPrompt(playBeforeHosts(run, play)));
  const start = {
    run,
    play,
    playbookFile,
    batch: hosts,
    allHosts,
    around: playStatementContext(play),
    playVars,
  };
  const whole = startPlayState(start);
  // `serial` may use a variable from a role or from `vars_files`.
  if (play.serial !== undefined) loadPlayVariables(whole, [first]);
  const batches = await retryWithFacts(whole, async () => batchesOf(whole, first, allHosts));
  const title = renderedPlayName(playBeforeHosts(run, play, playVars));
  for (const [index, places] of batches.entries()) {
    const batch = places.filter(({ isLost }) => !isLost);
    if (batch.length === 0) continue;
    const state = startPlayState({ ...start, batch, emptyPlaces: places.length - batch.length });
    run.emit({
      type: "play-start",
      play: title,
      hosts: batch.map(({ name }) => name),
      ...(batches.length > 1 ? { batch: `${index + 1} of ${batches.length}` } : {}),
    });
    const stopped = await runBatch(state, batches.length);
    if (stopped !== undefined) return stopped;
    if (run.isInterrupted || state.isEnded) break;
  }
  run.emit({ type: "play-end", play: title, elapsedMs: run.clock.monotonic() - startedAt });
  return undefined;
}

/** Renders the play's name. A name that cannot be rendered without a host is returned as written. */
export function renderedPlayName(state: PlayState): string {
  const { name, span } = state.play;
  const render = () => variablesOfPlay(state).text({ kind: "scalar", value: name, span });
  return (name.includes("hostvars") ? undefined : new ErrorCollector().attempt(render)) ?? name;
}

export function hostPatternOf(state: PlayState): unknown {
  try {
    return variablesOfPlay(state).value(state.play.hosts);
  } catch (error) {
    // Ansible treats this as a parse error, and the exit code must match.
    const isUndefined = error instanceof ProvisionError && error.code === "undefined-variable";
    throw isUndefined ? new ProvisionError({ ...error, code: "bad-play" }) : error;
  }
}

/** Returns the play's hosts within --limit, in order. Includes hosts that failed in an earlier play. */
export function hostsOfPlay(
  run: RunState,
  play: Play,
  answers?: PlayState["playVars"],
): readonly HostState[] {
  const before = playBeforeHosts(run, play, answers);
  const pattern = hostPatternOf(before);
  const patterns = [pattern].flat().map((each) => String(each ?? ""));
  const action = `select the hosts for play "${play.name}"`;
  // `matchPattern` would treat an empty list as all hosts, the starting set for patterns such as `!web`.
  if (patterns.length === 0) return [];
  if (patterns.every((each) => each.trim() === "")) {
    throw new ProvisionError({
      code: "bad-play",
      action,
      state: '"hosts" is empty',
      span: play.hosts.span,
      fix: 'specify hosts, groups or "all"; use an empty list to select no hosts',
    });
  }
  // Bundled plays name optional groups, so a missing group is fine unless the pattern excludes hosts.
  const mayLack = () => run.request.isOwnPlay?.(before) === true && !patterns.join().includes("!");
  const names = matchPattern(patterns, run.inventory, {
    onUnmatched: (unmatched) => run.passOver(unmatched, mayLack()),
    span: play.hosts.span,
    action,
    cwd: run.request.environment.cwd,
  });
  return [...new Set(run.limited(names).map((name) => run.hostNamed(name)))];
}

function loadPlayVariables(state: PlayState, hosts: readonly HostState[]): void {
  state.publicRoles.push(...state.play.roles, ...importedRolesOf(state.play));
  for (const host of hosts) readPlayVarsFiles(state, host, true);
}

async function runBatch(state: PlayState, batches: number): Promise<string | undefined> {
  const { batch, play } = state;
  for (const host of batch) {
    host.stop = undefined;
    host.missed = [];
    host.notified.clear();
    host.pendingHandlers = new PendingHandlers();
  }
  state.handlers = handlersOf(state);
  loadPlayVariables(state, batch);
  state.strategy = await retryWithFacts(state, async () => strategyOf(state));
  state.run.startAtAndStep.beginBatch(state.strategy === "linear" ? [] : batch);
  const sections = sectionsOf(state);
  for (const { statements, around } of sections) checkTags(state, around, statements);
  const gathers = await retryWithFacts(state, async () => gathersFacts(state));
  const counts = gathers ? gatheringRecapStatuses(state) : undefined;
  const gathering = gathers ? batch.filter((host) => counts?.get(host) !== "skipped") : [];
  const wants = await retryWithFacts(state, async () => wantsFacts(state, gathering));
  // Load the modules from disk while connecting to the hosts.
  const hasModules = state.run.loadModules(modulesOf(play));
  const start = { wantsFacts: wants, upcoming: upcomingStatementsOfSections(sections), hasModules };
  const contacts = contactAll(state, start);
  const [late] = await Promise.all([
    waitForContacts(state, contacts),
    hasModules,
    state.run.request.admission,
  ]);
  const runHosts = byStrategy(state, sections);
  const startedAtMs = state.run.clock.monotonic();
  const groups = [batch.filter((host) => !late.has(host)), ...[...late].map((host) => [host])];
  await forEachConcurrently(groups.length, groups, async (hosts) => {
    await Promise.all(hosts.map((host) => contacts.get(host)));
    await applyFailureLimits(state, undefined, { hosts, around: state.around });
    const reached = hosts.flatMap((host) => {
      const status = counts?.get(host);
      return status !== undefined && host.isActive && (status === "skipped" || host.gathersOnDemand)
        ? [{ host, status }]
        : [];
    });
    for (const { host, status } of reached) state.run.emit({ type: "gathering", host: host.name, status });
    // If fact modules run, the recap counts them instead of the implicit gathering.
    const byModules = gathers ? await runFactModules(state, hosts) : [];
    for (const host of hosts.filter((each) => state.lackVarsFiles.has(each))) {
      if (host.isActive && host.gathersOnDemand)
        await retryWithFacts(state, async () => readPlayVarsFiles(state, host, false));
    }
    await runHosts(hosts);
    for (const { host, status } of reached)
      if (!byModules.includes(host) && !state.run.startAtAndStep.isBeforeStart(host)) host.count(status);
  });
  // Without lockstep, the end of the batch is the first point at which hosts can rely on each other's changes.
  if (state.strategy !== "linear" && state.run.machines.changedSince(startedAtMs).length > 0)
    state.run.machines.expireBefore(state.run.clock.monotonic());
  return endOfBatch(state, batches);
}

function endOfBatch(state: PlayState, batches: number): string | undefined {
  const { batch, emptyPlaces = 0 } = state;
  // A failed host stays failed, even if a later `end_host` or `end_play` in an `always` section replaced its stop
  // reason.
  const lost = batch.filter(
    ({ stop, name }) => stop !== undefined && (stop.why !== "ended" || state.run.failures.has(name)),
  );
  for (const host of lost) host.isLost = true;
  if (state.halted?.how === "fatal" && state.run.request.fatalIsFailure === true)
    state.run.exitCode ??= exitCodes.hostFailed;
  const how = state.halted?.how ?? (state.hasFailedForAll === true ? "fatal" : undefined);
  if (how !== undefined) state.run.emit({ type: "play-halted", how });
  if (state.halted !== undefined) return `Stopped: ${state.halted.reason}.`;
  if (lost.length === batch.length + emptyPlaces) {
    return batches > 1 ? "Stopped: every host of the batch failed." : "";
  }
  return undefined;
}

function byStrategy(
  state: PlayState,
  sections: readonly Section[],
): (hosts: readonly HostState[]) => Promise<void> {
  const { batch, run, strategy } = state;
  if (strategy === "linear") {
    return (hosts) => {
      state.inStep = hosts;
      return runSections(state, sections, hosts);
    };
  }
  // Hosts that start late share this limit with the others.
  const gate = pLimit(Math.max(1, strategy === "free" ? batch.length : run.request.forks));
  return (hosts) =>
    forEachConcurrently(hosts.length, hosts, (host) => gate(runSections, state, sections, [host]));
}

function strategyOf(state: PlayState): PlayState["strategy"] {
  const { play, batch, run } = state;
  const [first] = batch;
  // Plays with bundled roles ignore the configured default strategy. If hosts proceeded independently, they would all
  // restart their services at once, despite `rolling`.
  const defaultStrategy = run.request.isOwnPlay?.(state) ? undefined : run.request.strategy;
  const strategy =
    play.strategy === undefined || first === undefined
      ? (defaultStrategy ?? "linear")
      : hostVariables(state, first).text(play.strategy);
  // Mitogen's strategies order tasks like the standard ones. They differ only in how tasks are sent.
  const bare = withoutCollectionPrefix(strategy);
  if (bare === "debug" || /mitogen_(?:linear|free|host_pinned)$/.test(strategy)) {
    const instead = bare === "debug" ? "linear, without a debugger" : bare;
    run.warnOnce(`strategy plugins are not supported: "${strategy}" runs as ${instead}`, play.strategy?.span);
  }
  switch (bare) {
    case "linear":
    case "debug":
      return "linear";
    case "free":
      return "free";
    case "host_pinned":
      return "host_pinned";
    default:
      throw new ProvisionError({
        code: "bad-argument",
        action: `read "strategy" of play "${play.name}"`,
        state: `unsupported strategy "${strategy}"`,
        span: play.strategy?.span,
        why: "strategy must be linear, free or host_pinned",
      });
  }
}

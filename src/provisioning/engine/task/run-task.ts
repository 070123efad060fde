/**
 * Runs one task on all its hosts, as many at once as `forks` and `throttle` allow. It finishes on all of them before
 * `runTask` returns (rule: lockstep).
 */

import pLimit, { type LimitFunction } from "p-limit";
import type { JsonObject } from "../../../base/data/json.ts";
import { fileAndLine, ProvisionError } from "../../../base/errors/errors.ts";
import { forEachConcurrently } from "../../../base/time/for-each-concurrently.ts";
import type { Task } from "../../playbook/model.ts";
import { isTrue } from "../../vars/is-true.ts";
import { registeredLoopVariable } from "../../vars/preserve-dates.ts";
import type { TaskStatus } from "../api/events.ts";
import { retryWithFacts } from "../facts/retry-with-facts.ts";
import {
  abandonPendingHandlerOnRenderError,
  abandonPendingOnFailure,
  isRenderError,
  recordPendingProgress,
} from "../handlers/pending-only.ts";
import { isNeverChanged, notify, recordNotifierRan, recordUnusedNotify } from "../handlers/resolve-notify.ts";
import { evaluateIntegerKeyword, keywordValue } from "../scope/keyword-values.ts";
import { isSelectedByTags } from "../scope/render-and-select-tags.ts";
import { taskTitle } from "../scope/task-titles.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import { haltPlay } from "../state/halt-play.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayPosition } from "../state/play-position.ts";
import type { PlayState } from "../state/play-state.ts";
import { markRoleRun } from "../state/role-progress.ts";
import { innermostKeyword, keywordSettingsInnermostFirst } from "../state/statement-context.ts";
import { emitMetaEvents, isPlayWideMetaAction, type MetaRequest } from "./controller/meta-requests.ts";
import { failedTaskOf } from "./outcomes/failed-task-variable.ts";
import { censored, hasNoLog, mayHaveNoLog } from "./outcomes/no-log.ts";
import { fieldsShown, type ItemOutcome, skippedOutcome, type TaskOutcome } from "./outcomes/task-outcome.ts";
import { expireResultsAfterTask } from "./prefetch/cross-host-invalidation.ts";
import { isItemIgnored, runTaskOnHost } from "./run-task-on-host.ts";
import { type RunOnceMode, runsOnce } from "./runs-once.ts";

/** These modules run once for all hosts, and only the first host gets their result. */
const onFirstHost: ReadonlySet<string> = new Set(["add_host", "pause"]);

export function isForFirstHost({ run, inStep }: PlayState, task: Task): boolean {
  const module = run.moduleIfLoaded(task.module);
  const isDeclared = inStep !== undefined && module?.kind === "controller" && module.isForFirstHost === true;
  return isDeclared || onFirstHost.has(task.module) || isPlayWideMetaAction(task);
}

/** Runs the task and returns the `meta` actions that hosts reached. */
export async function runTask(
  play: PlayState,
  task: Task,
  point: PlayPosition,
): Promise<readonly MetaRequest[]> {
  const [first] = point.hosts;
  if (first === undefined) return [];
  const { around } = point;
  if (!isSelectedByTags(play, around, task)) return [];
  const title = await retryWithFacts(play, async () =>
    taskTitle(task, variablesOf({ play, host: first, around, task })),
  );
  if (task.module !== "meta" && !(await play.run.startAtAndStep.admits(first, task, title))) return [];
  await play.run.loadModules([task.module]);
  play.run.pauses.delete(task);
  return new TaskRun(play, task, point, title).run(first);
}

class TaskRun {
  readonly #play: PlayState;
  readonly #task: Task;
  readonly #point: PlayPosition;
  readonly #title: string;
  readonly #id: number;
  readonly #metas: MetaRequest[] = [];
  readonly #skipping = new Set<HostState>();
  /** True for a `meta` action, which is displayed as a task and counted only for hosts on which it fails. */
  readonly #isQuiet: boolean;
  #isShown = false;

  constructor(play: PlayState, task: Task, point: PlayPosition, title: string) {
    this.#play = play;
    this.#task = task;
    this.#point = point;
    this.#title = title;
    this.#id = play.run.nextTaskId();
    this.#isQuiet = task.module === "meta";
  }

  async run(first: HostState): Promise<readonly MetaRequest[]> {
    const { run } = this.#play;
    const { hosts, around } = this.#point;
    const startedAt = run.clock.monotonic();
    // As in Ansible, `run_once` has no effect on a `meta` action.
    const once =
      this.#task.module === "meta"
        ? undefined
        : await runsOnce({ play: this.#play, host: first, around, task: this.#task });
    if (once && this.#play.inStep === undefined && this.#play.batch.length > 1)
      throw new ProvisionError({
        code: "bad-play",
        action: `run task "${this.#title}" once`,
        state: `with the ${this.#play.strategy} strategy, every host would run it`,
        span: this.#task.span,
        fix: "set strategy: linear, or replace run_once with when: inventory_hostname == ansible_play_batch[0]",
      });
    const group = once || isForFirstHost(this.#play, this.#task) ? [first] : hosts;
    if (!this.#isQuiet) this.#emitStart(group);
    const throttle = innermostKeyword(around, this.#task, "throttle");
    const maxHosts =
      throttle === undefined
        ? 0
        : await retryWithFacts(this.#play, async () =>
            evaluateIntegerKeyword(
              throttle,
              { play: this.#play, host: first, around, task: this.#task },
              "throttle",
              0,
            ),
          );
    const throttled = maxHosts > 0 ? this.#throttle(maxHosts) : undefined;
    const where = { play: this.#play, task: this.#task, around };
    const takesTurns = throttled !== undefined || run.request.forks === 1;
    const outcomes: TaskOutcome[] = [];
    const work = async (host: HostState): Promise<void> => {
      const startedAtMs = run.clock.monotonic();
      const outcome = await this.#host(host, once);
      outcomes.push(outcome);
      // The next host must see this host's change.
      if (takesTurns) expireResultsAfterTask(where, { startedAtMs, outcomes: [outcome] });
    };
    await forEachConcurrently(run.request.forks, group, (host) =>
      throttled === undefined ? work(host) : throttled(() => work(host)),
    );
    expireResultsAfterTask(where, { startedAtMs: startedAt, outcomes });
    if (this.#isShown)
      run.emit({ type: "task-end", id: this.#id, elapsedMs: run.clock.monotonic() - startedAt });
    const decided = { hosts, requests: this.#metas, skipping: this.#skipping };
    if (this.#isQuiet)
      emitMetaEvents(run, this.#task, { ...decided, title: this.#title, handler: around.handlers });
    return this.#metas;
  }

  /**
   * Returns the task's limiter. All hosts of the play share it, because with the free strategy they reach the task
   * separately.
   */
  #throttle(maxHosts: number): LimitFunction {
    const { throttles } = this.#play;
    const limit = throttles.get(this.#task) ?? pLimit(maxHosts);
    throttles.set(this.#task, limit);
    return limit;
  }

  #emitStart(hosts: readonly HostState[]): void {
    if (this.#isShown) return;
    this.#isShown = true;
    const task = this.#task;
    this.#play.run.emit({
      type: "task-start",
      id: this.#id,
      task: this.#title,
      role: task.role?.name,
      module: task.module,
      handler: this.#point.around.handlers,
      hosts: hosts.map(({ name }) => name),
      place: fileAndLine(task.span),
    });
  }

  async #host(host: HostState, once: RunOnceMode | undefined): Promise<TaskOutcome> {
    const play = this.#play;
    const { run } = play;
    const startedAt = run.clock.monotonic();
    const point = { play, host, around: this.#point.around, task: this.#task };
    let noLog = await retryWithFacts(play, async () => hasNoLog(point));
    const isAllHidden = noLog;
    // Hide step progress if `no_log` may apply to any item, because the steps of several items run together.
    const showsSteps = !noLog && !this.#mayHideItems();
    const sharers = once === "for all" ? this.#sharers() : [host];
    const items: ItemOutcome[] = [];
    const ended = await runTaskOnHost({
      play,
      task: this.#task,
      host,
      sharers,
      around: this.#point.around,
      upcoming: this.#point.upcoming,
      onItem: (item) => {
        items.push(item);
        const isHidden = isAllHidden || item.outcome.noLog === true || mayHaveNoLog(point, item.vars);
        // The loop's result contains the item results, so hide it if any item is hidden.
        noLog ||= isHidden;
        this.#emitItem(host, item, isHidden, isItemIgnored(point, item));
      },
      onDelay: (delayMs, reason) => {
        run.startupDelays.add(delayMs, run.clock.monotonic());
        run.emit({ type: "startup-delay", id: this.#id, host: host.name, delayMs, reason });
      },
      onStep: (what, retriesLeft) => {
        if (showsSteps) run.emit({ type: "task-progress", id: this.#id, host: host.name, what, retriesLeft });
      },
    });
    noLog ||= ended.noLog === true;
    const errors = [ended, ...items.map((item) => item.outcome)].map(({ failure }) => failure?.error);
    const representedHosts = once ? this.#point.hosts : [host];
    const pendingMessage = ended.failed
      ? abandonPendingHandlerOnRenderError(representedHosts, errors)
      : undefined;
    const outcome = pendingMessage === undefined ? ended : skippedOutcome(pendingMessage);
    recordPendingProgress(
      host,
      this.#point.around,
      this.#task,
      outcome.skipped && !outcome.wouldAct && !ended.changed,
    );
    const elapsedMs = run.clock.monotonic() - startedAt;
    host.elapsedMs += elapsedMs;
    const isIgnored = await this.#ignores(host, outcome, items, noLog);
    const isFinal = outcome.failed && outcome.isModuleMissing === true;
    if (isFinal) for (const each of once ? this.#sharers() : [host]) each.hasMissingModule = true;
    const isAbandoned =
      !isFinal &&
      this.#statusOf(outcome, isIgnored) === "failed" &&
      abandonPendingOnFailure(play, representedHosts);
    const status = this.#settle(host, outcome, isIgnored || isAbandoned);
    this.#collectMetas(host, outcome);
    // Register the result before any host starts a task that may depend on it (rule: shared before use).
    for (const each of sharers) this.#register(each, outcome, items);
    // With `run_once`, all hosts share the result, but only this one changed and notifies handlers.
    await retryWithFacts(play, async () => this.#notify(host, outcome, isIgnored, items));
    if (once && (status === "failed" || status === "rescued")) this.#failSharers(host, outcome);
    if (once && status === "failed" && play.inStep !== undefined) play.hasFailedForAll = true;
    // Halt the play if a `run_once` task cannot reach its host. Otherwise the other hosts would continue as if the task
    // had run.
    if (
      once &&
      status === "unreachable" &&
      play.inStep !== undefined &&
      !(await this.#evaluateFlag("ignoreErrors", host))
    )
      haltPlay(play, "a task with run_once could not reach its host", "fatal");
    this.#emitHost({ host, outcome, status, elapsedMs, noLog });
    return outcome;
  }

  /**
   * Returns the hosts that share a `run_once` result, including hosts that are not running the current include, rescue
   * or handler.
   */
  #sharers(): readonly HostState[] {
    return this.#play.inStep?.filter(({ stop }) => stop?.why !== "unreachable") ?? this.#point.hosts;
  }

  #evaluateFlag(
    name: "ignoreErrors" | "ignoreUnreachable",
    host: HostState,
    item: JsonObject = {},
  ): Promise<boolean> {
    const { around } = this.#point;
    const point = { play: this.#play, host, around, task: this.#task };
    return retryWithFacts(
      this.#play,
      async () =>
        innermostKeyword(around, this.#task, name) !== undefined &&
        isTrue(keywordValue(point, name, variablesOf(point).withData(item))),
    );
  }

  #mayHideItems(): boolean {
    if (this.#task.loop === undefined) return false;
    const settings = [...keywordSettingsInnermostFirst(this.#point.around, this.#task, "noLog")];
    return settings.some((node) => node.kind === "scalar" && String(node.value).includes("{"));
  }

  /** Counts the outcome, and stops the host if it failed or is unreachable. */
  #settle(host: HostState, outcome: TaskOutcome, isIgnored: boolean): TaskStatus {
    const { around } = this.#point;
    const status = this.#statusOf(outcome, isIgnored);
    if (!this.#isQuiet || outcome.failed) host.count(status, outcome.changed);
    if (status !== "skipped" && !outcome.unreachable) markRoleRun(this.#play, around, host);
    if (status === "unreachable") {
      host.stop = { why: "unreachable" };
      this.#play.run.noteFailed(host, "unreachable");
    }
    if (status === "failed" || status === "rescued") {
      host.stop = {
        why: "failed",
        task: this.#failedTaskGetter(host),
        result: outcome.result,
        isCaught: status === "rescued",
      };
      if (status === "failed") this.#play.run.noteFailed(host, "failed");
    }
    return status;
  }

  /**
   * Evaluates `ignore_errors` or `ignore_unreachable`. In a loop they are evaluated for each failed item, because they
   * may use `item`.
   */
  async #ignores(
    host: HostState,
    outcome: TaskOutcome,
    items: readonly ItemOutcome[],
    noLog: boolean,
  ): Promise<boolean> {
    if (outcome.unreachable)
      return this.#evaluateFlag(
        "ignoreUnreachable",
        host,
        items.findLast((item) => item.outcome.unreachable)?.vars,
      );
    // `ignore_errors` covers only foreseeable errors, not internal errors or a missing module.
    if (!outcome.failed || outcome.internalFailure !== undefined || outcome.isModuleMissing) return false;
    const failed = items.filter((item) => item.outcome.failed);
    try {
      if (failed.length === 0) return await this.#evaluateFlag("ignoreErrors", host);
      for (const { vars } of failed)
        if (!(await this.#evaluateFlag("ignoreErrors", host, vars))) return false;
      return true;
    } catch (error) {
      if (!(error instanceof ProvisionError)) throw error;
      const why = noLog ? "the reason is hidden by no_log" : error.message;
      this.#play.run.warn(`the failure is not ignored, because ignore_errors could not be evaluated: ${why}`);
      return false;
    }
  }

  #statusOf(outcome: TaskOutcome, isIgnored: boolean): TaskStatus {
    if (outcome.unreachable) return isIgnored ? "ignored" : "unreachable";
    if (outcome.failed && outcome.isModuleMissing) return "failed";
    // Nothing runs after an interrupt, including a rescue.
    const isRescued = this.#point.around.rescuable && !this.#play.run.isInterrupted;
    if (outcome.failed) return isIgnored ? "ignored" : isRescued ? "rescued" : "failed";
    if (outcome.isGuessed === true) return "unsure";
    if (outcome.wouldAct) return "would-change";
    if (outcome.skipped) return "skipped";
    if (outcome.changed && outcome.isProbe) return "would-change";
    return outcome.changed ? "changed" : outcome.unsure ? "unsure" : "ok";
  }

  #register(host: HostState, outcome: TaskOutcome, items: readonly ItemOutcome[]): void {
    const { register } = this.#task;
    if (register === undefined) return;
    const times = items.map(({ withTimes }) => withTimes);
    host.setVars.set(register, registeredLoopVariable(outcome.result, times));
  }

  /**
   * Notifies the task's handlers. If a loop reports a change, every item notifies, because a handler name may contain
   * the item. If one item's failure is ignored, the items that changed still notify, since no later run would detect
   * their change.
   */
  #notify(host: HostState, outcome: TaskOutcome, isIgnored: boolean, items: readonly ItemOutcome[]): void {
    const task = this.#task;
    const isDue = outcome.changed && !outcome.failed;
    const hasMarkers = host.writtenNotes.size + host.foundNotes.length > 0;
    const isKept = (part: TaskOutcome): boolean => isIgnored && part.changed && !part.failed;
    const isSomeKept = items.some((item) => isKept(item.outcome));
    if (!isDue && ((!hasMarkers && !isSomeKept) || outcome.unreachable)) return;
    if (isNeverChanged(task) || (task.notify.length === 0 && this.#point.around.notify.length === 0)) return;
    const point = { play: this.#play, task, host, around: this.#point.around };
    const variables = variablesOf(point);
    for (const { vars, outcome: part } of task.loop === undefined ? [{ vars: {}, outcome }] : items) {
      const seen = variables.withData(vars);
      // If a condition or argument could not be rendered, nothing ran on the host.
      const hasReachedHost = (!part.skipped || part.wouldAct) && !isRenderError(part.failure?.error);
      if (hasReachedHost && host.foundNotes.length > 0) recordNotifierRan(point, seen);
      if (isKept(part) || (isDue && (task.loop === undefined || !part.skipped))) notify(point, seen);
      // A task that failed may have changed something. Unless the failure is ignored, the handlers marked as pending
      // before the task stay pending.
      else if (!outcome.failed || isIgnored) recordUnusedNotify(point, seen);
    }
  }

  #failedTaskGetter(host: HostState): () => JsonObject {
    return () =>
      failedTaskOf({ play: this.#play, task: this.#task, host, around: this.#point.around }, this.#title);
  }

  #failSharers(failed: HostState, outcome: TaskOutcome): void {
    const task = this.#failedTaskGetter(failed);
    for (const host of this.#sharers()) {
      if (host !== failed) host.stop ??= { why: "failed", task, result: outcome.result, isShared: true };
    }
  }

  #collectMetas(host: HostState, outcome: TaskOutcome): void {
    if (outcome.skipped) this.#skipping.add(host);
    for (const effect of outcome.effects) {
      if (effect.effect === "meta") this.#metas.push({ host, action: effect.action, span: this.#task.span });
    }
  }

  #emitItem(
    host: HostState,
    { label, wholeItem, outcome }: ItemOutcome,
    noLog: boolean,
    isIgnored: boolean,
  ): void {
    if (this.#isQuiet) return;
    const status = this.#statusOf(outcome, isIgnored);
    const event = this.#hostEvent({ host, outcome, status, elapsedMs: 0, noLog });
    this.#play.run.emit({ ...event, ...(noLog ? { item: "(hidden)" } : { item: label, wholeItem }) });
  }

  #emitHost(ended: HostResult): void {
    if (this.#isQuiet && !ended.outcome.failed) return;
    this.#emitStart(this.#point.hosts);
    const event = this.#hostEvent(ended);
    const isLoop = this.#task.loop !== undefined;
    // The items have already reported their steps and diffs.
    this.#play.run.emit(isLoop ? { ...event, steps: [], diffs: [] } : event);
  }

  #hostEvent({ host, outcome, status, elapsedMs, noLog }: HostResult) {
    const { networkMs, hostMs } = outcome;
    const { result, failure } = noLog ? censored(outcome) : outcome;
    return {
      type: "task-host" as const,
      id: this.#id,
      host: host.name,
      status,
      elapsedMs,
      timing: { networkMs, hostMs, controllerMs: Math.max(0, elapsedMs - networkMs - hostMs) },
      steps: noLog ? [] : outcome.steps,
      writes: noLog || outcome.writes.length === 0 ? undefined : outcome.writes,
      diffs: noLog ? [] : outcome.diffs,
      message: noLog ? undefined : outcome.message,
      failure,
      result,
      delegatedTo: outcome.delegatedTo,
      attempts: outcome.attempts,
      failsNow: outcome.failsNow,
      quiet: outcome.quiet,
      shows: noLog ? undefined : fieldsShown(outcome),
    };
  }
}

interface HostResult {
  readonly host: HostState;
  readonly outcome: TaskOutcome;
  readonly status: TaskStatus;
  readonly elapsedMs: number;
  readonly noLog: boolean;
}

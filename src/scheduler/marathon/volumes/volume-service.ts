/** Runs the volume operations of one leadership term: those that users request, and the scheduled ones. */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import pLimit, { type LimitFunction } from "p-limit";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { startInterval, type Timer } from "../../../base/time/timers.ts";
import type { BackupSettings } from "../../restic/backup-settings.ts";
import type { Store } from "../../store.ts";
import { backupSetsOf, isHostPathSet } from "../core/volumes/host-path-sets.ts";
import { hostOf, type VolumeSet, volumeIdsOf, volumeSetsOf } from "../core/volumes/volume-sets.ts";
import { apiError } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { StepError } from "./agent-client.ts";
import type { ScheduledAction } from "./backup-policy.ts";
import {
  type BackupRecord,
  BackupRecords,
  describesSet,
  type History,
  newRecord,
  recordFor,
  retentionKey,
} from "./backup-records.ts";
import {
  clusterIntervalMs,
  nextAttemptAt,
  periodicStatusJson,
  retentionIntervalMs,
  type SetStatus,
  type StatusJson,
  statusJson,
} from "./backup-status.ts";
import type { Operation, OperationContext, OperationResult } from "./operation.ts";
import type { OperationRequest, Plan, Planned } from "./plan.ts";
import { planWithHostPaths } from "./plan-host-paths.ts";
import { hasData } from "./plan-operations.ts";
import { replacedSetOf } from "./replaced-sets.ts";
import { RepositoryAccess } from "./repository-access.ts";
import { restoreHostPaths } from "./restore-host-paths.ts";
import { runBackup, runVerification } from "./run-backup.ts";
import { runReplacement } from "./run-replacement.ts";
import type { Visibility } from "./select-sets.ts";

export interface VolumeServiceOptions
  extends Pick<OperationContext, "engine" | "agents" | "clock" | "role" | "framework" | "resolveSecret"> {
  readonly store: Store;
  readonly holder: string;
  readonly settingsFile: string | undefined;
  readonly log: (line: string) => void;
  /** Called when the store fails. The leader must then end its term. */
  readonly onFailure: (cause: unknown) => void;
}

export interface BackupOverview {
  readonly enabled: boolean;
  /** Why the settings cannot be used. */
  readonly error?: string | undefined;
  readonly cluster?: StatusJson | undefined;
  readonly retention?: StatusJson | undefined;
  /** The hosts that store the built-in repository, and the copying between them. */
  readonly stores?:
    | { readonly hosts: readonly string[]; readonly copies?: StatusJson | undefined }
    | undefined;
  /** False if only the cluster's own hosts have the backups. */
  readonly isOffSite?: boolean | undefined;
}

const tickMs = 15_000;
const maxScheduledAtOnce = 4;
const maxFinishedOperations = 500;
const retentionRetryMs = 3_600_000;

export class VolumeService {
  readonly access: RepositoryAccess;
  readonly #options: VolumeServiceOptions;
  readonly #operations = new Map<string, Operation>();
  /** The unfinished operations, by their set's key. */
  readonly #running = new Map<string, Operation>();
  /** Backups and verifications take turns on each host, because each needs disk space for a copy. */
  readonly #hostQueues = new Map<string, LimitFunction>();
  readonly #ended = new AbortController();
  readonly #timer: Timer;
  #opening: Promise<BackupRecords> | undefined;
  #records: BackupRecords | undefined;
  #cluster: BackupRecord | undefined;
  #copies: BackupRecord | undefined;
  #pruning: { readonly cancel: AbortController; readonly done: Promise<void> } | undefined;

  constructor(options: VolumeServiceOptions) {
    this.#options = options;
    this.access = new RepositoryAccess(options.settingsFile, options.agents);
    this.#timer = startInterval(tickMs, () => void this.tick());
  }

  stop(): void {
    this.#timer.stop();
    this.#ended.abort(new Error("Marathon lost its leadership"));
  }

  /** Loads the records if the cluster has a repository, and returns its settings. A cluster without one stores nothing. */
  async refresh(): Promise<BackupSettings | undefined> {
    const { settings } = this.access.read();
    if (settings === undefined) return undefined;
    this.#opening ??= BackupRecords.open(this.#options.store, this.#options.holder);
    try {
      this.#records = await this.#opening;
      this.#cluster = await this.#records.readCluster();
      this.#copies = settings.stores && (await this.#records.readCopies());
    } catch (cause) {
      this.#options.onFailure(cause);
    }
    return settings;
  }

  /** Starts the operations that are due. Never rejects. */
  async tick(): Promise<void> {
    const settings = await this.refresh();
    const { engine, clock, onFailure } = this.#options;
    const records = this.#records;
    if (settings === undefined || records === undefined || this.#ended.signal.aborted) return;
    const [sets, now] = [backupSetsOf(engine.state), clock.now()];
    const writes = sets
      .filter((set) => hasData(set) && this.#recordOf(set)?.volumes === undefined)
      .map((set) => records.put(set.key, recordFor(set, this.#recordOf(set) ?? newRecord(now))));
    if (!records.get(retentionKey)) writes.push(records.put(retentionKey, newRecord(now)));
    if (engine.state.link.connected && this.#pruning === undefined) {
      for (const set of sets.filter(hasData)) {
        const context = { set, settings, record: records.get(set.key) };
        const isDue = (action: ScheduledAction): boolean =>
          (nextAttemptAt(action, context) ?? now + 1) <= now;
        const action = (["backup", "verify"] as const).find(isDue);
        if (action && !this.#running.has(set.key) && this.#running.size < maxScheduledAtOnce)
          this.#begin({ action, set }, true);
      }
      if (this.#running.size === 0) this.#pruneIfDue(settings, sets);
    }
    await Promise.all([...writes, records.keepOnly(sets.map(({ key }) => key))]).catch(onFailure);
  }

  async plan(request: OperationRequest, isVisible: Visibility): Promise<Planned> {
    const { engine, agents, resolveSecret } = this.#options;
    return await planWithHostPaths(request, {
      state: engine.state,
      resolveSecret,
      agents,
      isVisible,
      snapshots: (near) => this.access.snapshots(near),
      requireRepository: () => void this.access.require(),
    });
  }

  /**
   * Starts the operations. A request for one that is already running joins it, and a move or a restore displaces a
   * backup or a verification. Throws ApiError 409 for any other conflict, and then starts nothing.
   */
  start(plans: readonly Plan[]): readonly Operation[] {
    for (const { set, ...plan } of plans) {
      const other = this.#running.get(set.key)?.plan;
      if (other !== undefined && !isScheduledAction(other.action) && !isSameWork(other, plan))
        throw apiError(
          409,
          `A ${other.action} of ${set.key} is in progress: wait for it, or run provision volume cancel`,
        );
    }
    this.#pruning?.cancel.abort();
    return plans.map((plan) => {
      const finished = this.#finishedDuringPlanning(plan);
      if (finished !== undefined) return finished;
      const other = this.#running.get(plan.set.key);
      // A backup that has begun may lack the latest writes, so a new one follows it.
      const isStale = plan.action === "backup" && other?.progress.phase !== "waiting";
      if (other !== undefined && isSameWork(other.plan, plan) && !isStale) return other;
      if (!isScheduledAction(plan.action))
        for (const one of this.#operations.values())
          if (one.plan.set.key === plan.set.key) one.cancel.abort(new Error(`canceled for a ${plan.action}`));
      return this.#begin(plan, false);
    });
  }

  /** Resolves when the work that has been started so far is done. */
  async idle(): Promise<void> {
    await Promise.all([...this.operations, this.#pruning].map((one) => one?.done));
  }

  /** Oldest first. */
  get operations(): readonly Operation[] {
    return [...this.#operations.values()];
  }

  /** True while a backup may freeze the app's tasks. Its health checks must not count then. */
  isPausing(appId: AppId): boolean {
    for (const { plan, progress, outcome } of this.#running.size === 0 ? [] : this.#operations.values())
      if (
        plan.action === "backup" &&
        !plan.set.isReplaced &&
        outcome === undefined &&
        (progress.phase === "copying" || progress.phase === "paused")
      )
        if (plan.set.apps.some(({ id }) => id === appId)) return true;
    return false;
  }

  hasBackup(set: VolumeSet): boolean {
    return this.lastBackupAt(set) !== undefined;
  }

  lastBackupAt(set: VolumeSet): number | undefined {
    return this.#recordOf(set)?.backup.last?.at;
  }

  #recordOf(set: VolumeSet): BackupRecord | undefined {
    const record = this.#records?.get(set.key);
    return record && describesSet(record, set) ? record : undefined;
  }

  statusOf(set: VolumeSet, settings: BackupSettings): SetStatus {
    const [context, now] = [{ set, settings, record: this.#recordOf(set) }, this.#options.clock.now()];
    return { backup: statusJson("backup", context, now), verification: statusJson("verify", context, now) };
  }

  overview(): BackupOverview {
    const [{ settings, error }, now] = [this.access.read(), this.#options.clock.now()];
    const retention = settings && this.#records?.get(retentionKey);
    if (settings === undefined) return { enabled: false, error };
    const copies = this.#copies && periodicStatusJson(this.#copies, clusterIntervalMs, now);
    const places = {
      enabled: true,
      isOffSite: settings.location !== "",
      stores: settings.stores && { hosts: Object.keys(settings.stores.hosts), copies },
    };
    if (retention === undefined) return places;
    return {
      ...places,
      cluster: periodicStatusJson(this.#cluster ?? newRecord(retention.since), clusterIntervalMs, now),
      retention: periodicStatusJson(retention, retentionIntervalMs, now),
    };
  }

  /** Returns an identical move or restore that has replaced the plan's volumes since they were read. */
  #finishedDuringPlanning(plan: Plan): Operation | undefined {
    const { key } = plan.set;
    const last = this.operations.findLast((one) => one.plan.set.key === key && one.outcome?.result?.replaced);
    if (last === undefined || !isSameWork(last.plan, plan)) return undefined;
    const planned = volumeIdsOf(plan.set);
    const current = volumeSetsOf(this.#options.engine.state).find((set) => set.key === key);
    const isOutdated = current !== undefined && !isDeepStrictEqual(volumeIdsOf(current), planned);
    return isOutdated && isDeepStrictEqual(volumeIdsOf(last.plan.set), planned) ? last : undefined;
  }

  #begin(plan: Plan, isScheduled: boolean): Operation {
    const { key } = plan.set;
    const previous = this.#running.get(key)?.done;
    const operation: Operation = {
      id: randomUUID(),
      plan,
      isScheduled,
      startedAt: this.#options.clock.now(),
      cancel: new AbortController(),
      done: Promise.resolve(),
      progress: { phase: "waiting" },
    };
    this.#operations.set(operation.id, operation);
    this.#running.set(key, operation);
    operation.done = this.#run(operation, previous).finally(() => {
      if (this.#running.get(key) === operation) this.#running.delete(key);
      for (const { id } of this.operations.filter(({ outcome }) => outcome).slice(0, -maxFinishedOperations))
        this.#operations.delete(id);
    });
    return operation;
  }

  async #run(operation: Operation, previous: Promise<void> | undefined): Promise<void> {
    const { clock, log } = this.#options;
    const { action, set } = operation.plan;
    const signal = AbortSignal.any([operation.cancel.signal, this.#ended.signal]);
    let outcome: Omit<NonNullable<Operation["outcome"]>, "at">;
    try {
      await previous;
      outcome = { result: await this.#perform(operation, signal) };
    } catch (error) {
      const output = error instanceof StepError ? error.output : undefined;
      outcome = { error: systemErrorDescription(error), output };
    }
    log(`${action} of ${set.key}: ${outcome.error ?? outcome.result?.warning ?? "done"}`);
    // A scheduled operation that a user cancels counts as failed. Otherwise it would start again at once.
    const counts = !signal.aborted || (operation.isScheduled && this.#running.get(set.key) === operation);
    if (isScheduledAction(action) && counts && !set.isReplaced) await this.#record(set, action, outcome);
    operation.outcome = { ...outcome, at: clock.now() };
  }

  async #perform(operation: Operation, signal: AbortSignal): Promise<OperationResult> {
    const { plan } = operation;
    const context: OperationContext = {
      ...this.#options,
      signal,
      onProgress: (progress) => Object.assign(operation, { progress }),
      repositories: () => this.access.repositories(),
      snapshots: (near) => this.access.snapshots(near),
    };
    await this.#pruning?.done;
    signal.throwIfAborted();
    if (!isScheduledAction(plan.action))
      return await (isHostPathSet(plan.set)
        ? restoreHostPaths(plan.set, plan, context)
        : runReplacement(plan, context));
    const host = hostOf(plan.set) ?? "";
    const queue = this.#hostQueues.get(host) ?? pLimit(1);
    this.#hostQueues.set(host, queue);
    const canceled = Promise.withResolvers<never>();
    const leaveQueue = (): void => canceled.reject(signal.reason);
    signal.addEventListener("abort", leaveQueue);
    const turn = queue(async () => {
      signal.removeEventListener("abort", leaveQueue);
      signal.throwIfAborted();
      context.onProgress({ phase: "preparing" });
      const { state } = this.#options.engine;
      const set = plan.set.isReplaced
        ? replacedSetOf(state, plan.set.key)
        : backupSetsOf(state).find(({ key }) => key === plan.set.key);
      if (set === undefined || !hasData(set))
        throw apiError(409, `The volumes of ${plan.set.key} have changed`);
      return await (plan.action === "backup" ? runBackup : runVerification)(set, context);
    });
    return await Promise.race([turn, canceled.promise]);
  }

  /** Removes old snapshots. That locks the repository, so it yields to any operation that a user starts. */
  #pruneIfDue({ retention }: BackupSettings, sets: readonly VolumeSet[]): void {
    const { agents, clock } = this.#options;
    const { since = 0, backup: { last, failure } = {} } = this.#records?.get(retentionKey) ?? {};
    const dueAt = failure ? failure.at + retentionRetryMs : (last?.at ?? since) + retentionIntervalMs;
    if (clock.now() < dueAt) return;
    const cancel = new AbortController();
    const signal = AbortSignal.any([cancel.signal, this.#ended.signal]);
    const prune = async (): Promise<void> => {
      const request = {
        step: "prune",
        key: retentionKey,
        repositories: await this.access.repositories(),
        retention,
      } as const;
      await agents.run(await this.access.anyAgent(sets), request, { signal });
    };
    const done = prune()
      .then(
        () => this.#record(retentionKey, "backup", { result: {} }),
        (error: unknown) =>
          signal.aborted
            ? undefined
            : this.#record(retentionKey, "backup", { error: systemErrorDescription(error) }),
      )
      .finally(() => {
        this.#pruning = undefined;
      });
    this.#pruning = { cancel, done };
  }

  async #record(
    subject: VolumeSet | typeof retentionKey,
    action: ScheduledAction,
    { result, error }: { readonly result?: OperationResult; readonly error?: string },
  ): Promise<void> {
    const { warning: _, ...kept } = result ?? {};
    if (this.#ended.signal.aborted) return;
    await this.refresh();
    const at = this.#options.clock.now();
    const [key, record] =
      subject === retentionKey
        ? [subject, this.#records?.get(subject) ?? newRecord(at)]
        : [subject.key, recordFor(subject, this.#recordOf(subject) ?? newRecord(at))];
    const history: History =
      error === undefined
        ? { last: { ...kept, at } }
        : { ...record[action], failure: { at, message: error } };
    await this.#records?.put(key, { ...record, [action]: history }).catch(this.#options.onFailure);
  }
}

const isScheduledAction = (action: Plan["action"]): action is ScheduledAction =>
  action === "backup" || action === "verify";

const isSameWork = (a: Omit<Plan, "set">, b: Omit<Plan, "set">): boolean =>
  a.action === b.action &&
  a.agent?.id === b.agent?.id &&
  a.snapshot?.id === b.snapshot?.id &&
  a.source?.key === b.source?.key &&
  a.kept?.[0]?.id === b.kept?.[0]?.id;

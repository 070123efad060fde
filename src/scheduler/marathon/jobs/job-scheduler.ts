/**
 * Runs the job core for one leadership term. Each decision is made at once; its reply and Mesos calls wait until it is
 * stored. Decisions made during a commit share the next one. If the store fails, the term ends.
 */
import { type Clock, momentOf, type Random } from "../../../base/time/clock.ts";
import { pause, startInterval, type Timer } from "../../../base/time/timers.ts";
import type { Offer } from "../../mesos/protocol/offer.ts";
import { isFrameworkRemovedMessage } from "../../mesos/protocol/rejection-messages.ts";
import { networkSetOf } from "../../network-set.ts";
import { usesLinkLocal } from "../../service-network.ts";
import type { Store } from "../../store.ts";
import type { PendingPreDeploy, PreDeployResult } from "../core/deployments/pre-deploy.ts";
import type { MesosCall } from "../core/draft.ts";
import type { WaitingLaunch } from "../core/placement/waiting-launches.ts";
import type { TaskResourceUsage } from "../core/wait-reasons/capacity-holders.ts";
import type { DriverOptions } from "../driver/scheduler-driver.ts";
import { apiError, NothingChanged, storageTimeout } from "../model/api-error.ts";
import type { AppDefinition } from "../model/app.ts";
import { NothingStored } from "../storage/fenced-store.ts";
import { groupOfJob, templateOf } from "./core/job-task.ts";
import { drain, handleFrameworkRemoved, handleSubscribed, handleTick } from "./core/lifecycle.ts";
import { adjustDemand, handleOffers, hasBacklog } from "./core/offers.ts";
import { preDeployResults, preDeployTemplate } from "./core/pre-deploy.ts";
import { type JobAddress, type JobDecisionContext, JobEffects, type JobsState } from "./core/state.ts";
import { handleStatus } from "./core/task-status.ts";
import { jobResourceUsage } from "./job-resource-usage.ts";
import { JobStore } from "./job-store.ts";

export type MesosListener = Pick<
  DriverOptions,
  "frameworkId" | "onSubscribed" | "onEvent" | "onDisconnected" | "onError"
>;

export interface MesosConnection {
  send(calls: readonly MesosCall[]): void;
  stop(): void;
}

export interface JobSchedulerOptions {
  readonly store: Store;
  /** Identifies this leader in the store node that locks out former leaders (see `FencedStore`). */
  readonly holder: string;
  readonly clock: Clock;
  readonly random: Random;
  /** The roles whose resources jobs may use. */
  readonly roles: readonly string[];
  /** Marathon's apps, which get resources before jobs do. */
  readonly apps?: {
    /** Resolves once the status updates that Marathon has received are reflected in `waiting`. */
    caughtUp(): Promise<void>;
    waiting(): readonly WaitingLaunch[];
    /** Returns a group's apps on the routed network. */
    routed?(group: string): readonly AppDefinition[];
  };
  readonly connect: (listener: MesosListener) => MesosConnection;
  /** Reports the result of a pre-deploy job. Called repeatedly until the job's key is no longer pending. */
  readonly onPreDeployResult: (result: PreDeployResult) => void;
  /** Called when `addresses` has an entry that the bridges must learn of. */
  readonly onAddress?: () => void;
  readonly onFailure: (cause: unknown) => void;
  readonly log: (line: string) => void;
}

const tickMs = 250;
/**
 * How long to wait before giving offers to jobs, so that a crashed app instance is noticed first. Mesos can offer its
 * resources before its status update arrives over another connection.
 */
const statusLagMs = 50;

export class JobScheduler {
  readonly #options: JobSchedulerOptions;
  readonly #store: JobStore;
  #state: JobsState | undefined;
  #preDeploys: JobsState["preDeploys"] = new Map();
  #effects = new JobEffects();
  #replies: PromiseWithResolvers<void>[] = [];
  #hasUnsaved = false;
  #isSaving = false;
  #isStopped = false;
  #mesos: MesosConnection | undefined;
  #ticks: Timer | undefined;

  constructor(options: JobSchedulerOptions) {
    this.#options = options;
    this.#store = new JobStore(options.store, options.holder, options.log);
  }

  /** Loads the stored jobs and starts scheduling. Never rejects. */
  async start(): Promise<void> {
    try {
      const state = await this.#store.load(momentOf(this.#options.clock));
      state.preDeploys = this.#preDeploys;
      this.#state = state;
      if (state.jobs.size > 0)
        this.#options.log(`loaded ${state.jobs.size} jobs, ${state.runs.size} active runs`);
      this.#activateIfNeeded();
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Stops the scheduler. Tasks keep running, and the next leader adopts them. */
  stop(): void {
    this.#isStopped = true;
    this.#ticks?.stop();
    this.#mesos?.stop();
    for (const { reject } of this.#replies.splice(0)) reject(new NothingChanged());
  }

  /** Throws NothingChanged while loading and after `stop`, which makes a request wait for a working leader. */
  get state(): JobsState {
    if (this.#state === undefined || this.#isStopped) throw new NothingChanged();
    return this.#state;
  }

  /** Resolves once the change is stored. `decide` may throw an ApiError only before it changes anything. */
  async change<T>(decide: (decision: JobDecisionContext) => T): Promise<T> {
    const result = this.#decide(decide);
    const reply = Promise.withResolvers<void>();
    this.#replies.push(reply);
    // An idle scheduler asks for offers without waiting for the next tick.
    if (this.state.link.isSuppressed) this.#handle(adjustDemand);
    await reply.promise;
    return result;
  }

  /** The resources that job runs use. Empty while loading. */
  holdings(): readonly TaskResourceUsage[] {
    return this.#state === undefined ? [] : jobResourceUsage(this.#state);
  }

  /** The addresses of the runs that have a task. Empty while loading. */
  addresses(): readonly JobAddress[] {
    const state = this.#state;
    return [...(state?.runs.values() ?? [])].flatMap((run) => {
      const [job, address] = [state?.jobs.get(run.jobId)?.job, state?.addresses.get(run)];
      if (!state || !job || !run.task || !address) return [];
      const template = run.preDeployKey === undefined ? templateOf(job, run) : preDeployTemplate(state, run);
      if (template === undefined) return [];
      const [networkSet, linkLocal] = [networkSetOf(template.container), usesLinkLocal(template.labels)];
      return { group: groupOfJob(job), address, host: run.task.host, networkSet, linkLocal };
    });
  }

  checkWritable(jobId: string): void {
    const problem = this.#store.writeProblem(jobId);
    if (problem !== undefined) throw apiError(409, problem);
  }

  /** Sets the pre-deploy jobs that must run. Pass only those whose deployment is already stored. */
  setPreDeploys(pending: readonly PendingPreDeploy[]): void {
    this.#preDeploys = new Map(pending.map(({ key, app }) => [key, app]));
    if (this.#state !== undefined) this.#state.preDeploys = this.#preDeploys;
    this.#activateIfNeeded();
  }

  /** Kills all tasks and launches no more. Returns true once they have exited and that is stored. */
  drain(): boolean {
    if (this.#state === undefined) return false;
    if (!this.#state.isDraining) this.#handle(drain);
    return !this.#isSaving && [...this.#state.runs.values()].every(({ task }) => task === undefined);
  }

  #activateIfNeeded(): void {
    const state = this.#state;
    if (state === undefined || this.#isStopped || this.#mesos !== undefined) return;
    if (state.jobs.size === 0 && state.preDeploys.size === 0 && state.frameworkId === undefined) return;
    const { connect, log } = this.#options;
    this.#ticks = startInterval(tickMs, () => this.#handle(handleTick));
    this.#mesos = connect({
      frameworkId: () => state.frameworkId,
      onSubscribed: (frameworkId, { host, port }) => {
        log(`connected to the Mesos master ${host}:${port} as framework ${frameworkId}`);
        this.#handle((decision) => handleSubscribed(decision, frameworkId));
      },
      onEvent: (event) => {
        if (event.type === "OFFERS") void this.#onOffers(state, event.offers.offers);
        if (event.type === "UPDATE") this.#handle((decision) => handleStatus(decision, event.update.status));
      },
      onDisconnected: () => {
        state.link.isConnected = false;
      },
      onError: (text) => {
        if (isFrameworkRemovedMessage(text)) this.#handle(handleFrameworkRemoved);
      },
    });
  }

  /**
   * Places job runs on offers. If Mesos rescinds an offer in the meantime, the launch is dropped and retried. Never
   * rejects.
   */
  async #onOffers(state: JobsState, offers: readonly Offer[]): Promise<void> {
    const { apps, roles, clock } = this.#options;
    if (apps !== undefined && hasBacklog({ state, monotonic: clock.monotonic() })) {
      await pause(statusLagMs);
      await apps.caughtUp();
      if (this.#isStopped || !state.link.isConnected) return;
    }
    this.#handle((decision) =>
      handleOffers(decision, offers, {
        roles,
        waitingApps: () => apps?.waiting() ?? [],
        routedApps: apps?.routed,
      }),
    );
  }

  #handle(decide: (decision: JobDecisionContext) => void): void {
    try {
      this.#decide(decide);
    } catch (cause) {
      this.#fail(cause);
    }
  }

  #decide<T>(decide: (decision: JobDecisionContext) => T): T {
    const { clock, random } = this.#options;
    const { state } = this;
    const result = decide({ ...momentOf(clock), random, state, effects: this.#effects });
    this.#hasUnsaved = true;
    if (!this.#isSaving) void this.#saveAll(state);
    return result;
  }

  async #saveAll(state: JobsState): Promise<void> {
    this.#isSaving = true;
    // Events that arrived together share a commit.
    await Promise.resolve();
    while (this.#hasUnsaved && !this.#isStopped) await this.#save(state);
    this.#isSaving = false;
  }

  async #save(state: JobsState): Promise<void> {
    const { clock, log, onPreDeployResult } = this.#options;
    const [effects, replies, results] = [this.#effects, this.#replies.splice(0), preDeployResults(state)];
    this.#effects = new JobEffects();
    this.#hasUnsaved = false;
    try {
      await this.#store.save(state, effects, momentOf(clock));
      for (const { resolve } of replies) resolve();
      if (this.#isStopped) return;
      for (const line of effects.logLines) log(line);
      if (effects.calls.length > 0) this.#mesos?.send(effects.calls);
      if (effects.hasNewAddress) this.#options.onAddress?.();
      for (const result of results) onPreDeployResult(result);
      this.#activateIfNeeded();
    } catch (cause) {
      for (const { reject } of replies)
        reject(cause instanceof NothingStored ? new NothingChanged() : storageTimeout());
      this.#fail(cause);
    }
  }

  #fail(cause: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    this.#options.onFailure(cause);
  }
}

/** Removes expired previews, and makes previews give way to other work, during one leadership term. */
import { type Clock, momentOf } from "../../../base/time/clock.ts";
import { startInterval, type Timer } from "../../../base/time/timers.ts";
import { hasPreviewStopped, isDueForRemoval } from "../core/previews/change-previews.ts";
import { planEvictions, previewInstancesOf } from "../core/previews/evict-previews.ts";
import { previewsOf } from "../core/previews/find-previews.ts";
import type { Engine } from "../engine.ts";
import { deleteJob, putJob } from "../jobs/core/definitions.ts";
import type { JobScheduler } from "../jobs/job-scheduler.ts";
import { secretsOfJobs } from "../jobs/job-secrets.ts";
import { ApiError } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { isMeantToRun } from "../model/instance.ts";
import { rootGroupId } from "../model/path-id.ts";
import type { SecretStore } from "../secrets/secret-store.ts";
import { secretUsage } from "../secrets/secret-usage.ts";
import type { AgentClient } from "../volumes/agent-client.ts";
import { jobsIn, secretsIn } from "./preview-contents.ts";
import { unplacedTasks } from "./unplaced-tasks.ts";

export interface PreviewKeeperOptions {
  readonly engine: Engine;
  readonly jobs: JobScheduler;
  readonly secrets: SecretStore;
  readonly agents: Pick<AgentClient, "list">;
  readonly clock: Clock;
  readonly log: (line: string) => void;
  readonly onRemoved?: () => void;
}

const intervalMs = 1_000;

export class PreviewKeeper {
  readonly #options: PreviewKeeperOptions;
  readonly #timer: Timer;
  #isBusy = false;

  constructor(options: PreviewKeeperOptions) {
    this.#options = options;
    this.#timer = startInterval(intervalMs, () => void this.#round());
  }

  stop(): void {
    this.#timer.stop();
  }

  /** Each step follows from the stored state, so the next round or the next leader continues. Never rejects. */
  async #round(): Promise<void> {
    const { engine, clock } = this.#options;
    const previews = previewsOf(engine.state);
    if (this.#isBusy || previews.length === 0) return;
    this.#isBusy = true;
    for (const [id, preview] of previews)
      if (isDueForRemoval(preview, clock.now())) await this.#attempt(`remove ${id}`, () => this.#remove(id));
    await this.#attempt("stop previews for other tasks", () => this.#evict());
    this.#isBusy = false;
  }

  async #attempt(action: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      // An ApiError means that the jobs are still loading, that Mesos has no leader, or that the term has ended.
      if (!(error instanceof ApiError)) this.#options.log(`cannot ${action}: ${String(error)}`);
    }
  }

  async #remove(id: AppId): Promise<void> {
    const { engine, jobs, secrets, log } = this.#options;
    await engine.run({ kind: "removePreview", id, onlyIfDue: true });
    if (!engine.state.projects.get(id)?.preview?.isRemoving) return;
    await this.#deleteJobs(id);
    if (!hasPreviewStopped(engine.state, id)) return;
    await secrets.removeAll(() => {
      const used = secretUsage(engine.state, secretsOfJobs(jobs.state));
      return secretsIn(secrets, id).filter((name) => !used.has(name));
    });
    await engine.run({ kind: "forgetPreview", id });
    log(`removed the preview ${id}`);
    this.#options.onRemoved?.();
  }

  async #deleteJobs(id: AppId): Promise<void> {
    const { jobs } = this.#options;
    if (jobsIn(jobs.state, id).length === 0) return;
    await jobs.change((decision) => {
      for (const entry of jobsIn(decision.state, id)) deleteJob(decision, entry);
      const all = decision.state.jobs;
      for (const { job } of [...all.values()]) {
        const dependencies = job.dependencies.filter((parent) => all.has(parent));
        if (dependencies.length < job.dependencies.length) putJob(decision, { ...job, dependencies });
      }
    });
  }

  async #evict(): Promise<void> {
    const { engine, jobs, agents, clock, log } = this.#options;
    const waiting = () => unplacedTasks(engine.state, jobs.state, momentOf(clock));
    if (previewInstancesOf(engine.state).length === 0 || waiting().length === 0) return;
    const open = (await agents.list()).filter(({ acceptsTasks }) => acceptsTasks);
    for (const { task, agent, victims } of planEvictions(engine.state, waiting(), open)) {
      for (const { appId } of victims.filter(isMeantToRun))
        log(`stopping an instance of ${appId} on ${agent.host} to make room for ${task.id}`);
      const ids = victims.map(({ id }) => id);
      await engine.run({ kind: "evictPreviews", id: rootGroupId, agentId: agent.id, ids });
    }
  }
}

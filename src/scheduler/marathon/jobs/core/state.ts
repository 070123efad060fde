/** The job scheduler's state. The core changes it in place and records in `JobEffects` what must be stored and sent. */
import type { Moment, Random } from "../../../../base/time/clock.ts";
import type { MesosCall } from "../../core/draft.ts";
import type { AppDefinition } from "../../model/app.ts";
import type { Job } from "../model/job.ts";
import type { ActiveRun, FinishedRun, JobHistory } from "../model/run.ts";

export interface JobEntry {
  job: Job;
  /** The size of `job` as JSON. */
  bytes: number;
  /** The first occurrence of the schedule that has been neither run nor recorded as skipped. */
  nextRunAt?: number | undefined;
  /** For a repeating interval with a count, such as R5, the number of launches left. */
  remaining?: number | undefined;
  /** The ids of the parents' runs that have already triggered this job, or that predate the dependency. */
  consumed: readonly string[];
  readonly runs: Set<ActiveRun>;
  history: JobHistory;
}

export interface JobAddress {
  readonly group: string;
  readonly address: string;
  readonly host: string;
  readonly networkSet: string;
  readonly linkLocal: boolean;
}

export class JobsState {
  frameworkId: string | undefined;
  readonly jobs = new Map<string, JobEntry>();
  /** Active runs by id, oldest first. */
  readonly runs = new Map<string, ActiveRun>();
  /** Lets a client find its run after a burst of others has pushed it out of the job's history. Not stored. */
  readonly recentRuns = new Map<string, FinishedRun>();
  /** The address of each run's latest task. Not stored: reconciliation reports it again. */
  readonly addresses = new WeakMap<ActiveRun, string>();
  /** The releases that wait for a pre-deploy run, by key. */
  preDeploys: ReadonlyMap<string, AppDefinition> = new Map();
  /** No schedule is due before this date. */
  nextDueAt = 0;
  /** Set when a run ends: a dependent job may be ready. */
  hasNewResults = true;
  /** The daemon is shutting down together with its tasks. */
  isDraining = false;
  /** The state of the subscription to Mesos. Times are monotonic. */
  readonly link = { isConnected: false, isSuppressed: false, revivedAt: 0, reconciledAt: 0 };
}

/** The parts of one job that must be written, or deleted if they no longer exist. */
export interface JobChanges {
  entry: boolean;
  history: boolean;
  readonly runIds: Set<string>;
}

export class JobEffects {
  readonly changes = new Map<string, JobChanges>();
  hasFrameworkChanged = false;
  hasNewAddress = false;
  /** Calls and log lines are released only after the changes are stored. */
  readonly calls: MesosCall[] = [];
  readonly logLines: string[] = [];

  changed(jobId: string): JobChanges {
    const changes = this.changes.get(jobId) ?? { entry: false, history: false, runIds: new Set() };
    this.changes.set(jobId, changes);
    return changes;
  }

  storeRun({ jobId, id }: ActiveRun): void {
    this.changed(jobId).runIds.add(id);
  }
}

/** Everything that one decision reads and changes. */
export interface JobDecisionContext extends Moment {
  readonly state: JobsState;
  readonly effects: JobEffects;
  readonly random: Random;
}

export const bytesOf = (job: Job): number => Buffer.byteLength(JSON.stringify(job));

export const childrenOf = ({ jobs }: JobsState, id: string): readonly Job[] =>
  [...jobs.values()].map(({ job }) => job).filter(({ dependencies }) => dependencies.includes(id));

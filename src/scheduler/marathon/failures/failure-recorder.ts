/** Adds new instance failures to the history, in the background and at a limited rate. */
import { isUtf8 } from "node:buffer";
import type { Clock } from "../../../base/time/clock.ts";
import { pause, startInterval, type Timer } from "../../../base/time/timers.ts";
import type { HostTls } from "../../host-tls.ts";
import type { Secret } from "../../mesos/protocol/task.ts";
import type { Store } from "../../store.ts";
import { definitionOf, type MarathonState, type TaskFailure } from "../core/state.ts";
import type { MasterDetector } from "../driver/scheduler-driver.ts";
import { fetchLogTail, type LogTail } from "../driver/stderr-tail.ts";
import { apiError } from "../model/api-error.ts";
import type { AppDefinition, AppId } from "../model/app.ts";
import { secretNamesIn } from "../secrets/references.ts";
import { type FailureJson, failureJson, failureRecordOf, isCrash } from "./failure-record.ts";
import { FailureStore } from "./failure-store.ts";
import { beginsSeries, maxFailures } from "./select-failures.ts";

export interface FailureRecorderOptions {
  readonly store: Store;
  readonly holder: string;
  readonly clock: Clock;
  readonly detector: Pick<MasterDetector, "current">;
  readonly tls?: HostTls | undefined;
  /** Adds the value to a secret reference, if it can be decrypted. */
  readonly resolveSecret: (secret: Secret) => Secret;
  readonly log: (line: string) => void;
}

interface QueuedFailure {
  readonly failure: TaskFailure;
  readonly definition: AppDefinition | undefined;
  readonly frameworkId: string | undefined;
}

/** A round fetches the logs of this many failures and stores them in one commit. */
const maxFailuresPerRound = 10;
const roundPauseMs = 1_000;
/** How often expired records are deleted and a failed write is retried. */
const cleanupIntervalMs = 60_000;

export class FailureRecorder {
  readonly #options: FailureRecorderOptions;
  readonly #history: FailureStore;
  /** Each app's oldest and newest failure that wait for a round. Those in between are dropped. */
  readonly #crashes = new Map<AppId, readonly QueuedFailure[]>();
  readonly #losses = new Map<AppId, readonly QueuedFailure[]>();
  readonly #stopped = new AbortController();
  readonly #cleanup: Timer;
  #seen: MarathonState["failures"] = new Map();
  #isRunning = false;
  #hasLoggedError = false;

  constructor(options: FailureRecorderOptions) {
    this.#options = options;
    this.#history = new FailureStore(options.store, options.holder);
    this.#cleanup = startInterval(cleanupIntervalMs, () => void this.#run());
  }

  /** Queues the failures that are new in `state`. */
  observe(state: MarathonState): void {
    if (state.failures === this.#seen) return;
    for (const [appId, failure] of state.failures) {
      // A failure without a task is an error in the app's definition or in Marathon.
      if (failure === this.#seen.get(appId) || failure.taskId === "") continue;
      const queue = isCrash(failure) ? this.#crashes : this.#losses;
      if (queue.size >= maxFailures && !queue.has(appId)) continue;
      const definition = definitionOf(state, appId, failure.version) ?? state.apps.get(appId);
      const oldest = queue.get(appId)?.slice(0, 1) ?? [];
      queue.set(appId, [...oldest, { failure, definition, frameworkId: state.frameworkId }]);
    }
    this.#seen = state.failures;
    if (this.#hasQueued()) void this.#run();
  }

  /** Returns an app's failures, newest first. Throws ApiError 503 if the store cannot be read. */
  async of(appId: AppId): Promise<readonly FailureJson[]> {
    await this.#history.load().catch((error: unknown) => {
      throw apiError(503, `The failure history cannot be read: ${String(error)}`);
    });
    return this.#history.of(appId, this.#options.clock.now()).map(failureJson);
  }

  stop(): void {
    this.#cleanup.stop();
    this.#stopped.abort();
  }

  #hasQueued(): boolean {
    return this.#crashes.size + this.#losses.size > 0;
  }

  /** Runs rounds until the queues are empty. Never rejects. */
  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    if (this.#isRunning || signal.aborted) return;
    this.#isRunning = true;
    do {
      await this.#runRound().catch((error: unknown) => {
        if (!this.#hasLoggedError && !signal.aborted)
          this.#options.log(`cannot store the failure history, and will retry: ${String(error)}`);
        this.#hasLoggedError = true;
      });
      await pause(roundPauseMs, signal);
    } while (this.#hasQueued() && !signal.aborted);
    this.#isRunning = false;
  }

  async #runRound(): Promise<void> {
    const batch = [...this.#crashes, ...this.#losses].slice(0, maxFailuresPerRound);
    await Promise.all(batch.flatMap(([, queued]) => this.#dequeue(queued)).map((one) => this.#record(one)));
    if (this.#stopped.signal.aborted) return;
    await this.#history.save(this.#options.clock.now());
    this.#hasLoggedError = false;
  }

  /** Removes and returns the oldest of one app's queued failures. The app moves to the back of its queue. */
  #dequeue([oldest, ...rest]: readonly QueuedFailure[]): readonly QueuedFailure[] {
    if (oldest === undefined) return [];
    const queue = isCrash(oldest.failure) ? this.#crashes : this.#losses;
    queue.delete(oldest.failure.appId);
    if (rest.length > 0) queue.set(oldest.failure.appId, rest);
    return [oldest];
  }

  async #record(queued: QueuedFailure): Promise<void> {
    const { failure, definition } = queued;
    const values = secretNamesIn(definition?.secrets).map(
      (name) => this.#options.resolveSecret({ reference: { name } }).value?.data,
    );
    // Logs that cannot be masked are not stored.
    const wantsLogs = isCrash(failure) && definition !== undefined && !values.includes(undefined);
    const [stdout, stderr] = await Promise.all([
      wantsLogs ? this.#fetchLog(queued, "stdout") : undefined,
      wantsLogs ? this.#fetchLog(queued, "stderr") : undefined,
      // `save` reports a store that cannot be read.
      this.#history.load().catch(() => undefined),
    ]);
    const secrets = values.flatMap((value = "") => {
      const bytes = Buffer.from(value, "base64");
      return isUtf8(bytes) ? [bytes.toString(), bytes.toString().trim()] : [];
    });
    const configVersion = definition?.lastConfigChangeAt ?? failure.version;
    const earlier = this.#history.of(failure.appId, this.#options.clock.now());
    const isFirst = isCrash(failure) && beginsSeries({ ...failure, configVersion }, earlier);
    this.#history.add(failureRecordOf(failure, { configVersion, isFirst, secrets, stdout, stderr }));
  }

  /** Returns undefined if the agent or the sandbox is gone. */
  async #fetchLog(
    { failure: { taskId, slaveId: agentId }, frameworkId }: QueuedFailure,
    stream: "stdout" | "stderr",
  ): Promise<LogTail | undefined> {
    const { detector, tls } = this.#options;
    const master = detector.current;
    if (master === undefined || frameworkId === undefined) return undefined;
    return await fetchLogTail({ taskId, agentId, frameworkId, master, tls }, stream).catch(() => undefined);
  }
}

/**
 * The event loop of one leadership term: it takes events in order, decides, stores the result, and only then acts.
 * Events that arrive during a commit are decided together and stored in one commit.
 *
 * The engine stops if the store fails, because its memory may be ahead of the store. The next leader starts from the
 * store.
 */
import { type Clock, momentOf, type Random } from "../../base/time/clock.ts";
import { pause, startTimer } from "../../base/time/timers.ts";
import { leaderWaitTimings } from "../leader-wait.ts";
import type { Store } from "../store.ts";
import type { Command, CommandResult } from "./core/command.ts";
import {
  type CommandReply,
  type CoreEvent,
  type Decision,
  decide,
  decideTogether,
  rejectionDecision,
} from "./core/decide.ts";
import type { DecisionContext, MarathonEvent, MesosCall } from "./core/draft.ts";
import type { MarathonSettings, MarathonState } from "./core/state.ts";
import { invalidObject, NothingChanged, storageTimeout } from "./model/api-error.ts";
import { violation } from "./model/validate/violation.ts";
import { CommitInDoubt, FencedStore, NothingStored } from "./storage/fenced-store.ts";
import { requiredFormat } from "./storage/required-format.ts";
import { loadState, oversizedNodeError, storeOperationsOf } from "./storage/state-store.ts";
import { StoreCapacity } from "./storage/store-capacity.ts";
import { UptimeTimers } from "./uptime-timers.ts";

export interface LoadingOptions {
  readonly store: Store;
  readonly settings: MarathonSettings;
  readonly clock: Clock;
  readonly log: (line: string) => void;
}

export interface EngineOptions extends LoadingOptions {
  readonly holder: string;
  readonly random: Random;
  /** State preloaded before the election. Used only if nothing has been written since. */
  readonly ahead?: Promise<PreloadedState | undefined> | undefined;
  /** Called with the new state once it has been committed to the store. */
  readonly onStored?: (state: MarathonState) => void;
  readonly onCalls: (calls: readonly MesosCall[]) => void;
  readonly onEvents: (events: readonly MarathonEvent[]) => void;
  /** Called once, when the engine stops. */
  readonly onEnd: (cause: unknown) => void;
}

/** The whole stored state as of one commit. */
export interface LoadedState {
  readonly version: number;
  readonly room: StoreCapacity;
  readonly state: MarathonState;
}

async function loadAll({ store, clock, settings, log }: LoadingOptions): Promise<LoadedState> {
  // Read the version first, so that a commit during loading is detected.
  const version = await FencedStore.versionIn(store);
  const room = new StoreCapacity();
  const state = await loadState(room.counting(store), { ...momentOf(clock), settings, log });
  return { version, room, state };
}

export interface PreloadedState extends LoadedState {
  /**
   * Log lines from loading, to be logged only if this state is used. A load that overlaps another leader's writes can
   * wrongly report data as lost.
   */
  readonly lines: readonly string[];
}

export async function preloadState(options: Omit<LoadingOptions, "log">): Promise<PreloadedState> {
  const lines: string[] = [];
  const loaded = await loadAll({ ...options, log: (line) => lines.push(line) });
  return { ...loaded, lines };
}

interface QueuedEvent {
  readonly event: CoreEvent;
  readonly resolve?: (reply: CommandReply | undefined) => void;
  readonly reject?: (cause: unknown) => void;
}

const maxBatchedEvents = 500;
/**
 * Events that no client waits for are batched, because a decision examines all instances of the affected apps, whether
 * it handles one event or a hundred. The engine waits `gatherMs` plus `gatherPerWork` times the duration of the
 * previous decision, up to `maxGatherMs`.
 */
const gatherMs = 20;
const gatherPerWork = 4;
const maxGatherMs = 1_000;
/**
 * After a decision that launches tasks, the engine pauses for this many times the decision's duration, including the
 * time that the commit takes. Launches cause further work in Marathon, the master and ZooKeeper, and the pause keeps
 * the API responsive on a small machine.
 */
const launchPauseFactor = 2;
/** With this many events queued, the engine rejects commands. A 503 is better than a response after minutes. */
const maxWaitingEvents = 50_000;

export class Engine {
  readonly #options: EngineOptions;
  readonly #store: FencedStore;
  readonly #capacity: StoreCapacity;
  readonly #waiting: QueuedEvent[] = [];
  readonly #uptimes = new UptimeTimers((appId) => this.post({ type: "uptime", appId }));
  #state: MarathonState;
  #isRunning = false;
  #gatherUntil = Number.NEGATIVE_INFINITY;
  #pauseUntil = Number.NEGATIVE_INFINITY;
  /** Cuts short the wait for more events. */
  #stopWaiting: (() => void) | undefined;
  #hasEnded = false;

  private constructor(options: EngineOptions, store: FencedStore, { room, state }: LoadedState) {
    this.#options = options;
    this.#store = store;
    this.#capacity = room;
    this.#state = state;
  }

  static async start(options: EngineOptions): Promise<Engine> {
    const store = await FencedStore.take(options.store, options.holder);
    const ahead = await options.ahead;
    if (ahead === undefined || !store.follows(ahead.version))
      return new Engine(options, store, await loadAll(options));
    for (const line of ahead.lines) options.log(line);
    return new Engine(options, store, ahead);
  }

  /** The state after the latest decision. It may be a few milliseconds ahead of the store. */
  get state(): MarathonState {
    return this.#state;
  }

  post(event: CoreEvent): void {
    if (this.#hasEnded) return;
    this.#waiting.push({ event });
    this.#startDraining();
  }

  /** Resolves once `state` reflects the events that have been posted so far, or the engine has ended. */
  async caughtUp(): Promise<void> {
    const last = this.#waiting.at(-1);
    while (last !== undefined && this.#waiting.includes(last)) await pause(gatherMs);
  }

  /** Runs a command and resolves once its effect is stored. Throws ApiError. */
  async run(command: Command): Promise<CommandResult> {
    const reply = await new Promise<CommandReply | undefined>((resolve, reject) => {
      if (this.#hasEnded || this.#waiting.length >= maxWaitingEvents) {
        reject(this.#hasEnded ? new NothingChanged() : storageTimeout());
        return;
      }
      this.#waiting.push({ event: { type: "command", command }, resolve, reject });
      this.#stopWaiting?.();
      this.#startDraining();
    });
    if (reply === undefined) throw new Error(`command ${command.kind} got no reply`);
    if (!reply.ok) throw reply.error;
    return reply.result;
  }

  end(cause?: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#uptimes.stop();
    for (const { reject } of this.#waiting.splice(0)) reject?.(new NothingChanged());
    this.#options.onEnd(cause);
  }

  #startDraining(): void {
    if (this.#isRunning || this.#hasEnded) return;
    this.#isRunning = true;
    void this.#drain().finally(() => {
      this.#isRunning = false;
      if (this.#waiting.length > 0) this.#startDraining();
    });
  }

  async #drain(): Promise<void> {
    while (this.#waiting.length > 0 && !this.#hasEnded) {
      await this.#gather();
      const batch = this.#waiting.splice(0, this.#batchSize());
      try {
        await this.#handle(batch);
      } catch (cause) {
        const failure = cause instanceof NothingStored ? new NothingChanged() : storageTimeout();
        for (const { reject } of batch) reject?.(failure);
        this.end(cause);
      }
    }
  }

  /** A batch ends at the first offers event, because its launches are enough work for one decision. */
  #batchSize(): number {
    const offers = this.#waiting.findIndex(({ event }) => event.type === "offers");
    return offers === -1 ? maxBatchedEvents : Math.min(offers + 1, maxBatchedEvents);
  }

  /**
   * Waits for more events to batch, unless a command is queued. With a backlog of more than one batch, only the pause
   * after launches applies; otherwise events could arrive faster than they are decided.
   */
  async #gather(): Promise<void> {
    if (this.#waiting.some(({ event }) => event.type === "command")) return;
    const isBehind =
      this.#waiting.length >= maxBatchedEvents ||
      this.#waiting.some(({ event }) => event.type === "offers" && event.isFurther === true) ||
      this.#waiting.slice(this.#batchSize()).some(({ event }) => event.type === "offers");
    const waitMs =
      Math.max(this.#pauseUntil, isBehind ? Number.NEGATIVE_INFINITY : this.#gatherUntil) -
      this.#options.clock.monotonic();
    if (waitMs <= 0) return;
    await new Promise<void>((resolve) => {
      const timer = startTimer(waitMs, resolve);
      this.#stopWaiting = () => {
        timer.stop();
        resolve();
      };
    });
  }

  async #handle(batch: readonly QueuedEvent[]): Promise<void> {
    const { clock, random } = this.#options;
    const began = clock.monotonic();
    const decisions: Decision[] = [];
    const replies = new Map<QueuedEvent, CommandReply | undefined>();
    for (const run of runsOf(batch)) {
      const decision = this.#decide(run, { ...momentOf(clock), random });
      this.#state = decision.state;
      decisions.push(decision);
      for (const waiting of run) replies.set(waiting, decision.reply);
    }
    const now = clock.monotonic();
    this.#gatherUntil = now + Math.min(maxGatherMs, gatherMs + gatherPerWork * (now - began));
    const writes = decisions.flatMap((decision) => decision.writes);
    const operations = this.#capacity.openOnly(storeOperationsOf(writes));
    this.#capacity.note(operations);
    if (operations.length > 0)
      await this.#store.commit(operations, requiredFormat(writes)).catch((cause: unknown) => {
        if (!(cause instanceof CommitInDoubt && batch.some(({ event }) => event.type === "command")))
          throw cause;
        return this.#awaitCommitOutcome(cause, began + leaderWaitTimings.maxMs);
      });
    for (const [{ resolve }, reply] of replies) resolve?.(reply);
    // Leadership ended during the commit. The commit is stored, so the next leader will act on it.
    if (this.#hasEnded) return;
    this.#options.onStored?.(this.#state);
    for (const fault of decisions.flatMap(({ faults }) => faults)) this.#options.log(fault);
    const calls = decisions.flatMap((decision) => decision.calls);
    if (calls.length > 0) this.#options.onCalls(calls);
    if (calls.some(({ type }) => type === "ACCEPT"))
      this.#pauseUntil = now + Math.min(maxGatherMs, launchPauseFactor * (now - began));
    const events = decisions.flatMap((decision) => decision.events);
    for (const event of events) this.#uptimes.observe(event, this.#state);
    if (events.length > 0) this.#options.onEvents(events);
    // Yield to the event loop. Without a commit to await, back-to-back decisions would block all requests.
    if (operations.length === 0 && this.#waiting.length > 0) await new Promise(setImmediate);
  }

  /**
   * Handles a commit whose outcome is unknown. Stops the engine so that another leader can take over, then waits for
   * the outcome. Returns if the commit was stored, and throws otherwise.
   */
  async #awaitCommitOutcome(commitError: CommitInDoubt, until: number): Promise<void> {
    this.end(commitError);
    while (this.#options.clock.monotonic() < until) {
      const outcome = await this.#store.fateOfLast();
      if (outcome === "stored") return;
      if (outcome === "dropped") throw new NothingStored(commitError.message, { cause: commitError });
      if (outcome === "unknown") break;
      await pause(leaderWaitTimings.pollMs);
    }
    throw commitError;
  }

  #decide(run: readonly QueuedEvent[], context: DecisionContext): Decision {
    const [first] = run;
    if (first?.event.type === "command") {
      const decision = decide(this.#state, first.event, context);
      const operations = storeOperationsOf(decision.writes);
      const problem = oversizedNodeError(operations) ?? this.#capacity.problemWith(operations);
      if (problem !== undefined)
        return rejectionDecision(this.#state, invalidObject([violation("/", problem)]));
      // Count the writes before the commit, because the next command may be in the same batch.
      this.#capacity.note(operations);
      return decision;
    }
    const nonCommands = run.flatMap(({ event }) => (event.type === "command" ? [] : [event]));
    return decideTogether(this.#state, nonCommands, context);
  }
}

/**
 * Splits a batch into groups of events that are decided together. Each command is decided alone, because it may be
 * rejected. Other consecutive events share a group.
 */
function runsOf(batch: readonly QueuedEvent[]): readonly (readonly QueuedEvent[])[] {
  const runs: QueuedEvent[][] = [];
  for (const waiting of batch) {
    const last = runs.at(-1);
    const isNonCommand = waiting.event.type !== "command";
    if (isNonCommand && last !== undefined && last[0]?.event.type !== "command") last.push(waiting);
    else runs.push([waiting]);
  }
  return runs;
}

/**
 * Manages the machines of a run. Connections open on first use, and no more of them open at once than sshd accepts
 * (MaxStartups). Tasks with the same connection settings share a connection, and all connections are closed at the end.
 */
import pLimit, { type LimitFunction } from "p-limit";
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { Clock } from "../../../base/time/clock.ts";
import type { HostFacts } from "../../host-scripts/host-facts.ts";
import type { ConnectionPlan, OpenSession, Session } from "../../transport/session.ts";
import type { EngineEvent } from "../api/events.ts";
import { limits } from "../api/run-limits.ts";
import { Machine } from "./machine.ts";
import type { Mounts } from "./network-mounts.ts";
import { MachineState } from "./query-cache.ts";

export interface MachinesOptions {
  readonly openSession: OpenSession;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly emit: (event: EngineEvent) => void;
  /** Sends the initial message to a machine and returns its result. */
  readonly firstContact: (machine: Machine, host: string) => Promise<FirstContactResult>;
  readonly connectsAtOnce?: number;
}
export interface FirstContactResult extends Mounts {
  readonly base: HostFacts["base"];
  /** Identifies the machine, whichever host name it is reached by. */
  readonly machineId: string;
}

type ConnectReason = "play" | "ahead" | "task";

interface Entry {
  readonly machine: Machine;
  readonly host: string;
  contacted: Promise<void> | undefined;
  /**
   * The error from a prefetch connection attempt, and the value of `#activityCount` at the time. Until that counter changes,
   * another attempt would fail too.
   */
  refused: { readonly error: unknown; readonly happened: number } | undefined;
  /** The latest session. Its SSH login may outlive it, so `reset` uses this session to drop the login. */
  lastSession?: Session;
}

export class Machines {
  readonly #options: MachinesOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #entriesByHost = new Map<string, Entry[]>();
  readonly #localMachines: Machine[] = [];
  readonly #plans = new Map<Machine, ConnectionPlan>();
  readonly #states = new Map<string, MachineState>();
  readonly #connects: LimitFunction;
  readonly #warned = new Set<string>();
  /** Counts the run's steps and pauses. After any of them, an unreachable host may have become reachable. */
  #activityCount = 0;

  constructor(options: MachinesOptions) {
    this.#options = options;
    this.#connects = pLimit(options.connectsAtOnce ?? limits.connectsAtOnce);
  }

  /**
   * Returns the host's machine for these connection settings, connecting first if necessary. `reason` determines who
   * reports an unreachable host. For "play", it is reported here. For "task", the task reports it as its own failure.
   * For "ahead" (a prefetch), nobody does, because an earlier task may have yet to start the host.
   */
  async connected(host: string, plan: ConnectionPlan, reason: ConnectReason = "task"): Promise<Machine> {
    const key = keyOf(plan);
    const entry = this.#entries.get(key) ?? this.#addEntry(key, host, plan);
    const { refused } = entry;
    entry.refused = undefined;
    if (refused !== undefined && refused.happened === this.#activityCount) throw refused.error;
    entry.contacted ??= this.#contact(entry, reason);
    try {
      await entry.contacted;
    } catch (error) {
      entry.contacted = undefined;
      if (reason === "ahead") entry.refused = { error, happened: this.#activityCount };
      throw error;
    }
    return entry.machine;
  }

  /** Returns the machine for these settings if one exists, without connecting. */
  ifEntered(plan: ConnectionPlan): Machine | undefined {
    return this.#entries.get(keyOf(plan))?.machine;
  }

  planOf(machine: Machine): ConnectionPlan {
    const plan = this.#plans.get(machine);
    if (plan === undefined) throw new Error("the host is not part of this run");
    return plan;
  }

  #addEntry(key: string, host: string, plan: ConnectionPlan): Entry {
    const machine = new Machine({
      open: async () => {
        entry.lastSession = await this.#open(plan);
        return entry.lastSession;
      },
      now: () => this.#options.clock.monotonic(),
      onSlowStep: () => this.expire(),
      onStep: () => {
        this.#activityCount++;
      },
    });
    const entry: Entry = { machine, host, contacted: undefined, refused: undefined };
    this.#entries.set(key, entry);
    this.#entriesByHost.set(host, [...this.#entriesOf(host), entry]);
    if (plan.connection === "local") this.#localMachines.push(machine);
    this.#plans.set(machine, plan);
    return entry;
  }

  #open(plan: ConnectionPlan): ReturnType<OpenSession> {
    const open = () => this.#options.openSession({ ...plan, warn: this.#warn }, this.#options.signal);
    return plan.connection === "ssh" ? this.#connects(open) : open();
  }

  /** Emits each warning once, however often the host is connected to. */
  readonly #warn = (message: string): void => {
    if (this.#warned.has(message)) return;
    this.#warned.add(message);
    this.#options.emit({ type: "warning", atMs: this.#options.clock.now(), message });
  };

  #emit(host: string, fields: ConnectEventFields): void {
    this.#options.emit({ type: "connect", atMs: this.#options.clock.now(), host, ...fields });
  }

  async #contact({ machine, host }: Entry, reason: ConnectReason): Promise<void> {
    const { clock } = this.#options;
    const startedAt = clock.monotonic();
    const emit = (state: ConnectEventFields["state"], errorFields: ConnectErrorFields = {}): void =>
      this.#emit(host, { state, elapsedMs: clock.monotonic() - startedAt, ...errorFields });
    emit("connecting");
    try {
      const { base, machineId, ...mounts } = await this.#options.firstContact(machine, host);
      // Keep the results cached so far, unless the machine is already known under another name.
      const own = machine.isContacted ? new MachineState() : machine.answers.machine;
      const state = this.#states.get(machineId) ?? own;
      this.#states.set(machineId, state);
      Object.assign(state, mounts);
      machine.noteContact({ base, state });
      emit("connected");
    } catch (error) {
      emit("failed", reason === "play" ? connectErrorFields(error) : {});
      throw error;
    }
  }

  /** Implements `meta: reset_connection`. */
  async reset(host: string): Promise<void> {
    for (const entry of this.#entriesOf(host)) {
      await entry.lastSession?.forgetLogin?.();
      await entry.machine.dropSession();
      entry.contacted = undefined;
    }
  }

  /**
   * Sums the change counters (`MachineState.epoch`) of the host's machines. There can be several, for example with
   * `connection: local`.
   */
  epochOf(host: string): number {
    const states = new Set(this.#entriesOf(host).map(({ machine }) => machine.answers.machine));
    return [...states].reduce((sum, { epoch }) => sum + epoch, 0);
  }

  get controllerEpoch(): number {
    return this.#localMachines.reduce((sum, machine) => sum + machine.answers.epoch, 0);
  }

  roundTripsOf(host: string): number {
    return this.#entriesOf(host).reduce((sum, { machine }) => sum + machine.roundTrips, 0);
  }

  #entriesOf(host: string): Entry[] {
    return this.#entriesByHost.get(host) ?? [];
  }

  /** Expires the cached results of all machines, because anything may have happened meanwhile (rule: answers age). */
  expire(): void {
    this.#activityCount++;
    const now = this.#options.clock.monotonic();
    for (const { machine } of this.#entries.values()) machine.answers.expire(now);
  }

  /** Expires the results from before `atMs`, on all machines or on those that `isAffected` selects. */
  expireBefore(atMs: number, isAffected: (state: MachineState) => boolean = () => true): void {
    for (const { machine } of this.#entries.values())
      if (isAffected(machine.answers.machine)) machine.answers.expire(atMs);
  }

  /** Returns the machines on which a step has run since `atMs`. */
  changedSince(atMs: number): MachineState[] {
    return [...this.#states.values()].filter(({ changedAtMs }) => changedAtMs >= atMs);
  }

  /**
   * Expires the controller's cached query results after it was changed, because the controller may also be a host of
   * the run.
   */
  expireController(): void {
    const now = this.#options.clock.monotonic();
    for (const machine of this.#localMachines) machine.answers.expire(now);
  }

  interrupt(): void {
    for (const { machine } of this.#entries.values()) machine.interrupt();
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#entries.values()].map(({ machine }) => machine.close()));
  }
}

type ConnectEventFields = Omit<Extract<EngineEvent, { type: "connect" }>, "type" | "atMs" | "host">;
type ConnectErrorFields = Pick<Extract<EngineEvent, { type: "connect" }>, "message" | "error">;

export const connectErrorFields = (error: unknown): ConnectErrorFields => ({
  message: error instanceof Error ? error.message : String(error),
  ...(error instanceof ProvisionError ? { error } : {}),
});

const keyOf = ({ confirmHostKey: _asks, ...plan }: ConnectionPlan): string => JSON.stringify(plan);

/** What lives as long as a run: its inventory, hosts, machines and modules, and the way of its events. */

import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import pLimit, { type LimitFunction } from "p-limit";
import type { Clock } from "../../../base/clock.ts";
import { fileAndLine, ProvisionError } from "../../../base/errors.ts";
import type { JsonObject, JsonValue } from "../../../base/json.ts";
import type { Warn } from "../../../base/warn.ts";
import type { Inventory, InventoryHost } from "../../inventory/inventory.ts";
import {
  isImplicitLocalhost,
  listedName,
  matchPattern,
  termsOf,
  type Unmatched,
} from "../../inventory/match-pattern.ts";
import type { AnyModule } from "../../module-kit/module.ts";
import type { Task } from "../../playbook/model.ts";
import { heedingDuplicates } from "../../source/heeding-duplicates.ts";
import { type ParseText, parsingOnce } from "../../source/parse-once.ts";
import type { EmitEvent, EngineEvent } from "../api/events.ts";
import { limits } from "../api/run-limits.ts";
import type { RunRequest } from "../api/run-request.ts";
import type { Machine } from "../machine/machine.ts";
import type { Machines } from "../machine/machines.ts";
import { DelayTotal } from "./delay-total.ts";
import { growInventory, type HostGrowth } from "./grow-inventory.ts";
import type { FoundNote } from "./handler-types.ts";
import { HostState } from "./host-state.ts";
import { StartAtAndStep } from "./start-at-and-step.ts";

type Unstamped<E> = E extends EngineEvent ? Omit<E, "atMs"> : never;

export interface RunMeans {
  readonly emit: EmitEvent;
  readonly signal: AbortSignal;
  readonly machines: Machines;
}

export class RunState {
  readonly request: RunRequest;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly startedAtMs: number;
  readonly machines: Machines;
  readonly startAtAndStep: StartAtAndStep;
  /** Action plugins wait here for their turn: each is a process on the controller. */
  readonly actions: LimitFunction;
  /** Changed by add_host, group_by and refresh_inventory. */
  #inventory: Inventory;
  /** A copy of the inventory's hosts, made once and then updated in place. */
  #ownHosts: Map<string, InventoryHost> | undefined;
  readonly #growths: HostGrowth[] = [];
  /** Counts the tasks that loaded variables files or facts, on any host. */
  variablesEpoch = 0;
  /** Hosts that failed or could not be reached, by name. */
  readonly failures = new Map<string, "failed" | "unreachable">();
  /** Where Ansible has another exit code than the failures of the hosts would give. */
  exitCode: number | undefined;
  /** The first that has failed a task, and the first that was met while looking ahead. */
  readonly defects: Partial<Record<"atTurn" | "ahead", { readonly thrown: unknown }>> = {};
  /** Results of jobs that ended with their task, by id: they were never started on their host. */
  readonly endedJobs = new Map<string, JsonObject>();
  /** The `cmd` of jobs that nobody waits for, for async_status. It is not left on the host, as it may hold secrets. */
  readonly jobCommands = new Map<string, JsonValue>();
  /** Of any host. */
  lastStart: HostState["starting"];
  /** When a command last ended as a change, on any host. */
  lastCommandAtMs = Number.NEGATIVE_INFINITY;
  readonly startupDelays = new DelayTotal();
  /** The notes of owed handlers that each machine had at its first contact, whoever owes them. */
  readonly notesOn = new Map<Machine, readonly FoundNote[]>();
  /** Handlers that were only owed and have failed on some host, by `idOf`. */
  readonly failedOwed = new Set<string>();
  /** One pause for all hosts of a task. */
  readonly pauses = new Map<Task, Promise<string>>();
  readonly parseVars: ParseText = (text, file) => this.#parse(text, file, this.tell);
  readonly #parse: ParseText;
  readonly #emit: EmitEvent;
  readonly #hosts = new Map<string, HostState>();
  readonly #told = new Set<string>();
  readonly #modules = new Map<string, AnyModule>();
  readonly #barriers = new Set<string>();
  #taskIds = 0;
  #yieldedAtMs: number;
  #yielding: Promise<void> | undefined;

  constructor(request: RunRequest, { emit, signal, machines }: RunMeans) {
    this.request = request;
    this.clock = request.environment.clock;
    this.signal = signal;
    this.machines = machines;
    this.startAtAndStep = new StartAtAndStep(request);
    this.actions = pLimit(request.areForksUnsaid === true ? limits.actions : Math.max(1, request.forks));
    this.#inventory = request.inventory;
    this.#parse = request.parseVars ?? parsingOnce();
    this.#emit = emit;
    this.startedAtMs = this.clock.now();
    this.#yieldedAtMs = this.clock.monotonic();
  }

  get isInterrupted(): boolean {
    return this.signal.aborted;
  }

  get inventory(): Inventory {
    return this.#inventory;
  }

  /** False if nothing is new. */
  growInventory(growth: HostGrowth): boolean {
    const before = this.#inventory;
    // A machine that is added as 127.0.0.1, with a port of its own, must not get the plays of the controller.
    const hidesController = growth.isKnown !== true && isImplicitLocalhost(growth.name, before);
    const used = hidesController ? this.#controller(before) : undefined;
    const controller = before.controller ?? (used && listedName(used.name, before));
    this.#ownHosts ??= new Map(before.hosts);
    this.#inventory = growInventory(before, growth, this.#ownHosts);
    if (hidesController) this.#inventory = { ...this.#inventory, controller };
    this.#growths.push(growth);
    return this.#inventory !== before;
  }

  /** What the playbook has added stays. */
  async refreshInventory(): Promise<void> {
    const fresh = await this.request.reloadInventory?.();
    if (fresh === undefined) return;
    const { controller } = this.#inventory;
    this.#ownHosts = new Map(fresh.hosts);
    this.#inventory = { ...fresh, controller };
    for (const growth of this.#growths)
      this.#inventory = growInventory(this.#inventory, growth, this.#ownHosts);
  }

  emit(event: Unstamped<EngineEvent>): void {
    const stamped = { atMs: this.clock.now(), ...event } as EngineEvent;
    try {
      this.#emit(stamped);
    } catch (error) {
      // What one host has said may be more than a text can hold once it is laid out.
      if (!(error instanceof RangeError) || stamped.type !== "task-host") throw error;
      this.#emit({ ...stamped, result: { censored: "too large to be shown" }, diffs: [] });
    }
  }

  readonly tell: Warn = (...said) => heedingDuplicates(this.request.duplicateKeys, this.#tellOnce)(...said);

  readonly #tellOnce: Warn = (message, span) => {
    const place = span && fileAndLine(span);
    // What is odd in a text is so for every host and item.
    if (this.#told.has(`${place} ${message}`)) return;
    this.#told.add(`${place} ${message}`);
    this.warn(message, place);
  };

  warn(message: string, place?: string): void {
    this.emit({ type: "warning", message, place });
  }

  /** A pattern that matches nothing is as a rule worth only a warning: one playbook serves many inventories. */
  passOver({ error, near }: Unmatched, mayBeMissing = false): void {
    const { patternMismatch } = this.request;
    if (patternMismatch === "ignore") return;
    if (patternMismatch === "error" && !mayBeMissing)
      throw new ProvisionError({ ...error, why: "host_pattern_mismatch is set to error" });
    const { state, fix, span } = error;
    this.tell(near === undefined ? state : `${state} (${fix}?)`, span);
  }

  nextTaskId(): number {
    return ++this.#taskIds;
  }

  hosts(): Iterable<HostState> {
    return this.#hosts.values();
  }

  hostNamed(name: string): HostState {
    const known = this.#hosts.get(name);
    if (known !== undefined) return known;
    // The controller is one host, whether it is called localhost or 127.0.0.1, and keeps the name that came first.
    const twin = isImplicitLocalhost(name, this.inventory) ? this.#controller(this.inventory) : undefined;
    if (twin !== undefined) return twin;
    const host = new HostState(name, this.request.factCache?.read(name));
    this.#hosts.set(name, host);
    return host;
  }

  /** By a name that a playbook wrote: `localhost` may mean the host that the inventory lists as 127.0.0.1. */
  hostMeant(name: string): HostState {
    return this.hostNamed(listedName(name, this.inventory));
  }

  /** The implicit localhost, once it has been used. */
  #controller(inventory: Inventory): HostState | undefined {
    return [...this.#hosts.values()].find(({ name }) => isImplicitLocalhost(name, inventory));
  }

  hasHost(name: string): boolean {
    return this.#hosts.has(name);
  }

  noteFailed(host: HostState, how: "failed" | "unreachable"): void {
    if (this.failures.get(host.name) !== "unreachable") this.failures.set(host.name, how);
  }

  async loadModules(names: Iterable<string>): Promise<void> {
    for (const name of names) {
      if (!this.#modules.has(name)) this.#modules.set(name, await this.request.environment.loadModule(name));
    }
  }

  module(name: string): AnyModule {
    const module = this.#modules.get(name);
    if (module === undefined) throw new Error(`module ${name} was used before it was loaded`);
    return module;
  }

  moduleIfLoaded(name: string): AnyModule | undefined {
    return this.#modules.get(name);
  }

  /**
   * Skipped tasks, set_fact and answers that were asked ahead wait for nothing. Without this, a long row of them would
   * keep Ctrl-C, the display and the connections' signs of life from their turn.
   */
  async yieldIfBusy(): Promise<void> {
    if (this.clock.monotonic() - this.#yieldedAtMs < limits.busyMs) return;
    await setImmediate();
    this.#yieldedAtMs = this.clock.monotonic();
  }

  /**
   * The same within a loop, where hosts go side by side: by count and all together, or the clock would choose who comes
   * first in a group of `group_by`.
   */
  async yieldBeforeItem(index: number): Promise<void> {
    if (index === 0 || index % limits.busyItems !== 0) return;
    this.#yielding ??= setImmediate().then(() => {
      this.#yielding = undefined;
    });
    await this.#yielding;
  }

  /** Ends early when the run is interrupted, or by `cut`. Answers of before are old afterwards (rule: answers age). */
  async pause(ms: number, cut?: AbortSignal): Promise<void> {
    const signal = cut === undefined ? this.signal : AbortSignal.any([this.signal, cut]);
    try {
      await sleep(Math.max(0, ms), undefined, { signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    this.machines.expire();
  }

  ask(question: string, hidden: boolean): Promise<string> {
    if (this.request.prompt !== undefined) return this.request.prompt(question, hidden);
    return Promise.reject(
      new ProvisionError({
        code: "no-terminal",
        action: `show the prompt "${question.replace(/[:\s]+$/, "")}"`,
        state: "there is no terminal",
        why: "vars_prompt requires an interactive terminal",
      }),
    );
  }

  /** A barrier is told once, however often asking ahead meets it. */
  noteBarrier(barrier: {
    readonly task: () => string;
    readonly place: string;
    readonly reason: string;
  }): void {
    const { place, reason } = barrier;
    const key = `${place} ${reason}`;
    if (this.#barriers.has(key)) return;
    this.#barriers.add(key);
    this.emit({ type: "barrier", task: barrier.task(), place, reason });
  }

  /** What --limit leaves of these names. */
  limited(names: readonly string[]): readonly string[] {
    const { limit, environment } = this.request;
    if (limit === undefined || limit.length === 0) return names;
    const missed: Unmatched[] = [];
    const onUnmatched = (each: Unmatched): void => void missed.push(each);
    const options = { action: "limit the run", cwd: environment.cwd, onUnmatched };
    const kept = new Set(matchPattern(limit, this.inventory, options));
    const spares =
      missed.length > 0 && termsOf(limit, this.inventory, options).some((term) => term.startsWith("!"));
    for (const each of missed) {
      // A misspelt `!db` would let the run reach the very hosts that it was to spare.
      if (kept.size === 0 || (spares && each.near !== undefined)) throw each.error;
      this.passOver(each);
    }
    return names.filter((name) => kept.has(name));
  }
}

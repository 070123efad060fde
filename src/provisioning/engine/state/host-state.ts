/** A host of the inventory during a run: what it said, what was set for it, how it fares. */

import { isJsonObject, type JsonObject, type JsonValue } from "../../../base/json.ts";
import type { FactRequest } from "../../host/facts-script.ts";
import type { Task } from "../../playbook/model.ts";
import type { Become } from "../../transport/become-methods.ts";
import type { Variable } from "../../vars/variable.ts";
import { type VariableSnapshot, VariableStore } from "../../vars/variable-store.ts";
import type { HostRecap, TaskStatus } from "../api/events.ts";
import type { ActingUser } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import type { QuestionBy } from "../machine/message-types.ts";
import { bareNames, isLikeGathered, prefixed } from "./fact-names.ts";
import { Dues, type FoundNote, type Handler, type WrittenNote } from "./handler-types.ts";

/** Why a host takes part in the play no longer. */
export type Stop =
  /** A rescue may bring it back, and sees the task as `ansible_failed_task`: only then it is rendered. */
  | {
      readonly why: "failed";
      readonly task: (() => JsonObject) | undefined;
      readonly result: JsonObject;
      /** A rescue is sure to come, so the host stays among ansible_play_hosts. */
      readonly isCaught?: boolean;
      /** Another host failed for it, under run_once. */
      readonly isShared?: true;
    }
  | { readonly why: "unreachable" }
  /**
   * By meta end_host, end_play or end_batch, which is no failure. `isGone`: it is not among ansible_play_hosts either.
   * `wasCleared`: it had failed before clear_host_errors, and goes on behind a block that would have caught the failure.
   */
  | { readonly why: "ended"; readonly isGone?: true; readonly wasCleared?: true }
  /** Ended because of another host: any_errors_fatal, max_fail_percentage, a rolling wave that was lost. */
  | {
      readonly why: "halted";
      readonly reason: string;
      readonly rescuable: boolean;
      /** Behind a lost wave: it gets no `always` and no forced handler. */
      readonly isLeftAlone?: true;
    };

/** Such a host still gets each `always` around it, and its handlers if they are forced. */
export const getsCleanup = (stop: Stop | undefined): boolean =>
  stop?.why === "failed" || (stop?.why === "halted" && stop.isLeftAlone !== true);

/** Facts that are gathered without a task for it. As in Ansible, the play's `become` and environment count. */
export interface PlayFacts extends FactRequest {
  readonly actingUser: ActingUser;
  /** Patterns of the facts that are kept. Undefined: all are. */
  readonly filter?: readonly string[] | undefined;
}

/** What goes with the first message to the host's machine. */
export interface FirstContact {
  wantsFacts: boolean;
  /** Others have begun the play while this host is still being connected to. It never rejects. */
  late?: Promise<unknown> | undefined;
  /** The user whose shell is opened meanwhile. */
  become: Become | undefined;
  /**
   * Questions of the play's first tasks. They are asked once: a machine that is contacted again is in the middle of a
   * play.
   */
  askAhead: ((machine: Machine) => Promise<readonly QuestionBy[]>) | undefined;
}

/** A result of check mode that a real run may give otherwise. */
interface UnmadeResult {
  /** Of a command that was left out, or made of that. */
  readonly isMadeUp: boolean;
  /** Its task never counts as changed (changed_when: false). */
  readonly isUnchanged?: boolean;
  /** It is skipped for check mode's sake. */
  readonly isLeftOut?: boolean;
}

type Count = "ok" | "changed" | "unreachable" | "failed" | "skipped" | "rescued" | "ignored";

export class HostState {
  readonly name: string;
  /** `ansible_facts` as gathered or set; undefined until then. */
  facts: JsonObject | undefined;
  /** Kinds of facts, and parts of the minimum, that were gathered whole. Undefined: those that the play wants are still missing. */
  factKinds: ReadonlySet<string> | undefined;
  /** The key of the acting user that gathered them. Undefined after a `setup`, which anybody may have run. */
  factsBy: string | undefined;
  /** The fact `python` as it was gathered last, asked for or not: discovered_interpreter_python is made of it. */
  python: JsonValue | undefined;
  /** No Python was named when facts were gathered. */
  looksForPython = false;
  /** What had been done to the host when they were gathered, and when that was: see gather-keywords.ts. */
  factsOf = { epoch: 0, atMs: 0 };
  /**
   * Learnt by modules (getent, service_facts, …) or set with `cacheable`, by the names of their variables, with or
   * without the prefix. Tasks see them beside the gathered ones.
   */
  moduleFacts: JsonObject = {};
  /** Values of register and set_fact. They are data: never rendered. */
  readonly setVars = new VariableStore();
  /** What `hostvars` shows of them while a loop sets some: Ansible keeps those only after the last item. */
  setBeforeLoop: VariableSnapshot | undefined;
  readonly includeVars = new Map<string, Variable>();
  /** An expression that touches a fact has it gathered. Off for hosts of plays with gather_facts: false only. */
  gathersOnDemand = false;
  /** The facts that the play wants. Undefined: all. */
  playFacts: PlayFacts | undefined;
  readonly firstContact: FirstContact = { wantsFacts: false, become: undefined, askAhead: undefined };
  /** Set once the host takes no further part in the play at hand. */
  stop: Stop | undefined;
  /** Failed or unreachable in an earlier play: the host takes part in none any more. */
  isLost = false;
  /** The host reached a module that is not installed. No rescue runs for it, and the run fails. */
  hasMissingModule = false;
  /** It has failed for good, and is active only to go through `always` or its forced handlers. */
  isWindingUp = false;
  /** How many `always` it is in. */
  alwaysDepth = 0;
  /** Runs what the host missed of the play since it was not reached: once its errors are cleared, as with Ansible. */
  missed: (() => Promise<void>)[] = [];
  /** How often meta: clear_host_errors was reached. */
  clearings = 0;
  /** Handlers that run at the next flush, each with the last `load` whose twin of it may run in its place. */
  readonly notified = new Map<Handler, number>();
  dues = new Dues();
  /** Those that its tasks have reached: its own, the controller, delegates. */
  readonly machines = new Set<Machine>();
  /** The keys of all notes that it has taken or written in this run: none is taken twice. */
  readonly knownNotes = new Set<string>();
  /** Its notes of earlier runs that are not paid yet. */
  foundNotes: readonly FoundNote[] = [];
  /** Notes of owed handlers on the host's disk, by their keys. */
  readonly writtenNotes = new Map<string, WrittenNote>();
  /** Handlers whose notes were written before steps that changed nothing, or failed: they are not owed. */
  readonly notedInVain = new Set<Handler>();
  /** Check mode left out a change: what is learnt now may be wrong (rule: unsure in check mode). */
  isUnsure = false;
  starting: Starting | undefined;
  /** By the names of their variables. */
  readonly unmadeResults = new Map<string, UnmadeResult>();
  /** Ansible's check mode would have failed it by now, for a made-up result: `check_mode: false` counts no longer. */
  isPastFailure = false;
  elapsedMs = 0;
  readonly #counts: Record<Count, number> = {
    ok: 0,
    changed: 0,
    unreachable: 0,
    failed: 0,
    skipped: 0,
    rescued: 0,
    ignored: 0,
  };

  /** The host has a line in the recap. */
  tookPart = false;

  /** `cached`: facts of an earlier run, by the names of their variables. */
  constructor(name: string, cached?: JsonObject) {
    this.name = name;
    if (cached !== undefined) this.keepFacts(cached);
  }

  /** By the names of their variables. Those that gathering gives too last until it does so. */
  keepFacts(facts: JsonObject): void {
    const entries = Object.entries(facts);
    const gathered = Object.fromEntries(entries.filter(([name]) => isLikeGathered(name)));
    this.facts = { ...this.facts, ...bareNames(gathered) };
    this.addModuleFacts(Object.fromEntries(entries.filter(([name]) => !isLikeGathered(name))));
  }

  /** Updates in place, because a loop may add thousands. Unlike assignment, this treats `__proto__` as a plain key. */
  addModuleFacts(facts: JsonObject): void {
    for (const [name, value] of Object.entries(facts))
      Object.defineProperty(this.moduleFacts, name, { value, enumerable: true, configurable: true });
  }

  /** What is gathered from now on replaces what modules have learnt (hostname tells ansible_fqdn). True if there is any. */
  yieldLearntFacts(): boolean {
    const learnt = this.moduleFacts;
    if (!Object.keys(learnt).some(isLikeGathered)) return false;
    this.moduleFacts = {};
    this.keepFacts(learnt);
    return true;
  }

  /** All facts, by the names of their variables. */
  get factVariables(): JsonObject {
    return { ...prefixed(this.facts ?? {}), ...this.moduleFacts };
  }

  get pythonPath(): JsonValue | undefined {
    return isJsonObject(this.python) ? this.python["executable"] : undefined;
  }

  get isActive(): boolean {
    return this.stop === undefined && !this.isLost;
  }

  /** As Ansible counts: a changed task is ok too, an ignored failure is both ok and ignored. */
  count(status: TaskStatus, changed = false): void {
    this.tookPart = true;
    const counts = this.#counts;
    if (status === "ok" || status === "unsure") counts.ok++;
    else if (status === "changed" || status === "would-change") {
      counts.ok++;
      counts.changed++;
    } else if (status === "ignored") {
      counts.ok++;
      counts.ignored++;
      if (changed) counts.changed++;
    } else counts[status]++;
  }

  /** The number of tasks that were not skipped. */
  get tasksRun(): number {
    const { ok, failed, rescued, unreachable } = this.#counts;
    return ok + failed + rescued + unreachable;
  }

  recap(roundTrips: number): HostRecap {
    return { host: this.name, ...this.#counts, elapsedMs: Math.round(this.elapsedMs), roundTrips };
  }
}

/** A program that a task has just started, or told to end (rule: time to start). */
export interface Starting {
  /** When Ansible would have come to the last task since. */
  readonly dueAtMs: number;
  readonly overAtMs: number;
  readonly kind: "start" | "job";
  /** Hosts do not wait for each other within it. */
  readonly task: Task;
}

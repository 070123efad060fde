/**
 * Answers of one machine, and how long they are believed: for the same question by the same user, until something is
 * done to the machine or time has passed (rules: same question, stale after a step, answers age).
 */
import type { Answer, Question } from "../../host/question.ts";
import type { WhoseShells } from "../../transport/session.ts";
import { KeyedMutex } from "./keyed-mutex.ts";
import { questionIdentity } from "./question-identity.ts";

export interface Stored {
  readonly answer: Answer;
  readonly epoch: number;
  /** When the answer came, by the monotonic clock. */
  readonly atMs: number;
}

/** Questions whose answers change by themselves. */
const volatile: ReadonlySet<Question["of"]> = new Set(["unit", "script", "tcp", "http"]);

export const questionKey = (question: Question, actingUser: string): string =>
  `${actingUser}\u0000${questionIdentity(question)}`;

export type Outdated = WhoseShells | "homes";

/** What is true of a machine by whatever name it is reached. */
export class MachineState {
  /** Counts what was done to the machine: an answer of another epoch is stale. */
  epoch = 0;
  /** When the epoch last changed. */
  changedAtMs = Number.NEGATIVE_INFINITY;
  /** Jobs of `async` that live on the machine. */
  jobs = 0;
  /** Check mode left out a change: what is learnt now may be wrong (rule: unsure in check mode). */
  isUnsure = false;
  /** Keeps tasks apart that change the same file (rule: in turn). */
  readonly fileMutex = new KeyedMutex();
  /** One for each way of reaching the machine: it hears what steps by another way have outdated (rule: fresh shells). */
  readonly ways = new Set<(outdated: Outdated) => void>();
  /** Units of systemd that the run has started. */
  readonly startedUnits = new Set<string>();
  /** Folders of network file systems. */
  networkMounts: readonly string[] = [];
}

export interface AnswerAges {
  /** How long answers that change by themselves are believed. */
  readonly volatileMs: number;
  /** How long all other answers are believed: somebody else may be at work on the machine too. */
  readonly steadyMs: number;
}

export class AnswerStore {
  readonly #answers = new Map<string, Stored>();
  readonly #ages: AnswerAges;
  #machine = new MachineState();
  /** Answers from before this time are not believed. */
  #sinceMs = Number.NEGATIVE_INFINITY;

  constructor(ages: AnswerAges) {
    this.#ages = ages;
  }

  get epoch(): number {
    return this.#machine.epoch;
  }

  get machine(): MachineState {
    return this.#machine;
  }

  /** The machine is known by another name already. What was asked since its last change still holds. */
  share(machine: MachineState): void {
    if (machine === this.#machine) return;
    for (const [key, stored] of this.#answers) {
      if (stored.atMs > machine.changedAtMs) this.#answers.set(key, { ...stored, epoch: machine.epoch });
      else this.#answers.delete(key);
    }
    this.#machine = machine;
  }

  /** Something was done to the machine, or may have been. */
  bump(nowMs: number): number {
    this.#answers.clear();
    this.#machine.changedAtMs = nowMs;
    return ++this.#machine.epoch;
  }

  /** Time has passed in which anybody may have done anything. */
  expire(nowMs: number): void {
    this.#sinceMs = Math.max(this.#sinceMs, nowMs);
  }

  /** An answer that a step has overtaken is thrown away. */
  keep(key: string, stored: Stored): void {
    if (stored.epoch === this.#machine.epoch) this.#answers.set(key, stored);
  }

  find(key: string, question: Question, nowMs: number): Answer | undefined {
    const stored = this.#answers.get(key);
    if (stored === undefined || stored.epoch !== this.#machine.epoch) return undefined;
    const ageMs = volatile.has(question.of) ? this.#ages.volatileMs : this.#ages.steadyMs;
    return nowMs - stored.atMs > ageMs || stored.atMs < this.#sinceMs ? undefined : stored.answer;
  }
}

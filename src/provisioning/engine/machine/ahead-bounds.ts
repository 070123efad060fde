/** How far one machine is asked ahead, and which questions wait for the turn of their task. */
import type { Question } from "../../host/question.ts";
import { limits } from "../api/run-limits.ts";
import type { AnswerStore } from "./answer-store.ts";
import { isFramed } from "./question-frames.ts";
import { questionIdentity } from "./question-identity.ts";

export class AheadBounds {
  readonly #answers: AnswerStore;
  /** What tasks have told the machine at their turn: it is no secret to it any more (rule: secrets wait). */
  readonly told = new Set<string>();
  readonly #givenUp = new Set<string>();
  #window: number = limits.aheadTasks;
  /** What tasks of dear modules were asked ahead for already. */
  readonly #dear = new Set<string>();
  /** Those of them that were asked for again behind steps. */
  readonly #repeated = new Set<string>();
  #acts = false;
  #dearWindow = 1;
  /** By module: how many of these the message at hand asks for again. */
  readonly #again = new Map<string, number>();

  constructor(answers: AnswerStore) {
    this.#answers = answers;
  }

  /** How many tasks are looked at ahead: few while the host is being changed, all once it is not. */
  nextWindow(acts: boolean): number {
    this.#window = acts ? limits.aheadTasksWhileChanging : Math.min(limits.aheadTasks, this.#window * 4);
    this.#dearWindow = acts ? 1 : Math.min(limits.aheadDearAgain, this.#dearWindow * 2);
    this.#again.clear();
    this.#acts = acts;
    return this.#window;
  }

  /**
   * Whether the message at hand may ask these questions of one task or item (rule: dear once). `isNext`: no other that
   * asks stands before it, whose change would waste the answer once more.
   */
  admitsDear(module: string, questions: readonly Question[], isNext: boolean): boolean {
    const key = questions.map(questionIdentity).join();
    if (!this.#dear.has(key)) {
      this.#dear.add(key);
      return true;
    }
    const again = (this.#again.get(module) ?? 0) + 1;
    this.#again.set(module, again);
    if (again > this.#dearWindow) return false;
    if (!this.#acts || isNext) return true;
    if (this.#repeated.has(key)) return false;
    this.#repeated.add(key);
    return true;
  }

  isAskedAtItsTurn(question: Question): boolean {
    if (!isFramed(question) || (question.of === "script" && question.atItsTurn === true)) return true;
    if (this.#givenUp.size > 0 && this.#givenUp.has(questionIdentity(question))) return true;
    if (question.of !== "path") return false;
    const { path } = question;
    return this.#answers.machine.networkMounts.some(
      (mount) => path === mount || path.startsWith(`${mount}/`),
    );
  }

  /** It or one beside it took too long or said too much: asked ahead again, it would hold up every message. */
  giveUp(question: Question): void {
    this.#givenUp.add(questionIdentity(question));
  }
}

/** What leaves for a machine in one go, and what comes back. */

import type { Answers, Question } from "../../host/question.ts";
import type { Step, StepResult } from "../../host/step.ts";
import type { Frame, Session } from "../../transport/session.ts";
import type { ActingUser } from "./acting-user.ts";
import type { Bulk, DoneItem } from "./bulk-steps.ts";
import { isFramed } from "./question-frames.ts";
import { questionIdentity } from "./question-identity.ts";
import type { RsyncDelegate } from "./relay-rsync.ts";
import type { Found } from "./steps-to-scripts.ts";

export interface QuestionBy {
  readonly actingUser: ActingUser;
  readonly question: Question;
}

/** Scripts of the engine, then the steps in order, then the questions. */
export interface Message {
  readonly actingUser: ActingUser;
  readonly before?: readonly Frame[];
  readonly steps: readonly Step[];
  /** What the steps were planned from. */
  readonly found?: Found;
  /** Questions of the task at hand: they must be answered. */
  readonly own: readonly Question[];
  /** Questions of what follows: they may fail in silence (rule: silent ahead). */
  readonly ahead: readonly QuestionBy[];
  readonly stepTimeoutMs: number;
  /** By when its own questions must be answered. */
  readonly deadline?: number | undefined;
  /** Where rsync is started. Absent: on the controller. */
  readonly rsyncFrom?: (() => Promise<RsyncDelegate>) | undefined;
  /** Loop items whose steps run behind these. */
  readonly bulk?: Bulk;
  /** The steps are to outlive the connection. */
  readonly job?: MessageJob | undefined;
}

export interface MessageJob {
  readonly jobId: string;
  /** A step that takes longer has failed, though it goes on until its timeout. */
  readonly lateSeconds: number;
  /** Where the folders of jobs lie, as it is written. */
  readonly folder: string;
  /** Before each try to connect again. False: the run is interrupted. */
  waitForHost(ms: number): Promise<boolean>;
}

export interface Timing {
  networkMs: number;
  hostMs: number;
}
export interface Reply {
  readonly steps: readonly StepResult[];
  readonly own: Answers;
  readonly timing: Timing;
  /** Items of the bulk whose steps ended well. */
  readonly doneItems: readonly DoneItem[];
}

export interface Asking {
  readonly questions: readonly Question[];
  readonly epoch: number;
  /** Some of them are of later tasks: they may fail in silence (rule: silent ahead). */
  readonly isAhead: boolean;
  readonly timing: Timing;
}

/** Questions, and what came of them. */
export interface Heard {
  readonly asked: readonly Question[];
  readonly answers: Answers | undefined;
  readonly epoch: number;
  readonly atMs: number;
  /** True if the steps before the questions ended well. */
  readonly isWhole: boolean;
}

/** Scripts of the engine that are sent ahead of the questions of the same user. */
export interface OwnFrames {
  readonly actingUser: ActingUser;
  readonly frames: readonly Frame[];
}

/** The task's own questions, then those ahead by the same user, each once. Only those that a script can answer. */
export function framedQuestions({ own, ahead, actingUser }: Message): readonly Question[] {
  const byText = new Map<string, Question>();
  const ofSameUser = ahead.filter((asked) => asked.actingUser.key === actingUser.key);
  for (const question of [...own, ...ofSameUser.map(({ question }) => question)])
    if (isFramed(question)) byText.set(questionIdentity(question), question);
  return [...byText.values()];
}

/** One message for each acting user: an answer belongs to who asked. */
export function byActingUser(asked: readonly QuestionBy[], first?: OwnFrames): Message[] {
  const groups = new Map<string, { readonly actingUser: ActingUser; readonly ahead: QuestionBy[] }>();
  if (first !== undefined) groups.set(first.actingUser.key, { actingUser: first.actingUser, ahead: [] });
  for (const each of asked) {
    const { actingUser } = each;
    const group = groups.get(actingUser.key) ?? { actingUser, ahead: [] };
    group.ahead.push(each);
    groups.set(actingUser.key, group);
  }
  return [...groups.values()].map((group) => ({
    ...group,
    steps: [],
    own: [],
    stepTimeoutMs: 0,
    ...(group.actingUser.key === first?.actingUser.key ? { before: first.frames } : {}),
  }));
}

export interface MachineOptions {
  readonly open: () => Promise<Session>;
  /** A clock that never jumps. */
  readonly now: () => number;
  /** Called after a slow step: the answers of all machines are old then (rule: answers age). */
  readonly onSlowStep: () => void;
  readonly onStep: () => void;
}

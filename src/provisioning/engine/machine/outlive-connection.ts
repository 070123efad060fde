/**
 * The message of a task with `async`. Its steps go on without the connection (module-kit/lasting-step.ts), so after a
 * loss the message is sent again until their time is over: it waits for what runs, and tells what has ended.
 */
import { ProvisionError } from "../../../base/errors.ts";
import { newNonce } from "../../host/compile-questions.ts";
import {
  endStepsSh,
  goneWords,
  type LastingSteps,
  lastingStepSh,
  lateWords,
} from "../../module-kit/lasting-step.ts";
import type { Frame, FrameResult } from "../../transport/session.ts";
import { limits } from "../api/run-limits.ts";
import type { Message, MessageJob } from "./message-types.ts";
import { withEnvironment } from "./question-frames.ts";
import { isLostConnection } from "./steps-after-lost-reply.ts";

export interface JobMessage {
  readonly job: MessageJob;
  readonly message: Pick<Message, "actingUser" | "stepTimeoutMs">;
  readonly frames: readonly Frame[];
  /** Those of the frames that are steps. The others may run twice. */
  readonly acting: readonly Frame[];
  /** Over a new connection if the last one was lost. */
  send(frames: readonly Frame[]): Promise<readonly FrameResult[]>;
}

export async function outliveConnection(request: JobMessage): Promise<readonly FrameResult[]> {
  const { job, message, send } = request;
  const steps = {
    folder: job.folder,
    name: `${job.jobId}.${newNonce()}`,
    seconds: message.stepTimeoutMs / 1000,
    lateSeconds: job.lateSeconds,
  };
  const heard = await untilHeard(request, steps);
  // Only now is it sure that the results have arrived. A folder that stays is no reason to fail a task that is done.
  const script = atHome(endStepsSh(steps), request);
  await send([{ kind: "ask", script, timeoutMs: limits.questionTimeoutMs }]).catch((error: unknown) => {
    if (!(error instanceof ProvisionError)) throw error;
  });
  if (heard instanceof ProvisionError) throw heard;
  return heard.map((result) => withLimit(result, steps));
}

/** Throws the loss if the host stays away. Gives an error where the host is there, but no results are to be had. */
async function untilHeard(
  request: JobMessage,
  steps: LastingSteps,
): Promise<readonly FrameResult[] | ProvisionError> {
  const { job, message, send } = request;
  const deadline = performance.now() + message.stepTimeoutMs + limits.jobGraceMs;
  let lost: ProvisionError | undefined;
  for (let pauseMs: number = limits.reconnectPauseMs; ; pauseMs = Math.min(2 * pauseMs, limits.jobPauseMs)) {
    try {
      const results = await send(framesOf(request, steps, lost !== undefined));
      const isGone = results.some((result) => endsWith(result, goneWords(steps.name)));
      return isGone && lost !== undefined ? lost : results;
    } catch (error) {
      if (!(error instanceof ProvisionError)) throw error;
      // One more try is always made: a silent line may be noticed only when the time is over.
      if (lost !== undefined && (!isAway(error) || performance.now() > deadline)) throw lost;
      if (lost === undefined && !isLostConnection(error)) return error;
      lost ??= error;
    }
    if (!(await job.waitForHost(pauseMs))) throw lost;
  }
}

/** A login that is refused is not tried again and again: that gets the controller banned. */
const isAway = ({ code }: ProvisionError): boolean => code.startsWith("connection-");

const framesOf = (request: JobMessage, steps: LastingSteps, wasSent: boolean): Frame[] =>
  request.frames.map((frame, number) => {
    if (!request.acting.includes(frame)) return frame;
    const script = atHome(lastingStepSh(steps, { script: frame.script, number, wasSent }), request);
    // Vital, so that an interrupt between two steps keeps the connection over which the second one is then ended.
    return { ...frame, script, isVital: true, timeoutMs: frame.timeoutMs + limits.jobGraceMs };
  });

/** Of the task's environment only this counts for where jobs lie. The rest is the step's alone. */
function atHome(script: string, { message }: JobMessage): string {
  const { HOME } = message.actingUser.env;
  return withEnvironment(script, HOME === undefined ? {} : { HOME });
}

const endsWith = ({ stderr }: FrameResult, words: string): boolean =>
  Buffer.from(words).equals(stderr.subarray(-words.length));

function withLimit(result: FrameResult, { name, seconds }: LastingSteps): FrameResult {
  if (!endsWith(result, lateWords(name))) return result;
  const stderr = result.stderr.subarray(0, -lateWords(name).length);
  return { ...result, stderr, code: -1, timedOut: true, elapsedMs: seconds * 1000 };
}

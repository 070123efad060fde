/**
 * One persistent sh on one channel: opens it, sends batches of scripts (frames) and returns the result of each script.
 * It never retries. When the shell becomes unusable it reports why, and live-shell.ts decides what to do.
 */

import type { ProvisionError } from "../../base/errors/errors.ts";
import { decodeHostText } from "../../base/text/surrogate-escape.ts";
import { newNonce } from "../host-scripts/queries/compile-queries.ts";
import type { Become } from "./become-methods.ts";
import {
  becomeFailedError,
  endsWithPrompt,
  isUnexpectedSuPrompt,
  type ShellLaunch,
} from "./become-methods.ts";
import type { Channel } from "./channel.ts";
import { encodeMessage, shellPreamble } from "./frame-protocol.ts";
import { limits } from "./limits.ts";
import { ControlLineReader } from "./mark-reader.ts";
import {
  appendLateOutput,
  appendOutput,
  currentFrameResult,
  finishFrame,
  hasFrameEnded,
  type KillShell,
  type MessageOutcome,
  newFrameState,
  outputCloseTimeoutMs,
  type PendingMessage,
  type StreamName,
} from "./pending-message.ts";
import { SendQueue } from "./send-queue.ts";
import type { Frame, ShellProcess } from "./session.ts";
import {
  becomeInterceptedError,
  connectionLostError,
  endlessLoginOutputError,
  loginShellExitedError,
  noBuiltinPrintfError,
  openTimeoutMs,
  outputTooLargeError,
  shellTimeoutError,
} from "./shell-errors.ts";

export interface ShellOptions {
  readonly host: string;
  readonly become: Become | null;
  readonly launch: ShellLaunch;
  readonly connectTimeoutMs?: number;
  /**
   * Processes that the new shell kills at startup: "PID" for an old shell, or "-GROUP PID" for an old shell and its
   * current command.
   */
  readonly kill: readonly string[];
  readonly trustedUsers?: readonly string[];
}

/** The longest delay that Node's timers support. */
const maxTimerMs = 2 ** 31 - 1;

export class ShellConnection {
  readonly #channel: Channel;
  readonly #options: ShellOptions;
  readonly #nonce = newNonce();
  readonly #openTimer: NodeJS.Timeout;
  readonly #outgoing: SendQueue;
  #isReady: boolean;
  readonly #readers: Readonly<Record<StreamName, ControlLineReader>>;
  readonly #helloReceived: Record<StreamName, boolean> = { stdout: false, stderr: false };
  #pid = "";
  #group = "";
  #startedAt = "";
  /** True if the connection ended while a batch of scripts was still running. */
  #isCutOff = false;
  #startupOutput: Record<StreamName, Buffer> = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) };
  #passwordSent = false;
  #askedAgain = false;
  #isInterrupted = false;
  #pending: PendingMessage | undefined;
  #nextId = 1;
  #dead: ProvisionError | undefined;
  /** The IDs of two scripts: the last one that the shell reported as begun, and the one that timed out. */
  #lastBegun = 0;
  #givenUpAt = Number.POSITIVE_INFINITY;
  /**
   * Tracks the killing of this shell, which is needed if a background process blocks it while more scripts are queued
   * in it.
   */
  #killing: Promise<void> | "done" | undefined;

  constructor(channel: Channel, options: ShellOptions) {
    this.#channel = channel;
    this.#options = options;
    this.#outgoing = new SendQueue(channel, this.#nonce, {
      progress: (id) => this.#onProgress(id),
      unreadable: (id, error) => this.#onUnreadable(id, error),
      failed: (error) => this.#fail(connectionLostError(options.host, String(error), error)),
    });
    const first = shellPreamble(this.#nonce, options.kill, options.trustedUsers, Boolean(options.become));
    this.#outgoing.push([Buffer.from(first)]);
    this.#isReady = options.launch.ready === undefined;
    this.#openTimer = setTimeout(
      () => this.#onNeverOpen(),
      openTimeoutMs(channel.login, options.connectTimeoutMs),
    );
    const reader = (side: StreamName): ControlLineReader =>
      new ControlLineReader(this.#nonce, {
        data: (bytes) => this.#onData(side, bytes),
        mark: (words) => this.#onMark(side, words),
      });
    this.#readers = { stdout: reader("stdout"), stderr: reader("stderr") };
    channel.listen({
      stdout: (bytes) => this.#readers.stdout.feed(bytes),
      stderr: (bytes) => this.#readers.stderr.feed(bytes),
      closed: (code, why) => this.#onClosed(this.#endedEarly(code, why)),
    });
    if (this.#isReady) this.#outgoing.allow("text");
  }

  get isUsable(): boolean {
    return this.#dead === undefined;
  }

  /** True if a timed-out script finished after all, and the shell began another one before it was killed. */
  get hasContinued(): boolean {
    return this.#lastBegun > this.#givenUpAt;
  }

  /**
   * The shell's process, if the connection was cut during a batch. It may still be running the scripts that it
   * received.
   */
  get leftBehind(): ShellProcess | undefined {
    const process = { pid: this.#pid, startedAt: this.#startedAt };
    return this.#isCutOff && Object.values(process).every((word) => /^\d+$/.test(word)) ? process : undefined;
  }

  close(): void {
    this.#fail(connectionLostError(this.#options.host, "closed by the controller"));
    this.#channel.close();
  }

  /**
   * Kills the current command on the host, as if it had timed out. A script that is receiving a file gets end of input
   * and time to clean up.
   */
  interrupt(): void {
    const pending = this.#pending;
    // The shell's PID is unknown until its greeting arrives, but the shell will still run what it was sent. So kill it
    // when the greeting arrives.
    if (pending && !this.#isOpen()) this.#isInterrupted = true;
    if (!pending || !this.#isOpen()) return;
    if (pending.frames[pending.results.length]?.stream === undefined) {
      this.#onTimeout();
      return;
    }
    this.#isInterrupted = true;
    this.#outgoing.stop(pending.firstId + pending.results.length);
    clearTimeout(pending.timer);
    pending.timer = setTimeout(() => this.#onTimeout(), limits.clearUpMs);
  }

  /**
   * Sends a batch of scripts in one write. If the batch's first scripts ran in another shell, `succeeded` says whether
   * they succeeded.
   */
  send(frames: readonly Frame[], succeeded: boolean, kill: KillShell): Promise<MessageOutcome> {
    if (this.#dead) return Promise.reject(this.#dead);
    if (this.#pending)
      return Promise.reject(new Error("the remote shell is still processing the previous request"));
    return new Promise((resolve, reject) => {
      this.#isInterrupted = false;
      const firstId = this.#nextId;
      this.#nextId += frames.length;
      this.#pending = {
        frames,
        firstId,
        kill,
        resolve,
        reject,
        results: [],
        bytes: 0,
        timer: undefined,
        states: frames.map(newFrameState),
        at: { stdout: 0, stderr: 0 },
        startedAt: performance.now(),
      };
      this.#outgoing.push(encodeMessage(frames, firstId, succeeded));
      this.#armTimeout();
    });
  }

  #onProgress(id: number): void {
    const pending = this.#pending;
    const state = pending?.states[id - pending.firstId];
    if (!pending || !state) return;
    state.sentAt = performance.now();
    const isCurrent = pending.firstId + pending.results.length === id;
    if (isCurrent && !this.#isInterrupted && !state.stdout.ended) this.#armTimeout();
  }

  #onUnreadable(id: number, error: Error): void {
    const state = this.#pending?.states[id - this.#pending.firstId];
    if (state !== undefined) state.note = Buffer.from(`\nprovision: ${error.message}\n`);
  }

  /**
   * Starts the current script's timeout, which runs only while the host works on it. Opening the shell has its own
   * timeout.
   */
  #armTimeout(): void {
    const pending = this.#pending;
    const frame = pending?.frames[pending.results.length];
    if (!pending || !frame || !this.#isOpen()) return;
    clearTimeout(pending.timer);
    pending.timer = setTimeout(() => this.#onTimeout(), Math.min(frame.timeoutMs, maxTimerMs));
  }

  #isOpen(): boolean {
    return this.#helloReceived.stdout && this.#helloReceived.stderr;
  }

  #onNeverOpen(): void {
    const isFlooded = Object.values(this.#startupOutput).some(
      ({ length }) => length >= limits.loginOutputBytes,
    );
    this.#fail(
      (isFlooded ? endlessLoginOutputError : shellTimeoutError)(
        this.#options.host,
        this.#channel.login,
        this.#options.connectTimeoutMs,
      ),
    );
  }

  #onTimeout(): void {
    const pending = this.#pending;
    if (!pending) return;
    this.#givenUpAt = pending.firstId + pending.results.length;
    this.#readers.stdout.flush();
    this.#readers.stderr.flush();
    pending.results.push(currentFrameResult(pending, true));
    this.#retire({ kill: `-${this.#group} ${this.#pid}` });
  }

  #retire(retire: MessageOutcome["retire"]): void {
    const pending = this.#pending;
    this.#pending = undefined;
    clearTimeout(pending?.timer);
    this.#dead = connectionLostError(this.#options.host, "the remote shell was abandoned");
    this.#outgoing.close();
    pending?.resolve({ results: pending.results, retire });
  }

  #onData(side: StreamName, bytes: Buffer): void {
    if (!this.#helloReceived[side]) {
      this.#onStartupOutput(side, bytes);
      return;
    }
    const pending = this.#pending;
    const state = pending?.states[pending.at[side]]?.[side];
    if (!pending || !state) return;
    if (state.ended) {
      const isKept = this.#killing === undefined && appendLateOutput(pending, side, bytes);
      // A background process is still writing, so restart the wait for the output to close.
      if (isKept && !this.#isInterrupted) this.#advance(pending);
      return;
    }
    // Return early, because abandoning a script with too much output flushes the readers, which calls this method
    // again.
    if (pending.bytes > limits.frameOutputBytes) return;
    pending.bytes += bytes.length;
    if (pending.bytes <= limits.frameOutputBytes) appendOutput(state, bytes);
    else if (pending.frames[pending.results.length]?.isOptional === true) this.#onTimeout();
    else this.#fail(outputTooLargeError(this.#options.host));
  }

  /**
   * Handles output before the shell's greeting: login messages, sudo's prompt or an error. `ready` is matched without
   * its newline, which the reader holds back as a possible start of a control line.
   */
  #onStartupOutput(side: StreamName, bytes: Buffer): void {
    const output = Buffer.concat([this.#startupOutput[side], bytes]).subarray(-limits.loginOutputBytes);
    this.#startupOutput[side] = output;
    const { prompt, ready } = this.#options.launch;
    if (side === "stdout" && ready !== undefined && !this.#isReady && output.includes(ready)) {
      this.#isReady = true;
      this.#outgoing.allow("text");
    }
    if (side !== "stderr" || this.#isReady) return;
    const text = decodeHostText(output);
    if (prompt) this.#answerPrompt(prompt, text);
    else if (isUnexpectedSuPrompt(this.#options.become, text))
      this.#fail(this.#endedEarly(1, "a password was requested"));
  }

  #answerPrompt(prompt: NonNullable<ShellLaunch["prompt"]>, output: string): void {
    if (!endsWithPrompt(prompt.text, output)) return;
    if (this.#passwordSent) {
      this.#askedAgain = true;
      this.#fail(this.#endedEarly(1, "the password was rejected"));
      return;
    }
    this.#passwordSent = true;
    this.#channel
      .write(Buffer.from(`${prompt.password}\n`))
      .catch((error: unknown) => this.#fail(connectionLostError(this.#options.host, String(error), error)));
  }

  #onMark(
    side: StreamName,
    [word, first = "", second = "", third, fourth, fifth = ""]: readonly string[],
  ): void {
    if (word === "hello") {
      // Ignore a repeated greeting, which would restart the script's timeout.
      if (this.#helloReceived[side]) return;
      this.#helloReceived[side] = true;
      const { word: expected } = this.#options.launch;
      if (expected !== undefined && fourth !== expected) this.#fail(becomeInterceptedError(this.#options));
      else this.#onHello(first, second, third);
      this.#startedAt = fifth;
      return;
    }
    if (word === "enough" || word === "skip") this.#outgoing.stop(Number(first));
    if (word === "begin") this.#lastBegun = Number(first);
    if (word === "enough" || word === "begin") return;
    const pending = this.#pending;
    if (!pending || Number(first) !== pending.firstId + pending.at[side]) return;
    const state = pending.states[pending.at[side]];
    if (!state) return;
    if (word === "outdated") state.isOutdated = true;
    else if (word === "clean") state[side].clean = true;
    else if (state[side].ended) return;
    else {
      state[side].ended = true;
      state.code = Number(second);
      state.skipped = word === "skip";
      if (state.skipped || pending.frames[pending.at[side]]?.kind === "ask") state[side].clean = true;
    }
    if (state[side].clean) pending.at[side] += 1;
    this.#advance(pending);
  }

  #onHello(pid: string, group: string, printf: string | undefined): void {
    this.#pid = pid;
    this.#group = group;
    if (printf !== "builtin") this.#fail(noBuiltinPrintfError(this.#options.host));
    if (!this.#isOpen()) return;
    clearTimeout(this.#openTimer);
    this.#outgoing.allow("all");
    if (this.#isInterrupted) this.interrupt();
    else this.#armTimeout();
  }

  #advance(pending: PendingMessage): void {
    if (this.#killing instanceof Promise) return;
    const before = pending.results.length;
    for (let state = pending.states[before]; state?.stdout.clean && state.stderr.clean;) {
      finishFrame(pending);
      state = pending.states[pending.results.length];
    }
    const current = pending.states[pending.results.length];
    if (this.#killing === "done") this.#collectBegunSteps(pending);
    else if (!current) {
      clearTimeout(pending.timer);
      this.#pending = undefined;
      pending.resolve({ results: pending.results });
    } else if (this.#isInterrupted && pending.results.at(-1)?.code === 0) this.#onTimeout();
    else if (hasFrameEnded(current)) {
      clearTimeout(pending.timer);
      pending.timer = setTimeout(() => this.#onUnclean(pending), outputCloseTimeoutMs(pending));
    } else if (pending.results.length > before) this.#armTimeout();
  }

  /**
   * Called when some process still holds a finished step's output open: perhaps a daemon, or the host is slow. That
   * process keeps its pipe and the channel stays open; only the shell is abandoned.
   *
   * The shell would continue as soon as the pipe closes. So if more frames are queued in it, it is killed first, and
   * the results of the steps that it has begun are collected.
   */
  #onUnclean(pending: PendingMessage): void {
    if (pending.results.length === pending.frames.length - 1) {
      finishFrame(pending);
      this.#retire("held");
      return;
    }
    this.#outgoing.close();
    this.#killing = pending.kill(this.#pid).then(
      () => {
        this.#killing = "done";
        if (this.#pending === pending) this.#advance(pending);
      },
      (error: unknown) => this.#fail(connectionLostError(this.#options.host, String(error), error)),
    );
  }

  /**
   * Collects the results of the scripts that began before the shell was killed. Each such script reports its own end,
   * so it can finish without the shell.
   */
  #collectBegunSteps(pending: PendingMessage): void {
    const last = this.#lastBegun - pending.firstId;
    if (!hasFrameEnded(pending.states[last])) {
      this.#armTimeout();
      return;
    }
    while (pending.results.length <= last) finishFrame(pending);
    this.#retire("held");
  }

  #onClosed(error: ProvisionError): void {
    if (this.#killing instanceof Promise) void this.#killing.then(() => this.#fail(error));
    else this.#fail(error);
  }

  #fail(error: ProvisionError): void {
    if (this.#dead) return;
    this.#dead = error;
    this.#outgoing.close();
    clearTimeout(this.#openTimer);
    this.#channel.close();
    const pending = this.#pending;
    this.#pending = undefined;
    this.#isCutOff = pending !== undefined;
    clearTimeout(pending?.timer);
    pending?.reject(error);
  }

  #endedEarly(code: number | null, why: string): ProvisionError {
    const { become, host } = this.#options;
    if (this.#pid !== "" || code === null) return connectionLostError(host, why);
    const output = {
      stdout: decodeHostText(this.#startupOutput.stdout),
      stderr: decodeHostText(this.#startupOutput.stderr),
    };
    if (!become) return loginShellExitedError(host, code, output);
    const promptState = { passwordSent: this.#passwordSent, askedAgain: this.#askedAgain };
    return becomeFailedError({ become, host, stderr: output.stderr, ...promptState });
  }
}

/** Runs shell scripts on the machine whose Docker client reaches the built images: the controller, or a builder. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { buffer } from "node:stream/consumers";
import { ProvisionError } from "../../base/errors/errors.ts";
import { shellQuoteArgv } from "../../base/text/shell-quote.ts";
import { stripControls } from "../../base/text/strip-controls.ts";
import type { Become } from "../../provisioning/transport/become-methods.ts";
import type { Session } from "../../provisioning/transport/session.ts";
import type { DockerOptions } from "./build-image.ts";

export interface RunningScript {
  /** Throws after the last chunk if the script failed. */
  readonly output: AsyncIterableIterator<Uint8Array>;
  /** Closes the script's input, which otherwise stays open. */
  end(): void;
}

/** `action` completes "Cannot …" in an error. The script gets `args` as its positional parameters. */
export type DockerMachine = (action: string, script: string, ...args: string[]) => Promise<RunningScript>;

const stderrBytes = 500;

const scriptError = (action: string, stderr: string): ProvisionError =>
  new ProvisionError({
    code: "transfer-failed",
    action,
    state: stripControls(stderr.trim().split("\n").join("; ")) || "the command was interrupted",
  });

export const controllerMachine =
  ({ env, signal }: DockerOptions): DockerMachine =>
  async (action, script, ...args) => {
    const child = spawn("/bin/sh", ["-c", script, "sh", ...args], { env: { ...(env ?? process.env) } });
    const closed = once(child, "close");
    let stderr = "";
    child.stderr.on("data", (text) => {
      stderr = `${stderr}${text}`.slice(-stderrBytes);
    });
    child.stdin.on("error", () => child.stdin.destroy());
    const stop = (): void => void child.kill();
    signal?.addEventListener("abort", stop);
    child.on("close", () => signal?.removeEventListener("abort", stop));
    // Node discards the output of a child that exits before anything reads it.
    const chunks: AsyncIterable<Uint8Array> = child.stdout.pipe(new PassThrough());
    async function* output(): AsyncIterableIterator<Uint8Array> {
      try {
        yield* chunks;
        const [code] = await closed;
        signal?.throwIfAborted();
        if (code !== 0) throw scriptError(action, stderr);
      } finally {
        stop();
      }
    }
    return { output: output(), end: () => void child.stdin.end() };
  };

export const hostMachine =
  (session: Session, become: Become | null): DockerMachine =>
  async (action, script, ...args) => {
    // A session takes one line.
    const text = `"$(echo ${Buffer.from(script).toString("base64")} | base64 -d)"`;
    const line = `exec nice sh -c ${text} ${shellQuoteArgv(["sh", ...args])}`;
    const program = await session.program({ script: line, stderrBytes }, become);
    await program.ready;
    async function* output(): AsyncIterableIterator<Uint8Array> {
      try {
        yield* program.output();
        if ((await program.code()) !== 0) throw scriptError(action, Buffer.from(program.stderr).toString());
      } finally {
        program.close();
      }
    }
    return { output: output(), end: () => program.end() };
  };

/** Returns the first line of a script that keeps running until `release` closes its input. */
export async function holdScript({
  output,
  end,
}: RunningScript): Promise<{ line: string; release(): Promise<void> }> {
  let line = "";
  while (!line.endsWith("\n")) {
    const { value, done } = await output.next();
    if (done) break;
    line += Buffer.from(value).toString();
  }
  const release = async (): Promise<void> => {
    end();
    // The script only cleans up now.
    await buffer(output).catch(() => undefined);
  };
  return { line: line.trim(), release };
}

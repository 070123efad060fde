/** Runs a short command beside a task to its end. What it prints goes nowhere, and what it leaves behind ends with it. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { isExhausted } from "../../../base/system-error.ts";
import { pause } from "../../../base/timers.ts";
import { pastShell } from "./past-shell.ts";
import { killLeftBy, signalGroup } from "./process-table.ts";
import { processTurn } from "./process-turn.ts";

export interface CheckCommand {
  readonly argv: readonly string[];
  readonly directory: string;
  readonly env: Readonly<Record<string, string>>;
  readonly account: { readonly uid: number; readonly gid: number } | undefined;
  /** Puts the process under the limits of its task. */
  readonly confine: (pid: number) => void;
  /** Of one that is cut short: ends what it has started outside of its process group. */
  readonly endRest?: () => Promise<void>;
}

export interface CheckLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * A command may end its parent, as "check || kill $PPID" does: that must not be the agent. It waits for a line, as whatever
 * begins before the limits are set is outside of them.
 */
const script = 'read -r _; "$@" </dev/null; exit $?';

/**
 * The exit code. Undefined: it could not be started, was killed, or took too long. Throws the system's error where the host
 * has no more processes or files, or where the limits cannot be set.
 */
export async function runCheck(command: CheckCommand, limits: CheckLimits): Promise<number | undefined> {
  await processTurn();
  const { directory: cwd, account, confine } = command;
  const { argv, env } = pastShell(command);
  const child = spawn("/bin/sh", ["-c", script, "provision-check", ...(argv.length === 0 ? [""] : argv)], {
    cwd,
    env,
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    ...account,
  });
  const exit = once(child, "exit").then(
    ([code]: (number | null)[]) => code ?? undefined,
    (error: unknown) => {
      if (isExhausted(error)) throw error;
      return undefined;
    },
  );
  if (child.pid === undefined) return await exit;
  try {
    confine(child.pid);
  } catch (error) {
    signalGroup(child.pid, "SIGKILL");
    throw error;
  }
  child.stdin.on("error", () => undefined).end("\n");
  const code = await inTime(exit, limits);
  if (isRunning(child)) {
    signalGroup(child.pid, "SIGKILL");
    await command.endRest?.();
  } else killLeftBy(child.pid);
  return code;
}

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode === null && signalCode === null;

async function inTime<T>(work: Promise<T>, { timeoutMs, signal }: CheckLimits): Promise<T | undefined> {
  const isDone = new AbortController();
  const timeout = pause(timeoutMs, AbortSignal.any([signal, isDone.signal])).then(() => undefined);
  return await Promise.race([work, timeout]).finally(() => isDone.abort());
}

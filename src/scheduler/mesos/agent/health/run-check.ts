/** Runs a short command in a task's context. Processes that it leaves behind are killed. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { finished } from "node:stream/promises";
import { isResourceExhausted } from "../../../../base/errors/system-error.ts";
import { pause } from "../../../../base/time/timers.ts";
import { killRemainingGroup, signalGroup } from "../process/process-table.ts";
import { protectEnvFromShell } from "../process/shell-environment.ts";
import { throttleSpawn } from "../process/spawn-throttle.ts";

export interface CheckCommand {
  readonly argv: readonly string[];
  readonly directory: string;
  readonly env: Readonly<Record<string, string>>;
  readonly account: { readonly uid: number; readonly gid: number } | undefined;
  /** Applies the task's limits to the process. */
  readonly confine: (pid: number) => void;
  /** Called if the command is aborted. Kills the processes that it started outside its process group. */
  readonly endRest?: () => Promise<void>;
}

export interface CheckLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Without it, the command's output is discarded. */
  readonly onStderr?: (text: string) => void;
}

/** A process that has left the command's group may keep stderr open. */
const stderrTimeoutMs = 1_000;

/**
 * The wrapper shell protects the agent from commands that kill their parent, such as "check || kill $PPID". It waits
 * for a line on stdin, because a process started before the limits are set would escape them.
 */
const script = 'read -r _; "$@" </dev/null; exit $?';

/**
 * Returns the exit code. Undefined if the command could not be started, was killed or timed out. Throws if the host is
 * out of processes or file descriptors, or if the limits cannot be set.
 */
export async function runCheck(command: CheckCommand, limits: CheckLimits): Promise<number | undefined> {
  await throttleSpawn();
  const { directory: cwd, account, confine } = command;
  const { argv, env } = protectEnvFromShell(command);
  const child = spawn("/bin/sh", ["-c", script, "provision-check", ...(argv.length === 0 ? [""] : argv)], {
    cwd,
    env,
    detached: true,
    stdio: ["pipe", "ignore", limits.onStderr ? "pipe" : "ignore"],
    ...account,
  });
  const exit = once(child, "exit").then(
    ([code]: (number | null)[]) => code ?? undefined,
    (error: unknown) => {
      if (isResourceExhausted(error)) throw error;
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
  child.stderr?.setEncoding("utf8").on("data", (text: string) => limits.onStderr?.(text));
  child.stdin?.on("error", () => undefined).end("\n");
  const code = await withinTimeout(exit, limits);
  if (isRunning(child)) {
    signalGroup(child.pid, "SIGKILL");
    await command.endRest?.();
  } else killRemainingGroup(child.pid);
  if (child.stderr) {
    const closed = finished(child.stderr).catch(() => undefined);
    await withinTimeout(closed, { ...limits, timeoutMs: stderrTimeoutMs });
    child.stderr.destroy();
  }
  return code;
}

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode === null && signalCode === null;

async function withinTimeout<T>(
  work: Promise<T>,
  { timeoutMs, signal }: CheckLimits,
): Promise<T | undefined> {
  const isDone = new AbortController();
  const timeout = pause(timeoutMs, AbortSignal.any([signal, isDone.signal])).then(() => undefined);
  return await Promise.race([work, timeout]).finally(() => isDone.abort());
}

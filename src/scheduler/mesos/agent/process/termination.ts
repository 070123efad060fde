/**
 * Delivers SIGTERM to a command task, once per process. The signal descends the process tree until it reaches a process
 * that handles it, which then stops its own workers. container-init.sh does the same inside a Docker container.
 */
import { readlinkSync } from "node:fs";
import { pause } from "../../../../base/time/timers.ts";
import type { RunningProcess } from "../agent-state.ts";
import {
  allPids,
  hasStartedCommand,
  isAlive,
  ownsSession,
  processFromStat,
  signalProcess,
  statFields,
} from "./process-table.ts";

interface Entry extends RunningProcess {
  readonly parent: number;
  readonly session: number;
  readonly handlesTerm: boolean;
  /** True if the process ignores SIGINT or SIGQUIT, which is how a shell starts `command &`. */
  readonly isBackground: boolean;
}

interface Table {
  readonly byParent: ReadonlyMap<number, readonly Entry[]>;
  readonly bySession: ReadonlyMap<number, readonly Entry[]>;
  readonly byPid: ReadonlyMap<number, Entry>;
}

const pollMs = 50;
const batchMs = 10;
/** When only pipe readers such as tee are left, they get this many polls (about a second) to finish their input. */
const filterRounds = 20;
const termMask = 1 << 14;
const intAndQuitMask = 0b110;

export class Termination {
  readonly #supervisor: RunningProcess;
  readonly #signaled = new Set<number>();
  #members: readonly Entry[] = [];

  constructor(supervisor: RunningProcess) {
    this.#supervisor = supervisor;
  }

  /**
   * Sends SIGTERM, and resolves when all processes have exited or `signal` aborts. With `isResumed` it only waits,
   * because a previous agent process already sent SIGTERM.
   */
  async run({
    signal,
    isResumed,
  }: {
    readonly signal: AbortSignal;
    readonly isResumed: boolean;
  }): Promise<void> {
    const supervisor = this.#supervisor;
    // Wait for the command to start. Before that, the supervisor's child still has the supervisor's trap and would
    // ignore SIGTERM.
    while (!signal.aborted && isAlive(supervisor) && !hasStartedCommand(supervisor.pid))
      await pause(batchMs, signal);
    for (let idleRounds = 0; !signal.aborted;) {
      const table = await nextTable();
      if (signal.aborted) return;
      const roots = this.#findRoots(table);
      if (roots.length === 0 && !isAlive(supervisor)) return;
      if (!isResumed) for (const root of roots) this.#terminate(root, table, idleRounds < filterRounds);
      const awaited = this.#members.filter(({ pid }) => isResumed || this.#signaled.has(pid));
      idleRounds = awaited.length === 0 ? idleRounds + 1 : 0;
      // Reading the whole process table is expensive, so wait until one of the task's processes has exited before
      // reading it again.
      do await pause(pollMs, signal);
      while (!signal.aborted && awaited.length > 0 && this.#members.every(isAlive));
    }
  }

  /** Sends SIGKILL to the task's known processes, including those that left its process group. */
  kill(): void {
    for (const { pid } of this.#members.filter(isAlive)) signalProcess(pid, "SIGKILL");
  }

  /** Updates the list of the task's processes, and returns those whose parent is not in it: the command and any orphans. */
  #findRoots({ byParent, bySession, byPid }: Table): readonly Entry[] {
    const leader = this.#supervisor.pid;
    const found = new Set([
      ...(ownsSession(this.#supervisor) ? (bySession.get(leader) ?? []) : []),
      ...this.#members.filter(isAlive).flatMap(({ pid }) => byPid.get(pid) ?? []),
    ]);
    for (const { pid } of found) for (const child of byParent.get(pid) ?? []) found.add(child);
    this.#members = [...found].filter(({ pid }) => pid !== leader);
    const pids = new Set(this.#members.map(({ pid }) => pid));
    return this.#members.filter(({ parent }) => !pids.has(parent));
  }

  #terminate(entry: Entry, table: Table, sparesFilters: boolean): void {
    const { pid, handlesTerm } = entry;
    if (this.#signaled.has(pid)) return;
    // Spare a process that reads from a pipe, such as tee. Without it, a program that logs its shutdown would die of
    // SIGPIPE.
    if (sparesFilters && !handlesTerm && linkOf(pid, "fd/0").startsWith("pipe:")) return;
    const isShell = /\/(?:sh|ash|dash|bash|ksh|zsh|busybox)(?: \(deleted\))?$/.test(linkOf(pid, "exe"));
    this.#signaled.add(pid);
    if (isAlive(entry)) signalProcess(pid, "SIGTERM");
    // Signal the children if this process has no SIGTERM handler. Also signal a shell's foreground command, because the
    // shell runs its trap only after that command exits.
    for (const child of table.byParent.get(pid) ?? [])
      if (!handlesTerm || (isShell && !child.isBackground)) this.#terminate(child, table, sparesFilters);
  }
}

function linkOf(pid: number, name: string): string {
  try {
    return readlinkSync(`/proc/${pid}/${name}`);
  } catch {
    // The process has exited, or belongs to another user.
    return "";
  }
}

let pendingTable: Promise<Table> | undefined;

/** Reads the process table after a short delay, so that tasks that stop together share one read of /proc. */
function nextTable(): Promise<Table> {
  pendingTable ??= pause(batchMs).then(() => {
    pendingTable = undefined;
    const entries = allPids().flatMap((pid) => readEntry(Number(pid)) ?? []);
    return {
      byParent: Map.groupBy(entries, ({ parent }) => parent),
      bySession: Map.groupBy(entries, ({ session }) => session),
      byPid: new Map(entries.map((entry) => [entry.pid, entry])),
    };
  });
  return pendingTable;
}

function readEntry(pid: number): Entry | undefined {
  const fields = statFields(pid) ?? [];
  const process = processFromStat(pid, fields);
  return (
    process && {
      ...process,
      parent: Number(fields[1]),
      session: Number(fields[3]),
      isBackground: (Number(fields[30]) & intAndQuitMask) !== 0,
      handlesTerm: (Number(fields[31]) & termMask) !== 0,
    }
  );
}

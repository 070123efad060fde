/**
 * A health check's command in a container. It outlives its `docker exec`, and the engine has no call that ends it: so one that
 * takes too long is found among the host's processes. Children die before their parents, who bury them. An orphan would go to
 * the container's first process, which is the app and mostly buries nobody, and count against its limit of processes for ever.
 */
import { randomUUID } from "node:crypto";
import { pause } from "../../../base/timers.ts";
import type { CommandInfo } from "../protocol/task.ts";
import { containerName, execWords, variableArgs } from "./docker-command.ts";
import {
  childrenOf,
  identifyProcess,
  isAlive,
  markedBy,
  readProc,
  sessionOf,
  signalOne,
} from "./process-table.ts";
import type { CheckCommand } from "./run-check.ts";
import { variablesOf } from "./task-environment.ts";

/** A shell acts on this once it has buried its command, and does not go on to the next. */
const trap = "trap 'wait; exit 1' ALRM; ";
const roundMs = 20;
/** After so many, who has not buried his children is killed with them. */
const mostRounds = 50;

export function dockerCheck(
  docker: string,
  containerId: string,
  command: CommandInfo,
): Pick<CheckCommand, "argv" | "endRest"> {
  const mark = `PROVISION_CHECK=${randomUUID()}`;
  const hasScript = command.shell !== false && Boolean(command.value);
  const words = execWords(hasScript ? { ...command, value: trap + command.value } : command);
  const variables = [...variableArgs(variablesOf(command)), "-e", mark];
  return {
    argv: [docker, "exec", ...variables, containerName(containerId), ...words],
    endRest: () => killFromBelow(markedBy(new Set([mark]))),
  };
}

/** Its subshells have the same words, and no trap. */
const hasTrap = (pid: number): boolean =>
  sessionOf(pid) === pid && readProc(`/proc/${pid}/cmdline`)?.includes(trap) === true;

async function killFromBelow(marked: readonly number[]): Promise<void> {
  for (const pid of marked.filter(hasTrap)) signalOne(pid, "SIGALRM");
  let left = new Set(marked);
  for (let round = 0; left.size > 0 && round <= mostRounds; round++) {
    // A set's loop comes to what is added meanwhile.
    for (const pid of left) for (const child of childrenOf(pid)) left.add(child);
    const living = [...left].flatMap((pid) => identifyProcess(pid) ?? []);
    const due = living.filter(({ pid }) => round === mostRounds || childrenOf(pid).length === 0);
    for (const { pid } of due) signalOne(pid, "SIGKILL");
    await pause(roundMs);
    left = new Set(living.filter(isAlive).map(({ pid }) => pid));
  }
}

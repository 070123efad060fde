/** Command tasks: a process group under its supervisor, limited by cgroups where the host can. */

import { later, pause } from "../../../base/timers.ts";
import { type Account, findAccount } from "../daemon/account-names.ts";
import type { Log } from "../daemon/coordination.ts";
import type { FrameworkInfo } from "../protocol/framework.ts";
import { Resources } from "../protocol/resources.ts";
import type { CommandInfo } from "../protocol/task.ts";
import type { AgentTask, RunningProcess } from "./agent-state.ts";
import type { Cgroups } from "./cgroups.ts";
import { fetchAll } from "./fetcher.ts";
import { findOrphan, hasStartedOne, isAlive, killMarked, killOrphans, signalGroup } from "./process-table.ts";
import type { ContainerWays, Preparation } from "./run-container.ts";
import { makeSandbox } from "./sandbox.ts";
import type { Exit } from "./supervisor.ts";
import { type EnvironmentOfAgent, taskEnvironment, variablesOf } from "./task-environment.ts";
import type { LogLimits } from "./task-logs.ts";
import type { Ending } from "./turn.ts";

export interface ContainerSurroundings {
  readonly environment: () => EnvironmentOfAgent;
  readonly ip: string;
  /** Run tasks as the user that they ask for; only root can. */
  readonly switchUser: boolean;
  readonly frameworksHome: string | undefined;
  readonly fetchStallTimeoutMs: number;
  readonly diskReserveBytes: number;
  readonly remark: ContainerWays["remark"];
  readonly runFolder: (containerId: string) => string;
  /** From tasks that listen there without having been given them. */
  readonly takeBackPorts: (ports: readonly number[]) => Promise<void>;
  /** How many tasks its app has on this host, this one among them. */
  readonly instancesBeside: (task: AgentTask) => number;
  readonly logLimits: LogLimits;
  readonly log: Log;
}

function accountOf(task: AgentTask, frameworkUser: string, switchUser: boolean) {
  if (!switchUser || process.getuid?.() !== 0) return undefined;
  const user = task.info.command?.user ?? frameworkUser;
  if (user === "" || user === "root") return undefined;
  const account = findAccount(user);
  // Mesos's words: clients look for them.
  if (account === undefined)
    throw new Error(`Failed to get user information for '${user}': this host has no such user`);
  return account;
}

/** The sandbox, with what the task fetches; it belongs to the account that the task asks for. Its ports are free then. */
export async function stageSandbox(
  { task, framework, signal }: Preparation,
  around: ContainerSurroundings,
): Promise<Account | undefined> {
  const account = accountOf(task, framework.user, around.switchUser);
  makeSandbox(task.directory, account);
  await fetchAll({
    uris: task.info.command?.uris ?? [],
    directory: task.directory,
    account,
    frameworksHome: around.frameworksHome,
    signal,
    stallTimeoutMs: around.fetchStallTimeoutMs,
    diskReserveBytes: around.diskReserveBytes,
  });
  await around.takeBackPorts(portsOf(task));
  return account;
}

const portsOf = ({ info }: AgentTask): readonly number[] =>
  Resources.fromWire(info.resources)
    .ranges("ports")
    .flatMap(({ begin, end }) => Array.from({ length: end - begin + 1 }, (_, index) => begin + index));

export const memoryExceeded = {
  problem: "Memory limit exceeded",
  reason: "REASON_CONTAINER_LIMITATION_MEMORY",
} as const satisfies Ending;

const argvOf = (command: CommandInfo | undefined): readonly string[] => {
  const value = command?.value ?? "";
  if (command?.shell !== false) return ["/bin/sh", "-c", value];
  // By Mesos's convention the first argument is the program's own name.
  return [value, ...(command.arguments ?? []).slice(1)];
};

const startPollMs = 10;
const gracePollMs = 50;

/** Its supervisor lives through signals: one that comes before the command runs would be lost. */
function terminate(process: RunningProcess): void {
  if (!isAlive(process)) return;
  if (hasStartedOne(process.pid)) signalGroup(process.pid, "SIGTERM");
  else later(startPollMs, () => terminate(process)).unref();
}

export function commandWays(around: ContainerSurroundings, cgroups: Cgroups | undefined): ContainerWays {
  const explain = async (task: AgentTask, exit: Exit, signal: AbortSignal): Promise<Ending> => {
    // The shell of `cmd` ends at the signal at once. The time is for the program that it started.
    let orphan: RunningProcess | undefined;
    while (task.kill?.hard === false && !signal.aborted && task.process !== undefined) {
      // To find one, all processes of the host are read.
      if (orphan === undefined || !isAlive(orphan)) orphan = findOrphan(task.process);
      if (orphan === undefined) break;
      await pause(gracePollMs, signal);
    }
    const isOutOfMemory = exit.exitCode !== 0 && cgroups?.wasOutOfMemory(task.containerId) === true;
    return isOutOfMemory ? { ...exit, ...memoryExceeded } : exit;
  };
  const surroundingsOf = (task: AgentTask, framework: FrameworkInfo) => {
    const account = accountOf(task, framework.user, around.switchUser);
    const env = taskEnvironment(task, framework, around.environment());
    return {
      directory: task.directory,
      env: account === undefined ? env : { HOME: account.home, USER: account.name, ...env },
      account,
    };
  };
  const confine = (task: AgentTask, pid: number): void => {
    const resources = Resources.fromWire(task.info.resources);
    cgroups?.enter(task.containerId, pid, {
      cpus: resources.scalar("cpus"),
      memMb: resources.scalar("mem"),
      instances: around.instancesBeside(task),
    });
  };
  const marks = new Set<string>();
  // All processes of the host are read for it: once for the tasks that end together.
  const killRunaways = ({ containerId }: AgentTask): void => {
    if (marks.size === 0)
      setImmediate(() => {
        killMarked(marks);
        marks.clear();
      });
    marks.add(`MESOS_CONTAINER_NAME=mesos-${containerId}`);
  };
  return {
    async prepare(preparation) {
      const { task, framework } = preparation;
      await stageSandbox(preparation, around);
      return {
        ...surroundingsOf(task, framework),
        argv: argvOf(task.info.command),
        runFolder: around.runFolder(task.containerId),
        logLimits: around.logLimits,
      };
    },
    confine,
    beside(task, framework, command) {
      const { env, ...where } = surroundingsOf(task, framework);
      return {
        ...where,
        argv: argvOf(command),
        env: { ...env, ...variablesOf(command) },
        confine: (pid) => confine(task, pid),
      };
    },
    awaitStart: (task) =>
      Promise.resolve({
        container_id: { value: task.containerId },
        network_infos: [{ ip_addresses: [{ protocol: "IPv4", ip_address: around.ip }] }],
        executor_pid: task.process?.pid,
      }),
    salvage: (task, signal) => explain(task, { signal: "Killed" }, signal),
    explain,
    stop(task, hard) {
      if (task.process === undefined) return;
      if (!hard) terminate(task.process);
      else if (isAlive(task.process)) signalGroup(task.process.pid, "SIGKILL");
    },
    tidy(task) {
      if (task.process !== undefined) killOrphans(task.process);
      if (cgroups === undefined) killRunaways(task);
      else cgroups.leave(task.containerId);
    },
    runFolder: around.runFolder,
    remark: around.remark,
    log: around.log,
  };
}

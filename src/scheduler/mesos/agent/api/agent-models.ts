/** Builds the JSON for an agent's `/state`, `/containers` and `/monitor/statistics`. */

import { availableParallelism, totalmem } from "node:os";
import { systemClock } from "../../../../base/time/clock.ts";
import { agentCapabilities } from "../../protocol/agent-link.ts";
import { attributesModel } from "../../protocol/attributes.ts";
import { hasCapability } from "../../protocol/framework.ts";
import { masterHostPort } from "../../protocol/master-info.ts";
import { redactTask } from "../../protocol/redact-task.ts";
import { totalResources } from "../../protocol/reservations.ts";
import type { Attribute } from "../../protocol/resource.ts";
import { Resources } from "../../protocol/resources.ts";
import { isTerminal, type TaskInfo, type TaskState, type TaskStatus } from "../../protocol/task.ts";
import { hasUnlimitedCpus, hasUnlimitedMemory, taskLimits } from "../../protocol/task-limits.ts";
import { versionModel } from "../../shared/common-routes.ts";
import type { AgentDaemon } from "../agent-daemon.ts";
import { type AgentState, type AgentTask, type CompletedTask, containersOf } from "../agent-state.ts";
import type { Cgroups } from "../containers/cgroups.ts";
import { type ResourceUsage, usageBySession, usageOfProcess } from "../containers/resource-usage.ts";
import { redactExecutor } from "../executors/redact-executor.ts";
import type { MeasuredContainer } from "./container-metrics.ts";

export interface AgentModelContext {
  readonly daemon: AgentDaemon;
  readonly hostname: string;
  readonly pid: string;
  readonly logDir: string | undefined;
  readonly flags: Readonly<Record<string, string>>;
  readonly resources: Resources;
  readonly attributes: readonly Attribute[];
}
type Model = Readonly<Record<string, unknown>>;

export function agentStateModel(shown: AgentModelContext): Model {
  const { daemon, resources } = shown;
  const { state, master } = daemon;
  const byFramework = Map.groupBy(
    [...state.executors.values(), ...state.tasks.values(), ...state.completed.values()],
    idOfFramework,
  );
  const [active, over] = [true, false].map((isActive) =>
    [...byFramework].filter(([id]) => state.frameworks.has(id) === isActive).map(frameworkModel(state)),
  );
  return {
    ...versionModel,
    start_time: daemon.startedAt / 1000,
    id: state.agentId ?? "",
    pid: shown.pid,
    hostname: shown.hostname,
    capabilities: agentCapabilities,
    ...resourcesModel(totalResources(resources, state.reserved), usedResources(daemon)),
    resource_providers: [],
    attributes: attributesModel(shown.attributes),
    master_hostname: master === undefined ? undefined : (master.hostname ?? masterHostPort(master).host),
    log_dir: shown.logDir,
    flags: shown.flags,
    frameworks: active,
    completed_frameworks: over,
  };
}

type ShownTask = AgentTask | CompletedTask;
const isCompleted = (task: ShownTask): task is CompletedTask => !("unacknowledged" in task);
const runOf = (task: ShownTask): AgentTask["run"] => (isCompleted(task) ? undefined : task.run);
export const isQueuedForExecutor = (task: ShownTask): boolean =>
  !isCompleted(task) && task.assignment?.isQueued === true && !isTerminal(task.state);
const idOfFramework = ({ frameworkId }: ShownTask): string => frameworkId;

function resourcesModel(all: Resources, used: Resources): Model {
  const roles = new Set([...all.entries].map(({ role }) => role).filter((role) => role !== "*"));
  const byRole = <T>(resources: Resources, show: (own: Resources) => T): Record<string, T> =>
    Object.fromEntries([...roles].map((each) => [each, show(resources.filter(({ role }) => role === each))]));
  const free = ({ role }: { readonly role: string }): boolean => role === "*";
  return {
    resources: all.toModel(),
    reserved_resources: byRole(all, (own) => own.toModel()),
    reserved_resources_full: byRole(all, (own) => own.toWire()),
    reserved_resources_allocated: byRole(used, (own) => own.toModel()),
    unreserved_resources: all.filter(free).toModel(),
    unreserved_resources_full: all.filter(free).toWire(),
    unreserved_resources_allocated: used.filter(free).toModel(),
  };
}

export const activeContainers = ({ state }: AgentDaemon): readonly AgentTask[] =>
  containersOf(state).filter((task) => !isTerminal(task.state));

export const usedResources = (daemon: AgentDaemon): Resources =>
  Resources.sum(activeContainers(daemon).map(({ info }) => Resources.fromWire(info.resources)));

const frameworkModel =
  ({ frameworks, completedExecutors }: AgentState) =>
  ([id, tasks]: readonly [string, readonly ShownTask[]]): Model => {
    const completed = tasks.filter(isCompleted);
    const info = frameworks.get(id) ?? completed.at(-1)?.framework;
    const isCustom = (task: ShownTask): boolean => (runOf(task) ?? task.info.executor) !== undefined;
    const commands = tasks.filter((task) => !isCustom(task));
    const groups = [...Map.groupBy(tasks.filter(isCustom), ({ containerId }) => containerId).values()];
    const custom = (isRunning: boolean): Model[] =>
      groups
        .filter((group) => group.some(runOf) === isRunning)
        .flatMap((group) => customExecutorModel(group, completedExecutors));
    const hasRoles = info !== undefined && hasCapability(info, "MULTI_ROLE");
    return {
      id,
      name: info?.name ?? "",
      user: info?.user ?? "",
      failover_timeout: info?.failover_timeout ?? 0,
      checkpoint: info?.checkpoint ?? false,
      hostname: info?.hostname ?? "",
      principal: info?.principal,
      ...(hasRoles ? { roles: info.roles ?? [] } : { role: info?.role ?? "*" }),
      executors: [...commands.filter((task) => !isCompleted(task)).map(executorModel), ...custom(true)],
      completed_executors: [...commands.filter(isCompleted).map(executorModel), ...custom(false)],
    };
  };

/**
 * Wraps a command task in an executor with the same ID, which is where tools look for it. The executor has no `type`:
 * with type DEFAULT, tools would look for the task's directory in another place.
 */
function executorModel(task: ShownTask): Model {
  const model = taskModel(task);
  const isOver = isTerminal(task.state);
  return {
    id: task.info.task_id.value,
    name: executorName(task.info),
    source: task.info.task_id.value,
    container: task.containerId,
    directory: task.directory,
    resources: Resources.fromWire(task.info.resources).toModel(),
    role: roleOf(task.info),
    tasks: isOver ? [] : [model],
    queued_tasks: [],
    completed_tasks: isOver ? [model] : [],
  };
}

/**
 * Builds the JSON of a custom executor and its tasks. `group` holds the records of one container, starting with the
 * executor's record if it is running.
 */
function customExecutorModel(
  group: readonly ShownTask[],
  completed: AgentState["completedExecutors"],
): Model[] {
  const [first] = group;
  if (first === undefined) return [];
  const run = runOf(first);
  const info = run ? redactExecutor(run.info) : (completed.get(first.containerId) ?? first.info.executor);
  const tasks = run ? group.slice(1) : group;
  const model = {
    id: info?.executor_id.value,
    name: info?.name ?? "",
    source: info?.source ?? "",
    type: "CUSTOM",
    container: first.containerId,
    directory: first.directory,
    resources: Resources.fromWire((run ? first.info : info)?.resources ?? []).toModel(),
    role: roleOf(first.info),
    labels: info?.labels?.labels,
    tasks: tasks.filter((task) => !isTerminal(task.state) && !isQueuedForExecutor(task)).map(taskModel),
    queued_tasks: tasks.filter(isQueuedForExecutor).map(taskModel),
    completed_tasks: tasks.filter((task) => isTerminal(task.state)).map(taskModel),
  };
  return [model];
}

const maxShownChars = 15;

/**
 * Builds a command executor's display name. It includes only the start of the command, because the rest may contain
 * secrets.
 */
function executorName({ task_id, command }: TaskInfo): string {
  const { value = "", shell, arguments: words = [] } = command ?? {};
  const whole = shell === false ? [value, ...words].join(", ") : value;
  const shown = whole.length > maxShownChars ? `${whole.slice(0, maxShownChars - 3)}...` : whole;
  const how = shell === false ? shown : `sh -c '${shown}'`;
  return `Command Executor (Task: ${task_id.value}) (Command: ${value === "" ? "NO EXECUTABLE" : how})`;
}

const roleOf = ({ resources }: TaskInfo): string => resources[0]?.allocation_info?.role ?? "*";

function taskModel(task: {
  readonly info: TaskInfo;
  readonly frameworkId: string;
  readonly state: TaskState;
  readonly statuses: readonly TaskStatus[];
}): Model {
  const info = redactTask(task.info);
  return {
    id: info.task_id.value,
    name: info.name,
    framework_id: task.frameworkId,
    executor_id: info.executor?.executor_id.value ?? "",
    slave_id: info.agent_id.value,
    state: task.state,
    resources: Resources.fromWire(info.resources).toModel(),
    role: roleOf(info),
    statuses: task.statuses.map(({ state, timestamp, container_status, healthy }) => ({
      state,
      timestamp: timestamp ?? 0,
      container_status,
      healthy,
    })),
    labels: info.labels?.labels,
    discovery: info.discovery,
    container: info.container,
  };
}

export function containersModel(daemon: AgentDaemon, cgroups: Cgroups | undefined): readonly Model[] {
  const tasks = activeContainers(daemon);
  const usageOf = createUsageReader(tasks, cgroups);
  return tasks.map((task) => ({
    container_id: task.containerId,
    executor_id: task.info.task_id.value,
    executor_name: task.run === undefined ? executorName(task.info) : task.info.name,
    framework_id: task.frameworkId,
    source: task.info.task_id.value,
    statistics: statisticsOf(task, usageOf(task)),
    status: statusOf(task) ?? {},
  }));
}

export function measuredContainers(
  daemon: AgentDaemon,
  cgroups: Cgroups | undefined,
): readonly MeasuredContainer[] {
  const tasks = activeContainers(daemon);
  const usageOf = createUsageReader(tasks, cgroups);
  return tasks.flatMap((task) => {
    const [usage, framework] = [usageOf(task), daemon.state.frameworks.get(task.frameworkId)];
    return usage === undefined ? [] : { id: task.containerId, task: task.info, framework, usage };
  });
}

function createUsageReader(
  tasks: readonly AgentTask[],
  cgroups: Cgroups | undefined,
): (task: AgentTask) => ResourceUsage | undefined {
  const loose = cgroups === undefined ? tasks.filter(({ kind }) => kind !== "docker") : [];
  const sessions = usageBySession(new Set(loose.flatMap(({ process }) => process?.pid ?? [])));
  return (task) => {
    const pid = statusOf(task)?.executor_pid;
    const ofDocker = task.kind === "docker" && pid !== undefined ? usageOfProcess(pid) : undefined;
    return ofDocker ?? cgroups?.usage(task.containerId) ?? sessions.get(task.process?.pid ?? 0);
  };
}

const statusOf = (task: AgentTask): TaskStatus["container_status"] => task.statuses.at(-1)?.container_status;

export const statisticsModel = (daemon: AgentDaemon, cgroups: Cgroups | undefined): readonly Model[] =>
  containersModel(daemon, cgroups).map(({ container_id: _id, status: _status, ...shown }) => shown);

function statisticsOf(task: AgentTask, usage: ResourceUsage | undefined): Model {
  const limits = taskLimits(Resources.fromWire(task.info.resources), task.info.limits);
  const memMb = task.run?.memLimitMb ?? limits.memMb;
  // Without a limit, report the host's size, so that a usage ratio means something.
  return {
    cpus_limit: hasUnlimitedCpus(limits) ? availableParallelism() : (limits.cpuLimit ?? limits.cpus),
    mem_limit_bytes: hasUnlimitedMemory(limits) ? totalmem() : memMb * 1024 * 1024,
    ...usage,
    timestamp: systemClock.now() / 1000,
  };
}

/** Validates a task before the master launches it. */

import { networkSetOf } from "../../../network-set.ts";
import {
  supportsExecutors,
  supportsGroupNetworks,
  supportsNetworkSets,
  supportsOomOrder,
  supportsOwnExit,
  supportsPlaceholders,
  supportsSecretArchives,
  supportsSecretFileSettings,
} from "../../protocol/agent-link.ts";
import { problemOfContainer, requiresTerminal } from "../../protocol/container-support.ts";
import { reportsOwnExit } from "../../protocol/own-exit-label.ts";
import { Resources } from "../../protocol/resources.ts";
import { usesPlaceholders } from "../../protocol/secret-placeholders.ts";
import { type TaskInfo, taskKey } from "../../protocol/task.ts";
import { oomOrderLabel } from "../../protocol/task-limits.ts";
import { problemOfSecrets, secretsOf } from "../../protocol/task-secrets.ts";
import { problemOfVolumes } from "../../protocol/task-volumes.ts";
import { isValidMesosId, WireError } from "../../protocol/wire.ts";
import type { Agent, Framework } from "../cluster-state.ts";
import { problemOfExecutor } from "./executors.ts";
import { upgradeRequired } from "./reservations.ts";
import { problemOfSharedVolumes } from "./shared-volumes.ts";

export interface LaunchTarget {
  readonly framework: Framework;
  readonly agent: Agent;
  readonly role: string;
  /** The unused part of the accepted offers. */
  readonly left: Resources;
}

/** Returns the message for TASK_ERROR, or undefined if the task is valid. */
export function problemOfTask(target: LaunchTarget, info: TaskInfo): string | undefined {
  const { framework, agent, left } = target;
  const taskId = info.task_id.value;
  if (!isValidMesosId(taskId)) return `Task ID '${taskId}' contains invalid characters`;
  if (framework.tasks.has(taskId) || agent.tasks.has(taskKey(framework.id, taskId)))
    return `Task has duplicate ID: ${taskId}`;
  if (framework.unreachableTasks.has(taskId)) return `Task reuses the ID of an unreachable task: ${taskId}`;
  if (info.agent_id.value !== agent.id)
    return `Task uses invalid agent ${info.agent_id.value} while agent ${agent.id} is expected`;
  if (!supportsSecretFileSettings(agent.linkVersion) && usesSecretFileSettings(info))
    return upgradeRequired(agent, "the mode or owner of a secret file");
  if (!supportsSecretArchives(agent.linkVersion) && usesSecretArchives(info))
    return upgradeRequired(agent, "uploaded files");
  if (!supportsOwnExit(agent.linkVersion) && reportsOwnExit(info))
    return upgradeRequired(agent, "a restart policy");
  if (!supportsOomOrder(agent.linkVersion) && info.labels?.labels.some(({ key }) => key === oomOrderLabel))
    return upgradeRequired(agent, "a memory limit above the reserved memory");
  if (!supportsGroupNetworks(agent.linkVersion) && usesGroupNetwork(info))
    return upgradeRequired(agent, "groupNetwork");
  if (!supportsNetworkSets(agent.linkVersion) && networkSetOf(info.container) !== "")
    return upgradeRequired(agent, "Compose's networks");
  if (!supportsPlaceholders(agent.linkVersion) && usesPlaceholders(info))
    return upgradeRequired(agent, "a secret inside a command");
  const unshareable = problemOfSharedVolumes(framework, agent, info);
  if (unshareable !== undefined) return unshareable;
  if (info.executor !== undefined)
    return problemOfResources(info, left) ?? problemOfExecutor(target, info) ?? problemOfSecrets(info);
  const { command } = info;
  if (command === undefined) return "Task should have a CommandInfo";
  if (info.container === undefined && (command.value ?? "") === "")
    return "Task's CommandInfo has no command";
  const problem = info.container === undefined ? undefined : problemOfContainer(info.container);
  if (problem !== undefined) return problem;
  if (!supportsExecutors(agent.linkVersion) && requiresTerminal(info.container))
    return upgradeRequired(agent, "tty_info");
  if (agent.isOutdated && secretsOf(info).length > 0) return upgradeRequired(agent, "secrets");
  if (agent.isOutdated && usesVolumeSources(info))
    return upgradeRequired(agent, "volume sources and drivers");
  return problemOfResources(info, left) ?? problemOfVolumes(info) ?? problemOfSecrets(info);
}

const usesSecretFileSettings = ({ container, executor }: TaskInfo): boolean =>
  [container, executor?.container].some((one) => one?.volumes?.some(({ source }) => source?.secret_file));

const usesSecretArchives = ({ container, executor }: TaskInfo): boolean =>
  [container, executor?.container].some((one) => one?.volumes?.some(({ source }) => source?.unpack));

const usesGroupNetwork = ({ container, executor }: TaskInfo): boolean =>
  [container, executor?.container].some((one) => one?.docker?.group_network);

const usesVolumeSources = ({ container }: TaskInfo): boolean =>
  (container?.volumes ?? []).some(({ source }) => source !== undefined || container?.docker?.volume_driver);

function problemOfResources({ resources }: TaskInfo, left: Resources): string | undefined {
  if (resources.length === 0) return "Task uses no resources";
  try {
    const wanted = Resources.fromWire(resources);
    return left.contains(wanted) ? undefined : `Task uses more resources ${wanted} than available ${left}`;
  } catch (error) {
    if (error instanceof WireError) return `Task uses invalid resources: ${error.message}`;
    throw error;
  }
}

/** Applies Mesos status updates to instances. Each update is acknowledged once its effect is stored. */

import { compact } from "../../../../base/data/compact.ts";
import type { JsonObject } from "../../../../base/data/json.ts";
import { healthCheckIdOf } from "../../../mesos/protocol/check-change.ts";
import { reportsInitializing } from "../../../mesos/protocol/database-init.ts";
import { labelledOomKills, type OomKills, parseOomKillCount } from "../../../mesos/protocol/oom-kills.ts";
import { runningMarkOf } from "../../../mesos/protocol/running-mark.ts";
import type { TaskStatus } from "../../../mesos/protocol/task.ts";
import { agentRestartedReason, isTerminal, pullMessages } from "../../../mesos/protocol/task.ts";
import { imageFromStatusLabels } from "../../../mesos/protocol/task-image.ts";
import { restartPolicyOf } from "../../model/app.ts";
import { appOfInstance, type Instance, type InstanceCondition, isMeantToRun } from "../../model/instance.ts";
import { countDeploymentFailure, failDeploymentForExit } from "../deployments/fail-deployment.ts";
import type { Draft } from "../draft.ts";
import { instanceById, isAppUnreadable } from "../state.ts";
import { recordPortStates } from "../traffic/port-reports.ts";
import { confirmVolumes } from "../volumes/reservations.ts";
import { releaseOrphan, trackOrphan } from "../volumes/volume-holders.ts";
import { increaseBackoff, recordCleanExit, recordHealthKill } from "./backoff.ts";
import {
  failForHalfMade,
  isHalfMadeMessage,
  restartDeadlines,
  withStartOverAdvice,
} from "./database-init.ts";
import { isCleanRestart, recordExit, unreachableStrategyOf } from "./exits.ts";
import { agentCheckFailureCause, handleAgentHealth } from "./handle-checks.ts";
import { conditionText, emitInstanceChange } from "./instance-events.ts";
import { isCutOff } from "./irreplaceable.ts";
import { killCall } from "./kill.ts";
import { checksOf, effectiveDefinitionOf } from "./readiness.ts";
import { routingEvent } from "./routing-event.ts";
import { hasMinUptime } from "./uptime.ts";

const conditions: Readonly<Partial<Record<TaskStatus["state"], InstanceCondition>>> = {
  TASK_STAGING: "staging",
  TASK_STARTING: "starting",
  TASK_RUNNING: "running",
  TASK_KILLING: "killing",
};

/** A task that is TASK_LOST for one of these reasons may still be running behind a partition. */
const partitionReasons: ReadonlySet<string> = new Set(["REASON_AGENT_DISCONNECTED", "REASON_AGENT_REMOVED"]);

/** Terminal states that count as the app's own failure. */
const failures: ReadonlySet<string> = new Set(["TASK_FAILED", "TASK_FINISHED", "TASK_ERROR"]);

export function handleStatus(draft: Draft, status: TaskStatus): void {
  const id = status.task_id.value;
  const instance = instanceById(draft.state, appOfInstance(id), id);
  if (instance === undefined) handleUnknown(draft, status);
  // After a master failover, any agent can be the first to claim a task. Accept updates only from the instance's own
  // agent.
  else if (status.agent_id === undefined || status.agent_id.value === instance.agentId)
    handleKnown(draft, instance, status);
  acknowledge(draft, status);
}

function handleKnown(draft: Draft, instance: Instance, status: TaskStatus): void {
  emitStatusUpdate(draft, instance, status);
  const condition = conditions[status.state];
  if (condition !== undefined) handleActive(draft, instance, condition, status);
  else if (isUnreachableStatus(status)) handleUnreachable(draft, instance, status);
  else if (!awaitsCause(draft, instance, status)) handleTerminal(draft, instance, status);
}

/** Reconciliation can report a failure without its cause, which `never` depends on. The agent's own update follows. */
function awaitsCause({ state }: Draft, instance: Instance, status: TaskStatus): boolean {
  if (status.state !== "TASK_FAILED" || status.reason !== "REASON_RECONCILIATION") return false;
  return isMeantToRun(instance) && restartPolicyOf(effectiveDefinitionOf(state, instance) ?? {}) === "never";
}

function acknowledge(draft: Draft, { uuid, agent_id, task_id }: TaskStatus): void {
  if (uuid === undefined || agent_id === undefined) return;
  draft.call({ type: "ACKNOWLEDGE", acknowledge: { agent_id, task_id, uuid } });
}

/** Kills a running task that has no instance. Instances are stored before launch, so such a task is a leftover. */
function handleUnknown(draft: Draft, status: TaskStatus): void {
  // Leave the tasks of an app whose stored state is unreadable.
  if (isAppUnreadable(draft.state, appOfInstance(status.task_id.value))) return;
  const agentId = status.agent_id?.value ?? "";
  if (conditions[status.state] === undefined) releaseOrphan(draft, status.task_id.value);
  else trackOrphan(draft, { id: status.task_id.value, agentId });
  if (conditions[status.state] !== undefined && status.state !== "TASK_KILLING") {
    draft.call(killCall({ id: status.task_id.value, agentId }));
    return;
  }
  if (isTerminal(status.state)) {
    draft.tell("unknown_instance_terminated_event", {
      instanceId: status.task_id.value,
      runSpecId: appOfInstance(status.task_id.value),
      condition: conditionText(status.state.slice("TASK_".length)),
    });
  }
}

function handleActive(
  draft: Draft,
  before: Instance,
  condition: InstanceCondition,
  status: TaskStatus,
): void {
  const { unreachableSince: _back, isInitializing: _reported, ...rest } = before;
  const ips = addressesOf(status);
  const checkMark = healthCheckIdOf(status);
  const mark = runningMarkOf(status);
  const next = laterOf(before.condition, condition);
  // The master reports TASK_STAGING while the agent has reported nothing, so it is not progress.
  const isStillWaiting =
    next === before.condition || (before.condition === "launching" && next === "staging");
  // A status that the master makes up has no labels.
  const isInitializing = status.labels === undefined ? before.isInitializing : reportsInitializing(status);
  const hasInitialized = before.isInitializing === true && !isInitializing;
  const after: Instance = {
    ...rest,
    condition: next,
    since: isStillWaiting && !hasInitialized ? before.since : draft.monotonic,
    ...(condition === "running" && before.startedAt === undefined
      ? { startedAt: timeOf(draft, status) }
      : {}),
    ...(ips.length === 0 ? {} : { ipAddresses: ips }),
    ...compact({
      checkMark,
      runningMark: mark === undefined ? undefined : Math.max(mark, before.runningMark ?? 0),
    }),
    ...(isInitializing && { isInitializing }),
  };
  if (hasInitialized) restartDeadlines(draft, after);
  if (after.condition !== before.condition || JSON.stringify(after) !== JSON.stringify(before)) {
    draft.putInstance(after);
    if (after.condition !== before.condition) emitInstanceChange(draft, after, after.condition);
    else if (next === "starting" && ips.length > 0) draft.tell(routingEvent, {});
  }
  if (condition === "starting" || condition === "running") confirmVolumes(draft, after);
  if (next === "starting") recordPull(draft, after, status);
  recordImage(draft, after, status);
  if (condition === "running") recordPortStates(draft, after, status);
  const oomReport = oomReportIn(draft, status);
  recordOomKills(draft, after, labelledOomKills(status) ?? oomReport);
  if (oomReport === undefined) handleAgentHealth(draft, after, status);
  // The task survived a kill request, or returned after a partition.
  if (!isMeantToRun(after) && condition !== "killing" && !draft.state.kills.has(after.id)) {
    draft.set("kills", after.id, { since: draft.monotonic, attempts: 1, nextAt: draft.monotonic });
    draft.dirty.add(after.appId);
  }
}

/**
 * Returns the out-of-memory kills that a status update reports, if any. Agents before 0.3.0 send only this report,
 * without a label.
 */
function oomReportIn(draft: Draft, status: TaskStatus): OomKills | undefined {
  const count =
    status.reason === "REASON_CONTAINER_LIMITATION_MEMORY" ? parseOomKillCount(status.message) : undefined;
  return count === undefined ? undefined : { count, lastAt: timeOf(draft, status) };
}

function recordOomKills(draft: Draft, instance: Instance, oomKills: OomKills | undefined): void {
  if (oomKills === undefined) return;
  const checks = checksOf(draft.state, instance) ?? { health: [] };
  if (oomKills.count > (checks.oomKills?.count ?? 0)) draft.putChecks(instance, { ...checks, oomKills });
}

function recordImage(draft: Draft, instance: Instance, status: TaskStatus): void {
  const image = imageFromStatusLabels(status);
  const checks = checksOf(draft.state, instance) ?? { health: [] };
  if (image !== undefined && checks.image === undefined) draft.putChecks(instance, { ...checks, image });
}

function recordPull(draft: Draft, instance: Instance, { message }: TaskStatus): void {
  if (message !== pullMessages.begun && message !== pullMessages.done) return;
  const checks = checksOf(draft.state, instance) ?? { health: [] };
  const pullsSince = message === pullMessages.begun ? (checks.pullsSince ?? draft.monotonic) : undefined;
  draft.putChecks(instance, { ...checks, pullsSince });
}

const order: readonly InstanceCondition[] = ["launching", "staging", "starting", "running", "killing"];

/**
 * Returns the more advanced of two conditions, because updates can be repeated or late, as in reconciliation. A running
 * task never goes back to staging, but an unreachable task may.
 */
const laterOf = (before: InstanceCondition, now: InstanceCondition): InstanceCondition =>
  order.indexOf(before) > order.indexOf(now) ? before : now;

function isUnreachableStatus({ state, reason }: TaskStatus): boolean {
  if (state === "TASK_UNREACHABLE" || state === "TASK_UNKNOWN") return true;
  return state === "TASK_LOST" && partitionReasons.has(reason ?? "");
}

function handleUnreachable(draft: Draft, instance: Instance, status: TaskStatus): void {
  // TASK_UNKNOWN for a task that never had an update means that the launch did not arrive.
  if (!isMeantToRun(instance) || (instance.condition === "launching" && status.state === "TASK_UNKNOWN")) {
    draft.removeInstance(instance);
    return;
  }
  if (instance.condition === "unreachable") return;
  const unreachable: Instance = {
    ...instance,
    condition: "unreachable",
    since: draft.monotonic,
    unreachableSince: draft.date,
  };
  draft.putInstance(unreachable);
  emitInstanceChange(draft, unreachable, "unreachable");
  expungeIfDue(draft, unreachable);
}

/**
 * Removes an instance that has been unreachable for the app's `expungeAfterSeconds`. By default, one that host paths tie
 * to its host is kept, so that it is adopted again and not killed when its agent returns.
 */
export function expungeIfDue(draft: Draft, instance: Instance): void {
  if (instance.condition !== "unreachable") return;
  const app = draft.state.apps.get(instance.appId) ?? effectiveDefinitionOf(draft.state, instance);
  const strategy = app === undefined ? { expungeAfterSeconds: 0 } : unreachableStrategyOf(app);
  if (strategy === "disabled") return;
  if (strategy.expungeAfterSeconds === 0 && isCutOff(draft.state, instance)) return;
  if (draft.monotonic < instance.since + strategy.expungeAfterSeconds * 1000) return;
  recordFailure(draft, instance, { state: "TASK_UNREACHABLE", message: "the task's agent is unreachable" });
  draft.removeInstance(instance);
}

function handleTerminal(draft: Draft, instance: Instance, reported: TaskStatus): void {
  const isHalfMade = isHalfMadeMessage(reported.message);
  const advise = (): string =>
    withStartOverAdvice(effectiveDefinitionOf(draft.state, instance), instance, reported.message ?? "");
  const status = isHalfMade ? { ...reported, message: advise() } : reported;
  if (isHalfMade && isMeantToRun(instance)) failForHalfMade(draft, instance, advise());
  const cause = agentCheckFailureCause(draft.state, instance);
  // The exit depends on the instance's port states, which are removed with it.
  const exit = recordExit(draft, instance, status);
  const isClean = !isHalfMade && isCleanRestart(draft, instance, status);
  draft.removeInstance(instance);
  emitInstanceChange(draft, instance, status.state.slice("TASK_".length));
  if (!isMeantToRun(instance) || exit?.isCompleted) return;
  if (exit !== undefined) failDeploymentForExit(draft, exit);
  const definition = effectiveDefinitionOf(draft.state, instance);
  if (isClean && definition !== undefined) {
    recordCleanExit(draft, definition);
    return;
  }
  const isAppFailure = failures.has(status.state) && status.reason !== agentRestartedReason;
  const ranMs = hasMinUptime(instance, draft.monotonic) ? draft.monotonic - instance.since : 0;
  if (isAppFailure && definition !== undefined) increaseBackoff(draft, definition, instance.agentId, ranMs);
  const wasUnhealthy = status.state === "TASK_KILLED" && status.healthy === false;
  if (wasUnhealthy && definition !== undefined) recordHealthKill(draft, definition, instance.agentId);
  if (wasUnhealthy)
    countDeploymentFailure(draft, instance, `killed after a failed health check${cause && `: ${cause}`}`);
  if (isAppFailure) countDeploymentFailure(draft, instance, status.message || status.state);
  if (wasUnhealthy || (status.state !== "TASK_KILLED" && status.state !== "TASK_FINISHED")) {
    const message = wasUnhealthy
      ? `Task was killed since health check failed.${cause && ` Reason: ${cause}`}`
      : failureMessageOf(instance, status);
    recordFailure(draft, instance, { state: status.state, message });
  }
}

/** Replaces Mesos's message for a launch that was lost in a failover, because it reads as if the app had failed. */
const failureMessageOf = ({ condition }: Instance, { state, reason, message = "" }: TaskStatus): string =>
  condition === "launching" && !failures.has(state) && reason === "REASON_RECONCILIATION"
    ? "the launch request did not reach the agent; this is not an app failure"
    : message;

function recordFailure(
  draft: Draft,
  instance: Instance,
  { state, message }: { readonly state: string; readonly message: string },
): void {
  draft.set("failures", instance.appId, {
    appId: instance.appId,
    host: instance.host,
    message,
    state,
    taskId: instance.id,
    timestamp: draft.date,
    version: instance.version,
    slaveId: instance.agentId,
  });
}

const timeOf = (draft: Draft, { timestamp }: TaskStatus): number =>
  timestamp === undefined ? draft.date : Math.round(timestamp * 1000);

const addressesOf = (status: TaskStatus): readonly string[] =>
  (status.container_status?.network_infos ?? []).flatMap(({ ip_addresses }) =>
    (ip_addresses ?? []).flatMap(({ ip_address }) => ip_address ?? []),
  );

function emitStatusUpdate(draft: Draft, instance: Instance, status: TaskStatus): void {
  draft.tell("status_update_event", {
    slaveId: instance.agentId,
    taskId: instance.id,
    taskStatus: status.state,
    message: status.message ?? "",
    appId: instance.appId,
    host: instance.host,
    ipAddresses: addressesOf(status).map((ipAddress) => ({ ipAddress, protocol: "IPv4" })),
    ports: instance.hostPorts.flatMap((port) => port ?? []),
    version: instance.version,
  } satisfies JsonObject);
}

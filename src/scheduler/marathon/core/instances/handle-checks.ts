/** Applies the results of health and readiness checks, and kills instances that stay unhealthy. */
import type { TaskStatus } from "../../../mesos/protocol/task.ts";
import { type HealthCheck, isRunByAgent, type Version } from "../../model/app.ts";
import { healthCheckJson } from "../../model/app-json.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import { countDeploymentFailure } from "../deployments/fail-deployment.ts";
import type { Draft } from "../draft.ts";
import {
  type CheckFailure,
  type CheckResult,
  instancesOf,
  type MarathonState,
  type Readiness,
} from "../state.ts";
import { agentHasCurrentCheck } from "./agent-checks.ts";
import { recordHealthKill } from "./backoff.ts";
import { healthResultOf } from "./changed-checks.ts";
import { emitInstanceChange } from "./instance-events.ts";
import { isIrreplaceable } from "./irreplaceable.ts";
import { stopInstance } from "./kill.ts";
import { checksOf, effectiveDefinitionOf, healthOf } from "./readiness.ts";
import { isAgentSilent } from "./silent-agents.ts";

export interface HealthResult {
  readonly appId: string;
  readonly instanceId: string;
  /** The index of the app's health check. */
  readonly check: number;
  /** The app's version when the check started. */
  readonly version?: Version;
  readonly alive: boolean;
  readonly cause?: string;
}

export interface ReadinessResult extends Readiness {
  readonly appId: string;
  readonly instanceId: string;
}

export function handleHealth(draft: Draft, result: HealthResult): void {
  const instance = instancesOf(draft.state, result.appId).get(result.instanceId);
  if (instance?.condition !== "running" || !isMeantToRun(instance)) return;
  const rules = effectiveDefinitionOf(draft.state, instance);
  const check = rules?.healthChecks[result.check];
  if (check === undefined || (result.version ?? rules?.version) !== rules?.version) return;
  const checks = checksOf(draft.state, instance) ?? { health: [] };
  const before = healthResultOf(draft.state, instance, result.check);
  const complaint = nextCheckFailure(checks.complaint, result, draft.monotonic);
  const counts = result.alive || !isInGrace(check, instance, before, draft.monotonic);
  if (!counts && complaint === checks.complaint) return;
  const next = counts ? nextResult(before, result, draft.date) : before;
  const isExcused = !result.alive && mayBePartitioned(draft.state, instance);
  const after = isExcused && next !== undefined ? { ...next, consecutiveFailures: 0 } : next;
  const wasHealthy = healthOf(draft.state, instance);
  const health = [...checks.health];
  health[result.check] = after;
  draft.putChecks(instance, { ...checks, complaint, health: Array.from(health) });
  if (!counts || after === undefined) return;
  if (!result.alive) emitCheckFailure(draft, instance, check);
  emitHealthChange(draft, instance, wasHealthy);
  if (check.maxConsecutiveFailures > 0 && after.consecutiveFailures >= check.maxConsecutiveFailures) {
    killUnhealthy(draft, instance, result.cause ?? "health check failed");
  }
}

/**
 * True if a failed check must not get the instance killed: Marathon cannot reach most agents, or cannot reach the only
 * one on which the instance can run.
 */
const mayBePartitioned = (state: MarathonState, instance: Instance): boolean =>
  state.silence?.isCutOff === true ||
  (isAgentSilent(state, instance.agentId) && isIrreplaceable(state, instance));

/** Returns the instance's current check failure. It is the same object while the check fails for the same cause. */
function nextCheckFailure(
  before: CheckFailure | undefined,
  { check, alive, cause = "" }: HealthResult,
  now: number,
): CheckFailure | undefined {
  const isSameCheck = before?.check === check;
  if (alive) return isSameCheck ? undefined : before;
  return isSameCheck && before.cause === cause ? before : { check, cause, since: now };
}

/**
 * True if failures do not count yet: before the first success and within the grace period. There is no time limit if
 * the instance is assumed healthy because it served before the check was added.
 */
function isInGrace(
  check: HealthCheck,
  instance: Instance,
  before: CheckResult | undefined,
  now: number,
): boolean {
  if (instance.isInitializing) return true;
  if (before?.firstSuccess !== undefined) return false;
  return before?.alive === true || now < instance.since + check.gracePeriodSeconds * 1000;
}

function nextResult(
  before: CheckResult | undefined,
  { alive, cause }: HealthResult,
  date: number,
): CheckResult {
  const kept = before ?? { alive: false, consecutiveFailures: 0 };
  if (alive) {
    return {
      ...kept,
      alive: true,
      consecutiveFailures: 0,
      firstSuccess: kept.firstSuccess ?? date,
      lastSuccess: date,
    };
  }
  return {
    ...kept,
    alive: false,
    consecutiveFailures: kept.consecutiveFailures + 1,
    lastFailure: date,
    lastFailureCause: cause ?? "",
  };
}

const maxCauseChars = 300;

/** Returns why the agent-run check fails. Empty if it passes, or if the agent is upstream's, which gives no reason. */
export function agentCheckFailureCause(state: MarathonState, instance: Instance): string {
  const { check = -1, cause = "" } = checksOf(state, instance)?.complaint ?? {};
  const failing = effectiveDefinitionOf(state, instance)?.healthChecks[check];
  return failing !== undefined && isRunByAgent(failing) ? cause : "";
}

/** Records the result of an agent-run check. The agent kills unhealthy tasks itself. */
export function handleAgentHealth(draft: Draft, instance: Instance, status: TaskStatus): void {
  const { healthy: alive, reason, message } = status;
  const reportedCause =
    reason === "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED" ? message?.slice(0, maxCauseChars) : undefined;
  if (alive === undefined && !reportedCause && instance.checkMark === undefined) return;
  if (!agentHasCurrentCheck(draft.state, instance)) return;
  const checks = effectiveDefinitionOf(draft.state, instance)?.healthChecks ?? [];
  const index = checks.findIndex(isRunByAgent);
  if (index === -1) return;
  const known = checksOf(draft.state, instance) ?? { health: [] };
  const health = [...known.health];
  const cause = reportedCause ?? agentCheckFailureCause(draft.state, instance);
  const result = {
    appId: instance.appId,
    instanceId: instance.id,
    check: index,
    alive: alive === true,
    cause,
  };
  // During the grace period, the agent reports why the check fails but gives no result.
  const before = healthResultOf(draft.state, instance, index);
  health[index] = alive === undefined ? before : nextResult(before, result, draft.date);
  const wasHealthy = healthOf(draft.state, instance);
  const hasUpdate = alive !== undefined || Boolean(reportedCause);
  const complaint = hasUpdate ? nextCheckFailure(known.complaint, result, draft.monotonic) : known.complaint;
  draft.putChecks(instance, { ...known, complaint, health: Array.from(health) });
  emitHealthChange(draft, instance, wasHealthy);
}

function killUnhealthy(draft: Draft, instance: Instance, cause: string): void {
  draft.set("failures", instance.appId, {
    appId: instance.appId,
    host: instance.host,
    message: `Task was killed since health check failed. Reason: ${cause}`,
    state: "TASK_KILLED",
    taskId: instance.id,
    timestamp: draft.date,
    version: instance.version,
    slaveId: instance.agentId,
  });
  draft.tell("unhealthy_instance_kill_event", {
    appId: instance.appId,
    taskId: instance.id,
    instanceId: instance.id,
    version: instance.version,
    reason: cause,
    host: instance.host,
    slaveId: instance.agentId,
  });
  stopInstance(draft, instance);
  const definition = effectiveDefinitionOf(draft.state, instance);
  if (definition !== undefined) recordHealthKill(draft, definition, instance.agentId);
  countDeploymentFailure(draft, instance, `killed after a failed health check: ${cause}`);
}

function emitCheckFailure(draft: Draft, instance: Instance, check: HealthCheck): void {
  draft.tell("failed_health_check_event", {
    appId: instance.appId,
    taskId: instance.id,
    instanceId: instance.id,
    healthCheck: healthCheckJson(check),
  });
}

function emitHealthChange(draft: Draft, instance: Instance, before: boolean | undefined): void {
  const now = healthOf(draft.state, instance);
  if (now === undefined || now === before) return;
  draft.tell("health_status_changed_event", {
    appId: instance.appId,
    taskId: instance.id,
    instanceId: instance.id,
    version: instance.version,
    alive: now,
  });
  draft.tell("instance_health_changed_event", {
    instanceId: instance.id,
    runSpecId: instance.appId,
    healthy: now,
    runSpecVersion: instance.version,
  });
}

export function handleReadiness(draft: Draft, result: ReadinessResult): void {
  const instance = instancesOf(draft.state, result.appId).get(result.instanceId);
  if (instance === undefined) return;
  const checks = checksOf(draft.state, instance) ?? { health: [] };
  if (checks.readiness?.ready === true) return;
  const { ready, cause, lastResponse } = result;
  draft.putChecks(instance, { ...checks, readiness: { ready, cause, lastResponse } });
  // Upstream has no readiness event, so emit a change event to update the bridges now.
  if (ready) emitInstanceChange(draft, instance, instance.condition);
}

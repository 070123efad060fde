/** Handles time-driven work: unreachable instances, launches without a response, kill retries and reconciliation. */
import { isComposeService } from "../../compose-service-label.ts";
import type { Deployment } from "../model/deployment.ts";
import { type Instance, isMeantToRun } from "../model/instance.ts";
import { rootGroupId } from "../model/path-id.ts";
import { advanceCanaries } from "./deployments/advance-canaries.ts";
import { deploymentInfoJson, stepJson } from "./deployments/deployment-json.ts";
import { overdueApp, shortestStepDeadlineMs } from "./deployments/fail-deployment.ts";
import type { Draft } from "./draft.ts";
import { sendChangedChecks } from "./instances/agent-checks.ts";
import { recordHealthKill } from "./instances/backoff.ts";
import { expungeIfDue } from "./instances/handle-status.ts";
import { resumeKill, retryKills, stopInstance } from "./instances/kill.ts";
import { effectiveDefinitionOf, needsMinUptime } from "./instances/readiness.ts";
import { isInactive } from "./instances/reconcile-app.ts";
import { replaceSuspectInstances } from "./instances/suspect-instances.ts";
import { targetOf } from "./instances/target.ts";
import { isolateAppErrors } from "./isolate-app-errors.ts";
import { isAppUnreadable } from "./state.ts";
import { isWaitingForOpenRequests } from "./traffic/open-requests.ts";
import { waitingApps } from "./wait-reasons/waits-for.ts";

/** The interval between ticks. */
export const tickMs = 500;
/** A launch without any status update for this long is reconciled. */
const silentLaunchMs = 10_000;
const firstProgressEventMs = 10_000;
const maxReconciledTasks = 1_000;

export function handleTick(draft: Draft): void {
  retryKills(draft);
  advanceCanaries(draft);
  for (const [appId, { move }] of draft.state.rebalances) if (move !== undefined) draft.dirty.add(appId);
  for (const deployment of draft.state.deployments.values())
    isolateAppErrors(draft, deployment.changes[0]?.app ?? rootGroupId, () =>
      tickDeployment(draft, deployment),
    );
  const silent: Instance[] = [];
  for (const [appId, instances] of draft.state.instances) {
    isolateAppErrors(draft, appId, () => {
      for (const instance of instances.values()) tickInstance(draft, instance, silent);
      replaceSuspectInstances(draft, appId);
      if (draft.state.link.connected) for (const one of sendChangedChecks(draft, appId)) silent.push(one);
    });
  }
  if (!draft.state.link.connected) return;
  if (draft.monotonic - draft.state.link.reconciledAt >= draft.state.settings.reconcileIntervalMs) {
    reconcileAll(draft);
  } else if (silent.length > 0) {
    reconcileTasks(draft, silent);
  }
}

function tickDeployment(draft: Draft, deployment: Deployment): void {
  const { state, monotonic } = draft;
  const mayNeedRoom = (app: string): boolean => deployment.reverts !== undefined && state.queue.has(app);
  for (const { app } of deployment.steps[deployment.currentStep] ?? []) {
    // No event marks the end of the minimum uptime, or of the wait for a published port.
    const definition = state.apps.get(app);
    if (needsMinUptime(state, definition) || isComposeService(definition) || mayNeedRoom(app))
      draft.dirty.add(app);
  }
  if (isWaitingForOpenRequests(state, deployment)) return;
  if (isCheckpointDue(draft, deployment)) draft.putDeployment(deployment);
  const late = overdueApp(state, deployment, monotonic);
  if (late !== undefined) draft.dirty.add(late);
  else if (isProgressEventDue(monotonic - deployment.since))
    draft.tell("deployment_info", {
      ...deploymentInfoJson(state, deployment),
      currentStep: stepJson(deployment.steps[deployment.currentStep] ?? []),
      waitsFor: waitingApps(state, deployment, draft),
    });
}

/**
 * True if the deployment's elapsed time should be stored now: at each tenth of its deadline, at least 5 s apart. The
 * next leader continues from the stored time.
 */
function isCheckpointDue({ state, monotonic }: Draft, deployment: Deployment): boolean {
  const [workedMs, everyMs] = [
    monotonic - deployment.since,
    Math.max(5_000, shortestStepDeadlineMs(state, deployment) / 10),
  ];
  return deployment.pausedAfterMs === undefined && workedMs >= everyMs && workedMs % everyMs < tickMs;
}

/** True if a long step should publish what it waits for: after 10 s, 20 s, 40 s and so on. */
function isProgressEventDue(lastedMs: number): boolean {
  const doublings = Math.floor(Math.log2(lastedMs / firstProgressEventMs));
  return doublings >= 0 && lastedMs - firstProgressEventMs * 2 ** doublings < tickMs;
}

function tickInstance(draft: Draft, instance: Instance, silent: Instance[]): void {
  if (instance.condition === "unreachable") {
    if (isAppUnreadable(draft.state, instance.appId)) return;
    expungeIfDue(draft, instance);
    if (isInactive(instance, targetOf(draft.state, instance.appId).definition, draft.monotonic)) {
      draft.dirty.add(instance.appId);
    }
    return;
  }
  if (!isMeantToRun(instance)) {
    resumeKill(draft, instance);
    return;
  }
  // Recheck the app on every tick. The replacement instance counts as ready after a minimum uptime, and no event marks
  // that moment.
  if (instance.isToBeReplaced === true && needsMinUptime(draft.state, draft.state.apps.get(instance.appId)))
    draft.dirty.add(instance.appId);
  if (instance.startedAt !== undefined) return;
  const waitedMs = draft.monotonic - instance.since;
  if (waitedMs >= draft.state.settings.launchTimeoutMs && draft.state.link.connected) {
    const rules = effectiveDefinitionOf(draft.state, instance);
    if (rules !== undefined) recordHealthKill(draft, rules, instance.agentId);
    stopInstance(draft, instance);
  } else if (instance.condition === "launching" && isReconcileDue(waitedMs)) {
    silent.push(instance);
  }
}

/** True on one tick per `silentLaunchMs`. */
const isReconcileDue = (waitedMs: number): boolean =>
  waitedMs >= silentLaunchMs && waitedMs % silentLaunchMs < tickMs;

/** Reconciles every task that Marathon knows, then asks Mesos for all tasks of the framework. */
export function reconcileAll(draft: Draft): void {
  draft.patch({ link: { ...draft.state.link, reconciledAt: draft.monotonic } });
  const all = [...draft.state.instances.values()].flatMap((instances) => [...instances.values()]);
  const orphans = [...draft.state.orphans].map(([id, agentId]) => ({ id, agentId }));
  reconcileTasks(draft, [...all, ...orphans]);
  draft.call({ type: "RECONCILE", reconcile: { tasks: [] } });
}

/**
 * Reconciles the tasks of a lost agent. A master that took over while the agent was offline does not know them, and
 * reports only tasks that it is asked about.
 */
export function reconcileAgent(draft: Draft, agentId: string): void {
  const left = [...draft.state.instances.values()].flatMap((instances) =>
    [...instances.values()].filter((one) => one.agentId === agentId && one.condition !== "unreachable"),
  );
  reconcileTasks(draft, left);
}

function reconcileTasks(draft: Draft, instances: readonly Pick<Instance, "id" | "agentId">[]): void {
  for (let at = 0; at < instances.length; at += maxReconciledTasks) {
    const tasks = instances.slice(at, at + maxReconciledTasks).map(({ id, agentId }) => ({
      task_id: { value: id },
      agent_id: { value: agentId },
    }));
    draft.call({ type: "RECONCILE", reconcile: { tasks } });
  }
}

/**
 * Fails deployments that spend too long on an app, or in which too many new instances fail. The app's `upgradeStrategy`
 * selects the failure action.
 */

import { compact } from "../../../../base/data/compact.ts";
import { exitCodeIn } from "../../../mesos/protocol/exit-messages.ts";
import { ApiError } from "../../model/api-error.ts";
import {
  type AppDefinition,
  type AppId,
  type FailureAction,
  isDefinitionUnchanged,
  isSameSpec,
  metadataFields,
} from "../../model/app.ts";
import {
  appStepsOf,
  type Deployment,
  type DeploymentAction,
  type DeploymentChange,
  type DeploymentFailure,
} from "../../model/deployment.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import type { InstanceExit } from "../../model/instance-exit.ts";
import { applyAppsAndGroupsChange } from "../changes/apply-root-change.ts";
import { groupsBeforeDeployment } from "../changes/change-groups.ts";
import type { AppsAndGroupsChange, WantedApp } from "../changes/root-change.ts";
import { Draft } from "../draft.ts";
import { awaitsDatabaseInit, isHalfMadeMessage } from "../instances/database-init.ts";
import { awaitsCompletion, releasingDeployment } from "../instances/exits.ts";
import { deploymentLimitsOf, isReady } from "../instances/readiness.ts";
import { hasConfigOf } from "../instances/reconcile-app.ts";
import { deploymentOf } from "../instances/target.ts";
import { isKillOverdue } from "../placement/unresponsive-agents.ts";
import {
  definitionOf,
  instancesOf,
  type MarathonState,
  scaledDefinition,
  type TaskFailure,
} from "../state.ts";
import { formatWaitTime } from "../wait-reasons/summarize-reasons.ts";
import { reasonsIncludeFailure, waitsFor } from "../wait-reasons/waits-for.ts";
import { canaryFailure } from "./advance-canaries.ts";
import { recordFailedDeployment, unblockStartedApps, unstartedAppsOf } from "./blocked-dependents.ts";
import { isCanary, unpromotedCanary } from "./canary.ts";
import { failureFieldsOf } from "./deployment-json.ts";
import { areActionInstancesReady, cancelDeployment, isActionDone } from "./deployments.ts";
import { isBeingPulled } from "./image-pull.ts";
import { awaitsPreDeploy } from "./pending-pre-deploy.ts";
import { preservedApps } from "./preserved-apps.ts";
import { hasStartingDependency } from "./starting-dependencies.ts";

/**
 * Size limits for a deployment's record. A ZooKeeper node holds 1 MB, of which a request may use 900 KB. The record
 * grows later, when nothing can be rejected any more, and an oversized node would stop this leader and the next.
 */
const maxNodeChars = 900 * 1024;
const maxCountsChars = 64 * 1024;
const maxReasonChars = 1_000;

const targetDefinitionIn = (
  state: MarathonState,
  deployment: Deployment,
  app: AppId,
): AppDefinition | undefined => definitionOf(state, app, appStepsOf(deployment, app)?.change.to);

const isInCurrentStep = ({ steps, currentStep }: Deployment, id: AppId): boolean =>
  steps[currentStep]?.some(({ app }) => app === id) === true;

/** Counts an instance's failure against its app's deployment. Call it only for failures that the app caused. */
export function countDeploymentFailure(draft: Draft, instance: Instance, message: string): void {
  const { appId: app, id, agentId, host } = instance;
  const deployment = deploymentOf(draft.state, app);
  const definition = deployment && targetDefinitionIn(draft.state, deployment, app);
  // Keep the first cause. Other instances may fail in the moment before the deployment ends.
  if (deployment === undefined || definition === undefined || deployment.failure !== undefined) return;
  if (isCanary(draft.state, instance)) {
    draft.putDeployment({ ...deployment, failure: canaryFailure(instance, message) });
    return;
  }
  // Fail an image pull deployment at the first failed start. Retrying while the registry is down would keep a
  // stop-first app offline, although its agent still has the previous image.
  if (
    instance.startedAt === undefined &&
    hasConfigOf(instance, definition) &&
    isBeingPulled(draft.state, definition)
  ) {
    const reason = `an instance of ${app} could not start on ${host}: ${message}`;
    draft.putDeployment({ ...deployment, failure: { app, reason, instance: { id, agentId, host } } });
    return;
  }
  const { maxFailures } = deploymentLimitsOf(draft.state, definition);
  if (maxFailures === 0 || !hasConfigOf(instance, definition) || !isInCurrentStep(deployment, app)) return;
  // A container that exits at once may never be reported as running.
  const hasRun = instance.startedAt !== undefined || exitCodeIn(message) !== undefined;
  if (hasRun && hasStartingDependency(draft, definition)) return;
  const count = (deployment.failures?.[app] ?? 0) + 1;
  const failures = { ...deployment.failures, [app]: count };
  if (count < maxFailures && JSON.stringify(failures).length > maxCountsChars) return;
  const counted: Deployment = { ...deployment, failures };
  const failed = `${count} ${count === 1 ? "instance" : "instances"} of ${app} failed`;
  const reason = `${failed}, most recently on ${host}: ${message}`;
  const failure = { app, reason, instance: { id, agentId, host } };
  draft.putDeployment(count < maxFailures ? counted : { ...counted, failure });
}

/** Fails the deployment of an instance that failed and is not replaced, even if its step is over. */
export function failDeploymentForExit(draft: Draft, exit: InstanceExit): void {
  const { appId: app, configVersion, id, agentId, host, message } = exit;
  const deployment = releasingDeployment(draft.state, app, configVersion);
  if (deployment === undefined || deployment.failure !== undefined) return;
  const reason =
    exitCodeIn(message) === 0
      ? `an instance of ${app} exited on ${host} instead of serving its ports: ${message}`
      : `an instance of ${app} failed on ${host}, and its restartPolicy is never: ${message}`;
  draft.putDeployment({ ...deployment, failure: { app, reason, instance: { id, agentId, host } } });
}

/** Returns an app of the current step that has missed its deadline, if any. */
export function overdueApp(state: MarathonState, deployment: Deployment, now: number): AppId | undefined {
  if (deployment.pausedAfterMs !== undefined) return undefined;
  const workedMs = now - deployment.since;
  const late = deployment.steps[deployment.currentStep]?.find((action) => {
    const deadlineMs = deadlineOf(state, deployment, action.app) * 1000;
    return deadlineMs > 0 && workedMs >= deadlineMs && isLate(state, deployment, action, now);
  });
  return late === undefined || awaitsDatabaseInit(state, deployment) ? undefined : late.app;
}

/** Returns the shortest deadline of the current step in milliseconds, or Infinity if it has none. */
export const shortestStepDeadlineMs = (state: MarathonState, deployment: Deployment): number =>
  (deployment.steps[deployment.currentStep] ?? []).reduce(
    (first, { app }) => Math.min(first, deadlineOf(state, deployment, app) * 1000 || first),
    Number.POSITIVE_INFINITY,
  );

/** A task that does not exit may be on a dead host. This extra time lets the master report that. */
const agentLossDelayMs = 60_000;

/**
 * True if the action counts as incomplete for the deadline. Once all new instances serve, the old ones get their full
 * grace period, because a slow shutdown is not the new version's fault.
 */
function isLate(
  state: MarathonState,
  deployment: Deployment,
  action: DeploymentAction,
  now: number,
): boolean {
  if (isActionDone(state, deployment, action, now)) return false;
  if (awaitsOtherHold(state, deployment, action.app)) return false;
  if (!areActionInstancesReady(state, deployment, action, now)) return true;
  return [...instancesOf(state, action.app).values()].some((one) =>
    isKillOverdue(state, one, now - agentLossDelayMs),
  );
}

/**
 * True if the app is already rolled out, and its step is open only because another app's canaries are in their hold
 * time. Such an app is not late if it loses an instance meanwhile.
 */
function awaitsOtherHold(state: MarathonState, deployment: Deployment, app: AppId): boolean {
  if (!Object.values(deployment.canaries ?? {}).some(({ phase }) => phase === "holding")) return false;
  const wanted = targetDefinitionIn(state, deployment, app);
  return (
    wanted !== undefined && [...instancesOf(state, app).values()].every((one) => hasConfigOf(one, wanted))
  );
}

/**
 * Returns the deadline in seconds, or 0 for none. An app's removal has none, because there is no alternative to
 * waiting.
 */
function deadlineOf(state: MarathonState, deployment: Deployment, app: AppId): number {
  const wanted = targetDefinitionIn(state, deployment, app);
  if (wanted === undefined || awaitsPreDeploy(state, wanted)) return 0;
  if (deployment.canaries?.[app]?.phase === "holding") return 0;
  const own = deploymentLimitsOf(state, wanted).deadlineSeconds;
  // A rollback may target a version without a deadline. In that case, use the deadline of the version being rolled
  // back.
  const left = definitionOf(state, app, appStepsOf(deployment, app)?.change.from);
  return own > 0 || deployment.reverts === undefined || left === undefined
    ? own
    : deploymentLimitsOf(state, left).deadlineSeconds;
}

function deadlineFailure(draft: Draft, deployment: Deployment): DeploymentFailure | undefined {
  const { state, monotonic } = draft;
  const app = overdueApp(state, deployment, monotonic);
  if (app === undefined) return undefined;
  const took = `${app} missed its deployment deadline after ${formatWaitTime(monotonic - deployment.since)}`;
  const failure = failureIn(draft, deployment, app);
  // Add the last failure, because between two attempts the wait reasons mention only pending offers.
  const lastFailureText =
    failure === undefined || reasonsIncludeFailure(state, app, draft)
      ? []
      : [`the last failure${failure.host && `, on ${failure.host}`}: ${failure.message || failure.state}`];
  const failed = failure?.taskId
    ? { id: failure.taskId, agentId: failure.slaveId, host: failure.host }
    : undefined;
  const reason = [took, ...waitsFor(state, app, draft), ...lastFailureText].join("; ");
  return { app, reason, instance: unreadyInstanceOf(draft, deployment, app) ?? failed };
}

/** Returns a new instance that runs but is not ready. Its log may show why. */
function unreadyInstanceOf(
  { state, monotonic }: Draft,
  deployment: Deployment,
  app: AppId,
): DeploymentFailure["instance"] | undefined {
  const definition = targetDefinitionIn(state, deployment, app);
  const unready = [...instancesOf(state, app).values()].find(
    (one) =>
      one.condition === "running" &&
      definition !== undefined &&
      hasConfigOf(one, definition) &&
      !isReady(state, one, monotonic),
  );
  return unready && { id: unready.id, agentId: unready.agentId, host: unready.host };
}

/**
 * Returns the app's last task failure if it delayed this deployment. Failures from before the deployment, or of a
 * version that was rolled back, do not count.
 */
function failureIn(draft: Draft, deployment: Deployment, app: AppId): TaskFailure | undefined {
  const { state } = draft;
  const failure = state.failures.get(app);
  if (failure === undefined || reasonsIncludeFailure(state, app, draft)) return failure;
  const [wanted, failed] = [
    targetDefinitionIn(state, deployment, app),
    definitionOf(state, app, failure.version),
  ];
  const isSince = failure.timestamp >= Date.parse(deployment.version);
  return isSince && failed?.lastConfigChangeAt === wanted?.lastConfigChangeAt ? failure : undefined;
}

/** Fails the deployment if it cannot continue, and starts the deployment that its failure action requires. */
export function failDeploymentIfNeeded(draft: Draft, id: string): void {
  const deployment = draft.state.deployments.get(id);
  const failure = deployment && (deployment.failure ?? deadlineFailure(draft, deployment));
  if (deployment === undefined || failure === undefined) return;
  const { remedy: requestedAction, apps: actionApps } = planFailure(draft, deployment, failure);
  const apps = new Map<AppId, WantedApp | undefined>([
    ...preservedApps(draft.state, deployment),
    ...actionApps,
  ]);
  const change = appStepsOf(deployment, failure.app)?.change;
  const worked = deployment.reverts === undefined ? (change?.worked ?? change?.from) : undefined;
  const unstarted = unstartedAppsOf(draft.state, deployment);
  unblockStartedApps(draft, deployment);
  draft.removeDeployment(deployment);
  const groups = requestedAction === "rollback" ? groupsBeforeDeployment(draft.state, deployment) : undefined;
  const next = new Draft(draft.state, draft);
  const changeError =
    apps.size === 0 ? undefined : tryChange(next, { apps, groups, force: false, reverts: deployment });
  const remedy = changeError === undefined ? requestedAction : "hold";
  const had = (change && rollbackTargetOf(draft.state, change))?.instances ?? 0;
  const has = actionApps.get(failure.app)?.spec.instances ?? 0;
  const kept = has > had ? `; healthy instances are kept, so the app has ${has} instead of ${had}` : "";
  const why = changeError === undefined ? kept : `; ${requestedAction} is not possible: ${changeError}`;
  const reported = { ...failure, reason: `${failure.reason.slice(0, maxReasonChars)}${why}`, remedy };
  cancelDeployment(draft, deployment, failureFieldsOf(reported));
  if (changeError === undefined) draft.absorb(next);
  recordFailedDeployment(draft, {
    ...reported,
    id,
    version: deployment.version,
    at: draft.date,
    ...(unstarted.length > 0 && { unstarted }),
    ...compact({ worked }),
  });
}

/** Applies the change, or returns why that is impossible. In that case `draft` must be discarded. */
function tryChange(draft: Draft, change: AppsAndGroupsChange): string | undefined {
  try {
    const { deploymentId } = applyAppsAndGroupsChange(draft, change);
    const chars = JSON.stringify(draft.state.deployments.get(deploymentId) ?? "").length;
    return chars > maxNodeChars ? "its deployment is too large for the store" : undefined;
  } catch (error) {
    // An internal error, like a validation error, must not keep the deployment from failing.
    return error instanceof ApiError ? error.message : String(error);
  }
}

interface FailureActionPlan {
  readonly remedy: FailureAction;
  /** An undefined value deletes the app. */
  readonly apps: ReadonlyMap<AppId, WantedApp | undefined>;
}

const holdPlan: FailureActionPlan = { remedy: "hold", apps: new Map() };

/** A half-made database that is not rolled back is stopped, so that its volume can be deleted. */
function planFailure(
  draft: Draft,
  deployment: Deployment,
  { app, reason }: DeploymentFailure,
): FailureActionPlan {
  const plan = failureActionFor(draft, deployment, app);
  const definition = targetDefinitionIn(draft.state, deployment, app);
  return plan === holdPlan && definition !== undefined && isHalfMadeMessage(reason)
    ? { remedy: "suspend", apps: new Map([[app, { spec: { ...definition, instances: 0 } }]]) }
    : plan;
}

function failureActionFor(draft: Draft, deployment: Deployment, app: AppId): FailureActionPlan {
  const { state, monotonic } = draft;
  const definition = targetDefinitionIn(state, deployment, app);
  const action = deployment.steps[deployment.currentStep]?.find((one) => one.app === app);
  // Do not roll back a rollback, or rollbacks could repeat forever. Also do nothing if all new instances serve and only
  // old ones fail to exit.
  const isAllServing = action !== undefined && areActionInstancesReady(state, deployment, action, monotonic);
  if (definition === undefined || deployment.reverts !== undefined || isAllServing) return holdPlan;
  const { onFailure = "rollback" } = definition.upgradeStrategy;
  const hasCanary = unpromotedCanary(state, app, deployment) !== undefined;
  const requestedAction = hasCanary ? "rollback" : onFailure;
  const isPull = appStepsOf(deployment, app)?.change.pullsImage === true;
  // A failed pre-deploy job or image pull must not stop the old version, so roll back instead of suspending.
  const remedy =
    requestedAction === "suspend" && (isPull || awaitsPreDeploy(state, definition))
      ? "rollback"
      : requestedAction;
  if (remedy === "hold") return holdPlan;
  if (remedy === "suspend")
    return { remedy, apps: new Map([[app, { spec: { ...definition, instances: 0 } }]]) };
  // If all apps are new, there is nothing to roll back to, so they stay as they were posted.
  const isNew = deployment.changes.every(
    (change) =>
      (change.worked ?? change.from) === undefined ||
      isRetry(state, change) ||
      awaitsPreDeploy(state, rollbackTargetOf(state, change)),
  );
  const isHalfRestarted =
    !(isPull && hasCanary) &&
    deployment.changes.every((change) => isRestartedInPart(state, change, monotonic));
  // A rollback would repeat an older run that has never succeeded.
  const neverCompleted = deployment.changes.some((change) => {
    const before = rollbackTargetOf(state, change);
    return before !== undefined && awaitsCompletion(state, before);
  });
  return isNew || isHalfRestarted || neverCompleted
    ? holdPlan
    : { remedy, apps: formerApps(state, deployment, monotonic) };
}

export const rollbackTargetOf = (state: MarathonState, change: DeploymentChange): AppDefinition | undefined =>
  scaledDefinition(state, change, change.worked) ?? scaledDefinition(state, change, change.from);

/** True if the change repeats the same definition, and no other is known to have worked. */
function isRetry(state: MarathonState, change: DeploymentChange): boolean {
  const [before, after] = [rollbackTargetOf(state, change), definitionOf(state, change.app, change.to)];
  return (
    before !== undefined &&
    after !== undefined &&
    isDefinitionUnchanged(before, { ...after, lastScalingAt: before.lastScalingAt })
  );
}

/**
 * True if new instances of an identical definition are serving. A rollback would only replace them with equivalent
 * ones.
 */
function isRestartedInPart(state: MarathonState, change: DeploymentChange, now: number): boolean {
  const [before, after] = [rollbackTargetOf(state, change), definitionOf(state, change.app, change.to)];
  if (before === undefined || after === undefined) return false;
  if (!isSameSpec(before, after, (key) => metadataFields.includes(key))) return false;
  return [...instancesOf(state, change.app).values()].some(
    (one) => isMeantToRun(one) && hasConfigOf(one, after) && isReady(state, one, now),
  );
}

function formerApps(
  state: MarathonState,
  { changes }: Deployment,
  now: number,
): ReadonlyMap<AppId, WantedApp | undefined> {
  const found = new Map<AppId, WantedApp | undefined>();
  for (const change of changes) {
    const { app, from, to } = change;
    const before = rollbackTargetOf(state, change);
    if (before === undefined) {
      if (from === undefined) found.set(app, undefined);
      continue;
    }
    const configVersion = before.lastConfigChangeAt;
    const isScaled = definitionOf(state, app, to)?.lastConfigChangeAt === configVersion;
    // If the app was being scaled up, keep the extra instances that already serve.
    const serving = [...instancesOf(state, app).values()].filter(
      (one) => isMeantToRun(one) && (isScaled || hasConfigOf(one, before)) && isReady(state, one, now),
    );
    const instances = Math.max(before.instances, serving.length);
    found.set(app, { spec: { ...before, instances }, configVersion });
  }
  return found;
}

/** Adds the instance's last stderr lines, which are fetched after the failure is recorded. */
export function recordStderrTail(draft: Draft, id: string, stderr: string): void {
  const failed = draft.state.failedDeployments.get(id);
  if (failed !== undefined) draft.putFailed(id, { ...failed, stderr });
}

/** Plans deployments and advances them. A step ends when all its actions are complete. */

import type { JsonObject } from "../../../../base/data/json.ts";
import type { AppDefinition, AppId } from "../../model/app.ts";
import {
  affectedApps,
  appStepsOf,
  type Deployment,
  type DeploymentAction,
  type DeploymentChange,
} from "../../model/deployment.ts";
import type { Instance } from "../../model/instance.ts";
import { parentOf } from "../../model/path-id.ts";
import { forgetRemovedApps } from "../changes/version-history.ts";
import type { Draft } from "../draft.ts";
import { requiredRunningCount } from "../instances/exits.ts";
import { isReady } from "../instances/readiness.ts";
import { hasConfigOf, liveInstancesOf } from "../instances/reconcile-app.ts";
import { isAbandoned } from "../instances/silent-agents.ts";
import { constraintValueOf, Placement } from "../placement/constraints.ts";
import { definitionOf, type GroupSpec, instancesOf, type MarathonState } from "../state.ts";
import { holdForProxies } from "../traffic/await-proxies.ts";
import { unblockStartedApps } from "./blocked-dependents.ts";
import { unpromotedCanary } from "./canary.ts";
import { dependencyLevels } from "./dependencies.ts";
import { deploymentInfoJson, stepJson } from "./deployment-json.ts";
import type { IncompleteRelease } from "./incomplete-releases.ts";
import { awaitsPreDeploy } from "./pending-pre-deploy.ts";

export interface AppChange {
  readonly id: AppId;
  readonly from: AppDefinition | undefined;
  readonly to: AppDefinition | undefined;
  /** True if instances of an earlier configuration, or of a deleted app with this ID, are still running. */
  readonly hasLeftovers?: boolean;
  /** Set if `from` was never fully deployed. */
  readonly unfinished?: IncompleteRelease | undefined;
  /** The stable version that keeps serving beside the canaries. Set only if the change starts with canaries. */
  readonly stable?: AppDefinition;
}

/**
 * Plans removals first, then the other changes in dependency order. A new app is started with zero instances and then
 * scaled, as Marathon's clients expect.
 */
export function planSteps(
  changes: readonly AppChange[],
  groups: ReadonlyMap<AppId, GroupSpec>,
): readonly (readonly DeploymentAction[])[] {
  const gone = changes.filter(({ to }) => to === undefined);
  const steps: DeploymentAction[][] = [];
  if (gone.length > 0) steps.push(gone.map(({ id }) => ({ action: "StopApplication", app: id })));
  for (const level of dependencyLevels(
    changes.filter(({ to }) => to !== undefined),
    groups,
  )) {
    const starts = level.filter(({ from, hasLeftovers }) => from === undefined && hasLeftovers !== true);
    if (starts.length > 0) steps.push(starts.map(({ id }) => ({ action: "StartApplication", app: id })));
    steps.push(level.map(actionOf));
  }
  return steps;
}

function actionOf({ id, from, to, hasLeftovers }: AppChange): DeploymentAction {
  const isNewConfig = from !== undefined && from.lastConfigChangeAt !== to?.lastConfigChangeAt;
  const restarts = isNewConfig || hasLeftovers === true;
  return { action: restarts ? "RestartApplication" : "ScaleApplication", app: id };
}

/** Returns the timing fields for a step that starts now. */
export const initialStepTiming = ({
  monotonic,
  date,
  state,
}: Draft): Pick<Deployment, "since" | "stepStartedAt" | "pausedAfterMs"> => ({
  since: monotonic,
  stepStartedAt: date,
  pausedAfterMs: state.link.connected ? undefined : 0,
});

/**
 * Stops the deadline clocks, because nothing can launch without a Mesos master. The pause is stored, since the next
 * leader may have no master either.
 */
export function pauseDeployments(draft: Draft): void {
  for (const one of draft.state.deployments.values())
    if (one.pausedAfterMs === undefined)
      draft.putDeployment({ ...one, pausedAfterMs: draft.monotonic - one.since });
}

export function resumeDeployments(draft: Draft): void {
  const { monotonic, date, state } = draft;
  for (const { pausedAfterMs: took, ...one } of state.deployments.values())
    if (took !== undefined)
      draft.putDeployment({ ...one, since: monotonic - took, stepStartedAt: date - took });
}

/**
 * The most step events to publish when many steps complete at once. Each event lists all steps, of which there may be
 * thousands.
 */
const maxStepEventsAtOnce = 20;

/** Advances a deployment past all completed steps, and finishes it after the last one. */
export function advanceDeployment(draft: Draft, id: string): void {
  const before = draft.state.deployments.get(id);
  if (before === undefined) return;
  let now = before;
  while (isStepDone(draft, now)) {
    const next: Deployment = { ...now, currentStep: now.currentStep + 1, ...initialStepTiming(draft) };
    if (next.currentStep - before.currentStep <= maxStepEventsAtOnce) emitStepEvents(draft, now, next);
    now = next;
  }
  if (now !== before) unblockStartedApps(draft, now);
  if (now.currentStep >= now.steps.length) finishDeployment(draft, now);
  else if (now !== before) draft.putDeployment(now);
}

function emitStepEvents(draft: Draft, done: Deployment, next: Deployment): void {
  const eventFields = (deployment: Deployment) => ({
    ...deploymentInfoJson(draft.state, deployment),
    currentStep: stepJson(deployment.steps[deployment.currentStep] ?? []),
  });
  draft.tell("deployment_step_success", eventFields(done));
  if (next.currentStep < next.steps.length) draft.tell("deployment_info", eventFields(next));
}

/** True if the deployment's current step is complete. False if no step is left. */
function isStepDone(draft: Draft, deployment: Deployment): boolean {
  const step = deployment.steps[deployment.currentStep];
  if (step === undefined) return false;
  const holds = (test: typeof areActionInstancesReady): boolean =>
    step.every((action) => test(draft.state, deployment, action, draft.monotonic));
  return !holdForProxies(draft, deployment, () => holds(areActionInstancesReady)) && holds(isActionDone);
}

export function isActionDone(
  state: MarathonState,
  deployment: Deployment,
  { action, app }: DeploymentAction,
  now: number,
): boolean {
  if (action === "StartApplication") return true;
  const all = [...instancesOf(state, app).values()];
  // An unreachable or abandoned instance does not block a deployment.
  const isStopping = all.some(
    (one) => one.goal === "stopped" && one.condition !== "unreachable" && !isAbandoned(state, one),
  );
  return !isStopping && areActionInstancesReady(state, deployment, { action, app }, now);
}

/** True if the app is in the state that the action requires, ignoring instances that are still stopping. */
export function areActionInstancesReady(
  state: MarathonState,
  deployment: Deployment,
  { action, app }: DeploymentAction,
  now: number,
): boolean {
  const definition = definitionOf(state, app, appStepsOf(deployment, app)?.change.to);
  if (unpromotedCanary(state, app, deployment) !== undefined) return false;
  // A rollback runs no pre-deploy job, so it has nothing to wait for.
  if (awaitsPreDeploy(state, definition)) return deployment.reverts !== undefined;
  const living = liveInstancesOf(state, app, definition, now);
  if (action === "StopApplication" || definition === undefined) return living.length === 0;
  const counted =
    action === "RestartApplication" ? living.filter((one) => hasConfigOf(one, definition)) : living;
  if (
    counted.length !== living.length ||
    living.length !== requiredRunningCount(state, deployment, definition)
  )
    return false;
  return (
    living.every((instance) => isReady(state, instance, now)) && !hasDisplacedInstance(definition, living)
  );
}

/**
 * True if an instance that is marked for replacement occupies the same constraint slot as another, such as one host
 * under UNIQUE. The two then count as one instance. Otherwise a marked instance counts normally, so that a drain with
 * no other agent available does not block a deployment.
 */
function hasDisplacedInstance(definition: AppDefinition, living: readonly Instance[]): boolean {
  const moving = living.filter((one) => one.isToBeReplaced === true);
  if (moving.length === 0) return false;
  const placed = living.filter((one) => one.isToBeReplaced !== true);
  const constraints = definition.constraints.filter(({ operator }) => limitingOperators.has(operator));
  const placement = new Placement({ ...definition, constraints, placed, agents: living });
  return moving.some((one) => {
    const isTaken = placement.against(one).some(({ field }) => constraintValueOf(one, field) !== undefined);
    placement.add(one);
    return isTaken;
  });
}

const limitingOperators: ReadonlySet<string> = new Set(["UNIQUE", "MAX_PER", "GROUP_BY"]);

/**
 * Ends a successful deployment and publishes its events. `touched` lists the apps and groups that the request named.
 */
export function finishDeployment(
  draft: Draft,
  deployment: Deployment,
  touched = affectedApps(deployment),
): void {
  const json = deploymentInfoJson(draft.state, deployment);
  if (draft.state.deployments.has(deployment.id)) draft.removeDeployment(deployment);
  forgetApps(draft, deployment.changes);
  draft.tell("deployment_success", { ...json, id: deployment.id });
  for (const groupId of new Set(touched.map((id) => (draft.state.groups.has(id) ? id : parentOf(id)))))
    draft.tell("group_change_success", { groupId, version: deployment.version });
}

/** Cancels a deployment without undoing its changes. `more` holds extra fields for its event. */
export function cancelDeployment(draft: Draft, deployment: Deployment, more: JsonObject = {}): void {
  const json = deploymentInfoJson(draft.state, deployment);
  if (draft.state.deployments.has(deployment.id)) draft.removeDeployment(deployment);
  draft.tell("deployment_failed", { ...json, id: deployment.id, ...more });
}

function forgetApps(draft: Draft, changes: readonly DeploymentChange[]): void {
  const isGone = (app: AppId): boolean => !draft.state.apps.has(app) && !draft.state.deploying.has(app);
  for (const { app } of changes.filter((change) => isGone(change.app))) {
    draft.set("backoffs", app, undefined);
    draft.set("failures", app, undefined);
  }
  forgetRemovedApps(draft, isGone);
}

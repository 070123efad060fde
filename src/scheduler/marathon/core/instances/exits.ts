/**
 * Applies `restartPolicy` and `runToCompletion`. An instance that is not to be replaced leaves a stored exit, which
 * takes its place in the app's instance count.
 */

import type { TaskStatus } from "../../../mesos/protocol/task.ts";
import {
  type AppDefinition,
  type AppId,
  restartPolicyOf,
  type UnreachableStrategy,
} from "../../model/app.ts";
import { appStepsOf, type Deployment, hasReachedApp } from "../../model/deployment.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import type { InstanceExit } from "../../model/instance-exit.ts";
import { isCanary } from "../deployments/canary.ts";
import type { Draft } from "../draft.ts";
import { definitionOf, type MarathonState } from "../state.ts";
import { inheritedPortsOf, publishedPortsOf } from "../traffic/published-ports.ts";
import { checksOf, effectiveDefinitionOf, healthOf } from "./readiness.ts";
import { type AppTarget, deploymentOf } from "./target.ts";
import { hasMinUptime } from "./uptime.ts";

const allExitsOf = ({ exits }: MarathonState, appId: AppId): readonly InstanceExit[] => [
  ...(exits.get(appId)?.values() ?? []),
];

/** Returns the exits of the definition's configuration, oldest first. */
export const exitsOf = (state: MarathonState, app: AppDefinition): readonly InstanceExit[] =>
  allExitsOf(state, app.id)
    .filter(({ configVersion }) => configVersion === app.lastConfigChangeAt)
    .sort((a, b) => a.at - b.at);

export const completedCountOf = (state: MarathonState, app: AppDefinition): number =>
  exitsOf(state, app).filter(({ isCompleted }) => isCompleted).length;

/** True if the app must run to completion and has not done so yet. */
export const awaitsCompletion = (state: MarathonState, app: AppDefinition): boolean =>
  app.runToCompletion === true && completedCountOf(state, app) < app.instances;

/** A rollback restores an app as it was, even if it had failed. Only a run to completion has to succeed. */
const acceptsFailedExits = ({ reverts }: Deployment, app: AppDefinition): boolean =>
  reverts !== undefined && !app.runToCompletion;

/** Returns how many instances must be running and ready before the deployment can go on. */
export function requiredRunningCount(
  state: MarathonState,
  deployment: Deployment,
  app: AppDefinition,
): number {
  const settled = acceptsFailedExits(deployment, app)
    ? exitsOf(state, app).length
    : completedCountOf(state, app);
  return Math.max(0, app.instances - settled);
}

/** By default, a run on an unreachable agent is awaited instead of repeated, because it may still be going on. */
export const unreachableStrategyOf = ({
  unreachableStrategy: own,
  runToCompletion,
}: AppDefinition): UnreachableStrategy =>
  runToCompletion && own !== "disabled" && own.expungeAfterSeconds === 0 ? "disabled" : own;

/** The reasons of a TASK_FAILED whose program ran and ended, as opposed to a failed launch or an eviction. */
const ownFailureReasons: ReadonlySet<string | undefined> = new Set([
  "REASON_COMMAND_EXECUTOR_FAILED",
  "REASON_CONTAINER_LIMITATION_MEMORY",
]);

/**
 * True if the instance worked and then exited with 0, as a queue worker does after its time limit, and is to be started
 * again. That is no failure. An exit at once is one, and so is an exit without having served the ports of its release.
 */
export function isCleanRestart({ state, monotonic }: Draft, instance: Instance, status: TaskStatus): boolean {
  if (status.state !== "TASK_FINISHED" || !hasMinUptime(instance, monotonic)) return false;
  const app = effectiveDefinitionOf(state, instance);
  if (app === undefined || restartPolicyOf(app) !== "always" || healthOf(state, instance) !== true)
    return false;
  return (
    inheritedPortsOf(state, instance).length === 0 || checksOf(state, instance)?.ports?.open.length !== 0
  );
}

const maxMessageChars = 1_000;

/**
 * Records the exit if the app's policy does not replace the instance. The agent reports a task that Docker or the host
 * stopped as TASK_KILLED, whatever its exit code. A canary's exit fails its release instead.
 */
export function recordExit(draft: Draft, instance: Instance, status: TaskStatus): InstanceExit | undefined {
  const app = effectiveDefinitionOf(draft.state, instance);
  if (app === undefined || restartPolicyOf(app) === "always" || isCanary(draft.state, instance))
    return undefined;
  // The extra instance of a move holds none of the app's slots.
  if (instance.replaces !== undefined) return undefined;
  const isFinished = status.state === "TASK_FINISHED";
  const isFinalFailure =
    restartPolicyOf(app) === "never" &&
    status.state === "TASK_FAILED" &&
    ownFailureReasons.has(status.reason);
  // A run that finished just before its kill arrived must not be repeated.
  const isFinal = isMeantToRun(instance) ? isFinished || isFinalFailure : isFinished && app.runToCompletion;
  if (!isFinal) return undefined;
  const { id, appId, version, configVersion, agentId, host } = instance;
  const message = (status.message ?? "").slice(0, maxMessageChars);
  const exit = {
    id,
    appId,
    version,
    configVersion,
    agentId,
    host,
    isCompleted: isFinished && !isServer(draft.state, instance, app),
    message,
    at: draft.date,
    appInstances: app.instances,
  };
  draft.putExit(exit, exit);
  return exit;
}

/**
 * True for a Compose service that should have kept running, so that its exit with 0 is a failure. A port that is only
 * declared proves nothing, because a script may run in a server's image. Nor does a port of a service that exits while
 * it is being deployed, unless it replaces a version that served.
 */
function isServer(state: MarathonState, instance: Instance, app: AppDefinition): boolean {
  if (app.runToCompletion) return false;
  if (inheritedPortsOf(state, instance).length > 0) return true;
  const deployment = releasingDeployment(state, app.id, instance.configVersion);
  if (deployment?.steps[deployment.currentStep]?.some((action) => action.app === app.id)) return false;
  const hasListened = (checksOf(state, instance)?.ports?.open.length ?? 0) > 0;
  return hasListened || (deployment === undefined && publishedPortsOf(app).length > 0);
}

/** Returns the deployment that has reached the app and needs this configuration to succeed. */
export function releasingDeployment(
  state: MarathonState,
  appId: AppId,
  configVersion: string,
): Deployment | undefined {
  const deployment = deploymentOf(state, appId);
  if (deployment === undefined || !hasReachedApp(deployment, appId)) return undefined;
  const wanted = definitionOf(state, appId, appStepsOf(deployment, appId)?.change.to);
  return wanted?.lastConfigChangeAt === configVersion && !acceptsFailedExits(deployment, wanted)
    ? deployment
    : undefined;
}

/** Drops the exits that no longer hold a place. `staying` counts the live instances of the target's configuration. */
export function pruneExits(draft: Draft, appId: AppId, { definition }: AppTarget, staying: number): void {
  const { state } = draft;
  if (!state.exits.has(appId)) return;
  const valid =
    definition === undefined
      ? []
      : exitsOf(state, definition).filter((exit) => !isDueAgain(state, exit, definition));
  const kept = new Set(valid.slice(0, Math.max(0, (definition?.instances ?? 0) - staying)));
  for (const exit of allExitsOf(state, appId)) {
    const isKept =
      exit.configVersion === definition?.lastConfigChangeAt ? kept.has(exit) : servesRollback(state, exit);
    if (!isKept) draft.putExit(exit, undefined);
  }
}

/** True after a scale-up, and for a failure from before the current deployment. */
function isDueAgain(state: MarathonState, exit: InstanceExit, app: AppDefinition): boolean {
  if (app.instances > exit.appInstances) return true;
  const deployment = exit.isCompleted ? undefined : releasingDeployment(state, app.id, exit.configVersion);
  return deployment !== undefined && deployment.failure === undefined;
}

/** True if a rollback could return to the exit's configuration and must not run it again. */
function servesRollback(state: MarathonState, { appId, configVersion, isCompleted }: InstanceExit): boolean {
  if (state.deploying.has(appId)) return true;
  const then = state.versions.get(appId)?.findLast((app) => app.lastConfigChangeAt === configVersion);
  return isCompleted && then?.runToCompletion === true && state.apps.has(appId);
}

/**
 * Lowers the target by the instances that have exited. A run to completion starts only in its step of a deployment, so
 * that it never runs before its dependencies or after its deployment has failed.
 */
export function withoutExited(state: MarathonState, target: AppTarget, staying: number): AppTarget {
  const { definition: app } = target;
  if (app === undefined || restartPolicyOf(app) === "always") return target;
  const open = Math.max(0, target.instances - exitsOf(state, app).length);
  const deployment = releasingDeployment(state, app.id, app.lastConfigChangeAt);
  const mayStart = !app.runToCompletion || (deployment !== undefined && deployment.failure === undefined);
  return { ...target, instances: mayStart ? open : Math.min(open, staying) };
}

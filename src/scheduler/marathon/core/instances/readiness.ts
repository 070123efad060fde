/** Derives an instance's health and readiness from its check results. */

import type { AppDefinition } from "../../model/app.ts";
import type { Instance } from "../../model/instance.ts";
import type { InstanceChecks, MarathonState } from "../state.ts";
import { portWaitReason } from "../traffic/published-ports.ts";
import { awaitsRoute } from "../traffic/traffic.ts";
import { hasMinUptime } from "./uptime.ts";

export const checksOf = (state: MarathonState, instance: Instance): InstanceChecks | undefined =>
  state.checks.get(instance.appId)?.get(instance.id);

/**
 * Returns the definition that applies to an instance: the latest one with the instance's configuration, or else the
 * current one.
 */
export function effectiveDefinitionOf(state: MarathonState, instance: Instance): AppDefinition | undefined {
  const app = state.apps.get(instance.appId);
  if (app?.lastConfigChangeAt === instance.configVersion) return app;
  const versions = state.versions.get(instance.appId) ?? [];
  return versions.findLast(({ lastConfigChangeAt }) => lastConfigChangeAt === instance.configVersion) ?? app;
}

/**
 * Whether the instance passes its health checks. Undefined if a check has no result yet. Without checks, a running
 * instance is healthy.
 */
export function healthOf(state: MarathonState, instance: Instance): boolean | undefined {
  const checks = effectiveDefinitionOf(state, instance)?.healthChecks ?? [];
  if (checks.length === 0) return instance.condition === "running";
  const results = checksOf(state, instance)?.health ?? [];
  if (checks.some((_, index) => results[index]?.alive === false)) return false;
  return checks.every((_, index) => results[index]?.alive === true) ? true : undefined;
}

export const isHealthy = (state: MarathonState, instance: Instance): boolean =>
  instance.condition === "running" && healthOf(state, instance) === true;

/** True if the instance started under an earlier leader and no check has failed since, so it may well be serving. */
export const isUncheckedSinceFailover = (state: MarathonState, instance: Instance): boolean =>
  instance.condition === "running" &&
  instance.since <= (state.loadedAt ?? Number.NEGATIVE_INFINITY) &&
  healthOf(state, instance) === undefined &&
  checksOf(state, instance)?.complaint === undefined;

/** Without a limit, a broken run to completion would block its deployment forever. */
const defaultMaxRuns = 3;

/** Returns the limits at which an app's deployment fails, from the app or else from Marathon's flags. 0 means no limit. */
export const deploymentLimitsOf = (
  { settings }: MarathonState,
  { upgradeStrategy, runToCompletion }: AppDefinition,
) => ({
  deadlineSeconds: upgradeStrategy.deadlineSeconds ?? settings.deadlineSeconds,
  maxFailures:
    upgradeStrategy.maxFailures ?? (settings.maxFailures || (runToCompletion ? defaultMaxRuns : 0)),
});

/**
 * True if instances must run for a while before they count as ready. Without health checks, only uptime distinguishes a
 * working instance from one about to crash. If the deployment has no deadline, failure limit or canary, instances count
 * as ready at once, as in upstream Marathon.
 */
export function needsMinUptime(state: MarathonState, definition: AppDefinition | undefined): boolean {
  if (definition === undefined || definition.healthChecks.length > 0) return false;
  const { deadlineSeconds, maxFailures } = deploymentLimitsOf(state, definition);
  return deadlineSeconds > 0 || maxFailures > 0 || definition.upgradeStrategy.canary !== undefined;
}

/** True if the instance has passed every current health check and, if the app has one, its readiness check. */
export function isReady(state: MarathonState, instance: Instance, now: number): boolean {
  if (!isHealthy(state, instance) || instance.isInitializing || awaitsRoute(state, instance)) return false;
  const rules = effectiveDefinitionOf(state, instance);
  // Such an instance counts only once it has exited.
  if (rules?.runToCompletion) return false;
  if (!hasMinUptime(instance, now) && needsMinUptime(state, rules)) return false;
  if (portWaitReason(state, instance, now) !== undefined) return false;
  const { healthChecks = [], readinessChecks = [] } = rules ?? {};
  const checks = checksOf(state, instance);
  return (
    healthChecks.every((_, index) => checks?.health[index]?.firstSuccess !== undefined) &&
    (readinessChecks.length === 0 || checks?.readiness?.ready === true)
  );
}

/** Builds an app's JSON with the runtime details that the client asks to embed. */

import type { JsonObject } from "../../../base/data/json.ts";
import type { Moment } from "../../../base/time/clock.ts";
import { JsonList } from "../../http/server/json-text.ts";
import { autoscaleStatusOf } from "../core/autoscale/status.ts";
import { readinessJson } from "../core/deployments/deployment-json.ts";
import { isRestartingCleanly } from "../core/instances/backoff.ts";
import { exitsOf } from "../core/instances/exits.ts";
import { healthOf } from "../core/instances/readiness.ts";
import { hasConfigOf } from "../core/instances/reconcile-app.ts";
import { awaitsUptimeConfirmation } from "../core/instances/uptime.ts";
import { hostPathAgentsOf } from "../core/projects/host-path-agents.ts";
import type { MarathonState } from "../core/state.ts";
import { instancesOf } from "../core/state.ts";
import { routeWarnings } from "../core/traffic/reachability.ts";
import { hasUnfinishedWork, waitsFor } from "../core/wait-reasons/waits-for.ts";
import { type AppDefinition, type AppId, restartPolicyOf } from "../model/app.ts";
import { appJson } from "../model/app-json.ts";
import type { Instance } from "../model/instance.ts";
import { cachedTaskJson, exitJson, failureJson, taskCountsOf, taskWithImage } from "./task-json.ts";

export type Embed =
  | "tasks"
  | "images"
  | "counts"
  | "deployments"
  | "readiness"
  | "lastTaskFailure"
  | "taskStats"
  | "routeWarnings"
  | "hostPathAgents";

/** "apps.tasks", "app.tasks", "group.apps.tasks", "group.groups.apps.tasks" → tasks. */
export function embedsOf(names: readonly string[]): ReadonlySet<Embed> {
  const found = new Set<Embed>(["counts", "deployments"]);
  for (const name of names) {
    const last = name.slice(name.lastIndexOf(".") + 1);
    if (last === "failures") found.add("tasks").add("lastTaskFailure");
    if (
      [
        "tasks",
        "images",
        "readiness",
        "lastTaskFailure",
        "taskStats",
        "routeWarnings",
        "hostPathAgents",
      ].includes(last)
    )
      found.add(last as Embed);
  }
  return found;
}

/** The details to embed for an app, and the current time. */
export interface AppInfoOptions {
  readonly embeds: ReadonlySet<Embed>;
  readonly now: number;
}

export function appInfo(state: MarathonState, app: AppDefinition, { embeds, now }: AppInfoOptions): object {
  const failure = state.failures.get(app.id);
  return {
    ...appJson(app),
    ...taskCountsOf(state, instancesOf(state, app.id).values()),
    deployments: deploymentsOf(state, app.id),
    ...(restartPolicyOf(app) === "always" ? {} : { exitedTasks: exitsOf(state, app).map(exitJson) }),
    ...(app.autoscale && embeds.has("tasks") ? { autoscaleStatus: autoscaleStatusOf(state, app, now) } : {}),
    ...(embeds.has("hostPathAgents") ? { hostPathAgents: hostPathAgentsOf(state, app) } : {}),
    ...(embeds.has("readiness") ? { readinessCheckResults: readinessJson(state, app.id) } : {}),
    ...(embeds.has("tasks") ? { tasks: tasksOf(state, app.id, embeds.has("images")) } : {}),
    ...(embeds.has("lastTaskFailure") && failure !== undefined
      ? { lastTaskFailure: failureJson(failure) }
      : {}),
    ...(embeds.has("taskStats") ? { taskStats: taskStats(state, app, now) } : {}),
    ...(embeds.has("routeWarnings") ? { routeWarnings: routeWarnings(state, app.id) } : {}),
  };
}

/**
 * Returns a function that adds `waitsFor` to apps that are unhealthy, deploying, or left incomplete by a failed or
 * canceled deployment. Queued apps are left to the queue endpoint, because explaining them means examining every agent.
 */
export function createWaitReasonLookup(state: MarathonState, now: Moment): (app: AppDefinition) => object {
  const failed = new Set([...state.failedDeployments.values()].map(({ version }) => version));
  const isUnhealthy = ({ id, healthChecks }: AppDefinition): boolean =>
    healthChecks.length > 0 &&
    [...instancesOf(state, id).values()].some((one) => healthOf(state, one) === false);
  const waitsOf = (app: AppDefinition): object =>
    !state.queue.has(app.id) &&
    (state.deploying.has(app.id) ||
      failed.has(app.version) ||
      hasUnfinishedWork(state, app) ||
      isUnhealthy(app))
      ? { waitsFor: waitsFor(state, app.id, now) }
      : {};
  return (app) => ({ ...waitsOf(app), ...uptimeInfo(state, app, now.monotonic) });
}

/** Lets a client tell a crash from a clean restart, and a running instance from one whose exit is not reported yet. */
function uptimeInfo(state: MarathonState, app: AppDefinition, now: number): object {
  const unconfirmed = [...instancesOf(state, app.id).values()].filter(awaitsUptimeConfirmation);
  return {
    ...(unconfirmed.length > 0 && { unconfirmedTasks: unconfirmed.map(({ id }) => id) }),
    ...(isRestartingCleanly(state, app, now) && { isRestarting: true }),
  };
}

export const tasksOf = (state: MarathonState, appId: AppId, withImages = false): JsonList<Instance> =>
  new JsonList([...instancesOf(state, appId).values()], (instance) =>
    (withImages ? taskWithImage : cachedTaskJson)(state, instance),
  );

export function deploymentsOf({ deploying }: MarathonState, appId: AppId): readonly JsonObject[] {
  const id = deploying.get(appId);
  return id === undefined ? [] : [{ id }];
}

/** Builds an app's `taskStats`: counts and lifetimes by category of instance. Categories without instances are omitted. */
function taskStats(state: MarathonState, app: AppDefinition, now: number): object {
  const all = [...instancesOf(state, app.id).values()];
  const stats = (kept: readonly Instance[]) => {
    if (kept.length === 0) return undefined;
    const { tasksStaged, tasksRunning, tasksHealthy, tasksUnhealthy } = taskCountsOf(state, kept);
    const counts = {
      staged: tasksStaged,
      running: tasksRunning,
      healthy: tasksHealthy,
      unhealthy: tasksUnhealthy,
    };
    return { stats: { counts, lifeTime: lifeTimeOf(kept, now) } };
  };
  return {
    startedAfterLastScaling: stats(all.filter(({ stagedAt }) => stagedAt >= Date.parse(app.lastScalingAt))),
    withLatestConfig: stats(all.filter((instance) => hasConfigOf(instance, app))),
    withOutdatedConfig: stats(all.filter((instance) => !hasConfigOf(instance, app))),
    totalSummary: stats(all),
  };
}

function lifeTimeOf(instances: readonly Instance[], now: number) {
  const seconds = instances.map(({ stagedAt }) => (now - stagedAt) / 1000).sort((a, b) => a - b);
  const at = (index: number): number => seconds[index] ?? 0;
  const middle = (seconds.length - 1) / 2;
  return {
    averageSeconds: seconds.reduce((sum, each) => sum + each, 0) / seconds.length,
    medianSeconds: (at(Math.floor(middle)) + at(Math.ceil(middle))) / 2,
  };
}

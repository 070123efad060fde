/** Queries a Marathon for the leader and, if it is the leader, for its apps and what they are waiting for. */

import { z } from "zod";
import { isCanaryReadyAndHolding } from "../../../console/shared/canary.ts";
import type { Canary } from "../../../console/shared/marathon.ts";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import {
  hasManagedVolume,
  type ReportedApp,
  type ReportedTask,
  readAppList,
} from "../../../scheduler/app-response.ts";
import { type Databases, databasesSchema, isDatabaseApp } from "../../../scheduler/databases.ts";
import { hasInternalLabel } from "../../../scheduler/internal-port-label.ts";
import type { WriterConflict } from "../../../scheduler/marathon/model/writer-conflicts.ts";
import { type NetworkSet, networkSetOf } from "../../../scheduler/network-set.ts";
import { isRestrictedPort } from "../../../scheduler/port-access.ts";
import { admittedGroupsOf, serviceVipNamesOf, usesLinkLocal } from "../../../scheduler/service-network.ts";
import { vipsOf } from "../../../scheduler/vip-labels.ts";
import { canarySchema } from "../../client/canaries.ts";
import { writerConflictsIn } from "../../client/volume-overlap.ts";
import { type AppSettings, appSettingsOf } from "./app-settings.ts";
import { parseJsonResponse } from "./parse-json-response.ts";
import { withProjectNames } from "./project-names.ts";
import { serviceNamesUsedIn } from "./used-names.ts";
import { queryWorkloads, type Workloads } from "./workloads.ts";

export interface MarathonView {
  /** The leader's address, such as "master2:8080". Undefined if none is known. */
  readonly leader: string | undefined;
  readonly version: string | undefined;
  /** This Marathon is the leader but did not return its apps. */
  readonly isUntold?: true;
  /** Data that only the leader has. */
  readonly led?:
    | {
        readonly apps: readonly AppView[];
        /** Ids of apps whose definition Marathon cannot read from the store. */
        readonly unreadable?: readonly string[] | undefined;
        readonly workloads?: Workloads | undefined;
        /** Set if the inventory has database hosts. Null if Marathon did not report on them. */
        readonly databases?: Databases | null | undefined;
      }
    | undefined;
}

export interface AppView extends AppSettings {
  /** The absolute id, such as "/shop/www". */
  readonly id: string;
  /** The instance count, without the instances in `exits`. */
  readonly wanted: number;
  /** The instances that exited and that `restartPolicy` does not replace. */
  readonly exits?:
    | readonly { readonly at: number; readonly isCompleted: boolean; readonly message: string }[]
    | undefined;
  readonly runsToCompletion?: boolean | undefined;
  readonly isDatabase?: true | undefined;
  readonly running: number;
  readonly unhealthy: number;
  readonly instances: readonly InstanceView[];
  readonly lastFailure?:
    | {
        readonly at: number;
        /** `at` on the master's clock. Only `provision status --json` uses it. */
        readonly timestamp?: number;
        readonly host: string;
        readonly state: string;
        readonly message: string;
      }
    | undefined;
  /** Set if the app is waiting for offers. */
  readonly waiting?:
    | {
        readonly since: number | undefined;
        /** The remaining launch backoff after a failure. */
        readonly delayedMs: number;
        /** Why recent offers were declined ("InsufficientCpus"), with the number of agents for each reason. */
        readonly rejections: readonly { readonly reason: string; readonly agents: number }[];
        readonly offers: number;
        /**
         * Marathon's own explanation of why the app waits, covering all agents. If many apps wait, only the first ones
         * have it.
         */
        readonly reasons?: readonly string[] | undefined;
      }
    | undefined;
  /** Set if the app autoscales. */
  readonly autoscaleMin?: number | undefined;
  /** When the app was created, or last changed other than by scaling. */
  readonly changedAt?: number | undefined;
  /** Whether the app has an earlier configuration. Set only for unhealthy apps. */
  readonly hasEarlier?: boolean | undefined;
  /** Volumes that several instances write to, all the time or during a restart. */
  readonly overlappingVolumes?: readonly string[] | undefined;
  /** The database engine whose data those volumes hold. */
  readonly overlappingDatabase?: string | undefined;
  /** The running instances' internal host ports, if the app has any. */
  readonly internalPorts?:
    | readonly { readonly host: string; readonly port: number; readonly stagedAt: number | undefined }[]
    | undefined;
  /** The host ports of running instances that bypass an ACL or authentication in HAProxy. */
  readonly restrictedPorts?: readonly { readonly host: string; readonly isFixed: boolean }[] | undefined;
  readonly isInternal?: boolean | undefined;
  readonly vipNames?: readonly string[] | undefined;
  /** The ways to reach the app other than its names, and the groups that may use them although projects are isolated. */
  readonly endpoints?: {
    readonly admitted: readonly string[];
    readonly networkSet?: NetworkSet;
    readonly usesLinkLocal?: boolean;
    readonly servicePorts: readonly number[];
    readonly tasks: readonly (Pick<InstanceView, "host" | "stagedAt"> & {
      readonly address: string | undefined;
      readonly ports: ReportedTask["ports"];
    })[];
  };
  /** The service DNS names that the app's definition refers to. */
  readonly usedNames?: readonly string[] | undefined;
  /** The dead agents on which the app had instances. Set by the diagnosis, which removes those instances from this view. */
  readonly lostHostnames?: readonly string[] | undefined;
  /** The start time of the oldest deployment that changes the app. */
  readonly deployingSince?: number | undefined;
  readonly canary?: Canary | undefined;
  /** The app's deployment is waiting for a canary, which may belong to another app. */
  readonly isHeld?: true | undefined;
  /** When a canary was last promoted in the app's deployment. */
  readonly promotedAt?: number | undefined;
}

interface InstanceView {
  readonly id: string;
  readonly host: string;
  readonly state: string;
  readonly stagedAt: number | undefined;
  /** The last error of its failing health check. */
  readonly complaint?: string | undefined;
  /** When the OOM killer last killed one of its processes. */
  readonly oomKilledAt?: number | undefined;
}

const time = z.string().transform((text) => Date.parse(text));
const infoSchema = z.object({
  version: z.string().optional(),
  elected: z.boolean().nullish(),
  leader: z.string().nullish(),
});
const versionsSchema = z.object({ versions: z.array(time) });
const rejectionSchema = z.object({ reason: z.string(), declined: z.number() });
const queueSchema = z.object({
  queue: z.array(
    z.object({
      count: z.number(),
      since: time.optional(),
      delay: z.object({ timeLeftSeconds: z.number() }),
      app: z.object({ id: z.string() }).optional(),
      waitsFor: z.array(z.string()).optional(),
      processedOffersSummary: z
        .object({
          processedOffersCount: z.number().default(0),
          rejectSummaryLastOffers: z.array(rejectionSchema).default([]),
        })
        .optional(),
    }),
  ),
});
const deploymentsSchema = z.array(
  z.object({
    version: time,
    affectedApps: z.array(z.string()).default([]),
    canaries: z.array(canarySchema).catch([]),
  }),
);

type ToControllerTime = (ms: number) => number;
type Ask = (path: string) => Promise<HttpResponse>;

export interface MarathonQueryOptions {
  /** Converts a time on the host's clock to the controller's. */
  readonly toHere: ToControllerTime;
  /**
   * This Marathon's own host name. A follower proxies requests to the leader, so the response alone does not show which
   * one leads.
   */
  readonly hostname: string | undefined;
  /** Also reads volumes, secrets and jobs. */
  readonly withWorkloads?: boolean;
  readonly withDatabases?: boolean | undefined;
}

/** Returns undefined if Marathon does not respond. */
export async function queryMarathonView(
  ask: Ask,
  { toHere, hostname, withWorkloads, withDatabases }: MarathonQueryOptions,
): Promise<MarathonView | undefined> {
  const info = parseJsonResponse(infoSchema, await ask("/v2/info"));
  if (info === undefined) return undefined;
  const view = { leader: info.leader ?? undefined, version: info.version };
  if (info.elected !== true || view.leader?.replace(/:\d+$/, "") !== hostname) return view;
  const [apps, queue, deployments, workloads, databases] = await Promise.all([
    ask("/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure&embed=unreadable"),
    ask("/v2/queue?embed=waitsFor"),
    ask("/v2/deployments"),
    withWorkloads ? queryWorkloads(ask, toHere) : undefined,
    withDatabases ? ask("/v2/databases") : undefined,
  ]);
  const known = readAppList(parseJsonResponse(z.unknown(), apps));
  if (known === undefined) return { ...view, isUntold: true };
  const waiting = parseJsonResponse(queueSchema, queue)?.queue ?? [];
  const changes = parseJsonResponse(deploymentsSchema, deployments) ?? [];
  const earlier = await findEarlierVersions(known.apps, ask);
  const conflicts = writerConflictsIn(known.apps.map(({ id, json }) => ({ ...json, id })));
  const views = known.apps.map((app) => ({
    ...viewOf(app, waiting, { changes, toHere }),
    ...overlapOf(app, conflicts.get(app.id)),
    hasEarlier: earlier.get(app.id),
    ...(withWorkloads && networkOf(app, toHere)),
    ...(withWorkloads && appSettingsOf(app)),
    ...(withWorkloads && routedNetworkOf(app, toHere)),
  }));
  return {
    ...view,
    led: {
      apps: withWorkloads ? withProjectNames(views, known.apps) : views,
      unreadable: known.unreadable,
      workloads,
      databases: databases && (parseJsonResponse(databasesSchema, databases) ?? null),
    },
  };
}

function overlapOf(
  { tasks }: ReportedApp,
  conflict: WriterConflict | undefined,
): Pick<AppView, "overlappingVolumes" | "overlappingDatabase"> {
  const areApart = new Set(tasks.map(({ host }) => host)).size === tasks.length;
  if (conflict === undefined || ((conflict.dependsOnPlacement || conflict.isOnHostPaths) && areApart))
    return {};
  return { overlappingVolumes: conflict.volumes, overlappingDatabase: conflict.database };
}

/** Returns 0 for a time that Marathon did not report. */
const timeOf = (text: string): number => Date.parse(text) || 0;
const timeHere = (text: string | undefined, toHere: ToControllerTime): number | undefined =>
  text ? toHere(timeOf(text)) : undefined;

const wantedOf = ({ instances, exitedTasks = [] }: ReportedApp): number =>
  Math.max(0, instances - exitedTasks.length);

const maxVersionQueries = 20;

/** Returns, by app id, whether each unhealthy app has an earlier configuration. */
async function findEarlierVersions(
  apps: readonly ReportedApp[],
  ask: Ask,
): Promise<ReadonlyMap<string, boolean>> {
  const unhealthyApps = apps.filter(
    (app) => app.lastTaskFailure !== undefined || app.tasksUnhealthy > 0 || app.tasksRunning < wantedOf(app),
  );
  const asked = unhealthyApps.slice(0, maxVersionQueries).map(async ({ id, versionInfo }) => {
    const found = parseJsonResponse(versionsSchema, await ask(`/v2/apps/${id}/versions`));
    const changedAt = timeOf(versionInfo.lastConfigChangeAt);
    return [id, (found?.versions ?? []).some((version) => version < changedAt)] as const;
  });
  return new Map(await Promise.all(asked));
}

function networkOf(
  app: ReportedApp,
  toHere: ToControllerTime,
): Pick<AppView, "isInternal" | "internalPorts" | "restrictedPorts" | "vipNames" | "usedNames"> {
  const { requirePorts, labels } = app;
  const isInternal = app.internal ?? hasManagedVolume(app);
  const declared = [...app.container.portMappings, ...app.portDefinitions];
  const running = app.tasks.filter(({ state }) => state === "TASK_RUNNING");
  const restricted = declared.filter(
    (port, index) => !hasInternalLabel(port) && isRestrictedPort(labels, index),
  );
  const { tasks: _tasks, lastTaskFailure: _failure, labels: _labels, ...definition } = app.json;
  return {
    isInternal,
    vipNames: [
      ...new Set([
        ...declared.flatMap((port) => vipsOf(port)).map(({ name }) => name),
        ...serviceVipNamesOf(app),
      ]),
    ],
    usedNames: serviceNamesUsedIn(definition),
    restrictedPorts: isInternal
      ? undefined
      : running.flatMap(({ host }) =>
          restricted.map(({ hostPort }) => ({
            host,
            isFixed: hostPort == null ? requirePorts === true : hostPort > 0,
          })),
        ),
    internalPorts:
      isInternal || declared.some(hasInternalLabel)
        ? running.flatMap(({ host, ports, stagedAt }) =>
            ports.flatMap((port, index) =>
              port !== undefined && (isInternal || hasInternalLabel(declared[index] ?? {}))
                ? { host, port, stagedAt: timeHere(stagedAt, toHere) }
                : [],
            ),
          )
        : undefined,
  };
}

const routedNetworkOf = (app: ReportedApp, toHere: ToControllerTime): Pick<AppView, "endpoints"> => ({
  endpoints: {
    admitted: admittedGroupsOf(app.labels),
    networkSet: networkSetOf(app.container),
    usesLinkLocal: usesLinkLocal(app.labels),
    servicePorts: [...app.container.portMappings, ...app.portDefinitions].flatMap(
      ({ servicePort, port }) => servicePort || port || [],
    ),
    tasks: app.tasks.map(({ host, ports, stagedAt, ipAddresses }) => ({
      host,
      ports,
      stagedAt: timeHere(stagedAt, toHere),
      address: ipAddresses[0]?.ipAddress,
    })),
  },
});

const successionMs = 10 * 60_000;

/**
 * Returns the instances that replaced ones killed by a health check and have not passed a check yet. Marathon counts
 * them as neither healthy nor unhealthy during the grace period. An app that keeps being killed spends most of its time
 * in that period.
 */
function uncheckedReplacements({
  tasks,
  healthChecks,
  lastTaskFailure: failure,
  versionInfo,
}: ReportedApp): readonly ReportedTask[] {
  // The health check may have been removed by an in-place change.
  if (healthChecks.length === 0) return [];
  // Marathon records a killed task as a failure only if a health check caused the kill.
  if (failure?.state !== "TASK_KILLED" || timeOf(failure.timestamp) < timeOf(versionInfo.lastConfigChangeAt))
    return [];
  return tasks.filter(
    ({ state, stagedAt, healthCheckResults }) =>
      state === "TASK_RUNNING" &&
      healthCheckResults.length === 0 &&
      Math.abs(timeOf(stagedAt) - timeOf(failure.timestamp)) < successionMs,
  );
}

function viewOf(
  app: ReportedApp,
  queue: z.infer<typeof queueSchema>["queue"],
  {
    changes,
    toHere,
  }: { readonly changes: z.infer<typeof deploymentsSchema>; readonly toHere: ToControllerTime },
): AppView {
  const entry = queue.find((each) => each.app?.id === app.id && each.count > 0);
  const summary = entry?.processedOffersSummary;
  const deployments = changes.filter(({ affectedApps }) => affectedApps.includes(app.id));
  const failure = app.lastTaskFailure;
  const successors = uncheckedReplacements(app);
  const canaries = deployments.flatMap((deployment) => deployment.canaries);
  const promotions = canaries.flatMap(({ promotedAt }) =>
    promotedAt === undefined ? [] : Date.parse(promotedAt),
  );
  return {
    id: app.id,
    wanted: wantedOf(app),
    autoscaleMin: app.autoscale?.min,
    exits: app.exitedTasks?.map(({ state, message, exitedAt }) => ({
      at: toHere(timeOf(exitedAt)),
      isCompleted: state === "TASK_FINISHED",
      message,
    })),
    runsToCompletion: app.runToCompletion,
    isDatabase: isDatabaseApp(app) || undefined,
    running: app.tasksRunning,
    unhealthy: app.tasksUnhealthy + successors.length,
    instances: app.tasks.map((task) => ({
      id: task.id,
      host: task.host,
      state: task.state,
      stagedAt: timeHere(task.stagedAt, toHere),
      oomKilledAt: timeHere(task.oomKills?.lastAt, toHere),
      complaint: successors.includes(task)
        ? failure?.message
        : (task.healthCheckResults.find(({ alive }) => !alive)?.lastFailureCause ?? undefined),
    })),
    lastFailure: failure && {
      timestamp: timeOf(failure.timestamp),
      host: failure.host,
      state: failure.state,
      message: failure.message,
      at: toHere(timeOf(failure.timestamp)),
    },
    waiting: entry && {
      since: entry.since && toHere(entry.since),
      delayedMs: entry.delay.timeLeftSeconds * 1000,
      rejections: (summary?.rejectSummaryLastOffers ?? [])
        .filter(({ declined }) => declined > 0)
        .map(({ reason, declined }) => ({ reason, agents: declined })),
      offers: summary?.processedOffersCount ?? 0,
      reasons: entry.waitsFor,
    },
    canary: canaries.find((canary) => canary.app === app.id),
    isHeld: canaries.some(isCanaryReadyAndHolding) || undefined,
    promotedAt: promotions.length === 0 ? undefined : toHere(Math.max(...promotions)),
    changedAt: timeHere(app.versionInfo.lastConfigChangeAt, toHere),
    deployingSince:
      deployments.length === 0 ? undefined : toHere(Math.min(...deployments.map(({ version }) => version))),
  };
}

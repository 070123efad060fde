/**
 * Marathon's whole state. It is immutable: `decide` takes a state and an event, and returns the next state.
 *
 * The framework ID, apps, versions, groups, projects, instances, exits, reservations, and running and failed deployments
 * are stored. The rest is rebuilt after a failover.
 */

import type { Offer } from "../../mesos/protocol/offer.ts";
import type { PortStates } from "../../mesos/protocol/port-states.ts";
import type { TaskImage } from "../../mesos/protocol/task-image.ts";
import type { AppDefinition, AppId, HealthCheck, Version } from "../model/app.ts";
import type { ScalingDecision } from "../model/autoscale.ts";
import type { ProjectRecord } from "../model/compose-project.ts";
import {
  type Deployment,
  type DeploymentChange,
  type FailedDeployment,
  versionBeforeStep,
} from "../model/deployment.ts";
import type { Instance, InstanceId } from "../model/instance.ts";
import type { InstanceExit } from "../model/instance-exit.ts";
import type { Reservation } from "../model/reservation.ts";
import type { LoadWindow } from "./autoscale/policy.ts";
import type { AgentTraits } from "./placement/constraints.ts";
import type { FreeResources } from "./placement/free-resources.ts";
import type { AppRebalance, HostHealth } from "./rebalance/rebalance-state.ts";
import type { Routing, Traffic } from "./traffic/traffic.ts";
import type { QuotaView } from "./wait-reasons/quota-view.ts";

export interface GroupRecord {
  readonly id: AppId;
  readonly dependencies: readonly AppId[];
  readonly version: Version;
  readonly enforceRole?: boolean;
  /** Earlier dependencies, oldest first, each with the version that replaced it. */
  readonly earlier?: readonly { readonly until: Version; readonly dependencies: readonly AppId[] }[];
}

/** The fields of a group that a request can set. */
export type GroupSpec = Omit<GroupRecord, "version" | "earlier">;

export interface Backoff {
  /** Identifies the configuration that failed and its backoff settings. */
  readonly terms: string;
  readonly delayMs: number;
  readonly pacedUntil: number;
  /** The wall-clock time of the first of these failures. */
  readonly beganAt: number;
  /** The monotonic time before which no instance is launched. */
  readonly until: number;
  /** The number of failed instances by agent ID. */
  readonly failedOn: ReadonlyMap<string, number>;
  /** The monotonic time of the last clean exit, unless an instance has failed since. */
  readonly cleanExitAt?: number | undefined;
}

/** The outcome of the latest batch of offers. */
interface LastOffers {
  readonly processed: number;
  readonly rejections: Readonly<Record<string, number>>;
  /** The declined offers with the reason, one entry per agent. */
  readonly refused: readonly { readonly offers: readonly Offer[]; readonly reason: string }[];
  readonly at: number;
}

export interface QueueEntry {
  readonly count: number;
  readonly since: number;
  /** The time when `count` last grew. Offers that were declined before then are needed again. */
  readonly raisedAt: number;
  readonly version: Version;
  readonly processedOffers: number;
  readonly unusedOffers: number;
  /** The total number of declined offers for each reason. */
  readonly rejections: Readonly<Record<string, number>>;
  readonly lastOffers: LastOffers;
}

export interface CheckResult {
  readonly alive: boolean;
  readonly firstSuccess?: number;
  readonly lastSuccess?: number;
  readonly lastFailure?: number;
  readonly lastFailureCause?: string;
  readonly consecutiveFailures: number;
}

export interface Readiness {
  readonly ready: boolean;
  /** The reason for not being ready, such as "returned HTTP 404". */
  readonly cause?: string | undefined;
  readonly lastResponse?:
    | { readonly status: number; readonly body: string; readonly contentType: string }
    | undefined;
}

export interface InstanceChecks {
  /** One entry per health check of the app. Undefined if there is no result yet. */
  readonly health: readonly (CheckResult | undefined)[];
  /** The checks from its launch that the instance had passed when the app's checks last changed. */
  readonly passedAtLaunch?: readonly HealthCheck[];
  readonly readiness?: Readiness;
  /** The current failure of one of the checks, even if it does not count against the instance yet. */
  readonly complaint?: CheckFailure;
  /** True if the instance is marked for replacement because it fails a newly added check that other instances pass. */
  readonly isSuspect?: boolean;
  /** True if the instance is marked for replacement because its host does not respond. */
  readonly isOnSilentAgent?: boolean;
  /** Processes killed at the memory limit while the instance kept running, and the date of the last report. */
  readonly oomKills?: { readonly count: number; readonly lastAt: number };
  /** The image build that the instance runs. Not stored, because reconciliation reports it again. */
  readonly image?: TaskImage;
  /** A Compose service's ports, and the monotonic time of their last change. Undefined until the agent has sent a status. */
  readonly ports?: PortStates & { readonly changedAt: number };
  /** The monotonic time when the agent began to pull the image. Set only during the pull. */
  readonly pullsSince?: number | undefined;
  /**
   * Tracks the attempts to send a changed check to the agent, until the agent acknowledges it. `hasGivenUp` is true if
   * no acknowledgment came and the instance is therefore marked for replacement.
   */
  readonly delivery?: { readonly attempts: number; readonly nextAt: number; readonly hasGivenUp?: boolean };
}

export interface CheckFailure {
  /** The index of the app's health check. */
  readonly check: number;
  readonly cause: string;
  /** The monotonic time since which the check has failed for this cause. */
  readonly since: number;
}

interface PendingKill {
  /** The monotonic time of the first kill request. */
  readonly since: number;
  readonly attempts: number;
  readonly nextAt: number;
  /** The time when draining began. Set only until the kill is sent to Mesos. */
  readonly retiredAt?: number;
  /** The time when open requests first postponed the kill. */
  readonly heldAt?: number;
}

export interface TaskFailure {
  readonly appId: AppId;
  readonly host: string;
  readonly message: string;
  readonly state: string;
  readonly taskId: InstanceId;
  readonly timestamp: number;
  readonly version: Version;
  readonly slaveId: string;
}

export interface KnownAgent extends AgentTraits {
  /** The unused resources of the agent's latest offers. */
  readonly free: FreeResources;
  readonly seenAt: number;
  readonly address?: { readonly host: string; readonly port: number } | undefined;
  readonly supportsVolumes?: boolean;
  readonly supportsGroupVolumes?: boolean;
}

export interface AgentSilence {
  readonly agentIds: ReadonlySet<string>;
  /** True if most agents do not respond. The fault is then probably on Marathon's side, and `agentIds` is empty. */
  readonly isCutOff: boolean;
}

interface MasterLink {
  readonly connected: boolean;
  readonly suppressed: boolean;
  readonly revivedAt: number;
  readonly reconciledAt: number;
  /** True during shutdown: nothing is launched, and all tasks are killed. */
  readonly draining: boolean;
}

export interface MarathonSettings {
  readonly declineMs: number;
  readonly launchTimeoutMs: number;
  readonly reconcileIntervalMs: number;
  /** The minimum time between notifying the bridges that an instance is leaving and killing it. */
  readonly drainMs: number;
  /** The longest wait for open requests, for apps without `drainSeconds`. */
  readonly drainTimeoutSeconds: number;
  readonly maxRunningDeployments: number;
  /** The default deployment deadline for apps that set none. 0 means no limit. */
  readonly deadlineSeconds: number;
  readonly maxFailures: number;
  readonly maxVersions: number;
  readonly servicePortMin: number;
  readonly servicePortMax: number;
  readonly role: string;
  /** The default for apps that set none. Undefined means "*" and Marathon's own role. */
  readonly acceptedResourceRoles?: readonly string[] | undefined;
  /** The network for apps that request container networking without a name. */
  readonly defaultNetworkName?: string;
  /** Omit default role fields from responses, for clients older than Marathon 1.9 that reject unknown fields. */
  readonly omitsDefaultRoles?: boolean;
  /** The master and agents have only the public Mesos API. */
  readonly isUpstreamMesos?: boolean;
  /** Why the cluster has no routed network, and the fix. Undefined if it has one, and in standalone. */
  readonly networkObstacle?: string | undefined;
  /** WireGuard's UDP port, if the hosts have tunnels. */
  readonly tunnelPort?: number | undefined;
  readonly rebalancesAutomatically?: boolean;
  /** How long a host must be healthy before instances move to it automatically. */
  readonly rebalanceDelayMs: number;
}

export interface MarathonState {
  /** The monotonic time when this leader loaded the stored state, which does not include check results. */
  readonly loadedAt?: number;
  readonly settings: MarathonSettings;
  readonly frameworkId?: string;
  /** The latest version that was issued. Versions always increase. */
  readonly lastVersion: Version;
  readonly apps: ReadonlyMap<AppId, AppDefinition>;
  /**
   * Apps whose stored definition is unreadable. Their tasks are neither started nor stopped until the app is posted
   * again or deleted.
   */
  readonly unreadable: ReadonlySet<AppId>;
  /** The deletion version of each app that a group rollback can still restore. */
  readonly removed: ReadonlyMap<AppId, Version>;
  /**
   * For each app, the newest version that was pruned from its history. Its definitions up to that version are no longer
   * stored.
   */
  readonly forgotten: ReadonlyMap<AppId, Version>;
  /** Each app's definitions, oldest first, including the current one. Also covers deleted apps. */
  readonly versions: ReadonlyMap<AppId, readonly AppDefinition[]>;
  readonly groups: ReadonlyMap<AppId, GroupRecord>;
  /** By group ID. */
  readonly projects: ReadonlyMap<AppId, ProjectRecord>;
  /** For each app, the monotonic time at which the newest `provision app deploy` of it started. Not stored. */
  readonly deployStarts: ReadonlyMap<AppId, number>;
  /**
   * For each app, the configurations (by `lastConfigChangeAt`) whose pre-deploy job has not succeeded. Persisted in the
   * store.
   */
  readonly unreleased: ReadonlyMap<AppId, readonly Version[]>;
  /** Each app's latest autoscaling decisions, oldest first. Persisted in the store. */
  readonly scalings: ReadonlyMap<AppId, readonly ScalingDecision[]>;
  readonly loads: ReadonlyMap<AppId, LoadWindow>;
  readonly instances: ReadonlyMap<AppId, ReadonlyMap<InstanceId, Instance>>;
  readonly exits: ReadonlyMap<AppId, ReadonlyMap<InstanceId, InstanceExit>>;
  /**
   * Each app's volume reservations, sorted by ordinal. They are persisted in the store, and kept when the app is
   * deleted.
   */
  readonly reservations: ReadonlyMap<AppId, readonly Reservation[]>;
  /**
   * Apps that need an offer to manage their volume reservations rather than to launch, each with the monotonic time
   * since when.
   */
  readonly volumeDemand: ReadonlyMap<AppId, number>;
  /** The reservations on which nothing may start during a move or a restore, each with the reason. Not stored. */
  readonly holds: ReadonlyMap<string, string>;
  /** For each agent that previews had to leave, the monotonic time until which they stay off it. Not stored. */
  readonly previewBans?: ReadonlyMap<string, number>;
  readonly deployments: ReadonlyMap<string, Deployment>;
  /** Maps an app to the ID of the deployment that locks it. There may be thousands of both. */
  readonly deploying: ReadonlyMap<AppId, string>;
  /** The most recent failed deployments, oldest first. */
  readonly failedDeployments: ReadonlyMap<string, FailedDeployment>;
  readonly backoffs: ReadonlyMap<AppId, Backoff>;
  readonly queue: ReadonlyMap<AppId, QueueEntry>;
  readonly checks: ReadonlyMap<AppId, ReadonlyMap<InstanceId, InstanceChecks>>;
  readonly kills: ReadonlyMap<InstanceId, PendingKill>;
  /**
   * Tasks that Marathon no longer tracks as instances, but that still run and may hold a host volume. Maps each to its
   * agent's ID. Not stored, because Mesos reports them again.
   */
  readonly orphans: ReadonlyMap<InstanceId, string>;
  /** The monotonic time up to which all bridges have applied every change. Infinity if there are no bridges. */
  readonly servedUntil: number;
  /** Completed deployments that wait for the bridges, with their monotonic completion times. */
  readonly unserved: ReadonlyMap<string, number>;
  readonly traffic: ReadonlyMap<InstanceId, Traffic>;
  /** Which instances HAProxy can reach. Undefined while no bridge reports traffic. */
  readonly routing?: Routing | undefined;
  /** The resource quotas. Known only while an app waits for offers. Not stored. */
  readonly quotas?: QuotaView | undefined;
  readonly failures: ReadonlyMap<AppId, TaskFailure>;
  /** URLs that events are posted to, for tools that cannot read a stream. */
  readonly callbackUrls: readonly string[];
  readonly agents: ReadonlyMap<string, KnownAgent>;
  /** The agents whose hosts do not respond. Not stored. */
  readonly silence?: AgentSilence | undefined;
  /** Not stored. */
  readonly rebalances: ReadonlyMap<AppId, AppRebalance>;
  /** By host name. Tracked only for automatic rebalancing. Not stored. */
  readonly hostHealth: ReadonlyMap<string, HostHealth>;
  readonly link: MasterLink;
}

export const defaultSettings: MarathonSettings = {
  declineMs: 120_000,
  launchTimeoutMs: 300_000,
  reconcileIntervalMs: 600_000,
  drainMs: 2_000,
  drainTimeoutSeconds: 60,
  /**
   * Higher than upstream's limit of 100. Deployments of apps that never start soon reach that limit, and then block all
   * others.
   */
  maxRunningDeployments: 1_000,
  deadlineSeconds: 0,
  maxFailures: 0,
  maxVersions: 50,
  servicePortMin: 10_000,
  servicePortMax: 20_000,
  role: "*",
  rebalanceDelayMs: 120_000,
};

export const emptyState = (settings: MarathonSettings = defaultSettings): MarathonState => ({
  settings,
  lastVersion: new Date(0).toISOString(),
  apps: new Map(),
  unreadable: new Set(),
  callbackUrls: [],
  removed: new Map(),
  forgotten: new Map(),
  versions: new Map(),
  groups: new Map(),
  projects: new Map(),
  deployStarts: new Map(),
  unreleased: new Map(),
  scalings: new Map(),
  loads: new Map(),
  instances: new Map(),
  exits: new Map(),
  reservations: new Map(),
  volumeDemand: new Map(),
  holds: new Map(),
  deployments: new Map(),
  deploying: new Map(),
  failedDeployments: new Map(),
  backoffs: new Map(),
  queue: new Map(),
  checks: new Map(),
  kills: new Map(),
  orphans: new Map(),
  servedUntil: Number.POSITIVE_INFINITY,
  unserved: new Map(),
  traffic: new Map(),
  failures: new Map(),
  agents: new Map(),
  rebalances: new Map(),
  hostHealth: new Map(),
  link: { connected: false, suppressed: false, revivedAt: 0, reconciledAt: 0, draining: false },
});

/** True if the app's stored definition is unreadable, so that its desired instance count is unknown. */
export const isAppUnreadable = ({ unreadable }: MarathonState, appId: AppId): boolean =>
  unreadable.has(appId);

const none: ReadonlyMap<InstanceId, Instance> = new Map();
export const instancesOf = (
  state: Pick<MarathonState, "instances">,
  appId: AppId,
): ReadonlyMap<InstanceId, Instance> => state.instances.get(appId) ?? none;

export const instanceById = (
  state: Pick<MarathonState, "instances">,
  appId: AppId,
  id: InstanceId,
): Instance | undefined => state.instances.get(appId)?.get(id);

/** Returns the app's definition as of `version`, or undefined if the app did not exist then. */
export function definitionAt(
  { removed, versions }: Pick<MarathonState, "removed" | "versions">,
  appId: AppId,
  version: Version,
): AppDefinition | undefined {
  const then = versions.get(appId)?.findLast((definition) => definition.version <= version);
  if (then === undefined) return undefined;
  const isOver = removalsOf({ removed, versions }, appId).some((end) => then.version < end && end <= version);
  return isOver ? undefined : then;
}

/** Returns the known versions at which an app was deleted. Its ID may have been reused since. */
export const removalsOf = (
  { removed, versions }: Pick<MarathonState, "removed" | "versions">,
  appId: AppId,
): readonly Version[] =>
  [removed.get(appId), ...(versions.get(appId) ?? []).map(({ absentSince }) => absentSince)].flatMap(
    (end) => end ?? [],
  );

export const definitionOf = (
  state: Pick<MarathonState, "versions">,
  appId: AppId,
  version: Version | undefined,
): AppDefinition | undefined =>
  version === undefined
    ? undefined
    : state.versions.get(appId)?.find((definition) => definition.version === version);

/** Returns an app's definition at `version`, with any instance count that it was scaled to during the deployment. */
export function scaledDefinition(
  state: MarathonState,
  { app, scaledTo }: DeploymentChange,
  version: Version | undefined,
): AppDefinition | undefined {
  const then = definitionOf(state, app, version);
  return then === undefined || scaledTo === undefined ? then : { ...then, instances: scaledTo };
}

export const definitionBeforeStep = (
  state: MarathonState,
  change: DeploymentChange,
): AppDefinition | undefined => scaledDefinition(state, change, versionBeforeStep(change));

/** Returns the failed deployments, oldest first, excluding those that were only canceled. */
export const failedDeploymentsOf = (state: MarathonState): readonly FailedDeployment[] =>
  [...state.failedDeployments.values()].filter(({ isStopped }) => isStopped !== true);

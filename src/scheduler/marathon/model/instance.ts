/** An instance is one running copy of an app. Its Mesos task has the same ID. */
import type { AppId, Version } from "./app.ts";
import { underscoredId } from "./path-id.ts";

export type InstanceId = string;

/**
 * `launching` means stored, but possibly not yet received by the master. `killing` means that Mesos reported
 * TASK_KILLING.
 */
export type InstanceCondition = "launching" | "staging" | "starting" | "running" | "killing" | "unreachable";

export interface Instance {
  readonly id: InstanceId;
  readonly appId: AppId;
  /** The app version that the instance was launched from. */
  readonly version: Version;
  /** The `lastConfigChangeAt` of the version that the instance was launched from. */
  readonly configVersion: Version;
  readonly agentId: string;
  readonly host: string;
  /** The agent's attributes as strings, for constraints. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly hostPorts: readonly (number | null)[];
  readonly role: string;
  /**
   * The task's framework ID, from which a corrupt framework node can be recovered. Absent in instances from older
   * releases.
   */
  readonly frameworkId?: string;
  /** Set if the instance runs on persistent volumes. */
  readonly reservationId?: string;
  /** The IDs of the group volumes that the instance mounts. */
  readonly volumeIds?: readonly string[];
  readonly condition: InstanceCondition;
  /** The desired state. Once `stopped`, it never changes back. */
  readonly goal: "running" | "stopped";
  /** True if the instance will be stopped as soon as its replacement serves. */
  readonly isToBeReplaced?: boolean;
  /** Set on the extra instance of a rebalancing move: the instance that stops once this one serves. */
  readonly replaces?: InstanceId;
  /** True while the agent reports that the instance initializes a database. */
  readonly isInitializing?: boolean;
  /** The hash of the health check that the agent runs. Set once it differs from the check at launch. */
  readonly checkMark?: string;
  /** The agent's latest confirmation that the task runs; see `running-mark.ts`. Absent if the agent gives none. */
  readonly runningMark?: number;
  /** The monotonic time when the instance entered its condition. Not stored; the next leader recomputes it. */
  readonly since: number;
  /** Wall-clock times, for display and for the next leader. */
  readonly stagedAt: number;
  readonly startedAt?: number;
  readonly unreachableSince?: number;
  readonly ipAddresses?: readonly string[];
}

export const instanceIdOf = (appId: AppId, uuid: string): InstanceId => `${underscoredId(appId)}.${uuid}`;

/** Returns the app ID within a task ID. Segments of app IDs never contain "_". */
export function appOfInstance(id: InstanceId): AppId {
  const end = id.lastIndexOf(".");
  return `/${(end === -1 ? id : id.slice(0, end)).replaceAll("_", "/")}`;
}

export const uuidOfInstance = (id: InstanceId): string => id.slice(id.lastIndexOf(".") + 1);

export { minUptimeMs } from "../../mesos/protocol/running-mark.ts";

export const isMeantToRun = (instance: Instance): boolean => instance.goal === "running";

/** True if the instance has a port or an IP address that proxies can send requests to. */
export const isRoutable = ({ hostPorts, ipAddresses = [] }: Instance): boolean =>
  hostPorts.length > 0 || ipAddresses.length > 0;

/** Returns the Mesos task state for the instance's condition. */
export function taskStateOf({ condition }: Instance): string {
  return condition === "launching" ? "TASK_STAGING" : `TASK_${condition.toUpperCase()}`;
}

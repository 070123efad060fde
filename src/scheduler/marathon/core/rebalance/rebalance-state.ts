/**
 * The state of rebalancing. None of it is stored. A move that has launched its new instance survives a failover through
 * that instance's `replaces`.
 */
import type { Resources } from "../../../mesos/protocol/resources.ts";
import type { AppId } from "../../model/app.ts";
import type { InstanceId } from "../../model/instance.ts";
import type { AgentTraits } from "../placement/constraints.ts";

/** An agent as the Mesos master lists it. Offers do not show agents, because Marathon suppresses them while idle. */
export interface ListedAgent extends AgentTraits {
  readonly id: string;
  readonly acceptsTasks: boolean;
  /** The resources that are neither reserved nor used. */
  readonly free: Resources;
  /** Changes whenever the agent registers again. */
  readonly registeredAt?: number | undefined;
}

export interface RebalanceScope {
  readonly ids: readonly AppId[];
  /** The hosts that may receive instances. Undefined means all. */
  readonly hosts?: readonly string[] | undefined;
}

export interface Move {
  readonly instanceId: InstanceId;
  /** The host names. */
  readonly from: string;
  readonly to: string;
  /** The agent at `to`. */
  readonly agentId: string;
}

export interface RunningMove extends Move {
  /** Monotonic. */
  readonly since: number;
  readonly hasLaunched?: boolean;
}

/** Automatic rebalancing uses only steady hosts. A user's request uses `hosts`, or all, and expires at the monotonic `until`. */
export type RebalanceRequest =
  "automatic" | { readonly until: number; readonly hosts?: readonly string[] | undefined };

export interface AppRebalance {
  /** Set while further moves are wanted. */
  readonly request?: RebalanceRequest | undefined;
  readonly move?: RunningMove | undefined;
  /** The number of completed moves since the request. */
  readonly moved: number;
  /** True once a request has been completed under this leader. */
  readonly isDone?: boolean;
  /** Why the request was given up. */
  readonly failure?: string | undefined;
}

export interface HostHealth {
  /** Identifies the agent's registration. Undefined while the host is down, drained or silent. */
  readonly session?: string | undefined;
  /** The monotonic time at which the session was first seen. */
  readonly since: number;
  /** True once the host has been healthy for long enough to receive instances. */
  readonly isSteady?: boolean;
  /** How many times in a row the host was lost soon after it became steady. */
  readonly relapses: number;
}

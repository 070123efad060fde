/** Requests for volume operations, and the plans that result from them. */
import { z } from "zod";
import type { Secret } from "../../mesos/protocol/task.ts";
import type { MarathonState } from "../core/state.ts";
import type { VolumeSet } from "../core/volumes/volume-sets.ts";
import type { LocalVolume, Reservation } from "../model/reservation.ts";
import type { Agent, AgentClient } from "./agent-client.ts";
import type { Visibility } from "./select-sets.ts";
import type { Snapshot } from "./snapshots.ts";

const word = z.string().min(1).max(10_000);
const hosts = { to: word.optional(), avoid: z.array(word).readonly().default([]) };

export const operationRequestSchema = z.discriminatedUnion("action", [
  z.strictObject({ action: z.enum(["backup", "verify"]), target: word }),
  z.strictObject({ action: z.literal("move"), target: word, ...hosts }),
  z.strictObject({
    action: z.literal("restore"),
    target: word,
    ...hosts,
    snapshot: word.optional(),
    /** The app or group whose snapshots to use, or the ID of a replaced volume to copy. */
    from: word.optional(),
    /** The ID of a kept volume to switch to, in place of a snapshot. */
    volume: word.optional(),
    /** Restores only the lost volumes of this host. */
    host: word.optional(),
  }),
]);
export type OperationRequest = z.infer<typeof operationRequestSchema>;

/** A volume to create. `source` is its name in the snapshot or the transfer. */
export interface PlannedCopy extends LocalVolume {
  readonly source: string;
}

export interface Plan {
  readonly action: OperationRequest["action"];
  readonly set: VolumeSet;
  /** The target of a move or a restore. */
  readonly agent?: Agent;
  readonly snapshot?: Snapshot;
  /** The replaced volumes to copy, in place of a snapshot. */
  readonly source?: VolumeSet;
  /** The request's `from` for this set alone. */
  readonly from?: string | undefined;
  readonly warnings?: readonly string[];
  readonly copies?: readonly PlannedCopy[];
  /** The reservations to switch to, for a restore without a snapshot. */
  readonly kept?: readonly Reservation[];
  /** The declared volumes that the snapshot lacks. */
  readonly emptied?: readonly string[];
  /** The set's agent did not respond. */
  readonly isLost?: boolean;
}

export interface Planned {
  readonly plans: readonly Plan[];
  /** The sets of a larger restore that cannot be restored. */
  readonly skipped?: readonly { readonly target: string; readonly message: string }[];
}

export interface PlanningContext {
  readonly state: MarathonState;
  readonly agents: AgentClient;
  readonly isVisible: Visibility;
  /** Lists the repository through one of the agents, preferably that of `near`. Throws ApiError if there is none. */
  snapshots(near: readonly VolumeSet[]): Promise<readonly Snapshot[]>;
  requireRepository(): void;
  /** The hosts on which volume sets must be restored, by key, because their apps' host paths go there. */
  readonly hostsOfVolumes?: ReadonlyMap<string, string>;
  /** Adds its value to a reference. */
  resolveSecret(secret: Secret): Secret;
}

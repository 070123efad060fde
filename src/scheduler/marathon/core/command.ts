/** The changes that clients can request, as data. The decision that applies a command also returns its result. */

import type { AppId, Version } from "../model/app.ts";
import type { AppUpdate } from "../model/app-update.ts";
import type { ProjectClaim, ReleaseOrigin, VariablesChange } from "../model/compose-project.ts";
import type { DeploymentAction } from "../model/deployment.ts";
import type { GroupUpdate } from "../model/group.ts";
import type { Instance, InstanceId } from "../model/instance.ts";
import { absoluteId, parentOf, rootGroupId } from "../model/path-id.ts";
import type { PreviewClaim, PreviewProgress } from "../model/preview.ts";
import type { Reservation } from "../model/reservation.ts";
import type { PlannedApp } from "./changes/plan-text.ts";
import type { HostPathSet } from "./volumes/host-path-sets.ts";
import type { VolumeSet } from "./volumes/volume-sets.ts";

/**
 * A change that a client requests. With `restart`, a changed app replaces its instances whenever upstream Marathon
 * would, even for in-place changes. `ageMs` is the time since the client's deploy command started.
 */
export type Command =
  | { readonly kind: "createApp"; readonly update: AppUpdate; readonly force: boolean }
  | {
      readonly kind: "updateApps";
      readonly updates: readonly AppUpdateEntry[];
      /** If false, omitted fields are reset to their defaults. */
      readonly partial: boolean;
      readonly create: boolean;
      readonly force: boolean;
      /** Permits several instances on a database directory. Defaults to `force`. */
      readonly allowsWriters?: boolean;
      readonly restart?: boolean;
      readonly dryRun?: boolean;
      readonly ageMs?: number | undefined;
    }
  | { readonly kind: "deleteApp"; readonly id: AppId; readonly force: boolean; readonly wipe?: boolean }
  /** `id` is the app that owns the volume. */
  | { readonly kind: "deleteVolume"; readonly id: AppId; readonly volumeId: string; readonly force: boolean }
  /** `id` is the root group, because the command affects every app. */
  | { readonly kind: "writeOffVolumes"; readonly id: AppId; readonly agentIds: readonly string[] }
  /** Stops the instances on the volumes and starts no others. Without a reason, ends that. */
  | { readonly kind: "holdVolumes"; readonly id: AppId; readonly set: VolumeSet; readonly reason?: string }
  /** The same for the `apps` on host paths. With `restoredOn`, they start on that host from now on. */
  | {
      readonly kind: "holdHostPaths";
      readonly id: AppId;
      readonly set: HostPathSet;
      readonly apps: readonly AppId[];
      readonly reason?: string;
      readonly restoredOn?: string;
    }
  | {
      readonly kind: "replaceVolumes";
      readonly id: AppId;
      readonly set: VolumeSet;
      readonly next: readonly Reservation[];
      /** Do not wait for the instances to exit, because their host is lost. */
      readonly abandonsTasks: boolean;
      /** False for a move, which keeps the data as it is. */
      readonly isRestore?: boolean;
    }
  | { readonly kind: "claimPreview"; readonly id: AppId; readonly claim: PreviewClaim }
  | { readonly kind: "advancePreview"; readonly id: AppId; readonly progress: PreviewProgress }
  /** With `onlyIfDue`, a preview stays if a deploy has just extended its life. */
  | { readonly kind: "removePreview"; readonly id: AppId; readonly onlyIfDue?: boolean }
  | { readonly kind: "forgetPreview"; readonly id: AppId }
  /** `id` is the root group. */
  | {
      readonly kind: "evictPreviews";
      readonly id: AppId;
      readonly agentId: string;
      readonly ids: readonly InstanceId[];
    }
  | {
      readonly kind: "restartApp";
      readonly id: AppId;
      readonly force: boolean;
      readonly allowsWriters?: boolean;
      readonly pullsImage?: boolean;
    }
  | {
      readonly kind: "killTasks";
      readonly ids: readonly InstanceId[];
      readonly scale: boolean;
      readonly wipe: boolean;
      /** Stop each task only once its replacement is serving. */
      readonly replace?: boolean;
      readonly force: boolean;
    }
  /** Cancels the planned replacement of the tasks. */
  | { readonly kind: "keepTasks"; readonly ids: readonly InstanceId[] }
  | {
      readonly kind: "changeGroup";
      readonly id: AppId;
      readonly update: GroupUpdate;
      /** If true, the group must not exist yet. */
      readonly create: boolean;
      readonly force: boolean;
      readonly dryRun: boolean;
      readonly restart?: boolean;
      readonly ageMs?: number | undefined;
      /** The Compose project that the update describes. */
      readonly project?: ProjectClaim | undefined;
      readonly variables?: VariablesChange | undefined;
      readonly origin?: ReleaseOrigin;
      readonly keptImages?: number | undefined;
    }
  | {
      readonly kind: "restoreRelease";
      /** The project's group. */
      readonly id: AppId;
      /** Without it, the last release is undone. */
      readonly to?: number | undefined;
      readonly force: boolean;
      readonly dryRun: boolean;
      readonly allowsWriters?: boolean;
      readonly user?: string | undefined;
    }
  | { readonly kind: "deleteGroup"; readonly id: AppId; readonly force: boolean; readonly wipe?: boolean }
  | { readonly kind: "enforceRole"; readonly id: AppId; readonly enforceRole: boolean }
  | { readonly kind: "revertDeployment"; readonly id: string; readonly cancelOnly: boolean }
  | { readonly kind: "promoteDeployment"; readonly id: string; readonly app?: AppId }
  /** Spreads the apps' instances, onto `hosts` or any host. */
  | {
      readonly kind: "rebalance";
      readonly ids: readonly AppId[];
      readonly hosts?: readonly string[] | undefined;
    }
  /** Replaces the containers of the group `id` that have no address in `pool`. */
  | { readonly kind: "moveToRoutedNetwork"; readonly id: AppId; readonly pool: string }
  | { readonly kind: "resetDelay"; readonly id: AppId }
  | { readonly kind: "callBack"; readonly url: string; readonly wanted: boolean };

export interface AppUpdateEntry {
  readonly id: AppId;
  readonly update: AppUpdate;
  /** The app's position in the request. */
  readonly path?: string;
}

export interface CommandResult {
  readonly deploymentId?: string;
  readonly version?: Version;
  /** True if the command created an app or a group. */
  readonly created?: boolean;
  readonly killed?: readonly Instance[];
  /** Warnings, such as for fields that had no effect. One sentence each. */
  readonly warnings?: readonly string[];
  /** The planned deployment steps. Set only for a dry run. */
  readonly steps?: readonly (readonly DeploymentAction[])[];
  readonly plan?: readonly PlannedApp[];
}

/** Returns the group that a command changes, or undefined if it changes none. */
export function groupChangedBy(command: Command): AppId | undefined {
  switch (command.kind) {
    case "changeGroup":
    case "restoreRelease":
    case "moveToRoutedNetwork":
    case "deleteGroup":
      return command.id;
    case "createApp":
      return parentOf(absoluteId(command.update.id ?? ""));
    case "deleteApp":
    case "restartApp":
      return parentOf(command.id);
    case "updateApps":
      return command.updates.length === 1 ? parentOf(command.updates[0]?.id ?? rootGroupId) : rootGroupId;
    default:
      return undefined;
  }
}

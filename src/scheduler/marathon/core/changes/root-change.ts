/** A requested change to apps and groups, applied atomically. */
import type { AppId, AppSpec, Version } from "../../model/app.ts";
import type { Deployment } from "../../model/deployment.ts";
import type { InstanceId } from "../../model/instance.ts";
import type { WantedGroups } from "./change-groups.ts";

export interface AppsAndGroupsChange {
  /** An undefined value deletes the app. */
  readonly apps: ReadonlyMap<AppId, WantedApp | undefined>;
  readonly groups?: WantedGroups;
  readonly force: boolean;
  /** Permits several instances on a database directory. Defaults to `force`. */
  readonly allowsWriters?: boolean | undefined;
  readonly toKill?: readonly InstanceId[];
  /** The deployment that this change reverts. It may have ended already. */
  readonly reverts?: Deployment;
}

export interface WantedApp {
  readonly spec: AppSpec;
  /** `always` replaces all instances. `ifChanged` replaces them after any change, even one that could be made in place. */
  readonly restart?: "always" | "ifChanged" | undefined;
  /** The restart pulls the image again. That makes it a new release, with a pre-deploy job and canaries. */
  readonly pullsImage?: boolean | undefined;
  /** The restart starts from the image, as a release does, even if the service keeps its files. */
  readonly discardsFiles?: boolean;
  /** Set if an earlier definition is restored. Its remaining instances need no restart. */
  readonly configVersion?: Version | undefined;
  /** True if the request sets more of the app's definition than its instance count. */
  readonly isDescribed?: boolean;
  /** True if the app already runs as `spec` describes. The definition is then stored without a deployment step. */
  readonly isAtRest?: boolean;
}

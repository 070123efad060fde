/** What Marathon knows about Compose projects, beyond their apps' definitions. */
import type { AppId, Version } from "./app.ts";
import type { PreviewRecord } from "./preview.ts";

/** The agent on which a service has used host paths. */
export interface HostPathUse {
  readonly app: AppId;
  readonly host: string;
  readonly paths: readonly string[];
  readonly isWriter: boolean;
}

export interface ReleaseOrigin {
  readonly user?: string | undefined;
  readonly commit?: string | undefined;
  readonly isDirty?: boolean | undefined;
}

/** Identifies the project that a deploy comes from. */
export interface ProjectClaim {
  /** The name in Compose. */
  readonly name: string;
  readonly namedBy: "option" | "file" | "directory";
  /** `KIND:HASH` of its Git remotes, root commits, subdirectory of the repository, and directory. */
  readonly marks: readonly string[];
}

export interface VariablesChange {
  /** The secret that holds the project's variables. Empty if it has none. */
  readonly secret: string;
  /** The project's last release when the client read its variables, or 0. */
  readonly afterRelease: number;
  /** The names that `env set`, `env unset` or their options of `app deploy` changed. */
  readonly changed?: readonly string[] | undefined;
}

export interface ReleasedChange {
  readonly appId: AppId;
  /** The version that the release replaced. Absent if it added the service. */
  readonly before?: Version | undefined;
}

/** A deploy or rollback of a whole project. */
export interface Release extends ReleaseOrigin {
  readonly id: number;
  readonly version: Version;
  /** Removed when the deployment succeeds. */
  readonly deploymentId?: string | undefined;
  /** All services, each with the instance count that the Compose file declared. */
  readonly apps: Readonly<Record<AppId, { readonly version: Version; readonly instances: number }>>;
  readonly changes: readonly ReleasedChange[];
  /** The release that this rollback brought back. */
  readonly restores?: number | undefined;
  /** The release that this rollback took back. Absent if the request named its target. */
  readonly undoes?: number | undefined;
  /** As `VariablesChange.secret`. Absent in a release of Provision 0.4.0 or earlier. */
  readonly variables?: string | undefined;
  readonly changedVariables?: readonly string[] | undefined;
}

/**
 * Stored for a project's group, and kept when the group is deleted, as its data is. Format 2 adds `marks` and the
 * variables.
 */
export interface ProjectRecord {
  readonly format: 1 | 2;
  /** The name in Compose. Several names give the same group ID. */
  readonly name?: string;
  /** Those of all accepted claims. */
  readonly marks?: readonly string[] | undefined;
  /** The secret that holds the variables that were changed while the project had no services. */
  readonly variables?: string | undefined;
  readonly hostPaths: readonly HostPathUse[];
  /** Oldest first. */
  readonly releases?: readonly Release[] | undefined;
  /** How many builds of each service the cluster's registry keeps, as the last deploy reported it. */
  readonly keptImages?: number | undefined;
  /** Set if the group is a preview. The whole record is then deleted with it. */
  readonly preview?: PreviewRecord | undefined;
}

export const emptyProjectRecord: ProjectRecord = { format: 1, hostPaths: [] };

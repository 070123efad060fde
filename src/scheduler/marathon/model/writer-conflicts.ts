/** Finds definitions and changes that let two instances of an app write to one directory, and describes them. Pure. */
import { type AppSpec, driverOf, externalVolumesOf } from "./app.ts";
import { composeServiceOf } from "./compose-keys.ts";
import { databaseMountsOf } from "./database-volumes.ts";
import {
  allowsOverlap,
  type DataMount,
  dataMountsOf,
  declaresSharing,
  followsHostPaths,
  isOnePerHost,
  isPinned,
  sharedLabel,
} from "./host-volumes.ts";

export interface WriterConflict {
  /** `instances` applies all the time, and `strategy` while an instance is replaced. */
  readonly cause: "instances" | "strategy";
  /** Host paths and volume names. */
  readonly volumes: readonly string[];
  /** The engine, if the volumes hold a database. */
  readonly database?: string | undefined;
  /** The app is not pinned, so the instances share a directory only if they land on one host. */
  readonly dependsOnPlacement?: boolean;
  /** The instances share only paths of their agent. An app that was spread before it was tied to them stays spread. */
  readonly isOnHostPaths?: boolean;
  /** The image is no known database, so `isSidecar` decides. */
  readonly mayBeSidecar?: boolean;
}

/** True if all instances get the same directory for this mount. */
function isCommon(app: AppSpec, { kind, source }: DataMount): boolean {
  if (kind !== "external") return kind === "group" || (kind === "host" && isPinned(app));
  const isLocal = externalVolumesOf(app).some(
    (one) => one.external.name === source && driverOf(one) === "local",
  );
  return !isLocal || isPinned(app) || !isOnePerHost(app);
}

const sourcesOf = (mounts: readonly DataMount[]): readonly string[] => [
  ...new Set(mounts.map(({ source }) => source)),
];

export function writerConflictOf(app: AppSpec): WriterConflict | undefined {
  const cause = app.instances > 1 ? "instances" : "strategy";
  if (declaresSharing(app) || (cause === "strategy" && !allowsOverlap(app))) return undefined;
  const isOnHostPaths =
    cause === "instances" &&
    composeServiceOf(app) === undefined &&
    followsHostPaths(app) &&
    dataMountsOf(app).every(({ kind }) => kind === "host");
  // A run to completion, such as one that sets a volume's owner, is no database server.
  const databases = app.runToCompletion === true ? [] : databaseMountsOf(app);
  const certain = databases.filter((mount) => isCommon(app, mount));
  if (certain.length > 0) {
    const mayBeSidecar = cause === "strategy" && !certain.some(({ isEngineImage }) => isEngineImage);
    return {
      cause,
      volumes: sourcesOf(certain),
      database: certain[0]?.engine.name,
      mayBeSidecar,
      isOnHostPaths,
    };
  }
  const possible = databases.filter(({ kind }) => kind === "host");
  if (cause === "instances" && possible.length > 0 && !isOnePerHost(app))
    return {
      cause,
      volumes: sourcesOf(possible),
      database: possible[0]?.engine.name,
      dependsOnPlacement: true,
    };
  // Replicas with rolling updates share a named volume on purpose, as for uploads. So does such a Compose service with
  // a host path, because a service that owns its data gets the stop-first strategy.
  const isDeliberate = ({ kind }: DataMount): boolean =>
    allowsOverlap(app) && (kind !== "host" || composeServiceOf(app) !== undefined);
  const others = dataMountsOf(app).filter((mount) => isCommon(app, mount) && !isDeliberate(mount));
  return others.length === 0 ? undefined : { cause, volumes: sourcesOf(others), isOnHostPaths };
}

/** Returns the conflict if the change adds instances to an app that had its volumes to itself. */
export function secondWriterOf(from: AppSpec | undefined, to: AppSpec): WriterConflict | undefined {
  if (from === undefined || from.instances > 1 || to.instances <= 1) return undefined;
  const wasSole = !allowsOverlap(from) && dataMountsOf(from).length > 0;
  return writerConflictOf(wasSole ? { ...to, upgradeStrategy: from.upgradeStrategy } : to);
}

export interface WriterChange {
  readonly from: AppSpec | undefined;
  readonly to: AppSpec;
  /** The change replaces the app's instances. */
  readonly restarts: boolean;
}

/**
 * Returns why a change is refused: it puts another instance on a database directory. An app that already has too many
 * can still be scaled down, stopped and changed.
 */
export function writerRefusal({ from, to, restarts }: WriterChange): string | undefined {
  const conflict = to.instances === 0 ? undefined : writerConflictOf(to);
  if (conflict?.database === undefined || conflict.dependsOnPlacement === true) return undefined;
  const before = from && writerConflictOf(from);
  const isWorse =
    from === undefined ||
    before?.database === undefined ||
    before.dependsOnPlacement === true ||
    (conflict.cause === "instances" ? to.instances > from.instances : restarts && from.instances > 0);
  return isWorse
    ? `${conflictText(to, conflict, true)}. To override this check once, use --force --allow-data-loss (in the API, force=true)`
    : undefined;
}

export const sharingHint = (isCompose: boolean): string =>
  `if sharing is safe, add ${isCompose ? `${sharedLabel}: "true" to x-provision.labels` : `the label ${sharedLabel}: "true"`}`;

export const stopFirstEdit = (isCompose: boolean): string =>
  isCompose
    ? "set deploy.update_config.order: stop-first"
    : "set upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0}";

export function conflictText(app: AppSpec, conflict: WriterConflict, isRefused = false): string {
  const { cause, volumes, database, dependsOnPlacement } = conflict;
  const isCompose = composeServiceOf(app) !== undefined;
  const where = `${database === undefined ? "" : `the ${database} data in `}${volumes.join(", ")}`;
  const harm = database === undefined || dependsOnPlacement ? "can corrupt data" : "corrupts it";
  const hint = sharingHint(isCompose);
  const [starts, runs] = isRefused ? ["would start", "would run"] : ["starts", "runs"];
  if (cause === "strategy")
    return `${app.id} ${starts} a new instance while the old one still writes to ${where}, which ${harm}: ${stopFirstEdit(isCompose)}; ${hint}`;
  if (dependsOnPlacement)
    return `${app.id} ${runs} ${app.instances} instances, and those on one host all write to ${where}, which ${harm}: add constraints: [[hostname, UNIQUE]]; ${hint}`;
  const spread = conflict.isOnHostPaths
    ? ", or give each its own host with constraints: [[hostname, UNIQUE]]"
    : "";
  return `${app.id} ${runs} ${app.instances} instances on one host, and all write to ${where}, which ${harm}: run one instance${isCompose ? " (deploy.replicas: 1)" : spread}; ${hint}`;
}

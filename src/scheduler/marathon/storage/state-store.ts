/**
 * Maps the persistent state to store keys, and loads it back. Each app version, instance and deployment has its own
 * node of at most a few kilobytes, far below ZooKeeper's limit of 1 MB.
 *
 *   /framework                 the framework ID
 *   /leader                    the last writer; see `FencedStore`
 *   /apps/<app>                the current version
 *   /removed/<app>             the deletion version of an app that can still be restored
 *   /forgotten/<app>           the newest version that was dropped
 *   /versions/<app>/<version>  a definition
 *   /unreleased/<app>          configurations whose pre-deploy job has not succeeded
 *   /scalings/<app>            the latest autoscaling decisions
 *   /groups/<group>            dependencies
 *   /projects/<group>          a Compose project's name and releases, and the agents that have its host paths
 *   /instances/<app>/<uuid>    an instance
 *   /exits/<app>/<uuid>        an instance that exited and is not replaced
 *   /reservations/<id>         the persistent volumes of one instance, or a group volume
 *   /deployments/<id>          a running deployment
 *   /failed/<id>               a recent failed deployment
 *   /callbacks                 the URLs that events are posted to
 */

import pLimit, { type LimitFunction } from "p-limit";
import type { z } from "zod";
import type { Moment } from "../../../base/time/clock.ts";
import { type Store, StoreAccessDenied, type StoredValue, type StoreOperation } from "../../store.ts";
import type { StateWrite } from "../core/draft.ts";
import { appErrorAsFailure } from "../core/isolate-app-errors.ts";
import { emptyState, type GroupRecord, type MarathonSettings, type MarathonState } from "../core/state.ts";
import type { AppDefinition, AppId } from "../model/app.ts";
import type { ScalingDecision } from "../model/autoscale.ts";
import type { ProjectRecord } from "../model/compose-project.ts";
import type { Deployment, FailedDeployment } from "../model/deployment.ts";
import { usesGroupVolumes, volumeOwnerOf } from "../model/group-volumes.ts";
import { appOfInstance, type Instance, uuidOfInstance } from "../model/instance.ts";
import type { InstanceExit } from "../model/instance-exit.ts";
import { rootGroupId, underscoredId } from "../model/path-id.ts";
import type { Reservation } from "../model/reservation.ts";
import { appViolations } from "../model/validate/validate-app.ts";
import { migrateDefinition } from "./migrate-definition.ts";
import { storedDefinitionSchema } from "./stored-definition.ts";
import {
  callbacksSchema,
  failedDeploymentSchema,
  readStored,
  scalingsSchema,
  storedDeploymentSchema,
  storedExitSchema,
  storedFrameworkSchema,
  storedGroupSchema,
  storedInstanceSchema,
  storedProjectSchema,
  storedReservationSchema,
  unreleasedSchema,
  versionPointerSchema,
} from "./stored-value.ts";

const bytes = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

/** Returns "a_b" for "/a/b", and "_" for the root. Segments never contain "_". */
const nodeOf = (id: AppId): string => (id === rootGroupId ? "_" : underscoredId(id));
const idOfNode = (node: string): AppId => (node === "_" ? rootGroupId : `/${node.replaceAll("_", "/")}`);

function keyOf(write: StateWrite): string {
  switch (write.kind) {
    case "framework":
      return "/framework";
    case "app":
      return `/apps/${nodeOf(write.id)}`;
    case "removed":
    case "forgotten":
    case "unreleased":
    case "scalings":
      return `/${write.kind}/${nodeOf(write.id)}`;
    case "version":
      return `/versions/${nodeOf(write.id)}/${write.version}`;
    case "group":
    case "project":
      return `/${write.kind}s/${nodeOf(write.id)}`;
    case "instance":
    case "exit":
      return `/${write.kind}s/${nodeOf(appOfInstance(write.id))}/${uuidOfInstance(write.id)}`;
    case "reservation":
      return `/reservations/${write.id}`;
    case "deployment":
      return `/deployments/${write.id}`;
    case "failed":
      return `/failed/${write.id}`;
    case "callbacks":
      return "/callbacks";
  }
}

function storedValueOf(write: StateWrite): unknown {
  if (write.kind === "framework") return write.id === undefined ? undefined : { id: write.id };
  if (write.kind === "app" || write.kind === "removed" || write.kind === "forgotten")
    return write.version === undefined ? undefined : { version: write.version };
  if (write.kind === "callbacks") return { urls: write.urls };
  if (write.kind === "instance" && write.value !== undefined) {
    const { since: _ours, ...stored } = write.value;
    return stored satisfies StoredInstance;
  }
  if (write.kind === "deployment" && write.value !== undefined) {
    const { since: _ours, canarySamples: _samples, ...stored } = write.value;
    return stored satisfies StoredDeployment;
  }
  return write.value;
}

/** Times on the leader's monotonic clock are not stored. */
type StoredInstance = Omit<Instance, "since">;
type StoredDeployment = Omit<Deployment, "since" | "canarySamples">;

/**
 * Converts writes to store operations. Several writes to one key become one operation, with the last write's value and
 * the first write's position.
 */
export function storeOperationsOf(writes: readonly StateWrite[]): readonly StoreOperation[] {
  const last = new Map(writes.map((write) => [keyOf(write), write]));
  return [...last].map(([key, write]) => {
    const value = storedValueOf(write);
    return value === undefined ? { op: "delete", key } : { op: "put", key, value: bytes(value) };
  });
}

/** ZooKeeper's limit of 1 MB includes the request's overhead. */
const maxNodeBytes = 900 * 1024;

/**
 * Returns an error message if a value is too large for a ZooKeeper node. Committing such a value would stop this leader
 * and the next one.
 */
export function oversizedNodeError(operations: readonly StoreOperation[]): string | undefined {
  for (const operation of operations) {
    if (operation.op === "put" && operation.value.length > maxNodeBytes)
      return `${operation.key} would have ${operation.value.length} bytes in the store, expected ${maxNodeBytes} or less`;
  }
  return undefined;
}

/** Limits concurrent reads. Each finished read starts the next, so a slow one delays no others. */
const maxReads = 500;

export interface LoadOptions extends Moment {
  readonly settings: MarathonSettings;
  readonly log: (line: string) => void;
}

/** Loads the whole state. An unreadable node is logged, and only its own content is lost. */
export async function loadState(store: Store, options: LoadOptions): Promise<MarathonState> {
  const { settings, log } = options;
  const source: LoadSource = { store, log, closed: new Set(), gate: pLimit(maxReads) };
  const [framework, callbacks, apps, versions, groups, instances, deployments] = await Promise.all([
    readOne<{ id: string }>(source, "/framework", { shape: storedFrameworkSchema }),
    readOne<{ urls: string[] }>(source, "/callbacks", { shape: callbacksSchema }),
    readAll<{ version: string }>(source, "/apps", { shape: versionPointerSchema }),
    readNested<AppDefinition>(source, "/versions", {
      shape: storedDefinitionSchema,
      keyOf: ({ id, version }) => keyOf({ kind: "version", id, version, value: undefined }),
    }),
    readAll<GroupRecord>(source, "/groups", {
      shape: storedGroupSchema,
      keyOf: ({ id }) => keyOf({ kind: "group", id, value: undefined }),
    }),
    readNested<StoredInstance>(source, "/instances", {
      shape: storedInstanceSchema,
      keyOf: ({ id }) => keyOf({ kind: "instance", id, value: undefined }),
    }),
    readAll<StoredDeployment>(source, "/deployments", {
      shape: storedDeploymentSchema,
      keyOf: ({ id }) => keyOf({ kind: "deployment", id, value: undefined }),
    }),
  ]);
  const [removed, forgotten, unreleased, reservations, failed, exits, projects, scalings] = await Promise.all(
    [
      readVersions(source, "/removed"),
      readVersions(source, "/forgotten"),
      readAll<{ versions: string[] }>(source, "/unreleased", { shape: unreleasedSchema }),
      readAll<Reservation>(source, "/reservations", {
        shape: storedReservationSchema,
        keyOf: ({ id }) => keyOf({ kind: "reservation", id, value: undefined }),
      }),
      readAll<FailedDeployment>(source, "/failed", {
        shape: failedDeploymentSchema,
        keyOf: ({ id }) => keyOf({ kind: "failed", id, value: undefined }),
      }),
      readNested<InstanceExit>(source, "/exits", {
        shape: storedExitSchema,
        keyOf: ({ id }) => keyOf({ kind: "exit", id, value: undefined }),
      }),
      readAll<ProjectRecord>(source, "/projects", { shape: storedProjectSchema }),
      readAll<{ decisions: ScalingDecision[] }>(source, "/scalings", { shape: scalingsSchema }),
    ],
  );
  const byApp = new Map<AppId, readonly AppDefinition[]>();
  for (const [node, stored] of versions) {
    const id = idOfNode(node);
    const definitions = stored.map((one) => migrateDefinition({ ...one, id }));
    byApp.set(
      id,
      definitions.sort((a, b) => (a.version < b.version ? -1 : 1)),
    );
  }
  // Mark an app as unreadable if its reservations or pre-deploy records are. Without them it could start on an empty
  // volume, or skip its pre-deploy job.
  for (const [id, value] of reservations)
    if (value === undefined) source.closed.add(nodeOf(appOfInstance(id)));
  for (const [node, value] of unreleased) if (value === undefined) source.closed.add(node);
  const base = emptyState(settings);
  const current = currentApps(apps, byApp, source);
  const underway = [...readable(deployments)];
  return {
    ...base,
    frameworkId: framework?.id ?? frameworkOf([...instances.values()].flat(), log),
    ...current,
    failures: invalidAppFailures(current.apps, options),
    callbackUrls: callbacks?.urls ?? [],
    loadedAt: options.monotonic,
    removed,
    forgotten,
    versions: byApp,
    reservations: Map.groupBy(
      [...readable(reservations).values()].sort((a, b) => a.ordinal - b.ordinal),
      ({ appId }) => appId,
    ),
    unreleased: new Map([...readable(unreleased)].map(([node, one]) => [idOfNode(node), one.versions])),
    scalings: new Map([...readable(scalings)].map(([node, one]) => [idOfNode(node), one.decisions])),
    groups: new Map([...readable(groups)].map(([node, group]) => [idOfNode(node), group])),
    projects: new Map([...readable(projects)].map(([node, project]) => [idOfNode(node), project])),
    instances: new Map(
      [...instances].map(([node, list]) => [
        idOfNode(node),
        new Map(list.map((one) => [one.id, { ...one, since: sinceOf(one, options) }])),
      ]),
    ),
    exits: new Map(
      [...exits].map(([node, list]) => [idOfNode(node), new Map(list.map((one) => [one.id, one]))]),
    ),
    deployments: new Map(
      underway.map(([id, one]) => {
        const since = monotonicOf(one.stepStartedAt ?? options.date, options);
        return [id, { ...one, since, pausedAfterMs: one.pausedAfterMs ?? options.monotonic - since }];
      }),
    ),
    deploying: new Map(underway.flatMap(([id, { changes }]) => changes.map(({ app }) => [app, id] as const))),
    failedDeployments: new Map([...readable(failed)].sort(([, a], [, b]) => a.at - b.at)),
    lastVersion: [...byApp.values()]
      .flatMap((list) => list.at(-1)?.version ?? [])
      .concat([...removed.values()])
      .reduce((a, b) => (a > b ? a : b), base.lastVersion),
  };
}

async function readVersions(source: LoadSource, key: string): Promise<ReadonlyMap<AppId, string>> {
  const found = await readAll<{ version: string }>(source, key, { shape: versionPointerSchema });
  return new Map([...readable(found)].map(([node, { version }]) => [idOfNode(node), version]));
}

/**
 * Recovers the framework ID from the stored instances when the /framework node is missing. Throws if no instance has
 * the ID, and the operator must then supply it: under a new ID, the old tasks would keep running beside their
 * replacements.
 */
function frameworkOf(instances: readonly StoredInstance[], log: (line: string) => void): string | undefined {
  if (instances.length === 0) return undefined;
  const id = instances.find(({ frameworkId }) => frameworkId !== undefined)?.frameworkId;
  if (id === undefined)
    throw new Error(
      "the framework ID is missing from the node state/framework under --zk, but tasks still use " +
        "it. Find it with curl http://MASTER:5050/frameworks, then run in ZooKeeper's zkCli.sh: set " +
        '/marathon/state/framework {"id":"THE-ID"} (use create if the node does not exist)',
    );
  log(`recovered the framework ID from stored instances: ${id}`);
  return id;
}

function currentApps(
  pointers: ReadonlyMap<string, { readonly version: string } | undefined>,
  versions: ReadonlyMap<AppId, readonly AppDefinition[]>,
  { log, closed }: LoadSource,
): Pick<MarathonState, "apps" | "unreadable"> {
  const apps = new Map<AppId, AppDefinition>();
  const unreadable = new Set<AppId>();
  for (const [node, pointer] of pointers) {
    const id = idOfNode(node);
    const current = versions.get(id)?.find(({ version }) => version === pointer?.version);
    const hasLostVolume = usesGroupVolumes(current ?? {}) && closed.has(nodeOf(volumeOwnerOf(id)));
    if (current !== undefined && !closed.has(node) && !hasLostVolume) {
      apps.set(id, current);
      continue;
    }
    unreadable.add(id);
    log(
      `app ${id} cannot be read from the store: its instances are unmanaged until it is deployed again or deleted`,
    );
  }
  return { apps, unreadable };
}

/** Returns a failure for each app that no longer passes validation. Such an app keeps running unchanged. */
function invalidAppFailures(
  apps: ReadonlyMap<AppId, AppDefinition>,
  { date, log }: LoadOptions,
): MarathonState["failures"] {
  const invalid = [...apps.values()].flatMap((app) => {
    const [first] = appViolations(app);
    if (first === undefined) return [];
    const why = `${first.path}: ${first.errors.join("; ")}`;
    log(`app ${app.id} no longer passes validation but keeps running: ${why}`);
    return [
      [app.id, appErrorAsFailure(app, `This definition no longer passes validation: ${why}`, date)] as const,
    ];
  });
  return new Map(invalid);
}

function sinceOf(instance: StoredInstance, now: Moment): number {
  const { condition, unreachableSince, startedAt, stagedAt } = instance;
  return monotonicOf((condition === "unreachable" ? unreachableSince : startedAt) ?? stagedAt, now);
}

/**
 * Converts a stored date to a monotonic time. The result is never in the future, whatever the previous leader's clock
 * showed.
 */
const monotonicOf = (began: number, { monotonic, date }: Moment): number =>
  monotonic - Math.max(0, date - began);

interface LoadSource {
  readonly store: Store;
  readonly log: (line: string) => void;
  /** The node names of the apps that have an unreadable record. */
  readonly closed: Set<string>;
  readonly gate: LimitFunction;
}

interface NodeKind<T> {
  readonly shape: z.ZodType;
  /** Returns the key that a value belongs at. A value stored elsewhere could never be updated or deleted. */
  readonly keyOf?: (value: T) => string;
}

async function readNested<T>(
  source: LoadSource,
  key: string,
  kind: NodeKind<T>,
): Promise<ReadonlyMap<string, readonly T[]>> {
  const names = await source.store.list(key);
  const directories = await Promise.all(
    names.map((name) =>
      readAll<T>(source, `${key}/${name}`, kind).catch((error: unknown) => {
        if (!(error instanceof StoreAccessDenied)) throw error;
        source.log(`passed over: ${error.message}`);
        source.closed.add(name);
        return new Map<string, T>();
      }),
    ),
  );
  const whole = directories.map((values) => [...readable(values).values()]);
  return new Map(
    names.flatMap((name, index) => (whole[index]?.length ? [[name, whole[index]] as const] : [])),
  );
}

/** Reads all children of `key`. An undefined value means that the node exists but is unreadable. */
async function readAll<T>(
  source: LoadSource,
  key: string,
  kind: NodeKind<T>,
): Promise<ReadonlyMap<string, T | undefined>> {
  const names = await source.gate(() => source.store.list(key));
  const found = await Promise.all(
    names.map((name) =>
      source.gate(async () => {
        const value = await source.store.get(`${key}/${name}`);
        return value === undefined ? [] : [[name, readNode(source, `${key}/${name}`, value, kind)] as const];
      }),
    ),
  );
  return new Map(found.flat());
}

async function readOne<T>(source: LoadSource, key: string, kind: NodeKind<T>): Promise<T | undefined> {
  const value = await source.store.get(key);
  return value === undefined ? undefined : readNode(source, key, value, kind);
}

function readNode<T>(
  { log }: LoadSource,
  key: string,
  value: StoredValue,
  { shape, keyOf: placeOf }: NodeKind<T>,
): T | undefined {
  try {
    const read = readStored<T>(shape, key, value);
    const place = placeOf?.(read) ?? key;
    if (place !== key) throw new Error(`${key} in the store belongs to ${place}`);
    return read;
  } catch (error) {
    log(`passed over: ${error instanceof Error ? error.message : String(error)}`);
    return undefined;
  }
}

const readable = <T>(found: ReadonlyMap<string, T | undefined>): ReadonlyMap<string, T> =>
  new Map([...found].flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])));

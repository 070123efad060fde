/**
 * Decides which old definitions are kept for rollbacks. ZooKeeper holds them all in memory, so their number and size
 * are limited, and the oldest are dropped first.
 */
import { type AppDefinition, type AppId, isSameSpec, metadataFields, type Version } from "../../model/app.ts";
import { appStepsOf } from "../../model/deployment.ts";
import { prunePendingPreDeploys } from "../deployments/pending-pre-deploy.ts";
import type { Draft } from "../draft.ts";
import { deploymentOf } from "../instances/target.ts";
import { releasedVersionsOf } from "../projects/releases.ts";
import { instancesOf, type MarathonState } from "../state.ts";

/** The size limit for the version histories of all existing apps together. Each app gets an equal share. */
const maxBytesOfApps = 16 * 1024 * 1024;
const maxBytesOfApp = 8 * 1024 * 1024;
const maxRemovedApps = 100;
const maxRemovedBytes = 16 * 1024 * 1024;
/** Limits the records of deleted apps whose definitions were all dropped. Such a record shows only that the app existed. */
const maxForgottenApps = 5_000;

const sizes = new WeakMap<AppDefinition, number>();
function bytesOf(definition: AppDefinition): number {
  const known = sizes.get(definition);
  if (known !== undefined) return known;
  const bytes = Buffer.byteLength(JSON.stringify(definition));
  sizes.set(definition, bytes);
  return bytes;
}
const bytesOfAll = (all: readonly AppDefinition[]): number => all.reduce((sum, one) => sum + bytesOf(one), 0);

/**
 * Adds the newest definition and drops the oldest. Those that instances, deployments or a project's releases still use
 * are kept regardless of size.
 */
export function addToVersionHistory(
  draft: Draft,
  id: AppId,
  newest: AppDefinition,
  alsoNeeded?: Version,
): void {
  draft.writes.push({ kind: "version", id, version: newest.version, value: newest });
  const all = [...(draft.state.versions.get(id) ?? []), newest];
  const maxBytes = Math.min(maxBytesOfApp, maxBytesOfApps / draft.state.apps.size);
  const surplus = surplusOf(all, draft.state.settings.maxVersions, maxBytes);
  const needed =
    surplus === 0
      ? new Set()
      : new Set([
          ...versionsInUse(draft.state, id),
          ...releasedVersionsOf(draft.state, id),
          rollbackVersionIn(all, newest, surplus),
          alsoNeeded,
        ]);
  const dropped = new Set(all.slice(0, surplus).filter(({ version }) => !needed.has(version)));
  forget(draft, id, [...dropped]);
  draft.set(
    "versions",
    id,
    all.filter((definition) => !dropped.has(definition)),
  );
  prunePendingPreDeploys(draft, id);
}

/**
 * Returns the last working version that differs from the newest in more than its instance count. It is kept as a
 * rollback target, so that an autoscaler's many versions do not push it out of the history. Undefined if only the
 * newest version fits.
 */
function rollbackVersionIn(
  all: readonly AppDefinition[],
  newest: AppDefinition,
  surplus: number,
): Version | undefined {
  const failed = new Set(all.map(({ givenUp }) => givenUp));
  const matchesNewest = (one: AppDefinition): boolean =>
    isSameSpec(one, newest, (key) => key === "instances" || metadataFields.includes(key));
  const staying = all.slice(surplus);
  if (staying.length < 2 || !staying.every((one) => matchesNewest(one) || failed.has(one.version)))
    return undefined;
  return all.findLast((one) => !failed.has(one.version) && !matchesNewest(one))?.version;
}

/** Returns how many of the oldest versions exceed the limits. The newest is always kept. */
function surplusOf(all: readonly AppDefinition[], maxVersions: number, maxBytes: number): number {
  let surplus = Math.max(0, all.length - Math.max(1, maxVersions));
  let bytes = bytesOfAll(all.slice(surplus));
  for (; bytes > maxBytes && surplus < all.length - 1; surplus += 1)
    bytes -= bytesOf(all[surplus] as AppDefinition);
  return surplus;
}

function versionsInUse(state: MarathonState, id: AppId): ReadonlySet<Version | undefined> {
  const needed = new Set<Version | undefined>();
  for (const { version } of instancesOf(state, id).values()) needed.add(version);
  const deployment = deploymentOf(state, id);
  const change = deployment && appStepsOf(deployment, id)?.change;
  if (change !== undefined)
    needed.add(change.from).add(change.to).add(change.worked).add(change.runsAs?.version);
  return needed.add(deployment?.canaries?.[id]?.stableVersion);
}

/** Deletes the definitions in `all`, which is sorted oldest first. */
function forget(draft: Draft, id: AppId, all: readonly AppDefinition[]): void {
  for (const { version } of all) draft.writes.push({ kind: "version", id, version, value: undefined });
  const last = all.at(-1)?.version;
  if (last !== undefined) putForgotten(draft, id, last);
}

/**
 * Drops the oldest deleted apps beyond the limits. `isGone` is true for an app that neither exists nor is in a
 * deployment.
 */
export function forgetRemovedApps(draft: Draft, isGone: (app: AppId) => boolean): void {
  const { removed, versions } = draft.state;
  const definitionsOf = (app: AppId): readonly AppDefinition[] => versions.get(app) ?? [];
  let count = removed.size;
  let bytes = [...removed.keys()].reduce((sum, app) => sum + bytesOfAll(definitionsOf(app)), 0);
  if (count <= maxRemovedApps && bytes <= maxRemovedBytes) return;
  for (const app of oldestFirst(removed)) {
    if (count <= maxRemovedApps && bytes <= maxRemovedBytes) break;
    count -= 1;
    bytes -= bytesOfAll(definitionsOf(app));
    if (!isGone(app)) continue;
    forget(draft, app, definitionsOf(app));
    draft.set("versions", app, undefined);
    prunePendingPreDeploys(draft, app);
    setAppDeletionVersion(draft, app, undefined);
  }
  const { forgotten, versions: kept } = draft.state;
  const traces = oldestFirst(forgotten).filter((app) => isGone(app) && !kept.has(app));
  for (const app of traces.slice(0, Math.max(0, traces.length - maxForgottenApps)))
    putForgotten(draft, app, undefined);
}

/** Drops all that is stored about a deleted app, so that no rollback can restore it. */
export function eraseVersionHistory(draft: Draft, app: AppId): void {
  forget(draft, app, draft.state.versions.get(app) ?? []);
  draft.set("versions", app, undefined);
  prunePendingPreDeploys(draft, app);
  setAppDeletionVersion(draft, app, undefined);
  putForgotten(draft, app, undefined);
}

const oldestFirst = (apps: ReadonlyMap<AppId, Version>): readonly AppId[] =>
  [...apps].sort(([, a], [, b]) => (a < b ? -1 : 1)).map(([app]) => app);

export function setAppDeletionVersion(draft: Draft, id: AppId, version: Version | undefined): void {
  draft.set("removed", id, version);
  draft.writes.push({ kind: "removed", id, version });
}

function putForgotten(draft: Draft, id: AppId, version: Version | undefined): void {
  draft.set("forgotten", id, version);
  draft.writes.push({ kind: "forgotten", id, version });
}

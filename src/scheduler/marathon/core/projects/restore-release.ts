/** Rolls a Compose project back, in one deployment. */
import { isComposeService } from "../../../compose-service-label.ts";
import { isBuiltImage } from "../../../image-store.ts";
import { apiError } from "../../model/api-error.ts";
import type { AppDefinition, AppId, Version } from "../../model/app.ts";
import type { Release } from "../../model/compose-project.ts";
import { parentOf } from "../../model/path-id.ts";
import { applyAppsAndGroupsChange, planDryRun } from "../changes/apply-root-change.ts";
import type { WantedApp } from "../changes/root-change.ts";
import type { Command, CommandResult } from "../command.ts";
import { baseDefinitionOf } from "../deployments/preserved-apps.ts";
import type { Draft } from "../draft.ts";
import { awaitsCompletion, completedCountOf } from "../instances/exits.ts";
import { definitionOf, type MarathonState } from "../state.ts";
import {
  appsOfProject,
  hasSucceeded,
  isDeploying,
  isSameService,
  openChangesOf,
  recordRelease,
  releasedVersionsOf,
  releasesOf,
} from "./releases.ts";

type RestoreCommand = Extract<Command, { kind: "restoreRelease" }>;

export interface Restoration {
  readonly target: Release;
  /** Set if the request named no release. */
  readonly undone?: Release;
  /** The definitions to deploy. An undefined value deletes the app. */
  readonly apps: ReadonlyMap<AppId, AppDefinition | undefined>;
}

export const unknownProject = (id: AppId): Error => apiError(404, `${id} is not a Compose project`);

export const unrestorable = ({ id }: Release, reason: string): Error =>
  apiError(422, `Release ${id} cannot be restored: ${reason}`);

/** Decides what a rollback deploys. Throws ApiError if there is nothing to restore, or if parts of it are gone. */
export function planRestoration(
  state: MarathonState,
  { id, to }: Pick<RestoreCommand, "id" | "to">,
): Restoration {
  const releases = releasesOf(state, id);
  const latest = releases.at(-1);
  if (latest === undefined) throw unknownProject(id);
  const undone = to === undefined ? releaseToUndo(state, releases) : undefined;
  const target =
    to === undefined ? undone && releaseBefore(releases, undone) : releases.find((one) => one.id === to);
  if (target === undefined)
    throw to === undefined
      ? apiError(422, noEarlierRelease(id))
      : apiError(404, `${id} has no release ${to}. To list them: provision app releases ${id}`);
  if (!hasSucceeded(target))
    throw unrestorable(target, isDeploying(state, target) ? "it is still being deployed" : "it failed");
  const versions = new Map<AppId, Version | undefined>(
    undone?.changes.map(({ appId, before }) => [appId, before]) ?? [
      ...appsOfProject(state, id)
        .filter(isComposeService)
        .map((app) => [app.id, undefined] as const),
      ...Object.entries(target.apps).map(([appId, { version }]) => [appId, version] as const),
    ],
  );
  // The rollback replaces this deployment, so it must also settle the services that were only being restarted.
  for (const { app, from } of state.deployments.get(latest.deploymentId ?? "")?.changes ?? [])
    if (!versions.has(app)) versions.set(app, from);
  const left = undone ?? (openChangesOf(state, latest).length > 0 ? latest : releases.findLast(hasSucceeded));
  const apps = new Map(
    [...versions].map(([appId, version]) => [
      appId,
      version === undefined ? undefined : restoredApp(state, { appId, version }, { target, left }),
    ]),
  );
  return { target, undone, apps };
}

const noEarlierRelease = (id: AppId): string =>
  `${id} has no earlier release on record. Deploy the earlier files, or roll back single services: provision app rollback ${id}/SERVICE`;

/** Skips rollbacks and what they undid, so that a second rollback goes further back instead of to the bad release. */
function releaseToUndo(state: MarathonState, releases: readonly Release[]): Release | undefined {
  const latest = releases.at(-1);
  if (latest?.undoes !== undefined && !hasSucceeded(latest))
    return releases.find(({ id }) => id === latest.undoes);
  if (latest !== undefined && (isDeploying(state, latest) || openChangesOf(state, latest).length > 0))
    return latest;
  return standingReleases(releases).at(-1);
}

function standingReleases(releases: readonly Release[]): readonly Release[] {
  const succeeded = releases.filter(hasSucceeded);
  return succeeded.filter(
    ({ id, undoes }) => undoes === undefined && !succeeded.some((one) => one.undoes === id),
  );
}

const releaseBefore = (releases: readonly Release[], { id }: Release): Release | undefined =>
  standingReleases(releases).findLast((one) => one.id < id);

/** `left` is the release that the project leaves. A count that differs from its count was set by hand, and stays. */
function restoredApp(
  state: MarathonState,
  { appId, version }: { readonly appId: AppId; readonly version: Version },
  { target, left }: { readonly target: Release; readonly left: Release | undefined },
): AppDefinition {
  const then = definitionOf(state, appId, version);
  if (then === undefined) throw unrestorable(target, `its definition of ${appId} is no longer stored`);
  const image = then.container?.docker?.image;
  if (image !== undefined && isBuiltImage(image) && !keptImagesOf(state, appId).includes(image))
    throw unrestorable(target, `the registry no longer keeps its image of ${appId} (registry_kept_images)`);
  const count = target.apps[appId]?.instances ?? then.instances;
  const current = baseDefinitionOf(state, appId);
  if (current === undefined) return { ...then, instances: count };
  const isScaled = current.instances !== left?.apps[appId]?.instances && !isSuspended(state, current);
  return {
    ...(isSameService(then, current) ? current : then),
    instances: isScaled ? current.instances : count,
  };
}

/** True if a failed deployment, rather than a user, has stopped the app. */
function isSuspended({ failedDeployments, versions }: MarathonState, { id }: AppDefinition): boolean {
  const previous = versions.get(id)?.at(-2)?.version;
  return [...failedDeployments.values()].some(
    ({ app, remedy, version }) => app === id && remedy === "suspend" && version === previous,
  );
}

/** Returns the service's built images that the registry is asked to keep for rollbacks, newest first. */
export function keptImagesOf(state: MarathonState, id: AppId): readonly string[] {
  const released = releasedVersionsOf(state, id, hasSucceeded).map((one) => definitionOf(state, id, one));
  const images = [state.apps.get(id), ...released]
    .flatMap((app) => app?.container?.docker?.image ?? [])
    .filter(isBuiltImage);
  return [...new Set(images)].slice(0, state.projects.get(parentOf(id))?.keptImages);
}

export function restoreRelease(draft: Draft, command: RestoreCommand): CommandResult {
  const { id, force, allowsWriters, user } = command;
  const { target, undone, apps: definitions } = planRestoration(draft.state, command);
  const apps = new Map<AppId, WantedApp | undefined>();
  for (const [appId, spec] of definitions) {
    apps.set(appId, spec && { spec, configVersion: spec.lastConfigChangeAt, isDescribed: true });
    draft.warnings.push(...oneShotWarnings(draft.state, appId, spec));
  }
  if (command.dryRun) return planDryRun(draft, { apps, force });
  const started = applyAppsAndGroupsChange(draft, { apps, force, allowsWriters });
  const { variables } = target;
  recordRelease(draft, id, { ...started, user, variables, restores: target.id, undoes: undone?.id }, target);
  // A deploy that was already building must not silently bring the bad release back.
  for (const appId of apps.keys()) draft.set("deployStarts", appId, draft.monotonic);
  return started;
}

function oneShotWarnings(
  state: MarathonState,
  id: AppId,
  next: AppDefinition | undefined,
): readonly string[] {
  const current = state.apps.get(id);
  const hasRun = current?.runToCompletion && completedCountOf(state, current) > 0;
  return [
    ...(hasRun && !isSameService(current, next)
      ? [`${id} has already run, and a rollback does not undo its work, such as a database migration`]
      : []),
    ...(next !== undefined && awaitsCompletion(state, next)
      ? [`the earlier version of ${id} runs again`]
      : []),
  ];
}

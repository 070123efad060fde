/** Records the releases of Compose projects. A release names versions in its apps' histories, and copies no definition. */
import { isComposeService } from "../../../compose-service-label.ts";
import {
  type AppDefinition,
  type AppId,
  type AppSpec,
  isSameSpec,
  metadataFields,
  type Version,
} from "../../model/app.ts";
import { emptyProjectRecord, type Release, type ReleasedChange } from "../../model/compose-project.ts";
import { parentOf } from "../../model/path-id.ts";
import type { Draft } from "../draft.ts";
import { definitionOf, type MarathonState } from "../state.ts";

const maxReleases = 20;
/** The releases share one store node of at most 1 MB with the rest of the project's record. */
const maxReleasesChars = 256 * 1024;

export const appsOfProject = ({ apps }: MarathonState, group: AppId): readonly AppDefinition[] =>
  [...apps.values()].filter(({ id }) => parentOf(id) === group);

/**
 * Returns the project's releases, oldest first. Empty if the group has no Compose service. If Provision 0.3.0 deployed
 * the project, its present state counts as the first release.
 */
export function releasesOf(state: MarathonState, group: AppId): readonly Release[] {
  const services = appsOfProject(state, group).filter(isComposeService);
  if (services.length === 0) return [];
  const first: Release = {
    id: 1,
    version: services.map((app) => app.lastConfigChangeAt).reduce((a, b) => (a > b ? a : b)),
    apps: releasedApps(services),
    changes: services.map(({ id }) => ({ appId: id })),
  };
  return state.projects.get(group)?.releases ?? [first];
}

const releasedApps = (apps: readonly AppDefinition[], counts?: Release["apps"]): Release["apps"] =>
  Object.fromEntries(
    apps.map(({ id, version, instances }) => [
      id,
      { version, instances: counts?.[id]?.instances ?? instances },
    ]),
  );

export const hasSucceeded = ({ deploymentId }: Release): boolean => deploymentId === undefined;

export const isDeploying = ({ deployments }: MarathonState, { deploymentId = "" }: Release): boolean =>
  deployments.has(deploymentId);

/** Ignores the instance count. Undefined stands for an app that does not exist. */
export const isSameService = (a: AppSpec | undefined, b: AppSpec | undefined): boolean =>
  a === undefined || b === undefined
    ? a === b
    : isSameSpec(a, b, (key) => key === "instances" || metadataFields.includes(key));

/** Returns the changes of an unfinished or failed release that have not been rolled back. */
export function openChangesOf(state: MarathonState, release: Release | undefined): readonly ReleasedChange[] {
  if (release === undefined || hasSucceeded(release)) return [];
  return release.changes.filter(({ appId, before }) => {
    const [current, left] = [state.apps.get(appId), definitionOf(state, appId, release.apps[appId]?.version)];
    if (!isSameService(current, left)) return false;
    const onlyScales = isSameService(left, definitionOf(state, appId, before));
    return !onlyScales || current?.instances === left?.instances;
  });
}

/** Returns the release that the services run or are changing to, or else the failed first one. */
export function standingReleaseOf(state: MarathonState, group: AppId): Release | undefined {
  const releases = releasesOf(state, group);
  const last = releases.at(-1);
  const isInEffect =
    last !== undefined && (isDeploying(state, last) || openChangesOf(state, last).length > 0);
  return isInEffect ? last : (releases.findLast(hasSucceeded) ?? last);
}

type NewRelease = Omit<Release, "apps" | "changes" | "id">;

/**
 * Records the change that `draft` has just made to the project. If no service changes, it only stores the variables.
 * `source` is the release whose files it deploys again, and so has the declared instance counts.
 */
export function recordRelease(draft: Draft, group: AppId, given: NewRelease, source?: Release): void {
  const release = source === undefined ? given : { ...given, commit: source.commit, isDirty: source.isDirty };
  const { initial, state } = draft;
  const earlier = releasesOf(initial, group);
  const apps = releasedApps(appsOfProject(state, group).filter(isComposeService), source?.apps);
  const last = earlier.at(-1);
  // A deploy takes over what a failed one left, so that its rollback returns to what worked.
  const isTakeover = release.restores === undefined && last?.undoes === undefined;
  const open = isTakeover ? openChangesOf(initial, last) : [];
  const counts = earlier.findLast(hasSucceeded)?.apps;
  const ids = new Set([
    ...appsOfProject(initial, group).map(({ id }) => id),
    ...Object.keys(apps),
    ...open.map(({ appId }) => appId),
  ]);
  const changes = [...ids].sort().flatMap((appId): ReleasedChange[] => {
    const change = open.find((one) => one.appId === appId) ?? {
      appId,
      before: initial.apps.get(appId)?.version,
    };
    const isSame = isSameService(definitionOf(initial, appId, change.before), state.apps.get(appId));
    const [had, has] = [counts?.[appId]?.instances, apps[appId]?.instances];
    const isAutoscaled = state.apps.get(appId)?.autoscale !== undefined && had !== 0 && has !== 0;
    return isSame && (had === undefined || has === undefined || had === has || isAutoscaled) ? [] : [change];
  });
  const { variables, changedVariables, restores, undoes } = release;
  const standing = standingReleaseOf(initial, group);
  const hasSameVariables = variables === standing?.variables;
  const isNew =
    changes.length > 0 || undoes !== undefined || (!hasSameVariables && (changedVariables ?? restores));
  if (!isNew && hasSameVariables) return;
  const record = state.projects.get(group) ?? emptyProjectRecord;
  const id = ((record.releases ?? earlier).at(-1)?.id ?? 0) + 1;
  const releases = isNew
    ? [...earlier, { ...release, id, apps, changes }].slice(-maxReleases)
    : earlier.map((one) => (one.id === standing?.id ? { ...one, variables } : one));
  while (JSON.stringify(releases).length > maxReleasesChars) releases.shift();
  draft.putProject(group, {
    ...record,
    format: 2,
    variables: undefined,
    releases: releases.length === 0 ? undefined : releases,
  });
}

/** Marks the releases whose deployments have succeeded in this decision. */
export function completeReleases(draft: Draft): void {
  for (const { eventType, id } of draft.events) {
    if (eventType !== "deployment_success") continue;
    for (const [group, record] of draft.state.projects) {
      const { releases = [] } = record;
      if (!releases.some(({ deploymentId }) => deploymentId === id)) continue;
      const complete = (one: Release): Release =>
        one.deploymentId === id ? { ...one, deploymentId: undefined } : one;
      draft.putProject(group, { ...record, releases: releases.map(complete) });
    }
  }
}

/** Returns the versions of an app that its project's releases replaced or deployed, newest first. */
export function releasedVersionsOf(
  { projects }: MarathonState,
  id: AppId,
  isIncluded: (release: Release) => boolean = () => true,
): readonly Version[] {
  return (projects.get(parentOf(id))?.releases ?? [])
    .flatMap((release) => [
      release.changes.find(({ appId }) => appId === id)?.before,
      isIncluded(release) ? release.apps[id]?.version : undefined,
    ])
    .filter((version) => version !== undefined)
    .reverse();
}

/** Applies every change to apps and groups: stores the definitions and their versions, and creates the deployment. */

import { compact } from "../../../../base/data/compact.ts";
import { AppLockedError, invalidObject, tooManyDeployments } from "../../model/api-error.ts";
import {
  type AppDefinition,
  type AppId,
  type AppSpec,
  isDefinitionUnchanged,
  isSameSpec,
  needsRestart,
  portsOf,
  type Version,
} from "../../model/app.ts";
import {
  appStepsOf,
  type Deployment,
  type DeploymentChange,
  hasReachedApp,
  versionBeforeStep,
} from "../../model/deployment.ts";
import { isMeantToRun } from "../../model/instance.ts";
import { ancestorsOf, commonIdPrefix, isWithin } from "../../model/path-id.ts";
import { cyclicDependenciesMessage, violation } from "../../model/validate/violation.ts";
import { resetAutoscaling } from "../autoscale/handle-load.ts";
import { withAutoscaledCounts, withPlacedCounts } from "../autoscale/keep-counts.ts";
import type { CommandResult } from "../command.ts";
import { recordCancellation, staysBlocked } from "../deployments/blocked-dependents.ts";
import { unpromotedCanary } from "../deployments/canary.ts";
import {
  type AppsAndGroups,
  awaitedDependencies,
  checkDependencyCount,
  danglingDependencyWarnings,
  hasCycle,
} from "../deployments/dependencies.ts";
import { deploymentInfoJson, stepJson } from "../deployments/deployment-json.ts";
import {
  type AppChange,
  cancelDeployment,
  finishDeployment,
  initialStepTiming,
  planSteps,
} from "../deployments/deployments.ts";
import { type IncompleteRelease, incompleteReleasesOf } from "../deployments/incomplete-releases.ts";
import { recordPendingPreDeploy, wouldRunPreDeploy } from "../deployments/pending-pre-deploy.ts";
import {
  initialCanaries,
  type ReplacedCanaries,
  replacedCanaries,
  withCanary,
} from "../deployments/plan-canary.ts";
import { preservedApps } from "../deployments/preserved-apps.ts";
import type { Draft } from "../draft.ts";
import { launchableAt, neverWorked, resetBackoff } from "../instances/backoff.ts";
import { remapCheckResults } from "../instances/changed-checks.ts";
import { awaitsCompletion } from "../instances/exits.ts";
import { deploymentOf } from "../instances/target.ts";
import { checkPreviewApps } from "../previews/check-previews.ts";
import { type GroupSpec, instancesOf, isAppUnreadable, type MarathonState } from "../state.ts";
import { checkGroupVolumeHosts, checkVolumeChange } from "../volumes/change-volumes.ts";
import { collidingGroups, groupsRemovedBy, putGroups, type WantedGroups } from "./change-groups.ts";
import { checkAddresses } from "./check-addresses.ts";
import { checkDatabaseApps } from "./check-databases.ts";
import { checkWriters } from "./check-writers.ts";
import { prematureVhostSwitchError } from "./early-handover.ts";
import { planApps } from "./plan-text.ts";
import { restartedConfigOf, reusableConfigVersion } from "./reusable-config.ts";
import type { AppsAndGroupsChange, WantedApp } from "./root-change.ts";
import {
  deploymentsContinuedByScale,
  isScalingField,
  rescaleRunningDeployment,
} from "./scale-during-deployment.ts";
import { ServicePorts } from "./service-ports.ts";
import { addToVersionHistory, setAppDeletionVersion } from "./version-history.ts";
import { claimVips } from "./vip-claims.ts";

export interface DeploymentRef {
  readonly deploymentId: string;
  readonly version: Version;
}

export function applyAppsAndGroupsChange(draft: Draft, given: AppsAndGroupsChange): DeploymentRef {
  const { force, allowsWriters = force, reverts } = given;
  const requested = reverts === undefined ? { ...given, apps: withPlacedCounts(draft, given.apps) } : given;
  if (reverts === undefined) checkPreviewApps(draft.state, requested.apps, false);
  if (reverts === undefined) checkAddresses(draft.state, requested.apps);
  checkDatabaseApps(draft, requested.apps, reverts !== undefined);
  checkWriters(draft, requested.apps, allowsWriters || reverts !== undefined);
  const rest = new Map(requested.apps);
  let scaled: DeploymentRef | undefined;
  for (const [release, instanceCounts] of deploymentsContinuedByScale(draft.state, requested)) {
    const version = draft.nextVersion();
    const { deployment, apps } = rescaleRunningDeployment(draft.state, release, instanceCounts, version);
    for (const to of apps) applyChange(draft, { id: to.id, from: draft.state.apps.get(to.id), to }, version);
    draft.putDeployment(deployment);
    for (const id of instanceCounts.keys()) rest.delete(id);
    draft.warnings.push(`deployment ${release.id} continues with the new instance count`);
    scaled = { deploymentId: release.id, version };
  }
  if (scaled === undefined) return deploy(draft, requested);
  return rest.size === 0 ? scaled : deploy(draft, { ...requested, apps: rest });
}

function deploy(draft: Draft, requested: AppsAndGroupsChange): DeploymentRef {
  const change = withPreservedApps(draft, requested);
  const isSingleApp = requested.apps.size === 1 && change.reverts === undefined;
  const unfinished = incompleteReleasesOf(draft.state, change.apps.keys(), draft.monotonic);
  const waiting = stillWaiting(draft.state, change);
  const gone = removedBy(draft.state, change);
  const replaced = replacedCanaries(draft.state, change.apps);
  unlock(draft, change, isSingleApp);
  if (draft.state.deployments.size >= draft.state.settings.maxRunningDeployments) {
    throw tooManyDeployments(draft.state.settings.maxRunningDeployments);
  }
  const version = draft.nextVersion();
  const ports = ServicePorts.of(draft.state);
  const changes = changesOf(draft, change, {
    version,
    ports,
    unfinished,
    replaced,
    isBack: change.reverts !== undefined,
  });
  const groups: WantedGroups = new Map([...collidingGroups(draft.state, changes), ...(change.groups ?? [])]);
  const removed = groupsRemovedBy(draft.state, groups);
  putGroups(draft, groups, version);
  for (const one of changes) applyChange(draft, one, version, change.apps.get(one.id)?.pullsImage);
  ports.keepFor(
    draft.state,
    changes.flatMap(({ from, to }) => (to === undefined ? (from ?? []) : [])),
  );
  for (const { id, from, to } of changes)
    for (const port of to === undefined ? [] : ports.newlyShared(to, from))
      draft.warnings.push(
        `${id} shares service port ${port} with another app: HAProxy routes it to only one of them`,
      );
  const added = [...changes.flatMap(({ id, from }) => (from === undefined ? [id] : [])), ...groups.keys()];
  if (added.length > 0) checkIdCollisions(draft.state, commonIdPrefix(added));
  checkDependencies(draft.state, changes, change.groups);
  draft.warnings.push(...danglingDependencyWarnings(changes, draft.state.apps));
  const toDo = changes.filter(
    (one) =>
      change.apps.get(one.id)?.isAtRest !== true &&
      !(isSingleApp && staysBlocked(draft.state, one, draft.monotonic)),
  );
  const isDeliberate = change.force || change.reverts !== undefined;
  const early = isDeliberate ? undefined : prematureVhostSwitchError(draft, draft.state, change.apps, toDo);
  if (early !== undefined) throw invalidObject([violation("/instances", early)]);
  // Reset the launch backoff on a retry. Otherwise the deadline could pass without a single launch, and the deployment
  // would report an old failure.
  if (change.reverts === undefined) for (const { id } of toDo.filter(isRetry)) resetBackoff(draft, id);
  const deployment = { ...newDeployment(draft, change, toDo, { version, waiting, gone }), ...removed };
  draft.tell("deployment_info", {
    ...deploymentInfoJson(draft.state, deployment),
    currentStep: stepJson(deployment.steps[0] ?? []),
  });
  if (deployment.steps.length > 0) draft.putDeployment(deployment);
  // Finish at once if there are no steps, so that clients waiting for the result still get the event.
  else finishDeployment(draft, deployment, [...(change.groups?.keys() ?? []), ...change.apps.keys()]);
  return { deploymentId: deployment.id, version };
}

const isRetry = ({ from, unfinished, hasLeftovers }: AppChange): boolean =>
  unfinished !== undefined || hasLeftovers === true || from?.instances === 0;

/** Throws ApiError for too many dependencies or a cycle. `after` is the state with the changes applied. */
function checkDependencies(
  after: AppsAndGroups,
  changes: readonly AppChange[],
  groups: AppsAndGroupsChange["groups"],
): void {
  const checked = [...changes, ...membersOf(after, groups)];
  checkDependencyCount(checked, after.groups);
  if (hasCycle(after, checked)) throw invalidObject([violation("/", cyclicDependenciesMessage)]);
}

/**
 * Returns the apps within those changed groups that declare dependencies. The apps inherit their group's dependencies,
 * so they need checking even if they are unchanged.
 */
function membersOf(
  { apps }: Pick<MarathonState, "apps">,
  groups: AppsAndGroupsChange["groups"] = new Map(),
): readonly { readonly to: AppDefinition }[] {
  const withDependencies = [...groups].flatMap(([id, group]) =>
    (group?.dependencies.length ?? 0) > 0 ? [id] : [],
  );
  if (withDependencies.length === 0) return [];
  return [...apps.values()]
    .filter(({ id }) => withDependencies.some((group) => isWithin(id, group)))
    .map((to) => ({ to }));
}

/** Returns the steps of a change and a description for each app, without applying it. */
export function planDryRun(
  draft: Draft,
  given: Pick<AppsAndGroupsChange, "apps" | "groups" | "force">,
): Pick<CommandResult, "steps" | "plan"> {
  const change = { ...given, apps: withAutoscaledCounts(draft, given.apps) };
  checkPreviewApps(draft.state, change.apps, true);
  checkAddresses(draft.state, change.apps);
  checkDatabaseApps(draft, change.apps, false);
  checkWriters(draft, change.apps, change.force);
  const groups = new Map<AppId, GroupSpec>(draft.state.groups);
  for (const [id, group] of change.groups ?? []) {
    if (group === undefined) groups.delete(id);
    else groups.set(id, group);
  }
  const changes = changesOf(draft, change, {
    version: draft.nextVersion(),
    ports: ServicePorts.of(draft.state),
    unfinished: incompleteReleasesOf(draft.state, change.apps.keys(), draft.monotonic),
    replaced: replacedCanaries(draft.state, change.apps),
  });
  const apps = new Map(draft.state.apps);
  for (const { id, to } of changes) {
    if (to === undefined) apps.delete(id);
    else apps.set(id, to);
  }
  // Check ID collisions without the groups. A group with apps is detected through their IDs, and an empty group would
  // be removed.
  const added = changes.flatMap(({ id, from }) => (from === undefined ? [id] : []));
  if (added.length > 0) checkIdCollisions({ apps, groups: new Map() }, commonIdPrefix(added));
  checkDependencies({ apps, groups }, changes, change.groups);
  draft.warnings.push(...danglingDependencyWarnings(changes, apps));
  // An early blue-green switch is only a warning in a dry run, because the new app may be serving by the time the real
  // change is sent.
  const early = prematureVhostSwitchError(draft, { apps, groups }, change.apps, changes);
  if (early !== undefined) draft.warnings.push(`this change would be rejected now: ${early}`);
  // An app that is only scaled during a running deployment needs no step of its own, because that deployment continues.
  const releases = [...deploymentsContinuedByScale(draft.state, { ...change, force: true }).values()];
  const own = changes.filter(({ id }) => !releases.some((instanceCounts) => instanceCounts.has(id)));
  const planned = changes.map((one) => ({
    ...one,
    ...(one.stable !== undefined && !own.includes(one) && { stable: undefined, hasLeftovers: false }),
    runsPreDeploy: wouldRunPreDeploy(draft.state, one.from, one.to),
    hasCompleted:
      one.to?.runToCompletion === true && one.to.instances > 0 && !awaitsCompletion(draft.state, one.to),
  }));
  return {
    steps: planSteps(own, groups),
    plan: planApps(planned, change.apps.keys(), awaitedDependencies(own, groups)),
  };
}

/** The context shared by all apps of one change. */
interface ChangeContext {
  readonly version: Version;
  readonly ports: ServicePorts;
  readonly unfinished: ReadonlyMap<AppId, IncompleteRelease>;
  readonly replaced: ReplacedCanaries;
  /** True if the change reverts a deployment. */
  readonly isBack?: boolean;
  readonly ignoredVips?: AppDefinition["ignoredVips"];
}

function changesOf(
  draft: Draft,
  { apps }: Pick<AppsAndGroupsChange, "apps">,
  context: ChangeContext,
): readonly AppChange[] {
  const vips = claimVips(draft, apps);
  const changes = [...apps].flatMap(([id, wanted]) =>
    changeOf(draft, id, wanted, { ...context, ignoredVips: vips.get(id) }).map((change) =>
      context.isBack ? change : withCanary(draft, change, { wanted, replaced: context.replaced.get(id) }),
    ),
  );
  if (!context.isBack) checkGroupVolumeHosts(draft.state, changes);
  return changes;
}

/**
 * Throws ApiError if an ID names both an app and a group. Only IDs with the prefix `start`, which all new IDs share,
 * need checking.
 */
function checkIdCollisions({ apps, groups }: Pick<MarathonState, "apps" | "groups">, start: string): void {
  const near = [...apps.keys(), ...groups.keys()].filter((id) => id.startsWith(start));
  const clash =
    near.find((id) => apps.has(id) && groups.has(id)) ?? near.flatMap(ancestorsOf).find((id) => apps.has(id));
  if (clash === undefined) return;
  throw invalidObject([
    violation("/id", `Groups and Applications may not have the same identifier: ${clash}`),
  ]);
}

function newDeployment(
  draft: Draft,
  change: AppsAndGroupsChange,
  changes: readonly AppChange[],
  {
    version,
    waiting,
    gone,
  }: { readonly version: Version; readonly waiting: WaitingAppVersions; readonly gone: RemovedApps },
): Deployment {
  const own = changes.map(({ id, from, to, unfinished }): DeploymentChange => {
    const worked = unfinished?.worked ?? gone.get(id);
    return {
      app: id,
      from: from?.version,
      to: to?.version,
      worked,
      ...waiting.get(id),
      ...(change.apps.get(id)?.pullsImage && { pullsImage: true }),
    };
  });
  const named = new Set(own.map(({ app }) => app));
  const inherited = [...gone].flatMap(([app, worked]) => (named.has(app) ? [] : [{ app, worked }]));
  return {
    id: draft.uuid(),
    version,
    changes: own.length === 0 ? own : [...own, ...inherited],
    steps: planSteps(changes, draft.state.groups),
    currentStep: 0,
    ...initialStepTiming(draft),
    toKill: change.toKill,
    reverts: change.reverts?.id,
    ...initialCanaries(changes),
  };
}

type RemovedApps = ReadonlyMap<AppId, Version>;

/**
 * Returns the apps that the superseded deployments removed, with their last working versions. Reverting the new
 * deployment restores them too.
 */
function removedBy(state: MarathonState, change: AppsAndGroupsChange): RemovedApps {
  const found = new Map<AppId, Version>();
  if (change.reverts !== undefined) return found;
  for (const { changes, reverts } of blockingDeployments(state, change)) {
    // Skip rollbacks, and deployments that only delete apps. Such a deletion is final, because it was not part of a
    // change that could fail.
    if (reverts !== undefined || changes.every(({ to }) => to === undefined)) continue;
    for (const { app, from, to, worked = from } of changes)
      if (to === undefined && worked !== undefined) found.set(app, worked);
  }
  return found;
}

type VersionBeforeStep = Pick<DeploymentChange, "runsAs" | "scaledTo" | "dropsCanaries">;
type WaitingAppVersions = ReadonlyMap<AppId, VersionBeforeStep>;

/**
 * Returns the version to keep running for each app whose step has not started in the superseded deployment. Canceling
 * that deployment must not apply the app's planned change.
 */
function stillWaiting(state: MarathonState, { apps, reverts }: AppsAndGroupsChange): WaitingAppVersions {
  const found = new Map<AppId, VersionBeforeStep>();
  for (const id of apps.keys()) {
    const ending = reverts ?? deploymentOf(state, id);
    const stable = unpromotedCanary(state, id, ending)?.stable;
    const change =
      ending && (stable !== undefined || !hasReachedApp(ending, id))
        ? appStepsOf(ending, id)?.change
        : undefined;
    if (change === undefined) continue;
    const { scaledTo } = change;
    found.set(id, {
      runsAs: { version: stable?.version ?? versionBeforeStep(change) },
      ...((stable !== undefined || change.dropsCanaries) && { dropsCanaries: true }),
      ...compact({ scaledTo }),
    });
  }
  return found;
}

const blockingDeployments = (state: MarathonState, { apps }: AppsAndGroupsChange): ReadonlySet<Deployment> =>
  new Set([...apps.keys()].flatMap((id) => deploymentOf(state, id) ?? []));

/**
 * Extends a change that cancels a deployment. Apps that the deployment has not reached yet, and that the change does
 * not name, are added so that they stay as they are.
 */
function withPreservedApps(draft: Draft, change: AppsAndGroupsChange): AppsAndGroupsChange {
  const others = [...blockingDeployments(draft.state, change)]
    .flatMap((deployment) => [...preservedApps(draft.state, deployment)])
    .filter(([id]) => !change.apps.has(id));
  for (const [id, { spec, isAtRest }] of others)
    draft.warnings.push(
      isAtRest !== true
        ? `${id} is rolled back: its deployment ended before the canary was promoted`
        : `${id} keeps its instance count (${spec.instances}): the deployment that would have changed it ended before reaching this app`,
    );
  return others.length === 0
    ? change
    : { ...change, apps: new Map<AppId, WantedApp | undefined>([...change.apps, ...others]) };
}

/** Throws `AppLockedError` if a deployment has locked one of the apps. With `force`, cancels that deployment instead. */
function unlock(draft: Draft, change: AppsAndGroupsChange, isAlone: boolean): void {
  const blocking = blockingDeployments(draft.state, change);
  if (blocking.size === 0) return;
  if (!change.force) throw new AppLockedError([...blocking].map(({ id }) => id));
  for (const deployment of blocking) {
    recordCancellation(draft, deployment, { apps: change.apps, isAlone });
    cancelDeployment(draft, deployment);
  }
}

/** Returns the change for one app, or an empty list if the app is unchanged. */
function changeOf(
  draft: Draft,
  id: AppId,
  wanted: WantedApp | undefined,
  { version, ports, unfinished: open, isBack = false, ignoredVips }: ChangeContext,
): readonly AppChange[] {
  const from = draft.state.apps.get(id);
  // An app that is at zero instances and stays there has no unfinished deployment to complete.
  const isOff = from?.instances === 0 && instancesOf(draft.state, id).size === 0;
  const unfinished = isOff && wanted?.spec.instances === 0 ? undefined : open.get(id);
  // A rollback deletes apps that had no former definition. Do not delete an app whose former definition is merely
  // unreadable.
  const exists = from !== undefined || (isAppUnreadable(draft.state, id) && !isBack);
  if (wanted === undefined) return exists ? [{ id, from, to: undefined, unfinished }] : [];
  if (!isBack) checkVolumeChange(draft, from, wanted.spec);
  const spec = ports.assign(wanted.spec, from, from ?? draft.state.versions.get(id)?.at(-1));
  if (portsOf(spec).some(({ servicePort }) => servicePort === 0))
    draft.warnings.push(
      `${id} has a port without a service port: the range --local_port_min to --local_port_max is exhausted`,
    );
  const living = [...instancesOf(draft.state, id).values()].filter((instance) => isMeantToRun(instance));
  const configVersion =
    from === undefined
      ? wanted.configVersion
      : reusableConfigVersion(draft.state, { ...wanted, spec }, from, living);
  const hasEarlierWorkingVersion = unfinished?.worked !== undefined && unfinished.worked !== from?.version;
  // A version that is replaced while it keeps failing must not become the target of a later rollback.
  const isAbandoned =
    from !== undefined &&
    ((wanted.configVersion ?? from.lastConfigChangeAt) === from.lastConfigChangeAt
      ? neverWorked(draft, from)
      : launchableAt(draft.state, from) > 0);
  const givenUp =
    isBack || isAbandoned || hasEarlierWorkingVersion || unfinished?.hasFailedCheck === true
      ? from?.version
      : undefined;
  const absentSince = draft.state.removed.get(id);
  const stamped = withVersionStamps(spec, from, { ...wanted, configVersion }, version);
  const to = {
    ...stamped,
    restartOf: wanted.discardsFiles ? undefined : restartedConfigOf(draft.state, stamped, from),
    givenUp,
    absentSince,
    ignoredVips,
  };
  if (from === undefined) return [{ id, from, to, hasLeftovers: living.length > 0 }];
  // A canceled or failed deployment may have left old instances. Resending the definition, or changing it in place,
  // finishes replacing them. A request that only sets the instance count does not.
  const hasLeftovers = living.some((one) => one.configVersion !== to.lastConfigChangeAt);
  if (!isDefinitionUnchanged(from, to)) {
    const isOnlyScaled = wanted.isDescribed !== true && isSameSpec(from, to, isScalingField);
    return [{ id, from, to, hasLeftovers: hasLeftovers && !isOnlyScaled, unfinished }];
  }
  if (hasLeftovers && (wanted.isDescribed === true || isBack))
    return [{ id, from, to, hasLeftovers, unfinished }];
  // If the unchanged definition was never fully deployed, wait for it again under its existing version.
  return unfinished === undefined ? [] : [{ id, from, to: from, unfinished }];
}

function withVersionStamps(
  spec: AppSpec,
  from: AppDefinition | undefined,
  { restart, configVersion }: WantedApp,
  version: Version,
): AppDefinition {
  if (from === undefined) {
    return { ...spec, version, lastScalingAt: version, lastConfigChangeAt: configVersion ?? version };
  }
  const needsNewInstances = needsRestart(from, spec, restart === "ifChanged");
  const hasSameCount = from.instances === spec.instances;
  return {
    ...spec,
    version,
    lastScalingAt: hasSameCount && !needsNewInstances ? from.lastScalingAt : version,
    lastConfigChangeAt:
      configVersion ?? (needsNewInstances || restart === "always" ? version : from.lastConfigChangeAt),
  };
}

function applyChange(
  draft: Draft,
  { id, from, to, stable }: AppChange,
  version: Version,
  pullsImage = false,
): void {
  draft.dirty.add(id);
  if (isAppUnreadable(draft.state, id))
    draft.patch({ unreadable: new Set([...draft.state.unreadable].filter((other) => other !== id)) });
  else if (from === to) return;
  if (from !== undefined && to !== undefined) remapCheckResults(draft, to);
  resetAutoscaling(draft, id, to);
  draft.set("apps", id, to);
  draft.writes.push({ kind: "app", id, version: to?.version });
  if (to === undefined) {
    setAppDeletionVersion(draft, id, version);
    draft.tell("app_terminated_event", { appId: id });
    return;
  }
  if (draft.state.removed.has(id)) setAppDeletionVersion(draft, id, undefined);
  recordPendingPreDeploy(draft, from, to, pullsImage);
  addToVersionHistory(draft, id, to, stable?.version);
}

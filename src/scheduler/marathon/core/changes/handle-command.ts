/**
 * Handles commands on apps, tasks, deployments and the queue. Throws ApiError for an invalid command, which then
 * changes nothing.
 */

import { apiError, appExists, unknownApp } from "../../model/api-error.ts";
import type { AppDefinition, AppId } from "../../model/app.ts";
import { appOfInstance, type Instance, isMeantToRun } from "../../model/instance.ts";
import { absoluteId } from "../../model/path-id.ts";
import { validateApp } from "../../model/validate/validate-app.ts";
import type { AppUpdateEntry, Command, CommandResult } from "../command.ts";
import { promoteDeployment } from "../deployments/advance-canaries.ts";
import { recordCancellation } from "../deployments/blocked-dependents.ts";
import { cancelDeployment } from "../deployments/deployments.ts";
import { rollbackTargetOf } from "../deployments/fail-deployment.ts";
import { checkPullable, withUnpinnedTag } from "../deployments/image-pull.ts";
import { baseDefinitionOf, preservedApps } from "../deployments/preserved-apps.ts";
import type { Draft } from "../draft.ts";
import { resetBackoff } from "../instances/backoff.ts";
import {
  cancelReplacement,
  drainAndStopInstance,
  killInstance,
  replaceInstance,
  stopInstance,
} from "../instances/kill.ts";
import { advancePreview, claimPreview, forgetPreview, removePreview } from "../previews/change-previews.ts";
import { evictPreviews } from "../previews/evict-previews.ts";
import { moveToRoutedNetwork } from "../projects/network-move.ts";
import { restoreRelease } from "../projects/restore-release.ts";
import { requestRebalance } from "../rebalance/rebalance.ts";
import { definitionOf, instanceById, isAppUnreadable } from "../state.ts";
import {
  deleteVolume,
  groupVolumesKept,
  markReservationForScaleDown,
  wipeApps,
  wipeReservation,
} from "../volumes/change-volumes.ts";
import { holdHostPaths, holdVolumes, replaceVolumes } from "../volumes/replace-volumes.ts";
import { reservationOf } from "../volumes/reservations.ts";
import { trackOrphan } from "../volumes/volume-holders.ts";
import { writeOffVolumes } from "../volumes/write-off.ts";
import { applyAppsAndGroupsChange, planDryRun } from "./apply-root-change.ts";
import { buildAppSpec } from "./build-app-spec.ts";
import { groupsBeforeDeployment } from "./change-groups.ts";
import { changeGroup, deleteApp, deleteGroup, enforceRole } from "./handle-group.ts";
import type { WantedApp } from "./root-change.ts";

type CommandOf<Kind extends Command["kind"]> = Extract<Command, { kind: Kind }>;

export function handleCommand(draft: Draft, command: Command): CommandResult {
  switch (command.kind) {
    case "createApp":
      return createApp(draft, command);
    case "updateApps":
      return updateApps(draft, command);
    case "deleteApp":
      if (!isAppUnreadable(draft.state, command.id)) requireApp(draft, command.id);
      if (command.wipe) wipeApps(draft, command.id);
      return deleteApp(draft, command);
    case "deleteVolume":
      deleteVolume(draft, command);
      return {};
    case "writeOffVolumes":
      writeOffVolumes(draft, command.agentIds);
      return {};
    case "holdHostPaths":
      holdHostPaths(draft, command);
      return {};
    case "holdVolumes":
      holdVolumes(draft, command);
      return {};
    case "replaceVolumes":
      replaceVolumes(draft, command);
      return {};
    case "claimPreview":
      claimPreview(draft, command);
      return {};
    case "advancePreview":
      advancePreview(draft, command);
      return {};
    case "removePreview":
      removePreview(draft, command);
      return {};
    case "forgetPreview":
      forgetPreview(draft, command);
      return {};
    case "evictPreviews":
      evictPreviews(draft, command);
      return {};
    case "restartApp": {
      const app = requireApp(draft, command.id);
      const wanted = {
        spec: command.pullsImage ? withUnpinnedTag(app) : app,
        restart: "always" as const,
        pullsImage: command.pullsImage,
      };
      if (command.pullsImage) checkPullable(wanted.spec);
      const { id, force, allowsWriters } = command;
      return applyAppsAndGroupsChange(draft, { apps: new Map([[id, wanted]]), force, allowsWriters });
    }
    case "killTasks":
      return killTasks(draft, command);
    case "keepTasks":
      for (const instance of instancesNamedIn(draft, command)) cancelReplacement(draft, instance);
      return {};
    case "changeGroup":
      return changeGroup(draft, command);
    case "restoreRelease":
      return restoreRelease(draft, command);
    case "moveToRoutedNetwork":
      return moveToRoutedNetwork(draft, command);
    case "deleteGroup":
      if (command.wipe) wipeApps(draft, command.id);
      return deleteGroup(draft, command);
    case "enforceRole":
      return enforceRole(draft, command);
    case "revertDeployment":
      return revertDeployment(draft, command);
    case "promoteDeployment":
      return promoteDeployment(draft, command.id, command.app);
    case "rebalance":
      requestRebalance(draft, command.ids, command.hosts);
      return {};
    case "resetDelay":
      resetBackoff(draft, requireApp(draft, command.id).id);
      draft.dirty.add(command.id);
      return {};
    case "callBack":
      return updateCallbackUrls(draft, command);
  }
}

function requireApp(draft: Draft, id: AppId): AppDefinition {
  const app = baseDefinitionOf(draft.state, id);
  if (app === undefined) throw unknownApp(id);
  return app;
}

function createApp(draft: Draft, { update, force }: CommandOf<"createApp">): CommandResult {
  const id = absoluteId(update.id ?? "");
  if (draft.state.apps.has(id)) throw appExists(id);
  const spec = buildAppSpec(draft, { id, update });
  return { ...applyAppsAndGroupsChange(draft, { apps: new Map([[id, { spec }]]), force }), created: true };
}

function updateApps(draft: Draft, command: CommandOf<"updateApps">): CommandResult {
  const apps = new Map<AppId, WantedApp>();
  let created = false;
  for (const one of command.updates) {
    const { id, update } = one;
    const base = baseDefinitionOf(draft.state, id);
    if (base === undefined) {
      if (!command.create || update.version !== undefined) throw unknownApp(id);
      created = true;
      apps.set(id, { spec: buildAppSpec(draft, one) });
    } else {
      const restart = command.restart === true ? "ifChanged" : undefined;
      apps.set(id, { restart, ...updatedApp(draft, base, one, command.partial) });
    }
  }
  const { force, allowsWriters } = command;
  if (command.dryRun === true) return planDryRun(draft, { apps, force });
  return { ...applyAppsAndGroupsChange(draft, { apps, force, allowsWriters }), created };
}

/** Returns an existing app with the update applied. An update with only `version` restores that definition. */
function updatedApp(draft: Draft, base: AppDefinition, entry: AppUpdateEntry, partial: boolean): WantedApp {
  const { update, path } = entry;
  if (update.version !== undefined) {
    const old = definitionOf(draft.state, base.id, update.version);
    if (old === undefined) throw unknownApp(base.id, update.version);
    validateApp(old, path);
    return { spec: old, configVersion: old.lastConfigChangeAt, isDescribed: true };
  }
  const isDescribed = Object.entries(update).some(
    ([field, value]) => value !== undefined && field !== "id" && field !== "instances",
  );
  return { spec: buildAppSpec(draft, { ...entry, base: partial ? base : undefined }), isDescribed };
}

const instancesNamedIn = (draft: Draft, { ids }: CommandOf<"killTasks" | "keepTasks">): readonly Instance[] =>
  ids.flatMap((id) => instanceById(draft.state, appOfInstance(id), id) ?? []);

function killTasks(draft: Draft, command: CommandOf<"killTasks">): CommandResult {
  const instances = instancesNamedIn(draft, command);
  if (!command.scale) {
    for (const instance of instances) {
      // A replacement on group volumes needs the same host, so waiting for it would block the drain of that host.
      const isReplaced = command.replace && instance.condition !== "unreachable";
      if (isReplaced && instance.volumeIds !== undefined) drainAndStopInstance(draft, instance);
      else if (isReplaced) replaceInstance(draft, instance);
      else if (command.wipe) killInstance(draft, instance);
      else stopInstance(draft, instance);
      if (!command.wipe) continue;
      if (instance.volumeIds !== undefined) {
        draft.warnings.push(groupVolumesKept(instance.appId));
        if (instance.condition !== "unreachable") continue;
      }
      const reservation = reservationOf(draft.state, instance);
      if (reservation !== undefined) {
        wipeReservation(draft, reservation);
        continue;
      }
      draft.removeInstance(instance);
      if (instance.condition !== "unreachable") trackOrphan(draft, instance);
    }
    return { killed: instances };
  }
  const living = instances.filter((instance) => isMeantToRun(instance));
  const apps = new Map<AppId, WantedApp>();
  for (const [id, count] of countByApp(living)) {
    const app = requireApp(draft, id);
    apps.set(id, { spec: { ...app, instances: Math.max(0, app.instances - count) } });
  }
  const reply = applyAppsAndGroupsChange(draft, {
    apps,
    force: command.force,
    toKill: living.map(({ id }) => id),
  });
  for (const instance of living) {
    markReservationForScaleDown(draft, instance);
    stopInstance(draft, instance);
  }
  return { ...reply, killed: instances };
}

function countByApp(instances: readonly Instance[]): ReadonlyMap<AppId, number> {
  const counts = new Map<AppId, number>();
  for (const { appId } of instances) counts.set(appId, (counts.get(appId) ?? 0) + 1);
  return counts;
}

const maxCallbackUrls = 100;

function updateCallbackUrls(draft: Draft, { url, wanted }: CommandOf<"callBack">): CommandResult {
  const others = draft.state.callbackUrls.filter((one) => one !== url);
  if (wanted && others.length >= maxCallbackUrls)
    throw apiError(400, `The limit of ${maxCallbackUrls} callback URLs is reached: remove one first`);
  const callbackUrls = wanted ? [...others, url] : others;
  draft.patch({ callbackUrls });
  draft.writes.push({ kind: "callbacks", urls: callbackUrls });
  return {};
}

/** Reverts a deployment with a new one. With `cancelOnly`, only cancels it. */
function revertDeployment(draft: Draft, { id, cancelOnly }: CommandOf<"revertDeployment">): CommandResult {
  const deployment = draft.state.deployments.get(id);
  if (deployment === undefined) throw apiError(404, `Deployment ${id} does not exist`);
  if (cancelOnly) {
    const apps = preservedApps(draft.state, deployment);
    if (apps.size > 0) applyAppsAndGroupsChange(draft, { apps, force: true });
    else {
      recordCancellation(draft, deployment);
      cancelDeployment(draft, deployment);
    }
    return {};
  }
  // Reverting a rollback would restore the version that failed, so the rollback is restarted instead.
  const isRollback = deployment.reverts !== undefined;
  const apps = new Map<AppId, WantedApp | undefined>();
  for (const change of deployment.changes) {
    const before = isRollback
      ? definitionOf(draft.state, change.app, change.to)
      : rollbackTargetOf(draft.state, change);
    apps.set(
      change.app,
      before === undefined ? undefined : { spec: before, configVersion: before.lastConfigChangeAt },
    );
  }
  const groups = isRollback ? undefined : groupsBeforeDeployment(draft.state, deployment);
  return applyAppsAndGroupsChange(draft, { apps, groups, force: true, reverts: deployment });
}

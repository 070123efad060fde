/** Handles commands on groups. A group and everything below it change in one deployment. */

import { isComposeService } from "../../../compose-service-label.ts";
import { apiError, invalidObject, unknownGroup } from "../../model/api-error.ts";
import type { AppId } from "../../model/app.ts";
import type { AppUpdate } from "../../model/app-update.ts";
import type { GroupUpdate } from "../../model/group.ts";
import { absoluteId, idErrors, isWithin, parentOf, rootGroupId } from "../../model/path-id.ts";
import { validateApp } from "../../model/validate/validate-app.ts";
import { violation } from "../../model/validate/violation.ts";
import type { Command, CommandResult } from "../command.ts";
import { baseDefinitionOf } from "../deployments/preserved-apps.ts";
import type { Draft } from "../draft.ts";
import { claimGroup } from "../projects/claim-group.ts";
import { appsOfProject, recordRelease, standingReleaseOf } from "../projects/releases.ts";
import { rerunExited } from "../projects/rerun-exited.ts";
import { checkVariablesChange, keepVariables } from "../projects/variables.ts";
import { definitionAt, type GroupSpec, type MarathonState } from "../state.ts";
import { applyAppsAndGroupsChange, planDryRun } from "./apply-root-change.ts";
import { buildAppSpec } from "./build-app-spec.ts";
import { groupsAt } from "./change-groups.ts";
import type { WantedApp } from "./root-change.ts";

type CommandOf<Kind extends Command["kind"]> = Extract<Command, { kind: Kind }>;

interface Wanted {
  readonly apps: Map<AppId, WantedApp | undefined>;
  readonly groups: Map<AppId, GroupSpec | undefined>;
}

export const groupExists = (state: MarathonState, id: AppId): boolean =>
  id === rootGroupId ||
  state.groups.has(id) ||
  [...state.apps.keys(), ...state.groups.keys()].some((inner) => inner !== id && isWithin(inner, id));

const appsWithin = (state: MarathonState, id: AppId): readonly AppId[] =>
  [...state.apps.keys()].filter((app) => isWithin(app, id));

export function changeGroup(draft: Draft, command: CommandOf<"changeGroup">): CommandResult {
  const { state } = draft;
  const id = command.id;
  const existed = groupExists(state, id) && id !== rootGroupId;
  if (command.create && existed)
    throw apiError(409, `Group ${id} is already created. Use PUT to change this group.`);
  if (state.apps.has(id)) {
    throw invalidObject([
      violation("/id", `Groups and Applications may not have the same identifier: ${id}`),
    ]);
  }
  const wanted: Wanted = { apps: new Map(), groups: new Map() };
  if (command.update.scaleBy !== undefined) scale(state, id, command.update.scaleBy, wanted);
  else if (command.update.version !== undefined) rollBack(state, id, command.update.version, wanted);
  else {
    const errors = id === rootGroupId ? [] : idErrors(id);
    if (errors.length > 0) throw invalidObject(errors.map((error) => violation("/id", error)));
    change(draft, { id, update: command.update, path: "" }, wanted);
  }
  if (command.project !== undefined) {
    claimGroup(draft, id, command.project, command.dryRun);
    rerunExited(state, wanted.apps);
  }
  const { variables } = command;
  if (variables !== undefined) checkVariablesChange(state, id, variables);
  if (command.restart === true)
    for (const [app, one] of wanted.apps)
      if (one !== undefined) wanted.apps.set(app, { restart: "ifChanged", ...one });
  if (command.dryRun) return planDryRun(draft, { ...wanted, force: command.force });
  const reply = applyAppsAndGroupsChange(draft, { ...wanted, force: command.force });
  if (command.update.apps !== undefined && appsOfProject(draft.state, id).some(isComposeService)) {
    const standing = standingReleaseOf(state, id);
    const stored = {
      variables: variables?.secret ?? standing?.variables,
      changedVariables: variables?.changed,
    };
    const isEnvChange = variables !== undefined && command.project === undefined;
    recordRelease(draft, id, { ...reply, ...command.origin, ...stored }, isEnvChange ? standing : undefined);
    const [record, { keptImages }] = [draft.state.projects.get(id), command];
    if (record !== undefined && keptImages !== undefined && keptImages !== record.keptImages)
      draft.putProject(id, { ...record, keptImages });
  } else if (variables !== undefined) keepVariables(draft, id, variables.secret);
  return { ...reply, created: !existed };
}

function scale(state: MarathonState, id: AppId, factor: number, { apps }: Wanted): void {
  if (factor < 0) throw invalidObject([violation("/scaleBy", `got ${factor}, expected 0 or more`)]);
  if (!groupExists(state, id)) throw unknownGroup(id);
  for (const appId of appsWithin(state, id)) {
    const app = baseDefinitionOf(state, appId);
    if (app !== undefined) {
      const spec = { ...app, instances: Math.ceil(app.instances * factor) };
      validateApp(spec, "", app);
      apps.set(appId, { spec });
    }
  }
}

/** Restores every app in the group to its state at `version`, and deletes apps that were added later. */
function rollBack(state: MarathonState, id: AppId, version: string, { apps, groups }: Wanted): void {
  const ids = new Set([
    ...appsWithin(state, id),
    ...[...state.versions.keys()].filter((app) => isWithin(app, id)),
  ]);
  let found = false;
  for (const appId of ids) {
    const then = definitionAt(state, appId, version);
    found ||= then !== undefined;
    if (then === undefined && state.apps.has(appId)) {
      // The app did not exist at `version`. An older stored version proves that it was deleted then; without one, its
      // history may just have been pruned.
      if (!state.versions.get(appId)?.some((one) => one.version <= version))
        checkHistoryComplete(state, appId);
      apps.set(appId, undefined);
    }
    if (then !== undefined)
      apps.set(appId, { spec: then, configVersion: then.lastConfigChangeAt, isDescribed: true });
  }
  if (!found) throw unknownGroup(id, version);
  for (const [group, then] of groupsAt(state, version)) if (isWithin(group, id)) groups.set(group, then);
}

/**
 * Throws ApiError if older versions of the app may have been pruned. Only a complete history proves that the app was
 * created after the rollback's target version.
 */
function checkHistoryComplete({ forgotten, versions, settings }: MarathonState, id: AppId): void {
  if (!forgotten.has(id) && (versions.get(id)?.length ?? 0) < settings.maxVersions) return;
  const error = `The definition of ${id} at that version is no longer stored: choose a newer version, or roll back the other apps one by one`;
  throw invalidObject([violation("/version", error)]);
}

/** One group in a request, with its position in the request. */
interface RequestedGroup {
  readonly id: AppId;
  readonly update: GroupUpdate;
  readonly path: string;
}

/** Applies a group update. Lists that it includes replace the current ones; omitted lists stay unchanged. */
function change(draft: Draft, { id, update, path }: RequestedGroup, wanted: Wanted): void {
  const before = draft.state.groups.get(id);
  wanted.groups.set(id, {
    id,
    dependencies:
      update.dependencies?.map((dependency) => absoluteId(dependency, id)) ?? before?.dependencies ?? [],
    enforceRole: update.enforceRole ?? before?.enforceRole,
  });
  if (update.apps !== undefined) changeApps(draft, { id, path }, update.apps, wanted);
  if (update.groups !== undefined) changeGroups(draft, { id, path }, update.groups, wanted);
}

type NamedGroup = Pick<RequestedGroup, "id" | "path">;

function changeApps(draft: Draft, group: NamedGroup, apps: readonly AppUpdate[], wanted: Wanted): void {
  for (const id of draft.state.apps.keys()) if (parentOf(id) === group.id) wanted.apps.set(id, undefined);
  const named = new Set<AppId>();
  apps.forEach(({ version: _ignored, ...update }, index) => {
    const path = `${group.path}/apps(${index})`;
    const id = childId(update.id, group.id, named, path);
    const before = baseDefinitionOf(draft.state, id);
    // Keep the current count, so that scaling an app does not require editing its group's file.
    const instances = update.instances ?? before?.instances;
    const spec = buildAppSpec(draft, { id, update: { ...update, instances }, group: group.id, path });
    wanted.apps.set(id, { spec, isDescribed: true });
  });
}

function changeGroups(draft: Draft, group: NamedGroup, groups: readonly GroupUpdate[], wanted: Wanted): void {
  const named = new Set<AppId>();
  const requested = groups.map((update, index): RequestedGroup => {
    const path = `${group.path}/groups(${index})`;
    return { id: childId(update.id, group.id, named, path), update, path };
  });
  const isGone = (id: AppId): boolean =>
    id !== group.id && isWithin(id, group.id) && ![...named].some((child) => isWithin(id, child));
  for (const id of draft.state.apps.keys())
    if (parentOf(id) !== group.id && isGone(id)) wanted.apps.set(id, undefined);
  for (const id of draft.state.groups.keys()) if (isGone(id)) wanted.groups.set(id, undefined);
  for (const one of requested) change(draft, one, wanted);
}

/** Returns the absolute ID of an app or group listed in `group`. It must be a direct child and appear only once. */
function childId(requested: string | undefined, group: AppId, named: Set<AppId>, path: string): AppId {
  const id = absoluteId(requested ?? "", group);
  const invalidId = (error: string) => invalidObject([violation(`${path}/id`, error)]);
  if (parentOf(id) !== group || id === group)
    throw invalidId(`Identifier is not child of ${group}. Hint: use relative paths.`);
  if (named.has(id)) throw invalidId(`${id} appears twice in the request`);
  const errors = idErrors(id);
  if (errors.length > 0) throw invalidObject(errors.map((error) => violation(`${path}/id`, error)));
  named.add(id);
  return id;
}

/** Deletes an app but keeps its group, even if the group existed only through the app's ID. */
export function deleteApp(draft: Draft, { id, force }: CommandOf<"deleteApp">): CommandResult {
  const { apps, groups } = draft.state;
  const group = parentOf(id);
  const groupPersists =
    group === rootGroupId ||
    groups.has(group) ||
    [...apps.keys()].some((app) => app !== id && isWithin(app, group));
  const kept = new Map<AppId, GroupSpec>(
    groupPersists ? [] : [[group, { id: group, dependencies: [], enforceRole: undefined }]],
  );
  return applyAppsAndGroupsChange(draft, { apps: new Map([[id, undefined]]), groups: kept, force });
}

/** Unreadable apps do not appear in responses, but are deleted with their group. */
const unreadableBelow = (state: MarathonState, id: AppId): readonly AppId[] =>
  [...state.unreadable].filter((app) => app !== id && isWithin(app, id));

export const hasGroupToDelete = (state: MarathonState, id: AppId): boolean =>
  groupExists(state, id) || unreadableBelow(state, id).length > 0;

export function deleteGroup(draft: Draft, { id, force }: CommandOf<"deleteGroup">): CommandResult {
  if (!hasGroupToDelete(draft.state, id)) throw unknownGroup(id);
  const within = [...appsWithin(draft.state, id), ...unreadableBelow(draft.state, id)];
  const apps = new Map(within.map((app) => [app, undefined]));
  const groups = new Map(
    [...draft.state.groups.keys()].filter((group) => isWithin(group, id)).map((group) => [group, undefined]),
  );
  return applyAppsAndGroupsChange(draft, { apps, groups, force });
}

export function enforceRole(
  draft: Draft,
  { id, enforceRole: value }: CommandOf<"enforceRole">,
): CommandResult {
  if (!groupExists(draft.state, id)) throw unknownGroup(id);
  const before = draft.state.groups.get(id);
  draft.putGroup(id, {
    ...before,
    id,
    dependencies: before?.dependencies ?? [],
    version: new Date(draft.date).toISOString(),
    enforceRole: value,
  });
  return {};
}

/**
 * Applies the rights of users who log in with a password. All users share the same handlers, but each gets a state
 * without the apps that they may not see. A command beyond the user's rights is rejected before it reaches the engine.
 */

import { canSee, isAdminUser, type User } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import { groupsBeforeDeployment } from "../core/changes/change-groups.ts";
import type { Command } from "../core/command.ts";
import type { MarathonEvent } from "../core/draft.ts";
import { definitionOf, type MarathonState } from "../core/state.ts";
import { type ApiError, AppLockedError, apiError } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import type { AppUpdate } from "../model/app-update.ts";
import { affectedApps, type Deployment } from "../model/deployment.ts";
import type { GroupUpdate } from "../model/group.ts";
import { usesGroupVolumes } from "../model/group-volumes.ts";
import { appOfInstance } from "../model/instance.ts";
import { absoluteId, isWithin, parentOf } from "../model/path-id.ts";
import { checkSecretRights, secretReferencesOf } from "../secrets/references.ts";
import { findAddressConflict } from "./address-conflicts.ts";
import type { ApiContext } from "./api-context.ts";

export function withUserRights(
  makeRoutes: (context: ApiContext) => readonly Route[],
  context: ApiContext,
): readonly Route[] {
  const routesByUser = new WeakMap<User, readonly Route[]>();
  return makeRoutes(context).map((route, index) => ({
    ...route,
    handle: (request) => {
      const { user } = request;
      if (user === undefined || isAdminUser(user)) return route.handle(request);
      const own = routesByUser.get(user) ?? makeRoutes(contextFor(user, context));
      routesByUser.set(user, own);
      return (own[index] ?? route).handle(request);
    },
  }));
}

function contextFor(user: User, unrestricted: ApiContext): ApiContext {
  const views = new WeakMap<MarathonState, MarathonState>();
  return {
    ...unrestricted,
    state: () => {
      const state = unrestricted.state();
      const view = views.get(state) ?? stateVisibleTo(state, user);
      views.set(state, view);
      return view;
    },
    run: async (command) => {
      const given = authorizeCommand(command, user, unrestricted.state());
      unrestricted.checkImages?.({
        user,
        ids: touchedBy(command, unrestricted.state()) ?? [],
        definition: command,
      });
      try {
        return await unrestricted.run(given);
      } catch (error) {
        // The user set `force`, but was not allowed to. Explain that, because `AppLockedError` would just suggest
        // `force`.
        if (error instanceof AppLockedError && isForced(command) && !isForced(given))
          throw forceDeniedError(user, error);
        throw error;
      }
    },
    hub: {
      publish: (event) => unrestricted.hub.publish(event),
      publishArrival: (event) => unrestricted.hub.publishArrival(event),
      listen: (listener, dismissed) =>
        unrestricted.hub.listen((event, frame) => {
          if (seesAll(user) || isEventVisible(event, (id) => canSee(user, id))) listener(event, frame);
        }, dismissed),
    },
    proxies: () => undefined,
    jobAddresses: () => [],
    info: { ...unrestricted.info, callbackUrls: [] },
    history: (id) => (canSee(user, id) ? unrestricted.history(id) : []),
    failures: async (id) => (canSee(user, id) ? await unrestricted.failures(id) : []),
    holdings: () =>
      (unrestricted.holdings?.() ?? []).map((held) =>
        held.owner !== undefined && canSee(user, held.owner.path) ? held : { ...held, owner: undefined },
      ),
    abdicate: () => {
      throw apiError(403, `User ${user.name} needs the "admin" right for this request`);
    },
  };
}

const isForced = (command: Command): boolean => "force" in command && command.force === true;

const forceDeniedError = ({ name }: User, { deployments }: AppLockedError): ApiError =>
  apiError(
    403,
    `User ${name} cannot force this change: it would cancel a deployment that includes other groups' ` +
      `apps (${deployments.join(", ")}). Wait for it to finish, or ask an administrator`,
  );

const seesAll = (user: User): boolean => canSee(user, "/");

/** The state's maps that are keyed by app or group ID. */
const appKeyedFields = [
  "apps",
  "removed",
  "forgotten",
  "versions",
  "groups",
  "reservations",
  "unreleased",
  "scalings",
  "loads",
  "instances",
  "exits",
  "deploying",
  "backoffs",
  "queue",
  "checks",
  "failures",
] as const;

export function stateVisibleTo(state: MarathonState, user: User): MarathonState {
  // Callback URLs may contain passwords.
  const view = { ...state, callbackUrls: [] };
  if (seesAll(user)) return view;
  const isVisible = (id: AppId): boolean => canSee(user, id);
  for (const key of appKeyedFields) {
    // Filter lazily, because there may be tens of thousands of apps.
    let seen: ReadonlyMap<AppId, unknown> | undefined;
    const get = (): ReadonlyMap<AppId, unknown> => {
      seen ??= filterById(state[key], isVisible);
      return seen;
    };
    Object.defineProperty(view, key, { enumerable: true, get });
  }
  return Object.assign(view, {
    unreadable: new Set([...state.unreadable].filter(isVisible)),
    deployments: new Map([...state.deployments].filter(([, one]) => affectedApps(one).every(isVisible))),
    failedDeployments: new Map([...state.failedDeployments].filter(([, { app }]) => isVisible(app))),
  });
}

function filterById(
  all: ReadonlyMap<AppId, unknown>,
  isVisible: (id: AppId) => boolean,
): ReadonlyMap<AppId, unknown> {
  const found = new Map<AppId, unknown>();
  all.forEach((value, id) => {
    if (isVisible(id)) found.set(id, value);
  });
  return found;
}

/**
 * True if the user may see every app that the event names. Events that name no app describe the cluster or its
 * subscribers, and are hidden.
 */
export function isEventVisible(event: MarathonEvent, isVisible: (id: AppId) => boolean): boolean {
  const { appId, runSpecId, groupId, appDefinition, affectedApps: affected } = event;
  const { id } = (appDefinition ?? {}) as { readonly id?: unknown };
  const named = [appId, runSpecId, groupId, id, ...(Array.isArray(affected) ? affected : [])];
  const ids = named.filter((one) => typeof one === "string");
  return ids.length > 0 && ids.every(isVisible);
}

/** Returns the command as the user may run it, which may be without `force`. Throws ApiError 403. */
export function authorizeCommand(command: Command, user: User, state: MarathonState): Command {
  const ids = touchedBy(command, state);
  if (user.rights !== "deploy")
    throw apiError(403, `User ${user.name} has read-only access: changes need the "deploy" right`);
  if (ids === undefined)
    throw apiError(
      403,
      `User ${user.name} needs the "admin" right for this request, because it affects all apps`,
    );
  const forbiddenId = ids.find((id) => !canSee(user, id));
  if (forbiddenId !== undefined)
    throw apiError(
      403,
      `User ${user.name} can change only apps within ${user.groups.join(", ")}, not ${forbiddenId}`,
    );
  // An app could otherwise read the data of its siblings, which the user may not see.
  const sharing = appsWithGroupVolumes(command, state).find((id) => !canSee(user, parentOf(id)));
  if (sharing !== undefined)
    throw apiError(
      403,
      `User ${user.name} cannot give ${sharing} group volumes: that needs access to all of ${parentOf(sharing)}`,
    );
  checkSecretRights(secretReferencesOf(command, state), user);
  const address = findAddressConflict(command, state, (id) => canSee(user, id));
  if (address !== undefined)
    throw apiError(
      403,
      `User ${user.name} cannot use ${address}: it belongs to an app outside ${user.groups.join(", ")}. Choose another, or ask an ` +
        "administrator to reassign it",
    );
  // `force` cancels a whole deployment, including its changes to other users' apps.
  const canceled = deploymentsOf(state, ids);
  const affectsOtherUsers = canceled.some((one) => affectedApps(one).some((id) => !canSee(user, id)));
  return affectsOtherUsers && "force" in command ? { ...command, force: false } : command;
}

/** Returns the apps to which the command gives a container with group volumes. */
function appsWithGroupVolumes(command: Command, state: MarathonState): readonly AppId[] {
  const ofApp = (id: AppId, update: AppUpdate): AppId[] =>
    usesGroupVolumes(definitionOf(state, id, update.version) ?? update) ? [id] : [];
  const ofGroup = (id: AppId, { apps = [], groups = [] }: GroupUpdate): AppId[] => [
    ...apps.flatMap((app) => ofApp(absoluteId(app.id ?? "", id), app)),
    ...groups.flatMap((group) => ofGroup(absoluteId(group.id ?? "", id), group)),
  ];
  if (command.kind === "createApp") return ofApp(absoluteId(command.update.id ?? ""), command.update);
  if (command.kind === "updateApps") return command.updates.flatMap(({ id, update }) => ofApp(id, update));
  return command.kind === "changeGroup" ? ofGroup(command.id, command.update) : [];
}

/** Returns the apps and groups that the command affects. Undefined if it affects all of them. */
function touchedBy(command: Command, state: MarathonState): readonly AppId[] | undefined {
  switch (command.kind) {
    case "createApp":
      return [absoluteId(command.update.id ?? "")];
    case "updateApps":
      return command.updates.map(({ id }) => id);
    case "killTasks":
    case "keepTasks":
      return command.ids.map(appOfInstance);
    case "revertDeployment": {
      const found = state.deployments.get(command.id);
      return found === undefined
        ? []
        : [...affectedApps(found), ...groupsBeforeDeployment(state, found).keys()];
    }
    case "promoteDeployment": {
      // A promotion also lets the deployment's later steps run.
      const found = state.deployments.get(command.id);
      return found === undefined ? [] : affectedApps(found);
    }
    case "rebalance":
      return command.ids;
    case "callBack":
      return undefined;
    default:
      return [command.id];
  }
}

const deploymentsOf = (
  { deploying, deployments }: MarathonState,
  ids: readonly AppId[],
): readonly Deployment[] =>
  [...deploying].flatMap(([app, deployment]) =>
    ids.some((id) => isWithin(app, id)) ? (deployments.get(deployment) ?? []) : [],
  );

/** Routes for /v2/groups. */

import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { emptyResponse, type HttpResponse, jsonResponse } from "../../http/response.ts";
import { JsonList } from "../../http/server/json-text.ts";
import { groupExists, hasGroupToDelete } from "../core/changes/handle-group.ts";
import type { Command } from "../core/command.ts";
import { definitionAt, type MarathonState, removalsOf } from "../core/state.ts";
import { invalidJson, unknownGroup } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { parseGroupUpdate } from "../model/group.ts";
import { normalizeVersion } from "../model/parse/normalize-version.ts";
import { absoluteId, isWithin, parentOf, rootGroupId } from "../model/path-id.ts";
import {
  type ApiContext,
  deployAgeOf,
  deploymentResponse,
  forcesRestart,
  idInPath,
  isForced,
  jsonBodyOf,
  planResponse,
  warningHeaders,
} from "./api-context.ts";
import { type AppInfoOptions, appInfo, embedsOf } from "./app-info.ts";
import { publishInPlaceChanges } from "./apps-routes.ts";
import { runWithReachableTargets } from "./check-cpu-targets.ts";
import { type GroupTree, groupTreeOf } from "./group-tree.ts";
import { positiveIntegerOf, projectClaimOf, releaseOriginOf, variablesChangeOf } from "./release-query.ts";
import { deployWarnings } from "./warnings/deploy-warnings.ts";

export function groupsRoutes(context: ApiContext): readonly Route[] {
  const both = (method: string, tail: string, handle: Route["handle"]): readonly Route[] => [
    { method, path: `/v2/groups/*id${tail}`, handle },
    { method, path: `/v2/groups${tail}`, handle },
  ];
  return [
    ...both("GET", "/versions/:version", (request) => showVersion(context, request)),
    ...both("GET", "/versions", (request) => listVersions(context, request)),
    ...both("GET", "/apps", (request) => listApps(context, request)),
    ...both("GET", "", (request) => showGroup(context, request)),
    ...both("POST", "", (request) => change(context, request, true)),
    // Clients roll back by putting the version in the path. Upstream's early docs spell the segment in the singular.
    ...both("PUT", "/versions/:version", (request) => change(context, request, false)),
    ...both("PUT", "/version/:version", (request) => change(context, request, false)),
    ...both("PUT", "", (request) => change(context, request, false)),
    ...both("PATCH", "", (request) => enforceRole(context, request)),
    ...both("DELETE", "", (request) => deleteGroup(context, request)),
  ];
}

function requireGroup({ state }: ApiContext, request: HttpRequest): AppId {
  const id = idInPath(request);
  if (!groupExists(state(), id)) throw unknownGroup(id);
  return id;
}

function showGroup(context: ApiContext, request: HttpRequest): HttpResponse {
  const embed = request.query.all("embed");
  const wants = (name: string): boolean => embed.length === 0 || embed.some((item) => item.startsWith(name));
  const state = context.state();
  const view: GroupView = {
    state,
    tree: groupTreeOf(state),
    embeds: embedsOf(embed),
    now: context.clock.now(),
    apps: wants("group.apps") || wants("group.groups.apps"),
    groups: wants("group.groups"),
  };
  return jsonResponse(200, groupJson(view, requireGroup(context, request)));
}

interface GroupView extends AppInfoOptions {
  readonly state: MarathonState;
  readonly tree: GroupTree;
  readonly apps: boolean;
  readonly groups: boolean;
}

function groupJson(view: GroupView, id: AppId): object {
  const { state, tree } = view;
  const record = state.groups.get(id);
  const versions = [record?.version ?? "", tree.versions.get(id) ?? ""];
  return {
    id,
    apps: view.apps ? new JsonList(tree.apps.get(id) ?? [], (app) => appInfo(state, app, view)) : [],
    pods: [],
    groups: view.groups
      ? new JsonList((tree.groups.get(id) ?? []).toSorted(), (child) => groupJson(view, child))
      : [],
    dependencies: record?.dependencies ?? [],
    version: versions.reduce((a, b) => (a > b ? a : b)) || new Date(0).toISOString(),
    enforceRole: record?.enforceRole ?? (state.settings.omitsDefaultRoles ? undefined : false),
  };
}

function listApps(context: ApiContext, request: HttpRequest): HttpResponse {
  const id = requireGroup(context, request);
  const state = context.state();
  const view = { embeds: embedsOf(request.query.all("embed")), now: context.clock.now() };
  const apps = [...state.apps.values()].filter((app) => isWithin(app.id, id));
  return jsonResponse(200, new JsonList(apps, (app) => appInfo(state, app, view)));
}

function versionsOf(state: MarathonState, id: AppId): readonly string[] {
  const found = new Set<string>();
  for (const [app, definitions] of state.versions) {
    if (!isWithin(app, id)) continue;
    for (const { version } of definitions) found.add(version);
    for (const version of removalsOf(state, app)) found.add(version);
  }
  return [...found].sort().reverse();
}

function listVersions(context: ApiContext, request: HttpRequest): HttpResponse {
  return jsonResponse(200, versionsOf(context.state(), requireGroup(context, request)));
}

/** Returns the group at a past version, with each app's latest definition up to that time. */
function showVersion(context: ApiContext, request: HttpRequest): HttpResponse {
  const id = requireGroup(context, request);
  const version = normalizeVersion(request.params.version ?? "");
  const state = context.state();
  if (!versionsOf(state, id).includes(version)) throw unknownGroup(id, version);
  const apps = new Map(
    [...state.versions.keys()].flatMap((app) => {
      const then = definitionAt(state, app, version);
      return then === undefined ? [] : [[app, then] as const];
    }),
  );
  const then = { ...state, apps, removed: new Map([...state.removed].filter(([, at]) => at <= version)) };
  const tree = groupTreeOf(then);
  const view = { state: then, tree, embeds: new Set<never>(), now: 0, apps: true, groups: true };
  return jsonResponse(200, { ...groupJson(view, id), version });
}

async function change(context: ApiContext, request: HttpRequest, create: boolean): Promise<HttpResponse> {
  const warnings: string[] = [];
  const { version } = request.params;
  const update = parseGroupUpdate(version === undefined ? await jsonBodyOf(request) : { version }, warnings);
  const base = idInPath(request);
  if (create && update.id === undefined && base === rootGroupId) {
    throw invalidJson([{ path: "/id", errors: ["error.path.missing"] }]);
  }
  const dryRun = request.query.flag("dryRun", false);
  const id = groupOf(base, update.id);
  const command: Command = {
    kind: "changeGroup",
    id,
    update,
    create,
    force: isForced(request),
    dryRun,
    restart: forcesRestart(request),
    ageMs: deployAgeOf(request),
    project: projectClaimOf(request),
    variables: variablesChangeOf(request, id),
    origin: releaseOriginOf(request),
    keptImages: positiveIntegerOf(request, "keptImages"),
  };
  const result = await runWithReachableTargets(context, command);
  if (!dryRun) publishInPlaceChanges(context, request, result);
  warnings.push(...(await deployWarnings(context, command)));
  if (dryRun) return planResponse(result, warnings);
  return deploymentResponse(result, { ...(create ? { status: 201, location: id } : {}), warnings });
}

/**
 * Resolves the body's ID relative to the group in the path. An ID that repeats that group's name means the group
 * itself.
 */
const groupOf = (base: AppId, bodyId: string | undefined): AppId =>
  bodyId === undefined || absoluteId(bodyId, parentOf(base)) === base ? base : absoluteId(bodyId, base);

async function enforceRole(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const warnings: string[] = [];
  const update = parseGroupUpdate(await jsonBodyOf(request), warnings);
  if (update.enforceRole === undefined) {
    throw invalidJson([{ path: "/enforceRole", errors: ["error.path.missing"] }]);
  }
  const result = await context.run({
    kind: "enforceRole",
    id: idInPath(request),
    enforceRole: update.enforceRole,
  });
  return emptyResponse(200, warningHeaders(warnings, result));
}

async function deleteGroup(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const id = idInPath(request);
  if (!hasGroupToDelete(context.state(), id)) throw unknownGroup(id);
  const command = {
    kind: "deleteGroup",
    id,
    force: isForced(request),
    wipe: request.query.flag("wipe", false) || undefined,
  } as const;
  return deploymentResponse(await context.run(command));
}

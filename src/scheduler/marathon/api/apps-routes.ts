/** Routes for /v2/apps. */

import type { JsonValue } from "../../../base/data/json.ts";
import { momentOf } from "../../../base/time/clock.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse, textResponse } from "../../http/response.ts";
import { JsonList } from "../../http/server/json-text.ts";
import type { Command, CommandResult } from "../core/command.ts";
import { awaitsProxies } from "../core/instances/kill.ts";
import { definitionOf, instancesOf, isAppUnreadable, type MarathonState } from "../core/state.ts";
import { describeCapacityHolders } from "../core/wait-reasons/capacity-holders.ts";
import { waitsFor } from "../core/wait-reasons/waits-for.ts";
import { apiError, invalidJson, invalidObject, unknownApp, unknownTask } from "../model/api-error.ts";
import type { AppDefinition, AppId } from "../model/app.ts";
import { appJson } from "../model/app-json.ts";
import type { AppUpdate } from "../model/app-update.ts";
import { checkRequestSize } from "../model/group.ts";
import type { Instance } from "../model/instance.ts";
import { normalizeVersion } from "../model/parse/normalize-version.ts";
import { parseAppUpdate } from "../model/parse/parse-app.ts";
import { absoluteId, isWithin, parentOf } from "../model/path-id.ts";
import { violation } from "../model/validate/violation.ts";
import {
  type ApiContext,
  deployAgeOf,
  deploymentResponse,
  forceOf,
  forcesRestart,
  idInPath,
  isForced,
  jsonBodyOf,
  planResponse,
  warningHeaders,
} from "./api-context.ts";
import { appInfo, createWaitReasonLookup, embedsOf } from "./app-info.ts";
import { runWithReachableTargets } from "./check-cpu-targets.ts";
import { parseLabelSelector } from "./label-selector.ts";
import { clusterRoutingInfo, routingInfo } from "./routing-info.ts";
import { cachedTaskJson, formatServiceEndpoints, taskJson } from "./task-json.ts";
import { deployWarnings } from "./warnings/deploy-warnings.ts";

export function appsRoutes(context: ApiContext): readonly Route[] {
  const route = (
    method: string,
    path: string,
    handle: (context: ApiContext, request: HttpRequest) => HttpResponse | Promise<HttpResponse>,
  ): Route => ({ method, path, handle: (request) => handle(context, request) });
  return [
    route("GET", "/v2/apps", listApps),
    route("POST", "/v2/apps", createApp),
    route("PUT", "/v2/apps", (c, r) => updateMany(c, r, true)),
    route("PATCH", "/v2/apps", (c, r) => updateMany(c, r, false)),
    // Dry runs have their own path, because upstream Marathon would ignore a dry-run parameter and apply the change.
    route("PUT", "/v2/plan", (c, r) => updateMany(c, r, true, true)),
    route("POST", "/v2/apps/*id/restart", restartApp),
    // Pulling has its own path, because an older Marathon would ignore a pull parameter on /restart.
    route("POST", "/v2/apps/*id/pull", (c, r) => restartApp(c, r, true)),
    route("GET", "/v2/apps/*id/tasks", listTasks),
    route("DELETE", "/v2/apps/*id/tasks/:task", killOne),
    route("DELETE", "/v2/apps/*id/tasks", killMany),
    route("GET", "/v2/apps/*id/versions/:version", showVersion),
    route("GET", "/v2/apps/*id/versions", listVersions),
    route("GET", "/v2/apps/*id", showApp),
    route("PUT", "/v2/apps/*id", (c, r) => updateOne(c, r, true)),
    route("PATCH", "/v2/apps/*id", (c, r) => updateOne(c, r, false)),
    route("DELETE", "/v2/apps/*id", deleteApp),
  ];
}

function requireApp(state: MarathonState, id: AppId): AppDefinition {
  const app = state.apps.get(id);
  if (app !== undefined) return app;
  if (!isAppUnreadable(state, id)) throw unknownApp(id);
  throw apiError(
    404,
    `App '${id}' cannot be read from the store: deploy it again to adopt its running instances`,
  );
}

/** Returns the app in the request path, or all apps of the group for a path such as "/group/*". */
function appsAt(state: MarathonState, request: HttpRequest): readonly AppDefinition[] {
  const id = idInPath(request);
  if (!id.endsWith("/*")) return [requireApp(state, id)];
  const group = id.slice(0, -2) || "/";
  return [...state.apps.values()].filter((app) => isWithin(app.id, group));
}

function listApps(context: ApiContext, { query }: HttpRequest): HttpResponse {
  const { state, clock, proxies } = context;
  const now = state();
  const isForProxy = query.get("view") === "routing";
  const proxy = isForProxy ? query.get("proxy") : undefined;
  if (proxy !== undefined && query.flag("served", false)) {
    proxies()?.serves(proxy, query.flag("refused", false));
    return jsonResponse(200, {});
  }
  if (proxy !== undefined) proxies()?.asks(proxy, clock.monotonic());
  const isAwaited = proxy !== undefined && (awaitsProxies(now) || proxies()?.isBehind(proxy) === true);
  const receipt = isAwaited ? { wantsReceipt: true } : {};
  const [cmd, id, label] = [query.get("cmd"), query.get("id"), query.get("label")];
  const matches = label === undefined ? () => true : parseLabelSelector(label);
  const view = { embeds: embedsOf(query.all("embed")), now: clock.now() };
  const apps = [...now.apps.values()].filter(
    (app) =>
      (cmd === undefined || contains(app.cmd ?? "", cmd)) &&
      (id === undefined || contains(app.id, id)) &&
      matches(app.labels),
  );
  const unreadable = query.all("embed").includes("unreadable") ? { unreadable: [...now.unreadable] } : {};
  const waitsOf = query.all("embed").includes("apps.waitsFor")
    ? createWaitReasonLookup(now, momentOf(clock))
    : undefined;
  const infoOf = (app: AppDefinition) =>
    isForProxy
      ? routingInfo(now, app, context.databaseSettings?.())
      : Object.assign(appInfo(now, app, view), waitsOf?.(app));
  const cluster = isForProxy && clusterRoutingInfo(context);
  return jsonResponse(200, { apps: new JsonList(apps, infoOf), ...unreadable, ...receipt, ...cluster });
}

const contains = (text: string, part: string): boolean => text.toLowerCase().includes(part.toLowerCase());

async function createApp(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const warnings: string[] = [];
  const update = parseAppUpdate(withoutVersion(await jsonBodyOf(request)), warnings);
  if (update.id === undefined) throw invalidJson([{ path: "/id", errors: ["error.path.missing"] }]);
  const command: Command = { kind: "createApp", update, force: isForced(request) };
  const result = await runWithReachableTargets(context, command);
  const id = absoluteId(update.id);
  const app = requireApp(context.state(), id);
  publishPostEvent(context, request, app);
  const body = {
    ...appInfo(context.state(), app, { embeds: new Set(), now: 0 }),
    tasksStaged: 0,
    tasksRunning: 0,
    tasksHealthy: 0,
    tasksUnhealthy: 0,
    deployments: [{ id: result.deploymentId }],
    tasks: [],
  };
  warnings.push(...(await deployWarnings(context, command)));
  const headers = {
    Location: id,
    "Marathon-Deployment-Id": result.deploymentId ?? "",
    ...warningHeaders(warnings, result),
  };
  return jsonResponse(201, body, headers);
}

/** Drops `version`, which a definition copied from another app may still contain. */
function withoutVersion(body: JsonValue): JsonValue {
  if (typeof body !== "object" || body === null || Array.isArray(body)) return body;
  return Object.fromEntries(Object.entries(body).filter(([key]) => key !== "version")) as JsonValue;
}

function publishPostEvent({ hub, clock }: ApiContext, request: HttpRequest, app: AppDefinition): void {
  hub.publish({
    eventType: "api_post_event",
    timestamp: new Date(clock.now()).toISOString(),
    clientIp: request.clientAddress,
    uri: request.path,
    appDefinition: appJson(app),
  });
}

/**
 * Publishes `api_post_event` for each app that was changed in place. Load balancers written for upstream reload only on
 * task changes and on this event, so they would otherwise miss the change.
 */
export function publishInPlaceChanges(
  context: ApiContext,
  request: HttpRequest,
  { version }: CommandResult,
): void {
  for (const app of context.state().apps.values())
    if (app.version === version && app.lastConfigChangeAt !== version)
      publishPostEvent(context, request, app);
}

async function updateOne(context: ApiContext, request: HttpRequest, create: boolean): Promise<HttpResponse> {
  const id = idInPath(request);
  const warnings: string[] = [];
  const update = parseAppUpdate(await jsonBodyOf(request), warnings);
  if (id.endsWith("/*")) return await updateGroupApps(context, request, update, warnings);
  // A group's files give an app's ID relative to the group.
  const bodyId = update.id ?? id;
  if (absoluteId(bodyId) !== id && absoluteId(bodyId, parentOf(id)) !== id)
    warnings.push(`/id has no effect: the URL already names the app ${id}`);
  const command: Command = {
    kind: "updateApps",
    updates: [{ id, update }],
    partial: !create || request.query.flag("partialUpdate", true),
    create,
    ...forceOf(request),
    restart: forcesRestart(request),
  };
  const result = await runWithReachableTargets(context, command);
  publishPostEvent(context, request, requireApp(context.state(), id));
  warnings.push(...(await deployWarnings(context, command)));
  const answer = result.created === true ? { status: 201, location: id } : {};
  return deploymentResponse(result, { ...answer, warnings });
}

async function updateGroupApps(
  context: ApiContext,
  request: HttpRequest,
  update: AppUpdate,
  warnings: string[],
): Promise<HttpResponse> {
  const updates = appsAt(context.state(), request).map(({ id }) => ({ id, update }));
  const command: Command = {
    kind: "updateApps",
    updates,
    partial: true,
    create: false,
    force: isForced(request),
    restart: forcesRestart(request),
  };
  const result = await runWithReachableTargets(context, command);
  publishInPlaceChanges(context, request, result);
  warnings.push(...(await deployWarnings(context, command)));
  return deploymentResponse(result, { warnings });
}

async function updateMany(
  context: ApiContext,
  request: HttpRequest,
  create: boolean,
  dryRun = false,
): Promise<HttpResponse> {
  const body = await jsonBodyOf(request);
  if (!Array.isArray(body)) throw invalidJson([{ path: "/", errors: ["error.expected.jsarray"] }]);
  checkRequestSize(body.length);
  const warnings: string[] = [];
  const named = new Set<AppId>();
  const updates = (body as readonly JsonValue[]).map((item, index) => {
    const path = `(${index})`;
    const update = parseAppUpdate(item, warnings, path);
    if (update.id === undefined) throw invalidJson([{ path: `${path}/id`, errors: ["error.path.missing"] }]);
    const id = absoluteId(update.id);
    if (named.has(id)) throw invalidObject([violation(`${path}/id`, `${id} appears twice in the request`)]);
    named.add(id);
    return { id, update, path };
  });
  const partial = !create || request.query.flag("partialUpdate", true);
  const options = {
    force: isForced(request),
    restart: forcesRestart(request),
    ageMs: deployAgeOf(request),
    dryRun,
  };
  const command: Command = { kind: "updateApps", updates, partial, create, ...options };
  const result = await runWithReachableTargets(context, command);
  if (!dryRun) publishInPlaceChanges(context, request, result);
  warnings.push(...(await deployWarnings(context, command)));
  if (dryRun) return planResponse(result, warnings);
  return deploymentResponse(result, { warnings });
}

function showApp({ state, clock, holdings = () => [] }: ApiContext, request: HttpRequest): HttpResponse {
  const now = state();
  const embeds = embedsOf(["app.tasks", "app.lastTaskFailure", ...request.query.all("embed")]);
  const view = { embeds, now: clock.now() };
  const infos = appsAt(now, request).map((app) => appInfo(now, app, view));
  if (idInPath(request).endsWith("/*")) return jsonResponse(200, { "*": infos });
  const isExplained = request.query.all("embed").includes("app.waitsFor");
  const explain = (id: string, moment = momentOf(clock)): readonly string[] => [
    ...waitsFor(now, id, moment),
    ...describeCapacityHolders(now, id, { now: moment.monotonic, holdings }),
  ];
  const waits = isExplained ? { waitsFor: explain(idInPath(request)) } : {};
  return jsonResponse(200, { app: { ...infos[0], ...waits } });
}

async function deleteApp(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const wipe = request.query.flag("wipe", false) || undefined;
  const command = { kind: "deleteApp", id: idInPath(request), force: isForced(request, true), wipe } as const;
  return deploymentResponse(await context.run(command));
}

async function restartApp(
  context: ApiContext,
  request: HttpRequest,
  pullsImage?: boolean,
): Promise<HttpResponse> {
  const command = {
    kind: "restartApp",
    id: idInPath(request),
    ...forceOf(request),
    pullsImage,
  } as const;
  return deploymentResponse(await context.run(command));
}

function listVersions({ state }: ApiContext, request: HttpRequest): HttpResponse {
  const id = requireApp(state(), idInPath(request)).id;
  const all = (state().versions.get(id) ?? []).toReversed();
  const versions = all.map(({ version }) => version);
  if (!request.query.all("embed").includes("givenUp")) return jsonResponse(200, { versions });
  return jsonResponse(200, { versions, givenUp: all.flatMap(({ givenUp }) => givenUp ?? []) });
}

function showVersion({ state }: ApiContext, request: HttpRequest): HttpResponse {
  const id = requireApp(state(), idInPath(request)).id;
  const version = normalizeVersion(request.params.version ?? "");
  const definition = definitionOf(state(), id, version);
  if (definition === undefined) throw unknownApp(id, version);
  return jsonResponse(200, appJson(definition));
}

export const wantsText = (request: HttpRequest): boolean => {
  const accept = request.header("accept") ?? "";
  return accept.includes("text/plain") && !accept.includes("application/json");
};

function listTasks({ state }: ApiContext, request: HttpRequest): HttpResponse {
  const now = state();
  const apps = appsAt(now, request);
  if (wantsText(request)) return textResponse(200, formatServiceEndpoints(now, apps));
  const instances = apps.flatMap(({ id }) => [...instancesOf(now, id).values()]);
  return jsonResponse(200, { tasks: new JsonList(instances, (instance) => cachedTaskJson(now, instance)) });
}

async function killMany(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const host = request.query.get("host");
  const all = appsAt(context.state(), request).flatMap(({ id }) => [
    ...instancesOf(context.state(), id).values(),
  ]);
  const chosen = all.filter((instance) => host === undefined || host === "*" || instance.host === host);
  return await killAndRespond(context, request, chosen, (tasks) => ({ tasks }));
}

async function killOne(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const app = requireApp(context.state(), idInPath(request));
  const task = request.params.task ?? "";
  const instance = instancesOf(context.state(), app.id).get(task);
  if (instance === undefined) throw unknownTask(task);
  return await killAndRespond(context, request, [instance], ([first]) => ({ task: first }));
}

export async function killAndRespond(
  context: ApiContext,
  request: HttpRequest,
  instances: readonly Instance[],
  body: (tasks: readonly unknown[]) => unknown,
): Promise<HttpResponse> {
  const scale = request.query.flag("scale", false);
  const wipe = request.query.flag("wipe", false);
  const replace = request.query.flag("replace", false);
  if (scale && wipe) throw apiError(400, "You cannot use scale and wipe at the same time.");
  if (replace && (scale || wipe)) throw apiError(400, "You cannot use replace with scale or wipe.");
  const tasks = instances.map((instance) => taskJson(context.state(), instance));
  const ids = instances.map(({ id }) => id);
  const result = await context.run({
    kind: "killTasks",
    ids,
    scale,
    wipe,
    replace,
    force: isForced(request),
  });
  return scale ? deploymentResponse(result) : jsonResponse(200, body(tasks));
}

/** Routes for /v2/tasks, /v2/queue, /v2/history, /v2/failures, and information about this Marathon. */

import { compact } from "../../../base/data/compact.ts";
import { isJsonObject } from "../../../base/data/json.ts";
import { momentOf } from "../../../base/time/clock.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import {
  emptyResponse,
  type HttpResponse,
  jsonResponse,
  redirectResponse,
  textResponse,
} from "../../http/response.ts";
import { JsonList } from "../../http/server/json-text.ts";
import { instanceById, type MarathonState } from "../core/state.ts";
import { backupSetsOf } from "../core/volumes/host-path-sets.ts";
import { apiError, invalidJson } from "../model/api-error.ts";
import { appOfInstance, type Instance, isMeantToRun } from "../model/instance.ts";
import { absoluteId } from "../model/path-id.ts";
import { backupMetricsText, type SetStatus } from "../volumes/backup-status.ts";
import { type ApiContext, jsonBodyOf } from "./api-context.ts";
import { killAndRespond, wantsText } from "./apps-routes.ts";
import { redactCallbackUrl } from "./event-hub.ts";
import { metricsJson, metricsText } from "./metrics.ts";
import { queueJson } from "./queue-json.ts";
import { cachedTaskJson, formatServiceEndpoints } from "./task-json.ts";
import { volumesRoutes } from "./volumes-routes.ts";

export const miscRoutes = (context: ApiContext): readonly Route[] => [
  { method: "GET", path: "/v2/tasks", handle: (request) => listTasks(context, request) },
  { method: "POST", path: "/v2/tasks/delete", handle: (request) => deleteTasks(context, request) },
  { method: "POST", path: "/v2/tasks/keep", handle: (request) => keepTasks(context, request) },
  ...volumesRoutes(context),
  { method: "GET", path: "/v2/queue", handle: (request) => showQueue(context, request) },
  { method: "DELETE", path: "/v2/queue/*id/delay", handle: (request) => resetDelay(context, request) },
  { method: "GET", path: "/v2/history/*id", handle: (request) => showHistory(context, request) },
  { method: "GET", path: "/v2/failures/*id", handle: (request) => showFailures(context, request) },
  { method: "GET", path: "/v2/info", handle: () => jsonResponse(200, infoJson(context)) },
  { method: "GET", path: "/v2/leader", handle: (request) => showLeader(context, request) },
  { method: "DELETE", path: "/v2/leader", handle: (request) => abdicate(context, request) },
  { method: "GET", path: "/v2/plugins", handle: () => jsonResponse(200, { plugins: [] }) },
  { method: "GET", path: "/v2/pods", handle: () => jsonResponse(200, []) },
  { method: "GET", path: "/v2/pods::status", handle: () => jsonResponse(200, []) },
  // go-marathon and the DC/OS CLI request /v2/pods/::status.
  {
    method: "GET",
    path: "/v2/pods/:id",
    handle: ({ params }) =>
      params["id"] === "::status"
        ? jsonResponse(200, [])
        : jsonResponse(404, { message: "There are no pods" }),
  },
  { method: "POST", path: "/v2/pods", handle: rejectPod },
  { method: "GET", path: "/ping", handle: ping },
  { method: "GET", path: "/metrics", handle: (request) => showMetrics(context, request) },
  {
    method: "GET",
    path: "/metrics/prometheus",
    handle: async (request) => textResponse(200, await prometheusMetrics(context, request)),
  },
  { method: "GET", path: "/config", handle: () => jsonResponse(200, context.info.marathonConfig) },
  { method: "GET", path: "/", handle: () => redirectResponse(302, "/ui/") },
  { method: "GET", path: "/help", handle: () => redirectResponse(302, "/ui/") },
];

const allInstances = (state: MarathonState): readonly Instance[] =>
  [...state.instances.values()].flatMap((instances) => [...instances.values()]);

function listTasks({ state }: ApiContext, request: HttpRequest): HttpResponse {
  const now = state();
  if (wantsText(request)) return textResponse(200, formatServiceEndpoints(now, now.apps.values()));
  const statuses = request.query.all("status");
  const tasks = allInstances(now).filter((instance) => {
    const isRunning = instance.condition === "running" && isMeantToRun(instance);
    const isStaging = ["launching", "staging", "starting"].includes(instance.condition);
    return (
      statuses.length === 0 ||
      (statuses.includes("running") && isRunning) ||
      (statuses.includes("staging") && isStaging)
    );
  });
  return jsonResponse(200, { tasks: new JsonList(tasks, (instance) => cachedTaskJson(now, instance)) });
}

/** The backup gauges name apps, so they need a login. */
async function prometheusMetrics(context: ApiContext, request: HttpRequest): Promise<string> {
  if (!(await request.mayReadAllApps())) return metricsText(stateOrNone(context));
  const [state, backups] = [stateOrNone(context), context.backups?.()];
  const { settings } = backups?.access.read() ?? {};
  if (state === undefined || backups === undefined || settings === undefined) return metricsText(state);
  const { cluster, retention } = backups.overview();
  const statuses = new Map<string, Partial<SetStatus>>([
    ["cluster", compact({ backup: cluster })],
    ["retention", compact({ backup: retention })],
    ...backupSetsOf(state).map((set) => [set.key, backups.statusOf(set, settings)] as const),
  ]);
  return metricsText(state) + backupMetricsText(statuses);
}

/** Returns JSON like upstream, unless the client asks for text, as Prometheus does. */
const showMetrics = async (context: ApiContext, request: HttpRequest): Promise<HttpResponse> =>
  wantsText(request)
    ? textResponse(200, await prometheusMetrics(context, request))
    : jsonResponse(200, metricsJson(stateOrNone(context)));

async function namedTasks(context: ApiContext, request: HttpRequest): Promise<readonly Instance[]> {
  const body = await jsonBodyOf(request);
  const ids = isJsonObject(body) ? body.ids : undefined;
  if (!Array.isArray(ids)) throw invalidJson([{ path: "/ids", errors: ["error.expected.jsarray"] }]);
  const names = ids.filter((id): id is string => typeof id === "string");
  return names.flatMap((id) => instanceById(context.state(), appOfInstance(id), id) ?? []);
}

async function deleteTasks(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  return await killAndRespond(context, request, await namedTasks(context, request), (tasks) => ({ tasks }));
}

async function keepTasks(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const ids = (await namedTasks(context, request)).map(({ id }) => id);
  await context.run({ kind: "keepTasks", ids });
  return emptyResponse(204);
}

function showQueue({ state, clock }: ApiContext, { query }: HttpRequest): HttpResponse {
  const queue = queueJson(state(), momentOf(clock), new Set(query.all("embed")));
  return jsonResponse(200, { queue: new JsonList(queue) });
}

/** Returns an app's history, even if the app has been deleted. */
const showHistory = ({ history }: ApiContext, { params }: HttpRequest): HttpResponse =>
  jsonResponse(200, { history: history(absoluteId(params.id ?? "")) });

/** Returns an app's stored failures, even if the app has been deleted. */
async function showFailures(context: ApiContext, { params }: HttpRequest): Promise<HttpResponse> {
  // Throws 503 until this leader has loaded its state. An empty list would claim that the app never failed.
  context.state();
  return jsonResponse(200, { failures: await context.failures(absoluteId(params.id ?? "")) });
}

async function resetDelay(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const id = absoluteId(request.params.id ?? "");
  if (!context.state().queue.has(id)) throw apiError(404, `Application ${id} not found in tasks queue.`);
  await context.run({ kind: "resetDelay", id });
  return emptyResponse(204);
}

/** The flags that upstream Marathon shows in /v2/info. Strict clients reject any others. */
const configKeys: ReadonlySet<string> = new Set([
  "access_control_allow_origin",
  "checkpoint",
  "decline_offer_duration",
  "default_network_name",
  "failover_timeout",
  "framework_name",
  "hostname",
  "local_port_max",
  "local_port_min",
  "master",
  "mesos_leader_ui_url",
  "mesos_role",
  "mesos_user",
  "reconciliation_interval",
  "task_launch_timeout",
]);

function infoJson(context: ApiContext) {
  const { info } = context;
  const config = Object.entries(info.marathonConfig).filter(([key]) => configKeys.has(key));
  return {
    name: "marathon",
    version: info.version,
    buildref: "provision",
    elected: context.isLeader(),
    leader: context.leader() ?? null,
    frameworkId: stateOrNone(context)?.frameworkId ?? null,
    marathon_config: { mesos_leader_ui_url: context.masterUrl() ?? null, ...Object.fromEntries(config) },
    zookeeper_config: info.zookeeperConfig,
    http_config: info.httpConfig,
    event_subscriber: info.acceptsCallbacks
      ? { type: "http_callback", http_endpoints: info.callbackUrls.map(redactCallbackUrl) }
      : null,
  };
}

function stateOrNone(context: ApiContext): MarathonState | undefined {
  return context.isLeader() ? context.state() : undefined;
}

async function showLeader(context: ApiContext, { query }: HttpRequest): Promise<HttpResponse> {
  const leader = context.leader();
  if (leader === undefined) throw apiError(404, "There is no leader");
  const more = query.all("embed").includes("contenders") && { contenders: await context.contenders() };
  return jsonResponse(200, { leader, ...more });
}

function abdicate(context: ApiContext, { query }: HttpRequest): HttpResponse {
  const asked = ["backup", "restore"].find((name) => query.get(name) !== undefined);
  if (asked !== undefined) {
    const where = "use provision backup and provision restore instead";
    throw apiError(400, `The ${asked} parameter is not supported, and the leader has not changed: ${where}`);
  }
  if (!context.isLeader()) throw apiError(404, "There is no leader");
  context.abdicate();
  return jsonResponse(200, { message: "Leadership abdicated" });
}

function rejectPod(): never {
  throw apiError(501, "Pods are not supported: define each container as an app in one group");
}

/** Responds with "pong" in the format that the client accepts. */
function ping(request: HttpRequest): HttpResponse {
  if (request.accepts("text/plain")) return textResponse(200, "pong");
  if (request.accepts("application/json")) return jsonResponse(200, "pong");
  return emptyResponse(204);
}

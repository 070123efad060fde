/** Routes for /v2/deployments: running deployments, failed ones, and the outcome of a finished one. */

import { momentOf } from "../../../base/time/clock.ts";
import { waitAtMost } from "../../../base/time/timers.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { emptyResponse, type HttpResponse, jsonResponse } from "../../http/response.ts";
import { JsonList } from "../../http/server/json-text.ts";
import { deploymentJson, failedDeploymentJson } from "../core/deployments/deployment-json.ts";
import { awaitsPreDeploy } from "../core/deployments/pending-pre-deploy.ts";
import { hasConfigOf } from "../core/instances/reconcile-app.ts";
import { failedDeploymentsOf, instancesOf, type MarathonState } from "../core/state.ts";
import { type WaitingApp, waitingApps, waitReasonsWithoutDurations } from "../core/wait-reasons/waits-for.ts";
import { apiError } from "../model/api-error.ts";
import type { AppId, Version } from "../model/app.ts";
import { absoluteId } from "../model/path-id.ts";
import { type ApiContext, deploymentResponse, isForced } from "./api-context.ts";

export const deploymentsRoutes = (context: ApiContext): readonly Route[] => [
  { method: "GET", path: "/v2/deployments", handle: (request) => listDeployments(context, request) },
  { method: "GET", path: "/v2/deployments/failed", handle: () => listFailed(context) },
  { method: "GET", path: "/v2/deployments/:id/end", handle: (request) => showOutcome(context, request) },
  { method: "POST", path: "/v2/deployments/:id/promote", handle: (request) => promote(context, request) },
  { method: "DELETE", path: "/v2/deployments/:id", handle: (request) => endDeployment(context, request) },
];

/** The number of deployments, oldest first, whose wait reasons (`waitsFor`) are included in a response. */
const maxExplained = 10;

/**
 * Lists the running deployments. Extra fields such as `waitsFor` are sent only on request, because old clients reject
 * unknown fields.
 */
function listDeployments({ state, clock }: ApiContext, { query, user }: HttpRequest): HttpResponse {
  const [now, moment] = [state(), momentOf(clock)];
  const isExplained = query.all("embed").includes("waitsFor");
  const hasGist = query.all("embed").includes("gist");
  const hasOutdated = query.all("embed").includes("outdated");
  const withEmbeds = (one: WaitingApp) => ({
    ...one,
    gist: hasGist ? waitReasonsWithoutDurations(now, one.app, moment) : undefined,
    preDeploy:
      (query.all("embed").includes("preDeploy") && awaitsPreDeploy(now, now.apps.get(one.app))) || undefined,
    outdated: hasOutdated ? outdatedVersions(now, one.app) : undefined,
  });
  const all = [...now.deployments.values()].map((deployment, index) => ({
    ...deploymentJson(now, deployment),
    reverts: query.all("embed").includes("reverts") ? deployment.reverts : undefined,
    readOnly: (query.all("embed").includes("readOnly") && user?.rights === "read") || undefined,
    waitsFor:
      isExplained && index < maxExplained ? waitingApps(now, deployment, moment).map(withEmbeds) : undefined,
  }));
  return jsonResponse(200, new JsonList(all));
}

/**
 * Returns the versions of the tasks that will be replaced. A client cannot infer this from the dates, because a
 * rollback replaces the newer tasks.
 */
function outdatedVersions(state: MarathonState, id: AppId): readonly Version[] {
  const app = state.apps.get(id);
  const outdated = [...instancesOf(state, id).values()].filter(
    (one) => app === undefined || !hasConfigOf(one, app),
  );
  return [...new Set(outdated.map(({ version }) => version))];
}

/** Lists the failed deployments, newest first. */
const listFailed = ({ state }: ApiContext): HttpResponse =>
  jsonResponse(200, failedDeploymentsOf(state()).toReversed().map(failedDeploymentJson));

/** Reports a deployment's outcome. The response names no app, so any user who knows the ID may read it. */
async function showOutcome(context: ApiContext, { params, query }: HttpRequest): Promise<HttpResponse> {
  const [id, waitMs] = [params.id ?? "", query.get("waitMs")];
  if (waitMs !== undefined) {
    if (!/^\d{1,12}$/.test(waitMs)) throw apiError(400, "waitMs must be a number of milliseconds");
    await awaitEnd(context, id, Math.min(Number(waitMs), maxWaitMs));
  }
  const [found, behind] = [context.hasSucceeded(id), context.proxiesBehind()];
  return jsonResponse(200, {
    hasSucceeded: found,
    proxiesBehind: found && behind.length > 0 ? behind : undefined,
  });
}

/** Shorter than the time after which the command line reports Marathon as unresponsive. */
const maxWaitMs = 2_000;

async function awaitEnd({ hub, state, hasSucceeded }: ApiContext, id: string, ms: number): Promise<void> {
  if (hasSucceeded(id) !== undefined || !state().deployments.has(id)) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = hub.listen((event) => {
    if (event.id === id && hasSucceeded(id) !== undefined) resolve();
  }, resolve);
  await waitAtMost(ms, promise).finally(stop);
}

async function promote(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const { params, query } = request;
  const [app, ...others] = query.all("app").map((id) => absoluteId(id));
  // Ignoring a misspelled parameter would promote every app.
  if (others.length > 0 || query.names().some((name) => name !== "app"))
    throw apiError(400, "Nothing was promoted: use ?app=/id for one app, or no parameter for all");
  const canaries = context.state().deployments.get(params.id ?? "")?.canaries ?? {};
  request.noted.about = app === undefined ? Object.keys(canaries) : [app];
  return deploymentResponse(await context.run({ kind: "promoteDeployment", id: params.id ?? "", app }));
}

async function endDeployment(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const cancelOnly = isForced(request);
  const id = request.params.id ?? "";
  const result = await context.run({ kind: "revertDeployment", id, cancelOnly });
  return cancelOnly ? emptyResponse(202) : deploymentResponse(result);
}

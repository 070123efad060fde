/** `/v2/previews`. A preview has the access rights of its group. */
import type { z } from "zod";
import { appUrls } from "../../app-urls.ts";
import { canSee, mayDeploy } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import { requestedVhosts } from "../../ingress-host-names.ts";
import { type ApiContext, idInPath, jsonBodyOf } from "../api/api-context.ts";
import { rejectUnsupportedDryRuns } from "../api/dry-runs.ts";
import { notAPreview } from "../core/previews/change-previews.ts";
import { previewsOf } from "../core/previews/find-previews.ts";
import { appsOfProject } from "../core/projects/releases.ts";
import type { JobsState } from "../jobs/core/state.ts";
import { apiError, invalidObject } from "../model/api-error.ts";
import { type AppId, portsOf } from "../model/app.ts";
import { idErrors, parentOf } from "../model/path-id.ts";
import {
  type PreviewRecord,
  previewClaimSchema,
  previewProgressSchema,
  previewsGroup,
} from "../model/preview.ts";
import { violation } from "../model/validate/violation.ts";
import { isContentName } from "../secrets/content-name.ts";
import type { SecretStore } from "../secrets/secret-store.ts";
import { jobsIn, secretsIn } from "./preview-contents.ts";

/** None of these is limited to the user's groups. */
export interface PreviewsContext extends Pick<ApiContext, "state" | "run" | "ingresses"> {
  jobs(): JobsState;
  secrets(): SecretStore;
}

export function previewsRoutes(context: PreviewsContext): readonly Route[] {
  const path = "/v2/previews/*id";
  const routes: readonly Route[] = [
    { method: "GET", path: "/v2/previews", handle: (request) => list(context, request) },
    { method: "PUT", path, handle: (request) => claim(context, request) },
    { method: "PATCH", path, handle: (request) => advance(context, request) },
    { method: "DELETE", path, handle: (request) => remove(context, request) },
  ];
  return routes.map(rejectUnsupportedDryRuns);
}

function list(context: PreviewsContext, { user }: HttpRequest): HttpResponse {
  const previews = previewsOf(context.state())
    .filter(([id]) => user === undefined || canSee(user, id))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, preview]) => previewJson(context, id, preview));
  return jsonResponse(200, { previews, readOnly: user !== undefined && !mayDeploy(user) });
}

function previewJson(context: PreviewsContext, id: AppId, preview: PreviewRecord): object {
  const { createdAt, expiresAt, salt, hasPassword, data, isRemoving } = preview;
  const isPrepared = (data?.stage ?? "ready") === "ready";
  return {
    id,
    state: isRemoving ? "removing" : isPrepared ? "active" : "preparing",
    urls: urlsOf(context, id),
    createdAt: new Date(createdAt).toISOString(),
    expiresAt: new Date(expiresAt).toISOString(),
    dataFrom: data?.from,
    hasPassword,
    salt,
  };
}

function urlsOf({ state, ingresses }: PreviewsContext, id: AppId): readonly string[] {
  const [ingress] = ingresses();
  const urls = appsOfProject(state(), id)
    .filter(({ labels }) => requestedVhosts(labels).length > 0)
    .flatMap((app) =>
      portsOf(app).flatMap(({ protocol, containerPort = 0 }, portIndex) =>
        appUrls(
          { ...app, ports: [] },
          { portIndex, protocol, containerPort },
          { ingress, address: undefined },
        ),
      ),
    );
  return urls.map(({ url }) => url);
}

/** Returns the preview's ID. Throws ApiError unless the user may change it. */
function writableId(request: HttpRequest): AppId {
  const [id, { user }] = [idInPath(request), request];
  if (user !== undefined && !(mayDeploy(user) && canSee(user, id)))
    throw apiError(403, `User ${user.name} needs the "deploy" right on ${id} to change this preview`);
  if (parentOf(parentOf(id)) !== previewsGroup || idErrors(id).length > 0)
    throw apiError(422, `'${id}' is not the ID of a preview, such as ${previewsGroup}/shop/pr-12`);
  return id;
}

async function bodyOf<T>(request: HttpRequest, schema: z.ZodType<T>): Promise<T> {
  const { data, error } = schema.safeParse(await jsonBodyOf(request));
  if (error === undefined) return data;
  throw invalidObject(error.issues.map(({ path, message }) => violation(`/${path.join("/")}`, message)));
}

async function claim(context: PreviewsContext, request: HttpRequest): Promise<HttpResponse> {
  const [id, { user }] = [writableId(request), request];
  const body = await bodyOf(request, previewClaimSchema);
  if (body.dryRun) request.noted.dryRun = true;
  if (body.data !== undefined && user !== undefined && !canSee(user, body.data.from))
    throw apiError(403, `User ${user.name} needs access to ${body.data.from} to copy its data`);
  // Removing the preview would delete these too.
  if (context.state().projects.get(id)?.preview === undefined) {
    if (jobsIn(context.jobs(), id).length > 0) throw notAPreview(id, "jobs");
    if (!secretsIn(context.secrets(), id).every(isContentName)) throw notAPreview(id, "secrets");
  }
  await context.run({ kind: "claimPreview", id, claim: body });
  return jsonResponse(200, {});
}

async function advance(context: PreviewsContext, request: HttpRequest): Promise<HttpResponse> {
  const id = writableId(request);
  await context.run({ kind: "advancePreview", id, progress: await bodyOf(request, previewProgressSchema) });
  return jsonResponse(200, {});
}

async function remove(context: PreviewsContext, request: HttpRequest): Promise<HttpResponse> {
  const id = writableId(request);
  const { projects, apps } = context.state();
  if (projects.get(id)?.preview === undefined) {
    if (![...apps.keys()].some((app) => `${app}/`.startsWith(`${id}/`)))
      return jsonResponse(200, { existed: false });
    throw apiError(409, `${id} is not a preview, so nothing was removed`);
  }
  await context.run({ kind: "removePreview", id });
  return jsonResponse(202, { existed: true });
}

/** `/v2/volumes/snapshots` and `/v2/volumes/operations`. Users reach only the volumes and snapshots of their groups. */
import { canSee, mayDeploy } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import { jsonBodyOf } from "../api/api-context.ts";
import { rejectUnsupportedDryRuns } from "../api/dry-runs.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError, invalidObject } from "../model/api-error.ts";
import { absoluteId, isWithin } from "../model/path-id.ts";
import { violation } from "../model/validate/violation.ts";
import { type Operation, operationJson, planJson } from "./operation.ts";
import { operationRequestSchema } from "./plan.ts";
import { findHostPathSets } from "./plan-host-paths.ts";
import { findSets, type Visibility } from "./select-sets.ts";
import { isSnapshotOf, ownerOf } from "./snapshots.ts";
import type { VolumeService } from "./volume-service.ts";

export interface OperationsContext {
  /** Returns the whole state, including apps that the user may not see. */
  state(): MarathonState;
  volumes(): VolumeService;
}

export const operationsPath = "/v2/volumes/operations";

export const operationsRoutes = (context: OperationsContext): readonly Route[] =>
  [
    {
      method: "GET",
      path: "/v2/volumes/snapshots",
      handle: (request: HttpRequest) => listSnapshots(context, request),
    },
    {
      method: "GET",
      path: operationsPath,
      handle: (request: HttpRequest) =>
        jsonResponse(200, { operations: visibleOperations(context, request).map(operationJson) }),
    },
    { method: "POST", path: operationsPath, handle: (request: HttpRequest) => start(context, request) },
    {
      method: "DELETE",
      path: `${operationsPath}/:operation`,
      handle: (request: HttpRequest) => cancel(context, request),
    },
  ].map(rejectUnsupportedDryRuns);

const visibilityOf =
  ({ user }: HttpRequest): Visibility =>
  (id) =>
    user === undefined || canSee(user, id);

function requireDeployRight({ user }: HttpRequest): void {
  if (user !== undefined && !mayDeploy(user))
    throw apiError(403, `User ${user.name} has read-only access: changes need the "deploy" right`);
}

const visibleOperations = ({ volumes }: OperationsContext, request: HttpRequest): readonly Operation[] =>
  volumes().operations.filter(({ plan }) => visibilityOf(request)(plan.set.owner));

/** Also lists the snapshots of apps that no longer exist. */
async function listSnapshots(
  { state, volumes }: OperationsContext,
  request: HttpRequest,
): Promise<HttpResponse> {
  const [target, isVisible] = [request.query.get("target") ?? "/", visibilityOf(request)];
  const [sets, id] = [
    [...findSets(state(), target, isVisible), ...findHostPathSets(target, { state: state(), isVisible })],
    absoluteId(target),
  ];
  const snapshots = (await volumes().access.snapshots(sets)).filter(
    (one) =>
      isVisible(ownerOf(one)) &&
      (one.volumeIds?.includes(target) ||
        isWithin(ownerOf(one), id) ||
        one.apps.includes(id) ||
        sets.some((set) => isSnapshotOf(set, one))),
  );
  return jsonResponse(200, { snapshots });
}

async function start({ volumes }: OperationsContext, request: HttpRequest): Promise<HttpResponse> {
  const { data: body, error } = operationRequestSchema.safeParse(await jsonBodyOf(request));
  if (error !== undefined)
    throw invalidObject(error.issues.map(({ path, message }) => violation(`/${path.join("/")}`, message)));
  request.noted.about = [body.target];
  requireDeployRight(request);
  const { plans, skipped } = await volumes().plan(body, visibilityOf(request));
  const call = `volume ${body.action}`;
  if (request.query.flag("dryRun", false))
    return { ...jsonResponse(200, { operations: plans.map(planJson), skipped }), call };
  return { ...jsonResponse(202, { operations: volumes().start(plans).map(operationJson), skipped }), call };
}

function cancel(context: OperationsContext, request: HttpRequest): HttpResponse {
  requireDeployRight(request);
  const id = request.params.operation;
  const operation = visibleOperations(context, request).find((one) => one.id === id);
  if (operation === undefined) throw apiError(404, `Operation '${id}' does not exist`);
  request.noted.about = [operation.plan.set.key];
  operation.cancel.abort(new Error("canceled by a user"));
  return jsonResponse(202, operationJson(operation));
}

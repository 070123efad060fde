/** Routes for /v2/releases: list and restore the releases of a Compose project. */
import { canSee } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import { planJson } from "../core/changes/plan-text.ts";
import { stepJson } from "../core/deployments/deployment-json.ts";
import { hasSucceeded, isDeploying, releasesOf } from "../core/projects/releases.ts";
import {
  keptImagesOf,
  planRestoration,
  type Restoration,
  unknownProject,
  unrestorable,
} from "../core/projects/restore-release.ts";
import { ApiError } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { appJson } from "../model/app-json.ts";
import type { Release } from "../model/compose-project.ts";
import { secretNamesIn } from "../secrets/references.ts";
import { type ApiContext, deploymentResponse, forceOf, idInPath, warningHeaders } from "./api-context.ts";
import { publishInPlaceChanges } from "./apps-routes.ts";
import { positiveIntegerOf, releaseUserOf } from "./release-query.ts";

export const releasesRoutes = (context: ApiContext): readonly Route[] => [
  { method: "GET", path: "/v2/releases/*id", handle: (request) => listReleases(context, request) },
  { method: "POST", path: "/v2/releases/*id", handle: (request) => restore(context, request) },
];

/** A release names all services, so a user who is limited to some of them sees none. */
function requireProject({ state }: ApiContext, request: HttpRequest): AppId {
  const id = idInPath(request);
  const isHidden = request.user !== undefined && !canSee(request.user, id);
  if (isHidden || releasesOf(state(), id).length === 0) throw unknownProject(id);
  return id;
}

function listReleases(context: ApiContext, request: HttpRequest): HttpResponse {
  const id = requireProject(context, request);
  const state = context.state();
  const all = releasesOf(state, id);
  const current = all.findLast(hasSucceeded);
  const stateOf = (release: Release): string => {
    if (hasSucceeded(release)) return release === current ? "current" : "superseded";
    return isDeploying(state, release) ? "deploying" : "failed";
  };
  const releases = all.toReversed().map((release) => {
    const { user, commit, isDirty, restores, undoes, changedVariables } = release;
    const problem = problemWith(context, id, release);
    const services = release.changes.map(({ appId, before }) => ({
      appId,
      change: before === undefined ? "added" : appId in release.apps ? "changed" : "removed",
    }));
    const origin = { id: release.id, time: release.version, user, commit, isDirty };
    return {
      ...origin,
      services,
      changedVariables,
      state: stateOf(release),
      restores,
      undoes,
      isRestorable: problem === undefined,
      problem,
    };
  });
  const appIds = new Set(
    all.flatMap(({ apps, changes }) => [...Object.keys(apps), ...changes.map(({ appId }) => appId)]),
  );
  return jsonResponse(200, {
    releases,
    keptImages: [...appIds].flatMap((appId) => keptImagesOf(state, appId)),
  });
}

function problemWith(context: ApiContext, id: AppId, release: Release): string | undefined {
  try {
    checkedRestoration(context, id, release.id);
    return undefined;
  } catch (error) {
    if (error instanceof ApiError) return error.message;
    throw error;
  }
}

/** Also checks the secrets and uploaded files, which are not part of the state. */
function checkedRestoration(context: ApiContext, id: AppId, to: number | undefined): Restoration {
  const restoration = planRestoration(context.state(), { id, to });
  for (const [appId, app] of restoration.apps) {
    const lost = secretNamesIn(app?.secrets).find((name) => context.isSecretUsable?.(name) === false);
    if (lost !== undefined)
      throw unrestorable(
        restoration.target,
        `the secret or file "${lost}" of ${appId} is gone or cannot be decrypted`,
      );
  }
  return restoration;
}

async function restore(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const id = requireProject(context, request);
  const [to, dryRun] = [positiveIntegerOf(request, "to"), request.query.flag("dryRun", false)];
  const { target, undone, apps } = checkedRestoration(context, id, to);
  const user = releaseUserOf(request);
  const result = await context.run({
    kind: "restoreRelease",
    id,
    to,
    ...forceOf(request),
    dryRun,
    user,
  });
  if (!dryRun) {
    publishInPlaceChanges(context, request, result);
    return deploymentResponse(result);
  }
  const body = {
    steps: result.steps?.map(stepJson),
    ...planJson(result.plan ?? []),
    restores: target.id,
    undoes: undone?.id,
    apps: [...apps.values()].flatMap((app) => (app === undefined ? [] : appJson(app))),
  };
  return jsonResponse(200, body, warningHeaders([], result));
}

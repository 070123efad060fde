/** `/v2/variables/{id}`: the variables of a Compose project. GET lists them. POST also returns values, and is audited. */
import { parseJson } from "../../../base/data/parse-json.ts";
import { composeServiceLabel } from "../../compose-service-label.ts";
import { canSee, mayDeploy } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import {
  type DeployedService,
  listVariables,
  noVariables,
  type ProjectVariables,
  variablesSchema,
} from "../../project-variables.ts";
import { idInPath } from "../api/api-context.ts";
import { projectClaimOf } from "../api/release-query.ts";
import { isOwner } from "../core/projects/claim-group.ts";
import { appsOfProject, releasesOf } from "../core/projects/releases.ts";
import { variablesSecretOf } from "../core/projects/variables.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError } from "../model/api-error.ts";
import type { AppDefinition, AppId } from "../model/app.ts";
import { specJson } from "../model/app-json.ts";
import { parentOf } from "../model/path-id.ts";
import { groupOfContentName } from "./content-name.ts";
import type { SecretStore } from "./secret-store.ts";

export interface VariablesContext {
  secrets(): SecretStore;
  state(): MarathonState;
}

export const variablesRoutes = (context: VariablesContext): readonly Route[] => [
  { method: "GET", path: "/v2/variables/*id", handle: (request) => list(context, request) },
  { method: "POST", path: "/v2/variables/*id", handle: (request) => read(context, request) },
];

function requireGroup(request: HttpRequest): AppId {
  const [id, { user }] = [idInPath(request), request];
  if (user === undefined || canSee(user, id)) return id;
  throw apiError(403, `User ${user.name} can only use variables within ${user.groups.join(", ")}, not ${id}`);
}

/** Undefined if no deploy has stored them, or if they cannot be decrypted. */
export function variablesOf(context: VariablesContext, id: AppId): ProjectVariables | undefined {
  const name = variablesSecretOf(context.state(), id);
  if (name === "") return noVariables;
  const text = name === undefined ? undefined : context.secrets().read(name)?.toString();
  try {
    return text === undefined ? undefined : variablesSchema.parse(parseJson(text));
  } catch {
    // The parser's message would quote a value.
    throw apiError(422, `The variables of ${id} are in an unknown format. Upgrade the cluster`);
  }
}

function list(context: VariablesContext, request: HttpRequest): HttpResponse {
  const variables = variablesOf(context, requireGroup(request));
  return jsonResponse(200, { variables: variables && listVariables(variables) });
}

/** Whoever may deploy a project can read its values anyway, by running a command in a service. */
function read(context: VariablesContext, request: HttpRequest): HttpResponse {
  const { user } = request;
  if (user !== undefined && !mayDeploy(user))
    throw apiError(403, `User ${user.name} has read-only access: changes need the "deploy" right`);
  const [id, claim, state] = [requireGroup(request), projectClaimOf(request), context.state()];
  const variables = claim === undefined || isOwner(state, id, claim) ? variablesOf(context, id) : noVariables;
  const deployed = (variables === undefined ? appsOfProject(state, id) : []).flatMap((app) => {
    const service = app.labels[composeServiceLabel];
    return service === undefined ? [] : [[service, deployedServiceOf(app, context.secrets())]];
  });
  const release = releasesOf(state, id).at(-1)?.id ?? 0;
  const body = { release, variables, deployed: Object.fromEntries(deployed) };
  return jsonResponse(200, body, { "Cache-Control": "no-store" });
}

/** Returns only the values that a deploy of this project uploaded, and never a named secret. */
function deployedServiceOf(app: AppDefinition, store: SecretStore): DeployedService {
  const entryOf = (place: string, key: string): [string, string | null][] => {
    const name = app.secrets?.[key]?.source ?? "";
    return groupOfContentName(name) === parentOf(app.id)
      ? [[place, store.read(name)?.toString() ?? null]]
      : [];
  };
  const environment = Object.entries(app.env).flatMap(([key, value]): [string, string | null][] =>
    typeof value === "object" ? entryOf(key, value.secret) : value === "" ? [[key, ""]] : [],
  );
  const files = (app.container?.volumes ?? []).flatMap((volume) =>
    "secret" in volume && volume.unpack === undefined ? entryOf(volume.containerPath, volume.secret) : [],
  );
  return {
    environment: Object.fromEntries(environment),
    files: Object.fromEntries(files),
    image: app.container?.docker?.image.replace(/@.*/, "") ?? "",
    command: app.args?.join(" ") ?? "",
    definition: JSON.stringify(specJson(app)),
  };
}

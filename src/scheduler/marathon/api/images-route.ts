/**
 * `POST /v2/images/inspect`: checks the caller's rights, then has an agent inspect an image. Marathon keeps no state
 * for it: during a pull it names the agent, and the client repeats the request with that name.
 */
import { z } from "zod";
import { type MesosRoutesContext, requireLeadingMaster } from "../../console-routes/mesos-routes.ts";
import { canSee, mayDeploy } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import { type InspectionRequest, imageNameSchema } from "../../mesos/protocol/image-inspection.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { inspectOnAgents } from "../driver/inspect-on-agents.ts";
import type { ImageRightsCheck } from "../images/image-rights.ts";
import { apiError, invalidObject } from "../model/api-error.ts";
import { absoluteId } from "../model/path-id.ts";
import { violation } from "../model/validate/violation.ts";
import { checkSecretRights, checkSecretsExist, secretNamesIn } from "../secrets/references.ts";
import { secretName } from "../secrets/secret-name.ts";
import type { SecretStore } from "../secrets/secret-store.ts";
import { jsonBodyOf } from "./api-context.ts";
import { rejectUnsupportedDryRuns } from "./dry-runs.ts";

export interface ImagesContext {
  /** Returns the whole state, including apps that the user may not see. */
  state(): MarathonState;
  secrets(): SecretStore;
  readonly checkImages?: ImageRightsCheck;
  readonly mesos: MesosRoutesContext;
}

const bodySchema = z.strictObject({
  appId: z.string().min(1),
  image: imageNameSchema,
  pull: z.boolean().default(false),
  pullConfig: z.strictObject({ source: z.string() }).optional(),
  /** The agent that is pulling, from the previous response. */
  agentId: z.string().optional(),
});

export const imagesRoute = (context: ImagesContext): Route =>
  rejectUnsupportedDryRuns({
    method: "POST",
    path: "/v2/images/inspect",
    handle: (request) => inspect(context, request),
  });

async function inspect(context: ImagesContext, request: HttpRequest): Promise<HttpResponse> {
  const { data: body, error } = bodySchema.safeParse(await jsonBodyOf(request));
  if (error !== undefined)
    throw invalidObject(error.issues.map(({ path, message }) => violation(`/${path.join("/")}`, message)));
  const { user } = request;
  const appId = absoluteId(body.appId);
  request.noted.about = [appId];
  if (user !== undefined && (!mayDeploy(user) || !canSee(user, appId)))
    throw apiError(403, `User ${user.name} needs the "deploy" right on ${appId} to inspect its image`);
  context.checkImages?.({ user, ids: [appId], definition: body.image });
  const config = body.pullConfig && credentialsOf(context, request, { appId, ...body.pullConfig });
  const { agent, inspection } = await inspectOnAgents({
    image: body.image,
    platform: request.query.get("platform") || undefined,
    config,
    forcesPull: body.pull,
    pullingAgentId: body.agentId,
    preferredIds: new Set([...instancesOf(context.state(), appId).values()].map(({ agentId }) => agentId)),
    master: requireLeadingMaster(context.mesos),
    tls: context.mesos.tls,
  });
  if (inspection.state === "found")
    return jsonResponse(200, { host: agent.host, config: inspection.config, digest: inspection.digest });
  if (inspection.state === "pulling") return jsonResponse(202, { host: agent.host, agentId: agent.id });
  const why = inspection.state === "failed" ? inspection.message : "it was removed right after the pull";
  throw apiError(422, `The agent on ${agent.host} cannot get the image: ${why}`);
}

function credentialsOf(
  context: ImagesContext,
  { user }: HttpRequest,
  { appId, source }: { readonly appId: string; readonly source: string },
): InspectionRequest["config"] {
  const name = secretName(source);
  const isGranted = secretNamesIn(context.state().apps.get(appId)?.secrets).includes(name);
  const references = [{ name, path: "/pullConfig/source", isGranted }];
  checkSecretRights(references, user);
  checkSecretsExist(references, context.secrets());
  return { reference: { name }, value: { data: context.secrets().read(name)?.toString("base64") ?? "" } };
}

/** The `/v2/secrets` routes. None returns a value, and no error quotes a request body. */
import { z } from "zod";
import type { JsonObject } from "../../../base/data/json.ts";
import { parseJson } from "../../../base/data/parse-json.ts";
import { canSee, mayDeploy, type User } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { emptyResponse, type HttpResponse, jsonResponse } from "../../http/response.ts";
import { rejectUnsupportedDryRuns } from "../api/dry-runs.ts";
import { variablesSecretsOf } from "../core/projects/variables.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError, invalidObject } from "../model/api-error.ts";
import { violation } from "../model/validate/violation.ts";
import { previewCheckRoute } from "./preview-check-route.ts";
import { isSecretName, maxSecretBytes, mayUseSecret, secretName, secretNameRule } from "./secret-name.ts";
import type { SecretStatus, SecretStore } from "./secret-store.ts";
import { type JobSecrets, type SecretUsage, secretUsage } from "./secret-usage.ts";
import { secretValuesRoute } from "./secret-values-route.ts";
import { variablesRoutes } from "./variables-routes.ts";

/**
 * The data that the secrets routes need, not filtered by user. Each method throws ApiError 503 unless this Marathon is
 * the leader.
 */
export interface SecretsContext {
  secrets(): SecretStore;
  state(): MarathonState;
  jobs(): Iterable<JobSecrets>;
}

export function secretsRoutes(context: SecretsContext): readonly Route[] {
  const routes: readonly Route[] = [
    { method: "GET", path: "/v2/secrets", handle: (request) => listSecrets(context, request) },
    { method: "PUT", path: "/v2/secrets/*name", handle: (request) => setSecret(context, request) },
    { method: "DELETE", path: "/v2/secrets/*name", handle: (request) => removeSecret(context, request) },
    secretValuesRoute(() => context.secrets()),
    ...variablesRoutes(context),
    previewCheckRoute(context),
  ];
  return routes.map(rejectUnsupportedDryRuns);
}

function listSecrets(context: SecretsContext, { user }: HttpRequest): HttpResponse {
  const store = context.secrets();
  const usage = secretUsage(context.state(), context.jobs());
  const secrets = store.describe().filter(({ name }) => mayUseSecret(user, name));
  const missing = [...usage.keys()].filter((name) => !store.has(name) && mayUseSecret(user, name));
  return jsonResponse(200, {
    secrets: secrets.map((secret) => secretJson(secret, usage.get(secret.name), user)),
    missing: missing.sort().map((name) => ({ name, ...visibleUsage(usage.get(name), user) })),
  });
}

async function setSecret(context: SecretsContext, request: HttpRequest): Promise<HttpResponse> {
  const name = writableName(request);
  const value = valueIn(await request.text());
  const store = context.secrets();
  const change = await store.set(name, value);
  const usage = secretUsage(context.state(), context.jobs()).get(name);
  const [json] = store.describe([name]).map((secret) => secretJson(secret, usage, request.user));
  return jsonResponse(change === "created" ? 201 : 200, { ...json, change });
}

async function removeSecret(context: SecretsContext, request: HttpRequest): Promise<HttpResponse> {
  const name = writableName(request);
  const store = context.secrets();
  await store.remove(name, () => {
    if (variablesSecretsOf(context.state()).includes(name))
      throw apiError(
        409,
        `Secret '${name}' holds a project's variables. Change them with provision env unset`,
      );
    const usage = secretUsage(context.state(), context.jobs()).get(name);
    if (usage === undefined || !store.has(name)) return;
    const { apps, jobs } = visibleUsage(usage, request.user);
    const users = [...apps.map((id) => `app ${id}`), ...jobs.map((id) => `job ${id}`)].join(", ");
    throw apiError(
      409,
      `Secret '${name}' is used by ${users || "another group"}. Remove the references and wait for the deployment first`,
    );
  });
  return emptyResponse(204);
}

function writableName({ params, user }: HttpRequest): string {
  const name = secretName(params.name ?? "");
  if (user !== undefined && !mayDeploy(user))
    throw apiError(403, `User ${user.name} needs the "deploy" right to change secrets`);
  if (!isSecretName(name)) throw invalidObject([violation("/name", secretNameRule)]);
  if (user !== undefined && !mayUseSecret(user, name))
    throw apiError(
      403,
      `User ${user.name} can only change secrets within ${user.groups.join(", ")}, not ${name}`,
    );
  return name;
}

const bodySchema = z.union([
  z.strictObject({ value: z.string() }).transform(({ value }) => Buffer.from(value)),
  z
    .strictObject({ valueBase64: z.base64() })
    .transform(({ valueBase64 }) => Buffer.from(valueBase64, "base64")),
]);

function valueIn(body: string): Buffer {
  let value: Buffer;
  try {
    value = bodySchema.parse(parseJson(body));
  } catch {
    throw apiError(400, 'The request body must be {"value": "TEXT"} or {"valueBase64": "BASE64"}');
  }
  if (value.length > 0 && value.length <= maxSecretBytes) return value;
  throw invalidObject([
    violation("/value", `must have 1 to ${maxSecretBytes} bytes, but has ${value.length}`),
  ]);
}

function visibleUsage(
  usage: SecretUsage | undefined,
  user: User | undefined,
): { apps: string[]; jobs: string[] } {
  const isVisible = (path: string): boolean => user === undefined || canSee(user, path);
  return {
    apps: [...(usage?.apps.keys() ?? [])].filter(isVisible).sort(),
    jobs: [...(usage?.jobs ?? [])].filter((id) => isVisible(`/${id.replaceAll(".", "/")}`)).sort(),
  };
}

function secretJson(
  secret: SecretStatus,
  usage: SecretUsage | undefined,
  user: User | undefined,
): JsonObject {
  const { apps, jobs } = visibleUsage(usage, user);
  const isStale = (id: string): boolean => (usage?.apps.get(id) ?? secret.updatedAt) < secret.updatedAt;
  const staleApps = secret.contentAddressed ? [] : apps.filter(isStale);
  return { ...secret, updatedAt: new Date(secret.updatedAt).toISOString(), apps, jobs, staleApps };
}

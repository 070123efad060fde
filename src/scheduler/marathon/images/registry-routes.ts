/**
 * Routes for /v2/images/registry: let deploy users upload built images without SSH. No route returns an image's content,
 * and the caller never chooses what is pruned.
 */
import { z } from "zod";
import { canSee, mayDeploy, type User } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { jsonResponse } from "../../http/response.ts";
import { ownerMark, type RegistryInfo, registryApi, storeReplies } from "../../image-store.ts";
import { rejectUnsupportedDryRuns } from "../api/dry-runs.ts";
import { apiError } from "../model/api-error.ts";
import { absoluteId } from "../model/path-id.ts";
import { type ImageUsers, pruneImages } from "./prune-images.ts";
import { type RegistryClient, StoreFailure } from "./registry-client.ts";

export interface RegistryContext extends ImageUsers {
  registry(): RegistryClient | undefined;
}

const { path } = registryApi;

export const registryRoutes = (context: RegistryContext): readonly Route[] =>
  [
    { method: "GET", path, answer: describe },
    { method: "POST", path: `${path}/prune`, answer: prune },
    { method: "POST", path: `${path}/stores/:host/:command`, answer: runCommand },
  ].map(({ method, path, answer }) =>
    rejectUnsupportedDryRuns({
      method,
      path,
      handle: async (request) => jsonResponse(200, await answer(admit(context, request), request, context)),
    }),
  );

function admit(context: RegistryContext, { user }: HttpRequest): RegistryClient {
  if (user !== undefined && !mayDeploy(user))
    throw apiError(403, `User ${user.name} has read-only access: uploading images needs the "deploy" right`);
  const registry = context.registry();
  if (registry?.settings.acceptsUploads === true) return registry;
  throw apiError(409, "This cluster does not accept images through its API");
}

const describe = ({ hosts, settings: { machines, keptImages } }: RegistryClient): RegistryInfo => ({
  stores: [...hosts],
  machines,
  keptImages,
});

/** Users with the same groups share their uploaded layers. */
const scopeOf = (user: User | undefined): string =>
  user === undefined || canSee(user, "/") ? "-" : ownerMark(user.groups.toSorted().join());

/** The scope is part of the name, so that a user cannot release another's lease. */
const leaseOf = ({ user, query }: HttpRequest): string =>
  `api${scopeOf(user)}-${parsed(z.uuid(), query.get("lease"), "lease")}`;

function parsed<T>(schema: z.ZodType<T>, value: unknown, name: string): T {
  const { data, success } = schema.safeParse(value);
  if (!success) throw apiError(400, `The parameter "${name}" is missing or invalid`);
  return data;
}

/** `full=true` prunes now and keeps the lease. */
function prune(registry: RegistryClient, request: HttpRequest, context: ImageUsers): Promise<unknown> {
  const isForced = request.query.flag("full", false);
  return pruneImages(registry, context, { isForced, lease: isForced ? undefined : leaseOf(request) });
}

const digest = z.string().regex(/^sha256:[0-9a-f]{64}$/);
const blob = z.string().regex(/^sha256:[0-9a-f]{64}:\d{1,15}$/);
const upload = z.string().regex(/^(?:-|[0-9a-f-]{36}\?_state=[\w%=-]+)$/);

/** A failed command is a reply with `error`, as over SSH, so that the client can go on with the other host. */
async function runCommand(registry: RegistryClient, request: HttpRequest): Promise<unknown> {
  const { user, query, params } = request;
  const owner = absoluteId(parsed(z.string().min(1), query.get("owner"), "owner"));
  request.noted.about = [owner];
  if (user !== undefined && !canSee(user, owner))
    throw apiError(
      403,
      `User ${user.name} can upload images only within ${user.groups.join(", ")}, not for ${owner}`,
    );
  const host = parsed(z.enum(registry.hosts), params["host"], "host");
  const all = (name: string, schema: z.ZodType<string>, min = 1): string[] =>
    parsed(z.array(schema).min(min).max(256), query.all(name), name);
  const tags = (): string[] => all("tag", z.string().regex(new RegExp(`^[0-9a-f]{20}${ownerMark(owner)}$`)));
  const scope = scopeOf(user);
  try {
    switch (params["command"]) {
      case "lease": {
        const reply = await registry.run(host, ["lease", leaseOf(request), ...tags()], storeReplies.lease);
        return { tags: tags().filter((tag) => reply.tags.includes(tag)) };
      }
      case "missing":
        return await registry.run(host, ["missing", scope, ...all("digest", digest)], storeReplies.missing);
      case "append": {
        const argv = [
          "append",
          scope,
          parsed(upload, query.get("upload"), "upload"),
          ...all("digest", digest, 0),
        ];
        return await registry.run(host, argv, storeReplies.append, await request.bytes());
      }
      case "publish": {
        const argv = ["publish", scope, ...tags().slice(0, 1), ...all("blob", blob)];
        return await registry.run(host, argv, storeReplies.publish);
      }
      case "sync": {
        const { copied } = await registry.run(host, ["sync", ...tags()], storeReplies.sync);
        return { copied: tags().filter((tag) => copied.includes(tag)) };
      }
      default:
        throw apiError(404, "The commands are lease, missing, append, publish and sync");
    }
  } catch (error) {
    if (error instanceof StoreFailure) return { error: error.message, isFull: error.isFull };
    throw error;
  }
}

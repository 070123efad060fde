/** `/v2/databases`. Users see and change only the databases of their groups. */
import { type Databases, databaseCommands, isDatabaseApp } from "../../databases.ts";
import { canSee, isAdminUser, mayDeploy, type User } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { jsonResponse } from "../../http/response.ts";
import { jsonBodyOf } from "../api/api-context.ts";
import { rejectUnsupportedDryRuns } from "../api/dry-runs.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError, invalidObject } from "../model/api-error.ts";
import { absoluteId, idErrors, isWithin } from "../model/path-id.ts";
import { previewsGroup } from "../model/preview.ts";
import { violation, violations } from "../model/validate/violation.ts";
import { databasesPath } from "./database-client.ts";
import type { DatabaseMonitor } from "./database-monitor.ts";

export interface DatabasesContext {
  state(): MarathonState;
  databases(): DatabaseMonitor;
}

/** `password` is missing, because a database's password follows its app. */
const commands = [
  "create",
  "stage",
  "activate",
  "restore",
  "delete",
  "backup",
  "verify",
  "switchover",
] as const;

export const databasesRoutes = (context: DatabasesContext): readonly Route[] =>
  [
    {
      method: "GET",
      path: databasesPath,
      handle: async ({ user }: HttpRequest) =>
        jsonResponse(200, visibleTo(user, await context.databases().refresh())),
    },
    ...commands.map((command) => ({
      method: "POST",
      path: `${databasesPath}/${command}`,
      handle: async (request: HttpRequest) => jsonResponse(200, await run(context, command, request)),
    })),
  ].map(rejectUnsupportedDryRuns);

function visibleTo(user: User | undefined, view: Databases): Databases {
  if (user === undefined || canSee(user, "/") || view.primary === undefined) return view;
  const databases = view.primary.databases.filter(({ id }) => canSee(user, id));
  const operations = view.primary.operations.filter(
    (one) => one.databases.length > 0 && one.databases.every((id) => canSee(user, id)),
  );
  return { ...view, primary: { ...view.primary, databases, operations } };
}

async function run(
  context: DatabasesContext,
  command: (typeof commands)[number],
  request: HttpRequest,
): Promise<object> {
  const { data, error } = databaseCommands[command].request.strict().safeParse(await jsonBodyOf(request));
  if (error !== undefined)
    throw invalidObject(error.issues.map(({ path, message }) => violation(`/${path.join("/")}`, message)));
  const body: { id?: string; ids?: string[]; replaced?: string; dryRun?: boolean; from?: string } = data;
  const ids = body.ids ?? (body.id === undefined ? [] : [body.id]);
  request.noted.about = ids;
  if (body.dryRun === true) request.noted.dryRun = true;
  const invalid = violations(body.ids ? "/ids" : "/id", ids.flatMap(databaseIdErrors));
  if (invalid.length > 0) throw invalidObject(invalid);
  if (request.user !== undefined) authorize(request.user, ids);
  return await context.databases().run(command, body, () => {
    const app = context.state().apps.get(body.id ?? "");
    if (command === "delete" && !body.replaced && app !== undefined && isDatabaseApp(app))
      throw apiError(
        409,
        `The database is in use by the app ${app.id}: remove the service from its project first`,
      );
  });
}

function databaseIdErrors(id: string): readonly string[] {
  if (id !== absoluteId(id)) return ["must be an absolute app ID, such as /shop/db"];
  if (isWithin(id, previewsGroup))
    return [`must not be in ${previewsGroup}: a preview runs its own container`];
  return idErrors(id);
}

/** A command without IDs affects all databases. */
function authorize(user: User, ids: readonly string[]): void {
  if (ids.length === 0 && !isAdminUser(user))
    throw apiError(
      403,
      `User ${user.name} needs the "admin" right for this request, because it affects all databases`,
    );
  if (!mayDeploy(user))
    throw apiError(403, `User ${user.name} has read-only access: changes need the "deploy" right`);
  const forbidden = ids.find((id) => !canSee(user, id));
  if (forbidden !== undefined)
    throw apiError(
      403,
      `User ${user.name} can change only databases within ${user.groups.join(", ")}, not ${forbidden}`,
    );
}

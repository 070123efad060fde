/** Parses the query parameters that describe a release. */
import type { HttpRequest } from "../../http/request.ts";
import { apiError } from "../model/api-error.ts";
import type { ProjectClaim, ReleaseOrigin, VariablesChange } from "../model/compose-project.ts";
import { groupOfContentName } from "../secrets/content-name.ts";

function parameterOf(
  { query }: HttpRequest,
  name: string,
  pattern: RegExp,
  rule: string,
): string | undefined {
  const value = query.get(name);
  if (value === undefined || pattern.test(value)) return value;
  throw apiError(400, `${name} must be ${rule}`);
}

export function positiveIntegerOf(request: HttpRequest, name: string): number | undefined {
  const text = parameterOf(request, name, /^[1-9]\d{0,8}$/, "a positive integer");
  return text === undefined ? undefined : Number(text);
}

/**
 * Everyone who connects through SSH shares one login, so the client adds its local account. That name is unverified. It
 * always appears in parentheses, which no user name can contain.
 */
export function releaseUserOf(request: HttpRequest): string | undefined {
  const local = parameterOf(request, "localUser", /^[\w.@-]{1,128}$/, "1 to 128 letters, digits and _ . @ -");
  return [request.user?.name ?? [], local === undefined ? [] : `(${local})`].flat().join(" ") || undefined;
}

export function releaseOriginOf(request: HttpRequest): ReleaseOrigin {
  const commit = parameterOf(request, "commit", /^[0-9a-f]{7,64}$/, "the hash of a Git commit");
  const isDirty = commit === undefined ? undefined : request.query.flag("dirty", false);
  return { user: releaseUserOf(request), commit, isDirty };
}

export function projectClaimOf(request: HttpRequest): ProjectClaim | undefined {
  const rule = "the name of a Compose project: letters, digits, hyphens and underscores";
  const name = parameterOf(request, "project", /^[\w-]{1,255}$/, rule);
  const namedBy = parameterOf(request, "namedBy", /^(?:option|file|directory)$/, "option, file or directory");
  const marks = parameterOf(
    request,
    "marks",
    /^(?:[a-z]+:[0-9a-f]{16}(?:,|$)){1,16}$/,
    "a list of KIND:HASH",
  );
  if (name === undefined) return undefined;
  return { name, namedBy: (namedBy ?? "option") as ProjectClaim["namedBy"], marks: marks?.split(",") ?? [] };
}

export function variablesChangeOf(request: HttpRequest, group: string): VariablesChange | undefined {
  const secret = request.query.get("variables");
  if (secret === undefined) return undefined;
  if (secret !== "" && groupOfContentName(secret) !== group)
    throw apiError(400, `variables must be the name of a value that was uploaded for ${group}`);
  const changed = parameterOf(request, "changedVariables", /^[\w.,-]{1,4096}$/, "a list of names");
  return {
    secret,
    afterRelease: positiveIntegerOf(request, "afterRelease") ?? 0,
    changed: changed?.split(","),
  };
}

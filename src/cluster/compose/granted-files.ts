/** Finds the secrets and configs that a service has as files. Pure. */
import { isUtf8 } from "node:buffer";
import { posix } from "node:path";
import type { FileGrant, FileSource, Project, Service } from "./project.ts";
import type { Facts } from "./translation.ts";

export type FileKind = "secrets" | "configs";

export const grantedPath = (kind: FileKind, { source, target = source }: FileGrant): string =>
  posix.resolve(kind === "secrets" ? "/run/secrets" : "/", target);

export const grantAt = (service: Service, path: string): readonly [FileKind, string] | undefined =>
  (["secrets", "configs"] as const).flatMap((kind) =>
    (service[kind] ?? [])
      .filter((grant) => grantedPath(kind, grant) === path)
      .map(({ source }) => [kind, source] as const),
  )[0];

/** Undefined for an external or a binary one. */
export function fileTextOf(
  { variables }: Project,
  paths: Facts["paths"],
  { content, environment = "", file = "" }: FileSource,
): string | undefined {
  const bytes = paths.get(file)?.content;
  return content ?? variables[environment] ?? (bytes && isUtf8(bytes) ? bytes.toString() : undefined);
}

/** Replaces the databases' passwords throughout a project, because a preview may be deployed with production's .env. Pure. */
import { posix } from "node:path";
import { type FileKind, fileTextOf, grantAt } from "../granted-files.ts";
import type { Project } from "../project.ts";
import type { Facts, Problem } from "../translation.ts";
import { type Database, passwordVariables } from "./databases.ts";
import { mapTexts, uploadedTexts } from "./map-texts.ts";

interface PasswordChange {
  readonly databases: ReadonlyMap<string, Database>;
  readonly password: string;
  readonly paths: Facts["paths"];
}

/** `replaced` has the old passwords. */
export function replacePassword(
  project: Project,
  change: PasswordChange,
): { project: Project; replaced: readonly string[]; problems: readonly Problem[] } {
  const { password, paths } = change;
  const problems: Problem[] = [];
  const { values, files } = findPasswords(project, change, problems);
  const inFiles = files.flatMap(
    ([kind, name]) => fileTextOf(project, paths, project.model[kind]?.[name] ?? {})?.trim() || [],
  );
  const replaced = [...values, ...inFiles];
  const replace = passwordReplacer(replaced, password);
  for (const { text, name, ...place } of uploadedTexts(project, paths)) {
    if (replace(text, posix.basename(name)) === text) continue;
    const problem = `${name} contains the database's password, which a preview cannot change there; pass it in environment, secrets or configs`;
    problems.push({ severity: "error", ...place, text: problem });
  }
  const changed = mapTexts(project, paths, (text, { key, name }) =>
    files.some((file) => file.join(".") === key) ? password : replace(text, name),
  );
  // A plan masks the values of all variables.
  const variables = { ...changed.variables, PROVISION_DB_PASSWORD: password };
  return { project: { ...changed, variables }, replaced, problems };
}

function findPasswords({ model }: Project, { databases }: PasswordChange, problems: Problem[]) {
  const values: string[] = [];
  const files: (readonly [FileKind, string])[] = [];
  for (const [name, { engine }] of databases) {
    const service = model.services[name] ?? {};
    const reject = (text: string): void =>
      void problems.push({ severity: "error", service: name, key: "environment", text });
    const given = Object.entries(service.environment ?? {}).flatMap(([key, value]) =>
      value ? [[key, value] as const] : [],
    );
    const own = given.filter(([key]) => passwordVariables[engine].test(key));
    const needsNone = given.some(
      ([key, value]) =>
        /ALLOW_EMPTY|RANDOM_ROOT/.test(key) || `${key}=${value}` === "POSTGRES_HOST_AUTH_METHOD=trust",
    );
    const [hashed] = given.find(([key]) => /^MARIADB_PASSWORD_HASH/.test(key)) ?? [];
    if (hashed !== undefined)
      reject(`${hashed} hides the password that a preview must replace; use MARIADB_PASSWORD`);
    else if (own.length === 0 && !needsNone)
      reject(
        `a preview with data must replace the password, but cannot find it; set ${engine === "postgres" ? "POSTGRES_PASSWORD" : "MARIADB_ROOT_PASSWORD"}`,
      );
    for (const [key, value] of own) {
      const file = key.endsWith("_FILE") ? grantAt(service, value) : undefined;
      if (file !== undefined) files.push(file);
      else if (key.endsWith("_FILE"))
        reject(`${key} must name one of the service's secrets, so that a preview can replace the password`);
      else values.push(value);
    }
  }
  return { values, files };
}

const passwordName = "(?:pass(?:word|wd)?|pwd?)";

/**
 * A password such as `postgres` may also be the name of a user, a database or a host. So it is replaced only where a
 * password stands: in a URL, after `password=` or `-p`, or as the value of a `name` that says so. One that cannot be a
 * name is replaced everywhere.
 */
export function passwordReplacer(
  old: readonly string[],
  password: string,
): (text: string, name?: string) => string {
  const patterns = old
    .toSorted((a, b) => b.length - a.length)
    .map((value) => {
      const any = `(?:${[...new Set([value, encodeURIComponent(value)])].map(RegExp.escape).join("|")})`;
      if (value.length >= 12 && !/^[a-z_-]+$/i.test(value)) return any;
      const assigned = `(?<=(?:${anyCase(passwordName)}["']?\\s{0,9}(?:=>|[=:,])\\s{0,9}|(?:^|\\s)-p)["']?)${any}(?=$|[\\s"'&;,])`;
      return `(?<=[^\\s:@]:|//:)${any}(?=@)|${assigned}`;
    });
  const pattern = new RegExp(patterns.join("|") || "(?!)", "g");
  const isPasswordName = new RegExp(`${passwordName}(?![a-z])`, "i");
  return (text, name = "") =>
    isPasswordName.test(name) && old.some((value) => value.trim() === text.trim())
      ? password
      : text.replaceAll(pattern, password);
}

const anyCase = (pattern: string): string =>
  pattern.replaceAll(/[a-z]/g, (one) => `[${one}${one.toUpperCase()}]`);

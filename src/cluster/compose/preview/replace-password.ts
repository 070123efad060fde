/** Replaces the databases' passwords throughout a project, because a preview may be deployed with production's .env. Pure. */
import { posix } from "node:path";
import { type FileKind, fileTextOf, grantAt } from "../granted-files.ts";
import { shownPath } from "../plan-storage.ts";
import type { FileSource, Project } from "../project.ts";
import type { Facts, Problem } from "../translation.ts";
import { type Database, passwordVariables } from "./databases.ts";
import { mapServices } from "./detach-services.ts";

interface PasswordChange {
  readonly databases: ReadonlyMap<string, Database>;
  readonly password: string;
  readonly paths: Facts["paths"];
}

/** Changes each environment value. A changed value is stored as a secret, even if the Compose file had written it out. */
export function mapEnvironment(project: Project, change: (value: string, name: string) => string): Project {
  const changed = mapServices(project, (service) => ({
    ...service,
    environment: Object.fromEntries(
      Object.entries(service.environment ?? {}).map(([name, value]) => [name, value && change(value, name)]),
    ),
  }));
  const origins = Object.entries(project.origins).map(([name, own]) => {
    const [before, after] = [project, changed].map(({ model }) => model.services[name]?.environment);
    return [
      name,
      { ...own, literals: own.literals.filter((key) => before?.[key] === after?.[key]) },
    ] as const;
  });
  return { ...changed, origins: Object.fromEntries(origins) };
}

export function replacePassword(project: Project, change: PasswordChange, problems: Problem[]): Project {
  const { password, paths } = change;
  const textOf = (source: FileSource): string | undefined => fileTextOf(project, paths, source);
  const { values, files } = findPasswords(project, change, problems);
  const inFiles = files.flatMap(([kind, name]) => textOf(project.model[kind]?.[name] ?? {})?.trim() || []);
  const replace = passwordReplacer([...values, ...inFiles], password);
  // A plan masks the values of all variables.
  const variables: Record<string, string> = { ...project.variables, PROVISION_DB_PASSWORD: password };
  const sources = (kind: FileKind): Record<string, FileSource> =>
    Object.fromEntries(
      Object.entries(project.model[kind] ?? {}).map(([name, source]) => {
        const text = textOf(source);
        const isPassword = files.some((file) => file[0] === kind && file[1] === name);
        const content = isPassword ? password : text && replace(text, name);
        if (content === undefined || content === text) return [name, source];
        if (kind === "configs") return [name, { content }];
        // Compose has no `content` for a secret.
        variables[`secrets.${name}`] = content;
        return [name, { environment: `secrets.${name}` }];
      }),
    );
  const words = <T extends readonly string[] | null | undefined>(list: T): T =>
    (list?.map((word, at) => replace(word, /^-/.test(list[at - 1] ?? "") ? list[at - 1] : "")) ?? list) as T;
  const changed = mapServices(mapEnvironment(project, replace), (service, name) => {
    for (const { source = "", read_only } of service.volumes ?? []) {
      const { text, kind } = paths.get(source) ?? {};
      if (
        text === undefined ||
        (kind === "ignored" && !read_only) ||
        replace(text, kind === "file" ? posix.basename(source) : "") === text
      )
        continue;
      const problem = `${shownPath(project, source)} contains the database's password, which a preview cannot change there; pass it in environment, secrets or configs`;
      problems.push({ severity: "error", service: name, key: "volumes", text: problem });
    }
    const { command, entrypoint, healthcheck } = service;
    const check = healthcheck && { ...healthcheck, test: words(healthcheck.test) };
    return { ...service, command: words(command), entrypoint: words(entrypoint), healthcheck: check };
  });
  return {
    ...changed,
    model: { ...changed.model, secrets: sources("secrets"), configs: sources("configs") },
    variables,
  };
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

/** Classifies and masks the values that Compose substitutes into a service. Pure. */
import { hideUrlPasswords } from "../../base/secrets/hide-url-passwords.ts";
import { SecretMask } from "../../base/secrets/secret-mask.ts";
import type { Project, Substitution } from "./project.ts";
import type { ServiceContext } from "./translation.ts";

/** The keys whose secrets the agent substitutes. */
export const agentKeys: readonly string[] = "command entrypoint healthcheck labels annotations logging".split(
  " ",
);
/** The keys in which any variable may be a secret. In all others, only its name says so. */
export const exposedKeys: readonly string[] = [...agentKeys, "deploy.labels", "x-provision.labels"];

export type Variable = Pick<Substitution, "variable" | "value">;

/** `key` may be a path, such as `deploy.labels`. */
export const valueAt = (service: object, key: string): unknown =>
  key.split(".").reduce<unknown>((at, name) => (at as Record<string, unknown> | undefined)?.[name], service);

/** True for a name, an address, a small number or a boolean, such as `POSTGRES_USER=shop`. */
export const isPlainSetting = ({ variable, value }: Variable): boolean =>
  variable === "COMPOSE_PROJECT_NAME" ||
  (!/pass|pw|secret|token|key|auth/i.test(variable) &&
    (/^(?:\d{1,3}|true|false)$/.test(value) ||
      (/(?:^|_)(?:USER|USERNAME|DB|DATABASE|NAME|HOST|HOSTNAME|DOMAIN|SUBDOMAIN|PORT)$/i.test(variable) &&
        /^[\w.-]+$/.test(value))));

/** Stricter than `looksSecret`, because a deploy may be refused for it: `KEYCLOAK_VERSION` and `PWD` do not count. */
export const isCredentialName = (variable: string): boolean =>
  /(?:(?<!BY)PASS(?:WORD|WD|PHRASE)?|_PWD?|SECRET|TOKEN|(?<!PUBLIC)_KEY(?:_BASE)?|APIKEY)$/i.test(variable);

export const isCredential = ({ variable, value }: Variable): boolean =>
  value !== "" && (isCredentialName(variable) || hideUrlPasswords(value) !== value);

/** Compose splits a command into words after it has substituted. */
export const piecesOf = (value: string): string[] => value.split(/[\s'"\\]+/).filter((piece) => piece !== "");

/** Returns a function that hides the values that Compose substituted into the project's apps. */
export function projectMask({ variables, origins, model }: Project): (text: string) => string {
  const substitutions = Object.values(origins).flatMap((one) => one.substitutions ?? []);
  const formsOf = (some: readonly Variable[]): string[] =>
    some
      .filter((one) => !isPlainSetting(one))
      .flatMap(({ value }) => [value, ...piecesOf(value)])
      .filter((value) => value !== model.name);
  const others = Object.entries(variables).map(([variable, value]) => ({ variable, value }));
  return valueMask(
    formsOf([...substitutions, ...others]),
    formsOf(substitutions.filter(({ isJoined }) => isJoined)),
  );
}

/**
 * Hides `values`. One that is an ordinary word, such as `postgres`, is not hidden inside a longer word, where the rest
 * would give it away, unless it is among those that were `joined` to other text.
 */
export function valueMask(
  values: readonly string[],
  joined: readonly string[] = [],
): (text: string) => string {
  const words = new Set(
    values.filter((value) => /^[A-Z]?[a-z]{1,15}$/.test(value) && !joined.includes(value)),
  );
  const anywhere = new SecretMask(new Set(values.filter((value) => !words.has(value))));
  const whole = new SecretMask(words);
  return (text) =>
    anywhere.hide(text).replaceAll(/[a-z]+/gi, (word) => (words.has(word) ? whole.hide(word) : word));
}

/**
 * Returns the environment variables that stay in the app's definition. Provision 0.3.0 stored all values as secrets
 * with some versions of Compose. Such an app keeps them, so that deploying an unchanged project does not restart it.
 */
export function literalsOf({ project, facts, name, appId }: ServiceContext): readonly string[] {
  const literals = project.origins[name]?.literals ?? [];
  const deployed: Readonly<Record<string, unknown>> = facts.apps?.find(({ id }) => id === appId)?.env ?? {};
  const hasOnlySecrets = Object.values(deployed).every((value) => value === "" || typeof value === "object");
  return hasOnlySecrets ? literals.filter((key) => typeof deployed[key] !== "object") : literals;
}

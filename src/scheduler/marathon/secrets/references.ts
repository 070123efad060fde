/** Checks the secrets that a request would give to an app or a job. */
import type { User } from "../../http/access/users.ts";
import type { Command } from "../core/command.ts";
import { planRestoration } from "../core/projects/restore-release.ts";
import { definitionAt, definitionOf, type MarathonState } from "../core/state.ts";
import { ApiError, invalidObject } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import type { GroupUpdate } from "../model/group.ts";
import { absoluteId, isWithin } from "../model/path-id.ts";
import { violation } from "../model/validate/violation.ts";
import { isContentName, keptConfigurations } from "./content-name.ts";
import { isSecretName, mayUseSecret, secretName, secretNameRule } from "./secret-name.ts";
import type { SecretStore } from "./secret-store.ts";

/** The `secrets` field of an app or a job. */
export type SecretSources = Readonly<Record<string, { readonly source: string }>> | null | undefined;

export interface SecretReference {
  readonly name: string;
  /** The path of the request field that refers to the secret. */
  readonly path: string;
  /**
   * True if the stored app or job already uses this secret. The app's team can then keep deploying with a secret that
   * an admin added.
   */
  readonly isGranted: boolean;
}

export const secretNamesIn = (secrets: SecretSources): readonly string[] =>
  Object.values(secrets ?? {}).map(({ source }) => secretName(source));

/**
 * Lists the references in a request's `secrets` field. `path` is the position of the object that has the field.
 * `current` is the field's currently stored value.
 */
export function secretReferencesIn(
  secrets: SecretSources,
  path: string,
  current?: SecretSources,
): readonly SecretReference[] {
  const granted = new Set(secretNamesIn(current));
  return Object.entries(secrets ?? {}).map(([key, { source }]) => {
    const name = secretName(source);
    return { name, path: `${path}/secrets/${key}/source`, isGranted: granted.has(name) };
  });
}

/** Returns the secrets that a command refers to, including those that a rollback would restore. */
export function secretReferencesOf(command: Command, state: MarathonState): readonly SecretReference[] {
  const ofApp = (id: AppId, secrets: SecretSources, path = ""): readonly SecretReference[] =>
    secretReferencesIn(secrets, path, state.apps.get(id)?.secrets);
  const ofGroup = (
    id: AppId,
    { apps = [], groups = [] }: GroupUpdate,
    path: string,
  ): readonly SecretReference[] => [
    ...apps.flatMap((app, index) =>
      ofApp(absoluteId(app.id ?? "", id), app.secrets, `${path}/apps(${index})`),
    ),
    ...groups.flatMap((group, index) =>
      ofGroup(absoluteId(group.id ?? "", id), group, `${path}/groups(${index})`),
    ),
  ];
  switch (command.kind) {
    case "createApp":
      return secretReferencesIn(command.update.secrets, "");
    case "updateApps":
      return command.updates.flatMap(({ id, update, path }) =>
        ofApp(id, (definitionOf(state, id, update.version) ?? update).secrets, path),
      );
    case "changeGroup": {
      const { version } = command.update;
      if (version === undefined) return ofGroup(command.id, command.update, "");
      const ids = [...state.versions.keys()].filter((id) => isWithin(id, command.id));
      return ids.flatMap((id) => ofApp(id, definitionAt(state, id, version)?.secrets));
    }
    case "restoreRelease":
      return [...planRestoration(state, command).apps].flatMap(([id, app]) => ofApp(id, app?.secrets));
    case "revertDeployment": {
      const changes = command.cancelOnly ? [] : (state.deployments.get(command.id)?.changes ?? []);
      return changes.flatMap(({ app, from }) => ofApp(app, definitionOf(state, app, from)?.secrets));
    }
    default:
      return [];
  }
}

/**
 * Throws ApiError 403 if the user may not use a referenced secret. Call it before `checkSecretsExist`, so that the
 * error does not reveal which names exist.
 */
export function checkSecretRights(references: readonly SecretReference[], user: User | undefined): void {
  const denied = references.filter(({ name, isGranted }) => !isGranted && !mayUseSecret(user, name));
  if (user === undefined || denied.length === 0) return;
  throw new ApiError(403, {
    message: `User ${user.name} can only use secrets within ${user.groups.join(", ")}`,
    details: denied.map(({ name, path }) => ({
      path,
      errors: [`secret "${name}" belongs to another group; use one of your own, or ask an admin to add it`],
    })),
  });
}

/** Like `checkSecretsExist`, but a dry run may name values that only a dry run of `/v2/secret-values` has seen. */
export function checkCommandSecrets(command: Command, state: MarathonState, store: SecretStore): void {
  const mayBeUnstored = "dryRun" in command && command.dryRun === true && !isRollback(command);
  const references = secretReferencesOf(command, state).filter(
    ({ name }) => !(mayBeUnstored && isContentName(name)),
  );
  const variables = command.kind === "changeGroup" && !command.dryRun ? command.variables?.secret : undefined;
  if (variables) references.push({ name: variables, path: "/variables", isGranted: true });
  checkSecretsExist(references, store);
  // The engine applies the command later, and a clean-up may run in between.
  store.postponeDeletion(references.map(({ name }) => name));
}

const isRollback = (command: Command): boolean =>
  command.kind === "changeGroup"
    ? command.update.version !== undefined
    : command.kind === "updateApps" && command.updates.some(({ update }) => update.version !== undefined);

/** Throws ApiError 422 if a referenced secret does not exist or cannot be decrypted. */
export function checkSecretsExist(references: readonly SecretReference[], store: SecretStore): void {
  const found = store.describe([...new Set(references.map(({ name }) => name))]);
  const usable = new Set(found.filter(({ readable }) => readable).map(({ name }) => name));
  const unusable = references.filter(({ name }) => !usable.has(name));
  if (unusable.length > 0)
    throw invalidObject(unusable.map(({ name, path }) => violation(path, whyUnusable(name, store))));
}

function whyUnusable(name: string, store: SecretStore): string {
  if (!isSecretName(name)) return secretNameRule;
  if (isContentName(name))
    return store.has(name)
      ? `uploaded value "${name}" cannot be decrypted with the leading master's key; restore the key, or deploy again from the project's files`
      : `uploaded value "${name}" is not stored; Marathon keeps those of an app's last ${keptConfigurations} configurations. Deploy again from the project's files`;
  return store.has(name)
    ? `secret "${name}" cannot be decrypted with the leading master's key; restore the key, or run: provision secret set ${name}`
    : `secret "${name}" does not exist; create it with: provision secret set ${name}`;
}

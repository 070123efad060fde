/** Decides which stored variables a Compose project has. They follow its releases, so a rollback restores them. */
import { apiError } from "../../model/api-error.ts";
import type { AppId } from "../../model/app.ts";
import { emptyProjectRecord, type VariablesChange } from "../../model/compose-project.ts";
import type { Draft } from "../draft.ts";
import type { MarathonState } from "../state.ts";
import { hasSucceeded, isDeploying, releasesOf, standingReleaseOf } from "./releases.ts";

/** Returns the secret that holds the variables: empty if there are none, and undefined if no deploy has stored them. */
export function variablesSecretOf(state: MarathonState, group: AppId): string | undefined {
  const standing = standingReleaseOf(state, group);
  if (standing !== undefined) return standing.variables;
  const { variables, releases = [] } = state.projects.get(group) ?? emptyProjectRecord;
  return variables ?? (releases.findLast(hasSucceeded) ?? releases.at(-1))?.variables ?? "";
}

/** Returns the secrets with variables that a project has now, or that a rollback would restore. */
export const variablesSecretsOf = ({ projects }: MarathonState): readonly string[] =>
  [...projects.values()]
    .flatMap(({ variables, releases = [] }) => [variables, ...releases.map((one) => one.variables)])
    .flatMap((name) => name || []);

/** Throws ApiError 409 if the change was computed from variables or services that another one has since replaced. */
export function checkVariablesChange(
  state: MarathonState,
  group: AppId,
  { afterRelease, changed }: VariablesChange,
): void {
  const releases = releasesOf(state, group);
  const missed = releases.find((one) => one.id > afterRelease && (changed ?? one.changedVariables));
  if (missed !== undefined)
    throw apiError(
      409,
      `Release ${missed.id} of ${group} was made while this command ran, and would be undone. Run the command again`,
    );
  const latest = releases.at(-1);
  if (changed !== undefined && latest !== undefined && isDeploying(state, latest))
    throw apiError(
      409,
      `Release ${latest.id} of ${group} is still being deployed. Wait for it, or undo it: provision app rollback ${group} --force`,
    );
}

/** Stores the variables of a project without services: before its first deploy, or after `app destroy`. */
export function keepVariables(draft: Draft, group: AppId, variables: string): void {
  draft.putProject(group, {
    ...(draft.state.projects.get(group) ?? emptyProjectRecord),
    format: 2,
    variables,
  });
}

/** Decides which content-addressed secrets are still needed. Pure. */
import { variablesSecretsOf } from "../core/projects/variables.ts";
import type { MarathonState } from "../core/state.ts";
import type { AppDefinition } from "../model/app.ts";
import { keptConfigurations } from "./content-name.ts";
import { secretNamesIn } from "./references.ts";
import { type JobSecrets, secretUsage } from "./secret-usage.ts";

/** A group rollback can restore a deleted app. Its values are kept this long. */
const keptAfterDeletionMs = 30 * 24 * 3_600_000;

/** Returns a test for the secrets that an instance, job, deployment or likely rollback needs. `now` is the date. */
export function neededSecrets(
  state: MarathonState,
  jobs: Iterable<JobSecrets>,
  now: number,
): (name: string) => boolean {
  // An unreadable app may refer to any secret.
  if (state.unreadable.size > 0) return () => true;
  const needed = new Set([...secretUsage(state, jobs).keys(), ...variablesSecretsOf(state)]);
  for (const [id, versions] of state.versions) {
    const deletedAt = state.apps.has(id) ? undefined : state.removed.get(id);
    if (deletedAt !== undefined && now - Date.parse(deletedAt) > keptAfterDeletionMs) continue;
    for (const { secrets } of recentConfigurations(versions))
      for (const name of secretNamesIn(secrets)) needed.add(name);
  }
  return (name) => needed.has(name);
}

/** Versions that only scale an app share one configuration, so an autoscaler does not push values out. */
function recentConfigurations(versions: readonly AppDefinition[]): readonly AppDefinition[] {
  const configurations = Map.groupBy(versions, ({ lastConfigChangeAt }) => lastConfigChangeAt);
  return [...configurations.values()].slice(-keptConfigurations).flat();
}

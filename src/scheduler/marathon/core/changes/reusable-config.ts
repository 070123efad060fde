import { isComposeService } from "../../../compose-service-label.ts";
import { type AppDefinition, type AppSpec, needsRestart, type Version } from "../../model/app.ts";
import type { Instance } from "../../model/instance.ts";
import { effectiveDefinitionOf } from "../instances/readiness.ts";
import type { MarathonState } from "../state.ts";
import type { WantedApp } from "./root-change.ts";

/**
 * Returns the configuration version whose instances can keep running under the new definition. If the requested version
 * has no instances left, as after a restart, equivalent instances are used.
 */
export function reusableConfigVersion(
  state: MarathonState,
  { spec, configVersion, restart, isDescribed }: WantedApp,
  from: AppDefinition,
  living: readonly Instance[],
): Version | undefined {
  if (configVersion === undefined)
    return restart === undefined ? stillRunning(state, spec, from, living) : undefined;
  const runs = (config: Version): boolean => living.some((one) => one.configVersion === config);
  if (isDescribed !== true || runs(configVersion)) return configVersion;
  if (!needsRestart(from, spec, false) && runs(from.lastConfigChangeAt)) return from.lastConfigChangeAt;
  return stillRunning(state, spec, from, living) ?? configVersion;
}

/**
 * Finds running instances whose configuration matches `spec`. Resending an earlier definition does not restart its
 * remaining instances.
 */
function stillRunning(
  state: MarathonState,
  spec: AppSpec,
  from: AppDefinition,
  living: readonly Instance[],
): Version | undefined {
  if (!needsRestart(from, spec, false)) return undefined;
  const oneOfEach = new Map(living.map((one) => [one.configVersion, one]));
  return [...oneOfEach.values()].findLast((one) => {
    const then = effectiveDefinitionOf(state, one);
    return then?.lastConfigChangeAt === one.configVersion && !needsRestart(then, spec, false);
  })?.configVersion;
}

/** Returns the `restartOf` of a new definition. One that reuses a configuration, as in a rollback, also reuses that. */
export function restartedConfigOf(
  state: MarathonState,
  to: AppDefinition,
  from: AppDefinition | undefined,
): Version | undefined {
  if (!isComposeService(to)) return undefined;
  if (to.lastConfigChangeAt !== to.version)
    return state.versions.get(to.id)?.findLast((one) => one.lastConfigChangeAt === to.lastConfigChangeAt)
      ?.restartOf;
  return from === undefined || needsRestart(from, to)
    ? undefined
    : (from.restartOf ?? from.lastConfigChangeAt);
}

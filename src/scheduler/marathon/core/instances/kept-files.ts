/** Decides which instances get their predecessor's container files, and which files the agents must keep. Pure. */
import { isComposeService } from "../../../compose-service-label.ts";
import { isDatabaseApp } from "../../../databases.ts";
import type { AppDefinition, AppSpec, UpgradeStrategy } from "../../model/app.ts";
import { appStepsOf } from "../../model/deployment.ts";
import { usesGroupVolumes } from "../../model/group-volumes.ts";
import { namesOneHost } from "../../model/host-volumes.ts";
import type { Instance } from "../../model/instance.ts";
import { dataPathsOf } from "../projects/host-path-agents.ts";
import { definitionOf, instancesOf, type MarathonState } from "../state.ts";
import { effectiveDefinitionOf } from "./readiness.ts";
import { deploymentOf } from "./target.ts";

/** True for a long-running Compose service that can write files, and stays on its agent anyway. */
export function keepsFiles(state: Parameters<typeof dataPathsOf>[0], app: AppSpec): boolean {
  if (!isComposeService(app) || app.runToCompletion || isDatabaseApp(app)) return false;
  if (app.container?.docker?.parameters.some(({ key, value }) => key === "read-only" && value !== "false"))
    return false;
  return usesGroupVolumes(app) || app.constraints.some(namesOneHost) || dataPathsOf(state, app).length > 0;
}

/** Returns the key of the app's container files. A restart keeps it, and a change of the definition does not. */
export const filesKeyOf = (state: MarathonState, app: AppDefinition | undefined): string | undefined =>
  app !== undefined && keepsFiles(state, app)
    ? `${app.id} ${app.restartOf ?? app.lastConfigChangeAt}`
    : undefined;

/** Returns the strategy for replacing `old`. To pass their files on, restarted instances stop first, one at a time. */
export function strategyKeepingFiles(
  state: MarathonState,
  app: AppDefinition,
  old: readonly Instance[],
): UpgradeStrategy {
  const { upgradeStrategy, instances } = app;
  const key = filesKeyOf(state, app);
  const isRestarted = (one: Instance): boolean =>
    one.configVersion !== app.lastConfigChangeAt &&
    filesKeyOf(state, effectiveDefinitionOf(state, one)) === key;
  if (key === undefined || !old.some(isRestarted)) return upgradeStrategy;
  const minimumHealthCapacity = Math.min(
    upgradeStrategy.minimumHealthCapacity,
    1 - 1 / Math.max(1, instances),
  );
  return { ...upgradeStrategy, minimumHealthCapacity, maximumOverCapacity: 0 };
}

export interface WantedKey {
  readonly key: string;
  readonly count: number;
  /** The agent of each instance that has the key. */
  readonly agentIds: readonly string[];
}

/**
 * Returns the keys that instances may still start with. A stopped app keeps one container's files, and a deployment keeps
 * those of the version that a rollback would restore.
 */
export function wantedKeysOf(state: MarathonState): readonly WantedKey[] {
  const known =
    wantedKeys.get(state) ??
    [...state.apps.values()].filter(isComposeService).flatMap((app) => keysOf(state, app));
  wantedKeys.set(state, known);
  return known;
}

const wantedKeys = new WeakMap<MarathonState, readonly WantedKey[]>();

function keysOf(state: MarathonState, app: AppDefinition): readonly WantedKey[] {
  const deployment = deploymentOf(state, app.id);
  const { from, worked, runsAs } = (deployment && appStepsOf(deployment, app.id)?.change) ?? {};
  const earlier = [from, worked, runsAs?.version].flatMap(
    (version) => definitionOf(state, app.id, version) ?? [],
  );
  const instances = [...instancesOf(state, app.id).values()];
  const running = instances.map((one) => effectiveDefinitionOf(state, one) ?? app);
  const keys = running.map((one) => filesKeyOf(state, one));
  const current = [app, ...earlier];
  const count = Math.max(1, ...current.map((one) => one.instances));
  return [...new Set([...current.map((one) => filesKeyOf(state, one)), ...keys])].flatMap((key) => {
    const agentIds = instances.filter((_, at) => keys[at] === key).map(({ agentId }) => agentId);
    return key === undefined ? [] : { key, count, agentIds };
  });
}

/** Returns how many containers of each key an agent may need: all that do not run elsewhere. */
export const wantedCountsOn = (wanted: readonly WantedKey[], agentId: string): Record<string, number> =>
  Object.fromEntries(
    wanted
      .map(
        ({ key, count, agentIds }) => [key, count - agentIds.filter((id) => id !== agentId).length] as const,
      )
      .filter(([, count]) => count > 0),
  );

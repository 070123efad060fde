/** Keeps an app on the agent whose paths hold its data. The services of a Compose project share their paths. */
import { isComposeService } from "../../../compose-service-label.ts";
import type { AppDefinition, AppId, AppSpec, Constraint } from "../../model/app.ts";
import { emptyProjectRecord, type HostPathUse } from "../../model/compose-project.ts";
import { hostPathMountsOf, pathsOverlap } from "../../model/host-paths.ts";
import { followsHostPaths, hostDataPathsOf, namesOneHost } from "../../model/host-volumes.ts";
import { parentOf } from "../../model/path-id.ts";
import type { Draft } from "../draft.ts";
import { definitionOf, instancesOf, type MarathonState } from "../state.ts";

const writtenPathsOf = (app: AppSpec): readonly string[] => [
  ...new Set([
    ...hostPathMountsOf(app).flatMap(({ path, isWritable }) => (isWritable ? path : [])),
    ...hostDataPathsOf(app),
  ]),
];

/** Returns the host paths that the app writes, or reads while another service of its project writes them. */
export function dataPathsOf(
  { apps }: { readonly apps: ReadonlyMap<AppId, AppSpec> },
  app: AppSpec,
): readonly string[] {
  if (!followsHostPaths(app)) return [];
  if (!isComposeService(app)) return writtenPathsOf(app);
  const hasWriter = (path: string): boolean =>
    [...apps.values()].some(
      (other) =>
        parentOf(other.id) === parentOf(app.id) &&
        followsHostPaths(other) &&
        pathsOverlap([path], writtenPathsOf(other)),
    );
  return hostPathMountsOf(app).flatMap(({ path, isWritable }) => (isWritable || hasWriter(path) ? path : []));
}

/**
 * Returns the hosts that have the app's data. Empty if the choice is open, or if a constraint names the host. With more
 * than one, a Compose service cannot start, and another app may use any of them.
 */
export function hostPathAgentsOf(state: MarathonState, app: AppSpec): readonly string[] {
  const paths = dataPathsOf(state, app);
  if (paths.length === 0 || app.constraints.some(namesOneHost)) return [];
  const uses = (state.projects.get(parentOf(app.id))?.hostPaths ?? []).filter(
    (use) => pathsOverlap(use.paths, paths) && (use.app === app.id || isComposeService(app)),
  );
  const writers = uses.filter(({ isWriter }) => isWriter);
  const own = writers.filter((use) => use.app === app.id);
  const decisive = [own, writers, uses].find(({ length }) => length > 0) ?? [];
  return [...new Set(decisive.map(({ host }) => host))];
}

/** Returns the app with the constraints that its host paths imply. */
export function withHostPathPin(state: MarathonState, app: AppDefinition): AppDefinition {
  const hosts = hostPathAgentsOf(state, app);
  const pins: readonly Constraint[] =
    hosts.length > 1 && !isComposeService(app)
      ? [{ field: "hostname", operator: "LIKE", value: hosts.join("|").replaceAll(".", "[.]") }]
      : hosts.map((value) => ({ field: "hostname", operator: "CLUSTER", value }));
  return pins.length === 0 ? app : { ...app, constraints: [...app.constraints, ...pins] };
}

/**
 * Records where the app's instances use host paths. A Compose service on several agents has no single place to record.
 * Another app that already runs on several keeps all of them.
 */
export function recordHostPaths(draft: Draft, appId: AppId): void {
  const { state } = draft;
  const current = state.apps.get(appId);
  if (current === undefined || dataPathsOf(state, current).length === 0) return;
  const users = [...instancesOf(state, appId).values()].flatMap(({ host, version }): HostPathUse[] => {
    const app = definitionOf(state, appId, version) ?? current;
    const paths = dataPathsOf(state, app);
    return paths.length === 0 ? [] : [{ app: appId, host, paths, isWriter: writtenPathsOf(app).length > 0 }];
  });
  const hosts = new Set(users.map(({ host }) => host));
  if (hosts.size === 0 || (hosts.size > 1 && isComposeService(current))) return;
  const group = parentOf(appId);
  const record = state.projects.get(group) ?? emptyProjectRecord;
  const before = record.hostPaths.filter(({ app }) => app === appId);
  const hasMoved =
    current.constraints.some(namesOneHost) ||
    [...hosts].some((one) => !before.some(({ host }) => host === one));
  // A path that the app no longer mounts keeps its data, and a rollback mounts it again.
  const kept = before.filter(({ host }) => !hasMoved || hosts.has(host));
  const uses = [...Map.groupBy([...kept, ...users], ({ host }) => host)].map(
    ([host, all]): HostPathUse => ({
      app: appId,
      host,
      paths: [...new Set(all.flatMap(({ paths }) => paths))],
      isWriter: all.some(({ isWriter }) => isWriter),
    }),
  );
  if (JSON.stringify(uses) === JSON.stringify(before)) return;
  draft.putProject(group, {
    ...record,
    hostPaths: [...record.hostPaths.filter(({ app }) => app !== appId), ...uses],
  });
}

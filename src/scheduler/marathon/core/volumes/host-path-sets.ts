/** Presents the writable host paths of apps as volume sets, so that they are backed up like volumes. */
import { isDataPath } from "../../../data-path.ts";
import { isPreviewApp } from "../../../preview-label.ts";
import type { AppDefinition, AppSpec } from "../../model/app.ts";
import { hostPathMountsOf, pathsOverlap, pinLabel } from "../../model/host-paths.ts";
import type { Instance } from "../../model/instance.ts";
import { parentOf } from "../../model/path-id.ts";
import { hostPathAgentsOf } from "../projects/host-path-agents.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { type VolumeSet, volumeSetsOf } from "./volume-sets.ts";

export type HostPathSet = VolumeSet & Required<Pick<VolumeSet, "hostPaths">>;

export const isHostPathSet = (set: VolumeSet): set is HostPathSet => set.hostPaths !== undefined;

export const backedUpPathsOf = (app: Pick<AppSpec, "container">): readonly string[] =>
  hostPathMountsOf(app).flatMap(({ path, isWritable }) => (isWritable && isDataPath(path) ? path : []));

const hasSharedPaths = ({ labels }: AppDefinition): boolean => labels[pinLabel] === "false";

/** Returns the hosts that have the app's files. One stands for all if the paths are on a network file system. */
function hostsOf(state: MarathonState, app: AppDefinition): readonly string[] {
  const pinned = hostPathAgentsOf(state, app);
  if (pinned.length > 0) return pinned;
  const running = [...new Set([...instancesOf(state, app.id).values()].map(({ host }) => host))].sort();
  if (running.length > 0) return hasSharedPaths(app) ? running.slice(0, 1) : running;
  const recorded = state.projects.get(parentOf(app.id))?.hostPaths ?? [];
  return recorded.flatMap((use) => (use.app === app.id ? use.host : []));
}

/** The apps of a group that write overlapping paths on one host share a set. */
export function hostPathSetsOf(state: MarathonState): readonly HostPathSet[] {
  const writers = [...state.apps.values()]
    .filter((app) => backedUpPathsOf(app).length > 0 && !isPreviewApp(app))
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .flatMap((app) => hostsOf(state, app).map((host) => ({ app, host })));
  return [...Map.groupBy(writers, ({ app, host }) => `${parentOf(app.id)} ${host}`).values()].flatMap(
    (all) => {
      const left = new Set(all);
      // Iterating over a Set skips the entries that are deleted meanwhile, and visits those that are added.
      return Array.from(left.values(), (first) => {
        const apps = new Set([first.app]);
        for (const app of apps)
          for (const other of left)
            if (pathsOverlap(backedUpPathsOf(app), backedUpPathsOf(other.app)) && left.delete(other))
              apps.add(other.app);
        return setOf(first, [...apps]);
      });
    },
  );
}

function setOf({ app, host }: { app: AppDefinition; host: string }, apps: AppDefinition[]): HostPathSet {
  const all = [...new Set(apps.flatMap(backedUpPathsOf))].sort();
  const paths = all.filter((path) => !all.some((outer) => path.startsWith(`${outer}/`)));
  const hostPaths = { host, paths, isShared: apps.some(hasSharedPaths) };
  return { key: `${app.id}@${host}`, owner: app.id, apps, declared: [], reservations: [], hostPaths };
}

/** Returns everything that is backed up. */
export const backupSetsOf = (state: MarathonState): readonly VolumeSet[] => [
  ...volumeSetsOf(state),
  ...hostPathSetsOf(state),
];

/** Returns the apps of the set's group that mount its paths, including those that only read them. */
export const appsOnHostPaths = (state: MarathonState, set: HostPathSet): readonly AppDefinition[] =>
  [...state.apps.values()].filter((app) => {
    const mounted = hostPathMountsOf(app).flatMap(({ path }) => (isDataPath(path) ? path : []));
    return parentOf(app.id) === parentOf(set.owner) && pathsOverlap(mounted, set.hostPaths.paths);
  });

export const instancesOnHostPaths = (state: MarathonState, set: HostPathSet): readonly Instance[] =>
  appsOnHostPaths(state, set).flatMap((app) =>
    [...instancesOf(state, app.id).values()].filter(
      ({ host }) => host === set.hostPaths.host || hasSharedPaths(app),
    ),
  );

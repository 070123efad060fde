/** Finds a change that gives one app the data directory of another. Pure. */
import { type AppSpec, driverOf, externalVolumesOf } from "../../model/app.ts";
import { composeServiceOf } from "../../model/compose-keys.ts";
import { databaseMountsOf, isSameDirectory, runsServerCommand } from "../../model/database-volumes.ts";
import { pinLabel } from "../../model/host-paths.ts";
import {
  allowsOverlap,
  type DataMount,
  dataMountsOf,
  declaresSharing,
  namesOneHost,
} from "../../model/host-volumes.ts";
import { parentOf } from "../../model/path-id.ts";
import { sharingHint } from "../../model/writer-conflicts.ts";
import { hostPathAgentsOf } from "../projects/host-path-agents.ts";
import type { MarathonState } from "../state.ts";

/** Returns why the change is refused. Apps that already share a directory can still be changed and stopped. */
export function secondServerRefusal(
  state: MarathonState,
  to: AppSpec,
  appsAfter: () => readonly AppSpec[],
): string | undefined {
  if (to.runToCompletion || declaresSharing(to) || dataMountsOf(to).length === 0) return undefined;
  const from = state.apps.get(to.id);
  for (const other of appsAfter()) {
    const mount = other.id === to.id || other.runToCompletion ? undefined : sharedMountOf(state, to, other);
    if (mount === undefined) continue;
    const before = state.apps.get(other.id);
    // Whichever of the two apps comes to the directory is refused.
    if (
      from !== undefined &&
      sharedMountOf(state, from, other) !== undefined &&
      (from.instances > 0 || !before?.instances)
    )
      continue;
    const fix =
      mount.kind === "host"
        ? "use another path or a named volume, or name a different host for each in a hostname constraint"
        : "use another volume";
    return `${to.id} would write to ${mount.source}, which holds the data of ${other.id}: ${fix}; ${sharingHint(composeServiceOf(to) !== undefined)}`;
  }
  return undefined;
}

function sharedMountOf(state: MarathonState, app: AppSpec, other: AppSpec): DataMount | undefined {
  const theirs = ownedMountsOf(other, app);
  return ownedMountsOf(app, other).find(
    (mount) =>
      theirs.some((one) => isSameDirectory([app, mount], [other, one])) &&
      mayMeet(state, mount, [app, other]),
  );
}

/** Returns the mounts of `app` that it cannot share with `other`. */
function ownedMountsOf(app: AppSpec, other: AppSpec): readonly DataMount[] {
  // Within a group, a backup service may mount the directory too, and a stopped server may be replaced.
  if (parentOf(app.id) === parentOf(other.id))
    return databaseMountsOf(app).filter(
      ({ isEngineImage, engine }) => app.instances > 0 && isEngineImage && runsServerCommand(app, engine),
    );
  // The only writer in a copy of a project may be a database that is not recognized, such as SQLite.
  const isCopy = composeServiceOf(app) !== undefined && composeServiceOf(app) === composeServiceOf(other);
  return isCopy && app.instances <= 1 && !allowsOverlap(app) ? dataMountsOf(app) : databaseMountsOf(app);
}

/** False if the directory is local to each agent, and the apps are tied to different ones. */
function mayMeet(
  state: MarathonState,
  { kind, source }: DataMount,
  apps: readonly [AppSpec, AppSpec],
): boolean {
  const isLocal =
    kind === "host" ||
    externalVolumesOf(apps[0]).some((one) => one.external.name === source && driverOf(one) === "local");
  if (!isLocal || apps.some(({ labels }) => labels[pinLabel] === "false")) return true;
  const hostsOf = (app: AppSpec): readonly string[] => [
    ...app.constraints.filter(namesOneHost).flatMap(({ value }) => value?.replaceAll(/[\\^$[\]]/g, "") ?? []),
    ...hostPathAgentsOf(state, app),
  ];
  const [ours, theirs] = [hostsOf(apps[0]), hostsOf(apps[1])];
  return ours.length === 0 || theirs.length === 0 || ours.some((host) => theirs.includes(host));
}

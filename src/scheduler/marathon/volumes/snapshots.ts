/** Snapshots of volume sets. Their tags say whose data they hold, so that they can be found without Marathon's state. */
import { percentDecoded } from "../../../base/http/percent-decoded.ts";
import type { VolumeSize } from "../../mesos/protocol/volume-work.ts";
import type { ResticSnapshot } from "../../restic/restic.ts";
import { type VolumeSet, volumesInSet } from "../core/volumes/volume-sets.ts";
import type { AppId } from "../model/app.ts";
import { volumeOwnerIn } from "../model/group-volumes.ts";
import { parentOf } from "../model/path-id.ts";

export interface Snapshot extends VolumeSize {
  /** The first 8 digits of restic's ID. */
  readonly id: string;
  /** An ISO 8601 time. */
  readonly time: string;
  /** Set for group volumes. */
  readonly group?: AppId | undefined;
  readonly apps: readonly AppId[];
  readonly instance?: number | undefined;
  readonly volumes: readonly string[];
  /** Absent in snapshots from before 0.4.0. */
  readonly volumeIds?: readonly string[] | undefined;
  /** Taken of replaced volumes. It is restored only if a user names it. */
  readonly isOfReplaced?: true | undefined;
  /** Set, in place of `volumes`, for a snapshot of host paths. */
  readonly hostPaths?: readonly string[] | undefined;
  readonly host?: string | undefined;
}

function ownerTagsOf({ owner, apps, instance, hostPaths }: VolumeSet): readonly string[] {
  if (instance !== undefined) return [`app=${owner}`, `instance=${instance}`];
  const place = hostPaths === undefined ? `group=${parentOf(owner)}` : `host=${hostPaths.host}`;
  return [place, ...apps.map(({ id }) => `app=${id}`)];
}

/** The agent adds the tags for the size and the host paths. */
export const tagsOf = (set: VolumeSet): readonly string[] => [
  ...ownerTagsOf(set),
  ...volumesInSet(set).flatMap(({ id, containerPath }) => [
    // Its own tag, so that an older Marathon does not take a replaced volume's snapshot for the app's newest.
    `${set.isReplaced ? "replaced-volume" : "volume"}=${containerPath}`,
    `volume-id=${id}`,
  ]),
];

export function parseSnapshot({ id, time, tags }: ResticSnapshot): Snapshot {
  const values = (name: string): readonly string[] =>
    (tags ?? []).flatMap((tag) => (tag.startsWith(`${name}=`) ? tag.slice(name.length + 1) : []));
  const number = (name: string): number | undefined => values(name).map(Number).find(Number.isFinite);
  const [replaced, ids] = [values("replaced-volume"), values("volume-id")];
  const paths = values("host-path").map(percentDecoded);
  return {
    id: id.slice(0, 8),
    time: new Date(time).toISOString(),
    group: values("group")[0],
    apps: values("app"),
    instance: number("instance"),
    volumes: [...values("volume"), ...replaced],
    volumeIds: ids.length === 0 ? undefined : ids,
    isOfReplaced: replaced.length > 0 || undefined,
    hostPaths: paths.length === 0 ? undefined : paths,
    host: values("host")[0],
    bytes: number("bytes") ?? 0,
    sparseBytes: number("sparse"),
  };
}

/** Returns the owner of the volumes that a snapshot was taken of. Access to the snapshot requires access to it. */
export const ownerOf = ({ group, apps: [app = ""] }: Snapshot): AppId =>
  group === undefined ? app : volumeOwnerIn(group);

export const namesInSet = (set: VolumeSet): readonly string[] => [
  ...new Set([...set.declared, ...volumesInSet(set).map(({ containerPath }) => containerPath)]),
];

/** True if the snapshot holds one of the set's volumes or host paths, from any instance of its app. */
export const isSnapshotOf = (set: VolumeSet, snapshot: Snapshot): boolean =>
  set.hostPaths === undefined
    ? ownerOf(snapshot) === set.owner && namesInSet(set).some((name) => snapshot.volumes.includes(name))
    : set.apps.some(({ id }) => snapshot.apps.includes(id)) &&
      set.hostPaths.paths.some((path) => snapshot.hostPaths?.includes(path));

/**
 * A volume set is the unit of a backup, a restore and a move: the persistent volumes of one instance, or the group
 * volumes that apps tie to one host.
 */
import { type AppDefinition, type AppId, isResident, persistentVolumesOf } from "../../model/app.ts";
import {
  connectedApps,
  groupVolumeNamesOf,
  isVolumeOwner,
  usesGroupVolumes,
  volumeOwnerOf,
} from "../../model/group-volumes.ts";
import { parentOf } from "../../model/path-id.ts";
import { keptVolumes, type LocalVolume, type Reservation } from "../../model/reservation.ts";
import type { MarathonState } from "../state.ts";
import { groupRecordOf } from "./group-records.ts";
import { nextOrdinal, reservationsOf } from "./reservations.ts";

export interface VolumeSet {
  /** `APP#INSTANCE` or `GROUP:NAME,NAME`. A move or a restore does not change it. */
  readonly key: string;
  /** The `appId` of its reservations. */
  readonly owner: AppId;
  /** The reservation's ordinal. Undefined for group volumes. */
  readonly instance?: number;
  /** The apps that declare the volumes. Empty if they are orphaned. */
  readonly apps: readonly AppDefinition[];
  /** The names of the volumes that the apps declare, whether or not they exist. */
  readonly declared: readonly string[];
  /** Empty if no volume has been created yet. */
  readonly reservations: readonly Reservation[];
  /** The volumes are out of use, and the key is the ID of one. `volumeSetsOf` returns no such set. */
  readonly isReplaced?: true;
  /** Set, in place of volumes, by `hostPathSetsOf`. The key is then `APP@HOST`. */
  readonly hostPaths?: {
    readonly host: string;
    readonly paths: readonly string[];
    /** They are on a network file system, so they outlive the host. */
    readonly isShared: boolean;
  };
}

export const volumesInSet = ({ reservations }: VolumeSet): readonly LocalVolume[] =>
  reservations.flatMap(keptVolumes);

export const hostOf = ({ hostPaths, reservations }: VolumeSet): string | undefined =>
  hostPaths?.host ?? reservations[0]?.host;

export const volumeIdsOf = (set: VolumeSet): readonly string[] => volumesInSet(set).map(({ id }) => id);

export function volumeSetsOf(state: MarathonState): readonly VolumeSet[] {
  const apps = [...state.apps.values()];
  const sharing = Map.groupBy(apps.filter(usesGroupVolumes), ({ id }) => volumeOwnerOf(id));
  const resident = apps.filter(isResident).map(({ id }) => id);
  return [...new Set([...state.reservations.keys(), ...resident, ...sharing.keys()])]
    .sort()
    .flatMap((owner) =>
      isVolumeOwner(owner) ? groupSets(state, owner, sharing.get(owner) ?? []) : instanceSets(state, owner),
    );
}

const keptReservationsOf = (state: MarathonState, owner: AppId): readonly Reservation[] =>
  reservationsOf(state, owner).filter((one) => keptVolumes(one).length > 0);

function instanceSets(state: MarathonState, owner: AppId): readonly VolumeSet[] {
  const apps = [state.apps.get(owner) ?? []].flat().filter(isResident);
  const declared = apps.flatMap(persistentVolumesOf).map(({ containerPath }) => containerPath);
  const setOf = (instance: number, reservations: readonly Reservation[]): VolumeSet => ({
    key: `${owner}#${instance}`,
    owner,
    instance,
    apps,
    declared,
    reservations,
  });
  const sets = keptReservationsOf(state, owner).map((one) => setOf(one.ordinal, [one]));
  return sets.length > 0 || apps.length === 0 ? sets : [setOf(nextOrdinal(state, owner), [])];
}

function groupSets(state: MarathonState, owner: AppId, all: readonly AppDefinition[]): readonly VolumeSet[] {
  const sets: VolumeSet[] = [];
  for (const app of all) {
    if (sets.some(({ apps }) => apps.includes(app))) continue;
    const apps = connectedApps(app, all).toSorted((a, b) => (a.id < b.id ? -1 : 1));
    const declared = [...new Set(apps.flatMap(groupVolumeNamesOf))].sort();
    const reservations = declared.flatMap((name) => groupRecordOf(state, owner, name)?.reservation ?? []);
    sets.push({ key: `${parentOf(owner)}:${declared.join()}`, owner, apps, declared, reservations });
  }
  for (const reservation of keptReservationsOf(state, owner)) {
    if (sets.some(({ reservations }) => reservations.includes(reservation))) continue;
    const name = keptVolumes(reservation)[0]?.containerPath ?? "";
    const isDuplicate = groupRecordOf(state, owner, name)?.reservation !== reservation;
    const key = `${parentOf(owner)}:${name}${isDuplicate ? `#${reservation.ordinal}` : ""}`;
    sets.push({ key, owner, apps: [], declared: [], reservations: [reservation] });
  }
  return sets;
}

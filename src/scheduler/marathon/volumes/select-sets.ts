/** Resolves the word with which a user names volumes. */
import type { MarathonState } from "../core/state.ts";
import { type VolumeSet, volumeSetsOf, volumesInSet } from "../core/volumes/volume-sets.ts";
import { apiError } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { volumeOwnerIn } from "../model/group-volumes.ts";
import { absoluteId, isWithin } from "../model/path-id.ts";
import { namesInSet } from "./snapshots.ts";

export type Visibility = (id: AppId) => boolean;

/** `target` is a volume's ID, a set's key, `GROUP:NAME`, an app, or a group with all that is below it. */
export function findSets(state: MarathonState, target: string, isVisible: Visibility): readonly VolumeSet[] {
  const all = volumeSetsOf(state).filter(({ owner }) => isVisible(owner));
  const id = absoluteId(target);
  const [, group = "", name] = /^(.*):(.+)$/.exec(target) ?? [];
  const matchers: readonly ((set: VolumeSet) => boolean)[] = [
    (set) => set.key === id || volumesInSet(set).some((volume) => volume.id === target),
    (set) => set.owner === volumeOwnerIn(absoluteId(group)) && namesInSet(set).includes(name ?? ""),
    ({ owner, apps }) => owner === id || apps.some((app) => app.id === id),
    ({ owner }) => isWithin(owner, id),
  ];
  return matchers.map((matches) => all.filter(matches)).find(({ length }) => length > 0) ?? [];
}

/** Throws ApiError 404 if `target` selects nothing. */
export function requireSets(
  state: MarathonState,
  target: string,
  isVisible: Visibility,
): readonly VolumeSet[] {
  const sets = findSets(state, target, isVisible);
  if (sets.length > 0) return sets;
  throw apiError(
    404,
    `'${target}' has no volumes: name an app, a group or a volume from provision volume list. If the app was deleted, deploy it again first`,
  );
}

export const ambiguousTarget = (target: string, sets: readonly VolumeSet[]) =>
  apiError(
    422,
    `'${target}' has ${sets.length} separate sets of volumes: name one of ${sets
      .slice(0, 10)
      .map(({ key, reservations: [first] }) => `'${key}'${first ? ` (on ${first.host})` : ""}`)
      .join(", ")}`,
  );

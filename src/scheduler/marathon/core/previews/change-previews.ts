/** Handles the commands that create, prepare and remove a preview. */
import { apiError } from "../../model/api-error.ts";
import type { AppId } from "../../model/app.ts";
import { emptyProjectRecord } from "../../model/compose-project.ts";
import { isWithin } from "../../model/path-id.ts";
import type { PreviewRecord } from "../../model/preview.ts";
import { isDeleted, keptVolumes, type Reservation } from "../../model/reservation.ts";
import { deleteGroup, hasGroupToDelete } from "../changes/handle-group.ts";
import { eraseVersionHistory } from "../changes/version-history.ts";
import type { Command } from "../command.ts";
import type { Draft } from "../draft.ts";
import type { MarathonState } from "../state.ts";
import { wipeReservation } from "../volumes/change-volumes.ts";
import { beingRemoved } from "./check-previews.ts";

type CommandOf<Kind extends Command["kind"]> = Extract<Command, { kind: Kind }>;

const putPreview = (draft: Draft, id: AppId, preview: PreviewRecord): void =>
  draft.putProject(id, { ...(draft.state.projects.get(id) ?? emptyProjectRecord), preview });

/** Returns the reservations below `id` that have a volume which is not deleted yet. */
const reservationsIn = ({ reservations }: MarathonState, id: AppId): readonly Reservation[] =>
  [...reservations]
    .flatMap(([owner, all]) => (isWithin(owner, id) ? all : []))
    .filter(({ volumes }) => !volumes.every(isDeleted));

export const notAPreview = (id: AppId, what: string): Error =>
  apiError(409, `${id} has ${what} and is not a preview. Choose another name for the preview`);

export function claimPreview(draft: Draft, { id, claim }: CommandOf<"claimPreview">): void {
  const { state, date } = draft;
  const { salt, isNew, lifetimeSeconds, hasPassword, data, dryRun } = claim;
  const before = state.projects.get(id)?.preview;
  if (before?.isRemoving) throw beingRemoved(id);
  if (before === undefined) {
    if (state.apps.has(id) || hasGroupToDelete(state, id)) throw notAPreview(id, "apps or groups");
    if (reservationsIn(state, id).length > 0) throw notAPreview(id, "volumes");
  }
  const isPrepared = before !== undefined && (before.data?.stage ?? "ready") === "ready";
  if ((before === undefined ? !isNew : before.salt !== salt) || (isPrepared && data !== undefined))
    throw apiError(409, `The preview ${id} was created, filled or removed during this deploy. Deploy again`);
  if (dryRun) return;
  putPreview(draft, id, {
    ...before,
    createdAt: before?.createdAt ?? date,
    expiresAt: date + lifetimeSeconds * 1000,
    salt,
    hasPassword,
    ...(data && { data: { ...data, stage: "restoring" } }),
  });
}

export function advancePreview(draft: Draft, { id, progress }: CommandOf<"advancePreview">): void {
  const record = draft.state.projects.get(id);
  const { preview } = record ?? {};
  if (record === undefined || preview?.data?.preparer !== progress.preparer || preview.isRemoving)
    throw apiError(409, `The preview ${id} was removed, or a later deploy has taken over its data`);
  const { data } = preview;
  if (data.stage === progress.stage) return;
  if (data.stage !== (progress.stage === "ready" ? "cleaning" : "restoring"))
    throw apiError(409, `The data of ${id} cannot go from the stage ${data.stage} to ${progress.stage}`);
  // An earlier attempt may have left a copy that was never cleaned.
  for (const one of reservationsIn(draft.state, id))
    if (keptVolumes(one).length === 0) wipeReservation(draft, one);
  // The releases so far are steps of the preparation, to which no rollback must return.
  draft.putProject(id, {
    ...record,
    releases: undefined,
    preview: { ...preview, data: { from: data.from, ...progress } },
  });
}

/** Deletes the apps and the volumes. Safe to repeat. An agent that is down destroys its volumes when it returns. */
export function removePreview(draft: Draft, { id, onlyIfDue }: CommandOf<"removePreview">): void {
  const preview = draft.state.projects.get(id)?.preview;
  if (preview === undefined || (onlyIfDue && !isDueForRemoval(preview, draft.date))) return;
  if (!preview.isRemoving) putPreview(draft, id, { ...preview, isRemoving: true });
  for (const reservation of reservationsIn(draft.state, id)) wipeReservation(draft, reservation);
  if (hasGroupToDelete(draft.state, id)) deleteGroup(draft, { kind: "deleteGroup", id, force: true });
  // A lost task would be awaited until its host returns. It is killed then, as any task that Marathon does not know.
  for (const [app, instances] of draft.state.instances)
    for (const one of isWithin(app, id) ? instances.values() : [])
      if (one.condition === "unreachable") draft.removeInstance(one);
}

export const isDueForRemoval = ({ isRemoving, expiresAt }: PreviewRecord, date: number): boolean =>
  isRemoving === true || expiresAt <= date;

/** True once nothing of the preview is defined, runs or is being deployed. */
export const hasPreviewStopped = (state: MarathonState, id: AppId): boolean =>
  !hasGroupToDelete(state, id) &&
  reservationsIn(state, id).length === 0 &&
  ![...state.instances.keys(), ...state.deploying.keys()].some((app) => isWithin(app, id));

/** Drops the last traces of a removed preview: its record with the releases, and its apps' histories. */
export function forgetPreview(draft: Draft, { id }: CommandOf<"forgetPreview">): void {
  const { state } = draft;
  if (!state.projects.get(id)?.preview?.isRemoving || !hasPreviewStopped(state, id)) return;
  for (const app of new Set([...state.versions.keys(), ...state.forgotten.keys()]))
    if (isWithin(app, id)) eraseVersionHistory(draft, app);
  for (const failed of state.failedDeployments.values())
    if (isWithin(failed.app, id)) draft.putFailed(failed.id, undefined);
  draft.putProject(id, undefined);
}

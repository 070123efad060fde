/**
 * Switches apps to other volumes, at the end of a move or a restore. A hold stops their instances first. It is not
 * stored, so after a leader change the apps start again on the volumes that they had. One commit then replaces those
 * with the copies, which are complete on their agent by then and only have to be created in Mesos.
 */
import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../model/api-error.ts";
import type { HostPathUse } from "../../model/compose-project.ts";
import { parentOf } from "../../model/path-id.ts";
import { isDeleted, type LocalVolume, noAmounts, type Reservation } from "../../model/reservation.ts";
import type { Command } from "../command.ts";
import type { Draft } from "../draft.ts";
import { resetBackoff } from "../instances/backoff.ts";
import { stopInstance } from "../instances/kill.ts";
import type { AgentPool } from "../placement/offer-pool.ts";
import { checkPreviewRestore } from "../previews/check-previews.ts";
import { instancesOnHostPaths } from "./host-path-sets.ts";
import { reservationsOf, usersOf } from "./reservations.ts";
import { reservedScalars, volumeResource } from "./reserved-resources.ts";
import { type VolumeSet, volumeIdsOf, volumeSetsOf } from "./volume-sets.ts";

export function holdVolumes(draft: Draft, { set, reason }: Extract<Command, { kind: "holdVolumes" }>): void {
  const reservations = reason === undefined ? set.reservations : unchangedSet(draft, set).reservations;
  for (const reservation of reservations) {
    draft.set("holds", reservation.id, reason);
    if (reason !== undefined) for (const one of usersOf(draft.state, reservation)) stopInstance(draft, one);
  }
  if (reason === undefined) requestOffers(draft, set);
}

export function holdHostPaths(
  draft: Draft,
  { set, apps, reason, restoredOn }: Extract<Command, { kind: "holdHostPaths" }>,
): void {
  const [group, { host }] = [parentOf(set.owner), set.hostPaths];
  for (const id of apps) draft.set("holds", id, reason);
  if (reason !== undefined) {
    for (const instance of instancesOnHostPaths(draft.state, set)) stopInstance(draft, instance);
    return;
  }
  const record = draft.state.projects.get(group);
  if (restoredOn !== undefined) {
    // Only a lost host still has instances. If such a task is ever reported again, it is unknown and gets killed.
    for (const instance of instancesOnHostPaths(draft.state, set)) draft.removeInstance(instance);
    const moved = (use: HostPathUse): HostPathUse =>
      apps.includes(use.app) && use.host === host ? { ...use, host: restoredOn } : use;
    if (record !== undefined) draft.putProject(group, { ...record, hostPaths: record.hostPaths.map(moved) });
    for (const id of apps) resetBackoff(draft, id);
  }
  requestOffers(draft, { ...set, apps: apps.flatMap((id) => draft.state.apps.get(id) ?? []) });
}

export function replaceVolumes(draft: Draft, command: Extract<Command, { kind: "replaceVolumes" }>): void {
  const set = unchangedSet(draft, command.set);
  if (command.isRestore) checkPreviewRestore(draft.state, set.owner);
  const known = reservationsOf(draft.state, set.owner);
  for (const { id, volumes } of command.next)
    if (volumes.some(({ status }) => status !== "arriving") && !known.some(isWhole(id)))
      throw apiError(409, "The volume to switch to has been deleted");
  for (const reservation of set.reservations) {
    const users = usersOf(draft.state, reservation);
    if (users.length > 0 && !command.abandonsTasks)
      throw apiError(409, `Task ${users[0]?.id} still uses the volumes`);
    // If such a task is ever reported again, it is unknown and gets killed.
    for (const instance of users) draft.removeInstance(instance);
    draft.set("holds", reservation.id, undefined);
    const volumes = reservation.volumes.map(
      (one): LocalVolume => (isDeleted(one) ? one : { ...one, status: "replaced", replacedAt: draft.date }),
    );
    draft.putReservation({ ...reservation, volumes });
  }
  for (const reservation of command.next) draft.putReservation(reservation);
  for (const { id } of set.apps) resetBackoff(draft, id);
  requestOffers(draft, set);
}

const isWhole =
  (id: string) =>
  (reservation: Reservation): boolean =>
    reservation.id === id && !reservation.volumes.some(isDeleted);

/** Returns the current form of a set. Throws ApiError 409 if its volumes are no longer the same. */
function unchangedSet({ state }: Draft, planned: VolumeSet): VolumeSet {
  const set = volumeSetsOf(state).find(({ key }) => key === planned.key);
  if (set !== undefined && isDeepStrictEqual(volumeIdsOf(set), volumeIdsOf(planned))) return set;
  throw apiError(409, `The volumes of ${planned.key} changed during the operation: run it again`);
}

/** Offers were declined while the apps could not start, so ask for them again. */
function requestOffers(draft: Draft, { owner, apps }: VolumeSet): void {
  draft.set("volumeDemand", owner, draft.demandTime);
  draft.dirty.add(owner);
  for (const { id } of apps) {
    const entry = draft.state.queue.get(id);
    if (entry !== undefined) draft.set("queue", id, { ...entry, raisedAt: draft.demandTime });
    draft.dirty.add(id);
  }
}

/** Reserves and creates the copies that wait on these agents. It is repeated until an offer shows them. */
export function createArrivingVolumes(draft: Draft, pools: readonly AgentPool[]): void {
  for (const reservation of [...draft.state.reservations.values()].flat()) {
    const arriving = reservation.volumes.filter(({ status }) => status === "arriving");
    if (arriving.length === 0) continue;
    // The host may have returned under a new agent ID.
    const pool =
      pools.find(({ agentId }) => agentId === reservation.agentId) ??
      pools.find(({ host }) => host === reservation.host);
    const disk = arriving.reduce((sum, { sizeMb }) => sum + sizeMb, 0);
    if (pool?.volumes === undefined || !pool.free.takeUnreservedDisk(disk)) continue;
    if (pool.agentId !== reservation.agentId) draft.putReservation({ ...reservation, agentId: pool.agentId });
    const ref = { id: reservation.id, role: pool.volumes.role };
    pool.operations.push(
      { type: "RESERVE", reserve: { resources: reservedScalars(ref, { ...noAmounts, disk }) } },
      { type: "CREATE", create: { volumes: arriving.map((one) => volumeResource(ref, one, "RW")) } },
    );
  }
}

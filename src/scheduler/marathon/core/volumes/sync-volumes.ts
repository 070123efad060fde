/**
 * Compares Marathon's records with the volumes that agents report in offers, and releases what is no longer wanted. Only a
 * volume that a user has deleted is destroyed. An unknown one, as after restoring an older backup, is adopted.
 */

import { isDeepStrictEqual } from "node:util";
import type { Resource } from "../../../mesos/protocol/resource.ts";
import { appOfInstance, type Instance } from "../../model/instance.ts";
import { isDeleted, type LocalVolume, type Reservation } from "../../model/reservation.ts";
import type { Draft } from "../draft.ts";
import type { AgentPool } from "../placement/offer-pool.ts";
import type { MarathonState } from "../state.ts";
import { instancesOn } from "./group-records.ts";
import { holderOf, keepsResources, nextOrdinal, reservationOf, usersOf } from "./reservations.ts";
import { amountsOf, localVolumeOf, persistenceIdOf, reservationIdOf } from "./reserved-resources.ts";

const recordOf = (state: MarathonState, id: string): Reservation | undefined =>
  reservationOf(state, { appId: appOfInstance(id), reservationId: id });

export function syncVolumes(draft: Draft, pools: readonly AgentPool[]): void {
  const all = [...draft.state.reservations.values()].flat();
  const recorded = Map.groupBy(all, ({ agentId }) => agentId);
  const stranded = all.filter((one) => isStranded(draft.state, one));
  for (const pool of pools) {
    if (pool.volumes === undefined) continue;
    for (const { id, host } of stranded)
      if (host === pool.host && !pool.volumes.existing.some((one) => reservationIdOf(one) === id))
        forgetStranded(draft, id, pool);
    if (pool.volumes.existing.length === 0 && !recorded.has(pool.agentId)) continue;
    const reported = Map.groupBy(pool.volumes.existing, reservationIdOf);
    const expected = recorded.get(pool.agentId)?.map(({ id }) => id) ?? [];
    for (const id of new Set([...reported.keys(), ...expected]))
      if (id !== undefined) syncReservation(draft, pool, { id, reported: reported.get(id) ?? [] });
  }
}

/** True if a volume's CREATE or DESTROY is unconfirmed, and its agent is gone. The host may have a new agent ID. */
const isStranded = (state: MarathonState, { agentId, volumes }: Reservation): boolean =>
  !state.agents.has(agentId) && volumes.every(({ status }) => status === "creating" || status === "deleting");

function forgetStranded(draft: Draft, id: string, pool: AgentPool): void {
  const record = recordOf(draft.state, id);
  if (record === undefined || !isStranded(draft.state, record)) return;
  const users = usersOf(draft.state, record);
  if (!users.every((instance) => hasEnded(instance, pool))) return;
  for (const instance of users) draft.removeInstance(instance);
  draft.putReservation({ ...record, volumes: [] });
}

function syncReservation(
  draft: Draft,
  pool: AgentPool,
  { id, reported }: { readonly id: string; readonly reported: readonly Resource[] },
): void {
  const before = recordOf(draft.state, id);
  const { agentId, host, attributes } = pool;
  if (before !== undefined) {
    if (before.agentId !== agentId && (reported.length === 0 || !hasMoved(draft.state, before, pool))) return;
    const holder = holderOf(draft.state, before);
    // Skip a reservation that an instance holds, because the offer may predate its launch. But if an unreachable task's
    // volume is offered, that task has exited.
    if (holder !== undefined && !(holder.condition === "unreachable" && pool.reserved.has(id))) return;
    if (holder !== undefined) draft.removeInstance(holder);
    for (const instance of instancesOn(draft.state, before))
      if (hasEnded(instance, pool)) draft.removeInstance(instance);
    // The offer may predate the launch that creates the group volume.
    const isCreating = before.volumes.some(({ status }) => status === "creating");
    if (isCreating && reported.length === 0 && instancesOn(draft.state, before).length > 0) return;
  }
  const appId = appOfInstance(id);
  const offered = pool.reserved.get(id);
  const after: Reservation = {
    ...(before ?? { id, appId, ordinal: nextOrdinal(draft.state, appId) }),
    agentId,
    host,
    attributes,
    volumes: mergeVolumes(
      before?.volumes ?? [],
      reported.flatMap((one) => localVolumeOf(one) ?? []),
    ),
    reserved: offered === undefined && reported.length > 0 ? before?.reserved : amountsOf(offered ?? []),
  };
  if (!isDeepStrictEqual(before, after)) draft.putReservation(after);
}

/** True if the host of an unreachable instance's volume is back, but without the instance. */
const hasEnded = ({ id, condition }: Instance, { volumes }: AgentPool): boolean =>
  condition === "unreachable" && volumes?.task_ids?.includes(id) === false;

/**
 * True if the reservation now belongs to this agent. A cloned disk reports the same volume from a second host, so a
 * different host counts only once the original agent is lost and no instance holds the volume.
 */
const hasMoved = (state: MarathonState, reservation: Reservation, pool: AgentPool): boolean =>
  reservation.host === pool.host ||
  (!state.agents.has(reservation.agentId) && usersOf(state, reservation).length === 0);

function mergeVolumes(
  recorded: readonly LocalVolume[],
  reported: readonly LocalVolume[],
): readonly LocalVolume[] {
  const known = recorded.flatMap((volume): LocalVolume[] => {
    if (volume.status === "replaced") return [volume];
    if (reported.some(({ id }) => id === volume.id))
      return [isDeleted(volume) ? volume : { ...volume, status: "ready" }];
    if (volume.status === "arriving") return [volume];
    // Forget a volume that the agent does not report if its DESTROY took effect, or its CREATE never did.
    if (isDeleted(volume) || volume.status === "creating") return [];
    return [{ ...volume, status: "missing" }];
  });
  return [...known, ...reported.filter((volume) => !recorded.some(({ id }) => id === volume.id))];
}

/**
 * Destroys deleted volumes and releases unused reservations. Marathon's records change only when a later offer shows
 * the result, so a lost ACCEPT is repeated.
 */
export function releaseUnusedReservations(state: MarathonState, pool: AgentPool): void {
  for (const [id, offered] of pool.reserved) {
    const record = recordOf(state, id);
    if (record !== undefined && (record.agentId !== pool.agentId || usersOf(state, record).length > 0))
      continue;
    const deleted = new Set(record?.volumes.filter(isDeleted).map((volume) => volume.id));
    const volumes = offered.filter((one) => deleted.has(persistenceIdOf(one) ?? ""));
    const unused =
      record !== undefined && keepsResources(state, record)
        ? []
        : offered.filter((one) => persistenceIdOf(one) === undefined);
    const resources = [...volumes.map(({ disk: _volume, ...space }) => space), ...unused];
    if (volumes.length > 0) pool.operations.push({ type: "DESTROY", destroy: { volumes } });
    if (resources.length === 0) continue;
    pool.operations.push({ type: "UNRESERVE", unreserve: { resources } });
    pool.reserved.delete(id);
  }
}

/** /v2/volumes: lists and deletes persistent volumes. A volume has the access rights of its app or group. */

import pLimit from "p-limit";
import { HttpError } from "../../http/http-error.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import type { AgentVolume } from "../../mesos/protocol/agent-volumes.ts";
import { isAppUnreadable, type MarathonState } from "../core/state.ts";
import { appsOn, hasUnreadableUser } from "../core/volumes/group-records.ts";
import { hostPathSetsOf } from "../core/volumes/host-path-sets.ts";
import { currentSizeMb, holderOf, usersOf } from "../core/volumes/reservations.ts";
import { volumeSetsOf, volumesInSet } from "../core/volumes/volume-sets.ts";
import { unknownVolume } from "../model/api-error.ts";
import { type AppId, persistentVolumesOf } from "../model/app.ts";
import { isVolumeOwner, volumeOwnerIn } from "../model/group-volumes.ts";
import { parentOf } from "../model/path-id.ts";
import { isWrittenOff, type LocalVolume, type Reservation } from "../model/reservation.ts";
import type { SetStatus } from "../volumes/backup-status.ts";
import { type ApiContext, isForced } from "./api-context.ts";
import { writeOffRoute } from "./write-off-route.ts";

export interface VolumeJson extends Partial<SetStatus> {
  readonly id: string;
  /** For a group volume, the group. */
  readonly appId: AppId;
  /** For a group volume, its name. */
  readonly containerPath: string;
  /** Set only for a group volume, with the apps that declare or mount it. */
  readonly group?: AppId;
  readonly apps?: readonly AppId[];
  readonly sizeMb: number;
  readonly host: string;
  readonly agentId: string;
  readonly state: "creating" | "attached" | "detached" | "orphaned" | "replaced" | "deleting";
  readonly replacedAt?: string;
  /** The key of the volumes that are backed up, restored and moved together with this one. */
  readonly set?: string;
  readonly taskId?: string;
  readonly hostPath?: string;
  readonly usedBytes?: number;
  readonly missing?: true;
  /** Its host is gone or does not respond. `state` does not show that. */
  readonly isUnavailable?: true;
}

const maxConcurrentAgents = 50;

export const volumesRoutes = (context: ApiContext): readonly Route[] => [
  { method: "GET", path: "/v2/volumes", handle: () => listVolumes(context) },
  writeOffRoute(context),
  { method: "DELETE", path: "/v2/volumes/:volume", handle: (request) => deleteVolume(context, request) },
];

export function volumesJson(state: MarathonState): readonly VolumeJson[] {
  const all = [...state.reservations].sort(([a], [b]) => (a < b ? -1 : 1)).flatMap(([, ofApp]) => ofApp);
  return all.flatMap((reservation) =>
    reservation.volumes
      .filter(({ status }) => status !== "abandoned" && !(status === "replaced" && isWrittenOff(reservation)))
      .map((volume) => ({
        id: volume.id,
        appId: reservation.appId,
        containerPath: volume.containerPath,
        ...(isVolumeOwner(reservation.appId) && groupFieldsOf(state, reservation)),
        sizeMb:
          volume.status === "replaced"
            ? volume.sizeMb
            : currentSizeMb(state.apps.get(reservation.appId), volume),
        host: reservation.host,
        agentId: reservation.agentId,
        state: stateOf(state, reservation, volume),
        replacedAt:
          volume.status === "replaced" && volume.replacedAt !== undefined
            ? new Date(volume.replacedAt).toISOString()
            : undefined,
        taskId: holderOf(state, reservation)?.id,
        missing: volume.status === "missing" || undefined,
      })),
  );
}

function groupFieldsOf(
  state: MarathonState,
  reservation: Reservation,
): Pick<VolumeJson, "appId" | "group" | "apps"> {
  const group = parentOf(reservation.appId);
  return { appId: group, group, apps: appsOn(state, reservation) };
}

function stateOf(
  state: MarathonState,
  reservation: Reservation,
  { status, containerPath }: LocalVolume,
): VolumeJson["state"] {
  if (status === "deleting" || status === "replaced") return status;
  if (status === "arriving") return "creating";
  const app = state.apps.get(reservation.appId);
  const isDeclared = persistentVolumesOf(app ?? {}).some((one) => one.containerPath === containerPath);
  // A volume that the app has dropped stays in the instance's reservation, but is not mounted.
  const isDropped = app !== undefined && !isDeclared && !state.deploying.has(app.id);
  if (usersOf(state, reservation).length > 0 && !isDropped)
    return status === "creating" ? status : "attached";
  if (appsOn(state, reservation).length > 0 || hasUnreadableUser(state, reservation)) return "detached";
  return isDeclared || isAppUnreadable(state, reservation.appId) ? "detached" : "orphaned";
}

async function listVolumes(context: ApiContext): Promise<HttpResponse> {
  const [state, backups] = [context.state(), context.backups?.()];
  const recorded = volumesJson(state);
  const settings = await backups?.refresh();
  const setFields = new Map(
    volumeSetsOf(state).flatMap((set) => {
      const fields = { set: set.key, ...(settings && backups?.statusOf(set, settings)) };
      return volumesInSet(set).map(({ id }) => [id, fields] as const);
    }),
  );
  const reports = new Map<string, readonly AgentVolume[]>();
  const limit = pLimit(maxConcurrentAgents);
  // The volumes of an agent that does not respond are listed without path and usage.
  await Promise.allSettled(
    [...new Set(recorded.map(({ agentId }) => agentId))].map((id) =>
      limit(async () => reports.set(id, await context.volumesOnAgent(id))),
    ),
  );
  const volumes = recorded.map((volume): VolumeJson => {
    const report = reports.get(volume.agentId)?.find(({ id }) => id === volume.id);
    return {
      ...volume,
      ...setFields.get(volume.id),
      hostPath: report?.path,
      usedBytes: report?.usedBytes,
      missing: report?.missing || volume.missing,
      isUnavailable: !reports.has(volume.agentId) || undefined,
    };
  });
  const hostPaths = hostPathSetsOf(state).map((set) => ({
    set: set.key,
    appId: set.owner,
    apps: set.apps.map(({ id }) => id),
    ...set.hostPaths,
    ...(settings && backups?.statusOf(set, settings)),
  }));
  return jsonResponse(200, {
    volumes,
    hostPaths: hostPaths.length > 0 ? hostPaths : undefined,
    backups: backups?.overview(),
  });
}

const hasLeft = (agentId: string, context: ApiContext): Promise<boolean> =>
  context.volumesOnAgent(agentId).then(
    () => false,
    (error: unknown) => error instanceof HttpError && error.status === 404,
  );

async function deleteVolume(context: ApiContext, request: HttpRequest): Promise<HttpResponse> {
  const volumeId = request.params.volume ?? "";
  const volume = volumesJson(context.state()).find(({ id }) => id === volumeId);
  if (volume === undefined) throw unknownVolume(volumeId);
  request.noted.about = [volume.appId];
  const id = volume.group === undefined ? volume.appId : volumeOwnerIn(volume.group);
  // An agent that has left the cluster would never confirm the deletion.
  const force =
    isForced(request) || (volume.state === "replaced" && (await hasLeft(volume.agentId, context)));
  await context.run({ kind: "deleteVolume", id, volumeId, force });
  return jsonResponse(202, { ...volume, state: "deleting", taskId: undefined });
}

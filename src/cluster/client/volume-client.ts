/** Client for Marathon's `/v2/volumes`. */
import { z } from "zod";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";

export const backupStatusSchema = z.looseObject({
  schedules: z.array(z.string()).optional(),
  last: z
    .looseObject({ at: z.string(), snapshot: z.string().optional(), check: z.string().optional() })
    .optional(),
  failure: z.looseObject({ at: z.string(), message: z.string() }).optional(),
  overdue: z.boolean(),
});

/** The fields of a volume that concern its backups. */
export const volumeBackupFields = {
  /** The key of its volume set. Absent if the volume is out of use. */
  set: z.string().optional(),
  backup: backupStatusSchema.optional(),
  verification: backupStatusSchema.optional(),
};

const volumeSchema = z.looseObject({
  id: z.string(),
  appId: z.string(),
  containerPath: z.string(),
  /** Set for a group volume. `appId` is then the group too, and `containerPath` is the volume's name. */
  group: z.string().optional(),
  apps: z.array(z.string()).optional(),
  sizeMb: z.number(),
  usedBytes: z.number().optional(),
  host: z.string(),
  state: z.string(),
  replacedAt: z.string().optional(),
  /** Absent if the agent did not respond. */
  hostPath: z.string().optional(),
  ...volumeBackupFields,
  /** The agent no longer has the data. */
  missing: z.boolean().optional(),
  /** Its host is gone or does not respond. */
  isUnavailable: z.boolean().optional(),
});

export const hostPathSetSchema = z.looseObject({
  ...volumeBackupFields,
  set: z.string(),
  appId: z.string(),
  host: z.string(),
  paths: z.array(z.string()),
  /** On a network file system. */
  isShared: z.boolean(),
});
export type HostPathSet = z.infer<typeof hostPathSetSchema>;

const listSchema = z.object({
  volumes: z.array(volumeSchema).optional(),
  hostPaths: z.array(hostPathSetSchema).default([]),
});

export type Volume = z.infer<typeof volumeSchema>;

/** Returns the app that owns a volume, or the apps that use a group volume. */
export const appsOfVolume = ({ appId, apps }: Pick<Volume, "appId" | "apps">): readonly string[] =>
  apps ?? [appId];

/** Returns the word that selects a volume in `volume rm`: its app, or GROUP:NAME. */
export const volumeSelector = ({ appId, group, containerPath }: Volume): string =>
  group === undefined ? appId : `${group}:${containerPath}`;

/** Returns undefined if this Marathon has no volume API. */
export async function fetchVolumes(marathon: MarathonClient): Promise<readonly Volume[] | undefined> {
  try {
    return (await marathon.ask("/v2/volumes", listSchema, { action: "list the volumes" })).volumes;
  } catch (error) {
    if (error instanceof MarathonRejectedError && error.status === 404) return undefined;
    throw error;
  }
}

export const fetchHostPathSets = async (marathon: MarathonClient): Promise<readonly HostPathSet[]> =>
  (await marathon.ask("/v2/volumes", listSchema, { action: "list the host paths" })).hostPaths;

/** Starts the deletion. The volume stays listed until its agent confirms it. */
export async function deleteVolume(
  marathon: MarathonClient,
  id: string,
  { force }: { readonly force: boolean },
): Promise<void> {
  await marathon.ask(`/v2/volumes/${encodeURIComponent(id)}?force=${force}`, z.unknown(), {
    action: `delete volume ${id}`,
    method: "DELETE",
    isChange: true,
  });
}

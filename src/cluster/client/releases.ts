/** Reads the releases of a Compose project from Marathon. */
import { z } from "zod";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";

const releaseSchema = z.looseObject({
  id: z.number(),
  time: z.string(),
  user: z.string().optional(),
  commit: z.string().optional(),
  isDirty: z.boolean().optional(),
  services: z.array(z.looseObject({ appId: z.string(), change: z.string() })),
  changedVariables: z.array(z.string()).optional(),
  state: z.string(),
  restores: z.number().optional(),
  undoes: z.number().optional(),
  isRestorable: z.boolean(),
  problem: z.string().optional(),
});
const releasesSchema = z.object({ releases: z.array(releaseSchema), keptImages: z.array(z.string()) });

export type ListedRelease = z.infer<typeof releaseSchema>;

export const releasesPath = (id: string): string => `/v2/releases${encodeURI(id)}`;

/** Undefined if the group is not a project, or if this Marathon records no releases. */
export const fetchReleases = (
  marathon: MarathonClient,
  id: string,
): Promise<z.infer<typeof releasesSchema> | undefined> =>
  marathon
    .ask(releasesPath(id), releasesSchema, { action: `list the releases of ${id}` })
    .catch((error: unknown) => {
      if (error instanceof MarathonRejectedError && error.status === 404) return undefined;
      throw error;
    });

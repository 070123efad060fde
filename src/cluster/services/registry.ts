/** The names of built images, and the record of the registry that roles/registry keeps on every host. Pure. */

import { z } from "zod";

export { builtTagsIn, referenceOf, repository } from "../../scheduler/image-store.ts";

export const registryRecordFile = "/etc/provision/registry/registry.json";

export const registryRecordSchema = z.object({
  format: z.literal(1),
  /** Grows with each change of `stores`, so that the record of a host that was down loses. */
  generation: z.number(),
  /** The inventory names of the hosts that store the images. */
  stores: z.array(z.string()),
  /** The output of `uname -m` on each agent that the role has reached. */
  agents: z.record(z.string(), z.string()),
  /** How many images of each app are kept. */
  keptImages: z.number(),
});

export type RegistryRecord = z.infer<typeof registryRecordSchema>;

/** The names of built images, and the replies of roles/registry/files/store.mjs, which describes its commands. Pure. */

import { createHash } from "node:crypto";
import { z } from "zod";

export const repository = "provision/build";
/** Every agent's proxy listens here. Docker needs no TLS on loopback, and only root can bind a port below 1024. */
const pullAddress = "127.0.0.1:505";

export const referenceOf = (tag: string): string => `${pullAddress}/${repository}:${tag}`;

/** True for an image in the cluster's own registry, which removes old builds. */
export const isBuiltImage = (image: string): boolean => image.startsWith(referenceOf(""));

/** Returns the tags of the built images that any part of a definition names. */
export const builtTagsIn = (definition: unknown): readonly string[] =>
  (JSON.stringify(definition) ?? "")
    .split(referenceOf(""))
    .slice(1)
    .flatMap((rest) => /^[0-9a-f]+/.exec(rest) ?? []);

/** Ends the tag of an image that is uploaded through the API for this group or app, so that no other can take the tag. */
export const ownerMark = (id: string): string => createHash("sha256").update(id).digest("hex").slice(0, 24);

const tags = z.array(z.string());

export const storeReplies = {
  failure: z.object({ error: z.string(), isFull: z.boolean() }),
  lease: z.object({ tags }),
  missing: z.object({ missing: z.array(z.string()) }),
  append: z.object({ upload: z.string() }),
  publish: z.object({}),
  sync: z.object({ copied: tags }),
  status: z.object({ now: z.number(), tags, isPruneDue: z.boolean() }),
  prune: z.object({ removed: tags, isBusy: z.boolean().optional() }),
};

/** Marathon's routes for uploads. The timeout allows a registry host to copy a large image from the other. */
export const registryApi = { path: "/v2/images/registry", timeoutMs: 15 * 60_000 };

/** The response to `GET /v2/images/registry`. */
export const registryInfoSchema = z.object({
  /** The inventory names of the hosts that store the images. */
  stores: z.array(z.string()),
  /** The agents' different outputs of `uname -m`. */
  machines: z.array(z.string()),
  keptImages: z.number(),
});

export type RegistryInfo = z.infer<typeof registryInfoSchema>;

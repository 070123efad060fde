/**
 * Reads an image with `docker save`, and uploads the layers that a registry host lacks. The layers pass through files
 * next to the Docker client, never through memory as a whole.
 */

import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import pLimit from "p-limit";
import { z } from "zod";
import { readShellScript } from "../../base/source-files.ts";
import type { LocalImage } from "./build-image.ts";
import { type DockerMachine, holdScript } from "./docker-machine.ts";
import type { Blob, ImageStore } from "./image-store.ts";

const script = (name: string): string => readShellScript(`cluster/images/scripts/${name}.sh`);

const digestSchema = z.string().regex(/^sha256:[0-9a-f]{64}$/);
const blobSchema = z.object({ digest: digestSchema, size: z.int() });
const manifestSchema = z
  .array(z.object({ Config: z.string(), Layers: z.array(z.string()).nullable() }))
  .min(1);
const configSchema = z.object({ rootfs: z.object({ diff_ids: z.array(digestSchema).nullish() }) });

/** Smaller layers are compressed again faster than their cache files would pay off. */
const cachedFromBytes = 2 ** 20;
const action = "read the image from Docker";

export interface ImageSource {
  readonly machine: DockerMachine;
  /** Remembers each layer's digest after compression, so that a layer that the registry has is not compressed again. */
  readonly cacheDirectory: string;
}

/** Returns the number of bytes sent. */
export async function uploadImage(
  image: LocalImage,
  store: ImageStore,
  source: ImageSource,
): Promise<number> {
  const saved = await holdScript(await source.machine(action, script("save-image"), image.id));
  try {
    return await uploadSaved(saved.line, image.tag, store, source);
  } finally {
    await saved.release();
  }
}

async function uploadSaved(
  directory: string,
  tag: string,
  store: ImageStore,
  source: ImageSource,
): Promise<number> {
  const { machine, cacheDirectory } = source;
  const read = async (path: string) =>
    (await machine(action, 'exec cat "$1"', `${directory}/${path}`)).output;
  const [entry] = manifestSchema.parse(JSON.parse(`${await buffer(await read("manifest.json"))}`));
  const config = await buffer(await read(entry?.Config ?? ""));
  const diffIds = configSchema.parse(JSON.parse(`${config}`)).rootfs.diff_ids ?? [];
  const cacheFile = (diffId: string): string => join(cacheDirectory, diffId.slice(7));
  const missingOf = async (blobs: readonly (Blob | undefined)[]): Promise<Set<string>> => {
    const digests = blobs.flatMap((blob) => blob?.digest ?? []);
    return new Set(digests.length === 0 ? [] : await store.missing(digests));
  };
  const pack = async (diffId: string, index: number): Promise<Blob> => {
    const paths = [entry?.Layers?.[index], `${index}.gz`].map((path) => `${directory}/${path}`);
    const printed = await buffer((await machine(action, script("pack-layer"), ...paths)).output);
    const [size, hash] = `${printed}`.trim().split(/\s+/);
    const blob = blobSchema.parse({ digest: `sha256:${hash}`, size: Number(size) });
    // The cache only saves time, so a read-only home directory is no error.
    if (blob.size >= cachedFromBytes)
      await mkdir(cacheDirectory, { recursive: true })
        .then(() => writeFile(cacheFile(diffId), JSON.stringify(blob)))
        .catch(() => undefined);
    return blob;
  };

  const cached = await Promise.all(diffIds.map((diffId) => readCached(cacheFile(diffId))));
  const lacking = await missingOf(cached);
  const isStored = cached.map((blob) => blob !== undefined && !lacking.has(blob.digest));
  // Each script takes one of an SSH connection's ten channels.
  const limit = pLimit(Math.min(4, availableParallelism()));
  const layers = await limit.map(
    diffIds,
    (diffId, index) => (isStored[index] && cached[index]) || pack(diffId, index),
  );
  const missing = await missingOf(layers.filter((_, index) => !isStored[index]));
  let sent = config.length;
  for (const [index, { digest, size }] of layers.entries()) {
    if (isStored[index] || !missing.delete(digest)) continue;
    await store.upload(digest, await read(`${index}.gz`));
    sent += size;
  }
  const digest = `sha256:${createHash("sha256").update(config).digest("hex")}`;
  await store.upload(digest, Readable.from([config]));
  await store.publish(tag, [{ digest, size: config.length }, ...layers]);
  return sent;
}

const readCached = (file: string): Promise<Blob | undefined> =>
  readFile(file, "utf8")
    .then((text) => blobSchema.parse(JSON.parse(text)))
    .catch(() => undefined);

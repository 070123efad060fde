/** Reaches the registry through Marathon's API, for a deploy without SSH. */

import { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import {
  type RegistryInfo,
  registryApi,
  registryInfoSchema,
  storeReplies,
} from "../../scheduler/image-store.ts";
import { type MarathonClient, MarathonRejectedError } from "../client/marathon-client.ts";
import { type Blob, blobWords, type ImageStore, StoreError } from "./image-store.ts";

const { path, timeoutMs } = registryApi;
/** Within Marathon's limits for a request's size and, from 0.3 Mbit/s on, for its duration. */
const chunkBytes = 4 * 2 ** 20;
const slow = { method: "POST", isSlow: true, timeoutMs } as const;

export async function fetchRegistryInfo(marathon: MarathonClient, appId: string): Promise<RegistryInfo> {
  const action = `deploy the build of ${appId} through a Marathon URL`;
  try {
    return await marathon.ask(path, registryInfoSchema, { action });
  } catch (error) {
    if (!(error instanceof MarathonRejectedError && [404, 409, 501].includes(error.status))) throw error;
    throw new ProvisionError({
      code: "bad-usage",
      action,
      state: "the cluster does not accept images through its API",
      fix: "set registry_api_uploads: true and run provision INVENTORY, or deploy over SSH with -i INVENTORY",
    });
  }
}

const pruneSchema = z.object({ removed: z.number(), failures: z.array(z.string()) });

/** Without a lease, Marathon prunes even if it is not yet time. */
export const pruneThroughApi = (
  marathon: MarathonClient,
  lease?: string,
): Promise<z.infer<typeof pruneSchema>> =>
  marathon.ask(`${path}/prune?${lease === undefined ? "full=true" : `lease=${lease}`}`, pruneSchema, {
    ...slow,
    action: "remove old images",
  });

type Query = Readonly<Record<string, string | readonly string[]>>;

export class ApiStore implements ImageStore {
  readonly name: string;
  readonly #marathon: MarathonClient;
  readonly #owner: string;

  /** `owner` is the group or app that the images are for. */
  constructor(marathon: MarathonClient, name: string, owner: string) {
    this.name = name;
    this.#marathon = marathon;
    this.#owner = owner;
  }

  async lease(lease: string, tags: readonly string[]): Promise<readonly string[]> {
    return (await this.#run("lease", { lease, tag: tags }, storeReplies.lease)).tags;
  }

  async missing(digests: readonly string[]): Promise<readonly string[]> {
    return (await this.#run("missing", { digest: digests }, storeReplies.missing)).missing;
  }

  async upload(digest: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    // One buffer for all chunks keeps the memory flat.
    const chunk = Buffer.allocUnsafe(chunkBytes);
    let [upload, size] = ["-", 0];
    for await (const piece of content)
      for (let rest = piece; rest.length > 0;) {
        if (size === chunkBytes) {
          ({ upload } = await this.#run("append", { upload }, storeReplies.append, chunk));
          size = 0;
        }
        const taken = rest.subarray(0, chunkBytes - size);
        chunk.set(taken, size);
        size += taken.length;
        rest = rest.subarray(taken.length);
      }
    await this.#run("append", { upload, digest }, storeReplies.append, chunk.subarray(0, size));
  }

  async publish(tag: string, blobs: readonly Blob[]): Promise<void> {
    await this.#run("publish", { tag, blob: blobWords(blobs) }, storeReplies.publish);
  }

  async sync(tags: readonly string[]): Promise<readonly string[]> {
    return (await this.#run("sync", { tag: tags }, storeReplies.sync)).copied;
  }

  async #run<T>(command: string, given: Query, schema: z.ZodType<T>, bytes?: Uint8Array): Promise<T> {
    const query = new URLSearchParams({ owner: this.#owner });
    for (const [name, values] of Object.entries(given))
      for (const one of [values].flat()) query.append(name, one);
    const reply = await this.#marathon.ask(
      `${path}/stores/${encodeURIComponent(this.name)}/${command}?${query}`,
      z.unknown(),
      { ...slow, action: `store images on ${this.name}`, bytes },
    );
    const failure = storeReplies.failure.safeParse(reply).data;
    if (failure !== undefined) throw new StoreError(this.name, failure.error, failure.isFull);
    return schema.parse(reply);
  }
}

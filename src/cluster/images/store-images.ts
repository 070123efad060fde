/** Gets images onto every registry host. */

import { ProvisionError } from "../../base/errors/errors.ts";
import type { LocalImage } from "./build-image.ts";
import { type ImageStore, StoreError } from "./image-store.ts";

export interface StoreRequest<Store extends ImageStore> {
  readonly images: readonly LocalImage[];
  readonly signal: AbortSignal;
  send(image: LocalImage, store: Store): Promise<void>;
  /** Removes the images that nothing needs from a host that is full. */
  makeRoom(store: Store): Promise<void>;
}

/**
 * Uploads each image to one host, and throws if none takes it. `present` has the tags on each host. Returns a function
 * that has the other hosts copy the images, and that returns the errors of those which then lack one.
 */
export async function storeImages<Store extends ImageStore>(
  present: ReadonlyMap<Store, readonly string[]>,
  request: StoreRequest<Store>,
): Promise<() => Promise<readonly ProvisionError[]>> {
  const stored = new Set([...present.values()].flat());
  const failures: ProvisionError[] = [];
  const waiting = [...present];
  const fillUntil = async (isEnough: () => boolean): Promise<void> => {
    while (!isEnough()) {
      const [store, tags] = waiting.shift() ?? [];
      if (store === undefined) return;
      await fillStore(store, new Set(tags), { ...request, stored }).catch((error: unknown) => {
        if (!(error instanceof ProvisionError) || request.signal.aborted) throw error;
        failures.push(error);
      });
    }
  };
  const hasAll = (): boolean => request.images.every(({ tag }) => stored.has(tag));
  await fillUntil(hasAll);
  if (!hasAll()) throw failures[0];
  return () => fillUntil(() => false).then(() => failures);
}

/** `own` has the tags on this host, and `stored` those on any. */
async function fillStore<Store extends ImageStore>(
  store: Store,
  own: Set<string>,
  { images, stored, send, makeRoom }: StoreRequest<Store> & { readonly stored: Set<string> },
): Promise<void> {
  const fill = async (): Promise<void> => {
    const elsewhere = images.map(({ tag }) => tag).filter((tag) => !own.has(tag) && stored.has(tag));
    // If the hosts cannot reach each other, the upload below still can.
    const copied =
      elsewhere.length === 0
        ? []
        : await store.sync(elsewhere).catch((error: unknown): readonly string[] => {
            if (error instanceof StoreError && !error.isFull) return [];
            throw error;
          });
    for (const tag of copied) own.add(tag);
    for (const image of images.filter(({ tag }) => !own.has(tag))) {
      await send(image, store);
      for (const tags of [own, stored]) tags.add(image.tag);
    }
  };
  await fill().catch(async (error: unknown) => {
    if (!(error instanceof StoreError && error.isFull)) throw error;
    await makeRoom(store);
    // The second prune removes what was uploaded in vain.
    await fill().catch((again: unknown) => makeRoom(store).then(() => Promise.reject(again)));
  });
}

/** Takes the lease on each host. Returns the tags of the hosts that answer, and the errors of the others. */
export async function leaseImages<Store extends ImageStore>(
  stores: readonly Store[],
  lease: string,
  images: readonly LocalImage[],
): Promise<{ present: ReadonlyMap<Store, readonly string[]>; failures: readonly unknown[] }> {
  const tags = images.map(({ tag }) => tag);
  const results = await Promise.allSettled(
    stores.map(async (one) => [one, await one.lease(lease, tags)] as const),
  );
  return {
    present: new Map(results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []))),
    failures: results.flatMap((result) => (result.status === "rejected" ? [result.reason] : [])),
  };
}

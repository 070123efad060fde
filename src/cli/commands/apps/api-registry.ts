/** Reaches the registry through Marathon, for a deploy with a URL. */

import { randomUUID } from "node:crypto";
import type { MarathonClient } from "../../../cluster/client/marathon-client.ts";
import { ApiStore, fetchRegistryInfo, pruneThroughApi } from "../../../cluster/images/api-store.ts";
import { leaseImages, storeImages } from "../../../cluster/images/store-images.ts";
import { ownerMark } from "../../../scheduler/image-store.ts";
import type { DeployRegistry } from "./deploy-registry.ts";

export async function openApiRegistry(
  marathon: MarathonClient,
  appId: string,
  signal: AbortSignal,
): Promise<DeployRegistry> {
  const { stores, machines, keptImages } = await fetchRegistryInfo(marathon, appId);
  const leases: string[] = [];
  return {
    machines: new Map(machines.map((machine) => [machine, machine])),
    keptImages,
    tagFor: (tag, owner) => `${tag}${ownerMark(owner)}`,
    check: async () => {},
    async push({ owner, images, upload, onPushed }) {
      const lease = randomUUID();
      leases.push(lease);
      const all = stores.map((name) => new ApiStore(marathon, name, owner));
      const { present, failures } = await leaseImages(all, lease, images);
      if (present.size === 0) throw failures[0];
      const copy = await storeImages(present, {
        images,
        signal,
        send: async (image, store) => onPushed(image, store.name, await upload(image, store)),
        makeRoom: async () => void (await pruneThroughApi(marathon)),
      });
      return async () => [...failures, ...(await copy())];
    },
    async prune() {
      const results = [];
      for (const lease of leases) results.push(await pruneThroughApi(marathon, lease));
      const removed = results.reduce((sum, one) => sum + one.removed, 0);
      return { removed, failure: results.flatMap(({ failures }) => failures)[0] };
    },
    close: async () => {},
  };
}

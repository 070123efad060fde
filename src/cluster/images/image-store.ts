/** One registry host, as a deploy uses it over SSH or through Marathon's API. */

import { ProvisionError } from "../../base/errors/errors.ts";
import { stripControls } from "../../base/text/strip-controls.ts";

export interface Blob {
  readonly digest: string;
  readonly size: number;
}

export interface ImageStore {
  readonly name: string;
  /** Protects the tags from pruning, and returns those that the host has. */
  lease(lease: string, tags: readonly string[]): Promise<readonly string[]>;
  /** Returns the digests that have to be uploaded. */
  missing(digests: readonly string[]): Promise<readonly string[]>;
  upload(digest: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** `blobs` has the configuration, then the layers. */
  publish(tag: string, blobs: readonly Blob[]): Promise<void>;
  /** Has the host copy images from the other registry hosts. Returns those that it added. */
  sync(tags: readonly string[]): Promise<readonly string[]>;
}

export const blobWords = (blobs: readonly Blob[]): string[] =>
  blobs.map(({ digest, size }) => `${digest}:${size}`);

/** The host was reached, but its registry did not do what was asked. */
export class StoreError extends ProvisionError {
  readonly isFull: boolean;

  constructor(host: string, state: string, isFull = false) {
    const fix = isFull
      ? "free disk space on the host, or change registry_max_size_gb, registry_kept_images or registry_hosts and run provision INVENTORY --tags registry"
      : "provision doctor";
    super({ code: "transfer-failed", action: `store images on ${host}`, state: stripControls(state), fix });
    this.isFull = isFull;
  }
}

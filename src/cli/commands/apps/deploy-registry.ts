/** The registry as one deploy uses it, whichever way it is reached. */

import type { LocalImage } from "../../../cluster/images/build-image.ts";
import type { ImageStore } from "../../../cluster/images/image-store.ts";

export interface ImagesToPush {
  /** The group or app that the images are for. */
  readonly owner: string;
  readonly images: readonly LocalImage[];
  /** Reads an image from Docker and uploads it. Returns the number of bytes sent. */
  upload(image: LocalImage, store: ImageStore): Promise<number>;
  /** True if the Docker daemon may be able to connect to this machine's loopback address. */
  readonly isDaemonNear: boolean;
  onPushed(image: LocalImage, host: string, bytes: number): void;
}

export interface DeployRegistry {
  /** The agents' outputs of `uname -m`, by name where that is known. */
  readonly machines: ReadonlyMap<string, string>;
  readonly keptImages: number | undefined;
  /** Returns the tag under which the registry stores an image. */
  tagFor(tag: string, owner: string): string;
  /** Rejects if no registry host can be reached. */
  check(): Promise<void>;
  /**
   * Puts the images on one host. The returned function makes the other copies, and returns the errors of the hosts that
   * lack one.
   */
  push(images: ImagesToPush): Promise<() => Promise<readonly unknown[]>>;
  /** Ends this deploy's lease, and returns the number of old images that were removed, and any failure. */
  prune(): Promise<{ readonly removed: number; readonly failure?: unknown }>;
  close(): Promise<void>;
}

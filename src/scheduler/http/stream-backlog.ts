import type { ServerResponse } from "node:http";
import { TransientSet } from "./transient-set.ts";

/**
 * What was written to open streams and not taken by their readers yet. Together it may have so many bytes: beyond that
 * those who are furthest behind are cut off. A thousand readers that stand still must not use up a daemon.
 */
export class StreamBacklog {
  readonly #maxBytes: number;
  readonly #open = new TransientSet<ServerResponse>();
  /** No less than what is behind now: counted anew only when it comes to the limit. */
  #most = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  open(response: ServerResponse): void {
    if (response.closed) return;
    this.#open.add(response);
    response.once("close", () => this.#open.delete(response));
  }

  wrote(bytes: number): void {
    this.#most += bytes;
    if (this.#most <= this.#maxBytes) return;
    const slowest = [...this.#open].sort((a, b) => b.writableLength - a.writableLength);
    this.#most = slowest.reduce((sum, { writableLength }) => sum + writableLength, 0);
    for (const response of slowest) {
      if (this.#most <= this.#maxBytes / 2) return;
      this.#most -= response.writableLength;
      response.destroy();
    }
  }
}

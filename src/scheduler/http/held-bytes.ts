import type { ServerResponse } from "node:http";
import { TransientSet } from "./transient-set.ts";

/**
 * Bodies that are being read, and whole answers that their readers have not taken yet, lie in memory. Together they may
 * have so many bytes; beyond that the oldest request is broken off, which has had the most time: a thousand who send and
 * never end, or ask and do not read, must not use up a daemon.
 */
export class HeldBytes {
  readonly #maxBytes: number;
  readonly #held = new WeakMap<ServerResponse, number>();
  readonly #holders = new TransientSet<ServerResponse>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(response: ServerResponse, bytes: number): void {
    // Its client may have left meanwhile, and no other event would take it out again.
    if (response.closed) return;
    const before = this.#held.get(response);
    if (before === undefined) response.once("close", () => this.release(response));
    this.#held.set(response, (before ?? 0) + bytes);
    this.#holders.add(response);
    this.#bytes += bytes;
    for (const oldest of this.#holders) {
      if (this.#bytes <= this.#maxBytes || oldest === response) return;
      this.release(oldest);
      oldest.destroy();
    }
  }

  release(response: ServerResponse): void {
    this.#bytes -= this.#held.get(response) ?? 0;
    this.#held.delete(response);
    this.#holders.delete(response);
  }
}

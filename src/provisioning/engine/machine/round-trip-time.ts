/** How much of a message's time was spent on the network, and how much on the host. */
import type { FrameResult } from "../../transport/session.ts";
import type { Timing } from "./message-types.ts";

export class RoundTripTime {
  /**
   * How long a message takes there and back, which is a part of each frame's time. The fastest frame so far stands for
   * it: the small questions of a first message take hardly longer.
   */
  #wayMs = Number.POSITIVE_INFINITY;

  note(results: readonly FrameResult[], totalMs: number, timing: Timing): void {
    const framesMs = results.reduce((sum, { elapsedMs, sendingMs = 0 }) => sum + elapsedMs - sendingMs, 0);
    this.#wayMs = Math.min(this.#wayMs, results[0]?.elapsedMs ?? this.#wayMs);
    // The shell may have to be opened before the first frame's clock runs, which is time of the network too.
    const networkMs = Math.min(totalMs, Math.max(0, totalMs - framesMs) + this.#wayMs);
    timing.networkMs += networkMs;
    timing.hostMs += totalMs - networkMs;
  }
}

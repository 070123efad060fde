/** Prunes the registry when no deploy is there to do it, as after a preview has expired. */
import { startTimer, type Timer } from "../../../base/time/timers.ts";
import { type ImageUsers, pruneImages } from "./prune-images.ts";
import type { RegistryClient } from "./registry-client.ts";

export interface SweeperOptions extends ImageUsers {
  registry(): RegistryClient | undefined;
  readonly log: (line: string) => void;
}

/** Lets several previews that expire together share one prune. */
const delayMs = 1_000;
const retryMs = 10 * 60_000;

export class ImageSweeper {
  readonly #options: SweeperOptions;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  /** Repeats the prune until every host has done it. If the leader changes meanwhile, a later deploy prunes. */
  request(afterMs = delayMs): void {
    this.#timer?.stop();
    if (!this.#isStopped) this.#timer = startTimer(afterMs, () => void this.#sweep());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  async #sweep(): Promise<void> {
    const { log } = this.#options;
    try {
      const registry = this.#options.registry();
      if (registry === undefined) return;
      const { removed, failures, isBusy } = await pruneImages(registry, this.#options, { isForced: true });
      if (removed > 0) log(`removed ${removed} unneeded built images`);
      for (const failure of failures) log(`cannot remove unneeded built images on ${failure}`);
      if (!isBusy && failures.length === 0) return;
    } catch (error) {
      log(`cannot remove unneeded built images: ${String(error)}`);
    }
    this.request(retryMs);
  }
}

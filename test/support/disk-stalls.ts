import { open, rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

/**
 * Records when this machine's disk blocks an fsync. All test hosts share that disk with the other tests, and no database
 * commits while it stalls.
 */
export async function watchDiskStalls(file: string) {
  const handle = await open(file, "w");
  const stalls: { from: number; to: number }[] = [];
  let isWatching = true;
  const watching = (async () => {
    for (; isWatching; await sleep(200)) {
      const from = Date.now();
      await handle.write("x");
      await handle.sync();
      if (Date.now() - from > 1_000) stalls.push({ from, to: Date.now() });
    }
  })();
  return {
    /** Returns for how many milliseconds of a period the disk was responsive. Call it after `stop`. */
    responsiveMs: (from: number, to: number): number =>
      stalls.reduce(
        (left, one) => left - Math.max(0, Math.min(to, one.to) - Math.max(from, one.from)),
        to - from,
      ),
    async stop(): Promise<void> {
      isWatching = false;
      await watching;
      await handle.close();
      await rm(file);
    },
  };
}

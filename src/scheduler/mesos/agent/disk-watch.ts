/** Looks at the disk of the work folder: old sandboxes are removed in time, and at once when it is full. */
import { every, type Timer } from "../../../base/timers.ts";
import type { Log } from "../daemon/coordination.ts";
import type { Checkpoint } from "./checkpoint.ts";
import { freeBytes } from "./disk-space.ts";

export interface DiskWatchOptions {
  readonly workDir: string;
  /** Less than this is a full disk. */
  readonly reserveBytes: number;
  readonly checkpoint: Checkpoint;
  /** One sweep. Never rejects. */
  readonly collect: () => Promise<void>;
  readonly log: Log;
}

const lookEveryMs = 5_000;
const looksBetweenSweeps = 12;
const mb = 1024 * 1024;

export function watchDisk({ workDir, reserveBytes, checkpoint, collect, log }: DiskWatchOptions): Timer {
  let looks = 0;
  let wasFull = false;
  let isLooking = false;
  let lastTrouble = "";
  const look = async (): Promise<void> => {
    const free = await freeBytes(workDir);
    const isFull = free < reserveBytes;
    if (isFull && !wasFull)
      log(
        `the disk of ${workDir} is full, ${Math.floor(free / mb)} MB are free: tasks will fail, old sandboxes go now`,
      );
    if (!isFull && wasFull) log(`the disk of ${workDir} has room again: ${Math.floor(free / mb)} MB`);
    wasFull = isFull;
    if (isFull || looks++ % looksBetweenSweeps === 0) await collect();
    checkpoint.checkWritable();
    if (!isFull) checkpoint.takeRoom();
    lastTrouble = "";
  };
  return every(lookEveryMs, () => {
    if (isLooking) return;
    isLooking = true;
    look()
      .catch((error: unknown) => {
        if (String(error) !== lastTrouble) log(`looking at the disk of ${workDir}: ${String(error)}`);
        lastTrouble = String(error);
      })
      .finally(() => {
        isLooking = false;
      });
  });
}

/** Room on the disk of the work folder, which tasks share with the agent: what keeps them from taking the last of it. */
import { statfs } from "node:fs/promises";
import { every } from "../../../base/timers.ts";

const mb = 1024 * 1024;
export const usualReserveBytes = 64 * mb;
const pollMs = 250;

class DiskFull extends Error {
  override readonly name = "DiskFull";
}

/** The least that a file takes. */
const fileBytes = 4096;

/** A disk runs out of files, too, though all of them are empty. Some file systems do not count them. */
export async function freeBytes(path: string): Promise<number> {
  const { bavail, bsize, files, ffree } = await statfs(path);
  return Math.min(bavail * bsize, files === 0 ? Number.POSITIVE_INFINITY : ffree * fileBytes);
}

/** What a program is told that it has no room at all; a little is always left over. */
const noRoomBytes = 4 * mb;
export const isFull = async (path: string): Promise<boolean> => (await freeBytes(path)) < noRoomBytes;

/** Ends the work, by the signal that it gets, as soon as less than the reserve is free. */
export async function keepingReserve<T>(
  {
    path,
    reserveBytes,
    signal,
  }: { readonly path: string; readonly reserveBytes: number; readonly signal: AbortSignal },
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const full = new AbortController();
  const look = async (): Promise<void> => {
    const free = await freeBytes(path);
    if (free < reserveBytes)
      full.abort(
        new DiskFull(
          `the disk is full: ${Math.floor(free / mb)} MB are free, of which the agent needs ${Math.ceil(reserveBytes / mb)}`,
        ),
      );
  };
  await look();
  const watching = every(pollMs, () => void look().catch((error: unknown) => full.abort(error)));
  try {
    full.signal.throwIfAborted();
    return await work(AbortSignal.any([signal, full.signal]));
  } catch (error) {
    throw full.signal.aborted ? full.signal.reason : error;
  } finally {
    watching.stop();
  }
}

import { appendFileSync, statSync, truncateSync } from "node:fs";
import { hasCode } from "../base/system-error.ts";

const heldBytes = 4 * 1024 * 1024;
const leastHeldBytes = 4096;

export const lacksRoom = (error: unknown): boolean => hasCode(error, "ENOSPC", "EDQUOT");

/** Room on a disk that tasks can fill: a daemon takes it while there is some, and gives it up bit by bit to write what must be written. */
export class HeldRoom {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** Throws when there is not so much room; what there was is kept. */
  take(): void {
    const missingBytes = heldBytes - this.#size();
    if (missingBytes > 0) appendFileSync(this.#path, Buffer.alloc(missingBytes));
  }

  /** False: nothing is left. */
  giveUp(): boolean {
    const size = this.#size();
    if (size <= leastHeldBytes) return false;
    truncateSync(this.#path, Math.floor(size / 2));
    return true;
  }

  #size(): number {
    return statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
  }
}

const roomBeside = (file: string): HeldRoom => new HeldRoom(`${file}.room`);

/** For the writes of one file: as much as there is. */
export function holdRoom(file: string): void {
  try {
    roomBeside(file).take();
  } catch {
    // What keeps a file from being written there is told once one has to be.
  }
}

/** `write` may be made several times. What it leaves of the room is taken back at once, before the task has it. */
export async function withRoom<T>(file: string, write: () => T | Promise<T>): Promise<T> {
  for (let tries = 0; ; tries++) {
    try {
      const result = await write();
      if (tries > 0) holdRoom(file);
      return result;
    } catch (error) {
      if (!lacksRoom(error) || !roomBeside(file).giveUp()) throw error;
    }
  }
}

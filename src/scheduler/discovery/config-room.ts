/** A task can fill the disk that haproxy.cfg is on. The instances of the others come and go meanwhile, and must be served. */
import { HeldRoom, lacksRoom } from "../held-room.ts";

const roomBeside = (config: string): HeldRoom => new HeldRoom(`${config}.room`);

/** As much as there is. */
export function holdRoom(config: string): void {
  try {
    roomBeside(config).take();
  } catch {
    // What keeps a file from being written there is told once one has to be.
  }
}

/** `write` may be made several times. What it leaves of the room is taken back at once, before the task has it. */
export async function withRoom(config: string, write: () => Promise<void>): Promise<void> {
  for (let tries = 0; ; tries++) {
    try {
      await write();
      if (tries > 0) holdRoom(config);
      return;
    } catch (error) {
      if (!lacksRoom(error) || !roomBeside(config).giveUp()) throw error;
    }
  }
}

/** Tasks outlive their agent: whoever throws its folder away ends them too. */
import { processesWith } from "./processes-with.ts";

/** With all that they run. */
export function killTasksIn(folder: string): void {
  for (const pid of processesWith(folder)) killGroup(pid);
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, "SIGKILL");
  } catch {
    // It is gone, as it should be.
  }
}

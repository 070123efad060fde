/**
 * The Python that calls plugins stays until its process ends, as a command makes one run. A test file makes dozens in one
 * process, and each would leave a whole Ansible in memory. It ends with the thread that talks to it.
 */
import type { Worker } from "node:worker_threads";
import { afterEach } from "vitest";

const threads: Worker[] = [];
process.on("worker", (thread) => threads.push(thread));
afterEach(async () => {
  for (const thread of threads.splice(0)) await thread.terminate();
});

import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { whileFrozen } from "../../../../../../src/scheduler/mesos/agent/volumes/work/freeze-tasks.ts";

/** Like `su`, it reacts when its child is stopped. It runs at the lowest priority, so that its signals reach it late. */
const watchfulParent = `import os
child = os.fork()
if child == 0: os.execvp("sleep", ["sleep", "60"])
os.nice(19)
print(flush=True)
os.waitpid(child, os.WUNTRACED)`;

test("freezing and thawing a task's processes never lets a parent process see that its child was stopped", async () => {
  const parent = spawn("python3", ["-c", watchfulParent], { detached: true });
  onTestFinished(() => void process.kill(-parent.pid, "SIGKILL"));
  await new Promise((resolve) => parent.stdout.once("data", resolve));
  const tasks = [{ kind: "command", containerId: randomUUID(), process: { pid: parent.pid } }];
  const states = () =>
    execFileSync("ps", ["-o", "state=", "--sid", `${parent.pid}`], { encoding: "utf8" }).replaceAll("\n", "");
  for (let round = 0; round < 20; round++) {
    await whileFrozen({ tasks, limitMs: 30_000 }, { signal: new AbortController().signal }, async () =>
      expect(states()).toBe("TT"),
    );
    await expect.poll(states).toBe("SS");
  }
});

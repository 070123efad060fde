import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

const watchdog = new URL("../../src/scheduler/watchdog.ts", import.meta.url).href;
const run = (patienceMs: number, work: string) => {
  const script = `(await import("${watchdog}")).endIfHung("marathon", ${patienceMs}); ${work}`;
  return spawnSync(process.execPath, ["--input-type=module", "-e", script], {
    encoding: "utf8",
    timeout: 60_000,
  });
};

test("a daemon that hangs says so, and ends", () => {
  const { signal, stderr } = run(120, "for (;;);");
  expect(stderr).toContain("error[system-error]: Cannot go on with marathon: it has hung for");
  expect(signal).toBe("SIGKILL");
});

test("the watch keeps no process that is done", () => {
  expect(run(600_000, "")).toMatchObject({ status: 0, stderr: "" });
});

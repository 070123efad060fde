import { readFileSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { isAlive, markOf } from "../../src/base/process-mark.ts";
import { statPath } from "../../src/base/stat-path.ts";
import { withinTime } from "../../src/base/within-time.ts";

afterEach(() => void vi.restoreAllMocks());

test("a process is known by its number and its start, and by nothing less", async () => {
  const mark = await markOf(process.pid);
  // proc(5): the start is the 22nd field.
  const start = readFileSync("/proc/self/stat", "utf8")
    .replace(/\(.*\)/, "name")
    .split(" ")[21];
  expect(mark).toBe(`${process.pid} ${start}`);
  const others = [`${process.pid} 0`, "4194304 ", "-1 ", ""];
  expect(await Promise.all([mark, ...others].map(isAlive))).toEqual([true, false, false, false, false]);
});

test("another user's process is alive too, and is only asked", async () => {
  const kill = vi.spyOn(process, "kill").mockImplementation(() => {
    throw Object.assign(new Error("not yours"), { code: "EPERM" });
  });
  expect(await isAlive(await markOf(process.pid))).toBe(true);
  expect(kill.mock.calls).toEqual([[process.pid, 0]]);
});

test.each(["/nowhere", "x".repeat(5000), "a\0b"])("nothing stands at an impossible path (%#)", (path) => {
  expect(statPath(path)).toBeUndefined();
});

test.each([
  [8_000, 1, "it had its time"],
  [7_900, 4, "the machine was busy with others"],
])("work that is stopped after %i µs of 10 ms is begun %i times: %s", (micros, times) => {
  vi.spyOn(process, "cpuUsage").mockReturnValue({ user: micros - 3000, system: 3000 });
  const work = vi.fn(() => {
    throw Object.assign(new Error("stopped"), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
  });
  expect(withinTime(10, work)).toEqual({ tookTooLong: true });
  expect(process.cpuUsage).toHaveBeenCalledTimes(2 * times);
});

import { Script } from "node:vm";
import { afterEach, expect, test, vi } from "vitest";
import { withCpuTimeLimit } from "../../../src/base/time/cpu-time-limit.ts";

afterEach(() => void vi.restoreAllMocks());

test.each([
  [8_000, 1, "it had its time"],
  [7_900, 4, "the machine was busy with others"],
])(
  "work that hits a 10 ms timeout is retried only if it was starved of CPU (CPU used: %i µs, attempts: %i, because %s)",
  (micros, times) => {
    vi.spyOn(process, "cpuUsage").mockReturnValue({ user: micros - 3000, system: 3000 });
    const work = vi.fn(() => {
      throw Object.assign(new Error("stopped"), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
    });
    expect(withCpuTimeLimit(10, work)).toEqual({ tookTooLong: true });
    expect(process.cpuUsage).toHaveBeenCalledTimes(2 * times);
  },
);

test("withCpuTimeLimit returns the CPU time used, and propagates errors from the work", () => {
  vi.spyOn(process, "cpuUsage").mockReturnValue({ user: 2_000, system: 500 });
  expect(withCpuTimeLimit(60_000, () => undefined)).toEqual({ made: undefined, cpuMs: 2.5 });
  expect(() => withCpuTimeLimit(60_000, () => JSON.parse("{"))).toThrow(SyntaxError);
});

test("withCpuTimeLimit calls can be nested", () => {
  const inner = () => withCpuTimeLimit(60_000, () => 1);
  expect(withCpuTimeLimit(60_000, inner)).toMatchObject({ made: { made: 1 } });
});

test("work that timed out without using its CPU time is retried with twice the limit", () => {
  vi.spyOn(process, "cpuUsage").mockReturnValue({ user: 0, system: 0 });
  const run = vi.spyOn(Script.prototype, "runInContext").mockReturnValue(undefined);
  withCpuTimeLimit(10, () => 1);
  expect(run.mock.calls.map(([, options]) => options?.timeout)).toEqual([10, 20, 40, 80]);
});

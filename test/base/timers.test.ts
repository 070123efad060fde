import { getEventListeners } from "node:events";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { momentOf, systemClock } from "../../src/base/clock.ts";
import { atMost, every, isLateHere, later, pause } from "../../src/base/timers.ts";

const dayMs = 86_400_000;

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  // The spies lie on the fake timers, so they go first.
  vi.restoreAllMocks();
  vi.useRealTimers();
});

describe("timers", () => {
  test("what is due in a year happens in a year, once", () => {
    let calls = 0;
    later(365 * dayMs, () => {
      calls += 1;
    });
    vi.advanceTimersByTime(365 * dayMs - 1);
    expect(calls).toBe(0);
    vi.advanceTimersByTime(400 * dayMs);
    expect(calls).toBe(1);
  });

  test("what is overdue happens at once", () => {
    const asked = vi.spyOn(globalThis, "setTimeout");
    later(-5, () => undefined);
    expect(asked).toHaveBeenLastCalledWith(expect.any(Function), 0);
  });

  test("a stopped timer never fires, in whatever part of its time it is stopped", () => {
    for (const stoppedAfterMs of [0, 30 * dayMs]) {
      const work = vi.fn();
      const timer = later(60 * dayMs, work).unref();
      vi.advanceTimersByTime(stoppedAfterMs);
      timer.stop();
      vi.advanceTimersByTime(100 * dayMs);
      expect(work).not.toHaveBeenCalled();
    }
  });

  test("an interval of a year does not become a busy loop", () => {
    const work = vi.fn();
    const timer = every(365 * dayMs, work);
    vi.advanceTimersByTime(20 * dayMs);
    expect(work).not.toHaveBeenCalled();
    timer.stop();
  });

  test("an interval comes again and again until it is stopped", () => {
    const work = vi.fn();
    const timer = every(100, work).unref();
    vi.advanceTimersByTime(300);
    timer.stop();
    expect([work.mock.calls.length, vi.getTimerCount()]).toEqual([3, 0]);
  });

  test("a date that is set anew leaves the monotonic clock alone", () => {
    const before = momentOf(systemClock);
    vi.setSystemTime(5_000);
    vi.advanceTimersByTime(7);
    expect(momentOf(systemClock)).toEqual({ date: 5_007, monotonic: before.monotonic + 7 });
  });

  test("a pause ends early when its signal aborts, before or after it began", async () => {
    const stop = new AbortController();
    const paused = pause(365 * dayMs, stop.signal);
    stop.abort();
    await paused;
    await pause(365 * dayMs, stop.signal);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("atMost leaves no timer behind, and passes a failure on", async () => {
    await atMost(dayMs, Promise.resolve());
    await expect(atMost(dayMs, Promise.reject(new Error("no")))).rejects.toThrow("no");
    expect(vi.getTimerCount()).toBe(0);
  });
});

test.each([
  [100, 350, false],
  [100, 351, true],
  [4000, 5000, false],
  [4000, 5001, true],
  [-1000, 250, false],
  [-1000, 251, true],
])(
  "what was due after %i ms and comes after %i is late by this process's fault: %s",
  (ms, passed, isLate) => {
    vi.advanceTimersByTime(dayMs);
    const since = performance.now();
    vi.advanceTimersByTime(passed);
    expect(isLateHere(since, ms)).toBe(isLate);
  },
);

test("a timer holds the process until it is told not to, in each part of a long time", () => {
  const asked = vi.spyOn(globalThis, "setTimeout");
  const holds = () => asked.mock.results.at(-1)?.value.hasRef();
  const timer = later(60 * dayMs, () => undefined);
  expect(holds()).toBe(true);
  timer.unref();
  expect(holds()).toBe(false);
  vi.advanceTimersByTime(30 * dayMs);
  expect(holds()).toBe(false);
});

test("an interval holds the process until it is told not to", () => {
  const asked = vi.spyOn(globalThis, "setInterval");
  every(dayMs, () => undefined).unref();
  expect(asked.mock.results.at(-1)?.value.hasRef()).toBe(false);
});

test("Node is never asked for more time than it can count", () => {
  const asked = vi.spyOn(globalThis, "setTimeout");
  later(2 ** 31, () => undefined);
  expect(asked).toHaveBeenLastCalledWith(expect.any(Function), 2 ** 31 - 1);
});

test("a pause that is over leaves no listener on a signal that lives on", async () => {
  const { signal } = new AbortController();
  const paused = pause(1, signal);
  vi.advanceTimersByTime(1);
  await paused;
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

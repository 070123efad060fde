import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { PreloadedState } from "../../../src/scheduler/marathon/engine.ts";
import { StatePreloader } from "../../../src/scheduler/marathon/state-preloader.ts";
import { StoreUnavailable } from "../../../src/scheduler/store.ts";
import { advanceTime } from "./support/fake-time.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  ["is read again if ZooKeeper was unavailable", new StoreUnavailable("away"), 2],
  ["is read only once if it is invalid", new Error("no framework"), 1],
])(
  "while the leader is unresponsive, the state that a standby Marathon preloads %s",
  async (_, error, times) => {
    const loaded = {} as PreloadedState;
    const load = vi
      .fn<() => Promise<PreloadedState>>()
      .mockRejectedValueOnce(error)
      .mockResolvedValue(loaded);
    const ahead = new StatePreloader({
      leader: () => "m1:8080",
      answers: () => Promise.resolve(false),
      load,
      log: () => undefined,
    });
    ahead.start();
    await vi.advanceTimersByTimeAsync(10_000);
    ahead.stop();
    expect(load).toHaveBeenCalledTimes(times);
    expect(await ahead.take()).toBe(times === 2 ? loaded : undefined);
  },
);

function standingBy(answers: () => Promise<boolean>, leader: () => string | undefined = () => "m1:8080") {
  const [loaded, logged] = [{} as PreloadedState, [] as string[]];
  const load = vi.fn(async () => loaded);
  const ahead = new StatePreloader({ leader, answers, load, log: (line) => logged.push(line) });
  ahead.start();
  return { ahead, loaded, load, logged };
}

test("preloaded state can be taken only once, and a stopped preloader leaves no timer", async () => {
  const { ahead, loaded } = standingBy(async () => false);
  await advanceTime(1_000);
  ahead.stop();
  expect([await ahead.take(), ahead.take(), vi.getTimerCount()]).toEqual([loaded, undefined, 0]);
});

test("nothing is preloaded if another leader has already replaced the unresponsive one", async () => {
  const { load } = standingBy(async () => false, vi.fn(() => "m2:8080").mockReturnValueOnce("m1:8080"));
  await advanceTime(1_000);
  expect(load).not.toHaveBeenCalled();
});

test("preloaded state is dropped when the leader responds again", async () => {
  const { ahead } = standingBy(vi.fn(async () => true).mockResolvedValueOnce(false));
  await advanceTime(2_000);
  expect(ahead.take()).toBeUndefined();
});

test.each([
  ["m1:8080", 1],
  [undefined, 0],
])(
  "a standby Marathon pings a known leader only once while that ping is unanswered (leader: %s, pings: %d)",
  async (leader, times) => {
    const answers = vi.fn(() => new Promise<boolean>(() => undefined));
    standingBy(answers, () => leader);
    await advanceTime(3_000);
    expect(answers).toHaveBeenCalledTimes(times);
  },
);

test("the log says why the state is preloaded, and why that failed", async () => {
  const { load, logged } = standingBy(async () => false);
  load.mockRejectedValue(new Error("odd"));
  await advanceTime(1_000);
  expect(logged).toEqual([
    expect.stringContaining("m1:8080 is not responding"),
    "preloading the stored state failed: Error: odd",
  ]);
});

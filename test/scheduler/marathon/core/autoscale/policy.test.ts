import { expect, test } from "vitest";
import { judgeLoad, type LoadWindow } from "../../../../../src/scheduler/marathon/core/autoscale/policy.ts";
import type { Autoscale, Load } from "../../../../../src/scheduler/marathon/model/autoscale.ts";
import { seeded } from "../../../../support/seeded.ts";

const settings: Autoscale = { min: 2, max: 10, requests: 10, shrinkAfterSeconds: 300 };
const rate = (total: number, seconds: number, missing?: string): Load[] =>
  Array.from({ length: seconds / 5 }, () => ({ requests: { total, missing } }));

/** Plays one measurement every five seconds. */
function play(count: number, loads: readonly Load[], autoscale = settings) {
  const changes: { second: number; to: number; reason: string }[] = [];
  let window: LoadWindow | undefined;
  for (const [index, load] of loads.entries()) {
    const second = (index + 1) * 5;
    const verdict = judgeLoad(window, {
      autoscale,
      count: changes.at(-1)?.to ?? count,
      load,
      now: second * 1000,
    });
    window = verdict.window;
    if (verdict.change) changes.push({ second, ...verdict.change });
  }
  return { changes, counts: changes.map(({ to }) => to), window };
}

test("a fivefold load is met within three measurements, and its end after the whole delay", () => {
  const { changes } = play(2, [...rate(20, 60), ...rate(100, 60), ...rate(20, 400)]);
  expect(changes.map(({ second, to }) => [second, to])).toEqual([
    [65, 5],
    [70, 8],
    [75, 10],
    [425, 8],
  ]);
  expect(changes[2].reason).toBe("100 requests/s through HAProxy, with a target of 10 per instance");
});

test("a shrink goes to the size that the highest load of the delay needed", () => {
  const { changes } = play(10, [...rate(20, 100), ...rate(55, 30), ...rate(20, 200)]);
  expect(changes).toEqual([{ second: 315, to: 6, reason: expect.stringMatching(/^for 300 s, at most 55 /) }]);
});

test("a load that needs all instances restarts the delay", () => {
  expect(play(5, [...rate(20, 250), ...rate(50, 15), ...rate(20, 250)]).counts).toEqual([]);
});

test.each([20, 30, 39, 40, 41, 44, 70])(
  "a load of %d with 8%% of noise never turns the count around",
  (mean) => {
    const random = seeded(mean);
    const loads = Array.from({ length: 2_000 }, () => ({
      requests: { total: mean * (0.96 + 0.08 * random()) },
    }));
    const up = play(2, loads).counts;
    const down = play(10, loads).counts;
    expect(up).toEqual(up.toSorted((a, b) => a - b));
    expect(down).toEqual(down.toSorted((a, b) => b - a));
    expect(down.at(-1)).toBeLessThanOrEqual(mean / 10 + 1.1);
  },
);

test("missing measurements prevent a shrink, but not a growth that the rest justifies", () => {
  const held = play(8, rate(0, 900, "agent a1 reports no CPU use"));
  expect([held.counts, held.window?.status]).toEqual([[], "holding: agent a1 reports no CPU use"]);
  expect(play(2, rate(50, 15, "a gap")).counts).toEqual([5]);
  expect(play(8, [...rate(0, 290), ...rate(0, 5, "a gap"), ...rate(0, 290)]).counts).toEqual([]);
});

test("the count stays within the range, and the window says what the load needs", () => {
  const { counts, window } = play(2, rate(135, 60));
  expect([counts, window?.needed]).toEqual([[10], 14]);
  expect(play(10, rate(105, 60)).window?.needed).toBeUndefined();
  expect(play(5, rate(0, 900)).counts).toEqual([2]);
});

test("of two targets, the one that needs more instances decides", () => {
  const loads = Array(3).fill({ requests: { total: 30 }, cpus: { total: 2.1 } });
  expect(play(2, loads, { ...settings, cpus: 0.3 }).changes).toMatchObject([
    { to: 7, reason: "2.1 CPUs in use, with a target of 0.3 per instance" },
  ]);
});

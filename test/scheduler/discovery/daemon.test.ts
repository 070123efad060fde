import { expect, test, vi } from "vitest";
import { Bridge, type SyncOutcome } from "../../../src/scheduler/discovery/bridge.ts";
import { nextRoundMs, restMs } from "../../../src/scheduler/discovery/daemon.ts";
import { bridgeMain } from "../../../src/scheduler/discovery/main.ts";

vi.mock("../../../src/scheduler/discovery/bridge.ts");
vi.mock("../../../src/scheduler/discovery/bridge-config.ts");

test.each([
  ["replaced", 300, 1_000],
  ["adjusted", 300, 300],
  ["adjusted", 5_000, 1_000],
  ["unchanged", 300, 0],
] as const)(
  "after a round that ends %s and took %i ms the bridge rests for %i ms",
  (outcome, tookMs, rests) => {
    expect(restMs({ outcome }, tookMs)).toBe(rests);
  },
);

test.each([
  ["replaced", 0],
  ["unchanged", 0],
  ["adjusted", 0],
  ["refused", 1],
  ["away", 1],
])("one round alone that ends %s has the exit code %i", async (outcome, code) => {
  vi.mocked(Bridge.prototype.sync).mockResolvedValue({ outcome } as SyncOutcome);
  expect(await bridgeMain(["--once", "--config=/played"])).toBe(code);
});

test("a round that failed is soon tried again, and ever more seldom", () => {
  const waits = [0, 1, 2, 6, 2_000].map((failures) => nextRoundMs(failures, 30_000));
  expect(waits).toEqual([30_000, 1_000, 2_000, 30_000, 30_000]);
});

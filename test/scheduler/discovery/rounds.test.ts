/** When the bridge makes a round, by a clock in the test's hand. What a round does is in bridge.integration.test.ts. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { SyncOutcome } from "../../../src/scheduler/discovery/bridge.ts";
import {
  type RunningBridge,
  type RunningOptions,
  runBridge,
} from "../../../src/scheduler/discovery/daemon.ts";
import { NumbersFile } from "../../../src/scheduler/discovery/numbers-file.ts";

const fresh = () => ({
  tell: (): void => undefined,
  endStream: (): void => undefined,
  streams: true,
  isAlive: true,
  /** Whether the next ones arrive. */
  receipts: [] as boolean[],
  orders: [] as string[],
  logged: [] as string[],
});
let world = fresh();

vi.mock("../../../src/scheduler/discovery/bridge.ts", () => ({
  Bridge: class {
    source = {
      tellServed: async () => world.receipts.shift() ?? true,
      events: async (onEvent: () => void, signal: AbortSignal) => {
        if (!world.streams) throw new Error("no stream");
        const { promise, resolve } = Promise.withResolvers<void>();
        signal.addEventListener("abort", () => resolve());
        Object.assign(world, { tell: onEvent, endStream: resolve });
        return { done: promise };
      },
    };
    requireMeans = () => undefined;
    sync = async () => ({ outcome: "unchanged" });
    isHaproxyAlive = async () => world.isAlive;
    obtainCertificate = async () => world.orders.shift() ?? "idle";
  },
}));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe("rounds", () => {
  let bridge: RunningBridge;
  const roundsIn = async (ms: number): Promise<number> => {
    const before = bridge.rounds();
    await vi.advanceTimersByTimeAsync(ms);
    return bridge.rounds() - before;
  };
  beforeEach(async () => {
    world = fresh();
    bridge = runBridge({ acme: {}, log: (line: string) => void world.logged.push(line) } as RunningOptions);
    await roundsIn(100);
  });
  afterEach(() => bridge.stop());

  test("without news there is one every 30 s", async () => {
    expect([await roundsIn(29_000), await roundsIn(1_000), await roundsIn(30_100)]).toEqual([0, 1, 1]);
  });

  test("one whose receipt does not arrive is made again: instances wait for it", async () => {
    world.receipts = [false];
    world.tell();
    expect(await roundsIn(1_000)).toBe(2);
  });

  test("events close together make one, and events without end hold it up for a second only", async () => {
    for (const [events, rounds] of [
      [5, 0],
      [30, 1],
    ] as const) {
      let made = 0;
      for (let count = 0; count < events; count++) {
        world.tell();
        made += await roundsIn(40);
      }
      expect([made, await roundsIn(1_000)]).toEqual([rounds, 1]);
    }
  });

  test("a stream that is lost is told once, and when it is back there is one", async () => {
    world.streams = false;
    world.endStream();
    expect([await roundsIn(7_000), world.logged]).toEqual([0, [expect.stringContaining("polling goes on")]]);
    world.streams = true;
    expect(await roundsIn(2_000)).toBe(1);
  });

  test("a dead HAProxy brings one after 4 s, and then ever more seldom", async () => {
    world.isAlive = false;
    expect([
      await roundsIn(4_000),
      await roundsIn(7_000),
      await roundsIn(1_000),
      await roundsIn(15_000),
    ]).toEqual([1, 0, 1, 0]);
  });

  test("each new certificate brings one", async () => {
    world.orders = ["obtained", "obtained"];
    expect(await roundsIn(11_000)).toBe(2);
  });
});

test("the numbers count rounds by their end, and say when HAProxy was last in step", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-numbers-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const logged: string[] = [];
  const file = join(folder, "later", "bridge.prom");
  const numbers = new NumbersFile(file, (line) => logged.push(line));
  const note = async (...outcomes: SyncOutcome["outcome"][]) => {
    for (const outcome of outcomes) await numbers.note({ outcome } as SyncOutcome, 7);
  };
  await note("replaced", "adjusted");
  expect(logged).toEqual([expect.stringContaining("cannot be written")]);
  mkdirSync(join(folder, "later"));
  await note("unchanged");
  const inStep = /timestamp_seconds (\d{10}\S*)/.exec(readFileSync(file, "utf8"))?.[1];
  vi.advanceTimersByTime(60_000);
  await note("refused", "refused", "away", "away", "away");
  expect(readFileSync(file, "utf8").replaceAll(/^#.*\n|haproxy_bridge_/gm, "")).toBe(
    `in_step_timestamp_seconds ${inStep}\nproblems 7\nreloads_total 1\nrefusals_total 2\nrounds_without_marathon_total 3\n`,
  );
});

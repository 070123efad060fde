/** The agent's link by a clock in the test's hand, to a master that says what the test gives it. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { MasterLink } from "../../../../src/scheduler/mesos/agent/master-link.ts";
import { fixedMasterInfo } from "../../../../src/scheduler/mesos/daemon/addresses.ts";
import { fixedLeader } from "../../../../src/scheduler/mesos/daemon/coordination.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";

const info = fixedMasterInfo("127.0.0.1:5050");
let say: (command: object) => void;
let hellos: number;
let isAway: boolean;
let lost: number;
let link: MasterLink;

vi.mock("../../../../src/scheduler/http/open-stream.ts", () => ({
  StreamRefused: Error,
  openRecordStream: async ({ onRecord }: { onRecord: (record: Buffer) => void }) => {
    hellos += 1;
    if (isAway) throw new Error("away");
    say = (command) => onRecord(Buffer.from(JSON.stringify(command)));
    return { headers: {}, done: new Promise(() => undefined), close: () => undefined };
  },
}));

beforeEach(async () => {
  vi.useFakeTimers();
  // Each wait is as long as it may be.
  vi.spyOn(Math, "random").mockReturnValue(1);
  [hellos, lost, isAway] = [0, 0, false];
  const nothing = () => undefined;
  link = new MasterLink({
    leaders: fixedLeader(info),
    hello: () => ({}) as never,
    onLinked: nothing,
    onUnlinked: () => void lost++,
    onCommand: nothing,
    log: nothing,
    firstBackoffMs: 1_000,
  });
  link.start();
  await vi.advanceTimersByTimeAsync(0);
  say({ type: "REGISTERED", agent_id: id("S0"), master_info: info, silence_limit_ms: 5_000 });
});
afterEach(async () => {
  await link.stop();
  vi.useRealTimers();
});

test("pings keep the link; silence for longer than the master said ends it, and hello is said anew", async () => {
  for (let round = 0; round < 3; round++) {
    await vi.advanceTimersByTimeAsync(5_000);
    say({ type: "PING" });
  }
  expect([lost, hellos]).toEqual([0, 1]);
  await vi.advanceTimersByTimeAsync(7_000);
  expect([lost, hellos]).toEqual([1, 2]);
});

test("a master that is away is tried ever more seldom, but every 15 s, and not after the stop", async () => {
  isAway = true;
  link.relink();
  for (const waitMs of [1_000, 2_000, 4_000, 8_000, 15_000, 15_000]) {
    const before = hellos;
    await vi.advanceTimersByTimeAsync(waitMs - 1);
    expect(hellos).toBe(before);
    await vi.advanceTimersByTimeAsync(1);
    expect(hellos).toBe(before + 1);
  }
  await link.stop();
  expect(vi.getTimerCount()).toBe(0);
});

import { expect, onTestFinished, test, vi } from "vitest";
import {
  watchHostOomKills,
  withOomOrder,
} from "../../../../../src/scheduler/mesos/agent/containers/with-oom-order.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";

const unlimited = Number.MAX_VALUE;
const killed = { signal: "Killed" };

test.each([
  ["is blamed on the host after an OOM kill", { mem: unlimited }, /^Host out of memory/],
  ["may be either with a limit", { mem: 128 }, /^Memory limit exceeded, or the host/],
  ["is not explained without an OOM kill", { mem: unlimited, hasOomKill: false }, /^$/],
  ["is not explained if the agent sent it", { mem: unlimited, kill: { hard: true } }, /^$/],
  ["is not explained if the task stays within its reservation", { mem: 64 }, /^$/],
])(
  "a task's SIGKILL is reported as out of memory only after a host OOM kill, if the task may exceed its reservation (case: it %s)",
  async (_, { mem, hasOomKill = true, kill }, problem) => {
    const task = { kill, info: { resources: parseResources("mem:64").toWire(), limits: { mem } } };
    const driver = withOomOrder(
      { explain: async () => killed, salvage: async () => killed },
      () => hasOomKill,
    );
    for (const outcome of [await driver.explain(task, killed), await driver.salvage(task)])
      expect(outcome.problem ?? "").toMatch(problem);
  },
);

test("an OOM kill on the host counts as recent immediately, and stops counting within ten seconds", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let kills = 3;
  const watch = watchHostOomKills(() => kills);
  const recentAfter = (ms: number): boolean => {
    vi.advanceTimersByTime(ms);
    return watch.hasRecent();
  };
  expect(recentAfter(4_999)).toBe(false);
  kills += 1;
  expect([recentAfter(0), recentAfter(5_000), recentAfter(1)]).toEqual([true, true, false]);
  watch.stop();
});

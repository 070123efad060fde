import { expect, test } from "vitest";
import { UsageHistory } from "../../../../../src/scheduler/mesos/master/api/usage-history.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";

test("the usage history keeps exactly one hour of the cluster's totals", () => {
  const history = new UsageHistory();
  const agent = { used: parseResources("cpus:1.5;mem:64"), tasks: new Map([["t", {}]]) };
  for (let second = 0; second < 7_200; second += 1)
    history.note([agent, agent], { monotonic: second * 1000, date: second * 1000 });
  const points = [...history.points];
  expect([points.length, points[0]?.at]).toEqual([240, 3_600_000]);
  expect(points.at(-1)).toEqual({ at: 7_185_000, cpus: 3, mem: 128, tasks: 2 });
});

test("each sample in the usage history sums the used CPUs, memory and tasks of all agents", () => {
  const history = new UsageHistory();
  const agent = (used: string, names: string) => ({
    used: parseResources(used),
    tasks: new Map([...names].map((name) => [name, {}])),
  });
  history.note([agent("cpus:1;mem:10", "abc"), agent("cpus:5;mem:20", "d"), agent("disk:9", "")], {
    monotonic: 0,
    date: 7,
  });
  expect([...history.points]).toEqual([{ at: 7, cpus: 6, mem: 30, tasks: 4 }]);
});

test("points are 15 s apart on the monotonic clock, and carry the wall-clock time", () => {
  const history = new UsageHistory();
  for (const monotonic of [0, 14_999, 15_000]) history.note([], { monotonic, date: 1e9 - monotonic });
  expect([...history.points].map(({ at }) => at)).toEqual([1e9, 1e9 - 15_000]);
});

import { expect, test } from "vitest";
import {
  type ExecutorSample,
  sumOfUsages,
  usageBetween,
  usageText,
} from "../../../../src/console/ui/api/usage-rates.ts";

const measured = (id: string, timestamp: number, user: number, system: number): ExecutorSample => ({
  executor_id: id,
  statistics: {
    timestamp,
    cpus_user_time_secs: user,
    cpus_system_time_secs: system,
    mem_rss_bytes: 3 * 1024 * 1024,
  },
});

test("task usage is the difference of its counters between two samples", () => {
  const unmeasured: ExecutorSample = { executor_id: "c", statistics: { timestamp: 15 } };
  const usages = usageBetween(
    [measured("a", 10, 1, 1)],
    [measured("a", 15, 2, 2.5), measured("b", 15, 9, 9), unmeasured],
  );
  expect([...usages]).toEqual([
    ["a", { cpus: 0.5, mem: 3 }],
    ["b", { cpus: undefined, mem: 3 }],
  ]);
  expect([...usages.values()].map(usageText)).toEqual(["0.5 CPUs, 3 MB", "3 MB"]);
  expect(sumOfUsages(usages.values())).toEqual({ cpus: 0.5, mem: 6 });
});

test.each([
  [10.5, 2, 2],
  [10, 2, undefined],
  [11, 0, 0],
])(
  "CPU usage is CPU time divided by elapsed time (first sample: at 10 s, 1 s used; second: at %d s, %d s used; CPUs: %s)",
  (timestamp, user, cpus) => {
    expect(usageBetween([measured("a", 10, 1, 0)], [measured("a", timestamp, user, 0)]).get("a")?.cpus).toBe(
      cpus,
    );
  },
);

test("an idle task shows 0 CPUs rather than unknown, and memory is rounded to whole bytes", () => {
  expect(usageText({ cpus: 0, mem: 0.0005 })).toBe("0 CPUs, 524 B");
  expect(sumOfUsages([1, 2].map((cpus) => ({ cpus, mem: 10 * cpus })))).toEqual({ cpus: 3, mem: 30 });
});

test("a missing counter counts as zero, and no tasks sum to zero", () => {
  const bare = { executor_id: "a", statistics: { timestamp: 10 } };
  expect(usageBetween([bare], [measured("a", 12, 3, 4)]).get("a")?.cpus).toBe(3.5);
  expect(sumOfUsages([])).toEqual({ cpus: 0, mem: 0 });
});

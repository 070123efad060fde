import { expect, test } from "vitest";
import type { FailureRecord } from "../../../../src/scheduler/marathon/failures/failure-record.ts";
import { selectFailures } from "../../../../src/scheduler/marathon/failures/select-failures.ts";

const recordOf = (appId: string, timestamp: number, state = "TASK_FAILED") =>
  ({ appId, timestamp, state, isFirst: false }) as FailureRecord;

test("a full history holds 1,000 failures, and drops lost instances and repeated crashes before an app's only crash", () => {
  const only = recordOf("/quiet", 0);
  const loops = Array.from({ length: 1_500 }, (_, n) => recordOf(`/loop${n % 150}`, 1 + n));
  const losses = Array.from({ length: 100 }, (_, n) => recordOf(`/lost${n}`, 2_000 + n, "TASK_GONE"));
  expect(selectFailures([only, ...loops, ...losses], 3_000)).toEqual([...loops.slice(-999).reverse(), only]);
});

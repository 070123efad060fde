import { expect, test } from "vitest";
import { planLines } from "../../../../src/cluster/operations/apps/plan.ts";

test("each value that changes is named on one line, and passwords are not shown", () => {
  const values = [
    { field: "env.MODE", before: "fast", after: "slow" },
    { field: "env.DB_PASSWORD", before: "sesame", after: "other" },
    { field: "labels.a", after: "1" },
    { field: "cmd", before: "a\nb", after: undefined },
  ];
  expect(planLines([{ app: "/www", effect: "2 instances will restart because of env", values }])).toEqual([
    "/www: 2 instances will restart because of env",
    "  env.MODE: fast → slow",
    "  env.DB_PASSWORD: (hidden) → (hidden)",
    "  labels.a: (none) → 1",
    '  cmd: "a\\nb" → (none)',
  ]);
});

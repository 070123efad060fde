import { expect, test } from "vitest";
import { workloadProblems } from "../../../../src/cluster/operations/reboot/health.ts";

test("a reboot waits for an app that has not returned, but not for a preview", () => {
  const apps = [
    { id: "/shop/web", instances: 1 },
    { id: "/previews/shop/pr-1/web", instances: 1, isPreview: true },
  ];
  const before = { activeAgents: [], serving: Object.fromEntries(apps.map(({ id }) => [id, 1])) };
  expect(workloadProblems(before, { apps, tasks: [], agents: [] })).toEqual([
    "/shop/web has 0 of 1 healthy instances",
  ]);
});

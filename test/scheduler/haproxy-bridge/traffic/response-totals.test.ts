import { expect, test } from "vitest";
import { ResponseTotals } from "../../../../src/scheduler/haproxy-bridge/traffic/response-totals.ts";

const backend = (pid: number, section: string, responses: number, serverErrors = 0) => ({
  key: `${pid} ${section}`,
  section,
  responses,
  serverErrors,
  meanResponseMs: 500,
});
const valuesOf = ({ metrics }: ResponseTotals) =>
  metrics.map(({ samples }) => samples.map(([{ app }, value]) => `${app} ${value}`));

test("an app's totals cover its ingress and service ports, and survive a reload", () => {
  const totals = new ResponseTotals();
  totals.add([backend(1, "app:shop_web", 1_000, 50)]);
  totals.add([
    backend(1, "app:shop_web", 1_010, 52),
    backend(1, "shop_web-10000", 4),
    backend(1, "stats", 9),
  ]);
  totals.add([backend(2, "app:shop_web", 0), backend(2, "app:shop_web:1", 6, 1)]);
  expect(valuesOf(totals)).toEqual([["/shop/web 20"], ["/shop/web 3"], ["/shop/web 10"]]);
});

test("an app has no series before its first response or after its removal", () => {
  const totals = new ResponseTotals();
  totals.add([backend(1, "app:idle", 0), backend(1, "app:old", 5)]);
  totals.add([backend(2, "app:idle", 0)]);
  expect(valuesOf(totals)).toEqual([[], [], []]);
});

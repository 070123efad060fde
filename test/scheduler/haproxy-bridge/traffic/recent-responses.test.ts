import { expect, test } from "vitest";
import { RecentResponses } from "../../../../src/scheduler/haproxy-bridge/traffic/recent-responses.ts";

test("an app's recent responses cover two minutes, across a reload", () => {
  const recent = new RecentResponses();
  for (let second = 0; second <= 300; second += 1) {
    const [worker, age] = second <= 250 ? [1, second] : [2, second - 250];
    const counts = { responses: 4 * age, serverErrors: worker === 1 ? Math.min(age, 100) : age };
    recent.add(
      [{ key: `${worker}`, section: "app:shop_web:port-8000", meanResponseMs: 1, ...counts }],
      second * 1000,
    );
  }
  expect(recent.of("/shop/web")).toEqual({ app: "/shop/web", responses: 480, serverErrors: 50 });
  expect(recent.of("/shop/db")).toBeUndefined();
});

test("a request rate needs two fresh readings, and is 0 for an app that this host has not served", () => {
  const recent = new RecentResponses();
  const read = (second: number, responses: number) =>
    recent.add(
      [{ key: "1", section: "app:shop_web", meanResponseMs: 1, responses, serverErrors: 0 }],
      second * 1000,
    );
  const apps = ["/shop/web", "/shop/db"];
  read(0, 1_000);
  expect(recent.ratesOf(apps, 0)).toBeUndefined();
  read(6, 1_060);
  expect(recent.ratesOf(apps, 6_000)?.map(({ perSecond }) => perSecond)).toEqual([10, 0]);
  expect(recent.ratesOf(apps, 16_000)).toBeUndefined();
});

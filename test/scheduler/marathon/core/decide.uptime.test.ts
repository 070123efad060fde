import { expect, test } from "vitest";
import { World } from "../support/world.ts";

test("an uptime event ends a deployment without a tick, but not before the minimum uptime", () => {
  const world = new World({ deadlineSeconds: 60 });
  world.create({ id: "/a", cmd: "x" });
  world.offer({ a1: {} });
  world.runAll("/a");
  const deploymentsAfter = (ms: number): number => {
    world.monotonic += ms;
    world.send({ type: "uptime", appId: "/a" });
    return world.deployments();
  };
  expect([deploymentsAfter(4_999), deploymentsAfter(1)]).toEqual([1, 0]);
});

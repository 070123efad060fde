import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { ComposeWorld, service } from "../../support/compose-world.ts";
import { World } from "../../support/world.ts";

const app = (id: string, VIP_0: string): JsonObject => ({
  id,
  cmd: "x",
  instances: 0,
  portDefinitions: [{ labels: { VIP_0 } }],
});
const warningsOf = ({ reply }: ReturnType<World["create"]>) =>
  reply?.ok ? (reply.result.warnings ?? []) : expect.fail();

test("stored apps that already share a VIP name can still be updated", () => {
  const world = new World();
  world.create(app("/shop/db", "/db:5432"));
  const stored = world.state.apps.get("/shop/db") ?? expect.fail();
  const portDefinitions = stored.portDefinitions.map((port) => ({ ...port, port: 12_000 }));
  const apps = new Map(world.state.apps).set("/blog/db", { ...stored, id: "/blog/db", portDefinitions });
  world.state = { ...world.state, apps };
  world.update("/shop/db", { cmd: "y" });
  expect(world.state.apps.get("/shop/db")?.cmd).toBe("y");
});

test("an invalid VIP label causes a warning when it is deployed, but not when the app is scaled", () => {
  const world = new World();
  expect(warningsOf(world.create(app("/db", "/db")))).toEqual([
    expect.stringMatching(/^\/portDefinitions\(0\)\/labels .*VIP_0/),
  ]);
  expect(warningsOf(world.update("/db", { instances: 1 }))).toEqual([]);
});

test("VIPs and internal host ports cause a warning only while no HAProxy bridge is connected", () => {
  const world = new World();
  const deploy = (id: string) => warningsOf(world.create({ ...app(id, "/db:1"), internal: true }));
  expect(deploy("/a").map((warning) => warning.split(" ")[0])).toEqual(["/portDefinitions", "/internal"]);
  world.wait(1, 0);
  expect(deploy("/b")).toEqual([]);
});

test("a cluster without the routed network rejects groupNetwork with its obstacle, and runs other apps", () => {
  const world = new ComposeWorld({ networkObstacle: "haproxy_bridge must be daemon" });
  const details = [
    { path: "/groupNetwork", errors: [expect.stringContaining("lacks: haproxy_bridge must")] },
  ];
  expect(() => world.create(service("/shop/db", [5432], { groupNetwork: true }))).toThrow(
    expect.objectContaining({ status: 422, body: expect.objectContaining({ details }) }),
  );
  world.create(service("/shop/web", [80], { groupNetwork: false }));
  expect([...world.state.apps.keys()]).toEqual(["/shop/web"]);
});

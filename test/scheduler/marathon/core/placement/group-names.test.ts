import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { World } from "../../support/world.ts";

const app = (id: string, vips: string[], more: JsonObject = {}): JsonObject => ({
  id,
  instances: 0,
  networks: [{ mode: "container/bridge" }],
  container: {
    docker: { image: "i" },
    portMappings: vips.map((name) => ({ containerPort: 80, labels: { VIP_0: `/${name}:80` } })),
  },
  ...more,
});

test("a task on a group network is given its group's short VIP names, including those of apps without instances", () => {
  const world = new World();
  world.create(app("/other/thief", ["taken.prod.shop"]));
  world.create(app("/shop/prod/db", ["db.prod.shop", "my_db.local.prod.shop", "taken.prod.shop", "global"]));
  world.create(app("/shop/prod/deeper/cache", ["cache.prod.shop"]));
  world.create(app("/shop/prod/worker", [], { instances: 1, groupNetwork: true }));
  world.create(app("/shop/prod/plain", [], { instances: 1 }));
  world.offer({ a1: {} });
  const launched = world.launches().map(({ name, container }) => [name, container?.docker?.group_network]);
  expect(Object.fromEntries(launched)).toStrictEqual({
    "worker.prod.shop": { group: "/shop/prod", names: ["db", "my_db.local"] },
    "plain.prod.shop": undefined,
  });
});

import { expect, test } from "vitest";
import { planServices } from "../../../../../src/scheduler/haproxy-bridge/routed/plan-services.ts";
import { readServedApps } from "../../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { routingInfo } from "../../../../../src/scheduler/marathon/api/routing-info.ts";
import { routeWarnings } from "../../../../../src/scheduler/marathon/core/traffic/reachability.ts";
import { ComposeWorld, service } from "../../support/compose-world.ts";

const labels = {
  PROVISION_COMPOSE_SERVICE: "db",
  PROVISION_SERVICE_NAMES: "db",
  PROVISION_ENDPOINT_MODE: "dnsrr",
};
const managed = { ...labels, PROVISION_DATABASE: "postgres" };
const ordinary = service("/shop/db", [5432], { labels, groupNetwork: true });
const database = { ...ordinary, labels: managed, env: { PGHOST: "db.shop.vip.mesos" } };
const withVolume = (volume) => ({ container: { ...ordinary.container, volumes: [volume] } });

test.each([
  [{ instances: 2 }, "more than one instance"],
  [{ upgradeStrategy: { canary: { instances: 1 } } }, "a canary"],
  [withVolume({ containerPath: "/data", hostPath: "/srv/data", mode: "RW" }), "a volume (/data)"],
  [withVolume({ containerPath: "/data", mode: "RW", groupVolume: { name: "data" } }), "a volume (/data)"],
  [{ labels: { ...managed, HAPROXY_0_VHOST: "db.example.com" } }, "the label HAPROXY_0_VHOST"],
])("a database app cannot get %j, even with force", (change, text) => {
  const world = new ComposeWorld();
  expect(() => world.create({ ...database, ...change })).toThrow(`cannot have ${text}`);
  world.create({ ...database, ...withVolume({ containerPath: "/init", hostPath: "/srv/init", mode: "RO" }) });
  expect(() => world.update("/shop/db", change, { force: true })).toThrow(`cannot have ${text}`);
});

test("a rollback to an ordinary app is refused, and a deploy of one warns about its data", () => {
  const world = new ComposeWorld();
  world.create({
    ...ordinary,
    ...withVolume({ containerPath: "/data", mode: "RW", groupVolume: { name: "data" } }),
  });
  const { version } = world.state.apps.get("/shop/db");
  world.pass(1);
  world.update("/shop/db", database, { force: true });
  expect(() => world.update("/shop/db", { version }, { force: true })).toThrow("data from before the import");
  expect(world.update("/shop/db", ordinary, { force: true }).reply.result.warnings).toContainEqual(
    expect.stringMatching(/old volume.*The managed database is kept/),
  );
});

test("a service that becomes a database waits for no port, and its name leads to HAProxy", () => {
  const world = new ComposeWorld();
  world.create(ordinary);
  world.start("/shop/db", [5432]);
  world.update("/shop/db", database, { force: true });
  const instance = world.start("/shop/db", [], [5432]);
  const network_infos = [{ ip_addresses: [{ ip_address: "10.208.1.2" }] }];
  world.status(instance, "TASK_RUNNING", { container_status: { network_infos } });
  world.pass(10);
  world.killAll("/shop/db");
  world.pass(1);
  expect([world.state.deployments.size, world.failed(), routeWarnings(world.state, "/shop/db")]).toEqual([
    0,
    [],
    [],
  ]);
  const apps = [routingInfo(world.state, world.state.apps.get("/shop/db"))];
  const plan = planServices({
    apps: readServedApps(JSON.parse(JSON.stringify({ apps }))),
    vips: new Map([["db.shop", { group: "/shop", address: "198.18.240.2" }]]),
    pool: "10.208.0.0/12",
    silentBlocks: [],
    addressesInUse: new Set(),
    served: new Set(),
    kept: [],
  });
  expect([plan.backends.size, plan.realAddresses.size]).toEqual([0, 0]);
});

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { composeServiceLabel } from "../../../../../src/scheduler/compose-service-label.ts";
import { parseGroupUpdate } from "../../../../../src/scheduler/marathon/model/group.ts";
import { ComposeWorld, service } from "../../support/compose-world.ts";
import { statusOf, World } from "../../support/world.ts";

const site = (id: string, hosts: string, labels: JsonObject = {}): JsonObject => ({
  id,
  cmd: "serve",
  instances: 0,
  labels: { [composeServiceLabel]: "web", HAPROXY_0_VHOST: hosts, ...labels },
});
const plain = (id: string, more: JsonObject = {}): JsonObject => ({
  id,
  cmd: "serve",
  instances: 0,
  ...more,
});

function shop(): World {
  const world = new World();
  world.create(site("/shop/web", "shop.example.com,*.shop.example.com"));
  return world;
}

describe("a project's host name", () => {
  test.each([
    ["another project", site("/staging/web", "staging.example.com,shop.example.com")],
    ["another spelling", site("/staging/web", "Shop.Example.com.")],
    ["one path of it", site("/staging/web", "shop.example.com", { HAPROXY_0_PATH: "/api" })],
    ["the same wildcard", site("/staging/web", "*.shop.example.com")],
    ["a project in a subgroup", site("/shop/next/web", "shop.example.com")],
    ["an app file", plain("/www", { labels: { HAPROXY_0_VHOST: "shop.example.com" } })],
  ])("is refused to %s, also with force", (_, app) => {
    const world = shop();
    expect(() => world.create(app, true)).toThrow(/shop.example.com, which belongs to \/shop\/web/);
    expect([...world.state.apps.keys()]).toEqual(["/shop/web"]);
  });

  test("is refused in a dry run, with the fix for an override file", () => {
    const update = parseGroupUpdate({ apps: [site("/staging/web", "shop.example.com")] }, []);
    const command = { kind: "changeGroup", id: "/staging", update, create: true, force: false } as const;
    expect(() => shop().run({ ...command, dryRun: true })).toThrow("hosts: !override");
  });

  test.each([
    ["the project's other service", site("/shop/api", "shop.example.com", { HAPROXY_0_PATH: "/api" })],
    ["a name below its wildcard", site("/staging/web", "staging.shop.example.com")],
    ["a wider wildcard", site("/staging/web", "*.example.com")],
  ])("does not block %s", (_, app) => {
    expect(statusOf(() => shop().create(app))).toBe(200);
  });

  test("cannot come from an app file that has it", () => {
    const world = new World();
    world.create(plain("/www", { labels: { HAPROXY_0_VHOST: "shop.example.com" } }));
    expect(() => world.create(site("/shop/web", "shop.example.com"))).toThrow("belongs to /www");
  });

  test("moves once its owner drops it, and the owner cannot roll back to it", () => {
    const world = shop();
    const { version } = world.state.apps.get("/shop/web") ?? expect.fail();
    world.update("/shop/web", site("/shop/web", "old.example.com"));
    world.create(site("/next/web", "shop.example.com"));
    expect(() => world.update("/shop/web", { version })).toThrow("belongs to /next/web");
  });

  test("stays reserved while the release that drops it may still be rolled back", () => {
    const world = new ComposeWorld();
    const labels = { [composeServiceLabel]: "web" };
    world.create(service("/shop/web", [80], { labels: { ...labels, HAPROXY_0_VHOST: "shop.example.com" } }));
    world.start("/shop/web", [80]);
    world.pass(20);
    world.update("/shop/web", { args: ["next"], labels });
    expect(() => world.create(site("/next/web", "shop.example.com"))).toThrow("belongs to /shop/web");
  });

  test("that two stored projects share blocks neither of them", () => {
    const world = shop();
    world.create(site("/staging/web", "staging.example.com"));
    const [production, staging] = [...world.state.apps.values()];
    const stored = { ...(staging ?? expect.fail()), labels: production?.labels ?? {} };
    world.state = { ...world.state, apps: new Map([...world.state.apps, [stored.id, stored]]) };
    for (const id of ["/shop/web", "/staging/web"]) {
      world.update(id, { instances: 2 }, { force: true });
      world.update(id, { cmd: "next" }, { force: true, restart: true });
      expect(world.state.apps.get(id)).toMatchObject({ instances: 2, cmd: "next" });
    }
  });
});

describe("a service port", () => {
  const second = (first: JsonObject, app: JsonObject) => () => {
    const world = new World();
    world.create(first);
    world.create(app);
  };
  const [a, b] = [plain("/a", { ports: [7080] }), plain("/b", { ports: [7080] })];

  test.each([
    ["an app", b],
    ["a label", plain("/b", { labels: { HAPROXY_0_PORT: "7080" } })],
    ["a Compose service", service("/shop/web", [80])],
  ])("that is in use is refused to %s", (_, app) => {
    expect(second(a, app)).toThrow("cannot have the service port 7080, which belongs to /a");
  });

  test("is refused to the second app of one request", () => {
    expect(() => new World().group("/", { apps: [a, b] })).toThrow("service port 7080");
  });

  test.each([
    ["are bound to addresses", { labels: { HAPROXY_0_BIND_ADDR: "10.0.0.1" } }],
    ["are served by groups of hosts", { labels: { HAPROXY_GROUP: "inner" } }],
    ["bind it themselves", { requirePorts: true }],
  ])("may be shared by apps that %s", (_, more) => {
    expect(second({ ...a, ...more }, { ...b, ...more })).not.toThrow();
  });
});

describe("the tunnels' port", () => {
  const mapped = (hostPort: number, protocol: string): JsonObject => ({
    container: {
      docker: { image: "vpn", network: "BRIDGE", portMappings: [{ containerPort: 1, hostPort, protocol }] },
    },
  });
  const create = (more: JsonObject, tunnelPort?: number) => () =>
    new World({ tunnelPort }).create(plain("/vpn", more));

  test.each([
    mapped(51_900, "udp"),
    mapped(51_900, "udp,tcp"),
    { portDefinitions: [{ port: 51_900, protocol: "udp" }], requirePorts: true },
    { container: { docker: { image: "vpn", parameters: [{ key: "publish", value: "51900:1/udp" }] } } },
  ])("is refused to %j", (more) => {
    expect(create(more, 51_900)).toThrow("/vpn cannot publish UDP port 51900");
  });

  test("is free for TCP, and in a cluster whose tunnels use another port or none", () => {
    expect(create(mapped(51_900, "tcp"), 51_900)).not.toThrow();
    expect(create(mapped(51_820, "udp"), 51_900)).not.toThrow();
    expect(create(mapped(51_820, "udp"))).not.toThrow();
  });
});

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { waitsFor } from "../../../../../src/scheduler/marathon/core/wait-reasons/waits-for.ts";
import { hostPath, ProjectWorld, service, volume } from "../../support/project-world.ts";

const data = hostPath("/srv/data");
const release = { env: { RELEASE: "2" } };

async function startedOnA1(...apps: JsonObject[]): Promise<ProjectWorld> {
  const world = new ProjectWorld();
  world.only("a1");
  await world.deploy(apps);
  world.only("a2");
  return world;
}

describe("a service that has written to a host path", () => {
  const events: Record<string, (world: ProjectWorld) => unknown> = {
    "a release": (world) => world.deploy([service("db", [data], release)]),
    "a crash": (world) => world.exit(world.instances("/shop/db")[0], "TASK_FAILED"),
    "a failover without a running instance": async (world) => {
      world.exit(world.instances("/shop/db")[0], "TASK_FAILED");
      await world.failOver();
    },
    "the deletion of its project": async (world) => {
      await world.ask("DELETE /v2/groups/shop?force=true");
      world.settle();
      await world.deploy([service("db", [data])]);
    },
    "a release without the path": async (world) => {
      await world.deploy([service("db")]);
      await world.deploy([service("db", [data])]);
    },
    "an upgrade from a release that kept no record": async (world) => {
      await world.failOver(world.writes.filter(({ kind }) => kind !== "project"));
      world.exit(world.instances("/shop/db")[0], "TASK_FAILED");
    },
  };

  test.each(Object.keys(events))("waits for its agent after %s", async (name) => {
    const world = await startedOnA1(service("db", [data]));
    await events[name](world);
    world.settle(8);
    expect(world.agentsOf("db")).toEqual([]);
    expect(waitsFor(world.state, "/shop/db", world).join()).toContain(
      "a1.local: the service's files in /srv/data are on this host",
    );
    world.only("a1");
    world.settle(8);
    expect(world.agentsOf("db")).toEqual(["a1"]);
  });

  test("keeps its agent under a new name", async () => {
    const world = await startedOnA1(service("db", [data]));
    await world.deploy([service("store", [hostPath("/srv/data/")])]);
    expect(world.agentsOf("store")).toEqual([]);
  });

  test("moves to the host that a constraint names, and stays there without it", async () => {
    const world = await startedOnA1(service("db", [data]));
    await world.deploy([service("db", [data], { instances: 0 })]);
    await world.deploy([service("db", [data], { constraints: [["hostname", "IS", "a2.local"]] })]);
    expect(world.agentsOf("db")).toEqual(["a2"]);
    await world.deploy([service("db", [data])]);
    expect((await world.ask("GET /v2/apps/shop/db?embed=app.hostPathAgents")).body.app).toMatchObject({
      hostPathAgents: ["a2.local"],
    });
  });

  test("decides the host of a new volume that it shares", async () => {
    const world = await startedOnA1(service("db", [data]));
    world.agents[0].isOffering = true;
    const after = { dependencies: ["init"] };
    await world.deploy([service("init", [volume("v")]), service("db", [data, volume("v")], after)]);
    expect([world.agentsOf("init"), world.agentsOf("db")]).toEqual([["a1"], ["a1"]]);
  });
});

test("replicas, other writers and readers of one path start on the same agent", async () => {
  const world = new ProjectWorld();
  await world.deploy([
    service("proxy", [hostPath("/srv/data/public", "RO")]),
    service("web", [data], { instances: 2 }),
    service("worker", [data]),
  ]);
  const agents = ["proxy", "web", "worker"].flatMap((name) => world.agentsOf(name));
  expect(agents).toEqual(Array(4).fill(agents[0]));
});

describe("an app from an app file", () => {
  const app = (name: string, volumes: JsonObject[], more: JsonObject = {}) =>
    service(name, volumes, { labels: {}, ...more });

  test("waits for its agent after a crash, and names the way to move", async () => {
    const world = await startedOnA1(app("wiki", [data]));
    world.exit(world.instances("/shop/wiki")[0], "TASK_FAILED");
    world.settle(8);
    expect(world.agentsOf("wiki")).toEqual([]);
    expect(waitsFor(world.state, "/shop/wiki", world).join()).toMatch(
      /a1.local: the app's files.*deploy with constraints/,
    );
  });

  test("is not tied to the agent of an unrelated app with the same path", async () => {
    const world = await startedOnA1(app("wiki", [data]));
    await world.deploy([app("wiki", [data]), app("blog", [data])]);
    expect(world.agentsOf("blog")).toEqual(["a2"]);
  });

  test("keeps all agents over which an earlier release spread it", async () => {
    const world = new ProjectWorld();
    const replicas = { instances: 2, constraints: [["hostname", "UNIQUE"]] };
    await world.deploy([app("web", [data], replicas)]);
    // Without the constraint in any version, this is the state that 0.4.0 stored.
    await world.failOver(
      JSON.parse(JSON.stringify(world.writes, (key, value) => (key === "constraints" ? [] : value))),
    );
    await world.deploy([app("web", [data], { instances: 2, ...release })]);
    expect(world.agentsOf("web").toSorted()).toEqual(["a1", "a2"]);
    const { body } = await world.ask("GET /v2/apps/shop/web?embed=app.hostPathAgents");
    expect(body.app).toMatchObject({ hostPathAgents: expect.arrayContaining(["a1.local", "a2.local"]) });
  });
});

const bind = { "dvdi/driver": "local", "dvdi/o": "bind", "dvdi/device": "/srv/data" };
const external = { name: "data", provider: "dvdi", options: bind, shared: true };

test.each<[string, JsonObject[], JsonObject, string[]]>([
  ["a volume that binds a host path", [{ containerPath: "/files", mode: "RW", external }], {}, []],
  ["a per-host limit and one instance", [data], { constraints: [["hostname", "MAX_PER", "1"]] }, []],
  ["a per-host limit and replicas", [data], { instances: 2, constraints: [["hostname", "UNIQUE"]] }, ["a2"]],
  ["a read-only path", [hostPath("/etc/ssl", "RO")], {}, ["a2"]],
  ["/etc/localtime", [hostPath("/etc/localtime")], {}, ["a2"]],
  ["a socket", [hostPath("/var/run/docker.sock")], {}, ["a2"]],
  ["an app file", [data], { labels: {} }, []],
  [
    "an app file and spread replicas",
    [data],
    { labels: {}, instances: 2, constraints: [["hostname", "UNIQUE"]] },
    ["a2"],
  ],
  [
    "PROVISION_PIN_HOST_PATHS: false",
    [data],
    { labels: { PROVISION_COMPOSE_SERVICE: "db", PROVISION_PIN_HOST_PATHS: "false" } },
    ["a2"],
  ],
])(
  "while its first agent is away, a service with %s runs on the agents that it may",
  async (_, volumes, more, agents) => {
    const world = await startedOnA1(service("db", volumes, more));
    await world.deploy([service("db", volumes, { ...more, ...release })]);
    expect(world.agentsOf("db").filter((agent) => agent !== "a1")).toEqual(agents);
  },
);

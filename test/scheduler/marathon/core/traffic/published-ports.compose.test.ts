import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { routeWarnings } from "../../../../../src/scheduler/marathon/core/traffic/reachability.ts";
import { requiredFormat } from "../../../../../src/scheduler/marathon/storage/required-format.ts";
import { ComposeWorld, service, stopFirst } from "../../support/compose-world.ts";

const id = "/shop/web";
const change = { args: ["next"] };

/** Returns a cluster that has begun to update a service, whose old version listens on port 80 but not on 81. */
function updating(more: JsonObject = {}): ComposeWorld {
  const world = new ComposeWorld();
  world.create(service(id, [80, 81], more));
  world.start(id, [80], [81]);
  world.pass(20);
  expect(world.deployments()).toBe(0);
  world.update(id, change);
  return world;
}

describe.each([
  ["start-first", {}],
  ["stop-first", stopFirst],
])("a %s update", (_, upgradeStrategy) => {
  test("is rolled back if a port that the old version served stays closed", () => {
    const world = updating({ upgradeStrategy });
    world.start(id, [81], [80]);
    world.pass(300);
    expect(world.failed()).toMatchObject([
      {
        remedy: "rollback",
        reason: expect.stringContaining(
          "nothing listens on container port 80, which the previous version served",
        ),
      },
    ]);
    expect(world.state.apps.get(id)?.args).toBeUndefined();
  });

  test("is rolled back if a port that only a host name leads to stays closed", () => {
    const portMappings = [80, 81].map((containerPort) => ({
      containerPort,
      hostPort: 0,
      labels: { PROVISION_INTERNAL: "true" },
    }));
    const world = updating({
      upgradeStrategy,
      container: { type: "DOCKER", docker: { image: "app" }, portMappings },
      labels: { PROVISION_COMPOSE_SERVICE: "web", HAPROXY_0_VHOST: "shop.example.com" },
    });
    world.start(id, [81], [80]);
    world.pass(300);
    expect(world.failed()).toMatchObject([{ remedy: "rollback" }]);
  });

  test("is rolled back if its instances exit again and again before they listen", () => {
    const world = updating({ upgradeStrategy });
    for (let run = 0; run < 3; run += 1) {
      const instance = world.start(id, [], [80, 81]);
      world.pass(20);
      world.exit(instance, 1);
    }
    expect(world.failed()).toMatchObject([{ remedy: "rollback" }]);
  });

  test("is rolled back if the new version exits with 0", () => {
    const world = updating({ upgradeStrategy });
    world.exit(world.start(id, [], [80, 81]), 0);
    expect(world.failed()).toMatchObject([
      { remedy: "rollback", reason: expect.stringContaining("instead of serving its ports") },
    ]);
  });

  test("of an internal service is rolled back if it no longer listens on any port", () => {
    const world = updating({ upgradeStrategy, internal: true });
    world.start(id, [], [80, 81]);
    world.pass(300);
    expect(world.failed()).toMatchObject([
      { reason: expect.stringContaining("the previous version served") },
    ]);
  });

  test("of an internal service may move it to another port", () => {
    const world = updating({ upgradeStrategy, internal: true });
    world.start(id, [81], [80]);
    world.pass(6);
    world.killAll(id);
    expect([world.deployments(), world.failed()]).toEqual([0, []]);
  });

  test("waits for a slow start, but not for a port that the old version never served", () => {
    const world = updating({ upgradeStrategy });
    const next = world.start(id, [], [80, 81]);
    world.pass(90);
    expect(world.deployments()).toBe(1);
    world.report(next, [80], [81]);
    world.killAll(id);
    expect([world.deployments(), world.failed()]).toEqual([0, []]);
    expect(routeWarnings(world.state, id)).toEqual([expect.stringContaining("container port 81 of")]);
  });
});

test("a new leader keeps waiting for the ports of an old version that has stopped", () => {
  const world = updating({ upgradeStrategy: stopFirst });
  const next = world.start(id, [], [80, 81]);
  const stored = world.writes.findLast((write) => write.kind === "deployment");
  expect(stored).toMatchObject({ value: { servedPorts: { [id]: [7080] } } });
  expect(requiredFormat(stored ? [stored] : [])).toBe(6);
  world.state = { ...world.state, checks: new Map() };
  world.pass(30);
  expect(world.waits(id)).toContain("waiting for the agent to report");
  world.report(next, [], [80, 81]);
  expect(world.waits(id)).toContain("which the previous version served");
});

test("a forced update must open the ports that were served before the update that it replaces", () => {
  const world = updating({ upgradeStrategy: stopFirst });
  world.start(id, [], [80, 81]);
  world.update(id, { args: ["third"] }, { force: true });
  world.start(id, [], [80, 81]);
  world.pass(30);
  expect(world.waits(id)).toContain("which the previous version served");
});

test("a published port must stay open when it is mapped to another container port", () => {
  const world = updating();
  const portMappings = [{ containerPort: 3000, hostPort: 0, servicePort: 7080 }];
  world.update(
    id,
    { container: { type: "DOCKER", docker: { image: "app" }, portMappings } },
    { force: true },
  );
  world.start(id, [], [3000]);
  world.pass(30);
  expect(world.waits(id)).toContain("container port 3000, which the previous version served");
});

test("a rollback finishes even if the port stays closed", () => {
  const world = updating({ upgradeStrategy: stopFirst });
  world.exit(world.start(id, [], [80, 81]), 0);
  world.start(id, [], [80, 81]);
  world.pass(6);
  expect(world.deployments()).toBe(0);
});

test("an update finishes on an agent that reports no ports", () => {
  const world = updating({ upgradeStrategy: stopFirst });
  world.killAll(id);
  world.offer({ a1: {} });
  world.runAll(id);
  world.pass(6);
  expect([world.deployments(), world.failed()]).toEqual([0, []]);
});

test("the ports of an app that is no Compose service are not awaited", () => {
  const world = updating({ labels: {}, upgradeStrategy: stopFirst });
  world.start(id, [], [80, 81]);
  world.pass(6);
  expect([world.deployments(), routeWarnings(world.state, id)]).toEqual([0, []]);
});

describe("a first deployment", () => {
  test.each<[string, JsonObject, number]>([
    ["without a health check", {}, 15],
    ["with a health check", { healthChecks: [{ protocol: "COMMAND", command: { value: "true" } }] }, 15],
    ["with a short deadline", { upgradeStrategy: { deadlineSeconds: 14 } }, 7],
  ])("%s waits briefly for a closed port, and ends with a warning", (_, more, seconds) => {
    const world = new ComposeWorld();
    world.create(service(id, [80], more));
    world.status(world.start(id, [], [80]), "TASK_RUNNING", { healthy: true });
    world.pass(seconds - 1);
    expect(world.waits(id)).toContain("nothing listens on container port 80 yet");
    world.pass(1);
    expect([world.deployments(), world.failed()]).toEqual([0, []]);
    expect(routeWarnings(world.state, id)).toEqual([
      expect.stringMatching(/^nothing listens on container port 80/),
    ]);
  });

  test("warns if the service has exited with 0", () => {
    const world = new ComposeWorld();
    world.create(service(id, [80]));
    world.exit(world.start(id, [], [80]), 0);
    expect([world.deployments(), world.failed()]).toEqual([0, []]);
    expect(routeWarnings(world.state, id)).toEqual([expect.stringContaining("because it has exited")]);
  });

  test("ignores a closed port that is not published, until another service depends on it", () => {
    const world = new ComposeWorld();
    world.create(service(id, [80], { internal: true }));
    world.start(id, [], [80]);
    world.pass(5);
    expect([world.deployments(), routeWarnings(world.state, id)]).toEqual([0, []]);
    world.create(service("/shop/nginx", [], { dependencies: [id] }));
    expect(routeWarnings(world.state, id)).toEqual([expect.stringContaining("container port 80 of")]);
  });
});

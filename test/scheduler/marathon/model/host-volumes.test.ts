import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { specJson } from "../../../../src/scheduler/marathon/model/app-json.ts";
import { applyUpdate } from "../../../../src/scheduler/marathon/model/app-update.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { World } from "../support/world.ts";

const stopFirst = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
const rolling = { minimumHealthCapacity: 1, maximumOverCapacity: 1 };
const docker = { image: "postgres" };
const volume = (hostPath: string, mode = "RW"): JsonObject => ({
  container: { type: "DOCKER", docker, volumes: [{ containerPath: "/data", hostPath, mode }] },
});
const parameter = (key: string, value: string): JsonObject => ({
  container: { type: "DOCKER", docker: { ...docker, parameters: [{ key, value }] } },
});
const where = (...constraint: string[]): JsonObject => ({ constraints: [constraint] });
const pin = where("hostname", "CLUSTER", "a1.local");
const db = { id: "/db", ...volume("/srv/db"), ...pin };
const noVolume = { container: { type: "DOCKER", docker } };
const agents = { a1: {} };

describe("the default upgrade strategy of an app with a host volume", () => {
  const strategyOf = (json: JsonObject) =>
    applyUpdate("/db", undefined, parseAppUpdate({ ...db, ...json }, [])).upgradeStrategy;

  test.each<JsonObject>([
    {},
    { constraints: [] },
    where("hostname", "CLUSTER"),
    where("@hostname", "IS", "a1"),
    where("hostname", "LIKE", "db1.*"),
    where("hostname", "UNLIKE", "web.*"),
    where("disk", "CLUSTER", "ssd"),
    { ...where("hostname", "LIKE", "^10\\.0[.]0.1$"), instances: 2 },
    parameter("volume", "pgdata:/data"),
    parameter("mount", "type=bind,src=/srv/db,dst=/data,readonly=false"),
    { upgradeStrategy: { deadlineSeconds: 60 } },
    { upgradeStrategy: { maximumOverCapacity: 0 } },
    { upgradeStrategy: { minimumHealthCapacity: 0 } },
  ])(
    "a stateful app that is pinned to a host stops the old instance before starting the new one (app settings: %j)",
    (json) => expect(strategyOf(json)).toMatchObject(stopFirst),
  );

  test.each<JsonObject>([
    { constraints: [], ...parameter("volume", "pgdata:/data") },
    { constraints: [], labels: { PROVISION_SHARED_VOLUMES: "true" } },
    { ...where("rack", "CLUSTER", "r1"), instances: 3 },
    { ...where("hostname", "LIKE", "a1|a2"), instances: 2 },
    volume("/srv/db", "RO"),
    volume("in-sandbox"),
    volume("/var/run/docker.sock"),
    parameter("volume", "/anonymous"),
    parameter("volume", "/srv/db:/data:z,ro"),
    parameter("mount", "type=bind,source=/srv/db,target=/data,readonly"),
    { upgradeStrategy: rolling },
  ])(
    "an app keeps the rolling strategy if it is not pinned, has no writable data on the host, or asks for it (app settings: %j)",
    (json) => expect(strategyOf(json)).toEqual(rolling),
  );
});

function running(json: JsonObject = {}): World {
  const world = new World();
  world.up({ ...db, ...json }, agents);
  return world;
}

function only(world: World): Instance {
  expect(world.instances("/db")).toHaveLength(1);
  return world.instances("/db")[0] as Instance;
}

function shown(world: World): JsonObject {
  const app = world.state.apps.get("/db");
  if (app === undefined) throw new Error("/db does not exist");
  return specJson(app);
}

const restart = (world: World) => world.run({ kind: "restartApp", id: "/db", force: true });
const kill = (world: World, replace: boolean) =>
  world.run({ kind: "killTasks", ids: [only(world).id], scale: false, wipe: false, force: false, replace });

/** The old instance takes ten minutes to exit. Its replacement must launch then, and no earlier. */
function expectStopFirst(world: World): void {
  const old = only(world);
  for (let minute = 0; minute < 10; minute += 1) {
    world.offer(agents);
    world.wait(60_000);
  }
  expect(only(world).id).toBe(old.id);
  expect(world.killed()).toContain(old.id);
  world.status(old, "TASK_KILLED");
  world.offer(agents);
  world.runAll("/db");
  expect(only(world).id).not.toBe(old.id);
}

describe("with a host volume, the old instance exits before the new one launches", () => {
  const env = { A: "b" };

  test.each<[string, (world: World) => unknown]>([
    ["a restart", restart],
    ["a partial update", (world) => world.update("/db", { env })],
    ["a full update", (world) => world.update("/db", { ...db, env }, { partial: false })],
    ["a group update", (world) => world.group("/", { apps: [{ ...db, env }] })],
    ["GET, then PUT", (world) => world.update("/db", { ...shown(world), env }, { partial: false })],
    [
      "removing the host constraint",
      (world) => world.update("/db", { ...db, constraints: [], env }, { partial: false }),
    ],
    ["a kill", (world) => kill(world, false)],
    ["a kill with replace", (world) => kill(world, true)],
    [
      "stop, then start",
      (world) => [0, 1].map((instances) => world.update("/db", { instances }, { force: true })),
    ],
    [
      "destroy, then deploy",
      (world) => [world.run({ kind: "deleteApp", id: "/db", force: false }), world.create(db, true)],
    ],
  ])("the old instance exits first after %s", (_name, change) => {
    const world = running();
    change(world);
    expectStopFirst(world);
    expect(world.deployments()).toBe(0);
  });

  test("the old instance exits first after a failed health check", () => {
    const world = new World();
    world.create({
      ...db,
      healthChecks: [{ protocol: "TCP", gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }],
    });
    world.offer(agents);
    world.runAll("/db");
    for (const alive of [true, false])
      world.send({ type: "health", result: { appId: "/db", instanceId: only(world).id, check: 0, alive } });
    expectStopFirst(world);
  });

  test("the old instance exits first in the automatic rollback of a failed deployment", () => {
    const world = running();
    world.update("/db", {
      env,
      healthChecks: [{ protocol: "TCP" }],
      upgradeStrategy: { deadlineSeconds: 60 },
    });
    world.killAll("/db");
    world.offer(agents);
    world.runAll("/db");
    expectStopFirst(world);
    expect(shown(world).env).toEqual({});
  });

  test.each<[string, (world: World, old: Instance) => unknown]>([
    [
      "its agent returns from a partition",
      (world, old) => [world.status(old, "TASK_UNREACHABLE"), world.status(old, "TASK_RUNNING")],
    ],
    [
      "it is wiped",
      (world, { id }) =>
        world.run({ kind: "killTasks", ids: [id], scale: false, wipe: true, force: false, replace: false }),
    ],
  ])("the old instance exits first even when %s", (_name, forget) => {
    const world = running(parameter("volume", "pgdata:/data"));
    const old = only(world);
    forget(world, old);
    world.offer(agents);
    expect(world.killed()).toEqual([old.id]);
    expect(world.launches()).toHaveLength(1);
    world.status(old, "TASK_KILLED");
    world.offer(agents);
    expect(world.launches()).toHaveLength(2);
  });

  test("the old instance exits first after a partial update adds the volume", () => {
    const world = running(noVolume);
    world.update("/db", volume("/srv/db"));
    expectStopFirst(world);
  });

  test("the old instance exits first after a partial update pins the app to a host", () => {
    const world = running({ constraints: [], ...parameter("volume", "pgdata:/data") });
    world.update("/db", pin);
    restart(world);
    expectStopFirst(world);
  });

  test("the old instance exits first after a PUT adds the volume to a definition from GET that still has the default rolling strategy", () => {
    const world = running(noVolume);
    const { reply } = world.update("/db", { ...shown(world), ...volume("/srv/db") }, { partial: false });
    expect(JSON.stringify(reply)).toContain("is changed to stop the old instance first");
    expectStopFirst(world);
  });

  test("the old instance exits first in a rollback to a version with a rolling strategy", () => {
    const world = running({ upgradeStrategy: rolling });
    const { version } = only(world);
    world.update("/db", { ...db, env }, { partial: false });
    expectStopFirst(world);
    world.update("/db", { version });
    expectStopFirst(world);
  });
});

test("an explicit rolling strategy survives a partial update, so old and new instances run at the same time", () => {
  const world = running({ upgradeStrategy: rolling });
  world.update("/db", { env: { A: "b" } });
  world.offer(agents);
  expect(world.living("/db")).toHaveLength(2);
});

test("scaling a replicated service down keeps its rolling strategy", () => {
  const world = running({ ...where("hostname", "LIKE", "a.*"), instances: 2 });
  world.update("/db", { instances: 0 });
  expect(shown(world).upgradeStrategy).toEqual(rolling);
});

test("an instance that never exits does not block a move to another host", () => {
  const world = running();
  world.update("/db", where("hostname", "IS", "a2.local"), { restart: true });
  world.wait(120_000);
  world.offer({ a2: {} });
  expect(world.living("/db")).toMatchObject([{ host: "a2.local" }]);
});

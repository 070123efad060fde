import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { decideTogether } from "../../../../../src/scheduler/marathon/core/decide.ts";
import { defaultSettings } from "../../../../../src/scheduler/marathon/core/state.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import { loadState, storeOperationsOf } from "../../../../../src/scheduler/marathon/storage/state-store.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import fc from "../../../../support/property.ts";
import { World } from "../../support/world.ts";

const app = { id: "www", cmd: "serve", cpus: 0.5, mem: 64, backoffSeconds: 0 };
const strategy = (more: JsonObject): JsonObject => ({ upgradeStrategy: more });
const agents = { a1: { cpus: 100 } };

const failureEvents = (world: World): readonly JsonObject[] =>
  world.events.filter(({ eventType }) => eventType === "deployment_failed");

/** Runs the app with the upgrade strategy `more`, then updates it to a command that cannot run. */
function startBadUpgrade(more: JsonObject, settings = {}): { world: World; before: readonly string[] } {
  const world = new World(settings);
  world.up({ ...app, instances: 2, ...strategy(more) }, agents);
  const before = world.instances("/www").map(({ id }) => id);
  world.update("/www", { cmd: "bad" });
  return { world, before };
}

/** Launches an instance of the newest configuration and makes it fail. */
function failOnce(world: World): void {
  world.wait(1_000);
  world.offer(agents);
  const fresh = world.living("/www").find(({ condition }) => condition === "launching");
  if (fresh !== undefined) world.status(fresh, "TASK_FAILED", { message: "exited with status 3" });
}

/** Simulates a new leader that loads the stored state. */
async function takeOver(world: World, store = new MemoryStore()): Promise<void> {
  await store.commit(storeOperationsOf(world.writes.splice(0)));
  world.monotonic = 5;
  const settings = { ...defaultSettings, drainMs: 0 };
  world.state = await loadState(store, { settings, monotonic: 5, date: world.date, log: expect.fail });
}

describe("a deployment deadline", () => {
  test("a deadline that is missed while scaling reports how many instances the rollback keeps", () => {
    const world = new World();
    world.up({ ...app, instances: 1, ...strategy({ deadlineSeconds: 60 }) }, agents);
    world.update("/www", { instances: 9 });
    world.offer({ a1: { cpus: 1 } });
    for (const one of world.living("/www")) world.status(one, "TASK_RUNNING");
    world.wait(60_000);
    expect(failureEvents(world)[0]?.["reason"]).toMatch(
      /; healthy instances are kept, so the app has 3 instead of 1$/,
    );
    expect(world.living("/www")).toHaveLength(3);
  });

  test("a missed deadline rolls the app back and keeps its old instances", () => {
    const { world, before } = startBadUpgrade({ deadlineSeconds: 60 });
    world.offer(agents);
    world.wait(59_000);
    expect([world.deployments(), failureEvents(world)]).toEqual([1, []]);
    world.wait(1_000);
    expect(failureEvents(world)).toEqual([
      expect.objectContaining({
        appId: "/www",
        onFailure: "rollback",
        reason: expect.stringMatching(
          /^\/www missed its deployment deadline after 60 s; a1\.local: an instance has waited for 60 s for the agent/,
        ),
      }),
    ]);
    world.killAll("/www");
    expect(world.deployments()).toBe(0);
    expect(world.state.apps.get("/www")?.cmd).toBe("serve");
    expect(world.living("/www").map(({ id }) => id)).toEqual(before);
  });

  test("counts from the start of the step that deploys the app", () => {
    const world = new World();
    const slow = strategy({ deadlineSeconds: 60 });
    const web = { id: "web", cmd: "x", dependencies: ["/shop/db"], ...slow };
    world.group("/shop", { apps: [web, { id: "db", cmd: "x" }] });
    world.offer(agents);
    world.wait(90_000);
    world.runAll("/shop/db");
    world.wait(59_000);
    expect(world.deployments()).toBe(1);
    world.wait(1_000);
    expect(world.deployments()).toBe(0);
  });

  test("does not count the time without a Mesos master, even across a change of Marathon leader", async () => {
    const { world } = startBadUpgrade({ deadlineSeconds: 60 });
    world.wait(30_000);
    world.send({ type: "disconnected" });
    world.wait(300_000);
    await takeOver(world);
    world.wait(300_000);
    expect(world.deployments()).toBe(1);
    world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
    world.wait(29_000);
    expect([world.deployments(), failureEvents(world)]).toEqual([1, []]);
    world.wait(1_000);
    expect(failureEvents(world)).toHaveLength(1);
  });

  test.each([0, 30_000])(
    "does not count the time without a Marathon leader, after the deployment has run for %d ms",
    async (workedMs) => {
      const { world } = startBadUpgrade({ deadlineSeconds: 60 });
      world.wait(workedMs);
      // ZooKeeper is down, so the pause cannot be recorded.
      world.date += 300_000;
      await takeOver(world);
      world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
      world.wait(59_000 - workedMs);
      expect([world.deployments(), failureEvents(world)]).toEqual([1, []]);
      world.wait(1_000);
      expect(failureEvents(world)).toHaveLength(1);
    },
  );

  test("does not roll back a working version just because an old instance fails to stop", () => {
    const { world } = startBadUpgrade({ deadlineSeconds: 60 });
    world.offer(agents);
    world.runAll("/www");
    for (const ms of [5_000, 130_000]) world.wait(ms);
    expect(failureEvents(world)[0]).toMatchObject({
      onFailure: "hold",
      reason: expect.stringContaining("stopping"),
    });
    expect(world.state.apps.get("/www")?.cmd).toBe("bad");
  });

  test("allows old instances their full kill grace period", () => {
    const world = new World();
    world.up({ ...app, taskKillGracePeriodSeconds: 300, ...strategy({ deadlineSeconds: 60 }) }, agents);
    world.update("/www", { cmd: "better" });
    world.offer(agents);
    world.runAll("/www");
    for (const ms of [5_000, 290_000]) world.wait(ms);
    world.killAll("/www");
    expect([world.deployments(), failureEvents(world)]).toEqual([0, []]);
  });

  test("defaults to Marathon's setting, and is disabled if the app sets 0", () => {
    for (const [said, left] of [
      [{}, 0],
      [{ deadlineSeconds: 0 }, 1],
    ] as const) {
      const world = new World({ deadlineSeconds: 30 });
      world.create({ ...app, ...strategy(said) });
      world.wait(30_000);
      expect(world.deployments()).toBe(left);
    }
  });
});

describe("maxFailures", () => {
  test("fails the deployment when reached, naming the last instance and its error", () => {
    const { world, before } = startBadUpgrade({ maxFailures: 3 });
    failOnce(world);
    failOnce(world);
    expect(failureEvents(world)).toEqual([]);
    failOnce(world);
    const reason = "3 instances of /www failed, most recently on a1.local: exited with status 3";
    expect(failureEvents(world)).toEqual([
      expect.objectContaining({
        reason,
        host: "a1.local",
        slaveId: "a1",
        taskId: expect.stringContaining("www."),
      }),
    ]);
    world.killAll("/www");
    expect(world.living("/www").map(({ id }) => id)).toEqual(before);
    expect([...world.state.failedDeployments.values()]).toEqual([
      expect.objectContaining({ app: "/www", remedy: "rollback", reason }),
    ]);
  });

  test("blames the instance that reached the limit, even if others fail at the same moment", () => {
    const { world } = startBadUpgrade({ maxFailures: 1 });
    world.offer(agents);
    const ends = world
      .living("/www")
      .filter(({ condition }) => condition === "launching")
      .map(({ id, agentId }) => ({
        type: "status" as const,
        status: { task_id: { value: id }, agent_id: { value: agentId }, state: "TASK_FAILED" as const },
      }));
    expect(ends).toHaveLength(2);
    const { events } = decideTogether(world.state, ends, world);
    expect(events.filter(({ eventType }) => eventType === "deployment_failed")).toEqual([
      expect.objectContaining({
        reason: expect.stringMatching(/^1 instance /),
        taskId: ends[0]?.status.task_id.value,
      }),
    ]);
  });

  test("is reached before old instances are killed, even if new ones run briefly and have no checks", () => {
    const { world, before } = startBadUpgrade({ maxFailures: 4 });
    for (const _round of "12") {
      world.wait(1_000);
      world.offer(agents);
      world.runAll("/www");
      world.wait(3_000);
      for (const one of world.living("/www")) if (!before.includes(one.id)) world.status(one, "TASK_FAILED");
    }
    expect(failureEvents(world)).toHaveLength(1);
    expect(world.killed().filter((id) => before.includes(id))).toEqual([]);
  });

  test("does not count failures of old instances", () => {
    const { world } = startBadUpgrade({ maxFailures: 1 });
    const [old] = world.living("/www");
    if (old !== undefined) world.status(old, "TASK_FAILED");
    expect(failureEvents(world)).toEqual([]);
  });

  test("counts instances that are killed for a failing health check", () => {
    const { world } = startBadUpgrade({ maxFailures: 1 });
    const healthChecks = [{ protocol: "TCP", gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }];
    world.update("/www", { healthChecks, cmd: "worse" }, { force: true });
    world.offer(agents);
    world.runAll("/www");
    const fresh = world.living("/www").at(-1);
    const result = {
      appId: "/www",
      instanceId: fresh?.id ?? "",
      check: 0,
      alive: false,
      cause: "returned HTTP 500",
    };
    world.send({ type: "health", result });
    expect(failureEvents(world).at(-1)).toMatchObject({
      reason: expect.stringContaining("returned HTTP 500"),
    });
  });
});

describe("the failure action of a deployment", () => {
  test("with onFailure: hold, the old instances keep serving, and sending the same definition again retries", () => {
    const { world, before } = startBadUpgrade({ maxFailures: 1, onFailure: "hold" });
    failOnce(world);
    expect(world.deployments()).toBe(0);
    expect(world.living("/www").map(({ id }) => id)).toEqual(before);
    world.update("/www", { cmd: "bad" });
    expect(world.deployments()).toBe(1);
  });

  test("with onFailure: suspend, no instance is left", () => {
    const { world } = startBadUpgrade({ maxFailures: 1, onFailure: "suspend" });
    failOnce(world);
    world.killAll("/www");
    expect([world.deployments(), world.instances("/www").length]).toEqual([0, 0]);
    expect(world.state.apps.get("/www")).toMatchObject({ instances: 0, cmd: "bad" });
  });

  test("a new app has no version to roll back to, so it is left as it is and launches continue", () => {
    const world = new World();
    world.create({ ...app, ...strategy({ maxFailures: 1 }) });
    failOnce(world);
    expect(failureEvents(world)[0]).toMatchObject({ onFailure: "hold" });
    world.wait(1_000);
    world.offer(agents);
    world.runAll("/www");
    expect(world.living("/www")).toHaveLength(1);
  });

  test("a rollback reverts all apps of the deployment, including added and removed ones", () => {
    const world = new World();
    const web = { id: "web", cmd: "x", ...strategy({ maxFailures: 1 }) };
    world.group("/shop", { apps: [web, { id: "db", cmd: "x" }] });
    world.offer(agents);
    for (const id of ["/shop/web", "/shop/db"]) world.runAll(id);
    world.wait(5_000);
    expect(world.deployments()).toBe(0);
    world.group("/shop", {
      apps: [
        { ...web, cmd: "bad" },
        { id: "new", cmd: "x" },
      ],
    });
    world.killAll("/shop/db");
    world.offer(agents);
    const fresh = world.living("/shop/web").find(({ condition }) => condition === "launching");
    world.status(fresh ?? { id: "", agentId: "" }, "TASK_FAILED");
    expect(world.state.apps.get("/shop/web")?.cmd).toBe("x");
    expect([...world.state.apps.keys()].toSorted()).toEqual(["/shop/db", "/shop/web"]);
  });

  test("a rollback that also fails is left as it is, and does not return to the failed version", () => {
    const world = new World();
    world.up({ ...app, instances: 2 }, agents);
    world.update("/www", { cmd: "bad", ...strategy({ deadlineSeconds: 60, minimumHealthCapacity: 0 }) });
    world.killAll("/www");
    world.wait(60_000);
    expect(world.state.apps.get("/www")?.cmd).toBe("serve");
    expect(world.deployments()).toBe(1);
    world.wait(60_000);
    expect(failureEvents(world).map(({ onFailure }) => onFailure)).toEqual(["rollback", "hold"]);
    expect([world.deployments(), world.state.apps.get("/www")?.cmd]).toEqual([0, "serve"]);
  });

  test("rolling back a scale-up keeps the added instances that are serving", () => {
    const world = new World();
    world.up({ ...app, ...strategy({ deadlineSeconds: 60 }) }, agents);
    world.update("/www", { instances: 4 });
    world.offer({ a1: { cpus: 1 } });
    world.runAll("/www");
    expect(world.living("/www")).toHaveLength(3);
    world.wait(60_000);
    expect(world.state.apps.get("/www")?.instances).toBe(3);
    expect([world.living("/www").length, world.deployments()]).toEqual([3, 0]);
  });
});

test("a rollback too large for the store is not started, since writing it would stop the leader", () => {
  const world = new World();
  const web = { id: "web", cmd: "x", ...strategy({ maxFailures: 1 }) };
  const many = Array.from({ length: 2_500 }, (_, n) => ({
    id: `${"x".repeat(120)}${n}`,
    cmd: "x",
    instances: 0,
  }));
  world.group("/shop", { apps: [web, ...many] });
  world.offer(agents);
  world.runAll("/shop/web");
  world.wait(5_000);
  world.group("/shop", { apps: [{ ...web, cmd: "bad" }] });
  world.offer(agents);
  const fresh = world.living("/shop/web").find(({ condition }) => condition === "launching");
  world.status(fresh ?? { id: "", agentId: "" }, "TASK_FAILED");
  expect(failureEvents(world)[0]).toMatchObject({
    onFailure: "hold",
    reason: expect.stringContaining("rollback is not possible: its deployment is too large for the store"),
  });
  expect(world.state.apps.size).toBe(1);
});

test("a rollback never kills an old instance, and restores the previous instance count", async () => {
  const share = fc.constantFrom(0, 0.3, 0.5, 1);
  await fc.assert(
    fc.property(share, share, fc.integer({ min: 1, max: 5 }), fc.nat(6), (least, over, instances, steps) => {
      const world = new World();
      const said = { minimumHealthCapacity: least, maximumOverCapacity: over, deadlineSeconds: 600 };
      world.up({ ...app, instances, ...strategy(said) }, agents);
      world.update("/www", { cmd: "bad" });
      for (let step = 0; step < steps; step += 1) {
        world.killAll("/www");
        world.offer(agents);
      }
      const former = () => world.living("/www").filter(({ condition }) => condition === "running");
      const before = former().map(({ id }) => id);
      world.wait(600_000);
      for (let step = 0; step < 20 && world.deployments() > 0; step += 1) {
        expect(former().map(({ id }) => id)).toEqual(expect.arrayContaining(before));
        world.killAll("/www");
        world.offer(agents);
        for (const one of world.living("/www")) {
          const isFormer = one.configVersion === world.state.apps.get("/www")?.lastConfigChangeAt;
          if (isFormer && one.condition === "launching") world.status(one, "TASK_RUNNING");
        }
        world.wait(5_000);
      }
      expect([world.deployments(), former().length]).toEqual([0, instances]);
    }),
  );
});

test("a new leader keeps a deployment's elapsed time, its failure count and the failed deployments", async () => {
  const { world } = startBadUpgrade({ deadlineSeconds: 60, maxFailures: 2 });
  failOnce(world);
  world.wait(29_000);
  const store = new MemoryStore();
  const lead = async (): Promise<void> => {
    await takeOver(world, store);
    world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
  };
  await lead();
  world.wait(29_000);
  expect(world.deployments()).toBe(1);
  const [deployment] = world.state.deployments.values();
  expect(deployment?.failures).toEqual({ "/www": 1 });
  world.wait(1_000);
  expect(failureEvents(world)).toHaveLength(1);
  const [id = ""] = world.state.failedDeployments.keys();
  world.send({ type: "lastWords", deploymentId: id, stderr: "no such file" });
  await lead();
  expect(world.state.failedDeployments.get(id)).toMatchObject({ app: "/www", stderr: "no such file" });
});

test.each(["HTTP", "MESOS_HTTP"])(
  "a new leader kills no instance until it has a result from its %s checks",
  async (protocol) => {
    const world = new World();
    const tell = (one: Instance, alive: boolean): unknown =>
      protocol === "HTTP"
        ? world.send({ type: "health", result: { appId: "/www", instanceId: one.id, check: 0, alive } })
        : world.status(one, "TASK_RUNNING", { healthy: alive });
    world.create({ ...app, instances: 2, healthChecks: [{ protocol }] });
    world.offer(agents);
    world.runAll("/www");
    const before = world.instances("/www");
    for (const one of before) tell(one, true);
    world.update("/www", { cmd: "bad" });
    await takeOver(world);
    world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
    expect(world.killed()).toEqual([]);
    const ill = before.slice(0, 1);
    for (const one of ill) tell(one, false);
    expect(world.killed()).toEqual(ill.map(({ id }) => id));
  },
);

test("a deadline is exact to the millisecond, and the last fifty failed deployments are kept", () => {
  const world = new World();
  const ids = Array.from({ length: 51 }, (_, at) => `/a${at}`);
  for (const id of ids) world.create({ ...app, id, ...strategy({ deadlineSeconds: 60 }) });
  world.wait(59_999);
  expect(failureEvents(world)).toEqual([]);
  world.wait(1);
  expect([...world.state.failedDeployments.values()].map((one) => one.app)).toEqual(ids.slice(1));
});

test("a long failure message is truncated to its beginning in the deployment's failure reason", () => {
  const { world } = startBadUpgrade({ maxFailures: 1 });
  world.offer(agents);
  const fresh = world.living("/www").find(({ condition }) => condition === "launching") ?? expect.fail();
  world.status(fresh, "TASK_FAILED", { message: "x".repeat(5_000) });
  expect([...world.state.failedDeployments.values()].map(({ reason }) => reason)).toEqual([
    "1 instance of /www failed, most recently on a1.local: ".padEnd(1_000, "x"),
  ]);
});

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { appInfo } from "../../../../../src/scheduler/marathon/api/app-info.ts";
import { failedDeploymentsOf } from "../../../../../src/scheduler/marathon/core/state.ts";
import { waitsFor } from "../../../../../src/scheduler/marathon/core/wait-reasons/waits-for.ts";
import type { AppDefinition } from "../../../../../src/scheduler/marathon/model/app.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import { loadState, storeOperationsOf } from "../../../../../src/scheduler/marathon/storage/state-store.ts";
import { reportsOwnExit } from "../../../../../src/scheduler/mesos/protocol/own-exit-label.ts";
import type { TaskState } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { seeded } from "../../../../support/seeded.ts";
import { seeds } from "../../support/random-moves.ts";
import { statusOf, World } from "../../support/world.ts";

const small = { cmd: "v1", cpus: 0.1, mem: 16 };
const exitOne = { reason: "REASON_COMMAND_EXECUTOR_FAILED", message: "Command exited with status 1" };

class ExitWorld extends World {
  /** Lets time pass, completes kills, and starts whatever is queued. */
  settle(): void {
    for (let round = 0; round < 6; round++) {
      this.wait(2_000);
      for (const id of [...this.state.instances.keys()]) this.killAll(id);
      this.offer({ s1: {} });
      for (const id of [...this.state.instances.keys()]) this.runAll(id);
    }
  }

  first = (id: string): Instance => this.living(id)[0] as Instance;

  end(id: string, state: TaskState = "TASK_FINISHED", more: object = {}): void {
    this.status(this.first(id), state, more);
    this.settle();
  }

  /** The command of every launch of an app so far. */
  runs = (name: string): readonly unknown[] =>
    this.launches().flatMap((task) => (task.name.split(".")[0] === name ? [task.command?.value] : []));

  async failOver(): Promise<void> {
    const store = new MemoryStore();
    await store.commit(storeOperationsOf(this.writes));
    const { monotonic, date, state } = this;
    this.state = await loadState(store, { monotonic, date, settings: state.settings, log: expect.fail });
    this.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
    this.settle();
  }
}

function running(json: JsonObject): ExitWorld {
  const world = new ExitWorld();
  world.create({ id: "/app", ...small, ...json });
  world.settle();
  return world;
}

describe("restartPolicy", () => {
  test.each<[string, TaskState, object, boolean]>([
    ["always", "TASK_FINISHED", {}, true],
    ["on-failure", "TASK_FINISHED", {}, false],
    ["on-failure", "TASK_FAILED", exitOne, true],
    ["on-failure", "TASK_KILLED", {}, true],
    ["never", "TASK_FINISHED", {}, false],
    ["never", "TASK_FAILED", exitOne, false],
    ["never", "TASK_FAILED", { reason: "REASON_CONTAINER_LIMITATION_MEMORY" }, false],
    ["never", "TASK_FAILED", { reason: "REASON_CONTAINER_LAUNCH_FAILED" }, true],
    ["never", "TASK_FAILED", { reason: "REASON_CONTAINER_LIMITATION_DISK" }, true],
    ["never", "TASK_KILLED", { healthy: false }, true],
    ["never", "TASK_UNREACHABLE", {}, true],
    ["never", "TASK_GONE", {}, true],
  ])(
    "restartPolicy %s decides whether a task that ends as %s %j is replaced, even after a failover (replaced: %s)",
    async (restartPolicy, state, more, isReplaced) => {
      const world = running({ restartPolicy });
      world.end("/app", state, more);
      await world.failOver();
      expect(world.runs("app")).toHaveLength(isReplaced ? 2 : 1);
      expect(world.launches().every(reportsOwnExit)).toBe(restartPolicy !== "always");
    },
  );

  test("a failure that reconciliation reports without a cause is not acted on until the agent's update arrives", () => {
    const world = running({ restartPolicy: "never" });
    world.end("/app", "TASK_FAILED", { reason: "REASON_RECONCILIATION" });
    world.end("/app", "TASK_FAILED", exitOne);
    const app = world.state.apps.get("/app") as AppDefinition;
    expect(world.runs("app")).toHaveLength(1);
    expect(appInfo(world.state, app, { embeds: new Set(), now: 0 })).toMatchObject({
      exitedTasks: [{ state: "TASK_FAILED", message: exitOne.message, host: "s1.local", slaveId: "s1" }],
    });
  });

  test.each<[string, (world: World) => unknown, number]>([
    ["the same definition", (world) => world.update("/app", small), 0],
    ["a new label", (world) => world.update("/app", { labels: { a: "b" } }), 0],
    ["a release", (world) => world.update("/app", { cmd: "v2" }), 1],
    ["a restart", (world) => world.run({ kind: "restartApp", id: "/app", force: false }), 1],
    ["a scale-up", (world) => world.update("/app", { instances: 2 }), 2],
    ["a stop and a start", (world) => [0, 1].map((instances) => world.update("/app", { instances })), 1],
  ])(
    "a completed instance is run again only by a release, a restart or scaling (change: %s)",
    (_, change, started) => {
      const world = running({ restartPolicy: "on-failure" });
      world.end("/app");
      change(world);
      world.settle();
      expect([world.living("/app").length, world.deployments()]).toEqual([started, 0]);
    },
  );

  test("redeploying the same definition restarts a failed instance, even with restartPolicy: never", () => {
    const world = running({ restartPolicy: "never" });
    world.end("/app", "TASK_FAILED", exitOne);
    world.update("/app", small);
    world.settle();
    expect([world.living("/app").length, world.deployments()]).toEqual([1, 0]);
  });

  test("a scale-down drops a completed instance before a running one", () => {
    const world = running({ restartPolicy: "on-failure", instances: 2 });
    world.end("/app");
    world.update("/app", { instances: 1 });
    expect(world.killed()).toEqual([]);
    world.end("/app", "TASK_FAILED", exitOne);
    expect(world.living("/app")).toHaveLength(1);
  });

  test("an instance that completes before it is ready finishes its deployment", () => {
    const world = running({ restartPolicy: "on-failure", healthChecks: [{ protocol: "TCP" }] });
    expect(world.deployments()).toBe(1);
    world.end("/app");
    expect([world.deployments(), failedDeploymentsOf(world.state)]).toEqual([0, []]);
  });

  test("a drained instance is replaced, although it exits with 0", () => {
    const world = running({ restartPolicy: "never" });
    const old = world.first("/app");
    world.run({ kind: "killTasks", ids: [old.id], scale: false, force: false, wipe: false });
    world.status(old, "TASK_FINISHED");
    world.settle();
    expect(world.living("/app")).toHaveLength(1);
  });

  test("a canary that exits with 0 fails its release", () => {
    const world = running({ restartPolicy: "on-failure", upgradeStrategy: { canary: { instances: 1 } } });
    const stable = world.first("/app");
    world.update("/app", { cmd: "v2" });
    world.settle();
    world.status(world.living("/app")[1] as Instance, "TASK_FINISHED");
    world.settle();
    expect(failedDeploymentsOf(world.state)).toMatchObject([{ remedy: "rollback" }]);
    expect(world.living("/app").map(({ id }) => id)).toEqual([stable.id]);
  });

  test("deleting an app deletes the records of its exited instances", () => {
    const world = running({ runToCompletion: true });
    world.end("/app");
    world.run({ kind: "deleteApp", id: "/app", force: false });
    expect(world.state.exits.size).toBe(0);
  });
});

describe("runToCompletion", () => {
  const release = (world: ExitWorld, cmd: string, migrate: JsonObject = {}, web: JsonObject = {}): void => {
    const apps = [
      { id: "migrate", ...small, cmd, runToCompletion: true, ...migrate },
      { id: "web", ...small, cmd, dependencies: ["/shop/migrate"], ...web },
    ];
    world.group("/shop", { apps });
    world.settle();
  };
  const deployed = (): ExitWorld => {
    const world = new ExitWorld();
    release(world, "v1");
    world.end("/shop/migrate");
    return world;
  };

  test("dependent apps start only after the run completes, and neither a new leader nor a redeploy repeats the run", async () => {
    const world = new ExitWorld();
    release(world, "v1");
    await world.failOver();
    expect(world.runs("web")).toEqual([]);
    expect(waitsFor(world.state, "/shop/migrate", world).join()).toContain("waiting for the run to complete");
    world.end("/shop/migrate");
    await world.failOver();
    release(world, "v1");
    expect([world.runs("migrate"), world.runs("web"), world.deployments()]).toEqual([["v1"], ["v1"], 0]);
  });

  test.each([
    ["never", 1],
    ["on-failure", 3],
  ])(
    "with restartPolicy %s, %i failed runs cause a rollback that does not run the old release again",
    (restartPolicy, failures) => {
      const world = deployed();
      release(world, "v2", { restartPolicy });
      for (let count = 0; count < failures; count++) world.end("/shop/migrate", "TASK_FAILED", exitOne);
      expect(failedDeploymentsOf(world.state)).toMatchObject([
        {
          app: "/shop/migrate",
          remedy: "rollback",
          reason: expect.stringContaining(exitOne.message),
          instance: {},
        },
      ]);
      release(world, "v1");
      expect(world.runs("migrate")).toEqual(["v1", ...Array(failures).fill("v2")]);
      expect([world.runs("web"), world.deployments()]).toEqual([["v1"], 0]);
    },
  );

  test.each([
    ["never", 1],
    ["on-failure", 3],
  ])(
    "with restartPolicy %s, nothing runs after a failed first deployment until the app is deployed again",
    (restartPolicy, failures) => {
      const world = new ExitWorld();
      release(world, "v1", { restartPolicy });
      for (let count = 0; count < failures; count++) world.end("/shop/migrate", "TASK_FAILED", exitOne);
      expect([world.state.instances.size, world.deployments()]).toEqual([0, 0]);
      expect(waitsFor(world.state, "/shop/migrate", world)).toEqual([
        "it has not run to completion: deploy again",
      ]);
      release(world, "v1", { restartPolicy });
      expect(world.runs("web")).toEqual([]);
      world.end("/shop/migrate");
      expect([world.runs("web"), world.deployments()]).toEqual([["v1"], 0]);
    },
  );

  test("if the first two releases both fail, dependent apps never start and the first release is not run again", () => {
    const world = new ExitWorld();
    for (const cmd of ["v1", "v2"]) {
      release(world, cmd, { restartPolicy: "never" });
      world.end("/shop/migrate", "TASK_FAILED", exitOne);
    }
    expect([world.runs("migrate"), world.runs("web"), world.deployments()]).toEqual([["v1", "v2"], [], 0]);
  });

  test("rolling back to an earlier version does not run the app again, but a restart does", async () => {
    const world = deployed();
    const version = world.state.apps.get("/shop/migrate")?.version ?? "";
    release(world, "v2");
    world.end("/shop/migrate");
    await world.failOver();
    world.update("/shop/migrate", { version });
    world.settle();
    expect([world.runs("migrate"), world.deployments()]).toEqual([["v1", "v2"], 0]);
    world.run({ kind: "restartApp", id: "/shop/migrate", force: false });
    world.settle();
    expect(world.runs("migrate")).toEqual(["v1", "v2", "v1"]);
  });

  test("a dependent app's canary starts after the run completes, and the canary's failure does not repeat any run", () => {
    const world = deployed();
    release(world, "v2", {}, { upgradeStrategy: { canary: { instances: 1 } } });
    expect(world.runs("web")).toEqual(["v1"]);
    world.end("/shop/migrate");
    world.status(world.living("/shop/web")[1] as Instance, "TASK_FAILED", exitOne);
    world.settle();
    expect([world.runs("migrate"), world.runs("web")]).toEqual([
      ["v1", "v2"],
      ["v1", "v2"],
    ]);
    expect([world.state.apps.get("/shop/migrate")?.cmd, world.deployments()]).toEqual(["v1", 0]);
  });

  test.each<[string, (world: ExitWorld) => unknown]>([
    ["a forced release", (world) => world.update("/app", { cmd: "v2" }, { force: true })],
    [
      "a drain",
      (world) =>
        world.run({
          kind: "killTasks",
          ids: [world.first("/app").id],
          replace: true,
          scale: false,
          force: false,
          wipe: false,
        }),
    ],
  ])("after %s, the next run never starts before the last one has exited", (_, interrupt) => {
    const world = running({ runToCompletion: true });
    interrupt(world);
    for (let round = 0; round < 10; round++) {
      world.wait(60_000);
      world.offer({ s2: {} });
    }
    expect(world.instances("/app")).toMatchObject([{ goal: "stopped" }]);
    world.settle();
    world.end("/app");
    expect([world.runs("app").length, world.deployments()]).toEqual([2, 0]);
  });

  test("a run on an unreachable agent is repeated only once Mesos reports that its task is gone", () => {
    const world = running({ runToCompletion: true });
    world.end("/app", "TASK_UNREACHABLE");
    expect(world.runs("app")).toHaveLength(1);
    world.end("/app", "TASK_GONE_BY_OPERATOR");
    expect(world.runs("app")).toHaveLength(2);
  });

  test.each(seeds)(
    "random events never overlap two runs, repeat a completed run or start a dependent app early (seed %i)",
    async (seed) => {
      const [world, random] = [deployed(), seeded(seed)];
      const pick = <T>(...all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
      const completed = new Set<unknown>(["v1"]);
      const end = (id: string, state: TaskState): void => {
        const instance = world.living(id).at(-1);
        if (instance === undefined) return;
        if (state === "TASK_FINISHED") completed.add(world.runs("migrate").at(-1));
        world.status(instance, state, state === "TASK_FAILED" ? exitOne : {});
      };
      const web = {
        upgradeStrategy: { maxFailures: 1, ...pick({}, { canary: { instances: 1, holdSeconds: 5 } }) },
      };
      for (let step = 2; step < 40; step++) {
        const [id = ""] = world.state.deployments.keys();
        const launched = world.launches().length;
        await pick<() => unknown>(
          () => release(world, `v${step}`, { restartPolicy: pick("never", "on-failure") }, web),
          () => end("/shop/migrate", "TASK_FINISHED"),
          () => end(pick("/shop/migrate", "/shop/web"), pick("TASK_FAILED", "TASK_KILLED", "TASK_GONE")),
          () =>
            pick(true, false) && id !== "" && world.run({ kind: "revertDeployment", id, cancelOnly: false }),
          () => world.failOver(),
          () => world.settle(),
        )();
        expect(world.instances("/shop/migrate").length).toBeLessThan(2);
        for (const { name, command } of world.launches().slice(launched))
          expect(completed.has(command?.value), `${name} ${command?.value}`).toBe(name === "web.shop");
      }
      world.settle();
      end("/shop/migrate", "TASK_FINISHED");
      for (let round = 0; round < 3; round++) world.settle();
      expect([world.deployments(), world.living("/shop/web").length]).toEqual([0, 1]);
    },
  );

  test("a rollback restores a removed app without running it", () => {
    const world = deployed();
    world.group("/shop", {
      apps: [{ id: "web", ...small, cmd: "v2", restartPolicy: "never", healthChecks: [{ protocol: "TCP" }] }],
    });
    world.settle();
    world.status(world.living("/shop/web").at(-1) as Instance, "TASK_FAILED", exitOne);
    world.settle();
    expect([world.runs("migrate"), world.deployments()]).toEqual([["v1"], 0]);
    expect(world.state.exits.get("/shop/migrate")?.size).toBe(1);
  });

  test.each<JsonObject>([
    { runToCompletion: true, restartPolicy: "always" },
    { runToCompletion: true, instances: 2 },
    { runToCompletion: true, upgradeStrategy: { canary: { instances: 1 } } },
    {
      restartPolicy: "never",
      instances: 2,
      container: { volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 1 } }] },
    },
  ])("an app with the conflicting settings %j is rejected", (json) => {
    expect(statusOf(() => running(json))).toBe(422);
  });
});

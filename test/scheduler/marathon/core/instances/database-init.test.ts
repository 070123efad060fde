import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { waitsFor } from "../../../../../src/scheduler/marathon/core/wait-reasons/waits-for.ts";
import {
  databaseInitOf,
  declaresInitialized,
  halfMadeText,
  initializingLabels,
} from "../../../../../src/scheduler/mesos/protocol/database-init.ts";
import { ProjectWorld, service } from "../../support/project-world.ts";

const pgdata = { containerPath: "/var/lib/postgresql/data", groupVolume: { name: "data" } };
const upgradeStrategy = {
  minimumHealthCapacity: 0,
  maximumOverCapacity: 0,
  deadlineSeconds: 300,
  maxFailures: 3,
};
const onVolume = (name: string, image: string, more: JsonObject = {}) =>
  service(name, [], { container: { docker: { image }, volumes: [pgdata] }, upgradeStrategy, ...more });

async function initializing(more: JsonObject = {}) {
  const world = new ProjectWorld();
  await world.ask("PUT /v2/groups/shop", { apps: [onVolume("db", "postgres:17", more)] });
  world.offerAll();
  const [instance] = world.instances("/shop/db");
  world.status(instance, "TASK_RUNNING", { labels: initializingLabels(true) });
  return { world, instance };
}

test("only the server's task is watched, not a client or a backup service on its volume", async () => {
  const world = new ProjectWorld();
  await world.deploy([
    onVolume("db", "postgres:17"),
    onVolume("dump", "postgres:17", { args: ["pg_dump"] }),
    onVolume("backup", "tool"),
  ]);
  expect(
    Object.fromEntries(world.launches().map((task) => [task.name, databaseInitOf(task)?.paths])),
  ).toEqual({
    "db.shop": [pgdata.containerPath],
    "dump.shop": undefined,
    "backup.shop": undefined,
  });
});

test("the label that accepts a half-made directory reaches the agent", async () => {
  const { world } = await initializing({ labels: { PROVISION_DATABASE_INITIALIZED: "true" } });
  expect(world.launches().map(declaresInitialized)).toEqual([true]);
});

test("a deployment waits for an initialization beyond its deadline, also after a failover", async () => {
  const { world, instance } = await initializing();
  world.wait(3_600_000);
  await world.failOver();
  world.wait(3_600_000);
  expect(waitsFor(world.state, "/shop/db", world).join()).toContain("the database has been initializing");
  world.status(instance, "TASK_RUNNING", { labels: initializingLabels(false) });
  world.wait(5_000);
  expect([world.deployments(), world.state.failedDeployments.size, world.killed()]).toEqual([0, 0, []]);
});

test("a failing health check never kills an initializing database", async () => {
  const healthChecks = [{ protocol: "TCP", gracePeriodSeconds: 1, maxConsecutiveFailures: 1 }];
  const { world, instance } = await initializing({ healthChecks });
  world.wait(600_000);
  world.send({
    type: "health",
    result: { appId: "/shop/db", instanceId: instance.id, check: 0, alive: false },
  });
  expect(world.living("/shop/db")).toHaveLength(1);
});

test.each(["TASK_FAILED", "TASK_FINISHED", "TASK_KILLED"] as const)(
  "%s on a half-made database fails the deployment and stops the app",
  async (state) => {
    const { world, instance } = await initializing();
    world.status(instance, state, { message: `Container exited with status 3 (${halfMadeText})` });
    world.settle();
    expect([...world.state.failedDeployments.values()]).toMatchObject([
      {
        remedy: "suspend",
        reason: expect.stringMatching(
          /status 3.*run provision volume rm \/shop:data --allow-data-loss, and deploy again/,
        ),
      },
    ]);
    expect([world.state.apps.get("/shop/db")?.instances, world.launches().length]).toEqual([0, 1]);
  },
);

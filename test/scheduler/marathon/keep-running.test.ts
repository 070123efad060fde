/** An older backup comes back into a cluster that has lived on. The real ZooKeeper is in backup.integration.test.ts. */
import { expect, test } from "vitest";
import { keepRunning, stateIn } from "../../../src/scheduler/marathon/backup/keep-running.ts";
import type { Write } from "../../../src/scheduler/marathon/core/draft.ts";
import { rulesFor } from "../../../src/scheduler/marathon/core/readiness.ts";
import { operationsOf } from "../../../src/scheduler/marathon/storage/state-store.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { World } from "./support/world.ts";

async function storeOf(writes: readonly Write[]): Promise<MemoryStore> {
  const store = new MemoryStore();
  await store.commit(operationsOf(writes));
  return store;
}

function saved() {
  const world = new World();
  world.up({ id: "web", cmd: "old", instances: 2 }, { a1: {} });
  return { world, backup: [...world.writes], first: idsIn(world) };
}

const idsIn = (world: World) =>
  world
    .living("/web")
    .map(({ id }) => id)
    .sort();

function rollOut(world: World): void {
  for (let round = 0; round < 4; round++) {
    world.offer({ a1: {} });
    world.runAll("/web");
    world.killAll("/web");
    expect(world.living("/web").filter(({ condition }) => condition === "running").length).toBeGreaterThan(1);
  }
}

/** The next leader begins, and Mesos tells it of all that runs. */
async function restore(world: World, backup: readonly Write[], present = world.writes): Promise<void> {
  const tasks = [...world.state.instances.keys()].flatMap((id) => world.instances(id));
  const store = await storeOf(backup);
  await keepRunning(store, await stateIn(await storeOf(present)));
  world.state = { ...(await stateIn(store)), settings: world.state.settings };
  world.calls.length = 0;
  world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
  for (const task of tasks) world.status(task, "TASK_RUNNING");
}

test("instances of a later definition serve until those of the backup's do", async () => {
  const { world, backup } = saved();
  world.update("/web", { cmd: "new" });
  rollOut(world);
  const later = idsIn(world);
  await restore(world, backup);
  expect([idsIn(world), world.killed()]).toEqual([later, []]);
  expect(world.living("/web").map((one) => rulesFor(world.state, one)?.cmd)).toEqual(["new", "new"]);
  expect(world.state.versions.get("/web")?.at(-1)).toEqual(world.state.apps.get("/web"));
  rollOut(world);
  expect(world.killed().toSorted()).toEqual(later);
  expect(world.launches().map(({ command }) => command?.value)).toEqual(["old", "old"]);
});

test("instances that were only restarted stay, and those of an app that the backup lacks end", async () => {
  const { world, backup } = saved();
  const app = world.state.apps.get("/web");
  world.run({ kind: "restartApp", id: "/web", force: false });
  rollOut(world);
  world.up({ id: "other", cmd: "x" }, { a1: {} });
  const [later, others] = [idsIn(world), world.instances("/other").map(({ id }) => id)];
  await restore(world, backup);
  rollOut(world);
  expect([idsIn(world), world.killed(), world.launches()]).toEqual([later, others, []]);
  expect(world.state.apps.get("/web")).toEqual(app);
});

test("where ZooKeeper went back to before the backup, the backup's instances are those that run", async () => {
  const { world, backup: snapshot } = saved();
  world.run({ kind: "restartApp", id: "/web", force: false });
  rollOut(world);
  const later = idsIn(world);
  await restore(world, [...world.writes], snapshot);
  expect([idsIn(world), world.killed()]).toEqual([later, []]);
});

test("after a loss the backup's instances count, also where a new framework has the app again", async () => {
  const anew = new World();
  anew.send({ type: "subscribed", frameworkId: "another", master: "m:5050" });
  anew.up({ id: "web", cmd: "old", instances: 3 }, { a1: {} });
  for (const present of [[], anew.writes]) {
    const { world, backup, first } = saved();
    await restore(world, backup, present);
    expect([idsIn(world), world.killed()]).toEqual([first, []]);
  }
});

import { expect, test } from "vitest";
import { Placement } from "../../../../../src/scheduler/marathon/core/placement/constraints.ts";
import { planEvictions } from "../../../../../src/scheduler/marathon/core/previews/evict-previews.ts";
import { volumeSetsOf } from "../../../../../src/scheduler/marathon/core/volumes/volume-sets.ts";
import { noAmounts } from "../../../../../src/scheduler/marathon/model/reservation.ts";
import { schedulesOf } from "../../../../../src/scheduler/marathon/volumes/backup-policy.ts";
import { ProjectWorld, service, volume } from "../../support/project-world.ts";

const id = "/previews/shop/pr-1";
const labels = { PROVISION_COMPOSE_SERVICE: "x", PROVISION_PREVIEW: id };
const db = service("db", [volume("data")], { labels });
const data = { from: "/shop", preparer: "first" };

class PreviewWorld extends ProjectWorld {
  claim(more = {}) {
    const claim = {
      salt: "salt",
      isNew: true,
      lifetimeSeconds: 600,
      hasPassword: true,
      dryRun: false,
      ...more,
    };
    this.run({ kind: "claimPreview", id, claim });
  }

  advance(stage, more = {}) {
    this.run({ kind: "advancePreview", id, progress: { preparer: "first", stage, ...more } });
  }

  put(apps, group = id) {
    this.group(group, { apps });
    this.settle(8);
  }

  remove(onlyIfDue = false) {
    this.run({ kind: "removePreview", id, onlyIfDue });
    this.settle();
    this.run({ kind: "forgetPreview", id });
  }
}

test("a group with a user's apps or volumes cannot become a preview, and is not removed as one", () => {
  const world = new PreviewWorld();
  world.put([service("db", [volume("data")])]);
  expect(() => world.claim()).toThrow("has apps or groups and is not a preview");
  world.remove();
  expect(world.living(`${id}/db`)).toHaveLength(1);
  world.run({ kind: "deleteGroup", id, force: true });
  world.settle();
  expect(() => world.claim()).toThrow("has volumes and is not a preview");
  expect(world.volumes).toHaveLength(1);
});

test("a preview takes only its own apps, and no other app has its label", () => {
  const world = new PreviewWorld();
  expect(() => world.put([db])).toThrow("is in no preview");
  world.claim();
  expect(() => world.put([service("db")])).toThrow(`${id} is a preview`);
  expect(() => world.create({ id: `${id}/deep/app`, cmd: "x" })).toThrow(`${id} is a preview`);
  expect(() => world.put([db], "/shop")).toThrow("is in no preview");
});

test("services start only on prepared data, also under a new leader, and a later deploy takes over", async () => {
  const world = new PreviewWorld();
  world.claim({ data });
  await world.failOver();
  expect(() => world.put([db])).toThrow("has not been cleaned");
  expect(() => world.advance("ready")).toThrow("cannot go from the stage restoring");
  world.advance("cleaning", { cleaners: [`${id}/db`] });
  world.put([db]);
  expect(() => world.put([db, { ...db, id: "worker" }])).toThrow("worker cannot start");
  expect(() => world.put([{ ...db, labels: { ...labels, HAPROXY_0_VHOST: "a.test" } }])).toThrow(
    "db cannot start",
  );
  const [set] = volumeSetsOf(world.state);
  const restore = {
    kind: "replaceVolumes",
    id: set.owner,
    set,
    next: [],
    abandonsTasks: true,
    isRestore: true,
  };
  expect(() => world.run(restore)).toThrow("would skip its cleaning command");
  world.claim({ isNew: false, data: { ...data, preparer: "second" } });
  expect(() => world.advance("ready")).toThrow("a later deploy has taken over");
  for (const stage of ["cleaning", "ready"]) world.advance(stage, { preparer: "second" });
  world.put([db, { ...db, id: "worker" }]);
  expect(() => world.claim({ isNew: false, data })).toThrow("during this deploy");
  expect(schedulesOf(volumeSetsOf(world.state)[0], "backup", { volumeSchedule: "0 3 * * *" })).toEqual([]);
});

test("expiry spares a renewed preview, and destroys only its volumes, once their agent is back", async () => {
  const world = new PreviewWorld();
  for (const group of ["/shop", `${id}0`]) world.put([service("db", [volume("data")])], group);
  const others = world.volumes;
  world.claim();
  world.put([db]);
  world.wait(500_000);
  world.claim({ isNew: false });
  world.wait(500_000);
  world.remove(true);
  const [instance] = world.living(`${id}/db`);
  world.only("none");
  world.exit(instance, "TASK_UNREACHABLE");
  world.wait(100_000);
  world.remove(true);
  await world.failOver();
  expect(
    [...world.state.projects.keys(), ...world.state.versions.keys()].filter((key) =>
      `${key}/`.startsWith(`${id}/`),
    ),
  ).toEqual([]);
  expect(world.volumes).toHaveLength(3);
  for (const agent of world.agents) agent.isOffering = true;
  world.settle();
  expect(world.volumes).toEqual(others);
});

test("another app gets an offer before a preview that has waited longer", () => {
  const world = new PreviewWorld();
  world.only("a1");
  world.claim();
  world.group(id, { apps: [service("web", [], { labels, cpus: 3 })] });
  world.group("/shop", { apps: [service("web", [], { cpus: 3 })] });
  world.settle();
  expect([world.living("/shop/web").length, world.living(`${id}/web`).length]).toEqual([1, 0]);
});

test("only as many instances are evicted as make a task fit, and previews stay off the agent for a while", () => {
  const world = new PreviewWorld();
  world.only("a1");
  world.claim();
  world.put([service("small", [], { labels, cpus: 1 }), service("large", [], { labels, cpus: 2 })]);
  const [{ host, free }] = world.agents;
  const victims = (cpus, constraints = []) => {
    const task = {
      id: "/shop/web",
      need: { ...noAmounts, cpus },
      placement: new Placement({ constraints, placed: [], agents: [] }),
    };
    return planEvictions(world.state, [task], [{ id: "a1", host, attributes: {}, free }]).flatMap(
      (one) => one.victims,
    );
  };
  const names = (cpus) => victims(cpus).map(({ appId }) => appId.slice(id.length + 1));
  expect([1, 3, 4, 5].map(names)).toEqual([[], ["large"], ["large", "small"], []]);
  expect(victims(3, [{ field: "hostname", operator: "IS", value: "other" }])).toEqual([]);
  world.run({ kind: "evictPreviews", id: "/", agentId: "a1", ids: victims(3).map((one) => one.id) });
  world.settle();
  expect(world.living(`${id}/large`)).toEqual([]);
  world.wait(30_000);
  world.settle();
  expect(world.living(`${id}/large`)).toHaveLength(1);
});

import { describe, expect, test } from "vitest";
import { formatApp } from "../../../../../src/cluster/operations/apps/app-text.ts";
import { readShownApp } from "../../../../../src/scheduler/app-response.ts";
import { releasesOf } from "../../../../../src/scheduler/marathon/core/projects/releases.ts";
import {
  appProblems,
  appStatusOf,
} from "../../../../../src/scheduler/marathon/monitoring/problems/app-problems.ts";
import { requiredFormat } from "../../../../../src/scheduler/marathon/storage/required-format.ts";
import { ProjectWorld, service } from "../../support/project-world.ts";

const id = "/shop/web";
const autoscale = { min: 2, max: 10, cpus: 0.5, shrinkAfterSeconds: 30 };
const web = (more = {}) => service("web", [], { autoscale, upgradeStrategy: {}, ...more });

class ScaledWorld extends ProjectWorld {
  load(total: number, seconds = 15): void {
    for (let second = 0; second < seconds; second += 5) {
      this.wait(3_000);
      this.send({ type: "load", loads: new Map([[id, { cpus: { total } }]]) });
      // A round of offers takes the other two seconds.
      this.settle(1);
    }
  }

  get count(): number[] {
    return [this.state.apps.get(id).instances, this.living(id).length];
  }

  get problems() {
    return appProblems(this.state, [appStatusOf(this.state, this.state.apps.get(id))], this);
  }

  async shown(): Promise<string> {
    const { body } = await this.ask(`GET /v2/apps${id}`);
    return formatApp(readShownApp(body.app), { queue: [], colour: false, now: this.date });
  }
}

/** Returns a project whose service has grown from two to six instances. */
async function grown(more = {}): Promise<ScaledWorld> {
  const world = new ScaledWorld();
  await world.deploy([web(more)]);
  expect(world.count).toEqual([2, 2]);
  world.load(3);
  expect(world.count).toEqual([6, 6]);
  return world;
}

test("scaling adds no version, release or deployment, and app show gives each reason", async () => {
  const world = await grown();
  const events = world.events.length;
  for (let cycle = 0; cycle < 40; cycle += 1) {
    world.load(1, 90);
    world.load(3);
  }
  expect([world.state.versions.get(id).length, releasesOf(world.state, "/shop").length]).toEqual([1, 1]);
  expect(world.events.slice(events).filter(({ eventType }) => eventType.startsWith("deployment"))).toEqual(
    [],
  );
  expect(world.state.scalings.get(id)).toHaveLength(20);
  const shown = await world.shown();
  expect(shown).toContain("autoscale: 2 to 10 instances; 3 CPUs in use, with a target of 0.5 per instance");
  expect(shown).toMatch(/autoscaled .* ago from 5 to 6: 3 CPUs in use/);
  expect(shown).toMatch(/autoscaled .* ago from \d to 2: for 30 s, at most 1 CPUs in use/);
});

test("a new leader has the count and the decisions, and measures again before it shrinks", async () => {
  const world = await grown();
  world.load(1, 25);
  const decisions = world.state.scalings.get(id);
  await world.failOver();
  expect(world.state.scalings.get(id)).toEqual(decisions);
  world.load(1, 40);
  expect(world.count).toEqual([6, 6]);
  world.load(1, 5);
  expect(world.count).toEqual([2, 2]);
});

test("only an app that autoscales needs format 6, and its decisions go with the setting", async () => {
  const formatOf = (app) => requiredFormat(new ScaledWorld().create({ id, cmd: "serve", ...app }).writes);
  expect([formatOf({}), formatOf({ autoscale })]).toEqual([1, 6]);
  const world = await grown();
  await world.deploy([web({ autoscale: undefined })]);
  await world.failOver();
  expect([world.count, world.state.scalings.size]).toEqual([[1, 1], 0]);
});

describe("a deploy", () => {
  test("without a change reports none, and records no release", async () => {
    const world = await grown();
    const plan = await world.ask("PUT /v2/groups/shop?dryRun=true&project=shop", { apps: [web()] });
    expect(JSON.stringify(plan.body)).toContain("/shop/web: unchanged");
    await world.deploy([web()]);
    expect(world.count).toEqual([6, 6]);
    expect([world.state.versions.get(id).length, releasesOf(world.state, "/shop").length]).toEqual([1, 1]);
  });

  test("and a rollback keep the current count", async () => {
    const world = await grown();
    await world.deploy([web({ env: { A: "2" } })]);
    expect(world.count).toEqual([6, 6]);
    world.load(4);
    world.run({ kind: "restoreRelease", id: "/shop", force: false, dryRun: false });
    world.settle(8);
    expect([world.count, world.state.apps.get(id).env]).toEqual([[8, 8], {}]);
    world.update(id, { version: world.state.versions.get(id)[0].version });
    expect(world.count).toEqual([8, 8]);
  });

  test("moves the count into a new range without a restart", async () => {
    const world = await grown();
    const before = world.living(id).map((one) => one.id);
    await world.deploy([web({ autoscale: { ...autoscale, max: 4 } })]);
    expect(world.count).toEqual([4, 4]);
    expect(before).toEqual(expect.arrayContaining(world.living(id).map((one) => one.id)));
  });

  test("is not locked out by instances that wait for room", async () => {
    const world = await grown();
    world.only("none");
    world.load(5);
    expect(world.count).toEqual([10, 6]);
    expect((await world.ask("PUT /v2/groups/shop", { apps: [web({ env: { A: "2" } })] })).status).toBe(200);
  });

  test("does not wait for instances that have no room, and the load asks for them again", async () => {
    const world = await grown();
    world.only("none");
    world.load(5);
    const before = world.living(id).map((one) => one.id);
    await world.ask("PUT /v2/groups/shop?dryRun=true&project=shop", { apps: [web()] });
    expect(world.count).toEqual([10, 6]);
    await world.deploy([web()]);
    expect([world.count, world.state.deployments.size]).toEqual([[6, 6], 0]);
    expect(world.living(id).map((one) => one.id)).toEqual(before);
    expect(releasesOf(world.state, "/shop")).toHaveLength(1);
    world.load(5);
    expect(world.count).toEqual([10, 6]);
    await world.ask(`POST /v2/apps${id}/restart`, {});
    expect(world.count).toEqual([6, 6]);
    world.run({ kind: "revertDeployment", id: world.state.deploying.get(id) });
    world.settle();
    expect([world.count, world.state.deployments.size]).toEqual([[6, 6], 0]);
  });

  test("holds the count until its canary is promoted", async () => {
    const upgradeStrategy = { canary: { instances: 1 } };
    const world = await grown();
    await world.deploy([web({ upgradeStrategy, env: { A: "2" } })]);
    world.load(5, 60);
    expect(world.count).toEqual([6, 7]);
    expect(await world.shown()).toContain("holding: a deployment or canary is in progress");
    world.run({ kind: "promoteDeployment", id: world.state.deploying.get(id) });
    world.load(5, 60);
    expect(world.count).toEqual([10, 10]);
  });

  test("that was canceled halfway holds the count", async () => {
    const world = await grown();
    world.update(id, { env: { A: "2" } });
    world.run({ kind: "revertDeployment", id: world.state.deploying.get(id), cancelOnly: true });
    world.load(5, 60);
    expect(world.count).toEqual([6, 6]);
    expect(await world.shown()).toContain("holding: the last deployment did not finish");
  });
});

describe("scaling by hand", () => {
  test("within the range lasts until the load says otherwise", async () => {
    const world = await grown();
    const { reply } = world.update(id, { instances: 9 });
    expect(reply).toMatchObject({
      result: { warnings: [expect.stringContaining("follows the load again")] },
    });
    world.settle();
    world.load(3, 40);
    expect(world.count).toEqual([9, 9]);
    world.load(3, 5);
    expect(world.count).toEqual([6, 6]);
  });

  test.each([1, 11])("to %d, outside the range, is refused", async (instances) => {
    const world = await grown();
    const { status, body } = await world.ask(`PUT /v2/apps${id}`, { instances });
    expect([status, world.count]).toEqual([422, [6, 6]]);
    expect(JSON.stringify(body)).toContain("autoscales from 2 to 10 instances: change min or max");
  });

  test("to 0 stops the app until it is started or deployed", async () => {
    const world = await grown();
    world.update(id, { instances: 0 });
    world.load(3, 60);
    expect(world.count).toEqual([0, 0]);
    expect(await world.shown()).toContain("holding: the app is stopped");
    await world.deploy([web()]);
    expect(world.count).toEqual([2, 2]);
  });
});

test("an app file's count is only the first one, with a warning, and {} turns autoscaling off", async () => {
  const world = await grown({ labels: {} });
  const { reply } = world.update(id, web({ labels: {}, instances: 3 }), { partial: false });
  expect(reply).toMatchObject({ result: { warnings: [expect.stringContaining("runs 6 instead of 3")] } });
  const { body } = await world.ask(`GET /v2/apps${id}`);
  const { version: _version, ...echoed } = body.app;
  expect(world.update(id, echoed).writes.filter(({ kind }) => kind === "version")).toEqual([]);
  world.update(id, { autoscale: {} });
  world.load(5, 60);
  expect(world.count).toEqual([6, 6]);
});

describe("the problem behind the alert", () => {
  test("names the maximum that the load needs", async () => {
    const world = await grown();
    expect(world.problems).toEqual([]);
    world.load(7, 30);
    const what = "/shop/web is at its maximum of 10 instances, but its load needs 14";
    const fix = "provision app show /shop/web  # raise x-provision.autoscale.max to 14 or more, and deploy";
    expect(world.problems).toMatchObject([{ kind: "autoscale-limit", what, fix }]);
    expect(await world.shown()).toContain(what);
  });

  test("names the capacity that is missing, and ends when the load falls", async () => {
    const world = await grown();
    world.only("none");
    world.load(7, 30);
    const what = "the cluster has no room for 4 of the 10 instances that /shop/web needs";
    const fix = expect.stringContaining("add 0.4 CPUs and 40 MiB");
    expect(world.problems).toMatchObject([{ kind: "autoscale-limit", what, fix }]);
    world.load(3, 90);
    expect([world.problems, world.count]).toEqual([[], [6, 6]]);
  });

  test("is a degraded app below the minimum", async () => {
    const world = await grown();
    world.only("none");
    for (const one of world.living(id).slice(1)) world.exit(one);
    world.load(3, 30);
    expect(world.problems).toMatchObject([{ kind: "app-degraded" }]);
  });
});

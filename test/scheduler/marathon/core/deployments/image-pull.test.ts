import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { taskJson, taskWithImage } from "../../../../../src/scheduler/marathon/api/task-json.ts";
import { pendingPreDeploys } from "../../../../../src/scheduler/marathon/core/deployments/pre-deploy.ts";
import { imageLabels } from "../../../../../src/scheduler/mesos/protocol/task-image.ts";
import { apiOf } from "../../support/call-routes.ts";
import { VolumeWorld } from "../../support/volume-world.ts";

const docker = { image: "web:1" };
const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 16 } }];

function running(more: JsonObject = {}): VolumeWorld {
  const world = new VolumeWorld();
  world.create({ id: "web", container: { docker }, ...more });
  for (const { key } of pendingPreDeploys(world.state))
    world.send({ type: "preDeployResult", key, ok: true, message: "" });
  world.settle(6);
  world.calls.length = 0;
  return world;
}

const pull = (world: VolumeWorld) => apiOf(world).ask("POST /v2/apps/web/pull");
const pulls = (world: VolumeWorld): unknown[] =>
  world.launches().map(({ container }) => container?.docker?.force_pull_image);

test("a restart requested through /pull force-pulls the image for each of its launches, but not for later launches", async () => {
  const world = running({ instances: 3, upgradeStrategy: { maximumOverCapacity: 0.1 } });
  expect((await pull(world)).status).toBe(200);
  await world.failOver();
  world.settle(20);
  expect([pulls(world), world.deployments()]).toEqual([[true, true, true], 0]);
  world.update("/web", { instances: 4 });
  world.settle(6);
  expect(pulls(world)).toEqual([true, true, true, false]);
});

test.each(["rollback", "hold", "suspend"])(
  "a failed pull never stops the old instance (onFailure: %s)",
  async (onFailure) => {
    const world = running({ upgradeStrategy: { onFailure } });
    const old = world.living("/web").map(({ id }) => id);
    await pull(world);
    world.offerAll();
    for (const one of world.living("/web")) if (!old.includes(one.id)) world.exit(one, "TASK_FAILED");
    world.settle(6);
    expect(world.events.filter(({ eventType }) => eventType === "deployment_failed")).toHaveLength(1);
    expect([world.living("/web").map(({ id }) => id), world.deployments()]).toEqual([old, 0]);
  },
);

test.each(["rollback", "hold"])(
  "after a failed pull, an app that stops before it restarts is relaunched without pulling (onFailure: %s)",
  async (onFailure) => {
    const world = running({ container: { docker, volumes }, upgradeStrategy: { onFailure } });
    await pull(world);
    for (const one of world.instances("/web")) world.exit(one);
    world.offerAll();
    for (const one of world.instances("/web")) world.exit(one, "TASK_FAILED");
    world.settle(6);
    expect(pulls(world)).toEqual([true, false]);
    expect(world.living("/web")).toMatchObject([{ condition: "running" }]);
  },
);

test("after a request to /pull, the pre-deploy job pulls the image and runs before any new instance", async () => {
  const world = running({ preDeploy: { cmd: "migrate" } });
  await pull(world);
  world.settle();
  expect(pendingPreDeploys(world.state)).toMatchObject([
    { app: { container: { docker: { forcePullImage: true } } } },
  ]);
  expect(pulls(world)).toEqual([]);
});

test("the pulled build starts as a canary, and a failed canary is removed", async () => {
  const world = running({ instances: 3, upgradeStrategy: { canary: { instances: 2 } } });
  const old = world.living("/web").map(({ id }) => id);
  await pull(world);
  world.settle(10);
  expect([pulls(world), world.killed()]).toEqual([[true, true], []]);
  world.exit(world.living("/web").find(({ id }) => !old.includes(id)) ?? expect.fail(), "TASK_FAILED");
  world.settle(10);
  expect([world.living("/web").map(({ id }) => id), world.deployments()]).toEqual([old, 0]);
});

test.each([
  [{ id: "web", cmd: "serve" }, "has no image"],
  [{ id: "web", container: { docker }, instances: 0 }, "is stopped"],
])("a request to pull the image of the app %j is rejected", async (app, reason) => {
  const world = new VolumeWorld();
  world.create(app);
  const { status, body } = await pull(world);
  expect([status, JSON.stringify(body)]).toEqual([422, expect.stringContaining(reason)]);
});

test("a new leader learns each instance's image digest from reconciliation", async () => {
  const world = running();
  await world.failOver();
  const image = { id: `sha256:${"a".repeat(64)}`, digest: `sha256:${"b".repeat(64)}` };
  for (const one of world.living("/web"))
    world.status(one, "TASK_RUNNING", { reason: "REASON_RECONCILIATION", labels: imageLabels(image) });
  const [one] = world.living("/web");
  expect(taskWithImage(world.state, one)).toMatchObject({ image });
  // Strict clients reject unknown fields.
  expect(taskJson(world.state, one)).not.toHaveProperty("image");
});

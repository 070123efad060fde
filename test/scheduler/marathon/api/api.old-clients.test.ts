/** Older clients reject a response that has a field they do not know, or lacks one they expect. */
import { expect, test } from "vitest";
import { appInfo } from "../../../../src/scheduler/marathon/api/app-info.ts";
import { soleLeadership } from "../../../../src/scheduler/marathon/leadership.ts";
import { runMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { World } from "../support/world.ts";

test("with --omit_default_roles, responses have exactly the fields that Marathon 1.6 clients know", async () => {
  const marathon = await runMarathon({
    bindIp: "127.0.0.1",
    port: 0,
    hostname: "127.0.0.1",
    detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
    leadership: soleLeadership,
    store: new MemoryStore(),
    settings: { omitsDefaultRoles: true },
    framework: { user: "nobody", name: "marathon" },
    log: () => undefined,
    info: {
      marathonConfig: { checkpoint: true, drain_time: 2_000, zk: "zk://z/m" },
      zookeeperConfig: {},
      httpConfig: {},
      acceptsCallbacks: true,
    },
  });
  const get = async (path: string): Promise<Record<string, unknown>> =>
    (await (await fetch(`${marathon.url}${path}`)).json()) as Record<string, unknown>;
  const body = JSON.stringify({ id: "/shop", apps: [{ id: "web", cmd: "x" }] });
  await fetch(`${marathon.url}/v2/groups`, { method: "POST", body });
  const known = ["id", "apps", "pods", "groups", "dependencies", "version"];
  expect(Object.keys(await get("/v2/groups/shop"))).toEqual(known);
  const { queue } = await get("/v2/queue");
  expect(queue).toEqual([
    {
      app: expect.objectContaining({ id: "/shop/web" }),
      count: 1,
      delay: { timeLeftSeconds: 0, overdue: true },
      since: expect.any(String),
      processedOffersSummary: expect.anything(),
    },
  ]);
  const deployments = (await get("/v2/deployments")) as unknown as readonly object[];
  expect(deployments.map((one) => Object.keys(one).join())).toEqual([
    "id,version,affectedApps,affectedPods,steps,currentActions,currentStep,totalSteps",
  ]);
  const { app } = await get("/v2/apps/shop/web");
  expect(app).toMatchObject({ upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 } });
  expect(Object.keys((app as { upgradeStrategy: object }).upgradeStrategy)).toHaveLength(2);
  expect(await get("/v2/info")).toMatchObject({
    marathon_config: { mesos_leader_ui_url: null, checkpoint: true },
  });
  expect(Object.keys((await get("/v2/info"))["marathon_config"] as object)).toHaveLength(2);
  expect(await get("/config")).toMatchObject({ drain_time: 2_000 });
  await marathon.stop();
});

test("a deployment_info event includes the root group from before and after the deployment", () => {
  const world = new World();
  world.create({ id: "www", cmd: "serve" });
  const [info] = world.events.filter(({ eventType }) => eventType === "deployment_info");
  expect(info).toMatchObject({ plan: { original: { id: "/" }, target: { id: "/" } } });
});

test("taskStats has counts and lifetimes for each category of instances, and omits empty categories", () => {
  const world = new World();
  const app = { id: "/www", cmd: "serve", instances: 2, healthChecks: [{ protocol: "TCP" }] };
  world.create(app);
  world.offer({ a1: {} });
  world.runAll("/www");
  const [one] = world.living("/www");
  const definition = world.state.apps.get("/www");
  if (one === undefined || definition === undefined) throw new Error("nothing runs");
  const result = { appId: "/www", instanceId: one.id, check: 0, alive: true };
  world.send({ type: "health", result });
  const view = { embeds: new Set(["taskStats"] as const), now: one.stagedAt + 20_000 };
  const { taskStats } = appInfo(world.state, definition, view) as { taskStats: unknown };
  const counts = { staged: 0, running: 2, healthy: 1, unhealthy: 0 };
  const both = { stats: { counts, lifeTime: { averageSeconds: 20, medianSeconds: 20 } } };
  const kinds = { startedAfterLastScaling: both, withLatestConfig: both, totalSummary: both };
  expect(taskStats).toEqual(kinds);
});

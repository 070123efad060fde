import { expect, test } from "vitest";
import { marathonSchemas } from "../../../../src/cluster/client/marathon-client.ts";
import { planLocally } from "../../../../src/cluster/operations/apps/local-diff.ts";

/** An app as upstream Marathon returns it, with all the fields that it adds. */
const upstreamApp = (id: string, port: number) => ({
  id,
  cmd: "serve",
  cpus: 1,
  mem: 128,
  disk: 0,
  instances: 2,
  version: "2026-01-01T00:00:00.000Z",
  versionInfo: { lastScalingAt: "2026-01-01T00:00:00.000Z", lastConfigChangeAt: "2026-01-01T00:00:00.000Z" },
  portDefinitions: [{ port, protocol: "tcp", name: "default", labels: {} }],
  ports: [port],
  requirePorts: false,
  backoffSeconds: 1,
  backoffFactor: 1.15,
  maxLaunchDelaySeconds: 300,
  killSelection: "YOUNGEST_FIRST",
  unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
  upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
  tasksStaged: 0,
  tasksRunning: 2,
  tasksHealthy: 0,
  tasksUnhealthy: 0,
  deployments: [],
});
const { apps } = marathonSchemas.apps.parse({
  apps: ["/shop/same", "/shop/web", "/shop/old", "/other"].map((id, index) =>
    upstreamApp(id, 10_000 + index),
  ),
});
const definition = (id: string, json = {}) => ({
  id,
  json: { id, cmd: "serve", cpus: 1, instances: 2, ...json },
});

test("definitions are compared with upstream Marathon's apps, and a group's unlisted apps are deleted", () => {
  const all = [
    definition("/shop/same"),
    definition("/shop/web", { labels: { a: "b" } }),
    definition("/shop/new"),
  ];
  expect(planLocally(all, apps, "/shop").map(({ app, effect }) => `${app}: ${effect}`)).toEqual([
    "/shop/old: deleted, 2 instances will stop",
    "/shop/same: unchanged",
    "/shop/web: 2 instances will restart",
    "/shop/new: new, 2 instances will start",
  ]);
  expect(planLocally(all, apps).map(({ app }) => app)).not.toContain("/shop/old");
});

test("changed fields are listed with their old and new values", () => {
  const [plan] = planLocally([definition("/other", { instances: 3, cmd: "better" })], apps);
  expect(plan?.effect).toBe("2 → 3 instances, 2 instances will restart because of cmd");
  expect(plan?.values).toEqual([
    { field: "cmd", before: "serve", after: "better" },
    { field: "instances", before: 2, after: 3 },
  ]);
});

test("a relative dependency is resolved as in Marathon, alone and in a group", () => {
  const needs = (group?: string) =>
    planLocally([definition("/shop/web", { dependencies: ["../db", "cache"] })], apps, group).at(-1)
      ?.values[0]?.after;
  expect([needs(), needs("/shop")]).toEqual([
    ["/shop/db", "/cache"],
    ["/db", "/shop/cache"],
  ]);
});

test("a group deploy deletes nested apps at any depth, but not apps with a similar id prefix", () => {
  const now = marathonSchemas.apps.parse({
    apps: ["/shop/a/b", "/shopping/a", "/a/shop/b"].map((id, n) => upstreamApp(id, 10_000 + n)),
  }).apps;
  expect(planLocally([], now, "/shop").map(({ app }) => app)).toEqual(["/shop/a/b"]);
});

test("scaling an app restarts no instances", () => {
  expect(planLocally([definition("/other", { instances: 3 })], apps)).toEqual([
    { app: "/other", effect: "2 → 3 instances", values: [{ field: "instances", before: 2, after: 3 }] },
  ]);
});

test("a plan counts an instance as restarting only if it exists both before and after the change", () => {
  const effect = (before: number, instances: number) =>
    planLocally(
      [definition("/other", { instances, cmd: "better" })],
      apps.map((app) => ({ ...app, instances: before })),
    )[0]?.effect;
  expect([effect(0, 0), effect(0, 2), effect(2, 0), effect(2, 1)]).toEqual([
    "updated without a restart: cmd",
    "0 → 2 instances, updated without a restart: cmd",
    "2 → 0 instances, updated without a restart: cmd",
    "2 → 1 instance, 1 instance will restart because of cmd",
  ]);
});

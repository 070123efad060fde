import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { planHaproxy } from "../../../../../src/scheduler/haproxy-bridge/config/plan-haproxy.ts";
import { readServedApps } from "../../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { routingInfo } from "../../../../../src/scheduler/marathon/api/routing-info.ts";
import { changedValues } from "../../../../../src/scheduler/marathon/core/changes/changed-values.ts";
import { planJson } from "../../../../../src/scheduler/marathon/core/changes/plan-text.ts";
import { healthOf } from "../../../../../src/scheduler/marathon/core/instances/readiness.ts";
import { waitsFor } from "../../../../../src/scheduler/marathon/core/wait-reasons/waits-for.ts";
import { parseGroupUpdate } from "../../../../../src/scheduler/marathon/model/group.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import { parseAppUpdate } from "../../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { World } from "../../support/world.ts";

const app = { id: "www", cmd: "serve", cpus: 0.1, mem: 32, instances: 2 };
const http = (path: string, more: JsonObject = {}): JsonObject => ({
  healthChecks: [{ protocol: "HTTP", path, gracePeriodSeconds: 0, maxConsecutiveFailures: 2, ...more }],
});

const ids = (world: World): readonly string[] => world.living("/www").map(({ id }) => id);

function sendHealthResult(world: World, { id }: Instance, alive: boolean, version?: string): void {
  const result = {
    appId: "/www",
    instanceId: id,
    check: 0,
    alive,
    version,
  };
  world.send({ type: "health", result });
}

function running(more: JsonObject = {}): World {
  const world = new World();
  world.create({ ...app, ...more });
  world.offer({ a1: {} });
  world.runAll("/www");
  if (more["healthChecks"] !== undefined)
    for (const one of world.living("/www")) sendHealthResult(world, one, true);
  expect(world.deployments()).toBe(0);
  return world;
}

function servedOf({ state }: World) {
  const apps = [routingInfo(state, state.apps.get("/www") ?? expect.fail())];
  return readServedApps(JSON.parse(JSON.stringify({ apps }))) ?? [];
}

/** `before` lists the claims in the previous haproxy.cfg. */
const backendOf = (world: World, before: readonly string[] = []) =>
  planHaproxy(servedOf(world), { frontPort: 80, before: new Set(before) }).view.backends[0];

test.each([
  ["admin http", [1, 0]],
  ["metrics http admin", [undefined, 0, 1]],
  ["web admin more", [0, 1, undefined]],
  ["admin", [1]],
])(
  "during a release, proxies reach an old instance's ports by name, even if the new version reorders them (new names: %s, old indexes: %j)",
  (names, places) => {
    const ports = (all: string) => ({ portDefinitions: all.split(" ").map((name) => ({ port: 0, name })) });
    const world = running(ports("http admin"));
    const { hostPorts } = world.living("/www")[0] ?? expect.fail();
    world.update("/www", { ...ports(names), upgradeStrategy: { maximumOverCapacity: 0.5 } });
    // Nothing changes until a new instance serves.
    expect(servedOf(world)[0]?.instances[0]?.ports).toEqual(hostPorts);
    expect(servedOf(world)[0]?.ports).toHaveLength(2);
    world.offer({ a2: {} });
    world.runAll("/www");
    expect(servedOf(world)[0]?.instances[0]?.ports).toEqual(places.map((at) => hostPorts[at ?? -1]));
  },
);

test.each([
  [{ HAPROXY_1_VHOST: "a" }, { HAPROXY_0_VHOST: "a" }],
  [
    { HAPROXY_1_VHOST: "a", HAPROXY_1_STICKY: "true" },
    { HAPROXY_1_VHOST: "a", HAPROXY_1_STICKY: "true" },
  ],
])(
  "until a release with different ports serves, proxies keep the old labels unless HAProxy settings change (new labels: %j, proxies get: %j)",
  (labels, holding) => {
    const world = running({ labels: { HAPROXY_0_VHOST: "a" } });
    world.update("/www", {
      portDefinitions: [
        { port: 0, name: "m" },
        { port: 0, name: "http" },
      ],
      labels,
    });
    expect(servedOf(world)[0]?.labels).toEqual(holding);
  },
);

test.each(["to deploy first", "it is stopped"])(
  "an app that is being scaled to zero keeps its host name until its dependency serves, even if the deployment is canceled (case: %s)",
  (end) => {
    const world = running({ labels: { HAPROXY_0_VHOST: "a" } });
    const green = { id: "green", cmd: "serve", cpus: 0.1, mem: 32 };
    const { cmd, cpus, mem } = world.state.apps.get("/www") ?? expect.fail();
    const updates = [
      green,
      { id: "www", cmd, cpus, mem, instances: 0, labels: {}, dependencies: ["/green"] },
    ].map((json) => ({ id: `/${json.id}`, update: parseAppUpdate(json as JsonObject, []) }));
    world.run({ kind: "updateApps", updates, partial: true, create: true, force: false, restart: false });
    expect(servedOf(world)).toMatchObject([{ labels: { HAPROXY_0_VHOST: "a" }, successors: ["/green"] }]);
    if (end === "it is stopped") {
      const [id = ""] = world.state.deployments.keys();
      world.run({ kind: "revertDeployment", id, cancelOnly: true });
      expect(servedOf(world)).toMatchObject([{ labels: { HAPROXY_0_VHOST: "a" }, successors: undefined }]);
      expect(world.killed()).toEqual([]);
      return;
    }
    world.offer({ a2: {} });
    world.runAll("/green");
    expect(servedOf(world)[0]?.labels).toEqual({});
  },
);

test.each([
  [{ HAPROXY_1_VHOST: "a" }, true],
  [{ HAPROXY_1_VHOST: "b,a" }, true],
  [{ HAPROXY_0_ENABLED: "false" }, true],
  [{ HAPROXY_1_VHOST: "b" }, false],
])(
  "an old instance's unnamed port is matched to a new port through the HAProxy labels (new labels: %j, matched: %s)",
  (labels, isKnown) => {
    const world = running({ labels: { HAPROXY_0_VHOST: "a" } });
    const { hostPorts } = world.living("/www")[0] ?? expect.fail();
    const portDefinitions = ["m", "http"].map((name) => ({ port: 0, name }));
    world.update("/www", {
      portDefinitions,
      labels,
      upgradeStrategy: { maximumOverCapacity: 0.5 },
    });
    world.offer({ a2: {} });
    world.runAll("/www");
    expect(servedOf(world)[0]?.instances[0]?.ports[1]).toBe(isKnown ? hostPorts[0] : undefined);
  },
);

test("proxies keep the serving version's ports when a release with other ports is superseded before it serves", () => {
  const world = running(http("/"));
  world.update("/www", {
    portDefinitions: [
      { port: 0, name: "m" },
      { port: 0, name: "http" },
    ],
  });
  world.offer({ a2: {} });
  world.runAll("/www");
  world.update("/www", { cmd: "again" }, { force: true });
  expect(servedOf(world)[0]?.ports).toHaveLength(1);
});

test("HAProxy adds an instance only once it is ready, but keeps an unready one that it already routes to", () => {
  const world = new World();
  const portDefinitions = [{ port: 0, name: "http" }];
  world.create({ ...app, portDefinitions, readinessChecks: [{ path: "/ok", portName: "http" }] });
  world.offer({ a1: {} });
  world.runAll("/www");
  const [first = expect.fail(), second = expect.fail()] = world.living("/www");
  const nameOf = ({ id, hostPorts }: Instance): string => `${id}:${hostPorts[0]}`;
  const served = (before?: string[]) => backendOf(world, before)?.servers.map(({ name }) => name);
  const says = ({ id }: Instance, ready: boolean) =>
    world.send({
      type: "readiness",
      result: { appId: "/www", instanceId: id, ready, cause: "returned HTTP 404" },
    });
  expect(served()).toEqual([]);
  expect(says(first, false).events).toEqual([]);
  expect(says(second, true).events).toMatchObject([{ eventType: "instance_changed_event" }]);
  expect(served()).toEqual([nameOf(second)]);
  expect(served([`server ${nameOf(first)}`])).toHaveLength(2);
  expect(waitsFor(world.state, "/www", { monotonic: first.since + 12_000, date: 0 })).toEqual([
    "a1.local: readiness check /ok has not passed for 12 s: returned HTTP 404",
  ]);
});

describe("HAProxy's health check path", () => {
  const pathOf = (world: World) => backendOf(world)?.healthPath;

  test("is unset until all instances have passed a changed check", () => {
    const world = running(http("/"));
    world.update("/www", http("/typo"));
    const [first, second] = world.living("/www");
    sendHealthResult(world, first ?? expect.fail(), true);
    sendHealthResult(world, second ?? expect.fail(), false);
    expect(pathOf(world)).toBeNull();
    sendHealthResult(world, second ?? expect.fail(), true);
    expect(pathOf(world)).toBe("/typo");
  });

  test.each([
    ["/", "/"],
    ["/next", null],
  ])(
    "while old instances run, the path is set only if the release keeps it (new path: %s, path for HAProxy: %s)",
    (path, asked) => {
      const world = running(http("/"));
      world.update("/www", { cmd: "next", ...http(path) });
      world.offer({ a1: {} });
      world.runAll("/www");
      expect(pathOf(world)).toBe(asked);
    },
  );
});

const changes: readonly JsonObject[] = [
  { labels: { team: "a" } },
  { constraints: [["hostname", "UNIQUE"]] },
  { upgradeStrategy: { minimumHealthCapacity: 0.5 } },
  { backoffSeconds: 7 },
  { acceptedResourceRoles: ["*"] },
];

test.each(changes)("the change %j is applied in place, without restarting instances", (change) => {
  const world = running();
  const before = ids(world);
  world.update("/www", change);
  expect([ids(world), world.deployments()]).toEqual([before, 0]);
  expect(world.state.versions.get("/www")).toHaveLength(2);
});

test.each(["app", "group"])(
  "rolling the %s back to a version from before a restart restarts nothing",
  (what) => {
    const world = running();
    const version = world.state.apps.get("/www")?.version ?? "";
    world.update("/www", { labels: { team: "a" } });
    world.run({ kind: "restartApp", id: "/www", force: false });
    world.offer({ a1: {} });
    world.runAll("/www");
    world.killAll("/www");
    const before = ids(world);
    expect([before.length, world.deployments()]).toEqual([2, 0]);
    if (what === "app") world.update("/www", { version });
    else world.group("/", { version });
    expect([ids(world), world.deployments()]).toEqual([before, 0]);
    expect(world.state.apps.get("/www")?.labels).toEqual({});
  },
);

test.each([{ healthChecks: [] }, http("/other")])(
  "after its checks change, a healthy instance keeps serving until a restart has replaced it (change: %j)",
  (change) => {
    const world = running(http("/"));
    world.update("/www", change);
    const before = ids(world);
    world.run({ kind: "restartApp", id: "/www", force: true });
    expect(world.killed()).toEqual([]);
    expect(ids(world)).toEqual(before);
    expect(world.state.queue.get("/www")?.count).toBe(2);
  },
);

test.each([{ labels: { team: "a" } }, http("/well")])(
  "forcing the change %j during an unfinished release still replaces the old instances",
  (change) => {
    const world = running(http("/"));
    const before = ids(world);
    world.update("/www", { cmd: "serve anew", ...http("/wel") });
    world.offer({ a2: {}, a3: {} });
    world.runAll("/www");
    expect(ids(world)).toHaveLength(4);
    world.update("/www", change, { force: true });
    expect([world.deployments(), world.killed()]).toEqual([1, []]);
    for (const one of world.living("/www")) sendHealthResult(world, one, true);
    expect(world.killed().toSorted()).toEqual(before.toSorted());
  },
);

test("scaling never pushes the previous release out of the version history", () => {
  const world = new World({ maxVersions: 3 });
  world.create({ ...app, cmd: "first", instances: 0 });
  for (const change of [
    { cmd: "second" },
    { cmd: "third" },
    ...[1, 2, 3, 4].map((instances) => ({ instances })),
  ] as JsonObject[])
    world.update("/www", change, { force: true });
  const kept = world.state.versions.get("/www")?.map(({ cmd, instances }) => `${cmd} ${instances}`);
  expect(kept).toEqual(["second 0", "third 2", "third 3", "third 4"]);
});

test("abandoned releases never push the last good release out of the version history", () => {
  const world = new World({ maxVersions: 3 });
  world.create({ ...app, cmd: "good", instances: 0 });
  for (const cmd of ["a", "b", "c", "d"]) world.update("/www", { cmd, instances: 1 }, { force: true });
  expect(world.state.versions.get("/www")?.map(({ cmd }) => cmd)).toEqual(["good", "b", "c", "d"]);
});

test("with restart=true, as in upstream Marathon, a label change restarts instances and scaling does not", () => {
  const world = running();
  world.update("/www", { instances: 1 }, { restart: true });
  world.killAll("/www");
  expect([ids(world).length, world.deployments()]).toEqual([1, 0]);
  world.update("/www", { labels: { team: "a" } }, { restart: true });
  expect(world.state.queue.get("/www")?.count).toBe(1);
});

describe("a changed health check", () => {
  test("kills no instance if the new check is broken: the deployment waits, and the instances keep serving", () => {
    const world = running(http("/"));
    const before = ids(world);
    world.update("/www", http("/helth"));
    for (const one of world.living("/www")) for (const _ of "123") sendHealthResult(world, one, false);
    expect([ids(world), world.killed(), world.deployments()]).toEqual([before, [], 1]);
    expect(world.living("/www").map((one) => healthOf(world.state, one))).toEqual([true, true]);
    world.update("/www", http("/health"), { force: true });
    for (const one of world.living("/www")) sendHealthResult(world, one, true);
    expect([ids(world), world.deployments()]).toEqual([before, 0]);
  });

  test("is awaited again if it is resubmitted after its deployment was stopped", () => {
    const world = running(http("/"));
    world.update("/www", http("/helth"));
    for (const one of world.living("/www")) sendHealthResult(world, one, false);
    const [id = ""] = world.state.deployments.keys();
    world.run({ kind: "revertDeployment", id, cancelOnly: true });
    expect(world.deployments()).toBe(0);
    world.update("/www", http("/helth"));
    expect([world.deployments(), world.killed()]).toEqual([1, []]);
  });

  test.each(["taken back", "stopped", "overtaken"])(
    "the version with a health check that never passed is marked as abandoned in the history when its deployment is %s",
    (how) => {
      const world = running(http("/"));
      world.update("/www", http("/helth"));
      const wrong = world.state.apps.get("/www")?.version;
      for (const one of world.living("/www")) sendHealthResult(world, one, false);
      const [id = ""] = world.state.deployments.keys();
      if (how !== "overtaken") world.run({ kind: "revertDeployment", id, cancelOnly: how === "stopped" });
      if (how !== "taken back") world.update("/www", http("/"), { force: true });
      for (const one of world.living("/www")) sendHealthResult(world, one, true);
      // The mark is not part of the definition: the same definition is no change, and a later one does not inherit it.
      world.update("/www", http("/"));
      world.update("/www", { labels: { team: "a" } });
      const noted = world.state.versions.get("/www")?.map(({ givenUp }) => givenUp);
      expect(noted).toEqual([undefined, undefined, wrong, undefined]);
    },
  );

  test("a check that never passed and was left in place is not the target of a later rollback", () => {
    const world = running(http("/"));
    const before = ids(world);
    for (const path of ["/helth", "/healt", "/heath"]) {
      world.update("/www", http(path));
      for (const one of world.living("/www")) sendHealthResult(world, one, false);
      const [id = ""] = world.state.deployments.keys();
      world.run({ kind: "revertDeployment", id, cancelOnly: path !== "/heath" });
    }
    expect(world.state.apps.get("/www")?.healthChecks).toMatchObject([{ path: "/" }]);
    expect([ids(world), world.killed()]).toEqual([before, []]);
  });

  test("kills no instance after a leader change, although the new leader has no earlier check results", () => {
    const world = running(http("/"));
    world.wait(1_000);
    world.update("/www", http("/helth"));
    world.state = { ...world.state, checks: new Map() };
    for (const one of world.living("/www")) for (const _ of "123") sendHealthResult(world, one, false);
    expect(world.killed()).toEqual([]);
    expect(world.living("/www").map((one) => healthOf(world.state, one))).toEqual([true, true]);
  });

  test("replaces an instance that passed neither the new check nor the old one", () => {
    const world = running(http("/"));
    const [one] = world.living("/www") as [Instance];
    sendHealthResult(world, one, false);
    world.update("/www", http("/health"));
    for (const _ of "12") sendHealthResult(world, one, false);
    expect(world.killed()).toEqual([one.id]);
  });

  test("can get an instance killed for failing it once that instance has passed it", () => {
    const world = running(http("/"));
    world.update("/www", http("/health"));
    const [one] = world.living("/www") as [Instance];
    sendHealthResult(world, one, true);
    for (const _ of "12") sendHealthResult(world, one, false);
    expect(world.killed()).toEqual([one.id]);
  });

  function failedByOne(isPassedByOther: boolean) {
    const world = running(http("/"));
    world.wait(1_000);
    world.update("/www", http("/health", { intervalSeconds: 5, timeoutSeconds: 1 }));
    const [sick, other] = world.living("/www") as [Instance, Instance];
    sendHealthResult(world, sick, false);
    sendHealthResult(world, other, isPassedByOther);
    world.wait(9_000);
    expect(world.state.queue.size).toBe(0);
    world.wait(1_000);
    world.offer({ a1: {} });
    world.runAll("/www");
    return { world, sick, successor: world.living("/www")[2] };
  }

  test("starts a replacement for an instance that keeps failing it, if another instance passes it", () => {
    expect(failedByOne(false).successor).toBeUndefined();
    const { world, sick, successor = expect.fail() } = failedByOne(true);
    expect(world.killed()).toEqual([]);
    sendHealthResult(world, successor, true);
    expect(world.killed()).toEqual([sick.id]);
  });

  test("no old instance is killed if its replacement fails the new check too, or when the check is reverted", () => {
    const { world, successor = expect.fail() } = failedByOne(true);
    sendHealthResult(world, successor, false);
    world.update("/www", http("/"), { force: true });
    world.wait(1_000);
    expect(world.killed()).toEqual([successor.id]);
  });

  test("is enforced at once when it is reverted, because the instance had passed the old check", () => {
    const world = running(http("/"));
    world.update("/www", http("/helth"));
    world.update("/www", http("/"), { force: true });
    const [sick] = world.living("/www") as [Instance];
    for (const _ of "12") sendHealthResult(world, sick, false);
    expect(world.killed()).toEqual([sick.id]);
  });

  test("does not make an unhealthy instance count as healthy", () => {
    const world = new World();
    world.create({ ...app, ...http("/helth", { gracePeriodSeconds: 300 }) });
    world.offer({ a1: {} });
    world.runAll("/www");
    world.update("/www", http("/health"), { force: true });
    const [one] = world.living("/www") as [Instance];
    expect(healthOf(world.state, one)).toBe(false);
    sendHealthResult(world, one, true);
    expect(healthOf(world.state, one)).toBe(true);
  });

  test("ignores the result of a probe that started before the change", () => {
    const world = running(http("/"));
    const before = world.state.apps.get("/www")?.version ?? "";
    world.update("/www", http("/health"));
    for (const one of world.living("/www")) sendHealthResult(world, one, true, before);
    expect(world.deployments()).toBe(1);
  });

  test("keeps its results if only its interval changes", () => {
    const world = running(http("/"));
    world.update("/www", http("/", { intervalSeconds: 5 }));
    expect(world.deployments()).toBe(0);
  });
});

test("a group's dry run describes what starts, stops and restarts, and why", () => {
  const world = new World();
  const member = (id: string, more: JsonObject = {}): JsonObject => ({ ...app, id, ...more });
  const before = ["web", "db", "old", "same"].map((id) => member(id));
  world.group("/shop", { apps: before });
  world.offer({ a1: {} });
  const update = parseGroupUpdate(
    {
      apps: [
        member("web", { cmd: "next", env: { A: "1" }, instances: 3 }),
        member("db", { labels: { team: "a" } }),
        member("same"),
        member("new"),
      ],
    },
    [],
  );
  const { state } = world;
  const { reply } = world.run({
    kind: "changeGroup",
    id: "/shop",
    update,
    create: false,
    force: false,
    dryRun: true,
  });
  const result = reply?.ok === true ? reply.result : {};
  expect(planJson(result.plan ?? [])).toMatchObject({
    plan: expect.arrayContaining([
      "/shop/web: 2 → 3 instances, 2 instances will restart because of env and cmd",
      "/shop/db: updated without a restart: labels",
      "/shop/old: deleted, 2 instances will stop",
      "/shop/same: unchanged, the unfinished deployment will be retried",
      "/shop/new: new, 2 instances will start",
    ]),
    changes: expect.arrayContaining([
      expect.objectContaining({ app: "/shop/db", values: [{ field: "labels.team", after: "a" }] }),
    ]),
  });
  expect(world.state.apps).toEqual(state.apps);
});

test("a plan lists the differing items of a list that grows or shrinks", () => {
  const [one, two] = [{ checks: [{ path: "/" }] }, { checks: [{ path: "/" }, { path: "/x" }] }];
  expect(changedValues(one, two)).toEqual([{ field: "checks[1].path", after: "/x" }]);
  expect(changedValues(two, one)).toEqual([{ field: "checks[1].path", before: "/x" }]);
  expect(changedValues({ checks: [] }, one)).toEqual([{ field: "checks[0].path", after: "/" }]);
});

test("lowering the backoff ends the delay that the previous value caused", () => {
  const world = running({ instances: 1, backoffSeconds: 200 });
  for (const one of world.living("/www")) world.status(one, "TASK_FAILED");
  world.wait(2_000);
  world.offer({ a1: {} });
  expect(ids(world)).toEqual([]);
  world.update("/www", { backoffSeconds: 1 });
  world.offer({ a1: {} });
  expect(ids(world)).toHaveLength(1);
});

test.each(["a1", "a2", "a3"])(
  "restarting an app with one instance per host keeps that placement, even if only %s sends offers",
  (host) => {
    const world = new World();
    world.up({ ...app, instances: 3, constraints: [["hostname", "UNIQUE"]] }, { a1: {}, a2: {}, a3: {} });
    world.wait(1_000);
    world.update("/www", { labels: { again: "yes" } }, { restart: true });
    world.offer({ [host]: {} });
    world.runAll("/www");
    expect(
      world
        .living("/www")
        .map(({ agentId }) => agentId)
        .sort(),
    ).toEqual(["a1", "a2", "a3"]);
  },
);

test("a plan explains why instances restart although the definition is unchanged", () => {
  const world = running();
  world.update("/www", { cmd: "other" });
  const [id = ""] = world.state.deployments.keys();
  world.run({ kind: "revertDeployment", id, cancelOnly: true });
  const update = parseGroupUpdate({ apps: [{ ...app, cmd: "other" }] }, []);
  const { reply } = world.run({
    kind: "changeGroup",
    id: "/",
    update,
    create: false,
    force: false,
    dryRun: true,
  });
  expect(reply?.ok === true && reply.result.plan?.[0]?.effect).toBe(
    "instances left from an older version will restart",
  );
});

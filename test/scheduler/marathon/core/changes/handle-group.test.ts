import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { QueryParams } from "../../../../../src/scheduler/http/query-params.ts";
import type { HttpRequest } from "../../../../../src/scheduler/http/request.ts";
import type { ApiContext } from "../../../../../src/scheduler/marathon/api/api-context.ts";
import { groupsRoutes } from "../../../../../src/scheduler/marathon/api/groups-routes.ts";
import type { MarathonSettings } from "../../../../../src/scheduler/marathon/core/state.ts";
import { ApiError } from "../../../../../src/scheduler/marathon/model/api-error.ts";
import { parseGroupUpdate } from "../../../../../src/scheduler/marathon/model/group.ts";
import { statusOf, World } from "../../support/world.ts";

const app = (id: string, more: JsonObject = {}): JsonObject => ({ id, cmd: "serve", ...more });

function shop(settings?: Partial<MarathonSettings>): World {
  const world = new World(settings);
  world.group("/shop", {
    apps: [app("web")],
    groups: [
      { id: "db", apps: [app("pg")], dependencies: ["../cache"] },
      { id: "cache", apps: [app("redis")] },
    ],
  });
  return world;
}

const ids = (world: World): readonly string[] => [...world.state.apps.keys()].sort();

function apiErrorOf(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    if (error instanceof ApiError) return [error.status, error.body["details"] ?? error.body["message"]];
    throw error;
  }
  return undefined;
}

describe("a group update", () => {
  test.each<[string, JsonObject, readonly string[]]>([
    ["nothing", {}, ["/shop/cache/redis", "/shop/db/pg", "/shop/web"]],
    ["only its id", { id: "/shop" }, ["/shop/cache/redis", "/shop/db/pg", "/shop/web"]],
    [
      "one subgroup: the other is removed and the direct apps stay",
      { groups: [{ id: "db" }] },
      ["/shop/db/pg", "/shop/web"],
    ],
    ["no groups", { groups: [] }, ["/shop/web"]],
    ["no apps", { apps: [] }, ["/shop/cache/redis", "/shop/db/pg"]],
    ["another app", { apps: [app("new")] }, ["/shop/cache/redis", "/shop/db/pg", "/shop/new"]],
    [
      "a nested group",
      { groups: [{ id: "db", groups: [{ id: "x", apps: [app("y")] }] }] },
      ["/shop/db/pg", "/shop/db/x/y", "/shop/web"],
    ],
  ])(
    "a group update replaces only the lists of apps or subgroups that it includes (the update has %s)",
    (_name, update, expected) => {
      const world = shop();
      world.group("/shop", update);
      expect(ids(world)).toEqual(expected);
    },
  );

  test("keeps dependencies that it omits, and resolves relative ones against the group", () => {
    const world = shop();
    expect(world.state.groups.get("/shop/db")?.dependencies).toEqual(["/shop/cache"]);
    world.group("/shop", { groups: [{ id: "db" }, { id: "cache" }] });
    expect(world.state.groups.get("/shop/db")?.dependencies).toEqual(["/shop/cache"]);
    world.group("/shop", { apps: [app("web", { dependencies: ["db", "../other", "/abs"] })] });
    expect(world.state.apps.get("/shop/web")?.dependencies).toEqual(["/shop/db", "/other", "/abs"]);
  });

  test("a new app can depend on a sibling group through ../, and a missing dependency causes a warning", () => {
    const world = shop();
    const { reply } = world.create(app("/shop/new", { dependencies: ["../db", "../../shop/web", "web"] }));
    expect(world.state.apps.get("/shop/new")?.dependencies).toEqual(["/shop/db", "/shop/web", "/web"]);
    expect(reply).toMatchObject({
      result: { warnings: [expect.stringContaining("/shop/new depends on /web,")] },
    });
  });

  test.each([
    ["is started in the same request", 0, 1, false, false],
    ["serves", 1, 1, true, false],
    ["was deployed before, and does not serve", 1, 1, false, true],
    ["stays suspended", 0, 0, false, true],
  ])(
    "moves a virtual host from the app blue to the app green without force only if green can serve: green %s",
    (_, before, after, serves, isRefused) => {
      const world = new World();
      const labels = { HAPROXY_0_VHOST: "shop.example" };
      const put = (blue: object, instances: number, force = false) =>
        world.group(
          "/g",
          {
            apps: [app("blue", { labels, ...blue }), app("green", { labels, instances })],
          },
          { force },
        );
      put({ instances: 1 }, before);
      if (serves) {
        world.offer({ a1: {} });
        for (const id of ids(world)) world.runAll(id);
        world.wait(5_000);
      }
      for (const id of world.state.deployments.keys())
        world.run({ kind: "revertDeployment", id, cancelOnly: true });
      const handOver = (force = false) =>
        before === 1
          ? world.update("/g/blue", { cmd: "x", labels, instances: 0, dependencies: ["/g/green"] }, { force })
          : put({ instances: 0, dependencies: ["green"] }, after, force);
      if (isRefused)
        expect(JSON.stringify(apiErrorOf(handOver))).toContain("to /g/green, which has no healthy instance");
      handOver(isRefused);
      expect(world.state.apps.get("/g/blue")?.instances).toBe(0);
    },
  );

  describe("with a site, and an API at a path of the same virtual host", () => {
    const labels = { HAPROXY_0_VHOST: "shop.example" };
    const apps = (blue: number, api: number, dependencies = ["api"]) => ({
      apps: [
        app("blue", { labels, instances: blue, dependencies }),
        app("api", { labels: { ...labels, HAPROXY_0_PATH: "/api" }, instances: api }),
        app("green", { labels, instances: 0 }),
      ],
    });
    function running(): World {
      const world = new World();
      world.group("/g", apps(1, 1, []));
      world.offer({ a1: {} });
      for (const id of ids(world)) world.runAll(id);
      world.wait(5_000);
      return world;
    }

    test("the API app cannot take over the site's virtual host, and a dry run reports the rejection", () => {
      const [world, next] = [running(), apps(0, 1, ["api", "green"])];
      const update = parseGroupUpdate(next, []);
      const plan = world.run({
        kind: "changeGroup",
        id: "/g",
        update,
        create: false,
        force: false,
        dryRun: true,
      });
      expect(JSON.stringify(plan.reply)).toContain(
        "rejected now: /g/blue would hand its virtual host to /g/green",
      );
      expect(JSON.stringify(apiErrorOf(() => world.group("/g", next, { force: false })))).toContain(
        "to /g/green",
      );
    });

    test("all the apps can be stopped without force", () => {
      const world = running();
      world.group("/g", apps(0, 0), { force: false });
      expect(world.state.apps.get("/g/blue")?.instances).toBe(0);
    });
  });

  test("starts dependencies first", () => {
    const world = shop();
    const [deployment] = world.state.deployments.values();
    const started = deployment?.steps.flatMap((step) => step.map((action) => action.app)) ?? [];
    expect(started.indexOf("/shop/cache/redis")).toBeLessThan(started.indexOf("/shop/db/pg"));
  });

  test("keeps an app's instance count if it omits it", () => {
    const world = shop();
    world.update("/shop/web", { instances: 3 }, { force: true });
    world.group("/shop", { apps: [app("web", { cpus: 0.2 })] });
    expect(world.state.apps.get("/shop/web")).toMatchObject({ instances: 3, cpus: 0.2 });
    world.group("/shop", { apps: [app("web", { instances: 2 })] });
    expect(world.state.apps.get("/shop/web")?.instances).toBe(2);
  });

  test.each<[JsonObject, string, string]>([
    [
      { version: "2026-01-01T00:00:00.000Z", apps: [] },
      "/version",
      "not allowed in conjunction with other properties.",
    ],
    [{ scaleBy: 2, groups: [] }, "/scaleBy", "not allowed in conjunction with other properties."],
    [
      { groups: [{ id: "a", version: "2026-01-01T00:00:00.000Z", apps: [] }] },
      "/groups(0)/version",
      "not allowed in conjunction with other properties.",
    ],
    [
      { groups: [{ id: "a", scaleBy: 2 }] },
      "/groups(0)/scaleBy",
      "not allowed in conjunction with other properties.",
    ],
    [{ apps: [app("/x")] }, "/apps(0)/id", "Identifier is not child of /shop. Hint: use relative paths."],
    [{ apps: [app("a/b")] }, "/apps(0)/id", "Identifier is not child of /shop. Hint: use relative paths."],
    [{ apps: [app("a"), app("a")] }, "/apps(1)/id", "/shop/a appears twice in the request"],
    [{ apps: [app("a"), { id: "b", cmd: "x", cpus: -1 }] }, "/apps(1)/cpus", "got -1, expected 0 or more"],
    [
      { apps: [app("a")], groups: [{ id: "a", apps: [app("b")] }] },
      "/id",
      "Groups and Applications may not have the same identifier: /shop/a",
    ],
  ])("an update with an invalid part is rejected as a whole (update: %j)", (update, path, error) => {
    const world = shop();
    const before = world.state;
    expect(apiErrorOf(() => world.group("/shop", update))).toEqual([422, [{ path, errors: [error] }]]);
    expect(world.state).toBe(before);
  });
});

describe("a change that changes nothing", () => {
  test.each<[string, (world: World) => unknown]>([
    ["an unchanged app", (world) => world.update("/shop/web", app("web"), { force: true })],
    ["an unchanged group", (world) => world.group("/shop", {})],
  ])("still emits deployment_success after a PUT of %s", (_name, put) => {
    const world = shop();
    for (const _round of world.state.apps) {
      world.offer({ a1: {} });
      for (const id of world.state.apps.keys()) world.runAll(id);
    }
    expect(world.deployments()).toBe(0);
    const before = world.events.length;
    const { reply } = put(world) as { reply: { result: { deploymentId: string } } };
    const told = world.events.slice(before);
    expect(told.map(({ eventType }) => eventType)).toEqual([
      "deployment_info",
      "deployment_success",
      "group_change_success",
    ]);
    expect(told[1]?.["id"]).toBe(reply.result.deploymentId);
  });
});

test.each<[string, JsonObject]>([
  ["an unchanged app", { apps: [app("web")] }],
  ["other commands", { apps: [app("web", { cmd: "serve better" })] }],
  ["scaling the group", { scaleBy: 3 }],
  ["scaling one app and adding another", { apps: [app("web", { instances: 2 }), app("new")] }],
  ["less", { groups: [{ id: "db" }] }],
])("a dry run returns the steps that the real change then takes, for %s", (_name, update) => {
  const world = shop();
  const ask = { kind: "changeGroup", id: "/shop", create: false, force: true } as const;
  const change = { ...ask, update: parseGroupUpdate(update, []) };
  const { reply } = world.run({ ...change, dryRun: true });
  const steps = reply?.ok === true ? reply.result.steps : undefined;
  world.run({ ...change, dryRun: false });
  const started = world.events.findLast(({ eventType }) => eventType === "deployment_info");
  expect(started).toMatchObject({ plan: { steps: steps?.map((actions) => ({ actions })) } });
});

test("a restart or a new command counts as a configuration change, but scaling does not", () => {
  const world = shop();
  const stamps = () => {
    const { version, lastScalingAt, lastConfigChangeAt } = world.state.apps.get("/shop/web") ?? {};
    return [lastScalingAt === version, lastConfigChangeAt === version];
  };
  expect(stamps()).toEqual([true, true]);
  world.update("/shop/web", { instances: 2 }, { force: true });
  expect(stamps()).toEqual([true, false]);
  world.run({ kind: "restartApp", id: "/shop/web", force: true });
  expect(stamps()).toEqual([false, true]);
  world.update("/shop/web", { cmd: "serve better" }, { force: true });
  expect(stamps()).toEqual([true, true]);
});

test("a rejected group change emits group_change_failed", () => {
  const world = shop();
  const before = world.events.length;
  expect(apiErrorOf(() => world.group("/shop", { apps: [] }, { force: false }))).toMatchObject([
    409,
    expect.anything(),
  ]);
  expect(world.events.slice(before)).toMatchObject([
    { eventType: "group_change_failed", groupId: "/shop", reason: expect.stringContaining("locked") },
  ]);
});

describe("rolling a group back to a version", () => {
  const version = (world: World) => world.state.lastVersion;

  test("restores that version's apps, including deleted ones, and removes later ones", () => {
    const world = shop();
    world.update("/shop/web", { instances: 3 }, { force: true });
    const then = version(world);
    const before = [...world.state.apps.keys()];
    world.group("/shop", { groups: [], apps: [app("late")] });
    world.killAll("/shop/db/pg");
    world.wait(1_000);
    expect([...world.state.apps.keys()]).toEqual(["/shop/late"]);
    world.group("/shop", { version: then });
    expect([...world.state.apps.keys()].sort()).toEqual(before.sort());
    expect(world.state.apps.get("/shop/web")?.instances).toBe(3);
  });

  test("restores its dependencies, as does a reverted or failed deployment", () => {
    const world = shop();
    const needs = () => world.state.groups.get("/shop/db")?.dependencies;
    const then = version(world);
    const failing = app("pg", { cmd: "bad", upgradeStrategy: { deadlineSeconds: 60 } });
    const change = (dependencies: readonly string[], apps: readonly JsonObject[]) =>
      world.group("/shop/db", { dependencies, apps });
    change(["/a"], [app("pg", { cmd: "better" })]);
    change(["/b"], [app("pg", { cmd: "best" })]);
    const [id = ""] = world.state.deployments.keys();
    world.run({ kind: "revertDeployment", id, cancelOnly: false });
    expect(needs()).toEqual(["/a"]);
    change(["/c"], [failing]);
    expect(needs()).toEqual(["/c"]);
    world.wait(60_000);
    expect(needs()).toEqual(["/a"]);
    world.group("/shop", { version: then });
    expect(needs()).toEqual(["/shop/cache"]);
  });

  test("restores its dependencies even if the group was deleted", () => {
    const world = shop();
    for (let step = 0; world.deployments() > 0 && step < 5; step += 1) {
      world.offer({ a1: {} });
      for (const id of ids(world)) world.runAll(id);
      world.wait(5_000);
    }
    const before = world.state.groups.get("/shop/db");
    world.run({ kind: "deleteGroup", id: "/shop/db", force: true });
    expect(world.state.groups.has("/shop/db")).toBe(false);
    const id = [...world.state.deployments.keys()].at(-1) ?? "";
    world.run({ kind: "revertDeployment", id, cancelOnly: false });
    expect(world.state.groups.get("/shop/db")?.dependencies).toEqual(before?.dependencies);
    expect(before?.dependencies).toEqual(["/shop/cache"]);
  });

  test("is rejected if an app's definition at that version is no longer stored", () => {
    const world = shop({ maxVersions: 3 });
    const then = version(world);
    for (const cmd of ["a", "b", "c"]) world.update("/shop/web", { cmd, instances: 0 }, { force: true });
    expect(apiErrorOf(() => world.group("/shop", { version: then }))).toEqual([
      422,
      [
        {
          path: "/version",
          errors: [expect.stringContaining("/shop/web at that version is no longer stored")],
        },
      ],
    ]);
  });

  test.each([
    ["was later recreated", ["web", "job"]],
    ["was later recreated and deleted again", ["web"]],
  ])("omits an app that was deleted before that version and %s", (_, last) => {
    const world = new World();
    const put = (cmd: string, ids: readonly string[]): string => {
      world.group("/g", { apps: ids.map((id) => app(id, { cmd, instances: 0 })), force: true });
      return world.state.apps.get("/g/web")?.version ?? "";
    };
    const [withJob = "", without = ""] = [put("a", ["web", "job"]), put("b", ["web"])];
    put("c", ["web", "job"]);
    put("d", last);
    const back = (to: string) => {
      world.group("/g", { version: to, force: true });
      return [...world.state.apps.values()].map(({ id, cmd }) => `${id} ${cmd}`).sort();
    };
    expect(back(without)).toEqual(["/g/web b"]);
    expect(back(withJob)).toEqual(["/g/job a", "/g/web a"]);
    expect(back(without)).toEqual(["/g/web b"]);
  });

  test("can restore only the hundred most recently deleted apps", () => {
    const world = new World();
    for (let index = 0; index < 103; index += 1) {
      world.create(app(`/g/a${index}`, { instances: 0 }));
      world.run({ kind: "deleteApp", id: `/g/a${index}`, force: true });
    }
    expect([world.state.removed.size, world.state.versions.size]).toEqual([100, 100]);
    expect(world.state.versions.has("/g/a2")).toBe(false);
    world.create(app("/g/a2", { instances: 0 }));
    const then = world.state.removed.get("/g/a50") ?? "";
    expect(apiErrorOf(() => world.group("/g", { version: then, force: true }))).toEqual([
      422,
      [{ path: "/version", errors: [expect.stringContaining("/g/a2 at that version is no longer stored")] }],
    ]);
  });

  test("the history kept for rollbacks is limited in bytes, both per app and for all deleted apps together", () => {
    const world = new World();
    const long = "x".repeat(800_000);
    for (let index = 0; index < 12; index += 1)
      world.update("/g/a", { instances: 0, cmd: "x", labels: { long, index: `${index}` } }, { force: true });
    expect(world.state.versions.get("/g/a")?.length).toBe(10);
    for (let index = 0; index < 44; index += 1) {
      world.create(app(`/g/a${index}`, { instances: 0, labels: { long } }));
      world.run({ kind: "deleteApp", id: `/g/a${index}`, force: true });
    }
    expect([...world.state.removed.keys()][0]).toBe("/g/a24");
    expect(world.state.removed.size).toBe(20);
  });
});

/** A map that counts how often it is iterated. */
class CountedMap<K, V> extends Map<K, V> {
  passes = 0;
  override keys() {
    this.passes++;
    return super.keys();
  }
  override values() {
    this.passes++;
    return super.values();
  }
  override [Symbol.iterator]() {
    this.passes++;
    return super[Symbol.iterator]();
  }
}

test("listing thousands of groups does not iterate over all of them for each group", async () => {
  const world = new World();
  world.group("/many", { groups: Array.from({ length: 2_000 }, (_, index) => ({ id: `g${index}` })) });
  const apps = new CountedMap(world.state.apps);
  const groups = new CountedMap(world.state.groups);
  const context = { state: () => ({ ...world.state, apps, groups }), clock: { now: () => world.date } };
  const route = groupsRoutes(context as unknown as ApiContext).find(
    ({ method, path }) => method === "GET" && path === "/v2/groups",
  );
  const answer = await route?.handle({ params: {}, query: new QueryParams("") } as unknown as HttpRequest);
  expect(JSON.parse(JSON.stringify(answer?.body))).toMatchObject({
    json: { groups: [{ id: "/many", groups: { length: 2_000 } }] },
  });
  expect(apps.passes + groups.passes).toBeLessThan(10);
});

describe("a group that was created implicitly by an app's id", () => {
  function emptied(): World {
    const world = new World();
    world.create(app("/team/shop/web"));
    world.run({ kind: "deleteApp", id: "/team/shop/web", force: true });
    return world;
  }

  test.each(["/team/shop", "/team"])("outlives the app, until %s is deleted", (id) => {
    const world = emptied();
    const remove = () => world.run({ kind: "deleteGroup", id, force: true });
    expect(apiErrorOf(remove)).toBeUndefined();
    expect(apiErrorOf(remove)).toMatchObject([404, expect.anything()]);
  });

  test.each(["/team/shop", "/team"])(
    "once the group is empty, an app with the id %s can replace it",
    (id) => {
      const world = emptied();
      world.create(app(id));
      expect([ids(world), world.state.groups.size]).toEqual([[id], 0]);
    },
  );

  test("is restored when the deployment of the app that replaced it is reverted", () => {
    const world = emptied();
    const before = [...world.state.groups.keys()].sort();
    world.create(app("/team"));
    const id = world.state.deploying.get("/team") ?? "";
    world.run({ kind: "revertDeployment", id, cancelOnly: false });
    expect([ids(world), [...world.state.groups.keys()].sort()]).toEqual([[], before]);
  });

  test("cannot be replaced by an app while it has apps", () => {
    const world = shop();
    expect(apiErrorOf(() => world.create(app("/shop")))).toMatchObject([422, expect.anything()]);
    expect(world.state.groups.size).toBe(3);
  });
});

describe("a group request", () => {
  const app = (id: string, instances = 1) => ({ id, cmd: "x", instances });
  const nested = (depth: number): JsonObject =>
    depth === 0 ? {} : { groups: [{ id: "g", ...nested(depth - 1) }] };
  function shop(): World {
    const world = new World();
    world.group("/shop", {
      apps: [app("web", 3)],
      groups: ["db", "old"].map((id) => ({ id, apps: [app("a")] })),
    });
    world.create(app("/shopping"));
    return world;
  }
  const appsOf = ({ state }: World): string =>
    [...state.apps.values()]
      .map(({ id, instances }) => `${id} ${instances}`)
      .sort()
      .join(", ");

  test.each<[string, JsonObject, number]>([
    ["/shop", { id: "shop", scaleBy: 0 }, 200],
    ["/shop", { scaleBy: -0.5 }, 422],
    ["/none", { scaleBy: 1 }, 404],
    ["/shop", { scaleBy: 1, apps: [] }, 422],
    ["/shop", { scaleBy: 1, groups: [] }, 422],
    ["/shop", { groups: [{ id: "db", scaleBy: 1 }] }, 422],
    ["/shop", { version: "2000-01-01T00:00:00.000Z" }, 404],
    ["/shop", { apps: [{ cmd: "x" }] }, 400],
    ["/shop", { groups: [{}] }, 400],
    ["/shop", { apps: [app("a/b")] }, 422],
    ["/shop", { apps: [app("a"), app("/shop/a")] }, 422],
    ["/shop", { groups: [{ id: "No" }] }, 422],
    ["/No", {}, 422],
    ["/", { groups: [{ id: "/" }] }, 422],
    ["/shop/web", {}, 422],
    ["/deep", nested(32), 200],
    ["/deep", nested(33), 400],
  ])(
    "a request for the group %s gets 400 if malformed, 404 for an unknown group or version, 422 if invalid, and otherwise 200 (case %#)",
    (id, json, status) => {
      expect(statusOf(() => shop().group(id, json))).toBe(status);
    },
  );

  test.each<[JsonObject, string]>([
    [{ scaleBy: 0.4 }, "/shop/db/a 1, /shop/old/a 1, /shop/web 2"],
    [{ groups: [{ id: "db" }] }, "/shop/db/a 1, /shop/web 3"],
    [{ apps: [] }, "/shop/db/a 1, /shop/old/a 1"],
  ])(
    "the update %j of /shop leaves these apps and instance counts: %s; /shopping is unaffected",
    (json, apps) => {
      const world = shop();
      world.group("/shop", json);
      expect(appsOf(world)).toBe(`${apps}, /shopping 1`);
    },
  );

  test("reports whether it created the group, and a POST to the root always succeeds", () => {
    const world = shop();
    const isMade = (id: string, create = false) => world.group(id, {}, { create }).reply;
    expect([isMade("/shop/db"), isMade("/new"), isMade("/", true)]).toMatchObject(
      [false, true, true].map((created) => ({ result: { created } })),
    );
  });
});

const www = { id: "www", cmd: "serve", cpus: 1, mem: 64, instances: 2 };

test.each([
  ["has the id of an app", "/shop/www", {}, 422],
  ["has an invalid id", "/Shop!", {}, 422],
  ["is scaled by a negative factor", "/shop", { scaleBy: -1 }, 422],
  ["is scaled to zero", "/shop", { scaleBy: 0 }, 200],
  ["is scaled but does not exist", "/none", { scaleBy: 2 }, 404],
  ["is rolled back to a version before its creation", "/shop", { version: "2020-01-01T00:00:00.000Z" }, 404],
])(
  "an invalid group request gets 422, one for an unknown group or version 404, and a valid one 200 (case: the group %s)",
  (_what, id, json, status) => {
    const world = new World();
    world.group("/shop", { apps: [www] });
    expect(statusOf(() => world.group(id, json))).toBe(status);
  },
);

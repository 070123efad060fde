/** The commands that app and task requests send to the core, and their responses, in the v1 and v2 APIs. */

import { describe, expect, test, vi } from "vitest";
import { warningHeaders } from "../../../../src/scheduler/marathon/api/api-context.ts";
import { embedsOf } from "../../../../src/scheduler/marathon/api/app-info.ts";
import { BridgeTracker } from "../../../../src/scheduler/marathon/api/bridge-tracker.ts";
import { cachedTaskJson } from "../../../../src/scheduler/marathon/api/task-json.ts";
import { maxAppsAtOnce } from "../../../../src/scheduler/marathon/model/validate/bounds.ts";
import { apiOf, insertInstance } from "../support/call-routes.ts";
import {
  appOf,
  changedInPlace,
  failureOf,
  instanceOf,
  released,
  stateOf,
  v,
} from "../support/state-fixtures.ts";
import { World } from "../support/world.ts";

function shop(): World {
  const world = new World();
  world.create({ id: "/s/www", cmd: "Serve", instances: 0, ports: [10_001, 10_002], labels: { tier: "a" } });
  world.create({ id: "/db", cmd: "store", instances: 0, ports: [] });
  insertInstance(world, "/s/www", "3", { host: "h2", hostPorts: [31_004, null] });
  insertInstance(world, "/s/www", "2", { hostPorts: [31_002] });
  insertInstance(world, "/s/www", "1", { hostPorts: [31_000, 31_001] });
  insertInstance(world, "/db", "1", { hostPorts: [] });
  return world;
}

/** Returns an API whose commands are recorded and change nothing. */
function recordingApi() {
  const run = vi.fn(async (_command: object) => ({ version: "v", deploymentId: "d" }));
  return { ...apiOf(shop(), { run }), run };
}

type Listed = readonly { readonly id: string }[];
const idsOf = (list: Listed): string[] => list.map(({ id }) => id);
const started = { version: "v", deploymentId: "d" };
const [one, two, three] = ["s_www.1", "s_www.2", "s_www.3"];

describe("requests and their commands", () => {
  const usual = { kind: "updateApps", partial: true, create: true, force: false, restart: false };
  const [mem, list] = [{ mem: 64 }, [{ id: "/db", mem: 64 }]];

  test.each<[string, unknown, object]>([
    ["PUT /v2/apps/db", mem, { ...usual, updates: [{ id: "/db", update: mem }] }],
    ["PUT /v2/apps/db?force=true&restart=true", mem, { ...usual, force: true, restart: true }],
    ["PUT /v2/apps/db?partialUpdate=false", mem, { ...usual, partial: false }],
    ["PATCH /v2/apps/db?partialUpdate=false", mem, { ...usual, create: false }],
    ["PUT /v2/apps/s/*", mem, { ...usual, create: false, updates: [{ id: "/s/www", update: mem }] }],
    ["PUT /v2/apps/db?force=true", mem, { force: true, restart: false }],
    ["PUT /v2/apps/s/*?force=true", mem, { force: true, restart: false }],
    ["PUT /v2/apps/s/*?restart=true", mem, { force: false, restart: true }],
    ["PUT /v2/apps?force=true", list, { force: true, restart: false }],
    ["PUT /v2/apps?restart=true", list, { force: false, restart: true }],
    ["POST /v2/apps/db/restart?force=true", undefined, { force: true }],
    ["DELETE /v2/apps/db/tasks?scale=true&force=true", undefined, { force: true, replace: false }],
    ["PUT /v2/apps/*", mem, { updates: [{ id: "/s/www" }, { id: "/db" }] }],
    ["PUT /v2/apps", list, { ...usual, dryRun: false, updates: [{ id: "/db", update: mem, path: "(0)" }] }],
    ["PUT /v2/apps?partialUpdate=false", list, { ...usual, partial: false }],
    ["PATCH /v2/apps?partialUpdate=false", list, { ...usual, create: false }],
    ["DELETE /v2/apps/db", undefined, { kind: "deleteApp", id: "/db", force: true }],
    ["DELETE /v2/apps/db?force=false", undefined, { kind: "deleteApp", id: "/db", force: false }],
    ["POST /v2/apps/db/restart", undefined, { kind: "restartApp", id: "/db", force: false }],
    ["DELETE /v2/apps/db/tasks?scale=true", undefined, { ids: ["db.1"], scale: true, wipe: false }],
  ])(
    "%s is translated into a scheduler command, and returns the deployment that it started",
    async (line, body, command) => {
      const { ask, run } = recordingApi();
      expect(await ask(line, body)).toMatchObject({ status: 200, body: started });
      expect(run.mock.calls).toMatchObject([[command]]);
    },
  );

  test.each<[string, object, object]>([
    ["POST /v1/apps/start", { id: "new", cmd: "x" }, { kind: "createApp", force: false }],
    ["POST /v1/apps/stop", { id: "db" }, { kind: "deleteApp", id: "/db", force: true }],
    [
      "POST /v1/apps/scale",
      { id: "db", instances: 3 },
      { updates: [{ id: "/db", update: { instances: 3 } }], partial: true, create: false, force: true },
    ],
    ["POST /v2/tasks/keep", { ids: [one, "none.1", 7] }, { kind: "keepTasks", ids: [one] }],
  ])("%s is translated into a scheduler command, and returns 204", async (line, body, command) => {
    const { ask, run } = recordingApi();
    expect(await ask(line, body)).toMatchObject({ status: 204, body: undefined });
    expect(run.mock.calls).toMatchObject([[command]]);
  });

  test.each<[string, string[], object]>([
    ["DELETE /v2/apps/s/www/tasks", [three, two, one], { scale: false, wipe: false, force: false }],
    ["DELETE /v2/apps/s/www/tasks?host=*&wipe=true", [three, two, one], { wipe: true }],
    ["DELETE /v2/apps/s/www/tasks?host=h2&replace=true", [three], { replace: true }],
    ["POST /v1/tasks/kill?appId=s/www", [three, two, one], { scale: false, wipe: false, force: true }],
    ["POST /v1/tasks/kill?appId=s/www&host=*&id=*&scale=true", [three, two, one], { scale: true }],
    ["POST /v1/tasks/kill?appId=s/www&host=h1", [two, one], {}],
    [`POST /v1/tasks/kill?appId=s/www&id=${two}`, [two], {}],
  ])("the request %s kills the tasks %j and lists them in its response", async (line, ids, how) => {
    const { ask, run } = recordingApi();
    const { body } = await ask<Listed | { tasks: Listed }>(line);
    expect(idsOf("tasks" in body ? body.tasks : body)).toEqual(ids);
    expect(run.mock.calls).toMatchObject([[{ kind: "killTasks", ids, ...how }]]);
  });

  test.each([false, true])(
    "creating an app sets the command's force flag only if the request has force=true (force: %s)",
    async (force) => {
      const { ask, run } = recordingApi();
      await ask(`POST /v2/apps${force ? "?force=true" : ""}`, { id: "db", cmd: "x" });
      expect(run.mock.calls).toMatchObject([[{ kind: "createApp", force }]]);
    },
  );

  test("killing one task returns only that task", async () => {
    const { ask, run } = recordingApi();
    expect((await ask(`DELETE /v2/apps/s/www/tasks/${two}`)).body).toMatchObject({ task: { id: two } });
    expect(run.mock.calls).toMatchObject([[{ ids: [two] }]]);
  });
});

test.each<[string, unknown, number, string]>([
  ["POST /v2/apps", null, 400, "error.expected.jsobject"],
  ["POST /v2/apps", [], 400, "error.expected.jsobject"],
  ["POST /v2/apps", 7, 400, "error.expected.jsobject"],
  ["PUT /v2/apps", {}, 400, "error.expected.jsarray"],
  ["PUT /v2/apps", [{ id: "a" }, {}], 400, '"(1)/id"'],
  ["PUT /v2/apps", [{ id: "a" }, { id: "/a" }], 422, "/a appears twice in the request"],
  ["PUT /v2/apps", Array(maxAppsAtOnce + 1).fill(0), 422, "apps and groups in one request"],
  ["GET /v2/apps/none", undefined, 404, "App '/none' does not exist"],
  ["GET /v2/apps/db/versions/2001-01-01T00:00:00.000Z", undefined, 404, "does not exist in version 2001"],
  ["DELETE /v2/apps/db/tasks/db.2", undefined, 404, "Task 'db.2' does not exist"],
  ["DELETE /v2/apps/db/tasks?scale=true&wipe=true", undefined, 400, "scale and wipe at the same time"],
  ["DELETE /v2/apps/db/tasks?replace=true&scale=true", undefined, 400, "cannot use replace"],
  ["DELETE /v2/apps/db/tasks?replace=true&wipe=true", undefined, 400, "cannot use replace"],
  ["POST /v2/tasks/delete", { ids: "all" }, 400, "error.expected.jsarray"],
  ["POST /v1/apps/start", { cmd: "x" }, 400, '"/id"'],
  ["POST /v1/apps/stop", {}, 400, '"/id"'],
  ["POST /v1/apps/scale", { id: "db" }, 400, '"/instances"'],
  ["POST /v1/tasks/kill?appId=db&host=h2", undefined, 404, "No tasks matched"],
  ["GET /v1/endpoints/none", undefined, 404, "App '/none' does not exist"],
  ["PUT /v2/apps/db?dryRun=true", {}, 400, "dryRun is not supported for this request"],
  ["DELETE /v2/groups/s?dryRun=true", undefined, 400, "dryRun is not supported for this request"],
  ["PUT /v2/groups/s?dry-run=true", {}, 400, "dry-run is not supported for this request"],
  ["PUT /v2/plan?dryRun=true&dryrun=true", [], 400, "dryrun is not supported for this request"],
  ["PATCH /v2/groups/s?dryRun=true", { enforceRole: true }, 400, "dryRun is not supported for this request"],
  ["POST /v2/apps?dryRun=true", { id: "a", cmd: "x" }, 400, "For a dry run, use PUT /v2/plan"],
  ["POST /v2/apps", { cmd: "x" }, 400, '"/id"'],
  ["PUT /v2/groups/s?dry_run=true", {}, 400, "dry_run is not supported for this request"],
])(
  "the invalid request %s is rejected without sending a command to the scheduler (case %#)",
  async (line, body, status, words) => {
    const { ask, run } = recordingApi();
    const answer = await ask(line, body);
    expect([answer.status, JSON.stringify(answer.body)]).toEqual([status, expect.stringContaining(words)]);
    expect(run).not.toHaveBeenCalled();
  },
);

test.each<[string, unknown, object]>([
  ["POST /v2/apps", { id: "new", cmd: "x" }, { about: ["/new"] }],
  ["PUT /v2/apps", [{ id: "a" }, { id: "b" }, { id: "/a" }], { about: ["/a", "/b"] }],
  ["POST /v2/tasks/delete", { ids: ["db.1", one, two] }, { about: ["/db", "/s/www"] }],
  ["POST /v1/tasks/kill?appId=db", undefined, { about: ["/db"] }],
  ["PUT /v2/apps/db?dryRun=false", { id: "other" }, {}],
  ["PUT /v2/plan", [], { about: [], dryRun: true }],
  ["PUT /v2/groups/s?dryRun=true", {}, { dryRun: true }],
  ["GET /v2/apps?dryRun=true", undefined, {}],
])(
  "the audit entry for %s records the affected apps and the dry-run flag, where the URL path does not show them",
  async (line, body, noted) => {
    expect((await apiOf(shop()).ask(line, body)).noted).toEqual(noted);
  },
);

test.each<[string, unknown]>([
  ["PUT /v2/plan", [{ id: "/s/new", cmd: "x" }]],
  ["PUT /v2/plan?dryRun=true", [{ id: "/s/new", cmd: "x" }]],
  ["PUT /v2/groups/t?dryRun=true", { apps: [{ id: "new", cmd: "x" }] }],
  ["POST /v2/groups/t?dryRun=true", { apps: [{ id: "new", cmd: "x" }] }],
])("the dry run %s returns the deployment steps and changes nothing", async (line, body) => {
  const world = shop();
  const { status, body: plan } = await apiOf(world).ask(line, body);
  expect([status, JSON.stringify(plan["steps"])]).toEqual([200, expect.stringContaining("StartApplication")]);
  expect([...world.state.apps.keys()]).toEqual(["/s/www", "/db"]);
});

test("a PUT of a new app creates it and returns its Location", async () => {
  const { ask } = apiOf(shop());
  expect(await ask("PUT /v2/apps/new", { cmd: "x" })).toMatchObject({
    status: 201,
    headers: { Location: "/new" },
  });
});

test("a new app may include the version of the app that it was copied from", async () => {
  const app = { id: "new", cmd: "x", version: "2001-01-01T00:00:00.000Z" };
  expect((await apiOf(shop()).ask("POST /v2/apps", app)).status).toBe(201);
});

test.each([
  ["/s/www", undefined],
  ["s/www", undefined],
  ["www", undefined],
  ["/db", ['299 marathon "/id has no effect: the URL already names the app /s/www"']],
])(
  "an update of /s/www warns only if its body names another app (id in the body: %s, warning: %j)",
  async (id, warning) => {
    const { headers } = await recordingApi().ask("PUT /v2/apps/s/www", { id });
    expect(headers?.["Warning"]).toEqual(warning);
  },
);

test.each([
  [20, '299 marathon "odd"'],
  [23, '299 marathon "and 3 more warnings; fix these first to see them"'],
])(
  "a response shows at most twenty warnings: with %d warnings, the last Warning header is %s",
  (count, last) => {
    expect(warningHeaders(Array(count).fill("odd"), {})["Warning"]?.slice(19).at(-1)).toBe(last);
  },
);

const relabelled = { labels: { HAPROXY_0_VHOST: "a" } };
test.each<[string, unknown, string[]]>([
  ["POST /v2/apps", { id: "new", cmd: "x" }, ["/new"]],
  ["PUT /v2/apps/db", { cmd: "other" }, ["/db"]],
  ["PUT /v2/apps/s/*", relabelled, ["/s/www"]],
  [
    "PUT /v2/apps",
    [
      { id: "/s/www", ...relabelled },
      { id: "/db", cmd: "other" },
    ],
    ["/s/www"],
  ],
  ["PUT /v2/groups/s", { scaleBy: 2 }, ["/s/www"]],
])("%s emits api_post_event for proxies written for upstream Marathon", async (line, body, ids) => {
  const world = shop();
  world.update("/s/www", { instances: 3 });
  const { ask, events } = apiOf(world);
  await ask(`${line}?force=true`, body);
  const [eventType, uri] = ["api_post_event", line.split(" ")[1]];
  expect(events).toMatchObject(
    ids.map((id) => ({ eventType, uri, clientIp: "10.0.0.9", appDefinition: { id } })),
  );
});

describe("reading apps", () => {
  test.each([
    ["/v2/apps", ["/s/www", "/db"]],
    ["/v2/apps?cmd=sERV", ["/s/www"]],
    ["/v2/apps?id=DB", ["/db"]],
    ["/v2/apps?id=db&cmd=serve", []],
    ["/v2/apps?id=db&label=tier", []],
    ["/v2/apps?cmd=tor", ["/db"]],
    ["/v1/apps/search?cmd=tor", ["/db"]],
    ["/v1/apps/search?id=ww", ["/s/www"]],
    ["/v1/apps/search?cmd=store", ["/db"]],
    ["/v1/apps/search?id=db&cmd=Serve", []],
  ])("GET %s lists the apps that match its filters: %j", async (path, ids) => {
    const { body } = await recordingApi().ask<Listed | { apps: Listed }>(`GET ${path}`);
    expect(idsOf("apps" in body ? body.apps : body)).toEqual(ids);
  });

  test("a dotted embed name such as group.apps.tasks is identified by its last part", () => {
    expect(
      [...embedsOf(["group.groups.apps.tasks", "group.apps.taskStats", "readiness", "apps.odd"])].sort(),
    ).toEqual(["counts", "deployments", "readiness", "taskStats", "tasks"]);
  });

  test("tasks that are not running yet count as staged, and a task that Marathon is stopping shows TASK_KILLING", async () => {
    const world = new World();
    world.create({ id: "a", cmd: "x", instances: 0 });
    insertInstance(world, "/a", "0", { goal: "stopped" });
    for (const condition of ["launching", "staging", "starting", "unreachable"] as const)
      insertInstance(world, "/a", condition, { condition });
    const { body } = await apiOf(world).ask("GET /v2/apps/a");
    expect(body).toMatchObject({ app: { tasksStaged: 3, tasksRunning: 1 } });
    expect(body).toHaveProperty("app.tasks.0.state", "TASK_KILLING");
  });

  test("an app path that ends in /* lists all apps of that group", async () => {
    expect((await recordingApi().ask("GET /v2/apps/s/*")).body).toMatchObject({ "*": [{ id: "/s/www" }] });
  });

  test.each([
    ["/v2/apps", "apps.tasks", "tasks"],
    ["/v2/apps", "apps.readiness", "readinessCheckResults"],
    ["/v2/apps", "unreadable", "unreadable"],
    ["/v2/apps/db", "app.waitsFor", "waitsFor"],
    ["/v2/apps/db/versions", "givenUp", "givenUp"],
  ])("%s needs embed=%s to include the field %s", async (path, embed, field) => {
    const { ask } = recordingApi();
    const has = async (search: string) =>
      JSON.stringify((await ask(`GET ${path}${search}`)).body).includes(`"${field}":`);
    expect([await has(""), await has(`?embed=${embed}`)]).toEqual([false, true]);
  });

  test("an earlier version of an app can be read", async () => {
    const world = shop();
    const { version } = world.state.apps.get("/db") ?? expect.fail();
    world.update("/db", { cmd: "other" });
    const { body } = await apiOf(world).ask(`GET /v2/apps/db/versions/${version}`);
    expect(body).toMatchObject({ cmd: "store", version });
  });

  test("an unreadable app is a 404 that says what to do", async () => {
    const world = shop();
    world.state = { ...world.state, unreadable: new Set(["/odd"]) };
    expect(await apiOf(world).ask("GET /v2/apps/odd")).toMatchObject({
      status: 404,
      body: { message: expect.stringContaining("deploy it again") },
    });
  });

  test("taskStats has the lifetimes of the tasks", async () => {
    const world = new World();
    world.create({ id: "a", cmd: "x", instances: 0 });
    for (const seconds of [10, 90, 1, 3])
      insertInstance(world, "/a", `${seconds}`, { stagedAt: world.date - seconds * 1_000 });
    const { body } = await apiOf(world).ask("GET /v2/apps/a?embed=app.taskStats");
    const lifeTime = { averageSeconds: 26, medianSeconds: 6.5 };
    expect(body).toMatchObject({ app: { taskStats: { totalSummary: { stats: { lifeTime } } } } });
  });

  test("tasks without health checks count as neither healthy nor unhealthy", async () => {
    const counts = { tasksRunning: 3, tasksHealthy: 0, tasksUnhealthy: 0 };
    expect((await recordingApi().ask("GET /v2/apps/s/www")).body).toMatchObject({ app: counts });
  });

  test("an app lists its wait reasons (waitsFor) only if it has an unhealthy instance or a running deployment", async () => {
    const world = new World();
    world.create({ id: "ill", cmd: "x", instances: 0, healthChecks: [{}] });
    world.create({ id: "well", cmd: "x", instances: 0 });
    world.create({ id: "coming", cmd: "x" });
    world.offer({ a1: {} });
    insertInstance(world, "/well", "1", { condition: "staging" });
    const [{ id }] = [insertInstance(world, "/ill", "1"), insertInstance(world, "/ill", "2")];
    const health = [{ alive: false, consecutiveFailures: 1 }];
    world.state = { ...world.state, checks: new Map([["/ill", new Map([[id, { health }]])]]) };
    const { body } = await apiOf(world).ask<{ apps: Listed }>("GET /v2/apps?embed=apps.waitsFor");
    expect(idsOf(body.apps.filter((app) => "waitsFor" in app))).toEqual(["/ill", "/coming"]);
  });
});

describe("listing tasks", () => {
  const www = "s_www\t10001\th1:31000\th1:31002\th2:31004\t\ns_www\t10002\th1:31001\t\n";
  const first = "s_www_10001 10001 h1:31000 h1:31002 h2:31004 \ns_www_10002 10002 h1:31001 \n";

  test.each([
    ["/v2/apps/s/www/tasks", www],
    ["/v2/tasks", `db\t \th1\t\n${www}`],
    ["/v1/endpoints/s/www", first],
    ["/v1/endpoints", `${first}db   h1 \n`],
  ])("%s as text has one line per service port, listing the instances that serve it", async (path, text) => {
    expect((await recordingApi().ask(`GET ${path}`, undefined, "text/plain")).body).toBe(text);
  });

  test("the text is sorted by host and port, and lists only hosts for an app without ports", async () => {
    const world = shop();
    insertInstance(world, "/s/www", "0", { hostPorts: [31_009, 31_008] });
    insertInstance(world, "/db", "0", { host: "h0", hostPorts: [] });
    expect((await apiOf(world).ask("GET /v2/tasks", undefined, "text/plain")).body).toBe(
      "db\t \th0\th1\t\ns_www\t10001\th1:31000\th1:31002\th1:31009\th2:31004\t\ns_www\t10002\th1:31001\th1:31008\t\n",
    );
  });

  test.each([
    ["/v2/tasks", "text/html, text/plain;q=0.5", "string"],
    ["/v2/tasks", "text/plain, application/json", "object"],
    ["/v2/tasks", "*/*", "object"],
    ["/v1/endpoints", "text/plain, application/json;q=0.5", "object"],
    ["/v1/endpoints", "*/*", "string"],
  ])(
    "the Accept header selects text or JSON (path: %s, Accept: %s, type of the body: %s)",
    async (path, accept, kind) => {
      expect(typeof (await recordingApi().ask(`GET ${path}`, undefined, accept)).body).toBe(kind);
    },
  );

  test("endpoints are sorted by host and then by id", async () => {
    const world = shop();
    insertInstance(world, "/s/www", "0", { host: "h3", hostPorts: [] });
    const { body } = await apiOf(world).ask("GET /v1/endpoints/s/www", undefined, "application/json");
    const instances = [
      { id: one, host: "h1", ports: [31_000, 31_001] },
      { id: two, host: "h1", ports: [31_002] },
      { id: three, host: "h2", ports: [31_004] },
      { id: "s_www.0", host: "h3", ports: [] },
    ];
    expect(body).toEqual([{ id: "s/www", ports: [10_001, 10_002], instances }]);
  });

  test.each([
    ["", ["db.1", "db.2", "db.3"]],
    ["?status=running", ["db.1"]],
    ["?status=staging", ["db.2"]],
    ["?status=running&status=staging", ["db.1", "db.2"]],
  ])("GET /v2/tasks%s lists the tasks with the requested status: %j", async (search, ids) => {
    const world = new World();
    world.create({ id: "db", cmd: "x", instances: 0 });
    insertInstance(world, "/db", "1");
    insertInstance(world, "/db", "2", { condition: "starting" });
    insertInstance(world, "/db", "3", { goal: "stopped" });
    const { body } = await apiOf(world).ask<{ tasks: Listed }>(`GET /v2/tasks${search}`);
    expect(idsOf(body.tasks)).toEqual(ids);
  });
});

describe("a proxy that identifies itself", () => {
  function proxied() {
    const [world, proxies] = [shop(), new BridgeTracker()];
    const { ask } = apiOf(world, { proxies: () => proxies });
    const asks = async (search: string) => (await ask(`GET /v2/apps?${search}`)).body;
    return { world, proxies, asks };
  }

  const listsWithoutReceipt = (body: object): boolean => "apps" in body && !("wantsReceipt" in body);

  test("Marathon waits for a proxy that has fetched the routing view, until the proxy confirms that it has applied it", async () => {
    const { world, proxies, asks } = proxied();
    for (const search of ["proxy=p", "view=routing", "view=routing&served=true"])
      expect(await asks(search)).toSatisfy(listsWithoutReceipt);
    expect(proxies.servedUntil(world.monotonic)).toBe(Number.POSITIVE_INFINITY);
    expect(await asks("view=routing&proxy=p")).toSatisfy(listsWithoutReceipt);
    expect(proxies.servedUntil(world.monotonic)).toBe(Number.NEGATIVE_INFINITY);
    expect(await asks("view=routing&proxy=p&served=true")).toEqual({});
    expect([proxies.servedUntil(world.monotonic), proxies.behind()]).toEqual([world.monotonic, []]);
  });

  test("is asked to confirm updates (wantsReceipt) after it has rejected one", async () => {
    const { asks } = proxied();
    await asks("view=routing&proxy=p");
    await asks("view=routing&proxy=p&served=true&refused=true");
    expect(await asks("view=routing&proxy=p")).toMatchObject({ wantsReceipt: true });
  });

  test("is asked to confirm updates (wantsReceipt) while a deployment waits for proxies", async () => {
    const { world, asks } = proxied();
    world.state = { ...world.state, unserved: new Map([["d", 0]]) };
    expect(await asks("view=routing&proxy=p")).toMatchObject({ wantsReceipt: true });
    expect(await asks("view=routing")).not.toHaveProperty("wantsReceipt");
  });
});

const odd = { id: "db", instances: 1, cmd: "x", odd: 1 };
test.each<[string, unknown]>([
  ["POST /v2/apps", odd],
  ["PUT /v2/apps/db", odd],
  ["PUT /v2/apps/s/*", odd],
  ["PUT /v2/apps", [odd]],
  ["PUT /v2/plan", [odd]],
  ["PUT /v2/groups/s", { apps: [odd] }],
  ["PUT /v2/groups/s?dryRun=true", { apps: [odd] }],
  ["PATCH /v2/groups/s", { enforceRole: true, apps: [odd] }],
  ["POST /v1/apps/start", odd],
  ["POST /v1/apps/scale", odd],
])("%s returns warnings about ignored fields before the scheduler's own warnings", async (line, body) => {
  const { headers } = await apiOf(shop(), { run: async () => ({ warnings: ["core"] }) }).ask(line, body);
  expect(headers?.["Warning"]).toEqual([expect.stringContaining("odd"), '299 marathon "core"']);
});

test("each warning is sent as one quoted ASCII line of at most 300 characters", () => {
  expect(warningHeaders(['"ä\\\n"~', "x".repeat(301)], {})).toEqual({
    Warning: [String.raw`299 marathon "\"?\\?\"~"`, `299 marathon "${"x".repeat(300)}"`],
  });
  expect(warningHeaders(Array(21).fill("odd"), {})["Warning"]).toHaveLength(21);
});

test.each<[string, unknown]>([
  ["POST /v2/tasks/keep", { ids: [] }],
  ["POST /v1/apps/stop", { id: "db" }],
  ["POST /v1/tasks/kill?appId=db", undefined],
  ["POST /v2/eventSubscriptions?callbackUrl=http://h/", undefined],
  ["DELETE /v2/queue/waiting/delay", undefined],
])("the request %s fails if the scheduler fails to run its command", async (line, body) => {
  const world = shop();
  world.create({ id: "waiting", cmd: "x" });
  const { ask } = apiOf(world, { run: () => Promise.reject(new Error("not stored")) });
  await expect(ask(line, body)).rejects.toThrow("not stored");
});

test("the response for a new app has its Location, its deployment and no tasks", async () => {
  const counts = { tasksStaged: 0, tasksRunning: 0, tasksHealthy: 0, tasksUnhealthy: 0 };
  const { ask } = recordingApi();
  expect(await ask("POST /v2/apps", { id: "db", cmd: "x" })).toMatchObject({
    headers: { Location: "/db", "Marathon-Deployment-Id": "d" },
    body: { id: "/db", ...counts, deployments: [{ id: "d" }], tasks: [] },
  });
  expect(await ask("POST /v2/groups/s", { id: "n" })).toMatchObject({
    headers: { Location: "/s/n", "Marathon-Deployment-Id": "d" },
  });
});

test.each([
  "GET /v2/apps/db?embed=app.waitsFor",
  "GET /v2/apps/db/versions?embed=givenUp",
  "GET /v2/apps/db/versions/2026-01-01T00:00:00.001Z",
  "GET /v2/apps/db/tasks",
  "GET /v2/apps?view=routing&proxy=p&served=true",
  "DELETE /v2/apps/db/tasks",
  "DELETE /v2/apps/db/tasks/db.1?no_dryRun=true&dryRuns=true",
  "POST /v1/tasks/kill?appId=db",
  "GET /v1/endpoints",
  "GET /v2/groups/s/apps",
  "GET /v2/groups/s/versions/2026-01-01T00:00:00.000Z",
  "GET /v2/deployments/d/end",
  "GET /v2/eventSubscriptions",
  "POST /v2/eventSubscriptions?callbackUrl=http://h/",
  "GET /v2/pods::status",
  "GET /v2/pods/::status",
  "GET /metrics",
])("the request %s returns 200, whether the client accepts JSON or text", async (line) => {
  for (const accept of ["application/json", "text/plain"])
    expect((await recordingApi().ask(line, undefined, accept)).status).toBe(200);
});

test("the audit log names at most 250 apps of a request", async () => {
  const ids = Array.from({ length: 251 }, (_, at) => `a${at}.1`);
  expect((await recordingApi().ask("POST /v2/tasks/keep", { ids })).noted.about).toHaveLength(250);
});

describe("an app with several versions", () => {
  const first = appOf({ healthChecks: [{}], ports: [10_001, 10_002] });
  const [second, scaled] = [released(first, 2), changedInPlace(released(first, 2), 4, { instances: 3 })];
  const askOf = async (line: string, ...scene: Parameters<typeof stateOf>) =>
    (await apiOf(Object.assign(new World(), { state: stateOf(...scene) })).ask(line)).body;

  test("lists its versions, newest first", async () => {
    expect(await askOf("GET /v2/apps/web/versions", [first, second])).toEqual({ versions: [v(2), v(1)] });
  });

  test("counts its tasks by their configuration, and by when they were launched", async () => {
    const tasks = [first, second, second, scaled].map((app, at) => instanceOf(app, `${at}`));
    const running = (count: number) => ({ stats: { counts: { running: count } } });
    expect(await askOf("GET /v2/apps/web?embed=app.taskStats", [first, second, scaled], tasks)).toMatchObject(
      {
        app: {
          taskStats: {
            startedAfterLastScaling: running(1),
            withLatestConfig: running(3),
            withOutdatedConfig: running(1),
            totalSummary: running(4),
          },
        },
      },
    );
  });

  test("shows all timestamps of a task and its health check, and its current service ports", () => {
    const times = { firstSuccess: 2, lastSuccess: 3, lastFailure: 4 };
    const health = [undefined, { alive: true, consecutiveFailures: 5, lastFailureCause: "why", ...times }];
    const looks = {
      stagedAt: 0,
      startedAt: 1,
      host: "h",
      role: "r",
      ipAddresses: ["10.0.0.1"],
      hostPorts: [null, 7],
    };
    const task = instanceOf(scaled, "1", { ...looks, checks: { health } });
    const shown = (app: typeof first) =>
      JSON.parse(JSON.stringify(cachedTaskJson(stateOf([app], [task]), task)));
    const at = (ms: number) => `1970-01-01T00:00:00.00${ms}Z`;
    expect(shown(scaled)).toEqual({
      id: "web.1",
      appId: "/web",
      host: "h",
      slaveId: "a1",
      role: "r",
      version: v(4),
      state: "TASK_RUNNING",
      ports: [7],
      servicePorts: [10_001, 10_002],
      localVolumes: [],
      stagedAt: at(0),
      startedAt: at(1),
      ipAddresses: [{ ipAddress: "10.0.0.1", protocol: "IPv4" }],
      healthCheckResults: [
        {
          ...health[1],
          firstSuccess: at(2),
          lastSuccess: at(3),
          lastFailure: at(4),
          instanceId: "web.1",
          taskId: "web.1",
        },
      ],
    });
    expect(shown(changedInPlace(scaled, 5, { ports: [10_003] })).servicePorts).toEqual([10_003]);
  });

  test("includes its last task failure and wait reasons in /v2/apps only if they are requested with embed", async () => {
    const failure = {
      appId: "/web",
      host: "h",
      message: "m",
      state: "s",
      taskId: "t",
      version: v(1),
      slaveId: "a",
    };
    const failures = new Map([["/web", { ...failure, timestamp: Date.parse(v(3)) }]]);
    const listed = (search: string) =>
      askOf(`GET /v2/apps?${search}`, [second], [], { failures, failed: [failureOf()] });
    expect(await listed("")).not.toHaveProperty("apps.0.lastTaskFailure");
    expect(await listed("embed=apps.failures&embed=apps.waitsFor")).toMatchObject({
      apps: [{ lastTaskFailure: { ...failure, timestamp: v(3) }, tasks: [], waitsFor: expect.any(Array) }],
    });
  });

  test("has its failed deployments listed, newest first", async () => {
    const failed = [failureOf({ id: "old" }), failureOf({ id: "new", at: 1 })];
    expect(await askOf("GET /v2/deployments/failed", [second], [], { failed })).toMatchObject([
      { id: "new" },
      { id: "old" },
    ]);
  });
});

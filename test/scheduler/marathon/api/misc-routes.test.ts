/** The commands and responses for requests about groups, deployments, the queue, events and the leader. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { ApiContext } from "../../../../src/scheduler/marathon/api/api-context.ts";
import { apiOf, insertInstance } from "../support/call-routes.ts";
import { useFakeClock } from "../support/fake-time.ts";
import { appOf, offerOf, queued, stateOf } from "../support/state-fixtures.ts";
import { World } from "../support/world.ts";

const idle = (id: string) => ({ id, cmd: "x", instances: 0 });
const versionOf = (world: World): string => world.state.lastVersion;

describe("groups", () => {
  function nested(): World {
    const world = new World();
    for (const id of ["/g/a", "/g/h/b", "/other"]) world.create(idle(id));
    return world;
  }
  const usual = { kind: "changeGroup", create: false, force: false, dryRun: false, restart: false };
  const version = "2026-01-01T00:00:00.000Z";

  test.each<[string, unknown, object, number]>([
    ["POST /v2/groups", { id: "n" }, { ...usual, id: "/n", create: true }, 201],
    ["POST /v2/groups/n", {}, { id: "/n", create: true }, 201],
    ["POST /v2/groups/g", { id: "n" }, { id: "/g/n" }, 201],
    ["PUT /v2/groups/g/h", { id: "h" }, { ...usual, id: "/g/h" }, 200],
    ["PUT /v2/groups/g?restart=true", {}, { ...usual, restart: true }, 200],
    ["DELETE /v2/groups/g?force=true", undefined, { kind: "deleteGroup", force: true }, 200],
    ["PATCH /v2/groups/g", { enforceRole: true }, { enforceRole: true }, 200],
    ["PUT /v2/groups?force=true", {}, { ...usual, id: "/", force: true }, 200],
    [`PUT /v2/groups/g/versions/${version}`, undefined, { ...usual, id: "/g", update: { version } }, 200],
    [`PUT /v2/groups/g/version/${version}`, undefined, { ...usual, id: "/g", update: { version } }, 200],
    [
      "PATCH /v2/groups/g",
      { enforceRole: false },
      { kind: "enforceRole", id: "/g", enforceRole: false },
      200,
    ],
    ["DELETE /v2/groups/g", undefined, { kind: "deleteGroup", id: "/g", force: false }, 200],
  ])(
    "the request %s with the body %j is translated into a scheduler command",
    async (line, body, command, status) => {
      const run = vi.fn(async (_command: object) => ({}));
      const answer = await apiOf(nested(), { run }).ask(line, body);
      expect([answer.status, run.mock.calls]).toMatchObject([status, [[command]]]);
    },
  );

  test.each<[string, unknown, number, string]>([
    ["GET /v2/groups/none", undefined, 404, "Group '/none' does not exist"],
    ["DELETE /v2/groups/none", undefined, 404, "Group '/none' does not exist"],
    ["GET /v2/groups/g/versions/2001-01-01T00:00:00.000Z", undefined, 404, "in version 2001"],
    ["POST /v2/groups", {}, 400, '"/id"'],
    ["PATCH /v2/groups/g", {}, 400, '"/enforceRole"'],
  ])("the request %s with the body %j is rejected", async (line, body, status, words) => {
    const { ask, commands } = apiOf(nested());
    const answer = await ask(line, body);
    expect([answer.status, JSON.stringify(answer.body)]).toEqual([status, expect.stringContaining(words)]);
    expect(commands).toEqual([]);
  });

  const [a, b] = [[{ id: "/g/a" }], [{ id: "/g/h/b" }]];
  test.each([
    ["", { apps: a, groups: [{ id: "/g/h", apps: b }] }],
    ["?embed=group.apps.counts&embed=odd", { apps: a, groups: [] }],
    ["?embed=group.groups", { apps: [], groups: [{ id: "/g/h", apps: [] }] }],
    ["?embed=group.groups.apps", { apps: a, groups: [{ id: "/g/h", apps: b }] }],
  ])(
    "a group requested with the query '%s' includes only the apps and subgroups that embed selects",
    async (search, holds) => {
      expect((await apiOf(nested()).ask(`GET /v2/groups/g${search}`)).body).toMatchObject(holds);
    },
  );

  test("empty groups are listed under their parents, and deleting an app gives the root group a new version", async () => {
    const world = new World();
    const groups = new Map(["/z", "/g/h"].map((id) => [id, { id, dependencies: [], version }]));
    const removal = "2027-01-01T00:00:00.000Z";
    world.state = { ...world.state, groups, removed: new Map([["/gone", removal]]) };
    expect((await apiOf(world).ask("GET /v2/groups")).body).toMatchObject({
      version: removal,
      groups: [{ id: "/g", version: "1970-01-01T00:00:00.000Z", groups: [{ id: "/g/h" }] }, { id: "/z" }],
    });
  });

  test("a group shows its dependencies and enforceRole, and lists its apps at any depth with their embeds", async () => {
    const world = nested();
    const record = {
      id: "/g",
      dependencies: ["/other"],
      enforceRole: true,
      version: "2027-01-01T00:00:00.000Z",
    };
    world.state = { ...world.state, groups: new Map([["/g", record]]) };
    const { ask } = apiOf(world);
    expect((await ask("GET /v2/groups/g?embed=group.apps.tasks")).body).toMatchObject({
      ...record,
      apps: [{ tasks: [] }],
    });
    expect((await ask("GET /v2/groups/g/apps?embed=apps.tasks")).body).toMatchObject([
      { id: "/g/a", tasks: [] },
      { id: "/g/h/b" },
    ]);
  });

  test("an earlier version of a group is not affected by later removals", async () => {
    const world = nested();
    world.run({ kind: "deleteApp", id: "/g/a", force: true });
    const { body } = await apiOf(world).ask(`GET /v2/groups/versions/${version}`);
    expect(body).toMatchObject({ groups: [{ id: "/g", version }] });
  });

  test("the root group is not listed inside itself, even if it has a stored record", async () => {
    const world = new World();
    world.state = { ...world.state, groups: new Map([["/", { id: "/", dependencies: [], version }]]) };
    expect((await apiOf(world).ask("GET /v2/groups")).body).toMatchObject({
      id: "/",
      version,
      groups: [],
    });
  });

  test("each change or removal of an app in a group is a new version of the group", async () => {
    const world = new World();
    const [first, second, , removal] = [
      () => world.create(idle("/g/a")),
      () => world.create(idle("/g/h/b")),
      () => world.create(idle("/other")),
      () => world.run({ kind: "deleteApp", id: "/g/a", force: true }),
    ].map((change) => change() && versionOf(world));
    const { ask } = apiOf(world);
    expect((await ask("GET /v2/groups/g/versions")).body).toEqual([removal, second, first]);
    expect((await ask("GET /v2/groups/g")).body).toMatchObject({ version: removal });
    const at = async (then = "") => (await ask(`GET /v2/groups/g/versions/${then}`)).body;
    expect(await at(first)).toMatchObject({ version: first, apps: a });
    expect(await at(second)).toMatchObject({ version: second, apps: a, groups: [{ apps: b }] });
    expect(await at(removal)).toMatchObject({ version: removal, apps: [], groups: [{ apps: b }] });
    expect((await ask(`GET /v2/groups/versions/${removal}`)).body).toMatchObject({
      groups: [{ version: removal }],
    });
  });
});

type Fields = readonly Record<string, unknown>[];

describe("deployments", () => {
  function upgrading() {
    const world = new World();
    world.up({ id: "www", cmd: "old" }, { a1: {} });
    const old = versionOf(world);
    world.update("/www", { cmd: "new" });
    world.offer({ a1: {} });
    const [id = ""] = world.state.deployments.keys();
    return { world, old, id, ...apiOf(world) };
  }

  test("wait reasons, their summary and outdated versions are included only on request", async () => {
    const { ask, old } = upgrading();
    const waits = async (search: string) =>
      (await ask<Fields>(`GET /v2/deployments?${search}`)).body[0]?.["waitsFor"];
    const plain = { app: "/www", reasons: expect.any(Array) };
    expect(await waits("")).toBeUndefined();
    expect(await waits("embed=waitsFor")).toEqual([plain]);
    expect(await waits("embed=waitsFor&embed=gist")).toEqual([{ ...plain, gist: expect.any(String) }]);
    expect(await waits("embed=waitsFor&embed=outdated")).toEqual([{ ...plain, outdated: [old] }]);
  });

  test("deleting a deployment starts a rollback, and embed=reverts shows which deployment the rollback reverts", async () => {
    const { ask, id } = upgrading();
    const { status, body } = await ask(`DELETE /v2/deployments/${id}`);
    const listed = async (search: string) => (await ask<Fields>(`GET /v2/deployments?${search}`)).body;
    expect([status, await listed("embed=reverts")]).toMatchObject([
      200,
      [{ id: body["deploymentId"], reverts: id }],
    ]);
    expect((await listed(""))[0]).not.toHaveProperty("reverts");
  });

  test("deleting a deployment with force stops it without a rollback", async () => {
    const { ask, id, world } = upgrading();
    expect(await ask(`DELETE /v2/deployments/${id}?force=true`)).toMatchObject({
      status: 202,
      body: undefined,
    });
    expect(world.deployments()).toBe(0);
  });

  test.each([
    [true, ["h1"], { hasSucceeded: true, proxiesBehind: ["h1"] }],
    [true, [], { hasSucceeded: true }],
    [false, ["h1"], { hasSucceeded: false }],
    [undefined, ["h1"], {}],
  ])(
    "a deployment's outcome lists the lagging proxies only if it succeeded (succeeded: %s, lagging: %j, response: %j)",
    async (end, behind, told) => {
      const { ask } = apiOf(new World(), {
        hasSucceeded: (id) => (id === "d" ? end : undefined),
        proxiesBehind: () => behind,
      });
      expect((await ask("GET /v2/deployments/d/end")).body).toEqual(told);
    },
  );

  test("with waitMs, a request for the outcome is held until that deployment ends, for two seconds at most", async () => {
    useFakeClock();
    const world = new World();
    world.create({ id: "a", cmd: "x" });
    const [id] = world.state.deployments.keys();
    let outcome: boolean | undefined;
    const { ask, hub } = apiOf(world, { hasSucceeded: () => outcome });
    const answers: unknown[] = [];
    const wait = (of: string) =>
      void ask(`GET /v2/deployments/${of}/end?waitMs=60000`).then(({ body }) => answers.push(body));
    const answersAfter = (ms: number) => vi.advanceTimersByTimeAsync(ms).then(() => answers.splice(0));
    wait("unknown");
    expect(await answersAfter(0)).toEqual([{}]);
    wait(id);
    hub.publish({ eventType: "deployment_success", timestamp: "", id: "another" });
    expect([await answersAfter(1_999), await answersAfter(1)]).toEqual([[], [{}]]);
    wait(id);
    expect(await answersAfter(1)).toEqual([]);
    outcome = true;
    hub.publish({ eventType: "deployment_success", timestamp: "", id });
    expect(await answersAfter(0)).toEqual([{ hasSucceeded: true }]);
    expect((await ask(`GET /v2/deployments/${id}/end?waitMs=-1`)).status).toBe(400);
  });
});

describe("the queue", () => {
  test("wait reasons are given for the first 25 queued apps and the first 10 deployments", async () => {
    const world = new World();
    for (let count = 0; count < 26; count += 1) world.create({ id: `a${count}`, cmd: "x" });
    const { ask } = apiOf(world);
    const { queue } = (await ask<{ queue: Fields }>("GET /v2/queue?embed=waitsFor")).body;
    const deployments = (await ask<Fields>("GET /v2/deployments?embed=waitsFor")).body;
    expect([queue, deployments].map((all) => all.findIndex((one) => !("waitsFor" in one)))).toEqual([25, 10]);
  });

  test.each([
    ["embed=gist", true, []],
    ["embed=waitsFor", false, ["waitsFor"]],
    ["embed=waitsFor", true, ["waitsFor", "tellsFailure"]],
    ["embed=waitsFor&embed=gist", false, ["waitsFor", "gist"]],
  ])(
    "a queue entry includes wait reasons only on request (query: %s, a task has failed: %s, extra fields: %j)",
    async (search, hasFailed, fields) => {
      const world = new World();
      world.create({ id: "www", cmd: "x" });
      if (hasFailed) world.offer({ a1: {} });
      for (const one of world.instances("/www"))
        world.status(one, "TASK_FAILED", { message: "exited with 1" });
      const { queue } = (await apiOf(world).ask<{ queue: Fields }>(`GET /v2/queue?${search}`)).body;
      expect(["waitsFor", "tellsFailure", "gist"].filter((name) => name in (queue[0] ?? {}))).toEqual(fields);
    },
  );

  test("an unused offer is shown with its agent", async () => {
    const world = new World();
    world.create({ id: "www", cmd: "x", cpus: 64 });
    world.offer({ a1: { attributes: { rack: "r1" } } });
    const offer = {
      id: "O1",
      hostname: "a1.local",
      agentId: "a1",
      attributes: [{ name: "rack", text: "r1" }],
    };
    const { body } = await apiOf(world).ask("GET /v2/queue?embed=lastUnusedOffers");
    expect(body).toMatchObject({ queue: [{ lastUnusedOffers: [{ offer }] }] });
  });

  test("a launch delay is shown rounded up to whole seconds, and as overdue once it has passed", async () => {
    const world = new World();
    world.create({ id: "www", cmd: "x", backoffSeconds: 10, backoffFactor: 1 });
    world.offer({ a1: {} });
    for (const one of world.instances("/www")) world.status(one, "TASK_FAILED");
    const delayAfter = async (ms: number) => {
      world.monotonic += ms;
      return (await apiOf(world).ask<{ queue: Fields }>("GET /v2/queue")).body.queue[0]?.["delay"];
    };
    expect([await delayAfter(9_900), await delayAfter(200)]).toEqual([
      { timeLeftSeconds: 1, overdue: false },
      { timeLeftSeconds: 0, overdue: true },
    ]);
  });

  test("the metrics have upstream's format, and report deployments, uptime, memory and a lost master", async () => {
    const spies = [
      vi.spyOn(process, "uptime").mockReturnValue(6.6),
      vi.spyOn(process.memoryUsage, "rss").mockReturnValue(123),
    ];
    for (const spy of spies) onTestFinished(() => spy.mockRestore());
    const world = new World();
    world.create({ id: "www", cmd: "x" });
    world.send({ type: "disconnected" });
    const gauges = expect.objectContaining({
      "marathon.deployments.active.gauge": { value: 1 },
      "marathon.mesos.connected.gauge": { value: 0 },
      "marathon.uptime.gauge.seconds": { value: 7 },
      "marathon.memory.rss.gauge.bytes": { value: 123 },
    });
    expect((await apiOf(world).ask("GET /metrics")).body).toEqual({
      version: "4.0.0",
      gauges,
      counters: {},
      histograms: {},
      meters: {},
      timers: {},
    });
  });

  test("the launch delay can be reset only for a queued app", async () => {
    const world = new World();
    world.create({ id: "www", cmd: "x" });
    const { ask, commands } = apiOf(world);
    expect((await ask("DELETE /v2/queue/none/delay")).status).toBe(404);
    expect((await ask("DELETE /v2/queue/www/delay")).status).toBe(204);
    expect(commands).toEqual([{ kind: "resetDelay", id: "/www" }]);
  });

  test("the metrics count queued and unhealthy instances, and report the connection to Mesos", async () => {
    const world = new World();
    world.create({ id: "ill", cmd: "x", healthChecks: [{ protocol: "MESOS_TCP" }] });
    world.offer({ a1: {} });
    for (const one of world.instances("/ill"))
      for (const healthy of [true, false]) world.status(one, "TASK_RUNNING", { healthy });
    for (const instances of [2, 3]) world.create({ id: `a${instances}`, cmd: "x", instances });
    expect((await apiOf(world).ask("GET /metrics")).body["gauges"]).toMatchObject({
      "marathon.launchqueue.instances.gauge": { value: 5 },
      "marathon.instances.unhealthy.gauge": { value: 1 },
      "marathon.mesos.connected.gauge": { value: 1 },
    });
  });
});

describe("Marathon's own endpoints", () => {
  const nobody = { leader: () => undefined, isLeader: () => false };
  const noLeader = { message: "There is no leader" };

  test.each<[string, Partial<ApiContext>, number, object]>([
    ["GET /v2/leader", {}, 200, { leader: "m1:8080" }],
    ["GET /v2/leader?embed=contenders", {}, 200, { leader: "m1:8080", contenders: ["m1:8080", "m2:8080"] }],
    ["GET /v2/leader", nobody, 404, noLeader],
    ["DELETE /v2/leader", nobody, 404, noLeader],
    ["DELETE /v2/leader?backup=file:///b", {}, 400, { message: expect.stringContaining("backup parameter") }],
    [
      "DELETE /v2/leader?restore=file:///b",
      {},
      400,
      { message: expect.stringContaining("restore parameter") },
    ],
  ])(
    "the request %s returns the leader's address, or an error that says why it cannot (case %#)",
    async (line, more, status, body) => {
      const answer = await apiOf(new World(), more).ask(line);
      expect([answer.status, answer.body]).toEqual([status, body]);
    },
  );

  test("DELETE /v2/leader makes the leader abdicate", async () => {
    const abdicate = vi.fn();
    expect((await apiOf(new World(), { abdicate }).ask("DELETE /v2/leader")).status).toBe(200);
    expect(abdicate).toHaveBeenCalledOnce();
  });

  test("/v2/info shows callbacks without their secrets", async () => {
    expect((await apiOf(new World()).ask("GET /v2/info")).body).toMatchObject({
      event_subscriber: { type: "http_callback", http_endpoints: ["http://ui/hook"] },
    });
  });

  test.each([
    ["*/*", { text: "pong", type: "text/plain; charset=utf-8" }],
    ["application/json", { json: "pong" }],
    ["image/png", undefined],
  ])(
    "/ping returns pong as text or JSON, or no body, depending on the Accept header (%s)",
    async (accept, body) => {
      const { response } = await apiOf(new World()).ask("GET /ping", undefined, accept);
      expect(response.body).toEqual(body);
    },
  );
});

describe("events", () => {
  async function read({ ask }: ReturnType<typeof apiOf>, search = "") {
    const { response } = await ask(
      `GET /v2/events?${search}`,
      undefined,
      "text/html, text/event-stream;q=0.9",
    );
    const closing = new AbortController();
    const reader = { heard: [] as string[], isSlow: false, headers: response.headers, closing };
    onTestFinished(() => closing.abort());
    if (response.body === undefined || !("stream" in response.body)) return expect.fail("no stream");
    await response.body.stream({
      write: (chunk) => reader.heard.push(Buffer.from(chunk).toString()) > 0 && !reader.isSlow,
      pipe: async () => undefined,
      end: () => closing.abort(),
      closed: closing.signal,
    });
    return reader;
  }
  const event = (eventType: string) => ({ eventType, timestamp: "t" });

  test("a request that does not accept an event stream gets 405", async () => {
    expect((await apiOf(new World()).ask("GET /v2/events")).status).toBe(405);
  });

  test("a client gets the event types that it requests, and its attach and detach are published", async () => {
    const marathon = apiOf(new World());
    const { heard, closing, headers } = await read(marathon, "event_type=a");
    for (const type of ["a", "b", "a"]) marathon.hub.publish(event(type));
    closing.abort();
    marathon.hub.publish(event("a"));
    expect(heard).toEqual(Array(2).fill('event: a\r\ndata: {"eventType":"a","timestamp":"t"}\r\n\r\n'));
    expect(headers).not.toHaveProperty("x-heartbeat-ms");
    expect(marathon.events.filter((one) => "remoteAddress" in one)).toMatchObject([
      {
        eventType: "event_stream_attached",
        remoteAddress: "10.0.0.9",
        timestamp: "2026-01-01T00:00:00.000Z",
      },
      { eventType: "event_stream_detached", remoteAddress: "10.0.0.9" },
    ]);
  });

  test("a stream with view=routing carries only each event's type, and sends heartbeats at the announced interval", async () => {
    useFakeClock();
    const { heard, headers } = await read(apiOf(new World()), "view=routing");
    vi.advanceTimersByTime(2_500);
    expect(heard).toEqual([
      'event: event_stream_attached\r\ndata: {"eventType":"event_stream_attached"}\r\n\r\n',
      "\r\n",
    ]);
    expect(headers).toMatchObject({ "x-heartbeat-ms": "2500" });
  });

  test("a client that was dropped as too slow gets no more writes", async () => {
    const marathon = apiOf(new World());
    const reader = await read(marathon, "event_type=a");
    reader.isSlow = true;
    for (const type of ["a", "a"]) marathon.hub.publish(event(type));
    expect(reader.heard).toHaveLength(1);
  });

  test("all streams end when another Marathon becomes leader", async () => {
    const marathon = apiOf(new World());
    const { closing, heard } = await read(marathon, "event_type=a");
    marathon.hub.dismissAll();
    marathon.hub.publish(event("a"));
    expect([closing.signal.aborted, heard]).toEqual([true, []]);
  });

  test("a client address can have at most 500 event streams open", async () => {
    useFakeClock();
    const marathon = apiOf(new World());
    const readers = [];
    for (let count = 0; count < 501; count += 1) readers.push(await read(marathon, "event_type=a"));
    expect(readers.flatMap(({ closing }, at) => (closing.signal.aborted ? [at] : []))).toEqual([0]);
  });

  test("a callback can be added and removed, and the resulting events omit its secrets", async () => {
    const { ask, events } = apiOf(new World());
    const callbackUrl = "https://ann:pw@ui/hook?token=t";
    const path = `/v2/eventSubscriptions?${new URLSearchParams({ callbackUrl })}`;
    expect((await ask(`POST ${path}`)).body).toEqual({
      eventType: "subscribe_event",
      callbackUrl,
      clientIp: "10.0.0.9",
      timestamp: "2026-01-01T00:00:00.000Z",
    });
    expect((await ask("GET /v2/eventSubscriptions")).body).toEqual({ callbackUrls: [callbackUrl] });
    await ask(`DELETE ${path}`);
    expect((await ask("GET /v2/eventSubscriptions")).body).toEqual({ callbackUrls: [] });
    expect(events).toMatchObject([
      { eventType: "subscribe_event", callbackUrl: "https://ui/hook" },
      { eventType: "unsubscribe_event", callbackUrl: "https://ui/hook" },
    ]);
  });

  test.each([
    ["of 2,048 characters", "http://h/".padEnd(2_048, "x"), undefined],
    [
      "that is longer",
      "http://h/".padEnd(2_049, "x"),
      `'${"http://h/".padEnd(2_048, "x")}' is not a valid callbackUrl`,
    ],
    ["of another protocol", "ftp://h/", "'ftp://h/' is not a valid callbackUrl"],
  ])("a callback must be an HTTP URL within the length limit: a URL %s", async (_, url, refusal) => {
    const { body } = await apiOf(new World()).ask(`POST /v2/eventSubscriptions?callbackUrl=${url}`);
    expect(body["message"]).toBe(refusal);
  });

  test.each(["GET", "POST", "DELETE"])(
    "if callbacks are disabled, %s /v2/eventSubscriptions says so",
    async (method) => {
      const info = { acceptsCallbacks: false } as ApiContext["info"];
      const { ask } = apiOf(new World(), { info });
      expect(await ask(`${method} /v2/eventSubscriptions?callbackUrl=http://h/`)).toMatchObject({
        status: 400,
        body: { message: expect.stringContaining("is not running") },
      });
    },
  );
});

test("the queue reports all offer counts, and the roles and values of unused offers", async () => {
  const cpus = { name: "cpus", type: "SCALAR", scalar: { value: 1 } } as const;
  const resources = [
    cpus,
    { ...cpus, role: "own" },
    { ...cpus, role: "own", allocation_info: { role: "given" } },
  ];
  const attributes = [{ name: "racks", type: "SET", set: { item: ["r"] } } as const];
  const refused = [{ offers: [{ ...offerOf("a1"), resources, attributes }], reason: "InsufficientCpus" }];
  const lastOffers = { processed: 4, rejections: { last: 3 }, refused, at: 0 };
  const entry = queued(appOf(), {
    processedOffers: 7,
    unusedOffers: 6,
    rejections: { ever: 5 },
    lastOffers,
  } as object);
  const state = stateOf([appOf()], [], { queue: new Map([["/web", entry]]), settings: { role: "web" } });
  const { body } = await apiOf(new World(), { state: () => state }).ask(
    "GET /v2/queue?embed=lastUnusedOffers",
  );
  const offer = {
    resources: ["*", "own", "given"].map((role) => ({ role, scalar: 1 })),
    attributes: [{ set: ["r"] }],
  };
  const processedOffersSummary = {
    processedOffersCount: 7,
    unusedOffersCount: 6,
    rejectSummaryLastOffers: [{ reason: "last", declined: 3, processed: 4 }],
    rejectSummaryLaunchAttempt: [{ reason: "ever", declined: 5, processed: 7 }],
  };
  expect(body).toMatchObject({
    queue: [{ role: "web", processedOffersSummary, lastUnusedOffers: [{ offer }] }],
  });
});

test("each Prometheus metric has a description, and a standby reports zero for cluster metrics", async () => {
  const world = new World();
  world.group("/g", { apps: [idle("a"), idle("b")] });
  const conditions = ["launching", "staging", "starting", "running", "unreachable", "unreachable"] as const;
  for (const [at, condition] of conditions.entries()) insertInstance(world, "/g/a", `${at}`, { condition });
  const told = async (leads: boolean) => {
    const { body } = await apiOf(world, { isLeader: () => leads }).ask<string>("GET /metrics/prometheus");
    return [...body.matchAll(/^# HELP marathon_(\w+) (.*)\n# TYPE \w+ gauge\n\w+ (\d+)$/gm)].map((found) =>
      found.slice(1),
    );
  };
  expect(await told(true)).toEqual([
    ["apps_active_gauge", "Number of apps", "2"],
    ["deployments_active_gauge", "Number of deployments", "0"],
    ["groups_active_gauge", "Number of groups", "1"],
    ["instances_running_gauge", "Instances that are running", "1"],
    ["instances_staged_gauge", "Instances that are staged", "3"],
    ["instances_unhealthy_gauge", "Instances that are unhealthy", "0"],
    ["instances_unreachable_gauge", "Instances that are unreachable", "2"],
    ["launchqueue_instances_gauge", "Instances waiting to be launched", "0"],
    ["mesos_connected_gauge", expect.stringContaining("Mesos master"), "1"],
    ["leader_gauge", expect.stringContaining("leader"), "1"],
    ["uptime_gauge_seconds", expect.stringContaining("Seconds"), expect.any(String)],
    ["memory_rss_gauge_bytes", expect.stringContaining("Memory"), expect.any(String)],
  ]);
  expect((await told(false)).slice(0, 10).map(([, , value]) => value)).toEqual(Array(10).fill("0"));
  const { body } = await apiOf(world).ask<{ tasks: Fields }>("GET /v2/tasks?status=staging");
  expect(body.tasks).toHaveLength(3);
});

test("/v2/info shows only the flags that upstream Marathon shows", async () => {
  const names =
    `access_control_allow_origin checkpoint decline_offer_duration default_network_name failover_timeout
    framework_name hostname local_port_max local_port_min master mesos_leader_ui_url mesos_role mesos_user
    reconciliation_interval task_launch_timeout`.split(/\s+/);
  const shown = Object.fromEntries(names.map((name) => [name, name]));
  const info = { marathonConfig: { ...shown, drain_time: 1 } } as unknown as ApiContext["info"];
  expect((await apiOf(new World(), { info }).ask("GET /v2/info")).body["marathon_config"]).toEqual(shown);
});

test("creating a pod is a 501, and /v2/history returns the history of the app in the path", async () => {
  const { ask } = apiOf(new World(), { history: (text) => [{ timestamp: "t", text }] });
  expect((await ask("POST /v2/pods", {})).status).toBe(501);
  expect((await ask("GET /v2/history/a/b")).body).toEqual({ history: [{ timestamp: "t", text: "/a/b" }] });
});

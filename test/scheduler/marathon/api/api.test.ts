import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { readServedApps } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { soleLeadership } from "../../../../src/scheduler/marathon/leadership.ts";
import { type RunningMarathon, runMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { seeded } from "../../../support/seeded.ts";

let marathon: RunningMarathon;
let store: MemoryStore;

const start = (): Promise<RunningMarathon> =>
  runMarathon({
    bindIp: "127.0.0.1",
    port: 0,
    hostname: "127.0.0.1",
    detector: { current: undefined, onChange: () => () => undefined, close: () => undefined },
    leadership: soleLeadership,
    store,
    framework: { user: "nobody", name: "marathon" },
    log: () => undefined,
    random: seeded(7),
  });
beforeEach(async () => {
  store = new MemoryStore();
  marathon = await start();
});
afterEach(() => marathon.stop());

const call = (path: string, init: RequestInit = {}): Promise<Response> =>
  fetch(`${marathon.url}${path}`, { redirect: "manual", ...init });
const send = (method: string, path: string, body?: unknown): Promise<Response> =>
  call(path, { method, body: body === undefined ? undefined : JSON.stringify(body) });

/** Replaces the UUIDs, timestamps and ports that differ between runs. */
const maskVolatile = (text: string): string =>
  text
    .replaceAll(/[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}/g, "<uuid>")
    .replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, "<time>")
    .replaceAll(/127\.0\.0\.1:\d+/g, "<self>");

const statusAndBody = async (answer: Response): Promise<string> =>
  maskVolatile(`${answer.status} ${await answer.text()}`);
const app = { id: "www", cmd: "serve", cpus: 0.1, mem: 32 };
const uuid = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/;

describe("apps", () => {
  test("view=routing returns the app fields that proxies read, and omits the rest", async () => {
    const checks = [{ path: "/up", timeoutSeconds: 7 }, { command: { value: "long command" } }];
    const ports = [{ containerPort: 80, servicePort: 10_100, protocol: "tcp,udp" }];
    const docker = { image: "long", parameters: [{ key: "env", value: "long" }] };
    const own = { cmd: "long", env: { A: "long" }, labels: { HAPROXY_0_VHOST: "a.example.com" } };
    const container = { type: "DOCKER", docker, portMappings: ports };
    const networks = [{ mode: "container/bridge" }];
    await send("POST", "/v2/apps", { ...app, ...own, healthChecks: checks });
    await send("POST", "/v2/apps", { ...app, ...own, id: "boxed", container, networks });
    const [whole = "", brief = ""] = await Promise.all(
      ["", "&view=routing"].map(
        async (view) => await (await call(`/v2/apps?embed=apps.tasks${view}`)).text(),
      ),
    );
    expect(brief).not.toContain("long");
    expect(readServedApps(JSON.parse(brief))).toEqual(readServedApps(JSON.parse(whole)));
    expect(readServedApps(JSON.parse(brief))).toHaveLength(2);
  });

  test("POST returns 201 with the app, a Location header and the deployment", async () => {
    const answer = await send("POST", "/v2/apps", app);
    const body = (await answer.json()) as Record<string, unknown>;
    expect(answer.status).toBe(201);
    expect(answer.headers.get("location")).toBe("/www");
    expect(answer.headers.get("marathon-deployment-id")).toMatch(uuid);
    expect(body).toMatchObject({
      id: "/www",
      tasksStaged: 0,
      tasksRunning: 0,
      tasksHealthy: 0,
      tasksUnhealthy: 0,
      deployments: [{ id: answer.headers.get("marathon-deployment-id") }],
    });
  });

  test("an app whose ZooKeeper node denies access is listed as unreadable and is never overwritten", async () => {
    for (const id of ["odd", "good"]) await send("POST", "/v2/apps", { ...app, id });
    await marathon.stop();
    const closed = { value: new Uint8Array(), version: 0, isClosed: true } as const;
    store.values.set("/apps/odd", closed);
    marathon = await start();
    const list = await call("/v2/apps?embed=unreadable");
    expect(await list.json()).toMatchObject({ apps: [{ id: "/good" }], unreadable: ["/odd"] });
    expect(await statusAndBody(await send("PUT", "/v2/apps/odd?force=true", app))).toMatch(
      /^422 .*\/apps\/odd .*setAcl/,
    );
    expect(store.values.get("/apps/odd")).toBe(closed);
    expect((await send("PUT", "/v2/apps/good?force=true", { ...app, id: "good" })).status).toBe(200);
  });

  test("a body that starts with a byte order mark is accepted", async () => {
    const answer = await call("/v2/apps", { method: "POST", body: `\uFEFF${JSON.stringify(app)}` });
    expect(answer.status).toBe(201);
  });

  test("every response forbids caching and names the leader", async () => {
    const { headers } = await call("/v2/apps");
    expect(headers.get("cache-control")).toBe("no-cache, no-store, must-revalidate");
    expect(headers.get("pragma")).toBe("no-cache");
    expect(headers.get("expires")).toBe("0");
    expect(headers.get("x-frame-options")).toBe("DENY");
    expect(headers.get("x-marathon-leader")).toBe(marathon.url);
  });

  test("an app is already in the store when its POST returns", async () => {
    await send("POST", "/v2/apps", app);
    expect([...store.values.keys()].filter((key) => key.startsWith("/apps"))).toEqual(["/apps/www"]);
  });

  test("a store failure is a 503, and the rejected app does not exist afterwards", async () => {
    store.fault = new Error("disk full");
    expect((await send("POST", "/v2/apps", app)).status).toBe(503);
    store.fault = undefined;
    await expect.poll(async () => (await call("/v2/apps")).json()).toEqual({ apps: [] });
  });

  test.each<[string, string, unknown, string]>([
    ["PATCH", "/v2/apps/none", { instances: 1 }, `404 {"message":"App '/none' does not exist"}`],
    ["GET", "/v2/apps/none", undefined, `404 {"message":"App '/none' does not exist"}`],
    ["GET", "/v2/apps/none/versions", undefined, `404 {"message":"App '/none' does not exist"}`],
    ["DELETE", "/v2/apps/none", undefined, `404 {"message":"App '/none' does not exist"}`],
    ["GET", "/v2/groups/none", undefined, `404 {"message":"Group '/none' does not exist"}`],
    ["POST", "/v2/apps", app, `409 {"message":"An app with id [/www] already exists."}`],
    [
      "POST",
      "/v2/apps",
      { cmd: "x" },
      `400 {"message":"Invalid JSON","details":[{"path":"/id","errors":["error.path.missing"]}]}`,
    ],
    [
      "PUT",
      "/v2/apps/www",
      { instances: 2 },
      `409 {"message":"App is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.","deployments":[{"id":"<uuid>"}]}`,
    ],
    [
      "PUT",
      "/v2/apps/www",
      { version: "x", instances: 2 },
      `422 {"message":"Object is not valid","details":[{"path":"/","errors":["The 'version' field may only be combined with the 'id' field."]}]}`,
    ],
    [
      "PUT",
      "/v2/apps/www?force=true",
      { version: "2000-01-01T00:00:00.000Z" },
      `404 {"message":"App '/www' does not exist in version <time>"}`,
    ],
    [
      "PUT",
      "/v2/apps/www?force=true",
      { instances: "x" },
      `400 {"message":"Invalid JSON","details":[{"path":"/instances","errors":["error.expected.jsnumber"]}]}`,
    ],
    ["PUT", "/v2/apps/www?force=True", { instances: 2 }, `200 {"version":"<time>","deploymentId":"<uuid>"}`],
    ["PUT", "/v2/apps/new", { cmd: "x" }, `201 {"version":"<time>","deploymentId":"<uuid>"}`],
    ["PUT", "/v2/apps/g/new", { id: "new", cmd: "x" }, `201 {"version":"<time>","deploymentId":"<uuid>"}`],
    ["PUT", "/v2/apps/new", { id: "/other", cmd: "x" }, `201 {"version":"<time>","deploymentId":"<uuid>"}`],
    [
      "PUT",
      "/v2/apps?force=true",
      [{ id: "www" }, { id: "new", cmd: "x", cpus: -2 }],
      `422 {"message":"Object is not valid","details":[{"path":"(1)/cpus","errors":["got -2, expected 0 or more"]}]}`,
    ],
    [
      "PUT",
      "/v2/apps",
      Array.from({ length: 5_001 }, () => app),
      `422 {"message":"Object is not valid","details":[{"path":"/","errors":["got 5001, expected 5000 or less: apps and groups in one request"]}]}`,
    ],
    [
      "PUT",
      "/v2/groups/g",
      { groups: [{ id: "h", apps: Array.from({ length: 5_000 }, () => app) }] },
      `422 {"message":"Object is not valid","details":[{"path":"/","errors":["got 5002, expected 5000 or less: apps and groups in one request"]}]}`,
    ],
    [
      "POST",
      "/v2/pods",
      {},
      '501 {"message":"Pods are not supported: define each container as an app in one group"}',
    ],
    ["GET", "/v2/pods::status", undefined, "200 []"],
    ["GET", "/v2/pods/::status", undefined, "200 []"],
    ["DELETE", "/v2/apps/www", undefined, `200 {"version":"<time>","deploymentId":"<uuid>"}`],
    [
      "POST",
      "/v2/apps/www/restart?force=true",
      undefined,
      `200 {"version":"<time>","deploymentId":"<uuid>"}`,
    ],
    [
      "DELETE",
      "/v2/apps/www/tasks?scale=True&wipe=true",
      undefined,
      `400 {"message":"You cannot use scale and wipe at the same time."}`,
    ],
    ["DELETE", "/v2/apps/www/tasks", undefined, `200 {"tasks":[]}`],
    ["DELETE", "/v2/apps/www/tasks/www.1", undefined, `404 {"message":"Task 'www.1' does not exist"}`],
    ["POST", "/v2/tasks/delete", { ids: ["www.1"] }, `200 {"tasks":[]}`],
    ["DELETE", "/v2/deployments/none", undefined, `404 {"message":"Deployment none does not exist"}`],
    [
      "DELETE",
      "/v2/queue/none/delay",
      undefined,
      `404 {"message":"Application /none not found in tasks queue."}`,
    ],
    ["DELETE", "/v2/queue/www/delay", undefined, "204 "],
    ["GET", "/v2/tasks", undefined, `200 {"tasks":[]}`],
    ["GET", "/v2/leader", undefined, `200 {"leader":"<self>"}`],
    [
      "DELETE",
      "/v2/leader?backup=file:///tmp/b.tar",
      undefined,
      '400 {"message":"The backup parameter is not supported, and the leader has not changed: use provision backup and provision restore instead"}',
    ],
    [
      "GET",
      "/v2/events",
      undefined,
      '405 {"message":"This endpoint requires the header Accept: text/event-stream"}',
    ],
    ["GET", "/v2/eventSubscriptions", undefined, `200 {"callbackUrls":[]}`],
    ["GET", "/ping", undefined, "200 pong"],
    ["GET", "/v1/endpoints", undefined, "200 www_10000 10000 \n"],
    ["POST", "/v1/tasks/kill?appId=www", undefined, `404 {"message":"No tasks matched your filters"}`],
    ["PATCH", "/v2/groups/", { enforceRole: true }, "200 "],
  ])(
    "the API returns the exact status and body listed for each error and simple request (%s %s)",
    async (method, path, body, expected) => {
      await send("POST", "/v2/apps", app);
      expect(await statusAndBody(await send(method, path, body))).toBe(expected);
    },
  );

  test("invalid JSON is a 400 with the parser's message", async () => {
    const answer = await call("/v2/apps", { method: "POST", body: '{"id":' });
    expect(answer.status).toBe(400);
    expect(await answer.json()).toMatchObject({ message: "Invalid JSON", details: expect.any(String) });
  });

  test("the list can be filtered by id, command and label", async () => {
    await send("POST", "/v2/apps", { ...app, id: "a", labels: { tier: "front" } });
    await send("POST", "/v2/apps", { ...app, id: "b", cmd: "other", labels: { tier: "back" } });
    const ids = async (query: string): Promise<string[]> => {
      const { apps } = (await (await call(`/v2/apps?${query}`)).json()) as { apps: { id: string }[] };
      return apps.map(({ id }) => id);
    };
    expect(await ids("id=A")).toEqual(["/a"]);
    expect(await ids("cmd=oth")).toEqual(["/b"]);
    expect(await ids("label=tier==front")).toEqual(["/a"]);
    expect(await ids("label=tier!=front")).toEqual(["/b"]);
    expect(await ids("label=tier%20in%20(front,back)")).toEqual(["/a", "/b"]);
    expect(await ids("label=tier%20notin%20(front),tier")).toEqual(["/b"]);
  });

  test("versions are listed newest first, and can be read and restored", async () => {
    await send("POST", "/v2/apps", app);
    await send("PUT", "/v2/apps/www?force=true", { cmd: "next" });
    const { versions } = (await (await call("/v2/apps/www/versions")).json()) as { versions: string[] };
    expect(versions.toSorted().toReversed()).toEqual(versions);
    const first = versions.at(-1) ?? "";
    expect(await (await call(`/v2/apps/www/versions/${first}`)).json()).toMatchObject({ cmd: "serve" });
    await send("PUT", "/v2/apps/www?force=true", { version: first });
    expect(await (await call("/v2/apps/www")).json()).toMatchObject({ app: { cmd: "serve" } });
  });

  test("a version is found in any of the timestamp formats that clients use", async () => {
    const { version } = (await (await send("POST", "/v2/apps", app)).json()) as { version: string };
    const bare = version.slice(0, -1);
    for (const said of [bare, `${bare}000Z`, `${bare}+00:00`]) {
      expect((await call(`/v2/apps/www/versions/${said}`)).status, said).toBe(200);
      expect((await call(`/v2/groups/versions/${said}`)).status, said).toBe(200);
      expect((await send("PUT", "/v2/apps/www?force=true", { version: said })).status, said).toBe(200);
      expect((await send("PUT", "/v2/groups?force=true", { version: said })).status, said).toBe(200);
    }
  });

  test("the plain-text task list has one line per service port, even without tasks", async () => {
    await send("POST", "/v2/apps", { ...app, id: "/shop/web", ports: [0, 0] });
    await send("POST", "/v2/apps", { ...app, id: "worker", ports: [] });
    const answer = await call("/v2/tasks", { headers: { Accept: "text/plain" } });
    expect(await answer.text()).toBe("shop_web\t10000\t\nshop_web\t10001\t\nworker\t \t\n");
    expect(answer.headers.get("content-type")).toMatch(/^text\/plain/);
  });
});

describe("deployments and the queue", () => {
  test("deployments and queued apps are listed in the format that clients expect", async () => {
    await send("POST", "/v2/apps", app);
    expect(await statusAndBody(await call("/v2/deployments"))).toBe(
      `200 [{"id":"<uuid>","version":"<time>","affectedApps":["/www"],"affectedPods":[],"steps":[{"actions":[{"action":"StartApplication","app":"/www"}]},{"actions":[{"action":"ScaleApplication","app":"/www"}]}],"currentActions":[{"action":"ScaleApplication","app":"/www","readinessCheckResults":[]}],"currentStep":2,"totalSteps":2}]`,
    );
    const { queue } = (await (await call("/v2/queue")).json()) as { queue: object[] };
    expect(queue).toMatchObject([
      { count: 1, delay: { timeLeftSeconds: 0, overdue: true }, app: { id: "/www" } },
    ]);
  });

  test("deleting a deployment rolls it back with 200, or with force only stops it with 202", async () => {
    const id = async () =>
      (
        (await (await send("PUT", "/v2/apps/www?force=true", { cmd: "x", instances: 1 })).json()) as {
          deploymentId: string;
        }
      ).deploymentId;
    expect((await send("DELETE", `/v2/deployments/${await id()}?force=true`)).status).toBe(202);
    const second = (
      (await (await send("PUT", "/v2/apps/www?force=true", { instances: 2 })).json()) as {
        deploymentId: string;
      }
    ).deploymentId;
    const answer = await send("DELETE", `/v2/deployments/${second}`);
    expect(await statusAndBody(answer)).toBe(`200 {"version":"<time>","deploymentId":"<uuid>"}`);
    expect(await (await call("/v2/apps/www")).json()).toMatchObject({ app: { instances: 1 } });
  });
});

describe("groups", () => {
  const shop = {
    id: "/shop",
    groups: [{ id: "db", apps: [{ id: "pg", cmd: "x" }] }],
    apps: [{ id: "web", cmd: "x" }],
  };

  test("are created, read as a tree, scaled and deleted", async () => {
    const created = await send("POST", "/v2/groups", shop);
    expect([created.status, created.headers.get("location")]).toEqual([201, "/shop"]);
    expect((await send("POST", "/v2/groups", shop)).status).toBe(409);
    const tree = (await (await call("/v2/groups/shop")).json()) as object;
    expect(tree).toMatchObject({
      id: "/shop",
      apps: [{ id: "/shop/web" }],
      groups: [{ id: "/shop/db", apps: [{ id: "/shop/db/pg" }] }],
      dependencies: [],
      pods: [],
    });
    await send("PUT", "/v2/groups/shop?force=true", { scaleBy: 2 });
    expect(await (await call("/v2/apps/shop/web")).json()).toMatchObject({ app: { instances: 2 } });
    expect((await send("DELETE", "/v2/groups/shop?force=true")).status).toBe(200);
    expect((await call("/v2/groups/shop")).status).toBe(404);
    expect(await (await call("/v2/apps")).json()).toEqual({ apps: [] });
  });

  test("get a new version when one of their apps is deleted, and that version lacks the app", async () => {
    const versionOf = async (answer: Promise<Response>) =>
      ((await (await answer).json()) as { version: string }).version;
    await send("POST", "/v2/groups", shop);
    const version = await versionOf(send("DELETE", "/v2/apps/shop/db/pg?force=true"));
    expect([await versionOf(call("/v2/groups/shop")), await versionOf(call("/v2/groups"))]).toEqual([
      version,
      version,
    ]);
    expect((await send("PUT", "/v2/groups/shop?force=true", { version })).status).toBe(200);
    expect((await call("/v2/apps/shop/db/pg")).status).toBe(404);
    await send("DELETE", "/v2/groups/shop?force=true");
  });

  test.each(["versions", "version"])(
    "can be rolled back to a version through the path /%s/",
    async (name) => {
      const { version } = (await (await send("POST", "/v2/groups", shop)).json()) as { version: string };
      await send("PUT", "/v2/groups/shop?force=true", { scaleBy: 2 });
      expect((await send("PUT", `/v2/groups/shop/${name}/${version}?force=true`)).status).toBe(200);
      expect(await (await call("/v2/apps/shop/web")).json()).toMatchObject({ app: { instances: 1 } });
      await send("DELETE", "/v2/groups/shop?force=true");
    },
  );

  test.each([
    ["PUT", "/v2/apps/shop?dryRun=true"],
    ["DELETE", "/v2/groups/shop?dryRun"],
    ["PUT", "/v2/groups/shop?dry_run=true"],
  ])(
    "the request %s %s is rejected, because it does not support that dry-run parameter",
    async (method, path) => {
      const answer = await send(method, path, shop);
      expect([answer.status, await answer.text()]).toEqual([
        400,
        expect.stringContaining("is not supported for this request"),
      ]);
    },
  );

  test("a dry run of a group change returns the deployment steps and changes nothing", async () => {
    const answer = await send("PUT", "/v2/groups/shop?dryRun=true", shop);
    const both = (action: string) => ({
      actions: ["/shop/web", "/shop/db/pg"].map((app) => ({ action, app })),
    });
    expect(await answer.json()).toMatchObject({
      steps: [both("StartApplication"), both("ScaleApplication")],
      plan: ["/shop/web: new, 1 instance will start", "/shop/db/pg: new, 1 instance will start"],
    });
    expect(await (await call("/v2/apps")).json()).toEqual({ apps: [] });
  });

  test("list their apps at /v2/apps/GROUP/*", async () => {
    await send("POST", "/v2/groups", shop);
    const answer = (await (await call("/v2/apps/shop/*")).json()) as { "*": { id: string }[] };
    expect(answer["*"].map(({ id }) => id)).toEqual(["/shop/web", "/shop/db/pg"]);
  });

  test("a group that is too large for a ZooKeeper node is rejected, and the leader keeps working", async () => {
    const apps = Array.from({ length: 4_900 }, (_, n) => ({
      id: `app-with-a-long-name-${"x".repeat(30)}-${n}`,
      cmd: "x",
    }));
    const answer = await send("POST", "/v2/groups", { id: "/many", apps });
    expect(answer.status).toBe(422);
    expect(await answer.text()).toMatch(/deployments\/\S+ would have \d+ bytes in the store/);
    expect((await send("POST", "/v2/apps", { ...app, env: { A: "x".repeat(100_000) } })).status).toBe(201);
  });

  test("a new app cannot take a group's id, or an id below another app", async () => {
    await send("POST", "/v2/groups", shop);
    expect((await send("POST", "/v2/apps", { id: "/shop", cmd: "x" })).status).toBe(422);
    expect((await send("POST", "/v2/apps", { id: "/shop/web/x", cmd: "x" })).status).toBe(422);
  });
});

describe("events", () => {
  test("the event stream ends when its Marathon loses leadership", async () => {
    const stream = await call("/v2/events", { headers: { Accept: "text/event-stream" } });
    await send("DELETE", "/v2/leader");
    expect(await stream.text()).toContain("event_stream_attached");
  });

  test("the event stream uses upstream Marathon's CRLF line endings, and can be filtered by event type", async () => {
    const controller = new AbortController();
    const stream = await call("/v2/events?event_type=deployment_info&event_type=api_post_event", {
      headers: { Accept: "text/event-stream" },
      signal: controller.signal,
    });
    expect(stream.headers.get("content-type")).toMatch(/^text\/event-stream/);
    const reader = stream.body?.getReader();
    await send("POST", "/v2/apps", app);
    let text = "";
    while (!text.includes("api_post_event\r\n") || !text.endsWith("\r\n\r\n")) {
      text += new TextDecoder().decode((await reader?.read())?.value);
    }
    controller.abort();
    const types = [...text.matchAll(/event: (\w+)\r\ndata: \{/g)].map(([, type]) => type);
    expect(new Set(types)).toEqual(new Set(["deployment_info", "api_post_event"]));
  });

  test("changing an app through its group without a restart emits api_post_event, so that proxies are notified", async () => {
    const web = { id: "web", cmd: "x" };
    await send("POST", "/v2/groups", { id: "/told", apps: [web, { ...web, id: "same" }] });
    const controller = new AbortController();
    const stream = await call("/v2/events?event_type=api_post_event", {
      headers: { Accept: "text/event-stream" },
      signal: controller.signal,
    });
    const labels = { HAPROXY_GROUP: "external" };
    await send("PUT", "/v2/groups/told?force=true", {
      apps: [
        { ...web, labels },
        { ...web, id: "same" },
      ],
    });
    const reader = stream.body?.getReader();
    let text = "";
    while (!text.endsWith("\r\n\r\n")) text += new TextDecoder().decode((await reader?.read())?.value);
    controller.abort();
    expect(text.match(/"id":"[^"]+"|"labels":\{"HAPROXY[^}]+\}/g)).toEqual([
      '"id":"/told/web"',
      '"labels":{"HAPROXY_GROUP":"external"}',
    ]);
  });
});

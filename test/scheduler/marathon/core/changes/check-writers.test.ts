import { expect, test } from "vitest";
import { apiOf } from "../../support/call-routes.ts";
import { World } from "../../support/world.ts";

const rolling = { upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 } };
const stopFirst = { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
const compose = { labels: { PROVISION_COMPOSE_SERVICE: "db" } };
const pinned = { constraints: [["hostname", "CLUSTER", "h1"]] };
const inGroup = { groupVolume: { name: "data" } };
const onHost = { hostPath: "/srv/data" };
const pgdata = "/var/lib/postgresql/data";

const mounting = (containerPath: string, source: object = inGroup, image = "custom:1") => ({
  id: "/shop/db",
  portDefinitions: [],
  container: { docker: { image }, volumes: [{ containerPath, mode: "RW", ...source }] },
});
const db = { ...mounting(pgdata, inGroup, "postgres:17"), ...compose, ...stopFirst };

/** The app's first deployment stays in progress, so a change that passes the check gets 409. */
async function clusterWith(app: object) {
  const world = new World();
  const { ask } = apiOf(world);
  const created = await ask("PUT /v2/apps/shop/db?force=true", app);
  expect(created.status, JSON.stringify(created.body)).toBe(201);
  return { world, ask, version: created.body["version"] };
}
const warningsOf = (response: { headers?: Record<string, unknown> }): string =>
  String(response.headers?.["Warning"] ?? "");

test.each<[string, unknown]>([
  ["PUT /v2/apps/shop/db", { instances: 2 }],
  ["PATCH /v2/apps/shop/db", { instances: 2 }],
  ["PUT /v2/apps/shop/*", { instances: 2 }],
  ["PUT /v2/apps", [{ id: "/shop/db", instances: 2 }]],
  ["PUT /v2/plan", [{ id: "/shop/db", instances: 2 }]],
  ["POST /v2/apps", { ...db, id: "/new/db", instances: 2 }],
  ["PUT /v2/groups/shop", { scaleBy: 2 }],
  ["PUT /v2/groups/shop", { apps: [{ ...db, instances: 2 }] }],
  ["PUT /v2/groups/shop", { apps: [{ ...db, ...rolling }] }],
  ["POST /v1/apps/scale", { id: "/shop/db", instances: 2 }],
  ["POST /v1/apps/start", { ...db, id: "/new/db", instances: 2 }],
])("%s refuses a second writer of a database, and warns if forced (%#)", async (line, body) => {
  const { world, ask } = await clusterWith(db);
  const before = world.state.apps;
  expect(await ask(line, body)).toMatchObject({
    status: 422,
    body: {
      message: expect.stringMatching(/PostgreSQL data in data.*deploy\.(replicas|update_config).*force=true/),
    },
  });
  expect(world.state.apps).toBe(before);
  const forced = await ask(`${line}?force=true`, body);
  expect([forced.status < 300, warningsOf(forced)]).toEqual([true, expect.stringContaining("PostgreSQL")]);
});

const nfs = {
  name: "nas",
  provider: "dvdi",
  shared: true,
  options: { "dvdi/driver": "local", "dvdi/type": "nfs" },
};
const parameter = (key: string, value: string) => ({
  container: { docker: { image: "custom:1", parameters: [{ key, value }] } },
  ...pinned,
});

test.each<[string, object]>([
  ["PostgreSQL", mounting("/var/lib/postgresql/")],
  ["PostgreSQL", { ...mounting("/pg"), env: { PGDATA: "/pg/17" } }],
  ["PostgreSQL", { ...mounting(pgdata, onHost), ...compose }],
  ["PostgreSQL", { ...mounting(pgdata, onHost), ...pinned }],
  ["PostgreSQL", mounting(pgdata, onHost)],
  ["PostgreSQL", mounting(pgdata, { external: nfs })],
  [
    "Redis",
    {
      ...mounting("/data"),
      networks: [{ mode: "container/bridge" }],
      container: { ...mounting("/data").container, portMappings: [{ containerPort: 6379 }] },
    },
  ],
  ["MySQL", parameter("volume", "/srv/data:/var/lib/mysql")],
  ["MySQL", parameter("mount", "type=bind,src=/srv/data,dst=/var/lib/mysql")],
  ["MongoDB", mounting("/data/db", inGroup, "mongo")],
  ["Redis", mounting("/data", inGroup, `registry.test:5000/library/redis:7@sha256:${"a".repeat(64)}`)],
  ["RabbitMQ", mounting("/var/lib/rabbitmq")],
  ["OpenSearch", mounting("/usr/share/opensearch/data")],
])("a directory of %s is recognized (%#)", async (engine, app) => {
  const { ask } = await clusterWith(app);
  expect((await ask("PUT /v2/apps/shop/db", { instances: 2 })).body["message"]).toContain(engine);
});

const persistent = { containerPath: "data", mode: "RW", persistent: { size: 16 } };

test.each<[string, object, RegExp]>([
  ["a sole writer", mounting("/data"), /all write to data, which can corrupt/],
  [
    "a sole writer of a host path",
    { ...mounting("/a", onHost), ...compose, ...stopFirst },
    /all write to \/srv/,
  ],
  [
    "a spread database",
    { ...mounting(pgdata, onHost), constraints: [["rack", "GROUP_BY"]] },
    /those on one host.*UNIQUE/,
  ],
  ["an app with a host path", mounting("/logs", onHost), /on one host.*its own host with constraints/],
  [
    "a database per host",
    { ...mounting(pgdata, onHost), ...compose, constraints: [["hostname", "MAX_PER", "1"]] },
    /^$/,
  ],
  ["a service with shared uploads", { ...mounting("/uploads"), ...compose, ...rolling }, /^$/],
  ["a service with uploads on its host", { ...mounting("/uploads", onHost), ...compose, ...rolling }, /^$/],
  [
    "a service with the host's time zone",
    { ...mounting("/a", { hostPath: "/etc/localtime" }), ...compose, ...stopFirst },
    /^$/,
  ],
  ["a reader", mounting(pgdata, { ...inGroup, mode: "RO" }), /^$/],
  ["a database with the label", { ...db, labels: { PROVISION_SHARED_VOLUMES: "true" } }, /^$/],
  [
    "a database on persistent volumes",
    {
      container: {
        docker: { image: "postgres:17" },
        volumes: [persistent, { containerPath: pgdata, hostPath: "data", mode: "RW" }],
      },
    },
    /^$/,
  ],
])("scaling %s is not refused (%#)", async (_what, app, warning) => {
  const { ask } = await clusterWith(app);
  const planned = await ask("PUT /v2/plan", [{ id: "/shop/db", instances: 2 }]);
  expect([planned.status, warningsOf(planned)]).toEqual([200, expect.stringMatching(warning)]);
});

test("a database that already has three instances can be scaled down, stopped and destroyed, but not scaled up", async () => {
  const { ask } = await clusterWith({ ...db, instances: 3 });
  const planned = [0, 1, 2, 3, 4].map((instances) => ask("PUT /v2/plan", [{ id: "/shop/db", instances }]));
  expect((await Promise.all(planned)).map(({ status }) => status)).toEqual([200, 200, 200, 200, 422]);
  expect((await ask("DELETE /v2/apps/shop/db")).status).toBe(200);
});

test("a database that starts first can be deployed unchanged or made stop-first, but not restarted", async () => {
  const app = { ...db, ...rolling };
  const { ask } = await clusterWith(app);
  const plan = async (changed: object) =>
    (await ask("PUT /v2/groups/shop?dryRun=true", { apps: [{ ...app, ...changed }] })).status;
  expect([await plan({}), await plan({ mem: 99, ...stopFirst }), await plan({ mem: 99 })]).toEqual([
    200, 200, 422,
  ]);
  expect((await ask("POST /v2/apps/shop/db/restart")).status).toBe(422);
});

test("a version with two instances is not restored on request, but is when its successor's deployment is reverted", async () => {
  const { world, ask, version } = await clusterWith({ ...db, instances: 2 });
  await ask(`DELETE /v2/deployments/${[...world.state.deployments.keys()][0]}?force=true`);
  world.wait(1_000);
  const { body } = await ask("PUT /v2/apps/shop/db", { instances: 1 });
  for (const line of ["PUT /v2/apps/shop/db", "PUT /v2/groups/shop"])
    expect((await ask(line, { version })).status).toBe(422);
  expect((await ask(`DELETE /v2/deployments/${body["deploymentId"]}`)).status).toBe(200);
  expect(world.state.apps.get("/shop/db")?.instances).toBe(2);
});

test("a one-shot service may mount a database directory and start first", async () => {
  const job = { ...mounting(pgdata), ...rolling, runToCompletion: true };
  expect((await apiOf(new World()).ask("POST /v2/apps", job)).status).toBe(201);
});

test("a backup service may mount a database's volume and start first", async () => {
  const { ask } = await clusterWith(db);
  const backup = { ...mounting(pgdata), ...rolling, id: "/shop/backup" };
  const created = await ask("POST /v2/apps", backup);
  expect([created.status, warningsOf(created)]).toEqual([201, ""]);
  expect((await ask("POST /v2/apps", { ...backup, id: "/alone/db" })).status).toBe(422);
});

test("a custom database image must stop first, even if a stop-first backup service mounts its volume", async () => {
  const { ask } = await clusterWith({ ...mounting(pgdata), ...stopFirst });
  await ask("POST /v2/apps", { ...mounting("/source"), ...stopFirst, id: "/shop/backup" });
  expect((await ask("PUT /v2/apps/shop/db", { ...rolling, mem: 99 })).status).toBe(422);
});

const on = (host: string) => ({ constraints: [["hostname", "IS", host]] });
const production = { ...mounting(pgdata, onHost, "postgres:17"), ...compose, ...stopFirst, ...on("h1") };
const sqlite = { ...production, container: mounting("/files", onHost).container };
const onNfs = { ...production, labels: { PROVISION_PIN_HOST_PATHS: "false" } };

test.each<[string, number, object, object]>([
  ["the same host", 422, production, {}],
  ["no host", 422, production, { constraints: [] }],
  ["the directory of a stopped database", 422, { ...production, instances: 0 }, { instances: 1 }],
  [
    "a directory below",
    422,
    production,
    { container: mounting(pgdata, { hostPath: "/srv/data/x" }).container },
  ],
  ["the same service with an unknown database", 422, sqlite, {}],
  ["another host and a path that all agents share", 422, onNfs, on("h2")],
  ["another host", 201, production, on("h2")],
  ["another path", 201, production, { container: mounting(pgdata, { hostPath: "/srv/data2" }).container }],
  ["a backup service", 201, production, { labels: {}, container: mounting("/source", onHost).container }],
  ["another service that shares files", 201, sqlite, { labels: { PROVISION_COMPOSE_SERVICE: "media" } }],
  ["a volume of its own", 201, db, {}],
])("a second project with %s gets %i", async (_what, status, first, changes) => {
  const { ask } = await clusterWith(first);
  const response = await ask("POST /v2/apps", { ...first, ...changes, id: "/staging/db" });
  expect(response.status, JSON.stringify(response.body)).toBe(status);
  if (status === 422) expect(response.body["message"]).toMatch(/\/srv\/data.*data of \/shop\/db/);
});

test("two projects that already share a directory can be changed and stopped, but the second cannot start again", async () => {
  const { ask } = await clusterWith(production);
  await ask("POST /v2/apps?force=true", { ...production, id: "/staging/db" });
  const plan = async (change: object) =>
    (await ask("PUT /v2/plan", [{ id: "/staging/db", ...change }])).status;
  expect([await plan({ mem: 99 }), await plan({ instances: 0 })]).toEqual([200, 200]);
  await ask("PUT /v2/apps/staging/db?force=true", { instances: 0 });
  expect(await plan({ instances: 1 })).toBe(422);
});

test.each<[string, number, object]>([
  ["a second server", 422, {}],
  ["a client in the server's image", 201, { args: ["pg_dump"] }],
])("%s on a database's volume gets %i", async (_what, status, more) => {
  const { ask } = await clusterWith(db);
  expect((await ask("POST /v2/apps", { ...db, ...more, id: "/shop/other" })).status).toBe(status);
});

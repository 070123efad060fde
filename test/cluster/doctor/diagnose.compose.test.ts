import { expect, test } from "vitest";
import { ago, app, diagnoseCluster } from "../operations/support/cluster-reports.ts";
import { causes, findingsOfKind } from "../operations/support/diagnose-case.ts";
import { probeDefinitions } from "../operations/support/probe-definitions.ts";

const stopped = { instances: 0, tasksRunning: 0, tasks: [] };
const two = (...hosts: string[]) => ({
  instances: 2,
  tasksRunning: 2,
  tasks: hosts.map((host, index) => ({ id: `t${index}`, host })),
});
const capacities = (value: number) => ({
  upgradeStrategy: { minimumHealthCapacity: value, maximumOverCapacity: value },
});
const inGroup = (containerPath: string) => ({ containerPath, mode: "RW", groupVolume: { name: "data" } });
const pgdata = inGroup("/var/lib/postgresql/data");

const service = (name: string, more: object = {}, volumes: object[] = []) => ({
  id: `/shop/${name}`,
  labels: { PROVISION_COMPOSE_SERVICE: name },
  container: {
    docker: { image: `${name}:1` },
    portMappings: [{ containerPort: 1, labels: { VIP_0: `/${name}.shop:1` } }],
    volumes,
  },
  ...more,
});
const findings = async (...apps: object[]) => diagnoseCluster(await probeDefinitions(apps));

const migrate = service("migrate", {
  runToCompletion: true,
  dependencies: ["/shop/db"],
  tasksRunning: 0,
  tasks: [],
  exitedTasks: [{ state: "TASK_FINISHED", message: "", exitedAt: new Date(0).toISOString() }],
});

test.each([
  { dependencies: ["/shop/db"] },
  { dependencies: ["/shop/migrate"] },
  { env: { URL: "postgres://shop@db/shop" } },
  { env: { DB_HOST: "db" } },
  { args: ["--upstream", "db:5432"] },
])("doctor reports a stopped service that another one uses through %j", async (use) => {
  const web = service("web", use);
  expect(await findings(service("db"), migrate, web)).toEqual([]);
  expect(await findings(service("db", stopped), migrate, web)).toMatchObject([
    {
      kind: "name-unserved",
      what: "service name db.shop.vip.mesos, used by /shop/web, has no instance: app /shop/db is stopped",
      fix: "provision app start /shop/db",
    },
  ]);
});

test("a service that only the masters have lost is not reported as unserved", async () => {
  const web = service("web", { dependencies: ["/shop/db"] });
  const kindsWith = async (tasks: object[]) =>
    (await findings(service("db", { tasksRunning: 0, tasks }), web)).map(({ kind }) => kind);
  expect(await kindsWith([])).toContain("name-unserved");
  expect(await kindsWith([{ id: "t", host: "s1", state: "TASK_UNREACHABLE" }])).not.toContain(
    "name-unserved",
  );
});

test("a dependency that has exited with 0 is not missed", async () => {
  const setup = { ...migrate, runToCompletion: false, dependencies: [] };
  expect(await findings(setup, service("web", { dependencies: ["/shop/migrate"] }))).toEqual([]);
});

test.each([
  ["a worker whose image exposes a port", { internal: true }, {}, 0],
  ["a service with a published port", { internal: false }, {}, 1],
  ["a service that another one uses", { internal: true }, { env: { API_HOST: "api" } }, 1],
])("if %s does not listen, app-unserved is reported as needed", async (_what, api, web, count) => {
  const backends = [{ name: "app:shop_api", isUp: false, since: ago(99) }];
  const hosts = { m1: { details: { haproxy: { isEdited: false, isStale: false, backends } } } };
  const cluster = { ...(await probeDefinitions([service("api", api), service("web", web)])), hosts };
  const fixes = findingsOfKind("app-unserved", cluster).map(({ fix }) => fix);
  expect(fixes).toEqual(Array(count).fill(expect.stringContaining("listens on 0.0.0.0")));
});

test("a word that only equals a service's name is no use of it", async () => {
  const web = service("web", { env: { DATABASE: "db", URL: "https://db.example.com" } });
  expect(await findings(service("db", stopped), web)).toEqual([]);
});

test.each([
  [service("db", { ...two("s1", "s1"), ...capacities(1) }, [pgdata]), /scale \/shop\/db 1 .*deploy.replicas/],
  [service("db", capacities(1), [pgdata]), /deploy.update_config.order: stop-first/],
  [service("wiki", { ...two("s1", "s1"), ...capacities(0) }, [inGroup("/wiki")]), /x-provision.labels/],
])("doctor reports two writers of a volume (%#)", async (definition, fix) => {
  expect(await findings(definition)).toMatchObject([
    { kind: "app-volume-overlap", fix: expect.stringMatching(fix) },
  ]);
});

test("doctor accepts replicas with shared uploads, and a backup service on a database's volume", async () => {
  const web = service("web", { ...two("s1", "s1"), ...capacities(1) }, [inGroup("/uploads")]);
  expect(await findings(web)).toEqual([]);
  const backup = service("backup", capacities(1), [pgdata]);
  expect(await findings(service("postgres", capacities(0), [pgdata]), backup)).toEqual([]);
});

test("doctor reports an unpinned database only if two instances run on one host", async () => {
  const volumes = [{ containerPath: "/var/lib/mysql", hostPath: "/srv/mysql", mode: "RW" }];
  const on = (...hosts: string[]) => findings(service("db", { ...two(...hosts), labels: {} }, volumes));
  expect([await on("s1", "s2"), await on("s1", "s1")]).toMatchObject([[], [{ kind: "app-volume-overlap" }]]);
});

const failing = (message: string) => ({
  lastFailure: { at: ago(1), host: "s1", state: "TASK_FAILED", message },
  waiting: { since: ago(1), delayedMs: 1_000, rejections: [], offers: 0 },
});
const waiting = (reason: string) => ({
  waiting: { since: ago(600), delayedMs: 0, rejections: [{ reason, agents: 1 }], offers: 1 },
});

test.each([
  [{ ...failing("Memory limit exceeded"), memLimitMb: 128 }, "raise mem_limit"],
  [
    { ...failing("Host out of memory"), memLimitMb: "unlimited" as const },
    "deploy.resources.reservations.memory",
  ],
  [failing("Failed to run 'docker pull a': unauthorized"), "x-provision.pullSecret"],
  [waiting("InsufficientCpus"), "lower deploy.resources.reservations.cpus in the Compose file"],
  [waiting("UnfulfilledConstraint"), "x-provision.constraints"],
])("the fix for a Compose service names a Compose key (%#)", (state, key) => {
  const apps = [app("/shop/web", { composeService: "web", memMb: 64, running: 0, ...state })];
  expect(diagnoseCluster({ apps })[0]?.fix).toContain(key);
});

test("a service that waits for its group volume is an effect of that agent's boot", () => {
  const volume = { id: "v", appId: "/shop", group: "/shop", apps: ["/shop/db"], containerPath: "data" };
  const volumes = [{ ...volume, host: "s1", state: "detached", sizeMb: 1, hostPath: "/v" }];
  const apps = [
    app("/shop/db", { running: 0, instances: [], ...waiting("NoCorrespondingReservationFound") }),
  ];
  const hosts = { s1: { details: { upSince: ago(10) } } };
  expect(causes({ apps, hosts, workloads: { volumes } })).toEqual(["host-booting > app-waiting"]);
});

test("a fault of a preview is only a warning", async () => {
  const weights = async (labels: object) => {
    const db = service("db", { ...two("s1", "s1"), labels: { PROVISION_COMPOSE_SERVICE: "db", ...labels } }, [
      pgdata,
    ]);
    return (await findings({ ...db, id: "/previews/shop/pr-1/db" })).map(({ weight }) => weight);
  };
  expect(await weights({})).toEqual(["risk"]);
  expect(await weights({ PROVISION_PREVIEW: "/previews/shop/pr-1" })).toEqual(["warning"]);
});

import { expect, test } from "vitest";
import { serviceNamesUsedIn } from "../../../../src/cluster/probe/daemons/used-names.ts";
import { ago, app, diagnoseCluster } from "../../operations/support/cluster-reports.ts";
import { causes } from "../../operations/support/diagnose-case.ts";
import { probeDefinitions } from "../../operations/support/probe-definitions.ts";

test.each([
  ["postgres://shop:password@db.vip.mesos:5432/shop", ["db.vip.mesos"]],
  [
    "ping\nDB.Shop.marathon.mesos. && ping a.vip.mesos,a.vip.mesos",
    ["db.shop.marathon.mesos", "a.vip.mesos"],
  ],
  ["db.marathon.l4lb.thisdcos.directory:1", ["db.marathon.l4lb.thisdcos.directory"]],
  ["http://marathon.mesos:8080 leader.mesos db.vip.mesos.example.com", []],
  ["db-$STAGE.vip.mesos %s.vip.mesos .marathon.mesos *.vip.mesos", []],
])(
  "service DNS names such as db.vip.mesos are extracted from an app's environment variables (value: %j)",
  (text, names) => {
    expect(serviceNamesUsedIn({ env: { A: text }, cpus: 1, cmd: null })).toEqual(names);
  },
);

const db = { id: "/shop/db", portDefinitions: [{ labels: { VIP_0: "/shop-db:5432" } }] };
const stopped = { instances: 0, tasksRunning: 0, tasks: [] };
const client = (name: string) => ({ id: "/web", args: ["--host", name] });

test.each([
  "shop-db.vip.mesos",
  "db.shop.marathon.mesos",
  "db-shop.marathon.slave.mesos",
  "_db.shop._tcp.marathon.mesos",
  "_sql._db.shop._tcp.marathon.mesos",
])("doctor warns about %s only while its app has no instance", async (name) => {
  expect(diagnoseCluster(await probeDefinitions([db, client(name)]))).toEqual([]);
  expect(diagnoseCluster(await probeDefinitions([{ ...db, ...stopped }, client(name)]))).toMatchObject([
    {
      kind: "name-unserved",
      weight: "warning",
      what: `service name ${name}, used by /web, has no instance: app /shop/db is stopped`,
      fix: "provision app start /shop/db",
    },
  ]);
});

test("doctor warns about a job that uses a name that no app provides", async () => {
  const job = { id: "backup", run: { env: { PGHOST: "shop-bd.vip.mesos" } } };
  expect(diagnoseCluster(await probeDefinitions([db], [job]))).toMatchObject([
    { what: "service name shop-bd.vip.mesos, used by backup, has no instance: no app provides it" },
  ]);
});

test.each([
  ["a stopped app uses", [{ ...client("gone.vip.mesos"), ...stopped }]],
  ["only its own app uses", [{ ...client("web.marathon.mesos"), ...stopped, instances: 1 }]],
  ["belongs to Marathon", [client("_framework._tcp.marathon.mesos")]],
  ["appears only in a label", [{ id: "/web", labels: { HAPROXY_0_VHOST: "www.marathon.mesos" } }]],
])("doctor does not warn that no app provides a service DNS name that %s", async (_name, apps) => {
  expect(diagnoseCluster(await probeDefinitions(apps))).toEqual([]);
});

const crashing = (message: string) => ({
  running: 0,
  lastFailure: { at: ago(1), host: "s1", state: "TASK_FAILED", message },
  waiting: { since: ago(1), delayedMs: 1_000, rejections: [], offers: 0 },
});
const web = (more: object) => app("/web", { usedNames: ["db.marathon.mesos"], ...more });

test.each([
  [
    "an unhealthy client is an effect of the app that it needs",
    [app("/db", crashing("exit 1")), web({ unhealthy: 1 })],
    ["app-failing > app-unhealthy > name-unserved"],
  ],
  [
    "a name that no app provides does not hide a crash",
    [web(crashing("exit 1"))],
    ["app-failing", "name-unserved"],
  ],
  [
    "a client that runs out of memory has its own finding",
    [app("/db", crashing("exit 1")), web(crashing("Memory limit exceeded"))],
    ["app-failing", "app-failing > name-unserved"],
  ],
  [
    "an app that was just deployed has time to start",
    [app("/db", { running: 0, changedAt: ago(5) }), web({})],
    [],
  ],
])("%s", (_name, apps, expected) => {
  expect(causes({ apps })).toEqual(expected);
});

test("a service name without instances is a failure, not a warning, if an app that uses it is unhealthy", () => {
  expect(diagnoseCluster({ apps: [app("/db", { running: 0 }), web({ unhealthy: 1 })] })).toMatchObject([
    { weight: "failure" },
  ]);
});

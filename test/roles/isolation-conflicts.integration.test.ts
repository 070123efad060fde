/** The program with which the cluster-network role decides whether isolation may start. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { packageRoot } from "../support/provision.ts";

const networks = [{ mode: "container/bridge" }];
const service = (id: string, more = {}) => ({
  id,
  networks,
  groupNetwork: true,
  labels: { PROVISION_COMPOSE_SERVICE: id.split("/").at(-1) },
  tasks: [],
  ...more,
});
const db = service("/shop/db", {
  internal: false,
  container: {
    portMappings: [
      { hostPort: 0, servicePort: 8000, labels: {} },
      { hostPort: 0, servicePort: 10001, labels: { VIP_0: "/db.shop:5432", PROVISION_INTERNAL: "true" } },
    ],
  },
  tasks: [{ host: "a1.local", ports: [31000, 31001], ipAddresses: [{ ipAddress: "198.19.0.2" }] }],
});
const cache = {
  id: "/cache",
  labels: {},
  tasks: [],
  portDefinitions: [{ port: 10002, labels: { VIP_0: "/cache:1" } }],
};

function conflicts(apps: object[], more = {}): string[] {
  const nodes = { a1: { hostname: "a1.local", address: "192.0.2.1" } };
  const input = JSON.stringify({ apps, jobs: [], peers: [], nodes, ...more });
  const program = join(packageRoot, "roles/cluster-network/files/isolation-conflicts.ts");
  return execFileSync(process.execPath, [program], { input, encoding: "utf8" }).split("\n").filter(Boolean);
}

test("a project conflicts if it names or is connected to a private address of another", () => {
  const blocked = [
    "postgres://app:12345@DB.shop.vip.mesos:5432/shop",
    "db.shop.marathon.l4lb.thisdcos.directory",
    "db-shop.marathon.mesos",
    "_db.shop._tcp.marathon.mesos",
    "a1:10001",
    "192.0.2.1:31001",
  ];
  const open = [
    "a1:8000",
    "db.shop.marathon.mesos:8000",
    "example.com:10001",
    "db:5432",
    "mydb.shop.vip.mesos",
  ];
  const clients = [...blocked, ...open].map((URL, at) => service(`/p${at}/web`, { env: { URL } }));
  const found = conflicts([db, ...clients, service("/q/web")], { peers: ["app /q/web db.shop.vip.mesos"] });
  expect(found).toEqual(
    [...blocked.map((_, at) => `/p${at}`), "/q"].map(
      (group) =>
        `app ${group}/web uses /shop/db: add "${group}" to x-provision.admit of the service db in /shop`,
    ),
  );
});

test("each kind of client gets its fix, and the fixes remove all conflicts", () => {
  const cmd = "connect db.shop.vip.mesos\ncache.vip.mesos";
  const clients = [
    service("/shop/web", { cmd }),
    { id: "/bridged", networks, cmd, labels: {}, tasks: [] },
    { id: "/on-host", networks: [{ mode: "host" }], cmd, labels: {}, tasks: [] },
  ];
  const jobs = ["shop.dump", "report"].map((id) => ({ id, run: { cmd, docker: { image: "i" } } }));
  expect(conflicts([db, cache, ...clients], { jobs })).toEqual([
    'app /bridged uses /shop/db: add "*" to x-provision.admit of the service db in /shop',
    'app /shop/web uses /cache: add "/shop" to the label PROVISION_ADMIT of /cache',
    'job shop.dump uses /cache: add "/shop" to the label PROVISION_ADMIT of /cache',
  ]);
  const admitting = (app, PROVISION_ADMIT: string) => ({
    ...app,
    labels: { ...app.labels, PROVISION_ADMIT },
  });
  expect(conflicts([admitting(db, "*"), admitting(cache, "/a,/shop"), ...clients], { jobs })).toEqual([]);
});

test("an address that two hosts' projects both have counts as the client's own", () => {
  const own = service("/blog/db", { tasks: [{ ...db.tasks[0], host: "a2", ports: [] }] });
  expect(conflicts([db, own, service("/blog/web")], { peers: ["app /blog/web 198.19.0.2:5432"] })).toEqual(
    [],
  );
});

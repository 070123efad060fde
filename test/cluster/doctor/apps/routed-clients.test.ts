import { expect, test } from "vitest";
import { ago, diagnoseCluster } from "../../operations/support/cluster-reports.ts";
import { probeDefinitions } from "../../operations/support/probe-definitions.ts";
import { routedHosts } from "../../operations/support/routed-reports.ts";

const time = (seconds) => new Date(ago(seconds)).toISOString();
const service = (id, host, ipAddress, { labels = {}, startedAgo = 600, ...more } = {}) => ({
  id,
  labels: {
    PROVISION_COMPOSE_SERVICE: id.split("/")[2],
    PROVISION_SERVICE_NAMES: id.split("/")[2],
    ...labels,
  },
  tasks: [{ id, host, ports: [], stagedAt: time(startedAgo), ipAddresses: [{ ipAddress }] }],
  ...more,
});
const db = (more = {}) => {
  const app = service("/shop/db", "s2", "10.212.1.2", {
    container: { portMappings: [{ servicePort: 10_000 }] },
    ...more,
  });
  return { ...app, tasks: app.tasks.map((task) => ({ ...task, ports: [31_000] })) };
};
const web = (more = {}) => service("/blog/web", "s1", "10.211.1.2", more);
const connection = {
  at: ago(20),
  source: "10.211.1.2",
  group: "/blog",
  destination: "10.212.1.2",
  port: 5432,
};

const diagnose = async (apps, routed = {}) =>
  diagnoseCluster({ ...(await probeDefinitions(apps)), hosts: routedHosts({ s1: routed }) });
const blocked = (more = {}) => ({ blocked: [{ ...connection, ...more }] });

test.each([
  ["address", {}],
  ["name", { destination: "198.18.240.5", vip: "db.shop" }],
  ["task port", { destination: "192.0.2.5", port: 31_000 }],
  ["service port", { destination: "192.0.2.1", port: 10_000 }],
])("a client that is blocked from an app's %s gets a warning that names both", async (_, target) => {
  expect(await diagnose([db(), web()], blocked(target))).toMatchObject([
    {
      kind: "client-blocked",
      weight: "warning",
      what: expect.stringContaining("from app /blog/web to /shop/db"),
      fix: expect.stringContaining('add "/blog" to x-provision.admit of the service db in /shop'),
    },
  ]);
});

test.each([
  ["a job", { source: "10.211.1.3" }, "a container of /blog", '"/blog"'],
  ["the address's earlier owner", { at: ago(900) }, "a container of /blog", '"/blog"'],
  [
    "a container on the default bridge",
    { source: "172.17.0.2", group: undefined },
    "a container at 172.17.0.2",
    '"*"',
  ],
])("%s is not taken for an app", async (_, source, name, admit) => {
  expect(await diagnose([db(), web()], blocked(source))).toMatchObject([
    { what: expect.stringContaining(name), fix: expect.stringContaining(admit) },
  ]);
});

test.each([
  ["the app has admitted the project since", { PROVISION_ADMIT: "/a,/blog" }, {}],
  ["the app has admitted everyone since", { PROVISION_ADMIT: "*" }, {}],
  ["the rules were late for the app's own project", {}, { group: "/shop" }],
  ["no app has the address", {}, { destination: "10.212.9.9" }],
])("a block is not reported if %s", async (_, labels, more) => {
  expect(await diagnose([db({ labels }), web()], blocked(more))).toEqual([]);
});

const on = (networks) => ({
  container: { docker: { parameters: [{ key: "label", value: `provision.networks=${networks}` }] } },
});
const linkLocal = { destination: "169.254.0.9", port: 80 };

test.each([
  ["another network", on("front"), {}, "give both services a common network"],
  ["a network that it shares by now", on("back,front"), {}, undefined],
  ["the outside", on("internal:back"), { destination: "192.0.2.77" }, "a network that is not internal"],
  ["a link-local address", {}, linkLocal, "set x-provision.linkLocal to true"],
  [
    "a link-local address that it may use by now",
    { labels: { PROVISION_LINK_LOCAL: "true" } },
    linkLocal,
    undefined,
  ],
])("the fix for a service that is blocked from %s", async (_, client, target, fix) => {
  const apps = [db(on("back")), service("/shop/web", "s1", "10.211.1.2", client)];
  const twice = [1, 2].map(() => ({ ...connection, group: "/shop", ...target }));
  expect(await diagnose(apps, { blocked: twice })).toMatchObject(
    fix ? [{ fix: expect.stringContaining(fix) }] : [],
  );
});

test("a block is the cause of its client's crash loop", async () => {
  const lastTaskFailure = {
    host: "s1",
    state: "TASK_FAILED",
    message: "Container exited with status 1",
    timestamp: time(5),
  };
  const { apps } = await probeDefinitions([db(), web({ tasks: [], tasksRunning: 0, lastTaskFailure })]);
  const waiting = { since: ago(5), delayedMs: 9_000, rejections: [], offers: 0 };
  const hosts = routedHosts({ s1: blocked() });
  expect(diagnoseCluster({ hosts, apps: [apps[0], { ...apps[1], waiting }] })).toMatchObject([
    { kind: "client-blocked", weight: "failure", follows: [{ kind: "app-failing", subject: "/blog/web" }] },
  ]);
});

const stale = { stale: [{ ...connection, destination: "10.211.2.2", port: undefined, owner: "/shop/db" }] };

test("a client that dials a former address is told to restart", async () => {
  expect(await diagnose([db(), web()], stale)).toMatchObject([
    {
      kind: "client-address-stale",
      weight: "warning",
      what: expect.stringContaining("/shop/db"),
      fix: "provision app restart /blog/web",
    },
  ]);
});

test("a former address is not reported after the client's restart, or for the resets right after the move", async () => {
  expect(await diagnose([db(), web({ startedAgo: 10 })], stale)).toEqual([]);
  expect(await diagnose([db({ startedAgo: 40 }), web()], stale)).toEqual([]);
});

test("the refused address of a service that is cut off is not taken for a former one", async () => {
  expect(await diagnose([db(), web()], { stale: [{ ...connection, owner: "/shop/db" }] })).toEqual([]);
});

test("a service name without a port counts as provided", async () => {
  const client = web({ env: { DB: "db.shop.vip.mesos" } });
  expect(await diagnose([db(), client])).toEqual([]);
  expect(await diagnose([client])).toMatchObject([{ kind: "name-unserved" }]);
});

test("a preview that is blocked from production is not to be admitted", async () => {
  const group = "/previews/blog/pr-1";
  const client = service(`${group}/web`, "s1", "10.211.1.2", { labels: { PROVISION_PREVIEW: group } });
  expect(await diagnose([db(), client], blocked({ group }))).toMatchObject([
    { kind: "client-blocked", fix: expect.stringContaining("remove its reference to /shop/db") },
  ]);
});

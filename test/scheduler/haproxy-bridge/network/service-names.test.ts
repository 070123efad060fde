import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { planHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/plan-haproxy.ts";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import { assignVips } from "../../../../src/scheduler/haproxy-bridge/network/assign-vips.ts";
import { assignNames, renderZone } from "../../../../src/scheduler/haproxy-bridge/network/dns-records.ts";
import type { Problem } from "../../../../src/scheduler/haproxy-bridge/problem.ts";
import { renderRoutedRecords } from "../../../../src/scheduler/haproxy-bridge/routed/render-services.ts";
import { readServedApps } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";

const network = "198.18.240.0/24";
const appsOf = (...apps: JsonObject[]) => readServedApps({ apps }) ?? expect.fail();
const withVip = (id: string, VIP_0: string, more: JsonObject = {}): JsonObject => ({
  id,
  portDefinitions: [{ port: 0, labels: { VIP_0 } }],
  tasks: [{ id: id.replaceAll("/", "_"), host: "10.0.0.2", ports: [31_000] }],
  ...more,
});

test("the zone has Mesos-DNS's records, with agent addresses and host ports", async () => {
  const task = { slaveId: "abc-S3", host: "a1", ports: [31_000], ipAddresses: [{ ipAddress: "172.18.0.2" }] };
  const portMappings = [
    { containerPort: 9 },
    { containerPort: 80, hostPort: 0, name: "http", labels: { VIP_0: "/web:80" } },
  ];
  const apps = appsOf({
    id: "/shop/web",
    networks: [{ mode: "container" }],
    container: { portMappings },
    tasks: ["TASK_RUNNING", "TASK_STAGING", "TASK_KILLING"].map((state) => ({ ...task, id: state, state })),
  });
  const node = (host: string, port: number) => ({ host, port, address: "" });
  const { hosts, srv } = renderZone({
    apps,
    names: assignNames(apps, [], []),
    vips: assignVips({ apps, network, previous: [] }, []),
    leaders: { mesos: "m1", marathon: "m1" },
    settings: { network, masters: [node("m1", 5050)], agents: [node("a1", 5051)], marathonPort: 8080 },
    addresses: new Map(Object.entries({ m1: "10.0.0.1", a1: "10.0.0.2" })),
  });
  await expect(hosts + srv).toMatchFileSnapshot("../../../golden/discovery/zone.txt");
});

test("a new app never takes the DNS name of an existing one", () => {
  const previous = assignNames(appsOf({ id: "/shop/web" }), [], []);
  const problems: Problem[] = [];
  expect(assignNames(appsOf({ id: "/web-shop" }, { id: "/shop/web" }), previous, problems)).toEqual(previous);
  expect(problems).toMatchObject([{ app: "/web-shop" }]);
});

test("VIPs keep their addresses while the network fills up, and the excess is reported", () => {
  const apps = appsOf(...Array.from({ length: 254 }, (_, n) => withVip(`/a${n}`, `/a${n}:80`)));
  const previous = assignVips({ apps: apps.slice(200), network, previous: [] }, []);
  const problems: Problem[] = [];
  const vips = assignVips({ apps, network, previous }, problems);
  expect(vips.slice(-previous.length)).toEqual(previous);
  expect(vips.map(({ offset }) => offset).sort((a, b) => a - b)).toEqual(
    Array.from({ length: 253 }, (_, n) => n + 2),
  );
  expect(problems).toMatchObject([{ app: "/a199" }]);
});

test("a VIP balances over the healthy instances of its app group, regardless of the template and the proxy's groups", () => {
  const apps = appsOf(
    withVip("/shop/blue", "/web:80"),
    withVip("/shop/green", "/web:80"),
    withVip("/shop/starting", "/web:80", { healthChecks: [{ protocol: "TCP" }] }),
    withVip("/blog/web", "/web:80"),
  );
  const vips = { network, listenPort: 954, assigned: assignVips({ apps, network, previous: [] }, []) };
  const { text } = renderHaproxy(apps, { vips, groups: ["external"] }, "global\n");
  expect(text.match(/(?<=^ +server )\w+/gm)).toEqual(["_shop_blue", "_shop_green"]);
});

test("the ingress routes to an internal app only by an explicit host name", () => {
  const apps = appsOf(
    { id: "/db", internal: true, ports: [10_000, 22, 80] },
    { id: "/wiki", internal: true, ports: [10_001], labels: { HAPROXY_0_VHOST: "docs.example.com" } },
    { id: "/www", ports: [10_002] },
  );
  const { view, internalPorts } = planHaproxy(apps, { frontPort: 80 });
  expect(view.front?.routes).toMatchObject([
    { app: "/wiki", condition: expect.stringContaining("docs.example.com") },
    { app: "/www" },
  ]);
  expect(view.appIds?.routes).toMatchObject([{ id: "/www" }]);
  expect(internalPorts).toEqual([10_000, 10_001]);
});

test("a port that is labelled internal is closed, and the app's default host name never leads to it", () => {
  const [open, closed] = ["false", "true"].map((PROVISION_INTERNAL) => ({ labels: { PROVISION_INTERNAL } }));
  const apps = appsOf(
    { id: "/admin", portDefinitions: [{ port: 10_000, ...closed }, { port: 10_001 }] },
    {
      id: "/www",
      portDefinitions: [
        { port: 10_002, ...open },
        { port: 10_003, ...closed },
      ],
      labels: { HAPROXY_1_PORT: "9000" },
    },
  );
  const { view, internalPorts } = planHaproxy(apps, { frontPort: 80 });
  expect(view.front?.routes).toMatchObject([{ backend: "app:www" }]);
  expect(view.appIds?.routes).toMatchObject([{ id: "/www" }]);
  expect(internalPorts).toEqual([10_000, 9000]);
});

test("an app group's DNS records list only VIPs that belong to its apps and whose names end in the group's name", () => {
  const apps = appsOf(
    withVip("/shop/db", "/db.shop:1", { upcomingVips: ["next.shop", "two\nlines.shop"] }),
    withVip("/shop/cache", "/workshop:1"),
    withVip("/blog/thief", "/cache.shop:1"),
    withVip("/www", "/www:1"),
  );
  const assigned = assignVips({ apps, network, previous: [] }, []);
  const vips = new Map(
    assigned.map(({ name, group, offset }) => [name, { group, address: `198.18.0.${offset}` }]),
  );
  const subnets = new Map(
    ["/shop", "/"].map((group, at) => [`10.208.${at + 1}.0`, { group, networkSet: "" }]),
  );
  const plan = { realAddresses: new Map(), pendingGroups: new Set() };
  const files = renderRoutedRecords(plan, { apps, vips }, { subnets, containers: [] });
  const names = [...files].map(([name, text]) => [name, text.match(/(?<=^198\S+ ).*/gm)?.sort()]);
  expect(names).toEqual([
    ["_shop_.servers", undefined],
    ["_shop_.hosts", ["db", "next"]],
    ["__.servers", undefined],
    ["__.hosts", ["www"]],
  ]);
});

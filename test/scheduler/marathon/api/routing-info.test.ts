/** What proxies are told about an app between two releases, and how Marathon tracks the proxies. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { readServedApps } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { BridgeTracker } from "../../../../src/scheduler/marathon/api/bridge-tracker.ts";
import { clusterRoutingInfo, routingInfo } from "../../../../src/scheduler/marathon/api/routing-info.ts";
import type { InstanceChecks } from "../../../../src/scheduler/marathon/core/state.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import { insertInstance } from "../support/call-routes.ts";
import { World } from "../support/world.ts";

interface Routed {
  readonly ports: readonly number[];
  readonly labels: object;
  readonly healthChecks: readonly { readonly isUnproven?: boolean }[];
  readonly tasks: readonly { readonly ports: readonly (number | null)[] }[];
  readonly unreadyTasks: readonly string[];
}

const routed = ({ state }: World): Routed =>
  JSON.parse(JSON.stringify(routingInfo(state, state.apps.get("/www") ?? expect.fail())));

/** "http -" means one named port and one unnamed port. Their service ports count up from `first`. */
const ports = (names: string, first = 10_001): JsonObject => ({
  portDefinitions: names.split(" ").map((name, at) => ({ port: first + at, ...(name !== "-" && { name }) })),
});

/** www.old is an instance of the previous release; `next` are instances of the new one. */
function betweenReleases(
  before: JsonObject,
  after: JsonObject,
  old: Partial<Instance>,
  ...next: Partial<Instance>[]
) {
  const world = new World();
  world.create({ id: "www", cmd: "old", instances: 0, ...before });
  const { version, lastConfigChangeAt: configVersion } = world.state.apps.get("/www") ?? expect.fail();
  world.update("/www", { cmd: "new", instances: 0, ...after }, { partial: false });
  insertInstance(world, "/www", "old", { version, configVersion, ...old });
  for (const [at, one] of next.entries()) insertInstance(world, "/www", `new${at}`, one);
  return world;
}

function check(world: World, id: string, checks: InstanceChecks): void {
  world.state = { ...world.state, checks: new Map([["/www", new Map([[id, checks]])]]) };
}

describe("proxy routing during a release that changes an app's ports", () => {
  const [before, after] = [ports("http"), ports("admin http", 10_011)];
  const [asBefore, asNew] = [[10_001], [10_011, 10_012]];

  test.each<[string, Partial<Instance>, Partial<Instance>[], number[]]>([
    ["keeps the old ports until a new instance exists", {}, [], asBefore],
    ["keeps the old ports while the new instance is staging", {}, [{ condition: "staging" }], asBefore],
    ["uses the new ports as soon as a new instance serves", {}, [{}, { condition: "staging" }], asNew],
    ["uses the new ports if no old instance serves", { condition: "unreachable" }, [], asNew],
  ])(
    "proxies get the old ports until a new instance serves or no old one does (case: routing %s)",
    (_, old, next, servicePorts) => {
      expect(routed(betweenReleases(before, after, old, ...next)).ports).toEqual(servicePorts);
    },
  );

  test("routing uses the new ports even if an old instance started serving after the new one", () => {
    const world = betweenReleases(before, after, {}, {});
    const { id: _id, ...old } = world.instances("/www")[0] ?? expect.fail();
    insertInstance(world, "/www", "late", old);
    expect(routed(world).ports).toEqual(asNew);
  });

  test.each([
    [1_000, asBefore],
    [999, asNew],
  ])(
    "an old instance without a health result counts as serving only if it ran before the leader took over (takeover at %d ms)",
    (loadedAt, servicePorts) => {
      const world = betweenReleases({ ...before, healthChecks: [{}] }, after, {});
      world.state = { ...world.state, loadedAt };
      expect(routed(world).ports).toEqual(servicePorts);
    },
  );

  test.each([
    [true, asBefore, []],
    [false, asNew, ["www.old"]],
    [undefined, asNew, ["www.old"]],
  ])(
    "an old instance with a readiness check counts as serving only once it is ready (ready: %s)",
    (ready, servicePorts, unreadyTasks) => {
      const world = betweenReleases(
        { ...before, readinessChecks: [{ portName: "http" }] },
        after,
        {},
        { condition: "staging" },
      );
      if (ready !== undefined) check(world, "www.old", { health: [], readiness: { ready } });
      expect(routed(world)).toMatchObject({ ports: servicePorts, unreadyTasks });
    },
  );

  test.each([
    [{ HAPROXY_1_VHOST: "a" }, asBefore],
    [{ HAPROXY_1_VHOST: "b" }, asNew],
  ])(
    "routing switches before a new instance serves only if the release changes the HAProxy settings (new labels: %j)",
    (labels, servicePorts) => {
      const world = betweenReleases(
        { ...before, labels: { HAPROXY_0_VHOST: "a" } },
        { ...after, labels },
        {},
      );
      expect(routed(world).ports).toEqual(servicePorts);
    },
  );

  test("until routing switches, proxies get the old checks and labels, but the new instance count", () => {
    const labels = { HAPROXY_0_VHOST: "a", HAPROXY_0_PATH: "/p" };
    const then = { ...before, labels, healthChecks: [{ protocol: "COMMAND", command: { value: "s3cret" } }] };
    const now = { ...after, instances: 2, labels: { HAPROXY_1_PATH: "/p", HAPROXY_1_VHOST: "a" } };
    const world = betweenReleases(then, now, {});
    check(world, "www.old", { health: [{ alive: true, consecutiveFailures: 0, firstSuccess: 1 }] });
    expect(routed(world)).toMatchObject({
      ports: asBefore,
      labels,
      instances: 2,
      networks: [{ mode: "host" }],
      healthChecks: [{ protocol: "COMMAND" }],
      tasks: [{ ports: [31_000] }],
    });
    expect(JSON.stringify(routed(world))).not.toContain("s3cret");
  });

  test("routing switches at once if a label's value moves to a different HAPROXY_ label", () => {
    const world = betweenReleases(
      { ...before, labels: { HAPROXY_0_VHOST: "a" } },
      { ...after, labels: { HAPROXY_1_GROUP: "a" } },
      {},
    );
    expect(routed(world).ports).toEqual(asNew);
  });

  test("routing switches at once if the port names are unchanged", () => {
    expect(routed(betweenReleases(before, ports("http", 10_011), {})).ports).toEqual([10_011]);
  });
});

describe("an old instance's ports are mapped to the new release's port order", () => {
  const hosts = (...all: string[]) =>
    Object.fromEntries(all.flatMap((host, at) => (host === "" ? [] : [[`HAPROXY_${at}_VHOST`, host]])));
  const off = { HAPROXY_0_ENABLED: "false" };
  const placesOf = (before: JsonObject, after: JsonObject, count: number) =>
    routed(betweenReleases(before, after, { hostPorts: [1, 2, 3].slice(0, count) }, {})).tasks[0]?.ports;

  test.each<[string, JsonObject, string, JsonObject, (number | null)[]]>([
    ["- -", hosts("a", "b"), "- -", hosts("b", "a"), [2, 1]],
    ["- - -", hosts("", "", "a,x"), "- - -", hosts("a"), [3, 2, 3]],
    ["- -", hosts("a", "a"), "- -", hosts("a", "a"), [1, 2]],
    ["- -", hosts("ab", "ba"), "- -", hosts("ba", "ab"), [2, 1]],
    ["- - -", hosts("", "a", "a"), "- - -", hosts("a"), [2, 2, 3]],
    ["- - -", hosts("", "", "a"), "-", hosts("a"), [3]],
    ["a b", {}, "b a", {}, [2, 1]],
    ["a b", {}, "c a", {}, [null, 1]],
    ["a b", {}, "c d", {}, [1, 2]],
    ["a -", {}, "- a", {}, [null, 1]],
    ["- b", {}, "x - b", {}, [1, null, 2]],
    ["- -", {}, "- - -", {}, [1, 2, null]],
    ["-", {}, "m w", {}, [1, null]],
    ["-", {}, "m w", off, [1, 1]],
    ["-", off, "m w", off, [1, null]],
    ["a", {}, "a w", off, [1, null]],
    ["a b", {}, "m w", off, [1, 2]],
  ])(
    "ports are matched by virtual host or name (old names, - if unnamed: %s, labels: %j; new names: %s, labels: %j; old port used for each new one: %j)",
    (before, then, after, now, places) => {
      const count = before.split(" ").length;
      expect(placesOf({ ...ports(before), labels: then }, { ...ports(after), labels: now }, count)).toEqual(
        places,
      );
    },
  );

  test.each([
    [
      [80, 53],
      [53, 80],
      [2, 1],
    ],
    [
      [53, 53],
      [53, 53],
      [1, 2],
    ],
  ])(
    "ports are matched by container port (old: %j, new: %j, old port used for each new one: %j)",
    (before, after, places) => {
      const mapped = (all: readonly number[]) => ({
        networks: [{ mode: "container/bridge" }],
        container: {
          docker: { image: "i" },
          portMappings: all.map((containerPort, at) => ({
            containerPort,
            protocol: at === 0 ? "tcp" : "udp",
          })),
        },
      });
      expect(placesOf(mapped(before), mapped(after), 2)).toEqual(places);
    },
  );
});

test.each([
  ["/up", undefined],
  ["/other", true],
])(
  "a health check is flagged isUnproven for proxies if running instances use a different one (new path: %s, flagged: %s)",
  (path, isUnproven) => {
    const checked = (at: string) => ({ healthChecks: [{ protocol: "HTTP", path: at }] });
    const world = betweenReleases(checked("/up"), checked(path), {});
    expect(routed(world).healthChecks.map((one) => one.isUnproven)).toEqual([isUnproven]);
  },
);

test("proxies get an app's id, port mappings, dependencies and deployment, and only HAPROXY_ labels", () => {
  const world = new World();
  const container = {
    docker: { image: "i", network: "BRIDGE", portMappings: [{ containerPort: 80, servicePort: 10_007 }] },
  };
  world.create({ id: "db", cmd: "x", instances: 0 });
  world.create({ id: "www", container, dependencies: ["/db"], labels: { HAPROXY_GROUP: "a", note: "mine" } });
  expect(routed(world)).toMatchObject({
    id: "/www",
    container: { portMappings: [{ containerPort: 80, servicePort: 10_007 }] },
    dependencies: ["/db"],
    deployments: [{ id: world.state.deploying.get("/www") }],
  });
  expect(routed(world).labels).toEqual({ HAPROXY_GROUP: "a" });
});

test("proxies keep routing an app's host name until the deployment step that scales the app to zero starts", () => {
  const world = new World();
  const labels = { HAPROXY_0_VHOST: "a" };
  world.up({ id: "www", cmd: "x", labels }, { a1: {} });
  const www = { id: "www", cmd: "x", instances: 0, labels: {}, dependencies: ["/heir"] };
  world.group("/", { apps: [{ id: "heir", cmd: "x" }, www] });
  expect(routed(world).labels).toEqual(labels);
});

describe("tracking proxies", () => {
  const [nothing, all] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];

  test("a new leader gives proxies five seconds to connect", () => {
    const proxies = new BridgeTracker();
    proxies.expect(10_000);
    expect([14_999, 15_000].map((now) => proxies.servedUntil(now))).toEqual([nothing, all]);
  });

  test("a proxy that has not polled for over 45 seconds is forgotten, even if it rejected its last update", () => {
    const proxies = new BridgeTracker();
    proxies.asks("p", 10_000);
    proxies.serves("p", true);
    expect([proxies.servedUntil(55_000), proxies.behind()]).toEqual([10_000, ["p"]]);
    expect([proxies.servedUntil(55_001), proxies.behind()]).toEqual([all, []]);
  });

  test.each([
    [25_000, []],
    [25_001, ["p"]],
  ])(
    "a proxy counts as lagging once a deployment has waited over 15 seconds for it (time: %d ms, lagging proxies: %j)",
    (now, behind) => {
      const proxies = new BridgeTracker();
      proxies.asks("p", 0);
      proxies.awaitedBy([10_000], now);
      expect(proxies.behind()).toEqual(behind);
    },
  );

  test.each([
    [253, nothing],
    [254, all],
  ])("a proxy is waited for only if its name could be a host name (%d characters)", (length, until) => {
    const proxies = new BridgeTracker();
    proxies.asks("p".repeat(length), 0);
    expect(proxies.servedUntil(0)).toBe(until);
  });

  test("a proxy that polls again keeps its last confirmation, and lagging proxies are listed in name order", () => {
    const proxies = new BridgeTracker();
    for (const name of ["q", "p"]) {
      proxies.asks(name, 1);
      proxies.serves(name, true);
      proxies.asks(name, 2);
    }
    expect([proxies.servedUntil(2), proxies.behind()]).toEqual([1, ["p", "q"]]);
  });

  test("an update counts as applied only once the slowest proxy has confirmed it", () => {
    const proxies = new BridgeTracker();
    for (const [name, at] of Object.entries({ a: 5, b: 4, c: 6 })) {
      proxies.asks(name, at);
      proxies.serves(name);
    }
    proxies.awaitedBy([5, 1, 19_000], 20_000);
    expect([proxies.servedUntil(20_000), proxies.behind()]).toEqual([4, ["b"]]);
  });

  test("at most 20,000 proxies are tracked, and known ones are still updated", () => {
    const proxies = new BridgeTracker();
    for (let count = 0; count < 20_000; count += 1) proxies.asks(`p${count}`, 0);
    proxies.asks("more", 0);
    proxies.serves("more", true);
    proxies.asks("p0", 40_000);
    proxies.serves("p0");
    expect([proxies.isBehind("more"), proxies.servedUntil(50_000)]).toEqual([false, 40_000]);
  });
});

test("proxies are given an internal task's ports from its launch until it exits, even if its app is deleted", () => {
  const world = new World();
  world.create({ id: "db", cmd: "x", internal: true });
  world.create({ id: "www", cmd: "x" });
  world.offer({ a1: {} });
  const { host, hostPorts } = world.instances("/db")[0] ?? expect.fail();
  const context = { state: () => world.state, leader: () => "m1:8080", masterUrl: () => "https://m2:5050/" };
  const expected = { internalTasks: [{ host, ports: hostPorts }], leaders: { marathon: "m1", mesos: "m2" } };
  expect(clusterRoutingInfo(context)).toMatchObject(expected);
  world.runAll("/db");
  world.run({ kind: "deleteApp", id: "/db", force: true });
  expect(clusterRoutingInfo(context)).toMatchObject(expected);
  world.killAll("/db");
  expect(clusterRoutingInfo(context)).toMatchObject({ ...expected, internalTasks: [] });
});

test.each([
  [{ portDefinitions: [{ port: 31_500 }], requirePorts: true }, 31_500],
  [{ portDefinitions: [{ port: 10_001 }] }, undefined],
])("for an app with %j, the HAProxy bridge reads the fixed host port as %s", (given, port) => {
  const world = new World();
  world.create({ id: "www", cmd: "serve", instances: 0, ...given });
  expect(readServedApps({ apps: [routed(world)] })?.[0]?.ports[0]?.fixedHostPort).toBe(port);
});

describe("ports with labels", () => {
  const internal = { PROVISION_INTERNAL: "true" };

  test("a task's host port is internal only if the app version that the task runs labels it as internal", () => {
    const world = betweenReleases(
      { portDefinitions: [{ name: "http" }, { name: "admin", labels: internal }] },
      { portDefinitions: [{ name: "admin", labels: internal }, { name: "http" }] },
      { hostPorts: [31_000, 31_001] },
      { hostPorts: [31_002, 31_003] },
    );
    const context = { state: () => world.state, leader: () => undefined, masterUrl: () => undefined };
    expect(clusterRoutingInfo(context)).toMatchObject({
      internalTasks: [{ ports: [31_001] }, { ports: [31_002] }],
    });
  });

  test.each([
    [{ HAPROXY_1_AUTH: `staff:ann:${"$6$salt$".padEnd(94, "a")}` }, [{ ports: [31_001] }]],
    [{ HAPROXY_1_BACKEND_NETWORK_ALLOWED_ACL: "10.0.0.0/8" }, [{ ports: [31_001] }]],
    [{ HAPROXY_1_BACKEND_NETWORK_ALLOWED_ACL: "0.0.0.0/0" }, []],
  ])("with %j, the firewall closes the host ports %j", (labels, internalTasks) => {
    const world = new World();
    world.create({ id: "www", cmd: "serve", instances: 0, ports: [0, 0], labels });
    insertInstance(world, "/www", "one", { hostPorts: [31_000, 31_001] });
    const context = { state: () => world.state, leader: () => undefined, masterUrl: () => undefined };
    expect(clusterRoutingInfo(context)).toMatchObject({ internalTasks });
  });

  test("a host name on a closed port never leads to an old instance's internal port", () => {
    const world = betweenReleases(
      { portDefinitions: [{ name: "admin", labels: internal }] },
      { portDefinitions: [{ name: "http", labels: internal }], labels: { HAPROXY_0_VHOST: "a.test" } },
      { hostPorts: [31_000] },
      { hostPorts: [31_002] },
    );
    expect(routed(world).tasks.map((task) => task.ports)).toEqual([[null], [31_002]]);
  });

  test("a new public port never leads to an old instance's internal port", () => {
    const world = betweenReleases(
      { portDefinitions: [{ name: "admin", labels: internal }] },
      { portDefinitions: [{ name: "http" }] },
      { hostPorts: [31_000] },
      { hostPorts: [31_002] },
    );
    expect(routed(world).tasks.map((task) => task.ports)).toEqual([[null], [31_002]]);
  });

  test("a new version's VIP name is announced while the old version's ports are still routed", () => {
    const after = { portDefinitions: [{ name: "grpc", labels: { VIP_0: "/api:1" } }] };
    expect(routed(betweenReleases(ports("http"), after, { hostPorts: [31_000] }))).toMatchObject({
      ports: [10_001],
      upcomingVips: ["api"],
    });
  });
});

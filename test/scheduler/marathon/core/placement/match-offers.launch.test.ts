import { describe, expect, test } from "vitest";
import { queueJson } from "../../../../../src/scheduler/marathon/api/queue-json.ts";
import { launchableAt } from "../../../../../src/scheduler/marathon/core/instances/backoff.ts";
import { World } from "../../support/world.ts";

const app = { id: "www", cmd: "serve", cpus: 0.5, mem: 64 };
const twoAgents = { a1: {}, a2: {} };

test("apps that name no roles use those of --default_accepted_resource_roles", () => {
  const world = new World({ role: "web", acceptedResourceRoles: ["web"] });
  world.create({ id: "/own", cmd: "x" });
  world.create({ id: "/any", cmd: "x", acceptedResourceRoles: ["*"] });
  world.offer({ a1: {} });
  expect([world.living("/own").length, world.living("/any").length]).toEqual([0, 1]);
});

describe("launching", () => {
  test("four instances on two agents land on both", () => {
    const world = new World();
    world.create({ ...app, instances: 4 });
    world.offer(twoAgents);
    const agents = world.instances("/www").map(({ agentId }) => agentId);
    expect(agents.toSorted()).toEqual(["a1", "a1", "a2", "a2"]);
    expect(world.calls.filter(({ type }) => type === "ACCEPT")).toHaveLength(2);
  });

  test("four instances land on both agents even when these are offered one after another", () => {
    const world = new World();
    world.offer(twoAgents);
    world.create({ ...app, instances: 4 });
    world.offer({ a1: {} });
    world.offer({ a2: {} });
    expect(world.instances("/www").map(({ agentId }) => agentId)).toEqual(["a1", "a1", "a2", "a2"]);
  });

  test("launches do not keep waiting for an agent that makes no offer", () => {
    const world = new World();
    world.offer(twoAgents);
    world.create({ ...app, instances: 4 });
    world.offer({ a1: {} });
    world.wait(4_000);
    world.offer({ a1: {} });
    expect(world.instances("/www").map(({ agentId }) => agentId)).toEqual(["a1", "a1", "a1", "a1"]);
  });

  test("launches do not wait at all for an agent that has offered nothing for ten minutes", () => {
    const world = new World();
    world.offer(twoAgents);
    world.wait(601_000);
    world.create({ ...app, instances: 4 });
    world.offer({ a1: {} });
    expect(world.instances("/www").map(({ agentId }) => agentId)).toEqual(["a1", "a1", "a1", "a1"]);
  });

  test("accepting an offer produces both the ACCEPT call and the store write of the new instance", () => {
    const world = new World();
    world.create(app);
    const { writes, calls } = world.offer({ a1: {} });
    const [task] = world.launches();
    expect(calls.some(({ type }) => type === "ACCEPT")).toBe(true);
    expect(writes).toContainEqual(expect.objectContaining({ kind: "instance", id: task?.task_id.value }));
  });

  test("at most 250 instances launch per batch of offers, and the unexamined offers are declined with refuse_seconds 0", () => {
    const world = new World();
    world.create({ ...app, cpus: 0.01, mem: 1, instances: 550 });
    const agents = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`a${index}`, {}]));
    world.offer(agents);
    expect(world.living("/www")).toHaveLength(250);
    const [declined] = world.calls.flatMap((call) => (call.type === "DECLINE" ? [call.decline] : []));
    expect(declined).toMatchObject({ filters: { refuse_seconds: 0 } });
    expect(declined?.offer_ids).toHaveLength(50);
    for (let more = 0; more < 2; more += 1) world.offer(agents);
    expect(world.living("/www")).toHaveLength(550);
    const counts = Map.groupBy(world.living("/www"), ({ agentId }) => agentId);
    expect(Math.max(...[...counts.values()].map(({ length }) => length))).toBe(2);
  });

  test.each([
    { constraints: [], atFirst: 50 },
    { constraints: [["hostname", "GROUP_BY"]], atFirst: 100 },
  ])("an agent gets its whole share of a large app at once, unless GROUP_BY applies: %j", (example) => {
    const world = new World();
    world.create({ ...app, cpus: 0.01, mem: 1, instances: 500, constraints: example.constraints });
    const agents = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`a${index}`, {}]));
    const byAgent = () => [...Map.groupBy(world.living("/www"), ({ agentId }) => agentId).values()];
    world.offer(agents);
    expect(byAgent()).toHaveLength(example.atFirst);
    world.offer(agents);
    expect(byAgent().map(({ length }) => length)).toEqual(Array(100).fill(5));
  });

  test("with nothing to launch, offers are declined for two minutes and suppressed", () => {
    const world = new World();
    world.offer({ a1: {} });
    expect(world.calls.slice(-2)).toMatchObject([
      { type: "DECLINE", decline: { filters: { refuse_seconds: 120 } } },
      { type: "SUPPRESS" },
    ]);
    world.create(app);
    expect(world.calls.at(-1)).toMatchObject({ type: "REVIVE" });
  });

  test("launches are limited by the offered resources, and no port is used twice", () => {
    const world = new World();
    world.create({ ...app, cpus: 1, instances: 10, ports: [0, 0] });
    world.offer({ a1: { cpus: 3, ports: "31000-31009" } });
    expect(world.instances("/www")).toHaveLength(3);
    const ports = world.instances("/www").flatMap(({ hostPorts }) => hostPorts);
    expect(new Set(ports).size).toBe(6);
    expect(world.state.queue.get("/www")).toMatchObject({ count: 7 });
  });

  test("requirePorts launches only on an offer with the requested ports", () => {
    const world = new World();
    world.create({ ...app, ports: [8080], requirePorts: true });
    world.offer({ a1: {} });
    expect(world.instances("/www")).toHaveLength(0);
    world.offer({ a1: {}, a2: {} });
    expect(world.state.queue.get("/www")).toMatchObject({
      processedOffers: 3,
      rejections: { InsufficientPorts: 3 },
      lastOffers: { processed: 2, rejections: { InsufficientPorts: 2 } },
    });
    world.offer({ a1: { ports: "8000-8100" } });
    expect(world.instances("/www")[0]?.hostPorts).toEqual([8080]);
  });

  test("the queue reports unused offers and why they were declined", () => {
    const world = new World();
    world.create({ ...app, cpus: 2, constraints: [["hostname", "UNLIKE", "a2.*"]] });
    world.offer({ a1: { cpus: 1 }, a2: {} });
    const cpus = expect.arrayContaining([expect.objectContaining({ name: "cpus", scalar: 1 })]) as unknown;
    expect(queueJson(world.state, world, new Set(["lastUnusedOffers"]))).toMatchObject([
      {
        lastUnusedOffers: [
          { offer: { agentId: "a2" }, reason: ["UnfulfilledConstraint"] },
          { offer: { agentId: "a1", resources: cpus }, reason: ["InsufficientCpus"] },
        ],
      },
    ]);
    expect(JSON.stringify(queueJson(world.state, world, new Set()))).not.toContain("lastUnusedOffers");
  });

  test("a container network without a name gets Marathon's default network name", () => {
    const networks = [{ mode: "container" }];
    const container = { type: "DOCKER", docker: { image: "i" } };
    const world = new World({ defaultNetworkName: "dcos" });
    world.create({ id: "/www", container, networks });
    expect(world.state.apps.get("/www")?.networks).toMatchObject([{ mode: "container", name: "dcos" }]);
    expect(() => new World().create({ id: "/www", container, networks })).toThrow();
  });

  test("a task gets Marathon's environment variables, and the app's own override them", () => {
    const world = new World();
    world.create({
      ...app,
      env: { PORT: "mine", SECRET: "x" },
      ports: [0, 0],
      labels: { tier: "front" },
    });
    world.offer({ a1: { ports: "31000-31001" } });
    const [task] = world.launches();
    const env = Object.fromEntries(
      task?.command?.environment?.variables.map(({ name, value }) => [name, value]) ?? [],
    );
    expect(env).toMatchObject({
      HOST: "a1.local",
      PORT: "mine",
      SECRET: "x",
      MARATHON_APP_ID: "/www",
      MARATHON_APP_RESOURCE_CPUS: "0.5",
      MARATHON_APP_RESOURCE_MEM: "64.0",
      MARATHON_APP_LABELS: "TIER",
      MARATHON_APP_LABEL_TIER: "front",
      MESOS_TASK_ID: world.instances("/www")[0]?.id,
    });
    expect([env["PORT0"], env["PORT1"]].toSorted()).toEqual(["31000", "31001"]);
    expect(env["PORTS"]).toBe(`${env["PORT0"]},${env["PORT1"]}`);
  });

  test("labels and port names become environment variables, named as in upstream Marathon", () => {
    const world = new World();
    const labels = { "a--b.c": "1", "3d": "2", ["k".repeat(493)]: "too long" };
    const portDefinitions = [{ port: 0, name: "http-api" }];
    world.create({ ...app, labels, portDefinitions });
    world.offer({ a1: { ports: "31000-31000" } });
    const variables = world.launches()[0]?.command?.environment?.variables ?? [];
    const named = variables.filter(({ name }) => /^PORT_H|_LABEL/.test(name));
    expect(Object.fromEntries(named.map(({ name, value }) => [name, value]))).toEqual({
      MARATHON_APP_LABELS: "A_B_C 3D",
      MARATHON_APP_LABEL_A_B_C: "1",
      MARATHON_APP_LABEL_3D: "2",
      "PORT_HTTP-API": "31000",
      PORT_HTTP_API: "31000",
    });
  });

  test("an app with many ports is launched in batches on an agent with thousands of port ranges", () => {
    const world = new World();
    const ports = Array.from({ length: 6_000 }, (_, i) => `${1_024 + i * 10}-${1_032 + i * 10}`).join();
    world.create({ ...app, cpus: 0.01, mem: 1, instances: 1_000, ports: Array<number>(50).fill(0) });
    for (const expected of [100, 200]) {
      world.offer({ a1: { ports } });
      expect(world.instances("/www")).toHaveLength(expected);
    }
    for (const { hostPorts } of world.instances("/www")) expect(new Set(hostPorts).size).toBe(50);
  });

  test("a container in the legacy format asks the agent to map its EXPOSEd ports", () => {
    const world = new World();
    world.create({ id: "www", container: { image: "docker:///img" }, ports: [0] });
    world.offer({ a1: { ports: "31000-31000" } });
    expect(world.launches()[0]).toMatchObject({
      container: { type: "DOCKER", docker: { image: "img", network: "BRIDGE" } },
      labels: { labels: expect.arrayContaining([{ key: "provision.exposed-ports", value: "31000" }]) },
    });
    expect(world.launches()[0]?.container?.docker?.port_mappings).toBeUndefined();
  });

  test("an app still runs, with a warning, when the service ports are exhausted", () => {
    const world = new World({ servicePortMin: 10_000, servicePortMax: 10_001 });
    world.create({ ...app, id: "greedy", ports: [0, 0] });
    const { reply } = world.create({ ...app, id: "late", ports: [0] });
    expect(reply).toMatchObject({ result: { warnings: [expect.stringContaining("is exhausted")] } });
    world.run({ kind: "deleteApp", id: "/greedy", force: true });
    world.update("/late", { instances: 2 }, { force: true });
    expect(world.state.apps.get("/late")).toMatchObject({ portDefinitions: [{ port: 0 }] });
    world.offer({ a1: {} });
    expect(new Set(world.living("/late").map(({ configVersion }) => configVersion)).size).toBe(1);
  });

  test("service ports are unique in the cluster and are kept across updates", () => {
    const world = new World();
    world.create({ ...app, id: "a", ports: [0, 0] });
    world.create({ ...app, id: "b", ports: [10_001 + 1, 0] });
    world.create({ ...app, id: "c" });
    const ports = (id: string) => world.state.apps.get(id)?.portDefinitions.map(({ port }) => port);
    expect([ports("/a"), ports("/b"), ports("/c")]).toEqual([[10_000, 10_001], [10_002, 10_003], [10_004]]);
    world.update("/a", { ports: [0, 0], cpus: 1 }, { force: true });
    expect(ports("/a")).toEqual([10_000, 10_001]);
  });
});

describe("backoff", () => {
  const failing = (world: World): void => {
    world.offer({ a1: {} });
    const [one] = world.living("/www");
    if (one !== undefined) world.status(one, "TASK_FAILED");
  };

  test("multiplies with each failure, up to the limit", () => {
    const world = new World();
    world.create({ ...app, backoffSeconds: 2, backoffFactor: 3, maxLaunchDelaySeconds: 10 });
    const delays = [1, 2, 3, 4].map(() => {
      failing(world);
      const delay = world.state.backoffs.get("/www")?.delayMs ?? 0;
      world.wait(delay);
      return delay;
    });
    expect(delays).toEqual([2_000, 6_000, 10_000, 10_000]);
  });

  test("does not apply to tasks that ended because their agent restarted", () => {
    const world = new World();
    world.create(app);
    world.offer({ a1: {} });
    const [one = expect.fail()] = world.living("/www");
    world.status(one, "TASK_FAILED", { reason: "REASON_AGENT_RESTARTED" });
    expect(world.state.backoffs.size).toBe(0);
    world.offer({ a1: {} });
    expect(world.living("/www")).toHaveLength(1);
  });

  test("delays launches until it expires, then revives offers", () => {
    const world = new World();
    world.create({ ...app, backoffSeconds: 5 });
    failing(world);
    world.offer({ a1: {} });
    expect(world.living("/www")).toEqual([]);
    const calls = world.calls.length;
    world.wait(5_000);
    expect(world.calls.slice(calls)).toContainEqual({ type: "REVIVE" });
    world.offer({ a1: {} });
    expect(world.living("/www")).toHaveLength(1);
  });

  test("does not apply to tasks that were killed", () => {
    const world = new World();
    world.up(app, { a1: {} });
    const [one] = world.living("/www");
    if (one !== undefined) world.status(one, "TASK_KILLED");
    expect(world.state.backoffs.size).toBe(0);
    expect(world.state.queue.get("/www")?.count).toBe(1);
  });

  test.each([
    ["TASK_FAILED", {}],
    ["TASK_KILLED", { healthy: false }],
  ] as const)("does not apply to a new configuration when an old instance ends with %s", (state, more) => {
    const world = new World();
    world.up({ ...app, backoffSeconds: 50 }, { a1: {} });
    const [former = expect.fail()] = world.living("/www");
    world.update("/www", { cmd: "other" });
    world.status(former, state, more);
    const now = world.state.apps.get("/www") ?? expect.fail();
    expect(launchableAt(world.state, now)).toBe(0);
  });

  test.each(["hold", "suspend"] as const)(
    "is reset when the same definition is sent again after a failure with onFailure: %s",
    (onFailure) => {
      const world = new World();
      const sent = {
        ...app,
        instances: 1,
        backoffSeconds: 50,
        upgradeStrategy: { maxFailures: 1, onFailure },
      };
      world.create(sent);
      failing(world);
      expect(world.state.deployments.size).toBe(0);
      world.update("/www", sent);
      world.offer({ a1: {} });
      expect(world.living("/www")).toHaveLength(1);
    },
  );

  test("is reset by DELETE of the delay and by a new configuration", () => {
    const world = new World();
    world.create({ ...app, backoffSeconds: 50 });
    failing(world);
    world.run({ kind: "resetDelay", id: "/www" });
    world.offer({ a1: {} });
    expect(world.living("/www")).toHaveLength(1);
    failing(world);
    world.update("/www", { cmd: "other" }, { force: true });
    world.offer({ a1: {} });
    expect(world.living("/www")).toHaveLength(1);
  });
});

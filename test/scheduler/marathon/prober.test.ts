import { describe, expect, test, vi } from "vitest";
import type { JsonObject } from "../../../src/base/json.ts";
import type { ProbeTarget } from "../../../src/scheduler/http/probe.ts";
import { Prober } from "../../../src/scheduler/marathon/health/prober.ts";
import { World } from "./support/world.ts";

const turnMs = 250;

/** A world whose instances are looked at; `serves` says which look succeeds. */
class Watched extends World {
  readonly looks: { readonly atMs: number; readonly target: ProbeTarget }[] = [];
  readonly appFaults: string[] = [];
  /** Or with which status it answers. */
  serves: (target: ProbeTarget) => boolean | number | "missed" | undefined = () => false;
  readonly #startedAt = this.monotonic;
  readonly #prober = new Prober({
    state: () => this.state,
    onHealth: (result) => this.send({ type: "health", result }),
    onReadiness: (result) => this.send({ type: "readiness", result }),
    onFault: (appId) => this.appFaults.push(appId),
    clock: { now: () => this.date, monotonic: () => this.monotonic },
    probe: async (target) => {
      this.looks.push({ atMs: this.elapsedMs, target });
      const serves = this.serves(target);
      if (serves === undefined) return await new Promise(() => undefined);
      if (typeof serves === "number") return { status: serves };
      if (serves === "missed") return { failure: "connect EMFILE", isMissed: true };
      return serves ? { status: 200 } : { failure: "connection refused" };
    },
  });

  get elapsedMs(): number {
    return this.monotonic - this.#startedAt;
  }

  async pass(ms: number, until = () => false): Promise<void> {
    for (const end = this.monotonic + ms; this.monotonic < end && !until(); ) {
      this.date += turnMs;
      this.monotonic += turnMs;
      this.#prober.turn();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

const withCheck = (fields: JsonObject = {}): JsonObject => ({
  id: "a",
  cmd: "x",
  healthChecks: [{ path: "/", ...fields }],
});

function launch(world: World, json: JsonObject): void {
  world.create(json);
  world.offer({ a1: {}, a2: {}, a3: {} });
  world.runAll(`/${String(json.id)}`);
}

describe("an instance that comes up", () => {
  test.each([3, 10, 60, 200])("and serves after %i s is known to within an eighth", async (seconds) => {
    const world = new Watched();
    world.serves = () => world.elapsedMs >= seconds * 1000;
    launch(world, withCheck());
    await world.pass(300_000, () => world.deployments() === 0);
    expect(world.elapsedMs).toBeGreaterThanOrEqual(seconds * 1000);
    expect(world.elapsedMs).toBeLessThanOrEqual(seconds * 1125 + 750);
    expect(world.looks.length).toBeLessThan(60);
  });

  test("is found ready as soon", async () => {
    const world = new Watched();
    const portDefinitions = [{ port: 0, name: "http-api" }];
    world.serves = () => world.elapsedMs >= 8_000;
    launch(world, { id: "a", cmd: "x", portDefinitions, readinessChecks: [{ path: "/ready" }] });
    await world.pass(60_000, () => world.deployments() === 0);
    expect(world.elapsedMs).toBeLessThanOrEqual(9_500);
  });

  test("is looked at as its app says once it serves, and after its grace period", async () => {
    const world = new Watched();
    world.serves = () => world.elapsedMs < 60_000;
    launch(world, withCheck({ intervalSeconds: 20, gracePeriodSeconds: 30, maxConsecutiveFailures: 0 }));
    await world.pass(200_000);
    expect(
      world.looks.slice(-5).map(({ atMs }, index, all) => atMs - (all[index - 1]?.atMs ?? atMs)),
    ).toEqual([0, 20_000, 20_000, 20_000, 20_000]);
  });

  test("is not killed for looks within its grace period, and for no fewer failures afterwards", async () => {
    const world = new Watched();
    launch(world, withCheck({ intervalSeconds: 10, gracePeriodSeconds: 60, maxConsecutiveFailures: 3 }));
    await world.pass(75_000);
    expect(world.killed()).toEqual([]);
    await world.pass(15_000);
    expect(world.killed()).toHaveLength(1);
  });

  test("thousands of them cost no more than 400 looks a second", async () => {
    const world = new Watched();
    const ids = ["a", "b", "c", "d", "e", "f"];
    for (const id of ids) launch(world, { ...withCheck(), id, instances: 250, cpus: 0.001, mem: 1 });
    expect(ids.flatMap((id) => world.instances(`/${id}`))).toHaveLength(1_500);
    await world.pass(30_000);
    expect(world.looks.length).toBeLessThan(30 * 400 + 1_500);
    expect(world.looks.length).toBeGreaterThan(10 * 400);
  });
});

describe("one app", () => {
  test("whose instances never answer does not keep others from being looked at, nor do many such", async () => {
    const world = new Watched();
    const hanging = { ...withCheck({ path: "/hangs" }), instances: 400, cpus: 0.001, mem: 1 };
    for (const id of ["a1", "a2", "a3", "a4", "a5", "a6"]) launch(world, { ...hanging, id });
    launch(world, { ...withCheck({ path: "/fine" }), id: "b" });
    world.serves = ({ path }) => (path === "/fine" ? true : undefined);
    await world.pass(5_000);
    expect(world.looks.some(({ target }) => target.path === "/fine")).toBe(true);
  });

  test("that cannot be looked at is named, and the others are looked at", async () => {
    const world = new Watched();
    launch(world, withCheck());
    launch(world, { ...withCheck(), id: "b" });
    const broken = { ...world.state.apps.get("/a"), healthChecks: 7 } as never;
    world.state = { ...world.state, apps: new Map(world.state.apps).set("/a", broken) };
    await world.pass(2_000);
    expect(new Set(world.appFaults)).toEqual(new Set(["/a"]));
    expect(world.looks.length).toBeGreaterThan(0);
  });
});

describe("an instance is looked at", () => {
  const inContainer: JsonObject = {
    container: { type: "DOCKER", docker: { image: "x" }, portMappings: [{ containerPort: 80 }] },
    networks: [{ mode: "container", name: "net" }],
  };
  const ownAddress = {
    container_status: { network_infos: [{ ip_addresses: [{ ip_address: "10.1.1.1" }] }] },
  };
  test.each<[string, JsonObject, JsonObject, object, string]>([
    ["at its host's port", {}, {}, {}, "a1.local:31000"],
    ["at the port that the check names", {}, { port: 9000 }, {}, "a1.local:9000"],
    ["at its own address in a network of its own", inContainer, {}, ownAddress, "10.1.1.1:80"],
    ["there at the port that the check names, too", inContainer, { port: 9000 }, ownAddress, "10.1.1.1:9000"],
    ["at its host where it has told no address", inContainer, { port: 9000 }, {}, "a1.local:9000"],
    ["nowhere, where it has neither", inContainer, {}, {}, ""],
  ])("%s", async (_, app, check, status, place) => {
    const world = new Watched();
    world.create({ ...withCheck(check), ...app });
    world.offer({ a1: { ports: "31000-31000" } });
    for (const one of world.instances("/a")) world.status(one, "TASK_RUNNING", status);
    await world.pass(2_000);
    const places = world.looks.map(({ target }) => `${target.host}:${target.port}`);
    expect([...new Set(places)].join()).toBe(place);
  });
});

test.each([
  [200, {}, true],
  [503, {}, false],
  [503, { httpStatusCodesForReady: [503] }, true],
  [false, {}, false],
])("an instance that answers %s is ready by %j: %s", async (answer, check, isReady) => {
  const world = new Watched();
  world.serves = () => answer;
  const readinessChecks = [{ portName: "web", path: "/", ...check }];
  launch(world, { id: "a", cmd: "x", portDefinitions: [{ name: "web" }], readinessChecks });
  await world.pass(60_000);
  expect(world.deployments()).toBe(isReady ? 0 : 1);
});

test.each([
  [199, false],
  [200, true],
  [399, true],
  [400, false],
  [false, false],
])("an instance that answers %s is healthy: %s", async (answer, isHealthy) => {
  const world = new Watched();
  world.serves = () => answer;
  launch(world, withCheck());
  await world.pass(10_000);
  expect(world.deployments()).toBe(isHealthy ? 0 : 1);
});

test("who has no files left to look with ends nobody for it", async () => {
  const world = new Watched();
  world.serves = () => true;
  launch(world, withCheck({ intervalSeconds: 1, maxConsecutiveFailures: 1 }));
  await world.pass(2_000);
  world.serves = () => "missed";
  await world.pass(10_000);
  expect(world.killed()).toEqual([]);
  world.serves = () => false;
  await world.pass(2_000);
  expect(world.killed()).toHaveLength(1);
});

test.each<[JsonObject, object, number]>([
  [{}, { protocol: "HTTP", path: "/", timeoutMs: 20_000 }, 1_000],
  [
    { protocol: "HTTPS", path: "/up", timeoutSeconds: 3, delaySeconds: 0 },
    { protocol: "HTTPS", path: "/up", timeoutMs: 3_000 },
    turnMs,
  ],
])("the check %j asks %j, first after %i ms", async (check, target, atMs) => {
  const world = new Watched();
  launch(world, withCheck(check));
  await world.pass(1_000);
  expect(world.looks[0]).toMatchObject({ atMs, target });
});

test("a TCP check is one, and what the agent runs is not run here too", async () => {
  const world = new Watched();
  launch(world, {
    id: "a",
    cmd: "x",
    healthChecks: [{ protocol: "MESOS_HTTP", path: "/" }, { protocol: "TCP" }],
  });
  await world.pass(2_000);
  expect(new Set(world.looks.map(({ target }) => target.protocol))).toEqual(new Set(["TCP"]));
});

test.each([
  [199, true, undefined],
  [199, false, "answered 199"],
  [500, true, "answered 500"],
  [false, true, "connection refused"],
])("the answer %s with ignoreHttp1xx %s is a failure by: %s", async (answer, ignoreHttp1xx, cause) => {
  const world = new Watched();
  world.serves = () => answer;
  launch(world, withCheck({ ignoreHttp1xx }));
  const send = vi.spyOn(world, "send");
  await world.pass(1_000);
  expect(send.mock.calls.map(([event]) => event)).toMatchObject(
    cause ? [{ result: { alive: false, cause } }] : [],
  );
});

test.each([true, false])(
  "readiness is asked at its own port until it is there; its answer is kept: %s",
  async (preserveLastResponse) => {
    const world = new Watched();
    world.serves = () => true;
    const readinessChecks = [{ portName: "b", path: "/ready", timeoutSeconds: 2, preserveLastResponse }];
    launch(world, { id: "a", cmd: "x", portDefinitions: [{ name: "a" }, { name: "b" }], readinessChecks });
    const send = vi.spyOn(world, "send");
    await world.pass(60_000);
    const port = world.instances("/a")[0]?.hostPorts[1];
    expect(world.looks).toMatchObject([
      { atMs: turnMs, target: { port, path: "/ready", timeoutMs: 2_000, keepsBody: preserveLastResponse } },
    ]);
    const lastResponse = preserveLastResponse ? { status: 200, body: "", contentType: "" } : undefined;
    expect(send.mock.calls[0]).toMatchObject([{ result: { ready: true, lastResponse } }]);
  },
);

test("one app has at most 256 looks under way, and no instance two", async () => {
  const world = new Watched();
  world.serves = () => undefined;
  launch(world, { ...withCheck(), instances: 300, cpus: 0.001, mem: 1 });
  world.offer({ a4: {} });
  world.runAll("/a");
  launch(world, { ...withCheck(), id: "b" });
  await world.pass(5_000);
  expect(world.looks).toHaveLength(257);
});

import { describe, expect, test, vi } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import type { ProbeTarget } from "../../../../src/scheduler/http/client/probe.ts";
import type { MarathonState } from "../../../../src/scheduler/marathon/core/state.ts";
import { Prober } from "../../../../src/scheduler/marathon/health/prober.ts";
import type { AppDefinition } from "../../../../src/scheduler/marathon/model/app.ts";
import { appOf, type InstanceOverrides, instancesLike, is, now, stateOf } from "../support/state-fixtures.ts";
import { World } from "../support/world.ts";

const turnMs = 250;

/** A world whose instances are probed. `serves` decides the outcome of each probe. */
class ProbedWorld extends World {
  readonly looks: { readonly atMs: number; readonly target: ProbeTarget }[] = [];
  readonly appFaults: string[] = [];
  /** Returns whether the probe succeeds, or its HTTP status. */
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
    for (const end = this.monotonic + ms; this.monotonic < end && !until();) {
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

describe("a starting instance", () => {
  test.each([3, 10, 60, 200])(
    "an instance that begins to serve after %i s is seen as healthy within about an eighth of that time",
    async (seconds) => {
      const world = new ProbedWorld();
      world.serves = () => world.elapsedMs >= seconds * 1000;
      launch(world, withCheck());
      await world.pass(300_000, () => world.deployments() === 0);
      expect(world.elapsedMs).toBeGreaterThanOrEqual(seconds * 1000);
      expect(world.elapsedMs).toBeLessThanOrEqual(seconds * 1125 + 750);
      expect(world.looks.length).toBeLessThan(60);
    },
  );

  test("is healthy as soon as it serves, but cannot fail in its first second", async () => {
    const world = new ProbedWorld();
    world.serves = () => world.elapsedMs >= 500;
    launch(world, withCheck({ gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }));
    await world.pass(500);
    expect([world.looks.length, world.deployments(), world.killed()]).toEqual([2, 0, []]);
    world.serves = () => false;
    launch(world, { ...withCheck({ gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }), id: "b" });
    await world.pass(750);
    expect(world.killed().filter((id) => id.startsWith("b."))).toEqual([]);
    await world.pass(250);
    expect(world.killed().filter((id) => id.startsWith("b."))).toHaveLength(1);
  });

  test("is seen to pass its readiness check soon after it begins to serve", async () => {
    const world = new ProbedWorld();
    const portDefinitions = [{ port: 0, name: "http-api" }];
    world.serves = () => world.elapsedMs >= 8_000;
    launch(world, { id: "a", cmd: "x", portDefinitions, readinessChecks: [{ path: "/ready" }] });
    await world.pass(60_000, () => world.deployments() === 0);
    expect(world.elapsedMs).toBeLessThanOrEqual(9_500);
  });

  test("is probed at its check's interval once it serves, and after its grace period", async () => {
    const world = new ProbedWorld();
    world.serves = () => world.elapsedMs < 60_000;
    launch(world, withCheck({ intervalSeconds: 20, gracePeriodSeconds: 30, maxConsecutiveFailures: 0 }));
    await world.pass(200_000);
    expect(
      world.looks.slice(-5).map(({ atMs }, index, all) => atMs - (all[index - 1]?.atMs ?? atMs)),
    ).toEqual([0, 20_000, 20_000, 20_000, 20_000]);
  });

  test("is killed only after maxConsecutiveFailures failures that follow its grace period", async () => {
    const world = new ProbedWorld();
    launch(world, withCheck({ intervalSeconds: 10, gracePeriodSeconds: 60, maxConsecutiveFailures: 3 }));
    await world.pass(75_000);
    expect(world.killed()).toEqual([]);
    await world.pass(15_000);
    expect(world.killed()).toHaveLength(1);
  });

  test("shares a limit of 400 probes a second with all other starting instances", async () => {
    const world = new ProbedWorld();
    const ids = ["a", "b", "c", "d", "e", "f"];
    for (const id of ids) launch(world, { ...withCheck(), id, instances: 250, cpus: 0.001, mem: 1 });
    expect(ids.flatMap((id) => world.instances(`/${id}`))).toHaveLength(1_500);
    await world.pass(30_000);
    expect(world.looks.length).toBeLessThan(30 * 400 + 1_500);
    expect(world.looks.length).toBeGreaterThan(10 * 400);
  });
});

describe("isolation between apps", () => {
  test("apps whose instances never respond do not keep other apps from being probed", async () => {
    const world = new ProbedWorld();
    const hanging = { ...withCheck({ path: "/hangs" }), instances: 400, cpus: 0.001, mem: 1 };
    for (const id of ["a1", "a2", "a3", "a4", "a5", "a6"]) launch(world, { ...hanging, id });
    launch(world, { ...withCheck({ path: "/fine" }), id: "b" });
    world.serves = ({ path }) => (path === "/fine" ? true : undefined);
    await world.pass(5_000);
    expect(world.looks.some(({ target }) => target.path === "/fine")).toBe(true);
  });

  test("an app that cannot be probed is reported, and the others are still probed", async () => {
    const world = new ProbedWorld();
    launch(world, withCheck());
    launch(world, { ...withCheck(), id: "b" });
    const broken = { ...world.state.apps.get("/a"), healthChecks: 7 } as never;
    world.state = { ...world.state, apps: new Map(world.state.apps).set("/a", broken) };
    await world.pass(2_000);
    expect(new Set(world.appFaults)).toEqual(new Set(["/a"]));
    expect(world.looks.length).toBeGreaterThan(0);
  });
});

describe("an instance is probed", () => {
  const inContainer: JsonObject = {
    container: { type: "DOCKER", docker: { image: "x" }, portMappings: [{ containerPort: 80 }] },
    networks: [{ mode: "container", name: "net" }],
  };
  const ownAddress = {
    container_status: { network_infos: [{ ip_addresses: [{ ip_address: "10.1.1.1" }] }] },
  };
  test.each<[string, JsonObject, JsonObject, object, string]>([
    ["at its host port", {}, {}, {}, "a1.local:31000"],
    ["at the port that the check specifies", {}, { port: 9000 }, {}, "a1.local:9000"],
    ["at its own address on a container network", inContainer, {}, ownAddress, "10.1.1.1:80"],
    [
      "at its own address and the check's port on a container network",
      inContainer,
      { port: 9000 },
      ownAddress,
      "10.1.1.1:9000",
    ],
    ["at its host if it has reported no address", inContainer, { port: 9000 }, {}, "a1.local:9000"],
    ["nowhere if it has neither an address nor a port on the host", inContainer, {}, {}, ""],
  ])("the instance is probed %s", async (_, app, check, status, place) => {
    const world = new ProbedWorld();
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
])(
  "an instance is ready only if its readiness check accepts the status (status, false if refused: %s, check: %j, ready: %s)",
  async (answer, check, isReady) => {
    const world = new ProbedWorld();
    world.serves = () => answer;
    const readinessChecks = [{ portName: "web", path: "/", ...check }];
    launch(world, { id: "a", cmd: "x", portDefinitions: [{ name: "web" }], readinessChecks });
    await world.pass(60_000);
    expect(world.deployments()).toBe(isReady ? 0 : 1);
  },
);

test.each([
  [199, false],
  [200, true],
  [399, true],
  [400, false],
  [false, false],
])(
  "an instance is healthy only for a status from 200 to 399 (status, false if refused: %s, healthy: %s)",
  async (answer, isHealthy) => {
    const world = new ProbedWorld();
    world.serves = () => answer;
    launch(world, withCheck());
    await world.pass(10_000);
    expect(world.deployments()).toBe(isHealthy ? 0 : 1);
  },
);

test("no instance is killed when Marathon runs out of file descriptors for probing", async () => {
  const world = new ProbedWorld();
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
  [{}, { protocol: "HTTP", path: "/", timeoutMs: 20_000 }, turnMs],
  [
    { protocol: "HTTPS", path: "/up", timeoutSeconds: 3, delaySeconds: 0 },
    { protocol: "HTTPS", path: "/up", timeoutMs: 3_000 },
    turnMs,
  ],
])(
  "a health check request uses the check's protocol, path and timeout (check: %j, request: %j, first sent after %i ms)",
  async (check, target, atMs) => {
    const world = new ProbedWorld();
    launch(world, withCheck(check));
    await world.pass(1_000);
    expect(world.looks[0]).toMatchObject({ atMs, target });
  },
);

test("a TCP check is probed over TCP, and an agent-run check is not probed by Marathon", async () => {
  const world = new ProbedWorld();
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
  [199, false, "returned HTTP 199"],
  [500, true, "returned HTTP 500"],
  [false, true, "connection refused"],
])(
  "a failed probe reports its cause (status, false if refused: %s, ignoreHttp1xx: %s, cause: %s)",
  async (answer, ignoreHttp1xx, cause) => {
    const world = new ProbedWorld();
    world.serves = () => answer;
    launch(world, withCheck({ ignoreHttp1xx }));
    const send = vi.spyOn(world, "send");
    await world.pass(1_000);
    expect(send.mock.calls.map(([event]) => event)).toMatchObject(
      cause ? [{ result: { alive: false, cause } }] : [],
    );
  },
);

test.each([true, false])(
  "a readiness check probes its named port until it passes (preserveLastResponse: %s)",
  async (preserveLastResponse) => {
    const world = new ProbedWorld();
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
    expect(send.mock.calls[0]).toMatchObject([
      { result: { ready: true, cause: "returned HTTP 200", lastResponse } },
    ]);
  },
);

test("an app has at most 256 probes in flight, and an instance at most one", async () => {
  const world = new ProbedWorld();
  world.serves = () => undefined;
  launch(world, { ...withCheck(), instances: 300, cpus: 0.001, mem: 1 });
  world.offer({ a4: {} });
  world.runAll("/a");
  launch(world, { ...withCheck(), id: "b" });
  await world.pass(5_000);
  expect(world.looks).toHaveLength(257);
});

describe("a probe", () => {
  /** Creates a prober over a fixed state, with a clock and responses that the test controls. */
  function watching(state: MarathonState | undefined, status: number | "never" = 200) {
    const seen = { atMs: 0, targets: [] as ProbeTarget[], results: [] as object[], faults: [] as unknown[] };
    const prober = new Prober({
      state: () => state,
      onHealth: (result) => seen.results.push(result),
      onReadiness: () => undefined,
      onFault: (_, error) => seen.faults.push(error),
      clock: { now: () => 0, monotonic: () => now + seen.atMs },
      probe: async (target) => {
        seen.targets.push(target);
        return status === "never" ? await new Promise(() => undefined) : { status };
      },
    });
    /** Runs a turn at this time, and returns how many probes it starts. */
    const turnAt = async (ms: number): Promise<number> => {
      const before = seen.targets.length;
      seen.atMs = ms;
      prober.turn();
      await new Promise((resolve) => setImmediate(resolve));
      expect(seen.faults).toEqual([]);
      return seen.targets.length - before;
    };
    return { seen, prober, turnAt };
  }
  const checked = (check: JsonObject = {}, more: JsonObject = {}) =>
    appOf({ healthChecks: [{ delaySeconds: 0, ...check }], ...more });
  const of = (app: AppDefinition, ...looks: InstanceOverrides[]) =>
    stateOf([app], instancesLike(app, ...looks));
  const many = (count: number): InstanceOverrides[] => Array(count).fill({ since: now });

  test.each<[string, AppDefinition, InstanceOverrides, number]>([
    ["of a serving instance repeats at the check's interval", checked(), is.serving, 60_000],
    ["repeats no sooner than after a tenth of a second", checked({ intervalSeconds: 0 }), is.serving, 100],
    [
      "of an instance that is not yet healthy repeats after an eighth of the instance's age",
      checked(),
      {},
      12_500,
    ],
    [
      "repeats at the normal interval once the grace period is over",
      checked({ gracePeriodSeconds: 100 }),
      {},
      60_000,
    ],
    [
      "for readiness repeats no later than its interval",
      appOf({ readinessChecks: [{ portName: "default", intervalSeconds: 11 }] }),
      {},
      11_000,
    ],
  ])(
    "a probe repeats at its check's interval, and sooner while the instance is not yet healthy (case: a probe %s)",
    async (_, app, looks, afterMs) => {
      const { turnAt } = watching(of(app, looks));
      expect([await turnAt(0), await turnAt(afterMs - 1), await turnAt(afterMs)]).toEqual([1, 0, 1]);
    },
  );

  test("with 240 starting instances, each is probed every 600 ms", async () => {
    const { turnAt } = watching(of(checked(), ...many(240)));
    expect([await turnAt(0), await turnAt(500), await turnAt(1_099), await turnAt(1_100)]).toEqual([
      240, 240, 0, 240,
    ]);
  });

  test("does not start while the previous one is in flight", async () => {
    const { turnAt } = watching(of(checked(), {}), "never");
    expect([await turnAt(0), await turnAt(60_000)]).toEqual([1, 0]);
  });

  test("is not sent if its app has 256 in flight, or would leave too few slots for other apps", async () => {
    const apps = [..."abcd"].map((name) => ({ ...checked(), id: `/${name}` }));
    const state = stateOf(
      apps,
      apps.flatMap((app) => instancesLike(app, ...many(257))),
    );
    expect(await watching(state, "never").turnAt(0)).toBe(3 * 256 + 128);
  });

  test.each([
    ["while another Marathon is the leader", undefined],
    ["to a starting or stopping instance", of(checked(), is.starting, is.ending)],
    ["to an instance that belongs to no app", stateOf([], instancesLike(checked(), {}))],
    ["for a readiness check whose port does not exist", of(appOf({ readinessChecks: [{}] }), {})],
  ])("is not sent %s", async (_, state) => expect(await watching(state).turnAt(0)).toBe(0));

  test.each<[string, AppDefinition, number, object[]]>([
    [
      "of a port that does not exist fails",
      checked({ portIndex: 1 }),
      200,
      [{ alive: false, cause: "the instance has no such port" }],
    ],
    ["that gets a 1xx response is ignored with ignoreHttp1xx", checked({ ignoreHttp1xx: true }), 199, []],
    [
      "that gets a 200 response still counts with ignoreHttp1xx",
      checked({ ignoreHttp1xx: true }),
      200,
      [{ alive: true }],
    ],
  ])(
    "a probe fails if its port does not exist, and ignoreHttp1xx discards only 1xx responses (case: a probe %s)",
    async (_, app, status, results) => {
      const { seen, turnAt } = watching(of(app, {}), status);
      await turnAt(0);
      expect(seen.results).toMatchObject(results);
    },
  );

  test("a readiness probe uses the protocol of its check", async () => {
    const { seen, turnAt } = watching(
      of(appOf({ readinessChecks: [{ portName: "default", protocol: "HTTPS" }] }), {}),
    );
    await turnAt(0);
    expect(seen.targets).toMatchObject([{ protocol: "HTTPS" }]);
  });

  test("on a bridge network, a probe goes to the host port, or to the container if the check names a port", async () => {
    const container = { docker: { image: "a", network: "BRIDGE" } };
    const { seen, turnAt } = watching(
      of(checked({}, { container, healthChecks: [{}, { port: 80 }] }), { ipAddresses: ["10.0.0.1"] }),
    );
    await turnAt(0);
    expect(seen.targets.map(({ host, port }) => `${host}:${port}`)).toEqual(["a1:31000", "10.0.0.1:80"]);
  });

  test("reports its app, instance, check and version, and stops counting toward the concurrency limit when it finishes", async () => {
    const app = {
      ...appOf({ healthChecks: [{ portIndex: 1 }], ports: [0, 0] }),
      version: "2027-01-01T00:00:00.000Z",
    };
    const { seen, turnAt } = watching(of(app, {}));
    await turnAt(0);
    expect(seen.results).toMatchObject([
      { appId: "/web", instanceId: "web.0", check: 0, version: app.version },
    ]);
    const answers: ((outcome: { status: number }) => void)[] = [];
    const state = of(checked(), ...many(300));
    const prober = new Prober({
      state: () => state,
      onHealth: vi.fn(),
      onReadiness: vi.fn(),
      onFault: vi.fn(),
      clock: { now: () => 0, monotonic: () => now },
      probe: () => new Promise((resolve) => answers.push(resolve)),
    });
    prober.turn();
    answers[0]?.({ status: 200 });
    await new Promise((resolve) => setImmediate(resolve));
    prober.turn();
    expect(answers).toHaveLength(257);
  });

  test("is sent by a timer once the prober is started, and stopping the prober clears that timer", () => {
    vi.useFakeTimers();
    try {
      const { seen, prober } = watching(of(checked(), {}));
      prober.start();
      vi.advanceTimersByTime(turnMs);
      prober.stop();
      expect([seen.targets.length, vi.getTimerCount()]).toEqual([1, 0]);
    } finally {
      vi.useRealTimers();
    }
  });
});

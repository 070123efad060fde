/** Dead hosts, from the probes to the replacement of their instances. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { createWaitReasonLookup } from "../../../../src/scheduler/marathon/api/app-info.ts";
import { waitsFor } from "../../../../src/scheduler/marathon/core/wait-reasons/waits-for.ts";
import { AgentWatch } from "../../../../src/scheduler/marathon/health/agent-watch.ts";
import { World } from "../support/world.ts";

const tickMs = 500;

/** The app /web with one instance on each agent. */
class WatchedWorld extends World {
  readonly outcomes = new Map<string, object>();
  readonly #names: string[];
  readonly #watch = new AgentWatch(
    { now: () => this.date, monotonic: () => this.monotonic },
    async ({ host }) => this.outcomes.get(host) ?? {},
  );

  constructor(app: JsonObject = {}, names = ["a", "b"]) {
    super();
    this.#names = names;
    this.create({ id: "web", cmd: "serve", instances: names.length, ...app });
    this.offer(Object.fromEntries(names.map((name) => [name, {}])));
    this.runAll("/web");
  }

  cut(...names: string[]): void {
    for (const name of names) this.outcomes.set(name, { failure: "no response", isTimedOut: true });
  }

  async pass(seconds: number): Promise<void> {
    const agents = new Map(this.#names.map((host) => [host, { address: { host, port: 5051 } }]));
    for (let ms = 0; ms < seconds * 1000; ms += tickMs) {
      this.date += tickMs;
      this.monotonic += tickMs;
      this.send({ type: "tick", silence: this.#watch.poll({ agents }) });
      await new Promise(setImmediate);
    }
  }

  get queued(): number {
    return this.state.queue.get("/web")?.count ?? 0;
  }

  on(agent: string) {
    return this.instances("/web").filter(({ agentId }) => agentId === agent);
  }

  check(agent: string, alive: boolean): void {
    for (const { id } of this.on(agent))
      this.send({ type: "health", result: { appId: "/web", instanceId: id, check: 0, alive } });
  }
}

async function running(app: JsonObject = {}, names?: string[]): Promise<WatchedWorld> {
  const world = new WatchedWorld(app, names);
  for (const { agentId } of world.instances("/web")) world.check(agentId, true);
  await world.pass(6);
  expect([world.deployments(), world.on("b").length > 0]).toEqual([0, true]);
  return world;
}

const checked = { healthChecks: [{ protocol: "TCP", maxConsecutiveFailures: 3 }] };

test("an instance on a dead host is replaced on another agent within 15 s, and stopped only afterward", async () => {
  const world = await running();
  const [lost] = world.on("b");
  world.cut("b");
  await world.pass(15);
  expect(world.queued).toBe(1);
  world.offer({ b: { cpus: 64 }, a: {} });
  expect([world.on("a").length, world.killed()]).toEqual([2, []]);
  world.runAll("/web");
  await world.pass(6);
  expect(new Set(world.killed())).toEqual(new Set([lost.id]));
});

test("an instance that failed its health check on a dead host is replaced without a confirmed kill", async () => {
  const world = await running(checked);
  world.cut("b");
  for (let count = 0; count < 3; count++) world.check("b", false);
  await world.pass(10);
  expect([world.on("b")[0].goal, world.queued]).toEqual(["stopped", 0]);
  await world.pass(5);
  expect(world.queued).toBe(1);
});

test("repeated stalls of 10 s replace nothing", async () => {
  const world = await running();
  const { length } = world.writes;
  for (let stall = 0; stall < 5; stall++) {
    world.cut("b");
    await world.pass(10);
    world.outcomes.clear();
    await world.pass(0.5 + stall / 2);
  }
  expect(world.writes.slice(length)).toEqual([]);
});

test("an instance is kept if its host returns before there is a replacement", async () => {
  const world = await running();
  world.cut("b");
  await world.pass(30);
  world.outcomes.clear();
  await world.pass(1);
  expect([world.queued, world.killed(), world.on("b")[0].isToBeReplaced]).toEqual([0, [], false]);
});

test("a silent host does not get the replacement for its own instance, even if it is the only choice", async () => {
  const world = await running({ constraints: [["hostname", "UNIQUE"]] });
  const before = world.on("b").map(({ id }) => id);
  world.cut("b");
  await world.pass(30);
  world.offer({ a: {}, b: {} });
  expect([world.on("b").map(({ id }) => id), world.queued]).toEqual([before, 1]);
  expect(waitsFor(world.state, "/web", world).filter((text) => text.startsWith("b."))).toEqual([
    "b.local: the host does not respond",
  ]);
});

test("a deployment does not wait for an instance on a dead host to exit", async () => {
  const world = await running({}, ["a", "b", "c"]);
  const [lost] = world.on("b");
  world.cut("b");
  await world.pass(15);
  world.update("/web", { cmd: "serve better" });
  for (let round = 0; round < 4; round++) {
    world.offer({ a: {}, c: {} });
    world.runAll("/web");
    await world.pass(6);
    for (const one of world.instances("/web"))
      if (one.goal === "stopped" && one.id !== lost.id) world.status(one, "TASK_KILLED");
  }
  expect([world.deployments(), world.on("b")[0].goal]).toEqual([0, "stopped"]);
});

test("the app list names the dead host of an instance that is not replaced early", async () => {
  const world = await running({ unreachableStrategy: "disabled" });
  world.cut("b");
  await world.pass(15);
  const [app] = world.state.apps.values();
  expect(createWaitReasonLookup(world.state, world)(app)).toEqual({
    waitsFor: ["b.local: the host does not respond"],
  });
});

test.each([
  ["refuses connections, as while the agent restarts", { failure: "refused", isRefused: true }],
  ["cannot be probed for lack of descriptors", { failure: "EMFILE", isMissed: true }],
])("a host that %s is not dead", async (_what, outcome) => {
  const world = await running();
  world.outcomes.set("b", outcome);
  await world.pass(60);
  expect(world.queued).toBe(0);
});

test("a host that has never responded, as behind a firewall, is not dead", async () => {
  const world = new WatchedWorld();
  world.cut("b");
  await world.pass(60);
  expect(world.queued).toBe(0);
});

test("a Marathon that is cut off from most agents replaces and kills nothing, even as they return one by one", async () => {
  const world = await running(checked, ["a", "b", "c"]);
  world.cut("a", "b", "c");
  for (let round = 0; round < 12; round++) {
    await world.pass(5);
    for (const agent of ["a", "b", "c"]) world.check(agent, false);
  }
  for (const agent of ["a", "b", "c"]) {
    world.outcomes.delete(agent);
    await world.pass(4);
    world.check(agent, true);
  }
  expect([world.living("/web").length, world.queued, world.killed()]).toEqual([3, 0, []]);
  expect(world.instances("/web").filter(({ isToBeReplaced }) => isToBeReplaced !== undefined)).toEqual([]);
});

const withVolume = (volume: JsonObject) => ({
  container: { type: "DOCKER", docker: { image: "i" }, volumes: [volume] },
});

test.each<[string, JsonObject]>([
  [
    "a writable host path",
    {
      ...withVolume({ containerPath: "/d", hostPath: "/srv", mode: "RW" }),
      labels: { PROVISION_PIN_HOST_PATHS: "false" },
    },
  ],
  [
    "a Docker volume",
    {
      container: {
        type: "DOCKER",
        docker: { image: "i", parameters: [{ key: "volume", value: "data:/d" }] },
      },
    },
  ],
  ["a stop-first strategy", { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } }],
  [
    "a rolling stop-first strategy",
    { upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 } },
  ],
  ["a disabled unreachableStrategy", { unreachableStrategy: "disabled" }],
  [
    "an unreachableStrategy that waits",
    { unreachableStrategy: { inactiveAfterSeconds: 1, expungeAfterSeconds: 9 } },
  ],
])("an app with %s is not replaced early", async (_what, app) => {
  const world = await running({ ...checked, ...app });
  world.cut("b");
  await world.pass(20);
  expect([world.queued, world.on("b")[0].isToBeReplaced]).toEqual([0, undefined]);
  for (let count = 0; count < 3; count++) world.check("b", false);
  await world.pass(20);
  expect(world.queued).toBe(0);
});

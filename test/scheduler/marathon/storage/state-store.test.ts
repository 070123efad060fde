import { describe, expect, test } from "vitest";
import { defaultSettings } from "../../../../src/scheduler/marathon/core/state.ts";
import { ApiError } from "../../../../src/scheduler/marathon/model/api-error.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import { FencedStore, NothingStored } from "../../../../src/scheduler/marathon/storage/fenced-store.ts";
import { loadState, storeOperationsOf } from "../../../../src/scheduler/marathon/storage/state-store.ts";
import { StoreCapacity } from "../../../../src/scheduler/marathon/storage/store-capacity.ts";
import { storedDefinitionSchema } from "../../../../src/scheduler/marathon/storage/stored-definition.ts";
import { checkStoreOperations, type Store, StoreAccessDenied } from "../../../../src/scheduler/store.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import fc from "../../../support/property.ts";
import { World } from "../support/world.ts";

const ids = ["/a", "/b", "/g/c", "/g/h/d"];
const act = fc.oneof(
  fc.record({
    do: fc.constant("put" as const),
    id: fc.constantFrom(...ids),
    instances: fc.nat(4),
    cmd: fc.constantFrom("x", "y"),
  }),
  fc.record({ do: fc.constant("delete" as const), id: fc.constantFrom(...ids) }),
  fc.record({ do: fc.constant("offer" as const) }),
  fc.record({
    do: fc.constant("report" as const),
    state: fc.constantFrom("TASK_RUNNING", "TASK_FAILED", "TASK_UNREACHABLE"),
    which: fc.nat(20),
  }),
  fc.record({ do: fc.constant("end" as const) }),
  fc.record({ do: fc.constant("wait" as const), ms: fc.nat(20_000) }),
);

const ignoreRefusal = (work: () => unknown): void => {
  try {
    work();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
  }
};

function perform(world: World, step: typeof act extends fc.Arbitrary<infer T> ? T : never): void {
  const all = ids.flatMap((id) => world.instances(id));
  if (step.do === "put") {
    ignoreRefusal(() =>
      world.update(step.id, { cmd: step.cmd, instances: step.instances, cpus: 0.1 }, { force: true }),
    );
  } else if (step.do === "delete") {
    ignoreRefusal(() => world.run({ kind: "deleteApp", id: step.id, force: true }));
  } else if (step.do === "offer") world.offer({ a1: {}, a2: {} });
  else if (step.do === "end") for (const id of ids) world.killAll(id);
  else if (step.do === "wait") world.wait(step.ms);
  else if (step.do === "report") {
    const one = all[step.which % Math.max(1, all.length)];
    if (one !== undefined) world.status(one, step.state);
  }
}

describe("storage", () => {
  test("a stored definition keeps an environment variable of any name, including __proto__", () => {
    const world = new World();
    world.create(JSON.parse('{"id": "a", "cmd": "x", "env": {"__proto__": "v"}}'));
    const stored = JSON.parse(JSON.stringify(world.state.apps.get("/a")));
    expect(JSON.stringify(storedDefinitionSchema.parse(stored).env)).toBe('{"__proto__":"v"}');
    expect(storedDefinitionSchema.safeParse({ ...stored, env: { A: 1 } }).success).toBe(false);
  });

  test("after any sequence of events, the store loads the same apps, versions, instances and deployments", async () => {
    await fc.assert(
      fc.property(fc.array(act, { maxLength: 60 }), async (steps) => {
        const world = new World({ maxVersions: 3 });
        for (const step of steps) perform(world, step);
        // Every new leader starts disconnected.
        world.send({ type: "disconnected" });
        const store = new MemoryStore();
        await store.commit(storeOperationsOf(world.writes));
        const loaded = await loadState(store, {
          settings: { ...defaultSettings, maxVersions: 3 },
          monotonic: world.monotonic,
          date: world.date,
          log: expect.fail,
        });
        expect(loaded.frameworkId).toBe(world.state.frameworkId);
        expect(loaded.apps).toEqual(world.state.apps);
        expect(loaded.versions).toEqual(world.state.versions);
        expect(loaded.removed).toEqual(world.state.removed);
        expect(loaded.forgotten).toEqual(world.state.forgotten);
        expect(loaded.instances).toEqual(world.state.instances);
        expect(loaded.deployments).toEqual(world.state.deployments);
        expect(loaded.deploying).toEqual(world.state.deploying);
      }),
      { numRuns: 150 },
    );
  });

  /** Stores one running app and one that has not started, then overwrites the node at `key`. */
  const storeWith = async (key: string, value: string): Promise<MemoryStore> => {
    const world = new World();
    world.up({ id: "odd", cmd: "x", instances: 2 }, { a1: {} });
    world.create({ id: "good", cmd: "x", instances: 2 });
    const store = new MemoryStore();
    await store.commit(storeOperationsOf(world.writes));
    const found = [...store.values.keys()].find((name) => name.startsWith(key)) ?? key;
    await store.commit([{ op: "put", key: found, value: Buffer.from(value) }]);
    return store;
  };
  const load = async (store: Store) => {
    const log: string[] = [];
    const options = { settings: defaultSettings, monotonic: 5, date: Date.parse("2026-02-01T00:00:00.000Z") };
    return { log, state: await loadState(store, { ...options, log: (line) => log.push(line) }) };
  };

  const keys = ["/apps/odd", "/versions/odd/", "/groups/a", "/instances/odd/", "/deployments/d"];

  test.each(keys)("a corrupt node is logged and skipped, and all others are loaded: %s", async (key) => {
    for (const text of ["", "{", "null", "[]", "{}", '{"id":7}']) {
      const { log, state } = await load(await storeWith(key, text));
      expect(log[0]).toContain(`passed over: ${key}`);
      expect(state.apps.has("/good")).toBe(true);
    }
  });

  test("a corrupt framework node is rewritten with the id that the instances have stored", async () => {
    const { log, state } = await load(await storeWith("/framework", "{}"));
    expect(log[1]).toBe("recovered the framework ID from stored instances: fw");
    const world = new World();
    world.state = state;
    world.writes.length = 0;
    world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
    expect(world.writes).toContainEqual({ kind: "framework", id: "fw" });
  });

  test("if no instance has the framework id, the error explains how to write it by hand", async () => {
    const store = await storeWith("/framework", "{}");
    for (const [key, { value }] of [...store.values].filter(([name]) => name.startsWith("/instances/"))) {
      const { frameworkId: _new, ...older } = JSON.parse(Buffer.from(value).toString()) as object & Instance;
      await store.commit([{ op: "put", key, value: Buffer.from(JSON.stringify(older)) }]);
    }
    await expect(load(store)).rejects.toThrow('set /marathon/state/framework {"id":"THE-ID"}');
  });

  test("a corrupt framework node is ignored if there are no instances", async () => {
    const store = new MemoryStore();
    await store.commit([{ op: "put", key: "/framework", value: Buffer.from("{") }]);
    expect((await load(store)).state.frameworkId).toBeUndefined();
  });

  test("the instances of an unreadable app keep running until it is posted again", async () => {
    for (const key of ["/apps/odd", "/versions/odd/"]) {
      const world = new World();
      world.state = (await load(await storeWith(key, "{}"))).state;
      world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
      world.wait(10_000);
      expect(world.living("/odd")).toHaveLength(2);
      expect(world.killed()).toEqual([]);
      world.create({ id: "odd", cmd: "y", instances: 1 });
      world.offer({ a1: {} });
      world.runAll("/odd");
      world.killAll("/odd");
      expect(world.instances("/odd")).toHaveLength(1);
    }
  });

  test.each([true, false])("an unreadable app can be deleted (posted again first: %s)", async (isPosted) => {
    const store = await storeWith("/apps/odd", "junk");
    const world = new World();
    world.state = (await load(store)).state;
    world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
    if (isPosted) world.create({ id: "odd", cmd: "x", instances: 2 });
    world.run({ kind: "deleteApp", id: "/odd", force: true });
    expect(world.living("/odd")).toEqual([]);
    world.killAll("/odd");
    expect(world.state.deploying.has("/odd")).toBe(false);
    await store.commit(storeOperationsOf(world.writes));
    const { log, state } = await load(store);
    expect([log, state.instances.has("/odd")]).toEqual([[], false]);
  });

  test.each([true, false])(
    "an unreadable app is deleted with its group (beside another app: %s)",
    async (hasOther) => {
      const world = new World();
      world.up({ id: "g/odd", cmd: "x", instances: 2 }, { a1: {} });
      if (hasOther) world.create({ id: "g/other", cmd: "x" });
      const apps = new Map([...world.state.apps].filter(([id]) => id !== "/g/odd"));
      world.state = { ...world.state, apps, unreadable: new Set(["/g/odd", "/good"]) };
      world.run({ kind: "deleteGroup", id: "/g", force: true });
      expect([world.living("/g/odd"), [...world.state.unreadable]]).toEqual([[], ["/good"]]);
    },
  );

  test("reverting a deployment does not stop an unreadable app", async () => {
    const world = new World();
    world.up({ id: "odd", cmd: "x", instances: 2 }, { a1: {} });
    world.update("/odd", { cmd: "y" });
    const store = new MemoryStore();
    await store.commit(storeOperationsOf(world.writes));
    const versions = [...store.values.keys()].filter((key) => key.startsWith("/versions/odd/"));
    await store.commit(versions.map((key) => ({ op: "put", key, value: Buffer.from("junk") })));
    world.state = (await load(store)).state;
    world.run({ kind: "revertDeployment", id: world.state.deploying.get("/odd") ?? "", cancelOnly: false });
    expect(world.living("/odd")).toHaveLength(2);
  });

  test.each(["/versions/odd", "/instances/odd"])(
    "an app is left untouched if an ACL denies access to %s, and the other apps are loaded",
    async (folder) => {
      const store = await storeWith("/callbacks", '{"urls":[]}');
      const list = store.list.bind(store);
      store.list = (key) => (key === folder ? Promise.reject(new StoreAccessDenied(key)) : list(key));
      const [task] = await list("/instances/odd");
      const room = new StoreCapacity();
      const world = new World();
      world.state = (await load(room.counting(store))).state;
      expect([...world.state.apps.keys()]).toEqual(["/good"]);
      world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
      world.status({ id: `odd.${task}`, agentId: "a1" }, "TASK_RUNNING");
      world.wait(10_000);
      expect(world.killed()).toEqual([]);
      world.writes.length = 0;
      world.create({ id: "odd", cmd: "y" });
      expect(room.problemWith(storeOperationsOf(world.writes))).toContain("setAcl");
    },
  );

  test("a stored app that no longer passes validation keeps running, and reports the problem", async () => {
    const world = new World();
    world.create({ id: "odd", cmd: "x", healthChecks: [{}] });
    const app = world.state.apps.get("/odd");
    const [check] = app?.healthChecks ?? [];
    const older = { ...app, healthChecks: [{ ...check, port: 99_999 }] };
    const { state, log } = await load(await storeWith("/versions/odd/", JSON.stringify(older)));
    expect(state.apps.get("/odd")?.healthChecks[0]?.port).toBe(99_999);
    const why = "/healthChecks(0)/port: got 99999, expected 65535 or less";
    expect(state.failures.get("/odd")?.message).toBe(`This definition no longer passes validation: ${why}`);
    expect(log).toEqual([`app /odd no longer passes validation but keeps running: ${why}`]);
  });

  test("an app that an older Marathon stored gets the defaults of newer fields", async () => {
    const world = new World();
    world.create({ id: "odd", cmd: "x" });
    const { readinessChecks: _new, killSelection: _too, ...older } = world.state.apps.get("/odd") ?? {};
    const { state } = await load(await storeWith("/versions/odd/", JSON.stringify(older)));
    expect(state.apps.get("/odd")).toEqual(world.state.apps.get("/odd"));
  });

  test("whatever one app's stored node contains, other apps still start", async () => {
    const field = fc.constantFrom(
      ...Object.keys(new World().create({ id: "x", cmd: "x" }).state.apps.get("/x") ?? {}),
      "id",
      "appId",
      "hostPorts",
      "attributes",
      "condition",
      "goal",
      "stagedAt",
      "changes",
      "steps",
    );
    const change = fc.record({ key: fc.constantFrom(...keys), field, value: fc.jsonValue() });
    await fc.assert(
      fc.property(change, async ({ key, field, value }) => {
        const store = await storeWith("/none", "{}");
        const name = [...store.values.keys()].find((found) => found.startsWith(key)) ?? key;
        const before = JSON.parse(Buffer.from(store.values.get(name)?.value ?? "{}").toString()) as object;
        const after = Buffer.from(JSON.stringify({ ...before, [field]: value }));
        await store.commit([{ op: "put", key: name, value: after }]);
        const world = new World();
        world.faults = expect.any(Array) as never;
        world.state = (await load(store)).state;
        world.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
        for (let round = 0; round < 3; round += 1) {
          world.offer({ a1: {}, a2: {} });
          for (const id of ["/good", "/odd"]) world.runAll(id);
          world.wait(1_000);
        }
        expect(world.living("/good")).toHaveLength(2);
        world.create({ id: "new", cmd: "x" });
        expect(storeOperationsOf(world.writes).every(({ key }) => key.startsWith("/"))).toBe(true);
        checkStoreOperations(storeOperationsOf(world.writes));
      }),
      { numRuns: 500 },
    );
  });

  test("a leader that was replaced cannot write", async () => {
    const store = new MemoryStore();
    const first = await FencedStore.take(store, "first");
    await first.commit([{ op: "put", key: "/x", value: Buffer.from("1") }]);
    const second = await FencedStore.take(store, "second");
    await expect(first.commit([{ op: "put", key: "/x", value: Buffer.from("2") }])).rejects.toThrow(
      NothingStored,
    );
    await second.commit([{ op: "put", key: "/x", value: Buffer.from("3") }]);
    expect(Buffer.from(store.values.get("/x")?.value ?? []).toString()).toBe("3");
  });

  test("a commit that is too large for one request is sent in parts of at most 512 KB", async () => {
    const store = new MemoryStore();
    const fenced = await FencedStore.take(store, "one");
    const before = store.commits;
    const value = Buffer.alloc(100_000);
    const operations = Array.from({ length: 12 }, (_, i) => ({ op: "put" as const, key: `/k${i}`, value }));
    await fenced.commit(operations);
    expect(store.commits - before).toBe(3);
    expect([...store.values.keys()].filter((key) => key.startsWith("/k"))).toHaveLength(12);
  });
});

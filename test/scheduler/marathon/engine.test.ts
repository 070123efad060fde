import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import { defaultSettings } from "../../../src/scheduler/marathon/core/state.ts";
import { Engine, preloadState } from "../../../src/scheduler/marathon/engine.ts";
import { parseAppUpdate } from "../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { FencedStore } from "../../../src/scheduler/marathon/storage/fenced-store.ts";
import { parseResources } from "../../../src/scheduler/mesos/protocol/resources.ts";
import { MemoryStore } from "../../support/memory-store.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts an engine whose decisions each take ten seconds. `declined` lists the offers that it has declined. */
async function slowEngine() {
  const declined: string[] = [];
  let workMs = 0;
  const engine = await Engine.start({
    store: new MemoryStore(),
    holder: "me",
    settings: defaultSettings,
    clock: {
      monotonic: () => performance.now() + workMs,
      now: () => {
        workMs += 10_000;
        return Date.now();
      },
    },
    random: () => 0.5,
    log: expect.fail,
    onCalls: (calls) => {
      for (const call of calls)
        if (call.type === "DECLINE") declined.push(...call.decline.offer_ids.map(({ value }) => value));
    },
    onEvents: () => undefined,
    onEnd: (cause) => expect.fail(String(cause)),
  });
  const offer = (name: string, resources = ""): void => {
    const id = { value: name };
    engine.post({
      type: "offers",
      offers: [
        { id, framework_id: id, agent_id: id, hostname: name, resources: parseResources(resources).toWire() },
      ],
    });
  };
  offer("first");
  await vi.advanceTimersByTimeAsync(0);
  expect(declined).toEqual(["first"]);
  return { engine, offer, declined };
}

test("the engine handles the next offer within a second, however long the previous one took", async () => {
  const { offer, declined } = await slowEngine();
  offer("second");
  await vi.advanceTimersByTimeAsync(1_000);
  expect(declined).toEqual(["first", "second"]);
});

test("the engine catches up on a backlog of offers, and yields between them", async () => {
  const { offer, declined } = await slowEngine();
  for (const name of ["a", "b", "c", "d"]) offer(name);
  await vi.advanceTimersToNextTimerAsync();
  expect(declined).toEqual(["first", "a"]);
  await vi.advanceTimersByTimeAsync(10);
  expect(declined).toEqual(["first", "a", "b", "c"]);
});

test.each([false, true])(
  "after launching tasks, the engine pauses despite queued offers, unless a command is waiting (command: %s)",
  async (isAsked) => {
    const { engine, offer, declined } = await slowEngine();
    const create = (id: string) =>
      engine.run({ kind: "createApp", update: parseAppUpdate({ id, cmd: "serve" }, []), force: false });
    engine.post({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
    const created = create("www");
    await vi.advanceTimersByTimeAsync(0);
    await created;
    offer("roomy", "cpus:1;mem:1024;ports:[1-9]");
    for (const name of ["a", "b", "c"]) offer(name);
    await vi.advanceTimersByTimeAsync(1_500);
    expect([engine.state.instances.size, declined]).toEqual([1, ["first"]]);
    const asked = isAsked ? create("db") : undefined;
    await vi.advanceTimersByTimeAsync(10);
    await asked;
    expect(declined.includes("a")).toBe(isAsked);
  },
);

test.each([
  ["is not read again, and its problems are logged", false],
  ["is read again if the previous leader has written since", true],
])("state that was preloaded before the election %s", async (_what, hasWritten) => {
  const store = new MemoryStore();
  const before = await FencedStore.take(store, "before");
  const around = {
    store,
    settings: defaultSettings,
    clock: { monotonic: () => 0, now: () => 0 },
  };
  const told: string[] = [];
  // The store looks like this while the leader is removing an app.
  const lost = {
    op: "put",
    key: "/apps/lost",
    value: Buffer.from('{"version":"2026-01-01T00:00:00.000Z"}'),
  } as const;
  await before.commit([lost]);
  const ahead = preloadState(around);
  await ahead;
  const callbacks = { op: "put", key: "/callbacks", value: Buffer.from('{"urls":["http://a/"]}') } as const;
  if (hasWritten) await before.commit([callbacks, { op: "delete", key: "/apps/lost" }]);
  const list = vi.spyOn(store, "list");
  const engine = await Engine.start({
    ...around,
    holder: "next",
    random: () => 0.5,
    ahead,
    log: (line) => told.push(line),
    onCalls: () => undefined,
    onEvents: () => undefined,
    onEnd: (cause) => expect.fail(String(cause)),
  });
  expect(list.mock.calls.length > 0).toBe(hasWritten);
  expect(engine.state.callbackUrls).toEqual(hasWritten ? ["http://a/"] : []);
  expect(told).toEqual(hasWritten ? [] : [expect.stringContaining("app /lost cannot be read")]);
});

test("a node that ZooKeeper denies access to is never written, and the engine keeps working", async () => {
  const store = new MemoryStore();
  const closed = { value: new Uint8Array(), version: 0, isClosed: true } as const;
  store.values.set("/framework", closed);
  const engine = await Engine.start({
    store,
    holder: "me",
    settings: defaultSettings,
    clock: systemClock,
    random: () => 0.5,
    log: () => undefined,
    onCalls: () => undefined,
    onEvents: () => undefined,
    onEnd: (cause) => expect.fail(String(cause)),
  });
  engine.post({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
  await vi.advanceTimersByTimeAsync(1_000);
  expect(engine.state.frameworkId).toBe("fw");
  expect(store.values.get("/framework")).toBe(closed);
});

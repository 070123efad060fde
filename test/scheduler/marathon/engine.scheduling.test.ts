/** When the engine decides, stores and acts. The core and the clock are fakes. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { Command } from "../../../src/scheduler/marathon/core/command.ts";
import {
  type CoreEvent,
  type Decision,
  decide,
  decideTogether,
} from "../../../src/scheduler/marathon/core/decide.ts";
import type { MesosCall, StateWrite } from "../../../src/scheduler/marathon/core/draft.ts";
import {
  defaultSettings,
  emptyState,
  type MarathonState,
} from "../../../src/scheduler/marathon/core/state.ts";
import { Engine } from "../../../src/scheduler/marathon/engine.ts";
import { NothingChanged, storageTimeout } from "../../../src/scheduler/marathon/model/api-error.ts";
import {
  CommitInDoubt,
  type CommitOutcome,
  FencedStore,
} from "../../../src/scheduler/marathon/storage/fenced-store.ts";
import { StoreCapacity } from "../../../src/scheduler/marathon/storage/store-capacity.ts";
import { StoreConflict } from "../../../src/scheduler/store.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { advanceTime, outcomeOf, settle, useFakeClock } from "./support/fake-time.ts";
import { World } from "./support/world.ts";

vi.mock("../../../src/scheduler/marathon/core/decide.ts", { spy: true });

const command: Command = { kind: "resetDelay", id: "/a" };
const tick: CoreEvent = { type: "tick" };
const offers: CoreEvent = { type: "offers", offers: [] };
const further: CoreEvent = { type: "offers", offers: [], isFurther: true };
const commandEvent: CoreEvent = { type: "command", command };
const ticks = (count: number): CoreEvent[] => Array(count).fill(tick);

const writes: readonly StateWrite[] = [{ kind: "framework", id: "f" }];
const revive: MesosCall = { type: "REVIVE" };
const launch: MesosCall = { type: "ACCEPT", accept: { offer_ids: [], operations: [] } };
const result = { version: "v" };

/** Starts an engine whose decisions each take `core.workMs` and return `core.gives`. */
async function engineWithFakeCore(gives: Partial<Decision> = { writes }, room = new StoreCapacity()) {
  useFakeClock();
  const store = new MemoryStore();
  const core = { gives, workMs: 0 };
  const decided: { at: number; types: string[] }[] = [];
  const told: unknown[] = [];
  let worked = 0;
  const decision = (state: MarathonState, events: readonly CoreEvent[]): Decision => {
    decided.push({ at: Date.now(), types: events.map(({ type }) => type) });
    worked += core.workMs;
    return {
      state,
      writes: [],
      calls: [],
      events: [],
      faults: [],
      reply: { ok: true, result },
      ...core.gives,
    };
  };
  vi.mocked(decide).mockImplementation((state, event) => decision(state, [event]));
  vi.mocked(decideTogether).mockImplementation(decision);
  const engine = await Engine.start({
    store,
    holder: "me",
    settings: defaultSettings,
    clock: { now: Date.now, monotonic: () => 100_000 + Date.now() + worked },
    random: () => 0.5,
    ahead: Promise.resolve({ version: -1, room, state: emptyState(), lines: [] }),
    log: (line) => told.push(line),
    onCalls: (calls) => told.push(calls),
    onEvents: (events) => told.push(events),
    onEnd: (cause) => told.push({ ended: cause }),
  });
  onTestFinished(() => {
    engine.end();
    vi.restoreAllMocks();
  });
  store.commits = 0;
  const send = (events: readonly CoreEvent[]) =>
    events.flatMap((event) =>
      event.type === "command" ? outcomeOf(engine.run(command)) : (engine.post(event) ?? []),
    );
  /** Blocks the next commit until the returned function is called. */
  const holdCommit = (): (() => void) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    vi.spyOn(store, "commit").mockImplementationOnce(async (operations) => {
      await promise;
      await store.commit(operations);
    });
    return resolve;
  };
  /** Sends the events while a first decision is being stored. That decision is left out of `decided`. */
  const meanwhile = async (events: readonly CoreEvent[]): Promise<void> => {
    const letGo = holdCommit();
    send([tick]);
    await settle();
    send(events);
    await settle();
    expect(decided.splice(0)).toHaveLength(1);
    letGo();
    await advanceTime(2_000);
  };
  return { engine, store, core, decided, told, send, holdCommit, meanwhile };
}

describe("the scheduler engine's processing of API commands and events", () => {
  const events = [{ eventType: "e", timestamp: "" }];
  const state = { ...emptyState(), frameworkId: "f" };
  const whole = { state, writes, calls: [revive], events, faults: ["odd"] };

  test("a command gets no reply, and no Mesos call or event is sent, until the change is stored", async () => {
    const { engine, store, told, send, holdCommit } = await engineWithFakeCore(whole);
    const letGo = holdCommit();
    const [answer] = send([commandEvent]);
    await settle();
    expect([answer, told]).toEqual([{}, []]);
    letGo();
    await settle();
    expect([answer?.is, told]).toEqual([result, ["odd", [revive], events]]);
    expect([engine.state, store.values.has("/framework")]).toEqual([state, true]);
  });

  test("a change that is stored just as the engine stops is confirmed to the caller, but its Mesos calls and events are not sent", async () => {
    const { engine, told, send, holdCommit } = await engineWithFakeCore(whole);
    const letGo = holdCommit();
    const [answer] = send([commandEvent]);
    await settle();
    engine.end("deposed");
    letGo();
    await settle();
    expect([answer?.is, told]).toEqual([result, [{ ended: "deposed" }]]);
  });

  test.each([
    [{ ok: false, error: "refused" } as const, "refused"],
    [undefined, new Error("command resetDelay got no reply")],
  ])(
    "a command that fails stores nothing and emits no event, and the caller gets the error (case %#)",
    async (reply, error) => {
      const { engine, store, told } = await engineWithFakeCore({ reply });
      const answer = outcomeOf(engine.run(command).then(() => "done"));
      await settle();
      expect([answer.is, told, store.commits]).toEqual([error, [], 0]);
    },
  );
});

test("queued commands are processed one by one, the events between them in batches, and one commit stores all the changes", async () => {
  const { store, decided, send } = await engineWithFakeCore();
  send([tick, tick, commandEvent, commandEvent, tick, tick, tick]);
  await settle();
  expect(decided.map(({ types }) => types.join())).toEqual([
    "tick,tick",
    "command",
    "command",
    "tick,tick,tick",
  ]);
  expect(store.commits).toBe(1);
});

test.each<[string, CoreEvent[], number[]]>([
  ["at most 500 events", ticks(501), [500, 1]],
  ["no events after the first offers event", [tick, offers, tick], [2, 1]],
  ["at most 500 events even when offers follow", [...ticks(600), offers], [500, 101]],
])("the engine splits queued events into batches (case: a batch has %s)", async (_, events, sizes) => {
  const { decided, meanwhile } = await engineWithFakeCore();
  await meanwhile(events);
  expect(decided.map(({ types }) => types.length)).toEqual(sizes);
});

describe("events that no caller waits for are batched", () => {
  test.each([
    [0, 20],
    [10, 60],
    [300, 1_000],
  ])(
    "the wait for more events grows with the load: after a batch that took %d ms to process, the engine waits %d ms",
    async (workMs, ms) => {
      const { core, decided, meanwhile } = await engineWithFakeCore();
      core.workMs = workMs;
      await meanwhile([tick]);
      expect(decided).toEqual([{ at: ms, types: ["tick"] }]);
    },
  );

  test.each<[string, CoreEvent[], number]>([
    ["fewer events than fit in one decision", ticks(499), 20],
    ["as many events as fit in one decision", ticks(500), 0],
    ["one offers event", [offers, tick], 20],
    ["two offers events", [offers, tick, offers], 0],
    ["a continuation of a large batch of offers", [tick, further], 0],
    ["a command with a waiting caller", [tick, commandEvent], 0],
  ])(
    "the engine waits for more events unless the queue is backed up or has a command (queued: %s)",
    async (_, events, ms) => {
      const { decided, meanwhile } = await engineWithFakeCore();
      await meanwhile(events);
      expect(decided[0]?.at).toBe(ms);
    },
  );

  test("a command ends the wait for more events", async () => {
    const { decided, send } = await engineWithFakeCore();
    for (const event of [tick, tick, commandEvent]) {
      send([event]);
      await settle();
    }
    expect([decided.map(({ types }) => types.join()), vi.getTimerCount()]).toEqual([
      ["tick", "tick", "command"],
      0,
    ]);
  });
});

test.each<[number, MesosCall[], number]>([
  [10, [revive, launch], 20],
  [600, [launch], 1_000],
  [10, [revive], 0],
])(
  "a busy engine pauses only after launching tasks, for twice the processing time and at most a second (processing time: %d ms, case %#)",
  async (workMs, calls, ms) => {
    const { core, decided, meanwhile } = await engineWithFakeCore({ writes, calls });
    core.workMs = workMs;
    await meanwhile([further]);
    expect(decided[0]?.at).toBe(ms);
  },
);

test.each([
  ["a commit", writes, 2],
  ["an extra event loop turn if nothing is written", [], 1],
])(
  "the engine yields to the event loop between two batches of offers (during %s)",
  async (_, written, atOnce) => {
    const { decided, send } = await engineWithFakeCore({ writes: written });
    send([further, further]);
    await settle();
    expect(decided).toHaveLength(atOnce);
    await advanceTime(0);
    expect([decided.length, vi.getTimerCount()]).toEqual([2, 0]);
  },
);

test("a command is never left waiting, however soon it follows the previous one", async () => {
  const { engine } = await engineWithFakeCore();
  for (let steps = 0; steps < 8; steps += 1) {
    await engine.run(command);
    for (let step = 0; step < steps; step += 1) await Promise.resolve();
    const answer = outcomeOf(engine.run(command));
    await settle();
    expect(answer.is).toEqual(result);
  }
});

describe("stopping the engine", () => {
  test("stopping twice reports only the first cause, and queued and later commands fail with an error that says nothing changed", async () => {
    const { engine, decided, told, send } = await engineWithFakeCore();
    send([tick]);
    await settle();
    const before = send([commandEvent, commandEvent]);
    for (const cause of ["first", "second"]) engine.end(cause);
    const after = send([tick, commandEvent]);
    await advanceTime(100);
    expect([...before, ...after].map(({ is }) => is)).toEqual(Array(3).fill(new NothingChanged()));
    expect([told, decided.length]).toEqual([[{ ended: "first" }], 1]);
  });

  test.each([
    [new StoreConflict("another leader"), new NothingChanged()],
    [new Error("the disk is full"), storageTimeout()],
  ])("the engine stops when the store fails with %s", async (fault, error) => {
    const { store, told, send } = await engineWithFakeCore({ writes, calls: [revive] });
    store.fault = fault;
    const [answer] = send([commandEvent]);
    await settle();
    expect([answer?.is, told]).toMatchObject([error, [{ ended: { message: fault.message } }]]);
  });

  async function doubting(fates: CommitOutcome[]) {
    const all = await engineWithFakeCore({ writes, calls: [revive] });
    const doubt = new CommitInDoubt("cut");
    vi.spyOn(FencedStore.prototype, "commit").mockRejectedValue(doubt);
    const looks = vi
      .spyOn(FencedStore.prototype, "fateOfLast")
      .mockImplementation(async () => fates.shift() ?? "open");
    return { ...all, looks, ended: [{ ended: doubt }] };
  }

  test.each<[CommitOutcome[], unknown, number, number]>([
    [["open", "stored"], result, 250, 2],
    [["dropped"], new NothingChanged(), 0, 1],
    [["unknown"], storageTimeout(), 0, 1],
    [[], storageTimeout(), 20_000, 80],
  ])(
    "if a commit's outcome is unknown, the engine stops and checks the store before it replies (results of the checks: %j)",
    async (fates, is, afterMs, count) => {
      const { send, told, looks, ended } = await doubting([...fates]);
      const [answer] = send([tick, commandEvent]);
      await advanceTime(21_000);
      expect([answer, told, looks.mock.calls.length]).toEqual([{ is, afterMs }, ended, count]);
    },
  );

  test("if a commit's outcome is unknown and no caller is waiting, the engine stops without checking the store", async () => {
    const { send, told, looks, ended } = await doubting([]);
    send([tick]);
    await settle();
    expect([told, looks.mock.calls]).toEqual([ended, []]);
  });
});

describe("rejecting commands", () => {
  const group = (id: string, bytes: number): Partial<Decision> => ({
    writes: [{ kind: "group", id, value: { id, dependencies: [], version: "v".repeat(bytes) } }],
  });
  const refused = (words: string) => ({
    status: 422,
    body: { details: [{ errors: [expect.stringContaining(words)] }] },
  });

  test("a command is rejected at once if 50,000 events are queued", async () => {
    const { send, holdCommit } = await engineWithFakeCore();
    holdCommit();
    send([tick]);
    await settle();
    send(ticks(49_999));
    const answers = send([commandEvent, commandEvent]);
    await settle();
    expect(answers.map(({ is }) => is)).toEqual([undefined, storageTimeout()]);
  });

  test("a command is rejected if it would write a node that is too large for the store", async () => {
    const { store, send } = await engineWithFakeCore(group("/g", 1_000_000));
    const [answer] = send([commandEvent]);
    await settle();
    expect([answer?.is, store.commits]).toMatchObject([refused("expected 921600 or less"), 0]);
  });

  test("a command is rejected if another command in the same batch has used up the store's capacity", async () => {
    const { send } = await engineWithFakeCore(group("/g", 190), new StoreCapacity(1_000));
    vi.mocked(decide).mockImplementationOnce((state) => ({
      state,
      writes: [],
      calls: [],
      events: [],
      faults: [],
      reply: { ok: true, result },
      ...group("/h", 190),
    }));
    const answers = send([commandEvent, commandEvent]);
    await settle();
    expect(answers.map(({ is }) => is)).toMatchObject([result, refused("has no room")]);
  });

  test("a command is rejected if writes from other events have used up the store's capacity", async () => {
    const { core, send } = await engineWithFakeCore(group("/h", 500), new StoreCapacity(1_000));
    send([tick]);
    await settle();
    core.gives = group("/g", 190);
    const [answer] = send([commandEvent]);
    await settle();
    expect(answer?.is).toMatchObject(refused("has no room"));
  });
});

test("an unchecked instance of a deploying app causes a decision at its minimum uptime, for ten instances at once", async () => {
  vi.mocked(decide).mockReset();
  const world = new World({ deadlineSeconds: 60 });
  world.create({ id: "a", cmd: "x" });
  world.create({ id: "checked", cmd: "x", healthChecks: [{ protocol: "TCP" }] });
  const running = (appId: string) => ({
    eventType: "status_update_event",
    timestamp: "",
    taskStatus: "TASK_RUNNING",
    appId,
  });
  const events = ["/checked", "/gone", ...Array(11).fill("/a")].map(running);
  const { engine, core } = await engineWithFakeCore({ state: world.state, events });
  engine.post(tick);
  await settle();
  core.gives = {};
  const post = vi.spyOn(engine, "post");
  await advanceTime(5_000);
  expect(post).not.toHaveBeenCalled();
  await advanceTime(2);
  expect(post.mock.calls).toEqual(Array(10).fill([{ type: "uptime", appId: "/a" }]));
});

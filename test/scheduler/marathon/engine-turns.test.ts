/** When the engine decides, stores and acts. The core is played, and so is the clock. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { Command } from "../../../src/scheduler/marathon/core/command.ts";
import {
  type CoreEvent,
  type Decision,
  decide,
  decideTogether,
} from "../../../src/scheduler/marathon/core/decide.ts";
import type { MesosCall, Write } from "../../../src/scheduler/marathon/core/draft.ts";
import {
  defaultSettings,
  emptyState,
  type MarathonState,
} from "../../../src/scheduler/marathon/core/state.ts";
import { Engine } from "../../../src/scheduler/marathon/engine.ts";
import { NothingChanged, storageTimeout } from "../../../src/scheduler/marathon/model/api-error.ts";
import {
  CommitInDoubt,
  type Fate,
  FencedStore,
} from "../../../src/scheduler/marathon/storage/fenced-store.ts";
import { StoreRoom } from "../../../src/scheduler/marathon/storage/store-room.ts";
import { StoreConflict } from "../../../src/scheduler/store.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { holdClock, outcomeOf, pass, settle } from "./support/pass.ts";

vi.mock("../../../src/scheduler/marathon/core/decide.ts", { spy: true });

const command: Command = { kind: "resetDelay", id: "/a" };
const tick: CoreEvent = { type: "tick" };
const offers: CoreEvent = { type: "offers", offers: [] };
const further: CoreEvent = { type: "offers", offers: [], isFurther: true };
const asked: CoreEvent = { type: "command", command };
const ticks = (count: number): CoreEvent[] => Array(count).fill(tick);

const writes: readonly Write[] = [{ kind: "framework", id: "f" }];
const revive: MesosCall = { type: "REVIVE" };
const launch: MesosCall = { type: "ACCEPT", accept: { offer_ids: [], operations: [] } };
const result = { version: "v" };

/** Each decision takes `core.workMs`, and is what `core.gives` says. */
async function played(gives: Partial<Decision> = { writes }, room = new StoreRoom()) {
  holdClock();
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
  /** The next commit stands still until it is let go. */
  const holdCommit = (): (() => void) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    vi.spyOn(store, "commit").mockImplementationOnce(async (operations) => {
      await promise;
      await store.commit(operations);
    });
    return resolve;
  };
  /** They come while a first decision is stored, which is left out of `decided`. */
  const meanwhile = async (events: readonly CoreEvent[]): Promise<void> => {
    const letGo = holdCommit();
    send([tick]);
    await settle();
    send(events);
    await settle();
    expect(decided.splice(0)).toHaveLength(1);
    letGo();
    await pass(2_000);
  };
  return { engine, store, core, decided, told, send, holdCommit, meanwhile };
}

describe("a decision", () => {
  const events = [{ eventType: "e", timestamp: "" }];
  const state = { ...emptyState(), frameworkId: "f" };
  const whole = { state, writes, calls: [revive], events, faults: ["odd"] };

  test("is never answered or acted on before it is stored", async () => {
    const { engine, store, told, send, holdCommit } = await played(whole);
    const letGo = holdCommit();
    const [answer] = send([asked]);
    await settle();
    expect([answer, told]).toEqual([{}, []]);
    letGo();
    await settle();
    expect([answer?.is, told]).toEqual([result, ["odd", [revive], events]]);
    expect([engine.state, store.values.has("/framework")]).toEqual([state, true]);
  });

  test("that was stored as the engine ended is answered, and left to the next leader to act on", async () => {
    const { engine, told, send, holdCommit } = await played(whole);
    const letGo = holdCommit();
    const [answer] = send([asked]);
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
    "that changes nothing is neither stored nor told, and its asker hears why (%#)",
    async (reply, error) => {
      const { engine, store, told } = await played({ reply });
      const answer = outcomeOf(engine.run(command).then(() => "done"));
      await settle();
      expect([answer.is, told, store.commits]).toEqual([error, [], 0]);
    },
  );
});

test("commands are decided one by one, what lies between them together, and one commit stores all", async () => {
  const { store, decided, send } = await played();
  send([tick, tick, asked, asked, tick, tick, tick]);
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
  ["500 events at most", ticks(501), [500, 1]],
  ["nothing beyond the first offers", [tick, offers, tick], [2, 1]],
  ["500 also before offers", [...ticks(600), offers], [500, 101]],
])("one decision takes %s", async (_, events, sizes) => {
  const { decided, meanwhile } = await played();
  await meanwhile(events);
  expect(decided.map(({ types }) => types.length)).toEqual(sizes);
});

describe("what nobody waits for is gathered", () => {
  test.each([
    [0, 20],
    [10, 60],
    [300, 1_000],
  ])("after a decision of %d ms for %d ms", async (workMs, ms) => {
    const { core, decided, meanwhile } = await played();
    core.workMs = workMs;
    await meanwhile([tick]);
    expect(decided).toEqual([{ at: ms, types: ["tick"] }]);
  });

  test.each<[string, CoreEvent[], number]>([
    ["fewer events than a decision takes", ticks(499), 20],
    ["as many as it takes", ticks(500), 0],
    ["offers that came once", [offers, tick], 20],
    ["offers that came twice", [offers, tick, offers], 0],
    ["a further part of many offers", [tick, further], 0],
    ["somebody with a command", [tick, asked], 0],
  ])("unless the engine is behind: with %s", async (_, events, ms) => {
    const { decided, meanwhile } = await played();
    await meanwhile(events);
    expect(decided[0]?.at).toBe(ms);
  });

  test("until a command comes", async () => {
    const { decided, send } = await played();
    for (const event of [tick, tick, asked]) {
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
  "only after launches it rests though it is behind, twice their %d ms and a second at most (%#)",
  async (workMs, calls, ms) => {
    const { core, decided, meanwhile } = await played({ writes, calls });
    core.workMs = workMs;
    await meanwhile([further]);
    expect(decided[0]?.at).toBe(ms);
  },
);

test.each([
  ["a commit", writes, 2],
  ["a turn of its own", [], 1],
])("between two decisions all else has %s", async (_, written, atOnce) => {
  const { decided, send } = await played({ writes: written });
  send([further, further]);
  await settle();
  expect(decided).toHaveLength(atOnce);
  await pass(0);
  expect([decided.length, vi.getTimerCount()]).toEqual([2, 0]);
});

test("a command is never left waiting, however soon after the one before it comes", async () => {
  const { engine } = await played();
  for (let steps = 0; steps < 8; steps += 1) {
    await engine.run(command);
    for (let step = 0; step < steps; step += 1) await Promise.resolve();
    const answer = outcomeOf(engine.run(command));
    await settle();
    expect(answer.is).toEqual(result);
  }
});

describe("an engine ends", () => {
  test("once, and all who wait or come later hear that nothing was changed", async () => {
    const { engine, decided, told, send } = await played();
    send([tick]);
    await settle();
    const before = send([asked, asked]);
    for (const cause of ["first", "second"]) engine.end(cause);
    const after = send([tick, asked]);
    await pass(100);
    expect([...before, ...after].map(({ is }) => is)).toEqual(Array(3).fill(new NothingChanged()));
    expect([told, decided.length]).toEqual([[{ ended: "first" }], 1]);
  });

  test.each([
    [new StoreConflict("another leader"), new NothingChanged()],
    [new Error("the disk is full"), storageTimeout()],
  ])("when the store fails with %s", async (fault, error) => {
    const { store, told, send } = await played({ writes, calls: [revive] });
    store.fault = fault;
    const [answer] = send([asked]);
    await settle();
    expect([answer?.is, told]).toMatchObject([error, [{ ended: { message: fault.message } }]]);
  });

  async function doubting(fates: Fate[]) {
    const all = await played({ writes, calls: [revive] });
    const doubt = new CommitInDoubt("cut");
    vi.spyOn(FencedStore.prototype, "commit").mockRejectedValue(doubt);
    const looks = vi
      .spyOn(FencedStore.prototype, "fateOfLast")
      .mockImplementation(async () => fates.shift() ?? "open");
    return { ...all, looks, ended: [{ ended: doubt }] };
  }

  test.each<[Fate[], unknown, number, number]>([
    [["open", "stored"], result, 250, 2],
    [["dropped"], new NothingChanged(), 0, 1],
    [["unknown"], storageTimeout(), 0, 1],
    [[], storageTimeout(), 20_000, 80],
  ])(
    "over a commit in doubt, and answers by what the next leader finds: %j",
    async (fates, is, afterMs, count) => {
      const { send, told, looks, ended } = await doubting([...fates]);
      const [answer] = send([tick, asked]);
      await pass(21_000);
      expect([answer, told, looks.mock.calls.length]).toEqual([{ is, afterMs }, ended, count]);
    },
  );

  test("and does not ask what came of it where nobody waits for an answer", async () => {
    const { send, told, looks, ended } = await doubting([]);
    send([tick]);
    await settle();
    expect([told, looks.mock.calls]).toEqual([ended, []]);
  });
});

describe("a command is refused", () => {
  const group = (id: string, bytes: number): Partial<Decision> => ({
    writes: [{ kind: "group", id, value: { id, dependencies: [], version: "v".repeat(bytes) } }],
  });
  const refused = (words: string) => ({
    status: 422,
    body: { details: [{ errors: [expect.stringContaining(words)] }] },
  });

  test("at once where 50,000 events wait", async () => {
    const { send, holdCommit } = await played();
    holdCommit();
    send([tick]);
    await settle();
    send(ticks(49_999));
    const answers = send([asked, asked]);
    await settle();
    expect(answers.map(({ is }) => is)).toEqual([undefined, storageTimeout()]);
  });

  test("where it would write a node that no store takes", async () => {
    const { store, send } = await played(group("/g", 1_000_000));
    const [answer] = send([asked]);
    await settle();
    expect([answer?.is, store.commits]).toMatchObject([refused("expected 921600 or less"), 0]);
  });

  test("where one that is decided together with it has taken the room", async () => {
    const { send } = await played(group("/g", 190), new StoreRoom(1_000));
    vi.mocked(decide).mockImplementationOnce((state) => ({
      state,
      writes: [],
      calls: [],
      events: [],
      faults: [],
      reply: { ok: true, result },
      ...group("/h", 190),
    }));
    const answers = send([asked, asked]);
    await settle();
    expect(answers.map(({ is }) => is)).toMatchObject([result, refused("has no room")]);
  });

  test("where what nobody asked for has taken the room", async () => {
    const { core, send } = await played(group("/h", 500), new StoreRoom(1_000));
    send([tick]);
    await settle();
    core.gives = group("/g", 190);
    const [answer] = send([asked]);
    await settle();
    expect(answer?.is).toMatchObject(refused("has no room"));
  });
});

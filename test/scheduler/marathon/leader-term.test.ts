import { describe, expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import type { HostTls } from "../../../src/scheduler/host-tls.ts";
import { EventHub } from "../../../src/scheduler/marathon/api/event-hub.ts";
import { replacementEvent } from "../../../src/scheduler/marathon/core/kill.ts";
import { defaultSettings, emptyState } from "../../../src/scheduler/marathon/core/state.ts";
import { fixedMaster } from "../../../src/scheduler/marathon/detector.ts";
import { lastWordsOf } from "../../../src/scheduler/marathon/driver/last-words.ts";
import { SchedulerDriver } from "../../../src/scheduler/marathon/driver/scheduler-driver.ts";
import { Engine } from "../../../src/scheduler/marathon/engine.ts";
import { Prober } from "../../../src/scheduler/marathon/health/prober.ts";
import { LeaderTerm, type TermOptions } from "../../../src/scheduler/marathon/leader-term.ts";
import { MemoryStore } from "../../support/memory-store.ts";

vi.mock("../../../src/scheduler/marathon/driver/scheduler-driver.ts");
vi.mock("../../../src/scheduler/marathon/health/prober.ts");
vi.mock("../../../src/scheduler/marathon/driver/last-words.ts");

const usual = {
  self: "me:1",
  settings: defaultSettings,
  clock: systemClock,
  random: () => 0.5,
  detector: fixedMaster({ host: "127.0.0.1", port: 1 }),
  framework: { user: "u", name: "marathon" },
  hostname: "me",
};

/** A term whose store fails at once: what is logged, and how often it says that it ended. */
async function failing(fault: Error, isDeposed = false) {
  const store = new MemoryStore();
  store.fault = fault;
  const logged: string[] = [];
  let ends = 0;
  const term = new LeaderTerm({
    ...usual,
    store,
    hub: new EventHub({ callbackUrls: () => [], log: () => undefined }),
    log: (line) => void logged.push(line),
    onEnd: () => void ends++,
  });
  const started = term.start();
  if (isDeposed) term.end("somebody else leads");
  await started;
  return { text: logged.join("\n"), ends, engine: term.engine };
}

test("a store that fails ends the term, and is told in a sentence", async () => {
  expect(await failing(new Error("the disk is full"))).toEqual({
    text: "the term ended: the disk is full",
    ends: 1,
    engine: undefined,
  });
});

test.each([new TypeError("x is undefined"), new RangeError("too deep")])(
  "%s is a defect: its stack is told",
  async (defect) => {
    expect((await failing(defect)).text).toContain(`${defect.message}\n    at `);
  },
);

test("a term that was ended from outside does not end by itself as well", async () => {
  expect(await failing(new Error("the disk is full"), true)).toMatchObject({ ends: 0, engine: undefined });
});

describe("a term, with an engine that takes notes", () => {
  async function begun(more: Partial<TermOptions> = {}) {
    vi.useFakeTimers();
    const [posted, published]: [object[], object[]] = [[], []];
    const state = { ...emptyState(defaultSettings), frameworkId: "f" };
    const engine = { state, post: (event: object) => posted.push(event), end: vi.fn() };
    const start = vi.spyOn(Engine, "start").mockResolvedValue(engine as unknown as Engine);
    onTestFinished(() => {
      start.mockRestore();
      vi.useRealTimers();
    });
    const hub = { publish: (event: object) => void published.push(event) } as EventHub;
    const term = new LeaderTerm({
      ...usual,
      store: new MemoryStore(),
      hub,
      log: () => undefined,
      onEnd: () => expect.fail("it ends by itself"),
      ...more,
    });
    await term.start();
    const [driver, prober] = [vi.mocked(SchedulerDriver).mock, vi.mocked(Prober).mock];
    const tell = async (...events: object[]) => {
      start.mock.lastCall?.[0].onEvents(events as never[]);
      await vi.advanceTimersByTimeAsync(0);
    };
    return { term, engine, posted, published, tell, driver, prober };
  }

  test.each([
    [undefined, "http://me:1"],
    [{} as HostTls, "https://me:1"],
  ])("names its pages to Mesos as they are served (%#)", async (tls, webui_url) => {
    const { driver } = await begun({ tls });
    expect(driver.lastCall?.[0].framework).toMatchObject({ hostname: "me", webui_url });
  });

  test("tells Mesos where it listens, if its pages are behind a proxy", async () => {
    const { driver } = await begun({
      framework: { user: "root", name: "marathon", webui_url: "https://proxy" },
    });
    expect(driver.lastCall?.[0].framework).toMatchObject({
      webui_url: "https://proxy",
      labels: { labels: [{ key: "own_url", value: "http://me:1" }] },
    });
  });

  test("passes on what the master and the checks say; an error only where the framework was removed", async () => {
    const { posted, driver, prober } = await begun();
    const [master, checks] = [driver.lastCall?.[0], prober.lastCall?.[0]];
    master?.onDisconnected();
    for (const text of ["Framework failed over", "Framework has been removed"]) master?.onError(text);
    checks?.onHealth({} as never);
    checks?.onReadiness({} as never);
    checks?.onFault("/a", "odd");
    const types = ["disconnected", "frameworkRemoved", "health", "readiness", "fault"];
    expect(posted).toMatchObject(types.map((type) => ({ type })));
  });

  test("ticks and looks until its end, and then stops all", async () => {
    const { term, engine, posted, driver, prober } = await begun();
    const parts = [driver.instances.at(-1), prober.instances.at(-1)];
    for (const part of parts) expect(part?.start).toHaveBeenCalled();
    vi.advanceTimersToNextTimer();
    term.end("over");
    term.end("again");
    for (const part of parts) expect(part?.stop).toHaveBeenCalled();
    expect([posted, engine.end.mock.calls, term.engine, vi.getTimerCount()]).toEqual([
      [{ type: "tick", servedUntil: Number.POSITIVE_INFINITY }],
      [[new Error("over")]],
      undefined,
      0,
    ]);
  });

  test("tells of a failed deployment with its instance's last words, and without where there are none", async () => {
    const { posted, published, tell } = await begun();
    const failed = { eventType: "deployment_failed", id: "d", taskId: "t", slaveId: "a" };
    vi.mocked(lastWordsOf).mockResolvedValueOnce("oops").mockRejectedValueOnce(new Error("gone"));
    const others = [
      failed,
      { ...failed, taskId: undefined },
      { ...failed, slaveId: undefined },
      { eventType: "other" },
    ];
    for (const event of [failed, ...others, { eventType: replacementEvent }]) await tell(event);
    expect(published).toEqual([{ ...failed, stderr: "oops" }, ...others]);
    expect(posted).toEqual([{ type: "lastWords", deploymentId: "d", stderr: "oops" }]);
    expect(vi.mocked(lastWordsOf).mock.calls).toMatchObject(
      Array(2).fill([{ taskId: "t", agentId: "a", frameworkId: "f" }]),
    );
  });
});

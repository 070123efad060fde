import { describe, expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import type { HostTls } from "../../../src/scheduler/host-tls.ts";
import { EventHub } from "../../../src/scheduler/marathon/api/event-hub.ts";
import { replacementEvent } from "../../../src/scheduler/marathon/core/instances/kill.ts";
import {
  defaultSettings,
  emptyState,
  type MarathonState,
} from "../../../src/scheduler/marathon/core/state.ts";
import { SchedulerDriver } from "../../../src/scheduler/marathon/driver/scheduler-driver.ts";
import { fetchStderrTail } from "../../../src/scheduler/marathon/driver/stderr-tail.ts";
import { Engine } from "../../../src/scheduler/marathon/engine.ts";
import { Prober } from "../../../src/scheduler/marathon/health/prober.ts";
import { LeaderTerm, type TermOptions } from "../../../src/scheduler/marathon/leader-term.ts";
import { fixedMaster } from "../../../src/scheduler/marathon/master-detector.ts";
import type { Deployment } from "../../../src/scheduler/marathon/model/deployment.ts";
import type { Instance } from "../../../src/scheduler/marathon/model/instance.ts";
import { MemoryStore } from "../../support/memory-store.ts";

vi.mock("../../../src/scheduler/marathon/driver/scheduler-driver.ts");
vi.mock("../../../src/scheduler/marathon/health/prober.ts");
vi.mock("../../../src/scheduler/marathon/driver/stderr-tail.ts");

const defaultOptions = {
  self: "me:1",
  settings: defaultSettings,
  clock: systemClock,
  random: () => 0.5,
  detector: fixedMaster({ host: "127.0.0.1", port: 1 }),
  framework: { user: "u", name: "marathon" },
  hostname: "me",
};

/** Runs a term whose store fails at once. Returns the log and how often `onEnd` was called. */
async function runWithFailingStore(fault: Error, isDeposed = false) {
  const store = new MemoryStore();
  store.fault = fault;
  const logged: string[] = [];
  let ends = 0;
  const term = new LeaderTerm({
    ...defaultOptions,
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

test("a store failure ends Marathon's term as leader, and is logged in one line", async () => {
  expect(await runWithFailingStore(new Error("the disk is full"))).toEqual({
    text: "giving up leadership: the disk is full",
    ends: 1,
    engine: undefined,
  });
});

test.each([new TypeError("x is undefined"), new RangeError("too deep")])(
  "an internal error that ends Marathon's term as leader is logged with its stack (error: %s)",
  async (defect) => {
    expect((await runWithFailingStore(defect)).text).toContain(`${defect.message}\n    at `);
  },
);

test("a leader that was already told to step down does not report the end of its term again when its store fails", async () => {
  expect(await runWithFailingStore(new Error("the disk is full"), true)).toMatchObject({
    ends: 0,
    engine: undefined,
  });
});

describe("Marathon's term as leader (with a fake engine)", () => {
  async function begun(more: Partial<TermOptions> = {}, stored: Partial<MarathonState> = {}) {
    vi.useFakeTimers();
    vi.mocked(fetchStderrTail).mockClear();
    const [posted, published]: [object[], object[]] = [[], []];
    const state = { ...emptyState(defaultSettings), frameworkId: "f", ...stored };
    const engine = { state, post: (event: object) => posted.push(event), end: vi.fn() };
    const start = vi.spyOn(Engine, "start").mockResolvedValue(engine as unknown as Engine);
    onTestFinished(() => {
      start.mockRestore();
      vi.useRealTimers();
    });
    const hub = { publish: (event: object) => void published.push(event) } as EventHub;
    const term = new LeaderTerm({
      ...defaultOptions,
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
  ])("registers its web UI URL with Mesos, with https under TLS (%#)", async (tls, webui_url) => {
    const { driver } = await begun({ tls });
    expect(driver.lastCall?.[0].framework).toMatchObject({ hostname: "me", webui_url });
  });

  test("also registers its own address with Mesos if its web UI is behind a proxy", async () => {
    const { driver } = await begun({
      framework: { user: "root", name: "marathon", webui_url: "https://proxy" },
    });
    expect(driver.lastCall?.[0].framework).toMatchObject({
      webui_url: "https://proxy",
      labels: {
        labels: [
          { key: "reservation_role", value: "marathon" },
          { key: "own_url", value: "http://me:1" },
        ],
      },
    });
  });

  test("passes master and health check events to the engine, but a master error only if it says the framework was removed", async () => {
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

  test("runs the scheduler timer, the Mesos driver and health checks until the term ends, and then stops them all", async () => {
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

  test("publishes a failed deployment with its instance's last log lines, if there are any", async () => {
    const tls = { masters: "masters" } as unknown as HostTls;
    const { posted, published, tell } = await begun({ tls });
    const failed = { eventType: "deployment_failed", id: "d", taskId: "t", slaveId: "a" };
    vi.mocked(fetchStderrTail).mockResolvedValueOnce("oops").mockRejectedValueOnce(new Error("gone"));
    const others = [
      failed,
      { ...failed, taskId: undefined },
      { ...failed, slaveId: undefined },
      { eventType: "other" },
    ];
    for (const event of [failed, ...others, { eventType: replacementEvent }]) await tell(event);
    expect(published).toEqual([{ ...failed, stderr: "oops" }, ...others]);
    expect(posted).toEqual([{ type: "lastWords", deploymentId: "d", stderr: "oops" }]);
    expect(vi.mocked(fetchStderrTail).mock.calls).toMatchObject(
      Array(2).fill([{ taskId: "t", agentId: "a", frameworkId: "f", master: { port: 1 }, tls }]),
    );
  });

  const instancesWith = (...goals: string[]) => ({
    instances: new Map([["/a", new Map(goals.map((goal, at) => [`a.${at}`, { goal } as Instance]))]]),
  });
  const reports = { traffic: new Map(), reachability: new Map() };
  const held = [{ type: "tick", servedUntil: Number.NEGATIVE_INFINITY, reports }];

  test.each<[string, Partial<MarathonState>, object[]]>([
    ["a deployment", { deployments: new Map([["d", {} as Deployment]]) }, held],
    ["an instance that is due to be stopped", instancesWith("running", "stopped"), held],
    ["nothing", instancesWith("running"), []],
  ])(
    "assumes at first that the proxies are out of date only if a deployment or an instance stop was in progress (in progress: %s)",
    async (_, stored, events) => {
      expect((await begun({}, stored)).posted).toEqual(events);
    },
  );

  test("records app history entries with the instance's host, taken from the engine's state", async () => {
    const instances = new Map([
      ["/a", new Map([["a.1", { id: "a.1", appId: "/a", host: "h" } as Instance]])],
    ]);
    const { term, tell } = await begun({}, { instances });
    await tell({ eventType: "health_status_changed_event", appId: "/a", instanceId: "a.1", alive: true });
    expect(term.history.of("/a")).toMatchObject([{ text: "healthy", host: "h" }]);
  });

  test("marks a proxy as behind if a deployment timed out waiting for it", async () => {
    const clock = { now: () => 0, monotonic: () => 20_000 };
    const { term } = await begun({ clock }, { unserved: new Map([["d", 0]]) });
    term.proxies.asks("late", 20_000);
    vi.advanceTimersToNextTimer();
    expect(term.proxies.behind()).toEqual(["late"]);
  });

  test("passes the master's subscription and events to the engine, and logs them", async () => {
    const logged: string[] = [];
    const clock = { now: () => 0, monotonic: vi.fn(() => 1_250).mockReturnValueOnce(1_000) };
    const log = (line: string) => void logged.push(line);
    const { term, posted, driver, tell } = await begun({ clock, log }, instancesWith("running", "running"));
    const master = driver.lastCall?.[0];
    master?.onSubscribed("f", { host: "m", port: 1 });
    master?.onEvent({ type: "OFFERS", offers: { offers: [] } });
    master?.onError("Framework failed over");
    vi.mocked(fetchStderrTail).mockRejectedValueOnce(new Error("gone"));
    await tell({ eventType: "deployment_failed", id: "d", taskId: "t", slaveId: "a" });
    expect(posted).toEqual([
      { type: "subscribed", frameworkId: "f", master: "m:1" },
      { type: "offers", offers: [] },
    ]);
    expect(logged).toEqual([
      "loaded 0 apps, 2 instances in 250 ms",
      "subscribed at m:1 as f",
      "the Mesos master rejected the framework: Framework failed over",
      "failed to fetch the last log lines of t: Error: gone",
    ]);
    expect(term.history.hasSucceeded("d")).toBe(false);
  });

  test("starts nothing if it is ended while it loads the stored state", async () => {
    const { engine } = await begun();
    const hub = {} as EventHub;
    const term = new LeaderTerm({
      ...defaultOptions,
      store: new MemoryStore(),
      hub,
      log: expect.fail,
      onEnd: vi.fn(),
    });
    const started = term.start();
    term.end("deposed");
    await started;
    expect(engine.end).toHaveBeenCalledOnce();
  });
});

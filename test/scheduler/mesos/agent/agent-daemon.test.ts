import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../../src/base/time/clock.ts";
import { probe } from "../../../../src/scheduler/http/client/probe.ts";
import type { AgentDaemonOptions } from "../../../../src/scheduler/mesos/agent/agent-daemon.ts";
import { AgentDaemon } from "../../../../src/scheduler/mesos/agent/agent-daemon.ts";
import { defaultAgentSettings } from "../../../../src/scheduler/mesos/agent/agent-state.ts";
import type { Containerizer } from "../../../../src/scheduler/mesos/agent/containers/containerizer.ts";
import { ioCounters } from "../../../../src/scheduler/mesos/agent/io-counters.ts";
import { MasterLink } from "../../../../src/scheduler/mesos/agent/link/master-link.ts";
import type { Checkpoint, RecoveredState } from "../../../../src/scheduler/mesos/agent/tasks/checkpoint.ts";
import type { AgentCommand } from "../../../../src/scheduler/mesos/protocol/agent-link.ts";
import { encodeCheckChange } from "../../../../src/scheduler/mesos/protocol/check-change.ts";
import type { TaskInfo } from "../../../../src/scheduler/mesos/protocol/task.ts";
import { pullMessages } from "../../../../src/scheduler/mesos/protocol/task.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { fixedMasterInfo } from "../../../../src/scheduler/mesos/shared/addresses.ts";
import { AgentHarness } from "./agent-harness.ts";

vi.mock("../../../../src/scheduler/mesos/agent/link/master-link.ts");
vi.mock("../../../../src/scheduler/http/client/probe.ts", { spy: true });

const nothing = (): void => undefined;

function startDaemon(containerizer: Partial<Containerizer>, options: Partial<AgentDaemonOptions> = {}) {
  const checkpoint = { keepFramework: nothing, keepTask: nothing } as unknown as Checkpoint;
  const daemon = new AgentDaemon({
    info: { hostname: "h", ip: "127.0.0.1", port: 1, resources: [], attributes: [], version: "1" },
    workDir: "/nowhere",
    settings: defaultAgentSettings,
    checkpoint,
    identity: { resources: [], attributes: [] },
    containerizers: {
      command: {
        start: nothing,
        recover: nothing,
        stop: nothing,
        check: () => Promise.resolve(undefined),
        close: nothing,
        ...containerizer,
      },
    },
    leaders: { watch: () => () => Promise.resolve() },
    clock: systemClock,
    log: nothing,
    firstBackoffMs: 1,
    ...options,
  });
  daemon.tell({ is: "linked", session: "s" });
  const launch = (name: string, taskId: string, more: Partial<TaskInfo> = {}): void => {
    const command = { value: "x" };
    const task = { name, task_id: id(taskId), agent_id: id("A"), resources: [], command, ...more };
    const framework = { id: id("F"), name: "f", user: "u" };
    daemon.tell({ is: "command", session: "s", command: { type: "LAUNCH", framework, task } });
  };
  return { daemon, launch };
}

test("task starts alternate between apps, so a large app does not delay another", async () => {
  const begun: string[] = [];
  const { daemon, launch } = startDaemon({ start: ({ info }) => void begun.push(info.name) });
  for (let index = 0; index < 100; index += 1) launch("crowd", `crowd.${index}`);
  launch("other", "other.1");
  expect(begun).toEqual([]);
  await expect.poll(() => begun.length, { timeout: 20_000 }).toBe(101);
  expect(begun.indexOf("other")).toBe(1);
  await daemon.stop();
});

test.each([
  ["is not marked unhealthy if the host is out of processes to run the check", "EAGAIN", undefined],
  ["is unhealthy if the check command cannot be found", "ENOENT", false],
])("a task with a command health check %s", async (_, code, healthy) => {
  let looks = 0;
  const { daemon, launch } = startDaemon({
    start: (_task, _framework, observer) => queueMicrotask(() => observer.started({})),
    check: () => {
      looks += 1;
      return Promise.reject(Object.assign(new Error("spawn"), { code }));
    },
  });
  const often = { delay_seconds: 0, interval_seconds: 0.1, grace_period_seconds: 0, consecutive_failures: 0 };
  launch("www", "www.1", { health_check: { ...often, type: "COMMAND", command: { value: "true" } } });
  await expect.poll(() => looks, { timeout: 20_000 }).toBeGreaterThan(1);
  expect([...daemon.state.tasks.values()].map((task) => task.healthy)).toEqual([healthy]);
  await daemon.stop();
});

describe("an agent with a fake master, disk and containerizer", () => {
  beforeEach(() => {
    vi.useFakeTimers({ now: 0 });
    vi.clearAllMocks();
  });
  afterEach(() => vi.useRealTimers());

  const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
  const link = vi.mocked(MasterLink.prototype);
  const leader = fixedMasterInfo("m1");
  const about = { framework_id: id("F"), task_id: id("t") };
  const ownProcess = { pid: 7, startTicks: "1", bootId: "b" };
  const checkBy = (value: string, interval_seconds = 1) => ({
    delay_seconds: 0,
    interval_seconds,
    command: { value },
  });
  const full = (): never => {
    throw new Error("no room");
  };

  function scene(recovered: Partial<RecoveredState> = {}) {
    const disk = {
      keepIdentity: vi.fn(),
      keepFramework: vi.fn(),
      forgetFramework: vi.fn(),
      keepTask: vi.fn(),
      forgetTask: vi.fn(),
    };
    const containers = {
      start: vi.fn<Containerizer["start"]>(),
      recover: vi.fn<Containerizer["recover"]>(),
      stop: vi.fn<Containerizer["stop"]>(),
      check: vi.fn<Containerizer["check"]>(async () => 0),
      close: vi.fn(),
    };
    const log = vi.fn<(line: string) => void>();
    const { daemon, launch } = startDaemon(containers, { checkpoint: disk as unknown as Checkpoint, log });
    daemon.start({ identity: undefined, frameworks: [], tasks: [], ...recovered });
    const obey = (command: AgentCommand) => daemon.tell({ is: "command", session: "s", command });
    obey({ type: "REGISTERED", agent_id: id("A"), master_info: leader, silence_limit_ms: 1 });
    const begin = async (taskId: string, more: Partial<TaskInfo> = {}) => {
      launch("app", taskId, more);
      await pass(1);
      return containers.start.mock.lastCall?.[2];
    };
    const task = () => [...daemon.state.tasks.values()][0];
    const checks = () => containers.check.mock.calls.map(([, , { value }]) => value);
    return { daemon, disk, containers, log, launch, obey, begin, task, checks };
  }

  test("starts looking for a master, and answers commands only from its current master session", () => {
    const { daemon } = scene();
    const heard = vi.mocked(MasterLink).mock.lastCall?.[0];
    heard?.onLinked("new", leader);
    heard?.onCommand("new", { type: "PING" });
    heard?.onUnlinked("new");
    heard?.onCommand("new", { type: "PING" });
    expect(link.start).toHaveBeenCalledOnce();
    expect([daemon.master, daemon.startedAt]).toEqual([leader, 0]);
    expect(link.send.mock.calls).toEqual([["new", { type: "PONG" }, undefined]]);
  });

  test("accepts only master certificates on its connection to the master, and registers with its own host information", () => {
    const tls = { masters: "masters", hosts: "hosts" } as never;
    startDaemon({}, { tls, firstBackoffMs: 7 });
    const given = vi.mocked(MasterLink).mock.lastCall?.[0];
    expect([given, given?.hello("b", 3)]).toMatchObject([
      { tls: "masters", firstBackoffMs: 7 },
      { boot: "b", attempt: 3, info: { hostname: "h" } },
    ]);
  });

  test("keeps a task's checkpoint from before its start until its last update is acknowledged", async () => {
    const { disk, log, obey, begin, task } = scene();
    const kept: unknown[] = [];
    disk.keepTask.mockImplementation(({ state, process }) => kept.push([state, process?.pid]));
    const observer = await begin("t");
    expect(task()?.directory).toBe(`/nowhere/slaves/A/frameworks/F/executors/t/runs/${task()?.containerId}`);
    observer?.spawned(ownProcess);
    observer?.started({});
    observer?.ended({ exitCode: 0 });
    expect(kept).toEqual([
      ["TASK_STARTING", undefined],
      ["TASK_STARTING", 7],
      ["TASK_RUNNING", 7],
      ["TASK_FINISHED", 7],
    ]);
    for (const { uuid = "" } of [...(task()?.unacknowledged ?? [])])
      obey({ type: "ACKNOWLEDGE", ...about, uuid });
    expect(disk.keepIdentity.mock.calls).toEqual([[{ agentId: "A", resources: [], attributes: [] }]]);
    expect(disk.keepFramework.mock.calls).toMatchObject([[{ id: id("F") }]]);
    expect(disk.forgetTask.mock.calls).toMatchObject([[{ info: { task_id: id("t") } }]]);
    expect(disk.forgetFramework.mock.calls).toEqual([["F"]]);
    expect(log.mock.calls.flat()).toEqual(["recovered 0 tasks", "task t of F launched"]);
  });

  test.each(["keepFramework", "keepTask"] as const)(
    "starts no task while the checkpoint write %s fails, and retries the write until it succeeds",
    async (write) => {
      const { disk, containers, begin, task } = scene();
      disk[write].mockImplementation(full);
      await begin("t");
      expect(containers.start).not.toHaveBeenCalled();
      expect(task()?.statuses.at(-1)).toMatchObject({
        state: "TASK_FAILED",
        reason: "REASON_CONTAINER_LAUNCH_FAILED",
        message: "The agent cannot checkpoint the task: no room",
      });
      disk[write].mockReset();
      await pass(2_000);
      expect(disk[write]).toHaveBeenCalledOnce();
    },
  );

  test("does not let a process run if it cannot be checkpointed", async () => {
    const { disk, begin } = scene();
    const observer = await begin("t");
    disk.keepTask.mockImplementation(full);
    expect(() => observer?.spawned(ownProcess)).toThrow("cannot checkpoint the task: no room");
  });

  test("finishes handling one event before it handles the next", async () => {
    const { containers, log, begin, task } = scene();
    containers.start.mockImplementation((_task, _framework, observer) => observer.ended({ exitCode: 0 }));
    const seen: unknown[] = [];
    log.mockImplementation((line) => seen.push([line, task()?.state]));
    await begin("t");
    expect([seen, task()?.state]).toEqual([[["task t of F launched", "TASK_STARTING"]], "TASK_FINISHED"]);
  });

  test("pauses between task starts for three times as long as the last start took, and starts no task once stopped", async () => {
    const { daemon, containers, launch } = scene();
    const begun: number[] = [];
    const clock = vi.spyOn(performance, "now").mockImplementation(() => 1_000 + 10 * begun.length);
    onTestFinished(() => clock.mockRestore());
    containers.start.mockImplementation(() => void begun.push(Date.now()));
    for (const name of ["a", "b", "c", "d"]) launch(name, name);
    await pass(70);
    await daemon.stop();
    await pass(100);
    expect([begun, vi.getTimerCount()]).toEqual([[0, 30, 60], 0]);
  });

  test("starts a task that arrives after all earlier ones have started", async () => {
    const { containers, begin } = scene();
    for (const name of ["first", "later"]) await begin(name);
    expect(containers.start).toHaveBeenCalledTimes(2);
  });

  test("stops a task gracefully and then forcibly, and logs a failed attempt", async () => {
    const { containers, log, obey, begin } = scene();
    await begin("t");
    containers.stop.mockImplementationOnce(full);
    obey({ type: "KILL", ...about });
    expect(log).toHaveBeenLastCalledWith("task t of F could not be stopped: no room");
    await pass(4_000);
    expect(containers.stop.mock.calls.map(([, ...how]) => how)).toEqual([
      [false, 3_000],
      [true, 0],
    ]);
  });

  test("reports an image pull and then the container status, in updates tagged with the app's name", async () => {
    const { containers, begin, task } = scene();
    containers.start.mockImplementation((_task, _framework, observer) => {
      observer.pulling(false);
      observer.pulling(true);
      observer.started({ executor_pid: 8 });
    });
    await begin("t");
    expect(task()?.statuses).toMatchObject([
      { message: pullMessages.begun },
      { container_status: { executor_pid: 8 } },
    ]);
    expect(link.send.mock.lastCall?.[2]).toBe("app");
  });

  test("fails a task for which it has no containerizer", async () => {
    const { begin, task } = scene();
    await begin("t", { container: { type: "DOCKER", docker: { image: "i" } } });
    expect(task()?.statuses.at(-1)?.message).toContain("no containerizer for docker tasks");
  });

  test("checks twice a second whether a grace period has expired", async () => {
    const { containers, obey, begin } = scene();
    await begin("t");
    obey({ type: "KILL", ...about, kill_policy: { grace_period: { nanoseconds: 0 } } });
    await pass(498);
    expect(containers.stop).toHaveBeenCalledTimes(1);
    await pass(1);
    expect(containers.stop).toHaveBeenCalledTimes(2);
  });

  test("registers again after the master shuts it down", () => {
    scene().obey({ type: "SHUTDOWN", message: "gone" });
    expect(link.relink).toHaveBeenCalledOnce();
  });

  test("survives an internal error, and registers again only if the error occurred while handling a master's command", async () => {
    const { log, obey, begin } = scene();
    link.send.mockImplementationOnce(full).mockImplementationOnce(full);
    await begin("t");
    expect(log).toHaveBeenLastCalledWith(
      expect.stringMatching(/^internal error while handling turn: Error: no room/),
    );
    expect(link.relink).not.toHaveBeenCalled();
    obey({ type: "PING" });
    expect(link.relink).toHaveBeenCalledOnce();
  });

  test("runs a task's health check once per interval until the task exits, and switches to a replacement check", async () => {
    const { obey, begin, checks, task } = scene();
    const observer = await begin("t", { health_check: checkBy("old") });
    for (const _ of [1, 2]) observer?.started({});
    await pass(1_500);
    expect(task()?.healthy).toBe(true);
    obey({
      type: "MESSAGE",
      ...about,
      data: encodeCheckChange({ mark: "m", isTrusted: false, check: checkBy("new") }),
    });
    await pass(1_500);
    observer?.ended({ exitCode: 0 });
    await pass(5_000);
    expect(checks()).toEqual(["old", "old", "new", "new"]);
  });

  test("runs at most 50 check commands a second for one app, however short the interval", async () => {
    const { launch, begin, containers } = scene();
    const observer = await begin("t", { health_check: checkBy("x", 0.1) });
    for (let count = 1; count < 10; count++) launch("app", `app.${count}`);
    launch("other", "other.1");
    await pass(99);
    const times: number[] = [];
    containers.check.mockImplementation(async () => times.push(Date.now()) && 0);
    observer?.started({});
    await pass(500);
    expect(times).toEqual([100, 300, 500]);
  });

  test("leaves its tasks running and no timer behind when it stops", async () => {
    const { daemon, containers, begin } = scene();
    (await begin("t", { health_check: checkBy("x") }))?.started({});
    await daemon.stop();
    expect([link.stop, containers.close, containers.stop].map(({ mock }) => mock.calls.length)).toEqual([
      1, 1, 0,
    ]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("keeps its id after a restart, recovers its live tasks, and checks those that were running", async () => {
    const before = new AgentHarness();
    before.link();
    for (const name of ["begins", "runs", "ended"]) before.launch(name, "x", { health_check: checkBy(name) });
    before.launch("unchecked");
    for (const name of ["runs", "unchecked"]) before.started(name);
    before.ended("ended", { exitCode: 0 });
    ioCounters.recoverySeconds = 0;
    const { daemon, disk, containers, log, checks } = scene({
      identity: { agentId: "A", resources: [], attributes: [] },
      frameworks: [...before.state.frameworks.values()],
      tasks: [...before.state.tasks.values()],
    });
    await pass(1);
    expect(daemon.state).toMatchObject({ tasks: before.state.tasks, frameworks: before.state.frameworks });
    expect(disk.keepIdentity).not.toHaveBeenCalled();
    expect(containers.recover.mock.calls.map(([{ info }]) => info.name)).toEqual([
      "begins",
      "runs",
      "unchecked",
    ]);
    expect([checks(), log.mock.calls]).toEqual([["runs"], [["recovered 4 tasks"]]]);
    expect(ioCounters.recoverySeconds).toBeGreaterThan(0);
  });

  test("health-checks a container at its own IP address, even after an agent restart or a change of the check", async () => {
    const before = new AgentHarness();
    before.link();
    const tcp = (port: number) => ({ delay_seconds: 0, tcp: { port } });
    const container = { type: "DOCKER", docker: { image: "i", network: "BRIDGE" } } as const;
    before.launch("t", "x", { container, health_check: tcp(1) });
    const containerStatus = { network_infos: [{ ip_addresses: [{ ip_address: "172.17.0.2" }] }] };
    before.happen({ is: "started", ...before.container("t"), containerStatus });
    vi.mocked(probe).mockResolvedValue({});
    const { daemon } = startDaemon(
      {},
      { containerizers: { docker: { recover: nothing } as unknown as Containerizer } },
    );
    daemon.start({
      identity: undefined,
      frameworks: [...before.state.frameworks.values()],
      tasks: [...before.state.tasks.values()],
    });
    await pass(1);
    const data = encodeCheckChange({ mark: "m", isTrusted: true, check: tcp(2) });
    daemon.tell({ is: "command", session: "s", command: { type: "MESSAGE", ...about, data } });
    await pass(1);
    expect(vi.mocked(probe).mock.calls.map(([{ host, port }]) => `${host}:${port}`)).toEqual([
      "172.17.0.2:1",
      "172.17.0.2:2",
    ]);
  });
});

/**
 * How tasks are stopped and measured, and how their exits are explained. Processes and Docker are fake, and no signal
 * is sent.
 */

import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { AgentDaemon } from "../../../../../src/scheduler/mesos/agent/agent-daemon.ts";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import { containersModel } from "../../../../../src/scheduler/mesos/agent/api/agent-models.ts";
import type { Cgroups } from "../../../../../src/scheduler/mesos/agent/containers/cgroups.ts";
import {
  type ContainerContext,
  commandDriver,
} from "../../../../../src/scheduler/mesos/agent/containers/command-container.ts";
import {
  usageBySession,
  usageOfProcess,
} from "../../../../../src/scheduler/mesos/agent/containers/resource-usage.ts";
import {
  dockerDriver,
  stopContainer,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-container.ts";
import { runCheck } from "../../../../../src/scheduler/mesos/agent/health/run-check.ts";
import { fetchArtifacts } from "../../../../../src/scheduler/mesos/agent/sandbox/fetcher.ts";
import { makeSandbox } from "../../../../../src/scheduler/mesos/agent/sandbox/sandbox.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { findAccount } from "../../../../../src/scheduler/mesos/shared/account-names.ts";
import { errno } from "../../../../support/errno.ts";
import { AgentHarness } from "../agent-harness.ts";
import { containerJson, neverStarted } from "../docker/inspect-output.ts";

vi.mock("node:child_process", async (real) => ({ ...(await real<object>()), spawn: vi.fn() }));
vi.mock("../../../../../src/scheduler/mesos/agent/sandbox/fetcher.ts");
vi.mock("../../../../../src/scheduler/mesos/agent/sandbox/sandbox.ts");
vi.mock("../../../../../src/scheduler/mesos/shared/account-names.ts");

const fresh = () => ({
  alive: new Set([7]),
  hasStarted: true,
  files: {} as Record<string, string>,
  stats: {} as Record<string, string>,
  docker: { exitCode: 0, stdout: "", stderr: "" },
  done: [] as string[],
});
let host = fresh();
beforeEach(() => {
  host = fresh();
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});

vi.mock("../../../../../src/scheduler/mesos/agent/process/process-table.ts", () => ({
  isAlive: ({ pid }: { pid: number }) => host.alive.has(pid),
  hasStartedCommand: () => host.hasStarted,
  ownsSession: () => true,
  processFromStat: (pid: number) => (host.alive.has(pid) ? { pid } : undefined),
  signalProcess: (pid: number, signal: string) => host.done.push(`${signal} ${pid}`),
  signalGroup: (pid: number, signal: string) => host.done.push(`${signal} ${pid}`),
  killOrphans: ({ pid }: { pid: number }) => host.done.push(`orphans of ${pid}`),
  killRemainingGroup: (pid: number) => host.done.push(`what ${pid} left`),
  killProcessesWithEnvEntry: (marks: Set<string>) => host.done.push([...marks].join()),
  readProc: (path: string) => host.files[path],
  allPids: () => Object.keys(host.stats),
  statFields: (pid: number) => host.stats[pid]?.split(" "),
}));
vi.mock("../../../../../src/scheduler/mesos/agent/process/run-tool.ts", async (real) => ({
  ...(await real<object>()),
  runToolThrottled: async () => host.docker,
  runTool: async (_: string, words: string[], { timeoutMs }: { timeoutMs: number }) => {
    host.done.push(`${words.join(" ")} within ${timeoutMs}`);
    return host.docker;
  },
}));

const around = {
  log: (line: string) => host.done.push(line),
  runDirectory: () => "/nowhere",
} as unknown as ContainerContext;
const taskWith = (more: object = {}) =>
  ({ containerId: "c", process: { pid: 7 }, info: { task_id: { value: "t" } }, ...more }) as AgentTask;
const { signal } = new AbortController();

describe("a command task", () => {
  const ways = (isOutOfMemory = false) =>
    commandDriver(around, {
      oomKills: () => Number(isOutOfMemory),
      leave: (id: string) => host.done.push(`leave ${id}`),
    } as unknown as Cgroups);

  // Above the kernel's highest PID, so /proc has no such entry.
  const program = 5_000_000;
  beforeEach(() => {
    host.stats[program] = "S 7 7 7";
  });
  afterEach(async () => {
    host.alive.clear();
    await vi.runAllTimersAsync();
  });

  test.each([
    [false, [7, program], [`SIGTERM ${program}`]],
    [true, [7], ["SIGKILL 7"]],
    [false, [], []],
    [true, [], []],
  ])(
    "stopping a task signals only live processes (hard stop: %s, live PIDs: %j, signals sent: %j)",
    async (hard, alive, signals) => {
      host.alive = new Set(alive);
      ways().stop(taskWith(), hard, 0);
      ways().stop(taskWith({ process: undefined }), hard, 0);
      await vi.advanceTimersByTimeAsync(1000);
      expect(host.done).toEqual(signals);
    },
  );

  test("is signalled only after its command has started, so that the signal is not missed", async () => {
    host.alive.add(program);
    host.hasStarted = false;
    ways().stop(taskWith(), false, 0);
    await vi.advanceTimersByTimeAsync(1000);
    expect(host.done).toEqual([]);
    host.hasStarted = true;
    await vi.advanceTimersByTimeAsync(1000);
    expect(host.done).toEqual([`SIGTERM ${program}`]);
  });

  test.each([
    [{ hard: false }, 0],
    [{ hard: true }, 1],
    [undefined, 1],
  ])(
    "a task whose program outlives its shell waits for the program only in a graceful stop (kill: %j, early exit reports: %i)",
    async (kill, times) => {
      host.alive = new Set([program]);
      const ended = vi.fn();
      const ending = ways().explain(taskWith({ kill }), { signal: "Terminated" }, signal).then(ended);
      await vi.advanceTimersByTimeAsync(1000);
      expect(ended).toHaveBeenCalledTimes(times);
      host.alive.clear();
      await vi.advanceTimersByTimeAsync(1000);
      await ending;
      expect(ended).toHaveBeenCalledWith({ signal: "Terminated" });
      expect(host.done).toEqual([]);
    },
  );

  test.each([
    [1, true, "REASON_CONTAINER_LIMITATION_MEMORY"],
    [0, true, undefined],
    [1, false, undefined],
  ])(
    "only a failed task that ran out of memory gets the memory limit reason (exit code: %i, out of memory: %s, reason: %s)",
    async (exitCode, isOutOfMemory, reason) => {
      expect((await ways(isOutOfMemory).explain(taskWith(), { exitCode }, signal)).reason).toBe(reason);
    },
  );

  test("leaves neither processes nor its cgroup behind", () => {
    ways().tidy(taskWith());
    expect(host.done).toEqual(["orphans of 7", "leave c"]);
  });
});

describe("a Docker task", () => {
  const ways = dockerDriver(around, {
    docker: "d",
    owner: "o",
    cfsQuota: false,
    pullTimeoutMs: 1,
    removeDelayMs: 1,
  });

  test.each([
    [3000, "stop -t 3 mesos-c within 18000"],
    [3001, "stop -t 4 mesos-c within 18001"],
    [1e15, "stop -t 2147483647 mesos-c within 1000000000015000"],
  ])(
    "a grace period of %d ms is rounded up to whole seconds for docker stop (arguments and timeout in ms: %s)",
    async (graceMs, command) => {
      ways.stop(taskWith(), false, graceMs);
      await vi.runAllTimersAsync();
      expect(host.done).toEqual([command]);
    },
  );

  test.each([
    [true, [7], ["SIGKILL 7"]],
    [true, [], []],
    [false, [7], []],
  ])(
    "if Docker cannot stop a container, only a hard stop kills the Docker client (hard: %s, live PIDs: %j, signals: %j)",
    async (hard, alive, signals) => {
      host.alive = new Set(alive);
      host.docker = { exitCode: 1, stdout: "", stderr: "warning\nNo such container\n" };
      expect(await stopContainer(taskWith(), { docker: "d", hard, graceMs: 0 })).toBe("No such container");
      expect(host.done.slice(1)).toEqual(signals);
    },
  );

  test("gets its stop signal when Docker is back from a restart", async () => {
    host.docker = { exitCode: 1, stdout: "", stderr: "Cannot connect to the Docker daemon" };
    ways.stop(taskWith(), false, 9000);
    host.docker = fresh().docker;
    await vi.runAllTimersAsync();
    expect(host.done).toEqual(["stop -t 9 mesos-c within 24000", "stop -t 8 mesos-c within 23000"]);
  });

  const gone = { exitCode: 1, stdout: "", stderr: "No such container" };
  const left = (state: object) => ({ exitCode: 0, stdout: containerJson(state), stderr: "" });
  test.each([
    [0, left({ ExitCode: 9 }), { exitCode: 0 }],
    [1, left({ ExitCode: 9 }), { exitCode: 9 }],
    [1, gone, { exitCode: 1 }],
    [125, gone, expect.objectContaining({ reason: "REASON_CONTAINER_LAUNCH_FAILED" })],
    [
      127,
      left({ StartedAt: neverStarted, ExitCode: 127, Error: "no such file" }),
      expect.objectContaining({ problem: "docker run failed: no such file" }),
    ],
  ])(
    "a task's outcome is derived from the Docker client's exit code (%i) and the result of docker inspect (%j)",
    async (exitCode, docker, ending) => {
      host.docker = docker;
      expect(await ways.explain(taskWith(), { exitCode }, signal)).toEqual(ending);
    },
  );

  test.each([
    [left({ ExitCode: 9 }), { exitCode: 9 }],
    [gone, { problem: "The task's Docker container no longer exists" }],
  ])(
    "if the Docker client is gone after an agent restart, the task's outcome comes from the result of docker inspect (%j)",
    async (docker, ending) => {
      host.docker = docker;
      expect(await ways.salvage(taskWith(), signal)).toEqual(ending);
    },
  );

  test("a failure to stop the container is logged", async () => {
    host.docker = gone;
    ways.stop(taskWith(), false, 0);
    await vi.runAllTimersAsync();
    expect(host.done.at(-1)).toBe("cannot stop the container of task t: No such container");
  });

  test("a task's check cannot set variables such as DOCKER_HOST or LD_PRELOAD for the Docker client that runs it", () => {
    vi.stubEnv("DOCKER_HOST", "unix:///ours");
    vi.stubEnv("DOCKER_CONFIG", undefined);
    const variables = ["A", "DOCKER_HOST", "DOCKER_CONFIG", "LD_PRELOAD"].map((name) => ({
      name,
      value: "x",
    }));
    const { env } = ways.beside(taskWith(), { name: "", user: "" }, { environment: { variables } });
    expect(env).toMatchObject({ A: "x", DOCKER_HOST: "unix:///ours" });
    expect(["DOCKER_CONFIG", "LD_PRELOAD"].filter((name) => name in env)).toEqual([]);
  });
});

describe("a task's resource usage", () => {
  test("without cgroups, usage is summed over the processes of the task's session, including children that have exited", () => {
    // Fields after the name, as in proc(5): the session is the fourth, and the four CPU times start at the twelfth.
    const stat = (session: number, times: string) => `S 1 2 ${session} 0 0 0 9 9 9 9 ${times} 20 0`;
    host.stats = { 7: stat(7, "100 20 300 40"), 8: stat(7, "50 10 0 0"), 9: stat(9, "1 1 1 1") };
    host.files = { "/proc/7/status": "VmRSS:\t 9 kB\nRssAnon:\t   20 kB\n" };
    expect([...usageBySession(new Set([7]))]).toEqual([
      [7, { mem_rss_bytes: 20_480, cpus_user_time_secs: 4.5, cpus_system_time_secs: 0.7 }],
    ]);
  });

  test("is read from a cgroup whose controller is last in a comma-separated list, not from a similarly named controller", () => {
    host.files = {
      "/proc/7/cgroup": "12:name=nocpu:/no\n11:cpuacct,cpu:/c:1\n10:memory:/m\n",
      "/h/memory/m/memory.stat": "rss 100\n",
      "/h/cpu/c:1/cpuacct.stat": "user 300\n",
    };
    expect(usageOfProcess(7, "/h")).toMatchObject({ mem_rss_bytes: 100, cpus_user_time_secs: 3 });
  });

  test("is read from a separately mounted cpuacct controller, and has no CPU time without one", () => {
    host.files = {
      "/proc/7/cgroup": "4:memory:/m\n2:cpuacct:/a\n1:cpu:/c\n",
      "/proc/8/cgroup": "4:memory:/m\n1:cpu:/c\n",
      "/h/memory/m/memory.stat": "rss 100\n",
      "/h/cpuacct/a/cpuacct.stat": "user 300\n",
    };
    expect(usageOfProcess(7, "/h")).toMatchObject({ mem_rss_bytes: 100, cpus_user_time_secs: 3 });
    expect(usageOfProcess(8, "/h")).not.toHaveProperty("cpus_user_time_secs");
  });

  test("is read from the cgroups of its process", () => {
    host.files = {
      "/proc/7/cgroup": "5:cpuset:/no\n4:cpu,cpuacct:/docker/c\n3:memory:/docker/m\n0::/\n",
      "/h/memory/docker/m/memory.stat": "rss 100\n",
      "/h/cpu/docker/c/cpuacct.stat": "user 300\n",
    };
    expect(usageOfProcess(7, "/h")).toMatchObject({ mem_rss_bytes: 100, cpus_user_time_secs: 3 });
    expect(usageOfProcess(8, "/h")).toBeUndefined();
  });
});

test("without cgroups, one process scan finds the leftover processes of all tasks that ended together", () => {
  const { tidy } = commandDriver(around, undefined);
  for (const together of [["a", "b"], ["c"]]) {
    for (const containerId of together) tidy(taskWith({ containerId, process: undefined }));
    vi.runAllTimers();
  }
  expect(host.done).toEqual([
    "MESOS_CONTAINER_NAME=mesos-a,MESOS_CONTAINER_NAME=mesos-b",
    "MESOS_CONTAINER_NAME=mesos-c",
  ]);
});

test.each([
  ["a command", undefined, false, 2048],
  ["a command", undefined, true, 5],
  ["a container", "DOCKER", false, 100],
] as const)(
  "/containers reports the memory usage of %s (container type: %s, cgroups: %s) as %d bytes, with the current timestamp",
  (_what, type, hasCgroups, mem_rss_bytes) => {
    vi.setSystemTime(9_000);
    const desk = new AgentHarness();
    desk.link();
    desk.launch("t", "x", type && { container: { type, docker: { image: "i" } } });
    desk.happen({ is: "process", ...desk.container("t"), process: { pid: 7, startTicks: "", bootId: "" } });
    desk.happen({ is: "started", ...desk.container("t"), containerStatus: { executor_pid: 8 } });
    host.stats = { 7: "S 1 7 7" };
    host.files = {
      "/proc/7/status": "RssAnon: 2 kB\n",
      "/proc/8/cgroup": "4:cpu:/c\n3:memory:/c\n",
      "/sys/fs/cgroup/memory/c/memory.stat": "rss 100\n",
    };
    const cgroups = hasCgroups ? ({ usage: () => ({ mem_rss_bytes: 5 }) } as unknown as Cgroups) : undefined;
    expect(containersModel(desk as unknown as AgentDaemon, cgroups)).toMatchObject([
      { statistics: { mem_rss_bytes, timestamp: 9 }, status: { executor_pid: 8 } },
    ]);
  },
);

describe("a check command", () => {
  const noting = (word: string) => () => void host.done.push(word);
  /** `course` simulates what happens to the check's shell just before the one-second timeout. */
  async function checked(
    course: (shell: EventEmitter) => unknown,
    { hasPid = true, confine = noting("confined") } = {},
  ) {
    const stdin = Object.assign(new EventEmitter(), { end: noting("let go") });
    const shell = Object.assign(new EventEmitter(), {
      pid: hasPid ? 9 : undefined,
      exitCode: null,
      signalCode: null,
      stdin,
    });
    vi.mocked(spawn)
      .mockReset()
      .mockReturnValue(shell as never);
    const endRest = async () => noting("the rest")();
    const command = { argv: ["x"], directory: "/", env: {}, account: undefined, confine, endRest };
    const result = runCheck(command, { timeoutMs: 1_000, signal }).catch(String);
    expect(spawn).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(999);
    expect(vi.mocked(spawn).mock.lastCall?.[2]).toMatchObject({ detached: true });
    course(shell);
    await vi.advanceTimersByTimeAsync(1);
    return [await result, ...host.done];
  }
  const ending = (exitCode: number | null, signalCode: string | null) => (shell: EventEmitter) =>
    Object.assign(shell, { exitCode, signalCode }).emit("exit", exitCode, signalCode);

  test.each([
    ["exits on its own", ending(3, null), [3, "confined", "let go", "what 9 left"]],
    ["is killed", ending(null, "SIGKILL"), [undefined, "confined", "let go", "what 9 left"]],
    ["times out", () => undefined, [undefined, "confined", "let go", "SIGKILL 9", "the rest"]],
  ])("a check command that %s leaves no process behind", async (_what, course, wanted) => {
    expect(await checked(course)).toEqual(wanted);
  });

  test("is killed before it starts if its limits cannot be set", async () => {
    const confine = (): never => {
      throw new Error("no cgroup");
    };
    expect(await checked(() => undefined, { confine })).toEqual(["Error: no cgroup", "SIGKILL 9"]);
  });

  test.each([
    ["ENOENT", undefined],
    ["EAGAIN", "Error: EAGAIN"],
  ])(
    "a failure to spawn the command (%s) throws only if the host is out of resources",
    async (code, result) => {
      const fail = (shell: EventEmitter) => shell.emit("error", errno(code));
      expect(await checked(fail, { hasPid: false })).toEqual([result]);
    },
  );
});

describe("a command task of the user www", () => {
  const account = { name: "www", uid: 33, gid: 44, home: "/srv" };
  const framework = { name: "f", user: "www" };
  const variables = (values: Record<string, string>) => ({
    variables: Object.entries(values).map(([name, value]) => ({ name, value })),
  });
  const command = { value: "x", uris: [{ value: "/u" }], environment: variables({ A: "task", B: "task" }) };
  const resources = parseResources("cpus:2;mem:3;ports:[7-9,11-11]").toWire();
  const task = taskWith({ directory: "/s", info: { task_id: { value: "t" }, resources, command } });
  const [enter, takeBackPorts] = [vi.fn(), vi.fn()];
  const given = {
    frameworksHome: "/f",
    fetchStallTimeoutMs: 4,
    diskReserveBytes: 5,
    switchUser: true,
    takeBackPorts,
  };
  const ways = commandDriver(
    {
      ...around,
      ...given,
      instancesBeside: () => 6,
      environment: () => ({ agentId: "A", endpoint: "h:1", given: {} }),
    },
    { enter } as unknown as Cgroups,
  );
  beforeEach(() => {
    const root = vi.spyOn(process as { getuid: () => number }, "getuid").mockReturnValue(0);
    vi.mocked(findAccount).mockImplementation((name) => (name === "www" ? account : undefined));
    return () => root.mockRestore();
  });

  test("gets its sandbox, fetched files and ports before it starts, and the user's home directory", async () => {
    const slowly = (word: string, ms: number) => () =>
      new Promise<void>((done) => setTimeout(() => done(void host.done.push(word)), ms));
    vi.mocked(fetchArtifacts).mockImplementation(slowly("fetched", 20));
    takeBackPorts.mockImplementation(slowly("ports", 10));
    const preparing = ways
      .prepare({ task, framework, signal, onPull: vi.fn() })
      .finally(() => host.done.push("prepared"));
    await vi.runAllTimersAsync();
    expect(await preparing).toMatchObject({
      argv: ["/bin/sh", "-c", "x"],
      directory: "/s",
      account,
      env: { HOME: "/srv", USER: "www", A: "task" },
    });
    expect(host.done).toEqual(["fetched", "ports", "prepared"]);
    expect(makeSandbox).toHaveBeenLastCalledWith("/s", account);
    expect(fetchArtifacts).toHaveBeenLastCalledWith({
      uris: [{ value: "/u" }],
      directory: "/s",
      account,
      frameworksHome: "/f",
      signal,
      stallTimeoutMs: 4,
      diskReserveBytes: 5,
    });
    expect(takeBackPorts).toHaveBeenLastCalledWith([7, 8, 9, 11]);
  });

  test("runs checks as that user and under its limits, and the check's variables override the task's", () => {
    const check = ways.beside(task, framework, {
      shell: false,
      value: "/p",
      arguments: ["p", "a"],
      environment: variables({ B: "check" }),
    });
    check.confine(9);
    expect(check).toMatchObject({
      argv: ["/p", "a"],
      directory: "/s",
      account,
      env: { A: "task", B: "check" },
    });
    expect(enter).toHaveBeenLastCalledWith("c", 9, { cpus: 2, memMb: 3, instances: 6 });
  });

  test("can override HOME, and is reported as running at its agent's address", async () => {
    const own = taskWith({ info: { ...task.info, command: { environment: variables({ HOME: "/own" }) } } });
    expect(ways.beside(own, framework, {}).env).toMatchObject({ HOME: "/own", USER: "www" });
    expect(await commandDriver({ ...around, ip: "10.0.0.2" }, undefined).awaitStart(task, signal)).toEqual({
      container_id: { value: "c" },
      network_infos: [{ ip_addresses: [{ protocol: "IPv4", ip_address: "10.0.0.2" }] }],
      executor_pid: 7,
    });
  });

  test("counts as killed if its supervisor left no exit status", async () => {
    expect(await commandDriver(around, undefined).salvage(task, signal)).toEqual({ signal: "Killed" });
  });
});

test("a check runs in its directory as its user, discards its output, and is killed when its task ends", async () => {
  const stdin = Object.assign(new EventEmitter(), { end: vi.fn() });
  vi.mocked(spawn).mockReturnValue(
    Object.assign(new EventEmitter(), { pid: 9, exitCode: null, signalCode: null, stdin }) as never,
  );
  const command = {
    argv: ["x"],
    directory: "/s",
    env: { A: "1" },
    account: { uid: 3, gid: 4 },
    confine: vi.fn(),
  };
  void runCheck(command, { timeoutMs: 9_000, signal: AbortSignal.abort() });
  await vi.advanceTimersByTimeAsync(10);
  expect(host.done).toEqual(["SIGKILL 9"]);
  expect(spawn).toHaveBeenLastCalledWith("/bin/sh", ["-c", expect.any(String), "provision-check", "x"], {
    cwd: "/s",
    env: { A: "1" },
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    uid: 3,
    gid: 4,
  });
});

test("a hard stop runs docker kill with the container's name", async () => {
  await stopContainer(taskWith(), { docker: "d", hard: true, graceMs: 0 });
  expect(host.done).toEqual(["kill mesos-c within 15000"]);
});

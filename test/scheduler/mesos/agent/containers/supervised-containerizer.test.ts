/** A container's lifecycle and the queries to Docker, with fake processes, covering each possible outcome of a race. */

import { execFile, spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import type { FileHandle } from "node:fs/promises";
import { setImmediate as turn } from "node:timers/promises";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { pause } from "../../../../../src/base/time/timers.ts";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import {
  type ContainerDriver,
  SupervisedContainerizer,
} from "../../../../../src/scheduler/mesos/agent/containers/supervised-containerizer.ts";
import { containerName } from "../../../../../src/scheduler/mesos/agent/docker/docker-command.ts";
import {
  awaitContainerExit,
  awaitContainerStart,
  type DockerEngine,
  removeOrphans,
} from "../../../../../src/scheduler/mesos/agent/docker/docker-engine.ts";
import {
  firstLine,
  lastLine,
  runTool,
  runToolThrottled,
} from "../../../../../src/scheduler/mesos/agent/process/run-tool.ts";
import { protectEnvFromShell } from "../../../../../src/scheduler/mesos/agent/process/shell-environment.ts";
import {
  readExitStatus,
  supervise,
  waitUntilGone,
} from "../../../../../src/scheduler/mesos/agent/process/supervisor.ts";
import {
  awaitLogsFlushed,
  openTaskLogs,
} from "../../../../../src/scheduler/mesos/agent/sandbox/task-logs.ts";
import { agentRestartedReason } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { containerJson } from "../docker/inspect-output.ts";

vi.mock("node:child_process", async (real) => ({
  ...(await real<object>()),
  spawn: vi.fn(),
  execFile: vi.fn(),
}));

vi.mock("../../../../../src/scheduler/mesos/agent/process/supervisor.ts");
vi.mock("../../../../../src/scheduler/mesos/agent/sandbox/task-logs.ts");
vi.mock("../../../../../src/scheduler/mesos/agent/process/run-tool.ts", async (real) => ({
  ...(await real<object>()),
  runToolThrottled: vi.fn(),
  runTool: vi.fn(),
}));
vi.mock("../../../../../src/base/time/timers.ts", async (real) => ({
  ...(await real<object>()),
  pause: vi.fn(async () => undefined),
}));
beforeEach(() => vi.resetAllMocks());

const taskWith = (more: object = {}) =>
  ({
    containerId: "c",
    frameworkId: "F",
    info: { name: "n", task_id: { value: "t" } },
    ...more,
  }) as AgentTask;

describe("a container", () => {
  function course(more: Partial<Record<keyof ContainerDriver, unknown>> = {}) {
    const said: unknown[] = [];
    const saying = (word: string, value?: unknown) => () => said.push(word) && value;
    const gone = Promise.withResolvers<void>();
    const supervised = {
      process: { pid: 7 },
      go: saying("go"),
      cancel: saying("cancel"),
      gone: gone.promise,
    };
    vi.mocked(supervise).mockResolvedValue(supervised as unknown as Awaited<ReturnType<typeof supervise>>);
    vi.mocked(waitUntilGone).mockReturnValue(gone.promise);
    const containers = new SupervisedContainerizer({
      prepare: async () => ({}),
      awaitStart: async () => ({}),
      runDirectory: String,
      log: saying("log"),
      confine: saying("confine"),
      stop: saying("stop"),
      tidy: saying("tidy"),
      remark: async () => "remark",
      salvage: async () => ({ problem: "salvaged" }),
      explain: async (_: unknown, exit: object) => exit,
      ...more,
    } as unknown as ContainerDriver);
    const observer = {
      pulling: () => undefined,
      spawned: saying("spawned"),
      started: saying("started"),
      ended: (end: object) => said.push(end),
    };
    const toEnd = async (exit?: { exitCode: number }) => {
      await turn();
      vi.mocked(readExitStatus).mockResolvedValue(exit);
      gone.resolve();
      await turn();
      return said;
    };
    const start = () => containers.start(taskWith(), { user: "u", name: "f" }, observer);
    return { containers, observer, toEnd, start };
  }
  const fail = () => {
    throw new Error("no");
  };
  const ran = ["spawned", "confine", "go", "started"];
  const failed = { problem: "no", reason: "REASON_CONTAINER_LAUNCH_FAILED", remark: "remark" };

  test.each([
    ["true", undefined, true],
    ["true", "REASON_CONTAINER_LIMITATION_MEMORY", true],
    ["true", "REASON_CONTAINER_LAUNCH_FAILED", undefined],
    ["false", undefined, undefined],
  ])(
    "a container labeled provision.own-exit counts as interrupted if Docker or the host stops it (label: %s, reason: %s, interrupted: %s)",
    async (value, reason, expected) => {
      const { containers, observer, toEnd } = course({
        explain: async () => ({ reason }),
        hasExitedByItself: async () => false,
      });
      const info = { labels: { labels: [{ key: "provision.own-exit", value }] } };
      containers.start(taskWith({ info }), { user: "u", name: "f" }, observer);
      expect((await toEnd({ exitCode: 0 })).at(-1)).toEqual({
        reason,
        remark: "remark",
        isInterrupted: expected,
      });
    },
  );

  test.each<[string, Parameters<typeof course>[0], { exitCode: number } | undefined, unknown[]]>([
    [
      "is recorded and confined before its command starts",
      {},
      { exitCode: 0 },
      [...ran, "tidy", { exitCode: 0 }],
    ],
    [
      "that fails is reported with a diagnostic message",
      {},
      { exitCode: 1 },
      [...ran, "tidy", { exitCode: 1, remark: "remark" }],
    ],
    [
      "that left no exit status is reported as killed",
      {},
      undefined,
      [...ran, "tidy", { signal: "Killed", remark: "remark" }],
    ],
    [
      "reports its exit even if the cleanup fails",
      { tidy: fail },
      { exitCode: 0 },
      [...ran, "log", { exitCode: 0 }],
    ],
    [
      "that cannot be confined never starts its command",
      { confine: fail },
      undefined,
      ["spawned", "cancel", "tidy", failed],
    ],
    ["that cannot be prepared has no process", { prepare: fail }, undefined, ["tidy", failed]],
    [
      "that never ran is not reported as running",
      { awaitStart: async () => undefined },
      { exitCode: 0 },
      ["spawned", "confine", "go", "tidy", { exitCode: 0 }],
    ],
  ])(
    "a container's command starts only after its limits are set, and its outcome is reported after cleanup (case: a container %s)",
    async (_, ways, exit, wanted) => {
      const { start, toEnd } = course(ways);
      start();
      expect(await toEnd(exit)).toEqual(wanted);
    },
  );

  test("a container that is stopped during preparation never gets a process, while a started container is asked to stop", async () => {
    const { containers, start, toEnd } = course();
    start();
    containers.stop(taskWith(), false, 0);
    expect(await toEnd()).toEqual(["tidy", { problem: "Killed before it was started", remark: "remark" }]);
    containers.stop(taskWith({ process: {} }), false, 0);
    expect((await toEnd()).at(-1)).toBe("stop");
  });

  test("is stopped with the requested force and grace period", () => {
    const [stop, task] = [vi.fn(), taskWith({ process: {} })];
    const { containers } = course({ stop });
    containers.stop(task, true, 0);
    containers.stop(task, false, 7);
    expect(stop.mock.calls).toEqual([
      [task, true, 0],
      [task, false, 7],
    ]);
  });

  test("a container that is stopped while its supervisor process is being created never runs", async () => {
    const { containers, start, toEnd } = course();
    const made = vi.mocked(supervise).getMockImplementation();
    vi.mocked(supervise).mockImplementation((command) => {
      containers.stop(taskWith(), false, 0);
      return made?.(command) ?? Promise.reject(new Error("no supervisor"));
    });
    void start();
    expect(await toEnd()).toMatchObject(["cancel", "tidy", { problem: "Killed before it was started" }]);
  });

  test("waits while four others start, and gets no process if it is stopped in the meantime", async () => {
    const running = Promise.withResolvers<object>();
    const { containers, observer } = course({ awaitStart: () => running.promise });
    for (const containerId of "abcdef")
      containers.start(taskWith({ containerId }), { user: "u", name: "f" }, observer);
    await turn();
    expect(supervise).toHaveBeenCalledTimes(4);
    containers.stop(taskWith({ containerId: "e" }), false, 0);
    running.resolve({});
    await turn();
    expect(supervise).toHaveBeenCalledTimes(5);
  });

  test("waiting containers start round-robin by framework, and start after 5 s if earlier starts hang", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const awaitStart = vi.fn((_task: AgentTask) => new Promise(() => undefined));
    const { containers, observer } = course({ awaitStart });
    for (const name of "abcdefgh") {
      const task = taskWith({ containerId: name, frameworkId: name === "h" ? "G" : "F", info: { name } });
      containers.start(task, { user: "u", name: "f" }, observer);
    }
    const begunAfter = async (ms: number) => {
      vi.advanceTimersByTime(ms);
      await turn();
      return awaitStart.mock.calls.map(([{ containerId }]) => containerId).join("");
    };
    expect([await begunAfter(0), await begunAfter(4_999), await begunAfter(1)]).toEqual([
      "abcd",
      "abcd",
      "abcdehfg",
    ]);
  });

  test("stops being prepared and watched when the agent stops", async () => {
    const signals: AbortSignal[] = [];
    const { containers, start } = course({
      prepare: async ({ signal }: { signal: AbortSignal }) => signals.push(signal),
      awaitStart: async (_: unknown, signal: AbortSignal) => signals.push(signal),
    });
    start();
    await turn();
    containers.close();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  });

  test("is reported as exited only once its logs are written, and never as started after that", async () => {
    const written = Promise.withResolvers<void>();
    vi.mocked(awaitLogsFlushed).mockReturnValue(written.promise);
    const running = Promise.withResolvers<object>();
    const awaitStart = vi.fn((_: unknown, _signal: AbortSignal) => running.promise);
    const { start, toEnd } = course({ awaitStart });
    start();
    expect((await toEnd({ exitCode: 0 })).at(-1)).toBe("tidy");
    expect(awaitStart.mock.lastCall?.[1].aborted).toBe(true);
    written.resolve();
    running.resolve({});
    expect(await toEnd()).toEqual(["spawned", "confine", "go", "tidy", { exitCode: 0 }]);
  });

  test("is neither cleaned up nor reported as exited once the agent has stopped", async () => {
    const explain = vi.fn();
    const { containers, start, toEnd } = course({ explain });
    start();
    await turn();
    containers.close();
    expect([await toEnd({ exitCode: 1 }), explain.mock.calls]).toEqual([ran, []]);
  });

  test.each<[object, { exitCode: number } | undefined, unknown[]]>([
    [
      {},
      undefined,
      ["tidy", { problem: expect.stringContaining("restarted before"), reason: agentRestartedReason }],
    ],
    [{ process: {}, state: "TASK_STARTING" }, { exitCode: 0 }, ["started", "tidy", { exitCode: 0 }]],
    [{ process: {}, state: "TASK_RUNNING" }, undefined, ["tidy", { problem: "salvaged" }]],
    [{ process: {}, state: "TASK_KILLING" }, { exitCode: 0 }, ["tidy", { exitCode: 0 }]],
  ])(
    "after an agent restart, an ended container is cleaned up and its outcome is reported (checkpoint: %j, exit status: %j)",
    async (task, exit, wanted) => {
      const { containers, observer, toEnd } = course();
      containers.recover(taskWith(task), observer);
      expect(await toEnd(exit)).toMatchObject(wanted);
    },
  );
});

describe("the Docker engine client", () => {
  const { signal } = new AbortController();
  const log = vi.fn();
  const engine = { docker: "d", around: { ip: "10.0.0.1", log } } as unknown as DockerEngine;
  const says = (stdout: string) => ({ exitCode: 0, stdout, stderr: "" });
  const refuses = (stderr: string) => ({ exitCode: 1, stdout: "", stderr });
  function answering(
    tool: typeof runToolThrottled | typeof runTool,
    ...answers: ReturnType<typeof says>[]
  ): void {
    vi.mocked(tool).mockRejectedValue(new Error("asked once too often"));
    for (const answer of answers) vi.mocked(tool).mockResolvedValueOnce(answer);
  }

  test.each([
    ["172.17.0.2", "172.17.0.2"],
    ["", "10.0.0.1"],
  ])(
    "polls until the container runs, then reports its IP address or else the agent's (container's address: %j, address: %s)",
    async (ip, ip_address) => {
      const before = [refuses("down"), says("not JSON"), refuses("No such container"), says(containerJson())];
      answering(runToolThrottled, ...before, says(containerJson({ Running: true, Pid: 7 }, [ip])));
      expect(await awaitContainerStart(taskWith(), engine, signal)).toEqual({
        container_id: { value: "c" },
        network_infos: [{ ip_addresses: [{ protocol: "IPv4", ip_address }] }],
        executor_pid: 7,
      });
      expect(log.mock.calls).toEqual([["the Docker daemon is not responding; retrying: down"]]);
      expect(vi.mocked(pause).mock.calls.map(([ms]) => ms)).toEqual([1_000, 1_000, 200, 200]);
    },
  );

  test.each([
    ["docker.io/library/nginx:1", ["mirror/nginx@sha256:aa", "nginx@sha256:bb"], "sha256:bb"],
    ["nginx:1@sha256:cc", ["nginx@sha256:bb"], "sha256:cc"],
    ["built-here", [], undefined],
  ])(
    "reports the ID of the image %s, and the digest from the image's own repository",
    async (image, listed, digest) => {
      const container = { ...JSON.parse(containerJson({ Running: true })), Image: "sha256:11" };
      const outputs = [container, { Id: "sha256:11", RepoDigests: listed }];
      answering(runToolThrottled, ...outputs.map((json) => says(JSON.stringify(json))));
      const task = taskWith({ info: { container: { docker: { image } } } });
      expect((await awaitContainerStart(task, engine, signal))?.image).toEqual({ id: "sha256:11", digest });
    },
  );

  test("reports an exited container's status, or nothing if the container is gone", async () => {
    answering(runToolThrottled, says(containerJson({ ExitCode: 3 })), refuses("Error: No such container: c"));
    expect(await awaitContainerExit(taskWith(), engine, signal)).toMatchObject({ exitCode: 3 });
    expect(await awaitContainerExit(taskWith(), engine, signal)).toBeUndefined();
  });

  test("removes only this agent's containers that belong to no task and keep no files, once Docker responds", async () => {
    const names = [containerName("known"), containerName("lost"), "mesos-kept", "other"].join("\n");
    const unkept = names.replace("mesos-kept", "");
    answering(
      runTool,
      refuses("down"),
      says(names),
      says(""),
      says(unkept),
      says(""),
      says(containerName("known")),
    );
    for (const _ of [1, 2]) await removeOrphans(engine, "me", (id) => id === "known", signal);
    const calls = vi.mocked(runTool).mock.calls.map(([, words]) => words.join(" "));
    const [, listing, stop, , removal, ...rest] = calls;
    expect(stop).toBe("stop mesos-lost mesos-kept");
    expect([removal, rest.length]).toEqual([`rm -f -v ${containerName("lost")}`, 1]);
    expect(listing).toMatch(/^ps -a .*--filter label=\S+=me /);
    expect([vi.mocked(pause).mock.calls, log.mock.calls]).toEqual([
      [[1_000, signal]],
      [["removed orphaned containers: mesos-lost"]],
    ]);
  });

  let closed: number[] = [];
  /**
   * Returns everything that is done for a container that is running at the first inspection and has exited at the
   * second.
   */
  async function followed({ times = {}, task = {}, logsCode = null as number | null, stopsAgent = false }) {
    closed = [];
    const done: string[] = [];
    const stop = new AbortController();
    const logs = Object.assign(new EventEmitter(), {
      exitCode: logsCode,
      kill: () => done.push("logs ended"),
    });
    const end = (fd: number) =>
      ({ fd, [Symbol.asyncDispose]: async () => void closed.push(fd) }) as FileHandle;
    answering(runToolThrottled, says(containerJson({ Running: true, ...times })), says(containerJson()));
    vi.mocked(awaitLogsFlushed).mockImplementation(async () => void done.push("written"));
    vi.mocked(openTaskLogs).mockResolvedValue([end(11), end(12)]);
    vi.mocked(spawn).mockImplementation((_docker, words) => (done.push(words.join(" ")) && logs) as never);
    vi.mocked(runTool).mockImplementation(async (_docker, words) => {
      done.push(words.join(" "));
      if (stopsAgent) stop.abort();
      if (words[0] === "wait")
        setImmediate(() => logs.listenerCount("exit") > 0 && done.push("last lines") && logs.emit("exit"));
      return says("");
    });
    vi.mocked(pause).mockImplementation(async () => void done.push("pause"));
    const around = { ...engine.around, runDirectory: (id: string) => `/nowhere/${id}` };
    await awaitContainerExit(taskWith(task), { ...engine, around }, stop.signal);
    // A client that fails to start must not crash the agent.
    logs.emit("error", new Error("no client"));
    return done;
  }
  const watched = ["written", "logs -f --since 0 mesos-c", "wait mesos-c"];
  const over = ["logs ended", "pause"];

  test.each([
    ["has its log followed to the last lines", {}, [...watched, "last lines", ...over]],
    [
      "is not killed during its grace period",
      { task: { kill: { hard: false } } },
      [...watched, "last lines", ...over],
    ],
    [
      "is killed if a hard kill is due",
      { task: { kill: { hard: true } } },
      ["kill mesos-c", ...watched, "last lines", ...over],
    ],
    ["does not wait for a log stream that has ended", { logsCode: 0 }, [...watched, ...over]],
    ["does not delay the agent's shutdown", { stopsAgent: true }, [...watched, ...over]],
  ])(
    "the agent keeps watching a container that outlives its `docker run` client (case: the container %s)",
    async (_what, scene, wanted) => {
      expect(await followed(scene)).toEqual(wanted);
    },
  );

  test("passes the container name and the agent's abort signal to Docker commands, and sends container output to the task's logs", async () => {
    await followed({ task: { directory: "/sandbox", kill: { hard: true } } });
    const signal = expect.any(AbortSignal);
    expect(runToolThrottled).toHaveBeenLastCalledWith(
      "d",
      ["container", "inspect", "-f", "{{json .}}", "mesos-c"],
      {
        signal,
        timeoutMs: 10_000,
      },
    );
    expect(vi.mocked(runTool).mock.calls).toEqual([
      ["d", ["kill", "mesos-c"], { signal }],
      ["d", ["wait", "mesos-c"], { signal, timeoutMs: 86_400_000 }],
    ]);
    expect(pause).toHaveBeenLastCalledWith(200, signal);
    expect(openTaskLogs).toHaveBeenCalledWith({ runDirectory: "/nowhere/c", sandbox: "/sandbox" });
    expect([vi.mocked(spawn).mock.lastCall?.[2], closed]).toEqual([{ stdio: ["ignore", 11, 12] }, [12, 11]]);
  });

  test("lists this agent's containers by their full names, and does nothing more once the agent stops", async () => {
    const stopped = AbortSignal.abort();
    answering(runTool, refuses("down"), says("mesos-lost"), says("other-mesos-x"));
    for (const each of [stopped, stopped, signal]) await removeOrphans(engine, "me", () => false, each);
    const words = "ps -a --no-trunc --filter label=provision.agent=me --format {{.Names}}".split(" ");
    expect(vi.mocked(runTool).mock.calls).toEqual(
      [stopped, stopped, signal].map((signal) => ["d", words, { signal }]),
    );
  });

  test.each([
    ["1970-01-01T00:00:02Z", 3],
    ["1970-01-01T00:00:04Z", 0],
    ["0001-01-01T00:00:00Z", 0],
  ])(
    "a restarted container's log is read from between its two runs, so old lines are not repeated (started at second 4, last exit: %s, read from second %d)",
    async (finished, since) => {
      const times = { StartedAt: "1970-01-01T00:00:04Z", FinishedAt: finished };
      expect(await followed({ times })).toContain(`logs -f --since ${since} mesos-c`);
    },
  );
});

test("only variables that a shell would drop are passed under temporary names, and their values never appear in the arguments", () => {
  expect(protectEnvFromShell({ argv: ["p"], env: { A: "1" } })).toEqual({ argv: ["p"], env: { A: "1" } });
  const { argv, env } = protectEnvFromShell({
    argv: ["/a=b", "x"],
    env: { A: "1", "b.c": "secret", PWD: "/" },
  });
  expect(Object.values(env)).toEqual(["1", "b.c=secret", "PWD=/"]);
  expect(argv.slice(3)).toEqual(["/usr/bin/nice", "-n0", "--", "/a=b", "x"]);
  expect(argv.join()).not.toContain("secret");
});

test("a variable whose name a shell would drop is restored by /usr/bin/env alone, even if an argument contains an equals sign", () => {
  expect(protectEnvFromShell({ argv: ["p", "a=b"], env: { "1st": "x=y" } })).toMatchObject({
    argv: ["/usr/bin/env", "-S", expect.any(String), "p", "a=b"],
    env: { PROVISION_VARIABLE_0: "1st=x=y" },
  });
});

test("variables that a shell sets itself are passed under temporary names and restored, but similar names are not", () => {
  const names = "_ IFS PWD OLDPWD PPID OPTIND OPTARG LINENO RANDOM SHLVL PS1 PS2 PS4 go code".split(" ");
  const isWrapped = (name: string) =>
    !(name in protectEnvFromShell({ argv: ["p"], env: { [name]: "" } }).env);
  expect([...names, "MY_PWD", "PWD_2", "PS3", "GO"].filter(isWrapped)).toEqual(names);
  expect(
    protectEnvFromShell({ argv: ["p"], env: { go: "1", code: "2" } })
      .argv.join(" ")
      .replaceAll("PROVISION_VARIABLE_", "V"),
  ).toMatch(/^\/usr\/bin\/env -S -u V0 -u V1 -- \$\{V0\} \$\{V1\} p$/);
});

test.each([
  [undefined, 60_000],
  [0.5, 1],
  [1e12, 2_147_483_647],
])(
  "a program that the agent runs is killed at its timeout, 60 s by default (requested: %s ms, effective: %d ms)",
  async (timeoutMs, timeout) => {
    const real = await vi.importActual<{ runToolThrottled: typeof runToolThrottled }>(
      "../../../../../src/scheduler/mesos/agent/process/run-tool.ts",
    );
    vi.mocked(execFile).mockImplementation(((...all: ((...answer: unknown[]) => void)[]) =>
      all[3]?.(new Error("killed"), "out", "err")) as never);
    expect(await real.runToolThrottled("t", ["a"], { cwd: "/s", ...(timeoutMs && { timeoutMs }) })).toEqual({
      exitCode: undefined,
      isMissing: false,
      stdout: "out",
      stderr: "err",
    });
    expect(vi.mocked(execFile).mock.lastCall?.[2]).toEqual({
      cwd: "/s",
      timeout,
      maxBuffer: 4_194_304,
      killSignal: "SIGKILL",
    });
  },
);

test("runToolThrottled runs at most four programs at once, and starts the fifth when one finishes", async () => {
  const real = await vi.importActual<{ runToolThrottled: typeof runToolThrottled }>(
    "../../../../../src/scheduler/mesos/agent/process/run-tool.ts",
  );
  const waiting: ((error: null) => void)[] = [];
  vi.mocked(execFile).mockImplementation(((...all: typeof waiting) =>
    waiting.push(...all.slice(3))) as never);
  const asked = Array.from({ length: 5 }, () => real.runToolThrottled("t", []));
  const answered = async (): Promise<number> => {
    for (let count = 0; count < 20; count++) await turn();
    return waiting.splice(0).map((answer) => answer(null)).length;
  };
  expect([await answered(), await answered()]).toEqual([4, 1]);
  await Promise.all(asked);
});

test("firstLine and lastLine return one trimmed line of a tool's output", () => {
  expect([firstLine, lastLine].map((line) => line("\n a \r\nb\n c \n\n"))).toEqual(["a", "c"]);
});

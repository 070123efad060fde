/** The course of a container and the questions to Docker, with the processes played: each turn that a race can take. */
import { setImmediate as turn } from "node:timers/promises";
import { beforeEach, describe, expect, test, vi } from "vitest";
import type { AgentTask } from "../../../../src/scheduler/mesos/agent/agent-state.ts";
import { containerName } from "../../../../src/scheduler/mesos/agent/docker-command.ts";
import {
  awaitContainer,
  type Engine,
  removeOrphans,
  watchToEnd,
} from "../../../../src/scheduler/mesos/agent/docker-engine.ts";
import { pastShell } from "../../../../src/scheduler/mesos/agent/past-shell.ts";
import { type ContainerWays, RunContainers } from "../../../../src/scheduler/mesos/agent/run-container.ts";
import { askTool, runTool } from "../../../../src/scheduler/mesos/agent/run-tool.ts";
import { exitOf, supervise, waitUntilGone } from "../../../../src/scheduler/mesos/agent/supervisor.ts";

vi.mock("../../../../src/scheduler/mesos/agent/supervisor.ts");
vi.mock("../../../../src/scheduler/mesos/agent/task-logs.ts");
vi.mock("../../../../src/scheduler/mesos/agent/run-tool.ts", async (real) => ({
  ...(await real<object>()),
  askTool: vi.fn(),
  runTool: vi.fn(),
}));
vi.mock("../../../../src/base/timers.ts", async (real) => ({
  ...(await real<object>()),
  pause: async () => undefined,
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
  function course(more: Partial<Record<keyof ContainerWays, unknown>> = {}) {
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
    const containers = new RunContainers({
      prepare: async () => ({}),
      awaitStart: async () => ({}),
      runFolder: String,
      log: saying("log"),
      confine: saying("confine"),
      stop: saying("stop"),
      tidy: saying("tidy"),
      remark: async () => "remark",
      salvage: async () => ({ problem: "salvaged" }),
      explain: async (_: unknown, exit: object) => exit,
      ...more,
    } as unknown as ContainerWays);
    const observer = {
      pulling: () => undefined,
      spawned: saying("spawned"),
      started: saying("started"),
      ended: (end: object) => said.push(end),
    };
    const toEnd = async (exit?: { exitCode: number }) => {
      await turn();
      vi.mocked(exitOf).mockResolvedValue(exit);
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

  test.each<[string, Parameters<typeof course>[0], { exitCode: number } | undefined, unknown[]]>([
    ["is written down and confined before it goes", {}, { exitCode: 0 }, [...ran, "tidy", { exitCode: 0 }]],
    ["that fails gets a remark", {}, { exitCode: 1 }, [...ran, "tidy", { exitCode: 1, remark: "remark" }]],
    ["that left no exit was killed", {}, undefined, [...ran, "tidy", { signal: "Killed", remark: "remark" }]],
    ["ends whatever its remains do", { tidy: fail }, { exitCode: 0 }, [...ran, "log", { exitCode: 0 }]],
    [
      "that cannot be confined never goes",
      { confine: fail },
      undefined,
      ["spawned", "cancel", "tidy", failed],
    ],
    ["that cannot be prepared has no process", { prepare: fail }, undefined, ["tidy", failed]],
    [
      "that never ran is not said to",
      { awaitStart: async () => undefined },
      { exitCode: 0 },
      ["spawned", "confine", "go", "tidy", { exitCode: 0 }],
    ],
  ])("%s", async (_, ways, exit, wanted) => {
    const { start, toEnd } = course(ways);
    start();
    expect(await toEnd(exit)).toEqual(wanted);
  });

  test("that is stopped while it is prepared has no process; one that has a process is told to stop", async () => {
    const { containers, start, toEnd } = course();
    start();
    containers.stop(taskWith(), false, 0);
    expect(await toEnd()).toEqual(["tidy", { problem: "Killed before it was started", remark: "remark" }]);
    containers.stop(taskWith({ process: {} }), false, 0);
    expect((await toEnd()).at(-1)).toBe("stop");
  });

  test("is left to the next agent once this one has stopped", async () => {
    const explain = vi.fn();
    const { containers, start, toEnd } = course({ explain });
    start();
    await turn();
    containers.close();
    expect([await toEnd({ exitCode: 1 }), explain.mock.calls]).toEqual([ran, []]);
  });

  test.each<[object, { exitCode: number } | undefined, unknown[]]>([
    [{}, undefined, ["tidy", { problem: expect.stringContaining("restarted before") }]],
    [{ process: {}, state: "TASK_STARTING" }, { exitCode: 0 }, ["started", "tidy", { exitCode: 0 }]],
    [{ process: {}, state: "TASK_RUNNING" }, undefined, ["tidy", { problem: "salvaged" }]],
    [{ process: {}, state: "TASK_KILLING" }, { exitCode: 0 }, ["tidy", { exitCode: 0 }]],
  ])("that is found again as %j, with the exit %j", async (task, exit, wanted) => {
    const { containers, observer, toEnd } = course();
    containers.recover(taskWith(task), observer);
    expect(await toEnd(exit)).toMatchObject(wanted);
  });
});

describe("the Docker engine", () => {
  const { signal } = new AbortController();
  const log = vi.fn();
  const engine = { docker: "d", around: { ip: "10.0.0.1", log } } as unknown as Engine;
  const says = (stdout: string) => ({ exitCode: 0, stdout, stderr: "" });
  const refuses = (stderr: string) => ({ exitCode: 1, stdout: "", stderr });
  function answering(tool: typeof askTool | typeof runTool, ...answers: ReturnType<typeof says>[]): void {
    vi.mocked(tool).mockRejectedValue(new Error("asked once too often"));
    for (const answer of answers) vi.mocked(tool).mockResolvedValueOnce(answer);
  }

  test.each([
    ["ip=172.17.0.2", "172.17.0.2"],
    ["ip= ", "10.0.0.1"],
  ])("is asked until the container runs, which with %j is at %s", async (ips, ip_address) => {
    const before = [refuses("down"), refuses("down"), refuses("No such container"), says("running=false")];
    answering(askTool, ...before, says(`running=true pid=7 ${ips}`));
    expect(await awaitContainer(taskWith(), engine, signal)).toEqual({
      container_id: { value: "c" },
      network_infos: [{ ip_addresses: [{ protocol: "IPv4", ip_address }] }],
      executor_pid: 7,
    });
    expect(log).toHaveBeenCalledTimes(1);
  });

  test("tells what is left of a container that has ended, or that nothing is", async () => {
    answering(askTool, says("running=false code=3"), refuses("Error: No such container: c"));
    expect(await watchToEnd(taskWith(), engine, signal)).toMatchObject({ exitCode: 3 });
    expect(await watchToEnd(taskWith(), engine, signal)).toBeUndefined();
  });

  test("removes only this agent's containers that no task has, once it answers", async () => {
    const names = [containerName("known"), containerName("lost"), "other"].join("\n");
    answering(runTool, refuses("down"), says(names), says(""), says(containerName("known")));
    for (const _ of [1, 2]) await removeOrphans(engine, "me", (id) => id === "known", signal);
    const [, listing, removal, ...rest] = vi.mocked(runTool).mock.calls.map(([, words]) => words.join(" "));
    expect([removal, rest.length]).toEqual([`rm -f -v ${containerName("lost")}`, 1]);
    expect(listing).toMatch(/^ps -a .*--filter label=\S+=me /);
  });
});

test("only variables that a shell would lose go past it, and never in the arguments", () => {
  expect(pastShell({ argv: ["p"], env: { A: "1" } })).toEqual({ argv: ["p"], env: { A: "1" } });
  const { argv, env } = pastShell({ argv: ["/a=b", "x"], env: { A: "1", "b.c": "secret", PWD: "/" } });
  expect(Object.values(env)).toEqual(["1", "b.c=secret", "PWD=/"]);
  expect(argv.slice(3)).toEqual(["/usr/bin/nice", "-n0", "--", "/a=b", "x"]);
  expect(argv.join()).not.toContain("secret");
});

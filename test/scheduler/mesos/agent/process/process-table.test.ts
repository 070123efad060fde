/** How the agent reads its host and which processes it signals. /proc, /sys and /etc are fake, and no signal is sent. */

import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { Socket } from "node:net";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { probe, probeOverSocket } from "../../../../../src/scheduler/http/client/probe.ts";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import {
  taskPidLimit,
  totalPidLimit,
} from "../../../../../src/scheduler/mesos/agent/containers/pid-limits.ts";
import { reclaimPorts } from "../../../../../src/scheduler/mesos/agent/containers/reclaim-ports.ts";
import { usageOfProcess } from "../../../../../src/scheduler/mesos/agent/containers/resource-usage.ts";
import { listensInside, probeInside } from "../../../../../src/scheduler/mesos/agent/health/probe-inside.ts";
import {
  allPids,
  childrenOf,
  findOrphan,
  hasStartedCommand,
  identifyProcess,
  isAlive,
  isGone,
  killOrphans,
  killProcessesWithEnvEntry,
  killStraySupervisors,
  nameOfSupervisor,
  ownerOf,
  processGroupOf,
  sessionOf,
  signalGroup,
} from "../../../../../src/scheduler/mesos/agent/process/process-table.ts";
import { waitUntilGone } from "../../../../../src/scheduler/mesos/agent/process/supervisor.ts";
import { findAccount, groupName } from "../../../../../src/scheduler/mesos/shared/account-names.ts";
import { errno } from "../../../../support/errno.ts";
import { host } from "./fake-proc.ts";

// The fake file system does not contain the package.
vi.mock("../../../../../src/base/package-root.ts", () => ({ packageRoot: "/package" }));
vi.mock("node:fs", async (real) => ({
  ...(await real<object>()),
  ...(await import("./fake-proc.ts")).fakeFs,
}));
vi.mock("node:net", async (real) => ({
  ...(await real<object>()),
  createServer: (await import("./fake-proc.ts")).fakeServer,
}));
vi.mock("node:child_process", async (real) => ({ ...(await real<object>()), spawn: vi.fn() }));
vi.mock("../../../../../src/scheduler/http/client/probe.ts");

beforeEach(() => {
  host.boot();
  vi.useFakeTimers({ now: 0, toFake: ["setTimeout", "clearTimeout", "Date"] });
  vi.spyOn(process, "kill").mockImplementation((pid, signal) => host.kill(pid, signal));
  vi.spyOn(process as { getuid: () => number }, "getuid").mockReturnValue(0);
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const known = (pid: number) => ({ pid, startTicks: "500", bootId: "this-boot" });

describe("a process", () => {
  test("is parsed even with parentheses in its name, and yields undefined once it is gone", () => {
    host.run(7, { group: 5, session: 3, uid: 33 });
    const facts = (pid: number) => [identifyProcess(pid), processGroupOf(pid), sessionOf(pid), ownerOf(pid)];
    expect([facts(7), facts(8)]).toEqual([[known(7), 5, 3, 33], Array(4).fill(undefined)]);
  });

  test.each([
    ["sleeps", "S", {}, true],
    ["is a zombie", "Z", {}, false],
    ["is being reaped", "X", {}, false],
    ["has had its PID reused", "S", { startTicks: "499" }, false],
    ["dates from before a reboot", "S", { bootId: "earlier" }, false],
    ["does not exist", "S", { pid: 8 }, false],
  ])(
    "isAlive and isGone classify a process that %s (state: %s, recorded identity differs by: %j, alive: %s)",
    (_what, state, other, lives) => {
      host.run(7, { state });
      const process = { ...known(7), ...other };
      expect([isAlive(process), isGone(process)]).toEqual([lives, !lives]);
    },
  );

  test("is not considered gone when the agent has run out of file descriptors", () => {
    host.files.set("/proc/7/stat", errno("EMFILE"));
    expect([isAlive(known(7)), isGone(known(7))]).toEqual([false, false]);
  });

  test("a process started by an earlier agent is awaited until it exits or this agent stops", async () => {
    for (const pid of [7, 8]) host.run(pid);
    const stop = new AbortController();
    const ends = [7, 8].map((pid) => waitUntilGone(known(pid), stop.signal).then(Date.now));
    await vi.advanceTimersByTimeAsync(700);
    host.end(7);
    await vi.advanceTimersByTimeAsync(500);
    stop.abort();
    expect(await Promise.all(ends)).toEqual([1_000, 1_200]);
  });

  test.each([
    ["no child", "", false],
    ["only a subshell", "8 ", false],
    ["a subshell and a program", "8 9 ", true],
    ["no child list from the kernel", undefined, true],
  ])(
    "a shell has started its command once it has a child that is not a subshell (case: %s, child PIDs: %j, started: %s)",
    (_what, children, has) => {
      for (const pid of [7, 8, 9]) host.run(pid, { words: [pid === 9 ? "sleep" : "sh"] });
      if (children !== undefined) host.files.set("/proc/7/task/7/children", children);
      expect(hasStartedCommand(7)).toBe(has);
    },
  );
});

describe("signals", () => {
  test("go to a whole process group; a missing group is not an error, but other failures throw", () => {
    host.run(7);
    expect([signalGroup(7, "SIGTERM"), signalGroup(8, "SIGTERM"), host.signals]).toEqual([
      true,
      false,
      ["SIGTERM -7"],
    ]);
    vi.mocked(process.kill).mockImplementation(() => {
      throw errno("EPERM");
    });
    expect(() => signalGroup(7, "SIGTERM")).toThrow("EPERM");
  });

  test.each([
    ["has ended", "this-boot", false, known(9), ["SIGKILL -7"]],
    ["lives", "this-boot", true, undefined, []],
    ["dates from before a reboot", "earlier", false, undefined, []],
  ])(
    "are sent to a process group only if it is orphaned (case: its leader %s)",
    (_what, bootId, lives, orphan, signals) => {
      if (lives) host.run(7);
      host.run(6);
      host.run(8, { group: 7, session: 1, state: "Z" });
      host.run(9, { group: 7, session: 1 });
      expect(findOrphan({ ...known(7), bootId })).toEqual(orphan);
      killOrphans({ ...known(7), bootId });
      expect(host.signals).toEqual(signals);
    },
  );

  test("killProcessesWithEnvEntry kills processes with exactly the given environment entry, not those with a similar one", () => {
    host.run(7, { environ: ["A=1", "NAME=c1"] });
    host.run(8, { environ: ["NAME=c10"] });
    killProcessesWithEnvEntry(new Set(["NAME=c1"]));
    expect(host.signals).toEqual(["SIGKILL 7"]);
  });

  const supervisor = (folder: string, option = "-c") => ["sh", option, "script", nameOfSupervisor(folder)];
  const [stray, own] = [supervisor("/runs/stray"), { dev: 1, ino: 2 }];
  test.each([
    ["the supervisor of an unknown task", true, stray, own, 0],
    ["the supervisor of a known task", false, supervisor("/runs/known"), own, 0],
    ["another agent's", false, supervisor("/other/stray"), own, 0],
    [
      "a program that only has a supervisor's name in its arguments",
      false,
      supervisor("/runs/stray", "-e"),
      own,
      0,
    ],
    [
      "an unrelated shell with the same directory in its arguments",
      false,
      ["sh", "-c", "script", "provision-else /runs/stray"],
      own,
      0,
    ],
    ["a supervisor under another root directory", false, stray, { dev: 1, ino: 3 }, 0],
    ["a supervisor whose root is on another device", false, stray, { dev: 2, ino: 2 }, 0],
    ["a supervisor that an agent running as root cannot inspect", true, stray, errno("EACCES"), 0],
    ["a supervisor that a non-root agent cannot inspect", false, stray, errno("EACCES"), 1000],
    ["a supervisor that is just exiting", false, stray, errno("ENOENT"), 0],
  ])(
    "agent startup kills only this agent's supervisors of unknown tasks (process: %s, killed: %s)",
    (_who, goes, words, root, uid) => {
      vi.spyOn(process as { getuid: () => number }, "getuid").mockReturnValue(uid);
      host.run(7, { words });
      host.stats.set("/", own).set("/proc/7/root/", root);
      killStraySupervisors("/runs", new Set(["known"]));
      expect(host.signals).toEqual(goes ? ["SIGKILL -7"] : []);
    },
  );
});

describe("a port that a new task needs", () => {
  const at = (...addresses: string[]) => ({ ip_addresses: addresses.map((ip_address) => ({ ip_address })) });
  /** A task whose supervisor is process 10 and whose container's first process is 11. */
  const taskWith = (more: object = {}) =>
    ({
      containerId: "c-1",
      state: "TASK_RUNNING",
      process: known(10),
      statuses: [
        {},
        {
          container_status: {
            executor_pid: 11,
            network_infos: [at("10.0.0.1"), at("fd00::1", "172.17.0.2")],
          },
        },
      ],
      ...more,
    }) as AgentTask;
  async function takeBack(task = taskWith()) {
    for (const pid of [10, 11]) host.run(pid);
    const told: string[] = [];
    const innocent = taskWith({ containerId: "c-2", process: undefined, statuses: [] });
    const taking = reclaimPorts([80, 81], [innocent, task], ({ containerId }, why) =>
      told.push(`${containerId}: ${why}`),
    ).then(Date.now);
    await vi.runAllTimersAsync();
    return {
      told,
      tookMs: await taking,
      groups: [...new Set(host.signals)].map((signal) => signal.replace("SIGKILL -", "")),
    };
  }
  const told = ["c-1: it listened on port 80, which was not assigned to it"];
  const untouched = { told: [], tookMs: 0, groups: [] };
  const proxyOf = (address: string) => ["docker-proxy", "-proto", "tcp", "-container-ip", address];

  test.each([
    ["the session of its supervisor", { session: 10 }, ["10", "11", "20"]],
    ["the session of its container", { session: 11 }, ["10", "11", "20"]],
    ["its cgroup", { cgroup: "0::/mesos/c-1" }, ["10", "11", "20"]],
    ["its environment", { environ: ["MESOS_CONTAINER_NAME=mesos-c-1"] }, ["10", "11", "20"]],
    ["its session, without signaling init's process group", { session: 10, group: 1 }, ["10", "11"]],
    ["its Docker proxy, which is not killed", { words: proxyOf("172.17.0.2") }, ["10", "11"]],
  ])("is reclaimed by killing the task that holds it, identified by %s", async (_how, holder, groups) => {
    host.run(20, { ...holder, sockets: [5] });
    host.run(30, { sockets: [5] });
    host.sockets("/proc/net/tcp", [[80, "0A", 5]]);
    expect(await takeBack()).toMatchObject({ told, groups });
  });

  test.each([
    ["a host process outside any task", {}, {}],
    [
      "a Docker proxy that is older than the task",
      { words: proxyOf("172.17.0.2") },
      { process: { ...known(10), startTicks: "1000" } },
    ],
    ["a task that has ended", { session: 10 }, { state: "TASK_FAILED" }],
    [
      "a process that reuses a task's PID after a reboot",
      { session: 10 },
      { process: { ...known(10), bootId: "earlier" } },
    ],
    ["the proxy of another container", { words: proxyOf("172.17.0.3") }, {}],
    ["another user's process that imitates the Docker proxy", { words: proxyOf("172.17.0.2"), uid: 33 }, {}],
    ["a program whose name is the container's address", { words: ["172.17.0.2"] }, {}],
  ])("is not reclaimed from %s", async (_who, holder, task) => {
    host.run(20, { ...holder, sockets: [5] });
    host.sockets("/proc/net/tcp", [[80, "0A", 5]]);
    expect(await takeBack(taskWith(task))).toEqual(untouched);
  });

  test("is reclaimed from a task that holds any of the needed ports, and the message lists all occupied ports", async () => {
    host.run(20, { session: 10, sockets: [4, 6] });
    host.sockets("/proc/net/tcp", [
      [80, "0A", 5],
      [81, "0A", 6],
    ]);
    expect((await takeBack()).told).toEqual([
      "c-1: it listened on port 80 or 81, which was not assigned to it",
    ]);
  });

  test("is not reclaimed from a task that only has a connection on it, listens on another port or cannot be inspected", async () => {
    host.run(20, { session: 10, sockets: [6, 7] });
    host.run(21, { session: 10 });
    host.sockets("/proc/net/tcp", [
      [80, "0A", 5],
      [80, "01", 6],
      [82, "0A", 7],
    ]);
    expect(await takeBack()).toEqual(untouched);
  });

  test.each([
    [false, 50],
    [true, 2_000],
  ])("is awaited until it is free, up to a timeout (its holder hangs: %s)", async (hangs, tookMs) => {
    host.run(20, { cgroup: "0::/mesos/c-1", sockets: [5], state: hangs ? "D" : "S" });
    host.sockets("/proc/net/tcp6", [[80, "0A", 5]]);
    expect(await takeBack()).toMatchObject({ told, tookMs });
  });
});

describe("a container", () => {
  test.each([
    ["net:[2]", "tcp", 80, "0A", true],
    ["net:[2]", "tcp6", 80, "0A", true],
    ["net:[2]", "tcp", 81, "0A", false],
    ["net:[2]", "tcp", 80, "01", false],
    ["net:[1]", "tcp", 80, "0A", false],
    [undefined, "tcp", 80, "0A", false],
  ])(
    "counts as listening on port 80 only with a LISTEN (0A) socket in its own network namespace (namespace: %s, %s port %d, state: %s, listening: %s)",
    (network, table, port, state, listens) => {
      host.files.set("/proc/self/ns/net", "net:[1]");
      if (network !== undefined) host.files.set("/proc/7/ns/net", network);
      host.sockets(`/proc/7/net/${table}`, [[port, state, 5]]);
      expect(listensInside(7, 80)).toBe(listens);
    },
  );

  const target = { protocol: "HTTP", host: "127.0.0.1", port: 80, path: "/", timeoutMs: 1 } as const;
  function relayIs(more: object = {}): Socket {
    const socket = new Socket();
    const shell = { pid: 20, exitCode: null, signalCode: null, stdio: [null, null, null, socket], ...more };
    vi.mocked(spawn)
      .mockReset()
      .mockReturnValue(Object.assign(new EventEmitter(), shell) as never);
    vi.mocked(probe).mockResolvedValue({ status: 204 });
    vi.mocked(probeOverSocket).mockResolvedValue({ status: 200 });
    host.run(20);
    return socket;
  }

  test.each([
    [{}, ["SIGKILL -20"]],
    [{ exitCode: 0 }, []],
    [{ signalCode: "SIGTERM" }, []],
  ])(
    "a container is probed through a shell in its network namespace, which is killed afterwards unless it has exited (shell: %j)",
    async (shell, signals) => {
      const socket = relayIs(shell);
      const looking = probeInside(7)(target);
      expect(spawn).not.toHaveBeenCalled();
      expect(await looking).toEqual({ status: 200 });
      expect(vi.mocked(spawn).mock.calls).toMatchObject([
        [
          "nsenter",
          ["-t", "7", "-n", "bash", "-c", expect.any(String), "80"],
          {
            detached: true,
            env: { PATH: expect.stringContaining("/usr/bin") },
            stdio: ["ignore", "ignore", "ignore", "pipe"],
          },
        ],
      ]);
      expect([socket.destroyed, host.signals]).toEqual([true, signals]);
    },
  );

  test.each([{ pid: undefined }, { stdio: undefined }])(
    "fails its probe if the nsenter shell does not start: %o",
    async (shell) => {
      relayIs(shell);
      expect(await probeInside(7)(target)).toEqual({ failure: "nsenter did not start" });
    },
  );

  test("a redirect to another host is probed from outside the container's namespace", async () => {
    relayIs();
    expect(await probeInside(7)({ ...target, host: "other" })).toEqual({ status: 204 });
  });

  test.each([
    ["0::/docker/c\n", true, 100],
    ["3:memory:/m\n0::/docker/c\n", true, 100],
    ["0::/docker/c\n", false, undefined],
    ["", true, undefined],
  ])(
    "a container's memory usage is read from its cgroup (/proc/PID/cgroup: %j, cgroup v2: %s, bytes: %s)",
    (cgroup, isUnified, bytes) => {
      host.run(7, { cgroup });
      if (isUnified) host.files.set("/sys/fs/cgroup/cgroup.controllers", "memory");
      host.files
        .set("/sys/fs/cgroup/docker/c/memory.stat", "anon 100\n")
        .set("/sys/fs/cgroup/docker/c/cpu.stat", "");
      expect(usageOfProcess(7)?.["mem_rss_bytes"]).toBe(bytes);
    },
  );
});

test("a task may use a quarter of the host's PIDs, an app half, and all tasks three quarters", () => {
  host.files.set("/proc/sys/kernel/pid_max", "1001\n").set("/proc/sys/kernel/threads-max", "5000\n");
  expect([taskPidLimit(), taskPidLimit(2), taskPidLimit(10), totalPidLimit()]).toEqual([250, 250, 50, 750]);
});

test("PID limits are based on threads-max if it is lower than pid_max", () => {
  host.files.set("/proc/sys/kernel/pid_max", "5000\n").set("/proc/sys/kernel/threads-max", "400\n");
  expect([taskPidLimit(), taskPidLimit(3), totalPidLimit()]).toEqual([100, 66, 300]);
});

test("a new account is found immediately, and group names fall back to numbers without /etc/group", () => {
  const write = (text: string, mtimeMs: number): void => {
    host.files.set("/etc/passwd", text);
    host.stats.set("/etc/passwd", { mtimeMs });
  };
  write("root:x:0:0::/root:/bin/sh\n", 1);
  expect([findAccount("www"), findAccount("")]).toEqual([undefined, undefined]);
  write("root:x:0:0::/root:/bin/sh\nwww:x:33:44::/srv:/bin/sh\n", 2);
  expect([findAccount("www"), groupName(44)]).toEqual([
    { name: "www", uid: 33, gid: 44, home: "/srv" },
    "44",
  ]);
});

test("PIDs are the numeric entries of /proc, and a process's children include those of all its threads", () => {
  host.run(120);
  for (const name of ["self", "a1", "1a"]) host.files.set(`/proc/${name}/stat`, "");
  host.files
    .set("/proc/120/task/120/children", "130 131 ")
    .set("/proc/120/task/121/children", "132 ")
    .set("/proc/120/task/122/children", "");
  expect([allPids(), childrenOf(120), childrenOf(9)]).toEqual([["120"], [130, 131, 132], []]);
});

test("a port is found in a container's socket table when its hex form contains letters", () => {
  host.files.set("/proc/self/ns/net", "net:[1]").set("/proc/7/ns/net", "net:[2]");
  host.sockets("/proc/7/net/tcp", [[8080, "0A", 5]]);
  expect([listensInside(7, 8080), listensInside(7, 0xf90)]).toEqual([true, false]);
});

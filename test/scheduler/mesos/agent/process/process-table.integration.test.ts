import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import type { AgentTask } from "../../../../../src/scheduler/mesos/agent/agent-state.ts";
import {
  type ContainerContext,
  commandDriver,
} from "../../../../../src/scheduler/mesos/agent/containers/command-container.ts";
import { stopContainer } from "../../../../../src/scheduler/mesos/agent/docker/docker-container.ts";
import {
  findOrphan,
  hasStartedCommand,
  identifyProcess,
  nameOfSupervisor,
  signalGroup,
} from "../../../../../src/scheduler/mesos/agent/process/process-table.ts";
import { Checkpoint } from "../../../../../src/scheduler/mesos/agent/tasks/checkpoint.ts";
import { because, whyNotRoot } from "../../../../support/skip-reasons.ts";

test("a shell that is still waiting for input does not count as having started its command", async () => {
  const script = "read -r go; sleep 100; exit 1";
  const shell = spawn("/bin/sh", ["-c", script], { detached: true, stdio: ["pipe", "ignore", "ignore"] });
  await once(shell, "spawn");
  const pid = shell.pid ?? 0;
  try {
    expect(hasStartedCommand(pid)).toBe(false);
    shell.stdin.end("go\n");
    await vi.waitFor(() => expect(hasStartedCommand(pid)).toBe(true), { timeout: 20_000 });
  } finally {
    process.kill(-pid, "SIGKILL");
  }
});

test("without cgroups, cleanup kills a task's processes in other sessions, but not another task's", async () => {
  const containerId = `of-${process.pid}`;
  const [own, other] = [containerId, `${containerId}0`].map((id) =>
    spawn("/bin/sleep", ["100"], { detached: true, env: { MESOS_CONTAINER_NAME: `mesos-${id}` } }),
  );
  if (own === undefined || other === undefined) throw new Error("no processes");
  commandDriver({} as ContainerContext, undefined).tidy({ containerId } as AgentTask);
  expect(await once(own, "exit")).toEqual([null, "SIGKILL"]);
  other.kill("SIGTERM");
  expect(await once(other, "exit")).toEqual([null, "SIGTERM"]);
});

test("a zombie does not count as an orphan to wait for", async () => {
  // The inner shell leaves the group and becomes a parent that never reaps its child.
  const script = `read -r _; sh -c 'sleep 1000 & exec setsid sh -c "echo $$ $!; exec sleep 1000"' &`;
  const shell = spawn("/bin/sh", ["-c", script], { detached: true, stdio: ["pipe", "pipe", "ignore"] });
  const leader = identifyProcess(shell.pid ?? 0);
  if (leader === undefined) throw new Error("no shell");
  shell.stdin.end("\n");
  const [[said]] = await Promise.all([once(shell.stdout, "data"), once(shell, "exit")]);
  const [parent = Number.NaN, child = Number.NaN] = String(said).split(" ").map(Number);
  try {
    expect(findOrphan(leader)?.pid).toBe(child);
    process.kill(child, "SIGKILL");
    await vi.waitFor(() => expect(identifyProcess(child)).toBeUndefined(), { timeout: 20_000 });
    expect([signalGroup(leader.pid, 0), findOrphan(leader)]).toEqual([true, undefined]);
  } finally {
    process.kill(parent, "SIGKILL");
    signalGroup(leader.pid, "SIGKILL");
  }
});

test("recovery kills an earlier agent's supervisors that have no checkpoint, but not another agent's", async () => {
  const workDir = mkdtempSync(join(tmpdir(), "no-notes-"));
  const runs = [join(workDir, "meta/runs/one"), join(workDir, "other/meta/runs/two")];
  const [own, other] = runs.map((run) =>
    spawn("/bin/sh", ["-c", "sleep 1000; exit 1", nameOfSupervisor(run)], {
      detached: true,
      stdio: "ignore",
    }),
  );
  try {
    await Promise.all([own, other].map((shell) => shell && once(shell, "spawn")));
    const ended = own && once(own, "exit");
    new Checkpoint(workDir).recover({ resources: [], attributes: [] }, expect.fail);
    expect(await ended).toEqual([null, "SIGKILL"]);
    expect(other?.exitCode ?? other?.signalCode).toBe(null);
  } finally {
    if (other?.pid !== undefined) process.kill(-other.pid, "SIGKILL");
    rmSync(workDir, { recursive: true });
  }
});

test.skipIf(because(whyNotRoot))(
  "a stray supervisor of another user is killed even without CAP_SYS_PTRACE, as in a container",
  async () => {
    const runs = join(tmpdir(), `no-trace-${process.pid}`);
    const words = ["-c", "sleep 1000; exit 1", nameOfSupervisor(join(runs, "one"))];
    const task = spawn("/bin/sh", words, {
      detached: true,
      stdio: "ignore",
      uid: 65534,
      gid: 65534,
      cwd: "/",
    });
    await once(task, "spawn");
    const ended = once(task, "exit");
    const table = new URL(
      "../../../../../src/scheduler/mesos/agent/process/process-table.ts",
      import.meta.url,
    ).href;
    const program = `(await import("${table}")).killStraySupervisors("${runs}", new Set())`;
    const node = [process.execPath, "--input-type=module", "--eval", program];
    const agent = spawn("setpriv", ["--bounding-set=-sys_ptrace", "--inh-caps=-sys_ptrace", ...node]);
    const [code] = await once(agent, "exit");
    if (task.pid !== undefined) signalGroup(task.pid, "SIGTERM");
    expect([code, await ended]).toEqual([0, [null, "SIGKILL"]]);
  },
);

test.each([
  ["has its client process killed", undefined, "SIGKILL"],
  ["causes no signal to a process that has reused its client's PID", "1", "SIGTERM"],
])(
  "if Docker cannot kill a container, its client process is killed unless the PID was reused (case: the container %s)",
  async (_what, startTicks, signal) => {
    const other = spawn("sleep", ["1000"], { detached: true, stdio: "ignore" });
    await once(other, "spawn");
    const ended = once(other, "exit");
    const found = identifyProcess(other.pid ?? 0);
    const process = found && { ...found, startTicks: startTicks ?? found.startTicks };
    await stopContainer({ containerId: "c", process }, { docker: "false", hard: true, graceMs: 0 });
    other.kill("SIGTERM");
    expect(await ended).toEqual([null, signal]);
  },
);

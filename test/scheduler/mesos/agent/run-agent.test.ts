/** What an agent tells those who remove sandboxes, logs and containers: never what a living task needs. */
import { expect, onTestFinished, test, vi } from "vitest";
import { AgentDaemon } from "../../../../src/scheduler/mesos/agent/agent-daemon.ts";
import { Checkpoint } from "../../../../src/scheduler/mesos/agent/checkpoint.ts";
import { openContainerizers } from "../../../../src/scheduler/mesos/agent/containerizers.ts";
import { watchDisk } from "../../../../src/scheduler/mesos/agent/disk-watch.ts";
import { collectGarbage } from "../../../../src/scheduler/mesos/agent/garbage.ts";
import { runAgent } from "../../../../src/scheduler/mesos/agent/run-agent.ts";
import { takeBackPorts } from "../../../../src/scheduler/mesos/agent/stolen-ports.ts";
import { releaseLogs } from "../../../../src/scheduler/mesos/agent/task-logs.ts";
import { inNewFolders } from "../../../support/run-playbook.ts";
import { Desk } from "./desk.ts";

vi.mock("../../../../src/scheduler/mesos/agent/agent-daemon.ts");
vi.mock("../../../../src/scheduler/mesos/agent/containerizers.ts");
vi.mock("../../../../src/scheduler/mesos/agent/disk-watch.ts");
vi.mock("../../../../src/scheduler/mesos/agent/garbage.ts");
vi.mock("../../../../src/scheduler/mesos/agent/stolen-ports.ts");
vi.mock("../../../../src/scheduler/mesos/agent/task-logs.ts");

let workDir = "";
inNewFolders((made) => {
  workDir = made;
});

/** With two instances of web, one that has ended, and one of db. */
async function start() {
  const desk = new Desk();
  desk.link();
  for (const id of ["web.1", "web.2", "web.3", "db.1"]) desk.launch(id, "x", { name: id.slice(0, -2) });
  desk.ended("web.3", { exitCode: 0 });
  const removeOrphans = vi.fn<ReturnType<typeof openContainerizers>["removeOrphans"]>();
  vi.mocked(openContainerizers).mockReturnValue({ containerizers: {}, removeOrphans });
  vi.mocked(watchDisk, { partial: true }).mockReturnValue({ stop: vi.fn() });
  Object.defineProperty(AgentDaemon.prototype, "state", { value: desk.state, configurable: true });
  const log = vi.fn();
  const [ip, leaders] = ["127.0.0.1", { watch: vi.fn() }];
  const agent = await runAgent({ workDir, ip, bindIp: ip, hostname: "s1", port: 0, leaders, log });
  onTestFinished(() => agent.stop());
  const [task] = desk.state.tasks.values();
  const shared = vi.mocked(openContainerizers).mock.lastCall?.[1];
  if (task === undefined || shared === undefined) throw new Error("the agent did not start");
  return { desk, task, shared, log, isKnown: removeOrphans.mock.lastCall?.[0] };
}

test("only the sandbox and the logs of a task that has ended may go", async () => {
  const { desk } = await start();
  await vi.mocked(watchDisk).mock.lastCall?.[0].collect();
  expect(vi.mocked(collectGarbage).mock.lastCall?.[0].inUse()).toEqual(
    new Set(["/sandbox/web.1", "/sandbox/web.2", "/sandbox/db.1"]),
  );
  expect(releaseLogs).toHaveBeenCalledExactlyOnceWith(
    new Checkpoint(workDir).runFolder(desk.container("web.3").containerId),
  );
});

test("only a container of no task is an orphan", async () => {
  const { task, isKnown } = await start();
  expect([isKnown?.(task.containerId), isKnown?.("other")]).toEqual([true, false]);
});

test("the instances of an app are the living tasks of its name and its framework", async () => {
  const { task, shared } = await start();
  expect([task, { ...task, frameworkId: "other" }].map(shared.instancesBeside)).toEqual([2, 0]);
});

test("why a task was ended for a port is logged, and told once with its end", async () => {
  const { task, shared, log } = await start();
  await shared.takeBackPorts([80]);
  vi.mocked(takeBackPorts).mock.lastCall?.[2](task, "it took 80");
  expect(log).toHaveBeenLastCalledWith("task web.1 is ended: it took 80");
  expect([shared.whyEnded(task.containerId), shared.whyEnded(task.containerId)]).toEqual([
    "it took 80",
    undefined,
  ]);
});

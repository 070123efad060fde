import { expect, onTestFinished, test } from "vitest";
import type { AgentDaemon } from "../../../../../src/scheduler/mesos/agent/agent-daemon.ts";
import { agentMetrics } from "../../../../../src/scheduler/mesos/agent/api/agent-metrics.ts";
import {
  agentStateModel,
  containersModel,
} from "../../../../../src/scheduler/mesos/agent/api/agent-models.ts";
import { ioCounters } from "../../../../../src/scheduler/mesos/agent/io-counters.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import { AgentHarness } from "../agent-harness.ts";

test("the agent's state, containers and metrics responses match the snapshot", async () => {
  const desk = new AgentHarness();
  const resources = parseResources("cpus:4;mem:1000;cpus(db):1;ports:[31000-31005]");
  desk.link();
  desk.launch("runs", "sleep 1000; echo a long command", { labels: { labels: [{ key: "a", value: "b" }] } });
  desk.started("runs");
  desk.launch("begins", "prog", { command: { shell: false, value: "prog", arguments: ["prog", "x"] } });
  desk.launch("ends");
  desk.started("ends");
  desk.kill("ends");
  for (const [name, ending] of [
    ["finished", { exitCode: 0 }],
    ["failed", { exitCode: 1 }],
  ] as const) {
    desk.launch(name);
    desk.started(name);
    desk.ended(name, ending);
  }
  desk.acknowledgeAll("finished");
  const daemon = {
    state: desk.state,
    startedAt: 5_000,
    master: { hostname: "m1", ip: 0, port: 5050, id: "M" },
  } as unknown as AgentDaemon;
  const around = { hostname: "s1", pid: "slave(1)@s1:5051", logDir: "/var/log", flags: { ip: "1.1.1.1" } };
  const attributes = [{ name: "rack", type: "TEXT", text: { value: "r1" } }] as const;
  const answers = {
    state: agentStateModel({ ...around, daemon, resources, attributes }),
    containers: containersModel(daemon, undefined).map((each) => ({ ...each, statistics: undefined })),
    metrics: { ...agentMetrics(daemon, resources), "slave/uptime_secs": 0 },
  };
  await expect(`${JSON.stringify(answers, undefined, 1)}\n`).toMatchFileSnapshot(
    "../../../../golden/mesos/agent.json",
  );
});

test("a completed multi-role framework is shown with all its roles, and its task with its own role", () => {
  const desk = new AgentHarness();
  desk.link();
  const resources = parseResources("cpus:1");
  desk.command({
    type: "LAUNCH",
    framework: {
      id: id("F"),
      name: "f",
      user: "u",
      roles: ["a", "b"],
      capabilities: [{ type: "MULTI_ROLE" }],
    },
    task: {
      name: "t",
      task_id: id("t"),
      agent_id: id("A"),
      resources: resources.toWire({ allocationRole: "b" }),
      command: { value: "x" },
    },
  });
  desk.kill("t");
  desk.acknowledgeAll("t");
  const around = { hostname: "", pid: "", logDir: undefined, flags: {}, resources, attributes: [] };
  expect(agentStateModel({ ...around, daemon: desk as unknown as AgentDaemon })).toMatchObject({
    frameworks: [],
    completed_frameworks: [{ name: "f", roles: ["a", "b"], completed_executors: [{ role: "b" }] }],
  });
});

test.each([
  ["123456789012345", "123456789012345"],
  ["1234567890123456", "123456789012..."],
])("the command %s is shown as %s in the executor's name", (command, shown) => {
  const desk = new AgentHarness();
  desk.link();
  desk.launch("t", command);
  expect(containersModel(desk as unknown as AgentDaemon, undefined)).toMatchObject([
    { executor_name: `Command Executor (Task: t) (Command: sh -c '${shown}')` },
  ]);
});

test("the state shows a framework's and a task's own fields, and each role's total and used resources", () => {
  const desk = new AgentHarness();
  desk.link();
  const framework = {
    id: id("F"),
    name: "f",
    user: "u",
    role: "db",
    hostname: "fh",
    principal: "p",
    checkpoint: true,
    failover_timeout: 9,
  };
  const own = {
    discovery: { visibility: "FRAMEWORK", name: "d" },
    container: { type: "DOCKER", docker: { image: "i" } },
  } as const;
  const command = { shell: false, value: "prog", arguments: ["prog", "a long one"] };
  const resources = parseResources("cpus:1;cpus(db):2").toWire();
  desk.command({
    type: "LAUNCH",
    framework,
    task: { name: "n", task_id: id("t"), agent_id: id("A"), resources, command, ...own },
  });
  const daemon = {
    state: desk.state,
    master: { ip: 0x0403_0201, port: 1, id: "M" },
  } as unknown as AgentDaemon;
  const all = parseResources("cpus:4;cpus(db):5;cpus(web):6");
  const around = { hostname: "", pid: "", logDir: undefined, flags: {}, attributes: [] };
  expect(agentStateModel({ ...around, resources: all, daemon })).toMatchObject({
    master_hostname: "1.2.3.4",
    reserved_resources: { db: { cpus: 5 }, web: { cpus: 6 } },
    reserved_resources_allocated: { db: { cpus: 2 }, web: { cpus: 0 } },
    unreserved_resources_allocated: { cpus: 1 },
    frameworks: [
      {
        ...framework,
        id: "F",
        executors: [
          {
            name: "Command Executor (Task: t) (Command: prog, prog, ...)",
            tasks: [{ id: "t", name: "n", ...own }],
          },
        ],
      },
    ],
  });
});

test("the state and metrics show a task's health, an empty command and failed launches", () => {
  const desk = new AgentHarness();
  desk.link();
  desk.launch("t", "");
  desk.started("t");
  desk.happen({ is: "health", ...desk.container("t"), healthy: false, killAsUnhealthy: false });
  for (const name of ["a", "b"]) {
    desk.launch(name);
    desk.ended(name, { problem: "no", reason: "REASON_CONTAINER_LAUNCH_FAILED" });
  }
  const [daemon, resources] = [desk as unknown as AgentDaemon, parseResources("cpus:4;gpus:5;disk:6")];
  const around = { hostname: "", pid: "", logDir: undefined, flags: {}, resources, attributes: [] };
  const name = "Command Executor (Task: t) (Command: NO EXECUTABLE)";
  expect(agentStateModel({ ...around, daemon })).toMatchObject({
    frameworks: [{ executors: [{ name, tasks: [{ statuses: [{}, { healthy: false }] }] }, {}, {}] }],
  });
  expect(agentMetrics(daemon, resources)).toMatchObject({
    "slave/container_launch_errors": 2,
    "slave/valid_status_updates": 7,
    "slave/gpus_total": 5,
    "slave/disk_total": 6,
  });
});

test("each agent metric reports the value of the matching task count or I/O counter", () => {
  const before = { ...ioCounters };
  onTestFinished(() => void Object.assign(ioCounters, before));
  Object.assign(ioCounters, {
    recoverySeconds: 11,
    sandboxSeconds: 12,
    keptSandboxes: 13,
    removed: 14,
    notRemoved: 15,
    fetched: 16,
    notFetched: 17,
  });
  const desk = new AgentHarness();
  desk.link();
  const steps = {
    staging: (name: string) => desk.lineUp(name),
    starting: (name: string) => [
      desk.launch(name),
      desk.happen({
        is: "process",
        ...desk.container(name),
        process: { pid: 7, startTicks: "", bootId: "" },
      }),
    ],
    running: (name: string) => [desk.launch(name), desk.started(name)],
    killing: (name: string) => [desk.launch(name), desk.started(name), desk.kill(name)],
    finished: (name: string) => [desk.launch(name), desk.ended(name, { exitCode: 0 })],
    failed: (name: string) => [desk.launch(name), desk.ended(name, { exitCode: 1 })],
    killed: (name: string) => [desk.lineUp(name), desk.kill(name)],
  };
  for (const [index, step] of Object.values(steps).entries())
    for (let count = 0; count <= index; count++) step(`${index}.${count}`);
  desk.happen({ is: "unlinked", session: "s1" });
  expect(agentMetrics(desk as unknown as AgentDaemon, parseResources("cpus:40"))).toMatchObject({
    ...Object.fromEntries(Object.keys(steps).map((state, index) => [`slave/tasks_${state}`, index + 1])),
    "slave/registered": 0,
    "slave/executors_registering": 8,
    "slave/executors_running": 2,
    "slave/executors_terminating": 4,
    "slave/executors_terminated": 18,
    "slave/cpus_percent": 0.25,
    "slave/recovery_time_secs": 11,
    "slave/executor_directory_max_allowed_age_secs": 12,
    "gc/path_removals_pending": 13,
    "gc/path_removals_succeeded": 14,
    "gc/path_removals_failed": 15,
    "containerizer/fetcher/task_fetches_succeeded": 16,
    "containerizer/fetcher/task_fetches_failed": 17,
  });
});

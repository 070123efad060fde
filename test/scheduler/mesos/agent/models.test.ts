import { expect, test } from "vitest";
import type { AgentDaemon } from "../../../../src/scheduler/mesos/agent/agent-daemon.ts";
import { agentMetrics } from "../../../../src/scheduler/mesos/agent/agent-metrics.ts";
import { agentStateModel, containersModel } from "../../../../src/scheduler/mesos/agent/agent-models.ts";
import { parseResources } from "../../../../src/scheduler/mesos/protocol/resources.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { Desk } from "./desk.ts";

test("every field of every answer, as tools read them", async () => {
  const desk = new Desk();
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
    "../../../golden/mesos/agent.json",
  );
});

test("a framework of several roles is shown with them after its last task, and that task with its own", () => {
  const desk = new Desk();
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
])("the command %s is shown as %s", (command, shown) => {
  const desk = new Desk();
  desk.link();
  desk.launch("t", command);
  expect(containersModel(desk as unknown as AgentDaemon, undefined)).toMatchObject([
    { executor_name: `Command Executor (Task: t) (Command: sh -c '${shown}')` },
  ]);
});

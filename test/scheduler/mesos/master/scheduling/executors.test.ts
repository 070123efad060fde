import { expect, test } from "vitest";
import { frameworkModel } from "../../../../../src/scheduler/mesos/master/api/models.ts";
import { stateOf } from "../../../../../src/scheduler/mesos/master/api/operator-models.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import type { ExecutorInfo, TaskInfo } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import {
  agentOf,
  commandsTo,
  endTask,
  eventsTo,
  executorIds,
  executorInfo,
  executorTaskOn,
  exitExecutor,
  MasterHarness,
  masterWithOffer,
  masterWithTask,
  offersIn,
  statusesIn,
} from "../master-harness.ts";

const { framework_id, executor_id } = executorIds;
const agent_id = id("M-S0");
const frameworks = [{ id: framework_id, name: "f1", user: "root" }];
const resources = (text: string) => parseResources(text).toWire();
const usedCpus = (stage: MasterHarness): number => agentOf(stage).used.milli("cpus") / 1000;
const launchesOf = (stage: MasterHarness) =>
  commandsTo(stage.tape, "a1").filter((command) => command.type === "LAUNCH");

/** An executor whose only task has finished, and the registration message that reports it. */
function idleExecutor() {
  const { stage, offer } = masterWithOffer();
  stage.accept("f1", [offer], [executorTaskOn(offer, "t1")]);
  const executors = [{ framework_id, info: executorInfo, digest: launchesOf(stage)[0]?.executor_digest }];
  endTask(stage, "t1");
  stage.take();
  return { stage, hello: { id: "M-S0", frameworks, executors } };
}

test("an executor's resources count once, from its first task until it exits", () => {
  const { stage, offer } = masterWithOffer();
  stage.accept("f1", [offer], [executorTaskOn(offer, "t1"), executorTaskOn(offer, "t2", { framework_id })]);
  expect(launchesOf(stage)).toMatchObject([
    { launch_executor: true, task: { executor: { framework_id } } },
    { launch_executor: false },
  ]);
  expect(usedCpus(stage)).toBe(2.5);
  endTask(stage, "t1");
  endTask(stage, "t2");
  expect(usedCpus(stage)).toBe(0.5);
  stage.take();
  exitExecutor(stage);
  exitExecutor(stage);
  expect(usedCpus(stage)).toBe(0);
  expect(eventsTo(stage.take(), "f1")).toEqual([
    { type: "FAILURE", failure: { agent_id, executor_id, status: 256 } },
  ]);
});

test("offers list only the framework's own executors", () => {
  const { stage } = idleExecutor();
  stage.tick();
  const offers = offersIn(stage.take(), "f1");
  expect(offers).toMatchObject([{ executor_ids: [executor_id] }]);
  stage.accept("f1", offers, []);
  stage.framework("f2");
  stage.tick();
  expect(offersIn(stage.take(), "f2").map(({ executor_ids = [] }) => executor_ids)).toEqual([[]]);
});

const port = resources("ports:[31000-31000]");
test.each<[string, Partial<ExecutorInfo>, Partial<TaskInfo>?]>([
  ["both 'command' and 'executor'", {}, { command: { value: "true" } }],
  ["Executor ID '../e' contains invalid characters", { executor_id: id("../e") }],
  ["framework ID other", { framework_id: id("other") }],
  ["type DEFAULT is not supported", { type: "DEFAULT" }],
  ["has no command", { command: undefined }],
  ["has no command", { command: {}, container: { type: "MESOS" } }],
  ["must not be negative", { shutdown_grace_period: { nanoseconds: -1 } }],
  ["uses more resources cpus", { resources: resources("cpus:3.5") }],
  ["uses more resources ports", { resources: port }, { resources: port }],
  ["Executor uses invalid resources", { resources: [{ name: "cpus", type: "SCALAR" }] }],
  [
    "secret has no value",
    { command: { value: "e", environment: { variables: [{ name: "A", secret: {} }] } } },
  ],
])("an invalid executor fails its task and holds nothing: %s", (message, executor, task = {}) => {
  const { stage, offer } = masterWithOffer();
  stage.accept("f1", [offer], [{ ...executorTaskOn(offer, "t1", executor), ...task }]);
  expect(statusesIn(stage.tape, "f1")).toMatchObject([
    { state: "TASK_ERROR", message: expect.stringContaining(message) },
  ]);
  expect([launchesOf(stage), agentOf(stage).executors.size, usedCpus(stage)]).toEqual([[], 0, 0]);
});

test.each([
  [4, 0],
  [5, 1],
])(
  "a task with a restart policy launches only on an agent that can tell docker stop from an exit (protocol version: %d, launches: %d)",
  (version, launches) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    const labels = { labels: [{ key: "provision.own-exit", value: "true" }] };
    stage.accept("f1", [offer], [{ ...task, command: { value: "x" }, labels }]);
    expect(launchesOf(stage)).toHaveLength(launches);
  },
);

test("a task with a custom executor is never launched on an agent of an older release", () => {
  const { stage, offer } = masterWithOffer();
  agentOf(stage).linkVersion = 2;
  stage.accept("f1", [offer], [executorTaskOn(offer, "t1")]);
  expect(statusesIn(stage.tape, "f1")[0]?.message).toContain(
    "older release that does not support custom executors",
  );
  expect(launchesOf(stage)).toEqual([]);
});

test.each([
  [3, 0, /older release that does not support the mode or owner of a secret file/],
  [4, 1, /^$/],
])(
  "a task that sets a secret file's mode is launched only on an agent that supports it (protocol version: %d, launches: %d)",
  (version, launches, message) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const source = { secret: { value: { data: "eA==" } }, secret_file: { mode: 0o400 } };
    const container = { type: "MESOS" as const, volumes: [{ container_path: "key", source }] };
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    stage.accept("f1", [offer], [{ ...task, command: { value: "x" }, container }]);
    expect(statusesIn(stage.tape, "f1")[0]?.message ?? "").toMatch(message);
    expect(launchesOf(stage)).toHaveLength(launches);
  },
);

test.each([
  [5, 0, /older release that does not support a secret inside a command/],
  [6, 1, /^$/],
])(
  "a task with a placeholder is launched only on an agent that substitutes it (protocol version: %d, launches: %d)",
  (version, launches, message) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const variables = [{ name: "{{secret:A}}", secret: { value: { data: "eA==" } } }];
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    stage.accept(
      "f1",
      [offer],
      [{ ...task, command: { value: "x {{secret:A}}", environment: { variables } } }],
    );
    expect(statusesIn(stage.tape, "f1")[0]?.message ?? "").toMatch(message);
    expect(launchesOf(stage)).toHaveLength(launches);
  },
);

test.each([
  [4, 0, /older release that does not support uploaded files/],
  [5, 1, /^$/],
])(
  "a task with a secret archive is launched only on an agent that can unpack it (protocol version: %d, launches: %d)",
  (version, launches, message) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const source = { type: "SECRET_ARCHIVE", unpack: "file" as const, secret: { value: { data: "eA==" } } };
    const container = {
      type: "DOCKER" as const,
      docker: { image: "i" },
      volumes: [{ container_path: "/a", source }],
    };
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    stage.accept("f1", [offer], [{ ...task, command: { value: "x" }, container }]);
    expect(statusesIn(stage.tape, "f1")[0]?.message ?? "").toMatch(message);
    expect(launchesOf(stage)).toHaveLength(launches);
  },
);

test.each([
  [4, [{ key: "provision.oom-order" }], 0],
  [5, [{ key: "provision.oom-order" }], 1],
  [4, [], 1],
])(
  "an older agent can run a task with limits unless it has the provision.oom-order label (protocol version: %d, labels: %j, launches: %d)",
  (version, labels, launches) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    stage.accept(
      "f1",
      [offer],
      [{ ...task, command: { value: "x" }, limits: { mem: 4096 }, labels: { labels } }],
    );
    expect(launchesOf(stage)).toHaveLength(launches);
  },
);

test.each([
  [4, "BRIDGE", /older release that does not support groupNetwork/],
  [5, "HOST", /needs the network BRIDGE/],
  [5, "BRIDGE", /^$/],
] as const)(
  "a task with a group network needs BRIDGE networking and an agent that supports group networks (protocol version: %d, network: %s)",
  (version, network, message) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const docker = { image: "i", network, group_network: { group: "/shop", names: [] } };
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    stage.accept(
      "f1",
      [offer],
      [{ ...task, command: { value: "x" }, container: { type: "DOCKER", docker } }],
    );
    expect(statusesIn(stage.tape, "f1")[0]?.message ?? "").toMatch(message);
  },
);

test.each([
  [5, /older release that does not support Compose's networks/],
  [6, /^$/],
])(
  "a task on Compose networks needs an agent that enforces them (protocol version: %d)",
  (version, message) => {
    const { stage, offer } = masterWithOffer();
    agentOf(stage).linkVersion = version;
    const docker = { image: "i", parameters: [{ key: "label", value: "provision.networks=back" }] };
    const { executor: _, ...task } = executorTaskOn(offer, "t1");
    stage.accept(
      "f1",
      [offer],
      [{ ...task, command: { value: "x" }, container: { type: "DOCKER", docker } }],
    );
    expect(statusesIn(stage.tape, "f1")[0]?.message ?? "").toMatch(message);
  },
);

test("a new leader recovers an executor, and accepts only the same ExecutorInfo for it", () => {
  const stage = new MasterHarness();
  stage.agent("a1", idleExecutor().hello);
  expect(usedCpus(stage)).toBe(0.5);
  stage.framework("f1", { id: framework_id });
  stage.tick();
  const offers = offersIn(stage.take(), "f1");
  const variants = [{}, { data: "eA==" }, { resources: resources("cpus:1") }];
  stage.accept(
    "f1",
    offers,
    variants.map((more, index) => executorTaskOn(offers[0], `t${index}`, more)),
  );
  expect(launchesOf(stage)).toMatchObject([{ launch_executor: false, task: { name: "t0" } }]);
  const rejected = { message: expect.stringContaining("different ExecutorInfo") };
  expect(statusesIn(stage.tape, "f1")).toMatchObject([rejected, rejected]);
});

test("messages pass between a framework and its executor, but not from another framework or agent", () => {
  const { stage } = idleExecutor();
  stage.framework("f2");
  stage.agent("a2");
  stage.take();
  const message = { agent_id, executor_id, data: "eA==" };
  const onLink = { type: "EXECUTOR_MESSAGE", ...executorIds, data: "eA==" } as const;
  stage.call("f1", { type: "MESSAGE", framework_id, message });
  stage.call("f2", { type: "MESSAGE", framework_id: id("M-0001"), message });
  stage.call("f2", { type: "SHUTDOWN", framework_id: id("M-0001"), shutdown: message });
  for (const session of ["a1", "a2"]) stage.happen({ is: "agent-message", session, message: onLink });
  exitExecutor(stage, "a2");
  expect(commandsTo(stage.tape, "a1")).toEqual([onLink]);
  expect(eventsTo(stage.tape, "f1")).toEqual([{ type: "MESSAGE", message }]);
  const counts = { valid: 1, invalid: 1 };
  expect(stage.core.state.tally).toMatchObject({ fromExecutors: counts, toExecutors: counts });
});

test("an oversized message is rejected", () => {
  const { stage } = idleExecutor();
  const message = { agent_id, executor_id, data: "A".repeat(6 * 1024 * 1024) };
  expect(stage.call("f1", { type: "MESSAGE", framework_id, message }).status).toBe(400);
  expect(stage.tape).toEqual([]);
});

test("SHUTDOWN reaches an agent that was disconnected", () => {
  const { stage, hello } = idleExecutor();
  stage.happen({ is: "agent-closed", session: "a1" });
  stage.call("f1", { type: "SHUTDOWN", framework_id, shutdown: { agent_id, executor_id } });
  stage.agent("a1", hello);
  expect(commandsTo(stage.tape, "a1").slice(1)).toEqual([{ type: "SHUTDOWN_EXECUTOR", ...executorIds }]);
  expect(usedCpus(stage)).toBe(0.5);
});

test("SHUTDOWN with a command task's ID kills the task", () => {
  const stage = masterWithTask();
  stage.call("f1", { type: "SHUTDOWN", framework_id, shutdown: { agent_id, executor_id: id("t1") } });
  expect(commandsTo(stage.tape, "a1")).toEqual([{ type: "KILL", framework_id, task_id: id("t1") }]);
});

test("an executor that is missing from an agent's re-registration counts as exited", () => {
  const { stage } = idleExecutor();
  stage.agent("a1", { id: "M-S0" });
  expect(eventsTo(stage.tape, "f1")).toEqual([
    { type: "FAILURE", failure: { agent_id, executor_id, status: -1 } },
  ]);
  expect(usedCpus(stage)).toBe(0);
});

test("teardown reaches an idle executor, which holds its resources until it exits", () => {
  const { stage } = idleExecutor();
  stage.call("f1", { type: "TEARDOWN", framework_id });
  expect(commandsTo(stage.tape, "a1")).toEqual([{ type: "SHUTDOWN_FRAMEWORK", framework_id }]);
  expect(usedCpus(stage)).toBe(0.5);
  exitExecutor(stage);
  expect(usedCpus(stage)).toBe(0);
});

test("a removed agent's executors no longer count against their framework", () => {
  const { stage } = idleExecutor();
  stage.happen({ is: "operator", request: { want: "mark-agent-gone", agentId: "M-S0" } });
  expect([...stage.core.state.frameworks.values()].map(frameworkModel)).toMatchObject([
    { executors: [], used_resources: { cpus: 0 } },
  ]);
});

test("state shows an executor, but neither its command nor any data", () => {
  const { stage, offer } = masterWithOffer();
  const executor = { name: "worker", command: { value: "run hunter22", user: "ann" }, data: "hunter22" };
  stage.accept("f1", [offer], [executorTaskOn(offer, "t1", executor)]);
  stage.update("a1", "M-0000", { taskId: "t1", data: "hunter22" });
  expect(statusesIn(stage.tape, "f1")).toMatchObject([{ data: "hunter22" }]);
  const { state } = stage.core;
  const text = JSON.stringify([stateOf(state), ...[...state.frameworks.values()].map(frameworkModel)]);
  expect(text).not.toContain("hunter22");
  expect(JSON.parse(text)).toMatchObject([
    {
      get_executors: { executors: [{ agent_id, executor_info: { ...executorIds, name: "worker" } }] },
      get_tasks: { tasks: [{ executor_id }] },
    },
    {
      used_resources: { cpus: 1.5 },
      executors: [{ executor_id: "e1", slave_id: "M-S0", resources: { cpus: 0.5 } }],
      tasks: [{ executor_id: "e1", user: "ann" }],
    },
  ]);
});

/** The master's boundary cases: limits, exact timeouts, and who receives which information. */
import { describe, expect, test } from "vitest";
import { refuseMs } from "../../../../src/scheduler/mesos/master/allocation/offers.ts";
import { Shares } from "../../../../src/scheduler/mesos/master/allocation/shares.ts";
import { Timings } from "../../../../src/scheduler/mesos/master/api/duration-metrics.ts";
import { isolateErrors } from "../../../../src/scheduler/mesos/master/isolate-errors.ts";
import { RingBuffer } from "../../../../src/scheduler/mesos/master/ring-buffer.ts";
import type { FrameworkInfo } from "../../../../src/scheduler/mesos/protocol/framework.ts";
import { redactTask } from "../../../../src/scheduler/mesos/protocol/redact-task.ts";
import { parseResources } from "../../../../src/scheduler/mesos/protocol/resources.ts";
import type { TaskState } from "../../../../src/scheduler/mesos/protocol/task.ts";
import {
  agentOf,
  commandsTo,
  eventsTo,
  MasterHarness,
  masterWithOffer,
  masterWithTask,
  offersIn,
  partitionAware,
  statusesIn,
  taskOn,
} from "./master-harness.ts";

const framework_id = { value: "M-0000" };
const multi = (...roles: string[]) => ({ roles, capabilities: [{ type: "MULTI_ROLE" }] });
const rescinded = (stage: MasterHarness, stream: string) =>
  eventsTo(stage.take(), stream).filter(({ type }) => type === "RESCIND").length;

function loseAgents(stage: MasterHarness): void {
  for (let ping = 0; ping < 6; ping += 1) stage.tick(15_000);
}
function reconcileTask(stage: MasterHarness, task: string, agent?: string) {
  stage.take();
  const tasks = [{ task_id: { value: task }, agent_id: agent === undefined ? undefined : { value: agent } }];
  stage.call("f1", { type: "RECONCILE", framework_id, reconcile: { tasks } });
  return statusesIn(stage.take(), "f1");
}

describe("a subscription", () => {
  test.each([
    ["a/b", true],
    ["a".repeat(255), true],
    ["a".repeat(256), false],
    ["a b", false],
    ["-a", false],
    ["a/.b", false],
    ["a/", false],
    ["a*", false],
  ])("a subscription is accepted only with a valid role name (role: %s, accepted: %s)", (role, isTaken) => {
    expect(new MasterHarness().framework("f", { role }).status).toBe(isTaken ? 202 : 400);
  });

  test("is rejected if it takes the cluster past 5,000 roles, unless it has only one role", () => {
    const stage = new MasterHarness();
    const many = (count: number) => multi(...Array.from({ length: count }, (_, index) => `r${index}`));
    const again = { ...many(4_998), id: framework_id };
    const infos: Partial<FrameworkInfo>[] = [many(4_998), many(3), many(2), again, many(2), many(1)];
    const answers = infos.map((info, index) => stage.framework(`f${index}`, info).status);
    expect(answers).toEqual([202, 400, 202, 202, 400, 202]);
    expect(stage.core.state.tally).toMatchObject({ newFrameworks: 3, returnedFrameworks: 1 });
  });

  test("needs one consistent id that is a valid directory name", () => {
    const stage = new MasterHarness();
    expect(stage.framework("f", { id: { value: "a/b" } }).status).toBe(400);
    const subscribe = { framework_info: { user: "u", name: "n", id: { value: "other" } } };
    const call = { type: "SUBSCRIBE", framework_id, subscribe } as const;
    expect(stage.happen({ is: "subscribe", stream: "f", call }).message).toContain("differs");
  });

  test("can suppress roles from the start, and UPDATE_FRAMEWORK replaces that list", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    const framework_info = { user: "u", name: "n", ...multi("a") };
    const subscribe = { framework_info, suppressed_roles: ["a"] };
    stage.happen({ is: "subscribe", stream: "f", call: { type: "SUBSCRIBE", subscribe } });
    stage.tick(1_000);
    expect(offersIn(stage.take(), "f")).toEqual([]);
    const update = (roles: string[], suppressed_roles: string[]) =>
      stage.call("f", {
        type: "UPDATE_FRAMEWORK",
        framework_id,
        update_framework: { framework_info: { ...framework_info, roles }, suppressed_roles },
      }).status;
    expect([update(["-"], []), update(["b", "a"], ["b"])]).toEqual([400, 200]);
    stage.tick(1_000);
    expect(offersIn(stage.take(), "f").map((offer) => offer.allocation_info)).toEqual([{ role: "a" }]);
  });
});

describe("offers", () => {
  test("are declined for at least zero seconds and at most a year", () => {
    expect([undefined, -1, 0.5, 1e12].map((seconds) => refuseMs(seconds))).toEqual([5_000, 0, 500, 31_536e6]);
  });

  test("the remaining resources of a partly used offer are offered again after refuse_seconds", () => {
    const { stage, offer } = masterWithOffer();
    const operations = [{ type: "LAUNCH" as const, launch: { task_infos: [taskOn(offer, "t")] } }];
    const accept = { offer_ids: [offer.id], operations, filters: { refuse_seconds: 9 } };
    stage.call("f1", { type: "ACCEPT", framework_id, accept });
    stage.take();
    stage.tick(8_000);
    expect(offersIn(stage.take(), "f1")).toEqual([]);
    stage.tick(2_000);
    expect(offersIn(stage.take(), "f1")).toHaveLength(1);
  });

  test("a framework can neither decline nor use another framework's offers", () => {
    const { stage, offer } = masterWithOffer();
    stage.framework("f2");
    const other = { value: "M-0001" };
    stage.call("f2", { type: "DECLINE", framework_id: other, decline: { offer_ids: [offer.id] } });
    stage.accept("f2", [{ ...offer, framework_id: other }], [taskOn(offer, "t")]);
    expect(statusesIn(stage.take(), "f2")).toMatchObject([{ reason: "REASON_INVALID_OFFERS" }]);
    expect([...stage.core.state.offers.keys()]).toEqual([offer.id.value]);
  });

  test("are rescinded after 5 s from a framework that never responded, but only if another framework is waiting", () => {
    const { stage } = masterWithOffer();
    stage.framework("f2");
    stage.tick(4_999);
    expect(rescinded(stage, "f1")).toBe(0);
    stage.tick(1);
    expect(rescinded(stage, "f1")).toBe(1);
    const alone = masterWithOffer().stage;
    alone.framework("f2");
    alone.call("f2", { type: "SUPPRESS", framework_id: { value: "M-0001" } });
    alone.tick(6_000);
    expect(rescinded(alone, "f1")).toBe(0);
  });

  test("are rescinded from a responsive framework only after 15 s", () => {
    const { stage, offer } = masterWithOffer();
    const decline = { offer_ids: [offer.id], filters: { refuse_seconds: 0 } };
    stage.call("f1", { type: "DECLINE", framework_id, decline });
    stage.tick();
    stage.framework("f2");
    stage.tick(14_999);
    expect(rescinded(stage, "f1")).toBe(0);
    stage.tick(1);
    expect(rescinded(stage, "f1")).toBe(1);
  });
});

describe("a task", () => {
  test.each<[TaskState, string]>([
    ["TASK_FINISHED", "finished"],
    ["TASK_FAILED", "failed"],
    ["TASK_KILLED", "killed"],
    ["TASK_ERROR", "errors"],
    ["TASK_DROPPED", "dropped"],
    ["TASK_GONE", "gone"],
    ["TASK_GONE_BY_OPERATOR", "goneByOperator"],
    ["TASK_LOST", "lost"],
  ])("a task that ends with %s is counted once as %s, and stays ended", (state, counter) => {
    const stage = masterWithTask();
    for (const said of [state, state, "TASK_RUNNING"] as const)
      stage.update("a1", "M-0000", { taskId: "t1", state: said });
    expect(stage.core.state.tally).toMatchObject({ [counter]: 1, updates: 4, launched: 1 });
    stage.call("f1", { type: "KILL", framework_id, kill: { task_id: { value: "t1" } } });
    expect(commandsTo(stage.take(), "a1")).toEqual([]);
  });

  test("keeps only the last of consecutive statuses with the same state, and at most twenty in all", () => {
    const stage = masterWithTask();
    const statuses = () => [...agentOf(stage).tasks.values()][0]?.statuses ?? [];
    stage.update("a1", "M-0000", { taskId: "t1", healthy: true });
    expect(statuses()).toMatchObject([{ healthy: true }]);
    for (let turn = 0; turn < 25; turn += 1)
      stage.update("a1", "M-0000", {
        taskId: "t1",
        state: turn % 2 ? "TASK_RUNNING" : "TASK_STARTING",
        timestamp: turn,
      });
    expect([statuses().length, statuses()[0]?.timestamp]).toEqual([20, 5]);
  });

  test("is killed with the requested grace period, and a kill of an unknown task gets TASK_GONE", () => {
    const stage = masterWithTask(partitionAware);
    const kill_policy = { grace_period: { nanoseconds: 7 } };
    stage.call("f1", { type: "KILL", framework_id, kill: { task_id: { value: "t1" }, kill_policy } });
    stage.call("f1", {
      type: "KILL",
      framework_id,
      kill: { task_id: { value: "x" }, agent_id: { value: "M-S0" } },
    });
    expect(commandsTo(stage.tape, "a1")).toMatchObject([{ type: "KILL", kill_policy }]);
    expect(statusesIn(stage.tape, "f1")).toMatchObject([
      { state: "TASK_GONE", timestamp: stage.date / 1000 },
    ]);
  });

  test("is reconciled with its container status, but without the message of a non-terminal status", () => {
    const stage = masterWithTask();
    const container_status = { executor_pid: 7 };
    stage.update("a1", "M-0000", { taskId: "t1", container_status, message: "hello" });
    expect(reconcileTask(stage, "t1")).toMatchObject([
      { container_status, message: "Reconciliation: Latest task state" },
    ]);
  });

  test("is reconciled with the labels of its latest status", () => {
    const stage = masterWithTask();
    const labels = { labels: [{ key: "oom_kills", value: "2@1000" }] };
    stage.update("a1", "M-0000", { taskId: "t1", labels });
    expect(reconcileTask(stage, "t1")).toMatchObject([{ labels }]);
  });

  test("the master acknowledges the updates of a removed framework's task itself, and drops the task when it ends", () => {
    const stage = masterWithTask();
    stage.call("f1", { type: "TEARDOWN", framework_id });
    stage.take();
    stage.update("a1", "M-0000", { taskId: "t1", state: "TASK_KILLING" });
    expect(agentOf(stage).tasks.size).toBe(1);
    stage.update("a1", "M-0000", { taskId: "t1", state: "TASK_KILLED" });
    expect(commandsTo(stage.take(), "a1")).toMatchObject([
      { uuid: "u-TASK_KILLING" },
      { uuid: "u-TASK_KILLED" },
    ]);
    expect(agentOf(stage).tasks.size).toBe(0);
  });
});

describe("an unreachable agent", () => {
  test("is reported to frameworks with the time it became unreachable, and unknown tasks on it reconcile as TASK_UNREACHABLE", () => {
    const stage = masterWithTask(partitionAware);
    loseAgents(stage);
    expect(statusesIn(stage.tape, "f1")).toMatchObject([
      { reason: "REASON_AGENT_REMOVED", unreachable_time: { nanoseconds: stage.date * 1e6 } },
    ]);
    expect(eventsTo(stage.tape, "f1")).toContainEqual({
      type: "FAILURE",
      failure: { agent_id: { value: "M-S0" } },
    });
    expect(stage.core.state.tally).toMatchObject({ lostAgents: 1, unreachableAgents: 1 });
    expect(reconcileTask(stage, "x", "M-S0")).toMatchObject([{ state: "TASK_UNREACHABLE" }]);
    stage.call("f1", { type: "RECONCILE", framework_id, reconcile: { tasks: [] } });
    expect(statusesIn(stage.take(), "f1")).toMatchObject([
      { task_id: { value: "t1" }, state: "TASK_UNREACHABLE" },
    ]);
  });

  test("is forgotten, oldest first, when too many agents are unreachable or its retention time has passed", () => {
    const stage = new MasterHarness({ settings: { maxLostAgents: 2, lostAgentMemoryMs: 1_000 } });
    for (const name of ["a1", "a2", "a3"]) stage.agent(name);
    const forgotten = () =>
      stage.take().flatMap((action) => (action.do === "forget" ? [action.agentId] : []));
    loseAgents(stage);
    expect(forgotten()).toEqual(["M-S0"]);
    stage.tick(1_000);
    expect(forgotten()).toEqual([]);
    stage.tick(1_000);
    expect(forgotten()).toEqual(["M-S1"]);
  });
});

test("the smallest weighted share is served first, with ties broken by fewest allocations, then by name", () => {
  const shares = new Shares();
  shares.grow(parseResources("cpus:20;mem:100"));
  shares.shrink(parseResources("cpus:10"));
  shares.charge("rich", parseResources("cpus:1;mem:50;gpus:1"));
  for (const holder of ["often", "often", "seldom"]) shares.charge(holder, parseResources("cpus:2"));
  shares.release("often", parseResources("cpus:2"));
  expect(["rich", "often", "new"].map((holder) => shares.dominant(holder))).toEqual([0.5, 0.2, 0]);
  const sorted = (weight: number) =>
    shares
      .sorted(["rich", "often", "seldom", "b", "a"], String, (each) => (each === "rich" ? weight : 1))
      .join(" ");
  expect([sorted(1), sorted(5)]).toEqual(["a b seldom often rich", "a b rich seldom often"]);
  shares.release("often", parseResources("cpus:2"));
  shares.forgetEmpty(() => false);
  expect(shares.size).toBe(3);
  shares.forgetEmpty(() => true);
  expect(shares.size).toBe(2);
});

test("duration metrics report the latest value and percentiles of the last thousand", () => {
  const timings = new Timings();
  for (let ms = 1_200; ms > 0; ms -= 1) timings.allocations.note(ms);
  const run = "allocator/mesos/allocation_run_ms";
  expect(timings.metrics()).toMatchObject({
    "allocator/mesos/allocation_runs": 1_200,
    [run]: 1,
    [`${run}/count`]: 1_000,
    [`${run}/min`]: 1,
    [`${run}/max`]: 1_000,
    [`${run}/p50`]: 500,
    [`${run}/p90`]: 900,
    [`${run}/p95`]: 950,
    [`${run}/p99`]: 990,
    [`${run}/p999`]: 999,
    [`${run}/p9999`]: 1_000,
    "registrar/state_store_ms/max": 0,
  });
});

test.each([
  [1, 1, ["data", "labels", "name"]],
  [20_000, 1, ["labels", "name"]],
  [1, 20_000, ["name"]],
])(
  "a task with %d characters of data and %d of labels is shown with the fields %j",
  (data, label, wanted) => {
    const labels = { labels: [{ key: "k".repeat(label) }] };
    const info = { name: "n".repeat(300), data: "d".repeat(data), labels };
    const shown = redactTask(info);
    expect(Object.keys(JSON.parse(JSON.stringify(shown))).sort()).toEqual(wanted);
    expect(shown.name).toHaveLength(wanted.length === 3 ? 300 : 255);
    expect(redactTask(info)).toBe(shown);
  },
);

test("a redacted task keeps its Docker parameter names, but not their values or its health check command", () => {
  const docker = { image: "db", parameters: [{ key: "env", value: "PASSWORD=secret" }] };
  const shown = redactTask({
    container: { type: "DOCKER", docker },
    health_check: { type: "COMMAND", command: { value: "ping -psecret" } },
  });
  expect(JSON.stringify(shown)).not.toContain("secret");
  expect(shown.container.docker).toMatchObject({ image: "db", parameters: [{ key: "env" }] });
});

test.each([
  [0, []],
  [1, [4]],
  [2, [3, 4]],
  [3, [2, 3, 4]],
  [5, [1, 2, 3, 4]],
])("a ring buffer of capacity %i keeps %j out of four items", (capacity, kept) => {
  const ring = new RingBuffer<number>(capacity);
  for (const item of [1, 2, 3, 4]) ring.push(item);
  expect([...ring]).toEqual(kept);
});

test("a percentile of few timings is the smallest value with at least that fraction at or below it", () => {
  const timings = new Timings();
  for (const ms of [1, 2, 3]) timings.writes.note(ms);
  timings.waitingWrites = 4;
  expect(timings.metrics()).toMatchObject({
    "registrar/state_store_ms/p50": 2,
    "registrar/state_store_ms/p90": 3,
    "registrar/state_store_ms": 3,
    "registrar/queued_operations": 4,
  });
});

test("an internal error is logged with its stack, and again only when its message changes", () => {
  const { state } = new MasterHarness().core;
  const actions: unknown[] = [];
  for (const message of ["one", "one", "other", "one"])
    isolateErrors({ state, act: (action) => void actions.push(action) }, "work", () => {
      throw new Error(message);
    });
  expect(actions).toEqual(
    ["one", "other", "one"].map((message) => ({
      do: "log",
      text: expect.stringMatching(new RegExp(`^internal error \\(work\\): Error: ${message}\\n +at `)),
    })),
  );
});

test("reconcile requests for agents that have not registered yet are remembered for at most 20,000 agents and 10,000 tasks each", () => {
  const { stage } = masterWithOffer();
  const about = (task: number, agent: number) => ({
    task_id: { value: `t${task}` },
    agent_id: { value: `S${agent}` },
  });
  const tasks = [
    ...Array.from({ length: 10_001 }, (_, at) => about(at, 0)),
    ...Array.from({ length: 20_001 }, (_, at) => about(0, at)),
  ];
  stage.call("f1", { type: "RECONCILE", framework_id, reconcile: { tasks } });
  const early = stage.core.state.frameworks.get("M-0000")?.askedEarly;
  expect([early?.size, early?.get("S0")?.size]).toEqual([20_000, 10_000]);
  stage.agent("late", { id: "S1" });
  expect(early?.has("S1")).toBe(false);
});

test.each([
  ["ACCEPT_INVERSE_OFFERS", []],
  ["DECLINE_INVERSE_OFFERS", []],
  ["ACKNOWLEDGE_OPERATION_STATUS", []],
  ["RECONCILE_OPERATIONS", []],
  ["REQUEST", []],
])("the scheduler call %s is accepted but has no effect (actions: %j)", (type, actions) => {
  const stage = masterWithTask();
  expect([stage.call("f1", { type, framework_id } as never), stage.tape]).toEqual([{ status: 202 }, actions]);
});

test("an operator command for an agent that is being marked gone gets 503", () => {
  const stage = Object.assign(masterWithTask(), { holdWrites: true });
  const answers = (["mark-agent-gone", "deactivate-agent"] as const).map(
    (want) => stage.happen({ is: "operator", request: { want, agentId: "M-S0" } }).status,
  );
  expect([answers, stage.tape.filter((action) => action.do === "persist").length]).toEqual([[200, 503], 1]);
});

test("up to a thousand distinct internal errors are each logged once; beyond that they are logged again", () => {
  const { state } = new MasterHarness().core;
  let lines = 0;
  const fail = (what: string) =>
    isolateErrors({ state, act: () => void lines++ }, what, () => {
      throw "broken";
    });
  for (let index = 0; index < 1_000; index += 1) fail(`agent ${index}`);
  const counts = ["agent 0", "one more", "agent 0"].map((what) => fail(what) ?? lines);
  expect(counts).toEqual([1_000, 1_001, 1_002]);
});

test("an agent must register again if its admission fails after the registry write", () => {
  const stage = Object.assign(new MasterHarness(), { holdWrites: true });
  stage.agent("a1");
  const [write] = stage.take();
  if (write?.do !== "persist") throw new Error("nothing is written");
  stage.core.allocator.agentAdded = () => {
    throw new Error("a defect");
  };
  stage.happen({ is: "persisted", record: write.record, next: write.next });
  expect(stage.take()).toMatchObject([{ do: "log" }, { do: "close-session", session: "a1" }]);
});

test("a removed framework's update without a UUID is not acknowledged", () => {
  const stage = masterWithTask();
  stage.call("f1", { type: "TEARDOWN", framework_id });
  stage.take();
  stage.update("a1", "M-0000", { taskId: "t1", uuid: undefined });
  expect(stage.take()).toEqual([]);
});

test("a removed framework's share is kept while it holds any resource", () => {
  const shares = new Shares();
  shares.charge("a", parseResources("cpus:1;mem:1"));
  shares.release("a", parseResources("cpus:1"));
  shares.forgetEmpty(() => true);
  expect(shares.size).toBe(1);
});

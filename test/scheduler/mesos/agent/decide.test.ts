import { describe, expect, test } from "vitest";
import type { AgentAction } from "../../../../src/scheduler/mesos/agent/events.ts";
import { registrationOf } from "../../../../src/scheduler/mesos/agent/link/registration.ts";
import { readTask, storedTask } from "../../../../src/scheduler/mesos/agent/tasks/checkpoint.ts";
import { imageFromStatusLabels } from "../../../../src/scheduler/mesos/protocol/task-image.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { AgentHarness } from "./agent-harness.ts";

const kinds = (actions: readonly AgentAction[]): string[] => actions.map((action) => action.do);
const sent = (actions: readonly AgentAction[]): string[] =>
  actions.flatMap((action) =>
    action.do === "send" && action.message.type === "UPDATE" ? [action.message.status.state] : [],
  );

const linked = (): AgentHarness => {
  const desk = new AgentHarness();
  desk.link();
  return desk;
};

test("TASK_RUNNING and all later status updates include the task's image, and are checkpointed with it", () => {
  const desk = linked();
  const image = { id: `sha256:${"1".repeat(64)}`, digest: `sha256:${"2".repeat(64)}` };
  desk.launch("t1");
  desk.happen({ is: "started", ...desk.container("t1"), containerStatus: {}, image });
  desk.happen({ is: "oom", ...desk.container("t1"), count: 1 });
  desk.kill("t1");
  const stored = [...desk.state.tasks.values()].map((task) => JSON.stringify(storedTask(task)));
  expect(readTask(JSON.parse(stored[0] ?? "")).statuses.map(imageFromStatusLabels)).toEqual([
    undefined,
    image,
    image,
  ]);
});

describe("a task launch", () => {
  test("is checkpointed before the task starts", () => {
    const desk = linked();
    expect(kinds(desk.lineUp("t1"))).toEqual(["keep-framework", "line-up"]);
    expect(kinds(desk.turn("t1"))).toEqual(["keep-task", "send", "start", "log"]);
    // The framework is not checkpointed again: thousands of tasks may follow, and each write takes time.
    expect(kinds(desk.lineUp("t2"))).toEqual(["line-up"]);
  });

  test("a task that is killed while queued never starts", () => {
    const desk = linked();
    desk.lineUp("t1");
    expect(sent(desk.kill("t1"))).toEqual(["TASK_KILLED"]);
    expect(desk.turn("t1")).toEqual([]);
    desk.acknowledgeAll("t1");
    expect(desk.state.tasks.size).toBe(0);
  });

  test("can reuse a task ID only after the final update is acknowledged", () => {
    const desk = linked();
    desk.launch("t1");
    expect(kinds(desk.launch("t1"))).toEqual(["log"]);
    desk.ended("t1", { exitCode: 0 });
    expect(kinds(desk.launch("t1"))).toEqual(["log"]);
    desk.acknowledgeAll("t1");
    expect(kinds(desk.launch("t1"))).toContain("start");
  });

  test("a task's megabytes of labels are left out of the agent's registration message", () => {
    const desk = linked();
    const labels = { labels: [{ key: "x", value: "y".repeat(1_000_000) }] };
    desk.launch("t1", "x", { labels });
    const info = { hostname: "h", ip: "i", port: 1, resources: [], attributes: [], version: "1" };
    const hello = registrationOf(desk.state, info, "boot", 1);
    expect(JSON.stringify(hello).length).toBeLessThan(10_000);
    expect(desk.state.tasks.get("F\0t1")?.info.labels).toEqual(labels);
  });

  test("a completed task's megabyte-long command is left out of the task history", () => {
    const desk = linked();
    desk.launch("t1", "x".repeat(1_000_000));
    desk.ended("t1", { exitCode: 0 });
    desk.acknowledgeAll("t1");
    expect(desk.state.completed.get("F\0t1")?.info).toMatchObject({ name: "t1", command: undefined });
  });

  test("the task history keeps only the last few completed tasks", () => {
    const desk = linked();
    for (const taskId of ["t1", "t2", "t3", "t4"]) {
      desk.launch(taskId);
      desk.ended(taskId, { exitCode: 0 });
      desk.acknowledgeAll(taskId);
    }
    expect([...desk.state.completed.keys()]).toEqual(["F\0t2", "F\0t3", "F\0t4"]);
  });

  test("a launch command from an earlier session with the master is ignored", () => {
    const desk = linked();
    desk.happen({ is: "linked", session: "s2" });
    const task = { name: "t", task_id: id("t"), agent_id: id("A"), resources: [] };
    expect(
      desk.happen({
        is: "command",
        session: "s1",
        command: { type: "LAUNCH", framework: { user: "", name: "" }, task },
      }),
    ).toEqual([]);
  });
});

test("the id that an agent is assigned is checkpointed once", () => {
  const desk = new AgentHarness();
  expect(desk.link()).toEqual([{ do: "keep-agent-id", agentId: "A" }]);
  expect(desk.link("s2")).toEqual([]);
});

describe("status updates", () => {
  test("are acknowledged only by their own UUID, and the remaining ones are checkpointed", () => {
    const desk = linked();
    desk.launch("t1");
    desk.started("t1");
    const acknowledge = (uuid = "") =>
      desk.command({ type: "ACKNOWLEDGE", framework_id: id("F"), task_id: id("t1"), uuid });
    expect(acknowledge("another")).toEqual([]);
    const [first] = desk.state.tasks.get("F\0t1")?.unacknowledged ?? [];
    expect(kinds(acknowledge(first?.uuid))).toEqual(["keep-task", "send"]);
  });

  test("are sent one at a time, in order, with the task's latest state", () => {
    const desk = linked();
    desk.launch("t1");
    expect(sent(desk.started("t1"))).toEqual([]);
    desk.ended("t1", { exitCode: 0 });
    desk.tape = [];
    desk.acknowledgeAll("t1");
    expect(sent(desk.tape)).toEqual(["TASK_RUNNING", "TASK_FINISHED"]);
    expect(desk.tape.find((action) => action.do === "send")).toMatchObject({
      message: { latest_state: "TASK_FINISHED" },
    });
  });

  test("updates from a flapping health check do not pile up while unacknowledged, and the newest is sent", () => {
    const desk = linked();
    desk.launch("t1");
    desk.started("t1");
    for (let turn = 0; turn < 1_001; turn++)
      desk.happen({ is: "health", ...desk.container("t1"), healthy: turn % 2 === 1, killAsUnhealthy: false });
    expect(desk.state.tasks.get("F\0t1")?.unacknowledged).toHaveLength(2);
    desk.ended("t1", { exitCode: 0 });
    desk.tape = [];
    desk.acknowledgeAll("t1");
    expect(desk.tape.flatMap((action) => (action.do === "send" ? [action.message] : []))).toMatchObject([
      { status: { state: "TASK_RUNNING", healthy: false } },
      { status: { state: "TASK_FINISHED" } },
    ]);
  });

  test("are not replaced by newer ones once they have been sent, because the acknowledgement refers to them", () => {
    const desk = linked();
    desk.launch("t1");
    desk.started("t1");
    desk.acknowledgeAll("t1");
    const tellHealth = (healthy: boolean) => {
      desk.happen({ is: "health", ...desk.container("t1"), healthy, killAsUnhealthy: false });
      return desk.state.tasks.get("F\0t1")?.unacknowledged ?? [];
    };
    const [sentFirst] = tellHealth(true);
    expect(tellHealth(false)).toEqual([sentFirst, expect.objectContaining({ healthy: false })]);
  });

  test("are repeated after 10 s, then at doubled intervals up to 10 minutes", () => {
    const desk = linked();
    desk.launch("t1");
    const times: number[] = [];
    for (let second = 1; second <= 3000; second++) {
      desk.monotonic += 1000;
      if (sent(desk.happen({ is: "tick" })).length > 0) times.push(second);
    }
    expect(times).toEqual([10, 30, 70, 150, 310, 630, 1230, 1830, 2430]);
  });

  test("are resent to a new master at once", () => {
    const desk = linked();
    desk.launch("t1");
    desk.happen({ is: "unlinked", session: "s1" });
    desk.monotonic += 100_000;
    expect(sent(desk.happen({ is: "tick" }))).toEqual([]);
    expect(sent(desk.link("s2"))).toEqual(["TASK_STARTING"]);
  });

  test("once all are acknowledged, the task's checkpoint is removed, as is the framework's if it has no other task", () => {
    const desk = linked();
    desk.launch("t1");
    desk.ended("t1", { exitCode: 1 });
    desk.tape = [];
    desk.acknowledgeAll("t1");
    expect(kinds(desk.tape).filter((kind) => kind.startsWith("forget"))).toEqual([
      "forget-task",
      "forget-framework",
    ]);
  });
});

test.each([
  [{ exitCode: 0 }, "TASK_FINISHED", "Command exited with status 0"],
  [{ exitCode: 2 }, "TASK_FAILED", "Command exited with status 2"],
  [{ signal: "Killed" }, "TASK_FAILED", "Command terminated with signal Killed"],
  [{ signal: "Killed", guess: "memory?" }, "TASK_FAILED", "Command terminated with signal Killed (memory?)"],
  [{ problem: "no image", reason: "R" }, "TASK_FAILED", "no image"],
])("a task that ends with %j becomes %s", (ending, state, message) => {
  const desk = linked();
  desk.launch("t1");
  desk.started("t1");
  desk.ended("t1", ending);
  expect(desk.state.tasks.get("F\0t1")?.statuses.at(-1)).toMatchObject({ state, message });
});

describe("a kill", () => {
  test("stops the task gracefully, and forcibly after the grace period", () => {
    const desk = linked();
    desk.launch("t1");
    desk.started("t1");
    expect(desk.kill("t1", 5000)).toContainEqual(
      expect.objectContaining({ do: "stop", hard: false, graceMs: 5000 }),
    );
    desk.monotonic += 4999;
    expect(kinds(desk.happen({ is: "tick" }))).not.toContain("stop");
    desk.monotonic += 1;
    expect(desk.happen({ is: "tick" })).toContainEqual(expect.objectContaining({ do: "stop", hard: true }));
    desk.ended("t1", { signal: "Killed" });
    expect(desk.state.tasks.get("F\0t1")?.statuses.map(({ state }) => state)).toEqual([
      "TASK_STARTING",
      "TASK_RUNNING",
      "TASK_KILLING",
      "TASK_KILLED",
    ]);
  });

  test("a kill that is interrupted by an agent restart still gives the task its grace period", () => {
    const desk = linked();
    desk.launch("t1", "x", { kill_policy: { grace_period: { nanoseconds: 60e9 } } });
    desk.started("t1");
    desk.kill("t1");
    const { tasks } = desk.state;
    for (const [key, task] of tasks) tasks.set(key, readTask(JSON.parse(JSON.stringify(storedTask(task)))));
    expect(kinds([...desk.happen({ is: "tick" }), ...desk.kill("t1")])).not.toContain("stop");
    desk.monotonic += 60_000;
    expect(desk.happen({ is: "tick" })).toContainEqual(expect.objectContaining({ do: "stop", hard: true }));
  });

  test("killing a task that is not running yet sends no TASK_KILLING update", () => {
    const desk = linked();
    desk.launch("t1");
    expect(kinds(desk.kill("t1"))).toEqual(["keep-task", "stop"]);
  });

  test("shutting down a framework stops only that framework's tasks", () => {
    const desk = linked();
    desk.launch("t1");
    const end = (name: string) => desk.command({ type: "SHUTDOWN_FRAMEWORK", framework_id: id(name) });
    expect([kinds(end("G")), kinds(end("F"))]).toEqual([[], ["keep-task", "stop"]]);
  });

  test("a repeated kill can shorten the grace period without sending a second signal, even across an agent restart", () => {
    const desk = linked();
    desk.launch("t1");
    desk.started("t1");
    desk.kill("t1", 5000);
    expect(kinds(desk.kill("t1", 5000))).toEqual([]);
    expect(kinds(desk.kill("t1", 1000))).toEqual(["keep-task"]);
    const { tasks } = desk.state;
    for (const [key, task] of tasks) tasks.set(key, readTask(JSON.parse(JSON.stringify(storedTask(task)))));
    desk.happen({ is: "tick" });
    desk.monotonic += 1000;
    expect(desk.happen({ is: "tick" })).toContainEqual(expect.objectContaining({ do: "stop", hard: true }));
  });
});

test("an agent that the master shuts down kills all its tasks and registers as a new agent", () => {
  const desk = linked();
  desk.launch("t1");
  desk.started("t1");
  expect(kinds(desk.command({ type: "SHUTDOWN", message: "gone" }))).toContain("stop");
  expect(desk.state.agentId).toBe("A");
  desk.ended("t1", { signal: "Terminated" });
  expect(kinds(desk.happen({ is: "tick" }))).toEqual(["keep-agent-id", "relink"]);
  const info = { hostname: "h", ip: "1", port: 1, resources: [], attributes: [], version: "1" };
  expect(registrationOf(desk.state, info, "b", 1)).toEqual({
    boot: "b",
    attempt: 1,
    info,
    takes_messages: true,
    link_version: 6,
    executors: [],
    reserved: [],
    tasks: [],
    frameworks: [],
  });
});

test("the registration lists every running task, without its command, which may hold secrets", () => {
  const desk = linked();
  desk.launch("t1");
  desk.started("t1");
  const info = { hostname: "h", ip: "1", port: 1, resources: [], attributes: [], version: "1" };
  const hello = registrationOf(desk.state, info, "b", 2);
  expect(hello).toMatchObject({
    agent_id: id("A"),
    tasks: [{ framework_id: id("F"), state: "TASK_RUNNING" }],
    frameworks: [{ name: "f" }],
  });
  expect(hello.tasks[0]?.info).not.toHaveProperty("command");
});

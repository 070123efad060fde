import { describe, expect, test } from "vitest";
import type { AgentAction } from "../../../../../src/scheduler/mesos/agent/events.ts";
import { validateExecutorCall } from "../../../../../src/scheduler/mesos/agent/executors/calls.ts";
import { dockerUpdateOptions } from "../../../../../src/scheduler/mesos/agent/executors/resize-docker.ts";
import { registrationOf } from "../../../../../src/scheduler/mesos/agent/link/registration.ts";
import { agentRegistrationSchema } from "../../../../../src/scheduler/mesos/protocol/agent-link.ts";
import { executorCallSchema } from "../../../../../src/scheduler/mesos/protocol/executor-api.ts";
import type { TaskStatus } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { id, parseWire } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import { caller, ExecutorHarness, secretCommand, statusOf } from "./executor-harness.ts";

const info = { hostname: "h", ip: "i", port: 1, resources: [], attributes: [], version: "1" };

type Actions = readonly AgentAction[];
const events = (actions: Actions) => actions.flatMap((one) => (one.do === "send-event" ? [one.event] : []));
const types = (actions: Actions) => events(actions).map(({ type }) => type);
const sent = (actions: Actions) => actions.flatMap((one) => (one.do === "send" ? [one.message] : []));
const only = (kind: AgentAction["do"], actions: Actions) => actions.filter((one) => one.do === kind);

describe("launching on an executor", () => {
  test("tasks wait until their executor has subscribed, and share its container", () => {
    const { tape } = ExecutorHarness.with("a", "e");
    expect(types(tape)).toEqual(["SUBSCRIBED", "LAUNCH", "LAUNCH"]);
    expect(only("start", tape)).toHaveLength(1);
  });

  test("a later task waits for the memory limit to grow, and the limit does not shrink when it ends", () => {
    const desk = ExecutorHarness.with("a");
    expect(desk.assign("b")).toMatchObject([{ do: "keep-task" }, { do: "resize", memMb: 300 }]);
    expect(types(desk.happen({ is: "resized", ...desk.about, memMb: 300 }))).toEqual(["LAUNCH"]);
    expect(only("resize", desk.update(statusOf("b", "TASK_FINISHED")))).toMatchObject([{ memMb: 300 }]);
    expect(types(desk.assign("c"))).toEqual(["LAUNCH"]);
  });

  test("adds a task's limits to the container's limits, and lets Docker parameters take precedence", () => {
    const desk = new ExecutorHarness();
    desk.info.container = {
      type: "DOCKER",
      docker: { image: "i", parameters: [{ key: "memory-swap", value: "-1" }] },
    };
    desk.assign("a", { limits: { mem: 924, cpus: 3 } });
    desk.start();
    const { executor } = desk;
    expect(executor && dockerUpdateOptions(executor, executor.run.memLimitMb, false)).toEqual([
      "--cpu-shares=2048",
      `--memory=${2 ** 30}`,
      "--cpu-quota=400000",
    ]);
  });

  test("a failed resize drops only the waiting task", () => {
    const desk = ExecutorHarness.with("a");
    desk.assign("b");
    desk.happen({ is: "resized", ...desk.about, memMb: 300, problem: "no" });
    expect(desk.last("b")).toMatchObject({ state: "TASK_DROPPED", reason: "REASON_CONTAINER_UPDATE_FAILED" });
    expect(desk.last("a")).toBeUndefined();
  });

  test("never starts an executor whose resources the master has not accounted for", () => {
    const desk = new ExecutorHarness();
    desk.capabilities = [];
    desk.assign("a", {}, false);
    expect(desk.executor).toBeUndefined();
    expect(desk.last("a")).toMatchObject({ state: "TASK_LOST", executor_id: id("e") });
  });

  test("a task ID can be used again after its terminal update is acknowledged", () => {
    const desk = ExecutorHarness.with("a");
    desk.update(statusOf("a", "TASK_FAILED"));
    desk.acknowledgeAll("a");
    expect(types(desk.assign("a"))).toEqual(["LAUNCH"]);
  });

  test("a launch that the agent ignores is answered with EXECUTOR_EXITED, which frees the executor's resources", () => {
    const desk = ExecutorHarness.with("a");
    desk.exit();
    expect(sent(desk.assign("a"))).toEqual([{ type: "EXECUTOR_EXITED", ...caller, status: -1 }]);
  });

  test("the registration message lists an idle executor and its framework, without the command", () => {
    const desk = ExecutorHarness.with("a");
    desk.update(statusOf("a", "TASK_FINISHED"));
    desk.acknowledgeAll("a");
    const hello = parseWire(agentRegistrationSchema, registrationOf(desk.state, info, "boot", 1));
    expect(hello).toMatchObject({
      tasks: [],
      frameworks: [{ name: "f" }],
      executors: [{ digest: "digest" }],
    });
    expect(hello.executors?.[0]?.info).toEqual({ ...caller, resources: desk.info.resources, command: {} });
  });
});

describe("an executor's status updates", () => {
  const rejection = (desk: ExecutorHarness, status: TaskStatus) =>
    validateExecutorCall(desk.state, { ...caller, type: "UPDATE", update: { status } })?.status;

  test("reach the scheduler in order, once each, and stop at the terminal one", () => {
    const desk = ExecutorHarness.with("a");
    const progress = ["1", "2", "3"].map((step) => statusOf("a", "TASK_RUNNING", btoa(step)));
    const last = statusOf("a", "TASK_FINISHED", btoa("done"));
    for (const status of [...progress, ...progress, last, statusOf("a", "TASK_FAILED")])
      expect(types(desk.update(status))).toEqual(["ACKNOWLEDGED"]);
    desk.acknowledgeAll("a");
    expect(sent(desk.tape)).toMatchObject([...progress, last].map((status) => ({ status })));
  });

  test("never change a task of another container", () => {
    const desk = ExecutorHarness.with("a");
    desk.launch("command");
    const status = statusOf("command", "TASK_FAILED");
    expect(rejection(desk, status)).toBe(400);
    desk.subscribe({ updates: [status] });
    expect(desk.last("command")?.state).toBe("TASK_STARTING");
  });

  test("are rejected unless the executor is running and has subscribed", () => {
    const desk = ExecutorHarness.with("a");
    desk.restart();
    expect(rejection(desk, statusOf("a", "TASK_RUNNING"))).toBe(403);
    desk.exit();
    expect(rejection(desk, statusOf("a", "TASK_RUNNING"))).toBe(400);
  });

  test("are rejected once too many are unacknowledged, except for a terminal update", () => {
    const desk = ExecutorHarness.with("a");
    for (let count = 0; count < 30; count++) desk.update(statusOf("a", "TASK_RUNNING", "x".repeat(40_000)));
    expect(rejection(desk, statusOf("a", "TASK_RUNNING"))).toBe(503);
    expect(rejection(desk, statusOf("a", "TASK_FINISHED"))).toBeUndefined();
  });

  test.each([
    ["'update.status.uuid'", { uuid: undefined }],
    ["expected 16 bytes", { uuid: "AAAA" }],
    ["cannot report this state", { state: "TASK_STAGING" }],
    ["'update.status.source'", { source: "SOURCE_MASTER" }],
    ["expected base64", { data: "plain text" }],
    ["exceed 46 KiB", { data: "x".repeat(48_000) }],
  ])("an invalid update is rejected with an error that contains: %s", (message, fields) => {
    const update = { status: { ...statusOf("a", "TASK_RUNNING"), ...fields } };
    expect(() => parseWire(executorCallSchema, { ...caller, type: "UPDATE", update })).toThrow(message);
  });
});

describe("kill and shutdown", () => {
  test("a kill is forwarded to the executor, again after an agent restart, and never stops the container", () => {
    const desk = ExecutorHarness.with("a");
    const kill = {
      type: "KILL",
      kill: { task_id: id("a"), kill_policy: { grace_period: { nanoseconds: 5e6 } } },
    };
    expect(events(desk.kill("a", 5))).toEqual([kill]);
    desk.restart();
    expect(events(desk.subscribe({ tasks: ["a"] }))).toContainEqual(kill);
    expect(only("stop", desk.wait(60_000))).toEqual([]);
  });

  test("killing the only queued task also stops an executor that has not started", () => {
    const desk = new ExecutorHarness();
    desk.assign("a");
    expect(sent(desk.kill("a"))).toMatchObject([
      { status: { reason: "REASON_TASK_KILLED_DURING_LAUNCH" } },
      { type: "EXECUTOR_EXITED" },
    ]);
  });

  test.each([
    [undefined, 3_000],
    [{ nanoseconds: 1e9 }, 1_000],
  ])(
    "an executor's container is killed when its shutdown grace period ends (max_grace_period: %j, killed after %i ms)",
    (max_grace_period, ms) => {
      const desk = ExecutorHarness.with("a");
      expect(types(desk.command({ type: "SHUTDOWN_EXECUTOR", ...caller, max_grace_period }))).toEqual([
        "SHUTDOWN",
      ]);
      desk.assign("late");
      expect(desk.last("late")?.state).toBe("TASK_DROPPED");
      expect(only("stop", desk.wait(ms - 1))).toEqual([]);
      expect(only("stop", desk.wait(1))).toMatchObject([{ hard: true }]);
      expect(only("stop", desk.wait(5_000))).toMatchObject([{ hard: true }]);
      expect(sent(desk.exit())).toMatchObject([{ status: 9 }, { status: { state: "TASK_GONE" } }]);
    },
  );

  test("an agent that was removed keeps its ID until its executors have exited", () => {
    const desk = ExecutorHarness.with("a");
    desk.command({ type: "SHUTDOWN", message: "gone" });
    desk.update(statusOf("a", "TASK_KILLED"));
    expect(only("relink", desk.wait(1))).toEqual([]);
    desk.exit();
    expect(only("relink", desk.wait(1))).toHaveLength(1);
    expect(desk.state.frameworks.size).toBe(0);
  });

  test("when an executor exits, its running task fails, a task being killed becomes TASK_KILLED, and a queued one TASK_DROPPED", () => {
    const desk = ExecutorHarness.with("running", "killed");
    desk.kill("killed");
    desk.assign("queued");
    desk.exit({ problem: "Memory limit exceeded", reason: "REASON_CONTAINER_LIMITATION_MEMORY" });
    expect(["running", "killed", "queued"].map((name) => desk.last(name))).toMatchObject([
      { state: "TASK_FAILED", reason: "REASON_CONTAINER_LIMITATION_MEMORY", source: "SOURCE_AGENT" },
      { state: "TASK_KILLED" },
      { state: "TASK_DROPPED" },
    ]);
  });

  test("an agent that is stopping all containers shuts down its executors and starts no new task", () => {
    const desk = ExecutorHarness.with("a");
    expect(types(desk.happen({ is: "stop-all" }))).toEqual(["SHUTDOWN"]);
    expect(only("start", desk.launch("replacement"))).toEqual([]);
  });

  test("eviction fails the tasks with the disk as the reason", () => {
    const desk = ExecutorHarness.with("a");
    desk.happen({ is: "evict", ...desk.about, why: "full" });
    desk.exit({ exitCode: 0 });
    expect(desk.last("a")).toMatchObject({
      state: "TASK_FAILED",
      reason: "REASON_CONTAINER_LIMITATION_DISK",
    });
  });

  test("a master of an older version gets status updates but no EXECUTOR_EXITED message", () => {
    const desk = ExecutorHarness.with("a");
    desk.state.masterLinkVersion = undefined;
    expect(sent(desk.exit())).toMatchObject([{ type: "UPDATE" }]);
  });
});

describe("reconnection", () => {
  test("an executor's exit during agent registration is reported to the master once", () => {
    const desk = ExecutorHarness.with("a");
    desk.update(statusOf("a", "TASK_FINISHED"));
    desk.acknowledgeAll("a");
    desk.happen({ is: "unlinked", session: "s1" });
    const hello = registrationOf(desk.state, info, "boot", 1);
    desk.exit({ exitCode: 1 });
    expect(registrationOf(desk.state, info, "boot", 1)).toEqual(hello);
    expect(sent(desk.link("s2"))).toEqual([{ type: "EXECUTOR_EXITED", ...caller, status: 256 }]);
    expect(registrationOf(desk.state, info, "boot", 2)).toMatchObject({ executors: [], frameworks: [] });
  });

  test("after an agent restart, tasks that the executor received are kept, a lost task is dropped, and none is launched twice", () => {
    const desk = ExecutorHarness.with("updated", "received", "lost");
    const updates = [statusOf("updated", "TASK_RUNNING")];
    desk.restart();
    expect(types(desk.subscribe({ tasks: ["received"], updates }))).toEqual(["SUBSCRIBED", "ACKNOWLEDGED"]);
    expect(["updated", "received", "lost"].map((name) => desk.last(name)?.state)).toEqual([
      "TASK_RUNNING",
      undefined,
      "TASK_DROPPED",
    ]);
    desk.acknowledgeAll("updated");
    desk.restart();
    expect(sent(desk.subscribe({ tasks: ["received"], updates }))).toEqual([]);
  });

  test("a queued task survives an agent restart unless it has secrets", () => {
    const desk = new ExecutorHarness();
    desk.assign("plain");
    desk.assign("secret", { health_check: { command: secretCommand } });
    desk.start();
    desk.restart();
    expect(events(desk.subscribe()).slice(1)).toMatchObject([{ launch: { task: { name: "plain" } } }]);
    expect(desk.last("secret")?.state).toBe("TASK_DROPPED");
  });

  test("an executor shutdown continues after an agent restart", () => {
    const desk = ExecutorHarness.with("a");
    desk.command({ type: "SHUTDOWN_FRAMEWORK", framework_id: id("F") });
    desk.restart();
    expect(types(desk.subscribe())).toEqual(["SUBSCRIBED", "SHUTDOWN"]);
    expect(only("stop", desk.wait(3_000))).toHaveLength(1);
  });

  test("tasks end if their executor's checkpoint is lost", () => {
    const desk = ExecutorHarness.with("a");
    desk.state.executors.clear();
    desk.restart();
    expect(desk.last("a")?.state).toBe("TASK_GONE");
  });

  test("a new executor stream replaces the old one, and only losing the new stream starts the re-registration timeout", () => {
    const desk = ExecutorHarness.with("a");
    expect(desk.subscribe({ stream: "y", tasks: ["a"] })).toContainEqual({ do: "end-stream", stream: "x" });
    desk.happen({ is: "executor-disconnected", stream: "x" });
    expect(desk.wait(60_000)).toEqual([{ do: "send-event", stream: "y", event: { type: "HEARTBEAT" } }]);
    desk.happen({ is: "executor-disconnected", stream: "y" });
    expect(desk.wait(29_999)).toEqual([]);
    expect(only("stop", desk.wait(1))).toHaveLength(1);
    desk.exit();
    expect(desk.last("a")?.reason).toBe("REASON_EXECUTOR_REREGISTRATION_TIMEOUT");
  });
});

/** The agent's decisions on image pulls, a full disk, health check changes and task exits. */

import { beforeEach, expect, test } from "vitest";
import { decide } from "../../../../src/scheduler/mesos/agent/decide.ts";
import { registrationOf } from "../../../../src/scheduler/mesos/agent/link/registration.ts";
import { encodeCheckChange, healthCheckIdOf } from "../../../../src/scheduler/mesos/protocol/check-change.ts";
import { pullMessages } from "../../../../src/scheduler/mesos/protocol/task.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { AgentHarness } from "./agent-harness.ts";

let desk: AgentHarness;
beforeEach(() => {
  desk = new AgentHarness();
  desk.link();
  desk.launch("t");
  desk.acknowledgeAll("t");
});

const lastUpdate = () => desk.state.tasks.get(desk.container("t").key)?.unacknowledged.at(-1);
const evict = () => desk.happen({ is: "evict", ...desk.container("t"), why: "too large" });
const message = (data: string) =>
  desk.command({ type: "MESSAGE", framework_id: id("F"), task_id: id("t"), data });
const change = { mark: "second", isTrusted: true };

test.each([
  [true, pullMessages.begun],
  [false, pullMessages.done],
])(
  "the start and the end of an image pull are reported as TASK_STARTING (pull in progress: %s, message: %s)",
  (isUnderWay, message) => {
    desk.happen({ is: "pull", ...desk.container("t"), isUnderWay });
    expect(lastUpdate()).toMatchObject({ state: "TASK_STARTING", message });
  },
);

test("a task evicted for its disk usage gets its grace period unless the disk fills up, and fails with a disk limit reason", () => {
  desk.started("t");
  expect(evict().at(-1)).toMatchObject({ do: "stop", hard: false, graceMs: 3_000 });
  expect(evict()).toEqual([]);
  expect(desk.happen({ is: "out-of-space", ...desk.container("t") })).toMatchObject([
    { do: "stop", hard: true },
  ]);
  desk.ended("t", { signal: "Killed" });
  expect(lastUpdate()).toMatchObject({
    state: "TASK_FAILED",
    message: "too large",
    reason: "REASON_CONTAINER_LIMITATION_DISK",
  });
});

test("an evicted task that exits with 0 is still reported as failed", () => {
  desk.started("t");
  evict();
  desk.ended("t", { exitCode: 0 });
  expect(lastUpdate()?.state).toBe("TASK_FAILED");
});

test("a changed health check drops the previous result, and later status updates identify the new check", () => {
  desk.started("t");
  desk.happen({ is: "health", ...desk.container("t"), healthy: true, killAsUnhealthy: false });
  desk.acknowledgeAll("t");
  expect(message(encodeCheckChange(change)).at(-1)).toMatchObject({
    do: "check-anew",
    task: { checkChange: change },
  });
  const update = lastUpdate();
  expect(update && [update.state, update.healthy, healthCheckIdOf(update)]).toEqual([
    "TASK_RUNNING",
    undefined,
    "second",
  ]);
});

test("a health check change is ignored before the task runs, while it is being killed, or if it is invalid", () => {
  expect(message(encodeCheckChange(change))).toEqual([]);
  desk.started("t");
  expect(message(btoa("{}"))).toMatchObject([{ do: "log" }]);
  desk.kill("t");
  expect(message(encodeCheckChange(change))).toEqual([]);
});

test("an agent told to shut down does not wait for acknowledgements of ended tasks", () => {
  desk.ended("t", { exitCode: 0 });
  expect(desk.command({ type: "SHUTDOWN", message: "gone" }).map((action) => action.do)).toEqual([
    "log",
    "forget-task",
    "forget-framework",
    "keep-agent-id",
    "relink",
  ]);
});

test("events for an ended task cause no actions", () => {
  desk.ended("t", { exitCode: 0 });
  expect([desk.started("t"), desk.ended("t", { exitCode: 1 }), evict(), desk.kill("t")]).toEqual([
    [],
    [],
    [],
    [],
  ]);
});

test("a repeated start event changes nothing, whether the task is running or being killed", () => {
  desk.started("t");
  expect(desk.started("t")).toEqual([]);
  desk.kill("t");
  expect(desk.started("t")).toEqual([]);
});

test("a failed health check is reported with its cause, and a task killed for it stays marked unhealthy", () => {
  desk.started("t");
  const verdict = { is: "health", ...desk.container("t"), healthy: false } as const;
  desk.happen({ ...verdict, killAsUnhealthy: false, cause: "answered 500" });
  const statuses = desk.state.tasks.get(desk.container("t").key)?.statuses;
  expect(statuses).toMatchObject([
    { state: "TASK_STARTING" },
    { state: "TASK_RUNNING", healthy: false, message: "answered 500" },
  ]);
  desk.happen({ ...verdict, killAsUnhealthy: true });
  desk.ended("t", { signal: "Terminated" });
  expect(lastUpdate()).toMatchObject({ state: "TASK_KILLED", healthy: false });
});

test.each([
  [{ exitCode: 0 }, undefined, 0],
  [{ exitCode: 1 }, "REASON_COMMAND_EXECUTOR_FAILED", 0],
  [{ problem: "no", reason: "REASON_CONTAINER_LAUNCH_FAILED" }, "REASON_CONTAINER_LAUNCH_FAILED", 1],
])(
  "a task's outcome determines its status reason and the failed-launch count (outcome: %j, reason: %s, failed launches: %d)",
  (ending, reason, failures) => {
    desk.ended("t", ending);
    expect([lastUpdate()?.reason, desk.state.tally.launchFailures]).toEqual([reason, failures]);
  },
);

test("the retry interval for status updates resets when a new master connects", () => {
  desk.started("t");
  desk.link("s2");
  desk.monotonic += 10_000;
  expect(desk.happen({ is: "tick" })).toMatchObject([{ do: "send", session: "s2" }]);
});

test("a task with an image runs in Docker, even if it requests the Mesos containerizer", () => {
  const container = { type: "MESOS", mesos: { image: { docker: { name: "img" } } } } as const;
  expect(desk.lineUp("u", "x", { container })).toMatchObject([
    {
      do: "line-up",
      task: { kind: "docker", info: { container: { type: "DOCKER", docker: { image: "img" } } } },
    },
  ]);
});

test("an agent told to shut down accepts tasks again after it registers afresh", () => {
  desk.ended("t", { exitCode: 0 });
  desk.command({ type: "SHUTDOWN", message: "gone" });
  desk.link("s2");
  expect(desk.lineUp("u").map((action) => action.do)).toEqual(["keep-framework", "line-up"]);
});

test("an update carries its UUID as sixteen base64-encoded bytes", () => {
  const around = {
    monotonic: 0,
    date: 0,
    newUuid: () => "00010203-0405-0607-0809-0a0b0c0d0e0f",
    directoryOf: String,
  };
  decide(desk.state, { is: "pull", ...desk.container("t"), isUnderWay: true }, around);
  expect(lastUpdate()).toMatchObject({ uuid: "AAECAwQFBgcICQoLDA0ODw==", source: "SOURCE_EXECUTOR" });
});

test("an event from an earlier container of the same task is ignored", () => {
  expect(
    desk.happen({ is: "ended", ...desk.container("t"), containerId: "earlier", ending: { exitCode: 0 } }),
  ).toEqual([]);
});

test("a new cause of a failing health check is reported, unless the task is being killed", () => {
  desk.started("t");
  const fail = (cause: string) =>
    desk.happen({ is: "health", ...desk.container("t"), healthy: false, killAsUnhealthy: false, cause });
  for (const cause of ["first", "second"]) fail(cause);
  expect(lastUpdate()?.message).toBe("second");
  desk.kill("t");
  expect(fail("third")).toEqual([]);
});

test.each([
  [{ exitCode: 1, remark: "known", guess: "perhaps" }, "Command exited with status 1 (known)"],
  [{ signal: "Killed", guess: "perhaps" }, "Command terminated with signal Killed (perhaps)"],
  [{ exitCode: 0, problem: "no memory" }, "no memory"],
])("a task that ends with %j is reported as failed, with the message: %s", (ending, message) => {
  desk.ended("t", ending);
  expect(lastUpdate()).toMatchObject({ state: "TASK_FAILED", message });
});

test("a kill uses the task's grace period unless the kill specifies its own", () => {
  desk.launch("u", "x", { kill_policy: { grace_period: { nanoseconds: 7e9 } } });
  expect([...desk.kill("u"), ...desk.kill("u", 2_000)]).toMatchObject([
    { do: "keep-task" },
    { do: "stop", graceMs: 7_000 },
    { do: "keep-task", task: { kill: { deadline: desk.monotonic + 2_000 } } },
  ]);
  desk.ended("u", { exitCode: 0 });
  desk.monotonic += 3_000;
  expect(desk.happen({ is: "tick" })).toEqual([]);
});

test("a kill sends no TASK_KILLING update to a framework without that capability", () => {
  desk.started("t");
  desk.state.frameworks.set("F", { name: "f", user: "u" });
  expect(desk.kill("t")).toMatchObject([{ do: "keep-task" }, { do: "stop" }]);
  expect(message(encodeCheckChange(change))).toEqual([]);
  const task = { name: "g", task_id: id("g"), agent_id: id("A"), resources: [] };
  desk.command({ type: "LAUNCH", framework: { id: id("G"), name: "g", user: "u" }, task });
  desk.lineUp("u");
  const kept = ["t", "u"].map((name) => {
    desk.ended(name, { exitCode: 0 });
    desk.acknowledgeAll(name);
    return [...desk.state.frameworks.keys()];
  });
  expect(kept).toEqual([["F", "G"], ["G"]]);
});

test("an agent that is shutting down accepts no task", () => {
  desk.command({ type: "SHUTDOWN", message: "gone" });
  expect(desk.lineUp("u")).toMatchObject([{ do: "log" }]);
});

test("the agent's registration message includes each task's user and acknowledged states, but not its command", () => {
  desk.launch("u", "x", { command: { value: "secret", user: "www" } });
  const [t, u] = registrationOf(desk.state, {} as never, "boot", 1).tasks;
  expect([t?.statuses.map(({ state }) => state), u?.info.command]).toEqual([
    ["TASK_STARTING"],
    { user: "www" },
  ]);
});

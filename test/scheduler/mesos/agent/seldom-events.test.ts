/** What an agent decides when an image is pulled, a disk runs full, or a task gets another health check. */
import { beforeEach, expect, test } from "vitest";
import { encodeCheckChange, markIn } from "../../../../src/scheduler/mesos/protocol/check-change.ts";
import { pullMessages } from "../../../../src/scheduler/mesos/protocol/task.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { Desk } from "./desk.ts";

let desk: Desk;
beforeEach(() => {
  desk = new Desk();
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
])("a pull that is under way (%s) is told as: %s", (isUnderWay, message) => {
  desk.happen({ is: "pull", ...desk.container("t"), isUnderWay });
  expect(lastUpdate()).toMatchObject({ state: "TASK_STARTING", message });
});

test("an evicted task is killed without grace, is logged once, and fails for its disk", () => {
  desk.started("t");
  const kill = { do: "stop", hard: true, graceMs: 0 };
  expect(evict()).toMatchObject([{ do: "log", text: "task t is ended: too large" }, kill]);
  expect(evict()).toMatchObject([kill]);
  desk.ended("t", { signal: "Killed" });
  expect(lastUpdate()).toMatchObject({
    state: "TASK_FAILED",
    message: "too large",
    reason: "REASON_CONTAINER_LIMITATION_DISK",
  });
});

test("one that had done its work just then has finished", () => {
  desk.started("t");
  evict();
  desk.ended("t", { exitCode: 0 });
  expect(lastUpdate()?.state).toBe("TASK_FINISHED");
});

test("a new check begins without the verdict of the old one, and updates bear its mark", () => {
  desk.started("t");
  desk.happen({ is: "health", ...desk.container("t"), healthy: true, killAsUnhealthy: false });
  desk.acknowledgeAll("t");
  expect(message(encodeCheckChange(change)).at(-1)).toMatchObject({
    do: "check-anew",
    task: { checkChange: change },
  });
  const update = lastUpdate();
  expect(update && [update.state, update.healthy, markIn(update)]).toEqual([
    "TASK_RUNNING",
    undefined,
    "second",
  ]);
});

test("a task gets no new check before it runs, while it is killed, or by a message that is none", () => {
  expect(message(encodeCheckChange(change))).toEqual([]);
  desk.started("t");
  expect(message(btoa("{}"))).toMatchObject([{ do: "log" }]);
  desk.kill("t");
  expect(message(encodeCheckChange(change))).toEqual([]);
});

test("an agent that was given up waits for no acknowledgement of what has ended", () => {
  desk.ended("t", { exitCode: 0 });
  expect(desk.command({ type: "SHUTDOWN", message: "gone" }).map((action) => action.do)).toEqual([
    "log",
    "forget-task",
    "forget-framework",
    "keep-agent-id",
    "relink",
  ]);
});

test("nothing more is done for a task that has ended", () => {
  desk.ended("t", { exitCode: 0 });
  expect([desk.started("t"), desk.ended("t", { exitCode: 1 }), evict(), desk.kill("t")]).toEqual([
    [],
    [],
    [],
    [],
  ]);
});

test("a start that is told again changes nothing, be the task running or being killed", () => {
  desk.started("t");
  expect(desk.started("t")).toEqual([]);
  desk.kill("t");
  expect(desk.started("t")).toEqual([]);
});

test("a task that fails its check is told with the cause, and is still unhealthy when it is killed for that", () => {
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
])("the end %j has the reason %s, and counts as %d failed launches", (ending, reason, failures) => {
  desk.ended("t", ending);
  expect([lastUpdate()?.reason, desk.state.tally.launchFailures]).toEqual([reason, failures]);
});

test("to a new master news are repeated after the first interval again", () => {
  desk.started("t");
  desk.link("s2");
  desk.monotonic += 10_000;
  expect(desk.happen({ is: "tick" })).toMatchObject([{ do: "send", session: "s2" }]);
});

test("an image of the Mesos containerizer is run by Docker", () => {
  const container = { type: "MESOS", mesos: { image: { docker: { name: "img" } } } } as const;
  expect(desk.lineUp("u", "x", { container })).toMatchObject([
    {
      do: "line-up",
      task: { kind: "docker", info: { container: { type: "DOCKER", docker: { image: "img" } } } },
    },
  ]);
});

test("an agent that was given up takes tasks again once it has begun anew", () => {
  desk.ended("t", { exitCode: 0 });
  desk.command({ type: "SHUTDOWN", message: "gone" });
  desk.link("s2");
  expect(desk.lineUp("u").map((action) => action.do)).toEqual(["keep-framework", "line-up"]);
});

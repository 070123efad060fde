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

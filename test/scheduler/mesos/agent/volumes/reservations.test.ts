import { expect, test } from "vitest";
import { Resources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { destroy, sharing, volume } from "../../operations.ts";
import { AgentHarness } from "../agent-harness.ts";

function withRunningTask(): AgentHarness {
  const desk = new AgentHarness();
  desk.state.reserved = Resources.fromWire(volume());
  desk.link();
  desk.launch("first", "x", { resources: volume() });
  desk.started("first");
  return desk;
}

test("a task never starts on a volume that is in use or does not exist", () => {
  const desk = withRunningTask();
  const starts = (task: string, id: string) =>
    desk.launch(task, "x", { resources: volume(id) }).some((action) => action.do === "start");
  desk.kill("first");
  expect([starts("second", "v1"), starts("third", "unknown")]).toEqual([false, false]);
  desk.ended("first", { exitCode: 0 });
  expect(starts("fourth", "v1")).toBe(true);
});

test("a volume is never destroyed while a task uses it", () => {
  const desk = withRunningTask();
  const apply = () => desk.command({ type: "APPLY", sequence: 1, operations: [destroy(volume())] });
  expect(apply()).toMatchObject([{ do: "drop-link" }]);
  desk.ended("first", { exitCode: 0 });
  expect(apply()).toMatchObject([{ do: "keep-reservations" }]);
});

test("a task with an exclusive mount never starts while its own app has the volume mounted, and a mounted volume is never destroyed", () => {
  const desk = new AgentHarness();
  desk.state.reserved = Resources.fromWire(volume());
  desk.link();
  const starts = (task: string, more: object) =>
    desk.launch(task, "x", { container: sharing(more) }).some((action) => action.do === "start");
  const mounts = [{}, {}, { exclusive: true }, { exclusive: true, user: "/b" }, { id: "unknown" }];
  expect(mounts.map((more, index) => starts(`t${index}`, more))).toEqual([true, true, false, true, false]);
  const actions = desk.command({ type: "APPLY", sequence: 1, operations: [destroy(volume())] });
  expect(actions).toMatchObject([{ do: "drop-link" }]);
});

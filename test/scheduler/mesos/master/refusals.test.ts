/** What a master refuses, and in which words: frameworks written for Mesos read them. */
import { expect, test } from "vitest";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { agentOf, commandsTo, launched, offersIn, running, Stage, statusesIn, taskOn } from "./stage.ts";

test("offers that are named twice, or are of two agents, launch nothing and come back", () => {
  for (const [chosen, message] of [
    [[0, 0], "Duplicate offers"],
    [[0, 1], "span several agents"],
  ] as const) {
    const stage = new Stage();
    for (const agent of ["a1", "a2"]) stage.agent(agent);
    stage.framework("f1");
    stage.tick();
    const offers = offersIn(stage.take(), "f1");
    stage.accept(
      "f1",
      chosen.flatMap((at) => offers[at] ?? []),
      [taskOn(offers[0], "t1")],
    );
    expect(statusesIn(stage.tape, "f1")).toMatchObject([
      { state: "TASK_LOST", message: expect.stringContaining(message) },
    ]);
    expect([...commandsTo(stage.tape, "a1"), ...commandsTo(stage.tape, "a2")]).toEqual([]);
    expect(agentOf(stage, offers[0]?.agent_id.value).used.scalar("cpus")).toBe(0);
  }
});

test("a framework cannot come back as another principal", () => {
  const { stage } = running({ principal: "ann", failover_timeout: 60 });
  expect(stage.framework("f2", { id: id("M-0000"), principal: "bob" })).toMatchObject({ status: 400 });
  expect(stage.framework("f2", { id: id("M-0000"), principal: "ann" }).status).toBeLessThan(300);
});

test("a framework that tears itself down is gone, and its agent is told", () => {
  const stage = launched();
  expect(stage.call("f1", { type: "TEARDOWN", framework_id: id("M-0000") }).status).toBe(202);
  expect(stage.core.state.frameworks.size).toBe(0);
  expect(commandsTo(stage.tape, "a1")).toHaveLength(1);
});

test("an agent with GPUs is offered only to frameworks that know them", () => {
  const stage = new Stage();
  stage.agent("a1", { resources: "cpus:1;mem:64;gpus:1" });
  stage.framework("plain");
  stage.framework("knowing", { capabilities: [{ type: "GPU_RESOURCES" }] });
  stage.tick();
  expect([offersIn(stage.tape, "plain").length, offersIn(stage.tape, "knowing").length]).toEqual([0, 1]);
});

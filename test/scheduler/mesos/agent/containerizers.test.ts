import { expect, test, vi } from "vitest";
import type { AgentOptions } from "../../../../src/scheduler/mesos/agent/agent-options.ts";
import type { AgentTask } from "../../../../src/scheduler/mesos/agent/agent-state.ts";
import { openContainerizers, type Shared } from "../../../../src/scheduler/mesos/agent/containerizers.ts";

test.each([
  [undefined, ["command"]],
  [["docker"], ["docker"]],
  [
    ["docker", "mesos"],
    ["command", "docker"],
  ],
])("an agent with the containerizers %j runs tasks of the kinds %j", (containerizers, kinds) => {
  const opened = openContainerizers(
    { containerizers } as AgentOptions,
    { workDir: "/nowhere", kindsLeft: [] } as unknown as Shared,
  );
  expect(Object.keys(opened.containerizers)).toEqual(kinds);
});

test("a kind that is there for the tasks of before alone begins no other", async () => {
  const shared = { workDir: "/nowhere", kindsLeft: ["docker"] } as unknown as Shared;
  const { docker } = openContainerizers({} as AgentOptions, shared).containerizers;
  const ending = await new Promise((ended) =>
    docker?.start({} as AgentTask, { name: "", user: "" }, { spawned: vi.fn(), started: vi.fn(), ended }),
  );
  expect(ending).toMatchObject({ problem: expect.stringContaining("no containerizer for docker") });
});

import { expect, test } from "vitest";
import type { AgentOptions } from "../../../../src/scheduler/mesos/agent/agent-options.ts";
import { openContainerizers, type Shared } from "../../../../src/scheduler/mesos/agent/containerizers.ts";

test.each([
  [undefined, ["command"]],
  [["docker"], ["docker"]],
  [
    ["docker", "mesos"],
    ["command", "docker"],
  ],
])("an agent with the containerizers %j runs tasks of the kinds %j", (containerizers, kinds) => {
  const opened = openContainerizers({ containerizers } as AgentOptions, { workDir: "/nowhere" } as Shared);
  expect(Object.keys(opened.containerizers)).toEqual(kinds);
});

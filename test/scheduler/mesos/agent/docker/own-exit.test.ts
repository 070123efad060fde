import { expect, test } from "vitest";
import { hasExitedByItself, showsOwnExit } from "../../../../../src/scheduler/mesos/agent/docker/own-exit.ts";

test.each([
  ["an exit", "start \ndie \n", true],
  ["an exit after a reload signal", "kill 1\nkill 28\ndie \n", true],
  ["docker stop", "kill 15\ndie \nstop \n", false],
  ["a slow docker stop", "die \nstop \n", false],
  ["docker kill", "kill 9\ndie \n", false],
  ["a restart of Docker", "", false],
])(
  "Docker's events for %s show whether the container exited by itself or was stopped",
  (_, events, isOwn) => {
    expect(showsOwnExit(events)).toBe(isOwn);
  },
);

test("a container counts as stopped externally, not as having exited by itself, if Docker cannot be queried", async () => {
  expect(await hasExitedByItself("/nonexistent/docker", "c1", new AbortController().signal)).toBe(false);
});

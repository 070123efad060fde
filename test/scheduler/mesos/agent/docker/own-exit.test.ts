import { expect, onTestFinished, test } from "vitest";
import { hasExitedByItself, showsOwnExit } from "../../../../../src/scheduler/mesos/agent/docker/own-exit.ts";
import { FakeDockerCli } from "../../../../support/fake-docker-cli.ts";

const { signal } = new AbortController();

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
  expect(await hasExitedByItself({ docker: "/nonexistent/docker" }, "c1", signal)).toBe(false);
});

test.each([
  ["start,die", "", true, 1],
  ["die", "die,stop", false, 2],
  ["die", "die", true, 2],
  ["start,kill 28,die", "start,kill 28,die,stop", false, 2],
  ["start,kill 1,die", "start,kill 1,die", true, 2],
])(
  "a late stop event is awaited unless Docker shows the whole run without a signal (first: %s; then: %s)",
  async (first, then, isOwn, queries) => {
    const docker = new FakeDockerCli();
    onTestFinished(() => docker.remove());
    const print = (events: string): string =>
      events
        .split(",")
        .map((event) => event.split(" "))
        .map(([Action, signal]) => `echo '${JSON.stringify({ Action, Actor: { Attributes: { signal } } })}'`)
        .join("; ");
    docker.answer(
      `events*) if [ -e "$0.asked" ]; then ${print(then)}; else touch "$0.asked"; ${print(first)}; fi;;`,
    );
    expect(await hasExitedByItself({ docker: docker.program }, "c1", signal)).toBe(isOwn);
    expect(docker.told.filter((call) => call.startsWith("events"))).toHaveLength(queries);
  },
);

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { isRestartingCleanly } from "../../../../../src/scheduler/marathon/core/instances/backoff.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import {
  appProblems,
  appStatusOf,
} from "../../../../../src/scheduler/marathon/monitoring/problems/app-problems.ts";
import {
  decodeMarkRequest,
  runningMarkLabels,
} from "../../../../../src/scheduler/mesos/protocol/running-mark.ts";
import { ComposeWorld, service } from "../../support/compose-world.ts";

const id = "/shop/worker";

class MarkedWorld extends ComposeWorld {
  constructor(more: JsonObject = {}) {
    super();
    this.create(service(id, [], { restartPolicy: "always", ...more }));
  }

  mark(instance: Instance, mark: number): void {
    this.status(instance, "TASK_RUNNING", { labels: runningMarkLabels(mark) });
  }

  /** Starts the next instance, and hears nothing more from its agent. */
  runSilently(seconds: number): Instance {
    const instance = this.start(id);
    this.mark(instance, 0);
    this.pass(seconds);
    return instance;
  }

  work(): Instance {
    const instance = this.runSilently(5);
    this.mark(instance, 1);
    return instance;
  }

  problems(): readonly string[] {
    const statuses = [...this.state.apps.values()].map((app) => appStatusOf(this.state, app));
    return appProblems(this.state, statuses, this).map(({ kind }) => kind);
  }
}

describe("with a slow agent", () => {
  test.each<[string, (world: MarkedWorld) => unknown]>([
    ["an update", (world) => world.update(id, { env: { A: "2" } })],
    ["a restart", (world) => world.run({ kind: "restartApp", id, force: false })],
    ["a scale-up", (world) => world.update(id, { instances: 2 })],
  ])("%s ends only when the agent confirms the minimum uptime", (_what, change) => {
    const world = new MarkedWorld();
    world.work();
    change(world);
    const instance = world.runSilently(60);
    expect([world.deployments(), world.killed()]).toEqual([1, []]);
    expect(world.waits(id)).toContain("waiting for a1.local to confirm that the instance still runs");
    world.mark(instance, 1);
    world.killAll(id);
    expect(world.deployments()).toBe(0);
  });

  test.each([0, 1])(
    "a service that exits at once with %i fails its deployment, however late that is reported",
    (code) => {
      const world = new MarkedWorld();
      for (let run = 0; run < 3; run += 1) world.exit(world.runSilently(20), code);
      expect(world.failed()).toMatchObject([{ reason: expect.stringContaining("3 instances") }]);
      expect(world.problems()).toEqual(["app-failing"]);
    },
  );

  test("a canary is promoted only when its agent has seen it run after the hold", () => {
    const world = new MarkedWorld({ upgradeStrategy: { canary: { instances: 1, holdSeconds: 10 } } });
    world.work();
    world.update(id, { env: { A: "2" } });
    const canary = world.work();
    const phase = () => [...world.state.deployments.values()][0]?.canaries?.[id]?.phase;
    const asked = () => world.calls.flatMap((call) => (call.type === "MESSAGE" ? call.message.data : []));
    world.pass(9);
    expect(asked()).toEqual([]);
    world.pass(60);
    expect(phase()).toBe("holding");
    world.mark(canary, decodeMarkRequest(asked()[0] ?? "") ?? 0);
    world.pass(1);
    expect(phase()).toBe("promoted");
  });
});

describe("a worker that exits with 0 after its work", () => {
  test("is started again at once, and is no crash loop", () => {
    const world = new MarkedWorld();
    for (let run = 0; run < 10; run += 1) {
      world.exit(world.work(), 0);
      expect(world.problems()).not.toContain("app-failing");
      expect(
        [...world.state.apps.values()].map((app) => isRestartingCleanly(world.state, app, world.monotonic)),
      ).toEqual([true]);
      world.offer({ a1: {} });
      expect(world.instances(id)).toHaveLength(1);
    }
  });

  test("does not count against a deployment that waits for another instance", () => {
    const world = new MarkedWorld({ instances: 2, constraints: [["hostname", "UNIQUE"]] });
    for (let run = 0; run < 4; run += 1) world.exit(world.work(), 0);
    expect([world.deployments(), world.failed()]).toEqual([1, []]);
  });

  test("is still in a crash loop if it begins to exit at once", () => {
    const world = new MarkedWorld();
    world.exit(world.work(), 0);
    for (let run = 0; run < 12; run += 1) world.exit(world.runSilently(1), 0);
    expect(world.problems()).toEqual(["app-failing"]);
  });
});

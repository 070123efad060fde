import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { composeServiceLabel } from "../../../../../src/scheduler/compose-service-label.ts";
import {
  wantedCountsOn,
  wantedKeysOf,
} from "../../../../../src/scheduler/marathon/core/instances/kept-files.ts";
import { filesKeyLabel, filesKeyOf } from "../../../../../src/scheduler/mesos/protocol/kept-files.ts";
import { ComposeWorld, service } from "../../support/compose-world.ts";

const id = "/shop/web";
const pinned = { constraints: [["hostname", "CLUSTER", "a1.local"]] };
const mounting = (mode: string, docker: JsonObject = {}): JsonObject => ({
  container: {
    docker: { image: "app", ...docker },
    volumes: [{ containerPath: "/d", hostPath: "/srv/d", mode }],
  },
});

class FilesWorld extends ComposeWorld {
  constructor(more: JsonObject = pinned) {
    super();
    this.create(service(id, [], more));
    this.settle();
  }

  settle(): void {
    for (let second = 0; second < 60; second += 1) {
      this.killAll(id);
      this.offer({ a1: {} });
      this.runAll(id);
      this.pass(1);
    }
  }

  restart(): void {
    this.run({ kind: "restartApp", id, force: false });
  }

  keys(): readonly (string | undefined)[] {
    return this.launches().map(filesKeyOf);
  }

  wantedOn(agentId: string): readonly number[] {
    return Object.values(wantedCountsOn(wantedKeysOf(this.state), agentId));
  }
}

test.each<[string, JsonObject, boolean]>([
  ["a hostname constraint", pinned, true],
  ["a writable host path", mounting("RW"), true],
  ["a read-only host path", mounting("RO"), false],
  ["a read-only root", mounting("RW", { parameters: [{ key: "read-only", value: "true" }] }), false],
  ["nothing that ties it", {}, false],
  [
    "a label that names other files",
    { labels: { [composeServiceLabel]: "web", [filesKeyLabel]: "/other" } },
    false,
  ],
])("a service with %s", (_what, more, keepsFiles) => {
  expect(new FilesWorld(more).keys().map((key) => key !== undefined)).toEqual([keepsFiles]);
});

test("crashes, restarts and changes in place keep the key; a changed or destroyed definition does not", () => {
  const world = new FilesWorld();
  const crash = () => world.exit(world.living(id)[0] ?? expect.unreachable(), 1);
  for (const step of [
    crash,
    () => world.restart(),
    () => world.restart(),
    () => world.update(id, { backoffSeconds: 2 }),
    crash,
    () => world.update(id, { env: { A: "2" } }),
    () => world.restart(),
    () => world.run({ kind: "deleteApp", id, force: false }),
    () => world.create(service(id, [], { ...pinned, env: { A: "2" } })),
  ]) {
    step();
    world.settle();
  }
  const keys = world.keys();
  expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 0, 0, 0, 5, 5, 7]);
});

test.each([1, 3])(
  "a restart stops one of %i instances before it starts another, but a release starts first",
  (instances) => {
    const world = new FilesWorld({ ...pinned, instances });
    world.restart();
    world.offer({ a1: {} });
    expect([world.instances(id).length, world.living(id).length]).toEqual([instances, instances - 1]);
    world.settle();
    expect(world.deployments()).toBe(0);
    world.update(id, { env: { A: "2" } });
    world.offer({ a1: {} });
    expect(world.living(id)).toHaveLength(2 * instances);
  },
);

test("agents keep files for a rollback and for a stopped app, but not after a move, a scale-down or a removal", () => {
  const world = new FilesWorld({ ...pinned, instances: 3 });
  expect([world.wantedOn("a1"), world.wantedOn("a2")]).toEqual([[3], []]);
  world.update(id, { env: { A: "2" } });
  expect(world.wantedOn("a1")).toEqual([3, 3]);
  for (const [instances, count] of [
    [2, 2],
    [0, 1],
  ] as const) {
    world.settle();
    world.update(id, { instances });
    world.settle();
    expect(world.wantedOn("a1")).toEqual([count]);
  }
  world.run({ kind: "deleteApp", id, force: false });
  expect(world.wantedOn("a1")).toEqual([]);
});

import { expect, test } from "vitest";
import { ineffectiveSettings } from "../../../../src/scheduler/marathon/api/warnings/ineffective-settings.ts";
import { ScrapeTargets } from "../../../../src/scheduler/marathon/monitoring/scrape-targets.ts";
import { World } from "../support/world.ts";

const agents = { a: {} };
const portDefinitions = [{ port: 0 }, { port: 0, name: "admin" }];

function worldWith(labels: object): World {
  const world = new World();
  world.up({ id: "/web", cmd: "serve", cpus: 0.1, instances: 2, portDefinitions, labels }, agents);
  return world;
}

test.each([
  [{}, undefined, undefined],
  [{ PROVISION_METRICS_PATH: "/stats" }, "/stats", 0],
  [{ PROVISION_METRICS_PORT: "admin" }, "/metrics", 1],
  [{ PROVISION_METRICS_PORT: "1" }, "/metrics", 1],
])("the labels %j select the path and the port", (labels, path, index) => {
  const world = worldWith(labels);
  const found = new ScrapeTargets()
    .list(world.state)
    .map(({ targets, labels }) => `${targets}${labels.__metrics_path__}`);
  const wanted =
    path === undefined
      ? []
      : world.living("/web").map(({ hostPorts }) => `a.local:${hostPorts[index]}${path}`);
  expect(found.toSorted()).toEqual(wanted.toSorted());
});

test.each([
  [{ PROVISION_METRICS_PATH: "@evil.test/x" }, "expected a path"],
  [{ PROVISION_METRICS_PORT: "5051" }, "no such port"],
])("the invalid labels %j give a warning and no target", (labels, text) => {
  const { state } = worldWith(labels);
  expect(new ScrapeTargets().list(state)).toEqual([]);
  expect(ineffectiveSettings({ app: state.apps.get("/web"), update: { labels } })).toEqual([
    { field: `/labels/${Object.keys(labels)}`, text: expect.stringContaining(text) },
  ]);
});

test("an instance keeps its label, and 20 deployments use no more labels than ran at once", () => {
  const world = worldWith({ PROVISION_METRICS_PATH: "/metrics" });
  const targets = new ScrapeTargets();
  const seen = new Set<string>();
  let before = new Map<string, string>();
  const list = () => {
    const now = new Map(
      targets.list(world.state).map(({ targets: [address], labels }) => [address, labels.instance]),
    );
    expect(new Set(now.values()).size).toBe(now.size);
    for (const [address, number] of now) {
      expect(number).toBe(before.get(address) ?? number);
      seen.add(number);
    }
    before = now;
  };
  for (let release = 0; release < 20; release += 1) {
    world.update("/web", { cmd: `serve ${release}` });
    while (world.deployments() > 0) {
      list();
      world.offer(agents);
      world.runAll("/web");
      list();
      world.killAll("/web");
      world.wait(1_000);
    }
  }
  expect(seen.size).toBeGreaterThanOrEqual(2);
  expect(seen.size).toBeLessThanOrEqual(4);
});

import { expect, test } from "vitest";
import { neededSecrets } from "../../../../src/scheduler/marathon/secrets/secret-retention.ts";
import { World } from "../support/world.ts";

const releases = Array.from({ length: 13 }, (_, n) => `v${n}`);
const using = (source: string) => ({ secrets: { key: { source } }, env: { KEY: { secret: "key" } } });
const neededIn = ({ state, date }: World) => releases.filter(neededSecrets(state, [], date));

function afterReleases(instances: number): World {
  const world = new World();
  world.up({ id: "/web", cmd: "serve", instances, ...using("v0") }, { a1: {} });
  for (const name of releases.slice(1)) world.update("/web", using(name), { force: true });
  return world;
}

test("the secret values of an app's last ten configurations are retained, however often the app is scaled", () => {
  const world = afterReleases(0);
  expect(neededIn(world)).toEqual(releases.slice(3));
  for (let instances = 1; instances < 20; instances += 1)
    world.update("/web", { instances }, { force: true });
  expect(neededIn(world)).toEqual(releases.slice(3));
});

test("an older secret value is retained while an instance or a job uses it", () => {
  const { state, date } = afterReleases(1);
  const jobs = [{ id: "job", secrets: { key: { source: "/v1" } } }];
  expect(releases.slice(0, 3).filter(neededSecrets(state, jobs, date))).toEqual(["v0", "v1"]);
});

test("a deleted app's secret values are retained for 30 days", () => {
  const world = afterReleases(0);
  world.group("/", { apps: [] });
  world.wait(29 * 86_400_000);
  expect(neededIn(world)).toEqual(releases.slice(3));
  world.wait(2 * 86_400_000);
  expect(neededIn(world)).toEqual([]);
});

test("all secret values are retained while any app's definition is unreadable", () => {
  const state = { ...new World().state, unreadable: new Set(["/web"]) };
  expect(neededSecrets(state, [], 0)("any")).toBe(true);
});

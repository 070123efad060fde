import { describe, expect, test } from "vitest";
import {
  addToVersionHistory,
  forgetRemovedApps,
} from "../../../../../src/scheduler/marathon/core/changes/version-history.ts";
import {
  defaultSettings,
  definitionAt,
  emptyState,
} from "../../../../../src/scheduler/marathon/core/state.ts";
import { draftOf, plainApp } from "../../support/core-fixtures.ts";
import { World } from "../../support/world.ts";

describe("the version history", () => {
  const mebibyte = "x".repeat(1024 * 1024);
  function kept(sizes: readonly number[], maxVersions: number) {
    const draft = draftOf({
      ...emptyState({ ...defaultSettings, maxVersions }),
      apps: new Map([["/a", plainApp]]),
    });
    for (const [index, size] of sizes.entries())
      addToVersionHistory(draft, "/a", { ...plainApp, version: `v${index}`, cmd: mebibyte.repeat(size) });
    return draft;
  }

  test.each([
    ["in number", [0, 0, 0, 0], 2, ["v2", "v3"], "v1"],
    ["in bytes", [3, 3, 3], 50, ["v1", "v2"], "v0"],
    ["to the newest version if the limit is 0", [0, 0], 0, ["v1"], "v0"],
    ["but keeps the newest version even if it is oversized", [0, 9], 50, ["v1"], "v0"],
  ])(
    "old versions are dropped when the history exceeds its count or size limit (case: bounded %s)",
    (_, sizes, most, left, forgotten) => {
      const { state, writes } = kept(sizes, most);
      expect(state.versions.get("/a")?.map(({ version }) => version)).toEqual(left);
      expect(state.forgotten.get("/a")).toBe(forgotten);
      expect(writes).toContainEqual({ kind: "version", id: "/a", version: forgotten, value: undefined });
      expect(writes).toContainEqual({ kind: "forgotten", id: "/a", version: forgotten });
    },
  );

  test("exceeds its limit to keep versions that a deployment refers to", () => {
    const change = { app: "/a", from: "v0", to: "v1", worked: "v2", runsAs: { version: "v3" } };
    const deployment = { id: "d", version: "v1", changes: [change], steps: [], currentStep: 0, since: 0 };
    const draft = draftOf({
      ...kept([0, 0, 0, 0, 0], 9).state,
      settings: { ...defaultSettings, maxVersions: 1 },
    });
    draft.putDeployment(deployment);
    addToVersionHistory(draft, "/a", { ...plainApp, version: "v5" });
    expect(draft.state.versions.get("/a")?.map(({ version }) => version)).toEqual([
      "v0",
      "v1",
      "v2",
      "v3",
      "v5",
    ]);
  });

  test("returns an app's latest definition at a version, and none from its deletion on", () => {
    const state = { ...kept([0, 0], 9).state, removed: new Map([["/a", "v3"]]) };
    const found = ["v", "v0", "v1", "v2", "v3"].map((at) => definitionAt(state, "/a", at)?.version);
    expect(found).toEqual([undefined, "v0", "v1", "v1", undefined]);
  });

  test("keeps the hundred most recently deleted apps, and those that a deployment still needs", () => {
    const ids = Array.from({ length: 103 }, (_, index) => `/r${index}`);
    const draft = draftOf({
      ...emptyState(),
      removed: new Map(ids.map((id, index) => [id, `v${900 - index}`])),
      versions: new Map(ids.map((id) => [id, [plainApp]])),
    });
    forgetRemovedApps(draft, (id) => id !== "/r101");
    expect(ids.filter((id) => !draft.state.removed.has(id))).toEqual(["/r100", "/r102"]);
    expect(ids.filter((id) => !draft.state.versions.has(id))).toEqual(["/r100", "/r102"]);
    expect([...draft.state.forgotten.keys()]).toEqual(["/r102", "/r100"]);
  });
});

const www = { id: "www", cmd: "serve", cpus: 1, mem: 64, instances: 2 };

test("a version that an instance still runs is kept beyond maxVersions", () => {
  const world = new World({ maxVersions: 2 });
  world.up(www, { s1: {} });
  for (const cmd of ["a", "b", "c", "d", "e"]) {
    world.wait(1);
    world.update("/www", { cmd, upgradeStrategy: { minimumHealthCapacity: 1 } }, { force: true });
  }
  const kept = world.state.versions.get("/www")?.map(({ cmd }) => cmd);
  expect(kept).toEqual(["serve", "d", "e"]);
});

/** Sequences of deployments: random ones, and regression cases that random runs have found. */
import { describe, expect, test } from "vitest";
import { readinessJson } from "../../../../../src/scheduler/marathon/core/deployments/deployment-json.ts";
import { Team } from "../../support/deployment-invariants.ts";
import { type Move, randomMoves, seeds } from "../../support/random-moves.ts";

function teamAfter(...course: readonly Move[]): Team {
  const team = new Team();
  for (const move of course) team.make(move);
  return team;
}

test.each(seeds)("a random sequence of deployments keeps all invariants (seed %i)", (seed) =>
  expect(teamAfter(...randomMoves(seed)).finish()).toEqual([]),
);

const seconds = 70;
const ids = ({ world }: Team): readonly string[] => world.living("/shop/web").map(({ id }) => id);
const shown = ({ world }: Team): readonly unknown[] => {
  const app = world.state.apps.get("/shop/web");
  return [app?.cmd, app?.healthChecks[0]?.path, app?.instances];
};

describe("an app that a deployment never reached keeps its instances", () => {
  test.each(["rollback", "hold", "suspend"])(
    "the app keeps its instances when its dependency fails with onFailure: %s",
    (onFailure) => {
      for (const instances of [0, 4]) {
        const team = teamAfter({ does: "file", db: { cmd: "deaf", onFailure }, web: { instances }, seconds });
        expect([ids(team), shown(team)]).toEqual([ids(teamAfter()), ["serve", "/a", 2]]);
      }
    },
  );

  test("the app keeps its instances after its dependency fails, and no deployment is left waiting for it", () => {
    const db = { cmd: "deaf", onFailure: "hold" };
    const team = teamAfter({ does: "file", db, web: { instances: 0, check: "HTTP wrong" }, seconds });
    expect([ids(team), team.world.deployments()]).toEqual([ids(teamAfter()), 0]);
  });

  test.each<Move>([
    { does: "file", seconds: 4 },
    { does: "cancel", seconds: 4 },
    { does: "stop", seconds: 4 },
    { does: "restart", app: "db", seconds: 4 },
    { does: "patch", app: "db", wish: { cmd: "crash" }, seconds },
    { does: "patch", app: "web", wish: { label: "new" }, seconds: 4 },
  ])("the app keeps its instances when another request ends the deployment (action: %j)", (move) => {
    const stuck: Move = { does: "file", db: { cmd: "deaf" }, web: { instances: 0 }, seconds: 4 };
    expect(ids(teamAfter(stuck, move))).toEqual(ids(teamAfter()));
  });

  test("the app loses only the instance that is killed with scale=true", () => {
    const stuck: Move = { does: "file", db: { cmd: "deaf" }, web: { instances: 0 }, seconds: 4 };
    expect(ids(teamAfter(stuck, { does: "killAndScale", app: "web", seconds }))).toEqual(
      ids(teamAfter()).slice(1),
    );
  });
});

test.each<Move>([
  { does: "file", without: "web", seconds },
  { does: "file", without: "web", db: { cmd: "crash" }, seconds },
  { does: "file", seconds },
])(
  "an app that a deployment deleted is restored if another deployment supersedes that one and fails (action: %j)",
  (move) => {
    const team = teamAfter({ does: "file", without: "web", db: { cmd: "deaf" }, seconds: 4 }, move);
    expect([shown(team), ids(team).length]).toEqual([["serve", "/a", 2], 2]);
  },
);

test("a deleted group is not restored when a new group with the same id fails to deploy", () => {
  const next: Move = { does: "file", without: "web", db: { cmd: "crash" }, seconds };
  expect(ids(teamAfter({ does: "deleteGroup", seconds: 0 }, next))).toEqual([]);
});

test("canceling a rollback does not bring the failed version back", () => {
  const team = teamAfter(
    { does: "fill", seconds: 0 },
    { does: "trouble", agent: "a2", how: "gone", seconds: 0 },
    { does: "file", without: "web", db: { cmd: "crash" }, seconds: 42 },
  );
  expect([...team.world.state.deployments.values()].map(({ reverts }) => typeof reverts)).toEqual(["string"]);
  team.make({ does: "cancel", seconds: 0 });
  expect([shown(team), team.world.state.apps.get("/shop/db")?.cmd]).toEqual([["serve", "/a", 2], "serve"]);
});

test("a broken new readiness check fails its deployment without showing serving instances as unready", () => {
  const team = teamAfter(
    { does: "file", web: { ready: "r" }, seconds },
    { does: "file", web: { ready: "wrong" }, seconds: 4 },
  );
  const { world } = team;
  expect([world.deployments(), readinessJson(world.state, "/shop/web")]).toEqual([1, []]);
  team.make({ does: "heal", seconds });
  expect([world.state.apps.get("/shop/web")?.readinessChecks[0]?.path, ids(team)]).toEqual([
    "/r",
    ids(teamAfter()),
  ]);
});

test("after a broken readiness check, a release that fails with onFailure: hold stops its new instances, not the old ones", () => {
  const team = teamAfter(
    { does: "file", web: { ready: "wrong", killSelection: "OLDEST_FIRST", onFailure: "hold" }, seconds },
    { does: "file", web: { cmd: "unready" }, seconds },
  );
  expect(ids(team)).toEqual(ids(teamAfter()));
});

test("a rollback does not restore a broken readiness check that was never deployed", () => {
  const { world } = teamAfter(
    { does: "file", db: { cmd: "deaf", onFailure: "hold" }, web: { ready: "wrong" }, seconds },
    { does: "patch", app: "web", wish: { cmd: "crash" }, seconds },
  );
  expect(world.state.apps.get("/shop/web")?.readinessChecks).toEqual([]);
});

test("in a full cluster, rolling back a failed release restores the instances of an app that the release had scaled down", () => {
  const { world } = teamAfter(
    { does: "fill", seconds: 0 },
    { does: "file", db: { instances: 1 }, web: { cmd: "unready", ready: "r", instances: 3 }, seconds: 120 },
  );
  const remedies = [...world.state.failedDeployments.values()].map(({ remedy }) => remedy);
  expect([remedies, world.living("/shop/db").length]).toEqual([["rollback"], 2]);
});

test("in a full cluster, healthy instances that never become ready make room for a rollback", () => {
  const team = teamAfter(
    { does: "fill", seconds: 0 },
    { does: "file", without: "web", db: { cmd: "huge" }, seconds: 2 },
    { does: "file", db: { cmd: "serve" }, web: { cmd: "unready", ready: "r" }, seconds: 120 },
  );
  expect(team.world.living("/shop/web").map((one) => team.world.cmdOf(one))).toEqual(["serve", "serve"]);
});

test("a release that is canceled right after a leader change stops its new instances, not the old ones", () => {
  const team = teamAfter(
    { does: "file", web: { cmd: "deaf", killSelection: "OLDEST_FIRST" }, seconds: 2 },
    { does: "changeLeader", seconds: 0 },
    { does: "stop", seconds: 4 },
  );
  expect(ids(team)).toEqual(ids(teamAfter()));
});

test("resending the app file does not start a stopped app before its dependencies", () => {
  const team = teamAfter(
    { does: "file", web: { instances: 0 }, seconds },
    { does: "file", db: { cmd: "deaf" }, web: { instances: 2 }, seconds: 4 },
    { does: "file", seconds: 4 },
  );
  expect(ids(team)).toEqual([]);
});

test.each<Move>([
  { does: "file", web: { instances: 1 }, seconds },
  { does: "patch", app: "web", wish: { pace: "half" }, seconds },
])(
  "after a release failed with onFailure: hold, a later change does not succeed just because old instances still serve (action: %j)",
  (move) => {
    const team = teamAfter({ does: "file", web: { cmd: "deaf", onFailure: "hold" }, seconds }, move);
    expect([team.world.state.failedDeployments.size, ...team.broken]).toEqual([2]);
  },
);

test.each<Move>([
  { does: "stop", seconds: 4 },
  { does: "patch", app: "web", wish: { label: "new" }, seconds: 4 },
])(
  "the next deployment waits for a new app that never served because its first deployment was interrupted (by the action %j)",
  (move) => {
    const team = teamAfter(
      { does: "delete", app: "db", seconds: 4 },
      { does: "file", db: { cmd: "deaf" }, web: { label: "a" }, seconds: 2 },
      move,
      { does: "file", seconds: 0 },
    );
    expect(team.world.state.deploying.has("/shop/db")).toBe(true);
  },
);

test("a broken check fails again on instances that were launched with it and kept by its rollback", () => {
  const wrong: Move = { does: "file", web: { check: "HTTP wrong" }, seconds: 2 };
  const team = teamAfter(wrong, { does: "scaleBy", by: 1.5, seconds: 42 }, { ...wrong, seconds });
  expect([team.world.state.failedDeployments.size, shown(team)[1], ...team.broken]).toEqual([2, "/a"]);
});

test("a broken check that is deployed before a new leader has check results stops no instance", () => {
  const wrong: Move = { does: "file", web: { check: "HTTP wrong" }, seconds: 20 };
  expect(ids(teamAfter({ does: "changeLeader", seconds: 0 }, wrong))).toEqual(ids(teamAfter()));
});

test.each<[string, readonly Move[]]>([
  ["suspend", []],
  ["hold", [{ does: "changeLeader", seconds: 0 }]],
])(
  "after a broken check failed with onFailure: %s, the next failed release rolls back to the last working version",
  (onFailure, between) => {
    const team = teamAfter({ does: "file", web: { check: "HTTP wrong", onFailure }, seconds }, ...between, {
      does: "file",
      web: { cmd: "crash", check: "HTTP a", onFailure: "rollback" },
      seconds,
    });
    expect([shown(team), ids(team).length]).toEqual([["serve", "/a", 2], 2]);
  },
);

/** Deployments one after the other: at random, and those in which chance has found something. */
import { describe, expect, test } from "vitest";
import { courseOf, type Move, Team } from "./support/team.ts";

function teamAfter(...course: readonly Move[]): Team {
  const team = new Team();
  for (const move of course) team.make(move);
  return team;
}

const seeds = Array.from(
  { length: process.env["PROVISION_TEST_LONG"] === undefined ? 12 : 400 },
  (_, at) => at + 1,
);

test.each(seeds)("whatever a team deploys, what it was promised holds (seed %i)", (seed) =>
  expect(teamAfter(...courseOf(seed)).finish()).toEqual([]),
);

const seconds = 70;
const ids = ({ world }: Team): readonly string[] => world.living("/shop/web").map(({ id }) => id);
const shown = ({ world }: Team): readonly unknown[] => {
  const app = world.state.apps.get("/shop/web");
  return [app?.cmd, app?.healthChecks[0]?.path, app?.instances];
};

describe("an app whose turn never came keeps its instances", () => {
  test.each(["rollback", "hold", "suspend"])("after %s", (onFailure) => {
    for (const instances of [0, 4]) {
      const team = teamAfter({ does: "file", db: { cmd: "deaf", onFailure }, web: { instances }, seconds });
      expect([ids(team), shown(team)]).toEqual([ids(teamAfter()), ["serve", "/a", 2]]);
    }
  });

  test("and no deployment waits for it then", () => {
    const db = { cmd: "deaf", onFailure: "hold" };
    const team = teamAfter({ does: "file", db, web: { instances: 0, check: "HTTP wrong" }, seconds });
    expect([ids(team), team.world.deployments()]).toEqual([ids(teamAfter()), 0]);
  });

  test.each(["file", "cancel"] as const)("when %s takes the deployment's place", (does) => {
    const stuck: Move = { does: "file", db: { cmd: "deaf" }, web: { instances: 0 }, seconds: 4 };
    expect(ids(teamAfter(stuck, { does, seconds: 4 }))).toEqual(ids(teamAfter()));
  });
});

test("an app that is off does not start before its turn because the file is sent again", () => {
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
])("over a release that was held, %j is not done with the instances of before", (move) => {
  const team = teamAfter({ does: "file", web: { cmd: "deaf", onFailure: "hold" }, seconds }, move);
  expect([team.world.state.failedDeployments.size, ...team.broken]).toEqual([2]);
});

test("a wrong check that comes before a new leader's first results ends nothing", () => {
  const wrong: Move = { does: "file", web: { check: "HTTP wrong" }, seconds: 20 };
  expect(ids(teamAfter({ does: "changeLeader", seconds: 0 }, wrong))).toEqual(ids(teamAfter()));
});

test.each<[string, readonly Move[]]>([
  ["suspend", []],
  ["hold", [{ does: "changeLeader", seconds: 0 }]],
])("after a wrong check and %s, a release that fails goes back to what worked", (onFailure, between) => {
  const team = teamAfter({ does: "file", web: { check: "HTTP wrong", onFailure }, seconds }, ...between, {
    does: "file",
    web: { cmd: "crash", check: "HTTP a", onFailure: "rollback" },
    seconds,
  });
  expect([shown(team), ids(team).length]).toEqual([["serve", "/a", 2], 2]);
});

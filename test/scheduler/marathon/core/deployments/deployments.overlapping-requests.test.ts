/** How a deployment advances, and how a request that overlaps it changes it, case by case. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import type {
  AppsAndGroupsChange,
  WantedApp,
} from "../../../../../src/scheduler/marathon/core/changes/root-change.ts";
import { deploymentsContinuedByScale } from "../../../../../src/scheduler/marathon/core/changes/scale-during-deployment.ts";
import type { Command } from "../../../../../src/scheduler/marathon/core/command.ts";
import { dependencyLevels } from "../../../../../src/scheduler/marathon/core/deployments/dependencies.ts";
import { advanceDeployment } from "../../../../../src/scheduler/marathon/core/deployments/deployments.ts";
import { increaseBackoff } from "../../../../../src/scheduler/marathon/core/instances/backoff.ts";
import { appErrorAsFailure } from "../../../../../src/scheduler/marathon/core/isolate-app-errors.ts";
import { failedDeploymentsOf } from "../../../../../src/scheduler/marathon/core/state.ts";
import type { AppDefinition } from "../../../../../src/scheduler/marathon/model/app.ts";
import type { Deployment } from "../../../../../src/scheduler/marathon/model/deployment.ts";
import { newVersion, outcomeOf, put } from "../../support/command-fixtures.ts";
import {
  appOf,
  changedInPlace,
  changeOf,
  deploymentAfterDb,
  deploymentOf,
  draftOf,
  eventTypesIn,
  instancesLike,
  is,
  released,
  restart,
  type StateOverrides,
  stateOf,
  v,
} from "../../support/state-fixtures.ts";

const web = appOf({ healthChecks: [{}], ports: [7] });
const db = appOf({ healthChecks: [{}], ports: [8] }, "/db");
const [web2, db2] = [released(web, 2), released(db, 2)];

describe("a deployment", () => {
  const advanced = (...scene: Parameters<typeof draftOf>) => {
    const draft = draftOf(...scene);
    advanceDeployment(draft, "d");
    return draft;
  };

  test("waits for every app of a step", () => {
    const deployment = deploymentOf(
      [changeOf(undefined, db), changeOf(undefined, web)],
      ["Scale /db, Scale /web"],
    );
    expect(advanced([db, web], instancesLike(db, is.serving), { deployment }).events).toEqual([]);
  });

  test("emits at most twenty deployment_step_success events when many steps finish at once", () => {
    const deployment = deploymentOf([changeOf(undefined, web)], Array(30).fill("Start /web"), {
      currentStep: 1,
    });
    expect(
      eventTypesIn(advanced([web], [], { deployment })).filter((type) => type === "deployment_step_success"),
    ).toHaveLength(20);
  });

  test("clears the failures of deleted apps when it finishes, and emits an event for each group", () => {
    const gone = appOf({}, "/shop/gone");
    const deployment = deploymentOf(
      [changeOf(gone, undefined), changeOf(undefined, web)],
      ["Stop /shop/gone", "Start /web"],
    );
    const draft = draftOf([web], [], {
      deployment,
      failures: new Map([gone, web].map((app) => [app.id, appErrorAsFailure(app, "", 0)])),
    });
    for (const app of [gone, web]) increaseBackoff(draft, app, "a1");
    advanceDeployment(draft, "d");
    expect([...draft.state.failures.keys(), ...draft.state.backoffs.keys()]).toEqual(["/web", "/web"]);
    expect(draft.events.flatMap(({ groupId }) => groupId ?? [])).toEqual(["/shop", "/"]);
  });

  const levels = (needs: Record<string, string[]>) =>
    dependencyLevels(
      Object.entries(needs).map(([id, dependencies]) => ({ id, to: { ...web, id, dependencies } })),
      new Map(),
    ).map((level) => level.map(({ id }) => id).join(" "));

  test.each<[string, Record<string, string[]>, string[]]>([
    [
      "keeps the order of the request within a step",
      { "/a": [], "/b": [], "/c": ["/b"], "/d": ["/a"] },
      ["/a /b", "/c /d"],
    ],
    [
      "makes an app that depends on a group wait for all of the group's apps",
      { "/g/a": [], "/g/b": ["/g"], "/c": ["/g"] },
      ["/g/a", "/g/b", "/c"],
    ],
    ["puts apps with circular dependencies in one step", { "/a": ["/b"], "/b": ["/a"] }, ["/a /b"]],
  ])("a deployment orders its apps into steps by their dependencies (case: it %s)", (_, needs, expected) =>
    expect(levels(needs)).toEqual(expected),
  );
});

describe("a request that cancels a deployment", () => {
  const three = changedInPlace(web, 2, { instances: 3 });
  const waiting: Parameters<typeof draftOf> = [
    [db, db2, web, three],
    instancesLike(web, {}),
    { deployment: deploymentAfterDb(web, three) },
  ];

  test.each<[Command, string[] | undefined]>([
    [put({ "/db": { cmd: "y" } }), ["Restart /db"]],
    [{ kind: "revertDeployment", id: "d", cancelOnly: true }, undefined],
  ])(
    "keeps the instance count of an app that the canceled deployment had not reached (%#)",
    (command, steps) => {
      const done = outcomeOf(command, ...waiting);
      expect([done.state.apps.get("/web")?.instances, done.steps, done.state.deployments.has("d")]).toEqual([
        1,
        steps,
        false,
      ]);
    },
  );

  test("records the cancellation, but not as a failure", () => {
    const { state } = outcomeOf({ kind: "revertDeployment", id: "d", cancelOnly: true }, [web, web2], [], {
      deployment: restart(),
    });
    expect([state.failedDeployments.get("d")?.isStopped, failedDeploymentsOf(state)]).toEqual([true, []]);
  });

  test("the replacing deployment records the version and instance count of an app that the canceled one had not reached", () => {
    const deployment = deploymentOf(
      [changeOf(db, db2), { ...changeOf(web, web2), scaledTo: 1 }],
      ["Restart /db", "Restart /web"],
    );
    const { made } = outcomeOf(put({ "/db": { cmd: "y" }, "/web": { cmd: "y" } }), [db, db2, web, web2], [], {
      deployment,
    });
    const both = { from: v(2), to: newVersion, worked: v(1) };
    expect(made?.changes).toEqual([
      { app: "/db", ...both },
      { app: "/web", ...both, runsAs: { version: v(1) }, scaledTo: 1 },
    ]);
  });

  test.each<[string, Record<string, JsonObject>, string[] | undefined]>([
    ["on its own, stays stopped", { "/web": { labels: { a: "b" } } }, undefined],
    [
      "together with another app, is started",
      { "/web": { labels: { a: "b" } }, "/db": { cmd: "y" } },
      ["Scale /web, Restart /db"],
    ],
  ])(
    "a new app that the canceled deployment never started starts on a label change only if another app changes too (case: %s)",
    (_, apps, steps) => {
      expect(
        outcomeOf(put(apps), [db, db2, web], [], { deployment: deploymentAfterDb(undefined, web) }).steps,
      ).toEqual(steps);
    },
  );

  const swap = (more: Partial<Deployment> = {}, to: AppDefinition | null = web2) =>
    deploymentOf(
      [changeOf(db, undefined), changeOf(web, to ?? undefined)],
      ["Stop /db", "Restart /web"],
      more,
    );
  const anew = put({ "/web": { cmd: "y" } });
  test.each<[string, Deployment, Command, string[]]>([
    [
      "the new deployment can restore an app that the canceled one removed",
      swap(),
      anew,
      ["/web", `/db ${v(1)}`],
    ],
    [
      "an app that the canceled deployment only changed is not included",
      deploymentAfterDb(web, web2),
      anew,
      ["/web"],
    ],
    ["an app that a rollback removed is not included", swap({ reverts: "f" }), anew, ["/web"]],
    ["an app removed by a deployment that only deleted apps is not included", swap({}, null), anew, ["/web"]],
    [
      "a rollback restores the removed app directly",
      swap(),
      { kind: "revertDeployment", id: "d", cancelOnly: false },
      ["/db", "/web"],
    ],
  ])(
    "the replacing deployment remembers the apps that a canceled release deleted, so that a rollback can restore them (case: %s)",
    (_, deployment, command, changes) => {
      const { made } = outcomeOf(command, [db, web, web2], [], {
        deployment,
        apps: new Map([["/web", web2]]),
      });
      expect(
        made?.changes.map(({ app, worked }) => (app === "/db" && worked ? `${app} ${worked}` : app)),
      ).toEqual(changes);
    },
  );
});

describe("a forced scale", () => {
  const settings = { deadlineSeconds: 60 };
  const scale = (instances: number, more: Partial<WantedApp> = {}, app = web2): AppsAndGroupsChange => ({
    apps: new Map([[app.id, { spec: { ...app, instances }, ...more }]]),
    force: true,
  });
  const scaled = changedInPlace(web, 2, { instances: 2 });
  const labelled = changedInPlace(web, 2, { labels: { a: "b" } });
  const restarted = { ...web2, cmd: web.cmd };

  test.each<[string, AppsAndGroupsChange, boolean]>([
    ["lets the release continue", scale(3), true],
    ["does not join it without force", { ...scale(3), force: false }, false],
    ["does not join it as a rollback", { ...scale(3), reverts: restart() }, false],
    ["does not join it when scaling to zero", scale(0), false],
    ["does not join it if a restart is requested", scale(3, { restart: "always" }), false],
    ["does not join it as part of a full app definition", scale(3, { isDescribed: true }), false],
    ["does not join it if the definition is only stored, not deployed", scale(3, { isAtRest: true }), false],
    ["does not join it if another field changes too", scale(3, {}, { ...web2, mem: 1 }), false],
  ])(
    "a forced change of only the instance count is merged into the running release instead of canceling it (case: the scale %s)",
    (_, change, goesOn) => {
      const found = deploymentsContinuedByScale(
        stateOf([web, web2], [], { deployment: restart(), settings }),
        change,
      );
      expect([...found.values()]).toEqual(goesOn ? [new Map([["/web", 3]])] : []);
    },
  );

  test.each<[string, AppDefinition | undefined, AppDefinition, string, StateOverrides, boolean]>([
    ["a restart counts as a release", web, restarted, "Restart", { settings }, true],
    ["a new app counts as a release", undefined, web2, "Scale", { settings }, true],
    ["an in-place change counts as a release", web, labelled, "Scale", { settings }, true],
    ["scaling does not count as a release", web, scaled, "Scale", { settings }, false],
    ["a release without a deadline or failure limit is not joined", web, web2, "Restart", {}, false],
    [
      "a failure limit on one app is enough",
      web,
      released(web, 2, { upgradeStrategy: { maxFailures: 1 } }),
      "Restart",
      {},
      true,
    ],
  ])(
    "is merged into a running release only if the release has a deadline or failure limit: %s",
    (_, from, to, verb, scene, goesOn) => {
      const deployment = deploymentOf([changeOf(db, db), changeOf(from, to)], [`Scale /db, ${verb} /web`]);
      expect(
        deploymentsContinuedByScale(stateOf([db, web, to], [], { deployment, ...scene }), scale(3, {}, to))
          .size,
      ).toBe(Number(goesOn));
    },
  );

  test("scaling two apps cancels both of their deployments, unless both deploy a new release", () => {
    const other = deploymentOf([changeOf(db, db)], ["Scale /db"], { id: "e" });
    const state = {
      ...stateOf([db, web, web2], [], { settings }),
      deployments: new Map([
        ["d", restart()],
        ["e", other],
      ]),
      deploying: new Map([
        ["/web", "d"],
        ["/db", "e"],
      ]),
    };
    const apps = new Map([...scale(3).apps, ...scale(3, {}, db).apps]);
    expect(deploymentsContinuedByScale(state, { apps, force: true }).size).toBe(0);
  });

  test("scaling an app that is already deployed adds a final step, and all apps get the new version", () => {
    const gone = { app: "/gone", from: v(1) };
    const deployment = deploymentOf(
      [gone, changeOf(db, db2), changeOf(web, web2)],
      ["Stop /gone", "Restart /db", "Restart /web"],
      { currentStep: 2 },
    );
    const { result, state, made, steps, warnings } = outcomeOf(
      put({ "/db": { instances: 0 } }),
      [db, db2, web, web2],
      [],
      { deployment, settings },
    );
    expect(result).toEqual({ deploymentId: "d", version: newVersion, created: false });
    expect(warnings).toEqual(["deployment d continues with the new instance count"]);
    expect(steps).toEqual(["Stop /gone", "Restart /db", "Restart /web", "Scale /db"]);
    expect(made?.changes).toStrictEqual([
      gone,
      { app: "/db", from: v(1), to: newVersion, scaledTo: 0 },
      { app: "/web", from: v(1), to: newVersion },
    ]);
    expect([...state.apps.values()]).toEqual([
      { ...db2, instances: 0, version: newVersion, lastScalingAt: newVersion, givenUp: v(2) },
      { ...web2, version: newVersion, givenUp: v(2) },
    ]);
  });

  test("scaling an app whose step is running adds no step, in a dry run or a real one", () => {
    const deployment = deploymentOf([changeOf(undefined, web)], ["Start /web", "Scale /web"], {
      currentStep: 1,
    });
    const run = (isTried: boolean) =>
      outcomeOf(put({ "/web": { instances: 3 } }, { dryRun: isTried }), [web], [], { deployment, settings });
    expect([run(false).steps, run(true).result.steps]).toEqual([["Start /web", "Scale /web"], []]);
  });
});

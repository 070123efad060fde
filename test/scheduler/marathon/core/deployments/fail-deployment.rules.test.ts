/**
 * When a deployment counts as failed, which failure action follows, and what happens to the apps that were waiting,
 * case by case.
 */
import { describe, expect, test } from "vitest";
import {
  blockingFailureOf,
  recordCancellation,
  recordFailedDeployment,
  staysBlocked,
  unstartedAppsOf,
} from "../../../../../src/scheduler/marathon/core/deployments/blocked-dependents.ts";
import {
  advanceDeployment,
  areActionInstancesReady,
} from "../../../../../src/scheduler/marathon/core/deployments/deployments.ts";
import {
  countDeploymentFailure,
  failDeploymentIfNeeded,
  overdueApp,
  recordStderrTail,
  shortestStepDeadlineMs,
} from "../../../../../src/scheduler/marathon/core/deployments/fail-deployment.ts";
import { preservedApps } from "../../../../../src/scheduler/marathon/core/deployments/preserved-apps.ts";
import { targetOf } from "../../../../../src/scheduler/marathon/core/instances/target.ts";
import { appErrorAsFailure } from "../../../../../src/scheduler/marathon/core/isolate-app-errors.ts";
import type { AppDefinition } from "../../../../../src/scheduler/marathon/model/app.ts";
import type { Deployment, FailedDeployment } from "../../../../../src/scheduler/marathon/model/deployment.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import {
  appOf,
  changedInPlace,
  changeOf,
  deploymentAfterDb,
  deploymentOf,
  draftOf,
  eventTypesIn,
  failureOf,
  type InstanceOverrides,
  instanceOf,
  instancesLike,
  is,
  moment,
  now,
  released,
  restart,
  type StateOverrides,
  stateOf,
  v,
} from "../../support/state-fixtures.ts";

const web = appOf({ healthChecks: [{}] });
const db = appOf({ healthChecks: [{}] }, "/db");
const [web2, db2] = [released(web, 2), released(db, 2)];
const blockingFailure = failureOf({ app: "/db", unstarted: ["/web"] });

describe("instance failures in a deployment", () => {
  const counted = (deployment: Deployment, maxFailures: number, app = web2) => {
    const draft = draftOf([web, web2], [], { deployment, settings: { maxFailures } });
    countDeploymentFailure(draft, instanceOf(app, "0"), "boom");
    const after = draft.state.deployments.get("d");
    return [after?.failures?.["/web"], after?.failure !== undefined];
  };
  const crowded = (chars: number) => restart({ failures: { ["x".repeat(chars - 15)]: 1 } });

  test.each<[string, Deployment, number, AppDefinition, unknown[]]>([
    ["are counted", restart(), 2, web2, [1, false]],
    ["are not counted if maxFailures is 0", restart(), 0, web2, [undefined, false]],
    [
      "are not counted before the app's step begins",
      deploymentAfterDb(web, web2),
      1,
      web2,
      [undefined, false],
    ],
    ["are not counted for instances of the previous version", restart(), 1, web, [undefined, false]],
    [
      "are not counted for an app that is being removed",
      deploymentOf([changeOf(web, undefined)], ["Stop /web"]),
      1,
      web,
      [undefined, false],
    ],
    ["are counted while the counts fit into 64 KB", crowded(65_536), 2, web2, [1, false]],
    ["are not counted once the counts exceed 64 KB", crowded(65_537), 2, web2, [undefined, false]],
    ["are counted beyond 64 KB if the failure ends the deployment", crowded(65_537), 1, web2, [1, true]],
  ])(
    "only failures of new instances count toward maxFailures, once their app's step has begun (case: failures %s)",
    (_, deployment, most, app, after) => expect(counted(deployment, most, app)).toEqual(after),
  );
});

describe("a deployment deadline", () => {
  const limited = (app: AppDefinition, deadlineSeconds: number) => ({
    ...app,
    upgradeStrategy: { ...app.upgradeStrategy, deadlineSeconds },
  });

  test("a step's deadline is the shortest among its apps", () => {
    const apps = [limited(web, 30), limited(db, 20), appOf({}, "/none")];
    const deployment = deploymentOf(
      apps.map((app) => changeOf(undefined, app)),
      ["Scale /web, Scale /db, Scale /none"],
    );
    expect(shortestStepDeadlineMs(stateOf(apps), deployment)).toBe(20_000);
  });

  test.each([
    [undefined, 0, Number.POSITIVE_INFINITY],
    ["f", 0, 30_000],
    ["f", 20, 20_000],
  ])(
    "a rollback to a version without a deadline uses the failed version's deadline (reverted deployment: %s, target's deadline: %i s)",
    (reverts, own, ms) => {
      expect(
        shortestStepDeadlineMs(stateOf([limited(web, 30), limited(web2, own)]), restart({ reverts })),
      ).toBe(ms);
    },
  );

  test.each<[string, Partial<Deployment>, InstanceOverrides, number, string | undefined]>([
    ["is missed if a new instance is unhealthy", {}, is.ill, 0, "/web"],
    ["is not missed while the deployment is paused", { pausedAfterMs: 1 }, is.ill, 0, undefined],
    [
      "is not missed if an old instance is less than a minute late in stopping",
      {},
      is.serving,
      122_999,
      undefined,
    ],
    ["is missed if an old instance is a minute late in stopping", {}, is.serving, 123_000, "/web"],
  ])(
    "a deployment misses its deadline if an app's step stays unfinished for too long (case: the deadline %s)",
    (_, more, looks, endingMs, late) => {
      const kills = new Map([["web.old", { since: now - endingMs, attempts: 1, nextAt: now }]]);
      const all = [instanceOf(web2, "0", looks), instanceOf(web, "old", is.ending)];
      expect(
        overdueApp(
          stateOf([web, web2], all, { kills, settings: { deadlineSeconds: 3 } }),
          restart(more),
          now,
        ),
      ).toBe(late);
    },
  );
});

describe("an overdue deployment", () => {
  const overdue = (
    apps: AppDefinition[],
    all: Instance[],
    deployment: Deployment,
    scene: StateOverrides = {},
  ) => {
    const draft = draftOf(apps, all, { deployment, settings: { deadlineSeconds: 3 }, ...scene });
    failDeploymentIfNeeded(draft, "d");
    return { draft, told: draft.state.failedDeployments.get("d") };
  };

  test("names the new instance that runs but does not serve, and the version that it rolls back to", () => {
    const all = [instanceOf(web, "old", is.ill), ...instancesLike(web2, is.starting, is.serving, is.ill)];
    const { draft, told } = overdue([web, web2], all, restart());
    expect(told).toEqual({
      id: "d",
      version: v(2),
      at: moment.date,
      app: "/web",
      remedy: "rollback",
      worked: v(1),
      reason: expect.stringMatching(/^\/web missed its deployment deadline after 3 s; /),
      instance: { id: "web.2", agentId: "a1", host: "a1" },
    });
    expect(eventTypesIn(draft)).toEqual(["deployment_failed", "deployment_info"]);
    expect(draft.writes.map(({ kind }) => kind)).toEqual([
      "deployment",
      "app",
      "version",
      "deployment",
      "failed",
    ]);
  });

  test.each([
    [web2, Date.parse(v(2)), "; the last failure, on a1: boom"],
    [web2, Date.parse(v(1)), ""],
    [web, Date.parse(v(2)), ""],
  ])("reports the app's last failure only if it belongs to this deployment (%#)", (app, at, words) => {
    const failures = new Map([["/web", { ...appErrorAsFailure(app, "boom", at), host: "a1" }]]);
    expect(overdue([web, web2], [], restart(), { failures }).told?.reason).toBe(
      `/web missed its deployment deadline after 3 s${words}`,
    );
  });

  const same = { ...web2, cmd: web.cmd, instances: 1 };
  const again = changedInPlace(web, 2);
  test.each<[string, AppDefinition, InstanceOverrides[], Partial<Deployment>, string]>([
    ["a rollback is held", web2, [], { reverts: "f" }, "hold"],
    ["a redeployment of the same definition is held", again, [], {}, "hold"],
    ["a restart with a healthy new instance is held", same, [is.serving, is.ill], {}, "hold"],
    [
      "a restart without a healthy new instance is rolled back",
      same,
      [is.ending, is.ill, { ...is.serving, configVersion: v(1) }],
      {},
      "rollback",
    ],
    ["a release is rolled back even with a healthy new instance", web2, [is.serving, is.ill], {}, "rollback"],
  ])(
    "is rolled back if it is a release, but left as it is if it is a rollback or changes no definition (case: %s)",
    (_, to, looks, more, remedy) => {
      const { told } = overdue([web, to], instancesLike(to, ...looks), restart(more, to));
      expect([told?.remedy, told?.worked]).toEqual([remedy, more.reverts === undefined ? v(1) : undefined]);
    },
  );

  test("is rolled back if it also adds an app, and that app is removed", () => {
    const deployment = deploymentOf(
      [changeOf(web, same), changeOf(undefined, db)],
      ["Restart /web, Scale /db"],
    );
    const { draft, told } = overdue([web, same, db], instancesLike(same, is.serving, is.ill), deployment);
    expect([told?.remedy, [...draft.state.apps.keys()]]).toEqual(["rollback", ["/web"]]);
  });

  test("is rolled back even if another app of its step serves", () => {
    const deployment = deploymentOf([changeOf(db, db2), changeOf(web, web2)], ["Restart /db, Restart /web"]);
    expect(overdue([db, db2, web, web2], instancesLike(db2, is.serving), deployment).told?.remedy).toBe(
      "rollback",
    );
  });

  test("is left as it is, not rolled back, if all new instances serve and only an old one fails to stop", () => {
    const kills = new Map([["web.old", { since: 0, attempts: 1, nextAt: now }]]);
    const all = [instanceOf(web2, "0", is.serving), instanceOf(web, "old", is.ending)];
    expect(overdue([web, web2], all, restart(), { kills }).told?.remedy).toBe("hold");
  });

  test.each([
    [changedInPlace(web, 2, { instances: 9 }), 3],
    [web2, 2],
  ])(
    "keeps the serving instances in its rollback, even if they exceed the restored instance count (%#)",
    (to, instances) => {
      const all = instancesLike(web, is.serving, is.serving, is.ending, is.ill, {
        ...is.serving,
        configVersion: v(0),
      });
      expect(overdue([web, to], all, restart({}, to)).draft.state.apps.get("/web")?.instances).toBe(
        instances,
      );
    },
  );

  test("blocks new apps that it never reached from starting, and lifts an earlier failure's block on the apps that it reached", () => {
    const earlier = failureOf({ unstarted: ["/db", "/other"] });
    const { draft, told } = overdue([db, db2, web], [], deploymentAfterDb(undefined, web), {
      failed: [earlier],
    });
    expect([draft.state.failedDeployments.get("f")?.unstarted, told?.unstarted]).toEqual([
      ["/other"],
      ["/web"],
    ]);
  });

  test("stores the failed instance's last stderr lines when they arrive later", () => {
    const draft = draftOf([], [], { failed: [failureOf()] });
    for (const id of ["f", "other"]) recordStderrTail(draft, id, "oops");
    expect(draft.writes).toEqual([{ kind: "failed", id: "f", value: failureOf({ stderr: "oops" }) }]);
  });
});

describe("an app that a failed or canceled deployment never reached", () => {
  test.each<[string, AppDefinition, InstanceOverrides[], boolean]>([
    ["is blocked from starting", web2, [], true],
    ["is not blocked if it has instances", web2, [{}], false],
    ["is not blocked once it is scaled", changedInPlace(web2, 3, { instances: 2 }), [], false],
    ["is not blocked once it is restarted", { ...web2, lastConfigChangeAt: v(3) }, [], false],
    ["is the only app that is blocked", db, [], false],
  ])(
    "the app is blocked from starting until it is scaled or restarted, unless it has instances (case: it %s)",
    (_, app, looks, isOff) => {
      expect(
        blockingFailureOf(
          stateOf([app], instancesLike(app, ...looks), { failed: [blockingFailure] }),
          app,
        ) !== undefined,
      ).toBe(isOff);
    },
  );

  const labelled = changedInPlace(web, 3, { labels: { a: "b" } });
  test.each<[string, AppDefinition[], AppDefinition, InstanceOverrides[], boolean]>([
    ["stays blocked after a label change", [db], labelled, [is.ill], true],
    [
      "is unblocked by a label change if the failed app has a ready instance",
      [db],
      labelled,
      [is.ill, is.serving],
      false,
    ],
    ["is unblocked by a label change if the failed app was deleted", [], labelled, [], false],
    [
      "is unblocked by a change to its dependencies",
      [db],
      changedInPlace(web, 3, { dependencies: ["/other"] }),
      [],
      false,
    ],
  ])(
    "a blocked app may start after a change only if its failed dependency no longer holds it back (case: it %s)",
    (_, others, to, looks, stays) => {
      expect(
        staysBlocked(
          stateOf([...others, web], instancesLike(db, ...looks), { failed: [blockingFailure] }),
          { from: web, to },
          now,
        ),
      ).toBe(stays);
    },
  );

  test.each<[string, Deployment, FailedDeployment[], string[]]>([
    ["counts as unstarted if it is new", deploymentAfterDb(undefined, web), [], ["/web"]],
    [
      "counts as unstarted if it was already blocked",
      deploymentAfterDb(web, web2),
      [blockingFailure],
      ["/web"],
    ],
    ["does not count as unstarted if it was running before", deploymentAfterDb(web, web2), [], []],
    [
      "does not count as unstarted if it was to be removed",
      deploymentAfterDb(web, undefined),
      [blockingFailure],
      [],
    ],
    [
      "does not count as unstarted once its step has begun",
      deploymentAfterDb(undefined, web, { currentStep: 1 }),
      [],
      [],
    ],
  ])(
    "the app is recorded as never started only if it is new or was already blocked from starting (case: it %s)",
    (_, deployment, failed, apps) =>
      expect(unstartedAppsOf(stateOf([db, db2, web, web2], [], { failed }), deployment)).toEqual(apps),
  );

  const next = (isAlone: boolean, ...ids: string[]) => ({
    apps: new Map(ids.map((id) => [id, {}])),
    isAlone,
  });
  test.each<[string, Deployment, ReturnType<typeof next> | undefined, object | undefined]>([
    [
      "when the deployment is canceled",
      deploymentAfterDb(undefined, web),
      undefined,
      { unstarted: ["/web"] },
    ],
    [
      "when another deployment takes over its dependency",
      deploymentAfterDb(undefined, web),
      next(true, "/db"),
      { unstarted: ["/web"] },
    ],
    [
      "when another deployment changes only this app",
      deploymentAfterDb(undefined, web),
      next(true, "/web"),
      { unstarted: ["/web"] },
    ],
    [
      "not when another deployment starts both apps in order",
      deploymentAfterDb(undefined, web),
      next(false, "/db", "/web"),
      undefined,
    ],
    [
      "with no unstarted app, the cancellation is recorded for the app in progress",
      deploymentAfterDb(web, web2),
      undefined,
      {},
    ],
    [
      "nothing is recorded if the app in progress was only being removed",
      deploymentOf([changeOf(db, undefined)], ["Stop /db"]),
      undefined,
      undefined,
    ],
  ])("the app is recorded as blocked from starting (case: %s)", (_, deployment, by, kept) => {
    const draft = draftOf([db, db2, web, web2]);
    recordCancellation(draft, deployment, by);
    const stop = {
      id: "d",
      version: v(2),
      at: moment.date,
      app: "/db",
      reason: "the deployment was canceled",
      isStopped: true,
      remedy: "hold",
    };
    expect(draft.state.failedDeployments.get("d")).toEqual(kept && { ...stop, ...kept });
  });

  test("the app is no longer blocked from starting once a later deployment reaches it, even if that one is canceled", () => {
    const draft = draftOf([db, db2, web], [], {
      failed: [blockingFailure, failureOf({ id: "g", unstarted: ["/other"] })],
    });
    recordCancellation(draft, deploymentAfterDb(undefined, web, { currentStep: 1 }), next(true, "/web"));
    expect(draft.writes).toEqual([{ kind: "failed", id: "f", value: { ...blockingFailure, unstarted: [] } }]);
  });

  test("is unblocked when a later deployment advances to it", () => {
    const draft = draftOf([db, db2, web], instancesLike(db2, is.serving), {
      failed: [blockingFailure],
      deployment: deploymentAfterDb(undefined, web),
    });
    advanceDeployment(draft, "d");
    expect(draft.state.failedDeployments.get("f")?.unstarted).toEqual([]);
  });

  test("is no longer blocked from starting once fifty later failed deployments push that one out of the history", () => {
    const draft = draftOf([], [], {
      failed: [blockingFailure, ...Array.from({ length: 49 }, (_, at) => failureOf({ id: `f${at}` }))],
    });
    recordFailedDeployment(draft, failureOf({ id: "last" }));
    expect([draft.state.failedDeployments.size, [...draft.dirty]]).toEqual([50, ["/web"]]);
  });

  const named = appOf({ instances: 3, labels: { HAPROXY_0_VHOST: "a.test", team: "a" } });
  const to = (instances: number) => changedInPlace(named, 2, { instances, labels: {} });
  test.each<
    [string, AppDefinition | undefined, AppDefinition | undefined, Partial<Deployment>, object | undefined]
  >([
    ["keeps its instance count", named, to(1), {}, to(3)],
    [
      "also keeps its virtual host if it was to be scaled to zero",
      named,
      to(0),
      {},
      { ...to(3), labels: { HAPROXY_0_VHOST: "a.test" } },
    ],
    ["has nothing to restore if its instance count is unchanged", named, to(3), {}, undefined],
    ["has nothing to restore if it is new", undefined, to(1), {}, undefined],
    ["has nothing to restore if it is being removed", named, undefined, {}, undefined],
    ["has nothing to restore in a rollback", named, to(1), { reverts: "f" }, undefined],
  ])(
    "the app gets its previous instance count back if the deployment would have changed it (case: it %s)",
    (_, from, after, more, spec) => {
      const spared = preservedApps(
        stateOf([db, db2, named, after ?? named]),
        deploymentAfterDb(from, after, more),
      ).get("/web");
      expect(spared?.spec).toEqual(spec && { ...spec, lastScalingAt: v(2) });
      expect(spared?.isAtRest).toBe(spec && true);
    },
  );
});

describe("an app's target instance count", () => {
  const five = appOf({ healthChecks: [{}], instances: 5 });
  const one = released(five, 2, { instances: 1 });
  const mixed = [is.serving, is.unjudged, is.unready, is.ending, is.ill];
  const walking = (currentStep: number, ...steps: string[]) =>
    deploymentOf([changeOf(five, one)], steps, { currentStep });

  test.each<[string, Deployment, InstanceOverrides[], number, string]>([
    ["before the app's step: the previous count", deploymentAfterDb(five, one), [], 5, "keep"],
    [
      "before the app's step: the count that it was scaled to meanwhile",
      { ...deploymentAfterDb(five, one), changes: [{ ...changeOf(five, one), scaledTo: 3 }] },
      [],
      3,
      "keep",
    ],
    [
      "before the app's step in a rollback: the count being restored",
      deploymentAfterDb(five, one, { reverts: "f" }),
      [],
      1,
      "keep",
    ],
    [
      "before the app's step in a rollback: the number of serving instances, if higher",
      deploymentAfterDb(five, one, { reverts: "f" }),
      mixed,
      2,
      "keep",
    ],
    ["in a Start step: none", walking(0, "Start /web"), [], 0, "keep"],
    [
      "in a Restart step: only instances of the new version count",
      walking(0, "Restart /web"),
      [],
      1,
      "upgrade",
    ],
    ["afterwards: any", walking(1, "Restart /web", "Scale /db"), [], 1, "keep"],
    ["in a Scale step: instances of any version count", walking(0, "Scale /web"), [], 1, "keep"],
  ])(
    "the target count depends on the deployment's progress (%s)",
    (_, deployment, looks, instances, mode) => {
      expect(
        targetOf(stateOf([five, one], instancesLike(five, ...looks), { deployment }), "/web"),
      ).toMatchObject({ instances, mode });
    },
  );

  const unique = { constraints: [["hostname", "UNIQUE"]], healthChecks: [{}], instances: 2 };
  const moving = (host: string): InstanceOverrides => ({ ...is.serving, host, isToBeReplaced: true });
  test.each<[string, InstanceOverrides[], boolean]>([
    [
      "an instance that is due for replacement counts",
      [{ ...is.serving, isToBeReplaced: false }, moving("a2")],
      true,
    ],
    [
      "an instance due for replacement does not count on the same host as its replacement",
      [{ ...is.serving, isToBeReplaced: false }, moving("a1")],
      false,
    ],
    ["two instances due for replacement on one host do not both count", [moving("a1"), moving("a1")], false],
  ])(
    "under a UNIQUE constraint, only instances on different hosts count toward the target: %s",
    (_, looks, serves) => {
      const app = appOf({ ...unique, constraints: [...unique.constraints, ["rack", "UNIQUE"]] });
      const deployment = deploymentOf([changeOf(undefined, app)], ["Scale /web"]);
      const action = { action: "ScaleApplication", app: "/web" } as const;
      expect(
        areActionInstancesReady(stateOf([app], instancesLike(app, ...looks)), deployment, action, now),
      ).toBe(serves);
    },
  );
});

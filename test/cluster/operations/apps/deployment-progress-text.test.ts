import { describe, expect, test } from "vitest";
import {
  describeUnmetGoal,
  unfinishedStepsText,
  waitingLines,
} from "../../../../src/cluster/operations/apps/deployment-progress-text.ts";
import type { Task } from "../../../../src/console/shared/marathon.ts";
import { parseWarningHeader } from "../../../../src/console/shared/warnings.ts";
import { commonIdPrefix } from "../../../../src/scheduler/marathon/model/path-id.ts";
import { appOf, versions } from "./app-fixture.ts";

const deploymentOf = (action = "ScaleApplication", ...ids: readonly string[]) => ({
  id: "d",
  version: versions.now,
  affectedApps: ["/www"],
  currentActions: (ids.length === 0 ? ["/www"] : ids).map((app) => ({ action, app })),
  currentStep: 1,
  totalSteps: 1,
});
const taskOf = (version: string, alive?: boolean) => ({
  id: "t",
  appId: "/www",
  host: "s1",
  slaveId: "S1",
  ports: [],
  stagedAt: "",
  state: "TASK_RUNNING",
  version,
  healthCheckResults:
    alive === undefined
      ? undefined
      : [{ alive, lastFailure: null, lastFailureCause: alive ? null : "HTTP 404" }],
});
const failure = {
  appId: "/www",
  taskId: "t",
  host: "s1",
  slaveId: "S1",
  state: "TASK_FAILED",
  timestamp: versions.later,
  message: "Command exited with status 3",
  version: versions.now,
};

const textsOf = (...given: Parameters<typeof waitingLines>) => waitingLines(...given).map(({ text }) => text);

describe("a deployment's progress text", () => {
  test("shows the running count, the last failure and the next retry", () => {
    const app = appOf({ tasks: [taskOf(versions.now)], lastTaskFailure: failure });
    const entry = {
      app: { id: "/www" },
      count: 1,
      since: "",
      delay: { timeLeftSeconds: 7, overdue: false },
      processedOffersSummary: { rejectSummaryLastOffers: [] },
    };
    const [line = ""] = textsOf(deploymentOf(), [app], [entry]);
    expect(line).toBe(
      "/www: 1 of 2 instances running; last failure: Command exited with status 3 (on s1); retrying in 7 s after a failure",
    );
    const gistAt = (timeLeftSeconds: number, overdue = false) =>
      waitingLines(deploymentOf(), [app], [{ ...entry, delay: { timeLeftSeconds, overdue } }])[0]?.gist;
    expect(gistAt(7)).toBe(gistAt(6));
    expect(gistAt(7)).not.toBe(gistAt(0, true));
  });

  test("a progress line is not treated as new if Marathon only rewords the same reason for waiting", () => {
    const gistAt = (reason: string, gist: string) =>
      waitingLines(
        { ...deploymentOf(), waitsFor: [{ app: "/www", reasons: [reason], gist }] },
        [appOf({})],
        [],
      )[0]?.gist;
    expect(gistAt("one", "same")).toBe(gistAt("two", "same"));
    expect(gistAt("one", "same")).not.toBe(gistAt("one", "other"));
  });

  test("shows Marathon's reason, and the last failure unless the reason includes it", () => {
    const app = appOf({ tasks: [taskOf(versions.now)], lastTaskFailure: failure });
    const line = (tellsFailure?: boolean) =>
      textsOf({ ...deploymentOf(), waitsFor: [{ app: "/www", reasons: ["why"], tellsFailure }] }, [app], []);
    expect(line(true)).toEqual(["/www: 1 of 2 instances running; why"]);
    expect(line()).toEqual([
      "/www: 1 of 2 instances running; last failure: Command exited with status 3 (on s1); why",
    ]);
  });

  test("omits failures from before the deployment began", () => {
    const app = appOf({
      tasks: [taskOf(versions.now)],
      lastTaskFailure: { ...failure, timestamp: versions.old },
    });
    expect(textsOf(deploymentOf(), [app], [])).toEqual(["/www: 1 of 2 instances running"]);
  });

  test("shows pending health checks and remaining old instances", () => {
    const tasks = [taskOf(versions.now, true), taskOf(versions.now, false), taskOf(versions.old, true)];
    expect(textsOf(deploymentOf(), [appOf({ tasks, healthChecks: [{}] })], [])).toEqual([
      "/www: 2 of 2 new instances running, 1 healthy (HTTP 404), 1 old remaining",
    ]);
  });

  test("counts replaced instances as old during a rollback, although they are newer", () => {
    const tasks = [taskOf(versions.now, false), taskOf(versions.later, true), taskOf(versions.later, true)];
    const waitsFor = [{ app: "/www", reasons: [], outdated: [versions.later] }];
    expect(textsOf({ ...deploymentOf(), waitsFor }, [appOf({ tasks, healthChecks: [{}] })], [])).toEqual([
      "/www: 1 of 2 new instances running, 0 healthy, 2 old remaining",
    ]);
  });

  test("shows no counts for an app that is scaled to zero", () => {
    const app = appOf({ instances: 0, tasks: [taskOf(versions.old)] });
    expect(textsOf(deploymentOf(), [app], [])).toEqual(["/www: stopping instances"]);
  });

  test("does not count an instance as healthy if a newly added health check has never passed", () => {
    const healthCheckResults = [
      { alive: true, lastSuccess: null, lastFailure: null, lastFailureCause: null },
    ];
    const tasks = [{ ...taskOf(versions.now), healthCheckResults }];
    expect(textsOf(deploymentOf(), [appOf({ tasks, healthChecks: [{}] })], [])).toEqual([
      "/www: 1 of 2 instances running, 0 healthy",
    ]);
  });

  test("shows stopping apps, and lists at most five apps", () => {
    expect(textsOf(deploymentOf("StopApplication"), [appOf({})], [])).toEqual(["/www: stopping instances"]);
    const many = deploymentOf("StopApplication", ..."abcdefg");
    expect(textsOf(many, [], []).slice(4)).toEqual(["e: stopping instances", "and 2 more apps"]);
  });

  test("lists the app that is being waited for first", () => {
    const many = deploymentOf("ScaleApplication", ..."abcdef", "/www");
    const waitsFor = [{ app: "/www", reasons: ["s1: 1 CPU short"] }];
    const apps = [..."abcdef", "/www"].map((id) => appOf({ id }));
    expect(textsOf({ ...many, waitsFor }, apps, [])[0]).toBe(
      "/www: 0 of 2 instances running; s1: 1 CPU short",
    );
  });
});

describe("a finished deployment", () => {
  const started = { deploymentId: "d", version: versions.now };
  const ended = (app = appOf({}), isRemoval = false) =>
    describeUnmetGoal(started, { ids: ["/www"], apps: [app], isRemoval });

  test("the deployment succeeded if all instances run", () => expect(ended()).toBeUndefined());
  test("the deployment failed if some instances do not run", () => {
    expect(ended(appOf({ tasksRunning: 1, lastTaskFailure: failure }))).toBe(
      "/www: 1 of 2 instances running; last failure: Command exited with status 3 (on s1)",
    );
  });
  test("the deployment failed if instances run but fail their health checks", () => {
    const sick = appOf({ tasksHealthy: 1, tasksUnhealthy: 1, waitsFor: ["s1: the check / fails"] });
    expect(ended(sick)).toBe("/www: 1 of 2 instances is unhealthy; s1: the check / fails");
    expect(ended({ ...sick, tasksRunning: 3, tasksHealthy: 2 })).toBeUndefined();
  });
  test("the deployment failed if another deployment replaced it", () => {
    expect(ended(appOf({ version: versions.later }))).toContain("changed by another deployment");
  });
  test("the deployment succeeded despite concurrent changes to an app that it did not affect", () => {
    const beside = (...apps: readonly ReturnType<typeof appOf>[]) =>
      describeUnmetGoal(started, { ids: ["/www"], affected: ["/db"], apps, isRemoval: false });
    expect(beside(appOf({ version: versions.later, tasksRunning: 1 }))).toBeUndefined();
    expect(beside()).toBeUndefined();
    expect(beside(appOf({ tasksRunning: 1 }))).toContain("1 of 2");
  });
  test("an autoscaled app that the deployment did not affect needs only its minimum", () => {
    const withRunning = (tasksRunning: number, affected: string) => {
      const apps = [appOf({ instances: 7, tasksRunning, autoscale: { min: 2, max: 10 } })];
      return describeUnmetGoal(started, { ids: ["/www"], affected: [affected], apps, isRemoval: false });
    };
    expect(withRunning(2, "/db")).toBeUndefined();
    expect(withRunning(1, "/db")).toContain("1 of 7");
    expect(withRunning(2, "/www")).toContain("2 of 7");
  });
  test("the deployment failed if it was stopped while old instances remained or new ones had not passed their health check", () => {
    const [fresh, old] = [taskOf(versions.now, true), taskOf("2000-01-01T00:00:00.000Z", true)];
    const undone = (action: string, ...tasks: readonly Task[]) =>
      unfinishedStepsText(deploymentOf(action), [appOf({ healthChecks: [{}], tasks })]);
    expect(undone("RestartApplication", fresh, fresh)).toBeUndefined();
    expect(undone("RestartApplication", fresh, old)).toContain("1 old remaining");
    expect(undone("RestartApplication", fresh, fresh, { ...old, state: "TASK_UNREACHABLE" })).toBeUndefined();
    expect(undone("ScaleApplication", fresh, old)).toBeUndefined();
    expect(undone("ScaleApplication", fresh, taskOf(versions.now))).toContain("passed for 1 of 2");
    const unproven = { alive: true, lastSuccess: null, lastFailure: null, lastFailureCause: null };
    expect(undone("ScaleApplication", fresh, { ...fresh, healthCheckResults: [unproven] })).toContain(
      "stopped",
    );
  });
  test("a rollback failed if it was stopped early, even though the remaining instances have a newer version", () => {
    const app = appOf({ tasks: [taskOf(versions.later)], waitsFor: ["1 instance is of an older version"] });
    expect(unfinishedStepsText(deploymentOf("RestartApplication"), [app])).toContain(
      "stopped before it finished",
    );
    expect(unfinishedStepsText(deploymentOf("ScaleApplication"), [app])).toBeUndefined();
  });
  test("the deployment failed if it was stopped before it reached an app's step", () => {
    const steps = ["/db", "/www"].map((app) => ({ actions: [{ action: "RestartApplication", app }] }));
    const last = { ...deploymentOf("RestartApplication", "/db"), steps };
    const undone = (version: string) => unfinishedStepsText(last, [appOf({ tasks: [taskOf(version)] })]);
    expect(undone("2000-01-01T00:00:00.000Z")).toContain("stopped before it finished; /www");
    expect(undone(versions.now)).toBeUndefined();
  });
  test("the deployment failed if a newly added readiness check has not passed", () => {
    const undone = (...waitsFor: string[]) =>
      unfinishedStepsText(deploymentOf("ScaleApplication"), [appOf({ readinessChecks: [{}], waitsFor })]);
    expect([undone(), undone("a1: not ready")]).toEqual([
      undefined,
      expect.stringContaining("a1: not ready"),
    ]);
  });
  test("a deployment that removes an app succeeded only if the app is gone", () => {
    expect(ended(appOf({}), true)).toContain("still exists");
    expect(describeUnmetGoal(started, { ids: ["/www"], apps: [], isRemoval: true })).toBeUndefined();
    expect(describeUnmetGoal(started, { ids: ["/www"], apps: [], isRemoval: false })).toContain(
      "was destroyed",
    );
  });
});

test("commonIdPrefix returns the common prefix of app ids", () => {
  expect(commonIdPrefix(["/shop/web", "/shop/worker"])).toBe("/shop/w");
  expect(commonIdPrefix(["/a"])).toBe("/a");
  expect(commonIdPrefix([])).toBe("");
});

test("Warning headers are parsed with their escaped quotes and commas", () => {
  const header = '299 marathon "/a is odd; did you mean \\"b\\"?", 299 marathon "x, y"';
  expect(parseWarningHeader(header)).toEqual(['/a is odd; did you mean "b"?', "x, y"]);
  expect(parseWarningHeader(undefined)).toEqual([]);
});

test("progress lists both a stopping and a starting app, and omits health while no instance runs", () => {
  const currentActions = [
    { app: "/old", action: "StopApplication" },
    { app: "/www", action: "ScaleApplication" },
  ];
  const apps = [appOf({ id: "/old" }), appOf({ healthChecks: [{}] })];
  expect(textsOf({ ...deploymentOf(), currentActions }, apps, [])).toEqual([
    "/old: stopping instances",
    "/www: 0 of 2 instances running",
  ]);
});

test('exactly five apps get one line each and no "more" line', () => {
  expect(textsOf(deploymentOf("ScaleApplication", "/a", "/b", "/c", "/d", "/e"), [], [])).toHaveLength(5);
});

test("an instance is healthy only if all its checks pass, and the currently failing check is quoted", () => {
  const healthCheckResults = [
    { alive: true, lastFailure: null, lastFailureCause: "long ago" },
    { alive: false, lastFailure: null, lastFailureCause: "HTTP 404" },
  ];
  const app = appOf({
    healthChecks: [{}, {}],
    tasks: [{ ...taskOf(versions.now), healthCheckResults }, taskOf(versions.old, true)],
  });
  const howFar = "/www: 1 of 2 new instances running, 0 healthy (HTTP 404), 1 old remaining";
  expect(textsOf(deploymentOf(), [app], [])).toEqual([howFar]);
  expect(unfinishedStepsText(deploymentOf("RestartApplication"), [app])).toBe(
    `the deployment was stopped before it finished; ${howFar}`,
  );
});

test("a staging instance counts as neither running, healthy nor old", () => {
  const tasks = [taskOf(versions.now, false), { ...taskOf(versions.now, true), state: "TASK_STAGING" }];
  expect(textsOf(deploymentOf(), [appOf({ tasks, healthChecks: [{}] })], [])).toEqual([
    "/www: 1 of 2 instances running, 0 healthy (HTTP 404)",
  ]);
});

test("queued apps of the current step come first, and other queued apps are omitted", () => {
  const queue = ["/other", "/b"].map((id) => ({
    app: { id },
    count: 1,
    since: "",
    waitsFor: ["room"],
    gist: "cpus",
    delay: { timeLeftSeconds: 0, overdue: true },
    processedOffersSummary: { rejectSummaryLastOffers: [] },
  }));
  expect(waitingLines(deploymentOf("ScaleApplication", "/a", "/b"), [appOf({ id: "/b" })], queue)).toEqual([
    { app: "/b", text: "/b: 0 of 2 instances running; room", gist: "/b: 0 of 2 instances running; cpus" },
    { app: "/a", text: "/a: stopping instances", gist: "/a: stopping instances" },
  ]);
});

test("a deployment does not count as failed for an instance that has no health check result yet, or for a stopping app's checks", () => {
  const apps = [appOf({ tasksHealthy: 1, healthChecks: [{}] })];
  expect(
    describeUnmetGoal(
      { deploymentId: "d", version: versions.now },
      { ids: ["/www"], apps, isRemoval: false },
    ),
  ).toBeUndefined();
  expect(unfinishedStepsText(deploymentOf("StopApplication"), apps)).toBeUndefined();
});

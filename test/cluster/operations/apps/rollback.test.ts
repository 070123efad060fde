import { expect, test } from "vitest";
import {
  changedLines,
  failedVersions,
  isRollbackTarget,
  neverServed,
  rollbackBody,
} from "../../../../src/cluster/operations/apps/rollback.ts";
import { appOf, versions } from "./app-fixture.ts";

const then = appOf({ version: versions.old, instances: 2, cmd: "serve" });

test("a rollback sends only the version, so that instances of that version are kept", () => {
  expect(rollbackBody(appOf({ instances: 2 }), then)).toEqual({ version: versions.old });
  const midway = appOf({ instances: 9, deployments: [{ id: "d" }] });
  expect(rollbackBody(midway, then)).toEqual({ version: versions.old });
});

test("an app that was scaled since keeps its current instance count", () => {
  const body = rollbackBody(appOf({ instances: 9 }), then);
  expect(body).toMatchObject({ instances: 9, cmd: "serve" });
  expect(body).not.toHaveProperty("version");
});

test("a version counts as failed if its app caused a deployment to fail, or if the failed deployment was rolled back", () => {
  const failed = { id: "d", reason: "", appId: "/www", onFailure: "hold" };
  const all = [
    { ...failed, version: "1" },
    { ...failed, version: "2", appId: "/db", onFailure: "rollback" },
    { ...failed, version: "3", appId: "/db" },
  ];
  expect([...failedVersions(appOf({}), all)]).toEqual(["1", "2"]);
});

test("a version newer than all serving instances counts as never having served", () => {
  const at = (lastConfigChangeAt: string) => appOf({ versionInfo: { lastConfigChangeAt } });
  const task = {
    id: "t",
    appId: "/www",
    host: "h",
    slaveId: "s",
    ports: [],
    stagedAt: "",
    state: "TASK_RUNNING",
  };
  const healthCheckResults = [{ alive: true, lastFailure: null, lastFailureCause: null }];
  const now = appOf({
    healthChecks: [{}],
    tasks: [
      { ...task, version: "1", healthCheckResults },
      { ...task, version: "3" },
    ],
  });
  expect([neverServed(at("2"), now), neverServed(at("1"), now)]).toEqual([true, false]);
});

test("a rollback during a scale or restart undoes only that operation, not the release that is serving", () => {
  const task = {
    id: "t",
    appId: "/www",
    host: "h",
    slaveId: "s",
    ports: [],
    stagedAt: "",
    state: "TASK_RUNNING",
  };
  const before = appOf({ instances: 1, versionInfo: { lastConfigChangeAt: "2" } });
  const midway = (...served: string[]) =>
    appOf({
      instances: 6,
      deployments: [{ id: "d" }],
      tasks: served.map((version) => ({ ...task, version })),
    });
  expect(isRollbackTarget(before, midway("2", "3"))).toBe(true);
  expect(isRollbackTarget({ ...before, instances: 0 }, midway())).toBe(true);
  expect(isRollbackTarget(before, { ...midway("2"), deployments: [] })).toBe(false);
  // A release that has not taken over, or has no serving instance, is the one to undo.
  expect([isRollbackTarget(before, midway("1", "2")), isRollbackTarget(before, midway())]).toEqual([
    false,
    false,
  ]);
});

test("a rollback lists each value that it changes", () => {
  const now = appOf({ cmd: "serve --fast", instances: 9 });
  expect(changedLines(now, then)).toEqual(["  cmd: serve --fast → serve"]);
  const midway = { ...now, deployments: [{ id: "d" }] };
  expect(changedLines(midway, then)).toContain("  instances: 9 → 2");
});

test.each([
  [[], true],
  [[versions.old, versions.now], true],
  [[versions.old], false],
])(
  "the previous configuration is no rollback target if all running instances predate it (instance versions: %j; valid target: %s)",
  (running, isSo) => {
    const tasks = running.map((version) => ({
      id: "t",
      appId: "/www",
      host: "s1",
      slaveId: "S",
      ports: [],
      stagedAt: "",
      state: "TASK_RUNNING",
      version,
    }));
    expect(
      isRollbackTarget(appOf({ cmd: "serve" }), appOf({ cmd: "other", version: versions.later, tasks })),
    ).toBe(isSo);
  },
);

test("a rollback keeps a lower instance count, and skips a version that differs only in instance count", () => {
  const now = appOf({ instances: 1, cmd: "serve" });
  expect([isRollbackTarget(then, now), changedLines(now, then)]).toEqual([false, []]);
  expect(rollbackBody(now, then)).toMatchObject({ instances: 1, cmd: "serve" });
});

test.each([
  ["TASK_RUNNING", true, true],
  ["TASK_STAGING", true, false],
  ["TASK_RUNNING", false, false],
])(
  "an instance counts as serving only if it is running and healthy (state: %s; healthy: %s; serving: %s)",
  (state, alive, serves) => {
    const task = {
      id: "t",
      appId: "/www",
      host: "h",
      slaveId: "s",
      ports: [],
      stagedAt: "",
      version: versions.old,
    };
    const healthCheckResults = [true, alive].map((alive) => ({
      alive,
      lastFailure: null,
      lastFailureCause: null,
    }));
    expect(neverServed(appOf({}), appOf({ tasks: [{ ...task, state, healthCheckResults }] }))).toBe(serves);
  },
);

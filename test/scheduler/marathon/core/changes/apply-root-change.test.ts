/** How commands change apps and groups, and what they reply. */

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { applyAppsAndGroupsChange } from "../../../../../src/scheduler/marathon/core/changes/apply-root-change.ts";
import { prematureVhostSwitchError } from "../../../../../src/scheduler/marathon/core/changes/early-handover.ts";
import { handleCommand } from "../../../../../src/scheduler/marathon/core/changes/handle-command.ts";
import { groupExists } from "../../../../../src/scheduler/marathon/core/changes/handle-group.ts";
import { reusableConfigVersion } from "../../../../../src/scheduler/marathon/core/changes/reusable-config.ts";
import {
  portsFromHaproxyLabels,
  ServicePorts,
} from "../../../../../src/scheduler/marathon/core/changes/service-ports.ts";
import { addToVersionHistory } from "../../../../../src/scheduler/marathon/core/changes/version-history.ts";
import type { Command } from "../../../../../src/scheduler/marathon/core/command.ts";
import { recordFailedDeployment } from "../../../../../src/scheduler/marathon/core/deployments/blocked-dependents.ts";
import {
  awaitedDependencies,
  checkDependencyCount,
  danglingDependencyWarnings,
  dependenciesOf,
  dependencyLevels,
  hasCycle,
} from "../../../../../src/scheduler/marathon/core/deployments/dependencies.ts";
import { finishDeployment } from "../../../../../src/scheduler/marathon/core/deployments/deployments.ts";
import {
  failDeploymentIfNeeded,
  overdueApp,
} from "../../../../../src/scheduler/marathon/core/deployments/fail-deployment.ts";
import type { Draft } from "../../../../../src/scheduler/marathon/core/draft.ts";
import { increaseBackoff } from "../../../../../src/scheduler/marathon/core/instances/backoff.ts";
import { definitionAt, type GroupRecord } from "../../../../../src/scheduler/marathon/core/state.ts";
import type { ApiError } from "../../../../../src/scheduler/marathon/model/api-error.ts";
import type { AppDefinition } from "../../../../../src/scheduler/marathon/model/app.ts";
import { hasReachedApp } from "../../../../../src/scheduler/marathon/model/deployment.ts";
import { parseGroupUpdate } from "../../../../../src/scheduler/marathon/model/group.ts";
import { parseAppUpdate } from "../../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import {
  appOf,
  changedInPlace,
  changeOf,
  deploymentAfterDb,
  deploymentOf,
  draftOf,
  failureOf,
  instanceOf,
  instancesIn,
  is,
  now,
  released,
  restart,
  stateOf,
  v,
} from "../../support/state-fixtures.ts";

const version = v(1_000);
const appAt = (id: string, json: JsonObject = {}) => appOf({ ports: [], ...json }, id);
const web = appAt("/web");
const groupsOf = (...all: (Partial<GroupRecord> & { id: string })[]) =>
  new Map(all.map((one) => [one.id, { dependencies: [], version: v(1), ...one }]));
const put = (apps: Record<string, JsonObject>, more = {}): Command => ({
  kind: "updateApps",
  updates: Object.entries(apps).map(([id, json]) => ({ id, update: parseAppUpdate(json, []), path: "(0)" })),
  partial: true,
  create: true,
  force: false,
  ...more,
});
const group = (id: string, json: JsonObject, more = {}): Command => ({
  kind: "changeGroup",
  id,
  update: parseGroupUpdate(json, []),
  create: false,
  force: false,
  dryRun: false,
  ...more,
});
const run = (draft: Draft, command: Command) => {
  const reply = handleCommand(draft, command);
  const deployment = draft.state.deployments.get(reply.deploymentId ?? "");
  const steps = deployment?.steps
    .flat()
    .map(({ action, app }) => `${action.replace("Application", "")} ${app}`);
  return {
    ...draft.state,
    reply,
    deployment,
    steps,
    warnings: draft.warnings,
    web: draft.state.apps.get("/web"),
  };
};
function apiErrorOf(draft: Draft, command: Command): unknown {
  try {
    return handleCommand(draft, command);
  } catch (error) {
    const { status, body } = error as ApiError;
    return [status, body.details ?? body.deployments ?? body.message];
  }
}
const invalid = (path: string, words: string) => [422, [{ path, errors: [expect.stringContaining(words)] }]];

test.each<[string, Command, unknown]>([
  [
    "a group that already exists",
    group("/g", {}, { create: true }),
    [409, "Group /g is already created. Use PUT to change this group."],
  ],
  ["an invalid group id", group("/G", {}), invalid("/id", "lowercase letters")],
  [
    "an invalid id in a nested group",
    group("/h", { groups: [{ id: "a", groups: [{ id: "B" }] }] }),
    invalid("/groups(0)/groups(0)/id", "lowercase letters"),
  ],
  [
    "the root group nested in itself",
    group("/", { groups: [{ id: "/" }] }),
    invalid("/groups(0)/id", "not child of /"),
  ],
  [
    "an invalid app in a group",
    group("/h", { apps: [{ id: "a", cmd: "x", mem: -1 }] }),
    invalid("/apps(0)/mem", "got -1"),
  ],
  [
    "both uris and fetch",
    put({ "/web": { uris: ["a"], fetch: [{ uri: "b" }] } }),
    invalid("(0)/uris", "in conjunction"),
  ],
  [
    "a version from before the group existed",
    group("/g", { version: v(0) }),
    [404, `Group '/g' does not exist in version ${v(0)}`],
  ],
  [
    "a version from before the app existed",
    put({ "/web": { version: v(0) } }),
    [404, `App '/web' does not exist in version ${v(0)}`],
  ],
  [
    "an unknown deployment",
    { kind: "revertDeployment", id: "x", cancelOnly: false },
    [404, "Deployment x does not exist"],
  ],
  [
    "a kill that scales a locked app",
    { kind: "killTasks", ids: ["web.0"], scale: true, wipe: false, force: false },
    [409, [{ id: "d" }]],
  ],
  ["an app below an app", put({ "/g/a/b": { cmd: "x" } }), invalid("/id", "same identifier: /g/a")],
  ["a group below an app", group("/g/a/b", {}), invalid("/id", "same identifier: /g/a")],
  ["a group with a cyclic dependency", group("/g", { dependencies: ["/db"] }), invalid("/", "cyclic")],
])(
  "an invalid or conflicting change of apps or groups is rejected with an HTTP status and a reason (case: %s)",
  (_, command, told) => {
    const apps = [web, appAt("/g/a"), appAt("/db", { dependencies: ["/g/a"] })];
    expect(apiErrorOf(draftOf(apps, [instanceOf(web, "0")], { deployment: restart() }), command)).toEqual(
      told,
    );
  },
);

describe("groups", () => {
  const apps = [appAt("/g/a"), appAt("/g/h/b"), appAt("/gg/c")];
  const groups = groupsOf(
    { id: "/g", enforceRole: true, dependencies: ["/gg"] },
    { id: "/g/h" },
    { id: "/x/y" },
  );
  const draft = () => draftOf(apps, [], { groups });

  test("exist if they have a record or contain an app or group", () => {
    expect(["/x/y", "/x", "/gg", "/gg/c", "/z"].map((id) => groupExists(draft().state, id))).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
    expect(groupExists(stateOf([]), "/")).toBe(true);
    expect(["/gg", "/z"].map((id) => run(draft(), group(id, {})).reply.created)).toEqual([false, true]);
  });

  test("are deleted with everything below them, and restored when the deletion is reverted", () => {
    const both = draft();
    const gone = run(both, { kind: "deleteGroup", id: "/g", force: false });
    expect([[...gone.apps.keys()], [...gone.groups.keys()]]).toEqual([["/gg/c"], ["/x/y"]]);
    expect(
      run(both, { kind: "revertDeployment", id: gone.deployment?.id ?? "", cancelOnly: false }).groups.get(
        "/g",
      ),
    ).toEqual({ id: "/g", enforceRole: true, dependencies: ["/gg"], version: "2026-01-01T00:16:40.001Z" });
    expect(run(draft(), { kind: "deleteGroup", id: "/g/h", force: false }).deployment?.removedGroups).toEqual(
      [{ id: "/g/h", dependencies: [] }],
    );
  });

  test("still exist after their last app is deleted, and are then stored explicitly unless they already are or have other members", () => {
    const made = (id: string, more: AppDefinition[] = []) =>
      [
        ...run(draftOf([...apps, ...more], [], { groups }), {
          kind: "deleteApp",
          id,
          force: false,
        }).groups.values(),
      ]
        .filter((one) => one.version === version)
        .map((one) => one.id);
    expect([made("/gg/c"), made("/gg/c", [appAt("/gg/d")]), made("/g/h/b")]).toEqual([["/gg"], [], []]);
    expect(run(draftOf([web]), { kind: "deleteApp", id: "/web", force: false }).groups.size).toBe(0);
  });

  test.each<[Command, boolean]>([
    [group("/g", { groups: [] }), true],
    [group("/g", { enforceRole: false }), false],
    [{ kind: "enforceRole", id: "/g", enforceRole: false }, false],
  ])("a group keeps the fields that a command omits (command: %j)", (command, enforceRole) => {
    expect(run(draft(), command).groups.get("/g")).toEqual({
      id: "/g",
      dependencies: ["/gg"],
      version,
      enforceRole,
    });
  });

  test("roll back only their own apps, to the instance count and configuration of the target version", () => {
    const then = changedInPlace(appAt("/g/a"), 2, { instances: 2 });
    const { apps: after } = run(
      draftOf([then, released(then, 3), appAt("/gg/c"), released(appAt("/gg/c"), 3)]),
      group("/g", { version: v(2) }),
    );
    expect([...after.values()]).toMatchObject([
      { cmd: "x", instances: 2, lastConfigChangeAt: v(1), version },
      { version: v(3) },
    ]);
  });
});

describe("an app change", () => {
  const labels = { a: "b" };
  test.each<[string, Command, string[] | undefined, string[]]>([
    ["labels", put({ "/web": { labels } }), ["Scale /web"], [version, v(1), v(1)]],
    ["the instance count", put({ "/web": { instances: 2 } }), ["Scale /web"], [version, version, v(1)]],
    ["the command", put({ "/web": { cmd: "y" } }), ["Restart /web"], [version, version, version]],
    [
      "labels, with upstream restart behavior,",
      put({ "/web": { labels } }, { restart: true }),
      ["Restart /web"],
      [version, version, version],
    ],
    [
      "labels through its group, with upstream restart behavior,",
      group("/", { apps: [{ id: "web", cmd: "x", ports: [], labels }] }, { restart: true }),
      ["Restart /web"],
      [version, version, version],
    ],
    [
      "nothing through its group, with upstream restart behavior,",
      group("/", { apps: [{ id: "web", cmd: "x", ports: [] }] }, { restart: true }),
      undefined,
      [v(1), v(1), v(1)],
    ],
  ])(
    "a change of %s restarts instances only if needed, and updates only the version timestamps that it affects",
    (_, command, steps, stamps) => {
      const after = run(
        draftOf([{ ...web, givenUp: v(0), absentSince: v(0) }], [instanceOf(web, "0")]),
        command,
      );
      expect([
        after.steps,
        [after.web?.version, after.web?.lastScalingAt, after.web?.lastConfigChangeAt],
      ]).toEqual([steps, stamps]);
    },
  );

  const second = released(web, 2);
  test.each<[JsonObject, Partial<typeof is.ending>, string]>([
    [{ instances: 2 }, {}, "Scale /web"],
    [{ instances: 2, cmd: "x2" }, {}, "Restart /web"],
    [{ labels }, {}, "Restart /web"],
    [{ labels }, is.ending, "Scale /web"],
  ])(
    "a change also replaces leftover instances of an older version, unless it only scales (change: %j)",
    (json, looks, step) => {
      expect(run(draftOf([web, second], [instanceOf(web, "0", looks)]), put({ "/web": json })).steps).toEqual(
        [step],
      );
    },
  );

  test("recreating a deleted app replaces its remaining instances and reuses its ports", () => {
    const draft = draftOf([appOf({ ports: [10_007] })], [instanceOf(web, "0")], {
      apps: new Map(),
      removed: new Map([["/web", v(5)]]),
    });
    const after = run(draft, { kind: "createApp", update: { id: "web", cmd: "y" }, force: false });
    expect(after).toMatchObject({
      reply: { created: true, version },
      steps: ["Restart /web"],
      deployment: { since: now },
      web: { absentSince: v(5), portDefinitions: [{ port: 10_007 }] },
    });
    expect([v(4), v(5), version].map((at) => definitionAt(draft.state, "/web", at)?.cmd)).toEqual([
      "x",
      undefined,
      "y",
    ]);
  });

  test("restoring a deleted app keeps its configuration version", () => {
    const draft = draftOf([web], [], { apps: new Map() });
    applyAppsAndGroupsChange(draft, {
      apps: new Map([["/web", { spec: web, configVersion: v(1) }]]),
      force: false,
    });
    expect(draft.state.apps.get("/web")).toMatchObject({ lastScalingAt: version, lastConfigChangeAt: v(1) });
  });

  test.each<Command>([
    { kind: "revertDeployment", id: "d", cancelOnly: false },
    put({ "/web": { version: v(2) } }, { force: true }),
  ])("a rollback marks the unfinished version as abandoned (command: %j)", (command) => {
    const [then, last] = [changedInPlace(web, 2, { instances: 2 }), released(web, 3)];
    const draft = draftOf([web, then, last], [], {
      deployment: deploymentOf([changeOf(then, last)], ["Restart /web"]),
    });
    expect(run(draft, command).web).toMatchObject({
      cmd: "x",
      instances: 2,
      lastConfigChangeAt: v(1),
      givenUp: v(3),
    });
  });

  test.each([
    [0, false],
    [1, true],
  ])(
    "scaling up resets the launch delay only if the app had no instances (instances before: %i, delay kept: %s)",
    (instances, isKept) => {
      const app = appAt("/web", { instances });
      const draft = draftOf([app]);
      increaseBackoff(draft, app, "a1");
      expect(run(draft, put({ "/web": { instances: 2 } })).backoffs.has("/web")).toBe(isKept);
    },
  );

  test("a forced scale is merged into the app's running deployment, if that deployment has a deadline", () => {
    const scene = () =>
      draftOf([web, second, appAt("/db")], [], { deployment: restart(), settings: { deadlineSeconds: 60 } });
    const after = run(scene(), put({ "/web": { instances: 3 }, "/db": { instances: 2 } }, { force: true }));
    expect([after.steps, after.deployments.get("d")?.version, after.warnings]).toEqual([
      ["Scale /db"],
      version,
      ["deployment d continues with the new instance count"],
    ]);
    expect(apiErrorOf(scene(), put({ "/web": { instances: 3 } }))).toEqual([409, [{ id: "d" }]]);
  });

  test("a change that cancels a deployment keeps the instance count of the apps that the deployment had not reached", () => {
    const [from, db] = [appAt("/web", { instances: 3, labels: { HAPROXY_GROUP: "a" } }), appAt("/db")];
    const to = changedInPlace(from, 2, { instances: 0, labels });
    const scene = () =>
      draftOf([db, released(db, 2), from, to], [], { deployment: deploymentAfterDb(from, to) });
    expect(run(scene(), put({ "/db": { cmd: "y" } }, { force: true }))).toMatchObject({
      steps: ["Restart /db"],
      web: { instances: 3, labels: { HAPROXY_GROUP: "a", a: "b" } },
      warnings: [
        "/web keeps its instance count (3): the deployment that would have changed it ended before reaching this app",
      ],
    });
    const named = run(scene(), put({ "/db": { cmd: "y" }, "/web": { instances: 5 } }, { force: true }));
    expect([
      named.web?.instances,
      named.warnings,
      named.deployment?.changes.map(({ runsAs }) => runsAs),
    ]).toEqual([5, [], [undefined, { version: v(1) }]]);
  });

  test("warns of a dependency that matches no app, and gives a network the default name", () => {
    const json = { dependencies: ["/no"], networks: [{}], container: { docker: { image: "i" } } };
    expect(
      run(draftOf([web], [], { settings: { defaultNetworkName: "n" } }), put({ "/web": json })),
    ).toMatchObject({
      web: { networks: [{ name: "n" }] },
      warnings: ["/web depends on /no, which matches no app: the dependency is ignored"],
    });
  });

  test("changing back to a configuration that instances still run keeps those instances, even if labels differ", () => {
    const kept = (spec: AppDefinition, from: AppDefinition, more = {}) =>
      reusableConfigVersion(stateOf([web, second]), { spec, ...more }, from, [
        instanceOf(web, "0"),
        instanceOf(second, "1"),
      ]);
    const labelled = { ...web, labels };
    expect([
      kept(labelled, second),
      kept(labelled, web),
      kept(labelled, second, { restart: "ifChanged" }),
      kept(second, web, { configVersion: v(1), isDescribed: true }),
      kept(labelled, web, { configVersion: v(0) }),
    ]).toEqual([v(1), undefined, undefined, v(1), v(0)]);
  });

  test("a rollback reuses equivalent instances if no instance of the target version is left", () => {
    const restarted = released(web, 2, { cmd: "x", labels });
    const third = released(restarted, 3);
    const kept = (from: AppDefinition, ...of: AppDefinition[]) =>
      reusableConfigVersion(
        stateOf([web, restarted, third]),
        { spec: web, configVersion: v(1), isDescribed: true },
        from,
        of.map((app) => instanceOf(app, "0", { version: v(9) })),
      );
    expect([
      kept(restarted, web, restarted),
      kept(restarted, restarted),
      kept(third, restarted, third),
      kept(third, third),
    ]).toEqual([v(1), v(2), v(2), v(1)]);
  });
});

test("a kill command with scale lowers the instance count only for instances that were not already stopping", () => {
  const app = appAt("/web", { instances: 3 });
  const all = [instanceOf(app, "0", { goal: "stopped" }), instanceOf(app, "1", { condition: "unreachable" })];
  const kill = {
    kind: "killTasks",
    ids: ["web.0", "web.1"],
    scale: false,
    wipe: false,
    force: false,
  } as const;
  expect(run(draftOf([app], all), { ...kill, scale: true }).web?.instances).toBe(2);
  const draft = draftOf([app], all);
  expect([run(draft, { ...kill, replace: true }).reply, instancesIn(draft)]).toEqual([
    { killed: all },
    [all[0]],
  ]);
});

describe("dependencies", () => {
  const changesOf = (needs: Record<string, string>) =>
    Object.entries(needs).map(([id, said]) => ({
      id,
      from: undefined,
      to: { ...web, id, dependencies: said.match(/\S+/g) ?? [] },
    }));
  const appsOf = (changes: readonly { to: AppDefinition }[]) => new Map(changes.map(({ to }) => [to.id, to]));

  test("are the app's own plus those of every parent group, excluding the app itself", () => {
    const groups = groupsOf(
      { id: "/g", dependencies: ["/a", "/g/h/x"] },
      { id: "/g/h", dependencies: ["/b"] },
    );
    expect(dependenciesOf(appAt("/g/h/x", { dependencies: ["/c"] }), groups)).toEqual(["/c", "/a", "/b"]);
    const changes = changesOf({ "/a": "/ /g /g/h /g/h/x", "/g/h/x": "" });
    expect(danglingDependencyWarnings(changes, appsOf(changes))).toEqual([]);
  });

  test("split apps into deployment levels, keeping the request's order within each level", () => {
    const changes = changesOf({
      "/a": "/g/y",
      "/b": "/g/x",
      "/c": "/a /b",
      "/g/x": "",
      "/g/y": "",
      "/g/z": "/g",
      "/d": "/g",
    });
    expect(dependencyLevels(changes, new Map()).map((level) => level.map(({ id }) => id))).toEqual([
      ["/g/x", "/g/y"],
      ["/a", "/b", "/g/z"],
      ["/c", "/d"],
    ]);
    expect([
      ...awaitedDependencies(
        [...changesOf({ "/a": "/b /gone /other", "/b": "" }), { id: "/gone", to: undefined }],
        new Map(),
      ),
    ]).toEqual([
      ["/a", ["/b"]],
      ["/b", []],
    ]);
  });

  test.each<[Record<string, string>, boolean]>([
    [{ "/a": "/g", "/g/x": "", "/g/y": "/a" }, true],
    [{ "/a": "/b /c", "/b": "", "/c": "/a" }, true],
    [{ "/a": "/b /c", "/b": "/d", "/c": "/d", "/d": "" }, false],
  ])("dependency cycles are detected (each app's dependencies: %j, has a cycle: %s)", (needs, has) => {
    expect(
      hasCycle({ apps: appsOf(changesOf(needs)), groups: new Map() }, changesOf(needs).slice(0, 1)),
    ).toBe(has);
  });

  test("dependencies that match no app cause at most five warnings, and a request may have at most 100,000 dependencies", () => {
    const changes = changesOf({ "/a": "/0 /1 /2 /3 /4 /5 /6" }).map((one) => ({
      ...one,
      from: { ...one.to, dependencies: ["/0"] },
    }));
    expect(danglingDependencyWarnings(changes, new Map()).map((text) => /on (\S+),/.exec(text)?.[1])).toEqual(
      ["/1", "/2", "/3", "/4", "/5"],
    );
    const thicket = (count: number) => () =>
      checkDependencyCount([{ to: { ...web, dependencies: Array(count).fill("/a") } }], new Map());
    expect(thicket(100_000)).not.toThrow();
    expect(thicket(100_001)).toThrow("Object is not valid");
  });

  test("an app cannot stop and hand its virtual host to a dependency that does not serve yet", () => {
    const labels = { HAPROXY_0_VHOST: "a.test" };
    const [blue, green, other] = [
      appOf({ labels, dependencies: ["/green"] }),
      appOf({ labels }, "/green"),
      appOf({ labels }, "/other"),
    ];
    const scene = () => draftOf([blue, green, other], [instanceOf(other, "0")]);
    const stop = { "/web": { instances: 0, cmd: "x" } };
    expect(apiErrorOf(scene(), put(stop))).toEqual(
      invalid("/instances", "/web would hand its virtual host to /green"),
    );
    expect(
      [
        put(stop, { force: true }),
        put({ "/web": { instances: 0 } }),
        put({ "/web": { cmd: "y" } }),
        put({ ...stop, "/green": { instances: 0 } }),
      ].map((command) => run(scene(), command).reply.version),
    ).toEqual(Array(4).fill(version));
    const off = { ...blue, instances: 0 };
    expect(
      prematureVhostSwitchError(
        scene(),
        scene().state,
        new Map([["/web", { spec: off, isDescribed: true }]]),
        [{ id: "/web", from: off, to: off }],
      ),
    ).toBeUndefined();
  });
});

describe("a deployment that fails", () => {
  const failure = { app: "/web", reason: "x".repeat(1_001) };

  test("rolls back to the last working version, restores its groups and keeps serving instances", () => {
    const [first, last] = [appAt("/web", { instances: 2 }), released(web, 3, { instances: 4 })];
    const deployment = deploymentOf([{ app: "/web", from: v(2), to: v(3), worked: v(1) }], ["Restart /web"], {
      failure,
      removedGroups: [{ id: "/g", dependencies: [] }],
    });
    const draft = draftOf(
      [first, released(first, 2), last],
      ["0", "1", "2"].map((name) => instanceOf(first, name)),
      { deployment },
    );
    failDeploymentIfNeeded(draft, "d");
    expect(draft.state.failedDeployments.get("d")).toMatchObject({
      worked: v(1),
      remedy: "rollback",
      reason: `${"x".repeat(1_000)}; healthy instances are kept, so the app has 3 instead of 2`,
    });
    expect([draft.state.apps.get("/web"), [...draft.state.groups.keys()]]).toMatchObject([
      { instances: 3, lastConfigChangeAt: v(1) },
      ["/g"],
    ]);
  });

  test.each([
    ["rollback", { instances: 2, lastConfigChangeAt: v(1) }],
    ["suspend", { instances: 0, lastConfigChangeAt: v(2) }],
  ])("applies its app's failure action: %s", (onFailure, app) => {
    const first = appAt("/web", { instances: 2 });
    const draft = draftOf([first, released(first, 2, { upgradeStrategy: { onFailure } })], [], {
      deployment: restart({ failure }),
    });
    failDeploymentIfNeeded(draft, "d");
    expect(draft.state.apps.get("/web")).toMatchObject(app);
  });

  test("a missed deployment deadline names the first overdue app, and the previous version's deadline applies only in a rollback", () => {
    const hasty = { upgradeStrategy: { deadlineSeconds: 1 } };
    const both = [appAt("/a", hasty), appAt("/b", hasty)];
    expect(
      overdueApp(
        stateOf(both),
        deploymentOf(
          both.map((app) => changeOf(undefined, app)),
          ["Scale /a, Scale /b"],
        ),
        now,
      ),
    ).toBe("/a");
    const state = stateOf([appAt("/web", hasty), released(web, 2)]);
    expect([restart(), restart({ reverts: "e" })].map((one) => overdueApp(state, one, now))).toEqual([
      undefined,
      "/web",
    ]);
  });

  test("is remembered until fifty later ones have failed", () => {
    const draft = draftOf([]);
    for (let at = 0; at <= 50; at += 1) recordFailedDeployment(draft, failureOf({ id: String(at) }));
    expect(["0", "1"].map((id) => draft.state.failedDeployments.has(id))).toEqual([false, true]);
  });
});

test.each([
  [1, 8],
  [4, 4],
])("with %i apps in the cluster, each app keeps %i MiB of version history", (apps, mebibytes) => {
  const others = Array.from({ length: apps - 1 }, (_, at) => appAt(`/a${at}`));
  const large = { ...web, cmd: "x".repeat(1024 * 1024 - 1_000) };
  const draft = draftOf([...others, web]);
  for (let second = 2; second <= mebibytes + 2; second += 1)
    addToVersionHistory(draft, "/web", { ...large, mem: second, version: v(second) });
  expect(draft.state.versions.get("/web")).toHaveLength(mebibytes);
});

describe("service ports", () => {
  test("are read from HAPROXY_n_PORT labels with any index, and from no other label", () => {
    const labels = {
      HAPROXY_10_PORT: " 81 ",
      MY_HAPROXY_0_PORT: "1",
      HAPROXY_0_PORTS: "2",
      HAPROXY__PORT: "3",
      HAPROXY_1_PORT: "x4",
      HAPROXY_2_PORT: "5x",
      HAPROXY_3_PORT: "",
    };
    expect(portsFromHaproxyLabels({ labels })).toEqual([81]);
  });

  test("a released port is reused only after the other free ones, unless only an HAProxy label had named it", () => {
    const had = appOf({ ports: [10_000], labels: { HAPROXY_0_PORT: "10002" } });
    const last = changedInPlace(had, 2, { ports: [10_001] });
    const ports = ServicePorts.of(stateOf([had, last]));
    const next = () => ports.assign(appOf({}, "/new"), undefined).portDefinitions[0]?.port;
    expect(next()).toBe(10_003);
    ports.assign({ ...last, labels: {} }, last);
    expect(next()).toBe(10_002);
  });

  test("the service ports of a deleted app can be reused without a warning", () => {
    const draft = draftOf([appOf({ ports: [10_000] })]);
    run(draft, { kind: "deleteApp", id: "/web", force: false });
    expect(run(draft, put({ "/new": { cmd: "x", ports: [10_000] } })).warnings).toEqual([]);
  });
});

test("finishing a deployment clears the backoff of deleted apps only", () => {
  const db = appAt("/db");
  const deployment = deploymentOf([changeOf(undefined, web), changeOf(db, undefined)], []);
  const draft = draftOf([web, db], [], { deployment, apps: new Map([["/web", web]]) });
  for (const app of [web, db]) increaseBackoff(draft, app, "a1");
  finishDeployment(draft, deployment);
  expect([...draft.state.backoffs.keys()]).toEqual(["/web"]);
});

test("reverting a deployment marks its version as abandoned, and reverting a rollback still replaces the failed version's instances", () => {
  const second = released(web, 2);
  const revert: Command = { kind: "revertDeployment", id: "d", cancelOnly: false };
  const served = draftOf([web, second], [instanceOf(second, "0")], { deployment: restart() });
  expect(run(served, revert).web?.givenUp).toBe(v(2));
  const back = { ...web, version: v(3) };
  const draft = draftOf([web, second, back], [instanceOf(second, "0")], {
    deployment: deploymentOf([changeOf(second, back)], ["Restart /web"], { reverts: "e" }),
  });
  increaseBackoff(draft, back, "a1");
  const after = run(draft, revert);
  expect([after.steps, after.backoffs.has("/web")]).toEqual([["Restart /web"], true]);
});

test.each([
  [0, undefined],
  [1, ["Scale /web"]],
])(
  "scaling a suspended app to zero starts a deployment only while instances are still stopping (stopping: %i, steps: %j)",
  (ending, steps) => {
    const off = changedInPlace(web, 2, { instances: 0 });
    const draft = draftOf([web, off], ending === 0 ? [] : [instanceOf(web, "0", is.ending)], {
      failed: [failureOf({ version: v(1), remedy: "suspend" })],
    });
    expect(run(draft, put({ "/web": { instances: 0 } })).steps).toEqual(steps);
  },
);

test("rolling back to a version that is no longer valid is rejected with its path in the request", () => {
  expect(
    apiErrorOf(draftOf([{ ...web, mem: -1 }, released(web, 2)]), put({ "/web": { version: v(1) } })),
  ).toEqual(invalid("(0)/mem", "got -1"));
});

test("a group rollback does not restart instances that are equivalent to the target version", () => {
  const restarted = released(web, 2, { cmd: "x", labels: { a: "b" } });
  const after = run(draftOf([web, restarted], [instanceOf(restarted, "0")]), group("/", { version: v(1) }));
  expect([after.web?.labels, after.steps]).toEqual([{}, ["Scale /web"]]);
});

test.each([
  [{ instances: 3 }, [1, 3, 4]],
  [{ mem: 1 }, [3, 4]],
])(
  "with maxVersions 2, the previous release survives scaling but not a new release (change: %j, versions kept: %j)",
  (json, seconds) => {
    const second = released(web, 2);
    const third = changedInPlace(second, 3, { instances: 2 });
    const draft = draftOf([web, second, third], [], { settings: { maxVersions: 2 } });
    addToVersionHistory(draft, "/web", changedInPlace(third, 4, json));
    expect(draft.state.versions.get("/web")?.map((one) => one.version)).toEqual(seconds.map(v));
  },
);

test("a deployment counts as having started to change an app as soon as its first step for that app begins", () => {
  const deployment = deploymentOf([changeOf(undefined, web)], ["Start /web", "Scale /web"]);
  expect(hasReachedApp(deployment, "/web")).toBe(true);
});

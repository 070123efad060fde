/** How requests change apps and groups, case by case. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { handleCommand } from "../../../../../src/scheduler/marathon/core/changes/handle-command.ts";
import { type Command, groupChangedBy } from "../../../../../src/scheduler/marathon/core/command.ts";
import { decide } from "../../../../../src/scheduler/marathon/core/decide.ts";
import { checkDependencyCount } from "../../../../../src/scheduler/marathon/core/deployments/dependencies.ts";
import { deploymentJson } from "../../../../../src/scheduler/marathon/core/deployments/deployment-json.ts";
import { Draft } from "../../../../../src/scheduler/marathon/core/draft.ts";
import type { GroupRecord } from "../../../../../src/scheduler/marathon/core/state.ts";
import { ApiError } from "../../../../../src/scheduler/marathon/model/api-error.ts";
import type { AppDefinition, Version } from "../../../../../src/scheduler/marathon/model/app.ts";
import { newVersion, outcomeOf, put, putGroup, rejectionOf } from "../../support/command-fixtures.ts";
import {
  appOf,
  changedInPlace,
  deploymentOf,
  type draftOf,
  eventTypesIn,
  failureOf,
  type InstanceOverrides,
  instanceOf,
  instancesLike,
  is,
  moment,
  released,
  type StateOverrides,
  stateOf,
  v,
} from "../../support/state-fixtures.ts";

const web = appOf({ healthChecks: [{}], ports: [7] });
const db = appOf({ healthChecks: [{}], ports: [8] }, "/db");
const web2 = released(web, 2);
const groupsOf = (...ids: string[]) =>
  new Map(ids.map((id): [string, GroupRecord] => [id, { id, dependencies: [], version: v(1) }]));

describe("rejecting a request", () => {
  const inShop = appOf({}, "/shop/web");
  const needing = (id: string, ...dependencies: string[]) => ({ id, cmd: "x", dependencies });
  const dry = { dryRun: true };
  test.each<[string, Command]>([
    ["404", { kind: "deleteApp", id: "/none", force: false }],
    ["404", { kind: "enforceRole", id: "/none", enforceRole: true }],
    ["404", put({ "/none": { cmd: "x" } }, { create: false })],
    ["404", put({ "/none": { version: v(1) } })],
    ["must not be an empty string", put({ "/web": { version: v(0) } })],
    ["--mesos_role", put({ "/web": { role: "other" } })],
    ["already created", putGroup("/shop", {}, { create: true })],
    ["same identifier: /web", putGroup("/web", { scaleBy: 2 })],
    ["/scaleBy", putGroup("/shop", { scaleBy: -1 })],
    ["/instances", putGroup("/shop", { scaleBy: 2 ** 31 })],
    ["same identifier: /shop", put({ "/shop": { cmd: "x" } }, dry)],
    ["cyclic", put({ "/a": needing("/a", "/b"), "/b": needing("/b", "/db", "/a") }, dry)],
    [
      "cyclic",
      putGroup(
        "/",
        {
          groups: [
            { id: "a", dependencies: ["/b"], apps: [needing("x")] },
            { id: "b", dependencies: ["/a"], apps: [needing("x")] },
          ],
        },
        dry,
      ),
    ],
    ["no refusal", put({ "/web": { role: "*" } })],
    ["no refusal", putGroup("/", {}, { create: true })],
    ["no refusal", putGroup("/", { apps: [needing("shop")], groups: [] }, dry)],
  ])(
    "an invalid request is rejected with its reason, and a valid one is accepted: %s (%#)",
    (words, command) => {
      expect(rejectionOf(command, [{ ...web, version: v(0), cmd: "" }, web, db, inShop])).toContain(words);
    },
  );

  test("a cycle between groups is rejected, even if none of their apps changes", () => {
    const groups = [
      { id: "a", dependencies: ["/b"] },
      { id: "b", dependencies: ["/a"] },
    ];
    expect(rejectionOf(putGroup("/", { groups }), [appOf({}, "/a/x"), appOf({}, "/b/x")])).toContain(
      "cyclic",
    );
  });

  test("an app cannot depend on both its own group and another app that depends on that group", () => {
    const apps = [appOf({}, "/g/x"), appOf({ dependencies: ["/g"] }, "/c")];
    expect(rejectionOf(put({ "/g/a": needing("/g/a", "/g", "/c") }), apps)).toContain("cyclic");
  });

  test("more than 100,000 dependencies are rejected, counting those of groups", () => {
    const half = Array(50_001).fill("/db");
    const groups = new Map([["/shop", { id: "/shop", dependencies: half, version: v(1) }]]);
    const scale = put({ "/shop/web": { instances: 2 } });
    expect(() => checkDependencyCount([{ to: { ...inShop, dependencies: half } }], groups)).toThrow(ApiError);
    expect(
      rejectionOf(scale, [inShop], [], {
        groups: new Map([["/shop", { id: "/shop", dependencies: [...half, ...half], version: v(1) }]]),
      }),
    ).toContain("got 100002");
  });

  test.each<[Command, string[]]>([
    [put({ "/shop/a": { mem: -1 } }), ["/shop"]],
    [put({ "/shop/a": { mem: -1 }, "/shop/b": {} }), ["/"]],
    [{ kind: "resetDelay", id: "/none" }, []],
  ])("a rejected change emits group_change_failed for its group (%#)", (command, groups) => {
    const { events } = decide(stateOf([]), { type: "command", command }, { ...moment, random: () => 0 });
    expect(events).toMatchObject(groups.map((groupId) => ({ eventType: "group_change_failed", groupId })));
  });

  test.each<[Command, string]>([
    [putGroup("/a/b", {}), "/a/b"],
    [{ kind: "deleteGroup", id: "/a/b", force: false }, "/a/b"],
    [{ kind: "createApp", update: { id: "a/b" }, force: false }, "/a"],
    [{ kind: "deleteApp", id: "/a/b", force: false }, "/a"],
    [{ kind: "restartApp", id: "/a/b", force: false }, "/a"],
  ])(
    "a command counts as a change of the group that it names, or of its app's parent group (%#)",
    (command, group) => expect(groupChangedBy(command)).toBe(group),
  );

  const site = (id: string, json: JsonObject = {}) =>
    appOf({ labels: { HAPROXY_0_VHOST: "a.test" }, healthChecks: [{}], ...json }, id);
  const handOver = { "/blue": { instances: 0, dependencies: ["/green"] } };
  test.each<[string, Record<string, JsonObject>, number, InstanceOverrides[], boolean]>([
    ["if blue stops while no green instance serves", handOver, 1, [is.ill, is.ending], true],
    [
      "if green is changed in the same request but has no instances",
      { ...handOver, "/green": { mem: 1 } },
      0,
      [],
      true,
    ],
    ["not if green is deployed in the same request", { ...handOver, "/green": { mem: 1 } }, 1, [], false],
    [
      "not if green has a different path",
      { ...handOver, "/green": { labels: { HAPROXY_0_VHOST: "a.test", HAPROXY_0_PATH: "/api" } } },
      0,
      [],
      false,
    ],
    [
      "if blue depends on green's group",
      { "/blue": { instances: 0, dependencies: ["/"] }, "/other": { instances: 0 } },
      1,
      [],
      true,
    ],
    ["not if green serves", handOver, 1, [is.serving], false],
    ["not if blue keeps running", { "/blue": { dependencies: ["/green"] } }, 1, [], false],
  ])(
    "moving a virtual host from the app blue to the app green is rejected only if green cannot serve it (rejected: %s)",
    (_, apps, instances, looks, isRefused) => {
      const green = site("/green", { instances });
      const refusal = rejectionOf(
        put(apps, { force: false }),
        [site("/other"), site("/blue"), green],
        instancesLike(green, ...looks),
      );
      expect(refusal).toContain(isRefused ? "would hand its virtual host to /green" : "no refusal");
    },
  );
});

describe("a request", () => {
  test("the reply to a request says whether the request created the app", () => {
    const create: Command = { kind: "createApp", update: { id: "new", cmd: "x" }, force: false };
    const all = [create, put({ "/new": { cmd: "x" } }), put({ "/web": { mem: 1 } })].map((command) =>
      outcomeOf(command, [web]),
    );
    expect(all.map(({ result, state }) => [result.created, state.apps.size])).toEqual([
      [true, 2],
      [true, 2],
      [false, 1],
    ]);
  });

  test("a new deployment gets a version 4 UUID, and emits an event for its first step", () => {
    const draft = new Draft(stateOf([]), { ...moment, random: () => 0.6 });
    expect(handleCommand(draft, put({ "/new": { cmd: "x" } })).deploymentId).toBe(
      "99999999-9999-4999-a999-999999999999",
    );
    expect(draft.events).toMatchObject([
      { currentStep: { actions: [{ action: "StartApplication", app: "/new" }] } },
    ]);
    expect(
      [0, 1, 2].map(
        (currentStep) =>
          deploymentJson(draft.state, deploymentOf([], ["Start /new", "Scale /new"], { currentStep }))[
            "currentStep"
          ],
      ),
    ).toEqual([1, 2, 2]);
  });

  test("deleting an app emits events and stores a deletion record, which recreating the app clears", () => {
    const { state, events, writes } = outcomeOf({ kind: "deleteApp", id: "/web", force: false }, [web]);
    expect(eventTypesIn({ events })).toEqual(["app_terminated_event", "deployment_info"]);
    expect([state.groups.size, writes[1]]).toEqual([0, { kind: "removed", id: "/web", version: newVersion }]);
    expect(
      outcomeOf(put({ "/web": { cmd: "x" } }), [], [], { removed: state.removed }).state.removed.size,
    ).toBe(0);
  });

  test("deleting an app stores no record for its group if another app remains in the group", () => {
    const { state } = outcomeOf({ kind: "deleteApp", id: "/shop/a", force: false }, [
      appOf({}, "/shop/a"),
      appOf({}, "/shop/b"),
    ]);
    expect(state.groups.size).toBe(0);
  });

  test("killing the last instance with scale=true sets the instance count to zero", () => {
    const kill: Command = { kind: "killTasks", ids: ["web.0"], scale: true, wipe: false, force: false };
    expect(outcomeOf(kill, [web], instancesLike(web, {})).state.apps.get("/web")?.instances).toBe(0);
  });

  test("adding a callback URL or setting a group's enforceRole is written to the store", () => {
    expect(outcomeOf({ kind: "callBack", url: "http://h", wanted: true }, []).writes).toEqual([
      { kind: "callbacks", urls: ["http://h"] },
    ]);
    const { writes } = outcomeOf({ kind: "enforceRole", id: "/shop", enforceRole: true }, [
      appOf({}, "/shop/a"),
    ]);
    expect(writes).toEqual([
      {
        kind: "group",
        id: "/shop",
        value: { id: "/shop", dependencies: [], version: newVersion, enforceRole: true },
      },
    ]);
  });

  const odd = appOf({ labels: { HAPROXY_1_VHOST: "a.test" }, ports: [10_000] });
  test.each<[JsonObject, StateOverrides, string[]]>([
    [{ instances: 2 }, {}, []],
    [{ labels: odd.labels }, {}, ["/labels of /web: "]],
    [
      { container: { docker: { image: "a" }, portMappings: [{}] } },
      {},
      ["has no effect with host networking"],
    ],
    [
      { ports: [10_000, 0] },
      { settings: { servicePortMax: 10_000 } },
      ["/web has a port without a service port"],
    ],
  ])("an update warns only about the fields that it changes (update: %j)", (json, scene, words) => {
    expect(outcomeOf(put({ "/web": json }), [odd], [], scene).warnings).toEqual(
      words.map((one) => expect.stringContaining(one)),
    );
  });

  test("an app that was stored with an ineffective setting can be scaled and restored, but not created", () => {
    const json = { labels: { HAPROXY_1_VHOST: "a.test" }, autoscale: { max: 3, cpus: 70 } };
    const old = appOf(json);
    const fixed = { ...appOf({}), version: "2100-01-01T00:00:00.000Z" };
    expect(rejectionOf(put({ "/web": { instances: 2 } }), [old])).toBe("no refusal");
    expect(rejectionOf(put({ "/web": { version: old.version } }), [old, fixed])).toBe("no refusal");
    // As app rollback sends it after the app was scaled.
    expect(rejectionOf(put({ "/web": { ...json, instances: 2 } }), [old, fixed])).toBe("no refusal");
    expect(rejectionOf(put({ "/web": { ...json, mem: 99 } }), [old, fixed])).toMatch(
      /HAPROXY_1_VHOST.*not in percent/,
    );
  });

  test("a request gets at most a hundred label warnings", () => {
    const apps = Object.fromEntries(
      Array.from({ length: 101 }, (_, at) => [
        `/a${at}`,
        { cmd: "x", labels: { HAPROXY_0_BACKEND_HEAD: "a" } },
      ]),
    );
    expect(outcomeOf(put(apps, { dryRun: true }), []).warnings).toHaveLength(100);
  });

  test("killing an instance with wipe=true removes it from the state at once", () => {
    const left = [true, false].map(
      (wipe) =>
        outcomeOf(
          { kind: "killTasks", ids: ["web.0"], scale: false, wipe, force: false },
          [web],
          instancesLike(web, {}),
        ).state.instances.size,
    );
    expect(left).toEqual([0, 1]);
  });

  test("a dry run changes nothing, but still returns warnings", () => {
    const { writes, warnings } = outcomeOf(put({ "/web": { dependencies: ["/none"] } }, { dryRun: true }), [
      web,
    ]);
    expect([writes, warnings]).toEqual([
      [],
      ["/web depends on /none, which matches no app: the dependency is ignored"],
    ]);
  });

  test("a dry run reports which apps wait for which, and which restart because of leftover instances", () => {
    const dry = put({ "/db": { instances: 2 }, "/web": { dependencies: ["/db"] } }, { dryRun: true });
    expect(
      outcomeOf(dry, [db, web, web2], instancesLike(web, {})).result.plan?.map(({ effect }) => effect),
    ).toEqual(["1 → 2 instances", "instances left from an older version will restart; waits for /db"]);
  });

  const left = [instanceOf(web2, "new", is.serving), instanceOf(web, "old", is.ill)];
  test.each<[JsonObject, string[]]>([
    [{ instances: 3 }, ["Scale /web"]],
    [{ id: "/web", instances: 1 }, ["Scale /web"]],
    [{ instances: 3, cmd: "x2" }, ["Restart /web"]],
    [{ cmd: "x2" }, ["Restart /web"]],
    [{ version: v(2) }, ["Restart /web"]],
  ])(
    "an update replaces the old instances that an abandoned deployment left, unless it only scales (update: %j)",
    (json, steps) => {
      expect(outcomeOf(put({ "/web": json }), [web, web2], left).steps).toEqual(steps);
    },
  );

  test.each<[AppDefinition, JsonObject, string]>([
    [web2, { instances: 1 }, "unchanged, the unfinished deployment will be retried"],
    [web2, { instances: 0, mem: 1 }, "1 → 0 instances, updated without a restart: mem"],
    [
      { ...web2, instances: 0 },
      { instances: 1, mem: 1 },
      "0 → 1 instance, instances left from an older version will restart",
    ],
  ])(
    "a dry run after an abandoned deployment describes what the update would do (case %#)",
    (app, json, effect) => {
      expect(outcomeOf(put({ "/web": json }, { dryRun: true }), [web, app], left).result.plan).toMatchObject([
        { effect },
      ]);
    },
  );

  const off = changedInPlace(web2, 3, { instances: 0 });
  const suspended: StateOverrides = { failed: [failureOf({ remedy: "suspend", worked: v(1) })] };
  test.each<[string, JsonObject, InstanceOverrides[], Version | undefined]>([
    ["that resumes a suspended app records the version", { instances: 1 }, [], v(1)],
    ["that arrives while the app is still stopping records the version", { mem: 1 }, [is.ending], v(1)],
    ["that leaves the app suspended records no version", { mem: 1 }, [], undefined],
  ])(
    "an update of a suspended app records its last working version for rollback, unless it stays suspended (case: a request %s)",
    (_, json, looks, worked) => {
      const { made } = outcomeOf(
        put({ "/web": json }),
        [web, web2, off],
        instancesLike(web2, ...looks),
        suspended,
      );
      expect(made?.changes).toEqual([{ app: "/web", from: v(3), to: newVersion, worked }]);
    },
  );

  test.each<[InstanceOverrides, Version | undefined]>([
    [is.failingNewCheck, v(1)],
    [is.serving, undefined],
  ])(
    "an update marks the current version as abandoned only if instances fail its newly added check (case %#)",
    (looks, givenUp) => {
      expect(
        outcomeOf(put({ "/web": { mem: 1 } }), [web], instancesLike(web, looks)).state.apps.get("/web")
          ?.givenUp,
      ).toBe(givenUp);
    },
  );
});

describe("a group", () => {
  const app = appOf({ instances: 3, ports: [] }, "/shop/web");
  const stateAfter = (command: Command, ...scene: Parameters<typeof draftOf>) =>
    outcomeOf(command, ...scene).state;

  test("is scaled by a factor, rounded up", () => {
    expect(stateAfter(putGroup("/shop", { scaleBy: 1.5 }), [app]).apps.get(app.id)?.instances).toBe(5);
  });

  test.each([
    [true, ["Restart /shop/web"]],
    [false, ["Scale /shop/web"]],
  ])(
    "a label change in a group restarts its apps only if a restart is requested (requested: %s)",
    (restart, steps) => {
      const apps = [{ id: "web", cmd: "x", ports: [], labels: { a: "b" } }];
      expect(outcomeOf(putGroup("/shop", { apps }, { restart }), [app]).steps).toEqual(steps);
    },
  );

  test("a group update removes the subgroups that it omits, and a new app can replace empty groups", () => {
    const groups = groupsOf("/other", "/shop/a", "/shop/b", "/shop/b/c");
    expect([
      ...stateAfter(putGroup("/shop", { groups: [{ id: "a" }] }), [], [], { groups }).groups.keys(),
    ]).toEqual(["/other", "/shop/a", "/shop"]);
    expect([...stateAfter(put({ "/shop/b": { cmd: "x" } }), [], [], { groups }).groups.keys()]).toEqual([
      "/other",
      "/shop/a",
    ]);
  });

  test("is rolled back with its former dependencies, and other groups are unchanged", () => {
    const earlier = [{ until: v(2), dependencies: ["/db"] }];
    const groups = new Map(
      [...groupsOf("/shop", "/other")].map(([id, group]) => [id, { ...group, earlier }]),
    );
    const back = stateAfter(putGroup("/shop", { version: v(1) }), [app], [], { groups }).groups;
    expect([...back.values()].map(({ dependencies }) => dependencies)).toEqual([["/db"], []]);
  });

  test("records its former dependencies", () => {
    const dependencies = [`/${"a".repeat(200)}`];
    const groups = new Map([["/shop", { id: "/shop", dependencies, version: v(1) }]]);
    expect(
      stateAfter(putGroup("/shop", { dependencies: [] }), [], [], { groups }).groups.get("/shop")?.earlier,
    ).toEqual([{ until: newVersion, dependencies }]);
  });

  const late = { ...appOf({}, "/shop/late"), version: v(5) };
  test.each<[string, AppDefinition[], StateOverrides]>([
    ["no refusal", [late], {}],
    ["no longer stored", [late], { forgotten: new Map([[late.id, v(0)]]) }],
    ["no longer stored", [late], { settings: { maxVersions: 1 } }],
    [
      "no refusal",
      [
        { ...late, version: v(0) },
        { ...late, absentSince: v(1) },
      ],
      { settings: { maxVersions: 1 } },
    ],
    ["no refusal", [late], { settings: { maxVersions: 1 }, apps: new Map([[app.id, app]]) }],
  ])(
    "a group rollback deletes an app only if the history proves that the app is newer than the target version (result: %s, case %#)",
    (words, others, scene) => {
      expect(rejectionOf(putGroup("/shop", { version: v(1) }), [app, ...others], [], scene)).toContain(words);
    },
  );
});

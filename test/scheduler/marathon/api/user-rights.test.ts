/** What a user who deploys for /team-a can see and do in a Marathon that is shared with other teams. */

import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import type { User } from "../../../../src/scheduler/http/access/users.ts";
import type { Route } from "../../../../src/scheduler/http/http-server.ts";
import type { HttpRequest } from "../../../../src/scheduler/http/request.ts";
import { textResponse } from "../../../../src/scheduler/http/response.ts";
import type { ApiContext } from "../../../../src/scheduler/marathon/api/api-context.ts";
import {
  authorizeCommand,
  isEventVisible,
  stateVisibleTo,
  withUserRights,
} from "../../../../src/scheduler/marathon/api/user-rights.ts";
import type { Command } from "../../../../src/scheduler/marathon/core/command.ts";
import { ApiError } from "../../../../src/scheduler/marathon/model/api-error.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { apiOf } from "../support/call-routes.ts";
import { failureOf } from "../support/state-fixtures.ts";
import { World } from "../support/world.ts";

const ann: User = { name: "ann", rights: "deploy", groups: ["/team-a"] };
const app = (id: string): JsonObject => ({ id, cmd: "serve", env: { TOKEN: "s3cret" } });

function twoTeamWorld(): World {
  const world = new World();
  world.group("/", {
    groups: [
      { id: "team-a", apps: [app("www")] },
      { id: "team-b", apps: [app("db")] },
    ],
  });
  return world;
}

test("no part of a user's view of the state names another team's app", () => {
  const { state } = twoTeamWorld();
  const text = (part: unknown): string =>
    JSON.stringify(part, (_, value) => (value instanceof Map || value instanceof Set ? [...value] : value));
  expect(text(state)).toContain("/team-b/db");
  const view = stateVisibleTo({ ...state, callbackUrls: ["http://ann:pw@ui"] }, ann);
  expect(text(view)).not.toMatch(/team-b|ann:pw/);
  expect([...view.apps.keys()]).toEqual(["/team-a/www"]);
});

test("callback URLs are shown only to admins", () => {
  const context = { info: { callbackUrls: ["http://ann:pw@ui"] } } as unknown as ApiContext;
  const show = ({ info }: ApiContext): Route[] => [
    { method: "GET", path: "/", handle: () => textResponse(200, info.callbackUrls.join()) },
  ];
  const [route] = withUserRights(show, context);
  const as = (user: User) => route?.handle({ user } as HttpRequest);
  expect(as({ ...ann, groups: ["/"] })).toEqual(textResponse(200, ""));
  expect(as({ ...ann, rights: "admin" })).toEqual(textResponse(200, "http://ann:pw@ui"));
});

const force = true;
const group = { create: false, dryRun: false, force, update: {} };
const many = { partial: true, create: true, force };
test.each<[string, Command, string | undefined]>([
  ["a new app", { kind: "createApp", update: { id: "team-a/x" }, force }, undefined],
  [
    "an id that uses .. to reach another group",
    { kind: "createApp", update: { id: "/team-a/../team-b/x" }, force },
    "/team-b/x",
  ],
  [
    "several apps, one in another group",
    {
      kind: "updateApps",
      updates: [
        { id: "/team-a/www", update: {} },
        { id: "/team-b/db", update: {} },
      ],
      ...many,
    },
    "/team-b/db",
  ],
  ["the user's own group", { kind: "changeGroup", id: "/team-a", ...group }, undefined],
  ["the root", { kind: "changeGroup", id: "/", ...group }, "can change only apps within /team-a, not /"],
  [
    "deleting the root group",
    { kind: "deleteGroup", id: "/", force },
    "can change only apps within /team-a, not /",
  ],
  [
    "instances in another group",
    { kind: "killTasks", ids: ["team-a_www.1", "team-b_db.2"], scale: false, wipe: false, force },
    "/team-b/db",
  ],
  ["an event subscription", { kind: "callBack", url: "http://x", wanted: true }, "affects all apps"],
])("a user may run only commands that stay within the user's groups (target: %s)", (_, command, refused) => {
  const { state } = twoTeamWorld();
  const ask = () => authorizeCommand(command, ann, state);
  if (refused === undefined) expect(ask()).toMatchObject({ kind: command.kind });
  else expect(ask).toThrow(refused);
  expect(() => authorizeCommand(command, { ...ann, rights: "read" }, state)).toThrow(ApiError);
});

test("a user cannot roll back or force a deployment that involves another team's apps", () => {
  const { state } = twoTeamWorld();
  const [id = ""] = state.deployments.keys();
  expect(() => authorizeCommand({ kind: "revertDeployment", id, cancelOnly: true }, ann, state)).toThrow(
    "/team-b/db",
  );
  const restart = { kind: "restartApp", id: "/team-a/www", force } as const;
  expect(authorizeCommand(restart, ann, state)).toEqual({ ...restart, force: false });
  const alone = new World();
  alone.group("/team-a", { apps: [app("www")] });
  expect(authorizeCommand(restart, ann, alone.state)).toEqual(restart);
});

test("a user cannot roll back a deployment that changed the dependencies of another team's group", () => {
  const world = new World();
  world.group("/", { groups: [{ id: "team-b" }] });
  world.group("/", {
    groups: [
      { id: "team-a", apps: [app("www")] },
      { id: "team-b", dependencies: ["/shared"] },
    ],
  });
  const [id = ""] = world.state.deployments.keys();
  const revert = { kind: "revertDeployment", id, cancelOnly: false } as const;
  expect(() => authorizeCommand(revert, ann, world.state)).toThrow("not /team-b");
});

const routed = (hosts: string) => ({ labels: { HAPROXY_1_VHOST: hosts, HAPROXY_1_PATH: "/login" } });
const commandsRequesting = (hosts: string): readonly Command[] => [
  { kind: "createApp", update: { id: "/team-a/x", ...routed(hosts) }, force },
  { kind: "updateApps", updates: [{ id: "/team-a/www", update: routed(hosts) }], ...many },
  { kind: "changeGroup", id: "/team-a", ...group, update: { groups: [{ apps: [routed(hosts)] }] } },
];
test.each<[string, string, string | undefined]>([
  ["that no app uses", "new.example.com", undefined],
  ["of another group", "new.example.com, B.Example.com.:80", "b.example.com"],
  ["derived from the id of another group's app", "db-team-b.example.com", "db-team-b.example.com"],
  ["derived from the id of the user's own app", "www-team-a.example.com", undefined],
  ["already assigned to one of the user's apps", "both.example.com", undefined],
  ["that matches another group's wildcard, which is only a fallback", "x.b.example.com", undefined],
  ["that is another group's wildcard", "*.b.example.com", "*.b.example.com"],
])("a user cannot route another group's host name: requesting a host name %s", (_, hosts, refused) => {
  const world = new World();
  const withHosts = (id: string, names: string) => ({ ...app(id), labels: { HAPROXY_0_VHOST: names } });
  world.group("/team-a", { apps: [withHosts("www", "both.example.com")] });
  world.group("/team-b", { apps: [withHosts("db", "b.example.com,both.example.com,*.b.example.com")] });
  for (const command of commandsRequesting(hosts)) {
    const ask = (): Command => authorizeCommand(command, ann, world.state);
    if (refused === undefined) expect(ask()).toEqual(command);
    else expect(ask).toThrow(`ann cannot use the host ${refused}: it belongs to an app outside /team-a`);
    expect(authorizeCommand(command, { ...ann, groups: ["/team-a", "/team-b"] }, world.state)).toEqual(
      command,
    );
  }
});

test.each<[string, JsonObject, boolean]>([
  ["that no app uses", { ports: [0, 10_102] }, false],
  ["already assigned to one of the user's apps", { ports: [10_103] }, false],
  ["of another group", { ports: [10_101] }, true],
  ["of another group, in portDefinitions", { portDefinitions: [{ port: 10_101 }] }, true],
  ["of another group, in a label", { labels: { HAPROXY_0_PORT: " 10101" } }, true],
  ["that another group claims in a label", { ports: [10_104] }, true],
  [
    "of another group, in a container port mapping",
    {
      container: {
        docker: { image: "x", network: "BRIDGE", portMappings: [{ containerPort: 80, servicePort: 10_101 }] },
      },
    },
    true,
  ],
])("a user cannot take another group's service port: requesting a port %s", (_, json, isRefused) => {
  const world = new World();
  world.create({ ...app("/team-a/www"), ports: [10_103], labels: { HAPROXY_GROUP: "team-a" } });
  world.create({ ...app("/team-b/db"), ports: [0, 10_101, 10_103], labels: { HAPROXY_0_PORT: "10104" } });
  const update = parseAppUpdate({ ...app("/team-a/x"), ...json }, []);
  const ask = (): Command => authorizeCommand({ kind: "createApp", update, force }, ann, world.state);
  if (isRefused)
    expect(ask).toThrow(/^User ann cannot use the service port 1010[14]: it belongs to an app outside/);
  else expect(ask).not.toThrow();
});

test("a port that a deployment released is not assigned to another app, so that a rollback still works", () => {
  const world = new World();
  const portsOf = (id: string) => world.state.apps.get(id)?.portDefinitions.map(({ port }) => port);
  world.create({ ...app("/team-a/www"), ports: [0, 0] });
  world.update("/team-a/www", { ports: [0] }, { force });
  const [id = ""] = world.state.deployments.keys();
  world.create({ ...app("/team-b/db"), ports: [0] });
  expect(portsOf("/team-b/db")).toEqual([10_002]);
  expect(() =>
    authorizeCommand({ kind: "revertDeployment", id, cancelOnly: false }, ann, world.state),
  ).not.toThrow();
});

test("a user cannot roll back to a host name that another team has since taken", () => {
  const world = new World();
  world.create({ ...app("/team-a/www"), ...routed("was.example.com"), ports: [0, 0] });
  const version = world.state.apps.get("/team-a/www")?.version ?? "";
  world.update("/team-a/www", { labels: {}, cmd: "other" }, { force });
  const [id = ""] = world.state.deployments.keys();
  const ways: readonly Command[] = [
    { kind: "updateApps", updates: [{ id: "/team-a/www", update: { version } }], ...many },
    { kind: "changeGroup", id: "/team-a", ...group, update: { version } },
    { kind: "revertDeployment", id, cancelOnly: false },
  ];
  for (const way of ways) expect(authorizeCommand(way, ann, world.state)).toEqual(way);
  world.create({ ...app("/team-b/db"), ...routed("was.example.com"), ports: [0, 0] });
  for (const way of ways)
    expect(() => authorizeCommand(way, ann, world.state)).toThrow("the host was.example.com");
  expect(() =>
    authorizeCommand({ kind: "revertDeployment", id, cancelOnly: true }, ann, world.state),
  ).not.toThrow();
});

test("a user receives an event only if all the apps that it concerns belong to that user", () => {
  const { events } = twoTeamWorld();
  const world = new World();
  world.group("/team-a", { apps: [app("www")] });
  const isSeen = (id: string): boolean => id.startsWith("/team-a");
  expect(events.filter((event) => isEventVisible(event, isSeen))).toEqual([]);
  expect(
    world.events.filter((event) => isEventVisible(event, isSeen)).map(({ eventType }) => eventType),
  ).toContain("deployment_info");
});

test("an API route gives a restricted user only the state, history, failures, events and commands that the user's rights allow", async () => {
  const { state } = twoTeamWorld();
  const ran: Command[] = [];
  const whole = {
    info: {},
    state: () => state,
    run: async (command: Command) => ran.push(command),
    history: (id: string) => [id],
    failures: async (id: string) => [id],
    hub: {
      listen: (hear: (event: object) => void) =>
        [{ appId: "/team-a/www" }, { appId: "/team-b/db" }, {}].map(hear),
    },
  } as unknown as ApiContext;
  let own = whole;
  const [route] = withUserRights((context) => {
    own = context;
    return [{ method: "GET", path: "/", handle: () => textResponse(200, "") }];
  }, whole);
  await route?.handle({ user: ann } as HttpRequest);
  expect([...own.state().apps.keys()]).toEqual(["/team-a/www"]);
  expect([own.history("/team-a/www"), own.history("/team-b/db")]).toEqual([["/team-a/www"], []]);
  expect([await own.failures("/team-a/www"), await own.failures("/team-b/db")]).toEqual([
    ["/team-a/www"],
    [],
  ]);
  const heard: unknown[] = [];
  own.hub.listen((event) => void heard.push(event));
  expect(heard).toEqual([{ appId: "/team-a/www" }]);
  const removal = (id: string): Command => ({ kind: "deleteGroup", id, force: false });
  await own.run(removal("/team-a"));
  await expect(own.run(removal("/team-b"))).rejects.toThrow(ApiError);
  expect(ran).toEqual([removal("/team-a")]);
  expect(() => own.abdicate()).toThrow(ApiError);
});

test("a user who may not force a deployment gets a 403 instead of advice to use force", async () => {
  const world = twoTeamWorld();
  const run = async (command: Command) => world.run(command);
  const whole = { info: {}, state: () => world.state, run } as unknown as ApiContext;
  const restart = (isForced: boolean) => {
    const handleBy = (own: ApiContext) => async () => {
      await own.run({ kind: "restartApp", id: "/team-a/www", force: isForced });
      return textResponse(200, "");
    };
    const [route] = withUserRights((own) => [{ method: "POST", path: "/", handle: handleBy(own) }], whole);
    return route?.handle({ user: ann } as HttpRequest);
  };
  await expect(restart(false)).rejects.toMatchObject({ status: 409 });
  const [id = ""] = world.state.deployments.keys();
  await expect(restart(true)).rejects.toMatchObject({
    status: 403,
    message: expect.stringMatching(`^User ann cannot force .*other groups.*${id}`),
  });
});

test("force is ignored for a change of several apps if one of them is in another team's deployment", () => {
  const updates = ["/team-a/new", "/team-a/www"].map((id) => ({ id, update: {} }));
  const command = { kind: "updateApps", updates, ...many } as const;
  expect(authorizeCommand(command, ann, twoTeamWorld().state)).toEqual({ ...command, force: false });
});

test("a user's view of the state keeps that user's apps when it is copied with the spread operator", () => {
  const copy = { ...stateVisibleTo(twoTeamWorld().state, ann) };
  expect([...copy.apps.keys()]).toEqual(["/team-a/www"]);
});

test("every part of the state that is keyed by app id shows only the user's own apps", () => {
  const ids = ["/team-a/www", "/team-b/db"];
  const parts = [
    "apps",
    "removed",
    "forgotten",
    "versions",
    "groups",
    "instances",
    "deploying",
    "backoffs",
    "queue",
    "checks",
    "failures",
  ] as const;
  const state = {
    ...new World().state,
    ...Object.fromEntries(parts.map((part) => [part, new Map(ids.map((id) => [id, part]))])),
    unreadable: new Set(ids),
    failedDeployments: new Map(ids.map((id) => [id, failureOf({ app: id })])),
  };
  for (const part of [...parts, "unreadable", "failedDeployments"] as const)
    expect([...stateVisibleTo(state, ann)[part].keys()], part).toEqual(["/team-a/www"]);
});

test.each<JsonObject>([
  { runSpecId: "/a" },
  { groupId: "/a" },
  { appDefinition: { id: "/a" } },
  { affectedApps: ["/a"] },
])("an event with %j is visible to a user who can see the app /a", (fields) =>
  expect(isEventVisible({ eventType: "e", timestamp: "", ...fields }, (id) => id === "/a")).toBe(true),
);

test.each<[Command, User, string]>([
  [{ kind: "resetDelay", id: "/team-a/www" }, { ...ann, rights: "read" }, "ann has read-only access"],
  [{ kind: "callBack", url: "http://x", wanted: true }, ann, "ann needs the"],
  [{ kind: "keepTasks", ids: ["team-b_db.1"] }, ann, "ann can change only apps within"],
  [{ kind: "createApp", update: { id: "/team-a/x", ...routed("db-team-b") }, force }, ann, "ann cannot use"],
])("the forbidden command %j is rejected with 403, not 404", (command, user, words) => {
  expect(() => authorizeCommand(command, user, twoTeamWorld().state)).toThrow(
    expect.objectContaining({ status: 403, message: expect.stringContaining(words) }),
  );
});

test("force is ignored when deleting a group if one of its apps is in another team's deployment", () => {
  const command = { kind: "deleteGroup", id: "/team-a", force } as const;
  expect(authorizeCommand(command, ann, twoTeamWorld().state)).toEqual({ ...command, force: false });
});

test("a user may roll back their own group even if another team's app had a virtual host at the target version", () => {
  const world = new World();
  world.create({ ...app("/team-b/db"), ...routed("b.example.com"), ports: [0, 0] });
  world.create(app("/team-a/www"));
  const command = {
    kind: "changeGroup",
    id: "/team-a",
    ...group,
    update: { version: world.state.lastVersion },
  } as const;
  expect(authorizeCommand(command, ann, world.state)).toEqual(command);
});

test("a non-admin user who can see all apps receives cluster-wide events, but cannot make the leader abdicate", async () => {
  const { context, hub } = apiOf(twoTeamWorld());
  const heard: string[] = [];
  const handleBy = (own: ApiContext) => () => {
    own.hub.listen(
      ({ eventType }) => heard.push(eventType),
      () => heard.push("dismissed"),
    );
    own.hub.publish({ eventType: "one", timestamp: "" });
    own.hub.publishArrival({ eventType: "two", timestamp: "" });
    expect(own.abdicate).toThrow(expect.objectContaining({ status: 403 }));
    return textResponse(200, "");
  };
  const [route] = withUserRights((own) => [{ method: "GET", path: "/", handle: handleBy(own) }], context);
  await route?.handle({ user: { ...ann, groups: ["/"] } as User } as HttpRequest);
  hub.dismissAll();
  expect(heard).toEqual(["one", "two", "dismissed"]);
});

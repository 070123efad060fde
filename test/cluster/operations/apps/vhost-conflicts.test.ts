import { expect, test } from "vitest";
import { readAppFile } from "../../../../src/cluster/operations/apps/app-file.ts";
import {
  hostNameConflicts,
  requestsHostNames,
} from "../../../../src/cluster/operations/apps/vhost-conflicts.ts";

const named = (id: string, host = "shop.example.com", path = "/") => ({
  id,
  labels: { HAPROXY_0_VHOST: host, HAPROXY_0_PATH: path },
});
const fileOf = (...said: readonly object[]) => readAppFile(JSON.stringify(said), "apps.json", {});

const [blue, green] = [named("/site/blue"), named("/site/green")];
const kept = "shop.example.com will not be routed to /site/green: /site/blue already uses that host name";

test.each<[string, object[], Parameters<typeof hostNameConflicts>[1], string[]]>([
  ["nobody has", [green], [{ id: "/site/blue" }], []],
  ["another app uses through a label", [green], [blue], [kept]],
  ["the app already uses", [green], [blue, green], []],
  ["the other app gives up in the same file", [green, { id: blue.id }], [blue], []],
  ["the other app uses for another path", [named(green.id, "shop.example.com", "/api")], [blue], []],
  [
    "the other app uses for the same path",
    [named("/b", "x.org", "/api")],
    [named("/a", "x.org", "/api")],
    ["x.org/api will not be routed to /b: /a already uses that host name"],
  ],
  [
    "belongs to an app that is removed from its group",
    [{ id: "/site", apps: [green] }, { id: "/db" }],
    [blue],
    [],
  ],
  ["stays with an app outside the group", [green, { id: "/other", apps: [] }], [blue], [kept]],
  ["is handed over", [green, { ...blue, instances: 0, dependencies: ["/db", green.id] }], [blue], []],
  [
    "is handed over within a group",
    [{ id: "/site", apps: [green, { ...blue, instances: 0, dependencies: ["green"] }] }],
    [blue],
    [],
  ],
  [
    "is not handed over because its owner keeps running",
    [green, { ...blue, instances: 1, dependencies: [green.id] }],
    [blue],
    [kept],
  ],
  [
    "is not handed over because its owner is only suspended",
    [green, { ...blue, instances: 0 }],
    [blue],
    [kept],
  ],
  [
    "is handed over to a third app",
    [green, { ...blue, instances: 0, dependencies: ["/db"] }],
    [blue],
    [kept],
  ],
  [
    "another app uses as its default",
    [green],
    [{ id: "/shop" }],
    [
      "shop.example.com will be routed to /site/green instead of /shop, which uses it as its default host name",
    ],
  ],
  ["is the app's own default", [named("/shop")], [{ id: "/shop" }], []],
  [
    "is another app's default and is claimed for one path only",
    [named(green.id, "shop.example.com", "/api")],
    [{ id: "/shop" }],
    [],
  ],
  [
    "a label had already taken over from its default owner",
    [green, { id: blue.id }],
    [{ id: "/shop" }, blue],
    [],
  ],
])(
  "a warning is given only if two apps would compete for a host name (case: a name that %s)",
  (_, said, now, sentences) => {
    expect(hostNameConflicts(fileOf(...said), now)).toEqual(sentences);
  },
);

test("an app file counts as requesting host names if any of its apps requests one", () => {
  expect([requestsHostNames(fileOf({ id: "/db" })), requestsHostNames(fileOf({ id: "/db" }, blue))]).toEqual([
    false,
    true,
  ]);
});

test.each([
  ["/site", []],
  ["/site/green/part", [kept]],
])(
  "a stopped app hands its host name over to /site/green only if it depends on that app or its group (dependency: %s)",
  (dependency, told) => {
    expect(hostNameConflicts(fileOf(green), [{ ...blue, instances: 0, dependencies: [dependency] }])).toEqual(
      told,
    );
  },
);

test("of an app's two host names, only the one that another app uses is reported", () => {
  const both = named(green.id, "free.example.com,shop.example.com");
  expect(hostNameConflicts(fileOf(both, { id: "/sit", apps: [] }), [blue])).toEqual([kept]);
  expect(requestsHostNames(fileOf({ id: "/site", apps: [green] }))).toBe(true);
});

test("the app that keeps a host name is reported by its full id, even if its group's file uses a relative one", () => {
  expect(hostNameConflicts(fileOf({ id: "/site", apps: [named("blue"), named("green")] }), [blue])).toEqual([
    kept,
  ]);
});

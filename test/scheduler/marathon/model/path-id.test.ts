import { expect, test } from "vitest";
import { appOfInstance, instanceIdOf } from "../../../../src/scheduler/marathon/model/instance.ts";
import {
  absoluteId,
  ancestorsOf,
  dependencyId,
  idErrors,
  isValidSegment,
  isWithin,
  parentOf,
} from "../../../../src/scheduler/marathon/model/path-id.ts";

test.each([
  ["/shop", "/shop", true],
  ["/shop/db", "/shop", true],
  ["/shop2", "/shop", false],
  ["/shop", "/shop/db", false],
  ["/shop2", "/", true],
])(
  "an id is within a group only if it is the group or lies below it (id: %s, group: %s, within: %s)",
  (id, group, is) => {
    expect(isWithin(id, group)).toBe(is);
  },
);

test("an id segment is a list of dot-separated names, with hyphens only inside a name", () => {
  const fit = ["7", "a-1", "a--b", "a.b.c", "1-a.2-b", ".", ".."];
  const unfit = ["-a", "a-", "a_b", ".a", "a.", "a..b", "a-.b", "a.-b", "aB", "a b", "..."];
  expect([...fit, ...unfit].filter(isValidSegment)).toEqual(fit);
});

test("a relative dependency resolves against the request's group; with no group, only ../ is relative to the app", () => {
  const said = ["db", "./db", "../db", "/db"];
  expect(said.map((one) => dependencyId(one, "/g/h/web"))).toEqual(["/db", "/db", "/g/h/db", "/db"]);
  expect(said.map((one) => dependencyId(one, "/g/h/web", "/g/h"))).toEqual([
    "/g/h/db",
    "/g/h/db",
    "/g/db",
    "/db",
  ]);
});

test("a task id gives its app's id, even with nested groups and dots", () => {
  const id = "a_b_c.d.u-1";
  expect([instanceIdOf("/a/b/c.d", "u-1"), appOfInstance(id), parentOf("/a/b/c.d")]).toEqual([
    id,
    "/a/b/c.d",
    "/a/b",
  ]);
});

test("ids are paths, and relative ones resolve against their group", () => {
  expect([absoluteId("b", "/a"), absoluteId("../c", "/a"), absoluteId("/x//y")]).toEqual([
    "/a/b",
    "/c",
    "/x/y",
  ]);
  expect(ancestorsOf("/a/b/c")).toEqual(["/a", "/a/b"]);
  expect(idErrors("/a/restart")).toHaveLength(1);
  expect(idErrors("/restart/a")).toEqual([]);
});

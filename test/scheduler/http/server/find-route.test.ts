import { expect, test } from "vitest";
import { findRoute, longestRoutedPrefix } from "../../../../src/scheduler/http/server/find-route.ts";
import { compilePattern, splitPath } from "../../../../src/scheduler/http/server/route-pattern.ts";

test.each<[string, string, object | undefined]>([
  ["/a/*id/t/:task", "a x y t 1", { id: "x/y", task: "1" }],
  ["/a/*id/t/:task", "a t 1", undefined],
  ["/a/*id/t", "b x t", undefined],
  ["/a/*id/t", "a x u", undefined],
  ["/*", "x", { rest: "x" }],
  ["/:one", "x y", undefined],
])(
  "a route pattern captures one path segment for :name and several for *name (pattern: %s; path: %s)",
  (pattern, path, params) => {
    expect(compilePattern(pattern).match(path.split(" "))).toEqual(params);
  },
);

test("a path is split at slashes first, and then decoded once", () => {
  expect(splitPath("//a%2Fb/%C3%A9+%2541%3F/")).toEqual(["a/b", "é+%41?"]);
});

test("a longer path falls back to its longest known prefix, and the first matching route wins", () => {
  const routes = ["/a", "/a/b", "/:any/b"].map((path) => ({
    route: { method: "GET", path },
    pattern: compilePattern(path),
  }));
  const known = ["a/b/c/d", "a/b", "a/c/b", "x/y"].map((path) =>
    longestRoutedPrefix(routes, path.split("/")).join("/"),
  );
  expect(known).toEqual(["a/b", "a/b", "a", "x/y"]);
  expect(findRoute(routes, "HEAD", ["a", "b"]).route.path).toBe("/a/b");
});

test("a pattern with two wildcards throws", () => {
  expect(() => compilePattern("/*a/x/*b")).toThrow("more than one wildcard");
});

test("the Allow header lists sorted, unique methods, and : or * inside a segment is literal", () => {
  const routes = ["PUT", "GET", "PUT"].map((method) => ({
    route: { method },
    pattern: compilePattern("/a:b/c*/d*"),
  }));
  expect(() => findRoute(routes, "POST", ["a:b", "c*", "d*"])).toThrow(
    expect.objectContaining({ message: "Method POST is not allowed here", headers: { Allow: "GET, PUT" } }),
  );
  for (const path of [
    ["x", "c*", "d*"],
    ["a:b", "x", "d*"],
  ])
    expect(() => findRoute(routes, "GET", path)).toThrow("URI not found");
  expect(compilePattern("/:a/*b/:c").match(["1", "2", "3", "4"])).toEqual({ a: "1", b: "2/3", c: "4" });
});

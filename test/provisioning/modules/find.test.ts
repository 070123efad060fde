/** What find chooses of the names that a host lists, and how it asks. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/json.ts";
import { planned, says, tried } from "./tried.ts";

const now = Date.UTC(2026, 0, 2) / 1000;
const file = (name: string, { mode = 0o644, size = 0, ageSecs = 0 } = {}): string =>
  `${(0o100000 + mode).toString(16)} 0 0 ${size} ${now - ageSecs} 0 0 5 6 1/root/root//x/${name}`;

const resultOf = async (args: JsonObject, ...lines: string[]) =>
  (await tried("find", { paths: "/x", ...args }, says(...lines))).result;
const found = async (args: JsonObject, ...lines: string[]): Promise<string[]> =>
  (((await resultOf(args, ...lines))?.files ?? []) as { path: string }[]).map(({ path }) =>
    path.slice("/x/".length),
  );

test.each([
  ["*.log", ["a.log", "b.log"]],
  ["[!a].log", ["b.log"]],
  ["a[", ["a["]],
  ["*[[]", ["a["]],
  ["[]]", ["]"]],
  ["[^a].log", ["a.log"]],
  ["[z-a]", []],
])("the pattern %s is read as Python's fnmatch reads it", async (patterns, names) => {
  expect(await found({ patterns }, ...["a.log", "b.log", "a[", "]"].map((name) => file(name)))).toEqual(
    names,
  );
});

test.each<[JsonObject, string]>([
  [{ mode: "0644" }, "644"],
  [{ mode: "u=rw" }, "600"],
  [{ mode: "0044", exact_mode: false }, "644"],
  [{ mode: "0005", exact_mode: false }, "644 601"],
  [{ mode: "a=X", exact_mode: false }, ""],
])("%j finds the files with the modes %s", async (args, names) => {
  const files = ["644", "600", "601"].map((name) => file(name, { mode: Number.parseInt(name, 8) }));
  expect((await found(args, ...files)).join(" ")).toBe(names);
});

test.each<[JsonObject, string]>([
  [{ size: "0" }, "0 1 2"],
  [{ size: "1" }, "1 2"],
  [{ size: "-1" }, "0 1"],
  [{ age: "0" }, "0 1 2"],
  [{ age: "1" }, "1 2"],
  [{ age: "-1s" }, "0 1"],
])("%j includes its bound: %s", async (args, names) => {
  const files = [0, 1, 2].map((count) => file(`${count}`, { size: count, ageSecs: count }));
  expect((await found(args, ...files)).join(" ")).toBe(names);
});

test("names below the depth count as examined, and a folder that is missing is named", async () => {
  expect(await resultOf({}, "missing /y", "below 3", file("a"), "below 4")).toMatchObject({
    examined: 8,
    skipped_paths: { "/y": "'/y' is not a directory" },
  });
  expect(await resultOf({}, "below 3")).toMatchObject({ examined: 3 });
});

test.each<[JsonObject, string[], boolean]>([
  [{}, ["1", "", "-H", ""], false],
  [{ depth: 3 }, ["1", "", "-H", ""], false],
  [{ recurse: true, follow: true }, ["", "", "-L", ""], false],
  [{ recurse: true, depth: 3 }, ["3", "4", "-H", ""], false],
  [{ recurse: true, depth: 0 }, ["", "", "-H", ""], false],
  [{ contains: "a|b" }, ["1", "", "-H", "(*UCP)^(?:a|b)"], true],
  [{ contains: "a\nb$", read_whole_file: true }, ["1", "", "-H", "(*UCP)a\\nb\\Z"], true],
  [{ get_checksum: true }, ["1", "", "-H", ""], true],
])("%j asks with %j, and opens files: %s", async (args, words, opens) => {
  const [question] = (await planned("find", { paths: "/x", ...args })).questions;
  if (question?.of !== "script") throw new Error("no script");
  expect([question.args?.slice(0, 4), question.sh.includes("each() {")]).toEqual([words, opens]);
});

test("a folder below that may not be read is told, and the others are looked into", async () => {
  expect(await resultOf({ recurse: true }, "shut /x/private", file("a"))).toMatchObject({
    matched: 1,
    skipped_paths: { "/x/private": "[Errno 13] Permission denied: '/x/private'" },
  });
});

/** How the find module queries a host and filters the listed names. */
import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { planModule, scriptPrints, summarizeModule } from "../run-module.ts";

const now = Date.UTC(2026, 0, 2) / 1000;
const file = (name: string, { mode = 0o644, size = 0, ageSecs = 0 } = {}): string =>
  `${(0o100000 + mode).toString(16)} 0 0 ${size} ${now - ageSecs} 0 0 5 6 1/root/root//x/${name}`;

const resultOf = async (args: JsonObject, ...lines: string[]) =>
  (await summarizeModule("find", { paths: "/x", ...args }, scriptPrints(...lines))).result;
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
])("the pattern %s matches as in Python's fnmatch", async (patterns, names) => {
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
])('find with %j matches the files with the modes "%s"', async (args, names) => {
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
])("size and age limits are inclusive (limit: %j, matching sizes or ages: %s)", async (args, names) => {
  const files = [0, 1, 2].map((count) => file(`${count}`, { size: count, ageSecs: count }));
  expect((await found(args, ...files)).join(" ")).toBe(names);
});

test("entries beyond the depth limit count as examined, and a missing directory is listed in skipped_paths", async () => {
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
  [{ contains: "a|b" }, ["1", "", "-H", "(*UCP)(*ANYCRLF)(?:^|\\r(?=.))(?:a|b)"], true],
  [{ contains: "a\nb$", read_whole_file: true }, ["1", "", "-H", "(*UCP)(*ANYCRLF)a(?:\\r?\\n)b\\Z"], true],
  [{ get_checksum: true }, ["1", "", "-H", ""], true],
])(
  "the task arguments %j become the find script's arguments %j (reads file contents: %s)",
  async (args, words, opens) => {
    const [question] = (await planModule("find", { paths: "/x", ...args })).questions;
    if (question?.of !== "script") throw new Error("no script");
    expect([question.args?.slice(0, 4), question.sh.includes("each() {")]).toEqual([words, opens]);
  },
);

test("an unreadable subdirectory is listed in skipped_paths, and the others are searched", async () => {
  expect(await resultOf({ recurse: true }, "shut /x/private", file("a"))).toMatchObject({
    matched: 1,
    skipped_paths: { "/x/private": "[Errno 13] Permission denied: '/x/private'" },
  });
});

test.each<[JsonObject, string]>([
  [{ patterns: "a|b" }, "ab ba"],
  [{ patterns: "(?i)a" }, "ab Ab"],
  [{ excludes: "b" }, "ab Ab cb"],
])("a regular expression is anchored at the start of the name: %j", async (args, names) => {
  const files = ["ab", "Ab", "ba", "cb"].map((name) => file(name));
  expect((await found({ use_regex: true, ...args }, ...files)).join(" ")).toBe(names);
});

test.each<JsonObject>([
  { patterns: "(", use_regex: true },
  { excludes: "(", use_regex: true },
  { age: "x1d" },
  { age: "1dd" },
  { size: "1.5k" },
])("the invalid arguments %j fail instead of matching everything or nothing", async (args) => {
  expect(
    (await summarizeModule("find", { paths: "/x", ...args }, scriptPrints(file("a")))).fail,
  ).toBeDefined();
});

test.each<[string, string, number]>([
  ["size", "2b", 2],
  ["size", " 12K ", 12_288],
  ["size", "1m", 1_048_576],
  ["size", "1g", 1_073_741_824],
  ["size", "1t", 1_099_511_627_776],
  ["age", "2m", 120],
  ["age", "1H", 3600],
  ["age", "1d", 86_400],
  ["age", "1w", 604_800],
])("the %s argument %j is parsed as %i bytes or seconds", async (name, given, count) => {
  const files = [count - 1, count].map((each) => file(`${each}`, { size: each, ageSecs: each }));
  expect(await found({ [name]: given }, ...files)).toEqual([`${count}`]);
});

test("size and contains do not filter directories, and limit truncates the list", async () => {
  const folders = ["a", "b", "c"].map((name) => file(name).replace(/^\w+/, "41ed"));
  const args = { file_type: "directory", size: "1m", contains: "x", limit: 2 };
  expect(await found(args, ...folders, "contains")).toEqual(["a", "b"]);
});

test("the examined count is read correctly from the host's output, even if a file's name looks like a count", async () => {
  expect(await resultOf({}, "below 12", file("below 5"), file("missing a"))).toMatchObject({
    examined: 14,
    msg: "All paths examined",
  });
});

test.each([
  ["a$|\n\n(b$)\\$", "(*UCP)(*ANYCRLF)a\\Z|(?:\\r?\\n)(?:\\r?\\n)(b\\Z)\\$"],
  ["[$a]", "(*UCP)(*ANYCRLF)[$a]"],
  ["(?m)a$\n\n", "(*UCP)(*ANYCRLF)(?m)a(?=\\r?$)(?:\\r?\\n)(?:\\r?\\n)"],
])("with read_whole_file, %j is passed to grep as %j", async (contains, pattern) => {
  const { scripts } = await planModule("find", { paths: ["/x", "~/y"], contains, read_whole_file: true });
  expect(scripts[0]?.args?.slice(3)).toEqual([pattern, contains, "-z", "", "/x", "/root/y"]);
});

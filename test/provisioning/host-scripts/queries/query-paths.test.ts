/** The script for path queries, and the parsing of its output. For real shells, see query-test-suite.ts. */
import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { limits } from "../../../../src/provisioning/host-scripts/limits.ts";
import { parseQueryResults } from "../../../../src/provisioning/host-scripts/queries/parse-results.ts";
import { compilePathQueries } from "../../../../src/provisioning/host-scripts/queries/query-paths.ts";
import type { PathQuery, PathResult } from "../../../../src/provisioning/host-scripts/query.ts";
import { badAnswer, headOutput, type SectionBodies, scriptOutput } from "../fake-script-output.ts";

type Want = PathQuery["want"][number];
const ask = (path: string, want: Want = "stat", more: Partial<PathQuery> = {}): PathQuery => ({
  of: "path",
  path,
  want: [want],
  ...more,
});
const follow = { follow: true };

describe("the script that inspects paths on a host", () => {
  const callsOf = (questions: readonly PathQuery[]): string[] =>
    compilePathQueries(questions)
      .split(/\n(?=set -- |[A-Z]\w* \w.* "\$@"$)/m)
      .slice(1)
      .map((call) => call.replace(/ "\$@"$/, ""));

  test.each<[string, PathQuery[], string[]]>([
    ["nothing for an empty path", [ask("")], []],
    [
      "a path that looks like an option with a ./ prefix",
      [ask("-a"), ask("b-")],
      ["set -- ./-a b-", "S s0 ''"],
    ],
    [
      "paths with and without symlink following in separate calls",
      [ask("/a"), ask("/b", "stat", follow)],
      ["set -- /a", "S s0 ''", "set -- /b", "S S0 -L"],
    ],
    [
      "with one argument list until the paths change",
      [ask("/a", "hash"), ask("/b", "hash"), ask("/a", "content"), ask("/c", "content"), ask("/a", "link")],
      ["set -- /a /b /c", "S s0 ''", "set -- /a /b", "H h0", "set -- /a /c", "C c0", "set -- /a", "L l0"],
    ],
    [
      "with a new argument list when paths are added",
      [ask("/a"), ask("/a", "stat", follow), ask("/b", "stat", follow)],
      ["set -- /a", "S s0 ''", "set -- /a /b", "S S0 -L"],
    ],
    [
      "a source once, in source mode, even if its content is also requested",
      [{ ...ask("/a"), want: ["content", "source"] }],
      ["set -- /a", "S s0 ''", "C v0"],
    ],
    [
      "hashes of files up to the largest requested size limit",
      [ask("/a", "hash", { longest: 9 }), ask("/b", "hash", { longest: 5 }), ask("/b")],
      ["set -- /a /b", "S s0 ''", "HB 9 H b0"],
    ],
    [
      "hashes of empty files only if the size limit is 0",
      [ask("/a", "hash", { longest: 0 })],
      ["set -- /a", "S s0 ''", "HB 0 H b0"],
    ],
    [
      "one hash of a file requested both with and without a size limit",
      [ask("/a", "hash", { longest: 9 }), ask("/a", "hash")],
      ["set -- /a", "S s0 ''", "H h0"],
    ],
    [
      "a path with a backslash separately",
      [ask("/a\\b", "hash"), ask("/c")],
      ["set -- /c", "S s0 ''", "set -- '/a\\b'", "S s1 ''", "H1 h0"],
    ],
    [
      "a path with a carriage return separately",
      [ask("/a\rb", "hash")],
      ["set -- '/a\rb'", "S s0 ''", "H1 h0"],
    ],
  ])(
    "the script makes only the stat, hash and read calls that the requested paths need (case: %s)",
    (_what, questions, calls) => expect(callsOf(questions)).toEqual(calls),
  );

  test.each([
    [ask("/a", "hash"), []],
    [ask("/a", "hash", { longest: 1 }), ["HB"]],
    [ask("/a", "content"), ["CT"]],
  ])(
    "the script defines an optional shell function only if a query needs it (query: %j, functions: %j)",
    (question, names) => {
      expect(["HB", "CT"].filter((name) => compilePathQueries([question]).includes(`\n${name}() `))).toEqual(
        names,
      );
    },
  );

  test("reads one byte more than the content limit, in each of its read methods", () => {
    const counts = compilePathQueries([ask("/a", "content")]).match(/(?<=head (-q )?-c )\d+/g);
    expect(counts).toEqual(Array(3).fill(String(24 * 1024 * 1024 + 1)));
  });

  const sizesOf = (names: readonly string[]): number[] =>
    callsOf(names.map((name) => ask(name))).flatMap((call) =>
      call.startsWith("set -- ") ? [call.split(" ").length - 2] : [],
    );

  test("splits commands at the argument count limit", () => {
    const names = Array.from({ length: limits.argumentCount + 2 }, (_, at) => `/${at}`);
    expect(sizesOf(names)).toEqual([limits.argumentCount, 2]);
  });

  test("splits commands at the argument size limit, assuming three bytes per character", () => {
    const long = (letter: string, length: number): string => `/${letter.repeat(length - 1)}`;
    const room = limits.argumentBytes - 3 * 60_000 - 1;
    expect(sizesOf([long("a", 60_000), long("b", room), "/c", "/d"])).toEqual([2, 2]);
    expect(sizesOf([long("a", 60_000), long("b", room + 1)])).toEqual([1, 1]);
  });
});

describe("the path state parsed from a host's output", () => {
  const [file, link, folder] = ["81a4", "a1ff", "41ed"];
  const stat = (name: string, mode = file, size = 5): string =>
    `${mode} 0 0 ${size} 1 2 3 10 11 1/root/root/${name}\n`;
  const [hash, otherHash] = ["a".repeat(64), "b".repeat(64)];
  const ofNothing = createHash("sha256").digest("hex");
  const answers = (questions: readonly PathQuery[], sections: SectionBodies) =>
    parseQueryResults(scriptOutput(sections), questions).map((answer) => {
      const { stat, content, ...rest } = answer.of === "path" ? answer.value : expect.fail("no path");
      return { is: stat.exists ? stat.type : "missing", text: content?.toString(), ...rest };
    });

  test.each<[string, PathQuery[], SectionBodies, object[]]>([
    [
      "a symlink, its target and a missing path",
      [ask("/a"), ask("/a", "stat", follow), ask("/b"), ask("-c")],
      { s0: stat("/a", link) + stat("./-c", folder), S0: stat("/a") },
      [{ is: "link" }, { is: "file" }, { is: "missing" }, { is: "directory" }],
    ],
    [
      "a path for which permission is denied",
      [ask("/a"), ask("/b")],
      { s0: "", "s0 denied": "stat: cannot statx '/a': Permission denied\n" },
      [{ is: "missing", denied: true }, { is: "missing" }],
    ],
    [
      "the file type from ls output if stat lacks -c",
      [ask("/a")],
      {
        s0: "",
        "s0 listed": "/a\0 7 drwxr-xr-x 2 0 0 4096 Jan 1 /a\ndrwxr-xr-x 2 root root 4096 Jan 1 /a\n\0",
      },
      [{ is: "directory" }],
    ],
    [
      "hashes only for regular files and only where requested",
      [ask("/a", "hash"), ask("/b", "hash"), ask("/a"), ask("/link", "hash"), ask("/closed", "hash")],
      {
        s0: stat("/a") + stat("/b") + stat("/link", link) + stat("/closed", file, 0),
        h0: `${hash}  /a\n${otherHash} */b\n${hash}  /link\n`,
      },
      [
        { is: "file", sha256: hash },
        { is: "file", sha256: otherHash },
        { is: "file" },
        { is: "link" },
        { is: "file", denied: true },
      ],
    ],
    [
      "hashes up to a size limit, and an empty file's hash without reading it",
      ["/a", "/long", "/empty", "/closed"].map((path) => ask(path, "hash", { longest: 5 })),
      {
        s0: stat("/a") + stat("/long", file, 6) + stat("/empty", file, 0) + stat("/closed"),
        b0: `${hash}  /a\n`,
      },
      [
        { is: "file", sha256: hash },
        { is: "file" },
        { is: "file", sha256: ofNothing },
        { is: "file", denied: true },
      ],
    ],
    [
      "paths with a newline, one by one",
      [ask("/a\nb", "hash"), ask("/c\nd", "hash")],
      { s0: stat("/a\nb"), s1: "", h0: `${hash}  -\n`, h1: "" },
      [{ is: "file", sha256: hash }, { is: "missing" }],
    ],
    [
      "file contents from a single head call",
      [...["/a", "/closed", "/b", "/folder"].map((path) => ask(path, "content")), ask("/a")],
      {
        s0: stat("/a") + stat("/closed") + stat("/b") + stat("/folder", folder),
        "c0 0 2": headOutput("one\n", "two"),
      },
      [
        { is: "file", text: "one\n" },
        { is: "file", denied: true },
        { is: "file", text: "two" },
        { is: "directory" },
        { is: "file" },
      ],
    ],
    [
      "file contents one by one if the single head call failed",
      [ask("/gone", "content"), ask("/a", "content")],
      { s0: stat("/a"), "c0 1": "on", "c0 single 1": "one" },
      [{ is: "missing" }, { is: "file", text: "one" }],
    ],
    [
      "file contents through symlinks, unless the symlink is untrusted",
      [ask("/a", "content"), ask("/b", "content"), ask("/b")],
      { s0: stat("/a") + stat("/b"), "tc0 0": "one", "tc0 1": "", "dc0 1": "a link of bob" },
      [{ is: "file", text: "one" }, { is: "file", denied: true, distrust: "a link of bob" }, { is: "file" }],
    ],
    [
      "symlink targets",
      [ask("/a", "link"), ask("/b", "link"), ask("/c", "link"), ask("/a")],
      { s0: stat("/a", link) + stat("/b") + stat("/c", link), "l0 0 2": "x\ny\0z\0" },
      [{ is: "link", linkTarget: "x\ny" }, { is: "file" }, { is: "link", linkTarget: "z" }, { is: "link" }],
    ],
    [
      "symlink targets one by one if readlink lacks -z",
      [ask("/a", "link")],
      { s0: stat("/a", link), "l0 0": "", "l0 single 0": "x\n" },
      [{ is: "link", linkTarget: "x" }],
    ],
    [
      "a target with a newline for a symlink whose name looks like an option",
      [ask("-a", "link")],
      { s0: stat("./-a", link), "l0 single 0": "x\ny\n" },
      [{ is: "link", linkTarget: "x\ny" }],
    ],
    [
      "no hash for a non-empty file if the size limit is 0",
      [ask("/a", "hash", { longest: 0 })],
      { s0: stat("/a"), b0: "" },
      [{ is: "file" }],
    ],
    [
      "non-ASCII paths and symlink targets",
      [ask("/é", "hash"), ask("/ö", "link")],
      { s0: stat("/é") + stat("/ö", link), h0: `${hash}  /é\n`, "l0 0": "ü\0" },
      [
        { is: "file", sha256: hash },
        { is: "link", linkTarget: "ü" },
      ],
    ],
    [
      "permission denied only for the exact path, and only when following the symlink",
      [ask("/a/b", "stat", follow), ask("/b", "stat", follow), ask("/a/b")],
      { s0: stat("/a/b", link), S0: "", "S0 denied": "stat: cannot statx '/a/b': Permission denied\n" },
      [{ is: "missing", denied: true }, { is: "missing" }, { is: "link" }],
    ],
    ["no target for a path that is not a symlink", [ask("/a", "link")], { s0: stat("/a") }, [{ is: "file" }]],
  ])("reports %s", (_what, questions, sections, wanted) =>
    expect(answers(questions, sections)).toEqual(wanted),
  );

  test.each([
    [0, { content: limits.contentBytes }],
    [1, { contentTooLarge: true }],
  ])(
    "content is returned only up to the size limit (bytes over the limit: %d, result: %j)",
    (above, wanted) => {
      const output = scriptOutput({ s0: stat("/a"), "c0 single 0": "x".repeat(limits.contentBytes + above) });
      const [{ content, contentTooLarge } = expect.fail("no answer")] = parseQueryResults(output, [
        ask("/a", "content"),
      ]).map(({ value }) => value as PathResult);
      expect({ content: content?.length, contentTooLarge }).toEqual(wanted);
    },
  );

  test.each<[Want, SectionBodies, string]>([
    ["stat", {}, 'section "s0" is missing'],
    ["stat", { s0: "rubbish\n" }, 'unexpected output from stat: "rubbish"'],
    ["stat", { s0: "", "s0 listed": "/a\0rubbish\nmore\n\0" }, 'unexpected output from ls: "rubbish"'],
    ["hash", { s0: "", h0: "rubbish\n" }, 'unexpected output from sha256sum: "rubbish"'],
    ["hash", { s0: "" }, 'section "h0" is missing'],
    ["hash", { s0: "", h0: `?${hash}  /a\n` }, `unexpected output from sha256sum: "?${hash}  /a"`],
    ["stat", { s0: "x".repeat(300) }, `unexpected output from stat: "${"x".repeat(200)}"`],
    ["hash", { s0: "", h0: "", nohash: "" }, "the host has no sha256sum"],
    ["content", { s0: "", "c0 0": "half" }, "a file's content is truncated"],
  ])("a %s query fails on the missing or malformed output %j", (want, sections, state) => {
    expect(() => answers([ask("/a", want)], sections)).toThrow(expect.objectContaining(badAnswer(state)));
  });
});

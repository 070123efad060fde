/** The content and results of the modules that edit, copy and fetch files. */
import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { loadModule } from "../../../../src/provisioning/modules/index.ts";
import { fileSource } from "../local-host.ts";
import {
  acceptsArgs,
  type FakeResults,
  pathsIn,
  planModule,
  requestsIn,
  scriptPrints,
  summarizeModule,
} from "../run-module.ts";

const sum = (algorithm: string, text: string) => createHash(algorithm).update(text).digest("hex");
const edited = async (name: string, args: JsonObject, content: string) => {
  const step = (await planModule(name, { path: "/f", ...args }, { "path /f": { content } })).plan.steps.at(
    -1,
  );
  return step?.do === "write" && "bytes" in step.from ? Buffer.from(step.from.bytes).toString() : content;
};

test.each<[string, JsonObject, string, string]>([
  [
    "an option with a longer name does not match",
    { value: 3 },
    "[a]\nx2 = 1\ny = x\n",
    "[a]\nx2 = 1\ny = x\nx = 3\n",
  ],
  ["an empty value is replaced", { value: 3 }, "[a]\n\t x\t=\n", "[a]\nx = 3\n"],
  ["both # and ; comment out an option", { values: [1, 2] }, "[a]\n# x = 2\n;x=1\n", "[a]\nx = 2\nx = 1\n"],
  [
    "comments at the end of a section stay at the end",
    { value: 3 },
    "[a]\ny\nz # c\n \t# c\n;\n\n[b]\n",
    "[a]\ny\nz # c\nx = 3\n \t# c\n;\n\n[b]\n",
  ],
  [
    "brackets in a value are not a section header",
    { value: 3 },
    "y = [a]\n[b]\nx = 1\n[a]\ny = [1]\nx = 2\n",
    "y = [a]\n[b]\nx = 1\n[a]\ny = [1]\nx = 3\n",
  ],
  [
    "spaces in a section header are significant",
    { section: "a ", value: 3 },
    "[ a]\nx = 1\n[a ] ; c\nx = 1\n",
    "[ a]\nx = 1\n[a ] ; c\nx = 3\n",
  ],
  [
    "the first of two sections with the same name is edited",
    { value: 3 },
    "[a]\nx = 1\n[b]\n[a]\nx = 2\n",
    "[a]\nx = 3\n[b]\n[a]\nx = 2\n",
  ],
  [
    "the last of consecutive sections with the same name is edited",
    { value: 3 },
    "[a]\nx = 1\n[a]\nx = 2\n",
    "[a]\nx = 1\n[a]\nx = 3\n",
  ],
  ["empty brackets begin a section", { section: "", value: 3 }, "[]\nx = 1\n", "x = 3\n[]\nx = 1\n"],
  [
    "the byte order mark and CRs are removed",
    { value: 3 },
    "\uFEFF[a]\r\n\r\nx = 1\r\ny = \uFEFF",
    "[a]\n\nx = 3\ny = \uFEFF\n",
  ],
  ["a new section has all values", { values: [1, 2, 1] }, "[b]\ny", "[b]\ny\n[a]\nx = 1\nx = 2\n"],
  [
    "new values replace the old lines in order",
    { values: [1, 2, 3, 4] },
    "[a]\nx = 8\nx = 1\nx = 9\n",
    "[a]\nx = 2\nx = 1\nx = 3\nx = 4\n",
  ],
  ["a surplus last line is removed", { value: 1 }, "[a]\nx = 1\nx = 2\n", "[a]\nx = 1\n"],
  ["an empty value keeps its equals sign", { value: "" }, "[a]\nx=\n", "[a]\nx = \n"],
  [
    "allow_no_value keeps other values",
    { value: 2, allow_no_value: true },
    "[a]\nx = 1\n",
    "[a]\nx = 1\nx = 2\n",
  ],
  [
    "a commented-out option is not removed",
    { state: "absent" },
    "[a]\n;x = 1\nx = 2\ny\n",
    "[a]\n;x = 1\ny\n",
  ],
  [
    "the lines before the first section can be removed",
    { state: "absent", section: "", option: "" },
    "x\ny\n[a]\n",
    "[a]\n",
  ],
])("ini_file: %s", async (_, args, before, after) => {
  expect(await edited("ini_file", { section: "a", option: "x", ...args }, before)).toBe(after);
});

test.each<[string, JsonObject, string, string]>([
  ["each {mark} is replaced", { marker: "{mark}{mark}" }, "", "BB\nx\nEE\n"],
  ["the last of two blocks is replaced", {}, "B\n1\nE\nB\n2\nE\n", "B\n1\nE\nB\nx\nE\n"],
  ["markers may be in reverse order", {}, "a\nE\n1\nB\nb\n", "a\nB\nx\nE\nb\n"],
  ["an end marker alone is not a block", {}, "E\na\n", "E\na\nB\nx\nE\n"],
  ["a begin marker alone is not a block", {}, "B\na\n", "B\na\nB\nx\nE\n"],
  ["absent removes the block regardless of its content", { state: "absent" }, "a\nB\n1\nE\nb\n", "a\nb\n"],
  ["a missing trailing newline is added", { block: "x\ny" }, "a\nb", "a\nb\nB\nx\ny\nE\n"],
  ["the block is appended if nothing matches", { insertbefore: "z" }, "a\nb\n", "a\nb\nB\nx\nE\n"],
  ["the block is inserted after the last match", { insertafter: "a" }, "a\na\nb\n", "a\na\nB\nx\nE\nb\n"],
  [
    "the block is inserted before a multiline match",
    { insertbefore: "(?m)\nb" },
    "a\nb\n",
    "B\nx\nE\na\nb\n",
  ],
])("blockinfile: %s", async (_, args, before, after) => {
  const marks = { block: "x", marker: "{mark}", marker_begin: "B", marker_end: "E" };
  expect(await edited("blockinfile", { ...marks, ...args }, before)).toBe(after);
});

test.each<[string, JsonObject]>([
  ["assemble", { src: "/s", remote_src: false }],
  ["get_url", { url: "http://h/t" }],
  ["copy", { content: "new" }],
])("%s honors backup and unsafe_writes, and registers the file's final attributes", async (name, args) => {
  const answers = { "path /d": { content: "old" }, "http http://h/t": { body: "new" } };
  const more = name === "assemble" ? { sources: { src: { a: "new" } } } : {};
  const task = await planModule(
    name,
    { dest: "/d", backup: true, unsafe_writes: true, ...args },
    [answers, answers],
    more,
  );
  expect(task.plan.steps).toMatchObject([{ do: "write", path: "/d", backup: true, intoOld: true }]);
  expect(
    task.result({ ends: { backupPath: "/d.1" }, afterwards: { "path /d": { owner: "ann", mode: "640" } } }),
  ).toMatchObject({
    backup_file: "/d.1",
    owner: "ann",
    mode: "0640",
  });
});

test("ini_file registers a blank diff when diff mode is off", async () => {
  const task = await planModule(
    "ini_file",
    { path: "/f", option: "x", value: 1 },
    {},
    { context: { registers: true, diff: false } },
  );
  expect(task.result()?.diff).toEqual({
    before: "",
    after: "",
    before_header: "/f (content)",
    after_header: "/f (content)",
  });
});

test.each<[JsonObject, string]>([
  [{}, "1\n2\n3"],
  [{ ignore_hidden: true }, "2\n3"],
  [{ ignore_hidden: true, delimiter: "a\\r\\nb" }, "2\na\r\nb\n3"],
])("assemble with %j produces %j", async (args, after) => {
  const sources = { src: { b: "3", "a.conf": "2", ".a": "1" } };
  const { diffs } = await summarizeModule(
    "assemble",
    { src: "s", dest: "/d", remote_src: false, ...args },
    {},
    { sources },
  );
  expect(diffs).toMatchObject([{ after }]);
});

test.each<[string, JsonObject, object]>([
  ["assemble", { remote_src: false }, { src: { from: "fragments", path: "s", keepVault: false } }],
  [
    "assemble",
    { remote_src: false, decrypt: false },
    { src: { from: "fragments", path: "s", keepVault: true } },
  ],
  ["copy", {}, { src: { from: "file", path: "s", in: "files", keepLinks: false, keepVault: false } }],
  ["fetch", { src: "~/a/~/b" }, { dest: { from: "local", path: "/d/web1/home/u/a/~/b" } }],
  ["fetch", { src: "/l/../../../root/x" }, { dest: { from: "local", path: "/d/web1/root/x" } }],
  ["fetch", { src: "../x" }, { dest: { from: "local", path: "/d/web1/x" } }],
  ["fetch", { src: "/a/b/..", dest: "/d/", flat: true }, { dest: { from: "local", path: "/d/a" } }],
  ["fetch", { src: "/a/~/b" }, { dest: { from: "local", path: "/d/web1/a/~/b" } }],
])("%s with %j resolves src or dest to a path on the controller (%j)", async (name, args, wanted) => {
  const module = await loadModule(name);
  const given: unknown = module.args.parse({ src: "s", dest: "/d", ...args });
  const expand = (path: string) => path.replace(/^~/, "/../../home/u");
  expect(module.kind === "host" && module.sources?.(given, { host: "web1", expand })).toEqual(wanted);
});

test("fetch skips a large file that the controller already has", async () => {
  const sources = { dest: { kind: "large", sha256: sum("sha256", "a") } as never };
  const task = await planModule(
    "fetch",
    { src: "/s", dest: "/d" },
    { "path /s": { content: "a" } },
    { context: { sources } },
  );
  expect(task.whys).toEqual([]);
});

describe("copy", () => {
  test("applies owner, group, mode, directory_mode and validate when copying a directory", async () => {
    const entries = [
      { path: "f", mode: 0o644, entry: { type: "file", file: "/f", sha256: "1", sizeBytes: 1 } },
    ] as const;
    const args = {
      src: "a/web",
      dest: "/d",
      owner: "ann",
      group: "staff",
      mode: "0640",
      directory_mode: "0750",
      validate: "check %s",
    };
    const { plan, commands } = await planModule(
      "copy",
      args,
      { "path /d": { type: "directory" } },
      { context: { sources: { src: { kind: "tree", entries } } } },
    );
    expect(plan.steps.at(-1)).toMatchObject({
      path: "/d/web/f",
      owner: "ann",
      group: "staff",
      mode: "0640",
      validate: "check %s",
    });
    expect(commands.join()).toContain("750");
  });

  test("with mode: preserve keeps all mode bits", async () => {
    const sources = { src: fileSource(Buffer.from("a"), 0o104751) };
    const { plan } = await planModule(
      "copy",
      { src: "s", dest: "/d", mode: "preserve" },
      {},
      { context: { sources } },
    );
    expect(plan.steps).toMatchObject([{ mode: "4751" }]);
  });

  test("reports the content's actual checksum on a mismatch", async () => {
    const { fail } = await summarizeModule("copy", { content: "a", dest: "/d", checksum: "1" });
    expect(fail).toBe(`"content" has the checksum ${sum("sha1", "a")}, not 1`);
  });

  test("with remote_src into a directory registers the path and backup of the copied file", async () => {
    const answers = {
      "path /s": { content: "a" },
      "path /d": { type: "directory" },
      "path /d/s": { content: "b" },
    };
    const task = await planModule("copy", { src: "/s", dest: "/d", remote_src: true, backup: true }, answers);
    expect(task.result({ ends: { backupPath: "/d/s.1" } })).toMatchObject({
      dest: "/d/s",
      backup_file: "/d/s.1",
    });
    expect(pathsIn(task.askedAfter() ?? []).map(({ path }) => path)).toContain("/d/s");
  });
});

describe("the file module", () => {
  const link = { type: "link", linkTarget: "/t", mode: "777" };

  test.each(["/", ".", ".."])("never removes %s", async (path) => {
    const { fail } = await summarizeModule(
      "file",
      { path, state: "absent" },
      { [`path ${path}`]: { type: "directory" } },
    );
    expect(fail).toBe(`refusing to remove "${path}"`);
  });

  test("accepts an empty path only with state absent", async () => {
    expect([
      await acceptsArgs("file", { path: "", state: "absent" }),
      await acceptsArgs("file", { path: "" }),
    ]).toEqual([true, false]);
  });

  test.each<[FakeResults, string]>([
    [{}, "absent"],
    [{ "path /f": { type: "directory" } }, "directory"],
  ])("with state file registers the actual state if the path is not a file: %j", async (answers, state) => {
    const { plan } = await planModule("file", { path: "/f", state: "file" }, answers);
    expect(plan.registers).toEqual({ state, msg: `file (/f) is ${state}, cannot continue` });
  });

  test.each<[JsonObject, JsonObject, JsonObject, JsonObject]>([
    [{ src: "/t" }, link, { mode: "600" }, { state: "link", mode: "0777" }],
    [{}, link, { mode: "600" }, { state: "link", mode: "0777" }],
    [{ follow: false }, link, { mode: "600" }, { mode: "0777" }],
    [{ follow: false }, { mode: "600" }, { mode: "600" }, { state: "file", mode: "0600" }],
    [
      {},
      { type: "directory" },
      { type: "directory" },
      { state: "directory", diff: { before: { path: "/f" } } },
    ],
  ])(
    "registers a path's own state and mode, not its symlink target's (arguments: %j, path: %j, target: %j, result: %j)",
    async (args, own, followed, result) => {
      const task = await planModule(
        "file",
        { path: "/f", ...args },
        { "path /f": own, "path /f followed": followed, "path /t": {} },
      );
      expect([task.plan.fail, task.result()]).toMatchObject([undefined, result]);
    },
  );

  test("does not list a removed directory's contents outside diff mode", async () => {
    const { scripts } = await planModule(
      "file",
      { path: "/f", state: "absent" },
      {},
      { context: { diff: false } },
    );
    expect(scripts).toEqual([]);
  });

  test("rejects a symlink path with a trailing slash", async () => {
    const { fail } = await summarizeModule(
      "file",
      { path: "/f/", src: "/t", state: "link" },
      { "path /f": { type: "directory" } },
    );
    expect(fail).toBe('"/f/" can only be a directory: omit the trailing slash');
  });

  test.each([
    ["-rwsr-xr-x", ["00755"]],
    ["drwxr-sr-x", ["00755", "2755=00755"]],
  ])(
    "a recursive chmod treats subdirectories separately only if they have special bits such as setgid (existing entry: %s)",
    async (line, words) => {
      const answers = { "path /f": { type: "directory", mode: "755" }, ...scriptPrints(line) };
      const { runs } = await planModule("file", { path: "/f", recurse: true, mode: "0755" }, answers);
      expect(runs.map(({ argv }) => argv.slice(5))).toEqual([words]);
    },
  );
});

describe("get_url", () => {
  const task = { url: "http://h/t", dest: "/d" };
  const right = sum("sha512", "new");
  const fetched = { "http http://h/t": { body: "new", elapsedMs: 2600 } };

  test.each<[string, boolean]>([
    [`${"0".repeat(32)}  at\r\n  ${right.toUpperCase()} *t\r\n`, true],
    [`${"0".repeat(128)}  u\n${right}\t./dist/t`, true],
    [`# sums\n${right}\n`, true],
    [`x${right} t\n${right}x t\n${"0".repeat(31)} t\n${right} t`, true],
    [`${right}\n${right}\n`, false],
    [`${right} u\n`, false],
  ])("looks up the file's checksum in a checksum list (list: %j, found: %s)", async (body, tells) => {
    const args = { ...task, checksum: " SHA512: https://h/sums\n" };
    const { plan, questions } = await planModule("get_url", args, [
      {},
      { ...fetched, "http https://h/sums": { body } },
    ]);
    expect(plan.fail).toBe(tells ? undefined : 'https://h/sums has no checksum for "t"');
    expect(requestsIn(questions)[0]).toMatchObject({
      spool: { digests: ["sha256", "sha1", "md5", "sha512"] },
      timeoutMs: 10_000,
    });
  });

  test("reads a checksum list from a file: URL on the host", async () => {
    const { whys, questions } = await planModule("get_url", { ...task, checksum: "sha512:file:///sums" }, [
      {},
      { ...fetched, "path /sums": { content: right } },
    ]);
    expect([whys, requestsIn(questions).map(({ url }) => url)]).toEqual([["write /d"], ["http://h/t"]]);
  });

  test("copies from a file: URL without an HTTP request", async () => {
    const { plan, questions } = await planModule("get_url", { url: "file:///s", dest: "/d" }, [
      {},
      { "path /s": { content: "a", size: 1 } },
    ]);
    expect([plan.steps, requestsIn(questions)]).toMatchObject([
      [{ from: { hostFile: "/s", sizeBytes: 1 } }],
      [],
    ]);
  });

  test("sends its client certificate for the download that follows fetching the checksum list", async () => {
    const args = { ...task, checksum: "sha512:https://h/sums", client_cert: "/c" };
    const there = { "path /d": {}, "path /c": { content: "cert" }, ...scriptPrints("dest 1") };
    const listed = { ...there, "http https://h/sums": { body: right } };
    const { questions } = await planModule("get_url", args, [there, listed, listed]);
    expect(requestsIn(questions)[0]).toMatchObject({ url: "http://h/t", tls: { cert: expect.anything() } });
  });

  test.each(["sha1:", ":1", "a sha1:1"])("rejects the checksum %j", async (checksum) => {
    expect(await acceptsArgs("get_url", { ...task, checksum })).toBe(false);
  });

  test("registers the path and both checksums on a mismatch", async () => {
    const { plan } = await planModule("get_url", { ...task, checksum: "sha512:AB" }, [{}, fetched]);
    expect(plan.registers).toEqual({ msg: `The checksum for /d did not match ab; it was ${right}.` });
  });

  test("hashes the existing file with SHA-1 by default, and registers elapsed in whole seconds", async () => {
    const { scripts, result } = await planModule("get_url", task, [{}, fetched]);
    expect([scripts[0]?.sh.includes('"sha1sum"'), result()]).toMatchObject([
      true,
      { elapsed: 3, msg: "OK (3 bytes)" },
    ]);
  });
});

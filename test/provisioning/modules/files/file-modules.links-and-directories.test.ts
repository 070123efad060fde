/** How symlinks, directories and trailing slashes affect file, copy, fetch, assemble and find. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { placeholderSourcePath } from "../../../../src/provisioning/module-kit/files/copy-file.ts";
import type { SourceResult } from "../../../../src/provisioning/module-kit/module.ts";
import { loadModule } from "../../../../src/provisioning/modules/index.ts";
import { type FakeResults, pathsIn, planModule, scriptPrints, scriptsIn } from "../run-module.ts";

const folder = { type: "directory", mode: "755" };
const link = { type: "link", mode: "777", linkTarget: "/target" };
const linkToFolder = { "path /x": link, "path /x followed": folder };
const linkToFile = { "path /x": link, "path /x followed": {} };

describe("the file module", () => {
  const file = (args: JsonObject, answers?: FakeResults) =>
    planModule("file", { path: "/x", ...args }, answers);

  test.each<[string, JsonObject, FakeResults, string]>([
    [
      "a file with several hard links is reported as hard if src is given",
      { src: "/s" },
      { "path /x": { nlink: 2 }, "path /s": { nlink: 2 } },
      "hard",
    ],
    ["a file with several hard links is left unchanged", {}, { "path /x": { nlink: 2 } }, "hard"],
    ["a symlink to a directory is left unchanged", {}, linkToFolder, "link"],
    ["a symlink to a file is left unchanged", {}, linkToFile, "link"],
  ])("without a state, %s", async (_claim, args, answers, state) => {
    const { plan, result } = await file(args, answers);
    expect(plan).toEqual({ steps: [], diffs: [] });
    expect(result()).toMatchObject({ state });
  });

  test.each<[JsonObject, FakeResults, string]>([
    [{ src: "/s" }, { "path /x": {}, "path /s": {} }, "src option requires state to be 'link' or 'hard'"],
    [{ recurse: true }, { "path /x": {} }, "recurse option requires state to be 'directory'"],
    [{ state: "directory" }, { "path /x": {} }, "/x already exists as a file"],
    [{ state: "file" }, linkToFolder, "file (/x) is directory, cannot continue"],
  ])("with %j fails with Ansible's message and registers no diff", async (args, answers, msg) => {
    const { plan, result } = await file(args, answers);
    expect(plan.registers).toMatchObject({ msg });
    expect(result()).not.toHaveProperty("diff");
  });

  test.each<[string, JsonObject, FakeResults]>([
    ["state is file and the path is a file", { state: "file" }, { "path /x": {} }],
    [
      "state is directory and the path is a directory, without follow",
      { state: "directory", follow: false },
      { "path /x": folder },
    ],
    [
      "state is directory and the path is a symlink to one, with follow",
      { state: "directory" },
      linkToFolder,
    ],
    [
      "a symlink with a trailing slash resolves to its directory",
      { path: "/x/", state: "directory", follow: false },
      linkToFolder,
    ],
    [
      "state is hard without src and the path is a hard link",
      { path: "/x", state: "hard" },
      { "path /x": { nlink: 2 } },
    ],
  ])("has nothing to do when %s", async (_claim, args, answers) => {
    expect((await file(args, answers)).plan).toEqual({ steps: [], diffs: [] });
  });

  test.each<[JsonObject, FakeResults, string]>([
    [{ state: "directory", follow: false }, linkToFolder, "(follow: true uses its target)"],
    [{ path: "/x/", state: "directory", follow: false }, linkToFile, "(follow: true uses its target)"],
    [{ path: "/x/", state: "absent" }, linkToFolder, "is a symlink: omit the trailing slash"],
  ])("rejects %j on a symlink", async (args, answers, why) => {
    expect((await file(args, answers)).plan.fail).toContain(why);
  });

  test.each<JsonObject>([{ state: "directory" }, { recurse: true }])(
    "with %j sets the owner of every directory that it creates",
    async (args) => {
      const { commands } = await file({ path: "/a/b/c", owner: "ann", ...args }, { "path /a": folder });
      expect(commands).toEqual(["mkdir -p -- /a/b/c", "chown ann -- /a/b /a/b/c"]);
    },
  );

  test("resolves a hard link's relative src against the working directory, not the link's directory", async () => {
    const { commands } = await file({ path: "o/h", state: "hard", src: "o/f" }, { "path o/f": { inode: 7 } });
    expect(commands).toEqual(["ln -f -- o/f o/h"]);
  });

  test("creates a hard link inside a destination directory under the name of its source", async () => {
    const answers = { "path /x": folder, "path /s": { inode: 7 } };
    expect((await file({ state: "hard", src: "/s" }, answers)).commands).toEqual(["ln -f -- /s /x/s"]);
    const linked = { ...answers, "path /x/s": link, "path /x/s followed": { inode: 7 } };
    expect((await file({ state: "hard", src: "/s" }, linked)).plan.fail).toContain(
      '"/x/s" already exists as a different file',
    );
    const flagged = { ...answers, "path /x/s": { inode: 7 }, "script 1": { stdout: "----i---\n" } };
    expect((await file({ state: "hard", src: "/s", attributes: "+i" }, flagged)).commands).toEqual([]);
  });

  test("replaces a directory with a symlink instead of creating the symlink inside it", async () => {
    const { commands } = await file(
      { state: "link", src: "/s", force: true },
      { "path /x": folder, "path /s": {} },
    );
    expect(commands).toEqual(["rmdir -- /x", "ln -sfn -- /s /x"]);
  });

  test("registers a removed directory's contents, and no diff for a path that was already absent", async () => {
    const { commands, result } = await file(
      { path: "/x/", state: "absent" },
      { "path /x": folder, ...scriptPrints("d/x/a", "f/x/b") },
    );
    expect(commands).toEqual(["rm -rf -- /x"]);
    expect(result()?.["diff"]).toEqual({
      before: { path: "/x", state: "directory", path_content: { directories: ["/x/a"], files: ["/x/b"] } },
      after: { path: "/x", state: "absent" },
    });
    expect((await file({ state: "absent" })).result()).toEqual({ path: "/x", state: "absent" });
  });

  test.each([
    ["drw-r--r--", ["u=rwX,go=rX"]],
    ["drw-r-Sr--", ["u=rwX,go=rX", "2644=00755"]],
  ])(
    "with recurse and X in the mode adds the execute bits to a directory whose mode is %s",
    async (line, words) => {
      const { plan } = await file(
        { recurse: true, mode: "u=rwX,go=rX" },
        { "path /x": folder, ...scriptPrints(line) },
      );
      expect(plan.steps).toMatchObject([{ argv: ["sh", "-c", expect.any(String), "sh", "/x", ...words] }]);
    },
  );

  test.each([
    ["directory", "0755"],
    ["touch", "0644"],
  ])("the mode u=rwX,go=rX with state %s registers the mode %s", async (state, mode) => {
    expect((await file({ state, mode: "u=rwX,go=rX" })).result()).toMatchObject({ mode });
  });

  test.each<[JsonObject, boolean[]]>([
    [{ state: "absent" }, []],
    [{ state: "touch" }, [true]],
    [{ state: "touch", follow: false }, [false]],
    [{ state: "link", src: "/s" }, [false]],
  ])(
    "queries the path again after a change unless it was removed (arguments: %j, follows symlinks: %j)",
    async (args, follows) => {
      expect(pathsIn((await file(args)).askedAfter() ?? []).map(({ follow }) => follow)).toEqual(follows);
    },
  );
});

describe("copy", () => {
  const sizeBytes = 100 * 1024 * 1024;
  const large: SourceResult = {
    kind: "large",
    file: "/here/a",
    sha256: "s256",
    sha1: "s1",
    sizeBytes,
    mode: 0o100750,
  };
  const tree: SourceResult = {
    kind: "tree",
    entries: [
      { path: "a", mode: 0o644, entry: { type: "file", file: "/here/web/a", sha256: "s256", sizeBytes: 1 } },
    ],
  };
  const copy = (src: SourceResult, args: JsonObject, answers?: FakeResults) =>
    planModule("copy", { src: "a", dest: "/x", ...args }, answers, { context: { sources: { src } } });

  test("streams a large file from the controller's disk and registers its size and checksum", async () => {
    const { plan, result, askedAfter } = await copy(large, { mode: "preserve", checksum: "s1" });
    expect(plan.steps).toMatchObject([
      { path: "/x", from: { file: "/here/a", sha256: "s256", sizeBytes }, mode: "0750" },
    ]);
    expect(result()).toEqual({
      src: placeholderSourcePath,
      dest: "/x",
      path: "/x",
      state: "file",
      mode: "0750",
      size: sizeBytes,
      checksum: "s1",
    });
    expect(askedAfter()).toEqual([{ of: "path", path: "/x", want: ["stat"], follow: true }]);
  });

  test("hashes an existing dest only if it is no larger than the source or 64 MiB", async () => {
    const longest = async (ran: ReturnType<typeof planModule>) => pathsIn((await ran).questions)[0]?.longest;
    expect(await longest(copy(large, {}))).toBe(sizeBytes);
    expect(await longest(planModule("copy", { content: "a", dest: "/x" }))).toBe(64 * 1024 * 1024);
  });

  test("fails if the source is missing", async () => {
    const { plan, result } = await copy({ kind: "missing" }, {});
    expect(plan.fail).toBe('"a" is not a file');
    expect(result()).toEqual({});
  });

  test.each([
    ["web", "/x", "/x/web"],
    ["web/", "/x//", "/x"],
    ["web/", "/", "/"],
  ])("copying the directory %s to %s writes its files into %s", async (src, dest, root) => {
    const { whys, askedAfter, result } = await copy(tree, { src, dest });
    const only = `${root === "/" ? "" : root}/a`;
    expect(whys).toEqual([`create the directory ${root}`, `write ${only}`]);
    expect(askedAfter()).toMatchObject([{ path: only }]);
    expect(result()).toEqual({ src: placeholderSourcePath, dest: only, state: "file" });
  });

  test("sets attributes on a copied directory's contents and on a remote_src file", async () => {
    const into = await copy(tree, { src: "s/", dest: "/d", attributes: "+i" });
    expect(into.whys.slice(2)).toEqual(["set the attributes of /d/a", "set the attributes of /d"]);
    const remote = await planModule(
      "copy",
      { src: "/s", dest: "/x", remote_src: true, attributes: "+i" },
      { "path /s": { content: "a" } },
    );
    expect(remote.whys).toEqual(["write /x", "set the attributes of /x"]);
    expect(remote.askedAfter()).toMatchObject([{ path: "/x" }, { of: "script", args: ["/x"] }]);
  });

  test("removes a chattr flag from subdirectories too, since they inherit it when they are created", async () => {
    const entries = [{ path: "sub", mode: 0o755, entry: { type: "directory" } }] as const;
    const answers = { "path /x": folder, "path /x/sub": folder, "script 0": { stdout: "--i-\n" } };
    const { commands } = await copy({ kind: "tree", entries }, { src: "s/", attributes: "-i" }, answers);
    expect(commands).toEqual(["chattr -i -- /x/sub"]);
  });

  test("gives new parent directories the file's owner", async () => {
    const { commands } = await copy(large, { dest: "/a/b/c/", owner: "ann" }, { "path /a": folder });
    expect(commands).toEqual(["mkdir -p -- /a/b/c", "chown ann -- /a/b /a/b/c"]);
  });

  test.each<[string, FakeResults]>([
    ["/x/", {}],
    ["/x", { "path /x": folder }],
  ])("rejects content with the directory %s as dest", async (dest, answers) => {
    const { plan } = await planModule("copy", { content: "a", dest, force: false }, answers);
    expect(plan.registers).toEqual({ msg: "can not use content with a dir as dest" });
  });

  test.each<[string, JsonObject, boolean]>([
    ["is written through", { linkTarget: "/t" }, true],
    ["that is dangling is replaced", { linkTarget: "/t", exists: false }, false],
    ["need not exist at the destination", { exists: false }, true],
  ])("with follow, a symlink %s", async (_claim, there, follow) => {
    expect((await copy(large, { follow: true }, { "path /x": there })).plan.steps).toMatchObject([
      { follow },
    ]);
  });
});

describe("fetch", () => {
  const args = { src: "/x", dest: "got", fail_on_missing: false };

  test("follows symlinks, and inspects the source by its metadata and hash without transferring its content", async () => {
    const { questions } = await planModule("fetch", args);
    expect(pathsIn(questions)).toEqual([
      { of: "path", path: "/x", want: ["stat", "hash", "link"], follow: true },
    ]);
  });

  test.each<[JsonObject, string]>([
    [{ denied: true }, "file is not readable: /x, not transferring, ignored"],
    [folder, "remote file is a directory, fetch cannot work on directories, not transferring, ignored"],
  ])("with fail_on_missing: false registers why it skipped a source in the state %j", async (there, msg) => {
    expect((await planModule("fetch", args, { "path /x": there })).result()).toEqual({ msg, file: "/x" });
  });

  test("does not replace a directory with a file", async () => {
    const sources = { dest: { kind: "tree", entries: [] } } as const;
    const { plan } = await planModule(
      "fetch",
      { ...args, flat: true },
      { "path /x": { content: "a" } },
      { context: { sources } },
    );
    expect(plan.fail).toBe('"got" is a directory: add a trailing slash to fetch the file into it');
  });

  test("is skipped in a task that sets check_mode", async () => {
    const module = await loadModule("fetch");
    expect(module.kind === "host" && module.leftOut?.(args)).toEqual({
      changed: false,
      skipped: true,
      msg: "check mode is not (yet) supported by fetch",
    });
  });
});

describe("assemble", () => {
  const parts = { "script 0": { stdout: "b\x002\nb\na\x002\na\n" } };
  const assemble = (args: JsonObject, answers: FakeResults = {}) =>
    planModule("assemble", { src: "/parts", dest: "/x", ...args }, { ...parts, ...answers });

  test("compares with a symlink's target, and replaces the symlink if the content differs", async () => {
    const behind = (content: string) => ({
      "path /x": link,
      "path /x followed": { linkTarget: "/t", content },
    });
    expect((await assemble({}, behind("a\nb\n"))).whys).toEqual([]);
    expect((await assemble({}, behind("old"))).plan.steps).toMatchObject([{ do: "write", follow: false }]);
  });

  test("fails on an invalid regular expression", async () => {
    const { plan, result } = await assemble({ regexp: "(" });
    expect(plan).toMatchObject({ steps: [], fail: expect.stringContaining("(") });
    expect(result()).not.toHaveProperty("checksum");
  });

  test("registers the assembled size even if the write fails, but not if the task is rejected", async () => {
    expect((await assemble({})).result({ failed: true })).toMatchObject({ size: 4 });
    expect((await assemble({ validate: "true" })).result()).not.toHaveProperty("size");
  });

  test("registers no checksum if the fragment directory is missing", async () => {
    const { result } = await assemble({}, { "script 0": { code: 7 } });
    expect(result()).toEqual({ msg: "OK", state: "file", src: "/parts", dest: "/x" });
  });

  test("hashes a destination of up to 4 GiB before replacing it", async () => {
    expect(pathsIn((await assemble({})).questions)).toMatchObject([{ longest: 4 * 1024 ** 3 }]);
  });
});

describe("find", () => {
  const now = Date.UTC(2026, 0, 2) / 1000;
  const entry = (name: string, mtime = now) => `81a4 0 0 0 ${mtime} 0 0 5 6 1/root/root//x/${name}`;
  const find = (args: JsonObject, ...lines: string[]) =>
    planModule("find", { paths: "/x", ...args }, scriptPrints(...lines));

  test("reports directories that it could not read", async () => {
    expect((await find({}, "missing /y", "shut /x/z")).result()).toEqual({
      files: [],
      matched: 0,
      examined: 0,
      msg: "Not all paths examined, check warnings for details",
      warnings: ["/y", "/x/z"].map((path) => `Skipped '${path}': it is not a readable directory`),
      skipped_paths: { "/y": "'/y' is not a directory", "/x/z": "[Errno 13] Permission denied: '/x/z'" },
    });
    const { files: _files, ...all } = (await find({}, entry("a"))).result() ?? {};
    expect(all).toEqual({ matched: 1, examined: 1, msg: "All paths examined", skipped_paths: {} });
  });

  test("finds names that match any of the patterns", async () => {
    const { result } = await find(
      { patterns: ["*.log", "*.txt"] },
      entry("a.log"),
      entry("b.txt"),
      entry("c"),
    );
    expect(result()?.["files"]).toMatchObject([{ path: "/x/a.log" }, { path: "/x/b.txt" }]);
  });

  test("computes age from the file's time in whole seconds", async () => {
    const { result } = await find({ age: "10s" }, entry("a", now - 9.5), entry("b", now - 8.5));
    expect(result()?.["files"]).toMatchObject([{ path: "/x/a" }]);
  });

  test("matches checksums to file names that contain a backslash, whether or not the host escapes it", async () => {
    const { result } = await find(
      { get_checksum: true },
      entry("a\\b"),
      entry("c\\d"),
      "sums",
      "\\11  /x/a\\\\b",
      "22  /x/c\\d",
    );
    expect(result()?.["files"]).toMatchObject([{ checksum: "11" }, { checksum: "22" }]);
  });

  test.each([true, false])(
    "computes checksums only if get_checksum is true (here: %s)",
    async (get_checksum) => {
      const [question] = scriptsIn((await find({ get_checksum, checksum_algorithm: "md5" })).questions);
      expect(question?.args.includes("md5sum")).toBe(get_checksum);
    },
  );

  test.each<[JsonObject, true | undefined]>([
    [{ recurse: true }, true],
    [{ recurse: true, depth: 2 }, undefined],
    [{}, undefined],
  ])("is not prefetched if it recurses without a depth limit: %j", async (args, atItsTurn) => {
    expect(scriptsIn((await find(args)).questions).map((each) => each.atItsTurn)).toEqual([atItsTurn]);
  });
});

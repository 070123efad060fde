import {
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { missingFileHint } from "../../../src/base/errors/missing-file-hint.ts";
import { makeDirectory } from "../../../src/base/files/make-directory.ts";
import {
  isTrustedUid,
  openDirectorySafely,
  openFileSafely,
  resolveSafePath,
  writeFileSafely,
} from "../../../src/base/files/safe-local-path.ts";
import { statPath } from "../../../src/base/files/stat-path.ts";
import { UntrustedDirectory } from "../../../src/base/files/untrusted-directory.ts";

afterEach(() => void vi.restoreAllMocks());

test.each(["/nowhere", "x".repeat(5000), "a\0b"])(
  "statPath returns undefined for a missing or invalid path (%#)",
  (path) => {
    expect(statPath(path)).toBeUndefined();
  },
);

describe("local paths", () => {
  let dir = "";
  beforeEach(() => {
    dir = realpathSync(mkdtempSync(join(tmpdir(), "provision-paths-")));
    mkdirSync(join(dir, "files"));
    for (const name of ["files/nginx.conf", "files/motd"]) writeFileSync(join(dir, name), "old text");
    return () => rmSync(dir, { recursive: true });
  });
  const openHere = () =>
    readdirSync("/proc/self/fd").filter((fd) => {
      const path = `/proc/self/fd/${fd}`;
      return existsSync(path) && readlinkSync(path).startsWith(dir);
    });

  test.each([
    ["etc/ngnix.conf", ["none", "files"], 'write "etc/nginx.conf" instead of "etc/ngnix.conf"'],
    ["motd.conf", ["files"], 'write "motd" instead of "motd.conf"'],
    ["other", ["files", "none"], "create the file at files/other, or use an absolute path"],
    ["motd", ["files"], "create the file at files/motd, or use an absolute path"],
    ["a..b", ["files/motd"], "create the file at files/motd/a..b, or use an absolute path"],
    ["other", ["/nowhere"], "create the file at /nowhere/other, or use an absolute path"],
    ["other", [], "use an absolute path"],
  ])(
    "the hint for a missing file suggests a similar name or where to create it (file %s, searched in %j, hint: %s)",
    (given, folders, fix) => {
      vi.spyOn(process, "cwd").mockReturnValue(dir);
      expect(
        missingFileHint(
          given,
          folders.map((folder) => resolve(dir, folder, basename(given))),
        ),
      ).toBe(fix);
    },
  );

  test("the user's own symlinks are followed, absolute or relative, even if the target does not exist", () => {
    symlinkSync("files", join(dir, "near"));
    symlinkSync(join(dir, "near/new"), join(dir, "far"));
    expect(resolveSafePath(join(dir, "far/below"))).toBe(join(dir, "files/new/below"));
  });

  test("a relative path starts at the working directory, and .. is applied after symlinks are resolved", () => {
    vi.spyOn(process, "cwd").mockReturnValue(dir);
    symlinkSync("files/deep", join(dir, "link"));
    symlinkSync("link/../motd", join(dir, "up"));
    expect(["link/../x", "up"].map(resolveSafePath)).toEqual([join(dir, "files/x"), join(dir, "files/motd")]);
  });

  test("statPath follows a symlink, and returns undefined for a symlink loop", () => {
    symlinkSync("files", join(dir, "link"));
    symlinkSync("circle", join(dir, "circle"));
    expect(["link", "circle"].map((name) => statPath(join(dir, name))?.isDirectory())).toEqual([
      true,
      undefined,
    ]);
  });

  test("an untrusted directory lists its entries sorted, including dot names, and does not follow symlinks", async () => {
    for (const name of ["z", "...", "a..", ".a"]) symlinkSync("files", join(dir, name));
    await using folder = await UntrustedDirectory.open(dir);
    expect((await folder.entries(9)).map(({ name }) => name)).toEqual(["...", ".a", "a..", "files", "z"]);
    expect([(await folder.stat(".a")).isSymbolicLink(), (await folder.stat("files/motd")).size]).toEqual([
      true,
      8,
    ]);
  });

  test("at most 40 symlinks are followed, as in the kernel", () => {
    for (let link = 1; link <= 41; link++) symlinkSync(String(link - 1), join(dir, String(link)));
    expect(resolveSafePath(join(dir, "40"))).toBe(join(dir, "0"));
    expect(() => resolveSafePath(join(dir, "41"))).toThrow("symlink loop");
  });

  test("openDirectorySafely creates missing directories if a mode is given, and otherwise names the first missing one", () => {
    const path = join(dir, "a/b");
    expect(() => openDirectorySafely(path)).toThrow(`'${dir}/a'`);
    openDirectorySafely(path, 0o700)[Symbol.dispose]();
    expect([statSync(path).mode & 0o777, openHere()]).toEqual([0o700, []]);
  });

  test("an open directory handle still works after the directory is renamed", () => {
    using held = openDirectorySafely(join(dir, "files"));
    renameSync(join(dir, "files"), join(dir, "aside"));
    expect(readdirSync(held.path)).toEqual(["motd", "nginx.conf"]);
  });

  test("writing replaces a file's content, opening a directory as a file fails, and no descriptor leaks", () => {
    writeFileSafely(join(dir, "files/motd"), "new");
    expect(() => openFileSafely(join(dir, "files"), constants.O_RDONLY)).toThrow("not a regular file");
    expect([readFileSync(join(dir, "files/motd"), "utf8"), openHere()]).toEqual(["new", []]);
  });

  test("a deleted file can be written through /dev/fd", () => {
    using held = openFileSafely(join(dir, "files/motd"), constants.O_RDWR);
    rmSync(join(dir, "files/motd"));
    writeFileSafely(`/dev/fd/${held.fd}`, "new");
    expect(readFileSync(held.fd, "utf8")).toBe("new");
  });
});

test("only root and the current user are trusted owners", () => {
  vi.spyOn(process as { geteuid(): number }, "geteuid").mockReturnValue(1000);
  expect([0, 1000, 1001].map(isTrustedUid)).toEqual([true, true, false]);
});

describe("with a umask of 0", () => {
  let dir = "";
  beforeEach(() => {
    dir = realpathSync(mkdtempSync(join(tmpdir(), "provision-modes-")));
    const before = process.umask(0);
    return () => {
      process.umask(before);
      rmSync(dir, { recursive: true });
    };
  });
  const modes = (...names: string[]) => names.map((name) => statSync(join(dir, name)).mode & 0o7777);

  test("openFileSafely creates a file for its owner only, and writeFileSafely creates one with mode 0666", () => {
    openFileSafely(join(dir, "a/secret"), constants.O_CREAT)[Symbol.dispose]();
    writeFileSafely(join(dir, "plain"), "");
    expect(modes("a", "a/secret", "plain")).toEqual([0o700, 0o600, 0o666]);
  });

  test("directories and their parents get the given mode, or 0777 by default", () => {
    makeDirectory(join(dir, "a/b"), 0o750);
    makeDirectory(join(dir, "c"));
    expect(modes("a", "a/b", "c")).toEqual([0o750, 0o750, 0o777]);
  });

  test("a new file in an untrusted directory is world-readable unless a mode is given", async () => {
    await using folder = await UntrustedDirectory.open(dir);
    for (const made of [await folder.create("a"), await folder.create("b.", 0o600)]) await made.close();
    await using again = await folder.file("a", constants.O_WRONLY);
    await again.write("x");
    expect(modes("a", "b.")).toEqual([0o644, 0o600]);
    await expect(UntrustedDirectory.open(join(dir, "a"))).rejects.toMatchObject({ code: "ENOTDIR" });
  });
});

test("statPath throws an unexpected error instead of reporting the path as missing", () => {
  expect(() => statPath(null as never)).toThrow(TypeError);
});

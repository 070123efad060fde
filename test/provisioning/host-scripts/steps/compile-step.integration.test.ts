import { spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import { limits } from "../../../../src/provisioning/host-scripts/limits.ts";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";
import { compileStep, readStepResult } from "../../../../src/provisioning/host-scripts/steps/compile-step.ts";
import { runScript, shells } from "../shells.ts";

type WriteStep = Extract<Step, { do: "write" }>;
const root = mkdtempSync(join(tmpdir(), "provision-steps-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));
const all = Buffer.from([...Array(256).keys()]);

describe.each(shells)("the generated scripts that write files and run commands, under $name", ({ argv }) => {
  let folder = "";
  let count = 0;
  beforeEach(() => {
    folder = join(root, `${argv[0]}${count++} it's`);
    mkdirSync(folder, { recursive: true });
  });
  const perform = (step: Extract<Step, { do: "run" | "write" }>) => {
    const compiled = compileStep(step);
    const { from } = compiled.stream ?? {};
    const input = typeof from === "object" ? { stdin: from } : {};
    return readStepResult(step, runScript(argv, { ...compiled, ...input }));
  };
  const write = (name: string, bytes: Uint8Array | string, more: Partial<WriteStep> = {}) =>
    perform({
      do: "write",
      why: "test",
      path: join(folder, name),
      from: { bytes: Buffer.from(bytes) },
      ...more,
    });
  const mode = (name: string): string => (statSync(join(folder, name)).mode & 0o7777).toString(8);
  const read = (name: string): string => readFileSync(join(folder, name), "latin1");

  test("a file is written byte for byte with the umask's mode, and no other file is left", () => {
    expect(write("a b", all)).toMatchObject({ ok: true, code: 0 });
    expect(read("a b")).toBe(all.toString("latin1"));
    expect(mode("a b")).toBe((0o666 & ~process.umask()).toString(8));
    expect(readdirSync(folder)).toEqual(["a b"]);
  });

  test("an empty file can be written", () => {
    expect(write("empty", "").ok).toBe(true);
    expect(read("empty")).toBe("");
  });

  test("a large file is streamed to its target, and no temporary file is left", () => {
    const large = Buffer.alloc(limits.inlineBytes + 1, 7);
    expect(write("large", large, { mode: "0600" }).ok).toBe(true);
    expect(readFileSync(join(folder, "large")).equals(large)).toBe(true);
    expect(readdirSync(folder)).toEqual(["large"]);
  });

  test("a replaced file keeps its owner and mode", () => {
    writeFileSync(join(folder, "old"), "old", { mode: 0o640 });
    spawnSync("chown", ["daemon:adm", join(folder, "old")]);
    write("old", "new", { replaces: { uid: 1, gid: 4, mode: 0o4640 } });
    expect(statSync(join(folder, "old"))).toMatchObject({ uid: 1, gid: 4 });
    expect(mode("old")).toBe("640");
  });

  test("if only the owner or the group is given, the other is kept", () => {
    const replaces = { uid: 1, gid: 4, mode: 0o640 };
    write("owned", "new", { replaces, owner: "2" });
    write("grouped", "new", { replaces, group: "2" });
    expect(statSync(join(folder, "owned"))).toMatchObject({ uid: 2, gid: 4 });
    expect(statSync(join(folder, "grouped"))).toMatchObject({ uid: 1, gid: 2 });
  });

  test("a new file gets its owner, group and mode, including setuid", () => {
    write("new", "x", { owner: "daemon", group: "adm", mode: "4755" });
    expect(statSync(join(folder, "new"))).toMatchObject({ uid: 1, gid: 4 });
    expect(mode("new")).toBe("4755");
  });

  test("a write follows a symlink, or replaces it with follow: false", () => {
    writeFileSync(join(folder, "target"), "old");
    symlinkSync("target", join(folder, "link"));
    write("link", "through");
    expect([read("target"), readlinkSync(join(folder, "link"))]).toEqual(["through", "target"]);
    write("link", "instead", { follow: false });
    expect([read("target"), read("link"), statSync(join(folder, "link")).isFile()]).toEqual([
      "through",
      "instead",
      true,
    ]);
  });

  test("a failed validation keeps the old file and leaves no other", () => {
    writeFileSync(join(folder, "conf"), "old");
    const result = write("conf", "new", { validate: "grep -q old %s" });
    expect(result).toMatchObject({ ok: false, code: 1, obstacle: "not valid" });
    expect(String(result.stderr)).toContain("validate failed with exit code 1");
    expect([read("conf"), readdirSync(folder)]).toEqual(["old", ["conf"]]);
    expect(write("conf", "new", { validate: "grep -q new %s" }).ok).toBe(true);
  });

  test("a backup of the old file is named as in Ansible", () => {
    writeFileSync(join(folder, "conf"), "old");
    const { backupPath = "" } = write("conf", "new", { backup: true });
    expect(backupPath).toMatch(/conf\.\d+\.\d{4}-\d\d-\d\d@\d\d:\d\d:\d\d~$/);
    expect([readFileSync(backupPath, "utf8"), read("conf")]).toEqual(["old", "new"]);
  });

  test.each([0o4755, 0o2755])("the backup of a program with mode %d loses setuid and setgid", (bits) => {
    writeFileSync(join(folder, "program"), "old");
    chmodSync(join(folder, "program"), bits);
    expect(statSync(write("program", "new", { backup: true }).backupPath ?? "").mode & 0o7777).toBe(0o755);
  });

  test("a new file gets no backup, and validate may use the placeholder several times", () => {
    expect(write("f", "new", { backup: true, validate: "cmp %s %s" })).toMatchObject({
      ok: true,
      backupPath: undefined,
    });
    expect(readdirSync(folder)).toEqual(["f"]);
  });

  test("content that arrives incomplete is not written", () => {
    const result = write("f", "", { from: { file: "unread", sha256: "", sizeBytes: 9 } });
    expect([result.code, String(result.stderr), readdirSync(folder)]).toEqual([
      1,
      "only 0 of 9 bytes arrived\n",
      [],
    ]);
  });

  test("a hard link replaces an existing file", () => {
    const [from, to] = [join(folder, "from"), join(folder, "to")];
    for (const path of [from, to]) writeFileSync(path, "");
    perform({ do: "run", why: "test", argv: ["ln", "-f", "--", from, `${to}//`], touches: [to] });
    expect(statSync(to).ino).toBe(statSync(from).ino);
  });

  test("a backup never overwrites one that the same shell made in the same second", () => {
    const path = join(folder, "conf");
    writeFileSync(path, "0");
    const from = { bytes: Buffer.alloc(1) };
    const compiled = compileStep({ do: "write", why: "test", path, from, backup: true });
    runScript(argv, { ...compiled, script: `for i in 1 2 3; do printf $i | (${compiled.script}\n); done` });
    expect(readdirSync(folder).map(read).sort()).toEqual(["0", "1", "2", "3"]);
  });

  test("a full disk leaves the old file intact", () => {
    const script = `mount -t tmpfs -o size=64k none "$1" && printf old >"$1/f" && shift && exec "$@"`;
    const step: WriteStep = {
      do: "write",
      why: "test",
      path: join(folder, "f"),
      from: { bytes: Buffer.alloc(100_000) },
    };
    const check = `; c=$?; printf '<%s>' "$c"; cat ${JSON.stringify(join(folder, "f"))}; ls -A ${JSON.stringify(folder)}`;
    const { script: sh } = compileStep(step);
    const words = ["-m", "sh", "-c", script, "sh", folder, ...argv, "-c", `(${sh}\n)${check}`];
    const result = spawnSync("unshare", words, { input: Buffer.alloc(100_000, 1) });
    expect(String(result.stdout)).toBe("<1>oldf\n");
    expect(String(result.stderr)).toMatch(/No space left on device/i);
    expect(existsSync(join(folder, "f"))).toBe(false);
  });

  test("a directory at the target path and a missing parent directory are reported", () => {
    mkdirSync(join(folder, "dir"));
    expect(String(write("dir", "x").stderr)).toContain("is a directory");
    const missing = write("none/x", "x");
    expect(missing).toMatchObject({ ok: false, code: 1, obstacle: "no folder" });
    expect(String(missing.stderr)).toContain("does not exist");
  });

  test("a command gets its arguments, environment, directory, umask and stdin", () => {
    const result = perform({
      do: "run",
      why: "test",
      argv: ["sh", "-c", 'printf "%s|" "$@" "$A" "$(pwd)" "$(umask)"; cat; exit 3', "sh", "it's", "", "$x"],
      env: { A: "b c'" },
      cwd: folder,
      umask: "027",
      stdin: all,
      okCodes: [3],
    });
    expect(result).toMatchObject({ ok: true, code: 3 });
    expect(Buffer.from(result.stdout).toString("latin1")).toBe(
      `it's||$x|b c'|${folder}|0027|${all.toString("latin1")}`,
    );
  });

  test("a missing program exits with code 127", () => {
    expect(perform({ do: "run", why: "test", argv: ["no-such-program"] })).toMatchObject({
      ok: false,
      code: 127,
    });
  });
});

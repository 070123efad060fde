import { spawnSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  lchownSync,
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
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { PathStat } from "../../../../src/provisioning/host-scripts/query.ts";
import {
  checkSymlinksSh,
  safeReadsSh,
  setTrustedUsersSh,
} from "../../../../src/provisioning/host-scripts/sh/safe-paths.ts";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";
import { compileFileBatch } from "../../../../src/provisioning/host-scripts/steps/batch-files.ts";
import { compileStepBatch } from "../../../../src/provisioning/host-scripts/steps/batch-steps.ts";
import { compileStep } from "../../../../src/provisioning/host-scripts/steps/compile-step.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";
import { runScript, shells } from "../shells.ts";

type RunStep = Extract<Step, { do: "run" }>;
type WriteStep = Extract<Step, { do: "write" }>;

const user = 4321;
/** Writes the same ACL as setfacl -m u:4321:rwx. Most machines have no setfacl. */
const letUserWrite = `import os, struct, sys
entries = [(1, 7, -1), (2, 7, ${user}), (4, 5, -1), (16, 7, -1), (32, 5, -1)]
os.setxattr(sys.argv[1], "system.posix_acl_access", struct.pack("<I" + "HHi" * 5, 2, *sum(entries, ())))`;
let root = "";
let home = "";
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "provision-home-"));
  chmodSync(root, 0o755);
  home = join(root, "home");
  mkdirSync(join(home, "releases", "1"), { recursive: true });
  mkdirSync(join(root, "etc"));
  writeFileSync(join(root, "etc", "secret"), "secret\n", { mode: 0o600 });
  spawnSync("chown", ["-R", String(user), home]);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const own = (path: string): void => chownSync(path, user, user);
const at = (...names: string[]): string => join(root, ...names);
const read = (...names: string[]): string => readFileSync(at(...names), "utf8");
const plant = (to: string, ...names: string[]): string => {
  symlinkSync(to, at(...names));
  lchownSync(at(...names), user, user);
  return at(...names);
};
const modeOf = (...names: string[]): string => (statSync(at(...names)).mode & 0o7777).toString(8);

describe.skipIf(because(whyNotRoot)).each(shells)(
  "a script that root runs under $name in another user's directory",
  ({ argv }) => {
    const write = (path: string, more: Partial<WriteStep> = {}) => {
      const step = {
        do: "write",
        why: "test",
        path,
        from: { bytes: Buffer.from("new\n") },
        ...more,
      } as const;
      const { code, stderr } = runScript(argv, compileStep(step));
      return { code, stderr: stderr.toString() };
    };
    const change = (...words: string[]) => {
      const step: RunStep = { do: "run", why: "test", argv: words, touches: words.slice(-1) };
      return runScript(argv, compileStep(step)).code;
    };

    test("writes a file with the requested owner, group and mode", () => {
      expect(write(at("home", "f"), { owner: String(user), group: "0", mode: "0640" }).code).toBe(0);
      expect(statSync(at("home", "f"))).toMatchObject({ uid: user, gid: 0 });
      expect([read("home", "f"), modeOf("home", "f")]).toEqual(["new\n", "640"]);
      expect(readdirSync(home)).toEqual(["f", "releases"]);
    });

    test("removes its temporary directories from earlier boots, but only in directories that no other user can write to", () => {
      const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").slice(0, 8);
      const left = `.provision-${hostname()}+earlier0+x`;
      const inUse = [`.provision-${hostname()}+${boot}+x`, ".provision-another.host+earlier0+x"];
      for (const folder of ["etc", "home"]) {
        for (const name of [left, ...inUse]) mkdirSync(at(folder, name, "half"), { recursive: true });
        expect(write(at(folder, "f")).code).toBe(0);
      }
      expect(readdirSync(at("etc")).sort()).toEqual([...inUse, "f", "secret"].sort());
      expect(readdirSync(home)).toContain(left);
    });

    test("follows symlinks that stay inside the user's directories", () => {
      plant("releases/1", "home", "current");
      writeFileSync(at("home", "releases", "1", "conf"), "old");
      symlinkSync("current/conf", at("home", "conf"));
      expect(write(at("home", "current", "new")).code).toBe(0);
      expect(write(at("home", "conf")).code).toBe(0);
      expect([read("home", "releases", "1", "new"), read("home", "releases", "1", "conf")]).toEqual([
        "new\n",
        "new\n",
      ]);
      expect(readlinkSync(at("home", "conf"))).toBe("current/conf");
    });

    test("follows a symlink to another directory of the same user", () => {
      mkdirSync(at("srv"));
      own(at("srv"));
      plant(at("srv"), "home", "www");
      expect(write(at("home", "www", "f")).code).toBe(0);
      expect(read("srv", "f")).toBe("new\n");
    });

    test("can change a user-owned directory through the user's symlink, and create subdirectories in it", () => {
      mkdirSync(at("srv"));
      own(at("srv"));
      plant(at("srv"), "home", "www");
      expect(change("mkdir", "-p", "--", at("home", "www"))).toBe(0);
      expect(change("chmod", "0750", "--", at("home", "www"))).toBe(0);
      expect(change("mkdir", "-p", "--", at("home", "www", "a", "b"))).toBe(0);
      expect(write(at("home", "www", "a", "b", "f")).code).toBe(0);
      expect([modeOf("srv"), read("srv", "a", "b", "f")]).toEqual(["750", "new\n"]);
    });

    test("rejects a user's symlink chain that passes through the user's directory but ends in root's files", () => {
      mkdirSync(at("srv", "roots"), { recursive: true });
      own(at("srv"));
      plant(at("srv"), "home", "www");
      plant("www/roots", "home", "below");
      plant("../etc", "srv", "out");
      for (const way of ["below", "www/out", "www/../etc"]) {
        expect(write(`${home}/${way}/f`).stderr).toContain("symlink that other users could create in");
      }
      expect(change("chmod", "0777", "--", at("home", "www", "out"))).toBe(1);
    });

    test("rejects the user's symlink to root's file even if the symlink is in root's directory, also in a batch", () => {
      mkdirSync(at("srv"));
      const link = at("srv", "log");
      symlinkSync(at("etc", "secret"), link);
      lchownSync(link, user, user);
      expect(write(link).stderr).toContain(`symlink that ${user} owns, in ${at("srv")}:`);
      const step: RunStep = { do: "run", why: "test", argv: ["chmod", "0644", "--", link], touches: [link] };
      expect(runScript(argv, { script: compileStepBatch([[step]]) }).code).toBe(1);
      expect(modeOf("etc", "secret")).toBe("600");
    });

    test("still checks later symlinks in a path after following one of the user's symlinks in root's directory", () => {
      plant(home, "etc", "app");
      plant(at("etc", "secret"), "home", "a");
      expect(write(at("etc", "app", "a")).stderr).toContain(`other users could create in ${home}:`);
      expect(write(at("etc", "app", "f")).code).toBe(0);
    });

    test.each(["1777", "775"])(
      "follows the user's symlink in a root-owned directory (mode %s) only if it points to the user's own files",
      (mode) => {
        mkdirSync(at("log", "audit"), { recursive: true });
        mkdirSync(at("log", "his"));
        for (const name of ["audit/a", "mine"]) writeFileSync(at("log", name), "");
        for (const name of ["his", "mine"]) own(at("log", name));
        chownSync(at("log"), 0, user);
        chmodSync(at("log"), mode);
        const give = (to: string, index: number) =>
          change("chown", String(user), "--", plant(to, "log", `${index}`));
        expect(["audit/a", "audit", ".", "his/..", "his", "mine"].map(give)).toEqual([1, 1, 1, 1, 0, 0]);
      },
    );

    test("follows the user's symlink to any file that the user owns, but not to the root-owned parent directory", () => {
      own(at("etc", "secret"));
      expect(write(plant("../etc/secret", "home", "env")).code).toBe(0);
      expect(change("chown", String(user), "--", plant("..", "home", "up"))).toBe(1);
      expect(statSync(root).uid).toBe(0);
    });

    test("rejects a symlink that leaves the user's files, and explains what to do", () => {
      plant(at("etc"), "home", "etc");
      symlinkSync(at("etc", "secret"), at("home", "secret"));
      for (const path of [at("home", "etc", "secret"), at("home", "secret")]) {
        const { code, stderr } = write(path);
        expect(code).toBe(1);
        expect(stderr).toContain(
          `resolves to ${at("etc")} through an untrusted symlink that other users could create in ${home}`,
        );
        expect(stderr).toContain(
          `if you trust it, use the target's path: ${at("etc", "secret")} for ${path}`,
        );
        expect(stderr).toContain(`add ${user} to trusted_users under [provision] in ansible.cfg`);
      }
      expect(change("chmod", "0644", "--", at("home", "secret"))).toBe(1);
      expect([read("etc", "secret"), modeOf("etc", "secret")]).toEqual(["secret\n", "600"]);
      expect(write(at("home", "secret"), { follow: false }).code).toBe(0);
      expect([read("etc", "secret"), read("home", "secret")]).toEqual(["secret\n", "new\n"]);
    });

    test("refuses to write if the user has replaced a root-owned file since it was queried", () => {
      const path = at("home", "f");
      writeFileSync(path, "his\n");
      own(path);
      const replaces = { uid: 0, gid: 0, mode: 0o600 };
      expect(write(path, { replaces, owner: String(user) }).stderr).toContain(
        "changed while the task was running",
      );
      const bytes = Buffer.from("secret\n");
      const step = { do: "write", why: "test", path, from: { bytes }, replaces } as const;
      const script = compileFileBatch([{ step, bytes, before: { ...replaces, type: "file" } as PathStat }]);
      expect(runScript(argv, { script }).stderr.toString()).toContain("changed while the task was running");
      expect(read("home", "f")).toBe("his\n");
      expect(write(path, { replaces: { ...replaces, uid: user } }).code).toBe(0);
    });

    const passes = (call: string, before = "", shell: readonly string[] = argv): boolean =>
      runScript(shell, { script: `${before}${safeReadsSh}\n${checkSymlinksSh}\ncd ${root}; ${call}` })
        .code === 0;

    test("follows a root-owned symlink to paths below its target, but never changes the owner of the target itself", () => {
      symlinkSync(at("etc"), at("home", "conf"));
      plant("conf/secret", "home", "his");
      plant("conf", "home", "alias");
      expect(write(at("home", "conf", "new")).code).toBe(0);
      expect(change("mkdir", "-p", "--", at("home", "conf", "a", "b"))).toBe(0);
      for (const way of ["conf/a", "conf/secret", "conf/none/f"])
        expect(passes(`vet home/${way}`)).toBe(true);
      for (const way of ["conf", "conf/", "conf/.", "conf//./", "conf/a/..", "his", "alias/secret"]) {
        expect(change("chown", String(user), "--", `${home}/${way}`), way).toBe(1);
        expect(passes(`vet home/${way}`), way).toBe(false);
      }
    });

    test("lets a non-root user follow symlinks owned by root or by that user, even in a third user's directory", () => {
      mkdirSync(at("www"));
      symlinkSync("../etc", at("www", "roots"));
      plant("../etc", "www", "own");
      chownSync(at("www"), user + 1, 0);
      const asUser = ["setpriv", `--reuid=${user}`, "--clear-groups", ...argv];
      expect(["roots", "own"].map((name) => passes(`reach www/${name}/f`, "", asUser))).toEqual([true, true]);
      expect(passes("reach www/own/f")).toBe(false);
    });

    test("follows a group member's symlink only if it stays inside the group's directory and that directory is not sticky", () => {
      // The user daemon has uid 1, and its group has gid 1.
      const tree = `mkdir -p team/r1 team/r2 team/bobs team/his; chown ${user} team/bobs team/his; chown 1 team/r2
chgrp 1 team; chmod 2775 team; cd team; ln -s r1 current; ln -s bobs other; ln -s ../etc out; ln -s ../r1 r2/up
chown -h 1 current other out r2/up; ln -s ../r1 his/up; chown -h ${user} his/up`;
      spawnSync("sh", ["-c", tree], { cwd: root });
      const ways = ["current/f", "r2/up/f", "other", "current", "out/f", "his/up/f"];
      const passed = () => ways.filter((way) => passes(`reach team/${way} follow`));
      expect(passed()).toEqual(["current/f", "r2/up/f", "other"]);
      chmodSync(at("team"), 0o3775);
      expect(passed()).toEqual([]);
    });

    test("trusts the symlinks and directories of users listed in trusted_users, by name or uid", () => {
      plant("../etc/secret", "home", "his");
      symlinkSync("../etc/secret", at("home", "daemons"));
      lchownSync(at("home", "daemons"), 1, 1);
      const passed = (...users: string[]) =>
        ["his", "daemons"].filter((name) => passes(`reach home/${name} follow`, setTrustedUsersSh(users)));
      expect(passed("nosuch", "daemon")).toEqual([]);
      expect(passes("reach home/his follow", setTrustedUsersSh([String(user)]) + setTrustedUsersSh([]))).toBe(
        false,
      );
      expect(passed(String(user))).toEqual(["his"]);
      expect(passed("daemon", String(user))).toEqual(["his", "daemons"]);
    });

    test("follows a symlink, whatever its target, if only root could have created the symlink", () => {
      symlinkSync(at("home", "releases"), at("etc", "releases"));
      symlinkSync("../etc/secret", at("etc", "link"));
      expect(write(at("etc", "releases", "1", "f")).code).toBe(0);
      expect(write(at("etc", "link")).code).toBe(0);
      expect([read("home", "releases", "1", "f"), read("etc", "secret")]).toEqual(["new\n", "new\n"]);
    });

    test("follows a third user's symlink only within that user's own files", () => {
      const third = user + 1;
      const link = (to: string, ...names: string[]): string => {
        symlinkSync(to, at("home", ...names));
        lchownSync(at("home", ...names), third, third);
        return at("home", ...names, "f");
      };
      for (const folder of ["cache", "uploads"]) mkdirSync(at("home", "site", folder), { recursive: true });
      spawnSync("chown", ["-R", String(third), at("home", "site")]);
      mkdirSync(at("srv"));
      own(at("srv"));
      expect(write(link("../../releases", "site", "uploads", "up")).stderr).toContain(
        `${third} owns, in ${at("home", "site")}:`,
      );
      expect(write(link(at("srv"), "out")).code).toBe(1);
      expect([readdirSync(at("home", "releases")), readdirSync(at("srv"))]).toEqual([["1"], []]);
      expect(write(link("../cache", "site", "uploads", "cache")).code).toBe(0);
    });

    // busybox's ls does not show ACLs.
    test.skipIf(argv[0] === "busybox")(
      "rejects a symlink in root's directory if the directory's ACL lets another user write",
      ({ skip }) => {
        mkdirSync(at("www"));
        skip(spawnSync("python3", ["-c", letUserWrite, at("www")]).status !== 0, "no ACL can be set here");
        symlinkSync(at("etc", "secret"), at("www", "secret"));
        expect(write(at("www", "secret")).stderr).toContain(`other users could create in ${at("www")}:`);
        expect(read("etc", "secret")).toBe("secret\n");
      },
    );

    test("fails on circular and dangling symlinks", () => {
      symlinkSync("b", at("home", "a"));
      symlinkSync("a", at("home", "b"));
      expect(write(at("home", "a")).stderr).toContain("forms a loop");
      symlinkSync("none/f", at("home", "c"));
      expect(write(at("home", "c")).stderr).toContain("does not exist");
    });

    test("sets owner, mode and times, creates directories and symlinks, and removes paths", () => {
      writeFileSync(at("home", "f"), "");
      const f = at("home", "f");
      expect(change("chown", `${user}:${user}`, "--", f)).toBe(0);
      expect(change("chmod", "04711", "--", f)).toBe(0);
      expect(change("touch", "-m", "-t", "200102030405.06", "--", f)).toBe(0);
      expect(statSync(f)).toMatchObject({ uid: user, gid: user, nlink: 1 });
      expect([modeOf("home", "f"), statSync(f).mtime.getUTCFullYear()]).toEqual(["4711", 2001]);
      expect(change("mkdir", "-p", "--", at("home", "a", "b", "c/"))).toBe(0);
      expect(change("chmod", "0700", "--", at("home", "a", "b"))).toBe(0);
      expect([modeOf("home", "a"), modeOf("home", "a", "b")]).toEqual(["755", "700"]);
      expect(change("ln", "-sfn", "--", "a", at("home", "l"))).toBe(0);
      expect(readlinkSync(at("home", "l"))).toBe("a");
      expect(change("touch", "--", at("home", "new"))).toBe(0);
      expect(modeOf("home", "new")).toBe("644");
      expect(change("rm", "-rf", "--", at("home", "a"))).toBe(0);
      expect(readdirSync(home)).toEqual(["f", "l", "new", "releases"]);
    });

    test("applies batched mkdir, chown and chmod commands one loop item at a time, and reports each item as done", () => {
      const steps = (name: string): RunStep[] =>
        [
          ["mkdir", "-p"],
          ["chown", String(user)],
          ["chmod", "0700"],
        ].map((words) => ({
          do: "run",
          why: "test",
          argv: [...words, "--", at("home", name)],
          touches: [at("home", name)],
        }));
      const { stdout } = runScript(argv, { script: compileStepBatch([steps("a"), steps("b")]) });
      expect(stdout.toString()).toBe("done 0\ndone 1\n");
      for (const name of ["a", "b"]) expect(statSync(at("home", name)).uid).toBe(user);
    });

    test.each([
      [{}, "644", 0],
      [{ mode: "0400", owner: String(user) }, "400", user],
    ])("writes a bind-mounted file in place, and applies the attributes %j", (wanted, mode, uid) => {
      writeFileSync(at("home", "f"), "old\n");
      writeFileSync(at("home", "source"), "old\n");
      const { script } = compileStep({
        do: "write",
        why: "test",
        path: at("home", "f"),
        from: { bytes: Buffer.from("new\n") },
        ...wanted,
      });
      const mounted = `mount --bind "$1/source" "$1/f" && shift && exec "$@"`;
      const words = ["-m", "sh", "-c", mounted, "sh", home, ...argv, "-c", script];
      expect(spawnSync("unshare", words, { input: "new\n" }).status).toBe(0);
      expect([read("home", "source"), read("home", "f")]).toEqual(["new\n", "old\n"]);
      expect([modeOf("home", "source"), statSync(at("home", "source")).uid]).toEqual([mode, uid]);
      expect(readdirSync(home)).toEqual(["f", "releases", "source"]);
    });

    test("leaves owner and mode alone on a file system that assigns all files to one user", () => {
      const step = {
        do: "write",
        why: "test",
        path: at("home", "f"),
        from: { bytes: Buffer.from("new\n") },
      } as const;
      const { script } = compileStep({ ...step, owner: "0", mode: "0600" });
      const isOthers = script.replace("[ -O . ]", "false").replace("%u:%a /proc/self/fd/9", "1000:777 /");
      expect(runScript(argv, { script: isOthers, stdin: Buffer.from("new\n") }).code).toBe(0);
      expect(read("home", "f")).toBe("new\n");
      const isLed = script.replace("[ -O . ]", "false");
      expect(runScript(argv, { script: isLed }).stderr.toString()).toContain(
        "changed while the task was running",
      );
    });

    test("lets a user write a file in place, on request, if the directory is not writable", () => {
      writeFileSync(at("etc", "theirs"), "old\n");
      own(at("etc", "theirs"));
      const words = ["setpriv", `--reuid=${user}`, "--clear-groups", ...argv];
      const step = {
        do: "write",
        why: "test",
        path: at("etc", "theirs"),
        from: { bytes: Buffer.from("new\n") },
      } as const;
      expect(runScript(words, compileStep(step)).stderr.toString()).toContain("cannot write in");
      expect(runScript(words, compileStep({ ...step, intoOld: true })).code).toBe(0);
      expect(read("etc", "theirs")).toBe("new\n");
      const next = { ...step, intoOld: true, from: { bytes: Buffer.from("x\n") } };
      const ends = [{ backup: true }, { validate: "grep y %s" }, { validate: "grep x %s" }].map((more) => [
        runScript(words, compileStep({ ...next, ...more })).code === 0,
        read("etc", "theirs"),
      ]);
      expect(ends).toEqual([
        [false, "new\n"],
        [false, "new\n"],
        [true, "x\n"],
      ]);
    });
  },
);

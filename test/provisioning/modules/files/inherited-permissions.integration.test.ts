import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import { writeDumpSh } from "../../../../src/provisioning/modules/parts/dump-file.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";
import { LocalHost, localFacts } from "../local-host.ts";

const root = mkdtempSync(join(tmpdir(), "provision-handed-"));
const sh = (script: string): string => execFileSync("sh", ["-ec", script], { cwd: root }).toString();
afterAll(() => rmSync(root, { recursive: true, force: true }));

const asUser = ["setpriv", "--reuid=4321", "--regid=4321", "--clear-groups", "env", `HOME=${root}`];
const hostOf = (as: readonly string[]) => new LocalHost({ shell: [...as, "sh"], facts: localFacts(root) });
const rightsIn = (folder: string): string =>
  sh(`cd www/${folder}; find . ! -type l | sort | xargs getfacl -n`).replace(/pack-\w+/g, "pack");
const withAcl = "setfacl -m u:34:rwx,d:u:34:rwX,d:o::--- www";
const whyNot = whyNotRoot || (spawnSync("setfacl", ["-v"]).status !== 0 && "acl is not installed");

describe.skipIf(because(whyNot))("in a shared directory whose owner is not in its group", () => {
  beforeEach(() => {
    sh(`chmod 755 .; rm -rf ./*; install -d -o 4321 -g 33 -m 2775 www; mkdir -p new/log
echo a >new/log/a; echo b >new/run; chmod +x new/run; tar -cf new.tar -C new log/a run`);
  });

  test.each([
    ["setgid", "root", ":"],
    ["a default ACL", "its user", withAcl],
  ])(
    "the git module's clone inherits the same permissions from %s as a plain git clone (run by: %s)",
    async (_, who, prepare) => {
      const as = who === "root" ? [] : asUser;
      sh(`${prepare}; cd new; ln -s run link; git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm a
chown -R ${who === "root" ? 0 : 4321} .; cd ..; umask 027; ${as.join(" ")} git clone -q file://$PWD/new www/plain`);
      const ran = await hostOf(as).run("git", {
        repo: `file://${root}/new`,
        dest: `${root}/www/app`,
        umask: "027",
      });
      expect(ran.fail).toBeUndefined();
      expect(rightsIn("app")).toBe(rightsIn("plain"));
    },
  );

  test("files that the owner extracts inherit the directory's group, also with a default ACL", async () => {
    sh(withAcl);
    await hostOf(asUser).run("unarchive", { src: `${root}/new.tar`, dest: `${root}/www`, remote_src: true });
    expect(sh("stat -c %g www/log www/log/a www/run")).toBe("33\n33\n33\n");
  });

  test.each([
    [{ owner: "4321" }, "660"],
    [{ owner: "4321", mode: "u+x" }, "760"],
    [{ mode: "u+x" }, "760"],
  ])("a file touched with %j inherits the default ACL", async (more, mode) => {
    sh(withAcl);
    await hostOf([]).run("file", { path: `${root}/www/log`, state: "touch", ...more });
    expect(sh("stat -c %a:%g www/log")).toBe(`${mode}:33\n`);
  });

  test("editing an existing file does not apply the default ACL to it", async () => {
    const before = sh(`install -m 640 /dev/null www/key; ${withAcl}; getfacl www/key`);
    await hostOf([]).run("lineinfile", { path: `${root}/www/key`, line: "x" });
    expect(sh("cat www/key; getfacl www/key")).toBe(`x\n${before}`);
  });

  test("a rewritten database dump keeps its ACL", () => {
    const before = sh("install -m 600 /dev/null www/db; setfacl -m u:34:r www/db; getfacl www/db");
    execFileSync("sh", ["-c", `dump() { echo x; }\n${writeDumpSh}`, "sh", `${root}/www/db`, "cat"]);
    expect(sh("cat www/db; getfacl www/db")).toBe(`x\n${before}`);
  });
});

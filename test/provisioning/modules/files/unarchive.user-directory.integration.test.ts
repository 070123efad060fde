import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";
import { LocalHost, localFacts } from "../local-host.ts";

const root = mkdtempSync(join(tmpdir(), "provision-deployed-"));
const sh = (script: string): string => execFileSync("sh", ["-ec", script], { cwd: root }).toString();
const shell = ["env", `PATH=${root}/counted:${process.env.PATH}`, "sh"];
const host = new LocalHost({ shell, facts: localFacts(root) });
const deploy = (module: string, src: string, more: JsonObject = {}) =>
  host.run(module, { src: `${root}/${src}`, dest: `${root}/app`, remote_src: true, ...more });
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.skipIf(because(whyNotRoot))("deploying a release as root into an app user's directory", () => {
  beforeEach(() => void sh("rm -rf ./*; mkdir app new counted; chown 4321 app"));

  test("unarchive replaces a file with a directory, and an empty directory with a file", async () => {
    sh("mkdir app/x new/y; echo old >app/y; echo new | tee new/x >new/y/in");
    sh("touch -d @1 new/y; tar -cf new.tar -C new x y");
    expect((await deploy("unarchive", "new.tar")).fail).toBeUndefined();
    expect(sh("cat app/x app/y/in")).toBe("new\nnew\n");
  });

  test("copy with owner root also changes existing files, but never a symlink or its target", async () => {
    sh(
      `mkdir app/old; touch out app/old/f app/su; ln -s ../../out app/old/l; chown -Rh 4321 app/old out; chown 0 app; chmod 4755 app/su`,
    );
    const changes = async () => (await deploy("copy", "new/", { owner: "root" })).changed;
    expect([await changes(), await changes()]).toEqual([true, false]);
    expect(sh("stat -c %u app/old app/old/f app/old/l out; stat -c %a app/su; ls -A app")).toBe(
      "0\n0\n4321\n4321\n4755\nold\nsu\n",
    );
  });

  test.each(["touch -d @1", "chown 4321", "chgrp 33"])(
    "a zip is extracted again after `%s` changes one of its extracted files",
    async (edit) => {
      sh("touch new/a; /usr/bin/python3 -m zipfile -c new.zip new/a");
      const changes = async () => (await deploy("unarchive", "new.zip")).changed;
      await changes();
      sh(`${edit} app/a`);
      expect([await changes(), await changes()]).toEqual([true, false]);
    },
  );

  test("unarchive keeps the backups that tar's --backup creates", async () => {
    sh("echo edited >app/conf; echo new >new/conf; tar -cf new.tar -C new conf");
    await deploy("unarchive", "new.tar", { extra_opts: ["--backup=numbered"] });
    expect(sh("cat app/conf app/conf.~1~")).toBe("new\nedited\n");
  });

  test("a second unarchive changes nothing even if directories have inherited setgid", async () => {
    sh("chmod 2755 app; mkdir new/lib; touch new/lib/a; /usr/bin/python3 -m zipfile -c new.zip new/lib");
    await deploy("unarchive", "new.zip");
    sh("chmod g+s app/lib");
    expect((await deploy("unarchive", "new.zip")).changed).toBe(false);
  });

  test.each([
    ["unarchive", "new.tar", { extra_opts: ["--no-same-owner"] }],
    ["unarchive", "new.zip", {}],
    ["copy", "new/", {}],
  ])("%s of %s gives new entries the group of their setgid parent directory", async (module, src, more) => {
    sh(`mkdir -p app/a/storage/plain new/a/storage/plain new/a/storage/fresh; chgrp 33 app/a/storage; chmod g+s app/a/storage
cd new; touch a/f a/storage/f a/storage/plain/f a/storage/fresh/f; tar -cf ../new.tar $(find a -type f); /usr/bin/python3 -m zipfile -c ../new.zip a`);
    expect((await deploy(module, src, more)).fail).toBeUndefined();
    expect(sh("cd app/a; find . -group 33 -o -name '.prov*' | sort")).toBe(
      "./storage\n./storage/f\n./storage/fresh\n./storage/fresh/f\n",
    );
  });

  test("a second unarchive changes nothing after extracting over a setgid directory", async () => {
    sh("mkdir app/lib new/lib; chmod g+s app/lib; touch -d @1 new/lib; tar -cf new.tar -C new lib");
    await deploy("unarchive", "new.tar");
    expect((await deploy("unarchive", "new.tar")).changed).toBe(false);
  });

  test("a second unarchive with --keep-directory-symlink changes nothing until a file goes missing", async () => {
    sh("mkdir app/real new/lib; ln -s real app/lib; touch new/lib/a; tar -cf new.tar -C new lib");
    const changes = async () =>
      (await deploy("unarchive", "new.tar", { extra_opts: ["--keep-directory-symlink"] })).changed;
    expect([await changes(), await changes()]).toEqual([true, false]);
    sh("rm app/real/a");
    expect(await changes()).toBe(true);
  });

  test("when unarchive only has to fix owners, it keeps symlinks that have replaced an archived file or directory", async () => {
    sh(`mkdir new/logs disk; touch new/bin new/conf conf; tar -cf new.tar -C new bin conf logs
touch -r new/bin app/bin; ln -s ../disk app/logs; ln -s ../conf app/conf`);
    const changes = async () => (await deploy("unarchive", "new.tar", { owner: "4321" })).changed;
    expect([await changes(), await changes()]).toEqual([true, false]);
    expect(sh("readlink app/logs app/conf; stat -c %u app/bin disk conf; ls -A app")).toBe(
      "../disk\n../conf\n4321\n0\n0\nbin\nconf\nlogs\n",
    );
  });

  test("file with state link applies owner and mode to src", async () => {
    sh("mkdir disk");
    const link = (mode: string) =>
      host.run("file", { path: `${root}/app/big`, src: `${root}/disk`, state: "link", owner: "4321", mode });
    for (const mode of ["750", "700"]) {
      expect((await link(`0${mode}`)).fail).toBeUndefined();
      expect(sh("stat -c %u:%a disk")).toBe(`4321:${mode}\n`);
    }
  });

  test("a recursive mode change starts only a few processes per directory", async () => {
    sh(`touch outside; chmod 600 outside; for n in $(seq 20); do mkdir app/$n; touch app/$n/same app/$n/.$n; done; ln -s ../outside app/same
for name in stat chmod find ln mkdir rm rmdir; do
  printf '#!/bin/sh\\necho >>${root}/calls; exec %s "$@"\\n' "$(command -v $name)" >counted/$name; done; chmod +x counted/*`);
    await host.run("file", { path: `${root}/app`, recurse: true, mode: "0750" });
    expect(sh("find app outside ! -type l ! -perm 750 -o -name '.prov*'")).toBe("outside\n");
    expect(Number(sh("wc -l <calls"))).toBeLessThan(100);
  });

  test.each([
    ["unarchive", "new.tar"],
    ["unarchive", "new.zip"],
    ["copy", "new/"],
  ])(
    "%s of %s does not start a process per file, and still detects every difference",
    async (module, src) => {
      sh(`mkdir new/lib; for n in $(seq 150); do echo $n >new/lib/$n; done
tar -cf new.tar -C new lib; /usr/bin/python3 -m zipfile -c new.zip new/lib
for name in stat chown chgrp chmod cmp ls unzip; do
  printf '#!/bin/sh\\necho >>${root}/calls; exec %s "$@"\\n' "$(command -v $name)" >counted/$name; done; chmod +x counted/*`);
      const changes = async () =>
        (await deploy(module, src, { owner: "4321", group: "4321", mode: "0750" })).changed;
      expect([await changes(), await changes()]).toEqual([true, false]);
      expect(Number(sh("wc -l <calls"))).toBeLessThan(150);
      for (const slip of [
        "echo 999 >100",
        "printf 1 >1; printf '\\n10\\n' >10",
        "chown 0 101",
        "chgrp 0 101",
        "rm 102",
      ]) {
        sh(`cd app/lib; ${slip}`);
        expect(await changes(), slip).toBe(true);
      }
      expect(sh("diff -r new app; find app/lib ! -user 4321 -o ! -group 4321")).toBe("");
    },
  );
});

test.skipIf(because(whyNotRoot))(
  "the `creates` path appears only after tar finishes, so a partial tree never counts as complete",
  async () => {
    sh(
      "rm -rf ./*; mkdir -p app new/tool; head -c 100000 /dev/zero >new/tool/big; tar -cf new.tar -C new tool",
    );
    const look = `--checkpoint-action=exec=ls ${root}/app >>${root}/seen`;
    await deploy("unarchive", "new.tar", {
      creates: `${root}/app/tool`,
      extra_opts: ["--checkpoint=5", look],
    });
    expect([sh("cat seen"), sh("ls -A app app/tool")]).toEqual(["", "app:\ntool\n\napp/tool:\nbig\n"]);
  },
);

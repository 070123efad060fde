import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import {
  gatherFactsScript,
  readGatheredFacts,
} from "../../../src/provisioning/host-scripts/facts/facts-script.ts";
import { safePathsSh } from "../../../src/provisioning/host-scripts/sh/safe-paths.ts";
import { homeStep } from "../../../src/provisioning/modules/accounts/user-plan.ts";
import { readDumpSh, writeDumpSh } from "../../../src/provisioning/modules/parts/dump-file.ts";
import { because, whyNotRoot } from "../../support/skip-reasons.ts";
import { fileSource, LocalHost, localFacts } from "./local-host.ts";

const root = mkdtempSync(join(tmpdir(), "provision-linked-"));
const home = join(root, "home");
const host = new LocalHost({ shell: ["sh"], facts: localFacts(root) });
const sh = (script: string): string => execFileSync("sh", ["-c", script], { cwd: root }).toString();
const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPdeployKeyExampleOnly";
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.skipIf(because(whyNotRoot))("tasks run as root in another user's directory", () => {
  beforeAll(() => {
    sh(`umask 022; chmod 755 .; mkdir etc home home/parts; mkdir -m 700 closed
echo secret >closed/file; echo open >etc/open; echo secret >etc/secret; tar -cf etc/secret.tar -C etc secret; chmod 600 etc/secret*
cd home; ln -s ../etc ../etc/secret ../etc/secret.tar ../etc/open ../closed/file .; ln -s ../../etc/secret parts; ln -s secret id.pub; touch ../id; ln -s ../id .; ln -s ../closed .; ln -s parts own; mkfifo fifo pipe; chown -hR 4321 .
ln -s ../etc/secret roots; ln -s ../etc roots-folder; ln -s secret roots-to-his; ln -s /proc/self/mounts ../mtab`);
  });

  test.each<[string, JsonObject]>([
    ["authorized_key", { user: "root", key, path: `${home}/secret`, manage_dir: false }],
    ["assemble", { src: `${home}/parts`, dest: `${home}/out` }],
    ["copy", { src: `${home}/secret`, dest: `${home}/out`, remote_src: true }],
    ["copy", { src: `${home}/file`, dest: `${home}/out`, remote_src: true }],
    ["copy", { src: `${home}/etc/`, dest: `${home}/folder`, remote_src: true }],
    ["unarchive", { src: `${home}/secret.tar`, dest: `${home}/parts`, remote_src: true }],
    ["unarchive", { src: `${home}/secret.tar`, dest: `${root}/etc`, remote_src: true, mode: "0600" }],
    ["unarchive", { src: `${home}/secret`, dest: `${home}/parts`, remote_src: true }],
    ["slurp", { src: `${home}/secret` }],
    ["slurp", { src: `${home}/etc/secret` }],
    ["slurp", { src: `${home}/roots-to-his` }],
    ["fetch", { src: `${home}/secret`, dest: `${home}/out`, flat: true }],
    ["uri", { url: "http://127.0.0.1:1/", method: "POST", src: `${home}/secret`, remote_src: true }],
    [
      "get_url",
      { url: `file://${root}/etc/open`, dest: `${home}/out`, checksum: `sha1:file://${home}/secret` },
    ],
    ["tempfile", { path: `${home}/etc` }],
    ["file", { src: `${home}/etc/secret`, path: `${home}/out`, state: "hard", owner: "4321" }],
    ["file", { src: `${home}/secret`, path: `${root}/hard`, state: "hard", mode: "0600" }],
  ])(
    "%s does not follow the user's symlink to a path that the user cannot access (%#)",
    async (module, args) => {
      expect((await host.run(module, args)).fail).toContain("symlink that other users could create in");
      expect(sh("find home -type f")).toBe("");
      expect(readdirSync(join(root, "etc"))).toEqual(["open", "secret", "secret.tar"]);
    },
  );

  test.each<JsonObject>([
    { keep_newer: true },
    { extra_opts: ["--skip-old-files"] },
    { extra_opts: ["--keep-directory-symlink"] },
  ])("unarchive with %j neither writes nor changes owners behind the user's symlink", async (options) => {
    sh("mkdir -p packed/closed; touch packed/closed/new; tar -cf packed.tar --mtime=@1 -C packed closed");
    const args = { src: `${root}/packed.tar`, dest: home, remote_src: true, owner: "4321", ...options };
    expect((await host.run("unarchive", args)).fail).toContain("symlink that other users could create in");
    expect(sh("find closed -printf '%p %U\\n'")).toBe("closed 0\nclosed/file 0\n");
  });

  test.each([
    ["unarchive", "app.zip"],
    ["unarchive", "app.tar"],
    ["unarchive", "bytes"],
    ["copy", "release/"],
  ])(
    "%s of %s into a root-owned directory follows the user's symlinks only if they lead to the user's own files",
    async (module, name) => {
      sh(`rm -rf opt release; mkdir -p opt/app/own release/app/up; echo new | tee release/app/file >release/app/up/new
tar -cf app.tar -C release app/file app/up/new; (cd release; /usr/bin/python3 -m zipfile -c ../app.zip app)
ln -s ../../closed/file opt/app; chown -hR 4321 opt/app`);
      const bring = async () => {
        const dest = `${root}/opt`;
        if (name !== "bytes") return host.run(module, { src: `${root}/${name}`, dest, remote_src: true });
        return host.run(
          module,
          { src: "app.tar", dest },
          { src: fileSource(readFileSync(`${root}/app.tar`)) },
        );
      };
      sh("ln -s own opt/app/up");
      expect((await bring()).fail).toBeUndefined();
      expect(sh("cat closed/file opt/app/file opt/app/own/new; ls -A opt")).toBe("secret\nnew\nnew\napp\n");
      sh("ln -sfn ../../closed opt/app/up");
      expect((await bring()).fail).toContain("symlink that other users could create in");
      expect(readdirSync(join(root, "closed"))).toEqual(["file"]);
    },
  );

  test.each<[string, JsonObject]>([
    ["file", { path: `${home}/closed/empty`, state: "link", src: "/", force: true }],
    ["file", { path: `${home}/closed/file`, attributes: "+d" }],
    ["mount", { path: `${home}/closed/empty`, state: "absent", fstab: `${root}/table` }],
  ])(
    "%s neither removes a directory nor sets an attribute behind the user's symlink (%#)",
    async (module, args) => {
      sh(`mkdir -p closed/empty; echo 'none ${home}/closed/empty none defaults 0 0' >table`);
      const { fail } = await host.run(module, args);
      expect(sh("ls closed; rm -rf closed/empty")).toBe("empty\nfile\n");
      expect(fail).toContain("symlink that other users could create in");
    },
  );

  test.each<JsonObject>([{}, { owner: "root" }])(
    "copy with %j leaves symlinks that point outside the tree owned by the user, so that they stay untrusted",
    async (more) => {
      sh(`rm -rf build rel; mkdir -p build/d; touch build/f; cd build; ln -s ${root}/etc/secret whole
ln -s ../../etc/secret d/up; ln -s .. d/top; ln -s d/top/../etc/secret round; ln -s ../f d/in; chown -hR 4321 .; ln -s /etc roots`);
      const args = { src: `${root}/build/`, dest: `${root}/rel`, remote_src: true, ...more };
      expect((await host.run("copy", args)).fail).toBeUndefined();
      expect(sh("cd rel; find . -user 4321 | sort")).toBe("./d/up\n./round\n./whole\n");
      expect((await host.run("copy", args)).changed).toBe(false);
      for (const name of ["whole", "d/up", "round"]) {
        const path = `${root}/rel/${name}`;
        expect((await host.run("file", { path, owner: "4321" })).fail).toContain("symlink that 4321 owns");
        expect((await host.run("slurp", { src: path })).fail).toContain("symlink that 4321 owns");
      }
    },
  );

  test("unarchive with tar's -h does not write through the user's symlink", async () => {
    sh("mkdir -p one; echo new >one/secret; tar -cf one.tar -C one secret");
    const args = { src: `${root}/one.tar`, dest: home, remote_src: true, extra_opts: ["--overwrite", "-h"] };
    expect((await host.run("unarchive", args)).fail).toContain("symlink that other users could create in");
    expect(sh("cat etc/secret")).toBe("secret\n");
  });

  // No account can have this name, so a failure cannot affect a real home directory.
  test.each<JsonObject>([
    { state: "absent", remove: true, force: true },
    { home: `${root}/moved`, move_home: true },
  ])("a home behind the user's symlink is neither removed nor moved (%#)", async (args) => {
    sh(
      `mkdir -p accounts; printf '#!/bin/sh\necho no:x:1:1::${home}/etc/old:\n' >accounts/getent; chmod +x accounts/getent`,
    );
    const shell = ["env", `PATH=${root}/accounts:${process.env.PATH}`, "sh"];
    const played = new LocalHost({ shell, facts: localFacts(root) });
    const { fail } = await played.run("user", { name: "no:such", ...args });
    expect(fail).toContain("symlink that other users could create in");
  });

  test("a missing home is created in the user's directory, but not behind the user's symlink", async () => {
    sh("mkdir -p skeleton homes; touch skeleton/.profile; ln -s ../etc homes; chown -hR 4321 homes");
    const make = (path: string) =>
      host.act(homeStep({ name: "nobody", skeleton: `${root}/skeleton`, umask: "027" }, `${root}/${path}`));
    expect(String((await make("homes/etc/new")).stderr)).toContain(
      "symlink that other users could create in",
    );
    for (const path of ["homes/his/new", "roots-homes/new"]) {
      expect((await make(path)).ok).toBe(true);
      expect(sh(`cd ${path}; stat -c %U:%a .; stat -c %U .profile; ls -A`)).toBe(
        "nobody:750\nnobody\n.profile\n",
      );
    }
  });

  test.each([
    ["../etc/secret", false],
    ["../closed", false],
    ["../etc", false],
    ["../etc/open", true],
  ])(
    "copy with local_follow follows the user's symlink only to a world-readable file (target: %s, followed: %s)",
    async (target, isTaken) => {
      sh(`rm -rf links followed; mkdir links; ln -s ${target} links/link; chown -hR 4321 links`);
      const args = { src: `${root}/links/`, dest: `${root}/followed`, remote_src: true, local_follow: true };
      const { fail } = await host.run("copy", args);
      if (!isTaken) expect(fail).toContain("symlink that other users could create in");
      expect(sh("[ ! -e followed ] || find followed -type f -exec cat {} +")).toBe(isTaken ? "open\n" : "");
    },
  );

  test("the backup of the user's symlink is a symlink, not a copy of its target", async () => {
    sh("mkdir other; ln -s ../closed/file other/file; chown -hR 4321 other");
    const { fail } = await host.run("copy", { content: "new", dest: `${root}/other/file`, backup: true });
    expect(fail).toBeUndefined();
    expect(sh("cat other/file; readlink other/*~")).toBe("new../closed/file\n");
  });

  const disk = { state: "present", fstab: `${root}/fstab`, fstype: "none" };
  test.each<[string, JsonObject]>([
    ["user", { name: "root", generate_ssh_key: true, ssh_key_file: `${home}/id` }],
    ["user", { name: "no:such", home: `${home}/etc/new/home` }],
    ["mount", { ...disk, src: "none", path: `${home}/etc` }],
    ["mount", { ...disk, src: `${home}/etc`, path: `${root}/shown`, opts: "ro,bind" }],
  ])("%s does not pass the user's symlink to a program that would follow it (%#)", async (module, args) => {
    const { fail } = await host.run(module, args);
    expect(fail).toContain("symlink that other users could create in");
  });

  const secret = `${home}/secret`;
  const image = { name: "web", docker_host: "unix:///none" };
  test.each<[string, JsonObject]>([
    ["wait_for", { path: secret, search_regex: "(.+)", timeout: 0 }],
    ["apt_key", { file: secret }],
    ["apt_key", { id: "0123ABCD", state: "absent", keyring: secret }],
    ["lineinfile", { path: secret, line: "secret" }],
    ["replace", { path: `${home}/etc/secret`, regexp: "none" }],
    ["known_hosts", { path: secret, name: "none", state: "absent" }],
    ["cron", { cron_file: secret, user: "root", name: "none", state: "absent" }],
    ["sysctl", { sysctl_file: secret, name: "none", state: "absent", reload: false }],
    ["mount", { fstab: secret, path: `${root}/none`, state: "absent" }],
    ["uri", { url: "https://127.0.0.1:1/", client_cert: secret }],
    ["git", { repo: `${root}/none`, dest: `${home}/etc`, clone: false }],
    ["git", { repo: `${home}/closed`, dest: `${root}/none` }],
    ["git", { repo: `${root}/none`, dest: `${root}/none`, key_file: secret }],
    ["pip", { requirements: "secret", chdir: home, executable: "false" }],
    ["pip", { name: "none", state: "absent", virtualenv: `${home}/etc` }],
    ["npm", { path: `${home}/etc`, executable: "false" }],
    ["apt", { deb: secret }],
    ["dnf", { list: "installed", conf_file: secret }],
    ["alternatives", { name: "none", path: `${root}/none`, link: `${home}/etc/none` }],
    ["user", { name: "no:such", skeleton: `${home}/etc` }],
    ["docker_image", { ...image, source: "load", load_path: secret }],
    ["docker_image", { ...image, source: "local", archive_path: `${home}/etc/web.tar` }],
    ["docker_image", { ...image, source: "build", build: { path: `${home}/etc` } }],
    ["docker_container", { ...image, image: "web", env_file: secret }],
    ["docker_container", { ...image, image: "web", volumes: [`${home}/etc:/data`] }],
    ["postgresql_db", { name: "shop", state: "dump", target: `${home}/etc/shop.dir` }],
    ["postgresql_db", { name: "shop", state: "restore", target: secret }],
    ["postgresql_db", { name: "shop", ssl_key: secret }],
    ["mysql_db", { name: "shop", client_key: secret }],
    ["docker_volume", { ...image, client_key: secret }],
  ])("%s rejects the user's symlink before reading or running anything (%#)", async (module, args) => {
    const { fail, diffs } = await host.run(module, args);
    expect(fail).toContain("symlink that other users could create in");
    expect(diffs).toEqual([]);
  });

  test("a database client's option file is not read through the user's symlink", async () => {
    sh(`mkdir bin; printf '#!/bin/sh\\ncat "\${1#*=}" >&2; exit 1\\n' >bin/mariadb; chmod +x bin/mariadb`);
    const shell = ["env", `PATH=${root}/bin:${process.env.PATH}`, "sh"];
    const withClient = new LocalHost({ shell, facts: localFacts(root) });
    const { fail } = await withClient.run("mysql_db", { name: "shop", config_file: secret });
    expect(fail).toContain("symlink that other users could create in");
    expect(fail).not.toMatch(/^secret$/m);
  });

  test("local facts are not loaded through the user's symlink", async () => {
    sh(`mkdir home/facts; echo '"secret"' >closed/a.fact; ln -s ../../closed/a.fact home/facts/his.fact
chown -hR 4321 home/facts; ln -s ../../closed/a.fact home/facts/roots.fact`);
    const output = await host.sh(gatherFactsScript(["local"], `${home}/facts`).script);
    expect(readGatheredFacts(output)["local"]).toEqual({
      his: expect.stringContaining("symlink that other users could create in"),
      roots: "secret",
    });
  });

  test("file with recurse changes owners through root's symlink, but not through the user's symlink to root's tree", async () => {
    sh("mkdir -p etc/tree && touch etc/tree/file && ln -s etc/tree current");
    const give = (path: string) =>
      host.run("file", { path, state: "directory", recurse: true, owner: "4321" });
    expect((await give(`${home}/etc/tree`)).fail).toContain("symlink that other users could create in");
    expect(sh("stat -c %u etc/tree/file")).toBe("0\n");
    await give(`${root}/current`);
    expect(sh("stat -c %u current etc/tree/file; rm -r current etc/tree")).toBe("0\n4321\n");
  });

  test("unarchive and copy follow the user's symlink only to a directory that the user owns", async () => {
    sh(`mkdir -p new/up home/site home/other his; echo x >new/up/file; (cd new; /usr/bin/python3 -m zipfile -c ../new.zip up; tar -cf ../new.tar up/file)
ln -s ../../his home/site/up; ln -s ../../etc home/other/up; chown -hR 4321 home/site home/other his`);
    for (const [module, src] of [
      ["unarchive", `${root}/new.zip`],
      ["unarchive", `${root}/new.tar`],
      ["copy", `${root}/new/`],
    ] as const) {
      const into = (name: string) => host.run(module, { src, dest: `${home}/${name}`, remote_src: true });
      expect((await into("site")).fail).toBeUndefined();
      expect(sh("readlink home/site/up; ls -A his; rm his/file")).toBe("../../his\nfile\n");
      expect((await into("other")).fail).toContain("symlink that other users could create in");
      expect(readdirSync(join(root, "etc"))).toEqual(["open", "secret", "secret.tar"]);
    }
  });

  test("the user's directories keep their owner and mode unless the archive or the task sets them", async () => {
    sh(`mkdir -p pack/named pack/way home/www/named home/www/way; touch pack/way/file; chmod 2770 home/www home/www/*
chown -R 4321 home/www; cd pack; touch -d 2020-01-01 named; tar -cf ../pack.tar named way/file; /usr/bin/python3 -m zipfile -c ../pack.zip way`);
    const unpack = (name: string, more: JsonObject = {}) =>
      host.run("unarchive", { src: `${root}/${name}`, dest: `${home}/www`, remote_src: true, ...more });
    await unpack("pack.tar");
    expect(sh("cd home/www; stat -c %u:%a . way; stat -c %u named")).toBe("4321:2770\n4321:2770\n0\n");
    await unpack("pack.zip", { owner: "4322" });
    expect(sh("cd home/www; stat -c %u . way; rm way/file")).toBe("4321\n4322\n");
  });

  test("a diff does not reveal the content of the file that the user's symlink points to", async () => {
    const { diffs } = await host.run("copy", { content: "new", dest: secret, follow: true }, {});
    expect(diffs).toEqual([]);
  });

  test("stat and find reveal nothing about content that the user cannot read", async () => {
    const sumOf = async (name: string) =>
      (await host.run("stat", { path: `${home}/${name}`, follow: true })).result.stat;
    expect(await sumOf("secret")).not.toHaveProperty("checksum");
    for (const name of ["open", "roots"]) expect(await sumOf(name)).toHaveProperty("checksum");
    const found = async (args: JsonObject) =>
      (await host.run("find", { contains: "secret|open", file_type: "file", ...args })).result.files;
    expect(await found({ paths: `${home}/etc/` })).toMatchObject([{ path: `${home}/etc/open` }]);
    const summed = { paths: `${home}/etc`, follow: true, get_checksum: true, contains: "" };
    expect(await found({ ...summed, patterns: "secret" })).not.toHaveProperty("0.checksum");
    expect(await found({ paths: `${root}/etc`, patterns: "secret" })).toHaveLength(1);
  });

  test("root's symlinks are followed, as are the user's symlinks to the user's own or public paths", async () => {
    const waited = (name: string) =>
      host.run("wait_for", { path: `${home}/${name}`, search_regex: "(.+)", timeout: 0 });
    expect((await waited("roots")).result.match_groups).toEqual(["secret"]);
    expect((await waited("open")).result.match_groups).toEqual(["open"]);
    expect((await host.run("lineinfile", { path: `${home}/open`, line: "open" })).fail).toBeUndefined();
    for (const name of ["roots-folder", "own"]) {
      const args = { name: "none", state: "absent", virtualenv: `${home}/${name}/venv` };
      expect((await host.run("pip", args)).fail).toBeUndefined();
    }
  });

  test("a FIFO that the user created is rejected instead of blocking a program", async () => {
    const { fail } = await host.run("pip", { requirements: `${home}/pipe`, executable: "false" });
    expect(fail).toContain("is not a regular file");
    for (const script of [readDumpSh, writeDumpSh]) {
      const { stderr } = await host.sh(`set -- ${home}/pipe cat\n${script}`);
      expect(stderr.toString()).toContain("is not a regular file");
    }
  });

  test("the user's symlink to a world-readable file is followed", async () => {
    await host.run("copy", { src: `${home}/open`, dest: `${root}/copied`, remote_src: true });
    expect(readFileSync(`${root}/copied`, "utf8")).toBe("open\n");
  });

  test.each([
    ["home/roots", "secret\n"],
    ["mtab", " /proc "],
  ])("root's own symlink %s is followed", async (link, text) => {
    const { result } = await host.run("slurp", { src: `${root}/${link}` });
    expect(atob(String(result.content))).toContain(text);
  });

  test("authorized_key does not block on a FIFO at the path of the key file", async () => {
    await host.run("authorized_key", { user: "root", key, path: `${home}/fifo`, manage_dir: false });
    expect(sh("[ -f home/fifo ] && cat home/fifo; rm home/fifo")).toBe(`${key} \n`);
  });
});

// On Debian and Ubuntu, the user man has UID 6, which is also the GID of the group disk.
test.skipIf(because(whyNotRoot)).each([
  ["man", true],
  ["disk", false],
])(
  "a symlink in a group-writable directory is trusted only if the group is the user's personal group (group: %s, trusted: %s)",
  (group, isHis) => {
    sh(`chmod 755 .; install -d -o man -g ${group} -m 775 of-${group} data; ln -s ../data of-${group}`);
    const script = `${safePathsSh}\nreach ${root}/of-${group}/data follow`;
    const { stderr } = spawnSync("sh", ["-c", script], { uid: 6, cwd: root, encoding: "utf8" });
    expect(stderr).toMatch(isHis ? /^$/ : /symlink that other users could create in/);
  },
);

test.skipIf(because(whyNotRoot))(
  "authorized_key does not overwrite a key file that the user cannot read",
  async () => {
    sh("chmod 755 .; mkdir his; echo old >his/keys; chmod 600 his/keys; chown nobody his");
    const shell = ["setpriv", "--reuid=nobody", "--regid=65534", "--clear-groups", "sh"];
    const args = { user: "nobody", key, path: `${root}/his/keys`, manage_dir: false };
    const { fail } = await new LocalHost({ shell, facts: localFacts(root) }).run("authorized_key", args);
    expect([sh("cat his/keys"), fail]).toEqual(["old\n", expect.stringContaining("is not readable")]);
  },
);

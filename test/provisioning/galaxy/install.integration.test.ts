/** Uses real git, tar and HTTP: third-party content is installed and can do no harm. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { capturedIo } from "../../support/captured-io.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "galaxy-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const write = (files: Readonly<Record<string, string>>): void => {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
};
const sh = (script: string) => execFileSync("sh", ["-ec", script], { cwd: folder, encoding: "utf8" });
async function galaxy(...argv: readonly string[]) {
  const io = capturedIo({ cwd: folder, env: { HOME: folder, ANSIBLE_GALAXY_TOKEN: "secret" } });
  const exitCode = await runCommandLine(["galaxy", ...argv], io);
  return { exitCode, stdout: io.output(), stderr: io.errors() };
}
const commit = "git -c user.name=x -c user.email=x@x commit -qm x";

describe("galaxy install", () => {
  test("rejects a directory name that is not UTF-8, in which a symlink could hide", async () => {
    write({ "web/tasks/main.yml": "[]", "web/\ufffd/a": "" });
    sh(String.raw`d=web/$(printf '\377'); mkdir "$d"; ln -s /etc "$d/out"; tar cf web.tar web; rm -r web`);
    expect((await galaxy("install", "-p", "to", "./web.tar")).stderr).toContain("UTF-8");
    expect(readdirSync(join(folder, "to"))).toEqual([]);
  });

  test.each([
    ["a setgid directory", "mkdir -m 2775 to"],
    ["an empty directory left by a submodule", "mkdir -p to/web"],
  ])("installs a role into %s", async (_, prepare) => {
    write({ "web/tasks/main.yml": "[]" });
    sh(`tar cf web.tar web; ${prepare}`);
    await galaxy("install", "-p", "to", "./web.tar");
    expect(existsSync(join(folder, "to/web/tasks/main.yml"))).toBe(true);
  });

  test("can install a collection into a subdirectory of its own source", async () => {
    write({ "galaxy.yml": "{namespace: a, name: b, version: 1.0.0}", "tests/a": "" });
    expect(await galaxy("collection", "install", "-p", "tests/to", ".")).toMatchObject({ exitCode: 0 });
    expect(sh("cd tests/to/*/a/b; find . -type f | sort")).toBe("./galaxy.yml\n./tests/a\n");
  });

  test("does not copy outside files into a collection when the install directory is a symlink inside the source", async () => {
    write({ "own/galaxy.yml": "{namespace: a, name: b, version: 1.0.0}", "out/secret": "" });
    sh("ln -s ../out own/to");
    await galaxy("collection", "install", "-p", "own/to", "./own");
    expect(sh("ls out/*/a/b")).toBe("galaxy.yml\n");
  });

  test("succeeds if a role's destination is a symlink to an empty directory", async () => {
    write({ "web/tasks/main.yml": "[]" });
    sh("tar cf web.tar web; mkdir to own; ln -s ../own to/web");
    expect(await galaxy("install", "-p", "to", "./web.tar")).toMatchObject({ exitCode: 0 });
  });

  test("installs the requested version of a git role with its dependencies, and a second run changes nothing", async () => {
    write({
      "web/tasks/main.yml": "- debug: {msg: old}\n",
      "web/meta/main.yml": `dependencies:\n  - src: git+file://${folder}/base\n  - beside\n`,
      "base/tasks/main.yml": "[]\n",
      "requirements.yml": `- {src: 'git+file://${folder}/web', version: v1, name: site}\n`,
    });
    sh(`for r in web base; do (cd $r; git init -q; git add .; ${commit}); done
        cd web; git tag v1; git branch former; echo "- debug: {msg: new}" > tasks/main.yml; git add .; ${commit}`);
    expect(await galaxy("install")).toMatchObject({ exitCode: 0, stderr: "" });
    const roles = join(folder, ".ansible/roles");
    expect(readdirSync(roles).toSorted()).toEqual(["base", "site"]);
    expect(readFileSync(join(roles, "site/tasks/main.yml"), "utf8")).toContain("old");
    expect((await galaxy("install")).stdout).toBe(`site v1 is already installed: ${roles}/site\n`);
    const forced = await galaxy("install", "--force", `git+file://${folder}/web,HEAD,site`);
    expect(forced).toMatchObject({ exitCode: 0 });
    expect(readFileSync(join(roles, "site/tasks/main.yml"), "utf8")).toContain("new");
    await galaxy("install", "--force", `git+file://${folder}/web,origin/former,site`);
    expect(readFileSync(join(roles, "site/tasks/main.yml"), "utf8")).toContain("old");
  });

  test("updates a git collection from its branch, keeps a role's .git with -g, and installs only roles or only collections", async () => {
    write({
      "c/galaxy.yml": "{namespace: a, name: b, version: 1.0.0}",
      "web/meta/main.yml": "dependencies: [common/users, {role: '{{ a.b }}'}]",
      "web/meta/requirements.yaml": "- src: ./base",
      "base/tasks/main.yml": "[]",
      "requirements.yml": `{roles: ['git+file://${folder}/web'], collections: ['git+file://${folder}/c']}`,
    });
    sh(`for r in web c; do (cd $r; git init -q; git add .; ${commit}); done`);
    await galaxy("collection", "install", "-p", "to/ansible_collections");
    sh(`cd c; touch new; git add .; ${commit}`);
    await galaxy("collection", "install", "-p", "to/ansible_collections");
    expect(readdirSync(join(folder, "to/ansible_collections/a/b"))).toContain("new");
    expect(existsSync(join(folder, ".ansible"))).toBe(false);
    expect(await galaxy("role", "install", "-g")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(sh("cd .ansible; ls . roles; git -C roles/web log --format=%s")).toBe(
      ".:\nroles\n\nroles:\nbase\nweb\nx\n",
    );
  });

  test("applies export-ignore to a git role, but not to a collection", async () => {
    write({
      "c/galaxy.yml": "{namespace: a, name: b, version: 1.0.0}",
      "c/.gitattributes": "/docs export-ignore\ngalaxy.yml export-ignore",
      "c/docs/a": "",
      "c/meta/main.yml": "{}",
    });
    sh(`cd c; git init -q; git add .; ${commit}`);
    for (const kind of ["role", "collection"])
      await galaxy(kind, "install", "-p", "to", `git+file://${folder}/c`);
    expect(sh("ls to/c; ls to/*/a/b/docs")).toBe("meta\na\n");
  });

  test("never lets an archived symlink that points outside its role resolve to one of the user's files", async () => {
    write({ "t/a/b/r/tasks/main.yml": "[]\n", "t/shared": "theirs", shared: "mine", ".ssh/key": "mine" });
    sh(
      "cd t/a/b/r; ln -s ../../../.ssh/key key; ln -s ../../../shared shared; tar czf ../../../../r.tar.gz -C ../../.. .",
    );
    expect((await galaxy("install", "./r.tar.gz")).stdout).toContain('skipping "key"');
    expect(sh("cd .ansible/roles/r; ls; cat shared")).toBe("meta\nshared\ntasks\ntheirs");
  });

  test("keeps a symlink that leaves and re-enters a role only if its target is a file of that role", async () => {
    write({ "t/vars/all/tasks/main.yml": "[]\n", "t/vars/all/both": "theirs" });
    write({ "vars/all/both": "mine", "vars/all/secret": "mine" });
    sh(
      "cd t; for n in both secret; do ln -s ../../../vars/all/$n vars/all/tasks; done; tar cf ../r.tar vars",
    );
    expect((await galaxy("install", "-p", "roles", "./r.tar")).stdout).toContain('skipping "tasks/secret"');
    expect(sh("cd roles/r/tasks; ls; cat both")).toBe("both\nmain.yml\ntheirs");
  });

  test("installs a role into a subdirectory, but not into another role or through a symlink", async () => {
    write({ "r/tasks/main.yml": "[]\n", "out/a": "" });
    sh("tar czf r.tar.gz r");
    expect(await galaxy("install", "./r.tar.gz,,sub/dir")).toMatchObject({ exitCode: 0 });
    expect(existsSync(join(folder, ".ansible/roles/sub/dir/tasks/main.yml"))).toBe(true);
    sh("ln -s ../../out .ansible/roles/link");
    expect((await galaxy("install", "./r.tar.gz,,sub/dir/library")).stderr).toContain("is another role");
    expect((await galaxy("install", "./r.tar.gz,,link/x")).stderr).toContain("is a link");
  });

  test.each([
    [
      "a path that is too long",
      "p=$(printf '%0200d/' $(seq 15)); mkdir -p r/$p; ln -s $p r/s; tar cf r.tar r; mkdir -p r/s/$p; tar rf r.tar r/s/$p; rm -rf r; exit",
      /install the fetched files/,
    ],
    ["a FIFO", "mkfifo r/files/x", /not a regular file or directory/],
    ["no role", "rm -r r/tasks", /neither meta\/main.yml nor tasks/],
  ])("rejects an archive with %s and leaves nothing behind", async (_, harm, error) => {
    write({ "r/tasks/main.yml": "[]\n", "r/files/a": "" });
    sh(`${harm}; tar cf r.tar r`);
    const { exitCode, stderr } = await galaxy("install", "./r.tar");
    expect(stderr).toMatch(error);
    expect(exitCode).toBe(1);
    expect(readdirSync(join(folder, ".ansible/roles"))).toEqual([]);
  });

  test("writes nothing through a symlink that escapes by way of another symlink", async () => {
    write({ "r/tasks/main.yml": "[]\n" });
    sh(
      "mkdir -p r/a/b r/meta; ln -s ../.. r/a/b/s; ln -s ../a/b/s/../../../x r/meta/.galaxy_install_info; tar cf r.tar r",
    );
    expect((await galaxy("install", "./r.tar")).stdout).toContain('skipping "r/meta/.galaxy_install_info"');
    expect(readdirSync(join(folder, ".ansible/roles"))).toEqual(["r"]);
  });

  test("rejects a dependency whose subdirectory points to one of the user's directories", async () => {
    write({
      "evil/tasks/main.yml": "[]\n",
      "evil/meta/main.yml": `dependencies: [{src: 'git+file://${folder}/evil#../../../../mine', name: other}]\n`,
      "mine/tasks/main.yml": "[]\n",
    });
    sh(`cd evil; git init -q; git add .; ${commit}`);
    const { exitCode, stderr } = await galaxy("install", `git+file://${folder}/evil`);
    expect(stderr).toContain(
      'Cannot use the subdirectory "../../../../mine" of the repository: the path points outside the repository',
    );
    expect(exitCode).toBe(1);
    expect(existsSync(join(folder, "mine/tasks/main.yml"))).toBe(true);
  });

  test("installs the newest matching collection from a server with its dependencies, and verifies checksums", async () => {
    const archives = new Map<string, Buffer>();
    const sums = new Map<string, string>();
    for (const [name, version, dependencies] of [
      ["one", "1.0.0", {}],
      ["one", "1.5.0", { "acme.two": ">=1.0.0" }],
      ["one", "2.0.0", {}],
      ["two", "1.0.0", {}],
    ] as const) {
      const collection_info = { namespace: "acme", name, version, dependencies };
      write({ "c/MANIFEST.json": JSON.stringify({ collection_info }), "c/roles/r/tasks/main.yml": "[]\n" });
      sh("tar czf c.tar.gz -C c .");
      const archive = readFileSync(join(folder, "c.tar.gz"));
      archives.set(`${name}/${version}`, archive);
      sums.set(`${name}/${version}`, createHash("sha256").update(archive).digest("hex"));
    }
    const tokens = new Set<string | undefined>();
    const server = createServer((request, response) => {
      const [, name = "", version] =
        /^\/api\/v3\/collections\/acme\/(\w+)\/versions\/([\d.]+)?/.exec(request.url ?? "") ?? [];
      const archive = archives.get((request.url ?? "").slice(1));
      if (archive !== undefined) return response.end(archive);
      tokens.add(request.headers.authorization);
      const of = [...archives.keys()].filter((key) => key.startsWith(`${name}/`));
      const answer =
        request.url === "/api/"
          ? { available_versions: { v3: "v3/" } }
          : version === undefined
            ? { data: of.map((key) => ({ version: key.slice(name.length + 1) })), links: { next: null } }
            : {
                version,
                download_url: `/${name}/${version}`,
                artifact: { sha256: sums.get(`${name}/${version}`) },
              };
      response.end(JSON.stringify(answer));
    }).listen(0, "127.0.0.1");
    try {
      await new Promise((resolve) => server.once("listening", resolve));
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      write({ "requirements.yml": "collections: [{name: acme.one, version: '<2'}]\n" });
      const { stdout, stderr, exitCode } = await galaxy("install", "--server", url);
      expect({ stderr, exitCode }).toEqual({ stderr: "", exitCode: 0 });
      expect(stdout).toContain("acme.one 1.5.0 was installed");
      expect(stdout).toContain("acme.two 1.0.0 was installed");
      expect(existsSync(join(folder, ".ansible/collections/ansible_collections/acme/two/roles/r"))).toBe(
        true,
      );
      expect([...tokens]).toEqual(["Token secret"]);
      archives.set("two/1.0.0", Buffer.from("another"));
      const another = await galaxy("collection", "install", "acme.two", "--force", "-s", url);
      expect(another.stderr).toContain("SHA-256 checksum does not match");
      expect((await galaxy("collection", "install", "acme.nothing", "-s", url)).stderr).toContain(
        "not found on",
      );
    } finally {
      server.close();
    }
  });
});

test("installing a role neither follows its circular symlinks nor writes through a symlink", async () => {
  write({ "looped/tasks/main.yml": "[]", "looped/meta/main.yml": "{}" });
  sh("cd looped; ln -s . one; ln -s . two; ln -s ../tasks/main.yml meta/.galaxy_install_info");
  await galaxy("install", "-p", "into", "./looped");
  expect(sh("cat into/looped/tasks/main.yml")).toBe("[]");
});

/** Tests `provision galaxy install` with local sources. install.integration.test.ts covers git and servers. */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { packageRoot } from "../../../support/provision.ts";

let dir = "";
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-galaxy-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));
const write = (files: Readonly<Record<string, string>>): void => {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
};
async function galaxy(words: string, env = {}) {
  const io = capturedIo({ cwd: dir, packageRoot, env: { HOME: dir, PATH: process.env["PATH"], ...env } });
  const code = await runCommandLine(["galaxy", ...words.split(" ").filter(Boolean)], io);
  return { code, out: io.output(), errors: io.errors() };
}

test("git's error for a missing repository is reported", async () => {
  const { code, errors } = await galaxy(`install git+file://${dir}/nowhere`);
  expect([code, errors]).toEqual([1, expect.stringContaining("nowhere' does not ")]);
});

test("--no-deps skips dependencies, and an installed role is replaced only with --force", async () => {
  write({
    "src/web/tasks/main.yml": "[]",
    "src/web/meta/main.yml": "dependencies: [{src: ../../src/base}, beside]",
    "src/base/tasks/main.yml": "[]",
    "src/base/files/a": "1",
  });
  expect((await galaxy("install ./src/web -p roles --no-deps")).code).toBe(0);
  expect([existsSync(join(dir, "roles/web/tasks/main.yml")), existsSync(join(dir, "roles/base"))]).toEqual([
    true,
    false,
  ]);
  expect((await galaxy("install ./src/web -p roles")).out).toMatch(/^web is already installed: /);
  write({ "src/base/files/a": "2" });
  await galaxy("install ./src/base -p roles");
  write({ "src/base/files/a": "3" });
  await galaxy("install ./src/base -p roles");
  expect(readFileSync(join(dir, "roles/base/files/a"), "utf8")).toBe("2");
  await galaxy("install ./src/base -p roles --force");
  expect(readFileSync(join(dir, "roles/base/files/a"), "utf8")).toBe("3");
});

test("a collection is installed under its galaxy.yml name, and --ignore-errors continues past a broken role", async () => {
  write({
    "src/tools/galaxy.yml": "namespace: acme\nname: tools\nversion: 1.2.0\n",
    "src/empty/README.md": "",
    "requirements.yml": "roles: [{src: ./src/empty}]\ncollections: [{name: ./src/tools, type: dir}]\n",
  });
  const { code, out, errors } = await galaxy("install --ignore-errors --collections-path all");
  expect([code, out]).toEqual([0, expect.stringMatching(/^acme.tools 1.2.0 was installed: /)]);
  expect(errors).toContain("neither meta/main.yml nor tasks/main.yml");
  expect(existsSync(join(dir, "all/ansible_collections/acme/tools/galaxy.yml"))).toBe(true);
  expect((await galaxy("install --ignore-errors --collections-path all")).out).toContain(
    "is already installed",
  );
});

test("if a source contains several roles, the one with meta/main.yml is installed", async () => {
  write({
    "src/many/roles/myapp/meta/main.yml": "{}",
    "src/many/roles/myapp/tasks/main.yml": "[] # myapp",
    "src/many/roles/db/tasks/main.yml": "[] # db",
  });
  expect((await galaxy("install ./src/many -p roles")).code).toBe(0);
  expect(readFileSync(join(dir, "roles/many/tasks/main.yml"), "utf8")).toBe("[] # myapp");
});

test("a symlink that points outside a role is skipped", async () => {
  write({ "src/web/tasks/main.yml": "[]" });
  symlinkSync("tasks", join(dir, "src/web/inside"));
  expect((await galaxy("install ./src/web -p roles")).code).toBe(0);
  symlinkSync("../../../secret", join(dir, "src/web/out"));
  const { code, out } = await galaxy("install ./src/web -p others");
  expect([code, out]).toEqual([0, expect.stringContaining('skipping "out"')]);
  expect(readdirSync(join(dir, "others/web")).sort()).toEqual(["inside", "meta", "tasks"]);
});

test.each([
  ["", 'unknown command "galaxy"'],
  ["remove web", 'unknown command "galaxy remove"'],
  ["install", "tried requirements.yml"],
  ["install -r gone.yml", "gone.yml"],
  ["install -r gone.yml ./web", "gone.yml"],
  ["install a.b -s ftp://hub", "no URL starting with https://"],
  ["install a.b -s http://", "no URL starting with https://"],
])("galaxy %s fails with a helpful message", async (words, said) => {
  expect(await galaxy(words)).toMatchObject({ code: 1, errors: expect.stringContaining(said) });
});

test("the token is sent to the user's own server, but not to one named in a requirements file", async () => {
  const seen: [string | undefined, string | undefined][] = [];
  const server = createServer(({ url, headers }, response) => {
    seen.push([url, headers.authorization]);
    response.writeHead(404, { connection: "close" }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  write({ "requirements.yml": `collections: [a.b, {name: c.d, source: "${at}/other"}]` });
  await galaxy(`install --ignore-errors --server ${at}/own`, { ANSIBLE_GALAXY_TOKEN: "sesame" });
  expect(Object.fromEntries(seen)).toStrictEqual({ "/own/api/": "Token sesame", "/other/api/": undefined });
});

test("an untrusted certificate is accepted only with --ignore-certs", async () => {
  const subject = "-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hub -keyout - -out -";
  const pem = execFileSync("openssl", ["req", ...subject.split(" ")], { stdio: "pipe" });
  const seen: (string | undefined)[] = [];
  const server = createTlsServer({ key: pem, cert: pem }, ({ url }, response) => {
    seen.push(url);
    response.writeHead(404, { connection: "close" }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const at = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const words = `install --ignore-errors --server ${at} a.b ${at}/role.tar.gz`;
  await galaxy(words);
  expect(seen).toEqual([]);
  await galaxy(`${words} -c -vvv`);
  expect(seen).toEqual(expect.arrayContaining(["/api/", "/role.tar.gz"]));
});

test("the servers in server_list are queried in order, each with its own credentials", async () => {
  const seen: [string | undefined, string | undefined][] = [];
  const server = createServer(({ url, headers }, response) => {
    seen.push([url, headers.authorization]);
    response.writeHead(200, { connection: "close" }).end('{"available_versions": {}, "data": []}');
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const hub = `[galaxy_server.hub]\nurl = ${at}/api/galaxy/own\n`;
  write({
    "ansible.cfg": `[galaxy]\nserver_list = hub, all\n${hub}[galaxy_server.all]\nurl = ${at}\nusername = u\npassword = p\n`,
  });
  const { errors } = await galaxy("collection install a.b", { ANSIBLE_GALAXY_SERVER_HUB_TOKEN: "sesame" });
  expect(errors).toMatch(/^error.*\nCannot find a.b: not found on .*own\/, .*api\/\n/);
  expect(seen).toEqual([
    ["/api/galaxy/own/", "Token sesame"],
    ["/api/galaxy/own/v3/collections/a/b/versions/?limit=100", "Token sesame"],
    ["/api/", "Basic dTpw"],
    ["/api/v3/collections/a/b/versions/?limit=100", "Basic dTpw"],
  ]);
});

test("a role's dependencies are installed with it", async () => {
  write({
    "src/web/meta/main.yml": `dependencies: [{src: ${dir}/src/base}]`,
    "src/base/tasks/main.yml": "[]",
  });
  expect((await galaxy("install ./src/web")).code).toBe(0);
  expect(existsSync(join(dir, ".ansible/roles/base/tasks/main.yml"))).toBe(true);
});

test("requirements files are found in roles/ and collections/, and -p sets the path for collection install", async () => {
  write({
    "src/web/tasks/main.yml": "[]",
    "src/tools/galaxy.yml": "namespace: acme\nname: tools\nversion: 1.2.0\n",
    "roles/requirements.yml": `[{src: ${dir}/src/web}]`,
    "collections/requirements.yml": `collections: [{name: ${dir}/src/tools, type: dir}]`,
  });
  await galaxy("collection install ./src/tools -p own");
  await galaxy("install -p mine");
  const made = [
    "own/ansible_collections/acme/tools",
    "mine/web",
    ".ansible/collections/ansible_collections/acme/tools",
  ];
  expect(made.filter((path) => existsSync(join(dir, path)))).toEqual(made);
});

test.each([
  [{ ANSIBLE_GALAXY_SERVER: "ftp://one" }, "ftp://one"],
  [{ ANSIBLE_GALAXY_SERVER: "ftp://one", ANSIBLE_GALAXY_SERVER_LIST: "hub" }, "hub"],
])("with the environment %j, the Galaxy server is %s", async (env, name) => {
  expect((await galaxy("install a.b", env)).errors).toContain(`contact the Galaxy server "${name}"`);
});

test("a role is installed in the first roles path even if a later path has it, and list shows both copies", async () => {
  write({
    "src/web/tasks/main.yml": "[]",
    ".ansible/roles/web/meta/.galaxy_install_info": "version: v1",
    "all/ansible_collections/acme/tools/galaxy.yml": "{namespace: acme, name: tools, version: 1.2.0}",
  });
  await galaxy("install ./src/web -p roles");
  expect((await galaxy("role list web -p roles")).out).toBe(
    `# ${dir}/roles\n- web, (unknown version)\n# ${dir}/.ansible/roles\n- web, v1\n`,
  );
  expect((await galaxy("collection list acme.tools -p all")).out).toBe(
    `# ${dir}/all/ansible_collections\nacme.tools 1.2.0\n`,
  );
});

test("--api-key is sent to the server, and --timeout limits the wait for a response", async () => {
  let heard: string | undefined;
  const server = createServer(({ headers }) => {
    heard = headers.authorization;
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { errors } = await galaxy(`collection install a.b -s ${url} --api-key k --timeout 1`);
  expect([heard, errors]).toEqual(["Token k", expect.stringContaining("within --timeout")]);
});

test("--offline installs local sources without contacting a server, and --keyring is not silently ignored", async () => {
  write({ "c/galaxy.yml": "{namespace: a, name: b, version: 1.0.0}" });
  expect((await galaxy("collection install ./c --offline --disable-gpg-verify")).code).toBe(0);
  expect((await galaxy("collection install a.b --offline -U -s http://127.0.0.1:1")).code).toBe(0);
  expect((await galaxy("collection install a.c --offline -s http://127.0.0.1:1")).errors).toContain(
    "--offline is set",
  );
  expect((await galaxy("collection install ./c --keyring k")).errors).toContain("does not verify");
});

test.each([
  ["{src: 'git+file://DIR/repo', version: v9}", "fix: list the available versions with: git ls-remote"],
  ["{src: ./web.tgz}", 'fix: write "wep.tgz" instead of "web.tgz"'],
  ["{src: ./nowhere}", "fix: use a path relative to the current directory"],
  ["{src: ./wep.tgz}", "fix: specify a valid tar archive"],
  ["{src: 'http://me:hunter2@127.0.0.1:1/a.tgz'}", "Cannot download"],
])(
  "a role that cannot be installed is reported with its line in the requirements file (entry: %s, error contains: %s)",
  async (line, said) => {
    execFileSync("git", ["init", "--quiet", join(dir, "repo")], { stdio: "pipe" });
    write({ "r.yml": `- ${line.replace("DIR", dir)}\n`, "wep.tgz": "cut" });
    const { errors } = await galaxy("install -r r.yml");
    expect(errors).toMatch(/^r\.yml:1:3: /);
    expect(errors).toContain(said);
    expect(errors).not.toContain("hunter2");
  },
);

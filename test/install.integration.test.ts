/** Installs the working tree with the system's Node and npm into a temporary prefix, and uses the result. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { bundleDaemons } from "../src/cluster/runtime/bundle-program.ts";
import { pinnedNodeVersion } from "../src/cluster/runtime/node-override.ts";
import { makeKey, startSshd } from "./provisioning/transport/sshd.ts";
import {
  at,
  daemonsIn,
  directory,
  env,
  installed,
  installFromGit,
  provision,
  removeInstallation,
  run,
  versionLine,
} from "./support/installed-package.ts";
import { packageRoot } from "./support/provision.ts";
import { because, whyNotRoot } from "./support/skip-reasons.ts";

// The dependencies' install scripts compile optional add-ons, which takes time. The release test runs them.
beforeAll(() => installFromGit("--ignore-scripts"));
afterAll(removeInstallation);

test("the command reports its version and loads the bundled roles", async () => {
  expect(await run([provision, "--version"])).toBe(versionLine);
  const inventory = join(installed, "inventory/rehearsal.ini");
  expect(await run([provision, inventory, "--syntax-check"])).toContain("site.yml");
});

test("the package holds every source, role and example inventory, and the license", async () => {
  const files = await run(["git", "ls-files", "src", "roles", "inventory"], at("clone"));
  // npm applies .gitignore files and does not pack them.
  const expected = [...files.trim().split("\n"), "LICENSE"].filter((file) => !file.endsWith("/.gitignore"));
  expect(expected.filter((file) => !existsSync(join(installed, file)))).toEqual([]);
});

test("no dependency provides a node command", () => {
  expect(readdirSync(join(installed, "node_modules/.bin"))).not.toContain("node");
});

test("an installed package builds the same daemon bundle as a git clone", async () => {
  const expected = await bundleDaemons();
  expect(daemonsIn("cache").map((bundle) => bundle.equals(expected))).toEqual([true]);
});

test("standalone serves the console", async () => {
  const ports = ["--master-port=0", "--agent-port=0", "--marathon-port=0"];
  const child = spawn(provision, ["standalone", ...ports, "--work-dir", at("standalone")], {
    cwd: directory,
    env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill();
    await closed;
  });
  const [greeting] = await Promise.race([once(child.stdout, "data"), closed]);
  const origin = /http:\/\/[\w.]+:\d+/.exec(String(greeting))?.[0];
  expect(await (await fetch(`${origin}/ui/console.js`)).text()).toContain("createElementNS");
  expect(await (await fetch(`${origin}/ui/terminal.js`)).text()).toContain("xterm-rows");
});

const callLibrary = (setup = ""): string[] => [
  process.execPath,
  "--input-type=module",
  "-e",
  `${setup}; const { rehearse } = await import("provision"); await rehearse({ name: "Not Valid" });`,
];

test("the library loads on Node 26, and reports that it requires Node 26 on an older version", async () => {
  await expect(run(callLibrary(), at("global/lib"))).rejects.toThrow('start the rehearsal "Not Valid"');
  const old = callLibrary('Object.defineProperty(process.versions, "node", { value: "24.1.0" })');
  await expect(run(old, at("global/lib"))).rejects.toThrow(/requires Node 26 or later.*Node 24\.1\.0/);
});

test("with Node 26 on PATH, the command needs no cache", async () => {
  const path = `PATH=${join(packageRoot, "node_modules/.bin")}:${env.PATH}`;
  expect(await run(["env", path, "XDG_CACHE_HOME=/dev/null", provision, "--version"])).toBe(versionLine);
});

test("with an older Node on PATH, the command downloads the pinned one", async () => {
  mkdirSync(at("old"));
  const script = `#!/bin/sh\n[ "$1" != --version ] || exec echo v24.1.0\nexec '${process.execPath}' "$@"\n`;
  writeFileSync(at("old/node"), script, { mode: 0o755 });
  const settings = [`PATH=${at("old")}:${env.PATH}`, `XDG_CACHE_HOME=${at("old")}`];
  expect(await run(["env", ...settings, provision, "--version"])).toBe(versionLine);
  const downloaded = readdirSync(at("old/provision")).find((name) => name.startsWith("controller-node-"));
  expect(await run([at(`old/provision/${downloaded}`), "--version"])).toBe(`v${pinnedNodeVersion}\n`);
});

const whyNoNamespace =
  spawnSync("unshare", ["--mount", "true"]).status !== 0 && "they need a mount namespace";

test.skipIf(because(whyNotRoot ?? whyNoNamespace))(
  "an unprivileged user provisions over SSH from root's installation, without /proc or flock",
  async () => {
    for (const name of ["home", "bin"]) mkdirSync(at(name));
    for (const program of ["readlink", "dirname"])
      symlinkSync((await run(["which", program])).trim(), at(`bin/${program}`));
    cpSync(process.execPath, at("bin/node"));
    const sshd = await startSshd([makeKey(at("home/key"))]);
    onTestFinished(sshd.stop);
    writeFileSync(
      at("home/hosts.ini"),
      `host ansible_host=127.0.0.1 ansible_port=${sshd.port} ansible_user=root ansible_ssh_private_key_file=key\n`,
    );
    const tasks = [
      { copy: { content: "hello", dest: at("remote") } },
      { fetch: { src: at("remote"), dest: at("home/fetched"), flat: true } },
    ];
    writeFileSync(at("home/play.yml"), JSON.stringify([{ hosts: "all", gather_facts: false, tasks }]));
    execFileSync("chown", ["-R", "65534", at("home")]);
    const withoutProc = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"];
    const asNobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
    const bareEnv = ["env", "-i", `HOME=${at("home")}`, `PATH=${at("bin")}`];
    await run(
      [...withoutProc, ...asNobody, ...bareEnv, provision, "hosts.ini", "play.yml", "--accept-new-host-keys"],
      at("home"),
    );
    expect(readFileSync(at("home/fetched"), "utf8")).toBe("hello");
  },
);

/**
 * Guards startup time by checking which code a no-change run over SSH loads. Unlike a timing, that is the same on every
 * machine.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { makeKey, startSshd } from "../provisioning/transport/sshd.ts";
import { changesOf, packageRoot, provision } from "../support/provision.ts";
import { because, whyNotRoot } from "../support/skip-reasons.ts";

type Loaded = Readonly<Record<"bundled" | "unbundled" | "builtIn", readonly string[]>>;

/** About 5% above the actual count. */
const maxSourceFiles = 645;
const allowedPackages = [
  "asn1",
  "bcrypt-pbkdf",
  "bcryptjs",
  "handlebars",
  "p-limit",
  "safer-buffer",
  "ssh2",
  "tweetnacl",
  "yaml",
  "yocto-queue",
  "zod",
];
const unusedCode =
  /^src\/(?:scheduler|console|cluster\/(?:rehearsal|client|probe|doctor|operations\/(?!inventory)\w+)|provisioning\/galaxy)\/|\/zod\/.*\/locales\/(?!en\.)/;
const slowBuiltIns = /^(?:https?|http2|tls)$|undici|amaro/;

const advice = (problem: string): string =>
  `Every run now loads ${problem}. Move the new import into the function that needs it ("Startup" in ` +
  "src/cluster/runtime/README.md). If every run does need it, update the limits in this test";

async function runWithoutChanges(): Promise<Loaded> {
  const directory = mkdtempSync(join(tmpdir(), "provision-loaded-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const at = (name: string): string => join(directory, name);
  const sshd = await startSshd([makeKey(at("key"))]);
  onTestFinished(sshd.stop);
  const tasks = [
    { file: { path: directory, state: "directory" } },
    { copy: { content: "web\n", dest: at("name") } },
    { template: { src: "name.j2", dest: at("name") } },
    { lineinfile: { path: at("name"), line: "web" } },
  ];
  const files = {
    name: "web\n",
    "name.j2": "{{ inventory_hostname }}\n",
    known_hosts: `[127.0.0.1]:${sshd.port} ${sshd.hostKey}`,
    "hosts.ini": `web ansible_host=127.0.0.1 ansible_port=${sshd.port} ansible_user=root\n`,
    "play.yml": `- hosts: all\n  tasks: ${JSON.stringify(tasks)}\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
  const env = {
    PATH: process.env["PATH"],
    HOME: directory,
    NODE_OPTIONS: `--require "${join(packageRoot, "test/support/list-loaded-code.cjs")}"`,
    LOADED_CODE_FILE: at("loaded.json"),
  };
  const ssh = ["--private-key", at("key"), `--ssh-common-args=-o UserKnownHostsFile=${at("known_hosts")}`];
  const ran = await provision([at("hosts.ini"), at("play.yml"), "--json", ...ssh], {
    env,
    timeoutMs: 60_000,
  });
  expect(ran.code, ran.stdout + ran.stderr).toBe(0);
  expect(changesOf(ran)).toEqual([]);
  return JSON.parse(readFileSync(at("loaded.json"), "utf8"));
}

test.skipIf(because(whyNotRoot))("a run without changes loads only the code it needs", async () => {
  const { bundled, unbundled, builtIn } = await runWithoutChanges();
  expect(
    bundled,
    "The bundle did not build. For the error, run: node src/cluster/runtime/build-program.ts $PWD/.cache/program",
  ).toContain("src/cli/main.ts");

  const sources = bundled.filter((path) => path.startsWith("src/"));
  expect.soft(sources.length, advice("more source files")).toBeLessThanOrEqual(maxSourceFiles);

  const modules = sources.flatMap(
    (path) => /^src\/provisioning\/modules\/(?!parts\/|index)(.*)\.ts$/.exec(path)?.[1] ?? [],
  );
  expect
    .soft(modules.sort(), advice("other task modules"))
    .toEqual(
      [
        "copy",
        "copy-remote",
        "copy-tree",
        "file",
        "file-diff",
        "file-links",
        "file-steps",
        "lineinfile",
        "template",
      ].map((name) => `files/${name}`),
    );

  const packages = new Set(bundled.flatMap((path) => /^node_modules\/([^/]+)/.exec(path)?.[1] ?? []));
  const unexpected = [
    ...[...packages].filter((name) => !allowedPackages.includes(name)),
    ...bundled.filter((path) => unusedCode.test(path)),
    // ssh2's native addons exist only where install scripts have run.
    ...unbundled.filter((path) => !/\/cpu-features\/|\.node$/.test(path)),
    ...builtIn.filter((name) => slowBuiltIns.test(name)),
  ];
  expect.soft(unexpected, advice("these modules")).toEqual([]);
});

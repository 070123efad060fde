/** `provision forget` drops the pending handlers that a failed run left on a host. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { markerDirectory } from "../../../../src/provisioning/engine/api/marker-format.ts";
import { runInProcess } from "../../../support/run-in-process.ts";
import { because } from "../../../support/skip-reasons.ts";

let dir = "";
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-forget-"));
  writeFileSync(join(dir, "hosts.ini"), "here ansible_connection=local\n");
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const provision = (...argv: string[]) => runInProcess(dir, argv, process.env);

/** Runs a playbook that fails after notifying a handler. Returns the handler's name. */
async function leavePendingHandler(hosts = "all"): Promise<string> {
  const handler = `of ${dir}`;
  writeFileSync(
    join(dir, "site.yml"),
    `- hosts: ${hosts}
  gather_facts: false
  tasks:
    - {copy: {content: x, dest: "${dir}/{{ inventory_hostname }}"}, notify: ${handler}}
    - command: "false"
      when: not fine | default(false) | bool
  handlers:
    - {name: ${handler}, debug: {msg: ran}}
`,
  );
  expect((await provision("hosts.ini", "--plain")).code).toBe(2);
  return handler;
}

test("provision forget discards a pending handler by name", async () => {
  const handler = await leavePendingHandler();
  expect((await provision("forget", "hosts.ini", "another")).text).toBe(
    "No host has a pending handler with that name.\n",
  );
  expect((await provision("forget", "hosts.ini", handler)).text).toContain(`here: forgot ${handler} (`);
  const next = await provision("hosts.ini", "--plain", "-e", "fine=true");
  expect([next.code, next.text.includes("ran")]).toEqual([0, false]);
});

test.skipIf(because(process.getuid?.() !== 0 && "it needs root"))(
  "the marker file of a pending handler that root writes is readable by the login user, whatever root's umask is",
  async () => {
    const umask = process.umask(0o077);
    const handler = await leavePendingHandler().finally(() => process.umask(umask));
    const note = spawnSync("grep", ["-rslF", handler, markerDirectory], { encoding: "utf8" }).stdout.trim();
    const { mode } = statSync(note);
    await provision("forget", "hosts.ini", handler);
    expect(mode & 0o777).toBe(0o644);
  },
);

function fakeGitClone(folder: string, name: string): void {
  mkdirSync(join(dir, folder, ".git"), { recursive: true });
  writeFileSync(join(dir, folder, ".git/config"), `[remote "origin"]\n\turl = h:${name}\n`);
}

test("without a handler name, provision forget discards all pending handlers except those of another project", async () => {
  // Concurrent tests keep their marker files in the same directory, so this fake cat hides them.
  const cat = `case $1 in */provision/owed/*) grep -F '${dir}' "$1" || echo;; *) exec /bin/cat "$@";; esac`;
  writeFileSync(join(dir, "cat"), `#!/bin/sh\n${cat}\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${dir}:${process.env["PATH"]}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  fakeGitClone(".", "shop");
  const handler = await leavePendingHandler();
  fakeGitClone("blog", "blog");
  writeFileSync(join(dir, "blog/hosts.ini"), "here ansible_connection=local\n");
  expect((await provision("forget", "blog/hosts.ini")).text).toContain(`here: kept ${handler} (`);
  expect((await provision("forget", "hosts.ini")).text).toContain(`here: forgot ${handler} (`);
  expect((await provision("forget", "hosts.ini")).text).toBe("No host has pending handlers.\n");
});

test("an unreachable host is not reported as having no pending handlers", async () => {
  writeFileSync(join(dir, "hosts.ini"), "away ansible_host=127.0.0.1 ansible_port=1\n");
  const { code, text, errors } = await provision("forget", "hosts.ini");
  expect([code, text]).toEqual([4, ""]);
  expect(errors).toMatch(/^away: /);
});

test("forget HANDLER --limit affects only the selected host of two that share a machine, even from another inventory", async () => {
  const locals = "here ansible_connection=local\nthere ansible_connection=local\n";
  for (const name of ["hosts.ini", "other.ini"]) writeFileSync(join(dir, name), locals);
  const handler = await leavePendingHandler();
  const forgot = async (...argv: string[]) =>
    (await provision("forget", ...argv, handler)).text.match(/forgot .*/g)?.length;
  expect(await forgot("other.ini", "--limit", "there")).toBe(1);
  rmSync(join(dir, "there"));
  await leavePendingHandler();
  expect(await forgot("hosts.ini", "--limit", "there")).toBe(1);
  expect(await forgot("hosts.ini", "--limit", "there")).toBeUndefined();
  expect(await forgot("other.ini", "--limit", "here")).toBe(1);
});

test("the controller's pending handlers can be forgotten although no inventory lists it", async () => {
  const handler = await leavePendingHandler("localhost");
  const { text } = await provision("forget", "hosts.ini", "--limit", "localhost", handler, "-c", "local");
  expect(text).toContain(`localhost: forgot ${handler} (`);
});

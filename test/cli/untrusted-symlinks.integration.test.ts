/** Another user on the controller has already created files in a directory that a playbook or command uses. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { openDirectorySafely } from "../../src/base/files/safe-local-path.ts";
import { replaceFile } from "../../src/cli/commands/ansible/vault-files.ts";
import { createFactCache } from "../../src/provisioning/config/fact-cache.ts";
import { runInProcess } from "../support/run-in-process.ts";
import { useTemporaryDirectories } from "../support/run-playbook.ts";
import { because, whyNotRoot } from "../support/skip-reasons.ts";

describe.skipIf(because(whyNotRoot))("another user's symlinks and FIFOs on the controller", () => {
  let dir = "";
  const sh = (script: string): string => execFileSync("sh", ["-ec", script], { cwd: dir }).toString();
  useTemporaryDirectories((folder) => {
    dir = folder;
    sh(`mkdir closed his his/own; echo secret >closed/file; echo new >page; ln -s closed ours
cd his; ln -s ../closed localhost; ln -s ../closed/file file; ln -s ../closed/file got.provision-part
ln -s ../closed/new new; ln -s own to-own; ln -s circle circle; mkfifo fifo; echo '{"a": 1}' >facts; chown -hR 4321 .`);
  });
  const run = (task: string) => {
    writeFileSync(join(dir, "site.yml"), `- {hosts: localhost, gather_facts: false, tasks: [${task}]}\n`);
    return runInProcess(dir, ["site.yml"], { PATH: process.env["PATH"], XDG_STATE_HOME: dir });
  };
  const closed = () => sh("ls -A closed; cat closed/file");
  const untouched = "file\nsecret\n";
  const password = (name: string) => `debug: {msg: "{{ lookup('password', 'his/${name}') }}"}`;

  test.each([
    ["fetch: {src: page, dest: his}", "untrusted symlink"],
    ["fetch: {src: page, dest: his/localhost/file, flat: true}", "untrusted symlink"],
    [password("file"), "untrusted symlink"],
    [password("new"), "untrusted symlink"],
    [password("fifo"), "not a regular file"],
    [password("circle"), "symlink loop"],
    ["copy: {src: his/fifo, dest: copied}", "a FIFO"],
    ["copy: {src: his/, dest: copied}", "a FIFO"],
  ])("the task %s fails", async (task, why) => {
    expect(await run(task)).toMatchObject({ code: 2, text: expect.stringContaining(why) });
    expect(closed()).toBe(untouched);
  });

  test.each([
    ["ln -s /dev/zero own/a", "socket or device"],
    [`touch "own/$(printf '\\377')"`, "not valid UTF-8"],
  ])("an entry created by `%s` fails only the task that copies its directory", async (script, why) => {
    sh(`cd his; ${script}`);
    const tasks = "{copy: {src: his/own/, dest: copied}, ignore_errors: true}, {ping: {}}";
    expect(await run(tasks)).toMatchObject({ code: 0, text: expect.stringContaining(why) });
  });

  test("a FIFO in a variables directory is skipped", async () => {
    sh("mkdir -p group_vars/all; mkfifo group_vars/all/a.yml");
    expect(await run("{include_vars: {dir: group_vars/all}}")).toMatchObject({ code: 0 });
  });

  test("fetch uses no predictable temporary name, and follows a symlink if it is ours or its owner also owns the target", async () => {
    const places = ["his/got", "his/to-own/a/got", "his/to-own/a/again", "ours/got"];
    const { code } = await run(`{fetch: {src: page, dest: "{{ item }}", flat: true}, loop: [${places}]}`);
    expect(code).toBe(0);
    for (const place of places) expect(readFileSync(join(dir, place), "utf8")).toBe("new\n");
    expect(closed()).toBe("file\ngot\nsecret\n");
  });

  test("an open directory handle is unaffected when a symlink replaces the directory", () => {
    using held = openDirectorySafely(join(dir, "his/own"));
    sh("mv his/own his/aside; ln -s ../closed his/own");
    writeFileSync(join(held.path, "a"), "");
    expect(readdirSync(join(dir, "his/aside"))).toEqual(["a"]);
  });

  test("a backup or vault file is not written through another user's symlink", () => {
    expect(() => replaceFile("his/file", "new", { cwd: dir })).toThrow("untrusted symlink");
    expect(closed()).toBe(untouched);
  });

  test("the fact cache neither reads another user's files nor writes through their symlinks", () => {
    const cacheAt = (name: string) =>
      createFactCache({ folder: join(dir, name), prefix: "", keptMs: 3_600_000 }, false, () => undefined);
    for (const host of ["facts", "fifo"]) expect(cacheAt("his").read(host)).toBeUndefined();
    for (const facts of [{}, undefined]) cacheAt("his/localhost").write("file", facts);
    expect(closed()).toBe(untouched);
  });
});

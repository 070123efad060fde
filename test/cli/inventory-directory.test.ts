/** Ansible users keep hosts in a directory named `inventory/`, which is also the name of a subcommand. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runCommandLine } from "../../src/cli/main.ts";
import { capturedIo } from "../support/captured-io.ts";

let dir = "";
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-folder-"));
  mkdirSync(join(dir, "inventory"));
  writeFileSync(join(dir, "inventory/hosts"), "a ansible_connection=local\n");
  const playbook = "- hosts: all\n  gather_facts: false\n  tasks: [{debug: {msg: it ran}}]\n";
  for (const name of ["site.yml", "web.yml"]) writeFileSync(join(dir, name), playbook);
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function provision(...argv: string[]): Promise<string> {
  const io = capturedIo({
    env: { HOME: dir, PATH: process.env["PATH"] },
    cwd: dir,
    packageRoot: join(import.meta.dirname, "../.."),
  });
  await runCommandLine(argv, io);
  return io.output() + io.errors();
}

test.each([["site.yml"], ["site.yml", "web.yml", "--diff"], ["-u", "root", "site.yml"], ["--check"]])(
  "provision inventory %s… runs a playbook with inventory/ as the inventory",
  async (...argv) => {
    expect(await provision("inventory", ...argv)).toContain("it ran");
  },
);

test.each([
  [["--list"], '"hostvars"'],
  [["inventory", "--graph"], "@all"],
  [["-i", "inventory", "--host", "a"], '"ansible_connection": "local"'],
  [[], "provision ./inventory runs site.yml"],
  [["site.yml", "nowhere.yml"], "no action specified"],
  [["site.yml", "-i", "inventory"], "no action specified"],
  [["site.yml", "--help"], "--graph [GROUP]"],
  [["nowhere.yml"], "no action specified"],
])("provision inventory %j runs the inventory subcommand", async (argv, said) => {
  expect(await provision("inventory", ...argv)).toContain(said);
});

test.each(["alert", "db", "job", "secret", "volume"])(
  "`provision %s …` uses a file named like that command as the inventory, unless a subcommand follows",
  async (name) => {
    writeFileSync(join(dir, name), "a ansible_connection=local\n");
    expect(await provision(name, "web.yml")).toContain("it ran");
    const subcommand = { alert: "silence", db: "delete" }[name] ?? "rm";
    expect(await provision(name, subcommand)).toContain(`fix: provision ${name} ${subcommand}`);
  },
);

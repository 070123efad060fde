/** Tests --tags and --skip-tags with the bundled site.yml and with playbooks that include other files. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { capturedIo } from "../../support/captured-io.ts";

const packageRoot = join(import.meta.dirname, "../../..");
let dir = "";
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-tags-"));
  const files = {
    "hosts.ini": "web ansible_connection=local\n",
    "site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - {name: one, debug: {msg: one}, tags: one}
    - {name: more, include_tasks: more.yml, tags: more}
    - {meta: noop, tags: quiet}
`,
    "more.yml": "- {name: inner, debug: {msg: inner}, tags: inner}\n",
    "asked.yml": `- hosts: all
  gather_facts: false
  vars_prompt: [{name: which, prompt: Which}]
  tasks: [{debug: {msg: x}, tags: "{{ which }}"}]
`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function provision(...argv: string[]): Promise<{ code: number; out: string; err: string }> {
  const io = capturedIo({ env: { HOME: dir, PATH: process.env["PATH"] }, cwd: dir, packageRoot });
  const code = await runCommandLine(argv, io);
  return { code, out: io.output(), err: io.errors() };
}

/** Returns the roles of the bundled site.yml that have a task to run. */
async function rolesWith(...options: string[]): Promise<readonly string[]> {
  const inventory = join(packageRoot, "inventory/cluster.ini");
  const { out } = await provision(inventory, join(packageRoot, "site.yml"), "--list-tasks", ...options);
  return [...new Set([...out.matchAll(/^ {6}(\S+) : /gm)].map(([, role = ""]) => role))].sort();
}

describe("the bundled site.yml", () => {
  const roles = readdirSync(join(packageRoot, "roles")).sort();

  test.each(roles)("--tags selects the role %s, and --skip-tags leaves it out", async (role) => {
    // The firewall's rules and the routed network depend on each other, so they share a tag.
    const tag = role === "cluster-network" ? "firewall" : role;
    expect(await rolesWith("--tags", tag)).toContain(role);
    expect(await rolesWith("--skip-tags", tag)).not.toContain(role);
  });

  // The checks of TLS, in base and certificates, and of the routed network always run.
  // The firewall role runs before a daemon's role, to check that its port is closed.
  test("a role's tag runs only that role and its dependencies", async () => {
    expect(await rolesWith("--tags", "zookeeper")).toEqual([
      "base",
      "certificates",
      "cluster-network",
      "firewall",
      "tls-common",
      "zookeeper",
    ]);
    expect(await rolesWith("--tags", "mesos-master")).toEqual([
      "base",
      "certificates",
      "cluster-network",
      "firewall",
      "mesos-common",
      "mesos-master",
      "scheduler-runtime",
      "tls-common",
    ]);
  });

  test.each(["marathn", "zookeeper,marathn"])("--tags %s gets a suggestion for the typo", async (tags) => {
    const files = ["inventory/cluster.ini", "site.yml"].map((file) => join(packageRoot, file));
    const { err } = await provision(...files, "--list-tasks", "--tags", tags);
    expect(err).toContain('no task has the tag "marathn" (did you mean --tags marathon?)');
  });

  test("skipping roles does not skip their shared dependency", async () => {
    expect(await rolesWith("--skip-tags", "mesos-master,mesos-slave")).toContain("mesos-common");
  });
});

describe("the warning about unknown tags", () => {
  test.each([
    [["--tags", "two"], 'no task has the tag "two"'],
    [["--tags", "one,two"], 'no task has the tag "two"'],
    [["--tags", ""], '--tags: no task has the tag ""'],
    [["--tags", " , "], '--tags: no task has the tag ""'],
    [["--tags", ",two"], 'no task has the tag "two"'],
    [["--tags", "inner"], 'no task has the tag "inner"'],
    [["--tags", "one", "--skip-tags", "one"], "--tags one with --skip-tags one leaves no task to run"],
  ])("is printed for %j and lists the existing tags", async (options, state) => {
    const { code, err } = await provision("hosts.ini", "site.yml", ...options);
    expect(code).toBe(0);
    expect(err).toContain(state);
    expect(err).toContain("the tags are more, one, quiet");
  });

  test.each([
    ["in a file included under another tag", ["--tags", "more,inner"], "inner"],
    ["of a meta task", ["--tags", "one,quiet"], "one"],
  ])("the check for unknown tags does not prevent selecting a tag %s", async (_, options, shown) => {
    const { code, out } = await provision("hosts.ini", "site.yml", ...options);
    expect([code, out]).toEqual([0, expect.stringContaining(shown)]);
  });

  test("is printed for --skip-tags, and the run still succeeds", async () => {
    const { code, err } = await provision("hosts.ini", "site.yml", "--skip-tags", "more,oen");
    expect([code, err]).toEqual([0, expect.stringContaining('no task has the tag "oen"')]);
  });

  test("is not printed for an empty tag next to others, or for an empty --skip-tags", async () => {
    const { err } = await provision("hosts.ini", "site.yml", "--tags", "one,", "--skip-tags", "");
    expect(err).toBe("");
  });

  test("names ANSIBLE_RUN_TAGS if that is empty and so selects no task", async () => {
    const env = { HOME: dir, PATH: process.env["PATH"], ANSIBLE_RUN_TAGS: "" };
    const io = capturedIo({ env, cwd: dir, packageRoot });
    expect(await runCommandLine(["hosts.ini", "site.yml"], io)).toBe(0);
    expect(io.output()).not.toContain("inner");
    expect(io.errors()).toContain("ANSIBLE_RUN_TAGS");
  });

  test("does not apply to an ad hoc task, which runs regardless of the configured tags", async () => {
    const env = { HOME: dir, PATH: process.env["PATH"], ANSIBLE_RUN_TAGS: "one" };
    const io = capturedIo({ env, cwd: dir, packageRoot });
    await runCommandLine(["task", "all", "-i", "hosts.ini", "-m", "debug", "-a", "msg=done"], io);
    expect(io.output()).toContain("done");
  });

  test("is not printed if tags depend on a prompt", async () => {
    const { err } = await provision("hosts.ini", "asked.yml", "--tags", "noon");
    expect(err).not.toContain("no task has the tag");
  });
});

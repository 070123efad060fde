/** Tests the prompts of `provision init`, the files it writes, and that those files are usable. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { parseClusterName, parseSshUser, splitHosts } from "../../../../src/cli/commands/setup/init-files.ts";
import type { CliIo } from "../../../../src/cli/io.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { readAnsibleConfig } from "../../../../src/provisioning/config/ansible-config.ts";
import { capturedIo } from "../../../support/captured-io.ts";

vi.mock("node:fs", async (real) => {
  const fs = await real<typeof import("node:fs")>();
  return { ...fs, writeFileSync: vi.fn(fs.writeFileSync) };
});

const packageRoot = join(import.meta.dirname, "../../../..");
let dir = "";
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-init-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

async function provisionWith(given: Partial<CliIo>, ...argv: string[]) {
  const io = capturedIo({ env: { HOME: dir, PATH: process.env["PATH"] }, cwd: dir, packageRoot, ...given });
  const code = await runCommandLine(argv, io);
  return { code, out: io.output(), err: io.errors() };
}
const provision = (...argv: string[]) => provisionWith({}, ...argv);
const written = (file: string): string => readFileSync(join(dir, file), "utf8");

/** A fake user who gives these answers in order. */
function answering(...answers: string[]): { readonly io: Partial<CliIo>; readonly asked: string[] } {
  const asked: string[] = [];
  const prompt = (question: string): Promise<string> => {
    asked.push(question);
    return Promise.resolve(answers.shift() ?? "");
  };
  return { io: { canAsk: true, prompt }, asked };
}

describe("the project that init writes", () => {
  test("has the inventory shown in the quickstart", async () => {
    const [, shown = ""] =
      /```ini\n([\s\S]*?)```/.exec(
        readFileSync(join(packageRoot, "docs/getting-started/first-cluster.md"), "utf8"),
      ) ?? [];
    const hosts = shown.split("\n").flatMap((line) => /^[a-z][^ ]*/.exec(line) ?? []);
    expect(hosts).toHaveLength(5);
    await provision("init", "--hosts", hosts.join(","));
    expect(written("inventory.ini").replaceAll(/^#.*\n/gm, "")).toBe(shown);
  });

  test.each(["one", "localhost", "10.0.0.1,10.0.0.2", "a,b,c,d,e,f"])(
    "passes --syntax-check for the hosts %s",
    async (hosts) => {
      expect((await provision("init", "new/cluster", "--hosts", hosts)).code).toBe(0);
      const { code, out, err } = await provision("new/cluster/inventory.ini", "--syntax-check");
      expect([code, err]).toEqual([0, ""]);
      expect(out).toContain("playbook: new/cluster/site.yml");
    },
  );

  test("keeps the user and cluster name as strings, even if YAML would read another type", async () => {
    await provision("init", "--hosts", "a", "--user", "yes", "--name", "010");
    const { out } = await provision("inventory", "inventory.ini", "--host", "a");
    expect(JSON.parse(out)).toEqual({
      ansible_user: "yes",
      mesos_cluster: "010",
      zoo_id: 1,
    });
  });

  test.each([
    [1, 1, 1],
    [2, 1, 1],
    [4, 1, 3],
    [5, 3, 2],
    [19, 3, 16],
    [20, 5, 15],
  ])("splits %i hosts into %i masters and %i agents", (count, masters, slaves) => {
    const split = splitHosts(Array.from({ length: count }, (_, index) => `h${index}`));
    expect([split.masters.length, split.slaves.length]).toEqual([masters, slaves]);
  });

  test.each(["inventory.ini", "group_vars/all.yml", "group_vars/all", "group_vars/all.yaml", "site.yml"])(
    "never overwrites an existing %s",
    async (file) => {
      mkdirSync(join(dir, "group_vars"));
      writeFileSync(join(dir, file), "mine");
      const { code, err } = await provision("init", "--hosts", "a");
      expect([code, err]).toEqual([1, expect.stringContaining(`${file} already exists`)]);
      expect(written(file)).toBe("mine");
      expect(
        ["inventory.ini", "site.yml"].filter((each) => existsSync(join(dir, each)) && each !== file),
      ).toEqual([]);
    },
  );

  test("is never written through a dangling symlink", async () => {
    symlinkSync(join(dir, "elsewhere"), join(dir, "site.yml"));
    const { code, err } = await provision("init", "--hosts", "a");
    expect([code, err]).toEqual([1, expect.stringContaining("site.yml already exists")]);
    expect(existsSync(join(dir, "elsewhere"))).toBe(false);
  });
});

describe("interactive init", () => {
  test("asks three questions, and Enter accepts the default", async () => {
    const { io, asked } = answering("a b", "", "");
    expect((await provisionWith(io, "init", "prod")).code).toBe(0);
    expect(asked).toHaveLength(3);
    expect(written("prod/group_vars/all.yml")).toMatch(
      /^# ansible_user: ubuntu\n[\s\S]*^mesos_cluster: prod$/m,
    );
  });

  test("asks again after an invalid answer", async () => {
    const { io, asked } = answering("a a", "a", "root", "mine");
    const { err } = await provisionWith(io, "init");
    expect([asked.length, err]).toEqual([4, expect.stringContaining('host "a" is listed twice')]);
  });

  test("asks nothing if --hosts is given", async () => {
    const { io, asked } = answering();
    expect((await provisionWith(io, "init", "--hosts", "a")).code).toBe(0);
    expect(asked).toEqual([]);
  });

  test.each([
    ["ubuntu@a,b", "--hosts a --user ubuntu"],
    ["a:22", "ansible_port=2222"],
    ["{{ x }}", "invalid host name"],
    ["localhost,a", "that the other hosts can reach"],
    ["127.0.0.1,a", "that the other hosts can reach"],
    [",", "no host specified"],
  ])("rejects --hosts %s", async (hosts, said) => {
    const { code, err } = await provision("init", "--hosts", hosts);
    expect([code, err]).toEqual([1, expect.stringContaining(said)]);
    expect(existsSync(join(dir, "inventory.ini"))).toBe(false);
  });
});

describe("a project directory", () => {
  const playbookOf = async (...argv: string[]): Promise<string | undefined> =>
    /^playbook: (.*)$/m.exec((await provision(...argv, "--syntax-check")).out)?.[1];

  test("needs no site.yml, and its own site.yml takes precedence over the working directory's", async () => {
    mkdirSync(join(dir, "prod"));
    const inventory = "prod/hosts.ini";
    writeFileSync(join(dir, inventory), "[mesos_masters]\na zoo_id=1\n[mesos_slaves]\na\n");
    expect(await playbookOf(inventory)).toMatch(/site\.yml$/);
    const play = "- hosts: all\n  tasks: [{ping: }]\n";
    writeFileSync(join(dir, "site.yml"), play);
    expect(await playbookOf(inventory)).toBe("site.yml");
    writeFileSync(join(dir, "prod/site.yml"), play);
    expect(await playbookOf(inventory)).toBe("prod/site.yml");
    expect(await playbookOf("-i", inventory, "site.yml")).toBe("site.yml");
  });
});

test("init lists the files it wrote and the next commands to run", async () => {
  expect((await provision("init", "new", "--hosts", "a,b,c")).out).toBe(
    `new/inventory.ini        1 master, 2 agents
new/group_vars/all.yml   SSH and cluster settings
new/site.yml             the playbook to run
new/ansible.cfg          settings for your own plays

Enter the project:     cd new
Preview the changes:   provision plan inventory.ini
Apply them:            provision inventory.ini
`,
  );
});

test("--hosts can be repeated, and a directory with a space is quoted in the suggested commands", async () => {
  const { out } = await provision("init", "my own", "--hosts", "a_1", "--hosts", "B-2.x");
  expect(out).toContain("cd 'my own'\n");
  expect(written("my own/inventory.ini")).toMatch(/\na_1 zoo_id=1\n.*\[mesos_slaves\]\nB-2.x\n$/s);
  expect(written("my own/site.yml")).toContain("\n# Add your own plays here.");
});

test("init does not prompt for a user or name given as an option", async () => {
  const { io, asked } = answering("a");
  await provisionWith(io, "init", "--user", "AD\\a.b+c-d@e", "--name", "v1.2-b");
  expect([asked.length, written("group_vars/all.yml")]).toEqual([
    1,
    expect.stringMatching(/ansible_user: AD\\a.b\+c-d@e\n.*mesos_cluster: v1.2-b\n/s),
  ]);
});

test("hosts given as a positional argument get a hint to use --hosts", async () => {
  expect((await provision("init", "new", "a,b")).err).toContain("fix: --hosts a,b");
});

test("a full disk leaves no files that would block a second attempt", async () => {
  const { writeFileSync: write } = await vi.importActual<typeof import("node:fs")>("node:fs");
  vi.mocked(writeFileSync)
    .mockImplementationOnce(write)
    .mockImplementationOnce(() => {
      throw Object.assign(new Error("ENOSPC: no space left on device, open"), { code: "ENOSPC" });
    });
  expect((await provision("init", "--hosts", "a")).err).toMatch(/all.yml": no space left/);
  expect((await provision("init", "--hosts", "a")).code).toBe(0);
});

test("answers are trimmed, and an invalid answer gets a one-line error", async () => {
  const { io } = answering("a a", "localhost", " ann ", " my cluster ");
  expect((await provisionWith(io, "init")).err).toBe('host "a" is listed twice\n');
  expect(written("inventory.ini")).toContain("\nlocalhost zoo_id=1 ansible_connection=local\n");
  expect(written("group_vars/all.yml")).toMatch(/\nansible_user: ann\n#.*\nmesos_cluster: my cluster\n\n#/s);
});

test.each([
  ["my  new (prod", "my-new-prod"],
  [".prod", "mesos"],
  ["x".repeat(65), "x".repeat(64)],
])("a cluster in the directory %j is named %s", async (folder, name) => {
  await provision("init", folder, "--hosts", "10.127.0.1,b");
  expect(written(`${folder}/group_vars/all.yml`)).toContain(`\nmesos_cluster: ${name}\n`);
});

test.each([parseSshUser, parseClusterName])("the validator %o accepts at most 64 characters", (read) => {
  expect(read("x".repeat(64))).toHaveLength(64);
  expect(() => read("x".repeat(65))).toThrow(/invalid \w+ name/);
});

describe("ansible.cfg", () => {
  test("sets ansible_version to the newest supported version and turns startup_delays off", async () => {
    writeFileSync(join(dir, ".ansible.cfg"), "[defaults]\n# forks = 5\n");
    await provision("init", "--hosts", "a");
    const io = capturedIo({ env: { HOME: dir }, cwd: dir });
    expect(readAnsibleConfig(io)).toMatchObject({ release: "2.20", skipsStartupDelays: true });
    expect(io.errors()).toBe("");
  });

  test.each([
    ["new/ansible.cfg", ""],
    ["ansible.cfg", "[defaults]\nforks = 3\n"],
    [".ansible.cfg", "[defaults]\nforks = 3\n"],
    [".ansible.cfg", "unparsable\n"],
    ["new/deploy.yml", "- hosts: all\n"],
  ])(
    "init prints its settings instead of writing ansible.cfg if the file %s already exists (content: %j)",
    async (file, content) => {
      mkdirSync(join(dir, "new"));
      writeFileSync(join(dir, file), content);
      const { code, out } = await provision("init", "new", "--hosts", "a");
      expect([code, written(file)]).toEqual([0, content]);
      expect(existsSync(join(dir, "new/ansible.cfg"))).toBe(file === "new/ansible.cfg");
      expect(out).toMatch(/provision new\/inventory.ini.*was not written.*startup_delays = false/s);
    },
  );

  test("a project's ansible.cfg is reported as ignored when a user's play runs from another directory", async () => {
    await provision("init", "new", "--hosts", "a");
    writeFileSync(join(dir, "new/site.yml"), "- hosts: all\n");
    expect((await provision("new/inventory.ini", "--syntax-check")).err).toContain(
      "new/ansible.cfg is ignored",
    );
  });
});

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { inventoryCommand } from "../../../../src/cli/commands/ansible/inventory.ts";
import {
  argumentsOf,
  cases,
  casesDir,
  goldenDir,
  views,
  viewsOf,
} from "../../../provisioning/inventory/inventory-cases.ts";
import { directoryWith } from "../../../provisioning/project-files.ts";
import { capturedIo } from "../../../support/captured-io.ts";

async function printed(name: string, argv: readonly string[]): Promise<string> {
  const io = capturedIo({ cwd: join(casesDir, name) });
  expect(await inventoryCommand([...argumentsOf(name), ...argv], io)).toBe(0);
  return io.output();
}

describe.each(Object.keys(cases))("provision inventory for the case %s", (name) => {
  test.each(viewsOf(name))("--%s prints what ansible-inventory prints", async (view) => {
    const golden = readFileSync(join(goldenDir, `${name}.${view}`), "utf8");
    expect(await printed(name, views[view] ?? [])).toBe(golden);
  });
});

const explained: readonly (readonly [string, readonly string[], string])[] = [
  [
    "the winner and what it overrode",
    ["--host", "w1", "--explain", "from"],
    `from of w1 is 'group_vars_all'
  set by    group_vars of group all, beside the inventory (inventory/group_vars/all.yml:1:7)
  overrides 'yaml', inventory vars of group all (inventory/02-second.yml:2:16)
  During a run, block and task variables, facts, set_fact, register and include_vars can override this value.
`,
  ],
  [
    "plays and roles, and that -e wins",
    ["--host", "w2", "--explain", "level", "-e", "level=9"],
    `level of w2 is '9'
  set by    extra vars (-e) (--extra-vars:1:1)
  overrides 4, vars of role r (../playbook/roles/r/vars/main.yml:1:8)
  overrides 3, vars of play "web servers" (../playbook/site.yml:3:18)
  overrides 1, defaults of role r (../playbook/roles/r/defaults/main.yml:1:8)
`,
  ],
];

describe("--explain", () => {
  test.each(explained)(
    "--explain prints where a variable's value comes from (case: %s)",
    async (_claim, argv, text) => {
      const playbook = join(casesDir, "playbook/site.yml");
      expect(await printed("folder", [...argv, "--playbook", playbook])).toBe(
        text.replaceAll("../playbook", join(casesDir, "playbook")),
      );
    },
  );

  test("lists the vars_files of the plays that target the host, last file first", async () => {
    const cwd = mkdtempSync(join(tmpdir(), "provision-explain-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const files = {
      "hosts.ini": "a\nb\n",
      "one.yml": "level: 1\n",
      "two.yml": "level: 2\n",
      "site.yml": `- {name: own, hosts: [a], vars_files: [one.yml, [none.yml, two.yml, one.yml], "{{ x }}.yml"]}
- {hosts: b, vars: {level: 3}}
- {hosts: "{{ 'a' }}", vars: {level: 4}}
- {hosts: nobody, vars: {level: 5}}
`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    const io = capturedIo({ cwd });
    await inventoryCommand(["hosts.ini", "--host", "a", "--explain", "level", "--playbook", "site.yml"], io);
    expect(io.output().replaceAll(`${cwd}/`, "").trimEnd().split("\n").slice(0, 3)).toEqual([
      "level of a is 2",
      '  set by    vars_files of play "own" (two.yml:1:8)',
      '  overrides 1, vars_files of play "own" (one.yml:1:8)',
    ]);
  });

  test("works if the project has no playbook", async () => {
    expect(await printed("folder", ["--host", "w1", "--explain", "from"])).toContain("from of w1 is");
  });

  test("suggests a similar name for an undefined variable", async () => {
    const playbook = join(casesDir, "playbook/site.yml");
    const attempt = printed("folder", ["--host", "w1", "--explain", "levle", "--playbook", playbook]);
    await expect(attempt).rejects.toMatchObject({ fix: "--explain level" });
  });
});

describe("provision inventory", () => {
  test("rejects an unknown host or group, and conflicting or missing actions", async () => {
    await expect(printed("basics", ["--host", "wbe1"])).rejects.toMatchObject({ fix: 'write "web1"' });
    await expect(printed("basics", ["--list", "--graph"])).rejects.toThrow(
      "--list and --graph cannot be used together",
    );
    await expect(printed("basics", [])).rejects.toThrow("no action specified");
    await expect(printed("basics", ["--graph", "webb"])).rejects.toMatchObject({ code: "bad-usage" });
  });

  test("starts the graph at the given group", async () => {
    expect(await printed("basics", ["--graph", "web"])).toBe("@web:\n  |--web1\n  |--web2\n");
  });

  test("gives implicit localhost its local connection", async () => {
    expect(await printed("basics", ["--host", "localhost"])).toContain('"ansible_connection": "local"');
  });
});

describe("the output of provision inventory", () => {
  const shown = async (argv: readonly string[]): Promise<string> => {
    const io = capturedIo({ cwd: join(casesDir, "basics") });
    expect(await inventoryCommand(["hosts.ini", ...argv], io)).toBe(0);
    return io.output();
  };

  test("shows only the hosts within --limit", async () => {
    expect(await shown(["--graph", "web", "-l", "web2"])).toBe("@web:\n  |--web2\n");
    const { web, _meta } = JSON.parse(await shown(["--list", "-l", "web[0]"]));
    expect(web.hosts).toEqual(["web1"]);
    expect(Object.keys(_meta.hostvars)).not.toContain("web2");
    await expect(shown(["--list", "-l", "wbe"])).rejects.toMatchObject({ fix: 'write "web"' });
  });

  test("writes --output without a trailing newline, as Ansible does", async () => {
    const folder = mkdtempSync(join(tmpdir(), "provision-output-"));
    const file = join(folder, "inventory.json");
    expect(await shown(["--list", "--output", file])).toBe("");
    expect(`${readFileSync(file, "utf8")}\n`).toBe(await shown(["--list"]));
    await expect(shown(["--list", "--output", folder])).rejects.toThrow("cannot be written (EISDIR)");
    rmSync(folder, { recursive: true });
  });

  test("rejects --toml for values that TOML cannot represent, and hides vault values in --graph", async () => {
    await expect(printed("vault", ["--list", "--toml"])).rejects.toMatchObject({
      fix: "-y instead of --toml",
    });
    await expect(printed("literals", ["--list", "--toml"])).rejects.toMatchObject({ code: "bad-usage" });
    expect(await printed("vault", ["--graph", "--vars"])).toContain("{s = a vault value}");
  });
});

describe("for an inventory in which a group has two parents", () => {
  const vault = "!vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3030\n";
  async function shown(words: string, more: Readonly<Record<string, string>> = {}): Promise<string> {
    const cwd = mkdtempSync(join(tmpdir(), "provision-inventory-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const files = {
      hosts:
        "[low]\na level=1 omit=x\nb\n[left:children]\nlow\n[right:children]\nlow\n[left:vars]\nansible_group_priority=5\n",
      "site.yml": "- {hosts: all}",
      ...more,
    };
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, name)), { recursive: true });
      writeFileSync(join(cwd, name), text);
    }
    const io = capturedIo({ cwd });
    await inventoryCommand(["hosts", ...words.split(" ")], io);
    return io.output();
  }
  const explained = async (more: Readonly<Record<string, string>>) =>
    (await shown("--host a --explain level", more)).split("\n").slice(0, -2);

  test("TOML output lists that group once, with host variables and group priorities", async () => {
    expect((await shown("--list --toml --export")).match(/^\w.*|^\[.*/gm)).toEqual([
      "[left]",
      'children = [ "low",]',
      "[right]",
      'children = [ "low",]',
      "[left.vars]",
      "ansible_group_priority = 5",
      "[low.hosts.a]",
      "level = 1",
      "[low.hosts.b]",
    ]);
  });

  test("--graph --vars sorts variables by name and shows the group priority", async () => {
    expect(await shown("--graph left --vars -l a -e z=1 -e b=1")).toBe(
      [
        "@left:",
        "  |--@low:",
        "  |  |--a",
        ...["b", "level", "z"].map((name) => `  |  |  |--{${name} = 1}`),
        "  |--{ansible_group_priority = 5}\n",
      ].join("\n"),
    );
  });

  test("a variable name sorts before longer names that start with it", async () => {
    const names = (await shown("--graph low --vars -l b -e a1=1 -e a=1 -e A=1")).match(/\w+(?= =)/g);
    expect(names).toEqual(["A", "a", "a1"]);
  });

  test("--explain follows Ansible's precedence, and lists later plays and roles first", async () => {
    const site = `- {name: one, hosts: a, vars: {level: 2}, roles: [{role: r, level: 3}, {role: r, level: 4, vars: {level: 5}}]}
- {name: two, hosts: a, vars: {level: 6}}`;
    const lines = await explained({ "site.yml": site, "roles/r/defaults/main.yml": "other: 1" });
    expect(lines.map((line) => line.trim().replace(/ \(.*/, ""))).toEqual([
      "level of a is 4",
      'set by    parameters of role r in play "one"',
      'overrides 3, parameters of role r in play "one"',
      'overrides 5, vars of role r in play "one"',
      'overrides 6, vars of play "two"',
      'overrides 2, vars of play "one"',
      expect.stringMatching(/^overrides 1, /),
    ]);
  });

  test("--explain prefers a file in vars/ to one next to the playbook, and a later role's defaults to an earlier one's", async () => {
    const lines = await explained({
      "site.yml": "- {hosts: a, vars: {level: 2}, vars_files: [v.yml], roles: [r, s]}",
      "v.yml": "level: 3",
      "vars/v.yml": "level: 4",
      "roles/r/defaults/main.yml": "level: 5",
      "roles/s/defaults/main.yml": "level: 6",
      "roles/r/vars/main.yml": "level: 7",
    });
    expect(lines.join("\n").match(/(?<=is |overrides )\d/g)).toEqual(["7", "4", "2", "1", "6", "5"]);
  });

  test("--explain of an undefined variable lists the defined ones, sorted", async () => {
    await expect(shown("--host b --explain level -e z=1 -e c=1")).rejects.toMatchObject({
      why: "defined variables: c, z",
    });
  });

  test("--host accepts a pattern that matches one host", async () => {
    expect(JSON.parse(await shown("--host low[0]"))).toEqual({ level: 1 });
  });

  test.each([
    ["--host low", { state: '"low" matches several hosts' }],
    ["--host a:&b", { state: expect.stringContaining("no host") }],
    ["--graph lwo", { fix: 'write "low" instead of "lwo"' }],
    ["--graph nowhere", { fix: undefined }],
    ["--list low", { state: 'unexpected argument "low"' }],
    ["--graph low left", { state: 'unexpected argument "left"' }],
    ["--list --explain level", { state: "--explain requires --host" }],
    ["--host a --explain levle", { why: "defined variables: level, omit", fix: "--explain level" }],
    ["--host b --explain level", { why: "the host has no variables", fix: undefined }],
    ["--list --output .", { state: "the file cannot be written (EISDIR)" }],
  ])(
    "an unknown or ambiguous name or an invalid argument is rejected with the reason (arguments: %s, error: %j)",
    async (words, error) => {
      await expect(shown(words)).rejects.toMatchObject(error);
    },
  );

  test.each([
    [20, "v28, v29"],
    [21, "v28, v29, …"],
  ])("the error for an undefined variable lists at most 20 of the %i defined ones", async (count, end) => {
    const given = Array.from({ length: count }, (_, index) => `-e v${index + 10}=1`).join(" ");
    await expect(shown(`--host b --explain level ${given}`)).rejects.toMatchObject({
      why: expect.stringMatching(new RegExp(`^defined variables: v10, .*${end}$`)),
    });
  });

  test("--explain hides vault values, and ignores plays whose host pattern is templated or does not match the host", async () => {
    const site = `- {name: own, hosts: [b, a], vars_files: [none.yml, [none.yml, secret.yml]]}
- {hosts: [a, "{{ more }}"], vars: {level: 2}}
- {hosts: nobody, vars: {level: 3}}`;
    expect(await explained({ "site.yml": site, "secret.yml": `level: ${vault}` })).toEqual([
      "level of a is a vault value",
      expect.stringMatching(/^ {2}set by +vars_files of play "own" \(secret.yml:1:\d+\)$/),
      expect.stringMatching(/^ {2}overrides 1, .* \(hosts:2:\d+\)$/),
    ]);
  });
});

test("with hash_behaviour = merge, mappings are shown merged, as in a run", async () => {
  const cwd = directoryWith({
    "hosts.yml": "all: {vars: {m: {a: 1}}, hosts: {h: {m: {b: 2}}}}",
    "site.yml": "- hosts: all",
  });
  const shown = async (...argv: string[]) => {
    const io = capturedIo({ cwd, env: { ANSIBLE_HASH_BEHAVIOUR: "merge" } });
    await inventoryCommand(["-i", "hosts.yml", "--host", "h", ...argv], io);
    return io.output();
  };
  expect(JSON.parse(await shown())).toEqual({ m: { a: 1, b: 2 } });
  expect(await shown("--explain", "m", "--playbook", "site.yml")).toContain("m of h is {'a': 1, 'b': 2}");
});

test("cached facts are shown only in formats that mark them as unsafe, and never override a variable", async () => {
  const cwd = directoryWith({
    "ansible.cfg": "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = cache\n",
    hosts: "a own=1\n",
    "cache/a": JSON.stringify({
      said: [{ text: "{{ 1 }}\x9b", __ansible_vault: "x" }, 2],
      own: 2,
      ansible_host: "elsewhere",
      ansible_sftp_executable: "evil",
      ansible_executable: "evil",
      __ansible_unsafe: { ansible_connection: "local" },
    }),
  });
  const shown = async (...words: readonly string[]) => {
    const io = capturedIo({ cwd });
    await inventoryCommand(["hosts", "--host", "a", ...words], io);
    return io.output();
  };
  expect(JSON.parse(await shown())).toEqual({
    own: 1,
    said: [{ text: { __ansible_unsafe: "{{ 1 }}\x9b" } }, 2],
  });
  expect(await shown()).not.toContain("\x9b");
  for (const word of ["--yaml", "--toml", "--export"]) expect(await shown(word)).not.toContain("said");
});

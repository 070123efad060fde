import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { ProvisionError } from "../../../src/base/errors/errors.ts";
import { hostsByGroup } from "../../../src/provisioning/inventory/group-order.ts";
import { InventoryVariableLayers } from "../../../src/provisioning/inventory/host-layers.ts";
import { loadInventory } from "../../../src/provisioning/inventory/load-inventory.ts";
import { findVarsFiles, readVarsFile } from "../../../src/provisioning/inventory/vars-files.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import type { Variable } from "../../../src/provisioning/vars/variable.ts";
import { directoryWith, rejectionFieldsOf } from "../project-files.ts";

const root = mkdtempSync(join(tmpdir(), "provision-inventory-"));
afterAll(() => rmSync(root, { recursive: true }));

let count = 0;
/** Writes the files into a new directory and returns its path. */
function filesIn(files: Readonly<Record<string, string>>): string {
  const folder = join(root, String(count++));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
    if (text.startsWith("#!") && !name.startsWith("plain")) chmodSync(join(folder, name), 0o755);
  }
  return folder;
}

/** Columns: file name, text, line:column, part of the message. */
const mistakes: readonly (readonly [string, string, string, string])[] = [
  ["h.yml", "all:\n  hosts: [a, b]", "2:10", '"hosts" of group "all" is a list'],
  ["h.yml", "all:\n  hsots:\n    a:", "2:3", 'unknown key "hsots"'],
  ["h.yml", "all:\n  hosts:\n    a: text", "3:8", 'host "a" is text'],
  ["h.yml", "all:\n  hosts:\n    1:", "3:5", "is not a string"],
  ["h.yml", "1:\n  hosts:\n    a:", "1:1", "the group name 1 is not a string"],
  ["h.json", '["a"]', "1:1", "the file defines no groups"],
  ["h.yml", "- all", "1:1", "the file defines no groups"],
  ["h.yml", "a:\n  children:\n    b:\n      children:\n        a:", "3:5", "would contain itself"],
  ["h.yml", "all:\n  hosts:\n    a[1:]:", "3:5", "has no end"],
  ["h.yml", "all:\n  hosts:\n    a: {x: {{ y }}}", "3:12", "unquoted value"],
  ["plain", "#!/bin/sh\necho", "1:1", "is not executable"],
  ["h.sh", "#!/bin/sh\nexit 3", "1:1", '"--list" exited with code 3'],
  ["h.sh", "#!/bin/sh\necho no json", "1:1", "did not print a JSON object"],
  ["h.sh", '#!/bin/sh\necho \'{"g": {"hosts": "a"}}\'', "1:1", "must be a list of names"],
  ["h.sh", "#!/no/such/program\n", "1:1", "failed to run"],
  ["h.ini", "a\nb\u0000c", "2:2", "a NUL byte"],
  ["h.yml", "all:\n  hosts:\n    a\u0000b:", "3:6", "a NUL byte"],
  ["h.ini", `a\nh ${"a=1 ".repeat(30_000)}`, "2:1", "the line is too long"],
  ["h.ini", "h[1:300]-[1:300]", "1:1", "more than 50000 hosts"],
  ["h.ini", "$ANSIBLE_VAULT;1.1;AES256\n00", "1:1", "the file is encrypted"],
];

describe("an inventory", () => {
  test.each(mistakes)(
    "the file %s with the content %j is rejected at line:column %s",
    async (name, text, place, part) => {
      const folder = filesIn({ [name]: text });
      const error = await loadInventory([name], { cwd: folder }).then(
        () => undefined,
        (thrown: ProvisionError) => thrown,
      );
      expect(error?.message).toContain(part);
      expect(`${error?.span?.line ?? 1}:${error?.span?.column ?? 1}`).toBe(place);
    },
  );

  test("may have comments in another encoding", async () => {
    const file = join(filesIn({ hosts: "" }), "hosts");
    writeFileSync(file, "# B\xfcro\n; K\xf6ln\nweb\n", "latin1");
    expect([...(await loadInventory([file])).hosts.keys()]).toEqual(["web"]);
  });

  test("a file that is not UTF-8 is rejected with the line number", async () => {
    const folder = filesIn({ x: "" });
    writeFileSync(join(folder, "h.ini"), Buffer.from("[g]\nm\xfcnchen", "latin1"));
    await expect(loadInventory(["h.ini"], { cwd: folder })).rejects.toMatchObject({
      span: { line: 2, column: 2 },
    });
  });

  test("a directory that holds only ignored files is rejected, not treated as empty", async () => {
    const folder = filesIn({ "hosts.ini": "a", "stage.ini": "b", "group_vars/all": "x: 1" });
    await expect(loadInventory([folder])).rejects.toMatchObject({
      fix: `specify the file: -i ${folder}/hosts.ini`,
    });
  });

  test("a directory may have no hosts if it has variables or there is another source", async () => {
    const cwd = directoryWith({ "empty/.keep": "", "vars/host_vars/a": "", "full/sub/.keep": "" });
    await expect(loadInventory(["empty"], { cwd })).rejects.toMatchObject({
      code: "bad-inventory",
      fix: `create an inventory at ${cwd}/empty/hosts`,
    });
    const said: string[] = [];
    for (const sources of [["vars"], ["empty", "a,"], ["full"]])
      await loadInventory(sources, { cwd, warn: (message) => said.push(message) });
    expect(said).toEqual(
      ["vars", "empty"].map((name) => `the inventory directory "${cwd}/${name}" defines no hosts`),
    );
    await expect(loadInventory(["somehost"], { cwd })).rejects.toMatchObject({
      fix: 'if this is a host name, add a trailing comma: "somehost,"',
    });
  });

  test("records where each host was first listed, with or without variables", async () => {
    const folder = filesIn({ "a.ini": "[g]\nx\n[h]\nx k=1\n", "b.yml": "all:\n  hosts:\n    x:\n    y:" });
    const { hosts } = await loadInventory(["a.ini", "b.yml", "z,"], { cwd: folder });
    const places = [...hosts.values()].map(({ span }) => `${span?.file.replace(folder, "")}:${span?.line}`);
    expect(places).toEqual(["/a.ini:2", "/b.yml:4", "z,:1"]);
  });

  test("listing a host again with a different port causes a warning and keeps the first port", async () => {
    const folder = filesIn({
      "a.ini": "x:22\n[g]\nx:22\ny",
      "b.ini": "x:23",
      "c.yml": "all: {hosts: {y:24: }}",
    });
    const said: string[] = [];
    const port = async (...sources: string[]): Promise<unknown> => {
      const { hosts } = await loadInventory(sources, { cwd: folder, warn: (message) => said.push(message) });
      return hosts.get("x")?.vars.get("ansible_port");
    };
    expect(await port("a.ini")).toMatchObject({ node: { value: 22 } });
    expect(await port("a.ini", "b.ini", "c.yml")).toMatchObject({ node: { value: 22 } });
    expect(said).toEqual([
      expect.stringContaining('port 23 is ignored: host "x" was already defined with port 22'),
      expect.stringContaining("set ansible_port=24"),
    ]);
  });

  test("an INI file with a YAML extension is read as INI", async () => {
    const folder = filesIn({ "h.yml": "[g]\na\n" });
    expect([...(await loadInventory(["h.yml"], { cwd: folder })).hosts.keys()]).toEqual(["a"]);
  });

  test("an unparsable file in a directory is an error that explains how to ignore the file", async () => {
    await expect(loadInventory([filesIn({ "more/motd": "Welcome to it" })])).rejects.toMatchObject({
      fix: expect.stringMatching(/^list one host per line.*ignore_patterns = \^motd\$/),
    });
  });

  test("a file in a directory that has a typo is an error instead of being skipped", async () => {
    const folder = filesIn({ db: "c", web: "a 10.0.0.1\nb" });
    await expect(loadInventory([folder])).rejects.toMatchObject({ span: { file: `${folder}/web`, line: 1 } });
  });

  test("each skipped scalar value in a YAML inventory causes a warning", async () => {
    const folder = filesIn({ "h.yml": "version: 2\ndb:\n  owner: me\n  hosts: {a: }" });
    const said: string[] = [];
    await loadInventory(["h.yml"], { cwd: folder, warn: (message) => said.push(message) });
    expect(said).toEqual([expect.stringContaining('"version"'), expect.stringContaining('"owner"')]);
  });

  test("applies group_vars in the order of its sources, and the playbook's group_vars last", async () => {
    const folder = filesIn({
      "a.ini": "h",
      "b.ini": "h",
      "group_vars/all": "k: top",
      "d/hosts": "h",
      "d/group_vars/all": "k: d",
    });
    const winner = async (sources: readonly string[], playbookDirs?: string[]): Promise<unknown> => {
      const inventory = await loadInventory(sources, { cwd: folder });
      const host = inventory.hosts.get("h");
      if (host === undefined) throw new Error("no host");
      return new InventoryVariableLayers(inventory, { playbookDirs: playbookDirs ?? [] })
        .merged(host)
        .get("k");
    };
    expect(await winner(["a.ini", "d"])).toMatchObject({ node: { value: "d" } });
    expect(await winner(["a.ini", "d", "b.ini"])).toMatchObject({ node: { value: "top" } });
    expect(await winner(["a.ini", "d"], [folder])).toMatchObject({ node: { value: "top" } });
  });

  test("a source that is a symlink loop or a device is reported instead of hanging", async () => {
    const folder = filesIn({ x: "" });
    symlinkSync("circle", join(folder, "circle"));
    await expect(loadInventory(["circle"], { cwd: folder })).rejects.toMatchObject({ code: "missing-file" });
    await expect(loadInventory(["/dev/zero"])).rejects.toThrow("a pipe, a socket or a device");
    expect((await loadInventory(["/dev/null"])).hosts.size).toBe(0);
  });

  test("the error for a misspelled file name suggests the closest existing file", async () => {
    const folder = filesIn({ "cluster.ini": "a" });
    await expect(loadInventory(["clutser.ini"], { cwd: folder })).rejects.toMatchObject({
      fix: 'write "cluster.ini"',
    });
  });

  test("may be encrypted, and so may its vars files", async () => {
    const folder = filesIn({ "h.ini": "$ANSIBLE_VAULT;x\nweb", "group_vars/all": "$ANSIBLE_VAULT;x\nk: 1" });
    const decrypt = (text: string): string => text.split("\n").slice(1).join("\n");
    const inventory = await loadInventory([join(folder, "h.ini")], { decrypt });
    const host = inventory.hosts.get("web");
    if (host === undefined) throw new Error("no host");
    expect([...new InventoryVariableLayers(inventory, { decrypt }).merged(host).keys()]).toEqual(["k"]);
    expect(() => new InventoryVariableLayers(inventory).merged(host)).toThrow("no vault password");
  });

  test("without an extension is detected as YAML or INI by its first line", async () => {
    const folder = filesIn({
      a: "# c\nall:\n  hosts:\n    y:",
      b: "# c\n[all]\ni x=1",
      c: '{"all": {"hosts": {"j": {}}}}',
    });
    const { hosts } = await loadInventory(["a", "b", "c"], { cwd: folder });
    expect([...hosts.keys()]).toEqual(["y", "i", "j"]);
  });
});

describe("vars files", () => {
  test("are found as in Ansible, with directory entries sorted by name", () => {
    const folder = filesIn({
      "group_vars/web/b.yml": "",
      "group_vars/web/a": "",
      "group_vars/web/.c.yml": "",
      "group_vars/web/d.txt": "",
      "group_vars/web/sub/e.json": "",
      "group_vars/db.yaml": "",
    });
    const found = (name: string) =>
      findVarsFiles(folder, "group_vars", name).map((path) => path.slice(folder.length));
    expect(found("web")).toEqual([
      "/group_vars/web/a",
      "/group_vars/web/b.yml",
      "/group_vars/web/sub/e.json",
    ]);
    expect(found("db")).toEqual(["/group_vars/db.yaml"]);
    expect(found("none")).toEqual([]);
    expect(found("../db")).toEqual([]);
  });

  test("a vars file that is shadowed by a file or directory of the same name is an error", () => {
    const folder = filesIn({ "group_vars/web.yml": "a: 1", "group_vars/web/b.yml": "b: 1" });
    expect(() => findVarsFiles(folder, "group_vars", "web")).toThrow('web.yml" would be ignored');
  });

  test("must contain a mapping", () => {
    const folder = filesIn({ a: "- 1", b: "", c: "---\nx: 1" });
    expect(() => readVarsFile(join(folder, "a"))).toThrow("the file contains a list");
    expect(readVarsFile(join(folder, "b")).vars.size).toBe(0);
    expect([...readVarsFile(join(folder, "c")).vars.keys()]).toEqual(["x"]);
  });
});

test.each([
  ["h.ini", "[web child]", "write [web:children]"],
  ["h.ini", "[web", "write [web]"],
  ["h.ini", "a x: 1", "write x=1"],
  ["h.ini", "a b", "list one host per line, and write variables as name=value"],
  ["h.ini", "a =1", "write key=value without spaces around ="],
  ["h.ini", "x=1", "add [all:vars] above this line"],
  ["h.ini", "[g]\nx=1", "add [g:vars] above this line"],
  ["h.yml", "- hosts: all", "pass the playbook after the inventory: provision INVENTORY h.yml"],
  ["h.yml", "text", "start the file with all:"],
  ["h.yml", "all: {hsots: }", 'write "hosts:"'],
  ["h.yml", "all: {web1: }", 'if this is a host, indent it under "hosts:"'],
  ["h.yml", "all: {hosts: [a]}", 'write "name:" instead of "- name"'],
  ["h.yml", "all: {vars: [a]}", undefined],
  ["h.yml", "all: {vars: a}", undefined],
  ["h.yml", "all: {hosts: 1}", undefined],
])(
  "the error for the inventory file %s with the content %j suggests the fix: %s",
  async (name, text, fix) => {
    await expect(loadInventory([name], { cwd: filesIn({ [name]: text }) })).rejects.toMatchObject({ fix });
  },
);

test.each([
  ["a = 1", 'write "a: 1"'],
  ["- a: 1", 'write "name: value" instead of "- name: value"'],
  ["text", 'write one "name: value" per line'],
])("the error for a vars file with %j suggests the fix: %s", (text, fix) => {
  expect(() => readVarsFile(join(filesIn({ text }), "text"))).toThrow(expect.objectContaining({ fix }));
});

test.each([
  ["h.yml", "all: {hosts: a}", "all: ungrouped; ungrouped: a"],
  ["h.yml", "plugin: {hosts: {a: }}\nother:", "all: ungrouped plugin other; ungrouped: ; plugin: a; other: "],
  ["h.ini", "; said\n# said\na\nb\n[g]\nb\n[p:children]\ng", "all: ungrouped p; ungrouped: a; g: b; p: g"],
])(
  'the inventory file %s with the content %j gives these groups and members: "%s"',
  async (name, text, members) => {
    const { groups } = await loadInventory([name], { cwd: filesIn({ [name]: text }) });
    const shown = ({
      name,
      children,
      hosts,
    }: {
      name: string;
      children: readonly string[];
      hosts: readonly string[];
    }) => `${name}: ${(name === "all" ? children : [...children, ...hosts]).join(" ")}`;
    expect([...groups.values()].map(shown).join("; ")).toBe(members);
  },
);

describe("loading an inventory", () => {
  const hostsIn = async (files: Record<string, string>, filesOnly = false) => [
    ...(await loadInventory([directoryWith(files)], { filesOnly })).hosts.keys(),
  ];

  test("skips hidden files, and reads directories up to sixteen levels deep", async () => {
    expect(await hostsIn({ ".hidden": "a", [`${"d/".repeat(16)}hosts`]: "b" })).toEqual(["b"]);
    await expect(hostsIn({ [`${"d/".repeat(17)}hosts`]: "b" })).rejects.toThrow("nested too deeply");
  });

  test.each([
    ["a", "#!/bin/sh\nexit 1", []],
    ["a", "\x7fELF", []],
    ["a.yml", "plugin: cloud\nregion: x", []],
    ["a.toml", "[", []],
    ["a.yml", "version: 1\nplugin: {hosts: {e: }}", ["e"]],
    ["a.yml", "plugin:\nweb: {hosts: {f: }}", ["f"]],
  ])(
    "filesOnly skips scripts, plugins and TOML: the file %s with the content %j gives the hosts %j",
    async (name, text, hosts) => {
      expect(await hostsIn({ [name]: text }, true)).toEqual(hosts);
    },
  );

  test("accepts /dev/null but rejects other devices", async () => {
    expect((await loadInventory(["/dev/null"])).hosts.size).toBe(0);
    await expect(loadInventory(["/dev/zero"])).rejects.toThrow("a pipe, a socket or a device");
  });
});

test("a comma-separated host list is a source, and an error in it has a column", async () => {
  expect((await loadInventory(["a,b"])).sources).toEqual(["a,b"]);
  expect(await rejectionFieldsOf(loadInventory(["a,b:0"]))).toMatchObject({ at: "1:3", length: 3 });
});

test("a file ending in .ini is never parsed as YAML", async () => {
  await expect(loadInventory(["h.ini"], { cwd: directoryWith({ "h.ini": "all:\n" }) })).rejects.toThrow(
    "not a valid host:port",
  );
});

describe("an inventory script", () => {
  const run = (script: string) => loadInventory(["i"], { cwd: directoryWith({ i: `#!/bin/sh\n${script}` }) });
  const prints = (json: unknown) => `echo '${JSON.stringify(json)}'`;
  const varsOf = (all: Iterable<{ name: string; vars: ReadonlyMap<string, Variable> }>) =>
    [...all].flatMap(({ name, vars }) =>
      [...vars].map(
        ([key, each]) => `${name} ${key}=${each.kind === "template" && sourceNodeToPlainData(each.node)}`,
      ),
    );

  test("provides groups, their children and variables, and host variables", async () => {
    const inventory = await run(
      prints({
        top: { children: ["web", "empty"], vars: { a: 1 } },
        web: ["w1", "w2"],
        _meta: { hostvars: { w1: { b: 2 } } },
      }),
    );
    const hosts = ["w1", "w2"];
    expect(hostsByGroup(inventory)).toEqual({ all: hosts, ungrouped: [], top: hosts, web: hosts, empty: [] });
    expect(varsOf([...inventory.groups.values(), ...inventory.hosts.values()])).toEqual([
      "top a=1",
      "w1 b=2",
    ]);
  });

  test("without _meta is queried for each host, and may print nothing for one", async () => {
    const { hosts } = await run(
      `case $2 in a) ${prints({ x: 1 })};; b) ;; *) ${prints({ web: ["a", "b"] })};; esac`,
    );
    expect(varsOf(hosts.values())).toEqual(["a x=1"]);
  });

  test.each([
    ["", '"--list" did not print a JSON object'],
    ["echo no token >&2; exit 3", '"--list" exited with code 3: no token'],
    [prints({ g: ["a", 1] }), 'the hosts of group "g" must be a list of names'],
    [prints({ g: { children: "a" } }), 'the children of group "g" must be a list of names'],
    [prints({ g: { vars: [] } }), 'the vars of group "g" must be a JSON object'],
    [prints({ g: ["a"], _meta: { hostvars: { a: 1 } } }), 'the variables of host "a" must be a JSON object'],
  ])("the script %j, which fails or prints an invalid inventory, is rejected", async (script, state) => {
    expect(await rejectionFieldsOf(run(script))).toMatchObject({
      state,
      at: "1:1",
      action: expect.stringMatching(/\/i"$/),
    });
  });
});

describe("sources that are read by Python (tested with a fake Python)", () => {
  function withPython(script: string, files: Record<string, string>): string {
    const cwd = directoryWith({
      ...files,
      "bin/python3": `#!/bin/sh\n${script}`,
      "lib/python3/site-packages/ansible/module_utils/basic.py": "",
    });
    vi.stubEnv("VIRTUAL_ENV", cwd);
    vi.stubEnv("PATH", join(cwd, "bin"));
    onTestFinished(() => void vi.unstubAllEnvs());
    return cwd;
  }

  test("TOML dates stay dates", async () => {
    const json =
      '{"web": {"hosts": {"a": {"days": [{"__provision_time": "2026-01-02"}, {"b": "2026-01-02"}]}}}}';
    const { hosts } = await loadInventory(["h.toml"], {
      cwd: withPython(`echo '${json}'`, { "h.toml": "" }),
    });
    expect(hosts.get("a")?.vars.get("days")).toMatchObject({
      node: { items: [{ value: "2026-01-02", time: true }, { kind: "map" }] },
    });
  });

  test("a TOML parse error reports the last line of Python's error output", async () => {
    const cwd = withPython("printf 'Traceback\\nhere\\nInvalid value\\n' >&2; exit 1", { "h.toml": "" });
    expect((await rejectionFieldsOf(loadInventory(["h.toml"], { cwd }))).state).toBe("Invalid value");
  });

  test("a plugin gets the earlier sources, and the vault passwords on stdin", async () => {
    const script = `shift 3; read -r heard; echo "{\\"g\\": {\\"vars\\": {\\"sources\\": \\"$*\\", \\"heard\\": $heard}}}"`;
    const cwd = withPython(script, {
      hosts: "b",
      program: "#!/bin/sh\necho {}",
      "p.yml": "plugin: constructed",
    });
    const vaultSecrets = [{ id: "prod", password: () => Buffer.from("abc") }];
    const { groups } = await loadInventory(["a[1:2],", "hosts", "program", "p.yml"], { cwd, vaultSecrets });
    expect(
      [...(groups.get("g")?.vars.values() ?? [])].map(
        (each) => each.kind === "template" && sourceNodeToPlainData(each.node),
      ),
    ).toEqual([
      `a1,a2, ${cwd}/hosts ${cwd}/program ${cwd}/p.yml --list`,
      [[["prod", "YWJj"]], [], [], true, {}],
    ]);
  });
});

describe("reading an inventory", () => {
  const hostsOf = async (
    files: Record<string, string>,
    source = ".",
    options: Parameters<typeof loadInventory>[1] = {},
  ) => [...(await loadInventory([source], { cwd: directoryWith(files), ...options })).hosts.keys()];

  test("non-inventory files in a directory's files/ and templates/ are skipped", async () => {
    const files = {
      hosts: "a",
      "files/servers": "b",
      "files/tls/key.pem": "-----BEGIN KEY-----\nsecret\n",
      "files/start.sh": "#!/bin/sh\nexit 1",
      "templates/motd.j2": "hello\nto {{ you }}",
    };
    const warnings: string[] = [];
    expect(await hostsOf(files, ".", { warn: (text) => warnings.push(text) })).toEqual(["b", "a"]);
    expect(warnings).toHaveLength(3);
    await expect(hostsOf({ hosts: "a", "more/motd": "to {{ you }}" })).rejects.toThrow("motd");
  });

  test("a directory's backups, documents and variable files are skipped, and its other files are read in byte order", async () => {
    const endings = ".pyc .pyo .swp .bak ~ .rpm .md .txt .rst .orig .ini .cfg .retry".split(" ");
    const passed = [
      ...endings.map((ending) => `x${ending}`),
      "README",
      "LICENSE",
      "Makefile",
      "Vagrantfile",
      "vars_plugins/x",
      "host_vars/x",
      "group_vars/x",
      "sub/README",
    ];
    const files = {
      ...Object.fromEntries(passed.map((name) => [name, "passed"])),
      "😀": "d",
      ｚ: "c",
      "a.md.x": "b",
      B: "a",
    };
    expect(await hostsOf(files)).toEqual(["a", "b", "c", "d"]);
    expect(
      await hostsOf({ "a.ini": "a", "b.x": "b", c1: "c" }, ".", {
        ignoredEndings: [".x"],
        ignoredPatterns: [/^z/, /\d/],
      }),
    ).toEqual(["a"]);
  });

  test.each([
    ["h", "\n \n# c\nall: #\n  hosts: a", ["a"]],
    ["h", "all:\r\n  hosts: a\r\n", ["a"]],
    ["h", "all: # c\r\n  hosts: a\r\n", ["a"]],
    ["h", "a:22 x={} # c\nb", ["a", "b"]],
    ["h.yml", "a\n[web]\nb", ["a", "b"]],
    ["h.yml", "all:\n  hosts: a\n  vars:\n    x: [web]", ["a"]],
    ["h", "---\nall: {hosts: a}", ["a"]],
    ["h", "; a:\nb", ["b"]],
    ["h.yaml", "all: {hosts: a}", ["a"]],
    ["h.json", '"all": {"hosts": "a"}', ["a"]],
    ["h.yml", "[a.b-c:children]\nall-d\n[all-d:hosts]\ne", ["e"]],
    ["a,b", "c", ["c"]],
  ])(
    "the format is detected: the file %s with the content %j gives the hosts %j",
    async (name, text, hosts) => expect(await hostsOf({ [name]: text }, name)).toEqual(hosts),
  );

  test("the names in a comma-separated host list are trimmed, and their columns are recorded", async () => {
    const { hosts } = await loadInventory(["ab,a:22, c "], { cwd: root });
    expect([...hosts.keys()]).toEqual(["ab", "a", "c"]);
    expect(hosts.get("a")?.span).toEqual({
      file: "ab,a:22, c ",
      line: 1,
      column: 4,
      length: 4,
      sourceLine: "ab,a:22, c ",
    });
  });

  test("sanitizes group names on request", async () => {
    const { groups } = await loadInventory(["h"], {
      cwd: directoryWith({ h: "[1-a.2]" }),
      validGroupNames: true,
    });
    expect([...groups.keys()]).toEqual(["all", "ungrouped", "__a_2"]);
  });

  test.each([
    ["h.yml", "a: {hosts: {a: , a: }}", ["duplicate key", "both a host name and a group name"]],
    ["h", "[a]\na", ["both a host name and a group name"]],
  ])("the file %s with the content %j loads with warnings", async (name, text, said) => {
    const warn = vi.fn();
    await hostsOf({ [name]: text }, name, { warn });
    expect(warn.mock.calls.map(([message]) => message)).toEqual(
      said.map((words) => expect.stringContaining(words)),
    );
  });

  test("the decryptor receives a vault file's location, and a binary file counts as an inventory script", async () => {
    const decrypt = vi.fn(() => "a");
    expect(
      await hostsOf({ h: "$ANSIBLE_VAULT;", elf: "\x7fELF\x02\0" }, ".", { decrypt, filesOnly: true }),
    ).toEqual(["a"]);
    expect(decrypt.mock.calls).toEqual([
      ["$ANSIBLE_VAULT;", { file: expect.stringMatching(/\/h$/), line: 1, column: 1 }],
    ]);
  });

  const holds = "a group must be a mapping with hosts:, children: or vars:";
  test.each<[string, string, object]>([
    [
      "sub/hots",
      "",
      {
        action: 'read inventory "sub/hots"',
        why: expect.stringContaining("a comma"),
        fix: 'write "sub/hosts"',
      },
    ],
    [
      "/dev/zero",
      "",
      {
        why: expect.stringContaining("more than once"),
        fix: expect.stringContaining("save the inventory to a file"),
      },
    ],
    [
      "docs",
      "",
      {
        why: expect.stringContaining("skipped"),
        fix: expect.stringMatching(/^specify the file: -i \S+\/docs\/a.ini$/),
      },
    ],
    ["h.yml", "\x7fELF", { fix: expect.stringMatching(/^chmod \+x \S+\/h.yml$/) }],
    [
      "h.yml",
      "text",
      { why: expect.stringContaining("a mapping of groups"), fix: "start the file with all:" },
    ],
    ["h.yml", "1: {}", { fix: 'write "1":' }],
    ["h.yml", "g: {hosts: {2: }}", { fix: 'write "2":' }],
    ["h.yml", "g: [a]", { action: expect.stringContaining("h.yml"), why: holds }],
    ["h.yml", "g: {host: }", { why: holds }],
    ["h.yml", "g: {vars: a}", { why: '"vars" must be a mapping', fix: undefined }],
    [
      "h.yml",
      "g: {hosts: {my_ansible_a: b}}",
      {
        why: "a host entry must be empty or a mapping of variables",
        fix: 'write "my_ansible_a:", with name: value below it',
      },
    ],
    [
      "h.yml",
      "#!/bin/sh\nseq 21 >&2; exit 1",
      {
        state: expect.stringMatching(/^"--list" exited with code 1: 2\n3\n[\d\n]+\n21$/),
        why: expect.stringContaining("is run with --list"),
        fix: expect.stringMatching(/^check the output of: \S+\/h.yml --list$/),
      },
    ],
  ])(
    "the invalid source %s with the content %j fails with an explanation or a suggested fix",
    async (source, text, said) => {
      expect(
        await rejectionFieldsOf(
          hostsOf({ "h.yml": text, "sub/hosts": "", "docs/a.ini": "", "docs/b.ini": "" }, source),
        ),
      ).toMatchObject(said);
    },
  );

  test("a script may print megabytes of output for --list, and an empty line for --host", async () => {
    const program = `#!/bin/sh\nif [ "$1" = --list ]; then printf '{"g": ["a"]}%2000000s' ''; else echo; fi`;
    expect(await hostsOf({ h: program }, "h")).toEqual(["a"]);
  });
});

test("a host's variable layers are named and follow Ansible's precedence, with vars files overriding vars plugins", async () => {
  const files = ["i", "p"].flatMap((dir) =>
    ["group_vars/all", "group_vars/x", "host_vars/x"].map((name) => [`${dir}/${name}`, "v: 1"]),
  );
  const cwd = directoryWith({
    ...Object.fromEntries(files),
    "i/a": "[x]\nx v=1",
    "i/b": "",
    "p/host_vars/x": "v: 1\nv: 2",
  });
  const inventory = await loadInventory(["i/a", "i/b"], { cwd });
  const [warn, beside] = [vi.fn(), join(cwd, "i")];
  const variables = ({ name, folder }: { name: string; folder: string }) => ({
    json: name === "x" && folder === beside ? '{"v": 1}' : "{}",
  });
  const layers = new InventoryVariableLayers(inventory, {
    playbookDirs: [join(cwd, "p"), beside],
    plugins: { variables, rolesWithVariables: () => [] } as never,
    warn,
  });
  const origins = [...inventory.hosts.values()]
    .flatMap((host) => layers.ofHost(host))
    .map((vars) => vars.get("v")?.origin);
  expect(origins.map((each) => each?.layer)).toEqual([
    "group_vars of group all, beside the inventory",
    "group_vars of group all, beside the playbook",
    "plugins, of group x",
    "group_vars of group x, beside the inventory",
    "group_vars of group x, beside the playbook",
    "inventory line of host x",
    "plugins, of host x",
    "host_vars of host x, beside the inventory",
    "host_vars of host x, beside the playbook",
  ]);
  expect([origins[2]?.span?.file, origins[7]?.span?.file]).toEqual([beside, join(beside, "host_vars/x")]);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("duplicate key"), expect.anything(), "duplicate-key"],
  ]);
});

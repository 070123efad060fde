import { expect, test } from "vitest";
import { hostsByGroup } from "../../../src/provisioning/inventory/group-order.ts";
import {
  type LoadInventoryOptions,
  loadInventory,
} from "../../../src/provisioning/inventory/load-inventory.ts";
import { directoryWith } from "../project-files.ts";

async function read(files: Record<string, string>, options: LoadInventoryOptions = {}) {
  const said: string[] = [];
  const inventory = await loadInventory([directoryWith(files)], {
    ...options,
    warn: (text) => said.push(text),
  });
  return { hosts: [...inventory.hosts.keys()], groups: hostsByGroup(inventory), said };
}

const yaml = "all:\n  hosts: b";

test.each([
  ["hosts.yml.example", yaml],
  ["cloud.yml.off", "plugin: cloud"],
  ["terraform.tfstate", '{"version": 4}'],
  ["admin.conf", "kind: Config"],
  ["hosts.j2", "[web]\nb\n{% for x in y %}"],
  ["main.tf", 'resource "x" "y" {}'],
  ["known_hosts", "b ssh-ed25519 AAAA"],
  ["deploy", "-----BEGIN KEY-----\nsecret"],
  ["map.png", "b\0"],
  ["vault.yml", "password: secret\nports: [1]"],
  ["users.yml", "users: [{name: b}]"],
  ["play.yml", "- hosts: all"],
])("the stray file %s in an inventory directory is skipped with a warning", async (name, text) => {
  expect(await read({ hosts: "a", [name]: text })).toMatchObject({
    hosts: ["a"],
    said: [expect.stringMatching(`^skipping ".*/${name}"`)],
  });
});

test.each([
  ["hosts.prod", "b c"],
  ["web", "\0locked"],
  ["web", "b: 22"],
  ["web.yml", "web: {hsots: {b: {x: 1}}}"],
  ["web.yml", "web: {b: }"],
  ["web.yml", "web: {b: {ansible_host: c}}"],
  ["web.yml", "web: [b]"],
  ["web.yml", "web:\nhosts: {b: {x: 1}}"],
  ["web.yml", "- b"],
  ["web.yml", "- web: {hosts: b}"],
  ["web.yml", "web: {"],
  ["hosts.yml", "web: b"],
  ["web.py", "#!/bin/sh\nexit 1"],
])(
  "the invalid file %s with %j is an error instead of being skipped, because it might define hosts",
  async (name, text) => {
    await expect(read({ hosts: "a", [name]: text })).rejects.toThrow(name);
  },
);

test("a file that Ansible reads as inventory is read whatever its name", async () => {
  const files = { a: "[g]\na", "b.inv": yaml, "c.example": "c\n[p:children]\ng" };
  expect((await read(files, { yamlEndings: [".inv"] })).hosts).toEqual(["a", "b", "c"]);
});

test.each([
  ["ini", "a"],
  ["ansible.builtin.yaml", "b"],
  ["script", "c"],
])("with enable_plugins = %s, other formats in an inventory directory are ignored", async (plugin, host) => {
  const files = { a: "a", "b.yml": yaml, c: `#!/bin/sh\necho '{"g": ["c"]}'`, "d.toml": "[" };
  expect((await read(files, { enabledPlugins: [plugin] })).hosts).toEqual([host]);
});

test("a directory with only stray files is an error, not an empty inventory", async () => {
  await expect(read({ "hosts.yml.example": yaml })).rejects.toThrow("contains no inventory");
});

test("a child group that no earlier file declares is ignored with a warning", async () => {
  const { groups, said } = await read({ a: "[db]\na", b: "[p:children]\nweb\ndb", c: "[web]\nc" });
  expect([groups["p"], said]).toEqual([["a"], [expect.stringContaining('"web"')]]);
});

test.each([
  ["hosts.yml.example", yaml],
  ["groups", "[p:children]\ngone"],
])("any_unparsed_is_failed makes the unparsable file %s an error", async (name, text) => {
  await expect(read({ hosts: "a", [name]: text }, { refusesUnread: true })).rejects.toThrow(name);
});

test("a file that ends in .config can configure the constructed plugin", async () => {
  const options = { enabledPlugins: ["ini", "constructed"], filesOnly: true };
  expect(await read({ a: "a", "b.config": "plugin: constructed" }, options)).toMatchObject({
    hosts: ["a"],
    said: [],
  });
});

test("an empty -i path is rejected instead of loading the working directory", async () => {
  const cwd = directoryWith({ production: "a", "site.yml": "- hosts: all" });
  await expect(loadInventory([""], { cwd })).rejects.toThrow("the path is empty");
});

test("an inventory file in files/ may use a group from another file as a child group", async () => {
  expect((await read({ a: "[g]\na", "files/hosts": "b\n[p:children]\ng" })).hosts).toEqual(["a", "b"]);
});

test.each(["web: &web\n  hosts: b", "web: {hosts: b}"])(
  "%j is read as YAML even without a file extension",
  async (hosts) => {
    expect((await read({ hosts })).hosts).toEqual(["b"]);
  },
);

test("a file named hosts.yml may hold INI host lines without a section", async () => {
  expect((await read({ "hosts.yml": "# Ours.\na x=1\nb:22\n" })).hosts).toEqual(["a", "b"]);
});

/** The inventory that results from any source format: its groups, their order, and the reports about typos. */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { JsonValue } from "../../../src/base/data/json.ts";
import { expandRange } from "../../../src/provisioning/inventory/expand-range.ts";
import { groupNamesOf, groupsOfHost, hostsByGroup } from "../../../src/provisioning/inventory/group-order.ts";
import { parseHostAddress } from "../../../src/provisioning/inventory/host-address.ts";
import { InventoryVariableLayers, type Variables } from "../../../src/provisioning/inventory/host-layers.ts";
import type {
  Inventory,
  InventoryGroup,
  InventoryHost,
} from "../../../src/provisioning/inventory/inventory.ts";
import { InventoryBuilder } from "../../../src/provisioning/inventory/inventory-builder.ts";
import { loadInventory } from "../../../src/provisioning/inventory/load-inventory.ts";
import {
  isImplicitLocalhost,
  matchPattern,
  resolveLocalhostAlias,
} from "../../../src/provisioning/inventory/match-pattern.ts";
import { parseIni } from "../../../src/provisioning/inventory/parse-ini.ts";
import { parseYamlInventory } from "../../../src/provisioning/inventory/parse-yaml-inventory.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import type { Plugins } from "../../../src/provisioning/vars/plugins.ts";
import { directoryWith, errorFieldsOf } from "../project-files.ts";

function ini(text: string, warnings: string[] = [], builder = new InventoryBuilder()): Inventory {
  parseIni(text, "hosts", builder);
  return builder.build([], (message) => warnings.push(message));
}
function yaml(text: string, warnings: string[] = []): Inventory {
  const builder = new InventoryBuilder();
  parseYamlInventory(parseYaml(text, "h.yml"), "h.yml", builder, (message) => warnings.push(message));
  return builder.build([]);
}
const hostOf = (inventory: Inventory, name: string) => inventory.hosts.get(name) as InventoryHost;
const valuesOf = (vars: Variables): Record<string, JsonValue> =>
  Object.fromEntries(
    [...vars].map(([name, each]) => [
      name,
      each.kind === "data" ? each.value : sourceNodeToPlainData(each.node),
    ]),
  );

describe("groups", () => {
  test("are ordered by their greatest depth, then by priority, then by name", () => {
    const inventory = ini(
      "[c]\nh\n[b]\nh\n[a]\nh\n[a:vars]\nansible_group_priority=10\n[deep]\nh\n[mid:children]\ndeep\n[top:children]\nmid\ndeep\n[B]\nh\n[d]\nh\n[d:vars]\nansible_group_priority=0",
    );
    const order = groupsOfHost(inventory, hostOf(inventory, "h")).map(
      ({ name, depth }) => `${name} ${depth}`,
    );
    expect(order).toEqual(["all 0", "d 1", "B 1", "b 1", "c 1", "top 1", "a 1", "mid 2", "deep 3"]);
    expect(groupNamesOf(inventory, hostOf(inventory, "h"))).toEqual([
      "B",
      "a",
      "b",
      "c",
      "d",
      "deep",
      "mid",
      "top",
    ]);
  });

  test('a host is in "ungrouped" only if no group other than "all" lists it', () => {
    const inventory = ini("a\n[all]\nb\n[web]\na");
    expect(hostsByGroup(inventory)).toEqual({ all: ["b", "a"], ungrouped: ["b"], web: ["a"] });
    expect(hostsByGroup(inventory)).toBe(hostsByGroup(inventory));
    expect(["a", "b"].map((name) => groupNamesOf(inventory, hostOf(inventory, name)))).toEqual([
      ["web"],
      ["ungrouped"],
    ]);
  });

  test("a group with a sanitized name is still found by its original name, and keeps non-ASCII letters", () => {
    const inventory = ini("[é-1]\nh\n[é-1:vars]\na=1\n[p.q:children]\né-1", [], new InventoryBuilder(true));
    expect([hostOf(inventory, "h").groups, inventory.groups.get("p_q")?.children]).toEqual([
      ["é_1"],
      ["é_1"],
    ]);
  });

  test("list their own hosts first, then those of their child groups, level by level", () => {
    const inventory = ini("[top]\nt\n[top:children]\na\nb\n[a:children]\ndeep\n[deep]\nd\n[a]\na1\n[b]\nb1");
    expect(hostsByGroup(inventory)["top"]).toEqual(["t", "a1", "b1", "d"]);
  });

  test("keep their names unless valid names are enforced", () => {
    const names = (builder: InventoryBuilder) => [...ini("[1web-a]\nh", [], builder).groups.keys()].at(-1);
    expect([names(new InventoryBuilder()), names(new InventoryBuilder(true))]).toEqual(["1web-a", "_web_a"]);
  });
});

test.each([
  [
    "[web]\nweb",
    '"web" is both a host name and a group name (hosts:1): host patterns match the host, except after ! or &, where they match the group',
  ],
  [
    "a:22\na:23",
    'port 23 is ignored: host "a" was already defined with port 22 in hosts:1 (set ansible_port=23)',
  ],
  [
    "a\na:23",
    'port 23 is ignored: host "a" was already defined without a port in hosts:1 (set ansible_port=23)',
  ],
  ["a\nb[1:0]", "this host range is empty because its start is greater than its end"],
  ["ab#2", 'everything after this "#" is ignored as a comment: add a space before it'],
])("the INI inventory %j is parsed with a warning", (text, warning) => {
  const warnings: string[] = [];
  expect([...ini(text, warnings).hosts.keys()]).toEqual([/^\w+/m.exec(text)?.[0]]);
  expect(warnings).toEqual([warning]);
});

test("a host named like a group causes no warning if only an inventory script declared that group", () => {
  const [builder, warnings] = [new InventoryBuilder(), [] as string[]];
  builder.addGroup("web");
  ini("web", warnings, builder);
  expect(warnings).toEqual([]);
  ini("[web]", warnings, builder);
  expect(warnings).toEqual([expect.stringContaining("both a host name and a group name")]);
});

test.each<[string, object]>([
  ["[a:children]\nall", { why: '"all" is the parent of every group' }],
  ["[a:children]\na", { why: "a group cannot be its own child" }],
  [
    "[a]\n[b:children]\na\n[a:children]\nb",
    { why: '"a" is already a descendant of "b", so "b" cannot be a child of "a"' },
  ],
  [
    "[a]\n[a:vars]\nansible_group_priority =  high",
    { state: "ansible_group_priority must be an integer", at: "3:27" },
  ],
  ["[a:children]\nb", { state: '[a:children] lists group "b", which is not defined' }],
  ["[a]\n[a:vars]\nansible_group_priority=1.5", { fix: "write a number such as 10" }],
  ["ungrouped", { state: '"ungrouped" is both a host name and a group name' }],
  ["all", { state: '"all" is both a host name and a group name' }],
  ["[web children]", { fix: "write [web:children]" }],
  ["[web vars]", { fix: "write [web:vars]" }],
  ["[web host]", { fix: "write [web:hosts]" }],
  ["[web", { fix: "write [web]" }],
  ["[web:childs]", { fix: 'write ":children" instead of ":childs"' }],
  ["[web:var]", { fix: 'write ":vars" instead of ":var"' }],
  ["[web:other]", { fix: undefined }],
  ["[all:vars]\nport: 22", { fix: "write port=22" }],
  ["[all:vars]\nport", { fix: undefined }],
  ["h port =22", { fix: "write key=value without spaces around =" }],
  ["h other", { fix: "list one host per line, and write variables as name=value" }],
  ["- h", { state: "expected a host name, found a dash" }],
  ["{{name}}", { state: "expected a host name, found a template" }],
  ["''", { state: "a host has an empty name" }],
  ["web[1-3].lan", { fix: 'write "web[1:3].lan"' }],
  ["web[1:3", { fix: 'write "web[1:3]"' }],
  ["web[c:a]", { fix: undefined }],
  ["web:", { fix: "remove the colon; if the file is YAML, give it a .yml extension" }],
  ["web:ssh", { fix: 'write "web", or add a port number after the colon' }],
  ["web:0", { state: "port 0 is out of range" }],
  ["web:65536", { state: "port 65536 is out of range" }],
])("the INI text %j is rejected with a helpful error", (text, said) => {
  expect(errorFieldsOf(() => ini(text))).toMatchObject(said);
});

test("ports range from 1 to 65535, comments begin with # or ;, and names need not be valid DNS names", () => {
  const { hosts } = ini("\n# one\n; two\n\na:1\nb:65535\nc- x=;");
  expect([...hosts.values()].map(({ name, vars }) => [name, valuesOf(vars)])).toEqual([
    ["a", { ansible_port: 1 }],
    ["b", { ansible_port: 65535 }],
    ["c-", { x: ";" }],
  ]);
});

test("parsing stops after 100 errors", () => {
  expect(errorFieldsOf(() => ini("h x\n".repeat(102))).also).toHaveLength(99);
});

test("a line may have 100,000 characters", () => {
  expect(ini(`h x=${"a".repeat(99_996)}`).hosts.size).toBe(1);
});

test("ranges expand to at most 50,000 hosts, alone or combined", () => {
  const tooMany = { problem: "the range expands to more than 50000 hosts" };
  expect(expandRange("[1:50000]")).toHaveProperty("names.length", 50_000);
  expect(["[0:50000]", "[1:99999999999]", "[1:250]-[0:200]"].map(expandRange)).toEqual([
    tooMany,
    tooMany,
    tooMany,
  ]);
});

test("an inventory has at most 50,000 hosts", () => {
  const builder = new InventoryBuilder();
  const add = (names: string[]) => builder.addHosts({ names, group: "all", file: "hosts" });
  add(Array.from({ length: 50_000 }, (_, at) => `h${at}`));
  expect(() => add(["more"])).toThrow("the inventory has more than 50000 hosts");
});

test.each([
  ...[
    "::",
    "::1",
    "fe80::",
    "1:2:3:4:5:6:7:8",
    "1:2:3::5:6:7:8",
    "::ffff:192.0.2.1",
    "1:2:3:4:5:6:192.0.2.1",
  ].map((text) => [text, true] as const),
  ...[
    "1::2::3",
    ":::",
    "1:2:3",
    "1:2:3:4::5:6:7:8",
    ":1:2:3:4:5:6:7:8",
    "1:2:3:4:5:6:7:8:",
    ":1::2",
    "1::2:",
    "1::zz",
    "zz::192.0.2.1",
    "1:zz::192.0.2.1",
    "::1:zz:192.0.2.1",
    "1:2:3:4:5:6:7:192.0.2.1",
  ].map((text) => [text, false] as const),
])("only a valid IPv6 address is accepted in brackets (address: %s, valid: %s)", (host, isOne) => {
  expect(parseHostAddress(`[${host}]:22`)).toEqual(isOne ? { host, port: 22 } : undefined);
});

describe("in a YAML inventory", () => {
  test("scalar values next to groups and sections are skipped with a warning", () => {
    const warnings: string[] = [];
    expect([
      ...yaml("version: 2\nweb: {owner: ann, vars: , hosts: {a: [], b: ''}}", warnings).hosts.keys(),
    ]).toEqual(["a", "b"]);
    expect(warnings).toEqual([
      'skipping "version": not a valid group definition',
      'skipping "owner" in group "web": group variables belong under "vars:"',
    ]);
  });

  test.each<[string, object]>([
    ["web: {ansible_user: ann}", { fix: 'indent it under "vars:"' }],
    ["web: text", { state: 'group "web" is a scalar' }],
    ["web: [a]", { state: 'group "web" is a list' }],
    ["web: {host: a}", { fix: 'write "hosts:"' }],
    ["web: {hosts: {1: }}", { state: "the host name 1 is not a string" }],
    ["web: {hosts: {a: [x]}}", { fix: 'write "a:", with name: value below it' }],
    [
      "web: {hosts: {ansible_user: ann}}",
      { fix: "indent the variable under its host, or move it under vars:" },
    ],
  ])("the invalid inventory %j is rejected with an explanation or a suggested fix", (text, said) => {
    expect(errorFieldsOf(() => yaml(text))).toMatchObject(said);
  });
});

describe("host patterns", () => {
  test("localhost resolves to the name that the inventory uses for the controller", () => {
    const inventory = ini("127.0.0.1\nweb");
    const names = ["localhost", "127.0.0.1", "web", "other"];
    expect(names.map((name) => isImplicitLocalhost(name, inventory))).toEqual([true, false, false, false]);
    expect(names.map((name) => resolveLocalhostAlias(name, inventory))).toEqual([
      "127.0.0.1",
      "127.0.0.1",
      "web",
      "other",
    ]);
  });

  test.each([
    ["~(?:a|b)1", ["a1", "b1"]],
    ["~a1:~b1", ["a1", "b1"]],
    ["::1", ["::1"]],
    ["all,!fe80::1", ["a1", "b1", "c"]],
    ["c", ["c"]],
    ["@at 12:00", ["b1"]],
  ])("the pattern %s selects the hosts %j", (pattern, hosts) => {
    const cwd = directoryWith({ "at 12:00": "b1\n" });
    expect(matchPattern(pattern, ini("[c]\na1\nb1\n[d]\nc\nfe80::1"), { cwd })).toEqual(hosts);
  });

  test("the subscript [0] on a host selects that host", () => {
    expect(matchPattern("a1[0]", ini("a1\nb1"))).toEqual(["a1"]);
  });

  test("onUnmatched receives a suggestion for a name that matches nothing", () => {
    const near: unknown[] = [];
    expect(matchPattern("wbe", ini("[web]\na"), { onUnmatched: (each) => near.push(each.near) })).toEqual([]);
    expect(near).toEqual(["web"]);
  });

  test("an error lists up to twelve hosts, then an ellipsis", () => {
    const why = (hosts: string) => errorFieldsOf(() => matchPattern("nobody", ini(hosts))).why;
    const twelve = "the available hosts are a, b, c, d, e, f, g, h, i, j, k, l";
    expect([why("[a:l]''"), why("[a:m]''")]).toEqual([twelve, `${twelve}, …`]);
  });
});

describe("variable files", () => {
  const files = {
    "inventory/hosts": "[web]\nh",
    "inventory/group_vars/web.yml": "{near: web, map: {a: 1, b: 1}}",
    "inventory/group_vars/all.yml": "{near: all, far: all}",
    "inventory/host_vars/h.yml": "map: {b: 2}",
    "play/group_vars/all.yml": "{near: play, far: play}",
    "other/host_vars/h.yml": "mine: 1",
    "play/group_vars/web.yml": "own: play",
  };
  async function layersOf(playbooks: string, plugins?: Plugins, mergesMaps = false) {
    const cwd = directoryWith(files);
    const inventory = await loadInventory(["inventory/hosts"], { cwd, mergesMaps });
    const layers = new InventoryVariableLayers(inventory, { playbookDirs: [join(cwd, playbooks)], plugins });
    return { layers, host: hostOf(inventory, "h"), web: inventory.groups.get("web") as InventoryGroup };
  }

  test('the group_vars of a specific group override those of "all" from any directory, and mappings are merged only if merging is enabled', async () => {
    const { layers, host } = await layersOf("play");
    expect(valuesOf(layers.merged(host))).toEqual({ near: "web", far: "play", own: "play", map: { b: 2 } });
    const merging = await layersOf("play", undefined, true);
    expect(valuesOf(merging.layers.merged(merging.host))["map"]).toEqual({ a: 1, b: 2 });
  });

  test("ofGroup includes the group_vars next to the playbook only if withPlaybooks is true", async () => {
    const { layers, web } = await layersOf("play");
    const names = (withPlaybooks: boolean) =>
      layers.ofGroup(web, withPlaybooks).flatMap((vars) => [...vars.keys()]);
    expect([names(false), names(true)]).toEqual([
      ["near", "map"],
      ["near", "map", "own"],
    ]);
  });

  test("ofHostAlone includes the host_vars next to the playbook only if withPlaybooks is true", async () => {
    const { layers, host } = await layersOf("other");
    expect([false, true].map((asked) => layers.ofHostAlone(host, asked).map(valuesOf))).toEqual([
      [{}, { map: { b: 2 } }],
      [{}, { map: { b: 2 } }, { mine: 1 }],
    ]);
  });

  const rolesWithVariables = (): readonly string[] => [];

  test("the search for vars plugins is not repeated until a role adds one", async () => {
    let roles: readonly string[] = [];
    let searches = 0;
    const variables: Plugins["variables"] = () => {
      searches++;
      return roles.length === 0 ? undefined : { json: '{"found": 1}' };
    };
    const { layers, host } = await layersOf("play", {
      variables,
      rolesWithVariables: () => roles,
    } as Plugins);
    expect([layers.merged(host).has("found"), searches]).toEqual([false, 1]);
    roles = ["role"];
    expect(layers.merged(host).has("found")).toBe(true);
  });

  test("vars plugins are searched for next to the playbook, and can request the inventory", async () => {
    const asked: unknown[] = [];
    const variables: Plugins["variables"] = ({ near, inventory }) => void asked.push([near, inventory()]);
    const { layers, host } = await layersOf("play", { variables, rolesWithVariables } as Plugins);
    layers.ofHostAlone(host, false);
    expect(asked).toMatchObject([[[expect.stringMatching(/\/play$/)], { hosts: [{ name: "h" }] }]]);
  });

  test("each vars file is read once, even if the playbook is next to the inventory", async () => {
    const { layers, host } = await layersOf("inventory");
    const [first, again] = [layers.ofHost(host), layers.ofHost(host)];
    expect(first.map((vars, at) => vars === again[at])).toEqual([true, true, true]);
  });

  test("vars files override the results of vars plugins in the same directory", async () => {
    const variables: Plugins["variables"] = ({ of }) => ({
      json: of === "host" ? '{"map": 0, "found": 1}' : "{}",
    });
    const { layers, host } = await layersOf("inventory", { variables, rolesWithVariables } as Plugins);
    expect(valuesOf(layers.merged(host))).toEqual({ near: "web", far: "all", map: { b: 2 }, found: 1 });
  });
});

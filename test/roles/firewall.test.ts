/** The addresses that the firewall admits: the role's template, rendered from host facts and the previous rules. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { JsonObject, JsonValue } from "../../src/base/data/json.ts";
import { builtinModuleCatalogue } from "../../src/provisioning/modules/index.ts";
import { loadPlaybook } from "../../src/provisioning/playbook/load-playbook.ts";
import { render, renderTemplateFile } from "../../src/provisioning/vars/render.ts";
import type { RenderContext } from "../../src/provisioning/vars/render-context.ts";
import type { Variable } from "../../src/provisioning/vars/variable.ts";

const root = join(import.meta.dirname, "../..");
const [play] = loadPlaybook(join(root, "site.yml"), {
  catalogue: builtinModuleCatalogue,
  rolesPath: [],
}).plays;
const role = play?.roles.find(({ role: { name } }) => name === "firewall")?.role;
if (role === undefined) throw new Error("site.yml has no firewall");

const data = (value: JsonValue): Variable => ({ kind: "data", value, origin: { layer: "test" } });
const networkInterface = (address: string, more: JsonObject = {}): JsonObject => ({
  type: "ether",
  ipv4: { address },
  ...more,
});
const facts = (cards: JsonObject): JsonObject => {
  const all = Object.values(cards) as { ipv4?: { address: string }; ipv6?: { address: string }[] }[];
  return {
    ansible_interfaces: ["lo", ...Object.keys(cards)],
    ...Object.fromEntries(
      Object.entries(cards).map(([name, value]) => [`ansible_${name.replaceAll("-", "_")}`, value]),
    ),
    ansible_all_ipv4_addresses: all.flatMap(({ ipv4 }) => ipv4?.address ?? []),
    ansible_all_ipv6_addresses: all.flatMap(({ ipv6 }) => ipv6?.map(({ address }) => address) ?? []),
  };
};

interface Run {
  /** Facts and registered results, by host. */
  readonly hosts: Readonly<Record<string, JsonObject>>;
  readonly chosen: readonly string[];
  readonly alive: readonly string[];
}

function contextOf({ hosts, chosen, alive }: Run): RenderContext {
  const names = Object.keys(hosts);
  const own: JsonObject = {
    groups: {
      mesos_masters: names.filter((name) => name.startsWith("m")),
      mesos_slaves: names.filter((name) => name.startsWith("s")),
    },
    ansible_play_hosts: [...alive],
    ansible_play_hosts_all: [...chosen],
  };
  const variables = new Map(Object.entries(own).map(([name, value]) => [name, data(value)]));
  for (const { key, value } of role?.vars?.entries ?? [])
    variables.set(String(key.value), { kind: "template", node: value, origin: { layer: "role" } });
  const scopeOf = (all: ReadonlyMap<string, Variable>) => ({
    lookup: (name: string) => all.get(name),
    names: () => all.keys(),
  });
  return {
    scope: scopeOf(variables),
    searchPath: [],
    hosts: {
      names: () => names,
      context: (name) => {
        const said = new Map(Object.entries(hosts[name] ?? {}).map(([key, value]) => [key, data(value)]));
        return { scope: scopeOf(said), searchPath: [] };
      },
    },
  };
}

const file = join(role.dir, "templates", "members.j2");
/** Returns lines of the form "set: addresses (host)". */
const admittedAddresses = (run: Run): string[] =>
  renderTemplateFile({ text: readFileSync(file, "utf8"), file, language: "j2" }, contextOf(run))
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => line.replace(/^add element inet provision (\w+) \{ (.*) \} # (.*)$/, "$1: $2 ($3)"));

const resolvedNames = (...addresses: string[]): JsonObject => ({
  firewall_named: {
    results: addresses.map((address) => ({ ansible_facts: { getent_ahosts: { [address]: ["STREAM"] } } })),
  },
});
const previousRules = (...lines: string[]): JsonObject => ({
  firewall_before: { content: Buffer.from(lines.join("\n")).toString("base64") },
});
const line = (set: string, addresses: string, who: string): string =>
  `add element inet provision ${set} { ${addresses} } # ${who}`;

test("every address of a host is admitted, except loopback, link-local and container bridge addresses", () => {
  const m1 = facts({
    eth0: networkInterface("10.0.0.1", { ipv6: [{ address: "2001:db8::1" }, { address: "fe80::1" }] }),
    "eth1-2": networkInterface("192.168.0.1"),
    br0: networkInterface("10.9.0.1", { type: "bridge", interfaces: ["eth2", "veth3"] }),
    docker0: networkInterface("172.17.0.1", {
      type: "bridge",
      interfaces: ["veth1"],
      ipv6: [{ address: "fd00::1" }],
    }),
    "br-0123": networkInterface("172.18.0.1", { type: "bridge", interfaces: [] }),
  });
  const hosts = {
    m1: { ...m1, ...resolvedNames("127.0.1.1", "::1") },
    s1: { ...facts({ eth0: networkInterface("10.0.0.2") }), ...resolvedNames("203.0.113.7") },
  };
  expect(admittedAddresses({ hosts, chosen: ["m1", "s1"], alive: ["m1", "s1"] })).toEqual([
    "members: 10.0.0.1, 10.9.0.1, 192.168.0.1 (m1)",
    "members6: 2001:db8::1 (m1)",
    "members: 10.0.0.2 (s1)",
    "members: 203.0.113.7 (their names)",
  ]);
});

const old = [
  line("members", "10.0.0.1", "m1"),
  line("members", "10.0.0.2", "m2"),
  line("members", "10.0.0.22", "m22"),
  line("members6", "2001:db8::3", "m3"),
  line("members", "203.0.113.7", "their names"),
];
const m1 = facts({ eth0: networkInterface("10.0.0.1") });

test("the firewall still admits a host that is down, using stored rules, but not a host removed from the inventory", () => {
  const hosts = {
    m1: { ...m1, ...resolvedNames("203.0.113.8") },
    m2: {},
    m3: {},
    s1: { ...facts({ eth0: networkInterface("10.0.0.4") }), ...resolvedNames(), ...previousRules(...old) },
  };
  expect(admittedAddresses({ hosts, chosen: Object.keys(hosts), alive: ["m1", "s1"] })).toEqual([
    "members: 10.0.0.1 (m1)",
    "members: 10.0.0.2 (m2)",
    "members6: 2001:db8::3 (m3)",
    "members: 10.0.0.4 (s1)",
    "members: 203.0.113.8 (their names)",
  ]);
});

test("a run on some hosts keeps the entries of the other hosts unchanged", () => {
  const hosts = { m1: { ...m1, ...previousRules(...old) }, m2: {}, m3: {} };
  const run = { hosts, chosen: ["m1"], alive: ["m1"] };
  expect(admittedAddresses(run)).toEqual([
    "members: 10.0.0.1 (m1)",
    "members: 10.0.0.2 (m2)",
    "members6: 2001:db8::3 (m3)",
    "members: 203.0.113.7 (their names)",
  ]);
});

test("entries in a host's existing rules file are reused only if they are single IP addresses", () => {
  const bad = [
    "flush ruleset # m2",
    `${line("members", "10.0.0.2 }; flush ruleset; {", "m2")}`,
    line("members", "0.0.0.0/0", "m2"),
  ];
  const hosts = { m1: { ...m1, ...resolvedNames(), ...previousRules(...bad) }, m2: {} };
  expect(admittedAddresses({ hosts, chosen: ["m1", "m2"], alive: ["m1"] })).toEqual([
    "members: 10.0.0.1 (m1)",
  ]);
});

test("the firewall resolves every name by which the cluster's hosts may reach each other", () => {
  const hosts = { m1: { ansible_host: "m1.example.com", zookeeper_address: "10.1.0.1" }, s1: {} };
  const context = contextOf({ hosts, chosen: ["m1", "s1"], alive: ["m1", "s1"] });
  const names = role.vars?.entries.find(({ key }) => key.value === "firewall_names")?.value;
  if (names === undefined) throw new Error("the role has no firewall_names");
  expect(render(names, context)).toBe("m1,m1.example.com,10.1.0.1,m1,m1,s1,s1,s1,s1,s1,");
});

test("after a daemon's port changes, both the old and the new port are closed to outsiders and containers", () => {
  const rules = (own: string, all: string) => [
    `    tcp dport { ${own} } jump members_only`,
    `    ip daddr @members tcp dport { ${all} } jump members_only`,
  ];
  const closed = (registered: JsonObject): JsonValue[] => {
    const context = contextOf({ hosts: { m1: {}, s1: {} }, chosen: ["s1"], alive: ["s1"] });
    const now: JsonObject = {
      ...registered,
      inventory_hostname: "s1",
      firewall_master_ports: [8081],
      firewall_slave_ports: ["5052"],
    };
    const lookup = (name: string) => (now[name] === undefined ? context.scope.lookup(name) : data(now[name]));
    return (role.vars?.entries ?? [])
      .filter(({ key }) => /^firewall_(input|forward)_ports$/.test(String(key.value)))
      .map(({ value }) => render(value, { ...context, scope: { ...context.scope, lookup } }));
  };
  const present = [["5052"], [8081, "5052"]];
  expect(closed({})).toEqual(present);
  expect(closed(previousRules(...rules("5052", "8081, 5052")))).toEqual(present);
  expect(closed(previousRules(...rules("5051", "8080, 5051")))).toEqual([
    ["5052", "5051"],
    [8081, "5052", "8080", "5051"],
  ]);
});

function taskPorts(name: string, given: JsonObject): JsonValue {
  const context = contextOf({ hosts: { m1: {}, s1: {} }, chosen: ["s1"], alive: ["s1"] });
  const values: JsonObject = { inventory_hostname: "s1", cluster_close_task_ports: true, ...given };
  const template = (key: string) =>
    [...role.vars.entries, ...role.defaults.entries].find((entry) => entry.key.value === key)?.value;
  const lookup = (key: string) => {
    if (key in values) return data(values[key]);
    const node = template(key);
    return node ? { kind: "template", node, origin: { layer: "role" } } : context.scope.lookup(key);
  };
  return render(template(name), { ...context, scope: { ...context.scope, lookup } });
}

test.each([
  [{}, ["31000-32000"]],
  [{ cluster_close_task_ports: "false" }, []],
  [{ inventory_hostname: "m1" }, []],
  [{ mesos_slave_resources: "cpus:4" }, ["31000-32000"]],
  [
    { mesos_slave_resources: "ports:[53-53, 20000-21000];cpus:4;ports(web):[8000-8100]" },
    ["53", "20000-21000", "8000-8100"],
  ],
  [{ mesos_slave_extra_flags: { resources: "ports:[20000-21000]" } }, ["20000-21000"]],
  [{ firewall_task_ports: [[31_100, 32_000]] }, ["31100-32000"]],
])(
  "the firewall closes an agent's task ports according to its settings (variables: %j; closed ports: %j)",
  (given, closed) => {
    expect(taskPorts("firewall_closed_task_ports", given)).toEqual(closed);
  },
);

test.each([
  [{}, []],
  [{ mesos_slave_resources: "ports:[1-32000]" }, [22]],
  [{ mesos_slave_resources: "ports:[80-443]", haproxy_front: true }, [80, 443]],
  [{ ansible_port: "31022" }, [31_022]],
])(
  "the role detects task ports that SSH or the ingress also uses (variables: %j; conflicting ports: %j)",
  (given, ports) => {
    expect(taskPorts("firewall_public_task_ports", given)).toEqual(ports);
  },
);

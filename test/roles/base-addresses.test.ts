/** The address selection of the role base, evaluated without hosts. */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { builtinModuleCatalogue } from "../../src/provisioning/modules/index.ts";
import { loadPlaybook } from "../../src/provisioning/playbook/load-playbook.ts";
import { render } from "../../src/provisioning/vars/render.ts";
import { packageRoot } from "../support/provision.ts";

const [play] = loadPlaybook(join(packageRoot, "site.yml"), {
  catalogue: builtinModuleCatalogue,
  rolesPath: [],
}).plays;
const templates = new Map(play.roles[0].role.vars.entries.map(({ key, value }) => [key.value, value]));

const host = (addresses, more = {}) => ({
  ansible_all_ipv4_addresses: addresses,
  ansible_default_ipv4: { address: addresses[0] },
  base_installed: { results: [] },
  cluster_nodes: {},
  ...more,
});
const installedAs = (name) => ({ base_installed: { results: [{ content: btoa(`${name}\n`) }] } });

/** The first host is the master. */
function select(hosts, absent = []) {
  const names = Object.keys(hosts);
  const [master, ...agents] = names;
  const shared = {
    groups: { mesos_masters: [master], mesos_slaves: [...agents, ...absent] },
    ansible_play_batch: names,
  };
  const context = (name) => {
    const values = { ...shared, ...hosts[name], inventory_hostname: name };
    const origin = { layer: "test" };
    const lookup = (key) =>
      key in values
        ? { kind: "data", value: values[key], origin }
        : templates.get(key) && { kind: "template", node: templates.get(key), origin };
    return {
      scope: { lookup, names: () => Object.keys(values) },
      searchPath: [],
      hosts: { names: () => names, context },
    };
  };
  const evaluate = (variable, name = master) => render(templates.get(variable), context(name));
  for (const name of names) hosts[name].base_profile = evaluate("base_own_profile", name);
  shared.base_peers = evaluate("base_candidates");
  return { ...evaluate("base_selection"), probes: names.flatMap((name) => evaluate("base_probes", name)) };
}

test("hosts that share their default address use their SSH address", () => {
  const { nodes } = select({
    m: host(["10.0.2.15", "10.5.0.1", "192.168.56.1"], { ansible_host: "192.168.56.1" }),
    a: host(["10.0.2.15", "192.168.56.2"]),
  });
  expect([nodes.m.selected, nodes.a.selected]).toEqual(["192.168.56.1", "192.168.56.2"]);
});

test("two inventory hosts that share their only address are both reported as errors", () => {
  expect(select({ m: host(["10.0.0.1"]), a: host(["10.0.0.1"]) }).errors).toHaveLength(2);
});

test("an installed cluster keeps its host names, and its connectivity is not probed again", () => {
  expect(
    select({
      m: host(["10.0.0.1"], installedAs("m")),
      "203.0.113.2": host(["10.0.0.2"], installedAs("203.0.113.2")),
    }),
  ).toMatchObject({
    nodes: { m: { hostname: "m" }, "203.0.113.2": { hostname: "203.0.113.2" } },
    probes: [],
  });
});

test("connectivity is probed from and to a new agent, at the configured address and port", () => {
  const agent = host(["10.0.0.2", "10.1.0.2"], { mesos_ip: "10.1.0.2", mesos_slave_port: 6000 });
  const { nodes, probes } = select({ m: host(["10.0.0.1"], installedAs("m")), a: agent });
  expect(probes).toEqual(["a 10.1.0.2 6000", "m 10.0.0.1 5050", "m 10.0.0.1 8080"]);
  expect(nodes.a).toEqual({ address: "10.1.0.2", hostname: "a" });
});

test("a host with advertise_ip keeps its public address as its name", () => {
  const agent = host(["10.7.0.2"], { mesos_slave_extra_flags: { advertise_ip: "203.0.113.2" } });
  const { nodes, probes } = select({ m: host(["10.0.0.1"]), "203.0.113.2": agent });
  expect(nodes["203.0.113.2"].hostname).toBe("203.0.113.2");
  expect(probes.join()).not.toContain("10.7.0.2");
});

test("an unreachable host keeps its stored entry; removed hosts and invalid entries are dropped", () => {
  const cluster_nodes = {
    down: { address: "10.0.0.2", hostname: "down" },
    removed: { address: "10.0.0.3", hostname: "removed" },
    invalid: { address: "10.0.0.4 other.example.com", hostname: "invalid" },
  };
  const { nodes } = select({ m: host(["10.0.0.1"], { cluster_nodes }) }, ["down", "invalid"]);
  expect(Object.keys(nodes)).toEqual(["m", "down"]);
});

describe("a host with a public default route and a private SSH address", () => {
  const dual = (n, more = {}) =>
    host([`203.0.113.${n}`, `10.0.0.${n}`], { ansible_host: `10.0.0.${n}`, ...more });
  const addresses = (hosts) => Object.values(select(hosts).nodes).map(({ address }) => address);
  const installed = (node) => ({
    ...installedAs("m"),
    cluster_nodes: node ? { m: { ...node, hostname: "m" } } : {},
  });

  test("uses the private address in a new cluster, and its name must not resolve to the public one", () => {
    expect(addresses({ m: dual(1) })).toEqual(["10.0.0.1"]);
    expect(select({ m: dual(1), a: dual(2) })).toMatchObject({
      nodes: { m: { selected: "10.0.0.1" }, a: { selected: "10.0.0.2" } },
      lookups: ["m 10.0.0.1 10.0.0.1", "a 10.0.0.2 10.0.0.2"],
    });
  });

  test("uses the private address when it joins a cluster that already uses private addresses", () => {
    const m = dual(1, installed({ address: "10.0.0.1", selected: "10.0.0.1" }));
    expect(addresses({ m, a: dual(2) })).toEqual(["10.0.0.1", "10.0.0.2"]);
  });

  test.each([{ address: "203.0.113.1" }, undefined])(
    "keeps using the public address in an installed cluster whose stored master entry is %j",
    (node) => {
      expect(addresses({ m: dual(1, installed(node)) })).toEqual(["203.0.113.1"]);
      expect(addresses({ m: dual(1, installed(node)), a: dual(2) })).toEqual(["203.0.113.1", "203.0.113.2"]);
    },
  );

  test("uses the public address if the private one is blocked or belongs to none of its interfaces", () => {
    const base_probed = { stdout_lines: ["a 10.0.0.2 5051 timed out"] };
    expect(addresses({ m: dual(1, { base_probed }), a: dual(2) })[1]).toBe("203.0.113.2");
    expect(addresses({ m: dual(1, { ansible_host: "10.9.9.9" }) })).toEqual(["203.0.113.1"]);
  });
});

test("a private default route is preferred to another private SSH address", () => {
  const { nodes } = select({ m: host(["10.0.0.1", "192.168.0.1"], { ansible_host: "192.168.0.1" }) });
  expect(nodes.m.address).toBe("10.0.0.1");
});

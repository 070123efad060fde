/** The firewall and cluster-network roles on hosts in network namespaces. Each test builds on the previous one. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { RunRequest } from "../../../src/provisioning/engine/api/run-request.ts";
import { packageRoot } from "../../support/provision.ts";
import {
  failures,
  outcomes,
  type PlaybookRun,
  runPlaybookText,
  shownMessages,
} from "../../support/run-playbook.ts";
import { because } from "../../support/skip-reasons.ts";
import { canLinkHosts, LinkedHosts } from "./linked-hosts.ts";

const numbers = { m1: 1, a1: 2, a2: 3, a0: 4 };
let agents = ["a1", "a2"];
let hosts: LinkedHosts;

const role = (name: string): string => join(packageRoot, "roles", name);

function runPlays(plays: readonly object[], vars: object, request: Partial<RunRequest> = {}) {
  const nodes = ["m1", ...agents].map((name) => [
    name,
    { hostname: name, address: `192.0.2.${numbers[name]}` },
  ]);
  // firewall_names keeps the hosts' names from reaching a name server.
  const common = {
    ansible_service_mgr: "systemd",
    firewall_names: "",
    cluster_nodes: Object.fromEntries(nodes),
  };
  return runPlaybookText({
    playbook: JSON.stringify(plays.map((play) => ({ hosts: "all", gather_facts: false, ...play }))),
    inventory: `[mesos_masters]\nm1\n[mesos_slaves]\n${agents.join("\n")}\n`,
    extraVars: [JSON.stringify({ ...common, ...vars })],
    openSession: hosts.openSession,
    request,
  });
}

/** The two plays of site.yml that write the firewall's rules. */
const site = [
  { gather_facts: true, gather_subset: ["network"], roles: [role("firewall")] },
  { tasks: [{ import_role: { name: role("firewall"), tasks_from: "former-ports" } }] },
];
const run = (vars: object = {}, request: Partial<RunRequest> = {}) => runPlays(site, vars, request);
const changes = (ran: PlaybookRun): string[] =>
  outcomes(ran).filter((line) => / (?:changed|would-change)$/.test(line));
async function converge(vars: object = {}): Promise<PlaybookRun> {
  const ran = await run(vars);
  expect(failures(ran)).toEqual([]);
  expect(changes(await run(vars))).toEqual([]);
  return ran;
}

const published = (host: string) => JSON.parse(hosts.shell(host, "cat /etc/haproxy/bridge.d/network.json"));
const blocks = (host: string): string[] => published(host).hosts.map(({ name, block }) => `${name} ${block}`);
const exists = (host: string, path: string): boolean => hosts.shell(host, `ls -d ${path} || true`) !== "";
const network = (host: string, command: string) =>
  hosts.shell(host, `bash /etc/provision/network/network.sh ${command}`);
const peerCount = (host: string) => hosts.shell(host, "wg show provision-wg peers | wc -l");

/** Starts a server that answers with the client's address. */
const serve = (host: string, address: string, port: number) =>
  hosts.shell(
    host,
    `${process.execPath} -e 'net.createServer((c) => c.end(c.remoteAddress)).listen(${port}, "${address}")' >/dev/null 2>&1 &
    until ss -Hltn | grep -q ':${port} '; do sleep 0.05; done`,
  );
/** Returns the server's answer, or "" if there is none within the time. */
const ask = (host: string, address: string, port: number, seconds = 12) =>
  hosts.shell(host, `timeout ${seconds} bash -c 'cat </dev/tcp/${address}/${port}' || true`);

describe.skipIf(because(!canLinkHosts() && "it needs root, WireGuard's tools and /dev/net/tun"))(
  "the routed network",
  { timeout: 120_000 },
  () => {
    beforeAll(async () => {
      hosts = await LinkedHosts.start();
      for (const [name, n] of Object.entries(numbers)) await hosts.add(name, n);
    });
    afterAll(() => hosts?.remove());

    test("check mode creates nothing", async () => {
      const planned = await run({ cluster_network: "10.1.0.0/24" }, { check: true });
      expect(failures(planned)).toEqual([]);
      expect(changes(planned).join()).toContain("Write the WireGuard peers");
      expect(exists("a1", "/etc/provision/network /etc/wireguard")).toBe(false);
    });

    test.each([
      [{ cluster_network: "routed", haproxy_bridge: "cron" }, "haproxy_bridge must be daemon"],
      [{ cluster_network: "routed", dns_network: "192.0.2.0/24" }, "dns_network 192.0.2.0/24 overlaps"],
      [{ cluster_isolate_projects: true, cluster_access: "open" }, "needs cluster_access: closed"],
      [{ cluster_network_pool: "192.0.0.0/16" }, 'overlaps the route "192.0.2.0/24'],
      [{ cluster_network_pool: "198.18.0.0/15" }, "overlaps 198.18.240.0/20"],
      [{ cluster_network_pool: "10.208.0.0/20" }, "from /8 to /16"],
      [
        { cluster_network_pool: "10.208.0.0/16", provision_mesh_hosts: [..."abcde"] },
        "blocks for only 4 hosts",
      ],
    ])("%j stops the run before any change", async (vars, error) => {
      const ran = await run(vars);
      expect(failures(ran).join()).toContain(error);
      expect(changes(ran)).toEqual([]);
    });

    test.each([
      [{ scheduler_source: "package" }, "scheduler_source must be builtin"],
      [{ haproxy_bridge: "none" }, "haproxy_bridge must be daemon"],
      [{ dns_enabled: false }, "dns_enabled must be true"],
    ])("with %j, a new cluster goes without the routed network", async (vars, obstacle) => {
      const ran = await run(vars);
      expect(failures(ran)).toEqual([]);
      expect(shownMessages(ran).join()).toContain("cannot run Compose projects");
      expect(hosts.shell("m1", "cat /etc/provision/network/*")).toBe(obstacle);
    });

    test("one host without WireGuard keeps the cluster unrouted, also in a run that excludes it", async () => {
      hosts.shell("a2", "rm /etc/os-release; echo VERSION_CODENAME=buster >/etc/os-release");
      await converge();
      expect(hosts.shell("m1", "cat /etc/provision/network/*")).toMatch(/^on a2, Debian 10 .* or newer$/);
      const limited = await run({}, { limit: ["m1"] });
      expect([failures(limited), changes(limited)]).toEqual([[], []]);
      hosts.shell("a2", "cp /usr/lib/os-release /etc/os-release");
    });

    test("the default pool avoids every host's routes and the allowed clients", async () => {
      hosts.shell("a2", "ip route add 10.210.0.0/16 via 192.0.2.254");
      const show = { tasks: [{ debug: { msg: "pool {{ provision_mesh_pool }}" } }] };
      const ran = await runPlays([...site, show], { cluster_allow: ["10.50.0.0/24"] }, { check: true });
      hosts.shell("a2", "ip route delete 10.210.0.0/16");
      expect(failures(ran)).toEqual([]);
      expect(shownMessages(ran).join()).toContain("pool 10.112.0.0/12");
    });

    test("a blocked UDP port stops the first run before anything uses the tunnels", async () => {
      hosts.shell("a2", "iptables -A INPUT -p udp --dport 51820 -j DROP");
      expect(failures(await run()).join()).toContain("m1 cannot reach a2 through WireGuard");
      for (const host of ["m1", "a1", "a2"])
        expect(exists(host, "/etc/haproxy/bridge.d/network.json /etc/provision/network/agent.json")).toBe(
          false,
        );
      hosts.shell("a2", "iptables -F INPUT");
    });

    test("a run publishes the blocks and the smallest MTU, and never shows a private key", async () => {
      hosts.shell("a2", "ip link set eth0 mtu 1460");
      const ran = await converge({ cluster_allow: ["10.0.0.0/8"] });
      expect(published("a1")).toEqual({
        format: 1,
        pool: "10.208.0.0/12",
        block: "10.208.64.0/18",
        hosts: [
          { name: "a1", host: "a1", address: "192.0.2.2", block: "10.208.64.0/18" },
          { name: "a2", host: "a2", address: "192.0.2.3", block: "10.208.128.0/18" },
          { name: "m1", host: "m1", address: "192.0.2.1", block: "10.208.0.0/18" },
        ],
        tunnelsIngress: true,
        isolate: true,
        isSwitched: true,
        hostAddresses: ["192.0.2.1", "192.0.2.2", "192.0.2.3"],
        taskPorts: [[31000, 32000]],
        externalBridges: [],
        groupPool: "198.19.0.0/16",
        file: "/etc/haproxy/services.nft",
        reload: ["flock", "/run/provision-network/lock", "nft", "-f", "/etc/haproxy/services.nft"],
      });
      expect(JSON.parse(hosts.shell("a1", "cat /etc/provision/network/agent.json"))).toEqual({
        format: 1,
        block: "10.208.64.0/18",
        mtu: 1380,
      });
      expect(exists("a1", "/etc/provision/network/obstacle")).toBe(false);
      expect(hosts.shell("a1", "stat -c '%a %n' /etc/wireguard/*")).toBe(
        "600 /etc/wireguard/provision.key\n600 /etc/wireguard/provision.pub",
      );
      expect(JSON.stringify(ran.events)).not.toContain(hosts.shell("a1", "cat /etc/wireguard/provision.key"));
    });

    test("containers see each other's addresses through Docker's filters, and are masqueraded elsewhere", async () => {
      await hosts.addContainer("c1", "a1", "10.208.65.2");
      await hosts.addContainer("c2", "a2", "10.208.129.2");
      for (const agent of agents)
        hosts.shell(agent, "iptables -P FORWARD DROP; iptables -A FORWARD -j DOCKER-USER");
      hosts.shell("a1", "iptables -A FORWARD -o eth0 -j ACCEPT; iptables -A FORWARD -i eth0 -j ACCEPT");
      hosts.shell("a2", "iptables -t raw -A PREROUTING -d 10.208.129.2 -j DROP");
      serve("c2", "0.0.0.0", 7000);
      serve("lan", "192.0.2.254", 7000);
      expect(ask("c1", "10.208.129.2", 7000)).toBe("10.208.65.2");
      expect(ask("c1", "192.0.2.254", 7000)).toBe("192.0.2.2");
    });

    test("the ingress reaches a task that listens only on its host's address", () => {
      serve("a2", "192.0.2.3", 31000);
      expect(ask("m1", "10.208.128.1", 31000)).toBe("10.208.0.1");
    });

    test("neither the LAN reaches a container, nor a container the daemons, although cluster_allow covers the pool", () => {
      serve("c1", "0.0.0.0", 7000);
      serve("m1", "0.0.0.0", 2181);
      hosts.shell("lan", "ip route add 10.208.0.0/12 via 192.0.2.2");
      expect([ask("a2", "10.208.65.2", 7000), ask("a1", "192.0.2.1", 2181)]).toEqual([
        "10.208.128.1",
        "192.0.2.2",
      ]);
      expect(ask("lan", "10.208.65.2", 7000, 1)).toBe("");
      expect([ask("c1", "10.208.0.1", 2181), ask("c1", "192.0.2.1", 2181)]).toEqual(["", ""]);
    });

    test("without the interface, nothing for the pool leaves in clear text, and a repair restores it", () => {
      hosts.shell(
        "lan",
        "nft 'table ip seen { chain in { type filter hook prerouting priority 0; ip daddr 10.208.0.0/12 counter; }; }'",
      );
      hosts.shell("a1", "ip link delete provision-wg");
      expect([ask("c1", "10.208.129.2", 7000, 1), ask("a1", "10.208.129.2", 7000, 1)]).toEqual(["", ""]);
      expect(hosts.shell("lan", "nft list table ip seen")).toContain("packets 0 ");
      network("a1", "repair");
      expect(ask("c1", "10.208.129.2", 7000)).toBe("10.208.65.2");
    });

    test("the watcher restores the role's, the bridge's and the iptables rules after a flush, and ignores a reload", async () => {
      hosts.shell(
        "a1",
        `printf 'table inet provision_services {\\n chain c {\\n accept\\n }\\n}\\n' >/etc/haproxy/services.nft
      nft -f /etc/haproxy/services.nft
      setsid bash -x /etc/provision/network/network.sh watch >/run/trace 2>&1 & echo $! >/run/watcher`,
      );
      const rules = () => hosts.shell("a1", "nft list ruleset; iptables -S");
      // Wait until a netfilter socket has joined a multicast group.
      await expect
        .poll(() => hosts.shell("a1", "awk '$2 == 12 && $4 != 0' /proc/net/netlink"), { timeout: 15_000 })
        .not.toBe("");
      hosts.shell(
        "a1",
        "(echo delete table inet provision_services; cat /etc/haproxy/services.nft) | nft -f -",
      );
      await expect.poll(() => hosts.shell("a1", "cat /run/trace")).toMatch(/change=reload.*change=none/s);
      expect(hosts.shell("a1", "cat /run/trace")).not.toContain("repair");
      hosts.shell("a1", "nft flush ruleset");
      await expect
        .poll(rules, { timeout: 15_000 })
        .toMatch(/^(?=.*masquerade)(?=.*provision_services)(?=.*-A DOCKER-USER)/s);
      hosts.shell("a1", "nft flush table inet provision_network");
      await expect.poll(rules, { timeout: 15_000 }).toContain("masquerade");
      hosts.shell("a1", "kill -- -$(cat /run/watcher)");
    });

    test("a limited run adds no host, and a silent host keeps its block while one is added", async () => {
      agents = ["a0", "a1", "a2"];
      expect(failures(await run({}, { limit: ["a0"] })).join()).toContain(
        "a0 is not in the routed network yet",
      );
      const handshake =
        "wg show provision-wg latest-handshakes | grep -F $(sed -n '/# a2/,/Key/s/.*Key = //p' /etc/provision/network/peers.conf)";
      hosts.down.add("a2");
      const ran = await run();
      hosts.down.clear();
      expect(failures(ran)).toEqual([]);
      expect(blocks("a0")).toEqual([
        "a0 10.208.192.0/18",
        "a1 10.208.64.0/18",
        "a2 10.208.128.0/18",
        "m1 10.208.0.0/18",
      ]);
      expect(hosts.shell("m1", handshake)).not.toMatch(/\t0$/);
      await converge();
      expect(peerCount("a2")).toBe("3");
      expect(changes(await run({}, { limit: ["a1"] }))).toEqual([]);
      expect(changes(await run({}, { check: true }))).toEqual([]);
    });

    test("a replaced host gets its block again, with a new key", async () => {
      await hosts.add("m1", numbers.m1);
      await converge();
      expect(published("m1").block).toBe("10.208.0.0/18");
      expect(ask("m1", "10.208.129.2", 7000)).toBe("10.208.0.1");
    });

    test("the pool cannot move, but ports can change", async () => {
      const ran = await run({ cluster_network_pool: "10.64.0.0/12" });
      expect([failures(ran).join(), changes(ran)]).toEqual([
        expect.stringContaining("is still 10.208.0.0/12"),
        [],
      ]);
      await converge({ cluster_network_port: 51999, marathon_http_port: 8081 });
      expect(hosts.shell("a1", "wg show provision-wg listen-port")).toBe("51999");
      await converge();
    });

    test("a routed cluster rejects a setting that would break its projects, whatever the tags", async () => {
      const ran = await run({ dns_enabled: false }, { tags: { only: ["mesos-slave"], skip: [] } });
      expect([failures(ran).join(), changes(ran)]).toEqual([
        expect.stringContaining("undo that setting"),
        [],
      ]);
    });

    test("a widened pool keeps the blocks, leaves nothing of the old one, and stays without the setting", async () => {
      const before = blocks("a1");
      const wider = { cluster_network_pool: "10.0.0.0/8" };
      expect(failures(await run(wider, { limit: ["a1"] })).join()).toContain("Run it for all hosts first");
      expect(failures(await run(wider))).toEqual([]);
      expect([published("a1").pool, blocks("a1")]).toEqual(["10.0.0.0/8", before]);
      for (const host of ["m1", "a1"])
        expect(hosts.shell(host, "nft list ruleset; iptables-save; ip route")).not.toContain("10.208.0.0/12");
      expect(ask("c1", "10.208.129.2", 7000)).toBe("10.208.65.2");
      expect(changes(await run())).toEqual([]);
    });

    test("a decommissioned host loses its key and its tunnels", async () => {
      const include_role = { name: role("cluster-network"), tasks_from: "decommission" };
      expect(
        failures(await runPlays([{ tasks: [{ include_role }] }], { leaving: "a0" }, { limit: ["a0"] })),
      ).toEqual([]);
      expect([peerCount("a1"), blocks("m1").length, exists("a0", "/etc/wireguard/provision.key")]).toEqual([
        "2",
        3,
        false,
      ]);
      expect(hosts.shell("a0", "nft list tables; iptables-save; ip link")).not.toMatch(
        /10\.0\.0\.0|provision[-_](?:wg|network|services)/,
      );
      agents = ["a1", "a2"];
      expect(changes(await converge()).join()).not.toContain("WireGuard peers");
    });

    // Last, because turning isolation on again needs a Marathon.
    test("cluster_access: open turns isolation off", async () => {
      const ran = await run({ cluster_access: "open" });
      expect([failures(ran), published("a1").isolate]).toEqual([[], false]);
      expect(shownMessages(ran).join()).not.toContain("cluster_close_task_ports");
    });
  },
);

/**
 * Probes an agent whose tunnel and rules the role's script has set up. The agent, its peer and a container each have a
 * network namespace with no route to this machine.
 */
import { execFile, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { readShellScript } from "../../../../src/base/source-files.ts";
import { hostAccessScript } from "../../../../src/cluster/probe/host/containers.ts";
import { parseSnapshot } from "../../../../src/cluster/probe/host/parse-snapshot.ts";
import { sectionPrologue } from "../../../../src/provisioning/host-scripts/output-sections.ts";
import { newNonce } from "../../../../src/provisioning/host-scripts/queries/compile-queries.ts";
import { renderIsolation } from "../../../../src/scheduler/haproxy-bridge/routed/render-isolation.ts";
import { renderServiceRules } from "../../../../src/scheduler/haproxy-bridge/routed/render-services.ts";
import { packageRoot } from "../../../support/provision.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";

const namespaces = ["--net", "--mount", "--pid", "--kill-child", "--mount-proc"];
const missing = [
  "/usr/sbin/nft",
  "/usr/sbin/iptables",
  "/usr/bin/wg",
  "/usr/bin/wireguard-go",
  "/dev/net/tun",
].find((file) => !existsSync(file));
const whyNot =
  whyNotRoot ??
  (missing && `${missing} is not installed`) ??
  (spawnSync("unshare", [...namespaces, "sh", "-c", "nft list tables && ls /proc/sys/net/bridge"]).status !==
    0 &&
    "namespaces, nftables or br_netfilter are unavailable");

const [pool, vipNetwork] = ["10.208.0.0/12", "198.18.240.0/20"];
const hosts = {
  a1: { host: "a1", address: "10.1.0.1", key: "", block: "10.208.0.0/18" },
  a2: { host: "a2", address: "10.1.0.2", key: "", block: "10.208.64.0/18" },
};
const settings = {
  pool,
  block: hosts.a1.block,
  isolate: true,
  hosts: [],
  hostAddresses: [],
  taskPorts: [],
  externalBridges: [],
};
const kept = [{ app: "/shop/db", address: "10.208.65.2", former: "10.208.1.9" }];
const subnets = { "10.208.1.0": "/shop" };
const files = {
  "provision/network/mesh.json": JSON.stringify({ generation: 1, port: 51_820, hosts }),
  "provision/network/settings": `pool=${pool} address=10.208.0.1 mtu=1420 is_agent=true`,
  "provision/network/rules.nft": `table inet provision_network {
    chain guard { type filter hook prerouting priority -170; ip saddr ${pool} fib saddr . iif oif missing drop; }
    chain input { type filter hook input priority -10; udp dport 51820 ip saddr != 10.1.0.0/24 drop; }
  }`,
  "haproxy/bridge.d/dns.json": JSON.stringify({ network: vipNetwork }),
  "haproxy/dns/state.json": JSON.stringify({ vips: [{ name: "db.blog", offset: 5 }] }),
  "haproxy/dns/routed.json": JSON.stringify({ subnets, kept }),
  "haproxy/services.nft":
    renderServiceRules({ backends: new Map(), fenced: [kept[0].former] }, settings) +
    renderIsolation({
      apps: [],
      vips: new Map(),
      settings,
      vipNetwork,
      subnets: new Map([["10.208.1.0", { group: "/shop", networkSet: "" }]]),
      containers: [],
      hostAddresses: new Map(),
      closedPorts: [10_000, 10_001],
    }),
};

const setUp = `
mount -t tmpfs none /run; mount -t sysfs none /sys; cd /run
mkdir etc; cp -a /etc/alternatives /etc/protocols etc; mount --bind etc /etc
${Object.entries(files)
  .map(([path, text]) => `mkdir -p $(dirname /etc/${path}); cat >/etc/${path} <<'END'\n${text}\nEND`)
  .join("\n")}
network=/etc/provision/network; cp '${join(packageRoot, "roles/cluster-network/files/network.sh")}' $network
mkdir -p /etc/wireguard provision-network; wg genkey >/etc/wireguard/provision.key; wg genkey >/etc/wireguard/peer.key
peer() { ip netns exec peer "$@"; }
ip netns add peer; ip link add lan up type veth peer name lan netns peer; ip address add 10.1.0.1/24 dev lan
peer ip address add 10.1.0.2/24 dev lan; peer ip link set lan up; ip link set lo up
wireguard-go provision-wg; peer wireguard-go peer-wg
peer wg set peer-wg listen-port 51820 private-key /etc/wireguard/peer.key peer "$(wg pubkey </etc/wireguard/provision.key)" allowed-ips 10.208.0.0/18
peer sh -c 'ip address add 10.208.64.1 dev peer-wg; ip link set peer-wg up; ip route add ${pool} dev peer-wg'
printf 'ListenPort = 51820\\n[Peer]\\nPublicKey = %s\\nEndpoint = 10.1.0.2:51820\\nAllowedIPs = 10.208.64.0/18\\n' "$(wg pubkey </etc/wireguard/peer.key)" >$network/peers.conf
bash $network/network.sh kernel; bash $network/network.sh up
[ -z "$(echo 10.208.64.1 a2 | bash $network/network.sh probe)" ]
container() {
  sysctl -qw net.ipv4.ip_forward=1; ip netns add client; ip link add $1 up type veth peer name eth0 netns client; ip address add $2.1/24 dev $1
  ip netns exec client sh -c "ip address add $2.2/24 dev eth0; ip link set eth0 up; ip route add default via $2.1"
}
drop() { peer nft "table inet fault { chain in { type filter hook input priority 0; $1 drop; }; }"; }`;

const scriptOf = (name) => readShellScript(`cluster/probe/host/scripts/${name}.sh`);

async function probe(fault, script = scriptOf("routed-network")) {
  const all = [
    `set -e; { ${setUp}\n${fault}\n} >&2; set +e`,
    // The probe's own limits suit an idle host. Leave only the one that detects dropped packets.
    'timeout() { shift; if [ "$1" = nsenter ]; then command timeout 4 "$@"; else "$@"; fi; }',
    `${sectionPrologue(newNonce())}m now; date +%s`,
    scriptOf("firewall-rules"),
    script,
    "m then; date +%s",
  ].join("\n");
  const sentAt = Date.now();
  const { stdout } = await promisify(execFile)("unshare", [...namespaces, "sh", "-c", all]);
  return parseSnapshot(Buffer.from(stdout), [], { sentAt, receivedAt: Date.now() }).details;
}

const healthy = { missing: [], silent: [], narrow: [], blocked: [], stale: [] };

describe.skipIf(because(whyNot))("the probe", () => {
  test("finds no fault on a healthy host, and takes none of its rules for a third party's", async () => {
    expect(await probe("")).toMatchObject({
      routed: { ...healthy, mesh: { hosts }, peers: [expect.stringMatching(/^\S{44} 10.208.64.0\/18$/)] },
      refusingRules: [],
      divertingRules: [],
      admittingRules: [],
    });
  });

  test("reports nothing without the routed network", async () => {
    expect((await probe("rm -r $network")).routed).toBeUndefined();
  });

  const tables = ["network", "services", "isolation"].map((name) => `table inet provision_${name}`);
  test.each([
    ["a blocked UDP port", 'drop "udp dport 51820"', { silent: ["a2"] }],
    [
      "a path that drops large packets",
      'drop "udp dport 51820 meta length > 1400"',
      { narrow: [{ peer: "a2", mtu: 1420, carries: 1280 }] },
    ],
    ["no fault if the peer only filters the probe's datagrams", 'drop "udp dport 9"', {}],
    ["flushed tables", tables.map((table) => `nft delete ${table}`).join("\n"), { missing: tables }],
    ["a flushed chain", "nft flush chain inet provision_isolation guard", { missing: [tables[2]] }],
    [
      "flushed iptables rules",
      "iptables -F; iptables -X; iptables -t raw -F",
      { missing: ["iptables chain DOCKER-USER", "iptables chain PREROUTING"] },
    ],
    [
      "a bridge that bypasses NAT",
      "sysctl -qw net.bridge.bridge-nf-call-iptables=0",
      { missing: ["br_netfilter (bridge-nf-call-iptables)"] },
    ],
    [
      "a deleted interface",
      "ip link delete provision-wg",
      { missing: ["the route through provision-wg"], peers: undefined },
    ],
  ])("finds %s", async (_, fault, found) => {
    expect((await probe(fault)).routed).toMatchObject({ ...healthy, ...found });
  });

  test("lists the connections that the bridge's rules have stopped", async () => {
    const startedAt = Date.now();
    const send = (to) => `ip netns exec client bash -c 'echo >/dev/udp/${to}/6379'`;
    const { routed } = await probe(`container br-shop 10.208.1; ip route add 10.208.1.9 dev provision-wg
      ip -n client route add 10.208.1.9 via 10.208.1.1; ${send("198.18.240.5")}; ${send("10.208.1.9")}`);
    const client = { source: "10.208.1.2", group: "/shop" };
    expect(routed).toMatchObject({
      blocked: [{ ...client, destination: "198.18.240.5", port: 6379, vip: "db.blog" }],
      stale: [{ ...client, destination: "10.208.1.9", owner: "/shop/db" }],
    });
    for (const { at } of [...routed.blocked, ...routed.stale]) {
      expect(at).toBeGreaterThan(startedAt - 2_000);
      expect(at).toBeLessThan(Date.now() + 1_000);
    }
  });

  test("does not test a container's access to the ports that isolation closes", async () => {
    const listen =
      "process.title = 'haproxy'; for (const port of [10000, 10001, 8000]) net.createServer().listen(port, '0.0.0.0', () => port === 8000 && console.log())";
    const { containers } = await probe(
      `container docker0 172.17.0; printf 1 >docker.pid; mkfifo ready
      '${process.execPath}' -e "${listen}" >ready & read -r _ <ready
      ip netns exec client sh -c 'echo >ready; exec sleep 600' & task=$!; read -r _ <ready
      docker() { echo "$task 172.17.0.2 172.17.0.1"; }`,
      hostAccessScript(),
    );
    expect(containers.hostAccess).toMatchObject([{ port: 8000, isBlocked: false }]);
  });
});

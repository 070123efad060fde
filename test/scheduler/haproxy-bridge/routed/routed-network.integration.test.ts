/**
 * The bridge's rules on a real kernel. An agent, a second host and their containers each have a network namespace with no
 * route to this machine, and a veth pair stands in for the tunnel. The tests build on each other.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import Handlebars from "handlebars";
import { beforeAll, describe, expect, test } from "vitest";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";

const root = join(import.meta.dirname, "../../../..");
const namespaces = ["--net", "--mount", "--pid", "--kill-child", "--mount-proc"];
const missing = ["/usr/sbin/nft", "/usr/sbin/conntrack", "/usr/sbin/haproxy"].find(
  (file) => !existsSync(file),
);
const whyNot =
  whyNotRoot ??
  (missing && `${missing} is not installed`) ??
  (spawnSync("unshare", [...namespaces, "nft", "list", "tables"]).status !== 0 &&
    "namespaces or nftables are unavailable");
let keeperPid = 0;

function sh(script, input = "") {
  const enter = [`--target=${keeperPid}`, "--net", "--mount", `--pid=/proc/${keeperPid}/ns/pid_for_children`];
  const options = { input, encoding: "utf8", timeout: 60_000 };
  const { status, stdout, stderr } = spawnSync(
    "nsenter",
    [...enter, "sh", "-ec", `PATH=/usr/bin:$PATH\n${script}`],
    options,
  );
  expect(status, stderr).toBe(0);
  return stdout.trim();
}

const write = (path, content) =>
  sh(`cat >${path}`, typeof content === "string" ? content : JSON.stringify(content));

/** Answers each TCP message and each datagram on port 7000 with its own name and the client's address. */
const server = `
import socket, sys, threading
def talk(c, a):
    while c.recv(99): c.send(f"{sys.argv[1]} {a[0]}".encode())
    c.close()
def udp():
    while True: a = u.recvfrom(99)[1]; u.sendto(f"{sys.argv[1]} {a[0]}".encode(), a)
u = socket.socket(type=socket.SOCK_DGRAM); u.bind(("", int(sys.argv[2]))); threading.Thread(target=udp).start()
s = socket.create_server(("", int(sys.argv[2])))
while True: threading.Thread(target=talk, args=s.accept()).start()
`;
/** Asks all targets at once. A target is "tcp|udp ADDRESS PORT [SOURCE_PORT]". */
const client = `
import json, socket, sys
from concurrent.futures import ThreadPoolExecutor
def ask(target):
    kind, host, port, *source = target.split()
    s = socket.socket(type=socket.SOCK_DGRAM if kind == "udp" else socket.SOCK_STREAM); s.settimeout(float(sys.argv[1]))
    try:
        s.bind(("", int(source[0]) if source else 0)); s.connect((host, int(port))); s.send(b"?"); return s.recv(99).decode()
    except TimeoutError: return "dropped"
    except ConnectionRefusedError: return "refused"
print(json.dumps(list(ThreadPoolExecutor(20).map(ask, sys.argv[2:]))))
`;
/** Keeps one connection open, and asks once for each line that it is sent. */
const holder = `
import socket, sys
s = socket.create_connection((sys.argv[1], 7000)); s.send(b"?"); print(s.recv(99).decode(), flush=True)
open("/run/go").read()
try: s.send(b"?"); print(s.recv(99).decode(), flush=True)
except ConnectionResetError: print("reset", flush=True)
`;

const ask = (from, targets, seconds = 15) =>
  JSON.parse(
    sh(
      `ip netns exec ${from} python3 /run/client.py ${seconds} ${targets.map((one) => `'${one}'`).join(" ")}`,
    ),
  );
/** Use it only where no response is expected. */
const askBlocked = (from, targets) => ask(from, targets, 1);

function hold(from, address) {
  sh(`rm -f /run/go /run/held; mkfifo /run/go
    ip netns exec ${from} python3 /run/holder.py ${address} >/run/held 2>&1 &
    until [ -s /run/held ]; do sleep 0.05; done`);
  const first = sh("cat /run/held");
  const again = () =>
    sh("echo >/run/go; until [ $(wc -l </run/held) -ge 2 ]; do sleep 0.05; done; tail -n +2 /run/held");
  return { first, again };
}

const setUp = `
ip link set lo up
ip netns add other
ip link add provision-wg type veth peer name provision-wg netns other
ip link add lan type veth peer name lan netns other
host() {
  $1 sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
  $1 ip link set lo up; $1 ip address add $2/24 dev lan; $1 ip link set lan up
  $1 ip address add $3 dev provision-wg; $1 ip link set provision-wg up
  $1 ip route add 10.208.0.0/12 via $4 dev provision-wg onlink
}
host "" 10.1.0.1 10.208.0.1 10.208.64.1
host "ip netns exec other" 10.1.0.2 10.208.64.1 10.208.0.1
serve() { $1 python3 /run/server.py $2 $3 >/dev/null 2>&1 & until $1 ss -Hltn "sport = $3" | grep -q .; do sleep 0.02; done; }
container() {
  ip netns add $1
  $4 ip link show $2 >/dev/null 2>&1 || { $4 ip link add $2 type bridge; $4 ip address add \${3%.*}.1/24 dev $2; $4 ip link set $2 up; }
  $4 ip link add v$1 type veth peer name eth0 netns $1; $4 ip link set v$1 master $2 up
  ip -n $1 address add $3/24 dev eth0; ip -n $1 link set eth0 up; ip -n $1 route add default via \${3%.*}.1
  serve "ip netns exec $1" $1 7000
}
container nginx br-shop 10.208.1.2
container web1 br-shop 10.208.1.3
container db br-shop 10.208.1.4
container blog br-blog 10.208.2.2
container high br-shop 10.208.1.65
container front br-front 10.208.3.2
container api br-api 10.208.4.2
container jail br-fffff0000001 10.208.5.2
container store br-fffff0000002 10.208.66.2 "ip netns exec other"
container old br-old 198.19.0.2
container plain docker0 172.17.0.2
container web2 br-shop 10.208.65.2 "ip netns exec other"
container db2 br-shop 10.208.65.3 "ip netns exec other"
serve "" task 31000; serve "" plaintask 31005; serve "" own 9000; serve "" dns 53
serve "ip netns exec other" storetask 31002; serve "ip netns exec other" storeservice 10002
serve "ip netns exec other" remotetask 31001; serve "ip netns exec other" remoteservice 10000
nft 'table ip docker { chain out { type nat hook postrouting priority 100; oifname "lan" masquerade; }; }'
mkdir -p /etc/haproxy/dns/groups /etc/haproxy/bridge.d /run/haproxy /run/marathon/cgi-bin
cat >/run/marathon/cgi-bin/api <<END
#!/bin/sh
printf 'Content-Type: application/json\\r\\n\\r\\n'; cat /run/apps.json
END
chmod +x /run/marathon/cgi-bin/api
busybox httpd -p 127.0.0.1:8080 -h /run/marathon
cp '${root}/roles/dns/files/link.sh' /run; sh /run/link.sh up 198.18.240.0/20
`;

const settings = {
  format: 1,
  pool: "10.208.0.0/12",
  block: "10.208.0.0/18",
  hosts: [
    { name: "a1", host: "10.1.0.1", address: "10.1.0.1", block: "10.208.0.0/18" },
    { name: "a2", host: "10.1.0.2", address: "10.1.0.2", block: "10.208.64.0/18" },
  ],
  isolate: false,
  hostAddresses: ["10.1.0.1", "10.1.0.2"],
  taskPorts: [[31000, 32000]],
  externalBridges: ["br-lan"],
  file: "/etc/haproxy/services.nft",
  reload: ["nft", "-f", "/etc/haproxy/services.nft"],
};

const task = (ipAddress, port = undefined, more = {}) => ({
  id: `task-${ipAddress}`,
  host: /^10\.208\.6[56]\./.test(ipAddress) ? "10.1.0.2" : "10.1.0.1",
  ports: port === undefined ? [] : [port],
  ipAddresses: [{ ipAddress }],
  ...more,
});
function service(id, tasks, { port, usesRealAddresses, ...more } = {}) {
  const name = id.slice(1).split("/").reverse().join(".");
  const portDefinitions = port === undefined ? [] : [{ port, labels: { VIP_0: `/${name}:7000` } }];
  const names = { names: [name], usesRealAddresses };
  return { id, internal: true, groupNetwork: true, portDefinitions, service: names, tasks, ...more };
}
const [web1, web2] = [task("10.208.1.3", 31000), task("10.208.65.2", 31001)];
const web = (tasks = [web1, web2], more = {}) => service("/shop/web", tasks, { port: 10000, ...more });
const db = (address = "10.208.1.4") => service("/shop/db", [task(address)], { usesRealAddresses: true });
const others = [
  service("/shop/nginx", [task("10.208.1.2")]),
  service("/blog/app", [task("10.208.2.2")]),
  { id: "/shop/old", groupNetwork: true, tasks: [task("198.19.0.2")] },
  {
    ...service("/plain", [task("172.17.0.2", 31005)], { port: 10001 }),
    groupNetwork: false,
    service: undefined,
  },
];

let jobAddresses = [];

/** Runs one round in a new process. */
function sync(...apps) {
  write("/run/apps.json", { apps: [...apps, ...others], jobAddresses });
  const main = JSON.stringify(join(root, "src/scheduler/haproxy-bridge/main.ts"));
  const script = `await (await import(${main})).bridgeMain(["--once", "--config=/run/bridge.json"])`;
  sh(`'${process.execPath}' --input-type=module`, script);
  const { problems } = JSON.parse(sh("cat /run/status.json"));
  // This host has no firewall role.
  expect(problems.filter(({ isExposed }) => !isExposed)).toEqual([]);
}

const addressOf = (name, file) => sh(`awk '$2 == "${name}" { print $1 }' /etc/haproxy/dns/${file}`);
const resolve = (name) => addressOf(name, "groups/_shop_.hosts");
const vipOf = (name) => addressOf(`${name}.vip.mesos`, "hosts");

describe.skipIf(because(whyNot))("the routed network", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    // The overlay hides this machine's /etc from writes. The shell stays, to reap the daemons.
    const isolate = `mount -t tmpfs none /run; mkdir /run/upper /run/work
      mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
      rm -rf /etc/haproxy; echo ready; cat; :`;
    const keeper = spawn("unshare", [...namespaces, "sh", "-ec", isolate], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    const closed = once(keeper, "close");
    expect(String(await Promise.race([once(keeper.stdout, "data"), closed]))).toBe("ready\n");
    keeperPid = keeper.pid ?? 0;
    const dns = { dns_network: "198.18.240.0/20", dns_address: "198.18.240.1", dns_vip_port: 954 };
    const rules = readFileSync(join(root, "roles/dns/templates/rules.nft.hbs"), "utf8");
    write("/run/rules.nft", Handlebars.compile(rules)(dns));
    for (const [name, text] of Object.entries({ server, client, holder })) write(`/run/${name}.py`, text);
    sh(setUp);
    const reload =
      "kill -USR2 $(cat /run/haproxy.pid) || haproxy -W -D -p /run/haproxy.pid -f /etc/haproxy/haproxy.cfg";
    write("/run/bridge.json", {
      marathons: ["http://127.0.0.1:8080/cgi-bin/api"],
      config: "/etc/haproxy/haproxy.cfg",
      status: "/run/status.json",
      reload: ["sh", "-c", reload],
    });
    write("/etc/haproxy/bridge.d/dns.json", {
      format: 1,
      directory: "/etc/haproxy/dns",
      network: dns.dns_network,
      vipPort: dns.dns_vip_port,
      masters: [],
      agents: [],
      marathonPort: 8080,
      ...Object.fromEntries(["reloadA", "reloadSrv", "reloadGroups"].map((name) => [name, ["true"]])),
    });
    write("/etc/haproxy/bridge.d/network.json", settings);
    sync(web(), db());
    return async () => {
      keeper.stdin.end();
      await closed;
    };
  }, 120_000);

  test("a name leads to the instances on both hosts, over TCP and UDP, with the client's own address", () => {
    for (const protocol of ["tcp", "udp"]) {
      const answers = ask("nginx", Array(4).fill(`${protocol} ${resolve("web")} 7000`));
      expect(answers.sort()).toEqual(["web1", "web1", "web2", "web2"].map((name) => `${name} 10.208.1.2`));
    }
  });

  test("a service without declared ports is reachable, and its closed ports refuse", () => {
    const address = resolve("nginx");
    expect(ask("web1", [`tcp ${address} 7000`, `tcp ${address} 7001`])).toEqual([
      "nginx 10.208.1.3",
      "refused",
    ]);
  });

  test("HAProxy reaches the other host through the tunnel, and its own directly", () => {
    const servers = sh(
      "grep -oE 'server \\S+ \\S+:3100[01]' /etc/haproxy/haproxy.cfg | cut -d' ' -f3 | sort -u",
    );
    expect(servers.split("\n")).toEqual(["10.1.0.1:31000", "10.208.64.1:31001"]);
  });

  test("a draining instance keeps its open connection, but loses new ones and its UDP clients", () => {
    const vip = resolve("web");
    sync(web([web1]), db());
    const held = hold("nginx", vip);
    const flow = `udp ${vip} 7000 5000`;
    expect([held.first, ...ask("nginx", [flow])]).toEqual(["web1 10.208.1.2", "web1 10.208.1.2"]);
    sync(web([{ ...web1, state: "TASK_KILLING" }, web2]), db());
    expect(new Set(ask("nginx", [flow, ...Array(4).fill(`tcp ${vip} 7000`)]))).toEqual(
      new Set(["web2 10.208.1.2"]),
    );
    const connections = JSON.stringify(join(root, "src/scheduler/haproxy-bridge/routed/connections.ts"));
    const list = `console.log(JSON.stringify(await (await import(${connections})).listConnections("10.208.0.0/18", "10.208.0.1")))`;
    const open = JSON.parse(sh(`'${process.execPath}' --input-type=module`, list)).filter(
      ({ state }) => state === "ESTABLISHED",
    );
    expect(open).toEqual([{ protocol: "tcp", state: "ESTABLISHED", dialed: vip, server: "10.208.1.3" }]);
    expect(held.again()).toBe("web1 10.208.1.2");
  });

  test("a service without instances refuses every connection, and HAProxy serves one that is not routed", () => {
    const vip = resolve("web");
    sync(web([]), db());
    expect(ask("nginx", [`tcp ${vip} 7000`, `udp ${vip} 7000`])).toEqual(["refused", "refused"]);
    sync(web([task("198.19.0.9", 31000)]), db());
    expect(resolve("web")).toBe(vip);
    expect(ask("nginx", [`tcp ${vip} 7000`])).toEqual(["task 10.1.0.1"]);
  });

  test("a service with a volume has its real address, also while it is down, and a move resets the former one", () => {
    sync(web(), db("10.208.65.3"));
    const held = hold("nginx", resolve("db"));
    expect(held.first).toBe("db2 10.208.1.2");
    sync(web(), { ...db(), tasks: [] });
    expect(resolve("db")).toBe("10.208.65.3");
    sync(web(), db());
    expect(resolve("db")).toBe("10.208.1.4");
    expect(held.again()).toBe("reset");
    expect(ask("nginx", ["tcp 10.208.65.3 7000", `tcp ${vipOf("db.shop")} 7000`])).toEqual([
      "refused",
      "db 10.208.1.2",
    ]);
    expect(sh("nft list set inet provision_services stale_clients")).toContain("10.208.1.2 . 10.208.65.3");
  });

  describe("with isolation", () => {
    /** Every way to the private web service. */
    const ways = () => [
      `tcp ${vipOf("web.shop")} 7000`,
      "tcp 10.208.1.3 7000",
      "udp 10.208.65.2 7000",
      "tcp 10.1.0.1 31000",
      "tcp 10.1.0.2 31001",
      "tcp 10.1.0.1 10000",
      "tcp 10.1.0.2 10000",
    ];
    const detours = [
      "tcp 10.208.64.1 31001",
      "tcp 10.208.65.1 10000",
      "tcp 10.208.2.1 10000",
      "tcp 172.17.0.1 31000",
    ];
    const answered = (from, targets) => ask(from, targets).map((answer) => /^\w+ \d/.test(answer));

    test("nothing is blocked while it is off", () => {
      expect(answered("blog", [...ways(), ...detours])).not.toContain(false);
    });

    test.each(["blog", "plain"])("%s cannot reach another project in any way", (from) => {
      write("/etc/haproxy/bridge.d/network.json", { ...settings, isolate: true });
      sync(web(), db());
      expect(new Set(askBlocked(from, [...ways(), ...detours]))).toEqual(new Set(["dropped"]));
    });

    test("the record of blocked connections outlasts a change of the rules", () => {
      sync(web([web1, web2, task("10.208.1.9", 31009, { state: "TASK_STARTING" })]), db());
      expect(sh("nft list set inet provision_isolation blocked")).toContain("10.208.2.2 . 10.208.1.3 . 7000");
    });

    test("a project reaches itself, also from a container that is not routed yet", () => {
      expect(answered("nginx", ways())).not.toContain(false);
      expect(answered("old", [ways()[0]])).toEqual([true]);
      expect(askBlocked("nginx", ["tcp 10.208.65.1 10000"])).toEqual(["dropped"]);
    });

    test("the containers of a /24 reach each other, also at an address that is a gateway's in a /26", () => {
      sync(web(), db("10.208.1.65"));
      expect(ask("nginx", ["tcp 10.208.1.65 7000"])).toEqual(["high 10.208.1.2"]);
      expect(ask("high", ["tcp 10.208.1.2 7000"])).toEqual(["nginx 10.208.1.65"]);
      expect(askBlocked("blog", ["tcp 10.208.1.65 7000"])).toEqual(["dropped"]);
    });

    test("apps on the default bridge reach each other, but projects do not reach them", () => {
      const targets = [`tcp ${vipOf("plain")} 7000`, "tcp 10.1.0.1 10001", "tcp 10.1.0.1 31005"];
      expect(answered("plain", targets)).not.toContain(false);
      expect(new Set(askBlocked("nginx", targets))).toEqual(new Set(["dropped"]));
    });

    test("a forged source address does not open another project", () => {
      sh("ip -n blog address add 10.208.1.77/32 dev eth0");
      const send = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("10.208.1.77", 0)); s.sendto(b"?", ("10.208.65.2", 7000))`;
      sh(`ip netns exec blog python3 -c '${send}'`);
      expect(sh("conntrack -L --orig-src 10.208.1.77 2>/dev/null")).toBe("");
    });

    test("a published port and the host's other ports stay open", () => {
      sync(web([web1, web2], { internal: false }), db());
      expect(
        answered("blog", ["tcp 10.1.0.1 10000", "tcp 10.1.0.2 10000", "tcp 10.1.0.1 9000"]),
      ).not.toContain(false);
    });

    test("a service admits the project that it names, and only to itself", () => {
      sync(web([web1, web2], { admittedGroups: ["/blog"] }), db());
      expect(answered("blog", ways())).not.toContain(false);
      expect(askBlocked("blog", ["tcp 10.208.1.4 7000"])).toEqual(["dropped"]);
      expect(askBlocked("plain", [ways()[0]])).toEqual(["dropped"]);
      sync(web([web1, web2], { admittedGroups: ["*"] }), db());
      expect(answered("plain", [ways()[0], ...ways().slice(3)])).not.toContain(false);
    });

    test("turning it off opens every project again", () => {
      write("/etc/haproxy/bridge.d/network.json", settings);
      sync(web(), db());
      expect(answered("blog", [...ways(), ...detours])).not.toContain(false);
    });
  });

  describe.each([false, true])("Compose's networks, with isolate: %s", (isolate) => {
    const tiers = (changes = {}) =>
      Object.entries({
        front: [task("10.208.3.2"), { networkSet: "front" }],
        api: [task("10.208.4.2"), { networkSet: "back,front" }],
        jail: [task("10.208.5.2"), { networkSet: "internal:jail" }],
        store: [task("10.208.66.2", 31002), { networkSet: "internal:back", port: 10002 }],
      }).map(([name, [one, more]]) => service(`/tiers/${name}`, [one], { ...more, ...changes[name] }));
    const toStore = () => [
      `tcp ${vipOf("store.tiers")} 7000`,
      "udp 10.208.66.2 7000",
      "tcp 10.1.0.2 31002",
      "tcp 10.1.0.2 10002",
    ];
    const outside = ["tcp 10.1.0.2 9001", "udp 10.1.0.2 9001", "tcp 10.1.0.1 9000", "udp 198.18.240.1 53"];
    const namesOf = (answers) => answers.map((answer) => answer.split(" ")[0]);
    const stored = ["store", "store", "storetask", "storeservice"];

    beforeAll(() => {
      write("/etc/haproxy/bridge.d/network.json", { ...settings, isolate });
      sync(web([web1, web2], { admittedGroups: ["*", "/tiers"] }), ...tiers());
    });

    test("a service is reached in every way from a shared network, and in none from another", () => {
      expect(namesOf(ask("api", toStore()))).toEqual(stored);
      expect(namesOf(ask("front", [`tcp ${vipOf("api.tiers")} 7000`, "tcp 10.208.4.2 7000"]))).toEqual([
        "api",
        "api",
      ]);
      for (const from of ["front", "jail", "blog"])
        expect(new Set(askBlocked(from, toStore()))).toEqual(new Set(["dropped"]));
    });

    test("an internal network reaches only its DNS server, not even an app that admits everyone", () => {
      const targets = [...outside, "tcp 10.208.1.3 7000", "udp 10.208.4.1 53", "tcp 10.208.5.1 9000"];
      expect(new Set(askBlocked("jail", targets))).toEqual(new Set(["dropped"]));
      expect(ask("jail", ["udp 10.208.5.1 53"])).toEqual(["dns 10.208.5.2"]);
      expect(namesOf(ask("front", ["tcp 10.1.0.1 9000", "tcp 10.208.1.3 7000"]))).toEqual(["own", "web1"]);
    });

    test("during a release, old and new instances reach each other if their services will", () => {
      const moved = (networkSet, address, former) => ({
        networkSet,
        formerNetworkSets: { [`task-${address}`]: former },
      });
      sync(...tiers({ jail: moved("internal:back", "10.208.5.2", "internal:jail") }));
      expect(namesOf(ask("jail", toStore().slice(0, 2)))).toEqual(["store", "store"]);
      expect(namesOf(ask("api", ["tcp 10.208.5.2 7000"]))).toEqual(["jail"]);
      expect(askBlocked("front", ["tcp 10.208.5.2 7000"])).toEqual(["dropped"]);
    });

    test("a job without networks reaches every service of its project", () => {
      jobAddresses = [{ group: "/tiers", address: "10.208.3.2", host: "10.1.0.1", networkSet: "" }];
      sync(...tiers({ front: { tasks: [] } }));
      jobAddresses = [];
      expect(namesOf(ask("front", toStore()))).toEqual(stored);
    });
  });

  // These rules are only read. Nothing is sent to such an address.
  test("link-local addresses are closed, except for DNS and this host's containers that ask for them", () => {
    write("/etc/haproxy/bridge.d/network.json", settings);
    jobAddresses = ["10.1.0.1", "10.1.0.2"].map((host, at) => ({
      group: "/",
      address: `172.17.0.${at + 8}`,
      host,
      linkLocal: true,
    }));
    sync(web([web1, web2], { linkLocal: true }), db());
    jobAddresses = [];
    const rulesOf = (chain) => sh(`nft list chain inet provision_isolation ${chain}`).match(/(?<=^\t\t).+/gm);
    expect(rulesOf("guard").slice(-2)).toEqual([
      "ip daddr 169.254.0.0/16 goto to_link_local",
      "ip6 daddr { fd00:ec2::254, fd20:ce::254 } goto to_link_local",
    ]);
    expect(rulesOf("to_link_local")).toEqual([
      "meta l4proto { tcp, udp } th dport 53 accept",
      "fib saddr . iif oif missing drop",
      "ip saddr @link_local_clients accept",
      "goto block",
    ]);
    expect(sh("nft list set inet provision_isolation link_local_clients")).toContain(
      "{ 10.208.1.3, 172.17.0.8 }",
    );
  });

  test("a subnet is announced to the agent only once its rules are loaded", () => {
    const added = service("/shop/new", [task("10.208.9.2")], { networkSet: "back" });
    write("/etc/haproxy/bridge.d/network.json", { ...settings, reload: ["false"] });
    expect(() => sync(added)).toThrow();
    expect(sh("cat /etc/haproxy/dns/groups/_shop_.hosts")).not.toContain("10.208.9.0");
    write("/etc/haproxy/bridge.d/network.json", settings);
    sync(added);
    expect(sh("cat /etc/haproxy/dns/groups/_shop_.hosts")).toContain("10.208.9.0/26@back");
  });

  test("a group's records from before the routed network stay while it has such a container", () => {
    sh("cd /etc/haproxy/dns/groups; touch _shop.hosts _shop.servers _blog.hosts _blog.servers");
    sync(web());
    expect(sh("ls /etc/haproxy/dns/groups").match(/^_[a-z]+\..*/gm)).toEqual([
      "_shop.hosts",
      "_shop.servers",
    ]);
  });
});

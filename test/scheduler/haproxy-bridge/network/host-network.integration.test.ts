/**
 * The bridge with real dnsmasq, HAProxy and nftables, configured by the roles' templates. An agent and three clients each
 * have a network namespace with no route to this machine. The tests build on each other.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import Handlebars from "handlebars";
import { beforeAll, describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";

const root = join(import.meta.dirname, "../../../..");
const namespaces = ["--net", "--mount", "--pid", "--kill-child", "--mount-proc"];
const missing = ["/usr/sbin/nft", "/usr/sbin/dnsmasq", "/usr/sbin/haproxy", "/bin/busybox"].find(
  (file) => !existsSync(file),
);
const whyNot =
  whyNotRoot ??
  (missing && `${missing} is not installed`) ??
  (spawnSync("unshare", [...namespaces, "nft", "list", "tables"]).status !== 0 &&
    "namespaces or nftables are unavailable");
const timeout = 20_000;
let keeperPid = 0;

function run(script: string, input = "") {
  const enter = [`--target=${keeperPid}`, "--net", "--mount", `--pid=/proc/${keeperPid}/ns/pid_for_children`];
  return spawnSync("nsenter", [...enter, "sh", "-ec", script], { input, encoding: "utf8", timeout: 60_000 });
}

function sh(script: string, input = "") {
  const { status, stdout, stderr } = run(script, input);
  expect(status, stderr).toBe(0);
  return stdout;
}

const write = (path: string, content: string | object) =>
  sh(`cat >${path}`, typeof content === "string" ? content : JSON.stringify(content));
const on = (client: string) => (client === "agent" ? "" : `ip netns exec ${client}`);
/** Use a short `seconds` only where no response is expected: the firewall drops packets. */
const get = (client: string, address: string, seconds = 15) =>
  run(`${on(client)} curl -s --noproxy '*' -m ${seconds} http://${address}/`).stdout.trim();
const lookup = (client: string, query: string, seconds = 15) =>
  run(`${on(client)} timeout ${seconds} busybox nslookup ${query} 198.18.240.1`).stdout;

const variables = {
  dns_network: "198.18.240.0/20",
  dns_address: "198.18.240.1",
  dns_vip_port: 954,
  dns_has_fast_retry: true,
  dns_records_directory: "/etc/haproxy/dns",
  dns_forwarders: ["10.1.0.2"],
  dns_external_bridges: ["br-lan"],
  firewall_external_bridges: ["br-lan"],
  firewall_input_ports: [5051],
  firewall_forward_ports: [5051],
  firewall_members: "add element inet provision members { 10.1.0.1, 10.1.0.2 }",
};

function installTemplate(role: string, name: string, more: JsonObject = {}) {
  const template = readFileSync(join(root, "roles", role, "templates", `${name}.hbs`), "utf8");
  const helpers = { join: (items: unknown[], separator: string) => items.join(separator) };
  write(
    `/run/${name}`,
    Handlebars.compile(template, { noEscape: true })({ ...variables, ...more }, { helpers }),
  );
}

const setUp = `
ip link set lo up
echo 1 >/proc/sys/net/ipv4/ip_forward
client() {
  ip netns add $1
  ip link add $2 type veth peer name eth0 netns $1
  ip address add $3.1/24 dev $2; ip link set $2 up
  ip -n $1 address add $3.2/24 dev eth0; ip -n $1 link set eth0 up; ip -n $1 route add default via $3.1
}
client member eth1 10.1.0; client outsider eth2 10.2.0; client neighbor br-lan 10.3.0; client container docker0 172.17.0
mkdir -p /etc/haproxy/dns/groups /etc/haproxy/bridge.d /run/haproxy /run/marathon/cgi-bin
serve() { mkdir /run/$1; echo $1 >/run/$1/index.html; $3 busybox httpd -p $2 -h /run/$1; }
serve db 3000 '${on("container")}'; serve cache 31001; serve www 31002; serve remote 31002 '${on("member")}'; serve squatter 5432
cat >/run/marathon/cgi-bin/api <<END
#!/bin/sh
printf 'Content-Type: application/json\\r\\n\\r\\n'; cat /run/apps.json
END
chmod +x /run/marathon/cgi-bin/api
busybox httpd -p 127.0.0.1:8080 -h /run/marathon
# How Docker publishes a port.
for hook in prerouting output; do
  nft "table ip docker { chain $hook { type nat hook $hook priority -100; tcp dport 31000 dnat to 172.17.0.2:3000; }; }"
done
${on("member")} dnsmasq -C /dev/null --pid-file= --no-resolv --no-hosts --host-record=agent.test,10.1.0.1
cp '${root}/roles/dns/files/link.sh' /run; sh /run/link.sh up 198.18.240.0/20
nft -f /run/firewall.nft
for name in forwarder a srv; do dnsmasq -C /run/$name.conf; done
`;

const app = (id: string, port: number, task: string, VIP_0: string, internal = true) => {
  const [host = "", hostPort] = task.split(":");
  const tasks = [{ id: `task${port}`, slaveId: "x-S0", host, ports: [Number(hostPort)] }];
  return { id, internal, portDefinitions: [{ port, labels: { VIP_0 } }], tasks };
};
const db = app("/shop/db", 10_000, "10.1.0.1:31000", "/db:5432");
const others = [
  app("/cache", 10_001, "10.1.0.1:31001", "/cache:80"),
  app("/www", 10_002, "10.1.0.1:31002", "/www:80", false),
  app("/remote", 10_003, "10.1.0.2:31002", "/remote:5432"),
];

/** Runs one round in a new process, and returns its problems. */
function sync(apps?: readonly (typeof db)[]): JsonObject[] {
  const internalTasks = apps?.filter(({ internal }) => internal).flatMap(({ tasks }) => tasks);
  write("/run/apps.json", { apps, internalTasks });
  const main = JSON.stringify(join(root, "src/scheduler/haproxy-bridge/main.ts"));
  sh(
    `'${process.execPath}' --input-type=module`,
    `await (await import(${main})).bridgeMain(["--once", "--config=/run/bridge.json"])`,
  );
  return JSON.parse(sh("cat /run/status.json")).problems;
}

describe.skipIf(because(whyNot))("service names and internal ports", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    // The overlay hides this machine's /etc from writes. The shell stays, to reap the daemons.
    const isolate = `mount -t tmpfs none /run; mkdir /run/upper /run/work
      mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
      rm -rf /etc/resolv.conf /etc/haproxy; echo nameserver 198.18.240.1 >/etc/resolv.conf; echo ready; cat; :`;
    const keeper = spawn("unshare", [...namespaces, "sh", "-ec", isolate], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    const closed = once(keeper, "close");
    expect(String(await Promise.race([once(keeper.stdout, "data"), closed]))).toBe("ready\n");
    keeperPid = keeper.pid ?? 0;
    for (const name of ["forwarder.conf", "a.conf", "srv.conf", "rules.nft"]) installTemplate("dns", name);
    installTemplate("firewall", "firewall.nft");
    sh(setUp);
    const shell = (script: string) => ["sh", "-c", script];
    const pidOf = (name: string) => `$(pgrep -xf 'dnsmasq -C /run/${name}.conf')`;
    write("/run/bridge.json", {
      marathons: ["http://127.0.0.1:8080/cgi-bin/api"],
      config: "/etc/haproxy/haproxy.cfg",
      status: "/run/status.json",
      frontPort: 80,
      reload: shell(
        "kill -USR2 $(cat /run/haproxy.pid) || haproxy -W -D -p /run/haproxy.pid -f /etc/haproxy/haproxy.cfg",
      ),
    });
    write("/etc/haproxy/bridge.d/dns.json", {
      format: 1,
      directory: variables.dns_records_directory,
      network: variables.dns_network,
      vipPort: variables.dns_vip_port,
      masters: [],
      agents: [],
      marathonPort: 8080,
      reloadA: shell(`kill -HUP ${pidOf("a")}`),
      reloadSrv: shell(`pid=${pidOf("srv")}; while kill $pid; do sleep 0.02; done; dnsmasq -C /run/srv.conf`),
    });
    write("/etc/haproxy/bridge.d/firewall.json", {
      format: 1,
      file: "/etc/haproxy/internal-ports.nft",
      agentHostnameFile: "/run/hostname",
      reload: ["nft", "-f", "/run/firewall.nft"],
    });
    expect(sync([db, ...others])).toEqual([]);
    return async () => {
      keeper.stdin.end();
      await closed;
    };
  }, 120_000);

  test("an SRV query that is lost in a dnsmasq restart is still answered, without a retry by the client", () => {
    const queryOnce = `new dns.promises.Resolver({ tries: 1, timeout: 15000 })
      .resolveSrv("_www._tcp.marathon.mesos").then(([record]) => console.log(String(record.port)))`;
    const output = sh(`pid=$(pgrep -xf 'dnsmasq -C /run/srv.conf'); kill -STOP $pid
      '${process.execPath}' -e '${queryOnce}' &
      until ss -Hlnu src 127.0.53.3 | grep -q 'UNCONN *[1-9]'; do sleep 0.02; done
      while kill -KILL $pid; do sleep 0.02; done
      dnsmasq -C /run/srv.conf; wait $!`);
    expect(output).toBe("31002\n");
  });

  test.each(["agent", "container"])(
    "the %s reaches VIPs whose ports are also in use on the host",
    (client) => {
      expect(get(client, "db.vip.mesos:5432")).toBe("db");
      expect(get(client, "remote.marathon.l4lb.thisdcos.directory:5432")).toBe("remote");
      expect(get(client, "cache.vip.mesos:80")).toBe("cache");
      expect(get(client, "cache.vip.mesos:5432")).toBe("");
    },
  );

  test("an SRV record leads to the task", () => {
    const [, port, target] =
      /service = 0 0 (\d+) (\S+)/.exec(lookup("container", "-type=srv _db-shop._tcp.marathon.mesos")) ?? [];
    expect(get("agent", `${target}:${port}`)).toBe("db");
  });

  test("other names and reverse lookups are forwarded", () => {
    expect(lookup("container", "-type=a agent.test")).toContain("10.1.0.1");
    expect(lookup("container", "10.1.0.1")).toContain("name = agent.test");
    expect(lookup("container", "unknown.marathon.mesos")).toContain("NXDOMAIN");
  });

  test.each(["outsider", "neighbor"])(
    "a client outside the cluster (%s) reaches only public ports",
    (client) => {
      for (const port of [10_002, 31_002]) expect(get(client, `10.1.0.1:${port}`)).toBe("www");
      for (const port of [10_000, 31_000, 31_001]) expect(get(client, `10.1.0.1:${port}`, 0.3)).toBe("");
      expect(lookup(client, "-type=a agent.test", 0.3)).not.toContain("10.1.0.1");
      expect(get(client, `${sh("getent hosts db.vip.mesos").split(" ")[0]}:5432`, 0.3)).toBe("");
    },
  );

  test("cluster hosts and containers reach internal ports", () => {
    for (const port of [10_000, 31_000]) expect(get("member", `10.1.0.1:${port}`)).toBe("db");
    for (const port of [10_001, 31_001]) expect(get("container", `10.1.0.1:${port}`)).toBe("cache");
  });

  test("a connection to a VIP survives an HAProxy reload caused by another app", async () => {
    sh(`mkfifo /run/resume
      bash -c 'exec 3<>/dev/tcp/db.vip.mesos/5432; cat /run/resume >&3; cat <&3' >/run/response 2>&1 </dev/null &`);
    await expect.poll(() => sh("ss -Htnp state established sport = :954"), { timeout }).toContain("haproxy");
    expect(sync([db, ...others, app("/new", 10_006, "10.1.0.1:31001", "/new:80")])).toEqual([]);
    write("/run/resume", "GET / HTTP/1.0\r\n\r\n");
    await expect.poll(() => sh("cat /run/response"), { timeout }).toMatch(/\r\ndb\n$/);
  });

  test("invalid and conflicting names affect no other app", () => {
    const problems = sync([
      app("/copy", 10_004, "10.1.0.1:31001", "/db:5432"),
      app(`/${"a".repeat(70)}`, 10_005, "10.1.0.1:31001", "/two\nlines:1"),
      db,
      ...others,
    ]);
    expect(problems.map((problem) => problem.app)).toEqual([`/${"a".repeat(70)}`, "/copy"]);
    for (let n = 0; n < 3; n++) expect(get("agent", "db.vip.mesos:5432")).toBe("db");
    expect(sh("cat /etc/haproxy/haproxy.cfg $(find /etc/haproxy/dns -type f)")).not.toContain("lines");
  });

  test("without Marathon, names resolve and a reloaded firewall still closes the ports", () => {
    expect(sync()).toMatchObject([{ lacksMarathon: true }]);
    sh("nft delete table inet provision; nft -f /run/firewall.nft");
    expect(get("container", "db.vip.mesos:5432")).toBe("db");
    expect(get("outsider", "10.1.0.1:31000", 0.3)).toBe("");
  });

  test("DNS names and firewall rules are updated when an app moves to another agent and stops being internal", async () => {
    expect(sync([app("/shop/db", 10_000, "10.1.0.2:31002", "/db:5432", false)])).toEqual([]);
    await expect.poll(() => get("agent", "db.shop.marathon.mesos:31002"), { timeout }).toBe("remote");
    await expect.poll(() => get("container", "db.vip.mesos:5432"), { timeout }).toBe("remote");
    await expect.poll(() => get("outsider", "10.1.0.1:10000"), { timeout }).toBe("remote");
    expect(lookup("agent", "cache.vip.mesos")).toContain("NXDOMAIN");
  });

  describe("with cluster_close_task_ports", () => {
    const udp = (client: string, address: string, seconds = 15) =>
      run(`${on(client)} timeout ${seconds} busybox nslookup -type=a udp.test ${address}`).stdout.includes(
        "192.0.2.7",
      );
    const fixed = (host: string, more: object) => ({
      ...app("/fixed", 10_007, `${host}:31002`, "/fixed:80", false),
      ...more,
    });
    const mapped = (hostPort: number) => ({
      container: { portMappings: [{ hostPort, servicePort: 10_007 }] },
    });

    beforeAll(() => {
      installTemplate("firewall", "firewall.nft", {
        firewall_closed_task_ports: ["31000-32000"],
        firewall_allowed: ["10.2.0.3"],
        firewall_members: `${variables.firewall_members}\nadd element inet provision members6 { fd00:1::2 }`,
      });
      const dnsmasq =
        "dnsmasq -C /dev/null --pid-file= --no-resolv --no-hosts --host-record=udp.test,192.0.2.7";
      sh(`nft -f /run/firewall.nft
        six() { ip address add fd00:$3::1/64 dev $2 nodad; ip -n $1 address add fd00:$3::2/64 dev eth0 nodad; }
        six member eth1 1; six outsider eth2 2
        ip -n outsider address add 10.2.0.3/24 dev eth0
        ${dnsmasq} -p 31003; ${on("outsider")} ${dnsmasq}`);
      expect(sync([app("/www", 10_002, "10.1.0.1:31002", "/www:80", false)])).toEqual([]);
    });

    test("an outsider reaches an app only through HAProxy", async () => {
      await expect.poll(() => get("outsider", "10.1.0.1:10002"), { timeout }).toBe("www");
      for (const address of ["10.1.0.1:31000", "10.1.0.1:31002", "[fd00:2::1]:31002"])
        expect(get("outsider", address, 0.3), address).toBe("");
      for (const address of ["10.2.0.1:31003", "[fd00:2::1]:31003"])
        expect(udp("outsider", address, 0.3), address).toBe(false);
    });

    test("cluster hosts, containers and allowed networks reach task ports", () => {
      expect(get("member", "10.1.0.1:31000")).toBe("db");
      expect(get("member", "[fd00:1::1]:31002")).toBe("www");
      expect(get("container", "10.1.0.1:31002")).toBe("www");
      expect([udp("member", "10.1.0.1:31003"), udp("member", "[fd00:1::1]:31003")]).toEqual([true, true]);
      expect(
        sh(`${on("outsider")} curl -s --noproxy '*' -m 15 --interface 10.2.0.3 http://10.1.0.1:31002/`),
      ).toBe("www\n");
    });

    test("an outgoing connection from a task port gets its replies", () => {
      const range = "/proc/sys/net/ipv4/ip_local_port_range";
      sh(
        `${on("outsider")} busybox httpd -p 8000 -h /run/remote; cat ${range} >/run/range; echo 31500 31600 >${range}`,
      );
      const results = [get("agent", "10.2.0.2:8000"), udp("agent", "10.2.0.2")];
      sh(`cat /run/range >${range}`);
      expect(results).toEqual(["remote", true]);
    });

    test.each([
      ["is open for a hostPort", fixed("10.1.0.1", mapped(31_002)), "www"],
      ["is closed if it was assigned to an earlier version", fixed("10.1.0.1", mapped(31_005)), ""],
      [
        "is open for requirePorts",
        fixed("10.1.0.1", { requirePorts: true, portDefinitions: [{ port: 31_002 }] }),
        "www",
      ],
      ["is closed if the app runs on another agent", fixed("10.1.0.2", mapped(31_002)), ""],
      ["is closed if the app is internal", fixed("10.1.0.1", { ...mapped(31_002), internal: true }), ""],
    ])(
      "an outside client reaches a task port only if a public app on that agent asked for that fixed port (case: the port %s)",
      (_, requested, body) => {
        sync([requested]);
        expect(get("outsider", "10.1.0.1:31002", body === "" ? 0.3 : 15)).toBe(body);
      },
    );
  });

  test("a missing firewall and a DNS failure are reported, and HAProxy is still updated", async () => {
    sh("rm /etc/haproxy/bridge.d/firewall.json; echo '{\"format\":2}' >/etc/haproxy/dns/state.json");
    expect(sync([db])).toMatchObject([{ app: "/shop/db" }, { what: expect.stringContaining("state.json") }]);
    await expect.poll(() => get("agent", "10.1.0.1:10000"), { timeout }).toBe("db");
  });
});

/**
 * Group networks with this machine's Docker, the dns role's dnsmasq command and real resolvers. Only systemctl is fake.
 * The upstream server knows other hosts under the same names, to show a query that escapes.
 */
import { execFile, spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { helloImage } from "../../../../../src/cluster/rehearsal/images.ts";
import { subnetMarker } from "../../../../../src/scheduler/group-network.ts";
import { groupFiles } from "../../../../../src/scheduler/haproxy-bridge/network/group-records.ts";
import { dockerRunArgv } from "../../../../../src/scheduler/mesos/agent/docker/docker-command.ts";
import { GroupNetworks } from "../../../../../src/scheduler/mesos/agent/docker/group-networks.ts";
import { runTool } from "../../../../../src/scheduler/mesos/agent/process/run-tool.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import type { TaskInfo } from "../../../../../src/scheduler/mesos/protocol/task.ts";
import { because, whyNotRoot } from "../../../../support/skip-reasons.ts";
import { freePorts } from "../../../../support/zookeeper.ts";

const lacks = (file: string) => !existsSync(file) && `${file} is not installed`;
const whyNot =
  whyNotRoot ||
  lacks("/usr/sbin/dnsmasq") ||
  (spawnSync("docker", ["image", "inspect", helloImage]).status !== 0 && `${helloImage} is not built`);
const groupScript = join(import.meta.dirname, "../../../../../roles/dns/files/group.sh");
const signal = new AbortController().signal;
const timeout = 30_000;
const output = async (program: string, ...args: string[]) =>
  (await promisify(execFile)(program, args)).stdout.trim();

let directory = "";
let forwarder = "";
let tasks: TaskInfo[] = [];
let networks: GroupNetworks;
const containers: string[] = [];

/** The dnsmasq processes of this test whose command line has `word`. */
const serverPids = (word = "") =>
  spawnSync("pgrep", ["-f", `^/usr/sbin/dnsmasq .*${word}.*${directory}`], { encoding: "utf8" })
    .stdout.match(/\d+/g)
    ?.map(Number) ?? [];

const run: typeof runTool = async (program, args) => {
  if (program !== "systemctl") return await runTool(program, args);
  const [verb, unit = ""] = args;
  const [, instance = "", id] = /@((\w{12})_.*)\.service$/.exec(unit) ?? [];
  const [pid] = serverPids(`br-${id}`);
  if (pid === undefined && verb !== "stop")
    return await runTool("sh", [groupScript, instance, join(directory, "groups"), forwarder]);
  if (pid !== undefined && verb !== "start") process.kill(pid, verb === "stop" ? "SIGTERM" : "SIGHUP");
  return { exitCode: 0, stdout: "", stderr: "" };
};

const open = (agentIp: string, settingsDirectory: string) =>
  new GroupNetworks({
    docker: "docker",
    owner: directory,
    agentIp,
    tasks: () => tasks,
    log: () => undefined,
    settingsDirectory,
    routedSettingsFile: join(settingsDirectory, "agent.json"),
    leasesFile: join(directory, "leases.json"),
    recordsDirectory: join(directory, "groups"),
    run,
  });

/** Writes the records as the bridge does. The nth VIP gets the address 198.18.240.(n + 2). */
function publish(...more: string[]) {
  const records = ["db.shop", "db.blog", "app.shop", "my_db.example.test.shop", ...more].map(
    (name, index) => ({
      group: name.split(".").at(-1),
      bare: name.replace(/\.\w+$/, ""),
      address: `198.18.240.${index + 2}`,
    }),
  );
  const subnets = [0, 64, 128, 192].map((last) => `198.19.241.${last}`);
  const markers = subnets.flatMap((one) => [subnetMarker(one, ""), subnetMarker(one, "internal:jail")]);
  for (const [group, own] of Map.groupBy(records, (one) => one.group))
    for (const [name, text] of groupFiles(`_${group}_`, own, [`# ${markers.join(" ")}`]))
      writeFileSync(join(directory, "groups", name), text, { mode: 0o644 });
}

/** Starts a container that has this machine's programs beside the image's static BusyBox. Returns its shell. */
async function start(
  group: string,
  { hostname = "", names = ["db"], vip = "", label = "a=b", on = networks } = {},
) {
  const parameters = [
    ...(hostname ? [{ key: "hostname", value: hostname }] : []),
    { key: "label", value: label },
    { key: "entrypoint", value: "/bin/busybox" },
    ...["/usr", "/lib", "/lib64"]
      .filter(existsSync)
      .map((path) => ({ key: "volume", value: `${path}:${path}:ro` })),
  ];
  const docker = {
    image: helloImage,
    network: "BRIDGE" as const,
    parameters,
    group_network: { group, names },
  };
  const port = { number: 31_000, labels: { labels: [{ key: "VIP_0", value: vip }] } };
  const task = {
    task_id: { value: `t${containers.length}` },
    container: {
      type: "DOCKER",
      docker: { ...docker, port_mappings: [{ host_port: 31_000, container_port: 5432 }] },
    },
    discovery: { visibility: "FRAMEWORK", ports: { ports: [port] } },
  } as TaskInfo;
  tasks.push(task);
  const containerId = `names-${process.pid}-${containers.length}`;
  const name = `mesos-${containerId}`;
  containers.push(name);
  const joined = await on.join(task, signal, await on.reserve(task));
  const [, , ...args] = dockerRunArgv(
    {
      docker: "docker",
      containerId,
      container: { type: "DOCKER", docker },
      command: { shell: false, arguments: ["sleep", "600"] },
      resources: parseResources("cpus:0.5;mem:128"),
      env: {},
      variablesPath: "",
      directory,
      cfsQuota: false,
      maxProcesses: 99,
      extraPorts: [],
      ...joined,
    },
    directory,
  );
  await output("docker", "run", ...args.map((arg) => (arg === "--detach=false" ? "--detach" : arg)));
  const sh = (script: string) =>
    output(
      "docker",
      "exec",
      "-u0",
      "-w",
      "/mnt/mesos/sandbox",
      name,
      "/bin/busybox",
      "sh",
      "-c",
      `{ ${script}; } 2>&1; :`,
    );
  /** The addresses that glibc finds, of both families. */
  const find = async (host: string) => [
    ...new Set((await sh(`/usr/bin/getent ahosts ${host}`)).match(/^\S+/gm)),
  ];
  return { sh, find, ...joined };
}

const ownNetworks = () =>
  output("docker", "network", "ls", "-q", "--filter", `label=provision.agent=${directory}`);

async function removeContainers() {
  if (containers.length > 0) await runTool("docker", ["rm", "-f", ...containers]);
}

describe.skipIf(because(whyNot))("a group network", { timeout: 120_000 }, () => {
  let shop: Awaited<ReturnType<typeof start>>;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "provision-groups-"));
    chmodSync(directory, 0o755);
    mkdirSync(join(directory, "groups"), { mode: 0o755 });
    writeFileSync(join(directory, "docker-bridge"), "198.18.240.1\n");
    writeFileSync(join(directory, "agent.json"), '{"format": 1, "block": "198.19.240.0/23", "mtu": 1420}');
    const upstream = ["192.0.2.1 db node1 www.app leader.mesos", "2001:db8::1 db my_db.example.test", ""];
    writeFileSync(join(directory, "upstream"), upstream.join("\n"), { mode: 0o644 });
    const [port] = await freePorts(1);
    forwarder = `127.0.0.1#${port}`;
    const options = `-C /dev/null --pid-file= -R -h --local=/#/ -z -a 127.0.0.1 -p ${port}`;
    await output("/usr/sbin/dnsmasq", ...options.split(" "), `--addn-hosts=${directory}/upstream`);
    publish();
    networks = open("10.0.0.1", directory);
    shop = await start("/shop");
  }, 120_000);

  afterAll(async () => {
    await removeContainers();
    tasks = [];
    await networks.sweep();
    for (const pid of serverPids()) process.kill(pid);
    rmSync(directory, { recursive: true });
  }, 120_000);

  test("glibc resolves the group's service names, and gets no IPv6 address for them from the upstream DNS server", async () => {
    expect(await shop.find("db")).toEqual(["198.18.240.2"]);
    expect(await shop.find("my_db.example.test")).toEqual(["198.18.240.5"]);
  });

  test("a static BusyBox resolves a bare name, and its AAAA query succeeds without an address", async () => {
    expect(await shop.sh("/bin/busybox ping -c1 -W1 -I lo db")).toContain("PING db (198.18.240.2)");
    expect(await shop.sh("/bin/busybox nslookup -type=a db 127.0.0.11")).toContain("Address: 198.18.240.2");
    expect(await shop.sh("/bin/busybox nslookup -type=aaaa db 127.0.0.11")).not.toMatch(
      /2001|NXDOMAIN|FAIL|REFUSED/,
    );
  });

  test.skipIf(because(lacks("/usr/bin/go")))("Go's own resolver resolves a bare name", async () => {
    const source = 'package main\nimport ("fmt"; "net")\nfunc main() { fmt.Println(net.LookupHost("db")) }\n';
    writeFileSync(join(directory, "lookup.go"), source);
    await output("sh", "-c", 'cd "$0" && CGO_ENABLED=0 /usr/bin/go build lookup.go', directory);
    expect(await shop.sh("./lookup")).toBe("[198.18.240.2] <nil>");
  });

  test.skipIf(because(lacks("/usr/sbin/nginx")))(
    "nginx resolves a bare name at startup and at 127.0.0.11",
    async () => {
      // nginx binds to loopback, so each connection fails at once, without leaving the container.
      writeFileSync(
        join(directory, "nginx.conf"),
        `user root; pid /nginx.pid; events {}
      http { access_log off; server {
        ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path /;`).join(" ")}
        listen 8000; resolver 127.0.0.11; proxy_bind 127.0.0.1; proxy_connect_timeout 1s;
        error_page 502 504 =200 @tried;
        location /static { proxy_pass http://db:81; }
        location /dynamic { set $name db; proxy_pass http://$name:82; }
        location @tried { return 200 "$upstream_addr;"; }
      } }`,
      );
      const script = `echo root:x:0:0::/:/bin/sh >/etc/passwd; echo root:x:0: >/etc/group
      /usr/sbin/nginx -e /errors -c $PWD/nginx.conf
      for path in static dynamic; do /bin/busybox wget -qO- http://127.0.0.1:8000/$path; done`;
      expect(await shop.sh(script)).toBe("198.18.240.2:81;198.18.240.2:82;");
    },
  );

  test("names outside the group go to the upstream DNS server, even www.app when the group has a service named app", async () => {
    expect(await shop.find("node1")).toEqual(["192.0.2.1"]);
    expect(await shop.find("www.app")).toEqual(["192.0.2.1"]);
    expect(await shop.find("app")).toEqual(["198.18.240.4"]);
  });

  test("a second group resolves db to its own VIP, and cannot resolve the first group's names or query its DNS server", async () => {
    const blog = await start("/blog");
    expect(await blog.find("db")).toEqual(["198.18.240.3"]);
    expect(await blog.find("app")).toEqual([]);
    expect(
      await blog.sh(`/bin/busybox timeout 1 /bin/busybox nslookup -type=a app ${shop.nameServer}`),
    ).not.toContain("198.18.240.4");
  });

  test("a service name still resolves to its VIP for other containers when one container uses it as its host name", async () => {
    const named = await start("/shop", { hostname: "db" });
    expect(await shop.find("db")).toEqual(["198.18.240.2"]);
    expect(await named.find("app")).toEqual(["198.18.240.4"]);
  });

  test("a service name resolves to the container's own IP inside that service's container, and to the VIP elsewhere", async () => {
    const db = await start("/shop", { vip: "/db.shop:5432" });
    expect(await db.find("db")).toEqual([await db.sh("/bin/busybox hostname -i")]);
    expect(await shop.find("db")).toEqual(["198.18.240.2"]);
  });

  test("an internal network resolves the cluster's names, and passes no other query on", async () => {
    const jailed = await start("/shop", { label: "provision.networks=internal:jail" });
    expect(await jailed.find("db")).toEqual(["198.18.240.2"]);
    expect(await jailed.find("leader.mesos")).toEqual(["192.0.2.1"]);
    expect([await jailed.find("node1"), await jailed.find("www.app")]).toEqual([[], []]);
  });

  test("a container starts only once its group's new name resolves, and running containers get the name too", async () => {
    const starting = start("/shop", { names: ["db", "cache"] });
    expect(await shop.find("cache")).toEqual([]);
    publish("cache.shop");
    expect(await (await starting).find("cache")).toEqual(["198.18.240.6"]);
    expect(await shop.find("cache")).toEqual(["198.18.240.6"]);
  });

  test("a restarted agent's network sweep restarts the group's stopped DNS server", async () => {
    for (const pid of serverPids("br-")) process.kill(pid);
    await expect.poll(() => serverPids("br-"), { timeout }).toEqual([]);
    await open("10.0.0.1", directory).sweep();
    expect(await shop.find("db")).toEqual(["198.18.240.2"]);
  });

  test("a sweep removes a network and its DNS server only after the last container is gone", async () => {
    tasks = [];
    await networks.sweep();
    expect(await shop.find("db")).toEqual(["198.18.240.2"]);
    await removeContainers();
    await networks.sweep();
    expect(await ownNetworks()).toBe("");
    await expect.poll(() => serverPids("br-"), { timeout }).toEqual([]);
  });

  test("without cluster DNS, a standalone agent uses Docker's records and any other agent fails the task", async () => {
    const noRole = join(directory, "missing");
    await expect(start("/shop", { on: open("10.0.0.1", noRole) })).rejects.toThrow("needs cluster DNS");
    const on = open("127.0.0.1", noRole);
    const db = await start("/shop", { on, vip: "/db.shop:5432", hostname: "postgres" });
    const web = await start("/shop", { on });
    expect(await web.find("db")).toEqual([await db.sh("/bin/busybox hostname -i")]);
  });
});

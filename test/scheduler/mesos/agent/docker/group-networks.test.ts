import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { GroupNetworks } from "../../../../../src/scheduler/mesos/agent/docker/group-networks.ts";

const signal = new AbortController().signal;
let launches = 0;
const taskOf = (name, mode, container = { hostname: `${name}-1` }, parameters = []) => ({
  name: `${name}.shop`,
  task_id: { value: `t${launches++}` },
  discovery: {},
  labels: {
    labels: [
      { key: "PROVISION_SERVICE_NAMES", value: name },
      { key: "PROVISION_ENDPOINT_MODE", value: mode },
    ],
  },
  container: {
    ...container,
    docker: { image: "i", parameters, group_network: { group: "/shop", names: ["db"] } },
  },
});

function agent(namesTimeoutMs = 0) {
  const directory = mkdtempSync(join(tmpdir(), "provision-routed-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const write = (name, text) => writeFileSync(join(directory, name), text);
  write("docker-bridge", "198.18.240.1\n");
  write("agent.json", '{"format": 1, "block": "10.208.64.0/18", "mtu": 1420}');
  const host = {
    write,
    tasks: [],
    commands: [],
    announced: [],
    logged: [],
    containers: () => "",
    errorOf: () => "",
  };
  /** The gateway of each network. */
  const gateways = new Map();
  const networks = new GroupNetworks({
    docker: "docker",
    owner: "a1",
    agentIp: "10.0.0.1",
    tasks: () => host.tasks,
    log: (line) => host.logged.push(line),
    leasesFile: join(directory, "leases.json"),
    routedSettingsFile: join(directory, "agent.json"),
    settingsDirectory: directory,
    recordsDirectory: directory,
    namesTimeoutMs,
    async run(program, args) {
      const [command, name] = [[program, ...args].join(" "), args.at(-1)];
      host.commands.push(command);
      const isInspect = command.includes("Gateway");
      const stderr = isInspect && !gateways.has(name) ? "not found" : host.errorOf(command);
      if (stderr) return { exitCode: 1, stdout: "", stderr };
      if (args[1] === "create") gateways.set(name, args.at(-2));
      if (args[1] === "rm") gateways.delete(name);
      const other =
        args[1] === "ls" ? [...gateways.keys()].join("\n") : "com.docker.network.driver.mtu=1500\n";
      return {
        exitCode: 0,
        stdout: isInspect ? `${gateways.get(name)} ${host.containers()}` : other,
        stderr: "",
      };
    },
  });
  const ran = (word) => host.commands.filter((command) => command.includes(word));
  const reserve = (task) => {
    host.tasks.push(task);
    return networks.reserve(task, (address) => host.announced.push(address));
  };
  const launch = async (task) => await networks.join(task, signal, await reserve(task));
  return Object.assign(host, { networks, reserve, ran, gateways, launch });
}

test("a group gets a subnet of the host's block, with the tunnel's MTU and without masquerading", async () => {
  const { reserve, ran } = agent();
  expect(await reserve(taskOf("web", "vip"))).toMatchObject({ address: "10.208.65.2", ownNames: ["web"] });
  expect(ran("create")).toEqual([
    expect.stringMatching(/mtu=1420 .*masquerade=false .*--subnet 10.208.65.0\/26 .*_shop_$/),
  ]);
  expect(ran("create")[0]).not.toContain("1500");
});

test("a replaced database waits for Docker to release its address, instead of taking another", async () => {
  const host = agent();
  const { address } = await host.reserve(taskOf("db", "dnsrr"));
  host.tasks.length = 0;
  const listings = [`${address}/26`, `${address}/26`];
  host.containers = () => listings.shift() ?? "";
  expect((await host.reserve(taskOf("db", "dnsrr"))).address).toBe(address);
});

test("replicas with real addresses get one each, and resolve their own name through DNS", async () => {
  const { reserve } = agent();
  const endpoints = await Promise.all([1, 2].map(() => reserve(taskOf("node", "dnsrr", {}))));
  expect(endpoints.map(({ address }) => address).sort()).toEqual(["10.208.65.2", "10.208.65.3"]);
  expect(endpoints[0].ownNames).toEqual([]);
});

test("an address is announced only if its subnet is new to the bridge, or a name leads to it", async () => {
  const { reserve, write, announced } = agent();
  await reserve(taskOf("web", "vip"));
  write("_shop_.hosts", "# 10.208.65.0/26\n");
  await reserve(taskOf("web", "vip"));
  await reserve(taskOf("db", "dnsrr"));
  expect(announced).toEqual(["10.208.65.2", "10.208.65.4"]);
});

test.each([
  ["198.18.240.2 db", "10.208.65.0/26"],
  ["# 10.208.65.0/26 (pending)\n198.18.240.2 db", "the addresses of the other starting services"],
  ["# 10.208.65.0/26\n198.18.240.2 db", undefined],
])("with the records %j, a launch waits for %s", async (records, missing) => {
  const { reserve, networks, write, logged } = agent();
  const task = taskOf("web", "vip");
  write("_shop_.hosts", records);
  expect((await networks.join(task, signal, await reserve(task))).nameServer).toBe("10.208.65.1");
  expect(logged).toEqual(
    missing ? [`starting a task of /shop before haproxy-bridge has published ${missing}`] : [],
  );
});

test("a task on Compose networks never starts before the rules know them, whatever they know of its subnet", async () => {
  const { launch, write } = agent();
  const task = () => taskOf("web", "vip", {}, [{ key: "label", value: "provision.networks=front" }]);
  write("_shop_.hosts", "# 10.208.65.0/26 10.208.65.0/26@back\n198.18.240.2 db");
  await expect(launch(task())).rejects.toThrow("has not loaded the rules");
  write("_shop_.hosts", "# 10.208.65.0/26@front\n198.18.240.2 db");
  expect((await launch(task())).nameServer).toBe("10.208.65.1");
});

test("a task that may use link-local addresses is announced, and waits for its rule", async () => {
  const { launch, write, announced, logged } = agent();
  write("_shop_.hosts", "# 10.208.65.0/26\n198.18.240.2 db");
  await launch({
    ...taskOf("web", "vip"),
    labels: { labels: [{ key: "PROVISION_LINK_LOCAL", value: "true" }] },
  });
  expect([announced, logged]).toEqual([["10.208.65.2"], [expect.stringMatching(/published 10.208.65.2$/)]]);
});

test("a group that fills its subnet gets another, in which a service keeps its address", async () => {
  const { reserve, tasks, ran } = agent();
  const webs = await Promise.all(Array.from({ length: 61 }, () => reserve(taskOf("web", "vip"))));
  expect([new Set(webs.map(({ address }) => address)).size, ran("create").length]).toEqual([61, 1]);
  const db = await reserve(taskOf("db", "dnsrr"));
  expect(db).toMatchObject({ address: "10.208.65.66", gateway: "10.208.65.65" });
  tasks.length = 0;
  expect(await reserve(taskOf("db", "dnsrr"))).toEqual(db);
});

test("a subnet that overlaps another Docker network is skipped, and a full block fails the launch", async () => {
  const refusing = (subnet) =>
    Object.assign(agent(), { errorOf: (command) => command.includes(subnet) && "Pool overlaps" });
  expect((await refusing("10.208.65.0/").launch(taskOf("web", "vip"))).nameServer).toBe("10.208.65.65");
  await expect(refusing("--subnet").launch(taskOf("web", "vip"))).rejects.toThrow("has no subnet left");
});

test("a DNS server that cannot start fails the launch", async () => {
  const { launch } = Object.assign(agent(), {
    errorOf: (command) => command.startsWith("systemctl") && "Unit not found.",
  });
  await expect(launch(taskOf("web", "vip"))).rejects.toThrow(/provision-dns-group@.*Unit not found/);
});

test("a launch that waits for its names does not delay one in another group", async () => {
  const { launch, write, ran } = agent(60_000);
  const waiting = launch(taskOf("web", "vip"));
  write("_blog_.hosts", "# 10.208.65.0/26 10.208.65.64/26");
  const docker = { image: "i", group_network: { group: "/blog", names: [] } };
  await launch({ ...taskOf("app", "vip"), container: { docker } });
  expect(ran("reload-or-restart")).toEqual([expect.stringContaining("_blog_")]);
  write("_shop_.hosts", "# 10.208.65.0/26 10.208.65.64/26\n198.18.240.2 db");
  await waiting;
  expect(ran("reload-or-restart")).toHaveLength(2);
});

test("a sweep keeps the network of a task whose container does not exist yet", async () => {
  const { reserve, networks, ran, tasks } = agent();
  await reserve(taskOf("web", "vip"));
  await networks.sweep();
  expect(ran("network rm")).toEqual([]);
  tasks.pop();
  await networks.sweep();
  expect([...ran("network rm"), ...ran("systemctl stop")]).toHaveLength(2);
});

test("a network from before the routed one keeps its DNS server until its last container is gone", async () => {
  const host = Object.assign(agent(), {
    errorOf: (command) => command.includes(" rm ") && "has active endpoints",
  });
  host.gateways.set("provision-0123456789ab_shop", "198.19.0.1");
  await host.networks.sweep();
  host.errorOf = () => "";
  await host.networks.sweep();
  const unit = "provision-dns-group@0123456789ab_shop.service";
  expect([host.ran("systemctl"), host.gateways.size]).toEqual([
    [`systemctl start ${unit}`, `systemctl stop ${unit}`],
    0,
  ]);
});

test("settings from a later release fail the launch", async () => {
  const { reserve, write } = agent();
  write("agent.json", '{"format": 2}');
  await expect(reserve(taskOf("web", "vip"))).rejects.toThrow("written by a newer version");
});

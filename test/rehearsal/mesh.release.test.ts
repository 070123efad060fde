/** The routed network's mesh under host changes and faults. Each test builds on the previous one. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import {
  containerName,
  type RehearsalHosts,
  rehearsalStateDirectory,
  startHosts,
} from "../../src/cluster/rehearsal/hosts.ts";
import { helloImage } from "../../src/cluster/rehearsal/images.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { changesOf, packageRoot, provision } from "../support/provision.ts";

const id = `mesh-${process.pid}`;
const file = (name: string) => join(rehearsalStateDirectory(id), name);
const settling = { timeout: 120_000, interval: 500 };
let hosts: RehearsalHosts;

const shell = async (name: string, script: string) =>
  (await runProgram("docker", ["exec", containerName(id, name), "bash", "-ec", script])).trim();

async function command(...args: string[]) {
  const ran = await provision([...args, "-i", file("cluster.ini"), "-i", hosts.inventoryFile], {
    timeoutMs: 900_000,
  });
  const failed = ran.stdout.match(/.*"status":"failed".*/g)?.join("\n");
  expect(ran.code, ran.stderr + (failed ?? ran.stdout.slice(-3000))).toBe(0);
  return ran;
}
const run = (...args: string[]) => command("run", "--json", ...args);

function writeInventory(agents: readonly string[]): void {
  writeFileSync(
    file("cluster.ini"),
    `[mesos_masters]\nmaster zoo_id=1\n[mesos_slaves]\n${agents.join("\n")}\n`,
  );
}

/** The address of the app's container on an agent. */
const addressOn = (agent: string) =>
  shell(
    agent,
    "docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' $(docker ps -q)",
  );

/** Whether the container on one agent reaches the container on the other. The app answers with its container's ID. */
async function reaches(from: string, to: string): Promise<boolean> {
  const get = `/bin/busybox timeout 3 /bin/busybox wget -qO- http://${await addressOn(to)}:3000/`;
  return (await shell(from, `docker exec $(docker ps -q) ${get}`)) === (await shell(to, "docker ps -q"));
}
async function expectConnected(): Promise<void> {
  await expect.poll(() => reaches("one", "two"), settling).toBe(true);
  await expect.poll(() => reaches("two", "one"), settling).toBe(true);
}

const fetchFromIngress = () =>
  shell("master", "busybox timeout 5 busybox wget -qO- --header 'Host: www.example.com' http://127.0.0.1/");
const peersOf = async (name: string) => (await shell(name, "wg show provision-wg peers")).split("\n");
const publicKeyOf = (name: string) => shell(name, "wg show provision-wg public-key");

beforeAll(async () => {
  const image = await prepareRehearsal(() => {});
  hosts = await startHosts({ id, image, names: ["master", "one", "two"], keep: false, say: () => {} });
});
afterAll(() => hosts?.remove());

test("containers on two agents reach each other, and a second run changes nothing", async () => {
  writeInventory(["one", "two"]);
  await shell("two", "apt-get -qq update; apt-get -qq install -y --no-install-recommends ufw");
  await run();
  await runProgram("docker", ["save", "--output", file("hello.tar"), `${helloImage}:latest`]);
  await run(
    join(packageRoot, "src/cluster/rehearsal/playbooks/load-hello.yml"),
    "-e",
    `hello_archive=${file("hello.tar")}`,
  );
  const app = {
    id: "/shop/www",
    instances: 2,
    cpus: 0.1,
    mem: 32,
    groupNetwork: true,
    constraints: [["hostname", "UNIQUE"]],
    upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
    labels: { HAPROXY_0_VHOST: "www.example.com" },
    networks: [{ mode: "container/bridge" }],
    container: { docker: { image: helloImage }, portMappings: [{ containerPort: 3000, hostPort: 0 }] },
  };
  writeFileSync(file("www.json"), JSON.stringify(app));
  await command("app", "deploy", file("www.json"));
  expect([await addressOn("one"), await addressOn("two")]).toEqual([
    expect.stringMatching(/^10\.208\.65\./),
    expect.stringMatching(/^10\.208\.129\./),
  ]);
  await expectConnected();
  await expect.poll(fetchFromIngress, settling).toMatch(/^[0-9a-f]{12}$/);
  expect(changesOf(await run())).toEqual([]);
});

test("adding, replacing and decommissioning a host interrupts no other tunnel", async () => {
  const get = `/bin/busybox timeout 10 /bin/busybox wget -qO /dev/null http://${await addressOn("two")}:3000/`;
  const watch = `until [ -e /stop ]; do ${get} && echo ok || echo failed; /bin/busybox sleep 0.2; done >/requests`;
  await shell("one", `docker exec -d $(docker ps -q) /bin/busybox sh -c '${watch}'`);
  await hosts.add(["three"]);
  writeInventory(["one", "two", "three"]);
  await run();
  const firstKey = await publicKeyOf("three");
  expect(await peersOf("one")).toContain(firstKey);

  // A new machine under the old name has neither the key nor the record.
  await shell("three", "bash /etc/provision/network/network.sh remove");
  await run("--tags", "firewall");
  const secondKey = await publicKeyOf("three");
  expect((await peersOf("one")).filter((key) => [firstKey, secondKey].includes(key))).toEqual([secondKey]);
  expect(await shell("three", "ip -br address show provision-wg")).toContain("10.208.192.1/32");

  await command("decommission", "three");
  expect(await peersOf("one")).not.toContain(secondKey);
  expect(await shell("three", "ls /etc/wireguard")).toBe("");
  writeInventory(["one", "two"]);
  await run();
  await hosts.stop("three");
  const results = await shell(
    "one",
    "docker exec $(docker ps -q) /bin/busybox sh -c ': >/stop; /bin/busybox sort -u /requests'",
  );
  expect(results).toBe("ok");
});

test("the mesh works after ufw is enabled and reloaded", async () => {
  const tcp = ["master", "one"]
    .map((name) => `ufw allow proto tcp from ${hosts.addresses.get(name)}`)
    .join("; ");
  await shell(
    "two",
    `sed -i s/^IPV6=.*/IPV6=no/ /etc/default/ufw; ufw allow 22/tcp; ${tcp}; ufw --force enable; ufw reload`,
  );
  // Tracked flows would pass without any rule.
  await shell("two", "conntrack -F; iptables -S INPUT | grep -x -- '-P INPUT DROP'");
  await expectConnected();
  await shell("two", "docker exec $(docker ps -q) /bin/busybox nslookup -type=a ns1.mesos");
});

test("the mesh recovers from a crash of WireGuard and from a restart of its unit", async () => {
  await shell("one", "systemctl kill --signal KILL provision-wireguard || ip link delete provision-wg");
  await expectConnected();
  await command("restart", "cluster-network");
  expect(await reaches("one", "two")).toBe(true);
});

test("the rules return after a flush, and the mesh works after a restart of Docker", async () => {
  await shell("one", "nft flush ruleset");
  await expect
    .poll(() => shell("one", "nft list tables; iptables -S DOCKER-USER"), settling)
    .toMatch(/^(?=.*provision_network)(?=.*provision_services)(?=.*-d 10\.208\.0\.0\/12 -j ACCEPT)/s);
  expect(await reaches("two", "one")).toBe(true);
  await shell("one", "systemctl restart docker");
  await expectConnected();
});

test("containers stay connected without a master, and a rebooted agent rejoins the mesh without one", async () => {
  await hosts.kill("master");
  await shell("one", "systemctl restart provision-network");
  expect([await reaches("one", "two"), await reaches("two", "one")]).toEqual([true, true]);
  await hosts.kill("two");
  await hosts.start("two");
  const get = `busybox timeout 3 busybox wget -qO- http://${await addressOn("one")}:3000/`;
  await expect.poll(() => shell("two", get), settling).toBe(await shell("one", "docker ps -q"));
  await hosts.start("master");
  await expectConnected();
  await expect.poll(fetchFromIngress, settling).toMatch(/^[0-9a-f]{12}$/);
  expect(changesOf(await run())).toEqual([]);
});

/** Hosts without DNS, with 127.0.1.1 in /etc/hosts, behind NAT, and with blocked ports. Each test builds on the previous one. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import {
  containerName,
  type RehearsalHosts,
  rehearsalStateDirectory,
  startHosts,
} from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { isLong } from "../support/long-tier.ts";
import { type CliResult, changesOf, provision } from "../support/provision.ts";
import { diagnosisOf } from "./faults.ts";

const id = `addresses-${process.pid}`;
const inventory = join(rehearsalStateDirectory(id), "cluster.ini");
const names = ["one", "two", "three"];
let hosts: RehearsalHosts;

const address = (name: string) => hosts.addresses.get(name) ?? "";
const spare = (last: number) => address("one").replace(/\d+$/, String(last));
/** The inventory name of "three". Like a public address behind NAT, it belongs to no interface. */
const natAddress = () => spare(200);
/** A second address of "two". */
const secondAddress = () => spare(102);

const shell = async (name: string, script: string) =>
  (await runProgram("docker", ["exec", containerName(id, name), "sh", "-c", script])).trim();
const resolve = (on: string, name: string) => shell(on, `getent ahostsv4 ${name} | cut -d' ' -f1 | sort -u`);
const command = (...args: string[]) =>
  provision([...args, "-i", inventory, "-i", hosts.inventoryFile], { timeoutMs: 900_000 });
const run = (...args: string[]) => command("run", "--json", ...args);
const expectSuccess = ({ code, stdout, stderr }: CliResult) =>
  expect(code, stderr + (stdout.match(/.*"status":"failed".*/g)?.join("\n") ?? stdout.slice(-3000))).toBe(0);
/** Runs only the address tasks: the part of the base role that also has the tag firewall. */
const selectAddresses = (...args: string[]) =>
  run("--tags", "firewall", "-e", "cluster_access=open", ...args);

beforeAll(async () => {
  hosts = await startHosts({
    id,
    image: await prepareRehearsal(() => {}),
    names,
    keep: false,
    say: () => {},
  });
  writeFileSync(
    hosts.inventoryFile,
    readFileSync(hosts.inventoryFile, "utf8").replace("three:", `${natAddress()}:`),
  );
  writeFileSync(
    inventory,
    `[mesos_masters]\none zoo_id=1\ntwo zoo_id=2\n${natAddress()} zoo_id=3\n[mesos_slaves]\n${natAddress()}\n`,
  );
});
afterAll(() => hosts?.remove());

test("a rehearsal host has a real host's defaults for privileged ports, name resolution, SSH and apt", async () => {
  expect(await shell("one", "cat /proc/sys/net/ipv4/ip_unprivileged_port_start")).toBe("1024");
  expect([await resolve("one", "one"), await resolve("one", "two")]).toEqual(["127.0.1.1", ""]);
  expect(await shell("one", "cat /etc/resolv.conf")).toBe(`nameserver ${spare(2)}`);
  expect(await shell("one", "systemctl is-active ssh.socket")).toBe("active");
  await expect(shell("one", "apt-get --simulate install zookeeper")).rejects.toThrow();
});

test("a host that another host cannot reach stops the run before the first change", async () => {
  await shell("one", `ip route add unreachable ${address("two")}`);
  const ran = await run();
  expect([ran.code, changesOf(ran)]).toEqual([2, []]);
  expect(ran.stdout).toContain(
    `one cannot reach two at ${address("two")} (mesos_ip), port 2181, 2888, 3888, 5050, 8080`,
  );
});

test("a host whose default address is blocked uses another one", async () => {
  await shell(
    "two",
    `ip address add ${secondAddress()}/32 dev eth0 && ip route add ${address("one")} dev eth0 src ${secondAddress()}`,
  );
  expectSuccess(await selectAddresses());
  expect(JSON.parse(await shell("one", "cat /etc/provision/nodes.json"))).toEqual({
    format: 1,
    nodes: {
      one: { address: address("one"), hostname: "one" },
      two: { address: secondAddress(), hostname: "two", selected: secondAddress() },
      [natAddress()]: { address: address("three"), hostname: address("three") },
    },
  });
  for (const name of names)
    expect([await resolve(name, "one"), await resolve(name, "two")]).toEqual([
      address("one"),
      secondAddress(),
    ]);
});

test("a host keeps using its fallback address once its default address is reachable again, also in a --limit run", async () => {
  await shell("one", `ip route del unreachable ${address("two")}`);
  for (const limit of ["all", "one"]) {
    const ran = await selectAddresses("-l", limit);
    expect([ran.code, changesOf(ran)]).toEqual([0, []]);
  }
});

test("the error for a host name that other hosts cannot resolve names the variable that set it", async () => {
  const ran = await run("-e", '{"zookeeper_address": "zk-{{ zoo_id }}"}');
  expect([ran.code, changesOf(ran)]).toEqual([2, []]);
  expect(ran.stdout).toContain("cannot reach one at zk-1 (zookeeper_address)");
});

test("a host with too little memory gets a warning that states the minimum", async () => {
  const { stdout } = await run("--check", "--tags", "base", "-e", '{"ansible_memtotal_mb": 950}');
  expect(stdout).toContain(`${natAddress()} has 950 MB of memory and needs at least 2048 MB`);
  expect(stdout).not.toContain("one has 950 MB");
});

test.runIf(isLong)(
  "a run with corrected settings repairs a ZooKeeper ensemble that never had a quorum",
  async () => {
    const wrong = {
      zookeeper_address: "zk-{{ zoo_id }}",
      cluster_check_network: false,
      zookeeper_quorum_retries: 2,
    };
    const failed = await run("-e", JSON.stringify(wrong));
    expect(failed.code).toBe(2);
    expect(await shell("one", "grep ^server.2 /etc/zookeeper/conf/zoo.cfg")).toContain("zk-2");
    const ran = await run();
    expectSuccess(ran);
    expect(ran.stdout).toContain("The cluster is ready.");
    expect(changesOf(await run())).toEqual([]);
    expect(changesOf(await run("--tags", "zookeeper,mesos-master,marathon,mesos-slave,haproxy"))).toEqual([]);
  },
);

test.runIf(isLong)("an app runs on the agent behind NAT, and doctor reports no problem", async () => {
  const file = join(rehearsalStateDirectory(id), "www.json");
  const cmd = "echo hello >index.html; exec busybox httpd -f -p $PORT0";
  writeFileSync(
    file,
    JSON.stringify({ id: "www", cmd, cpus: 0.1, mem: 32, healthChecks: [{ protocol: "HTTP" }] }),
  );
  expectSuccess(await command("app", "deploy", file));
  await expect
    .poll(() => shell("one", "busybox wget -qO- --header 'Host: www.example.com' http://two/"))
    .toBe("hello");
  expectSuccess(await command("app", "logs", "www"));
  await expect
    .poll(() => diagnosisOf(["-i", inventory, "-i", hosts.inventoryFile]), {
      timeout: 120_000,
      interval: 5_000,
    })
    .toEqual([]);
});

test.runIf(isLong)("verification fails when the masters have no quorum", async () => {
  for (const name of ["one", "two"]) await shell(name, "systemctl stop zookeeper");
  await expect
    .poll(() => run("--tags", "verify", "-e", "verify_retries=1"), { timeout: 120_000 })
    .toMatchObject({ code: 2, stdout: expect.stringContaining("Mesos has no leader") });
});

/**
 * OS releases other than the one the other tests use, with different versions of nft, Docker, HAProxy, ZooKeeper and
 * systemd.
 */
import { appendFileSync, copyFileSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { rehearsalStateDirectory } from "../../src/cluster/rehearsal/hosts.ts";
import { rehearse } from "../../src/cluster/rehearsal/library.ts";
import { tryConnect } from "../support/closed-ports.ts";
import { packageRoot } from "../support/provision.ts";
import { createTemporaryDirectory } from "../support/run-playbook.ts";

const name = `releases-${process.pid}`;
const inventory = join(import.meta.dirname, "shop/inventory.ini");
const settling = { timeout: 180_000, interval: 2_000 };
// Without a registry, only releases of this machine's distribution are available.
const [older, newer] = /^ID=ubuntu$/m.test(readFileSync("/etc/os-release", "utf8"))
  ? ["ubuntu:jammy", "ubuntu:noble"]
  : ["debian:bullseye", "debian:trixie"];

test.each([
  { base: older, isLocked: false },
  { base: newer, isLocked: true },
])("$base hosts become a firewalled cluster that serves a container", async ({ base, isLocked }) => {
  const own = join(createTemporaryDirectory(), "inventory.ini");
  onTestFinished(() => rmSync(dirname(own), { recursive: true }));
  copyFileSync(inventory, own);
  await using cluster = await rehearse({ name, inventory: own, base, playbooks: [] });
  if (!isLocked) {
    await expect(cluster.provision("run", "--plain")).rejects.toThrow("is too old for TLS");
    expect(await cluster.shell("master1", "ls /etc")).not.toContain("provision");
    appendFileSync(own, "[all:vars]\ncluster_tls=false\n");
  }
  await cluster.provision("run", "--plain");
  const again = await cluster.provision("run", "--plain");
  expect(again).not.toMatch(/^\S+ changed /m);

  const archive = join(rehearsalStateDirectory(name), "hello.tar");
  await runProgram("docker", ["save", "--output", archive, "provision/hello:latest"]);
  const load = join(packageRoot, "src/cluster/rehearsal/playbooks/load-hello.yml");
  await cluster.provision("run", load, "-e", `hello_archive=${archive}`);
  await cluster.provision("app", "deploy", join(import.meta.dirname, "shop/hello.yml"));
  await expect.poll(() => cluster.get("http://hello.example.com/"), settling).toMatchObject({ status: 200 });
  await vi.waitFor(() => cluster.provision("doctor", "-T", "60"), settling);

  const marathon = (): Promise<string> => tryConnect(cluster.addresses["master1"] ?? "", 8080);
  expect(await marathon()).toBe("ECONNREFUSED");
  await cluster.shell("master1", "nft delete table inet provision");
  await expect.poll(marathon).toBe("ECONNREFUSED");
  const restarts = await cluster.shell("master1", "systemctl show -p NRestarts provision-firewall");
  expect(restarts.trim()).toBe("NRestarts=0");
});

test("facts are gathered as root on a host with the Rust versions of head and sudo, as in Ubuntu 25.10", async () => {
  await using cluster = await rehearse({ name, inventory, base: newer, playbooks: [] });
  await cluster.shell(
    "master1",
    `set -e; apt-get -qq update; apt-get -qq install -y --no-install-recommends rust-coreutils sudo-rs
    ln -sf /usr/lib/cargo/bin/coreutils/head /usr/lib/cargo/bin/sudo /usr/bin/
    echo ubuntu:secret | chpasswd; echo 'ubuntu ALL=(ALL) ALL' >/etc/sudoers.d/ubuntu`,
  );
  const asRoot = ["-b", "-e", "ansible_become_password=secret"];
  const facts = await cluster.provision("task", "master1", ...asRoot, "-m", "setup");
  expect(facts).toContain('"ansible_user_id": "root"');
});

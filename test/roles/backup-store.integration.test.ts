/** Where the role puts the stores and their password. The hosts have a fake systemd, and a fake cluster-backup. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makeKey } from "../provisioning/transport/sshd.ts";
import { TestCa } from "../support/certificates.ts";
import { packageRoot } from "../support/provision.ts";
import { whyNoRegistryCluster } from "../support/registry-cluster.ts";
import { type RegistryTestHost, startRegistryHost } from "../support/registry-hosts.ts";
import { runInProcess } from "../support/run-in-process.ts";
import { skipAfterFailure } from "../support/skip-after-failure.ts";
import { because } from "../support/skip-reasons.ts";
import { whyNoRestic } from "../support/volume-cluster.ts";

const playbook = join(packageRoot, "src/cluster/operations/playbooks/backup-store.yml");
const store = "/var/lib/provision-backup-store";

describe.skipIf(because(whyNoRegistryCluster ?? whyNoRestic))(
  "the backup-store role",
  { concurrent: false },
  () => {
    skipAfterFailure();
    const folder = mkdtempSync(join(tmpdir(), "provision-stores-"));
    const hosts: Record<string, RegistryTestHost> = {};

    async function run(masters: string, agents: string, ...more: string[]) {
      const lines = (names: string) =>
        names.split(" ").map((name) => `${name} ansible_port=${hosts[name].ssh.port}`);
      const vars = [
        ...["ansible_host=127.0.0.1", "ansible_user=root", `ansible_ssh_private_key_file=${folder}/key`],
        "ansible_ssh_common_args='-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null'",
        `scheduler_runtime_home=${folder}`,
      ];
      const inventory = [
        "[mesos_masters]",
        ...lines(masters),
        "[mesos_slaves]",
        ...lines(agents),
        "[all:vars]",
        ...vars,
      ];
      writeFileSync(join(folder, "hosts.ini"), inventory.join("\n"));
      return await runInProcess(folder, ["run", playbook, "-i", "hosts.ini", "--plain", ...more], {
        HOME: folder,
      });
    }

    const recordOn = (name: string) =>
      JSON.parse(
        hosts[name].sh(
          "cat /etc/marathon/backup-stores.json /etc/provision/backup/stores.json 2>/dev/null || :",
        ) || "{}",
      );
    const storesOn = (name: string): string[] => Object.keys(recordOn(name).hosts ?? {});
    const serving = (): string[] =>
      Object.keys(hosts).filter((name) =>
        hosts[name].sh("ls /run").includes("provision-backup-store.socket"),
      );

    /** Runs the role, and does on the stores what cluster-backup would. */
    async function converge(...args: Parameters<typeof run>): Promise<string> {
      const { code, text, errors } = await run(...args);
      expect(code, text + errors).toBe(0);
      for (const name of serving())
        hosts[name].sh(
          `cd ${store}; mkdir -p cluster volumes/keys; touch cluster/config volumes/config volumes/keys/a volumes/keys/b`,
        );
      return text;
    }

    beforeAll(async () => {
      const [ca, publicKey] = [new TestCa(), makeKey(join(folder, "key"))];
      const tlsDirectory = ca.certify({ role: "master" });
      for (const name of ["m1", "m2", "a1", "a2", "a3"]) {
        const unit = name.startsWith("m") ? "mesos-master" : "mesos-slave";
        hosts[name] = await startRegistryHost(folder, {
          name,
          address: "127.0.0.1",
          unit,
          publicKey,
          tlsDirectory,
        });
        hosts[name].sh("groupadd -f marathon; mkdir -p /etc/marathon");
      }
      ca.remove();
      mkdirSync(join(folder, "bin"));
      writeFileSync(join(folder, "bin/cluster-backup"), "#!/bin/sh\n[ ! -e /run/broken ]", { mode: 0o755 });
    });
    afterAll(async () => {
      await Promise.all(Object.values(hosts).map((host) => host.remove()));
      rmSync(folder, { recursive: true, force: true });
    });

    test("check mode, --limit and backup_repository create no store", async () => {
      for (const flags of [["--check"], ["-l", "m1,a1"], ["-e", "backup_repository=/srv/backups"]])
        await converge("m1", "a1 a2 a3", ...flags);
      expect([serving(), recordOn("m1")]).toEqual([[], {}]);
    });

    test("two agents get the stores, the password is never printed, and later runs change nothing", async () => {
      const text = await converge("m1", "a1 a2 a3", "--diff", "-vv");
      expect([serving(), storesOn("m1"), recordOn("a3")]).toEqual([["a1", "a2"], ["a1", "a2"], {}]);
      expect(text).not.toContain(recordOn("m1").password);
      for (const flags of [[], ["-l", "a1"], ["-e", "backup_repository=/srv/backups"]])
        expect(await converge("m1", "a3 a2 a1", ...flags)).not.toMatch(/^\S+ changed/m);
    });

    test("a store that takes the only master's place keeps the password, also when it gives the place up", async () => {
      const { password } = recordOn("m1");
      for (const master of ["a1", "m1"]) {
        await converge(master, "a1 a2 a3");
        expect(recordOn("a1").password).toBe(password);
      }
    });

    test("the replacement of the only master gets the password from the stores, which drop it beside two masters", async () => {
      const { password } = recordOn("m1");
      await converge("m2", "a1 a2 a3");
      expect(recordOn("m2").password).toBe(password);
      await converge("m1 m2", "a1 a2 a3");
      expect(["m1", "a1", "a2"].map((name) => recordOn(name).password)).toEqual([
        password,
        undefined,
        undefined,
      ]);
    });

    test("new masters never replace a password that only the lost ones had", async () => {
      const { password } = recordOn("m1");
      for (const name of ["m1", "m2"]) hosts[name].sh("rm /etc/marathon/*");
      expect(await run("m1 m2", "a1 a2 a3")).toMatchObject({
        code: 2,
        text: expect.stringContaining("Set backup_password"),
      });
      await converge("m1 m2", "a1 a2 a3", "-e", `backup_password=${password}`);
      expect(recordOn("m2").password).toBe(password);
    });

    test("a leaving host serves until its backups are copied", async () => {
      const leaving = ["-e", '{"backup_store_leaving": ["a1"]}'];
      hosts["m1"].sh("touch /run/broken");
      expect([(await run("m1 m2", "a1 a2 a3", ...leaving)).code, storesOn("m1")]).toEqual([
        2,
        ["a1", "a2", "a3"],
      ]);
      hosts["m1"].sh("rm /run/broken");
      await converge("m1 m2", "a1 a2 a3", ...leaving);
      expect([serving(), storesOn("m2"), recordOn("a1")]).toEqual([["a2", "a3"], ["a2", "a3"], {}]);
    });

    test("a master replaces a store that has left the inventory, if no agent can", async () => {
      await converge("m1 m2", "a3");
      expect(storesOn("m2")).toEqual(["a3", "m1"]);
    });

    test("backup_store_enabled=false stops the stores, and keeps the password for their return", async () => {
      const before = recordOn("m1");
      await converge("m1 m2", "a3", "-e", "backup_store_enabled=false");
      expect([serving(), storesOn("m1")]).toEqual([["a2"], []]);
      expect(await converge("m1 m2", "a3", "-e", "backup_store_enabled=false")).not.toMatch(/^\S+ changed/m);
      await converge("m1 m2", "a3");
      expect(recordOn("m1")).toMatchObject({ hosts: before.hosts, password: before.password });
    });
  },
);

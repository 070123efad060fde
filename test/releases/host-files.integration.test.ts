/** Files on hosts and on the controller, as record/host-files.ts recorded them. */
import { cpSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { readProgress } from "../../src/cluster/operations/reboot/progress.ts";
import { readImageRecord } from "../../src/scheduler/mesos/agent/cleanup/image-record.ts";
import { AddressLeases } from "../../src/scheduler/mesos/agent/docker/address-leases.ts";
import { readBackupSettings } from "../../src/scheduler/restic/backup-settings.ts";
import { canLinkHosts, LinkedHosts } from "../roles/cluster-network/linked-hosts.ts";
import { packageRoot } from "../support/provision.ts";
import { failures, runPlaybookText, useTemporaryDirectories } from "../support/run-playbook.ts";
import { because } from "../support/skip-reasons.ts";
import { password } from "./record/fixture-values.ts";

const fixtures = join(import.meta.dirname, "fixtures");
const failOnLog = (line: string): never => expect.unreachable(line);

describe.each(globSync("*/host", { cwd: fixtures }).map(dirname))(
  "in the files written by release %s",
  (release) => {
    let directory = "";
    useTemporaryDirectories((made) => {
      directory = made;
      cpSync(join(fixtures, release, "host"), made, { recursive: true });
    });
    const recorded = (name: string) =>
      JSON.parse(readFileSync(join(fixtures, release, "host", name), "utf8"));

    test("a network keeps its subnet, and a service its address", () => {
      const leases = new AddressLeases(join(directory, "address-leases.json"), failOnLog);
      expect(leases.subnetsFor("shop", "10.208.64.0/18")[0]).toBe("10.208.66.0/26");
      expect(leases.take("10.208.66.0", new Set(), "/shop/db")).toBe("10.208.66.3");
    });

    test("the agent knows the images that it pulled, and those that a rollback needs", () => {
      const { images, apps } = recorded("images.json");
      expect(readImageRecord(join(directory, "images.json"), failOnLog)).toEqual({
        images: new Map(images),
        apps: new Map(apps),
      });
    });

    test("an unfinished reboot keeps its progress", () => {
      const { version: _, ...progress } = recorded("reboot.json");
      expect(readProgress(join(directory, "reboot.json"))).toMatchObject(progress);
    });

    test("the backup settings keep the repository, its credentials and the schedules", () => {
      const { format: _, ...settings } = recorded("backup.json");
      expect(readBackupSettings(join(directory, "backup.json"))).toMatchObject({ ...settings, password });
    });

    test.skipIf(because(!canLinkHosts() && "it needs root, WireGuard's tools and /dev/net/tun"))(
      "a run keeps the hosts' addresses and their blocks of the routed network",
      async () => {
        const hosts = await LinkedHosts.start();
        onTestFinished(() => hosts.remove());
        for (const [index, name] of ["m1", "a1", "a2"].entries()) {
          await hosts.add(name, index + 1);
          hosts.shell(name, `mkdir /etc/provision; cp ${directory}/nodes.json /etc/provision`);
        }
        hosts.shell("a1", `cp -r ${directory}/network /etc/provision`);
        const play = {
          hosts: "all",
          gather_subset: ["network"],
          pre_tasks: [
            { import_role: { name: join(packageRoot, "roles/base"), tasks_from: "load-addresses" } },
          ],
          roles: [join(packageRoot, "roles/firewall")],
        };
        const ran = await runPlaybookText({
          playbook: JSON.stringify([play]),
          inventory: "[mesos_masters]\nm1\n[mesos_slaves]\na1\na2\n",
          // firewall_names keeps the hosts' names from reaching a name server.
          extraVars: [
            JSON.stringify({ ansible_service_mgr: "systemd", firewall_names: "", cluster_network: "routed" }),
          ],
          openSession: hosts.openSession,
        });
        expect(failures(ran)).toEqual([]);
        const before = recorded("network/mesh.json");
        // These hosts have new private keys.
        for (const name of Object.keys(before.hosts)) before.hosts[name].key = expect.any(String);
        expect(JSON.parse(hosts.shell("a1", "cat /etc/provision/network/mesh.json"))).toMatchObject({
          block: before.block,
          hosts: before.hosts,
        });
      },
    );
  },
);

/**
 * `node test/releases/record/host-files.ts TREE OUTPUT` saves in OUTPUT the files that the release in TREE keeps on
 * hosts and on the controller. Its roles run on hosts in network namespaces, which needs root.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { LinkedHosts } from "../../roles/cluster-network/linked-hosts.ts";
import { password } from "./fixture-values.ts";
import { SourceTree } from "./source-tree.ts";

const [root = "", output = ""] = process.argv.slice(2);
if (output === "") throw new Error("usage: node test/releases/record/host-files.ts TREE OUTPUT");
const tree = new SourceTree(root, output);
const role = (name: string): string => join(tree.root, "roles", name);
const fail = (line: string): never => {
  throw new Error(line);
};

function pathOf(name: string): string {
  const path = join(output, "host", name);
  mkdirSync(dirname(path), { recursive: true });
  return path;
}

async function recordAgentFiles(): Promise<void> {
  const { AddressLeases } = await tree.import<
    typeof import("../../../src/scheduler/mesos/agent/docker/address-leases.ts")
  >("src/scheduler/mesos/agent/docker/address-leases.ts");
  const leases = new AddressLeases(pathOf("address-leases.json"), fail);
  leases.assignSubnet("blog", "10.208.65.0");
  leases.assignSubnet("shop", "10.208.66.0");
  for (const holder of ["/shop/web", "/shop/db"]) leases.take("10.208.66.0", new Set(), holder);

  const { writeImageRecord } = await tree.import<
    typeof import("../../../src/scheduler/mesos/agent/cleanup/image-record.ts")
  >("src/scheduler/mesos/agent/cleanup/image-record.ts");
  const images = new Map([["sha256:0a", { names: ["shop:2"], usedAt: 2 }]]);
  const apps = new Map([["web.shop", { names: ["shop:2", "shop:1"], usedAt: 2 }]]);
  writeImageRecord(pathOf("images.json"), { images, apps }, fail);
}

async function recordReboot(): Promise<void> {
  const { saveProgress } = await tree.import<
    typeof import("../../../src/cluster/operations/reboot/progress.ts")
  >("src/cluster/operations/reboot/progress.ts");
  const agent = { id: "S1", name: "a1", wasDrained: false, registeredAt: 1 };
  saveProgress(pathOf("reboot.json"), {
    version: 1,
    startedAt: "2026-01-02T03:04:05.000Z",
    upgrade: true,
    hosts: ["m1", "a1"],
    done: ["m1"],
    current: { host: "a1", agent, activeAgents: ["a1"], serving: { "/web": 2 }, boot: "b1" },
  });
}

async function recordRoles(hosts: LinkedHosts): Promise<void> {
  const { runPlaybookText, failures } = await tree.import<typeof import("../../support/run-playbook.ts")>(
    "test/support/run-playbook.ts",
  );
  const numbers = { m1: 1, a1: 2, a2: 3 };
  for (const [name, n] of Object.entries(numbers)) await hosts.add(name, n);
  const nodes = Object.entries(numbers).map(([name, n]) => [
    name,
    { hostname: name, address: `192.0.2.${n}` },
  ]);
  const play = {
    hosts: "all",
    gather_subset: ["network"],
    vars_files: [join(role("backup"), "defaults/main.yml")],
    roles: [role("firewall")],
    tasks: [
      { import_role: { name: role("base"), tasks_from: "store-addresses" } },
      {
        template: {
          src: join(role("backup"), "templates/backup.json.j2"),
          dest: "/etc/provision/backup.json",
        },
      },
    ],
  };
  const vars = {
    ansible_service_mgr: "systemd",
    firewall_names: "",
    cluster_nodes: Object.fromEntries(nodes),
    cluster_network: "routed",
    backup_repository: "s3:backups.example.com/shop",
    backup_password: password,
    backup_environment: { AWS_ACCESS_KEY_ID: "id" },
  };
  const ran = await runPlaybookText({
    playbook: JSON.stringify([play]),
    // Blocks are given out in this order, so a run that ignores the record gives a1 another one.
    inventory: "[mesos_masters]\nm1\n[mesos_slaves]\na2\na1\n",
    extraVars: [JSON.stringify(vars)],
    openSession: hosts.openSession,
  });
  failures(ran).forEach(fail);
  for (const name of ["network/mesh.json", "nodes.json", "backup.json"])
    writeFileSync(pathOf(name), `${hosts.shell("a1", `cat /etc/provision/${name}`)}\n`);
}

await recordAgentFiles();
await recordReboot();
const linked = await tree.import<typeof import("../../roles/cluster-network/linked-hosts.ts")>(
  "test/roles/cluster-network/linked-hosts.ts",
);
const hosts = await linked.LinkedHosts.start();
await recordRoles(hosts).finally(() => hosts.remove());

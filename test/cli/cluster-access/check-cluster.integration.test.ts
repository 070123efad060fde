/** Cluster inventories through the command line. Every host points at a closed loopback port. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { parseOptions } from "../../../src/cli/options/parse-options.ts";
import { allRunOptions } from "../../../src/cli/options/run-options.ts";
import { prepareRun } from "../../../src/cli/run/prepare-run.ts";
import { hostsByGroup } from "../../../src/provisioning/inventory/group-order.ts";
import { encryptVault } from "../../../src/provisioning/vars/vault/vault.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { packageRoot } from "../../support/provision.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";

// Building the runtime archive takes seconds, and no host is reached.
vi.mock("../../../src/cluster/runtime/prepare-runtime.ts");

let cwd = "";
useTemporaryDirectories((made) => {
  cwd = made;
});
const newIo = () => capturedIo({ cwd, packageRoot, env: { HOME: cwd, XDG_CACHE_HOME: cwd } });

function write(name: string, text: string): void {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), text);
}

async function provision(inventory: string, ...argv: string[]): Promise<{ code: number; text: string }> {
  write("hosts.ini", `${inventory}\n[all:vars]\nansible_host=127.0.0.1\nansible_port=1\n`);
  const io = newIo();
  const code = await runCommandLine([...argv, "-i", "hosts.ini"], io);
  return { code, text: io.errors() + io.output() };
}

const exit = (code: number, text: string) => ({ code, text: expect.stringContaining(text) });
const masters = "[mesos_masters]\nm1 zoo_id=1\n";
const cluster = `${masters}[mesos_slaves]\ns1\n`;
const importSite = `- import_playbook: ${join(packageRoot, "site.yml")}\n`;

describe("cluster groups and host names", () => {
  test.each([
    ["[masters]\nm1\n[slaves]\ns1", "rename [masters] to [mesos_masters]"],
    [`${masters}[Mesos-Agents]\ns1`, "rename [Mesos-Agents] to [mesos_slaves]"],
    [`${cluster}[mesos_slave]\ns2`, 'host "s2" is in "mesos_slave" but not in "mesos_slaves"'],
    [`${cluster}[cluster_database]\nd1`, "rename [cluster_database] to [cluster_databases]"],
    [`${cluster}[cluster-databases]\nd1`, "rename [cluster-databases] to [cluster_databases]"],
    [`${cluster}[cluster_db]\nd1`, "rename [cluster_db] to [cluster_databases]"],
    ["m1\ns1", 'no group "mesos_masters"'],
    ["[mesos_masters]\n[mesos_slaves]\ns1", 'group "mesos_masters" has no hosts'],
    [`${cluster}ubuntu@s2`, 'write "s2 ansible_user=ubuntu"'],
    [`${cluster}s2/24`, "not a host name or an IP address"],
  ])("the invalid inventory %j is rejected", async (inventory, message) => {
    expect(await provision(inventory, "run")).toEqual(exit(1, message));
  });

  test.each([
    `${masters}[mesos_slaves]`,
    `${cluster}[databases]\nd1`,
    `${cluster}[cluster_database]\nd1\n[mesos_slave]\ns2\n[all:vars]\ncluster_own_names=["cluster_database", "mesos_slave"]`,
    `${cluster}[mesos_slaves2]\ns2\n[db_masters]\nd1\n[mesos_master]\nm1`,
    "[mesos_masters]\n[mesos_slaves]\ns1 mesos_zk=zk://zk1:2181/mesos",
    `${cluster}ubuntu@s2 mesos_hostname=s2`,
  ])("the valid inventory %j is accepted", async (inventory) => {
    expect(await provision(inventory, "run", "--syntax-check")).toEqual(exit(0, "playbook:"));
  });

  test.each([
    [masters, "list the agents under [mesos_slaves]"],
    [`${masters}[workers]\ns1`, "rename [workers] to [mesos_slaves]"],
  ])("the inventory %j has no agents and gets one warning", async (inventory, fix) => {
    const warning = `no group "mesos_slaves", so no app can run: ${fix}`;
    expect(await provision(inventory, "run", "--syntax-check")).toEqual(exit(0, warning));
    const { code, text } = await provision(inventory, "run");
    expect([code, text.split(warning).length - 1]).toEqual([4, 1]);
  });

  test("the inventory is checked for the site.yml that init writes and for a playbook that imports the bundled one", async () => {
    await runCommandLine(["init", "new", "--hosts", "m1"], newIo());
    write("import.yml", importSite);
    for (const playbook of ["new/site.yml", "import.yml"])
      expect(await provision("[masters]\nm1", "run", playbook)).toEqual(exit(1, "rename [masters]"));
  });

  test.each([
    ["mesos_slaves", exit(4, "cannot be reached")],
    ["slaves", exit(4, "rename [slaves] to [mesos_slaves]")],
    ["mesos_slave", exit(1, "rename [mesos_slave] to [mesos_slaves]")],
  ])(
    "a group named %s that add_host creates is validated when the imported site.yml starts",
    async (group, expected) => {
      const play = `- {hosts: localhost, gather_facts: false, tasks: [add_host: {name: s1, groups: ${group}}]}\n`;
      write("site.yml", play + importSite);
      expect(await provision(masters, "run")).toEqual(expected);
    },
  );

  test("an unrelated playbook gets neither the cluster checks nor the mesos_agents alias", async () => {
    write("own.yml", "- {hosts: mesos_slaves, tasks: [ping: {}]}\n");
    expect((await provision("[mesos_agents]\nubuntu@s1", "run", "own.yml")).code).toBe(0);
  });
});

describe("--syntax-check", () => {
  test("reports the same errors as plan", async () => {
    const inventory = "[mesos_masters]\nm1 backup_kept=0\n[mesos_slaves]\ns1";
    const planned = await provision(inventory, "plan");
    expect(planned).toEqual(exit(1, "has no zoo_id"));
    expect(await provision(inventory, "run", "--syntax-check")).toEqual(planned);
  });

  test("needs neither an inventory nor a vault password", async () => {
    write("site.yml", importSite);
    for (const inventory of [[], ["-i", "localhost,"]])
      expect(await runCommandLine(["site.yml", "--syntax-check", ...inventory], newIo())).toBe(0);
    write(
      "group_vars/all.yml",
      encryptVault(Buffer.from("a: 1"), { id: "a", password: () => Buffer.from("a") }),
    );
    expect(await provision(cluster, "run", "--syntax-check")).toEqual(exit(0, "were not checked"));
    expect(await provision("m1", "run", "--syntax-check")).toEqual(exit(1, 'no group "mesos_masters"'));
  });
});

describe("the mesos_agents group", () => {
  test.each([
    ["[mesos_agents]\nother1", '"other1" is only in mesos_agents)'],
    ["s2\n[mesos_agents]\ns1", '"s2" is only in mesos_slaves)'],
  ])("gets a warning if its hosts differ from those of mesos_slaves (%j)", async (groups, warning) => {
    expect(await provision(cluster + groups, "run", "--list-hosts")).toEqual(exit(0, warning));
  });

  test("gets no warning if it has the same hosts as mesos_slaves", async () => {
    const inventory = `${cluster}[mesos_agents:children]\nmesos_slaves`;
    const text = expect.not.stringContaining("warning");
    expect(await provision(inventory, "run", "--list-hosts")).toEqual({ code: 0, text });
  });

  test.each(["run", "status", "doctor", "restart mesos-slave"])(
    "provision %s connects to the hosts of mesos_agents, which is an alias of mesos_slaves",
    async (command) => {
      const argv = [...command.split(" "), "-l", "mesos_agents"];
      expect(await provision(`${masters}[mesos_agents]\nagent1`, ...argv)).toEqual(exit(4, "agent1"));
    },
  );

  test.each([
    ["mesos_agents", "mesos_slaves"],
    ["mesos_slaves", "mesos_agents"],
  ])("hosts of %s get the group_vars of %s", async (group, file) => {
    write(`group_vars/${file}.yml`, "mesos_slave_port: 0\n");
    expect(await provision(`${masters}[${group}]\ns1`, "plan")).toEqual(exit(1, 'mesos_slave_port for "s1"'));
  });

  test.each([
    ["[gpu]\na\n[mesos_agents:children]\ngpu", ["a"], ["a"]],
    ["[mesos_slaves]\na\n[mesos_agents]\nb", ["a", "b"], ["b", "a"]],
    ["[mesos_slaves]\na\nb\n[mesos_agents]\nb", ["a", "b"], ["b"]],
  ])(
    "the inventory %j puts the hosts %j in mesos_slaves and %j in mesos_agents, also after a refresh",
    async (text, slaves, agents) => {
      write("hosts.ini", text);
      const options = parseOptions(allRunOptions, ["-i", "hosts.ini"]);
      const { request } = await prepareRun({ options, io: newIo(), playbooks: () => [] });
      for (const inventory of [request.inventory, await request.reloadInventory?.()])
        expect(inventory && hostsByGroup(inventory)).toMatchObject({
          mesos_slaves: slaves,
          mesos_agents: agents,
        });
    },
  );
});

test("misspelled settings get a suggestion, and the user's own variables do not", async () => {
  const typos = {
    zookeper_heap_mb: "zookeeper_heap_mb",
    zookeeper_heap: "zookeeper_heap_mb",
    cluster_allowed: "cluster_allow",
    mesos_cluster_name: "mesos_cluster",
    haproxy_certificate_file: "haproxy_certificate_files",
    marathon_prot: "marathon_http_port",
    cluster_tsl: "cluster_tls",
    mesos_agent_port: "mesos_slave_port",
  };
  const own = ["vault_haproxy_acme_email", "docker_users", "http_port", "backup_base_dir"];
  const lines = [...Object.keys(typos), ...own].map((name) => `${name}=1\n`).join("");
  const inventory = `${cluster}[all:vars]\n${lines}backup_dir={{ backup_base_dir }}/mesos`;
  const { text } = await provision(inventory, "run", "--syntax-check");
  expect([...text.matchAll(/rename it to (\w+); if (\w+)/g)].map((match) => [match[2], match[1]])).toEqual(
    Object.entries(typos),
  );
});

test("a file in group_vars with a misspelled cluster group's name is an error", async () => {
  write("group_vars/mesos_master.yml", "zookeeper_heap_mb: 512");
  expect(await provision(cluster, "run", "--syntax-check")).toEqual(exit(1, "rename it to mesos_masters"));
});

describe("a group and a variable that resemble the cluster's", () => {
  const inventory = `${cluster}[cluster_database]\nd1\n[all:vars]\ndocker_packages=a`;

  test("are accepted if the project's plays use them", async () => {
    write("roles/own/templates/list.j2", "{{ docker_packages }}");
    write("roles/own/tasks/main.yml", "[]");
    write("own.yml", `${importSite}- {hosts: cluster_database, roles: [own]}`);
    expect(await provision(inventory, "run", "own.yml", "--syntax-check")).toEqual(exit(0, "playbook:"));
  });

  test("are not checked for a playbook without the bundled roles", async () => {
    write("own.yml", "- {hosts: mesos_masters, tasks: []}");
    expect(await provision(inventory, "run", "own.yml", "--syntax-check")).toEqual(exit(0, "playbook:"));
  });
});

test("an INI inventory may have CR line endings", async () => {
  const inventory = `# comment\n${cluster}ubuntu@s2`.replaceAll("\n", "\r");
  expect(await provision(inventory, "plan")).toEqual(exit(1, "hosts.ini:6:1"));
});

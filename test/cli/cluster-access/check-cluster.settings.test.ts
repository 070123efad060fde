/** Invalid values of role variables stop a run of the bundled site.yml before any host is contacted. */

import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { checkCluster } from "../../../src/cli/cluster-access/check-cluster.ts";
import { runCommandLine } from "../../../src/cli/main.ts";
import { parseOptions } from "../../../src/cli/options/parse-options.ts";
import { allRunOptions } from "../../../src/cli/options/run-options.ts";
import { prepareRun } from "../../../src/cli/run/prepare-run.ts";
import { settings } from "../../../src/cluster/operations/inventory/settings.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import { encryptVault } from "../../../src/provisioning/vars/vault/vault.ts";
import { capturedIo } from "../../support/captured-io.ts";

const packageRoot = join(import.meta.dirname, "../../..");
const site = join(packageRoot, "site.yml");
const dir = mkdtempSync(join(tmpdir(), "provision-settings-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));
const newIo = () => capturedIo({ env: { HOME: dir }, cwd: dir, packageRoot });

function inventoryWith(lines: string): string {
  const file = join(dir, "hosts.ini");
  writeFileSync(file, `[mesos_masters]\nm1.invalid zoo_id=1\n[mesos_slaves]\ns1.invalid\n${lines}\n`);
  return file;
}

const io = newIo();
const prepare = (inventory: string, playbooks: Parameters<typeof prepareRun>[0]["playbooks"]) =>
  prepareRun({ options: parseOptions(allRunOptions, []), io, inventory, playbooks });
const { request, load } = await prepare(inventoryWith(""), (read) => [read(site)]);

async function validationErrors(lines: string, playbooks = request.playbooks): Promise<string[]> {
  const prepared = await prepare(inventoryWith(lines), () => playbooks);
  return checkCluster(prepared.request, io).map(({ message }) => message);
}

test("every role variable has a validator, which accepts its default", () => {
  const defaults = globSync(join(packageRoot, "roles/*/defaults/main.yml")).flatMap((file) =>
    Object.entries(sourceNodeToPlainData(parseYaml(readFileSync(file, "utf8"), file)) ?? {}),
  );
  const names = new Set([
    ...defaults.map(([name]) => name),
    "cluster_network",
    "cluster_tls",
    "zookeeper_address",
  ]);
  expect(Object.keys(settings).sort()).toEqual([...names].sort());
  expect(defaults.filter(([name, value]) => !settings[name]?.accepts(value))).toEqual([]);
});

// test/releases/added-names.integration.test.ts covers the registry's settings.
test("every setting is validated in a run of site.yml", async () => {
  const names = Object.keys(settings).filter((name) => !name.startsWith("registry_"));
  const switchesOn = "s1.invalid backup_repository=/srv/b monitoring_enabled=1 cluster_network=routed";
  const found = await validationErrors(
    `[on]\n${switchesOn}\n[cluster_databases]\nm1.invalid\n[all:vars]\n${names.map((name) => `${name}=None`).join("\n")}`,
  );
  expect(found).toEqual(names.map((name) => `Cannot use ${name} for "m1.invalid": the value is empty`));
});

test.each([
  ["mesos_allowed_hosts=proxy.example.com", 'the string "proxy.example.com"'],
  ["cluster_tls=ture", 'the string "ture"'],
  ["haproxy_bridge=deamon", 'the string "deamon"'],
  ["marathon_http_port=80800", "80800"],
  ["zookeeper_heap_mb=2g", 'the string "2g"'],
  ["mesos_master_zk_session_timeout=8", "8"],
  ["mesos_ip=eth1", 'the string "eth1"'],
  ["mesos_zookeeper_path=mesos", 'the string "mesos"'],
  ["backup_kept=0", "0"],
  ["backup_schedule=False", "false"],
  ["backup_dir=/home/backups", 'the string "/home/backups"'],
  ["mesos_log_dir=/tmp", 'the string "/tmp"'],
  ["zookeeper_data_dir=data", 'the string "data"'],
  ["haproxy_task_ports=[31000, 32000]", "[31000,32000]"],
  ["haproxy_reserved_ports=['{{ a }}', 'ssh']", '["{{ a }}","ssh"]'],
  ["marathon_extra_flags={'--http_credentials': 'ann:secret'}", "a mapping with keys: --http_credentials"],
  ["marathon_extra_flags={'http_port': 8081}", "a mapping with keys: http_port"],
  ["mesos_master_extra_flags={'port': 5055}", "a mapping with keys: port"],
  ["mesos_slave_extra_flags={'port': 5052}", "a mapping with keys: port"],
  ["marathon_extra_flags=http_credentials=ann:secret", "a string in the wrong format"],
])("the invalid setting %s is rejected", async (line, value) => {
  expect(await validationErrors(`[all:vars]\n${line}`)).toEqual([
    `Cannot use ${line.split("=")[0]} for "m1.invalid": the value is ${value}`,
  ]);
});

test.each([
  "[all:vars]\ncluster_tls=false\nhaproxy_front=No\nmarathon_http_port='8081'\nbackup_schedule=",
  "[all:vars]\nmesos_allowed_hosts={{ names }}\nmesos_hostname={{ ansible_fqdn }}\ncluster_allow=10.8.0.0/16",
  "[all:vars]\nmesos_slave_work_dir=/tmp/mesos\nmesos_slave_extra_flags={'?strict': True}",
  "[all:vars]\nmesos_master_extra_flags={'?quiet': None}\nmesos_ip=0.0.0.0\nmesos_slave_port=5050",
  "[all:vars]\nmarathon_http_port=80\nhaproxy_front=no",
  "[mesos_masters:vars]\nmarathon_http_port=8080\nzookeeper_peer_port=2889\ncluster_tls=no\n[mesos_slaves:vars]\ncluster_tls=False",
])("the valid inventory settings %j are accepted", async (lines) => {
  expect(await validationErrors(lines)).toEqual([]);
});

test.each([
  "marathon_http_port=8081",
  "mesos_master_port=5055",
  "zookeeper_client_port=2182",
  "cluster_tls=false",
  "cluster_access=open",
])("%s is rejected if set only for the masters, because the agents also need it", async (line) => {
  expect(await validationErrors(`[mesos_masters:vars]\n${line}`)).toEqual([
    expect.stringContaining('"s1.invalid" does not set this variable'),
  ]);
});

test("the same mesos_hostname for all hosts is rejected", async () => {
  expect(await validationErrors("[all:vars]\nmesos_hostname=mesos.example.com")).toEqual([
    'Cannot use mesos_hostname for "s1.invalid": "m1.invalid" has the same value',
  ]);
});

test("the same mesos_ip for all hosts is rejected", async () => {
  expect(await validationErrors("[all:vars]\nmesos_ip=10.0.0.1")).toEqual([
    'Cannot use mesos_ip for "s1.invalid": "m1.invalid" has the same value',
  ]);
});

test.each([
  ["marathon_http_port=80", "port 80 is also used by haproxy_front_port"],
  ["mesos_master_port=8080", "port 8080 is also used by marathon_http_port"],
  ["haproxy_front_port=2181", "port 2181 is also used by zookeeper_client_port"],
])("%s is rejected because another daemon uses that port", async (line, other) => {
  expect(await validationErrors(`[all:vars]\n${line}`)).toEqual([
    `Cannot use ${line.split("=")[0]} for "m1.invalid": ${other}`,
  ]);
});

test("an error in a vault file gives the location without quoting the line", async () => {
  writeFileSync(join(dir, "pw"), "pw\n");
  writeFileSync(join(dir, "vault.yml"), "mesos_zk: ann:hunter2@m1\n");
  const password = ["--vault-password-file", join(dir, "pw")];
  expect(await runCommandLine(["vault", "encrypt", join(dir, "vault.yml"), ...password], newIo())).toBe(0);
  const own = newIo();
  await runCommandLine([inventoryWith(""), site, "-e", `@${join(dir, "vault.yml")}`, ...password], own);
  expect(own.errors()).toContain("vault.yml:1:11: error[bad-setting]");
  expect(own.errors()).not.toContain("hunter2");
});

test("-e overrides the inventory, and its variable names are also checked for typos", async () => {
  const own = newIo();
  const options = parseOptions(allRunOptions, ["-e", "backup_kept=3 backup_kep=3"]);
  const inventory = inventoryWith("[all:vars]\nbackup_kept=0");
  const prepared = await prepareRun({ options, io, inventory, playbooks: () => request.playbooks });
  expect(checkCluster(prepared.request, own)).toMatchObject([
    { fix: expect.stringContaining("rename it to backup_kept;") },
  ]);
});

test("a name that is one letter off a setting is an error with its location, and other names are not", async () => {
  const own = newIo();
  const lines = "[all:vars]\nhaproxy_certificate_file=a.pem\nhaproxy_front=true\nhaproxy_frontend=x";
  const prepared = await prepare(inventoryWith(lines), () => request.playbooks);
  expect(checkCluster(prepared.request, own)).toMatchObject([
    { span: { line: 6 }, fix: expect.stringContaining("rename it to haproxy_certificate_files;") },
  ]);
});

test.each([
  ["zookeeper_heap=512", "no cluster role reads this variable"],
  ["marathon_rebalence=true", "no cluster role reads this variable"],
  ["cluster_netwrok=routed", "no cluster role reads this variable"],
  ["cluster_network=routd", 'the value is "routd"'],
  ["cluster_network=Routed", 'the value is "Routed"'],
  ["cluster_network=True", 'the value is "true"'],
  ["cluster_network=routed  # encrypt app traffic", "is part of the value"],
  ["registry_api_uploads=true ; for CI", "is part of the value"],
  ["mesos_cluster=shop # production", "is part of the value"],
  ["registry_api_uploads=ture", 'the string "ture"'],
  ["monitoring_email_to=ops@example.com", "no effect without monitoring_enabled"],
  ["marathon_public_api_host=https://deploy.example.com", "not a DNS name"],
])("%s is an error, unless the project lists the name as its own", async (line, error) => {
  expect(await validationErrors(`[all:vars]\n${line}`)).toEqual([expect.stringContaining(error)]);
  const own = `cluster_own_names=other, ${line.split("=")[0]}`;
  expect(await validationErrors(`[all:vars]\n${line}\n${own}`)).toEqual([]);
});

test.each([
  'mesos_cluster="shop #1"',
  "mesos_cluster=shop#1",
  "zookeeper_heap_mb=512  # a number ends before its comment",
  "greeting=hello # world",
  "cluster_name=shop\ncluster_environment=production",
  "monitoring_enabled=false\nmonitoring_email_to=ops@example.com",
])("%j is no near miss", async (lines) => {
  expect(await validationErrors(`[all:vars]\n${lines}`)).toEqual([]);
});

test.each(["backup_password=hunter2 #1", "backup_pasword=hunter2"])(
  "the error for %s gives the location without the secret",
  async (line) => {
    const own = newIo();
    const inventory = inventoryWith(`[all:vars]\n${line}\nbackup_repository=/srv/b`);
    expect(await runCommandLine([inventory, site, "--syntax-check"], own)).toBe(1);
    expect(own.errors()).toContain("hosts.ini:6");
    expect(own.errors()).not.toContain("hunter2");
  },
);

test("a variable of the user's own role is not validated as the cluster setting of the same name", async () => {
  mkdirSync(join(dir, "roles/backup/defaults"), { recursive: true });
  writeFileSync(join(dir, "roles/backup/defaults/main.yml"), "backup_kept: 7d\n");
  writeFileSync(join(dir, "own.yml"), "- hosts: all\n  roles: [marathon, backup]\n");
  const found = await validationErrors("[all:vars]\nbackup_kept=30d\nmarathon_zk=m1", [
    load(join(dir, "own.yml")),
  ]);
  expect(found).toEqual([expect.stringContaining("marathon_zk")]);
});

test("the run fails with all invalid settings and their locations", async () => {
  const own = newIo();
  const inventory = inventoryWith("[all:vars]\nhaproxy_bridge=deamon");
  expect(await runCommandLine([inventory, site, "-e", "mesos_slave_port=0"], own)).not.toBe(0);
  expect(own.output()).toBe("");
  expect(own.errors()).toMatch(/hosts\.ini:6.*daemon or cron or none.*mesos_slave_port/s);
});

test("variables next to the playbook are validated, even if encrypted", async () => {
  mkdirSync(join(dir, "plays/group_vars"), { recursive: true });
  const secret = { id: "default", password: () => Buffer.from("pw") };
  writeFileSync(join(dir, "plays/group_vars/all.yml"), encryptVault(Buffer.from("backup_kept: 0\n"), secret));
  const playbooks = request.playbooks.map((one) => ({ ...one, file: join(dir, "plays/site.yml") }));
  writeFileSync(join(dir, "pw"), "pw\n");
  const options = parseOptions(allRunOptions, ["--vault-password-file", "pw"]);
  const prepared = await prepareRun({
    options,
    io,
    inventory: inventoryWith(""),
    playbooks: () => playbooks,
  });
  expect(checkCluster(prepared.request, io)).toMatchObject([
    { message: 'Cannot use backup_kept for "m1.invalid": the value is 0' },
  ]);
});

test.each([
  ["cluster_network=proxied", 'the value is "proxied"'],
  ["cluster_network_pool=10.208.0.0/20", "Cannot use cluster_network_pool"],
  ["cluster_network_pool=10.209.0.0/12", "Cannot use cluster_network_pool"],
  ["cluster_network_mtu=100", "Cannot use cluster_network_mtu"],
  ["[mesos_slaves:vars]\ncluster_network_port=51999", "does not set this variable"],
])("the network settings %j are rejected", async (lines, error) => {
  expect(await validationErrors(`[all:vars]\n${lines}`)).toEqual([expect.stringContaining(error)]);
});

test.each([
  "cluster_network=routed\ncluster_isolate_projects=true\ncluster_network_pool=100.64.0.0/10",
  "cluster_network=routed\ncluster_isolate_projects=true\ncluster_close_task_ports=true\nmarathon_rebalance=true",
  "cluster_network_pool=10.0.0.0/8\ncluster_isolate_projects=false\nfirewall_task_ports=[[31000,32000]]",
  "cluster_network=10.1.0.0/24",
  'cluster_network="{{ ceph_network }}"',
])("the network settings %j are accepted", async (lines) => {
  expect(await validationErrors(`[all:vars]\n${lines}`)).toEqual([]);
});

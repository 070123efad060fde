/** A project's own role or variable keeps working if an optional bundled role has the same name. */
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { checkRegistrySettings } from "../../src/cli/cluster-access/check-cluster.ts";
import { sharedNameVars } from "../../src/cli/cluster-access/runtime-vars.ts";
import { parseOptions } from "../../src/cli/options/parse-options.ts";
import { allRunOptions } from "../../src/cli/options/run-options.ts";
import { prepareRun } from "../../src/cli/run/prepare-run.ts";
import { capturedIo } from "../support/captured-io.ts";
import { packageRoot } from "../support/provision.ts";
import { runInProcess } from "../support/run-in-process.ts";
import { useTemporaryDirectories } from "../support/run-playbook.ts";
import type { Manifest } from "./record/manifest.ts";

const released: Manifest = JSON.parse(readFileSync(join(import.meta.dirname, "manifest.json"), "utf8"));
const roles = ["cluster-database", "cluster-network", "monitoring", "registry"];
const variables = released["role variables"].filter((name) =>
  /^(cluster_database|registry|monitoring)_(?!enabled$)/.test(name),
);
/** No setting accepts this value. */
const ownValue = [{ mine: [] }];

let directory = "";
useTemporaryDirectories((made) => {
  directory = made;
});

function write(path: string, content: unknown): void {
  mkdirSync(dirname(join(directory, path)), { recursive: true });
  writeFileSync(join(directory, path), typeof content === "string" ? content : JSON.stringify(content));
}

const inventory = "[mesos_masters]\nm1.invalid zoo_id=1\n[mesos_slaves]\na1.invalid\n";
const releasedSite = readFileSync(join(import.meta.dirname, "site-879c5d9ec.yml"), "utf8");
const provision = (...args: string[]) => runInProcess(directory, args, { HOME: directory });
const writeRole = (name: string, parent = "roles"): void =>
  write(`${parent}/${name}/tasks/main.yml`, [{ name: `Own ${name} task`, debug: { msg: "mine" } }]);

function addOwnNames(): void {
  for (const role of roles) for (const parent of ["roles", ".ansible/roles"]) writeRole(role, parent);
  const groups = [...roles, ...variables].map((name) => `[${name}]\nown.invalid\n`);
  write("inventory.ini", inventory + groups.join(""));
  write("group_vars/all.yml", {
    ...Object.fromEntries(variables.map((name) => [name, ownValue])),
    cluster_own_names: ["cluster-database"],
  });
}

async function prepare(playbook: string) {
  const io = capturedIo({ env: { HOME: directory }, cwd: directory, packageRoot });
  const { request } = await prepareRun({
    options: parseOptions(allRunOptions, []),
    io,
    inventory: join(directory, "inventory.ini"),
    playbooks: (load) => [load(playbook)],
  });
  return { request, io };
}

/** Runs a play on this machine in check mode, with the variables that a cluster run adds for `site`. */
async function checkLocally(site: string, play: object, ...args: string[]) {
  const { request, io } = await prepare(site);
  write("local.yml", [{ hosts: "mesos_masters", gather_facts: false, ...play }]);
  const vars = JSON.stringify({ ...sharedNameVars(request, io), ansible_connection: "local" });
  return await provision(
    "run",
    "local.yml",
    "-i",
    "inventory.ini",
    "--check",
    "--plain",
    "-e",
    vars,
    ...args,
  );
}

describe.each(["879c5d9ec's", "the bundled"])("with %s site.yml", (which) => {
  test.each(["--list-tasks", "--list-hosts", "--syntax-check"])(
    "a project's own roles, groups and variables do not change %s",
    async (flag) => {
      if (which !== "the bundled") write("site.yml", releasedSite);
      write("inventory.ini", inventory);
      const before = await provision("inventory.ini", flag);
      expect(before).toMatchObject({ code: 0, errors: "" });
      addOwnNames();
      expect(await provision("inventory.ini", flag)).toEqual(before);
    },
  );
});

test("the added roles change nothing for a project's own variables", async () => {
  addOwnNames();
  const play = { roles: roles.map((name) => join(packageRoot, "roles", name)) };
  const ran = await checkLocally(join(packageRoot, "site.yml"), play);
  expect(ran).toMatchObject({ code: 0, text: expect.stringContaining("nothing would change") });
});

test("a project's own registry_install does not install a registry", async () => {
  write("inventory.ini", inventory);
  write("group_vars/all.yml", { registry_install: true });
  const site = join(packageRoot, "site.yml");
  const plays = parse(readFileSync(site, "utf8"));
  const ran = await checkLocally(site, {
    roles: plays.find(({ roles }) => roles?.[0].role === "registry").roles,
  });
  expect(ran).toMatchObject({ code: 0, text: expect.stringContaining("nothing would change") });
});

test("the playbooks of commands never load a project's role of an added name", async () => {
  addOwnNames();
  const loaded: string[] = [];
  for (const file of globSync(join(packageRoot, "src/cluster/operations/playbooks/*.yml")))
    for (const play of (await prepare(file)).request.playbooks[0].plays)
      loaded.push(...play.roles.map(({ role }) => dirname(role.dir)));
  expect(new Set(loaded)).toEqual(new Set([join(packageRoot, "roles")]));
});

test("a project's plays still get its own roles", async () => {
  addOwnNames();
  write("site.yml", `${releasedSite}\n- {hosts: all, roles: [${roles}]}\n`);
  const { text } = await provision("inventory.ini", "--list-tasks");
  expect(text.match(/Own \S+ task/g)).toEqual(roles.map((name) => `Own ${name} task`));
});

test("a project's role still replaces a role of 879c5d9ec, and an edited copy replaces a later one", async () => {
  write("inventory.ini", inventory);
  write("site.yml", releasedSite);
  cpSync(join(packageRoot, "roles/monitoring"), join(directory, "roles/monitoring"), { recursive: true });
  for (const name of ["dns", "monitoring"]) writeRole(name);
  const { text } = await provision("inventory.ini", "--list-tasks");
  expect(new Set(text.match(/Own \S+ task/g))).toEqual(new Set(["Own dns task", "Own monitoring task"]));
});

test("monitoring_enabled of a project's own monitoring role does not install the bundled one", async () => {
  addOwnNames();
  write("site.yml", releasedSite);
  write("roles/monitoring/defaults/main.yml", { monitoring_enabled: false });
  write("group_vars/mesos_masters.yml", { monitoring_enabled: true });
  expect(await provision("inventory.ini", "--syntax-check")).toMatchObject({
    code: 0,
    errors: expect.stringContaining("the bundled monitoring is not set up"),
  });
  const ran = await checkLocally(join(directory, "site.yml"), { roles: ["verify"] }, "--tags", "monitoring");
  expect(ran).toMatchObject({ code: 0, text: expect.stringContaining("nothing would change") });
});

test.each([
  ["backup_retention", {}],
  ["backup_environment", { backup_repository: "{{ vault_repository }}" }],
  ["firewall_task_ports", {}],
  ["monitoring_dir", { monitoring_enabled: "yes" }],
])("%s is checked with %j", async (name, switched) => {
  write("inventory.ini", inventory);
  write("group_vars/all.yml", { ...switched, [name]: ownValue });
  expect(await provision("inventory.ini", "--syntax-check")).toMatchObject({
    code: 1,
    errors: expect.stringContaining(`Cannot use ${name}`),
  });
});

test("the registry's variables are checked wherever a registry is used", async () => {
  write("inventory.ini", inventory);
  write("group_vars/all.yml", { registry_port: "5000/tcp" });
  const error = expect.stringContaining("Cannot use registry_port");
  const install = await prepare(join(packageRoot, "src/cluster/operations/playbooks/registry.yml"));
  expect(checkRegistrySettings(install.request, install.io)).toMatchObject([{ message: error }]);
  const { request, io } = await prepare(join(packageRoot, "site.yml"));
  expect(sharedNameVars(request, io)).toEqual({ provision_registry_errors: [error] });
  const flags = ["--tags", "registry", "-e", `base_registry_file=${directory}/registry.json`];
  const check = () => checkLocally(join(packageRoot, "site.yml"), { roles: ["base"] }, ...flags);
  expect(await check()).toMatchObject({ code: 0 });
  write("registry.json", {});
  expect(await check()).toMatchObject({ code: 2, text: error });
  cpSync(join(packageRoot, "site.yml"), join(directory, "site.yml"));
  expect(await provision("inventory.ini", "--syntax-check")).toMatchObject({ code: 1, errors: error });
});

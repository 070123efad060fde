/** The `rehearse` library API that users' tests call, on fake hosts. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { packageRoot } from "../../../src/base/package-root.ts";
import { ProgramFailed } from "../../../src/base/process/run-program.ts";
import { commandEnvironment } from "../../../src/cluster/rehearsal/command-environment.ts";
import { rehearse } from "../../../src/cluster/rehearsal/library.ts";
import { temporaryDirectory } from "../../scheduler/disk-helpers.ts";

const world = vi.hoisted(() => ({ course: [] as string[], fails: false, given: {} as unknown }));
const note = (line: string): void => void world.course.push(line.replaceAll(`${packageRoot}/`, ""));

vi.mock("../../../src/base/process/run-program.ts", async (original) => ({
  ...(await original<object>()),
  async runProgram(program: string, args: readonly string[], options: unknown) {
    world.given = options;
    note([program, ...args].join(" "));
    if (world.fails) throw new ProgramFailed([program], "exit code 2", "its last words");
    return "its output";
  },
}));
vi.mock("../../../src/cluster/rehearsal/rehearse.ts", () => ({
  prepareRehearsal: async (_: unknown, base = "image") => base,
}));
vi.mock("../../../src/cluster/rehearsal/fetch-text.ts", () => ({
  fetchText: async (asked: object) => asked,
}));
vi.mock("../../../src/cluster/rehearsal/hosts.ts", async (original) => ({
  ...(await original<object>()),
  async startHosts({ names, ...rest }: { names: readonly string[] }) {
    note(`start ${JSON.stringify(rest)}`);
    return {
      addresses: new Map(names.map((name) => [name, `${name}.ip`])),
      inventoryFile: "hosts.yml",
      whileHit: async ({ text }: { text: string }, work: () => unknown) => [text, await work()],
      remove: async () => note("remove"),
    };
  },
}));

const wanted = { name: "shop", inventory: join(packageRoot, "inventory/rehearsal.ini") };
const start = 'start {"id":"shop","image":"image","small":[],"keep":false}';
beforeEach(() => void Object.assign(world, { course: [], fails: false }));

test("the rehearse function starts and provisions hosts, runs commands and requests on them, and removes them on close", async () => {
  const hosts = await rehearse(wanted);
  expect([await hosts.provision("status"), await hosts.shell("slave1", "id")]).toEqual([
    "its output",
    "its output",
  ]);
  expect([await hosts.get("http://www.example.com/a?b"), await hosts.get("http://www/", "slave1")]).toEqual([
    { url: "http://master1.ip/a?b", host: "www.example.com", timeoutMs: 10_000 },
    { url: "http://slave1.ip/", host: "www", timeoutMs: 10_000 },
  ]);
  expect(await hosts.during("kill:slave1", async () => "done")).toEqual(["kill:slave1", "done"]);
  await hosts.close();
  expect(world.course).toEqual([
    start,
    "provision run --plain",
    "provision status",
    "docker exec provision-shop-slave1 sh -c id",
    "remove",
  ]);
});

test("hosts are not provisioned if the playbook list is empty", async () => {
  await rehearse({ ...wanted, playbooks: [] });
  expect(world.course).toEqual([start]);
});

test("a failed run reports its last output and removes the hosts", async () => {
  world.fails = true;
  await expect(rehearse({ ...wanted, playbooks: ["a.yml"] })).rejects.toThrow(
    "provision run --plain a.yml failed:\nits last words",
  );
  expect(world.course).toEqual([start, "provision run --plain a.yml", "remove"]);
});

test("a rehearsal name that Docker would reject fails before any host starts", async () => {
  await expect(rehearse({ ...wanted, name: "My shop" })).rejects.toThrow("a name may contain only");
  expect(world.course).toEqual([]);
});

test("provision commands get the user's and the generated inventory, and a failed shell command names its host", async () => {
  const say = (): void => undefined;
  const hosts = await rehearse({ ...wanted, base: "debian:trixie", say });
  expect(world.course[0]).toContain('"image":"debian:trixie"');
  expect(world.given).toEqual({
    env: commandEnvironment(process.env, [wanted.inventory, "hosts.yml"]),
    onLine: say,
  });
  expect(await hosts.get("http://www/", "10.0.0.9")).toMatchObject({ url: "http://10.0.0.9/" });
  world.fails = true;
  await expect(hosts.shell("slave1", "id")).rejects.toThrow("id on slave1 failed:\nits last words");
});

test.each(["a b", "-a", "a".repeat(32)])("%j is rejected as a rehearsal name", async (name) => {
  await expect(rehearse({ ...wanted, name })).rejects.toThrow("a name may contain only");
});

test("hosts support small disks, expose their addresses, keep a URL's port and are removed on disposal", async () => {
  const name = "0-".padEnd(31, "a");
  const hosts = await rehearse({ ...wanted, name, playbooks: [], smallDisks: ["slave1"] });
  expect(hosts.addresses).toMatchObject({ master1: "master1.ip", slave1: "slave1.ip" });
  expect(await hosts.get("http://www:81/")).toMatchObject({ host: "www:81" });
  await hosts[Symbol.asyncDispose]();
  expect(world.course).toEqual([
    `start {"id":"${name}","image":"image","small":["slave1"],"keep":false}`,
    "remove",
  ]);
});

test("app requests go through the first master, wherever it is listed in the inventory", async () => {
  const inventory = join(temporaryDirectory(), "hosts.ini");
  writeFileSync(inventory, "[mesos_slaves]\ns1\n[mesos_masters]\nm1\nm2\n");
  expect(await (await rehearse({ ...wanted, inventory })).get("http://www/")).toMatchObject({
    url: "http://m1.ip/",
  });
});

test("nothing starts if host_vars next to a playbook point to a real host", async () => {
  const folder = temporaryDirectory();
  mkdirSync(join(folder, "host_vars"));
  writeFileSync(join(folder, "host_vars/slave1.yml"), "ansible_host: 203.0.113.7\n");
  await expect(rehearse({ ...wanted, playbooks: [join(folder, "a.yml")] })).rejects.toThrow(
    "sets its address",
  );
  expect(world.course).toEqual([]);
});

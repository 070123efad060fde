/** What tests of other teams get from `rehearse`, and all that it does for them, on hosts that are not there. */
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { packageRoot } from "../../../src/base/package-root.ts";
import { ProgramFailed } from "../../../src/base/run-program.ts";
import { rehearse } from "../../../src/cluster/rehearsal/library.ts";

const world = vi.hoisted(() => ({ course: [] as string[], fails: false }));
const note = (line: string): void => void world.course.push(line.replaceAll(`${packageRoot}/`, ""));

vi.mock("../../../src/base/run-program.ts", async (original) => ({
  ...(await original<object>()),
  async runProgram(program: string, args: readonly string[]) {
    note([program, ...args].join(" "));
    if (world.fails) throw new ProgramFailed([program], "exit code 2", "its last words");
    return "its output";
  },
}));
vi.mock("../../../src/cluster/rehearsal/rehearse.ts", () => ({ prepareRehearsal: async () => "image" }));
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

test("hosts are started and provisioned, used, and removed", async () => {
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

test("without playbooks they stay bare", async () => {
  await rehearse({ ...wanted, playbooks: [] });
  expect(world.course).toEqual([start]);
});

test("a run that fails says its last words, and leaves no hosts", async () => {
  world.fails = true;
  await expect(rehearse({ ...wanted, playbooks: ["a.yml"] })).rejects.toThrow(
    "provision run --plain a.yml failed:\nits last words",
  );
  expect(world.course).toEqual([start, "provision run --plain a.yml", "remove"]);
});

test("a name that Docker would not take starts nothing", async () => {
  await expect(rehearse({ ...wanted, name: "My shop" })).rejects.toThrow("a name is made of");
  expect(world.course).toEqual([]);
});

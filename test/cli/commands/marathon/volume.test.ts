/** `provision volume` against a fake volume API. */
import { afterEach, expect, test, vi } from "vitest";
import { reportLeftovers } from "../../../../src/cli/commands/apps/app-leftovers.ts";
import type { AppCommandContext } from "../../../../src/cli/commands/marathon/app-command-context.ts";
import type { CliIo } from "../../../../src/cli/io.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { MarathonClient, MarathonRejectedError } from "../../../../src/cluster/client/marathon-client.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { useTemporaryDirectories } from "../../../support/run-playbook.ts";

const volume = (id: string, appId: string, state: string) => ({
  id,
  appId,
  state,
  containerPath: "data",
  host: "s1",
  sizeMb: 512,
  usedBytes: 3 * 2 ** 20,
});
const initial = [
  volume("db#1", "/shop/db", "orphaned"),
  volume("db#2", "/shop/db", "orphaned"),
  volume("live#1", "/live", "attached"),
];

let home = "";
let volumes = initial;
let requests: string[] = [];
let snapshots: object[] = [];
let operations: object[] = [];
const snapshotOf = (volumeIds: string[], more = {}) => ({
  id: "0a1b2c3d",
  time: "",
  apps: [],
  volumes: [],
  bytes: 1,
  volumeIds,
  ...more,
});
let onDelete: (id: string) => void;
useTemporaryDirectories((folder) => {
  [home, volumes, requests, operations] = [folder, initial, [], []];
  snapshots = [snapshotOf(["db#1", "db#2", "live#1", "shared#1"])];
  onDelete = (id) => {
    if (id === "live#1") throw new MarathonRejectedError("delete", 409, "in use");
    volumes = volumes.filter((each) => each.id !== id);
  };
  vi.spyOn(MarathonClient.prototype, "ask").mockImplementation(async (path, schema, { method }) => {
    if (method === "DELETE") {
      requests.push(path);
      onDelete(decodeURIComponent(path.split(/[/?]/)[3] ?? ""));
    }
    return schema.parse(path === "/v1/jobs" ? [] : { volumes, snapshots, operations, hosts: [] });
  });
});
afterEach(() => vi.restoreAllMocks());

async function provision(words: string, given: Partial<CliIo> = {}) {
  const io = capturedIo({
    cwd: home,
    env: { HOME: home, PROVISION_MARATHON_URL: "http://127.0.0.1:1" },
    ...given,
  });
  return { code: await runCommandLine(words.split(" "), io), out: io.output(), errors: io.errors() };
}

test("volume list shows each volume's app, host and usage, and remembers the ids for tab completion", async () => {
  expect((await provision("volume list")).out).toMatch(/^db#1 +\/shop\/db +s1 +orphaned +3 MB +512 MB$/m);
  expect(JSON.parse((await provision("volume list --json")).out)).toEqual(initial);
  expect((await provision("completion bash -- volume rm d")).out).toBe("db#1\ndb#2\n");
  expect((await provision("completion bash -- volume rm --y")).out).toBe("--yes\n");
});

test("volume list shows a volume whose host does not respond as unavailable", async () => {
  volumes = initial.map((one) => ({ ...one, isUnavailable: true }));
  const { out } = await provision("volume list");
  expect(out).toMatch(/^live#1 +\/live +s1 +unavailable /m);
  expect(out).toMatch(/^db#1 +\/shop\/db +s1 +orphaned, unavailable /m);
});

test("volume list fails, instead of printing an empty list, if Marathon has no volume API", async () => {
  vi.mocked(MarathonClient.prototype.ask).mockRejectedValue(new MarathonRejectedError("list", 404, ""));
  expect(await provision("volume list")).toMatchObject({ code: 1, out: "" });
});

test.each([
  ["db#1", "no-terminal"],
  ["db#1 --force", "no-terminal"],
  ["db --yes", "bad-usage"],
  ["/shop --yes", "bad-usage"],
  [" --yes", "bad-usage"],
  ["db#1 typo --yes", "bad-usage"],
  ["db#1 live --yes", "still-needed"],
])("volume rm %s deletes nothing and fails with the error code %s", async (words, code) => {
  expect(await provision(`volume rm ${words}`)).toMatchObject({
    code: 1,
    errors: expect.stringContaining(`error[${code}]`),
  });
  expect(requests).toEqual([]);
});

test.each([
  ["", 1, []],
  ["no", 1, []],
  ["y", 0, ["/v2/volumes/db%231?force=false"]],
])("answering %j to the volume rm confirmation exits with %i", async (answer, code, sent) => {
  const result = await provision("volume rm db#1", { canAsk: true, prompt: async () => answer });
  expect([result.code, requests]).toEqual([code, sent]);
});

test("volume rm gives up a volume without a backup only with --allow-data-loss, which replaces no answer", async () => {
  snapshots = [snapshotOf(["db#2"])];
  for (const flags of ["", " --yes", " --yes --force"])
    expect((await provision(`volume rm shop/db${flags}`, { canAsk: true })).errors).toMatch(
      /only copy of the volume "data" of \/shop\/db on s1\n.*volume backup 'db#1'.*add --allow-data-loss\n/s,
    );
  expect((await provision("volume rm shop/db --allow-data-loss")).errors).toContain("add --yes");
  expect(requests).toEqual([]);
  expect((await provision("volume rm shop/db --allow-data-loss --yes")).code).toBe(0);
});

const replacedBy = (action: string) => ({
  id: "1",
  action,
  state: "succeeded",
  target: "/shop/db#0",
  apps: [],
  volumes: [],
  result: { replaced: ["db#1"] },
});

test.each([
  ["a snapshot from before a restore", [snapshotOf(["db#1"])], [replacedBy("restore")], {}, 1],
  ["a snapshot of its own", [snapshotOf(["db#1"], { isOfReplaced: true })], [], {}, 0],
  ["the copy that a move made", [], [replacedBy("move")], {}, 0],
  ["a moved copy on a lost host", [], [replacedBy("move")], { isUnavailable: true }, 1],
])("volume rm --yes of a replaced volume with %s", async (_what, saved, done, successor, code) => {
  const current = { ...volume("new#1", "/shop/db", "attached"), set: "/shop/db#0", ...successor };
  [volumes, snapshots, operations] = [[volume("db#1", "/shop/db", "replaced"), current], saved, done];
  expect((await provision("volume rm db#1 --yes")).code).toBe(code);
});

test("volume rm with an app id deletes each of the app's volumes once", async () => {
  const { out } = await provision("volume rm shop/db db#1 --yes --json");
  expect(JSON.parse(out)).toEqual({ deleted: ["db#1", "db#2"], pending: [] });
});

test("volume rm exits with 2 if it fails after deleting some volumes", async () => {
  const { code, out } = await provision("volume rm db#1 live --force --yes --json");
  expect([code, JSON.parse(out).deleted]).toEqual([2, ["db#1"]]);
});

test("a deletion that the agent has not confirmed is pending", async () => {
  onDelete = () => undefined;
  const { code, out } = await provision("volume rm db#1 --yes --json --timeout 1");
  expect([code, JSON.parse(out)]).toEqual([2, { deleted: [], pending: ["db#1"] }]);
});

test("the volume rm command that app destroy prints also works if a restore left two volumes under one name", async () => {
  const shared = { ...volume("shared#1", "/shop", "orphaned"), group: "/shop" };
  volumes = [
    shared,
    { ...shared, id: "shared#2", state: "replaced" },
    { ...shared, id: "b#1", containerPath: "b" },
  ];
  const io = capturedIo();
  const call = {
    io,
    marathon: new MarathonClient("http://127.0.0.1:1", io.signal),
    options: new Set(["group"]),
  };
  await reportLeftovers(call as unknown as AppCommandContext, "/shop");
  const [, command = ""] = /provision (volume rm .*)/.exec(io.output()) ?? [];
  expect(command).toBe("volume rm 'shared#1' 'shared#2' /shop:b");
  expect([(await provision(`${command.replaceAll("'", "")} --yes --allow-data-loss`)).code, volumes]).toEqual(
    [0, []],
  );
});

test("a group volume is listed with its apps, and volume rm accepts GROUP:NAME but not a bare group or app id", async () => {
  const shared = { ...volume("shared#1", "/shop", "detached"), group: "/shop", apps: ["/shop/a", "/shop/b"] };
  volumes = [shared];
  expect((await provision("volume list")).out).toMatch(
    /^shared#1 +\/shop\/a,\/shop\/b +s1 +detached +3 MB +-$/m,
  );
  for (const word of ["/shop", "/shop/a"]) expect((await provision(`volume rm ${word} --yes`)).code).toBe(1);
  expect((await provision("volume rm shop/a --yes")).errors).toContain("the volume: /shop:data");
  volumes = [shared, { ...shared, id: "shared#2" }];
  expect((await provision("volume rm /shop:data --yes")).errors).toContain("2 volumes have this name");
  expect(requests).toEqual([]);
  volumes = [shared];
  expect((await provision("volume rm shop:data --yes")).out).toBe("Volume shared#1 deleted.\n");
});

/** A pending handler is run only by the host that it belongs to, wherever the next run is started. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { loadInventory } from "../../../../src/provisioning/inventory/load-inventory.ts";
import { runPlaybookText, useTemporaryDirectories, warnings } from "../../../support/run-playbook.ts";
import { LoggingHosts } from "../logging-hosts.ts";
import { play } from "../one-line-plays.ts";

let top = "";
let hosts = new LoggingHosts();
useTemporaryDirectories((made) => {
  top = made;
  hosts = new LoggingHosts();
  hosts.machineOf = () => "one";
});

interface Run {
  /** The hosts whose task reports a change, and the hosts that fail afterwards. */
  readonly changes?: string;
  readonly fails?: string;
  readonly lists?: string;
  readonly inventory?: string;
  readonly folder?: string;
  readonly origin?: string;
  readonly hosts?: string;
  readonly ofPlay?: string;
  readonly ofTask?: string;
  readonly limit?: string[];
  readonly isOwn?: boolean;
}

function put(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

async function run({ changes = "", fails = changes, ofTask = "", ofPlay = "", ...given }: Run) {
  const folder = join(top, "work", given.folder ?? "shop");
  const source = join(folder, given.inventory ?? "staging");
  mkdirSync(folder, { recursive: true });
  put(source, `${(given.lists ?? "a").replaceAll(" ", "\n")}\n`);
  if (given.origin) put(join(folder, ".git/config"), `[core]\n[remote "origin"]\n\turl = ${given.origin}\n`);
  const among = (names: string) => `"inventory_hostname in '${names}'.split()"`;
  const ran = await runPlaybookText({
    folder,
    playbook: play(
      `roles: [{role: r, s: h}], tasks: [{fail: {}, when: ${among(fails)}}], ${ofPlay}`,
      given.hosts,
    ),
    files: {
      "roles/r/tasks/main.yml": `[{command: do-x, changed_when: ${among(changes)}, notify: h, ${ofTask}}]`,
      "roles/r/handlers/main.yml": "[{name: h, command: 'do-{{ s }}'}]",
    },
    request: {
      inventory: await loadInventory([source], { cwd: folder }),
      limit: given.limit,
      isOwnRole: () => given.isOwn === true,
    },
    openSession: hosts.openSession,
  });
  const by = hosts.take(/do-h/).map((line) => line.split(" ")[0]);
  return { by: by.sort().join(" "), owed: hosts.owed.length, told: warnings(ran) };
}
const ranOn = (by: string) => ({ by, owed: 0, told: [] });
const leftPending = (text: string) => ({ by: "", owed: 1, told: [expect.stringContaining(text)] });
const local = { ofPlay: "connection: local" };

test.each<Run>([
  {},
  local,
  { ofTask: "delegate_to: b" },
  { ofTask: "delegate_to: localhost" },
  { ofTask: "connection: local" },
])("hosts that share a machine each run only their own pending handlers: %j", async (how) => {
  const both = { ...how, lists: "a b" };
  await run({ ...both, changes: "a", fails: "a b" });
  expect(await run(both)).toEqual(ranOn("a"));
  expect(await run({ ...both, changes: "a b", fails: "a" })).toMatchObject({ by: "b", owed: 1 });
  expect(await run({ ...both, limit: ["b"] })).toEqual({ by: "", owed: 1, told: [] });
  expect(await run(both)).toEqual(ranOn("a"));
});

test("a marker file on a delegate is found and removed there", async () => {
  hosts.machineOf = (host) => host;
  const how = { lists: "a b", hosts: "a", ofTask: "delegate_to: b" };
  await run({ ...how, changes: "a" });
  expect(await run(how)).toEqual(ranOn("a"));
});

test("a pending handler does not run on a machine that none of the host's tasks reach", async () => {
  hosts.machineOf = (host) => host;
  await run({ lists: "a b", ofTask: "delegate_to: b", changes: "a" });
  expect(await run({ lists: "a b" })).toEqual(
    leftPending("connected to in this run. To discard it: provision forget INVENTORY --limit b h"),
  );
});

test.each<[Run, Run, string]>([
  [local, { inventory: "prod", lists: "p" }, "a of staging still has pending"],
  [local, { inventory: "prod" }, "--limit a h -c local"],
  [local, { lists: "p" }, "a of staging still has pending"],
  [{ hosts: "localhost" }, { inventory: "prod" }, "localhost of staging still has pending"],
  [{}, { inventory: "prod" }, "a of staging still has pending"],
  [{ inventory: "../../far/staging" }, { inventory: "../../far/prod", lists: "p" }, "a of .../far/staging"],
  [
    { folder: "x/ansible", origin: "h:shop" },
    { folder: "y/ansible", origin: "h:blog" },
    "the project shop/site.yml",
  ],
])(
  "a handler left pending for another inventory, project or host is reported but not executed (first run: %j, next run: %j)",
  async (first, other, told) => {
    await run({ ...first, changes: "a localhost" });
    expect(await run({ ...first, ...other })).toEqual(leftPending(told));
    expect(await run(first)).toEqual(ranOn(first.hosts ?? "a"));
  },
);

test.each<[Run, Run]>([
  [{ ...local, folder: "1/shop" }, { folder: "2/shop" }],
  [
    { folder: "1", origin: "https://ci:sesame@h/us/Shop.git" },
    { folder: "2", origin: "git@h:us/shop" },
  ],
  [
    { folder: "1/shop", origin: "h:shop" },
    { folder: "2/shop", origin: "" },
  ],
  [{ inventory: "../../made-1" }, { inventory: "../../made-2" }],
  [{}, { lists: "renamed" }],
  [
    { ...local, isOwn: true },
    { inventory: "prod", lists: "p" },
  ],
])(
  "a pending handler still runs if the same project is run from another checkout, inventory or host name (first run: %j, next run: %j)",
  async (first, next) => {
    await run({ ...first, changes: "a" });
    expect(hosts.scripts.join()).not.toContain("sesame");
    expect(await run({ ...first, ...next })).toEqual(ranOn(next.lists ?? "a"));
  },
);

test("a run from a git worktree executes handlers left pending by the main checkout", async () => {
  await run({ folder: "1", origin: "h:shop", changes: "a" });
  put(join(top, "work/1/.git/worktrees/2/commondir"), "../..\n");
  put(join(top, "work/2/.git"), "gitdir: ../1/.git/worktrees/2\n");
  expect(await run({ folder: "2" })).toEqual(ranOn("a"));
});

test("a marker file that several hosts find is reported once, with the host that it belongs to", async () => {
  const three = { ...local, lists: "a b c" };
  await run({ ...three, changes: "b" });
  expect(await run({ ...three, inventory: "prod" })).toEqual(leftPending("--limit b h"));
});

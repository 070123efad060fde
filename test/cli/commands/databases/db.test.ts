import { expect, test } from "vitest";
import { parseRestoreTime } from "../../../../src/cli/commands/databases/restore-time.ts";
import { databaseApp, useFakeDatabases } from "./fake-databases.ts";

const fake = useFakeDatabases();
const { provision } = fake;

test("db list shows the databases, the hosts and the recovery window, and feeds completion", async () => {
  const { out } = await provision("db list");
  expect(out).toMatch(/^\/shop\/db +shop +ann +8 MB\n\/shop\/db +shop_old \(replaced\) +ann +4 MB$/m);
  expect(out).toMatch(
    /^db2 +synchronous replica +0 B +8 GB +streaming\ndb3 +unknown .* connection refused$/m,
  );
  expect(out).toContain("Recovery window: 2027-01-01 00:00:00 UTC to 2027-01-05 12:00:00 UTC");
  expect(JSON.parse((await provision("db list --json")).out)).toEqual(fake.databases);
  expect((await provision("completion bash -- db psql /s")).out).toBe("/shop/db\n");
  fake.databases = { hosts: [] };
  expect((await provision("db list")).out).toContain("[cluster_databases]");
});

test("db restore asks first, sends the time and reports the result", async () => {
  const words = ["db", "restore", "shop/db", "--time", "2027-01-05 12:30 +01:00"];
  expect((await provision(words)).errors).toMatch(/back to 2027-01-05 11:30:00 UTC.*add --yes/);
  expect(fake.sent).toEqual([]);
  expect(await provision([...words, "--yes"])).toMatchObject({ code: 0, out: "Finished\n" });
  expect(fake.sent).toEqual([["restore", { ids: ["/shop/db"], time: Date.UTC(2027, 0, 5, 11, 30) }]]);
});

test.each([
  ["", "either --time or --latest"],
  [" --latest --time 2027-01-05T12:00Z", "either --time or --latest"],
  [" --time 2027-01-05T12:00", "has no zone"],
  [" --time 2027-02-30T12:00Z", "invalid time"],
  [" --time yesterday", "invalid time"],
])("db restore%s is refused", async (options, text) => {
  expect((await provision(`db restore /shop/db -y${options}`)).errors).toContain(text);
  expect(fake.sent).toEqual([]);
});

test.each(["2027-01-05 12:00:00.250 UTC", "2027-01-05 13:00:00.250123+01", "2027-01-05T06:30:00.25-0530"])(
  "reads %s",
  (text) => {
    expect(parseRestoreTime(text)).toBe(Date.UTC(2027, 0, 5, 12, 0, 0, 250));
  },
);

test("a failed operation fails the command", async () => {
  fake.outcome = { state: "failed", message: "no backup" };
  const { code, out, errors } = await provision("db verify --json");
  expect([code === 0, JSON.parse(out).state, errors]).toEqual([
    false,
    "failed",
    "Starting Failed: no backup ",
  ]);
});

test("db switchover names the new primary", async () => {
  expect((await provision("db switchover --to db2")).out).toBe("The primary is db2.\n");
  expect(fake.sent).toEqual([["switchover", { to: "db2" }]]);
});

test("db delete spares a deployed service's database, and needs confirmation", async () => {
  fake.apps = [databaseApp("/shop/db")];
  expect((await provision("db delete /shop/db -y")).errors).toContain("still deployed");
  expect((await provision("db delete /shop/db -y --replaced shop")).errors).toContain("no such database");
  expect((await provision("db delete /shop/db --replaced shop_old")).errors).toContain("add --yes");
  expect(fake.sent).toEqual([]);
  expect((await provision("db delete /shop/db -y --replaced shop_old")).out).toBe("Deleted shop_old.\n");
  fake.apps = [];
  expect((await provision("db delete /shop/db -y --json")).out).toBe('{"deleted":["shop","shop_old"]}\n');
  expect(fake.sent).toEqual([
    ["delete", { id: "/shop/db", replaced: "shop_old" }],
    ["delete", { id: "/shop/db" }],
  ]);
});

const window = { from: Date.UTC(2027, 0, 1), to: Date.UTC(2027, 0, 5) };

test.each([
  ["backups", { window }, "shop_replaced_20270102_000000", undefined],
  ["no backup", {}, "shop_replaced_20270102_000000", "shop"],
  [
    "failing archiving",
    { window, archiveFailure: { since: window.to, message: "" } },
    "shop_replaced_20270102_000000",
    "shop",
  ],
  [
    "a copy older than the backups",
    { window },
    "shop_replaced_20261231_235959",
    "shop_replaced_20261231_235959",
  ],
])(
  "db delete with %s needs --allow-data-loss unless a restore can undo it",
  async (_what, backups, name, lost) => {
    const { primary } = fake.databases;
    const databases = [
      { id: "/shop/db", name: "shop", owner: "ann", bytes: 1, replaced: [{ name, bytes: 1 }] },
    ];
    fake.databases = { ...fake.databases, primary: primary && { ...primary, backups, databases } };
    const { errors } = await provision("db delete /shop/db -y");
    expect([/only copy of the database (\w+)/.exec(errors)?.[1], fake.sent.length]).toEqual([
      lost,
      lost ? 0 : 1,
    ]);
    expect((await provision("db delete /shop/db -y --allow-data-loss")).code).toBe(0);
  },
);

test("db psql refuses an ordinary app", async () => {
  fake.apps = [{ ...databaseApp("/shop/db"), labels: {} }];
  expect((await provision("db psql /shop/db -- -l")).errors).toContain("provision app exec /shop/db");
});

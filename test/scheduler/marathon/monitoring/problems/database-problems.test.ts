import { expect, test } from "vitest";
import { databaseProblems } from "../../../../../src/scheduler/marathon/monitoring/problems/database-problems.ts";
import { plainHints } from "../../../../../src/scheduler/marathon/monitoring/problems/problem.ts";
import { type DatabaseFaults, databaseView, replica } from "../../../../support/database-views.ts";

const hour = 3_600_000;
const now = 1_000 * hour;
const context = { ...plainHints, now };
const change = { from: "d2", at: now - hour / 2, isPlanned: false };
const backups = (state: object): DatabaseFaults => ({ primary: { backups: state } });
const disk = (totalGib: number, freeGib: number): DatabaseFaults => ({
  statuses: { d2: { disk: { totalBytes: totalGib * 2 ** 30, freeBytes: freeGib * 2 ** 30 } } },
});
const withD3 = (state: object): DatabaseFaults => ({
  primary: { replicas: [replica("d2"), replica("d3", state)] },
});
const asynchronous = [replica("d2", { isSynchronous: false }), replica("d3", { isSynchronous: false })];

test.each<[string, DatabaseFaults, string]>([
  ["a healthy cluster", {}, ""],
  ["a switchover", { primary: { change: { ...change, isPlanned: true } } }, ""],
  ["a failover", { primary: { change } }, "failover d2"],
  ["a failover an hour ago", { primary: { change: { ...change, at: now - hour } } }, ""],
  ["a dead former primary", { dead: ["d2"], primary: { change } }, "replica-missing d2"],
  ["the last replica's death", { names: ["d1", "d2"], dead: ["d2"] }, "unreplicated d2"],
  ["no synchronous replica", { primary: { replicas: asynchronous } }, "unreplicated"],
  ["asynchronous replication", { primary: { replicas: asynchronous, replication: "asynchronous" } }, ""],
  ["no primary", { dead: ["d1", "d2"], primary: null }, "no-primary"],
  ["a dead witness", { names: ["d1", "d2"], dead: ["m1"] }, "member-unreachable m1"],
  ["a large lag", withD3({ lagBytes: 2 ** 28 }), "replica-lagging d3"],
  ["a long lag", withD3({ lagBytes: 1, lagSeconds: 60 }), "replica-lagging d3"],
  ["an idle replica", withD3({ lagSeconds: 600 }), ""],
  ["a full disk", disk(100, 10), "disk-full d2"],
  ["a large disk with room", disk(1000, 50), ""],
  ["no repository", backups({ disabledBecause: "unset" }), "no-backups"],
  [
    "a lost repository",
    backups({ archiveFailure: { since: 0, message: "x" }, backupFailure: "x" }),
    "archiving-failed",
  ],
  ["a failed backup", backups({ backupFailure: "x", verification: { at: 0 } }), "backup-failed"],
  ["an overdue backup", backups({ lastBackupAt: now - 31 * hour }), "backup-failed"],
  ["recent backups", backups({ lastBackupAt: now - 29 * hour, verification: { at: now - 170 * hour } }), ""],
  ["a failed verification", backups({ verification: { at: now, failure: "x" } }), "verification-failed"],
  ["backups that were never verified", backups({ window: { from: 0, to: now } }), "verification-failed"],
  [
    "an app without its database",
    { primary: { databases: [], backups: { disabledBecause: "unset" } } },
    "missing /shop/db",
  ],
])("%s gives at most one problem", (_, faults, expected) => {
  const found = databaseProblems(databaseView(faults), ["/shop/db"], context);
  expect(found.map(({ kind, host, app }) => `${kind} ${host ?? app ?? ""}`.trim())).toEqual(
    expected ? [`database-${expected}`] : [],
  );
});

test("a silent control service is a problem although its replica streams", () => {
  const view = databaseView();
  const hosts = view.hosts.map((host) => (host.name === "d3" ? { name: "d3", failure: "refused" } : host));
  expect(databaseProblems({ ...view, hosts }, [], context)).toMatchObject([
    { what: "the database control service on d3 does not respond", detail: "refused" },
  ]);
});

test("without database hosts, only a database app is a problem", () => {
  expect(databaseProblems({ hosts: [] }, [], context)).toEqual([]);
  expect(databaseProblems({ hosts: [] }, ["/shop/db"], context)).toMatchObject([
    { what: "the cluster has no database hosts for /shop/db" },
  ]);
});

import { expect, test } from "vitest";
import { withoutVolumeData } from "../../../../src/cluster/doctor/apps/full-volumes.ts";
import { statusText } from "../../../../src/cluster/operations/status-text.ts";
import { services } from "../../../../src/cluster/services/services.ts";
import { databaseView } from "../../../support/database-views.ts";
import { app, diagnoseCluster, reportOf } from "../../operations/support/cluster-reports.ts";

test("healthy databases have no finding", () => {
  expect(diagnoseCluster({ databases: databaseView() })).toEqual([]);
});

test("a host that is only a database host gets a finding of its own", () => {
  expect(diagnoseCluster({ databases: databaseView({ dead: ["d3"] }) })).toMatchObject([
    {
      kind: "database-replica-missing",
      hosts: ["d3"],
      what: "the database replica on d3 is not connected to the primary: timed out",
    },
  ]);
});

test("a dead cluster host is the cause of its missing replica", () => {
  const databases = databaseView({ names: ["m2", "m3"], dead: ["m3"] });
  expect(diagnoseCluster({ hosts: { m3: "off" }, databases })).toMatchObject([
    { kind: "host-unreachable", follows: [{ kind: "database-unreplicated" }] },
  ]);
});

test("a missing database is the cause of its app's trouble", () => {
  const apps = [app("/blog/db", { isDatabase: true, wanted: 1, running: 1, unhealthy: 1 })];
  expect(diagnoseCluster({ apps, databases: databaseView() })).toMatchObject([
    { kind: "database-missing", follows: [{ kind: "app-unhealthy" }] },
  ]);
});

test("databases that Marathon does not report are not taken as healthy", () => {
  expect(diagnoseCluster({ databases: null })).toMatchObject([
    { what: "no problems found, but Marathon did not return its databases" },
  ]);
});

test("a disk cleanup never selects the databases' files", () => {
  const data = { path: "/var/lib/provision-database/17/pg_wal", kb: 9e6, files: 9 };
  const log = { path: "/var/log", kb: 1, files: 1 };
  expect(withoutVolumeData({ largestFile: data, fullDirectories: [data, log], fullTrees: [data] })).toEqual({
    fullDirectories: [log],
    fullTrees: [],
  });
});

test.each([
  [undefined, undefined],
  [databaseView(), "1 database: d1 primary, d2 synchronous replica, d3 replica"],
  [databaseView({ dead: ["d2"] }), "1 database: d1 primary, d2 not responding, d3 synchronous replica"],
  [
    databaseView({ names: ["d1", "d2"], dead: ["d1"], primary: null }),
    "databases: no primary, d1 not responding, d2 not connected (running)",
  ],
])("status has a line for the databases, if there are any (%#)", (databases, line) => {
  const text = statusText(reportOf({ databases }), { services, isWhole: true, columns: 100, colour: false });
  expect(text.split("\n").find((each) => each.includes("database"))).toBe(line);
});

import { expect, test } from "vitest";
import {
  refuseIfDatabasesNeed,
  rejoinProblems,
} from "../../../../src/cluster/operations/reboot/database-plan.ts";
import { type DatabaseFaults, databaseView, replica } from "../../../support/database-views.ts";
import { formatCommand } from "../support/cluster-reports.ts";

function membersOf(faults: DatabaseFaults = {}) {
  const { hosts, primary } = databaseView(faults);
  return hosts.map(({ name, status }) => ({
    host: name,
    hasCopy: true,
    status: status && { ...status, primary: name === primary?.host ? primary : undefined },
  }));
}

test.each<[string, DatabaseFaults, string | undefined]>([
  ["d1 s1", {}, undefined],
  ["d3", { dead: ["d3"] }, undefined],
  ["d2 d3", {}, "only 1 of the databases' 3 etcd members"],
  ["d2", { dead: ["d3"] }, "only 1 of the databases' 3 etcd members"],
  ["d1", { primary: { replicas: [] } }, "no other host is known to have a running copy"],
  [
    "d1",
    { primary: null, statuses: { d1: { role: "stopped" } } },
    "no other host is known to have a running copy",
  ],
])("decommissioning %s with %j", (hosts, faults, refusal) => {
  const check = () =>
    refuseIfDatabasesNeed(hosts.split(" "), membersOf(faults), formatCommand, "decommission");
  if (refusal === undefined) expect(check).not.toThrow();
  else expect(check).toThrow(refusal);
});

test.each<[DatabaseFaults, string[]]>([
  [{}, []],
  [{ primary: null }, ["the databases have no primary"]],
  [{ primary: { replicas: [replica("d3")] } }, ["the database replica on d2 is not streaming"]],
  [{ statuses: { d2: { role: "stopped" } } }, ["the database replica on d2 is not streaming"]],
  [
    { primary: { replicas: [replica("d2", { lagBytes: 2 ** 30 })] } },
    ["the database replica on d2 is catching up"],
  ],
  [
    { primary: { replicas: [replica("d2", { isSynchronous: false })] } },
    ["no database replica is synchronous yet"],
  ],
])("after the reboot of d2, %j leaves %j", (faults, problems) => {
  expect(rejoinProblems("d2", membersOf(faults))).toEqual(problems);
});

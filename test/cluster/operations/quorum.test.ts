import { expect, test } from "vitest";
import type { HostReport } from "../../../src/cluster/operations/cluster-report.ts";
import { withoutRetiredServices } from "../../../src/cluster/operations/moved-hosts.ts";
import { majorityOf, quorumOf } from "../../../src/cluster/operations/quorum.ts";

test("a majority is more than half, of an even number too", () => {
  expect([1, 2, 3, 4, 5].map(majorityOf)).toEqual([1, 2, 2, 3, 3]);
});

test("an ensemble of which half is idle does not stand; where others were not asked nobody knows", () => {
  const idle = (host: string): HostReport => ({ host, services: [], zooKeeper: "none" });
  const of = (ensemble: string[]) => quorumOf({ hosts: [idle("a"), idle("b")], ensemble }).stands;
  expect(of(["a", "b", "c", "d"])).toBe(false);
  expect(of(["a", "b", "c", "d", "e"])).toBe("unknown");
});

test.each<[string, Partial<HostReport>, object]>([
  ["is off", { trouble: { kind: "unreachable", said: "" } }, { lost: ["b"], stands: false }],
  ["is silent", { trouble: { kind: "silent", said: "" } }, { lost: [], stands: "unknown" }],
  [
    "is heard through a third",
    { trouble: { kind: "unreachable", said: "" }, zooKeeper: "follower" },
    { serving: ["b"], lost: [], stands: true },
  ],
])("of three masters one is idle, and another %s", (_, more, quorum) => {
  const hosts: HostReport[] = [
    { host: "a", services: [], zooKeeper: "none" },
    { host: "b", services: [], ...more },
  ];
  expect(quorumOf({ hosts, ensemble: ["a", "b", "c"] })).toMatchObject({ idle: ["a"], ...quorum });
});

test.each<[string, string, string, boolean, boolean]>([
  ["s1", "zookeeper", "inactive", false, false],
  ["s1", "zookeeper", "failed", false, false],
  ["s1", "zookeeper", "inactive", true, true],
  ["s1", "zookeeper", "active", false, true],
  ["s1", "mesos-slave", "inactive", false, true],
  ["s1", "haproxy", "inactive", false, true],
  ["m1", "haproxy", "inactive", false, true],
  ["m1", "zookeeper", "failed", false, true],
  ["m1", "mesos-slave", "inactive", false, false],
])("on %s a %s that is %s (enabled: %s) still counts: %s", (host, service, state, enabled, counts) => {
  const hosts = [{ host, services: [{ service, state, enabled, restarts: 0 }] }];
  expect(withoutRetiredServices({ at: 0, hosts, ensemble: ["m1"], slaves: ["s1"] }).hosts).toEqual(
    counts ? hosts : [{ host, services: [] }],
  );
});

test("of masters that are lost nothing is known, and a ZooKeeper on a slave is no part of it", () => {
  const lost = (host: string): HostReport => ({
    host,
    services: [],
    trouble: { kind: "unreachable", said: "" },
  });
  const hosts: HostReport[] = [lost("a"), lost("b"), { host: "s", services: [], zooKeeper: "standalone" }];
  expect(quorumOf({ hosts, ensemble: ["a", "b", "c"] })).toEqual({
    serving: [],
    idle: [],
    lost: ["a", "b"],
    needed: 2,
    stands: "unknown",
  });
});

import { expect, test } from "vitest";
import type { HostReport } from "../../../src/cluster/operations/cluster-report.ts";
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

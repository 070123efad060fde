import { expect, test } from "vitest";
import type { StoreOperation } from "../../../src/scheduler/store.ts";
import { KnownNodes, nothing } from "../../../src/scheduler/zookeeper/known-nodes.ts";

const put: StoreOperation = { op: "put", key: "/a", value: Buffer.from("x") };
const there = { ...nothing, exists: true, version: 3 };

test("what a contender has read is known when he leads, and not when he stands again", () => {
  const known = new KnownNodes();
  known.note("/a", there, "member_1");
  known.beginTerm("member_1");
  expect(known.recall(put)).toEqual(there);
  known.beginTerm("member_2");
  expect(known.recall(put)).toEqual(nothing);
});

test("a node that was deleted is known no more", () => {
  const known = new KnownNodes();
  known.note("/a", there, undefined);
  known.noteCommit({ operations: [{ op: "delete", key: "/a" }], seen: [there], values: new Map() });
  expect(known.recall(put)).toEqual({ exists: false, isFolder: false, version: -1, childrenCount: 0 });
});

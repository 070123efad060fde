import { expect, test } from "vitest";
import { TransientSet } from "../../../src/scheduler/http/transient-set.ts";

test("each member is there once, in the order of coming, and one that comes back is the last", () => {
  const [a, b, c] = [{ name: "a" }, { name: "b" }, { name: "c" }];
  const set = new TransientSet<object>();
  for (const member of [a, b, a]) set.add(member);
  set.delete(c);
  expect([...set]).toEqual([a, b]);
  set.add(c);
  set.delete(a);
  expect([...set]).toEqual([b, c]);
  set.add(a);
  expect([...set]).toEqual([b, c, a]);
});

import { expect, test } from "vitest";
import { OfferFilters } from "../../../../../src/scheduler/mesos/master/allocation/offer-filters.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";

const few = parseResources("cpus:1");
const many = parseResources("cpus:4");

test("declined resources are hidden until the filter expires, and the filter is then removed", () => {
  const filters = new OfferFilters();
  filters.add({ audience: "f", agentId: "a", refused: few, until: 5_000 }, 0);
  expect([filters.hides("f", "a", few, 4_999), filters.hides("f", "a", few, 5_000)]).toEqual([true, false]);
  expect([filters.hides("f", "a", many, 0), filters.hides("f", "b", few, 0)]).toEqual([false, false]);
  expect([...filters.expire(4_000)]).toEqual([]);
  expect([...filters.expire(5_000)]).toEqual(["a"]);
  expect(filters.size).toBe(0);
});

test("filters of different frameworks and agents expire independently", () => {
  const filters = new OfferFilters();
  filters.add({ audience: "f", agentId: "a", refused: few, until: 1_000 }, 0);
  filters.add({ audience: "g", agentId: "b", refused: few, until: 2_000 }, 0);
  expect([1_000, 2_000].map((now) => [...filters.expire(now)])).toEqual([["a"], ["b"]]);
});

test("filters with the same expiry end together, at the next quarter of a second", () => {
  const filters = new OfferFilters();
  for (const agentId of ["a", "b"]) filters.add({ audience: "f", agentId, refused: few, until: 1_100 }, 7);
  expect([1_249, 1_250].map((now) => [...filters.expire(now)])).toEqual([[], ["a", "b"]]);
});

test("a long decline filter that was cleared early is dropped from memory after a minute", () => {
  const filters = new OfferFilters();
  filters.add({ audience: "f", agentId: "a", refused: few, until: 1e9 }, 1_000);
  filters.clear("f");
  expect([60_999, 61_000].map((now) => filters.expire(now) && filters.size > 0)).toEqual([true, false]);
});

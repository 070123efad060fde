import { expect, test, vi } from "vitest";
import { memoizeHash } from "../../../src/provisioning/python-compat/hash-cache.ts";

test("the hash cache holds a thousand hashes and computes each of them only once", () => {
  const work = vi.fn((user: number) => `hash ${user}`);
  const hash = memoizeHash(work);
  for (let turn = 0; turn < 2000; turn++) expect(hash(turn % 1000)).toBe(`hash ${turn % 1000}`);
  expect(work).toHaveBeenCalledTimes(1000);
});

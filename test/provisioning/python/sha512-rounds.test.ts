import { createHash } from "node:crypto";
import { expect, test, vi } from "vitest";
import { remembered } from "../../../src/provisioning/python/remembered.ts";
import { sha512Rounds } from "../../../src/provisioning/python/sha512-rounds.ts";

test("inputs of every length around the ends of blocks give the digest of node:crypto", () => {
  const lengths = [...Array.from({ length: 330 }, (_, index) => 64 + index), 70_000];
  const inputs = lengths.map((length) => ({ bytes: Buffer.alloc(length, length), at: (length - 64) >> 1 }));
  const first = Buffer.alloc(64, "first");
  const got = sha512Rounds(first, inputs, inputs.length + 2);
  let digest = first;
  for (const { bytes, at } of [...inputs, ...inputs.slice(0, 2)]) {
    bytes.set(digest, at);
    digest = createHash("sha512").update(bytes).digest();
  }
  expect(got).toEqual(digest);
});

test("the hashes of a thousand users are worked out for the first host alone", () => {
  const work = vi.fn((user: number) => `hash ${user}`);
  const hash = remembered(work);
  for (let turn = 0; turn < 2000; turn++) expect(hash(turn % 1000)).toBe(`hash ${turn % 1000}`);
  expect(work).toHaveBeenCalledTimes(1000);
});

import { expect, test } from "vitest";
import { bisectRejected } from "../../../src/scheduler/haproxy-bridge/bisect.ts";
import fc from "../../support/property.ts";

const bisectNumbers = async (
  groups: readonly (readonly number[])[],
  bad: ReadonlySet<number>,
  maxTries: number,
) => {
  let tries = 0;
  const refusal = async (items: readonly number[]): Promise<string | undefined> => {
    tries += 1;
    const found = items.filter((item) => bad.has(item));
    return found.length === 0 ? undefined : found.join();
  };
  return { refused: await bisectRejected({ groups, refusal, maxTries }), tries };
};

test("bisection rejects exactly the bad items, each with its own reason", async () => {
  const group = fc.uniqueArray(fc.nat(200), { maxLength: 60 });
  await fc.assert(
    fc.property(group, fc.array(fc.nat(200), { maxLength: 5 }), async (items, marked) => {
      const bad = new Set(items.filter((item) => marked.includes(item)));
      const { refused } = await bisectNumbers([items.slice(0, 20), items.slice(20)], bad, 1_000);
      expect(refused).toEqual(new Map([...bad].map((item) => [item, String(item)])));
    }),
  );
});

test("if two items conflict, the first is kept", async () => {
  const refusal = async (items: readonly string[]): Promise<string | undefined> =>
    items.includes("a") && items.includes("b") ? "both want port 80" : undefined;
  const refused = await bisectRejected({ groups: [["a"], ["b", "c"]], refusal, maxTries: 9 });
  expect([...refused]).toEqual([["b", "both want port 80"]]);
});

test("one bad item among thousands is found in few tries", async () => {
  const items = Array.from({ length: 5_000 }, (_, n) => n);
  const { refused, tries } = await bisectNumbers([items], new Set([1_234]), 60);
  expect([...refused.keys()]).toEqual([1_234]);
  expect(tries).toBeLessThan(30);
});

test("if the search for bad items runs out of tries in a later batch, the items of earlier good batches are still accepted", async () => {
  const known = Array.from({ length: 100 }, (_, n) => n);
  const others = Array.from({ length: 1_000 }, (_, n) => 100 + n);
  const { refused, tries } = await bisectNumbers([known, others], new Set(others), 20);
  expect(known.some((item) => refused.has(item))).toBe(false);
  expect(tries).toBe(20);
});

test("bisection spends no try on an empty group, and rejects untested items with an explanation", async () => {
  const { refused } = await bisectNumbers([[], [1], [2], [3]], new Set([3]), 1);
  const why = "it is in a batch of apps that was rejected, and the faulty app could not be identified";
  expect([...refused]).toEqual([
    [2, why],
    [3, why],
  ]);
});

test("bisection halves a rejected group, and finishes both halves before it tests the next group", async () => {
  const tried: string[] = [];
  const refusal = async (items: readonly string[]) =>
    tried.push(items.join("")) && items.includes("c") ? "no" : undefined;
  await bisectRejected({ groups: [[..."abcde"], ["f"]], refusal, maxTries: 9 });
  expect(tried).toEqual(["abcde", "abc", "ab", "abc", "abde", "abdef"]);
});

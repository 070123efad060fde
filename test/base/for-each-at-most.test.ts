import { expect, test } from "vitest";
import { forEachAtMost } from "../../src/base/for-each-at-most.ts";

test("a failure is thrown when the others have ended", async () => {
  const ended: number[] = [];
  const work = async (item: number): Promise<void> => {
    for (let turn = 0; turn < item; turn++) await new Promise(setImmediate);
    if (item === 1) throw new Error("first");
    ended.push(item);
  };
  await expect(forEachAtMost(2, [1, 5, 3], work)).rejects.toThrow("first");
  expect(ended.sort()).toEqual([3, 5]);
});

test("of several failures that of the first item is thrown", async () => {
  await expect(forEachAtMost(2, ["a", "b"], (item) => Promise.reject(new Error(item)))).rejects.toEqual(
    new Error("a"),
  );
});

test.each([
  [0, 1],
  [1, 1],
  [3, 3],
])("with a limit of %i, %i work at once", async (limit, expected) => {
  let [now, most] = [0, 0];
  await forEachAtMost(limit, [1, 2, 3, 4], async () => {
    most = Math.max(most, ++now);
    await new Promise(setImmediate);
    now--;
  });
  expect(most).toBe(expected);
});

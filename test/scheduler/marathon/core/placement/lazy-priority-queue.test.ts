import { expect, test } from "vitest";
import {
  compareRanks,
  LazyPriorityQueue,
  type Rank,
} from "../../../../../src/scheduler/marathon/core/placement/lazy-priority-queue.ts";
import fc from "../../../../support/property.ts";

test("ranks are compared by their first differing number, and the lower wins", () => {
  const others: Rank[] = [
    [2, 0, 0],
    [1, 2, 0],
    [1, 1, 2],
    [1, 1, 1],
    [1, 1, 0],
    [1, 0, 2],
    [0, 2, 2],
  ];
  expect(others.map((other) => Math.sign(compareRanks([1, 1, 1], other)))).toEqual([-1, -1, -1, 0, 1, 1, 1]);
});

test("the queue returns the same best item as a full sort, even after ranks get worse", async () => {
  const rank = fc.tuple(fc.nat(3), fc.nat(3), fc.nat(3));
  const change = fc.tuple(fc.nat(), rank);
  await fc.assert(
    fc.property(fc.array(rank, { minLength: 1 }), fc.array(change), (ranks, changes) => {
      const items = ranks.map((now) => ({ now: now as Rank }));
      const order = new LazyPriorityQueue(items, ({ now }) => now);
      for (const [at, [a, b, c]] of changes) {
        const best = [...items].sort((one, other) => compareRanks(one.now, other.now))[0];
        expect(order.best()?.now).toEqual(best?.now);
        const item = items[at % items.length];
        if (item !== undefined) item.now = [item.now[0] + a, item.now[1] + b, item.now[2] + c];
      }
    }),
  );
  expect(new LazyPriorityQueue([], () => [0, 0, 0]).best()).toBeUndefined();
});

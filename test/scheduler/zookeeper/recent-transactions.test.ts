import { expect, test } from "vitest";
import { RecentTransactions } from "../../../src/scheduler/zookeeper/recent-transactions.ts";

const mb = 1024 * 1024;

test("empty filler transactions keep ZooKeeper's in-memory log of the last 500 transactions within 16 MiB", () => {
  const recent = new RecentTransactions();
  const sizes: number[] = [];
  let shortOnes = 0;
  for (let index = 0; index < 200; index += 1) {
    const before = recent.shortOnesBefore(mb);
    for (let each = 0; each < before; each += 1) {
      recent.add(0);
      sizes.push(0);
    }
    recent.add(mb);
    sizes.push(mb);
    shortOnes += before;
    expect(sizes.slice(-500).reduce((sum, size) => sum + size, 0)).toBeLessThanOrEqual(16 * mb);
  }
  // No more padding than necessary: 16 large transactions in every 500.
  expect(shortOnes).toBeLessThan((200 / 16) * 500);
});

test("small transactions need no empty filler transactions between them", () => {
  const recent = new RecentTransactions();
  for (let index = 0; index < 2_000; index += 1) {
    expect(recent.shortOnesBefore(10_000)).toBe(0);
    recent.add(10_000);
  }
});

import { expect, test } from "vitest";
import { lastPollSeconds, lifeSeconds } from "../../../src/provisioning/module-kit/job-keeper.ts";

test("a job lives as long as Ansible's watcher lets it", () => {
  expect([1, 5, 6, 10, 11].map(lifeSeconds)).toEqual([10, 10, 15, 15, 20]);
});

test.each([
  [1, 1, 1],
  [1, 5, 5],
  [20, 15, 31],
  [10, 1, 15],
])("with async %d and poll %d the last look is after %d s", (seconds, poll, last) => {
  expect(lastPollSeconds(seconds, poll)).toBe(last);
});

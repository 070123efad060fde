import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { packageRoot } from "../../src/base/package-root.ts";
import { releaseLimitMinutes } from "./job.ts";
import { jobs } from "./list.ts";
import { soakJobs } from "./soak-list.ts";

const filesOf = (list) => list.flatMap((job) => job.files ?? []);
const find = (pattern: string) => globSync(pattern, { cwd: packageRoot });
const testsMatching = (pattern: RegExp) =>
  find("test/**/*.test.ts").filter((file) => pattern.test(readFileSync(join(packageRoot, file), "utf8")));

test("each release file is in exactly one job, and the jobs have no other file", () => {
  expect(filesOf(jobs).sort()).toEqual(find("test/**/*.release.*").sort());
});

test("each release job is expected to end within the limit", () => {
  const fits = ({ minutes, limitMinutes = releaseLimitMinutes }) => minutes > 0 && minutes <= limitMinutes;
  expect(jobs.filter((job) => !fits(job))).toEqual([]);
});

test.each([
  ["release", jobs],
  ["soak", soakJobs],
])("%s jobs have unique names that can be file names, and something to run", (_, list) => {
  const names = list.map(({ name }) => name);
  expect([...new Set(names)].filter((name) => /^[a-z][a-z0-9-]*$/.test(name))).toEqual(names);
  expect(list.filter((job) => (job.files ?? job.command).length === 0)).toEqual([]);
});

test("each file that scales up in a soak is in exactly one soak job", () => {
  const files = filesOf(soakJobs);
  expect(files).toEqual([...new Set(files)]);
  expect(files).toEqual(expect.arrayContaining(testsMatching(/\/(soak|seeds|property)\.ts";$/m)));
});

test("property tests get fast-check from support/property.ts, which fixes the seed", () => {
  expect(testsMatching(/^import (?!type).* from "fast-check";$/m)).toEqual([]);
});

test("property tests await their assertion, which would otherwise never fail the test", () => {
  expect(testsMatching(/(?<!await )fc\.assert\(/)).toEqual([]);
});

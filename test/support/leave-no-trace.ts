/** Runs around each file that shares its process: undoes what `vi` did, and fails the file that leaves more behind. */
import { afterAll, expect, vi } from "vitest";

const processState = () => ({
  environment: { ...process.env },
  folder: process.cwd(),
  exitCode: process.exitCode,
  globals: { setTimeout, setInterval, fetch },
  now: Date.now,
  random: Math.random,
});

const before = processState();

afterAll(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
  const left = processState();
  // With timers that never fire the files that follow would hang, and hide whose fault it is.
  Object.assign(globalThis, before.globals);
  expect(left, "what this file leaves to the next").toEqual(before);
});

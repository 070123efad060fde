import { afterEach, expect, test, vi } from "vitest";
import { exitWhenIdle } from "../../../src/base/process/exit.ts";

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

test("the process exits only after stdout and stderr are flushed", async () => {
  const taken: (() => void)[] = [];
  const write = (_: unknown, done: unknown) => taken.push(done as () => void) > 0;
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, "write").mockImplementation(write);
  const ended = vi.spyOn(process, "exit").mockReturnValue(undefined as never);
  const ending = exitWhenIdle(3);
  for (const index of [0, 1]) {
    await new Promise(setImmediate);
    expect(ended).not.toHaveBeenCalled();
    taken[index]?.();
  }
  await ending;
  await expect.poll(() => ended.mock.calls).toEqual([[3]]);
});

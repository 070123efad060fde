import { expect, onTestFinished, test, vi } from "vitest";
import { RequestScheduler } from "../../../../src/scheduler/http/server/request-scheduler.ts";

test("a client with many requests delays only itself, and the event loop runs between slow responses", async () => {
  const turns = new RequestScheduler();
  const served: string[] = [];
  const serve = (address: string, path = "/state"): Promise<void> =>
    turns.take(address, path).then(() => {
      served.push(`${address}${path}`);
      for (const end = performance.now() + 3; performance.now() < end;);
    });
  const all = [
    ...Array.from({ length: 50 }, () => serve("greedy")),
    serve("modest"),
    serve("other"),
    serve("greedy", "/agent-link"),
  ];
  let loops = 0;
  const count = (): void => {
    loops += 1;
    if (served.length < all.length) setImmediate(count);
  };
  setImmediate(count);
  await Promise.all(all);
  expect(served.slice(0, 5)).toEqual([
    "greedy/state",
    "modest/state",
    "other/state",
    "greedy/agent-link",
    "greedy/state",
  ]);
  expect(loops).toBeGreaterThanOrEqual(all.length - 1);
});

test.each([
  [2, "a b turn"],
  [undefined, "a b turn"],
  [0, "a turn b"],
])(
  "two requests share an event loop turn unless the time slice is 0 (slice: %s ms, order of events: %s)",
  async (sliceMs, wanted) => {
    const now = vi.spyOn(performance, "now").mockReturnValue(1_000);
    onTestFinished(() => now.mockRestore());
    const turns = new RequestScheduler(sliceMs);
    const course: string[] = [];
    const served = ["a", "b"].map((address) => turns.take(address, "/").then(() => course.push(address)));
    await Promise.all([...served, new Promise(setImmediate).then(() => course.push("turn"))]);
    expect(course.join(" ")).toBe(wanted);
  },
);

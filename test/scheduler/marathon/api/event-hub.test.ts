import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { HttpCallError, requestBytes } from "../../../../src/scheduler/http/client/http-client.ts";
import { EventHub } from "../../../../src/scheduler/marathon/api/event-hub.ts";
import { advanceTime, settle, useFakeClock } from "../support/fake-time.ts";

vi.mock("../../../../src/scheduler/http/client/http-client.ts", { spy: true });

afterEach(() => vi.useRealTimers());

test("a listener that throws is removed and does not affect the others", () => {
  const log: string[] = [];
  const hub = new EventHub({ callbackUrls: () => [], log: (line) => log.push(line) });
  const heard: string[] = [];
  hub.listen(() => {
    throw new Error("no");
  });
  hub.listen(({ eventType }) => heard.push(eventType));
  for (const eventType of ["one", "two"]) hub.publish({ eventType, timestamp: "" });
  expect(heard).toEqual(["one", "two"]);
  expect(log).toHaveLength(1);
});

test("event_stream_attached events are limited to ten per second", () => {
  const hub = new EventHub({ callbackUrls: () => [], log: expect.fail });
  const frames: Uint8Array[] = [];
  for (let listener = 0; listener < 3; listener += 1) hub.listen((_event, frame) => frames.push(frame()));
  for (const timestamp of ["2026-01-01T00:00:00.000Z", "2026-01-01T00:00:01.000Z"])
    for (let comer = 0; comer < 1_000; comer += 1)
      hub.publishArrival({ eventType: "event_stream_attached", timestamp });
  expect(frames).toHaveLength(3 * 2 * 10);
  // Each event is serialized once, so a thousand stalled clients share one copy.
  expect(new Set(frames).size).toBe(2 * 10);
});

test("at most ten event_stream_attached events are published per second, and a removed listener gets none", () => {
  const hub = new EventHub({ callbackUrls: () => [], log: expect.fail });
  const [stays, leaves] = [vi.fn(), vi.fn()];
  hub.listen(stays);
  hub.listen(leaves)();
  for (let ms = 0; ms < 1_000; ms += 50)
    hub.publishArrival({ eventType: "e", timestamp: new Date(ms).toISOString() });
  expect([stays.mock.calls.length, leaves.mock.calls.length]).toEqual([10, 0]);
});

test("an unreachable callback is tried once a second, not for each event", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const log: string[] = [];
  // Nothing listens on port 1.
  const hub = new EventHub({ callbackUrls: () => ["http://127.0.0.1:1/"], log: (line) => log.push(line) });
  const publish = (): void => hub.publish({ eventType: "api_post_event", timestamp: "" });
  // As many events as one decision can emit, all queued before the first has failed.
  for (let count = 0; count < 100; count += 1) publish();
  await expect.poll(() => log.length).toBe(1);
  vi.advanceTimersByTime(1_000);
  publish();
  await expect.poll(() => log.length).toBe(2);
  expect(requestBytes).toHaveBeenCalledTimes(2);
});

describe("an event callback URL", () => {
  const event = { eventType: "e", timestamp: "" };
  const chars = JSON.stringify(event).length;
  function calling(answer: () => Promise<unknown>) {
    useFakeClock();
    const posts = vi
      .mocked(requestBytes)
      .mockClear()
      .mockImplementation(answer as typeof requestBytes);
    // Posts that are still queued must not reach the real client.
    onTestFinished(() => settle().then(() => void posts.mockReset()));
    const log: string[] = [];
    const hub = new EventHub({
      callbackUrls: () => ["http://ann:pw@ui/hook?token=t"],
      log: (line) => log.push(line),
    });
    return { hub, posts, log };
  }

  test("gets events one at a time, with the X-Marathon-Event header", async () => {
    const answers: (() => void)[] = [];
    const { hub, posts } = calling(() => new Promise<void>((resolve) => answers.push(resolve)));
    for (const one of [event, event]) hub.publish(one);
    await settle();
    answers[0]?.();
    await settle();
    hub.publish(event);
    await settle();
    const post = {
      method: "POST",
      body: JSON.stringify(event),
      url: "http://ann:pw@ui/hook?token=t",
      headers: { "X-Marathon-Event": "1", "Content-Type": "application/json" },
      maxBodyBytes: 65_536,
      timeoutMs: 10_000,
    };
    expect(posts.mock.calls).toMatchObject([[post], [post]]);
  });

  test("misses events while 1,000 are queued for it, until it has caught up", async () => {
    const { hub, posts } = calling(async () => undefined);
    for (let count = 0; count < 1_001; count += 1) hub.publish(event);
    await settle();
    expect(posts).toHaveBeenCalledTimes(1_000);
    hub.publish(event);
    await settle();
    expect(posts).toHaveBeenCalledTimes(1_001);
  });

  const most = 16 * 1024 * 1024;
  test.each([
    ["a single event larger than 16 MB", most, [chars, chars]],
    ["events that arrive while 16 MB are queued for it", most - 2 * chars, [most - chars, chars]],
  ])("is not sent events that would exceed its 16 MB queue (case: %s)", async (_, more, posted) => {
    const { hub, posts } = calling(async () => undefined);
    for (const one of [{ ...event, timestamp: "x".repeat(more) }, event, event]) hub.publish(one);
    await settle();
    expect(posts.mock.calls.map(([{ body }]) => String(body).length)).toEqual(posted);
  });

  test.each([
    [false, 1],
    [true, 2],
  ])(
    "a failing callback is logged without its credentials, and is skipped for a second if it was unreachable (reached: %s)",
    async (sent, times) => {
      const { hub, log } = calling(() =>
        Promise.reject(new HttpCallError({ url: "u", message: "no", sent })),
      );
      for (const one of [event, event]) hub.publish(one);
      await advanceTime(1_000);
      expect(log.splice(0)).toEqual(Array(times).fill("event callback http://ui/hook: u: no"));
      hub.publish(event);
      await settle();
      expect(log).toHaveLength(1);
    },
  );
});

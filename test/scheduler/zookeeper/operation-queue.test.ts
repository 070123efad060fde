import { describe, expect, test } from "vitest";
import { JuteReader, JuteWriter } from "../../../src/scheduler/zookeeper/jute.ts";
import { maxRequestBytes, OperationQueue } from "../../../src/scheduler/zookeeper/operation-queue.ts";
import { encodeConnect, frameRequest, requests } from "../../../src/scheduler/zookeeper/protocol.ts";
import fc from "../../support/property.ts";

describe("Jute encoding", () => {
  test("reads back every value that was written", async () => {
    const value = fc.tuple(
      fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
      fc.boolean(),
      fc.uint8Array({ maxLength: 700 }),
      fc.string({ unit: "grapheme" }),
      fc.array(fc.string()),
    );
    await fc.assert(
      fc.property(value, ([int, long, bool, bytes, text, texts]) => {
        const writer = new JuteWriter();
        writer.int(int).long(long).bool(bool).buffer(bytes).string(text);
        writer.vector(texts, (each) => writer.string(each));
        const reader = new JuteReader(writer.finish());
        expect([reader.int(), reader.long(), reader.bool()]).toEqual([int, long, bool]);
        expect(reader.buffer().equals(bytes)).toBe(true);
        expect(reader.string()).toBe(text);
        expect(reader.vector(() => reader.string())).toEqual(texts);
        expect(reader.isAtEnd).toBe(true);
      }),
    );
  });

  test("fails on a truncated response instead of returning a wrong value", () => {
    const whole = new JuteWriter().int(1).string("abc").long(2n).finish();
    for (let length = 0; length < whole.length; length++) {
      const reader = new JuteReader(whole.subarray(0, length));
      expect(() => [reader.int(), reader.string(), reader.long()]).toThrow("truncated");
    }
    expect(() => new JuteReader(Buffer.from([127, 255, 255, 255])).vector(() => 0)).toThrow(
      "exceeds the ZooKeeper frame",
    );
  });
});

describe("the operation queue", () => {
  const submission = (action: string) => ({
    action,
    request: requests.delete("/a", -1),
    decode: () => action,
  });

  test("times out queued and sent operations, and marks the sent ones as possibly applied", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 20, maxOperations: 10 });
    const sent = queue.add(submission("send it"));
    queue.takeFrames(0);
    const waiting = queue.add(submission("wait"));
    expect(await Promise.allSettled([waiting, sent])).toMatchObject([
      { reason: { reason: "Timeout", mayHaveHappened: false } },
      { reason: { reason: "Timeout", mayHaveHappened: true } },
    ]);
    expect(queue.takeFrames(1)).toEqual([]);
  });

  test("fails sent operations when the connection breaks, and keeps queued ones", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 1_000, maxOperations: 10 });
    const sent = queue.add(submission("send it"));
    queue.takeFrames(0);
    const waiting = queue.add(submission("wait"));
    const lost = expect(sent).rejects.toMatchObject({
      reason: "ConnectionLoss",
      action: "send it",
      mayHaveHappened: true,
    });
    queue.failInFlight("cut");
    await lost;
    expect(queue.takeFrames(5)).toHaveLength(1);
    expect(queue.answer({ xid: 2, zxid: 1n, error: 0 }, new JuteReader(Buffer.alloc(0)))).toBe(5);
    expect(await waiting).toBe("wait");
  });

  test("resends a read on the next connection, ahead of queued operations", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 1_000, maxOperations: 10 });
    const read = queue.add({ ...submission("read"), isRead: true });
    queue.takeFrames(0);
    const waiting = queue.add({ ...submission("wait"), request: requests.ping() });
    queue.failInFlight("cut");
    expect(queue.takeFrames(5)).toEqual([
      frameRequest(2, submission("read").request),
      frameRequest(3, requests.ping()),
    ]);
    for (const xid of [2, 3]) queue.answer({ xid, zxid: 1n, error: 0 }, new JuteReader(Buffer.alloc(0)));
    expect(await Promise.all([read, waiting])).toEqual(["read", "wait"]);
  });

  test("rejects too many or too large operations immediately, and throws on an out-of-order response", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 1_000, maxOperations: 1 });
    const first = queue.add(submission("first"));
    await expect(queue.add(submission("second"))).rejects.toMatchObject({ reason: "Busy" });
    const huge = {
      ...submission("huge"),
      request: requests.setData("/a", Buffer.alloc(maxRequestBytes), -1),
    };
    await expect(queue.add(huge)).rejects.toMatchObject({ reason: "TooLarge" });
    queue.takeFrames(0);
    expect(() => queue.answer({ xid: 9, zxid: 1n, error: 0 }, new JuteReader(Buffer.alloc(0)))).toThrow(
      ", expected",
    );
    queue.failAll("Closed", "over");
    await expect(queue.add(submission("late"))).rejects.toMatchObject({ reason: "Closed" });
    await expect(first).rejects.toMatchObject({ reason: "Closed" });
  });
});

test("a requested session timeout is capped at the largest 32-bit integer", () => {
  const request = encodeConnect({ lastZxid: 0n, timeoutMs: 1e15, sessionId: 0n, password: Buffer.alloc(0) });
  expect(request.subarray(12, 16).toString("hex")).toBe("7fffffff");
});

test("a connect request resumes a session with its id, password and last seen zxid", () => {
  const password = Buffer.from("pw");
  const request = encodeConnect({ lastZxid: 0x11n, timeoutMs: 0x22, sessionId: 0x33n, password });
  const fields = ["00000000", "0000000000000011", "00000022", "0000000000000033", "00000002", "7077", "00"];
  expect(request.toString("hex")).toContain(fields.join(""));
});

import { PassThrough } from "node:stream";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { listenTo } from "../../../src/provisioning/transport/listen.ts";

const hear = (pattern: string, forMs: number, talk: (peer: PassThrough) => void) => {
  const peer = new PassThrough();
  const heard = listenTo(peer, { pattern, forMs });
  talk(peer);
  return heard.then((bytes) => Buffer.from(bytes).toString());
};
const longMs = 60_000;

describe("listening to what a peer says by itself", () => {
  test("ends as soon as the pattern matches, over the pieces in which it comes", async () => {
    const said = await hear("^ready (\\d+)", longMs, (peer) => {
      peer.write("starting\nrea");
      peer.write("dy 7");
    });
    expect(said).toBe("starting\nready 7");
  });

  test("reads UTF-8, also where a letter is cut in two, and minds the case", async () => {
    const bytes = Buffer.from("LÄUFT läuft");
    const said = await hear("läuft", longMs, (peer) => {
      for (const piece of [bytes.subarray(0, 9), bytes.subarray(9)]) peer.write(piece);
    });
    expect(said).toBe("LÄUFT läuft");
  });

  test("ends when the peer has ended", async () => {
    expect(await hear("ready", longMs, (peer) => peer.end("bye"))).toBe("bye");
  });

  test("ends with the peer's last word also where our side stays open, and leaves no timer", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    expect(await hear("ready", longMs, (peer) => peer.push(null))).toBe("");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("ends when the connection is lost", async () => {
    expect(await hear("ready", longMs, (peer) => peer.destroy())).toBe("");
  });

  test("ends when the time is over, with what was said until then", async () => {
    expect(await hear("ready", 20, (peer) => peer.write("not yet"))).toBe("not yet");
  });

  test("never keeps more than its limit and one piece", async () => {
    const piece = "x".repeat(256 * 1024);
    const said = await hear("ready", longMs, (peer) => {
      for (let at = 0; at < 20; at++) peer.write(piece);
    });
    expect(said.length).toBeGreaterThan(1024 * 1024);
    expect(said.length).toBeLessThanOrEqual(1024 * 1024 + piece.length);
  });

  test("a pattern that cannot be read, or takes too long, ends it: its module says so", async () => {
    expect(await hear("(", longMs, (peer) => peer.write("x"))).toBe("");
    const slow = `${"a".repeat(40)}!`;
    expect(await hear("^(a+)+$", longMs, (peer) => peer.write(slow))).toBe(slow);
  });
});

test("a silent peer is listened to for all of its time", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const peer = new PassThrough();
  const heard = listenTo(peer, { pattern: "ready", forMs: 5_000 });
  await vi.advanceTimersByTimeAsync(4_999);
  peer.write("ready");
  expect(String(await heard)).toBe("ready");
});

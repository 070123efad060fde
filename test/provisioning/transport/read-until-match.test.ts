import { PassThrough } from "node:stream";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { readUntilMatch } from "../../../src/provisioning/transport/read-until-match.ts";

const readFromPeer = (pattern: string, forMs: number, talk: (peer: PassThrough) => void) => {
  const peer = new PassThrough();
  const heard = readUntilMatch(peer, { pattern, forMs });
  talk(peer);
  return heard.then((bytes) => Buffer.from(bytes).toString());
};
const longMs = 60_000;

describe("reading a peer's unsolicited output", () => {
  test("stops as soon as the pattern matches, even across chunks", async () => {
    const said = await readFromPeer("^ready (\\d+)", longMs, (peer) => {
      peer.write("starting\nrea");
      peer.write("dy 7");
    });
    expect(said).toBe("starting\nready 7");
  });

  test("decodes UTF-8 characters split across chunks and matches case-sensitively", async () => {
    const bytes = Buffer.from("LÄUFT läuft");
    const said = await readFromPeer("läuft", longMs, (peer) => {
      for (const piece of [bytes.subarray(0, 9), bytes.subarray(9)]) peer.write(piece);
    });
    expect(said).toBe("LÄUFT läuft");
  });

  test("stops when the peer closes the connection", async () => {
    expect(await readFromPeer("ready", longMs, (peer) => peer.end("bye"))).toBe("bye");
  });

  test("stops when the peer half-closes the connection, and leaves no timer", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    expect(await readFromPeer("ready", longMs, (peer) => peer.push(null))).toBe("");
    expect(vi.getTimerCount()).toBe(0);
  });

  test("stops when the connection is lost", async () => {
    expect(await readFromPeer("ready", longMs, (peer) => peer.destroy())).toBe("");
  });

  test("returns the output so far at the timeout", async () => {
    expect(await readFromPeer("ready", 20, (peer) => peer.write("not yet"))).toBe("not yet");
  });

  test("never buffers more than its limit plus one chunk", async () => {
    const piece = "x".repeat(256 * 1024);
    const said = await readFromPeer("ready", longMs, (peer) => {
      for (let at = 0; at < 20; at++) peer.write(piece);
    });
    expect(said.length).toBeGreaterThan(1024 * 1024);
    expect(said.length).toBeLessThanOrEqual(1024 * 1024 + piece.length);
  });

  test("stops reading if the pattern is invalid or too slow, and leaves the error to the calling module", async () => {
    expect(await readFromPeer("(", longMs, (peer) => peer.write("x"))).toBe("");
    const slow = `${"a".repeat(40)}!`;
    expect(await readFromPeer("^(a+)+$", longMs, (peer) => peer.write(slow))).toBe(slow);
  });
});

test("a silent peer gets the full timeout to respond", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const peer = new PassThrough();
  const heard = readUntilMatch(peer, { pattern: "ready", forMs: 5_000 });
  await vi.advanceTimersByTimeAsync(4_999);
  peer.write("ready");
  expect(String(await heard)).toBe("ready");
});

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, test, vi } from "vitest";
import type { Channel } from "../../../src/provisioning/transport/channel.ts";
import { limits } from "../../../src/provisioning/transport/limits.ts";
import { SendQueue } from "../../../src/provisioning/transport/send-queue.ts";
import { directoryWith } from "../project-files.ts";

/** Records writes and blocks each one until `take` is called. */
function slowChannel() {
  const written: Buffer[] = [];
  const waiting: (() => void)[] = [];
  const channel: Channel = {
    write: (bytes) => {
      written.push(Buffer.from(bytes));
      return new Promise((resolve) => waiting.push(resolve));
    },
    listen: () => undefined,
    hold: () => undefined,
    end: () => undefined,
    close: () => undefined,
  };
  const take = async (): Promise<void> => {
    for (const resolve of waiting.splice(0)) resolve();
    for (let i = 0; i < 20; i++) await turn();
  };
  return { channel, written, take };
}
const events = () => ({ progress: vi.fn(), unreadable: vi.fn(), failed: vi.fn() });
const text = (word: string): Buffer => Buffer.from(word);
const size = limits.transferChunkBytes;

describe("the queue of data for a shell", () => {
  test("holds back scripts until sending text is allowed, and file contents until sending files is allowed too", async () => {
    const { channel, written, take } = slowChannel();
    const out = new SendQueue(channel, "n", events());
    const stream = { from: text("file"), sizeBytes: 4 };
    out.push([text("one "), text("two"), { id: 1, stream }, text("three")]);
    expect(written).toEqual([]);
    out.allow("text");
    expect(String(written[0])).toBe("one two");
    await take();
    expect(written).toHaveLength(1);
    out.allow("all");
    for (let i = 0; i < 4; i++) await take();
    expect(written.map(String)).toEqual(["one two", "n 4\nfile", "n 0\n", "three"]);
  });

  test("sends a file only as fast as the receiver reads it, so a large file is never in memory", async () => {
    const { channel, written, take } = slowChannel();
    const told = events();
    const out = new SendQueue(channel, "n", told);
    out.allow("all");
    out.push([{ id: 7, stream: { from: Buffer.alloc(5 * size), sizeBytes: 5 * size } }]);
    for (let pieces = 1; pieces <= 5; pieces++) {
      for (let i = 0; i < 20; i++) await turn();
      expect(written).toHaveLength(pieces);
      await take();
    }
    expect(told.progress.mock.calls).toEqual(Array(5).fill([7]));
  });

  test("sends only the end-of-file line for a canceled file, then continues", async () => {
    const { channel, written, take } = slowChannel();
    const out = new SendQueue(channel, "n", events());
    out.allow("all");
    const stream = { from: Buffer.alloc(5 * size), sizeBytes: 5 * size };
    out.push([{ id: 1, stream }, { id: 2, stream }, text("next")]);
    await take();
    out.stop(1);
    out.stop(2);
    for (let i = 0; i < 5; i++) await take();
    expect(written.slice(-3).map(String)).toEqual(["n 0\n", "n 0\n", "next"]);
    expect(written.length).toBeLessThanOrEqual(5);
  });

  test("sends the end-of-file line for an unreadable file and reports the error", async () => {
    const { channel, written, take } = slowChannel();
    const told = events();
    const out = new SendQueue(channel, "n", told);
    out.allow("all");
    out.push([{ id: 3, stream: { from: "/no/such/file", sizeBytes: 9 } }]);
    await vi.waitFor(() => expect(written.map(String)).toEqual(["n 0\n"]), 10_000);
    await take();
    expect(told.unreadable).toHaveBeenCalledWith(3, expect.objectContaining({ code: "ENOENT" }));
    expect(told.failed).not.toHaveBeenCalled();
  });

  test("sends only the announced size of a file that has grown", async () => {
    const folder = mkdtempSync(join(tmpdir(), "provision-outgoing-"));
    const { channel, written, take } = slowChannel();
    writeFileSync(join(folder, "f"), "longer than it was");
    const out = new SendQueue(channel, "n", events());
    out.allow("all");
    out.push([{ id: 1, stream: { from: join(folder, "f"), sizeBytes: 6 } }]);
    await vi.waitFor(() => expect(written.map(String)).toEqual(["n 6\nlonger"]), 10_000);
    await take();
    await vi.waitFor(() => expect(written.map(String)).toEqual(["n 6\nlonger", "n 0\n"]), 10_000);
    rmSync(folder, { recursive: true });
  });

  test("holds back later data until the current file has ended", async () => {
    const { channel, written, take } = slowChannel();
    const out = new SendQueue(channel, "n", events());
    out.allow("all");
    out.push([{ id: 1, stream: { from: text("file"), sizeBytes: 4 } }]);
    out.push([text("later")]);
    for (let i = 0; i < 3; i++) await take();
    expect(written.map(String)).toEqual(["n 4\nfile", "n 0\n", "later"]);
  });

  test.each([new Uint8Array(), "/no/such/file"])(
    "sends only the end-of-file line for an empty source (%j)",
    async (from) => {
      const { channel, written, take } = slowChannel();
      const told = events();
      const out = new SendQueue(channel, "n", told);
      out.allow("all");
      out.push([{ id: 1, stream: { from, sizeBytes: 0 } }]);
      for (let i = 0; i < 2; i++) await take();
      expect([written.map(String), told.unreadable.mock.calls]).toEqual([["n 0\n"], []]);
    },
  );

  test("sends each byte of an in-memory source exactly once", async () => {
    const { channel, written, take } = slowChannel();
    const out = new SendQueue(channel, "n", events());
    out.allow("all");
    out.allow("text");
    out.push([{ id: 1, stream: { from: text(`${"x".repeat(size)}end`), sizeBytes: size + 3 } }]);
    for (let i = 0; i < 3; i++) await take();
    expect([written[0]?.length, written.slice(1).map(String)]).toEqual([
      "n 1048576\n".length + size,
      ["n 3\nend", "n 0\n"],
    ]);
  });

  test("sends nothing after it is closed", async () => {
    const { channel, written, take } = slowChannel();
    const out = new SendQueue(channel, "n", events());
    out.allow("all");
    out.push([{ id: 1, stream: { from: Buffer.alloc(3 * size), sizeBytes: 3 * size } }, text("next")]);
    for (let i = 0; i < 20; i++) await turn();
    out.close();
    for (let i = 0; i < 5; i++) await take();
    expect(written).toHaveLength(1);
  });
});

test("a file is sent in 1 MiB chunks, up to its announced size", async () => {
  const [from, heads] = [join(directoryWith({ file: "x".repeat(1_048_580) }), "file"), [] as string[]];
  const ended = Promise.withResolvers<void>();
  const write = async (bytes: Uint8Array) => {
    heads.push(String(bytes).split("\n")[0] ?? "");
    if (String(bytes) === ".") ended.resolve();
  };
  const out = new SendQueue({ ...slowChannel().channel, write }, "n", events());
  out.allow("all");
  out.push([{ id: 1, stream: { from, sizeBytes: 1_048_579 } }, text(".")]);
  await ended.promise;
  expect(heads).toEqual(["n 1048576", "n 3", "n 0", "."]);
});

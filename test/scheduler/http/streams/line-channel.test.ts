import { once } from "node:events";
import { duplexPair } from "node:stream";
import { expect, test, vi } from "vitest";
import { LineClient, maxLineChars, serveLines } from "../../../../src/scheduler/http/streams/line-channel.ts";

test("the server answers a request line of the maximum length, and each request gets its own status code", async () => {
  const [near, far] = duplexPair();
  serveLines(far, async (line) => (line === "ok" ? 202 : 400));
  const client = new LineClient(near);
  expect(await client.request("é".repeat(maxLineChars), 60_000)).toBe(400);
  expect(await client.request("ok", 60_000)).toBe(202);
});

test("a line may be split inside a character", async () => {
  const [near, far] = duplexPair();
  const handle = vi.fn(async () => 202);
  serveLines(far, handle);
  for (const byte of Buffer.from("a€\n")) near.write(Buffer.of(byte));
  expect(String(await once(near, "data"))).toBe("202\n");
  expect(handle.mock.calls).toEqual([["a€"]]);
});

test.each([
  ["an oversized line", ["x".repeat(maxLineChars), "x"], 0],
  ["two lines at once", ["a\nb\n"], 0],
  ["a request before the previous reply", ["a\n", "b\n"], 1],
])("the server disconnects after %s", async (_, chunks, handled) => {
  const [near, far] = duplexPair();
  const handle = vi.fn(() => Promise.withResolvers<number>().promise);
  serveLines(far, handle);
  for (const chunk of chunks) near.write(chunk);
  await once(far, "close");
  expect(handle).toHaveBeenCalledTimes(handled);
});

test("a timeout closes the connection, so a late reply is never matched to another request", async () => {
  const client = new LineClient(duplexPair()[0]);
  await expect(client.request("a", 1)).rejects.toThrow("no response within 1 ms");
  await expect(client.request("b", 1)).rejects.toThrow("the connection is closed");
});

test("a request fails when the server disconnects", async () => {
  const [near, far] = duplexPair();
  const reply = new LineClient(near).request("a", 60_000);
  far.end();
  await expect(reply).rejects.toThrow("the connection closed before the response");
});

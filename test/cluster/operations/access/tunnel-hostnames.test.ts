import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { hostHeaderGuard } from "../../../../src/cluster/operations/access/tunnel-hostnames.ts";

const through = (...chunks: string[]) => text(Readable.from(chunks).pipe(hostHeaderGuard(["ours.example"])));
const request = (host: string): string => `GET / HTTP/1.1\r\nhOsT:\t${host}\r\n\r\n`;

test.each(["localhost:8080", "127.0.0.1", "[::1]:80", "ours.example", ""])(
  "a request for the host %j passes unchanged, even byte by byte",
  async (host) => {
    expect(await through(...request(host), "body")).toBe(`${request(host)}body`);
  },
);

test.each(["evil.example", "printer.local", "localhost.evil.example"])(
  "a request for the host %j is rejected",
  async (host) => {
    await expect(through(request(host))).rejects.toThrow(`does not accept the host name "${host}"`);
    await expect(through("\r\n", ...request(host))).rejects.toThrow(
      `does not accept the host name "${host}"`,
    );
  },
);

test.each([
  ["a body", "POST / HTTP/1.0\n\nx\nHost: evil.example\n\n"],
  ["a TLS handshake", "\x16\x03\x01"],
])(
  "the tunnel checks the Host header only in HTTP headers, and forwards other bytes unchanged (case: %s)",
  async (_, bytes) => {
    expect(await through(bytes)).toBe(bytes);
  },
);

test("unterminated headers are buffered up to 64 KiB and rejected beyond that", async () => {
  expect(await through("x".repeat(65_536))).toBe("");
  await expect(through("x".repeat(65_536), "x")).rejects.toThrow("too large");
});

test("headers of up to 64 KiB pass, and longer ones are rejected", async () => {
  const head = "GET / HTTP/1.1\r\nCookie: ".padEnd(64 * 1024, "x");
  expect(await through(head, "\r\n\r\n")).toBe(`${head}\r\n\r\n`);
  await expect(through(head, "x", "\r\n\r\n")).rejects.toThrow("too large");
});

test.each([
  "GET / HTTP/1.1\nHost: evil.example\n\n",
  "GET / HTTP/1.1\r\nX-Forwarded-Host: localhost\r\nHost: evil.example\r\n\r\n",
  "GET /host:localhost HTTP/1.1\r\nHost:  \t evil.example\r\n\r\n",
])(
  "the tunnel rejects a request whose Host header names an unknown host, even if localhost appears elsewhere in it: %j",
  async (head) => {
    await expect(through(head)).rejects.toThrow('does not accept the host name "evil.example"');
  },
);

test("a Host header without a space after the colon is still checked, and a TLS handshake passes without buffering", async () => {
  await expect(through("GET / HTTP/1.1\r\nHost:evil.example\r\n\r\n")).rejects.toThrow(
    "does not accept the host name",
  );
  expect(await through("\x16\x03\x01 h2")).toBe("\x16\x03\x01 h2");
});

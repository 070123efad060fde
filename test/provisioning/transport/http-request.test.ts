/** Single requests over a fake socket. Real servers, with TLS, are tested in network.integration.test.ts. */

import { existsSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { Duplex, Readable } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { gzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { HttpRequest } from "../../../src/provisioning/host-scripts/query.ts";
import { requestOnce } from "../../../src/provisioning/transport/http-request.ts";
import { readBody, removeSpooledFile } from "../../../src/provisioning/transport/spool-body.ts";

vi.mock("node:tls", async (real) => ({ ...(await real<object>()), connect: vi.fn() }));

const ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi";
const env = { http_proxy: "me:pw@proxy:3128", https_proxy: "me:pw@proxy:3129" };

/**
 * Each request head receives the next of `answers`; `null` closes the connection. The TLS mock returns the plain
 * socket.
 */
function sendRequest(
  url: string,
  more: Partial<HttpRequest> = {},
  answers: readonly (string | Buffer | null)[] = [ok],
) {
  const [left, heard, dialled, giveUp] = [
    [...answers],
    [] as string[],
    [] as string[],
    new AbortController(),
  ];
  const socket = new Duplex({
    read() {},
    write(bytes: Buffer, _encoding, done) {
      heard.push(...bytes.toString().split("\r\n").filter(Boolean));
      if (bytes.includes("\r\n\r\n") && left.length > 0) this.push(left.shift());
      done();
    },
  });
  const tls = vi.mocked(connectTls).mockReset();
  tls.mockImplementation(() => {
    queueMicrotask(() => socket.emit("secureConnect"));
    return socket.resume() as never;
  });
  const dial = async (...where: unknown[]) => {
    dialled.push(where.slice(0, -1).join(" "));
    return socket;
  };
  const usual = {
    method: "GET",
    headers: {},
    timeoutMs: 1,
    followRedirects: "none",
    validateCerts: true,
  } as const;
  const request = { url, ...usual, maxBodyBytes: 100, body: undefined, tls: undefined, ...more };
  const answer = requestOnce({ dial, dialSocket: dial, env }, request, giveUp.signal);
  return { answer, heard, dialled, socket, tls, giveUp };
}

test.each<[string, Partial<HttpRequest>, string, string[]]>([
  ["http://a/b?c", {}, "a 80", ["GET /b?c HTTP/1.1"]],
  ["https://a/", {}, "a 443", ["GET / HTTP/1.1"]],
  ["http://[::1]:81/", { useProxy: false }, "::1 81", ["GET / HTTP/1.1"]],
  ["http://a/b", { useProxy: true }, "proxy 3128", ["GET http://a/b HTTP/1.1"]],
  ["https://a/b", { useProxy: true }, "proxy 3129", ["CONNECT a:443 HTTP/1.1", "GET /b HTTP/1.1"]],
  ["http://a/b", { useProxy: true, unixSocket: "/socket" }, "/socket", ["GET /b HTTP/1.1"]],
])(
  "a request to %s with the options %j connects to %s, sends %j and closes the socket",
  async (url, more, where, lines) => {
    const { answer, heard, dialled, socket } = sendRequest(url, more, [
      ...lines.slice(1).map(() => "HTTP/1.1 200 OK\r\n\r\n"),
      ok,
    ]);
    expect(await answer).toEqual({
      status: 200,
      reason: "OK",
      headers: { "content-length": "2" },
      body: Buffer.from("hi"),
    });
    expect([dialled, heard.filter((line) => line.endsWith("HTTP/1.1")), socket.destroyed]).toEqual([
      [where],
      lines,
      true,
    ]);
  },
);

test.each([
  ["http://a/", []],
  ["http://me:a%40b@a/", [`Authorization: Basic ${btoa("me:a@b")}`]],
])("a request to %s sends the authorization headers %j", async (url, lines) => {
  const { answer, heard } = sendRequest(url);
  await answer;
  expect(heard).toEqual(["GET / HTTP/1.1", "host: a", "connection: close", ...lines]);
});

test.each([
  [true, "gzip", Buffer.from("hi")],
  [false, "gzip", gzipSync("hi")],
  [true, "identity", gzipSync("hi")],
])(
  "a body is decompressed only if requested and gzip-encoded (decompress: %s, encoding: %s)",
  async (decompress, encoding, body) => {
    const packed = gzipSync("hi");
    const head = `HTTP/1.1 200 OK\r\nContent-Encoding: ${encoding}\r\nContent-Length: ${packed.length}\r\n\r\n`;
    expect(
      (await sendRequest("http://a/", { decompress }, [Buffer.concat([Buffer.from(head), packed])]).answer)
        .body,
    ).toEqual(body);
  },
);

test.each([
  ["is neither http nor https", "ftp://a/", ok],
  ["socket hang up", "http://a/", null],
  ["protocol upgrade", "http://a/", "HTTP/1.1 101 On\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"],
])(
  'an unsupported URL or a bad response fails the request with an error containing "%s"',
  async (words, url, said) => {
    await expect(sendRequest(url, {}, [said]).answer).rejects.toThrow(words);
  },
);

test("a tunnel uses the URL's port, and the target server never receives the proxy password", async () => {
  const { answer, heard } = sendRequest("https://a:8443/b#c", { useProxy: true }, [
    "HTTP/1.1 200 OK\r\n\r\n",
    ok,
  ]);
  await answer;
  expect(heard).toEqual([
    "CONNECT a:8443 HTTP/1.1",
    "Host: a:8443",
    `Proxy-Authorization: Basic ${btoa("me:pw")}`,
    "GET /b HTTP/1.1",
    "host: a:8443",
    "connection: close",
  ]);
});

test("the task's headers override the defaults, and a URL may have a user without a password", async () => {
  const { answer, heard } = sendRequest("http://token@a/", {
    headers: { host: "b", connection: "keep-alive" },
  });
  await answer;
  expect(heard.slice(1)).toEqual([
    "host: b",
    "connection: keep-alive",
    `Authorization: Basic ${btoa("token:")}`,
  ]);
});

test("an aborted request rejects with the abort reason", async () => {
  const { answer, giveUp } = sendRequest("http://a/", {}, []);
  await turn();
  giveUp.abort("too late");
  await expect(answer).rejects.toBe("too late");
});

describe("a TLS handshake", () => {
  test.each([
    ["a", { servername: "a" }],
    ["127.0.0.1", {}],
  ])(
    "a handshake with the server %s sends SNI only for a host name, and trusts the given CA",
    async (host, name) => {
      const { answer, tls, socket } = sendRequest(`https://${host}/`, {
        tls: { ca: Uint8Array.of(1), key: undefined },
      });
      await answer;
      expect(tls.mock.calls).toEqual([
        [{ socket, host, ...name, ca: Buffer.of(1), rejectUnauthorized: true }],
      ]);
    },
  );

  test.each(["fails", "is given up"])(
    "if the handshake %s, the request fails and the socket is destroyed",
    async (how) => {
      const { answer, tls, socket, giveUp } = sendRequest("https://a/");
      const secured = new Duplex();
      tls.mockReturnValue(secured as never);
      await turn();
      if (how === "fails") secured.emit("error", how);
      else giveUp.abort(how);
      await expect(answer).rejects.toBe(how);
      expect(socket.destroyed).toBe(true);
      expect(() => socket.emit("error", new Error("reset"))).not.toThrow();
    },
  );
});

test("a response body is kept in memory up to the spool threshold, and in a file above it", async () => {
  const read = (text: string, spool?: { aboveBytes: number; digests: string[] }) =>
    readBody(Readable.from([...text].map((char) => Buffer.from(char))), { maxBodyBytes: 3, spool });
  const spool = { aboveBytes: 1, digests: ["md5"] };
  expect([await read("abc"), await read("a", spool)]).toEqual([
    { body: Buffer.from("abc") },
    { body: Buffer.from("a") },
  ]);
  const { file: { file = "", ...rest } = {} } = await read("abc", spool);
  // The spool directory is normally removed at process exit, but test workers are killed.
  if (file !== "") onTestFinished(() => rmSync(dirname(file), { recursive: true }));
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect([readFileSync(file, "utf8"), rest]).toEqual([
    "abc",
    { sizeBytes: 3, digests: { md5: "900150983cd24fb0d6963f7d28e17f72" } },
  ]);
  removeSpooledFile(file);
  expect(existsSync(file)).toBe(false);
  for (const each of [undefined, spool]) await expect(read("abcd", each)).rejects.toThrow("exceeds 3");
  // All bodies share one directory, and an oversized body leaves no file.
  const { file: { file: next = "" } = {} } = await read("ab", spool);
  expect(readdirSync(dirname(file))).toEqual([basename(next)]);
  removeSpooledFile(next);
  expect(() => removeSpooledFile(next)).not.toThrow();
});

test("remaining spooled bodies are deleted when the process exits", async () => {
  vi.resetModules();
  const fresh = await import("../../../src/provisioning/transport/spool-body.ts");
  const once = vi.spyOn(process, "once").mockReturnValue(process);
  onTestFinished(() => once.mockRestore());
  const wanted = { maxBodyBytes: 9, spool: { aboveBytes: 0, digests: [] } };
  const { file: { file = "" } = {} } = await fresh.readBody(Readable.from([Buffer.from("a")]), wanted);
  for (const [event, clearUp] of once.mock.calls) if (event === "exit") clearUp();
  expect(existsSync(dirname(file))).toBe(false);
});

test("the method, headers, content length and proxy credentials are sent", async () => {
  const { answer, heard } = sendRequest(
    "http://a:81/b",
    { method: "DELETE", headers: { "x-own": "1" }, body: Buffer.from("abc"), useProxy: true },
    ["HTTP/1.1 200 OK\r\nSet-Cookie: a\r\nSet-Cookie: b\r\nContent-Length: 0\r\n\r\n"],
  );
  expect((await answer).headers["set-cookie"]).toBe("a, b");
  expect(heard).toEqual([
    "DELETE http://a:81/b HTTP/1.1",
    "host: a:81",
    "connection: close",
    "content-length: 3",
    `Proxy-Authorization: Basic ${btoa("me:pw")}`,
    "x-own: 1",
    "abc",
  ]);
});

test("an oversized response body fails the request", async () => {
  await expect(sendRequest("http://a/", { maxBodyBytes: 1 }).answer).rejects.toThrow(
    "the response exceeds 1 bytes",
  );
});

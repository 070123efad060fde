import { createServer, type Server } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { hostAddresses } from "../../../../src/scheduler/host-addresses.ts";
import { parseProbeResponse } from "../../../../src/scheduler/http/client/parse-probe-response.ts";
import { type ProbeTarget, probe } from "../../../../src/scheduler/http/client/probe.ts";
import fc from "../../../support/property.ts";

const seen: string[] = [];
let server: Server;
let target: ProbeTarget;

beforeAll(async () => {
  server = createServer((request, response) => {
    seen.push(request.url ?? "");
    response.end("fine");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  target = { protocol: "HTTP", host: "127.0.0.1", port, path: "/", timeoutMs: 5_000 };
});
afterAll(() => server.close());

describe("a probe", () => {
  test("percent-encodes spaces and non-ASCII characters in the path", async () => {
    for (const path of ["/health check", "/中", "plain?a=b&c=%20"])
      expect(await probe({ ...target, path })).toEqual({ status: 200 });
    expect(seen.slice(-3)).toEqual(["/health%20check", "/%E4%B8%AD", "/plain?a=b&c=%20"]);
  });

  test("never throws, whatever its protocol, path and port", async () => {
    const odd = fc.record({
      protocol: fc.constantFrom("HTTP" as const, "HTTPS" as const, "TCP" as const),
      path: fc.string({ unit: "binary" }),
      port: fc.constantFrom(target.port, 99_999, -1, 1.5, Number.NaN),
    });
    await fc.assert(
      fc.property(odd, async (fields) => {
        expect(await probe({ ...target, ...fields })).toEqual(expect.any(Object));
      }),
      { numRuns: 200, examples: [[{ protocol: "HTTP", path: "\ud800", port: target.port }]] },
    );
  });

  test("treats a response that is not HTTP or is truncated as a failure", async () => {
    for (const answer of ["\0\0\0", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf", ""]) {
      const liar = createTcpServer((socket) => {
        socket.on("error", () => undefined);
        socket.end(answer);
      });
      await new Promise<void>((resolve) => liar.listen(0, "127.0.0.1", resolve));
      const { port } = liar.address() as AddressInfo;
      expect(await probe({ ...target, port, keepsBody: true })).toEqual({ failure: expect.any(String) });
      liar.close();
    }
  });

  test("counts as missed, not failed, when no name server responds", async () => {
    const silence = Object.assign(new Error("getaddrinfo EAI_AGAIN slave1"), { code: "EAI_AGAIN" });
    const find = vi.spyOn(hostAddresses, "lookup").mockImplementation((_, __, found) => found(silence, ""));
    for (const protocol of ["HTTP", "TCP"] as const)
      expect((await probe({ ...target, protocol, host: "slave1" })).isMissed).toBe(true);
    find.mockRestore();
  });

  test("counts as missed, not failed, when name resolution uses up its timeout", async () => {
    const find = vi.spyOn(hostAddresses, "lookup").mockImplementation(() => undefined);
    for (const protocol of ["HTTP", "HTTPS", "TCP"] as const)
      expect((await probe({ ...target, protocol, host: "slave1", timeoutMs: 50 })).isMissed).toBe(true);
    find.mockImplementation((_, __, found) =>
      setImmediate(found, null, [{ address: "127.0.0.1", family: 4 }]),
    );
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const silent = createTcpServer((socket) => {
      socket.on("error", () => undefined);
      vi.advanceTimersByTime(5_000);
    });
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const { port } = silent.address() as AddressInfo;
    for (const protocol of ["HTTP", "HTTPS"] as const)
      expect(await probe({ ...target, protocol, host: "slave1", port, timeoutMs: 5_000 })).toEqual({
        failure: "no response within 5000 ms",
        isTimedOut: true,
      });
    vi.useRealTimers();
    find.mockRestore();
    silent.close();
  });

  test.each([
    ["well", { status: 200 }],
    ["dead", { failure: expect.any(String) }],
  ])(
    "a failed probe is retried once if the probing process itself stalled, and the retry's result counts (the app is %s)",
    async (state, outcome) => {
      let looks = 0;
      const app = createTcpServer((socket) => {
        looks += 1;
        socket.on("error", () => undefined);
        socket.end(state === "well" && looks === 2 ? "HTTP/1.1 200 OK\r\n\r\n" : "");
      });
      await new Promise<void>((resolve) => app.listen(0, "127.0.0.1", resolve));
      const { port } = app.address() as AddressInfo;
      let hours = 0;
      const clock = vi.spyOn(performance, "now").mockImplementation(() => 3_600_000 * hours++);
      expect(await probe({ ...target, port })).toEqual(outcome);
      clock.mockRestore();
      expect(looks).toBe(2);
      app.close();
    },
  );

  test("does not wait for the end of an endless body", async () => {
    const endless = createTcpServer((socket) => {
      socket.on("error", () => undefined);
      socket.write(`HTTP/1.1 200 OK\r\n\r\n${"x".repeat(5_000)}`);
    });
    await new Promise<void>((resolve) => endless.listen(0, "127.0.0.1", resolve));
    const { port } = endless.address() as AddressInfo;
    const { status, body } = await probe({ ...target, port, timeoutMs: 86_400_000, keepsBody: true });
    expect([status, body?.length]).toEqual([200, 4_096]);
    endless.close();
  });
});

describe("parsing an HTTP response", () => {
  const read = (text: string, { isAll = false, keepsBody = false } = {}) =>
    parseProbeResponse({ bytes: Buffer.from(text), isAll, keepsBody });

  test.each([
    ["HTTP/1.1 200 OK\r\n\r\n", { status: 200 }],
    ["HTTP/1.0 503 Service Unavailable\nX: y\n\nno", { status: 503 }],
    ["HTTP/1.1 302 Found\r\nlocation:  /new \r\n\r\n", { status: 302, location: "/new" }],
    [
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early\r\nA: b\r\n\r\nHTTP/1.1 204 No\r\n\r\n",
      { status: 204 },
    ],
    ["HTTP/1.1 200 OK\r\nServer: x", undefined],
    ["HTT", undefined],
  ])("the response %j is parsed as %j", (text, answer) => {
    expect(read(text)).toEqual(answer);
  });

  test.each(["SSH-2.0-x", "HTTP/1.1 20x Odd\r\n\r\n", "HTTP/1.1 102 P\r\n\r\n".repeat(1_000)])(
    "an invalid response throws: %.30j",
    (text) => {
      expect(() => read(text)).toThrow(/HTTP|1xx/);
    },
  );

  test.each([
    ["Content-Length: 4", "fine, and the next"],
    ["Transfer-Encoding: chunked", "1\r\nf\r\n2;x=y\r\nin\r\n1\r\ne\r\n0\r\n\r\n"],
  ])("a body with %s is returned as soon as it is complete", (header, sent) => {
    const head = `HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n${header}\r\n\r\n`;
    const answer = { status: 200, contentType: "text/plain", body: "fine" };
    expect(read(head + sent, { keepsBody: true })).toEqual(answer);
    expect(read(`${head}${sent.slice(0, 3)}`, { keepsBody: true })).toBe(undefined);
    expect(() => read(`${head}${sent.slice(0, 3)}`, { keepsBody: true, isAll: true })).toThrow("incomplete");
  });
});

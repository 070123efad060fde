/** Calls, streams, proxying and probes against a peer whose every byte the test writes, by a clock in the test's hand. */
import { getEventListeners, once } from "node:events";
import { get } from "node:http";
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { hostAddresses } from "../../../src/scheduler/host-addresses.ts";
import type { TlsPeers } from "../../../src/scheduler/host-tls.ts";
import { isReset, openCall, requestBytes } from "../../../src/scheduler/http/http-client.ts";
import { createServer } from "../../../src/scheduler/http/http-server.ts";
import { openEventStream, openRecordStream } from "../../../src/scheduler/http/open-stream.ts";
import { probe, probeOver } from "../../../src/scheduler/http/probe.ts";
import { NotDelivered, type ProxyTarget, proxyRequest } from "../../../src/scheduler/http/proxy-request.ts";
import { requestJson } from "../../../src/scheduler/http/request-json.ts";
import { textResponse } from "../../../src/scheduler/http/response.ts";

beforeEach(
  () => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval"] }),
);
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

interface Asked {
  readonly socket: Socket;
  readonly said: string;
  readonly closed: Promise<unknown>;
}

/** `asked` resolves with the next request, if it is called before that comes. */
async function peer() {
  const sockets: Socket[] = [];
  const server = createTcpServer((socket) => {
    sockets.push(socket.on("error", () => undefined).setNoDelay());
    const closed = new Promise((resolve) => socket.once("close", resolve));
    socket.on("data", (bytes) => server.emit("asked", { socket, said: String(bytes), closed }));
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const asked = async (): Promise<Asked> => (await once(server, "asked"))[0];
  const answers = (answer: string) => server.on("asked", ({ socket }: Asked) => socket.write(answer));
  return { port, url: `http://127.0.0.1:${port}/`, sockets, asked, answers };
}

const head = (...lines: string[]): string => `${["HTTP/1.1 200 OK", ...lines].join("\r\n")}\r\n\r\n`;
const ok = `${head("Content-Length: 2")}ok`;
const chunked = head("Transfer-Encoding: chunked");
const switching = "HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n";
const failure = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => "no failure",
    (error: unknown) => error,
  );
const saying = (words: string, sent = true) => ({
  name: "HttpCallError",
  sent,
  message: expect.stringContaining(words),
});
const withoutNameServer = () => vi.spyOn(hostAddresses, "lookup").mockImplementation(() => undefined);

describe("a call", () => {
  test("keeps its connection for the next, and leaves neither a timer nor a listener", async () => {
    const { url, answers, sockets } = await peer();
    answers(ok);
    const { signal } = new AbortController();
    await requestBytes({ url });
    const answer = await openCall({ url, signal });
    await Promise.all([text(answer), once(answer, "close")]);
    expect([sockets.length, vi.getTimerCount(), getEventListeners(signal, "abort")]).toEqual([1, 0, []]);
  });

  test.each([
    [{ a: "é" }, /^DELETE .*Content-Type: application\/json\r\n.*Content-Length: 10\r\n.*\{"a":"é"\}$/s],
    [undefined, /^DELETE (?!.*Content-Type)/s],
  ])("with the JSON %j says type and length of just that; an empty answer is none", async (json, request) => {
    const { url, asked, answers } = await peer();
    answers(head("Content-Type: application/json", "Content-Length: 0"));
    const [{ said }, answer] = await Promise.all([asked(), requestJson({ url, method: "DELETE", json })]);
    expect([said, answer.json]).toEqual([expect.stringMatching(request), undefined]);
  });

  test("may have a bare % in the password of its address", async () => {
    const { url, asked, answers } = await peer();
    answers(ok);
    const [{ said }] = await Promise.all([asked(), requestBytes({ url: url.replace("//", "//ann:100%@") })]);
    expect(said).toContain(`Basic ${btoa("ann:100%")}`);
  });

  test("gives up on a connection after 5 s, and then nobody has seen it", async () => {
    withoutNameServer();
    const url = "http://slow.invalid/?a=1";
    const failed = failure(openCall({ url }));
    vi.advanceTimersByTime(5_000);
    expect(await failed).toMatchObject({ ...saying("no connection in time", false), url });
  });

  test("that is connected waits 30 s for its answer, and then hangs up", async () => {
    const { url, asked } = await peer();
    const failed = failure(openCall({ url }));
    const { closed } = await asked();
    vi.advanceTimersByTime(30_000);
    expect(await failed).toMatchObject(saying("no answer in time"));
    await closed;
  });

  test.each([
    ["switches protocols", switching, "another protocol"],
    ["says more than is wanted", `${head("Content-Length: 9")}long`, "larger than 3 bytes"],
    ["speaks no HTTP", "SSH-2.0\r\n", "Parse Error"],
  ])("hangs up on a server that %s", async (_what, answer, words) => {
    const { url, asked, answers } = await peer();
    answers(answer);
    const [{ closed }, error] = await Promise.all([asked(), failure(requestBytes({ url, maxBodyBytes: 3 }))]);
    expect([error, vi.getTimerCount()]).toMatchObject([saying(words), 0]);
    await closed;
  });

  test("ends when its caller says so, before it is sent or after", async () => {
    const { url, asked } = await peer();
    expect(await failure(requestBytes({ url, signal: AbortSignal.abort() }))).toMatchObject(
      saying("aborted", false),
    );
    const stop = new AbortController();
    const failed = failure(requestBytes({ url, signal: stop.signal }));
    await asked();
    stop.abort();
    expect(await failed).toMatchObject(saying("aborted"));
  });

  test("has its time for the whole answer, whatever it has for the head", async () => {
    const { url, asked } = await peer();
    const failed = failure(requestBytes({ url, timeoutMs: 100, answerTimeoutMs: 200 }));
    await asked();
    vi.advanceTimersByTime(100);
    expect(await failed).toMatchObject(saying("no whole answer within 100 ms"));
  });

  test("that reads is made again only where a kept connection was reset, and then on a new one", async () => {
    const { url, asked, sockets } = await peer();
    const calls = [requestBytes({ url }), requestBytes({ url })];
    const both = [await asked(), await asked()];
    for (const { socket } of both) socket.write(ok);
    await Promise.all(calls);
    const failed = failure(requestBytes({ url }));
    (await asked()).socket.resetAndDestroy();
    (await asked()).socket.resetAndDestroy();
    expect([await failed, sockets.length]).toMatchObject([saying("ECONNRESET"), 3]);
    const garbled = failure(requestBytes({ url }));
    (await asked()).socket.write("?");
    expect(await garbled).toMatchObject(saying("Parse Error"));
  });

  test("takes only ECONNRESET and EPIPE for a reset", () => {
    const errors = ["ECONNRESET", "EPIPE", "ETIMEDOUT"].map((code) => Object.assign(new Error(), { code }));
    expect([...errors, new Error(), { code: "EPIPE" }, undefined].map(isReset)).toEqual([
      true,
      true,
      false,
      false,
      false,
      false,
    ]);
  });
});

describe("a stream", () => {
  const onRecord = (): void => undefined;

  test("that is refused tells status, headers and words", async () => {
    const { url, answers } = await peer();
    answers("HTTP/1.1 307 Elsewhere\r\nLocation: //m2\r\nContent-Length: 6\r\n\r\nask m2");
    expect(await failure(openRecordStream({ url, onRecord }))).toMatchObject({
      message: `${url}: answered 307 ask m2`,
      status: 307,
      headers: { location: "//m2" },
      body: "ask m2",
    });
  });

  test("does not wait for the end of a long refusal, and knows when a short one breaks off", async () => {
    const { url, asked } = await peer();
    const refusal = "HTTP/1.1 503 Busy\r\nContent-Length: 1000000\r\n\r\n";
    const long = failure(openRecordStream({ url, onRecord }));
    (await asked()).socket.write(refusal + "x".repeat(70_000));
    expect(await long).toMatchObject({ name: "StreamRefused", status: 503 });
    const short = failure(openRecordStream({ url, onRecord }));
    (await asked()).socket.end(refusal + "x".repeat(1_000));
    expect(await short).toMatchObject(saying("answered 503, then broke off"));
  });

  test("has a connection of its own, which ends quietly when it is closed", async () => {
    const { url, asked, answers } = await peer();
    answers(chunked);
    const [{ said, closed }, stream] = await Promise.all([asked(), openRecordStream({ url, onRecord })]);
    stream.close();
    await Promise.all([stream.done, closed]);
    expect(said).toContain("Connection: close");
  });

  test("ends with what its reader throws, also where nobody waits for its end yet", async () => {
    const { url, asked, answers } = await peer();
    answers(`${chunked}3\r\n1\na\r\n`);
    const { signal } = new AbortController();
    const [{ closed }, { done }] = await Promise.all([
      asked(),
      openRecordStream({ url, signal, onRecord: () => expect.fail("no good") }),
    ]);
    await closed;
    expect(await failure(done)).toMatchObject(saying("the stream broke off: no good"));
  });

  test("of events joins a letter that comes in two pieces", async () => {
    const { url, asked } = await peer();
    const events: unknown[] = [];
    const heard = Promise.withResolvers<void>();
    const opened = openEventStream({
      url,
      onEvent: (event) => events.push(event),
      onActivity: heard.resolve,
    });
    const { socket } = await asked();
    const bytes = Buffer.from(`${head()}data: é\n\n`);
    socket.write(bytes.subarray(0, -3));
    await heard.promise;
    socket.end(bytes.subarray(-3));
    await (await opened).done;
    expect(events).toEqual([{ event: "message", data: "é" }]);
  });
});

describe("a request that is passed on", () => {
  /** It answers "again" or "unknown" where the target did not. */
  async function follower(port: number, more: Partial<ProxyTarget> = {}): Promise<string> {
    const target = { host: "127.0.0.1", port, viaHeader: "X-Via", self: "f", ...more };
    const server = createServer({
      routes: [],
      before: (request) =>
        proxyRequest(request, target).catch((error: unknown) =>
          textResponse(502, error instanceof NotDelivered ? "again" : "unknown"),
        ),
    });
    onTestFinished(() => {
      void server.close();
    });
    return `http://127.0.0.1:${(await server.listen(0, "127.0.0.1")).port}/`;
  }
  const ask = async (url: string, method = "GET"): Promise<string> =>
    text((await once(get(url, { method, agent: false }), "response"))[0]);

  test("goes in plain text while the cluster goes back to that, and leaves no timer", async () => {
    const { port, asked, answers } = await peer();
    answers(`${chunked}2\r\nok\r\n0\r\n\r\n`);
    const url = await follower(port, { tls: { isPlainText: true } as TlsPeers });
    const [{ closed }, answer] = await Promise.all([asked(), ask(url, "POST")]);
    await closed;
    expect([answer, vi.getTimerCount()]).toEqual(["ok", 0]);
  });

  test("has its body framed where that came in chunks, also as a DELETE", async () => {
    const { port, asked } = await peer();
    const url = new URL(await follower(port, { body: Buffer.from("x") }));
    const client = connect(Number(url.port), "127.0.0.1");
    client.write(
      "DELETE / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n",
    );
    const { said, closed } = await asked();
    expect(said).toMatch(/Transfer-Encoding: chunked\r\n.*\r\n\r\n1\r\nx\r\n0\r\n/s);
    client.destroy();
    await closed;
  });

  test.each([
    ["GET", true, "again"],
    ["GET", false, "unknown"],
    ["POST", true, "unknown"],
  ])("as a %s to a silent target (replaced: %s) is given up as %s", async (method, isReplaced, outcome) => {
    const { port, asked } = await peer();
    const answer = ask(await follower(port, { isReplaced: () => isReplaced }), method);
    const { closed } = await asked();
    vi.advanceTimersByTime(60_000);
    expect(await answer).toBe(outcome);
    await closed;
  });

  test.each([
    ["of a known length comes to its end", `${head("Content-Length: 2")}o`, "k", "ok"],
    ["without an end is cut", `${chunked}1\r\no\r\n`, "0\r\n\r\n", "Error: aborted"],
  ])("to one that is then replaced: an answer %s", async (_what, begin, rest, outcome) => {
    const { port, asked } = await peer();
    const answered = once(
      get(await follower(port, { isReplaced: () => true }), { agent: false }),
      "response",
    );
    const { socket } = await asked();
    socket.write(begin);
    const [answer] = await answered;
    vi.advanceTimersByTime(250);
    socket.write(rest);
    expect(await text(answer).catch(String)).toBe(outcome);
  });

  test("as a HEAD frees its connection for the next read", async () => {
    const { port, answers, sockets } = await peer();
    answers(head("Content-Length: 2"));
    const url = await follower(port, { isReplaced: () => false });
    expect([await ask(url, "HEAD"), await ask(url, "HEAD"), sockets.length]).toEqual(["", "", 1]);
  });

  test("is not sent again to a target that switched protocols, which is hung up on", async () => {
    const { port, asked, answers } = await peer();
    answers(switching);
    const [{ closed }, answer] = await Promise.all([asked(), ask(await follower(port))]);
    expect(answer).toBe("unknown");
    await closed;
  });

  test("to a dead target may be sent again, and leaves no timer", async () => {
    expect([await ask(await follower(1), "POST"), vi.getTimerCount()]).toEqual(["again", 0]);
  });
});

describe("a probe", () => {
  const target = { protocol: "HTTP", host: "127.0.0.1", path: "/", timeoutMs: 5_000 } as const;

  test.each([
    ["TCP", {}],
    ["HTTP", { status: 200 }],
  ] as const)(
    "by %s hangs up when it knows, and tells a port where nothing listens",
    async (protocol, outcome) => {
      await using server = createTcpServer((socket) =>
        socket
          .on("error", () => undefined)
          .resume()
          .write(ok),
      );
      await once(server.listen(0, "127.0.0.1"), "listening");
      const { port } = server.address() as AddressInfo;
      const [[socket], found] = await Promise.all([
        once(server, "connection"),
        probe({ ...target, protocol, port }),
      ]);
      expect([found, vi.getTimerCount()]).toEqual([outcome, 0]);
      await new Promise((resolve) => (socket.closed ? resolve(0) : socket.once("close", resolve)));
      expect(await probe({ ...target, protocol, port: 1 })).toEqual({
        failure: expect.any(String),
        isRefused: true,
      });
    },
  );

  test("blames an address that does not answer in time, but not a name that nobody finds", async () => {
    const { port, asked } = await peer();
    withoutNameServer();
    const outcomes = [probe({ ...target, port }), probe({ ...target, port, host: "slow.invalid" })];
    await asked();
    vi.advanceTimersByTime(5_000);
    const failure = "no answer within 5000 ms";
    expect(await Promise.all(outcomes)).toEqual([
      { failure, isTimedOut: true },
      { failure, isMissed: true },
    ]);
  });

  test.each([
    ["::1", "[::1]:80"],
    ["web", "web:80"],
  ])("over a given connection names %s as %s, and waits for an answer in pieces", async (host, named) => {
    const { port, asked } = await peer();
    const given = connect(port, "127.0.0.1");
    await once(given, "connect");
    const outcome = probeOver(given, { ...target, host, port: 80 });
    const { socket, said } = await asked();
    socket.write(ok.slice(0, 5));
    await once(given, "data");
    socket.write(ok.slice(5));
    expect([await outcome, said]).toEqual([{ status: 200 }, expect.stringContaining(`Host: ${named}\r\n`)]);
  });

  test.each([
    [60_000, "\r\n\r\n", { status: 200 }],
    [66_000, "\r\n\r\n", { failure: "the answer is no HTTP, or broke off" }],
    [66_000, "", { failure: "the answer is no HTTP, or broke off" }],
  ])("reads 64 KiB at most: a head of %i bytes and %j", async (bytes, end, outcome) => {
    const { port, answers } = await peer();
    answers(`HTTP/1.1 200 OK\r\nA: ${"x".repeat(bytes)}${end}`);
    expect(await probe({ ...target, port })).toEqual(outcome);
  });
});

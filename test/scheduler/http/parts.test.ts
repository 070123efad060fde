/** The pieces of the server and of the checks' client that need no socket, at their edges. */
import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { describe, expect, test, vi } from "vitest";
import { corsHeaders } from "../../../src/scheduler/http/cors-headers.ts";
import { readAnswer } from "../../../src/scheduler/http/read-answer.ts";
import { RecordDecoder } from "../../../src/scheduler/http/record-io.ts";
import { HttpRequest } from "../../../src/scheduler/http/request.ts";
import { compilePattern } from "../../../src/scheduler/http/route-pattern.ts";
import { type Outgoing, sendResponse } from "../../../src/scheduler/http/send-response.ts";
import { StreamBacklog } from "../../../src/scheduler/http/stream-backlog.ts";

function requestWith(headers: object, body = "", method = "GET"): HttpRequest {
  const socket = { remoteAddress: "::ffff:10.0.0.1", bytesRead: 0 };
  const incoming = Object.assign(Readable.from([Buffer.from(body)]), {
    url: "/a?b=?",
    method,
    headers,
    socket,
  });
  return new HttpRequest(incoming as unknown as IncomingMessage, 4);
}

describe("a request", () => {
  test("has its path, its query and its caller's plain address", () => {
    const request = requestWith({ a: ["1", "2"] });
    expect([request.path, request.search, request.remoteAddress, request.header("A")]).toEqual([
      "/a",
      "?b=?",
      "10.0.0.1",
      "1, 2",
    ]);
  });

  test.each([
    [undefined, true],
    [" ", true],
    ["text/html, Application/JSON;q=0.9", true],
    ["application/*", true],
    ["*/*", true],
    ["text/*, application/xml", false],
  ])("that accepts %j takes JSON: %s", (accept, wanted) => {
    expect(requestWith({ accept }).accepts("application/json")).toBe(wanted);
  });

  test("may have a body of just the limit, which is read once for all its copies", async () => {
    const request = requestWith({ "content-length": "4" }, "\ufeff1");
    expect([await request.json(), await request.with({}).text()]).toEqual([1, "1"]);
    await expect(requestWith({ "content-length": "5" }).bytes()).rejects.toMatchObject({ status: 413 });
  });
});

describe("an answer that is sent", () => {
  async function sent(answer: Parameters<typeof sendResponse>[1], encoding?: string, method?: string) {
    const headers = new Map<string, unknown>();
    const set = (name: string, value: unknown) => headers.set(name, value);
    const response = {
      setHeader: set,
      appendHeader: set,
      hasHeader: (name: string) => headers.has(name),
      end: vi.fn(),
    };
    const outgoing = { response, held: { add: () => undefined }, rest: async () => undefined };
    await sendResponse(
      requestWith({ "accept-encoding": encoding }, "", method),
      answer,
      outgoing as unknown as Outgoing,
    );
    return { headers: Object.fromEntries(headers), body: response.end.mock.lastCall?.[0]?.toString() };
  }
  const text = (bytes: number) => ({ status: 200, body: { text: "a".repeat(bytes), type: "text/plain" } });

  test.each([
    [2_047, "gzip", undefined, undefined],
    [2_048, "br, GZip;q=0.5", "gzip", "Accept-Encoding"],
    [2_048, "gzip; q=0.0", undefined, "Accept-Encoding"],
    [2_048, "br", undefined, "Accept-Encoding"],
  ])("of %d bytes to who takes %s is packed by %s", async (bytes, taken, packed, vary) => {
    const { headers } = await sent(text(bytes), taken);
    expect([headers["Content-Encoding"], headers["Vary"]]).toEqual([packed, vary]);
  });

  test("keeps the type and the packing that it has, and says its length also to HEAD", async () => {
    const own = { "Content-Type": "x/y", "Content-Encoding": "br" };
    expect(await sent({ ...text(3_000), headers: own }, "gzip", "HEAD")).toEqual({
      headers: { ...own, "Content-Length": 3_000 },
    });
    const empty = await Promise.all([202, 204, 304].map((status) => sent({ status })));
    expect(empty.map(({ headers }) => headers)).toEqual([{ "Content-Length": 0 }, {}, {}]);
  });

  test("as a script has no line ends in its texts", async () => {
    expect(await sent({ status: 200, body: { json: ["\u2028\u2029"], callback: "f" } })).toMatchObject({
      headers: { "Content-Type": "text/javascript" },
      body: 'f(["\\u2028\\u2029"]);',
    });
  });
});

describe("an answer that a check reads", () => {
  const read = (text: string, isAll = false, keepsBody = true) =>
    readAnswer({ bytes: Buffer.from(text), isAll, keepsBody });
  const [ok, early] = ["HTTP/1.1 200 OK\r\n", "HTTP/1.1 102\n\n"];
  const chunked = `${ok}Transfer-Encoding: Chunked\r\n\r\n`;

  test.each<[string, boolean, string | undefined]>([
    ["HT", false, undefined],
    [`${ok}Content-Length: 2\r\n\r\né and more`, false, "é"],
    [`${ok}Content-Length: 2\r\n\r\na`, false, undefined],
    [`${ok}\r\nab`, false, undefined],
    [`${ok}\r\nab`, true, "ab"],
    [`${chunked}a;x=1\r\n0123456789\r\n1\r\nb\r\n0\r\n`, false, "0123456789b"],
    [`${chunked}1\r\na`, false, undefined],
    [`${early.repeat(10)}${ok}\r\n`, true, ""],
  ])("%j (all: %s) has the body %j", (text, isAll, body) => expect(read(text, isAll)?.body).toBe(body));

  test.each<[string, boolean, string]>([
    ["SSH-", false, "no HTTP"],
    [ok, true, "broke off"],
    ["HTTP/1.1 2000\n\n", false, "no HTTP"],
    [`${ok}Content-Length: 2\r\n\r\na`, true, "broke off"],
    [`${early.repeat(11)}${ok}\r\n`, true, "without end"],
  ])("%j (all: %s) is refused", (text, isAll, words) => expect(() => read(text, isAll)).toThrow(words));

  test("is done with 4,096 characters, or with its head where no body is wanted", () => {
    expect([4_095, 4_096, 5_000].map((size) => read(`${ok}\r\n${"a".repeat(size)}`)?.body?.length)).toEqual([
      undefined,
      4_096,
      4_096,
    ]);
    expect(read("HTTP/1.0 101\nlocation: /x \n\n", false, false)).toEqual({ status: 101, location: "/x" });
  });
});

test("a record may be as long as the limit, and its length has at most twenty digits", () => {
  const push = (text: string) => new RecordDecoder(2).push(Buffer.from(text)).map(String);
  expect([push("2\nab0\n1\n"), push("0".repeat(20)), push(`${"0".repeat(20)}\n`)]).toEqual([
    ["ab", ""],
    [],
    [""],
  ]);
  for (const text of ["3\n", "0".repeat(21), "\n", "-1\n"]) expect(() => push(text)).toThrow("A record");
});

test.each<[string, string, object | undefined]>([
  ["/a/*id/t/:task", "a x y t 1", { id: "x/y", task: "1" }],
  ["/a/*id/t/:task", "a t 1", undefined],
  ["/a/*id/t", "b x t", undefined],
  ["/a/*id/t", "a x u", undefined],
  ["/*", "x", { rest: "x" }],
  ["/:one", "x y", undefined],
])("the pattern %s and the path %s", (pattern, path, params) => {
  expect(compilePattern(pattern).match(path.split(" "))).toEqual(params);
});

test("of streams that are behind the slowest are cut off, until half of the limit is left", () => {
  const backlog = new StreamBacklog(100);
  const streams = [10, 30, 40, 21, 99].map((writableLength) =>
    Object.assign(new EventEmitter(), { writableLength, destroy: vi.fn() }),
  );
  for (const stream of streams) backlog.open(stream as unknown as ServerResponse);
  streams[4]?.emit("close");
  const cut = () =>
    streams.filter(({ destroy }) => destroy.mock.calls.length > 0).map((each) => each.writableLength);
  backlog.wrote(100);
  expect(cut()).toEqual([]);
  backlog.wrote(1);
  expect(cut()).toEqual([30, 40]);
});

test.each([
  ["http://a", "http://a"],
  ["http://elsewhere", "http://c"],
  [undefined, "http://c"],
])("a page of %s hears that %s may read", (origin, allowed) => {
  const headers = corsHeaders(requestWith({ origin }), ["http://a", "http://b", "http://c"]);
  expect(headers["Access-Control-Allow-Origin"]).toBe(allowed);
});

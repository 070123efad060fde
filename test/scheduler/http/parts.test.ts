/** The pieces of the server and of the checks' client that need no socket, at their edges. */
import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable, Writable } from "node:stream";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { corsHeaders } from "../../../src/scheduler/http/cors-headers.ts";
import { JsonList, JsonText } from "../../../src/scheduler/http/json-text.ts";
import { asScript } from "../../../src/scheduler/http/jsonp.ts";
import { isKnownHost, refuseForeignPage } from "../../../src/scheduler/http/page-policy.ts";
import { prometheusText } from "../../../src/scheduler/http/prometheus-text.ts";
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

test("a pattern with two wildcards is a defect", () => {
  expect(() => compilePattern("/*a/x/*b")).toThrow("more than one wildcard");
});

test("a number that nobody has explained goes to Prometheus without help", () => {
  expect(prometheusText("mesos", { "a/b": 1 }, [[/^c/, "gauge", "other"]])).toBe("mesos_a_b 1\n");
});

test("only JSON is wrapped in a script", () => {
  for (const answer of [{ status: 202 }, { status: 400, body: { text: "no", type: "text/plain" } }])
    expect(asScript(answer, "f")).toEqual(answer);
});

test("a chunk with line ends in it is taken by its length", () => {
  const bytes = Buffer.from(
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\na\n0\r\n1\r\nb\r\n0\r\n",
  );
  expect(readAnswer({ bytes, isAll: false, keepsBody: true })?.body).toBe("a\n0b");
});

test.each([
  [undefined, 262_148, "ab"],
  [undefined, 262_149, "The body comes in too small pieces"],
  ["2", 262_149, "ab"],
])("a body of two bytes (declared: %s) that took %i on the wire: %s", async (length, wire, outcome) => {
  const request = requestWith({ "content-length": length }, "ab");
  Object.assign(request.socket, { bytesRead: 1_000 });
  const body = request.text().catch((error: Error) => error.message);
  Object.assign(request.socket, { bytesRead: 1_000 + wire });
  expect(await body).toBe(outcome);
});

test.each([
  ["[::1]:8080", true],
  ["a.cluster.example:80", true],
  ["m1.example", true],
  ["evil-m1.example", false],
  ["cluster.example.evil.example", false],
])("%s is a name of m1.example and all below cluster.example: %s", (host, isKnown) => {
  expect(isKnownHost(host, ["m1.example", ".cluster.example"], false)).toBe(isKnown);
});

describe("a page", () => {
  const visit = {
    "sec-fetch-site": "cross-site",
    "sec-fetch-mode": "navigate",
    "sec-fetch-dest": "document",
  };
  test.each<[string, object, boolean]>([
    ["GET", visit, true],
    ["POST", visit, false],
    ["GET", { ...visit, "sec-fetch-mode": "no-cors" }, false],
    ["GET", { ...visit, "sec-fetch-dest": "iframe" }, false],
    ["POST", { "sec-fetch-site": "same-origin" }, true],
    ["GET", { referer: "http://evil/" }, true],
    ["POST", { referer: "http://evil/" }, false],
    ["GET", { origin: "http://reader" }, true],
    ["POST", { origin: "http://reader" }, false],
    ["POST", { origin: "http://own" }, true],
    ["POST", { origin: "https://own", "sec-fetch-site": "cross-site" }, false],
  ])("that sends a %s with %j is served: %s", (method, headers, isServed) => {
    const judge = () =>
      refuseForeignPage(requestWith({ host: "own", ...headers }, "", method), { readers: ["http://reader"] });
    if (isServed) expect(judge).not.toThrow();
    else expect(judge).toThrow("may not use this server");
  });
});

test.each([
  ["Content-Length: 2\r\n\r\nab", "ab"],
  ["Transfer-Encoding: chunked\r\n\r\n1000\r\n".concat("a".repeat(4_096)), "a".repeat(4_096)],
])("a body is there with its last byte, or with the last that is kept (%#)", (rest, body) => {
  const bytes = Buffer.from(`HTTP/1.1 200 OK\r\n${rest}`);
  expect(readAnswer({ bytes, isAll: false, keepsBody: true })?.body).toBe(body);
});

test.each([
  [false, "sent", 3],
  [true, "nobody waits for the answer any more", 1],
])(
  "a long answer rests between its items; its reader has left meanwhile: %s",
  async (leaves, outcome, rests) => {
    let now = 0;
    const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
    onTestFinished(() => clock.mockRestore());
    const response = { destroyed: false, hasHeader: () => true, setHeader: vi.fn(), end: vi.fn() };
    const rest = vi.fn(async () => Object.assign(response, { destroyed: leaves }));
    const json = new JsonList([1, 2, 3], () => {
      now += 50;
    });
    const outgoing = { response, held: { add: vi.fn() }, rest } as unknown as Outgoing;
    const sent = sendResponse(requestWith({}), { status: 200, body: { json } }, outgoing);
    expect([
      await sent.then(
        () => "sent",
        (error: Error) => error.message,
      ),
      rest.mock.calls.length,
    ]).toEqual([outcome, rests]);
  },
);

test("an answer of more than 4 MiB is written in parts of that size, and all of it is held", async () => {
  const writes: number[] = [];
  const write = ({ length }: Buffer, _encoding: string, done: () => void): void => {
    writes.push(length);
    done();
  };
  const response = Object.assign(new Writable({ write }), { hasHeader: () => true, setHeader: vi.fn() });
  const mebibyte = new JsonText("x".repeat(2 ** 20 - '[""'.length));
  let held = 0;
  const add = (_response: unknown, bytes: number): void => {
    held += bytes;
  };
  const outgoing = { response, held: { add }, rest: async () => undefined } as unknown as Outgoing;
  await sendResponse(
    requestWith({}),
    { status: 200, body: { json: new JsonList(Array(9).fill(mebibyte)) } },
    outgoing,
  );
  expect([writes, held]).toEqual([[4 * 2 ** 20, 4 * 2 ** 20, 2 ** 20 + 1], 9 * 2 ** 20 + 1]);
});

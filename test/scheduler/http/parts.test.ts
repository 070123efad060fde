/** The pieces of the server and of the checks' client that need no socket, at their edges. */
import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable, Writable } from "node:stream";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { hostAddresses } from "../../../src/scheduler/host-addresses.ts";
import type { TlsPeers } from "../../../src/scheduler/host-tls.ts";
import { corsHeaders } from "../../../src/scheduler/http/cors-headers.ts";
import { findRoute, longestKnown } from "../../../src/scheduler/http/find-route.ts";
import { HttpError } from "../../../src/scheduler/http/http-error.ts";
import { JsonList, JsonText } from "../../../src/scheduler/http/json-text.ts";
import { asScript, callbackOf } from "../../../src/scheduler/http/jsonp.ts";
import { originOf as originOfPort } from "../../../src/scheduler/http/origin.ts";
import {
  hostOf,
  isKnownHost,
  originOf,
  refuseForeignPage,
  refuseUnknownHost,
} from "../../../src/scheduler/http/page-policy.ts";
import { prometheusText } from "../../../src/scheduler/http/prometheus-text.ts";
import { timesThrough } from "../../../src/scheduler/http/proxy-request.ts";
import { Query } from "../../../src/scheduler/http/query.ts";
import { reachableAs, reachableHosts } from "../../../src/scheduler/http/reachable-hosts.ts";
import { readAnswer } from "../../../src/scheduler/http/read-answer.ts";
import { RecordDecoder } from "../../../src/scheduler/http/record-io.ts";
import { HttpRequest } from "../../../src/scheduler/http/request.ts";
import {
  emptyResponse,
  jsonResponse,
  redirectResponse,
  streamResponse,
  textResponse,
} from "../../../src/scheduler/http/response.ts";
import { compilePattern, splitPath } from "../../../src/scheduler/http/route-pattern.ts";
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
    ["text/html, application/*;q=0.5", true],
    ["text/html, */*;q=0.1", true],
    ["text/*, application/xml", false],
  ])("that accepts %j takes JSON: %s", (accept, wanted) => {
    expect(requestWith({ accept }).accepts("application/json")).toBe(wanted);
  });

  test("has its caller's port, its letters in UTF-8, and no query where it has no question mark", async () => {
    const socket = { remoteAddress: "fd00::ffff:1", remotePort: 7, localPort: 8, bytesRead: 0 };
    const incoming = Object.assign(Readable.from([Buffer.from("é€")]), {
      url: "/a%20b",
      headers: {},
      socket,
    });
    const onBytes = vi.fn();
    const first = new HttpRequest(incoming as unknown as IncomingMessage, 5, onBytes);
    const request = first.with({ id: "x" });
    request.noted.dryRun = true;
    expect(request).toMatchObject({
      path: "/a%20b",
      search: "",
      remoteAddress: "fd00::ffff:1",
      remotePort: 7,
    });
    expect([await request.text(), onBytes.mock.calls, first.noted]).toEqual(["é€", [[5]], { dryRun: true }]);
  });

  test("has come through a daemon as often as its way names just that one", () => {
    const request = requestWith({ via: "1.1 m:80, 1.1 m:8080,1.1 m:80, 1.1 am:80" });
    expect(["m:80", "m:8080", "m:8"].map((self) => timesThrough(request, "Via", self))).toEqual([2, 1, 0]);
  });

  test("may have a body of just the limit, which is read once for all its copies", async () => {
    const request = requestWith({ "content-length": "4" }, "\ufeff1");
    expect([await request.json(), await request.with({}).text()]).toEqual([1, "1"]);
    await expect(requestWith({ "content-length": "5" }).bytes()).rejects.toMatchObject({ status: 413 });
  });
});

test("each kind of answer has the status and the headers that it is given", () => {
  const [headers, stream] = [{ Own: "a" }, vi.fn()];
  expect([
    jsonResponse(201, [1], headers),
    textResponse(400, " a\n", headers),
    emptyResponse(202, headers),
    streamResponse(206, headers, stream),
    redirectResponse(303, "/a b?c"),
  ]).toEqual([
    { status: 201, headers, body: { json: [1] } },
    { status: 400, headers, body: { text: " a\n", type: "text/plain; charset=utf-8" } },
    { status: 202, headers },
    { status: 206, headers, body: { stream } },
    { status: 303, headers: { Location: "/a b?c" } },
  ]);
});

test("an error that is an answer keeps all that it is told", () => {
  const fields = { status: 409, message: "m", details: ["d"], headers: { Own: "a" }, cause: "c" };
  const { name, status, message, details, headers, cause } = new HttpError(fields);
  expect([name, { status, message, details, headers, cause }]).toEqual(["HttpError", fields]);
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
    [2_048, "gzip;q=0", undefined, "Accept-Encoding"],
    [2_048, "gzip;q=0.", undefined, "Accept-Encoding"],
    [2_048, "gzip;q=0.001;seq=0", "gzip", "Accept-Encoding"],
    [2_048, "x-gzip, gzip2", undefined, "Accept-Encoding"],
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

  test.each([
    [{ text: "é€", type: "a/b" }, "a/b", 5, "é€"],
    [{ bytes: Buffer.from("é"), type: "c/d" }, "c/d", 2, "é"],
    [{ json: ["é\u2028"] }, "application/json", 9, '["é\u2028"]'],
  ])("is UTF-8, and its length counts bytes (%#)", async (body, type, length, said) => {
    expect(await sent({ status: 200, body })).toEqual({
      headers: { "Content-Type": type, "Content-Length": length },
      body: said,
    });
  });

  test("as a script has no line ends in its texts", async () => {
    expect(
      await sent({ status: 200, body: { json: ["\u2028\u2029\u2028\u2029"], callback: "f" } }),
    ).toMatchObject({
      headers: { "Content-Type": "text/javascript" },
      body: 'f(["\\u2028\\u2029\\u2028\\u2029"]);',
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

  test("has the headers of its last head, each by its whole name", () => {
    const first = "HTTP/1.1 100\nLocation: /early\n\nHTTP/1.1 199\n\n";
    const last = "HTTP/1.1 302\nContent-Location: /other\nLocation-Of: /more\nLOCATION:/a b\n\n";
    expect(read(first + last, false, false)).toEqual({ status: 302, location: "/a b" });
    expect(read(`${ok}\r\nLocation: /body`, false, false)).toEqual({ status: 200 });
    expect(read(`${ok}Transfer-Encoding: identity, chunked\r\n\r\n2\r\né\r\n0\r\n`)?.body).toBe("é");
  });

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
  ["http://a.evil", "http://c"],
  ["http://b", "http://b"],
  ["http://elsewhere", "http://c"],
  [undefined, "http://c"],
])("a page of %s hears that %s may read", (origin, allowed) => {
  const headers = corsHeaders(requestWith({ origin }), ["http://a", "http://b", "http://c"]);
  expect(headers["Access-Control-Allow-Origin"]).toBe(allowed);
});

test("a path is cut at its slashes before it is decoded, once", () => {
  expect(splitPath("//a%2Fb/%C3%A9+%2541%3F/")).toEqual(["a/b", "é+%41?"]);
});

test("a longer path is served by the longest beginning that is known, and by the first route that fits", () => {
  const routes = ["/a", "/a/b", "/:any/b"].map((path) => ({
    route: { method: "GET", path },
    pattern: compilePattern(path),
  }));
  const known = ["a/b/c/d", "a/b", "a/c/b", "x/y"].map((path) =>
    longestKnown(routes, path.split("/")).join("/"),
  );
  expect(known).toEqual(["a/b", "a/b", "a", "x/y"]);
  expect(findRoute(routes, "HEAD", ["a", "b"]).route.path).toBe("/a/b");
});

test("streams that were cut off make room, and one that was closed before it began takes none", () => {
  const backlog = new StreamBacklog(100);
  const streams = [200, 51, 50].map((writableLength, at) =>
    Object.assign(new EventEmitter(), { writableLength, closed: at === 0, destroy: vi.fn() }),
  );
  for (const stream of streams) backlog.open(stream as unknown as ServerResponse);
  const cutAfter = (bytes: number) => {
    backlog.wrote(bytes);
    return streams.map(({ destroy }) => destroy.mock.calls.length).join("");
  };
  expect([60, 41, 50, 1].map(cutAfter)).toEqual(["000", "010", "010", "020"]);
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

test("an answer that becomes a script keeps its status and headers, and may be loaded from elsewhere", () => {
  const headers = { Own: "a", "Cross-Origin-Resource-Policy": "same-origin" };
  expect(asScript({ status: 404, headers, body: { json: 1 } }, "f")).toEqual({
    status: 404,
    headers: { Own: "a", "Cross-Origin-Resource-Policy": "cross-origin" },
    body: { json: 1, callback: "f" },
  });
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
    ["HEAD", { origin: "http://reader" }, true],
    ["DELETE", { origin: "http://reader" }, false],
    ["GET", { origin: "http://reader.evil" }, false],
    ["POST", { origin: "http://own.evil" }, false],
    ["POST", { origin: "http://ow" }, false],
    ["POST", { origin: "http://evil", referer: "http://own/" }, false],
    ["POST", { referer: "http://own/page" }, true],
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

test("names that public DNS lacks are known on the network only, localhost everywhere, and others nowhere", () => {
  const near = "internal local home.arpa intranet private corp home lan localdomain mesos consul"
    .split(" ")
    .map((end) => `a.${end}`);
  const own = ["localhost", "LocalHost.:", "my.app.localhost.", "10.0.0.1:80"];
  const far = [
    "a.evillocalhost",
    "localhost.com",
    ".localhost",
    "a.lan.com",
    "a.plan",
    "a.arpa",
    "a.b[",
    "a.cluster.example.com",
  ];
  const known = (isOnNetwork: boolean) =>
    [...own, "m1", ...near, ...far].filter((host) => isKnownHost(host, [".cluster.example"], isOnNetwork));
  expect([known(false), known(true)]).toEqual([own, [...own, "m1", ...near]]);
  expect([isKnownHost("any.example", ["*"], false), isKnownHost("*", ["a"], false)]).toEqual([true, false]);
});

test("a page's host is in small letters and without a usual port; what is no address has the origin null", () => {
  expect(["HTTPS://Ui:443", "http://ui:80", "ui:", "ui:8080", "ui:4430", "xhttp://ui"].map(hostOf)).toEqual([
    "ui",
    "ui",
    "ui",
    "ui:8080",
    "ui:4430",
    "xhttp://ui",
  ]);
  expect(["http://ui:81/a?b", "no address", undefined].map(originOf)).toEqual([
    "http://ui:81",
    "null",
    undefined,
  ]);
  expect([
    originOfPort({ host: "fd00::5", port: 1 }, undefined),
    originOfPort({ host: "m1", port: 2 }, {} as TlsPeers),
  ]).toEqual(["http://[fd00::5]:1", "https://m1:2"]);
});

test.each([
  [{ host: "M1.example:80" }, '"m1.example" is no known name of this server', "--allowed_hosts=m1.example"],
  [{ origin: "http://evil" }, "A web page of http://evil may not use this server", "X-Forwarded-Host"],
  [
    { "sec-fetch-site": "cross-site" },
    "A web page of another site may not use this server",
    "X-Forwarded-Host",
  ],
])("who comes with %j hears why not, and what helps", (headers, message, help) => {
  expect(() => {
    refuseUnknownHost(requestWith(headers), {}, false);
    refuseForeignPage(requestWith(headers), {});
  }).toThrow(expect.objectContaining({ status: 403, message, details: expect.stringContaining(help) }));
});

test.each([
  ["2001:db8:1:2:3:4:5:6", "http://[2001:db8:1:2:3:4:5:6]:80"],
  ["::ffff:10.0.0.1", "http://[::ffff:10.0.0.1]:80"],
  ["10.0.0.1", "http://10.0.0.1:80"],
])("port 80 of %s is dialled as %s", (host, origin) => {
  expect(originOfPort({ host, port: 80 }, undefined)).toBe(origin);
});

test("who leaves the name of the host empty, as libprocess does, is answered", () => {
  expect(() => refuseUnknownHost(requestWith({ host: "" }), {}, false)).not.toThrow();
});

test("a script's function has a name of up to 128 characters, and only a GET is answered by one", () => {
  const callback = (name: string, method = "GET") => {
    const request = requestWith({ "sec-fetch-site": "none" }, "", method);
    return callbackOf(Object.assign(request, { query: new Query(`jsonp=${name}`) }), {
      mayLoadScripts: () => false,
    });
  };
  for (const name of ["f", "$.a_$1", "f".repeat(128)])
    expect([callback(name), callback(name, "POST")]).toEqual([name, undefined]);
  for (const name of ["", ".f", "alert(1);f", "f(", "f".repeat(129)])
    expect(() => callback(name)).toThrow("function's name");
});

test("no page is given leave for the header by which a proxy vouches for it, however it is written", () => {
  const request = requestWith({ "access-control-request-headers": "a, X-Forwarded-Host , *,b" });
  expect(corsHeaders(request, ["*"])).toMatchObject({
    "Access-Control-Allow-Headers": "a,b",
    Vary: "Origin",
  });
});

test("a name for Prometheus has no odd sign left, and the first meaning that fits", () => {
  expect(
    prometheusText("m", { "A/b-9/c_d_e": 1.5 }, [
      [/9\/(.+)/, "counter", "Of $1"],
      [/A/, "gauge", "other"],
    ]),
  ).toBe("# HELP m_A_b_9_c_d_e Of c d e\n# TYPE m_A_b_9_c_d_e counter\nm_A_b_9_c_d_e 1.5\n");
});

test("a path tells which methods it takes in order, each once; marks within a pattern's words are letters", () => {
  const routes = ["PUT", "GET", "PUT"].map((method) => ({
    route: { method },
    pattern: compilePattern("/a:b/c*/d*"),
  }));
  expect(() => findRoute(routes, "POST", ["a:b", "c*", "d*"])).toThrow(
    expect.objectContaining({ message: "Method POST is not allowed here", headers: { Allow: "GET, PUT" } }),
  );
  for (const path of [
    ["x", "c*", "d*"],
    ["a:b", "x", "d*"],
  ])
    expect(() => findRoute(routes, "GET", path)).toThrow("URI not found");
  expect(compilePattern("/:a/*b/:c").match(["1", "2", "3", "4"])).toEqual({ a: "1", b: "2/3", c: "4" });
});

test("the length of a chunk is hexadecimal, that of a record decimal, and an answer begins with HTTP", () => {
  const read = (text: string) => readAnswer({ bytes: Buffer.from(text), isAll: false, keepsBody: true });
  const body = "x".repeat(26);
  expect(read(`HTTP/1.1 200\nContent-Type: a/b\nTransfer-Encoding: chunked\n\n1A\n${body}\n0\n`)).toEqual({
    status: 200,
    body,
    contentType: "a/b",
  });
  expect(() => read("xHTTP/1.1 200\n\n")).toThrow("no HTTP");
  expect(() => new RecordDecoder().push(Buffer.from("1e1\n"))).toThrow('length is "1e1"');
});

test("a connection whose body is not read to its end is not used again", async () => {
  const crumbled = requestWith({}, "ab");
  const refusals = [requestWith({}, "large").text(), crumbled.text()].map((body) =>
    body.catch((error: unknown) => error),
  );
  Object.assign(crumbled.socket, { bytesRead: 300_000 });
  expect(await Promise.all(refusals)).toMatchObject(
    [413, 400].map((status) => ({ status, headers: { Connection: "close" } })),
  );
});

test.each([
  ["s1", false, "10.0.0.5", "10.0.0.5"],
  ["s1", false, "10.127.0.5", "10.127.0.5"],
  ["s1", false, "::12", "::12"],
  ["s1", false, "127.0.1.1", "s1"],
  ["s1", false, "fd00::1", "fd00::1"],
  ["s1.example", false, "10.0.0.5", "s1.example"],
  ["s1", false, "::1", "s1"],
  ["s1", true, "127.0.1.1", "127.0.1.1"],
  ["s1", true, undefined, "s1"],
])(
  "%s (the browser is near: %s), which leads to %s, is reached as %s",
  async (host, isNear, address, reached) => {
    expect(await reachableAs(host, isNear, { find: async () => address })).toBe(reached);
  },
);

test.each([
  ["[fd00::12]:5050", "fd00::12"],
  ["[fd00:1:2:3:4:5:6:7]:80", "fd00:1:2:3:4:5:6:7"],
  ["[fd00::12]", "fd00::12"],
  ["10.0.0.1", "::ffff:10.0.0.1"],
])(
  "who opened a page as %s at %s is told the addresses of a hundred hosts at most",
  async (host, localAddress) => {
    const find = vi.spyOn(hostAddresses, "find").mockResolvedValue("10.0.0.5");
    onTestFinished(() => find.mockRestore());
    const names = ["x".repeat(253), ...Array.from({ length: 100 }, (_, at) => `s-${at}.example`)];
    const query = new Query(["", "x".repeat(254), "a/b", ...names].map((name) => `host=${name}`).join("&"));
    const request = Object.assign(requestWith({ host }), { query });
    Object.assign(request.socket, { localAddress });
    const json = Object.fromEntries(names.slice(0, 100).map((name) => [name, "10.0.0.5"]));
    expect(await reachableHosts("/").handle(request)).toEqual({ status: 200, headers: {}, body: { json } });
  },
);

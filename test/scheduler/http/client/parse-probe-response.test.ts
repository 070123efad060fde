import { describe, expect, test } from "vitest";
import { parseProbeResponse } from "../../../../src/scheduler/http/client/parse-probe-response.ts";
import { RecordDecoder } from "../../../../src/scheduler/http/streams/record-io.ts";

describe("parsing a health check response", () => {
  const read = (text: string, isAll = false, keepsBody = true) =>
    parseProbeResponse({ bytes: Buffer.from(text), isAll, keepsBody });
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
  ])("the response %j (connection closed: %s) is parsed with the body %j", (text, isAll, body) =>
    expect(read(text, isAll)?.body).toBe(body),
  );

  test.each<[string, boolean, string]>([
    ["SSH-", false, "not HTTP"],
    [ok, true, "incomplete"],
    ["HTTP/1.1 2000\n\n", false, "not HTTP"],
    [`${ok}Content-Length: 2\r\n\r\na`, true, "incomplete"],
    [`${early.repeat(11)}${ok}\r\n`, true, "1xx"],
  ])("the invalid or truncated response %j (connection closed: %s) is rejected", (text, isAll, words) =>
    expect(() => read(text, isAll)).toThrow(words),
  );

  test("headers come from the final response, not from a 1xx one, and are matched by their full name", () => {
    const first = "HTTP/1.1 100\nLocation: /early\n\nHTTP/1.1 199\n\n";
    const last = "HTTP/1.1 302\nContent-Location: /other\nLocation-Of: /more\nLOCATION:/a b\n\n";
    expect(read(first + last, false, false)).toEqual({ status: 302, location: "/a b" });
    expect(read(`${ok}\r\nLocation: /body`, false, false)).toEqual({ status: 200 });
    expect(read(`${ok}Transfer-Encoding: identity, chunked\r\n\r\n2\r\né\r\n0\r\n`)?.body).toBe("é");
  });

  test("parsing ends after 4,096 characters of body, or after the head if no body is wanted", () => {
    expect([4_095, 4_096, 5_000].map((size) => read(`${ok}\r\n${"a".repeat(size)}`)?.body?.length)).toEqual([
      undefined,
      4_096,
      4_096,
    ]);
    expect(read("HTTP/1.0 101\nlocation: /x \n\n", false, false)).toEqual({ status: 101, location: "/x" });
  });
});

test("a chunk that contains line breaks is read by its length", () => {
  const bytes = Buffer.from(
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\na\n0\r\n1\r\nb\r\n0\r\n",
  );
  expect(parseProbeResponse({ bytes, isAll: false, keepsBody: true })?.body).toBe("a\n0b");
});

test.each([
  ["Content-Length: 2\r\n\r\nab", "ab"],
  ["Transfer-Encoding: chunked\r\n\r\n1000\r\n".concat("a".repeat(4_096)), "a".repeat(4_096)],
])(
  "a body is returned as soon as its last byte arrives or the size limit is reached (case %#)",
  (rest, body) => {
    const bytes = Buffer.from(`HTTP/1.1 200 OK\r\n${rest}`);
    expect(parseProbeResponse({ bytes, isAll: false, keepsBody: true })?.body).toBe(body);
  },
);

test("HTTP chunk lengths are hexadecimal, RecordIO lengths are decimal, and a response must start with HTTP", () => {
  const read = (text: string) =>
    parseProbeResponse({ bytes: Buffer.from(text), isAll: false, keepsBody: true });
  const body = "x".repeat(26);
  expect(read(`HTTP/1.1 200\nContent-Type: a/b\nTransfer-Encoding: chunked\n\n1A\n${body}\n0\n`)).toEqual({
    status: 200,
    body,
    contentType: "a/b",
  });
  expect(() => read("xHTTP/1.1 200\n\n")).toThrow("not HTTP");
  expect(() => new RecordDecoder().push(Buffer.from("1e1\n"))).toThrow('length is "1e1"');
});

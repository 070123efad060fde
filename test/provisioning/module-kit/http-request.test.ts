import { describe, expect, test } from "vitest";
import type { HttpResponse } from "../../../src/provisioning/host-scripts/query.ts";
import { defineArgs } from "../../../src/provisioning/module-kit/arguments/arguments.ts";
import {
  bodyDigest,
  bodySource,
  bodyText,
  buildHttpRequest,
  downloadQuery,
  headerResult,
  httpArgs,
  responseFileName,
  responseStatusMessage,
  tlsFileError,
  tlsFileQueries,
  tlsOf,
  urlProblem,
  urlWithoutCredentials,
} from "../../../src/provisioning/module-kit/http-request.ts";
import { bytesOf } from "../../../src/provisioning/module-kit/query-output.ts";
import { contextForCase } from "../modules/fake-query-results.ts";

describe("an HTTP request", () => {
  const options = { method: "post", timeoutMs: 1, followRedirects: "none" } as const;
  const headersOf = (more: object) =>
    buildHttpRequest(
      {
        url: "http://h/",
        headers: {},
        http_agent: "ours",
        validate_certs: true,
        force_basic_auth: true,
        ...more,
      },
      options,
    ).headers;

  test.each<[object, object]>([
    [{ url: "http://a%40:b@h/" }, { Authorization: `Basic ${btoa("a@:b")}` }],
    [{ url: "http://a:b@h/", url_username: "u" }, { Authorization: `Basic ${btoa("u:b")}` }],
    [{ url_username: "u" }, { Authorization: `Basic ${btoa("u:")}` }],
    [{ url: "http://a:b%40@h/" }, { Authorization: `Basic ${btoa("a:b@")}` }],
    [{ url_username: "u", headers: { AUTHORIZATION: "x" } }, { Authorization: `Basic ${btoa("u:")}` }],
    [{ url_password: "p" }, {}],
    [{ headers: { authorization: 1 } }, { authorization: "1" }],
  ])("the arguments %j give the request headers %j", (more, wanted) => {
    expect(headersOf(more)).toEqual({ "User-Agent": "ours", ...wanted });
  });

  test("a download checks certificates by default, and has a higher size limit when spooled to a file", () => {
    const [small, file] = [
      downloadQuery("http://h/"),
      downloadQuery("http://h/", { digests: ["md5"], validate_certs: false }),
    ];
    expect(small.request).toMatchObject({
      method: "GET",
      validateCerts: true,
      useProxy: true,
      decompress: true,
      timeoutMs: 30_000,
      followRedirects: "all",
      spool: undefined,
      maxBodyBytes: 2 ** 28,
    });
    expect(file.request).toMatchObject({
      validateCerts: false,
      maxBodyBytes: 2 ** 36,
      spool: { digests: ["md5"] },
    });
  });

  test("includes all of the task's options", () => {
    const tls = { cert: bytesOf("c"), key: bytesOf("k"), ca: bytesOf("a") };
    const [url, body] = ["http://h/", bytesOf("b")];
    const args = defineArgs(httpArgs).parse({
      url,
      user: "u",
      password: "p",
      use_proxy: false,
      unix_socket: "/s",
      unredirected_headers: "A,B",
    });
    expect(
      buildHttpRequest(args, { ...options, body, tls, more: { Accept: "x" }, digests: ["md5"] }),
    ).toEqual({
      url,
      useNetrc: true,
      body,
      tls,
      method: "POST",
      timeoutMs: 1,
      followRedirects: "none",
      headers: { "User-Agent": "provision", Accept: "x" },
      login: "u:p",
      validateCerts: true,
      useProxy: false,
      decompress: true,
      unixSocket: "/s",
      unredirected: ["A", "B"],
      maxBodyBytes: 2 ** 36,
      spool: { aboveBytes: 2 ** 22, digests: ["md5"] },
    });
  });

  test.each([
    ["cert", "/c"],
    ["key", "/k"],
    ["ca", "/a"],
    ["none", undefined],
  ])("the error for an unreadable TLS file names its path (file: %s, path: %s)", (name, file) => {
    const read = { stat: { exists: false }, content: bytesOf("x") } as const;
    const files = { cert: read, key: read, ca: read, [name]: { stat: read.stat } };
    expect(tlsFileError({ client_cert: "/c", client_key: "/k", ca_path: "/a" }, files)).toBe(
      file && `"${file}" is missing on the host or not readable by this user`,
    );
  });

  test("TLS files are read with symlink checks and with ~ expanded, and the error for an untrusted one gives the reason", () => {
    const args = { client_cert: "~/c", client_key: "/k", ca_path: "/a" };
    const source = (path: string) => ({ path, want: ["stat", "content", "source"] });
    expect(tlsFileQueries(args, contextForCase({ claim: "", args }))).toMatchObject({
      cert: source("/root/c"),
      key: source("/k"),
      ca: source("/a"),
    });
    const key = { stat: { exists: false }, distrust: "his link" } as const;
    expect(tlsFileError(args, { cert: undefined, key, ca: undefined })).toBe("his link");
  });

  test("a download uses the given headers and timeout, and a task can turn off decompression", () => {
    const { headers, timeoutMs } = downloadQuery("http://h/", { headers: { A: 1 }, timeoutMs: 5 }).request;
    expect([headers, timeoutMs]).toEqual([{ "User-Agent": "provision", A: "1" }, 5]);
    const args = defineArgs(httpArgs).parse({ url: "http://h/", username: "u", decompress: false });
    expect(buildHttpRequest(args, options)).toMatchObject({
      decompress: false,
      useProxy: true,
      unredirected: [],
    });
  });

  test("falls back to Ansible for file URLs, but not for sftp or ftps", () => {
    expect(["file:///a", "sftp://h", "ftps://h"].map((url) => urlProblem(url)?.isForAnsible)).toEqual([
      true,
      false,
      false,
    ]);
  });

  test("accepts only http and https URLs, which are displayed without credentials", () => {
    expect(["https://h", "h/x", "http://", "ftp://h"].map(urlProblem)).toMatchObject([
      undefined,
      { fix: 'write "https://h/x"' },
      { fix: undefined },
      { isForAnsible: true },
    ]);
    expect(["http://u@h/", "http://:p@h/", "HTTP://h"].map(urlWithoutCredentials)).toEqual([
      "http://h/",
      "http://h/",
      "HTTP://h",
    ]);
  });
});

describe("an HTTP response", () => {
  const answer = (headers: HttpResponse["headers"], more: Partial<HttpResponse> = {}): HttpResponse => ({
    status: 200,
    url: "http://h/d/",
    elapsedMs: 0,
    body: Uint8Array.of(0xe9),
    headers,
    ...more,
  });

  test("has its Set-Cookie header split into cookies despite commas in dates, and its Location made absolute", () => {
    const headers = { "Set-Cookie": "a=1; Expires=Wed, 21 Oct 2026 07:28:00 GMT, b=2=3", Location: "../x" };
    expect(headerResult(answer(headers))).toMatchObject({
      cookies: { a: "1", b: "2=3" },
      cookies_string: "a=1; b=2=3",
      location: "http://h/x",
    });
  });

  test("exposes its headers in snake_case, and parses cookies that are empty or have no space after the comma", () => {
    expect(
      headerResult(answer({ "X-Rate-Limit": "5", "Set-Cookie": "id=1,gone=; Path=/,  lang=de" })),
    ).toEqual({
      x_rate_limit: "5",
      set_cookie: "id=1,gone=; Path=/,  lang=de",
      cookies: { id: "1", gone: "", lang: "de" },
      cookies_string: "id=1; gone=; lang=de",
    });
  });

  test("takes its charset and file name from unquoted header parameters", () => {
    const said = answer({
      Server: "s",
      "content-type": "x; charset=latin1",
      "content-disposition": "inline; FileName=a.tgz; size=1",
    });
    expect([bodyText(said), responseFileName(said)]).toEqual(["é", "a.tgz"]);
    expect(bodyText(answer({}, { body: bytesOf("é") }))).toBe("é");
  });

  test("a response that was spooled to a file uses the digests computed during the download", () => {
    const large = answer({}, { file: { file: "/spool", sizeBytes: 9, digests: { sha256: "s", md5: "m" } } });
    expect([bodySource(large), bodyDigest(large, "md5")]).toEqual([
      { file: "/spool", sha256: "s", sizeBytes: 9 },
      "m",
    ]);
  });

  test("is described by the server's reason phrase or by the connection failure", () => {
    const all = [
      answer({}, { status: 404, reason: "Not Found" }),
      answer({}, { status: -1, failure: "refused" }),
    ];
    expect(all.map(responseStatusMessage)).toEqual(["HTTP Error 404: Not Found", "refused"]);
  });

  test("gets its status message, charset and file name from its headers and URL", () => {
    const all = [answer({ "Content-Length": "1" }, { status: 299 }), answer({}), answer({}, { status: 300 })];
    expect(all.map(responseStatusMessage)).toEqual(["OK (1 bytes)", "OK (unknown bytes)", "HTTP Error 300:"]);
    const decoded = ['x; Charset="ISO-8859-1"', "x; charset=none"].map((type) =>
      bodyText(answer({ "Content-Type": type })),
    );
    expect(decoded).toEqual(["é", "\udce9"]);
    const named = answer({ "Content-Disposition": 'attachment; filename="../a b"' });
    expect(
      [named, answer({}, { url: "http://h/f?q" }), answer({}, { url: "http://h" })].map(responseFileName),
    ).toEqual(["a b", "f", "index.html"]);
  });
});

test.each<[string[], object | undefined]>([
  [[], undefined],
  [["cert"], { cert: "cert", key: "cert" }],
  [["cert", "key"], { cert: "cert", key: "key" }],
  [["key"], { key: "key" }],
  [["ca"], { ca: "ca" }],
])(
  "the TLS files %j give the client options %j (the certificate file is also the default key file)",
  (names, wanted) => {
    const files = Object.fromEntries(names.map((name) => [name, { content: name }]));
    expect(tlsOf(files as unknown as Parameters<typeof tlsOf>[0])).toEqual(wanted);
  },
);

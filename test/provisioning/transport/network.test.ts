/** Redirects and network failures, with single requests mocked, and SSH error messages. */
import { getEventListeners } from "node:events";
import { connect } from "node:net";
import { PassThrough } from "node:stream";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { HttpRequest } from "../../../src/provisioning/host-scripts/query.ts";
import { requestOnce } from "../../../src/provisioning/transport/http-request.ts";
import { dialDirectly, networkOver, unlessAborted } from "../../../src/provisioning/transport/network.ts";
import { loginShellExitedError } from "../../../src/provisioning/transport/shell-errors.ts";
import type { SshSettings } from "../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import {
  ConnectionDroppedError,
  connectTimeoutError,
  dialFailed,
  dnsTimeoutError,
  jumpLoopError,
  loginClosedError,
  loginFailed,
} from "../../../src/provisioning/transport/ssh/ssh-errors.ts";

vi.mock("../../../src/provisioning/transport/http-request.ts", () => ({ requestOnce: vi.fn() }));

vi.mock("node:net", async (real) => ({ ...(await real<object>()), connect: vi.fn() }));

const failing = (error: unknown) =>
  networkOver(
    () => Promise.reject(error),
    () => Promise.reject(error),
  );

describe("a redirect", () => {
  async function followed(status: number, more: Partial<HttpRequest>, location = "/next", isEndless = false) {
    const answer = { status, headers: { location }, body: new Uint8Array() };
    const once = vi.mocked(requestOnce).mockReset();
    once.mockResolvedValue(isEndless ? answer : { ...answer, status: 200 }).mockResolvedValueOnce(answer);
    const request = {
      url: "https://a/",
      method: "GET",
      headers: {},
      timeoutMs: 60_000,
      followRedirects: "all",
      ...more,
    };
    const last = await failing("unused").http(request as HttpRequest, {});
    return { last, next: once.mock.calls[1]?.[1], count: once.mock.calls.length };
  }

  test.each<[number, string, HttpRequest["followRedirects"], string | undefined]>([
    [301, "POST", "all", "GET"],
    [302, "HEAD", "safe", "HEAD"],
    [303, "PUT", "all", "GET"],
    [301, "DELETE", "all", "DELETE"],
    [302, "DELETE", "all", "GET"],
    [302, "HEAD", "urllib2", "GET"],
    [302, "POST", "urllib2", "GET"],
    [307, "POST", "urllib2", undefined],
    [301, "PUT", "urllib2", undefined],
    [307, "POST", "all", "POST"],
    [308, "PUT", "all", "PUT"],
    [302, "GET", "safe", "GET"],
    [307, "POST", "safe", undefined],
    [302, "GET", "none", undefined],
    [304, "GET", "all", undefined],
  ])(
    "a status %d after a %s request, in redirect mode %s, is followed with the method %s",
    async (status, method, followRedirects, wanted) => {
      const body = new Uint8Array(1);
      const { next, last } = await followed(status, { method, followRedirects, body });
      expect([next?.method, next?.body]).toEqual([wanted, wanted === method ? body : undefined]);
      expect(last.url).toBe(wanted === undefined ? "https://a/" : "https://a/next");
    },
  );

  test("a redirect to another origin keeps the CA, but drops credentials and the client certificate", async () => {
    const headers = { Authorization: "a", Cookie: "c", Host: "h", Accept: "x", "X-Once": "o" };
    const asked = {
      headers,
      unredirected: ["x-ONCE"],
      tls: { ca: Buffer.from("ca"), cert: Buffer.from("mine") },
    } as Partial<HttpRequest>;
    const { next: far } = await followed(302, asked, "https://b/");
    expect([far?.headers, far?.tls]).toEqual([{ Accept: "x" }, { ca: Buffer.from("ca") }]);
    const { next: near } = await followed(302, asked);
    expect([Object.keys(near?.headers ?? {}), near?.tls]).toEqual([
      ["Authorization", "Cookie", "Host", "Accept"],
      asked.tls,
    ]);
  });

  test.each([
    [303, ["Accept"]],
    [307, ["Content-Type", "Accept"]],
  ])(
    "a redirected POST loses its body headers only if it loses its body (status %d, remaining headers: %j)",
    async (status, names) => {
      const { next } = await followed(status, {
        method: "POST",
        headers: { "Content-Type": "a", Accept: "b" },
      });
      expect(Object.keys(next?.headers ?? {})).toEqual(names);
    },
  );

  test.each(["http://a/", "https://a:8443/"])(
    "a redirect to the same host with another scheme or port (%s) drops credentials",
    async (location) => {
      const tls = { cert: Buffer.from("mine") };
      const { next } = await followed(302, { headers: { Cookie: "c" }, tls }, location);
      expect([next?.headers, next?.tls]).toEqual([{}, undefined]);
    },
  );

  test("a redirect from HTTP to HTTPS on the same host keeps credentials", async () => {
    const headers = { Authorization: "a" };
    expect((await followed(301, { url: "http://a/", headers }, "https://a/")).next?.headers).toEqual(headers);
  });

  test("a redirect that drops the body keeps headers that contain, but do not start with, content-", async () => {
    const { next } = await followed(303, {
      method: "PUT",
      headers: { "Content-MD5": "a", "X-Content-Id": "b" },
    });
    expect(next?.headers).toEqual({ "X-Content-Id": "b" });
  });

  test("a redirect loop fails after ten redirects", async () => {
    const { last, count } = await followed(302, {}, "/", true);
    expect(last).toMatchObject({ status: -1, failure: "more than 10 redirects" });
    expect(count).toBe(11);
  });
});

test.each<[string, string | undefined, (string | undefined)[]]>([
  ["/here", 'Basic realm="r"', [undefined, undefined, "Basic"]],
  ["/here", 'Basic realm="r", Digest realm="r", nonce="n"', [undefined, undefined, "Digest"]],
  ["/here", 'Digest realm="r", nonce="n", algorithm=other', [undefined, undefined]],
  ["/here", undefined, [undefined, undefined]],
  ["https://b/", 'Basic realm="r"', [undefined, undefined]],
])(
  "an authentication challenge is answered only for the original origin (redirect: %s, challenge: %s, scheme per request: %j)",
  async (location, asks, wanted) => {
    const body = new Uint8Array();
    const once = vi.mocked(requestOnce).mockReset();
    once.mockResolvedValue({
      status: 401,
      headers: asks === undefined ? {} : { "www-authenticate": asks },
      body,
    });
    once.mockResolvedValueOnce({ status: 302, headers: { location }, body });
    const request = {
      url: "https://a/",
      method: "GET",
      headers: {},
      timeoutMs: 60_000,
      followRedirects: "all",
    };
    await failing("unused").http({ ...request, login: "u:p" } as HttpRequest, {});
    expect(once.mock.calls.map(([, { headers }]) => headers["Authorization"]?.split(" ")[0])).toEqual(wanted);
  },
);

const coded = (code: string, message = "words") => Object.assign(new Error(message), { code });

test.each<[unknown, object]>([
  [new DOMException("x", "TimeoutError"), { failure: "no response within 2 s", failedBy: "timeout" }],
  [coded("SELF_SIGNED_CERT_IN_CHAIN"), { failure: "words", failedBy: "trust" }],
  [
    coded("DEPTH_ZERO_SELF_SIGNED_CERT", "words; if the root CA is installed locally, try …"),
    { failure: "words", failedBy: "trust" },
  ],
  [coded("ECONNREFUSED"), { failure: "words", failedBy: "refusal" }],
  [coded("ECONNREFUSED", ""), { failure: "ECONNREFUSED", failedBy: "refusal" }],
])("a port check that fails with %s is reported as %j", async (error, wanted) => {
  expect(await failing(error).tcp({ host: "h", port: 1, timeoutMs: 2_000 })).toEqual({
    open: false,
    ...wanted,
  });
});

test("a POST whose connection is refused is marked as unsent, unless a server has already redirected it", async () => {
  const request = {
    url: "http://a/",
    method: "POST",
    headers: {},
    timeoutMs: 60_000,
    followRedirects: "all",
  };
  const post = () => failing("unused").http(request as HttpRequest, {});
  const once = vi.mocked(requestOnce).mockReset().mockRejectedValue(coded("ECONNREFUSED"));
  expect(await post()).toHaveProperty("isUnsent", true);
  once.mockResolvedValueOnce({ status: 303, headers: { location: "/" }, body: new Uint8Array() });
  expect(await post()).not.toHaveProperty("isUnsent");
});

test.each([
  ["is answered", { status: 200, headers: {} }, 7],
  ["fails", undefined, 7],
  ["hits a redirect loop", { status: 302, headers: { location: "/" } }, 7 * 11],
])("a request that %s reports its total duration", async (_how, answer, elapsedMs) => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  vi.advanceTimersByTime(100);
  vi.mocked(requestOnce)
    .mockReset()
    .mockImplementation(async () => {
      vi.advanceTimersByTime(7);
      if (answer === undefined) throw new Error("reset");
      return { ...answer, body: new Uint8Array() };
    });
  const request = { url: "http://a/", method: "GET", headers: {}, timeoutMs: 60_000 };
  expect(await failing("unused").http(request as HttpRequest, {})).toMatchObject({ elapsedMs });
});

test.each([
  [undefined, undefined],
  [{ pattern: "SSH", forMs: 60_000 }, Buffer.from("SSH-2.0")],
])(
  "a port check reads from the port only if given a pattern to wait for, and then disconnects (listen option: %j)",
  async (listen, said) => {
    const peer = new PassThrough();
    peer.write("SSH-2.0");
    const dial = async () => peer;
    expect(await networkOver(dial, dial).tcp({ host: "h", port: 1, timeoutMs: 60_000, listen })).toEqual({
      open: true,
      said,
    });
    expect(peer.destroyed).toBe(true);
    expect(() => peer.emit("error", new Error("reset"))).not.toThrow();
  },
);

test.each([
  [false, "too late"],
  [true, "connected"],
])(
  "aborting a connection attempt destroys the socket unless it has already connected (connected: %s)",
  async (isConnected, end) => {
    const [socket, giveUp] = [new PassThrough(), new AbortController()];
    vi.mocked(connect).mockReturnValue(socket as never);
    const dialled = dialDirectly("h", 1, giveUp.signal).then(() => "connected", String);
    if (isConnected) socket.emit("connect");
    giveUp.abort("too late");
    expect([await dialled, socket.destroyed]).toEqual([end, !isConnected]);
  },
);

test("unlessAborted removes its abort listener when the promise resolves", async () => {
  const { signal } = new AbortController();
  expect([await unlessAborted(Promise.resolve(1), signal), getEventListeners(signal, "abort")]).toEqual([
    1,
    [],
  ]);
});

test("unlessAborted stops waiting on abort, even if the signal was already aborted", async () => {
  const [never, later] = [new Promise(() => undefined), new AbortController()];
  const waiting = unlessAborted(never, later.signal);
  later.abort("later");
  await expect(waiting).rejects.toBe("later");
  await expect(unlessAborted(never, later.signal)).rejects.toBe("later");
});

describe("SSH error messages", () => {
  const settings = { name: "web", host: "h", port: 22, user: "u" } as SshSettings;

  test.each([
    ["ECONNREFUSED", "connection-refused", "connection was refused"],
    ["EHOSTUNREACH", "connection-failed", "the host is down"],
    ["ENETUNREACH", "connection-failed", "the host is down"],
    ["EACCES", "connection-failed", "words"],
  ])("explain the socket error %s", (cause, code, words) => {
    expect(dialFailed(settings, coded(cause))).toMatchObject({ code, state: expect.stringContaining(words) });
  });

  test.each([
    [{ namedIdentities: false, jumps: [] }, "ssh -p 22 u@h"],
    [{ namedIdentities: true, jumps: ["a", "b"] }, "ssh -i /key -J a,b -p 22 u@h"],
  ])(
    "state the timeout in seconds and suggest the equivalent ssh command (settings: %j)",
    (more, command) => {
      const waited = { ...settings, connectTimeoutMs: 2_000, identityFiles: ["/key"], ...more };
      expect([
        connectTimeoutError(waited).fix?.split("  #")[0],
        connectTimeoutError(waited).state,
        dnsTimeoutError(waited).state,
      ]).toEqual([command, "the connection timed out after 2 s", "the DNS lookup timed out after 2 s"]);
    },
  );

  test.each([
    ["", ""],
    ["System is\r\n\x1bbooting\n", " and reported: System is booting"],
  ])("include, on one line, the output %j of a host that disconnects during login", (words, quoted) => {
    expect(loginClosedError(settings, "agent", words).state).toBe(
      `the host closed the connection during authentication with agent${quoted}`,
    );
  });

  test("suggest breaking a jump host loop at its last host", () => {
    expect(jumpLoopError(["web", "one", "two"])).toMatchObject({
      action: 'connect to "web"',
      fix: expect.stringContaining("Host two with"),
    });
  });

  test("classify a connection reset as retryable", () => {
    expect(dialFailed(settings, coded("ECONNRESET"))).toBeInstanceOf(ConnectionDroppedError);
  });

  test("list the credentials that were and were not tried in a failed login", () => {
    expect(loginFailed(settings, ["a", "b"], []).state).toBe("the host rejected a, b");
    expect(loginFailed(settings, [], ["c"]).state).toMatch(/^there is no key.*; not tried: c$/);
  });

  test.each([
    ["out", "1\n2\n3\n4\n", ' and printed "2; 3; 4"'],
    ["out\n", " \n", ' and printed "out"'],
    ["", "", ""],
  ])("quote the last lines of a shell that exits with stdout %j and stderr %j", (stdout, stderr, quoted) => {
    expect(loginShellExitedError("h", 1, { stdout, stderr }).state).toBe(
      `the login shell exited with code 1${quoted}`,
    );
  });
});

test("a direct connection uses the given host, port and source address", async () => {
  const socket = new PassThrough();
  vi.mocked(connect).mockReturnValue(socket as never);
  const dialled = dialDirectly("db", 5432, new AbortController().signal, "10.0.0.9");
  socket.emit("connect");
  expect([await dialled, vi.mocked(connect).mock.lastCall]).toEqual([
    socket,
    [{ host: "db", port: 5432, localAddress: "10.0.0.9" }],
  ]);
});

test("a redirect requests the new URL, and a failure there names that URL", async () => {
  const moved = { status: 302, headers: { location: "/next" }, body: new Uint8Array() };
  const once = vi.mocked(requestOnce).mockReset().mockResolvedValueOnce(moved).mockRejectedValue("broke");
  const request = {
    url: "https://a/",
    method: "GET",
    headers: {},
    timeoutMs: 60_000,
    followRedirects: "all",
  };
  expect(await failing("unused").http(request as HttpRequest, {})).toMatchObject({
    url: "https://a/next",
    failure: "broke",
  });
  expect(once.mock.calls.map(([, { url }]) => url)).toEqual(["https://a/", "https://a/next"]);
});

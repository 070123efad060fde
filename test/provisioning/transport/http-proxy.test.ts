/** Proxy selection and CONNECT tunnels. */
import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { connectThroughProxy, proxyFor } from "../../../src/provisioning/transport/http-proxy.ts";

const selectedProxy = (url: string, env: Record<string, string>): string | undefined => {
  const proxy = proxyFor(new URL(url), env);
  return proxy && `${proxy.host} ${proxy.port}`;
};

test.each<[string, Record<string, string>, string | undefined]>([
  ["http://a/", { http_proxy: "p:1", https_proxy: "q:2", all_proxy: "r:3" }, "p 1"],
  ["https://a/", { http_proxy: "p:1", https_proxy: "q:2", all_proxy: "r:3" }, "q 2"],
  ["https://a/", { http_proxy: "p:1", ALL_PROXY: "socks5://r:3" }, undefined],
  ["https://a/", { https_proxy: "https://q:2" }, "q 2"],
  ["http://a/", { http_proxy: "p:1", no_proxy: "A" }, undefined],
  ["http://a/", { http_proxy: "", HTTP_PROXY: "p:1" }, undefined],
  ["http://a/", { http_proxy: "http://[::1]" }, "::1 80"],
  ["http://a/", { HTTP_PROXY: "p:1", NO_PROXY: "b,a" }, undefined],
  ["http://a/", { https_proxy: "q:2" }, undefined],
  ["http://a/", {}, undefined],
])("a request to %s with the environment %j uses the proxy %s", (url, env, proxy) =>
  expect(selectedProxy(url, env)).toBe(proxy),
);

test.each([
  ["*", true],
  ["other example.com", true],
  [".example.com", true],
  ["www.example.com:81", true],
  ["www.example.com:82", false],
  ["ample.com", false],
  [" , ", false],
])(
  "no_proxy decides whether www.example.com:81 bypasses the proxy (no_proxy=%s, bypassed: %s)",
  (list, isExempt) => {
    expect(
      selectedProxy("http://www.example.com:81/", { http_proxy: "p", no_proxy: list }) === undefined,
    ).toBe(isExempt);
  },
);

test("proxy credentials are sent only if configured, and only HTTP proxies are supported", () => {
  const of = (proxy: string) => proxyFor(new URL("http://a/"), { http_proxy: proxy })?.headers;
  expect(of("p")).toEqual({});
  expect(of("me:a%40b@p")).toEqual({ "Proxy-Authorization": `Basic ${btoa("me:a@b")}` });
  expect(of("lan%5Cme@p")).toEqual({ "Proxy-Authorization": `Basic ${btoa("lan\\me:")}` });
  expect(of("lan\\me:a#b/c@d@p")).toEqual({ "Proxy-Authorization": `Basic ${btoa("lan\\me:a#b/c@d")}` });
  expect(() => of("https://p")).toThrow("form http://HOST:PORT");
  expect(() => of("socks5://p")).toThrow("form http://HOST:PORT");
});

/** A `null` response closes the connection. */
function throughProxy(
  answers: readonly (string | null)[],
  signal = new AbortController().signal,
  name = "::1",
) {
  const heard: string[] = [];
  const socket = new Duplex({
    read() {},
    write(chunk, _encoding, done) {
      heard.push(String(chunk));
      for (const answer of answers) this.push(answer);
      done();
    },
  });
  const proxy = { host: "p", port: 1, headers: { "Proxy-Authorization": "Basic x" } };
  return { socket, heard, opened: connectThroughProxy({ socket, proxy, name, port: 443, signal }) };
}

test("bytes after the proxy's response belong to the tunnel", async () => {
  const { socket, heard, opened } = throughProxy(["HTTP/1.1 200 OK\r\n", "\r\nx"]);
  await opened;
  expect(heard).toEqual([
    "CONNECT [::1]:443 HTTP/1.1\r\nHost: [::1]:443\r\nProxy-Authorization: Basic x\r\n\r\n",
  ]);
  expect([String(socket.read()), socket.listenerCount("data")]).toEqual(["x", 0]);
});

test.each([
  ["with HTTP/1.1 407 Who", ["HTTP/1.1 407 Who\r\nA: b\r\n\r\n"]],
  ["with HTTP/1.1 302 Log in", ["HTTP/1.1 302 Log in\r\n\r\n"]],
  ["is too long", ["x".repeat(17_000)]],
  ["closed the connection", ["x".repeat(16 * 1024), null]],
  ["closed the connection", ["HTTP/1.1 200 OK\r\n", null]],
])('a bad proxy response fails the tunnel with an error containing "%s"', async (words, answers) => {
  await expect(throughProxy(answers).opened).rejects.toThrow(words);
});

test("CONNECT puts an uncompressed IPv6 address in brackets and accepts an HTTP/1.0 204 response", async () => {
  const { heard, opened } = throughProxy(["HTTP/1.0 204 Fine\r\n\r\n"], undefined, "1:2:3:4:5:6:7:8");
  await opened;
  expect(heard[0]).toMatch(/^CONNECT \[1:2:3:4:5:6:7:8\]:443 /);
});

test("a broken connection to the proxy is reported", async () => {
  const { socket, opened } = throughProxy([]);
  socket.destroy(new Error("reset"));
  await expect(opened).rejects.toThrow("reset");
});

test("aborting the request stops waiting for an unresponsive proxy", async () => {
  const request = new AbortController();
  const { opened } = throughProxy([], request.signal);
  request.abort(new Error("too late"));
  await expect(opened).rejects.toThrow("too late");
});

test.each([
  ["example.com", "http://example.com/", undefined],
  [".example.com", "http://example.com/", undefined],
  ["example.com", "http://a.example.com.evil/", "p 80"],
  ["a,", "http://example.com./", "p 80"],
])("with no_proxy=%s, a request to %s uses the proxy %s", (list, url, proxy) =>
  expect(selectedProxy(url, { http_proxy: "p", no_proxy: list })).toBe(proxy),
);

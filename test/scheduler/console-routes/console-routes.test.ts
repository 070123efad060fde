import { existsSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { consoleFiles } from "../../../src/console/console-files.ts";
import { consoleRoutes } from "../../../src/scheduler/console-routes/console-routes.ts";
import { requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { createServer } from "../../../src/scheduler/http/http-server.ts";
import { hostOrAddressForBrowser } from "../../../src/scheduler/http/reachable-hosts.ts";
import type { HttpRequest } from "../../../src/scheduler/http/request.ts";

const server = createServer({ routes: consoleRoutes("master", "/"), limits: { closeGraceMs: 50 } });
let url = "";
beforeAll(async () => {
  url = `http://127.0.0.1:${(await server.listen(0, "127.0.0.1")).port}`;
});
afterAll(() => server.close());

test("a console file is served with an ETag, and a matching request gets 304", async () => {
  for (const path of ["/", "/ui/console.js", "/ui/console.css"]) {
    const first = await requestBytes({ url: `${url}${path}` });
    expect(first.status).toBe(200);
    const headers = { "If-None-Match": String(first.headers.etag) };
    expect((await requestBytes({ url: `${url}${path}`, headers })).status).toBe(304);
  }
});

test("the files are built once, and one file's ETag does not match another file", async () => {
  expect(consoleFiles()).toBe(consoleFiles());
  const headers = { "If-None-Match": String((await requestBytes({ url })).headers.etag) };
  expect((await requestBytes({ url: `${url}/ui/console.css`, headers })).status).toBe(200);
});

test("the console page is served at the configured path and names its daemon, and /favicon.ico redirects to the page", async () => {
  const routes = consoleRoutes("marathon", "/ui/");
  const ask = (path: string) =>
    routes
      .find((route) => route.path === path)
      ?.handle({ header: () => undefined } as unknown as HttpRequest);
  expect(await ask("/ui/")).toMatchObject({
    body: { bytes: expect.toSatisfy((bytes: Buffer) => bytes.includes('data-server="marathon"')) },
  });
  expect(Object.values((await ask("/favicon.ico"))?.headers ?? {})).toEqual(["/ui/"]);
});

test("the content security policy allows only the daemon's own scripts and styles, none inline or external", async () => {
  const { headers, bytes } = await requestBytes({ url });
  const policy = String(headers["content-security-policy"]);
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
  expect(policy).not.toMatch(/unsafe|https?:|\*/);
  expect(bytes.toString()).not.toMatch(/<style|<script(?! src="\/)|style=|https?:/);
});

test("the console is under 150 kB when compressed", async () => {
  const headers = { "Accept-Encoding": "gzip" };
  const paths = ["/", "/ui/console.js", "/ui/console.css"];
  const files = await Promise.all(paths.map((path) => requestBytes({ url: `${url}${path}`, headers })));
  expect(files.reduce((sum, { bytes }) => sum + bytes.length, 0)).toBeLessThan(150_000);
});

test("/ui/hosts returns addresses if the page was opened by IP address, and names otherwise", async () => {
  const ask = async (headers: Readonly<Record<string, string>>): Promise<unknown> =>
    JSON.parse(
      (await requestBytes({ url: `${url}/ui/hosts?host=localhost&host=a%2Fb`, headers })).bytes.toString(),
    );
  expect(await ask({})).toEqual({ localhost: expect.stringMatching(/^(?:127\.0\.0\.1|::1)$/) });
  expect(await ask({ Host: "localhost" })).toEqual({ localhost: "localhost" });
});

test.each([
  ["slave1", "172.18.0.5", "172.18.0.5"],
  ["slave1", "127.0.1.1", "slave1"],
  ["slave1", undefined, "slave1"],
  ["slave1.example.com", "10.0.0.5", "slave1.example.com"],
])(
  "a browser on another network gets a host's routable IP address instead of its short name (host: %s; address: %s; link: %s)",
  async (host, address, reached) => {
    expect(await hostOrAddressForBrowser(host, false, { find: async () => address })).toBe(reached);
  },
);

test("the script is a single minified bundle, and the stylesheet contains the styles", async () => {
  const textOf = async (path: string) => (await requestBytes({ url: `${url}${path}` })).bytes.toString();
  const script = await textOf("/ui/console.js");
  expect([script.includes("No apps yet."), script.includes("function AppsPage(")]).toEqual([true, false]);
  expect(await textOf("/ui/console.css")).toContain("--row:");
  expect(existsSync(new URL("../../../src/console/ui/main.js", import.meta.url))).toBe(false);
});

test.each([
  ["/", "text/html", '<body data-server="master">'],
  ["/ui/console.js", "text/javascript", "No apps yet."],
  ["/ui/console.css", "text/css", "--row:"],
])(
  "%s is served as %s with no-cache and the same security policy, also in a 304 response",
  async (path, type, part) => {
    const first = await requestBytes({ url: `${url}${path}` });
    const again = await requestBytes({
      url: `${url}${path}`,
      headers: { "If-None-Match": String(first.headers.etag) },
    });
    const always = {
      etag: expect.stringMatching(/^"[\w-]{22}"$/),
      "cache-control": "no-cache",
      "content-security-policy":
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    };
    expect([first.headers, again.headers]).toMatchObject([
      { ...always, "content-type": `${type}; charset=utf-8` },
      always,
    ]);
    expect(first.bytes.includes(part)).toBe(true);
  },
);

test("the page loads its stylesheet and script, and /favicon.ico redirects to the page", async () => {
  const page = (await requestBytes({ url })).bytes.toString();
  expect(page).toContain('<link rel="stylesheet" href="/ui/console.css">');
  expect(page).toContain('<script src="/ui/console.js" type="module"></script>');
  const icon = await fetch(`${url}/favicon.ico`, { redirect: "manual" });
  expect([icon.status, icon.headers.get("location")]).toEqual([302, "/"]);
});

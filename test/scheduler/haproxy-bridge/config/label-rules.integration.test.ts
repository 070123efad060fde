/** How marathon-lb's labels affect requests, with a real HAProxy. */

import { execFileSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type IncomingHttpHeaders } from "node:http";
import { request } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import type { ServedApp } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { requestBytes } from "../../../../src/scheduler/http/client/http-client.ts";
import { haproxyVersion, startHaproxy, whyNoHaproxy } from "../../../support/haproxy.ts";
import { because } from "../../../support/skip-reasons.ts";
import { freePorts } from "../../../support/zookeeper.ts";

describe.skipIf(because(whyNoHaproxy))("HAPROXY_ labels", () => {
  const cleanups: (() => unknown)[] = [];
  let front: number;
  let appIdPort: number;
  let https: number;
  let services: readonly number[];
  let certificate: string;
  const mostConnections = 3;
  let waiting = 0;

  beforeAll(async () => {
    const folder = await mkdtemp(join(tmpdir(), "provision-labels-"));
    cleanups.push(() => rm(folder, { recursive: true }));
    certificate = join(folder, "site.pem");
    const make = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", "/CN=x"];
    execFileSync("openssl", [...make, "-keyout", certificate, "-out", `${certificate}.crt`], {
      stdio: "ignore",
    });
    execFileSync("sh", ["-c", 'cat "$0.crt" >> "$0"', certificate]);
    const hash = execFileSync("openssl", ["passwd", "-6", "secret"]).toString().trim();
    [front = 0, appIdPort = 0, ...services] = await freePorts(8);
    const definitions: [string, Record<string, string>][] = [
      ["/plain", {}],
      ["/site", { VHOST: "site.org" }],
      ["/api", { VHOST: "site.org", PATH: "/api /v2", HTTP_BACKEND_PROXYPASS_PATH: "/api" }],
      ["/secret", { AUTH: `Staff only:ann:${hash}`, PORT: String(services[3]) }],
      ["/tcp-secret", { AUTH: `Staff only:ann:${hash}`, MODE: "tcp", PORT: String(services[4]) }],
      ["/tools/mail", { PORT: String(services[5]) }],
      ["/tools/web", { VHOST: "tools.org" }],
      ["/closed", { BACKEND_NETWORK_ALLOWED_ACL: "10.0.0.0/8 192.0.2.1" }],
      ["/secure", { VHOST: "secure.org", REDIRECT_TO_HTTPS: "true", USE_HSTS: "true" }],
      [
        "/moved",
        { HTTP_BACKEND_REDIR: "/a%20b", HTTP_BACKEND_REVPROXY_PATH: "/in%20side", VHOST: "moved.org" },
      ],
      ["/safe", { VHOST: "safe.org,other.org" }],
      ["/both", { VHOST: "both.safe.org", REDIRECT_TO_HTTPS: "false" }],
      ["/tls", { SSL_CERT: certificate, PORT: String(services[0]) }],
      ["/tcp-closed", { BACKEND_NETWORK_ALLOWED_ACL: "10.0.0.0/8", PORT: String(services[1]) }],
      ["/tcp-open", { BACKEND_NETWORK_ALLOWED_ACL: "127.0.0.0/8", PORT: String(services[2]) }],
    ];
    const apps = await Promise.all(definitions.map(([id, labels]) => appOf(id, labels)));
    const config = join(folder, "haproxy.cfg");
    const adminSocket = join(folder, "admin.sock");
    [https = 0] = await freePorts(1);
    const { text, problems } = renderHaproxy(apps, {
      haproxyVersion,
      certificates: certificate,
      certifiedHosts: ["safe.org", "*.safe.org"],
      frontPort: front,
      appIdPort,
      runAs: null,
      adminSocket,
      taskPorts: [],
      mostConnections,
    });
    expect(problems).toEqual([]);
    await writeFile(config, text.replace("bind *:443", `bind 127.0.0.1:${https}`));
    const proxy = startHaproxy(config);
    cleanups.push(() => proxy.stop());
    await vi.waitFor(
      async () => {
        const answer = await get("plain.example.com", "/").catch(String);
        expect(answer, `HAProxy says: ${proxy.output()}`).toMatchObject({ status: 200 });
      },
      { timeout: 30_000, interval: 20 },
    );
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  /** Starts an app whose instance responds with its id and the requested URL, and redirects at /go. */
  async function appOf(id: string, labels: Record<string, string>): Promise<ServedApp> {
    const server = createServer((incoming, answer) => {
      if (incoming.url === "/go") answer.writeHead(302, { Location: "/there" }).end();
      else if (incoming.url === "/own")
        answer.setHeader("Strict-Transport-Security", "max-age=63072000").end();
      else if (incoming.url === "/never") waiting += 1;
      else if (incoming.url === "/away") answer.writeHead(302, { Location: "http://other.org/there" }).end();
      else answer.end(`${id} ${incoming.url}`);
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    cleanups.push(() => server.close());
    const { port } = server.address() as AddressInfo;
    return {
      id,
      labels: Object.fromEntries(Object.entries(labels).map(([name, value]) => [`HAPROXY_0_${name}`, value])),
      ports: [{ servicePort: 0, protocol: "tcp", healthPath: undefined }],
      hasHealthChecks: false,
      isComposeService: id.startsWith("/tools/"),
      instances: [{ id: "1", host: "127.0.0.1", ports: [port], isHealthy: true }],
    };
  }

  interface Answer {
    readonly status: number;
    readonly headers: IncomingHttpHeaders;
    readonly text: string;
  }
  async function get(host: string, path: string, credentials?: string): Promise<Answer> {
    const headers = { Host: host, Connection: "close" };
    const url = `http://127.0.0.1:${front}${path}`;
    const { bytes, ...answer } = await requestBytes({ url, headers, credentials, timeoutMs: 10_000 });
    return { ...answer, text: bytes.toString() };
  }

  const askTls = (port: number | undefined, headers = {}): Promise<string> =>
    new Promise((resolve, reject) => {
      const options = { port, headers, rejectUnauthorized: false, agent: false };
      const asked = request({ host: "127.0.0.1", ...options }, (answer) =>
        answer.once("data", (data) => resolve(String(data))),
      );
      asked.once("error", reject).end();
    });

  test("without labels, an unresponsive app is capped at its connection limit, and other apps are served", async () => {
    const leave = new AbortController();
    const url = `http://127.0.0.1:${front}/never`;
    const held = Array.from({ length: mostConnections }, () =>
      requestBytes({ url, headers: { Host: "plain.example.com" }, signal: leave.signal }).catch(() => "left"),
    );
    await vi.waitFor(() => expect(waiting).toBe(mostConnections), { timeout: 60_000 });
    expect((await get("plain.example.com", "/")).status).toBe(503);
    expect((await get("site.org", "/")).status).toBe(200);
    leave.abort();
    expect(await Promise.all(held)).toEqual(held.map(() => "left"));
  });

  test("the VHOST label routes by host name, and the PATH label by path", async () => {
    expect((await get("site.org", "/")).text).toBe("/site /");
    expect((await get("SITE.org:80", "/v2/x")).text).toBe("/api /v2/x");
  });

  test("PROXYPASS_PATH is stripped from the path", async () => {
    expect((await get("site.org", "/api/users?a=1")).text).toBe("/api /users?a=1");
    expect((await get("site.org", "/api")).text).toBe("/api /");
    expect((await get("site.org", "/apis")).text).toBe("/api /apis");
  });

  test("the AUTH label makes the app require a password", async () => {
    expect((await get("secret.example.com", "/")).status).toBe(401);
    expect((await get("secret.example.com", "/", "ann:wrong")).status).toBe(401);
    expect((await get("secret.example.com", "/", "ann:secret")).text).toBe("/secret /");
  });

  const askPort = async (port: number | undefined, id = "", credentials?: string) => {
    const headers = { "X-Marathon-App-Id": id, Connection: "close" };
    return (await requestBytes({ url: `http://127.0.0.1:${port}/`, headers, credentials })).status;
  };

  test("the password also holds on service ports and by app ID", async () => {
    for (const port of [services[3], services[4], appIdPort]) {
      expect(await askPort(port, "/secret")).toBe(401);
      expect(await askPort(port, "/secret", "ann:secret")).toBe(200);
    }
  });

  test("a Compose service has its host names and its port, but no route by its ID", async () => {
    expect((await get("tools.org", "/")).text).toBe("/tools/web /");
    expect(await askPort(services[5])).toBe(200);
    expect(await askPort(appIdPort, "/site")).toBe(200);
    for (const name of ["mail", "web"]) {
      expect((await get(`${name}-tools.example.com`, "/")).status).toBe(503);
      expect(await askPort(appIdPort, `/tools/${name}`)).toBe(503);
    }
  });

  test("BACKEND_NETWORK_ALLOWED_ACL blocks other networks, over HTTP and TCP", async () => {
    expect((await get("closed.example.com", "/")).status).toBe(403);
    const ask = (port = 0) => requestBytes({ url: `http://127.0.0.1:${port}/` });
    await expect(ask(services[1])).rejects.toThrow();
    expect((await ask(services[2])).bytes.toString()).toBe("/tcp-open /");
  });

  test("REDIRECT_TO_HTTPS redirects the app's host name, and USE_HSTS adds the HSTS header", async () => {
    const { status, headers } = await get("secure.org", "/x");
    expect([status, headers.location]).toEqual([301, "https://secure.org/x"]);
    const hsts = async (more: Record<string, string>, path = "/") => {
      const asked = {
        url: `http://127.0.0.1:${front}${path}`,
        headers: { Host: "secure.example.com", ...more },
      };
      return (await requestBytes(asked)).headers["strict-transport-security"];
    };
    expect(await hsts({ "X-Forwarded-Proto": "https" })).toBe("max-age=15768000");
    expect(await hsts({ "X-Forwarded-Proto": "https" }, "/own")).toBe("max-age=63072000");
    expect(await hsts({})).toBeUndefined();
    expect((await get("site.org", "/")).status).toBe(200);
  });

  test("a host with a certificate is redirected to HTTPS unless REDIRECT_TO_HTTPS is false", async () => {
    const { status, headers } = await get("safe.org", "/x");
    expect([status, headers.location]).toEqual([308, "https://safe.org/x"]);
    expect((await get("safe.safe.org", "/")).status).toBe(308);
    expect((await get("both.safe.org", "/")).text).toBe("/both /");
    expect((await get("other.org", "/")).text).toBe("/safe /");
    expect(await askTls(https, { Host: "safe.org" })).toBe("/safe /");
  });

  test("REDIR redirects /, and REVPROXY_PATH prefixes the app's own redirects", async () => {
    expect((await get("moved.org", "/")).headers.location).toBe("/a%20b");
    expect((await get("moved.org", "/go")).headers.location).toBe("/in%20side/there");
    expect((await get("moved.org", "/away")).headers.location).toBe("http://other.org/there");
  });

  test("SSL_CERT enables TLS on the service port", async () => {
    expect(await askTls(services[0])).toBe("/tls /");
  });
});

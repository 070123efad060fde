/** A preview's login, with two real HAProxy processes. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import type { ServedApp } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { haproxyVersion, startHaproxy, whyNoHaproxy } from "../../../support/haproxy.ts";
import { because } from "../../../support/skip-reasons.ts";
import { freePorts } from "../../../support/zookeeper.ts";

const [web, api, other, changed, production] = ["web", "api", "other", "changed", "www"].map(
  (name) => `${name}.apps.example.com`,
) as [string, string, string, string, string];
const basic = (login: string) => ({ Authorization: `Basic ${btoa(login)}` });
const hashOf = (password: string): string => `${execFileSync("openssl", ["passwd", "-5", password])}`.trim();

describe.skipIf(because(whyNoHaproxy))("a preview's login", () => {
  const cleanups: (() => unknown)[] = [];
  const received: IncomingHttpHeaders[] = [];
  let [first, second] = [0, 0];
  let hash: string;

  beforeAll(async () => {
    const server = createServer(({ headers }, response) => {
      received.push(headers);
      response.setHeader("Set-Cookie", "session=1").end();
    });
    new WebSocketServer({ server }).on("connection", (_, { headers }) => received.push(headers));
    await once(server.listen(0, "127.0.0.1"), "listening");
    cleanups.push(() => server.close());
    const appOf = (group: string, host: string, passwordHash?: string): ServedApp => ({
      id: `${group}/${host.split(".")[0]}`,
      labels: {
        HAPROXY_0_VHOST: host,
        ...(passwordHash && { HAPROXY_0_AUTH: `preview:preview:${passwordHash}` }),
      },
      ports: [{ servicePort: 0, protocol: "tcp", healthPath: undefined }],
      hasHealthChecks: false,
      instances: [
        { id: "1", host: "127.0.0.1", ports: [(server.address() as AddressInfo).port], isHealthy: true },
      ],
    });
    hash = hashOf("one");
    const startIngress = async (password: string): Promise<number> => {
      const apps = [
        appOf("/previews/shop/pr-1", web, hash),
        appOf("/previews/shop/pr-1", api, hash),
        appOf("/previews/shop/pr-2", other, hashOf("two")),
        appOf("/previews/shop/pr-3", changed, hashOf(password)),
        appOf("/shop", production),
      ];
      const [directory, [frontPort = 0]] = [
        mkdtempSync(join(tmpdir(), "provision-login-")),
        await freePorts(1),
      ];
      const adminSocket = join(directory, "admin.sock");
      const { text } = renderHaproxy(apps, {
        haproxyVersion,
        frontPort,
        appIdPort: null,
        runAs: null,
        adminSocket,
      });
      writeFileSync(join(directory, "haproxy.cfg"), text.replaceAll("bind *:", "bind 127.0.0.1:"));
      const haproxy = startHaproxy(join(directory, "haproxy.cfg"));
      cleanups.push(haproxy.stop, () => rmSync(directory, { recursive: true }));
      await vi.waitFor(
        async () =>
          expect(await ask(production, {}, { port: frontPort }).catch(haproxy.output)).toMatchObject({
            status: 200,
          }),
        { timeout: 20_000 },
      );
      return frontPort;
    };
    [first, second] = [await startIngress("old"), await startIngress("new")];
  });
  afterAll(async () => {
    for (const cleanup of cleanups) await cleanup();
  });

  /** `app` has the headers that the app received, if the request reached it. */
  async function ask(host: string, headers: object = {}, { port = first, method = "GET" } = {}) {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    received.length = 0;
    request({ host: "127.0.0.1", port, method, agent: false, headers: { Host: host, ...headers } }, resolve)
      .on("upgrade", (response, socket) => {
        socket.destroy();
        resolve(response);
      })
      .on("error", reject)
      .end();
    const response = (await promise).resume();
    return { status: response.statusCode, headers: response.headers, app: received[0] };
  }
  const setCookieOf = async (host: string, headers: object): Promise<string> =>
    (await ask(host, headers)).headers["set-cookie"]?.at(-1) ?? "";
  const logIn = async (host = web, password = "one"): Promise<string> =>
    (await setCookieOf(host, basic(`preview:${password}`))).split(";")[0] ?? "";

  test("the password sets a cookie beside the app's, and never reaches the app", async () => {
    const { status, headers, app } = await ask(web, basic("preview:one"));
    expect(status).toBe(200);
    expect(app).not.toHaveProperty("authorization");
    expect(headers["cache-control"]).toBe("private");
    expect(headers["set-cookie"]).toEqual([
      "session=1",
      expect.stringMatching(
        /^provision_preview_\w+=[^;]+; Path=\/; HttpOnly; SameSite=Lax; Domain=apps.example.com$/,
      ),
    ]);
  });

  test("the cookie is Secure over HTTPS, and has no domain in a preview with one host name", async () => {
    const headers = { ...basic("preview:two"), "X-Forwarded-Proto": "https" };
    expect(await setCookieOf(other, headers)).toMatch(/SameSite=Lax; Secure$/);
  });

  test.each(["Bearer a.b, c", basic("ann:own").Authorization, undefined])(
    "with the cookie, the app gets its own Authorization %s on another host name and ingress",
    async (authorization) => {
      const headers = { Cookie: await logIn(), ...(authorization && { Authorization: authorization }) };
      const { status, app } = await ask(api, headers, { port: second });
      expect([status, app?.authorization, app?.cookie]).toEqual([200, authorization, undefined]);
    },
  );

  test("a WebSocket needs only the cookie", async () => {
    const upgrade = {
      Connection: "Upgrade",
      Upgrade: "websocket",
      "Sec-WebSocket-Version": "13",
      "Sec-WebSocket-Key": btoa("0123456789abcdef"),
    };
    expect((await ask(api, { ...upgrade, Cookie: await logIn() })).status).toBe(101);
    expect(await ask(api, upgrade)).toMatchObject({ status: 401, app: undefined });
  });

  test("no app gets a preview's cookie", async () => {
    const [own, theirs] = [await logIn(), await logIn(other, "two")];
    for (const host of [web, other, production])
      expect((await ask(host, { Cookie: `a=1,2; ${own}; b="x y"; ${theirs}` })).app?.cookie).toBe(
        'a=1,2; b="x y"',
      );
    expect((await ask(production, { Cookie: "a=1" })).app?.cookie).toBe("a=1");
    expect((await ask(production, basic("preview:own"))).app).toHaveProperty("authorization");
  });

  test("a wrong password, another preview's cookie and one made from the hash are denied", async () => {
    const [[name], theirs] = [(await logIn()).split("="), await logIn(other, "two")];
    const values = ["", "x", hash, btoa(`preview:${hash}`), btoa("preview:"), theirs.replace(/^\w+=/, "")];
    const attempts = [{}, basic("preview:two"), { Authorization: "Bearer a" }, { Cookie: theirs }];
    for (const headers of [...attempts, ...values.map((value) => ({ Cookie: `${name}=${value}` }))]) {
      const response = await ask(web, headers);
      expect(response).toMatchObject({ status: 401, app: undefined });
      expect(response.headers).not.toHaveProperty("set-cookie");
    }
  });

  test("a changed password ends the cookie, and the new one logs in despite it", async () => {
    const Cookie = await logIn(changed, "old");
    expect((await ask(changed, { Cookie })).status).toBe(200);
    expect((await ask(changed, { Cookie }, { port: second })).status).toBe(401);
    expect((await ask(changed, { Cookie, ...basic("preview:new") }, { port: second })).status).toBe(200);
  });

  test("a preflight never reaches the app, and allows only the preview's own pages", async () => {
    const preflight = (Origin: string, method = "OPTIONS", more = {}) =>
      ask(api, { Origin, "Access-Control-Request-Method": "PUT", ...more }, { method });
    const asked = { "Access-Control-Request-Headers": "authorization,content-type" };
    expect(await preflight(`https://${web}`, "OPTIONS", asked)).toMatchObject({
      status: 204,
      app: undefined,
      headers: {
        "access-control-allow-origin": `https://${web}`,
        "access-control-allow-credentials": "true",
        "access-control-allow-methods": "PUT",
        "access-control-allow-headers": "authorization,content-type",
      },
    });
    expect((await preflight(`http://${web}:8080`)).headers).toHaveProperty("access-control-allow-origin");
    for (const origin of [`https://${other}`, `https://${web}.example.org`, "null"]) {
      const { app, headers } = await preflight(origin);
      expect([app, headers["access-control-allow-origin"]]).toEqual([undefined, undefined]);
    }
    expect((await preflight(`https://${web}`, "GET")).status).toBe(401);
    expect((await ask(api, {}, { method: "OPTIONS" })).status).toBe(401);
  });
});

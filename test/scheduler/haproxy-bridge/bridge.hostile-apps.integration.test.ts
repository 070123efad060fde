/** Whatever other apps define, a neighbouring app is served: now, while they change, and after HAProxy's next start. */

import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { pause } from "../../../src/base/time/timers.ts";
import { type RunningStandalone, runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { Bridge } from "../../../src/scheduler/haproxy-bridge/bridge.ts";
import { requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { requestJson } from "../../../src/scheduler/http/client/request-json.ts";
import { whyNoHaproxy } from "../../support/haproxy.ts";
import { type HaproxyService, haproxyService } from "../../support/haproxy-service.ts";
import fc from "../../support/property.ts";
import { because } from "../../support/skip-reasons.ts";
import { isSoak } from "../../support/soak.ts";
import { freePorts } from "../../support/zookeeper.ts";

const turns = isSoak ? 150 : 12;
const appsAtOnce = 8;
/** Marathon rejects invalid labels, but upstream Marathon and stored apps have them. It accepts any with this prefix. */
const disguise = "HAPROXY_DEPLOYMENT_";
const serve = `exec ${process.execPath} -e 'require("http").createServer((_, r) => r.end("neighbour")).listen(process.env.PORT0)'`;

/**
 * Plausible values for each label, up to the limits of what HAProxy accepts. The neighbour's host name is left out,
 * because an app that requests it by name gets it, as with marathon-lb.
 */
const plausibleLabelValues: Readonly<Record<string, readonly string[]>> = {
  VHOST: [
    "a.org",
    "a.org,b.org",
    "WWW.Example.com.",
    "*.example.com",
    "*.com",
    "münchen.de",
    "127.0.0.1",
    "a_b",
  ],
  PATH: [
    "/",
    "/a",
    "/a%20b /c",
    "-i /A.b/",
    "-i /a /b /c",
    `/${"x".repeat(250)}`,
    "/x ".repeat(32).trim(),
    "/~@:",
  ],
  PORT: ["22", "80", "443", "8080", "9090", "65535", "25900"],
  MODE: ["http", "tcp", "HTTP"],
  BALANCE: ["source", "uri", "first", "static-rr", "random", "hdr(host)", "url_param x", "leastconn"],
  BIND_ADDR: [
    "*",
    "::",
    "[::1]",
    "127.0.0.1",
    "127.9.9.9",
    "0.0.0.0",
    "10.99.99.99",
    "fe80::1",
    "224.0.0.1",
    "::ffff:1.2.3.4",
  ],
  STICKY: ["true"],
  ENABLED: ["true", "false"],
  REDIRECT_TO_HTTPS: ["true"],
  USE_HSTS: ["true"],
  AUTH: [
    "a:b:$6$x$y12345678",
    "a b:c:nohashatallhere",
    "a:b:$9$abcdefghijk",
    "R:u:$2y$10$abcdefghijklmnopqrstuv",
  ],
  SSL_CERT: ["/etc/passwd", "/dev/null", "/nonexistent", "/tmp", "/etc/ssl/certs"],
  BACKEND_WEIGHT: ["-5", "0", "999999"],
  BACKEND_NETWORK_ALLOWED_ACL: ["10.0.0.0/8 ::/0 127.0.0.1", "0.0.0.0/0", "::ffff:1.2.3.4/96", "1.2.3.4/0"],
  BACKEND_HEALTHCHECK_PORT_INDEX: ["0", "1", "9"],
  HTTP_BACKEND_PROXYPASS_PATH: ["/", "/a", "/a%20b/", "/a.b-c", "//", "/:@~"],
  HTTP_BACKEND_REVPROXY_PATH: ["/", "/a", "/a%20b/", "//x", "/%[src]"],
  HTTP_BACKEND_REDIR: ["/", "/a%20b", "//x", "/%"],
  BACKEND_HEAD: ["backend x"],
  BIND_OPTIONS: ["force-tlsv12"],
};

const odd = fc.oneof(
  fc.constantFrom(
    "true",
    "1",
    "-1",
    "/",
    "999.1.1.1",
    "x\n    server evil 127.0.0.1:1",
    "} { always_true",
    "/x # y",
    "/'\"\\",
    "$HOME %[src]",
  ),
  fc.string({ unit: "binary", maxLength: 30 }),
  fc.integer({ min: 200, max: 5_000 }).map((length) => `/${"x".repeat(length)}`),
);

const label = fc
  .constantFrom(...Object.entries(plausibleLabelValues))
  .chain(([name, values]) =>
    fc.tuple(
      fc.constantFrom(0, 0, 0, 0, 1, 7),
      fc.constant(name),
      fc.oneof({ weight: 20, arbitrary: fc.constantFrom(...values) }, { weight: 1, arbitrary: odd }),
    ),
  );

interface Ports {
  readonly neighbour: number;
  readonly front: number;
  readonly appIds: number;
}

const appOf = (own: Ports): fc.Arbitrary<JsonObject> => {
  const port = fc.oneof(
    fc.constantFrom(0, 0, own.neighbour, own.front, own.appIds, 1, 22, 80, 65_535),
    // HAProxy really listens on these ports. No other test uses them, and the kernel does not assign them.
    fc.integer({ min: 23_000, max: 26_999 }),
  );
  const path = fc.constantFrom(
    "/",
    "/health",
    "/a?b=c&d",
    "/%20",
    "/%",
    "/a'b",
    "/a#b",
    `/${"x".repeat(3_000)}`,
  );
  const labels = fc
    .array(label, { maxLength: 5 })
    .map((all) =>
      Object.fromEntries(all.map(([index, name, value]) => [`${disguise}${index}_${name}`, value])),
    );
  return fc.record({
    id: fc.constantFrom(
      "/a",
      "/0",
      "/neighbour.x",
      "/x/neighbour",
      "/a/b/c.d-e",
      "/www",
      "/com",
      `/${"a".repeat(200)}`,
    ),
    instances: fc.constantFrom(0, 1, 2),
    portDefinitions: fc.array(fc.record({ port, protocol: fc.constantFrom("tcp", "udp", "udp,tcp") }), {
      maxLength: 3,
    }),
    healthChecks: fc.array(
      fc.record({ protocol: fc.constantFrom("HTTP", "TCP"), path, portIndex: fc.constant(0) }),
      {
        maxLength: 1,
      },
    ),
    labels,
  });
};

describe.skipIf(because(whyNoHaproxy))("hostile apps", () => {
  const cleanups: (() => unknown)[] = [];
  let cluster: RunningStandalone;
  let haproxy: HaproxyService;
  let bridge: Bridge;
  let own: Ports;
  const lines: string[] = [];

  beforeAll(async () => {
    const folder = await mkdtemp(join(tmpdir(), "provision-hostile-"));
    cleanups.push(() => rm(folder, { recursive: true, force: true }));
    const ports = { master: 0, agent: 0, marathon: 0 };
    cluster = await runStandalone({
      workDir: folder,
      ports,
      resources: "cpus:64;mem:64000",
      log: () => undefined,
    });
    cleanups.push(() => cluster.stop({ keepTasks: false }));
    const [neighbour = 0, front = 0, appIds = 0] = await freePorts(3);
    own = { neighbour, front, appIds };
    haproxy = haproxyService(folder);
    cleanups.push(() => haproxy.kill());
    const revealer = createServer(async (request, response) => {
      const body = request.method === "GET" ? null : await text(request);
      const headers = { "Content-Type": "application/json" };
      const reply = await fetch(`${cluster.marathon.url}${request.url}`, {
        method: request.method ?? "GET",
        headers,
        body,
      });
      response.writeHead(reply.status, headers).end((await reply.text()).replaceAll(disguise, "HAPROXY_"));
    }).listen(0, "127.0.0.1");
    await once(revealer, "listening");
    cleanups.push(() => revealer.close());
    bridge = new Bridge({
      marathons: [`http://127.0.0.1:${(revealer.address() as AddressInfo).port}`],
      config: join(folder, "haproxy.cfg"),
      haproxy: {
        frontPort: front,
        appIdPort: appIds,
        runAs: null,
        adminSocket: join(folder, "admin.sock"),
        // Tests that run in parallel rely on port 1 being closed.
        taskPorts: [[1, 1]],
      },
      reload: haproxy.reload,
      log: (line) => void lines.push(line),
    });
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  const put = async ({ id, ...app }: JsonObject): Promise<number> => {
    const url = `${cluster.marathon.url}/v2/apps${id}?force=true`;
    return (await requestJson({ url, method: "PUT", json: { cpus: 0.01, mem: 16, ...app } })).status;
  };
  const answers = async (): Promise<string[]> =>
    await Promise.all(
      [own.front, own.neighbour].map(async (port) => {
        const headers = { Host: "neighbour.example.com", Connection: "close" };
        const answer = await requestBytes({ url: `http://127.0.0.1:${port}/`, headers }).catch(String);
        return typeof answer === "string" ? answer : answer.bytes.toString();
      }),
    );

  test(`${turns} batches of ${appsAtOnce} hostile apps do not disrupt routing to another app`, {
    timeout: 3_600_000,
  }, async () => {
    await put({ id: "/neighbour", cmd: serve, portDefinitions: [{ port: own.neighbour }] });
    const served = ["neighbour", "neighbour"];
    while ((await answers()).join() !== served.join()) {
      await pause(50);
      await bridge.sync();
    }
    let taken = 0;
    for (const apps of await fc.sample(
      fc.array(appOf(own), { minLength: appsAtOnce, maxLength: appsAtOnce }),
      turns,
    )) {
      const told = apps.map((app) => JSON.stringify(app)).join("\n");
      for (const app of apps) taken += Number((await put({ cmd: "sleep 1000", ...app })) < 300);
      const { outcome } = await bridge.sync();
      expect(outcome, `${told}\n${lines.slice(-20).join("\n")}`).not.toBe("refused");
      expect(await answers(), told).toEqual(served);
      expect(await haproxy.restart(), told).toBe(true);
      expect(await answers(), told).toEqual(served);
    }
    expect(lines.join("\n")).toMatch(/label HAPROXY_\d+_\w+ is not valid/);
    expect(taken).toBeGreaterThan((turns * appsAtOnce) / 2);
  });
});

/** The CLI with a token, through a real HAProxy with an ACME certificate, to real Marathons with TLS. */
import { execFileSync, spawn } from "node:child_process";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { Agent } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Bridge } from "../../../src/scheduler/haproxy-bridge/bridge.ts";
import { haproxyTemplate } from "../../../src/scheduler/haproxy-bridge/config/haproxy-template.ts";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { hashPassword } from "../../../src/scheduler/http/access/users.ts";
import { openCall, requestBytes } from "../../../src/scheduler/http/client/http-client.ts";
import { createServer } from "../../../src/scheduler/http/http-server.ts";
import { type AcmeServer, startAcmeServer, whyNoAcme } from "../../support/acme-server.ts";
import { whyNoHaproxy } from "../../support/haproxy.ts";
import { type HaproxyService, haproxyService } from "../../support/haproxy-service.ts";
import { program } from "../../support/provision.ts";
import { because } from "../../support/skip-reasons.ts";
import { startTcpProxy } from "../../support/tcp-proxy.ts";
import { eventually, finished, TlsCluster } from "../../support/tls-cluster.ts";
import { freePorts, whyNoZooKeeper } from "../../support/zookeeper.ts";

const host = "deploy.example.com";
/** Makes the CLI resolve every name to this machine. */
const resolver = `
const dns = require("node:dns");
const { lookup } = dns;
const promised = dns.promises.lookup;
dns.lookup = (_, ...rest) => lookup("127.0.0.1", ...rest);
dns.promises.lookup = (_, ...rest) => promised("127.0.0.1", ...rest);
require("node:module").syncBuiltinESMExports();`;

describe.skipIf(because(whyNoHaproxy ?? whyNoAcme ?? whyNoZooKeeper))("marathon_public_api_host", () => {
  let cluster: TlsCluster;
  let acme: AcmeServer;
  let haproxy: HaproxyService;
  let folder: string;
  let root: string;
  let bridge: Bridge;
  let [http, https] = [0, 0];

  const bridgeTo = (ports: readonly number[], apiHost?: string): Bridge =>
    new Bridge({
      apiHost,
      marathons: ports.map((port) => `https://127.0.0.1:${port}`),
      tls: new HostTls(cluster.masterTls),
      config: join(folder, "haproxy.cfg"),
      template: haproxyTemplate.replace("bind *:443", `bind 127.0.0.1:${https}`),
      haproxy: { frontPort: http, appIdPort: null, runAs: null, adminSocket: join(folder, "admin.sock") },
      acme: { folder, order: acme.order(join(folder, "account.pem")), checksHosts: false },
      reload: haproxy.reload,
      log: () => undefined,
    });

  beforeAll(async () => {
    cluster = new TlsCluster();
    folder = join(cluster.directory, "ingress");
    for (const path of [folder, join(cluster.directory, "marathon/conf")])
      mkdirSync(path, { recursive: true });
    writeFileSync(join(cluster.directory, "marathon/conf/ingress_api_host"), host);
    writeFileSync(join(folder, "resolver.cjs"), resolver);
    execFileSync("openssl", ["genrsa", "-out", join(folder, "account.pem"), "2048"], { stdio: "ignore" });
    haproxy = haproxyService(folder);
    [http = 0, https = 0] = await freePorts(2);
    [acme] = await Promise.all([startAcmeServer(folder, http), cluster.start()]);
    root = acme.root();
    writeFileSync(join(folder, "root.pem"), root);
    bridge = bridgeTo([cluster.ports.leader, cluster.ports.standby], host);
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await bridge.obtainCertificate()).toBe("obtained");
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
  });
  afterAll(async () => {
    await Promise.all([haproxy?.kill(), acme?.stop()]);
    await cluster.stop();
  });

  function cli(args: readonly string[], token = "ann.pw", input = ""): ReturnType<typeof finished> {
    const env = {
      ...cluster.env(),
      NODE_OPTIONS: `--require ${join(folder, "resolver.cjs")}`,
      NODE_EXTRA_CA_CERTS: join(folder, "root.pem"),
      PROVISION_MARATHON_URL: `https://${host}:${https}`,
      PROVISION_TOKEN: token,
    };
    const child = spawn(program, args, { env, cwd: cluster.directory });
    child.stdin.end(input);
    return finished(child);
  }

  interface Call {
    readonly token?: string;
    readonly from?: string;
    readonly headers?: Record<string, string>;
    readonly body?: string;
  }
  function optionsOf(line: string, { token, from = "127.0.0.1", headers, body }: Call) {
    const [method, path] = line.split(" ");
    return {
      url: `https://127.0.0.1:${https}${path}`,
      method,
      body,
      agent: new Agent({ ca: root, servername: host, localAddress: from }),
      headers: { Host: host, ...(token && { Authorization: `Bearer ${token}` }), ...headers },
    };
  }
  const statusOf = async (line: string, call: Call = {}): Promise<number> =>
    (await requestBytes(optionsOf(line, call))).status;

  test("the CLI deploys, reads logs and runs a command with only a URL and a token", async () => {
    const app = {
      id: "/shop/deploy",
      cmd: "echo started; sleep 600",
      cpus: 0.1,
      mem: 32,
      portDefinitions: [],
    };
    expect(await cli(["app", "deploy", "-"], "ann.pw", JSON.stringify(app))).toMatchObject({ code: 0 });
    const [logs, exec, wrong] = await Promise.all([
      cli(["app", "logs", app.id]),
      cli(["app", "exec", app.id, "--", "cat"], "ann.pw", "typed"),
      cli(["app", "list"], "ann.outdated"),
    ]);
    expect(logs).toMatchObject({ code: 0, stdout: expect.stringContaining("started") });
    expect(exec).toMatchObject({ code: 0, stdout: "typed" });
    expect(wrong).toMatchObject({ code: 1, stderr: expect.stringContaining("set PROVISION_TOKEN") });
    expect(wrong.stderr + cluster.logs).not.toContain("outdated");
  });

  test("every path needs a login, and plain HTTP is denied even with one", async () => {
    for (const line of ["GET /ping", "GET /metrics", "GET /v2/apps", "OPTIONS /v2/apps", "GET /ui/"])
      expect(await statusOf(line), line).toBe(401);
    expect(await statusOf("GET /ping", { token: "ann.pw" })).toBe(200);
    expect(await statusOf("DELETE /v2/leader", { token: "ann.pw" })).toBe(403);
    const { status, headers } = await requestBytes({
      url: `http://127.0.0.1:${http}/v2/apps`,
      headers: { Host: host, Authorization: "Bearer ann.pw", "X-Forwarded-Proto": "https" },
    });
    expect([status, headers.location, headers["www-authenticate"]]).toEqual([403, undefined, undefined]);
  });

  test("event streams and 8 MiB bodies pass", async () => {
    const events = await openCall(
      optionsOf("GET /v2/events", {
        token: "reader.pw",
        from: "127.0.0.4",
        headers: { Accept: "text/event-stream" },
      }),
    );
    let received = "";
    events.on("data", (chunk) => {
      received += chunk;
    });
    const body = JSON.stringify({ id: "/shop/large", cmd: "true", instances: 0 }).padStart(8 * 1024 * 1024);
    expect(await statusOf("POST /v2/apps", { token: "ann.pw", body })).toBe(201);
    await expect.poll(() => received).toContain("/shop/large");
    events.destroy();
  });

  test("one address cannot hold more than 100 requests open", async () => {
    const call = { token: "reader.pw", from: "127.0.0.6", headers: { Accept: "text/event-stream" } };
    const streams = await Promise.all(
      Array.from({ length: 100 }, () => openCall(optionsOf("GET /v2/events", call))),
    );
    expect(new Set(streams.map(({ statusCode }) => statusCode))).toEqual(new Set([200]));
    expect(await statusOf("GET /ping", { token: "reader.pw", from: "127.0.0.6" })).toBe(429);
    expect(await statusOf("GET /ping", { token: "reader.pw" })).toBe(200);
    for (const stream of streams) stream.destroy();
  });

  test("an app cannot have the name, and is told if its wildcard or default name matches", async () => {
    const put = (id: string, vhost: string) => {
      const app = {
        id,
        cmd: "true",
        instances: 0,
        labels: { HAPROXY_0_VHOST: vhost, HAPROXY_0_PATH: "/v2" },
      };
      return requestBytes(optionsOf(`PUT /v2/apps${id}`, { token: "ann.pw", body: JSON.stringify(app) }));
    };
    const exact = await put("/shop/exact", "Deploy.Example.com.");
    expect([exact.status, `${exact.bytes}`]).toEqual([422, expect.stringContaining("is reserved")]);
    expect((await put("/shop/wide", "*.example.com")).headers.warning).toContain(
      "/shop/wide gets no requests",
    );
    const app = JSON.stringify({ id: "/deploy", cmd: "true", instances: 0 });
    const named = await requestBytes({ url: cluster.url("leader", "/v2/apps"), tls: cluster.tls, body: app });
    expect(named.headers.warning).toContain("/deploy gets no requests");
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await statusOf("GET /v2/apps", { token: "ann.pw" })).toBe(200);
  });

  test("failed logins delay only their own address, also through a standby, and the audit log names it", async () => {
    expect((await bridgeTo([cluster.ports.standby], host).sync()).outcome).not.toBe("refused");
    const password = await hashPassword("pw");
    cluster.setUsers({ ...cluster.users, eve: { rights: "deploy", groups: ["/"], password } });
    let guesses = 0;
    const guess = () => {
      const headers = {
        "X-Forwarded-For": `10.0.0.${++guesses}`,
        "X-Provision-Ingress": `10.0.0.${guesses} x`,
      };
      return statusOf("GET /v2/apps", { token: `ann.guess${guesses}`, from: "127.0.0.2", headers });
    };
    await expect.poll(guess).toBe(429);
    // Enough guesses to deny even a known user at that address.
    await eventually(async () => {
      await Promise.all(Array.from({ length: 70 }, guess));
      expect(await statusOf("GET /v2/apps", { token: "ann.pw", from: "127.0.0.2" })).toBe(429);
    });
    expect(await statusOf("GET /v2/apps", { token: "bob.pw", from: "127.0.0.3" })).toBe(200);
    await expect
      .poll(() => statusOf("DELETE /v2/apps/gone", { token: "eve.pw", from: "127.0.0.5" }))
      .toBe(404);
    const entries = () => cluster.logs.match(/"user":"eve".*"client":"127\.0\.0\.5"/g);
    await expect.poll(entries).toHaveLength(2);
    expect(cluster.logs).not.toContain("10.0.0.");
  });

  test("requests continue after the leader dies", async () => {
    await bridge.sync();
    await cluster.killLeader();
    await eventually(async () => expect(await statusOf("GET /v2/apps", { token: "ann.pw" })).toBe(200));
  });

  test("requests avoid a dead master and a server with an agent's certificate", async () => {
    let requests = 0;
    const agent = createServer({
      routes: [],
      tls: { host: new HostTls(cluster.agentTls), slavesMay: [] },
      headers: () => ({ "X-Request": String(++requests) }),
    });
    const { port } = await agent.listen(0, "127.0.0.1");
    try {
      await bridgeTo([port, ...(await freePorts(1)), cluster.ports.standby], host).sync();
      expect(readFileSync(join(folder, "haproxy.cfg"), "utf8")).toContain(`127.0.0.1:${port}`);
      for (let left = 4; left > 0; left--) expect(await statusOf("GET /ping", { token: "ann.pw" })).toBe(200);
      expect(requests).toBe(0);
    } finally {
      await agent.close();
    }
  });

  test("a request waits for the only master while that is busy for three seconds", async () => {
    const proxy = await startTcpProxy({ host: "127.0.0.1", port: cluster.ports.standby });
    onTestFinished(proxy.close);
    await bridgeTo([proxy.port], host).sync();
    const ping = () => statusOf("GET /ping", { token: "ann.pw" });
    await expect.poll(ping).toBe(200);
    proxy.silence();
    // More requests than HAProxy has open connections.
    const statuses = Promise.all([ping(), ping(), ping()]);
    await sleep(3_000);
    proxy.mend();
    expect(await statuses).toEqual([200, 200, 200]);
  });

  test("HAProxy is reloaded when the masters' CAs change, and loses no request", async () => {
    await bridge.sync();
    await expect.poll(() => statusOf("GET /ping", { token: "ann.pw" }), { timeout: 10_000 }).toBe(200);
    for (let round = 0; round < 3; round++) {
      appendFileSync(join(cluster.masterTls, "masters.pem"), root);
      let outcome: unknown;
      const synced = bridge.sync().then((result) => (outcome = result));
      while (outcome === undefined) expect(await statusOf("GET /ping", { token: "ann.pw" })).toBe(200);
      expect(await synced).toEqual({ outcome: "replaced" });
    }
  });

  test("a restarted bridge changes nothing, and one without the setting closes the API", async () => {
    const { leader, standby } = cluster.ports;
    await bridge.sync();
    expect(await bridgeTo([leader, standby], host).sync()).toEqual({ outcome: "unchanged" });
    expect(await bridgeTo([leader, standby]).sync()).toEqual({ outcome: "replaced" });
    expect(await statusOf("GET /ping", { token: "ann.pw" })).toBe(503);
  });
});

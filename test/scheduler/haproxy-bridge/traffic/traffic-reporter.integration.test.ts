import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { runStandalone } from "../../../../src/cluster/standalone/standalone.ts";
import { Bridge, type BridgeOptions } from "../../../../src/scheduler/haproxy-bridge/bridge.ts";
import { runBridge } from "../../../../src/scheduler/haproxy-bridge/daemon.ts";
import { queryHaproxy } from "../../../../src/scheduler/haproxy-bridge/runtime/running-haproxy.ts";
import { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { requestJson } from "../../../../src/scheduler/http/client/request-json.ts";
import { TrafficReports } from "../../../../src/scheduler/marathon/api/traffic-reports.ts";
import { whyNoHaproxy } from "../../../support/haproxy.ts";
import { killOnParentExit } from "../../../support/kill-on-parent-exit.ts";
import { because } from "../../../support/skip-reasons.ts";
import { TlsCluster } from "../../../support/tls-cluster.ts";
import { freePorts } from "../../../support/zookeeper.ts";

/**
 * Source of the app that these tests deploy. It exits at once on SIGTERM. A request for /hold stays open until /finish
 * is requested.
 */
const server = `
const held = [];
require("http").createServer((request, response) => {
  if (request.url === "/hold") return held.push(response), response.write(process.env.PORT0);
  if (request.url === "/crash") return request.socket.destroy();
  if (request.url === "/reset") return request.socket.resetAndDestroy();
  if (request.url === "/finish") for (const one of held.splice(0)) one.end("done");
  response.statusCode = request.url === "/error" ? 500 : 200;
  response.end(process.env.MESOS_TASK_ID);
}).listen(process.env.PORT0, "127.0.0.1");`;

const until = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 60_000, interval: 250 });
const cleanups: (() => unknown)[] = [];
afterAll(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
});

type Api = (line: string, json?: unknown) => Promise<string>;

async function startIngress(directory: string, api: Api, source: Pick<BridgeOptions, "marathons" | "tls">) {
  const [frontPort = 0] = await freePorts(1);
  const [config, masterSocket] = [join(directory, "haproxy.cfg"), join(directory, "master.sock")];
  const options = {
    ...source,
    config,
    masterSocket,
    proxy: "lb1",
    haproxy: {
      frontPort,
      appIdPort: null,
      runAs: null,
      adminSocket: join(directory, "admin.sock"),
      taskPorts: [],
    },
    log: () => undefined,
  };
  await writeFile(join(directory, "server.cjs"), server);
  await writeFile(config, `global\n    stats socket ${options.haproxy.adminSocket}\n`);
  expect(await new Bridge({ ...options, reload: ["false"] }).prepare()).toBeUndefined();
  const haproxy = spawn("haproxy", ["-W", "-db", "-f", config, "-S", masterSocket], {
    stdio: "ignore",
  });
  killOnParentExit(haproxy);
  cleanups.push(() => haproxy.kill() && once(haproxy, "exit"));
  await until(async () => expect(await queryHaproxy(await readFile(config, "utf8"))).toBeDefined());
  const bridge = runBridge({ ...options, reload: ["kill", "-USR2", String(haproxy.pid)] });
  cleanups.push(() => bridge.stop());
  await until(() => expect(bridge.rounds()).toBeGreaterThan(1));
  const deployed = (id: string) =>
    until(async () => expect(await api("GET /v2/deployments")).not.toContain(`"/${id}"`));
  const create = (id: string, port: number, more: object = {}) =>
    api("POST /v2/apps", {
      id,
      cmd: `exec ${process.execPath} ${directory}/server.cjs`,
      cpus: 0.1,
      mem: 128,
      ports: [port],
      healthChecks: [{ protocol: "HTTP", path: "/", intervalSeconds: 1 }],
      ...more,
    });
  return {
    api,
    create,
    deployed,
    deploy: async (id: string, more: object = {}): Promise<number> => {
      const [port = 0] = await freePorts(1);
      await create(id, port, more);
      await deployed(id);
      return port;
    },
    waitsFor: (id: string, reason: RegExp) =>
      until(async () => {
        const entries: object[] = JSON.parse(await api("GET /v2/deployments?embed=waitsFor"));
        expect(
          entries
            .map((one) => JSON.stringify(one))
            .filter((one) => one.includes(`"/${id}"`))
            .join(),
        ).toMatch(reason);
      }),
  };
}

const post = (port: number | string, path = "/"): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}${path}`, { method: "POST", headers: { Connection: "close" } });

/** Opens a request. The returned function lets it finish and returns the rest of its body. */
async function hold(port: number): Promise<() => Promise<string>> {
  const reader = (await post(port, "/hold")).body?.getReader();
  const read = async (): Promise<string> => new TextDecoder().decode((await reader?.read())?.value);
  const taskPort = await read();
  return async () => {
    await post(taskPort, "/finish");
    return await read();
  };
}

describe.skipIf(because(whyNoHaproxy))("traffic reports", { concurrent: true, timeout: 180_000 }, () => {
  let ingress: Awaited<ReturnType<typeof startIngress>>;

  beforeAll(async () => {
    const workDir = await mkdtemp(join(tmpdir(), "provision-traffic-"));
    cleanups.push(() => rm(workDir, { recursive: true, force: true }));
    const cluster = await runStandalone({
      workDir,
      ports: { master: 0, agent: 0, marathon: 0 },
      resources: "cpus:4;mem:4096;ports:[27720-27769]",
      drainMs: 100,
      log: () => undefined,
    });
    cleanups.push(() => cluster.stop({ keepTasks: false }));
    const api: Api = async (line, json) => {
      const [method, path] = line.split(" ");
      const response = await requestJson({ url: `${cluster.marathon.url}${path}`, method, json });
      expect(response.status, JSON.stringify(response.json)).toBeLessThan(300);
      return JSON.stringify(response.json);
    };
    ingress = await startIngress(workDir, api, { marathons: [cluster.marathon.url] });
  });

  test("Marathon lists the ingress with its settings", () =>
    until(async () =>
      expect(JSON.parse(await ingress.api("GET /v2/ingress"))).toEqual({
        ingresses: [{ host: "lb1", port: expect.any(Number), certifiedHosts: [] }],
      }),
    ));

  test.each([
    ["requests", 1, /requests\/s through HAProxy/],
    ["cpus", 0.01, /CPUs in use/],
  ])("an app grows with its %s", async (kind, target, reason) => {
    const port = await ingress.deploy(kind, {
      labels: { HAPROXY_0_MODE: "http" },
      autoscale: { max: 2, [kind]: target },
    });
    await until(async () => {
      await Promise.all(Array.from({ length: 30 }, async () => (await post(port)).text()));
      expect(JSON.parse(await ingress.api(`GET /v2/apps/${kind}`)).app).toMatchObject({
        tasksHealthy: 2,
        autoscaleStatus: { decisions: [{ from: 1, to: 2, reason: expect.stringMatching(reason) }] },
      });
    });
  });

  // Deleting an app reloads HAProxy, so only an old worker has the request.
  test.each([
    ["rollout", "POST /v2/apps/rollout/restart"],
    ["delete", "DELETE /v2/apps/delete"],
  ])("an open request survives a %s", async (id, request) => {
    const finish = await hold(await ingress.deploy(id));
    await ingress.api(request);
    await ingress.waitsFor(id, /waiting up to 60 s for open requests/);
    expect(await finish()).toBe("done");
    await ingress.deployed(id);
  });

  test("an idle TCP connection does not delay stopping the only instance", async () => {
    const port = await ingress.deploy("db", { labels: { HAPROXY_0_MODE: "tcp" } });
    const socket = connect(port, "127.0.0.1").on("error", () => undefined);
    await once(socket.resume(), "connect");
    await ingress.api("PUT /v2/apps/db", { instances: 0 });
    const seen: string[] = [];
    await until(async () => {
      seen.push(await ingress.api("GET /v2/apps/db?embed=app.waitsFor"));
      expect(socket.closed).toBe(true);
    });
    expect(seen.join()).not.toContain("open requests");
  });

  test("the old instance serves while HAProxy cannot reach the new one", async () => {
    const port = await ingress.deploy("web", { healthChecks: [], labels: { HAPROXY_0_VHOST: "web.test" } });
    const old = await (await post(port)).text();
    await ingress.api("PUT /v2/apps/web", { cmd: "exec sleep 300" });
    await ingress.waitsFor(
      "web",
      /HAProxy on lb1 cannot reach the instance at \S+ \(Layer4 connection problem\)/,
    );
    expect(await ingress.api("GET /v2/apps/web/tasks")).not.toContain("TASK_KILLING");
    expect(await (await post(port)).text()).toBe(old);
  });

  test("an app that is healthy on its agent but unreachable for HAProxy is deployed, with a warning", async () => {
    const healthChecks = [
      { protocol: "COMMAND", command: { value: "true" }, intervalSeconds: 1, delaySeconds: 0 },
    ];
    await ingress.deploy("local", {
      cmd: "exec sleep 300",
      healthChecks,
      labels: { HAPROXY_0_VHOST: "local.test" },
    });
    expect(await ingress.api("GET /v2/apps/local?embed=app.routeWarnings")).toMatch(
      /\/local gets no requests .*HAProxy on lb1 cannot reach the instance/,
    );
  });

  test("a deployment waits for a service port that another program holds", async () => {
    const [port = 0] = await freePorts(1);
    const other = createServer().listen(port, "0.0.0.0");
    cleanups.push(() => other.close());
    await ingress.create("taken", port);
    await ingress.waitsFor("taken", /HAProxy on lb1 does not serve the app: service port \d+ is unavailable/);
  });

  test("a background app that never listens on its port is still deployed", async () => {
    await ingress.deploy("worker", { cmd: "exec sleep 300", healthChecks: [] });
    expect(await ingress.api("GET /v2/apps/worker/tasks")).toContain("TASK_RUNNING");
  });

  test("5xx responses and dropped connections count as server errors", { concurrent: false }, async () => {
    const summary = vi.spyOn(TrafficReports.prototype, "summary");
    const port = await ingress.deploy("errors", { constraints: [["hostname", "UNIQUE"]] });
    const id = await (await post(port)).text();
    // A deployment that cannot finish keeps the reports coming.
    await ingress.api("PUT /v2/apps/errors", { instances: 2 });
    const traffic = () => summary.mock.results.at(-1)?.value?.traffic.get(id);
    await until(async () => {
      await post(port);
      expect(traffic().responses).toBeGreaterThan(1);
    });
    expect([(await post(port, "/error")).status, (await post(port, "/crash")).status]).toEqual([500, 502]);
    // HAProxy tries a GET four times. Version 2.2 passes a reset on to the client.
    await fetch(`http://127.0.0.1:${port}/crash`, { headers: { Connection: "close" } });
    await post(port, "/reset").catch(() => undefined);
    const { responses } = traffic();
    await until(async () => {
      await post(port);
      expect(traffic().responses).toBeGreaterThan(responses + 10);
    });
    expect(traffic().serverErrors).toBe(4);
  });
});

class DrainingCluster extends TlsCluster {
  override async startMasters(): Promise<void> {
    await rm(join(this.directory, "marathon/conf/drain_time"));
    await super.startMasters();
  }
}

test.skipIf(because(whyNoHaproxy))(
  "with TLS, agents may send traffic reports but users may not, and draining survives a Marathon leader change",
  async () => {
    const cluster = new DrainingCluster();
    await cluster.start();
    cleanups.push(() => cluster.stop());
    const [, leader, standby] = cluster.daemons;
    const ingress = await startIngress(
      cluster.directory,
      (line, json) => cluster.request("standby", line, json),
      {
        marathons: [cluster.url("standby", "")],
        tls: new HostTls(cluster.agentTls),
      },
    );
    const finish = await hold(await ingress.deploy("shop"));
    await ingress.api("POST /v2/apps/shop/restart");
    await ingress.waitsFor("shop", /for open requests/);
    expect(cluster.logs).not.toContain("/v2/traffic");
    for (const user of ["ann", "reader"]) {
      const url = cluster.url("standby", "/v2/traffic?view=routing");
      const response = await requestJson({
        url,
        method: "POST",
        json: {},
        tls: cluster.tls,
        credentials: `${user}:pw`,
      });
      expect(response.status).toBe(403);
    }
    await leader?.stop();
    await standby?.says("subscribed at");
    await ingress.waitsFor("shop", /for open requests/);
    expect(await finish()).toBe("done");
    await ingress.deployed("shop");
  },
  300_000,
);

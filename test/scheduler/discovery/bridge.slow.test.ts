/** The bridge with a real HAProxy, which is killed, restarted and given what it cannot run. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { JsonObject, JsonValue } from "../../../src/base/json.ts";
import { pause } from "../../../src/base/timers.ts";
import { Bridge, type BridgeOptions } from "../../../src/scheduler/discovery/bridge.ts";
import { runBridge } from "../../../src/scheduler/discovery/daemon.ts";
import { haproxyTemplate } from "../../../src/scheduler/discovery/haproxy-template.ts";
import { askHaproxy, lostSections } from "../../../src/scheduler/discovery/running-haproxy.ts";
import { requestBytes } from "../../../src/scheduler/http/http-client.ts";
import { createServer as createHttpServer } from "../../../src/scheduler/http/http-server.ts";
import { textResponse } from "../../../src/scheduler/http/response.ts";
import { because, whyNotRoot } from "../../support/because.ts";
import { FakeMarathon } from "../../support/fake-marathon.ts";
import { whyNoHaproxy } from "../../support/haproxy.ts";
import { type HaproxyService, haproxyService } from "../../support/haproxy-service.ts";
import { freePorts } from "../../support/zookeeper.ts";

function makeCertificate(path: string, name = "x"): void {
  const make = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", `/CN=${name}`];
  execFileSync("openssl", [...make, "-keyout", path, "-out", path], { stdio: "ignore" });
}

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

describe.skipIf(because(whyNoHaproxy))("the bridge", () => {
  let folder: string;
  let config: string;
  let haproxy: HaproxyService;
  let marathon: FakeMarathon;
  let options: BridgeOptions;
  let lines: string[];
  /** Service ports: the neighbour's, and one that is free. */
  let port: number;
  let other: number;
  let backendPort: number;

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "provision-bridge-"));
    cleanups.push(() => rm(folder, { recursive: true }));
    config = join(folder, "haproxy.cfg");
    haproxy = haproxyService(folder);
    cleanups.push(() => haproxy.kill());
    marathon = await new FakeMarathon().start();
    cleanups.push(() => marathon.stop());
    const server = createHttpServer({
      limits: { closeGraceMs: 20 },
      routes: [{ method: "GET", path: "/", handle: () => textResponse(200, "neighbour") }],
    });
    backendPort = (await server.listen(0, "127.0.0.1")).port;
    cleanups.push(() => server.close());
    [port = 0, other = 0] = await freePorts(2);
    lines = [];
    options = {
      marathons: [marathon.url],
      config,
      haproxy: { runAs: null, adminSocket: join(folder, "admin.sock"), taskPorts: [] },
      reload: haproxy.reload,
      loadTimeoutMs: 10_000,
      log: (line) => void lines.push(line),
    };
  });

  const app = (id: string, servicePort: number, more: JsonObject = {}): JsonObject => ({
    id,
    ports: [servicePort],
    tasks: [{ id: `${id.slice(1)}.1`, host: "127.0.0.1", ports: [backendPort] }],
    ...more,
  });
  const serve = (...apps: JsonObject[]): void => {
    marathon.answer = { apps: [app("/neighbour", port), ...apps] };
  };
  const ask = async (servicePort: number): Promise<string | undefined> => {
    const url = `http://127.0.0.1:${servicePort}/`;
    const headers = { Connection: "close" };
    const answer = await requestBytes({ url, headers, timeoutMs: 5_000 }).catch(() => undefined);
    return answer?.bytes.toString();
  };
  const listenOn = async (taken: number): Promise<void> => {
    const server = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => server.listen(taken, "0.0.0.0", resolve));
    cleanups.push(() => server.close());
  };
  const expectNeighbourServedNowAndLater = async (): Promise<void> => {
    expect(await ask(port)).toBe("neighbour");
    expect(await haproxy.restart()).toBe(true);
    expect(await ask(port)).toBe("neighbour");
  };

  test("a signal that HAProxy misses, as it does just after a reload, is sent again", async () => {
    const everyOther = 'if [ -e "$0/missed" ]; then rm "$0/missed"; exec "$@"; else touch "$0/missed"; fi';
    const bridge = new Bridge({ ...options, reload: ["sh", "-c", everyOther, folder, ...haproxy.reload] });
    serve(app("/app", other));
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await ask(other)).toBe("neighbour");
  });

  test("a difference is written and loaded once; the same again does nothing", async () => {
    serve();
    const bridge = new Bridge(options);
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await bridge.sync()).toEqual({ outcome: "unchanged" });
    expect(await ask(port)).toBe("neighbour");
    expect(await readdir(folder)).toEqual(["admin.sock", "haproxy.cfg", "haproxy.pid"]);
  });

  test("owner and mode stay, but others never read the password; somebody's own file is kept", async () => {
    await writeFile(config, "global\n");
    await chmod(config, 0o644);
    await new Bridge(options).sync();
    expect((await stat(config)).mode & 0o777).toBe(0o640);
    expect(await readFile(`${config}.before-provision`, "utf8")).toBe("global\n");
  });

  test.each<[string, JsonObject, string]>([
    ["an address of another node", { HAPROXY_0_BIND_ADDR: "10.99.99.99" }, "is no address of this node"],
    [
      "an address that is none",
      { HAPROXY_0_BIND_ADDR: "999.1.1.1" },
      "label HAPROXY_0_BIND_ADDR is not valid",
    ],
    ["a link-local address", { HAPROXY_0_BIND_ADDR: "fe80::1" }, "is no address of this node"],
    [
      "a certificate that is missing",
      { HAPROXY_0_SSL_CERT: "/nonexistent" },
      "left out, for haproxy refuses it",
    ],
  ])("an app with %s is named, and its neighbour served", async (_, labels, told) => {
    serve();
    const bridge = new Bridge({
      ...options,
      haproxy: { ...options.haproxy, frontPort: other, appIdPort: null },
    });
    await bridge.sync();
    const [badPort = 0] = await freePorts(1);
    serve(app("/bad", badPort, { labels }));
    expect(await bridge.sync()).toMatchObject({ outcome: expect.stringMatching("replaced|unchanged") });
    expect(lines).toContainEqual(expect.stringMatching(new RegExp(`^app "/bad": .*${told}`)));
    await expectNeighbourServedNowAndLater();
    serve(app("/bad", badPort));
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await ask(badPort)).toBe("neighbour");
  });

  test("what haproxy only refuses when it loads it is found as well", async () => {
    const template = `global
    stats socket {{adminSocket}}
defaults
    mode http
    timeout connect 1s
    timeout client 1s
    timeout server 1s
{{#each services}}
listen {{this.name}}
    bind {{this.bind}}
    bind ${folder}{{this.app}}/socket
{{#each this.servers}}
    server {{this.name}} {{this.address}}
{{/each}}
{{/each}}
`;
    await mkdir(join(folder, "neighbour"));
    await mkdir(join(folder, "good"));
    serve();
    // So long each file is waited for that it cannot load.
    const bridge = new Bridge({ ...options, template, loadTimeoutMs: 6_000 });
    await bridge.sync();
    const [good = 0, bad = 0] = await freePorts(2);
    serve(app("/good", good), app("/bad", bad));
    await bridge.sync();
    expect(lines).toContainEqual(expect.stringMatching('^app "/bad": left out'));
    expect(await ask(good)).toBe("neighbour");
    await expectNeighbourServedNowAndLater();
  });

  test("a port that another program takes while HAProxy is down does not keep it down", async () => {
    serve(app("/loser", other));
    const bridge = new Bridge(options);
    await bridge.sync();
    await haproxy.kill();
    await listenOn(other);
    expect(await haproxy.restart()).toBe(false);
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(lines).toContainEqual(expect.stringContaining("another program on this node listens there"));
    await expectNeighbourServedNowAndLater();
  });

  test("a port that is taken while HAProxy steps aside costs nobody else, and comes back", async () => {
    const [late = 0] = await freePorts(1);
    serve(app("/loser", other));
    const bridge = new Bridge(options);
    await bridge.sync();
    const steal = async (): Promise<() => Promise<void>> => {
      const text = await readFile(config, "utf8");
      const worker = (await askHaproxy(text))?.pid ?? 0;
      const thief = createServer((socket) => socket.destroy());
      cleanups.push(() => thief.close());
      const listens = async (): Promise<boolean> =>
        await new Promise((resolve) => {
          thief.once("error", () => resolve(false)).listen(other, "0.0.0.0", () => resolve(true));
        });
      // As a new worker does that cannot start.
      process.kill(worker, "SIGTTOU");
      await expect.poll(listens, { timeout: 30_000 }).toBe(true);
      process.kill(worker, "SIGTTIN");
      const lost = async (): Promise<readonly string[]> => [...(await lostSections(text))];
      await expect.poll(lost, { timeout: 30_000 }).toEqual([`loser-${other}`]);
      return async () => void (await new Promise((resolve) => thief.close(resolve)));
    };

    const giveBack = await steal();
    await giveBack();
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await ask(other)).toBe("neighbour");

    const giveBackLater = await steal();
    serve(app("/loser", other), app("/late", late));
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect([await ask(port), await ask(late)]).toEqual(["neighbour", "neighbour"]);
    expect(lines).toContainEqual(
      expect.stringMatching('^app "/loser": .*another program on this node listens there'),
    );
    await giveBackLater();
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    expect(await ask(other)).toBe("neighbour");
  });

  test("who listens as HAProxy once did, beside others, gets none of its connections", async () => {
    const listenBeside = async (wanted: number): Promise<unknown> => {
      const thief = createServer((socket) => socket.destroy());
      cleanups.push(() => thief.close());
      return await new Promise((resolve) => {
        thief
          .once("error", resolve)
          .listen({ port: wanted, host: "0.0.0.0", reusePort: true }, () => resolve("listens"));
      });
    };
    serve();
    const bridge = new Bridge(options);
    await bridge.sync();
    expect(await listenBeside(port)).toMatchObject({ code: "EADDRINUSE" });
    expect(await listenBeside(other)).toBe("listens");
    serve(app("/late", other));
    await bridge.sync();
    expect(lines).toContainEqual(
      expect.stringMatching('^app "/late": .*another program on this node listens there'),
    );
    await expectNeighbourServedNowAndLater();
  });

  test("a certificate that is gone when HAProxy starts next costs only its own app", async () => {
    const certificate = join(folder, "site.pem");
    makeCertificate(certificate);
    serve(app("/tls", other, { labels: { HAPROXY_0_SSL_CERT: certificate } }));
    const bridge = new Bridge(options);
    await bridge.sync();
    expect(lines.join()).not.toContain("/tls");
    await rm(certificate);
    expect(await haproxy.restart()).toBe(false);
    await bridge.sync();
    expect(lines).toContainEqual(expect.stringMatching('^app "/tls": left out'));
    await expectNeighbourServedNowAndLater();
  });

  test("a HAProxy whose socket was removed is not taken for another program", async () => {
    serve();
    const bridge = new Bridge(options);
    await bridge.sync();
    await rm(join(folder, "admin.sock"));
    serve(app("/late", other));
    await bridge.sync();
    expect([await ask(port), await ask(other)]).toEqual(["neighbour", "neighbour"]);
    expect(lines.join()).not.toContain("another program");
    await expectNeighbourServedNowAndLater();
  });

  test("a bad file among the front's certificates costs neither the others nor any app", async () => {
    const certificates = join(folder, "certificates");
    await mkdir(certificates);
    const [good, bad] = [join(certificates, "good.pem"), join(certificates, "bad.pem")];
    makeCertificate(good);
    const [frontPort = 0, httpsPort = 0] = await freePorts(2);
    const haproxyOptions = { ...options.haproxy, frontPort, appIdPort: null };
    // Port 443 may be somebody else's here.
    const template = haproxyTemplate.replace("bind *:443", `bind 127.0.0.1:${httpsPort}`);
    const bridge = new Bridge({
      ...options,
      certificates: [certificates],
      haproxy: haproxyOptions,
      template,
    });
    const shown = async (): Promise<string | undefined> => {
      const socket = connectTls({ port: httpsPort, host: "127.0.0.1", rejectUnauthorized: false });
      await once(socket, "secureConnect");
      const { subject } = socket.getPeerCertificate();
      socket.destroy();
      return String(subject.CN);
    };
    serve();
    await bridge.sync();
    expect(await shown()).toBe("x");
    await writeFile(bad, "half a certificate");
    serve(app("/late", other));
    await bridge.sync();
    expect([await shown(), await ask(other)]).toEqual(["x", "neighbour"]);
    expect(lines).toContainEqual(expect.stringContaining(`the certificate ${bad} is left out`));
    await expectNeighbourServedNowAndLater();
    await rm(bad);
    await bridge.sync();
    expect(await readFile(config, "utf8")).toContain(`crt ${certificates} `);
    makeCertificate(good, "renewed");
    await bridge.sync();
    expect(await shown()).toBe("renewed");
  });

  test("without Marathon a dead HAProxy is started with all that can be had", async () => {
    serve(app("/loser", other));
    await new Bridge(options).sync();
    await haproxy.kill();
    await listenOn(other);
    marathon.status = 503;
    expect(await new Bridge(options).sync()).toMatchObject({ outcome: "away" });
    await expectNeighbourServedNowAndLater();
  });

  test("a dead HAProxy is started though no new file can be written", async () => {
    serve();
    const bridge = new Bridge(options);
    await bridge.sync();
    await mkdir(`${config}.new`);
    await haproxy.kill();
    expect(await bridge.sync()).toMatchObject({ outcome: "away" });
    await expectNeighbourServedNowAndLater();
  });

  test("one whose socket was removed is not reloaded for ever though no new file can be written", async () => {
    serve();
    const told = join(folder, "told");
    const reload = ["sh", "-c", 'printf x >> "$0"; exec "$@"', told, ...haproxy.reload];
    const bridge = new Bridge({ ...options, reload });
    await bridge.sync();
    const reloads = await readFile(told, "utf8");
    await mkdir(`${config}.new`);
    await rm(join(folder, "admin.sock"));
    expect(await bridge.sync()).toMatchObject({ outcome: "away" });
    expect(await readFile(told, "utf8")).toBe(reloads);
    expect(await ask(port)).toBe("neighbour");
  });

  test("instances come and go without a reload, and requests reach those that are there", async () => {
    const servers = await Promise.all(
      ["first", "second"].map(async (text) => {
        const server = createHttpServer({
          limits: { closeGraceMs: 20 },
          routes: [{ method: "GET", path: "/", handle: () => textResponse(200, text) }],
        });
        cleanups.push(() => server.close());
        return (await server.listen(0, "127.0.0.1")).port;
      }),
    );
    const www = (
      ...instances: readonly (readonly [id: string, port: number | undefined, more?: JsonObject])[]
    ) =>
      serve(
        app("/www", other, {
          tasks: instances.map(([id, at = 0, more]) => ({ id, host: "127.0.0.1", ports: [at], ...more })),
        }),
      );
    const bridge = new Bridge(options);
    www(["www.1", servers[0]]);
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    const before = await askHaproxy(await readFile(config, "utf8"));
    www(["www.1", servers[0]], ["www.2", servers[1]]);
    expect(await bridge.sync()).toEqual({ outcome: "adjusted" });
    expect(new Set([await ask(other), await ask(other), await ask(other)])).toEqual(
      new Set(["first", "second"]),
    );
    www(["www.2", servers[1]]);
    expect(await bridge.sync()).toEqual({ outcome: "adjusted" });
    expect([await ask(other), await ask(other)]).toEqual(["second", "second"]);
    expect(await bridge.sync()).toEqual({ outcome: "unchanged" });
    expect((await askHaproxy(await readFile(config, "utf8")))?.pid).toBe(before?.pid);
    // Whoever starts HAProxy anew has the same.
    expect(await haproxy.restart()).toBe(true);
    expect(await ask(other)).toBe("second");
    expect(await bridge.sync()).toEqual({ outcome: "unchanged" });
  });

  test("a bridge that starts anew after such a change still knows the ports of other programs", async () => {
    await listenOn(other);
    const bridge = new Bridge(options);
    serve(app("/loser", other));
    await bridge.sync();
    const tasks = [{ id: "neighbour.2", host: "127.0.0.1", ports: [backendPort] }];
    marathon.answer = { apps: [app("/neighbour", port, { tasks }), app("/loser", other)] };
    expect(await bridge.sync()).toEqual({ outcome: "adjusted" });
    vi.resetModules();
    const anew = await import("../../../src/scheduler/discovery/bridge.ts");
    expect((await new anew.Bridge(options).render()).text).not.toContain(`bind *:${other}`);
  });

  test("a host that an older configuration broke is healed", async () => {
    serve();
    await new Bridge(options).sync();
    const good = await readFile(config, "utf8");
    await haproxy.kill();
    await writeFile(config, `${good}\nlisten old\n    bind 10.99.99.99:10005\n    server x 127.0.0.1:1\n`);
    expect(await haproxy.restart()).toBe(false);
    marathon.status = 503;
    await new Bridge(options).sync();
    await expectNeighbourServedNowAndLater();
  });

  test("a process that ended before it heard of HAProxy leaves a file behind that runs", async () => {
    serve();
    await new Bridge(options).sync();
    await rename(config, `${config}.former`);
    await writeFile(config, "global\n    no such word\n");
    marathon.status = 503;
    await new Bridge(options).sync();
    expect(await readdir(folder)).toEqual(["admin.sock", "haproxy.cfg", "haproxy.pid"]);
    await expectNeighbourServedNowAndLater();
  });

  test("a template that cannot be loaded leaves the last good file, and is not tried again at once", async () => {
    serve();
    await new Bridge(options).sync();
    const good = await readFile(config, "utf8");
    const tried = join(folder, "tried");
    const check = ["sh", "-c", `printf x >> "$0"; exec haproxy -c -q -f "$1"`, tried];
    const bridge = new Bridge({ ...options, check, template: "global\n    no such word\n" });
    expect(await bridge.sync()).toMatchObject({ outcome: "refused", by: "check" });
    const tries = await readFile(tried, "utf8");
    expect(await bridge.sync()).toMatchObject({ outcome: "refused", by: "check" });
    expect(await readFile(tried, "utf8")).toBe(tries);
    expect(await readFile(config, "utf8")).toBe(good);
    expect(lines.filter((line) => line.includes("haproxy refuses"))).toHaveLength(1);
    await expectNeighbourServedNowAndLater();
  });

  test.each<[string, number, JsonValue]>([
    ["an error", 503, { message: "no" }],
    ["something else", 200, { message: "hi" }],
    ["a string", 200, "<html>"],
  ])("%s instead of apps leaves the last good file", async (_, status, answer) => {
    serve();
    const bridge = new Bridge(options);
    await bridge.sync();
    Object.assign(marathon, { status, answer });
    expect(await bridge.sync()).toMatchObject({ outcome: "away" });
    expect(await bridge.sync()).toMatchObject({ outcome: "away" });
    expect(lines.filter((line) => line.includes("no Marathon answers"))).toHaveLength(1);
    expect(await ask(port)).toBe("neighbour");
  });

  // Only root may start HAProxy as its own user.
  test.skipIf(because(whyNotRoot))(
    "as cron starts it, with a PATH that lacks haproxy, it does the same",
    async () => {
      serve();
      const bridge = join(folder, "bridge.json");
      const [adminSocket, statsPort] = [join(folder, "admin.sock"), other];
      await writeFile(
        bridge,
        JSON.stringify({
          marathons: [marathon.url],
          config,
          adminSocket,
          statsPort,
          taskPorts: [],
          reload: haproxy.reload,
        }),
      );
      const main = join(import.meta.dirname, "../../../src/cluster/runtime/daemon-main.ts");
      const child = spawn(process.execPath, [main, "haproxy-bridge", "--once", `--config=${bridge}`], {
        env: { PATH: "/usr/bin:/bin" },
        stdio: "inherit",
      });
      expect(await new Promise((resolve) => child.once("close", resolve))).toBe(0);
      expect(await ask(port)).toBe("neighbour");
    },
  );

  test("the first Marathon that answers serves, and is asked first from then on", async () => {
    const second = await new FakeMarathon().start();
    cleanups.push(() => second.stop());
    second.answer = { apps: [app("/neighbour", port)] };
    const bridge = new Bridge({
      ...options,
      marathons: ["http://127.0.0.1:1", marathon.url, `${second.url}/`],
    });
    marathon.status = 502;
    expect(await bridge.sync()).toEqual({ outcome: "replaced" });
    marathon.asked = 0;
    await bridge.sync();
    expect([marathon.asked, second.asked]).toEqual([0, 2]);
  });

  test("running, it follows events at once, wherever the leader is, and stops when told", async () => {
    const leader = await new FakeMarathon().start();
    cleanups.push(() => leader.stop());
    marathon.leader = leader.url;
    serve();
    const running = runBridge({ ...options, pollIntervalMs: 60_000, quietMs: 20 });
    cleanups.push(() => running.stop());
    await eventually(async () => leader.followers.size > 0 && (await ask(port)) !== undefined);
    await pause(100);
    serve(app("/second", other));
    const askedBefore = marathon.asked;
    for (let left = 5; left > 0; left--) leader.tell();
    await eventually(async () => (await ask(other)) === "neighbour");
    expect(marathon.asked - askedBefore).toBeLessThanOrEqual(2);
  });

  test("running, it starts a HAProxy that has died, though nothing changes", async () => {
    serve();
    const numbers = `${config}.prom`;
    const running = runBridge({ ...options, pollIntervalMs: 60_000, numbers });
    cleanups.push(() => running.stop());
    await eventually(async () => (await ask(port)) === "neighbour");
    await eventually(async () =>
      /^haproxy_bridge_in_step_timestamp_seconds \d{10}\..*problems 0\n.*reloads_total 1\n/s.test(
        await readFile(numbers, "utf8"),
      ),
    );
    await haproxy.kill();
    await eventually(async () => (await ask(port)) === "neighbour");
  });

  test("without events, polling finds what has changed", async () => {
    marathon.leader = "http://127.0.0.1:1";
    const running = runBridge({ ...options, pollIntervalMs: 30 });
    cleanups.push(() => running.stop());
    await eventually(async () => (await askHaproxy(await readFile(config, "utf8"))) !== undefined);
    serve();
    await eventually(async () => (await ask(port)) === "neighbour");
    await eventually(async () => lines.some((line) => line.includes("polling goes on")));
  });
});

async function eventually(probe: () => Promise<boolean>): Promise<void> {
  for (let left = 2_000; left > 0; left--) {
    if (await probe().catch(() => false)) return;
    await pause(10);
  }
  throw new Error("it did not come");
}

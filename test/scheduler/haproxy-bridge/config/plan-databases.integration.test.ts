import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import { saveServerStates } from "../../../../src/scheduler/haproxy-bridge/runtime/server-states.ts";
import { readServedApps } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { checkHaproxy, haproxyVersion, startHaproxy, whyNoHaproxy } from "../../../support/haproxy.ts";
import { because } from "../../../support/skip-reasons.ts";
import {
  backendPort,
  cleanups,
  config,
  folder,
  makeCertificate,
  options,
  other,
  port,
  useHaproxyFixture,
} from "../bridge-fixture.ts";
import { runtimeApi } from "../proxied-apps.ts";

const addresses = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];
const timeout = 20_000;

/** Without nftables, the VIP is the listener's own address and port. */
function render(database) {
  const portDefinitions = [{ port: 5432, labels: { VIP_0: `/db.shop:${port}` } }];
  const tasks = [{ id: "client", host: "127.0.0.1", ports: [31_000] }];
  const apps = readServedApps({ apps: [{ id: "/shop/db", portDefinitions, tasks, database }] });
  const vips = {
    network: "127.0.0.0/24",
    listenPort: port,
    assigned: [{ name: "db.shop", group: "/shop", offset: 1 }],
  };
  const rendered = renderHaproxy(apps, { ...options.haproxy, vips, haproxyVersion });
  writeFileSync(config, rendered.text);
  return rendered;
}

/** Each host answers a message with its address. `check` answers a health check. */
async function start(check) {
  makeCertificate(join(folder, "patroni.pem"));
  const pem = readFileSync(join(folder, "patroni.pem"));
  for (const address of addresses) {
    const patroni = createHttpsServer({ key: pem, cert: pem }, async ({ url }, response) =>
      response.writeHead(url === "/primary" ? await check(address) : 404).end(),
    );
    const postgres = createServer((socket) =>
      socket.on("error", () => undefined).on("data", () => socket.write(address)),
    );
    await Promise.all([
      once(patroni.listen(other, address), "listening"),
      once(postgres.listen(backendPort, address), "listening"),
    ]);
    cleanups.push(
      () => postgres.close(),
      () => patroni.close().closeAllConnections(),
    );
  }
  const { text } = render({ addresses, port: backendPort, healthPort: other });
  const haproxy = startHaproxy(config);
  cleanups.push(haproxy.stop);
  await expect.poll(() => runtimeApi("show info"), { timeout }).toContain("Pid");
  return { haproxy, text };
}

function session() {
  const socket = connect(port, "127.0.0.1").on("error", () => undefined);
  cleanups.push(() => socket.destroy());
  const closed = new Promise((resolve) => socket.on("close", () => resolve("closed")));
  const ask = () =>
    Promise.race([
      closed,
      new Promise((resolve) => socket.once("data", (data) => resolve(`${data}`)).write("?")),
    ]);
  return { ask, closed };
}

const states = async () =>
  [...(await runtimeApi("show stat -1 4 -1")).matchAll(/^vip:databases,(?:[^,]*,){16}([^,]*)/gm)]
    .map(([, state]) => state)
    .join();
const untilStates = (expected) => expect.poll(states, { timeout }).toBe(expected);

describe.skipIf(because(whyNoHaproxy))("a managed database's VIP", () => {
  useHaproxyFixture();

  test("follows the primary, and closes the sessions of the former one", async () => {
    let primary = addresses[1];
    await start((address) => (address === primary ? 200 : 503));
    await untilStates("DOWN,UP,DOWN");
    const first = session();
    expect(await first.ask()).toBe(addresses[1]);
    primary = undefined;
    await first.closed;
    expect(await session().ask()).toBe("closed");
    const waiting = session().ask();
    await expect.poll(() => runtimeApi("show sess")).toContain("be=vip:databases");
    await runtimeApi(`disable health vip:databases/${addresses[0]}:${backendPort}`);
    await runtimeApi(`set server vip:databases/${addresses[0]}:${backendPort} health up`);
    expect(await waiting).toBe(addresses[0]);
    await runtimeApi(`enable health vip:databases/${addresses[0]}:${backendPort}`);
    primary = addresses[2];
    await untilStates("DOWN,DOWN,UP");
    expect(await session().ask()).toBe(addresses[2]);
  }, 60_000);

  test("keeps its sessions through two failed checks", async () => {
    const failures = [];
    await start((address) => (address === addresses[0] ? (failures.shift() ?? 200) : 503));
    await untilStates("UP,DOWN,DOWN");
    const open = session();
    await open.ask();
    failures.push(503, 503, 200);
    await expect.poll(() => failures, { timeout }).toEqual([]);
    expect(await open.ask()).toBe(addresses[0]);
  }, 60_000);

  test("leads to no replica before the first checks, after a start or a reload", async () => {
    let gate = Promise.withResolvers();
    const { haproxy, text } = await start(async (address) => {
      await gate.promise;
      return address === addresses[2] ? 200 : 503;
    });
    const early = addresses.map(() => session().ask());
    await expect.poll(() => runtimeApi("show sess")).toContain("be=vip:databases");
    gate.resolve();
    for (const answer of await Promise.all(early)) expect([addresses[2], "closed"]).toContain(answer);
    await untilStates("DOWN,DOWN,UP");
    const open = session();
    await open.ask();
    const pid = async () => /^Pid: \d+/m.exec(await runtimeApi("show info"))[0];
    const before = await pid();
    await saveServerStates(text);
    gate = Promise.withResolvers();
    process.kill(Number(haproxy.reloadCommand.at(-1)), "SIGUSR2");
    await expect.poll(pid, { timeout }).not.toBe(before);
    expect(await states()).toBe("DOWN,DOWN,UP");
    expect([await session().ask(), await open.ask()]).toEqual([addresses[2], addresses[2]]);
  }, 60_000);

  test.each([
    [{ addresses: ["10.0.0.1", "fd00::2"], port: 956, healthPort: 957 }, []],
    [{ addresses: [] }, [expect.stringContaining("[cluster_databases]")]],
    [{ addresses: ["a\nb"], port: 956, healthPort: 957 }, [expect.stringContaining("invalid address")]],
  ])(
    "has a valid configuration without the app's instance or service port for %j",
    async (database, expected) => {
      const { text, problems } = render(database);
      expect(problems.map(({ what }) => what)).toEqual(expected);
      expect(text).not.toMatch(/:5432|:31000/);
      expect(await checkHaproxy(config)).not.toContain("vip:databases");
    },
  );
});

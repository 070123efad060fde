/** Checks whether a host's daemons respond, over HTTP from the host itself. */
import { once } from "node:events";
import { type AddressInfo, createServer as createPlainServer } from "node:net";
import { duplexPair } from "node:stream";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { parseHostIdentity, readHostIdentity } from "../../../../src/cluster/client/host-identity.ts";
import { queryDaemons, queryOtherMaster } from "../../../../src/cluster/probe/daemons/query-daemons.ts";
import { services } from "../../../../src/cluster/services/services.ts";
import { NoForwardingError } from "../../../../src/provisioning/transport/dial.ts";
import { openSession } from "../../../../src/provisioning/transport/open-session.ts";
import type { Session } from "../../../../src/provisioning/transport/session.ts";
import { createServer } from "../../../../src/scheduler/http/http-server.ts";
import { textResponse } from "../../../../src/scheduler/http/response.ts";
import { localPlan } from "../../../provisioning/transport/session-helpers.ts";
import { now } from "../../operations/support/cluster-reports.ts";
import { snapshotOf, unit } from "../../operations/support/fake-probe-output.ts";

let status = 200;
const daemon = createServer({
  routes: [{ method: "GET", path: "/ping", handle: () => textResponse(status, "pong") }],
  limits: { closeGraceMs: 50 },
});
let port = 0;
let host: Session;
beforeAll(async () => {
  port = (await daemon.listen(0, "127.0.0.1")).port;
  host = await openSession(localPlan);
});
afterAll(async () => {
  await host.close();
  await daemon.close();
});

/** Returns the report for a Marathon with these unit properties that listens on `onPort`. */
async function marathon(more: Readonly<Record<string, string>> = {}, onPort = port) {
  const said = { "words marathon.service": "error[bad-flag]: Cannot read /etc/marathon/conf/zk" };
  const address = `mesos-master-ip=127.0.0.1\nmarathon-http_port=${onPort}`;
  const around = {
    services,
    depth: "services",
    masters: [],
    isMaster: false,
    now: () => now,
    answerMs: 3_000,
  } as const;
  const found = await queryDaemons(
    host,
    snapshotOf({ units: unit("marathon", more), address, ...said }),
    around,
  );
  return found.services[0];
}

test.each([
  // A daemon that asks for a password is alive.
  [200, "active"],
  [401, "active"],
  [503, "unhealthy"],
])(
  "a daemon that asks for a password is healthy, and one that returns a server error is not (HTTP %i; state: %s)",
  async (answered, state) => {
    status = answered;
    expect(await marathon()).toMatchObject({ state, ...(state === "unhealthy" && { said: "HTTP 503" }) });
  },
);

test("an unresponsive daemon is unhealthy unless it just started, and a crashing one shows its logged error", async () => {
  expect(await marathon({}, 1)).toMatchObject({
    state: "unhealthy",
    said: expect.stringContaining("ECONNREFUSED"),
  });
  const young = { ExecMainStartTimestamp: "Fri 2026-01-02 03:04:00 UTC" };
  expect((await marathon(young, 1))?.state).toBe("starting");
  const restarted = await marathon({ NRestarts: "3" }, 1);
  expect(restarted?.said).toBe("Cannot read /etc/marathon/conf/zk");
});

test("a daemon that is not running is not queried", async () => {
  status = 200;
  expect((await marathon({ ActiveState: "failed" }))?.state).toBe("failed");
});

test("a host identity is a key and certificate followed by the trusted CAs; other output is rejected", () => {
  const end = "-----END CERTIFICATE-----\n";
  const [host, ca] = [`-----BEGIN PRIVATE KEY-----\ncertificate\n${end}`, `authority\n${end}`].map((text) =>
    Buffer.from(text),
  );
  expect(parseHostIdentity(Buffer.from(`${host}${ca}`))).toEqual({ key: host, cert: host, ca });
  const others = [undefined, "missing\n", `${ca}missing\n`, `${ca}${ca}`, `${host}missing\n`];
  expect(others.map((said) => parseHostIdentity(said === undefined ? said : Buffer.from(said)))).toEqual(
    others.map(() => undefined),
  );
});

test("a missing host certificate is reported as such, not as a lack of root access", async () => {
  const answers = ["", "missing\n"].map((text) => [{ code: 0, stdout: Buffer.from(text) }]);
  const session = { shell: async () => ({ exchange: async () => answers.shift() }) } as unknown as Session;
  await expect(readHostIdentity(session, null)).rejects.toThrow("is missing or corrupt");
});

test.each([
  ["Zookeeper version: 3.8\nMode: follower\n", "follower"],
  ["Mode: standalone\n", "standalone"],
  ["Mode: observer\n", "observer"],
  ["This ZooKeeper instance is not currently serving requests\n", "none"],
])("a master's ZooKeeper that responds %j has the mode %s", async (said, mode) => {
  const zooKeeper = createPlainServer((socket) =>
    socket.once("data", (word) => socket.end(`${word}` === "srvr" ? said : "")),
  );
  onTestFinished(() => void zooKeeper.close());
  await once(zooKeeper.listen(0, "127.0.0.1"), "listening");
  const addresses = new Map([["zookeeper", `${(zooKeeper.address() as AddressInfo).port}`]]);
  const around = {
    services,
    depth: "services",
    masters: [],
    isMaster: true,
    now: () => now,
    answerMs: 3_000,
  } as const;
  expect((await queryDaemons(host, { ...snapshotOf({}), services: [], addresses }, around)).zooKeeper).toBe(
    mode,
  );
});

test("if sshd forbids TCP forwarding, the probe reports that and leaves the ZooKeeper's mode unknown", async () => {
  const session = { dial: () => Promise.reject(new NoForwardingError()) } as unknown as Session;
  const around = { services, masters: [], isMaster: true, now: () => now, answerMs: 3_000 };
  const answers = await queryDaemons(
    session,
    { ...snapshotOf({}), services: [] },
    { ...around, depth: "status" },
  );
  expect(answers).toMatchObject({
    zooKeeper: undefined,
    trouble: { said: expect.stringContaining("needs SSH TCP forwarding") },
  });
});

test("masters with a resolved address are probed before masters that need a possibly slow name lookup", async () => {
  const events: string[] = [];
  const session = {
    async tcp({ host, port }: { host: string; port: number }) {
      events.push(`to ${host}`);
      await Promise.resolve();
      events.push(`from ${host}`);
      return { open: port !== 2181 };
    },
    http: async () => ({ status: 200 }),
  } as unknown as Session;
  const printed = snapshotOf({ "name m1": "10.0.0.1 STREAM m1", "name m2": "" });
  const masters = ["m2", "m1"];
  const around = { services, masters, isMaster: false, now: () => now, answerMs: 3_000 };
  const { shutPorts } = await queryDaemons(
    session,
    { ...printed, services: [] },
    { ...around, depth: "doctor" },
  );
  expect(new Set(events)).toEqual(new Set(["to 10.0.0.1", "from 10.0.0.1", "to m2", "from m2"]));
  expect(events.indexOf("to m2")).toBe(events.lastIndexOf("from 10.0.0.1") + 1);
  expect(shutPorts.map(({ host, port }) => `${host}:${port}`)).toEqual(["m1:2181", "m2:2181"]);
});

test("a ZooKeeper that never replies counts as not serving, and its connection is closed", async () => {
  const [near, far] = duplexPair();
  const patience = new AbortController();
  const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(patience.signal);
  onTestFinished(() => timeout.mockRestore());
  far.once("data", () => patience.abort());
  const around = { services, masters: [], isMaster: true, now: () => now, answerMs: 3_000 };
  const answers = await queryDaemons({ dial: async () => near } as unknown as Session, snapshotOf({}), {
    ...around,
    depth: "services",
  });
  expect([answers.zooKeeper, answers.trouble, near.destroyed]).toEqual(["none", undefined, true]);
});

test.each([
  ["03:03:46", "starting"],
  ["03:03:45", "unhealthy"],
])("a daemon has 20 seconds to start responding: one started at %s is %s", async (time, state) => {
  status = 503;
  expect((await marathon({ ExecMainStartTimestamp: `Fri 2026-01-02 ${time} UTC` }))?.state).toBe(state);
});

test("a daemon is not reported as unhealthy if the connection to its host broke", async () => {
  const session = { http: async () => ({ status: -1, failedBy: "connection" }) } as unknown as Session;
  const around = { services, masters: [], isMaster: false, now: () => now, answerMs: 3_000 };
  const answers = await queryDaemons(session, snapshotOf({ units: unit("marathon") }), {
    ...around,
    depth: "services",
  });
  expect(answers.services).toMatchObject([{ state: "active" }]);
});

test("querying another master returns nothing if none of its daemons responds", async () => {
  const session = {
    tcp: async () => ({ open: false }),
    dial: () => Promise.reject(new Error("refused")),
    http: async () => ({ status: -1, failure: "refused" }),
  } as unknown as Session;
  expect(await queryOtherMaster(session, snapshotOf({}), { host: "m2", timeoutMs: 3_000 })).toEqual({});
});

test("a master behind NAT is probed at its private address and reported by its inventory name", async () => {
  const nodes = JSON.stringify({ format: 1, nodes: { "203.0.113.1": { hostname: "10.0.0.1" } } });
  const tcp = vi.fn(async () => ({ open: false, failedBy: "timeout" }));
  const session = { tcp, dial: () => Promise.reject(new Error("closed")) };
  const around = {
    services,
    depth: "election",
    masters: ["203.0.113.1"],
    isMaster: true,
    now: () => now,
    answerMs: 100,
  };
  const { shutPorts } = await queryDaemons(session, snapshotOf({ nodes }), around);
  expect(new Set(tcp.mock.calls.map(([request]) => request.host))).toEqual(new Set(["10.0.0.1"]));
  expect(new Set(shutPorts.map((each) => each.host))).toEqual(new Set(["203.0.113.1"]));
});

import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { json as readJson } from "node:stream/consumers";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { formatUsers, hashPassword } from "../../../../src/scheduler/http/access/users.ts";
import { newKeyFile } from "../../../../src/scheduler/marathon/secrets/keyring.ts";
import { TestCa } from "../../../support/certificates.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const [clusterCa, databaseCa] = [new TestCa(), new TestCa()];
const trusted = getCACertificates();
const addresses = { d1: "127.0.0.1", d2: "127.0.0.2" };
const replica = {
  role: "replica",
  state: "running",
  disk: { totalBytes: 2, freeBytes: 1 },
  unreachableVoters: [],
};
const database = (id) => ({ id, name: "n", owner: "o", bytes: 1, replaced: [] });
const operation = (id, databases) => ({ id, action: "restore", databases, state: "done", message: "" });
const primary = (more = {}) => ({
  ...replica,
  role: "primary",
  primary: {
    majorVersion: 15,
    replication: "synchronous",
    replicas: [],
    databases: [database("/shop/db"), database("/blog/db")],
    backups: {},
    operations: [],
    ...more,
  },
});
const definition = { id: "/shop/db", name: "shop", owner: "shop", password: "hunter2", dryRun: false };

let [tlsDirectory, hostPem, clientPem, settingsFile, port] = ["", "", "", "", 0];
let [statuses, received, refusal, log, servers, marathon, options] = [];

const pemIn = (directory) => join(directory, "host.pem");
function writeSettings(hosts = addresses) {
  const ports = { postgres: 956, health: 957, control: port };
  const caFile = join(clientPem, "../ca.pem");
  writeFileSync(
    settingsFile,
    JSON.stringify({ format: 1, hosts, ports, certificateFile: clientPem, caFile }),
  );
}

async function startHost(name, listenPort) {
  const [pem, ca] = [readFileSync(hostPem), databaseCa.certificates.all];
  const server = createServer({ key: pem, cert: pem, ca, requestCert: true }, async (request, response) => {
    const body = await readJson(request);
    const send = (status, json) =>
      response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(json));
    if (request.url === "/status") return statuses[name] && send(200, await statuses[name]);
    received.push([name, request.url, body]);
    if (refusal) return send(409, { error: refusal });
    return send(200, { isNew: true, primary: "d2", ...operation("1", []) });
  });
  servers.push(server);
  await once(server.listen(listenPort, addresses[name] ?? "127.0.0.3"), "listening");
  return server.address().port;
}

async function call(user, method, path, body) {
  const headers = { Authorization: `Bearer ${user}.secret`, "Content-Type": "application/json" };
  const response = await fetch(`${marathon.url}${path}`, { method, headers, body: JSON.stringify(body) });
  return { status: response.status, json: await response.json().catch(() => undefined) };
}
const list = async (user = "root") => (await call(user, "GET", "/v2/databases")).json;
const command = (user, name, body) => call(user, "POST", `/v2/databases/${name}`, body);
const deploy = (more) =>
  call("root", "PUT", "/v2/apps/shop/db?force=true", {
    cmd: "x",
    labels: { PROVISION_DATABASE: "postgres" },
    ...more,
  });
const passwords = () => received.filter(([, url]) => url === "/password").map(([, , body]) => body.password);

beforeAll(async () => {
  tlsDirectory = clusterCa.certify({ role: "master" });
  hostPem = pemIn(databaseCa.certify({ role: "master", names: "IP:127.0.0.1,IP:127.0.0.2" }));
  clientPem = pemIn(databaseCa.certify({ role: "master" }));
  const password = await hashPassword("secret");
  const users = {
    root: { rights: "admin", groups: ["/"], password },
    ann: { rights: "deploy", groups: ["/shop"], password },
    eve: { rights: "read", groups: ["/shop"], password },
  };
  writeFileSync(join(tlsDirectory, "users"), formatUsers(users));
  setDefaultCACertificates([clusterCa.certificates.all]);
});

beforeEach(async () => {
  [statuses, received, refusal, log, servers] = [{ d1: replica, d2: primary() }, [], undefined, [], []];
  port = await startHost("d1", 0);
  await startHost("d2", port);
  const directory = mkdtempSync(join(clusterCa.folder, "marathon-"));
  settingsFile = join(directory, "marathon.json");
  writeFileSync(join(directory, "key"), newKeyFile(0));
  writeSettings();
  options = {
    tls: HostTls.in(tlsDirectory),
    store: new MemoryStore(),
    databaseSettingsFile: settingsFile,
    secretsKeyFile: join(directory, "key"),
    log: (line) => log.push(line),
  };
  marathon = await marathonWithoutMesos(options);
  await list();
});

afterEach(async () => {
  await marathon.stop();
  for (const server of servers) server.close().closeAllConnections();
});

afterAll(() => {
  setDefaultCACertificates(trusted);
  for (const ca of [clusterCa, databaseCa]) ca.remove();
});

test("the list is fresh, and has only the user's databases and operations", async () => {
  const operations = [
    operation("own", ["/shop/db"]),
    operation("both", ["/shop/db", "/blog/db"]),
    operation("all", []),
  ];
  statuses.d2 = primary({ operations });
  expect((await list()).primary).toMatchObject({ host: "d2", operations });
  expect(await list("eve")).toMatchObject({
    hosts: [{ name: "d1", status: replica }, { name: "d2" }],
    primary: { databases: [{ id: "/shop/db" }], operations: [{ id: "own" }] },
  });
});

test("a silent host, and one whose certificate names another address, are listed as failed", async () => {
  statuses = { d2: primary(), d3: primary({ change: { from: "d2", at: 9, isPlanned: false } }) };
  await startHost("d3", port);
  writeSettings({ ...addresses, d3: "127.0.0.3" });
  expect(await list()).toMatchObject({
    hosts: [
      { failure: expect.stringContaining("d1 does not respond") },
      {},
      { failure: expect.stringContaining("altnames") },
    ],
    primary: { host: "d2" },
  });
});

test("a primary that responds slowly is still found", async () => {
  statuses = { d1: new Promise((resolve) => setTimeout(resolve, 3_000, primary())), d2: replica };
  expect((await list()).primary).toMatchObject({ host: "d1" });
});

test("of two primaries, the one with the newer change gets the command", async () => {
  statuses = { d1: primary(), d2: primary({ change: { from: "d1", at: 9, isPlanned: false } }) };
  expect(await command("ann", "create", definition)).toEqual({ status: 200, json: { isNew: true } });
  expect(received).toEqual([["d2", "/create", definition]]);
  expect(log.join("\n")).toMatch(/audit .*"user":"ann".*databases\/create","about":"\/shop\/db"/);
  expect(log.join("\n")).not.toContain("hunter2");
});

test("a refusal and a missing primary are reported", async () => {
  refusal = "The name is taken";
  expect(await command("ann", "create", definition)).toEqual({ status: 409, json: { message: refusal } });
  await list();
  statuses.d2 = replica;
  expect((await command("root", "backup", {})).status).toBe(503);
});

test("the settings file is read again, and a damaged one keeps the hosts", async () => {
  writeFileSync(settingsFile, "{");
  expect((await list()).hosts).toHaveLength(2);
  rmSync(settingsFile);
  expect(await list()).toEqual({ hosts: [] });
  expect((await command("root", "backup", {})).json.message).toContain("[cluster_databases]");
  writeFileSync(settingsFile, "{");
  expect((await list()).message).toContain(settingsFile);
});

test("commands beyond the user's rights, and invalid ones, reach no host", async () => {
  for (const [user, name, body, status] of [
    ["eve", "create", definition, 403],
    ["ann", "create", { ...definition, id: "/blog/db" }, 403],
    ["ann", "restore", { ids: ["/shop/db", "/blog/db"] }, 403],
    ["ann", "delete", { id: "/shop/../blog/db" }, 422],
    ["ann", "switchover", {}, 403],
    ["ann", "backup", {}, 403],
    ["ann", "verify", {}, 403],
    ["root", "create", { ...definition, id: "/previews/shop/x/db" }, 422],
    ["root", "delete", { id: "/shop/db", replace: "old" }, 422],
    ["root", "delete?dryRun=true", { id: "/shop/db" }, 400],
    ["root", "password", { id: "/shop/db", password: "x" }, 404],
  ])
    expect([name, body, (await command(user, name, body)).status]).toEqual([name, body, status]);
  expect(received).toEqual([]);
});

test("the routing view has the database hosts", async () => {
  await deploy();
  const { apps } = (await call("root", "GET", "/v2/apps?view=routing")).json;
  expect(apps[0].database).toEqual({ addresses: Object.values(addresses), port: 956, healthPort: 957 });
});

test("while its app exists, only a replaced database can be deleted", async () => {
  await deploy();
  expect((await command("ann", "delete", { id: "/shop/db" })).status).toBe(409);
  expect((await command("ann", "delete", { id: "/shop/db", replaced: "old" })).status).toBe(200);
  await call("root", "DELETE", "/v2/apps/shop/db?force=true");
  expect((await command("ann", "delete", { id: "/shop/db" })).status).toBe(200);
});

test("the password follows the definition, a rollback, its secret and a new leader", async () => {
  const sent = (...all) => vi.waitFor(() => expect(passwords()).toEqual(all), { timeout: 20_000 });
  const { version } = (await deploy({ env: { POSTGRES_PASSWORD: "a" } })).json;
  await sent("a");
  await call("root", "PUT", "/v2/secrets/shop/password", { value: "b" });
  await deploy({ env: { POSTGRES_PASSWORD: { secret: "s" } }, secrets: { s: { source: "/shop/password" } } });
  await sent("a", "b");
  await call("root", "PUT", "/v2/secrets/shop/password", { value: "c" });
  await sent("a", "b", "c");
  await call("root", "PUT", "/v2/apps/shop/db?force=true", { version });
  await sent("a", "b", "c", "a");
  await marathon.stop();
  marathon = await marathonWithoutMesos(options);
  await sent("a", "b", "c", "a", "a");
});

test("the password is set when the database appears, after a failure and after a restore", async () => {
  const afterPoll = (count) =>
    vi.waitFor(async () => expect(await list().then(passwords)).toHaveLength(count), { timeout: 20_000 });
  statuses.d2 = primary({ databases: [] });
  await list();
  await deploy({ env: { POSTGRES_PASSWORD: "hunter2" } });
  await afterPoll(0);
  [statuses.d2, refusal] = [primary(), "busy"];
  await list();
  await vi.waitFor(() => expect(log).toContain("cannot set the password of the database /shop/db: busy"), {
    timeout: 20_000,
  });
  refusal = undefined;
  await list();
  await vi.waitFor(() => expect(log).toContain("set the password of the database /shop/db"), {
    timeout: 20_000,
  });
  received = [];
  await afterPoll(0);
  statuses.d2 = primary({ operations: [operation("1", ["/shop/db"])] });
  await afterPoll(1);
  expect(log.join("\n")).not.toContain("hunter2");
});

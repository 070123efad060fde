import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { readBridgeConfig } from "../../../src/scheduler/haproxy-bridge/bridge-config.ts";
import { bridgeMain } from "../../../src/scheduler/haproxy-bridge/main.ts";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { TestCa } from "../../support/certificates.ts";

describe("bridge.json", () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "provision-bridge-config-"));
  });
  afterEach(() => rm(folder, { recursive: true }));

  const least = {
    marathons: ["http://m1:8080"],
    config: "/etc/haproxy/haproxy.cfg",
    reload: ["systemctl", "reload", "haproxy"],
  };
  const acme = { folder: "/acme", order: ["x"] };
  const write = async (content: unknown): Promise<string> => {
    const path = join(folder, "bridge.json");
    await writeFile(path, typeof content === "string" ? content : JSON.stringify(content));
    return path;
  };

  test("apiHost needs cluster TLS, the masters' CA, https:// masters and a certificate", async () => {
    const read = async (more: object) =>
      readBridgeConfig(await write({ ...least, apiHost: "a.example.com", ...more }));
    await expect(read({ apiHost: "a b" })).rejects.toThrow("expected a host name");
    await expect(read({})).rejects.toThrow("logins need cluster TLS");
    await expect(read({ tlsDir: folder })).rejects.toThrow("has no masters.pem");
    const ca = new TestCa();
    onTestFinished(() => ca.remove());
    const tlsDir = ca.certify({ role: "slave" });
    await expect(read({ tlsDir })).rejects.toThrow("has an http:// URL");
    const marathons = ["https://m1:8080"];
    await expect(read({ tlsDir, marathons })).rejects.toThrow("has no certificates");
    expect(await read({ tlsDir, marathons, acme })).toMatchObject({ apiHost: "a.example.com" });
  });

  test("the role's configuration is read, with the password and the template from their files", async () => {
    const file = async (name: string, text: string): Promise<string> => {
      await writeFile(join(folder, name), text);
      return join(folder, name);
    };
    const path = await write({
      ...least,
      template: await file("haproxy.cfg.hbs", "# größe {{connectTimeoutMs}}\n"),
      frontPort: null,
      statsPort: 9090,
      statsPasswordFile: await file("stats-password", "secret\n"),
      pollIntervalMs: 30_000,
    });
    expect(readBridgeConfig(path)).toMatchObject({
      ...least,
      template: "# größe {{connectTimeoutMs}}\n",
      pollIntervalMs: 30_000,
      haproxy: { frontPort: undefined, statsPort: 9090, statsPassword: "secret" },
    });
  });

  type Row = [string, unknown];
  test.each<Row>([
    ["no JSON", "{"],
    ["an unknown key", { ...least, port: 1 }],
    ["a host name as a trusted proxy", { ...least, proxyProtocolFrom: ["lb.example.com"] }],
    ["every address as a trusted proxy", { ...least, proxyProtocolFrom: ["0.0.0.0/0"] }],
    ["no Marathon", { ...least, marathons: [] }],
    ["an invalid Marathon URL", { ...least, marathons: ["m1:8080"] }],
    ["an invalid port", { ...least, frontPort: 70_000 }],
    ["the ingress on the app ID port", { ...least, frontPort: 9091 }],
    ["the ingress on the HTTPS port", { ...least, frontPort: 443, certificates: "/a.pem" }],
    ["the ingress on the statistics port", { ...least, frontPort: 9090, statsPasswordFile: "/dev/null" }],
    ["the ingress on the HTTPS port that ACME enables", { ...least, frontPort: 443, acme }],
    ["an invalid domain", { ...least, acme: { ...acme, domain: "a b" } }],
    ["the port 0", { ...least, statsPort: 0 }],
    ["no command", { ...least, reload: [] }],
    ["an empty command name", { ...least, reload: [""] }],
    ["an empty config path", { ...least, config: "" }],
    ["a poll interval that is too short", { ...least, pollIntervalMs: 999 }],
    ["a connect timeout that is too short", { ...least, connectTimeoutMs: 9 }],
    ["the port 65536", { ...least, statsPort: 65_536 }],
    ["a fractional port", { ...least, reservedPorts: [1.5] }],
    ["a range without an end", { ...least, taskPorts: [[1]] }],
    ["a host name as the listen address", { ...least, serviceAddress: "h.org" }],
    ["no check", { ...least, check: [] }],
    ["no order", { ...least, acme: { ...acme, order: [] } }],
    ["an unknown ACME key", { ...least, acme: { ...acme, mail: "a" } }],
    ["an uppercase domain", { ...least, acme: { ...acme, domain: "A.org" } }],
    ...["httpx://m", "xhttp://m"].map((url): Row => [url, { ...least, marathons: [url] }]),
    ...["", "/a b"].map((path): Row => [`certificates at "${path}"`, { ...least, certificates: [path] }]),
    ...["/", "run/a", "/a b"].flatMap((path): Row[] => [
      [`a socket at "${path}"`, { ...least, adminSocket: path }],
      [`ACME at "${path}"`, { ...least, acme: { ...acme, folder: path } }],
    ]),
    ["a file that is missing", { ...least, statsPasswordFile: "/nonexistent" }],
  ])("an invalid configuration (%s) is an error that names the file", async (_, content) => {
    const path = await write(content);
    expect(() => readBridgeConfig(path)).toThrow(ProvisionError);
    expect(() => readBridgeConfig(path)).toThrow(/"\//);
  });

  test.each([
    [
      { config: "c", reload: ["x"], pollIntervalMs: 1_000 },
      { config: "c", reload: ["x"], pollIntervalMs: 1_000 },
    ],
    [
      { frontPort: 1, statsPort: 65_535, connectTimeoutMs: 10 },
      { haproxy: { frontPort: 1, statsPort: 65_535, connectTimeoutMs: 10 } },
    ],
    [{}, { pollIntervalMs: 30_000, tls: undefined, haproxy: { groups: [] } }],
    [{ frontPort: 9091, appIdPort: null, serviceAddress: "fd00::1" }, { haproxy: { appIdPort: null } }],
    [{ frontPort: 9090 }, { haproxy: { frontPort: 9090 } }],
    [{ frontPort: 443, certificates: [] }, { haproxy: { frontPort: 443 } }],
    [{ appIdPort: 443, certificates: "/a.pem" }, { certificates: ["/a.pem"] }],
    [{ acme: { ...acme, domain: "" } }, { acme: { checksHosts: true }, haproxy: { acmeDomain: undefined } }],
    [{ acme: { ...acme, domain: "example.org" } }, { haproxy: { acmeDomain: "example.org" } }],
  ])("the settings %j are accepted", async (more, options) => {
    expect(readBridgeConfig(await write({ ...least, ...more }))).toMatchObject(options);
  });

  test("each setting is passed to the bridge under its own name", async () => {
    const authority = new TestCa();
    onTestFinished(() => authority.remove());
    const credentialsFile = join(folder, "credentials");
    await writeFile(credentialsFile, "ann:one\n");
    const own = {
      ...least,
      marathons: ["http://m1:8080", "https://m2:8443"],
      status: "/status",
      numbers: "/numbers",
      check: ["check", "-f"],
      certificates: ["/a-1.pem", "b_2/"],
      acme: { folder: "/var/a-b.c", order: ["x"], checksHosts: false },
      pollIntervalMs: 2_000,
    };
    const haproxy = {
      adminSocket: "/run/a-b.sock",
      frontPort: 1,
      appIdPort: 2,
      statsPort: 3,
      groups: ["a", "b"],
      serviceAddress: "10.0.0.1",
      reservedPorts: [4, 5],
      taskPorts: [[6, 7]],
      connectTimeoutMs: 80,
    };
    const tlsDir = authority.certify({ role: "master" });
    expect(readBridgeConfig(await write({ ...own, ...haproxy, credentialsFile, tlsDir }))).toEqual({
      ...own,
      haproxy,
      credentials: "ann:one",
      tls: expect.any(HostTls),
    });
  });

  const fix = "provision INVENTORY --tags haproxy";
  const written = { code: "bad-argument", why: "the haproxy role generates this file", fix };
  test.each<[unknown, object]>([
    ["{", { ...written, cause: expect.any(SyntaxError) }],
    [{}, { ...written, state: expect.stringMatching(/^[^\n]*marathons[^\n]*$/) }],
    [
      { ...least, template: "/nowhere" },
      { code: "missing-file", state: '"/nowhere" cannot be read', fix },
    ],
    [
      { ...least, frontPort: 7, appIdPort: 7, statsPort: 7, statsPasswordFile: "/dev/null" },
      {
        code: "bad-argument",
        state: "port 7 is configured for the ingress and for X-Marathon-App-Id and for the statistics page",
        fix: `set another haproxy_front_port or haproxy_stats_port, then ${fix}`,
      },
    ],
  ])(
    "the error for the file content %j explains the problem and suggests a command",
    async (content, error) => {
      await expect(write(content).then(readBridgeConfig)).rejects.toMatchObject(error);
    },
  );

  test.each([[[]], [["--once"]], [["--config=x", "--twice"]]])(
    "the arguments %j are rejected",
    async (argv) => {
      await expect(bridgeMain(argv)).rejects.toThrow("Cannot start haproxy-bridge");
    },
  );

  test("--check accepts a configuration while Marathon is unreachable, and rejects a URL without a scheme", async () => {
    const check = async (marathon: string): Promise<number> =>
      bridgeMain([`--config=${await write({ ...least, marathons: [marathon] })}`, "--check"]);
    expect(await check("http://127.0.0.1:1")).toBe(0);
    await expect(check("master1")).rejects.toThrow("marathons[0]");
  });

  test("--once and --print exit with 1 if Marathon is unreachable", async () => {
    const path = await write({
      ...least,
      marathons: ["http://127.0.0.1:1"],
      config: join(folder, "haproxy.cfg"),
    });
    expect(await bridgeMain([`--config=${path}`, "--once"])).toBe(1);
    expect(await bridgeMain([`--config=${path}`, "--print"])).toBe(1);
  });
});

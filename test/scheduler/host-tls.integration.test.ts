/**
 * Which peers a host's certificate trusts, and for how long. The certificates are real; connections and the clock are
 * fakes.
 */
import { X509Certificate } from "node:crypto";
import { EventEmitter } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { Server } from "node:https";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { HostTls } from "../../src/scheduler/host-tls.ts";
import { closeExpiredConnections } from "../../src/scheduler/http/server/expired-connections.ts";
import { TestCa } from "../support/certificates.ts";

const [ours, theirs] = [new TestCa(), new TestCa()];
const master = ours.certify({ role: "master", names: "DNS:m1,IP:10.0.0.1" });
const slave = ours.certify({ role: "slave", names: "DNS:s1" });
const pemOf = (host: string): string => readFileSync(join(host, "host.pem"), "utf8");
const certificateOf = (host: string) => new X509Certificate(pemOf(host));
let folder = "";

beforeEach(() => {
  vi.useFakeTimers();
  folder = mkdtempSync(join(ours.folder, "host-"));
  cpSync(master, folder, { recursive: true });
  // A file written within the same tick of the kernel's clock would look unchanged.
  for (const name of ["host.pem", "ca.pem"]) utimesSync(join(folder, name), 1, 1);
});
afterEach(() => vi.useRealTimers());
afterAll(() => {
  ours.remove();
  theirs.remove();
});

const write = (name: string, text = ""): void => writeFileSync(join(folder, name), text);

test.each([
  ["masters", "anywhere", "master", true],
  ["masters", "s1", "slave", false],
  ["hosts", "s1", "slave", true],
  ["hosts", "s2", "slave", false],
  ["hosts", "s2", "master", true],
] as const)(
  "a client checks the peer's role and host name (expects: %s, connects to: %s, peer's role: %s, accepted: %s)",
  (kind, host, role, believes) => {
    const shown = certificateOf({ master, slave }[role]).toLegacyObject();
    expect(new HostTls(folder)[kind].options().checkServerIdentity(host, shown) === undefined).toBe(believes);
  },
);

test("a daemon can start until the moment its certificate expires", () => {
  const endsAt = certificateOf(master).validToDate.getTime();
  vi.setSystemTime(endsAt - 1);
  expect(HostTls.in(folder)?.holder).toEqual({ role: "master", names: ["m1", "10.0.0.1"] });
  vi.setSystemTime(endsAt);
  expect(() => HostTls.in(folder)).toThrow("host.pem expired");
});

test.each(["host.pem", "ca.pem"])(
  "a damaged %s prevents a start, but does not affect a running daemon",
  (name) => {
    const tls = new HostTls(folder);
    const { files } = tls;
    write(name, "half");
    vi.advanceTimersByTime(1_000);
    expect(tls.files).toBe(files);
    expect(() => new HostTls(folder)).toThrow(expect.objectContaining({ code: "bad-flag" }));
  },
);

test("a replaced certificate file is loaded within a second, and later requests do not reuse connections opened with the old one", () => {
  const { hosts } = new HostTls(folder);
  const pool = hosts.agent(5);
  vi.advanceTimersByTime(1_000);
  expect(hosts.agent(5)).toBe(pool);
  expect(pool.options).toMatchObject({ keepAlive: true, timeout: 5 });
  write("host.pem", pemOf(slave));
  vi.advanceTimersByTime(999);
  expect(hosts.ownRole()).toBe("master");
  vi.advanceTimersByTime(1);
  expect(hosts.ownRole()).toBe("slave");
  expect(hosts.agent(5)).not.toBe(pool);
});

test("accepting and sending plain text are each enabled by their own marker file", () => {
  const tls = new HostTls(folder);
  write("plain-text");
  expect([tls.takesPlainText, tls.hosts.isPlainText]).toEqual([true, false]);
  rmSync(join(folder, "plain-text"));
  write("plain-text-spoken");
  expect([tls.takesPlainText, tls.hosts.isPlainText]).toEqual([false, true]);
});

describe("an open connection", () => {
  function connect(authorized = true) {
    const server = new Server().removeAllListeners();
    closeExpiredConnections(server, new HostTls(folder));
    const socket = Object.assign(new EventEmitter(), {
      authorized,
      destroy: vi.fn(),
      getPeerX509Certificate: () => certificateOf(slave),
    });
    server.emit("secureConnection", socket);
    const isKeptAfter = (ms: number): boolean => {
      vi.advanceTimersByTime(ms);
      const response = { shouldKeepAlive: true };
      server.emit("request", { socket }, response);
      return response.shouldKeepAlive;
    };
    return { server, socket, isKeptAfter };
  }

  test("is closed 30 seconds after its certificate expires, so that a last response can finish", () => {
    vi.setSystemTime(certificateOf(slave).validToDate.getTime() - 1_000);
    const { socket, isKeptAfter } = connect();
    expect([isKeptAfter(1_000), isKeptAfter(1_000)]).toEqual([true, false]);
    const endings = [29_999, 1, 60_000].map((ms) => {
      vi.advanceTimersByTime(ms);
      return socket.destroy.mock.calls.length;
    });
    expect(endings).toEqual([0, 1, 1]);
  });

  test.each([
    ["is closed when its CA is replaced", [theirs], true, false],
    ["stays open when another CA is added", [theirs, ours], true, true],
    ["stays open if it presented no certificate", [theirs], false, true],
  ])("%s", (_, trusted, authorized, isKept) => {
    const { isKeptAfter } = connect(authorized);
    write("ca.pem", trusted.map(({ certificates }) => certificates.all).join(""));
    expect(isKeptAfter(1_000)).toBe(isKept);
  });

  test("is no longer tracked once it closes, and a closed server leaves no timer", () => {
    const { server, socket } = connect();
    socket.emit("close");
    write("ca.pem", theirs.certificates.all);
    vi.advanceTimersByTime(1_000);
    server.emit("close");
    expect(vi.getTimerCount()).toBe(0);
  });
});

test("an empty tls_dir disables TLS, and the error for missing certificates shows how to create them", () => {
  expect([HostTls.in(""), HostTls.in(undefined), new HostTls(folder).usersFile]).toEqual([
    undefined,
    undefined,
    `${folder}/users`,
  ]);
  expect(() => HostTls.in(join(folder, "none"))).toThrow(
    expect.objectContaining({
      why: expect.stringContaining("ca.pem"),
      fix: "provision INVENTORY --tags certificates,zookeeper",
    }),
  );
});

test("pooled connections verify their peer and do not resume TLS sessions, which would skip the check", () => {
  const { masters } = new HostTls(folder);
  expect(masters.agent(5).options).toMatchObject({ ...masters.options(), maxCachedSessions: 0 });
});

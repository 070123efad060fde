/** Which callers are accepted while a cluster migrates to certificates and many daemons still use plain text. */

import { TLSSocket } from "node:tls";
import { describe, expect, test, vi } from "vitest";
import type { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { AuditLog } from "../../../../src/scheduler/http/access/audit.ts";
import {
  authenticateCaller,
  mayReadAllApps,
} from "../../../../src/scheduler/http/access/authenticate-caller.ts";
import { PasswordAuthenticator } from "../../../../src/scheduler/http/access/passwords.ts";
import type { HttpError } from "../../../../src/scheduler/http/http-error.ts";
import type { HttpRequest } from "../../../../src/scheduler/http/request.ts";

const tls = { host: { takesPlainText: true } as HostTls, slavesMay: [] };
const plain = (authorization?: string): HttpRequest =>
  ({
    method: "POST",
    path: "/x",
    socket: {},
    clientAddress: "::1",
    header: (name: string) => (name === "authorization" ? authorization : undefined),
  }) as unknown as HttpRequest;

test("during a TLS migration, Marathon's own Mesos credentials are accepted without a user entry", async () => {
  const passwords = new PasswordAuthenticator({ realm: "Mesos", file: "/nowhere/users", log: expect.fail });
  const doors = { tls, passwords, isRoutine: () => true };
  await expect(authenticateCaller(plain("Basic bWFyYXRob246cHc="), doors)).resolves.toBeUndefined();
});

test("--http_credentials is still enforced during a TLS migration", async () => {
  const admin = { user: "ann", password: "pw" };
  const passwords = new PasswordAuthenticator({
    realm: "Marathon",
    file: "/nowhere/users",
    admin,
    log: expect.fail,
  });
  await expect(authenticateCaller(plain(), { tls, passwords })).rejects.toMatchObject({ status: 401 });
  await expect(authenticateCaller(plain("Basic YW5uOnB3"), { tls, passwords })).resolves.toMatchObject({
    name: "ann",
  });
});

test.each([
  ["GET", "/health", undefined],
  ["HEAD", "/metrics/snapshot", undefined],
  ["GET", "/ping", undefined],
  ["GET", "/metrics", undefined],
  ["GET", "/metrics/prometheus", undefined],
  ["GET", "/metrics/other", 401],
  ["POST", "/health", 401],
  ["GET", "/state", 401],
])(
  "without a password or certificate, only health and metrics reads are allowed (%s %s, error status: %s)",
  async (method, path, status) => {
    const passwords = new PasswordAuthenticator({
      realm: "",
      admin: { user: "ann", password: "pw" },
      log: expect.fail,
    });
    const asked = authenticateCaller(Object.assign(plain(), { method, path }), {
      passwords,
      isRoutine: () => true,
    });
    expect(await asked.catch((error: HttpError) => error.status)).toBe(status);
  },
);

test("a plain-text call between daemons needs a password once the migration to TLS is over", async () => {
  const passwords = {
    areThere: true,
    check: async () => undefined,
    wanted: () => new Error("401"),
  } as unknown as PasswordAuthenticator;
  await expect(authenticateCaller(plain(), { tls, passwords })).resolves.toBeUndefined();
  const over = { ...tls, host: { takesPlainText: false } as HostTls };
  await expect(authenticateCaller(plain(), { tls: over, passwords, isRoutine: () => true })).rejects.toThrow(
    "401",
  );
  await expect(authenticateCaller(plain(), { tls: over })).rejects.toThrow("requires TLS");
});

describe("a caller with a certificate", () => {
  function shown(role: string, subjectAltName: string, authorizationError?: string): HttpRequest {
    const socket = Object.assign(Object.create(TLSSocket.prototype), {
      authorized: authorizationError === undefined,
      authorizationError,
      getPeerX509Certificate: () => ({ subject: `CN=${role}`, subjectAltName }),
    });
    return Object.assign(plain(), { socket, noted: {} });
  }
  const host = { takesPlainText: true, holder: { role: "slave", names: ["s1", "a"] } } as unknown as HostTls;
  const doors = { tls: { host, slavesMay: ["POST /", "POST /xy"] } };

  test.each([
    ["master", "DNS:m1", "CERT_NOT_YET_VALID", "check the clocks"],
    ["slave", "DNS:s1, DNS:b", undefined, "A certificate with CN=slave does not permit POST /x"],
    ["slave", "DNS:s1", undefined, "A certificate with CN=slave does not permit POST /x"],
  ])(
    "a certificate that is not yet valid or does not permit the request gets 403 (role %s, names %s, TLS error: %s)",
    async (role, names, fault, words) => {
      await expect(authenticateCaller(shown(role, names, fault), doors)).rejects.toMatchObject({
        status: 403,
        message: expect.stringContaining(words),
      });
    },
  );

  test("a password that a certificate holder sends is checked, except on routine calls between daemons", async () => {
    const check = vi.fn(async () => undefined);
    const passwords = { areThere: true, isForPlainText: true, check } as unknown as PasswordAuthenticator;
    const looks: number[] = [];
    for (const isRoutine of [true, false]) {
      await authenticateCaller(shown("master", "DNS:m1"), {
        ...doors,
        passwords,
        isRoutine: () => isRoutine,
      });
      looks.push(check.mock.calls.length);
    }
    expect(looks).toEqual([0, 1]);
  });

  test("is logged under the first name in the certificate", () => {
    const log = vi.fn();
    new AuditLog(log).note(shown("master", "DNS:m1, DNS:other"), { status: 200 });
    expect(log).toHaveBeenCalledWith(expect.stringContaining('"host":"m1"'));
  });
});

test("a request that was forwarded for a user is denied without that user's password", async () => {
  const header = (name: string) => (name === "x-provision-for-person" ? "true" : undefined);
  await expect(authenticateCaller(Object.assign(plain(), { header }), { tls })).rejects.toMatchObject({
    status: 401,
  });
});

test.each([
  ["read", "/", true],
  ["deploy", "/shop", false],
  ["framework", "/", false],
])("a user with %s in %s may read all apps: %s", async (rights, group, expected) => {
  const passwords = { check: async () => ({ name: "ann", rights, groups: [group] }) };
  expect(await mayReadAllApps(plain(), { passwords })).toBe(expected);
});

test.each([
  ["CN=master", true, true],
  ["CN=master", false, false],
  ["CN=slave", true, false],
  [undefined, false, false],
])("the certificate %s (verified: %s) may read all apps: %s", async (subject, authorized, expected) => {
  const socket = Object.assign(Object.create(TLSSocket.prototype), {
    authorized,
    getPeerX509Certificate: () => subject && { subject, subjectAltName: "DNS:other" },
  });
  const host = { holder: { role: "master", names: ["own"] } };
  const request = Object.assign(plain(), { socket, method: "GET", path: "/metrics" });
  expect(await mayReadAllApps(request, { tls: { host, slavesMay: [] } })).toBe(expected);
});

import { X509Certificate } from "node:crypto";
import { EventEmitter, once } from "node:events";
import type { IncomingMessage } from "node:http";
import { Agent, get, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { closeExpiredConnections } from "../../../../src/scheduler/http/server/expired-connections.ts";
import { createTlsServer } from "../../../../src/scheduler/http/server/tls-server.ts";
import { TestCa } from "../../../support/certificates.ts";

async function serve() {
  vi.useFakeTimers({
    toFake: ["setInterval", "clearInterval", "setTimeout", "clearTimeout", "performance", "Date"],
  });
  const authority = new TestCa();
  const folder = authority.certify({ role: "master" });
  const tls = new HostTls(folder);
  const server = createTlsServer(tls, { keepAliveTimeout: 0 }).on("request", ({ url }, response) => {
    if (url === "/stream") response.flushHeaders();
    else response.end();
  });
  onTestFinished(() => {
    server.close().closeAllConnections();
    authority.remove();
    vi.useRealTimers();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const ask = (agent: Agent, path = "/"): Promise<IncomingMessage> =>
    new Promise((resolve, reject) => {
      get({ host: "127.0.0.1", port, path, agent }, (answer) => {
        answer.on("error", () => undefined).resume();
        if (path === "/stream") resolve(answer);
        else answer.once("end", () => setImmediate(resolve, answer));
      }).on("error", reject);
    });
  return { authority, folder, tls, ask };
}

test("connections are closed after their last response when their CA is no longer trusted", async () => {
  const { authority, folder, tls, ask } = await serve();
  const caller = (): Agent => new Agent({ ...tls.files, keepAlive: true });
  const nextStep = (): void => {
    authority.turn();
    authority.follow(folder, { role: "master" });
    vi.advanceTimersByTime(2_000);
  };

  nextStep();
  const thief = caller();
  const stream = await ask(thief, "/stream");
  const streamEnded = new Promise((resolve) => stream.once("close", resolve));
  await ask(thief);
  nextStep();
  const renewed = caller();
  const { socket } = await ask(renewed, "/stream");
  await ask(renewed);
  expect((await ask(thief)).headers.connection).toBe("keep-alive");

  nextStep();
  expect((await ask(thief)).headers.connection).toBe("close");
  vi.advanceTimersByTime(30_000);
  await streamEnded;
  expect((await ask(renewed)).headers.connection).toBe("keep-alive");
  expect(socket.destroyed).toBe(false);
});

test("connections are closed when the certificate that opened them expires", async () => {
  const { authority, ask } = await serve();
  const caller = (days: number): Agent =>
    new Agent({ ...new HostTls(authority.certify({ role: "master", days })).files, keepAlive: true });
  const [thief, renewed] = [caller(1), caller(30)];
  const stream = await ask(thief, "/stream");
  const streamEnded = new Promise((resolve) => stream.once("close", resolve));
  const { socket } = await ask(renewed, "/stream");
  await ask(thief);
  await ask(renewed);
  vi.advanceTimersByTime(2_000);
  expect((await ask(thief)).headers.connection).toBe("keep-alive");

  vi.setSystemTime(Date.now() + 2 * 86_400_000);
  vi.advanceTimersByTime(2_000);
  expect((await ask(thief)).headers.connection).toBe("close");
  vi.advanceTimersByTime(30_000);
  await streamEnded;
  expect((await ask(renewed)).headers.connection).toBe("keep-alive");
  expect(socket.destroyed).toBe(false);
});

describe("an open connection is closed only if its CA is no longer trusted", () => {
  function newFiles() {
    const authority = new TestCa();
    const { files } = new HostTls(authority.certify({ role: "master" }));
    authority.remove();
    return files;
  }
  const [{ ca: ours, cert }, { ca: theirs }] = [newFiles(), newFiles()];

  test.each([
    ["to others", theirs, true, true],
    ["to other CAs plus its own", theirs + ours, true, false],
    ["to a damaged file", "-----BEGIN CERTIFICATE-----\nAA\n-----END CERTIFICATE-----", true, false],
    ["to other CAs, but the connection was unauthenticated", theirs, false, false],
  ])(
    "an authenticated connection is closed after a valid CA file drops its CA (case: the file changes %s)",
    (_to, ca, authorized, isEnded) => {
      vi.useFakeTimers();
      onTestFinished(() => void vi.useRealTimers());
      const [server, tls] = [new EventEmitter(), { files: { ca: ours } }];
      closeExpiredConnections(server as Server, tls as HostTls);
      const getPeerX509Certificate = () => new X509Certificate(cert);
      const socket = Object.assign(new EventEmitter(), {
        authorized,
        getPeerX509Certificate,
        destroy: vi.fn(),
      });
      server.emit("secureConnection", socket);
      tls.files = { ca };
      vi.advanceTimersByTime(30_999);
      const response = { shouldKeepAlive: true };
      server.emit("request", { socket }, response);
      expect([response.shouldKeepAlive, socket.destroy.mock.calls.length]).toEqual([!isEnded, 0]);
      vi.advanceTimersByTime(1);
      server.emit("close");
      expect([socket.destroy.mock.calls.length, vi.getTimerCount()]).toEqual([Number(isEnded), 0]);
    },
  );
});

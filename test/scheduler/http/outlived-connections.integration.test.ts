import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { Agent, get } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { createTlsServer } from "../../../src/scheduler/http/tls-server.ts";
import { TestAuthority } from "../../support/certificates.ts";

async function serve() {
  vi.useFakeTimers({
    toFake: ["setInterval", "clearInterval", "setTimeout", "clearTimeout", "performance", "Date"],
  });
  const authority = new TestAuthority();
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

test("connections end with the authority that vouched for them, after their last answer", async () => {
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

test("connections end when the certificate expires that they were begun with", async () => {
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

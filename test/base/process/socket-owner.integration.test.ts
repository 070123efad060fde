import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { isOwnUser } from "../../../src/base/process/socket-owner.ts";
import { curlAsOtherUser, otherUid, whyNoOtherUser } from "../../support/other-user.ts";
import { because } from "../../support/skip-reasons.ts";

afterEach(() => vi.restoreAllMocks().unstubAllEnvs());

async function listen(): Promise<{ port: number; accepted: Promise<Socket> }> {
  const server = createServer({ allowHalfOpen: true });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const accepted = once(server, "connection").then(([socket]) => socket.on("error", () => undefined));
  onTestFinished(async () => {
    (await accepted).destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, accepted };
}

async function admitsOtherUser(): Promise<boolean> {
  const { port, accepted } = await listen();
  const done = curlAsOtherUser(`http://127.0.0.1:${port}/`);
  const socket = await accepted;
  const verdict = await isOwnUser(socket);
  socket.end("HTTP/1.0 200 OK\r\n\r\n");
  await done;
  return verdict;
}

test.for(["127.0.0.1", "::ffff:127.0.0.1"])(
  "the user's own connection to %s is admitted",
  async (host, { skip }) => {
    const { port, accepted } = await listen();
    const client = connect(port, host);
    const error = await once(client, "connect").then(() => undefined, String);
    if (error?.includes("EAFNOSUPPORT")) {
      connect(port, "127.0.0.1").end();
      skip("the kernel has no IPv6");
    }
    expect(await isOwnUser(await accepted)).toBe(true);
    client.destroy();
  },
);

test("a client that has closed its socket is never taken for root", async () => {
  const { port, accepted } = await listen();
  const client = connect(port, "127.0.0.1");
  const [socket] = await Promise.all([accepted, once(client, "connect")]);
  client.destroy();
  await once(socket.resume(), "end");
  expect(await isOwnUser(socket)).toBe(false);
});

test.skipIf(because(whyNoOtherUser))(
  "another user is admitted only if they started the process",
  async () => {
    vi.stubEnv("SUDO_UID", undefined);
    expect(await admitsOtherUser()).toBe(false);
    vi.stubEnv("SUDO_UID", `${otherUid}`);
    expect(await admitsOtherUser()).toBe(true);
    vi.spyOn(process, "geteuid").mockReturnValue(1_234);
    expect(await admitsOtherUser()).toBe(false);
    vi.spyOn(process, "geteuid").mockReturnValue(otherUid);
    expect(await admitsOtherUser()).toBe(true);
  },
);

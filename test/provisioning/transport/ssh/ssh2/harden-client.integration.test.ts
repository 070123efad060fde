/** A server that violates the protocol loses its connection without otherwise affecting the process. */

import { getDiffieHellman } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import ssh2, { type Client, type ClientChannel, type Connection } from "ssh2";
import { expect, onTestFinished, test } from "vitest";
import type { ConnectionPlan } from "../../../../../src/provisioning/transport/session.ts";
import { sshSettings } from "../../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import { connectSsh } from "../../../../../src/provisioning/transport/ssh/ssh-client.ts";
import { forwardTcp } from "../../../../../src/provisioning/transport/ssh/ssh-forward.ts";
import { localPlan } from "../../session-helpers.ts";

interface Protocol {
  readonly _handlers: Record<string, (protocol: Protocol, said: { sender: number }) => void>;
  channelOpenConfirm(theirs: number, ours: number, window: number, packetSize: number): void;
  channelEOF(id: number): void;
  channelData(id: number, bytes: Buffer): void;
  channelExtData(id: number, bytes: Buffer, type: number): void;
  channelClose(id: number): void;
  openssh_authAgent(id: number, window: number, packetSize: number): void;
}
const hostKey = ssh2.utils.generateKeyPairSync("ecdsa", { bits: 256 }).private;

async function connectTo(server: ReturnType<typeof createServer>): Promise<Client> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const plan: ConnectionPlan = { ...localPlan, host: "127.0.0.1", port, sshConfigFile: "none" };
  const own = { knownHostsFiles: [], identityFiles: [], agent: undefined, password: "sesame" };
  const settings = { ...(await sshSettings(plan)), ...own, confirmHostKey: async () => true };
  const client = await connectSsh(settings, plan);
  onTestFinished(() => void client.destroy());
  return client;
}

/** `answer` is the server's entire response to a channel request. */
function hostile(answer: (protocol: Protocol, id: number) => void): Promise<Client> {
  const host = new ssh2.Server({ hostKeys: [hostKey] }, (client: Connection) => {
    client.on("error", () => undefined).on("authentication", (login) => login.accept());
    const { _handlers: handlers } = (client as unknown as { _protocol: Protocol })._protocol;
    handlers["CHANNEL_OPEN"] = (protocol, { sender }) => answer(protocol, sender);
  });
  return connectTo(createServer((socket) => host.injectSocket(socket)));
}

const asks = {
  session: (client: Client) => void client.exec("true", () => undefined),
  tunnel: (client: Client) => void client.forwardOut("a", 1, "b", 2, () => undefined),
};
const kinds = ["session", "tunnel"] as const;
async function errorOf(client: Client, kind: keyof typeof asks): Promise<string> {
  asks[kind](client);
  return String(await once(client, "error"));
}

test.each(kinds)("data after the EOF of a %s channel does not crash the process", async (kind) => {
  const client = await hostile((protocol, id) => {
    protocol.channelOpenConfirm(id, 0, 1 << 20, 32_768);
    protocol.channelEOF(id);
    protocol.channelData(id, Buffer.from("x"));
    protocol.channelExtData(id, Buffer.from("x"), 1);
    protocol.channelClose(id);
  });
  asks[kind](client);
  // Once a second request is answered, all data of the first has been read.
  expect(await forwardTcp(client, { host: "b", port: 2 }, new AbortController().signal)).toBeDefined();
});

test("a tunnel's stderr is discarded", async () => {
  const client = await hostile((protocol, id) => protocol.channelOpenConfirm(id, 0, 0, 32_768));
  const tunnel = await forwardTcp(client, { host: "b", port: 2 }, new AbortController().signal);
  expect((tunnel as ClientChannel).stderr.readableFlowing).toBe(true);
});

test.each([
  ["session", 0],
  ["session", 1],
  ["tunnel", 0],
] as const)("a %s with a maximum packet size of %i bytes closes the connection", async (kind, size) => {
  const client = await hostile((protocol, id) => protocol.channelOpenConfirm(id, 0, 1 << 20, size));
  expect(await errorOf(client, kind)).toContain(
    size === 0 ? "Invalid channel packet size" : `packet size of ${size} bytes`,
  );
});

test("a server-opened channel with a tiny packet size closes the connection", async () => {
  const client = await hostile((protocol) => protocol.openssh_authAgent(0, 1 << 20, 1));
  expect(await errorOf(client, "session")).toContain("packet size of 1 bytes");
});

test("a host that exceeds the channel window loses its connection", async () => {
  const client = await hostile((protocol, id) => {
    protocol.channelOpenConfirm(id, 0, 0, 32_768);
    for (let n = 0; n < 300; n++) protocol.channelData(id, Buffer.alloc(30_001));
  });
  expect(await errorOf(client, "session")).toContain("than the channel window allows");
});

const number = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
const sized = (bytes: Buffer): Buffer => Buffer.concat([number(bytes.length), bytes]);
function packet(type: number, ...parts: readonly Buffer[]): Buffer {
  const payload = Buffer.concat([Buffer.of(type), ...parts]);
  const padding = 16 - ((payload.length + 5) % 8);
  return sized(Buffer.concat([Buffer.of(padding), payload, Buffer.alloc(padding)]));
}

test("a Diffie-Hellman prime too large to check quickly is rejected without a retry", async () => {
  const both = ["aes256-ctr", "hmac-sha2-256", "none", ""].flatMap((name) => [name, name]);
  const names = ["diffie-hellman-group-exchange-sha256", "ssh-ed25519", ...both];
  const prime = Buffer.concat([Buffer.of(0), getDiffieHellman("modp17").getPrime()]);
  let dials = 0;
  const server = createServer((socket) => {
    dials += 1;
    socket.on("error", () => undefined).resume();
    socket.write("SSH-2.0-hostile\r\n");
    socket.write(
      packet(20, Buffer.alloc(16), ...names.map((name) => sized(Buffer.from(name))), Buffer.alloc(5)),
    );
    socket.write(packet(31, sized(prime), sized(Buffer.of(2))));
  });
  await expect(connectTo(server)).rejects.toMatchObject({ state: expect.stringContaining("4096 bits") });
  expect(dials).toBe(1);
});

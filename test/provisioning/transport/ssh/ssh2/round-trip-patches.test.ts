import { Writable } from "node:stream";
import { setImmediate as soon } from "node:timers/promises";
import type { Client } from "ssh2";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  coalesceWrites,
  disconnectClient,
  EarlyInput,
  skipHostKeyProofs,
  skipPublicKeyAcceptanceQuery,
} from "../../../../../src/provisioning/transport/ssh/ssh2/round-trip-patches.ts";

/** The used subset of ssh2's client. Records sent packets in order; channels open on `confirm`. */
class FakeClient {
  readonly left: string[] = [];
  readonly _remoteVer: string;
  readonly _chanMgr = { _channels: {} as Record<number, unknown> };
  readonly _protocol = {
    exec: (id: number, command: string) => void this.left.push(`exec ${id} ${command}`),
    channelData: (id: number, bytes: Uint8Array) => void this.left.push(`data ${id} ${bytes.length}`),
    authPK: (_user: string, _key: unknown, algorithm: string | undefined, sign?: unknown) =>
      void this.left.push(`${sign === undefined ? "ask" : "sign"} ${algorithm ?? "plain"}`),
  };

  constructor(remote = "OpenSSH_9.2p1") {
    this._remoteVer = remote;
  }

  reserve(own: number): void {
    this._chanMgr._channels[own] = () => undefined;
  }

  confirm(own: number, remote: number, window: number, packetSize = 32_768) {
    const channel = { incoming: { id: own }, outgoing: { id: remote, window, packetSize } };
    this._chanMgr._channels[own] = channel;
    this._protocol.exec(remote, "sh");
    return channel;
  }
}

const clientOf = (fake: object): Client => fake as Client;
const inputOf = (bytes: number) => {
  let left = bytes;
  return {
    take: (most: number): Uint8Array => {
      const taken = Math.min(most, left);
      left -= taken;
      return new Uint8Array(taken);
    },
    left: () => left,
  };
};

describe("input sent before a program's channel is ready", () => {
  test("follows the exec request immediately and is later deducted from OpenSSH's flow-control window", () => {
    const fake = new FakeClient();
    const early = new EarlyInput(clientOf(fake));
    early.during(inputOf(5_000), () => fake.reserve(0));
    const channel = fake.confirm(0, 7, 0);
    expect(fake.left).toEqual(["exec 7 sh", "data 7 5000"]);
    channel.outgoing.window += 2_000_000;
    early.started(channel);
    expect(channel.outgoing.window).toBe(1_995_000);
  });

  test.each([
    ["the server is OpenSSH, which opens the window later", "OpenSSH_9.2p1", 0, 32_000],
    ["another server advertises a zero window", "dropbear_2022.83", 0, undefined],
    ["another server advertises a small window", "dropbear_2022.83", 24_576, 24_576],
    ["the server's name only starts with OpenSSH", "OpenSSHish", 0, undefined],
  ])("respects the server's window if %s", (_what, remote, window, sent) => {
    const fake = new FakeClient(remote);
    const early = new EarlyInput(clientOf(fake));
    const input = inputOf(100_000);
    early.during(input, () => fake.reserve(0));
    const channel = fake.confirm(0, 0, window);
    expect(fake.left.slice(1)).toEqual(sent === undefined ? [] : [`data 0 ${sent}`]);
    expect(input.left()).toBe(100_000 - (sent ?? 0));
    early.started(channel);
    expect(channel.outgoing.window).toBe(0);
  });

  test("is at most one packet", () => {
    const fake = new FakeClient();
    new EarlyInput(clientOf(fake)).during(inputOf(5_000), () => fake.reserve(0));
    fake.confirm(0, 7, 4_000, 1_024);
    expect(fake.left).toEqual(["exec 7 sh", "data 7 1024"]);
  });

  test("goes to its own channel, in whatever order the channels open", () => {
    const fake = new FakeClient();
    const early = new EarlyInput(clientOf(fake));
    early.during(inputOf(1), () => fake.reserve(0));
    early.during(inputOf(2), () => fake.reserve(1));
    fake.confirm(1, 5, 0);
    fake.confirm(0, 6, 0);
    expect(fake.left).toEqual(["exec 5 sh", "data 5 2", "exec 6 sh", "data 6 1"]);
  });

  test("is not sent again on a later channel that reuses the ID", () => {
    const fake = new FakeClient();
    const early = new EarlyInput(clientOf(fake));
    early.during(inputOf(100), () => fake.reserve(0));
    early.started(fake.confirm(0, 7, 10));
    const next = fake.confirm(0, 8, 10);
    early.started(next);
    expect([fake.left, next.outgoing.window]).toEqual([["exec 7 sh", "data 7 10", "exec 8 sh"], 10]);
  });

  test("is withheld if the channel it belongs to cannot be identified", () => {
    const fake = new FakeClient();
    new EarlyInput(clientOf(fake)).during(inputOf(1), () => [0, 1].map((own) => fake.reserve(own)));
    fake.confirm(0, 7, 0);
    expect(fake.left).toEqual(["exec 7 sh"]);
  });

  test.each([{}, { _protocol: { _handlers: {} } }])(
    "is withheld if ssh2's internals have the unexpected shape %j",
    (parts) => {
      const client = clientOf(structuredClone(parts));
      const early = new EarlyInput(client);
      const input = inputOf(3);
      early.during(input, () => undefined);
      for (const channel of [{}, null, undefined, { incoming: { id: 0 } }]) early.started(channel);
      skipPublicKeyAcceptanceQuery(client);
      skipHostKeyProofs(client);
      expect([input.left(), client]).toEqual([3, parts]);
    },
  );
});

describe("public key authentication", () => {
  const privateKey = { isPrivateKey: (): boolean => true, sign: () => Buffer.from("") };
  test.each([
    ["a private key signs at once", privateKey, undefined, "sign plain"],
    ["an RSA key with SHA-2 signs at once", privateKey, "rsa-sha2-512", "sign rsa-sha2-512"],
    ["an RSA key with ssh-rsa queries first", privateKey, "ssh-rsa", "ask ssh-rsa"],
    ["an unparsed key is left to ssh2", "ssh-ed25519 AAAA", undefined, "ask plain"],
    ["an agent's key queries first", { isPrivateKey: (): boolean => false }, undefined, "ask plain"],
  ])(
    "signs without first asking whether the server accepts the key, except for ssh-rsa, agent and unparsed keys: %s",
    (_what, key, algorithm, left) => {
      const fake = new FakeClient();
      skipPublicKeyAcceptanceQuery(clientOf(fake));
      fake._protocol.authPK("me", key, algorithm);
      expect(fake.left).toEqual([left]);
    },
  );

  test.each([
    ["rsa-sha2-256", "sha256"],
    ["rsa-sha2-512", "sha512"],
    [undefined, undefined],
  ])("signs for the algorithm %s with the hash %s", (algorithm, hash) => {
    const sign = vi.fn(() => Buffer.of());
    const protocol = {
      authPK: (...words: unknown[]) => (words[3] as (...all: unknown[]) => void)("bytes", () => undefined),
    };
    skipPublicKeyAcceptanceQuery(clientOf({ _protocol: protocol }));
    protocol.authPK("me", { ...privateKey, sign }, algorithm);
    expect(sign.mock.calls).toEqual([["bytes", hash]]);
  });

  test("throws the signing error instead of sending it as a signature", () => {
    const protocol = {
      authPK: (...words: unknown[]) =>
        (words[3] as (...all: unknown[]) => void)(Buffer.of(), () => undefined),
    };
    skipPublicKeyAcceptanceQuery(clientOf({ _protocol: protocol }));
    expect(() => protocol.authPK("me", { ...privateKey, sign: () => new Error("too short") })).toThrow(
      "too short",
    );
  });
});

test("a server's announcement of other host keys is ignored, and other global requests are passed on to ssh2", () => {
  const heard: unknown[] = [];
  const handlers = { GLOBAL_REQUEST: (...all: unknown[]) => void heard.push(all.slice(1)) };
  skipHostKeyProofs(clientOf({ _protocol: { _handlers: handlers } }));
  handlers.GLOBAL_REQUEST({}, "hostkeys-00@openssh.com", false, "keys");
  handlers.GLOBAL_REQUEST({}, "keepalive@openssh.com", true);
  handlers.GLOBAL_REQUEST({}, "other", false);
  expect(heard).toEqual([
    ["keepalive@openssh.com", true],
    ["other", false],
  ]);
});

test.each([
  [true, 1],
  [false, 0],
])("the announcement is acknowledged with a keepalive if the socket is writable (%s)", (writable, pings) => {
  const handlers = { GLOBAL_REQUEST: vi.fn() };
  const parts = { _protocol: { _handlers: handlers, ping: vi.fn() }, _callbacks: [], _sock: { writable } };
  skipHostKeyProofs(clientOf(parts));
  handlers.GLOBAL_REQUEST({}, "hostkeys-00@openssh.com", false, "keys");
  expect(parts._protocol.ping).toHaveBeenCalledTimes(pings);
  expect(parts._callbacks).toHaveLength(pings);
});

test("writes in the same tick are sent together and in order", async () => {
  const packets: string[] = [];
  const sock = new Writable({
    write: (chunk, _encoding, done) => done(void packets.push(String(chunk))),
    writev: (chunks, done) => done(void packets.push(chunks.map(({ chunk }) => String(chunk)).join(""))),
  });
  coalesceWrites(sock as never);
  for (const part of ["a", "b", "c"]) sock.write(part);
  await soon();
  for (const part of ["d", "e"]) sock.write(part);
  await soon();
  expect(packets).toEqual(["abc", "de"]);
});

describe("disconnecting", () => {
  async function leaving(sock: Writable) {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const [end, left] = [vi.fn(), vi.fn()];
    void disconnectClient(clientOf({ end, _sock: sock })).then(left);
    await soon();
    expect(end).toHaveBeenCalledOnce();
    return () => left.mock.calls.length > 0;
  }
  const open = () => new Writable({ autoDestroy: false });

  test.each(["end", "destroy"] as const)(
    "a disconnect completes once the socket is closed by %s(), without waiting for the server's reply",
    async (how) => {
      const sock = open();
      const hasLeft = await leaving(sock);
      expect(hasLeft()).toBe(false);
      sock[how]();
      await soon();
      // The remaining timer destroys the socket and does not keep the process alive.
      expect([hasLeft(), vi.getTimerCount()]).toEqual([true, 1]);
    },
  );

  test.each(["end", "destroy"] as const)(
    "a disconnect completes at once if the socket was already closed by %s()",
    async (how) => {
      const sock = open()[how]();
      await soon();
      expect((await leaving(sock))()).toBe(true);
    },
  );

  test("destroys the socket if the disconnect cannot be sent within a second", async () => {
    const sock = open();
    const hasLeft = await leaving(sock);
    await vi.advanceTimersByTimeAsync(999);
    expect([hasLeft(), sock.destroyed]).toEqual([false, false]);
    await vi.advanceTimersByTimeAsync(1);
    expect([hasLeft(), sock.destroyed]).toEqual([true, true]);
  });
});

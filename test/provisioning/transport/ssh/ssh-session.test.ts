/** An SSH session over fake connections: which connection a channel uses, and what closes with it. */

import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import type { Client } from "ssh2";
import { describe, expect, test, vi } from "vitest";
import type { HttpRequest } from "../../../../src/provisioning/host-scripts/query.ts";
import type { Become } from "../../../../src/provisioning/transport/become-methods.ts";
import { openSession } from "../../../../src/provisioning/transport/open-session.ts";
import { connectSsh, hasUnsafeHostKey } from "../../../../src/provisioning/transport/ssh/ssh-client.ts";
import { openSshSession } from "../../../../src/provisioning/transport/ssh/ssh-session.ts";
import { localPlan, sshOptionsFrom } from "../session-helpers.ts";

vi.mock("../../../../src/provisioning/transport/ssh/ssh-client.ts", () => ({
  connectSsh: vi.fn(),
  hasUnsafeHostKey: vi.fn(),
}));

class FakeStream extends EventEmitter {
  readonly stderr = new EventEmitter();
  readonly writable = true;
  readonly write = vi.fn(() => true);
  readonly close = vi.fn();
  exits(code: number): void {
    this.emit("exit", code);
    this.emit("close");
  }
}

class FakeClient extends EventEmitter {
  isUnsafe = false;
  /** The error with which sshd rejects a channel request. */
  refusal: Error | undefined;
  readonly ran: { command: string; stream: FakeStream }[] = [];
  readonly end = vi.fn();
  readonly forwardOut = vi.fn();
  readonly forwardIn = vi.fn((_address: string, _port: number, done: () => void) => done());
  constructor(more: { isUnsafe?: boolean; refusal?: Error } = {}) {
    super();
    Object.assign(this, more);
  }
  exec(command: string, _options: unknown, done: (error: Error | undefined, stream: unknown) => void): void {
    const stream = new FakeStream();
    if (this.refusal === undefined) this.ran.push({ command, stream });
    queueMicrotask(() => done(this.refusal, stream));
  }
}

/** Each connection attempt gets the next of `clients`. */
async function opened(clients: readonly FakeClient[], config = "") {
  const connect = vi.mocked(connectSsh).mockReset().mockRejectedValue("no more logins");
  for (const client of clients) connect.mockResolvedValueOnce(client as unknown as Client);
  vi.mocked(hasUnsafeHostKey).mockImplementation((client) => (client as unknown as FakeClient).isUnsafe);
  const plan = { ...localPlan, user: "ann", sshConfigFile: "none", sshOptions: sshOptionsFrom(config) };
  const session = await openSshSession(plan);
  const run = async (become: Become | null = null) => {
    const program = await session.program({ script: "cat" }, become);
    await turn();
    return program;
  };
  return { session, run };
}
const refusal = (reason: number) => Object.assign(new Error("no room"), { reason });
const lostFor = (why: unknown) => ({ code: "connection-lost", state: `the connection was lost: ${why}` });
const withPassword: Become = { user: "root", method: "sudo", password: "secret" };
const endings = [
  ["error", "reset"],
  ["close", "the host closed the connection"],
] as const;

test("a program runs on the session's connection, with RemoteForward applied", async () => {
  const client = new FakeClient();
  const { session, run } = await opened([client], "RemoteForward 80 here:81\nProxyJump j");
  const program = await run();
  expect(client.ran).toMatchObject([{ command: "exec /bin/sh" }]);
  expect(client.forwardIn.mock.calls).toEqual([["localhost", 80, expect.any(Function)]]);
  client.ran[0]?.stream.exits(3);
  expect([await program.code(), session.key]).toEqual([3, "ssh:ann@localhost:22>j"]);
});

test("a host whose key has changed gets no RemoteForward", async () => {
  const client = new FakeClient({ isUnsafe: true });
  await opened([client], "RemoteForward 80 here:81");
  expect(client.forwardIn).not.toHaveBeenCalled();
});

test("a program's script is sent right after the exec request and counts against SSH's flow-control window", async () => {
  const stream = Object.assign(new FakeStream(), {
    incoming: { id: 0 },
    outgoing: { id: 0, window: 10, packetSize: 99 },
  });
  const [channels, _protocol] = [{} as Record<number, unknown>, { exec: vi.fn(), channelData: vi.fn() }];
  const exec: FakeClient["exec"] = (_command, _options, done) => {
    channels[0] = stream;
    setImmediate(() => {
      _protocol.exec(0);
      done(undefined, stream);
    });
  };
  await (
    await opened([Object.assign(new FakeClient(), { exec, _protocol, _chanMgr: { _channels: channels } })])
  ).run();
  expect([_protocol.channelData.mock.calls, stream.outgoing.window]).toEqual([
    [[0, Buffer.from("{ printf '")]],
    0,
  ]);
});

test.each(endings)(
  "a connection's %s event fails its channels and remains the reason for later failures",
  async (event, why) => {
    const client = new FakeClient();
    const { run } = await opened([client]);
    const program = await run();
    client.emit(event, new Error("reset"));
    await expect(program.ready).rejects.toMatchObject(lostFor(why));
    client.emit("close");
    await expect(run()).rejects.toMatchObject(lostFor(why));
  },
);

test("closing a session disconnects once, without closing each channel", async () => {
  const client = new FakeClient();
  const { session, run } = await opened([client]);
  const program = await run();
  await session.close();
  program.close();
  expect([client.end.mock.calls.length, client.ran[0]?.stream.close.mock.calls.length]).toEqual([1, 0]);
});

test("a host whose key has changed runs programs, but never receives the become password", async () => {
  const [safe, unsafe] = [new FakeClient(), new FakeClient({ isUnsafe: true })];
  await (await opened([safe])).run(withPassword);
  const { run } = await opened([unsafe]);
  await run();
  await expect(run(withPassword)).rejects.toMatchObject({ code: "host-key-changed" });
  expect([safe.ran.length, unsafe.ran.length]).toEqual([1, 1]);
});

describe("a channel that exceeds sshd's session limit", () => {
  async function refused(own: FakeClient, become: Become | null = null) {
    const { session, run } = await opened([new FakeClient({ refusal: refusal(2) }), own]);
    return { session, program: await run(become) };
  }

  test.each([
    ["with a password", false, withPassword],
    ["without a password, even if the host key is unverified", true, null],
  ])(
    "is opened on a separate connection, which closes with the channel: %s",
    async (_how, isUnsafe, become) => {
      const own = new FakeClient({ isUnsafe });
      const { program } = await refused(own, become);
      expect(own.end).not.toHaveBeenCalled();
      own.ran[0]?.stream.exits(0);
      expect([await program.code(), own.end.mock.calls.length]).toEqual([0, 1]);
    },
  );

  test("has its separate connection closed when the session closes", async () => {
    const own = new FakeClient();
    await (await refused(own)).session.close();
    expect(own.end).toHaveBeenCalledOnce();
  });

  test.each(endings)("fails when its separate connection emits %s", async (event, why) => {
    const own = new FakeClient();
    const { program } = await refused(own);
    own.emit(event, new Error("reset"));
    await expect(program.ready).rejects.toMatchObject(lostFor(why));
  });

  test("fails if its separate connection also refuses the channel", async () => {
    const own = new FakeClient({ refusal: refusal(2) });
    await expect((await refused(own)).program.ready).rejects.toMatchObject(lostFor("no room"));
    expect(own.end).toHaveBeenCalled();
  });

  test("never sends the become password if the host presents a different key on the new connection", async () => {
    const own = new FakeClient({ isUnsafe: true });
    const { program } = await refused(own, withPassword);
    await expect(program.ready).rejects.toThrow(
      /no room; a separate connection also failed: .*become password/s,
    );
    expect([own.ran, own.end.mock.calls.length]).toEqual([[], 1]);
  });
});

test("a channel refused for a reason other than the session limit is not retried, because its input may have been sent", async () => {
  const { run } = await opened([new FakeClient({ refusal: new Error("Unable to exec") }), new FakeClient()]);
  await expect((await run()).ready).rejects.toMatchObject(lostFor("Unable to exec"));
});

test("a Unix socket on the host is reached through sshd", async () => {
  const openssh_forwardOutStreamLocal = (path: string, done: (error: Error) => void) =>
    done(new Error(`no ${path}`));
  const { session } = await opened([Object.assign(new FakeClient(), { openssh_forwardOutStreamLocal })]);
  const { failure } = await session.http({
    url: "http://a/",
    unixSocket: "/s",
    timeoutMs: 60_000,
  } as HttpRequest);
  expect(failure).toBe("the host's sshd cannot forward a connection to the socket /s: no /s");
});

test("a port is reached through sshd, and through bash on the host only if sshd forbids forwarding", async () => {
  const [client, stream, { signal }] = [new FakeClient(), new PassThrough(), new AbortController()];
  const { session } = await opened([client]);
  for (const answer of [[undefined, stream], [refusal(2)], [refusal(1)]])
    client.forwardOut.mockImplementationOnce((...words) => words.at(-1)(...answer));
  expect(await session.dial("db", 5432, signal)).toBe(stream);
  expect(client.forwardOut.mock.lastCall?.slice(2, 4)).toEqual(["db", 5432]);
  await expect(session.dial("db", 5432, signal)).rejects.toThrow(/^no room$/);
  const tried = session.tcp({ host: "db", port: 5432, timeoutMs: 60_000 });
  await turn();
  expect(client.ran).toMatchObject([{ command: expect.stringContaining("provision-relay db 5432") }]);
  client.ran[0]?.stream.exits(127);
  expect(await tried).toEqual({
    open: false,
    failure:
      "the host's sshd does not allow TCP forwarding, and bash is not installed on the host to relay the connection",
    failedBy: "connection",
  });
});

test("a session's identifier includes its user, host and jump hosts, and connectSsh receives the abort signal", async () => {
  const connect = vi
    .mocked(connectSsh)
    .mockReset()
    .mockResolvedValue(new FakeClient() as unknown as Client);
  const { signal } = new AbortController();
  const plan = {
    ...localPlan,
    connection: "ssh",
    user: "ann",
    sshConfigFile: "none",
    sshOptions: sshOptionsFrom("ProxyJump a,b"),
  } as const;
  const session = await openSession(plan, signal);
  expect([session.key, (await session.shell(null)).user]).toEqual(["ssh:ann@localhost:22>a>b", "ann"]);
  expect(connect.mock.lastCall?.[2]).toBe(signal);
  await session.close();
});

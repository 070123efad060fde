/** Connecting and forwarding with a fake ssh2: retries, authentication methods and errors. */

import { spawn } from "node:child_process";
import { lookup } from "node:dns/promises";
import { EventEmitter, getEventListeners } from "node:events";
import { connect } from "node:net";
import { Duplex, PassThrough } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client, ConnectConfig } from "ssh2";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { dialDirectly } from "../../../../src/provisioning/transport/network.ts";
import type { ConnectionPlan } from "../../../../src/provisioning/transport/session.ts";
import { planLogin } from "../../../../src/provisioning/transport/ssh/auth/ssh-auth.ts";
import { algorithmsOf } from "../../../../src/provisioning/transport/ssh/config/ssh-algorithms.ts";
import type { SshSettings } from "../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import {
  acceptHostKey,
  knownKeyTypes,
} from "../../../../src/provisioning/transport/ssh/host-keys/host-key.ts";
import { connectSsh, hasUnsafeHostKey } from "../../../../src/provisioning/transport/ssh/ssh-client.ts";
import {
  forwardSocket,
  forwardTcp,
  startRemoteForward,
} from "../../../../src/provisioning/transport/ssh/ssh-forward.ts";
import { acquireJumpHost } from "../../../../src/provisioning/transport/ssh/ssh-jumps.ts";
import { loadSsh2 } from "../../../../src/provisioning/transport/ssh/ssh2/load-ssh2.ts";
import {
  coalesceWrites,
  skipHostKeyProofs,
  skipPublicKeyAcceptanceQuery,
} from "../../../../src/provisioning/transport/ssh/ssh2/round-trip-patches.ts";

vi.mock("../../../../src/provisioning/transport/ssh/ssh2/load-ssh2.ts");
vi.mock("../../../../src/provisioning/transport/ssh/ssh2/round-trip-patches.ts");
vi.mock("../../../../src/provisioning/transport/ssh/config/ssh-algorithms.ts");
vi.mock("../../../../src/provisioning/transport/ssh/host-keys/host-key.ts");
vi.mock("../../../../src/provisioning/transport/network.ts", async (real) => ({
  ...(await real<object>()),
  dialDirectly: vi.fn(),
}));
vi.mock("../../../../src/provisioning/transport/ssh/auth/ssh-auth.ts", async (real) => ({
  ...(await real<object>()),
  planLogin: vi.fn(async () => ({
    attempts: ["none", "agent", "publickey", "password"].map((type) => ({ label: type, method: { type } })),
    leftOut: [],
  })),
}));
vi.mock("../../../../src/provisioning/transport/ssh/ssh-jumps.ts");
vi.mock("node:child_process", () => ({ spawn: vi.fn() }));
vi.mock("node:dns/promises", () => ({ lookup: vi.fn(async (address: string) => [{ address }]) }));
vi.mock("node:net", async (real) => ({ ...(await real<object>()), connect: vi.fn() }));
vi.mock("node:timers/promises", () => ({ setTimeout: vi.fn() }));

beforeEach(() => {
  vi.resetAllMocks();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => void vi.useRealTimers());

type Server = (client: EventEmitter, config: ConnectConfig) => unknown;

function connecting(
  server: Server | { code: string },
  more: Partial<SshSettings> = {},
  signal?: AbortSignal,
) {
  const socket = Object.assign(new PassThrough(), { setNoDelay: vi.fn() });
  const dial = vi.mocked(dialDirectly).mockReset();
  if (typeof server === "function") dial.mockResolvedValue(socket);
  else dial.mockRejectedValue(server);
  const destroy = vi.fn();
  class Played extends EventEmitter {
    destroy = destroy;
    connect = (config: ConnectConfig) => typeof server === "function" && server(this, config);
  }
  vi.mocked(loadSsh2).mockReturnValue({ Client: Played, OpenSSHAgent: class {} } as unknown as ReturnType<
    typeof loadSsh2
  >);
  const settings: Partial<SshSettings> = {
    name: "web",
    host: "127.0.0.1",
    port: 22,
    user: "ann",
    jumps: [],
    connectTimeoutMs: 60_000,
    connectAttempts: 1,
    ...more,
  };
  const client = connectSsh(settings as SshSettings, {} as ConnectionPlan, signal);
  return { client, end: client.then(() => "connected", String), socket, dial, destroy };
}

/** Returns the outcome and the number of connection attempts. */
async function connected(server: Server | { code: string }, more: Partial<SshSettings> = {}) {
  const { end, dial } = connecting(server, more);
  return [await end, dial.mock.calls.length];
}
const ready: Server = (client) => [client.emit("handshake"), client.emit("ready")];
const silent: Server = () => undefined;
const showingKey =
  (then: Server): Server =>
  (client, config) =>
    (config.hostVerifier as (key: Buffer, verify: (ok: boolean) => void) => void)(Buffer.of(), (ok) =>
      ok ? then(client, config) : client.emit("close"),
    );
/** A server that offers these authentication methods and rejects every attempt. */
const refusing =
  (left: string[]): Server =>
  (client, config) => {
    const ask = config.authHandler as (
      left: string[] | null,
      partial: boolean,
      next: (method: unknown) => void,
    ) => void;
    const next = (method: unknown) =>
      method === false ? failing(true, "client-authentication")(client, config) : ask(left, false, next);
    client.emit("handshake");
    ask(null, false, next);
  };
const failing =
  (greets: boolean, level?: string): Server =>
  (client) => {
    if (greets) client.emit("handshake");
    client.emit("error", Object.assign(new Error("broke"), { level }));
  };

test.each<[Server | { code: string }, number, string, number]>([
  [{ code: "ECONNREFUSED" }, 1, "connection was refused", 1],
  [{ code: "ECONNREFUSED" }, 3, "connection was refused", 3],
  [{ code: "ECONNRESET" }, 1, "closed the connection", 5],
  [failing(false), 7, "closed the connection", 7],
  [(client) => client.emit("close"), 1, "closed the connection", 5],
  [failing(true), 2, "broke", 2],
  [failing(false, "handshake"), 1, "broke", 1],
  [failing(true, "client-authentication"), 3, "no key, agent or password", 1],
])("only possibly transient failures are retried (%#)", async (server, connectAttempts, words, dials) => {
  expect(await connected(server, { connectAttempts })).toEqual([expect.stringContaining(words), dials]);
});

test.each([
  [["publickey"], "none, agent, publickey"],
  [["password"], "none, password"],
])("a server that allows the authentication methods %j gets one attempt each of: %s", async (left, tried) => {
  expect(await connected(refusing(left))).toEqual([
    expect.stringMatching(new RegExp(`rejected ${tried}$`)),
    1,
  ]);
});

test.each([
  ["ECONNRESET", [500, 1_000, 1_500, 2_000]],
  ["ECONNREFUSED", [1_000, 1_000]],
])("after %s the retry delays are %j ms; they grow only for an overloaded server", async (code, pauses) => {
  const random = vi.spyOn(Math, "random").mockReturnValue(0.75);
  onTestFinished(() => random.mockRestore());
  await connected({ code }, { connectAttempts: 3 });
  expect(vi.mocked(sleep).mock.calls.map(([ms]) => ms)).toEqual(pauses);
});

test("a host's known key types determine the offered algorithms", async () => {
  vi.mocked(knownKeyTypes).mockResolvedValue(["ssh-rsa"]);
  await connected(ready);
  expect(vi.mocked(algorithmsOf).mock.lastCall?.[1]).toEqual(["ssh-rsa"]);
});

test("an unresponsive host is tried the configured number of times", async () => {
  const { end, dial } = connecting(silent, { connectAttempts: 2 });
  await vi.advanceTimersByTimeAsync(120_000);
  expect([await end, dial.mock.calls.length]).toEqual([expect.stringContaining("timed out after 60 s"), 2]);
});

test("if the host disconnects during login, the error quotes its banner and names the last method", async () => {
  const server: Server = (client, { authHandler }) => {
    client.emit("handshake");
    for (const _try of [1, 2]) (authHandler as (...words: unknown[]) => void)(null, false, () => undefined);
    client.emit("banner", "System is booting");
    client.emit("close");
  };
  expect(await connected(server)).toEqual([
    expect.stringContaining("with agent and reported: System is booting"),
    1,
  ]);
});

test.each([
  ["trusted", false, /rejected none, password$/],
  ["unsafe", true, /rejected none; not tried: the password/],
] as const)(
  "a host gets no password if its key differs from the known one (key verdict: %s, password withheld: %s)",
  async (trust, isHeldUnsafe, end) => {
    vi.mocked(acceptHostKey).mockResolvedValue(trust);
    expect(hasUnsafeHostKey(await connecting(showingKey(ready)).client)).toBe(isHeldUnsafe);
    expect(await connecting(showingKey(refusing(["password"]))).end).toMatch(end);
  },
);

test("a new connection disables Nagle's algorithm, skips optional SSH round trips, and stays open after a later interrupt", async () => {
  const run = new AbortController();
  const { client, socket } = connecting(ready, {}, run.signal);
  const made = await client;
  // Hundreds of hosts share this signal.
  expect(getEventListeners(run.signal, "abort")).toEqual([]);
  run.abort();
  const shortCuts = [socket.setNoDelay, coalesceWrites, skipPublicKeyAcceptanceQuery, skipHostKeyProofs];
  expect(shortCuts.map((each) => vi.mocked(each).mock.calls)).toEqual([
    [[true]],
    [[socket]],
    [[made]],
    [[made]],
  ]);
  expect([vi.getTimerCount(), socket.destroyed]).toEqual([0, false]);
});

test("the connect timeout is suspended during the host key prompt and restarts afterward", async () => {
  const answer = Promise.withResolvers<"trusted">();
  vi.mocked(acceptHostKey).mockReturnValue(answer.promise);
  const { end, socket, destroy } = connecting(showingKey(silent));
  await vi.advanceTimersByTimeAsync(100_000);
  answer.resolve("trusted");
  await vi.advanceTimersByTimeAsync(59_999);
  expect(socket.destroyed).toBe(false);
  await vi.advanceTimersByTimeAsync(1);
  expect(await end).toContain("timed out after 60 s");
  expect([socket.destroyed, destroy.mock.calls.length]).toEqual([true, 1]);
});

describe("an interrupt", () => {
  test("an interrupt while host keys are being read prevents the connection attempt", async () => {
    const run = new AbortController();
    vi.mocked(knownKeyTypes).mockImplementation(async () => {
      run.abort("interrupted");
      return [];
    });
    const { end, dial } = connecting(ready, {}, run.signal);
    expect([await end, dial.mock.calls]).toEqual(["interrupted", []]);
  });

  test("destroys a socket that connects at the same moment", async () => {
    const run = new AbortController();
    const { end, dial, socket } = connecting(ready, {}, run.signal);
    dial.mockImplementation(async () => {
      run.abort("interrupted");
      return socket;
    });
    expect([await end, socket.destroyed]).toEqual(["interrupted", true]);
  });

  test("an interrupt during the handshake is reported as the failure reason, even if the server also fails", async () => {
    for (const before of [silent, failing(true)]) {
      const run = new AbortController();
      const { end, socket } = connecting(
        (...both) => [before(...both), run.abort("interrupted")],
        {},
        run.signal,
      );
      expect([await end, socket.destroyed]).toEqual(["interrupted", true]);
    }
  });
});

test("an unknown host name is distinguished from a DNS timeout", async () => {
  vi.mocked(lookup).mockRejectedValueOnce(new Error("ENOTFOUND"));
  expect(await connecting(ready).end).toContain("could not be resolved");
  vi.mocked(lookup).mockReturnValueOnce(new Promise(() => undefined));
  const over = vi.spyOn(AbortSignal, "timeout").mockReturnValue(AbortSignal.abort());
  onTestFinished(() => over.mockRestore());
  expect(await connecting(ready).end).toContain("DNS lookup timed out");
});

test("a connection through a jump host releases the jump host when it closes or fails", async () => {
  const release = vi.fn();
  const forwardOut = (...words: unknown[]) =>
    (words.at(-1) as (...answer: unknown[]) => void)(undefined, new PassThrough());
  vi.mocked(acquireJumpHost).mockResolvedValue({ client: { forwardOut } as unknown as Client, release });
  const { client, dial } = connecting(ready, { jumps: ["bastion"] });
  const made = await client;
  expect([dial.mock.calls, release.mock.calls]).toEqual([[], []]);
  made.emit("close");
  await connecting(failing(true), { jumps: ["bastion"] }).end;
  expect(release).toHaveBeenCalledTimes(2);
});

test("if the host key is rejected, connecting fails with that error, whether ssh2 then emits an error or closes", async () => {
  vi.mocked(acceptHostKey).mockRejectedValue("changed");
  for (const end of [failing(false), ((client) => client.emit("close")) satisfies Server]) {
    const server: Server = (client, config) =>
      (config.hostVerifier as (key: Buffer, verify: (ok: boolean) => void) => void)(Buffer.of(), (ok) =>
        ok ? client.emit("ready") : end(client, config),
      );
    expect(await connected(server)).toEqual(["changed", 1]);
  }
});

test("the agent is forwarded only if configured, and keepalive settings are honored", async () => {
  const configs: ConnectConfig[] = [];
  const server: Server = (client, config) => configs.push(config) && ready(client, config);
  for (const forwardsAgent of [false, true])
    await connected(server, { forwardsAgent, agent: "/a", aliveIntervalMs: 7, aliveCountMax: 8 });
  expect(configs.map(({ agent, agentForward }) => [agent, agentForward])).toEqual([
    [undefined, undefined],
    [expect.objectContaining({ getStream: expect.any(Function) }), true],
  ]);
  expect(configs[0]).toMatchObject({ keepaliveInterval: 7, keepaliveCountMax: 8 });
});

test("the agent is not forwarded to a host whose key has changed", async () => {
  vi.mocked(acceptHostKey).mockResolvedValue("unsafe");
  const lent = { allowAgentFwd: true };
  const server: Server = (client, config) => {
    Object.assign(client, { config: lent });
    (config.hostVerifier as (key: Buffer, verify: () => void) => void)(Buffer.of(), () =>
      ready(client, config),
    );
  };
  await connected(server, { forwardsAgent: true, agent: "/a" });
  expect(lent.allowAgentFwd).toBe(false);
});

describe("a ProxyCommand", () => {
  /** Mocks a child process that first emits this event. */
  function starting(event: string, error?: Error) {
    const child = Object.assign(new EventEmitter(), {
      stdin: new PassThrough(),
      stdout: new PassThrough(),
      kill: vi.fn(),
    });
    vi.mocked(spawn).mockImplementation(() => {
      queueMicrotask(() => child.emit(event, error));
      return child as never;
    });
    return child;
  }

  test("replaces the direct connection and is killed when the connection ends", async () => {
    const child = starting("spawn");
    const server: Server = (client, config) => {
      config.sock?.on("error", () => undefined);
      failing(true)(client, config);
    };
    expect(await connected(server, { proxyCommand: "nc h 22" })).toEqual([
      expect.stringContaining("broke"),
      0,
    ]);
    expect(vi.mocked(spawn).mock.lastCall?.slice(0, 2)).toEqual([
      "/bin/sh",
      ["-c", "trap '' HUP; exec nc h 22"],
    ]);
    await new Promise(setImmediate);
    expect(child.kill).toHaveBeenCalledOnce();
  });

  test("a ProxyCommand that cannot be started is reported", async () => {
    starting("error", new Error("no more processes"));
    expect(await connecting(ready, { proxyCommand: "nc h 22" }).end).toContain("no more processes");
  });
});

describe("forwarding", () => {
  const answering = (...answer: unknown[]) => {
    const open = vi.fn((...words: unknown[]) => (words.at(-1) as (...answer: unknown[]) => void)(...answer));
    const client = { forwardOut: open, forwardIn: open, openssh_forwardOutStreamLocal: open, on: vi.fn() };
    return { open, client: client as unknown as Client };
  };
  const [there, { signal }] = [{ host: "h", port: 1 }, new AbortController()];

  test("fails with the host's message, and closes a stream that arrives after an abort", async () => {
    const refuses = answering(new Error("(SSH) Channel open failure: refused")).client;
    await expect(forwardTcp(refuses, there, signal)).rejects.toThrow(/^refused$/);
    await expect(forwardSocket(refuses, "/s", signal)).rejects.toThrow(
      "cannot forward a connection to the socket /s",
    );
    const [late, early] = [new PassThrough(), new PassThrough()];
    await forwardTcp(answering(undefined, late).client, there, AbortSignal.abort()).catch(String);
    await forwardSocket(answering(undefined, early).client, "/s", signal);
    expect([late.destroyed, early.destroyed]).toEqual([true, false]);
  });

  test("a remote port forwarded to an IPv6 address connects without the brackets", async () => {
    const client = Object.assign(new EventEmitter(), { forwardIn: answering().open });
    await startRemoteForward(client as unknown as Client, "8080 [fd00::1]:81", { name: "web" });
    vi.mocked(connect).mockReturnValue(new PassThrough() as never);
    client.emit("tcp connection", { destPort: 8080 }, () => new PassThrough());
    expect(vi.mocked(connect).mock.calls).toEqual([[81, "fd00::1"]]);
  });

  test("a remote port relays connections to the local target, and a failure on either side closes both", async () => {
    const client = Object.assign(new EventEmitter(), { forwardIn: answering().open });
    await startRemoteForward(client as unknown as Client, "80 h:81", { name: "web" });
    const end = () => new Duplex({ read: () => undefined, write: vi.fn() });
    const [here, there] = [end(), end()];
    vi.mocked(connect).mockReturnValue(here as never);
    client.emit("tcp connection", { destPort: 79 }, end);
    client.emit("tcp connection", { destPort: 80 }, () => there);
    expect(vi.mocked(connect).mock.calls).toEqual([[81, "h"]]);
    here.emit("data", "from here");
    there.emit("data", "from there!");
    expect([there.writableLength, here.writableLength]).toEqual(["from here".length, "from there!".length]);
    here.emit("error", new Error("reset"));
    expect([here.destroyed, there.destroyed]).toEqual([true, true]);
  });

  test.each([
    ["80 h:81", undefined, ["localhost", 80], []],
    ["*:80 [::1]:81", new Error("no"), ["*", 80], ["denied the forwarding request (no)"]],
    ["/socket h:81", undefined, undefined, ["is supported"]],
  ])(
    "the RemoteForward %s requests its listen address on the host, or warns if that is not possible",
    async (forwarding, error, listens, warnings) => {
      const [{ open, client }, warn] = [answering(error), vi.fn()];
      await startRemoteForward(client, forwarding, { name: "web", warn });
      expect(open.mock.lastCall?.slice(0, 2)).toEqual(listens);
      expect(warn.mock.calls.flat()).toEqual(warnings.map((words) => expect.stringContaining(words)));
    },
  );
});

test("a connection honors the address family and bind address, and sends a keepalive every ten seconds", async () => {
  const algorithms = { cipher: ["aes128-ctr" as const] };
  vi.mocked(algorithmsOf).mockReturnValue(algorithms);
  vi.mocked(lookup).mockResolvedValue([{ address: "fd00::1", family: 6 }] as never);
  const server = vi.fn(ready);
  const { client, dial } = connecting(server, { host: "db", port: 2222, family: 6, localAddress: "fd00::2" });
  await client;
  expect(vi.mocked(lookup).mock.calls).toEqual([["db", { family: 6, all: true }]]);
  expect(dial.mock.calls).toEqual([["fd00::1", 2222, expect.any(AbortSignal), "fd00::2"]]);
  expect(server.mock.lastCall?.[1]).toMatchObject({
    username: "ann",
    readyTimeout: 0,
    keepaliveInterval: 10_000,
    keepaliveCountMax: 3,
    algorithms,
  });
});

test("a login with a password first asks which methods the host allows, and can continue with a key", async () => {
  const sent: string[] = [];
  const server: Server = (client, { authHandler }) => {
    client.emit("handshake");
    for (const left of [null, ["password"], ["publickey"]])
      (authHandler as (...words: unknown[]) => void)(left, false, ({ type }: { type: string }) =>
        sent.push(type),
      );
    client.emit("error", new Error("Too many authentication failures"));
  };
  const { end } = connecting(server, { password: "x" });
  expect([await end, sent]).toEqual([
    expect.stringMatching(
      /rejected password, agent; not tried: none, publickey \(the server allows no more .*\)$/,
    ),
    ["none", "password", "agent"],
  ]);
});

test("the error explains when the host allows fewer attempts than the agent has keys", async () => {
  const attempts = [1, 2].map(() => ({ label: "agent", method: { type: "agent" } }));
  vi.mocked(planLogin).mockResolvedValueOnce({ attempts, leftOut: [] } as never);
  const { end } = connecting((client, { authHandler }) => {
    client.emit("handshake");
    (authHandler as (...words: unknown[]) => void)(null, false, () => undefined);
    client.emit("error", new Error("Too many authentication failures"));
  });
  expect(await end).toMatch(
    /rejected agent; not tried: the agent's other keys \(the server allows no more .*\)$/,
  );
});

test("without any key, the password is not sent until the host has offered password authentication", async () => {
  const method = { type: "password", username: "ann", password: "x" } as const;
  vi.mocked(planLogin).mockResolvedValue({ attempts: [{ label: "password", method }], leftOut: [] });
  const next = vi.fn();
  const server: Server = (client, { authHandler }) => {
    client.emit("handshake");
    (authHandler as (...words: unknown[]) => void)(null, false, next);
    client.emit("ready");
  };
  await connected(server, { password: "x" });
  expect(next.mock.calls).toEqual([[{ type: "none", username: "ann" }]]);
});

test("with several addresses, a refused connection is reported in preference to an unreachable network", async () => {
  vi.mocked(lookup).mockResolvedValue([{ address: "10.0.0.1" }, { address: "fd00::1" }] as never);
  const { end, dial } = connecting({ code: "ENETUNREACH" });
  dial.mockRejectedValueOnce({ code: "ECONNREFUSED" });
  expect(await end).toContain("connection was refused");
});

test("each address of a host name is tried until one connects", async () => {
  vi.mocked(lookup).mockResolvedValue(
    ["::1", "10.0.0.1", "10.0.0.2"].map((address) => ({ address })) as never,
  );
  const { end, dial } = connecting(ready);
  dial.mockRejectedValueOnce({ code: "ECONNREFUSED" });
  expect([await end, dial.mock.calls.map(([address]) => address)]).toEqual([
    "connected",
    ["::1", "10.0.0.1"],
  ]);
});

test("authentication gets a longer timeout than connecting", async () => {
  const { end, socket } = connecting((client) => client.emit("handshake"), { connectTimeoutMs: 1000 });
  await vi.advanceTimersByTimeAsync(59_999);
  expect(socket.destroyed).toBe(false);
  await vi.advanceTimersByTimeAsync(1);
  expect(await end).toContain("timed out after 60 s");
});

test("an unresponsive host gets the full timeout, and an interrupt does not wait for DNS", async () => {
  const { end, socket } = connecting(silent);
  await vi.advanceTimersByTimeAsync(59_999);
  expect(socket.destroyed).toBe(false);
  await vi.advanceTimersByTimeAsync(1);
  expect(await end).toContain("timed out after 60 s");
  vi.mocked(lookup).mockReturnValueOnce(new Promise(() => undefined));
  expect(await connecting(ready, {}, AbortSignal.abort("interrupted")).end).toBe("interrupted");
});

test("an interrupt ends the delay between two attempts", async () => {
  const { signal } = new AbortController();
  vi.mocked(sleep).mockRejectedValue("interrupted");
  const { end, dial } = connecting({ code: "ECONNREFUSED" }, { connectAttempts: 3 }, signal);
  expect([await end, dial.mock.calls.length, vi.mocked(sleep).mock.lastCall?.[2]]).toEqual([
    "interrupted",
    1,
    { signal },
  ]);
});

test("more than five attempts are made if configured, and the error is the host's refusal", async () => {
  expect(await connected({ code: "ECONNREFUSED" }, { connectAttempts: 7 })).toEqual([
    expect.stringContaining("connection was refused"),
    7,
  ]);
});

test.each(["80 h:81x", "x80 h:81"])(
  "the warning for the unsupported RemoteForward %s quotes it",
  async (forwarding) => {
    const warn = vi.fn();
    await startRemoteForward({} as Client, forwarding, { name: "web", warn });
    expect(warn.mock.calls).toEqual([
      [`web: RemoteForward ${forwarding}: only the form [ADDRESS:]PORT HOST:PORT is supported`],
    ]);
  },
);

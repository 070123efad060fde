/** Connecting and forwarding with ssh2 played: when it is tried again, which logins are offered, what is told. */
import { EventEmitter } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { PassThrough, Readable } from "node:stream";
import type { Client, ConnectConfig } from "ssh2";
import { describe, expect, test, vi } from "vitest";
import { acceptHostKey } from "../../../src/provisioning/transport/host-key.ts";
import { loadSsh2 } from "../../../src/provisioning/transport/load-ssh2.ts";
import { dialDirectly } from "../../../src/provisioning/transport/network.ts";
import type { ConnectionPlan } from "../../../src/provisioning/transport/session.ts";
import { dropSpooled, readBody } from "../../../src/provisioning/transport/spool.ts";
import { connectSsh } from "../../../src/provisioning/transport/ssh-client.ts";
import { forward, forwardBack, forwardSocket } from "../../../src/provisioning/transport/ssh-forward.ts";
import type { SshSettings } from "../../../src/provisioning/transport/ssh-settings.ts";

vi.mock("../../../src/provisioning/transport/load-ssh2.ts");
vi.mock("../../../src/provisioning/transport/ssh-ahead.ts");
vi.mock("../../../src/provisioning/transport/ssh-algorithms.ts");
vi.mock("../../../src/provisioning/transport/host-key.ts");
vi.mock("../../../src/provisioning/transport/network.ts", async (real) => ({
  ...(await real<object>()),
  dialDirectly: vi.fn(),
}));
vi.mock("../../../src/provisioning/transport/ssh-auth.ts", () => ({
  planLogin: async () => ({
    attempts: ["none", "agent", "publickey", "password"].map((type) => ({ label: type, method: { type } })),
    leftOut: [],
  }),
}));
vi.mock("../../../src/provisioning/transport/limits.ts", async (real) => ({
  limits: { ...(await real<{ limits: object }>()).limits, connectRetryMs: 0, attemptPauseMs: 0 },
}));

type Server = (client: EventEmitter, config: ConnectConfig) => unknown;

/** How it ends, and how often it was dialled. */
async function connected(server: Server | { code: string }, more: Partial<SshSettings> = {}) {
  const dial = vi.mocked(dialDirectly).mockReset();
  if (typeof server === "function")
    dial.mockResolvedValue(Object.assign(new PassThrough(), { setNoDelay: vi.fn() }));
  else dial.mockRejectedValue(server);
  class Played extends EventEmitter {
    destroy = vi.fn();
    connect = (config: ConnectConfig) => typeof server === "function" && server(this, config);
  }
  vi.mocked(loadSsh2).mockReturnValue({ Client: Played } as unknown as ReturnType<typeof loadSsh2>);
  const settings = {
    name: "web",
    host: "127.0.0.1",
    port: 22,
    jumps: [],
    connectTimeoutMs: 60_000,
    connectAttempts: 1,
    ...more,
  };
  const end = await connectSsh(settings as SshSettings, {} as ConnectionPlan).then(() => "connected", String);
  return [end, dial.mock.calls.length];
}
const failing =
  (greets: boolean, level?: string): Server =>
  (client) => {
    if (greets) client.emit("handshake");
    client.emit("error", Object.assign(new Error("broke"), { level }));
  };

test.each<[Server | { code: string }, number, string, number]>([
  [{ code: "ECONNREFUSED" }, 1, "nothing listens", 1],
  [{ code: "ECONNREFUSED" }, 3, "nothing listens", 3],
  [{ code: "ECONNRESET" }, 1, "hung up", 5],
  [failing(false), 7, "hung up", 7],
  [(client) => client.emit("close"), 1, "hung up", 5],
  [failing(true), 2, "broke", 2],
  [failing(true, "client-authentication"), 3, "no key, agent or password", 1],
])("what may pass is tried again (%#)", async (server, connectAttempts, words, dials) => {
  expect(await connected(server, { connectAttempts })).toEqual([expect.stringContaining(words), dials]);
});

test.each([
  [["publickey"], "none, agent, publickey"],
  [["password"], "none, password"],
])("a server that takes %j is offered %s, each once", async (left, tried) => {
  const server: Server = (client, { authHandler }) => {
    const ask = authHandler as (
      left: string[] | null,
      partial: boolean,
      next: (method: unknown) => void,
    ) => void;
    const next = (method: unknown) => (method === false ? client.emit("close") : ask(left, false, next));
    ask(null, false, next);
  };
  expect(await connected(server)).toEqual([expect.stringMatching(new RegExp(`refused ${tried}$`)), 1]);
});

test("a host key that is refused is the reason, whatever ssh2 says after it", async () => {
  vi.mocked(acceptHostKey).mockRejectedValue("changed");
  for (const end of [failing(false), ((client) => client.emit("close")) satisfies Server]) {
    const server: Server = (client, config) =>
      (config.hostVerifier as (key: Buffer, verify: (ok: boolean) => void) => void)(Buffer.of(), (ok) =>
        ok ? client.emit("ready") : end(client, config),
      );
    expect(await connected(server)).toEqual(["changed", 1]);
  }
});

test("the agent is lent only where that is asked for, and the user's keep-alive counts", async () => {
  const configs: ConnectConfig[] = [];
  const server: Server = (client, config) => configs.push(config) && client.emit("ready");
  for (const forwardsAgent of [false, true])
    await connected(server, { forwardsAgent, agent: "/a", aliveIntervalMs: 7, aliveCountMax: 8 });
  expect(configs.map(({ agent, agentForward }) => [agent, agentForward])).toEqual([
    [undefined, undefined],
    ["/a", true],
  ]);
  expect(configs[0]).toMatchObject({ keepaliveInterval: 7, keepaliveCountMax: 8 });
});

describe("forwarding", () => {
  const answering = (...answer: unknown[]) => {
    const open = vi.fn((...words: unknown[]) => (words.at(-1) as (...answer: unknown[]) => void)(...answer));
    const client = { forwardOut: open, forwardIn: open, openssh_forwardOutStreamLocal: open, on: vi.fn() };
    return { open, client: client as unknown as Client };
  };
  const [there, { signal }] = [{ host: "h", port: 1 }, new AbortController()];

  test("fails in the host's words, and closes what comes too late", async () => {
    const refusing = answering(new Error("(SSH) Channel open failure: refused")).client;
    await expect(forward(refusing, there, signal)).rejects.toThrow(/^refused$/);
    await expect(forwardSocket(refusing, "/s", signal)).rejects.toThrow("does not lead to the socket /s");
    const [late, early] = [new PassThrough(), new PassThrough()];
    await forward(answering(undefined, late).client, there, AbortSignal.abort()).catch(String);
    await forwardSocket(answering(undefined, early).client, "/s", signal);
    expect([late.destroyed, early.destroyed]).toEqual([true, false]);
  });

  test.each([
    ["80 h:81", undefined, ["localhost", 80], []],
    ["*:80 [::1]:81", new Error("no"), ["*", 80], ["refuses it (no)"]],
    ["/socket h:81", undefined, undefined, ["is understood here"]],
  ])("back by %s", async (forwarding, error, listens, warnings) => {
    const [{ open, client }, warn] = [answering(error), vi.fn()];
    await forwardBack(client, forwarding, { name: "web", warn });
    expect(open.mock.lastCall?.slice(0, 2)).toEqual(listens);
    expect(warn.mock.calls.flat()).toEqual(warnings.map((words) => expect.stringContaining(words)));
  });
});

test("a body stays in memory up to its limit, then goes into a file up to the next", async () => {
  const read = (text: string, spool?: { aboveBytes: number; digests: string[] }) =>
    readBody(Readable.from([...text].map((char) => Buffer.from(char))), { maxBodyBytes: 3, spool });
  const spool = { aboveBytes: 1, digests: ["md5"] };
  expect([await read("abc"), await read("a", spool)]).toEqual([
    { body: Buffer.from("abc") },
    { body: Buffer.from("a") },
  ]);
  const { file: { file = "", ...rest } = {} } = await read("abc", spool);
  expect([readFileSync(file, "utf8"), rest]).toEqual([
    "abc",
    { sizeBytes: 3, digests: { md5: "900150983cd24fb0d6963f7d28e17f72" } },
  ]);
  dropSpooled(file);
  expect(existsSync(file)).toBe(false);
  for (const each of [undefined, spool]) await expect(read("abcd", each)).rejects.toThrow("longer than 3");
});

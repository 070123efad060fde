/** How a client handles a server's responses and failures. The server is fake. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { FrameConnectionOptions } from "../../../src/scheduler/zookeeper/frame-connection.ts";
import { JuteWriter } from "../../../src/scheduler/zookeeper/jute.ts";
import { xid } from "../../../src/scheduler/zookeeper/protocol.ts";
import { queryServerState } from "../../../src/scheduler/zookeeper/server-state.ts";
import { ZooKeeperClient, type ZooKeeperOptions } from "../../../src/scheduler/zookeeper/zookeeper-client.ts";

const { open } = vi.hoisted(() => ({ open: vi.fn() }));
vi.mock("../../../src/scheduler/zookeeper/frame-connection.ts", () => ({ openConnection: open }));
vi.mock("../../../src/scheduler/zookeeper/server-state.ts");

const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);
const jute = () => new JuteWriter();
const [noNode, noAuth] = [-101, -102];

class Server {
  is: "up" | "down" | "forgetful" | "silent" = "up";
  helloTakesMs = 0;
  readonly dials: (FrameConnectionOptions & { readonly at: number })[] = [];
  /** The strings in each request. */
  readonly heard: string[] = [];
  readonly ends: string[] = [];
  cut = (): void => undefined;
  last: Buffer = Buffer.of();
  #lastNumber = 0;

  async connect(options: FrameConnectionOptions) {
    this.dials.push({ ...options, at: Date.now() });
    if (this.helloTakesMs > 0) await new Promise((resolve) => setTimeout(resolve, this.helloTakesMs));
    if (this.is === "down") throw new Error("refused");
    const closed = Promise.withResolvers<Error>();
    this.cut = () => closed.resolve(new Error("cut"));
    const isForgotten = this.is === "forgetful" && options.hello.sessionId !== 0n;
    return {
      answer: { timeoutMs: isForgotten ? 0 : 24_000, sessionId: 1n, password: Buffer.from("pw") },
      closed: closed.promise,
      destroy: (why: string) => this.ends.push(why) && this.cut(),
      write: (frame: Buffer) => {
        this.last = frame;
        this.#lastNumber = frame.readInt32BE(4);
        if (this.#lastNumber !== xid.ping) this.heard.push(wordsIn(frame));
        else if (this.is !== "silent") this.answer();
      },
    };
  }

  /** Responds to the last request, unless `number` is given. */
  answer(body = jute(), error = 0, number = this.#lastNumber): void {
    const head = jute().int(number).long(7n).int(error);
    this.dials.at(-1)?.onFrame(Buffer.concat([head.finish(), body.finish()]));
  }

  tell = (type: number, path: string) => this.answer(jute().int(type).int(3).string(path), 0, xid.watchEvent);
}

const wordsIn = (frame: Buffer): string =>
  (frame.toString("latin1", 12).match(/[a-z/:]{2,}/g) ?? []).join(" ");

async function begin(state: Partial<Server> = {}, more: Partial<ZooKeeperOptions> = {}) {
  const server: Server = Object.assign(new Server(), state);
  open.mockImplementation((options) => server.connect(options));
  const told: string[] = [];
  const logged: string[] = [];
  const client = ZooKeeperClient.open({
    servers: [{ host: "a", port: 1 }],
    chroot: "/root",
    clock: { now: Date.now, monotonic: Date.now },
    random: () => 0,
    log: (line) => logged.push(line),
    ...more,
  });
  client.onSession(({ type }) => told.push(type));
  await pass();
  return { server, client, told, logged };
}

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => vi.useRealTimers());

describe("a session", () => {
  test("resumes with its password, and a new session starts without one", async () => {
    const { server } = await begin();
    server.answer(jute(), 0, xid.setWatches);
    server.is = "forgetful";
    server.cut();
    await pass(1_000);
    const none = { sessionId: 0n, lastZxid: 0n, password: Buffer.alloc(16) };
    const known = { sessionId: 1n, lastZxid: 7n, password: Buffer.from("pw") };
    expect(server.dials.map(({ hello }) => hello)).toMatchObject([none, known, none]);
    expect(server.ends).toEqual(["the session has expired"]);
    expect(server.dials[0]?.maxAnswerBytes).toBe(64 * 2 ** 20);
  });

  test("restores each watch by its type, from the newest zxid that it has seen", async () => {
    const { server, client } = await begin();
    const watch = () => undefined;
    await Promise.all([client.exists("/e", { watch }), server.answer(jute(), noNode)]);
    await Promise.all([client.getChildren("/c", { watch }), server.answer(jute().int(0))]);
    // Watch events have no zxid.
    server.dials[0]?.onFrame(jute().int(xid.watchEvent).long(-1n).int(0).int(3).int(3).string("/x").finish());
    server.is = "silent";
    server.cut();
    await pass(200);
    expect(server.last.subarray(12)).toEqual(
      jute().long(7n).int(0).int(1).string("/root/e").int(1).string("/root/c").finish(),
    );
  });

  test("uses its TLS settings for connections and status queries, and aborts a connection attempt when closed", async () => {
    const tls = {} as ZooKeeperOptions["tls"];
    const { server, client } = await begin({ is: "down" }, { tls });
    await client.askServers();
    await client.close();
    expect(vi.mocked(queryServerState).mock.lastCall).toEqual([{ server: { host: "a", port: 1 }, tls }]);
    expect([server.dials[0]?.tls, server.dials[0]?.signal.aborted]).toEqual([tls, true]);
  });

  test("does not notify a listener that has unsubscribed", async () => {
    const { server, client, told } = await begin();
    const listener = vi.fn();
    client.onSession(listener)();
    server.cut();
    await pass();
    expect([told.at(-1), listener.mock.calls]).toEqual(["disconnected", []]);
  });

  test("authenticates with its initial credentials and with those added later", async () => {
    const { server, client } = await begin({}, { auth: { scheme: "digest", credentials: "ann:one" } });
    client.addAuth("digest", "bob:two");
    expect(server.heard).toEqual(["digest ann:one", "digest bob:two"]);
  });

  test("queues operations and credentials until a server is reachable", async () => {
    const { server, client } = await begin({ is: "down" });
    client.addAuth("digest", "ann:one");
    const deleted = client.delete("/a");
    server.is = "up";
    await pass(100);
    expect([client.isConnected, server.heard]).toEqual([true, ["digest ann:one", "/root/a"]]);
    server.answer();
    await deleted;
  });

  test("a resumed session counts as last known alive when its handshake was sent, regardless of earlier unanswered pings", async () => {
    const { server, client } = await begin({ is: "silent" });
    await pass(5_000);
    Object.assign(server, { is: "up", helloTakesMs: 500 });
    server.cut();
    await pass(500);
    expect(client.lastAnsweredSentAt).toBe(5_000);
    await pass(3_000);
    expect(client.lastAnsweredSentAt).toBe(8_500);
  });

  test.each([
    [999, 100],
    [1_000, 0],
  ])(
    "only a short-lived connection causes a backoff: one that lasted %i ms is reopened after %i ms, regardless of earlier failures",
    async (livesMs, waitMs) => {
      const { server } = await begin();
      await pass(2_000);
      server.cut();
      await pass(livesMs);
      server.cut();
      await pass(1_000);
      expect(server.dials.map(({ at }) => at)).toEqual([0, 2_000, 2_000 + livesMs + waitMs]);
    },
  );

  test("the client backs off after each pass over the servers if they all accept the handshake and then disconnect", async () => {
    const { server } = await begin({}, { servers: ["a", "b"].map((host) => ({ host, port: 1 })) });
    for (let left = 40; left > 0; left--) {
      server.cut();
      await pass(10);
    }
    expect(server.dials.map(({ at }) => at)).toEqual([0, 0, 110, 110, 320, 320]);
  });

  test("after a slow connection failure, waits only the initial backoff, regardless of an earlier outage", async () => {
    const { server } = await begin({ is: "down" });
    server.is = "up";
    await pass(2_000);
    Object.assign(server, { is: "down", helloTakesMs: 1_500 });
    server.cut();
    await pass(1_700);
    expect(server.dials.map(({ at }) => at)).toEqual([0, 100, 2_000, 3_600]);
  });

  test("logs an unreachable server once a minute, and immediately in the next outage", async () => {
    const { server, logged } = await begin({ is: "down" });
    const waited = "waiting for ZooKeeper a:1: refused";
    await pass(59_999);
    expect(logged).toEqual([waited]);
    await pass(1_001);
    server.is = "up";
    await pass(2_000);
    server.is = "down";
    server.cut();
    await pass(1_000);
    expect(logged).toEqual([
      waited,
      waited,
      "ZooKeeper a:1 is responding",
      expect.stringMatching(/cut$/),
      waited,
    ]);
  });

  test("a session's expiry timer ignores any outage before the session was established", async () => {
    const { server, told } = await begin({ is: "down" }, { sessionTimeoutMs: 20_000 });
    await pass(150_000);
    server.is = "up";
    await pass(1_000);
    server.is = "down";
    server.cut();
    await pass(140_000);
    expect(told).toEqual(["connected", "disconnected"]);
    await pass(10_000);
    expect(told).toEqual(["connected", "disconnected", "expired"]);
  });

  test.each<[string, Partial<Server>, string[]]>([
    ["while waiting to reconnect makes no more connection attempts", { is: "down" }, []],
    ["during the handshake closes the connection", { helloTakesMs: 500 }, ["the session has expired"]],
  ])("a closed session never reconnects (case: closing it %s)", async (_, state, ends) => {
    const { server, client, told } = await begin(state);
    await client.close();
    await pass(5_000);
    expect([server.dials.length, server.ends, told, vi.getTimerCount()]).toEqual([1, ends, ["closed"], 0]);
  });

  test("closing a session twice concurrently emits one closed event", async () => {
    const { client, told } = await begin();
    await Promise.all([client.close(), client.close(), pass(1_000)]);
    expect([told, vi.getTimerCount()]).toEqual([["connected", "closed"], 0]);
  });
});

describe("waiting for a connection", () => {
  test("returns immediately if the client is connected", async () => {
    const { client } = await begin();
    await expect(client.connected(1)).resolves.toBeUndefined();
  });

  test("continues past an expired session, and leaves no timer", async () => {
    const { server, client } = await begin({ is: "forgetful" });
    const timers = vi.getTimerCount();
    server.cut();
    await pass();
    const isConnected = client.connected(60_000).then(() => client.isConnected);
    await pass(1_000);
    expect([await isConnected, vi.getTimerCount()]).toEqual([true, timers]);
  });

  test("fails when the client is closed", async () => {
    const { client } = await begin({ is: "down" });
    const failure = client.connected(60_000).catch((error: unknown) => error);
    await client.close();
    expect([await failure, vi.getTimerCount()]).toMatchObject([{ reason: "Closed" }, 0]);
  });

  test("a client that times out waiting for its first connection stops reconnecting", async () => {
    open.mockRejectedValue(new Error("refused"));
    const failure = ZooKeeperClient.connect({ servers: [{ host: "a", port: 1 }] }, 50).catch(String);
    await pass(50);
    expect([await failure, vi.getTimerCount()]).toEqual([expect.stringContaining("within 50 ms"), 0]);
  });
});

describe("a client", () => {
  const part = (writer: JuteWriter, type: number) => writer.int(type).bool(false).int(0);
  const done = (writer: JuteWriter) => writer.int(-1).bool(true).int(-1);
  const operations = [
    { op: "create", path: "/a" },
    { op: "delete", path: "/b" },
  ] as const;

  test("returns the results of a multi with paths relative to its chroot", async () => {
    const { server, client } = await begin();
    const results = client.multi(operations);
    server.answer(done(part(part(jute(), 1).string("/root/a"), 2)));
    expect(await results).toEqual([{ op: "create", path: "/a" }, { op: "delete" }]);
  });

  test("names the operation that made a multi fail", async () => {
    const { server, client } = await begin();
    const failure = client.multi(operations).catch((error: unknown) => error);
    server.answer(done(part(part(jute(), -1).int(0), -1).int(noNode)));
    expect(await failure).toMatchObject({ reason: "NoNode", action: "delete /b", operationIndex: 1 });
  });

  test.each([
    [noNode, undefined],
    [noAuth, "NoAuth"],
  ])(
    "exists returns undefined for a missing node, and fails for other errors (error code %i, outcome: %s)",
    async (error, found) => {
      const { server, client } = await begin();
      const looking = client.exists("/a").catch(({ reason }) => reason);
      server.answer(jute(), error);
      expect(await looking).toBe(found);
    },
  );

  test("notifies a watcher once, for node events but not session events", async () => {
    const { server, client } = await begin();
    const watch = vi.fn();
    await Promise.all([client.exists("/", { watch }), server.answer(jute(), noNode)]);
    for (const type of [-1, 1, 3]) server.tell(type, "/root");
    expect(watch.mock.calls).toEqual([[{ type: "created", path: "/" }]]);
  });

  test("notifies a watcher once when its session is lost, and does not restore the watch in the next one", async () => {
    const { server, client } = await begin({ is: "forgetful" });
    const watch = vi.fn();
    await Promise.all([client.exists("/a", { watch }), server.answer(jute(), noNode)]);
    server.cut();
    await pass(1_000);
    expect([watch.mock.calls, server.heard]).toEqual([[[{ type: "lost", path: "/a" }]], ["/root/a"]]);
  });

  test("removes a tree bottom-up", async () => {
    const { client } = await begin();
    vi.spyOn(client, "getChildren").mockImplementation(async (path) => (path === "/a" ? ["b", "c"] : []));
    const removed = vi.spyOn(client, "delete").mockResolvedValue();
    await client.deleteRecursive("/a");
    expect(removed.mock.calls.flat()).toEqual(["/a/b", "/a/c", "/a"]);
  });

  test("sends no request to create the root or an invalid path", async () => {
    const { server, client } = await begin({}, { chroot: "" });
    await client.createRecursive("/");
    await expect(client.create("a")).rejects.toThrow('"a" is not a valid znode path');
    expect(server.heard).toEqual([]);
  });

  test("shares one server status query among concurrent callers, and sends a new one for later callers", async () => {
    const { client } = await begin();
    let nodes = 0;
    vi.mocked(queryServerState).mockImplementation(async ({ server }) => ({
      server: server.host,
      nodes: ++nodes,
    }));
    const answers = [
      ...(await Promise.all([client.askServers(), client.askServers()])),
      await client.askServers(),
    ];
    expect(answers).toEqual([1, 1, 2].map((nodes) => [{ server: "a", nodes }]));
  });
});

describe("a request", () => {
  const [path, data, anybody] = [
    "/root/a",
    Buffer.from("x"),
    [{ permissions: 31, scheme: "world", id: "anyone" }],
  ];
  const making = (flags: number, bytes = data) =>
    jute().string(path).buffer(bytes).int(1).int(31).string("world").string("anyone").int(flags);
  const inMulti = (kind: number, body: JuteWriter) =>
    Buffer.concat(
      [jute().int(kind).bool(false).int(-1), body, jute().int(-1).bool(true).int(-1)].map((each) =>
        each.finish(),
      ),
    );
  const at = () => jute().string(path);

  test.each<[string, (client: ZooKeeperClient) => Promise<unknown>, number, JuteWriter | Buffer]>([
    ["create /a", (client) => client.create("/a", data), 1, making(0)],
    ["create /a", (client) => client.create("/a", data, { mode: "ephemeral" }), 1, making(1)],
    ["create /a", (client) => client.create("/a", data, { mode: "persistent-sequential" }), 1, making(2)],
    ["create /a", (client) => client.create("/a", data, { mode: "ephemeral-sequential" }), 1, making(3)],
    ["create /root/a", (client) => client.createRecursive("/a"), 1, making(0, Buffer.alloc(0))],
    ["delete /a", (client) => client.delete("/a", 7), 2, at().int(7)],
    ["stat /a", (client) => client.exists("/a", { watch: vi.fn() }), 3, at().bool(true)],
    ["read /a", (client) => client.getData("/a", { watch: vi.fn() }), 4, at().bool(true)],
    ["write /a", (client) => client.setData("/a", data, 7), 5, at().buffer(data).int(7)],
    ["read the access list of /a", (client) => client.getAcl("/a"), 6, at()],
    ["set the access list of /a", (client) => client.setAcl("/a", [], 7), 7, at().int(0).int(7)],
    ["sync /", (client) => client.sync(), 9, jute().string("/root")],
    ["sync /a", (client) => client.sync("/a"), 9, at()],
    ["list /a", (client) => client.getChildren("/a", { watch: vi.fn() }), 12, at().bool(true)],
    [
      "change /a",
      (client) => client.multi([{ op: "create", path: "/a", data, acl: anybody }]),
      14,
      inMulti(1, making(0)),
    ],
    [
      "change /a",
      (client) => client.multi([{ op: "create", path: "/a", data, mode: "ephemeral" }]),
      14,
      inMulti(1, making(1)),
    ],
    [
      "change /a",
      (client) => client.multi([{ op: "delete", path: "/a", version: 0 }]),
      14,
      inMulti(2, at().int(0)),
    ],
    ["change /a", (client) => client.multi([{ op: "check", path: "/a" }]), 14, inMulti(13, at().int(-1))],
  ])(
    "a request to %s (case %#) is encoded in ZooKeeper's format with the chroot prefix, and fails with the server's error",
    async (action, ask, kind, body) => {
      const { server, client } = await begin({}, { chroot: "/root//" });
      const failure = ask(client).catch((error: unknown) => error);
      server.answer(jute(), noAuth);
      expect([server.last.readInt32BE(8), server.last.subarray(12)]).toEqual([
        kind,
        body instanceof JuteWriter ? body.finish() : body,
      ]);
      expect(await failure).toMatchObject({ reason: "NoAuth", action });
    },
  );

  test("a request beyond the queue limit is rejected", async () => {
    const { client } = await begin({}, { maxOperations: 0 });
    await expect(client.sync()).rejects.toMatchObject({ reason: "Busy" });
  });

  test("a request with a relative path is rejected", async () => {
    await expect((await begin()).client.sync("a/b")).rejects.toThrow('"a/b" is not a valid znode path');
  });
});

test.each([
  [600, 500],
  [3_000, 2_000],
  [60_000, 5_000],
])(
  "with a session timeout of %i ms a server has %i ms to complete the handshake",
  async (sessionTimeoutMs, connectTimeoutMs) => {
    expect((await begin({}, { sessionTimeoutMs })).server.dials).toMatchObject([{ connectTimeoutMs }]);
  },
);

test("watches are restored in batches of 500", async () => {
  const { server, client } = await begin();
  for (let left = 501; left > 0; left--)
    await Promise.all([client.exists(`/${left}`, { watch: () => undefined }), server.answer(jute(), noNode)]);
  server.heard.length = 0;
  server.cut();
  await pass(1_000);
  expect(server.heard.map((words) => words.match(/root/g)?.length)).toEqual([500, 1]);
});

test("a ping response proves the session alive only as of when the oldest unanswered ping was sent", async () => {
  const { server, client } = await begin({ is: "silent" });
  await pass(8_000);
  server.answer();
  expect(client.lastAnsweredSentAt).toBe(4_000);
});

test("removing a tree fails if removing any of its nodes fails", async () => {
  const { client } = await begin();
  vi.spyOn(client, "getChildren").mockImplementation(async (path) => (path === "/a" ? ["b"] : []));
  vi.spyOn(client, "delete").mockRejectedValueOnce(new Error("closed")).mockResolvedValue();
  await expect(client.deleteRecursive("/a")).rejects.toThrow("closed");
});

import { describe, expect, test, vi } from "vitest";
import { callListener } from "../../../src/scheduler/zookeeper/call-listener.ts";
import {
  BadZooKeeperAddress,
  formatServer,
  parseZooKeeperAddress,
} from "../../../src/scheduler/zookeeper/connect-string.ts";
import { decideElection, sortContenders } from "../../../src/scheduler/zookeeper/election-decision.ts";
import { JuteReader, JuteWriter } from "../../../src/scheduler/zookeeper/jute.ts";
import { maxRequestBytes, OperationQueue } from "../../../src/scheduler/zookeeper/operation-queue.ts";
import { encodeConnect, frameRequest, requests } from "../../../src/scheduler/zookeeper/protocol.ts";
import { ReconnectPlan } from "../../../src/scheduler/zookeeper/reconnect-plan.ts";
import { decodeNode, encodeWhole, packValue } from "../../../src/scheduler/zookeeper/stored-node.ts";
import { changesBetween } from "../../../src/scheduler/zookeeper/tree.ts";
import { WatchRegistry } from "../../../src/scheduler/zookeeper/watch-registry.ts";
import { readZooKeeperFlag } from "../../../src/scheduler/zookeeper/zookeeper-flag.ts";
import fc from "../../support/property.ts";

describe("an address of ZooKeeper", () => {
  const server = (host: string, port = 2181) => ({ host, port });
  const cases: readonly [string, object][] = [
    [
      "zk://h1:2181,h2:2182,h3/mesos",
      { servers: [server("h1"), server("h2", 2182), server("h3")], path: "/mesos" },
    ],
    ["zk://localhost:2181/mesos", { servers: [server("localhost")], path: "/mesos" }],
    ["h1:2181,h2:2181/marathon/", { servers: [server("h1"), server("h2")], path: "/marathon" }],
    ["h1, h2/a//", { servers: [server("h1"), server("h2")], path: "/a" }],
    ["zk://[FE80::A%eth0]/ä b/.c", { servers: [server("FE80::A%eth0")], path: "/ä b/.c" }],
    ["zk://a-1.example.org//", { servers: [server("a-1.example.org")], path: "/" }],
    ["zk://h1", { servers: [server("h1")], path: "/" }],
    [" zk://[fd00::1]:2181/a/b\n", { servers: [server("fd00::1")], path: "/a/b" }],
    [
      "zk://ann:s:cr@t@h1:2181/x",
      { servers: [server("h1")], path: "/x", auth: { scheme: "digest", credentials: "ann:s:cr@t" } },
    ],
  ];
  test.each(cases)("%j is read", (text, address) => {
    expect(parseZooKeeperAddress(text)).toEqual(address);
  });

  test.each([
    "",
    "zk://",
    "zk://h1:",
    "zk://h1:0/x",
    "zk://h1:99999",
    "zk://h1,,h2",
    "http://h1/x",
    "zk://h1/a//b",
    "zk://h1/../b",
    "zk://h1/./b",
    "zk://h1/a\x7f",
    "zk://h1/a\x1fb",
    "zk://h1/a\x9f",
    "zk://h1/a\ue000",
    "zk://h1/a\ufff0",
    "zk://h1/a/..",
    "zk://h1:65536",
    "zk://[]:1",
    "h1zk://h2",
    "zk://ann:@h1",
    "zk://:pw@h1",
    "zk://:a:b@h1",
    "zk://user@h1",
    "zk://h 1",
  ])("%j is refused", (text) => {
    expect(() => parseZooKeeperAddress(text)).toThrow(BadZooKeeperAddress);
  });

  test("ports go from 1 to 65535", () => {
    expect(parseZooKeeperAddress("a:1,b:65535").servers).toEqual([server("a", 1), server("b", 65_535)]);
  });

  test.each([
    ["http://h1/x", "the scheme must be zk"],
    ["/x", '"" is no host:port'],
    ["@h1", 'credentials are written "user:password@"'],
  ])("%j is told: %s", (text, why) => {
    expect(() => parseZooKeeperAddress(text)).toThrow(why);
  });

  test("a password never stands in a message", () => {
    for (const text of [
      "zk://ann:secret@h1:0/x",
      "ann:secret@h1:0/x",
      "zk://secret@h1",
      "zk://ann:x@secret/y@h1/x",
      "zk://ann:1/secret@h1/x",
    ]) {
      expect(() => parseZooKeeperAddress(text)).toThrow(/^(?!.*secret)/);
    }
  });

  test("a server is written as it is read", () => {
    for (const text of ["h1:2181", "[fd00::1]:2181", "[fd00:1:2:3:4:5:6:7]:2182"]) {
      expect(parseZooKeeperAddress(text).servers.map(formatServer)).toEqual([text]);
    }
  });
});

describe("jute", () => {
  test("what is written is read", () => {
    const value = fc.tuple(
      fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
      fc.boolean(),
      fc.uint8Array({ maxLength: 700 }),
      fc.string({ unit: "grapheme" }),
      fc.array(fc.string()),
    );
    fc.assert(
      fc.property(value, ([int, long, bool, bytes, text, texts]) => {
        const writer = new JuteWriter();
        writer.int(int).long(long).bool(bool).buffer(bytes).string(text);
        writer.vector(texts, (each) => writer.string(each));
        const reader = new JuteReader(writer.finish());
        expect([reader.int(), reader.long(), reader.bool()]).toEqual([int, long, bool]);
        expect(reader.buffer().equals(bytes)).toBe(true);
        expect(reader.string()).toBe(text);
        expect(reader.vector(() => reader.string())).toEqual(texts);
        expect(reader.isAtEnd).toBe(true);
      }),
    );
  });

  test("an answer that is cut short is an error, never a wrong value", () => {
    const whole = new JuteWriter().int(1).string("abc").long(2n).finish();
    for (let length = 0; length < whole.length; length++) {
      const reader = new JuteReader(whole.subarray(0, length));
      expect(() => [reader.int(), reader.string(), reader.long()]).toThrow("shorter");
    }
    expect(() => new JuteReader(Buffer.from([127, 255, 255, 255])).vector(() => 0)).toThrow("does not fit");
  });
});

describe("who leads", () => {
  const prefix = "json.info_";
  const node = (sequence: number): string => `${prefix}${String(sequence).padStart(10, "0")}`;

  test("the lowest sequence, whatever else stands there", () => {
    const names = [node(12), "log_replicas", node(9), `info_0000000001`, "json.info_", `${prefix}x`];
    expect(sortContenders(names, prefix)).toEqual([node(9), node(12)]);
    expect(decideElection(names, node(9), prefix)).toEqual({ role: "leader" });
    expect(decideElection(names, node(12), prefix)).toEqual({ role: "follower", predecessor: node(9) });
    expect(decideElection(names, node(13), prefix)).toEqual({ role: "absent" });
    expect(decideElection(names, undefined, prefix)).toEqual({ role: "absent" });
  });

  test("of any contenders exactly one leads, and all others wait for the one before them", () => {
    const sequences = fc.uniqueArray(fc.nat(), { minLength: 1, maxLength: 20 });
    fc.assert(
      fc.property(sequences, (found) => {
        const names = found.map(node);
        const roles = names.map((name) => decideElection(names, name, prefix));
        expect(roles.filter(({ role }) => role === "leader")).toHaveLength(1);
        const watched = roles.flatMap((decision) =>
          decision.role === "follower" ? [decision.predecessor] : [],
        );
        expect(new Set(watched).size).toBe(names.length - 1);
      }),
    );
  });
});

describe("reconnecting", () => {
  test("a round of all servers has no pause, each further one a longer one, up to a limit", () => {
    const plan = new ReconnectPlan(["a", "b"], () => 0.999, 30_000);
    const waits: number[] = [];
    for (let left = 14; left > 0; left--) {
      waits.push(plan.next().waitMs);
      plan.failed();
    }
    expect(waits.map((ms) => Math.round(ms / 100))).toEqual([0, 0, 2, 0, 4, 0, 8, 0, 16, 0, 20, 0, 20, 0]);
    plan.succeeded();
    expect(plan.next().waitMs).toBe(0);
    const hasty = new ReconnectPlan(["a"], () => 0.999, 1_500);
    for (let left = 9; left > 0; left--) hasty.failed();
    expect(hasty.next().waitMs).toBe(150);
  });

  test.each([
    [0, "bca", 100],
    [0.5, "acb", 150],
  ])("by the chance %d the order is %s, and the first pause %i ms", (chance, order, waitMs) => {
    const plan = new ReconnectPlan([..."abc"], () => chance, 30_000);
    const tried = [..."abc"].map(() => plan.next().server);
    for (const _server of tried) plan.failed();
    expect([tried.join(""), plan.next().waitMs]).toEqual([order, waitMs]);
  });

  test("takes a server", () => {
    expect(() => new ReconnectPlan([], Math.random, 30_000)).toThrow("No ZooKeeper server is given");
  });

  test("every server gets its turn, in an order of this client's own", () => {
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 7 }),
        fc.infiniteStream(fc.double({ min: 0, max: 0.999, noNaN: true })),
        (size, randoms) => {
          const servers = Array.from({ length: size }, (_, index) => index);
          const plan = new ReconnectPlan(servers, () => randoms.next().value as number, 10_000);
          const tried = servers.map(() => plan.next().server);
          expect(tried.toSorted((a, b) => a - b)).toEqual(servers);
        },
      ),
    );
  });
});

describe("operations on their way", () => {
  const submission = (action: string) => ({
    action,
    request: requests.delete("/a", -1),
    decode: () => action,
  });

  test("what waits fails in time; what was sent too, and says that it may have happened", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 20, maxOperations: 10 });
    const sent = queue.add(submission("send it"));
    queue.takeFrames(0);
    const waiting = queue.add(submission("wait"));
    expect(await Promise.allSettled([waiting, sent])).toMatchObject([
      { reason: { reason: "Timeout", mayHaveHappened: false } },
      { reason: { reason: "Timeout", mayHaveHappened: true } },
    ]);
    expect(queue.takeFrames(1)).toEqual([]);
  });

  test("a broken connection fails what was sent and keeps what waits", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 1_000, maxOperations: 10 });
    const sent = queue.add(submission("send it"));
    queue.takeFrames(0);
    const waiting = queue.add(submission("wait"));
    const lost = expect(sent).rejects.toMatchObject({
      reason: "ConnectionLoss",
      action: "send it",
      mayHaveHappened: true,
    });
    queue.failInFlight("cut");
    await lost;
    expect(queue.takeFrames(5)).toHaveLength(1);
    expect(queue.answer({ xid: 2, zxid: 1n, error: 0 }, new JuteReader(Buffer.alloc(0)))).toBe(5);
    expect(await waiting).toBe("wait");
  });

  test("a read is asked again on the next connection, before what waits", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 1_000, maxOperations: 10 });
    const read = queue.add({ ...submission("read"), isRead: true });
    queue.takeFrames(0);
    const waiting = queue.add({ ...submission("wait"), request: requests.ping() });
    queue.failInFlight("cut");
    expect(queue.takeFrames(5)).toEqual([
      frameRequest(2, submission("read").request),
      frameRequest(3, requests.ping()),
    ]);
    for (const xid of [2, 3]) queue.answer({ xid, zxid: 1n, error: 0 }, new JuteReader(Buffer.alloc(0)));
    expect(await Promise.all([read, waiting])).toEqual(["read", "wait"]);
  });

  test("too many and too large are refused at once; an answer out of order is a broken connection", async () => {
    const queue = new OperationQueue({ operationTimeoutMs: 1_000, maxOperations: 1 });
    const first = queue.add(submission("first"));
    await expect(queue.add(submission("second"))).rejects.toMatchObject({ reason: "Busy" });
    const huge = {
      ...submission("huge"),
      request: requests.setData("/a", Buffer.alloc(maxRequestBytes), -1),
    };
    await expect(queue.add(huge)).rejects.toMatchObject({ reason: "TooLarge" });
    queue.takeFrames(0);
    expect(() => queue.answer({ xid: 9, zxid: 1n, error: 0 }, new JuteReader(Buffer.alloc(0)))).toThrow(
      "was due",
    );
    queue.failAll("Closed", "over");
    await expect(queue.add(submission("late"))).rejects.toMatchObject({ reason: "Closed" });
    await expect(first)
      .resolves.toBe("never")
      .catch(() => undefined);
  });
});

test("a session may be asked for that is longer than ZooKeeper can count", () => {
  const request = encodeConnect({ lastZxid: 0n, timeoutMs: 1e15, sessionId: 0n, password: Buffer.alloc(0) });
  expect(request.subarray(12, 16).toString("hex")).toBe("7fffffff");
});

test("a session goes on where it was: by its number, its password and what it has seen", () => {
  const password = Buffer.from("pw");
  const request = encodeConnect({ lastZxid: 0x11n, timeoutMs: 0x22, sessionId: 0x33n, password });
  const fields = ["00000000", "0000000000000011", "00000022", "0000000000000033", "00000002", "7077", "00"];
  expect(request.toString("hex")).toContain(fields.join(""));
});

test("any value comes back from a node as it was", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), fc.constantFrom(1, 2_000), (bytes, times) => {
      const value = Buffer.concat(Array.from({ length: times }, () => Buffer.from(bytes)));
      const node = decodeNode(Buffer.from(encodeWhole(packValue(value))));
      expect(node.form === "whole" && node.value.equals(value)).toBe(true);
    }),
  );
});

test("a flag whose address cannot be read is named, with an example", () => {
  expect(() => readZooKeeperFlag("master", "http://h")).toThrow(
    expect.objectContaining({
      code: "bad-flag",
      message: 'Cannot read flag "master": Cannot read ZooKeeper address "http://h": the scheme must be zk',
      obstacle: { flag: "master" },
      fix: "write it like --master=zk://host1:2181,host2:2181/mesos",
    }),
  );
});

test("a contender's name is its prefix and a sequence, which may have run over, and nothing else", () => {
  const names = ["n0000000002", "n-2147483648", "nx0000000001", "n0000000001x", "n000000001", "0n0000000001"];
  expect(sortContenders(names, "n")).toEqual(["n-2147483648", "n0000000002"]);
});

test("what a listener throws surfaces later, and not in its caller", () => {
  const later: (() => void)[] = [];
  const queued = vi.spyOn(globalThis, "queueMicrotask").mockImplementation((work) => void later.push(work));
  try {
    callListener(() => JSON.parse("{"));
  } finally {
    queued.mockRestore();
  }
  expect(later[0]).toThrow(SyntaxError);
});

test("only nodes that differ are written, and the fence in any case", () => {
  const tree = (texts: Record<string, string>) =>
    new Map(Object.entries(texts).map(([path, text]) => [path, Buffer.from(text)]));
  const now = tree({ "/down": "2", "/fence": "1", "/same": "1", "/up": "1" });
  const wanted = tree({ "/down": "1", "/fence": "1", "/same": "1", "/up": "2" });
  expect(changesBetween(now, wanted, "/fence")).toEqual(
    ["/down", "/fence", "/up"].map((path) => ({ op: "set", path, data: wanted.get(path) })),
  );
});

test("all who watch a node are told, each once", () => {
  const watches = new WatchRegistry();
  const [first, second] = [() => undefined, () => undefined];
  for (const watcher of [first, second, first]) watches.add("data", "/a", watcher);
  expect([watches.take("changed", "/a"), watches.take("changed", "/a")]).toEqual([[first, second], []]);
});

test.each([
  ["created", ["data", "exists"]],
  ["changed", ["data", "exists"]],
  ["deleted", ["data", "exists", "children"]],
  ["children", ["children"]],
] as const)("the event %s is for watches of %j", (type, told) => {
  const watches = new WatchRegistry();
  const heard: string[] = [];
  for (const kind of ["data", "exists", "children"] as const) watches.add(kind, "/a", () => heard.push(kind));
  for (const watcher of watches.take(type, "/a")) watcher({ type, path: "/a" });
  expect(heard).toEqual(told);
});

test("nodes are made from above and removed from below, in whatever order they were read", () => {
  const tree = (...paths: string[]) => new Map(paths.map((path) => [path, Buffer.of()]));
  const changes = changesBetween(tree("/x/y", "/", "/x", "/x/y/z"), tree("/a/b", "/a", "/a/b/c"), "/");
  expect(changes.map(({ op, path }) => `${op} ${path}`).join()).toBe(
    "create /a,create /a/b,create /a/b/c,delete /x/y/z,delete /x/y,delete /x",
  );
});

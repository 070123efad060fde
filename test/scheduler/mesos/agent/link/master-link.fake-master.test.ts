/** The agent's link to a fake master, with fake timers. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { HttpCallError } from "../../../../../src/scheduler/http/client/http-client.ts";
import { openRecordStream } from "../../../../../src/scheduler/http/client/open-stream.ts";
import { requestJson } from "../../../../../src/scheduler/http/client/request-json.ts";
import { MasterLink } from "../../../../../src/scheduler/mesos/agent/link/master-link.ts";
import {
  type AgentMessage,
  batchSizeHeader,
  streamIdHeader,
} from "../../../../../src/scheduler/mesos/protocol/agent-link.ts";
import type { MasterInfo } from "../../../../../src/scheduler/mesos/protocol/master-info.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import { fixedMasterInfo } from "../../../../../src/scheduler/mesos/shared/addresses.ts";

vi.mock("../../../../../src/scheduler/http/client/open-stream.ts", { spy: true });
vi.mock("../../../../../src/scheduler/http/client/request-json.ts");

const info = fixedMasterInfo("127.0.0.1:5050");
const registered = { type: "REGISTERED", agent_id: id("S0"), master_info: info, silence_limit_ms: 5_000 };
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
let say: (command: object) => void;
let endStream: () => void;
let lead: (leader: MasterInfo | undefined) => void;
/** Runs between a registration request and its response. */
let beforeAnswer: () => unknown;
let hellos: number;
let isAway: boolean;
let inList: number;
let lost: number;
let course: string[];
let link: MasterLink;

/** Names its sessions s1, s2 and so on, one per registration. */
const fakeMaster: typeof openRecordStream = async ({ onRecord }) => {
  const session = `s${++hellos}`;
  say = (command) => onRecord(Buffer.from(JSON.stringify(command)));
  await beforeAnswer();
  if (isAway) throw new Error("away");
  const { promise: done, resolve } = Promise.withResolvers<void>();
  endStream = resolve;
  const close = (): void => {
    course.push(`closed ${session}`);
    resolve();
  };
  const headers = {
    [streamIdHeader.toLowerCase()]: session,
    [batchSizeHeader.toLowerCase()]: String(inList),
  };
  return { headers, done, close };
};

beforeEach(async () => {
  vi.useFakeTimers();
  // Makes each backoff as long as possible.
  vi.spyOn(Math, "random").mockReturnValue(1);
  vi.mocked(openRecordStream).mockReset().mockImplementation(fakeMaster);
  [hellos, lost, isAway, inList, course] = [0, 0, false, 1, []];
  beforeAnswer = () => undefined;
  link = new MasterLink({
    leaders: {
      watch(onLeader) {
        lead = onLeader;
        return async () => void course.push("unwatched");
      },
    },
    hello: (boot, attempt) => ({ boot, attempt }) as never,
    onLinked: (session) => course.push(`linked ${session}`),
    onUnlinked: () => void lost++,
    onCommand: (session, { type }) => course.push(`${type} ${session}`),
    log: (line) => course.push(line),
    firstBackoffMs: 1_000,
  });
  link.start();
  lead(info);
  await pass(0);
  say(registered);
});
afterEach(async () => {
  await link.stop();
  vi.useRealTimers();
});

const clearRecord = (): void => {
  course = [];
};
/** Holds back the responses to registrations until the returned function is called. */
function holdResponses(): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  beforeAnswer = () => promise;
  return resolve;
}

test("the master's pings keep the agent connected; if they stop for too long, the agent disconnects and registers again", async () => {
  for (let round = 0; round < 3; round++) {
    await vi.advanceTimersByTimeAsync(5_000);
    say({ type: "PING" });
  }
  expect([lost, hellos]).toEqual([0, 1]);
  await vi.advanceTimersByTimeAsync(7_000);
  expect([lost, hellos]).toEqual([1, 2]);
});

test("an unreachable master is retried with a backoff of up to 15 s, and not after the link is stopped", async () => {
  isAway = true;
  link.relink();
  for (const waitMs of [1_000, 2_000, 4_000, 8_000, 15_000, 15_000]) {
    const before = hellos;
    await vi.advanceTimersByTimeAsync(waitMs - 1);
    expect(hellos).toBe(before);
    await vi.advanceTimersByTimeAsync(1);
    expect(hellos).toBe(before + 1);
  }
  await link.stop();
  expect(vi.getTimerCount()).toBe(0);
});

test("jitter shortens a backoff by at most half, so that agents do not all reconnect at once", async () => {
  vi.spyOn(Math, "random").mockReturnValue(0);
  endStream();
  await pass(499);
  expect(hellos).toBe(1);
  await pass(1);
  expect(hellos).toBe(2);
});

test("each command from the master is tagged with its connection's session ID, even if it arrives with the response headers", async () => {
  beforeAnswer = () => say({ type: "PING" });
  link.relink();
  await pass(60_000);
  expect(course).toEqual([
    "linked s1",
    "registered with the master at 127.0.0.1:5050 as agent S0",
    "REGISTERED s1",
    "closed s1",
    "linked s2",
    "PING s2",
  ]);
});

test("the agent ignores a command that arrives on an earlier connection to the master", async () => {
  const sayOnOld = say;
  link.relink();
  await pass(0);
  clearRecord();
  sayOnOld({ type: "PING" });
  expect(course).toEqual([]);
});

test("a stream that the master closes is reopened after the initial backoff, even if earlier backoffs were longer", async () => {
  isAway = true;
  link.relink();
  await pass(3_000);
  isAway = false;
  await pass(4_000);
  say(registered);
  clearRecord();
  endStream();
  await pass(999);
  expect(course).toEqual(["disconnected from the master: the master closed the connection", "closed s5"]);
  await pass(1);
  expect(course.at(-1)).toBe("linked s6");
});

test("the agent reconnects at once only when the leader changes, and contacts no master while there is no leader", async () => {
  lead({ ...info });
  expect([lost, hellos]).toEqual([0, 1]);
  lead(fixedMasterInfo("m2:7"));
  await pass(0);
  expect(vi.mocked(openRecordStream).mock.lastCall?.[0].url).toBe("http://m2:7/api/v1/agent-link");
  lead(undefined);
  await pass(60_000);
  expect([lost, hellos, link.leader]).toEqual([2, 2, undefined]);
});

test("a leader announcement ends a disconnected agent's backoff and resets it", async () => {
  isAway = true;
  link.relink();
  await pass(3_500);
  const before = hellos;
  lead(info);
  await pass(1_000);
  expect(hellos).toBe(before + 2);
  isAway = false;
  lead(info);
  await pass(60_000);
  expect(hellos).toBe(before + 3);
});

test.each([
  [new HttpCallError({ url: "http://m", message: "refused", sent: false }), "http://m: refused"],
  [new TypeError("odd"), "TypeError: odd"],
])("a registration that fails with %s is logged", async (error, why) => {
  beforeAnswer = () => Promise.reject(error);
  link.relink();
  await pass(0);
  expect(course.at(-1)).toBe(`cannot register with the master: ${why}`);
});

test.each([
  [false, ["unwatched", "closed s2"]],
  [true, ["unwatched"]],
])(
  "a registration response that arrives after the agent has stopped opens no connection (registration failed: %s)",
  async (fails, wanted) => {
    const answer = holdResponses();
    isAway = fails;
    link.relink();
    clearRecord();
    await link.stop();
    answer();
    link.relink();
    await pass(60_000);
    expect([course, hellos]).toEqual([wanted, 2]);
  },
);

describe("messages to the master", () => {
  type Answer = Awaited<ReturnType<typeof requestJson>>;
  /** Each request takes 10 ms. */
  const answering = (status: number) =>
    vi
      .mocked(requestJson)
      .mockReset()
      .mockImplementation(() => new Promise((resolve) => setTimeout(resolve, 10, { status } as Answer)));
  beforeEach(() => void answering(202));
  const pong = { type: "PONG" } as const;
  const update = (framework: string, task: string): AgentMessage => ({
    type: "UPDATE",
    framework_id: id(framework),
    status: { task_id: id(task), state: "TASK_RUNNING" },
    latest_state: "TASK_RUNNING",
  });
  const bodies = () => vi.mocked(requestJson).mock.calls.map(([{ json }]) => json);
  const sendPongs = (count: number): void => {
    for (let sent = 0; sent < count; sent++) link.send("s1", pong);
  };

  test("are sent only in the session that they belong to", async () => {
    link.send("s0", update("F", "old"));
    for (const _ of [1, 2]) {
      link.send("s1", pong);
      await pass(100);
    }
    const request = {
      url: "http://127.0.0.1:5050/api/v1/agent-link/messages",
      json: pong,
      timeoutMs: 10_000,
      headers: { [streamIdHeader]: "s1" },
    };
    expect(vi.mocked(requestJson).mock.calls).toMatchObject([[request], [request]]);
    expect(lost).toBe(0);
  });

  test("are sent individually, sixteen at a time, to a master that does not accept batches", async () => {
    sendPongs(20);
    await pass(5);
    expect(bodies()).toHaveLength(16);
    await pass(10);
    expect(bodies()).toEqual(Array(20).fill(pong));
  });

  test("are sent one batch at a time to a master that accepts batches, alternating between frameworks", async () => {
    inList = 3;
    link.relink();
    await pass(0);
    const [a1, a2, a3, a4, b] = [
      update("A", "1"),
      update("A", "2"),
      update("A", "3"),
      update("A", "4"),
      update("B", "1"),
    ];
    for (const message of [a1, a2, a3, a4, b]) link.send("s2", message, message === a2 ? "other" : "app");
    await pass(5);
    expect(bodies()).toEqual([[a1, b, a2]]);
    await pass(100);
    expect(bodies().slice(1)).toEqual([[a3, a4]]);
  });

  test("a message that the master rejects closes the connection", async () => {
    answering(410);
    clearRecord();
    sendPongs(1);
    await pass(10);
    expect(course).toEqual(["disconnected from the master: the master returned HTTP 410", "closed s1"]);
  });

  test("messages that are still queued when their connection closes are never sent", async () => {
    sendPongs(20);
    await pass(5);
    link.relink();
    await pass(100);
    expect(bodies()).toHaveLength(16);
  });

  test("the agent disconnects from the master once more than 10,000 messages are waiting to be sent", () => {
    clearRecord();
    sendPongs(10_000);
    expect(course).toEqual([]);
    sendPongs(1);
    expect(course).toEqual(["disconnected from the master: the send queue is full", "closed s1"]);
  });
});

test("with certificates, the registration and messages use TLS, and commands are decoded as UTF-8", async () => {
  const [tls, onCommand] = [{ own: "certificate" }, vi.fn()];
  await link.stop();
  link = new MasterLink({
    leaders: {
      watch: (onLeader) => {
        onLeader(info);
        return async () => undefined;
      },
    },
    tls: tls as never,
    hello: () => ({}) as never,
    onLinked: vi.fn(),
    onUnlinked: vi.fn(),
    onCommand,
    log: vi.fn(),
    firstBackoffMs: 1_000,
  });
  vi.mocked(requestJson)
    .mockReset()
    .mockResolvedValue({ status: 202 } as never);
  link.start();
  await pass(0);
  say({ type: "SHUTDOWN", message: "größe" });
  link.send("s2", { type: "PONG" });
  await pass(0);
  const url = "https://127.0.0.1:5050/api/v1/agent-link";
  expect([vi.mocked(openRecordStream).mock.lastCall, vi.mocked(requestJson).mock.lastCall]).toMatchObject([
    [{ url, tls }],
    [{ url: `${url}/messages`, tls }],
  ]);
  expect(onCommand.mock.calls).toEqual([["s2", { type: "SHUTDOWN", message: "größe" }]]);
});

test("a registration is sent as JSON with its attempt number since boot, on a stream without an idle timeout", () => {
  link.relink();
  const [first, second] = vi.mocked(openRecordStream).mock.calls.map(([options]) => options);
  const { boot } = JSON.parse(String(first?.body));
  expect(second).toMatchObject({
    headers: { "Content-Type": "application/json", Accept: "application/json" },
    body: JSON.stringify({ boot, attempt: 2 }),
    connectTimeoutMs: 3_000,
    silenceTimeoutMs: 0,
  });
  expect([first?.signal?.aborted, second?.signal?.aborted]).toEqual([true, false]);
});

test("the agent disconnects after 90 s without a message if the master has announced no timeout of its own", async () => {
  link.relink();
  await pass(90_999);
  expect(lost).toBe(1);
  await pass(1);
  expect(course).toContain("disconnected from the master: no message received for 90000 ms");
});

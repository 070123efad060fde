/** How a follower handles requests and what it announces to agents. master-daemon.test.ts covers this with real sockets. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { proxyRequest, RetryableProxyError } from "../../../../../src/scheduler/http/client/proxy-request.ts";
import { HttpError } from "../../../../../src/scheduler/http/http-error.ts";
import type { HttpRequest } from "../../../../../src/scheduler/http/request.ts";
import type { ResponseSink } from "../../../../../src/scheduler/http/response.ts";
import { LeaderAnnouncer } from "../../../../../src/scheduler/mesos/master/agents/leader-announcements.ts";
import {
  onLeader,
  onLeaderAfterFailover,
  urlOfMaster,
} from "../../../../../src/scheduler/mesos/master/api/leader-guard.ts";
import type { MasterDaemon } from "../../../../../src/scheduler/mesos/master/master-daemon.ts";
import { type MasterInfo, masterInfo } from "../../../../../src/scheduler/mesos/protocol/master-info.ts";

vi.mock("../../../../../src/scheduler/http/client/proxy-request.ts", { spy: true });
beforeEach(() => {
  vi.useFakeTimers({ now: 100_000 });
  // The addresses are fake, so a request that is proxied by mistake must not open a connection.
  vi.mocked(proxyRequest).mockReset().mockRejectedValue(new Error("it was passed on"));
});
afterEach(() => vi.useRealTimers());

const own = masterInfo({ id: "own", hostname: "m1", ip: "10.0.0.1", port: 5050 });
const other = masterInfo({ id: "other", hostname: "m2", ip: "10.0.0.2", port: 5050 });
const tunnel = { host: "localhost:5050" };

function sendRequest(
  state: object,
  headers: Readonly<Record<string, string>> = {},
  guard = onLeaderAfterFailover,
) {
  const options = { clock: { monotonic: Date.now } };
  const daemon = { own, options, leaderChangedAt: Date.now(), tookOver: async () => undefined, ...state };
  const socket = { destroyed: false, localAddress: "10.0.0.1" };
  const request = {
    path: "/state",
    search: "",
    socket,
    header: (name: string) => headers[name],
    bytes: async () => Buffer.alloc(0),
  };
  const began = Date.now();
  const answer = guard(daemon as unknown as MasterDaemon, () => ({ status: 200 }))(
    request as unknown as HttpRequest,
  );
  const ended = Promise.resolve(answer)
    .then(
      ({ status }) => String(status),
      (error: HttpError) => `${error.status} ${error.message}`,
    )
    .then((words) => `${words} after ${Date.now() - began} ms`);
  const outcome = async (): Promise<string> => {
    await vi.runAllTimersAsync();
    return await ended;
  };
  return { daemon, socket, answer, outcome };
}

test.each<[string, object, Record<string, string>, string]>([
  ["another leads", { leader: other }, {}, "307 after 0 ms"],
  [
    "its own previous process is still listed as the leader",
    { leader: { ...own, id: "before" } },
    {},
    "503 No leader elected after 20000 ms",
  ],
  [
    "there has been no leader for 15 s",
    { leaderChangedAt: 85_000 },
    {},
    "503 No leader elected after 5000 ms",
  ],
  [
    "there is no leader and the client asks not to wait",
    {},
    { prefer: "wait=0" },
    "503 No leader elected after 0 ms",
  ],
  [
    "the master is recovering and the client asks not to wait",
    { isRecovering: true, tookOver: expect.fail },
    { prefer: "wait=0" },
    "503 Master has not finished recovery after 0 ms",
  ],
])(
  "a master that cannot serve a request redirects it to the leader or returns 503, at once or after a timeout (case: %s)",
  async (_while, state, headers, outcome) => {
    expect(await sendRequest(state, headers).outcome()).toBe(outcome);
  },
);

test.each([onLeader, onLeaderAfterFailover])(
  "a request to a master that is taking over is served once it leads (%#)",
  async (guard) => {
    async function tookOver(this: object): Promise<void> {
      await Promise.resolve();
      Object.assign(this, { core: {} });
    }
    expect(await sendRequest({ tookOver }, {}, guard).outcome()).toBe("200 after 0 ms");
  },
);

test.each([
  [false, /^200 /],
  [true, /^503 /],
])(
  "a request waiting for an election is served afterwards unless its client has left (disconnected: %s, response: %s)",
  async (destroyed, outcome) => {
    const waiting = sendRequest({});
    await vi.advanceTimersByTimeAsync(100);
    Object.assign(waiting.socket, { destroyed });
    Object.assign(waiting.daemon, { core: {} });
    expect(await waiting.outcome()).toMatch(outcome);
  },
);

describe("through an SSH tunnel", () => {
  const lost = { status: 502, message: "lost" };

  test.each<[string, () => Promise<{ status: number }>, string]>([
    ["answers", async () => ({ status: 201 }), "201 after 0 ms"],
    ["has lost leadership", async () => ({ status: 307 }), "200 after 250 ms"],
    ["is unreachable", () => Promise.reject(new RetryableProxyError(lost)), "200 after 250 ms"],
    ["may have executed it", () => Promise.reject(new HttpError(lost)), "502 lost after 0 ms"],
  ])(
    "a request is proxied to the leader, and retried only if it had no effect (case: the leader %s)",
    async (_what, first, outcome) => {
      vi.mocked(proxyRequest).mockImplementationOnce(first).mockResolvedValue({ status: 200 });
      expect(await sendRequest({ leader: other, leaderChangedAt: 0 }, tunnel).outcome()).toBe(outcome);
    },
  );

  test("a non-leader proxies a request to the leader only if its Host header is localhost or a loopback address such as ::1", async () => {
    vi.mocked(proxyRequest).mockResolvedValue({ status: 200 });
    const own = ["LocalHost", "127.0.0.1:15050", "[::1]:1", "::1", "::ffff:127.0.0.1"];
    const passedOn = [];
    for (const host of [...own, "mylocalhost", "localhost.example", "127.0.0.10"])
      if ((await sendRequest({ leader: other }, { host }).outcome()).startsWith("200")) passedOn.push(host);
    expect(passedOn).toEqual(own);
    expect(vi.mocked(proxyRequest).mock.lastCall?.[1]).toMatchObject({
      host: "10.0.0.2",
      port: 5050,
      viaHeader: "X-Mesos-Via",
      self: "own",
      body: Buffer.alloc(0),
    });
  });

  test("a request is proxied with this master's certificate", async () => {
    vi.mocked(proxyRequest).mockResolvedValue({ status: 200 });
    const options = { clock: { monotonic: Date.now }, tls: "certificate" };
    await sendRequest({ leader: other, options }, tunnel).outcome();
    expect(vi.mocked(proxyRequest).mock.lastCall?.[1].tls).toBe("certificate");
  });

  test("the leader's response keeps its headers and closes the connection", async () => {
    vi.mocked(proxyRequest).mockResolvedValue({ status: 200, headers: { Own: "a" } });
    expect(await sendRequest({ leader: other }, tunnel).answer).toEqual({
      status: 200,
      headers: { Own: "a", Connection: "close" },
    });
  });

  test("while a request is proxied to the leader, the proxying master notices at once that another master has been elected", async () => {
    vi.mocked(proxyRequest).mockResolvedValue({ status: 200 });
    const { daemon, outcome } = sendRequest({ leader: other }, tunnel);
    await outcome();
    const isReplaced = vi.mocked(proxyRequest).mock.lastCall?.[1].isReplaced;
    expect([other, own].map((leader) => Object.assign(daemon, { leader }) && isReplaced?.())).toEqual([
      false,
      true,
    ]);
  });
});

test("a redirect uses the leader's host name, or its IP address if it has none", () => {
  expect([other, { ...other, hostname: undefined }].map(urlOfMaster)).toEqual([
    "//m2:5050",
    "//10.0.0.2:5050",
  ]);
});

test("subscribers are sent each new leader until they disconnect, and their streams end when the master loses ZooKeeper", () => {
  const master = { leader: undefined as MasterInfo | undefined, isCutOff: false };
  const news = new LeaderAnnouncer(master);
  const course: string[] = [];
  function read(name: string, takes: number): AbortController {
    const left = new AbortController();
    const write = (record: unknown) =>
      course.push(`${name} < ${String(record).includes("m2") ? "m2" : "nobody"}`) > 0 && takes-- > 0;
    const { body } = news.subscribe();
    const sink = { closed: left.signal, write, end: () => void course.push(`${name} ends`) };
    if (body !== undefined && "stream" in body) void body.stream(sink as unknown as ResponseSink);
    return left;
  }
  read("gone", 0);
  read("left", 9).abort();
  read("slow", 1);
  read("good", 9);
  expect(course.splice(0)).toEqual(["gone < nobody", "left < nobody", "slow < nobody", "good < nobody"]);
  master.leader = other;
  news.tell();
  master.isCutOff = true;
  news.tell();
  expect(course).toEqual(["slow < m2", "slow ends", "good < m2", "good ends"]);
  expect(() => news.subscribe()).toThrow("cannot reach ZooKeeper");
});

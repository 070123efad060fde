/** The scheduler driver against a fake master, step by step. scheduler-driver.test.ts uses real sockets. */

import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { raiseFatalError } from "../../../../src/base/errors/fatal-error.ts";
import type { HostTls } from "../../../../src/scheduler/host-tls.ts";
import { requestBytes } from "../../../../src/scheduler/http/client/http-client.ts";
import { openRecordStream, StreamRefused } from "../../../../src/scheduler/http/client/open-stream.ts";
import type { HostPort } from "../../../../src/scheduler/http/origin.ts";
import type { MesosCall } from "../../../../src/scheduler/marathon/core/draft.ts";
import type { DriverOptions } from "../../../../src/scheduler/marathon/driver/scheduler-driver.ts";
import { SchedulerDriver } from "../../../../src/scheduler/marathon/driver/scheduler-driver.ts";
import { batchSizeHeader } from "../../../../src/scheduler/mesos/protocol/agent-link.ts";
import { principalChangedMessage } from "../../../../src/scheduler/mesos/protocol/rejection-messages.ts";
import { pendingPost, pendingSubscription } from "../support/fake-master.ts";
import { advanceTime, settle, useFakeClock } from "../support/fake-time.ts";

vi.mock("../../../../src/base/errors/fatal-error.ts");
vi.mock("../../../../src/scheduler/http/client/http-client.ts", { spy: true });
vi.mock("../../../../src/scheduler/http/client/open-stream.ts", { spy: true });

const at = { host: "m", port: 1 };
const urlOf = (origin: string): string => `http://${origin}/api/v1/scheduler`;
const subscribedEvent = (more: object = {}) => ({
  type: "SUBSCRIBED",
  subscribed: { framework_id: { value: "f" }, ...more },
});

async function started(first: HostPort | "nobody" = at, more: Partial<DriverOptions> = {}) {
  useFakeClock();
  // As on a host that has been up for a while.
  vi.advanceTimersByTime(100_000);
  vi.setSystemTime(0);
  vi.mocked(raiseFatalError).mockClear();
  const dials: ReturnType<typeof pendingSubscription>[] = [];
  const posts: ReturnType<typeof pendingPost>[] = [];
  const [heard, logged]: [unknown[], string[]] = [[], []];
  const dial = () => dials.at(-1) ?? expect.fail("nobody was dialled");
  const post = () => posts.at(-1) ?? expect.fail("nothing was sent");
  vi.mocked(openRecordStream).mockImplementation((options) => {
    dials.push(pendingSubscription(options));
    return dial().opened;
  });
  vi.mocked(requestBytes).mockImplementation((options) => {
    posts.push(pendingPost(options));
    return post().promise;
  });
  let [frameworkId, onChange]: [string | undefined, () => void] = [undefined, () => undefined];
  const detector = {
    current: first === "nobody" ? undefined : first,
    onChange: (listener: () => void) => {
      onChange = listener;
      return () => undefined;
    },
    close: () => undefined,
  };
  const driver = new SchedulerDriver({
    detector,
    framework: { user: "u", name: "n" },
    frameworkId: () => frameworkId,
    onSubscribed: (id, master) => {
      frameworkId = id;
      heard.push({ id, master });
    },
    onEvent: (event) => heard.push(event),
    onDisconnected: () => heard.push("disconnected"),
    onError: (error) => heard.push({ error }),
    log: (line) => logged.push(line),
    ...more,
  });
  onTestFinished(() => driver.stop());
  driver.start();
  await settle();
  const elect = (leader: HostPort): Promise<void> => {
    detector.current = leader;
    onChange();
    return settle();
  };
  const sent = (): string[] => posts.map(({ types }) => types);
  return { driver, dials, dial, posts, post, sent, heard, logged, elect };
}

async function subscribed(headers: IncomingHttpHeaders = {}, more: object = {}) {
  const all = await started();
  await all.dial().take({ "mesos-stream-id": "s", ...headers });
  all.dial().say(subscribedEvent(more));
  expect(all.heard.splice(0)).toEqual([{ id: "f", master: at }]);
  return all;
}

const streamRejection = (statusCode: number, headers: IncomingHttpHeaders = {}, body = "") =>
  new StreamRefused("url", { statusCode, headers } as IncomingMessage, body);

describe("subscribing", () => {
  test("events that arrive with the response headers are delivered in order once the stream is open", async () => {
    const { dial, heard } = await started();
    for (const event of [subscribedEvent(), { type: "HEARTBEAT" }]) dial().say(event);
    expect(heard).toEqual([]);
    await dial().take();
    expect(heard).toEqual([{ id: "f", master: at }, { type: "HEARTBEAT" }]);
  });

  test.each([
    ["end", "the master at m:1 closed the connection"],
    ["cut", "lost the connection to the Mesos master: reset"],
  ] as const)(
    "the driver resubscribes with its framework id when the stream closes or breaks (case: %s)",
    async (how, line) => {
      const { driver, dials, dial, heard, logged } = await subscribed();
      await dial()[how]();
      expect([heard, logged, driver.master, vi.getTimerCount()]).toEqual([
        ["disconnected"],
        [line],
        undefined,
        1,
      ]);
      expect(dial().close).toHaveBeenCalled();
      await advanceTime(100);
      const [info, id] = [{ user: "u", name: "n" }, { value: "f" }];
      expect(dials.map(({ body }) => JSON.parse(String(body)))).toEqual([
        { type: "SUBSCRIBE", subscribe: { framework_info: info } },
        { type: "SUBSCRIBE", framework_id: id, subscribe: { framework_info: { ...info, id } } },
      ]);
    },
  );

  test.each([
    [2_000, 400],
    [2_001, 100],
  ])(
    "after two failures and an attempt that lasted %d ms, the retry delay is %d ms",
    async (lastedMs, pauseMs) => {
      const { dials, dial, logged } = await started();
      for (const [before, after] of [
        [0, 100],
        [0, 200],
        [lastedMs, 2_000],
      ] as const) {
        await advanceTime(before);
        await dial().refuse(new Error("no"));
        await advanceTime(after);
      }
      expect(dials.map((one) => one.at)).toEqual([0, 100, 300, 300 + lastedMs + pauseMs]);
      expect(logged).toEqual(Array(3).fill("subscribing to the Mesos master m:1 failed: no"));
    },
  );

  test.each<[number, string | undefined, string | undefined]>([
    [307, "//n:2/api/v1/scheduler", "n:2"],
    [307, "//n/api/v1/scheduler", "n:80"],
    [307, "/api/v1/scheduler", undefined],
    [307, "//[", undefined],
    [307, undefined, undefined],
    [302, "//n:2/", undefined],
  ])("a %d response with the location %s redirects to %s", async (status, location, origin) => {
    const { dials, dial, logged } = await started();
    await dial().refuse(streamRejection(status, { location }));
    expect([dials.slice(1).map(({ url }) => url), logged]).toEqual(
      origin === undefined
        ? [[], [`subscribing to the Mesos master m:1 failed: url: returned HTTP ${status}`]]
        : [[urlOf(origin)], []],
    );
  });

  test.each([
    [streamRejection(400, {}, principalChangedMessage), 1],
    [streamRejection(400, {}, `Refused: ${principalChangedMessage}.`), 1],
    [streamRejection(400, {}, "other words"), 0],
    [new Error(principalChangedMessage), 0],
  ])("Marathon exits only if the master rejects its principal (%#)", async (error, times) => {
    await (await started()).dial().refuse(error);
    expect(raiseFatalError).toHaveBeenCalledTimes(times);
  });

  test("a leader on another port of the same host counts as a different master", async () => {
    const { logged, elect } = await subscribed();
    await elect({ host: "m", port: 2 });
    expect(logged[0]).toBe("disconnecting from the Mesos master: the leading master changed");
  });

  test("the driver does not connect while there is no leader, and connects to the first one at once", async () => {
    const { dials, logged, elect } = await started("nobody");
    await advanceTime(2_500);
    await elect(at);
    expect([dials.map((one) => [one.url, one.at]), logged, vi.getTimerCount()]).toEqual([
      [[urlOf("m:1"), 2_500]],
      [],
      0,
    ]);
  });

  test.each([
    ["subscribed at", subscribed, "disconnecting from the Mesos master: the leading master changed"],
    ["still dialling", started, "subscribing to the Mesos master m:1 failed: aborted"],
  ])(
    "the driver abandons a master that it is %s when another master becomes the leader",
    async (_, begin, line) => {
      const { dial, logged, elect } = await begin();
      await elect(at);
      expect(logged).toEqual([]);
      await elect({ host: "n", port: 1 });
      await advanceTime(100);
      expect([dial().url, logged[0]]).toEqual([urlOf("n:1"), line]);
    },
  );

  test.each([
    ["subscribed", () => subscribed()],
    ["dialling", () => started()],
    ["there is no leader", () => started("nobody")],
  ])("a driver that is stopped while %s leaves no timer or connection open", async (_, begin) => {
    const { driver, dials, heard } = await begin();
    const before = dials.length;
    driver.stop();
    dials[0]?.say({ type: "HEARTBEAT" });
    await settle();
    expect([driver.master, vi.getTimerCount(), dials.length]).toEqual([undefined, 0, before]);
    expect(dials.every(({ signal, close }) => signal?.aborted || close.mock.calls.length > 0)).toBe(true);
    expect(heard).not.toContainEqual({ type: "HEARTBEAT" });
  });
});

describe("the driver disconnects from a master that is silent", () => {
  test.each([
    ["for three heartbeat intervals", subscribedEvent({ heartbeat_interval_seconds: 2 }), 3_000 + 7_000],
    [
      "for at least a second, even with a shorter heartbeat interval",
      subscribedEvent({ heartbeat_interval_seconds: 0.1 }),
      3_000 + 2_000,
    ],
    ["for 45 seconds before its first event", undefined, 46_000],
  ])("the driver disconnects if the master is silent %s", async (_, event, leftAt) => {
    const { dial, logged } = await started();
    await dial().take();
    await advanceTime(3_000);
    if (event !== undefined) dial().say(event);
    await advanceTime(leftAt - 3_001);
    expect(logged).toEqual([]);
    await advanceTime(1);
    expect(logged[0]).toBe("disconnecting from the Mesos master: no heartbeat received");
  });
});

describe("events", () => {
  test.each<[unknown, unknown[], unknown[]]>([
    [{ type: "INVERSE_OFFERS" }, [], []],
    [
      { type: "NEWS" },
      [],
      [expect.stringMatching(/^cannot read an event from the Mesos master; ignoring it: /)],
    ],
    [null, [], [expect.stringMatching(/^cannot read an event from the Mesos master; ignoring it: /)]],
    [
      { type: "OFFERS", offers: { offers: [7] } },
      [{ type: "OFFERS", offers: { offers: [] } }],
      [expect.stringMatching(/^OFFERS event from the Mesos master: cannot read and ignored .*offers/)],
    ],
  ])("only the parsable parts of an event are delivered (event: %j)", async (event, events, lines) => {
    const { dial, heard, logged } = await subscribed();
    dial().say(event);
    expect([heard, logged]).toEqual([events, lines]);
  });

  test("an unreadable SUBSCRIBED event ends the subscription", async () => {
    const { dial, heard } = await started();
    dial().say({ type: "SUBSCRIBED" });
    await dial().take();
    expect(heard).toEqual(["disconnected"]);
  });

  test("an ERROR event is reported, and ends the subscription", async () => {
    const { dial, heard, logged } = await subscribed();
    dial().say({ type: "ERROR", error: { message: "gö away" } });
    await settle();
    expect([heard, logged[0]]).toEqual([
      [{ error: "gö away" }, "disconnected"],
      "disconnecting from the Mesos master: the master reported an error: gö away",
    ]);
  });
});

describe("calls", () => {
  const [revive, suppress]: [MesosCall, MesosCall] = [{ type: "REVIVE" }, { type: "SUPPRESS" }];
  const id = { value: "x" };
  const acknowledgements = (count: number): MesosCall[] =>
    Array(count).fill({ type: "ACKNOWLEDGE", acknowledge: { agent_id: id, task_id: id, uuid: "u" } });
  const task = { name: "t", task_id: { value: "t" }, agent_id: id, resources: [] };
  const accept: MesosCall = {
    type: "ACCEPT",
    accept: { offer_ids: [id], operations: [{ type: "LAUNCH", launch: { task_infos: [task] } }] },
  };
  const lists = (most: number) => ({ [batchSizeHeader.toLowerCase()]: String(most) });

  test("are sent one at a time, with the framework id and the stream id", async () => {
    const { driver, post, sent, logged } = await subscribed();
    driver.send([revive, suppress]);
    driver.send([accept]);
    expect(post()).toMatchObject({
      url: urlOf("m:1"),
      headers: { "Mesos-Stream-Id": "s" },
      timeoutMs: 45_000,
    });
    expect([post().json, sent()]).toEqual([{ type: "REVIVE", framework_id: { value: "f" } }, ["REVIVE"]]);
    for (let count = 0; count < 3; count += 1) await post().answer(202);
    driver.send([revive]);
    expect([sent(), logged]).toEqual([["REVIVE", "SUPPRESS", "ACCEPT", "REVIVE"], []]);
  });

  test("up to sixteen acknowledgements are sent in parallel with another call", async () => {
    const { driver, posts, sent } = await subscribed();
    driver.send([...acknowledgements(17), revive]);
    expect(sent()).toEqual(["REVIVE", ...Array(16).fill("ACKNOWLEDGE")]);
    await Promise.all(posts.splice(0).map(({ answer }) => answer(202)));
    expect(sent()).toEqual(["ACKNOWLEDGE"]);
  });

  test("are batched if the master accepts several calls per request, with acknowledgements last", async () => {
    const { driver, post, sent } = await subscribed(lists(3));
    driver.send([...acknowledgements(3), revive, suppress, revive, suppress]);
    for (let count = 0; count < 2; count += 1) await post().answer(202);
    expect(sent()).toEqual(["REVIVE,SUPPRESS,REVIVE", "SUPPRESS,ACKNOWLEDGE,ACKNOWLEDGE", "ACKNOWLEDGE"]);
  });

  test.each([
    [[524_288, 524_288], "ACCEPT,ACCEPT,REVIVE"],
    [[524_288, 524_289], "ACCEPT"],
    [[100, 100, 1_048_576], "ACCEPT,ACCEPT"],
    [[1_048_577], "ACCEPT"],
  ])(
    "calls are batched up to a megabyte, and a larger launch is sent alone (call sizes: %j, first request: %s)",
    async (sizes, types) => {
      const offered = (value: string): MesosCall => ({
        type: "ACCEPT",
        accept: { offer_ids: [{ value }], operations: [] },
      });
      const { driver, sent } = await subscribed(lists(9));
      const around = JSON.stringify({ ...offered(""), framework_id: { value: "f" } }).length;
      driver.send([...sizes.map((size) => offered("x".repeat(size - around))), revive]);
      expect(sent()).toEqual([types]);
    },
  );

  test("are not sent before the framework has an id", async () => {
    const { driver, dial, sent } = await started();
    driver.send([revive]);
    await dial().take();
    driver.send([suppress]);
    await settle();
    expect(sent()).toEqual([]);
  });

  test("the calls of an ended subscription are aborted, and do not delay those of the next one", async () => {
    const { driver, dial, posts, sent, logged } = await subscribed();
    driver.send([revive, revive, ...acknowledgements(17)]);
    await dial().end();
    expect([posts.splice(0)[0]?.signal?.aborted, logged.length]).toEqual([true, 1]);
    driver.send([revive]);
    await advanceTime(100);
    await dial().take();
    driver.send([suppress]);
    expect([sent(), posts[0]?.signal?.aborted]).toEqual([["SUPPRESS"], false]);
  });

  test("the driver disconnects from the master when more than 100,000 calls are waiting to be sent", async () => {
    const { driver, logged } = await subscribed();
    driver.send([revive, ...acknowledgements(100_000)]);
    expect(logged).toEqual(["disconnecting from the Mesos master: too many queued calls"]);
  });

  test.each([
    [403, "Failed to parse", "answered 403 Failed to parse"],
    [400, "not subscribed", "answered 400 not subscribed"],
    [200, '[{"status":403}]', "answered 403 "],
    [200, '[{"status":202},{"status":400,"message":"Failed to parse"}]', "answered 400 Failed to parse"],
  ])("a call that gets the response %d %s ends the subscription", async (status, text, why) => {
    const { driver, post, sent, heard, logged } = await subscribed();
    driver.send([revive, suppress]);
    await post().answer(status, text);
    expect([logged[0], heard, sent()]).toEqual([
      `disconnecting from the Mesos master: REVIVE failed: ${why}`,
      ["disconnected"],
      ["REVIVE"],
    ]);
  });

  test("a call that the master cannot parse is logged, and does not affect the others", async () => {
    const { driver, post, sent, heard, logged } = await subscribed();
    driver.send([revive, suppress]);
    await post().answer(400, "Failed to parse");
    const line = "the Mesos master cannot read the call REVIVE: answered 400 Failed to parse";
    expect([logged, heard, sent()]).toEqual([[line], [], ["REVIVE", "SUPPRESS"]]);
  });

  test("a launch that the master cannot parse fails its tasks, and its offer is declined", async () => {
    const { driver, post, heard } = await subscribed(lists(2));
    driver.send([revive, accept]);
    await post().answer(200, '[{"status":202},{"status":400,"message":"Failed to parse"}]');
    const message = "the Mesos master rejected the launch: answered 400 Failed to parse";
    const status = { task_id: task.task_id, agent_id: id, state: "TASK_ERROR", message };
    expect(heard).toEqual([{ type: "UPDATE", update: { status } }]);
    expect(post().json).toMatchObject({ type: "DECLINE", decline: { offer_ids: [id] } });
  });
});

test("the subscription and the calls are posted as JSON, with the password and the certificate", async () => {
  const tls = { masters: "masters" } as unknown as HostTls;
  const { driver, dial, post, logged } = await started(at, { tls, credentials: "p:s" });
  await dial().take();
  dial().say(subscribedEvent());
  driver.send([{ type: "REVIVE" }]);
  const headers = { "Content-Type": "application/json" };
  const both = {
    url: "https://m:1/api/v1/scheduler",
    method: "POST",
    tls: "masters",
    credentials: "p:s",
    headers,
  };
  expect([dial(), post()]).toMatchObject([
    {
      ...both,
      headers: { ...headers, Accept: "application/json" },
      connectTimeoutMs: 2_000,
      silenceTimeoutMs: 0,
    },
    both,
  ]);
  await post().answer(500, "x".repeat(201));
  expect(logged[0]).toBe(
    `disconnecting from the Mesos master: REVIVE failed: answered 500 ${"x".repeat(200)}`,
  );
});

test("a rejected principal is a fatal error that names the fix", async () => {
  await (await started()).dial().refuse(streamRejection(400, {}, principalChangedMessage));
  const fix = expect.stringContaining("provision restart mesos-master");
  expect(raiseFatalError).toHaveBeenCalledWith(expect.objectContaining({ code: "bad-flag", fix }));
});

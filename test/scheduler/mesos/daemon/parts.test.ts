/** What master and agent share, piece by piece. */

import { readFileSync, statSync } from "node:fs";
import { hostname, networkInterfaces, userInfo } from "node:os";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { emptyResponse, jsonResponse, textResponse } from "../../../../src/scheduler/http/response.ts";
import { findAccount, groupName, userName } from "../../../../src/scheduler/mesos/daemon/account-names.ts";
import { addressesOf, fixedMasterInfo } from "../../../../src/scheduler/mesos/daemon/addresses.ts";
import { BufferedStream } from "../../../../src/scheduler/mesos/daemon/buffered-stream.ts";
import {
  alsoUnder,
  commonRoutes,
  get,
  post,
  withHelp,
} from "../../../../src/scheduler/mesos/daemon/common-routes.ts";
import { soleMaster } from "../../../../src/scheduler/mesos/daemon/coordination.ts";
import { readJson, refuseRequest } from "../../../../src/scheduler/mesos/daemon/json-call.ts";
import { commonAnswer } from "../../../../src/scheduler/mesos/daemon/operator-calls.ts";
import { masterHostPort } from "../../../../src/scheduler/mesos/protocol/master-info.ts";
import { WireError } from "../../../../src/scheduler/mesos/protocol/wire.ts";

vi.mock("node:os", async (real) => {
  const os = await real<typeof import("node:os")>();
  const host = {
    loadavg: () => [1, 5, 15],
    availableParallelism: () => 2,
    freemem: () => 3,
    totalmem: () => 4,
  };
  return { ...os, ...host, networkInterfaces: vi.fn(os.networkInterfaces) };
});

vi.mock("node:fs", async (real) => {
  const fs = await real<typeof import("node:fs")>();
  return { ...fs, readFileSync: vi.fn(fs.readFileSync), statSync: vi.fn(fs.statSync) };
});

describe("a stream that may not be open yet", () => {
  function opened(room = Number.POSITIVE_INFINITY) {
    const [reader, onClosed, end] = [new AbortController(), vi.fn(), vi.fn()];
    const sent: string[] = [];
    const stream = new BufferedStream(onClosed);
    const writer = { closed: reader.signal, end, send: (record: string) => sent.push(record) <= room };
    const attach = () => stream.attach(writer as unknown as Parameters<BufferedStream["attach"]>[0]);
    return {
      stream,
      attach,
      reader,
      sent,
      counts: () => [onClosed.mock.calls.length, end.mock.calls.length],
    };
  }

  test("sends what waited, in order, and says once that the reader is gone", () => {
    const { stream, attach, reader, sent, counts } = opened();
    stream.send([1]);
    attach();
    stream.send([2]);
    expect(counts()).toEqual([0, 0]);
    reader.abort();
    stream.send([3]);
    expect([sent, counts()]).toEqual([
      ["[1]", "[2]"],
      [1, 1],
    ]);
  });

  test("that we ended still sends what waited, and is no reader's leaving", () => {
    const { stream, attach, reader, sent, counts } = opened();
    stream.send([1]);
    stream.end();
    attach();
    reader.abort();
    expect([sent, counts()]).toEqual([["[1]"], [0, 1]]);
  });

  test("that we end while it is open ends its writer, after all that waited", () => {
    const { stream, attach, sent, counts } = opened();
    for (const number of [1, 2]) stream.send({ number });
    attach();
    stream.end();
    stream.send({ number: 3 });
    expect([sent, counts()]).toEqual([
      ['{"number":1}', '{"number":2}'],
      [0, 1],
    ]);
  });

  test("is closed by a reader that was gone before, takes no more, or never comes", () => {
    const [gone, full, fullEarly, never] = [opened(), opened(0), opened(0), opened()];
    gone.reader.abort();
    gone.attach();
    full.attach();
    full.stream.send([]);
    fullEarly.stream.send([]);
    fullEarly.attach();
    for (let count = 0; count < 10_000; count += 1) never.stream.send([]);
    expect([gone, full, fullEarly, never].map(({ counts }) => counts()[0])).toEqual([1, 1, 1, 0]);
    never.stream.send([]);
    expect(never.counts()[0]).toBe(1);
  });
});

test.each<[object, object]>([
  [{ ip: "10.0.0.1" }, { bindIp: "10.0.0.1", ip: "10.0.0.1", hostname: "10.0.0.1", allowedHosts: [] }],
  [{ advertise_ip: "10.0.0.2" }, { bindIp: "0.0.0.0", ip: "10.0.0.2", hostname: "10.0.0.2" }],
  [
    { ip: "10.0.0.1", advertise_ip: "10.0.0.2" },
    { bindIp: "10.0.0.1", ip: "10.0.0.2" },
  ],
  [
    { ip: "", advertise_ip: "fd00::2" },
    { bindIp: "0.0.0.0", ip: "fd00::2" },
  ],
  [{ ip: "::" }, { bindIp: "::", ip: expect.stringMatching(/^[1-9]\d*\./) }],
  [
    { ip: "::1", hostname: "m", advertise_port: 1 },
    { bindIp: "::1", ip: "::1", hostname: "m" },
  ],
  [{ hostname_lookup: true }, { hostname: hostname(), ip: expect.not.stringMatching(/^0\./) }],
  [
    { hostname_lookup: true, hostname: "m", allowed_hosts: ["x"] },
    { hostname: "m", allowedHosts: ["x"] },
  ],
])("with %j a daemon is %j", (flags, wanted) => {
  expect(addressesOf(flags as Parameters<typeof addressesOf>[0])).toMatchObject(wanted);
});

test.each([
  ["advertise_port", 0],
  ["advertise_ip", "0.0.0.0"],
  ["advertise_ip", "::"],
  ["advertise_ip", "a b"],
  ["hostname", "a b"],
])("nobody could dial --%s=%s", (flag, value) => {
  expect(() => addressesOf({ [flag]: value } as never)).toThrow(
    expect.objectContaining({ code: "bad-flag", action: `start with --${flag}`, obstacle: { flag } }),
  );
});

test("a master is named with or without its port and the name of its process", () => {
  expect(["m", " master@m:7 "].map((text) => masterHostPort(fixedMasterInfo(text)))).toEqual([
    { host: "m", port: 5050 },
    { host: "m", port: 7 },
  ]);
  expect(() => fixedMasterInfo("http://m")).toThrow("is no address of a master");
  expect(masterHostPort({ id: "M", ip: 0x0403_0201, port: 7 })).toEqual({ host: "1.2.3.4", port: 7 });
});

test("accounts are known as the system knows them, and strangers by their numbers", () => {
  const { username: name, uid, gid, homedir: home } = userInfo();
  expect([findAccount(name), findAccount("no such user")]).toEqual([{ name, uid, gid, home }, undefined]);
  expect([userName(0), groupName(0), userName(1_234_567)]).toEqual(["root", "root", "1234567"]);
});

test("users and groups have each their own file, which is read again once it has changed", () => {
  const files: Record<string, string> = {
    "/etc/passwd": "anna:x:70:7::/a:/bin/sh\nann:x:7:8:Ann:/home/é:/bin/sh\n",
    "/etc/group": "staff:x:7:ann\n",
  };
  onTestFinished(() => {
    for (const each of [readFileSync, statSync]) vi.mocked(each).mockReset();
  });
  vi.mocked(readFileSync).mockImplementation((path, encoding) =>
    Buffer.from(files[String(path)] ?? "").toString(encoding as never),
  );
  const namesAt = (stats?: object) => {
    vi.mocked(statSync).mockReturnValue(stats as never);
    return `${userName(7)} ${groupName(7)}`;
  };
  expect([namesAt({ mtimeMs: 1 }), findAccount("ann")]).toEqual([
    "ann staff",
    { name: "ann", uid: 7, gid: 8, home: "/home/é" },
  ]);
  files["/etc/passwd"] = "bob:x:7:8::/:";
  expect([{ mtimeMs: 1 }, { mtimeMs: 2 }, undefined].map(namesAt)).toEqual(["ann staff", "bob staff", "7 7"]);
});

const loopback = { family: "IPv4", internal: true, address: "127.0.0.1" };
const six = { family: "IPv6", internal: false, address: "fd00::5" };
test.each([
  [[loopback, six, { family: "IPv4", internal: false, address: "10.0.0.5" }], "10.0.0.5"],
  [[loopback, six], "127.0.0.1"],
])("a daemon that listens on all of %j is dialled at %s", (all, ip) => {
  vi.mocked(networkInterfaces).mockReturnValueOnce({ all } as never);
  expect(addressesOf({} as Parameters<typeof addressesOf>[0]).ip).toBe(ip);
});

test("a master may have the highest port there is", () => {
  expect(fixedMasterInfo("m:65535").port).toBe(65_535);
  expect(() => fixedMasterInfo("m:65536")).toThrow("is no address of a master");
});

test("a master that stands alone is told that it is the leader, and then that it is elected", async () => {
  const [own, told] = [fixedMasterInfo("m"), vi.fn()];
  soleMaster.stand(own, { leaderChanged: told, elected: () => told("elected"), deposed: told });
  expect(told).not.toHaveBeenCalled();
  await Promise.resolve();
  expect(told.mock.calls).toEqual([[own], ["elected"]]);
});

test("a master's address is whole, and one that is none is told how to be written", () => {
  expect(fixedMasterInfo("me@m:17")).toEqual({
    id: "me@m:17",
    ip: 0,
    port: 17,
    hostname: "m",
    address: { hostname: "m", ip: "m", port: 17 },
  });
  expect(fixedMasterInfo("m:1").port).toBe(1);
  for (const text of ["m:0", "m:", "m:7x", "a b", "m/x"])
    expect(() => fixedMasterInfo(text)).toThrow(
      expect.objectContaining({ code: "bad-flag", obstacle: { flag: "master" } }),
    );
  expect(() => fixedMasterInfo(":7", "masters")).toThrow(
    expect.objectContaining({ fix: expect.stringMatching(/ --masters=host:5050$/) }),
  );
});

describe("a call", () => {
  test.each([
    ["POST", "Application/JSON ; charset=utf-8", undefined],
    ["PUT", undefined, { status: 405, headers: { Allow: "POST" } }],
    ["POST", undefined, { status: 400, headers: {} }],
    ["POST", "application/jsonl", { status: 415, headers: {} }],
    ["POST", "", { status: 415, headers: {} }],
  ])("by %s of the type %j is refused with %j", (method, type, refusal) => {
    const header = (name: string) => (name === "content-type" ? type : undefined);
    expect(refuseRequest({ method, header } as never)).toEqual(refusal && expect.objectContaining(refusal));
  });

  test("that is no JSON or does not fit has a problem; a defect is none of its own", async () => {
    const read = (text: string, error?: Error) =>
      readJson({ text: async () => text } as never, (json) => {
        if (error !== undefined) throw error;
        return [json];
      });
    expect([await read("1"), await read("{"), await read("1", new WireError("odd"))]).toEqual([
      { value: [1] },
      { problem: expect.any(String) },
      { problem: "odd" },
    ]);
    await expect(read("1", new TypeError("a defect"))).rejects.toThrow("a defect");
  });

  const around = { flags: { a: "b" }, metrics: () => ({ own: 7 }) };
  const metrics = expect.arrayContaining([
    { name: "own", value: 7 },
    { name: "system/cpus_total", value: 2 },
  ]);
  test.each([
    ["GET_HEALTH", { get_health: { healthy: true } }],
    ["GET_FLAGS", { get_flags: { flags: [{ name: "a", value: "b" }] } }],
    ["GET_METRICS", { get_metrics: { metrics } }],
    ["GET_LOGGING_LEVEL", { get_logging_level: { level: 0 } }],
  ])("of an operator, %s, is answered below its name", (type, answer) => {
    expect(commonAnswer(type, around)).toEqual(jsonResponse(200, { type, ...answer }));
  });
});

test("routes are served below each of a daemon's names too, and help names a path once", async () => {
  const handle = () => emptyResponse(200);
  const routes = withHelp(alsoUnder(["/m", "/n"], [post("/a", handle), get("/a", handle)]));
  expect(routes.map(({ method, path }) => `${method} ${path}`).join()).toBe(
    "POST /a,GET /a,POST /m/a,GET /m/a,POST /n/a,GET /n/a,GET /help",
  );
  expect(await routes.at(-1)?.handle({} as never)).toEqual(textResponse(200, "/a\n/m/a\n/n/a\n"));
});

test("Prometheus hears of the process, the host, the daemon, and what others were asked for", async () => {
  using _uptime = vi.spyOn(process, "uptime").mockReturnValue(8);
  using _rss = vi.spyOn(process.memoryUsage, "rss").mockReturnValue(9);
  const routes = commonRoutes({
    flags: {},
    metrics: () => ({ own: 6 }),
    askedMetrics: async () => ({ asked: 7 }),
  });
  const answer = await routes.find(({ path }) => path === "/metrics")?.handle({} as never);
  const lines =
    /\nmesos_process_resident_set_bytes 9\n.*\nmesos_process_uptime_secs 8\n.*\nmesos_system_load_5min 5\n.*\nmesos_own 6\nmesos_asked 7\n$/s;
  expect(answer).toMatchObject({ status: 200, body: { text: expect.stringMatching(lines) } });
});

describe("every daemon", () => {
  const routes = withHelp(commonRoutes({ flags: { a: "b" }, metrics: () => ({ own: 7 }) }));
  const answerAt = (path: string) => routes.find((route) => route.path === path)?.handle({} as never);
  const system = {
    "system/load_1min": 1,
    "system/load_5min": 5,
    "system/load_15min": 15,
    "system/cpus_total": 2,
    "system/mem_free_bytes": 3,
    "system/mem_total_bytes": 4,
  };
  const own = {
    "process/resident_set_bytes": expect.any(Number),
    "process/uptime_secs": expect.any(Number),
    own: 7,
  };

  test.each([
    ["/flags", jsonResponse(200, { flags: { a: "b" } })],
    ["/health", emptyResponse(200)],
    ["/metrics/snapshot", jsonResponse(200, { ...system, ...own })],
    [
      "/system/stats.json",
      jsonResponse(200, {
        avg_load_1min: 1,
        avg_load_5min: 5,
        avg_load_15min: 15,
        cpus_total: 2,
        mem_free_bytes: 3,
        mem_total_bytes: 4,
      }),
    ],
    [
      "/help",
      textResponse(
        200,
        "/flags\n/health\n/logging/toggle\n/metrics\n/metrics/snapshot\n/system/stats.json\n/version\n",
      ),
    ],
  ])("answers %s", async (path, answer) => {
    expect(await answerAt(path)).toEqual(answer);
  });
});

/** What master and agent share, piece by piece. */

import { hostname, networkInterfaces, userInfo } from "node:os";
import { describe, expect, test, vi } from "vitest";
import { emptyResponse, jsonResponse, textResponse } from "../../../../src/scheduler/http/response.ts";
import { findAccount, groupName, userName } from "../../../../src/scheduler/mesos/daemon/account-names.ts";
import { addressesOf, fixedMasterInfo } from "../../../../src/scheduler/mesos/daemon/addresses.ts";
import { BufferedStream } from "../../../../src/scheduler/mesos/daemon/buffered-stream.ts";
import { commonRoutes, withHelp } from "../../../../src/scheduler/mesos/daemon/common-routes.ts";
import { soleMaster } from "../../../../src/scheduler/mesos/daemon/coordination.ts";
import { masterHostPort } from "../../../../src/scheduler/mesos/protocol/master-info.ts";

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
  [{ hostname_lookup: true }, { hostname: hostname(), ip: expect.not.stringMatching(/^0\./) }],
  [
    { hostname_lookup: true, hostname: "m", allowed_hosts: ["x"] },
    { hostname: "m", allowedHosts: ["x"] },
  ],
])("with %j a daemon is %j", (flags, wanted) => {
  expect(addressesOf(flags as Parameters<typeof addressesOf>[0])).toMatchObject(wanted);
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
  expect(() => fixedMasterInfo(":7", "masters")).toThrow(
    expect.objectContaining({ fix: expect.stringMatching(/ --masters=host:5050$/) }),
  );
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

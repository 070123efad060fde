/**
 * What a host cannot serve: problems are logged once, rejected apps are excluded until they change, and the kernel is
 * asked which ports are usable.
 */

import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import { pause } from "../../../src/base/time/timers.ts";
import { ExcludedApps } from "../../../src/scheduler/haproxy-bridge/excluded-apps.ts";
import { quoteForLog } from "../../../src/scheduler/haproxy-bridge/problem.ts";
import { ProblemReport } from "../../../src/scheduler/haproxy-bridge/problem-report.ts";
import {
  findUnbindable,
  movedBinds,
  untilBindable,
} from "../../../src/scheduler/haproxy-bridge/runtime/unbindable.ts";
import type { ServedApp } from "../../../src/scheduler/haproxy-bridge/served-app.ts";
import { temporaryDirectory } from "../disk-helpers.ts";

vi.mock("../../../src/base/time/timers.ts");

const app = (id: string, labels = {}): ServedApp => ({
  id,
  labels,
  ports: [],
  hasHealthChecks: false,
  instances: [],
});

test("an app that HAProxy rejects is excluded until it changes, is deleted, or some time has passed", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  try {
    const out = new ExcludedApps();
    const [bad, good] = [app("/bad"), app("/good")];
    const kept = (...apps: readonly ServedApp[]): readonly string[] => out.without(apps).map(({ id }) => id);
    out.add(new Map([[bad, "no such file"]]));
    expect([kept(bad, good), out.problems]).toEqual([
      ["/good"],
      [{ app: "/bad", what: "HAProxy rejected the app's configuration and does not serve it: no such file" }],
    ]);
    expect(kept(app("/bad", { a: "1" }), good)).toEqual(["/bad", "/good"]);
    expect([kept(bad), out.problems]).toEqual([["/bad"], []]);
    out.add(new Map([[bad, "no such file"]]));
    expect([kept(good), kept(bad, good)]).toEqual([["/good"], ["/bad", "/good"]]);
    out.add(new Map([[bad, "no such file"]]));
    vi.advanceTimersByTime(9 * 60_000);
    expect(kept(bad)).toEqual([]);
    vi.advanceTimersByTime(2 * 60_000);
    expect(kept(bad)).toEqual(["/bad"]);
  } finally {
    vi.useRealTimers();
  }
});

test("a lasting problem is logged only once, and the status file lists the current problems with their start times", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-problems-"));
  const lines: string[] = [];
  const status = join(folder, "problems.json");
  const report = new ProblemReport({ log: (line) => lines.push(line), status });
  const [a, b] = ["a", "b"].map((name) => ({ app: `/${name}`, what: "is wrong" }));
  if (a === undefined || b === undefined) throw new Error("there are two");
  try {
    const now = vi.spyOn(systemClock, "now");
    onTestFinished(() => now.mockRestore());
    const times = [[0], [0, 1], [1, 1], [3, 1]];
    for (const [round, problems] of [[a], [a, b], [b, b], [a, b]].entries()) {
      now.mockReturnValue(round);
      await report.tell(problems);
      expect(JSON.parse(readFileSync(status, "utf8"))).toEqual({
        problems: problems.map((each, index) => ({ ...each, since: times[round]?.[index] })),
      });
    }
    expect(lines).toEqual(['app "/a": is wrong', 'app "/b": is wrong', 'app "/a": is wrong']);
    rmSync(folder, { recursive: true });
    // Unchanged problems are not written again.
    await report.tell([a, b]);
    expect(lines).toHaveLength(3);
    await report.tell([]);
    expect(lines.at(-1)).toContain(`"${status}" cannot be written`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test("findUnbindable reports ports in use and addresses that this host does not have", async () => {
  const other = createServer();
  await new Promise<void>((listening) => other.listen(0, "127.0.0.1", listening));
  const address = other.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const taken = `127.0.0.1:${port}`;
  const free = ["127.0.0.1:0", "*:0", ":0", "[::1]:0", "unix@/run/x:1"];
  try {
    expect(await findUnbindable([taken, taken, "192.0.2.7:0", ...free], new Set())).toEqual(
      new Map([
        [taken, "another program on this host is using the port"],
        ["192.0.2.7:0", "192.0.2.7 is not an address of this host"],
      ]),
    );
    // HAProxy may hold the port itself, at another address or in an unknown configuration.
    for (const own of [new Set([`*:${port}`]), undefined])
      expect(await findUnbindable([taken], own)).toEqual(new Map());
  } finally {
    other.close();
  }
});

test("the bridge detects that a port moves to another bind address only if the new configuration drops its old address", () => {
  const own = new Set(["*:1", "10.0.0.1:2", "*:3"]);
  const wanted = ["10.0.0.1:1", "10.0.0.1:2", "10.0.0.2:2", "*:3", "*:4"];
  expect([...movedBinds(wanted, own)]).toEqual(["10.0.0.1:1"]);
});

test.each([
  [0, 0],
  [100, 100],
  [9_000, 2_000],
])(
  "the bridge waits at most 2 s for a port to be released (released after %i ms; waits %i ms)",
  async (heldMs, waitsMs) => {
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    vi.advanceTimersByTime(60_000);
    const holder = createServer();
    onTestFinished(() => void holder.close());
    // A separate address, because other tests bind ports at 127.0.0.1.
    await new Promise<void>((listening) => holder.listen(0, "127.0.7.7", listening));
    const bind = `127.0.7.7:${(holder.address() as { port: number }).port}`;
    let waitedMs = 0;
    vi.mocked(pause).mockImplementation(async (ms) => {
      vi.advanceTimersByTime(ms);
      waitedMs += ms;
      if (waitedMs === heldMs) holder.close();
    });
    if (heldMs === 0) holder.close();
    await untilBindable(new Set([bind]));
    expect(waitedMs).toBe(waitsMs);
  },
);

test("a port that another program uses at one address cannot be bound at all addresses", async () => {
  await using holder = createServer();
  await new Promise<void>((listening) => holder.listen(0, "127.0.0.1", listening));
  const binds = ["*", ""].map((all) => `${all}:${(holder.address() as { port: number }).port}`);
  expect([...(await findUnbindable(binds, new Set())).keys()]).toEqual(binds);
});

test("an app that is rejected long after the bridge started is still excluded", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  vi.advanceTimersByTime(3_600_000);
  const out = new ExcludedApps();
  out.add(new Map([[app("/bad"), "no"]]));
  expect(out.without([app("/bad")])).toEqual([]);
});

test("quoted text from an app is truncated to a hundred characters", () => {
  expect([98, 99].map((length) => quoteForLog("x".repeat(length)))).toEqual([
    `"${"x".repeat(98)}"`,
    `"${"x".repeat(99)}…"`,
  ]);
});

test("an app stays excluded when only its instances or deployments change, and the reason is cut to 500 characters", () => {
  const out = new ExcludedApps();
  out.add(new Map([[app("/bad"), "x".repeat(501)]]));
  const instances = [{ id: "i", host: "h", ports: [], isHealthy: true }];
  expect([out.without([{ ...app("/bad"), instances, isChanging: true }]), out.problems]).toEqual([
    [],
    [
      {
        app: "/bad",
        what: `HAProxy rejected the app's configuration and does not serve it: ${"x".repeat(500)}`,
      },
    ],
  ]);
});

test("the status file is private, holds at most a thousand problems, and keeps a problem's start time when its text changes", async () => {
  const status = join(temporaryDirectory(), "problems.json");
  const report = new ProblemReport({ log: () => undefined, status });
  expect(report.count).toBe(0);
  await report.tell([{ what: "away: 1", matter: "away", since: 7 }]);
  await report.tell(Array.from({ length: 1_001 }, (_, at) => ({ what: `away: ${at}`, matter: "away" })));
  const { problems } = JSON.parse(readFileSync(status, "utf8"));
  expect([report.count, problems.length, problems[0].since, statSync(status).mode & 0o777]).toEqual([
    1_001, 1_000, 7, 0o600,
  ]);
});

test("an IPv6 address is parsed separately from its port", async () => {
  expect([...movedBinds(["[fd00::1]:7", "[fd00::2]:8"], new Set(["[fd00::3]:7"]))]).toEqual(["[fd00::1]:7"]);
  expect([...(await findUnbindable(["[2001:db8::7]:0"], undefined)).keys()]).toEqual(["[2001:db8::7]:0"]);
});

test("an address that HAProxy keeps listening on does not count as moved when another address on that port is released", () => {
  expect(movedBinds(["10.0.0.1:7"], new Set(["10.0.0.1:7", "10.0.0.2:7"])).size).toBe(0);
});

/**
 * What a round of the bridge decides where HAProxy refuses, or ports are taken. HAProxy and the kernel are played: with
 * the real ones each of these takes seconds, in bridge.slow.test.ts.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { JsonObject } from "../../../src/base/json.ts";
import { Bridge, type BridgeOptions } from "../../../src/scheduler/discovery/bridge.ts";
import { bindsIn, markOf, socketOf } from "../../../src/scheduler/discovery/config-text.ts";
import { checkConfig, installConfig, startIfDead } from "../../../src/scheduler/discovery/install-config.ts";
import { MarathonSource, NoMarathon } from "../../../src/scheduler/discovery/marathon-source.ts";
import {
  askHaproxy,
  isHaproxyThere,
  lostSections,
} from "../../../src/scheduler/discovery/running-haproxy.ts";
import { readServedApps } from "../../../src/scheduler/discovery/served-app.ts";
import { findUnbindable, untilBindable } from "../../../src/scheduler/discovery/unbindable.ts";

vi.mock("../../../src/scheduler/discovery/install-config.ts", { spy: true });
vi.mock("../../../src/scheduler/discovery/unbindable.ts", { spy: true });
vi.mock("../../../src/scheduler/discovery/running-haproxy.ts");
vi.mock("../../../src/scheduler/held-room.ts");

beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.resetAllMocks();
});

const app = (port: number, more: JsonObject = {}): JsonObject => ({
  id: `/app${port}`,
  ports: [port],
  tasks: [{ id: `app${port}.1`, host: "127.0.0.1", ports: [31_000 + port] }],
  ...more,
});
/** Those of the apps: they are below 10. */
const portsIn = (text: string): string =>
  bindsIn(text)
    .filter((bind) => /:\d$/.test(bind))
    .join(" ")
    .replaceAll("*:", "");

function played(more: Partial<BridgeOptions> = {}) {
  const folder = mkdtempSync(join(tmpdir(), "provision-round-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = join(folder, "haproxy.cfg");
  const node = {
    runs: undefined as string | undefined,
    answers: true,
    refuses: (_text: string): "check" | "load" | undefined => undefined,
    /** By other programs. */
    taken: new Set<string>(),
    lost: new Set<string>(),
    /** The ports of each file that HAProxy was given. */
    given: [] as string[],
    logged: [] as string[],
  };
  vi.mocked(askHaproxy).mockImplementation(async () =>
    node.runs === undefined || !node.answers ? undefined : { pid: 1, mark: markOf(node.runs) },
  );
  vi.mocked(isHaproxyThere).mockResolvedValue(false);
  vi.mocked(lostSections).mockResolvedValue(node.lost);
  vi.mocked(untilBindable).mockImplementation(async () => void node.given.push("wait"));
  vi.mocked(startIfDead).mockImplementation(async () => void node.given.push("start"));
  vi.mocked(findUnbindable).mockImplementation(async (binds, own) => {
    const isHeld = (bind: string) => node.taken.has(bind) || bindsIn(node.runs ?? "").includes(bind);
    return new Map([...binds].filter((b) => isHeld(b) && own?.has(b) === false).map((b) => [b, "taken"]));
  });
  vi.mocked(checkConfig).mockImplementation(async (text) =>
    node.refuses(text) === "check" ? "no" : undefined,
  );
  vi.mocked(installConfig).mockImplementation(async (text) => {
    if (text === node.runs) return { outcome: "unchanged" };
    node.given.push(portsIn(text));
    const by = node.refuses(text);
    if (by !== undefined) return { outcome: "refused", by, output: "no" };
    writeFileSync(config, text);
    node.runs = text;
    return { outcome: "replaced" };
  });
  const apps = vi.spyOn(MarathonSource.prototype, "apps");
  const haproxy = { haproxyVersion: "2.6", adminSocket: "/run/s", taskPorts: [] };
  const log = (line: string) => void node.logged.push(line);
  const bridge = new Bridge({ marathons: [], config, haproxy, reload: [], log, ...more });
  /** How it ends, and what HAProxy was given on the way. */
  async function round(answer: readonly JsonObject[] | Error): Promise<string[]> {
    node.logged = [];
    if (answer instanceof Error) apps.mockRejectedValue(answer);
    else apps.mockResolvedValue(readServedApps({ apps: [...answer] }) ?? []);
    return [(await bridge.sync()).outcome, ...node.given.splice(0)];
  }
  return { node, round, bridge, config, folder };
}

test("only a file that is loaded is spoken of", async () => {
  const { node, round, bridge, config } = played();
  expect([await bridge.isHaproxyAlive(), await bridge.obtainCertificate()]).toEqual([false, "idle"]);
  expect([await round([app(1)]), node.logged]).toEqual([
    ["replaced", "1"],
    [`"${config}" replaced and loaded`],
  ]);
  expect([await round([app(1)]), node.logged, bridge.problems]).toEqual([["unchanged"], [], 0]);
  expect([await bridge.isHaproxyAlive(), await bridge.obtainCertificate()]).toEqual([true, "idle"]);
  expect(vi.mocked(installConfig).mock.lastCall?.[1]).toMatchObject({
    check: ["haproxy", "-c", "-f"],
    loadTimeoutMs: 30_000,
  });
});

test.each([
  ["check", ["1 2 3", "1 2"]],
  // Whatever is tried is served, so the app that ran is in all of it.
  ["load", ["1 2 3", "1 2 3", "1 2", "1 2 3"]],
] as const)(
  "an app that the %s refuses is left out, until it changes or for ten minutes",
  async (by, given) => {
    const { node, round, bridge } = played();
    await round([app(1)]);
    node.refuses = (text) => (portsIn(text).includes("3") ? by : undefined);
    const all = [app(1), app(2), app(3)];
    expect((await round(all)).slice(1)).toEqual(given);
    expect([node.logged.at(-1), bridge.problems]).toEqual([
      'app "/app3": left out, for haproxy refuses it: no',
      1,
    ]);
    vi.advanceTimersByTime(599_999);
    expect(await round([app(1), app(2), app(3, { tasks: [] })])).toEqual(["unchanged"]);
    vi.advanceTimersByTime(1);
    expect(await round(all)).toContain("1 2 3");
    expect(await round([app(1), app(2), app(3, { ports: [4] })])).toEqual(["replaced", "1 2 4"]);
    expect(bridge.problems).toBe(0);
  },
);

test("of two apps that HAProxy does not take together, the one that was served stays", async () => {
  const { node, round } = played();
  await round([app(2)]);
  node.refuses = (text) => (portsIn(text) === "1 2" ? "check" : undefined);
  expect(await round([app(1), app(2)])).toEqual(["unchanged", "1 2"]);
});

test.each([
  ["check", "haproxy refuses the new configuration, the last one stays:\nno"],
  ["load", "haproxy could not load the new configuration, the last one is put back:\nno"],
] as const)("what the %s refuses by no app's fault waits a minute, while HAProxy lives", async (by, told) => {
  const { node, round, bridge } = played();
  await round([app(1), app(2)]);
  node.refuses = () => by;
  expect([await round([app(1)]), node.logged, bridge.problems]).toEqual([["refused", "1"], [told], 1]);
  vi.advanceTimersByTime(59_999);
  expect(await round([app(1)])).toEqual(["refused"]);
  vi.advanceTimersByTime(1);
  expect(await round([app(1)])).toEqual(["refused", "1"]);
  expect(await round([app(2)])).toEqual(["refused", "2"]);
  node.runs = undefined;
  expect(await round([app(2)])).toEqual(["refused", "2"]);
});

test("a port that is taken while HAProxy loads costs one more try, without it", async () => {
  const { node, round } = played();
  await round([app(1)]);
  node.refuses = (text) => (portsIn(text).includes("2") && node.taken.add("*:2") ? "load" : undefined);
  expect(await round([app(1), app(2), app(3)])).toEqual(["replaced", "1 2 3", "1 3"]);
  expect(node.logged.at(-1)).toMatch(/^app "\/app2": .*taken/);
  const takenPorts = vi.mocked(installConfig).mock.calls.at(-2)?.[1].takenPorts;
  expect(await takenPorts?.()).toContain("*:2");
  expect(await takenPorts?.()).not.toContain("*:1");
});

test("a port that HAProxy has lost to another program is not its own any more", async () => {
  const { node, round } = played();
  await round([app(1), app(2)]);
  node.lost.add("app2-2");
  node.taken.add("*:2");
  expect(await round([app(1), app(2)])).toEqual(["replaced", "1"]);
});

test("a port that moves to another address is given up by one reload and taken by the next", async () => {
  const { round } = played();
  await round([app(1), app(2)]);
  const moved = app(2, { labels: { HAPROXY_0_BIND_ADDR: "127.0.0.1" } });
  expect(await round([app(1), moved])).toEqual(["replaced", "1", "wait", "1 127.0.0.1:2"]);
});

test("a socket that was removed gives way to the other one; one that is busy or dead stays", async () => {
  const { node, round } = played();
  const socketAfter = async (state: Partial<typeof node>, isThere = false) => {
    Object.assign(node, state);
    vi.mocked(isHaproxyThere).mockResolvedValue(isThere);
    await round([app(1)]);
    return socketOf(node.runs ?? "");
  };
  expect(await socketAfter({})).toBe("/run/s");
  expect(await socketAfter({ answers: false }, true)).toBe("/run/s");
  expect(await socketAfter({ answers: false })).toBe("/run/s.2");
  expect(await socketAfter({ answers: true })).toBe("/run/s.2");
  expect(await socketAfter({ runs: undefined })).toBe("/run/s.2");
  expect(await socketAfter({ answers: false })).toBe("/run/s");
});

test("without Marathon only a dead HAProxy is given a file: the last, less the ports that are taken", async () => {
  const { node, round, bridge } = played();
  const away = new NoMarathon("down");
  expect(await round(away)).toEqual(["away"]);
  expect(node.logged).toEqual(["no Marathon answers, the last configuration stays: down"]);
  await round([app(1), app(2)]);
  node.taken.add("*:2");
  expect(await round(away)).toEqual(["away"]);
  Object.assign(node, { runs: undefined, refuses: () => "check" });
  expect([await round(away), bridge.problems]).toEqual([["away", "1"], 3]);
  expect(node.logged).toEqual(["nothing is served on *:2: taken", expect.stringContaining("refuses")]);
});

test("a round that breaks is told, and starts a HAProxy that is dead", async () => {
  const { node, round } = played();
  await round([app(1)]);
  expect([await round(new Error("full")), node.logged]).toEqual([
    ["away"],
    ["the last configuration stays: full"],
  ]);
  node.runs = undefined;
  expect(await round(new Error("full"))).toEqual(["away", "start"]);
});

test("a certificate that HAProxy refuses costs no app", async () => {
  const certificates = [import.meta.filename];
  const { node, round } = played({ certificates, haproxy: { haproxyVersion: "2.6", frontPort: 80 } });
  node.refuses = (text) => (text.includes(" crt ") ? "check" : undefined);
  expect(await round([app(1)])).toEqual(["replaced", "1", "1"]);
  expect(node.logged).toContain(`the certificate ${import.meta.filename} is left out: no`);
});

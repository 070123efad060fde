import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Bridge, type SyncOutcome } from "../../../src/scheduler/haproxy-bridge/bridge.ts";
import { readBridgeConfig } from "../../../src/scheduler/haproxy-bridge/bridge-config.ts";
import { checkPrerequisites } from "../../../src/scheduler/haproxy-bridge/check-prerequisites.ts";
import {
  nextSyncDelayMs,
  pauseAfterSyncMs,
  runBridge,
} from "../../../src/scheduler/haproxy-bridge/daemon.ts";
import { bridgeMain } from "../../../src/scheduler/haproxy-bridge/main.ts";
import { MarathonUnavailable } from "../../../src/scheduler/haproxy-bridge/marathon-source.ts";
import { runUntilStopped } from "../../../src/scheduler/run-daemon.ts";
import { because } from "../../support/skip-reasons.ts";
import { temporaryDirectory } from "../disk-helpers.ts";

vi.mock("../../../src/scheduler/haproxy-bridge/bridge.ts");
vi.mock("../../../src/scheduler/haproxy-bridge/bridge-config.ts");
vi.mock("../../../src/scheduler/haproxy-bridge/daemon.ts", { spy: true });
vi.mock("../../../src/scheduler/run-daemon.ts");

test.each([
  ["replaced", 300, 1_000],
  ["adjusted", 300, 300],
  ["adjusted", 5_000, 1_000],
  ["unchanged", 300, 0],
] as const)(
  "the bridge pauses for up to a second after a sync that changed HAProxy (outcome: %s; sync took %i ms; pause: %i ms)",
  (outcome, tookMs, rests) => {
    expect(pauseAfterSyncMs({ outcome }, tookMs)).toBe(rests);
  },
);

test.each([
  ["replaced", 0],
  ["unchanged", 0],
  ["adjusted", 0],
  ["refused", 1],
  ["away", 1],
])(
  "--once exits with 1 only if HAProxy rejects the configuration or Marathon is unreachable (outcome: %s; exit code: %i)",
  async (outcome, code) => {
    vi.mocked(Bridge.prototype.sync).mockResolvedValue({ outcome } as SyncOutcome);
    expect(await bridgeMain(["--once", "--config=/played"])).toBe(code);
  },
);

test("a failed sync is retried with exponential backoff", () => {
  const waits = [0, 1, 2, 6, 2_000].map((failures) => nextSyncDelayMs(failures, 30_000));
  expect(waits).toEqual([30_000, 1_000, 2_000, 30_000, 30_000]);
});

describe("haproxy-bridge", () => {
  /** Returns the exit code, stdout and stderr. */
  async function run(...argv: readonly string[]) {
    const streams = [process.stdout, process.stderr].map((stream) =>
      vi.spyOn(stream, "write").mockReturnValue(true),
    );
    try {
      return [
        await bridgeMain(argv),
        ...streams.map(({ mock }) => mock.calls.map(([text]) => text).join("")),
      ];
    } finally {
      for (const stream of streams) stream.mockRestore();
    }
  }
  function configured(options: object): void {
    const read = vi
      .mocked(readBridgeConfig)
      .mockReturnValue({ marathons: [], config: "", reload: [], haproxy: {}, ...options });
    onTestFinished(() => void read.mockReset());
  }

  test("runs until it is stopped when given only --config, and strips terminal escapes from its log", async () => {
    configured({ config: "/cfg" });
    const [stop, onEnd] = [vi.fn(), vi.fn()];
    vi.mocked(runBridge).mockImplementationOnce(({ log, config }) => {
      log(`${config}\u001b[2J`);
      return { stop, rounds: () => 0 };
    });
    vi.mocked(runUntilStopped).mockImplementationOnce(async (_name, start) => {
      await start({ onEnd, end: vi.fn() });
      return 7;
    });
    const [code, , logged] = await run("--config=/a=b.json");
    expect([code, onEnd.mock.calls, vi.mocked(readBridgeConfig).mock.lastCall]).toEqual([
      7,
      [[stop]],
      ["/a=b.json"],
    ]);
    expect(logged).toContain("/cfg");
    expect(logged).not.toContain("\u001b");
  });

  test("--help needs no configuration", async () => {
    expect(await run("--help")).toEqual([0, expect.stringMatching(/^Usage: haproxy-bridge/), ""]);
  });

  test.each([
    [["--once"], "--config is missing"],
    [["--twice"], 'unknown option "--twice"'],
    [["--config="], 'unknown option "--config="'],
    [["--config=x", "--checks"], 'unknown option "--checks"'],
    [["--config=x", "---once"], 'unknown option "---once"'],
  ])("the arguments %j are a usage error: %s", async (argv, told) => {
    await expect(run(...argv)).rejects.toMatchObject({
      code: "bad-usage",
      state: told,
      fix: "haproxy-bridge --config=/etc/haproxy/bridge.json",
    });
  });

  test("--print writes the configuration to stdout and problems to stderr, and rethrows internal errors", async () => {
    const render = vi.mocked(Bridge.prototype.render);
    render.mockResolvedValue({ text: "global\n", problems: [{ app: "/a", what: "odd" }], hosts: [] });
    expect(await run("--config=x", "--print")).toEqual([0, "global\n", 'app "/a": odd\n']);
    render.mockRejectedValue(new MarathonUnavailable("down"));
    expect(await run("--config=x", "--print")).toEqual([1, "", "cannot reach Marathon: down\n"]);
    render.mockRejectedValue(new Error("defect"));
    await expect(run("--config=x", "--print")).rejects.toThrow("defect");
  });

  const nonlocal = "/proc/sys/net/ipv4/ip_nonlocal_bind";
  const bindsAnywhere = existsSync(nonlocal) && readFileSync(nonlocal, "utf8").trim() === "1";

  test.skipIf(because(bindsAnywhere && "this machine lets programs listen at any address"))(
    "--check rejects an address that this host does not have",
    async () => {
      configured({ haproxy: { serviceAddress: "192.0.2.7" } });
      await expect(run("--config=x", "--check")).rejects.toMatchObject({
        code: "bad-setting",
        message: "Cannot listen on the haproxy_publish address: 192.0.2.7 is not an address of this host",
        why: expect.stringContaining("ip_nonlocal_bind"),
      });
    },
  );

  test("--check rejects a template that HAProxy rejects, and removes its temporary files", async () => {
    configured({ template: "odd" });
    const tried = () => vi.mocked(Bridge).mock.lastCall?.[0].config ?? "";
    vi.mocked(Bridge.prototype.refusalOfTemplate).mockImplementation(async () => {
      writeFileSync(tried(), "");
      return "unknown keyword";
    });
    await expect(run("--config=x", "--check")).rejects.toMatchObject({
      code: "bad-setting",
      message: "Cannot use haproxy_template: unknown keyword",
    });
    expect(existsSync(dirname(tried()))).toBe(false);
  });
});

test.each([
  [{}, undefined],
  [{ config: "/nowhere/cfg" }, "directory /nowhere does not exist"],
  [{ config: "/etc/passwd/cfg" }, "directory /etc/passwd does not exist"],
  // Not even root may write there.
  [{ config: "/proc/sys/cfg" }, "directory /proc/sys is not writable"],
  [{ reload: ["no-such-program"] }, 'the reload command "no-such-program" was not found'],
  [{ check: ["./sh"] }, 'the check command "./sh" was not found'],
])("the prerequisite check with the options %j reports the problem: %s", (more, lack) => {
  const look = () =>
    checkPrerequisites({
      config: `${temporaryDirectory()}/cfg`,
      check: ["sh"],
      reload: [process.execPath],
      ...more,
    });
  if (lack === undefined) expect(look).not.toThrow();
  else
    expect(look).toThrow(
      expect.objectContaining({
        code: "missing-file",
        action: expect.stringMatching(/^update \S+\/cfg from Marathon$/),
        state: lack,
        fix: "provision run --tags haproxy, or correct the paths in the --config file",
      }),
    );
});

/** One file on its way into HAProxy, which is played: what stands on the disk after each way that it can end. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { marked, markOf } from "../../../src/scheduler/discovery/config-text.ts";
import {
  type InstallOptions,
  installConfig,
  settleConfig,
} from "../../../src/scheduler/discovery/install-config.ts";
import { runCommand } from "../../../src/scheduler/discovery/run-command.ts";
import { adjustHaproxy, askHaproxy, lostSections } from "../../../src/scheduler/discovery/running-haproxy.ts";

vi.mock("../../../src/scheduler/discovery/running-haproxy.ts");
vi.mock("../../../src/scheduler/discovery/run-command.ts", async (real) => ({
  ...(await real<object>()),
  runCommand: vi.fn(),
}));
vi.mock("../../../src/base/timers.ts", async (real) => ({
  ...(await real<object>()),
  pause: async (ms: number) => void vi.advanceTimersByTime(ms),
}));
beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }));
afterEach(() => void vi.useRealTimers());

const root = mkdtempSync(join(tmpdir(), "provision-install-"));
afterAll(() => rmSync(root, { recursive: true }));
const [old = "", fresh = ""] = ["old", "new"].map((name) =>
  marked(`# Written by provision (haproxy-bridge)\nglobal\n  # ${name}\n`),
);

interface Played {
  /** What it runs at first; null: it is dead. */
  readonly runs?: string | null;
  /** The reload by which it takes the file. */
  readonly loadsAt?: number;
  readonly fails?: "check" | "reload";
  readonly adjusts?: boolean;
  readonly lost?: readonly string[];
  readonly taken?: readonly string[];
}

function played({ runs = old, loadsAt = 1, fails, adjusts = false, lost = [], taken = [] }: Played) {
  const folder = mkdtempSync(join(root, "h"));
  const config = join(folder, "cfg");
  writeFileSync(config, old);
  let [running, reloads] = [runs, 0];
  vi.mocked(askHaproxy).mockImplementation(async () =>
    running === null ? undefined : { pid: 1, mark: markOf(running) },
  );
  vi.mocked(lostSections).mockImplementation(async () => new Set(reloads === 0 ? lost : []));
  vi.mocked(adjustHaproxy).mockResolvedValue(adjusts);
  vi.mocked(runCommand).mockImplementation(async ([word]) => {
    if (word === "reload" && ++reloads === loadsAt && fails === undefined)
      running = readFileSync(config, "utf8");
    const output =
      "[NOTICE] (1) : v\n[ALERT] (1) : config : parsing [f:3] : bad\n[ALERT] (1) : config : Fatal errors found in it\n";
    return { isSuccess: word !== fails, output } as Awaited<ReturnType<typeof runCommand>>;
  });
  const options: InstallOptions = {
    config,
    check: ["check"],
    reload: ["reload"],
    loadTimeoutMs: 15_000,
    takenPorts: async () => taken,
  };
  const left = () => ({ reloads, text: readFileSync(config, "utf8"), files: readdirSync(folder) });
  return { options, left };
}

test.each<[string, Played, string, object, number]>([
  ["what runs is left alone", {}, old, { outcome: "unchanged" }, 0],
  ["what runs without all its ports is loaded again", { lost: ["front"] }, old, { outcome: "replaced" }, 1],
  ["what can be told needs no reload", { adjusts: true }, fresh, { outcome: "adjusted" }, 0],
  ["a dead one is told nothing", { adjusts: true, runs: null }, fresh, { outcome: "replaced" }, 1],
  ["a signal that was missed is sent again", { loadsAt: 2 }, fresh, { outcome: "replaced" }, 2],
  ["a check says why, without the file's name", { fails: "check" }, fresh, { by: "check", output: "bad" }, 0],
  ["a reload may fail", { fails: "reload" }, fresh, { by: "reload" }, 1],
  ["the former file starts one that is dead", { fails: "reload", runs: null }, fresh, { by: "reload" }, 2],
  [
    "it is tried at once, after 2 s and after 10",
    { loadsAt: 9 },
    fresh,
    { by: "load", output: expect.stringContaining("after 15 s") },
    3,
  ],
  [
    "not again while a port is taken",
    { loadsAt: 9, taken: ["*:80"] },
    fresh,
    { by: "load", output: expect.stringContaining("took *:80") },
    1,
  ],
])("%s", async (_, haproxy, text, outcome, reloads) => {
  const { options, left } = played(haproxy);
  expect(await installConfig(text, options)).toMatchObject(outcome);
  expect(left()).toEqual({ reloads, text: "by" in outcome ? old : text, files: ["cfg"] });
});

test("somebody's own file is kept, the first time only", async () => {
  const { options } = played({});
  for (const own of ["first", "second"]) {
    writeFileSync(options.config, own);
    await installConfig(fresh, options);
  }
  expect(readFileSync(`${options.config}.before-provision`, "utf8")).toBe("first");
});

test.each([old, fresh])("after an end in the middle the file that runs stands (%#)", async (runs) => {
  const { options, left } = played({ runs });
  writeFileSync(options.config, fresh);
  writeFileSync(`${options.config}.former`, old);
  await settleConfig(options);
  expect([left().text, existsSync(`${options.config}.former`)]).toEqual([runs, false]);
});

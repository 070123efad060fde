/** Installing one configuration into a fake HAProxy: which files are on disk after each possible outcome. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { configHashOf, withConfigHash } from "../../../../src/scheduler/haproxy-bridge/config/config-text.ts";
import { withRouteMaps } from "../../../../src/scheduler/haproxy-bridge/config/route-maps.ts";
import { runCommand } from "../../../../src/scheduler/haproxy-bridge/run-command.ts";
import {
  checkConfig,
  type InstallOptions,
  installConfig,
  installServerListsOnly,
  readText,
  recoverInterruptedInstall,
} from "../../../../src/scheduler/haproxy-bridge/runtime/install-config.ts";
import {
  queryHaproxy,
  sectionsWithLostPorts,
  updateHaproxyWithoutReload,
} from "../../../../src/scheduler/haproxy-bridge/runtime/running-haproxy.ts";
import { openFilesIn, recordSyncs } from "../../disk-helpers.ts";

vi.mock("../../../../src/scheduler/haproxy-bridge/runtime/running-haproxy.ts");
vi.mock("../../../../src/scheduler/haproxy-bridge/run-command.ts", async (real) => ({
  ...(await real<object>()),
  runCommand: vi.fn(),
}));
vi.mock("../../../../src/base/time/timers.ts", async (real) => ({
  ...(await real<object>()),
  pause: async (ms: number) => void vi.advanceTimersByTime(ms),
}));
beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }));
afterEach(() => void vi.useRealTimers());

const root = mkdtempSync(join(tmpdir(), "provision-install-"));
afterAll(() => rmSync(root, { recursive: true }));
const [old = "", fresh = ""] = ["old", "new"].map((name) =>
  withConfigHash(`# Written by provision (haproxy-bridge)\nglobal\n  # ${name}\n`),
);

interface FakeHaproxyBehavior {
  /** The configuration that HAProxy runs at first, or null if it is dead. */
  readonly runs?: string | null;
  /** The number of the reload at which HAProxy loads the file. */
  readonly loadsAt?: number;
  readonly fails?: "check" | "reload";
  readonly adjusts?: boolean;
  readonly lost?: readonly string[];
  readonly taken?: readonly string[];
}

function fakeHaproxy({
  runs = old,
  loadsAt = 1,
  fails,
  adjusts = false,
  lost = [],
  taken = [],
}: FakeHaproxyBehavior) {
  const folder = mkdtempSync(join(root, "h"));
  const config = join(folder, "cfg");
  writeFileSync(config, old);
  let [running, reloads] = [runs, 0];
  vi.mocked(queryHaproxy).mockImplementation(async () =>
    running === null ? undefined : { pid: 1, mark: configHashOf(running) },
  );
  vi.mocked(sectionsWithLostPorts).mockImplementation(async () => new Set(reloads === 0 ? lost : []));
  vi.mocked(updateHaproxyWithoutReload).mockResolvedValue(adjusts);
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
  const left = () => ({ reloads, text: readFileSync(config, "utf8"), files: readdirSync(folder).sort() });
  return { options, left };
}

test.each<[string, FakeHaproxyBehavior, string, object, number]>([
  ["the running configuration is left unchanged", {}, old, { outcome: "unchanged" }, 0],
  [
    "the running configuration is reloaded if it lacks a port",
    { lost: ["front"] },
    old,
    { outcome: "replaced" },
    1,
  ],
  [
    "a change that can be applied at runtime needs no reload",
    { adjusts: true },
    fresh,
    { outcome: "adjusted" },
    0,
  ],
  [
    "a stopped HAProxy gets a reload instead of runtime commands",
    { adjusts: true, runs: null },
    fresh,
    { outcome: "replaced" },
    1,
  ],
  ["a signal that was missed is sent again", { loadsAt: 2 }, fresh, { outcome: "replaced" }, 2],
  [
    "a failed check reports the reason without the file name",
    { fails: "check" },
    fresh,
    { by: "check", output: "bad" },
    0,
  ],
  ["a failed reload is reported", { fails: "reload" }, fresh, { by: "reload" }, 1],
  [
    "a stopped HAProxy is started with the previous file if the reload fails",
    { fails: "reload", runs: null },
    fresh,
    { by: "reload" },
    2,
  ],
  [
    "the reload is tried at once, after 2 s and after 10 s",
    { loadsAt: 9 },
    fresh,
    { by: "load", output: expect.stringContaining("after 15 s") },
    3,
  ],
  [
    "the reload is not retried while a port is in use",
    { loadsAt: 9, taken: ["*:80"] },
    fresh,
    { by: "load", output: expect.stringContaining("listening on *:80") },
    1,
  ],
])(
  "haproxy.cfg keeps the new configuration only if HAProxy accepts and loads it (case: %s)",
  async (_, haproxy, text, outcome, reloads) => {
    const { options, left } = fakeHaproxy(haproxy);
    expect(await installConfig(text, options)).toMatchObject(outcome);
    expect(left()).toEqual({ reloads, text: "by" in outcome ? old : text, files: ["cfg"] });
  },
);

test("a hand-written configuration is backed up, the first time only", async () => {
  const { options } = fakeHaproxy({});
  for (const own of ["first", "second"]) {
    writeFileSync(options.config, own);
    await installConfig(fresh, options);
  }
  expect(readFileSync(`${options.config}.before-provision`, "utf8")).toBe("first");
});

test.each([old, fresh])(
  "after an interrupted install, haproxy.cfg is set to the configuration that HAProxy is running (case %#)",
  async (runs) => {
    const { options, left } = fakeHaproxy({ runs });
    writeFileSync(options.config, fresh);
    writeFileSync(`${options.config}.former`, old);
    await recoverInterruptedInstall(options);
    expect([left().text, existsSync(`${options.config}.former`)]).toEqual([runs, false]);
  },
);

test.each<[string, FakeHaproxyBehavior, string[]]>([
  ["is taken", {}, ["cfg.new", "."]],
  ["is restored", { fails: "reload" }, ["cfg.new", ".", "."]],
])(
  "when a configuration %s, the file is fsynced before its directory, and no file descriptor is leaked",
  async (_, haproxy, safe) => {
    const { options } = fakeHaproxy(haproxy);
    const folder = dirname(options.config);
    const synced = await recordSyncs(folder);
    await installConfig(fresh, options);
    expect([synced, openFilesIn(folder)]).toEqual([safe, []]);
  },
);

test("the new file keeps the owner and mode of the old one, without world access", async () => {
  const { options } = fakeHaproxy({});
  chmodSync(options.config, 0o675);
  if (process.getuid?.() === 0) chownSync(options.config, 65_534, 65_533);
  const { uid, gid } = statSync(options.config);
  await installConfig(fresh, options);
  expect(statSync(options.config)).toMatchObject({ uid, gid, mode: 0o100670 });
});

test.each<[FakeHaproxyBehavior, string]>([
  [{ runs: null }, "replaced"],
  [{ runs: null, fails: "reload" }, "refused"],
])(
  "the first haproxy.cfg is readable only by its owner, and is kept even if the reload fails (HAProxy behavior: %j)",
  async (haproxy, outcome) => {
    const { options, left } = fakeHaproxy(haproxy);
    rmSync(options.config);
    expect(await installConfig(fresh, options)).toMatchObject({ outcome });
    expect([left(), statSync(options.config).mode]).toEqual([
      { reloads: 1, text: fresh, files: ["cfg"] },
      0o100600,
    ]);
  },
);

test("readText reads UTF-8, and returns undefined only for a missing file", async () => {
  const { config } = fakeHaproxy({}).options;
  writeFileSync(config, "# größe");
  expect([await readText(config), await readText(`${config}.none`)]).toEqual(["# größe", undefined]);
  await expect(readText(root)).rejects.toMatchObject({ code: "EISDIR" });
});

test("after a failed reload, the previous configuration is restored, not an older leftover .former file", async () => {
  const { options, left } = fakeHaproxy({ fails: "reload" });
  writeFileSync(`${options.config}.former`, "older");
  await installConfig(fresh, options);
  expect(left()).toEqual({ reloads: 1, text: old, files: ["cfg"] });
});

test("a dead HAProxy that fails to start is not retried with the same configuration", async () => {
  const { options, left } = fakeHaproxy({ runs: null, fails: "reload" });
  await installConfig(old, options);
  expect(left()).toEqual({ reloads: 1, text: old, files: ["cfg"] });
});

test.each([
  [
    "is held by another program at 2 s and at 6 s",
    [true, true],
    [0],
    "another program started listening on *:80 during the reload",
  ],
  ["was held by the new worker at 2 s", [true, false], [0, 6, 14], "timed out after 15 s"],
  ["is in use only at 10 s", [false, true], [0, 2, 14], "timed out after 15 s"],
])(
  "a reload is retried unless another program holds a port (the port %s; in use at each check: %j; reloads at: %j s)",
  async (_, looks, seconds, told) => {
    const { options } = fakeHaproxy({});
    vi.advanceTimersByTime(100_000);
    const [startMs, reloads, left] = [performance.now(), [] as number[], [...looks]];
    vi.mocked(runCommand).mockImplementation(async ([word]) => {
      if (word === "reload") reloads.push(Math.floor((performance.now() - startMs) / 1_000));
      return { isSuccess: true, output: "" };
    });
    const outcome = await installConfig(fresh, {
      ...options,
      takenPorts: async () => (left.shift() ? ["*:80"] : []),
    });
    expect([outcome, reloads]).toEqual([
      { outcome: "refused", by: "load", output: expect.stringContaining(told) },
      seconds,
    ]);
  },
);

const backend = (name: string, server: string): string =>
  `backend ${name}\n    balance first\n    server ${server} 10.0.0.1:1\n\n`;
const generatedConfig = (...sections: readonly string[]): string =>
  withConfigHash(`# Written by provision (haproxy-bridge)\n${sections.join("")}`);
const [a1, a2, b1, c1] = [backend("a", "a1"), backend("a", "a2"), backend("b", "b1"), backend("c", "c1")];

test.each<[string, string | undefined, string, FakeHaproxyBehavior, string | undefined]>([
  [
    "are applied to the apps that HAProxy already has",
    generatedConfig(a1, b1),
    generatedConfig(a2, c1),
    {},
    generatedConfig(a2, b1),
  ],
  ["are not retried if they were the only change", generatedConfig(a1), generatedConfig(a2), {}, undefined],
  ["can be rejected too", generatedConfig(a1), generatedConfig(a2, c1), { fails: "check" }, undefined],
  ["are never written to a user-managed file", a1, generatedConfig(a2, c1), {}, undefined],
  ["are not written if no file exists", undefined, generatedConfig(a2, c1), {}, undefined],
])(
  "when HAProxy rejects a configuration, the bridge tries to apply only its server lists (case: the lists %s)",
  async (_, before, refused, haproxy, after) => {
    const { options } = fakeHaproxy({ runs: before, adjusts: true, ...haproxy });
    if (before === undefined) rmSync(options.config);
    else writeFileSync(options.config, before);
    expect(await installServerListsOnly(refused, options)).toBe(after !== undefined);
    expect(existsSync(options.config) ? readFileSync(options.config, "utf8") : undefined).toBe(
      after ?? before,
    );
  },
);

const rules = (count: number): string =>
  Array.from(
    { length: count },
    (_, at) => `    use_backend app:a${at} if { var(txn.host) -m str h${at % 49} }\n`,
  ).join("");

test("fifty consecutive routing rules become a map file, unless the file's path would need quotes", () => {
  const isTabled = (count: number, config: string) =>
    /map_str\(\/cfg\.[0-9a-f]{16}\.map\)/.test(withRouteMaps(rules(count), config));
  expect([isTabled(49, "/cfg"), isTabled(50, "/cfg")]).toEqual([false, true]);
  expect(withRouteMaps(rules(50), "/my cfg")).toBe(rules(50));
});

test("a map file is written once, keeps the first rule for each name, and is removed when no configuration refers to it", async () => {
  const { options, left } = fakeHaproxy({});
  const folder = dirname(options.config);
  writeFileSync(join(folder, "other.0123456789abcdef.map"), "");
  const text = generatedConfig(withRouteMaps(rules(50), options.config));
  const synced = await recordSyncs(folder);
  await installConfig(text, options);
  const table = readFileSync(/map_str\((.+?)\)/.exec(text)?.[1] ?? "", "utf8");
  expect(table.split("\n").sort()).toEqual(
    ["", ...Array.from({ length: 49 }, (_, at) => `h${at} app:a${at}`)].sort(),
  );
  vi.mocked(queryHaproxy).mockImplementation(async () => ({ pid: 1, mark: configHashOf(left().text) }));
  for (const next of [old, fresh]) await installConfig(next, options);
  expect([synced.filter((name) => name.includes("map")), left().files]).toEqual([
    ["cfg.map.new"],
    ["cfg", "other.0123456789abcdef.map"],
  ]);
});

test("a check times out after 30 s and a reload after 60 s, and a runtime update is given the old and the new configuration", async () => {
  const { options } = fakeHaproxy({});
  const commands = vi.mocked(runCommand).mockClear();
  await installConfig(fresh, options);
  expect(commands.mock.calls).toEqual([
    [["check", `${options.config}.new`], 30_000],
    [["reload"], 60_000],
  ]);
  expect(updateHaproxyWithoutReload).toHaveBeenLastCalledWith(old, fresh);
});

test("the configuration that HAProxy runs is written to disk if the file differs", async () => {
  const { options, left } = fakeHaproxy({ runs: fresh });
  await installConfig(fresh, options);
  expect(left().text).toBe(fresh);
});

test.each([
  [
    "[ALERT] (1) : no memory\n[WARNING] (1) : see [ALERT] x: y\n[ALERT] 1/2 (3) : parsing [f:3]: two Fatal errors found in it\n[ALERT] (1) : config : Error(s) found in f",
    "no memory\ntwo Fatal errors found in it",
  ],
  ["killed", "killed\n(exit code 9)"],
])("the output %j of HAProxy's configuration check is reported as %j", async (output, told) => {
  const { options } = fakeHaproxy({});
  vi.mocked(runCommand).mockResolvedValue({ isSuccess: false, output, code: 9 });
  expect(await checkConfig(fresh, options)).toBe(told);
});

test("checking a new configuration keeps the map files of the current and the former one", async () => {
  const { options, left } = fakeHaproxy({});
  const [first = "", second = "", third = ""] = [50, 51, 52].map((count) =>
    withRouteMaps(rules(count), options.config),
  );
  writeFileSync(options.config, first + second);
  writeFileSync(`${options.config}.former`, third);
  await checkConfig(fresh, options);
  expect(left().files.filter((name) => name.endsWith(".map"))).toHaveLength(3);
});

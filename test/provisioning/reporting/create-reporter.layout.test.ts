/** The layout of the reporters' output, and what it omits. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { diffArrays } from "diff";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import type { EngineEvent, ShownFailure } from "../../../src/provisioning/engine/api/events.ts";
import { palette } from "../../../src/provisioning/reporting/colour.ts";
import { createReporter } from "../../../src/provisioning/reporting/create-reporter.ts";
import {
  truncateMiddle,
  truncateToWidth,
  visibleWidth,
} from "../../../src/provisioning/reporting/fit-text.ts";
import { formatError } from "../../../src/provisioning/reporting/format-error.ts";
import { maskSecrets } from "../../../src/provisioning/reporting/mask-secrets.ts";
import { fixHintOf } from "../../../src/provisioning/reporting/program-hints.ts";
import { redactSourceLine } from "../../../src/provisioning/reporting/redact-source-line.ts";
import type { ReporterOptions } from "../../../src/provisioning/reporting/reporter.ts";
import {
  diffLines,
  type TaskHostEvent,
  taskHostDetails,
} from "../../../src/provisioning/reporting/task-lines.ts";
import { unifiedDiff } from "../../../src/provisioning/reporting/unified-diff.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";

const look = { colour: false, columns: 80, verbosity: 0, profile: false, cwd: "/", mask: String };
const style = { ...look, colours: palette(false) };

async function printed(events: readonly object[], options: Partial<ReporterOptions> = {}, during = () => {}) {
  const texts: string[] = [];
  const reporter = await createReporter({
    ...look,
    kind: "terminal",
    write: (text) => void texts.push(text),
    ...options,
  });
  for (const event of events) reporter.report({ atMs: 0, id: 1, elapsedMs: 1, ...event } as EngineEvent);
  during();
  await reporter.close();
  return texts.join("").split("\n").slice(0, -1);
}
const taskHostEvent = (host: string, status: string, more = {}) => ({
  type: "task-host",
  host,
  status,
  steps: [],
  diffs: [],
  result: {},
  ...more,
});
const changedEvent = (host: string, step: string, item?: string) =>
  taskHostEvent(host, "changed", { steps: [step], item });
const start = (hosts: readonly string[], more = {}) => ({
  type: "task-start",
  task: "T",
  module: "file",
  handler: false,
  hosts,
  place: "p:1",
  ...more,
});
const task = (hosts: readonly string[], during: readonly object[], more = {}) => [
  start(hosts, more),
  ...during,
  { type: "task-end" },
];
const end = (more = {}) => ({ type: "run-end", recap: [], exitCode: 0, ...more });
const x = (count: number): string => "x".repeat(count);

describe("a task's line on a terminal", () => {
  test.each([
    [80, `    ✔ ${x(67)}…  ok 1`],
    [24, `    ✔ ${x(19)}…  ok 1`],
  ])("truncates a long title at %i columns", async (columns, line) => {
    expect(await printed(task(["a"], [taskHostEvent("a", "ok")], { task: x(100) }), { columns })).toEqual([
      line,
    ]);
  });

  test.each([
    [24, `changed ${x(24)}`],
    [25, "changed 1"],
  ])(
    "shows a host count instead of the host name if the title would get less than half the width (name length: %i)",
    async (length, tail) => {
      const host = x(length);
      expect(await printed(task([host], [taskHostEvent(host, "changed")]))).toEqual([
        `    ✔ ${"T".padEnd(40)}  ${tail}`,
      ]);
    },
  );
});

test.each(["plain", "terminal"] as const)(
  "the %s reporter shows a changed debug task's message only once",
  async (kind) => {
    const said = [
      { type: "show", host: "a", text: "hello" },
      taskHostEvent("a", "changed", { message: "hello" }),
    ];
    const lines = await printed(task(["a"], said, { module: "debug" }), { kind });
    expect(lines.filter((line) => line.includes("hello"))).toHaveLength(1);
  },
);

describe("the details below a task's line", () => {
  const six = [..."abcdef"];
  const show = (host: string, text: string) => ({ type: "show", host, text });
  const debug = { module: "debug" };
  const loop = (host: string, item: object) => task([host, "b"], [item, taskHostEvent(host, "changed")]);

  test.each<[string, object[], string[]]>([
    [
      "steps common to all hosts without host names",
      task(
        six,
        six.map((host) => changedEvent(host, "s")),
      ),
      ["  s"],
    ],
    [
      "the steps of the one named host without repeating its name",
      task(six, [changedEvent("a", "s"), taskHostEvent("b", "ok"), taskHostEvent("c", "ok")]),
      ["  s"],
    ],
    [
      "the host name if the task's line names other hosts too",
      task(six, [changedEvent("a", "s"), taskHostEvent("b", "changed")]),
      ["a  s"],
    ],
    [
      "the host name if the task's line omits it",
      task([x(25), "b"], [changedEvent(x(25), "s")]),
      [`${x(25)}  s`],
    ],
    [
      "hosts in their order",
      task(six, [changedEvent("c", "3"), changedEvent("a", "1"), changedEvent("b", "2")]),
      ["a  1", "b  2", "c  3"],
    ],
    [
      "four names",
      task(six, [...[..."abcd"].map((host) => changedEvent(host, "s")), changedEvent("f", "t")]),
      ["a, b, c, d  s", "f  t"],
    ],
    [
      "at most four host names",
      task(
        six,
        six.map((host) => changedEvent(host, host === "f" ? "t" : "s")),
      ),
      ["a, b, c, d and 1 more  s", "f  t"],
    ],
    [
      "loop items without an extra line for their host",
      task(six, [changedEvent("a", "s", "1"), changedEvent("a", "t", "2"), changedEvent("a", "all")]),
      ["a [1]  s", "a [2]  t"],
    ],
    ["nothing for a host that was ok", task(six, [taskHostEvent("a", "ok", { steps: ["s"] })]), []],
    [
      "no diff if no step ran",
      task(six, [taskHostEvent("a", "ok", { diffs: [{ path: "f", before: "1", after: "2" }] })]),
      [],
    ],
    ["steps truncated at the line width", loop("a", changedEvent("a", x(100), "1")), [`a [1]  ${x(66)}…`]],
    [
      "steps beside a label that leaves 20 columns",
      loop("a", changedEvent("a", x(21), x(48))),
      [`a [${x(48)}]  ${x(19)}…`],
    ],
    [
      "steps below a label that leaves fewer than 20 columns",
      loop("a", changedEvent("a", x(100), x(49))),
      [`a [${x(49)}]`, `  ${x(71)}…`],
    ],
    [
      "a long host name truncated to fit its item",
      loop(x(100), changedEvent(x(100), "s", "1")),
      [`${x(69)}… [1]`, "  s"],
    ],
    [
      "a long name and a long item, with half of the line each",
      loop(x(100), changedEvent(x(100), "s", "y".repeat(100))),
      [`${x(33)}… [${"y".repeat(37)}…`, "  s"],
    ],
    [
      "both the debug output and the steps of a host",
      task(["a"], [show("a", "1"), taskHostEvent("a", "changed", { steps: ["s"] })], debug),
      ["a  1", "a  s"],
    ],
    [
      "debug output common to all hosts without host names",
      task(["a", "b"], [show("a", "1"), show("b", "1"), taskHostEvent("a", "ok")], debug),
      ["  1"],
    ],
    [
      "a failure below its host and item",
      loop("a", taskHostEvent("a", "failed", { item: "1", failure: { message: "m" } })),
      ["a [1]", "  m", "  place: p:1"],
    ],
    [
      "a short debug message beside its host",
      task(six, [show("a", x(58)), taskHostEvent("b", "changed")], debug),
      [`a  ${x(58)}`],
    ],
    [
      "a long debug message below its host",
      task(six, [show("a", x(59)), taskHostEvent("a", "ok")], debug),
      ["a", `  ${x(59)}`],
    ],
    [
      "a multiline debug message below its host",
      task(six, [show("a", "1\n2"), taskHostEvent("a", "ok")], debug),
      ["a", "  1", "  2"],
    ],
  ])("the text below a task's line is laid out to fit the terminal (shown: %s)", async (_, events, lines) => {
    expect((await printed(events)).slice(1)).toEqual(lines.map((line) => `      ${line}`));
  });

  test("the details list all loop items with -v", async () => {
    const items = [..."0123456789ab"].map((item) => changedEvent("a", "s", item));
    expect(
      await printed(task(["a"], [...items, taskHostEvent("a", "changed")]), { verbosity: 1 }),
    ).toHaveLength(1 + 2 * 12);
  });
});

test("the terminal reporter repeats a role's name in each play, and prints output after a debug task immediately", async () => {
  const one = [
    { type: "play-start", play: "a", hosts: ["a"] },
    ...task(["a"], [], { role: "r", module: "debug" }),
  ];
  const lines = await printed([...one, ...one, { type: "show", host: "a", text: "now" }]);
  expect(lines).toEqual(["", "a", "  r", "", "a", "  r", "      a: now"]);
});

describe.each(["plain", "terminal"] as const)("the %s reporter", (kind) => {
  test.each([true, false])(
    "lists the slowest tasks only if profiling is on (profiling: %s)",
    async (profile) => {
      const lines = await printed([...task(["a"], []), end()], { kind, profile });
      expect(lines.some((line) => line.includes("network"))).toBe(profile);
    },
  );

  test("masks secrets in play, role, task and item names, in descriptions of changes and in output", async () => {
    const events = [
      { type: "play-start", play: "hush", hosts: ["a"] },
      { type: "show", host: "a", text: "hush" },
      { type: "barrier", task: "hush", place: "hush:1", reason: "hush" },
      ...task(
        ["a", "b"],
        [
          changedEvent("a", "hush", "hush"),
          taskHostEvent("b", "changed", { message: "hush", result: { a: "hush" } }),
          taskHostEvent("a", "failed", {
            item: "i",
            failure: { message: "hush", argv: ["hush"], fix: "hush", stdout: "hush" },
          }),
        ],
        { task: "hush", role: "hush" },
      ),
      end({ stopped: "hush" }),
    ];
    for (const verbosity of [0, 2]) {
      const text = (
        await printed(events, { kind, verbosity, profile: true, mask: maskSecrets(["hush"]) })
      ).join("\n");
      expect(text).toContain("********");
      expect(text).not.toContain("hush");
    }
  });

  test("lists every change that a task made on a host, separated by commas", async () => {
    const lines = await printed(task(["a"], [taskHostEvent("a", "changed", { steps: ["one", "two"] })]), {
      kind,
    });
    expect(lines.at(-1)).toMatch(/ one, two$/);
  });

  test("colors a warning yellow, an unreachable host red, and the final status by outcome", async () => {
    const { yellow, red, green } = palette(true);
    const events = [
      { type: "warning", message: "m" },
      { type: "connect", host: "a", state: "failed", message: "m" },
      end(),
      end({ exitCode: 130 }),
    ];
    const text = (await printed(events, { kind, colour: true })).join("\n");
    const parts =
      kind === "plain"
        ? [yellow("warning"), red("unreachable")]
        : [yellow("  warning: m"), red("  ✖ a cannot be reached")];
    for (const part of [...parts, green("done"), red("interrupted")]) expect(text).toContain(part);
  });

  test("shows a debug task in check mode", async () => {
    const plan = { type: "run-start", playbooks: [], hosts: [], check: true };
    const debug = task(["a"], [{ type: "show", host: "a", text: "hi" }, taskHostEvent("a", "ok")], {
      module: "debug",
    });
    expect((await printed([plan, ...debug], { kind })).join("\n")).toMatch(/1 host +T|T +ok 1/);
  });

  test.each([
    [2, ["", "Stopped.", "ended with exit code 2 in 1 ms"]],
    [130, ["", "interrupted in 1 ms"]],
  ])("explains what stopped a run that exits with %i", async (exitCode, lines) => {
    expect(await printed([end({ exitCode, stopped: "Stopped." })], { kind })).toEqual(lines);
  });
});

describe("the plain log", () => {
  test("with -v reports a connection once it is established", async () => {
    const events = ["connecting", "connected"].map((state, elapsedMs) => ({
      type: "connect",
      host: "a",
      state,
      elapsedMs,
    }));
    expect(await printed(events, { kind: "plain", verbosity: 1 })).toEqual([
      expect.stringMatching(/ connected +a {2}in 1 ms$/),
    ]);
  });

  test.each([
    [
      "a host that is still in a loop",
      [start(["a"], { atMs: 1000 }), taskHostEvent("a", "ok", { item: "1" })],
      1,
    ],
    ["no task that has just begun", [start(["a"], { atMs: 1001 })], 0],
    ["no task whose hosts are done", [start(["a"]), taskHostEvent("a", "ok")], 0],
  ])('after a minute, a "still running" line is printed for %s', async (_, events, count) => {
    vi.useFakeTimers({
      now: 1000,
      toFake: ["Date", "setInterval", "setTimeout", "clearInterval", "clearTimeout"],
    });
    onTestFinished(() => void vi.useRealTimers());
    expect(await printed(events, { kind: "plain" }, () => void vi.advanceTimersByTime(60_000))).toHaveLength(
      count,
    );
  });
});

describe("the recap table", () => {
  const counts = {
    ok: 1,
    changed: 0,
    unreachable: 0,
    failed: 0,
    skipped: 0,
    rescued: 0,
    ignored: 0,
    elapsedMs: 1,
  };

  test.each([
    [{}, "green"],
    [{ failed: 1 }, "red"],
    [{ unreachable: 1 }, "red"],
  ] as const)("shows the name of a host with the counts %j in the color %s", async (more, colour) => {
    const lines = await printed([end({ recap: [{ host: "name", ...counts, ...more }] })], { colour: true });
    expect(lines[2]).toContain(palette(true)[colour]("name"));
  });

  test("is replaced in check mode by a sentence that wraps at the window's edge", async () => {
    expect(await printed([{ type: "run-start", check: true }, end()], { columns: 16 })).toEqual([
      "",
      "nothing would",
      "  change",
      "done in 1 ms",
    ]);
  });

  test("truncates a host name so that its row fits", async () => {
    expect((await printed([end({ recap: [{ host: x(100), ...counts }] })]))[2]).toHaveLength(80);
  });
});

test("the outputs reporter keeps indentation, below a heading colored by status", async () => {
  const { yellow, red, green } = palette(true);
  const events = [
    taskHostEvent("a", "ok", { result: { stdout: "  out\n\n" } }),
    taskHostEvent("b", "changed", { result: { key: "hush", no: false } }),
    { type: "warning", message: "m" },
    { type: "connect", host: "c", state: "failed", message: "m" },
  ];
  expect(await printed(events, { kind: "outputs", colour: true, mask: maskSecrets(["hush"]) })).toEqual([
    green("a  ok"),
    "  out",
    yellow("b  changed"),
    "{",
    '  "key": "********",',
    '  "no": false',
    "}",
    yellow("warning: m"),
    red("c  cannot be reached"),
    "m",
  ]);
});

test("the outputs reporter prints a failed command's output unchanged", async () => {
  const failed = taskHostEvent("a", "failed", {
    failure: { message: "m" },
    result: { rc: 0, stdout: "out" },
  });
  expect(await printed([failed], { kind: "outputs" })).toEqual(["a  failed", "out"]);
});

describe("a failure", () => {
  const details = (failure: ShownFailure, result = {}, place?: string) =>
    taskHostDetails(
      taskHostEvent("a", "failed", { failure, result }) as unknown as TaskHostEvent,
      style,
      place,
    );

  test.each([
    [["sh", "-c", 'exec ls "$X"'], { cmd: ["ls", "x"] }, ["command: ls x"]],
    [["sh", "-c", "exec ls"], { cmd: "ls" }, ["command: exec ls"]],
    [["sh", "-c", "ls"], { cmd: ["x"] }, ["command: ls"]],
    [["sh", "-c", "ls", "arg"], {}, ["command: sh -c ls arg"]],
    [["sh", "-c", "one\ntwo"], {}, ["command: one", "  two"]],
    [["sh", "-c", "one\ntwo", "arg"], {}, []],
    [["echo", "-n", "one\ntwo", "arg"], {}, ["command: echo -n 'one", "  two' arg"]],
  ])("the failed command is shown as the user wrote it (argv: %j, result: %j)", (argv, result, lines) => {
    expect(details({ message: "m", argv }, result)).toEqual(["m", ...lines]);
  });

  test("shows the task's location only if the error has no location of its own", () => {
    const places = [undefined, { file: "f", line: 1, column: 1 }].map((span) => {
      const error = new ProvisionError({ code: "bad-task", action: "go", state: "no", span });
      return details({ message: "m", error }, {}, "p:1").includes("  place: p:1");
    });
    expect(places).toEqual([true, false]);
  });

  test("a shell operator among a command's arguments gets a hint to use the shell module, unless the command is a shell", () => {
    expect(fixHintOf({ message: "", argv: ["ls", "|", "wc"] })).toContain("use the shell module");
    expect(fixHintOf({ message: "", argv: ["sh", "-c", "tr $1 x", "sh", ";"] })).toBeUndefined();
  });
});

describe("an error", () => {
  let folder = "";
  useTemporaryDirectories((made) => {
    folder = made;
  });
  const at = (sourceLine: string, more = {}) =>
    new ProvisionError({
      code: "bad-task",
      action: "go",
      state: "no",
      span: { file: "f", line: 1, column: 1, sourceLine, ...more },
    });
  const excerpt = (error: ProvisionError) => formatError(error).split("\n").slice(3);

  test.each<[string, object, string[]]>([
    [" ", {}, []],
    ["abc", { column: 3, length: 9 }, ["  1 | abc", "    |   ^"]],
    [`a${x(200)}`, {}, [`  1 | a${x(159)}`, "    | ^"]],
  ])(
    "omits a blank source line, truncates a long one, and keeps the caret within the line (case %#)",
    (line, more, lines) => {
      expect(excerpt(at(line, more))).toEqual(lines);
    },
  );

  test("reads its source line from the file as UTF-8", () => {
    const file = join(folder, "site.yml");
    writeFileSync(file, "one\ngrün\nthree\n");
    expect(excerpt(at("", { file, line: 2, sourceLine: undefined }))[0]).toBe("  2 | grün");
  });

  test("appears in JSON with its location, reason, fix and related errors", async () => {
    const span = { file: "f", line: 1, column: 2 };
    const error = new ProvisionError(
      { code: "bad-task", action: "go", state: "no", span, why: "w", fix: "f" },
      [at("line")],
    );
    const [line = ""] = await printed([{ type: "connect", error }], { kind: "json" });
    expect(JSON.parse(line).error).toMatchObject({
      span,
      why: "w",
      fix: "f",
      also: [{ span: { sourceLine: "line" } }],
    });
  });

  test("quotes a vault's header but never its decrypted content", async () => {
    const file = join(folder, "vault.yml");
    const head = "$ANSIBLE_VAULT;1.1;AES256";
    writeFileSync(file, `${head}\n00\n`);
    const errors = [at(head, { file }), at("inside", { file })];
    expect(errors.map((error) => excerpt(error)[0])).toEqual([`  1 | ${head}`, undefined]);
    const lines = await printed(
      errors.map((error) => ({ type: "connect", error })),
      { kind: "json" },
    );
    expect(lines.map((line) => JSON.parse(line).error.span.sourceLine)).toEqual([head, undefined]);
  });

  test("shows a repeated cause once, and appears in JSON even without a location", async () => {
    const cause = new Error("deep", { cause: new Error("deep") });
    const error = new ProvisionError({ code: "bad-task", action: "go", state: "no", cause });
    expect(formatError(error).match(/deep/g)).toHaveLength(1);
    const [line = ""] = await printed([{ type: "connect", error }], { kind: "json" });
    expect(JSON.parse(line).error).toEqual({ code: "bad-task", message: error.message, also: [] });
  });
});

test("text is truncated only if it does not fit, and a tab counts as eight columns", () => {
  expect([truncateToWidth("abc", 3), truncateMiddle("abcdefg", 4), visibleWidth("\t")]).toEqual([
    "abc",
    "ab…g",
    8,
  ]);
});

test("four-character secrets are masked, even if they contain quotes", () => {
  expect([maskSecrets(['a"cd'])('a"cd'), redactSourceLine("password: abcd").found]).toEqual([
    "********",
    ["abcd"],
  ]);
});

describe("a diff", () => {
  const text = (lines: readonly unknown[]): string => lines.map((line) => `${line}\n`).join("");
  const numbers = (count: number) => Array.from({ length: count }, (_, at) => at);
  const changes = (before: readonly unknown[], after: readonly unknown[]) =>
    unifiedDiff("f", text(before), text(after))
      .slice(2)
      .filter((line) => /^[-+]/.test(line));

  test.each([
    ["a", "aa", "+a"],
    ["aa", "a", "-a"],
    ["aba", "a", "-b -a"],
    ["abc", "cab", "+c -c"],
    ["abx", "yzab", "+y +z -x"],
    ["abcd", "xyabz", "+x +y -c -d +z"],
  ])(
    'the diff from "%s" to "%s", with one line per letter, has the fewest possible changes',
    (before, after, edits) => {
      expect(changes([...before], [...after]).join(" ")).toBe(edits);
    },
  );

  test("has no more changes than the diff library's", () => {
    const words = numbers(27).map((at) => [...(at * 10).toString(3).padStart(5, "0")]);
    const pairs = words.flatMap((before) => words.map((after) => [before, after] as const));
    const least = (before: string[], after: string[]) =>
      diffArrays(before, after).flatMap(({ added, removed, value }) => (added || removed ? value : []))
        .length;
    expect(pairs.filter(([before, after]) => changes(before, after).length !== least(before, after))).toEqual(
      [],
    );
  });

  test("is minimal up to four million line pairs (old × new), and replaces all lines above that limit", () => {
    const [few, many] = [numbers(999), numbers(3999)];
    expect(changes(["a", ...few], [...many, "b"])).toEqual([
      "-a",
      ...[...many.slice(999), "b"].map((line) => `+${line}`),
    ]);
    const [before, after] = [
      ["a", ...few],
      [...many, "b", "c"],
    ];
    expect(changes(before, after)).toEqual([
      ...before.map((line) => `-${line}`),
      ...after.map((line) => `+${line}`),
    ]);
  });

  test("omits the lines that both files end with, even if their line numbers differ", () => {
    const many = numbers(2001);
    expect(changes(["a", ...many], ["b", "c", ...many])).toEqual(["-a", "+b", "+c"]);
  });

  test("a long file's diff is minimal if only the middle differs, and replaces all lines if both ends differ", () => {
    const many = numbers(2001);
    expect(changes([...many, "a", ...many], [...many, "b", ...many])).toEqual(["-a", "+b"]);
    expect(changes(["a", ...many], [...many, "b"])).toHaveLength(4004);
  });

  test("is truncated after a thousand lines, and its hunk headers are colored", () => {
    const lines = (count: number) =>
      diffLines({ path: "f", before: "", after: text(numbers(count)) }, { ...style, colours: palette(true) });
    expect([lines(997).length, lines(999).length]).toEqual([1000, 1001]);
    expect(lines(1)[2]).toBe(palette(true).cyan("@@ -0,0 +1,1 @@"));
  });
});

describe.each(["plain", "terminal"] as const)("with -v the %s reporter", (kind) => {
  test("describes each change only once, and shows a task that was skipped on every host", async () => {
    const events = [
      ...task(["a"], [changedEvent("a", "step")]),
      ...task(["a"], [taskHostEvent("a", "skipped")]),
    ];
    expect((await printed(events, { kind, verbosity: 1 })).join("\n").match(/step|skipped/g)).toEqual([
      "step",
      "skipped",
    ]);
  });
});

test.each(["plain", "terminal", "outputs", "json"] as const)(
  "the %s reporter removes secrets and control characters from a warning",
  async (kind) => {
    const [line] = await printed([{ type: "warning", message: "a\u001b[2J hush" }], {
      kind,
      mask: maskSecrets(["hush"]),
    });
    expect(line).toContain("a ********");
  },
);

describe("a line of the plain log", () => {
  const atMs = new Date(2026, 0, 1, 3, 4, 5).getTime();
  const logged = (events: readonly object[], verbosity = 0) =>
    printed(
      events.map((event) => ({ atMs, ...event })),
      { kind: "plain", verbosity },
    );

  test("has a timestamp, and its text is aligned after a name column of at most 32 characters", async () => {
    const events = [
      { type: "play-start", play: "P", hosts: [x(40)], batch: "1/2" },
      { type: "task-progress", host: "a", what: "half" },
      { type: "warning", place: "p:1", message: "m" },
    ];
    expect(await logged(events, 1)).toEqual([
      "",
      `03:04:05 play         P (batch 1/2): ${x(40)}`,
      `03:04:05 …            ${"a".padEnd(32)}  half`,
      "03:04:05 warning      p:1: m",
    ]);
  });

  test("lists all playbooks at the start of a check run, and each line of debug output names its host", async () => {
    const events = [
      { type: "run-start", playbooks: ["a.yml", "b.yml"], hosts: ["a"], check: true },
      { type: "show", host: "a", text: "1\n\n2" },
    ];
    expect(await logged(events)).toEqual([
      "03:04:05 run          a.yml, b.yml on 1 host (check mode: no changes are made)",
      ...["a: 1", "a:", "a: 2"].map((line) => " ".repeat(22) + line),
    ]);
  });

  test("after a host's loop items are logged, the host gets another line only if it became unreachable", async () => {
    const events = [
      changedEvent("a", "s", "1"),
      changedEvent("b", "t"),
      taskHostEvent("a", "unreachable", { delegatedTo: "c" }),
    ];
    expect((await logged(task(["a", "b"], events))).map((line) => line.slice(9))).toEqual([
      "changed      a  T [1]: s",
      "changed      b  T: t",
      "unreachable  a → c  T",
    ]);
  });

  test("is never printed over a pause prompt", async () => {
    vi.useFakeTimers({
      now: 0,
      toFake: ["Date", "setInterval", "setTimeout", "clearInterval", "clearTimeout"],
    });
    onTestFinished(() => void vi.useRealTimers());
    expect(
      await printed(
        [start(["a"], { module: "pause" })],
        { kind: "plain" },
        () => void vi.advanceTimersByTime(60_000),
      ),
    ).toEqual([]);
  });
});

describe("the terminal reporter", () => {
  const outcomes = Object.entries({
    failed: "✖",
    unreachable: "✖",
    ignored: "!",
    rescued: "!",
    changed: "✔",
    "would-change": "✔",
    unsure: "?",
    ok: "✔",
  });

  test.each(outcomes)(
    "lists the status %s before less severe ones and marks the task with %s",
    async (worst, sign) => {
      const statuses = [...outcomes.map(([status]) => status), "skipped"];
      const some = statuses.slice(statuses.indexOf(worst));
      const tallies = some.map((status) => `${status} ${/ok|skipped/.test(status) ? 1 : "a"}`);
      expect(
        await printed(
          task(
            ["a"],
            some.toReversed().map((status) => taskHostEvent("a", status)),
          ),
          { columns: 300 },
        ),
      ).toEqual([`    ${sign} ${"T".padEnd(60)}  ${tallies.join("  ")}`]);
    },
  );

  test("shows a play's batch, and truncates its title two columns before the edge", async () => {
    const plays = [{ play: "P", batch: "1/2" }, { play: x(100) }].map((play) => ({
      type: "play-start",
      hosts: ["a"],
      ...play,
    }));
    expect(await printed(plays)).toEqual(["", "P: a (batch 1/2)", "", `${x(77)}…`]);
  });

  test("prints a host's output immediately, line by line, while debug runs on another host", async () => {
    expect(
      await printed([start(["a"], { module: "debug" }), { type: "show", host: "b", text: "1\n2" }]),
    ).toEqual(["      b: 1", "      b: 2"]);
  });

  test("puts a blank line before and after the slowest tasks", async () => {
    const lines = await printed([...task(["a"], []), end()], { profile: true, columns: 200 });
    expect(lines.map((line) => line === "")).toEqual([true, false, false, false, true, false]);
  });
});

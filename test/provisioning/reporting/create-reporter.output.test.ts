import { describe, expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { stripControls } from "../../../src/base/text/strip-controls.ts";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import { palette } from "../../../src/provisioning/reporting/colour.ts";
import { createReporter } from "../../../src/provisioning/reporting/create-reporter.ts";
import {
  truncateMiddle,
  truncateToWidth,
  visibleWidth,
  wrapToWidth,
} from "../../../src/provisioning/reporting/fit-text.ts";
import { formatAnyError, formatError } from "../../../src/provisioning/reporting/format-error.ts";
import { jsonLine, maskSecrets } from "../../../src/provisioning/reporting/mask-secrets.ts";
import type { ReporterOptions } from "../../../src/provisioning/reporting/reporter.ts";
import { TerminalLines } from "../../../src/provisioning/reporting/terminal-lines.ts";
import { unifiedDiff } from "../../../src/provisioning/reporting/unified-diff.ts";

const at = Date.UTC(2026, 0, 1, 12, 0, 0) + new Date(2026, 0, 1).getTimezoneOffset() * 60_000;

const events: readonly EngineEvent[] = [
  { type: "run-start", atMs: at, playbooks: ["site.yml"], check: false, hosts: ["a", "b", "c"] },
  { type: "play-start", atMs: at, play: "masters", hosts: ["a", "b", "c"] },
  {
    type: "connect",
    atMs: at,
    host: "c",
    state: "failed",
    elapsedMs: 10,
    message: 'Cannot connect to "c": the connection was refused',
  },
  {
    type: "task-start",
    atMs: at,
    id: 1,
    task: "data directory",
    role: "zookeeper",
    module: "file",
    handler: false,
    hosts: ["a", "b"],
    place: "x:1",
  },
  {
    type: "task-host",
    atMs: at,
    id: 1,
    host: "a",
    status: "changed",
    elapsedMs: 5,
    steps: ["create the directory /var/lib/zk"],
    diffs: [{ path: "/var/lib/zk", before: "absent\n", after: "directory\n" }],
    result: {},
  },
  {
    type: "task-host",
    atMs: at,
    id: 1,
    host: "b",
    status: "ok",
    elapsedMs: 5,
    steps: [],
    diffs: [],
    result: {},
  },
  { type: "task-end", atMs: at, id: 1, elapsedMs: 10 },
  {
    type: "task-start",
    atMs: at,
    id: 2,
    task: "start",
    module: "service",
    handler: false,
    hosts: ["a", "b"],
    place: "x:2",
  },
  {
    type: "task-host",
    atMs: at,
    id: 2,
    host: "a",
    status: "failed",
    elapsedMs: 5,
    steps: ["start zookeeper"],
    diffs: [],
    result: {},
    failure: {
      message: "Cannot start zookeeper",
      argv: ["systemctl", "start", "zookeeper"],
      code: 1,
      stderr: "Job failed: hunter22\u001b[31m",
    },
  },
  {
    type: "task-host",
    atMs: at,
    id: 2,
    host: "b",
    status: "skipped",
    elapsedMs: 5,
    steps: [],
    diffs: [],
    result: {},
  },
  { type: "task-end", atMs: at, id: 2, elapsedMs: 1500 },
  {
    type: "run-end",
    atMs: at,
    recap: [
      {
        host: "a",
        ok: 1,
        changed: 1,
        unreachable: 0,
        failed: 1,
        skipped: 0,
        rescued: 0,
        ignored: 0,
        elapsedMs: 1500,
        roundTrips: 4,
      },
      {
        host: "c",
        ok: 0,
        changed: 0,
        unreachable: 1,
        failed: 0,
        skipped: 0,
        rescued: 0,
        ignored: 0,
        elapsedMs: 0,
        roundTrips: 0,
      },
    ],
    elapsedMs: 2000,
    exitCode: 4,
  },
];

async function renderEvents(
  kind: ReporterOptions["kind"],
  rest: Partial<ReporterOptions> = {},
  given: readonly EngineEvent[] = events,
): Promise<string> {
  let text = "";
  const reporter = await createReporter({
    kind,
    write: (part) => {
      text += part;
    },
    colour: false,
    columns: 80,
    verbosity: 0,
    profile: false,
    cwd: "/",
    mask: maskSecrets(["hunter22"]),
    ...rest,
  });
  for (const event of given) reporter.report(event);
  await reporter.close();
  return text;
}

describe("reporters", () => {
  test.each(["plain", "terminal", "json"] as const)(
    "the %s reporter's output for a run matches its snapshot",
    async (kind) => {
      const text = (await renderEvents(kind)).replaceAll(String(at), "0");
      await expect(text).toMatchFileSnapshot(`../../golden/reporting/${kind}.txt`);
    },
  );

  test("no reporter prints a secret or a control character", async () => {
    for (const kind of ["plain", "terminal", "json"] as const) {
      const text = await renderEvents(kind, { verbosity: 3 });
      expect(text).not.toContain("hunter22");
      expect(text).not.toContain("\u001b");
    }
  });

  test.each(["plain", "terminal", "json"] as const)(
    "the %s reporter prints a failure message of 200,000 lines in full",
    async (kind) => {
      const message = "line\n".repeat(200_000);
      const given = events.map((event) =>
        event.type === "task-host" && event.failure !== undefined
          ? { ...event, failure: { message } }
          : event,
      );
      expect((await renderEvents(kind, {}, given)).length).toBeGreaterThan(message.length);
    },
  );

  test("a long module message is truncated unless -v is given", async () => {
    const message = Array.from({ length: 50 }, (_, index) => `file ${index}`).join("\n");
    const given = events.map((event) => (event.type === "task-host" ? { ...event, message } : event));
    const short = await renderEvents("plain", {}, given);
    expect(short).toContain("file 19\n");
    expect(short).not.toContain("file 20\n");
    expect(short).toContain("… 30 more lines (use -v to show them)");
    expect(await renderEvents("plain", { verbosity: 1 }, given)).toContain("file 49\n");
  });

  test("terminal output fits the terminal's width", async () => {
    for (const line of (await renderEvents("terminal", { columns: 80 })).split("\n"))
      expect(line.length).toBeLessThanOrEqual(80);
  });
});

describe("terminal output", () => {
  const start = (id: number, names: readonly string[], module = "command"): EngineEvent => ({
    type: "task-start",
    atMs: at,
    id,
    task: "a task whose name is a good deal longer than what a narrow window has room for",
    module,
    handler: false,
    hosts: names,
    place: "x:1",
  });
  const changed = (id: number, host: string): EngineEvent => ({
    type: "task-host",
    atMs: at,
    id,
    host,
    status: "changed",
    elapsedMs: 5,
    steps: ["run make"],
    diffs: [],
    result: {},
  });
  const lines = (columns: number, given: readonly EngineEvent[]): string[] => {
    const style = { colours: palette(false), colour: false, verbosity: 0, mask: String, cwd: "/" };
    const made = new TerminalLines(style, { columns });
    return given.flatMap((event) => made.of(event));
  };
  const names = ["b", "a", "web-three.internal.example.com", "d", "e", "f"];

  test.each([40, 80, 200])("hosts with the same result share a line that fits %i columns", (columns) => {
    const renderEvents = lines(columns, [
      start(1, names),
      ...[...names].reverse().map((host) => changed(1, host)),
      { type: "task-end", atMs: at, id: 1, elapsedMs: 10 },
    ]);
    expect(renderEvents[0]).toMatch(/^ {4}✔ a task .*changed 6$/);
    expect(renderEvents[1]).toBe("        run make");
    for (const line of renderEvents) expect(visibleWidth(line)).toBeLessThanOrEqual(columns);
  });

  test("debug output is held back until its task is printed, but a pause prompt appears at once", () => {
    const show = (host: string): EngineEvent => ({ type: "show", atMs: at, host, text: "hello" });
    expect(lines(80, [start(1, ["a"], "debug"), show("a")])).toEqual([]);
    expect(lines(80, [start(1, ["a"], "pause"), show("a")])).toEqual(["      a: hello"]);
  });

  test("Hangul, kana and full-width forms take two columns, joiners none, and half-width forms one", () => {
    expect([..."\u1100한あ\uf900\ufe30Ａ￥\u200dｱé"].map(visibleWidth)).toEqual([
      2, 2, 2, 2, 2, 2, 2, 0, 1, 1,
    ]);
  });

  test("wide characters take two columns, and color codes and combining marks take none", () => {
    expect(visibleWidth("a\u001b[31m漢字\u001b[39me\u0301")).toBe(6);
    expect(truncateToWidth("漢字漢字", 5)).toBe("漢字…");
    expect(truncateMiddle("node-123456.example.com", 11)).toBe("node-…e.com");
  });

  test.each([
    [4, "abcd", ["abcd"]],
    [4, "abcdefgh", ["abcd", "  ef", "  gh"]],
    [7, "aaa bbb ccc", ["aaa bbb", "  ccc"]],
    [7, "aaaaa bbb", ["aaaaa", "  bbb"]],
    [7, "a bbbbbbb", ["a bbbbb", "  bb"]],
    [5, "aa bbbb", ["aa", "  bbb", "  b"]],
    [8, "  aaaa bbb", ["  aaaa", "    bbb"]],
    [10, "aaaaaa bbb ccc", ["aaaaaa bbb", "  ccc"]],
    [4, "😀😀😀", ["😀😀", "  😀"]],
    [3, "\u001b[31mabc\u001b[39md", ["\u001b[31mabc\u001b[39m", " d"]],
  ])(
    "a line wraps to %i columns at its last space, or within a word if the space comes too early: %j",
    (columns, line, lines) => {
      expect(wrapToWidth(line, columns)).toEqual(lines);
    },
  );
});

describe("error formatting", () => {
  const span = {
    file: "/p/site.yml",
    line: 4,
    column: 31,
    length: 4,
    sourceLine: "    file: {path: /var/lib/zk, stat: directory}",
  };
  const error = new ProvisionError({
    code: "unknown-argument",
    action: 'read task "data directory"',
    state: 'module "file" has no argument "stat"',
    span,
    why: '"file" takes path, state, mode, owner, group',
    fix: 'write "state" instead of "stat"',
  });

  test("an error shows its location, message, source line with a caret, reason and fix", () => {
    expect(formatError(error, { cwd: "/p" })).toBe(
      [
        "site.yml:4:31: error[unknown-argument]",
        'Cannot read task "data directory": module "file" has no argument "stat"',
        "",
        "  4 |     file: {path: /var/lib/zk, stat: directory}",
        "    |                               ^^^^",
        '  why: "file" takes path, state, mode, owner, group',
        '  fix: write "state" instead of "stat"',
      ].join("\n"),
    );
  });

  test("all errors found while loading are shown and counted", () => {
    const { code, action, state } = error;
    const both = new ProvisionError({ code, action, state }, [
      new ProvisionError({ code, action, state: "another" }),
    ]);
    expect(formatError(both)).toMatch(/another\n\n2 errors$/);
  });

  test("the cause is shown unless the message already contains it", () => {
    const fields = { code: "missing-file", action: "read x", state: "no" } as const;
    expect(formatError(new ProvisionError({ ...fields, cause: new Error("ENOENT") }))).toContain(
      "cause: ENOENT",
    );
    expect(formatError(new ProvisionError({ ...fields, cause: new Error("no") }))).not.toContain("cause");
  });

  test("a system error is not an internal error, and a thrown non-Error value is quoted", () => {
    const full = Object.assign(new Error("ENOSPC: no space left on device, write"), {
      code: "ENOSPC",
      errno: -28,
      syscall: "write",
    });
    expect(formatAnyError(full)).toMatch(/^error\[(?!defect)/);
    expect(formatAnyError("odd")).toMatch(/^error\[defect\]\n.*\n\nodd$/);
  });

  test("secrets and control characters are removed from every field, including those of related errors", () => {
    const said = "hush\u0007";
    const fields = {
      code: "bad-task",
      action: "go",
      state: said,
      why: said,
      fix: said,
      cause: new Error(`deep ${said}`),
      span: { file: said, line: 1, column: 1, sourceLine: said },
    } as const;
    const text = formatAnyError(new ProvisionError(fields, [new ProvisionError(fields)]), {
      mask: maskSecrets(["hush"]),
    });
    expect([text.match(/\*{8}/g)?.length, text.includes("\u0007")]).toEqual([12, false]);
  });

  test("the line number, caret and labels are colored", () => {
    const { grey, red, cyan } = palette(true);
    for (const part of [`${grey("4")} |`, red("^^^^"), cyan("why:")])
      expect(formatError(error, { colour: true })).toContain(part);
  });

  test("an unexpected exception is reported as an internal error", () => {
    expect(formatAnyError(new TypeError("x is undefined"))).toContain("internal error in Provision");
  });
});

describe("text helpers", () => {
  test("stripControls removes control characters and keeps line breaks", () => {
    expect(stripControls("a\u001b[2Jb\r\nc\u0007\td\u202ee\u001b]0;title\u0007f")).toBe("ab\nc\tdef");
  });

  test("stripControls removes private escape sequences and the first and last character of each control range", () => {
    expect(
      stripControls("a\u001b[?25l\u001b[1;31m\u001b[2 q\u001b[3~\0\b\v\u001f\u007f\u009f\u202a\u2069b\u00a0"),
    ).toBe("ab\u00a0");
  });

  test("the longest secret is masked first, and JSON-escaped secrets are masked too", () => {
    const mask = maskSecrets(["secret", "secret-long", 'with"quote']);
    expect(mask("secret-long secret")).toBe("******** ********");
    expect(mask(JSON.stringify({ x: 'with"quote' }))).toBe('{"x":"********"}');
  });

  test.each([
    ["a\nb\nc\n", "a\nx\nc\n", ["--- f", "+++ f", "@@ -1,3 +1,3 @@", " a", "-b", "+x", " c"]],
    ["", "a\n", ["--- (absent or empty)", "+++ f", "@@ -0,0 +1,1 @@", "+a"]],
    ["a\n", "a", ["--- f", "+++ f", "@@ -1,1 +1,1 @@", " a", "\\ No newline at the end"]],
    ["a\n", "", ["--- f", "+++ (absent or empty)", "@@ -1,1 +0,0 @@", "-a"]],
    ["a\0", "b", ["--- f", "+++ f", "  (binary)"]],
    ["same\n", "same\n", []],
  ])(
    "the change from %j to %j is shown as a unified diff, with a note for an empty, binary or unterminated file",
    (before, after, lines) => {
      expect(unifiedDiff("f", before, after)).toEqual(lines);
    },
  );
});

test("a JSON line preserves a host's output and escapes terminal control characters", () => {
  const said = { id: "/a\u001b]0;x\u0007\u009b2J\u202e\nb" };
  const line = jsonLine(said);
  expect(JSON.parse(line)).toEqual(said);
  expect(line).toMatch(/^[ -~]+\n$/);
});

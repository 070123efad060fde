import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import type { TaskStatus } from "../../../src/provisioning/engine/api/events.ts";
import { paintStatus, palette } from "../../../src/provisioning/reporting/colour.ts";
import {
  deservesOwnLine,
  diffLines,
  formatMs,
  oneLine,
  relativeLocation,
  type TaskHostEvent,
  taskHostDetails,
} from "../../../src/provisioning/reporting/task-lines.ts";

const named = Object.fromEntries(
  ["red", "green", "yellow", "blue", "cyan", "grey", "bold"].map((name) => [
    name,
    (text: string) => `${name} ${text}`,
  ]),
) as unknown as ReturnType<typeof palette>;
const style = {
  colours: palette(false),
  colour: false,
  verbosity: 0,
  mask: (text: string) => text,
  cwd: "/w",
};

test.each<[TaskStatus, string]>([
  ["ok", "green"],
  ["rescued", "green"],
  ["changed", "yellow"],
  ["would-change", "yellow"],
  ["unsure", "yellow"],
  ["skipped", "grey"],
  ["ignored", "blue"],
  ["failed", "red"],
  ["unreachable", "red"],
])("the status %s is colored %s", (status, colour) => {
  expect(paintStatus(status, named)).toBe(`${colour} ${status}`);
  expect(paintStatus(status, named, "web")).toBe(`${colour} web`);
});

const event = (more: object): TaskHostEvent =>
  ({ status: "ok", steps: [], diffs: [], result: {}, ...more }) as unknown as TaskHostEvent;

test.each([
  [{}, 0, false],
  [{}, 1, true],
  [{ steps: ["x"] }, 0, false],
  [{ steps: ["x"], diffs: [{}] }, 0, true],
  [{ status: "skipped" }, 0, false],
  [{ status: "skipped" }, 1, true],
  [{ status: "changed" }, 0, true],
])(
  "an ok or skipped result gets its own line only with -v or a diff (event: %j, verbosity: %i, own line: %s)",
  (more, verbosity, wanted) => {
    expect(deservesOwnLine(event(more), verbosity)).toBe(wanted);
  },
);

const failed = (failure: object, result: object = {}) =>
  taskHostDetails(
    event({ status: "failed", failure: { message: "m", ...failure }, result }),
    style,
    "/w/site.yml:3",
  );
test.each<[string, object, object, readonly string[]]>([
  ["its exit code", { code: 3 }, {}, ["m: exit code 3", "place: site.yml:3"]],
  [
    "the command as it was typed",
    { argv: ["echo", "a b"] },
    {},
    ["m", "place: site.yml:3", "command: echo 'a b'"],
  ],
  [
    "the command line passed to a shell",
    { argv: ["sh", "-c", "a | b"] },
    {},
    ["m", "place: site.yml:3", "command: a | b"],
  ],
  ["no module-internal script", { argv: ["sh", "-c", "a\nb", "x"] }, {}, ["m", "place: site.yml:3"]],
  [
    "a command without its shell wrapper",
    { argv: ["sh", "-c", 'exec a "$X"'] },
    { cmd: ["a", "$X"] },
    ["m", "place: site.yml:3", "command: a '$X'"],
  ],
  [
    "stdout if stderr is empty",
    { stderr: " \n", stdout: "o\n" },
    {},
    ["m", "place: site.yml:3", "stdout:", "  o"],
  ],
  [
    "stdout too if dpkg printed the cause there",
    { stderr: "E: Sub-process /usr/bin/dpkg returned an error code (1)\n", stdout: "o\n" },
    {},
    [
      "m",
      "place: site.yml:3",
      "stderr:",
      "  E: Sub-process /usr/bin/dpkg returned an error code (1)",
      "stdout:",
      "  o",
    ],
  ],
  [
    "stderr alone",
    { stderr: "e\n", stdout: "o\n", fix: "f" },
    {},
    ["m", "place: site.yml:3", "stderr:", "  e", "fix: f"],
  ],
])(
  "a failed task's report gives its message, its location and the relevant command or output (shown: %s)",
  (_what, failure, result, lines) => {
    expect(failed(failure, result)).toEqual(lines);
  },
);

test("long program output keeps only its last lines, and a long message only its first lines", () => {
  const lines = Array.from({ length: 30 }, (_, index) => `l${index}`).join("\n");
  expect(failed({ stderr: lines }).slice(2, 4)).toEqual(["stderr: (the last 20 lines)", "  l10"]);
  const told = taskHostDetails(event({ status: "changed", message: lines }), style);
  expect(told.slice(19)).toEqual(["l19", "… 10 more lines (use -v to show them)"]);
  expect(taskHostDetails(event({ message: lines }), style)).toEqual([]);
});

test("-vvv shows a timing breakdown", () => {
  const timing = { networkMs: 1, hostMs: 2, controllerMs: 3 };
  expect(taskHostDetails(event({ timing }), { ...style, verbosity: 3 }).at(-1)).toBe(
    "time: network 1 ms, host 2 ms, controller 3 ms",
  );
});

test("a failure's own fix takes precedence over a guessed hint, and output keeps its indentation", () => {
  expect(failed({ stderr: " permission denied", fix: "own" }).slice(2)).toEqual([
    "stderr:",
    "   permission denied",
    "fix: own",
  ]);
});

test("a diff's headers, hunks and changed lines are colored", () => {
  const lines = diffLines({ path: "/f", before: "a\nb\n", after: "a\nc\n" }, { ...style, colours: named });
  expect(lines.map((line) => line.split(" ")[0])).toEqual(["bold", "bold", "cyan", "", "red", "green"]);
});

test.each([
  [0.4, "0 ms"],
  [0.6, "1 ms"],
  [994, "994 ms"],
  [995, "1.0 s"],
  [59_949, "59.9 s"],
  [59_950, "1 min 00 s"],
  [119_000, "1 min 59 s"],
  [125_000, "2 min 05 s"],
])("%d ms are shown as %s", (value, text) => {
  expect(formatMs(value)).toBe(text);
});

const numbered = (length: number): string => Array.from({ length }, (_, at) => `${at}\n`).join("");

test("a message or output of more than 20 lines is truncated, and an output line is cut at 2000 columns", () => {
  const last = (count: number) =>
    taskHostDetails(event({ status: "changed", message: numbered(count) }), style).at(-1);
  expect([last(20), last(21)]).toEqual(["19", "… 1 more lines (use -v to show them)"]);
  expect([20, 21].map((count) => failed({ stderr: numbered(count) })[2])).toEqual([
    "stderr:",
    "stderr: (the last 20 lines)",
  ]);
  expect(failed({ stderr: "x".repeat(2001) })[3]).toBe(`  ${"x".repeat(1999)}…`);
});

test("-v shows a long diff in full, and -vv shows the result", () => {
  expect(
    diffLines({ path: "f", before: "", after: numbered(1200) }, { ...style, verbosity: 1 }),
  ).toHaveLength(1203);
  expect(taskHostDetails(event({ result: { a: 1 } }), { ...style, verbosity: 2 })).toEqual([
    "{",
    '  "a": 1',
    "}",
  ]);
});

test("a diff line is colored by its first character, and secrets are masked", () => {
  const mask = (text: string) => text.replace("hush", "*");
  expect(
    diffLines(
      { path: "/hush", before: "@@ --- +++\na\n", after: "@@ --- +++\nb-c\n" },
      { ...style, colours: named, mask },
    ),
  ).toEqual(["bold --- /*", "bold +++ /*", "cyan @@ -1,2 +1,2 @@", " @@ --- +++", "red -a", "green +b-c"]);
});

test("a failure has no blank lines around its message and its command", () => {
  expect(failed({ message: "m\n", argv: ["sh", "-c", "\nx; exec y\n"] }, { cmd: ["z"] })).toEqual([
    "m",
    "place: site.yml:3",
    "command: x; exec y",
  ]);
});

test("a task's error uses the run's colors, relative paths and secret masking", () => {
  const span = { file: "/w/f", line: 1, column: 2, sourceLine: "" };
  const error = new ProvisionError({ code: "bad-task", action: "go", state: "hush", span });
  const { bold, red } = palette(true);
  const mask = (text: string) => text.replace("hush", "*");
  expect(
    taskHostDetails(event({ failure: { message: "m", error } }), { ...style, colour: true, mask }),
  ).toEqual([`${bold("f:1:2")}: ${red("error[bad-task]")}`, "Cannot go: *"]);
  expect(failed({ error: new ProvisionError({ code: "bad-task", action: "go", state: "no" }) })).toEqual([
    "error[bad-task]",
    "Cannot go: no",
    "  place: site.yml:3",
  ]);
});

test("line breaks in a name become a space, and the working directory is stripped only from the start of a path", () => {
  expect(oneLine(style, "a \n  b  c\nd")).toBe("a b  c d");
  expect(["/x/w/f:1", "/ww/f:1"].map((place) => relativeLocation(place, style))).toEqual([
    "/x/w/f:1",
    "/ww/f:1",
  ]);
});

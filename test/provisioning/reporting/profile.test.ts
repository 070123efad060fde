import { expect, test } from "vitest";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import { palette } from "../../../src/provisioning/reporting/colour.ts";
import { TaskProfile } from "../../../src/provisioning/reporting/profile.ts";

const style = {
  colours: palette(false),
  colour: false,
  verbosity: 0,
  mask: (text: string) => text,
  cwd: "/",
};
function linesOf(events: readonly object[]): readonly string[] {
  const profile = new TaskProfile();
  for (const event of events) profile.add(event as EngineEvent);
  return profile.lines(style);
}
const task = (id: number, elapsedMs: number, hosts: Readonly<Record<string, number>> = {}) => [
  { type: "task-start", id, task: `t${id}`, role: id === 1 ? "web" : undefined },
  ...Object.entries(hosts).map(([host, ms]) => ({
    type: "task-host",
    id,
    host,
    elapsedMs: ms,
    timing: { networkMs: 1, hostMs: 2, controllerMs: 3 },
  })),
  { type: "task-end", id, elapsedMs },
];

test("the slowest tasks come first, each with its slowest host and its times summed over all hosts", () => {
  const [, first, second, ...rest] = linesOf([
    ...task(1, 20, { a: 5, b: 20, c: 7 }),
    ...task(2, 30),
    ...task(3, 0),
  ]);
  expect(first).toMatch(/30 ms .* t2$/);
  expect(second).toMatch(/20 ms +3 ms +6 ms +9 ms +web: t1 \(b\)$/);
  expect(rest).toEqual([expect.stringMatching(/^network time is estimated/)]);
});

test("the times of a task that ends more than once are added up", () => {
  expect(linesOf([...task(2, 30), { type: "task-end", id: 2, elapsedMs: 12 }])[1]).toMatch(/^ +42 ms /);
});

test("only the ten slowest tasks are shown", () => {
  const lines = linesOf(Array.from({ length: 12 }, (_, index) => task(index + 1, index + 1)).flat());
  expect(lines.filter((line) => /t\d+$/.test(line)).map((line) => line.split(" ").at(-1))).toEqual([
    "t12",
    "t11",
    "t10",
    "t9",
    "t8",
    "t7",
    "t6",
    "t5",
    "t4",
    "t3",
  ]);
});

test("the slowest successful connection is shown", () => {
  const connect = (host: string, elapsedMs: number, state = "connected") => ({
    type: "connect",
    host,
    state,
    elapsedMs,
  });
  const lines = linesOf([
    connect("a", 5),
    connect("b", 9),
    connect("c", 7),
    connect("d", 99, "failed"),
    ...task(1, 1),
  ]);
  expect(lines.at(-1)).toMatch(/9 ms .*\(3 hosts; slowest: b\)$/);
});

test("the profile lists each task whose host state could not be read in advance only once, under the reason", () => {
  const barrier = (place: string) => ({ type: "barrier", task: "t", place, reason: "why" });
  const lines = linesOf([barrier("/x.yml:1"), barrier("/x.yml:2"), barrier("/x.yml:1")]);
  expect(lines.slice(1)).toEqual([
    "  why:",
    expect.stringContaining("x.yml:1"),
    expect.stringContaining("x.yml:2"),
  ]);
});

test("if hosts are equally slow, the first one is named as the slowest", () => {
  const connects = ["a", "b"].map((host) => ({ type: "connect", host, state: "connected", elapsedMs: 5 }));
  const lines = linesOf([...connects, ...task(2, 5, { a: 5, b: 5 })]);
  expect([lines[1], lines.at(-1)]).toEqual([
    expect.stringMatching(/\(a\)$/),
    expect.stringMatching(/: a\)$/),
  ]);
  expect(linesOf(connects)).toEqual([]);
});

test.each([
  [39, "    x.yml:38  t"],
  [40, "  and 1 more lines (use --json to show them)"],
])(
  "the profile truncates a long list of tasks whose host state could not be read in advance (tasks: %i, last line: %j)",
  (length, last) => {
    const barrier = (at: number) => ({ type: "barrier", task: "t", place: `x.yml:${at}`, reason: "why" });
    expect(linesOf(Array.from({ length }, (_, at) => barrier(at))).at(-1)).toBe(last);
  },
);

test("times are aligned in columns and sorted by total time, not network time", () => {
  const connect = { type: "connect", host: "a", state: "connected", elapsedMs: 1 };
  const untimed = { type: "task-host", id: 2, host: "b", elapsedMs: 1 };
  const lines = linesOf([connect, ...task(1, 20, { a: 1 }), ...task(2, 30), untimed, ...task(3, 10)]);
  expect(lines.toSpliced(4, 1)).toEqual([
    "    time   network      host     local  task (totals over all hosts; slowest host)",
    "   30 ms      0 ms      0 ms      0 ms  t2 (b)",
    "   20 ms      1 ms      2 ms      3 ms  web: t1 (a)",
    "   10 ms      0 ms      0 ms      0 ms  t3",
    "    1 ms  connecting and gathering facts (a)",
  ]);
});

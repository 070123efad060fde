/** When a running task is drawn live, and that it is cleared before anything else is printed. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import type { Reporter } from "../../../src/provisioning/reporting/reporter.ts";
import { terminalReporter } from "../../../src/provisioning/reporting/terminal-reporter.ts";

let screen: string[];
let reporter: Reporter;
let drawnColumns: number;

vi.mock("../../../src/provisioning/reporting/live-task.ts", () => ({
  showLiveTask: (title: string, hosts: string[], columns: number) => {
    drawnColumns = columns;
    screen.push(`draw ${title} on ${hosts}`);
    return {
      progress: (host: string, what: string) => screen.push(`${host}: ${what}`),
      done: (host: string) => screen.push(`${host} done`),
      // Clearing the screen is asynchronous.
      end: async () => {
        for (let turn = 0; turn < 5; turn++) await Promise.resolve();
        screen.push("wipe");
      },
    };
  },
}));

beforeEach(() => {
  vi.useFakeTimers();
  screen = [];
  const write = () => void (screen.at(-1) === "print" || screen.push("print"));
  const look = { colour: false, columns: 80, verbosity: 0, profile: false, cwd: "/" };
  reporter = terminalReporter({ ...look, kind: "terminal", write, mask: (text) => text });
});
afterEach(() => void vi.useRealTimers());

const emit = (event: object) => reporter.report({ atMs: 0, elapsedMs: 0, id: 1, ...event } as EngineEvent);
const start = () =>
  emit({ type: "task-start", task: "install", module: "apt", hosts: ["a", "b", "c"], place: "" });
const ended = (host: string, item?: string) =>
  emit({ type: "task-host", host, item, status: "ok", steps: [], diffs: [], result: {} });
const aMoment = () => vi.advanceTimersByTimeAsync(150);

test("a task that ends within 150 ms gets no live progress display", async () => {
  start();
  await vi.advanceTimersByTimeAsync(149);
  ended("a");
  emit({ type: "task-end" });
  await aMoment();
  expect(screen).toEqual(["print"]);
});

test("a slow task shows its running hosts, and is cleared before its line is printed", async () => {
  start();
  ended("a");
  await aMoment();
  emit({ type: "task-progress", host: "b", what: "unpacking" });
  emit({ type: "task-progress", id: 2, host: "b", what: "of another task" });
  ended("b", "an item");
  ended("c");
  emit({ type: "task-end" });
  await reporter.close();
  expect(screen).toEqual(["draw install on b,c", "b: unpacking", "c done", "wipe", "print"]);
});

test("the live display lists slowly connecting hosts until the last one has connected", async () => {
  for (const host of ["a", "b"]) emit({ type: "connect", host, state: "connecting" });
  await aMoment();
  for (const host of ["a", "b"]) emit({ type: "connect", host, state: "connected" });
  await aMoment();
  expect(screen).toEqual(["draw connecting on a,b", "a done", "b done", "wipe"]);
});

test("a prompt has the screen to itself, and the task is drawn again afterwards", async () => {
  start();
  await aMoment();
  const release = await reporter.hold?.();
  await aMoment();
  expect(screen).toEqual(["draw install on a,b,c", "wipe"]);
  release?.();
  await aMoment();
  await reporter.close();
  expect(screen.slice(2)).toEqual(["draw install on a,b,c", "wipe"]);
});

test("the live display switches from connecting hosts to the next task once the last host has connected", async () => {
  const connect = (host: string, state: string) => emit({ type: "connect", host, state });
  connect("a", "connecting");
  await aMoment();
  connect("a", "connected");
  start();
  connect("b", "connecting");
  await aMoment();
  connect("b", "connected");
  emit({ type: "run-end", recap: [], exitCode: 130 });
  await aMoment();
  expect(screen).toEqual([
    "draw connecting on a",
    "a done",
    "wipe",
    "draw install on a,b,c",
    "wipe",
    "print",
  ]);
});

test("a task whose hosts are all done is not drawn", async () => {
  start();
  for (const host of "abc") ended(host);
  await aMoment();
  expect(screen).toEqual([]);
});

test("nothing is drawn or printed over a prompt, and a task that ended meanwhile is not drawn again", async () => {
  start();
  const release = await reporter.hold?.();
  await aMoment();
  ended("a");
  emit({ type: "task-end" });
  await aMoment();
  expect(screen).toEqual([]);
  release?.();
  await aMoment();
  expect(screen).toEqual(["print"]);
});

test("a host that has already connected is not listed in the progress display of hosts that connect later", async () => {
  start();
  for (const state of ["connecting", "connected"]) emit({ type: "connect", host: "a", state });
  emit({ type: "task-end" });
  emit({ type: "connect", host: "b", state: "connecting" });
  await aMoment();
  expect(screen).toEqual(["draw connecting on b"]);
});

test("a second concurrent task is not drawn and does not clear the first one", async () => {
  start();
  emit({ type: "task-start", id: 2, task: "other", module: "apt", hosts: ["a"], place: "" });
  await aMoment();
  emit({ type: "task-host", id: 2, host: "a", status: "skipped", steps: [], diffs: [], result: {} });
  emit({ type: "task-end", id: 2 });
  await aMoment();
  expect([screen, drawnColumns]).toEqual([["draw install on a,b,c"], 80]);
});

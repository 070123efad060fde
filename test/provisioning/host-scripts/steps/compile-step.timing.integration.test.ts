import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";
import { compileStep, readStepResult } from "../../../../src/provisioning/host-scripts/steps/compile-step.ts";
import { shells } from "../shells.ts";

type Run = Extract<Step, { do: "run" }>;
const run = (shell: readonly string[], step: Omit<Run, "do" | "why">) => {
  const [program = "sh", ...words] = shell;
  const full: Run = { do: "run", why: "run it", clock: true, ...step };
  const { script } = compileStep(full);
  const ended = spawnSync(program, [...words, "-c", script], { input: "" });
  const output = { code: ended.status ?? -1, stdout: ended.stdout, stderr: ended.stderr };
  return readStepResult(full, { ...output, timedOut: false, elapsedMs: 1 });
};

describe.each(shells)("a command whose run time is recorded, under $name", ({ argv: shell }) => {
  const sh = (text: string) => run(shell, { argv: ["sh", "-c", text] });

  test("reports its start and end times in date's format", () => {
    const { clock } = sh("sleep 0.1");
    const date = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\./;
    expect(clock?.start).toMatch(date);
    expect(clock?.end).toMatch(date);
    expect((clock?.end ?? "") > (clock?.start ?? "")).toBe(true);
  });

  test.each([
    ["nothing", "", 0],
    ["a line", "one\n", 0],
    ["a line without a trailing newline", "one", 3],
    ["text that looks like the timestamp marker", `${"a".repeat(32)} ended 2026\n`, 0],
    ["every byte", String.fromCharCode(...Array.from({ length: 127 }, (_, at) => at + 1)), 255],
  ])("passes through output of %s unchanged", (_what, text, code) => {
    const ended = run(shell, { argv: ["sh", "-c", 'printf %s "$1"; exit "$2"', "sh", text, String(code)] });
    expect(ended.stdout.toString()).toBe(text);
    expect(ended.code).toBe(code);
  });

  test("adds no variables to the environment", () => {
    const plain = spawnSync(shell[0] ?? "sh", [...shell.slice(1), "-c", "exec env"], { encoding: "utf8" });
    // bash sets "_" to the program that it starts, unless it execs that program. Provision sets LC_CTYPE if no locale
    // is set.
    const names = (text: string) =>
      [...text.matchAll(/^(?!_=|LC_CTYPE=)(\w+)=/gm)].map(([, name]) => name).sort();
    expect(names(sh("env").stdout.toString())).toEqual(names(plain.stdout));
  });

  test("keeps an exit code above 128, even though shells use those for signals", () => {
    expect(run(shell, { argv: ["sh", "-c", "exit 137"] }).code).toBe(137);
  });

  test("captures the output of a background process that outlives the command", () => {
    expect(sh("(sleep 0.2; echo late) & echo early").stdout.toString()).toBe("early\nlate\n");
  });

  test("reports no times if timing is not requested", () => {
    expect(run(shell, { argv: ["true"], clock: undefined as never }).clock).toBeUndefined();
  });
});

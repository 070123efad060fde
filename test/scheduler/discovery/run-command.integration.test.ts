import { expect, test } from "vitest";
import { failureText, runCommand } from "../../../src/scheduler/discovery/run-command.ts";

const enoughMs = 50_000;

test("a command that ends well gives what it printed", async () => {
  expect(await runCommand(["echo", "fine"], enoughMs)).toMatchObject({ isSuccess: true, output: "fine" });
});

test.each([
  [["sh", "-c", "echo no >&2; exit 3"], enoughMs, "no\n(exit code 3)"],
  [["sleep", "1000"], 1, "(SIGKILL)"],
  [["no-such-program"], enoughMs, "spawn no-such-program ENOENT"],
])("%j within %d ms has failed: %j", async (argv, timeoutMs, text) => {
  const ended = await runCommand(argv, timeoutMs);
  expect([ended.isSuccess, failureText(ended)]).toEqual([false, text]);
});

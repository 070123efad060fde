import { expect, test } from "vitest";
import { formatFailures, storedFailureLines } from "../../../../src/cluster/operations/apps/failure-text.ts";

const now = Date.parse("2026-01-02T03:00:00.000Z");
const crash = {
  taskId: "www.1",
  host: "h1",
  timestamp: "2026-01-02T00:00:00.000Z",
  state: "TASK_FAILED",
  message: "Command exited with status 3",
  version: "5",
  exitCode: 3,
  stdout: "",
  stderr: "boom",
};
const hint = "1 failure stored, with any last log lines: provision app failures /www";

test("failures are printed with indented log lines and without terminal control characters", () => {
  const lost = { ...crash, state: "TASK_GONE", message: "", exitCode: undefined, stderr: undefined };
  const noisy = { ...crash, host: "h1\u0007", stderr: "\u001b[31mone\rtwo" };
  expect(formatFailures("/www", [lost, noisy], now)).toMatchInlineSnapshot(`
    "2026-01-02T00:00:00.000Z (3 h ago) on h1: gone
      instance www.1, version 5
      no log lines were stored

    2026-01-02T00:00:00.000Z (3 h ago) on h1: exit code 3
      Command exited with status 3
      instance www.1, version 5
      last lines of stderr:
        one
        two
    "
  `);
});

test.each([
  ["the stored failure if the leader has none", {}, [/^last failure: .* 3 \(on h1, .* ago\)$/, /\nboom$/]],
  ["the stored stderr if the agent supplied none", { failedTaskId: "www.1" }, [/\nboom$/]],
  ["only a hint if the agent supplied the stderr", { failedTaskId: "www.1", hasStderr: true }, []],
  ["only a hint for a failure of an earlier configuration", { configVersion: "6" }, []],
])("app show prints %s", (_, more, lines) => {
  const app = { id: "/www", configVersion: "5", failedTaskId: undefined, hasStderr: false, ...more };
  expect(storedFailureLines(app, [crash], now)).toEqual([
    ...lines.map((line) => expect.stringMatching(line)),
    hint,
  ]);
});

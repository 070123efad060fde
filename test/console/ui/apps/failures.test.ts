// @vitest-environment happy-dom
import { h } from "preact";
import { expect, test } from "vitest";
import { Failures } from "../../../../src/console/ui/apps/failures.tsx";
import { ago, linkOf, pageText } from "../page-driver.ts";
import { show, states, texts } from "../render-component.ts";

const failure = {
  taskId: "web.1",
  host: "agent1",
  timestamp: ago(7_200),
  state: "TASK_FAILED",
  message: "boom",
};
const showFailures = (id: string, answer: unknown) =>
  show(h(Failures, { id, marathon: "" }), { [`/v2/failures${id}`]: answer });

test("a failure shows its exit code, time, host and last log lines as plain text", async () => {
  const logs = { stderr: "\u001b[31m<b>no database</b>\u001b[0m\n", stdout: "starting\n" };
  await showFailures("/a", { failures: [{ ...failure, exitCode: 3, ...logs }] });
  expect(pageText()).toContain("exit code 32 h ago on agent1");
  expect(texts("p, pre")).toEqual(["boom", "<b>no database</b>", "starting"]);
  expect(await linkOf("agent1")).toBe("#/host/agent1");
});

test("a failure without an exit code or logs shows its state", async () => {
  await showFailures("/b", { failures: [{ ...failure, state: "TASK_LOST", stdout: "\n" }] });
  expect([states(), texts("p, pre")]).toEqual([["bad: lost"], ["boom", "No log lines were saved."]]);
});

test("an app without failures says so", async () => {
  await showFailures("/c", { failures: [] });
  expect(pageText()).toBe("No recent failures.");
});

test("a Marathon without the failures route causes no error", async () => {
  await showFailures("/d", undefined);
  expect([texts(".alert"), pageText()]).toEqual([[], expect.stringContaining("keeps no list of failures")]);
});

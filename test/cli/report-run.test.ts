import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { runCommandLine } from "../../src/cli/main.ts";
import type { ReporterOptions } from "../../src/provisioning/reporting/reporter.ts";
import { capturedIo } from "../support/captured-io.ts";
import { packageRoot } from "../support/provision.ts";

/** As on a terminal, what it was told is not on the screen before it is closed. */
vi.mock("../../src/provisioning/reporting/create-reporter.ts", () => ({
  createReporter: async ({ kind, write }: ReporterOptions) => ({
    report: () => undefined,
    close: async () => write(kind),
  }),
}));

const dir = mkdtempSync(join(tmpdir(), "provision-report-"));
writeFileSync(join(dir, "site.yml"), "- {hosts: a, gather_facts: false, tasks: []}\n");
afterAll(() => rmSync(dir, { recursive: true }));

test.each([
  [[], true, "xterm", "terminal"],
  [[], false, "xterm", "plain"],
  [[], true, "dumb", "plain"],
  [["--plain"], true, "xterm", "plain"],
  [["--json"], true, "xterm", "json"],
  [["--limit", "b"], true, "xterm", "terminal"],
])("a run with %j (terminal: %s, %s) is shown as %s, to its end", async (words, isTTY, TERM, kind) => {
  const io = capturedIo({ cwd: dir, packageRoot, isTTY, env: { HOME: dir, TERM } });
  await runCommandLine(["run", "site.yml", "-i", "a,b,", "-c", "local", ...words], io);
  expect(io.output(), io.errors()).toBe(kind);
});

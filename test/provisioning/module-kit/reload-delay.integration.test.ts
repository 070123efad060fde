/** A reload waits so that a newly started program can install its signal handlers. */
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { reloadDelayMs, reloadDelayStep } from "../../../src/provisioning/module-kit/reload-delay.ts";
import { planService } from "../../../src/provisioning/module-kit/service-plan.ts";

const commandsFor = (Type: string, skipsStartupDelays = false) =>
  planService(
    { name: "web", state: "reloaded" },
    {
      manager: "systemd",
      exists: true,
      active: "active",
      enabled: "enabled",
      properties: { Type, MainPID: "7" },
    },
    { check: false, round: 0, skipsStartupDelays },
  ).steps.flatMap((step) => (step.do === "run" ? [step.argv] : []));

test.each([
  ["waits for a new process", "$$", /^slept ([12])\n\1\n$/],
  ["does not wait for an old process", "1", /^$/],
  ["does not wait for a process that is gone", "99999999", /^$/],
])("to let a service finish starting, reloading it %s", (_claim, pid, slept) => {
  const [wait = [], reload] = commandsFor("simple");
  expect([wait.at(-1), reload]).toEqual(["7", ["systemctl", "reload", "web"]]);
  const script = `sleep() { echo "slept $1"; }; set -- ${pid}; ${wait[2]}`;
  expect(execFileSync("sh", ["-c", script], { encoding: "utf8" })).toMatch(slept);
});

test("a Type=notify unit is reloaded without a delay", () => {
  expect(commandsFor("notify")).toEqual([["systemctl", "reload", "web"]]);
});

test("startup_delays = false removes the delay before a reload", () => {
  expect(commandsFor("simple", true)).toEqual([["systemctl", "reload", "web"]]);
});

test.each([
  ["2\n", 2000],
  ["", undefined],
])(
  "the wait before a service reload is reported in milliseconds (the wait script prints: %j, reported: %s)",
  (stdout, delayMs) => {
    const result = { ok: true, code: 0, stdout: Buffer.from(stdout), stderr: Buffer.of(), elapsedMs: 0 };
    expect(reloadDelayMs([{ step: reloadDelayStep("web", "7"), result }])).toBe(delayMs);
  },
);

import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { compileStep } from "../../../src/provisioning/host/compile-step.ts";
import { preamble } from "../../../src/provisioning/transport/shell-text.ts";

const login = "/usr/bin:/bin";
const longer = `${login}:/usr/local/sbin:/usr/sbin:/sbin`;

test.each([
  [1000, "itself", login],
  [1000, undefined, longer],
  [0, "itself", longer],
] as const)("a step of the user %d with taskPath %s sees %s", (uid, taskPath, seen) => {
  const { script } = compileStep({ do: "run", why: "look", argv: ["printenv", "PATH"], taskPath });
  const input = `id() { echo ${uid}; }\n${preamble("n")}${script}`;
  const { stdout } = spawnSync("sh", { input, env: { PATH: login }, encoding: "utf8" });
  expect(stdout.trimEnd().split("\n").at(-1)).toBe(seen);
});

/** If the controller is killed or the network fails, a shell may receive any prefix of a message. */
import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";
import { encodeMessage, shellPreamble } from "../../../src/provisioning/transport/frame-protocol.ts";
import type { Frame } from "../../../src/provisioning/transport/session.ts";
import { shells } from "../host-scripts/shells.ts";
import { ask, step } from "./session-helpers.ts";

/** Returns the shell's output for the text truncated after each byte that could end a word. */
function outputsWhenTruncated(argv: readonly string[], before: string, text: string): string[] {
  const [program = "sh", ...args] = argv;
  const ends = [...text.matchAll(/['\d]/g)].map(({ index }) => index + 1);
  return ends.map((end) => {
    const input = `${before}${text.slice(0, end)}`;
    return spawnSync(program, args, { input, encoding: "utf8" }).stdout;
  });
}

const textOf = (frame: Frame): string =>
  Buffer.concat(encodeMessage([frame], 1, true).filter((part) => part instanceof Uint8Array)).toString();

describe.each(shells)("a script truncated on its way to $name", ({ argv }) => {
  test.each([
    ["ask", ask],
    ["step", step],
  ])("a script that is cut off in transit does not run at all (script kind: %s)", (_kind, frame) => {
    const text = textOf(frame("echo DONE of 'all' but 'this'"));
    const done = outputsWhenTruncated(argv, shellPreamble("nonce"), text);
    expect(done.length).toBeGreaterThan(8);
    expect(done.filter((said) => said.includes("DONE"))).toEqual([]);
  });

  test("a leftover shell's PID that is cut off in transit does not cause another process to be killed", () => {
    const text = shellPreamble("nonce", ["-123 456"]).split("exec 5>&1")[0] ?? "";
    expect(outputsWhenTruncated(argv, 'kill() { echo "$@"; }\n', text).join("")).toBe("");
  });
});

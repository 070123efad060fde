/** Tests the fake host's isolation. Each attempt to escape from it is harmless even if it succeeds. */
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../scheduler/disk-helpers.ts";
import { createFakeHost } from "./fake-host.ts";
import { because, whyNotRoot } from "./skip-reasons.ts";

test("a script sees the fake host's files and programs, and only the listed programs of this machine", () => {
  const host = createFakeHost({ files: { "/etc/passwd": "own\n" }, programs: { mount: "" }, tools: "cat" });
  const { stdout } = host.ask({ sh: "cat /etc/passwd; mount 'a b' /srv; command -v rm" });
  expect([stdout, host.calls()]).toEqual(["own\n", ["mount|a b|/srv"]]);
});

const whyNoIsolation =
  whyNotRoot ?? (spawnSync("unshare", ["-mpf", "--mount-proc", "true"]).status !== 0 && "they need unshare");

test.skipIf(because(whyNoIsolation))(
  "a script run as root cannot change anything on the real machine outside the fake host's directory",
  () => {
    const away = temporaryDirectory();
    // The "/." prefix keeps a path from being rewritten to a path inside the fake host.
    const attempts = [
      "true >/tmp/own",
      `true >'/.${away}/file'`,
      ...["etc", "var", "home", "dev", "proc/sys/kernel/hostname"].map((path) => `[ -w /./${path} ]`),
      "true </./dev/full",
      '[ -n "$(find /./run -type s)" ]',
      `kill -0 ${process.pid}`,
      "unshare --mount true",
    ];
    const host = createFakeHost({ tools: "find true unshare" });
    expect([attempts.filter((sh) => host.ask({ sh }).code === 0), readdirSync(away)]).toEqual([
      ["true >/tmp/own"],
      [],
    ]);
  },
);

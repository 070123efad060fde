/** Each attempt is harmless also where it succeeds. */
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { testFolder } from "../scheduler/disk-watch.ts";
import { because, whyNotRoot } from "./because.ts";
import { madeUpHost } from "./made-up-host.ts";

test("a script finds the host's files and programs, and no program of this machine that was not named", () => {
  const host = madeUpHost({ files: { "/etc/passwd": "own\n" }, programs: { mount: "" }, tools: "cat" });
  const { stdout } = host.ask({ sh: "cat /etc/passwd; mount 'a b' /srv; command -v rm" });
  expect([stdout, host.calls()]).toEqual(["own\n", ["mount|a b|/srv"]]);
});

const whyNoWalls =
  whyNotRoot ?? (spawnSync("unshare", ["-mpf", "--mount-proc", "true"]).status !== 0 && "they need unshare");

test.skipIf(because(whyNoWalls))("root's script that slips out of the folder can change nothing", () => {
  const away = testFolder();
  // The dot keeps a path from being moved into the host.
  const attempts = [
    "true >/tmp/own",
    `true >'/.${away}/file'`,
    ...["etc", "var", "home", "dev", "proc/sys/kernel/hostname"].map((path) => `[ -w /./${path} ]`),
    "true </./dev/full",
    '[ -n "$(find /./run -type s)" ]',
    `kill -0 ${process.pid}`,
    "unshare --mount true",
  ];
  const host = madeUpHost({ tools: "find true unshare" });
  expect([attempts.filter((sh) => host.ask({ sh }).code === 0), readdirSync(away)]).toEqual([
    ["true >/tmp/own"],
    [],
  ]);
});

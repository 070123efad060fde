import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { askPlaces } from "../../../src/provisioning/foreign/host-places.ts";

const home = mkdtempSync(join(tmpdir(), "provision-home-"));
afterAll(() => rmSync(home, { recursive: true }));

test.each([
  [0o755, true],
  [0o1777, false],
])("archives never lie in a home where everybody may write (mode %i)", (mode, isUsed) => {
  chmodSync(home, mode);
  const { sh, args } = askPlaces("a.zip", undefined);
  const env = { ...process.env, HOME: home };
  const said = execFileSync("sh", ["-c", sh, "sh", ...args], { env, encoding: "utf8" });
  expect(said.includes(`folder ${home}/.provision/modules\n`)).toBe(isUsed);
});

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lookScript } from "../../../src/cluster/operations/look/look-script.ts";

test("who fills a disk cannot have doctor name another's file to be emptied", () => {
  const place = mkdtempSync(join(tmpdir(), "provision-large-"));
  onTestFinished(() => rmSync(place, { recursive: true }));
  const forged = join(place, "a\n99999999 /etc");
  mkdirSync(forged, { recursive: true });
  writeFileSync(join(forged, "passwd"), "");
  writeFileSync(join(place, "log"), "x".repeat(10_000));
  const script = lookScript({ services: [], names: [], depth: "doctor", busyMs: 1_000 });
  const [search = ""] = /find "\$place".*?\n *\}'/s.exec(script) ?? [];
  const said = execFileSync("sh", ["-c", `place=$0; ${search}`, place], { encoding: "utf8" });
  expect(said).toContain(`${place}/log\n`);
  expect(said).not.toContain("/etc");
});

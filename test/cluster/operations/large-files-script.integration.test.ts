import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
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

test("a database or a volume that was moved behind a link is not named to be emptied", () => {
  const root = mkdtempSync(join(tmpdir(), "provision-large-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const place = join(root, "large disk");
  for (const folder of ["db", "engine/volumes"]) {
    mkdirSync(join(place, folder), { recursive: true });
    writeFileSync(join(place, folder, "precious"), "x".repeat(100_000));
  }
  writeFileSync(join(place, "log"), "x".repeat(10_000));
  symlinkSync(join(place, "db"), join(root, "mysql"));
  symlinkSync(join(place, "engine"), join(root, "docker"));
  const script = lookScript({ services: [], names: [], depth: "doctor", busyMs: 1_000 });
  const [, search = ""] = /m "large \$place"\n(.*?\n *\}')/s.exec(script) ?? [];
  const here = search.replaceAll("/var/lib/", `${root}/`);
  const said = execFileSync("sh", ["-c", `place=$0; ${here}`, place], { encoding: "utf8" });
  expect(said).toContain(`${place}/log\n`);
  expect(said).not.toMatch(/\/db|volumes/);
});

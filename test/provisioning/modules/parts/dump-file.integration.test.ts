/** Either end of a dump's pipe may fail, but sh reports only the last exit code. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  mysqldumpWithForceSh,
  readDumpSh,
  writeDumpSh,
} from "../../../../src/provisioning/modules/parts/dump-file.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-dump-"));
afterAll(() => rmSync(folder, { recursive: true }));
const file = join(folder, "shop.sql");

function endsWell(script: string, packer: string): boolean {
  writeFileSync(file, "old");
  return spawnSync("sh", ["-c", script, "sh", file, packer]).status === 0;
}

test.each([
  ["printf new", "cat", "new"],
  ["printf half; false", "cat", "old"],
  ["printf new", "false", "old"],
])("after a dump by `%s` piped through %s, the target file has the %s content", (dump, packer, left) => {
  expect(endsWell(`dump() { ${dump}; }\n${writeDumpSh}`, packer)).toBe(left === "new");
  expect(readFileSync(file, "utf8")).toBe(left);
});

test.each([
  ["cat", "cat", true],
  ["cat; false", "cat", false],
  ["cat", "gzip", false],
])(
  "loading a dump fails if the client or the decompressor fails (client: `%s`, decompressor: %s, succeeds: %s)",
  (load, packer, isWell) => {
    expect(endsWell(`load() { ${load}; }\n${readDumpSh}`, packer)).toBe(isWell);
  },
);

const brokenView = "Got error: 1356: a view\nCouldn't execute 'SHOW FIELDS': a view (1356)";

test.each([
  [brokenView, 2, "new"],
  [`${brokenView}\nError 2013: Lost connection`, 2, "old"],
  [brokenView, 137, "old"],
  ["", 2, "old"],
  ["", 0, "new"],
])(
  "mysqldump --force replaces the target only if it succeeds or just skips broken views (stderr: %j, exit code: %i, content: %s)",
  (said, code, left) => {
    const client = `client() { printf new; echo "${said}" >&2; return ${code}; }`;
    endsWell(`${client}\n${mysqldumpWithForceSh}\ndump() { forced client; }\n${writeDumpSh}`, "cat");
    expect(readFileSync(file, "utf8")).toBe(left);
  },
);

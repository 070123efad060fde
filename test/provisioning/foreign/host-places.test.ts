import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { askPlaces } from "../../../src/provisioning/foreign/host-places.ts";
import { folderWith } from "../written-files.ts";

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

test("the Python that is named counts with its words, if it is there; a folder is no archive", () => {
  const own = folderWith({ ".provision/modules/file": "", ".provision/modules/folder/x": "" });
  const said = (archive: string, python: string) => {
    const { sh, args } = askPlaces(archive, python);
    return execFileSync("sh", ["-c", sh, "sh", ...args], {
      env: { ...process.env, HOME: own },
      encoding: "utf8",
    });
  };
  expect([said("file", "false python3 -E"), said("folder", "/no/python")]).toEqual([
    `folder ${own}/.provision/modules\npython false python3 -E\narchive\n`,
    `folder ${own}/.provision/modules\npython \n`,
  ]);
});

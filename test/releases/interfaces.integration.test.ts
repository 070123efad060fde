import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, test } from "vitest";
import { packageRoot } from "../support/provision.ts";
import { documentedNames } from "./record/documented-names.ts";
import { type Manifest, missingNames } from "./record/manifest.ts";

/**
 * Documented names that were removed on purpose, as the test below reports them, each with the text that names it in the
 * changelog's upgrade steps. For example: `"command status: --forks=": "status --forks"`.
 */
const deliberateBreaks: Readonly<Record<string, string>> = {
  "command app convert: --routed": "`--routed`",
  "command app: --routed": "`--routed`",
  "role variables: dns_group_pool": "`dns_group_pool`",
};

const released: Manifest = JSON.parse(readFileSync(join(import.meta.dirname, "manifest.json"), "utf8"));
let current: Manifest;

beforeAll(async () => {
  const recorder = join(import.meta.dirname, "record/interfaces.ts");
  const { stdout } = await promisify(execFile)(process.execPath, [recorder, packageRoot], {
    timeout: 300_000,
  });
  current = JSON.parse(stdout);
});

test("every name in the last release's manual still exists, except for the deliberate breaks", () => {
  expect(missingNames(released, current).sort()).toEqual(Object.keys(deliberateBreaks).sort());
});

test("the newest upgrade steps of the changelog name each deliberate break", () => {
  const [, newest = ""] = readFileSync(join(packageRoot, "CHANGELOG.md"), "utf8").split(/^## /m);
  const steps = newest.split(/^### /m).find((section) => section.startsWith("Upgrade steps")) ?? "";
  expect(Object.values(deliberateBreaks).filter((text) => !steps.includes(text))).toEqual([]);
});

test("the comparison of manifests reports a removed command and a removed flag", () => {
  const { "command doctor": _removed, ...reduced } = current;
  reduced["command status"] = current["command status"]?.filter((flag) => flag !== "-f=") ?? [];
  expect(missingNames(current, reduced)).toEqual(["command doctor", "command status: -f="]);
});

test("a name is documented only if the manual shows it as code", () => {
  const manifest = {
    "command status": ["--forks=", "--hidden"],
    "command secret": [],
    "output status --json": ["apps", "apps[].id", "apps[].state"],
    "routes marathon": ["GET /v2/apps/*", "GET /v2/internal"],
  };
  const manual = "The secret state:\n```sh\nstatus --forks=2\n```\n`/v2/apps/ID` returns `apps[].id`.";
  expect(documentedNames(manifest, manual)).toEqual({
    "command status": ["--forks="],
    "output status --json": ["apps", "apps[].id"],
    "routes marathon": ["GET /v2/apps/*"],
  });
});
